// SPDX-License-Identifier: MIT
/* adopt_record.c - the directories whose files are to be adopted into a folder */
#include "cli/adopt/adopt_record.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <sys/stat.h>

#define NAME_SIZE 32

static const char *const state_names[] = {[ADOPT_PLANNED] = "planned",
					  [ADOPT_STRAY] = "stray",
					  [ADOPT_STARTED] = "started",
					  [ADOPT_DONE] = "done"};

/* Make the entries that lead to a new directory of records durable. */
static bool sync_parents(int dir)
{
	auto_fd all = openat(dir, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd data = openat(dir, "../..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return all >= 0 && data >= 0 && fsync(all) == 0 && fsync(data) == 0;
}

static int open_records(const char *folder, bool create)
{
	char path[2 * PATHS_MAX], why[CONF_WHY];
	struct paths p;

	if (!conf_folder_name_ok(folder) || paths_find(&p, why, sizeof(why))) {
		errno = EINVAL;
		return -1;
	}
	(void)snprintf(path, sizeof(path), "%s/adoptions/%s", p.data, folder);
	if (create && paths_make(path))
		return -1;
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static const char *file_name(unsigned number, const char *extension, char ret[NAME_SIZE])
{
	(void)snprintf(ret, NAME_SIZE, "%u.%s", number, extension);
	return ret;
}

/* Return the lowest number of a record that is greater than after, or 0. */
static unsigned next_number(int dir, unsigned after)
{
	auto_dirlist list = dirlist_open(dir, ".");
	unsigned next = 0;

	while (dirlist_next(&list)) {
		char *end;
		const unsigned long n = strtoul(list.name, &end, 10);

		if (strcmp(end, ".json") == 0 && n > after && n < INT_MAX && (!next || n < next))
			next = (unsigned)n;
	}
	return next;
}

/* The confined daemon can write to the data directory.  It must not be able to make the command
 * adopt an arbitrary directory. */
static bool is_source_name(const char *path)
{
	const char *name = strrchr(path, '/');

	return name && (strstr(name, ADOPT_SUFFIX) || strstr(name, ADOPT_STRAY_SUFFIX));
}

static bool unpack(json_t *object, struct adopt_record *r)
{
	const char *state, *dir, *source;
	int move, new_folder;

	if (json_unpack(object, "{s:s, s:s, s:s, s:b, s:b}", "state", &state, "dir", &dir, "source",
			&source, "move", &move, "new_folder", &new_folder) != 0 ||
	    strlen(dir) >= sizeof(r->dir) || strlen(source) >= sizeof(r->source) ||
	    !is_source_name(source))
		return false;
	(void)snprintf(r->dir, sizeof(r->dir), "%s", dir);
	(void)snprintf(r->source, sizeof(r->source), "%s", source);
	r->move = move;
	r->keep = field_flag(object, "keep");
	r->has_outdated = field_flag(object, "has_outdated");
	r->new_folder = new_folder;
	r->files = field_number(object, "files");
	r->bytes = field_number(object, "bytes");
	r->superseded = field_number(object, "superseded");
	for (size_t i = 0; i < ARRAY_LEN(state_names); i++) {
		r->state = (enum adopt_state)i;
		if (strcmp(state, state_names[i]) == 0)
			return true;
	}
	return false;
}

static bool load(int dir, struct adopt_record *r)
{
	char name[NAME_SIZE];
	auto_fd fd = openat(dir, file_name(r->number, "json", name),
			    O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	json_auto_t *object = fd < 0 ? NULL : json_loadfd(fd, 0, NULL);
	return object && unpack(object, r);
}

bool adopt_record_next(const char *folder, unsigned after, struct adopt_record *ret)
{
	auto_fd dir = open_records(folder, false);
	struct adopt_record r = {.number = after};

	(void)snprintf(r.folder, sizeof(r.folder), "%s", folder);
	while (dir >= 0 && (r.number = next_number(dir, r.number))) {
		if (load(dir, &r)) {
			*ret = r;
			return true;
		}
	}
	return false;
}

enum err adopt_record_save(struct adopt_record *r)
{
	char name[NAME_SIZE];
	auto_fd dir = open_records(r->folder, true);

	if (dir < 0 || (!r->number && !sync_parents(dir)))
		return fdio_errno(errno);
	if (!r->number) {
		for (unsigned next; (next = next_number(dir, r->number));)
			r->number = next;
		r->number++;
		(void)unlinkat(dir, file_name(r->number, "log", name), 0);
	}
	json_auto_t *object =
		json_pack("{s:s, s:s, s:s, s:b, s:b, s:b, s:b}", "state", state_names[r->state],
			  "dir", r->dir, "source", r->source, "move", r->move, "new_folder",
			  r->new_folder, "keep", r->keep, "has_outdated", r->has_outdated);

	field_set_number(object, "files", r->files);
	field_set_number(object, "bytes", r->bytes);
	field_set_number(object, "superseded", r->superseded);
	char *text = json_dumps(object, JSON_INDENT(2));

	if (!text)
		return fail(ERR_INVAL);
	const enum err e =
		fdio_replace(dir, file_name(r->number, "json", name), bytes_text(text), 0600);

	free(text);
	return e;
}

void adopt_record_delete(const struct adopt_record *r)
{
	char name[NAME_SIZE];
	auto_fd dir = open_records(r->folder, false);

	if (dir < 0)
		return;
	(void)dirsync_unlink(dir, file_name(r->number, "json", name));
	(void)unlinkat(dir, file_name(r->number, "log", name), 0);
}

bool adopt_record_has_source(const struct adopt_record *r)
{
	struct stat st;

	return lstat(r->source, &st) == 0 ? S_ISDIR(st.st_mode) : errno != ENOENT;
}

bool adopt_record_is_stray(const struct adopt_record *r)
{
	const char *suffix = strrchr(r->source, '.');

	return suffix && bytes_prefix(bytes_text(suffix), bytes_text(ADOPT_STRAY_SUFFIX));
}

int adopt_record_open_log(const struct adopt_record *r)
{
	char name[NAME_SIZE];
	struct flock lock = {.l_type = F_WRLCK};
	auto_fd dir = open_records(r->folder, false);
	auto_fd fd = dir < 0 ? -1
			     : openat(dir, file_name(r->number, "log", name),
				      O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0 || fcntl(fd, F_OFD_SETLK, &lock) < 0 || fsync(dir) < 0)
		return -1;
	return fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

bool adopt_record_is_running(const struct adopt_record *r)
{
	char name[NAME_SIZE];
	struct flock lock = {.l_type = F_WRLCK};
	auto_fd dir = open_records(r->folder, false);
	auto_fd fd = dir < 0 ? -1
			     : openat(dir, file_name(r->number, "log", name),
				      O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}
