/* SPDX-License-Identifier: MIT */
/* conf_applies.h - when a changed setting takes effect; peerfs.conf(5) has the table */
#ifndef CONF_APPLIES_H
#define CONF_APPLIES_H

enum conf_applies {
	CONF_AT_RESTART, /* "peerfs daemon restart", which keeps the mounts */
	CONF_AT_ONCE,
	CONF_AT_MOUNT,
	CONF_AT_RESTART_AND_MOUNT,
	CONF_AT_START, /* of a new process, which has none of the old one's confinement */
};

#endif
