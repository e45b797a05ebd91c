// SPDX-License-Identifier: MIT
/*
 * web_gate.c - decide on each call of the confined listener
 *
 * This runs in the listener's parent, and trusts nothing that the listener sends.  Each call has a
 * credential: the token of a login, or the path of a link.  The table says what each method needs.
 *
 * The token of a login with the password is a signature with the password's key, and its time
 * identifies the login.  That of a personal login also starts with its id.  A signed link contains
 * the id too, so it ends with its login.  This file finds out which login a credential belongs to,
 * and web_call.c decides what that login may do now.
 */
#include "cli/web/web_gate.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "cli/client/prompt.h"
#include "cli/gateway/gateway_login.h"
#include "cli/gateway/gateway_password.h"
#include "cli/gateway/web_password.h"
#include "cli/gateway/web_state.h"
#include "cli/web/web_download.h"
#include "cli/web/web_receive.h"
#include "cli/web/web_renewal.h"
#include "cli/web/web_text.h"
#include "os/caller.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/paths.h"
#include "os/rand.h"
#include "os/thread.h"
#include <assert.h>
#include <fcntl.h>
#include <pthread.h>

#define CALLS_MAX 512 /* more than an intact listener makes at once */
#define LOGIN_SUBJECT "login" /* that of a link has a slash */

enum needs {
	LOGIN = 1,
	OR_LINK = 2,
	PATH = 4,
	UPLOADS = 8,
	EDITS = 16,
	LINKS = 32,
	TOKEN = 64, /* of a login that need not work now */
};

static_assert(GATEWAY_LOGIN_TOKEN_LEN == WEB_ACCESS_SIGNATURE_LEN);

/* This refusal is temporary, so the page keeps its login. */
static const char not_ready[] = "the daemon is not running, has not opened the folder, or needs a "
				"restart after an upgrade. "
				"Run on the gateway: peerfs status";

struct connection {
	struct ctl ctl;
	struct web_access access;
};

static _Atomic unsigned connections;

/* ---- credentials ---- */

void web_gate_identify(struct web_call *call)
{
	const char *token = call->credential;

	memset(call->login, 0, sizeof(call->login));
	if (strlen(token) != WEB_ACCESS_SIGNATURE_LEN)
		return;
	if (web_call_is_personal(token) ? gateway_login_is_token(&call->own_key, token)
					: web_access_is_signed(&call->key, token, LOGIN_SUBJECT,
							       call->access->share->login_ms))
		memcpy(call->login, token, WEB_CALL_LOGIN_LEN);
}

/* Return the signed link that is the credential, with its "login", which may have ended; or NULL.
 */
static json_t *signed_link(const struct web_call *call, int64_t lifetime_ms)
{
	json_auto_t *link = web_download_parse(call->credential);
	char login[WEB_CALL_LOGIN_LEN + 1] = "";

	if (!link)
		return NULL;
	assert(strlen(call->credential) >= strlen(WEB_ACCESS_FILE));
	const char *text = call->credential + strlen(WEB_ACCESS_FILE);

	if (strspn(text, "0123456789abcdef") < WEB_ACCESS_SIGNATURE_LEN + WEB_CALL_LOGIN_LEN)
		return NULL;
	memcpy(login, text + WEB_ACCESS_SIGNATURE_LEN, WEB_CALL_LOGIN_LEN);
	if (!web_access_is_signed(web_call_key(call, login), text, NULL,
				  MIN(lifetime_ms, call->access->share->login_ms)))
		return NULL;
	field_set_text(link, "login", login);
	return json_incref(link);
}

/* A download that has begun may outlast WEB_ACCESS_FILE_MS.  The result is as of web_call_may(). */
static enum exits check_link_to(const struct web_call *call, const char *path)
{
	const bool is_outsider =
		bytes_prefix(bytes_text(call->credential), bytes_text(WEB_ACCESS_LINK));
	json_auto_t *link =
		is_outsider ? web_link_find(call, call->credential + strlen(WEB_ACCESS_LINK))
			    : signed_link(call, INT64_MAX);
	auto_free char *top = web_text_from_hex(json_object_get(link, "path_hex"));

	if (!top || !path)
		return EXIT_NO_SUCH;
	if (!paths_is_within(path, top))
		return EXIT_NO_SUCH;
	if (!is_outsider)
		return web_call_may(call, field_text(link, "login"), path, false);
	const bool is_hidden = strstr(path + strlen(top), "/.");

	return is_hidden ? EXIT_NO_SUCH : EXIT_DONE;
}

static enum exits check_login(const struct web_call *call, const char *login)
{
	json_auto_t *roles = json_object();

	return web_call_roles(call, login, roles);
}

/* A login that cannot be judged now is admitted, so that its next call can say why it fails. */
static json_t *admit(const struct web_call *call)
{
	json_auto_t *link = signed_link(call, WEB_ACCESS_FILE_MS);
	const enum exits x = check_login(call, link ? field_text(link, "login") : call->login);

	return json_pack("{s:b}", "admitted", x != EXIT_NO_SUCH);
}

static json_t *log_in_with_code(const struct web_call *call, const char *client)
{
	struct gateway_login_secret token;
	char login[WEB_CALL_LOGIN_LEN + 1] = "";
	const enum err e =
		gateway_login_redeem(&call->own_key, field_text(call->parameters, "code"),
				     field_text(call->parameters, "browser"), &token);

	if (e && e != ERR_NOENT)
		return web_backend_error(exits_of(e), "cannot store the login: %s", err_text(e));
	if (!e)
		memcpy(login, token.text, WEB_CALL_LOGIN_LEN);
	if (check_login(call, login) == EXIT_NO_SUCH) {
		web_password_log(client, "failed: wrong or used code");
		return web_backend_error(
			EXIT_REFUSED, "this code was used already, has expired, or was withdrawn");
	}
	web_password_log(client, "succeeded with a code");
	return json_pack("{s:s}", "token", token.text);
}

static json_t *log_in(const struct web_call *call)
{
	const char *client = field_text(call->parameters, "client");
	struct hash key;

	if (json_object_get(call->parameters, "code"))
		return log_in_with_code(call, client);
	const unsigned status =
		web_password_check(call->access->share->password_file,
				   field_text(call->parameters, "password"), client, &key);

	if (status != 200) {
		web_password_log(client, status == 429 ? "failed: too many guesses"
						       : "failed: wrong password");
		return json_pack("{s:b}", "limited", status == 429);
	}
	if (check_login(call, WEB_CALL_PASSWORD) == EXIT_NO_SUCH) {
		web_password_log(client, "failed: the password has ended");
		return web_backend_error(EXIT_REFUSED, "this password no longer works. Ask for the "
						       "new one, or for a QR code.");
	}
	web_password_log(client, "succeeded");
	return json_pack("{s:s}", "token", web_access_sign(&key, LOGIN_SUBJECT).text);
}

static json_t *log_out(const struct web_call *call)
{
	assert(call->login[0]);
	const enum err e =
		web_call_is_personal(call->login)
			? gateway_login_end(&call->own_key, call->login)
			: web_state_put(&call->key, GATEWAY_PASSWORD_LOGOUTS, call->login, "");

	return e ? web_backend_error(exits_of(e), "cannot end the login: %s", err_text(e))
		 : json_object();
}

static json_t *sign(const struct web_call *call)
{
	json_auto_t *subject =
		json_sprintf("%s%s", call->login, field_text(call->parameters, "rest"));
	const char *text = json_string_value(subject);

	assert(call->login[0]);
	return text ? json_pack("{s:s++}", "url", "." WEB_ACCESS_FILE,
				web_access_sign(web_call_key(call, call->login), text).text, text)
		    : NULL;
}

/* ---- methods ---- */

/* Return the contents of the "certificate" and "key" files as they are now, as in ctl_bytes(). */
static json_t *certificate(const struct web_call *call)
{
	const char *files[] = {call->access->share->certificate_file,
			       call->access->share->key_file};
	json_auto_t *answer = json_object();

	for (size_t i = 0; i < ARRAY_LEN(files) && files[i]; i++) {
		auto_free char *raw = NULL;
		auto_wr text = {0};
		size_t len;

		caller_use_rights(caller_owns(files[i]));
		const enum err e = fdio_slurp(AT_FDCWD, files[i], PROMPT_FILE_MAX, &raw, &len);

		caller_use_rights(false);
		if (e)
			return web_backend_error(EXIT_FAILED, "cannot read %s: %s", files[i],
						 err_text(e));
		(void)text_decode((struct bytes){(const uint8_t *)raw, len}, &text);
		wr_u8(&text, 0);
		field_set(answer, i ? "key" : "certificate",
			  text.bad ? NULL : ctl_bytes(wr_view(&text)));
	}
	return json_incref(answer);
}

static json_t *describe_rights(const struct web_access_share *share, bool writes)
{
	return json_pack("{s:b, s:o*, s:o*}", "uploads", writes && share->uploads, "edits",
			 writes && share->edits ? json_true() : NULL, "links",
			 share->links ? json_true() : NULL);
}

/* List the login's folders.  One that allows less than the gateway says so. */
static json_t *overview(const struct web_call *call)
{
	const struct web_access_share *share = call->access->share;
	json_t *answer = describe_rights(share, true), *folders = json_array(), *role;
	json_auto_t *roles = json_object();
	const char *name;

	(void)web_call_roles(call, call->login, roles);
	json_object_foreach(roles, name, role)
	{
		json_t *less =
			field_is(roles, name, "writer") ? NULL : describe_rights(share, false);

		(void)json_array_append_new(
			folders, json_pack("{s:s, s:o*}", "name", name, "allowed", less));
	}
	field_set_flag(answer, "files_only", true);
	field_set(answer, "folders", folders);
	return answer;
}

/* Remove what a listing says about keepers and members. */
static void hide_devices(const json_t *answer)
{
	static const char *const keys[] = {"pin", "kept_here", "copies", "unkept"};
	json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(answer, "entries"), i, entry)
	{
		for (size_t k = 0; k < ARRAY_LEN(keys); k++)
			(void)json_object_del(entry, keys[k]);
		(void)json_object_del(json_object_get(entry, "claim"), "device");
	}
}

static json_t *forward(const struct web_call *call)
{
	field_set_flag(call->parameters, "protect_settings", true);
	(void)json_object_del(call->parameters, "intended"); /* It would prevent an alert. */
	field_set(call->parameters, "via", web_call_person(call, call->login));
	json_t *answer = web_backend_call(call->backend, call->method,
					  json_incref(call->parameters), call->fd, true);

	hide_devices(answer);
	return answer;
}

/* Answer a call that only asks whether it would be refused. */
static json_t *agree(const struct web_call *call)
{
	(void)call;
	return json_object();
}

static const struct method {
	const char *name;
	unsigned needs;
	json_t *(*answer)(const struct web_call *call);
} methods[] = {
	{"certificate", 0, certificate},
	{"admit", 0, admit},
	{"login", 0, log_in},
	{"renewal_secret", 0, web_renewal_secret},
	{"logout", TOKEN, log_out},
	{"overview", LOGIN, overview},
	{"sign", LOGIN, sign},
	{"file_info", LOGIN | OR_LINK | PATH, forward},
	{"past_read", LOGIN | OR_LINK | PATH, forward},
	{"list", LOGIN | OR_LINK | PATH, forward},
	{"list_sorted", LOGIN | PATH, forward},
	{"list_entry", LOGIN | PATH, forward},
	{"search", LOGIN | PATH, forward},
	{"versions", LOGIN | PATH, forward},
	{"changes", LOGIN | PATH, forward},
	{"may_upload", LOGIN | PATH | UPLOADS, agree},
	{"upload_check", LOGIN | PATH | UPLOADS, forward},
	{"upload", LOGIN | PATH | UPLOADS, forward},
	{"upload_directory", LOGIN | PATH | UPLOADS, forward},
	{"mkdir", LOGIN | PATH | UPLOADS, forward},
	{"rename", LOGIN | PATH | EDITS, forward}, /* the daemon keeps it within the folder */
	{"delete", LOGIN | PATH | EDITS, forward},
	{"put_back", LOGIN | PATH | EDITS, forward},
	{"link_create", LOGIN | PATH | LINKS, web_link_create},
	{"link_list", LOGIN | LINKS, web_link_list},
	{"link_resume", LOGIN | LINKS, web_link_resume},
	{"link_revoke", LOGIN | LINKS, web_link_revoke},
	{"link_open", 0, web_link_open}, /* these five check the link that is their credential */
	{"link_contents", 0, web_link_contents},
	{"receive_open", 0, web_receive_open},
	{"receive_check", 0, web_receive_check},
	{"receive_upload", 0, web_receive_upload},
	{0},
};

static const struct method *find_method(const char *name)
{
	const struct method *m = methods;

	while (m->name && strcmp(m->name, name) != 0)
		m++;
	return m;
}

/* The daemon could use these parameters instead of "path_hex", which is the one that is checked. */
static bool names_unchecked_place(const json_t *parameters)
{
	static const char *const keys[] = {"path", "name", "folder"};

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (json_object_get(parameters, keys[i]))
			return true;
	return false;
}

static enum exits check_credential(const struct web_call *call, unsigned needs, const char *path)
{
	if (needs & TOKEN)
		return call->login[0] ? EXIT_DONE : EXIT_NO_SUCH;
	if (!(needs & LOGIN))
		return EXIT_DONE;
	if (call->login[0])
		return check_login(call, call->login);
	return needs & OR_LINK ? check_link_to(call, path) : EXIT_NO_SUCH;
}

static const char *refuse_path(const struct web_call *call, unsigned needs, const char *path)
{
	static const char elsewhere[] = "the path is not in a folder of this page";

	if (!web_access_covers(call->access, path))
		return elsewhere;
	if (!call->login[0]) /* check_link_to() has judged the path. */
		return NULL;
	const enum exits x = web_call_may(call, call->login, path, false);

	if (x)
		return x == EXIT_NO_SUCH ? elsewhere : not_ready;
	if (needs & (UPLOADS | EDITS) && web_call_may(call, call->login, path, true))
		return "this login can only read that folder";
	return NULL;
}

const char *web_gate_refusal(const struct web_call *call)
{
	auto_free char *path = web_text_from_hex(json_object_get(call->parameters, "path_hex"));
	const struct web_access_share *share = call->access->share;
	const struct method *m = find_method(call->method);

	assert(share);
	assert(m->answer != forward || (m->needs & (LOGIN | PATH)) == (LOGIN | PATH));
	assert(!(m->needs & OR_LINK) ||
	       !(m->needs & (UPLOADS | EDITS | LINKS))); /* Links only read. */
	if (!m->name)
		return "no such operation";
	if (names_unchecked_place(call->parameters))
		return "no such operation";
	const enum exits x = check_credential(call, m->needs, path);

	if (x)
		return x == EXIT_NO_SUCH ? "not logged in" : not_ready;
	const char *refusal = m->needs & PATH ? refuse_path(call, m->needs, path) : NULL;

	if (refusal)
		return refusal;
	if (m->needs & UPLOADS && !share->uploads)
		return "uploads are not enabled";
	if (m->needs & EDITS && !share->edits)
		return "renaming, deleting and restoring are not enabled";
	if (m->needs & LINKS && !share->links)
		return "links are not enabled";
	return NULL;
}

static json_t *answer_call(const struct connection *c, const json_t *request)
{
	static const struct web_backend backend = {.stop_fd = -1};
	json_t *parameters = json_object_get(request, "parameters");
	json_auto_t *standing = NULL;
	struct web_call call = {&backend,
				&c->access,
				field_text(request, "method"),
				field_text(parameters, "credential"),
				parameters,
				.fd = c->ctl.passed,
				.standing = &standing};

	call.has_password = web_password_key(c->access.share->password_file, &call.key);
	if (!call.has_password) /* Nothing is signed with a random key. */
		rand_seed(call.key.b);
	if (!web_state_own_key(&call.own_key))
		rand_seed(call.own_key.b);
	web_gate_identify(&call);
	const char *refusal = web_gate_refusal(&call);

	if (refusal == not_ready)
		return json_pack("{s:s, s:i, s:b}", "error", refusal, "exit", (int)EXIT_NO_DAEMON,
				 "unreachable", true);
	return refusal ? web_backend_error(EXIT_REFUSED, "%s", refusal)
		       : find_method(call.method)->answer(&call);
}

static void *serve_call(void *connection)
{
	auto_free struct connection *c = connection;
	json_auto_t *request = NULL;

	thread_name("gate");
	if (!ctl_receive(&c->ctl, -1, &request)) {
		json_auto_t *answer = json_pack("{s:o}", "parameters", answer_call(c, request));

		(void)!ctl_send(&c->ctl, answer, -1);
	}
	ctl_close(&c->ctl);
	connections--;
	return NULL;
}

void web_gate_serve(const struct web_access_share *share, int take_fd)
{
	struct connection *c = ++connections > CALLS_MAX ? NULL : malloc(sizeof(*c));
	pthread_t thread;

	if (c)
		*c = (struct connection){{take_fd, .passed = -1, .is_server = true},
					 {.share = share}};
	if (c && pthread_create(&thread, NULL, serve_call, c) == 0) {
		(void)pthread_detach(thread);
		return;
	}
	(void)close(take_fd);
	free(c);
	connections--;
}
