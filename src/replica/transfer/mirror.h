/* SPDX-License-Identifier: MIT */
/*
 * mirror.h - how a helper comes to hold all pieces, though it can read no manifest
 *
 * Whoever meets a helper offers it the names of all that it stores, a page at a time, and from then
 * on those of new pieces.  The helper fetches what it lacks as anybody does, and answers a page
 * when it has room for the next.  relay.c fetches what it is asked for and lacks.
 *
 * Any member answers an offer with what it lacks: so one that leaves finds out whether it may, and
 * "peerfs wait --helper" whether it is done.
 */
#ifndef MIRROR_H
#define MIRROR_H

#include "replica/oplog/spread.h"
#include "replica/transfer/fetch.h"
#include "replica/transfer/prune.h"

#define MIRROR_WANTS 1024 /* with so many a helper asks for no further page */
#define MIRROR_WANTS_MAX (FETCH_WANTS_MAX / 2) /* it notes no more, and later asks for all anew */

struct mirror { /* all borrowed */
	struct kv *kv;
	struct roster *roster;
	struct spread *spread;
	struct fetch *fetch;
	const struct device_id *self;
	struct prune *prune; /* it drops the garbage of a helper */
};
bool mirror_is_helper(const struct mirror *m); /* this device */
/* EV_OFFER and EV_LACK of a member.  ERR_NOMEM, ERR_IO. */
enum err mirror_offered(const struct mirror *m, struct step *s, struct peer *from,
			const struct event *ev) MUST_USE;
void mirror_answered(struct peer *from, const struct event *ev);
/* Pieces are stored now (count times HASH_LEN bytes), of the peer from or (NULL) of this device.
 * shared: those are told, too, who seem to be fetching the same (fetch_offered()). */
#define MIRROR_SHARE_USEC (10u * 1000 * 1000)
enum err mirror_stored(const struct mirror *m, struct step *s, const struct peer *from,
		       struct bytes names, bool shared) MUST_USE;
/* A member has asked for a block or offered it.  A helper keeps it if that member may write. */
void mirror_used(const struct mirror *m, const struct peer *by, const struct hash *name);
/* Make the connected members offer all their blocks again. */
void mirror_ask_again(const struct mirror *m);
/* Call this at the end of a step.  With has_garbage, pages wait for a collection here. */
enum err mirror_pump(const struct mirror *m, struct step *s, bool has_garbage) MUST_USE;

#endif
