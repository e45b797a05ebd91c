// SPDX-License-Identifier: MIT
/* web_login.c - see web_login.h */
#include "cli/web/web_login.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/gateway/gateway_facts.h"
#include "cli/gateway/gateway_list.h"
#include "cli/gateway/gateway_login.h"
#include "cli/gateway/web_state.h"
#include "cli/members/invite/person.h"
#include "cli/members/invite/until.h"
#include "cli/members/offering.h"
#include "cli/members/person_name.h"
#include "cli/members/qr.h"
#include "cli/status/show_dates.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "codec/people_record.h"
#include "os/field.h"

/* ---- whose login it is ---- */

static void add_device(json_t *login, const char *device, const json_t *folder)
{
	if (!json_object_get(login, "devices"))
		field_set(login, "devices", json_object());
	json_t *devices = json_object_get(login, "devices");

	if (!json_object_get(devices, device))
		field_set(devices, device, json_object());
	field_set_flag(json_object_get(devices, device), field_text(folder, "id"), true);
}

static void add_person(json_t *login, const json_t *found, const json_t *standing)
{
	const json_t *computer, *name;
	size_t i, k;

	field_set_text(login, "name", field_text(found, "person"));
	field_set_text(login, "person", field_text(found, "person"));
	json_array_foreach(json_object_get(found, "computers"), i, computer)
	{
		if (field_flag(computer, "former"))
			continue;
		json_array_foreach(json_object_get(computer, "folders"), k, name)
		{
			const json_t *folder =
				gateway_facts_folder(standing, "name", json_string_value(name));

			if (folder)
				add_device(login, field_text(computer, "device"), folder);
		}
	}
}

/* Make it the login of one device.  Returns that device's label, or "". */
static const char *add_single_device(json_t *login, const char *device, const json_t *standing)
{
	const char *person = "";
	bool is_foreign = false;
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(standing, "folders"), i, folder)
	{
		const json_t *member = json_object_get(json_object_get(folder, "members"), device);

		if (!member || field_is(member, "role", "none"))
			continue;
		add_device(login, device, folder);
		field_set_text(login, "name", field_text(member, "name"));
		is_foreign |= field_flag(member, "foreign");
		person = person[0] ? person : field_text(member, "person");
	}
	field_set_flag(login, "owns_unlabelled", !person[0] && !is_foreign);
	return person;
}

/* The user's other computers need not have this one's label. */
static void watch_own_computers(json_t *login, const char *device, const json_t *standing)
{
	json_auto_t *own = offering_own_computers();
	const json_t *computer;
	size_t i;

	if (!field_is(standing, "device", device) && !offering_lists(own, device))
		return;
	field_set(login, "watched", json_object());
	json_array_foreach(own, i, computer)
	{
		field_set_flag(json_object_get(login, "watched"), field_text(computer, "device"),
			       true);
	}
}

/* Find the present member of that name.  *ret stays NULL if there is none. */
static enum exits find_device(const char *name, const json_t *standing, const char **ret)
{
	const json_t *folder;
	const char *device;
	json_t *member;
	size_t i;

	json_array_foreach(json_object_get(standing, "folders"), i, folder)
	{
		json_object_foreach(json_object_get(folder, "members"), device, member)
		{
			if (!field_is(member, "name", name) || field_is(member, "role", "none"))
				continue;
			if (*ret && strcmp(*ret, device) != 0)
				return client_fail(
					EXIT_USAGE,
					"several computers are named \"%s\". Name the "
					"person, after running: peerfs label DEVICE PERSON",
					name);
			*ret = device;
		}
	}
	return EXIT_DONE;
}

/* A computer's name means its person, and no name means this computer.  The login gets no "devices"
 * if the name is no member's. */
static enum exits choose_holder(json_t *login, const char *name, const json_t *standing)
{
	json_auto_t *found = name ? person_name_find(name, nullptr) : nullptr;
	const char *device = name ? nullptr : field_text(standing, "device");

	add_person(login, found, standing);
	if (json_object_get(login, "devices"))
		return EXIT_DONE;
	const enum exits x = name ? find_device(name, standing, &device) : EXIT_DONE;

	field_set_text(login, "name", name ? name : "");
	if (x || !device)
		return x;
	const char *person = add_single_device(login, device, standing);

	watch_own_computers(login, device, standing);
	/* This computer's user has all its folders, whatever they call her. */
	if (!person[0] || !name) {
		field_set_text(login, "person", person);
		field_set_flag(login, "is_device", true);
		return EXIT_DONE;
	}
	json_auto_t *hers = person_name_find(person, nullptr);

	(void)json_object_del(login, "devices");
	add_person(login, hers, standing);
	return EXIT_DONE;
}

/* ---- a new login ---- */

static enum exits read_folders(json_t *login, const struct call *call, const json_t *standing)
{
	struct located top;

	if (call->count > 1)
		field_set(login, "folders", json_object());
	for (int i = 1; i < call->count; i++) {
		const json_t *folder = gateway_facts_folder(standing, "name", call->args[i]);

		if (locate_is_inside(call->typed[i], &top))
			return client_fail(EXIT_USAGE,
					   "cannot give a login for only %s: it reaches a whole "
					   "folder. To give all of it, name the folder: %s",
					   call->typed[i], output_quote(top.name));
		if (!folder)
			return client_fail(EXIT_NO_SUCH,
					   "there is no folder named \"%s\". To list the folders, "
					   "run: peerfs status",
					   call->args[i]);
		field_set_flag(json_object_get(login, "folders"), field_text(folder, "id"), true);
	}
	return EXIT_DONE;
}

static enum exits read_terms(json_t *login, const struct call *call, const json_t *standing)
{
	const char *name = command_arg(call, 0), *role = command_value(call, "role");
	int64_t until_ms = 0;

	if (role && strcmp(role, "reader") != 0 && strcmp(role, "writer") != 0)
		return command_misuse(call->command, "the role must be reader or writer");
	enum exits x = name ? person_check_name(name) : EXIT_DONE;

	if (!x)
		x = until_parse(command_value(call, "until"), &until_ms);
	if (!x)
		x = read_folders(login, call, standing);
	if (!x)
		x = choose_holder(login, name, standing);
	if (x)
		return x;
	const bool is_member = json_object_get(login, "devices");

	if (!is_member && (call->count < 2 || !until_ms))
		return client_fail(
			EXIT_USAGE,
			"\"%s\" is no member, so the login needs folders and a last day: "
			"peerfs web login %s FOLDER... --until DATE. For your own phone, run: "
			"peerfs web login",
			field_text(login, "name"), output_quote(field_text(login, "name")));
	field_set_text(login, "role", role ? role : is_member ? "writer" : "reader");
	if (until_ms)
		field_set_signed(login, "until_ms", until_ms);
	if (is_member)
		field_set(login, "baseline", gateway_facts_baseline(standing));
	return EXIT_DONE;
}

/* Return the roles that remain at a gateway. */
static json_t *roles_at(const json_t *gateway, json_t *roles)
{
	json_t *remaining = json_object(), *role;
	const char *folder;

	json_object_foreach(roles, folder, role)
	{
		if (gateway_list_serves(gateway, folder))
			field_set_text(remaining, folder,
				       field_flag(gateway, "uploads") ? json_string_value(role)
								      : "reader");
	}
	return remaining;
}

/* Find a gateway for a login.  Each folder that the command names must be there. */
static enum exits choose_gateway(const struct call *call, const json_t *login, json_t *roles,
				 json_t **ret)
{
	const char *folder;
	json_t *role;

	for (int i = 1; i < call->count; i++) {
		if (!json_object_get(roles, call->args[i]))
			return client_fail(EXIT_REFUSED,
					   "%s has no access to \"%s\". To see who has, run: "
					   "peerfs devices",
					   field_text(login, "name"), call->args[i]);
		json_decref(*ret);
		const enum exits x = gateway_list_need(call->args[i], ret);

		if (x)
			return x;
	}
	json_object_foreach(roles, folder, role)
	{
		*ret = *ret ? *ret : gateway_list_find(folder);
	}
	if (*ret)
		return EXIT_DONE;
	json_auto_t *other = nullptr;
	const enum exits x = gateway_list_need(nullptr, &other);

	return x ? x
		 : client_fail(EXIT_REFUSED,
			       "%s has no access to the gateway's folders. To see who has, run: "
			       "peerfs devices",
			       field_text(login, "name"));
}

static json_t *describe_roles(json_t *roles)
{
	json_t *text = json_string(""), *role;
	const char *folder;

	json_object_foreach(roles, folder, role)
	{
		wording_append(text, "%s%s \"%s\"", json_string_length(text) ? ", " : "",
			       strcmp(json_string_value(role), "writer") == 0 ? "write to" : "read",
			       folder);
	}
	return text;
}

static json_t *publish(const json_t *login, json_t *roles)
{
	return json_pack("{s:s, s:s, s:b, s:O, s:O, s:O*}", "id", field_text(login, "id"), "person",
			 field_text(login, "name"), "member",
			 json_object_get(login, "devices") != nullptr, "folders", roles,
			 "created_ms", json_object_get(login, "created_ms"), "until_ms",
			 json_object_get(login, "until_ms"));
}

static enum exits show_login(const json_t *login, const json_t *gateway, json_t *roles,
			     const char *code)
{
	json_auto_t *url = json_sprintf("%s#code=%s", field_text(gateway, "url"), code);
	json_auto_t *there = roles_at(gateway, roles), *rights = describe_roles(there);
	json_auto_t *published = publish(login, there);

	if (!url || !rights || !published)
		return client_fail(EXIT_FAILED, "out of memory");
	field_set(published, "url", json_incref(url));
	if (output_is_json())
		output_document(published);
	else /* After a failure, the link is enough. */
		(void)qr_draw(json_string_value(url));
	output_say("Scan this code with the phone, or open this link there. It works once, for %d "
		   "minutes:",
		   GATEWAY_LOGIN_CODE_MINUTES);
	output_say("  %s", json_string_value(url));
	output_say("The login is for %s%s. It can %s, with the history and hidden files.",
		   field_text(login, "name"),
		   json_object_get(login, "devices") ? "" : ", who is no member",
		   json_string_value(rights));
	if (json_object_get(login, "until_ms"))
		output_say("Its last day is %s.",
			   show_dates_format(field_number(login, "until_ms")).text);
	gateway_list_explain(gateway);
	output_say("To end the login, run: peerfs web login --revoke %.*s",
		   GATEWAY_LOGIN_SHORT_ID_LEN, field_text(login, "id"));
	return EXIT_DONE;
}

static enum exits create(const struct call *call, const struct hash *key)
{
	json_auto_t *standing = nullptr, *gateway = nullptr;
	json_auto_t *login = json_object(), *roles = json_object();
	struct gateway_login_secret code;
	enum exits x = client_once(false, GATEWAY_FACTS_METHOD, nullptr, &standing);

	if (!x)
		x = read_terms(login, call, standing);
	if (x)
		return x;
	const enum gateway_login_state state = gateway_login_judge(key, login, standing, roles);

	if (json_object_get(login, "guest_of"))
		return client_fail(
			EXIT_REFUSED,
			"cannot give a login to \"%s\": %s is a guest of one directory, and "
			"a login reaches the whole folder. To give files to a browser, run: "
			"peerfs link PATH",
			field_text(login, "guest_of"), field_text(login, "name"));
	if (state == LOGIN_SUSPENDED)
		return client_fail(
			EXIT_REFUSED,
			"the access of %s has ended. To give more time, run on an admin: "
			"peerfs until %s DATE",
			field_text(login, "name"), output_quote(field_text(login, "name")));
	if (state == LOGIN_NOT_SERVED)
		return client_fail(EXIT_REFUSED,
				   "cannot give a login: this computer has no access to the "
				   "folder. For the reason, run: peerfs status");
	x = choose_gateway(call, login, roles, &gateway);
	if (x)
		return x;
	const enum err e = gateway_login_create(key, login, &code);

	if (e)
		return client_fail(exits_of(e), "cannot store the login: %s", err_text(e));
	return show_login(login, gateway, roles, code.text);
}

/* ---- existing logins ---- */

static void print_login(const json_t *login, enum gateway_login_state state, json_t *roles)
{
	json_auto_t *text = describe_roles(roles);

	if (state == LOGIN_SUSPENDED)
		wording_append(text, "do nothing, because the person's last day has passed");
	if (state == LOGIN_NOT_SERVED)
		wording_append(text,
			       "do nothing, because this computer has no access to its folders");
	if (state == LOGIN_UNKNOWN)
		wording_append(text, "do nothing while its folders are not open");
	if (json_object_get(login, "until_ms"))
		wording_append(text, "; its last day is %s",
			       show_dates_format(field_number(login, "until_ms")).text);
	output_say("%.*s  %s, made %s%s: can %s", GATEWAY_LOGIN_SHORT_ID_LEN,
		   field_text(login, "id"), field_text(login, "name"),
		   wording_moment(field_number(login, "created_ms")).text,
		   field_flag(login, "used") ? "" : " and not used yet", json_string_value(text));
}

/* Return the roles that remain at any gateway, running or not. */
static json_t *roles_anywhere(json_t *roles)
{
	json_auto_t *gateways = gateway_list_all();
	json_t *all = json_object();

	for (size_t i = 0; i < json_array_size(gateways); i++)
		(void)json_object_update_missing_new(all,
						     roles_at(json_array_get(gateways, i), roles));
	if (!json_object_size(all))
		(void)json_object_update(all, roles);
	return all;
}

static enum exits list(const struct hash *key)
{
	json_auto_t *standing = locate_ask_daemon(GATEWAY_FACTS_METHOD);
	json_auto_t *logins = gateway_login_list(key), *listed = json_array();
	json_t *login;
	size_t i;

	json_array_foreach(logins, i, login)
	{
		json_auto_t *roles = json_object();
		const enum gateway_login_state state =
			gateway_login_judge(key, login, standing, roles);

		if (state >= LOGIN_NEVER_USED) {
			(void)gateway_login_end(key, field_text(login, "id"));
			continue;
		}
		json_auto_t *served = roles_anywhere(roles);
		json_t *entry = publish(login, served);

		field_set_flag(entry, "used", field_flag(login, "used"));
		(void)json_array_append_new(listed, entry);
		if (!output_is_json())
			print_login(login, state, served);
	}
	output_set("logins", json_incref(listed));
	if (!json_array_size(listed))
		output_say("No phone has a login of its own.");
	return EXIT_DONE;
}

static bool is_meant(const json_t *login, const char *word)
{
	if (people_record_is_same_person(field_text(login, "name"), word))
		return true;
	return strlen(word) >= GATEWAY_LOGIN_SHORT_ID_LEN &&
	       bytes_prefix(bytes_text(field_text(login, "id")), bytes_text(word));
}

static enum exits revoke_logins(const struct hash *key, const char *word)
{
	json_auto_t *logins = gateway_login_list(key), *ended = json_array();
	const json_t *login;
	size_t i;

	json_array_foreach(logins, i, login)
	{
		if (!is_meant(login, word))
			continue;
		const enum err e = gateway_login_end(key, field_text(login, "id"));

		if (e)
			return client_fail(exits_of(e), "cannot end the login: %s", err_text(e));
		(void)json_array_append(ended, json_object_get(login, "id"));
		output_say("The login %.*s of %s has ended, and so have its links.",
			   GATEWAY_LOGIN_SHORT_ID_LEN, field_text(login, "id"),
			   field_text(login, "name"));
	}
	output_set("ended", json_incref(ended));
	if (json_array_size(ended))
		return EXIT_DONE;
	return client_fail(EXIT_NO_SUCH,
			   "no login has the ID or the person \"%s\". To list the logins, run: "
			   "peerfs web login --list",
			   word);
}

enum exits web_login_run(const struct call *call)
{
	const char *word = command_value(call, "revoke");
	const bool lists = command_flag(call, "list");
	const bool has_terms =
		call->count || command_flag(call, "until") || command_flag(call, "role");
	struct hash key;

	if ((word != nullptr) + lists + has_terms > 1)
		return command_misuse(call->command, "--%s takes no other arguments",
				      lists ? "list" : "revoke");
	if (!web_state_own_key(&key))
		return client_fail(EXIT_FAILED, "cannot create the gateway's key. Check that the "
						"data directory has free space.");
	if (word)
		return revoke_logins(&key, word);
	return lists ? list(&key) : create(call, &key);
}
