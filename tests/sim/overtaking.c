// SPDX-License-Identifier: MIT
/*
 * overtaking.c - see overtaking.h
 *
 * One device holds a file open for writing, another edits it, and the first saves over it.  If an
 * open descriptor has another size than the other device's version, nobody here can have loaded
 * that version.  Its contents must then still be visible after a save that replaces the file.
 *
 * The same holds for the *painter*, a program that reads a file, closes it, and later saves it.  A
 * hand-over may come between, but after a crash nothing is promised.
 *
 * Another program on the painter's device may rewrite the file: a formatter after that version has
 * arrived, or a merge after the painter has saved over it.  The painter must not hide that either.
 */
#include "overtaking.h"
#include "codec/manifest.h"
#include "needed.h"
#include "replica/node_impl.h"
#include "simfile.h"
#include "simnode.h"
#include "tree.h"

#define EPISODES_MAX 8
#define OLD_NAME "moved aside"
#define NEW_NAME "being saved"
#define DRAWING "drawing"

enum way { IN_PLACE, RENAME_OVER, TWO_RENAMES, UNLINK_CREATE, BACKUP_RENAME, WAYS };
enum { /* Further values for the len of an item. */
       RIVAL_EDIT = WAYS, /* edit the files that other devices hold or have loaded */
       PAINTER_CREATE,
       PAINTER_LOAD,
       PAINTER_SAVE, /* plus a way that replaces the file */
       LOCAL_REWRITE = PAINTER_SAVE + WAYS,
};

static const struct process_id painter = {.program = 1, .pid = 2, .parent = 1};

static struct item *add(struct plan *p, uint64_t at, enum item_kind kind, uint32_t node,
			uint64_t arg)
{
	struct item *i = plan_add(p);

	*i = (struct item){.at = at, .kind = kind, .node = node, .arg = arg};
	return i;
}

static uint64_t draw_painter_save(struct dice *d)
{
	return PAINTER_SAVE + RENAME_OVER + dice_below(d, WAYS - RENAME_OVER);
}

/* Add an episode in which the painter's document is created, loaded, edited elsewhere and saved. */
static void draw_painting(struct plan *p, struct dice *d, uint64_t at)
{
	const uint32_t editor = (uint32_t)dice_below(d, p->count);
	const uint32_t other = (editor + 1 + (uint32_t)dice_below(d, p->count - 1)) % p->count;
	const uint64_t choice = dice_u64(d);

	add(p, at, ITEM_SAVE_OVER, editor, choice)->len = PAINTER_CREATE;
	at += dice_duration(d, 20, 22);
	add(p, at, ITEM_SAVE_OVER, editor, choice)->len = PAINTER_LOAD;
	at += dice_duration(d, 16, 21);
	add(p, at, ITEM_SAVE_OVER, other, choice)->len = RIVAL_EDIT;
	at += dice_duration(d, 20, 24);
	if (dice_below(d, 2)) {
		add(p, at, ITEM_SAVE_OVER, editor, choice)->len = draw_painter_save(d);
		at += dice_duration(d, 18, 22);
	}
	add(p, at, ITEM_SAVE_OVER, editor, dice_u64(d))->len = LOCAL_REWRITE;
	at += dice_duration(d, 18, 22);
	add(p, at, ITEM_SAVE_OVER, editor, choice)->len = draw_painter_save(d);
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
	for (uint64_t left = 1 + dice_below(&d, EPISODES_MAX / 2); left > 0; left--) {
		const struct item during = p->items[dice_below(&d, count)];

		if (!during.early)
			draw_painting(p, &d, during.at);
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

static bool create(struct simnode *n, struct process_id by, struct inode_id dir, struct bytes name)
{
	struct event ev = {
		.kind = EV_MAKE,
		.caller = by,
		.make = {.dir = dir, .name = name, .what = {.type = TYPE_FILE, .mode = 0644}}};

	if (!step(n, &ev))
		return false;
	simfile_write(n, ev.make.inode);
	return true;
}

static bool move(struct simnode *n, struct process_id by, struct inode_id dir, struct bytes from,
		 struct bytes to)
{
	return step(n, &(struct event){
			       .kind = EV_RENAME, .caller = by, .rename = {dir, dir, from, to, 0}});
}

static bool erase(struct simnode *n, struct process_id by, struct inode_id dir, struct bytes name)
{
	return step(n, &(struct event){.kind = EV_UNLINK, .caller = by, .name = {dir, name}});
}

/* Put a new file at the name of an entry.  Return false if a step has failed. */
static bool replace(struct simnode *n, struct process_id by, const struct shown *entry,
		    enum way way)
{
	const struct bytes name = {entry->name, entry->name_len};
	const struct bytes old = bytes_text(OLD_NAME), new = bytes_text(NEW_NAME);
	const struct inode_id dir = entry->at;

	if (way == RENAME_OVER)
		return create(n, by, dir, new) && move(n, by, dir, new, name);
	if (way == TWO_RENAMES)
		return create(n, by, dir, new) && move(n, by, dir, name, old) &&
		       move(n, by, dir, new, name) && erase(n, by, dir, old);
	if (way == UNLINK_CREATE)
		return erase(n, by, dir, name) && create(n, by, dir, name);
	return move(n, by, dir, name, old) && create(n, by, dir, name) && erase(n, by, dir, old);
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

static bool find_loaded(const struct simnode *n, const struct simnode *loader, struct shown *ret)
{
	const struct shown *at = &loader->loaded;

	return loader->loaded_size &&
	       !view_lookup(node_view(n->node), at->at, (struct bytes){at->name, at->name_len},
			    ret) &&
	       ret->kind == SHOWN_LINK && ret->type == TYPE_FILE;
}

static void edit_loaded_files(struct simnode *n, bool by_rename)
{
	struct shown entry;

	for (const struct simnode *m = n->w->nodes; m < n->w->nodes + n->w->count; m++) {
		if (m == n || !n->node || n->w->failed || !find_loaded(n, m, &entry))
			continue;
		if (by_rename)
			(void)replace(n, (struct process_id){0}, &entry, RENAME_OVER);
		else
			simfile_write(n, entry.id);
	}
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

static void replace_and_check(struct simnode *n, struct process_id by, const struct shown *entry,
			      enum way way)
{
	struct view_attr attr;
	auto_wr contents = {0};

	if (view_stat(node_view(n->node), entry->id, &attr))
		return;
	wr_bytes(&contents, attr.content);
	if (replace(n, by, entry, way) && n->node &&
	    !is_visible(node_view(n->node), entry, wr_view(&contents)))
		world_fail(n->w, "node %u: a save hides the version of %s that arrived %s", n->no,
			   (const char *)entry->name,
			   by.pid ? "after it was read" : "while it was open");
}

/* Return the size of a file that the painter may load, or 0. */
static uint64_t size_for_painter(struct simnode *n, const struct leaf *l)
{
	if (l->s.type != TYPE_FILE || l->s.kind != SHOWN_LINK || l->nlink != 1)
		return 0;
	if (l->path[0] == '.' || strstr(l->path, "/.") || content_busy(n->node->content, l->s.id))
		return 0;
	return manifest_size((struct bytes){l->content, l->content_len});
}

/* Start the painter anew.  Its first open of a file counts as a read. */
static void painter_load(struct simnode *n, uint64_t choice)
{
	struct event open = {.kind = EV_OPEN, .caller = painter, .open.may_load = true};
	char why[256];
	struct tree *t = tree_of(n, why, sizeof(why));
	uint64_t size = 0;

	n->loaded_size = 0;
	n->missed = (struct dot){0};
	n->is_rewritten = false;
	for (uint32_t i = 0; t && !size && i < t->count; i++) {
		const struct leaf *l = &t->at[(choice % t->count + i) % t->count];

		n->loaded = l->s;
		size = size_for_painter(n, l);
	}
	tree_drop(t);
	open.open.inode = n->loaded.id;
	if (!size || !step(n, &(struct event){.kind = EV_EXITED, .exited = {&painter.pid, 1}}) ||
	    !step(n, &open))
		return;
	struct event close = {.kind = EV_RELEASE, .file = {.file = open.open.file, .full = true}};

	if (step(n, &close))
		n->loaded_size = size;
}

static bool is_own(struct simnode *n, struct dot version)
{
	return log_is_own(n->node->log, version.inc, &n->config.device.pub);
}

struct document { /* the painter's, as it is now */
	struct shown entry;
	struct dot version;
	bool is_repeated; /* another version of this device has had the same contents */
	bool remembers_missed; /* its history has simnode.missed */
};

/* Find the painter's document.  Returns false unless it has contents that it cannot have loaded. */
static bool find_changed_document(struct simnode *n, struct document *ret)
{
	struct view *v = node_view(n->node);
	struct past_versions list = {0};
	const struct shown *entry = &ret->entry;
	auto_wr contents = {0};
	struct view_attr attr;
	char path[TREE_PATH_MAX];

	*ret = (struct document){0};
	if (!find_loaded(n, n, &ret->entry) || !inode_equal(entry->at, n->loaded.at))
		return false;
	if (view_path(v, entry->at, path, sizeof(path)) || strstr(path, "/."))
		return false;
	if (content_is_written(n->node->content, entry->id)) /* Its contents are being replaced. */
		return false;
	if (view_stat(v, entry->id, &attr))
		return false;
	const uint64_t size = manifest_size(attr.content);

	ret->version = attr.version;
	wr_bytes(&contents, attr.content);
	const enum err e = past_versions(v, &(struct past_dir){.count = 1, .at = {entry->at}},
					 (struct bytes){entry->name, entry->name_len}, &list);

	for (const struct past_version *p = list.at; p < list.at + list.count; p++) {
		ret->remembers_missed |= dot_compare(p->dot, n->missed) == 0;
		if (is_own(n, p->dot) && dot_compare(p->dot, ret->version) != 0)
			ret->is_repeated |= manifest_equal(past_bytes(p), wr_view(&contents));
	}
	past_versions_fini(&list);
	return !e && size && size != n->loaded_size && !ret->is_repeated;
}

static bool has_new_contents(struct simnode *n, const struct document *doc)
{
	struct view_attr attr;

	if (!n->node || view_stat(node_view(n->node), doc->entry.id, &attr))
		return false;
	if (content_busy(n->node->content, doc->entry.id))
		return true;
	return dot_compare(attr.version, doc->version) != 0;
}

/* Let another program rewrite the document, if the painter lacks another device's edit of it. */
static void rewrite_locally(struct simnode *n, bool by_rename)
{
	struct document doc;

	if (!find_changed_document(n, &doc) || content_busy(n->node->content, doc.entry.id))
		return;
	if (!is_own(n, doc.version))
		n->missed = doc.version;
	if (!n->missed.inc)
		return;
	/* A full disk may refuse it. */
	if (by_rename) {
		n->is_rewritten |= replace(n, (struct process_id){0}, &doc.entry, RENAME_OVER);
		return;
	}
	simfile_write(n, doc.entry.id);
	n->is_rewritten |= has_new_contents(n, &doc);
}

/* Return true if the document has another device's edit that the painter lacks, or may have it. */
static bool is_unseen(struct simnode *n, const struct document *doc)
{
	if (!is_own(n, doc->version))
		return true;
	return n->is_rewritten && doc->remembers_missed;
}

static void painter_save(struct simnode *n, enum way way)
{
	struct document doc;

	if (!find_changed_document(n, &doc) || !is_unseen(n, &doc))
		return;
	world_say(n->w, "node %u: the painter saves over %s%s, in way %d", n->no,
		  is_own(n, doc.version) ? "the rewritten " : "", (const char *)doc.entry.name,
		  way);
	if (n->missed.inc) /* The story ends, so that it stays within the limit of copies. */
		n->loaded_size = 0;
	n->missed = doc.version;
	replace_and_check(n, painter, &doc.entry, way);
}

static void save_held_file(struct simnode *n, enum way way)
{
	struct shown entry;

	if (!find_overtaken(n, &entry))
		return;
	world_say(n->w, "node %u: saves over the overtaken %s, in way %d", n->no,
		  (const char *)entry.name, way);
	if (way == IN_PLACE)
		simfile_write(n, entry.id);
	else
		replace_and_check(n, (struct process_id){0}, &entry, way);
}

void overtaking_save(struct simnode *n, const struct item *item)
{
	if (!n->node || n->stopping || n->role == ROLE_HELPER || !node_is_member(n->node))
		return;
	simfile_prune(n);
	needed_check(n);
	if (item->len < WAYS) {
		save_held_file(n, (enum way)item->len);
	} else if (item->len == RIVAL_EDIT) {
		edit_held_files(n);
		edit_loaded_files(n, item->arg % 2);
	} else if (item->len == PAINTER_CREATE) {
		(void)create(n, (struct process_id){0}, INODE_ROOT, bytes_text(DRAWING));
	} else if (item->len == PAINTER_LOAD) {
		painter_load(n, item->arg);
	} else if (item->len == LOCAL_REWRITE) {
		rewrite_locally(n, item->arg % 2);
	} else {
		painter_save(
			n, (enum way)MAX((item->len - PAINTER_SAVE) % WAYS, (uint64_t)RENAME_OVER));
	}
}
