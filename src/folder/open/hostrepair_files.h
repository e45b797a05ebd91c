/* SPDX-License-Identifier: MIT */
/* hostrepair_files.h - write the files of a salvaged tree again that the repaired store lacks */
#ifndef HOSTREPAIR_FILES_H
#define HOSTREPAIR_FILES_H

#include "base/map.h"
#include "folder/open/hostsalvage.h"

enum repair_scope {
	REPAIR_NONE, /* only count the entries whose records are missing */
	REPAIR_UNPUBLISHED, /* write the new ones that this device is not known to have published */
	REPAIR_OWN, /* all that no other member made */
	REPAIR_ALL,
	REPAIR_VACANT, /* every path that does not exist */
	REPAIR_PATHS /* no member can have changed the folder, so restore every path */
};

struct repair_tally {
	uint64_t restored, awaited, lost; /* entries */
	/* Name an entry that is lost or awaited.  Without this, losses are logged. */
	void (*name)(void *arg, const char *path, bool is_lost);
	void *arg;
};

/* "written" maps salvaged inodes to their counterparts, both as from ids_key().  A repeated call
 * with that map writes nothing twice.  Returns ERR_CANCELED if the host is being closed. */
enum err hostrepair_files(const struct hostsalvage *from, struct host *to, enum repair_scope scope,
			  struct map *written, struct repair_tally *tally) MUST_USE;

#endif
