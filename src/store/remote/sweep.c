// SPDX-License-Identifier: MIT
/*
 * sweep.c - rewrite sparse objects, and delete unused ones
 *
 * An object cannot get holes, so store/rewrite copies its live blocks out.  The background accepts
 * one byte copied for each byte freed.  Every flush of a quiet folder leaves a small object, and
 * these are merged when there are many.
 */
#include "store/remote/sweep.h"

#define SPARSE_ALWAYS 2
#define SPARSE_REQUESTED 16
#define SMALL_PART 8 /* of a full pack */
#define SMALL_MANY 64
#define DOWNLOADS_MAX 3 /* of one pack, if readers push it out of memory */

struct sweep sweep_begin(struct remote *r, uint32_t pack_bytes, bool requested)
{
	struct sweep s = {.sparse = requested ? SPARSE_REQUESTED : SPARSE_ALWAYS};
	uint32_t small = 0;

	for (struct usage_pack p = {0}; usage_next_remote(remote_usage(r), p.no, &p);) {
		small += p.size < pack_bytes / SMALL_PART;
		s.last = p.no;
	}
	s.small = small >= SMALL_MANY ? pack_bytes / SMALL_PART : 0;
	return s;
}

struct sweep sweep_begin_erasure(struct remote *r)
{
	struct sweep s = sweep_begin(r, 0, true);

	s.sparse = UINT32_MAX;
	return s;
}

static enum err rewrite_remote(struct remote *r, struct downloads *d, uint32_t no)
{
	struct rewrite *w = NULL;
	uint64_t copied = 0;
	enum err e = rewrite_begin(&r->folder, no, &r->stopping, &w);

	if (e)
		return e;
	for (unsigned k = 0; (e = rewrite_step(w, UINT64_MAX, &copied)) == ERR_AGAIN; k++)
		if (k == DOWNLOADS_MAX || (e = downloads_wait_pack(d, no)))
			break;
	rewrite_end(w);
	return e;
}

static bool is_worth_rewriting(const struct sweep *s, const struct usage_pack *p)
{
	const uint64_t dead = p->size - MIN(p->size, p->live);

	return dead * s->sparse >= p->size || p->size < s->small;
}

static bool must_skip(struct remote *r, struct sweep *s, uint32_t no)
{
	const bool is_indexed = remote_is_indexed(r, no);

	s->has_skipped |= !is_indexed;
	return !is_indexed;
}

enum err sweep_next(struct remote *r, struct downloads *d, struct sweep *s)
{
	struct usage_pack p = {.no = s->after};

	do
		if (!usage_next_remote(remote_usage(r), p.no, &p) || p.no > s->last)
			return ERR_NOENT;
	while (!is_worth_rewriting(s, &p) || must_skip(r, s, p.no));
	(void)offload_make_room(remote_offload(r), p.live);
	const enum err e = rewrite_remote(r, d, p.no);

	if (e && e != ERR_DAMAGED && e != ERR_AGAIN && e != ERR_NOENT)
		return e;
	s->has_skipped |= e != ERR_OK;
	s->after = p.no; /* a damaged pack stays until its blocks are repaired */
	return ERR_OK;
}

enum err sweep_delete(struct remote *r, int64_t before_ms, bool only_forget,
		      struct sweep_unused *left)
{
	const int dirfd = offload_dirfd(remote_offload(r));
	struct wr list = {0};
	enum err e = tablefile_list_unused(dirfd, &list);
	const struct tablefile_unused *unused = (void *)list.at;
	enum err refusal = ERR_OK;

	*left = (struct sweep_unused){.oldest_ms = INT64_MAX};
	for (size_t k = 0; k < list.len / sizeof(*unused); k++) {
		const bool is_due = unused[k].since_ms <= before_ms;

		if (is_due && !e && !only_forget)
			e = objects_remove(r->objects, remote_name(&unused[k].id).text,
					   REMOTE_REQUEST_MS);
		if (is_due && !e && !(e = tablefile_forget(dirfd, &unused[k].id)))
			continue;
		if (e == ERR_REFUSED) {
			refusal = e;
			e = ERR_OK;
		}
		left->bytes += unused[k].object_bytes;
		left->oldest_ms = MIN(left->oldest_ms, unused[k].since_ms);
	}
	wr_fini(&list);
	return e ? e : refusal;
}
