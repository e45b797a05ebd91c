// SPDX-License-Identifier: MIT
/*
 * grants.c - decide which grants are void
 *
 * A lost admin can sign records on any earlier state of the roster.  Nobody can tell those from
 * records that it wrote in good faith just before its revocation, so both kinds are void.
 *
 * An appointment is a grant of the admin role.  It supports the records of its subject that descend
 * from it, up to the next removal of that subject.
 *
 * I1  the result depends only on the graph, not on the order in which concurrent records are listed
 * I2  parents come first, so the standing of an appointment is final when the loop reaches it
 */
#include "replica/members/grants.h"

static bool is_removal_of(const struct grant_record *r, uint32_t device)
{
	return (r->kind == GRANT_REVOKES || r->kind == GRANT_RETIRES) && r->subject == device;
}

void grants_relate(const struct grants *g, uint32_t position)
{
	assert(position < g->count);

	for (uint32_t k = 0; k < g->count; k++)
		g->at[k].relation = k == position ? RELATION_SAME : RELATION_CONCURRENT;
	for (uint32_t k = position + 1; k-- > 0;) {
		const struct grant_record *r = &g->at[k];

		for (uint32_t p = 0; r->relation != RELATION_CONCURRENT && p < r->parents_count;
		     p++) {
			assert(r->parents[p] < k); /* I2 */
			g->at[r->parents[p]].relation = RELATION_ANCESTOR;
		}
	}
	for (uint32_t k = position + 1; k < g->count; k++) {
		struct grant_record *r = &g->at[k];

		for (uint32_t p = 0; p < r->parents_count; p++)
			if (r->parents[p] == position ||
			    g->at[r->parents[p]].relation == RELATION_DESCENDANT)
				r->relation = RELATION_DESCENDANT;
	}
}

/* Link the appointments in their order, and return the first. */
static uint32_t list_appointments(const struct grants *g)
{
	uint32_t first = GRANTS_NONE;

	for (uint32_t k = g->count; k-- > 0;) {
		const bool appoints = g->at[k].kind == GRANT_GIVES && g->at[k].role == ROLE_ADMIN;

		if (!appoints && g->at[k].kind != GRANT_LISTS)
			continue;
		g->at[k].next_appointment = first;
		first = k;
	}
	return first;
}

static bool was_appointed(const struct grants *g, uint32_t first, uint32_t device)
{
	for (uint32_t k = first; k != GRANTS_NONE; k = g->at[k].next_appointment)
		if (g->at[k].kind == GRANT_LISTS ? g->lists_admin(g->arg, k, device)
						 : g->at[k].subject == device)
			return true;
	return false;
}

/* Mark the records that the subject of a revocation or demotion wrote concurrently with it. */
static void mark_late(const struct grants *g, uint32_t removal)
{
	assert(g->at[removal].role < ROLE_ADMIN);

	grants_relate(g, removal);
	for (struct grant_record *r = g->at; r < g->at + g->count; r++) {
		if (r->author != g->at[removal].subject || r->relation != RELATION_CONCURRENT)
			continue;
		if (r->standing != STANDING_UNFOUNDED) /* It is exempt, or late already. */
			continue;
		r->standing = STANDING_LATE;
		r->cause = removal;
	}
}

/* Pass the standing of an appointment on to the records that it supports. */
static void support(const struct grants *g, uint32_t appointment, uint32_t admin)
{
	const bool is_sound = g->at[appointment].standing == STANDING_SOUND; /* I2 */

	grants_relate(g, appointment);
	for (struct grant_record *r = g->at; r < g->at + g->count; r++) {
		r->follows_removal = false;
		for (uint32_t p = 0; p < r->parents_count; p++) {
			const struct grant_record *parent = &g->at[r->parents[p]];

			r->follows_removal |=
				parent->follows_removal || (is_removal_of(parent, admin) &&
							    parent->relation != RELATION_ANCESTOR);
		}
		if (r->author != admin || r->relation != RELATION_DESCENDANT || r->follows_removal)
			continue;
		if (r->standing == STANDING_SOUND || r->standing == STANDING_LATE)
			continue;
		r->standing = is_sound ? STANDING_SOUND : STANDING_DERIVED;
		r->cause = is_sound ? GRANTS_NONE : appointment;
	}
}

void grants_judge(const struct grants *g)
{
	const uint32_t first = list_appointments(g);

	for (struct grant_record *r = g->at; r < g->at + g->count; r++) {
		r->standing = r->is_exempt ? STANDING_SOUND : STANDING_UNFOUNDED;
		r->cause = GRANTS_NONE;
	}
	for (uint32_t k = 0; k < g->count; k++)
		if (g->at[k].kind == GRANT_REVOKES && was_appointed(g, first, g->at[k].subject))
			mark_late(g, k);
	for (uint32_t k = first; k != GRANTS_NONE; k = g->at[k].next_appointment) {
		if (g->at[k].kind == GRANT_GIVES)
			support(g, k, g->at[k].subject);
		for (uint32_t d = 0; g->at[k].kind == GRANT_LISTS && d < g->devices; d++)
			if (g->lists_admin(g->arg, k, d))
				support(g, k, d);
	}
}

/* Return the role that the removals leave of one grant. */
static enum role role_left(const struct grants *g, uint32_t grant)
{
	enum role role = g->at[grant].role;

	grants_relate(g, grant);
	for (const struct grant_record *r = g->at; r < g->at + g->count; r++)
		if (is_removal_of(r, g->at[grant].subject) && r->relation != RELATION_ANCESTOR)
			role = MIN(role, r->role);
	return role;
}

enum role grants_role(const struct grants *g, uint32_t device)
{
	enum role role = ROLE_NONE;

	for (uint32_t k = g->count; k-- > 0;) {
		const struct grant_record *r = &g->at[k];

		if (r->kind != GRANT_GIVES || r->subject != device || r->role <= role)
			continue;
		if (r->standing != STANDING_SOUND)
			continue;
		const enum role left = role_left(g, k);

		role = MAX(role, left);
	}
	return role;
}
