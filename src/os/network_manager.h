/* SPDX-License-Identifier: MIT */
/* network_manager.h - follow whether NetworkManager calls the connection metered */
#ifndef PEERFS_NETWORK_MANAGER_H
#define PEERFS_NETWORK_MANAGER_H

#include "base/err.h"
#include <stdbool.h>
#include <stdint.h>

enum network_manager_state {
	NETWORK_MANAGER_UNKNOWN, /* the first answer has not arrived */
	NETWORK_MANAGER_ABSENT, /* it is not running, or refuses to answer */
	NETWORK_MANAGER_UNMETERED,
	NETWORK_MANAGER_METERED, /* also if that is only its guess */
};

struct network_manager {
	int fd; /* the caller closes it */
	enum network_manager_state state;
	uint32_t serial; /* of the last call */
	bool is_asking; /* that call is unanswered */
	bool is_outdated; /* a signal has arrived meanwhile */
};

/* Return true if the socket of the system bus exists. */
bool network_manager_has_bus(void);

/* Return true if NetworkManager seems to be installed, so that it may start later. */
bool network_manager_is_installed(void);

/* Connect to the system bus, and ask.  Returns ERR_CLOSED if there is no bus, or ERR_REFUSED. */
enum err network_manager_open(struct network_manager *ret) MUST_USE;

/* Read one message, and update the state.  Call this when fd is readable.  Returns ERR_CLOSED or
 * ERR_MALFORMED. */
enum err network_manager_receive(struct network_manager *m) MUST_USE;

#endif
