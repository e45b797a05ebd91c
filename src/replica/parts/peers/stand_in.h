/* SPDX-License-Identifier: MIT */
/* stand_in.h - a joiner's check of a device that answers in place of the invitation's issuer */
#ifndef PEERFS_STAND_IN_H
#define PEERFS_STAND_IN_H

#include "replica/oplog/spread.h"

#define STAND_IN_BYTES_MAX (4U << 20) /* of records that prove nothing yet */
#define STAND_IN_RECORDS_MAX 4096 /* each concurrent one costs a pass over all others */

struct stand_in {
	uint64_t session;
	struct device_id issuer;
	struct kv *kv;
	struct roster *roster; /* of the records that it has sent; NULL: no check is running */
	struct wr records; /* the same, listed as in a ROSTER message */
};

/* Begin to check a session.  *s must be zeroed or ended.  Returns ERR_NOMEM. */
enum err stand_in_begin(struct stand_in *s, const struct folder_id *folder, uint64_t session,
			const struct device_id *issuer) MUST_USE;
void stand_in_end(struct stand_in *s);

static inline bool stand_in_has_session(const struct stand_in *s, uint64_t session)
{
	return s->roster && s->session == session;
}

/*
 * Take the records of a ROSTER message.  Returns ERR_OK if the sender is now verified, and
 * ERR_AGAIN if it is not.  The errors are ERR_MALFORMED, ERR_FORGED and ERR_NOMEM.
 */
enum err stand_in_verify(struct stand_in *s, const struct peer *from, struct bytes list) MUST_USE;

/* Return the text for a refusal, or NULL if another admin may still admit this device.  The sender
 * is not verified, so its own text must not reach the user. */
const char *stand_in_refusal_text(uint8_t code);

#endif
