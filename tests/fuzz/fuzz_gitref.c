// SPDX-License-Identifier: MIT
/* fuzz_gitref.c - git's refs and indexes, which any writer can send; also a device's name */
#include "codec/gitindex.h"
#include "codec/gitref.h"
#include "codec/reftable.h"
#include "replica/tree/git/worktree_rule.h"
#include <assert.h>

#define PREFIX "refs/heads/"

/* The conflict name of a valid ref is a valid ref, and can be split again. */
static void check_conflict_name(struct bytes path, const char *device, const struct gitref_oid *oid)
{
	uint8_t full[sizeof(PREFIX) + NAME_BYTES_MAX] = PREFIX;
	uint8_t *buf = full + strlen(PREFIX);
	char label[GITREF_LABEL_MAX + 1];
	struct bytes last = {path.at + path.len, 0}, stem, found;

	for (; last.at[-1] != '/'; last.at--)
		last.len++;
	const size_t len = gitref_conflict_name(last, device, oid->hex, buf);

	assert(len + strlen(".lock") <= NAME_BYTES_MAX);
	assert(gitref_path_ok((struct bytes){full, strlen(PREFIX) + len}));
	assert(gitref_conflict_parts((struct bytes){buf, len}, &stem, &found));
	gitref_label(device, label);
	assert(bytes_prefix(last, stem) && bytes_equal(found, bytes_text(label)));
	assert(last.len > 128 || stem.len + 1 >= last.len);
}

static void check_entry(void *size, const struct gitindex_entry *entry)
{
	const struct bytes path = entry->path;

	assert(path.len < *(size_t *)size && !memchr(path.at, 0, path.len));
}

/* The path of a work tree in the folder is a list of names that does not lead out again. */
static void check_gitdir(struct bytes gitdir)
{
	struct wr path = {};

	if (worktree_rule_locate("/m", "/r/.git/worktrees/w", gitdir, &path)) {
		assert(path.len > 1 && path.at[path.len - 1] == 0);
		for (size_t k = 0; k < path.len; k += strlen((const char *)path.at + k) + 1)
			assert(path.at[k] && strcmp((const char *)path.at + k, "..") != 0);
	}
	wr_fini(&path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes rest = {data, size}, path, stem, label, shared_id = {0};
	char device[GITREF_LABEL_MAX + 8] = {0};
	struct gitref_oid oid;

	if (!size)
		return 0;
	const struct bytes first = {data, size / 2}, second = {data + size / 2, size - size / 2};

	const bool is_index = gitindex_equal(rest, rest);

	assert(!gitindex_each_entry(rest, check_entry, &size, &shared_id) || is_index);
	assert(shared_id.len <= GITINDEX_ID_MAX);
	assert(gitindex_equal(first, second) == gitindex_equal(second, first));
	check_gitdir(rest);
	if (reftable_find_head(rest, &path) == REFTABLE_SYMBOLIC)
		assert(path.at > data && path.at + path.len < data + size);
	memcpy(device, data, MIN(size, sizeof(device) - 1));
	if (gitref_parse_loose(rest, &oid))
		assert(bytes_prefix(rest, bytes_text(oid.hex)) && size <= strlen(oid.hex) + 1);
	if (gitref_conflict_parts(rest, &stem, &label))
		assert(stem.len > 0 && stem.len + label.len < size);
	while (!gitref_next_packed(&rest, &path, &oid)) {
		assert(strlen(oid.hex) == 40 || strlen(oid.hex) == GITREF_OID_MAX);
		assert(path.len <= GITREF_PATH_MAX && !memchr(path.at, 0, path.len));
		assert(!memmem(path.at, path.len, "/.", 2) && !memmem(path.at, path.len, "//", 2));
		check_conflict_name(path, device, &oid);
	}
	return 0;
}
