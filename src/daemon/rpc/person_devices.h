/* SPDX-License-Identifier: MIT */
/* person_devices.h - the devices that a person's name means, for methods that take a DEVICE */
#ifndef PEERFS_PERSON_DEVICES_H
#define PEERFS_PERSON_DEVICES_H

#include "daemon/folders.h"

constexpr size_t PERSON_DEVICES_MAX = 32;

struct person_devices {
	struct device_id at[PERSON_DEVICES_MAX];
	size_t count;
};

/*
 * Find a person's present and former devices in the folder of that name, or in all folders if it is
 * NULL.  Call it only if the name is no device's (candidates.h), and without a folder's lock.
 * There may be none.  It fails if memory runs out, or if there are too many.
 */
enum exits person_devices_find(struct daemon *d, const char *folder, const char *name,
			       struct person_devices *ret, struct folders_say *say);

bool person_devices_has(const struct person_devices *set, const struct device_id *device);

#endif
