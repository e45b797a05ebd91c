// SPDX-License-Identifier: MIT
/* namehistory.c - ask the history of the shared tree about a name: see namehistory.h */
#include "fuse/ignore/namehistory.h"
#include "codec/manifest.h"
#include "replica/tree/query/past.h"

enum last_file { NO_FILE, EMPTY_FILE, OTHER_FILE };

/* Describe the entry that has a name, or had it last.  A file that went to the ignored tree before
 * its first version was never shared.  *until_ms is set only if the entry has lost the name. */
static enum last_file last_file_at(struct view *v, const struct past_dir *dir, struct bytes name,
				   int64_t *until_ms)
{
	struct past_version version = {0};
	struct past_entry entry;

	if (past_lookup(v, dir, name, PAST_NOW, &entry) || entry.type == TYPE_DIR)
		return NO_FILE;
	if (entry.ended)
		*until_ms = entry.until_ms;
	if (!entry.ended || entry.type != TYPE_FILE)
		return OTHER_FILE;
	if (past_version(v, entry.inode, PAST_LATEST, &version))
		return NO_FILE;
	const bool is_empty = manifest_size(past_bytes(&version)) == 0;

	past_version_fini(&version);
	return is_empty ? EMPTY_FILE : OTHER_FILE;
}

static enum last_file last_file_of_path(struct view *v, struct bytes path, int64_t *until_ms)
{
	struct past_entry parent;

	past_root(&parent.dir);
	for (size_t at = 0;;) {
		const struct bytes name = bytes_text((const char *)path.at + at);
		const struct past_dir dir = parent.dir;

		at += name.len + 1;
		if (name.len > NAME_BYTES_MAX)
			return NO_FILE;
		if (at == path.len)
			return last_file_at(v, &dir, name, until_ms);
		if (past_enter(v, &dir, name, &parent))
			return NO_FILE;
	}
}

bool namehistory_was_shared(struct trees *t, struct bytes path, int64_t since_ms)
{
	const int64_t now_ms = host_wall_ms(trees_host(t, INODE_ROOT));
	int64_t until_ms = INT64_MAX;

	assert(path.len > 0);
	trees_lock(t);
	const enum last_file last = last_file_of_path(trees_view(t, INODE_ROOT), path, &until_ms);

	trees_unlock(t);
	if (last == NO_FILE)
		return false;
	if (until_ms == INT64_MAX) /* It still has the path. */
		return true;
	if (until_ms <= since_ms)
		return false;
	/* The clock of a device that has removed the file may be ahead. */
	return until_ms > now_ms - TREES_WHITEOUT_MS && until_ms < now_ms + TREES_WHITEOUT_MS;
}

bool namehistory_was_local(struct trees *t, struct bytes path)
{
	int64_t local_until_ms = INT64_MAX, shared_until_ms = INT64_MAX;

	if (!trees_private(t))
		return false;
	trees_lock(t);
	const enum last_file local =
		last_file_of_path(node_view(host_node(trees_private(t))), path, &local_until_ms);
	const enum last_file shared =
		last_file_of_path(trees_view(t, INODE_ROOT), path, &shared_until_ms);

	trees_unlock(t);
	return local != NO_FILE && (shared == NO_FILE || local_until_ms >= shared_until_ms);
}

bool namehistory_was_empty(struct trees *t, struct inode_id dir, const char *name)
{
	const struct past_dir in = {.count = 1, .at = {dir}};

	trees_lock(t);
	const bool was_empty =
		!trees_is_private(t, dir) &&
		last_file_at(trees_view(t, dir), &in, bytes_text(name), &(int64_t){}) == EMPTY_FILE;

	trees_unlock(t);
	return was_empty;
}
