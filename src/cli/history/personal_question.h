/* SPDX-License-Identifier: MIT */
/* personal_question.h - ask whether to restore the personal files that a recovery has found */
#ifndef PEERFS_PERSONAL_QUESTION_H
#define PEERFS_PERSONAL_QUESTION_H

#include "cli/history/personal_restore.h"

/* Ask about each mounted folder and each computer from which a file would be restored.  In a
 * script, print the commands instead.  Call sheet_words_unlock_copies() first.  Returns EXIT_PARTLY
 * if an answer could not be carried out. */
enum exits personal_question_after_recovery(void);

/* Call personal_restore_below() for a request that names a computer.  If the request covers all
 * files that a recovery has had no answer about, and was typed, ask that question first. */
enum exits personal_question_restore(const struct personal_restore *r);

#endif
