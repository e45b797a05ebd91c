/* SPDX-License-Identifier: MIT */
/*
 * sheet.h - "peerfs recovery": an admin whose key is on paper
 *
 * It is in the roster like any other, so it is given every later key of the folder, and is revoked
 * like any other, unless it is the owner key.  It opens what a member or a helper still holds; it
 * holds nothing itself.
 */
#ifndef SHEET_H
#define SHEET_H

#include "cli/members/paper/owner_key.h"

/* Print a new one on standard output. */
enum exits sheet_print(const char *folder, const struct owner_options *options);
/* Print one page with a new key for each folder that this device administers. */
enum exits sheet_print_all(void);
/* Read the words of a recovery key from a file, or from standard input if path is NULL.  From a
 * page of several keys, take that of the folder, or else the first. */
enum exits sheet_read(const char *path, const struct folder_id *folder, struct sign_pair *ret_key);

#endif
