/* SPDX-License-Identifier: MIT */
/* leaving.h - leave a folder and remove it from this device */
#ifndef LEAVING_H
#define LEAVING_H

#include "config/exits.h"
#include <jansson.h>

/* Print everything that leaving by force would give up.  This changes nothing. */
enum exits leaving_warn(const char *folder, bool keep_files);

/*
 * Unmount a folder, end this device's membership and delete the store.  Without force, it fails
 * with EXIT_LAST_COPY if that would lose anything.  A person is first asked whether to delete the
 * ignored files, and at a keeper whether to give up the full copy.  Errors are reported.
 *
 * keep_files first replaces the mount by a plain directory with all files.  force then overrides
 * the checks for the other members' sake, but never an incomplete copy.
 *
 * heir is the result of leftovers_ask_about_staying().  It is announced after the last question.
 */
enum exits leaving_leave(const char *folder, bool keep_files, bool force, const json_t *heir);

#endif
