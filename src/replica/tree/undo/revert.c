// SPDX-License-Identifier: MIT
/*
 * revert.c - undo a mass change by ordinary operations: see revert.h
 *
 * There are four passes over the entries.  SCAN lists them with their runs, and then chooses the
 * runs that make up the change.  SURVEY counts the reused names, the renames and the late saves.
 * RESTORE writes the records.  REPORT lists what is still not as it was.  The tree may change
 * between two steps, so each entry is judged by the tree as it is at that moment.  SCAN must come
 * to the same result after a revert was interrupted.
 */
#include "replica/tree/undo/revert.h"
#include "base/map.h"
#include "codec/manifest.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/past.h"
#include "replica/tree/rows.h"
#include "replica/tree/undo/revert_scope.h"
#include "replica/tree/view/accidents.h"
#include "replica/tree/view/trash.h"
#include "replica/tree/write/recreate.h"
#include <stdlib.h>

#define STEP_ENTRIES 256
#define STEP_RECORDS 128 /* a step starts no further entry after so many records, or bytes */
#define STEP_BYTES (48u << 10) /* with one file more, this fits the journal space of EV_DECIDE */
#define XATTR_BYTES_MAX (384u << 10) /* of one file */
#define NEXT_OPS 3 /* a file created within so many records of a removal took the name at once */

enum pass { PASS_SCAN, PASS_SURVEY, PASS_RESTORE, PASS_REPORT, PASS_DONE };

struct revert {
	struct device_id author;
	struct alert_change change;
	enum pass pass;
	struct scope scope;
	uint32_t next; /* SURVEY goes up through the items, and the later passes go down */
	enum revert_reason *reasons; /* for each item: why it was left, or REVERT_RESTORED */
	enum revert_reason reporting; /* REPORT goes through the items once for each reason */
	uint64_t removed, reused, renamed, overwritten, late_saves;
	bool undoes_saves; /* an item that overwrites a file is chosen */
	struct map *restored; /* the places in result.restored */
	struct map *listed; /* the paths in result.left */
	struct map *copies; /* removed inode -> the inode that stands for it now */
	struct revert_result result;
	struct { /* the trashed directory that RESTORE is filling again */
		struct ids dirs; /* that are left to do; the first is the current one */
		struct walk names; /* its history */
		uint64_t trashed_t;
	} refill;

	/* Valid during one step: */
	struct view *v;
	const struct emitter *target;
	struct emitter emitter; /* counts, and puts DECISION_RESTORING first */
	const struct revert_hooks *hooks;
	uint32_t records;
	size_t bytes;
	enum err bad; /* the first failure */
};

struct revert *revert_new(const struct alert *alert)
{
	struct revert *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->author = alert->device;
	r->change = alert->latest;
	r->scope.is_accident = alert->kind != ALERT_MASS_CHANGE;
	r->copies = map_new();
	r->listed = map_new();
	r->restored = map_new();
	if (r->copies && r->listed && r->restored)
		return r;
	revert_free(r);
	return NULL;
}

void revert_free(struct revert *r)
{
	if (!r)
		return;
	map_free(r->copies);
	map_free(r->listed);
	map_free(r->restored);
	free(r->reasons);
	rows_ids_fini(&r->refill.dirs);
	scope_fini(&r->scope);
	free(r);
}

bool revert_is_done(const struct revert *r)
{
	return r->pass == PASS_DONE;
}

const struct revert_result *revert_result(const struct revert *r)
{
	return &r->result;
}

/* Return true if a call succeeded.  An error that is not an answer about the tree ends the step. */
static bool succeeds(struct revert *r, enum err e)
{
	const bool is_answer = e == ERR_NOENT || e == ERR_NOTDIR || e == ERR_EXIST ||
			       e == ERR_ISDIR || e == ERR_NODATA || e == ERR_NAMETOOLONG ||
			       e == ERR_FULL;

	if (!r->bad && !is_answer)
		r->bad = e;
	return !e;
}

static struct bytes name_of(const struct spot *s)
{
	return (struct bytes){s->name, s->name_len};
}

/* ---- emitting ---- */

static void emit_decision(struct revert *r, enum decision_kind kind)
{
	const struct decision d = {kind, r->author, r->change.first, r->change.last,
				   r->overwritten};
	uint8_t body[DECISION_BYTES];
	struct record record;

	decision_encode(&d, body, &record);
	if (!r->bad)
		r->bad = r->target->emit(r->target->arg, &record);
}

/* Call this before each operation.  Returns the emitter for it. */
static const struct emitter *begin_write(struct revert *r)
{
	if (!r->records++)
		emit_decision(r, DECISION_RESTORING);
	return &r->emitter;
}

static void on_next(void *arg, struct dot *dot, uint64_t *t)
{
	const struct revert *r = arg;

	r->target->next(r->target->arg, dot, t);
}

static enum err on_emit(void *arg, struct record *record)
{
	struct revert *r = arg;
	const enum err e = r->bad ? r->bad : r->target->emit(r->target->arg, record);

	r->records++;
	r->bytes += e ? 0 : record_bytes(record);
	return e;
}

/* ---- what there was ---- */

/* Append the manifest of a version.  Returns false if it is no longer known. */
static bool get_manifest(struct revert *r, struct inode_id inode, struct dot dot, struct wr *ret)
{
	struct past_version version;

	if (!dot.inc) { /* the file had no version yet */
		manifest_inline(ret, (struct bytes){NULL, 0});
	} else if (succeeds(r, past_content(r->v, inode, dot, &version))) {
		wr_bytes(ret, past_bytes(&version));
		past_version_fini(&version);
	}
	return succeeds(r, ret->bad ? fail(ERR_NOMEM) : ERR_OK) && ret->len;
}

static bool get_original(struct revert *r, const struct alert_entry *e, struct recreation *o)
{
	if (!succeeds(r, recreate_describe(r->v, e->inode, XATTR_BYTES_MAX, o)))
		return false;
	if (o->what.type == TYPE_FILE && !get_manifest(r, e->inode, e->version, &o->content))
		return false;
	o->what.content = wr_view(&o->content);
	o->what.mtime_ns = e->mtime_ns;
	return true;
}

/* Describe a directory as an entry, wherever it is or was.  Returns false for the root. */
static bool find_dir(struct revert *r, struct inode_id id, struct alert_entry *ret)
{
	struct alert_latest latest;
	auto_inode gone = {0};
	auto_dir d = {0};
	const struct place *at = NULL;

	if (inode_equal(id, INODE_ROOT))
		return false;
	if (cells_dir(r->v, id, &d))
		at = &d.cands[d.level];
	else if (alert_rows_latest(r->v, &r->author, id, &latest))
		return alert_rows_entry(r->v, &r->author, latest.position, ret);
	else if (history_inode(r->v, id, &gone) && gone.has_birth)
		at = &gone.birth;
	if (!succeeds(r, r->v->bad) || !at)
		return false;
	*ret = (struct alert_entry){
		.inode = id, .type = TYPE_DIR, .place = {at->parent, (uint16_t)at->name.len, {0}}};
	memcpy(ret->place.name, at->name.at, at->name.len);
	return true;
}

/* ---- the report ---- */

static void write_path(struct revert *r, const struct alert_entry *e, char ret[REVERT_PATH_MAX])
{
	static const char cut[] = "...";
	struct alert_entry at = *e;
	size_t start = REVERT_PATH_MAX - 1;
	bool whole = false;

	ret[start] = 0;
	while (start > at.place.name_len + sizeof(cut)) {
		start -= at.place.name_len;
		memcpy(ret + start, at.place.name, at.place.name_len);
		whole = inode_equal(at.place.parent, INODE_ROOT);
		if (whole)
			break;
		ret[--start] = '/';
		if (!find_dir(r, at.place.parent, &at))
			break;
	}
	if (!whole) {
		start -= sizeof(cut) - 1;
		memcpy(ret + start, cut, sizeof(cut) - 1);
	}
	memmove(ret, ret + start, REVERT_PATH_MAX - start);
}

static bool is_first_mention(struct revert *r, struct map *seen, struct bytes key)
{
	struct bytes value;

	return !r->bad && !map_get(seen, key, &value) &&
	       succeeds(r, map_put(seen, key, bytes_text("")));
}

static void append(struct revert *r, struct revert_list *l, const struct alert_entry *e,
		   enum revert_reason reason)
{
	if (l->count < REVERT_LISTED) {
		write_path(r, e, l->at[l->count].path);
		l->at[l->count].reason = reason;
	}
	l->count++;
}

/* Count a restored name once, even if it takes several entries to restore it. */
static void report_restored(struct revert *r, const struct alert_entry *e, bool existed)
{
	const struct spot *place = &e->place;
	uint8_t buffer[sizeof(place->parent) + NAME_BYTES_MAX];
	const struct bytes key = {buffer, sizeof(place->parent) + place->name_len};

	memcpy(buffer, &place->parent, sizeof(place->parent));
	memcpy(buffer + sizeof(place->parent), place->name, place->name_len);
	if (!is_first_mention(r, r->restored, key))
		return;
	append(r, &r->result.restored, e, REVERT_RESTORED);
	append(r, existed ? &r->result.reverted : &r->result.brought_back, e, REVERT_RESTORED);
}

/* Note why RESTORE leaves its current item. */
static void leave(struct revert *r, enum revert_reason reason)
{
	r->reasons[r->next - 1] = reason;
}

/* ---- what there is ---- */

static struct bytes key_of(const struct inode_id *id)
{
	return (struct bytes){(const uint8_t *)id, sizeof(*id)};
}

static void set_copy(struct revert *r, struct inode_id old, struct inode_id copy)
{
	(void)succeeds(r, map_put(r->copies, key_of(&old), key_of(&copy)));
}

/* Find an inode, or the one that was restored in its place. */
static bool find_shown(struct revert *r, struct inode_id id, struct shown *ret)
{
	struct bytes copy;

	if (map_get(r->copies, key_of(&id), &copy))
		memcpy(&id, copy.at, sizeof(id));
	return succeeds(r, view_find(r->v, id, ret));
}

static bool create(struct revert *r, const struct alert_entry *e, const struct recreation *o,
		   struct inode_id dir)
{
	struct inode_id made;

	recreate_warn(r->v, o, name_of(&e->place));
	if (!succeeds(r,
		      local_make(r->v, begin_write(r), dir, name_of(&e->place), &o->what, &made)))
		return false;
	set_copy(r, e->inode, made);
	return true;
}

enum dir_state { DIR_FOUND, DIR_MISSING, DIR_BLOCKED };

/*
 * Find the directory that has the path of one that may have been removed.  With DIR_MISSING,
 * *missing is its topmost ancestor that does not exist, and *ret is the directory for that.
 */
static enum dir_state resolve_dir(struct revert *r, struct inode_id id, struct inode_id *ret,
				  struct alert_entry *missing)
{
	auto_ids path = {0};
	struct shown s;

	while (!find_shown(r, id, &s)) {
		if (r->bad || path.count == VIEW_DEPTH_MAX || !find_dir(r, id, missing))
			return DIR_BLOCKED;
		rows_ids_push(r->v, &path, id);
		if (!succeeds(r, r->v->bad))
			return DIR_BLOCKED;
		id = missing->place.parent;
	}
	for (*ret = s.id; path.count--; *ret = s.id) {
		if (!find_dir(r, path.at[path.count], missing))
			return DIR_BLOCKED;
		if (!succeeds(r, view_lookup(r->v, *ret, name_of(&missing->place), &s)))
			return DIR_MISSING;
		if (s.type != TYPE_DIR)
			return DIR_BLOCKED;
		set_copy(r, path.at[path.count], s.id);
	}
	return DIR_FOUND;
}

/* Find what is shown under the name that an entry remembers. */
static bool find_occupant(struct revert *r, const struct alert_entry *e, struct shown *ret)
{
	struct alert_entry missing;
	struct inode_id dir;

	return resolve_dir(r, e->place.parent, &dir, &missing) == DIR_FOUND &&
	       succeeds(r, view_lookup(r->v, dir, name_of(&e->place), ret));
}

static bool is_same(struct revert *r, const struct shown *s, const struct make *what)
{
	const bool same = recreate_is_same(r->v, s, what);

	return succeeds(r, r->v->bad) && same;
}

/* Return true if replacing an entry would also remove an equal file that is not from the change. */
static bool hides_other_work(struct revert *r, const struct shown *s)
{
	auto_showing entry = {0};

	if (!succeeds(r, place_lookup(r->v, s->at, (struct bytes){s->name, s->name_len}, &entry)))
		return true;
	for (uint32_t k = 0; k < entry.hidden_count; k++)
		if (!alerts_is_restoring(
			    r->v, &(struct record){.kind = REC_LINK, .inode = entry.hidden[k].i}))
			return true;
	return false;
}

/* Return true if the change itself created this file under a removed name, and nobody edited it. */
static bool reuses_name(struct revert *r, const struct alert_entry *e, const struct shown *s)
{
	struct walk versions = history_versions(s->id, UINT64_MAX);
	auto_past earlier = {0};
	auto_inode i = {0};

	if (s->kind != SHOWN_LINK || r->hooks->is_written(r->hooks->arg, s->id) ||
	    !alerts_is_made_in(r->v, &r->author, &r->change, s->id) ||
	    !cells_inode(r->v, s->id, &i) || i.heads_count > 1 ||
	    history_versions_next(r->v, &versions, &earlier) || hides_other_work(r, s))
		return false;
	/* A file that was renamed over another has an older name id than its own. */
	if (s->n.t < i.born.t)
		return name_id_compare(s->n, e->name_id) == 0 && i.born.t < e->position;
	return true;
}

static bool took_name_at_once(const struct alert_entry *e, struct inode_id id, struct name_id n)
{
	return name_id_compare(n, e->name_id) == 0 ||
	       (id.inc == e->dot.inc && id.op - e->dot.op <= NEXT_OPS);
}

/* The files that had a removed name afterwards, and have it no more. */
struct successors {
	bool any;
	bool at_once; /* one of them took the name at once */
	bool later_work; /* one of them came later, or another writer took it away */
};

static void add_successors(struct revert *r, const struct alert_entry *e, struct inode_id dir,
			   struct successors *ret)
{
	struct walk names = history_names(dir, name_of(&e->place));
	struct history_name h;

	while (history_names_next(r->v, &names, &h) && h.until.t > e->position) {
		if (inode_equal(h.inode, e->inode))
			continue;
		const bool at_once = took_name_at_once(e, h.inode, h.n);

		ret->any = true;
		ret->at_once |= at_once;
		ret->later_work |= !at_once || h.until.inc != e->dot.inc;
	}
	(void)succeeds(r, r->v->bad);
}

static struct successors find_successors(struct revert *r, const struct alert_entry *e)
{
	struct successors found = {0};
	struct alert_entry missing;
	struct inode_id dir;

	add_successors(r, e, e->place.parent, &found);
	if (resolve_dir(r, e->place.parent, &dir, &missing) == DIR_FOUND &&
	    !inode_equal(dir, e->place.parent))
		add_successors(r, e, dir, &found);
	return found;
}

/*
 * Return true for a git ref whose packed-refs was written after the ref was removed.  The old file
 * would hide a newer tip there, or bring back a deleted branch.
 */
static bool is_stale_ref(struct revert *r, const struct alert_entry *e, struct inode_id dir)
{
	struct gitdir_place git;
	struct shown packed;
	auto_inode i = {0};

	return gitdir_locate(r->v, dir, &git) && git.area == GITDIR_REFS &&
	       succeeds(r, view_lookup(r->v, git.repo, bytes_text("packed-refs"), &packed)) &&
	       cells_inode(r->v, packed.id, &i) && i.heads_count && i.heads[0].o.t > e->position &&
	       !alerts_is_restored(r->v, &i.heads[0].o);
}

/* ---- undoing one entry ---- */

/* Return false if somebody has saved the file since, even with the same contents. */
static bool is_unedited(struct revert *r, const struct alert_entry *e, struct inode_id file)
{
	struct dot bases[RECORD_BASES_MAX];
	struct record over = {.kind = REC_CONTENT, .inode = file, .content.bases = bases};

	if (!succeeds(r,
		      view_bases(r->v, file, bases, RECORD_BASES_MAX, &over.content.bases_count)))
		return false;
	return (over.content.bases_count == 1 && dot_compare(bases[0], e->dot) == 0) ||
	       alerts_is_restoring(r->v, &over);
}

static void undo_rewrite(struct revert *r, const struct alert_entry *e)
{
	auto_recreation o = {0};
	auto_wr written = {0};
	struct inode_id same;
	struct shown s;

	if (!get_original(r, e, &o)) {
		leave(r, REVERT_EXPIRED);
		return;
	}
	const bool found = find_shown(r, e->inode, &s) || find_occupant(r, e, &s);

	if (found && is_same(r, &s, &o.what)) {
		r->result.unchanged++;
		return;
	}
	if (!found || r->hooks->is_written(r->hooks->arg, s.id) || !is_unedited(r, e, s.id) ||
	    hides_other_work(r, &s) || !get_manifest(r, e->inode, e->dot, &written) ||
	    !is_same(r, &s, &(struct make){.type = TYPE_FILE, .content = wr_view(&written)})) {
		leave(r, REVERT_EDITED);
		return;
	}
	const struct bytes name = {s.name, s.name_len};

	if (!succeeds(r, local_restore(r->v, begin_write(r), s.at, name, &o.what, &same))) {
		leave(r, REVERT_EDITED);
		return;
	}
	r->overwritten++;
	report_restored(r, e, true);
}

/* Return true if an entry renamed a file that the change also rewrote, and its name is as then. */
static bool is_undoable_move(struct revert *r, const struct alert_entry *e, struct shown *ret)
{
	auto_link l = {0};
	struct alert_latest latest;

	return alert_rows_latest(r->v, &r->author, e->inode, &latest) && latest.counted &&
	       cells_link(r->v, e->inode, e->name_id, &l) && l.count == 1 &&
	       dot_compare(l.heads[0].o.dot, e->dot) == 0 && l.heads[0].has_place &&
	       succeeds(r,
			view_lookup(r->v, l.heads[0].place.parent, l.heads[0].place.name, ret)) &&
	       inode_equal(ret->id, e->inode);
}

static void undo_move(struct revert *r, const struct alert_entry *e, struct inode_id dir)
{
	struct shown s;

	if (!is_undoable_move(r, e, &s))
		return;
	if (r->hooks->is_written(r->hooks->arg, s.id)) {
		leave(r, REVERT_EDITED);
		return;
	}
	const struct place from = {s.at, {s.name, s.name_len}};
	const struct place to = {dir, name_of(&e->place)};

	if (!succeeds(r, local_rename(r->v, begin_write(r), &from, &to, LOCAL_NOREPLACE)))
		leave(r, REVERT_TAKEN);
}

/* Free a removed name, if the change has reused it.  Returns false if the entry is dealt with. */
static bool free_name(struct revert *r, const struct alert_entry *e, const struct recreation *o,
		      const struct shown *s)
{
	if (is_same(r, s, &o->what)) {
		set_copy(r, e->inode, s->id);
		r->result.unchanged++;
		return false;
	}
	const bool mostly_reused =
		scope_are_many(&r->scope, r->reused) && 2 * r->reused > r->removed;
	const bool is_part =
		took_name_at_once(e, s->id, s->n) || (mostly_reused && !find_successors(r, e).any);

	if (!is_part || !reuses_name(r, e, s) ||
	    !succeeds(r, local_unlink(r->v, begin_write(r), s->at, name_of(&e->place)))) {
		leave(r, inode_equal(s->id, e->inode) ? REVERT_EDITED : REVERT_TAKEN);
		return false;
	}
	r->overwritten++;
	return true;
}

/*
 * A device applies its own save only after the ingestion, and so perhaps after the removal that
 * followed it.  The save then has no entry, and the removal's entry names the version before.
 * Return true in that case, and give the entry the save's version.
 */
static bool take_late_save(struct revert *r, struct alert_entry *e)
{
	struct past_version last = {0};

	if (e->type != TYPE_FILE || !succeeds(r, past_version(r->v, e->inode, PAST_LATEST, &last)))
		return false;
	const bool precedes_removal = last.dot.inc == e->dot.inc && last.dot.op < e->dot.op;
	const bool is_late = precedes_removal && dot_compare(last.dot, e->version) != 0;

	if (is_late) {
		e->version = last.dot;
		e->mtime_ns = last.mtime_ns;
	}
	past_version_fini(&last);
	return is_late;
}

/* Return true if such saves are part of the change, as when a program shreds files.  Otherwise they
 * are ordinary work, as in rules 5 and 7 of revert_scope.h. */
static bool are_late_saves_damage(const struct revert *r)
{
	if (r->undoes_saves)
		return true;
	return scope_are_many(&r->scope, r->late_saves) && 4 * r->late_saves >= r->removed;
}

static void undo_removal(struct revert *r, const struct alert_entry *e, struct inode_id dir)
{
	const struct bytes name = name_of(&e->place);
	struct alert_entry saved = *e;
	auto_recreation o = {0};
	struct shown s;

	if (!e->version.inc || !are_late_saves_damage(r))
		(void)take_late_save(r, &saved);
	if (!get_original(r, &saved, &o)) {
		leave(r, REVERT_EXPIRED);
		return;
	}
	const bool is_taken = succeeds(r, view_lookup(r->v, dir, name, &s));

	if (is_taken && !free_name(r, e, &o, &s))
		return;
	if (!is_taken && (find_successors(r, e).later_work || is_stale_ref(r, e, dir))) {
		leave(r, REVERT_EDITED);
		return;
	}
	const bool exists = find_shown(r, e->inode, &s);

	/* A file that exists and had no other links was renamed, here or concurrently. */
	if (exists && (!e->had_links || r->hooks->is_written(r->hooks->arg, s.id)))
		leave(r, REVERT_EDITED);
	else if (exists ? succeeds(r, local_link(r->v, begin_write(r), s.id, dir, name))
			: create(r, e, &o, dir))
		report_restored(r, e, is_taken);
	else
		leave(r, REVERT_TAKEN);
}

static bool is_trashing(const struct alert_entry *e)
{
	return e->kind == ALERT_MOVED && e->weight;
}

static void undo_trashing(struct revert *r, const struct alert_entry *e, struct inode_id dir)
{
	auto_dir d = {0};
	struct shown s;

	if (!find_shown(r, e->inode, &s)) {
		undo_removal(r, e, dir);
	} else if (!trash_locate(r->v, s.at, NULL)) {
		r->result.unchanged++;
		if (!cells_dir(r->v, s.id, &d) || d.own)
			return; /* a user has put it back, so later removals were meant */
	} else if (succeeds(r, local_rename(r->v, begin_write(r),
					    &(struct place){s.at, {s.name, s.name_len}},
					    &(struct place){dir, name_of(&e->place)},
					    LOCAL_NOREPLACE))) {
		report_restored(r, e, false);
	} else {
		leave(r, REVERT_TAKEN);
	}
	if (e->type != TYPE_DIR)
		return;
	rows_ids_push(r->v, &r->refill.dirs, e->inode);
	r->refill.names = history_purge_names(&e->inode);
	r->refill.trashed_t = e->position;
}

/* Bring back one name that emptying the trash has removed from dir, unless it is taken. */
static void refill_name(struct revert *r, const struct history_name *was, struct inode_id dir)
{
	struct alert_entry e = {.inode = was->inode, .place = {dir, was->name_len, {0}}};
	struct past_version last = {0};
	auto_recreation o = {0};
	struct view_attr attr;
	struct shown s;

	memcpy(e.place.name, was->name, was->name_len);
	if (was->type == TYPE_DIR)
		rows_ids_push(r->v, &r->refill.dirs, was->inode);
	if (succeeds(r, view_lookup(r->v, dir, name_of(&e.place), &s))) {
		if (was->type == TYPE_DIR && s.type == TYPE_DIR)
			set_copy(r, was->inode, s.id);
		return;
	}
	const bool is_known = (was->type != TYPE_FILE ||
			       succeeds(r, past_version(r->v, e.inode, PAST_LATEST, &last))) &&
			      succeeds(r, past_stat(r->v, e.inode, &attr));

	e.version = last.dot;
	e.mtime_ns = is_known ? past_file_mtime(&attr, &last) : 0;
	past_version_fini(&last);
	if (is_known && get_original(r, &e, &o) && create(r, &e, &o, dir))
		report_restored(r, &e, false);
	else
		append(r, &r->result.left, &e, REVERT_EXPIRED);
}

static void refill_next(struct revert *r)
{
	struct ids *dirs = &r->refill.dirs;
	struct walk children = {.prefix = rows_key_of_inode(TABLE_CHILD, dirs->at[0])};
	struct history_name was;
	struct stamp born;
	struct shown s;

	if (history_names_next(r->v, &r->refill.names, &was)) {
		if (!was.moved && was.until.t > r->refill.trashed_t &&
		    find_shown(r, was.parent, &s) && !dirs_live(r->v, was.inode))
			refill_name(r, &was, s.id);
		return;
	}
	for (struct inode_id child; dirs_children_next(r->v, &children, &child, &born);)
		rows_ids_push(r->v, dirs, child);
	dirs->at[0] = dirs->at[--dirs->count];
	r->refill.names = history_purge_names(&dirs->at[0]);
}

/* Undo an entry.  Returns false if only one of its directories was made, so that it is still due.
 */
static bool undo_entry(struct revert *r, const struct alert_entry *e)
{
	auto_recreation o = {0};
	struct alert_entry missing;
	struct inode_id dir;

	if (e->kind == ALERT_REWRITTEN) {
		undo_rewrite(r, e);
		return true;
	}
	if (e->kind == ALERT_MOVED && !is_trashing(e) && !scope_are_many(&r->scope, r->renamed))
		return true;
	const enum dir_state state = resolve_dir(r, e->place.parent, &dir, &missing);

	if (state == DIR_MISSING && get_original(r, &missing, &o) && create(r, &missing, &o, dir)) {
		report_restored(r, &missing, false);
		return false;
	}
	if (state != DIR_FOUND)
		leave(r, REVERT_TAKEN);
	else if (is_trashing(e))
		undo_trashing(r, e, dir);
	else if (e->kind == ALERT_MOVED)
		undo_move(r, e, dir);
	else
		undo_removal(r, e, dir);
	return true;
}

/* ---- the passes ---- */

static bool read_entry(struct revert *r, uint64_t from, struct alert_entry *ret)
{
	r->v->bad = ERR_OK;
	const bool found = alert_rows_entry(r->v, &r->author, from, ret);

	return succeeds(r, r->v->bad) && found && ret->position <= r->change.last;
}

/* A removal overwrites a file if another file took the name at once, as when an editor saves. */
static enum scope_effect effect_of(struct revert *r, const struct alert_entry *e)
{
	struct shown s;

	if (is_trashing(e))
		return SCOPE_REMOVES;
	if (e->kind != ALERT_REMOVED)
		return e->kind == ALERT_MOVED ? SCOPE_MOVES : SCOPE_OVERWRITES;
	if (find_occupant(r, e, &s) && took_name_at_once(e, s.id, s.n))
		return SCOPE_OVERWRITES;
	return find_successors(r, e).at_once ? SCOPE_OVERWRITES : SCOPE_REMOVES;
}

/* Locate a directory, or its nearest ancestor that was never removed, in a git directory. */
static bool locate_in_git(struct revert *r, struct inode_id dir, struct gitdir_place *ret)
{
	struct alert_entry gone;
	struct shown s;

	for (uint32_t k = 0; !succeeds(r, view_find(r->v, dir, &s)); k++) {
		if (r->bad || k == GITDIR_DEPTH_MAX || !find_dir(r, dir, &gone))
			return false;
		dir = gone.place.parent;
	}
	return gitdir_locate(r->v, dir, ret);
}

static bool is_git_state(struct revert *r, const struct alert_entry *e)
{
	const struct bytes name = name_of(&e->place);
	struct gitdir_place git;

	return (bytes_equal(name, bytes_text("HEAD")) || bytes_equal(name, bytes_text("index"))) &&
	       gitdir_locate(r->v, e->place.parent, &git) && git.area == GITDIR_TOP;
}

/* Return false for a file that was harmless or young.  A later change may have erased its age. */
static bool is_counted(struct revert *r, const struct alert_entry *e)
{
	struct alert_latest latest;

	if (alert_rows_is_harmless(e))
		return false;
	return !alert_rows_latest(r->v, &r->author, e->inode, &latest) || latest.counted ||
	       latest.position > r->change.last;
}

static void scan_next(struct revert *r)
{
	const struct scope_item *last = r->scope.count ? &r->scope.items[r->scope.count - 1] : NULL;
	struct alert_entry e;

	if (!read_entry(r, last ? last->position + 1 : r->change.first, &e)) {
		r->reasons = calloc(r->scope.count + 1, sizeof(*r->reasons));
		(void)succeeds(r, r->reasons ? scope_choose(&r->scope) : fail(ERR_NOMEM));
		r->pass = PASS_SURVEY;
		return;
	}
	const bool same_dir = last && inode_equal(e.place.parent, last->dir);
	struct scope_item item = {.position = e.position,
				  .run = e.run,
				  .wall_ms = e.wall_ms,
				  .inode = e.inode,
				  .dir = e.place.parent,
				  .is_dir = e.type == TYPE_DIR,
				  .after_break = e.after_pause && e.type != TYPE_DIR && !same_dir};
	struct gitdir_place git = {.repo = same_dir ? last->repo : INODE_ROOT};

	item.is_in_git = same_dir ? last->is_in_git : locate_in_git(r, item.dir, &git);
	item.repo = git.repo;
	item.effect = effect_of(r, &e);
	item.is_git_state = is_git_state(r, &e);
	item.weight = e.weight;
	item.is_counted = e.weight || (!r->scope.is_accident && is_counted(r, &e));
	(void)succeeds(r, scope_add(&r->scope, &item));
}

static void survey_next(struct revert *r)
{
	struct alert_entry e;
	struct shown s;

	if (r->next == r->scope.count) {
		r->pass = PASS_RESTORE;
		return;
	}
	const struct scope_item *item = &r->scope.items[r->next++];

	if (!item->is_chosen || !read_entry(r, item->position, &e))
		return;
	if (e.kind == ALERT_MOVED)
		r->renamed += is_undoable_move(r, &e, &s);
	r->undoes_saves |= item->effect == SCOPE_OVERWRITES;
	if (item->effect != SCOPE_REMOVES || item->is_dir)
		return;
	r->removed++;
	r->late_saves += take_late_save(r, &e);
	/* An interrupted revert has already taken some of the new files away. */
	r->reused +=
		find_occupant(r, &e, &s) && (reuses_name(r, &e, &s) || find_successors(r, &e).any);
}

static void restore_next(struct revert *r)
{
	struct alert_entry e;

	if (!r->next) {
		r->pass = PASS_REPORT;
		return;
	}
	const struct scope_item *item = &r->scope.items[r->next - 1];
	const bool separate = !item->is_chosen;

	/* The entry is gone if another device has decided meanwhile. */
	if (!read_entry(r, item->position, &e) || e.position != item->position) {
		r->next--;
		return;
	}
	if (separate && item->effect != SCOPE_MOVES)
		leave(r, REVERT_SEPARATE);
	if (separate || undo_entry(r, &e))
		r->next--;
}

/* Return true if the name of an entry shows what it did before the entry. */
static bool is_as_before(struct revert *r, const struct alert_entry *e)
{
	auto_recreation o = {0};
	struct shown s;

	return find_occupant(r, e, &s) && get_original(r, e, &o) && is_same(r, &s, &o.what);
}

/* Move to the next item that was left, by reason.  Returns false after the last one. */
static bool find_next_left(struct revert *r)
{
	for (;;) {
		while (r->next)
			if (r->reasons[--r->next] == r->reporting)
				return true;
		if (r->reporting == REVERT_SEPARATE)
			return false;
		r->reporting++;
		r->next = r->scope.count;
	}
}

static void report_next(struct revert *r)
{
	char path[REVERT_PATH_MAX];
	struct alert_entry e;

	if (!find_next_left(r)) {
		emit_decision(r, DECISION_REJECTED);
		r->pass = PASS_DONE;
		return;
	}
	const uint64_t position = r->scope.items[r->next].position;

	if (!read_entry(r, position, &e) || e.position != position || is_as_before(r, &e))
		return;
	write_path(r, &e, path);
	if (is_first_mention(r, r->listed, bytes_text(path)))
		append(r, &r->result.left, &e, r->reporting);
}

enum err revert_step(struct revert *r, struct view *v, const struct emitter *emitter,
		     const struct revert_hooks *hooks)
{
	r->v = v;
	r->scope.limit = r->scope.is_accident ? ACCIDENTS_MIN_FILES - 1 : v->alert_rules->files;
	r->target = emitter;
	r->emitter = (struct emitter){r, on_next, on_emit};
	r->hooks = hooks;
	r->records = 0;
	r->bytes = 0;
	for (uint32_t k = 0; k < STEP_ENTRIES && !r->bad && r->pass != PASS_DONE &&
			     r->records < STEP_RECORDS && r->bytes < STEP_BYTES;
	     k++) {
		if (r->pass == PASS_SCAN)
			scan_next(r);
		else if (r->pass == PASS_SURVEY)
			survey_next(r);
		else if (r->refill.dirs.count)
			refill_next(r);
		else if (r->pass == PASS_RESTORE)
			restore_next(r);
		else
			report_next(r);
		(void)succeeds(r, v->bad);
	}
	return r->bad;
}
