/* SPDX-License-Identifier: MIT */
/* web_stale.h - refuse an action whose subject has changed since the page showed it */
#ifndef WEB_STALE_H
#define WEB_STALE_H

#include "cli/web/web_backend.h"

/* Return the hash of an array or an object, as a new string. */
json_t *web_stale_fingerprint(json_t *take_value);

/* List the conflicts that share a side with one, including itself.  They are resolved together. */
json_t *web_stale_conflict_group(const json_t *list, const json_t *conflict);

/* Return the fingerprint of one conflict in the daemon's list, as a new string. */
json_t *web_stale_conflict_fingerprint(const json_t *list, const json_t *conflict);

/* Return the fingerprints for "accept" and "reject" of a device's undecided changes, as a new
 * object.  folder is from a status that was requested at the wall time asked_ms. */
json_t *web_stale_decision_fingerprints(const json_t *folder, const char *device, int64_t asked_ms);

/* These functions check a request whose command line is valid.  They return NULL if the action may
 * run, or else a failure as in web_backend.h. */
json_t *web_stale_check_resolve(const struct web_backend *backend, const json_t *request);
json_t *web_stale_check_accept(const struct web_backend *backend, const json_t *request);
json_t *web_stale_check_reject(const struct web_backend *backend, const json_t *request);

#endif
