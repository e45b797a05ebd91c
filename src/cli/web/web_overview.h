/* SPDX-License-Identifier: MIT */
/* web_overview.h - the state of all folders, within a budget of the daemon's time */
#ifndef WEB_OVERVIEW_H
#define WEB_OVERVIEW_H

#include "cli/web/web_backend.h"

/*
 * Return the keys of "peerfs status --json", the "peers", and "sampled_ms", the monotonic time at
 * which those were read.  Each folder also has "decisions": the "device", "name", "problem" and
 * "fingerprints" of each alert or quarantine.  A folder has "checking" instead of "safety" while
 * that is not known.  web_fix_add_buttons() and web_summary_add() add further keys.
 *
 * With first_paint, no files are examined, so the answer comes at once.  It has "needs_survey" if a
 * call without that flag would find out more.  Failures are as in web_backend.h.
 */
json_t *web_overview_get(const struct web_backend *backend, bool first_paint);

/* Make the next overview a new and complete one, because the user has changed something. */
void web_overview_invalidate(void);

#endif
