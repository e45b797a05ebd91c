// SPDX-License-Identifier: MIT
/*
 * cmd_link.c - the commands that make, list, resume and end links for outsiders
 *
 * They use the gateway's records directly, as a call without a login (web/web_link.h).
 */
#include "base/cleanup.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/families.h"
#include "cli/gateway/gateway_list.h"
#include "cli/gateway/web_password.h"
#include "cli/gateway/web_state.h"
#include "cli/status/wording.h"
#include "cli/web/web_link.h"
#include "cli/web/web_receive.h"
#include "cli/web/web_text.h"
#include "os/field.h"
#include "os/path_field.h"
#include <sys/stat.h>

#define DEFAULT_EXPIRES "7d"
#define DEFAULT_LIMIT "5G"

/* What a call refers to. */
struct context {
	struct web_backend backend;
	struct web_access_share share;
	struct web_access access;
	struct web_call call;
};

/* Prepare a call with a password file, or with NULL for the device's password. */
static enum exits open_context(struct context *c, const char *password_file)
{
	*c = (struct context){.backend = {.stop_fd = -1, .umask = umask(0)},
			      .access.share = &c->share,
			      .call = {&c->backend, &c->access, .credential = "", .fd = -1}};
	(void)umask(c->backend.umask);
	c->call.only_looks = true;
	c->call.has_password = web_password_key(password_file, &c->call.key);
	if (!web_state_own_key(&c->call.own_key))
		return client_fail(EXIT_FAILED, "cannot read or store the gateway's key");
	return EXIT_DONE;
}

static const char *password_file_of(const json_t *gateway)
{
	return json_string_value(json_object_get(gateway, "password_file"));
}

/* Report the failure in an answer, if it is one. */
static enum exits check_answer(const json_t *answer)
{
	if (!answer)
		return client_fail(EXIT_FAILED, "out of memory");
	if (!json_object_get(answer, "error"))
		return EXIT_DONE;
	return client_fail((enum exits)field_number(answer, "exit"), "%s",
			   field_text(answer, "error"));
}

/* Return a link as the commands print it.  gateway is NULL if none serves its folder. */
static json_t *describe(const struct web_call *call, const json_t *link, const json_t *gateway)
{
	auto_free char *path = web_text_from_hex(json_object_get(link, "path_hex"));
	json_t *o = json_pack("{s:s, s:o, s:I, s:b, s:b, s:b}", "id", field_text(link, "id"),
			      "path", output_text(path ? path : ""), "expires_ms",
			      (json_int_t)field_number(link, "expires_ms"), "receives",
			      field_number(link, "limit") > 0, "from_page",
			      field_text(link, "login")[0] != 0, "served",
			      field_flag(gateway, "running") && !field_flag(link, "refused"));
	const char *relative = field_text(link, "url");

	if (gateway)
		field_set(o, "url",
			  json_sprintf("%s%s", field_text(gateway, "url"),
				       relative + strspn(relative, "./")));
	(void)json_object_set(o, "suspended", json_object_get(link, "suspended"));
	if (!field_flag(o, "receives"))
		return o;
	json_auto_t *received = web_link_received(call, link);

	field_set_number(o, "limit", field_number(link, "limit"));
	field_set_number(o, "received_bytes", field_number(received, "bytes"));
	field_set_number(o, "received_files", field_number(received, "files"));
	web_receive_add_room(call, link, o);
	return o;
}

/* Return the words for a link's "disk_room". */
static struct phrase describe_disk_room(const json_t *shown)
{
	const uint64_t room = field_number(shown, "disk_room");
	struct phrase words = {"no free space"};

	if (room)
		(void)snprintf(words.text, sizeof(words.text), "only %.32s of free space",
			       format_bytes(room).text);
	return words;
}

/* ---- link ---- */

static enum exits parse_terms(const struct call *call, uint64_t *ret_seconds, uint64_t *ret_limit)
{
	const char *expires = command_value(call, "expires"), *limit = command_value(call, "limit");
	const char *why = "it must be from 1 second to 366 days";
	uint64_t ms = 0;

	static_assert(WEB_LINK_DAYS_MAX == 366, "the message states the limit");
	if (!values_duration(expires ? expires : DEFAULT_EXPIRES, VALUES_NO_UNIT, &ms, &why) ||
	    ms < VALUES_SECOND || ms > WEB_LINK_DAYS_MAX * VALUES_DAY)
		return client_fail(EXIT_USAGE, "invalid --expires \"%s\": %s", expires, why);
	*ret_seconds = ms / VALUES_SECOND;
	if (!command_flag(call, "receive"))
		return limit ? command_misuse(call->command, "--limit needs --receive") : EXIT_DONE;
	why = "give a size above 0, such as 500M";
	if (!values_size(limit ? limit : DEFAULT_LIMIT, ret_limit, &why) || !*ret_limit ||
	    *ret_limit > INT64_MAX)
		return client_fail(EXIT_USAGE, "invalid --limit \"%s\": %s", limit, why);
	return EXIT_DONE;
}

/* Find the folder that has an absolute path.  A symbolic link at its end is not followed. */
static bool find_folder(const char *path, struct located *ret)
{
	if (locate_by_path(path, ret) && paths_is_within(path, ret->dir))
		return true;
	char *dir = strndup(path, (size_t)(basename(path) - path));
	const bool is_found = dir && locate_by_path(dir, ret);

	free(dir);
	return is_found && paths_is_within(path, ret->dir);
}

/* Find the folder of a PATH argument, and return FOLDER[/PATH] in hexadecimal. */
static enum exits find_path(const char *arg, struct located *ret_folder, json_t **ret_hex)
{
	enum exits x = EXIT_FAILED;
	auto_free char *path = client_entry(arg, &x);

	if (!path)
		return x;
	if (path[0] != '/' && locate_named_path(arg, ret_folder)) { /* It is not mounted. */
		*ret_hex = path_field_hex(path);
		return EXIT_DONE;
	}
	if (!find_folder(path, ret_folder))
		return client_fail(EXIT_NO_SUCH, "%s is not in a shared folder", arg);
	json_auto_t *name = path_field_hex(ret_folder->name),
		    *below = path_field_hex(path + strlen(ret_folder->dir));

	if (!name || !below)
		return client_fail(EXIT_FAILED, "out of memory");
	*ret_hex = json_pack("s+", json_string_value(name), json_string_value(below));
	return EXIT_DONE;
}

static enum exits check_own_access(const struct web_call *call, const char *folder, bool receives)
{
	if (web_call_may_serve(call, folder, receives) != EXIT_REFUSED)
		return EXIT_DONE;
	return client_fail(
		EXIT_REFUSED,
		"cannot make a link: this computer %s \"%s\". For the reason, run: peerfs status",
		receives ? "cannot add files to" : "has no access to", folder);
}

/* The gateway sees only the shared tree, where an ignored path does not exist. */
static enum exits check_shared(const struct web_backend *backend, const char *arg, json_t *hex)
{
	json_auto_t *info =
		web_backend_ask(backend, "file_info", json_pack("{s:O}", "path_hex", hex));

	if (field_number(info, "exit") != EXIT_NO_SUCH)
		return EXIT_DONE;
	json_auto_t *why = peek_daemon("why", json_pack("{s:O}", "path_hex", hex));

	if (!field_flag(json_object_get(why, "ignored"), "stays_here"))
		return EXIT_DONE;
	return client_fail(
		EXIT_REFUSED,
		"cannot make a link: %s is ignored, so it stays on this computer. To see "
		"the rule, run: peerfs why %s",
		arg, output_quote(arg));
}

/* Create a directory that has never been another link's, and return its path in hexadecimal. */
static enum exits make_subdirectory(const struct web_backend *backend, const char *arg,
				    const char *dir_hex, json_t **ret_hex)
{
	char date[16] = "", name[48];
	struct tm today;

	if (localtime_r(&(time_t){time(nullptr)}, &today))
		(void)strftime(date, sizeof(date), "%F", &today);
	for (unsigned number = 1;; number++) {
		(void)snprintf(name, sizeof(name), number > 1 ? "/received-%s-%u" : "/received-%s",
			       date, number);
		json_auto_t *name_hex = path_field_hex(name);
		json_auto_t *hex = json_pack("s+", dir_hex, json_string_value(name_hex));
		json_auto_t *made = web_backend_ask(
			backend, "mkdir",
			json_pack("{s:O, s:b}", "path_hex", hex, "protect_settings", true));
		const enum exits x = (enum exits)field_number(made, "exit");

		if (x == EXIT_CONFLICT)
			continue;
		if (x)
			return client_fail(x, "cannot create a directory in %s: %s", arg,
					   field_text(made, "error"));
		*ret_hex = json_incref(hex);
		return check_answer(made);
	}
}

static void explain(const json_t *shown, bool is_dir)
{
	const struct phrase until = wording_time(field_number(shown, "expires_ms"));

	output_say("%s", field_text(shown, "url"));
	if (field_flag(shown, "receives"))
		output_say("Until %s, anyone with this link can add up to %s to %s, but cannot see "
			   "or change any file.",
			   until.text, format_bytes(field_number(shown, "limit")).text,
			   field_text(shown, "path"));
	else if (is_dir)
		output_say("Until %s, anyone with this link can download %s as a zip, including "
			   "files that are added later. Hidden files, files that git or peerfs "
			   "ignores, "
			   "and symbolic links are left out.",
			   until.text, field_text(shown, "path"));
	else
		output_say("Until %s, anyone with this link can download %s, including later "
			   "changes.",
			   until.text, field_text(shown, "path"));
	output_say("Renaming or moving that suspends the link. To end it, run: peerfs links "
		   "--revoke %s",
		   field_text(shown, "id"));
	if (json_object_get(shown, "disk_room"))
		output_warn(
			"the disk has %s for this link's files, because they leave the space "
			"that keep_free asks for. To see the space, run: peerfs status --verbose",
			describe_disk_room(shown).text);
}

static void check_contents(const struct web_call *call, const json_t *link)
{
	auto_wr paths = {};

	if (!web_link_list_contents(call, link, &paths))
		output_warn("the link does not work yet, because the directory, its ignore rules "
			    "or git's index cannot be read. A .gitignore must not exceed 64 KiB.");
}

static enum exits run_link(const struct call *call)
{
	static struct located folder; /* It is too large for the stack. */
	json_auto_t *hex = nullptr, *own_hex = nullptr, *gateway = nullptr;
	uint64_t seconds = 0, limit = 0;
	struct context c;
	enum exits x = parse_terms(call, &seconds, &limit);

	if (x || (x = find_path(call->args[0], &folder, &hex)))
		return x;
	if ((x = gateway_list_need(folder.name, &gateway)) || (x = open_context(&c, nullptr)))
		return x;
	if (!hex)
		return check_answer(nullptr);
	if ((x = check_own_access(&c.call, folder.name, limit > 0)))
		return x;
	if ((x = check_shared(&c.backend, call->args[0], hex)))
		return x;
	if (limit &&
	    (x = make_subdirectory(&c.backend, call->args[0], json_string_value(hex), &own_hex)))
		return x;
	json_auto_t *link =
		web_link_make(&c.call, json_string_value(limit ? own_hex : hex), seconds, limit);

	if ((x = check_answer(link)))
		return x;
	json_auto_t *shown = describe(&c.call, link, gateway);

	if (output_is_json())
		output_document(shown);
	output_set_text("reach", field_text(gateway, "reach"));
	output_set("self_signed", json_boolean(field_flag(gateway, "self_signed")));
	explain(shown, field_is(link, "type", "dir"));
	gateway_list_explain(gateway);
	if (!limit && field_is(link, "type", "dir"))
		check_contents(&c.call, link);
	return EXIT_DONE;
}

/* ---- links ---- */

/* record is the link as web_link_list() has returned it. */
static void print_link(const json_t *link, const json_t *record)
{
	output_say("%s, until %s%s", field_text(link, "path"),
		   wording_time(field_number(link, "expires_ms")).text,
		   field_flag(link, "from_page") ? ", made on the page" : "");
	if (field_flag(link, "receives"))
		output_say("  has received %s, %s of %s",
			   format_count(field_number(link, "received_files"), "file", "files").text,
			   format_bytes(field_number(link, "received_bytes")).text,
			   format_bytes(field_number(link, "limit")).text);
	if (json_object_get(link, "disk_room"))
		output_say("  the disk has %s for its files", describe_disk_room(link).text);
	output_say("  %s%s", field_text(link, json_object_get(link, "url") ? "url" : "id"),
		   field_flag(link, "served") ? "" : " (no gateway serves it now)");
	if (!json_object_get(link, "suspended"))
		return;
	output_say("  suspended, because %s", field_text(record, "reason"));
	output_say("  %s: peerfs links --resume %s", field_text(record, "purpose"),
		   field_text(link, "id"));
}

/* Print the links to some folders that are not in the object yet, and add them by their ids. */
static enum exits add_links(json_t *found, const json_t *folders, const json_t *gateway)
{
	const size_t count = json_array_size(folders);
	struct context c;
	const enum exits x = open_context(&c, password_file_of(gateway));
	json_t *link;
	size_t i;

	if (x)
		return x;
	const char **names = (const char **)calloc(count + 1, sizeof(*names));

	if (!names)
		return check_answer(nullptr);
	for (i = 0; i < count; i++)
		names[i] = json_string_value(json_array_get(folders, i));
	c.share = (struct web_access_share){.folders = names,
					    .count = (int)count,
					    .links = !gateway || field_flag(gateway, "links")};
	json_auto_t *answer = web_link_list(&c.call);

	free((void *)names);
	json_array_foreach(json_object_get(answer, "links"), i, link)
	{
		if (json_object_get(found, field_text(link, "id")))
			continue;
		json_t *shown = describe(&c.call, link, gateway);

		if (!output_is_json())
			print_link(shown, link);
		field_set(found, field_text(link, "id"), shown);
	}
	return check_answer(answer);
}

static bool add_name(void *names, const struct located *folder)
{
	(void)json_array_append_new(names, json_string(folder->name));
	return false;
}

/* A link that no gateway serves is listed too, because it works again with the next one. */
static enum exits list_links(const json_t *gateways)
{
	json_auto_t *found = json_object(), *folders = json_array();
	json_t *gateway, *link;
	enum exits x = EXIT_DONE;
	const char *id;
	size_t i;

	json_array_foreach(gateways, i, gateway)
	{
		if (!x && field_flag(gateway, "running"))
			x = add_links(found, json_object_get(gateway, "folders"), gateway);
	}
	json_array_foreach(gateways, i, gateway)
	{
		if (!x && !field_flag(gateway, "running"))
			x = add_links(found, json_object_get(gateway, "folders"), gateway);
	}
	(void)locate_each(add_name, folders);
	if (x || (x = add_links(found, folders, nullptr)))
		return x;
	json_t *links = json_array();

	json_object_foreach(found, id, link)
	{
		(void)json_array_append(links, link);
	}
	output_set("links", links);
	if (!json_object_size(found))
		output_say("there are no links");
	return EXIT_DONE;
}

/* Return the id in the address of a link, or else the text itself. */
static const char *id_in(const char *text)
{
	static const char *const prefixes[] = {WEB_ACCESS_LINK, WEB_LINK_SEND};

	for (const char *at = text; (at = strchr(at, '/')); at++)
		for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
			if (bytes_prefix(bytes_text(at), bytes_text(prefixes[i])) &&
			    strspn(at + strlen(prefixes[i]), "0123456789abcdef") == WEB_LINK_ID_LEN)
				return at + strlen(prefixes[i]);
	return text;
}

/* Revoke or resume a link, and print a text if that succeeds. */
static enum exits change_link(const json_t *gateways, const char *text,
			      json_t *(*change)(const struct web_call *call), const char *success)
{
	json_auto_t *parameters = json_pack("{s:o}", "id", output_text(id_in(text)));

	/* The last round has no gateway, and so the device's password. */
	for (size_t i = 0; i <= json_array_size(gateways); i++) {
		struct context c;
		enum exits x = open_context(&c, password_file_of(json_array_get(gateways, i)));

		if (x)
			return x;
		c.call.parameters = parameters;
		json_auto_t *answer = change(&c.call);

		if (field_number(answer, "exit") == EXIT_NO_SUCH)
			continue;
		x = check_answer(answer);
		if (!x)
			output_say("%s", success);
		return x;
	}
	return client_fail(EXIT_NO_SUCH, "there is no such link. To list them, run: peerfs links");
}

static enum exits run_links(const struct call *call)
{
	json_auto_t *gateways = gateway_list_all();
	const char *revoked = command_value(call, "revoke");
	const char *resumed = command_value(call, "resume");

	if (revoked && resumed)
		return command_misuse(call->command, "give either --resume or --revoke");
	if (revoked)
		return change_link(gateways, revoked, web_link_revoke, "the link has ended");
	if (resumed)
		return change_link(gateways, resumed, web_link_resume,
				   "the link now leads to what is at its path");
	return list_links(gateways);
}

static const struct command_option link_options[] = {
	{"expires", "DURATION", "How long the link works (default: " DEFAULT_EXPIRES ")"},
	{"receive", NULL, "Let the outsider add files to a new subdirectory instead"},
	{"limit", "SIZE", "How much he may add in all (default: " DEFAULT_LIMIT ")"},
	{0},
};

static const struct command_option links_options[] = {
	{"resume", "LINK", "Let a suspended link lead to what is now at its path"},
	{"revoke", "LINK", "End the link with this address or ID"},
	{0},
};

const struct command cmd_link_commands[] = {
	{
		.name = "link",
		.arguments = "PATH",
		.summary = "Print a link that gives an outsider a file, or takes files",
		.details =
			"The link is on this computer's gateway, which \"peerfs web on\" starts. "
			"It needs no login. A directory is downloaded as a zip.\n"
			"With --receive, the link opens a page for adding files. Nothing can be "
			"listed, read or replaced through it.",
		.example = "peerfs link offer.pdf\n"
			   "peerfs link clients/acme --receive --limit 20G --expires 30d",
		.options = link_options,
		.accepts_bytes = true,
		.run = run_link,
	},
	{
		.name = "links",
		.summary = "List the links for outsiders, or resume or end one",
		.example = "peerfs links",
		.options = links_options,
		.run = run_links,
	},
	{0},
};
