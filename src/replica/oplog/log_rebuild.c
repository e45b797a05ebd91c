// SPDX-License-Identifier: MIT
/*
 * log_rebuild.c - see log_rebuild.h
 *
 * Forks, split lives and repeated records change the meaning of bundles that came before they were
 * found.  The second log therefore starts with those that the live log knows, and with the
 * predecessors of the logs that repeat a record.  If it finds more, or never gets a bundle that
 * was said to repeat a record, it is unsettled at the end, and another rebuild follows.
 */
#include "replica/oplog/log_rebuild.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_ended.h"
#include "replica/oplog/log_impl.h"

#define AGAIN_KEY_BUNDLE 17 /* offset of the bundle in a key of TABLE_AGAIN */

#define EXCHANGE(a, b)                                                                             \
	do {                                                                                       \
		typeof(a) *first = &(a), *second = &(b), former = *first;                          \
		*first = *second;                                                                  \
		*second = former;                                                                  \
	} while (0)

static const uint8_t fork_rows[] = {TABLE_STATE, STATE_FORK};
static const uint8_t repetitions[] = {TABLE_AGAIN};

static enum err delete_row(void *from, struct bytes key, struct bytes value)
{
	(void)value;
	return kv_del(from, key);
}

static enum err copy_row(void *to, struct bytes key, struct bytes value)
{
	struct wr copy = {0}; /* both sets of tables are in one kv, which has lent the value */

	wr_bytes(&copy, value);
	const enum err e = copy.bad ? fail(ERR_NOMEM) : kv_put(to, key, wr_view(&copy));

	wr_fini(&copy);
	return e;
}

static struct where repeating_bundle(struct bytes key)
{
	const uint8_t *at = key.at + AGAIN_KEY_BUNDLE;

	return (struct where){bytes_get_be64(at), bytes_get_be64(at + sizeof(uint64_t))};
}

static enum err copy_repetition(void *log, struct bytes key, struct bytes value)
{
	struct log *next = log;

	(void)value;
	if (!log_accepts(next, repeating_bundle(key)))
		return ERR_OK;
	next->again = true;
	return kv_put(next->kv, key, bytes_text(""));
}

/*
 * Delete a copied row if the replay has not found its bundle, because a load has dropped it or a
 * fork has renamed it.  Otherwise the records of that log, which may use the number again, would
 * seem to have seen the repeated record.  The replay has used the row, so it must be repeated.
 */
static enum err drop_stale_repetition(void *log, struct bytes key, struct bytes value)
{
	struct log *next = log;
	const struct where in = repeating_bundle(key);
	const struct log_inc *i = log_inc_of(next, in.inc);

	if (i && in.seq <= i->seq)
		return ERR_OK;
	enum err e = kv_get(next->kv, key, &value);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	next->stray = true;
	e = kv_del(next->kv, key);
	return e ? e : view_note_stray(next->view);
}

static enum err copy_forks(struct log *next, const struct log *live)
{
	next->forks = calloc(MAX(live->forks_count, 1u), sizeof(*next->forks));
	next->splits = calloc(MAX(live->splits_count, 1u), sizeof(*next->splits));
	if (!next->forks || !next->splits)
		return fail(ERR_NOMEM);
	for (; next->forks_count < live->forks_count; next->forks_count++) {
		struct log_fork *f = &next->forks[next->forks_count];

		*f = live->forks[next->forks_count];
		if (!vector_get(live->base.cut, f->mine))
			f->mine = 0; /* the replay finds it again */
	}
	for (; next->splits_count < live->splits_count; next->splits_count++)
		next->splits[next->splits_count] = live->splits[next->splits_count];
	return kv_each(live->kv, BYTES_OF(fork_rows), copy_row, next->kv);
}

bool log_rebuild_may_serve(const struct log *live)
{
	return !live->partial && !live->is_misjudged && !live->base.is_unfit;
}

enum err log_rebuild_begin(struct log *next, const struct log *live)
{
	next->rebuilding = true;
	next->live = live;
	next->base.was_set = live->base.was_set;
	next->limited = live->limited;
	next->settled = live->settled;
	next->own_top = vector_ref(live->own_top);
	next->own_branch = live->own_branch;
	next->doubt = live->doubt;
	next->doubt_back = live->doubt_back;
	enum err e = log_accept_targets(live, &next->targets);

	if (!e)
		e = log_ended_set_table(next, live->ended);
	if (!e)
		e = copy_forks(next, live);
	if (!e)
		e = log_base_watch(next, live->base.watched, live->base.watched_seen);
	if (!e)
		e = kv_each(live->kv, BYTES_OF(repetitions), copy_repetition, next);
	for (uint32_t k = 0; !e && next->again && k < live->incs_count; k++)
		e = log_incs_expect(next, live->incs[k].inc, live->incs[k].follows);
	return e;
}

/* Return true if two sets of targets accept the same of the bundles that a log holds. */
static bool targets_agree(const struct targets *then, const struct targets *now,
			  const struct log_inc *i)
{
	const uint64_t seq = log_accept_target(now, i->inc)->seq;
	const struct target *former = log_accept_target(then, i->inc);

	/* A limit on a later incarnation would be applied with what is known halfway through. */
	if (!former)
		return seq == UINT64_MAX;
	return MIN(former->seq, i->seq) == MIN(seq, i->seq);
}

enum err log_rebuild_check(const struct log *next, const struct log *live)
{
	struct targets now;
	const enum err e = log_accept_targets(live, &now);

	if (e)
		return e;
	bool agree = now.own_ended == next->targets.own_ended;

	for (uint32_t k = 0; agree && k < live->incs_count; k++)
		agree = targets_agree(&next->targets, &now, &live->incs[k]);
	free(now.at);
	return agree ? ERR_OK : ERR_STALE;
}

enum err log_rebuild_end(struct log *next, struct log *live)
{
	next->rebuilding = false;
	next->live = NULL;
	free(next->targets.at);
	next->targets = (struct targets){0};
	enum err e = log_split_rebuilt(next);

	if (!e)
		e = log_incs_end_replay(next);
	if (!e)
		e = kv_each(live->kv, BYTES_OF(repetitions), drop_stale_repetition, next);
	if (!e)
		e = kv_each(live->kv, BYTES_OF(fork_rows), delete_row, live->kv);
	return e ? e : kv_each(next->kv, BYTES_OF(fork_rows), copy_row, live->kv);
}

/* Exchange the members that do not follow from the journal. */
static void exchange_own_state(struct log *a, struct log *b)
{
	EXCHANGE(a->kv, b->kv);
	EXCHANGE(a->view, b->view);
	EXCHANGE(a->rules, b->rules);
	EXCHANGE(a->life, b->life);
	EXCHANGE(a->common_floor, b->common_floor);
	EXCHANGE(a->own_top, b->own_top);
	EXCHANGE(a->waiting, b->waiting);
	EXCHANGE(a->waiting_count, b->waiting_count);
	EXCHANGE(a->waiting_room, b->waiting_room);
	EXCHANGE(a->waiting_bytes, b->waiting_bytes);
	EXCHANGE(a->crowded, b->crowded);
	EXCHANGE(a->refused, b->refused);
	EXCHANGE(a->refused_news, b->refused_news);
}

void log_rebuild_swap(struct log *next, struct log *live)
{
	next->records += live->records;
	if (!next->doubting) {
		next->doubting = live->doubting;
		next->doubt = live->doubt;
		next->doubt_back = live->doubt_back;
	}
	EXCHANGE(*next, *live);
	exchange_own_state(next, live);
	log_ended_fold(live);
}

static bool is_proved(const struct log *l, const struct log_fork *f)
{
	uint32_t branches = 0;

	for (const struct log_inc *i = l->incs; i < l->incs + l->incs_count; i++) {
		if (i->trunk.inc != f->at.inc || !i->seq)
			continue;
		if (++branches == 2 || log_base_has(l, (struct where){i->inc, 1}))
			return true;
	}
	return false;
}

enum err log_rebuild_drop_unproved_forks(struct log *live)
{
	enum err e = ERR_OK;

	for (uint32_t k = live->forks_count; k-- > 0 && !e;)
		if (!is_proved(live, &live->forks[k]))
			e = log_fork_drop(live, k);
	return e;
}
