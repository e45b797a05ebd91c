// SPDX-License-Identifier: MIT
/*
 * web_download.c - links to files, and their contents
 *
 * A link is /file/SIGNATURE/INODE/VERSION/HEX-PATH/NAME.  INODE is 0.0 for the current file.
 * VERSION then marks the contents that the link was made for, and only judges ranges. The bytes
 * come from the daemon, so no path from a request reaches the file system.  For a zip, INODE is
 * "zip", and VERSION is 0.0.  A selection (web_zip.h) may then precede NAME.
 *
 * A file never becomes a document in the page's origin.  It is an attachment in a sandbox, and has
 * a type only if it is a picture, audio or video.  A PDF is the exception, because browsers do not
 * start their viewers in a sandbox.  Those viewers have an origin of their own.
 */
#include "cli/web/web_download.h"
#include "base/cleanup.h"
#include "cli/http/http_syntax.h"
#include "cli/web/web_outcome.h"
#include "cli/web/web_text.h"
#include "cli/web/web_zip.h"
#include "os/field.h"
#include <inttypes.h>

#define DOWNLOADS_MAX 12 /* each takes one of the daemon's control connections */
#define NO_VERSION "0.0"
#define PDF "application/pdf"

struct download {
	struct web_backend_reader reader;
	struct http_source zip; /* instead, if it has read() */
	char first_byte;
	char link[sizeof(WEB_ACCESS_FILE) + WEB_ACCESS_SIGNATURE_LEN]; /* its start, once it runs */
};

static _Atomic unsigned downloads;

const char *web_download_type(const char *name)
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
		{".ogv", "video/ogg"},     {".avi", "video/x-msvideo"},
		{".heif", "image/heif"},   {".pdf", PDF}};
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

static json_t *make_link(const struct web_backend *backend, const struct web_access *access,
			 const json_t *parameters, const char *inode, const char *version)
{
	auto_free char *path = web_text_from_hex(json_object_get(parameters, "path_hex"));
	const char *selection = field_text(parameters, "selection");
	auto_wr name = {0};

	http_syntax_file_name(path ? basename(path) : "", &name);
	json_auto_t *rest = json_sprintf(
		"/%s/%s/%s/%s%s%s%s", inode, version, field_text(parameters, "path_hex"), selection,
		selection[0] ? "/" : "", name.bad ? "" : (const char *)name.at,
		strcmp(inode, WEB_DOWNLOAD_ZIP) == 0 ? ".zip" : "");

	return rest && path ? web_access_sign_link(backend, access, json_string_value(rest))
			    : web_backend_error(EXIT_USAGE, "the path is invalid");
}

json_t *web_download_link(const struct web_backend *backend, const struct web_access *access,
			  json_t *parameters)
{
	json_t *info = find_file(backend, parameters);

	if (json_object_get(info, "error"))
		return info;
	const bool is_fixed = field_text(parameters, "version")[0] &&
			      !field_is(parameters, "inode", WEB_DOWNLOAD_CURRENT);
	const char *inode = is_fixed ? field_text(info, "inode") : WEB_DOWNLOAD_CURRENT;
	const char *version =
		field_text(info, json_object_get(info, "stamp") ? "stamp" : "version");

	(void)json_object_update_new(info, make_link(backend, access, parameters, inode, version));
	field_set_text(info, "media_type", web_download_type(field_text(info, "url")));
	return info;
}

/* Return a failure that names the first selected entry that is gone, or else the given one. */
static json_t *name_missing_entry(const struct web_backend *backend, const json_t *parameters,
				  json_t *take_failure)
{
	const json_t *names = json_object_get(parameters, "names_hex");

	if (field_number(take_failure, "exit") != EXIT_NO_SUCH)
		return take_failure;
	for (size_t i = 0; i < json_array_size(names); i++) {
		json_auto_t *info = web_backend_ask(
			backend, "file_info",
			json_pack("{s:s++}", "path_hex", field_text(parameters, "path_hex"), "2f",
				  json_string_value(json_array_get(names, i))));

		if (field_number(info, "exit") != EXIT_NO_SUCH)
			continue;
		auto_free char *name = web_text_from_hex(json_array_get(names, i));

		json_decref(take_failure);
		return web_backend_error(EXIT_NO_SUCH, "the selected entry \"%s\" is gone",
					 name ? name : "");
	}
	return take_failure;
}

/* This lists the archive once, because a browser does not show why a download has failed. */
static json_t *link_selection(const struct web_backend *backend, const struct web_access *access,
			      json_t *parameters)
{
	auto_free char *path = web_text_from_hex(json_object_get(parameters, "path_hex"));
	json_auto_t *selection = web_zip_selection(json_object_get(parameters, "names_hex"));
	struct http_source zip = {0};

	if (!path || json_object_set(parameters, "selection", selection) < 0)
		return web_backend_error(EXIT_USAGE,
					 "select 1 to %d entries, or download the whole directory",
					 WEB_ZIP_SELECTION_MAX);
	json_t *failure = web_zip_open(backend, path, json_string_value(selection), false, &zip);

	if (!zip.close)
		return name_missing_entry(backend, parameters, failure);
	zip.close(zip.arg);
	return make_link(backend, access, parameters, WEB_DOWNLOAD_ZIP, NO_VERSION);
}

json_t *web_download_zip_link(const struct web_backend *backend, const struct web_access *access,
			      json_t *parameters)
{
	json_auto_t *info = web_backend_ask(backend, "file_info", json_incref(parameters));

	if (field_is(info, "type", "dir") && json_object_get(parameters, "names_hex"))
		return link_selection(backend, access, parameters);
	if (field_is(info, "type", "dir"))
		return make_link(backend, access, parameters, WEB_DOWNLOAD_ZIP, NO_VERSION);
	return json_object_get(info, "error")
		       ? json_incref(info)
		       : web_backend_error(EXIT_NO_SUCH, "it is not a directory");
}

json_t *web_download_parse(const char *path)
{
	char inode[40], version[40];
	int end = 0;

	if (sscanf(path, WEB_ACCESS_FILE "%*[^/]/%39[^/]/%39[^/]/%n", inode, version, &end) != 2 ||
	    !end)
		return NULL;
	const char *hex = path + end, *hex_end = hex + strcspn(hex, "/");
	const char *last_slash = strrchr(path, '/'); /* The signature ends there. */
	json_t *link = json_pack("{s:s, s:s, s:s%}", "inode", inode, "version", version, "path_hex",
				 hex, (size_t)(hex_end - hex));

	if (last_slash <= hex_end)
		return link;
	if (json_object_set_new(link, "selection",
				json_stringn(hex_end + 1, (size_t)(last_slash - hex_end - 1))) == 0)
		return link;
	json_decref(link);
	return NULL;
}

static ssize_t read_body(void *download, uint64_t position, char *to, size_t size)
{
	struct download *d = download;

	if (d->zip.read)
		return d->zip.read(d->zip.arg, position, to, size);
	to[0] = d->first_byte;
	const size_t len = position ? web_backend_reader_read(&d->reader, to, size) : 1;

	return len ? (ssize_t)len : -2;
}

static void close_body(void *download)
{
	struct download *d = download;

	web_outcome_set(d->link, d->zip.read
					 ? web_zip_outcome(&d->zip)
					 : json_pack("{s:b, s:O*}", "ended", true, "error",
						     json_object_get(d->reader.result, "error")));
	if (d->zip.close)
		d->zip.close(d->zip.arg);
	web_backend_reader_close(&d->reader);
	free(d);
	downloads--;
}

static struct http_reply reply_failure(const json_t *failure)
{
	return http_text(field_number(failure, "exit") == EXIT_NO_SUCH ? 404 : 503,
			 json_object_get(failure, "error")
				 ? field_text(failure, "error")
				 : "the file is being changed. Try again.");
}

/* This waits for the first byte, so that a file that is not available gets a message. */
static struct http_reply start_body(struct download *d, json_t *parameters,
				    struct http_syntax_range range)
{
	d->reader.parameters = json_incref(parameters);
	d->reader.offset = range.offset;
	d->reader.end = range.offset + range.length;
	if (range.length && !web_backend_reader_read(&d->reader, &d->first_byte, 1))
		return reply_failure(d->reader.result);
	return (struct http_reply){.status = range.status,
				   .source = {NULL, range.length, read_body, close_body}};
}

static void describe(struct http_reply *reply, const char *path, bool is_zip)
{
	struct wr name = {0};

	reply->type = is_zip ? "application/zip" : web_download_type(path);
	const bool is_pdf = strcmp(reply->type, PDF) == 0;

	http_syntax_file_name(basename(path), &name);
	http_add_header(reply, "Content-Disposition", "%s; filename*=UTF-8''%.*s%s",
			is_pdf ? "inline" : "attachment", 3 * NAME_BYTES_MAX,
			name.bad ? "file" : (const char *)name.at, is_zip ? ".zip" : "");
	http_add_header(
		reply, "Content-Security-Policy", "%s",
		is_pdf ? "script-src 'none'; frame-ancestors 'self'"
		       : "sandbox allow-downloads; default-src 'none'; style-src 'unsafe-inline'");
	http_add_header(reply, "Accept-Ranges", is_zip ? "none" : "bytes");
	wr_fini(&name);
}

/* Return true if a request continues other contents than the present ones, which have this tag. */
static bool is_outdated(const struct http_request *request, const json_t *link, const json_t *info,
			const char *tag)
{
	const char *match = http_header(request, "If-Match"), *mark = field_text(link, "version");

	if (match && strcmp(match, "*") != 0)
		return !strstr(match, tag);
	if (!http_header(request, "Range") || http_header(request, "If-Range") ||
	    !field_is(link, "inode", WEB_DOWNLOAD_CURRENT))
		return false;
	return !bytes_prefix(bytes_text(field_text(info, "stamp")), bytes_text(mark)) &&
	       !field_is(info, "version", mark);
}

static struct http_reply reply_with_file(struct download *d, const struct http_request *request,
					 json_t *link)
{
	json_auto_t *parameters = json_copy(link);

	if (field_is(link, "inode", WEB_DOWNLOAD_CURRENT))
		field_set_text(parameters, "version", NO_VERSION);
	json_auto_t *info = find_file(&d->reader.backend, parameters);
	const char *condition = http_header(request, "If-Range");
	const uint64_t size = field_number(info, "size");
	const bool has_tag = !field_is(info, "version", NO_VERSION);
	char tag[48];

	if (!field_is(info, "type", "file"))
		return reply_failure(info);
	/* Another file may have taken the name since the gate has judged an outsider's link. */
	if (json_object_get(link, "entry") && !field_is(info, "id", field_text(link, "entry")))
		return reply_failure(nullptr);
	(void)snprintf(tag, sizeof(tag), "\"%s\"", field_text(info, "version"));
	if (is_outdated(request, link, info, tag))
		return http_text(412, "the file has changed. Download it again from the start.");
	const bool is_unchanged = !condition || (has_tag && strcmp(condition, tag) == 0);
	const struct http_syntax_range range =
		http_syntax_range(is_unchanged ? http_header(request, "Range") : NULL, size);

	(void)json_object_update_existing(parameters, info);
	struct http_reply reply =
		range.status == 416 ? http_text(416, "the range is beyond the end of the file")
				    : start_body(d, parameters, range);

	if (reply.status == 416)
		http_add_header(&reply, "Content-Range", "bytes */%" PRIu64, size);
	if (reply.status == 206)
		http_add_header(&reply, "Content-Range", "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64,
				range.offset, range.offset + range.length - 1, size);
	if (reply.source.read && has_tag)
		http_add_header(&reply, "ETag", "%s", tag);
	return reply;
}

static struct http_reply reply_with_zip(struct download *d, const char *path, const char *selection,
					bool is_outsider)
{
	json_auto_t *failure =
		web_zip_open(&d->reader.backend, path, selection, is_outsider, &d->zip);

	return d->zip.read
		       ? (struct http_reply){.status = 200,
					     .source = {NULL, d->zip.size, read_body, close_body}}
		       : reply_failure(failure);
}

struct http_reply web_download_reply(const struct web_backend *backend,
				     const struct web_access *access,
				     const struct http_request *request)
{
	const bool is_outsider = access->share && bytes_prefix(bytes_text(request->path),
							       bytes_text(WEB_ACCESS_LINK));
	json_auto_t *link = is_outsider ? web_backend_ask(backend, "link_open", json_object())
					: web_download_parse(request->path);
	auto_free char *path = web_text_from_hex(json_object_get(link, "path_hex"));
	const bool is_zip = field_is(link, "inode", WEB_DOWNLOAD_ZIP);
	struct http_reply reply;

	if (!path || !web_access_covers(access, path))
		return is_outsider ? reply_failure(link) : http_text(404, "not found");
	struct download *d = calloc(1, sizeof(*d));

	if (!d)
		return (struct http_reply){.body = NULL};
	d->reader.backend = *backend;
	/* Outsiders leave some downloads for those who have logged in. */
	if (++downloads > (is_outsider ? DOWNLOADS_MAX * 2 / 3 : DOWNLOADS_MAX))
		reply = http_text(503, "too many downloads at once. Try again later.");
	else
		reply = is_zip ? reply_with_zip(d, path, field_text(link, "selection"), is_outsider)
			       : reply_with_file(d, request, link);
	if (!reply.source.read) {
		const char *reason = reply.body ? reply.body : "out of memory";

		web_outcome_set(
			request->path,
			json_pack("{s:b, s:o}", "ended", true, "error",
				  json_stringn_nocheck(reason, reply.body ? reply.len - 1
									  : strlen(reason))));
		close_body(d);
		return reply;
	}
	(void)snprintf(d->link, sizeof(d->link), "%s", request->path);
	web_outcome_set(d->link, json_pack("{s:b}", "running", true));
	describe(&reply, path, is_zip);
	reply.source.arg = d;
	return reply;
}
