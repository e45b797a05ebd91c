// SPDX-License-Identifier: MIT
/* gateway_rule.c - see gateway_rule.h */
#include "cli/gateway/gateway_rule.h"
#include "codec/people_record.h"
#include "replica/members/access_date.h"

#define EACH_MEMBER(m, roster)                                                                     \
	for (const struct gateway_member *(m) = (roster)->members;                                 \
	     (m) < (roster)->members + (roster)->count; (m)++)

static constexpr int64_t FOR_EVER = INT64_MAX;

static bool has_label(const struct gateway_member *m, const char *person)
{
	return person[0] && people_record_is_same_person(m->person, person);
}

/* Return the end of a device's access, or 0 if it is no member. */
static int64_t end_of_access(const struct gateway_member *m)
{
	if (m->role == ROLE_NONE)
		return 0;
	return m->until_ms == ACCESS_DATE_NEVER || m->role == ROLE_ADMIN ? FOR_EVER : m->until_ms;
}

/* ---- every credential ---- */

enum role gateway_rule_limit(struct gateway_self self) /* G10 */
{
	if (self.is_removed || self.has_ended)
		return ROLE_NONE;
	if (self.role < ROLE_READER)
		return ROLE_NONE;
	return self.role == ROLE_READER ? ROLE_READER : ROLE_WRITER;
}

/* ---- the password ---- */

/* Return the same for the person of a device. */
static int64_t end_of_persons_access(const struct gateway_roster *roster,
				     const struct gateway_member *device)
{
	int64_t end_ms = end_of_access(device);

	EACH_MEMBER(m, roster)
	{
		if (has_label(m, device->person))
			end_ms = MAX(end_ms, end_of_access(m));
	}
	return end_ms;
}

static struct gateway_decision judge_member(const struct gateway_roster *roster,
					    const struct gateway_member *m)
{
	if (m->removal == GATEWAY_REVOKED) /* G2 */
		return (struct gateway_decision){.verdict = GATEWAY_REVOCATION, .cause = m};
	if (m->role == ROLE_NONE && m->removal == GATEWAY_STAYED) /* G1 */
		return (struct gateway_decision){.verdict = GATEWAY_OPEN};
	if (m->until_ms == ACCESS_DATE_NEVER && m->removal != GATEWAY_RETIRED)
		return (struct gateway_decision){.verdict = GATEWAY_OPEN};
	const int64_t access_ms = end_of_persons_access(roster, m);
	const int64_t last_ms =
		MAX(access_ms, m->until_ms); /* Leaving earlier does not avoid it. */

	if (last_ms && last_ms <= roster->since_ms) /* G1 */
		return (struct gateway_decision){.verdict = GATEWAY_OPEN};
	if (m->removal == GATEWAY_RETIRED && !access_ms) /* G4 */
		return (struct gateway_decision){.verdict = GATEWAY_NO_MEMBER, .cause = m};
	if (roster->now_ms > last_ms) /* G3 */
		return (struct gateway_decision){
			.verdict = GATEWAY_LAST_DAY_PASSED, .cause = m, .until_ms = last_ms};
	if (roster->now_ms >= last_ms - ACCESS_DATE_NOTICE_MS)
		return (struct gateway_decision){
			.verdict = GATEWAY_LAST_WEEK, .cause = m, .until_ms = last_ms};
	return (struct gateway_decision){.verdict = GATEWAY_OPEN};
}

struct gateway_decision gateway_rule_password(const struct gateway_roster *roster)
{
	struct gateway_decision worst = {.verdict = GATEWAY_OPEN};

	EACH_MEMBER(m, roster)
	{
		const struct gateway_decision d = judge_member(roster, m);

		if (d.verdict > worst.verdict ||
		    (d.verdict == worst.verdict && d.until_ms < worst.until_ms))
			worst = d;
	}
	assert(worst.cause || worst.verdict == GATEWAY_OPEN);
	return worst;
}

/* ---- a login ---- */

/* G5: return true for a device from which the login was made. */
static bool is_original(const struct gateway_member *m, struct gateway_holder holder)
{
	if (!m->was_hers_anywhere)
		return false;
	if (holder.is_device)
		return true;
	if (m->person[0])
		return has_label(m, holder.person);
	return m->was_hers_here; /* Another folder's label has no say here. */
}

/* Return until when a device has kept its person in the folder. */
static int64_t stayed_until(const struct gateway_member *m)
{
	if (m->removal != GATEWAY_STAYED)
		return m->removed_ms;
	return m->role == ROLE_NONE ? 0 : FOR_EVER;
}

/* G6: return until when the person has had a device in the folder without a gap, or 0. */
static int64_t member_until(const struct gateway_roster *roster, struct gateway_holder holder)
{
	int64_t until_ms = 0, before_ms;

	do {
		before_ms = until_ms;
		EACH_MEMBER(m, roster)
		{
			const bool follows = has_label(m, holder.person) && m->joined_ms < until_ms;

			if (is_original(m, holder) || follows)
				until_ms = MAX(until_ms, stayed_until(m));
		}
	} while (until_ms > before_ms);
	return until_ms;
}

/* G7 */
static bool may_be_hers(const struct gateway_member *m, struct gateway_holder holder,
			bool is_her_folder)
{
	if (m->was_hers_anywhere || m->is_watched)
		return true;
	if (!is_her_folder) /* The name may be somebody else's there. */
		return false;
	if (m->person[0])
		return has_label(m, holder.person);
	return holder.owns_unlabelled && !m->is_foreign;
}

struct gateway_decision gateway_rule_login(const struct gateway_roster *roster,
					   struct gateway_holder holder)
{
	const int64_t member_ms = member_until(roster, holder);
	struct gateway_decision best = {.verdict = GATEWAY_NO_MEMBER};

	EACH_MEMBER(m, roster)
	{
		if (m->removal == GATEWAY_REVOKED && may_be_hers(m, holder, member_ms > 0))
			return (struct gateway_decision){.verdict = GATEWAY_REVOCATION, .cause = m};
		const bool has_stayed = is_original(m, holder) && m->removal == GATEWAY_STAYED;
		const bool follows = has_label(m, holder.person) && m->joined_ms < member_ms;

		if (m->role < ROLE_READER || !(has_stayed || follows))
			continue;
		if (roster->now_ms > end_of_access(m)) {
			best.verdict = MIN(best.verdict, GATEWAY_LAST_DAY_PASSED);
			continue;
		}
		best.verdict = GATEWAY_OPEN;
		best.role = MAX(best.role, m->role);
	}
	assert((best.verdict == GATEWAY_OPEN) == (best.role >= ROLE_READER));
	return best;
}
