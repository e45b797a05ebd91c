// SPDX-License-Identifier: MIT
/*
 * ahead.c - see ahead.h
 *
 * A burst is a series of reads without a long pause.  It marks the files and directories that it
 * has read or prefetched.  A batch starts at a file and skips the marked ones, so readers need not
 * be told apart.  Each miss starts a batch.  So does the use of a batch's first file, which keeps
 * the prefetch ahead of a reader that goes in order.  Other readers get one when few prefetched
 * bytes are left.
 *
 * Batches spend credit, which mostly the use of prefetched files earns.  That limits the waste on
 * a program that reads a few files of a large tree.
 */
#include "replica/content/ahead.h"
#include "base/map.h"
#include "replica/tree/notes.h"
#include "replica/tree/query/holding.h"

#define BURST_USEC (UINT64_C(60) * 1000 * 1000) /* after that, its marks may be out of date */
#define MARKS_MAX 32768
#define LEVELS_MAX 32 /* directories above a file in which its read counts */
#define LOOKS_PER_FILE 8 /* entries that a batch may examine for each file that it may fetch */
#define BATCH_BYTES (2u << 20) /* if only small files are read */
#define BATCH_LARGE_FILES 32
#define MISS_GAIN 2 /* credit for each byte of a file that was not prefetched */
#define HIT_GAIN 8 /* and of one that was */
#define SHAPE_FILES 4 /* large files that make one shape */
#define RISING_FILES 8 /* that are read in the order of their creation before batches follow it */
#define PENDING_MAX 128
#define PAUSE_USEC 500000 /* a reader that rests so long between files is taken for a person */
#define HASTE_MAX 32

struct mark {
	uint64_t reader; /* of the batch whose first file this is, or 0 */
	uint32_t reads; /* files that were read: this one, or those below this directory */
	uint32_t entries; /* of a directory: its entries that have reads */
	uint32_t bytes; /* that were prefetched of a file */
	uint32_t reach; /* how far a large file was read from its start */
	bool done; /* batches skip it */
	bool whole; /* all chunks of the file were here or requested */
};
struct shape { /* the bytes that were read at both ends of large files */
	uint64_t head, tail;
};
struct pending { /* a file whose chunks are unknown until a manifest node arrives */
	struct inode_id file;
	struct hash node;
	uint64_t reader;
	uint32_t tries;
};
struct burst {
	struct map *marks; /* inode id -> struct mark; NULL: there is no burst */
	uint64_t began_usec, active_usec;
	int64_t credit; /* bytes */
	uint64_t unused; /* bytes that were prefetched */
	uint32_t uses; /* since the last batch */
	uint32_t batch_files, large_files, pending_count;
	struct shape shape, old_shape;
	struct inode_id last; /* the file that was read last */
	struct inode_id expected; /* the large file that follows it by name */
	uint32_t haste; /* files that were read without a pause; a pause takes most of them off */
	uint32_t disorder; /* 0: files are read in the order of their creation */
};
struct batch {
	struct inode_id scope; /* the directory that it stays in */
	uint64_t reader;
	int64_t bytes, files, looks; /* that are left */
};
struct ahead {
	struct kv *kv;
	struct view *view;
	struct fetch *fetch;
	void (*wants)(void *arg, struct inode_id file); /* may be NULL */
	void *arg;
	uint64_t window_bytes;
	int64_t wall_ms; /* of the running step */
	bool has_paused; /* before the running step */
	struct burst burst;
	struct pending pending[PENDING_MAX];
	struct piece pieces[64];
	struct missing missing[64];
};

struct ahead *ahead_new(struct kv *kv, struct view *view, struct fetch *fetch)
{
	struct ahead *a = calloc(1, sizeof(*a));

	if (!a)
		return NULL;
	a->kv = kv;
	a->view = view;
	a->fetch = fetch;
	a->window_bytes = AHEAD_WINDOW_BYTES;
	return a;
}

void ahead_set_listener(struct ahead *a, void (*wants)(void *arg, struct inode_id file), void *arg)
{
	a->wants = wants;
	a->arg = arg;
}

void ahead_limit(struct ahead *a, uint64_t bytes)
{
	a->window_bytes = MIN(bytes, (uint64_t)AHEAD_WINDOW_BYTES);
}

void ahead_reset(struct ahead *a)
{
	map_free(a->burst.marks);
	a->burst = (struct burst){.marks = NULL};
}

void ahead_free(struct ahead *a)
{
	if (a)
		ahead_reset(a);
	free(a);
}

static struct mark get_mark(const struct ahead *a, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];
	struct mark mark = {0};
	struct bytes value;

	if (a->burst.marks && map_get(a->burst.marks, ids_key(key, id), &value))
		memcpy(&mark, value.at, sizeof(mark));
	return mark;
}

static enum err put_mark(struct ahead *a, struct inode_id id, const struct mark *mark)
{
	uint8_t key[INODE_ID_LEN];

	return map_put(a->burst.marks, ids_key(key, id),
		       (struct bytes){(const uint8_t *)mark, sizeof(*mark)});
}

/* ---- requests ---- */

/* Return the parts to fetch of a file of that size. */
static struct shape shape_for(const struct ahead *a, uint64_t size)
{
	const struct burst *b = &a->burst;
	const uint64_t read = MAX(b->shape.head, b->old_shape.head);
	const uint64_t head = size <= AHEAD_SMALL_BYTES ? size : MIN(size, read);
	const uint64_t tail = MAX(b->shape.tail, b->old_shape.tail);

	return (struct shape){MIN(head, a->window_bytes), MIN(tail, size - head)};
}

/* Request the absent blocks of a file's shape.  Records them in the mark. */
static enum err request(struct ahead *a, struct pending p, struct mark *mark)
{
	struct view_attr attr;
	struct manifest m;
	struct sink sink = {.pieces = a->pieces,
			    .max = ARRAY_LEN(a->pieces),
			    .missing = a->missing,
			    .missing_max = ARRAY_LEN(a->missing),
			    .stream = fetch_stream(a->fetch)};
	enum err e = view_stat(a->view, p.file, &attr);

	if (e || !attr.content.len || (e = manifest_decode(attr.content, &m)))
		return e == ERR_NOENT ? ERR_OK : e;
	const struct shape shape = shape_for(a, m.size);

	mark->done = shape.head || shape.tail;
	e = mapping_range(a->kv, &m, 0, shape.head, &sink);
	if (!e)
		e = mapping_range(a->kv, &m, m.size - shape.tail, shape.tail, &sink);
	for (const struct missing *b = a->missing; b < a->missing + sink.missing_count && !e; b++) {
		mark->bytes += b->stored;
		if (b->kind == SEAL_NODE) {
			p.node = b->name;
			mark->bytes += (uint32_t)MAX(b->below.len, (uint64_t)AHEAD_SMALL_BYTES / 2);
		}
		e = fetch_want_for(a->fetch, b, FETCH_AHEAD,
				   (struct waiter){WAITER_AHEAD, p.reader},
				   (struct metered_request){.purpose = METERED_PREFETCH});
	}
	mark->whole = shape.head == m.size && !sink.blind;
	if (sink.blind && p.tries++ < MANIFEST_DEPTH_MAX && a->burst.pending_count < PENDING_MAX)
		a->pending[a->burst.pending_count++] = p;
	return e;
}

/* Continue with the files whose manifest nodes have arrived. */
static enum err request_pending(struct ahead *a)
{
	const uint32_t count = a->burst.pending_count;
	enum err e = ERR_OK;

	a->burst.pending_count = 0;
	for (uint32_t k = 0; k < count && !e; k++)
		if (fetch_is_wanted(a->fetch, &a->pending[k].node))
			a->pending[a->burst.pending_count++] = a->pending[k];
		else
			e = request(a, a->pending[k], &(struct mark){0});
	return e;
}

/* ---- batches ---- */

static enum err add_file(struct ahead *a, struct batch *b, struct inode_id file)
{
	struct mark mark = get_mark(a, file);

	if (mark.done || mark.reads)
		return ERR_OK;
	enum err e = request(a, (struct pending){.file = file, .reader = b->reader}, &mark);

	if (e)
		return e;
	if (mark.bytes) {
		mark.reader = b->files-- == a->burst.batch_files ? b->reader : 0;
		b->bytes -= mark.bytes;
		a->burst.credit -= mark.bytes;
		a->burst.unused += mark.bytes;
		if (a->wants)
			a->wants(a->arg, file);
		/* Otherwise it would be evicted first, before it is read. */
		e = notes_set_used(a->kv, file, a->wall_ms + AHEAD_USE_MS);
	}
	return e ? e : put_mark(a, file, &mark);
}

static bool take_look(struct batch *b)
{
	return b->bytes > 0 && b->files > 0 && b->looks-- > 0;
}

static bool is_in_scope(struct ahead *a, const struct batch *b, struct inode_id dir)
{
	for (uint32_t level = 0; !inode_equal(dir, b->scope); level++)
		if (level == LEVELS_MAX || !view_parent(a->view, dir, &dir))
			return false;
	return true;
}

/* Add the files that were created after a file.  Directories are listed in that order
 * (fuse/cache/lists.c), so tar and find follow it. */
static enum err add_by_creation(struct ahead *a, struct batch *b, struct inode_id id)
{
	const int64_t reserved = b->looks / 2; /* for add_by_name() */
	enum err e = ERR_OK;
	struct shown s;

	while (!e && b->looks > reserved && take_look(b) && !(e = holding_next(a->view, &id)))
		if (!get_mark(a, id).done && !view_find(a->view, id, &s) && s.type == TYPE_FILE &&
		    is_in_scope(a, b, s.at))
			e = add_file(a, b, s.id);
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Add the entries after an entry and then those before it, with their subtrees.  Repeat that in
 * each directory above.  Hidden directories are not entered, as many programs skip them. */
static enum err add_by_name(struct ahead *a, struct batch *b, struct shown at)
{
	struct inode_id top = at.at;
	bool wrapped = false;
	enum err e = ERR_OK;

	while (!e && take_look(b)) {
		const struct shown from = at;

		e = view_next(a->view, from.at, (struct bytes){from.name, from.name_len}, &at);
		if (!e && at.type == TYPE_FILE) {
			e = add_file(a, b, at.id);
		} else if (!e) {
			if (at.type == TYPE_DIR && at.name[0] != '.' && !get_mark(a, at.id).done)
				at = (struct shown){.at = at.id};
		} else if (e == ERR_NOENT && inode_equal(from.at, top) && !wrapped) {
			at = (struct shown){.at = top};
			wrapped = true;
			e = ERR_OK;
		} else if (e == ERR_NOENT) {
			struct mark mark = get_mark(a, from.at);

			mark.done = true;
			e = put_mark(a, from.at, &mark);
			if (e || inode_equal(from.at, b->scope))
				return e;
			e = view_find(a->view, from.at, &at);
			if (inode_equal(from.at, top)) {
				top = at.at;
				wrapped = false;
			}
		}
	}
	return e;
}

static enum err run_batch(struct ahead *a, const struct shown *from, struct batch b)
{
	struct burst *burst = &a->burst;
	const struct shape large = shape_for(a, UINT64_MAX);
	const uint64_t bytes = BATCH_BYTES + BATCH_LARGE_FILES * (large.head + large.tail);

	b.bytes = MIN((int64_t)MIN(bytes, a->window_bytes), burst->credit);
	b.files = burst->batch_files;
	b.looks = LOOKS_PER_FILE * b.files;
	enum err e = burst->disorder ? ERR_OK : add_by_creation(a, &b, from->id);

	if (!e)
		e = add_by_name(a, &b, *from);
	burst->uses = 0;
	burst->batch_files = MIN(4 * burst->batch_files, (uint32_t)AHEAD_FILES_MAX);
	return e;
}

/* Note the large file after the one that a person reads.  Fetch it if the last guess was right. */
static enum err follow_person(struct ahead *a, struct shown at)
{
	const bool is_in_order = a->has_paused && inode_equal(at.id, a->burst.expected);
	struct view_attr attr = {0};

	for (uint32_t looks = 0; manifest_size(attr.content) <= AHEAD_SMALL_BYTES; looks++) {
		const struct shown from = at;

		if (looks == LOOKS_PER_FILE ||
		    view_next(a->view, from.at, (struct bytes){from.name, from.name_len}, &at) ||
		    view_stat(a->view, at.id, &attr))
			return ERR_OK;
	}
	a->burst.expected = at.id;
	return is_in_order
		       ? add_file(a, &(struct batch){.reader = fetch_new_reader(a->fetch)}, at.id)
		       : ERR_OK;
}

/* ---- reads ---- */

/* Count a read in a directory and those above it.  *scope becomes the highest one that programs
 * move around in, so the copy of a tree fetches nothing outside it.  ERR_NOENT: there is none. */
static enum err count_read(struct ahead *a, struct inode_id dir, struct inode_id *scope)
{
	enum err found = ERR_NOENT;
	uint32_t level = 0, below = 1; /* the reads of the entry that leads to the file */

	do {
		struct mark mark = get_mark(a, dir);

		mark.entries += below == 1;
		if (mark.entries >= AHEAD_AFTER || (mark.entries > 1 && below >= AHEAD_AFTER)) {
			*scope = dir;
			found = ERR_OK;
		}
		below = ++mark.reads;
		const enum err e = put_mark(a, dir, &mark);

		if (e)
			return e;
	} while (++level < LEVELS_MAX && view_parent(a->view, dir, &dir));
	return found;
}

/* Handle the first use of an absent or prefetched file, which earns that credit. */
static enum err first_use(struct ahead *a, struct inode_id file, uint64_t credit)
{
	struct burst *burst = &a->burst;
	struct mark mark = get_mark(a, file);
	struct batch batch = {.reader = mark.reader};
	struct shown s;

	assert(burst->marks && !mark.reads);
	mark.reads = 1;
	burst->credit = MIN(burst->credit + (int64_t)credit, 2 * (int64_t)a->window_bytes);
	if (inode_compare(file, burst->last) < 0)
		burst->disorder = RISING_FILES;
	else if (burst->disorder)
		burst->disorder--;
	burst->last = file;
	burst->haste =
		MIN((a->has_paused ? burst->haste / 4 : burst->haste) + 1, (uint32_t)HASTE_MAX);
	const bool is_person = burst->haste < AHEAD_AFTER;
	burst->unused -= mark.bytes;
	const bool is_low = ++burst->uses >= AHEAD_FILES && burst->disorder &&
			    burst->unused < MIN(a->window_bytes, (uint64_t)BATCH_BYTES);
	enum err e = put_mark(a, file, &mark);

	if (!e)
		e = view_find(a->view, file, &s);
	if (!e && is_person)
		e = follow_person(a, s);
	if (!e)
		e = count_read(a, s.at, &batch.scope);
	if (!mark.bytes || (is_low && !get_mark(a, batch.scope).done))
		batch.reader = fetch_new_reader(a->fetch);
	if (!e && batch.reader &&
	    (!is_person || shape_for(a, UINT64_MAX).head <= AHEAD_SMALL_BYTES))
		e = run_batch(a, &s, batch);
	return e == ERR_NOENT || e == ERR_NOTDIR || e == ERR_FULL ? ERR_OK : e;
}

static enum err learn_shape(struct ahead *a, struct inode_id file, struct span read, uint64_t size)
{
	struct burst *b = &a->burst;
	struct mark mark = get_mark(a, file);

	if (!read.off && !mark.reach && ++b->large_files % SHAPE_FILES == 0) {
		b->old_shape = b->shape;
		b->shape = (struct shape){0, 0};
	}
	if (read.off <= mark.reach + read.len) /* two requests may have changed places */
		mark.reach = MAX(mark.reach, (uint32_t)MIN(read.off + read.len, AHEAD_FILE_BYTES));
	else if (size - read.off <= AHEAD_SMALL_BYTES && mark.reach < AHEAD_FILE_BYTES)
		b->shape.tail = MAX(b->shape.tail, size - read.off);
	b->shape.head = mark.reach >= size ? AHEAD_FILE_BYTES : MAX(b->shape.head, mark.reach);
	return put_mark(a, file, &mark);
}

static void expire(struct ahead *a, const struct step *step)
{
	const struct burst *b = &a->burst;

	a->wall_ms = step->wall_ms;
	a->has_paused = step->now - b->active_usec > PAUSE_USEC;
	if (b->marks && (step->now - b->active_usec > AHEAD_IDLE_USEC ||
			 step->now - b->began_usec > BURST_USEC || map_count(b->marks) > MARKS_MAX))
		ahead_reset(a);
}

enum err ahead_read(struct ahead *a, const struct step *step, struct inode_id inode,
		    struct span read, uint64_t size, bool absent)
{
	expire(a, step);
	const bool is_first = !get_mark(a, inode).reads;

	if ((is_first && !absent) || read.off >= size)
		return ERR_OK;
	if (!a->burst.marks)
		a->burst = (struct burst){.marks = map_new(),
					  .began_usec = step->now,
					  .credit = AHEAD_WINDOW_BYTES,
					  .batch_files = AHEAD_FILES};
	if (!a->burst.marks)
		return fail(ERR_NOMEM);
	a->burst.active_usec = step->now;
	enum err e = size > AHEAD_SMALL_BYTES ? learn_shape(a, inode, read, size) : ERR_OK;

	if (!e && is_first)
		e = first_use(a, inode, MISS_GAIN * shape_for(a, size).head);
	if (!e)
		e = request_pending(a);
	return e == ERR_FULL ? ERR_OK : e;
}

void ahead_missed(struct ahead *a, struct inode_id inode)
{
	if (!get_mark(a, inode).whole)
		return;
	/* It was evicted or changed, and so probably were its neighbours.  The credit stays. */
	map_free(a->burst.marks);
	a->burst.marks = map_new();
	a->burst.unused = 0;
	a->burst.batch_files = AHEAD_FILES;
}

bool ahead_is_unused(const struct ahead *a, struct inode_id inode)
{
	const struct mark mark = get_mark(a, inode);

	return mark.bytes && !mark.reads;
}

enum err ahead_use(struct ahead *a, const struct step *step, struct inode_id inode)
{
	expire(a, step);
	if (!ahead_is_unused(a, inode))
		return ERR_OK;
	return first_use(a, inode, HIT_GAIN * (uint64_t)get_mark(a, inode).bytes);
}
