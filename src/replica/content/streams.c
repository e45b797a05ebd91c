// SPDX-License-Identifier: MIT
/* streams.c - see streams.h */
#include "replica/content/streams.h"

#define IDLE_READS 64 /* of other streams, after which a stream counts as abandoned */

static void cancel(struct stream *s, struct fetch *fetch)
{
	if (!s->reader)
		return;
	fetch_cancel_ahead(fetch, s->reader);
	pattern_restart(&s->pattern);
	s->reader = 0;
}

void streams_cancel(struct streams *all, struct fetch *fetch)
{
	for (size_t k = 0; k < STREAMS_MAX; k++)
		cancel(&all->at[k], fetch);
}

/* Return the index of the stream that a read continues, or STREAMS_MAX.  An older stream without
 * read-ahead must match exactly, or random reads would often seem to be sequential. */
static size_t find(const struct streams *all, struct span read)
{
	for (size_t k = 0; k < STREAMS_MAX; k++) {
		const struct pattern *p = &all->at[k].pattern;
		const bool touches = p->high && read.off >= p->low && read.off <= p->high;

		if ((!k || touches || p->window > PATTERN_NEAR) && pattern_continues(p, read))
			return k;
	}
	return STREAMS_MAX;
}

uint32_t streams_read(struct streams *all, struct fetch *fetch, struct span read, uint64_t size,
		      struct span ret[PATTERN_STRIDES_MAX])
{
	if (read.off >= size)
		return 0;
	const size_t found = find(all, read);
	const bool is_seek = found == STREAMS_MAX;
	struct stream s = all->at[is_seek ? 0 : found];
	const uint32_t count = pattern_read(&s.pattern, read, size, ret);

	if (is_seek) {
		if (s.pattern.strides) /* the seek was predicted, so the requests stay useful */
			all->at[0].reader = 0;
		else
			s.reader = 0;
		streams_cancel(all, fetch);
	}
	if (count && !s.reader)
		s.reader = fetch_new_reader(fetch);
	s.idle = 0;
	memmove(all->at + 1, all->at, (found - is_seek) * sizeof(s));
	all->at[0] = s;
	for (size_t k = 1; k < STREAMS_MAX; k++)
		if (++all->at[k].idle == IDLE_READS)
			cancel(&all->at[k], fetch);
	return count;
}
