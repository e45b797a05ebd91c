/* SPDX-License-Identifier: MIT */
/*
 * exchange_write.h - execute an action through the daemon's methods
 *
 * Those follow no link, and each request names the stamp and the version of the entry that it
 * changes.  The daemon therefore refuses it if somebody else was quicker.
 */
#ifndef PEERFS_EXCHANGE_WRITE_H
#define PEERFS_EXCHANGE_WRITE_H

#include "exchange/exchange_folder.h"

/* Return true if an action is not durable before exchange_folder_flush().  Those are the guest's
 * new entries, which come by the thousand, and whose loss destroys nothing. */
bool exchange_write_defers_flush(const struct exchange_action *action);

/* Do what exchange_ops.execute describes.  guest is his name, for conflict copies. */
bool exchange_write_action(struct exchange_folder folders[EXCHANGE_SIDES], const char *guest,
			   struct exchange_action *action, struct inode_id *ret_created,
			   char why[EXCHANGE_WHY]);

/* Make the guest's list of held-back files have a text, or remove it if that is empty. */
bool exchange_write_notice(struct exchange_folder *theirs, struct bytes text);

#endif
