// SPDX-License-Identifier: MIT
/*
 * mine.c - which computers are the user's own
 *
 * R1 to R9 are the rules in README.md.  Removals decide which computers are the user's, and those
 * decide which removals count.  mine_decide() breaks that circle by taking these steps in order:
 *
 *  1. Find the computers that were ever claimed, and forget the endings that no longer hold.
 *  2. Find the voices: the computers that were the user's before the newest removals.
 *  3. Remember the revocations by voices, and the voices that have left.  Inherit their answers.
 *  4. Find the user's computers.
 *  5. Find them again, without those that one of step 4 has called somebody else's.
 *  6. Find those whose yes was returned, and remember which computers have been the user's.
 *
 * I1  Each of the user's computers shares a folder with this one, and is not called revoked.
 * I2  No computer is the user's while the answer on this computer is no.
 */
#include "person/mine.h"
#include <stdlib.h>

#define EACH(element, m, array) EACH_FACT (element, &(m)->facts, array)

static bool is_self(const struct mine *m, const struct device_id *device)
{
	return device_equal(&m->facts.self, device);
}

static bool is_same_record(const struct hash *a, const struct hash *b)
{
	return memcmp(a->b, b->b, sizeof(a->b)) == 0;
}

const struct mine_computer *mine_find(const struct mine_set *set, const struct device_id *device)
{
	for (size_t k = 0; k < set->count; k++)
		if (device_equal(&set->at[k].device, device))
			return &set->at[k];
	return NULL;
}

const struct mine_answer *mine_find_answer(const struct mine *m, const struct device_id *device)
{
	EACH (answer, m, answers)
		if (device_equal(&answer->device, device))
			return answer;
	return NULL;
}

const struct mine_known *mine_find_known(const struct mine *m, const struct device_id *device)
{
	EACH (computer, m, known)
		if (device_equal(&computer->device, device))
			return computer;
	return NULL;
}

bool mine_is_reported(const struct mine *m, const struct device_id *from,
		      const struct device_id *device)
{
	EACH (r, m, reports)
		if (device_equal(&r->from, from) && device_equal(&r->device, device))
			return r->role != ROLE_NONE;
	return false;
}

bool mine_is_disowned_since(const struct mine *m, const struct device_id *device, int64_t wall_ms)
{
	const struct mine_answer *answer = mine_find_answer(m, device);

	return answer && answer->role == ROLE_NONE && (int64_t)answer->stamp_ms > wall_ms;
}

bool mine_is_dismissed(const struct mine *m, const struct hash *record)
{
	EACH (dismissed, m, dismissed)
		if (is_same_record(dismissed, record))
			return true;
	return false;
}

/* ---- what the folders say about a device ---- */

static bool is_shared_with(const struct membership *folder, const struct device_id *device)
{
	return folder->own_role != ROLE_NONE && membership_role(folder, device) != ROLE_NONE;
}

static bool is_guest_folder(const struct mine *m, const struct membership *folder)
{
	EACH (original, m, folders)
		if (folder->team_notes_count && membership_is_guest_folder(folder, original))
			return true;
	return false;
}

/* R29: the admin role in a guest's folder says nothing about the user's trust. */
static enum role trusted_role(const struct mine *m, const struct membership *folder, enum role role)
{
	return role == ROLE_ADMIN && is_guest_folder(m, folder) ? ROLE_WRITER : role;
}

/* Describe a device without regard to revocations. */
static struct mine_device describe_seats(const struct mine *m, const struct device_id *device)
{
	struct mine_device d = {*device, STANDING_UNKNOWN, "", "", ROLE_ADMIN, ROLE_NONE};

	EACH (folder, m, folders) {
		const struct membership_seat *seat = membership_seat(folder, device);

		if (!seat || seat->is_key || is_self(m, device))
			continue;
		const enum mine_standing standing =
			is_shared_with(folder, device) ? STANDING_MEMBER : STANDING_FORMER;

		if (standing == STANDING_MEMBER) {
			d.lowest_role = MIN(d.lowest_role, seat->role);
			d.highest_role = MAX(d.highest_role, trusted_role(m, folder, seat->role));
		}
		if (standing <= d.standing)
			continue;
		d.standing = standing;
		d.name = seat->name;
		d.folder = folder->name;
	}
	return d;
}

bool mine_shares_folder(const struct mine *m, const struct device_id *device)
{
	return describe_seats(m, device).standing == STANDING_MEMBER;
}

/* Return the time of the newest removal of a device, or of this computer, from a folder; or 0. */
static uint64_t newest_removal_ms(const struct mine_facts *facts, const struct membership *folder,
				  const struct device_id *device)
{
	uint64_t newest_ms = 0;

	if (!membership_seat(folder, device))
		return 0;
	EACH_REMOVAL (r, folder, device)
		newest_ms = MAX(newest_ms, r->time_ms);
	EACH_REMOVAL (r, folder, &facts->self)
		newest_ms = MAX(newest_ms, r->time_ms);
	return newest_ms;
}

uint64_t mine_newest_removal_ms(const struct mine_facts *facts, const struct device_id *device)
{
	uint64_t newest_ms = 0;

	EACH_FACT (folder, facts, folders)
		newest_ms = MAX(newest_ms, newest_removal_ms(facts, folder, device));
	return newest_ms;
}

/* R4: return true if both computers have been members of some folder ever since the answer. */
static bool is_tied(const struct mine *m, const struct mine_computer *c)
{
	EACH (folder, m, folders)
		if (is_shared_with(folder, &c->device) &&
		    newest_removal_ms(&m->facts, folder, &c->device) <= c->stamp_ms)
			return true;
	return false;
}

bool mine_has_admitted(const struct mine *m, const struct device_id *admin,
		       const struct device_id *device)
{
	EACH (folder, m, folders) {
		const struct membership_seat *seat = membership_seat(folder, device);

		if (seat && device_equal(&seat->admitted_by, admin))
			return true;
	}
	return false;
}

/* ---- revocations ---- */

static bool is_voice(const struct mine *m, const struct device_id *device)
{
	if (m->facts.paper && device_equal(m->facts.paper, device))
		return true;
	return is_self(m, device) || mine_find(&m->voices, device);
}

/* R6: return true if a removal may be one person's, of the computer of another. */
static bool is_between_people(const struct mine *m, const struct membership_removal *r)
{
	const struct mine_computer *author = mine_find(&m->claimed, &r->author);
	const struct mine_computer *subject = mine_find(&m->claimed, &r->subject);
	/* A computer that has left is still the person's that paired it. */
	const struct mine_answer *root = subject ? subject->root : mine_find_answer(m, &r->subject);

	if (!m->is_shared || !author || !root)
		return false;
	if (author->root == root)
		return false;
	if (author->root->origin == MINE_INVITED && root->origin == MINE_INVITED)
		return false;
	return !mine_is_reported(m, &r->subject, &r->author);
}

bool mine_is_by_former_user(const struct mine *m, const struct membership *folder,
			    const struct membership_removal *r)
{
	const struct mine_computer *author = mine_find(&m->voices, &r->author);

	EACH_REMOVAL (left, folder, &r->author)
		if (author && left->time_ms >= r->time_ms && left->time_ms <= author->stamp_ms)
			return true;
	return false;
}

/* R3: return true if peerfs has only repeated a revocation of a model or an original (R26, R30). */
static bool is_repeated(const struct mine *m, const struct membership *folder,
			const struct membership_removal *r)
{
	EACH (source, m, folders)
		EACH_REMOVAL (first, source, &r->subject)
			if (first->is_in_force && source != folder &&
			    (membership_is_guest_folder(folder, source) ||
			     membership_announcement(source, &folder->id, &folder->founder)))
				return r->is_revocation;
	return false;
}

/* Return true if only the user's computers and a removal's author can read a folder. */
static bool is_otherwise_private(const struct mine *m, const struct membership *folder,
				 const struct membership_removal *r)
{
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (seat->is_key || seat->role < ROLE_READER ||
		    device_equal(&seat->device, &r->author))
			continue;
		if (!is_self(m, &seat->device) && !mine_find(&m->claimed, &seat->device))
			return false;
	}
	return true;
}

/* R3: return true if a revocation's author is an admin of another of the user's own folders, such
 * as a new computer that nobody has confirmed here yet. */
static bool is_by_trusted_admin(const struct mine *m, const struct membership *revoked_in,
				const struct membership_removal *r)
{
	if (is_between_people(m, r) || mine_is_by_former_user(m, revoked_in, r))
		return false;
	if (is_repeated(m, revoked_in, r))
		return false;
	EACH (folder, m, folders) {
		if (folder == revoked_in || !membership_seat(folder, &r->subject))
			continue;
		if (membership_role(folder, &r->author) != ROLE_ADMIN)
			continue;
		if (folder->own_role != ROLE_ADMIN)
			continue;
		/* A team's admin has no say in my computers. */
		if (is_otherwise_private(m, folder, r))
			return true;
	}
	return false;
}

static bool is_pending(const struct mine *m, const struct membership_removal *r)
{
	return r->is_in_force && !mine_is_dismissed(m, &r->record);
}

/* Return the name of a folder in which the user has revoked a device, or NULL. */
static const char *find_own_revocation(const struct mine *m, const struct device_id *device)
{
	EACH (e, m, endings)
		if (e->cause == MINE_REVOKED && device_equal(&e->device, device) &&
		    is_pending(m, &e->removal))
			return e->folder_name;
	return NULL;
}

/* Return the name of a folder in which a device is revoked, or NULL.  For one of the user's
 * computers, only the revocations of R3 count. */
static const char *find_revocation(const struct mine *m, const struct device_id *device)
{
	const bool is_claimed = mine_find(&m->claimed, device) != NULL;

	EACH (folder, m, folders) {
		EACH_REMOVAL (r, folder, device) {
			if (!is_pending(m, r))
				continue;
			if (!is_claimed || is_by_trusted_admin(m, folder, r))
				return folder->name;
		}
	}
	return find_own_revocation(m, device);
}

static bool has_parted_in(const struct mine *m, const struct device_id *device,
			  const struct folder_id *folder)
{
	EACH (e, m, endings)
		if (e->cause == MINE_PARTED && device_equal(&e->device, device) &&
		    memcmp(&e->folder, folder, sizeof(*folder)) == 0)
			return true;
	return false;
}

uint64_t mine_ended_ms(const struct mine *m, const struct device_id *device, enum mine_cause cause)
{
	uint64_t newest_ms = 0;

	EACH (e, m, endings)
		if (e->cause == cause && device_equal(&e->device, device))
			newest_ms = MAX(newest_ms, e->removal.time_ms);
	return newest_ms;
}

bool mine_has_parted(const struct mine *m, const struct device_id *device)
{
	return mine_ended_ms(m, device, MINE_PARTED) > 0;
}

/* Return true if a computer has parted only by being revoked.  The author need not be known as the
 * user's: the others withdraw their introductions when they hear of that revocation. */
static bool is_parted_by_revocation(const struct mine *m, const struct device_id *device)
{
	bool is_revoked = false;

	EACH (e, m, endings) {
		if (e->cause != MINE_PARTED || !device_equal(&e->removal.subject, device))
			continue;
		if (!e->removal.is_revocation)
			return false;
		is_revoked |= is_pending(m, &e->removal);
	}
	return is_revoked;
}

bool mine_is_discredited(const struct mine *m, const struct device_id *device)
{
	if (!mine_has_parted(m, device))
		return find_revocation(m, device) != NULL;
	if (is_parted_by_revocation(m, device))
		return true;
	/* If it was handed down, a revocation in another folder concerns its next user. */
	EACH (e, m, endings)
		if (e->cause == MINE_REVOKED && device_equal(&e->device, device) &&
		    is_pending(m, &e->removal) && has_parted_in(m, device, &e->folder))
			return true;
	return false;
}

struct mine_device mine_describe(const struct mine *m, const struct device_id *device)
{
	struct mine_device d = describe_seats(m, device);
	const char *revoked_in = d.standing == STANDING_UNKNOWN ? NULL : find_revocation(m, device);

	if (revoked_in) {
		d.standing = STANDING_REVOKED;
		d.folder = revoked_in;
	}
	return d;
}

/* ---- finding the computers ---- */

enum scope {
	SCOPE_CLAIMED, /* ignore all revocations, and the removals that are not remembered yet */
	SCOPE_VOICES, /* ignore only the latter */
	SCOPE_OWN,
	SCOPE_RETURNED /* also ignore each yes that has not been returned */
};

struct search {
	const struct mine *m;
	enum scope scope;
	const struct mine_set *objectors; /* whose "no" counts, or NULL */
	struct mine_set *found;
};

/* R1.  A revocation in force counts whatever the clocks say. */
static bool is_revoked_despite(const struct mine *m, const struct device_id *device,
			       uint64_t yes_ms)
{
	return mine_ended_ms(m, device, MINE_REVOKED) > yes_ms || find_own_revocation(m, device);
}

/* R2: return true if a computer has paired both this one and another admin.  The two know each
 * other only through it, and a no from either makes it withdraw that introduction. */
static bool has_paired_both(const struct mine *m, const struct mine_answer *inviter,
			    const struct device_id *other)
{
	const struct mine_answer *answer = mine_find_answer(m, other);

	if (!inviter || inviter->invitations == 0)
		return false;
	if (answer && answer->role == ROLE_NONE)
		return false;
	const struct mine_device d = mine_describe(m, other);

	if (d.standing != STANDING_MEMBER || d.highest_role != ROLE_ADMIN)
		return false;
	return mine_has_admitted(m, &inviter->device, other);
}

/* R2: return true if a report denies that a computer is the user's. */
static bool objects(const struct search *s, const struct mine_report *r,
		    const struct mine_computer *c)
{
	const bool is_answered_here = c->answer && c->answer->origin != MINE_INHERITED;

	if (r->role != ROLE_NONE)
		return false;
	if (is_answered_here && r->stamp_ms <= c->stamp_ms) /* R1 */
		return false;
	if (device_equal(&r->from, &c->device)) /* Its user disowns this computer. */
		return is_self(s->m, &r->device);
	if (s->m->is_shared) /* R6: each of its people says no to the other's computers. */
		return false;
	if (!s->objectors || !device_equal(&r->device, &c->device))
		return false;
	return mine_find(s->objectors, &r->from) || has_paired_both(s->m, c->answer, &r->from);
}

static bool is_denied(const struct search *s, const struct mine_computer *c)
{
	EACH (report, s->m, reports)
		if (objects(s, report, c))
			return true;
	return false;
}

/* R15.  A computer tells a yes only to the computers that it counts as its user's. */
static bool has_returned_yes(const struct mine *m, const struct device_id *device)
{
	EACH (r, m, reports)
		if (r->role != ROLE_NONE && device_equal(&r->from, device))
			return true;
	return false;
}

static void consider(struct search *s, struct mine_computer c)
{
	if (s->found->count == MINE_COMPUTERS_MAX || mine_find(s->found, &c.device))
		return;
	if (is_self(s->m, &c.device))
		return;
	if (mine_ended_ms(s->m, &c.device, MINE_PARTED) > c.stamp_ms) /* R1 */
		return;
	if (s->scope != SCOPE_CLAIMED && is_revoked_despite(s->m, &c.device, c.stamp_ms))
		return;
	c.needs_return = c.needs_return && !has_returned_yes(s->m, &c.device);
	if (s->scope == SCOPE_RETURNED && c.needs_return)
		return;
	if (s->scope >= SCOPE_OWN) {
		const struct mine_device d = mine_describe(s->m, &c.device);

		if (d.standing != STANDING_MEMBER) /* I1 */
			return;
		if (!is_tied(s->m, &c))
			return;
		if (is_denied(s, &c))
			return;
		c.role = MIN(c.role, d.highest_role);
	}
	s->found->at[s->found->count++] = c;
}

static void consider_answer(struct search *s, const struct mine_answer *a)
{
	if (a->role == ROLE_NONE) /* I2 */
		return;
	/* R7: a thief could name an accomplice, and then retire the stolen computer. */
	if (a->origin == MINE_INHERITED && s->scope != SCOPE_CLAIMED &&
	    mine_is_discredited(s->m, &a->source))
		return;
	consider(s, (struct mine_computer){.device = a->device,
					   .role = a->role,
					   .answer = a,
					   .is_only_served = a->origin == MINE_SERVED,
					   .needs_return = a->origin == MINE_TYPED || !a->stamp_ms,
					   .stamp_ms = a->stamp_ms,
					   .introducer = a->origin == MINE_INHERITED
								 ? a->source
								 : s->m->facts.self,
					   .root = a});
}

/* R5: return true if a computer has admitted its introducer, perhaps through former members. */
static bool has_admitted_introducer(const struct mine *m, const struct mine_computer *c)
{
	EACH (folder, m, folders) {
		const struct membership_seat *seat = membership_seat(folder, &c->introducer);

		/* The latest admissions may form a cycle. */
		for (size_t steps = 0; seat && steps < folder->seats_count; steps++) {
			if (device_equal(&seat->admitted_by, &c->device))
				return true;
			if (membership_role(folder, &seat->admitted_by) != ROLE_NONE)
				break;
			seat = membership_seat(folder, &seat->admitted_by);
		}
	}
	return false;
}

/* R5: return true if a report introduces a computer. */
static bool introduces(const struct mine *m, const struct mine_computer *by,
		       const struct mine_report *r)
{
	if (r->role == ROLE_NONE || !device_equal(&r->from, &by->device))
		return false;
	if (by->role != ROLE_ADMIN)
		return false;
	if (r->is_inherited) /* The sender has checked it, by this rule. */
		return true;
	/* Two people may each have invited it.  STORED(0.6.0): it then reported each one to the
	 * other. */
	return mine_has_admitted(m, &by->device, &r->device) || has_admitted_introducer(m, by) ||
	       mine_has_admitted(m, &by->device, &m->facts.self);
}

static void consider_report(struct search *s, const struct mine_computer *by,
			    const struct mine_report *r)
{
	const struct mine_answer *answer = mine_find_answer(s->m, &r->device);

	if (answer && answer->role == ROLE_NONE) /* I2 */
		return;
	if (introduces(s->m, by, r))
		consider(s, (struct mine_computer){.device = r->device,
						   .role = r->role,
						   .is_only_served = by->is_only_served,
						   .needs_return = !r->stamp_ms,
						   .stamp_ms = MAX(r->stamp_ms, by->stamp_ms),
						   .introducer = by->device,
						   .root = by->root});
}

static void find_computers(struct search s)
{
	s.found->count = 0;
	EACH (answer, s.m, answers)
		consider_answer(&s, answer);
	for (size_t k = 0; k < s.found->count; k++) /* The set grows meanwhile. */
		EACH (report, s.m, reports)
			consider_report(&s, &s.found->at[k], report);
}

/* ---- endings ---- */

static const struct membership *find_folder(const struct mine *m, const struct folder_id *id)
{
	EACH (folder, m, folders)
		if (memcmp(&folder->id, id, sizeof(*id)) == 0)
			return folder;
	return NULL;
}

/* Return an ending's removal as its folder has it now, or NULL if a recovery has undone it. */
static const struct membership_removal *refresh(const struct mine *m, const struct mine_ending *e)
{
	const struct membership *folder = find_folder(m, &e->folder);

	if (!folder || !membership_seat(folder, &e->removal.subject))
		return &e->removal;
	EACH_REMOVAL (r, folder, &e->removal.subject)
		if (is_same_record(&r->record, &e->removal.record))
			return r;
	return NULL;
}

/* Return true if a recovery has undone one of the removals that had parted a computer. */
static bool is_reunited(const struct mine *m, const struct device_id *device)
{
	EACH (e, m, endings)
		if (e->cause == MINE_PARTED && device_equal(&e->device, device) && !refresh(m, e))
			return true;
	return false;
}

static bool is_needless(const struct mine *m, const struct mine_ending *e)
{
	if (m->facts.lacks_folders || mine_find_answer(m, &e->device))
		return false;
	return describe_seats(m, &e->device).standing == STANDING_UNKNOWN;
}

/* R6: return true if a revocation's subject is of a second person, who has come only since. */
static bool is_of_later_person(const struct mine *m, const struct membership_removal *r)
{
	const struct mine_computer *subject = mine_find(&m->claimed, &r->subject);

	return subject && subject->root->stamp_ms > r->time_ms && is_between_people(m, r);
}

static void publish_endings(struct mine *m)
{
	m->facts.endings = (const void *)m->endings.at;
	m->facts.endings_count = m->endings.len / sizeof(struct mine_ending);
}

/* R8 */
static void carry_endings(struct mine *m)
{
	EACH (old, m, endings) {
		const struct membership_removal *now = refresh(m, old);
		struct mine_ending e = *old;

		if (!now || is_needless(m, old))
			continue;
		if (old->cause == MINE_PARTED && is_reunited(m, &old->device))
			continue;
		if (old->cause == MINE_REVOKED && is_of_later_person(m, now))
			continue;
		e.removal = *now;
		wr_raw(&m->endings, &e, sizeof(e));
	}
	publish_endings(m);
}

bool mine_remembers(const struct mine *m, const struct device_id *device, enum mine_cause cause,
		    const struct membership_removal *r)
{
	EACH (e, m, endings)
		if (e->cause == cause && device_equal(&e->device, device) &&
		    is_same_record(&e->removal.record, &r->record))
			return true;
	return false;
}

static void remember(struct mine *m, const struct device_id *device, enum mine_cause cause,
		     const struct membership *folder, const struct membership_removal *r)
{
	struct mine_ending ending = {*device, cause, folder->id, "", *r};

	if (mine_remembers(m, device, cause, r))
		return;
	memcpy(ending.folder_name, folder->name, sizeof(ending.folder_name));
	wr_raw(&m->endings, &ending, sizeof(ending));
	publish_endings(m);
}

/* R3: return true if a removal's author and subject were the user's until their introductions were
 * withdrawn.  The revocation itself causes that, and the withdrawal may arrive first. */
static bool is_among_known(const struct mine *m, const struct membership_removal *r)
{
	if (m->is_shared || mine_find(&m->claimed, &r->subject) || mine_has_parted(m, &r->author))
		return false;
	return r->is_revocation && mine_find_known(m, &r->author) &&
	       mine_find_known(m, &r->subject);
}

/* R3: return true if the user has made a removal. */
static bool is_by_user(const struct mine *m, const struct membership *folder,
		       const struct membership_removal *r)
{
	if (!is_voice(m, &r->author) && !is_among_known(m, r))
		return false;
	if (mine_is_by_former_user(m, folder, r) || is_repeated(m, folder, r))
		return false;
	return !is_between_people(m, r);
}

/* R3.  A team's admin revokes many devices, so only those that still matter are remembered. */
static void remember_revocations(struct mine *m, const struct membership *folder)
{
	for (size_t k = 0; k < folder->removals_count; k++) {
		const struct membership_removal *r = &folder->removals[k];

		if (!r->is_revocation || is_self(m, &r->subject))
			continue;
		if (!is_by_user(m, folder, r))
			continue;
		if (mine_find(&m->voices, &r->subject) ||
		    has_parted_in(m, &r->subject, &folder->id) ||
		    mine_shares_folder(m, &r->subject))
			remember(m, &r->subject, MINE_REVOKED, folder, r);
	}
}

/* R4: return true if another of the user's computers has retired a computer since the answer. */
static bool is_retired_by_user(const struct mine *m, const struct mine_computer *c)
{
	EACH (folder, m, folders) {
		/* The end of a share retires all members.  The original may be unopened. */
		if (is_guest_folder(m, folder) ||
		    (m->facts.lacks_folders && folder->team_notes_count))
			continue;
		EACH_REMOVAL (r, folder, &c->device) {
			if (r->is_revocation || r->time_ms <= c->stamp_ms)
				continue;
			if (device_equal(&r->author,
					 &c->device)) /* It may have left one folder only. */
				continue;
			if (is_by_user(m, folder, r))
				return true;
		}
	}
	return false;
}

/* R4.  Returns true if the computer has been retired from some folder since the answer. */
static bool remember_parting(struct mine *m, const struct mine_computer *c)
{
	bool is_retired = false;

	EACH (folder, m, folders) {
		if (!membership_seat(folder, &c->device))
			continue;
		EACH_REMOVAL (r, folder, &c->device) {
			if (r->time_ms <= c->stamp_ms)
				continue;
			remember(m, &c->device, MINE_PARTED, folder, r);
			is_retired |= !r->is_revocation;
		}
		EACH_REMOVAL (r, folder, &m->facts.self)
			if (r->time_ms > c->stamp_ms)
				remember(m, &c->device, MINE_PARTED, folder, r);
	}
	return is_retired;
}

/* ---- inheritance ---- */

/* Return true if a yes has ended.  Its computer may be the user's again by an introduction. */
static bool has_lapsed(const struct mine *m, const struct mine_answer *answer)
{
	const struct mine_computer *c = mine_find(&m->voices, &answer->device);

	return answer->role != ROLE_NONE && c && !c->answer;
}

static bool is_inherited(const struct mine *m, const struct mine_computer *from,
			 const struct mine_report *r)
{
	const struct mine_answer *answer = mine_find_answer(m, &r->device);

	if (!device_equal(&r->from, &from->device) || is_self(m, &r->device))
		return false;
	if (from->is_only_served) /* R9 */
		return false;
	if (r->role != ROLE_NONE)
		return (!answer || has_lapsed(m, answer)) && introduces(m, from, r);
	if (m->is_shared) /* R6 */
		return false;
	return !answer || answer->origin == MINE_INHERITED || answer->stamp_ms < r->stamp_ms;
}

/* Keep one answer for each device: its no, or else the last. */
static void keep_answer(struct mine *m, const struct mine_answer *answer)
{
	struct mine_answer *all = (void *)m->answers.at;

	for (size_t k = 0; k < m->answers.len / sizeof(*all); k++) {
		if (!device_equal(&all[k].device, &answer->device))
			continue;
		if (all[k].role != ROLE_NONE)
			all[k] = *answer;
		return;
	}
	wr_raw(&m->answers, answer, sizeof(*answer));
}

/* R7 */
static void inherit(struct mine *m, const struct mine_computer *from)
{
	EACH (r, m, reports) {
		const struct mine_answer *old = mine_find_answer(m, &r->device);
		const bool needs_return = r->role != ROLE_NONE && !r->stamp_ms; /* R15 */
		const struct mine_answer answer = {
			.device = r->device,
			.role = r->role,
			.stamp_ms = needs_return ? 0 : MAX(r->stamp_ms, from->stamp_ms),
			.origin = MINE_INHERITED,
			.source = from->device,
			.invitations = old ? old->invitations : 0};

		if (is_inherited(m, from, r))
			keep_answer(m, &answer);
	}
}

static void settle_departures(struct mine *m)
{
	EACH (a, m, answers) {
		/* R6: it was one person's no, and a second person has paired this computer since.
		 */
		if (m->is_shared && a->role == ROLE_NONE && a->origin == MINE_INHERITED &&
		    a->invitations == 0)
			continue;
		keep_answer(m, a);
	}
	for (size_t k = 0; k < m->voices.count; k++) {
		const struct mine_computer *c = &m->voices.at[k];

		/* The two may share a folder that could not be opened. */
		const bool has_parted = !is_tied(m, c) && !m->facts.lacks_folders;

		if (!has_parted && !is_retired_by_user(m, c))
			continue;
		if (remember_parting(m, c) && !find_own_revocation(m, &c->device))
			inherit(m, c);
	}
	m->facts.answers = (const void *)m->answers.at;
	m->facts.answers_count = m->answers.len / sizeof(struct mine_answer);
}

/* ---- whose a computer is ---- */

bool mine_includes(const struct mine *m, const struct device_id *device)
{
	const struct mine_computer *c = mine_find(&m->own, device);

	return is_self(m, device) || (c && !c->is_only_served);
}

/* R2: return true if one of the user's computers has said no to a device, or the reverse. */
static bool is_refused(const struct mine *m, const struct device_id *device)
{
	const struct mine_answer *answer = mine_find_answer(m, device);

	EACH (r, m, reports) {
		if (r->role != ROLE_NONE)
			continue;
		if (device_equal(&r->from, device) && mine_includes(m, &r->device))
			return true;
		if (device_equal(&r->device, device) &&
		    (mine_includes(m, &r->from) || has_paired_both(m, answer, &r->from)))
			return true;
	}
	return answer && answer->role == ROLE_NONE;
}

enum mine_whose mine_whose(const struct mine *m, const struct device_id *device)
{
	const struct mine_answer *answer = mine_find_answer(m, device);
	const struct mine_computer *returned = mine_find(&m->returned, device);

	if (is_self(m, device))
		return WHOSE_SAME_PERSON;
	if (mine_includes(m, device) && m->is_shared)
		return WHOSE_ONE_OF_SEVERAL;
	if (mine_includes(m, device))
		return returned && !returned->is_only_served ? WHOSE_SAME_PERSON : WHOSE_UNRETURNED;
	if (mine_find(&m->own, device))
		return WHOSE_SERVED;
	if (is_refused(m, device))
		return WHOSE_REFUSED;
	if (is_revoked_despite(m, device, answer ? answer->stamp_ms : 0) ||
	    mine_describe(m, device).standing == STANDING_REVOKED)
		return WHOSE_REVOKED;
	return WHOSE_UNKNOWN;
}

/* R16: keep a computer while it is the user's, or until she answers or it shares no folder. */
static void keep_known(struct mine *m, struct mine_known computer)
{
	const enum mine_whose whose = mine_whose(m, &computer.device);

	if (whose < WHOSE_UNKNOWN || whose == WHOSE_SERVED)
		return;
	if (!mine_shares_folder(m, &computer.device) && !m->facts.lacks_folders)
		return;
	for (size_t at = 0; at < m->known.len; at += sizeof(computer))
		if (memcmp(m->known.at + at, &computer.device, sizeof(computer.device)) == 0)
			return;
	wr_raw(&m->known, &computer, sizeof(computer));
}

static void update_known(struct mine *m)
{
	for (size_t k = 0; k < m->own.count; k++)
		keep_known(m, (struct mine_known){m->own.at[k].device, m->own.at[k].introducer});
	EACH (computer, m, known)
		keep_known(m, *computer);
	EACH (e, m, endings)
		if (m->facts.is_upgraded && e->cause == MINE_PARTED)
			keep_known(m, (struct mine_known){e->device, m->facts.self});
	m->facts.known = (const void *)m->known.at;
	m->facts.known_count = m->known.len / sizeof(struct mine_known);
}

/* ---- STORED(0.11.0): that release guessed whether a computer serves several people ---- */

/* Anybody can call a computer his own, so only the word of this computer's inviter counts alone. */
static bool was_same_person(const struct mine *m, const struct mine_answer *first,
			    const struct mine_answer *other)
{
	if (device_equal(first->origin == MINE_INHERITED ? &first->source : &first->device,
			 other->origin == MINE_INHERITED ? &other->source : &other->device))
		return true;
	if (!mine_is_reported(m, &first->device, &other->device))
		return false;
	if (first->invitations > 0 && other->invitations == 0)
		return true;
	return mine_is_reported(m, &other->device, &first->device);
}

static enum mine_sharing guess_sharing(const struct mine *m)
{
	const struct mine_answer *first = nullptr;
	size_t invitations = 0;

	EACH (a, m, answers) {
		invitations += a->invitations;
		if (mine_find(&m->claimed, &a->device) &&
		    (!first || a->invitations > first->invitations))
			first = a;
	}
	if (!first || (!m->facts.keeps_offers && invitations < 2))
		return MINE_ONE_PERSON;
	EACH (a, m, answers) {
		/* The person of a former inviter may still use this computer. */
		const bool counts =
			mine_find(&m->claimed, &a->device) || (a->invitations && invitations > 1);

		if (a->invitations > 1 || (counts && !was_same_person(m, first, a)))
			return MINE_NOBODY_ASKED;
	}
	return MINE_ONE_PERSON;
}

/* ---- the decision ---- */

struct mine *mine_decide(const struct mine_facts *facts)
{
	struct mine *m = calloc(1, sizeof(*m));
	struct mine_set unopposed;

	if (!m)
		return NULL;
	m->facts = *facts;
	find_computers((struct search){m, SCOPE_CLAIMED, NULL, &m->claimed});
	if (facts->is_upgraded)
		m->facts.sharing = guess_sharing(m);
	m->is_shared = m->facts.sharing != MINE_ONE_PERSON;
	carry_endings(m);
	find_computers((struct search){m, SCOPE_VOICES, NULL, &m->voices});
	EACH (folder, m, folders)
		remember_revocations(m, folder);
	settle_departures(m);
	find_computers((struct search){m, SCOPE_OWN, NULL, &unopposed});
	find_computers((struct search){m, SCOPE_OWN, &unopposed, &m->own});
	find_computers((struct search){m, SCOPE_RETURNED, &unopposed, &m->returned});
	update_known(m);
	if (m->answers.bad || m->endings.bad || m->known.bad) {
		mine_free(m);
		return NULL;
	}
	for (size_t k = 0; k < m->own.count; k++) {
		const struct mine_answer *answer = mine_find_answer(m, &m->own.at[k].device);

		assert(mine_describe(m, &m->own.at[k].device).standing == STANDING_MEMBER); /* I1 */
		assert(!answer || answer->role != ROLE_NONE); /* I2 */
	}
	return m;
}

void mine_free(struct mine *m)
{
	if (!m)
		return;
	wr_fini(&m->answers);
	wr_fini(&m->endings);
	wr_fini(&m->known);
	free(m);
}
