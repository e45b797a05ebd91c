/* SPDX-License-Identifier: MIT */
/* loads.h - the table of the versions that running programs have read and saved */
#ifndef PEERFS_LOADS_H
#define PEERFS_LOADS_H

#include "replica/step/event.h"

#define LOADS_MAX 4096
#define LOADS_PROCESSES_MAX 128
#define LOADS_COPIES_MAX 3 /* for one load: of other devices' versions, and again of local ones */
#define LOADS_CHECK_INTERVAL 16 /* new processes between two searches for exited ones */
#define LOADS_BURST_FILES 4 /* A process that creates more in one burst is a build or a copy. */
#define LOADS_BURST_GAP_MS 5000 /* without a new file, which ends a burst */

struct loads;

struct loads_version {
	struct inode_id inode;
	struct dot dot; /* zeros: the file was new, or could not be read */
};

struct loads_open { /* an open that allows reading */
	struct process_id by; /* its pid is not 0 */
	uint64_t place; /* a hash of the directory and the name */
	uint64_t file; /* the open file, which several processes may share */
	struct loads_version version;
	struct dot next; /* of the version that is being made from the file's draft, or zeros */
	uint64_t t; /* the clock, or 0 if the file also shows a draft */
	bool needs_no_proof; /* the open counts as a read, even of another version */
};

struct loads_creation { /* a new file at a place that its program has not loaded */
	struct process_id by; /* its pid is not 0 */
	uint64_t place;
	struct inode_id file;
	uint64_t t; /* the clock */
};

struct loads_state { /* what a program has of the file at a place */
	struct loads_version read; /* last */
	struct loads_version saved; /* its last save since, or zeros */
	/* The clock at that read.  0: the program may have later versions of this device, too. */
	uint64_t since_t;
	struct dot copied; /* the last version that was charged */
	uint8_t copies, local_copies; /* charged: of other devices' versions, and of this one's */
};

struct loads_requests { /* what the table needs to be told after an open or a creation */
	bool reads; /* the reads of this file, also those that the page cache could serve */
	bool exits; /* which of all its processes have exited */
};

/* Create an empty table.  Returns NULL if memory is short. */
struct loads *loads_new(void);
void loads_free(struct loads *l); /* accepts NULL */

/* Note an open.  If memory is short, it is not noted. */
struct loads_requests loads_note_open(struct loads *l, const struct loads_open *open);
/* Note a creation as a load of the empty file, unless it is part of a large burst. */
struct loads_requests loads_note_creation(struct loads *l, const struct loads_creation *creation);
/* Note that a process has removed a name, which then does not count for its burst. */
void loads_note_removal(struct loads *l, struct process_id who, uint64_t place);
/* Note that bytes of an open file have been read. */
void loads_note_read(struct loads *l, uint64_t file);
/* Note that a read of an open file has not got its bytes. */
void loads_note_miss(struct loads *l, uint64_t file);

/* Note that a program has saved a version.  Nothing is noted unless it has a load at the place. */
void loads_note_save(struct loads *l, struct process_id who, uint64_t place,
		     struct loads_version version, uint64_t t);

/* Return the load that a process's program has last read at a place, or NULL.  It is valid until
 * the next change of the table. */
const struct loads_state *loads_find(const struct loads *l, struct process_id who, uint64_t place);
/* Return the version from which the program's next save starts. */
struct loads_version loads_base(const struct loads_state *load);

/* These change the load that loads_find() has found. */
/* Note that a version has the same contents as its base. */
void loads_note_equal(struct loads *l, struct process_id who, uint64_t place,
		      struct loads_version version);
/* Count a conflict copy of a version.  The count starts again if it has reached its limit. */
void loads_charge_copy(struct loads *l, struct process_id who, uint64_t place, struct dot copied,
		       bool is_local);

/* These remember the first step of a save by a program without a load, for the latest files. */
/* Note which process has taken a file from its name.  0 stands for any. */
void loads_note_taker(struct loads *l, struct inode_id file, uint32_t pid);
/* Return that process, or 0 if it is not known. */
uint32_t loads_taker(const struct loads *l, struct inode_id file);
/* Note the version of a file that is opened for writing if only an edit keeps it, or else zeros. */
void loads_note_kept_version(struct loads *l, struct inode_id file, struct dot version);
/* Return that version, or zeros if it is not known. */
struct dot loads_kept_version(const struct loads *l, struct inode_id file);

/* List the processes that are believed to run.  If sibling is not NULL, list only the other
 * processes of its program.  Returns their count. */
uint32_t loads_list_running(const struct loads *l, const struct process_id *sibling,
			    uint32_t ret[LOADS_PROCESSES_MAX]);
void loads_note_exit(struct loads *l, uint32_t pid);
/* Note that a process runs.  If one with its id has exited, that one is forgotten. */
void loads_note_running(struct loads *l, struct process_id who);

/* Append the table, for a hand-over. */
void loads_encode(const struct loads *l, struct wr *to);
/* Fill an empty table from loads_encode().  Returns ERR_DAMAGED or ERR_NOMEM. */
enum err loads_decode(struct loads *l, struct rd *from) MUST_USE;
/* Append what 0.7.0 does not know of the loads. */
void loads_encode_saves(const struct loads *l, struct wr *to);
/* Add that to the table that loads_decode() has just filled.  Returns ERR_DAMAGED. */
enum err loads_decode_saves(struct loads *l, struct rd *from) MUST_USE;
bool loads_is_empty(const struct loads *l);

#endif
