// SPDX-License-Identifier: MIT
/* reach_rule.c - see reach_rule.h */
#include "net/reach_rule.h"
#include "base/duration.h"
#include "codec/features.h"

#define LONG_ABSENCE_MS (21 * DAY_MS)

static bool is_served(const struct reach_facts *f)
{
	if (f->has_relay) /* The peer can dial that helper too. */
		return true;
	if (f->keeps) /* The peer may depend on this device. */
		return false;
	if (f->has_keeper)
		return true;
	return f->is_large && !f->peer_keeps;
}

static enum reach_verdict rank(const struct reach_facts *f)
{
	return f->is_own || f->peer_keeps ? REACH_FIND_FIRST : REACH_FIND_OTHER;
}

enum reach_verdict reach_rule_decide(const struct reach_facts *f)
{
	/* A search publishes this device's address to the peer. */
	if (!f->is_member)
		return REACH_SKIP_NOT_MEMBER;
	if (f->is_paused)
		return REACH_SKIP_PAUSED;
	if (f->path == REACH_PATH_OTHER)
		return REACH_SKIP_CONNECTED;
	if (f->path == REACH_PATH_TUNNEL) /* Other folders need to open streams in it. */
		return rank(f);
	if (is_served(f))
		return REACH_SKIP_SERVED;
	if (f->consent == REACH_CONSENT_NO)
		return REACH_SKIP_DECLINED;
	/* Most users learn that they need the DHT when they are away, and cannot tell the peer. */
	if (f->consent == REACH_CONSENT_UNKNOWN)
		return REACH_FIND_UNDECIDED;
	return rank(f);
}

enum reach_polling reach_rule_polling(int64_t absent_ms, bool is_metered)
{
	if (is_metered)
		return REACH_POLL_RARELY;
	return absent_ms >= LONG_ABSENCE_MS ? REACH_POLL_RARELY : REACH_POLL_OFTEN;
}

bool reach_rule_is_promising(enum reach_verdict verdict, enum reach_target_state state)
{
	if (!reach_rule_searches(verdict))
		return false;
	if (verdict == REACH_FIND_UNDECIDED) /* Until its record appears, it is probably off. */
		return state == REACH_RECORD_SEEN;
	return reach_protocol_is_promising(state);
}

static enum reach_cause explain_silence(enum reach_verdict verdict, enum reach_target_state state,
					enum reach_consent told)
{
	if (state == REACH_NO_ANSWER) /* Its record proves that it has searched for this device. */
		return REACH_CAUSE_NO_ANSWER;
	if (told == REACH_CONSENT_NO)
		return REACH_CAUSE_DECLINED_HERE;
	return verdict == REACH_FIND_UNDECIDED ? REACH_CAUSE_UNDECIDED : REACH_CAUSE_NO_ANSWER;
}

enum reach_cause reach_rule_explain(enum reach_verdict verdict, enum reach_target_state state,
				    enum reach_consent told)
{
	if (verdict == REACH_SKIP_DECLINED)
		return REACH_CAUSE_DECLINED;
	if (!reach_rule_searches(verdict))
		return REACH_CAUSE_NONE;
	switch (state) {
	case REACH_SEARCHING:
	case REACH_RECORD_SEEN:
		return REACH_CAUSE_SEARCHING;
	case REACH_NO_DHT:
		return REACH_CAUSE_THIS_DEVICE;
	case REACH_NO_RECORD:
	case REACH_NO_ANSWER:
		return explain_silence(verdict, state, told);
	case REACH_NO_PATH:
		return REACH_CAUSE_NO_PATH;
	case REACH_BOTH_SYMMETRIC:
		return REACH_CAUSE_BOTH_SYMMETRIC;
	case REACH_WRONG_CLOCK:
		return REACH_CAUSE_WRONG_CLOCK;
	case REACH_CONNECTED:
		break;
	}
	return REACH_CAUSE_NONE;
}

enum reach_consent reach_rule_consent_of(uint64_t features)
{
	if (features & FEATURE_DHT)
		return REACH_CONSENT_YES;
	return features & FEATURE_DHT_UNDECIDED ? REACH_CONSENT_UNKNOWN : REACH_CONSENT_NO;
}

uint64_t reach_rule_features_of(enum reach_consent consent)
{
	if (consent == REACH_CONSENT_YES)
		return FEATURE_DHT;
	return consent == REACH_CONSENT_UNKNOWN ? FEATURE_DHT_UNDECIDED : 0;
}
