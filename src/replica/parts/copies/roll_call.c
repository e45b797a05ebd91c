// SPDX-License-Identifier: MIT
/* roll_call.c - ask the members whether they stay: see roll_call.h */
#include "replica/parts/copies/roll_call.h"
#include "replica/parts/copies/grade.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_distrust.h"
#include "replica/parts/keeping/node_stores.h"

static const struct peer *working_peer(struct node *n, const struct device_id *device)
{
	const struct keepers_contact *keeper = keepers_contact(n->keepers, device);

	if (keeper && !keeper->is_distrusted && keeper->state != KEEPERS_REACHABLE)
		return NULL;
	for (uint32_t i = 0; i < spread_count(n->spread); i++) {
		const struct peer *p = spread_at(n->spread, i);

		if (device_equal(&p->device, device) && !p->store.has_stopped)
			return p;
	}
	return NULL;
}

static bool is_giver(const struct roll_call *r, const struct roster_member *m)
{
	return map_get(r->givers, BYTES_OF(m->device.b), &(struct bytes){NULL, 0});
}

static bool must_warn(const struct roll_call *r, struct node *n, const struct roster_member *m)
{
	if (!r->warns_keepers || device_equal(&m->device, &r->subject))
		return false;
	if (!keepers_contact(n->keepers, &m->device))
		return false;
	return node_stores_route(n, &m->device) != NULL;
}

/* Each question may wake a disk, so ask only the members whose answer matters. */
static bool must_ask(const struct roll_call *r, struct node *n, const struct roster_member *m)
{
	if (must_warn(r, n, m))
		return true;
	if (is_giver(r, m) || device_equal(&m->device, &r->subject))
		return grade_is_reachable(n, &m->device);
	const struct peer *p = working_peer(n, &m->device);

	if (!p || !p->greeted)
		return false;
	if (m->role == ROLE_ADMIN)
		return true;
	if (!device_equal(&r->subject, &n->config.device.pub)) /* Only leaving needs a witness. */
		return false;
	if (r->has_witness) /* One is enough. */
		return false;
	return r->had_all_bundles;
}

static enum err ask(struct roll_call *r, struct node *n, const struct roster_member *m)
{
	const struct receipts_terms terms = {.from = RECEIPTS_FROM_MEMBERS,
					     .needed = 1,
					     .trusts_all = device_equal(&m->device, &r->subject),
					     .only = m->device};
	const struct peer *p = working_peer(n, &m->device);

	r->had_all_bundles = p && p->greeted && !log_lacks(n->log, p->theirs);
	r->has_laggard |= p && !r->had_all_bundles;
	r->members++;
	r->admins += m->role == ROLE_ADMIN;
	if (!must_ask(r, n, m))
		return ERR_OK;
	r->ping = receipts_begin(&n->receipts, &terms);
	if (!r->ping)
		return fail(ERR_NOMEM);
	receipts_add(r->ping, &WIRE_STAYS, 0);
	if (must_warn(r, n, m)) {
		struct hash subject;

		memcpy(subject.b, r->subject.b, HASH_LEN);
		receipts_add(r->ping, &subject, 0);
	}
	receipts_start(r->ping);
	return ERR_AGAIN;
}

static void note_answer(struct roll_call *r, struct node *n, const struct roster_member *m)
{
	const struct peer *p = working_peer(n, &m->device);

	assert(device_equal(&r->ping->terms.only, &m->device));
	if (device_equal(&m->device, &r->subject))
		r->subject_has_unpublished = r->ping->holder_has_unpublished ||
					     (p && !vector_covers(log_held(n->log), p->theirs));
	if (receipts_suffice(r->ping, 0)) {
		r->subject_has_answered |= device_equal(&m->device, &r->subject);
		r->givers_staying += is_giver(r, m);
		r->has_witness |= r->had_all_bundles;
		return;
	}
	if (!p || r->ping->had_silence) /* A member that has not answered may stay. */
		return;
	assert(r->members > 0); /* ask() has counted it. */
	r->members--;
	if (m->role == ROLE_ADMIN) {
		r->admins--;
		r->has_busy_admin = true;
	}
}

static bool is_called(const struct roll_call *r, struct node *n, const struct roster_member *m)
{
	if (!core_is_other_member(n, m))
		return false;
	if (device_equal(&m->device, &r->subject)) /* It may have unpublished changes. */
		return true;
	/* A distrusted member is no witness, and no admin to leave the folder to. */
	return !node_distrust_has(n, &m->device);
}

enum err roll_call_step(struct roll_call *r, struct node *n)
{
	if (receipts_is_waiting(r->ping))
		return ERR_AGAIN;
	if (r->ping) {
		note_answer(r, n, roster_at(n->roster, r->position++));
		roll_call_fini(r);
	}
	for (; r->position < roster_count(n->roster); r->position++) {
		const struct roster_member *m = roster_at(n->roster, r->position);
		const enum err e = is_called(r, n, m) ? ask(r, n, m) : ERR_OK;

		if (e)
			return e;
	}
	return ERR_OK;
}

void roll_call_fini(struct roll_call *r)
{
	receipts_end(r->ping);
	r->ping = NULL;
}
