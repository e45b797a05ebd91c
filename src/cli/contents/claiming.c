// SPDX-License-Identifier: MIT
/* claiming.c - see claiming.h */
#include "cli/contents/claiming.h"
#include "base/hash.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/request.h"
#include "cli/client/uploading.h"
#include "cli/status/diagnose.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/caller.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/program.h"
#include "os/rand.h"
#include "os/range_lock.h"
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#define CONFIRM_MS 10000 /* without --timeout */
#define SILENT_MS 3000 /* of a wait for the holder */
#define SAVE_MS 60000
#define RECONNECTS 3

struct job {
	struct paths paths;
	char path[PATHS_ENTRY_MAX];
	char **command; /* or NULL */
	const char *via;
	uint64_t id, began_ms;
	uint64_t timeout_ms; /* for its turn */
	int locks; /* os/range_lock.h */
};

static uint64_t now_ms(void)
{
	return clock_usec() / 1000;
}

/* Symbolic links are followed, as the programs that change the file will do. */
static enum exits begin(struct job *j, const char *path)
{
	enum exits x = EXIT_DONE;
	char *real = realpath(path, NULL);
	char *absolute = client_entry(real ? real : path, &x);

	free(real);
	if (!absolute)
		return x;
	(void)snprintf(j->path, sizeof(j->path), "%s", absolute);
	free(absolute);
	j->began_ms = now_ms();
	return client_paths(&j->paths);
}

/* Replace *answer by that to a request, which is repeated if the daemon restarts. */
static enum exits ask(const struct job *j, const char *method, json_t *take, json_t **answer)
{
	json_auto_t *parameters = client_path(take, "path", j->path);
	json_t *reply = NULL;
	enum err e = ERR_CLOSED;

	json_decref(*answer);
	*answer = NULL;
	field_set_number(parameters, "id", j->id);
	if (j->via)
		field_set(parameters, "via", json_string(j->via));
	for (int i = 0; e && i < RECONNECTS; i++) {
		struct ctl c;
		const enum exits x = client_connect(&j->paths, false, &c);

		if (x)
			return x;
		e = ctl_ask(&c, method, json_incref(parameters), -1, &reply);
		ctl_close(&c);
	}
	return client_result(e, reply, answer);
}

/* Join the names under a key.  The result is valid until the next call. */
static const char *names(const json_t *answer, const char *key)
{
	static struct wr text;
	const json_t *list = json_object_get(answer, key);

	wr_reset(&text);
	for (size_t i = 0; i < json_array_size(list); i++) {
		wr_bytes(&text, bytes_text(i ? ", " : ""));
		wr_raw(&text, json_string_value(json_array_get(list, i)),
		       json_string_length(json_array_get(list, i)));
	}
	wr_u8(&text, 0);
	return text.bad ? "?" : (const char *)text.at;
}

static const char *holder_prefix(const json_t *claim)
{
	if (field_flag(claim, "lock"))
		return "a program's lock on ";
	return field_flag(claim, "command") ? "a command on " : "";
}

/* Name the holder.  EXIT_DONE means that the wait goes on. */
static enum exits report_taken(const struct job *j, enum exits code, const json_t *rival)
{
	return client_fail(
		code,
		"%s%s was claimed by %s%s %s. If that claim is abandoned, run: peerfs "
		"release --force %s",
		code ? "" : "waiting: ", j->path, holder_prefix(rival), field_text(rival, "name"),
		wording_age(field_number(rival, "since_ms")).text, output_quote(j->path));
}

/* ---- claim ---- */

static void on_alarm(int number)
{
	(void)number;
	(void)alarm(1); /* in case the wait had not begun */
}

/* Queue behind this device's other commands for the path, without occupying the daemon. */
static bool await_local_turn(const struct job *j, uint64_t ms)
{
	struct sigaction before;

	(void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, &before);
	(void)alarm((unsigned)MIN((ms - 1) / 1000 + 1, (uint64_t)INT32_MAX));
	const int result =
		range_lock(j->locks, F_OFD_SETLKW, F_WRLCK, hash_xxh(bytes_text(j->path), 0));

	(void)alarm(0);
	(void)sigaction(SIGALRM, &before, NULL);
	return result >= 0;
}

static enum exits refuse_unconfirmed(const struct job *j, const json_t *answer)
{
	/* While too few are connected, the connected ones have not been asked. */
	const bool lacks_only_absent = !field_flag(answer, "awaits_connected") &&
				       json_array_size(json_object_get(answer, "disconnected"));

	if (field_flag(answer, "quarantine"))
		return client_fail(
			EXIT_FALSE,
			"cannot claim %s: quarantined changes may contain another claim. "
			"Run: peerfs status",
			j->path);
	return client_fail(EXIT_TIME, "cannot claim %s: no confirmation from %s. %s", j->path,
			   names(answer, lacks_only_absent ? "disconnected" : "unconfirmed"),
			   j->via ? "Run: peerfs peers"
				  : "More than half of the writers must confirm. To ask only one "
				    "computer, give every job the same --via DEVICE.");
}

static enum exits acquire(const struct job *j, json_t **answer)
{
	const bool has_deadline = j->timeout_ms && j->timeout_ms != UINT64_MAX;
	uint64_t free_since_ms = now_ms();

	for (bool is_late = false, has_told = false;;) {
		const enum exits x =
			ask(j, "claim",
			    json_pack("{s:b, s:b, s:b}", "command", j->command != NULL, "wait",
				      now_ms() - j->began_ms < j->timeout_ms, "anyway", is_late),
			    answer);
		const json_t *rival = json_object_get(*answer, "rival");

		if (x || field_flag(*answer, "done"))
			return x;
		if (json_is_object(rival) && j->timeout_ms)
			free_since_ms = now_ms();
		is_late = has_deadline ? now_ms() - j->began_ms >= j->timeout_ms
				       : now_ms() - free_since_ms >= CONFIRM_MS;
		if (json_is_object(rival) &&
		    (is_late || (!j->timeout_ms && !field_flag(rival, "pending"))))
			return report_taken(j, has_deadline ? EXIT_TIME : EXIT_CONFLICT, rival);
		if (json_is_object(rival) && !has_told && now_ms() - j->began_ms >= SILENT_MS)
			has_told = !report_taken(j, EXIT_DONE, rival);
		is_late |= field_flag(*answer, "quarantine");
		if (is_late && (j->command || j->via))
			return refuse_unconfirmed(j, *answer);
	}
}

/* Read the file unless it is here, so that a command does not start without its contents. */
static enum exits fetch(const struct job *j)
{
	static char block[1 << 17];
	char state[16] = "";

	(void)getxattr(j->path, "user.peerfs.state", state, sizeof(state) - 1);
	if (strcmp(state, "remote") != 0 && strcmp(state, "partial") != 0)
		return EXIT_DONE;
	auto_fd fd = open(j->path, O_RDONLY | O_CLOEXEC);
	ssize_t got = fd >= 0;

	while (got > 0)
		got = read(fd, block, sizeof(block));
	if (got == 0)
		return EXIT_DONE;
	const char *reason = strerror(errno);

	return client_fail(j->command ? EXIT_NOT_HERE : EXIT_DONE,
			   "cannot fetch the latest version of %s: %s. Run: peerfs why %s", j->path,
			   reason, output_quote(j->path));
}

/* Hold the locks until a process has ended, even if it closes them and the caller is killed. */
static pid_t guard_locks(pid_t process)
{
	auto_fd fd = (int)syscall(SYS_pidfd_open, process, 0);
	const pid_t guard = fd < 0 ? -1 : fork();

	if (guard != 0)
		return guard;
	(void)setsid();
	(void)poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1);
	_exit(0);
}

/* Root's command runs as root, also in another user's device. */
static void return_to_caller(const char *path)
{
	const unsigned user = geteuid();

	if (!caller_is_other())
		return;
	caller_restore();
	if (access(path, F_OK) < 0 && errno == EACCES)
		output_warn(
			"the command runs as root, who cannot enter the mount of user %u. To use "
			"the file, put this before the command: setpriv --reuid %u --regid "
			"\"$(id -g %u)\" --init-groups",
			user, user, user);
}

/* Return the command's status as a shell reports it. */
static enum exits run_command(char **command, const char *path)
{
	int status = 0;

	(void)signal(SIGCHLD, SIG_DFL);
	const pid_t child = fork();

	if (child == 0) {
		return_to_caller(path);
		(void)execvp(command[0], command);
	}
	if (child <= 0) {
		status = errno == ENOENT ? 127 : 126;
		(void)client_fail(EXIT_FAILED, "cannot run %s: %s", command[0], strerror(errno));
		if (child == 0)
			_exit(status);
		return (enum exits)status;
	}
	const pid_t guard = guard_locks(child);

	status = program_wait(child);
	(void)program_wait(guard);
	return (enum exits)status;
}

/* End a pending claim, or a command's after its files have been saved and uploaded. */
static void finish(const struct job *j, const json_t *claim)
{
	json_auto_t *answer = NULL;
	json_auto_t *period = json_pack("{s:O}", "since_ms", json_object_get(claim, "since_ms"));
	const bool was_held = field_flag(claim, "done");
	bool was_forced = false;

	for (bool is_saving = was_held; is_saving; is_saving = field_flag(answer, "saving")) {
		if (ask(j, "claim_end", json_copy(period), &answer))
			return; /* the daemon ends the claim later */
		(void)json_object_set(period, "until_ms", json_object_get(answer, "until_ms"));
		was_forced |= field_flag(answer, "forced");
	}
	if (was_held)
		(void)uploading_finish(field_text(claim, "folder"), period, UINT64_MAX);
	(void)range_lock(j->locks, F_OFD_SETLK, F_UNLCK, j->id);
	for (const uint64_t end_ms = now_ms() + CONFIRM_MS;
	     !ask(j, "claim_end", json_copy(period), &answer);) {
		was_forced |= field_flag(answer, "forced");
		if (field_flag(answer, "done") || !names(answer, "unconfirmed")[0] ||
		    now_ms() > end_ms)
			break;
	}
	if (was_forced)
		output_warn("another computer released the claim on %s by force", j->path);
	else if (names(answer, "unconfirmed")[0])
		output_warn("the release has yet to reach %s", names(answer, "unconfirmed"));
	else if (answer && !field_flag(answer, "done"))
		output_warn("%s stays claimed until its latest changes can be sent", j->path);
}

static enum exits use_claim(const struct job *j, const json_t *answer)
{
	output_set("unconfirmed", json_incref(json_object_get(answer, "unconfirmed")));
	if (!j->command)
		output_say("claimed %s. When you are done, run: peerfs release %s", j->path,
			   output_quote(j->path));
	if (names(answer, "unconfirmed")[0])
		output_warn("could not ask %s, where the file may be claimed or changed too",
			    names(answer, "unconfirmed"));
	(void)fflush(stdout);
	const enum exits x = fetch(j);

	return x || !j->command ? x : run_command(j->command, j->path);
}

enum exits claiming_claim(const struct call *call)
{
	static struct job j; /* too large for the stack */
	const char *timeout = command_value(call, "timeout"), *why = "";
	json_auto_t *answer = NULL;
	uint8_t seed[32];

	/* "peerfs claim *" must not run the second file. */
	if (call->count > 1 && call->after_dashes != call->count - 1)
		return command_misuse(call->command, "give one PATH, and put -- before a command");
	j.command = call->count > 1 ? call->args + 1 : NULL;
	j.via = command_value(call, "via");
	j.timeout_ms = call->count > 1 ? UINT64_MAX : 0;
	if (timeout && !values_duration(timeout, VALUES_SECOND, &j.timeout_ms, &why))
		return client_fail(EXIT_USAGE, "invalid --timeout \"%s\": %s", timeout, why);
	if (j.via && !client_is_utf8(j.via))
		return client_fail(EXIT_USAGE, "--via \"%s\" is not UTF-8", j.via);
	enum exits x = begin(&j, call->args[0]);

	if (x)
		return x;
	rand_seed(seed);
	j.id = bytes_get_u64(seed) >> 1 | 1;
	j.locks = range_lock_open(&j.paths, O_RDWR | O_CREAT);
	if (j.locks < 0 || range_lock(j.locks, F_OFD_SETLK, F_WRLCK, j.id) < 0)
		return errno == ENOENT ? client_not_running(&j.paths)
				       : client_fail(EXIT_FAILED, "cannot lock a file in %s: %s",
						     j.paths.data, strerror(errno));
	if (j.command && j.timeout_ms &&
	    !await_local_turn(&j, MIN(j.timeout_ms, (uint64_t)SILENT_MS)) &&
	    j.timeout_ms > SILENT_MS) {
		output_warn("waiting: another command on this computer is first in line for %s. To "
			    "see the holder, run: peerfs claims",
			    j.path);
		(void)await_local_turn(&j, j.timeout_ms - SILENT_MS);
	}
	x = acquire(&j, &answer);
	if (!x)
		x = use_claim(&j, answer);
	if (answer && (x || j.command))
		finish(&j, answer);
	/* Background processes of the command may still share the locks. */
	(void)range_lock(j.locks, F_OFD_SETLK, F_UNLCK, j.id);
	(void)range_lock(j.locks, F_OFD_SETLK, F_UNLCK, hash_xxh(bytes_text(j.path), 0));
	return x;
}

/* ---- release and claims ---- */

enum exits claiming_release(const struct call *call)
{
	static struct job j;
	json_auto_t *answer = NULL;
	enum exits x = begin(&j, call->args[0]);

	while (!x && !field_flag(answer, "done")) {
		if (field_flag(answer, "open"))
			return client_fail(EXIT_FALSE,
					   "cannot release %s: a program has it open for writing. "
					   "Close it first.",
					   j.path);
		if (now_ms() - j.began_ms > SAVE_MS)
			return client_fail(EXIT_FALSE,
					   "cannot release %s: its latest changes cannot be sent "
					   "yet. Run: peerfs why %s",
					   j.path, output_quote(j.path));
		x = ask(&j, "release", json_pack("{s:b}", "force", command_flag(call, "force")),
			&answer);
	}
	if (x)
		return x;
	if (!field_number(answer, "released") && json_object_get(answer, "rival"))
		return report_taken(&j, EXIT_CONFLICT, json_object_get(answer, "rival"));
	if (!field_number(answer, "released"))
		return client_fail(EXIT_FALSE, "%s is not claimed. Run: peerfs claims", j.path);
	if (access(j.path, F_OK) == 0)
		(void)uploading_finish(j.path, NULL, UINT64_MAX);
	output_say("released %s", j.path);
	if (names(answer, "disconnected")[0])
		output_say("the release has yet to reach %s", names(answer, "disconnected"));
	return EXIT_DONE;
}

static void print_claims(const json_t *answer)
{
	const json_t *claims = json_object_get(answer, "claims");
	json_auto_t *problems = json_array();
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(claims); i++) {
		const json_t *c = json_array_get(claims, i);

		if (json_object_get(c, "forced_by"))
			continue;
		count++;
		output_say("%s/%s: claimed by %s%s%s %s",
			   field_text(c, field_text(c, "mount")[0] ? "mount" : "folder"),
			   field_text(c, "path"), holder_prefix(c), field_text(c, "name"),
			   field_flag(c, "mine") ? " (this computer)" : "",
			   wording_age(field_number(c, "since_ms")).text);
	}
	if (!count)
		output_say("no files are claimed");
	diagnose_claims(problems, claims);
	problem_print_all(problems);
}

enum exits claiming_list(const struct call *call)
{
	return request_and_print("claims", json_pack("{s:s*}", "name", command_arg(call, 0)),
				 print_claims);
}
