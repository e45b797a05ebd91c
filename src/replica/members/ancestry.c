// SPDX-License-Identifier: MIT
/*
 * ancestry.c - facts about roster records that depend only on their ancestors
 *
 * Most records follow all earlier ones.  Each record therefore notes how many of the first records
 * are its ancestors, which answers nearly every question without a walk.
 *
 * A member can write thousands of concurrent records, and each is compared with the same few
 * decisions.  Such a decision becomes a landmark: every record has a bit that says whether it comes
 * before, and one that says whether it comes after.
 *
 * I1  parents have lower numbers than their children
 * I2  a list or pin that keeps its kind names a usable OWNER record among its ancestors, or is a
 *     sound first OWNER record
 */
#include "replica/members/ancestry.h"
#include <stdlib.h>

#define WALK_MAX 64 /* records; between those that are further apart, a landmark is made */

void ancestry_fini(struct ancestry *a)
{
	free(a->landmarks_made);
	free(a->at);
	free(a->devices);
}

bool ancestry_reserve(struct ancestry *a, uint32_t records, uint32_t devices)
{
	struct ancestry_record *at = realloc(a->at, MAX(records, 1U) * sizeof(*at));

	if (!at)
		return false;
	a->at = at;
	struct ancestry_device *all = realloc(a->devices, MAX(devices, 1U) * sizeof(*all));

	if (!all)
		return false;
	a->devices = all;
	if (!a->landmarks_made)
		a->landmarks_made = calloc(1, sizeof(*a->landmarks_made));
	return a->landmarks_made != NULL;
}

void ancestry_add_device(struct ancestry *a, const struct device_id *id)
{
	a->devices[a->devices_count++] = (struct ancestry_device){*id, ANCESTRY_NONE};
}

bool ancestry_is_decision(uint8_t kind)
{
	return kind >= MEMBER_FOUND && kind <= MEMBER_RETIRE;
}

static bool walk(const struct ancestry *a, uint32_t earlier, uint32_t later)
{
	for (uint32_t k = earlier; k <= later; k++)
		a->at[k].is_marked = k == later;
	for (uint32_t k = later; k > earlier; k--) {
		const struct ancestry_record *r = &a->at[k];

		if (r->is_marked && earlier < r->covers)
			return true;
		for (uint32_t p = 0; r->is_marked && p < r->parents_count; p++)
			a->at[r->parents[p]].is_marked = true;
	}
	return a->at[earlier].is_marked;
}

/* Return the bit of a landmark, or 0 for any other record. */
static uint64_t landmark_of(const struct ancestry *a, uint32_t record)
{
	return a->at[record].landmarks_before & a->at[record].landmarks_after;
}

static uint64_t landmarks_before_parents(const struct ancestry *a, const struct ancestry_record *r)
{
	uint64_t mask = 0;

	for (uint32_t p = 0; p < r->parents_count; p++)
		mask |= a->at[r->parents[p]].landmarks_before;
	return mask;
}

/* Make a record a landmark, in place of the oldest one. */
static void make_landmark(const struct ancestry *a, uint32_t record)
{
	const uint64_t bit = UINT64_C(1) << (*a->landmarks_made)++ % ANCESTRY_LANDMARKS;

	for (struct ancestry_record *r = a->at; r < a->at + a->count; r++) {
		r->landmarks_before &= ~bit;
		r->landmarks_after &= ~bit;
	}
	a->at[record].landmarks_before |= bit;
	a->at[record].landmarks_after |= bit;
	for (struct ancestry_record *r = a->at + record + 1; r < a->at + a->count; r++)
		r->landmarks_before |= landmarks_before_parents(a, r) & bit;
	for (uint32_t k = record; k > 0; k--)
		for (uint32_t p = 0; p < a->at[k].parents_count; p++)
			a->at[a->at[k].parents[p]].landmarks_after |=
				a->at[k].landmarks_after & bit;
}

static bool is_list(uint8_t kind)
{
	return kind == MEMBER_OWNER || kind == MEMBER_RECOVER;
}

/* Return true if a record is a decision that its ancestors may allow, under some owner key. */
static bool is_possible_decision(const struct ancestry_record *r)
{
	if (r->kind == MEMBER_RETIRE && r->author == r->subject)
		return true;
	return ancestry_is_decision(r->kind) && r->by_possible_admin;
}

bool ancestry_precedes(const struct ancestry *a, uint32_t earlier, uint32_t later)
{
	if (earlier >= later) /* I1 */
		return false;
	if (earlier < a->at[later].covers)
		return true;
	const struct ancestry_record *first = &a->at[earlier];

	if (!landmark_of(a, earlier) && !landmark_of(a, later)) {
		if (later - earlier <= WALK_MAX)
			return walk(a, earlier, later);
		make_landmark(a, is_list(first->kind) || is_possible_decision(first) ? earlier
										     : later);
	}
	return (first->landmarks_after & a->at[later].landmarks_before) != 0;
}

bool ancestry_is_concurrent(const struct ancestry *a, uint32_t one, uint32_t other)
{
	return one != other && !ancestry_precedes(a, MIN(one, other), MAX(one, other));
}

bool ancestry_follows_owner(const struct ancestry *a, const uint32_t *parents, uint32_t count)
{
	for (uint32_t p = 0; p < count; p++)
		if (a->at[parents[p]].follows_owner || a->at[parents[p]].kind == MEMBER_OWNER)
			return true;
	return false;
}

static bool is_among(const struct ancestry *a, uint32_t record, const uint32_t *heads,
		     uint32_t count)
{
	for (uint32_t k = 0; k < count; k++)
		if (record == heads[k] || ancestry_precedes(a, record, heads[k]))
			return true;
	return false;
}

enum role ancestry_highest_role(const struct ancestry *a, const uint32_t *records, uint32_t count,
				uint32_t device)
{
	enum role highest = ROLE_NONE;
	bool is_admitted = false;

	for (uint32_t k = a->devices[device].last_decision; k != ANCESTRY_NONE;
	     k = a->at[k].earlier) {
		const struct ancestry_record *r = &a->at[k];

		if (r->role == ROLE_NONE || !r->by_possible_admin ||
		    !is_among(a, k, records, count))
			continue;
		highest = MAX(highest, r->role);
		is_admitted |= r->kind != MEMBER_ROLE;
	}
	return is_admitted ? highest : ROLE_NONE;
}

enum role ancestry_listed_role(const struct ancestry *a, uint32_t list, uint32_t device)
{
	const struct ancestry_record *r = &a->at[list];
	const enum role listed = device == r->subject
					 ? ROLE_ADMIN
					 : owner_record_role(r->members, &a->devices[device].id);

	if (listed == ROLE_NONE)
		return ROLE_NONE;
	const enum role highest = ancestry_highest_role(a, &list, 1, device);

	return MIN(listed, highest);
}

static uint32_t covered_by_parents(const struct ancestry *a, const struct ancestry_record *r)
{
	uint32_t covers = 0;

	for (uint32_t p = 0; p < r->parents_count; p++) {
		const uint32_t parent = r->parents[p], theirs = a->at[parent].covers;

		covers = MAX(covers, theirs == parent ? parent + 1 : theirs);
	}
	return covers;
}

/* Return true if a list or pin can have an effect on some device (I2). */
static bool is_usable(const struct ancestry *a, uint32_t record)
{
	const struct ancestry_record *r = &a->at[record];

	if (r->kind != MEMBER_PIN && !r->by_possible_admin)
		return false;
	if (r->kind == MEMBER_OWNER &&
	    ancestry_highest_role(a, &record, 1, r->subject) < ROLE_ADMIN)
		return false;
	if (r->under == ANCESTRY_NONE)
		return r->kind == MEMBER_OWNER && (r->is_sound || r->follows_owner);
	if (a->at[r->under].kind != MEMBER_OWNER || !ancestry_precedes(a, r->under, record))
		return false;
	return r->kind != MEMBER_RECOVER || r->author == a->at[r->under].subject;
}

void ancestry_add(struct ancestry *a, const struct ancestry_record *record, bool follows_all)
{
	const uint32_t number = a->count++;
	struct ancestry_record *r = &a->at[number];

	*r = *record;
	r->landmarks_before = landmarks_before_parents(a, r);
	r->landmarks_after = 0;
	r->covers = follows_all ? number : covered_by_parents(a, r);
	r->follows_owner = ancestry_follows_owner(a, r->parents, r->parents_count);
	r->by_possible_admin =
		r->kind == MEMBER_FOUND ||
		ancestry_highest_role(a, r->parents, r->parents_count, r->author) == ROLE_ADMIN;
	if ((is_list(r->kind) || r->kind == MEMBER_PIN) && !is_usable(a, number)) {
		r->kind = 0;
	} else if (is_list(r->kind)) {
		r->earlier = a->last_list;
		a->last_list = number;
	} else if (is_possible_decision(r)) {
		r->earlier = a->devices[r->subject].last_decision;
		a->devices[r->subject].last_decision = number;
	}
}
