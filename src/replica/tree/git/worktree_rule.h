/* SPDX-License-Identifier: MIT */
/*
 * worktree_rule.h - decide whether the entry of a linked git work tree appears locked
 *
 * git keeps the index and HEAD of a linked work tree in worktrees/NAME of the git directory.  The
 * file "gitdir" there has the work tree's path.  "git gc" and "git worktree prune" remove the entry
 * if that path leads nowhere, unless the entry has a file "locked": see git-worktree(1).  But the
 * path of another computer's work tree may lead nowhere here while the work tree is in use.
 */
#ifndef PEERFS_WORKTREE_RULE_H
#define PEERFS_WORKTREE_RULE_H

#include "base/wr.h"

struct worktree_facts {
	bool is_written_here; /* this device has written the path */
	bool is_in_mount;
	bool is_ignored; /* the path, on this device */
};

enum worktree_verdict {
	WORKTREE_OWN, /* git can see whether the work tree exists */
	WORKTREE_SHARED, /* it can see that on every device */
	WORKTREE_LOCKED_OUTSIDE,
	WORKTREE_LOCKED_IGNORED,
};

enum worktree_verdict worktree_rule_decide(const struct worktree_facts *facts);

/*
 * Find the path in the folder that the contents of a file "gitdir" name.
 *
 * mount is the absolute path of the mount, and entry that of the file's directory in the folder.
 * Each name of the result is followed by a NUL.  Returns false if the path is outside the mount.
 */
bool worktree_rule_locate(const char *mount, const char *entry, struct bytes gitdir,
			  struct wr *ret);

#endif
