/* SPDX-License-Identifier: MIT */
/* check_folder.h - the checks of a folder that build on the diagnosis of "status" */
#ifndef CHECK_FOLDER_H
#define CHECK_FOLDER_H

#include "cli/doctor/check.h"

/* Add the problems of an open folder that belong to a topic. */
void check_folder_diagnose(struct check *c, enum problem_topic topic);

/* Check that the folder is mounted, and that the mount answers. */
void check_folder_mount(struct check *c);

/* Report that check_folder_mount() has not returned in time. */
void check_folder_mount_hangs(struct check *c);

/* These four checks need an open folder. */
void check_folder_bucket(struct check *c);
void check_folder_members(struct check *c);
void check_folder_clocks(struct check *c);
void check_folder_keepers(struct check *c);

/* Report the problems that belong to no other check. */
void check_folder_sync(struct check *c);

#endif
