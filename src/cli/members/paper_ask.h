/* SPDX-License-Identifier: MIT */
/* paper_ask.h - ask a device which of its folders a recovery key can recover */
#ifndef PEERFS_PAPER_ASK_H
#define PEERFS_PAPER_ASK_H

#include "codec/paper_wire.h"

/*
 * Send the request of codec/paper_wire.h to a normalized address.  Nothing is reported.
 *
 * Returns false if there is no valid answer.  The device may be down, may have no such folder, or
 * may run a release before 0.7.0.
 */
bool paper_ask_folders(const char *at, const struct sign_pair *key, struct paper_wire_folders *ret);

#endif
