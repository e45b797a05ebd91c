// SPDX-License-Identifier: MIT
/* footprint.c - the disk space of a store's files.  A store has one level of subdirectories, apart
 * from the store of ignored files inside it. */
#include "store/footprint.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "store/files.h"
#include "store/index_place.h"
#include "store/reserve.h"
#include "store/run_files.h"
#include <fcntl.h>
#include <sys/stat.h>

#define STAT_BLOCK 512 /* the unit of st_blocks */

typedef uint64_t measure_fn(int parent, const char *name);

static uint64_t file_bytes(int parent, const char *name)
{
	struct stat st;

	if (fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
		return 0;
	return (uint64_t)st.st_blocks * STAT_BLOCK;
}

static uint64_t sum_entries(int parent, const char *name, measure_fn *measure)
{
	auto_dirlist list = dirlist_open(parent, name);
	uint64_t sum = 0;

	while (dirlist_next(&list))
		if (list.name[0] != '.')
			sum += measure(list.fd, list.name);
	return sum;
}

/* Measure a file, or the files in a directory. */
static uint64_t entry_bytes(int parent, const char *name)
{
	return file_bytes(parent, name) + sum_entries(parent, name, file_bytes);
}

static uint64_t metadata_bytes(int parent, const char *name)
{
	static const char *const others[] = {"packs", "data", FILES_PRIVATE, RESERVE_FILE};

	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (strcmp(name, others[i]) == 0)
			return 0;
	return entry_bytes(parent, name);
}

struct footprint footprint_of_store(const char *store)
{
	auto_fd dir = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return (struct footprint){0};
	return (struct footprint){.data = entry_bytes(dir, "data"),
				  .ignored = sum_entries(dir, FILES_PRIVATE, entry_bytes),
				  .reserve = file_bytes(dir, RESERVE_FILE),
				  .metadata = sum_entries(dir, ".", metadata_bytes)};
}

uint64_t footprint_index_size(const char *store)
{
	struct aside_path path;
	struct stat st;

	(void)index_place_file(store, &path);
	if (stat(path.text, &st) < 0) /* Its runs are useless without it. */
		return 0;
	auto_fd dir = index_place_open_dir(store);

	return (uint64_t)st.st_size + run_files_bytes(dir);
}
