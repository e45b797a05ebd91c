/* SPDX-License-Identifier: MIT */
/* exporter.h - peerfs metrics: collect and print the metrics */
#ifndef EXPORTER_H
#define EXPORTER_H

#include "cli/watch/sample.h"
#include "config/exits.h"

#define EXPORTER_PORT 27183

/* Return the metrics, to be freed, or NULL and the reason. */
char *exporter_collect(struct sample_failure *failure);

/* Print the metrics once.  A daemon that is down is a metric, not an error. */
enum exits exporter_print(void);

#endif
