// SPDX-License-Identifier: MIT
/*
 * store_move.c - move a folder's store to another directory or disk
 *
 * The store is copied, the configuration is switched to the copy, and then the original is deleted.
 *
 * M1  The configuration names a complete store at every moment, so a crash loses nothing.
 * M2  The original is locked from before the copy until it is deleted, so no daemon changes it.
 * M3  Until the copy is complete, its directory holds a marker with the folder's name.  A later
 *     move of that folder deletes a marked copy and starts again.  The marker goes before the
 *     switch, so a store that has been in use is never taken for a partial copy.
 */
#include "cli/store/store_move.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/mounts/service.h"
#include "cli/mounts/system_unit.h"
#include "cli/status/disk_pool.h"
#include "cli/store/store_copy.h"
#include "cli/term/interrupt.h"
#include "cli/term/output.h"
#include "daemon/unopened.h"
#include "mount/letgo.h"
#include "os/dirsync.h"
#include "os/disk.h"
#include "os/fdio.h"
#include "store/files.h"
#include "store/footprint.h"
#include "store/index_place.h"
#include "store/storefs.h"
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define MARKER "moving"
#define SPARE_BYTES (16u << 20) /* for the daemon to open the store in its new place */

struct move {
	const char *folder;
	struct paths paths;
	char key[CONF_TEXT]; /* folder.NAME.store */
	char configured[PATHS_MAX]; /* the old store as the daemon names it */
	char from[PATH_MAX], to[PATH_MAX]; /* without symbolic links */
	struct store_size size;
	bool only_index;
};

static enum exits find_source(struct move *m)
{
	char why[CONF_WHY];
	struct conf conf;

	if (conf_load(m->paths.config, &conf, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	const struct conf_folder *f = conf_folder(&conf, m->folder);

	if (f && f->store[0])
		(void)snprintf(m->configured, sizeof(m->configured), "%s", f->store);
	else if (!conf_folder_name_ok(m->folder) ||
		 paths_store(&m->paths, m->folder, m->configured, sizeof(m->configured)))
		m->configured[0] = 0;
	const bool is_configured = f && f->store[0];

	conf_free(&conf);
	if (realpath(m->configured, m->from) && files_are_in(m->from))
		return EXIT_DONE;
	if (is_configured)
		return client_fail(EXIT_NO_SUCH,
				   "cannot move the store of \"%s\": it is not in %s. Is its disk "
				   "mounted?",
				   m->folder, m->configured);
	return client_fail(EXIT_NO_SUCH,
			   "there is no folder \"%s\" on this computer. To list the folders, run: "
			   "peerfs status",
			   m->folder);
}

static enum exits find_target(struct move *m, const char *dir)
{
	char absolute[PATHS_MAX];
	const enum exits x = client_absolute(dir, absolute);

	if (!x && !realpath(absolute, m->to))
		(void)snprintf(m->to, sizeof(m->to), "%s", absolute);
	return x;
}

static bool is_partial_copy(const struct move *m)
{
	auto_fd dir = open(m->to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	char *name;
	size_t len;

	if (dir < 0 || fdio_slurp(dir, MARKER, CONF_FOLDER_NAME_MAX, &name, &len))
		return false;
	const bool ours = strcmp(name, m->folder) == 0;

	free(name);
	return ours;
}

/* Delete the copy, then its marker (M3). */
static void discard_copy(const struct move *m)
{
	auto_fd dir = open(m->to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	(void)files_remove(m->to);
	(void)unlinkat(dir, MARKER, 0);
}

static bool store_contains(void *path, const struct located *folder)
{
	char store[PATHS_MAX];

	return locate_store(folder->name, store) && paths_is_within(path, store);
}

static enum exits check_place(struct move *m)
{
	char cause[STOREFS_CAUSE_MAX];
	struct located folder;

	if (paths_is_within(m->to, m->from))
		return client_fail(EXIT_USAGE, "cannot move the store into itself");
	if (locate_each(store_contains, m->to))
		return client_fail(EXIT_FAILED,
				   "cannot move the store to %s: the store of another folder is "
				   "there. Name a new directory outside it.",
				   m->to);
	if (locate_by_path(m->to, &folder))
		return client_fail(EXIT_USAGE,
				   "cannot move the store to %s: that is inside the folder \"%s\"",
				   m->to, folder.name);
	if (storefs_check(m->to, cause) != STOREFS_SAFE)
		return client_fail(EXIT_FAILED, "cannot move the store to %s: %s", m->to, cause);
	if (is_partial_copy(m))
		discard_copy(m);
	if (!paths_is_vacant(m->to))
		return client_fail(
			EXIT_FAILED,
			"cannot move the store to %s: it is not an empty directory. Name "
			"a new directory, such as %s/%s",
			m->to, m->to, m->folder);
	return EXIT_DONE;
}

static enum exits check_space(struct move *m)
{
	char existing[PATHS_MAX];
	struct stat from, to;
	struct disk disk;
	const enum exits x = store_copy_measure(m->from, &m->size);

	if (x)
		return x;
	paths_nearest(m->to, existing);
	if (stat(m->from, &from) < 0 || stat(existing, &to) < 0)
		return client_fail(EXIT_FAILED, "cannot examine %s: %s", existing, strerror(errno));
	if (from.st_dev == to.st_dev) /* It is only renamed. */
		return EXIT_DONE;
	const uint64_t needed = m->size.disk_bytes + SPARE_BYTES;

	disk_find(existing, &disk);
	if (disk.free_bytes >= needed)
		return EXIT_DONE;
	return client_fail(EXIT_NO_SPACE,
			   "cannot move the store to %s: it needs %s, and %s is free", m->to,
			   format_bytes(needed).text, format_bytes(disk.free_bytes).text);
}

static enum exits make_copy(const struct move *m)
{
	if (mkdir(m->to, 0700) < 0 && errno != EEXIST)
		return client_fail(EXIT_FAILED, "cannot create %s: %s", m->to, strerror(errno));
	auto_fd dir = open(m->to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0 || fdio_replace(dir, MARKER, bytes_text(m->folder), 0600))
		return client_fail(EXIT_FAILED, "cannot write to %s: %s", m->to, strerror(errno));
	const enum exits x = store_copy(m->from, m->to, &m->size);

	if (x)
		return x;
	if (unlinkat(dir, MARKER, 0) < 0 || dirsync_fd(dir) < 0)
		return client_fail(EXIT_FAILED, "cannot write to %s: %s", m->to, strerror(errno));
	return EXIT_DONE;
}

/* Point the configuration to the copy.  If their shared disk is full, the original's reserve file
 * makes space for that. */
static enum exits switch_to_copy(const struct move *m, int from)
{
	char why[CONF_WHY], now[PATHS_MAX], ignored[CONF_WHY];

	if (!conf_set(m->paths.config, m->key, m->to, why, sizeof(why)))
		return EXIT_DONE;
	if (unlinkat(from, "reserve", 0) == 0 &&
	    !conf_set(m->paths.config, m->key, m->to, why, sizeof(why)))
		return EXIT_DONE;
	/* The file may have been replaced before the error.  Then both stores must stay (M1). */
	if (!conf_get(m->paths.config, m->key, now, sizeof(now), ignored, sizeof(ignored)) &&
	    strcmp(now, m->to) != 0)
		discard_copy(m);
	return client_fail(EXIT_FAILED, "cannot record the new place of the store: %s", why);
}

static enum exits transfer(struct move *m)
{
	struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	auto_fd from = open(m->from, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd lock = from < 0 ? -1 : openat(from, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (lock < 0 || fcntl(lock, F_OFD_SETLK, &whole) < 0) /* M2 */
		return client_fail(EXIT_FAILED, "cannot lock %s: %s", m->from,
				   errno == EAGAIN ? "another peerfs is using it"
						   : strerror(errno));
	if (!storefs_has_all_disks(from))
		return client_fail(EXIT_FAILED, "cannot move %s: a disk of its pool is missing",
				   m->from);
	enum exits x = store_copy_measure(m->from, &m->size);

	if (!x)
		x = make_copy(m);
	if (x) {
		discard_copy(m);
		return x;
	}
	x = switch_to_copy(m, from);
	if (x)
		return x;
	unopened_remember(&m->paths, m->folder, m->to);
	const enum err removing = files_remove(m->from);

	(void)unlink(m->configured); /* succeeds only if it was a symbolic link to the store */
	if (removing || files_are_in(m->from))
		return client_fail(EXIT_PARTLY,
				   "the store is now in %s, but the old one could not be deleted. "
				   "Delete %s yourself.",
				   m->to, m->from);
	return EXIT_DONE;
}

static enum exits check_index_place(const struct move *m)
{
	const uint64_t needed = footprint_index_size(m->from) + 2 * INDEX_PLACE_SPARE;
	char cause[STOREFS_CAUSE_MAX] = "that is inside the store, the index or a shared folder";
	char present[PATHS_MAX];
	struct located folder;
	struct statvfs disk;

	if (strcmp(m->from, m->to) == 0)
		return EXIT_DONE;
	if (paths_is_within(m->to, m->from) || locate_by_path(m->to, &folder) ||
	    (index_place_get(m->from, present) && paths_is_within(m->to, present)) ||
	    storefs_check(m->to, cause) != STOREFS_SAFE)
		return client_fail(EXIT_FAILED, "cannot move the index to %s: %s", m->to, cause);
	if (!aside_has(m->to, ".") || access(m->to, W_OK) < 0 || statvfs(m->to, &disk) < 0)
		return client_fail(EXIT_FAILED, "cannot write to %s: %s", m->to, strerror(errno));
	if ((uint64_t)disk.f_bavail * disk.f_frsize < needed)
		return client_fail(EXIT_NO_SPACE,
				   "cannot move the index to %s: it needs %s of free space", m->to,
				   format_bytes(needed).text);
	return EXIT_DONE;
}

static enum exits transfer_index(const struct move *m)
{
	struct aside_path file;
	auto_fd lock = -1;
	enum err e = files_lock(m->from, false, &lock);

	if (!e)
		e = index_place_set(m->from, strcmp(m->from, m->to) == 0 ? NULL : m->to);
	if (e)
		return client_fail(EXIT_FAILED, "cannot move the index to %s: %s", m->to,
				   err_text(e));
	(void)index_place_file(m->from, &file);
	output_say("moved the index of \"%s\" to %s. It has the file names in plain text.",
		   m->folder, file.text);
	output_set_text("index", file.text);
	return EXIT_DONE;
}

/* This command could stop a system unit's daemon, but would start the next one outside the unit. */
static enum exits check_unit(const struct move *m)
{
	char unit[SYSTEM_UNIT_MAX];

	if (!system_unit_of(letgo_process(&m->paths), unit))
		return EXIT_DONE;
	const bool is_helper = strcmp(unit, SYSTEM_UNIT_HELPER) == 0;

	return client_fail(EXIT_REFUSED,
			   "cannot move the store while the system unit %s runs the daemon. %sRun "
			   "\"systemctl stop %s\" as root, repeat this command, and then run "
			   "\"systemctl start %s\" as root.",
			   unit,
			   is_helper ? "Outside /var/lib/peerfs, that unit also needs the new "
				       "directory in ReadWritePaths=. "
				     : "",
			   unit, unit);
}

static enum exits stop_and_transfer(struct move *m)
{
	const bool was_running = service_is_running(&m->paths);
	enum exits x = was_running ? service_stop(&m->paths, SERVICE_REFUSE) : EXIT_DONE;

	if (x)
		return x;
	x = m->only_index ? transfer_index(m) : transfer(m);
	if (!x && !m->only_index) {
		output_say("moved the store of \"%s\" (%s) to %s", m->folder,
			   format_bytes(m->size.disk_bytes).text, m->to);
		output_set_text("store", m->to);
		output_set("bytes", json_integer((json_int_t)m->size.disk_bytes));
		if (storefs_is_cleaned(m->to))
			output_warn("the store in %s is temporary: " STOREFS_CLEANED, m->to);
		disk_pool_warn(m->to);
	}
	/* A daemon that another command has started meanwhile could not open the folder. */
	const bool was_started = service_is_running(&m->paths);
	enum exits restarted = was_started ? service_stop(&m->paths, SERVICE_REFUSE) : EXIT_DONE;

	if (!restarted && (was_running || was_started))
		restarted = service_start_with(&m->paths, &(struct mount_selection){.quiet = true});
	if (x)
		return x;
	return restarted ? EXIT_PARTLY : EXIT_DONE;
}

enum exits store_move(const char *folder, const char *dir, bool only_index)
{
	static struct move m; /* too large for the stack */

	m.folder = folder;
	m.only_index = only_index;
	(void)snprintf(m.key, sizeof(m.key), "folder.%s.store", folder);
	enum exits x = client_paths(&m.paths);

	if (!x)
		x = find_source(&m);
	if (!x)
		x = find_target(&m, dir);
	if (x)
		return x;
	output_set_text("name", folder);
	if (!only_index && strcmp(m.from, m.to) == 0) {
		output_say("the store of \"%s\" is already in %s", folder, m.to);
		output_set_text("store", m.to);
		return EXIT_DONE;
	}
	x = only_index ? check_index_place(&m) : check_place(&m);
	if (!x && !only_index)
		x = check_space(&m);
	if (!x)
		x = check_unit(&m);
	if (x)
		return x;
	interrupt_catch(); /* All folders would stay unmounted. */
	x = stop_and_transfer(&m);
	interrupt_release();
	return x;
}
