/* SPDX-License-Identifier: MIT */
/* show_dates.h - the problems about access that ends on a date */
#ifndef PEERFS_SHOW_DATES_H
#define PEERFS_SHOW_DATES_H

#include "base/format.h"
#include <jansson.h>

/* Format a date in the local zone, with its time unless that is the end of the day. */
struct phrase show_dates_format(uint64_t until_ms);

/* Return true if the date of a member from the answer of "peers" has passed. */
bool show_dates_has_ended(const json_t *member);

/* Return true if this device has no connection in a folder because its own access has ended. */
bool show_dates_is_cut_off(const json_t *folder);

/* Return a new array of the members whose access has not ended. */
json_t *show_dates_select_current(const json_t *members);

/* Report that this device's access has ended.  The folder's health is enough for that. */
void show_dates_check_end(json_t *problems, const json_t *folder);

/* Report the dates of the coming week and, on an admin, those of others that have passed. */
void show_dates_diagnose(json_t *problems, const json_t *folder, const json_t *members);

#endif
