/* SPDX-License-Identifier: MIT */
/*
 * gateway_password.h - whether the shared password has ended because somebody was shut out
 *
 * key is that of web_password_key(), and standing is as in gateway_facts.h.
 */
#ifndef PEERFS_GATEWAY_PASSWORD_H
#define PEERFS_GATEWAY_PASSWORD_H

#include "base/err.h"
#include "base/ids.h"
#include <jansson.h>

#define GATEWAY_PASSWORD_LOGOUTS "logouts" /* the kind of the records of its ended logins */

/* Record the baseline of a password that is about to be set. */
enum err gateway_password_begin(const struct hash *key) MUST_USE;

/* Record the baseline of the passwords that an earlier release has set, unless there is one. */
void gateway_password_note_upgrade(void);

/*
 * Judge a password for some folders.  Returns NULL if it works, and otherwise an object with the
 * "reason", a phrase.  If it only ends within a week, that has "until_ms" too.  With is_in_use, an
 * end is recorded, and then holds for all folders.
 */
json_t *gateway_password_judge(const struct hash *key, const json_t *standing,
			       const json_t *folders, bool is_in_use);

bool gateway_password_has_ended(const json_t *judgement);

#endif
