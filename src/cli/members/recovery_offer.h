/* SPDX-License-Identifier: MIT */
/* recovery_offer.h - offer the recovery paper during set-up */
#ifndef PEERFS_RECOVERY_OFFER_H
#define PEERFS_RECOVERY_OFFER_H

#include <stdbool.h>

/* Return true if this device has folders, and shares none of them with another device. */
bool recovery_offer_is_alone(void);

/* Return true if a folder has no recovery key, although another one has. */
bool recovery_offer_is_left_out(const char *folder);

/* If a person has typed the command, offer one page for the administered folders that have no key.
 * reason is a sentence, or NULL.  A failure is a warning. */
void recovery_offer(const char *reason);

/* Show such a page for one folder, with a key that is not the user's paper. */
void recovery_offer_own_key(const char *folder);

#endif
