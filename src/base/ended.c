// SPDX-License-Identifier: MIT
/* ended.c - see ended.h */
#include "base/ended.h"
#include <stdlib.h>

#define ENTRY_BYTES 24

static struct ended *allocate(uint32_t count)
{
	struct ended *t = malloc(sizeof(*t) + count * sizeof(t->at[0]));

	if (t)
		*t = (struct ended){.refs = 1, .count = count};
	return t;
}

static struct ended *counted(const struct ended *t)
{
	return (struct ended *)(uintptr_t)t; /* NOLINT(performance-no-int-to-ptr) */
}

const struct ended *ended_ref(const struct ended *t)
{
	if (t)
		counted(t)->refs++;
	return t;
}

void ended_unref(const struct ended *t)
{
	if (t && --counted(t)->refs == 0)
		free(counted(t));
}

static int by_inc(const void *a, const void *b)
{
	return u64_compare(((const struct ended_log *)a)->inc, ((const struct ended_log *)b)->inc);
}

const struct ended_log *ended_find(const struct ended *t, uint64_t inc)
{
	const struct ended_log key = {.inc = inc};

	return t ? bsearch(&key, t->at, t->count, sizeof(key), by_inc) : NULL;
}

bool ended_has_generation(const struct ended *t, uint64_t generation)
{
	for (uint32_t k = 0; t && k < t->count; k++)
		if (t->at[k].generation == generation)
			return true;
	return false;
}

bool ended_extends(const struct ended *t, const struct ended *earlier)
{
	uint32_t same = 0;

	for (uint32_t k = 0; t && earlier && k < t->count; k++) {
		const struct ended_log *log = &t->at[k];

		if (log->generation > earlier->newest)
			continue;
		if (same == earlier->count || memcmp(log, &earlier->at[same++], sizeof(*log)) != 0)
			return false;
	}
	return !earlier || same == earlier->count;
}

const struct ended *ended_add(const struct ended *t, uint64_t generation, const struct where *logs,
			      uint32_t count)
{
	const uint32_t old = t ? t->count : 0;
	struct ended *more = allocate(old + count);

	assert(count && generation > (t ? t->newest : 0));
	if (!more)
		return NULL;
	more->newest = generation;
	for (uint32_t i = 0, k = 0; i < old || k < count;) {
		struct ended_log *to = &more->at[i + k];

		if (k == count || (i < old && t->at[i].inc < logs[k].inc)) {
			*to = t->at[i++];
			continue;
		}
		*to = (struct ended_log){logs[k].inc, logs[k].seq, generation};
		k++;
	}
	return more;
}

void ended_encode(struct wr *w, const struct ended *t)
{
	for (uint32_t k = 0; t && k < t->count; k++) {
		wr_u64(w, t->at[k].inc);
		wr_u64(w, t->at[k].seq);
		wr_u64(w, t->at[k].generation);
	}
}

static bool read_logs(struct rd *r, struct ended *t)
{
	uint64_t previous = ENDED_MARK;

	for (uint32_t k = 0; k < t->count; k++) {
		struct ended_log *log = &t->at[k];

		log->inc = rd_u64(r);
		log->seq = rd_u64(r);
		log->generation = rd_u64(r);
		if (log->inc <= previous || !log->seq || !log->generation ||
		    log->generation > ENDED_GENERATION_MAX)
			return false;
		previous = log->inc;
		t->newest = MAX(t->newest, log->generation);
	}
	return true;
}

enum err ended_decode(struct rd *r, const struct ended **ret)
{
	const size_t count = rd_left(r) / ENTRY_BYTES;

	*ret = NULL;
	if (r->bad || rd_left(r) % ENTRY_BYTES || count > ENDED_LOGS_MAX)
		return fail(ERR_MALFORMED);
	if (!count)
		return ERR_OK;
	struct ended *t = allocate((uint32_t)count);

	if (!t)
		return fail(ERR_NOMEM);
	if (!read_logs(r, t)) {
		free(t);
		return fail(ERR_MALFORMED);
	}
	*ret = t;
	return ERR_OK;
}
