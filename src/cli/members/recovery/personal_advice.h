/* SPDX-License-Identifier: MIT */
/* personal_advice.h - the commands that bring the personal files back after a recovery */
#ifndef PEERFS_PERSONAL_ADVICE_H
#define PEERFS_PERSONAL_ADVICE_H

#include "codec/recovery_page.h"

/* Print a command for each mounted folder and each computer from which it would restore a file.
 * Call sheet_words_unlock_copies() first.  file is the source of the words, or NULL. */
void personal_advice_print(const struct recovery_page *words, const char *file);

#endif
