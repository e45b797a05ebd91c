// SPDX-License-Identifier: MIT
/* unreadable.c - choose and name a version that lacks a manifest node: see unreadable.h */
#include "replica/retention/unreadable.h"
#include "base/hash.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

/* Return the position of the head that shows a version, or -1. */
static int32_t find_shown_head(struct view *v, const struct inode_row *file, struct dot version)
{
	int32_t *behind = reg_behind(v, file), found = -1;

	for (uint32_t k = 0; behind && k < file->heads_count; k++)
		if (dot_compare(file->heads[k].o.dot, version) == 0)
			found = behind[k] < 0 ? (int32_t)k : behind[k];
	free(behind);
	return found;
}

bool unreadable_find(struct view *v, const struct unreadable *u, struct inode_id *ret,
		     bool *ret_is_hidden)
{
	auto_inode file = {0};
	struct place_row place;
	struct shown equal;

	v->bad = ERR_OK;
	if (inode_none(u->file) || !cells_inode(v, u->file, &file))
		return false;
	const int32_t k = find_shown_head(v, &file, u->version);

	if (k < 0)
		return false;
	*ret = k ? hash_copy_id(file.id, file.heads[k].o.dot) : file.id;
	*ret_is_hidden = dot_compare(file.heads[k].o.dot, u->version) != 0;
	if (view_is_shown(v, *ret))
		return true;
	if (!reg_anchor(v, &file, &place) ||
	    view_lookup(v, place.parent, (struct bytes){place.name, place.name_len}, &equal))
		return false;
	*ret = equal.id;
	*ret_is_hidden = true;
	return true;
}

/* The user is advised to copy a file with an unreadable duplicate.  That fails if the shown version
 * is unreadable too, so a shown version is preferred. */
void unreadable_choose(struct view *v, struct unreadable *chosen, const struct unreadable *found)
{
	struct inode_id file;
	bool is_hidden;

	if (chosen->is_lost && !found->is_lost)
		return;
	if (chosen->is_lost == found->is_lost && !inode_none(chosen->file) &&
	    unreadable_find(v, found, &file, &is_hidden) && is_hidden)
		return;
	*chosen = *found;
}

struct inode_id unreadable_lost_file(struct view *v, const struct unreadable *u)
{
	struct inode_id file;
	bool is_hidden;

	if (u->is_lost && unreadable_find(v, u, &file, &is_hidden) && !is_hidden)
		return file;
	return (struct inode_id){0};
}
