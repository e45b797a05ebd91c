// SPDX-License-Identifier: MIT
/*
 * node_absent.c - files whose visible version is not on this device
 *
 * A device knows of a new version before it has its contents.  If it cannot get them, a user may
 * still save over the file from an editor that holds the previous version.  The records of that
 * save have seen the new version, so the merge rules would find no conflict, although nobody here
 * has seen the edit.  This module preserves such an unread version with ordinary records:
 *
 *  - Before a rename or an editor's removal takes the file's name, the file is linked under a
 *    conflict name.
 *  - A version that overwrites the whole file does not name the unread one as its base.  That one
 *    stays a head of the register, and is shown as a conflict copy.
 *
 * A version that is here can be just as unseen, if it has arrived while a program worked on an
 * earlier one (content/overtaken.c).  So can any version of which a read has failed, because a
 * program may have taken the failure for an empty file.  Both are preserved in the same ways, and
 * also when a program removes the file or moves it aside, and then puts another at its name.
 *
 * The merge can also put an edit into the backup of a document (tree/query/backup_edits.h), where
 * the next save would drop it.  That save first links it under a conflict name beside the document.
 *
 * The decision depends on what this device stores and who is connected.  Only its records travel.
 */
#include "replica/parts/fs/node_absent.h"
#include "base/cleanup.h"
#include "codec/hlc.h"
#include "replica/content/equal_copies.h"
#include "replica/content/overtaken.h"
#include "replica/content/reads.h"
#include "replica/parts/copies/verdict.h"
#include "replica/parts/core/core.h"
#include "replica/retention/working_set.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/names.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/backup_edits.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/holding.h"
#include "replica/tree/rows.h"
#include "replica/tree/times.h"
#include "replica/tree/write/move.h"
#include "replica/tree/write/recreate.h"
#include "replica/tree/yield.h"

#define CHECKED_CHUNKS 65536 /* of all versions, in one query */
#define SLICE_CHUNKS 512 /* between two yield points */
#define CHECKED_BUNDLES 256

static enum err require_block(void *kv, const struct missing *block)
{
	return mapping_has(kv, &block->name);
}

/* Return true if no block of a version is missing, among the first *budget, which counts down. */
static bool is_stored(struct node *n, struct bytes manifest, uint32_t *budget)
{
	struct mapping_walk walk = {.show = require_block, .arg = n->kv};
	struct manifest m;

	if (!*budget || manifest_decode(manifest, &m))
		return false;
	do {
		const uint32_t looks = MIN(*budget, (uint32_t)SLICE_CHUNKS);

		walk.looks = looks;
		const enum err e = mapping_walk(n->kv, &m, &walk);

		*budget -= looks - walk.looks;
		yield_point(n->view, 1 + looks - walk.looks);
		if (e)
			return false;
	} while (*budget && !walk.looks);
	return !walk.blind;
}

bool node_absent_is_stored(struct node *n, struct bytes manifest)
{
	return is_stored(n, manifest, &(uint32_t){CHECKED_CHUNKS});
}

static bool is_absent(struct node *n, struct inode_id file)
{
	struct view_attr attr;

	return !view_stat(n->view, file, &attr) && attr.content.len &&
	       !node_absent_is_stored(n, attr.content);
}

/* Return true if a connected device can be expected to supply the visible version. */
static bool has_source(struct node *n, struct inode_id file, const struct view_attr *attr)
{
	if (reads_failed_since(n->reads, file, attr->ctime_ns / 1000000))
		return false;
	const struct verdict_sources sources = verdict_sources(n, file, attr->version);

	if (duty_has_failed(working_set_duty(n->working_set), file)) /* The others were asked. */
		return sources.has_direct_author;
	/* So they were for a kept or pinned file.  Its download also fails for lack of space, and a
	 * read can then still stream it from a keeper. */
	if (node_misses(n, file, &n->config.device.pub))
		return sources.has_direct_author || sources.has_keeper;
	return sources.has_author || sources.has_candidate;
}

/* Return true if another device wrote the visible version of a regular file. */
static bool is_foreign(struct node *n, struct inode_id file, struct view_attr *ret)
{
	if (view_stat(n->view, file, ret) || ret->type != TYPE_FILE)
		return false;
	return ret->version.inc && !log_is_own(n->log, ret->version.inc, &n->config.device.pub);
}

bool node_absent_is_unreadable(struct node *n, struct inode_id file)
{
	struct view_attr attr;

	return is_foreign(n, file, &attr) && !has_source(n, file, &attr) && is_absent(n, file);
}

/* Return true if a working device is known to have the version.  The session of a lost device lasts
 * for most of a minute, and a keeper that has not promised the version may lack it too. */
static bool has_certain_source(struct node *n, struct inode_id file, struct dot version)
{
	const struct verdict_sources sources = verdict_sources(n, file, version);

	if (sources.has_keeper)
		return true;
	return sources.has_author && !sources.is_author_unresponsive;
}

bool node_absent_may_be_unreadable(struct node *n, struct inode_id file)
{
	struct view_attr attr;

	if (!is_foreign(n, file, &attr))
		return false;
	if (has_source(n, file, &attr) && has_certain_source(n, file, attr.version))
		return false;
	return is_absent(n, file);
}

struct older {
	bool is_selectable; /* no newer version has an earlier time, as by a clock that is behind */
	int64_t shown_ms; /* when the older version came to the name */
	struct dot base; /* the older version, if it is one of the same inode */
};

/* Find the newest version at a location that is stored here and precedes that of the file. */
static bool find_older(struct node *n, struct inode_id file, const struct place *at,
		       bool may_be_empty, struct older *ret)
{
	const struct past_dir dir = {.count = 1, .at = {at->parent}};
	struct past_versions list = {0};
	uint32_t budget = CHECKED_CHUNKS;
	struct view_attr attr;
	bool passed = false, found = false;
	int64_t earliest_ms = INT64_MAX;

	if (view_stat(n->view, file, &attr))
		return false;
	const enum err e = past_versions(n->view, &dir, at->name, &list);

	for (uint32_t i = 0; !e && !found && i < list.count; i++) {
		const struct past_version *v = &list.at[i];

		ret->is_selectable = v->shown_ms < earliest_ms;
		earliest_ms = MIN(earliest_ms, v->shown_ms);
		if (dot_compare(v->dot, attr.version) == 0) {
			passed = true;
			continue;
		}
		found = passed && v->state != PAST_COPY &&
			(may_be_empty || manifest_size(past_bytes(v))) &&
			is_stored(n, past_bytes(v), &budget);
		ret->shown_ms = v->shown_ms;
		ret->base = inode_equal(v->inode, file) ? v->dot : (struct dot){0};
	}
	past_versions_fini(&list);
	return found;
}

static struct place place_of(const struct shown *entry)
{
	return (struct place){entry->at, {entry->name, entry->name_len}};
}

bool node_absent_older_version(struct node *n, struct inode_id file, int64_t *ret_ms)
{
	struct older older;
	struct shown entry;

	if (!is_absent(n, file) || view_find(n->view, file, &entry))
		return false;
	const struct place at = place_of(&entry);

	if (!find_older(n, file, &at, false, &older) || !older.is_selectable)
		return false;
	*ret_ms = older.shown_ms;
	return true;
}

/* Read a bundle from the journal, or return NULL. */
static struct bundle *read_bundle(struct node *n, struct where in)
{
	const struct node_io *io = &n->config.io;
	struct bundle *b = NULL;
	struct arrival a;
	uint64_t number;

	if (!io->read || log_arrivals_find(n->log, in, &number) || !number ||
	    log_arrival(n->log, number, &a))
		return NULL;
	auto_free uint8_t *raw = malloc(a.len);

	if (!raw || io->read(io->arg, a.at, raw, a.len))
		return NULL;
	return io->open_bundle(io->arg, (struct bytes){raw, a.len}, &b) ? NULL : b;
}

/* Return the earliest time at which the history may list a record of b, but at most ms. */
static int64_t start_of(const struct bundle *b, int64_t ms)
{
	for (const struct record *r = b->records; r < b->records + b->count; r++) {
		ms = MIN(ms, hlc_ms(r->t));
		if (r->wall_ms >= TIMES_EARLIEST_MS)
			ms = MIN(ms, r->wall_ms);
	}
	return ms;
}

int64_t node_absent_state_before(struct node *n, struct dot version, int64_t ms)
{
	struct where in = {0, 0};
	struct bundle *b, *next = NULL;
	int64_t found = 0;

	(void)log_dots_find(n->log, version, &in);
	for (int k = 0; !found && k < CHECKED_BUNDLES && (b = read_bundle(n, in)); k++, in.seq--) {
		for (uint32_t i = 0; next && i < b->count; i++)
			found = MAX(found, hlc_ms(b->records[i].t));
		/* A time cannot separate two bundles that share a millisecond. */
		for (uint32_t i = 0; next && i < next->count; i++)
			if (found >= ms || found == hlc_ms(next->records[i].t))
				found = 0;
		if (next && found) { /* other devices may have worked between the two bundles */
			const int64_t start = start_of(next, ms);

			found = MAX(found, start - 1);
		}
		bundle_free(next);
		next = b;
	}
	bundle_free(next);
	return found ? MIN(found, ms - 1) : ms - 1;
}

/* ---- unread versions ---- */

/* Return true if the file may be unreadable, and this device has an earlier version of the place.
 * git merges its own files, and keeps nothing of value in those that it overwrites unread. */
static bool is_unread(struct node *n, struct inode_id file, const struct place *at,
		      struct older *ret)
{
	struct inode_id repository;

	if (!node_absent_may_be_unreadable(n, file) ||
	    gitdir_enclosing(n->view, at->parent, &repository))
		return false;
	/* Every device has an empty version, whether or not anybody here has opened it. */
	return find_older(n, file, at, working_set_contains(n->working_set, file), ret);
}

/* Return true if a read of the visible version has failed, and nobody can have read it all since.
 */
static bool has_failed_read(struct node *n, struct inode_id file, struct inode_id dir)
{
	const struct failed_reads *failures = reads_failed_versions(n->reads);
	struct inode_id repository;
	struct view_attr attr;

	if (failed_reads_is_empty(failures) || view_stat(n->view, file, &attr) || !attr.version.inc)
		return false;
	const enum failed_read failed = failed_reads_find(failures, attr.version);

	if (failed == FAILED_READ_NONE) /* Replacing a file without reading it is intended. */
		return false;
	if (failed == FAILED_READ_EARLIER && !is_absent(n, file))
		return false;
	return !gitdir_enclosing(n->view, dir, &repository); /* git checks for errors. */
}

static enum failed_read_saver classify_saver(struct node *n, const struct place *at,
					     struct process_id saver)
{
	if (!saver.pid)
		return FAILED_READ_SAVER_UNKNOWN;
	return overtaken_has_opened(n->content, at, saver) ? FAILED_READ_SAVER_HAS_OPENED
							   : FAILED_READ_SAVER_HAS_NOT_OPENED;
}

/* Return true if a program's save over the visible version may be the result of a failed read. */
static bool follows_failed_read(struct node *n, struct inode_id file, const struct place *at,
				struct process_id saver)
{
	struct view_attr attr;

	if (!has_failed_read(n, file, at->parent) || view_stat(n->view, file, &attr))
		return false;
	return failed_reads_counts_against(reads_failed_versions(n->reads), attr.version,
					   classify_saver(n, at, saver), n->now);
}

/* Return true if the event's program may save over a version of the file that it has not seen. */
static bool is_unseen(struct node *n, const struct event *ev, struct inode_id file,
		      const struct place *at, struct inode_id replacement)
{
	return follows_failed_read(n, file, at, ev->caller) ||
	       overtaken_is_at(n->content, file, at, replacement, ev->caller);
}

/* Find the file that took the place of the entry that an editor is removing.  See move_heir(). */
static bool find_heir(struct node *n, const struct emitter *emitter, const struct place *removed,
		      struct shown *ret)
{
	struct op op = pin_begin(n->view, emitter);
	auto_showing entry = {0}, heir = {0};

	if (place_lookup(n->view, removed->parent, removed->name, &entry) ||
	    !move_heir(&op, &entry, &heir))
		return false;
	*ret = heir.s;
	return true;
}

/* Return the timestamp of a version, or 0 if the tree does not have it. */
static uint64_t timestamp_of(struct node *n, struct inode_id file, struct dot dot)
{
	struct past_version version = {0};
	const uint64_t t = past_content(n->view, file, dot, &version) ? 0 : version.t;

	past_version_fini(&version);
	return t;
}

/* Give the file a name beside a location.  The link is a pin, so it counts as a conflict.  If the
 * saver is known, the id of that name tells where its save has started (query/stale_base.c). */
static enum err link_as_copy(struct node *n, const struct emitter *emitter, struct inode_id file,
			     const struct place *beside, struct process_id saver)
{
	char author[MEMBER_NAME_MAX + 1];
	auto_showing entry = {0};
	struct view_attr attr;
	struct dot dot;
	uint64_t t;
	enum err e = view_stat(n->view, file, &attr);

	if (e)
		return e;
	const uint64_t version_t = timestamp_of(n, file, attr.version);
	uint64_t base_t = backup_edits_base_timestamp(n->view, file, beside);

	if (!base_t)
		base_t = overtaken_base_timestamp(n->content, beside, attr.version, saver);
	struct op op = pin_begin(n->view, emitter);

	e = place_find(n->view, file, &entry);
	if (e && e != ERR_NOENT) /* The first step of the save may have removed the file. */
		return e;
	if (!e)
		pin_own_name(&op, &entry);
	n->view->hooks.device(n->view->hooks.arg, attr.version.inc, author);
	struct recreate_name name = {*beside, author, version_t, .salt = file};
	struct place at = *beside;

	e = pin_ok(&op) ? recreate_find_name(n->view, &name, NULL, &at) : op.bad;
	if (e)
		return e;
	emitter->next(emitter->arg, &dot, &t);
	pin_put(&op, (struct name_id){t, dot.inc, base_t}, file, &at, NULL, true);
	if (!pin_ok(&op))
		return op.bad;
	equal_copies_note_copy(n->content, beside, at.name, attr.version);
	return ERR_OK;
}

bool node_absent_is_overtaken(struct node *n, struct inode_id file)
{
	struct shown entry;

	if (view_find(n->view, file, &entry))
		return false;
	const struct place at = place_of(&entry);

	return overtaken_is_at(n->content, file, &at, (struct inode_id){0, 0},
			       (struct process_id){0});
}

/* Return the timestamp of another name of the entry's file that is a conflict name, or else 0. */
static uint64_t find_copy(struct node *n, const struct shown *entry)
{
	struct walk links = cells_links(entry->id);
	auto_inode inode = {0};
	struct place_row row;

	if (!cells_inode(n->view, entry->id, &inode))
		return 0;
	while (reg_next_place(n->view, &links, &inode, &row)) {
		const struct bytes name = {row.name, row.name_len};

		if (name_id_compare(row.n, entry->n) == 0)
			continue;
		/* Two devices can make the same copy.  Both links are then one entry. */
		if (bytes_equal(name, (struct bytes){entry->nominal, entry->nominal_len}))
			continue;
		if (names_is_dated(name))
			return row.n.t;
	}
	return 0;
}

/* Return true if an earlier step of the save has already made a copy of the entry's file. */
static bool has_copy(struct node *n, const struct shown *entry)
{
	return find_copy(n, entry) != 0;
}

/* Note that a program moves or removes an entry, which may be the first step of a save. */
static void note_departure(struct node *n, const struct event *ev, const struct shown *entry)
{
	const struct place at = place_of(entry);

	if (entry->kind != SHOWN_LINK)
		return;
	if (follows_failed_read(n, entry->id, &at, ev->caller)) {
		overtaken_note_vacancy(n->content, entry->id, &at, 0);
		return;
	}
	const enum protection decision =
		overtaken_judge(n->content, entry->id, &at, (struct inode_id){0, 0}, ev->caller);

	/* A user who removes a side with rm has decided the conflict, whatever comes next. */
	if (protection_keeps(decision))
		overtaken_note_vacancy(n->content, entry->id, &at,
				       decision == PROTECTION_UNREAD_SIDE ? ev->caller.pid : 0);
}

/* Preserve the overtaken versions that have just left a free location.  incoming is the file that
 * is about to be put there, or {0, 0} for a new one.  from is its location in a rename, or else
 * NULL. */
static enum err preserve_departed(struct node *n, const struct emitter *emitter,
				  const struct place *at, struct inode_id incoming,
				  const struct place *from, struct process_id saver)
{
	struct inode_id departed;
	struct view_attr attr;
	struct shown entry;

	if (!overtaken_find_vacancy(n->content, at, 0, &departed))
		return ERR_OK;
	if (view_lookup(n->view, at->parent, at->name, &entry) != ERR_NOENT ||
	    !view_is_shown(n->view, at->parent))
		return ERR_OK; /* The operation will fail. */
	while (overtaken_fill_vacancy(n->content, at, saver, &departed)) {
		if (inode_equal(departed, incoming)) /* The program has put it back. */
			continue;
		if (view_stat(n->view, departed, &attr) ||
		    !attr.version.inc) /* A rebuild has dropped it. */
			continue;
		/* The document may be about to take the place of its backup. */
		const bool is_backup =
			from && backup_edits_was_moved_aside(n->view, departed, from, at->name);
		const enum err e = link_as_copy(n, emitter, departed, is_backup ? from : at, saver);

		if (e)
			return e;
	}
	return ERR_OK;
}

/* ---- edits in backups ---- */

static bool has_edit(struct node *n, const struct backup_conflict *c, struct process_id program)
{
	const struct place backup = place_of(&c->backup), document = place_of(&c->document);

	return overtaken_has_version(n->content, &backup, program, c->edit) ||
	       overtaken_has_version(n->content, &document, program, c->edit);
}

/* Preserve the edit in a backup, if an entry is that backup or its document.  The event replaces
 * the entry, or else removes or renames it. */
static enum err preserve_backup(struct node *n, const struct emitter *emitter,
				const struct event *ev, const struct shown *entry, bool replaces)
{
	struct backup_conflict c;
	const bool is_backup = backup_edits_find_by_backup(n->view, entry, &c);

	if (!is_backup && !backup_edits_find_by_document(n->view, entry, &c))
		return ERR_OK;
	const struct place at = place_of(entry), document = place_of(&c.document);
	struct protection_backup_facts facts = {
		.step = is_backup ? PROTECTION_TAKES_BACKUP : PROTECTION_TAKES_DOCUMENT,
		.has_copy = c.is_edit_a_copy || has_copy(n, &c.backup),
		.has_edit = has_edit(n, &c, ev->caller),
		.has_document = overtaken_has_load(n->content, &document, ev->caller)};

	if (replaces)
		facts.step = PROTECTION_REPLACES_EITHER;
	switch (protection_decide_backup(&facts)) {
	case PROTECTION_BACKUP_HAS_COPY:
	case PROTECTION_BACKUP_SEEN:
		break;
	case PROTECTION_BACKUP_COPY_NOW:
		return link_as_copy(n, emitter, c.backup.id, &document, (struct process_id){0});
	case PROTECTION_BACKUP_COPY_IF_REFILLED:
		overtaken_note_vacancy(n->content, c.backup.id, &at,
				       is_backup ? ev->caller.pid : 0);
		break;
	}
	return ERR_OK;
}

/* Preserve the edits in backups that a rename concerns.  target is NULL if the name is free. */
static enum err preserve_backups(struct node *n, const struct emitter *emitter,
				 const struct event *ev, const struct shown *source,
				 const struct shown *target)
{
	struct backup_conflict c;

	if (ev->by_daemon)
		return ERR_OK;
	if (target && backup_edits_find_by_backup(n->view, source, &c) &&
	    inode_equal(c.document.id, target->id)) /* The user chooses the edit. */
		return ERR_OK;
	const enum err e = target ? preserve_backup(n, emitter, ev, target, true) : ERR_OK;

	return e ? e : preserve_backup(n, emitter, ev, source, false);
}

/* Return true if a backup has an edit that a program is about to overwrite in place, unread. */
static bool is_unread_backup(struct node *n, const struct shown *entry, struct process_id saver)
{
	const struct place at = place_of(entry);
	struct backup_conflict c;
	struct view_attr attr;

	if (backup_edits_find_by_backup(n->view, entry, &c))
		return !c.is_edit_a_copy && !has_edit(n, &c, saver);
	/* A conflict name that was linked to a backup would get the new contents too. */
	if (names_is_dated(at.name) || view_stat(n->view, entry->id, &attr) || attr.nlink < 2)
		return false;
	return find_copy(n, entry) > timestamp_of(n, entry->id, attr.version) &&
	       !overtaken_has_version(n->content, &at, saver, attr.version);
}

/* ---- saves ---- */

bool node_absent_spares_base(void *node, struct inode_id file, struct process_id saver,
			     struct dot *ret_base)
{
	struct node *n = node;
	struct older older;
	struct shown entry;

	if (view_find(n->view, file, &entry))
		return false;
	const struct place at = place_of(&entry);

	if (is_unread(n, file, &at, &older)) {
		*ret_base = older.base;
		return true;
	}
	if (!follows_failed_read(n, file, &at, saver) && !is_unread_backup(n, &entry, saver))
		return false;
	*ret_base = (struct dot){0};
	return true;
}

static enum err before_rename_to_free_name(struct node *n, const struct emitter *emitter,
					   const struct event *ev, const struct shown *source)
{
	const struct place from = place_of(source), to = {ev->rename.to_dir, ev->rename.to};
	/* This comes first, because a copy beside the source makes that a side of a conflict. */
	enum err e = preserve_departed(n, emitter, &to, source->id, &from, ev->caller);

	if (!e)
		e = preserve_backups(n, emitter, ev, source, nullptr);
	if (!e)
		note_departure(n, ev, source);
	return e;
}

static enum err before_rename(struct node *n, const struct emitter *emitter, const struct event *ev)
{
	const struct place to = {ev->rename.to_dir, ev->rename.to};
	struct shown source, target;
	struct older older;

	if (view_lookup(n->view, ev->rename.from_dir, ev->rename.from, &source))
		return ERR_OK;
	if (source.type == TYPE_DIR || (ev->rename.flags & LOCAL_EXCHANGE))
		return ERR_OK;
	if (view_lookup(n->view, to.parent, to.name, &target))
		return ev->by_daemon ? ERR_OK : before_rename_to_free_name(n, emitter, ev, &source);
	if (ev->rename.flags || target.type == TYPE_DIR) /* The rename will fail. */
		return ERR_OK;
	if (inode_equal(source.file, target.id)) /* It will change nothing. */
		return ERR_OK;
	const enum err e = preserve_backups(n, emitter, ev, &source, &target);

	if (e)
		return e;
	if (!ev->by_daemon)
		note_departure(n, ev, &source);
	if (target.kind != SHOWN_LINK)
		return ERR_OK;
	const struct place at = place_of(&target);

	if (!is_unread(n, target.id, &at, &older) &&
	    (ev->by_daemon || !is_unseen(n, ev, target.id, &at, source.id)))
		return ERR_OK;
	return has_copy(n, &target) ? ERR_OK : link_as_copy(n, emitter, target.id, &at, ev->caller);
}

static enum err before_unlink(struct node *n, const struct emitter *emitter, const struct event *ev)
{
	const struct place removed = {ev->name.dir, ev->name.name};
	struct shown entry, heir;
	struct view_attr attr;
	struct older older;

	if (view_lookup(n->view, removed.parent, removed.name, &entry) || entry.kind != SHOWN_LINK)
		return ERR_OK;
	if (view_stat(n->view, entry.id, &attr) || attr.type != TYPE_FILE)
		return ERR_OK;
	const enum err e = preserve_backup(n, emitter, ev, &entry, false);

	if (e)
		return e;
	/* A backup of a local version was judged when it was moved aside. */
	const bool is_judged = log_is_own(n->log, attr.version.inc, &n->config.device.pub) &&
			       !has_failed_read(n, entry.id, entry.at);

	if (is_judged || !find_heir(n, emitter, &removed, &heir)) {
		note_departure(n, ev, &entry);
		return ERR_OK;
	}
	if (has_copy(n, &entry))
		return ERR_OK;
	const struct place at = place_of(&heir);

	if (!is_unread(n, entry.id, &at, &older) &&
	    !follows_failed_read(n, entry.id, &at, ev->caller) &&
	    !overtaken_is_in_backup(n->content, entry.id, &at, heir.id, ev->caller)) {
		/* It may be a document of its own by now, whose save begins with this removal. */
		note_departure(n, ev, &entry);
		return ERR_OK;
	}
	/* The new file has already become the program's base. */
	return link_as_copy(n, emitter, entry.id, &at, (struct process_id){0});
}

enum err node_absent_preserve(struct node *n, const struct emitter *emitter, const struct event *ev)
{
	if (ev->kind == EV_RENAME)
		return before_rename(n, emitter, ev);
	if (ev->by_daemon)
		return ERR_OK;
	if (ev->kind == EV_UNLINK)
		return before_unlink(n, emitter, ev);
	if (ev->kind == EV_LINK)
		return preserve_departed(n, emitter, &(struct place){ev->link.dir, ev->link.name},
					 ev->link.inode, nullptr, ev->caller);
	if (ev->kind == EV_MAKE && ev->make.what.type == TYPE_FILE && !ev->make.what.unnamed)
		return preserve_departed(n, emitter, &(struct place){ev->make.dir, ev->make.name},
					 (struct inode_id){0, 0}, nullptr, ev->caller);
	return ERR_OK;
}

bool node_absent_was_prefetched(struct node *n, struct inode_id file)
{
	return ahead_is_unused(n->ahead, file);
}
