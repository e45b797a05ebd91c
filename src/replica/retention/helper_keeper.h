/* SPDX-License-Identifier: MIT */
/* helper_keeper.h - a helper that is a keeper: its answers to the writers' checks, and its promise
 */
#ifndef HELPER_KEEPER_H
#define HELPER_KEEPER_H

#include "replica/retention/keepers.h"
#include "replica/transfer/mirror.h"

struct helper_keeper;
struct helper_keeper_config { /* all borrowed */
	const struct mirror *mirror;
	struct keepers *keepers;
	struct stable *stable;
};
struct helper_keeper *helper_keeper_new(const struct helper_keeper_config *c); /* NULL: no memory */
void helper_keeper_free(struct helper_keeper *h); /* accepts NULL */

/* Handle a member's WIRE_KEEP_CHECK or WIRE_KEEP_PROMISE.  Returns ERR_NOMEM or ERR_IO. */
enum err helper_keeper_on_message(struct helper_keeper *h, struct step *s, struct peer *from,
				  const struct wire_message *m) MUST_USE;

/* Invalidate all earlier answers, because a block is lost.  The caller withdraws the promise. */
void helper_keeper_lost_block(struct helper_keeper *h);

/* Send the answers and states that are due.  Call it at the end of each step, on any device.
 * Returns ERR_NOMEM or ERR_IO. */
enum err helper_keeper_pump(struct helper_keeper *h, struct step *s, bool is_full) MUST_USE;

#endif
