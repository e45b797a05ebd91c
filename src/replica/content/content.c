// SPDX-License-Identifier: MIT
/*
 * content.c - open files and the versions they become: see content.h
 *
 * On the path of a write: front puts the bytes into the data log, the step comes here with their
 * address; an extent row and one journal entry later it is acknowledged.  The last close cuts:
 * the version gets its dot, clock and vector now, and is emitted when its manifest is known.
 *
 * I1  a file has at most one work being sealed (cut) and one active; the active lies over the cut
 *     one
 * I2  a file without opens and works is freed, unless it stays
 * I3  a file that is not stale shows the primary version of its inode, or what is written over it;
 *     a database that stays may show an older one
 * I4  every work in memory has its rows, except that of an image, and the other way round
 */
#include "replica/content/content_impl.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/names.h"

/* ---- files ---- */

struct file **content_bucket(struct content *c, struct inode_id i)
{
	return &c->by_inode[(i.op * 31 + i.inc) % CONTENT_BUCKETS];
}

struct file *content_after(const struct content *c, const struct file *f)
{
	uint64_t b = f ? f->no % CONTENT_BUCKETS + 1 : 0;

	if (c->files == 0) /* as most of the time, when all of them are asked */
		return NULL;
	if (f && f->next_by_inode)
		return f->next_by_inode;
	while (b < CONTENT_BUCKETS && !c->by_inode[b])
		b++;
	return b < CONTENT_BUCKETS ? c->by_inode[b] : NULL;
}

struct file *content_file(struct content *c, uint64_t no)
{
	struct file *f;

	/* The number's low bits name the bucket, so a handle finds its file without a second table.
	 */
	for (f = c->by_inode[no % CONTENT_BUCKETS]; f; f = f->next_by_inode)
		if (f->no == no)
			return f;
	return NULL;
}

/* The file that new opens of inode share; NULL: none. */
struct file *content_current(struct content *c, struct inode_id i)
{
	for (struct file *f = *content_bucket(c, i); f; f = f->next_by_inode)
		if (inode_equal(f->inode, i) && !f->stale)
			return f;
	return NULL;
}

struct file *content_file_new(struct content *c, struct inode_id i)
{
	struct file **at = content_bucket(c, i);
	struct file *f = content_has_room(c) ? calloc(1, sizeof(*f)) : NULL;

	if (!f)
		return NULL;
	c->next_file++;
	f->no = c->next_file * CONTENT_BUCKETS + (uint64_t)(at - c->by_inode);
	f->inode = i;
	f->next_by_inode = *at;
	*at = f;
	c->files++;
	return f;
}

static void file_free(struct content *c, struct file *f)
{
	struct file **at = content_bucket(c, f->inode);

	while (*at != f)
		at = &(*at)->next_by_inode;
	*at = f->next_by_inode;
	content_unlist_flushed(f);
	work_free(f->active);
	work_free(f->sealing);
	wr_fini(&f->manifest);
	vector_unref(f->seen);
	free(f->follow);
	free(f->copy);
	free(f->old_place);
	wr_fini(&f->old_xattrs);
	wr_fini(&f->old_excess);
	sidecars_delete(c->sidecars, f->sidecar);
	image_free(f->image);
	free(f);
	c->files--;
}

void content_settle(struct content *c, struct file *f) /* I2 */
{
	if (!f->opens && !f->active && !f->sealing && !f->stays)
		file_free(c, f);
}

enum err content_file_base(struct file *f, struct bytes manifest, struct dot version)
{
	wr_reset(&f->manifest);
	wr_bytes(&f->manifest, manifest);
	f->version = version;
	return f->manifest.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static void remember_attributes(struct file *f, const struct view_attr *a)
{
	f->was = *a;
	f->was.content = f->was.target = (struct bytes){0};
	f->was.nlink = 0; /* it is asked for when there is no name any more */
}

enum err content_remember(struct content *c, struct file *f, const struct view_attr *a)
{
	struct shown s;

	remember_attributes(f, a);
	if (!inode_derived(f->inode) || view_find(c->k.view, f->inode, &s) || s.kind != SHOWN_COPY)
		return ERR_OK;
	f->copy = malloc(sizeof(s));
	if (!f->copy)
		return fail(ERR_NOMEM);
	*f->copy = s;
	return ERR_OK;
}

bool content_has_room(const struct content *c)
{
	return c->files < NODE_FILES_MAX;
}

enum err content_file_get(struct content *c, struct inode_id i, struct file **ret)
{
	struct view_attr a;
	struct file *f = content_current(c, i);

	if (f) {
		*ret = f;
		return ERR_OK;
	}
	enum err e = view_stat(c->k.view, i, &a);
	if (e)
		return e;
	if (a.type != TYPE_FILE)
		return fail(a.type == TYPE_DIR ? ERR_ISDIR : ERR_INVAL);
	f = content_file_new(c, i);
	if (!f)
		return fail(ERR_NFILE);
	e = content_file_base(f, a.content, a.version);
	if (!e)
		e = content_remember(c, f, &a);
	if (e) {
		file_free(c, f);
		return e;
	}
	*ret = f;
	return ERR_OK;
}

struct file *content_file_of_work(struct content *c, uint64_t work) /* numbered as files are */
{
	for (struct file *f = c->by_inode[work % CONTENT_BUCKETS]; f; f = f->next_by_inode)
		if ((f->active && f->active->no == work) || (f->sealing && f->sealing->no == work))
			return f;
	return NULL;
}

struct file *content_file_of_import(struct content *c, uint64_t import)
{
	for (struct file *f = c->by_inode[import % CONTENT_BUCKETS]; f; f = f->next_by_inode)
		if (f->import.no && f->import.no == import)
			return f;
	return NULL;
}

uint64_t content_size(const struct file *f)
{
	if (f->active)
		return f->active->size;
	return f->sealing ? f->sealing->size : manifest_size(wr_view(&f->manifest));
}

struct content *content_new(const struct content_config *k)
{
	struct content *c = calloc(1, sizeof(*c));

	if (!c)
		return NULL;
	c->k = *k;
	c->due = UINT64_MAX;
	c->next_work = 1;
	c->extents = extents_new(k->kv);
	c->sidecars = sidecars_new();
	c->loads = loads_new();
	if (!c->extents || !c->sidecars || !c->loads) {
		content_free(c);
		return NULL;
	}
	return c;
}

void content_free(struct content *c)
{
	if (!c)
		return;
	for (struct file *f = content_after(c, NULL), *next; f; f = next) {
		next = content_after(c, f);
		file_free(c, f);
	}
	for (size_t k = 0; k < CONTENT_RECENT; k++)
		wr_fini(&c->recent[k]);
	extents_free(c->extents);
	sidecars_free(c->sidecars);
	loads_free(c->loads);
	wr_fini(&c->changed_databases);
	map_free(c->barriers.by_clock);
	free(c);
}

/* ---- works ---- */

void content_note_due(struct content *c, uint64_t at)
{
	c->due = MIN(c->due, at);
}

static void touched(struct content *c, struct step *s, struct work *w)
{
	w->mtime_ns = s->wall_ms * 1000000;
	w->changed_ms = s->wall_ms;
	w->last_usec = s->now;
	if (!sidecars_is_id(w->inode))
		content_note_due(c, s->now + CONTENT_QUIET_USEC);
}

/*
 * A conflict copy is a version of its file, and gone when somebody replaces that or shows an equal
 * one before it.  So who writes to it makes a file of it first, and what is written does not go
 * with the version; nor does it if that is gone already.  A copy that has become a file and was
 * removed is treated like any removed file, even after a checkpoint has dropped its inode.
 * If the copy cannot be brought back, the draft becomes a new file beside the old place, as for any
 * dropped file.  Only a truncation by path gets ERR_STALE, which makes the kernel repeat the
 * lookup.
 */
static enum err own_copy(struct content *c, struct step *s, struct file *f)
{
	struct emitter em = outbox_emitter(c->k.outbox);

	if (!inode_derived(f->inode) || (f->was_removed && content_is_gone(c, f->inode)))
		return ERR_OK;
	outbox_begin(c->k.outbox, s);
	enum err e = local_own(c->k.view, &em, f->inode, f->copy);
	enum err e2 = outbox_end(c->k.outbox);

	if (e == ERR_STALE && (f->writers || content_would_save_as_copy(c, f)))
		e = content_keep_place_of_copy(f);
	return e ? e : e2;
}

uint64_t content_work_number(struct content *c, struct inode_id i)
{
	return c->next_work++ * CONTENT_BUCKETS + (uint64_t)(content_bucket(c, i) - c->by_inode);
}

/*
 * The active work of a file that is written to now, made if there is none.  newborn: the name
 * itself, emitted before, waits for the first version too.
 */
static enum err work_begin(struct content *c, struct step *s, struct file *f, bool newborn)
{
	uint64_t op, t;
	size_t mark;

	if (c->flushed.program)
		f->program = c->flushed.program;
	if (f->active) {
		touched(c, s, f->active);
		return ERR_OK;
	}
	enum err e = own_copy(c, s, f);
	if (e)
		return e;
	outbox_clock(c->k.outbox, &op, &t);
	struct work *w = work_new(content_work_number(c, f->inode), f->inode, newborn ? 0 : t + 1);
	if (!w)
		return fail(ERR_NOMEM);
	f->active = w;
	c->works++;
	if (!f->sidecar)
		w->seen = outbox_begins(c->k.outbox);
	if (f->sealing)
		w->over = f->sealing->no;
	else
		wr_bytes(&w->base, wr_view(&f->manifest));
	w->base_version = f->version;
	w->size = w->base_limit =
		f->sealing ? f->sealing->size : manifest_size(wr_view(&f->manifest));
	w->first_usec = s->now;
	w->journal_at = s->journal_at;
	touched(c, s, w);
	struct wr *j = step_entry(s, J_WORK, &mark);
	if (j) {
		work_write_new(j, w);
		step_entry_end(s, mark);
	}
	e = w->base.bad ? fail(ERR_NOMEM) : work_store_static(c->k.kv, w);
	if (!e)
		e = work_store(c->k.kv, w);
	if (!e)
		e = content_mark_old_place(c, s, f);
	return e || newborn ? e : content_protect_new_draft(c, s, f);
}

enum err content_begin_work(struct content *c, struct step *s, struct file *f)
{
	return work_begin(c, s, f, !f->version.inc);
}

enum err content_mark_held(struct content *c, struct file *f)
{
	enum err e = ERR_OK;

	for (struct file *g = *content_bucket(c, f->inode); g && !e; g = g->next_by_inode) {
		if (g == f || !inode_equal(g->inode, f->inode))
			continue;
		if (g->active)
			g->active->held = false;
		if (g->sealing)
			g->sealing->held = false;
		e = g->active ? work_store(c->k.kv, g->active) : ERR_OK;
		if (!e && g->sealing)
			e = work_store(c->k.kv, g->sealing);
	}
	f->active->held = true;
	return e ? e : work_store(c->k.kv, f->active);
}

enum err content_hold(struct content *c, struct step *s, struct file *f)
{
	const enum err e = f->active ? ERR_OK : content_begin_work(c, s, f);
	size_t mark;

	if (e || f->active->held)
		return e;
	wr_u64(step_entry(s, J_HOLD, &mark), f->active->no);
	step_entry_end(s, mark);
	return content_mark_held(c, f);
}

enum err content_put_sidecar(struct content *c, struct file *f, const struct sidecar_state *is)
{
	if (!f->sidecar)
		f->sidecar = sidecars_add(c->sidecars, f->inode);
	const enum err e = f->sidecar ? sidecars_set(c->sidecars, f->sidecar, is) : fail(ERR_NOMEM);

	return e ? e : work_put_sidecar(c->k.kv, f->active, is);
}

static uint64_t hold(struct file *f, bool write)
{
	if (write && !f->writers)
		f->was_read = f->was_relinked = false;
	f->opens++;
	f->writers += write;
	return f->no;
}

enum err content_made(struct content *c, struct step *s, struct event *ev)
{
	struct file *f;
	enum err e = content_file_get(c, ev->make.inode, &f);

	if (!e)
		e = work_begin(c, s, f, true);
	if (!e && ev->make.open)
		ev->make.file = hold(f, ev->make.write);
	return e;
}

bool content_is_version(struct content *c, const struct file *f, struct bytes manifest)
{
	struct past_version v;

	if (!f->version.inc || past_content(c->k.view, f->inode, f->version, &v))
		return false;
	const bool same = manifest_equal(past_bytes(&v), manifest);
	past_version_fini(&v);
	return same;
}

bool content_is_unnamed(struct content *c, struct inode_id i)
{
	struct view_attr a;

	return (view_stat(c->k.view, i, &a) != ERR_OK || a.nlink == 0) &&
	       !view_is_shown(c->k.view, i);
}

bool content_is_past_copy(struct content *c, struct inode_id i)
{
	struct view_attr a;

	return inode_derived(i) && !view_is_shown(c->k.view, i) &&
	       (view_stat(c->k.view, i, &a) || a.nlink);
}

/* Return true if a closed file has lost a conflict.  This device may have removed it unasked. */
static bool has_lost_conflict(struct content *c, const struct file *f)
{
	auto_inode inode = {0};
	struct place_row last;

	return !f->opens && cells_inode(c->k.view, f->inode, &inode) &&
	       reg_last_name(c->k.view, &inode, &last) &&
	       names_is_dated((struct bytes){last.name, last.name_len});
}

/*
 * Whether others removed the file while nobody could write to this version.  They may have
 * forgotten it by now, so nothing that is written to it can be published.  And who comes by a path
 * cannot know: the kernel may not have been told yet.
 */
static bool is_taken(struct content *c, const struct file *f)
{
	return !f->sidecar && !content_is_owed(c, f) && content_is_unnamed(c, f->inode) &&
	       (!view_removed_by(c->k.view, f->inode, outbox_is_own, c->k.outbox) ||
		has_lost_conflict(c, f));
}

static void note_open(struct content *c, struct bytes manifest)
{
	const uint64_t size = manifest_size(manifest), slot = c->opened % CONTENT_RECENT;

	if (size <= INLINE_BYTES_MAX ||
	    bytes_equal(manifest, wr_view(&c->recent[(slot - 1) % CONTENT_RECENT])))
		return;
	wr_reset(&c->recent[slot]);
	wr_bytes(&c->recent[slot], manifest);
	c->recent_sizes[slot] = size;
	c->opened++;
}

enum err content_open(struct content *c, struct event *ev)
{
	struct file *f;

	if (ev->open.write && content_is_past_copy(c, ev->open.inode))
		return fail(ERR_STALE);
	enum err e = content_file_get(c, ev->open.inode, &f);
	if (e)
		return e;
	/* It lost its name since it was looked up, and nobody holds it: what was not sealed of it
	 * is gone, and nothing was.  Whoever comes by a path finds what stands there now. */
	const bool nothing = !f->active && !f->sealing && f->manifest.len == 0 &&
			     !view_is_shown(c->k.view, ev->open.inode);
	if (nothing || (ev->open.write && is_taken(c, f))) {
		content_settle(c, f);
		return fail(ERR_STALE);
	}
	note_open(c, wr_view(&f->manifest));
	ev->open.file = hold(f, ev->open.write);
	return ERR_OK;
}

enum err content_open_version(struct content *c, const struct past_version *v, uint64_t *file)
{
	struct file *f = content_file_new(c, v->inode);

	if (!f)
		return fail(ERR_NFILE);
	enum err e = content_file_base(f, past_bytes(v), v->dot);
	if (e) {
		file_free(c, f);
		return e;
	}
	f->stale = true; /* nobody else's opens share it */
	f->opens = 1;
	note_open(c, wr_view(&f->manifest));
	*file = f->no;
	return ERR_OK;
}

bool content_is_written(struct content *c, struct inode_id inode)
{
	for (struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (inode_equal(f->inode, inode) && (f->active || f->sealing) && !f->published)
			return true;
	return false;
}

#define FILE_BYTES_MAX INT64_MAX

static enum err write_range(struct content *c, struct step *s, struct file *f, struct extent x,
			    uint64_t sum)
{
	enum err e = x.off == content_size(f) ? ERR_OK : content_cut_delayed(c, s, f);
	size_t mark;

	if (!e)
		e = work_begin(c, s, f, false);
	if (e)
		return e;
	struct work *w = f->active;
	if (!w->sum.written)
		w->journal_at = s->journal_at;
	struct wr *j = step_entry(s, J_WRITE, &mark);
	if (j) {
		wr_u64(j, w->no);
		wr_u64(j, x.off);
		wr_u64(j, x.len);
		wr_u64(j, x.addr);
		wr_u64(j, (uint64_t)w->mtime_ns);
		wr_u64(j, sum);
		step_entry_end(s, mark);
	}
	e = work_put(c->k.kv, c->extents, w, x);
	return e ? e : content_cut_robbed(c, s, f);
}

enum err content_write(struct content *c, struct step *s, struct event *ev)
{
	struct file *f = content_file(c, ev->write.file);

	if (!f)
		return fail(ERR_STALE);
	if (ev->write.append)
		ev->write.off = content_size(f);
	if (ev->write.off > (uint64_t)FILE_BYTES_MAX - ev->write.len)
		return fail(ERR_FBIG);
	saving_note_write(&f->saving, ev->write.append);
	return write_range(c, s, f, (struct extent){ev->write.off, ev->write.len, ev->write.addr},
			   ev->write.sum);
}

enum err content_zero(struct content *c, struct step *s, struct event *ev)
{
	struct file *f = content_file(c, ev->zero.file);
	uint64_t off = ev->zero.off, len = ev->zero.len;

	if (!f)
		return fail(ERR_STALE);
	if (off > (uint64_t)FILE_BYTES_MAX || len > (uint64_t)FILE_BYTES_MAX - off)
		return fail(ERR_FBIG);
	uint64_t size = content_size(f);
	if (ev->zero.keep_size && off >= size)
		return ERR_OK;
	if (ev->zero.keep_size)
		len = MIN(len, size - off);
	return write_range(c, s, f, (struct extent){off, len, EXTENTS_ZERO}, 0);
}

enum err content_apply_copy(struct content *c, struct file *f, struct bytes manifest, uint64_t size)
{
	struct work *w = f->active;
	enum err e = ERR_OK;

	if (!w->base.len || !manifest_equal(manifest, wr_view(&w->base))) {
		wr_reset(&w->base);
		wr_bytes(&w->base, manifest);
		e = w->base.bad ? fail(ERR_NOMEM) : content_file_base(f, manifest, f->version);
		if (!e)
			e = work_store_static(c->k.kv, w);
	}
	w->size = w->base_limit = size;
	w->early.no = 0;
	return e ? e : work_store(c->k.kv, w);
}

enum err content_set_base(struct content *c, struct step *s, struct file *f, struct bytes manifest,
			  uint64_t size)
{
	size_t mark;
	struct wr *j = step_entry(s, J_COPY, &mark);

	if (j) {
		wr_u64(j, f->active->no);
		wr_u64(j, size);
		wr_u64(j, (uint64_t)f->active->mtime_ns);
		wr_bytes(j, manifest);
		step_entry_end(s, mark);
	}
	return content_apply_copy(c, f, manifest, size);
}

/*
 * A copy from the beginning, or one that goes on where the last ended: the source's version becomes
 * what the work lies over, and shows up to there.  Nothing is read, and sealing takes its chunks
 * over.  All else (ranges put elsewhere, a source that is being written) has to be copied.
 */
enum err content_copy(struct content *c, struct step *s, struct event *ev)
{
	struct file *from = content_file(c, ev->copy.from), *f = content_file(c, ev->copy.file);
	uint64_t off = ev->copy.off;

	if (!from || !f)
		return fail(ERR_STALE);
	uint64_t size = content_size(from);
	if (ev->copy.from_off >= size) {
		ev->copy.len = 0;
		return ERR_OK;
	}
	const struct bytes manifest = wr_view(&from->manifest);
	const struct work *w = f->active;
	bool here = off == ev->copy.from_off && off == content_size(f) && from != f;
	bool settled = !from->active && !from->sealing && !f->sealing;
	bool goes_on = off == 0 ||
		       (w && w->base_limit == off && manifest_equal(manifest, wr_view(&w->base)));
	if (!here || !settled || !goes_on)
		return ERR_NOTSUP;
	enum err e = work_begin(c, s, f, false);
	if (e)
		return e;
	ev->copy.len = MIN(ev->copy.len, size - off);
	f->active->early.has_origin = false;
	e = content_set_base(c, s, f, manifest, off + ev->copy.len);
	return e ? e : content_cut_robbed(c, s, f);
}

enum err content_set_size(struct content *c, struct step *s, struct work *w, uint64_t size)
{
	size_t mark;
	struct wr *j = step_entry(s, J_TRUNCATE, &mark);

	if (j) {
		wr_u64(j, w->no);
		wr_u64(j, size);
		wr_u64(j, (uint64_t)w->mtime_ns);
		step_entry_end(s, mark);
	}
	return work_truncate(c->k.kv, c->extents, w, size);
}

static enum err truncate_file(struct content *c, struct step *s, struct file *f, uint64_t size)
{
	enum err e = content_cut_delayed(c, s, f);

	if (!e)
		e = work_begin(c, s, f, false);
	if (e)
		return e;
	f->active->delayed = false; /* S19: content_cut_delayed() skips a file that is gone */
	c->early.abandoned += f->active->early.has_blocks && size < f->active->size;
	e = content_set_size(c, s, f->active, size);
	return e ? e : content_cut_robbed(c, s, f);
}

enum err content_truncate(struct content *c, struct step *s, struct event *ev)
{
	struct file *f = ev->truncate.file ? content_file(c, ev->truncate.file) : NULL;
	enum err e = ERR_OK;

	if (ev->truncate.file && !f)
		return fail(ERR_STALE);
	if (ev->truncate.size > (uint64_t)FILE_BYTES_MAX)
		return fail(ERR_FBIG);
	if (!f)
		e = content_file_get(c, ev->truncate.inode, &f);
	if (e)
		return e;
	if (!f->writers && !f->active) /* It is truncate(2), which opens nothing. */
		f->writer = ev->caller;
	if (!f->writers && is_taken(c, f)) {
		e = fail(ERR_STALE);
	} else if (content_size(f) != ev->truncate.size || !f->version.inc) {
		f->opens++; /* committing an empty draft would free a closed file */
		e = truncate_file(c, s, f, ev->truncate.size);
		f->opens--;
	}
	if (!e && !f->writers)
		e = content_cut(c, s, f);
	else
		content_settle(c, f);
	return e;
}

enum err content_touch(struct content *c, struct step *s, struct inode_id inode, uint64_t file,
		       int64_t mtime_ns, bool *ret)
{
	struct file *f = file ? content_file(c, file) : content_current(c, inode);
	size_t mark;

	*ret = f && f->active;
	struct work *w = f ? (f->active ? f->active : f->sealing) : NULL;
	if (!w)
		return ERR_OK;
	struct wr *j = step_entry(s, J_TOUCH, &mark);
	if (j) {
		wr_u64(j, w->no);
		wr_u64(j, (uint64_t)mtime_ns);
		step_entry_end(s, mark);
	}
	w->mtime_ns = mtime_ns;
	w->changed_ms = s->wall_ms;
	return work_store(c->k.kv, w);
}

bool content_set_dropped(struct content *c, struct inode_id inode, const struct attr_value *v)
{
	struct view_attr a;

	if (!content_is_open(c, inode) || view_stat(c->k.view, inode, &a) != ERR_NOENT)
		return false;
	for (struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode) {
		if (!inode_equal(f->inode, inode))
			continue;
		if (v->field == ATTR_MODE)
			f->was.mode = v->mode;
		if (v->field == ATTR_TIMES)
			f->was.mtime_ns = v->mtime_ns;
		if (v->field == ATTR_OWNER) {
			f->was.has_owner = true;
			f->was.uid = v->owner.uid;
			f->was.gid = v->owner.gid;
		}
	}
	return true;
}

enum err content_release(struct content *c, struct step *s, struct event *ev)
{
	struct file *f = content_file(c, ev->file.file);

	if (!f || !f->opens)
		return fail(ERR_STALE);
	streams_cancel(&f->streams, c->k.fetch);
	f->opens--;
	f->writers -= MIN(f->writers, (uint32_t)ev->file.write);
	if (!f->writers && !f->active)
		saving_note_close(&f->saving);
	bool last = f->active && !f->writers && !f->active->delayed;
	if (last && !ev->file.full)
		return content_cut(c, s, f);
	if (last)
		content_note_due(c, s->now); /* cut by the first tick that there is room for */
	if (f->robbed && !f->writers && !f->active && !f->sealing)
		f->robbed = false; /* others need not remember it any longer: content_unaware() */
	content_settle(c, f);
	return ERR_OK;
}

/* ---- staleness ---- */

enum err content_changed(struct content *c, struct step *s, struct inode_id inode, bool *news)
{
	struct view_attr a;
	struct file *f = content_current(c, inode);

	*news = !f;
	if (!f || f->stays || f->sidecar)
		return ERR_OK;
	enum err e = view_stat(c->k.view, inode, &a);
	if (e == ERR_NOENT || (!e && dot_compare(a.version, f->version) == 0))
		return ERR_OK;
	if (e)
		return e;
	*news = true;
	/* If a removal came with the new version, later writes need f->seen to count as
	 * concurrent with that removal. */
	if (!f->active && !f->sealing && manifest_equal(a.content, wr_view(&f->manifest)) &&
	    !(f->robbed && content_is_unnamed(c, inode))) {
		vector_unref(f->seen);
		f->seen = NULL;
		f->seen_known = false;
		return content_file_base(f, a.content, a.version);
	}
	f->stale = true;
	struct action *act = f->opens ? step_act(s, ACT_NEW_DATA) : NULL;
	if (act) {
		act->file.inode = inode;
		act->file.file = f->no;
	}
	return step_sound(s);
}

enum err content_before(struct content *c)
{
	enum err e = ERR_OK;

	for (struct file *f = content_after(c, NULL); f && !e; f = content_after(c, f)) {
		struct view_attr a;
		struct stamp born;

		if (!view_stat(c->k.view, f->inode, &a)) /* the new tree may lack the inode */
			remember_attributes(f, &a);
		content_note_name(c, f);
		f->was_removed |= !f->named && !view_born(c->k.view, f->inode, &born);
		e = content_place_before_rebuild(c, f);
		if (e || !f->named || (!f->active && !f->writers) || f->seen_known)
			continue;
		e = outbox_seen(c->k.outbox, &f->seen);
		f->seen_known = !e;
	}
	return e;
}

/* Whether it had a name before and has none now. */
static bool look_for_name(struct content *c, struct file *f)
{
	struct view_attr a;
	bool lost = f->named && content_is_unnamed(c, f->inode);

	f->named = false;
	if (lost && (f->active || f->writers) && !view_stat(c->k.view, f->inode, &a))
		f->robbed = true;
	return lost;
}

enum err content_removed(struct content *c, struct step *s)
{
	enum err e = ERR_OK;

	for (struct file *f = c->removing ? content_after(c, NULL) : NULL; f;
	     f = content_after(c, f))
		if (look_for_name(c, f) && !e)
			e = content_mark_robbed(c, s, f);
	c->removing = false;
	return e;
}

/* Compare a file with a new tree.  content_before() has noted what the old one showed. */
static enum err review_name(struct content *c, struct file *f)
{
	const enum err e = content_place_after_rebuild(c, f);
	const bool has_lost_name = look_for_name(c, f);

	f->was_removed &= content_is_unnamed(c, f->inode);
	f->owed |= has_lost_name;
	/* If the name was in a quarantined record, the next version may have seen the
	 * removal that now counts.  It must then bring a name of its own. */
	f->kept |= has_lost_name && (c->ended || outbox_has_unapplied(c->k.outbox));
	return e;
}

enum err content_review_names(struct content *c)
{
	enum err e = ERR_OK;

	for (struct file *f = content_after(c, NULL); f && !e; f = content_after(c, f))
		if (f->named)
			e = review_name(c, f);
	return e;
}

enum err content_recheck(struct content *c, struct step *s)
{
	enum err e = ERR_OK;
	bool news;

	for (struct file *f = content_after(c, NULL); f && !e; f = content_after(c, f)) {
		e = review_name(c, f);
		if (!e && !f->stale)
			e = content_changed(c, s, f->inode, &news);
	}
	return e;
}

/* ---- time ---- */

#define REST_USEC 50000 /* five times what a look at CONTENT_BUCKETS files may take */

/* When it is sealed again, or cut; UINT64_MAX: that is not a matter of time. */
static uint64_t due_at(struct content *c, const struct file *f, uint64_t now)
{
	if (f->sealing)
		return f->sealing->retry_usec ? f->sealing->retry_usec : UINT64_MAX;
	return content_commit_due(c, f, now);
}

static enum err file_tick(struct content *c, struct step *s, struct file *f)
{
	if (f->sealing)
		return content_ask_to_seal(c, s, f->sealing);
	if (f->opens && content_is_gone(c, f->inode))
		return ERR_OK; /* discarded by the last close */
	quiet_count(&f->quiet, f->active->last_usec, s->now);
	return content_cut(c, s, f);
}

enum err content_tick(struct content *c, struct step *s)
{
	enum err e = ERR_OK;

	if (content_deadline(c) > s->now)
		return ERR_OK;
	/* Each of thousands is due at a time of its own, and a tick looks at all. */
	c->rested = s->now + (uint64_t)(c->files / CONTENT_BUCKETS) * REST_USEC;
	c->due = UINT64_MAX;
	for (struct file *f = content_after(c, NULL), *next; f && !e; f = next) {
		next = content_after(c, f);
		if (f->import.until_usec > s->now)
			content_note_due(c, f->import.until_usec);
		else
			f->import.until_usec = 0;
		e = content_mark_old_place(c, s, f);
		if (e)
			break;
		const uint64_t due = due_at(c, f, s->now);

		if (due > s->now)
			content_note_due(c, due);
		else
			e = file_tick(c, s, f);
	}
	return e;
}

uint64_t content_deadline(const struct content *c)
{
	return MAX(c->due, c->rested);
}

enum err content_cut_all(struct content *c, struct step *s)
{
	enum err e = ERR_OK;

	for (struct file *f = content_after(c, NULL), *next; f && !e; f = next) {
		next = content_after(c, f);
		if (!content_is_withheld(f)) /* first_versions_hurry() ends its wait */
			e = content_cut(c, s, f);
	}
	return e;
}

/* Programs have held it over the start (content_hand.c), and may be in the midst of a write. */
static void go_on(struct content *c, const struct step *s, struct file *f)
{
	if (!f->active)
		return;
	if (f->active->base.len && !content_is_version(c, f, wr_view(&f->active->base)))
		f->active->early.has_blocks = c->early.may_have_drafts = true;
	f->active->first_usec = f->active->last_usec = s->now;
	content_note_due(c, s->now + CONTENT_QUIET_USEC);
}

enum err content_start(struct content *c, struct step *s)
{
	enum err e = ERR_OK;
	uint64_t op;

	outbox_clock(c->k.outbox, &op, &c->start_t);
	c->has_started = true;
	for (struct file *f = content_after(c, NULL), *next; f && !e; f = next) {
		bool news;
		next = content_after(c, f);
		if (f->active && !f->active->closed && !f->writers)
			saving_note_crash(&f->saving);
		e = content_changed(c, s, f->inode, &news);
		if (!e && f->sealing && f->sealing->at.t)
			e = content_cut_again(c, s, f->sealing);
		if (!e && f->sealing)
			e = content_ask_to_seal(c, s, f->sealing);
		else if (!e && f->writers)
			go_on(c, s, f);
		else if (!e)
			e = content_cut(c, s, f);
	}
	return e;
}

/* ---- what forgetting asks ---- */

void content_held(struct content *c, struct oldest *ret)
{
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		const struct work *w = f->sealing;
		if (w && w->at.t && w->at.t < ret->t)
			*ret = (struct oldest){w->at.t, w->at.vec, w->at.dot.inc, w->at.own_seq};
	}
}

enum err content_unaware(struct content *c, uint64_t own, struct vector **acked, bool *any)
{
	enum err e = ERR_OK;

	*any = false;
	for (const struct file *f = content_after(c, NULL); f && !e; f = content_after(c, f)) {
		if (!content_misses_removal(f))
			continue;
		*any = true;
		const uint64_t seq = vector_get(*acked, own);
		struct vector *floor = vector_with(f->seen, own, seq - (seq > 0));
		struct vector *less = floor ? vector_meet(*acked, floor) : NULL;
		vector_unref(floor);
		e = less ? ERR_OK : fail(ERR_NOMEM);
		if (e)
			break;
		vector_unref(*acked);
		*acked = less;
	}
	return e;
}

bool content_is_open(struct content *c, struct inode_id inode)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (f->opens && inode_equal(f->inode, inode))
			return true;
	return false;
}

bool content_busy(struct content *c, struct inode_id inode)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (inode_equal(f->inode, inode))
			return true;
	return false;
}
