// SPDX-License-Identifier: MIT
/* awaited.c - see awaited.h */
#include "replica/rescue/awaited.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/merge/unread.h"
#include "replica/tree/query/past.h"
#include "replica/tree/rows.h"
#include "replica/tree/write/recreate.h"

#define UNKNOWN_NAME "recovered"

static struct head head_of(const struct rescue_entry *entry)
{
	return (struct head){.o = {.dot = entry->dot, .t = entry->t}, .content = entry->content};
}

bool awaited_has_entry(struct view *v, const struct rescue_entry *entry)
{
	const struct head version = head_of(entry);

	return entry->type == TYPE_FILE && unread_is_awaited(v, &version);
}

bool awaited_may_replace(struct view *v, const struct rescue_entry *entry, struct inode_id file)
{
	const struct head version = head_of(entry);
	struct view_attr attr;

	return !view_stat(v, file, &attr) && attr.type == TYPE_FILE &&
	       unread_is_substitute(v, &version, attr.content);
}

/* List a directory and those above it, including removed ones that the tree still knows. */
static void list_dirs(struct view *v, struct inode_id id, struct wr *ret)
{
	auto_dir dir = {0};
	struct view_attr a;

	while (!inode_equal(id, INODE_ROOT) && !past_stat(v, id, &a) && cells_dir(v, id, &dir)) {
		const struct place *at = dirs_effective(&dir);
		const struct rescue_name name = {id,    a.mode, at->name, a.has_owner,
						 a.uid, a.gid,  {0}};

		if (!rescue_entry_add_dir(ret, &name))
			return;
		id = at->parent;
	}
}

static enum err encode(struct view *v, const struct history_version *version, struct place at,
		       struct wr *ret)
{
	auto_recreation old = {.what.mode = 0600};
	auto_wr dirs = {0};
	const enum err e = recreate_describe(v, version->inode, RESCUE_ENTRY_XATTRS_MAX, &old);

	if (e && e != ERR_NOENT)
		return e;
	list_dirs(v, at.parent, &dirs);
	const struct make *m = &old.what;
	const struct rescue_entry entry = {
		.type = TYPE_FILE,
		.self = {version->inode, m->mode, at.name, m->has_owner, m->uid, m->gid, m->xattrs},
		.dot = version->h.o.dot,
		.t = version->h.o.t,
		.mtime_ns = version->h.mtime_ns,
		.content = version->h.content,
		.dirs = wr_view(&dirs)};

	rescue_entry_encode(ret, &entry);
	return dirs.bad || ret->bad ? fail(ERR_NOMEM) : v->bad;
}

/* Find where a file is or was last.  Return false if that needs more calls.  *ret borrows from
 * *buffer or from the search. */
static bool locate(struct view *v, struct awaited_search *s, struct inode_id file,
		   struct place_row *buffer, struct place *ret)
{
	auto_inode inode = {0};
	struct history_name name;

	if (cells_inode(v, file, &inode) &&
	    (reg_anchor(v, &inode, buffer) || reg_last_name(v, &inode, buffer))) {
		*ret = (struct place){buffer->parent, {buffer->name, buffer->name_len}};
		return true;
	}
	if (!inode_equal(s->name.inode, file)) {
		s->names = history_purge_names(NULL);
		s->name = (struct history_name){.inode = file,
						.parent = INODE_ROOT,
						.name = UNKNOWN_NAME,
						.name_len = sizeof(UNKNOWN_NAME) - 1};
	}
	if (!history_names_next(v, &s->names, &name)) {
		*ret = (struct place){s->name.parent, {s->name.name, s->name.name_len}};
		return true;
	}
	if (inode_equal(name.inode, file) && name.until.t > s->name.until.t)
		s->name = name;
	return false;
}

enum err awaited_search_step(struct view *v, struct awaited_search *s, struct dot *ret_version,
			     struct wr *ret_entry)
{
	auto_past version = {0};
	struct rkey row = s->row;
	struct place_row buffer;
	struct place at;
	const enum history_found found = history_scan(v, &row, NULL, &version);

	if (found == HISTORY_FOUND_END)
		return v->bad ? v->bad : ERR_NOENT;
	if (found != HISTORY_FOUND_VERSION || !unread_is_awaited(v, &version.h)) {
		s->row = row;
		return v->bad;
	}
	if (!locate(v, s, version.inode, &buffer, &at) || v->bad)
		return v->bad;
	s->row = row;
	*ret_version = version.h.o.dot;
	return encode(v, &version, at, ret_entry);
}
