// SPDX-License-Identifier: MIT
/* worktree_rule.c - whether a work tree's entry appears locked: see worktree_rule.h */
#include "replica/tree/git/worktree_rule.h"
#include "base/cleanup.h"
#include "base/text.h"

enum worktree_verdict worktree_rule_decide(const struct worktree_facts *facts)
{
	if (facts->is_written_here)
		return WORKTREE_OWN;
	if (!facts->is_in_mount)
		return WORKTREE_LOCKED_OUTSIDE;
	if (facts->is_ignored)
		return WORKTREE_LOCKED_IGNORED;
	return WORKTREE_SHARED;
}

static void remove_last_name(struct wr *names)
{
	if (names->len)
		names->len--;
	while (names->len && names->at[names->len - 1])
		names->len--;
}

/* Follow a path from a list of names, each of which is followed by a NUL.  git has already resolved
 * symbolic links. */
static void follow(struct wr *names, struct bytes path)
{
	while (path.len) {
		const uint8_t *slash = memchr(path.at, '/', path.len);
		const struct bytes name = {path.at, slash ? (size_t)(slash - path.at) : path.len};

		path = text_after(path, name.len + (slash != nullptr));
		if (bytes_equal(name, bytes_text(".."))) {
			remove_last_name(names);
		} else if (name.len && !bytes_equal(name, bytes_text("."))) {
			wr_bytes(names, name);
			wr_u8(names, 0);
		}
	}
}

bool worktree_rule_locate(const char *mount, const char *entry, struct bytes gitdir, struct wr *ret)
{
	auto_wr root = {};
	auto_wr target = {};
	struct bytes path;

	if (!text_next_line(&gitdir, &path) || !path.len || memchr(path.at, 0, path.len))
		return false;
	follow(&root, bytes_text(mount));
	if (path.at[0] != '/') { /* git 2.48 and later write that with worktree.useRelativePaths. */
		follow(&target, bytes_text(mount));
		follow(&target, bytes_text(entry));
	}
	follow(&target, path);
	if (root.bad || target.bad || target.len <= root.len)
		return false;
	if (!bytes_prefix(wr_view(&target), wr_view(&root)))
		return false;
	wr_bytes(ret, text_after(wr_view(&target), root.len));
	return !ret->bad;
}
