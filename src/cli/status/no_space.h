/* SPDX-License-Identifier: MIT */
/* no_space.h - the problems of a folder that does not fit on one of its keepers */
#ifndef PEERFS_NO_SPACE_H
#define PEERFS_NO_SPACE_H

#include <jansson.h>

/* Add the problem of a disk on which this device fetches no kept or pinned files. */
void no_space_check_disk(json_t *problems, const json_t *folder);

/* Add one problem for each full keeper, including this device.  Call it after the checks of
 * safety.h, because it marks their problems that a full keeper explains. */
void no_space_check_keepers(json_t *problems, const json_t *folder, const json_t *members);

/* Name the store's quota at the start of a problem's explanation.  Returns false if it has none. */
bool no_space_name_quota(json_t *problem, const json_t *folder);

/* Offer "keep none" if this device is a keeper that could fetch its files on demand. */
void no_space_offer_on_demand(json_t *problem, const json_t *folder);

#endif
