// SPDX-License-Identifier: MIT
/*
 * web_link.c - links for outsiders
 *
 * A link is /link/ID/NAME, or /send/ID if it receives files.  The random id names a record with the
 * path and the entry that had it.  The link follows that file through saves, and is suspended if
 * anything else happens to it.
 *
 * A link from the page works only while its login does, and its record is under that login's key.
 * A link from the command is under the device's own key, and needs none of the gateway's options.
 */
#include "cli/web/web_link.h"
#include "base/cleanup.h"
#include "cli/gateway/web_password.h"
#include "cli/gateway/web_state.h"
#include "cli/web/web_download.h"
#include "cli/web/web_text.h"
#include "exchange/exchange_survey.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/thread.h"
#include <assert.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/socket.h>

#define KIND GATEWAY_LINK_KIND
#define RECEIVED GATEWAY_LINK_RECEIVED
#define REVIEW_SECONDS 600 /* far less than the history lasts */

/* ---- records ---- */

static const struct hash *key_of(const struct web_call *call, const json_t *link)
{
	const char *login = field_text(link, "login");

	return login[0] ? web_call_key(call, login) : &call->own_key;
}

/* STORED(0.10.0): a link under the password's key has no login. */
static json_t *with_password_login(json_t *link)
{
	if (!json_object_get(link, "login"))
		field_set_text(link, "login", WEB_CALL_PASSWORD);
	return link;
}

/* Return the record whose id starts a text, or NULL.  It may have expired. */
static json_t *load(const struct web_call *call, const char *text)
{
	char id[WEB_LINK_ID_LEN + 1] = "";

	if (strspn(text, "0123456789abcdef") != WEB_LINK_ID_LEN)
		return nullptr;
	memcpy(id, text, WEB_LINK_ID_LEN);
	json_t *link = gateway_link_load(&call->own_key, id);

	if (link || !call->has_password)
		return link;
	return with_password_login(gateway_link_load(&call->key, id));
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
	return gateway_link_put(key_of(call, link), link, RECEIVED, received);
}

/* ---- whether a link works ---- */

/* Returns EXIT_NO_SUCH if the link has ended with its login, and EXIT_REFUSED if this device may
 * not serve it now.  Any other failure means that this is unknown. */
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

	if (!link || gateway_link_is_expired(link) || field_number(link, "limit"))
		return nullptr;
	return check_maker(call, link) ? nullptr : json_incref(link);
}

/* Decide on a link, and add the daemon's answer to it as "trace". */
static enum gateway_link_state check_entry(const struct web_call *call, json_t *link)
{
	json_auto_t *trace =
		web_backend_ask(call->backend, GATEWAY_LINK_METHOD, gateway_link_question(link));

	if (!call->only_looks)
		gateway_link_remember(key_of(call, link), link, trace);
	if (json_object_set(link, "trace", trace) < 0)
		return GATEWAY_LINK_UNKNOWN;
	return gateway_link_decide(link, trace, clock_wall_ms());
}

/* Return the link that is the call's credential, if it is of that kind and works. */
static json_t *open_link(const struct web_call *call, bool receives)
{
	const char *prefix = receives ? WEB_LINK_SEND : WEB_ACCESS_LINK;
	json_auto_t *link = bytes_prefix(bytes_text(call->credential), bytes_text(prefix))
				    ? load(call, call->credential + strlen(prefix))
				    : nullptr;

	if (!link || (field_number(link, "limit") > 0) != receives)
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	if (gateway_link_is_expired(link))
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_EXPIRED);
	const enum exits x = check_maker(call, link);

	if (x == EXIT_NO_SUCH || x == EXIT_REFUSED)
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	if (x)
		return web_backend_error(x, WEB_LINK_NOT_READY);
	const enum gateway_link_state state = check_entry(call, link);

	if (gateway_link_suspension(state))
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_SUSPENDED);
	if (state != GATEWAY_LINK_WORKS)
		return web_backend_error(EXIT_NO_DAEMON, WEB_LINK_NOT_READY);
	return json_incref(link);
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
	return json_pack("{s:s, s:s, s:s, s:s}", "path_hex", field_text(link, "path_hex"), "entry",
			 field_text(json_object_get(link, "trace"), "entry"), "version",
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
	json_auto_t *trace =
		web_backend_ask(call->backend, GATEWAY_LINK_METHOD, gateway_link_question(link));
	struct contents contents = {.paths = to};

	if (!folder || !field_is(trace, "type", "dir") ||
	    gateway_link_decide(link, trace, clock_wall_ms()) != GATEWAY_LINK_WORKS)
		return false;
	folder[strcspn(folder, "/")] = 0;
	const struct exchange_survey survey = {folder, field_text(trace, "folder_id"),
					       field_text(trace, "entry"), &contents,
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

/* ---- making, listing, resuming and ending links ---- */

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
	json_auto_t *info =
		web_backend_ask(call->backend, "file_info",
				json_pack("{s:s, s:b}", "path_hex", path_hex, "arrivals", true));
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
		"{s:s, s:o, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:s*}", "id", id, "url",
		url_of(id, path, is_dir, limit > 0), "path", "" /* web_text_escape() fills it in */,
		"path_hex", path_hex, "type", field_text(info, "type"), "entry",
		field_text(info, "id"), "mark", field_text(info, "stamp"), "folder_id",
		field_text(info, "folder_id"), "arrived", (json_int_t)field_number(info, "arrived"),
		"expires_ms", (json_int_t)seconds * 1000 + clock_wall_ms(), "login",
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

	if (!link || gateway_link_is_expired(link))
		return false;
	if (!call->login[0])
		return true;
	if (!web_access_covers(call->access, path))
		return false;
	if (web_call_is_personal(call->login))
		return strcmp(maker, call->login) == 0;
	return maker[0] && !web_call_is_personal(maker); /* All share the password. */
}

static void add_link(const struct web_call *call, json_t *link, json_t *links)
{
	const enum exits x = belongs_to_caller(call, link) ? check_maker(call, link) : EXIT_NO_SUCH;

	if (x == EXIT_NO_SUCH)
		return;
	const struct gateway_link_suspension *why =
		x ? nullptr : gateway_link_suspension(check_entry(call, link));

	(void)json_object_del(link, "trace"); /* A failure in it is no text for a page. */
	if (x == EXIT_REFUSED)
		field_set_flag(link, "refused", true);
	if (why) {
		field_set_text(link, "suspended", why->id);
		field_set_text(link, "reason", why->reason);
		field_set_text(link, "purpose", why->purpose);
	}
	(void)json_array_append(links, link);
}

json_t *web_link_list(const struct web_call *call)
{
	json_auto_t *own = gateway_link_list(&call->own_key);
	json_auto_t *shared = call->has_password ? gateway_link_list(&call->key) : nullptr;
	json_t *links = json_array(), *link;
	size_t i;

	json_array_foreach(own, i, link)
	{
		add_link(call, link, links);
	}
	json_array_foreach(shared, i, link)
	{
		add_link(call, with_password_login(link), links);
	}
	return json_pack("{s:o}", "links", links);
}

json_t *web_link_resume(const struct web_call *call)
{
	json_auto_t *link = load(call, field_text(call->parameters, "id"));
	auto_free char *path = web_text_from_hex(json_object_get(link, "path_hex"));

	if (!path || !belongs_to_caller(call, link))
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	/* A login must be able to read the entry that it gives away. */
	if (call->login[0] && web_call_may(call, call->login, path, false))
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	const enum gateway_link_state state = check_entry(call, link);
	const json_t *trace = json_object_get(link, "trace");

	if (state == GATEWAY_LINK_WORKS)
		return json_object();
	if (!gateway_link_suspension(state))
		return web_backend_error(EXIT_NO_DAEMON,
					 "cannot resume the link: its folder is not open. For the "
					 "reason, run: peerfs status");
	if (!field_is(trace, "type", field_text(link, "type")))
		return web_backend_error(EXIT_REFUSED,
					 "cannot resume the link: there is no %s %s. Put it back "
					 "first, or make a new link.",
					 field_is(link, "type", "dir") ? "directory" : "file",
					 path);
	const enum err e = gateway_link_resume(key_of(call, link), link, trace);

	return e ? web_backend_error(exits_of(e), "cannot resume the link: %s", err_text(e))
		 : json_object();
}

json_t *web_link_revoke(const struct web_call *call)
{
	json_auto_t *link = load(call, field_text(call->parameters, "id"));

	if (!belongs_to_caller(call, link))
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	const enum err e = gateway_link_remove(key_of(call, link), link);

	return e ? web_backend_error(exits_of(e), "cannot revoke the link: %s", err_text(e))
		 : json_object();
}

/* ---- reviews ---- */

static void review(const struct web_access_share *share)
{
	static const struct web_backend backend = {.stop_fd = -1};
	const struct web_access access = {.share = share};
	json_auto_t *standing = nullptr;
	struct web_call call = {&backend, &access, .credential = "", .fd = -1,
				.standing = &standing};

	call.has_password = web_password_key(share->password_file, &call.key);
	if (web_state_own_key(&call.own_key))
		json_decref(web_link_list(&call));
}

static void *run_reviews(void *share)
{
	thread_name("links");
	for (;; (void)sleep(REVIEW_SECONDS))
		review(share);
	return nullptr;
}

void web_link_start_reviews(struct web_access_share *share)
{
	pthread_t thread;

	if (pthread_create(&thread, nullptr, run_reviews, share) == 0)
		(void)pthread_detach(thread);
}
