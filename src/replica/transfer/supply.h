/* SPDX-License-Identifier: MIT */
/*
 * supply.h - pieces that peers have asked for, on their way out
 *
 * What a reader needs goes first and in order, on the control connection; what is only wanted goes
 * as bulk.  Without a limit all leaves in the step that it was asked in.
 */
#ifndef SUPPLY_H
#define SUPPLY_H

#include "base/ratelimit.h"
#include "replica/oplog/spread.h"

#define SUPPLY_QUEUED_MAX 16384 /* pieces, for one session: of more it is told NO */

struct supply;
struct supply *supply_new(struct kv *kv, struct spread *spread); /* NULL: no memory */
void supply_free(struct supply *u); /* accepts NULL */
void supply_limit(struct supply *u, enum ratelimit_class c,
		  uint64_t rate); /* bytes a second; 0: any */
/* Return the upload limit of a class, for blocks that are sent in another way. */
struct ratelimit *supply_pace(struct supply *u, enum ratelimit_class c);
/* Queue a block for a peer, which gets NO if the block is not here by then.  Returns ERR_NOMEM. */
enum err supply_add(struct supply *u, struct step *s, struct peer *to, const struct hash *name,
		    bool urgent) MUST_USE;
/* Like supply_add(), for a block that is not urgent and may be sent as a patch. */
enum err supply_add_patch(struct supply *u, struct step *s, struct peer *to,
			  const struct patch_request *request) MUST_USE;
/* At the end of a step: ACT_SEND_PIECE, and ACT_SEND of NO.  ERR_NOMEM, ERR_IO. */
enum err supply_pump(struct supply *u, struct step *s) MUST_USE;
uint64_t supply_deadline(const struct supply *u);

#endif
