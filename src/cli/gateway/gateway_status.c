// SPDX-License-Identifier: MIT
/* gateway_status.c - see gateway_status.h */
#include "cli/gateway/gateway_status.h"
#include "base/cleanup.h"
#include "cli/client/locate.h"
#include "cli/gateway/gateway_facts.h"
#include "cli/gateway/gateway_list.h"
#include "cli/gateway/gateway_login.h"
#include "cli/gateway/gateway_password.h"
#include "cli/gateway/gateway_switch.h"
#include "cli/gateway/web_password.h"
#include "cli/gateway/web_state.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/fdio.h"
#include "os/field.h"

json_t *gateway_status_publish(const json_t *entry)
{
	static const char *const keys[] = {"url",   "port",  "folders",     "uploads",    "edits",
					   "links", "reach", "self_signed", "fingerprint"};
	json_t *gateway = json_object();

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		(void)json_object_set(gateway, keys[i], json_object_get(entry, keys[i]));
	return gateway;
}

json_t *gateway_status_rights(const json_t *gateway)
{
	const json_t *folders = json_object_get(gateway, "folders");
	json_t *text = json_string("can read ");

	for (size_t i = 0; i < json_array_size(folders); i++)
		wording_append(text, "%s\"%s\"", i ? ", " : "",
			       json_string_value(json_array_get(folders, i)));
	if (field_flag(gateway, "uploads"))
		wording_append(text, ", and %s files",
			       field_flag(gateway, "edits") ? "add, rename and delete" : "add");
	if (field_flag(gateway, "links"))
		wording_append(text, ", and create links");
	return text;
}

static void report_stopped_gateway(const json_t *folders)
{
	json_auto_t *settings = gateway_switch_load();
	const json_t *folder;
	size_t i;

	json_array_foreach(folders, i, folder)
	{
		if (settings && !gateway_list_serves(settings, field_text(folder, "name")))
			continue;
		json_t *p =
			problem_add(json_object_get(folder, "problems"), PROBLEM_GATEWAY_STOPPED,
				    "the gateway for phones is on, but is not running");

		problem_explain(p, "Its port may be taken, or its certificate unreadable.");
		problem_fix(p, "For the reason", "peerfs log");
		problem_fix(p, "To correct its settings", "peerfs web on FOLDER...");
	}
}

/* ---- passwords ---- */

/* Return the "folders" that each password opens, by its file.  That of the device is "". */
static json_t *list_passwords(const json_t *gateways)
{
	json_t *passwords = json_pack("{s:{s:[]}}", "", "folders");
	const json_t *entry;
	size_t i;

	json_array_foreach(gateways, i, entry)
	{
		const char *file = field_text(entry, "password_file");

		if (!json_object_get(passwords, file))
			field_set(passwords, file, json_pack("{s:[]}", "folders"));
		(void)json_array_extend(
			json_object_get(json_object_get(passwords, file), "folders"),
			json_object_get(entry, "folders"));
	}
	return passwords;
}

/* Return the judgement of each password that has ended or is about to, with its "file" and its
 * "folders". */
static json_t *judge_passwords(const json_t *gateways)
{
	json_auto_t *passwords = list_passwords(gateways), *standing = nullptr;
	json_t *judgements = json_array(), *password;
	const char *file;
	struct hash key;

	json_object_foreach(passwords, file, password)
	{
		json_t *folders = json_object_get(password, "folders");
		const bool is_in_use = json_array_size(folders) > 0;

		if (!web_password_key(file[0] ? file : nullptr, &key))
			continue;
		standing = standing ? standing : locate_ask_daemon(GATEWAY_FACTS_METHOD);
		const json_t *open = json_object_get(standing, "folders");

		for (size_t i = 0; !is_in_use && i < json_array_size(open);
		     i++) /* It may get any. */
			(void)json_array_append(folders,
						json_object_get(json_array_get(open, i), "name"));
		json_auto_t *judgement = gateway_password_judge(&key, standing, folders, is_in_use);

		field_set_text(judgement, "file", file);
		if (json_object_set(judgement, "folders", folders) == 0)
			(void)json_array_append(judgements, judgement);
	}
	return judgements;
}

static const char *renewal_command(const json_t *judgement)
{
	static char command[2 * PATHS_MAX];
	const char *file = field_text(judgement, "file");

	(void)snprintf(command, sizeof(command), "peerfs web password%s%s",
		       file[0] ? " --password-file " : "", file[0] ? output_quote(file) : "");
	return command;
}

static void report_password(json_t *problems, const json_t *judgement)
{
	const bool has_ended = gateway_password_has_ended(judgement);
	json_t *p =
		problem_add(problems, has_ended ? PROBLEM_PASSWORD_ENDED : PROBLEM_PASSWORD_ENDING,
			    "the gateway's shared password %s %s",
			    has_ended ? "no longer works, because" : "stops working when",
			    field_text(judgement, "reason"));

	problem_explain(p,
			"Its logins and their links end with it. Other people's own logins go on.");
	problem_fix(p, has_ended ? "To set a new one" : "After that day, set a new one", "%s",
		    renewal_command(judgement));
	problem_fix(p, "To give a phone a login of its own", "peerfs web login PERSON");
}

static void report_passwords(const json_t *folders, const json_t *gateways)
{
	json_auto_t *judgements = judge_passwords(gateways);
	const json_t *judgement, *folder;
	size_t i, k;

	json_array_foreach(judgements, i, judgement)
	{
		json_array_foreach(folders, k, folder)
		{
			if (gateway_list_serves(judgement, field_text(folder, "name")))
				report_password(json_object_get(folder, "problems"), judgement);
		}
	}
}

/* ---- logins ---- */

#define UNNAMED_RULE                                                                               \
	"The login of somebody without a name ends when any computer without a person's name is "  \
	"revoked."

/* Return true if a revocation has ended a login although the device may have been somebody else's
 * (G7).  The login's holder does not expect that. */
static bool has_ended_in_doubt(const json_t *login, enum gateway_login_state state)
{
	if (state != LOGIN_REVOKED || !field_flag(login, "owns_unlabelled"))
		return false;
	return !field_is(login, "revoked", field_text(login, "name"));
}

static bool has_successor(const json_t *logins, size_t index)
{
	const char *name = field_text(json_array_get(logins, index), "name");

	for (size_t i = index + 1; i < json_array_size(logins); i++)
		if (field_is(json_array_get(logins, i), "name", name))
			return true;
	return false;
}

static void report_login(json_t *problems, const json_t *login)
{
	json_t *p = problem_add(problems, PROBLEM_LOGIN_ENDED,
				"the phone login of %s has ended, because %s was revoked",
				field_text(login, "name"), field_text(login, "revoked"));

	problem_explain(p, "Its links have ended too. " UNNAMED_RULE);
	problem_fix(p, "To log in again", "peerfs web login %s",
		    output_quote(field_text(login, "name")));
	problem_fix(p, "If it is no longer needed", "peerfs web login --revoke %.*s",
		    GATEWAY_LOGIN_SHORT_ID_LEN, field_text(login, "id"));
}

static bool is_served(const json_t *gateways, const json_t *folder)
{
	for (size_t i = 0; i < json_array_size(gateways); i++)
		if (gateway_list_serves(json_array_get(gateways, i), field_text(folder, "name")))
			return true;
	return false;
}

/* Name the logins that another computer's revocation has ended, until each is replaced. */
static void report_logins(const json_t *folders, const json_t *gateways)
{
	struct hash key;

	if (!json_array_size(gateways) || !web_state_own_key(&key))
		return;
	json_auto_t *logins = gateway_login_list(&key), *standing = nullptr;
	json_t *login, *folder;
	size_t i, k;

	json_array_foreach(logins, i, login)
	{
		json_auto_t *roles = json_object();

		if (!field_flag(login, "owns_unlabelled") || has_successor(logins, i))
			continue;
		standing = standing ? standing : locate_ask_daemon(GATEWAY_FACTS_METHOD);
		if (!has_ended_in_doubt(login, gateway_login_judge(&key, login, standing, roles)))
			continue;
		json_array_foreach(folders, k, folder)
		{
			if (is_served(gateways, folder))
				report_login(json_object_get(folder, "problems"), login);
		}
	}
}

/* ---- commands ---- */

/* Each login is named once, because its record is removed. */
static void report_ended_logins(void)
{
	struct hash key;

	if (!web_state_own_key(&key))
		return;
	json_auto_t *logins = gateway_login_list(&key);
	json_auto_t *standing = locate_ask_daemon(GATEWAY_FACTS_METHOD);
	json_t *login;
	size_t i;

	json_array_foreach(logins, i, login)
	{
		json_auto_t *roles = json_object();
		const enum gateway_login_state state =
			gateway_login_judge(&key, login, standing, roles);

		if (state != LOGIN_REVOKED && state != LOGIN_NO_MEMBER)
			continue;
		output_say("The login %.*s of %s at the gateway has ended, and so have its links.",
			   GATEWAY_LOGIN_SHORT_ID_LEN, field_text(login, "id"),
			   field_text(login, "name"));
		if (has_ended_in_doubt(login, state))
			output_say(UNNAMED_RULE " To log in again, run: peerfs web login %s",
				   output_quote(field_text(login, "name")));
		(void)gateway_login_end(&key, field_text(login, "id"));
	}
}

/* Return true if a folder has a new revocation, and another member that can run a gateway. */
static bool may_end_password_elsewhere(const json_t *folder, const json_t *baseline)
{
	auto_free struct gateway_roster *roster = gateway_facts_roster(folder, baseline, nullptr);
	size_t readers = 0;

	if (!roster || gateway_rule_password(roster).verdict != GATEWAY_REVOCATION)
		return false;
	for (size_t i = 0; i < roster->count; i++)
		readers += roster->members[i].role >= ROLE_READER;
	return readers > 1;
}

/* No record says which members run a gateway. */
static void report_other_gateways(int64_t began_ms)
{
	json_auto_t *standing = locate_ask_daemon(GATEWAY_FACTS_METHOD);
	json_auto_t *baseline = json_pack("{s:I}", "time_ms", (json_int_t)began_ms);
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(standing, "folders"), i, folder)
	{
		if (!may_end_password_elsewhere(folder, baseline))
			continue;
		output_say("If another computer is a gateway for phones, its shared password ends "
			   "when it hears of this, and so do the logins that may be this person's. "
			   "To set a new password, run there: peerfs web password");
		return;
	}
}

void gateway_status_report_ends(int64_t began_ms)
{
	json_auto_t *gateways = gateway_list_all(), *judgements = judge_passwords(gateways);
	auto_fd records = web_state_open(nullptr, "", false);
	const json_t *judgement;
	bool has_ended_here = false;
	size_t i;

	if (records >= 0) /* A device without a gateway gets no key. */
		report_ended_logins();
	json_array_foreach(judgements, i, judgement)
	{
		if (!gateway_password_has_ended(judgement))
			continue;
		output_say("The gateway's shared password, its logins and their links no longer "
			   "work, because %s. To set a new one, run: %s",
			   field_text(judgement, "reason"), renewal_command(judgement));
		has_ended_here = true;
	}
	if (!has_ended_here)
		report_other_gateways(began_ms);
}

void gateway_status_diagnose(const json_t *folders)
{
	json_auto_t *all = gateway_list_all();
	const json_t *first = json_array_get(all, 0);

	report_passwords(folders, all);
	report_logins(folders, all);
	if (gateway_switch_is_on() &&
	    !(field_flag(first, "lasting") && field_flag(first, "running")))
		report_stopped_gateway(folders);
}

void gateway_status_assess(json_t *status)
{
	json_auto_t *all = gateway_list_all();
	json_t *running = json_array();
	const json_t *entry;
	size_t i;

	json_array_foreach(all, i, entry)
	{
		if (field_flag(entry, "running"))
			(void)json_array_append_new(running, gateway_status_publish(entry));
	}
	field_set(status, "gateways", running);
	gateway_status_diagnose(json_object_get(status, "folders"));
}
