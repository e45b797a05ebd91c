/* SPDX-License-Identifier: MIT */
/* gitmerge.h - repair a git repository that devices have changed concurrently */
#ifndef GITMERGE_H
#define GITMERGE_H

#include "replica/tree/git/gitpacked.h"

enum gitmerge_result {
	GITMERGE_DONE,
	GITMERGE_MORE, /* the pass has reached its limit; run another */
	GITMERGE_WAITS, /* run another pass when the reader has loaded a file */
};

struct gitmerge {
	struct inode_id repo;
	uint32_t next_dir; /* progress through the object directories; 0 at first */
	enum gitmerge_result result; /* of the last pass */
};

/* Make one pass, with a bounded number of records, and update *m.  It is harmless if m->repo is not
 * a repository or needs no repair.  The errors are those of local operations. */
enum err gitmerge_pass(struct view *v, const struct emitter *e, const struct gitscan_reader *reader,
		       struct gitmerge *m) MUST_USE;

#endif
