/* SPDX-License-Identifier: MIT */
/*
 * inbox.h - messages from the link become events of a folder's node
 *
 * Called on the loop's thread.  What is checked here, outside the lock: framing, signatures,
 * seals, names of pieces; a session that sends what does not hold is closed, with
 * ERR_MALFORMED.
 */
#ifndef INBOX_H
#define INBOX_H

#include "folder/host.h"
#include "net/conduct.h"

/* is_too_old: the peer asks to join, and is to be refused for its release. */
void inbox_up(struct host *h, const struct link_up *up, bool is_too_old);
void inbox_features(struct host *h, uint64_t session, uint64_t features);
struct inbox_told { /* of a message */
	struct conduct_bill bill;
	bool unreadable; /* it was a bundle that author has signed, and that holds no records */
	struct device_id author;
	bool no_space; /* it was refused because the disk is full, and may be given again */
	bool is_other_branch; /* the refused bundle differs from the one here with its number */
};
struct inbox_told inbox_message(struct host *h, uint64_t session, struct bytes message);
/* Verify, decrypt and step a bundle that did not come in a message.  Any thread. */
enum err inbox_bundle(struct host *h, uint64_t peer, struct bytes raw) MUST_USE;
/* why is the reason that the link has given. */
void inbox_down(struct host *h, uint64_t session, enum err why);

#endif
