/* SPDX-License-Identifier: MIT */
/* footprint.h - the disk space of a store's files, as du(1) counts it */
#ifndef FOOTPRINT_H
#define FOOTPRINT_H

#include <stdint.h>

struct footprint {
	uint64_t data; /* the data log */
	uint64_t ignored; /* the whole store of ignored files */
	uint64_t reserve;
	uint64_t metadata; /* the journal, the index and all other files */
};

/* Add up everything in a store except its packs, which can be many and have a counter in
 * store/reclaim.h.  A file that cannot be examined counts as empty.  Any thread may call this. */
struct footprint footprint_of_store(const char *store);

/* Return the size of the index's files, without the space that is allocated beyond their ends. */
uint64_t footprint_index_size(const char *store);

#endif
