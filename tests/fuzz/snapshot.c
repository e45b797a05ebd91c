// SPDX-License-Identifier: MIT
/*
 * snapshot.c - copy a directory tree to memory and back
 *
 * A snapshot lists each entry after its parent: the length of its path u32, the path with its NUL,
 * the size u32 or DIRECTORY, and the contents.
 */
#include "snapshot.h"
#include "base/rd.h"
#include "os/fdio.h"
#include "site.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#define DIRECTORY UINT32_MAX
#define FILE_BYTES_MAX (1u << 20)

struct entry_path {
	const char *path;
	bool is_dir;
};

static void for_each_entry(const char *dir, void (*visit)(struct entry_path entry, struct wr *w),
			   struct wr *w)
{
	char path[PATHS_MAX];
	DIR *d = opendir(dir);

	assert(d);
	for (const struct dirent *e; (e = readdir(d));) {
		if (e->d_name[0] == '.')
			continue;
		const int len = snprintf(path, sizeof(path), "%s/%s", dir, e->d_name);

		assert(len > 0 && (size_t)len < sizeof(path) && e->d_type != DT_UNKNOWN);
		visit((struct entry_path){path, e->d_type == DT_DIR}, w);
	}
	(void)closedir(d);
}

static void save_entry(struct entry_path entry, struct wr *w)
{
	char *contents;
	size_t len = strlen(entry.path) + 1;

	wr_u32(w, (uint32_t)len);
	wr_raw(w, entry.path, len);
	if (entry.is_dir) {
		wr_u32(w, DIRECTORY);
		for_each_entry(entry.path, save_entry, w);
		return;
	}
	OK(fdio_slurp(AT_FDCWD, entry.path, FILE_BYTES_MAX, &contents, &len));
	wr_u32(w, (uint32_t)len);
	wr_raw(w, contents, len);
	free(contents);
}

void snapshot_take(const char *dir, struct wr *ret)
{
	for_each_entry(dir, save_entry, ret);
	assert(!ret->bad);
}

static void remove_entry(struct entry_path entry, struct wr *unused)
{
	if (entry.is_dir)
		for_each_entry(entry.path, remove_entry, unused);
	if (unlinkat(AT_FDCWD, entry.path, entry.is_dir ? AT_REMOVEDIR : 0) < 0)
		abort();
}

void snapshot_restore(const char *dir, const struct wr *snapshot)
{
	for_each_entry(dir, remove_entry, NULL);
	for (struct rd r = rd_of(wr_view(snapshot)); rd_left(&r);) {
		const char *path = (const char *)rd_span(&r, rd_u32(&r));
		const uint32_t size = rd_u32(&r);

		assert(path);
		if (size != DIRECTORY)
			site_write(path, rd_bytes(&r, size));
		else if (mkdir(path, 0700) < 0)
			abort();
	}
}
