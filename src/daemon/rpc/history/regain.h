/* SPDX-License-Identifier: MIT */
/* regain.h - bringing back what stood at a path */
#ifndef REGAIN_H
#define REGAIN_H

#include "daemon/rpc/history/version_request.h"
#include "folder/hosthistory.h"
#include "replica/plans/past_path.h"

/* Fetch a version's missing blocks.  Returns ERR_UNREACHABLE if no connected device has them. */
enum err regain_fetch(struct host *h, struct inode_id file, struct dot version) MUST_USE;
/* Do that, and make the version the current one of an existing file.  The version that the file has
 * is kept as node_unread_plan() says. */
enum err regain_put(struct host *h, const struct shown *file,
		    const struct past_version *version) MUST_USE;
/* Create a removed entry again in dir, as it was last.  A directory is created empty.  Returns
 * ERR_EXIST if a different entry has its name. */
enum err regain_removed(struct host *h, struct inode_id dir,
			const struct past_entry *entry) MUST_USE;
/* Create a file, and wait until data is its version.  *ret is set as soon as the file exists. */
enum err regain_save(struct host *h, const struct place *at, uint32_t mode, struct bytes data,
		     struct inode_id *ret) MUST_USE;
struct regain_choice {
	struct inode_id dir;
	const char *keep;
	bool again; /* choose among the sides of the previous choice; ERR_STALE if there is none */
	bool dry_run; /* only fill in the results */
	bool undoes_later; /* the user agrees to undo changes made after the sides met */
	json_t *plan; /* an array for the first entries that change: "path", "action" and "later" */
	uint64_t later; /* result: the entries with such changes, which need that consent */
	bool has_previous; /* result: the history has such a choice */
	bool has_begun; /* result: after an error, only again can finish the choice */
	uint64_t changed; /* result: the number of entries */
	char other[MEMBER_NAME_MAX + 1]; /* result: a side that can be chosen instead, or "" */
};
/* Undo the other sides' concurrent changes below a directory.  The errors are those of
 * node_sides_plan() and of local operations, ERR_UNREACHABLE, and ERR_AGAIN for a change meanwhile.
 */
enum err regain_side(struct host *h, struct regain_choice *c) MUST_USE;
/* Answer the control method "restore". */
enum exits regain_answer(struct asked *a);
/* Set each attribute of a list (codec/xattr_list.h) in a step of its own. */
enum err regain_xattrs(struct host *h, struct bytes excess, struct inode_id to) MUST_USE;

#endif
