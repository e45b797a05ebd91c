// SPDX-License-Identifier: MIT
/* web_call.c - see web_call.h */
#include "cli/web/web_call.h"
#include "base/cleanup.h"
#include "cli/gateway/gateway_facts.h"
#include "cli/gateway/gateway_login.h"
#include "cli/gateway/gateway_password.h"
#include "cli/gateway/web_state.h"
#include "os/field.h"

static_assert(WEB_CALL_LOGIN_LEN == GATEWAY_LOGIN_ID_LEN);

/* The id of a login with the password is its time, whose first digit is 0. */
bool web_call_is_personal(const char *login)
{
	return login[0] && login[0] != '0';
}

const struct hash *web_call_key(const struct web_call *call, const char *login)
{
	return web_call_is_personal(login) ? &call->own_key : &call->key;
}

/* Returns NULL if the daemon does not answer. */
static json_t *ask_for_standing(const struct web_call *call)
{
	json_auto_t *answer = call->standing && *call->standing
				      ? json_incref(*call->standing)
				      : web_backend_call(call->backend, GATEWAY_FACTS_METHOD,
							 json_object(), -1, true);

	if (call->standing && !*call->standing)
		*call->standing = json_incref(answer);
	return json_object_get(answer, "folders") ? json_incref(answer) : nullptr;
}

static enum exits judge_password(const struct web_call *call, const char *login, json_t *roles)
{
	const struct web_access_share *share = call->access->share;

	if (!call->has_password)
		return EXIT_NO_SUCH;
	if (web_state_find(&call->key, GATEWAY_PASSWORD_LOGOUTS, login) != ERR_NOENT)
		return EXIT_NO_SUCH;
	json_auto_t *standing = ask_for_standing(call), *folders = json_array();

	for (int i = 0; i < share->count; i++) {
		const json_t *folder = gateway_facts_folder(standing, "name", share->folders[i]);
		const enum role limit = gateway_facts_limit(folder);

		if (!folder || json_array_append_new(folders, json_string(share->folders[i])) < 0)
			continue;
		if (limit != ROLE_NONE)
			field_set_text(roles, share->folders[i], role_text(limit));
	}
	json_auto_t *judgement =
		gateway_password_judge(&call->key, standing, folders, !call->only_looks);

	if (gateway_password_has_ended(judgement))
		return EXIT_NO_SUCH;
	if (!json_array_size(folders))
		return EXIT_NO_DAEMON;
	return json_object_size(roles) ? EXIT_DONE : EXIT_NO_SUCH;
}

static enum exits judge_person(const struct web_call *call, const char *id, json_t *roles)
{
	json_auto_t *login = gateway_login_load(&call->own_key, id), *all = json_object();

	if (!login)
		return EXIT_NO_SUCH;
	json_auto_t *standing = ask_for_standing(call);
	const enum gateway_login_state state =
		gateway_login_judge(&call->own_key, login, standing, all);

	if (state != LOGIN_VALID)
		return state == LOGIN_UNKNOWN ? EXIT_NO_DAEMON : EXIT_NO_SUCH;
	for (int i = 0; i < call->access->share->count; i++) {
		const char *folder = call->access->share->folders[i];

		(void)json_object_set(roles, folder, json_object_get(all, folder));
	}
	return json_object_size(roles) ? EXIT_DONE : EXIT_NO_SUCH;
}

enum exits web_call_roles(const struct web_call *call, const char *login, json_t *roles)
{
	if (!login[0])
		return EXIT_NO_SUCH;
	const enum exits x = web_call_is_personal(login) ? judge_person(call, login, roles)
							 : judge_password(call, login, roles);

	if (x)
		(void)json_object_clear(roles);
	return x;
}

json_t *web_call_person(const struct web_call *call, const char *login)
{
	json_auto_t *record =
		web_call_is_personal(login) ? gateway_login_load(&call->own_key, login) : nullptr;

	return json_string(field_text(record, "name"));
}

enum exits web_call_may_serve(const struct web_call *call, const char *path, bool writes)
{
	auto_free char *name = strndup(path, strcspn(path, "/"));
	json_auto_t *standing = ask_for_standing(call);
	const json_t *folder = name ? gateway_facts_folder(standing, "name", name) : nullptr;

	if (!folder)
		return EXIT_NO_DAEMON;
	return gateway_facts_limit(folder) >= (writes ? ROLE_WRITER : ROLE_READER) ? EXIT_DONE
										   : EXIT_REFUSED;
}

enum exits web_call_may(const struct web_call *call, const char *login, const char *path,
			bool writes)
{
	json_auto_t *roles = json_object();
	const enum exits x = web_call_roles(call, login, roles);

	if (x)
		return x;
	if (!web_access_covers(call->access, path))
		return EXIT_NO_SUCH;
	json_auto_t *folder = json_stringn_nocheck(path, strcspn(path, "/"));
	json_auto_t *standing = ask_for_standing(call);
	const char *name = folder ? json_string_value(folder) : "";

	if (!gateway_facts_folder(standing, "name", name)) /* It is not open. */
		return EXIT_NO_DAEMON;
	if (!json_object_get(roles, name))
		return EXIT_NO_SUCH;
	return !writes || field_is(roles, name, "writer") ? EXIT_DONE : EXIT_NO_SUCH;
}
