/* SPDX-License-Identifier: MIT */
/*
 * node_probe.h - decide whether an open for reading must first show that the file can be read
 *
 * Programs open their source, truncate their destination, and only then read.  Several also take a
 * failed read for the end of the file, and store it as empty.  All of them handle a failed open.
 * So the open of a file that is probably unreadable waits for a *probe*: two reads of one byte,
 * with the deadline of any other read.
 *
 * Who is connected does not settle the question.  Another cache may have the file, and a device
 * that has just started is about to connect.
 *
 * A half-watched film must still play offline.  A program that has itself read a large part of a
 * version, but not all of it, therefore has the *right* to open it without a probe.  The rights are
 * notes in the index, so they survive a restart.
 */
#ifndef NODE_PROBE_H
#define NODE_PROBE_H

#include "base/err.h"
#include "replica/content/pattern.h"
#include <stdint.h>

#define NODE_PROBE_READS 2
/* A scan of tags or a preview reads about the first read-ahead window.  The windows that it opens,
 * and the chunks at their ends, leave at most this much of a file here.  More is a part in use. */
#define NODE_PROBE_SNIFFED_BYTES (8 * PATTERN_NEAR)

/* A damaged file, or an edit whose base is missing, opens if more than this is here, so that its
 * user can rescue the rest. */
#define NODE_PROBE_REMNANT_BYTES (1u << 20)

struct event;
struct node;

struct probe_facts {
	bool is_written; /* it is open for writing, or has writes that are no version yet */
	bool lacks_block; /* a missing block was found */
	bool is_damaged; /* that block was here, and has been lost to damage */
	bool is_unkept_edit; /* this device has written the version, and no keeper has it */
	uint64_t bytes_here; /* at least; holes do not count */
	bool has_source; /* a keeper that has promised it, or its author, is reachable and answers
			  */
	bool has_failed; /* the last read of this version has failed */
	bool has_right; /* the program that opens it has read a part of it */
};

enum probe_need {
	PROBE_NEEDED,
	PROBE_SPARES_COMPLETE,
	PROBE_SPARES_WRITTEN,
	PROBE_SPARES_PARTIAL,
	PROBE_SPARES_REMNANT,
	PROBE_SPARES_SUPPLIED,
};

enum probe_need node_probe_decide(const struct probe_facts *facts);

/* Return true if a program's open needs a probe.  file is the number of EV_OPEN.  ret then receives
 * the offsets to read. */
bool node_probe_offsets(struct node *n, uint64_t file, uint64_t program,
			uint64_t ret[NODE_PROBE_READS]);

struct probe_reading { /* of one open */
	uint64_t bytes, file_size;
	bool lacks_block;
	bool has_failed; /* one of its reads */
	bool has_right; /* its program had it before this open */
};

/* Return true if a program has the right after it has read like this. */
bool node_probe_earns_right(const struct probe_reading *reading);

enum err node_probe_on_part_read(struct node *n, struct event *ev) MUST_USE;

#endif
