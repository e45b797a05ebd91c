// SPDX-License-Identifier: MIT
/*
 * log_meant.c - which bundle is meant by a number, if its log has forked since
 *
 * One number may then stand for several bundles: the one in the log, or one in each branch.
 *
 * Who removes a device, or lets its changes go on, says how many bundles of each log that is about.
 * Where the log turns out to have forked before the last of them, it must be known which branch was
 * meant: else what its author had seen is cut off, and what somebody has decided about one branch
 * would hold for another.  Bundles tell that by tags; a vector of the roster has marks, which are
 * the same among its entries (codec/member.h).
 */
#include "codec/member.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_impl.h"

#define TOLD_MAX 1024 /* logs; of more no tags are told, for a record of the roster is small */

/* Whether i lies behind inc as the forks known by now say: there may be new ones. */
static bool still_behind(const struct log *l, const struct log_inc *i, uint64_t inc)
{
	for (; i->inc != inc; i = log_inc_of(l, i->trunk.inc)) {
		const struct log_fork *f = log_fork_of(l, i->trunk.inc);
		if (!f || f->at.seq != i->trunk.seq)
			return false;
		if (f->at.inc == inc)
			return true;
	}
	return true;
}

/* The number in i of what is in.seq of in.inc, if i lies behind that; else 0. */
static uint64_t number_in(const struct log *l, const struct log_inc *i, struct where in)
{
	for (; i && i->inc != in.inc; i = log_inc_of(l, i->trunk.inc)) {
		if (i->trunk.seq >= in.seq)
			return 0;
		in.seq -= i->trunk.seq;
		if (i->trunk.inc == in.inc) /* which is not known if it forked at its first */
			return in.seq;
	}
	return i ? in.seq : 0;
}

bool log_meant_next(const struct log *l, struct where in, uint32_t *k, struct where *ret)
{
	while (*k < l->incs_count) {
		const struct log_inc *i = &l->incs[(*k)++];
		*ret = (struct where){i->inc, number_in(l, i, in)};
		if (ret->seq && ret->seq <= i->seq && still_behind(l, i, in.inc))
			return true;
	}
	return false;
}

/* ---- vectors of the roster ---- */

enum err log_meant_tell(struct log *l, struct vector **vec)
{
	struct vector *all = vector_ref(*vec);

	for (uint32_t k = 0; *vec && (*vec)->count <= TOLD_MAX && k < (*vec)->count; k++) {
		const struct bundle_tag tag = log_tag(l, (*vec)->at[k]);
		const struct where mark = member_mark(&tag);
		struct vector *more = vector_with(all, mark.inc, mark.seq);
		vector_unref(all);
		all = more;
		if (!all)
			return fail(ERR_NOMEM);
	}
	vector_unref(*vec);
	*vec = all;
	return ERR_OK;
}

static bool tells(const struct vector *vec)
{
	return vec && vec->count && member_is_mark(vec->at[vec->count - 1].inc);
}

static bool names(struct log *l, const struct vector *vec, struct where in)
{
	const struct bundle_tag tag = log_tag(l, in);
	const struct where mark = member_mark(&tag);

	return vector_get(vec, mark.inc) == mark.seq;
}

/* Where the bundle stands that vec means by in; if that is not here, what is sure to lie before it.
 */
static struct where meant(struct log *l, const struct vector *vec, struct where in)
{
	const struct log_inc *i = log_inc_of(l, in.inc);
	const struct log_fork *f = log_fork_of(l, in.inc);
	struct where there;

	if (i && in.seq <= i->seq && names(l, vec, in))
		return in;
	for (uint32_t k = 0; f && log_meant_next(l, in, &k, &there);)
		if (names(l, vec, there))
			return there;
	if (f)
		in.seq = MIN(in.seq, f->at.seq);
	else if (i && in.seq <= i->seq)
		in.seq = 0; /* another has its place, of a fork that will be found */
	return in;
}

bool log_meant_is_missing(struct log *l, const struct vector *vec, uint64_t inc)
{
	const struct where in = {inc, vector_get(vec, inc)};
	struct where there;

	if (!in.seq || !tells(vec) || log_base_has(l, in))
		return false;
	for (uint32_t k = 0; log_meant_next(l, in, &k, &there);)
		if (names(l, vec, there))
			return false;
	return true;
}

/* How much of inc whoever has seen that bundle has seen, by the logs that its own branches off. */
static uint64_t part_of(const struct log *l, uint64_t inc, struct where in)
{
	while (in.inc != inc) {
		const struct log_inc *i = log_inc_of(l, in.inc);
		if (!i || !i->trunk.inc)
			return 0;
		in = i->trunk;
	}
	return in.seq;
}

uint64_t log_meant(struct log *l, const struct vector *vec, uint64_t inc)
{
	uint64_t most = 0;

	if (!tells(vec))
		return vector_get(vec, inc);
	for (uint64_t of = inc; of;) {
		const struct log_inc *i = log_inc_of(l, of);
		const struct where said = {of, vector_get(vec, of)};
		if (said.seq)
			most = MAX(most, part_of(l, inc, meant(l, vec, said)));
		of = i ? i->trunk.inc : 0;
	}
	return most;
}
