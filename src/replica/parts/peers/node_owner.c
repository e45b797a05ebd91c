// SPDX-License-Identifier: MIT
/*
 * node_owner.c - make, use and trust an owner key
 *
 * A recovery first revokes each member that it omits with an ordinary record.  That record gives
 * the device a cutoff and a removal notice.  The list itself then only has to settle what the
 * ordinary records cannot: the records that it has not seen, and the devices that it brings back.
 *
 * Each event writes one record and its keys, so that the journal space of a step is bounded.
 */
#include "replica/parts/peers/node_owner.h"
#include "base/cleanup.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"

bool node_owner_is_in_step(struct node *n, const struct device_id *device)
{
	struct hash mine;

	roster_digest(n->roster, &mine);
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (device && !device_equal(&p->device, device))
			continue;
		if (p->roster.has_digest && memcmp(&p->roster.digest, &mine, sizeof(mine)) == 0)
			return true;
	}
	return false;
}

static enum err write_pin(struct node *n, const struct hash *owner)
{
	auto_wr record = {0};
	const enum err e = roster_owner_write_pin(n->roster, owner, n->step.wall_ms, &record);

	return e ? e : n->up->add_record(n, &record);
}

enum err node_owner_state_pin(struct node *n)
{
	struct owner_key owner;

	if (n->config.reader || !roster_owner_key(n->roster, &owner) ||
	    !roster_owner_is_unstated(n->roster))
		return ERR_OK;
	if (roster_owner_has_many_heads(n->roster)) /* The new record makes this call due again. */
		return node_roster_join_heads(n);
	step_report(&n->step, false, "the owner key is %s, which %s has made", owner.key->name,
		    owner.author->name);
	return write_pin(n, &owner.record);
}

static enum err make_key(struct node *n, const struct owner_request *request)
{
	auto_wr record = {0};
	struct hash hash;
	enum err e = roster_owner_write_key(n->roster, request->action, &request->record,
					    n->step.wall_ms, &record);

	if (e)
		return e;
	hash_blake(wr_view(&record), &hash);
	e = n->up->add_record(n, &record);
	return e || request->action != OWNER_REPLACE ? e : write_pin(n, &hash);
}

/* Return the bundles that the connected devices have applied, or NULL if there is no memory.  The
 * paper has only just started, and has applied few of them itself. */
static struct vector *applied_by_peers(struct node *n, const struct device_id *except)
{
	struct vector *all = vector_new(NULL, 0);

	for (uint32_t k = 0; all && k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);
		const struct vector *theirs = p->received.vector;

		if (!theirs || device_equal(&p->device, except))
			continue;
		struct vector *more = vector_join(all, theirs);

		vector_unref(all);
		all = more;
	}
	/* The logs of a folded entry have ended within every member's base, and need no cutoff. */
	struct vector *plain = all ? vector_new(all->at + (vector_generation(all) != 0),
						all->count - (vector_generation(all) != 0))
				   : NULL;

	vector_unref(all);
	return plain;
}

static enum err revoke(struct node *n, const struct device_id *device)
{
	const struct member_record m = {
		.kind = MEMBER_REMOVE, .subject = *device, .vec = applied_by_peers(n, device)};
	const enum err e = m.vec ? node_roster_write(n, &m) : fail(ERR_NOMEM);

	vector_unref(m.vec);
	return e;
}

static enum err recover(struct node *n, struct owner_request *request)
{
	const struct bytes members = request->record.members;
	auto_wr record = {0};

	if (!roster_owner_is(n->roster, &n->config.device.pub))
		return fail(ERR_REFUSED);
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (m->role == ROLE_NONE || owner_record_role(members, &m->device) != ROLE_NONE)
			continue;
		request->is_done = false;
		return revoke(n, &m->device);
	}
	const enum err e =
		roster_owner_write_recovery(n->roster, members, n->step.wall_ms, &record);

	return e ? e : n->up->add_record(n, &record);
}

enum err node_owner_on_request(struct node *n, struct event *ev)
{
	struct owner_request *request = ev->owner;

	if (core_own_role(n) == ROLE_NONE && request->action != OWNER_TRUST)
		return fail(ERR_REFUSED);
	request->is_done = core_own_role(n) == ROLE_NONE || !roster_owner_has_many_heads(n->roster);
	if (!request->is_done)
		return node_roster_join_heads(n);
	if (request->action == OWNER_TRUST)
		return write_pin(n, &request->record.under);
	return request->action == OWNER_RECOVER ? recover(n, request) : make_key(n, request);
}
