// SPDX-License-Identifier: MIT
/*
 * ahead.c - see ahead.h
 *
 * One reader is followed at a time: the last one.  The next window is wanted when the first file of
 * one is read, so that a reader in order meets no absent file any more.
 */
#include "replica/content/ahead.h"
#include "replica/tree/holding.h"
#include "replica/tree/notes.h"

#define NEAR_INODES 8 /* one that was made within so many after another is the next */
#define NEAR_NAMES AHEAD_FILES /* the same by name; a longer step would skip a whole window */
#define PASSED_MAX 1024 /* inodes of other directories, in one window */

enum order { BY_NAME, BY_BIRTH, ORDERS };
struct track { /* a reader, supposing that it goes in one order */
	uint32_t in_order; /* absent files that it has read so */
	struct shown read, told; /* the last of those; and of those that were wanted for it */
	struct inode_id trigger; /* the first of the window: reading it brings the next */
	uint32_t files; /* in the last window; 0: there was none */
};
struct ahead {
	struct kv *kv;
	struct view *view;
	struct fetch *fetch;
	void (*wants)(void *arg, struct inode_id file); /* may be NULL */
	void *arg;
	struct track tracks[ORDERS];
	uint64_t window_bytes;
	int64_t wall_ms; /* of the running step */
	struct inode_id last; /* file that was read */
	uint64_t reach,
		bytes; /* how far that was, and the one before it; AHEAD_FILE_BYTES: to its end */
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

void ahead_free(struct ahead *a)
{
	free(a);
}

/* Want what is absent of the first bytes of a file. */
static enum err want_file(struct ahead *a, struct inode_id inode, uint64_t *sum)
{
	struct view_attr attr;
	struct manifest m;
	struct sink sink = {.pieces = a->pieces,
			    .max = ARRAY_LEN(a->pieces),
			    .missing = a->missing,
			    .missing_max = ARRAY_LEN(a->missing),
			    .stream = fetch_stream(a->fetch)};
	enum err e = view_stat(a->view, inode, &attr);

	if (e || !attr.content.len)
		return e == ERR_NOENT ? ERR_OK : e;
	e = manifest_decode(attr.content, &m);
	if (!e && !m.is_inline)
		e = mapping_range(a->kv, &m, 0, MIN(m.size, a->bytes), &sink);
	*sum += sink.len;
	if (!e && sink.missing_count) /* or it would be evicted first, before it is read */
		e = notes_set_used(a->kv, inode, a->wall_ms + AHEAD_USE_MS);
	if (!e && sink.missing_count && a->wants)
		a->wants(a->arg, inode);
	for (uint32_t k = 0; k < sink.missing_count && !e; k++)
		e = fetch_want(a->fetch, &a->missing[k], FETCH_AHEAD,
			       (struct waiter){WAITER_AHEAD, 0});
	return e;
}

static struct bytes name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

/* From one entry of a directory to the next; ERR_NOENT. */
static enum err go_on(struct ahead *a, enum order o, struct shown *s, uint32_t *passed)
{
	const struct shown from = *s;

	if (o == BY_NAME)
		return view_next(a->view, from.at, name_of(&from), s);
	for (struct inode_id id = from.id; *passed < PASSED_MAX; ++*passed) {
		enum err e = holding_next(a->view, &id);
		if (e)
			return e;
		e = view_find(a->view, id, s);
		if (e ? e != ERR_NOENT : inode_equal(s->at, from.at) && inode_equal(s->id, id))
			return e;
	}
	return ERR_NOENT;
}

static enum err window(struct ahead *a, enum order o)
{
	struct track *t = &a->tracks[o];
	enum err e = ERR_OK;
	uint64_t sum = 0;
	uint32_t passed = 0;

	t->trigger = (struct inode_id){0, 0};
	t->files = t->files ? MIN(2 * t->files, (uint32_t)AHEAD_FILES_MAX) : AHEAD_FILES;
	for (uint32_t k = 0; k < t->files && sum < a->window_bytes && !e; k++) {
		struct shown s = t->told;
		e = go_on(a, o, &s, &passed);
		if (e)
			break;
		t->told = s;
		if (s.type != TYPE_FILE)
			continue;
		e = want_file(a, s.id, &sum);
		if (inode_none(t->trigger))
			t->trigger = s.id;
	}
	return e == ERR_NOENT || e == ERR_FULL || e == ERR_NOTDIR ? ERR_OK : e;
}

static bool is_later(enum order o, const struct shown *s, const struct shown *than)
{
	return inode_equal(s->at, than->at) &&
	       (o == BY_NAME ? bytes_compare(name_of(s), name_of(than))
			     : inode_compare(s->id, than->id)) > 0;
}

static bool is_next(struct ahead *a, enum order o, const struct shown *s, const struct shown *after)
{
	const uint32_t near = o == BY_NAME ? NEAR_NAMES : NEAR_INODES;
	struct shown at = *after;
	uint32_t passed = 0;

	if (!is_later(o, s, after))
		return false;
	for (uint32_t k = 0; k < near && !go_on(a, o, &at, &passed); k++)
		if (inode_equal(at.id, s->id))
			return true;
	return false;
}

static enum err read_absent(struct ahead *a, enum order o, const struct shown *s)
{
	struct track *t = &a->tracks[o];

	if (inode_equal(s->id, t->read.id) ||
	    (is_later(o, s, &t->read) && !is_later(o, s, &t->told)))
		return ERR_OK; /* it has caught up with what is on its way */
	const bool next = is_next(a, o, s, &t->told);

	t->in_order = next ? t->in_order + 1 : 1;
	t->files = next ? t->files : 0;
	t->read = t->told = *s;
	return t->in_order >= AHEAD_AFTER ? window(a, o) : ERR_OK;
}

enum err ahead_read(struct ahead *a, const struct step *step, struct inode_id inode,
		    struct span read, uint64_t size, bool absent)
{
	const uint64_t end = read.off + read.len;
	struct shown s;

	a->wall_ms = step->wall_ms;
	if (!inode_equal(inode, a->last)) {
		a->last = inode;
		a->bytes = a->reach;
		a->reach = 0;
	}
	a->reach =
		MAX(a->reach, end < size ? MIN(end, (uint64_t)AHEAD_FILE_BYTES) : AHEAD_FILE_BYTES);
	if (read.off)
		return ERR_OK;
	enum err e = absent ? view_find(a->view, inode, &s) : ERR_OK;
	for (enum order o = 0; o < ORDERS && !e; o++)
		if (inode_equal(inode, a->tracks[o].trigger))
			e = window(a, o);
		else if (absent)
			e = read_absent(a, o, &s);
	return e == ERR_NOENT ? ERR_OK : e;
}
