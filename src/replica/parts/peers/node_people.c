// SPDX-License-Identifier: MIT
/*
 * node_people.c - write this device's MEMBER_PEOPLE records
 *
 * STORED(0.4.0): after an upgrade, an admin records the open invitations of its earlier version by
 * itself, so that the other admins can list and cancel them.
 */
#include "replica/parts/peers/node_people.h"
#include "base/cleanup.h"
#include "replica/members/access_date.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/peers/admit.h"

struct node_people {
	struct people *cached;
	bool is_due; /* the roster has changed since the last tick */
	bool has_recorded_all; /* no invitation of an earlier version is left */
};

struct people *node_people_get(struct node *n)
{
	struct node_people *state = n->people;

	if (!state->cached || !roster_people_is_current(state->cached)) {
		roster_people_free(state->cached);
		state->cached = roster_people_new(n->roster);
	}
	return state->cached;
}

struct roster *node_people_roster(const struct node *n)
{
	return n->roster;
}

static struct node_people_admin describe_admin(struct node *n, const struct roster_member *m)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (p->greeted && !p->joining && device_equal(&p->device, &m->device))
			return (struct node_people_admin){m, true};
	}
	return (struct node_people_admin){m, false};
}

bool node_people_next_admin(struct node *n, uint32_t *cursor, struct node_people_admin *ret)
{
	while (*cursor < roster_count(n->roster)) {
		const struct roster_member *m = roster_at(n->roster, (*cursor)++);

		if (m->role == ROLE_ADMIN && core_is_other_member(n, m)) {
			*ret = describe_admin(n, m);
			return true;
		}
	}
	return false;
}

void node_people_list_invitations(struct node *n, int64_t wall_ms, struct wr *list)
{
	const struct people *people = core_own_role(n) == ROLE_ADMIN ? node_people_get(n) : NULL;

	if (people)
		admit_list_open(n->kv, n->roster, people, wall_ms, list);
}

bool node_people_next_offer(struct node *n, int64_t wall_ms, uint32_t *cursor,
			    struct node_people_offer *ret)
{
	const struct people *people = node_people_get(n);
	const struct people_invitation *i;

	while (people && (i = roster_people_invitation_at(people, (*cursor)++))) {
		if (!i->terms.is_offer || !device_equal(&i->issuer, &n->config.device.pub))
			continue;
		if (i->bar != BAR_NONE || wall_ms > i->terms.expires_ms)
			continue;
		ret->terms = i->terms;
		if (admit_find_secret(n->kv, &i->terms.id, ret->secret))
			return true;
	}
	return false;
}

static enum err write_record(struct node *n, const struct people_record *record)
{
	/* A writer may tell the members that she has created a folder for them, and that a revoked
	 * device is out of it. */
	const bool announces =
		record->action == PEOPLE_TEAM && record->stage <= PEOPLE_STAGE_OFFERED;
	auto_wr body = {0};

	if (core_own_role(n) < (announces ? ROLE_WRITER : ROLE_ADMIN))
		return fail(ERR_REFUSED);
	people_record_encode(&body, record);
	if (body.bad)
		return fail(ERR_NOMEM);
	return node_roster_say(
		n, &(struct member_record){.kind = MEMBER_PEOPLE, .unknown = wr_view(&body)});
}

static enum err record_invitation(struct node *n, const struct event *ev)
{
	struct people_record record = {.action = PEOPLE_INVITE,
				       .key = people_record_key(ev->invite.secret),
				       .role = ev->invite.role,
				       .expires_ms = ev->invite.expires_ms,
				       .uses = 1U + ev->invite.more};

	hash_blake(BYTES_OF(ev->invite.secret), &record.id);
	if (ev->invite.only_for) {
		record.key = *ev->invite.only_for;
		record.is_offer = true;
	}
	if (ev->invite.person) {
		assert(member_name_ok(bytes_text(ev->invite.person)));
		memcpy(record.person, ev->invite.person, strlen(ev->invite.person) + 1);
	}
	return write_record(n, &record);
}

/* STORED(0.1.0): an admission resets a member's rules, and the folder would return to those of the
 * first release until that member connects.  A wrong statement is corrected then too. */
static enum err restate_rules(struct node *n, const struct device_id *device)
{
	const struct roster_member *m = roster_find(n->roster, device);
	const struct member_record statement = {
		.kind = MEMBER_RULES,
		.subject = *device,
		.rules = roster_rules_last_stated(n->roster, device)};

	if (!m || m->role == ROLE_NONE || m->rules || !statement.rules)
		return ERR_OK;
	const enum err e = node_roster_write(n, &statement);

	return e == ERR_FULL ? ERR_OK : e;
}

static enum err repeat_grant(struct node *n, const struct roster_warning *warning)
{
	const struct vector *applied = vector_unfold(log_applied(n->log));
	auto_wr record = {0};

	if (!applied && log_applied(n->log))
		return fail(ERR_NOMEM);
	enum err e = admit_again(&n->step, n->roster, warning, applied, &record);

	vector_unref(applied);
	if (!e)
		e = n->up->add_record(n, &record);
	return e ? e : restate_rules(n, &warning->device);
}

/* Repeat the grant that an approval is about, or else dismiss the warning. */
static enum err approve(struct node *n, const struct people_record *approval)
{
	struct roster_warning warning;

	for (uint32_t cursor = 0; roster_warning_next(n->roster, &cursor, &warning);) {
		if (memcmp(&warning.record, &approval->approved, sizeof(warning.record)) != 0)
			continue;
		if (warning.kind != WARNING_KEY_REMOVED) /* Its words may have leaked. */
			return repeat_grant(n, &warning);
	}
	return write_record(n, approval);
}

static enum err write_date(struct node *n, const struct people_record *date)
{
	struct device_id device;

	memcpy(device.b, date->id.b, sizeof(device.b));
	if (core_own_role(n) != ROLE_ADMIN)
		return fail(ERR_REFUSED);
	if (access_date_check((struct access_facts){roster_role(n->roster, &device), date->until_ms,
						    n->step.wall_ms}))
		return fail(ERR_INVAL);
	return write_record(n, date);
}

static bool may_write_unasked(struct node *n)
{
	const struct roster_member *self = roster_find(n->roster, &n->config.device.pub);

	if (n->config.is_private)
		return false;
	if (n->config.is_read_only)
		return false;
	if (!self || !node_roster_admits(n)) /* This device is still joining. */
		return false;
	if (self->sheet) /* A recovery key acts only during a recovery. */
		return false;
	return self->role == ROLE_ADMIN;
}

enum err node_people_on_invite(struct node *n, struct event *ev)
{
	if (ev->invite.record && ev->invite.record->action == PEOPLE_FOREIGN)
		return may_write_unasked(n) ? write_record(n, ev->invite.record)
					    : fail(ERR_REFUSED);
	if (ev->invite.record && ev->invite.record->action == PEOPLE_UNTIL)
		return write_date(n, ev->invite.record);
	if (ev->invite.record && ev->invite.record->action == PEOPLE_APPROVE)
		return approve(n, ev->invite.record);
	if (ev->invite.record)
		return write_record(n, ev->invite.record);
	if (!ev->invite.revoke) {
		const enum err e = record_invitation(n, ev);

		if (e)
			return e;
	}
	const struct people *people = node_people_get(n);

	if (!people)
		return fail(ERR_NOMEM);
	return admit_invite(&n->step, n->roster, people, &n->config.device.pub, ev);
}

/* Write one record.  That makes the next tick due. */
static enum err write_next(struct node *n)
{
	const struct people *people = node_people_get(n);
	struct people_record late;

	if (!people)
		return fail(ERR_NOMEM);
	if (admit_find_unrecorded(&n->step, n->roster, people, &late))
		return write_record(n, &late);
	n->people->has_recorded_all = true;
	return ERR_OK;
}

static enum err tick(struct node *n)
{
	if (!n->people->is_due)
		return ERR_OK;
	n->people->is_due = false;
	const enum err e = write_next(n);

	return e == ERR_FULL ? ERR_OK : e;
}

static void roster_grew(struct node *n)
{
	n->people->is_due = !n->people->has_recorded_all && may_write_unasked(n);
}

static enum err start(struct node *n)
{
	roster_grew(n);
	return ERR_OK;
}

static uint64_t deadline(const struct node *n)
{
	return n->people->is_due ? 0 : UINT64_MAX;
}

static void fini(struct node *n)
{
	roster_people_free(n->people->cached);
}

const struct part node_people_part = {
	PART_STATE(people),         .fini = fini,         .start = start,
	.roster_grew = roster_grew, .deadline = deadline, .tick = tick,
};
