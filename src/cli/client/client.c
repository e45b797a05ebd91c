// SPDX-License-Identifier: MIT
/*
 * client.c - the control socket from the user's side, and the daemon's start
 *
 * The daemon is started as a grandchild in a session of its own, with its log in DATA/daemon.log;
 * it says over a pipe when it is ready or why not, so that the user reads the reason at once.
 */
#include "cli/client/client.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "cli/client/locate.h"
#include "cli/client/save_progress.h"
#include "cli/term/output.h"
#include "mount/letgo.h"
#include "os/caller.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/network_manager.h"
#include "os/path_field.h"
#include "os/program.h"
#include <fcntl.h>
#include <limits.h>
#include <peerfs_version.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#define OLDEST_DAEMON "0.11.0" /* the oldest whose answers this command understands */
#define LOG_BYTES_MAX (4 << 20)
#define SLOW_START_MS 30000
#define START_MS (30 * 60000) /* as TimeoutStartSec= in the unit */
#define VERSION_MS 1000 /* a daemon that hangs must not defeat a command's own time limit */
#define STOP_MS 60000
#define SUCCESSOR_USEC 5000000 /* until a service manager has started the next daemon */
#define SOON_USEC 5000000
#define LOOK_NS 5000000

void client_put(FILE *to, struct bytes text)
{
	output_escaped(to, text);
}

enum exits client_fail(enum exits code, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	output_verror(code, format, args);
	va_end(args);
	return code;
}

bool client_is_roots(const char *path)
{
	if (!caller_is_other())
		return false;
	if (caller_owns(path))
		return true;
	output_warn("using %s as user %u, who owns the computer and can change that path. To use "
		    "it as root, choose a directory in which that user cannot write.",
		    path, (unsigned)geteuid());
	return false;
}

enum exits client_paths(struct paths *ret)
{
	char why[512];

	return paths_find(ret, why, sizeof(why)) ? client_fail(EXIT_USAGE, "%s", why) : EXIT_DONE;
}

/* ---- starting ---- */

static void exec_ours(char *const argv[])
{
	char path[PATHS_MAX];

	if (program_find(argv[0], path))
		(void)execv(path, argv);
}

enum exits client_become(void)
{
	char name[] = "peerfsd";
	char *argv[] = {name, NULL};

	exec_ours(argv);
	return client_fail(EXIT_FAILED, "cannot run peerfsd: %s. Check that it is installed.",
			   strerror(errno));
}

static bool logs_to_stderr;

void client_log_to_stderr(void)
{
	logs_to_stderr = true;
}

/* The log, begun anew when it has grown long. */
static int open_log(const struct paths *p)
{
	char path[PATHS_MAX + 16], old[PATHS_MAX + 32];
	struct stat st;

	if (logs_to_stderr)
		return fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
	if (paths_make(p->data))
		return -1;
	(void)snprintf(path, sizeof(path), "%s/daemon.log", p->data);
	(void)snprintf(old, sizeof(old), "%s.old", path);
	if (stat(path, &st) == 0 && st.st_size > LOG_BYTES_MAX)
		(void)rename(path, old);
	return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

/* Run one of our programs in a session of its own, with standard output and error going to out
 * and log.  Only ready is passed on to it.  Each of the three may be -1. */
static void detach(char *const argv[], int out, int log, int ready)
{
	const pid_t child = fork();

	(void)program_wait(child);
	if (child != 0)
		return;
	(void)setsid();
	if (fork() != 0)
		_exit(0);
	const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	sigset_t none;

	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	(void)dup2(null, 0);
	(void)dup2(out >= 0 ? out : null, 1);
	(void)dup2(log >= 0 ? log : null, 2);
	(void)fcntl(ready, F_SETFD, 0);
	(void)unsetenv("NOTIFY_SOCKET"); /* it belongs to the service that ran this command */
	if (chdir("/") == 0)
		exec_ours(argv);
	(void)dprintf(ready, "%d cannot run %s: %s. Check that it is installed.\n", EXIT_FAILED,
		      argv[0], strerror(errno));
	_exit(EXIT_FAILED);
}

void client_detach(const struct paths *p, char *const argv[])
{
	auto_fd log = open_log(p);

	detach(argv, -1, log, -1);
}

void client_detach_and_wait(const struct paths *p, char *const argv[])
{
	auto_fd log = open_log(p);
	int out[2];

	if (pipe2(out, O_CLOEXEC) < 0)
		return;
	detach(argv, out[1], log, -1);
	(void)close(out[1]);
	(void)poll(&(struct pollfd){.fd = out[0], .events = POLLIN}, 1, SLOW_START_MS);
	(void)close(out[0]);
}

void client_watch_metering(const struct paths *p)
{
	char program[] = "peerfs", family[] = "daemon", command[] = "hook", event[] = "metered";

	if (network_manager_has_bus())
		client_detach(p, (char *[]){program, family, command, event, NULL});
}

/* The daemon's one line; false: it ended or said nothing in time. */
static bool read_line(int fd, char *line, size_t size)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};

	if (poll(&p, 1, SLOW_START_MS) == 0)
		output_warn("the daemon is still starting. Rebuilding an index can take minutes.");
	const ssize_t len = poll(&p, 1, START_MS) == 1 ? read(fd, line, size - 1) : -1;

	if (len <= 0)
		return false;
	line[len] = 0; /* it is written at once, and shorter than PIPE_BUF */
	line[strcspn(line, "\n")] = 0;
	return true;
}

/* What the daemon, or a new one, says of its start. */
static enum exits hear(const struct paths *p, int ready, const char *which)
{
	char line[1024] = "", *text;

	if (!read_line(ready, line, sizeof(line)))
		return client_fail(EXIT_NO_DAEMON, "%s did not start. See its log: %s/daemon.log",
				   which, p->data);
	long code = strtol(line, &text, 10);

	return code ? client_fail((enum exits)code, "%s did not start:%s", which, text) : EXIT_DONE;
}

/* Explain a PEERFS_HOME that another user owns, as root does a container's new volume. */
static enum exits check_owner(const struct paths *p)
{
	const char *home = getenv("PEERFS_HOME");
	struct stat st;

	if (!home || access(p->data, W_OK) == 0 || access(home, W_OK) == 0 || errno != EACCES ||
	    stat(home, &st) < 0 || st.st_uid == geteuid())
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "cannot write to %s: it belongs to user %u, and peerfs runs as user %u. "
			   "Run as root (for a container, on its volume): chown -R %u:%u %s",
			   home, st.st_uid, geteuid(), geteuid(), getegid(), output_quote(home));
}

enum exits client_start(const struct paths *p, bool replace)
{
	char name[] = "peerfsd", option[] = "--ready-fd", number[16], take_over[] = "--replace";
	char *argv[] = {name, option, number, replace ? take_over : NULL, NULL};
	auto_fd log = open_log(p);
	int ready[2];

	if (check_owner(p))
		return EXIT_FAILED;
	if (pipe2(ready, O_CLOEXEC) < 0)
		return client_fail(EXIT_FAILED, "cannot create a pipe: %s", strerror(errno));
	(void)snprintf(number, sizeof(number), "%d", ready[1]);
	detach(argv, -1, log, ready[1]);
	(void)close(ready[1]);
	enum exits x = hear(p, ready[0], replace ? "the new daemon" : "the daemon");

	(void)close(ready[0]);
	if (!x)
		client_watch_metering(p);
	return x;
}

/* That there are no events is no reason to fail, nor to talk. */
void client_poke(const struct paths *p, const char *name, const char *dir)
{
	char program[] = "peerfs-poke", *argv[] = {program, strdup(name), strdup(dir), NULL};

	if (argv[1] && argv[2])
		client_detach(p, argv);
	free(argv[1]);
	free(argv[2]);
}

enum exits client_let_go(const struct paths *p)
{
	char text[1024];

	return letgo(p, text, sizeof(text)) ? client_fail(EXIT_FAILED, "%s", text) : EXIT_DONE;
}

enum err client_connect_soon(const struct paths *p, struct ctl *ret)
{
	const struct timespec pause = {.tv_nsec = LOOK_NS};
	const uint64_t begun = clock_usec();
	enum err e = ctl_connect(p->socket, ret);

	while (e == ERR_CLOSED) {
		const uint64_t waited = clock_usec() - begun;
		if (!(waited < SUCCESSOR_USEC && letgo_is_held(p)) &&
		    !(waited < SOON_USEC && letgo_process(p)))
			break;
		(void)nanosleep(&pause, NULL);
		e = ctl_connect(p->socket, ret);
	}
	return e;
}

static enum exits (*starter)(const struct paths *p);

void client_set_starter(enum exits (*start)(const struct paths *p))
{
	starter = start;
}

static bool accepts_daemon; /* A daemon is never replaced by an older one, so one check suffices. */

void client_accept_old_daemon(void)
{
	accepts_daemon = true;
}

enum exits client_check_age(const struct paths *p)
{
	json_auto_t *answer = NULL;
	struct ctl c;

	if (accepts_daemon || ctl_connect(p->socket, &c))
		return EXIT_DONE;
	enum err e = ctl_request(&c, "status",
				 json_pack("{s:b, s:b}", "only_version", true, "quick", true), -1);

	if (!e)
		e = ctl_receive(&c, VERSION_MS, &answer);
	ctl_close(&c);
	const char *version = field_text(json_object_get(answer, "parameters"), "version");

	/* Without an answer, the command's own request waits or fails, and reports why. */
	accepts_daemon = e || !version[0] || strverscmp(version, OLDEST_DAEMON) >= 0;
	if (accepts_daemon)
		return EXIT_DONE;
	return client_fail(EXIT_VERSION,
			   "the running daemon is peerfs %s, which is too old for this command. "
			   "Run: peerfs daemon restart",
			   version);
}

enum exits client_connect(const struct paths *p, bool start, struct ctl *ret)
{
	enum exits stuck = client_let_go(p);

	if (stuck)
		return stuck;
	enum err e = client_connect_soon(p, ret);

	if (e == ERR_CLOSED && start) {
		enum exits x = starter ? starter(p) : client_start(p, false);

		/* of two that start it at once one fails, and finds the other's */
		e = ctl_connect(p->socket, ret);
		if (e && x)
			return x;
	}
	if (e == ERR_CLOSED)
		return client_not_running(p);
	if (e)
		return client_fail(EXIT_FAILED, "cannot reach the daemon at %s: %s", p->socket,
				   strerror(errno));
	const enum exits too_old = client_check_age(p);

	if (too_old)
		ctl_close(ret);
	return too_old;
}

enum exits client_not_running(const struct paths *p)
{
	const long process = letgo_process(p);

	if (process)
		return client_fail(EXIT_NO_DAEMON,
				   CLIENT_HANGS
				   ". " CLIENT_MAY_BE_STARTING
				   ". Otherwise run: peerfs daemon stop; peerfs daemon start",
				   process, p->data);
	if (!locate_any())
		return client_fail(
			EXIT_NO_DAEMON, CLIENT_NO_DAEMON
			", and this computer has no folders yet. Run \"peerfs create DIR\" to "
			"share a directory, or \"peerfs join CODE\" to join a folder.");
	return client_fail(EXIT_NO_DAEMON, CLIENT_NO_DAEMON ". Run: peerfs daemon start");
}

bool client_is_other_version(const json_t *status)
{
	return !field_is(status, "version", PEERFS_VERSION);
}

json_t *client_peek(struct ctl *c, const char *method, json_t *take_parameters)
{
	json_t *answer, *result = NULL;

	if (ctl_ask(c, method, take_parameters, -1, &answer))
		return NULL;
	if (!json_object_get(answer, "error"))
		result = json_incref(json_object_get(answer, "parameters"));
	json_decref(answer);
	return result;
}

/* The answer has no survey of the files, which takes many seeks in a large folder. */
json_t *client_status(const struct paths *p)
{
	struct ctl c;

	if (client_connect_soon(p, &c))
		return NULL;
	json_t *status = client_peek(&c, "status", json_pack("{s:b}", "quick", true));

	ctl_close(&c);
	return status;
}

/* Warn about the folders that an answer leaves out, once even if the command asks repeatedly. */
static void warn_skipped(const json_t *answer)
{
	static bool warned;
	const json_t *skipped = json_object_get(answer, "skipped_folders");

	for (size_t i = 0; !warned && i < json_array_size(skipped); i++)
		output_warn("skipped a folder: %s", field_text(json_array_get(skipped, i), "text"));
	warned |= skipped != NULL;
}

/* Warn about a save that an answer lacks, once even if the command asks repeatedly. */
static void warn_unstored(json_t *answer)
{
	static bool warned;
	const char *text = field_text(answer, "unstored");

	if (text[0] && !warned)
		output_warn("%s", text);
	warned |= text[0] != 0;
	(void)json_object_del(answer, "unstored");
}

enum exits client_ask(struct ctl *c, const char *method, json_t *take_parameters, int fd,
		      json_t **ret)
{
	json_t *answer = NULL;
	const enum err e = save_progress_ask(c, method, take_parameters, fd, &answer);

	return client_result(e, answer, ret);
}

enum exits client_result(enum err e, json_t *answer, json_t **ret)
{
	if (e)
		return client_fail(
			EXIT_NO_DAEMON,
			"lost the connection to the daemon (%s). Run: peerfs daemon status",
			err_text(e));
	json_t *parameters = json_object_get(answer, "parameters");

	if (json_object_get(answer, "error")) {
		json_int_t code = json_integer_value(json_object_get(parameters, "exit"));
		const char *text = json_string_value(json_object_get(parameters, "text"));
		enum exits x = client_fail(code > 0 ? (enum exits)code : EXIT_FAILED, "%s",
					   text ? text : "the daemon gave no reason");

		json_decref(answer);
		return x;
	}
	warn_skipped(parameters);
	warn_unstored(parameters);
	if (ret)
		*ret = json_incref(parameters);
	json_decref(answer);
	return EXIT_DONE;
}

/* ---- stopping ---- */

/* Whether a program starts, and takes what a daemon of that format leaves. */
static bool takes(const char *program, json_int_t format)
{
	char number[24];
	const char *argv[] = {program, "--takes", number, NULL};

	(void)snprintf(number, sizeof(number), "%lld", (long long)format);
	return program_wait(program_start(argv, (int[]){-1, -1, -1}, NULL)) == 0;
}

static enum exits become(struct ctl *c, const struct paths *p, const char *program)
{
	int ready[2];

	if (pipe2(ready, O_CLOEXEC) < 0)
		return client_fail(EXIT_FAILED, "cannot create a pipe: %s", strerror(errno));
	enum exits x =
		client_ask(c, "restart", json_pack("{s:s}", "program", program), ready[1], NULL);

	(void)close(ready[1]);
	if (!x)
		x = hear(p, ready[0], "the new daemon");
	(void)close(ready[0]);
	return x;
}

void client_poke_all(const struct paths *p)
{
	json_t *status = client_status(p), *f;
	size_t k;

	json_array_foreach(json_object_get(status, "folders"), k, f)
	{
		const char *name = json_string_value(json_object_get(f, "name"));
		const char *dir = json_string_value(json_object_get(f, "mount"));

		if (name && dir && *dir && !field_flag(f, "inotify"))
			client_poke(p, name, dir);
	}
	json_decref(status);
}

enum exits client_restart(const struct paths *p)
{
	char program[PATHS_MAX];
	json_t *status = NULL;
	struct ctl c;
	enum exits x = client_connect(p, false, &c);

	if (x)
		return x;
	x = client_ask(&c, "status", json_pack("{s:b}", "quick", true), -1, &status);
	json_int_t format = json_integer_value(json_object_get(status, "handover"));
	json_decref(status);
	if (!x && !program_find("peerfsd", program))
		x = client_fail(EXIT_FAILED, "cannot find peerfsd. Check that it is installed.");
	if (!x && !takes(program, format))
		x = client_fail(EXIT_VERSION,
				"%s does not start, or cannot take over from the running daemon, "
				"which keeps running. Check the installation, and run: peerfs "
				"daemon stop && peerfs daemon start",
				program);
	if (!x)
		x = become(&c, p, program);
	ctl_close(&c);
	return x;
}

enum exits client_wait_exit(int pidfd, long process)
{
	struct pollfd p = {.fd = pidfd, .events = POLLIN};

	if (pidfd < 0 || poll(&p, 1, STOP_MS) == 1)
		return EXIT_DONE;
	return client_fail(EXIT_TIME,
			   "the daemon (process %ld) is still stopping. Run: peerfs daemon status",
			   process);
}

/* ---- paths ---- */

enum exits client_absolute(const char *dir, char ret[PATHS_MAX])
{
	char parent[PATHS_MAX], real[PATH_MAX];
	size_t len = strlen(dir);

	while (len > 1 && dir[len - 1] == '/')
		len--;
	if (len == 0)
		return client_fail(EXIT_USAGE, "\"\" is not a path");
	if (len >= sizeof(parent))
		return client_fail(EXIT_USAGE, "%.60s...: the path is too long", dir);
	memcpy(parent, dir, len);
	parent[len] = 0;
	char *slash = strrchr(parent, '/');
	const char *last = slash ? slash + 1 : parent;

	if (strcmp(last, "..") == 0 || strcmp(last, ".") == 0 || !*last) {
		if (!realpath(parent, real))
			return client_fail(EXIT_NO_SUCH, "%s: %s", dir, strerror(errno));
		(void)snprintf(ret, PATHS_MAX, "%.*s", PATHS_MAX - 1, real);
		return EXIT_DONE;
	}
	char name[PATHS_MAX];

	(void)snprintf(name, sizeof(name), "%s", last);
	if (slash)
		slash[slash == parent] = 0;
	if (!realpath(slash ? parent : ".", real))
		return client_fail(EXIT_NO_SUCH, "%s: %s", slash ? parent : ".", strerror(errno));
	int n = snprintf(ret, PATHS_MAX, "%s/%s", strcmp(real, "/") == 0 ? "" : real, name);

	return n < PATHS_MAX ? EXIT_DONE : client_fail(EXIT_USAGE, "%s: the path is too long", dir);
}

/* Whether a path may be one; if not, it is said.  A long one is not repeated. */
static bool is_path(const char *path)
{
	const size_t len = strlen(path);

	if (len == 0)
		(void)client_fail(EXIT_USAGE, "\"\" is not a path");
	else if (len >= PATHS_ENTRY_MAX)
		(void)client_fail(EXIT_USAGE,
				  "%.60s...: the path is too long (%zu bytes; the limit is %d)",
				  path, len, PATHS_ENTRY_MAX - 1);
	for (const char *at = path; len && len < PATHS_ENTRY_MAX; at++) {
		const size_t part = strcspn(at, "/");

		if (part > NAME_BYTES_MAX) {
			(void)client_fail(
				EXIT_USAGE,
				"%.60s...: the name is too long (%zu bytes; the limit is %d)", at,
				part, NAME_BYTES_MAX);
			return false;
		}
		at += part;
		if (!*at)
			return true;
	}
	return false;
}

/* The directory of an entry, or the nearest one above it that is there.  *done: how much of text,
 * which is cut up, that stands for. */
static char *nearest(char *text, size_t *done)
{
	for (;;) {
		char *slash = strrchr(text, '/');
		const char *dir = slash == text ? "/" : slash ? text : ".";

		*done = slash ? (size_t)(slash - text) + 1 : 0;
		if (slash && slash != text)
			*slash = 0;
		char *real = realpath(dir, NULL);

		if (real || !slash || slash == text ||
		    (errno != ENOENT && errno != ENOTDIR && errno != EACCES))
			return real;
	}
}

static char *absolute_entry(const char *path, enum exits *x)
{
	char *text = is_path(path) ? strdup(path) : NULL, *ret = NULL;
	size_t len = text ? strlen(text) : 0, done = len;

	*x = EXIT_USAGE;
	if (!text)
		return NULL;
	while (len > 1 && text[len - 1] == '/')
		text[--len] = 0;
	const char *last = strrchr(text, '/') ? strrchr(text, '/') + 1 : text;
	bool whole = !*last || strcmp(last, ".") == 0 || strcmp(last, "..") == 0;
	char *real = whole ? realpath(text, NULL) : nearest(text, &done);

	if (!real)
		*x = client_fail(EXIT_NO_SUCH, "%s: %s", path, strerror(errno));
	else if (asprintf(&ret, "%s/%s", strcmp(real, "/") == 0 ? "" : real, path + done) < 0)
		ret = NULL;
	free(real);
	free(text);
	if (!ret)
		return NULL;
	for (len = strlen(ret); len > 1 && ret[len - 1] == '/';)
		ret[--len] = 0;
	if (is_path(ret))
		return ret;
	free(ret);
	return NULL;
}

char *client_entry(const char *path, enum exits *x)
{
	struct located folder;
	const char *rest = locate_named_path(path, &folder);
	char *whole;

	if (!rest)
		return absolute_entry(path, x);
	*x = EXIT_USAGE;
	if (!is_path(path) ||
	    asprintf(&whole, "%s%s", folder.dir[0] ? folder.dir : folder.name, rest) < 0)
		return NULL;
	for (size_t len = strlen(whole); len > 1 && whole[len - 1] == '/';)
		whole[--len] = 0;
	if (!folder.dir[0])
		return whole;
	char *ret = absolute_entry(whole, x);

	free(whole);
	return ret;
}

bool client_is_utf8(const char *s)
{
	return path_field_is_utf8(s);
}

json_t *client_path(json_t *o, const char *key, const char *path)
{
	return path_field_put(o, key, path);
}

bool client_read_path(const json_t *o, const char *key, char *ret, size_t room)
{
	return path_field_get(o, key, ret, room);
}

enum exits client_once(bool start, const char *method, json_t *take_parameters, json_t **ret)
{
	struct paths p;
	struct ctl c;
	enum exits x = client_paths(&p);

	if (!x)
		x = client_connect(&p, start, &c);
	if (x) {
		json_decref(take_parameters);
		return x;
	}
	x = client_ask(&c, method, take_parameters, -1, ret);
	ctl_close(&c);
	return x;
}

enum exits client_folders(const char *name, json_t **ret)
{
	json_t *answer = NULL, *f;
	size_t k;
	const enum exits x =
		name ? client_once(false, "folder", json_pack("{s:s}", "name", name), &answer)
		     : client_once(false, "status", json_pack("{s:b}", "quick", true), &answer);

	*ret = x ? NULL : name ? json_pack("[s]", name) : json_array();
	if (x)
		return x;
	json_array_foreach(json_object_get(answer, "folders"), k, f)
	{
		(void)json_array_append(*ret, json_object_get(f, "name"));
	}
	json_decref(answer);
	return EXIT_DONE;
}
