// SPDX-License-Identifier: MIT
/*
 * adopt_tree.c - copy or move a whole tree into the target of a job
 *
 * The first pass works in batches: it prepares the copies, syncs the log, gives the copies their
 * names and, with --move, removes the originals.  The second pass lists the originals that have
 * changed or appeared meanwhile and, with --move, removes the empty directories.
 *
 * An outdated file is not copied.  If the folder has an equal file at another path, that one counts
 * as its copy: it gets its contents from the original, and adopt_remove.c verifies it.
 *
 * A live source may never stop changing, so it gets no second pass.  Instead the first pass is
 * repeated, to add the entries that a rename took to a place that the walk had passed.
 */
#include "cli/adopt/adopt_tree.h"
#include "base/text.h"
#include "cli/adopt/adopt_batch.h"
#include "cli/adopt/adopt_outdated.h"
#include "cli/adopt/adopt_place.h"
#include "cli/adopt/adopt_remove.h"
#include "cli/term/output.h"
#include "codec/sqlite.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "replica/special/builddir.h"
#include <fcntl.h>
#include <sys/resource.h>

#define BATCH_FILES IMPORT_BATCH_FILES
#define BATCH_BYTES (64u << 20)
#define FDS_PER_FILE 8 /* three are needed at most; the rest is for the depth of the tree */
#define COMMIT_USEC 10000000

struct pass {
	struct adopt_job *job;
	struct adopt_dir *dir; /* being listed */
	bool rules_checked;
	bool has_project_files; /* in the batch */
	uint64_t committed_usec;
	size_t count, capacity;
	uint64_t bytes;
	struct adopt_placement batch[BATCH_FILES];
	char *paths[BATCH_FILES]; /* own the strings of the originals */
	struct adopt_removal removals[BATCH_FILES];
};

static void commit(struct adopt_job *job)
{
	if (adopt_job_require(job, adopt_target_sync(&job->target)))
		(void)adopt_job_require(job, adopt_log_commit(job->log));
}

/* Return true if another device has renamed or removed an entry since it was listed. */
static bool has_gone(const struct adopt_job *job, int error)
{
	return job->is_live && (error == ENOENT || error == ESTALE);
}

static void fail_entry(struct adopt_job *job, const struct adopt_placement *p, int error)
{
	if (error == ADOPT_OTHER_RULES) {
		if (strchr(p->original.path, '/'))
			output_warn("the folder has another %s", p->original.path);
		(void)adopt_job_require(job, error);
	} else if (!has_gone(job, error)) {
		adopt_job_fail(job, p->original.path, error);
	}
}

static void remove_originals(struct pass *s)
{
	size_t count = 0;

	for (const struct adopt_placement *p = s->batch; p < s->batch + s->count; p++) {
		if (p->item.stage != ADOPT_PLACED)
			continue;
		const int copy_dir =
			p->current_dir >= 0 ? p->current_dir : adopt_dirs_find_copy(s->job, p->dir);

		if (copy_dir < 0 && adopt_job_stop_if_fatal(s->job, errno))
			return;
		s->removals[count++] = (struct adopt_removal){.original = p->original,
							      .copy_dir = copy_dir,
							      .copy_name = p->name,
							      .is_journal = p->suffix_len > 0,
							      .created = p->item.created};
	}
	adopt_remove_batch(s->job, s->removals, count);
}

/* Apply a step to the entries that the daemon has not named, and make the log durable. */
static void log_batched(struct pass *s, int (*step)(struct adopt_job *, struct adopt_placement *))
{
	struct adopt_job *job = s->job;
	const uint64_t shown = job->bar.bytes; /* These entries have been counted. */

	for (struct adopt_placement *p = s->batch; p < s->batch + s->count; p++) {
		if (p->route != ADOPT_BATCHED || adopt_job_is_stopped(job))
			continue;
		const int error = step(job, p);

		job->bar.bytes = shown;
		if (!error) {
			job->io_errors = 0;
			continue;
		}
		p->route = ADOPT_ALONE;
		p->item.stage = ADOPT_UNSEEN;
		fail_entry(job, p, error);
	}
	(void)adopt_job_require(job, adopt_log_sync(job->log));
}

/* Entries get their names in the order of the walk, because an earlier file, such as git's index,
 * may decide whether a later one is shared. */
static void publish(struct pass *s, struct adopt_placement *p)
{
	struct adopt_job *job = s->job;

	if (p->route == ADOPT_BATCHED && !adopt_job_is_stopped(job) &&
	    !adopt_place_name_batched(job, p, (size_t)(s->batch + s->count - p))) {
		adopt_batch_end(job->batch);
		log_batched(s, adopt_place_withdraw);
	}
	if (p->item.stage != ADOPT_INTENDED)
		return;
	if (p->route != ADOPT_BATCH_NAMED && adopt_job_is_stopped(job))
		return;
	const int error = adopt_place_publish(job, p);

	if (error)
		fail_entry(job, p, error);
}

static void flush(struct pass *s)
{
	struct adopt_job *job = s->job;

	if (s->count == 0)
		return;
	log_batched(s, adopt_place_log_batched);
	for (struct adopt_placement *p = s->batch; p < s->batch + s->count; p++) {
		publish(s, p);
		adopt_place_end(p);
	}
	if (job->batch)
		adopt_batch_end(job->batch);
	if (job->move && !adopt_job_is_stopped(job))
		remove_originals(s);
	for (size_t i = 0; i < s->count; i++) {
		adopt_dirs_release(job, s->batch[i].dir);
		fdio_cleanup(&s->batch[i].current_dir);
		free(s->paths[i]);
	}
	s->count = 0;
	s->has_project_files = false;
	s->bytes = 0;
	if (!job->move && clock_usec() - s->committed_usec > COMMIT_USEC) {
		commit(job);
		s->committed_usec = clock_usec();
	}
}

/* Return true for a file that the folder may consult when a build directory is made. */
static bool is_project_file(const char *name)
{
	if (builddir_is_build_file(bytes_text(name)))
		return true;
	return text_is_one_of(bytes_text(name), ".git .gitignore exclude index");
}

static int add_to_batch(struct pass *s, const struct adopt_placement *p, uint64_t bytes)
{
	char *path = strdup(p->original.path);
	struct adopt_placement *added = &s->batch[s->count];

	if (!path)
		return ENOMEM;
	*added = *p;
	added->original.path = path;
	added->original.name = path + strlen(path) - strlen(p->original.name);
	(void)adopt_dirs_hold(p->dir);
	s->paths[s->count++] = path;
	s->bytes += bytes;
	s->has_project_files |= is_project_file(added->original.name);
	/* The ignore rules must be in effect before any other entry is created. */
	if (s->count == s->capacity || s->bytes >= BATCH_BYTES || adopt_walk_is_rules(path))
		flush(s);
	return 0;
}

/* Flush the batch, which lets the daemon seal it, and wait until the entry fits. */
static int make_room(struct pass *s, struct adopt_placement *p, uint64_t bytes)
{
	struct adopt_entry *e = &p->original;

	flush(s);
	if (adopt_job_is_stopped(s->job))
		return EINTR;
	const int error = adopt_target_wait_for_space(&s->job->target, bytes);

	if (error)
		return error;
	const mode_t type = e->st.st_mode & S_IFMT;
	const uint8_t variant = p->item.variant;

	/* Time has passed, and removing another hard link changes the ctime. */
	if (fstatat(e->dir, e->name, &e->st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno;
	p->item = adopt_log_describe(&e->st);
	p->item.variant = variant;
	return (e->st.st_mode & S_IFMT) == type ? 0 : ADOPT_CHANGED;
}

static int prepare(struct pass *s, struct adopt_placement *p, uint64_t bytes)
{
	int error = adopt_target_take_space(&s->job->target, bytes) ? 0 : make_room(s, p, bytes);

	if (error)
		return error;
	error = adopt_place_prepare(s->job, p);
	if (error != ENOSPC && error != ADOPT_CHANGED)
		return error;
	adopt_place_end(p);
	error = make_room(s, p, bytes);
	return error ? error : adopt_place_prepare(s->job, p);
}

/* Check the ignore rules between each rules file and the entries that follow it. */
static bool may_copy(struct pass *s, const struct adopt_entry *e)
{
	if (adopt_walk_is_rules(e->path)) {
		s->rules_checked = false;
		return true;
	}
	if (s->rules_checked || !e->path[0])
		return true;
	s->rules_checked = true;
	return adopt_target_has_sound_rules(&s->job->target) ||
	       adopt_job_require(s->job, ADOPT_BAD_RULES);
}

/* Once Syncthing sees its marker, it takes each missing file for a deleted one, and deletes it on
 * its other devices.  So the marker waits until the rest of its directory is on the disk.  Returns
 * true for any other entry. */
static bool may_copy_marker(struct pass *s, const struct adopt_entry *e)
{
	struct adopt_job *job = s->job;

	if (!e->path[0] || strcmp(e->name, ADOPT_SYNCTHING_MARKER) != 0)
		return true;
	if (adopt_log_get(job->log, adopt_log_path_key(e->path), NULL).stage >= ADOPT_PLACED)
		return true;
	flush(s);
	commit(job);
	if (adopt_job_is_stopped(job))
		return false;
	const struct bytes dir = {(const uint8_t *)e->path, strlen(e->path) - strlen(e->name)};

	if (!adopt_report_has_left_out(&job->report, dir))
		return true;
	adopt_report_problem(&job->report, ADOPT_LEFT_OUT, e->path,
			     "Syncthing would delete the other entries that were left out from all "
			     "its devices");
	return false;
}

/* Use an outdated file that equals the folder's file at the path current. */
static int use_outdated(struct pass *s, const struct adopt_entry *e, const char *current)
{
	const uint64_t bytes = adopt_file_data_bytes(&e->st);
	struct adopt_job *job = s->job;
	struct adopt_placement p;
	int error = adopt_place_outdated(job, s->dir, e, current, &p);

	if (!error && !job->copies_nothing && !adopt_target_take_space(&job->target, bytes))
		error = make_room(s, &p, bytes);
	p.item.stage = ADOPT_PLACED; /* make_room() describes it again */
	if (!error)
		error = job->move ? add_to_batch(s, &p, bytes) : adopt_place_seed(job, &p);
	if (error || !job->move)
		fdio_cleanup(&p.current_dir);
	return error == ENOSPC && !job->move ? 0 : error; /* Seeding only saves a download. */
}

static void pass_outdated(struct pass *s, const struct adopt_entry *e)
{
	struct adopt_job *job = s->job;
	const char *current = adopt_outdated_current(job, e->path);
	/* Without a removal, the file would only fill the cache. */
	const bool is_wanted = adopt_outdated_are_used(job) && (job->move || !job->frees_space);
	const int error = current && is_wanted ? use_outdated(s, e, current) : 0;

	if (error)
		adopt_job_fail(job, e->path, error);
	job->bar.bytes += adopt_file_data_bytes(&e->st);
	job->bar.files++;
	progress_draw(&job->bar);
}

/* Return true for an entry that has appeared or changed in an outdated directory since the survey.
 * It may need the whole directory, so the second pass lists it for the next run. */
static bool has_missed_survey(const struct pass *s, const struct adopt_entry *e)
{
	return s->dir && s->dir->is_outdated &&
	       !adopt_outdated_is(s->job, e->path, VERDICT_FOLLOWS);
}

static void adopt_file(void *arg, const struct adopt_entry *e)
{
	struct pass *s = arg;
	struct adopt_job *job = s->job;
	const uint64_t shown = job->bar.bytes;
	struct adopt_placement p;

	if (!may_copy(s, e))
		return;
	if (adopt_outdated_has(job, e)) {
		pass_outdated(s, e);
		return;
	}
	if (has_missed_survey(s, e))
		return;
	if (!may_copy_marker(s, e))
		return;
	if (sqlite_kind_of(bytes_text(e->name), NULL)) /* its database must have its name first */
		flush(s);
	int error = adopt_place_start(job, s->dir, e, &p);
	const bool is_new = p.item.stage != ADOPT_PLACED;
	const uint64_t bytes = is_new ? adopt_place_bytes(job, &p)
				      : adopt_file_data_bytes(&e->st) / MAX(e->st.st_nlink, 1);

	if (!error && is_new && job->copies_nothing)
		error = ADOPT_NOT_PLACED;
	if (!error && is_new)
		error = prepare(s, &p, bytes);
	if ((error == ENOSPC || error == EDQUOT) && !job->stopped) {
		job->unfit.bytes = bytes;
		(void)snprintf(job->unfit.path, sizeof(job->unfit.path), "%s", e->path);
	}
	if (!error && (job->move || p.item.stage == ADOPT_INTENDED))
		error = add_to_batch(s, &p, bytes);
	if (error) {
		adopt_place_end(&p);
		fail_entry(job, &p, error);
	} else {
		job->io_errors = 0;
	}
	job->bar.bytes = shown + bytes;
	job->bar.files++;
	progress_draw(&job->bar);
}

static bool is_placed_dir(const struct adopt_job *job, const struct adopt_entry *e)
{
	const struct adopt_item item = adopt_log_get(job->log, adopt_log_path_key(e->path), NULL);

	return item.stage >= ADOPT_PLACED && S_ISDIR(item.mode);
}

static bool enter_dir(void *arg, const struct adopt_entry *e)
{
	struct pass *s = arg;
	const bool is_outdated = adopt_outdated_has(s->job, e);

	if (!is_outdated && has_missed_survey(s, e))
		return false;
	if (!is_outdated && s->job->copies_nothing && !is_placed_dir(s->job, e)) {
		adopt_job_fail(s->job, e->path, ADOPT_NOT_PLACED);
		return false;
	}
	if (!is_outdated && !may_copy_marker(s, e))
		return false;
	if (s->has_project_files && builddir_name_of(bytes_text(e->name)) != BUILDDIR_NAME_NONE &&
	    !builddir_first_in(bytes_text(e->path)))
		flush(s);
	struct adopt_dir *dir = may_copy(s, e) ? adopt_dirs_enter(s->job, s->dir, e) : NULL;

	if (dir)
		s->dir = dir;
	return dir != NULL;
}

static void leave_dir(void *arg, const struct adopt_entry *e)
{
	struct pass *s = arg;
	struct adopt_dir *dir = s->dir;

	(void)e;
	s->dir = dir->parent;
	adopt_dirs_release(s->job, dir);
}

static void skip(void *arg, const char *path, int error)
{
	struct pass *s = arg;

	if (path[0] && has_gone(s->job, error))
		return;
	if (error == EXDEV)
		adopt_report_problem(&s->job->report, ADOPT_MOUNT_POINT, path,
				     "another file system is mounted on it");
	else /* an error of the source says nothing about the target */
		adopt_report_problem(&s->job->report, ADOPT_LEFT_OUT, path, "%s", strerror(error));
	if (s->job->target.folder && adopt_walk_is_rules(path))
		(void)adopt_job_require(s->job, ADOPT_OTHER_RULES);
}

static bool should_stop(void *arg)
{
	const struct pass *s = arg;

	return adopt_job_is_stopped(s->job);
}

/* ---- the second pass ---- */

static void check_file(void *arg, const struct adopt_entry *e)
{
	struct adopt_job *job = ((struct pass *)arg)->job;
	const struct adopt_item item = adopt_log_get(job->log, adopt_log_path_key(e->path), NULL);

	if (adopt_report_has_problem(&job->report, e->path) || adopt_outdated_has(job, e))
		return;
	if (job->move || item.stage != ADOPT_PLACED ||
	    !adopt_file_is_unchanged(&job->io, e->dir, e->name, &e->st, &item))
		adopt_report_problem(&job->report, ADOPT_LEFT_OUT, e->path,
				     "it was created or changed while files were being copied");
}

static bool check_dir(void *arg, const struct adopt_entry *e)
{
	struct adopt_job *job = ((struct pass *)arg)->job;

	if (is_placed_dir(job, e))
		return true;
	if (adopt_outdated_has(job, e))
		return true;
	adopt_report_problem(&job->report, ADOPT_LEFT_OUT, e->path,
			     "it was created while files were being copied");
	return false;
}

static void remove_dir(void *arg, const struct adopt_entry *e)
{
	struct adopt_job *job = ((struct pass *)arg)->job;
	const struct adopt_item item = adopt_log_get(job->log, adopt_log_path_key(e->path), NULL);

	if (!job->move)
		return;
	adopt_remove_restore_dir(e->fd, item.mode);
	if (job->keep_source && !e->path[0])
		return;
	if (adopt_outdated_keeps_dir(job, e->path))
		return;
	if (!adopt_job_is_stopped(job) && !adopt_report_has_problem(&job->report, e->path))
		adopt_remove_dir(job, e);
}

static size_t batch_capacity(void)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) < 0)
		return 1;
	return (size_t)MAX(MIN(files.rlim_cur / FDS_PER_FILE, BATCH_FILES), 1);
}

void adopt_tree(struct adopt_job *job)
{
	struct pass *s = calloc(1, sizeof(*s));
	const struct adopt_visitor first = {s, enter_dir, leave_dir, adopt_file, skip, should_stop};
	const struct adopt_visitor second = {s,          check_dir, remove_dir,
					     check_file, skip,      should_stop};

	if (!s) {
		job->stopped = ENOMEM;
		return;
	}
	s->job = job;
	s->capacity = batch_capacity();
	s->committed_usec = clock_usec();
	if (job->target.folder && !job->is_live)
		job->batch = adopt_batch_new();
	adopt_walk(job->source, &first);
	flush(s);
	adopt_batch_free(job->batch);
	job->batch = NULL;
	if (job->is_live && !adopt_job_is_stopped(job) && adopt_report_is_complete(&job->report)) {
		job->bar.files = job->bar.bytes = 0;
		adopt_walk(job->source, &first);
		flush(s);
	}
	commit(job);
	if (!job->is_live && !adopt_job_is_stopped(job))
		adopt_walk(job->source, &second);
	progress_end(&job->bar);
	free(s);
}
