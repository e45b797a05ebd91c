// SPDX-License-Identifier: MIT
/*
 * unattended.c - "peerfs serve": an always-on member in the foreground, as in a container
 *
 * This process starts the daemon, and then only waits for signals and reaps children, as process 1
 * must.  A child joins, keeps and mounts, because a join can wait for days.  Every start checks
 * each of those steps, so it completes a first start that was interrupted.
 */
#include "cli/members/join/unattended.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/companions/supervisor.h"
#include "cli/health/assess.h"
#include "cli/members/join/join.h"
#include "cli/members/join/join_input.h"
#include "cli/members/join/offer_keeper.h"
#include "cli/members/offering.h"
#include "cli/members/own_question.h"
#include "cli/mounts/service.h"
#include "cli/status/problem.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include "mount/letgo.h"
#include "os/caller.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define RETRY_NS 200000000

static struct paths paths; /* too large for the stack */

static bool has_folders(void)
{
	json_auto_t *status = client_status(&paths);

	return json_array_size(json_object_get(status, "folders")) ||
	       field_number(status, "folders_unopened");
}

/* Return the status of an invitation's folder, to be released, or NULL if this is not a member. */
static json_t *find_folder(const struct invitation *invitation)
{
	json_auto_t *status = client_status(&paths);
	json_t *folder = join_request_find(status, &invitation->folder);

	return join_request_is_member(folder) ? json_incref(folder) : NULL;
}

static enum exits join_and_keep(const struct call *call, const char *key)
{
	const struct own_facts facts = {.door = OWN_ENTERS_INVITATION,
					.has_option = command_flag(call, "keep-offers")};
	struct invitation invitation;
	enum exits x = EXIT_DONE;

	if (invitation_parse(key, &invitation))
		return client_fail(
			EXIT_REFUSED,
			"cannot join: serve needs an invitation, not a code. On a computer that "
			"has the folder, run: peerfs invite FOLDER --print");
	json_auto_t *folder = find_folder(&invitation);

	if (!folder) {
		output_say("joining \"%s\": waiting for the inviting computer",
			   invitation.folder_name);
		x = join_run(&(struct invite_join){.key = key,
						   .at = command_value(call, "at"),
						   .no_mount = true,
						   .wait = true});
		folder = find_folder(&invitation);
		if (folder && own_question_decide(&facts).verdict == OWN_YES)
			offering_note_own_inviter(&invitation);
	}
	if (!folder || field_flag(folder, "keeps") || field_is(folder, "role", "helper"))
		return x;
	const char *name = field_text(folder, "name");

	return setup_finish(&(struct setup){.choice = SETUP_KEEP, .folder = name, .dir = name});
}

/* A folder that fails does not stop the others. */
static enum exits join_all(const struct call *call)
{
	static struct join_input input; /* too large for the stack */
	enum exits x = join_input_read(call, &input);

	if (x)
		return x;
	x = join_and_keep(call, input.key);
	for (size_t k = 1; k < input.list.count; k++)
		if (join_and_keep(call, input.list.at[k].invitation) && !x)
			x = EXIT_PARTLY;
	explicit_bzero(&input, sizeof(input));
	return x;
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
		if (json_object_get(folder, "guest_of")) /* The original has its files. */
			continue;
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
		(void)dirsync_mkdir(parent, 0755);
	(void)service_start_with(&paths, &(struct mount_selection){0});
	caller_use_rights(file && caller_owns(file));
	const bool has_invitation = file && stat(file, &st) == 0 && st.st_size;

	caller_use_rights(false);
	if (has_invitation || (file && !has_folders()))
		x = join_all(call);
	if (x && !has_folders())
		return x;
	if (parent && mount_is_possible())
		mount_new_folders(parent);
	output_say("serving until stopped");
	if (command_flag(call, "keep-offers")) {
		auto_free char *dir = parent && mount_is_possible() ? realpath(parent, NULL) : NULL;

		offer_keeper_serve(&paths, dir);
	}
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

/* Wait until no other "serve" runs this device.  Return false if a signal has come first. */
static bool await_turn(int lock, const sigset_t *signals)
{
	for (bool said = false; flock(lock, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK;
	     said = true) {
		if (!said)
			output_warn("waiting until the other \"peerfs serve\" of this computer has "
				    "ended");
		const int number =
			sigtimedwait(signals, NULL, &(struct timespec){.tv_nsec = RETRY_NS});

		if (number > 0 && number != SIGCHLD)
			return false;
	}
	return true;
}

static enum exits serve(const struct call *call)
{
	static const int numbers[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP};
	char path[PATHS_MAX + 16];
	sigset_t signals;

	(void)sigemptyset(&signals);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		(void)sigaddset(&signals, numbers[i]);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	(void)snprintf(path, sizeof(path), "%s/serve.lock", paths.data);
	/* If this fails, the daemon cannot start either, and says why. */
	auto_fd lock = paths_make(paths.data) ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (!await_turn(lock, &signals))
		return EXIT_DONE;
	client_log_to_stderr();
	enum exits x = client_start(&paths, service_is_running(&paths));

	if (x)
		return x;
	supervisor_start(&paths);
	const long daemon = letgo_process(&paths);
	pid_t setup = fork();

	if (setup == 0) {
		(void)close(lock);
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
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
	json_auto_t *status = NULL, *peers = NULL;
	const json_t *folder, *problem;
	size_t i, k;

	if (client_once(false, "status", json_pack("{s:b, s:b}", "quick", true, "cached", true),
			&status) ||
	    client_once(false, "peers", NULL, &peers))
		return EXIT_FAILED;
	json_auto_t *folders = assess_unattended(status, peers);

	json_array_foreach(folders, i, folder)
	{
		json_array_foreach(json_object_get(folder, "problems"), k, problem)
		{
			if (problem_row(problem_kind_of(problem))->serve == SERVE_FAILS)
				return client_fail(EXIT_FAILED, "\"%s\": %s",
						   field_text(folder, "name"),
						   field_text(problem, "text"));
		}
	}
	return i ? EXIT_DONE : client_fail(EXIT_FAILED, "this computer has no folders yet");
}

enum exits unattended_run(const struct call *call)
{
	const enum exits x = client_paths(&paths);

	return x ? x : command_flag(call, "check") ? check_health() : serve(call);
}
