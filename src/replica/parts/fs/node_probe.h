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
 */
#ifndef NODE_PROBE_H
#define NODE_PROBE_H

#include "replica/content/pattern.h"
#include <stdbool.h>
#include <stdint.h>

#define NODE_PROBE_READS 2
/* A scan of tags or a preview reads about the first read-ahead window.  The windows that it opens,
 * and the chunks at their ends, leave at most this much of a file here.  More is a part in use. */
#define NODE_PROBE_SNIFFED_BYTES (8 * PATTERN_NEAR)

/* A damaged file opens if more than this is left, so that its user can rescue the rest. */
#define NODE_PROBE_REMNANT_BYTES (1u << 20)

struct node;

struct probe_facts {
	bool is_written; /* it is open for writing, or has writes that are no version yet */
	bool lacks_block; /* a missing block was found */
	bool is_damaged; /* that block was here, and has been lost to damage */
	uint64_t bytes_here; /* at least; holes do not count */
	bool has_source; /* a keeper that has promised it, or its author, is reachable and answers
			  */
	bool has_failed; /* the last read of this version has failed */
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

/* Return true if a file number of EV_OPEN needs a probe.  ret then receives the offsets to read. */
bool node_probe_offsets(struct node *n, uint64_t file, uint64_t ret[NODE_PROBE_READS]);

#endif
