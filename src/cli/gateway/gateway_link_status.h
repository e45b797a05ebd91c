/* SPDX-License-Identifier: MIT */
/* gateway_link_status.h - what "status" and "web on" say about links that stop working */
#ifndef PEERFS_GATEWAY_LINK_STATUS_H
#define PEERFS_GATEWAY_LINK_STATUS_H

#include <jansson.h>

/* Add a problem for each suspended link to an array of diagnosed folders. */
void gateway_link_status_diagnose(const json_t *folders);

/* Say which folders and links one gateway has served, and its successor does not.  Both are entries
 * of gateway_list.h. */
void gateway_link_status_report_dropped(const json_t *before, const json_t *after);

#endif
