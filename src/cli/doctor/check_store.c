// SPDX-License-Identifier: MIT
/* check_store.c - check the file system and the free space of a store */
#include "cli/doctor/check_store.h"
#include "base/format.h"
#include "cli/doctor/check_folder.h"
#include "cli/mounts/account.h"
#include "cli/status/diagnose.h"
#include "cli/status/disk_pool.h"
#include "os/disk.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/mountinfo.h"
#include "store/footprint.h"
#include "store/index_place.h"
#include "store/storefs.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define FULL_BYTES (1u << 20) /* with less free space, a daemon can save next to nothing */
#define LARGE_INDEX_BYTES (UINT64_C(256) << 20)

/* Return a problem without a fix if the file system of dir is unfit for a store, or NULL. */
static json_t *check_file_system(struct check *c, const char *dir)
{
	char cause[STOREFS_CAUSE_MAX];

	if (storefs_check(dir, cause) == STOREFS_SAFE)
		return NULL;
	json_t *p = problem_add(c->problems, PROBLEM_STORE_FILE_SYSTEM,
				"%s is unfit for a store: %s", dir, cause);

	problem_group(p, "the file system is unfit for a store: %s", cause);
	return p;
}

static void check_access(struct check *c, const char *dir)
{
	char disk[PATHS_MAX];

	if (access(dir, R_OK | W_OK | X_OK) == 0)
		return;
	const int error = errno;
	json_t *p = problem_add(c->problems, PROBLEM_STORE_ACCESS, "cannot write to %s: %s", dir,
				strerror(error));

	mountinfo_containing(dir, disk, sizeof(disk));
	if (error == EROFS)
		problem_fix(p, "If the disk has no errors, run as root", "mount -o remount,rw %s",
			    output_quote(disk));
	else
		problem_fix(p, "Run as root", "chown -R %s: %s && chmod u+rwx %s", account_name(),
			    output_quote(dir), output_quote(dir));
}

/* Return the free bytes on the disk of dir.  Report a full disk, unless the daemon has done so. */
static uint64_t check_space(struct check *c, const char *dir)
{
	struct statvfs disk;

	if (statvfs(dir, &disk) < 0)
		return 0;
	const uint64_t free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
	const bool no_bytes = disk.f_blocks && free_bytes < FULL_BYTES;
	const bool no_inodes = disk.f_files && !disk.f_favail;

	if ((no_bytes || no_inodes) && !field_flag(c->folder, "disk_full"))
		problem_fix(problem_add(c->problems, PROBLEM_DISK_FULL,
					"the disk of %s has no free %s", dir,
					no_bytes ? "space" : "inodes"),
			    "Remove other files from the disk shown by", "df -%s %s",
			    no_bytes ? "h" : "i", output_quote(dir));
	return free_bytes;
}

static bool is_on_hard_disk(const char *dir)
{
	char path[64], flag = 0;
	struct disk found;

	disk_find(dir, &found);
	(void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(found.device),
		       minor(found.device));
	auto_fd disk = aside_open_dir(path, aside_has(path, "partition") ? ".." : ".");
	auto_fd fd = openat(disk, "queue/rotational", O_RDONLY | O_CLOEXEC);

	return fd >= 0 && !fdio_read(fd, &flag, 1, 0) && flag == '1';
}

static void check_index(struct check *c, const char *store)
{
	const uint64_t bytes = footprint_index_size(store);
	struct aside_path file;
	struct statvfs disk;
	char dir[PATHS_MAX];
	json_t *p;

	if (index_place_get(store, dir)) {
		if (index_place_file(store, &file) && statvfs(dir, &disk) == 0 &&
		    (uint64_t)disk.f_bavail * disk.f_frsize >= INDEX_PLACE_SPARE)
			return;
		p = problem_add(c->problems, PROBLEM_INDEX_PLACE,
				"cannot keep the index in %s: its disk is full, or was not usable "
				"at the start. Purges do not reach an unused disk",
				dir);
		problem_fix(p, "Mount that disk or free space on it, then run",
			    "peerfs daemon stop && peerfs daemon start");
	} else if (bytes >= LARGE_INDEX_BYTES && is_on_hard_disk(store)) {
		p = problem_add(c->problems, PROBLEM_SLOW_INDEX,
				"the index (%s) is on a hard disk, which is slow unless it fits "
				"into memory",
				format_bytes(bytes).text);
		problem_group(p, "the indexes are on a hard disk, which is slow unless they fit "
				 "into memory");
	} else {
		return;
	}
	problem_fix(p, "The index has the file names in plain text. To move it to an SSD",
		    "peerfs store move %s DIR --index",
		    output_quote(field_text(c->folder, "name")));
}

static void check_unopened(struct check *c)
{
	/* Otherwise the fix is part of the daemon's text. */
	if (field_is(c->folder, "why", "error")) {
		diagnose_unopened(c->folder);
		(void)json_array_extend(c->problems, json_object_get(c->folder, "problems"));
		return;
	}
	struct advice a = {.cause = field_text(c->folder, "text")};

	(void)json_unpack(json_object_get(c->folder, "advice"), "{s:s, s?s, s?s, s?s}", "cause",
			  &a.cause, "detail", &a.detail, "label", &a.label, "command", &a.command);
	json_t *p = problem_add_advice(c->problems, PROBLEM_CANNOT_OPEN, &a);

	if (a.command)
		return;
	if (field_is(c->folder, "why", "newer_version"))
		problem_fix(p, "Then run", "peerfs daemon restart");
	else
		problem_fix(p, "If the disk is in /etc/fstab, run as root", "mount -a");
}

void check_store(struct check *c)
{
	const char *store = field_text(c->folder, "store");

	if (inputs_is_open(c->folder)) {
		check_folder_diagnose(c, TOPIC_STORE);
	} else if (c->inputs->status) {
		check_unopened(c);
	}
	if (access(store, F_OK) < 0) {
		if (!c->inputs->status)
			check_skip(c, "the store is not there. A running daemon can say why.");
		return;
	}
	json_t *p = check_file_system(c, store);

	if (!p && storefs_is_cleaned(store)) {
		p = problem_add(c->problems, PROBLEM_OTHER,
				"the store in %s is temporary: " STOREFS_CLEANED, store);
		problem_group(p, "the place of the stores is temporary: " STOREFS_CLEANED);
	}
	if (p)
		problem_fix(p, "To move the store to a local disk", "peerfs store move %s DIR",
			    output_quote(field_text(c->folder, "name")));
	disk_pool_diagnose(c->problems, store);
	check_index(c, store);
	/* An open store proves the daemon's access, and this process may be in a sandbox. */
	if (!inputs_is_open(c->folder))
		check_access(c, store);
	check_ok(c, "the store is in %s; %s free", store, format_bytes(check_space(c, store)).text);
}

void check_store_default(struct check *c)
{
	const char *data = c->inputs->paths.data;
	char existing[PATHS_MAX];

	if (json_array_size(c->inputs->folders))
		return;
	json_t *p = check_file_system(c, data);

	if (p)
		problem_fix(p, "Before you create or join a folder, choose a local disk for it",
			    "peerfs config set folder.NAME.store DIR");
	paths_nearest(data, existing);
	if (strcmp(existing, data) == 0)
		check_access(c, data);
	check_ok(c, "new stores go below %s; %s free", data,
		 format_bytes(check_space(c, existing)).text);
}
