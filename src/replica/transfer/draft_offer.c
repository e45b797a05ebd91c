// SPDX-License-Identifier: MIT
/* draft_offer.c - decide who is offered the chunks of a growing file, and who takes them */
#include "replica/transfer/draft_offer.h"

enum draft_offer_verdict draft_offer_judge_sending(const struct draft_offer_sender *facts)
{
	if (facts->may_be_ignored) /* The folder key opens a chunk without its manifest. */
		return DRAFT_OFFER_MAY_BE_IGNORED;
	if (!facts->peer_keeps_all) /* The file may end up in a directory that it does not keep. */
		return DRAFT_OFFER_NO_FULL_COPY;
	if (facts->is_metered && !facts->peer_is_near) /* The draft may never get a version. */
		return DRAFT_OFFER_METERED;
	return DRAFT_OFFER_ALLOWED;
}

enum draft_offer_verdict draft_offer_judge_taking(const struct draft_offer_receiver *facts)
{
	if (!facts->sender_may_write) /* No version can follow. */
		return DRAFT_OFFER_NO_WRITER;
	if (!facts->keeps_all) /* The sender has an older roster. */
		return DRAFT_OFFER_NO_FULL_COPY;
	if (facts->has_bucket) /* It would upload every stored block. */
		return DRAFT_OFFER_BUCKET;
	if (facts->is_leaving) /* It would have to hand the blocks over. */
		return DRAFT_OFFER_LEAVING;
	if (facts->queued_bytes >= DRAFT_OFFER_QUEUED_MAX) /* The version brings the rest. */
		return DRAFT_OFFER_BUSY;
	return DRAFT_OFFER_ALLOWED;
}
