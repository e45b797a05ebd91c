// SPDX-License-Identifier: MIT
/* setup_record.c - what a confirmed plan of "create" or "join" has yet to do for a folder */
#include "cli/client/setup_record.h"
#include "base/cleanup.h"
#include "base/ids.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/paths.h"
#include <fcntl.h>
#include <sys/file.h>

#define NAME_SIZE (2 * sizeof(struct folder_id) + sizeof(".json"))
#define READ_FLAGS (O_RDONLY | O_NOFOLLOW | O_NONBLOCK)

static int open_dir(bool create)
{
	char path[2 * PATHS_MAX], why[CONF_WHY];
	struct paths p;

	if (paths_find(&p, why, sizeof(why)))
		return -1;
	(void)snprintf(path, sizeof(path), "%s/setup", p.data);
	if (create && paths_make(path))
		return -1;
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Open the directory of the records, and name a folder's file in it.  A later folder may get the
 * same name, so the file has the ID. */
static int open_records(const json_t *folder, bool create, char ret_name[NAME_SIZE])
{
	struct folder_id id;

	if (!ids_unhex(field_text(folder, "id"), id.b, sizeof(id.b)))
		return -1;
	(void)snprintf(ret_name, NAME_SIZE, "%.64s.json", field_text(folder, "id"));
	return open_dir(create);
}

/* Returns a descriptor of the saved file, or -1. */
static int save(const json_t *folder, const json_t *record)
{
	char name[NAME_SIZE];
	auto_fd dir = open_records(folder, true, name);
	auto_free char *text = json_dumps(record, JSON_INDENT(2));

	if (dir < 0 || !text || fdio_replace(dir, name, bytes_text(text), 0600)) {
		output_warn("cannot save the plan for \"%s\", so an interruption would lose it",
			    field_text(folder, "name"));
		return -1;
	}
	return openat(dir, name, READ_FLAGS | O_CLOEXEC);
}

void setup_record_save(const json_t *folder, const json_t *record)
{
	const int lock = save(folder, record); /* It stays open. */

	if (lock >= 0)
		(void)flock(lock, LOCK_EX);
}

void setup_record_save_occupied(const json_t *folder, const char *dir)
{
	json_auto_t *record = json_pack("{s:o, s:b, s:b}", "dir", output_text(dir), "has_files",
					true, "keep", true);
	const int fd = save(folder, record);

	fdio_cleanup(&fd);
}

json_t *setup_record_load(const json_t *folder)
{
	char name[NAME_SIZE];
	auto_fd dir = open_records(folder, false, name);
	auto_fd fd = dir < 0 ? -1 : openat(dir, name, READ_FLAGS | O_CLOEXEC);

	if (fd < 0)
		return NULL;
	if (flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK) /* Its command still runs. */
		return NULL;
	return json_loadfd(fd, 0, NULL);
}

void setup_record_delete(const json_t *folder)
{
	char name[NAME_SIZE];
	auto_fd dir = open_records(folder, false, name);

	if (dir >= 0)
		(void)dirsync_unlink(dir, name);
}

bool setup_record_may_exist(void)
{
	auto_fd dir = open_dir(false);

	if (dir < 0)
		return false;
	auto_dirlist list = dirlist_open(dir, ".");

	return dirlist_next(&list);
}
