// SPDX-License-Identifier: MIT
/* revocations.c - what a revocation in one folder means in another: R10 to R12 in README.md */
#include "person/revocations.h"
#include "person/team.h"

struct visitor {
	const struct mine *m;
	const struct membership *folder;
	const struct membership_seat *member;
	enum revocations_effect wanted;
	void (*visit)(void *arg, const struct revocations_finding *finding);
	void *arg;
};

/* R12 */
static bool is_dismissed(const struct visitor *v, const struct membership_removal *r)
{
	for (size_t k = 0; k < v->folder->approvals_count; k++) {
		const struct membership_approval *a = &v->folder->approvals[k];

		if (device_equal(&a->author, &r->subject)) /* Its thief may be an admin here. */
			continue;
		if (memcmp(&a->record, &r->record, sizeof(r->record)) == 0)
			return true;
	}
	if (!mine_is_dismissed(v->m, &r->record))
		return false;
	/* About other people's devices, an admin decides for all members, with an approval. */
	return v->folder->own_role != ROLE_ADMIN || mine_includes(v->m, &r->subject);
}

/* R11: return true if another computer can decide about a member. */
static bool has_other_admin(const struct membership *folder, const struct device_id *member)
{
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (seat->role == ROLE_ADMIN && !seat->is_key &&
		    !device_equal(&seat->device, member))
			return true;
	}
	return false;
}

static enum revocations_effect judge(const struct visitor *v, const struct membership_removal *r)
{
	if (!r->is_in_force)
		return REVOCATION_IGNORED;
	if (is_dismissed(v, r))
		return REVOCATION_IGNORED;
	if (mine_remembers(v->m, &r->subject, MINE_REVOKED, r))
		return REVOCATION_COUNTS;
	if (team_must_follow(v->m, v->folder, r))
		return REVOCATION_COUNTS;
	if (team_bars_from_guests(&v->m->facts, v->folder, r))
		return REVOCATION_COUNTS;
	if (membership_role(v->folder, &r->author) == ROLE_ADMIN)
		return REVOCATION_COUNTS;
	if (v->folder->own_role == ROLE_NONE)
		return REVOCATION_IGNORED;
	if (v->folder->own_role != ROLE_ADMIN && has_other_admin(v->folder, &r->subject))
		return REVOCATION_IGNORED;
	if (mine_find(&v->m->own, &r->subject)) /* Its user has left a team, for example. */
		return REVOCATION_IGNORED;
	return REVOCATION_WARNS;
}

static void visit_removal(const struct visitor *v, const struct membership_removal *r,
			  const char *revoked_in)
{
	if (judge(v, r) == v->wanted)
		v->visit(v->arg, &(struct revocations_finding){
					 v->member, v->wanted, r->record, revoked_in,
					 team_must_follow(v->m, v->folder, r),
					 team_bars_from_guests(&v->m->facts, v->folder, r)});
}

static void visit_member(const struct visitor *v)
{
	const struct mine_facts *facts = &v->m->facts;
	const struct device_id *device = &v->member->device;

	/* These outlast their folders. */
	EACH_FACT (e, facts, endings)
		if (e->cause == MINE_REVOKED && device_equal(&e->device, device))
			visit_removal(v, &e->removal, e->folder_name);
	EACH_FACT (other, facts, folders)
		EACH_REMOVAL (r, other, device)
			if (!mine_remembers(v->m, device, MINE_REVOKED, r) &&
			    !mine_is_by_former_user(v->m, other, r))
				visit_removal(v, r, other->name);
}

void revocations_each(const struct mine *m, const struct membership *folder,
		      void (*visit)(void *arg, const struct revocations_finding *finding),
		      void *arg)
{
	for (size_t k = 0; k < folder->seats_count; k++) {
		struct visitor v = {m, folder, &folder->seats[k], REVOCATION_COUNTS, visit, arg};

		if (v.member->role == ROLE_NONE || device_equal(&v.member->device, &m->facts.self))
			continue;
		visit_member(&v);
		v.wanted = REVOCATION_WARNS;
		visit_member(&v);
	}
}
