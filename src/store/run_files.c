// SPDX-License-Identifier: MIT
/* run_files.c - name, copy and remove the files of sorted runs: see run_files.h */
#include "store/run_files.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "os/report.h"
#include "store/aside.h"
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

struct name {
	char text[sizeof("0123456789abcdef.run")];
};

static struct name name_of(uint64_t id)
{
	struct name name;

	(void)snprintf(name.text, sizeof(name.text), "%016" PRIx64 ".run", id);
	return name;
}

/* Advance to the next run in a directory.  Returns its id, or 0 at the end. */
static uint64_t next_run(struct dirlist *list)
{
	while (dirlist_next(list)) {
		const uint64_t id = strtoull(list->name, NULL, 16);

		if (id && strcmp(list->name, name_of(id).text) == 0)
			return id;
	}
	return 0;
}

int run_files_open(int dir, uint64_t id)
{
	return openat(dir, name_of(id).text, O_RDONLY | O_CLOEXEC);
}

int run_files_create(int dir, uint64_t *ret_id)
{
	uint8_t seed[32];

	rand_seed(seed);
	*ret_id = bytes_get_u64(seed) | 1;
	return openat(dir, name_of(*ret_id).text, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
}

uint64_t run_files_bytes(int dir)
{
	auto_dirlist list = dirlist_open(dir, ".");
	uint64_t bytes = 0;
	struct stat st;

	while (next_run(&list))
		if (fstatat(dir, list.name, &st, 0) == 0)
			bytes += (uint64_t)st.st_size;
	return bytes;
}

enum err run_files_copy(int from, int to)
{
	auto_dirlist list = dirlist_open(from, ".");
	bool has_runs = false;

	while (next_run(&list)) {
		has_runs = true;
		(void)unlinkat(to, list.name, 0); /* of an interrupted copy */
		if (linkat(from, list.name, to, list.name, 0) == 0)
			continue;
		const enum err e = aside_copy_file(from, list.name, to, list.name);

		if (e)
			return e;
	}
	if (list.error || (has_runs && fsync(to) < 0))
		return report_sys("copy the index", NULL);
	return ERR_OK;
}

static bool is_among(uint64_t id, const uint64_t *ids, size_t count)
{
	for (size_t k = 0; k < count; k++)
		if (ids[k] == id)
			return true;
	return false;
}

enum err run_files_remove(int dir, const uint64_t *kept, size_t count)
{
	auto_dirlist list = dirlist_open(dir, ".");
	bool has_failed = false;

	for (uint64_t id; (id = next_run(&list));)
		if (!is_among(id, kept, count) && unlinkat(dir, list.name, 0) < 0)
			has_failed = true;
	return has_failed || list.error ? fail(ERR_IO) : ERR_OK;
}
