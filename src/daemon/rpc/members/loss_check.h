/* SPDX-License-Identifier: MIT */
/*
 * loss_check.h - run the replica's check for last copies (parts/copies/node_loss.h) for a request
 *
 * A check may take hours.  Call these functions without the folder lock and the daemon's mutex.
 */
#ifndef LOSS_CHECK_H
#define LOSS_CHECK_H

#include "daemon/rpc/method.h"
#include "replica/parts/copies/node_loss.h"

/* Prepare a check under the request's "ticket", or else under a new one. */
struct loss_call loss_check_of(const struct asked *a, enum loss_command command,
			       const struct device_id *subject);

/*
 * Run a check without acting on it.  If the request has a ticket, this returns after half a second
 * at most, and the outcome may be pending.  ERR_CLOSED means that the folder is being closed.
 */
enum err loss_check_preview(const struct asked *a, struct folder *f,
			    struct loss_call *call) MUST_USE;

/* Free the receipts of a preview that no request will continue. */
void loss_check_forget(struct folder *f, const struct loss_call *call);

/* Add "pending" and the figures of the progress to an answer. */
void loss_check_put_progress(const struct loss_call *call, json_t *result);

/*
 * Run a check to its end, in order to act on it.  If it returns ERR_OK with LOSS_ACCEPTABLE, this
 * device gives no receipts until loss_check_end().  ERR_FULL means that other commands are running.
 */
enum err loss_check_finish(const struct asked *a, struct folder *f,
			   struct loss_call *call) MUST_USE;
enum loss_permit loss_check_permit(struct folder *f, const struct loss_call *call, bool is_forced);
void loss_check_end(struct folder *f, const struct loss_call *call);

/* Report an error of these functions.  The message begins with: cannot ACTION "FOLDER". */
enum exits loss_check_failed(struct asked *a, const struct folder *f, const char *action,
			     enum err e);

#endif
