// SPDX-License-Identifier: MIT
/*
 * mine.c - which computers are the user's own
 *
 * R1 to R9 are the rules in README.md.  Removals decide which computers are the user's, and those
 * decide which removals count.  mine_decide() breaks that circle by taking these steps in order:
 *
 *  1. Forget the endings that a recovery has undone.
 *  2. Find the voices: the computers that were the user's before the newest removals.
 *  3. Remember the revocations by voices, and the voices that have left.  Inherit their answers.
 *  4. Find the user's computers.
 *  5. Find them again, without those that one of step 4 has called somebody else's.
 *
 * I1  Each of the user's computers shares a folder with this one, and is not called revoked.
 * I2  No computer is the user's while the answer on this computer is no.
 */
#include "person/mine.h"
#include <stdlib.h>

/* Visit the elements of one of the arrays in m->facts. */
#define EACH(element, m, array)                                                                    \
	for (__typeof__(*(m)->facts.array) *(element) = (m)->facts.array;                          \
	     (element) && (element) < (m)->facts.array + (m)->facts.array##_count; (element)++)
#define EACH_REMOVAL(r, folder, device)                                                            \
	for (const struct membership_removal *r = membership_next_removal(folder, device, NULL);   \
	     (r); (r) = membership_next_removal(folder, device, r))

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

static const struct mine_answer *find_answer(const struct mine *m, const struct device_id *device)
{
	EACH (answer, m, answers)
		if (device_equal(&answer->device, device))
			return answer;
	return NULL;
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
			d.highest_role = MAX(d.highest_role, seat->role);
		}
		if (standing <= d.standing)
			continue;
		d.standing = standing;
		d.name = seat->name;
		d.folder = folder->name;
	}
	return d;
}

/* Return the time of the newest removal of a device, or of this computer, from a folder; or 0. */
static uint64_t newest_removal_ms(const struct mine *m, const struct membership *folder,
				  const struct device_id *device)
{
	uint64_t newest_ms = 0;

	if (!membership_seat(folder, device))
		return 0;
	EACH_REMOVAL (r, folder, device)
		newest_ms = MAX(newest_ms, r->time_ms);
	EACH_REMOVAL (r, folder, &m->facts.self)
		newest_ms = MAX(newest_ms, r->time_ms);
	return newest_ms;
}

/* R4: return true if both computers have been members of some folder ever since the answer. */
static bool is_tied(const struct mine *m, const struct mine_computer *c)
{
	EACH (folder, m, folders)
		if (is_shared_with(folder, &c->device) &&
		    newest_removal_ms(m, folder, &c->device) <= c->stamp_ms)
			return true;
	return false;
}

static bool has_admitted(const struct mine *m, const struct device_id *admin,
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

/* R3: return true if a revocation's author is an admin of another of the user's own folders. */
static bool is_by_trusted_admin(const struct mine *m, const struct membership *revoked_in,
				const struct membership_removal *r)
{
	EACH (folder, m, folders) {
		if (folder == revoked_in || folder->own_role == ROLE_NONE)
			continue;
		if (!is_voice(m, &folder->founder)) /* A team's admin has no say in my computers. */
			continue;
		if (membership_role(folder, &r->author) == ROLE_ADMIN &&
		    membership_seat(folder, &r->subject))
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
	const bool is_claimed = mine_find(&m->voices, device) != NULL;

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

struct search {
	const struct mine *m;
	bool is_for_voices; /* ignore the removals that are not remembered yet */
	const struct mine_set *objectors; /* whose "no" counts, or NULL */
	struct mine_set *found;
};

static bool has_ended(const struct mine *m, const struct mine_computer *c)
{
	EACH (e, m, endings)
		if (device_equal(&e->device, &c->device) && e->removal.time_ms > c->stamp_ms)
			return true;
	return find_own_revocation(m, &c->device) != NULL;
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
	return device_equal(&r->device, &c->device) && s->objectors &&
	       mine_find(s->objectors, &r->from);
}

static bool is_denied(const struct search *s, const struct mine_computer *c)
{
	EACH (report, s->m, reports)
		if (objects(s, report, c))
			return true;
	return false;
}

static void consider(struct search *s, struct mine_computer c)
{
	if (s->found->count == MINE_COMPUTERS_MAX || mine_find(s->found, &c.device))
		return;
	if (is_self(s->m, &c.device) || has_ended(s->m, &c))
		return;
	if (!s->is_for_voices) {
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

static bool is_by_inviter(const struct mine_answer *a)
{
	return a && a->role != ROLE_NONE && (a->origin == MINE_JOINED || a->origin == MINE_SERVED);
}

static void consider_answer(struct search *s, const struct mine_answer *a)
{
	if (a->role == ROLE_NONE) /* I2 */
		return;
	/* R7: a thief could name an accomplice, and then retire the stolen computer. */
	if (a->origin == MINE_INHERITED && find_own_revocation(s->m, &a->source))
		return;
	const struct mine_answer *first =
		a->origin == MINE_INHERITED ? find_answer(s->m, &a->source) : a;

	consider(s,
		 (struct mine_computer){a->device, a->role, a, a->origin == MINE_SERVED,
					a->stamp_ms, is_by_inviter(first) ? &first->device : NULL});
}

/* R5: return true if a report introduces a computer. */
static bool introduces(const struct mine *m, const struct mine_computer *by,
		       const struct mine_report *r)
{
	if (r->role == ROLE_NONE || !device_equal(&r->from, &by->device))
		return false;
	if (by->role != ROLE_ADMIN)
		return false;
	/* Two people may each have invited it.  Release 0.6.0 then reports each to the other. */
	return has_admitted(m, &by->device, &r->device) ||
	       has_admitted(m, &by->device, &m->facts.self);
}

static void consider_report(struct search *s, const struct mine_computer *by,
			    const struct mine_report *r)
{
	const struct mine_answer *answer = find_answer(s->m, &r->device);

	if (answer && answer->role == ROLE_NONE) /* I2 */
		return;
	if (introduces(s->m, by, r))
		consider(s, (struct mine_computer){r->device, r->role, NULL, by->is_only_served,
						   MAX(r->stamp_ms, by->stamp_ms), by->inviter});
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

/* R6 */
static bool is_shared(const struct mine *m)
{
	size_t inviters = 0;

	if (m->facts.keeps_offers)
		return true;
	EACH (a, m, answers)
		inviters += is_by_inviter(a);
	return inviters > 1;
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
	if (m->facts.lacks_folders || find_answer(m, &e->device))
		return false;
	return describe_seats(m, &e->device).standing == STANDING_UNKNOWN;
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
		e.removal = *now;
		wr_raw(&m->endings, &e, sizeof(e));
	}
	publish_endings(m);
}

static void remember(struct mine *m, const struct device_id *device, enum mine_cause cause,
		     const struct membership *folder, const struct membership_removal *r)
{
	struct mine_ending ending = {*device, cause, folder->id, "", *r};

	EACH (e, m, endings)
		if (e->cause == cause && device_equal(&e->device, device) &&
		    is_same_record(&e->removal.record, &r->record))
			return;
	memcpy(ending.folder_name, folder->name, sizeof(ending.folder_name));
	wr_raw(&m->endings, &ending, sizeof(ending));
	publish_endings(m);
}

/* R6: return true if a revocation may be one person's, of the computer of another. */
static bool is_between_people(const struct mine *m, const struct membership_removal *r)
{
	const struct mine_computer *author = mine_find(&m->voices, &r->author);
	const struct mine_computer *subject = mine_find(&m->voices, &r->subject);

	if (!author || !subject || !author->inviter || !subject->inviter)
		return false;
	if (device_equal(author->inviter, subject->inviter))
		return false;
	EACH (report, m, reports)
		if (device_equal(&report->from, &r->subject) &&
		    device_equal(&report->device, &r->author))
			return report->role == ROLE_NONE;
	return true;
}

/* R3.  A team's admin revokes many devices, so only those that still matter are remembered. */
static void remember_revocations(struct mine *m, const struct membership *folder)
{
	for (size_t k = 0; k < folder->removals_count; k++) {
		const struct membership_removal *r = &folder->removals[k];

		if (!r->is_revocation || is_self(m, &r->subject))
			continue;
		if (!is_voice(m, &r->author))
			continue;
		if (is_between_people(m, r))
			continue;
		if (mine_find(&m->voices, &r->subject) ||
		    describe_seats(m, &r->subject).standing == STANDING_MEMBER)
			remember(m, &r->subject, MINE_REVOKED, folder, r);
	}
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

static bool is_inherited(const struct mine *m, const struct mine_computer *from,
			 const struct mine_report *r)
{
	const struct mine_answer *answer = find_answer(m, &r->device);

	if (!device_equal(&r->from, &from->device) || is_self(m, &r->device))
		return false;
	if (from->is_only_served) /* R9 */
		return false;
	if (r->role != ROLE_NONE)
		return !answer && introduces(m, from, r);
	if (m->is_shared) /* R6 */
		return false;
	return !answer || answer->origin == MINE_INHERITED || answer->stamp_ms < r->stamp_ms;
}

/* R7.  The new answers are appended, so the caller must remove those that they replace. */
static void inherit(const struct mine *m, const struct mine_computer *from, struct wr *list)
{
	EACH (r, m, reports) {
		const struct mine_answer answer = {r->device, r->role,
						   MAX(r->stamp_ms, from->stamp_ms), MINE_INHERITED,
						   from->device};

		if (is_inherited(m, from, r))
			wr_raw(list, &answer, sizeof(answer));
	}
}

/* Keep one answer for each device.  A no wins. */
static void merge_answers(struct mine *m)
{
	struct mine_answer *all = (void *)m->answers.at;
	size_t count = 0;

	for (size_t k = 0; k < m->answers.len / sizeof(*all); k++) {
		size_t place = 0;

		while (place < count && !device_equal(&all[place].device, &all[k].device))
			place++;
		if (place == count)
			all[count++] = all[k];
		else if (all[k].role == ROLE_NONE && all[place].role != ROLE_NONE)
			all[place] = all[k];
	}
	m->facts.answers = all;
	m->facts.answers_count = count;
}

static void settle_departures(struct mine *m)
{
	EACH (answer, m, answers)
		wr_raw(&m->answers, answer, sizeof(*answer));
	for (size_t k = 0; k < m->voices.count; k++) {
		const struct mine_computer *c = &m->voices.at[k];

		if (m->facts.lacks_folders) /* The two may share one of those. */
			continue;
		if (is_tied(m, c))
			continue;
		if (remember_parting(m, c) && !find_own_revocation(m, &c->device))
			inherit(m, c, &m->answers);
	}
	merge_answers(m);
}

/* ---- the decision ---- */

struct mine *mine_decide(const struct mine_facts *facts)
{
	struct mine *m = calloc(1, sizeof(*m));
	struct mine_set unopposed;

	if (!m)
		return NULL;
	m->facts = *facts;
	m->is_shared = is_shared(m);
	carry_endings(m);
	find_computers((struct search){m, true, NULL, &m->voices});
	EACH (folder, m, folders)
		remember_revocations(m, folder);
	settle_departures(m);
	find_computers((struct search){m, false, NULL, &unopposed});
	find_computers((struct search){m, false, &unopposed, &m->own});
	if (m->answers.bad || m->endings.bad) {
		mine_free(m);
		return NULL;
	}
	for (size_t k = 0; k < m->own.count; k++) {
		const struct mine_answer *answer = find_answer(m, &m->own.at[k].device);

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
	free(m);
}

bool mine_includes(const struct mine *m, const struct device_id *device)
{
	const struct mine_computer *c = mine_find(&m->own, device);

	return is_self(m, device) || (c && !c->is_only_served);
}

/* ---- answers ---- */

struct mine_answer mine_make_answer(const struct mine *m, const struct device_id *device,
				    enum role role, enum mine_origin origin, uint64_t now_ms)
{
	const struct mine_answer *old = find_answer(m, device);
	uint64_t newest_ms = old ? old->stamp_ms : 0;

	assert(origin != MINE_INHERITED);
	EACH (folder, m, folders)
		newest_ms = MAX(newest_ms, newest_removal_ms(m, folder, device));
	EACH (e, m, endings)
		if (device_equal(&e->device, device))
			newest_ms = MAX(newest_ms, e->removal.time_ms);
	EACH (r, m, reports) {
		const bool is_about_self = device_equal(&r->from, device) && is_self(m, &r->device);
		const bool is_by_own =
			device_equal(&r->device, device) && mine_find(&m->own, &r->from);

		if (is_about_self || is_by_own)
			newest_ms = MAX(newest_ms, r->stamp_ms);
	}
	if (role == ROLE_NONE)
		newest_ms = MAX(now_ms, MIN(newest_ms, (uint64_t)INT64_MAX - 1) + 1);
	return (struct mine_answer){
		.device = *device, .role = role, .stamp_ms = newest_ms, .origin = origin};
}

static bool is_told(const struct mine *m, const struct mine_answer *a, const struct device_id *to)
{
	const struct mine_computer *receiver = mine_find(&m->own, to);

	if (device_equal(&a->device, to)) /* R2 */
		return a->role == ROLE_NONE && a->origin != MINE_INHERITED;
	if (!receiver || receiver->role == ROLE_HELPER) /* Nobody else needs to know. */
		return false;
	if (m->is_shared) /* R6 */
		return false;
	if (receiver->is_only_served || a->origin == MINE_SERVED) /* R9 */
		return false;
	if (a->role == ROLE_NONE)
		return true;
	const struct mine_computer *c = mine_find(&m->own, &a->device);

	if (c)
		return c->answer == a;
	/* R7: a computer that leaves its folders one by one must not withdraw its answers. */
	return describe_seats(m, &a->device).standing == STANDING_UNKNOWN &&
	       mine_find(&m->voices, &a->device);
}

const struct mine_answer *mine_next_told(const struct mine *m, const struct device_id *to,
					 size_t *cursor)
{
	while (*cursor < m->facts.answers_count) {
		const struct mine_answer *answer = &m->facts.answers[(*cursor)++];

		if (is_told(m, answer, to))
			return answer;
	}
	return NULL;
}
