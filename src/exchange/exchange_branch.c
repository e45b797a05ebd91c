// SPDX-License-Identifier: MIT
/* exchange_branch.c - see exchange_branch.h */
#include "exchange/exchange_branch.h"
#include "base/cleanup.h"
#include "exchange/exchange_move.h"
#include "replica/special/repo.h"

/* The note under this key says that the branches have been noted.  That of a branch adds the id of
 * its work tree, or zeros for the work tree of the shared directory. */
static const uint8_t key_prefix[] = {EXCHANGE_NOTE_BRANCH};

static bool note_branch(struct exchange_trees *t, struct bytes dir)
{
	auto_wr key = {}, branch = {};
	const enum exchange_answer has_branch = exchange_git_branch(t->git, dir, &branch);

	wr_bytes(&key, BYTES_OF(key_prefix));
	ids_key_inode(&key, dir.len ? exchange_tree_get(t->side[EXCHANGE_OURS], dir).id
				    : (struct inode_id){});
	if (has_branch == EXCHANGE_YES)
		exchange_base_note(&t->base, wr_view(&key), wr_view(&branch));
	return has_branch != EXCHANGE_UNKNOWN;
}

static bool note_branches(struct exchange_trees *t)
{
	auto_exchange_walk all = {t->side[EXCHANGE_OURS], .dir = bytes_text("")};

	if (!note_branch(t, bytes_text("")))
		return false;
	while (exchange_tree_walk(&all)) {
		const struct bytes path = bytes_text(all.path);

		if (!bytes_equal(exchange_tree_name(path), bytes_text(REPO_DOT_GIT)))
			continue;
		if (!note_branch(t, exchange_tree_parent(path)))
			return false;
	}
	exchange_base_note(&t->base, BYTES_OF(key_prefix), bytes_text("1"));
	return true;
}

/* Find a work tree that is still shared.  The base may not have its present path yet. */
static bool find_work_tree(const struct exchange_trees *t, struct inode_id id, struct bytes *ret)
{
	*ret = bytes_text("");
	if (inode_none(id))
		return true;
	*ret = exchange_move_locate(t, EXCHANGE_OURS, id);
	if (!ret->len)
		return false;
	auto_free char *dot_git = exchange_tree_join(*ret, bytes_text(REPO_DOT_GIT));

	if (!exchange_tree_get(t->side[EXCHANGE_OURS], bytes_text(dot_git)).type)
		return false;
	const enum exchange_privacy privacy = exchange_private_judge(t, *ret);

	return privacy == EXCHANGE_PUBLIC || privacy == EXCHANGE_UNDECIDED;
}

enum exchange_answer exchange_branch_is_left(struct exchange_trees *t, struct exchange_branch *ret)
{
	struct bytes key = BYTES_OF(key_prefix), noted, dir;

	if (!map_get(t->base.notes, key, &noted) && !note_branches(t))
		return EXCHANGE_UNKNOWN;
	while (map_next(t->base.notes, key, true, &key, &noted) && key.at[0] == key_prefix[0]) {
		struct rd id = rd_of((struct bytes){key.at + 1, key.len - 1});
		auto_wr branch = {};

		if (!find_work_tree(t, ids_rd_key_inode(&id), &dir))
			continue;
		const enum exchange_answer has_branch = exchange_git_branch(t->git, dir, &branch);

		if (has_branch == EXCHANGE_UNKNOWN)
			return EXCHANGE_UNKNOWN;
		if (has_branch == EXCHANGE_NO || bytes_equal(wr_view(&branch), noted))
			continue;
		exchange_branch_fini(ret);
		ret->repository = exchange_tree_join(dir, bytes_text(""));
		ret->name = exchange_tree_join(noted, bytes_text(""));
		return EXCHANGE_YES;
	}
	return EXCHANGE_NO;
}

void exchange_branch_fini(struct exchange_branch *branch)
{
	free(branch->repository);
	free(branch->name);
	*branch = (struct exchange_branch){};
}
