// SPDX-License-Identifier: MIT
/*
 * web_gate.c - decide on each call of the confined listener
 *
 * This runs in the listener's parent, and trusts nothing that the listener sends.  Each call has a
 * credential: the token of a login, or the path of a link.  The table says what each method needs.
 *
 * A token is a signature with the password's key, and its time identifies the login.  A signed link
 * contains that time, so one record of a logout ends both.
 */
#include "cli/web/web_gate.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "cli/client/prompt.h"
#include "cli/gateway/web_password.h"
#include "cli/gateway/web_state.h"
#include "cli/web/web_download.h"
#include "cli/web/web_receive.h"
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
#define LOGIN_ID_LEN 16
#define LOGOUTS "logouts"

enum needs { LOGIN = 1, OR_LINK = 2, PATH = 4, UPLOADS = 8, EDITS = 16, LINKS = 32 };

struct connection {
	struct ctl ctl;
	struct web_access access;
};

static _Atomic unsigned connections;

/* ---- credentials ---- */

static bool has_logged_out(const struct web_call *call, const char *login)
{
	char id[LOGIN_ID_LEN + 1] = "";

	memcpy(id, login, strnlen(login, LOGIN_ID_LEN));
	return web_state_find(&call->key, LOGOUTS, id) != ERR_NOENT;
}

static bool has_login(const struct web_call *call)
{
	if (strlen(call->credential) != WEB_ACCESS_SIGNATURE_LEN)
		return false;
	if (!web_access_is_signed(&call->key, call->credential, LOGIN_SUBJECT,
				  call->access->share->login_ms))
		return false;
	return !has_logged_out(call, call->credential);
}

/* Return the signed link that is the credential, or NULL. */
static json_t *signed_link(const struct web_call *call, int64_t lifetime_ms)
{
	json_auto_t *link = web_download_parse(call->credential);

	if (!link)
		return NULL;
	assert(strlen(call->credential) >= strlen(WEB_ACCESS_FILE));
	const char *text = call->credential + strlen(WEB_ACCESS_FILE);

	if (!web_access_is_signed(&call->key, text, NULL,
				  MIN(lifetime_ms, call->access->share->login_ms)))
		return NULL;
	text += WEB_ACCESS_SIGNATURE_LEN;
	if (has_logged_out(call, text))
		return NULL;
	return json_incref(link);
}

/* A download that has begun may outlast WEB_ACCESS_FILE_MS. */
static bool has_link_to(const struct web_call *call, const char *path)
{
	const bool is_outsider =
		bytes_prefix(bytes_text(call->credential), bytes_text(WEB_ACCESS_LINK));
	json_auto_t *link =
		is_outsider ? web_link_find(call, call->credential + strlen(WEB_ACCESS_LINK))
			    : signed_link(call, INT64_MAX);
	auto_free char *top = web_text_from_hex(json_object_get(link, "path_hex"));

	if (!top || !path)
		return false;
	if (!paths_is_within(path, top))
		return false;
	const bool is_hidden = strstr(path + strlen(top), "/.");

	if (is_outsider && is_hidden)
		return false;
	return true;
}

static json_t *admit(const struct web_call *call)
{
	json_auto_t *link = signed_link(call, WEB_ACCESS_FILE_MS);

	return json_pack("{s:b}", "admitted", link || has_login(call));
}

static json_t *log_in(const struct web_call *call)
{
	struct hash key;
	const unsigned status = web_password_check(call->access->share->password_file,
						   field_text(call->parameters, "password"),
						   field_text(call->parameters, "client"), &key);

	return status == 200
		       ? json_pack("{s:s}", "token", web_access_sign(&key, LOGIN_SUBJECT).text)
		       : json_pack("{s:b}", "limited", status == 429);
}

static json_t *log_out(const struct web_call *call)
{
	char id[LOGIN_ID_LEN + 1] = "";

	assert(strlen(call->credential) == WEB_ACCESS_SIGNATURE_LEN); /* has_login() */
	memcpy(id, call->credential, LOGIN_ID_LEN);
	const enum err e = web_state_put(&call->key, LOGOUTS, id, "");

	return e ? web_backend_error(exits_of(e), "cannot end the login: %s", err_text(e))
		 : json_object();
}

static json_t *sign(const struct web_call *call)
{
	json_auto_t *subject = json_sprintf("%.*s%s", LOGIN_ID_LEN, call->credential,
					    field_text(call->parameters, "rest"));
	const char *text = json_string_value(subject);

	return text ? json_pack("{s:s++}", "url", "." WEB_ACCESS_FILE,
				web_access_sign(&call->key, text).text, text)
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
	json_t *answer = web_backend_call(call->backend, call->method,
					  json_incref(call->parameters), call->fd, true);

	hide_devices(answer);
	return answer;
}

static const struct method {
	const char *name;
	unsigned needs;
	json_t *(*answer)(const struct web_call *call);
} methods[] = {
	{"certificate", 0, certificate},
	{"admit", 0, admit},
	{"login", 0, log_in},
	{"logout", LOGIN, log_out},
	{"sign", LOGIN, sign},
	{"file_info", LOGIN | OR_LINK | PATH, forward},
	{"past_read", LOGIN | OR_LINK | PATH, forward},
	{"list", LOGIN | OR_LINK | PATH, forward},
	{"list_sorted", LOGIN | PATH, forward},
	{"list_entry", LOGIN | PATH, forward},
	{"search", LOGIN | PATH, forward},
	{"versions", LOGIN | PATH, forward},
	{"changes", LOGIN | PATH, forward},
	{"upload_check", LOGIN | PATH | UPLOADS, forward},
	{"upload", LOGIN | PATH | UPLOADS, forward},
	{"upload_directory", LOGIN | PATH | UPLOADS, forward},
	{"mkdir", LOGIN | PATH | UPLOADS, forward},
	{"rename", LOGIN | PATH | EDITS, forward}, /* the daemon keeps it within the folder */
	{"delete", LOGIN | PATH | EDITS, forward},
	{"put_back", LOGIN | PATH | EDITS, forward},
	{"link_create", LOGIN | PATH | LINKS, web_link_create},
	{"link_list", LOGIN | LINKS, web_link_list},
	{"link_revoke", LOGIN | LINKS, web_link_revoke},
	{"link_open", 0, web_link_open}, /* these four check the link that is their credential */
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

static bool has_credential(const struct web_call *call, unsigned needs, const char *path)
{
	if (!(needs & LOGIN))
		return true;
	if (has_login(call))
		return true;
	return needs & OR_LINK && has_link_to(call, path);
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
	if (!has_credential(call, m->needs, path))
		return "not logged in";
	if (m->needs & PATH && !web_access_covers(call->access, path))
		return "the path is not in a folder of this page";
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
	struct web_call call = {&backend,
				&c->access,
				field_text(request, "method"),
				field_text(parameters, "credential"),
				parameters,
				.fd = c->ctl.passed};

	call.has_password = web_password_key(c->access.share->password_file, &call.key);
	if (!call.has_password) /* Nothing is signed with a random key. */
		rand_seed(call.key.b);
	if (!web_state_own_key(&call.own_key))
		rand_seed(call.own_key.b);
	if (has_login(&call))
		memcpy(call.login, call.credential, WEB_CALL_LOGIN_LEN);
	const char *refusal = web_gate_refusal(&call);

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
