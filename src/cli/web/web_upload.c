// SPDX-License-Identifier: MIT
/*
 * web_upload.c - pass an uploaded file to the daemon
 *
 * The headers become the parameters of the control method "upload", which makes all checks.
 * An upload can take hours, so a gateway judges its login or link again before the last bytes.
 */
#include "cli/web/web_upload.h"
#include "cli/web/web_link.h"
#include "os/field.h"
#include <sys/socket.h>

#define UPLOADS_MAX 6 /* each takes one of the daemon's control connections */

struct upload {
	struct web_backend backend;
	struct web_backend_stream stream;
	char *credential; /* the backend's, which has to outlast the request's first call */
	json_t *destination; /* its "path_hex", or NULL for an outsider, whose link gives it */
	uint64_t left; /* bytes of the body that have not arrived */
	json_t *result; /* set once the daemon has stopped reading */
};

static _Atomic unsigned uploads;

static struct http_reply reply_to(json_t *take_result)
{
	static const unsigned statuses[] = {[EXIT_NO_DAEMON] = 503,
					    [EXIT_TIME] = 503,
					    [EXIT_CONFLICT] = 409,
					    [EXIT_NO_SPACE] = 507};
	json_auto_t *result = take_result;
	const uint64_t code = field_number(result, "exit");

	if (!result || json_object_get(result, "error"))
		return http_text(code < ARRAY_LEN(statuses) && statuses[code] ? statuses[code]
									      : 403,
				 field_text(result, "error"));
	struct http_reply reply =
		http_text(field_flag(result, "duplicate") ? 200 : 201, "uploaded");

	if (json_object_get(result, "name_hex")) /* The contents are under a numbered name. */
		http_add_header(&reply, "Peerfs-Name", "%s", field_text(result, "name_hex"));
	return reply;
}

static bool has_header(const struct http_request *request, const char *name, const char *value)
{
	const char *text = http_header(request, name);

	return text && strcmp(text, value) == 0;
}

static json_t *parameters_of(const struct http_request *request)
{
	const char *modified = http_header(request, "Peerfs-Modified");
	const char *offset = http_header(request, "Peerfs-Offset");

	return json_pack("{s:s, s:I, s:I, s:b, s:b, s:b, s:s*, s:s*, s:I}", "path_hex",
			 request->path + strlen(WEB_UPLOAD_PREFIX), "size",
			 strtoll(http_header(request, "Content-Length"), NULL, 10), "modified_ms",
			 modified ? strtoll(modified, NULL, 10) : 0, "replace",
			 has_header(request, "If-Match", "*"), "keep_both",
			 has_header(request, "Peerfs-Keep-Both", "yes"), "parents",
			 has_header(request, "Peerfs-Parents", "yes"), "stamp",
			 http_header(request, "Peerfs-Stamp"), "checksum",
			 http_header(request, "Peerfs-Checksum"), "offset",
			 offset ? strtoll(offset, NULL, 10) : 0);
}

/* The path is /send/ID/NAME, with the name in hexadecimal. */
static json_t *outsiders_parameters_of(const struct http_request *request)
{
	const char *id = request->path + strlen(WEB_LINK_SEND), *slash = strchr(id, '/');
	const char *modified = http_header(request, "Peerfs-Modified");
	const char *offset = http_header(request, "Peerfs-Offset");

	return json_pack("{s:s, s:I, s:I, s:s*, s:I}", "name_hex", slash ? slash + 1 : "", "size",
			 strtoll(http_header(request, "Content-Length"), NULL, 10), "modified_ms",
			 modified ? strtoll(modified, NULL, 10) : 0, "checksum",
			 http_header(request, "Peerfs-Checksum"), "offset",
			 offset ? strtoll(offset, NULL, 10) : 0);
}

static json_t *open_stream(struct upload *u, const struct http_request *request)
{
	const bool is_outsider = bytes_prefix(bytes_text(request->path), bytes_text(WEB_LINK_SEND));

	/* Outsiders leave some uploads for those who have logged in. */
	if (++uploads > (is_outsider ? UPLOADS_MAX * 2 / 3 : UPLOADS_MAX))
		return web_backend_error(EXIT_TIME, "too many uploads at once. Try again later.");
	u->backend.credential = u->credential = strdup(u->backend.credential);
	if (!u->credential)
		return web_backend_error(EXIT_FAILED, "out of memory");
	if (!is_outsider) {
		json_t *parameters = parameters_of(request);

		u->destination = json_incref(json_object_get(parameters, "path_hex"));
		return web_backend_stream_open(&u->backend, &u->stream, "upload", parameters);
	}
	if (!u->backend.gate_fd) /* The local page has no links. */
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	return web_backend_stream_open(&u->backend, &u->stream, "receive_upload",
				       outsiders_parameters_of(request));
}

void *web_upload_begin(const struct web_backend *backend, const struct http_request *request,
		       struct http_reply *ret)
{
	struct upload *u = calloc(1, sizeof(*u));

	if (!u)
		return NULL;
	u->backend = *backend;
	u->left = strtoull(http_header(request, "Content-Length"), NULL, 10);
	json_t *failure = open_stream(u, request);

	if (u->stream.is_open &&
	    web_backend_stream_read(backend, &u->stream, &(char){0}, 1, &failure))
		return u;
	*ret = reply_to(failure);
	web_upload_close(u);
	return NULL;
}

static void await_result(struct upload *u)
{
	(void)shutdown(u->stream.fd, SHUT_WR);
	(void)web_backend_stream_read(&u->backend, &u->stream, &(char){0}, 1, &u->result);
}

/* End the upload if its login or link no longer works.  The daemon names only a complete file. */
static void judge_again(struct upload *u)
{
	json_auto_t *answer =
		web_backend_ask(&u->backend, u->destination ? "may_upload" : "receive_open",
				json_pack("{s:O*}", "path_hex", u->destination));

	if (!json_object_get(answer, "error"))
		return;
	u->result = json_incref(answer);
	web_backend_stream_close(&u->stream);
}

bool web_upload_write(void *upload, struct bytes part)
{
	struct upload *u = upload;

	u->left -= MIN(u->left, part.len);
	if (!u->left && !u->result && u->backend.gate_fd)
		judge_again(u);
	while (part.len && !u->result) {
		const ssize_t len = send(u->stream.fd, part.at, part.len, MSG_NOSIGNAL);

		if (len < 0) {
			await_result(u);
			break;
		}
		part = (struct bytes){part.at + len, part.len - (size_t)len};
	}
	const uint64_t code = field_number(u->result, "exit");

	/* A browser sees a reply only after the whole body.  If another attempt can succeed, a
	 * closed connection starts it sooner.  Otherwise the user needs the reason. */
	return !u->left || (code != EXIT_TIME && code != EXIT_NO_DAEMON);
}

struct http_reply web_upload_finish(void *upload)
{
	struct upload *u = upload;

	if (!u->result)
		await_result(u);
	return reply_to(json_incref(u->result));
}

void web_upload_close(void *upload)
{
	struct upload *u = upload;

	web_backend_stream_close(&u->stream);
	json_decref(u->result);
	json_decref(u->destination);
	free(u->credential);
	free(u);
	uploads--;
}
