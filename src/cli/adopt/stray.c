// SPDX-License-Identifier: MIT
/*
 * stray.c - files that were saved into a mount point while its folder was not mounted
 *
 * The whole mount point is renamed if possible.  A process whose working directory is in it then
 * follows, so the files that it saves later are not hidden under the mount either.  If the parent
 * directory is not writable, the entries are moved into the data directory instead.
 */
#include "cli/adopt/stray.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/adopt/adopt_tree.h"
#include "cli/adopt/adoption.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/term/output.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/mountinfo.h"
#include <fcntl.h>
#include <sys/stat.h>

/* Delete the records whose source is gone, because its name may be used again.  Returns true, and
 * the record in ret, if an adoption of dir stopped before it had renamed dir. */
static bool prune_records(const char *folder, const char *dir, struct adopt_record *ret)
{
	struct adopt_record r = {0};
	bool planned = false;

	while (adopt_record_next(folder, r.number, &r)) {
		if (adopt_record_has_source(&r))
			continue;
		if (r.state == ADOPT_PLANNED && strcmp(r.dir, dir) == 0) {
			*ret = r;
			planned = true;
		} else if (strcmp(r.dir, dir) == 0) {
			adopt_record_delete(&r);
		}
	}
	return planned;
}

/* Returns 0, or the errno value of an entry that is left. */
static int rename_entries(const char *from, int to)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, from);
	int error = 0;

	if (list.error)
		return list.error;
	while (dirlist_next(&list))
		if (renameat(list.fd, list.name, to, list.name) < 0)
			error = errno;
	return fsync(to) < 0 ? errno : error;
}

/* Move the entries to another file system, as carefully as "--adopt --move" does. */
static void copy_and_remove_entries(const struct adopt_record *r, int to)
{
	struct adopt_job *job = adopt_job_new(r->dir);

	if (!job)
		return;
	job->move = job->keep_source = true;
	job->root = ADOPT_ROOT_MOUNT_POINT;
	job->target.dir = r->source;
	job->target.root = to;
	job->target.device = "mount point";
	if (adopt_log_open(-1, "", &job->log) == 0)
		adopt_tree(job);
	if (job->stopped)
		output_warn("cannot copy %s to %s: %s", r->dir, r->source, strerror(job->stopped));
	adopt_job_free(job);
}

/* Move the entries of a mount point that cannot be renamed. */
static enum exits move_entries(struct adopt_record *r, const char *suffix)
{
	char stem[2 * PATHS_MAX];
	struct paths p;
	const enum exits x = client_paths(&p);

	if (x)
		return x;
	(void)snprintf(stem, sizeof(stem), "%s/%s", p.data, r->folder);
	if (!adopt_aside_choose_source(r, stem, suffix) || adopt_record_save(r) ||
	    dirsync_mkdir(r->source, 0700) < 0)
		return client_fail(EXIT_FAILED,
				   "cannot mount \"%s\": %s has files, and they cannot be moved to "
				   "%s. Move them away, then run: peerfs mount %s",
				   r->folder, r->dir, p.data, r->folder);
	auto_fd to = open(r->source, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (to >= 0 && rename_entries(r->dir, to) == EXDEV)
		copy_and_remove_entries(r, to);
	if (adopt_aside_inspect(r->dir) == ADOPT_DIR_VACANT)
		return EXIT_DONE;
	if (rmdir(r->source) == 0)
		adopt_record_delete(r);
	return client_fail(EXIT_FAILED,
			   "cannot mount \"%s\": some files in %s cannot be moved to %s. Move them "
			   "away, then run: peerfs mount %s",
			   r->folder, r->dir, r->source, r->folder);
}

static enum exits move_aside(struct adopt_record *r, const char *suffix)
{
	if (!r->number && !adopt_aside_choose_source(r, r->dir, suffix))
		return move_entries(r, suffix);
	const enum err e = adopt_record_save(r);

	if (adopt_aside_rename(r) != 0)
		return move_entries(r, suffix);
	if (e) /* a full disk must not prevent the mount */
		output_warn("cannot record where the files of %s went: %s. Copy them from %s into "
			    "the folder yourself.",
			    r->dir, err_text(e), r->source);
	return EXIT_DONE;
}

static bool is_inside_folder(const char *dir)
{
	char outer[PATHS_MAX];
	struct mountinfo mount;

	mountinfo_containing(dir, outer, sizeof(outer));
	return mountinfo_find(outer, &mount) && mount.ours;
}

static void say_where(const struct adopt_record *r)
{
	output_warn("%s had files that are not in the folder. They are in %s until \"peerfs "
		    "mount %s --adopt\" has added them.",
		    r->dir, r->source, r->folder);
}

void stray_remind(const char *folder)
{
	struct adopt_record r = {0};

	while (adopt_record_next(folder, r.number, &r))
		if (r.state == ADOPT_STRAY && adopt_record_has_source(&r))
			say_where(&r);
}

enum exits stray_move_aside(const char *folder, const char *dir, bool adopting)
{
	struct adopt_record r = {0};
	struct located last;
	enum exits x = client_absolute(dir, r.dir);

	if (x)
		return x;
	const enum adopt_occupant kind = adopt_aside_inspect(r.dir);

	if (kind == ADOPT_DIR_MOUNT_POINT)
		return client_fail(EXIT_FAILED,
				   "cannot mount \"%s\": another file system is mounted on %s "
				   "already. Unmount it, or run: peerfs mount %s OTHER-DIRECTORY",
				   folder, r.dir, folder);
	if (kind != ADOPT_DIR_HAS_FILES || !client_is_utf8(r.dir))
		return EXIT_DONE;
	x = adopt_aside_check(r.dir);
	if (x)
		return x;
	if (!prune_records(folder, r.dir, &r)) {
		(void)snprintf(r.folder, sizeof(r.folder), "%s", folder);
		r.move = locate_by_name(folder, &last) && strcmp(last.dir, r.dir) == 0;
		r.state = r.move ? ADOPT_STRAY : ADOPT_PLANNED;
	}
	if (r.state == ADOPT_STRAY && is_inside_folder(r.dir))
		return client_fail(
			EXIT_FAILED,
			"cannot mount \"%s\": %s has files that belong to the folder around it. "
			"Move them away, or run: peerfs mount %s OTHER-DIRECTORY",
			folder, r.dir, folder);
	x = move_aside(&r, r.state == ADOPT_STRAY ? ADOPT_STRAY_SUFFIX : ADOPT_SUFFIX);
	if (x)
		return x;
	if (adopting)
		output_warn("%s had files that are not in the folder. They were moved to %s, and "
			    "are added from there.",
			    r.dir, r.source);
	else
		say_where(&r);
	output_set_text("moved_to", r.source);
	adopt_aside_warn_cwd(&r);
	return EXIT_DONE;
}

enum exits stray_adopt(const char *folder, const char *dir)
{
	struct adopt_record r = {0};
	enum exits result = EXIT_DONE;

	while (adopt_record_next(folder, r.number, &r)) {
		/* A finished adoption that has left originals is repeated, to add what has been
		 * saved among them. */
		const bool has_ended = r.state == ADOPT_DONE && r.move && !r.has_outdated;

		if (has_ended || !adopt_record_has_source(&r))
			continue;
		const enum exits x = adoption_run(&r, dir, NULL);

		if (x && x != EXIT_PARTLY)
			return x;
		if (x)
			result = x;
	}
	return result;
}
