/* SPDX-License-Identifier: MIT */
/* hostsalvage.h - show as much of a damaged store's tree as its index and its journal describe */
#ifndef HOSTSALVAGE_H
#define HOSTSALVAGE_H

#include "folder/host.h"
#include "store/journal_salvage.h"

struct hostsalvage {
	const char *from; /* the store, or a directory with files that were set aside from it */
	const char *scratch; /* a directory that is created, and removed at the end */
	struct host *member; /* if not NULL, its roster is added */
	bool uses_index; /* is cleared if the index cannot be used */
	/* results */
	struct host *host; /* can be read like that of host_look() */
	struct salvage journal;
	uint64_t index_end; /* the index's position in the journal, or 0 */
	bool has_lost_local; /* local.db had to be reconstructed */
	bool is_forced; /* the tree may lack changes, because entries are missing after index_end */
};

/*
 * Open the tree with the key of any member.  The store is neither changed nor locked.  Returns
 * ERR_REFUSED if the roster, or what is left of it, does not admit that key.
 */
enum err hostsalvage_open(const struct host_config *c, struct hostsalvage *s) MUST_USE;
/* Return true if the index has ended the last process that used this scratch directory. */
bool hostsalvage_has_crashed(const char *scratch);
void hostsalvage_close(struct hostsalvage *s);
/* Read all rows of a copy of a store's index, and get its position in the journal.  Damage may end
 * the process (store/suspect.h). */
enum err hostsalvage_check_index(const char *store, const char *scratch, uint64_t *end) MUST_USE;
/* Read every row of an open folder's index, which verifies all its checksums. */
enum err hostsalvage_check_open_index(struct host *h) MUST_USE;

#endif
