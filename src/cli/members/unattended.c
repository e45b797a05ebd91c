// SPDX-License-Identifier: MIT
/*
 * unattended.c - "peerfs serve": an always-on member in the foreground, as in a container
 *
 * This process starts the daemon, and then only waits for signals and reaps children, as process 1
 * must.  A child joins, keeps and mounts, because a join can wait for days.  Every start checks
 * each of those steps, so it completes a first start that was interrupted.
 */
#include "cli/members/unattended.h"
#include "cli/client/client.h"
#include "cli/members/invite.h"
#include "cli/members/join_input.h"
#include "cli/mounts/service.h"
#include "cli/status/diagnose.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include "mount/letgo.h"
#include "os/field.h"
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static struct paths paths; /* too large for the stack */

static bool has_folders(void)
{
	json_auto_t *status = client_status(&paths);

	return json_array_size(json_object_get(status, "folders")) ||
	       field_number(status, "folders_unopened");
}

/* Return the status of the folder that an invitation is for, to be released, or NULL. */
static json_t *find_folder(const struct invitation *invitation)
{
	json_auto_t *status = client_status(&paths);
	char id[2 * sizeof(invitation->folder.b) + 1];
	json_t *folder;
	size_t i;

	ids_hex(BYTES_OF(invitation->folder.b), id);
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		if (field_is(folder, "id", id))
			return json_incref(folder);
	}
	return NULL;
}

static enum exits join_and_keep(const struct call *call)
{
	struct invitation invitation;
	struct join_input input;
	enum exits x = join_input_read(call, &input);

	if (x)
		return x;
	if (invitation_parse(input.key, &invitation))
		return client_fail(EXIT_REFUSED,
				   "cannot join: serve needs an invitation, not a code. On a "
				   "member, run: peerfs invite FOLDER --print");
	json_auto_t *folder = find_folder(&invitation);

	if (!folder) {
		x = invite_join(&(struct invite_join){.key = input.key,
						      .at = command_value(call, "at"),
						      .no_mount = true,
						      .wait = true});
		folder = find_folder(&invitation);
	}
	if (!folder || field_flag(folder, "keeps") || field_is(folder, "role", "helper"))
		return x;
	const char *name = field_text(folder, "name");

	return setup_finish(&(struct setup){.choice = SETUP_KEEP, .folder = name, .dir = name});
}

/* Mount each folder that has no mount point yet on parent/NAME. */
static void mount_new_folders(const char *parent)
{
	json_auto_t *status = client_status(&paths);
	char dir[PATHS_MAX + 1]; /* a truncated path is still refused as too long */
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *name = field_text(folder, "name");

		(void)snprintf(dir, sizeof(dir), "%s/%s", parent, name);
		if (!field_text(folder, "last_mount")[0] && !field_is(folder, "role", "helper"))
			(void)mounting_mount(&paths,
					     &(struct mount_request){.name = name, .dir = dir});
	}
}

/* A failure ends the command only if the device has nothing to serve. */
static enum exits set_up(const struct call *call)
{
	const char *file = command_value(call, "file"), *parent = command_arg(call, 0);
	enum exits x = EXIT_DONE;
	struct stat st;

	if (!freopen("/dev/null", "r", stdin)) /* so that nothing asks a question */
		return client_fail(EXIT_FAILED, "cannot open /dev/null: %s", strerror(errno));
	if (parent)
		(void)mkdir(parent, 0755);
	(void)service_start_with(&paths, &(struct mount_selection){0});
	if (file && (!has_folders() || (stat(file, &st) == 0 && st.st_size)))
		x = join_and_keep(call);
	if (x && !has_folders())
		return x;
	if (parent && mount_is_possible())
		mount_new_folders(parent);
	output_say("serving until stopped");
	return EXIT_DONE;
}

/* Reap children until a signal asks to stop, the set-up fails or the daemon ends.  *setup becomes 0
 * when that child has been reaped. */
static enum exits supervise(const sigset_t *signals, long daemon, pid_t *setup)
{
	for (int number, status; daemon;) {
		const pid_t ended = waitpid(-1, &status, WNOHANG);

		if (ended <= 0) {
			if (sigwait(signals, &number) || number != SIGCHLD)
				break;
		} else if (ended == *setup) {
			*setup = 0;
			if (status)
				return WIFEXITED(status) ? (enum exits)WEXITSTATUS(status)
							 : EXIT_FAILED;
		} else if (ended == daemon) {
			if (status)
				return client_fail(EXIT_FAILED,
						   "the daemon has failed or was killed");
			/* It may have handed over to another process. */
			daemon = service_is_running(&paths) ? letgo_process(&paths) : 0;
		}
	}
	return EXIT_DONE;
}

static enum exits serve(const struct call *call)
{
	static const int numbers[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP};
	sigset_t signals;

	(void)sigemptyset(&signals);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		(void)sigaddset(&signals, numbers[i]);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	(void)service_stop_marked(&paths);
	client_log_to_stderr();
	enum exits x = client_start(&paths, false);

	if (x)
		return x;
	const long daemon = letgo_process(&paths);
	pid_t setup = fork();

	if (setup == 0) {
		(void)sigprocmask(SIG_UNBLOCK, &signals, NULL);
		_exit((int)output_finish(set_up(call)));
	}
	x = setup < 0 ? client_fail(EXIT_FAILED, "cannot start a process: %s", strerror(errno))
		      : supervise(&signals, daemon, &setup);
	if (setup > 0)
		(void)kill(setup, SIGKILL);
	const enum exits stopped = service_stop(&paths, SERVICE_DETACH);

	return x ? x : stopped;
}

/* Container engines expect 1 for every failure. */
static enum exits check_health(void)
{
	json_auto_t *status = NULL, *problems = json_array();
	json_t *folder;
	size_t i;

	if (client_once(false, "status", json_pack("{s:b}", "quick", true), &status))
		return EXIT_FAILED;
	folder = json_array_get(json_object_get(status, "unopened"), 0);
	if (folder)
		return client_fail(EXIT_FAILED, "%s", field_text(folder, "text"));
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *name = field_text(folder, "name");

		diagnose_health(problems, folder, name);
		const json_t *worst = json_array_get(problems, 0);

		if (field_is(worst, "severity", "error") || field_is(folder, "role", "none"))
			return client_fail(EXIT_FAILED, "\"%s\": %s", name,
					   field_text(worst, "text"));
	}
	return i ? EXIT_DONE : client_fail(EXIT_FAILED, "this device has no folders yet");
}

enum exits unattended_run(const struct call *call)
{
	const enum exits x = client_paths(&paths);

	return x ? x : command_flag(call, "check") ? check_health() : serve(call);
}
