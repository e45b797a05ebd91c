// SPDX-License-Identifier: MIT
/*
 * node_loss.c - decide whether a device can leave or be removed without a loss
 *
 * A run consists of rounds:
 *
 *	RESTING  wait until the round is due, and test what this device knows by itself
 *	CALLING  find out who stays, and who has the changes (roll_call.h)
 *	SCANNING get receipts for the contents (loss_scan.h)
 *
 * Another round follows if the scan has fetched blocks, if the subject has written meanwhile, or
 * while a keeper is fetching history.
 *
 * I1  every receipt was requested after the check began
 * I2  receipts are forgotten when the roster or the distrusted members change, or when a device
 *     that gave one does not stay
 * I3  a device that leaves forgets its receipts when it has given one, because the other device may
 *     drop its copy in return
 * I4  a permit needs a whole round in which this device gave no receipts
 * I5  a keeper that stops answering during a check has not declined the history
 * I6  a run that promises no loss has examined every version that is current when it ends.  Any
 *     member's change can bring back old contents, so the files that change during the scan are
 *     examined again.  A whole new round for each change might never end in a busy folder.
 */
#include "replica/parts/copies/node_loss.h"
#include "base/cleanup.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/copies/roll_call.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/node_distrust.h"
#include "replica/parts/keeping/node_vouch.h"
#include "replica/retention/rescue_list.h"

#define CHECKS_MAX 4
#define IDLE_USEC (10 * SECOND_USEC) /* after this, another check may take the place */
#define ABANDONED_USEC (86400 * SECOND_USEC)
#define REST_USEC (SECOND_USEC / 10)
#define PATIENCE_USEC (10 * SECOND_USEC) /* for changes to be published and delivered */
#define OPEN_FILE_USEC (45 * SECOND_USEC) /* an open file is published after 30 quiet seconds */
#define RETRIES_MIN 3 /* even if they take longer than that */
#define LONG_ROUND_USEC (60 * SECOND_USEC) /* so much progress makes up for earlier retries */
#define QUIET_USEC (3 * SECOND_USEC) /* older releases do not report that they are fetching */
#define STUCK_USEC (3600 * SECOND_USEC) /* for a keeper that fetches, but none of the history */

struct basis { /* the state on which a round rests; each number only rises */
	uint64_t members, given; /* for I2 and I3 */
	uint64_t bundles; /* of the subject */
	uint64_t keeper_changes;
	uint64_t rebuilds; /* for I6: a rebuild does not tell which files it has changed */
	uint64_t evicted; /* by this device, if that may have happened on the subject's receipts */
};

struct attendance { /* of the keepers, for I5 */
	uint32_t now, most; /* that answer */
	uint64_t changes, changed_usec;
};

struct check {
	struct loss_call call;
	struct loss_scan *scan; /* NULL: this place is free */
	enum { ENDED, RESTING, CALLING, SCANNING } stage;
	struct roll_call roll;
	struct basis basis;
	struct attendance keepers;
	bool is_exclusive; /* I4 */
	uint64_t collection; /* the ticket of refresh_holds(), or 0 */
	uint32_t retries; /* in this run */
	uint64_t used_usec, round_usec, patience_usec;
	uint64_t progress_usec; /* when the last receipt came */
};

struct node_loss {
	struct check checks[CHECKS_MAX];
	uint64_t rebuilds;
};

static bool is_self(const struct node *n, const struct check *c)
{
	return device_equal(&c->call.subject, &n->config.device.pub);
}

static bool is_keeper(struct node *n, const struct device_id *device)
{
	return keepers_rule(n->keepers, device, &(struct holding_rule){NULL, NULL});
}

static void take_attendance(struct node *n, struct attendance *keepers)
{
	const uint32_t count = keepers_in_state(n->keepers, KEEPERS_REACHABLE);

	if (count == keepers->now)
		return;
	keepers->now = count;
	keepers->most = MAX(keepers->most, count);
	keepers->changes++;
	keepers->changed_usec = n->now;
}

static bool misses_keeper(const struct check *c)
{
	return c->keepers.now < c->keepers.most;
}

static uint64_t count_member_changes(const struct node *n)
{
	return roster_records(n->roster) + node_distrust_changes(n);
}

static struct basis basis_of(struct node *n, const struct check *c)
{
	struct basis basis = {.members = count_member_changes(n),
			      .keeper_changes = c->keepers.changes,
			      .rebuilds = n->loss->rebuilds};
	struct node_keeping keeping;

	for (uint32_t i = 0; i < log_incs(n->log); i++)
		if (device_equal(&log_inc_at(n->log, i)->device, &c->call.subject))
			basis.bundles += log_inc_at(n->log, i)->seq;
	if (is_self(n, c)) {
		basis.given = node_vouch_count(n);
	} else if (is_keeper(n, &c->call.subject)) {
		node_keeping(n, &keeping);
		basis.evicted = keeping.evicted;
	}
	return basis;
}

static bool is_outdated(struct node *n, const struct check *c)
{
	const struct basis now = basis_of(n, c);

	return memcmp(&now, &c->basis, sizeof(now)) != 0;
}

static bool has_unpublished(struct node *n)
{
	struct rescue_entry entry;
	auto_wr buffer = {0};

	if (!node_idle(n) || node_stuck_database(n, &(struct inode_id){0, 0}))
		return true;
	return rescue_list_next(n->kv, &(uint64_t){0}, &buffer, &entry) != ERR_NOENT;
}

static bool needs_copies(const struct check *c)
{
	return loss_policy(c->call.command, LOSS_CURRENT) != LOSS_PROCEED;
}

/* Return true if the command promises that no current file is lost. */
static bool promises_no_loss(const struct check *c)
{
	const enum loss_action action = loss_policy(c->call.command, LOSS_CURRENT);

	return action == LOSS_FETCH || action == LOSS_REFUSE;
}

/* Return true if the command removes another device, and promises that no file is lost by that. */
static bool is_checked_removal(const struct node *n, const struct check *c)
{
	return !is_self(n, c) && promises_no_loss(c);
}

/* Return true if the report has a loss of this kind that stops the command. */
static bool is_refused(const struct check *c, enum loss_kind kind)
{
	const enum loss_action action = loss_policy(c->call.command, kind);

	if (!c->call.report.losses.count[kind])
		return false;
	if (action == LOSS_FETCH) /* The scan counts only what it has failed to fetch. */
		return true;
	return action == LOSS_REFUSE;
}

/* ---- the ways in which a round ends ---- */

static enum err end_run(struct check *c, enum loss_outcome outcome)
{
	assert(outcome >= LOSS_ACCEPTABLE);
	for (enum loss_kind kind = 0; kind < LOSS_KINDS; kind++)
		assert(outcome != LOSS_ACCEPTABLE || !is_refused(c, kind));
	c->call.report.outcome = outcome;
	c->stage = ENDED;
	return ERR_OK;
}

/* Return true if the policy refuses one of the losses, and note the first such kind. */
static bool finds_refusal(struct check *c)
{
	for (enum loss_kind kind = 0; kind < LOSS_KINDS; kind++) {
		c->call.report.refused = kind;
		if (is_refused(c, kind))
			return true;
	}
	return false;
}

static enum err repeat(struct node *n, struct check *c, uint64_t delay_usec)
{
	roll_call_fini(&c->roll);
	loss_scan_rewind(c->scan);
	c->round_usec = n->now + delay_usec;
	c->stage = RESTING;
	return ERR_BUSY;
}

/* Repeat the round because of a condition that usually passes, or else end with an outcome. */
static enum err retry(struct node *n, struct check *c, enum loss_outcome outcome)
{
	const bool awaits_open_file = c->roll.subject_has_unpublished && !is_self(n, c);

	if (!c->retries++)
		c->patience_usec = n->now + (awaits_open_file ? OPEN_FILE_USEC : PATIENCE_USEC);
	if (c->retries > RETRIES_MIN && n->now >= c->patience_usec)
		return end_run(c, outcome);
	return repeat(n, c, REST_USEC * MIN(c->retries, 10));
}

static enum err forget_receipts(struct node *n, struct check *c)
{
	struct loss_scan *fresh = loss_scan_new(n, c->call.command, &c->call.subject);

	if (!fresh)
		return fail(ERR_NOMEM);
	loss_scan_free(c->scan);
	c->scan = fresh;
	c->progress_usec = n->now;
	return ERR_OK;
}

/* ---- a round ---- */

static enum err begin_round(struct node *n, struct check *c)
{
	const struct basis now = basis_of(n, c);
	struct losses *losses = &c->call.report.losses;

	c->keepers.most = MIN(c->keepers.most, keepers_others(n->keepers));
	if (misses_keeper(c) && n->now < c->keepers.changed_usec + PATIENCE_USEC)
		return repeat(n, c, REST_USEC); /* It may be restarting. */
	if (now.members != c->basis.members || now.given != c->basis.given) { /* I2, I3 */
		const enum err e = forget_receipts(n, c);

		if (e)
			return e;
	}
	c->basis = now;
	c->is_exclusive = node_vouch_is_leaving(n);
	*losses = (struct losses){.count[LOSS_IGNORED] = c->call.has_ignored};
	/* Nobody fetches quarantined contents.  Only a scan of this device can show other copies.
	 */
	if (!is_self(n, c))
		losses->count[LOSS_QUARANTINED] = loss_has_undecided(n, &c->call.subject);
	else if (core_is_alone(n) || c->call.command == LOSS_LEAVE_LAST)
		losses->count[LOSS_QUARANTINED] = loss_has_undecided(n, NULL);
	if (finds_refusal(c))
		return end_run(c, LOSS_UNACCEPTABLE);
	if (!needs_copies(c))
		return end_run(c, LOSS_ACCEPTABLE);
	if (is_self(n, c) && is_keeper(n, &c->call.subject) && !core_is_alone(n))
		return end_run(c, LOSS_IS_KEEPER);
	losses->count[LOSS_UNPUBLISHED] = is_self(n, c) && has_unpublished(n);
	if (finds_refusal(c))
		return retry(n, c, LOSS_UNACCEPTABLE);
	c->roll = (struct roll_call){.subject = c->call.subject,
				     .givers = loss_scan_givers(c->scan),
				     .warns_keepers = is_checked_removal(n, c)};
	c->stage = CALLING;
	return ERR_BUSY;
}

/* Return true if this device would leave the other members without an admin. */
static bool is_last_admin(struct node *n, const struct roll_call *roll)
{
	if (core_own_role(n) != ROLE_ADMIN)
		return false;
	if (!roll->members) /* Nobody stays who would need one. */
		return false;
	return !roll->admins;
}

static bool has_undelivered(struct node *n, const struct roll_call *roll)
{
	const bool has_bundles = log_arrivals(n->log) > 1;

	return has_bundles && !roll->has_witness;
}

static enum err end_roll_call(struct node *n, struct check *c)
{
	const struct roll_call *roll = &c->roll;
	struct losses *losses = &c->call.report.losses;

	c->call.report.subject_has_answered = roll->subject_has_answered;
	if (is_self(n, c) && is_last_admin(n, roll))
		return end_run(c, LOSS_LAST_ADMIN);
	if (!is_self(n, c) && roll->has_busy_admin)
		return c->is_exclusive ? end_run(c, LOSS_ADMIN_BUSY) : retry(n, c, LOSS_ADMIN_BUSY);
	losses->count[LOSS_UNPUBLISHED] = roll->subject_has_unpublished;
	if (finds_refusal(c))
		return retry(n, c, LOSS_UNACCEPTABLE);
	losses->count[LOSS_UNDELIVERED] = is_self(n, c) && has_undelivered(n, roll);
	if (finds_refusal(c))
		return roll->has_laggard ? retry(n, c, LOSS_UNACCEPTABLE)
					 : end_run(c, LOSS_UNACCEPTABLE);
	assert(roll->givers == loss_scan_givers(c->scan));
	const bool has_lost_giver = roll->givers_staying < map_count(roll->givers);

	if (has_lost_giver && forget_receipts(n, c)) /* I2 */
		return ERR_NOMEM;
	c->stage = SCANNING;
	return ERR_BUSY;
}

/* Decide about history that no member has.  Rounds take at most a fifth of the wait. */
static enum err await_keeper(struct node *n, struct check *c)
{
	const uint64_t quiet_usec = n->now - MAX(c->progress_usec, c->keepers.changed_usec);

	assert(!loss_scan_pass(c->scan)->must_repeat); /* The losses are final. */
	c->call.report.refused = LOSS_HISTORY;
	if (misses_keeper(c)) /* I5 */
		return end_run(c, LOSS_UNACCEPTABLE);
	if (!c->keepers.now) /* There is no keeper to wait for. */
		return end_run(c, LOSS_ACCEPTABLE);
	/* The keepers have declined the history. */
	if (!loss_scan_pass(c->scan)->keeper_is_fetching && quiet_usec >= QUIET_USEC)
		return end_run(c, LOSS_ACCEPTABLE);
	if (quiet_usec >= STUCK_USEC)
		return end_run(c, LOSS_UNACCEPTABLE);
	c->call.report.outcome = LOSS_AWAITS_KEEPER;
	return repeat(n, c, MIN(5 * REST_USEC + 4 * (n->now - c->round_usec), 60 * SECOND_USEC));
}

/* Run the collector, which finds out which history is held.  Its last result may be an hour old. */
static enum err refresh_holds(struct node *n, struct check *c)
{
	struct event ev = {.kind = EV_COLLECT, .collect.request.older_than_ms = -1};
	const enum err e = node_collect_on_event(n, &ev);

	if (e)
		return e == ERR_BUSY ? ERR_AGAIN : e;
	c->collection = ev.collect.ticket;
	return repeat(n, c, 0);
}

static enum err end_scan(struct node *n, struct check *c)
{
	const struct loss_pass *pass = loss_scan_pass(c->scan);

	if (is_outdated(n, c))
		return retry(n, c, LOSS_UNSETTLED);
	c->retries = 0;
	if (pass->must_repeat)
		return repeat(n, c, 0);
	const bool loses_past = pass->losses.count[LOSS_HISTORY] || pass->losses.count[LOSS_HELD];

	if (is_self(n, c) && loses_past && !c->collection)
		return refresh_holds(n, c);
	c->call.report.losses = pass->losses;
	if (finds_refusal(c))
		return end_run(c, LOSS_UNACCEPTABLE);
	if (loss_scan_revisit(c->scan)) /* I6 */
		return ERR_BUSY;
	if (pass->losses.count[LOSS_HISTORY] &&
	    loss_policy(c->call.command, LOSS_HISTORY) == LOSS_WAIT)
		return await_keeper(n, c);
	return end_run(c, LOSS_ACCEPTABLE);
}

static enum err scan(struct node *n, struct check *c)
{
	struct loss_report *report = &c->call.report;

	if (node_trust_waits(n, &node_loss_part))
		return retry(n, c, LOSS_UNSETTLED);
	const enum err e = loss_scan_step(c->scan, c->call.room);

	if (report->verified_bytes != loss_scan_verified(c->scan))
		c->progress_usec = n->now;
	if (c->progress_usec > c->round_usec + LONG_ROUND_USEC)
		c->retries = 0;
	report->verified_bytes = loss_scan_verified(c->scan);
	report->files = loss_scan_pass(c->scan)->files;
	report->total_files = MAX(report->files, view_names(n->view));
	return e ? e : end_scan(n, c);
}

static enum err advance(struct node *n, struct check *c)
{
	if (c->stage == ENDED) {
		c->call.report.outcome = LOSS_CHECKING;
		c->retries = 0;
		return repeat(n, c, 0);
	}
	if (c->collection && !node_collect_done(n, c->collection))
		return ERR_AGAIN;
	if (c->stage == RESTING)
		return n->now < c->round_usec ? ERR_AGAIN : begin_round(n, c);
	if (c->basis.members != count_member_changes(n))
		return retry(n, c, LOSS_UNSETTLED);
	if (c->basis.keeper_changes != c->keepers.changes)
		return retry(n, c, LOSS_UNSETTLED);
	if (c->stage == SCANNING)
		return scan(n, c);
	const enum err e = roll_call_step(&c->roll, n);

	return e ? e : end_roll_call(n, c);
}

/* ---- the checks ---- */

static void release(struct check *c)
{
	roll_call_fini(&c->roll);
	loss_scan_free(c->scan);
	memset(c, 0, sizeof(*c));
}

static bool is_same_call(const struct loss_call *a, const struct loss_call *b)
{
	return a->ticket == b->ticket && a->command == b->command &&
	       device_equal(&a->subject, &b->subject);
}

static struct check *find(struct node *n, const struct loss_call *call)
{
	for (struct check *c = n->loss->checks; c < n->loss->checks + CHECKS_MAX; c++)
		if (c->scan && is_same_call(&c->call, call))
			return c;
	return NULL;
}

static enum err begin_check(struct node *n, const struct loss_call *call, struct check **ret)
{
	struct check *oldest = n->loss->checks;

	for (struct check *c = n->loss->checks; c < n->loss->checks + CHECKS_MAX; c++)
		if (c->used_usec < oldest->used_usec)
			oldest = c;
	if (oldest->stage != ENDED && n->now - oldest->used_usec < IDLE_USEC)
		return fail(ERR_FULL);
	release(oldest);
	oldest->call = (struct loss_call){
		.ticket = call->ticket, .command = call->command, .subject = call->subject};
	*ret = oldest;
	return forget_receipts(n, oldest); /* I1 */
}

enum err node_loss_on_event(struct node *n, struct event *ev)
{
	struct check *c = find(n, ev->loss);
	enum err e = c ? ERR_OK : begin_check(n, ev->loss, &c);

	if (e)
		return e;
	c->used_usec = n->now;
	c->call.has_ignored = ev->loss->has_ignored;
	c->call.has_sent_all = ev->loss->has_sent_all;
	c->call.room = ev->loss->room;
	take_attendance(n, &c->keepers);
	e = advance(n, c);
	ev->loss->report = c->call.report;
	if (e && e != ERR_BUSY && e != ERR_AGAIN)
		release(c);
	return e;
}

enum loss_permit node_loss_permit(struct node *n, const struct loss_call *call, bool is_forced)
{
	if (is_forced)
		return PERMIT_FORCED;
	const struct check *c = find(n, call);

	if (!c || c->call.report.outcome != LOSS_ACCEPTABLE)
		return PERMIT_NONE;
	assert(c->stage == ENDED);
	if (!c->is_exclusive || !node_vouch_is_leaving(n)) /* I4 */
		return PERMIT_NONE;
	if (call->has_ignored != c->call.has_ignored) /* That has changed since the run. */
		return PERMIT_NONE;
	if (!needs_copies(c))
		return PERMIT_CHECKED;
	if (is_outdated(n, c))
		return PERMIT_NONE;
	if (is_self(n, c) && has_unpublished(n)) /* A program has written since the run. */
		return PERMIT_NONE;
	return PERMIT_CHECKED;
}

bool node_loss_confirms(struct node *n, const struct device_id *subject)
{
	for (struct check *c = n->loss->checks; c < n->loss->checks + CHECKS_MAX; c++) {
		if (!c->scan || !device_equal(&c->call.subject, subject))
			continue;
		if (c->call.command != LOSS_LEAVE && c->call.command != LOSS_RETIRE)
			continue; /* The device has not been asked. */
		if (c->call.has_sent_all && node_loss_permit(n, &c->call, false) == PERMIT_CHECKED)
			return true;
	}
	return false;
}

void node_loss_touched(struct node *n, struct inode_id file)
{
	for (struct check *c = n->loss->checks; c < n->loss->checks + CHECKS_MAX; c++)
		if (c->stage == SCANNING && promises_no_loss(c))
			loss_scan_note_change(c->scan, file);
}

void node_loss_end(struct node *n, const struct loss_call *call)
{
	struct check *c = find(n, call);

	if (c)
		release(c);
}

static void note_step(struct node *n, const struct event *ev)
{
	for (struct check *c = n->loss->checks; c < n->loss->checks + CHECKS_MAX; c++) {
		if (!c->scan)
			continue;
		if (c->stage != ENDED)
			take_attendance(n, &c->keepers);
		if (ev->kind == EV_TICK && n->now > c->used_usec + ABANDONED_USEC)
			release(c);
	}
}

static enum err rebuilt(struct node *n)
{
	n->loss->rebuilds++;
	return ERR_OK;
}

static void fini(struct node *n)
{
	for (struct check *c = n->loss->checks; c < n->loss->checks + CHECKS_MAX; c++)
		release(c);
}

const struct part node_loss_part = {
	PART_STATE(loss),   .waits_for = DOUBT_UNSETTLED, .fini = fini,
	.rebuilt = rebuilt, .note_step = note_step,
};
