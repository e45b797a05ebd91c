// SPDX-License-Identifier: MIT
/* claim_rule.c - see claim_rule.h */
#include "replica/claim_rule.h"
#include <assert.h>

bool claim_rule_is_asked(enum claim_quorum quorum, const struct claim_witness *member)
{
	if (quorum == CLAIM_ASKS_NAMED)
		return member->is_named;
	if (member->is_self)
		return false;
	if (member->is_helper)
		return member->is_connected && quorum != CLAIM_ASKS_MAJORITY;
	return member->is_writer;
}

struct votes {
	uint32_t writers, connected, confirmed; /* of the writers, including this device */
	uint32_t absent, awaited; /* of the members that are asked and have not confirmed */
};

static struct votes count_votes(enum claim_quorum quorum, const struct claim_witness *members,
				uint32_t count)
{
	struct votes v = {0};

	for (const struct claim_witness *m = members; m < members + count; m++) {
		assert(m->is_connected || !m->is_self);
		v.writers += m->is_writer;
		v.connected += m->is_writer && m->is_connected;
		v.confirmed += m->is_writer && (m->is_self || m->has_confirmed);
		if (!claim_rule_is_asked(quorum, m) || m->has_confirmed)
			continue;
		v.awaited += m->is_connected;
		v.absent += !m->is_connected;
	}
	return v;
}

static enum claim_verdict judge_majority(const struct votes *v, int64_t waited_ms)
{
	if (2 * v->connected <= v->writers)
		return CLAIM_LACKS_WITNESSES;
	if (2 * v->confirmed <= v->writers)
		return CLAIM_AWAITS_WITNESSES;
	if (v->awaited && waited_ms < CLAIM_RULE_GRACE_MS)
		return CLAIM_AWAITS_WITNESSES;
	return CLAIM_CONFIRMED;
}

enum claim_verdict claim_rule_count(enum claim_quorum quorum, const struct claim_witness *members,
				    uint32_t count, int64_t waited_ms)
{
	const struct votes v = count_votes(quorum, members, count);

	switch (quorum) {
	case CLAIM_ASKS_MAJORITY:
		return judge_majority(&v, waited_ms);
	case CLAIM_TELLS_MAJORITY:
		if (v.awaited && 2 * v.connected <= v.writers) /* They can pass the release on. */
			return CLAIM_AWAITS_WITNESSES;
		return judge_majority(&v, waited_ms);
	case CLAIM_ASKS_NAMED:
		if (v.absent)
			return CLAIM_LACKS_WITNESSES;
		break;
	case CLAIM_ASKS_CONNECTED:
		break;
	}
	return v.awaited ? CLAIM_AWAITS_WITNESSES : CLAIM_CONFIRMED;
}

static bool gives_way(const struct claim_facts *f)
{
	if (f->verdict == CLAIM_LACKS_WITNESSES) /* A pending claim would block the others. */
		return true;
	return f->has_rival && (!f->is_stored || f->is_rival_first);
}

enum claim_step claim_rule_next(const struct claim_facts *f)
{
	assert(f->has_rival || !f->is_rival_first);

	if (gives_way(f))
		return f->is_stored && !f->is_held ? CLAIM_WITHDRAW : CLAIM_WAIT;
	if (!f->is_stored)
		return CLAIM_PUBLISH;
	if (f->has_rival) /* It gives way, or takes the claim if it has not seen this one. */
		return CLAIM_WAIT;
	return f->verdict == CLAIM_CONFIRMED && !f->is_held ? CLAIM_TAKE : CLAIM_WAIT;
}
