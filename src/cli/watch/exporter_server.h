/* SPDX-License-Identifier: MIT */
/* exporter_server.h - serve the metrics over HTTP */
#ifndef PEERFS_EXPORTER_SERVER_H
#define PEERFS_EXPORTER_SERVER_H

#include "config/exits.h"

/* Serve /metrics until a signal arrives.  address is "HOST:PORT", "[V6]:PORT", "PORT" or NULL.  The
 * default host is the loopback address. */
enum exits exporter_server_run(const char *address);

#endif
