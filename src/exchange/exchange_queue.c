// SPDX-License-Identifier: MIT
/* exchange_queue.c - see exchange_queue.h */
#include "exchange/exchange_queue.h"
#include "base/cleanup.h"
#include "base/room.h"
#include "replica/special/repo.h"
#include <stdio.h>

/* A checkout writes HEAD last, so a change also waits a while for the end of its burst. */
constexpr uint64_t QUIET_USEC = 300'000;
constexpr uint64_t BURST_USEC = 3'000'000;
constexpr unsigned BACKOFF_DOUBLINGS = 3;
constexpr uint64_t RETRY_USEC_PER_PATH = 10'000; /* Many stuck paths must not keep a core busy. */
constexpr uint64_t RETRY_REST_FACTOR = 10; /* nor may slow failures delay the other paths */
constexpr unsigned DEFERRED_SAVES_MAX = 3; /* A file that is saved all the time must cross too. */

struct closing { /* of a changed file */
	enum exchange_side side;
	uint64_t saved; /* 0 if neither side has such a file */
};

struct exchange_visit {
	char *path;
	struct closing closing; /* when the sweep began */
};

void exchange_queue_init(struct exchange_queue *q, struct exchange_ops ops,
			 struct exchange_files files)
{
	*q = (struct exchange_queue){.ops = ops, .pending = exchange_tree_need(map_new())};
	exchange_base_init(&q->trees.base);
	q->trees.released = exchange_tree_need(map_new());
	q->trees.foreign = exchange_tree_need(map_new());
	q->trees.git = exchange_git_new(files, &q->trees.base);
	for (size_t s = 0; s < EXCHANGE_SIDES; s++) {
		q->trees.side[s] = exchange_tree_need(map_new());
		q->trees.places[s] = exchange_tree_need(map_new());
		q->held[s] = exchange_tree_need(map_new());
	}
}

static void end_sweep(struct exchange_queue *q)
{
	for (uint32_t i = 0; i < q->sweep.count; i++)
		free(q->sweep.visits[i].path);
	free(q->sweep.visits);
	q->sweep = (typeof(q->sweep)){};
}

void exchange_queue_fini(struct exchange_queue *q)
{
	end_sweep(q);
	exchange_git_free(q->trees.git);
	exchange_base_fini(&q->trees.base);
	map_free(q->trees.released);
	map_free(q->trees.foreign);
	map_free(q->pending);
	for (size_t s = 0; s < EXCHANGE_SIDES; s++) {
		map_free(q->trees.side[s]);
		map_free(q->trees.places[s]);
		map_free(q->held[s]);
	}
}

/* ---- changes ---- */

struct exchange_pending exchange_queue_pending(struct bytes value)
{
	struct exchange_pending p;

	assert(value.len == sizeof(p));
	memcpy(&p, value.at, sizeof(p));
	return p;
}

static struct exchange_pending get_pending(const struct exchange_queue *q, struct bytes path,
					   uint64_t now_usec)
{
	struct bytes value;

	if (map_get(q->pending, path, &value))
		return exchange_queue_pending(value);
	return (struct exchange_pending){.since_usec = q->cause_usec ? q->cause_usec : now_usec,
					 .due_usec = now_usec};
}

static void put_pending(struct exchange_queue *q, struct bytes path,
			const struct exchange_pending *p)
{
	exchange_tree_store(q->pending, path, (struct bytes){(const uint8_t *)p, sizeof(*p)});
}

/* Return true if a change from old to entry must settle for the full time. */
static bool restarts_wait(const struct exchange_pending *p, const struct exchange_entry *old,
			  const struct exchange_entry *entry, const struct exchange_entry *base)
{
	if (old->type && !entry->type) /* A save may remove a held-back file for a moment. */
		return true;
	if (exchange_plan_is_unchanged(entry, base))
		return false;
	if (!p->is_change) /* It is the first change since the last action. */
		return true;
	if (!old->type && entry->type) /* The entry has appeared. */
		return true;
	if (!base->type &&
	    exchange_tree_is_unsaved(old)) /* A new file has got its first version. */
		return true;
	return false; /* Otherwise a file that is saved all the time would never cross. */
}

static struct closing closing_of(const struct exchange_queue *q, struct bytes path)
{
	const struct exchange_pair base = exchange_base_get(&q->trees.base, path);

	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++) {
		const struct exchange_entry e = exchange_tree_get(q->trees.side[side], path);

		if (e.saved && !exchange_plan_is_unchanged(&e, &base.side[side]))
			return (struct closing){side, e.saved};
	}
	return (struct closing){};
}

/* Keep the sweep from copying the files that were closed after one that it leaves out. */
static void lower_horizon(struct exchange_queue *q, struct bytes path,
			  const struct exchange_pending *p)
{
	const struct closing closing = closing_of(q, path);
	struct exchange_horizon *horizon = &q->sweep.horizons[closing.side];

	if (!closing.saved)
		return;
	if (p->failures) /* A file that cannot cross blocks no other. */
		return;
	if (!horizon->saved || closing.saved < horizon->saved)
		*horizon = (struct exchange_horizon){closing.saved, p->due_usec};
}

/* Queue a path whose entry has changed from old to what the tree now has. */
static void mark(struct exchange_queue *q, enum exchange_side side, struct bytes path,
		 const struct exchange_entry *old, uint64_t now_usec)
{
	const struct exchange_entry entry = exchange_tree_get(q->trees.side[side], path);
	const struct exchange_entry base = exchange_base_get(&q->trees.base, path).side[side];
	const bool is_change = !exchange_plan_is_unchanged(&entry, &base);
	struct exchange_pending p = get_pending(q, path, now_usec);

	if (restarts_wait(&p, old, &entry, &base))
		p.due_usec = now_usec + EXCHANGE_SETTLE_USEC;
	else
		p.due_usec = MIN(p.due_usec, now_usec + EXCHANGE_SETTLE_USEC);
	if (is_change)
		q->changed_usec = now_usec;
	p.is_change |= is_change;
	put_pending(q, path, &p);
	if (q->sweep.count)
		lower_horizon(q, path, &p);
}

static void remove_below(struct exchange_queue *q, enum exchange_side side, struct bytes dir,
			 uint64_t now_usec)
{
	auto_exchange_walk below = {q->trees.side[side], .dir = dir};

	while (exchange_tree_walk(&below)) {
		const struct bytes path = bytes_text(below.path);
		const struct exchange_entry old = exchange_tree_get(below.map, path);

		(void)map_del(q->trees.side[side], path);
		exchange_move_index(&q->trees, side, path, &old, &(struct exchange_entry){});
		mark(q, side, path, &old, now_usec);
	}
}

void exchange_queue_reset(struct exchange_queue *q, enum exchange_side side, uint64_t now_usec)
{
	auto_exchange_walk known = {q->trees.base.pairs, .dir = bytes_text("")};

	remove_below(q, side, bytes_text(""), now_usec);
	while (exchange_tree_walk(&known))
		mark(q, side, bytes_text(known.path), &(struct exchange_entry){}, now_usec);
}

static bool is_same_entry(const struct exchange_entry *a, const struct exchange_entry *b)
{
	if (!exchange_base_equal(&(struct exchange_pair){{*a}}, &(struct exchange_pair){{*b}}))
		return false;
	return strcmp(a->stamp, b->stamp) == 0;
}

/* Examine the held paths of a side again that are at or below a path. */
static void review_if_held(struct exchange_queue *q, enum exchange_side side, struct bytes path,
			   uint64_t now_usec)
{
	auto_exchange_walk below = {q->held[side], .dir = path};
	struct bytes unused;

	if (map_get(q->held[side], path, &unused))
		exchange_queue_review(q, side, path, now_usec);
	while (exchange_tree_walk(&below))
		exchange_queue_review(q, side, bytes_text(below.path), now_usec);
}

bool exchange_queue_update(struct exchange_queue *q, enum exchange_side side, struct bytes path,
			   const struct exchange_entry *entry, uint64_t now_usec)
{
	struct map *tree = q->trees.side[side];
	const struct exchange_entry old = exchange_tree_get(tree, path);

	if (path.len && exchange_tree_get(tree, exchange_tree_parent(path)).type != EXCHANGE_DIR)
		return false;
	if (is_same_entry(&old, entry))
		return true;
	exchange_tree_put(tree, path, entry);
	if (!path.len)
		return true;
	exchange_move_index(&q->trees, side, path, &old, entry);
	if (old.type == EXCHANGE_DIR &&
	    (entry->type != old.type || !inode_equal(old.id, entry->id)))
		remove_below(q, side, path, now_usec);
	mark(q, side, path, &old, now_usec);
	/* The old entry may have been why the other side's entries below it were held back. */
	if (old.type && old.type != EXCHANGE_FILE && !inode_equal(old.id, entry->id))
		review_if_held(q, exchange_tree_other(side), path, now_usec);
	if (old.type && !entry->type && repo_is_git_entry(exchange_tree_name(path)))
		for (enum exchange_side each = 0; each < EXCHANGE_SIDES; each++)
			review_if_held(q, each, exchange_tree_parent(path), now_usec);
	return true;
}

static void mark_as_is(struct exchange_queue *q, enum exchange_side side, struct bytes path,
		       uint64_t now_usec)
{
	const struct exchange_entry entry = exchange_tree_get(q->trees.side[side], path);

	mark(q, side, path, &entry, now_usec);
}

void exchange_queue_review(struct exchange_queue *q, enum exchange_side side, struct bytes path,
			   uint64_t now_usec)
{
	auto_exchange_walk below = {q->trees.side[side], .dir = path};

	if (path.len)
		mark_as_is(q, side, path, now_usec);
	while (exchange_tree_walk(&below))
		mark_as_is(q, side, bytes_text(below.path), now_usec);
}

void exchange_queue_review_reasons(struct exchange_queue *q, uint64_t now_usec)
{
	auto_exchange_walk held = {q->held[EXCHANGE_OURS], .dir = bytes_text("")};

	while (exchange_tree_walk(&held))
		mark_as_is(q, EXCHANGE_OURS, bytes_text(held.path), now_usec);
}

void exchange_queue_retry(struct exchange_queue *q, uint64_t now_usec)
{
	auto_exchange_walk all = {q->pending, .dir = bytes_text("")};

	while (exchange_tree_walk(&all)) {
		struct exchange_pending p = get_pending(q, bytes_text(all.path), now_usec);

		if (!exchange_queue_is_stuck(&p))
			continue;
		p.failures = 1;
		p.due_usec = MIN(p.due_usec, now_usec + EXCHANGE_SETTLE_USEC);
		put_pending(q, bytes_text(all.path), &p);
	}
}

bool exchange_queue_has_caught_up(const struct exchange_queue *q, uint64_t usec)
{
	struct bytes path = bytes_text(""), value;

	while (map_next(q->pending, path, true, &path, &value)) {
		const struct exchange_pending p = exchange_queue_pending(value);

		if (p.since_usec <= usec && !exchange_queue_is_stuck(&p))
			return false;
	}
	return true;
}

/* ---- one path ---- */

static bool is_below_held(const struct map *held, struct bytes path)
{
	struct bytes unused;

	while ((path = exchange_tree_parent(path)).len)
		if (map_get(held, path, &unused))
			return true;
	return false;
}

/* Keep the lists of held paths current.  why is EXCHANGE_PUBLIC if the path is not held. */
static void list_held(struct exchange_queue *q, struct bytes path, enum exchange_privacy why)
{
	for (size_t s = 0; s < EXCHANGE_SIDES; s++) {
		struct bytes old;

		if (!why || why == EXCHANGE_IS_NOTICE ||
		    !exchange_tree_get(q->trees.side[s], path).type ||
		    is_below_held(q->held[s], path)) {
			q->held_changes += map_del(q->held[s], path);
		} else if (!map_get(q->held[s], path, &old) || old.at[0] != why) {
			exchange_tree_store(q->held[s], path, (struct bytes){&(uint8_t){why}, 1});
			q->held_changes++;
		}
	}
}

static void hold(struct exchange_queue *q, const struct exchange_action *a)
{
	auto_exchange_walk below = {q->trees.base.pairs, .dir = a->path};

	exchange_private_remember(&q->trees, a->path, a->privacy);
	exchange_plan_record(&q->trees, a, (struct inode_id){});
	while (exchange_tree_walk(&below)) /* The directory has only now become private. */
		mark_as_is(q, EXCHANGE_OURS, bytes_text(below.path), q->sweep.began_usec);
}

static void postpone(struct exchange_queue *q, struct bytes path, enum exchange_side to,
		     const char *why, uint64_t began_usec)
{
	const uint64_t now = q->ops.now_usec(q->ops.arg);
	struct exchange_pending p = get_pending(q, path, now);
	uint64_t rest = EXCHANGE_SETTLE_USEC << MIN(p.failures, BACKOFF_DOUBLINGS);

	if (p.failures)
		rest += map_count(q->pending) * RETRY_USEC_PER_PATH;
	p.due_usec = now + MAX(rest, (now - began_usec) * RETRY_REST_FACTOR);
	p.failures++;
	p.to = to;
	(void)snprintf(p.why, sizeof(p.why), "%s", why);
	put_pending(q, path, &p);
}

/* Keep our ignore rules if his change is about to replace, move or add a .gitignore. */
static bool keep_rules(struct exchange_queue *q, const struct exchange_action *a)
{
	const struct bytes paths[] = {a->path, a->from};

	if (a->to != EXCHANGE_OURS || a->verb == EXCHANGE_SET)
		return true;
	for (size_t i = 0; i < ARRAY_LEN(paths); i++)
		if (paths[i].len &&
		    bytes_equal(exchange_tree_name(paths[i]), bytes_text(EXCHANGE_GIT_IGNORE)) &&
		    !exchange_git_keep_rules(q->trees.git, exchange_tree_parent(paths[i])))
			return false;
	return true;
}

/* Note the private entries of a directory that he is about to move.  Nothing may have judged them
 * yet, and at its new path git's index may list their names. */
static bool keep_holds(struct exchange_queue *q, const struct exchange_action *a)
{
	auto_exchange_walk below = {q->trees.side[EXCHANGE_OURS], .dir = a->from};

	if (a->to != EXCHANGE_OURS)
		return true;
	if (a->verb != EXCHANGE_RENAME)
		return true;
	while (exchange_tree_walk(&below)) {
		const struct bytes path = bytes_text(below.path);
		const enum exchange_privacy why = exchange_private_judge(&q->trees, path);

		if (why == EXCHANGE_UNDECIDED)
			return false;
		exchange_private_remember(&q->trees, path, why);
	}
	return true;
}

static const char *const wait_texts[] = {
	[EXCHANGE_AWAITS_SAVE] = "the file is still being written",
	[EXCHANGE_AWAITS_RULES] = "the ignore rules or git's index cannot be read",
	[EXCHANGE_AWAITS_OTHER_PATH] = "it waits for a path above or below it",
};

/* If our file has the contents of its base, make it the base.  That version may have expired. */
static bool rebase(struct exchange_queue *q, const struct exchange_action *a)
{
	struct exchange_pair base = exchange_base_get(&q->trees.base, a->path);
	struct exchange_entry *was = &base.side[EXCHANGE_OURS];
	const uint16_t mode = was->mode;
	char unused[EXCHANGE_WHY];

	assert(a->to == EXCHANGE_THEIRS);
	was->file = was->id;
	if (q->ops.is_equal(q->ops.arg, &a->source, EXCHANGE_OURS, was, unused) != EXCHANGE_YES)
		return false;
	*was = a->source;
	was->mode = mode;
	exchange_base_put(&q->trees.base, a->path, &base);
	return true;
}

static enum exchange_answer compare(struct exchange_queue *q, const struct exchange_action *a,
				    char why[EXCHANGE_WHY])
{
	const bool is_inward = a->to == EXCHANGE_OURS;

	return q->ops.is_equal(q->ops.arg, is_inward ? &a->target : &a->source, EXCHANGE_THEIRS,
			       is_inward ? &a->source : &a->target, why);
}

static bool execute(struct exchange_queue *q, struct exchange_action *a, char why[EXCHANGE_WHY])
{
	if (a->compares_base && rebase(q, a))
		return true;
	const enum exchange_answer is_equal = a->compares ? compare(q, a, why) : EXCHANGE_NO;
	struct inode_id created = {};

	if (is_equal == EXCHANGE_YES)
		exchange_base_put(&q->trees.base, a->path, &a->base_if_equal);
	if (is_equal != EXCHANGE_NO)
		return is_equal == EXCHANGE_YES;
	if (!keep_rules(q, a)) {
		(void)snprintf(why, EXCHANGE_WHY,
			       "the rules that it replaces cannot be read or kept");
		return false;
	}
	if (!keep_holds(q, a)) {
		(void)snprintf(why, EXCHANGE_WHY, "%s", wait_texts[EXCHANGE_AWAITS_RULES]);
		return false;
	}
	const struct exchange_pair before = exchange_base_get(&q->trees.base, a->path);

	if (exchange_plan_is_recorded_first(a))
		exchange_plan_record(&q->trees, a, created);
	if (!q->ops.execute(q->ops.arg, a, &created, why)) {
		exchange_base_put(&q->trees.base, a->path, &before);
		return false;
	}
	exchange_plan_record(&q->trees, a, created);
	return true;
}

/* The next change of the path must settle again, or a busy file would be copied without end. */
static void note_success(struct exchange_queue *q, const struct exchange_action *a,
			 uint64_t began_usec)
{
	const struct exchange_pending old = get_pending(q, a->path, began_usec);
	const bool has_sequel = a->verb != EXCHANGE_CREATE && a->verb != EXCHANGE_REPLACE &&
				a->verb != EXCHANGE_SET;

	put_pending(
		q, a->path,
		&(struct exchange_pending){.since_usec = has_sequel ? old.since_usec : began_usec,
					   .due_usec = old.due_usec});
	if (a->verb == EXCHANGE_CLASH)
		q->cause_usec = old.since_usec;
}

/* Examine the paths to which an action has moved the base.  Neither side may have them. */
static void review_moved(struct exchange_queue *q, const struct exchange_action *a)
{
	auto_exchange_walk below = {q->trees.base.pairs, .dir = a->path};
	const uint64_t now = q->ops.now_usec(q->ops.arg);

	if (!a->was.len)
		return;
	mark_as_is(q, a->to, a->path, now);
	while (exchange_tree_walk(&below))
		mark_as_is(q, a->to, bytes_text(below.path), now);
}

/* Take one action for a path.  Returns false if the exchange must pause. */
static bool take_action(struct exchange_queue *q, struct bytes path, struct exchange_action *a)
{
	const uint64_t began = q->ops.now_usec(q->ops.arg);
	char why[EXCHANGE_WHY] = "";

	if (a->verb == EXCHANGE_NOTHING || a->verb == EXCHANGE_HOLD) {
		if (a->verb == EXCHANGE_HOLD)
			hold(q, a);
		list_held(q, path, a->privacy);
		(void)map_del(q->pending, path);
		return true;
	}
	if (a->verb == EXCHANGE_RECORD) {
		exchange_plan_record(&q->trees, a, (struct inode_id){});
		review_moved(q, a);
		return true;
	}
	if (a->verb == EXCHANGE_WAIT) {
		postpone(q, path, a->to, wait_texts[a->wait], began);
		return true;
	}
	/* Each path in a directory leads to its move, which must not fail once for each of them. */
	const bool is_for_other = a->was.len && !bytes_equal(a->path, path);
	const struct exchange_pending other = get_pending(q, a->path, began);
	const bool awaits_retry = other.failures && other.due_usec > began;

	if (is_for_other && awaits_retry) {
		postpone(q, path, a->to, other.why, began);
		return true;
	}
	const bool is_done = execute(q, a, why);

	if (!is_done && is_for_other)
		postpone(q, a->path, a->to, why, began);
	if (!is_done)
		postpone(q, path, a->to, why, began);
	else if (bytes_equal(a->path, path))
		note_success(q, a, began);
	const bool may_go_on = q->ops.refresh(q->ops.arg);

	if (is_done)
		review_moved(q, a);
	q->cause_usec = 0;
	return may_go_on;
}

/* ---- sweeps ---- */

static uint64_t due_usec(const struct exchange_queue *q, const struct exchange_pending *p)
{
	return MAX(p->due_usec, MIN(q->changed_usec + QUIET_USEC, p->due_usec + BURST_USEC));
}

uint64_t exchange_queue_due(const struct exchange_queue *q)
{
	struct bytes path = bytes_text(""), value;
	uint64_t first = q->sweep.count ? 0 : UINT64_MAX;

	while (first && map_next(q->pending, path, true, &path, &value)) {
		const struct exchange_pending p = exchange_queue_pending(value);

		first = MIN(first, due_usec(q, &p));
	}
	return first;
}

/* Take the paths that are due.  Returns false if there are none, or if the exchange must pause. */
static bool begin_sweep(struct exchange_queue *q)
{
	struct bytes path = bytes_text(""), value;
	bool has_our_file = false;

	q->sweep.began_usec = q->ops.now_usec(q->ops.arg);
	while (map_next(q->pending, path, true, &path, &value)) {
		const struct exchange_pending p = exchange_queue_pending(value);

		if (due_usec(q, &p) > q->sweep.began_usec) {
			lower_horizon(q, path, &p);
			continue;
		}
		const struct exchange_visit next = {exchange_tree_join(path, bytes_text("")),
						    closing_of(q, path)};

		q->sweep.visits = exchange_tree_need(room_for_one(
			q->sweep.visits, q->sweep.count, &q->sweep.capacity, sizeof(next)));
		q->sweep.visits[q->sweep.count++] = next;
		has_our_file |= next.closing.saved && next.closing.side == EXCHANGE_OURS;
	}
	if (!has_our_file)
		return q->sweep.count > 0;
	/* A large file gets its version after a small one that was closed later. */
	q->ops.await_saves(q->ops.arg);
	return q->ops.refresh(q->ops.arg);
}

/* Leave a file to a later sweep if one that was closed earlier may have yet to cross. */
static bool defer(struct exchange_queue *q, const struct exchange_visit *v)
{
	const struct bytes path = bytes_text(v->path);
	const struct closing now = closing_of(q, path);
	const struct exchange_horizon *horizon = &q->sweep.horizons[now.side];
	struct exchange_pending p = get_pending(q, path, q->sweep.began_usec);
	const bool is_beyond = horizon->saved && now.saved > horizon->saved;

	if (!is_beyond && now.saved == v->closing.saved)
		return false;
	if (p.deferred_saves >= DEFERRED_SAVES_MAX)
		return false;
	if (is_beyond)
		p.due_usec = MAX(p.due_usec, horizon->due_usec);
	p.deferred_saves += now.saved != p.deferred_save;
	p.deferred_save = now.saved;
	put_pending(q, path, &p);
	return true;
}

static bool copies_file(const struct exchange_action *a)
{
	if (a->phase != EXCHANGE_WRITES) /* His ignore rules cross before all other files. */
		return false;
	if (a->source.type != EXCHANGE_FILE)
		return false;
	return a->verb == EXCHANGE_CREATE || a->verb == EXCHANGE_REPLACE;
}

static bool visit(struct exchange_queue *q, const struct exchange_visit *v)
{
	const struct bytes path = bytes_text(v->path);
	struct bytes value;

	while (map_get(q->pending, path, &value) &&
	       exchange_queue_pending(value).due_usec <= q->sweep.began_usec) {
		exchange_private_review(&q->trees, path);
		auto_exchange_move move = exchange_move_find(&q->trees, path);
		struct exchange_action a = exchange_plan_decide(&q->trees, path, &move);

		if (a.phase > q->sweep.phase)
			break;
		if (copies_file(&a) && defer(q, v))
			break;
		if (!take_action(q, path, &a))
			return false;
	}
	return true;
}

static int compare_closings(const void *first, const void *second)
{
	const struct exchange_visit *a = first, *b = second;

	if (a->closing.saved != b->closing.saved)
		return a->closing.saved < b->closing.saved ? -1 : 1;
	return strcmp(a->path, b->path);
}

static int compare_bottom_up(const void *first, const void *second)
{
	const struct exchange_visit *a = first, *b = second;

	return strcmp(b->path, a->path);
}

bool exchange_queue_step(struct exchange_queue *q)
{
	if (!q->sweep.count && !begin_sweep(q)) {
		end_sweep(q);
		return false;
	}
	const bool may_go_on = visit(q, &q->sweep.visits[q->sweep.next++]);

	if (q->sweep.next == q->sweep.count) {
		q->sweep.next = 0;
		q->sweep.phase++;
		qsort(q->sweep.visits, q->sweep.count, sizeof(*q->sweep.visits),
		      q->sweep.phase == EXCHANGE_WRITES ? compare_closings : compare_bottom_up);
	}
	if (!may_go_on || q->sweep.phase == EXCHANGE_PHASES)
		end_sweep(q);
	return may_go_on;
}
