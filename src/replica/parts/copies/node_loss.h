/* SPDX-License-Identifier: MIT */
/*
 * node_loss.h - decide whether a device can leave or be removed without a loss
 *
 * A command picks a random ticket, and steps EV_LOSS until its check has an outcome.  It then stops
 * this device's receipts (node_vouch_set_leaving()), and does the same again.  That second run
 * reuses the receipts of the first, and is the only one that gives a permit.
 */
#ifndef NODE_LOSS_H
#define NODE_LOSS_H

#include "replica/parts/copies/loss_scan.h"
#include "replica/parts/core/part.h"

enum loss_outcome {
	LOSS_CHECKING,
	LOSS_AWAITS_KEEPER, /* which is fetching history */
	/* A run ends with one of these: */
	LOSS_ACCEPTABLE, /* the policy allows all losses, if there are any */
	LOSS_UNACCEPTABLE,
	LOSS_IS_KEEPER, /* others may be evicting because this device has their files */
	LOSS_LAST_ADMIN,
	LOSS_ADMIN_BUSY, /* another admin is leaving, or is retiring a device */
	LOSS_UNSETTLED, /* the folder kept changing, or its tree is being rebuilt */
};

struct loss_report {
	enum loss_outcome outcome;
	enum loss_kind refused; /* for LOSS_UNACCEPTABLE */
	struct losses losses;
	bool subject_has_answered; /* the latest roll call, which a session alone does not show */
	uint64_t files, total_files, verified_bytes; /* the progress */
};

struct loss_call {
	uint64_t ticket;
	enum loss_command command;
	struct device_id subject;
	bool has_ignored; /* files that the command would delete; they are in another replica */
	bool has_sent_all; /* the subject has nothing unsent in its other folders */
	uint64_t room; /* free bytes in the cache */
	struct loss_report report; /* the result */
};

/*
 * Handle EV_LOSS: do a bounded part of a run, or begin one.  Returns ERR_BUSY if there is more to
 * do, ERR_AGAIN while it waits, and ERR_OK when the run has ended.  ERR_FULL means that too many
 * checks are running.  Any other error ends the check.
 */
enum err node_loss_on_event(struct node *n, struct event *ev) MUST_USE;

/* Decide whether the subject's store may be given up now. */
enum loss_permit node_loss_permit(struct node *n, const struct loss_call *call, bool is_forced);

/* Return true if a check has just shown that a device goes with nothing unsent in any folder. */
bool node_loss_confirms(struct node *n, const struct device_id *subject);

/* Tell the running checks that a file may have other versions or names now. */
void node_loss_touched(struct node *n, struct inode_id file);

/* End a check, if there is one.  One that is not stepped for a day ends by itself. */
void node_loss_end(struct node *n, const struct loss_call *call);

extern const struct part node_loss_part;

#endif
