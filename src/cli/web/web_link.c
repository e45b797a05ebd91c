// SPDX-License-Identifier: MIT
/*
 * web_link.c - links for outsiders
 *
 * A link is /link/ID/NAME, or /send/ID if it receives files.  The random id names a record with the
 * path and the entry that had it.  The link follows that file through saves, but never leads to a
 * new entry at the same path.
 *
 * A link from the page works only while its login does, and its record is under that login's key.
 * A link from the command is under the device's own key, and needs none of the gateway's options.
 * A record is never rewritten, so no upload can bring back a link that was revoked.
 */
#include "cli/web/web_link.h"
#include "base/cleanup.h"
#include "cli/gateway/web_state.h"
#include "cli/web/web_download.h"
#include "cli/web/web_text.h"
#include "exchange/exchange_survey.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/field.h"
#include <assert.h>
#include <sys/file.h>
#include <sys/socket.h>

#define KIND "links"
#define RECEIVED "received"

/* ---- records ---- */

static const struct hash *key_of(const struct web_call *call, const json_t *link)
{
	const char *login = field_text(link, "login");

	return login[0] ? web_call_key(call, login) : &call->own_key;
}

static enum err remove_link(const struct web_call *call, const json_t *link)
{
	const enum err e = web_state_remove(key_of(call, link), KIND, field_text(link, "id"));

	if (!e && field_number(link, "limit"))
		(void)web_state_remove(key_of(call, link), RECEIVED, field_text(link, "id"));
	return e;
}

/* Return the record whose id starts a text, or NULL if there is none or it has expired. */
static json_t *load(const struct web_call *call, const char *text)
{
	char id[WEB_LINK_ID_LEN + 1] = "";

	if (strspn(text, "0123456789abcdef") != WEB_LINK_ID_LEN)
		return nullptr;
	memcpy(id, text, WEB_LINK_ID_LEN);
	json_auto_t *link = web_state_get_json(&call->own_key, KIND, id);

	if (!link && call->has_password) {
		link = web_state_get_json(&call->key, KIND, id);
		if (!json_object_get(link, "login")) /* STORED(0.10.0): it has no login. */
			field_set_text(link, "login", WEB_CALL_PASSWORD);
	}
	if (!link)
		return nullptr;
	if ((int64_t)field_number(link, "expires_ms") > clock_wall_ms())
		return json_incref(link);
	(void)remove_link(call, link);
	return nullptr;
}

int web_link_lock(const struct web_call *call, const json_t *link)
{
	auto_fd dir = web_state_open(key_of(call, link), KIND, false);
	const int fd = openat(dir, field_text(link, "id"), O_RDWR | O_CLOEXEC);

	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0)
		return fd;
	(void)close(fd);
	return -1;
}

json_t *web_link_received(const struct web_call *call, const json_t *link)
{
	if (web_state_find(key_of(call, link), RECEIVED, field_text(link, "id")) == ERR_NOENT)
		return json_object();
	return web_state_get_json(key_of(call, link), RECEIVED, field_text(link, "id"));
}

enum err web_link_set_received(const struct web_call *call, const json_t *link,
			       const json_t *received)
{
	const char *id = field_text(link, "id");
	const enum err e = web_state_put_json(key_of(call, link), RECEIVED, id, received);

	if (web_state_find(key_of(call, link), KIND, id) == ERR_NOENT) /* It has ended meanwhile. */
		(void)web_state_remove(key_of(call, link), RECEIVED, id);
	return e;
}

/* ---- whether a link works ---- */

/* In this part, EXIT_NO_SUCH means that the link has ended, EXIT_REFUSED that this device may not
 * serve it now, and any other failure that this is unknown. */

static enum exits check_maker(const struct web_call *call, const json_t *link)
{
	auto_free char *path = web_text_from_hex(json_object_get(link, "path_hex"));
	const char *login = field_text(link, "login");

	if (!web_access_covers(call->access, path))
		return EXIT_NO_SUCH;
	if (!login[0])
		return web_call_may_serve(call, path, field_number(link, "limit") > 0);
	if (!call->access->share->links)
		return EXIT_NO_SUCH;
	return web_call_may(call, login, path, false);
}

json_t *web_link_find(const struct web_call *call, const char *text)
{
	json_auto_t *link = load(call, text);

	if (!link || field_number(link, "limit"))
		return nullptr;
	return check_maker(call, link) ? nullptr : json_incref(link);
}

static json_t *describe(const struct web_call *call, const char *path_hex, const char *name_id)
{
	return web_backend_ask(call->backend, "file_info",
			       json_pack("{s:s, s:s*, s:b}", "path_hex", path_hex, "succeeds",
					 name_id, "arrivals", true));
}

static bool is_linked_entry(const json_t *link, const json_t *info)
{
	const uint64_t linked_at = field_number(link, "arrived");
	const char *folder = field_text(link, "folder_id"); /* STORED(0.10.0): it has none. */

	/* The roots of all folders have the same id, and a new folder can take an old name. */
	if (folder[0] && json_object_get(info, "folder_id") && !field_is(info, "folder_id", folder))
		return false;
	if (field_is(info, "id", field_text(link, "entry")))
		return field_number(info, "arrived") <= linked_at;
	if (field_flag(info, "succeeds")) /* A save has replaced the file. */
		return field_number(info, "parents_arrived") <= linked_at;
	return false;
}

/* If the link's entry is gone, or has been away, this ends the link. */
static enum exits check_link(const struct web_call *call, const json_t *link)
{
	const enum exits x = link ? check_maker(call, link) : EXIT_NO_SUCH;

	if (x)
		return x;
	json_auto_t *info =
		describe(call, field_text(link, "path_hex"), field_text(link, "name_id"));

	if (!json_object_get(info, "succeeds")) /* the daemon or the folder is not running */
		return EXIT_NO_DAEMON;
	if (is_linked_entry(link, info))
		return EXIT_DONE;
	(void)remove_link(call, link);
	return EXIT_NO_SUCH;
}

/* Return the link that is the call's credential, if it is of that kind and works. */
static json_t *open_link(const struct web_call *call, bool receives)
{
	const char *prefix = receives ? WEB_LINK_SEND : WEB_ACCESS_LINK;
	json_auto_t *link = bytes_prefix(bytes_text(call->credential), bytes_text(prefix))
				    ? load(call, call->credential + strlen(prefix))
				    : nullptr;
	const bool is_of_kind = (field_number(link, "limit") > 0) == receives;
	const enum exits x = is_of_kind ? check_link(call, link) : EXIT_NO_SUCH;

	if (x == EXIT_NO_SUCH || x == EXIT_REFUSED)
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	return x ? web_backend_error(x, WEB_LINK_NOT_READY) : json_incref(link);
}

json_t *web_link_open_receiving(const struct web_call *call)
{
	return open_link(call, true);
}

json_t *web_link_open(const struct web_call *call)
{
	json_auto_t *link = open_link(call, false);

	if (!link || json_object_get(link, "error"))
		return json_incref(link);
	return json_pack("{s:s, s:s, s:s}", "path_hex", field_text(link, "path_hex"), "version",
			 field_text(link, "mark"), "inode",
			 field_is(link, "type", "dir") ? WEB_DOWNLOAD_ZIP : WEB_DOWNLOAD_CURRENT);
}

/* ---- the contents of a zip ---- */

struct contents {
	struct wr *paths;
	bool is_undecided;
};

static void add_content(void *contents, const char *path, const struct exchange_entry *,
			enum exchange_privacy why)
{
	struct contents *c = contents;

	if (path[0] == '.' || strstr(path, "/."))
		return;
	c->is_undecided |= why == EXCHANGE_UNDECIDED;
	/* A zip has no symbolic links or special files, but its note counts them. */
	if (why == EXCHANGE_PUBLIC || why == EXCHANGE_IS_OUTWARD_LINK || why == EXCHANGE_IS_SPECIAL)
		wr_raw(c->paths, path, strlen(path) + 1);
}

bool web_link_list_contents(const struct web_call *call, const json_t *link, struct wr *to)
{
	auto_free char *folder = web_text_from_hex(json_object_get(link, "path_hex"));
	json_auto_t *info = describe(call, field_text(link, "path_hex"), nullptr);
	struct contents contents = {.paths = to};

	if (!folder || !field_is(info, "type", "dir") || !is_linked_entry(link, info))
		return false;
	folder[strcspn(folder, "/")] = 0;
	const struct exchange_survey survey = {folder, field_text(info, "folder_id"),
					       field_text(info, "id"), &contents,
					       .visit = add_content};

	return exchange_survey_run(&survey) && !contents.is_undecided && !to->bad;
}

json_t *web_link_contents(const struct web_call *call)
{
	json_auto_t *link = open_link(call, false);
	auto_wr paths = {};

	if (!link || json_object_get(link, "error"))
		return json_incref(link);
	if (!web_link_list_contents(call, link, &paths))
		return web_backend_error(EXIT_TIME, WEB_LINK_NOT_READY);
	for (size_t sent = 0; sent < paths.len;) {
		const ssize_t len = TEMP_FAILURE_RETRY(
			send(call->fd, paths.at + sent, paths.len - sent, MSG_NOSIGNAL));

		if (len < 0)
			return web_backend_error(EXIT_FAILED, WEB_LINK_NOT_READY);
		sent += (size_t)len;
	}
	return json_object();
}

/* ---- making, listing and ending links ---- */

static bool can_be_linked(const char *path, const json_t *info)
{
	if (!path || !basename(path)[0]) /* The download needs a name. */
		return false;
	return field_is(info, "type", "dir") || field_is(info, "type", "file");
}

static json_t *url_of(const char *id, const char *path, bool is_dir, bool receives)
{
	auto_wr name = {0};

	if (receives)
		return json_sprintf("." WEB_LINK_SEND "%s", id);
	http_syntax_file_name(basename(path), &name);
	return json_sprintf("." WEB_ACCESS_LINK "%s/%s%s", id,
			    name.bad ? "" : (const char *)name.at, is_dir ? ".zip" : "");
}

json_t *web_link_make(const struct web_call *call, const char *path_hex, uint64_t seconds,
		      uint64_t limit)
{
	json_auto_t *hex = json_string(path_hex);
	auto_free char *path = web_text_from_hex(hex);
	json_auto_t *info = describe(call, path_hex, nullptr);
	const bool is_dir = field_is(info, "type", "dir");
	char id[WEB_ACCESS_TOKEN_LEN + 1];

	assert(!limit || !call->login[0]); /* check_maker() asks only if a login may read. */
	if (json_object_get(info, "error"))
		return json_incref(info);
	if (!can_be_linked(path, info))
		return web_backend_error(EXIT_REFUSED, "only files and directories can be shared");
	if (!seconds || seconds > WEB_LINK_DAYS_MAX * UINT64_C(86400))
		return web_backend_error(EXIT_USAGE, "a link lasts from 1 second to %d days",
					 WEB_LINK_DAYS_MAX);
	web_access_random(id);
	id[WEB_LINK_ID_LEN] = 0;
	json_auto_t *link = json_pack(
		"{s:s, s:o, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:s*}", "id", id, "url",
		url_of(id, path, is_dir, limit > 0), "path", "" /* web_text_escape() fills it in */,
		"path_hex", path_hex, "type", field_text(info, "type"), "entry",
		field_text(info, "id"), "name_id", field_text(info, "name_id"), "mark",
		field_text(info, "stamp"), "folder_id", field_text(info, "folder_id"), "arrived",
		(json_int_t)field_number(info, "arrived"), "expires_ms",
		(json_int_t)seconds * 1000 + clock_wall_ms(), "login",
		call->login[0] ? call->login : nullptr);

	if (limit &&
	    json_object_update_new(link, json_pack("{s:I, s:i}", "limit", (json_int_t)limit,
						   "umask", (int)call->backend->umask)) < 0)
		return nullptr; /* Without a limit, the link would be one for reading. */
	const enum err e =
		link ? web_state_put_json(key_of(call, link), KIND, id, link) : ERR_NOMEM;

	return e ? web_backend_error(exits_of(e), "cannot store the link: %s", err_text(e))
		 : json_incref(link);
}

json_t *web_link_create(const struct web_call *call)
{
	assert(call->access->share->links && call->login[0]); /* The gate has checked that. */
	return web_link_make(call, field_text(call->parameters, "path_hex"),
			     field_number(call->parameters, "seconds"), 0);
}

/* Return true if the caller may see and end a link, whose address is a credential. */
static bool belongs_to_caller(const struct web_call *call, const json_t *link)
{
	auto_free char *path = web_text_from_hex(json_object_get(link, "path_hex"));
	const char *maker = field_text(link, "login");

	if (!link)
		return false;
	if (!call->login[0])
		return true;
	if (!web_access_covers(call->access, path))
		return false;
	if (web_call_is_personal(call->login))
		return strcmp(maker, call->login) == 0;
	return maker[0] && !web_call_is_personal(maker); /* All share the password. */
}

static void add_links(const struct web_call *call, const struct hash *key, json_t *links)
{
	auto_dirlist list = dirlist_take(web_state_open(key, KIND, false));

	while (dirlist_next(&list)) {
		json_auto_t *link =
			strlen(list.name) == WEB_LINK_ID_LEN ? load(call, list.name) : nullptr;
		const enum exits x =
			belongs_to_caller(call, link) ? check_link(call, link) : EXIT_NO_SUCH;

		if (x == EXIT_REFUSED)
			field_set_flag(link, "refused", true);
		if (x != EXIT_NO_SUCH)
			(void)json_array_append(links, link);
	}
}

json_t *web_link_list(const struct web_call *call)
{
	json_t *links = json_array();

	add_links(call, &call->own_key, links);
	if (call->has_password)
		add_links(call, &call->key, links);
	return json_pack("{s:o}", "links", links);
}

json_t *web_link_revoke(const struct web_call *call)
{
	json_auto_t *link = load(call, field_text(call->parameters, "id"));

	if (!belongs_to_caller(call, link))
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	const enum err e = remove_link(call, link);

	return e ? web_backend_error(exits_of(e), "cannot revoke the link: %s", err_text(e))
		 : json_object();
}
