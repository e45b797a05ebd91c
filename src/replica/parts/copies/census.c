// SPDX-License-Identifier: MIT
/*
 * census.c - see census.h
 *
 * A small folder is counted only on request, and for a user without any rest.  A large one is also
 * counted a minute after a start or a change, so that its first reader finds a result.  A large
 * folder with two full copies is counted only for the page, while a further keeper lacks files.
 *
 * I1  A result stays until a later pass has ended, or until promises disprove it.
 * I2  An outdated or partial result never makes the folder safe.
 * I3  An unchanged folder is not counted again, except for a user if it is tiny, or if it is small
 *     and not at rest.
 * I4  A pass is followed by a rest in proportion to its cost.  A change of members or keepers ends
 *     the rest for readers, because it is rare and can mean a loss.
 * I5  The timer starts no pass long after the last change, when the disk may be asleep.
 */
#include "replica/parts/copies/census.h"
#include "base/duration.h"
#include "base/hash.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_distrust.h"
#include "replica/parts/keeping/node_downloads.h"

#define SMALL_EXTRA_STEPS 2000
#define SUMS_MAX 256 /* the subdirectories of a few pages */
#define REST_FACTOR 100
#define USER_REST_FACTOR 10
#define REST_MAX_USEC (3600 * SECOND_USEC)
#define SETTLE_USEC (60 * SECOND_USEC)
#define AWAKE_USEC (300 * SECOND_USEC)

static void clear_result(struct census_result *r)
{
	wr_fini(&r->only_on);
	wr_fini(&r->lost);
	wr_fini(&r->large);
	*r = (struct census_result){0};
}

void census_fini(struct census *c)
{
	unsent_fini(&c->unsent);
	tally_free(c->pass);
	clear_result(&c->partial);
	clear_result(&c->last);
	wr_fini(&c->partial_lacking);
	wr_fini(&c->lacking);
	wr_fini(&c->sums);
	*c = (struct census){0};
}

bool census_is_running(const struct census *c)
{
	return c->pass != NULL;
}

bool census_is_large(const struct census *c)
{
	return c->has_many_files ||
	       MAX(c->last.totals.extra_steps, c->partial.totals.extra_steps) > SMALL_EXTRA_STEPS;
}

/* ---- changes ---- */

static void note_change(struct census *c, uint64_t now)
{
	c->edition++;
	c->last_change_usec = now;
	if (!c->first_change_usec)
		c->first_change_usec = now;
}

static uint64_t mix_bytes(uint64_t mark, const void *at, size_t len)
{
	const struct bytes parts[] = {{(const uint8_t *)&mark, sizeof(mark)}, {at, len}};
	struct hash sum;

	hash_blake_all(parts, ARRAY_LEN(parts), &sum);
	return bytes_get_be64(sum.b);
}

static uint64_t mix(uint64_t mark, uint64_t value)
{
	return mix_bytes(mark, &value, sizeof(value));
}

static uint64_t mix_vector(uint64_t mark, const struct vector *v)
{
	return v ? mix_bytes(mark, v->at, v->count * sizeof(*v->at)) : mark;
}

/* Hash who is a member, and whose promises can count.  A keeper that merely connects or disconnects
 * changes no verdict. */
static uint64_t members_mark(struct node *n)
{
	uint64_t mark = mix(roster_records(n->roster), node_settled(n));
	const struct device_id *keeper;

	mark = mix(mark, node_distrust_changes(n));
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));) {
		const struct keepers_contact *c = keepers_contact(n->keepers, keeper);
		const struct ack_promise *p = stable_promise_of(n->stable, keeper);
		const uint8_t flags[] = {c->state == KEEPERS_SILENT, c->is_replaced,
					 c->store >= STORE_STOPPED, c->check == CHECK_OVERDUE};

		mark = mix_bytes(mark, flags, sizeof(flags));
		if (p)
			mark = mix_bytes(mark, &p->terms, sizeof(p->terms));
	}
	return mark;
}

/* Hash the promises, and how far the changes have reached the best-informed other member. */
static uint64_t promises_mark(struct node *n)
{
	uint64_t mark = mix_vector(keepers_current(n->keepers, false), log_applied(n->log));
	uint64_t unsent = log_lacks(n->log, NULL);

	for (uint32_t i = 0; i < roster_count(n->roster); i++) {
		const struct roster_member *m = roster_at(n->roster, i);

		if (!core_is_other_member(n, m))
			continue;
		const struct ack_promise *p = stable_promise_of(n->stable, &m->device);

		mark = mix_vector(mark, p ? p->through : NULL);
		unsent = MIN(unsent, log_lacks(n->log, stable_known(n->stable, &m->device)));
	}
	for (uint32_t i = 0; i < spread_count(n->spread); i++)
		unsent = MIN(unsent, log_lacks(n->log, spread_at(n->spread, i)->theirs));
	return mix(mix(mark, unsent), grade_count_failing(n, GRADE_NOT_FAILING, NULL));
}

static void compare_marks(struct census *c, struct node *n, uint64_t now)
{
	const uint64_t members = members_mark(n), promises = promises_mark(n);

	if (members != c->members_mark || promises != c->promises_mark)
		note_change(c, now);
	if (members != c->members_mark)
		unsent_reset(&c->unsent);
	c->have_members_changed |= members != c->members_mark;
	c->members_mark = members;
	c->promises_mark = promises;
}

static bool changes_files(const struct event *ev, const struct actions *a)
{
	static const bool changes_contents[EVENT_KINDS] = {
		[EV_START] = true, [EV_WRITE] = true,   [EV_TRUNCATE] = true,
		[EV_ZERO] = true,  [EV_COPY] = true,    [EV_SEALED] = true,
		[EV_PIECE] = true, [EV_DAMAGED] = true, [EV_DISCARD_DRAFT] = true};

	if (changes_contents[ev->kind])
		return true;
	for (uint32_t i = 0; i < a->count; i++)
		if (a->at[i].kind == ACT_NOTIFY || a->at[i].kind == ACT_FREE)
			return true;
	return false;
}

static void note_size(struct census *c, struct node *n)
{
	c->has_many_files =
		view_names(n->view) > (c->small_files ? c->small_files : CENSUS_SMALL_FILES);
}

void census_note_step(struct census *c, struct node *n, const struct event *ev,
		      const struct actions *a)
{
	const bool may_change_marks = ev->kind == EV_ACK || ev->kind == EV_ROSTER ||
				      ev->kind == EV_ADMIT || ev->kind == EV_KEEP_MESSAGE ||
				      ev->kind == EV_DISTRUST;

	unsent_note_step(&c->unsent, ev, a);
	/* The operations of programs read no row here: their results may borrow one. */
	if (ev->kind == EV_START || ev->kind == EV_BUNDLE || ev->kind == EV_BUNDLE_SEALED)
		note_size(c, n);
	if (changes_files(ev, a))
		note_change(c, ev->now_usec);
	else if (may_change_marks && census_is_large(c)) /* Only the timer needs this. */
		compare_marks(c, n, ev->now_usec);
}

/* ---- passes ---- */

static bool is_current(const struct census *c)
{
	return c->has_last && c->last.edition == c->edition;
}

/* Return true if every file is known to be in two places, without a look at the files. */
static bool has_two_full_copies(struct node *n, const struct node_keeping *k)
{
	return k->complete >= 2 || (k->complete == 1 && node_downloads_has_everything(n));
}

/* Return false if every keeper, including this device, is known to have all its files. */
static bool may_keeper_lack(const struct node_keeping *k)
{
	if (k->complete < k->keepers)
		return true;
	return k->keeps &&
	       (k->fetching || k->lacking || k->has_postponed || k->no_room || k->damaged);
}

/* Return true if a count is worth keeping, and cannot change without a new edition. */
static bool is_at_rest(const struct census *c, struct node *n)
{
	struct node_keeping k;

	if (view_names(n->view) <= (c->tiny_files ? c->tiny_files : CENSUS_TINY_FILES))
		return false;
	if (c->has_bucket) /* Packs move there without a step. */
		return false;
	node_keeping(n, &k);
	/* A keeper that catches up confirms single files, which the marks do not cover. */
	return k.current == k.keepers && !may_keeper_lack(&k);
}

/* Return true if another pass would give the last result again.  I3 */
static bool is_final(const struct census *c, struct node *n)
{
	const struct unsent_count *unsent = &c->last.unsent;

	if (!is_current(c) || !c->last.totals.is_whole)
		return false;
	if (unsent->files.files || unsent->references.unconfirmed) /* A helper may take them. */
		return false;
	return is_at_rest(c, n);
}

/* I4 */
static uint64_t rested_usec(const struct census *c, uint64_t factor)
{
	return c->ended_usec + MIN(c->cost_usec * factor, REST_MAX_USEC);
}

uint64_t census_deadline(const struct census *c)
{
	if (c->pass)
		return 0;
	if (!c->first_change_usec) /* I3 */
		return UINT64_MAX;
	if (!census_is_large(c))
		return UINT64_MAX;
	const uint64_t due = MAX(c->first_change_usec + SETTLE_USEC, rested_usec(c, REST_FACTOR));

	return due <= c->last_change_usec + AWAKE_USEC ? due : UINT64_MAX; /* I5 */
}

static bool is_due(const struct census *c, struct node *n, enum census_reason reason, uint64_t now)
{
	if (reason >= CENSUS_PAGE && !census_is_large(c))
		return c->pass ? c->partial.edition != c->edition : !is_final(c, n);
	if (c->pass)
		return false;
	if (reason == CENSUS_TIMER)
		return census_deadline(c) <= now;
	if (is_current(c)) /* I3 */
		return false;
	if (c->have_members_changed) /* I4 */
		return true;
	return rested_usec(c, reason == CENSUS_USER ? USER_REST_FACTOR : REST_FACTOR) <= now;
}

static void end_pass(struct census *c, uint64_t now)
{
	if (c->pass)
		c->ended_usec = now;
	tally_free(c->pass);
	c->pass = NULL;
	wr_fini(&c->partial_lacking);
	clear_result(&c->partial);
}

bool census_request(struct census *c, struct node *n, enum census_reason reason, uint64_t now)
{
	struct node_keeping k;

	note_size(c, n);
	compare_marks(c, n, now);
	if (reason == CENSUS_GLANCE)
		return false;
	node_keeping(n, &k);
	if (c->has_many_files && has_two_full_copies(n, &k)) {
		const bool is_useful = may_keeper_lack(&k);

		if (!is_useful)
			end_pass(c, now);
		if (!is_useful || !is_current(c)) {
			clear_result(&c->last);
			c->has_last = false;
		}
		c->first_change_usec = 0;
		if (!is_useful || reason != CENSUS_PAGE)
			return false;
	}
	if (!is_due(c, n, reason, now))
		return false;
	end_pass(c, now);
	c->pass = tally_new(n, NULL);
	if (c->pass)
		tally_list_large(c->pass, census_walk_limit(c), &c->partial.large);
	c->partial.edition = c->edition;
	c->partial.unsent = unsent_count_begin(&c->unsent, n);
	c->cost_usec = c->first_change_usec = 0;
	c->have_members_changed = false;
	return c->pass != NULL;
}

static void add_to_keeper(struct wr *list, const struct device_id *keeper, uint64_t size)
{
	struct census_keeper *all = (void *)list->at, added = {.device = *keeper};

	for (size_t i = 0; i < list->len / sizeof(*all); i++) {
		if (device_equal(&all[i].device, keeper)) {
			tally_add(&all[i].sum, size);
			return;
		}
	}
	tally_add(&added.sum, size);
	wr_raw(list, &added, sizeof(added));
}

static void add_lacking(struct wr *list, struct node *n, const struct tally_file *f)
{
	const struct device_id *keeper;

	if (f->verdict.is_kept_here && f->local < f->size)
		add_to_keeper(list, &n->config.device.pub, f->size - f->local);
	if (f->verdict.promised == f->verdict.assigned)
		return;
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));)
		if (grade_of(n, f->file, keeper) == COPY_ASSIGNED)
			add_to_keeper(list, keeper, f->size);
}

static void add_lost(struct census_result *r, const struct tally_file *f)
{
	const uint64_t count = r->totals.by_verdict[VERDICT_NO_HOLDER].files;

	assert(count > 0); /* The totals include this file. */
	if (count > CENSUS_LOST_MAX)
		return;
	wr_raw(&r->lost, f->path, strlen(f->path) + 1);
	r->lost_files[count - 1] = f->shown;
}

bool census_step(struct census *c, struct node *n, uint64_t now, struct tally_file *ret)
{
	struct census_result *r = &c->partial;

	assert(c->pass && r->edition <= c->edition);
	const enum err e = tally_next(c->pass, n, ret);

	r->totals = *tally_totals(c->pass);
	if (e == ERR_NOENT) { /* I1 */
		r->unsent.has_skipped = !r->totals.is_whole;
		clear_result(&c->last);
		c->last = *r;
		c->has_last = true;
		wr_fini(&c->lacking);
		c->lacking = c->partial_lacking;
		c->partial_lacking = (struct wr){0};
		*r = (struct census_result){0};
	}
	if (e && e != ERR_AGAIN) {
		c->has_failed = e != ERR_NOENT;
		end_pass(c, now);
	}
	if (e)
		return false;
	add_lacking(&c->partial_lacking, n, ret);
	(void)unsent_count_add(&r->unsent, &c->unsent, n, ret);
	if (ret->verdict.kind == VERDICT_ONE_KEEPER)
		add_to_keeper(&r->only_on, &ret->verdict.best_keeper, ret->size);
	if (ret->verdict.kind == VERDICT_NO_HOLDER)
		add_lost(r, ret);
	return true;
}

void census_charge(struct census *c, uint64_t usec, uint64_t in_bucket)
{
	assert(c->pass || !in_bucket);
	c->cost_usec += usec;
	c->partial.in_bucket += in_bucket;
}

const struct unsent_count *census_unsent(const struct census *c)
{
	return c->has_last ? &c->last.unsent : NULL;
}

/* ---- large directories ---- */

uint64_t census_walk_limit(const struct census *c)
{
	return c->small_files ? c->small_files : CENSUS_SMALL_FILES + SMALL_EXTRA_STEPS;
}

struct census_directory census_directory(const struct census *c, struct inode_id dir)
{
	const struct tally_directory *all = (const void *)c->last.large.at;

	for (size_t i = 0; i < c->last.large.len / sizeof(*all); i++)
		if (inode_equal(all[i].id, dir))
			return (struct census_directory){all[i].state, is_current(c)};
	return (struct census_directory){SYNC_UNKNOWN, false};
}

uint64_t census_stamp(const struct census *c)
{
	return mix(c->edition, c->last.large.len ? c->last.edition : 0);
}

/* ---- the totals of listed directories ---- */

constexpr uint64_t NO_MARK = UINT64_MAX;

struct directory_sum {
	struct inode_id dir;
	struct tally_totals totals;
};

uint64_t census_mark(struct census *c, struct node *n)
{
	return is_at_rest(c, n) ? c->edition : NO_MARK;
}

void census_remember(struct census *c, uint64_t mark, struct inode_id dir,
		     const struct tally_totals *totals)
{
	const struct directory_sum sum = {dir, *totals};

	if (mark != c->edition || !totals->is_whole)
		return;
	if (c->sums_edition != c->edition || c->sums.len == SUMS_MAX * sizeof(sum))
		wr_fini(&c->sums);
	c->sums_edition = c->edition;
	wr_raw(&c->sums, &sum, sizeof(sum));
}

bool census_recall(struct census *c, struct node *n, struct inode_id dir, struct tally_totals *ret)
{
	const struct directory_sum *all = (const void *)c->sums.at;

	if (c->sums_edition != census_mark(c, n))
		return false;
	for (size_t i = 0; i < c->sums.len / sizeof(*all); i++) {
		if (inode_equal(all[i].dir, dir)) {
			*ret = all[i].totals;
			return true;
		}
	}
	return false;
}

/* ---- the report ---- */

/* Remove the findings that a keeper of everything disproves, so that the next write does not bring
 * them back (I1). */
static void drop_disproved(struct census_result *r, const struct node_keeping *k, bool has_two)
{
	struct tally_totals *t = &r->totals;

	assert(k->complete > 0);
	for (enum verdict_kind kind = 0; kind < VERDICT_KINDS; kind++) {
		if (kind == VERDICT_SAFE)
			continue;
		if (kind == VERDICT_ONE_KEEPER && !has_two) /* That keeper may be the only place. */
			continue;
		t->by_verdict[kind] = (struct tally_sum){0, 0};
	}
	t->only_here = (struct tally_sum){0, 0};
	t->assigned = MAX(t->assigned, k->complete);
	wr_reset(&r->lost);
	if (has_two)
		wr_reset(&r->only_on);
	if (k->complete >= k->wanted)
		t->lacking_since_ms = 0;
}

static enum census_safety safety_of(struct node *n, const struct census_report *r,
				    const struct node_keeping *k)
{
	const struct tally_totals *t = &r->result->totals;

	if (core_own_role(n) == ROLE_HELPER) /* A helper has no tree. */
		return CENSUS_UNKNOWN;
	for (enum verdict_kind kind = 0; kind < VERDICT_KINDS; kind++)
		if (kind != VERDICT_SAFE && t->by_verdict[kind].files)
			return CENSUS_UNSAFE;
	if (has_two_full_copies(n, k))
		return CENSUS_SAFE;
	if (r->is_outdated || !t->is_whole) /* I2 */
		return CENSUS_UNKNOWN;
	if (!k->current) /* No keeper has the latest names and deletions. */
		return CENSUS_UNKNOWN;
	return t->by_verdict[VERDICT_SAFE].files == t->all.files ? CENSUS_SAFE : CENSUS_UNKNOWN;
}

static bool has_unsent_changes(struct node *n)
{
	if (content_works(n->content) || outbox_count(n->outbox)) /* These are in no bundle yet. */
		return true;
	for (uint32_t i = 0; i < log_incs(n->log); i++) {
		const struct log_inc *inc = log_inc_at(n->log, i);

		if (device_equal(&inc->device, &n->config.device.pub) &&
		    !unsent_is_delivered(n, inc->inc, inc->applied))
			return true;
	}
	return false;
}

struct census_report census_report(struct census *c, struct node *n, bool is_fresh)
{
	struct census_result *result = c->has_last ? &c->last : &c->partial;
	const struct tally_totals *t = &result->totals;
	struct census_report r = {.result = result,
				  .is_outdated = !is_current(c) && (!is_fresh || c->has_failed),
				  .is_large = census_is_large(c),
				  .edition = c->edition,
				  .progress = c->partial.totals.all.files};
	struct node_keeping k;

	node_keeping(n, &k);
	const bool has_two = has_two_full_copies(n, &k);

	if (k.complete && !is_current(c))
		drop_disproved(result, &k, has_two && r.is_outdated);
	r.safety = safety_of(n, &r, &k);
	assert(r.safety != CENSUS_SAFE || has_two || !r.is_outdated); /* I2 */
	if (has_two && r.is_large) /* No count is needed. */
		r.is_outdated = false;
	r.copies = t->is_whole ? MAX(MIN(t->promised, k.current), k.complete) : k.complete;
	r.knows_unkept = t->is_whole || (k.complete && k.complete == k.keepers);
	r.lacking = &c->lacking;
	r.knows_lacking = is_current(c) && t->is_whole && !c->lacking.bad;
	if (!r.knows_lacking && !may_keeper_lack(&k)) {
		wr_reset(&c->lacking);
		r.knows_lacking = true;
	}
	r.needs_keeper = t->all.files && !t->assigned;
	r.has_everything = node_downloads_has_everything(n);
	r.has_unsent_changes = has_unsent_changes(n);
	return r;
}

void census_doubt_own_copy(struct census_report *r)
{
	if (r->safety != CENSUS_SAFE)
		return;
	if (r->copies >= 2) /* The folder is safe without this device. */
		return;
	r->safety = CENSUS_UNKNOWN;
}
