// SPDX-License-Identifier: MIT
/*
 * web_link.c - links for outsiders
 *
 * A link is /link/ID/NAME.  The random id names a record with the path and the entry that had it.
 * The link follows that file through saves, but never leads to a new entry at the same path.
 */
#include "cli/web/web_link.h"
#include "base/cleanup.h"
#include "cli/gateway/web_state.h"
#include "cli/web/web_download.h"
#include "cli/web/web_text.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/field.h"
#include <assert.h>

#define KIND "links"
#define ID_LEN 32
#define DAYS_MAX 366

json_t *web_link_find(const struct web_call *call, const char *text)
{
	char id[ID_LEN + 1] = "";
	auto_free char *record = NULL;
	size_t len;

	if (!call->access->share->links)
		return NULL;
	if (strspn(text, "0123456789abcdef") != ID_LEN)
		return NULL;
	memcpy(id, text, ID_LEN);
	auto_fd dir = web_state_open(&call->key, KIND, false);
	json_auto_t *link = fdio_slurp(dir, id, HTTP_BODY_MAX, &record, &len)
				    ? NULL
				    : json_loads(record, 0, NULL);
	auto_free char *path = web_text_from_hex(json_object_get(link, "path_hex"));

	if (!link)
		return NULL;
	const bool has_expired = (int64_t)field_number(link, "expires_ms") <= clock_wall_ms();

	if (has_expired) {
		(void)unlinkat(dir, id, 0);
		return NULL;
	}
	if (!web_access_covers(call->access, path))
		return NULL;
	return json_incref(link);
}

static json_t *describe(const struct web_call *call, const json_t *link, const char *name_id)
{
	return web_backend_ask(call->backend, "file_info",
			       json_pack("{s:s, s:s*, s:b}", "path_hex",
					 field_text(link, "path_hex"), "succeeds", name_id,
					 "arrivals", true));
}

static bool is_linked_entry(const json_t *link, const json_t *info)
{
	const uint64_t linked_at = field_number(link, "arrived");

	if (field_is(info, "id", field_text(link, "entry")))
		return field_number(info, "arrived") <= linked_at;
	if (field_flag(info, "succeeds")) /* A save has replaced the file. */
		return field_number(info, "parents_arrived") <= linked_at;
	return false;
}

static bool can_be_linked(const char *path, const json_t *info)
{
	if (!path || !basename(path)[0]) /* The download needs a name. */
		return false;
	return field_is(info, "type", "dir") || field_is(info, "type", "file");
}

/* Return EXIT_NO_SUCH if the link's entry is gone, or has been away.  That ends the link. */
static enum exits check_entry(const struct web_call *call, const json_t *link)
{
	assert(link);
	json_auto_t *info = describe(call, link, field_text(link, "name_id"));

	if (!json_object_get(info, "succeeds")) /* the daemon or the folder is not running */
		return EXIT_FAILED;
	if (is_linked_entry(link, info))
		return EXIT_DONE;
	auto_fd dir = web_state_open(&call->key, KIND, false);

	(void)unlinkat(dir, field_text(link, "id"), 0);
	return EXIT_NO_SUCH;
}

json_t *web_link_create(const struct web_call *call)
{
	auto_free char *path = web_text_from_hex(json_object_get(call->parameters, "path_hex"));
	const uint64_t seconds = field_number(call->parameters, "seconds");
	json_auto_t *info = describe(call, call->parameters, NULL);
	const bool is_dir = field_is(info, "type", "dir");
	char id[WEB_ACCESS_TOKEN_LEN + 1];
	auto_wr name = {0};

	assert(call->access->share->links); /* The gate has checked that. */
	if (json_object_get(info, "error"))
		return json_incref(info);
	if (!can_be_linked(path, info))
		return web_backend_error(EXIT_REFUSED, "only files and directories can be shared");
	if (!seconds || seconds > DAYS_MAX * UINT64_C(86400))
		return web_backend_error(EXIT_USAGE, "a link lasts from 1 second to %d days",
					 DAYS_MAX);
	web_access_random(id);
	id[ID_LEN] = 0;
	http_syntax_file_name(basename(path), &name);
	json_auto_t *link =
		json_pack("{s:s, s:o, s:s, s:s, s:s, s:s, s:s, s:s, s:I}", "id", id, "url",
			  json_sprintf("." WEB_ACCESS_LINK "%s/%s%s", id,
				       name.bad ? "" : (const char *)name.at, is_dir ? ".zip" : ""),
			  "path", "" /* web_text_escape() fills it in */, "path_hex",
			  field_text(call->parameters, "path_hex"), "type",
			  field_text(info, "type"), "entry", field_text(info, "id"), "name_id",
			  field_text(info, "name_id"), "mark", field_text(info, "stamp"),
			  "expires_ms", (json_int_t)seconds * 1000 + clock_wall_ms());

	field_set_number(link, "arrived", field_number(info, "arrived"));
	auto_free char *record = json_dumps(link, JSON_COMPACT);
	const enum err e = record ? web_state_put(&call->key, KIND, id, record) : ERR_NOMEM;

	return e ? web_backend_error(exits_of(e), "cannot store the link: %s", err_text(e))
		 : json_incref(link);
}

json_t *web_link_list(const struct web_call *call)
{
	auto_dirlist list = dirlist_take(web_state_open(&call->key, KIND, false));
	json_t *links = json_array();

	while (dirlist_next(&list)) {
		json_auto_t *link = web_link_find(call, list.name);

		if (link && check_entry(call, link) != EXIT_NO_SUCH)
			(void)json_array_append(links, link);
	}
	return json_pack("{s:o}", "links", links);
}

json_t *web_link_revoke(const struct web_call *call)
{
	json_auto_t *link = web_link_find(call, field_text(call->parameters, "id"));
	auto_fd dir = web_state_open(&call->key, KIND, false);

	if (!link)
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	if (unlinkat(dir, field_text(link, "id"), 0) < 0 || fsync(dir) < 0)
		return web_backend_error(EXIT_FAILED, "cannot revoke the link: %s",
					 strerror(errno));
	return json_object();
}

json_t *web_link_open(const struct web_call *call)
{
	const size_t prefix_len = strnlen(call->credential, strlen(WEB_ACCESS_LINK));
	json_auto_t *link = web_link_find(call, call->credential + prefix_len);
	const enum exits x = link ? check_entry(call, link) : EXIT_NO_SUCH;

	if (x)
		return web_backend_error(x, x == EXIT_NO_SUCH
						    ? WEB_LINK_ENDED
						    : "the server is not ready. Try again later.");
	return json_pack("{s:s, s:s, s:s}", "path_hex", field_text(link, "path_hex"), "version",
			 field_text(link, "mark"), "inode",
			 field_is(link, "type", "dir") ? WEB_DOWNLOAD_ZIP : WEB_DOWNLOAD_CURRENT);
}
