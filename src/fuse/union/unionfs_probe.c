// SPDX-License-Identifier: MIT
/* unionfs_probe.c - see unionfs_probe.h */
#include "fuse/union/unionfs_probe.h"
#include "base/cleanup.h"
#include "folder/tour.h"
#include "fuse/union/unionfs_impl.h"

/* Without a mount, twins do not follow renames, so they are found by their partners. */
struct twin_search {
	struct trees *trees;
	struct bytes below;
	bool *is_found;
};

static bool is_twin_below(const struct twin_search *search, const struct tour_item *item)
{
	struct inode_id partner;
	auto_wr path = {0};

	if (item->a.type != TYPE_DIR)
		return false;
	if (!trees_partner(search->trees, item->inode, &partner) || inode_none(partner))
		return false; /* It is the twin of no shared directory. */
	if (trees_path(search->trees, partner, &path))
		return false;
	return bytes_prefix(wr_view(&path), search->below);
}

static void examine(void *twin_search, const struct tour_item *item)
{
	const struct twin_search *search = twin_search;

	trees_lock(search->trees);
	*search->is_found = is_twin_below(search, item);
	trees_unlock(search->trees);
}

static void skip_path(void *twin_search, const char *path)
{
	(void)twin_search, (void)path;
}

static enum err probe(struct trees *t, struct rules *rules, const char *path, bool is_dir,
		      bool is_mounted, struct unionfs_probe *ret)
{
	struct shown s = {.id = INODE_ROOT};
	struct twins twins = {0};
	struct ruling ruling;
	auto_wr names = {0};
	enum err e = ERR_OK;

	assert(path[0] == '/');
	ret->is_ignored = false;
	trees_lock(t);
	while (*path++) {
		const struct bytes name = {(const uint8_t *)path, strcspn(path, "/")};

		e = e ? e : trees_lookup(t, s.id, name, &s);
		ret->is_ignored |= !e && trees_is_private(t, s.id);
		wr_bytes(&names, name);
		wr_u8(&names, 0);
		path += name.len;
	}
	if (!e && s.type == TYPE_DIR)
		e = trees_twins(t, s.id, &twins);
	trees_unlock(t);
	if (names.bad)
		return fail(ERR_NOMEM);
	rules_judge_path(rules, wr_view(&names), is_dir, e != ERR_OK, &ruling);
	ret->is_ignored |= ruling.ignored;
	ret->holds_ignored = !inode_none(twins.private);
	struct twin_search search = {t, wr_view(&names), &ret->holds_ignored};
	const struct tour_visitor visitor = {&search, examine, .skipped = skip_path,
					     .stop = search.is_found};
	const bool twins_may_lag = !is_mounted && trees_private(t);

	if (!e && s.type == TYPE_DIR && twins_may_lag)
		e = tour(trees_private(t), &visitor, &(uint64_t){0});
	return e == ERR_NOENT ? ERR_OK : e;
}

enum err unionfs_probe(struct unionfs *u, struct host *h, const char *path, bool is_dir,
		       struct unionfs_probe *ret)
{
	struct trees *trees = NULL;
	struct rules *rules = NULL;

	if (u) {
		unionfs_catch_up(u);
		return probe(u->trees, u->rules, path, is_dir, true, ret);
	}
	enum err e = trees_new(h, NULL, &trees);

	e = e ? e : rules_new(trees, h, &rules);
	e = e ? e : probe(trees, rules, path, is_dir, false, ret);
	rules_free(rules);
	trees_free(trees);
	return e;
}
