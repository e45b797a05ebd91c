// SPDX-License-Identifier: MIT
/*
 * content_ask.c - what is asked of contents: attributes, and where the bytes of a range are
 *
 * Part of content.c (content_impl.h).  A range is looked up from the top: the extents of the active
 * work, below them those of the work being sealed, below those the manifest.
 */
#include "replica/content/content_impl.h"
#include "replica/content/follow.h"
#include "replica/content/overtaken.h"

#define SEEK_LOOKS 1024 /* stretches in one step */
#define LOAD_LOOKS 512 /* blocks in one step */
#define PRESENCE_LOOKS 16384 /* blocks; a larger version is taken to be incomplete */

bool content_unsealed(void *content, struct inode_id inode, uint64_t t)
{
	struct content *c = content;

	for (struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode) {
		if (!inode_equal(f->inode, inode))
			continue;
		/* The records of a held database wait only for its first image. */
		if (f->held && !f->version.inc && !f->stuck)
			return true;
		if (f->active && !f->held && f->active->since <= t)
			return true;
		if (f->sealing && (f->sealing->at.t || !f->held) && f->sealing->since <= t)
			return true;
	}
	return false;
}

/* Bytes of a version that are not holes. */
static uint64_t base_allocated(struct bytes manifest)
{
	struct manifest m;

	if (!manifest.len || manifest_decode(manifest, &m))
		return 0;
	return m.size - MIN(m.holes, m.size);
}

/* What is allocated once it is sealed: bytes in extents, and what shows of the version below, of
 * which zeros that were put over it are taken away as if none of it had been a hole. */
static uint64_t allocated(const struct file *f)
{
	uint64_t bytes = base_allocated(wr_view(&f->manifest));

	for (int k = 0; k < 2; k++) {
		const struct work *w = k == 0 ? f->sealing : f->active;
		if (!w)
			continue;
		const uint64_t written = w->sum.written, zeros = w->sum.zeros;
		bytes = MIN(bytes, w->base_limit);
		/* tar(1) takes a file without blocks for one hole, but the zeros may have missed.
		 */
		const uint64_t least = zeros < w->base_limit ? MIN(bytes, 1u) : 0;
		const uint64_t left = MAX(bytes - MIN(bytes, zeros), least);
		bytes = MIN(left + written, w->size - MIN(w->size, zeros));
	}
	return bytes;
}

static enum err stat_sidecar(struct content *c, struct inode_id inode, struct view_attr *ret)
{
	const struct file *f = content_current(c, inode);

	if (!f || !f->sidecar)
		return ERR_NOENT;
	const struct sidecar_state *is = &f->sidecar->is;
	*ret = (struct view_attr){.id = inode,
				  .type = TYPE_FILE,
				  .mode = is->mode,
				  .has_owner = is->has_owner,
				  .uid = is->uid,
				  .gid = is->gid,
				  .nlink = !inode_none(is->dir)};
	return ERR_OK;
}

struct content_opened content_describe_open(struct content *c, uint64_t file)
{
	const struct file *f = content_file(c, file);

	if (!f)
		return (struct content_opened){0};
	return (struct content_opened){.inode = f->inode,
				       .version = f->version,
				       .manifest = wr_view(&f->manifest),
				       .is_open = f->opens > 0,
				       .is_written = f->writers || f->active || f->sealing};
}

enum err content_stat(struct content *c, struct inode_id inode, uint64_t file,
		      struct node_stat *ret)
{
	struct node_stat st = {0};
	struct file *f = file ? content_file(c, file) : NULL;
	enum err e = sidecars_is_id(inode) ? stat_sidecar(c, inode, &st.a)
					   : view_stat(c->k.view, inode, &st.a);

	if (e == ERR_NOENT && f && f->was.type) {
		st.a = f->was;
		e = ERR_OK;
	}
	if (e)
		return e;
	st.mtime_ns = st.a.mtime_ns;
	st.ctime_ns = st.a.ctime_ns;
	if (!f)
		f = content_current(c, inode);
	if (f) {
		const struct work *w = f->active ? f->active : f->sealing;
		st.stale = f->stale;
		st.unsealed = w && !f->published;
		if (f->stays)
			st.a.version = f->version;
		st.size = content_size(f);
		if (w) {
			st.mtime_ns = w->mtime_ns;
			st.ctime_ns = MAX(st.ctime_ns,
					  w->changed_ms ? w->changed_ms * 1000000 : w->mtime_ns);
		}
	} else if (st.a.type == TYPE_FILE) {
		st.size = manifest_size(st.a.content);
	} else {
		st.size = st.a.target.len; /* a directory has none */
	}
	uint64_t bytes = f ? allocated(f) : base_allocated(st.a.content);
	st.blocks = (bytes + 511) / 512;
	*ret = st;
	return ERR_OK;
}

/* ---- where the bytes are ---- */

static enum err map_base(struct content *c, struct bytes manifest, uint64_t off, uint64_t len,
			 struct sink *sink)
{
	struct manifest m;

	if (!manifest.len) {
		sink_zero(sink, len);
		return ERR_OK;
	}
	enum err e = manifest_decode(manifest, &m);
	return e ? fail(ERR_DAMAGED) : mapping_range(c->k.kv, &m, off, len, sink);
}

struct layers { /* of a file, from the top; NULL: not there */
	const struct work *top, *under;
	struct bytes base; /* encoded manifest */
};

/* A range of the top work.  Between its extents shows what it lies over up to base_limit, and zeros
 * behind that. */
static enum err map_work(struct content *c, const struct layers *l, uint64_t off, uint64_t len,
			 struct sink *sink)
{
	const struct work *w = l->top;
	const struct layers below = {.top = l->under, .base = l->base};
	uint64_t end = off + len;
	enum err e = ERR_OK;

	if (!w)
		return map_base(c, l->base, off, len, sink);
	while (off < end && !sink->full && !e) {
		struct extent x;
		e = extents_find(c->extents, w->no, off, &x);
		if (e && e != ERR_NOENT)
			return e; /* neither zeros nor what lies below: nobody knows what was
				     written */
		bool found = !e && x.off < end;
		e = ERR_OK;
		uint64_t stop = found ? MAX(x.off, off) : end;
		uint64_t shows = MIN(stop, MAX(w->base_limit, off));
		if (off < shows)
			e = map_work(c, &below, off, shows - off, sink);
		if (!e && !sink->full && shows < stop)
			sink_zero(sink, stop - shows);
		if (found && !e && !sink->full) {
			uint64_t n = MIN(end, x.off + x.len) - stop;
			if (x.addr == EXTENTS_ZERO)
				sink_zero(sink, n);
			else
				sink_data(sink, x.addr + (stop - x.off), n);
			stop += n;
		}
		off = stop;
	}
	return e;
}

enum err content_map(struct content *c, struct content_range *r, struct sink *sink)
{
	struct file *f = content_file(c, r->file);

	if (!f)
		return fail(ERR_STALE);
	r->size = content_size(f);
	r->inode = f->inode;
	r->version = f->version;
	if (r->off >= r->size)
		return ERR_OK;
	const struct layers l = {f->active ? f->active : f->sealing, f->active ? f->sealing : NULL,
				 wr_view(&f->manifest)};
	return map_work(c, &l, r->off, MIN(r->len, r->size - r->off), sink);
}

struct stretch { /* of a file: all in a hole, or none of it */
	bool hole;
	uint64_t end;
};

static enum err base_stretch(struct content *c, struct bytes manifest, uint64_t off,
			     struct stretch *ret)
{
	struct manifest m = {0};
	struct missing lacks;
	struct entry entry;
	uint64_t start;

	if (manifest.len && manifest_decode(manifest, &m))
		return fail(ERR_DAMAGED);
	*ret = (struct stretch){off >= m.size, off < m.size ? m.size : UINT64_MAX};
	if (off >= m.size || m.is_inline || !m.holes)
		return ERR_OK;
	enum err e = mapping_find(c->k.kv, &m, off, &entry, &start, &lacks);
	if (e && e != ERR_AGAIN)
		return e;
	*ret = (struct stretch){!e && entry.kind == ENTRY_HOLE, start + entry.len};
	return ERR_OK;
}

/* The stretch that byte off lies in, seen from the top work. */
static enum err stretch(struct content *c, const struct layers *l, uint64_t off,
			struct stretch *ret)
{
	const struct layers below = {.top = l->under, .base = l->base};
	const struct work *w = l->top;
	struct extent x = {.off = UINT64_MAX};

	if (!w)
		return base_stretch(c, l->base, off, ret);
	enum err e = extents_find(c->extents, w->no, off, &x);
	if (e && e != ERR_NOENT)
		return e;
	if (!e && x.off <= off) {
		*ret = (struct stretch){x.addr == EXTENTS_ZERO, x.off + x.len};
		return ERR_OK;
	}
	*ret = (struct stretch){true, x.off};
	if (off >= w->base_limit)
		return ERR_OK;
	e = stretch(c, &below, off, ret);
	ret->end = MIN(ret->end, MIN(x.off, w->base_limit));
	return e;
}

enum err content_seek(struct content *c, uint64_t file, uint64_t off, bool hole, uint64_t *ret)
{
	struct file *f = content_file(c, file);

	if (!f)
		return fail(ERR_STALE);
	const struct layers l = {f->active ? f->active : f->sealing, f->active ? f->sealing : NULL,
				 wr_view(&f->manifest)};
	const uint64_t size = content_size(f);
	if (off >= size)
		return ERR_NODATA;
	for (uint32_t k = 0; k < SEEK_LOOKS && off < size; k++) {
		struct stretch s = {0};
		enum err e = stretch(c, &l, off, &s);
		if (e)
			return e;
		*ret = off;
		if (s.hole == hole)
			return ERR_OK;
		off = s.end;
	}
	*ret = MIN(off, size);
	if (off < size)
		return ERR_AGAIN;
	return hole ? ERR_OK : ERR_NODATA;
}

static enum err map_early(struct content *c, uint64_t no, uint64_t off, uint64_t len,
			  struct sink *sink)
{
	const struct file *f = content_file_of_import(c, no);
	const struct work *w = f ? content_early_draft(f, no) : NULL;

	if (!w)
		return fail(ERR_STALE);
	const struct layers l = {.top = w, .base = wr_view(&f->manifest)};

	return off < w->size ? map_work(c, &l, off, MIN(len, w->size - off), sink) : ERR_OK;
}

enum err content_work_map(struct content *c, uint64_t work, uint64_t off, uint64_t len,
			  struct sink *sink)
{
	struct file *f = content_file_of_work(c, work);

	if (!f)
		return map_early(c, work, off, len, sink);
	if (!f->sealing || f->sealing->no != work)
		return fail(ERR_STALE);
	if (off >= f->sealing->size)
		return ERR_OK;
	len = MIN(len, f->sealing->size - off);
	if (f->image)
		return image_map(f->image, &(struct image_base){c->k.kv, wr_view(&f->manifest)},
				 off, len, sink);
	const struct layers l = {.top = f->sealing, .base = wr_view(&f->manifest)};
	return map_work(c, &l, off, len, sink);
}

struct inode_id content_work_inode(struct content *c, uint64_t work)
{
	struct file *f = content_file_of_work(c, work);

	if (f && f->image)
		return f->sealing->inode;
	return f ? f->inode : (struct inode_id){0, 0};
}

enum sqlite_kind content_work_journal(struct content *c, uint64_t work)
{
	const struct file *f = content_file_of_work(c, work);

	return f && f->image ? image_needs(f->image) : SQLITE_NONE;
}

struct inode_id content_shown_inode(struct content *c, uint64_t file)
{
	const struct file *f = content_file(c, file);

	return f && !f->stale ? f->inode : (struct inode_id){0, 0};
}

bool content_work_shown(struct content *c, uint64_t work)
{
	struct file *f = content_file_of_work(c, work);

	return f && !f->stale;
}

uint64_t content_work_size(struct content *c, uint64_t work)
{
	struct file *f = content_file_of_work(c, work);

	return f && f->sealing && f->sealing->no == work ? f->sealing->size : 0;
}

/*
 * A chunk of the base that starts here and holds no written byte can be taken over.  But the
 * base's last chunk ended for want of bytes.
 */
enum err content_work_reuse(struct content *c, uint64_t work, uint64_t off, struct entry *ret)
{
	struct file *f = content_file_of_work(c, work);
	struct manifest m;
	struct entry e;
	struct missing lacks;
	struct extent x;
	uint64_t start;

	if (!f || !f->sealing || f->sealing->no != work)
		return fail(ERR_STALE);
	struct work *w = f->sealing;
	if (off >= w->base_limit || manifest_decode(wr_view(&f->manifest), &m) || m.is_inline)
		return ERR_NOENT;
	enum err err = mapping_find(c->k.kv, &m, off, &e, &start, &lacks);
	if (err)
		return err == ERR_AGAIN ? ERR_NOENT : err;
	uint64_t end = start + e.len;
	if (start != off || end > w->base_limit || (end == m.size && w->size != m.size))
		return ERR_NOENT;
	err = extents_find(c->extents, work, off, &x);
	if (err && err != ERR_NOENT)
		return err;
	if ((!err && x.off < end) || (f->image && image_replaces(f->image, off, end)))
		return ERR_NOENT;
	*ret = e;
	return ERR_OK;
}

struct streams *content_streams(struct content *c, uint64_t file, uint64_t *size)
{
	struct file *f = content_file(c, file);

	if (!f)
		return NULL;
	*size = content_size(f);
	return &f->streams;
}

bool content_segment_in_use(struct content *c, uint64_t segment)
{
	for (const struct file *f = *content_bucket(c, CONTENT_IMAGES); f; f = f->next_by_inode)
		if (f->image && image_uses_segment(f->image, segment))
			return true;
	return extents_in_use(c->extents, segment);
}

uint64_t content_works(const struct content *c)
{
	return c->works - sidecars_count(c->sidecars) - c->resting;
}

bool content_has_writers(struct content *c)
{
	for (struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (f->writers)
			return true;
	return false;
}

void content_ends(struct content *c, bool ended)
{
	c->ended = ended;
}

uint64_t content_bytes(const struct content *c)
{
	return extents_sum(c->extents).written;
}

/* ---- what the collector asks ---- */

static enum err show_manifests(const struct file *f, enum err (*show)(void *, struct bytes),
			       void *arg)
{
	const struct bytes none = {NULL, 0};
	const struct bytes all[] = {wr_view(&f->manifest),
				    f->active ? wr_view(&f->active->base) : none,
				    f->sealing ? wr_view(&f->sealing->base) : none,
				    f->image ? image_journal_base(f->image) : none,
				    f->follow ? follow_target(f->follow) : none};
	enum err e = ERR_OK;

	for (size_t k = 0; k < ARRAY_LEN(all) && !e; k++)
		e = all[k].len ? show(arg, all[k]) : ERR_OK;
	return e;
}

enum err content_each_manifest(struct content *c, uint64_t file,
			       enum err (*show)(void *arg, struct bytes manifest), void *arg)
{
	const struct file *f = file ? content_file(c, file) : content_after(c, NULL);
	enum err e = ERR_OK;

	for (; f && !e; f = file ? NULL : content_after(c, f))
		e = show_manifests(f, show, arg);
	return e;
}

void content_list_drafts(struct content *c, struct wr *files)
{
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (f->sealing || f->active)
			wr_u64(files, f->no);
}

bool content_get_draft(struct content *c, uint64_t file, struct content_draft *ret)
{
	const struct file *f = content_file(c, file);

	if (!f || !(f->sealing || f->active))
		return false;
	const struct work *w = f->sealing ? f->sealing : f->active;

	*ret = (struct content_draft){w->inode, wr_view(&w->base), w->at.dot, w->at.t};
	return true;
}

static bool has_file_at(struct content *c, struct inode_id inode, struct dot version)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (inode_equal(f->inode, inode) && dot_compare(f->version, version) == 0)
			return true;
	return false;
}

bool content_is_open_at(struct content *c, struct inode_id inode, struct dot version)
{
	return has_file_at(c, inode, version) ||
	       has_file_at(c, hash_copy_id(inode, version), version);
}

bool content_is_edited(struct content *c, struct inode_id inode, struct dot version)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if ((f->writers || f->active || f->sealing) && inode_equal(f->inode, inode) &&
		    dot_compare(f->version, version) == 0)
			return true;
	return false;
}

bool content_is_open_for_writing(struct content *c, struct inode_id inode)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (f->writers && inode_equal(f->inode, inode))
			return true;
	return false;
}

bool content_seals_since(const struct content *c, uint64_t usec)
{
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		const struct work *w = f->sealing;

		if (w && !w->retry_usec && !w->lacks && w->begun_usec <= usec)
			return true;
		if (f->import.until_usec && f->import.begun_usec <= usec)
			return true;
	}
	return false;
}

bool content_has_stalled_seal(const struct content *c)
{
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (f->sealing && work_is_stalled(f->sealing))
			return true;
	return false;
}

static enum err require_block(void *kv, const struct missing *block)
{
	return mapping_has(kv, &block->name);
}

bool content_lacks_blocks(struct content *c, struct bytes manifest)
{
	struct mapping_walk walk = {.show = require_block, .arg = c->k.kv, .looks = PRESENCE_LOOKS};
	struct manifest m;

	if (manifest_decode(manifest, &m) || m.is_inline)
		return false;
	return mapping_walk(c->k.kv, &m, &walk) || walk.blind || walk.off < m.size;
}

static bool is_on_visible_version(struct content *c, const struct file *f)
{
	struct view_attr a;

	if (view_stat(c->k.view, f->inode, &a) || dot_compare(a.version, f->version) != 0)
		return false;
	/* The staged draft of a database differs from its version only by blocks that are here. */
	return f->stays || f->held || bytes_equal(a.content, content_origin(f));
}

bool content_edits_replaced(struct content *c, const struct file *f)
{
	return (f->writers || f->active || f->sealing) && content_origin(f).len && !f->sidecar &&
	       !f->image &&
	       (!is_on_visible_version(c, f) || content_would_save_as_copy(c, f) ||
		content_is_past_copy(c, f->inode));
}

bool content_borrows(struct content *c, bool *ret_edits_replaced)
{
	*ret_edits_replaced = overtaken_has_vacancies(c);
	if (*ret_edits_replaced)
		return true;
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		if (!content_edits_replaced(c, f))
			continue;
		*ret_edits_replaced = true;
		if (content_lacks_blocks(c, wr_view(&f->manifest)))
			return true;
	}
	return false;
}

struct loads *content_loads(struct content *c)
{
	return c->loads;
}

bool content_is_outdated(struct content *c, uint64_t file)
{
	const struct file *f = content_file(c, file);

	return f && (!is_on_visible_version(c, f) || content_is_unnamed(c, f->inode)) &&
	       content_lacks_blocks(c, wr_view(&f->manifest));
}

struct loading {
	struct content *content;
	bool nodes_only;
	struct missing first; /* that is not here */
};

static enum err find_block(const struct loading *l, const struct missing *block)
{
	if (l->nodes_only && block->kind != SEAL_NODE)
		return ERR_OK;
	return mapping_has(l->content->k.kv, &block->name);
}

static enum err stop_at_missing(void *arg, const struct missing *block)
{
	struct loading *l = arg;

	l->first = *block;
	return find_block(l, block);
}

static enum err want_if_missing(void *arg, const struct missing *block)
{
	const struct loading *l = arg;
	const struct missing alone = {
		.name = block->name, .kind = block->kind, .stored = block->stored};
	const enum err e = find_block(l, block);

	if (e != ERR_NOENT)
		return e;
	return fetch_want(l->content->k.fetch, &alone, FETCH_AHEAD,
			  (struct waiter){WAITER_RESTORE, l->nodes_only});
}

enum err content_load_version(struct content *c, struct event *ev)
{
	const struct file *f = content_file(c, ev->load.file);
	struct loading loading = {.content = c, .nodes_only = ev->load.nodes_only};
	struct mapping_walk walk = {
		.show = stop_at_missing, .arg = &loading, .off = ev->load.off, .looks = LOAD_LOOKS};
	struct manifest m;

	if (!f || manifest_decode(wr_view(&f->manifest), &m))
		return fail(ERR_STALE);
	enum err e = mapping_walk(c->k.kv, &m, &walk);

	ev->load.off = walk.off;
	if (walk.blind) /* a node is stored, but cannot be read */
		return fail(ERR_UNREACHABLE);
	if (e != ERR_NOENT)
		return e || walk.off >= m.size ? e : ERR_BUSY;
	if (!fetch_peers(c->k.fetch))
		return fail(ERR_UNREACHABLE);
	if (memcmp(&loading.first.name, &ev->load.awaited, sizeof(ev->load.awaited)) == 0)
		return fetch_is_wanted(c->k.fetch, &ev->load.awaited) ? ERR_AGAIN
								      : fail(ERR_UNREACHABLE);
	ev->load.awaited = loading.first.name;
	walk = (struct mapping_walk){
		.show = want_if_missing, .arg = &loading, .off = walk.off, .looks = LOAD_LOOKS};
	e = mapping_walk(c->k.kv, &m, &walk);
	return e && e != ERR_FULL ? e : ERR_AGAIN;
}
