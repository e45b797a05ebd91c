/* SPDX-License-Identifier: MIT */
/*
 * share.h - settle what an invitation gives away, before it is issued
 *
 * A code, a printed invitation and an offer all call share_settle(), also on the page.  It asks
 * every question first, and creates the folders of guests afterwards.
 */
#ifndef PEERFS_SHARE_H
#define PEERFS_SHARE_H

#include "cli/members/share/guest_folder.h"
#include "cli/members/share/share_rule.h"

struct share_request {
	json_t *folders; /* their names; that of a guest's folder replaces that of its original */
	char *const *typed; /* the argument for each of them, or NULL */
	enum share_recipient recipient; /* A question can change it. */
	enum share_option option;
	bool can_ask, names_person; /* as in struct share_facts */
	struct guest_terms terms; /* the role may be any, or NULL for the default */
	json_t *guests; /* the new shares; set by share_settle() */
};

/* Decide, ask and create.  computer is the recipient in a question, such as "it".  Nobody must be
 * invited after an error, which is reported. */
enum exits share_settle(struct share_request *request, const char *computer);

/* Remove the new shares to which nobody was invited, and release the list.  Call it last, also
 * after an error. */
void share_conclude(struct share_request *request);

#endif
