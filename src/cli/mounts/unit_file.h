/* SPDX-License-Identifier: MIT */
/*
 * unit_file.h - the text of peerfs.service for this installation and this device
 *
 * The installed unit is not enough: systemd does not search every prefix, and it does not see the
 * PEERFS_HOME or XDG variables of the user's shell.
 */
#ifndef UNIT_FILE_H
#define UNIT_FILE_H

#include "config/exits.h"
#include "os/paths.h"

#define UNIT_NAME "peerfs.service"
#define UNIT_NOTIFY "peerfs-notify.service"

/* Write the path of this device's own unit file, which is beside its configuration. */
void unit_file_path(const struct paths *p, char ret[PATHS_MAX]);

/*
 * Provide a unit for this device.  If the unit file at installed has the right text, nothing is
 * written and *written is false.  Errors are printed.
 */
enum exits unit_file_provide(const struct paths *p, const char *installed, bool *written);

/* Locate and write the unit that shows notifications while UNIT_NAME runs. */
void unit_file_notify_path(const struct paths *p, char ret[PATHS_MAX]);
enum exits unit_file_write_notify(const struct paths *p);

/* Return true if the unit file at path runs the daemon of this device. */
bool unit_file_serves(const struct paths *p, const char *path);

/* Return true if the environment selects the device that a unit would run without it. */
bool unit_file_is_usual_device(void);

/* Write the program that the unit file at path starts, or "" if that is not known. */
void unit_file_program(const char *path, char ret[PATHS_MAX]);

#endif
