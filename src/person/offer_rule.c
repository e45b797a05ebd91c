// SPDX-License-Identifier: MIT
/* offer_rule.c - see offer_rule.h */
#include "person/offer_rule.h"

enum offer_verdict offer_rule_judge(struct offer_facts facts)
{
	if (facts.standing == STANDING_REVOKED)
		return OFFER_REVOKED;
	if (facts.has_ended) /* The offer stays open, in case the device gets a later date. */
		return OFFER_ENDED;
	/* Without a shared folder, this admin would not have heard of a revocation. */
	if (facts.standing != STANDING_MEMBER)
		return OFFER_STRANGER;
	return OFFER_GOOD;
}
