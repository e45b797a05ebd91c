// SPDX-License-Identifier: MIT
/*
 * overtaken.c - versions that arrive while a program works on an earlier one
 *
 * Word and similar programs keep a document open, but save it through another descriptor or by
 * rename.  The records of that save have seen every version that has arrived, although the user has
 * not.  Such a version is *overtaken*.  This module gathers the facts, protection.c decides, and
 * parts/fs/node_absent.c and content_cut.c keep the version as a conflict copy.
 *
 * An *editor* is a file that is open for writing, or was closed within the grace period.  Another
 * device's visible version is overtaken if an editor has other contents of the same document, and:
 *
 *  - that editor is still open; or
 *  - it was closed after the version had arrived, or after the save had begun, and the document has
 *    not been reloaded since.
 *
 * A document is *reloaded* when the visible version is opened for writing and read.  An open alone
 * proves nothing, and neither does a read-only one: previews and scanners do that, too.
 *
 * Most other programs read a document and close it (loads.c).  Another device's version is also
 * overtaken if the program that replaces all of it has last read or saved other contents at that
 * name.  So is a version of this device, if the name has had another device's version or a conflict
 * copy since: a merge or a formatter may have carried that edit into it.
 *
 * Two limits protect from programs that rewrite their state all day: known paths are exempt, and a
 * load causes at most LOADS_COPIES_MAX copies until somebody resolves one.  Local versions have a
 * count of their own, so that a formatter cannot use up that of other devices' versions.
 *
 * A server may receive an upload into a new file without reading the old one.  A version is
 * therefore also overtaken if it has arrived while its replacement was being filled, unless the
 * program has read it or the path is exempt.
 *
 * A program that has not read the file at all means to replace it.  It does not mean to decide a
 * conflict, however, so a *side* of one is overtaken too.  The new version has seen all sides and
 * is none itself, so this makes at most one copy on each device.
 *
 * Some saves take two steps: they remove the document or move it aside, and then put a new file at
 * its name.  The first step leaves a *vacancy*, and only the second one makes a copy.
 *
 * I1  The tables have a fixed size.  A full table drops its least important entry.
 * I2  The state is only in memory.  A hand-over carries it, and a crash loses it.
 */
#include "replica/content/overtaken.h"
#include "base/hash.h"
#include "replica/content/content_impl.h"
#include "replica/content/outdated.h"
#include "replica/special/toolfile.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/backup_edits.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/stale_base.h"

struct save { /* over the visible version of a file */
	struct inode_id file, replacement;
	struct place at;
	struct process_id saver; /* zeros: unknown, or it replaces only a part */
	uint64_t begun_usec;
	struct dot kept_version; /* of a save in place, whose commit has given a kept file its name
				    back */
	/* Set by gather(): */
	struct dot version; /* the visible one */
	struct wr manifest; /* of that version */
	struct past_versions history; /* of the location */
	const struct loads_state *load; /* of the saver, or NULL */
	struct overtaken_editor editor; /* if the facts have an outdated one */
	struct protection_facts facts;
};

static void save_fini(struct save *save)
{
	wr_fini(&save->manifest);
	past_versions_fini(&save->history);
}
#define auto_save __attribute__((cleanup(save_fini))) struct save

/* ---- editors ---- */

void overtaken_note_read(struct content *c, uint64_t file)
{
	struct file *f = content_file(c, file);

	if (f && f->writers && !f->active)
		f->was_read = true;
	loads_note_read(c->loads, file);
}

void overtaken_note_link(struct content *c, struct inode_id inode)
{
	for (struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (f->writers && inode_equal(f->inode, inode))
			f->was_relinked = true;
}

/* Return true if a file can hold a document that a program has loaded. */
static bool is_document(const struct file *f)
{
	if (!f->version.inc) /* It is new, or a sidecar. */
		return false;
	return !outdated_is_database(f); /* outdated.c has the rules for databases. */
}

static struct overtaken_editor editor_of(struct content *c, const struct file *f)
{
	return (struct overtaken_editor){.inode = f->inode,
					 .version = f->version,
					 .was_read = f->was_read,
					 .is_displaced = f->was_relinked ||
							 content_is_unnamed(c, f->inode)};
}

/* Return the oldest entry that has expired or was up to date, or else the oldest of all. */
static uint32_t least_important_close(const struct overtaken *o)
{
	for (uint32_t i = 0; i < o->closed_count; i++)
		if (!o->closed[i].was_outdated || o->closed[i].until_usec < o->now_usec)
			return i;
	return 0;
}

static void add_close(struct overtaken *o, const struct overtaken_editor *editor)
{
	if (o->closed_count == OVERTAKEN_CLOSES_MAX) { /* I1 */
		const uint32_t i = least_important_close(o);

		o->closed_count--;
		memmove(&o->closed[i], &o->closed[i + 1], (o->closed_count - i) * sizeof(*editor));
	}
	assert(o->closed_count < OVERTAKEN_CLOSES_MAX);
	o->closed[o->closed_count++] = *editor;
}

void overtaken_note_close(struct content *c, const struct event *ev)
{
	const struct file *f = content_file(c, ev->file.file);

	if (!f || !ev->file.write || f->writers != 1 || !is_document(f))
		return;
	struct overtaken_editor editor = editor_of(c, f);
	uint64_t op;

	editor.was_outdated = f->stale || editor.is_displaced;
	if (!f->active) /* Otherwise this close ends its save, and no rename is to follow. */
		outbox_clock(c->k.outbox, &op, &editor.closed_t);
	editor.until_usec = c->overtaken.now_usec + OVERTAKEN_GRACE_USEC;
	add_close(&c->overtaken, &editor);
}

/* ---- loads ---- */

static uint64_t hash_of_place(const struct place *at)
{
	const uint64_t parent[] = {htole64(at->parent.inc), htole64(at->parent.op)};
	const struct bytes parts[] = {{(const uint8_t *)parent, sizeof(parent)}, at->name};
	struct hash hash;

	hash_blake_all(parts, ARRAY_LEN(parts), &hash);
	struct rd r = rd_of(BYTES_OF(hash.b));

	return rd_u64(&r);
}

static const struct loads_state *find_load(struct content *c, const struct place *at,
					   struct process_id who)
{
	if (!who.pid || loads_is_empty(c->loads))
		return NULL;
	return loads_find(c->loads, who, hash_of_place(at));
}

/* Return true if a load began with a new file, so that its program has read nothing. */
static bool is_creation(const struct loads_state *load)
{
	return !load->read.dot.inc && !inode_none(load->read.inode);
}

bool overtaken_has_opened(struct content *c, const struct place *at, struct process_id who)
{
	const struct loads_state *load = find_load(c, at, who);

	return load && !is_creation(load);
}

bool overtaken_has_load(struct content *c, const struct place *at, struct process_id who)
{
	return find_load(c, at, who) != nullptr;
}

bool overtaken_has_version(struct content *c, const struct place *at, struct process_id who,
			   struct dot version)
{
	const struct loads_state *load = find_load(c, at, who);

	assert(version.inc);
	return load && (dot_compare(load->read.dot, version) == 0 ||
			dot_compare(load->saved.dot, version) == 0);
}

/* Return the clock.  It is never 0. */
static uint64_t clock_of(const struct content *c)
{
	uint64_t op, t;

	outbox_clock(c->k.outbox, &op, &t);
	return MAX(t, UINT64_C(1));
}

/* Return the dot of the version that is being made from a file's committed draft, or zeros. */
static struct dot next_version(const struct file *f)
{
	return f && f->sealing ? f->sealing->at.dot : (struct dot){0};
}

void overtaken_note_commit(struct content *c, const struct file *f, bool is_whole)
{
	struct shown entry;

	assert(f->active && f->active->at.dot.inc);
	if (!f->writer.pid || loads_is_empty(c->loads) || view_find(c->k.view, f->inode, &entry))
		return;
	const struct place at = {entry.at, {entry.name, entry.name_len}};
	const struct loads_state *load = find_load(c, &at, f->writer);

	if (!load)
		return;
	/* A program that adds to a version without having read it does not know the result. */
	if (!is_whole && dot_compare(loads_base(load).dot, f->version) != 0)
		return;
	loads_note_save(c->loads, f->writer, hash_of_place(&at),
			(struct loads_version){f->inode, f->active->at.dot}, clock_of(c));
}

/* Return true if a program renames a document that it has loaded, as to a backup's name. */
static bool moves_document(struct content *c, const struct event *ev, struct inode_id file)
{
	if (ev->kind != EV_RENAME)
		return false;
	const struct loads_state *load =
		find_load(c, &(struct place){ev->rename.from_dir, ev->rename.from}, ev->caller);

	return load && !(is_creation(load) && inode_equal(load->read.inode, file));
}

void overtaken_note_creation(struct content *c, const struct place *at, struct event *ev)
{
	const unsigned temporary = TOOLFILE_SCRATCH | TOOLFILE_OFFICE_LOCK | TOOLFILE_BACKUP;
	struct view_attr attr;
	struct shown entry;

	if (!ev->caller.pid || ev->by_shell)
		return;
	if (toolfile_is(at->name, temporary)) /* An editor's own files must not make a burst. */
		return;
	if (find_load(c, at, ev->caller)) /* This is a save. */
		return;
	if (view_lookup(c->k.view, at->parent, at->name, &entry) || entry.type != TYPE_FILE)
		return;
	if (!outbox_is_own(c->k.outbox, entry.id.inc) || view_stat(c->k.view, entry.id, &attr))
		return;
	if (attr.version.inc && !outbox_is_own(c->k.outbox, attr.version.inc))
		return; /* It has only moved another device's work. */
	if (moves_document(c, ev, entry.id))
		return;
	const struct loads_creation creation = {
		.by = ev->caller, .place = hash_of_place(at), .file = entry.id, .t = clock_of(c)};

	ev->needs_exits = loads_note_creation(c->loads, &creation).exits;
}

void overtaken_note_removal(struct content *c, const struct place *at, struct process_id by)
{
	if (by.pid && !loads_is_empty(c->loads))
		loads_note_removal(c->loads, by, hash_of_place(at));
}

void overtaken_note_name(struct content *c, const struct place *at, struct process_id by)
{
	const struct loads_state *load = find_load(c, at, by);
	struct view_attr attr;
	struct shown entry;

	if (!load || view_lookup(c->k.view, at->parent, at->name, &entry))
		return;
	if (view_stat(c->k.view, entry.id, &attr) || attr.type != TYPE_FILE)
		return;
	struct file *f = content_current(c, entry.id);
	const struct dot version = next_version(f).inc ? next_version(f) : attr.version;

	if (f && f->active) /* The save is noted when it is committed. */
		f->writer = by;
	if (!version.inc || !outbox_is_own(c->k.outbox, version.inc))
		return;
	if (dot_compare(version, load->copied) == 0) /* It has put back what it had moved aside. */
		return;
	loads_note_save(c->loads, by, hash_of_place(at), (struct loads_version){entry.id, version},
			clock_of(c));
}

uint64_t overtaken_base_timestamp(struct content *c, const struct place *at, struct dot overtaken,
				  struct process_id saver)
{
	const struct loads_state *load = find_load(c, at, saver);
	auto_past version = {0};

	if (!load || !load->since_t)
		return 0;
	const struct loads_version base = loads_base(load);

	if (dot_compare(base.dot, overtaken) == 0) /* The save may be that of an open editor. */
		return 0;
	if (!ancestor_version(c->k.view, base.inode, base.dot, &version))
		return STALE_BASE_EXPIRED;
	return version.h.o.t;
}

/* ---- the facts ---- */

static bool has_editors(const struct content *c, uint64_t begun_usec)
{
	const struct overtaken *o = &c->overtaken;

	if (o->closed_count && o->closed[o->closed_count - 1].until_usec >= begun_usec)
		return true;
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (f->writers && is_document(f))
			return true;
	return false;
}

static bool is_tool_file(struct bytes name, uint64_t size)
{
	const struct toolfile *row = toolfile_find(name, TOOLFILE_SCRATCH | TOOLFILE_OFFICE_LOCK);

	return row && size <= row->max_size;
}

/* Return true if this device had a version when it gave a file its present name. */
static bool was_named_after(struct view *v, struct inode_id file, const struct origin *version)
{
	auto_link link = {0};
	struct shown entry;

	if (view_find(v, file, &entry) || !cells_link(v, file, entry.n, &link))
		return true;
	for (uint32_t i = 0; i < link.count; i++)
		if (reg_saw(v, &link.heads[i].o, version))
			return true;
	return false;
}

/* Return true if the visible version has arrived between the creation of the replacement and its
 * last write. */
static bool arrived_during_save(struct content *c, const struct save *save)
{
	auto_past arrived = {0}, written = {0};
	struct view *v = c->k.view;
	struct view_attr attr;

	if (inode_none(save->replacement) || !outbox_is_own(c->k.outbox, save->replacement.inc))
		return false;
	if (!ancestor_version(v, save->file, save->version, &arrived) ||
	    was_named_after(v, save->replacement, &arrived.h.o))
		return false;
	if (content_is_written(c, save->replacement))
		return true;
	return !view_stat(v, save->replacement, &attr) &&
	       ancestor_version(v, save->replacement, attr.version, &written) &&
	       reg_saw(v, &written.h.o, &arrived.h.o);
}

static bool has_same_document(const struct save *save, const struct overtaken_editor *editor)
{
	if (inode_equal(editor->inode, save->file))
		return true;
	if (!editor->is_displaced) /* It was opened under its present name. */
		return false;
	for (uint32_t i = 0; i < save->history.count; i++)
		if (inode_equal(save->history.at[i].inode, editor->inode))
			return true;
	return false;
}

static bool has_same_contents(struct content *c, const struct save *save,
			      const struct overtaken_editor *editor)
{
	struct past_version loaded = {0};

	if (dot_compare(editor->version, save->version) == 0)
		return true;
	if (!editor->version.inc) /* It has loaded a new file, or nothing. */
		return false;
	if (past_content(c->k.view, editor->inode, editor->version, &loaded))
		return false;
	const bool same = manifest_equal(past_bytes(&loaded), wr_view(&save->manifest));

	past_version_fini(&loaded);
	return same;
}

/* Return true if the replacement was created before an editor was closed.  Word writes the new
 * file, closes the document and then renames, and a version can arrive just before that rename. */
static bool had_begun_at_close(struct content *c, const struct save *save,
			       const struct overtaken_editor *editor)
{
	struct stamp born;

	if (inode_none(save->replacement) || view_born(c->k.view, save->replacement, &born))
		return false;
	return born.t <= editor->closed_t;
}

/* Find a closed editor that has missed the visible version, unless a later one has loaded it. */
static bool find_closed_editor(struct content *c, const struct save *save,
			       struct overtaken_editor *ret)
{
	const struct overtaken *o = &c->overtaken;

	for (uint32_t i = o->closed_count; i-- > 0;) {
		*ret = o->closed[i];
		if (ret->until_usec < save->begun_usec) /* The earlier ones have expired, too. */
			return false;
		if (!ret->was_outdated && had_begun_at_close(c, save, ret)) {
			/* A rename of another device may have displaced it since the close. */
			ret->was_outdated = ret->is_displaced = true;
		}
		if (!has_same_document(save, ret))
			continue;
		const bool is_current = has_same_contents(c, save, ret);

		if (is_current && ret->was_read)
			return false;
		if (!is_current && ret->was_outdated)
			return true;
	}
	return false;
}

static bool is_state_name(struct bytes name)
{
	if (name.at[0] != '.') /* People patch files in node_modules, and edit others in build. */
		return false;
	return toolfile_is(name, TOOLFILE_STATE | TOOLFILE_CACHE_DIR | TOOLFILE_OUTPUT_DIR);
}

/* Return true if the name, or that of a directory above it, is known to hold a program's state. */
static bool is_state(struct content *c, const struct place *at)
{
	struct shown dir = {.at = at->parent};

	if (is_state_name(at->name))
		return true;
	while (!view_find(c->k.view, dir.at, &dir) && dir.kind != SHOWN_ROOT)
		if (is_state_name((struct bytes){dir.name, dir.name_len}))
			return true;
	return false;
}

/* Find an editor that has not seen the visible version. */
static bool find_editor(struct content *c, const struct save *save, struct overtaken_editor *ret)
{
	bool is_reloaded = false;

	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		if (!f->writers || !is_document(f))
			continue;
		*ret = editor_of(c, f);
		if (!has_same_document(save, ret))
			continue;
		if (!has_same_contents(c, save, ret))
			return true;
		is_reloaded |= ret->was_read;
	}
	return !is_reloaded && find_closed_editor(c, save, ret);
}

/* Return true if the saver has read or saved the visible version itself. */
static bool has_version(const struct save *save)
{
	assert(save->load);
	const struct loads_version saved = save->load->saved;

	if (dot_compare(save->load->read.dot, save->version) == 0)
		return true;
	if (dot_compare(saved.dot, save->version) == 0)
		return true;
	if (save->facts.is_local && !save->load->since_t) /* It may have read it as a draft. */
		return true;
	/* Its last save in place is not visible until it has been ingested. */
	return inode_equal(saved.inode, save->file) && saved.dot.inc == save->version.inc &&
	       saved.dot.op > save->version.op;
}

static enum protection_load compare_load(struct content *c, const struct save *save)
{
	if (!save->load)
		return PROTECTION_NO_LOAD;
	if (has_version(save))
		return PROTECTION_LOAD_CURRENT;
	const struct loads_version base = loads_base(save->load);
	const struct overtaken_editor saver = {.inode = base.inode, .version = base.dot};

	return has_same_contents(c, save, &saver) ? PROTECTION_LOAD_CURRENT : PROTECTION_LOAD_STALE;
}

static bool is_stored_for_another(struct content *c, struct inode_id file)
{
	struct bytes unused;

	return view_xattr(c->k.view, file, bytes_text(PROTECTION_VIA_KEY), &unused) == ERR_OK;
}

/* Return true if another device's version has come to the location after the saver's base.  A file
 * that this device has stored for somebody else counts too. */
static bool has_missed_arrival(struct content *c, const struct save *save)
{
	const struct dot base = loads_base(save->load).dot;

	for (uint32_t i = 0; i < save->history.count; i++) {
		const struct dot version = save->history.at[i].dot;
		const struct inode_id file = save->history.at[i].inode;

		if (dot_compare(version, base) == 0)
			return false;
		if (!outbox_is_own(c->k.outbox, version.inc))
			return true;
		if (!inode_equal(file, loads_base(save->load).inode) &&
		    is_stored_for_another(c, file))
			return true;
	}
	return false;
}

struct copy_counts { /* of the conflict copies of one file */
	uint32_t open, resolved;
};

/* Count the copies beside a location, and those that have been resolved after a timestamp. */
static struct copy_counts count_copies(struct view *v, const struct place *at, uint64_t since_t)
{
	const struct past_dir dir = {.count = 1, .at = {at->parent}};
	const struct stamp now = {PAST_NOW, 0};
	struct copy_counts counts = {0, 0};
	uint8_t name[NAME_BYTES_MAX];

	for (size_t len = 0; !past_next_conflict_name(v, &dir, at->name, name, &len);) {
		const struct bytes copy = {name, len};
		struct past_entry ended;
		struct shown entry;

		if (!view_lookup(v, at->parent, copy, &entry))
			counts.open++;
		else if (!past_before(v, &dir, copy, now, &ended) && ended.until.t > since_t)
			counts.resolved++;
	}
	return counts;
}

static bool is_at_limit(const struct save *save, uint32_t open_copies)
{
	const struct loads_state *load = save->load;

	if (dot_compare(load->copied, save->version) == 0) /* An earlier step has counted it. */
		return false;
	if ((save->facts.is_local ? load->local_copies : load->copies) < LOADS_COPIES_MAX)
		return false;
	return open_copies >= (uint32_t)load->copies + load->local_copies;
}

static void gather_about_stale_load(struct content *c, struct save *save)
{
	const struct copy_counts copies = count_copies(c->k.view, &save->at, save->load->since_t);

	save->facts.missed_arrival = has_missed_arrival(c, save);
	save->facts.missed_conflict = copies.open > 0 || copies.resolved > 0;
	save->facts.is_at_limit = is_at_limit(save, copies.open);
}

struct rivals { /* the other sides of a conflict about a location */
	bool is_concurrent; /* one of them and the visible version have not seen each other */
	bool is_chosen; /* the save may put one of them in its place */
};

static void add_rival(struct content *c, const struct save *save, const struct shown *rival,
		      struct dot version, struct rivals *rivals)
{
	const struct place at = {rival->at, {rival->name, rival->name_len}};
	auto_past ours = {0}, theirs = {0};
	struct view *v = c->k.view;

	if (inode_equal(rival->id, save->replacement) || overtaken_has_opened(c, &at, save->saver))
		rivals->is_chosen = true;
	if (!ancestor_version(v, rival->id, version, &theirs))
		return;
	if (ancestor_version(v, save->file, save->version, &ours) &&
	    reg_concurrent(v, &ours.h.o, &theirs.h.o))
		rivals->is_concurrent = true;
}

static struct rivals find_rivals(struct content *c, const struct save *save,
				 const struct shown *entry)
{
	const struct past_dir dir = {.count = 1, .at = {save->at.parent}};
	struct rivals rivals = {false, false};
	struct backup_conflict conflict;
	uint8_t name[NAME_BYTES_MAX];
	struct view_attr attr;
	struct shown copy;

	if (backup_edits_find_by_document(c->k.view, entry, &conflict))
		add_rival(c, save, &conflict.backup, conflict.edit, &rivals);
	for (size_t len = 0; !past_next_conflict_name(c->k.view, &dir, save->at.name, name, &len);)
		if (!view_lookup(c->k.view, save->at.parent, (struct bytes){name, len}, &copy) &&
		    !view_stat(c->k.view, copy.id, &attr))
			add_rival(c, save, &copy, attr.version, &rivals);
	return rivals;
}

/* Return true if the visible version is a side of a conflict, and the save chooses no other. */
static bool is_side(struct content *c, const struct save *save)
{
	struct shown entry;

	if (view_lookup(c->k.view, save->at.parent, save->at.name, &entry))
		return false;
	if (entry.kind != SHOWN_LINK || !inode_equal(entry.id, save->file))
		return false;
	/* A kept file may be under a backup's name, so that its own author does not look there. */
	const bool is_kept = entry.kept || dot_compare(save->kept_version, save->version) == 0;

	if (save->facts.is_local && !is_kept)
		return false;
	const struct rivals rivals = find_rivals(c, save, &entry);

	return !rivals.is_chosen && (is_kept || rivals.is_concurrent);
}

/* Fill in the facts.  The expensive ones stay false if nobody can have missed the version. */
static void gather(struct content *c, struct save *save)
{
	const struct past_dir dir = {.count = 1, .at = {save->at.parent}};
	struct protection_facts *facts = &save->facts;
	struct inode_id repository;
	struct view_attr attr;

	if (view_stat(c->k.view, save->file, &attr) || attr.type != TYPE_FILE || !attr.version.inc)
		return;
	const uint64_t size = manifest_size(attr.content);

	save->version = attr.version;
	wr_bytes(&save->manifest, attr.content);
	save->load = find_load(c, &save->at, save->saver);
	if (save->load && is_creation(save->load) &&
	    inode_equal(save->load->read.inode, save->replacement))
		save->load = NULL; /* An earlier step of this very save has made it. */
	facts->is_work = size > 0 && !is_tool_file(save->at.name, size);
	facts->is_local = outbox_is_own(c->k.outbox, attr.version.inc);
	facts->load = compare_load(c, save);
	facts->arrived_during_save = !facts->is_local && arrived_during_save(c, save);
	const bool is_stale = facts->load == PROTECTION_LOAD_STALE;
	const bool may_have_editor = !facts->is_local && has_editors(c, save->begun_usec);

	facts->is_side =
		save->saver.pid && facts->load != PROTECTION_LOAD_CURRENT && is_side(c, save);
	if (!is_stale && !facts->arrived_during_save && !may_have_editor && !facts->is_side)
		return;
	if (gitdir_enclosing(c->k.view, save->at.parent, &repository)) /* git merges its files. */
		facts->is_work = false;
	if (!facts->is_work)
		return;
	/* Without the history, only the editors of the same inode are found. */
	if (past_versions(c->k.view, &dir, save->at.name, &save->history))
		past_versions_fini(&save->history);
	facts->is_state = is_state(c, &save->at);
	facts->has_outdated_editor = may_have_editor && find_editor(c, save, &save->editor);
	if (is_stale)
		gather_about_stale_load(c, save);
}

/* ---- opens and saves ---- */

/* Return true if an open of a file must not count as a read.  Proof costs its page cache. */
static bool needs_proof(struct content *c, const struct file *f, const struct place *at,
			struct process_id by)
{
	if (content_size(f) == 0 || !f->version.inc)
		return false;
	if (!outbox_is_own(c->k.outbox, f->version.inc))
		return true;
	if (!find_load(c, at, by))
		return false;
	auto_save save = {.file = f->inode, .at = *at, .saver = by};

	gather(c, &save);
	return protection_keeps(protection_decide(&save.facts));
}

void overtaken_note_open(struct content *c, struct event *ev)
{
	struct file *f = content_file(c, ev->open.file);
	struct shown entry;

	assert(f);
	if (ev->open.write && !f->active) {
		f->writer = ev->caller;
		if (ev->caller.pid && !view_find(c->k.view, f->inode, &entry))
			loads_note_kept_version(c->loads, f->inode,
						entry.kept ? f->version : (struct dot){0});
	}
	if (!ev->caller.pid || !ev->open.may_load || outdated_is_database(f))
		return;
	if (view_find(c->k.view, f->inode, &entry))
		return;
	const struct place at = {entry.at, {entry.name, entry.name_len}};
	const struct loads_open open = {.by = ev->caller,
					.place = hash_of_place(&at),
					.file = f->no,
					.version = {f->inode, f->version},
					.next = next_version(f),
					.t = f->active || f->sealing ? 0 : clock_of(c),
					.needs_no_proof = !needs_proof(c, f, &at, ev->caller)};
	const struct loads_requests requests = loads_note_open(c->loads, &open);

	ev->open.needs_reads = requests.reads;
	ev->needs_exits = requests.exits;
}

/* Decide about a step of a save, and note the result in the saver's load for the next step. */
static enum protection judge(struct content *c, struct save *save)
{
	gather(c, save);
	const enum protection decision = protection_decide(&save->facts);

	if (protection_is_by_load(decision))
		loads_charge_copy(c->loads, save->saver, hash_of_place(&save->at), save->version,
				  save->facts.is_local);
	else if (decision == PROTECTION_SEEN && !has_version(save))
		loads_note_equal(c->loads, save->saver, hash_of_place(&save->at),
				 (struct loads_version){save->file, save->version});
	return decision;
}

enum protection overtaken_judge(struct content *c, struct inode_id file, const struct place *at,
				struct inode_id replacement, struct process_id saver)
{
	auto_save save = {.file = file,
			  .replacement = replacement,
			  .at = *at,
			  .saver = saver,
			  .begun_usec = c->overtaken.now_usec};

	return judge(c, &save);
}

bool overtaken_is_at(struct content *c, struct inode_id file, const struct place *at,
		     struct inode_id replacement, struct process_id saver)
{
	return protection_keeps(overtaken_judge(c, file, at, replacement, saver));
}

/* Return true if a backup had its visible version when it was moved aside, and the saver's load
 * did not call for a copy then. */
static bool was_released(struct content *c, struct inode_id backup, const struct loads_state *load)
{
	auto_past version = {0};
	struct view_attr attr;

	if (view_stat(c->k.view, backup, &attr) ||
	    !ancestor_version(c->k.view, backup, attr.version, &version))
		return false;
	if (load && dot_compare(load->copied, attr.version) == 0)
		return false;
	return was_named_after(c->k.view, backup, &version.h.o);
}

bool overtaken_is_in_backup(struct content *c, struct inode_id backup, const struct place *at,
			    struct inode_id heir, struct process_id saver)
{
	/* A program that has read the document since then has not missed the older backup. */
	if (was_released(c, backup, find_load(c, at, saver)))
		saver = (struct process_id){0};
	return overtaken_is_at(c, backup, at, heir, saver);
}

/* Return the version from which a save in place has started, or zeros if that is not certain. */
static struct dot base_of(const struct save *save, enum protection decision)
{
	if (protection_is_by_load(decision)) {
		const struct loads_version base = loads_base(save->load);

		if (save->load->since_t || inode_equal(base.inode, save->file))
			return base.dot;
	}
	if (decision == PROTECTION_OPEN_EDITOR && inode_equal(save->editor.inode, save->file))
		return save->editor.version;
	return (struct dot){0};
}

/* Return true if the active draft leaves every byte of its base as it is. */
static bool only_appends(struct content *c, const struct file *f)
{
	const struct work *draft = f->active;
	struct extent first;

	if (draft->base_limit < manifest_size(wr_view(&f->manifest)))
		return false;
	const enum err e = extents_find(c->extents, draft->no, 0, &first);

	return e == ERR_NOENT || (!e && first.off >= draft->base_limit);
}

bool overtaken_spares_base(struct content *c, const struct file *f, bool overwrites_all,
			   struct dot *ret_base)
{
	struct shown entry;

	assert(f->active);
	if (!is_document(f))
		return false;
	if (!overwrites_all && only_appends(c, f)) /* A log loses nothing. */
		return false;
	if (!overwrites_all && f->was_read) /* It edits what it has read, as any database does. */
		return false;
	if (view_find(c->k.view, f->inode, &entry))
		return false;
	auto_save save = {.file = f->inode,
			  .at = {entry.at, {entry.name, entry.name_len}},
			  .saver = overwrites_all ? f->writer : (struct process_id){0},
			  .begun_usec = f->active->first_usec,
			  .kept_version = loads_kept_version(c->loads, f->inode)};

	const enum protection decision = judge(c, &save);

	if (!protection_keeps(decision))
		return false;
	*ret_base = base_of(&save, decision);
	return true;
}

/* ---- vacancies ---- */

static bool is_vacancy_at(const struct overtaken_vacancy *v, const struct place *at)
{
	return inode_equal(v->dir, at->parent) &&
	       bytes_equal((struct bytes){v->name, v->name_len}, at->name);
}

static void remove_vacancy(struct overtaken *o, uint32_t i)
{
	assert(i < o->vacancies_count);
	o->vacancies_count--;
	memmove(&o->vacancies[i], &o->vacancies[i + 1],
		(o->vacancies_count - i) * sizeof(o->vacancies[0]));
}

bool overtaken_fill_vacancy(struct content *c, const struct place *at, struct process_id by,
			    struct inode_id *ret)
{
	struct overtaken *o = &c->overtaken;

	for (uint32_t i = o->vacancies_count; i-- > 0;) {
		const struct overtaken_vacancy *v = &o->vacancies[i];

		if (!is_vacancy_at(v, at))
			continue;
		const uint32_t taker = loads_taker(c->loads, v->file);

		*ret = v->file;
		remove_vacancy(o, i);
		if (!taker || taker == by.pid)
			return true;
	}
	return false;
}

void overtaken_note_vacancy(struct content *c, struct inode_id file, const struct place *at,
			    uint32_t saver_pid)
{
	struct overtaken *o = &c->overtaken;

	assert(at->name.len <= NAME_BYTES_MAX);
	for (uint32_t i = o->vacancies_count; i-- > 0;)
		if (is_vacancy_at(&o->vacancies[i], at) && inode_equal(o->vacancies[i].file, file))
			remove_vacancy(o, i);
	if (o->vacancies_count == OVERTAKEN_VACANCIES_MAX) /* I1 */
		remove_vacancy(o, 0);
	struct overtaken_vacancy *v = &o->vacancies[o->vacancies_count++];

	*v = (struct overtaken_vacancy){.file = file,
					.dir = at->parent,
					.name_len = (uint8_t)at->name.len,
					.until_usec = o->now_usec + OVERTAKEN_GRACE_USEC};
	memcpy(v->name, at->name.at, at->name.len);
	loads_note_taker(c->loads, file, saver_pid);
}

bool overtaken_find_vacancy(struct content *c, const struct place *at, uint32_t k,
			    struct inode_id *ret)
{
	const struct overtaken *o = &c->overtaken;

	for (uint32_t i = 0; i < o->vacancies_count; i++) {
		if (is_vacancy_at(&o->vacancies[i], at) && k-- == 0) {
			*ret = o->vacancies[i].file;
			return true;
		}
	}
	return false;
}

bool overtaken_has_vacancies(const struct content *c)
{
	return c->overtaken.vacancies_count > 0;
}

/* ---- time and hand-over ---- */

/* Programs have waited for the restart, however long it took, so that time does not count. */
static void restart_grace_periods(struct overtaken *o)
{
	for (uint32_t i = 0; i < o->closed_count; i++)
		o->closed[i].until_usec = o->now_usec + OVERTAKEN_GRACE_USEC;
	for (uint32_t i = 0; i < o->vacancies_count; i++)
		o->vacancies[i].until_usec = o->now_usec + OVERTAKEN_GRACE_USEC;
	o->was_taken_over = false;
}

void overtaken_begin_step(struct content *c, uint64_t now_usec)
{
	struct overtaken *o = &c->overtaken;

	o->now_usec = now_usec;
	if (o->was_taken_over)
		restart_grace_periods(o);
	/* Expired closes stay, because a long save in place is judged only when it is committed. */
	while (o->vacancies_count && o->vacancies[0].until_usec < now_usec)
		remove_vacancy(o, 0);
}

uint64_t overtaken_horizon(const struct content *c)
{
	uint64_t horizon = c->overtaken.now_usec;

	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (f->active && is_document(f) && !outbox_is_own(c->k.outbox, f->version.inc))
			horizon = MIN(horizon, f->active->first_usec);
	return horizon;
}

void overtaken_take_close(struct content *c, const struct overtaken_editor *editor)
{
	add_close(&c->overtaken, editor);
	c->overtaken.was_taken_over = true;
}

void overtaken_take_vacancy(struct content *c, struct inode_id file, const struct place *at)
{
	overtaken_note_vacancy(c, file, at, 0);
	c->overtaken.was_taken_over = true;
}
