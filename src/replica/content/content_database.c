// SPDX-License-Identifier: MIT
/*
 * content_database.c - when a SQLite database is published, and which version of it is in use
 *
 * A sidecar is hot if the database is incomplete without it: a WAL with frames, or a rollback
 * journal with a header.  While one is hot, the database is held: its draft does not become a
 * version.  Images are published instead.
 *
 *	dirty --due--> staging --> reading the journal --> sealing --> published
 *	                                  `--unknown format--> stuck
 *
 * An image starts from snapshots of the database and the journal that are taken in one step.
 * Together they are what killing the program at that moment would leave, so SQLite's recovery
 * gives a consistent database.  The snapshot of the database is its draft, staged: stored in
 * chunks, but without a record.  The local file keeps its bytes, and only takes the image's dot as
 * its version, so that the next version replaces the image.
 *
 * A database that is in use with sidecars stays on its version: new opens get that one, whatever
 * the tree shows.  If everything is published, nothing is open and the tree has moved on, the
 * sidecars have no purpose left.  They are retired, and the database follows the tree again.
 *
 * Events only note which databases they concern.  review() then derives all decisions from the
 * current state, so the order of events does not matter.
 *
 * I1  a held database has a draft with the mark "held", which keeps its version through a crash
 * I2  d->file is set exactly while the database stays, and f->stays keeps that file in memory
 * I3  no version of the inode is being ingested while its image is, so that its versions are
 *     applied in the order of their dots
 */
#include "replica/content/content_database.h"
#include "base/map.h"
#include "replica/content/content_impl.h"
#include "replica/content/content_sidecar.h"
#include "replica/content/outdated.h"

#define PAUSE_FACTOR 20 /* images take at most about a twentieth of the time */
#define DAMAGED_PAUSE_USEC (UINT64_C(60) * 1000 * 1000)

struct database {
	struct inode_id inode;
	struct file *file; /* I2 */
	uint32_t entered; /* SIDECAR_ENTER without SIDECAR_LEAVE */
	bool lost; /* content_database_lost() */

	bool dirty; /* it or its journal was written after the last snapshot */
	bool urgent; /* the next image does not wait for the timers */
	bool stuck; /* the last snapshot gave no image */
	bool scattered; /* the last snapshot of the journal kept several segments in use */
	bool resting; /* counted in c->resting */
	uint64_t first_usec, last_usec; /* of the writes that made it dirty */
	uint64_t pause_usec; /* no image of a busy database starts before */
	uint64_t retry_usec; /* after damage, not even one of a quiet database */

	struct file *image; /* the draft that the sealer reads, or NULL */
	uint64_t staged; /* the draft that the image waits for, or 0 */
	bool image_submitted;
	uint64_t image_usec; /* when it was started */
};

struct databases {
	struct content *c;
	struct map *by_inode; /* inode -> pointer to struct database */
	uint64_t due_usec; /* all are reviewed then */
};

/* What the sidecars of one database are doing. */
struct usage {
	uint32_t hot, opens, writers;
	bool hidden;
	const struct file *journal; /* one of the hot ones */
};

static const struct inode_id none;

/* ---- the table ---- */

static struct database *database_in(struct bytes value)
{
	void *d;

	memcpy((void *)&d, value.at, sizeof(d));
	return d;
}

static struct database *find(const struct databases *all, struct inode_id inode)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	if (!map_count(all->by_inode) || !map_get(all->by_inode, ids_key(key, inode), &value))
		return NULL;
	return database_in(value);
}

static struct database *next(const struct databases *all, struct inode_id after)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes found;
	struct bytes value;

	return map_next(all->by_inode, ids_key(key, after), true, &found, &value)
		       ? database_in(value)
		       : NULL;
}

/* Find a database, or add it.  Return NULL if there is no memory. */
static struct database *get(struct databases *all, struct inode_id inode)
{
	uint8_t key[INODE_ID_LEN];
	struct database *d = find(all, inode);

	if (d)
		return d;
	d = calloc(1, sizeof(*d));
	const void *pointer = d;

	if (!d || map_put(all->by_inode, ids_key(key, inode),
			  (struct bytes){(const uint8_t *)&pointer, sizeof(pointer)})) {
		free(d);
		return NULL;
	}
	d->inode = inode;
	return d;
}

static void forget(struct databases *all, struct database *d)
{
	uint8_t key[INODE_ID_LEN];

	(void)map_del(all->by_inode, ids_key(key, d->inode));
	free(d);
}

struct databases *content_database_new(struct content *c)
{
	struct databases *all = calloc(1, sizeof(*all));

	if (!all)
		return NULL;
	*all = (struct databases){.c = c, .by_inode = map_new(), .due_usec = UINT64_MAX};
	if (all->by_inode)
		return all;
	free(all);
	return NULL;
}

void content_database_free(struct databases *all)
{
	if (!all)
		return;
	for (struct database *d; (d = next(all, none));)
		forget(all, d);
	map_free(all->by_inode);
	free(all);
}

static void review_later(struct databases *all, struct inode_id inode)
{
	ids_key_inode(&all->c->changed_databases, inode);
}

static void review_at(struct databases *all, uint64_t usec)
{
	all->due_usec = MIN(all->due_usec, usec);
}

/* ---- state ---- */

static bool is_hot(const struct file *f)
{
	const struct sidecar_state *is = &f->sidecar->is;

	if (is->kind == SQLITE_WAL)
		return f->active->size > SQLITE_WAL_HEADER;
	return is->kind == SQLITE_JOURNAL && is->has_header && f->active->size > 0;
}

static struct usage usage_of(struct content *c, struct inode_id database)
{
	struct usage u = {0};

	for (const struct sidecar *sc = sidecars_next_of(c->sidecars, database, none); sc;
	     sc = sidecars_next_of(c->sidecars, database, sc->id)) {
		const struct file *f = content_current(c, sc->id);

		u.opens += f->opens;
		u.writers += f->writers;
		u.hidden |= inode_none(sc->is.dir);
		if (is_hot(f)) {
			u.hot++;
			u.journal = f;
		}
	}
	return u;
}

static bool has_held_draft(const struct file *f)
{
	return f && ((f->active && f->active->held) || (f->sealing && f->sealing->held));
}

static bool is_held(const struct database *d)
{
	return d->file && d->file->held;
}

static bool is_pending(const struct database *d)
{
	return d->dirty || d->image || d->file->sealing;
}

/* Return whether the tree shows another version than the one in use. */
static bool is_behind(struct content *c, const struct file *f)
{
	struct view_attr a;

	return !view_stat(c->k.view, f->inode, &a) && dot_compare(a.version, f->version) != 0;
}

static void mark_dirty(struct database *d, uint64_t now)
{
	if (!d->dirty)
		d->first_usec = now;
	d->dirty = true;
	d->last_usec = now;
}

/* ---- staying on a version ---- */

static void stay(struct database *d, struct file *f)
{
	d->file = f;
	f->stays = true;
}

static void end_stay(struct content *c, struct database *d)
{
	struct file *f = d->file;

	d->file = NULL;
	f->stays = false;
	if (is_behind(c, f)) {
		c->k.changed(c->k.arg, &(struct change){.kind = CHANGE_DATA, .inode = d->inode});
		c->k.changed(c->k.arg, &(struct change){.kind = CHANGE_ATTR, .inode = d->inode});
	}
	content_settle(c, f);
}

enum err content_database_enter(struct databases *all, const struct event *ev)
{
	struct content *c = all->c;
	struct database *d = get(all, ev->sidecar.database);

	if (!d)
		return fail(ERR_NOMEM);
	review_later(all, d->inode);
	if (ev->sidecar.what == SIDECAR_LEAVE) {
		d->entered -= d->entered > 0;
		return ERR_OK;
	}
	struct file *f = content_file(c, ev->sidecar.file);

	if (!f || !inode_equal(f->inode, d->inode))
		return fail(ERR_STALE);
	if (f->stale) {
		const struct usage u = usage_of(c, d->inode);
		struct file *current = content_current(c, d->inode);

		if (u.hot || u.writers || d->entered || d->image)
			return ERR_BUSY;
		if (!ev->sidecar.may_switch)
			return ERR_AGAIN;
		if (current) {
			current->stale = true;
			current->stays = false;
			content_settle(c, current);
		}
		f->stale = false;
	}
	stay(d, f);
	d->entered++;
	return ERR_OK;
}

/* ---- images ---- */

static void end_image(struct content *c, struct step *s, struct database *d)
{
	work_free(d->image->sealing);
	d->image->sealing = NULL;
	content_settle(c, d->image);
	d->image = NULL;
	d->file->imaging = false;
	content_wake(c, s, d->inode);
}

static void set_stuck(struct content *c, struct database *d)
{
	d->stuck = true;
	outbox_stir(c->k.outbox); /* its name waits no longer for a first version */
}

static bool is_unchanged(const struct file *f)
{
	const struct work *w = f->active;
	const uint64_t size = manifest_size(wr_view(&f->manifest));

	return !w->sum.written && !w->sum.zeros && w->size == size && w->base_limit == size;
}

static enum err begin_image(struct content *c, struct step *s, struct database *d,
			    const struct usage *u)
{
	const struct work *journal = u->journal->active;
	const enum sqlite_kind kind = u->journal->sidecar->is.kind;
	struct file *f = d->file;

	d->dirty = d->urgent = false;
	d->retry_usec = 0;
	quiet_count(&f->quiet, d->last_usec, s->now);
	/* SQLite deletes a WAL that is next to an empty database.  A copy may be in progress. */
	if (u->hot > 1 || (kind == SQLITE_WAL && !content_size(f))) {
		set_stuck(c, d);
		return ERR_OK;
	}
	struct file *image = content_file_new(c, CONTENT_IMAGES);
	if (!image) {
		mark_dirty(d, s->now); /* too many files are open */
		return ERR_OK;
	}
	image->sealing = work_new(content_work_number(c, image->inode), d->inode, UINT64_MAX);
	if (!image->sealing)
		return fail(ERR_NOMEM);
	image->sealing->size = journal->size;
	image->sealing->mtime_ns = journal->mtime_ns;
	d->image = image;
	d->image_usec = s->now;
	d->image_submitted = false;
	d->staged = is_unchanged(f) ? 0 : f->active->no;
	f->imaging = true;
	const enum err e = image_new(c->extents, journal, kind, &image->image);

	d->scattered = !e && image_is_scattered(image->image);
	return e || !d->staged ? e : content_stage(c, s, f);
}

/* Return whether any draft of the inode is being ingested, also one on an older version. */
static bool is_ingesting(struct content *c, struct inode_id inode)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (f->sealing && inode_equal(f->inode, inode))
			return true;
	return false;
}

/* Hand the image to the sealer once the database's bytes are in chunks. */
static enum err submit_image(struct content *c, struct step *s, struct database *d)
{
	struct file *f = d->file;

	if (d->image_submitted || is_ingesting(c, d->inode)) /* I3 */
		return ERR_OK;
	if (f->active->no == d->staged) { /* it is damaged, and was merged with later writes */
		end_image(c, s, d);
		mark_dirty(d, s->now);
		d->retry_usec = s->now + DAMAGED_PAUSE_USEC;
		return ERR_OK;
	}
	d->image_submitted = true;
	const enum err e = content_file_base(d->image, wr_view(&f->manifest), f->version);

	return e ? e : content_ask_to_seal(c, s, d->image->sealing);
}

static enum err publish_image(struct content *c, struct step *s, struct database *d,
			      struct bytes manifest)
{
	const int64_t mtime_ns = d->image->sealing->mtime_ns;
	struct view_attr a;

	end_image(c, s, d);
	d->pause_usec = s->now + MIN(PAUSE_FACTOR * (s->now - d->image_usec), DATABASE_PAUSE_USEC);
	/* A rebuild has dropped the inode, so no record can refer to it. */
	d->stuck = view_stat(c->k.view, d->inode, &a) != ERR_OK;
	if (d->stuck || content_is_version(c, d->file, manifest))
		return ERR_OK;
	if (outdated_would_displace(c, d->file, manifest))
		return outdated_save_copy(c, s, d->file, manifest, mtime_ns);
	return content_emit_image(c, s, d->file, manifest, mtime_ns);
}

static enum err on_journal_read(struct content *c, struct step *s, struct database *d,
				const struct sqlite_recovery *r)
{
	struct work *w = d->image->sealing;
	const uint64_t size = manifest_size(wr_view(&d->image->manifest));
	enum err e = image_recover(d->image->image, r);

	if (e)
		return e;
	w->size = r->needed ? r->size : size;
	w->base_limit = MIN(w->size, size);
	if (w->size)
		return content_ask_to_seal(c, s, w);
	struct wr empty = {0};

	manifest_inline(&empty, (struct bytes){0});
	e = empty.bad ? fail(ERR_NOMEM) : publish_image(c, s, d, wr_view(&empty));
	wr_fini(&empty);
	return e;
}

static enum err on_image_sealed(struct content *c, struct step *s, struct database *d,
				struct event *ev)
{
	if (ev->sealed.err == ERR_VERSION) {
		end_image(c, s, d);
		set_stuck(c, d);
		return ERR_OK;
	}
	if (ev->sealed.err || ev->sealed.goes_on) {
		const enum err e = content_sealed(c, s, ev);

		if (e || ev->sealed.err != ERR_DAMAGED)
			return e;
		end_image(c, s, d); /* a later snapshot may not need the damaged bytes */
		mark_dirty(d, s->now);
		d->retry_usec = s->now + DAMAGED_PAUSE_USEC;
		return ERR_OK;
	}
	if (ev->sealed.recovery)
		return on_journal_read(c, s, d, ev->sealed.recovery);
	const enum err e = ev->sealed.pieces_count ? content_journal_pieces(c, s, ev) : ERR_OK;

	return e ? e : publish_image(c, s, d, ev->sealed.manifest);
}

enum err content_database_sealed(struct databases *all, struct step *s, struct event *ev)
{
	const struct inode_id inode = content_work_inode(all->c, ev->sealed.work);
	const struct sidecar *sc = content_sidecar_get(all->c, inode);
	struct database *d = find(all, sc ? sc->is.database : inode);

	if (d)
		review_later(all, d->inode);
	if (d && d->image && d->image->sealing->no == ev->sealed.work)
		return on_image_sealed(all->c, s, d, ev);
	return content_sealed(all->c, s, ev);
}

static uint64_t image_due(const struct database *d, const struct usage *u)
{
	if (d->urgent || d->file->active->sum.written >= CONTENT_BUSY_BYTES)
		return 0;
	const uint64_t rested = MIN(d->pause_usec, quiet_due(d->file->quiet, d->last_usec));
	const uint64_t earliest = MAX(rested, d->retry_usec);

	if (!u->writers && !d->file->writers)
		return earliest;
	return MAX(earliest,
		   MIN(d->last_usec + CONTENT_QUIET_USEC, d->first_usec + CONTENT_BUSY_USEC));
}

static enum err advance_image(struct databases *all, struct step *s, struct database *d,
			      const struct usage *u)
{
	struct content *c = all->c;
	enum err e = d->image ? submit_image(c, s, d) : ERR_OK;

	if (e || !u->hot || !d->dirty || d->image || d->file->sealing || u->journal->sealing)
		return e;
	if (image_due(d, u) <= s->now)
		e = begin_image(c, s, d, u);
	if (e || d->image)
		return e ? e : submit_image(c, s, d);
	if (d->dirty)
		review_at(all, MAX(image_due(d, u), s->now + 1));
	return ERR_OK;
}

void content_database_hurry(struct databases *all)
{
	for (struct database *d = next(all, none); d; d = next(all, d->inode)) {
		d->urgent = d->dirty;
		review_later(all, d->inode);
	}
}

/* ---- decisions ---- */

/* Give a database that another device removed its name back, as for any file that was edited. */
static enum err put_back(struct content *c, struct step *s, struct database *d)
{
	const struct emitter em = outbox_emitter(c->k.outbox);

	if (!c->ended && content_is_unnamed(c, d->inode)) {
		outbox_begin(c->k.outbox, s);
		const enum err e = local_put_back(c->k.view, &em, d->inode);
		const enum err ended = outbox_end(c->k.outbox);

		if (e || ended)
			return e ? e : ended;
	}
	if (!view_is_shown(c->k.view, d->inode))
		return ERR_OK;
	d->file->robbed = false;
	content_sidecar_doubt(c, NULL);
	return content_sidecar_follow(c, s, false);
}

static enum err drop_sidecars(struct content *c, struct step *s, struct database *d)
{
	for (struct sidecar *sc; (sc = sidecars_next_of(c->sidecars, d->inode, none));) {
		sc->broken = d->lost;
		const enum err e = content_sidecar_drop(c, s, sc);
		if (e)
			return e;
	}
	return ERR_OK;
}

static bool may_retire(struct content *c, const struct database *d, const struct usage *u)
{
	if (!u->hot && d->lost)
		return true;
	if (u->opens || d->entered)
		return false;
	if (!u->hot)
		return u->hidden;
	if (d->file->opens || is_pending(d) || d->stuck)
		return false;
	return u->hidden || is_behind(c, d->file);
}

static enum err retire(struct content *c, struct step *s, struct database *d, const struct usage *u)
{
	const enum err e = drop_sidecars(c, s, d);

	d->lost = false;
	return e || !u->hot ? e : content_discard(c, s, d->file);
}

/* Move sidecars from the data log into chunks.  A few bytes would keep a whole segment there. */
static enum err stage_sidecars(struct content *c, struct step *s, struct database *d)
{
	enum err e = ERR_OK;

	for (struct sidecar *sc = sidecars_next_of(c->sidecars, d->inode, none); sc && !e;
	     sc = sidecars_next_of(c->sidecars, d->inode, sc->id)) {
		struct file *f = content_current(c, sc->id);
		const struct sidecar_state is = sc->is;
		const int64_t mtime_ns = f->active->mtime_ns;
		bool touched = false;

		if (f->sealing || !f->active->sum.written ||
		    (f->opens && !(d->scattered && is_hot(f))))
			continue;
		e = content_stage(c, s, f);
		if (!e)
			e = content_touch(c, s, sc->id, 0, mtime_ns, &touched);
		if (!e)
			e = content_sidecar_set(c, s, sc,
						&is); /* its row belongs to the new draft */
	}
	d->scattered = false;
	return e;
}

/* Do what needs the journal. */
static enum err act(struct databases *all, struct step *s, struct database *d,
		    const struct usage *u)
{
	struct content *c = all->c;
	enum err e = u->hot ? content_hold(c, s, d->file) : ERR_OK; /* I1 */

	if (!e && u->hot && u->hidden && (is_pending(d) || d->stuck))
		e = put_back(c, s, d);
	if (!e && u->hot && !d->image && (d->scattered || !is_pending(d)))
		e = stage_sidecars(c, s, d);
	if (e)
		return e;
	/* At the last close, a version replaces the image. */
	if (d->image && !u->hot && (!d->file->writers || content_is_unnamed(c, d->inode)))
		end_image(c, s, d);
	return advance_image(all, s, d, u);
}

static enum err set_held(struct content *c, struct step *s, struct database *d, bool held)
{
	struct file *f = d->file;

	if (held == is_held(d))
		return ERR_OK;
	const enum err e = f ? ERR_OK : content_file_get(c, d->inode, &f);

	if (e)
		return e;
	stay(d, f);
	f->held = held;
	outbox_stir(c->k.outbox);
	d->dirty = d->urgent = d->stuck = false;
	if (held)
		mark_dirty(d, s->now);
	else
		content_wake(c, s, d->inode);
	return ERR_OK;
}

/* Update what the rest of the replica knows about a database, and forget it if it is not in use. */
static void conclude(struct databases *all, struct database *d, const struct usage *u)
{
	struct content *c = all->c;
	struct file *f = d->file ? d->file : content_current(c, d->inode);
	const bool resting = is_held(d) && !is_pending(d);

	c->resting += (uint64_t)resting - (uint64_t)d->resting;
	d->resting = resting;
	d->stuck = d->stuck && is_held(d);
	if (f) {
		f->published = resting && !d->stuck;
		f->stuck = d->stuck;
	}
	if (f && (f->held || u->writers || d->entered || d->image ||
		  (has_held_draft(f) && !content_is_unnamed(c, d->inode)))) {
		stay(d, f);
		return;
	}
	if (d->file)
		end_stay(c, d);
	if (!d->entered && !d->lost && !u->hidden)
		forget(all, d);
}

static enum err review(struct databases *all, struct step *s, struct inode_id inode,
		       const struct database_step *step)
{
	struct content *c = all->c;
	struct database *d = get(all, inode);
	struct usage u = usage_of(c, inode);

	if (!d)
		return fail(ERR_NOMEM);
	enum err e = set_held(c, s, d, u.hot > 0);

	if (e == ERR_NOENT && step->may_journal) { /* a rebuild has dropped the inode */
		u = (struct usage){0};
		e = drop_sidecars(c, s, d);
	}
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	const bool retires = may_retire(c, d, &u);

	if (retires && step->may_journal) {
		e = retire(c, s, d, &u);
		u = (struct usage){0};
		e = e ? e : set_held(c, s, d, false);
	} else if (step->may_journal && step->may_publish) {
		e = act(all, s, d, &u);
	} else if (!step->may_journal && (retires || d->dirty || d->image)) {
		review_at(all, s->now);
	}
	conclude(all, d, &u);
	return e;
}

static void review_all_later(struct databases *all)
{
	for (const struct database *d = next(all, none); d; d = next(all, d->inode))
		review_later(all, d->inode);
}

/* Note which sidecars and databases the changes of the tree may concern. */
static void note_changes(struct databases *all, const struct database_step *step)
{
	bool anything = false;

	for (uint32_t i = 0; i < step->changes_count; i++) {
		const struct change *change = &step->changes[i];

		if (change->kind == CHANGE_ENTRY && step->by_program)
			content_sidecar_doubt(all->c, change);
		else if (change->kind == CHANGE_ENTRY)
			anything = true;
		else if (find(all, change->inode))
			review_later(all, change->inode);
	}
	if (anything)
		content_sidecar_doubt(all->c, NULL);
}

enum err content_database_finish(struct databases *all, struct step *s,
				 const struct database_step *step)
{
	struct content *c = all->c;
	struct wr *changed = &c->changed_databases;
	enum err e = ERR_OK;

	if (!sidecars_count(c->sidecars) && !map_count(all->by_inode) && !changed->len) {
		all->due_usec = UINT64_MAX;
		return ERR_OK;
	}
	note_changes(all, step);
	if (step->may_journal && all->due_usec <= s->now) {
		all->due_usec = UINT64_MAX;
		review_all_later(all);
	}
	if (step->may_journal)
		e = content_sidecar_follow(c, s, step->by_program);
	else if (c->sidecars_in_doubt)
		review_at(all, s->now);
	/* A review may append to the list. */
	for (size_t at = 0; !e && !changed->bad && at < changed->len; at += INODE_ID_LEN) {
		struct rd r = rd_of((struct bytes){changed->at + at, INODE_ID_LEN});

		e = review(all, s, ids_rd_key_inode(&r), step);
	}
	if (changed->bad)
		return fail(ERR_NOMEM);
	wr_reset(changed);
	return e;
}

uint64_t content_database_deadline(const struct databases *all)
{
	return all->due_usec;
}

/* ---- events ---- */

/* Return the file that an event opens, changes or closes, or NULL. */
static struct file *file_of(struct content *c, const struct event *ev)
{
	switch ((int)ev->kind) {
	case EV_OPEN:
		return content_file(c, ev->open.file);
	case EV_RELEASE:
		return content_file(c, ev->file.file);
	case EV_WRITE:
		return content_file(c, ev->write.file);
	case EV_ZERO:
		return content_file(c, ev->zero.file);
	case EV_COPY:
		return content_file(c, ev->copy.file);
	default:
		return ev->truncate.file ? content_file(c, ev->truncate.file)
					 : content_current(c, ev->truncate.inode);
	}
}

enum err content_database_before(struct databases *all, const struct event *ev, bool may_write,
				 bool *is_sidecar)
{
	const bool any = sidecars_count(all->c->sidecars) || map_count(all->by_inode);
	const struct file *f = any ? file_of(all->c, ev) : NULL;

	*is_sidecar = f && f->sidecar;
	if (f && f->stays)
		review_later(all, f->inode);
	if (!*is_sidecar)
		return ERR_OK;
	const struct sidecar *sc = f->sidecar;

	if (!inode_none(sc->is.database) && (sc->is.kind != SQLITE_SHM || ev->kind == EV_RELEASE))
		review_later(all, sc->is.database);
	if (ev->kind == EV_RELEASE)
		return ERR_OK;
	if (sc->broken)
		return fail(ERR_STALE);
	if (ev->kind == EV_COPY)
		return ERR_NOTSUP; /* the bytes must pass through EV_WRITE */
	/* A reader needs the index of the WAL, but must not make a journal hot. */
	if (!may_write && sc->is.kind != SQLITE_SHM &&
	    (ev->kind != EV_TRUNCATE || ev->truncate.size))
		return fail(ERR_ROFS);
	return ERR_OK;
}

/* Return whether a sidecar's first byte is other than zero after an event. */
static bool has_header_after(const struct event *ev, bool before)
{
	if (ev->kind == EV_WRITE && ev->write.off == 0)
		return ev->write.first_byte != 0;
	if (ev->kind == EV_ZERO)
		return before && ev->zero.off != 0;
	return before && (ev->kind != EV_TRUNCATE || ev->truncate.size != 0);
}

/* Free the data log of a journal that SQLite keeps for later, but will not read again. */
static enum err clear(struct content *c, struct step *s, struct file *f)
{
	struct event zero = {.kind = EV_ZERO, .zero = {f->no, 0, content_size(f), true}};

	if (!f->sidecar->is.native || f->opens || is_hot(f) || !f->active->sum.written)
		return ERR_OK;
	return content_zero(c, s, &zero);
}

/* Return true if an event looks like the write of a database's first page.  With journal_mode OFF
 * or MEMORY, there is no other sign.  A mistake only decides which side of a conflict has the name.
 */
static bool writes_header(const struct event *ev)
{
	return ev->kind == EV_WRITE && ev->write.off == 0 &&
	       ev->write.first_byte == SQLITE_MAGIC[0] && ev->write.len >= 512 &&
	       ev->write.len <= 65536 && !(ev->write.len & (ev->write.len - 1));
}

enum err content_database_after(struct databases *all, struct step *s, const struct event *ev)
{
	struct content *c = all->c;
	struct file *f = sidecars_count(c->sidecars) || writes_header(ev) ? file_of(c, ev) : NULL;

	if (!f)
		return ERR_OK;
	f->wrote_header |= writes_header(ev);
	if (ev->kind == EV_RELEASE)
		return f->sidecar && !ev->file.full ? clear(c, s, f) : ERR_OK;
	struct database *d = find(all, f->sidecar ? f->sidecar->is.database : f->inode);

	if (d && is_held(d) && ev->kind != EV_OPEN &&
	    (f->sidecar ? f->sidecar->is.kind != SQLITE_SHM : f == d->file))
		mark_dirty(d, s->now);
	if (!f->sidecar)
		return ERR_OK;
	struct sidecar_state is = f->sidecar->is;

	if (ev->kind == EV_OPEN && !inode_none(is.database))
		review_later(all, is.database);
	is.native = is.native || (ev->kind == EV_OPEN && d && d->entered);
	is.has_header = is.kind == SQLITE_JOURNAL && has_header_after(ev, is.has_header);
	if (is.native == f->sidecar->is.native && is.has_header == f->sidecar->is.has_header)
		return ERR_OK;
	return content_sidecar_set(c, s, f->sidecar, &is);
}

/* ---- after a start ---- */

/* The replay has made a file for each draft of the inode.  Make the held one the current one. */
static void choose_held(struct content *c, struct inode_id inode)
{
	struct file *held = *content_bucket(c, inode);

	while (held && !(inode_equal(held->inode, inode) && has_held_draft(held)))
		held = held->next_by_inode;
	for (struct file *f = *content_bucket(c, inode); held && f; f = f->next_by_inode)
		if (inode_equal(f->inode, inode))
			f->stale = f != held;
}

enum err content_database_start(struct databases *all, struct step *s)
{
	struct content *c = all->c;

	for (const struct sidecar *sc = sidecars_next(c->sidecars, none); sc;
	     sc = sidecars_next(c->sidecars, sc->id)) {
		if (inode_none(sc->is.database))
			continue;
		if (!find(all, sc->is.database) && is_hot(content_current(c, sc->id)))
			choose_held(c, sc->is.database);
		review_later(all, sc->is.database);
	}
	content_sidecar_doubt(c, NULL);
	return content_database_finish(all, s, &(struct database_step){0});
}

void content_database_lost(struct databases *all, struct inode_id inode)
{
	struct database *d =
		sidecars_next_of(all->c->sidecars, inode, none) ? get(all, inode) : NULL;

	if (d && !is_held(d))
		d->lost = true;
}

/* ---- queries ---- */

enum database_state content_database_state(const struct databases *all, struct inode_id inode)
{
	const struct database *d = find(all, inode);

	if (!d || !is_held(d))
		return DATABASE_FREE;
	if (is_pending(d))
		return DATABASE_PENDING;
	return d->stuck ? DATABASE_STUCK : DATABASE_PUBLISHED;
}

bool content_database_any(const struct databases *all)
{
	return map_count(all->by_inode) > 0;
}

static bool is_copy_in_use(const struct databases *all, struct inode_id inode)
{
	struct view_attr a;

	for (const struct database *d = next(all, none); d; d = next(all, d->inode))
		if (d->file && d->file->copy_version.inc && !view_stat(all->c->k.view, inode, &a) &&
		    dot_compare(a.version, d->file->copy_version) == 0)
			return true;
	return false;
}

bool content_database_misleads(const struct databases *all, const struct shown *entry)
{
	const struct database *d = find(all, entry->kind == SHOWN_COPY ? entry->file : entry->id);

	if (!d || !d->file)
		return is_copy_in_use(all, entry->id);
	if (entry->kind == SHOWN_COPY)
		return dot_compare(d->file->version, entry->version) == 0;
	return is_behind(all->c, d->file);
}

bool content_database_next(const struct databases *all, struct inode_id *inode)
{
	for (const struct database *d = next(all, *inode); d; d = next(all, d->inode)) {
		if (!is_held(d))
			continue;
		*inode = d->inode;
		return true;
	}
	return false;
}
