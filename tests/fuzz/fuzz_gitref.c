// SPDX-License-Identifier: MIT
/* fuzz_gitref.c - git's refs and indexes, which any writer can send; also a device's name */
#include "base/cleanup.h"
#include "codec/gitref.h"
#include "codec/gitwork.h"
#include "codec/reftable.h"
#include "replica/tree/git/worktree_rule.h"
#include <assert.h>
#include <limits.h>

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

static void count_entry(void *count, const struct gitindex_entry *entry)
{
	const struct bytes path = entry->path;

	assert(path.len < PATH_MAX && !memchr(path.at, 0, path.len));
	assert(entry->id.len == 20 || entry->id.len == GITINDEX_ID_MAX);
	++*(size_t *)count;
}

static bool has_name(struct bytes path, const char *name)
{
	return memmem(path.at, path.len, name, strlen(name)) != nullptr;
}

/* The shared part of a split index starts at the second signature.  Every other file is the input
 * up to there. */
static struct bytes contents_of(const struct bytes *input, struct bytes path)
{
	const uint8_t *second = memmem(input->at + 1, input->len - 1, "DIRC", 4);
	const size_t len = second ? (size_t)(second - input->at) : input->len;

	if (has_name(path, "sharedindex."))
		return (struct bytes){input->at + len, input->len - len};
	return (struct bytes){input->at, len};
}

static bool on_find(void *input, struct bytes path, struct gitwork_entry *ret)
{
	*ret = (struct gitwork_entry){GITWORK_FILE, .size = contents_of(input, path).len};
	return true;
}

static bool on_read(void *input, struct bytes path, struct wr *to)
{
	wr_bytes(to, contents_of(input, path));
	return true;
}

static void check_work_tree(struct bytes input)
{
	auto_gitwork git = {.files = {&input, on_find, .read = on_read}, .mount = "/m"};
	auto_wr git_dir = {}, ref = {};
	size_t count = 0;

	if (gitwork_each_tracked(&git, bytes_text(".git"), count_entry, &count)) {
		const struct bytes index = contents_of(&input, bytes_text("index"));

		assert(gitindex_equal(index, index) && count <= input.len / 62);
	} else {
		assert(count == 0);
	}
	if (gitwork_find_git_dir(&git, bytes_text("a/b"), &git_dir))
		assert(!memchr(git_dir.at, 0, git_dir.len) && !has_name(wr_view(&git_dir), "\n"));
	if (!gitwork_read_head(&git, bytes_text(".git"), &ref))
		assert(ref.len == 0);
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
	struct bytes rest = {data, size}, path, stem, label;
	char device[GITREF_LABEL_MAX + 8] = {0};
	struct gitref_oid oid;

	if (!size)
		return 0;
	const struct bytes first = {data, size / 2}, second = {data + size / 2, size - size / 2};

	check_work_tree(rest);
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
