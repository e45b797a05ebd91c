// SPDX-License-Identifier: MIT
/* web_on.c - see web_on.h */
#include "cli/web/web_on.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/companions/companions.h"
#include "cli/companions/supervisor.h"
#include "cli/gateway/gateway_link_status.h"
#include "cli/gateway/gateway_list.h"
#include "cli/gateway/gateway_self_signed.h"
#include "cli/gateway/gateway_status.h"
#include "cli/gateway/gateway_switch.h"
#include "cli/gateway/web_password.h"
#include "cli/status/firewall.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "cli/web/web_listen.h"
#include "os/field.h"
#include <sys/stat.h>
#include <unistd.h>

static bool is_helper(const json_t *peers, const char *folder)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(peers, "peers"), i, member)
	{
		if (field_flag(member, "self") && field_is(member, "folder", folder))
			return field_is(member, "role", "helper");
	}
	return false;
}

/* This starts the daemon. */
static enum exits check_folders(const struct call *call)
{
	json_auto_t *peers = nullptr;
	struct located folder;

	for (int i = 0; i < call->count; i++) {
		if (locate_is_inside(call->typed[i], &folder))
			return client_fail(
				EXIT_USAGE,
				"cannot serve only %s: a gateway serves whole folders. To "
				"serve all of it, name the folder: %s",
				call->typed[i], output_quote(folder.name));
		if (!locate_by_name(call->args[i], &folder))
			return client_fail(EXIT_NO_SUCH,
					   "there is no folder named \"%s\". To list the folders, "
					   "run: peerfs status",
					   call->args[i]);
	}
	const enum exits x = client_once(true, "peers", nullptr, &peers);

	for (int i = 0; i < call->count; i++)
		if (is_helper(peers, call->args[i]))
			return client_fail(
				EXIT_REFUSED,
				"cannot serve \"%s\": this computer is a helper, which cannot read "
				"the files. Run the command on another computer of the folder.",
				call->args[i]);
	return x;
}

/* Returns false if the input has ended. */
static bool ask_for_rights(json_t *settings)
{
	if (json_object_get(settings, "uploads") || json_object_get(settings, "edit") ||
	    json_object_get(settings, "links") || !confirm_is_typed())
		return true;
	confirm_explain("Phones can read the files and their history. Whatever else you allow,\n"
			"a reader's phone can only read.");
	if (confirm("May phones add and replace files?"))
		field_set_text(settings,
			       confirm("May they also rename, delete and restore?") ? "edit"
										    : "uploads",
			       "");
	if (confirm("May they create links that work without a login?"))
		field_set_text(settings, "links", "");
	return !confirm_has_ended();
}

/* The gateway has another working directory.  Links stay, because a renewal may change them. */
static enum exits make_absolute(json_t *settings, const char *key)
{
	const char *path = field_text(settings, key);
	auto_free char *here = get_current_dir_name();

	if (!path[0] || path[0] == '/')
		return EXIT_DONE;
	if (here && json_object_set_new(settings, key, json_sprintf("%s/%s", here, path)) == 0)
		return EXIT_DONE;
	return client_fail(EXIT_USAGE, "cannot locate %s. Give its absolute path.", path);
}

static enum exits complete_settings(json_t *settings)
{
	const mode_t mask = umask(0);

	(void)umask(mask);
	field_set_number(settings, "umask", mask); /* That of the daemon's unit is stricter. */
	if (!json_object_get(settings, "listen"))
		field_set_text(settings, "listen",
			       json_object_get(settings, "proxy") ? strchr(WEB_ON_ADDRESS, ':') + 1
								  : WEB_ON_ADDRESS);
	const enum exits x = make_absolute(settings, "cert");

	return x ? x : make_absolute(settings, "key");
}

/* After a failure, the previous settings stay. */
static enum exits replace_settings(const struct paths *p, const json_t *settings)
{
	if (!gateway_switch_stop(p)) /* It may have the port. */
		return EXIT_FAILED;
	const enum exits x = web_listen_check(settings);
	const enum err e = x ? ERR_OK : gateway_switch_store(settings);

	return e ? client_fail(exits_of(e), "cannot store the gateway's settings: %s", err_text(e))
		 : x;
}

/* previous is the gateway that this one replaces, or NULL. */
static enum exits announce(const struct paths *p, const json_t *previous)
{
	json_auto_t *gateway = gateway_list_find(nullptr);

	if (!field_flag(gateway, "lasting"))
		return client_fail(EXIT_FAILED,
				   "the gateway is on, but has not started. For the reason, run: "
				   "peerfs log");
	json_auto_t *published = gateway_status_publish(gateway);
	json_auto_t *rights = gateway_status_rights(gateway);

	if (output_is_json())
		output_document(published);
	output_say("The gateway runs at %s, and starts with the daemon.",
		   field_text(gateway, "url"));
	output_say("Phones %s.", json_string_value(rights));
	gateway_list_explain(gateway);
	if (previous)
		gateway_link_status_report_dropped(previous, gateway);
	if (web_password_key(nullptr, &(struct hash){}))
		output_warn("the shared password opens these folders too. To prevent that, delete "
			    "%s/" WEB_PASSWORD_FILE,
			    p->data);
	if (!field_is(gateway, "reach", "computer") && !json_object_get(gateway, "proxy"))
		firewall_warn_about_port((unsigned)field_number(gateway, "port"));
	output_say("To let your phone in, run: peerfs web login");
	return EXIT_DONE;
}

enum exits web_on_run(const struct call *call)
{
	static struct paths paths; /* too large for the stack */
	json_auto_t *settings = web_listen_settings(call);
	enum exits x = client_paths(&paths);

	if (!x)
		x = complete_settings(settings);
	if (!x)
		x = check_folders(call);
	if (x)
		return x;
	if (!ask_for_rights(settings))
		return client_fail(EXIT_FAILED, "cancelled; nothing was changed");
	auto_lock lock = companions_lock(&paths);
	json_auto_t *gateways = gateway_list_all();
	const json_t *first = json_array_get(gateways, 0);

	x = replace_settings(&paths, settings);
	supervisor_wake_locked(&paths);
	return x ? x : announce(&paths, field_flag(first, "lasting") ? first : nullptr);
}

enum exits web_on_run_off(const struct call *call)
{
	struct paths paths;
	const enum exits x = client_paths(&paths);

	(void)call;
	if (x)
		return x;
	auto_lock lock = companions_lock(&paths);
	const bool was_on = gateway_switch_is_on();
	const enum err e = gateway_switch_store(nullptr);

	if (e)
		return client_fail(exits_of(e), "cannot turn the gateway off: %s", err_text(e));
	if (!gateway_switch_stop(&paths))
		return EXIT_FAILED;
	gateway_list_forget_lasting();
	json_auto_t *other = gateway_list_find(nullptr);

	if (other)
		return client_fail(
			EXIT_PARTLY,
			"a gateway that \"peerfs web --listen\" has started still runs at "
			"%s. Stop that command or its unit.",
			field_text(other, "url"));
	output_say(was_on ? "The gateway is off. Its logins and links work again if you turn it on."
			  : "The gateway is already off.");
	return EXIT_DONE;
}

enum exits web_on_hook(const struct paths *p)
{
	closefrom(STDERR_FILENO + 1);
	json_auto_t *settings = gateway_switch_load();

	if (!settings)
		return client_fail(EXIT_FAILED, "the gateway's settings are missing or damaged. "
						"Run: peerfs web on FOLDER...");
	if (!gateway_switch_lock())
		return client_fail(EXIT_FAILED, "cannot lock %s: another gateway may be running",
				   gateway_switch_directory(p));
	const bool has_tls =
		json_object_get(settings, "cert") || json_object_get(settings, "proxy");
	const char *own = has_tls ? nullptr : gateway_self_signed_path(p);

	if (!has_tls && !own)
		return client_fail(EXIT_FAILED, "cannot create the gateway's certificate in %s",
				   gateway_switch_directory(p));
	(void)umask((mode_t)field_number(settings, "umask"));
	return web_listen_run_lasting(settings, own);
}
