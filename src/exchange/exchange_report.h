/* SPDX-License-Identifier: MIT */
/* exchange_report.h - describe a queue: to the inviting computer's commands, and to the guest */
#ifndef PEERFS_EXCHANGE_REPORT_H
#define PEERFS_EXCHANGE_REPORT_H

#include "exchange/exchange_queue.h"
#include <jansson.h>

/* Set a key to a text that may not be UTF-8, and then also KEY_hex to its bytes. */
void exchange_report_put_text(json_t *o, const char *key, struct bytes text);

/* Add the counts and lists of a queue to a state. */
void exchange_report_describe(const struct exchange_queue *q, json_t *state);

/* Overwrite the state file in a share's directory.  On a full disk, the lists are left out.
 * Returns false if the file is not complete. */
bool exchange_report_save(int dir, json_t *state);

/* Append the text that tells the guest of his held-back files, or nothing if he has none.
 * has_personal says that his computer keeps .env files to itself.  Their names are secret. */
void exchange_report_notice(const struct exchange_queue *q, bool has_personal, struct wr *to);

#endif
