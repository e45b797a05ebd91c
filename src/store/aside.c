// SPDX-License-Identifier: MIT
/*
 * aside.c - see aside.h
 *
 * Nothing is renamed between directories, which an older kernel forbids to a confined daemon.
 *
 * I1  the rename of ASIDE_NEW to ASIDE_DONE commits a repair; the store is unchanged until then
 * I2  ASIDE_DONE stays complete until all of it is in place, so aside_finish() can be repeated
 * I3  a file is not taken to be absent because the disk fails to look it up
 */
#include "store/aside.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/report.h"
#include "store/journal.h"
#include "store/plaindir.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define FOUND ASIDE_DIR "/found"
#define FOREIGN "foreign"
#define PRIVATE "private"
#define COPY_BYTES (UINT64_C(256) << 10)

const char *aside_join(struct aside_path *ret, const char *dir, const char *name)
{
	if ((size_t)snprintf(ret->text, sizeof(ret->text), "%s/%s", dir, name) >= sizeof(ret->text))
		ret->text[0] = 0;
	return ret->text;
}

bool aside_has(const char *dir, const char *name)
{
	struct aside_path path;

	return access(aside_join(&path, dir, name), F_OK) == 0;
}

int aside_open_dir(const char *dir, const char *name)
{
	struct aside_path path;

	return open(aside_join(&path, dir, name), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* I3 */
static bool is_absent(const char *dir, const char *name)
{
	return !aside_has(dir, name) && errno == ENOENT;
}

static void remove_in(const char *dir, const char *name)
{
	struct aside_path path;

	paths_remove(aside_join(&path, dir, name));
}

enum err aside_copy_file(int from_dir, const char *from, int to_dir, const char *to)
{
	auto_fd in = openat(from_dir, from, O_RDONLY | O_CLOEXEC);
	auto_fd out =
		in < 0 ? -1 : openat(to_dir, to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	void *buffer = out < 0 ? NULL : malloc(COPY_BYTES);
	uint64_t size = 0;
	enum err e = buffer ? fdio_size(in, &size) : ERR_IO;

	for (uint64_t at = 0; !e && at < size; at += COPY_BYTES) {
		const struct iovec part = {buffer, (size_t)MIN(size - at, COPY_BYTES)};

		e = fdio_read_padded(in, buffer, part.iov_len, at, &(bool){false});
		if (!e)
			e = fdio_write(out, &part, 1, at);
	}
	free(buffer);
	return e || fsync(out) < 0 ? report_sys("copy", from) : ERR_OK;
}

/* Give a file or a tree a second name.  It may be missing. */
/* NOLINTNEXTLINE(misc-no-recursion): a store has a few levels, and links are not followed */
static enum err duplicate(int from_dir, const char *from, int to_dir, const char *to)
{
	struct stat st;

	if (fstatat(from_dir, from, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == ENOENT ? ERR_OK : report_sys("read", from);
	if (!S_ISDIR(st.st_mode))
		return linkat(from_dir, from, to_dir, to, 0)
			       ? aside_copy_file(from_dir, from, to_dir, to)
			       : ERR_OK;
	auto_fd out = mkdirat(to_dir, to, 0700) ? -1 : openat(to_dir, to, O_RDONLY | O_CLOEXEC);

	if (out < 0)
		return report_sys("copy", from);
	auto_dirlist list = dirlist_open(from_dir, from);
	enum err e = ERR_OK;

	while (!e && dirlist_next(&list))
		if (list.name[0] != '.')
			e = duplicate(list.fd, list.name, out, list.name);
	if (list.error) /* I3 */
		return report_sys("read", from);
	return !e && dirsync_fd(out) < 0 ? report_sys("flush", to) : e;
}

static const char *numbered(const char *store, uint32_t number, struct aside_path *ret)
{
	char name[sizeof(ASIDE_DIR) + FDIO_NUMBER_LEN] = ASIDE_DIR "/";

	fdio_number(name + sizeof(ASIDE_DIR), number);
	return aside_join(ret, store, name);
}

static uint32_t last_number(const char *store)
{
	auto_fd dir = aside_open_dir(store, ASIDE_DIR);
	uint32_t *numbers;
	size_t count;

	if (dir < 0 || fdio_numbers(dir, &numbers, &count))
		return 0;
	const uint32_t last = count ? numbers[count - 1] : 0;

	free(numbers);
	return last;
}

static enum err fill(int store, int to, unsigned flags)
{
	static const char *const names[] = {"local.db", SEGMENTS_DIR, "index", "data",
					    PLAINDIR_NAME};
	enum err e = flags & ASIDE_KEEPS_JOURNAL ? aside_copy_file(store, "journal", to, "journal")
						 : duplicate(store, "journal", to, "journal");

	for (size_t k = 0; !e && k < ARRAY_LEN(names); k++)
		e = duplicate(store, names[k], to, names[k]);
	if (e || !(flags & ASIDE_FOREIGN))
		return e;
	e = duplicate(store, PRIVATE, to, PRIVATE);
	return e ? e : fdio_replace(to, FOREIGN, bytes_text(""), 0600);
}

enum err aside_make(const char *store, unsigned flags, struct aside_path *ret)
{
	/* If the earlier repairs could not be listed, the name may be taken (I3). */
	enum err e = is_absent(numbered(store, last_number(store) + 1, ret), ".")
			     ? paths_make(ret->text)
			     : fail(ERR_IO);

	if (e)
		return e;
	auto_fd from = aside_open_dir(store, ".");
	auto_fd parent = aside_open_dir(store, ASIDE_DIR);
	auto_fd to = aside_open_dir(ret->text, ".");

	e = fill(from, to, flags);
	if (!e && (dirsync_fd(to) < 0 || dirsync_fd(parent) < 0 || dirsync_fd(from) < 0))
		e = report_sys("flush", ret->text);
	if (e)
		paths_remove(ret->text);
	return e;
}

static enum err install(int done, int store, const char *name, const char *temporary)
{
	if (faccessat(done, name, F_OK, 0) < 0)
		return errno == ENOENT ? ERR_OK : report_sys("read", name); /* I3 */
	(void)unlinkat(store, temporary, 0);
	const enum err e = duplicate(done, name, store, temporary);

	if (e || renameat(store, temporary, store, name) < 0)
		return e ? e : report_sys("replace", name);
	(void)unlinkat(store, temporary, 0); /* a rename onto the same file leaves it */
	return ERR_OK;
}

enum err aside_finish(const char *store)
{
	auto_fd dir = aside_open_dir(store, ".");
	auto_fd done = aside_open_dir(store, ASIDE_DONE);

	if (done < 0)
		return errno == ENOENT ? ERR_OK : report_sys("open", ASIDE_DONE);
	remove_in(store, "index");
	if (faccessat(done, "journal", F_OK, 0) == 0) {
		remove_in(store, SEGMENTS_DIR);
		remove_in(store, PLAINDIR_NAME);
	}
	if (faccessat(done, FOREIGN, F_OK, 0) == 0) {
		remove_in(store, PRIVATE);
		remove_in(store, "removal");
	}
	(void)mkdirat(dir, "data", 0700);
	(void)mkdirat(dir, "packs", 0700);
	enum err e = duplicate(done, SEGMENTS_DIR, dir, SEGMENTS_DIR);

	if (!e)
		e = install(done, dir, "journal", JOURNAL_NEW);
	if (!e)
		e = install(done, dir, "local.db", "local.db.new");
	if (e)
		return e;
	if (duplicate(done, "index", dir, "index")) /* it only saves a replay */
		remove_in(store, "index");
	remove_in(store, FOUND);
	remove_in(store, ASIDE_NEW);
	if (dirsync_fd(dir) < 0 || renameat(dir, ASIDE_DONE, dir, ASIDE_NEW) < 0 ||
	    dirsync_fd(dir) < 0)
		return report_sys("complete the repair of", store);
	remove_in(store, ASIDE_NEW); /* I2 */
	return ERR_OK;
}

enum err aside_commit(const char *store, unsigned flags)
{
	auto_fd dir = aside_open_dir(store, ".");
	auto_fd new = aside_open_dir(store, ASIDE_NEW);
	const enum err e =
		flags & ASIDE_FOREIGN ? fdio_replace(new, FOREIGN, bytes_text(""), 0600) : ERR_OK;

	if (e)
		return e;
	if (dirsync_fd(new) < 0 || renameat(dir, ASIDE_NEW, dir, ASIDE_DONE) < 0 ||
	    dirsync_fd(dir) < 0)
		return report_sys("commit the repair of", store); /* I1 */
	return aside_finish(store);
}

bool aside_next(const char *store, uint32_t *number, struct aside_path *ret)
{
	for (const uint32_t last = last_number(store); *number < last;)
		if (!is_absent(numbered(store, ++*number, ret), ASIDE_WANTED))
			return true;
	return false;
}

bool aside_find_ignored(const char *store, struct aside_path *ret)
{
	struct aside_path dir;

	return aside_has(aside_join(ret, numbered(store, last_number(store), &dir), PRIVATE), ".");
}

void aside_expire(const char *store, int64_t age_ms)
{
	struct aside_path path;
	struct stat st;

	for (uint32_t number = last_number(store); number; number--)
		if (stat(numbered(store, number, &path), &st) == 0 &&
		    is_absent(path.text, ASIDE_WANTED) && is_absent(path.text, FOREIGN) &&
		    (!age_ms || clock_wall_ms() - (int64_t)st.st_mtime * 1000 >= age_ms))
			paths_remove(path.text);
}

enum err aside_set_found(const char *store, bool is_damaged)
{
	struct aside_path path;

	if (is_damaged)
		return paths_make(aside_join(&path, store, FOUND));
	remove_in(store, FOUND);
	return ERR_OK;
}

enum aside_state aside_state(const char *store)
{
	struct aside_path ignored, path;

	if (aside_has(store, FOUND) || aside_has(aside_join(&ignored, store, PRIVATE), FOUND))
		return ASIDE_DAMAGED;
	return aside_next(store, &(uint32_t){0}, &path) ||
			       aside_next(ignored.text, &(uint32_t){0}, &path)
		       ? ASIDE_INCOMPLETE
		       : ASIDE_INTACT;
}
