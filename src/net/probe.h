/* SPDX-License-Identifier: MIT */
/* probe.h - reports on messages that arrive slowly; link_impl.h declares the rest of probe.c */
#ifndef NET_PROBE_H
#define NET_PROBE_H

#include <stdint.h>

#define PROBE_PROGRESS_MS 250 /* between two reports on one session */

struct link;

/* Take the number of bytes that a session has received since the last report.  arg is that of
 * struct link_ops.  This must not call the link. */
typedef void probe_progress_fn(void *arg, uint64_t session, uint64_t bytes);

/* Report from now on whenever bytes arrive that leave a message incomplete.  Loop thread only. */
void probe_report_progress(struct link *l, probe_progress_fn *progress);

#endif
