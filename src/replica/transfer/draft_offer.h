/* SPDX-License-Identifier: MIT */
/* draft_offer.h - decide who is offered the chunks of a growing file, and who takes them */
#ifndef PEERFS_DRAFT_OFFER_H
#define PEERFS_DRAFT_OFFER_H

#include <stdint.h>

/* Four offers keep a line busy until the next one, or until the version arrives.  More would only
 * delay the files that have a version. */
constexpr uint64_t DRAFT_OFFER_QUEUED_MAX = UINT64_C(64) << 20;

enum draft_offer_verdict { /* The functions below explain them. */
			   DRAFT_OFFER_ALLOWED,
			   DRAFT_OFFER_MAY_BE_IGNORED,
			   DRAFT_OFFER_NO_FULL_COPY,
			   DRAFT_OFFER_METERED,
			   DRAFT_OFFER_NO_WRITER,
			   DRAFT_OFFER_BUCKET,
			   DRAFT_OFFER_LEAVING,
			   DRAFT_OFFER_BUSY,
};

struct draft_offer_sender { /* what the device that writes the file knows about one peer */
	bool may_be_ignored; /* the file */
	bool peer_keeps_all;
	bool is_metered; /* this device's connection */
	bool peer_is_near;
};

struct draft_offer_receiver {
	bool sender_may_write;
	bool keeps_all;
	bool has_bucket; /* or is about to get one */
	bool is_leaving;
	uint64_t queued_bytes; /* of earlier offers */
};

/* Decide whether a peer is offered the chunks of a draft. */
enum draft_offer_verdict draft_offer_judge_sending(const struct draft_offer_sender *facts);

/* Decide whether offered chunks are wanted.  Free space, rate limits and this device's metered
 * connection are checked later, for each request (fetch.h). */
enum draft_offer_verdict draft_offer_judge_taking(const struct draft_offer_receiver *facts);

#endif
