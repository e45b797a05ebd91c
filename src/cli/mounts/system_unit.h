/* SPDX-License-Identifier: MIT */
/*
 * system_unit.h - the system units peerfs@USER and peerfs-helper, which only root can control
 *
 * These functions print nothing.  Only system_unit_has_failed() and system_unit_file() need D-Bus.
 */
#ifndef SYSTEM_UNIT_H
#define SYSTEM_UNIT_H

#include "os/paths.h"

#define SYSTEM_UNIT_MAX 256 /* bytes of a name without ".service", including the NUL */
#define SYSTEM_UNIT_HELPER "peerfs-helper"

/* Write the name of the system unit that could run this device.  Returns false if the
 * environment selects a device other than the user's default one, which no unit runs. */
bool system_unit_name(char ret[SYSTEM_UNIT_MAX]);

/* Find a system unit that starts this device's daemon at boot. */
bool system_unit_enabled(char ret[SYSTEM_UNIT_MAX]);

/* Return true if systemd reports that the unit has failed. */
bool system_unit_has_failed(const char *unit);

/* Find the path of the unit's file. */
bool system_unit_file(const char *unit, char ret[PATHS_MAX]);

/* Find the system unit in which a process runs. */
bool system_unit_of(long process, char ret[SYSTEM_UNIT_MAX]);

#endif
