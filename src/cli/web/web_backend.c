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
#include "os/program.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#define STREAM_BUFFER (1 << 20) /* the daemon decrypts the next part meanwhile */
#define TURN_MS 2000
#define PRINTED_MAX (16U << 20)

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
	return web_backend_error(EXIT_NO_DAEMON, "peerfs web is stopping");
}

/* ---- the daemon ---- */

static json_t *connection_lost(enum err e)
{
	return web_backend_error(
		EXIT_NO_DAEMON, "lost the connection to the daemon (%s). Run: peerfs daemon status",
		err_text(e));
}

static NOINLINE enum err connect_to(const struct web_backend *backend, bool waits, struct ctl *ret)
{
	struct paths paths;
	char why[512];
	int ends[2];

	if (!backend->gate_fd) {
		if (paths_find(&paths, why, sizeof(why)))
			return ERR_CLOSED;
		return waits ? client_connect_soon(&paths, ret) : ctl_connect(paths.socket, ret);
	}
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return fail(ERR_IO);
	(void)fdio_send(backend->gate_fd, "{}", sizeof("{}"), ends[1]);
	(void)close(ends[1]);
	*ret = (struct ctl){.fd = ends[0], .passed = -1};
	return ERR_OK;
}

/* Connect and send a request.  Returns NULL, or the failure. */
static json_t *send_request(const struct web_backend *backend, struct ctl *c, const char *method,
			    json_t *take_parameters, int fd, bool waits)
{
	if (connect_to(backend, waits, c)) {
		json_decref(take_parameters);
		return web_backend_error(EXIT_NO_DAEMON,
					 "the daemon is not running. Run: peerfs daemon start");
	}
	if (backend->umask)
		field_set_number(take_parameters, "umask", backend->umask);
	if (backend->gate_fd)
		field_set_text(take_parameters, "credential", backend->credential);
	const enum err e = ctl_request(c, method, take_parameters, fd);

	if (!e)
		return NULL;
	ctl_close(c);
	return connection_lost(e);
}

static json_t *receive_result(const struct web_backend *backend, struct ctl *c)
{
	json_auto_t *answer = NULL;

	if (!await(backend, c->fd))
		return stopping();
	const enum err e = ctl_receive(c, -1, &answer);

	if (e)
		return connection_lost(e);
	json_t *result = json_object_get(answer, "parameters");

	if (json_object_get(answer, "error"))
		return json_pack("{s:s, s:i}", "error", field_text(result, "text"), "exit",
				 (int)field_number(result, "exit"));
	return json_incref(result);
}

json_t *web_backend_call(const struct web_backend *backend, const char *method,
			 json_t *take_parameters, int fd, bool waits)
{
	struct ctl c;
	json_t *result = send_request(backend, &c, method, take_parameters, fd, waits);

	if (result)
		return result;
	result = receive_result(backend, &c);
	ctl_close(&c);
	return result;
}

json_t *web_backend_ask(const struct web_backend *backend, const char *method,
			json_t *take_parameters)
{
	return web_backend_call(backend, method, take_parameters, -1, false);
}

json_t *web_backend_stream_open(const struct web_backend *backend,
				struct web_backend_stream *stream, const char *method,
				json_t *take_parameters)
{
	int ends[2];

	web_backend_stream_close(stream);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) {
		json_decref(take_parameters);
		return web_backend_error(EXIT_FAILED, "cannot create a socket: %s",
					 strerror(errno));
	}
	(void)setsockopt(ends[1], SOL_SOCKET, SO_SNDBUF, &(int){STREAM_BUFFER}, sizeof(int));
	json_t *failure = send_request(backend, &stream->control, method, take_parameters, ends[1],
				       stream->was_open);

	(void)close(ends[1]);
	if (failure)
		(void)close(ends[0]);
	stream->fd = ends[0];
	stream->is_open = stream->was_open = !failure;
	return failure;
}

size_t web_backend_stream_read(const struct web_backend *backend, struct web_backend_stream *stream,
			       void *to, size_t size, json_t **ret)
{
	const ssize_t len = await(backend, stream->fd) ? read(stream->fd, to, size) : 0;

	if (len > 0)
		return (size_t)len;
	*ret = len && errno != ECONNRESET ? connection_lost(fdio_errno(errno))
					  : receive_result(backend, &stream->control);
	return 0;
}

void web_backend_stream_close(struct web_backend_stream *stream)
{
	if (!stream->is_open)
		return;
	(void)close(stream->fd);
	ctl_close(&stream->control);
	stream->is_open = false;
}

size_t web_backend_reader_read(struct web_backend_reader *r, char *to, size_t size)
{
	size_t len = r->stream.is_open ? web_backend_stream_read(&r->backend, &r->stream, to, size,
								 &r->result)
				       : 0;

	if (!len) {
		json_decref(r->result);
		field_set_number(r->parameters, "offset", r->offset);
		field_set_number(r->parameters, "length", r->end - r->offset);
		field_set_number(r->parameters, "for_ms", TURN_MS);
		r->result = web_backend_stream_open(&r->backend, &r->stream, "past_read",
						    json_incref(r->parameters));
		if (r->stream.is_open)
			len = web_backend_stream_read(&r->backend, &r->stream, to, size,
						      &r->result);
	}
	r->offset += len;
	return len;
}

void web_backend_reader_close(struct web_backend_reader *r)
{
	web_backend_stream_close(&r->stream);
	json_decref(r->parameters);
	json_decref(r->result);
	*r = (struct web_backend_reader){.backend = r->backend, .stream.was_open = true};
}

json_t *web_backend_read(const struct web_backend *backend, json_t *take_parameters)
{
	struct web_backend_stream stream = {.is_open = false};
	json_t *result = web_backend_stream_open(backend, &stream, "past_read", take_parameters);
	struct wr contents = {0};
	uint8_t part[1024];

	for (size_t len = 1; len && !result;) {
		len = web_backend_stream_read(backend, &stream, part, sizeof(part), &result);
		wr_raw(&contents, part, len);
		if (len && (contents.bad || contents.len > WEB_BACKEND_READ_MAX))
			result = web_backend_error(EXIT_FALSE, "the file is too large to show");
	}
	web_backend_stream_close(&stream);
	if (!json_object_get(result, "error"))
		field_set(result, "lines",
			  json_stringn_nocheck(contents.len ? (const char *)contents.at : "",
					       contents.len));
	wr_fini(&contents);
	return result;
}

/* ---- commands ---- */

static void leave_session(void)
{
	(void)setsid();
}

int web_backend_spawn(const char *const argv[], const int fds[3], pid_t *ret)
{
	const pid_t child = program_start(argv, fds, leave_session);

	*ret = MAX(child, 0);
	return child < 0 ? errno : 0;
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

json_t *web_backend_printed(int fd)
{
	uint64_t size = 0;
	char *text = fdio_size(fd, &size) || size > PRINTED_MAX ? NULL : malloc((size_t)size + 1);
	json_t *merged = json_object();
	json_error_t end;
	size_t len = 0;

	if (text && fdio_read_some(fd, text, (size_t)size, 0, &len))
		len = 0;
	for (size_t at = 0; at < len; at += (size_t)end.position)
		if (json_object_update_new(merged, json_loadb(text + at, len - at,
							      JSON_DISABLE_EOF_CHECK, &end)) < 0)
			break;
	free(text);
	return merged;
}

/* Wait for a child, and return its exit code.  If the server stops first, end the child. */
static int await_child(const struct web_backend *backend, pid_t child)
{
	auto_fd pidfd = (int)syscall(SYS_pidfd_open, child, 0);

	if (pidfd >= 0 && !await(backend, pidfd))
		(void)kill(child, SIGTERM);
	const int code = program_wait(child);

	return code >= 0 && code < 128 ? code : EXIT_FAILED;
}

int web_backend_spawn_self(const json_t *arguments, const int fds[3], pid_t *ret)
{
	const size_t count = json_array_size(arguments);
	const char **argv = calloc(count + 2, sizeof(*argv));

	if (!argv)
		return ENOMEM;
	argv[0] = "/proc/self/exe";
	for (size_t i = 0; i < count; i++)
		argv[i + 1] = json_string_value(json_array_get(arguments, i));
	const int error = web_backend_spawn(argv, fds, ret);

	free(argv);
	return error;
}

json_t *web_backend_run(const struct web_backend *backend, const json_t *arguments)
{
	/* These files are in memory, so they work on a full disk. */
	auto_fd out = memfd_create("output", MFD_CLOEXEC);
	auto_fd err = memfd_create("errors", MFD_CLOEXEC);
	pid_t child = 0;
	const int error =
		out < 0 || err < 0
			? errno
			: web_backend_spawn_self(arguments, (int[]){-1, out, err}, &child);

	if (error || !child)
		return web_backend_error(EXIT_FAILED, "cannot run peerfs: %s", strerror(error));
	const int code = await_child(backend, child);
	const char *option = json_string_value(json_array_get(arguments, 1));
	const bool is_json = option && strcmp(option, "--json") == 0;

	return json_pack("{s:i, s:o, s:o}", "exit", code, is_json ? "printed" : "output",
			 is_json ? web_backend_printed(out) : lines_of(out), "errors",
			 lines_of(err));
}
