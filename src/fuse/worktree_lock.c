// SPDX-License-Identifier: MIT
/* worktree_lock.c - the lock of another computer's work tree: see worktree_lock.h */
#include "fuse/worktree_lock.h"
#include "base/cleanup.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "fuse/answer.h"
#include "fuse/pastops.h"
#include "replica/tree/git/worktree_rule.h"
#include <limits.h>

#define LOCK_NAME "locked"

/* Return true if a directory is an entry of "worktrees", and has no stored lock. */
static bool lacks_lock(struct mount *m, struct inode_id dir)
{
	struct shown entry, parent;

	if (unionfs_find(m->fs, dir, &entry) || unionfs_find(m->fs, entry.at, &parent))
		return false;
	if (!bytes_equal((struct bytes){parent.name, parent.name_len}, bytes_text("worktrees")))
		return false;
	return unionfs_lookup(m->fs, dir, bytes_text(LOCK_NAME), &entry) == ERR_NOENT;
}

/*
 * Read the shared file "gitdir" of an entry, under the folder lock.
 *
 * This fills all facts except is_ignored, and appends the work tree's path to ret_path if that is
 * in the mount.  Returns false if the file has no version.
 */
static bool read_gitdir(struct mount *m, struct inode_id dir, struct worktree_facts *facts,
			struct wr *ret_path, struct pastnode *ret_node)
{
	struct node *n = host_node(m->host);
	char entry[PATH_MAX], author[MEMBER_NAME_MAX + 1];
	struct manifest contents;
	struct view_attr attr;
	struct shown file;

	if (view_lookup(node_view(n), dir, bytes_text("gitdir"), &file) || file.type != TYPE_FILE)
		return false;
	const bool has_path = !view_path(node_view(n), dir, entry, sizeof(entry));

	if (view_stat(node_view(n), file.id, &attr) || !attr.version.inc)
		return false;
	*ret_node = (struct pastnode){.moment = hlc_from_ms(MAX(attr.ctime_ns / 1000000, 1)),
				      .inode = file.id,
				      .file = file.id,
				      .version = attr.version,
				      .type = TYPE_FILE,
				      .mode = 0444,
				      .size = manifest_size(attr.content),
				      .blocks = 1,
				      .mtime_ns = attr.mtime_ns};
	facts->is_in_mount = has_path && !manifest_decode(attr.content, &contents) &&
			     contents.is_inline &&
			     worktree_rule_locate(m->dir, entry, contents.data, ret_path);
	facts->is_written_here = node_author(n, attr.version.inc, author);
	return true;
}

static bool is_ignored(struct mount *m, struct bytes path)
{
	struct trees_entry entry = {};
	struct ruling ruling = {};

	return unionfs_explain(m->fs, path, &entry, &ruling) ? entry.private : ruling.ignored;
}

bool worktree_lock_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct mount *m = fuse_req_userdata(req);
	struct worktree_facts facts = {};
	struct pastnode node;
	auto_wr path = {};
	struct known dir;

	if (strcmp(name, LOCK_NAME) != 0 || answer_node(m, parent, &dir))
		return false;
	unionfs_lock(m->fs);
	const bool is_entry = lacks_lock(m, dir.inode);
	const bool has_gitdir = is_entry && read_gitdir(m, dir.inode, &facts, &path, &node);

	unionfs_unlock(m->fs);
	if (!is_entry)
		return false;
	facts.is_ignored = facts.is_in_mount && is_ignored(m, wr_view(&path));
	const enum worktree_verdict verdict = worktree_rule_decide(&facts);

	/* The kernel must cache neither answer, because nothing would invalidate it. */
	if (!has_gitdir || verdict == WORKTREE_OWN || verdict == WORKTREE_SHARED) {
		answer_error(req, ERR_NOENT);
		return true;
	}
	node.parent_ino = parent;
	node.ino = pastnodes_ino(parent, bytes_text(name), node.version.inc + node.version.op);
	pastops_reply_uncached(req, &node);
	return true;
}
