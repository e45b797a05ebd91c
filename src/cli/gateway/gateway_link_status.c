// SPDX-License-Identifier: MIT
/* gateway_link_status.c - see gateway_link_status.h */
#include "cli/gateway/gateway_link_status.h"
#include "base/cleanup.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/gateway/gateway_facts.h"
#include "cli/gateway/gateway_link.h"
#include "cli/gateway/gateway_list.h"
#include "cli/gateway/gateway_login.h"
#include "cli/gateway/gateway_password.h"
#include "cli/gateway/web_password.h"
#include "cli/gateway/web_state.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "os/clock.h"
#include "os/field.h"

/* ---- the links of a gateway ---- */

/* Add the "path" of a link as text, and the name of its "folder". */
static void decode_path(json_t *link)
{
	const char *hex = field_text(link, "path_hex");
	const size_t len = strlen(hex) / 2;
	auto_free char *path = calloc(1, len + 1);

	if (!path || !ids_unhex(hex, (uint8_t *)path, len))
		return; /* NOLINT(clang-analyzer-unix.Malloc): It does not know auto_free. */
	field_set(link, "path", output_text(path));
	field_set(link, "folder", json_stringn(path, strcspn(path, "/")));
} /* NOLINT(clang-analyzer-unix.Malloc): as above */

static bool is_served(const json_t *gateway, const json_t *link)
{
	if (field_flag(link, "from_page") && !field_flag(gateway, "links"))
		return false;
	return gateway_list_serves(gateway, field_text(link, "folder"));
}

static bool has_valid_login(const struct hash *key, const json_t *link)
{
	json_auto_t *login = gateway_login_load(key, field_text(link, "login"));

	if (!login)
		return false;
	json_auto_t *standing = locate_ask_daemon(GATEWAY_FACTS_METHOD), *roles = json_object();

	return gateway_login_judge(key, login, standing, roles) == LOGIN_VALID &&
	       json_object_get(roles, field_text(link, "folder"));
}

static void add_own_links(const json_t *gateway, json_t *found)
{
	struct hash key;
	json_auto_t *links = web_state_own_key(&key) ? gateway_link_list(&key) : nullptr;
	json_t *link;
	size_t i;

	json_array_foreach(links, i, link)
	{
		const bool is_from_page = field_text(link, "login")[0];

		decode_path(link);
		field_set_flag(link, "from_page", is_from_page);
		if (is_served(gateway, link) && (!is_from_page || has_valid_login(&key, link)))
			(void)json_object_set(found, field_text(link, "id"), link);
	}
}

static void add_password_links(const json_t *gateway, json_t *found)
{
	const char *file = json_string_value(json_object_get(gateway, "password_file"));
	struct hash key;
	json_auto_t *links = web_password_key(file, &key) ? gateway_link_list(&key) : nullptr;
	json_t *link;
	size_t i;

	if (!json_array_size(links))
		return;
	json_auto_t *standing = locate_ask_daemon(GATEWAY_FACTS_METHOD);
	json_auto_t *judgement =
		gateway_password_judge(&key, standing, json_object_get(gateway, "folders"), false);

	if (gateway_password_has_ended(judgement))
		return;
	json_array_foreach(links, i, link)
	{
		const char *login = field_text(link, "login");

		decode_path(link);
		field_set_flag(link, "from_page", true);
		if (is_served(gateway, link) &&
		    web_state_find(&key, GATEWAY_PASSWORD_LOGOUTS, login) == ERR_NOENT)
			(void)json_object_set(found, field_text(link, "id"), link);
	}
}

/* Add the links that a gateway serves to an object, by their ids.  They may be suspended. */
static void add_links(const json_t *gateway, json_t *found)
{
	add_own_links(gateway, found);
	add_password_links(gateway, found);
}

/* ---- status ---- */

static void diagnose_link(json_t *problems, const json_t *link)
{
	json_auto_t *trace = peek_daemon(GATEWAY_LINK_METHOD, gateway_link_question(link));
	const struct gateway_link_suspension *why =
		gateway_link_suspension(gateway_link_decide(link, trace, clock_wall_ms()));

	if (!why)
		return;
	json_t *p = problem_add(problems, PROBLEM_LINK_SUSPENDED,
				"a link to %s is suspended, because %s", field_text(link, "path"),
				why->reason);

	fix_offer(p, why->purpose, FIX_RESUME_LINK, field_text(link, "id"));
	fix_offer(p, "To end the link, run", FIX_REVOKE_LINK, field_text(link, "id"));
}

void gateway_link_status_diagnose(const json_t *folders)
{
	json_auto_t *gateways = gateway_list_all(), *links = json_object();
	const json_t *gateway, *folder;
	const char *id;
	json_t *link;
	size_t i;

	json_array_foreach(gateways, i, gateway)
	{
		add_links(gateway, links);
	}
	json_object_foreach(links, id, link)
	{
		json_array_foreach(folders, i, folder)
		{
			if (field_is(folder, "name", field_text(link, "folder")))
				diagnose_link(json_object_get(folder, "problems"), link);
		}
	}
}

/* ---- web on ---- */

static void report_dropped_folders(const json_t *before, const json_t *after)
{
	const json_t *name;
	size_t i;

	json_array_foreach(json_object_get(before, "folders"), i, name)
	{
		if (json_is_string(name) && !gateway_list_serves(after, json_string_value(name)))
			output_warn("the gateway no longer serves the folder \"%s\". To serve it "
				    "too, name all folders: peerfs web on FOLDER...",
				    json_string_value(name));
	}
}

void gateway_link_status_report_dropped(const json_t *before, const json_t *after)
{
	json_auto_t *links = json_object();
	const char *id;
	json_t *link;

	report_dropped_folders(before, after);
	add_links(before, links);
	json_object_foreach(links, id, link)
	{
		const char *path = field_text(link, "path");

		if (!gateway_list_serves(after, field_text(link, "folder")))
			output_warn("a link to %s does not work while its folder is not served",
				    path);
		else if (!is_served(after, link))
			output_warn("a link to %s was made on the page, and does not work without "
				    "--links",
				    path);
		else if (!field_is(before, "url", field_text(after, "url")))
			output_warn("a link to %s has a new address. To see it, run: peerfs links",
				    path);
	}
}
