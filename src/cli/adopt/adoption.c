// SPDX-License-Identifier: MIT
/*
 * adoption.c - make the files of an existing directory part of a folder
 *
 * The directory is renamed, the folder is mounted in its place, and the files are copied in through
 * the mount.  The record (adopt_record.h) and the log (adopt_log.h) let a later command continue:
 *
 *	ADOPT_PLANNED	saved before the folder is created or joined, and the directory renamed
 *	ADOPT_STARTED	saved before the first entry is copied
 *	ADOPT_DONE	saved when the folder is synced and another run could do no more
 *
 * The source is not changed unless --move or --remove-originals is given.  adopt_remove.c has the
 * rules for that.  --remove-originals takes three steps, and does not change the record's state:
 *
 *	1. Copy the files that were saved among the originals since the last run.
 *	2. Wait until the folder is safe, including those files.
 *	3. Remove the originals.  This step copies nothing, so a still later save stays.
 *
 * Users need that most when the disk is full.  Step 1 may then fail, and step 3 needs no space.
 */
#include "cli/adopt/adoption.h"
#include "base/format.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/adopt/adopt_foreign.h"
#include "cli/adopt/adopt_git.h"
#include "cli/adopt/adopt_originals.h"
#include "cli/adopt/adopt_outdated.h"
#include "cli/adopt/adopt_rules.h"
#include "cli/adopt/adopt_survey.h"
#include "cli/adopt/adopt_tree.h"
#include "cli/client/catch_up.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/term/confirm.h"
#include "fuse/ignore/rules.h"
#include "mount/attach.h"
#include "os/clock.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#define SAFETY_PATIENCE_USEC 3000000
#define UPLOAD_PATIENCE_USEC 60000000 /* after late saves, plus one microsecond for each byte */
#define NOT_BEGUN ENOEXEC /* a reason to stop: there is nothing to remove yet */

enum goal { GOAL_ADOPT, GOAL_REMOVE_IF_SAFE, GOAL_REMOVE };

/* What a run borrows from its callers. */
struct setting {
	struct adopt_record *record;
	enum goal goal;
	const char *dir;
	const struct adopt_size *size;
	struct ctl *daemon;
	const json_t *folder; /* the daemon's description of it */
	const char *device;
	bool has_colleagues;
	int log;
	bool is_repeat; /* an earlier run has finished */
};

static bool is_disk_full(int error)
{
	return error == ENOSPC || error == EDQUOT;
}

static enum exits explain_stop(const struct setting *s, int error)
{
	const struct adopt_record *r = s->record;

	if (error == NOT_BEGUN)
		return client_fail(
			EXIT_PARTLY,
			"the files in %s have not been adopted yet. Run: peerfs mount %s "
			"--adopt",
			r->source, r->folder);
	if (error == ADOPT_OTHER_RULES)
		return client_fail(
			EXIT_PARTLY,
			"nothing else is copied, because the folder has other ignore rules "
			"than %s or those cannot be read. Add yours to " RULES_LOCAL
			" in the folder, delete their file in %s, then run: peerfs mount %s "
			"--adopt",
			r->source, r->source, r->folder);
	if (error == ADOPT_BAD_RULES)
		return client_fail(EXIT_PARTLY,
				   "nothing else is copied from %s. Correct the ignore file in the "
				   "folder, then run: peerfs mount %s --adopt",
				   r->source, r->folder);
	const bool full = is_disk_full(error);
	const bool ended = error == ENOTCONN || error == ECONNABORTED;
	const char *reason = error == EINTR ? "it was interrupted"
			     : full         ? "the disk is full"
			     : ended        ? "the daemon has ended"
					    : strerror(error);
	const char *advice = full                      ? "Free some space, then run"
			     : ended || error == EINTR ? "To continue, run"
						       : "Remove the cause, then run";

	return client_fail(EXIT_PARTLY,
			   "the adoption is not finished: %s. The remaining files are in %s. %s: "
			   "peerfs mount %s %s",
			   reason, r->source, advice, r->folder,
			   s->goal == GOAL_ADOPT ? "--adopt" : "--remove-originals");
}

/* The command removes nothing unless another run has found only outdated files left. */
static void explain_backup(const struct adopt_record *r, const struct adopt_job *job)
{
	const uint64_t count = job->report.outdated;

	output_say("left out %s that the folder had before, as after a restore from a backup. %s "
		   "edited, moved or deleted since, and old versions expire:",
		   format_count(count, "file", "files").text, count == 1 ? "It was" : "They were");
	adopt_outdated_print(job, false);
	output_say("To delete %s, run: peerfs mount %s --adopt && rm -rf %s",
		   count == 1 ? "it" : "them", r->folder, output_quote(r->source));
}

static void explain_outdated(const struct adopt_record *r, const struct adopt_job *job)
{
	const uint64_t superseded = job->report.superseded;

	if (!job->report.outdated)
		return;
	if (!adopt_outdated_are_used(job)) {
		explain_backup(r, job);
		return;
	}
	if (!job->copies_nothing) {
		output_say("left out %s that the folder has since edited, moved or deleted:",
			   format_count(job->report.outdated, "file", "files").text);
		adopt_outdated_print(job, false);
	}
	if (!job->move || !superseded)
		return;
	output_say("%s in %s, because no current file equals %s. Delete %s yourself if you do not "
		   "need %s%s",
		   format_count(superseded, "old version stays", "old versions stay").text,
		   r->source, superseded == 1 ? "it" : "them", superseded == 1 ? "it" : "them",
		   superseded == 1 ? "it" : "them", job->copies_nothing ? ":" : ".");
	if (job->copies_nothing)
		adopt_outdated_print(job, true);
}

static enum exits conclude(const struct setting *s, const struct adopt_job *job)
{
	struct adopt_record *r = s->record;
	const bool finished = !job->stopped && !adopt_report_is_unfinished(&job->report);

	adopt_report_print(&job->report, s->device, finished);
	if (is_disk_full(job->stopped) && adopt_space_explain_unfit(r, &job->unfit))
		return EXIT_PARTLY;
	if (job->stopped)
		return explain_stop(s, job->stopped);
	explain_outdated(r, job);
	if (r->keep &&
	    client_ask(s->daemon, "hold",
		       json_pack("{s:s, s:s, s:i}", "path", s->dir, "what", "keep", "value", 1), -1,
		       NULL))
		return EXIT_PARTLY;
	r->ran_to_end = true;
	if (!finished)
		return client_fail(EXIT_PARTLY,
				   "the adoption is not finished, so keep %s. Resolve the problems "
				   "listed above, then run: peerfs mount %s --adopt",
				   r->source, r->folder);
	r->state = ADOPT_DONE;
	r->keep = false;
	adopt_originals_measure(r);
	const enum err e = adopt_record_save(r);

	if (e)
		return explain_stop(s, err_errno(e));
	if (!adopt_record_has_source(r))
		(void)!ftruncate(s->log, 0);
	if (job->report.problems[ADOPT_MOUNT_POINT])
		return client_fail(EXIT_PARTLY,
				   "other file systems are not adopted. Unmount those listed above "
				   "before you remove %s.",
				   r->source);
	if (!adopt_report_is_complete(&job->report))
		return client_fail(
			EXIT_PARTLY,
			"the originals listed above stay in %s, because the folder does not "
			"have them as they are. They may be the only copies.",
			r->source);
	if (!r->move && s->is_repeat)
		output_say("all %soriginals have been adopted. To remove them once the folder is "
			   "safe, run: peerfs mount %s --remove-originals",
			   job->report.outdated ? "other " : "", r->folder);
	else if (!r->move)
		output_say("the originals stay in %s until the folder is safe and you remove them",
			   r->source);
	return EXIT_DONE;
}

/* Make the checks before the first entry is copied.  Prints nothing for EXIT_CONFLICT. */
static enum exits check_start(const struct setting *s, const struct adopt_job *job,
			      const struct adopt_size *measured)
{
	const struct adopt_record *r = s->record;
	auto_fd source = open(r->source, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (!adopt_outdated_has_git_dir(job, "") && adopt_git_differs(source, job->target.root))
		return EXIT_CONFLICT;
	if (s->size) /* the caller has done the rest */
		return EXIT_DONE;
	const enum exits x = adopt_space_check(r, r->source, measured);

	adopt_foreign_warn(r->source);
	return x ? x : adopt_foreign_offer_rules(r->source, false);
}

/* Other rules stop an adoption.  A person can have that solved; a script gets the error. */
static void offer_local_rules(const struct adopt_job *job)
{
	auto_fd source = open(job->source, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (!confirm_is_typed() || !adopt_rules_differ(source, job->target.root))
		return;
	if (!confirm_or(true, "The folder has another " RULES_SHARED ". Keep your rules for this "
			      "computer, in " RULES_LOCAL "?"))
		return;
	if (!adopt_rules_make_local(source))
		output_warn("cannot move the rules of %s/" RULES_SHARED, job->source);
}

static enum exits run_job(const struct setting *s, struct adopt_job *job)
{
	struct adopt_record *r = s->record;
	struct adopt_size measured = {0};
	int error = adopt_log_open(s->log, field_text(s->folder, "id"), &job->log);

	if (error)
		return explain_stop(s, error);
	/* A later run has less to copy, and it stops in time if the disk gets full. */
	const bool is_first = adopt_log_is_empty(job->log);

	if (is_first && adopt_target_wait_history(&job->target) == ETIMEDOUT)
		output_warn("the history of \"%s\" has not arrived, so files that were edited or "
			    "moved there are added again",
			    r->folder);
	if (is_first)
		offer_local_rules(job);
	adopt_survey(job);
	if (adopt_job_is_stopped(job))
		return explain_stop(s, job->stopped);
	if (!s->size && (is_first || job->bar.visible))
		adopt_space_measure(r->source, &measured);
	const enum exits x = is_first ? check_start(s, job, &measured) : EXIT_DONE;

	if (x)
		return x;
	error = adopt_outdated_save(job);
	if (error)
		return explain_stop(s, error);
	r->state = ADOPT_STARTED;
	r->has_outdated |= job->report.outdated > 0;
	r->superseded = job->report.superseded;
	const enum err e = adopt_record_save(r);

	if (e)
		return explain_stop(s, err_errno(e));
	job->bar.total_files = (s->size ? s->size : &measured)->files;
	job->bar.total_bytes = (s->size ? s->size : &measured)->bytes;
	adopt_tree(job);
	return conclude(s, job);
}

/* ---- removing the originals ---- */

/* Step 1.  A failure stops the job. */
static void adopt_late_saves(const struct setting *s, struct adopt_job *job)
{
	if (!adopt_job_require(job, adopt_log_open(s->log, field_text(s->folder, "id"), &job->log)))
		return;
	if (adopt_log_is_empty(job->log)) { /* check_start() has not passed */
		(void)adopt_job_require(job, NOT_BEGUN);
		return;
	}
	adopt_survey(job);
	if (!adopt_job_is_stopped(job) && adopt_job_require(job, adopt_outdated_save(job)))
		adopt_tree(job);
}

/* Step 2.  Returns false if the folder is not safe.  Any other failure stops the job. */
static bool await_safety(struct adopt_job *job)
{
	const uint64_t patience = job->report.copied ? UPLOAD_PATIENCE_USEC + job->report.bytes
						     : SAFETY_PATIENCE_USEC;
	const int error = adopt_target_wait_safe(&job->target, clock_usec() + patience);

	progress_end(&job->bar);
	if (error == ETIMEDOUT)
		return false;
	(void)adopt_job_require(job, error);
	return true;
}

/* Step 3.  A failure stops the job. */
static void remove_placed(const struct setting *s, struct adopt_job *job)
{
	adopt_log_close(job->log);
	job->log = NULL;
	if (!adopt_job_require(job, adopt_log_load(s->log, field_text(s->folder, "id"), &job->log)))
		return;
	if (!job->outdated) /* The disk was too full for step 1. */
		adopt_survey(job);
	job->move = job->copies_nothing = true;
	job->bar.files = job->bar.bytes = 0;
	adopt_tree(job);
}

static enum exits conclude_removal(const struct setting *s, const struct adopt_job *job)
{
	struct adopt_record *r = s->record;
	const bool finished = !job->stopped && !adopt_report_is_unfinished(&job->report);

	adopt_report_print(&job->report, s->device, finished);
	if (!adopt_record_has_source(r)) {
		(void)!ftruncate(s->log, 0);
		return EXIT_DONE;
	}
	adopt_originals_measure(r);
	r->has_outdated |= job->report.outdated > 0;
	if (finished) /* Another removal would leave the same files. */
		r->superseded = r->files;
	else if (!job->stopped)
		r->superseded = job->report.superseded;
	(void)!adopt_record_save(r); /* the state has not changed, and the disk may be full */
	if (job->stopped)
		return explain_stop(s, job->stopped);
	explain_outdated(r, job);
	if (!finished)
		return client_fail(
			EXIT_PARTLY,
			"the files listed above stay in %s. Resolve their problems, then "
			"run: peerfs mount %s --remove-originals",
			r->source, r->folder);
	/* Old versions that were left out are no failure.  A backup has always ended with one. */
	if (job->report.superseded && adopt_report_is_complete(&job->report) &&
	    !adopt_record_is_stray(r))
		return EXIT_DONE;
	return client_fail(
		EXIT_PARTLY,
		"the files listed above stay in %s, because the folder does not have them "
		"as they are. They may be the only copies.",
		r->source);
}

static enum exits run_removal(const struct setting *s, struct adopt_job *job)
{
	const struct adopt_record *r = s->record;

	job->frees_space = true;
	job->bar.label = "Checking the originals";
	job->bar.total_files = r->files;
	job->bar.total_bytes = r->bytes;
	adopt_late_saves(s, job);
	if (is_disk_full(job->stopped))
		job->stopped = 0;
	if (job->stopped || !adopt_record_has_source(r)) /* a run with --move may have ended */
		return conclude_removal(s, job);
	if (s->goal == GOAL_REMOVE_IF_SAFE && !await_safety(job)) {
		adopt_report_print(&job->report, s->device, false);
		return client_fail(
			EXIT_REFUSED,
			"the originals stay in %s, because the folder is not safe. To see "
			"what it needs, run: peerfs status %s",
			r->source, r->folder);
	}
	if (!adopt_job_is_stopped(job))
		remove_placed(s, job);
	return conclude_removal(s, job);
}

/* ---- starting a run ---- */

static enum exits run_in_mount(const struct setting *s)
{
	const struct adopt_record *r = s->record;
	auto_fd root = open(s->dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct statfs type;

	if (root < 0 || fstatfs(root, &type) < 0)
		return explain_stop(s, errno);
	if (type.f_type != FUSE_SUPER_MAGIC || strcmp(field_text(s->folder, "mount"), s->dir) != 0)
		return explain_stop(s, ENOTCONN);
	struct adopt_job *job = adopt_job_new(r->source);

	if (!job)
		return explain_stop(s, ENOMEM);
	job->io.is_into_folder = true;
	job->move = r->move;
	job->has_colleagues = s->has_colleagues;
	job->root = r->new_folder              ? ADOPT_ROOT_NEW
		    : adopt_record_is_stray(r) ? ADOPT_ROOT_MOUNT_POINT
					       : ADOPT_ROOT_EXISTING;
	job->target.dir = s->dir;
	job->target.root = root;
	job->target.folder = r->folder;
	job->target.daemon = s->daemon;
	job->target.device = s->device;
	const enum exits x = s->goal == GOAL_ADOPT ? run_job(s, job) : run_removal(s, job);

	adopt_job_free(job);
	return x;
}

static bool has_colleagues(const json_t *status, const char *name)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		if (field_is(folder, "name", name))
			return field_flag(folder, "has_colleagues");
	}
	return false;
}

static enum exits run_connected(struct setting *s)
{
	const struct adopt_record *r = s->record;
	enum role role = ROLE_NONE;

	/* An entry that arrives after its like has been copied would become a conflict. */
	const bool may_merge = s->goal == GOAL_ADOPT && !r->new_folder;
	const enum exits behind = may_merge ? catch_up(s->daemon, r->folder) : EXIT_DONE;

	if (behind)
		return explain_stop(s, behind == EXIT_NO_SPACE ? ENOSPC : EHOSTUNREACH);
	/* A full status would examine the files of all folders. */
	json_auto_t *status = client_peek(s->daemon, "status", json_pack("{s:b}", "quick", true));
	json_auto_t *folder =
		client_peek(s->daemon, "folder", json_pack("{s:s}", "name", r->folder));
	enum exits x;

	s->folder = folder;
	s->device = field_text(status, "name");
	s->has_colleagues = has_colleagues(status, r->folder);
	if (!status || !folder)
		x = explain_stop(s, ENOTCONN);
	else if (!role_parse(field_text(folder, "role"), &role) || role < ROLE_WRITER)
		x = client_fail(EXIT_REFUSED,
				"cannot add the files in %s to \"%s\": this computer may not write "
				"to it. On an admin's computer, run: peerfs role %s writer",
				r->source, r->folder, output_quote(s->device));
	else
		x = run_in_mount(s);
	return x;
}

/* The root cannot get another name.  Only a mounted folder could be compared with it, so put the
 * directory back in its place. */
static enum exits refuse_repository(const struct adopt_record *r, const char *dir,
				    const struct paths *p)
{
	char key[CONF_TEXT], why[CONF_WHY];
	const bool is_back = !adopt_record_is_stray(r) && strcmp(dir, r->dir) == 0 &&
			     !mount_detach(dir, true, why, sizeof(why)) &&
			     rename(r->source, dir) == 0 && dirsync_parent(dir) == 0;

	if (is_back) {
		(void)snprintf(key, sizeof(key), "folder.%s.mount", r->folder);
		(void)!conf_set(p->config, key, NULL, why, sizeof(why));
		(void)mount_state_save(p, r->folder,
				       &(struct mount_state){.origin = MOUNT_UNWANTED});
		adopt_record_delete(r);
	}
	return client_fail(
		EXIT_CONFLICT,
		"nothing was adopted: the directory and the folder are git repositories with "
		"different "
		"refs or HEAD. Your files are unchanged in %s. Mount the folder elsewhere, and "
		"fetch your commits into it with git: peerfs mount %s DIR",
		is_back ? dir : r->source, r->folder);
}

/* Lock the log, connect to the daemon, and run.  s has only the record, goal, dir and size. */
static enum exits run(struct setting *s)
{
	const struct adopt_record *r = s->record;
	auto_fd log = adopt_record_open_log(r);
	struct paths p;
	struct ctl c;

	if (log < 0 && errno == EAGAIN)
		return client_fail(EXIT_FAILED,
				   "another command is adopting %s. Wait for it to end.",
				   r->source);
	if (log < 0)
		return explain_stop(s, errno);
	enum exits x = client_paths(&p);

	if (!x)
		x = client_connect(&p, false, &c);
	if (x)
		return x;
	x = run_connected(&(struct setting){.record = s->record,
					    .goal = s->goal,
					    .dir = s->dir,
					    .size = s->size,
					    .daemon = &c,
					    .log = log,
					    .is_repeat = r->state == ADOPT_DONE});
	ctl_close(&c);
	return x == EXIT_CONFLICT ? refuse_repository(r, s->dir, &p) : x;
}

enum exits adoption_run(struct adopt_record *r, const char *dir, const struct adopt_size *size)
{
	return run(&(struct setting){.record = r, .goal = GOAL_ADOPT, .dir = dir, .size = size});
}

enum exits adoption_remove_originals(const char *folder, const char *dir, bool force)
{
	struct adopt_record r = {0};
	enum exits result = EXIT_DONE;
	bool has_originals = false;

	while (adopt_record_next(folder, r.number, &r)) {
		if (!adopt_originals_exist(&r))
			continue;
		const enum exits x =
			run(&(struct setting){.record = &r,
					      .goal = force ? GOAL_REMOVE : GOAL_REMOVE_IF_SAFE,
					      .dir = dir});

		has_originals = true;
		result = result ? result : x;
	}
	if (!has_originals)
		output_say("\"%s\" has no originals on this computer", folder);
	return result;
}

/* ---- status ---- */

/* Return the command that continues an adoption.  The caller frees it. */
static bool has_mount_point(const struct adopt_record *r)
{
	struct located folder;

	return locate_by_name(r->folder, &folder) && folder.dir[0];
}

static json_t *resume_command(const struct adopt_record *r)
{
	if (has_mount_point(r))
		return json_sprintf("peerfs mount %s --adopt", r->folder);
	return json_sprintf("peerfs mount %s %s --adopt", r->folder, output_quote(r->dir));
}

static json_t *list_adoptions(const char *folder, bool prune)
{
	struct adopt_record r = {0};
	json_t *list = NULL;

	while (adopt_record_next(folder, r.number, &r)) {
		const bool moved = adopt_record_has_source(&r);
		const bool waiting = !moved && r.state == ADOPT_PLANNED &&
				     adopt_aside_inspect(r.dir) == ADOPT_DIR_HAS_FILES;

		if (prune && r.state == ADOPT_DONE && !moved && !r.move &&
		    adopt_aside_inspect(r.dir) == ADOPT_DIR_FOLDER)
			adopt_record_delete(&r); /* the user has removed the originals */
		if (r.state == ADOPT_DONE || (!moved && !waiting))
			continue;
		const char *state = adopt_record_is_running(&r) ? "running"
				    : r.state == ADOPT_STRAY    ? "stray"
								: "unfinished";

		if (!list)
			list = json_array();
		(void)json_array_append_new(list, json_pack("{s:s, s:s, s:o, s:s*}", "state", state,
							    "source", moved ? r.source : r.dir,
							    "command", resume_command(&r), "place",
							    has_mount_point(&r) ? NULL : r.dir));
	}
	return list;
}

json_t *adoption_status(const char *folder)
{
	return list_adoptions(folder, true);
}

json_t *adoption_peek(const char *folder)
{
	return list_adoptions(folder, false);
}
