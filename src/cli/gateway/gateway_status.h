/* SPDX-License-Identifier: MIT */
/* gateway_status.h - what "status" and "revoke" say about the gateway */
#ifndef PEERFS_GATEWAY_STATUS_H
#define PEERFS_GATEWAY_STATUS_H

#include <jansson.h>
#include <stdint.h>

/* Add the running "gateways" to a status, and their problems to its diagnosed folders. */
void gateway_status_assess(json_t *status);

/* Add only the problems, to an array of diagnosed folders. */
void gateway_status_diagnose(const json_t *folders);

/* After a command that has removed devices, say which passwords and logins have ended.  began_ms is
 * the wall time of its start. */
void gateway_status_report_ends(int64_t began_ms);

/* Return the keys of an entry of gateway_list.h that peerfs-json(5) describes. */
json_t *gateway_status_publish(const json_t *entry);

/* Return a string that says what phones can do at such a gateway: "can read "docs"". */
json_t *gateway_status_rights(const json_t *gateway);

#endif
