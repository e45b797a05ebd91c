// SPDX-License-Identifier: MIT
/*
 * clutter.c - see clutter.h
 *
 * I1  Only regular files of the kind TOOLFILE_CLUTTER are removed, and the twins that held them.
 */
#include "fuse/union/clutter.h"
#include "base/cleanup.h"
#include "fuse/union/route.h"
#include "replica/special/toolfile.h"

#define ENTRIES_MAX 10000 /* that are listed under the lock */

/* I1 */
static bool is_clutter(struct trees *t, const struct shown *entry)
{
	struct inode_id partner;

	if (entry->type == TYPE_DIR) /* Any other directory is ignored in its own right. */
		return trees_partner(t, entry->id, &partner) && !inode_none(partner);
	if (entry->type != TYPE_FILE)
		return false;
	return toolfile_is((struct bytes){entry->name, entry->name_len}, TOOLFILE_CLUTTER);
}

static size_t count_of(const struct wr *list)
{
	return list->len / sizeof(struct shown);
}

static const struct shown *entry_at(const struct wr *list, size_t index)
{
	return (const struct shown *)(const void *)list->at + index;
}

static enum err list_twin(struct trees *t, struct inode_id twin, struct wr *list)
{
	struct shown entry = {0}, next;
	enum err e;

	while (!(e = view_next(trees_view(t, twin), twin,
			       (struct bytes){entry.name, entry.name_len}, &next))) {
		entry = next;
		if (!is_clutter(t, &entry) || count_of(list) == ENTRIES_MAX)
			return ERR_NOTEMPTY;
		wr_raw(list, &entry, sizeof(entry));
		if (list->bad)
			return fail(ERR_NOMEM);
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

/* List the ignored entries below a shared directory, each twin before its entries. */
static enum err list_below(struct trees *t, struct inode_id dir, struct wr *list)
{
	struct twins twins = {0};

	trees_lock(t);
	enum err e = trees_twins(t, dir, &twins);

	if (!e && !inode_none(twins.private))
		e = list_twin(t, twins.private, list);
	for (size_t i = 0; !e && i < count_of(list); i++)
		if (entry_at(list, i)->type == TYPE_DIR)
			e = list_twin(t, entry_at(list, i)->id, list);
	trees_unlock(t);
	return e;
}

bool clutter_is_all(struct unionfs *u, struct inode_id dir)
{
	auto_wr list = {0};

	return list_below(u->trees, dir, &list) == ERR_OK;
}

enum err clutter_remove(struct unionfs *u, struct inode_id dir)
{
	auto_wr list = {0};

	assert(!inode_equal(dir, INODE_ROOT)); /* Its twin has the local rules. */
	unionfs_catch_up(u);
	context_lock(u->turns, CONTEXT_EXCLUSIVE); /* No program adds an entry meanwhile. */
	route_begin(u);
	enum err e = list_below(u->trees, dir, &list);

	for (size_t i = count_of(&list); !e && i-- > 0;) {
		const struct shown *s = entry_at(&list, i);
		struct event ev = {.kind = s->type == TYPE_DIR ? EV_RMDIR : EV_UNLINK,
				   .name = {s->at, {s->name, s->name_len}}};

		e = host_step(trees_private(u->trees), &ev);
	}
	route_end(u, dir, bytes_text("")); /* This removes the twin of dir itself. */
	nodes_all_due(u->nodes);
	lists_changed(u->lists, 0);
	notify_kick(u->notify);
	context_lock(u->turns, CONTEXT_UNLOCKED);
	return e;
}
