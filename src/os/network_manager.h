/* SPDX-License-Identifier: MIT */
/* network_manager.h - follow whether NetworkManager calls the connection metered */
#ifndef PEERFS_NETWORK_MANAGER_H
#define PEERFS_NETWORK_MANAGER_H

#include "base/err.h"

enum network_manager_state {
	NETWORK_MANAGER_ABSENT, /* it is not running, or refuses to answer */
	NETWORK_MANAGER_UNMETERED,
	NETWORK_MANAGER_METERED, /* also if that is only its guess */
};

struct network_manager {
	struct sd_bus *bus;
	int fd; /* of the bus, for poll() */
	enum network_manager_state state;
};

/* Return true if this computer seems to have a system bus. */
bool network_manager_has_bus(void);

/* Return true if NetworkManager seems to be installed, so that it may start later. */
bool network_manager_is_installed(void);

/* Connect to the system bus, and ask.  Returns ERR_CLOSED if there is no bus.  *ret must not
 * move afterwards, and must be closed also after an error. */
enum err network_manager_open(struct network_manager *ret) MUST_USE;

/* Update the state.  Call this when fd is readable.  Returns ERR_CLOSED if the bus has gone. */
enum err network_manager_receive(struct network_manager *m) MUST_USE;

void network_manager_close(struct network_manager *m);

#endif
