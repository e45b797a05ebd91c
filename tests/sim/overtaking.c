// SPDX-License-Identifier: MIT
/*
 * overtaking.c - see overtaking.h
 *
 * One device holds a file open for writing, another edits it, and the first saves over it.  If an
 * open descriptor has another size than the other device's version, nobody here can have loaded
 * that version.  Its contents must then still be visible after a save that replaces the file.
 */
#include "overtaking.h"
#include "codec/manifest.h"
#include "needed.h"
#include "replica/node_impl.h"
#include "simfile.h"
#include "simnode.h"

#define EPISODES_MAX 8
#define OLD_NAME "moved aside"
#define NEW_NAME "being saved"

enum way { IN_PLACE, RENAME_OVER, TWO_RENAMES, UNLINK_CREATE, BACKUP_RENAME, WAYS };
#define RIVAL_EDIT WAYS /* as the len of an item: edit the files that other devices hold */

static struct item *add(struct plan *p, uint64_t at, enum item_kind kind, uint32_t node,
			uint64_t arg)
{
	struct item *i = plan_add(p);

	*i = (struct item){.at = at, .kind = kind, .node = node, .arg = arg};
	return i;
}

void overtaking_draw(struct plan *p)
{
	struct dice d = {dice_mix(p->seed ^ 0x6f76)};
	const uint32_t count = p->items_count;

	if (count == 0 || p->count < 2 || plan_lies(p) || dice_below(&d, 4))
		return;
	for (uint64_t left = 1 + dice_below(&d, EPISODES_MAX); left > 0; left--) {
		const struct item during = p->items[dice_below(&d, count)];
		const uint32_t editor = (uint32_t)dice_below(&d, p->count);
		const uint32_t other =
			(editor + 1 + (uint32_t)dice_below(&d, p->count - 1)) % p->count;
		const uint64_t file = dice_u64(&d);
		const uint64_t saved = during.at + dice_duration(&d, 20, 24);

		if (during.early)
			continue;
		add(p, during.at, ITEM_HOLD, editor, file);
		add(p, during.at + 1, ITEM_SAVE_OVER, other, file)->len = RIVAL_EDIT;
		add(p, saved, ITEM_SAVE_OVER, editor, file)->len = dice_below(&d, WAYS);
		add(p, saved + dice_duration(&d, 16, 24), ITEM_EDIT_HELD, editor, file);
	}
}

/* Find a file whose visible version is another device's, and differs from one that is open. */
static bool find_overtaken(struct simnode *n, struct shown *ret)
{
	for (const struct shadow *s = n->shadows; s < n->shadows + n->shadows_count; s++) {
		struct node_stat open;

		if (!s->writers || node_stat(n->node, s->inode, s->file, &open) || open.unsealed)
			continue;
		const uint64_t size = manifest_size(open.a.content);

		if (!size || !open.size || size == open.size)
			continue;
		if (log_is_own(n->node->log, open.a.version.inc, &n->config.device.pub))
			continue;
		if (!view_find(node_view(n->node), s->inode, ret) && ret->kind == SHOWN_LINK)
			return true;
	}
	return false;
}

static bool step(struct simnode *n, struct event *ev)
{
	if (!n->node || n->w->failed)
		return false;
	simfile_removed(n);
	return !simnode_step(n, ev) && n->node && !n->w->failed;
}

static bool create(struct simnode *n, struct inode_id dir, struct bytes name)
{
	struct event ev = {
		.kind = EV_MAKE,
		.make = {.dir = dir, .name = name, .what = {.type = TYPE_FILE, .mode = 0644}}};

	if (!step(n, &ev))
		return false;
	simfile_write(n, ev.make.inode);
	return true;
}

static bool move(struct simnode *n, struct inode_id dir, struct bytes from, struct bytes to)
{
	return step(n, &(struct event){.kind = EV_RENAME, .rename = {dir, dir, from, to, 0}});
}

static bool erase(struct simnode *n, struct inode_id dir, struct bytes name)
{
	return step(n, &(struct event){.kind = EV_UNLINK, .name = {dir, name}});
}

/* Put a new file at the name of an entry.  Return false if a step has failed. */
static bool replace(struct simnode *n, const struct shown *entry, enum way way)
{
	const struct bytes name = {entry->name, entry->name_len};
	const struct bytes old = bytes_text(OLD_NAME), new = bytes_text(NEW_NAME);
	const struct inode_id dir = entry->at;

	if (way == RENAME_OVER)
		return create(n, dir, new) && move(n, dir, new, name);
	if (way == TWO_RENAMES)
		return create(n, dir, new) && move(n, dir, name, old) && move(n, dir, new, name) &&
		       erase(n, dir, old);
	if (way == UNLINK_CREATE)
		return erase(n, dir, name) && create(n, dir, name);
	return move(n, dir, name, old) && create(n, dir, name) && erase(n, dir, old);
}

static void edit_held_files(struct simnode *n)
{
	for (const struct simnode *m = n->w->nodes; m < n->w->nodes + n->w->count; m++)
		for (uint32_t i = 0; m != n && i < m->shadows_count && n->node && !n->w->failed;
		     i++)
			if (m->shadows[i].held &&
			    view_is_shown(node_view(n->node), m->shadows[i].inode))
				simfile_write(n, m->shadows[i].inode);
}

static bool shows_contents(struct view *v, struct inode_id file, struct bytes manifest)
{
	struct view_attr attr;

	return view_is_shown(v, file) && !view_stat(v, file, &attr) &&
	       manifest_equal(attr.content, manifest);
}

/* Return true if an entry's former contents are under a name of its file, or in a copy beside it.
 */
static bool is_visible(struct view *v, const struct shown *former, struct bytes manifest)
{
	struct shown entry = {.name_len = 0};

	if (shows_contents(v, former->id, manifest))
		return true;
	for (;;) {
		const struct shown previous = entry;

		if (view_next(v, former->at, (struct bytes){previous.name, previous.name_len},
			      &entry))
			return false;
		if (shows_contents(v, entry.id, manifest))
			return true;
	}
}

void overtaking_save(struct simnode *n, const struct item *item)
{
	const enum way way = (enum way)(item->len % WAYS);
	struct shown entry;

	if (!n->node || n->stopping || n->role == ROLE_HELPER || !node_is_member(n->node))
		return;
	simfile_prune(n);
	needed_check(n);
	if (item->len == RIVAL_EDIT) {
		edit_held_files(n);
		return;
	}
	if (!find_overtaken(n, &entry))
		return;
	world_say(n->w, "node %u: saves over the overtaken %s, in way %d", n->no,
		  (const char *)entry.name, way);
	if (way == IN_PLACE) {
		simfile_write(n, entry.id);
		return;
	}
	struct view_attr attr;
	auto_wr contents = {0};

	if (view_stat(node_view(n->node), entry.id, &attr))
		return;
	wr_bytes(&contents, attr.content);
	if (replace(n, &entry, way) && n->node &&
	    !is_visible(node_view(n->node), &entry, wr_view(&contents)))
		world_fail(n->w,
			   "node %u: a save hides the version of %s that arrived while it was open",
			   n->no, (const char *)entry.name);
}
