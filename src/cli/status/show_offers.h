/* SPDX-License-Identifier: MIT */
/* show_offers.h - offers of folders in "status" */
#ifndef PEERFS_SHOW_OFFERS_H
#define PEERFS_SHOW_OFFERS_H

#include <jansson.h>

/* Add the offers from members of a folder, and its own offers that cannot be delivered. */
void show_offers_diagnose(json_t *problems, const json_t *folder);

/* Return a sentence about a received offer as a new string, without a full stop. */
json_t *show_offers_describe(const json_t *offer);

#endif
