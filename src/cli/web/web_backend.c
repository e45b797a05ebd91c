// SPDX-License-Identifier: MIT
/*
 * web_backend.c - call the daemon or run a peerfs command, from any thread
 *
 * Each call has its own connection, so a slow one delays no other, and the page survives a restart
 * of the daemon.  The functions of client.h cannot be used here, because they print their errors.
 */
#include "cli/web/web_backend.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

json_t *web_backend_error(enum exits code, const char *format, ...)
{
	char text[2048];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	return json_pack("{s:o, s:i}", "error", json_string_nocheck(text), "exit", (int)code);
}

/* Wait until fd is readable.  Returns false if the server stops first. */
static bool await(const struct web_backend *backend, int fd)
{
	struct pollfd fds[] = {{.fd = fd, .events = POLLIN},
			       {.fd = backend->stop_fd, .events = POLLIN}};

	while (poll(fds, ARRAY_LEN(fds), -1) < 0 && errno == EINTR)
		;
	return !fds[1].revents;
}

static json_t *stopping(void)
{
	return web_backend_error(EXIT_FAILED, "peerfs web is stopping");
}

/* ---- the daemon ---- */

static json_t *connection_lost(enum err e)
{
	return web_backend_error(
		EXIT_NO_DAEMON, "lost the connection to the daemon (%s). Run: peerfs daemon status",
		err_text(e));
}

/* Connect and send a request.  Returns NULL, or the failure. */
static json_t *send_request(struct ctl *c, const char *method, json_t *take_parameters, int fd)
{
	struct paths paths; /* the socket moves when an earlier version's daemon is replaced */
	char why[512];

	if (paths_find(&paths, why, sizeof(why)) || ctl_connect(paths.socket, c)) {
		json_decref(take_parameters);
		return web_backend_error(EXIT_NO_DAEMON,
					 "the daemon is not running. Run: peerfs daemon start");
	}
	const enum err e = ctl_request(c, method, take_parameters, fd);

	if (!e)
		return NULL;
	ctl_close(c);
	return connection_lost(e);
}

static json_t *receive_result(const struct web_backend *backend, struct ctl *c)
{
	json_t *answer;

	if (!await(backend, c->fd))
		return stopping();
	const enum err e = ctl_receive(c, -1, &answer);

	if (e)
		return connection_lost(e);
	json_t *result = json_object_get(answer, "parameters");

	if (json_object_get(answer, "error"))
		result = web_backend_error((enum exits)field_number(result, "exit"), "%s",
					   field_text(result, "text"));
	else
		(void)json_incref(result);
	json_decref(answer);
	return result;
}

json_t *web_backend_ask(const struct web_backend *backend, const char *method,
			json_t *take_parameters)
{
	struct ctl c;
	json_t *result = send_request(&c, method, take_parameters, -1);

	if (result)
		return result;
	result = receive_result(backend, &c);
	ctl_close(&c);
	return result;
}

/* Read a stream to its end.  Returns NULL, or the failure. */
static json_t *read_stream(const struct web_backend *backend, int fd, struct wr *to)
{
	uint8_t part[4096];

	while (await(backend, fd)) {
		const ssize_t len = read(fd, part, sizeof(part));

		if (len < 0)
			return connection_lost(fdio_errno(errno));
		if (len == 0)
			return NULL;
		wr_raw(to, part, (size_t)len);
		if (to->bad || to->len > WEB_BACKEND_READ_MAX)
			return web_backend_error(EXIT_FALSE, "the file is too large to show");
	}
	return stopping();
}

static json_t *receive_contents(const struct web_backend *backend, struct ctl *c, int stream)
{
	struct wr contents = {0};
	json_t *result = read_stream(backend, stream, &contents);

	if (!result)
		result = receive_result(backend, c);
	if (!json_object_get(result, "error"))
		field_set(result, "lines",
			  json_stringn_nocheck(contents.len ? (const char *)contents.at : "",
					       contents.len));
	wr_fini(&contents);
	return result;
}

json_t *web_backend_read(const struct web_backend *backend, json_t *take_parameters)
{
	struct ctl c;
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) {
		json_decref(take_parameters);
		return web_backend_error(EXIT_FAILED, "cannot create a socket: %s",
					 strerror(errno));
	}
	auto_fd stream = ends[0];
	json_t *result = send_request(&c, "past_read", take_parameters, ends[1]);

	(void)close(ends[1]);
	if (result)
		return result;
	result = receive_contents(backend, &c, stream);
	ctl_close(&c);
	return result;
}

/* ---- commands ---- */

int web_backend_spawn(char *const argv[], int out, int err, pid_t *ret)
{
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	sigset_t none;

	(void)sigemptyset(&none);
	(void)posix_spawnattr_init(&attributes);
	(void)posix_spawnattr_setsigmask(&attributes, &none);
	(void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSID);
	(void)posix_spawn_file_actions_init(&files);
	const bool ready =
		!posix_spawn_file_actions_adddup2(&files, out, STDOUT_FILENO) &&
		!posix_spawn_file_actions_adddup2(&files, err, STDERR_FILENO) &&
		!posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
	const int error =
		ready ? posix_spawnp(ret, argv[0], &files, &attributes, argv, environ) : ENOMEM;

	(void)posix_spawn_file_actions_destroy(&files);
	(void)posix_spawnattr_destroy(&attributes);
	return error;
}

/* Return the lines that a command has written to a file, without the program's name. */
static json_t *lines_of(int fd)
{
	char *text = malloc(WEB_BACKEND_READ_MAX);
	struct bytes rest = {(const uint8_t *)text, 0}, line;
	const struct bytes name = bytes_text("peerfs: ");
	json_t *lines = json_array();

	if (text && fdio_read_some(fd, text, WEB_BACKEND_READ_MAX, 0, &rest.len))
		rest.len = 0;
	while (text_next_line(&rest, &line)) {
		if (bytes_prefix(line, name))
			line = text_after(line, name.len);
		(void)json_array_append_new(lines,
					    json_stringn_nocheck((const char *)line.at, line.len));
	}
	free(text);
	return lines;
}

/* Wait for a child, and return its exit code.  If the server stops first, end the child. */
static int await_child(const struct web_backend *backend, pid_t child)
{
	auto_fd pidfd = (int)syscall(SYS_pidfd_open, child, 0);
	int status = -1;

	if (pidfd >= 0 && !await(backend, pidfd))
		(void)kill(child, SIGTERM);
	while (waitpid(child, &status, 0) < 0 && errno == EINTR)
		;
	return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILED;
}

static int spawn_self(const json_t *arguments, int out, int err, pid_t *ret)
{
	const size_t count = json_array_size(arguments) + 1;
	char **argv = calloc(count + 1, sizeof(*argv));
	int error = argv ? 0 : ENOMEM;

	for (size_t i = 0; !error && i < count; i++) {
		argv[i] = strdup(i ? json_string_value(json_array_get(arguments, i - 1))
				   : "/proc/self/exe");
		error = argv[i] ? 0 : ENOMEM;
	}
	if (!error && argv[0])
		error = web_backend_spawn(argv, out, err, ret);
	for (size_t i = 0; argv && i < count; i++)
		free(argv[i]);
	free(argv);
	return error;
}

json_t *web_backend_run(const struct web_backend *backend, const json_t *arguments)
{
	/* These files are in memory, so they work on a full disk. */
	auto_fd out = memfd_create("output", MFD_CLOEXEC);
	auto_fd err = memfd_create("errors", MFD_CLOEXEC);
	pid_t child = 0;
	const int error = out < 0 || err < 0 ? errno : spawn_self(arguments, out, err, &child);

	if (error || !child)
		return web_backend_error(EXIT_FAILED, "cannot run peerfs: %s", strerror(error));
	const int code = await_child(backend, child);

	return json_pack("{s:i, s:o, s:o}", "exit", code, "output", lines_of(out), "errors",
			 lines_of(err));
}
