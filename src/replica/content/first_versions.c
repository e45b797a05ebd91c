// SPDX-License-Identifier: MIT
/*
 * first_versions.c - withhold the first version of a new file: see first_versions.h
 *
 * I1  the file of a withheld draft is an entry of the fill, or a temporary file with a deadline
 * I2  the fill has entries only while it is open or asked
 * I3  the entries have ascending operation numbers of one incarnation
 */
#include "replica/content/first_versions.h"
#include "base/ignore.h"
#include "replica/content/content_impl.h"
#include "replica/content/flushed.h"
#include "replica/special/toolfile.h"

/* ---- which files wait ---- */

static bool is_running(const struct fill *fill)
{
	return fill->state == FILL_OPEN || fill->state == FILL_ASKED;
}

static bool takes_entries(const struct fill *fill, uint64_t now)
{
	return is_running(fill) && now < fill->until_usec;
}

static bool is_full(const struct fill *fill)
{
	return fill->count == FIRST_VERSIONS_ENTRIES || fill->bytes >= FIRST_VERSIONS_FILL_BYTES;
}

/* Return true if this device has made an inode since the fill began. */
static bool is_new(const struct fill *fill, struct inode_id inode)
{
	return fill->state != FILL_NONE && inode.inc == fill->first.inc &&
	       inode.op >= fill->first.op;
}

/* Find an entry that need not stay shared, or return NULL.  Programs mostly use the last one. */
static struct fill_entry *find_entry(struct fill *fill, struct inode_id inode)
{
	if (!is_new(fill, inode))
		return NULL;
	for (uint32_t k = fill->count; k-- && fill->entries[k].inode.op >= inode.op;) /* I3 */
		if (inode_equal(fill->entries[k].inode, inode))
			return fill->entries[k].stays_shared ? NULL : &fill->entries[k];
	return NULL;
}

static struct temporary_file *find_temporary(struct first_versions *v, struct inode_id inode)
{
	for (size_t k = 0; k < ARRAY_LEN(v->temporaries); k++)
		if (inode_equal(v->temporaries[k].inode, inode))
			return &v->temporaries[k];
	return NULL;
}

/* Return true if a temporary file, which may be NULL, waits when it has a size. */
static bool temporary_may_wait(const struct temporary_file *t, uint64_t size)
{
	return t && (t->reason == TEMPORARY_BY_LOOK || size <= FIRST_VERSIONS_FILE_BYTES);
}

static bool is_awaited(struct first_versions *v, struct inode_id inode)
{
	const struct temporary_file *temporary = find_temporary(v, inode);

	return (temporary && temporary->until_usec) || find_entry(&v->fill, inode);
}

static bool looks_temporary(const struct event *ev)
{
	if (ev->make.what.type != TYPE_FILE)
		return false;
	if (!(ev->make.what.mode & 077)) /* mkstemp(3) made it */
		return true;
	if (ev->make.extends_ignored) /* patch(1) names it so */
		return true;
	return toolfile_looks_temporary(ev->make.name);
}

/* Return true if no version of a file has any bytes.  mktemp(1) leaves an empty one. */
static bool has_published_nothing(const struct file *f)
{
	return !f->sealing && (!f->version.inc || !manifest_size(wr_view(&f->manifest)));
}

static bool may_withhold(struct content *c, const struct file *f)
{
	if (!has_published_nothing(f))
		return false;
	if (!f->active->size)
		return false;
	if (f->sidecar ||
	    f->stays) /* content_database.c decides when SQLite's files are published */
		return false;
	if (f->stale || f->robbed || c->ended) /* It is in a conflict, or may need a rescue. */
		return false;
	if (f->active->closed && !content_is_withheld(f)) /* Its wait has ended before. */
		return false;
	if (flushed_has_others(c, f)) /* They must be published together with it. */
		return false;
	return !content_is_unnamed(c, f->inode);
}

/* Commit the withheld draft of an inode, unless it has another reason to wait. */
static enum err release(struct content *c, struct step *s, struct inode_id inode)
{
	if (is_awaited(&c->first_versions, inode))
		return ERR_OK;
	enum err e = ERR_OK;

	/* A version from another device may have made the draft's file stale. */
	for (struct file *f = *content_bucket(c, inode), *next; f; f = next) {
		next = f->next_by_inode;
		if (!inode_equal(f->inode, inode) || !content_is_withheld(f))
			continue;
		f->active->delayed = false; /* I1; after an error, content_tick() commits it */
		content_note_due(c, s->now + CONTENT_QUIET_USEC);
		e = e ? e : content_cut(c, s, f);
	}
	return e;
}

static enum err release_temporary(struct content *c, struct step *s, struct temporary_file *t)
{
	const struct inode_id inode = t->inode;

	*t = (struct temporary_file){0};
	return release(c, s, inode);
}

/* ---- operations of programs ---- */

static void note_name(struct fill *fill, struct inode_id dir, struct bytes name, uint64_t now)
{
	if (takes_entries(fill, now) && is_new(fill, dir))
		fill->has_new_rules |= bytes_equal(name, bytes_text(IGNORE_FILE_NAME));
}

static void close_if_full(struct fill *fill, uint64_t now)
{
	if (is_full(fill))
		fill->until_usec = MIN(fill->until_usec, now);
}

static void begin_fill(struct fill *fill, struct inode_id dir, uint64_t now)
{
	assert(fill->count == 0); /* I2 */
	fill->state = FILL_OPEN;
	fill->first = dir;
	fill->began_usec = now;
	fill->until_usec = now + FIRST_VERSIONS_FILL_USEC;
}

static void add_to_fill(struct fill *fill, const struct event *ev, uint64_t now)
{
	const bool is_dir = ev->make.what.type == TYPE_DIR;

	if (fill->state == FILL_SPENT && now >= fill->active_usec + FIRST_VERSIONS_REST_USEC)
		fill->state = FILL_NONE;
	if (fill->state == FILL_NONE && is_dir)
		begin_fill(fill, ev->make.inode, now);
	if (is_dir || is_new(fill, ev->make.dir))
		fill->active_usec = now;
	if (!takes_entries(fill, now) || !is_new(fill, ev->make.dir))
		return;
	note_name(fill, ev->make.dir, ev->make.name, now);
	/* A rule file is always shared, and the mount would read a draft again for each name. */
	if (bytes_equal(ev->make.name, bytes_text(IGNORE_FILE_NAME)))
		return;
	if (!is_new(fill, ev->make.inode)) /* I3: the device has a new incarnation */
		return;
	assert(fill->count < FIRST_VERSIONS_ENTRIES);
	fill->entries[fill->count++] = (struct fill_entry){.inode = ev->make.inode};
	close_if_full(fill, now);
}

/* Return false also for a file that has been removed, or moved to the ignored tree. */
static bool still_waits(struct content *c, const struct temporary_file *t)
{
	const struct file *f = t->until_usec ? content_current(c, t->inode) : nullptr;

	return f && content_is_withheld(f);
}

/* Take a free slot, or else that of the oldest file, whose program has evidently kept the name. */
static enum err add_temporary(struct content *c, struct step *s, const struct event *ev,
			      enum temporary_reason reason)
{
	struct first_versions *v = &c->first_versions;
	struct temporary_file *slots = &v->temporaries[(size_t)reason * FIRST_VERSIONS_TEMPORARIES];
	struct temporary_file *oldest = slots;

	for (size_t k = 1; k < FIRST_VERSIONS_TEMPORARIES; k++)
		if (slots[k].serial < oldest->serial)
			oldest = &slots[k];
	if (oldest->pid == ev->caller.pid && still_waits(c, oldest))
		v->bulk_writers[reason] =
			(struct bulk_writer){ev->caller.pid, s->now + FIRST_VERSIONS_REST_USEC};
	const enum err e = inode_none(oldest->inode) ? ERR_OK : release_temporary(c, s, oldest);

	*oldest = (struct temporary_file){.inode = ev->make.inode,
					  .serial = ++v->temporaries_made,
					  .pid = ev->caller.pid,
					  .reason = reason};
	return e;
}

enum err first_versions_made(struct content *c, struct step *s, const struct event *ev)
{
	if (!ev->make.may_wait || ev->make.what.unnamed)
		return ERR_OK;
	add_to_fill(&c->first_versions.fill, ev, s->now);
	if (!ev->make.has_rules)
		return ERR_OK;
	const enum temporary_reason reason =
		looks_temporary(ev) ? TEMPORARY_BY_LOOK : TEMPORARY_BY_PLACE;

	if (reason == TEMPORARY_BY_PLACE && !ev->make.is_beside_personal)
		return ERR_OK;
	struct bulk_writer *bulk = &c->first_versions.bulk_writers[reason];

	if (!ev->caller.pid || ev->caller.pid != bulk->pid || s->now >= bulk->until_usec)
		return add_temporary(c, s, ev, reason);
	bulk->until_usec = s->now + FIRST_VERSIONS_REST_USEC;
	return ERR_OK;
}

void first_versions_written(struct content *c, const struct step *s, uint64_t file)
{
	struct fill *fill = &c->first_versions.fill;
	const struct file *f = fill->state == FILL_NONE ? NULL : content_file(c, file);

	if (f && find_entry(fill, f->inode))
		fill->active_usec = s->now;
}

bool first_versions_may_wait(struct content *c, struct inode_id inode, uint64_t size)
{
	struct first_versions *v = &c->first_versions;

	if (temporary_may_wait(find_temporary(v, inode), size))
		return true;
	return size <= FIRST_VERSIONS_FILE_BYTES && find_entry(&v->fill, inode);
}

void first_versions_closing(struct content *c, const struct step *s, const struct event *ev)
{
	struct fill *fill = &c->first_versions.fill;
	struct file *f = ev->file.write ? content_file(c, ev->file.file) : NULL;

	if (!f || !f->active || f->writers > 1)
		return;
	struct temporary_file *temporary = find_temporary(&c->first_versions, f->inode);
	struct fill_entry *entry = find_entry(fill, f->inode);
	const bool was_withheld = content_is_withheld(f);

	if (!temporary_may_wait(temporary, f->active->size))
		temporary = nullptr;
	/* A large file would use up the fill.  It waits only as a temporary file. */
	if (entry && f->active->size > FIRST_VERSIONS_FILE_BYTES) {
		entry->stays_shared = true;
		entry = nullptr;
	}
	f->active->is_first = (temporary || entry) && !ev->file.full && may_withhold(c, f);
	if (was_withheld || f->active->is_first)
		f->active->delayed = f->active->is_first;
	if (!f->active->is_first)
		return;
	if (temporary && !temporary->until_usec)
		temporary->until_usec = s->now + FIRST_VERSIONS_REST_USEC;
	if (!entry)
		return;
	fill->active_usec = s->now;
	fill->bytes += f->active->size - MIN(f->active->size, (uint64_t)entry->size);
	entry->size = (uint32_t)f->active->size;
	close_if_full(fill, s->now);
}

/* End the wait of a file that has got a shared name.  With is_final, the fill gives it up too. */
static enum err note_named(struct content *c, struct step *s, struct inode_id inode, bool is_final)
{
	struct temporary_file *temporary = find_temporary(&c->first_versions, inode);
	struct fill_entry *entry = find_entry(&c->first_versions.fill, inode);

	if (temporary)
		*temporary = (struct temporary_file){0};
	if (entry && is_final)
		entry->stays_shared = true;
	return temporary || entry ? release(c, s, inode) : ERR_OK;
}

static enum err note_rename(struct content *c, struct step *s, const struct event *ev)
{
	struct fill *fill = &c->first_versions.fill;
	struct shown from, to;

	note_name(fill, ev->rename.to_dir, ev->rename.to, s->now);
	if (view_lookup(c->k.view, ev->rename.from_dir, ev->rename.from, &from))
		return ERR_OK; /* The operation will fail. */
	const bool is_final = !is_new(fill, ev->rename.to_dir) ||
			      bytes_equal(ev->rename.to, bytes_text(IGNORE_FILE_NAME)) ||
			      !view_lookup(c->k.view, ev->rename.to_dir, ev->rename.to, &to);

	return note_named(c, s, from.id, is_final);
}

/* Let the next tick or close find the draft without a name, and discard it. */
static void note_moved(struct content *c, const struct step *s, const struct event *ev)
{
	struct shown entry;

	if (view_lookup(c->k.view, ev->name.dir, ev->name.name, &entry))
		return;
	struct file *f = content_current(c, entry.id);

	if (!f || !content_is_withheld(f))
		return;
	f->active->delayed = false;
	content_note_due(c, s->now);
}

enum err first_versions_naming(struct content *c, struct step *s, const struct event *ev)
{
	if (ev->kind == EV_RENAME)
		return note_rename(c, s, ev);
	if (ev->kind == EV_LINK)
		return note_named(c, s, ev->link.inode, true);
	if (ev->kind == EV_UNLINK && ev->name.has_ignored_copy)
		note_moved(c, s, ev);
	return ERR_OK;
}

/* ---- the mount's part ---- */

void first_versions_ignoring(struct content *c, const struct event *ev)
{
	struct first_versions *v = &c->first_versions;

	switch (ev->ignoring.what) {
	case IGNORING_MOVE_BEGINS:
		v->moves++;
		break;
	case IGNORING_MOVE_ENDS:
		assert(v->moves > 0);
		v->moves--;
		break;
	case IGNORING_JUDGED: /* A late answer says nothing about the next fill. */
		if (v->fill.state == FILL_ASKED && ev->ignoring.question == v->questions)
			v->fill.state = FILL_OPEN;
		break;
	}
}

/* Return true if a move to the ignored tree takes nothing from programs or other devices. */
static bool may_move(struct content *c, struct inode_id inode)
{
	const struct file *f = content_current(c, inode);
	struct view_attr a;

	if (view_stat(c->k.view, inode, &a))
		return false;
	if (a.type == TYPE_DIR)
		return true;
	if (a.nlink != 1)
		return false;
	if (a.type != TYPE_FILE)
		return true;
	if (a.version.inc && manifest_size(a.content))
		return false;
	if (f && f->writers)
		return false;
	return (f && content_is_withheld(f)) || !content_is_written(c, inode);
}

bool first_versions_get_entry(struct content *c, uint32_t index, struct inode_id *ret)
{
	const struct fill *fill = &c->first_versions.fill;

	if (index >= fill->count)
		return false;
	const struct fill_entry *entry = &fill->entries[index];

	*ret = !entry->stays_shared && may_move(c, entry->inode) ? entry->inode
								 : (struct inode_id){0, 0};
	return true;
}

/* ---- the end of a wait ---- */

/* A move copies and flushes its file before it removes the name, which may take seconds. */
static uint64_t after_moves(const struct first_versions *v, uint64_t usec)
{
	return v->moves ? usec + FIRST_VERSIONS_MOUNT_USEC : usec;
}

static uint64_t temporary_deadline(const struct first_versions *v, const struct temporary_file *t)
{
	return t->until_usec ? after_moves(v, t->until_usec) : UINT64_MAX;
}

static uint64_t fill_deadline(const struct first_versions *v)
{
	const struct fill *fill = &v->fill;

	if (!is_running(fill))
		return UINT64_MAX;
	const uint64_t end = MIN(fill->until_usec, fill->active_usec + FIRST_VERSIONS_REST_USEC);

	if (fill->state == FILL_ASKED)
		return end + FIRST_VERSIONS_MOUNT_USEC;
	return fill->has_new_rules ? end : after_moves(v, end);
}

uint64_t first_versions_deadline(const struct content *c)
{
	const struct first_versions *v = &c->first_versions;
	uint64_t due = fill_deadline(v);

	for (size_t k = 0; k < ARRAY_LEN(v->temporaries); k++)
		due = MIN(due, temporary_deadline(v, &v->temporaries[k]));
	return due;
}

static bool needs_judging(const struct fill *fill)
{
	return fill->state == FILL_OPEN && fill->has_new_rules;
}

static enum err ask_mount(struct first_versions *v, struct step *s)
{
	struct action *a = step_act(s, ACT_JUDGE_FILL);

	if (!a)
		return fail(ERR_NOMEM);
	a->question = ++v->questions;
	v->fill.state = FILL_ASKED;
	v->fill.has_new_rules = false;
	return ERR_OK;
}

static enum err end_fill(struct content *c, struct step *s)
{
	struct fill *fill = &c->first_versions.fill;
	const bool is_spent =
		is_full(fill) || s->now >= fill->began_usec + FIRST_VERSIONS_FILL_USEC;
	const uint32_t count = fill->count;
	enum err first_error = ERR_OK;

	fill->state = is_spent ? FILL_SPENT : FILL_NONE;
	fill->has_new_rules = false;
	fill->bytes = fill->count = 0;
	for (uint32_t k = 0; k < count; k++) {
		const enum err e = release(c, s, fill->entries[k].inode);

		first_error = first_error ? first_error : e;
	}
	return first_error;
}

enum err first_versions_tick(struct content *c, struct step *s)
{
	struct first_versions *v = &c->first_versions;

	for (size_t k = 0; k < ARRAY_LEN(v->temporaries); k++) {
		if (temporary_deadline(v, &v->temporaries[k]) > s->now)
			continue;
		const enum err e = release_temporary(c, s, &v->temporaries[k]);

		if (e)
			return e;
	}
	if (fill_deadline(v) > s->now)
		return ERR_OK;
	return needs_judging(&v->fill) ? ask_mount(v, s) : end_fill(c, s);
}

enum err first_versions_hurry(struct content *c, struct step *s)
{
	struct first_versions *v = &c->first_versions;

	for (size_t k = 0; k < ARRAY_LEN(v->temporaries); k++)
		v->temporaries[k].until_usec = MIN(v->temporaries[k].until_usec, s->now);
	v->fill.until_usec = MIN(v->fill.until_usec, s->now);
	return needs_judging(&v->fill) ? ask_mount(v, s) : ERR_OK;
}

void first_versions_check(struct content *c)
{
	struct first_versions *v = &c->first_versions;

	for (struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		assert(!content_is_withheld(f) || is_awaited(v, f->inode)); /* I1 */
	assert(is_running(&v->fill) || v->fill.count == 0); /* I2 */
}
