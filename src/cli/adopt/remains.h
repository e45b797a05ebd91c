/* SPDX-License-Identifier: MIT */
/* remains.h - the directories with a user's files that stay when this device leaves a folder */
#ifndef REMAINS_H
#define REMAINS_H

#include <jansson.h>

/* "leave --keep-files" copies to the mount point's path, this suffix and a part of the folder's ID.
 */
#define REMAINS_COPY_SUFFIX ".incomplete-"

/*
 * Return a new list of paths: originals, stray files and unfinished copies, beside this mount point
 * or an earlier one.  Call it while the folder's mount point is still configured.
 *
 * A mount point that has files is listed too, unless keeps_files says that the user wants them.
 */
json_t *remains_list(const char *folder, bool keeps_files);

/* Print a warning for each path of such a list, and set the JSON key "left_behind". */
void remains_report(json_t *list);

#endif
