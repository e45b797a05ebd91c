/* SPDX-License-Identifier: MIT */
/* failed_reads.h - the versions that a program on this device has failed to read */
#ifndef PEERFS_FAILED_READS_H
#define PEERFS_FAILED_READS_H

#include "base/hashtable.h"
#include "base/ids.h"

#define FAILED_READS_MAX 4096 /* versions; the oldest one makes room */
#define FAILED_READS_ANY_SAVER_USEC UINT64_C(60000000)

enum failed_read {
	FAILED_READ_NONE,
	FAILED_READ_LAST, /* the last read of the version has failed */
	FAILED_READ_EARLIER, /* some of its bytes have been read since a failure */
};

/* The program that saves over a version. */
enum failed_read_saver {
	FAILED_READ_SAVER_UNKNOWN, /* such as one in another PID namespace */
	FAILED_READ_SAVER_HAS_OPENED, /* that name, for reading */
	FAILED_READ_SAVER_HAS_NOT_OPENED,
};

struct failed_reads { /* a zeroed struct is empty */
	struct failed_version *ring; /* allocated at the first failure */
	struct hashtable by_dot;
	uint32_t next;
};

static inline bool failed_reads_is_empty(const struct failed_reads *f)
{
	return f->by_dot.count == 0;
}

void failed_reads_fini(struct failed_reads *f);
/* Note a failed read.  If memory is short, it is not noted. */
void failed_reads_note_failure(struct failed_reads *f, struct dot version, uint64_t now_usec);
void failed_reads_note_success(struct failed_reads *f, struct dot version);
enum failed_read failed_reads_find(const struct failed_reads *f, struct dot version);
/* Return true if a save over a version may be the result of a failed read. */
bool failed_reads_counts_against(const struct failed_reads *f, struct dot version,
				 enum failed_read_saver saver, uint64_t now_usec);

#endif
