/* SPDX-License-Identifier: MIT */
/*
 * helper_check.h - a writer checks the blocks of a helper that is a keeper, and signs its promise
 *
 * A check lasts for one session, one generation of the helper (helper_keeper.c) and one set of
 * terms.  The caller also replaces it when the tree is rebuilt.  Errors are ERR_NOMEM and ERR_IO.
 */
#ifndef HELPER_CHECK_H
#define HELPER_CHECK_H

#include "replica/retention/keepers.h"

/* A writer leaves the changes of others to their authors for between this and twice this time. */
#define HELPER_CHECK_PATIENCE_USEC UINT64_C(2000000)
/* It waits so long for the acknowledgement that has the helper's new promise. */
#define HELPER_CHECK_ACK_USEC UINT64_C(5000000)

struct helper_check;
struct helper_check_config { /* all borrowed */
	struct view *view;
	struct log *log;
	struct fetch *fetch;
	struct keepers *keepers;
	struct stable *stable;
	const struct sign_pair *device;
};
struct helper_check *helper_check_new(const struct helper_check_config *config,
				      const struct peer *helper); /* NULL: no memory */
void helper_check_free(struct helper_check *c); /* accepts NULL */

uint64_t helper_check_session(const struct helper_check *c);
/* Return false if the helper's generation or terms have changed. */
bool helper_check_is_valid(const struct helper_check *c, const struct peer *helper);

/* Report that a record is about a file.  is_own: this device is writing the record. */
enum err helper_check_touched(struct helper_check *c, struct inode_id file, bool is_own) MUST_USE;
/* Try the files again that the helper lacked. */
void helper_check_retry(struct helper_check *c);
/* Take a WIRE_KEEP_STATE, which is ignored unless it answers the last request. */
enum err helper_check_on_state(struct helper_check *c, const struct step *s,
			       const struct wire_keep *state) MUST_USE;

/*
 * Sign and send what is due, and set the deadline.  Call it at the end of each step.  is_published
 * says that the tree has no records besides those of the applied bundles.
 */
enum err helper_check_pump(struct helper_check *c, struct step *s, const struct peer *helper,
			   bool is_published) MUST_USE;
/* Examine some files.  It writes no journal entry. */
enum err helper_check_work(struct helper_check *c, struct step *s) MUST_USE;
uint64_t helper_check_deadline(const struct helper_check *c);

#endif
