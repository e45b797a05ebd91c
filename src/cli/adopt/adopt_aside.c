// SPDX-License-Identifier: MIT
/* adopt_aside.c - move a directory out of the way, so that a folder can be mounted in its place */
#include "cli/adopt/adopt_aside.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "config/device.h"
#include "mount/bare.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/mountinfo.h"
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

struct inspection {
	const char *dir;
	enum adopt_occupant kind;
};

static void inspect_mount(void *arg, const struct mountinfo *mount)
{
	struct inspection *i = arg;

	if (strcmp(mount->on, i->dir) == 0)
		i->kind = mount->ours ? ADOPT_DIR_FOLDER : ADOPT_DIR_MOUNT_POINT;
}

enum adopt_occupant adopt_aside_inspect(const char *dir)
{
	struct inspection i = {dir, ADOPT_DIR_VACANT};
	struct stat st;

	mountinfo_each(inspect_mount, &i);
	if (i.kind != ADOPT_DIR_VACANT || lstat(dir, &st) < 0 || !S_ISDIR(st.st_mode))
		return i.kind;
	auto_dirlist list = dirlist_take(bare_open(dir));

	return dirlist_next(&list) ? ADOPT_DIR_HAS_FILES : ADOPT_DIR_VACANT;
}

struct search {
	const char *top;
	char found[PATHS_MAX];
};

/* The place need not exist yet.  A symbolic link on the way to it counts too. */
static void find_place(void *arg, const char *place)
{
	struct search *s = arg;
	char nearest[PATHS_MAX];

	paths_nearest(place, nearest);
	char *real = realpath(nearest, NULL);

	if (!s->found[0] &&
	    (paths_is_within(place, s->top) || (real && paths_is_within(real, s->top))))
		(void)snprintf(s->found, sizeof(s->found), "%s", place);
	free(real);
}

static void find_folder(void *arg, const struct mountinfo *mount)
{
	struct search *s = arg;

	if (mount->ours && paths_is_within(mount->on, s->top))
		(void)snprintf(s->found, sizeof(s->found), "%s", mount->on);
}

enum exits adopt_aside_check(const char *dir)
{
	struct search s = {.top = dir};
	char why[CONF_WHY];
	struct conf conf;
	static struct paths p; /* too large for the stack */
	const enum exits x = client_paths(&p);

	if (x)
		return x;
	if (conf_load(p.config, &conf, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	device_places(&p, &conf, find_place, &s);
	conf_free(&conf);
	find_place(&s, p.config);
	find_place(&s, p.key);
	if (s.found[0])
		return client_fail(EXIT_USAGE,
				   "cannot use %s: it contains files of peerfs itself (%s). Choose "
				   "a directory that does not contain them.",
				   dir, s.found);
	mountinfo_each(find_folder, &s);
	if (s.found[0])
		return client_fail(EXIT_FAILED,
				   "cannot use %s: another folder is mounted inside it. Run: "
				   "peerfs umount %s",
				   dir, output_quote(s.found));
	return EXIT_DONE;
}

bool adopt_aside_choose_source(struct adopt_record *r, const char *stem, const char *suffix)
{
	struct stat st;

	for (unsigned n = 1;; n++) {
		const int len =
			n == 1 ? snprintf(r->source, sizeof(r->source), "%s%s", stem, suffix)
			       : snprintf(r->source, sizeof(r->source), "%s%s-%u", stem, suffix, n);

		if (len < 0 || (size_t)len >= sizeof(r->source))
			return false;
		if (lstat(r->source, &st) < 0)
			return errno == ENOENT;
	}
}

int adopt_aside_rename(const struct adopt_record *r)
{
	struct stat st;

	bare_release(r->dir); /* root can save files into a protected mount point */
	if (lstat(r->dir, &st) < 0)
		return errno;
	if (renameat2(AT_FDCWD, r->dir, AT_FDCWD, r->source, RENAME_NOREPLACE) < 0) {
		/* NFS lacks the flag.  A plain rename can replace only an empty directory. */
		if (errno != EINVAL || rename(r->dir, r->source) < 0)
			return errno;
	}
	/* If a power cut undid the rename, the record would name files that are not there. */
	if (dirsync_parent(r->source) < 0) {
		const int error = errno;

		(void)rename(r->source, r->dir);
		return error;
	}
	if (mkdir(r->dir, 0700) < 0)
		return 0; /* mounting tries again, and reports the error */
	auto_fd dir = open(r->dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	auto_fd parent = dir < 0 ? -1 : openat(dir, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (parent < 0)
		return 0;
	(void)!fchown(dir, st.st_uid, st.st_gid);
	(void)fchmod(dir, (st.st_mode & 07777) | S_IRWXU);
	(void)fsync(parent);
	return 0;
}

void adopt_aside_warn_cwd(const struct adopt_record *r)
{
	char *cwd = getcwd(NULL, 0);

	if (cwd && paths_is_within(cwd, r->source))
		output_warn("your working directory has moved to %s. To work in the folder, run: "
			    "cd %s",
			    cwd, output_quote(r->dir));
	free(cwd);
}
