/* SPDX-License-Identifier: MIT */
/*
 * save_wait.h - let a request wait for the saves that came before it
 *
 * The wait has no time limit.  It sends progress reports if the client wants them, and the
 * request ends unexecuted if the client hangs up.  A save that cannot be stored is not awaited: it
 * is noted in a->unstored, for the method to refuse or the server to mention.
 */
#ifndef PEERFS_SAVE_WAIT_H
#define PEERFS_SAVE_WAIT_H

#include "daemon/rpc/method.h"
#include "replica/content/pending_saves.h"

/* Wait for the saves of a query in a folder.  It fails only if the request must end. */
enum exits save_wait_for(struct asked *a, struct folder *f, struct saves_query query);

/* Do that for a method that is AFTER_SAVES: at its path, in its folder, or in all folders. */
enum exits save_wait_for_request(struct asked *a);

/* Add a->unstored, if there is such a save, to the answer or the failure of a method. */
void save_wait_mention(struct asked *a, enum exits result);

/* Return true if a save of a query is no version yet, and then describe it in *ret.  This does not
 * wait. */
bool save_wait_find(struct folder *f, struct saves_query query, struct unstored *ret);

#endif
