/* SPDX-License-Identifier: MIT */
/*
 * first_versions.h - withhold the first version of a file that may yet turn out to be ignored
 *
 * A save gives its file the final name last, and a copy can bring its rule file last.  The close of
 * such a file therefore leaves its draft uncommitted, as in appends.h: the draft is durable, and it
 * is a barrier (barrier.h).  It is discarded only if the mount moves the file to the ignored tree.
 * Removing, replacing or overwriting the file commits it first.  Two kinds of new files wait:
 *
 * - A *temporary file* has a mode that lets nobody else in, or ".tmp" in its name, in a folder that
 *   has rules.  It waits until it gets another name, or for FIRST_VERSIONS_REST_USEC.
 * - A program's mkdir begins the folder's one *fill*.  Its entries are the new names in the
 *   directories that were made since.  They wait until those have rested, or the fill has reached
 *   a limit.  If one of them is a rule file, the mount is asked to judge them first.
 *
 *	NONE --mkdir--> OPEN --rest or command--> NONE
 *	                | ^  `--limit--> SPENT --rest--> NONE
 *	 ACT_JUDGE_FILL v | IGNORING_JUDGED
 *	               ASKED
 *
 * An endless writer thus delays other changes only once.  The state is only in memory, and a start
 * commits all closed drafts.  A crash may therefore share such a file, but never loses it.
 */
#ifndef PEERFS_FIRST_VERSIONS_H
#define PEERFS_FIRST_VERSIONS_H

#include "replica/content/content.h"

#define FIRST_VERSIONS_REST_USEC (500u * 1000) /* longer than a copy pauses between two files */
#define FIRST_VERSIONS_FILL_USEC (10u * 1000 * 1000) /* a fill holds back all later changes */
#define FIRST_VERSIONS_MOUNT_USEC (10u * 1000 * 1000) /* more, while the mount judges or moves */
#define FIRST_VERSIONS_ENTRIES 512 /* with more, ingestion no longer runs beside a large copy */
#define FIRST_VERSIONS_FILE_BYTES (256u << 10) /* keys and passwords are smaller */
#define FIRST_VERSIONS_FILL_BYTES (8u << 20) /* committing them needs as much free space again */
#define FIRST_VERSIONS_TEMPORARIES 8 /* a program renames one before it makes the next */

struct temporary_file {
	struct inode_id inode; /* zeros: the slot is free */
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
	struct temporary_file temporaries[FIRST_VERSIONS_TEMPORARIES];
	struct fill fill;
	uint64_t questions; /* the number of the last ACT_JUDGE_FILL */
	uint32_t moves; /* to the ignored tree, that the mount has begun */
};

/* Note an EV_MAKE that has succeeded. */
enum err first_versions_made(struct content *c, struct step *s, const struct event *ev) MUST_USE;

/* Note a write to an open file. */
void first_versions_written(struct content *c, const struct step *s, uint64_t file);

/* Note an EV_RELEASE, before appends_closing() does.  This may withhold the file's draft. */
void first_versions_closing(struct content *c, const struct step *s, const struct event *ev);

/* Note an EV_RENAME, EV_LINK or EV_UNLINK before it is executed.  Other events are ignored. */
enum err first_versions_naming(struct content *c, struct step *s, const struct event *ev) MUST_USE;

/* Handle EV_IGNORING. */
void first_versions_ignoring(struct content *c, const struct event *ev);

/* End all waits, because a command needs the versions.  The mount still judges the fill first.
 * This writes nothing: first_versions_tick() commits the drafts. */
enum err first_versions_hurry(struct content *c, struct step *s) MUST_USE;

/* Get an entry of the fill, and return false after the last one.  *ret is zero if the entry must
 * stay shared whatever the rules say. */
bool first_versions_get_entry(struct content *c, uint32_t index, struct inode_id *ret);

/* Return when first_versions_tick() has work, or UINT64_MAX. */
uint64_t first_versions_deadline(const struct content *c);
enum err first_versions_tick(struct content *c, struct step *s) MUST_USE;

/* Assert the invariants. */
void first_versions_check(struct content *c);

#endif
