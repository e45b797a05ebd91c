/* SPDX-License-Identifier: MIT */
/* exporter.h - peerfs metrics: print the metrics, or serve them over HTTP */
#ifndef EXPORTER_H
#define EXPORTER_H

#include "config/exits.h"

#define EXPORTER_PORT 27183

/* Print the metrics once.  A daemon that is down is a metric, not an error. */
enum exits exporter_print(void);

/* Serve /metrics until a signal arrives.  address is "HOST:PORT", "[V6]:PORT", "PORT" or NULL.  The
 * default host is the loopback address. */
enum exits exporter_serve(const char *address);

#endif
