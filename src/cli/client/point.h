/* SPDX-License-Identifier: MIT */
/* point.h - mount points, for "peerfs": made, looked at, mounted on; what goes wrong is said */
#ifndef POINT_H
#define POINT_H

#include "cli/client/client.h"
#include "cli/client/mount_state.h"

#define POINT_TEXT (2 * PATHS_MAX + 512) /* a message that names a mount point twice */

/* Whether arg can be mounted on, before anything is done that would have to be undone.  dir: its
 * absolute path; *made: it was not there. */
enum exits point_prepare(const char *arg, char dir[PATHS_MAX], bool *made);
/* Note that this command is about to mount on dir, so that starting the daemon does not bring
 * another folder back there.  point_prepare() does this. */
void point_reserve(const char *dir);
bool point_is_reserved(const char *dir);
/* What was made for a folder that did not come about leaves nothing behind. */
void point_unmake(const char *dir, bool made);
/* Mount the folder of that name on dir, served by the daemon behind c. */
enum exits point_attach(struct ctl *c, const struct paths *p, const char *name, const char *dir);
/* Mount like point_attach(), with the options in state, and save state. */
enum exits point_attach_as(struct ctl *c, const struct paths *p, const char *name, const char *dir,
			   const struct mount_state *state);
/* Protect the empty mount points of the folders that should be mounted and are not.  An earlier
 * version, or a mount that failed early, may have left them readable. */
void point_protect_all(void);
/* Make a former mount point an ordinary directory, unless a folder should be mounted there. */
void point_release(const char *dir);
/* Save the new mount points of those folders in an answer of "status" whose mounts have moved,
 * because a directory above them was renamed.  status may be NULL. */
void point_save_moved(const json_t *status);
/* Say what was done ("created"), and by x of point_attach() whether it is mounted, too. */
enum exits point_tell(enum exits x, const char *did, const char *name, const char *dir);

#endif
