// SPDX-License-Identifier: MIT
/*
 * web_download.c - links to files, and their contents
 *
 * A link is /file/SIGNATURE/INODE/VERSION/HEX-PATH/NAME.  Both ids are 0.0 for the current version.
 * The bytes come from the daemon, so no path from a request reaches the file system.
 *
 * A file never becomes a document in the page's origin.  It is an attachment in a sandbox, and has
 * a type only if it is a picture, audio or video.  A PDF is the exception, because browsers do not
 * start their viewers in a sandbox.  Those viewers have an origin of their own.
 *
 * The daemon sends for a short time and is then asked again.  A slow download therefore does not
 * delay its restart, and continues afterwards.
 */
#include "cli/web/web_download.h"
#include "cli/http/http_syntax.h"
#include "cli/web/web_text.h"
#include "os/field.h"
#include <inttypes.h>

#define DOWNLOADS_MAX 12 /* each takes one of the daemon's control connections */
#define SEND_MS 2000
#define NO_VERSION "0.0"
#define PDF "application/pdf"

struct download {
	const struct web_backend *backend;
	struct web_backend_stream stream;
	json_t *parameters; /* of "past_read" */
	json_t *result; /* of the last stream */
	uint64_t offset, end;
	char first_byte;
};

static _Atomic unsigned downloads;

static const char *type_of(const char *name)
{
	static const char *const types[][2] = {
		{".jpg", "image/jpeg"},    {".jpeg", "image/jpeg"},
		{".png", "image/png"},     {".gif", "image/gif"},
		{".webp", "image/webp"},   {".avif", "image/avif"},
		{".heic", "image/heic"},   {".bmp", "image/bmp"},
		{".svg", "image/svg+xml"}, {".mp3", "audio/mpeg"},
		{".m4a", "audio/mp4"},     {".aac", "audio/aac"},
		{".ogg", "audio/ogg"},     {".oga", "audio/ogg"},
		{".opus", "audio/ogg"},    {".flac", "audio/flac"},
		{".wav", "audio/wav"},     {".mp4", "video/mp4"},
		{".m4v", "video/mp4"},     {".mov", "video/quicktime"},
		{".webm", "video/webm"},   {".mkv", "video/x-matroska"},
		{".ogv", "video/ogg"},     {".pdf", PDF}};
	const char *extension = strrchr(name, '.');

	for (size_t i = 0; extension && i < ARRAY_LEN(types); i++)
		if (strcasecmp(extension, types[i][0]) == 0)
			return types[i][1];
	return "application/octet-stream";
}

static json_t *find_file(const struct web_backend *backend, json_t *parameters)
{
	json_auto_t *info = web_backend_ask(backend, "file_info", json_incref(parameters));

	if (json_object_get(info, "error") || field_is(info, "type", "file"))
		return json_incref(info);
	return web_backend_error(EXIT_NO_SUCH, "only regular files can be opened");
}

json_t *web_download_link(const struct web_backend *backend, const struct web_access *access,
			  json_t *parameters)
{
	json_t *info = find_file(backend, parameters);
	const bool has_version = field_text(parameters, "version")[0];
	struct wr name = {0};
	char *rest;

	if (json_object_get(info, "error"))
		return info;
	char *path = web_text_from_hex(json_object_get(parameters, "path_hex"));

	http_syntax_file_name(path ? basename(path) : "", &name);
	if (!name.bad &&
	    asprintf(&rest, "/%s/%s/%s/%s", has_version ? field_text(info, "inode") : NO_VERSION,
		     has_version ? field_text(info, "version") : NO_VERSION,
		     field_text(parameters, "path_hex"), (const char *)name.at) >= 0) {
		field_set(info, "url",
			  json_sprintf("." WEB_ACCESS_FILE "%s%s",
				       web_access_sign_link(access, rest).text, rest));
		field_set(info, "media_type", json_string(type_of(rest)));
		free(rest);
	}
	wr_fini(&name);
	free(path);
	return info;
}

json_t *web_download_parse(const char *path)
{
	char inode[40], version[40];
	int end = 0;

	if (sscanf(path, WEB_ACCESS_FILE "%*[^/]/%39[^/]/%39[^/]/%n", inode, version, &end) != 2 ||
	    !end)
		return NULL;
	return json_pack("{s:s, s:s, s:s%}", "inode", inode, "version", version, "path_hex",
			 path + end, strcspn(path + end, "/"));
}

/* Return the number of bytes read, or 0 after a failure. */
static size_t receive(struct download *d, char *to, size_t size)
{
	size_t len = d->stream.is_open
			     ? web_backend_stream_read(d->backend, &d->stream, to, size, &d->result)
			     : 0;

	if (!len) {
		json_decref(d->result);
		field_set(d->parameters, "offset", json_integer((json_int_t)d->offset));
		field_set(d->parameters, "length", json_integer((json_int_t)(d->end - d->offset)));
		d->result = web_backend_stream_open(&d->stream, json_incref(d->parameters));
		if (d->stream.is_open)
			len = web_backend_stream_read(d->backend, &d->stream, to, size, &d->result);
	}
	d->offset += len;
	return len;
}

static ssize_t read_body(void *download, uint64_t position, char *to, size_t size)
{
	struct download *d = download;

	to[0] = d->first_byte;
	const size_t len = position ? receive(d, to, size) : 1;

	return len ? (ssize_t)len : -2;
}

static void close_body(void *download)
{
	struct download *d = download;

	web_backend_stream_close(&d->stream);
	json_decref(d->parameters);
	json_decref(d->result);
	free(d);
	downloads--;
}

/* This waits for the first byte, so that a file that is not available gets a message. */
static struct http_reply start_body(const struct web_backend *backend, json_t *parameters,
				    struct http_syntax_range range)
{
	struct download *d = calloc(1, sizeof(*d));
	struct http_reply reply = {.status = range.status,
				   .source = {d, range.length, read_body, close_body}};

	if (!d)
		return (struct http_reply){.body = NULL};
	*d = (struct download){.backend = backend,
			       .parameters = json_incref(parameters),
			       .offset = range.offset,
			       .end = range.offset + range.length};
	if (++downloads > DOWNLOADS_MAX)
		reply = http_text(503, "too many downloads at once. Try again later.");
	else if (range.length && !receive(d, &d->first_byte, 1))
		reply = http_text(503, json_object_get(d->result, "error")
					       ? field_text(d->result, "error")
					       : "the file is being changed. Try again.");
	else
		return reply;
	close_body(d);
	return reply;
}

static void describe(struct http_reply *reply, const char *path)
{
	struct wr name = {0};

	reply->type = type_of(path);
	const bool is_pdf = strcmp(reply->type, PDF) == 0;

	http_syntax_file_name(basename(path), &name);
	http_add_header(reply, "Content-Disposition", "%s; filename*=UTF-8''%.*s",
			is_pdf ? "inline" : "attachment", 3 * NAME_BYTES_MAX,
			name.bad ? "file" : (const char *)name.at);
	http_add_header(
		reply, "Content-Security-Policy", "%s",
		is_pdf ? "script-src 'none'; frame-ancestors 'self'"
		       : "sandbox allow-downloads; default-src 'none'; style-src 'unsafe-inline'");
	http_add_header(reply, "Accept-Ranges", "bytes");
	wr_fini(&name);
}

static struct http_reply reply_with(const struct web_backend *backend,
				    const struct http_request *request, json_t *parameters,
				    const char *path)
{
	json_auto_t *info = find_file(backend, parameters);
	const char *condition = http_header(request, "If-Range");
	const uint64_t size = field_number(info, "size");
	const bool has_tag = !field_is(info, "version", NO_VERSION);
	char tag[48];

	if (!field_is(info, "type", "file"))
		return http_text(field_number(info, "exit") == EXIT_NO_SUCH ? 404 : 503,
				 field_text(info, "error"));
	(void)snprintf(tag, sizeof(tag), "\"%s\"", field_text(info, "version"));
	const bool is_unchanged = !condition || (has_tag && strcmp(condition, tag) == 0);
	const struct http_syntax_range range =
		http_syntax_range(is_unchanged ? http_header(request, "Range") : NULL, size);

	(void)json_object_update_existing(parameters, info);
	field_set(parameters, "for_ms", json_integer(SEND_MS));
	struct http_reply reply =
		range.status == 416 ? http_text(416, "the range is beyond the end of the file")
				    : start_body(backend, parameters, range);

	if (reply.status == 416)
		http_add_header(&reply, "Content-Range", "bytes */%" PRIu64, size);
	if (reply.status == 206)
		http_add_header(&reply, "Content-Range", "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64,
				range.offset, range.offset + range.length - 1, size);
	if (reply.source.read)
		describe(&reply, path);
	if (reply.source.read && has_tag)
		http_add_header(&reply, "ETag", "%s", tag);
	return reply;
}

struct http_reply web_download_reply(const struct web_backend *backend,
				     const struct web_access *access,
				     const struct http_request *request)
{
	json_auto_t *parameters = web_download_parse(request->path);
	char *path = web_text_from_hex(json_object_get(parameters, "path_hex"));
	const struct http_reply reply = path && web_access_covers(access, path)
						? reply_with(backend, request, parameters, path)
						: http_text(404, "not found");

	free(path);
	return reply;
}
