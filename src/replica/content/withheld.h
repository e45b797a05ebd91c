/* SPDX-License-Identifier: MIT */
/* withheld.h - the limits and the state of first_versions.c, which alone changes it */
#ifndef PEERFS_WITHHELD_H
#define PEERFS_WITHHELD_H

#include "base/ids.h"

#define FIRST_VERSIONS_REST_USEC (500u * 1000) /* longer than a copy pauses between two files */
#define FIRST_VERSIONS_FILL_USEC (10u * 1000 * 1000) /* a fill holds back all later changes */
#define FIRST_VERSIONS_MOUNT_USEC (10u * 1000 * 1000) /* more, while the mount judges or moves */
#define FIRST_VERSIONS_ENTRIES 512 /* with more, ingestion no longer runs beside a large copy */
#define FIRST_VERSIONS_FILE_BYTES (256u << 10) /* keys and passwords are smaller */
#define FIRST_VERSIONS_FILL_BYTES (8u << 20) /* committing them needs as much free space again */
#define FIRST_VERSIONS_TEMPORARIES 8 /* a program renames one before it makes the next */

/* Why a file may be temporary.  Each reason has its own slots and its own bulk writer, so that many
 * ordinary files beside a personal one never end the wait of a file that looks temporary. */
enum temporary_reason { TEMPORARY_BY_LOOK, TEMPORARY_BY_PLACE, TEMPORARY_REASONS };

struct temporary_file {
	struct inode_id inode; /* zeros: the slot is free */
	uint64_t serial; /* the order of creation, which inodes of two incarnations do not show */
	uint32_t pid; /* of the process that made it */
	enum temporary_reason reason;
	uint64_t until_usec; /* 0 until its draft is withheld */
};

struct fill_entry {
	struct inode_id inode;
	uint32_t size; /* of its withheld draft */
	bool stays_shared; /* it has left the new directories, or has replaced another entry */
};

enum fill_state { FILL_NONE, FILL_OPEN, FILL_ASKED, FILL_SPENT };

struct fill {
	enum fill_state state;
	struct inode_id first; /* the directory that began it */
	uint64_t began_usec;
	uint64_t active_usec; /* of its last change */
	uint64_t until_usec; /* it takes no entries from then on */
	bool has_new_rules; /* since the mount was asked */
	uint64_t bytes; /* of the withheld drafts */
	uint32_t count;
	struct fill_entry entries[FIRST_VERSIONS_ENTRIES]; /* in the order of their creation */
};

struct first_versions { /* a zeroed struct is valid */
	struct temporary_file temporaries[TEMPORARY_REASONS * FIRST_VERSIONS_TEMPORARIES];
	uint64_t temporaries_made;
	struct bulk_writer { /* the process that makes files like those, and keeps their names */
		uint32_t pid;
		uint64_t until_usec;
	} bulk_writers[TEMPORARY_REASONS];
	struct fill fill;
	uint64_t questions; /* the number of the last ACT_JUDGE_FILL */
	uint32_t moves; /* to the ignored tree, that the mount has begun */
};

#endif
