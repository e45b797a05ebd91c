// SPDX-License-Identifier: MIT
/* mounting.c - mount one folder or all of them */
#include "cli/mounts/mounting.h"
#include "cli/adopt/adoption.h"
#include "cli/adopt/stray.h"
#include "cli/client/point.h"
#include "cli/mounts/idle_mount.h"
#include "cli/mounts/late_disk.h"
#include "cli/mounts/offer_hook.h"
#include "cli/mounts/volume.h"
#include "cli/term/output.h"
#include "codec/member.h"
#include "mount/attach.h"
#include "os/clock.h"
#include "os/field.h"
#include <poll.h>

#define RELEASE_USEC 3000000 /* for the daemon to notice an unmount */
#define RELEASE_POLL_MS 5

/* One folder that is being mounted. */
struct job {
	const struct paths *paths;
	struct ctl *ctl;
	const char *name;
	char dir[PATHS_MAX]; /* where to mount it */
	bool clear_dir; /* files in dir are moved aside */
	bool adopt; /* and this command adds them to the folder */
	struct mount_state state; /* to save */
	bool by_mount; /* mount(8) is running this command */
};

enum exits mounting_change(const char *dir, const char *options)
{
	char text[POINT_TEXT];

	if (mount_change(dir, options, text, sizeof(text)))
		return client_fail(EXIT_FAILED, "%s", text);
	return EXIT_DONE;
}

/* Wait until the daemon has released a mount that is no longer in the mount table.  The kernel
 * tells the daemon only after umount(2) has returned, and never while a file is open. */
static enum exits wait_released(const struct job *job, const char *old_dir)
{
	const uint64_t deadline = clock_usec() + RELEASE_USEC;

	do {
		json_t *folder =
			client_peek(job->ctl, "folder", json_pack("{s:s}", "name", job->name));
		const bool released = !field_text(folder, "mount")[0];

		json_decref(folder);
		if (released)
			return EXIT_DONE;
		(void)poll(NULL, 0, RELEASE_POLL_MS);
	} while (clock_usec() < deadline);
	if (job->state.origin == MOUNT_REQUESTED && volume_end(job->ctl, job->name, old_dir))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "cannot mount \"%s\": its earlier mount on %s is detached but still in "
			   "use, or is in another mount namespace. Stop the programs or containers "
			   "that use it, then run: peerfs mount %s",
			   job->name, old_dir, job->name);
}

/* Move the files out of the bare mount point, which a dead mount may be covering. */
static enum exits clear_mount_point(const struct job *job)
{
	const struct attach_options options = {0};
	char text[POINT_TEXT];

	if (mount_check_system(&options, text, sizeof(text)))
		return client_fail(EXIT_FAILED, "%s", text);
	if (mount_is_dead(job->dir) && mount_detach(job->dir, true, text, sizeof(text)))
		return client_fail(EXIT_FAILED, "%s", text);
	if (mount_check_dir(job->dir, text, sizeof(text)) != ERR_NOTEMPTY)
		return EXIT_DONE;
	return stray_move_aside(job->name, job->dir, job->adopt);
}

/* Take down the folder's mount on old_dir, if it has one, and wait for the daemon to notice. */
static enum exits release(const struct job *job, const char *old_dir)
{
	char text[POINT_TEXT];

	if (!old_dir[0])
		return EXIT_DONE;
	if (volume_check(old_dir))
		return EXIT_FAILED;
	const enum err e = mount_connection(old_dir)
				   ? mount_detach(old_dir, false, text, sizeof(text))
				   : ERR_OK;

	if (e &&
	    !(e == ERR_BUSY && job->by_mount && idle_mount_release(job->ctl, job->name, old_dir)))
		return client_fail(EXIT_FAILED, "%s", text);
	return wait_released(job, old_dir);
}

/* Mount the folder in place of its mount on old_dir, which may be "".  A new mount point is checked
 * first, so that a refusal leaves the old mount alone. */
static enum exits attach(const struct job *job, const char *old_dir)
{
	const bool same_place = strcmp(old_dir, job->dir) == 0;
	char dir[PATHS_MAX];
	bool made = false;
	enum exits x = same_place ? release(job, old_dir) : EXIT_DONE;

	if (!x && job->clear_dir)
		x = clear_mount_point(job);
	if (!x)
		x = point_prepare(job->dir, dir, &made);
	if (x)
		return x;
	x = same_place ? EXIT_DONE : release(job, old_dir);
	if (!x)
		x = point_attach_as(job->ctl, job->paths, job->name, dir, &job->state);
	if (x) {
		point_unmake(dir, made);
		return x;
	}
	/* The remaining options need a remount, which only root may do. */
	return geteuid() == 0 ? mounting_change(dir, job->state.options) : EXIT_DONE;
}

static bool is_helper(const json_t *folder)
{
	return strcmp(field_text(folder, "role"), role_text(ROLE_HELPER)) == 0;
}

static bool is_mounted(const json_t *folder)
{
	const char *dir = field_text(folder, "mount");

	return dir[0] && mount_connection(dir);
}

/* ---- one folder ---- */

static enum exits choose_dir(struct job *job, const json_t *folder, const struct mount_request *r)
{
	const char *last = field_text(folder, "last_mount");
	const char *dir = r->dir ? r->dir : is_mounted(folder) ? field_text(folder, "mount") : last;

	if (!dir[0] && !r->dir)
		return client_fail(EXIT_USAGE,
				   "\"%s\" has no mount point yet. Run: peerfs mount %s DIR",
				   r->name, r->name);
	const enum exits x = client_absolute(dir, job->dir);

	/* Any other directory may have been named by mistake, and its files are left alone. */
	job->clear_dir = r->adopt || !r->dir || strcmp(job->dir, last) == 0;
	return x;
}

static enum exits mount_folder(struct job *job, const json_t *folder, const struct mount_request *r)
{
	const struct mount_state old = mount_state_load(job->paths, job->name);
	const char *now = field_text(folder, "mount");
	const bool mounted = is_mounted(folder), same_place = strcmp(now, job->dir) == 0;
	const bool same_options = !r->options || strcmp(r->options, old.options) == 0;
	char text[POINT_TEXT];

	if (mounted && same_place && r->removes_originals)
		return EXIT_DONE;
	if (mounted && same_place && same_options &&
	    (old.origin == MOUNT_RESTORED || r->adopt || r->options)) {
		job->state = old;
		job->state.origin = MOUNT_REQUESTED;
		(void)mount_state_save(job->paths, job->name, &job->state);
		if (!r->options)
			output_say("\"%s\" is already mounted on %s", job->name, now);
		return EXIT_DONE;
	}
	if (!mounted || old.origin == MOUNT_RESTORED) {
		const enum exits x = attach(job, now);

		if (!x && !job->by_mount)
			output_say("mounted \"%s\" on %s", job->name, job->dir);
		return x;
	}
	if (!r->options || same_place)
		return client_fail(EXIT_FAILED,
				   "cannot mount \"%s\": it is already mounted on %s%s. First run: "
				   "peerfs umount %s",
				   job->name, now,
				   same_place && r->options ? " with other options" : "",
				   job->name);
	/* mount(8) expects a file system that is mounted twice to appear in both places. */
	if (mount_again(now, job->dir, r->options, text, sizeof(text)))
		return client_fail(EXIT_FAILED, "%s", text);
	return EXIT_DONE;
}

static enum exits mount_requested(struct job *job, const struct mount_request *r)
{
	json_t *folder;
	enum exits x =
		client_ask(job->ctl, "folder", json_pack("{s:s}", "name", r->name), -1, &folder);

	if (x)
		return x;
	if (is_helper(folder))
		x = client_fail(EXIT_REFUSED,
				"cannot mount \"%s\": this computer is a helper, which cannot read "
				"the files",
				r->name);
	else if (r->adopt && strcmp(field_text(folder, "role"), role_text(ROLE_READER)) == 0)
		x = client_fail(EXIT_REFUSED,
				"cannot add files to \"%s\": this computer is a reader. On an "
				"admin's computer, run: peerfs role DEVICE writer",
				r->name);
	if (!x)
		x = choose_dir(job, folder, r);
	if (!x)
		x = mount_folder(job, folder, r);
	json_decref(folder);
	return x;
}

static enum exits mount_locked(struct job *job, const struct mount_request *r)
{
	auto_lock lock = mount_state_lock(job->paths);
	enum exits x = late_disk_open_stores(job->paths);

	if (!x)
		x = client_connect(job->paths, false, job->ctl);
	if (x)
		return x;
	x = mount_requested(job, r);
	ctl_close(job->ctl);
	return x;
}

enum exits mounting_mount(const struct paths *p, const struct mount_request *request)
{
	struct ctl ctl;
	struct job job = {.paths = p,
			  .ctl = &ctl,
			  .name = request->name,
			  .adopt = request->adopt,
			  .by_mount = request->options != NULL};

	if (request->options && strlen(request->options) >= sizeof(job.state.options))
		return client_fail(EXIT_USAGE, "the list of mount options is too long");
	(void)snprintf(job.state.options, sizeof(job.state.options), "%s",
		       request->options ? request->options : "");
	const enum exits x = mount_locked(&job, request);

	if (x)
		return x;
	output_set_text("folder", job.name);
	output_set_text("mount", job.dir);
	if (request->removes_originals)
		return adoption_remove_originals(job.name, job.dir, request->force);
	return request->adopt ? stray_adopt(job.name, job.dir) : EXIT_DONE;
}

/* ---- all folders ---- */

struct outcome {
	json_t *mounted; /* {"name", "mount"} of each selected folder that is mounted now */
	json_t *failed; /* names */
};

static bool is_selected(const struct mount_selection *s, const char *name)
{
	return !(s->except && strcmp(s->except, name) == 0) &&
	       (!s->only || json_object_get(s->only, name));
}

static enum exits restore_folder(struct job *job, const json_t *folder, bool quiet)
{
	if (is_mounted(folder)) {
		(void)snprintf(job->dir, sizeof(job->dir), "%s", field_text(folder, "mount"));
		return EXIT_DONE;
	}
	const char *last = field_text(folder, "last_mount");
	const bool waits = late_disk_is_absent(job->state.disk) && access(last, F_OK) < 0;
	const bool was_waiting = job->state.origin == MOUNT_WAITING;

	job->state.origin = waits ? MOUNT_WAITING : MOUNT_RESTORED;
	if (waits != was_waiting)
		(void)mount_state_save(job->paths, job->name, &job->state);
	if (waits) {
		output_warn("cannot mount \"%s\" yet: %s is on a disk that is not mounted. The "
			    "folder comes up when the disk is mounted on %s.",
			    job->name, last, job->state.disk);
		return EXIT_FAILED;
	}
	enum exits x = client_absolute(last, job->dir);

	if (!x)
		x = attach(job, field_text(folder, "mount"));
	if (x)
		output_warn("\"%s\" is not mounted. When the cause is fixed, run: peerfs mount %s",
			    job->name, job->name);
	else if (!quiet)
		output_say("mounted \"%s\" on %s", job->name, job->dir);
	return x;
}

/* A folder that is mounted inside another comes after it.  Of two with the same mount point, the
 * one that was last mounted there comes first. */
static size_t rank(const struct paths *p, const json_t *folder)
{
	return 2 * strlen(field_text(folder, "last_mount")) +
	       (mount_state_load(p, field_text(folder, "name")).origin == MOUNT_UNWANTED);
}

/* Remove and return the folder to mount next. */
static json_t *take_next(const struct paths *p, json_t *folders)
{
	size_t best = 0, best_rank = SIZE_MAX;

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const size_t own = rank(p, json_array_get(folders, i));

		if (own < best_rank) {
			best = i;
			best_rank = own;
		}
	}
	json_t *folder = json_incref(json_array_get(folders, best));

	(void)json_array_remove(folders, best);
	return folder;
}

/* Leave out the folder whose mount point this command needs for another. */
static void drop_reserved(json_t *folders)
{
	for (size_t i = json_array_size(folders); i-- > 0;)
		if (point_is_reserved(field_text(json_array_get(folders, i), "last_mount")))
			(void)json_array_remove(folders, i);
}

static void restore_open_folders(const struct paths *p, struct ctl *ctl, json_t *folders,
				 const struct mount_selection *s, const struct outcome *outcome)
{
	if (s->spare_reserved)
		drop_reserved(folders);
	for (json_t *folder; (folder = take_next(p, folders)); json_decref(folder)) {
		const char *name = field_text(folder, "name");
		struct job job = {p, ctl, name, .adopt = s->adopt,
				  .state = mount_state_load(p, name)};

		/* Without a record, the user may have unmounted it and reused the directory. */
		job.clear_dir = job.state.is_recorded || s->unmounted_too;
		if (!is_selected(s, name) || is_helper(folder) ||
		    !field_text(folder, "last_mount")[0] ||
		    (job.state.origin == MOUNT_UNWANTED && !s->unmounted_too))
			continue;
		if (restore_folder(&job, folder, s->quiet))
			(void)json_array_append_new(outcome->failed, json_string(name));
		else
			(void)json_array_append_new(
				outcome->mounted,
				json_pack("{s:s, s:s}", "name", name, "mount", job.dir));
	}
}

static void report_unopened(const json_t *status, const struct mount_selection *s,
			    const struct outcome *outcome)
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		if (s->omits_unopened || !is_selected(s, field_text(folder, "name")))
			continue;
		output_warn("%s", field_text(folder, "text"));
		(void)json_array_append(outcome->failed, json_object_get(folder, "name"));
	}
}

static enum exits restore_locked(const struct paths *p, const struct mount_selection *s,
				 const struct outcome *outcome)
{
	auto_lock lock = mount_state_lock(p);
	json_t *status;
	struct ctl ctl;

	(void)late_disk_open_stores(p); /* on failure they are reported as unopened */
	enum exits x = client_connect(p, false, &ctl);

	if (x)
		return x;
	x = client_ask(&ctl, "status", json_pack("{s:b}", "quick", true), -1, &status);
	if (!x) {
		restore_open_folders(p, &ctl, json_object_get(status, "folders"), s, outcome);
		report_unopened(status, s, outcome);
		json_decref(status);
	}
	ctl_close(&ctl);
	return x;
}

static enum exits adopt_all(const json_t *mounted)
{
	enum exits x = EXIT_DONE;
	json_t *folder;
	size_t i;

	json_array_foreach(mounted, i, folder)
	{
		if (stray_adopt(field_text(folder, "name"), field_text(folder, "mount")))
			x = EXIT_PARTLY;
	}
	return x;
}

enum exits mounting_restore(const struct paths *p, const struct mount_selection *selection)
{
	const struct outcome outcome = {json_array(), json_array()};
	enum exits x = restore_locked(p, selection, &outcome);

	if (!x && !selection->only) {
		late_disk_watch(p);
		offer_hook_start(p);
	}
	if (!x && selection->adopt)
		x = adopt_all(outcome.mounted);
	if (!x && json_array_size(outcome.failed))
		x = EXIT_PARTLY;
	if (!selection->quiet) {
		output_set("mounted", json_incref(outcome.mounted));
		output_set("not_mounted", json_incref(outcome.failed));
	}
	json_decref(outcome.mounted);
	json_decref(outcome.failed);
	return x;
}
