// SPDX-License-Identifier: MIT
/* gateway_login.c - see gateway_login.h */
#include "cli/gateway/gateway_login.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "cli/gateway/gateway_facts.h"
#include "cli/gateway/web_state.h"
#include "codec/people_record.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/field.h"
#include "os/rand.h"
#include <sodium.h>

#define LOGINS "logins"
#define USED "used" /* for each login whose code was used, a hash of the browser's secret */

static constexpr int64_t CODE_MS = INT64_C(60'000) * GATEWAY_LOGIN_CODE_MINUTES;

/* ---- codes and tokens ---- */

/* The length also separates a code's hash from a token's. */
static struct gateway_login_secret make_secret(const struct hash *key, const char *id, uint8_t len)
{
	struct gateway_login_secret secret;
	uint8_t subject[GATEWAY_LOGIN_ID_LEN + 1] = {len};
	struct hash mac;

	static_assert(GATEWAY_LOGIN_ID_LEN + 2 * sizeof(mac.b) == GATEWAY_LOGIN_TOKEN_LEN);
	memcpy(subject + 1, id, GATEWAY_LOGIN_ID_LEN);
	hash_keyed(key->b, BYTES_OF(subject), &mac);
	memcpy(secret.text, id, GATEWAY_LOGIN_ID_LEN);
	ids_hex(BYTES_OF(mac.b), secret.text + GATEWAY_LOGIN_ID_LEN);
	secret.text[len] = 0;
	return secret;
}

static bool is_secret(const struct hash *key, const char *text, uint8_t len)
{
	return strlen(text) == len &&
	       sodium_memcmp(text, make_secret(key, text, len).text, len) == 0;
}

bool gateway_login_is_token(const struct hash *key, const char *text)
{
	return is_secret(key, text, GATEWAY_LOGIN_TOKEN_LEN);
}

enum err gateway_login_create(const struct hash *key, json_t *login,
			      struct gateway_login_secret *ret_code)
{
	char id[GATEWAY_LOGIN_ID_LEN + 1];
	uint8_t random[32];

	rand_seed(random);
	random[0] |= 0x80;
	ids_hex((struct bytes){random, GATEWAY_LOGIN_ID_LEN / 2}, id);
	field_set_text(login, "id", id);
	field_set_signed(login, "created_ms", clock_wall_ms());
	*ret_code = make_secret(key, id, GATEWAY_LOGIN_CODE_LEN);
	return web_state_put_json(key, LOGINS, id, login);
}

static bool has_fresh_code(const json_t *login)
{
	return llabs(clock_wall_ms() - (int64_t)field_number(login, "created_ms")) < CODE_MS;
}

static enum err use_code(const struct hash *key, const char *id, const char *browser)
{
	char name[2 * HASH_LEN + 1];
	struct hash digest;

	hash_blake(bytes_text(browser), &digest);
	ids_hex(BYTES_OF(digest.b), name);
	const enum err e = web_state_add(key, USED, id, name);

	if (e != ERR_EXIST)
		return e;
	auto_free char *first = web_state_get(key, USED, id);

	return browser[0] && first && strcmp(first, name) == 0 ? ERR_OK : fail(ERR_NOENT);
}

enum err gateway_login_redeem(const struct hash *key, const char *code, const char *browser,
			      struct gateway_login_secret *ret_token)
{
	char id[GATEWAY_LOGIN_ID_LEN + 1] = "";

	if (!is_secret(key, code, GATEWAY_LOGIN_CODE_LEN))
		return fail(ERR_NOENT);
	memcpy(id, code, GATEWAY_LOGIN_ID_LEN);
	json_auto_t *login = gateway_login_load(key, id);

	if (!login || !has_fresh_code(login))
		return fail(ERR_NOENT);
	const enum err e = use_code(key, id, browser);

	if (!e)
		*ret_token = make_secret(key, id, GATEWAY_LOGIN_TOKEN_LEN);
	return e;
}

/* ---- records ---- */

json_t *gateway_login_load(const struct hash *key, const char *id)
{
	if (strspn(id, "0123456789abcdef") != GATEWAY_LOGIN_ID_LEN || id[GATEWAY_LOGIN_ID_LEN])
		return nullptr;
	json_t *login = web_state_get_json(key, LOGINS, id);

	field_set_flag(login, "used", web_state_find(key, USED, id) != ERR_NOENT);
	return login;
}

json_t *gateway_login_list(const struct hash *key)
{
	auto_dirlist list = dirlist_take(web_state_open(key, LOGINS, false));
	json_t *logins = json_array();

	while (dirlist_next(&list)) {
		json_t *login = gateway_login_load(key, list.name);
		size_t at = json_array_size(logins);

		while (at > 0 && field_number(json_array_get(logins, at - 1), "created_ms") >
					 field_number(login, "created_ms"))
			at--;
		(void)json_array_insert_new(logins, at, login);
	}
	return logins;
}

enum err gateway_login_end(const struct hash *key, const char *id)
{
	const enum err e = web_state_remove(key, LOGINS, id);

	if (!e)
		(void)web_state_remove(key, USED, id);
	return e;
}

/* ---- rights ---- */

static enum gateway_login_state grant(const json_t *login, const json_t *folder, enum role role,
				      json_t *roles)
{
	const enum role limit = gateway_facts_limit(folder);
	const bool writes = MIN(role, limit) >= ROLE_WRITER && field_is(login, "role", "writer");

	if (limit == ROLE_NONE)
		return LOGIN_NOT_SERVED;
	field_set_text(roles, field_text(folder, "name"), writes ? "writer" : "reader");
	return LOGIN_VALID;
}

/* G8, G9: judge the login of somebody who is no member, in one of its folders. */
static enum gateway_login_state judge_outsider(json_t *login, const json_t *folder, json_t *roles)
{
	const json_t *guests = json_object_get(folder, "guests"), *guest;
	size_t i;

	if (!guests)
		return LOGIN_UNKNOWN;
	json_array_foreach(guests, i, guest)
	{
		if (!people_record_is_same_person(json_string_value(guest),
						  field_text(login, "name")))
			continue;
		field_set_text(login, "revoked", json_string_value(guest));
		field_set_text(login, "guest_of", field_text(folder, "name"));
		return LOGIN_REVOKED;
	}
	return grant(login, folder, ROLE_WRITER, roles);
}

static enum gateway_login_state judge_in(json_t *login, const json_t *folder, json_t *roles)
{
	const json_t *only = json_object_get(login, "folders");
	const bool is_included = !only || field_flag(only, field_text(folder, "id"));

	if (!json_object_get(login, "devices"))
		return only && is_included ? judge_outsider(login, folder, roles) : LOGIN_UNKNOWN;
	auto_free struct gateway_roster *roster =
		gateway_facts_roster(folder, json_object_get(login, "baseline"), login);

	if (!roster)
		return LOGIN_UNKNOWN;
	const struct gateway_decision d = gateway_rule_login(
		roster,
		(struct gateway_holder){field_text(login, "person"), field_flag(login, "is_device"),
					field_flag(login, "owns_unlabelled")});

	if (d.verdict == GATEWAY_REVOCATION) {
		field_set_text(login, "revoked", d.cause->name);
		return LOGIN_REVOKED;
	}
	if (!is_included || d.verdict == GATEWAY_NO_MEMBER)
		return LOGIN_NO_MEMBER;
	if (d.verdict != GATEWAY_OPEN)
		return LOGIN_SUSPENDED;
	return grant(login, folder, d.role, roles);
}

/* Return true if the daemon has not opened a folder in which the person was. */
static bool lacks_her_folder(const json_t *login, const json_t *standing)
{
	const char *device, *id;
	json_t *folders, *flag;

	json_object_foreach(json_object_get(login, "devices"), device, folders)
	{
		json_object_foreach(folders, id, flag)
		{
			if (!gateway_facts_folder(standing, "id", id))
				return true;
		}
	}
	return !json_object_get(login, "devices");
}

enum gateway_login_state gateway_login_judge(const struct hash *key, json_t *login,
					     const json_t *standing, json_t *roles)
{
	const int64_t until_ms = (int64_t)field_number(login, "until_ms");
	const char *id = field_text(login, "id");
	enum gateway_login_state best = LOGIN_NO_MEMBER;
	const json_t *folder;
	size_t i;

	if (json_object_get(login, "revoked"))
		return LOGIN_REVOKED;
	if (until_ms && clock_wall_ms() > until_ms)
		return LOGIN_EXPIRED;
	if (id[0] && !field_flag(login, "used") && !has_fresh_code(login))
		return LOGIN_NEVER_USED;
	json_array_foreach(json_object_get(standing, "folders"), i, folder)
	{
		const enum gateway_login_state state = judge_in(login, folder, roles);

		best = MIN(best, state);
		if (state != LOGIN_REVOKED)
			continue;
		(void)json_object_clear(roles);
		if (id[0]) /* That folder may be closed later. */
			(void)web_state_put_json(key, LOGINS, id, login);
		return LOGIN_REVOKED;
	}
	if (best == LOGIN_NO_MEMBER && lacks_her_folder(login, standing))
		return LOGIN_UNKNOWN;
	return best;
}
