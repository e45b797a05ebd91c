// SPDX-License-Identifier: MIT
/* leaving.c - leave a folder and remove it from this device */
#include "cli/members/leave/leaving.h"
#include "base/format.h"
#include "bucket/s3_process.h"
#include "bucket/s3_settings.h"
#include "cli/adopt/plain_copy.h"
#include "cli/adopt/remains.h"
#include "cli/client/catch_up.h"
#include "cli/client/client.h"
#include "cli/client/exchange_client.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/client/point.h"
#include "cli/client/stop_keeping.h"
#include "cli/client/waiting.h"
#include "cli/companions/companions.h"
#include "cli/companions/supervisor.h"
#include "cli/members/full_copy.h"
#include "cli/members/invite/leftovers.h"
#include "cli/members/leave/last_copies.h"
#include "cli/members/leave/leave_ignored.h"
#include "cli/members/store_place.h"
#include "cli/mounts/mounting.h"
#include "cli/mounts/volume.h"
#include "cli/status/bucket_facts.h"
#include "cli/status/show.h"
#include "cli/status/show_personal.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "daemon/unopened.h"
#include "mount/attach.h"
#include "os/field.h"
#include "store/index_place.h"
#include <fcntl.h>
#include <libgen.h>
#include <sys/file.h>

struct departure {
	const char *folder;
	bool force, keep_files;
	bool can_stop_keeping; /* the daemon then answers "is_keeper" instead of refusing */
	bool deletes_ignored; /* the user has agreed to that, as of edit_mark */
	uint64_t edit_mark; /* from the daemon's first check, or 0 */
};

static enum exits unmount(const char *folder, bool lazy)
{
	char why[512];
	const char *dir = "";
	json_t *answer;
	enum exits x = client_once(false, "folder", json_pack("{s:s}", "name", folder), &answer);

	if (x)
		return x;
	(void)json_unpack(answer, "{s:s}", "mount", &dir);
	/* The daemon could not close a folder that a container still has. */
	if (dir[0] && !lazy && volume_check(dir)) {
		json_decref(answer);
		return EXIT_FAILED;
	}
	const enum err e = dir[0] ? mount_detach(dir, lazy, why, sizeof(why)) : ERR_OK;

	if (e == ERR_INVAL && !lazy) /* It is unmounted, but the kernel has not told the daemon. */
		x = client_once(false, "end_mount", json_pack("{s:s}", "name", folder), NULL);
	else if (e && e != ERR_INVAL)
		x = client_fail(EXIT_FAILED, "%s", why);
	json_decref(answer);
	return x;
}

static enum exits forget_mount_point(const char *folder)
{
	char key[CONF_TEXT], why[CONF_WHY];
	struct located old;
	const bool is_known = locate_by_name(folder, &old);
	struct paths p;

	if (client_paths(&p))
		return EXIT_PARTLY;
	(void)snprintf(key, sizeof(key), "folder.%s.mount", folder);
	if (conf_set(p.config, key, NULL, why, sizeof(why)))
		return client_fail(EXIT_PARTLY, "%s", why);
	if (is_known)
		point_release(old.dir);
	return EXIT_DONE;
}

static enum exits ask_to_leave(const struct departure *d, bool check, json_t **ret)
{
	struct progress bar = progress_start(NULL);
	json_t *answer = NULL;

	do {
		json_decref(answer);
		const enum exits x = client_once(
			check, "leave",
			json_pack("{s:s, s:b, s:b, s:b, s:b, s:b, s:I, s:I}", "name", d->folder,
				  "deletes_ignored", d->deletes_ignored, "can_stop_keeping",
				  d->can_stop_keeping, "check", check, "force", d->force,
				  "keep_files", d->keep_files, "edit_mark",
				  (json_int_t)d->edit_mark, "ticket", last_copies_ticket()),
			&answer);

		if (x)
			return x;
	} while (last_copies_is_pending(answer, &bar));
	if (ret)
		*ret = answer;
	else
		json_decref(answer);
	return EXIT_DONE;
}

/* Leave the folder.  Its peerfs-s3 is stopped first, because it is found through the store. */
static enum exits leave_with_bucket(const struct departure *d, const char *dir, json_t **ret)
{
	char why[S3_SETTINGS_WHY], url[S3_SETTINGS_URL_MAX] = "the bucket";
	struct s3_settings settings;
	static struct paths p; /* too large for the stack */
	enum exits x = client_paths(&p);

	if (x)
		return x;
	auto_lock lock = companions_lock(&p);

	if (!s3_settings_load(dir, &settings, why)) {
		s3_settings_url(&settings, url);
		s3_settings_fini(&settings);
	}
	if (s3_process_stop(dir, why))
		return client_fail(EXIT_FAILED, "%s", why);
	x = ask_to_leave(d, false, ret);
	if (x)
		supervisor_wake_locked(&p);
	if (!x)
		output_warn("the objects in %s were not deleted. Delete them with an S3 client "
			    "only if no other computer uses them or will take them over.",
			    url);
	return x;
}

/* Without the store, the daemon's sandbox does not include an index on another disk. */
static enum exits leave(const struct departure *d, json_t **ret)
{
	static struct paths p; /* too large for the stack */
	char dir[PATHS_MAX], index[PATHS_MAX];
	const bool has_index = !client_paths(&p) && unopened_index_dir(&p, d->folder, index);
	const bool is_missing = has_index && !aside_has(index, ".");
	const enum exits x = bucket_facts_locate(d->folder, dir) ? leave_with_bucket(d, dir, ret)
								 : ask_to_leave(d, false, ret);

	if (x || !has_index)
		return x;
	index_place_remove(index);
	if (is_missing || aside_has(index, "."))
		output_warn("cannot delete %s: it is missing, read-only or in use. It may still "
			    "have the index, with the file names in plain text.",
			    index);
	return EXIT_DONE;
}

/* Report the daemon's last answer, and release it. */
static enum exits conclude(const char *folder, json_t *answer)
{
	const bool heard = field_flag(answer, "heard");
	const uint64_t lost = field_number(answer, "lost_versions");

	if (lost)
		output_warn("no connected computer had %s of changed or deleted files, and no "
			    "computer with a full copy was fetching that history. It was deleted "
			    "with this computer's store.",
			    format_count(lost, "earlier version", "earlier versions").text);
	output_set("lost_versions", json_integer((json_int_t)lost));
	if (field_flag(answer, "cancels_purge"))
		output_warn("this computer's waiting purge is cancelled, so the members still have "
			    "that data. On an admin, run: peerfs purge PATH");
	if (field_flag(answer, "shares_key"))
		output_say("the other machine with this computer's key is still a member. If it is "
			   "gone too, run on an admin's computer: peerfs retire DEVICE");
	if (field_flag(answer, "only_helpers"))
		output_say("its helpers still store the folder, encrypted. To delete it there, run "
			   "on each helper: peerfs leave %s --force",
			   output_quote(folder));
	else if (!heard)
		output_say("no other computer has heard of it. On an admin's computer, run: peerfs "
			   "retire DEVICE");
	json_decref(answer);
	output_set_text("name", folder);
	output_set("heard", json_boolean(heard));
	return forget_mount_point(folder);
}

/* Mount the folder again, unless the user had unmounted it. */
static void restore_mount(const char *folder)
{
	static struct paths p; /* too large for the stack */
	json_auto_t *only = json_pack("{s:b}", folder, true);

	if (!client_paths(&p))
		(void)mounting_restore(&p, &(struct mount_selection){.quiet = true, .only = only});
}

static void warn_about_files(const json_t *sum, const char *place)
{
	if (field_number(sum, "files"))
		output_warn("%s %s, for example %s", wording_files(sum, "is", "are").text, place,
			    output_quote(field_text(sum, "example")));
}

enum exits leaving_warn(const char *folder, bool keep_files)
{
	json_auto_t *answer = NULL;
	const enum exits x =
		client_once(true, "leave",
			    json_pack("{s:s, s:b, s:b, s:b, s:b}", "name", folder, "check", true,
				      "force", true, "keep_files", keep_files, "losses", true),
			    &answer);

	if (x)
		return x;
	const json_t *losses = json_object_get(answer, "losses");

	warn_about_files(json_object_get(losses, "only_here"), "only on this computer");
	warn_about_files(json_object_get(losses, "unconfirmed"),
			 "perhaps on other computers, but not confirmed by another full copy");
	if (!field_flag(losses, "counted"))
		output_warn("cannot count the files that only this computer has%s",
			    field_flag(answer, "store_missing") ? ": its store is missing" : "");
	if (field_flag(answer, "has_ignored"))
		(void)leave_ignored_name(folder);
	if (field_flag(losses, "ignored"))
		output_warn("the ignored files are deleted, and no other computer has them");
	show_personal_warn_leaving(folder);
	if (field_flag(losses, "quarantined"))
		output_warn("this computer may have the only copy of quarantined changes");
	if (field_flag(losses, "keeper"))
		output_warn(
			"this computer keeps a full copy, so others may have freed their copies");
	if (field_flag(losses, "last_admin"))
		output_warn("this computer is the only admin. Without a recovery paper, nobody can "
			    "invite or remove a computer again.");
	return EXIT_DONE;
}

/* The daemon checks twice: first so that a refusal leaves the mount alone, and again because
 * programs can write until the mount is gone. */
static enum exits leave_and_delete(const struct departure *d)
{
	const char *folder = d->folder;
	json_t *answer;
	enum exits x = ask_to_leave(d, true, &answer);

	if (x)
		return x;
	const bool store_missing = field_flag(answer, "store_missing");

	json_decref(answer);
	if (!store_missing)
		x = unmount(folder, d->force);
	if (!x)
		x = leave(d, &answer);
	if (x && !store_missing)
		restore_mount(folder);
	if (x)
		return x;
	json_auto_t *remains = remains_list(folder, false);

	if (store_missing && dialog_is_open()) { /* The page cannot configure another place. */
		output_say("stopped waiting for the store of \"%s\". No other computer has heard "
			   "of it. Join again with a new invitation, or have an admin remove this "
			   "computer.",
			   folder);
		remains_report(remains);
		json_decref(answer);
		x = forget_mount_point(folder);
		return x ? x : store_place_forget(folder);
	}
	if (store_missing)
		output_say("stopped waiting for the store of \"%s\". Before you create or join it "
			   "again, run: peerfs daemon stop; peerfs daemon start",
			   folder);
	else if (json_array_size(remains))
		output_say("left \"%s\", and deleted its store", folder);
	else
		output_say("left \"%s\": its files and their earlier versions are gone from this "
			   "computer",
			   folder);
	remains_report(remains);
	return conclude(folder, answer);
}

/*
 * ---- --keep-files ----
 *
 * I1  The store is deleted only after the copy has durably replaced the mount point.  So a copy
 *     that still has its temporary name is never the only one, and may be removed.
 * I2  The daemon refuses to leave if a file was changed on this device after the copying began.
 */

struct conversion {
	struct departure departure;
	struct paths paths;
	char dir[PATHS_MAX], copy[PATHS_MAX + 64];
	uint64_t files;
};

/* Wait for the members' changes, and find the mount point. */
static enum exits find_dirs(struct conversion *c, struct ctl *daemon)
{
	const char *name = c->departure.folder;
	json_t *folder;
	enum exits x = client_ask(daemon, "folder", json_pack("{s:s}", "name", name), -1, &folder);

	if (x)
		return x;
	if (field_is(folder, "role", "helper"))
		x = client_fail(EXIT_REFUSED, "cannot keep the files: a helper cannot read them");
	else if (!field_text(folder, "last_mount")[0])
		x = client_fail(EXIT_USAGE, "\"%s\" has no mount point. Run: peerfs mount %s DIR",
				name, name);
	else if (catch_up(daemon, name))
		x = client_fail(EXIT_NOT_HERE,
				"cannot keep the files: their list has not arrived. Run: peerfs "
				"wait --pulled %s",
				name);
	else
		x = client_absolute(field_text(folder, "last_mount"), c->dir);
	(void)snprintf(c->copy, sizeof(c->copy), "%s" REMAINS_COPY_SUFFIX "%.8s", c->dir,
		       field_text(folder, "id"));
	json_decref(folder);
	return x;
}

/* Mount the folder on c->dir, unless it is there. */
static bool ensure_mounted(const struct conversion *c)
{
	json_auto_t *only = json_pack("{s:b}", c->departure.folder, true);
	const enum exits x = mounting_restore(
		&c->paths,
		&(struct mount_selection){.unmounted_too = true, .quiet = true, .only = only});

	return !x && mount_connection(c->dir);
}

/* Copy the folder and unmount it.  On success the daemon is ready to leave. */
static enum exits copy_and_unmount(struct conversion *c)
{
	struct departure *d = &c->departure;
	json_t *answer;
	enum exits x = ask_to_leave(d, true, &answer);

	if (x)
		return x;
	const bool is_last = field_flag(answer, "is_last");

	d->edit_mark = field_number(answer, "edit_mark");
	json_decref(answer);
	x = is_last ? leave_ignored_check_hidden(d->folder, d->force) : EXIT_DONE;
	if (x)
		return x;
	/* Find out before the long copy whether a program keeps the mount busy. */
	if (unmount(d->folder, false) || !ensure_mounted(c))
		return EXIT_FAILED;
	/* While this is open, nobody can unmount the folder and have an empty directory copied. */
	const int root = open(c->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	x = root >= 0 && mount_connection(c->dir) ? plain_copy_make(c->dir, c->copy, &c->files)
						  : EXIT_FAILED;
	fdio_cleanup(&root);
	if (!x)
		x = mount_connection(c->dir) ? unmount(d->folder, false) : EXIT_FAILED;
	return x ? x : ask_to_leave(d, true, NULL); /* I2 */
}

/* Leave the folder, after the copy has been renamed. */
static enum exits leave_converted(const struct conversion *c, int parent)
{
	const char *folder = c->departure.folder;
	json_t *answer;

	if (fsync(parent) < 0 || leave(&c->departure, &answer)) /* I1 */
		return client_fail(EXIT_PARTLY,
				   "%s is a plain directory with your files, but this computer may "
				   "not have left \"%s\". Run: peerfs status",
				   c->dir, folder);
	json_auto_t *remains = remains_list(folder, true);

	output_say("left \"%s\": %s is now a plain directory with %s.%s", folder, c->dir,
		   format_count(c->files, "file", "files").text,
		   json_array_size(remains) ? ""
					    : " Earlier versions are gone from this computer.");
	remains_report(remains);
	output_set_text("directory", c->dir);
	output_set("files", json_integer((json_int_t)c->files));
	return conclude(folder, answer);
}

static enum exits convert(struct conversion *c)
{
	const char *folder = c->departure.folder;
	char path[PATHS_MAX];

	memcpy(path, c->dir, sizeof(path));
	auto_fd parent = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (parent < 0)
		return client_fail(EXIT_FAILED, "cannot open the parent of %s: %s", c->dir,
				   strerror(errno));
	(void)flock(parent, LOCK_EX); /* or a second command would remove this one's copy */
	plain_copy_remove(c->copy); /* I1 */
	enum exits x = copy_and_unmount(c);

	if (!x && rename(c->copy, c->dir) < 0)
		x = client_fail(EXIT_FAILED, "cannot replace %s: %s", c->dir, strerror(errno));
	if (!x) {
		/* Otherwise, after a crash, the next start would move the files out of the way. */
		(void)mount_state_save(&c->paths, folder,
				       &(struct mount_state){.origin = MOUNT_UNWANTED});
		return leave_converted(c, parent);
	}
	if (!c->departure.edit_mark) /* the first check has refused */
		return x;
	plain_copy_remove(c->copy);
	(void)ensure_mounted(c);
	return client_fail(
		x, "this computer has not left \"%s\", and the files are still in the folder",
		folder);
}

static enum exits leave_and_keep(const struct departure *d)
{
	static struct conversion c; /* too large for the stack */
	struct ctl daemon;
	enum exits x = client_paths(&c.paths);

	c.departure = *d;
	if (!x)
		x = client_connect(&c.paths, true, &daemon);
	if (x)
		return x;
	x = find_dirs(&c, &daemon);
	ctl_close(&daemon);
	return x ? x : convert(&c);
}

/* ---- the questions ---- */

/* Run the daemon's check, but let a keeper pass. */
static enum exits check_as_keeper(const struct departure *d, json_t **ret)
{
	struct departure keeper = *d;

	keeper.can_stop_keeping = true;
	return ask_to_leave(&keeper, true, ret);
}

/* Refuse to keep files that cannot be fetched.  This precedes the daemon's check, whose advice to
 * add --force could not work.  A script gets the list of those files from the copy instead. */
static enum exits check_fetchable(const char *name)
{
	static struct paths paths; /* too large for the stack */
	struct ctl daemon;

	if (!confirm_is_typed())
		return EXIT_DONE;
	if (client_paths(&paths) || ctl_connect(paths.socket, &daemon)) /* It will be started. */
		return EXIT_DONE;
	json_auto_t *folder = client_peek(&daemon, "folder", json_pack("{s:s}", "name", name));
	json_auto_t *survey = NULL;

	if (folder && !field_is(folder, "role", "helper") && !field_number(folder, "connected"))
		survey = client_peek(&daemon, "why", json_pack("{s:s}", "path", name));
	ctl_close(&daemon);
	if (field_number(survey, "local") >= field_number(survey, "size"))
		return EXIT_DONE;
	return client_fail(EXIT_NOT_HERE,
			   "cannot keep the files: some are not on this computer, and no other is "
			   "connected. Connect a computer that has them, and try again.");
}

/* Name the ignored files, and ask a person whether to delete them.  A yes is recorded in *d.
 * Without one, the daemon refuses to leave. */
static enum exits ask_about_ignored(struct departure *d)
{
	json_auto_t *preview = NULL;
	enum exits x = ask_to_leave(&(struct departure){.folder = d->folder, .force = true}, true,
				    &preview);

	if (x || !field_flag(preview, "has_ignored"))
		return x;
	const uint64_t count = leave_ignored_name(d->folder);

	if (!count || !confirm_is_typed())
		return EXIT_DONE;
	struct departure agreed = *d;

	/* The mark is older than the list, so the answer covers no file that the user
	 * has missed. */
	agreed.edit_mark = field_number(preview, "edit_mark");
	agreed.deletes_ignored = true;
	x = check_as_keeper(&agreed, NULL); /* Do not ask in vain. */
	if (x)
		return x;
	if (!confirm("Delete %s for good, and leave?",
		     format_count(count, "ignored path", "ignored paths").text))
		return client_fail(EXIT_FAILED,
				   "cancelled; nothing was changed. To leave and keep all files, "
				   "run: peerfs leave %s --keep-files",
				   output_quote(d->folder));
	*d = agreed;
	return EXIT_DONE;
}

/* Ask a keeper's user, wait until another keeper has everything, and stop keeping.  If that was
 * done, *ret is the survey of the folder from before. */
static enum exits stop_keeping_first(const struct departure *d, json_t **ret)
{
	const char *folder = d->folder;
	json_auto_t *answer = NULL, *survey = NULL;
	enum exits x = check_as_keeper(d, &answer);

	if (x || !field_flag(answer, "is_keeper"))
		return x;
	x = client_once(false, "why", json_pack("{s:s}", "path", folder), &survey);
	if (x)
		return x;
	if (!field_number(survey, "keepers"))
		return client_fail(EXIT_LAST_COPY,
				   "cannot leave \"%s\": no other computer keeps a full copy. On "
				   "one that stays, run: peerfs keep %s all",
				   folder, output_quote(folder));
	if (!field_number(answer, "keepers_reachable") || !full_copy_keepers(survey))
		return client_fail(EXIT_LAST_COPY,
				   "cannot leave \"%s\": no other computer with a full copy can "
				   "confirm it now. Switch one on. To see why, run: peerfs status",
				   folder);
	x = stop_keeping_confirm(full_copy_confirmed(survey), "Give up this full copy, and leave?");
	if (!x)
		x = waiting_for(WAITING_COPIES, folder, 1, UINT64_MAX);
	if (!x)
		x = stop_keeping_set(folder, false);
	if (!x)
		*ret = json_incref(survey);
	return x;
}

/* A device that stays must not silently be a full copy less. */
static void keep_again(const char *folder, const json_t *survey)
{
	if (field_flag(survey, "kept_here") && !stop_keeping_set(folder, true))
		return;
	output_warn("this computer now stores files on demand. For a full copy, run: peerfs keep "
		    "%s all",
		    output_quote(folder));
}

/* A guest's folder can outlast its share, as after a restore.  Its exchange ends with it. */
static void end_unused_exchanges(void)
{
	static struct paths p; /* too large for the stack */

	if (exchange_client_remove_unused() && !client_paths(&p))
		supervisor_wake(&p);
}

enum exits leaving_leave(const char *folder, bool keep_files, bool force, const json_t *heir)
{
	struct departure d = {.folder = folder, .force = force, .keep_files = keep_files};
	json_auto_t *kept = NULL;

	show_personal_warn_leaving(folder);
	enum exits x = force || keep_files ? EXIT_DONE : ask_about_ignored(&d);

	if (keep_files)
		x = check_fetchable(folder);
	if (!x && !force && confirm_is_typed())
		x = stop_keeping_first(&d, &kept);
	if (x)
		return x;
	if (heir)
		leftovers_announce_staying(folder, heir);
	x = keep_files ? leave_and_keep(&d) : leave_and_delete(&d);
	if (x && x != EXIT_PARTLY && kept)
		keep_again(folder, kept);
	if (!x)
		end_unused_exchanges();
	return x;
}
