/* SPDX-License-Identifier: MIT */
/*
 * persons.h - which computers a person's name means, and what an offer passes on (R19 to R21)
 *
 * A label belongs to one folder, and any admin of that folder can write it.  These rules keep it
 * from giving that admin a say in other folders.
 */
#ifndef PEERFS_PERSONS_H
#define PEERFS_PERSONS_H

#include "person/mine.h"

struct persons_labels { /* of one device, as seen from one folder */
	bool is_named_here; /* This folder's label names the person. */
	bool has_other_name_here; /* It names somebody else. */
	bool is_named_elsewhere; /* Another folder's label names the person. */
	bool is_named_by_admin; /* The author of such a label is an admin of this folder. */
};

enum persons_tie { PERSONS_OTHER, PERSONS_UNSURE, PERSONS_HERS };

/* Decide whether a member of a folder is a person's (R19). */
enum persons_tie persons_judge(struct persons_labels labels);

/* Do the same for a present or former member of one of the folders in facts. */
enum persons_tie persons_tie_of(const struct mine_facts *facts, const struct membership *folder,
				const struct membership_seat *seat, const char *name);

/* Return true if an offer to a person goes to a device (R20). */
bool persons_gets_offer(const struct mine_facts *facts, const struct device_id *device,
			const char *name);

struct persons_terms {
	const char *person; /* borrowed from the folders; NULL if it is unknown */
	int64_t until_ms; /* the last day, which may have passed; or 0 */
};

/* Return what an offer passes on from the folders that its receiver has (R21). */
struct persons_terms persons_terms_of(const struct mine *m, const struct device_id *device);

#endif
