/* SPDX-License-Identifier: MIT */
/*
 * loss_scan.h - find the contents that only one device has, by receipts
 *
 * A scan runs in passes.  It remembers its receipts, so a later pass makes nobody read a block
 * again.
 */
#ifndef LOSS_SCAN_H
#define LOSS_SCAN_H

#include "base/map.h"
#include "replica/node.h"
#include "replica/parts/copies/loss_policy.h"

struct losses {
	uint64_t count[LOSS_KINDS]; /* files or earlier versions; 1 if they cannot be counted */
	struct inode_id example[LOSS_KINDS]; /* the first file, or zeros */
};

struct loss_pass {
	struct losses losses;
	uint64_t files; /* current files so far */
	bool must_repeat; /* it has fetched blocks or found new questions, so it is not final */
	bool keeper_is_fetching; /* and lacks a block */
};

struct loss_scan;

/* Prepare a scan of the subject, which may be this device.  Returns NULL without memory. */
struct loss_scan *loss_scan_new(struct node *n, enum loss_command command,
				const struct device_id *subject);
void loss_scan_free(struct loss_scan *s); /* accepts NULL */

/* Begin a pass, and abandon the running one. */
void loss_scan_rewind(struct loss_scan *s);

/*
 * Do a bounded part of the pass, in a step.  It fetches at most room bytes of history.  Returns
 * ERR_OK at the end, ERR_BUSY if there is more to do, ERR_AGAIN while it waits for other devices,
 * ERR_NOMEM, or an error of the index.
 */
enum err loss_scan_step(struct loss_scan *s, uint64_t room) MUST_USE;

/* Note that a file may have other versions or names than the pass has seen. */
void loss_scan_note_change(struct loss_scan *s, struct inode_id file);

/* Continue a pass that has ended, with the current versions of the files noted since it began or
 * last continued.  Returns false if there are none. */
bool loss_scan_revisit(struct loss_scan *s);

const struct loss_pass *loss_scan_pass(const struct loss_scan *s);
uint64_t loss_scan_verified(const struct loss_scan *s); /* bytes with a receipt, in all passes */
const struct map *loss_scan_givers(const struct loss_scan *s); /* as in struct roll_call */

/* Return true if changes are set aside, and nobody has rejected them.  Unless author is NULL, only
 * that device's changes count, including those that wait for another device's. */
bool loss_has_undecided(struct node *n, const struct device_id *author);

#endif
