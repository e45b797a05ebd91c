// SPDX-License-Identifier: MIT
/*
 * readiness.c - see readiness.h
 *
 * "status", the page, the tray, "wait" and a stop show this decision, and make none of their own.
 * Ignored files, the working set, other people's unpinned files and the number of copies are no
 * work.
 *
 * I1  A folder is ready only if a member is connected, and no work is known or may be uncounted.
 * I2  An absent member or an open file is never a problem, and never needs the user.
 */
#include "replica/parts/copies/readiness.h"
#include <assert.h>

static struct readiness verdict(enum readiness_state state, enum readiness_reason reason,
				bool needs_user)
{
	return (struct readiness){.state = state, .reason = reason, .needs_user = needs_user};
}

static struct readiness syncing(enum readiness_reason reason)
{
	return verdict(READINESS_SYNCING, reason, false);
}

static struct readiness stalled(enum readiness_reason reason, enum readiness_obstacle obstacle)
{
	const bool needs_user = obstacle == OBSTACLE_PAUSED || obstacle == OBSTACLE_NO_SPACE ||
				obstacle == OBSTACLE_KEEPERS_LACK;

	assert(obstacle != OBSTACLE_NONE);
	return (struct readiness){.state = READINESS_STALLED,
				  .reason = reason,
				  .obstacle = obstacle,
				  .needs_user = needs_user};
}

static enum readiness_obstacle connection_obstacle(const struct readiness_facts *f)
{
	if (f->is_paused)
		return OBSTACLE_PAUSED;
	return f->is_connected ? OBSTACLE_NONE : OBSTACLE_OFFLINE;
}

static bool has_missing_files(const struct readiness_incoming *in)
{
	return in->requested || in->unavailable || in->postponed || in->lacks_space;
}

enum readiness_obstacle readiness_receiver_obstacle(enum readiness_receiver receiver)
{
	static const enum readiness_obstacle obstacles[] = {
		[RECEIVER_KEEPER] = OBSTACLE_NONE,
		[RECEIVER_HELPER] = OBSTACLE_NONE,
		[RECEIVER_FULL] = OBSTACLE_RECEIVER_FULL,
		[RECEIVER_FAILING] = OBSTACLE_RECEIVER_FAILING,
		[RECEIVER_ABSENT] = OBSTACLE_RECEIVER_ABSENT,
		[RECEIVER_NONE] = OBSTACLE_OFFLINE,
	};

	return obstacles[receiver];
}

bool readiness_sends_contents(uint64_t files, enum readiness_obstacle obstacle)
{
	return files && obstacle == OBSTACLE_NONE;
}

bool readiness_sends_changes(bool has_changes, bool has_stuck_save)
{
	return has_changes && !has_stuck_save;
}

/* Return the work that moves now, or REASON_UP_TO_DATE if there is none. */
static enum readiness_reason find_moving_work(const struct readiness_facts *f)
{
	const bool is_online = connection_obstacle(f) == OBSTACLE_NONE;

	if (is_online && readiness_sends_contents(f->out.files, f->out.obstacle))
		return REASON_SENDING;
	if (is_online && f->in.requested && !f->in.lacks_space)
		return REASON_FETCHING;
	if (is_online && readiness_sends_changes(f->out.has_changes, f->out.has_stuck_save))
		return REASON_SENDING;
	if (is_online && f->out.is_confirming)
		return REASON_CONFIRMING;
	if (f->out.is_filling_bucket)
		return REASON_SENDING;
	if (is_online && (f->is_behind || f->is_loading))
		return REASON_RECEIVING;
	if (f->is_adopting)
		return REASON_ADOPTING;
	/* Work that is known to be stuck is reported in place of an unfinished count. */
	if (f->hidden || f->out.has_changes || f->out.files || has_missing_files(&f->in))
		return REASON_UP_TO_DATE;
	if (f->out.unconfirmed && !f->out.is_uncounted)
		return REASON_UP_TO_DATE;
	if (f->out.is_uncounted || f->in.is_searching || f->is_loading)
		return REASON_CHECKING;
	return REASON_UP_TO_DATE;
}

static enum readiness_obstacle upload_obstacle(const struct readiness_facts *f)
{
	if (f->is_paused)
		return OBSTACLE_PAUSED;
	if (f->is_connected && f->out.has_stuck_save && !f->out.files)
		return OBSTACLE_SAVE_STUCK;
	if (f->is_connected || f->out.obstacle == OBSTACLE_RECEIVER_ABSENT)
		return f->out.obstacle;
	return OBSTACLE_OFFLINE;
}

static enum readiness_obstacle confirmation_obstacle(const struct readiness_facts *f)
{
	if (f->out.denied >= f->out.unconfirmed && !f->out.is_uncounted)
		return OBSTACLE_KEEPERS_LACK;
	return f->is_paused ? OBSTACLE_PAUSED : OBSTACLE_KEEPER_UNAVAILABLE;
}

static enum readiness_obstacle download_obstacle(const struct readiness_facts *f)
{
	if (f->in.lacks_space)
		return OBSTACLE_NO_SPACE;
	if (connection_obstacle(f) != OBSTACLE_NONE)
		return connection_obstacle(f);
	return f->in.unavailable ? OBSTACLE_NO_SOURCE : OBSTACLE_METERED;
}

static struct readiness judge_shared(const struct readiness_facts *f)
{
	const enum readiness_reason moving = find_moving_work(f);
	const bool is_online = connection_obstacle(f) == OBSTACLE_NONE;

	if (moving != REASON_UP_TO_DATE)
		return syncing(moving);
	if (f->hidden)
		return verdict(READINESS_STALLED, REASON_HIDDEN_WORK,
			       f->hidden == HIDDEN_UNTIL_USER_ACTS);
	if (f->out.unconfirmed && !f->out.files)
		return stalled(REASON_UNCONFIRMED, confirmation_obstacle(f));
	if (f->out.files || f->out.has_changes)
		return stalled(REASON_UNSENT, upload_obstacle(f));
	if (has_missing_files(&f->in))
		return stalled(REASON_MISSING, download_obstacle(f));
	if (f->out.has_open_file && !is_online)
		return stalled(REASON_UNSENT, upload_obstacle(f));
	if (f->is_paused)
		return verdict(READINESS_QUIET, REASON_PAUSED, true);
	if (!f->is_connected) /* I2 */
		return verdict(READINESS_QUIET, REASON_OFFLINE, false);
	if (f->rewritten) /* "wait --ready" fetches them. */
		return verdict(READINESS_QUIET, REASON_REWRITTEN, false);
	if (f->out.has_open_file) /* I2 */
		return verdict(READINESS_QUIET, REASON_WRITING, false);
	assert(!f->out.is_uncounted && !f->in.is_searching && !f->is_behind); /* I1 */
	return verdict(READINESS_READY, REASON_UP_TO_DATE, false);
}

static struct readiness judge_state(const struct readiness_facts *f)
{
	if (!f->has_daemon)
		return verdict(READINESS_OFF, REASON_NO_DAEMON, true);
	if (f->has_error)
		return verdict(READINESS_PROBLEM, REASON_ERROR, true);
	if (!f->is_shared)
		return verdict(READINESS_QUIET, REASON_UNSHARED, true);
	if (f->out.unassigned)
		return verdict(READINESS_QUIET, REASON_NO_KEEPER, !f->out.is_uncounted);
	return judge_shared(f);
}

struct readiness readiness_judge(const struct readiness_facts *f)
{
	struct readiness r = judge_state(f);

	/* Files without a keeper do not stop other work. */
	if (r.reason == REASON_NO_KEEPER)
		r.is_busy = find_moving_work(f) != REASON_UP_TO_DATE || f->out.has_open_file;
	else
		r.is_busy = r.state == READINESS_SYNCING || r.reason == REASON_WRITING;
	return r;
}

const char *readiness_receiver_name(enum readiness_receiver receiver)
{
	static const char *const names[] = {
		[RECEIVER_KEEPER] = "keeper", [RECEIVER_HELPER] = "helper",
		[RECEIVER_FULL] = "full",     [RECEIVER_FAILING] = "failing",
		[RECEIVER_ABSENT] = "absent", [RECEIVER_NONE] = "none"};

	return names[receiver];
}

const char *readiness_state_name(enum readiness_state state)
{
	static const char *const names[] = {
		[READINESS_OFF] = "off",         [READINESS_PROBLEM] = "problem",
		[READINESS_SYNCING] = "syncing", [READINESS_STALLED] = "stalled",
		[READINESS_QUIET] = "quiet",     [READINESS_READY] = "ready"};

	return names[state];
}
