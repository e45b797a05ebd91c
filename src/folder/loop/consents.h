/* SPDX-License-Identifier: MIT */
/*
 * consents.h - remember which members have turned the DHT on
 *
 * Two devices tell each other their settings while they are connected, and need them when they are
 * apart, perhaps after a restart.  The file is advisory: if it is missing or damaged, both settings
 * count as unknown.  It has the format of codec/seen.h, with the settings in place of a time.
 */
#ifndef PEERFS_CONSENTS_H
#define PEERFS_CONSENTS_H

#include "base/ids.h"
#include "base/map.h"
#include "net/reach_rule.h"

struct consents_entry { /* as of the last contact */
	enum reach_consent theirs, ours;
};

/* Load the file in the directory dir.  Returns NULL if there is no memory. */
struct map *consents_load(const char *dir);

struct consents_entry consents_get(const struct map *all, const struct device_id *device);

/* Returns true if the entry has changed. */
bool consents_set(struct map *all, const struct device_id *device, struct consents_entry entry);

/* Write the file.  A failure is only logged. */
void consents_save(const struct map *all, const char *dir);

#endif
