/* SPDX-License-Identifier: MIT */
/*
 * reports.h - the members' latest reports about checkpoints, and their exchange
 *
 * When a session starts, each side sends an index of its reports, and is sent those that it lacks.
 * After that, new reports are pushed.  This device's own report is its record of what it has
 * approved.  A store that was restored from a backup gets that record back from its first peer.
 */
#ifndef REPORTS_H
#define REPORTS_H

#include "codec/checkpoint_format.h"
#include "replica/oplog/spread.h"

struct reports_config { /* all borrowed */
	struct kv *kv;
	struct roster *roster;
	struct spread *spread;
	const struct folder_id *folder;
	const struct sign_pair *device;
};

struct reports;
struct reports *reports_new(const struct reports_config *c); /* NULL: no memory */
void reports_free(struct reports *r); /* accepts NULL */
enum err reports_load(struct reports *r) MUST_USE;
enum err reports_replay(struct reports *r, struct bytes body) MUST_USE; /* J_REPORT */
bool reports_needs(const struct reports *r, struct bytes body);

/* Return a device's latest report, or one of zeros.  It is valid until the next change. */
const struct checkpoint_report *reports_of(const struct reports *r, const struct device_id *d);
const struct checkpoint_report *reports_own(const struct reports *r);
uint64_t reports_changes(const struct reports *r); /* it grows with each new report */
/* Return true if a peer has had the chance to return this device's report since the start. */
bool reports_has_heard(const struct reports *r);

/* Replace this device's report if it differs.  The fields from base on are taken from content. */
enum err reports_issue(struct reports *r, const struct checkpoint_report *content,
		       bool with_roster) MUST_USE;
/* Report an older base than before, and name the previous one as the earlier checkpoint. */
enum err reports_give_up_base(struct reports *r, const struct checkpoint_id *real) MUST_USE;
/* Return the number of the base that was given up, or 0.  It is saved with this device's report
 * until the base has reached that number again. */
uint64_t reports_lost(const struct reports *r);
/* Write new reports to the journal.  Until then, this device's own is not sent. */
enum err reports_save(struct reports *r, struct step *s) MUST_USE;
size_t reports_unsaved_bytes(const struct reports *r);

/* Return true if a peer takes part in checkpoints. */
bool reports_listens(const struct peer *p);
enum err reports_send(struct step *s, uint64_t session,
		      const struct checkpoint_message *m) MUST_USE;
/* Handle CHECKPOINT_INDEX or CHECKPOINT_REPORTS.  Returns ERR_MALFORMED or ERR_FORGED. */
enum err reports_on_message(struct reports *r, struct step *s, struct peer *from,
			    const struct checkpoint_message *m) MUST_USE;
enum err reports_pump(struct reports *r, struct step *s) MUST_USE; /* at the end of a step */

#endif
