/* SPDX-License-Identifier: MIT */
/* prometheus.h - the metrics in the Prometheus text format, version 0.0.4 */
#ifndef PROMETHEUS_H
#define PROMETHEUS_H

#include <jansson.h>
#include <stdio.h>

/* Write the metrics for the daemon's answer to "metrics", to which this adds the problems.  With
 * NULL, report that the daemon is down. */
void prometheus_write(FILE *to, json_t *facts);

#endif
