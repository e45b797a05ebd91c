/* SPDX-License-Identifier: MIT */
/* paper_ask.h - ask a device which of its folders a recovery key can recover */
#ifndef PEERFS_PAPER_ASK_H
#define PEERFS_PAPER_ASK_H

#include "codec/paper_wire.h"
#include "config/exits.h"

/*
 * Send the request of codec/paper_wire.h to a normalized address.  Nothing is reported.
 *
 * Returns false if there is no valid answer.  The device may be down, or have no such folder.
 */
bool paper_ask_folders(const char *at, const struct sign_pair *key, struct paper_wire_folders *ret);

enum paper_probe { PROBE_OPEN, PROBE_UNKNOWN_HOST, PROBE_NO_ANSWER };

/* Find out whether anything accepts a connection at a normalized address.  Nothing is sent. */
enum paper_probe paper_ask_probe(const char *at);

/* Report why an address has given no folder.  Returns code, which is EXIT_DONE for a warning. */
enum exits paper_ask_report(enum exits code, enum paper_probe probe, const char *at);

#endif
