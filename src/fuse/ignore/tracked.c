// SPDX-License-Identifier: MIT
/* tracked.c - find the tracked files that a built-in rule could keep on this device */
#include "fuse/ignore/tracked.h"
#include "base/text.h"
#include "fuse/ignore/gitfiles.h"
#include "replica/special/builddir.h"
#include "replica/special/envfile.h"

void tracked_fini(struct tracked *cache)
{
	for (size_t k = 0; k < ARRAY_LEN(cache->slots); k++)
		wr_fini(&cache->slots[k].files);
}

/* Describe the index of a git directory, without its files. */
static bool find_index(struct trees *t, struct inode_id git_dir, struct tracked_index *ret)
{
	struct node_stat st;
	struct shown s;

	trees_lock(t);
	const bool exists = !trees_lookup(t, git_dir, bytes_text("index"), &s) &&
			    s.type == TYPE_FILE && !trees_stat(t, s.id, 0, &st);

	trees_unlock(t);
	if (exists)
		*ret = (struct tracked_index){.inode = s.id,
					      .version = st.a.version,
					      .size = st.size,
					      .mtime_ns = st.mtime_ns,
					      .git_dir = git_dir};
	return exists;
}

static bool is_same_index(const struct tracked_index *a, const struct tracked_index *b)
{
	return inode_equal(a->inode, b->inode) && dot_compare(a->version, b->version) == 0 &&
	       a->size == b->size && a->mtime_ns == b->mtime_ns;
}

struct scan {
	struct wr *files;
	struct wr clear; /* the last path that was in no such directory */
};

/* Return the length of the directories that two paths with slashes have in common. */
static size_t common_dirs(struct bytes a, struct bytes b)
{
	size_t len = 0;

	for (size_t k = 0; k < a.len && k < b.len && a.at[k] == b.at[k]; k++)
		if (a.at[k] == '/')
			len = k + 1;
	return len;
}

static struct bytes last_name(struct bytes path)
{
	const uint8_t *slash = path.len ? memrchr(path.at, '/', path.len) : nullptr;

	return text_after(path, slash ? (size_t)(slash + 1 - path.at) : 0);
}

static void put_file(struct wr *files, const struct gitindex_entry *entry)
{
	wr_u32(files, entry->ino);
	wr_u8(files, (uint8_t)entry->id.len);
	wr_bytes(files, entry->id);
	wr_bytes(files, entry->path);
	wr_u8(files, 0);
}

/* git waits for this whenever it replaces its index.  That is sorted, so each directory's name is
 * tested only once. */
static void add_file(void *scan, const struct gitindex_entry *entry)
{
	const struct bytes path = entry->path;
	struct scan *s = scan;

	if (!envfile_is_name(last_name(path)) &&
	    !builddir_first_in(text_after(path, common_dirs(wr_view(&s->clear), path)))) {
		wr_reset(&s->clear);
		wr_bytes(&s->clear, path);
		return;
	}
	put_file(s->files, entry);
}

struct named_scan {
	struct bytes names;
	struct wr *files;
};

static void add_if_named(void *scan, const struct gitindex_entry *entry)
{
	const struct named_scan *s = scan;
	const struct bytes name = last_name(entry->path);

	for (size_t at = 0; at < s->names.len;) {
		const struct bytes wanted = bytes_text((const char *)s->names.at + at);

		if (bytes_equal(name, wanted)) {
			put_file(s->files, entry);
			return;
		}
		at += wanted.len + 1;
	}
}

void tracked_list_named(struct trees *t, struct inode_id git_dir, struct bytes names,
			struct wr *files)
{
	struct gitfiles source = {.trees = t, .root = git_dir};
	auto_gitwork git = gitfiles_open(&source);

	/* The entries before any damage are still right. */
	(void)!gitwork_each_tracked(&git, bytes_text(""), add_if_named,
				    &(struct named_scan){names, files});
}

bool tracked_next(struct rd *list, struct tracked_file *ret)
{
	if (!rd_left(list))
		return false;
	ret->ino = rd_u32(list);
	ret->id = rd_bytes(list, rd_u8(list));
	ret->path = (const char *)list->at;
	(void)rd_span(list, strlen(ret->path) + 1);
	assert(!list->bad);
	return true;
}

static bool read_files(struct trees *t, struct inode_id git_dir, struct tracked_index *index)
{
	struct gitfiles files = {.trees = t, .root = git_dir};
	auto_gitwork git = gitfiles_open(&files);
	struct scan scan = {.files = &index->files};

	if (!index->size) /* It is still being written. */
		return false;
	index->is_damaged = !gitwork_each_tracked(&git, bytes_text(""), add_file, &scan);
	wr_fini(&scan.clear);
	return !git.has_failed && !index->files.bad;
}

/* Return true if a file with slashes is at or below a path with NULs. */
static bool is_within(const char *file, struct bytes path)
{
	const size_t last = path.len - 1;

	for (size_t k = 0; k < last; k++)
		if ((uint8_t)file[k] != (path.at[k] ? path.at[k] : '/'))
			return false;
	return !file[last] || file[last] == '/';
}

static struct tracked_index *slot_of(struct tracked *cache, struct inode_id git_dir)
{
	return &cache->slots[ids_ino(git_dir) % ARRAY_LEN(cache->slots)];
}

/* Return the present index, or nullptr if there is none or it cannot be read. */
static const struct tracked_index *load(struct tracked *cache, struct trees *t,
					struct inode_id git_dir)
{
	struct tracked_index *slot = slot_of(cache, git_dir);
	struct tracked_index now;

	if (!find_index(t, git_dir, &now))
		return nullptr;
	if (!is_same_index(slot, &now)) {
		if (!read_files(t, git_dir, &now)) {
			wr_fini(&now.files);
			return nullptr;
		}
		wr_fini(&slot->files);
		*slot = now;
	}
	return slot;
}

struct bytes tracked_list(struct tracked *cache, struct trees *t, struct inode_id git_dir)
{
	const struct tracked_index *index = load(cache, t, git_dir);

	return index ? wr_view(&index->files) : bytes_text("");
}

struct bytes tracked_list_last(struct tracked *cache, struct trees *t, struct inode_id git_dir)
{
	const struct tracked_index *slot = slot_of(cache, git_dir);

	(void)load(cache, t, git_dir);
	return inode_equal(slot->git_dir, git_dir) ? wr_view(&slot->files) : bytes_text("");
}

bool tracked_lacks(struct tracked *cache, struct trees *t, struct inode_id git_dir,
		   const char *path)
{
	const struct tracked_index *index = load(cache, t, git_dir);

	if (!index || index->is_damaged)
		return false;
	struct rd list = rd_of(wr_view(&index->files));

	for (struct tracked_file file; tracked_next(&list, &file);)
		if (strcmp(file.path, path) == 0)
			return false;
	return true;
}

bool tracked_has(struct tracked *cache, struct trees *t, struct inode_id git_dir, struct bytes path)
{
	assert(path.len && !path.at[path.len - 1]);
	struct rd list = rd_of(tracked_list(cache, t, git_dir));

	for (struct tracked_file file; tracked_next(&list, &file);)
		if (is_within(file.path, path))
			return true;
	return false;
}
