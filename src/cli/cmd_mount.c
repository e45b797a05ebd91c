// SPDX-License-Identifier: MIT
/* cmd_mount.c - the commands that mount and unmount folders */
#include "cli/adopt/adoption.h"
#include "cli/client/catch_up.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/client/setup_record.h"
#include "cli/families.h"
#include "cli/members/plan/setup_resume.h"
#include "cli/mounts/service.h"
#include "cli/mounts/unmounting.h"
#include "os/field.h"

/* Mount a folder, and finish the plan of a "create" or "join" that was interrupted. */
static enum exits mount_one(const struct paths *p, const struct mount_request *r)
{
	if (!setup_record_may_exist())
		return service_mount(p, r);
	json_auto_t *folder = service_is_running(p) ? peek_folder(r->name) : NULL;
	const bool has_work = r->dir || r->adopt || r->removes_originals;
	const bool only_resumes =
		!has_work && field_text(folder, "mount")[0] && setup_resume_is_due(r->name);
	const enum exits x = only_resumes ? EXIT_DONE : service_mount(p, r);

	if (x && x != EXIT_PARTLY)
		return x;
	json_auto_t *adoptions = r->adopt ? NULL : adoption_peek(r->name);

	if (adoptions) /* An offer states the folder's size, so it waits for all files. */
		return x;
	const enum exits resumed = setup_resume(r->name, SETUP_UNDECIDED);

	return x ? x : resumed;
}

static enum exits run_mount(const struct call *call)
{
	const bool all = command_flag(call, "all"), adopt = command_flag(call, "adopt");
	const bool removes = command_flag(call, "remove-originals");
	const bool force = command_flag(call, "force");
	struct paths p;

	if (removes && (all || adopt))
		return command_misuse(
			call->command,
			"--remove-originals cannot be combined with --all or --adopt");
	if (force && !removes)
		return command_misuse(call->command, "--force needs --remove-originals");
	if (all && call->count)
		return command_misuse(call->command, "give either a folder or --all, not both");
	if (!all && !call->count)
		return command_misuse(call->command, "missing argument FOLDER");
	enum exits x = client_paths(&p);

	if (x)
		return x;
	if (all)
		x = service_start_with(
			&p, &(struct mount_selection){.unmounted_too = true, .adopt = adopt});
	else
		x = mount_one(&p, &(struct mount_request){.name = call->args[0],
							  .dir = command_arg(call, 1),
							  .adopt = adopt,
							  .removes_originals = removes,
							  .force = force});
	if (!x || x == EXIT_PARTLY)
		catch_up_briefly(command_arg(call, 0));
	return x;
}

static enum exits run_umount(const struct call *call)
{
	struct paths p;
	const enum exits x = client_paths(&p);

	return x ? x : unmounting_by_user(&p, call->args[0], command_flag(call, "lazy"));
}

static const struct command_option mount_options[] = {
	{"all", NULL, "Mount every folder where it was last mounted"},
	{"adopt", NULL, "Add the files that were saved in the mount point to the folder"},
	{"remove-originals", NULL, "Remove the originals of an adoption, if the folder has them"},
	{"force", NULL, "Remove the originals even if the folder is not safe"},
	{0},
};

static const struct command_option umount_options[] = {
	{"lazy", NULL, "Detach the mount even if programs still use it"},
	{0},
};

const struct command cmd_mount_commands[] = {
	{
		.name = "mount",
		.arguments = "[FOLDER] [DIR]",
		.summary = "Mount a folder",
		.details = "Without DIR, the folder is mounted where it was last. Files that were "
			   "saved there while it was unmounted are moved to a directory beside it. "
			   "The folder is mounted again whenever the daemon starts.",
		.example = "peerfs mount docs ~/Documents\n"
			   "peerfs mount docs --adopt\n"
			   "peerfs mount docs --remove-originals\n"
			   "peerfs mount --all",
		.options = mount_options,
		.run = run_mount,
	},
	{
		.name = "umount",
		.arguments = "FOLDER|DIR",
		.summary = "Unmount a folder",
		.details = "The folder stays unmounted when the daemon restarts. It is still kept "
			   "in sync with other computers.",
		.example = "peerfs umount ~/Documents",
		.options = umount_options,
		.accepts_bytes = true,
		.accepts_old_daemon = true,
		.run = run_umount,
	},
	{0},
};
