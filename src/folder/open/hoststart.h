/* SPDX-License-Identifier: MIT */
/* hoststart.h - the stages of opening a store, for the modules that repair one */
#ifndef HOSTSTART_H
#define HOSTSTART_H

#include "folder/host.h"

/* Build a new index for a store that is not open.  The old one stays until that has succeeded. */
enum err hoststart_rebuild_index(const struct host_config *c) MUST_USE;
/* Return true if a store was copied or moved since it was last opened. */
bool hoststart_is_copy(const char *store, const struct local_db *local);
enum err hoststart_copy_index(const char *store_dir, const char *to_dir) MUST_USE;
/* Read the tail from a copy of a store's index, which is made in the empty directory scratch.  A
 * damaged index may end the process (store/suspect.h). */
struct host_tail hoststart_find_tail(const char *store, const char *scratch);

/* Create a read-only host that owns the files.  Close *ret after an error too. */
enum err hoststart_look(const struct host_config *c, struct files *take, const char *index_dir,
			struct host **ret) MUST_USE;
/* Index the blocks from a pack address on, and load the floor if with_floor is set. */
enum err hoststart_load(struct host *h, uint64_t pack, bool with_floor) MUST_USE;
/* Make the files readable, after the journal has been replayed. */
enum err hoststart_show(struct host *h) MUST_USE;

#endif
