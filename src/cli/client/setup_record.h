/* SPDX-License-Identifier: MIT */
/*
 * setup_record.h - what a confirmed plan of "create" or "join" has yet to do for a folder
 *
 * The record is a JSON object in DATA/setup/FOLDER-ID.json.  It is saved before the long work, and
 * deleted after it.  "status" reports one that is left, and "mount" finishes it.
 *
 *	dir	the mount point.  It is only shown, because the confined daemon can write here.
 *	has_files	true if dir had files, and nobody could be asked whether to adopt them
 *	keep	true if this computer is to keep a full copy
 *	measure	true if that depends on the folder's size
 *	offers	the computers that are offered the folder (cli/members/offering.h)
 *	others	computers of "--to" that may be another person's, which only "invite" may offer it
 *to
 *
 * A folder is given as its entry in "status".
 */
#ifndef PEERFS_SETUP_RECORD_H
#define PEERFS_SETUP_RECORD_H

#include <jansson.h>

/* Save a record durably.  A failure is a warning.  The record is this process's until it ends. */
void setup_record_save(const json_t *folder, const json_t *record);

/* Save the record of a kept folder that is not mounted, because dir has files.  It is left to the
 * user at once. */
void setup_record_save_occupied(const json_t *folder, const char *dir);

/* Return the record of an interrupted command, to be released, or NULL. */
json_t *setup_record_load(const json_t *folder);

void setup_record_delete(const json_t *folder);

/* Return true if any folder may have a record.  This needs no daemon. */
bool setup_record_may_exist(void);

#endif
