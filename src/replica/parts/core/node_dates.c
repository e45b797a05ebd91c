// SPDX-License-Identifier: MIT
/*
 * node_dates.c - keep the members' dates, and cause a step when one passes
 *
 * A device never applies its own date.  It goes on dialling, because only a member can tell it of a
 * later one.
 */
#include "replica/parts/core/node_dates.h"
#include "replica/members/roster_dates.h"
#include "replica/parts/core/core.h"

struct node_dates {
	struct wr list; /* struct roster_date */
	int64_t now_ms; /* of the latest step */
	bool has_changed;
	uint64_t due_usec; /* when the next date passes, or 0 */
	bool is_refused;
	struct device_id refuser;
};

static const struct roster_date *date_at(const struct node *n, size_t index)
{
	const struct roster_date *all = (const void *)n->dates->list.at;

	return index < n->dates->list.len / sizeof(*all) ? &all[index] : NULL;
}

static const struct roster_date *find(const struct node *n, const struct device_id *device)
{
	const struct roster_date *d;

	for (size_t k = 0; (d = date_at(n, k)); k++)
		if (device_equal(&d->device, device))
			return d;
	return NULL;
}

static enum access_state judge(const struct roster_date *d, int64_t now_ms)
{
	return access_date_judge((struct access_facts){d->role, d->until_ms, now_ms});
}

int64_t node_dates_until(const struct node *n, const struct device_id *device)
{
	const struct roster_date *d = find(n, device);

	return d ? d->until_ms : ACCESS_DATE_NEVER;
}

enum access_state node_dates_state(const struct node *n, const struct device_id *device)
{
	const struct roster_date *d = find(n, device);

	return d ? judge(d, n->dates->now_ms) : ACCESS_UNLIMITED;
}

bool node_dates_has_changed(const struct node *n)
{
	return n->dates->has_changed;
}

void node_dates_set_refuser(struct node *n, const struct device_id *device)
{
	n->dates->is_refused = device != NULL;
	if (device)
		n->dates->refuser = *device;
}

const struct device_id *node_dates_refuser(const struct node *n)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (p->greeted && !p->joining) /* The refuser has a wrong clock or an old date. */
			return NULL;
	}
	return n->dates->is_refused ? &n->dates->refuser : NULL;
}

/* ---- hooks ---- */

static void begin_step(struct node *n, const struct event *ev)
{
	struct node_dates *state = n->dates;
	const struct roster_date *d;

	(void)ev;
	state->has_changed = false;
	for (size_t k = 0; (d = date_at(n, k)); k++)
		state->has_changed |= (judge(d, state->now_ms) == ACCESS_ENDED) !=
				      (judge(d, n->step.wall_ms) == ACCESS_ENDED);
	state->now_ms = n->step.wall_ms;
}

static void note_step(struct node *n, const struct event *ev)
{
	struct node_dates *state = n->dates;
	const struct roster_date *d;
	int64_t next_ms = INT64_MAX;

	(void)ev;
	for (size_t k = 0; (d = date_at(n, k)); k++) {
		const enum access_state access = judge(d, state->now_ms);

		if (access == ACCESS_ENDING)
			next_ms = MIN(next_ms, d->until_ms);
		if (access == ACCESS_LIMITED)
			next_ms = MIN(next_ms, d->until_ms - ACCESS_DATE_NOTICE_MS);
	}
	state->due_usec = 0;
	if (next_ms == INT64_MAX)
		return;
	const int64_t wait_ms = MIN(next_ms - MAX(state->now_ms, 0), 365 * DAY_MS);

	state->due_usec = n->now + (uint64_t)(MAX(wait_ms, 0) + 1) * 1000;
}

static void roster_grew(struct node *n)
{
	struct wr list = {0};

	roster_dates_list(n->roster, &list);
	if (list.bad) {
		wr_fini(&list);
		n->step.acts->bad = true;
		return;
	}
	wr_fini(&n->dates->list);
	n->dates->list = list;
}

static enum err start(struct node *n)
{
	roster_grew(n);
	return ERR_OK;
}

static uint64_t deadline(const struct node *n)
{
	return n->dates->due_usec ? n->dates->due_usec : UINT64_MAX;
}

static void fini(struct node *n)
{
	wr_fini(&n->dates->list);
}

const struct part node_dates_part = {
	PART_STATE(dates),        .fini = fini,
	.start = start,           .roster_grew = roster_grew,
	.begin_step = begin_step, .note_step = note_step,
	.deadline = deadline,
};
