/* SPDX-License-Identifier: MIT */
/*
 * lingering.h - decide whether the user's service manager should run without a login
 *
 * With lingering, systemd starts that manager at boot.  If the home directory is still locked then,
 * the manager finds no enabled unit, and does not look again at login.
 */
#ifndef PEERFS_LINGERING_H
#define PEERFS_LINGERING_H

#include "os/disk.h"

struct lingering_facts {
	bool is_enabled;
	/* The others describe the home directory. */
	enum disk_encryption encryption;
	bool is_mount_point;
	bool has_user_record; /* the file .identity */
};

enum lingering {
	LINGERING_AVAILABLE, /* it is off, and would start peerfs at boot */
	LINGERING_WORKS,
	LINGERING_UNSUITABLE, /* it is off, and must stay off */
	LINGERING_HARMS, /* it is on, and keeps peerfs from starting after a boot */
};

#define LINGERING_HARM                                                                             \
	"autostart is on, but does not work after a boot: lingering is enabled, and your home "    \
	"directory is locked until you log in"

/* This function is pure. */
enum lingering lingering_decide(const struct lingering_facts *facts);

/* Decide for the current user. */
enum lingering lingering_query(void);

#endif
