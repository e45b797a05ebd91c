/* SPDX-License-Identifier: MIT */
/*
 * offer_rule.h - whether an admin honours an offer
 *
 * The folder's replica checks the offer itself: its device, its role, its withdrawal and its sender
 * (replica/parts/peers/admit.c).  This rule adds what only the admin's other folders can tell.
 */
#ifndef PEERFS_OFFER_RULE_H
#define PEERFS_OFFER_RULE_H

#include "person/mine.h"

struct offer_facts {
	enum mine_standing standing; /* of the joiner, in the admin's folders */
	bool has_ended; /* its access has, in every folder that it shares with the admin */
};

enum offer_verdict { OFFER_GOOD, OFFER_STRANGER, OFFER_REVOKED, OFFER_ENDED, OFFER_VERDICTS };

enum offer_verdict offer_rule_judge(struct offer_facts facts);

#endif
