// SPDX-License-Identifier: MIT
/* disk.c - facts about the disk that holds a path, from the mount table and sysfs */
#include "os/disk.h"
#include "base/cleanup.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/mountinfo.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

struct search {
	const char *path;
	struct disk *disk;
	char source[PATHS_MAX];
};

static void note_mount(void *search, const struct mountinfo *mount)
{
	struct search *s = search;

	if (strlen(mount->on) < strlen(s->disk->dir) || !paths_is_within(s->path, mount->on))
		return;
	(void)snprintf(s->disk->dir, sizeof(s->disk->dir), "%s", mount->on);
	(void)snprintf(s->disk->type, sizeof(s->disk->type), "%s", mount->type);
	(void)snprintf(s->source, sizeof(s->source), "%s", mount->source);
}

void disk_find(const char *path, struct disk *ret)
{
	char existing[PATHS_MAX];
	struct statvfs fs;
	struct stat st;

	*ret = (struct disk){0};
	paths_nearest(path, existing);
	auto_free char *real = realpath(existing, NULL);
	struct search s = {.path = real, .disk = ret};

	if (real)
		mountinfo_each(note_mount, &s);
	if (paths_is_within(s.source, "/dev") && stat(s.source, &st) == 0 && S_ISBLK(st.st_mode))
		ret->device = st.st_rdev;
	else if (stat(existing, &st) == 0)
		ret->device = st.st_dev;
	if (statvfs(existing, &fs) < 0)
		return;
	ret->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	ret->total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
}

static bool attribute_starts_with(const char *device, const char *name, const char *prefix)
{
	char path[PATHS_MAX], text[16] = "";

	(void)snprintf(path, sizeof(path), "%s/%s", device, name);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && read(fd, text, sizeof(text) - 1) > 0 &&
	       strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_removable(const char *device)
{
	return strstr(device, "/usb") || attribute_starts_with(device, "removable", "1") ||
	       attribute_starts_with(device, "../removable", "1");
}

static bool is_encrypted(const char *device)
{
	return attribute_starts_with(device, "dm/uuid", "CRYPT-");
}

/* Test a block device and those below it, as with LVM on LUKS on RAID. */
static bool any_layer(dev_t top, bool (*test)(const char *device))
{
	char pending[32][64], slaves[80];
	size_t count = 1;

	(void)snprintf(pending[0], sizeof(pending[0]), "/sys/dev/block/%u:%u", major(top),
		       minor(top));
	for (size_t k = 0; k < count; k++) {
		auto_free char *device = realpath(pending[k], NULL);

		if (device && test(device))
			return true;
		(void)snprintf(slaves, sizeof(slaves), "%.63s/slaves", pending[k]);
		auto_dirlist list = dirlist_open(AT_FDCWD, slaves);

		while (count < ARRAY_LEN(pending) && dirlist_next(&list))
			(void)snprintf(pending[count++], sizeof(pending[0]),
				       "/sys/class/block/%.40s", list.name);
	}
	return false;
}

bool disk_is_removable(const char *path)
{
	struct disk disk;

	disk_find(path, &disk);
	/* udisks mounts on /media/USER/LABEL.  /media/LABEL is usually from fstab. */
	if (paths_is_within(disk.dir, "/media") &&
	    strrchr(disk.dir, '/') > disk.dir + strlen("/media"))
		return true;
	if (paths_is_within(disk.dir, "/run/media")) /* udisks on other distributions */
		return true;
	return any_layer(disk.device, is_removable);
}

bool disk_is_encrypted(const char *path)
{
	char existing[PATHS_MAX];
	struct disk disk;
	struct statx st;

	paths_nearest(path, existing);
	if (statx(AT_FDCWD, existing, 0, 0, &st) == 0 && st.stx_attributes & STATX_ATTR_ENCRYPTED)
		return true;
	disk_find(path, &disk);
	return strcmp(disk.type, "ecryptfs") == 0 || any_layer(disk.device, is_encrypted);
}

int disk_flush(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
		return 0;
	if (syncfs(fd) < 0)
		return errno;
	if (fsync(fd) == 0) /* syncfs() does not reach a FUSE server. */
		return 0;
	return errno == EINVAL ? 0 : errno; /* Some file systems cannot flush a directory. */
}
