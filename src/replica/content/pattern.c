// SPDX-License-Identifier: MIT
/* pattern.c - see pattern.h */
#include "replica/content/pattern.h"
#include <assert.h>

static uint64_t distance(int64_t a, int64_t b)
{
	return a > b ? (uint64_t)a - (uint64_t)b : (uint64_t)b - (uint64_t)a;
}

/* Runs like the last, 2, 4, 8 ... of them.  The kernel rounds: strides are only about equal. */
static uint32_t leap(struct pattern *p, struct span read, uint64_t size, struct span *ret)
{
	const int64_t stride = (int64_t)read.off - (int64_t)p->begin;
	const uint64_t before = p->begin - p->low,
		       len = MIN(p->high - p->low, (uint64_t)PATTERN_NEAR * 2);
	const bool alike = p->high && distance(stride, p->stride) <= PATTERN_NEAR / 4 && p->stride;
	uint32_t count = 0;

	*p = (struct pattern){.begin = read.off,
			      .low = read.off,
			      .high = read.off + read.len,
			      .done = read.off + read.len,
			      .stride = p->high ? stride : 0,
			      .strides = alike ? MIN(p->strides + 1, 5u) : 0,
			      .foreseen = alike && p->foreseen ? p->foreseen - 1 : 0};
	static_assert(PATTERN_STRIDES_MAX == 1 << 5, "so many at most");
	for (; alike && p->foreseen < 1u << p->strides; p->foreseen++) {
		int64_t at;
		if (__builtin_mul_overflow(stride, (int64_t)p->foreseen + 1, &at) ||
		    __builtin_add_overflow(at, (int64_t)read.off - (int64_t)before, &at) ||
		    at >= (int64_t)size || at <= -(int64_t)len)
			break;
		const uint64_t from = (uint64_t)MAX(at, (int64_t)0);
		ret[count++] = (struct span){from, MIN((uint64_t)at + len, size) - from};
	}
	return count;
}

static bool is_repeated(const struct pattern *p, struct span read)
{
	return read.off >= p->low && read.off + read.len <= p->high;
}

bool pattern_continues(const struct pattern *p, struct span read)
{
	/* The kernel sends several requests at once, and one that was parked comes again behind
	 * later ones: a little out of order is in order. */
	const uint64_t near = PATTERN_NEAR + (p->window > PATTERN_NEAR ? 2 * read.len : 0);

	return is_repeated(p, read) ||
	       (read.off <= p->high + near && read.off + read.len + PATTERN_NEAR >= p->high &&
		read.off + PATTERN_NEAR >= p->low);
}

uint32_t pattern_read(struct pattern *p, struct span read, uint64_t size,
		      struct span ret[PATTERN_STRIDES_MAX])
{
	if (read.off >= size || is_repeated(p, read))
		return 0;
	if (!pattern_continues(p, read))
		return leap(p, read, size, ret);
	p->low = MIN(p->low, read.off);
	if (read.off + read.len <= p->high)
		return 0;
	p->high = read.off + read.len;
	if (!p->window || (p->high < PATTERN_HEADER && size > PATTERN_NEAR)) {
		p->window = PATTERN_NEAR;
		p->done = p->high;
		return 0;
	}
	const uint64_t from = MAX(p->done, p->high), to = MIN(size, p->high + p->window);
	if (from >= to || (to < size && to - from < p->window / 4))
		return 0;
	p->window = MIN((uint64_t)PATTERN_WINDOW_MAX, MAX(p->window, 4 * (p->high - p->low)));
	p->done = to;
	ret[0] = (struct span){from, to - from};
	return 1;
}

void pattern_restart(struct pattern *p)
{
	p->done = p->high;
	p->window = MIN(p->window, (uint64_t)PATTERN_NEAR * 4);
	p->foreseen = 0;
}

void pattern_again_from(struct pattern *p, uint64_t off)
{
	p->done = MIN(p->done, off);
}
