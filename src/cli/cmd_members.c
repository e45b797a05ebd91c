// SPDX-License-Identifier: MIT
/* cmd_members.c - the commands that manage the members of a folder */
#include "base/format.h"
#include "cli/bucket/bucket_options.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/client/request.h"
#include "cli/client/whole_folder.h"
#include "cli/families.h"
#include "cli/gateway/gateway_status.h"
#include "cli/members/address.h"
#include "cli/members/invite/person.h"
#include "cli/members/invite/until.h"
#include "cli/members/leave/last_copies.h"
#include "cli/members/leave/leaving.h"
#include "cli/members/offering.h"
#include "cli/members/paper/paper_command.h"
#include "cli/members/person_name.h"
#include "cli/members/recovery/bucket_recovery.h"
#include "cli/members/recovery/sheet.h"
#include "cli/members/recovery/sheet_restore.h"
#include "cli/members/setup.h"
#include "cli/members/share/guest_command.h"
#include "cli/members/sudo_guard.h"
#include "cli/status/diagnose.h"
#include "cli/status/show.h"
#include "cli/status/show_alerts.h"
#include "cli/status/show_personal.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/when.h"

static bool must_ask(const struct call *call)
{
	return confirm_is_possible() && !command_flag(call, "yes");
}

static enum exits cancelled(void)
{
	return client_fail(EXIT_FAILED, "cancelled; nothing was changed");
}

static bool has_name_or_id(const json_t *member, const char *device)
{
	const char *id = strncmp(device, "id/", 3) == 0 ? device + 3 : device;

	return strcmp(field_text(member, "name"), device) == 0 ||
	       bytes_prefix(bytes_text(field_text(member, "device")), bytes_text(id));
}

/* Describe the folders that a command applies to: the one given, or all that have the device, under
 * whatever name. */
static enum exits describe_scope(const char *device, const char *folder, char *ret, size_t size)
{
	const char *id = NULL, *separator = " that has it: ";
	json_t *answer, *member;
	size_t i;

	(void)snprintf(ret, size, folder ? "\"%s\"" : "every folder%s", folder ? folder : "");
	if (folder)
		return EXIT_DONE;
	const enum exits x = client_once(false, "peers", NULL, &answer);

	if (x)
		return x;
	const json_t *members = json_object_get(answer, "peers");

	json_array_foreach(members, i, member)
	{
		if (has_name_or_id(member, device))
			id = field_text(member, "device");
	}
	json_array_foreach(members, i, member)
	{
		const size_t len = strlen(ret);

		if (!id || strcmp(field_text(member, "device"), id) != 0)
			continue;
		(void)snprintf(ret + len, size - len, "%s\"%s\"", separator,
			       field_text(member, "folder"));
		separator = ", ";
	}
	json_decref(answer);
	return EXIT_DONE;
}

/* Return the name of the device as a new string if the argument is a long id, and otherwise NULL.
 */
static json_t *name_of_id(const char *argument)
{
	const char *id = strncmp(argument, "id/", 3) == 0 ? argument + 3 : argument;
	json_auto_t *answer = strlen(id) >= 16 ? peek_daemon("peers", NULL) : NULL;
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(answer, "peers"), i, member)
	{
		if (bytes_prefix(bytes_text(field_text(member, "device")), bytes_text(id)))
			return json_incref(json_object_get(member, "name"));
	}
	return NULL;
}

/* On a terminal, ask "VERB DEVICE in SCOPE?" after saying what follows from it. */
static enum exits ask_about_device(const struct call *call, const char *verb, const char *effect)
{
	char scope[512];

	if (!must_ask(call))
		return EXIT_DONE;
	const enum exits x =
		describe_scope(call->args[0], command_arg(call, 1), scope, sizeof(scope));

	if (x)
		return x;
	json_auto_t *name = name_of_id(call->args[0]);
	const char *device = name ? json_string_value(name) : call->args[0];

	confirm_explain(effect);
	return confirm("%s \"%s\" in %s?", verb, device, scope) ? EXIT_DONE : cancelled();
}

static enum leftovers_choice leftovers_choice_of(const struct call *call)
{
	const bool asks = must_ask(call) && confirm_is_typed();

	if (command_flag(call, "cancel-invitations"))
		return asks ? LEFTOVERS_CANCEL_AND_ASK : LEFTOVERS_CANCEL;
	return asks ? LEFTOVERS_ASK : LEFTOVERS_CANCEL;
}

static enum exits settle_leftovers(const struct call *call, const json_t *answer)
{
	json_auto_t *by_folder = json_object();

	leftovers_collect(by_folder, answer);
	if (strcmp(call->command->name, "retire") == 0)
		return leftovers_settle_owner_keys(by_folder, confirm_is_typed());
	return leftovers_settle(by_folder, leftovers_choice_of(call));
}

/* Call the method that has the command's name.  role and folder may be NULL. */
static enum exits change_member(const struct call *call, const char *role, const char *folder,
				bool fetched)
{
	const bool revokes = strcmp(call->command->name, "revoke") == 0;
	json_auto_t *offers = revokes && !folder ? leftovers_list_offers() : NULL;
	json_auto_t *own = offering_own_computers();
	json_t *answer, *result;
	size_t i;
	enum exits x = client_once(false, call->command->name,
				   json_pack("{s:s, s:s*, s:s*, s:b, s:b, s:I}", "device",
					     call->args[0], "role", role, "folder", folder, "force",
					     !role && command_flag(call, "force"), "fetched",
					     fetched, "ticket", last_copies_ticket()),
				   &answer);

	if (x)
		return x;
	request_print(answer, show_membership_change);
	leftovers_name_offers(offers, answer);
	if (!role)
		x = settle_leftovers(call, answer);
	leftovers_name_unconfirmed(own, answer);
	if (!role && offering_lists(own, field_text(answer, "device")))
		show_personal_warn_removed();
	json_array_foreach(json_object_get(answer, "folders"), i, result)
	{
		if (json_object_get(result, "failed"))
			x = EXIT_PARTLY;
	}
	json_decref(answer);
	return x;
}

static enum exits set_role(const struct call *call)
{
	return change_member(call, call->args[1], command_arg(call, 2), false);
}

static enum exits role_members(const struct call *call)
{
	static const struct person_command role = {
		.run = set_role, .folder_index = 2, .needs_one_folder = true};
	const enum exits x = whole_folder_confirm(call, 2);

	return x ? x : person_name_run(call, &role);
}

static enum exits set_label(const struct call *call)
{
	return person_label(call->args[0], call->args[1], command_arg(call, 2));
}

static enum exits run_label(const struct call *call)
{
	return person_name_run(call, &(struct person_command){.run = set_label, .folder_index = 2});
}

static enum exits set_date(const struct call *call)
{
	const enum exits x = until_set(call->args[0], call->args[1], command_arg(call, 2));

	if (!x || x == EXIT_PARTLY)
		person_name_mention_others(call->args[0], command_arg(call, 2), "until",
					   call->args[1]);
	return x;
}

static enum exits until_members(const struct call *call)
{
	static const struct person_command until = {.run = set_date, .folder_index = 2};
	enum exits x = whole_folder_confirm(call, 2);

	if (!x) /* An invalid date is reported once, and not for each computer. */
		x = until_parse(call->args[1], &(int64_t){0});
	return x ? x : person_name_run(call, &until);
}

static void print_approval(const json_t *answer)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		const char *name = field_text(answer, "name"), *in = json_string_value(folder);
		const char *role = field_text(json_object_get(answer, "roles"), in);

		if (field_flag(answer, "owner_key"))
			output_say("%s stays the owner key of \"%s\"", name, in);
		else if (role[0])
			output_say("%s is %s of \"%s\"", name, wording_role(role), in);
		else
			output_say("%s stays a member of \"%s\"", name, in);
	}
}

static enum exits approve(const struct call *call)
{
	json_auto_t *answer = NULL;
	const enum exits x = client_once(
		false, "approve",
		json_pack("{s:s, s:s*}", "device", call->args[0], "folder", command_arg(call, 1)),
		&answer);

	if (x)
		return x;
	request_print(answer, print_approval);
	if (field_flag(answer, "owner_key") && !leftovers_trust_paper(field_text(answer, "device")))
		return EXIT_PARTLY;
	return EXIT_DONE;
}

static enum exits run_approve(const struct call *call)
{
	static const struct person_command each = {
		.run = approve, .folder_index = 1, .due = "doubtful"};
	const enum exits x = whole_folder_confirm(call, 1);

	return x ? x : person_name_run(call, &each);
}

static void warn_about_folder(const char *device, const json_t *folder)
{
	const uint64_t files = field_number(folder, "stranded_files");
	const bool is_complete = field_flag(folder, "complete");

	if (!files && is_complete)
		return;
	if (files)
		output_warn("\"%s\" may have the only copy of %s%s%s in \"%s\"", device,
			    is_complete ? "" : "at least ",
			    format_count(files, "file", "files").text,
			    field_flag(folder, "stranded_by_others") ? " that others wrote" : "",
			    field_text(folder, "name"));
	else
		output_warn("\"%s\" may have the only copy of some files in \"%s\"; not all "
			    "files were checked",
			    device, field_text(folder, "name"));
	if (field_flag(folder, "reachable"))
		output_warn("revoking \"%s\" stops its uploads. If it is not urgent, answer no, "
			    "and try again when a full copy or this computer has the files. To "
			    "download them, run: peerfs fetch %s",
			    device, output_quote(field_text(folder, "name")));
}

/* Warn if the device may have the only copy of files.  No failure prevents the revocation. */
static void warn_about_last_copies(const char *device, const char *folder)
{
	json_t *answer = NULL, *result;
	struct paths paths;
	char why[512];
	struct ctl c;
	size_t i;

	if (paths_find(&paths, why, sizeof(why)) || ctl_connect(paths.socket, &c))
		return;
	const enum err e =
		ctl_ask(&c, "stranded",
			json_pack("{s:s, s:s*}", "device", device, "folder", folder), -1, &answer);
	const json_t *parameters = json_object_get(answer, "parameters");

	ctl_close(&c);
	if (e)
		output_warn("\"%s\" may have the only copy of some files; the running daemon "
			    "cannot count them",
			    device);
	json_array_foreach(json_object_get(parameters, "folders"), i, result)
	{
		warn_about_folder(field_text(parameters, "name"), result);
	}
	json_decref(answer);
}

/* Name the computers that stay, of a person who is called like the device.  Returns x. */
static enum exits end_removal(const struct call *call, enum exits x)
{
	if (!x || x == EXIT_PARTLY || x == EXIT_NO_SUCH)
		person_name_mention_others(call->args[0], command_arg(call, 1), call->command->name,
					   NULL);
	return x;
}

static enum exits revoke_target(const struct call *call)
{
	json_auto_t *found = person_name_find(call->args[0], command_arg(call, 1));

	(void)whole_folder_warn(call, 1);
	if (command_flag(call, "person") || person_name_is_person(found, true))
		return person_revoke(&(struct person_removal){
			.person = call->args[0],
			.folder = command_arg(call, 1),
			.force = command_flag(call, "force"),
			.warn = must_ask(call) ? warn_about_last_copies : NULL,
			.leftovers = leftovers_choice_of(call)});
	if (must_ask(call))
		warn_about_last_copies(call->args[0], command_arg(call, 1));
	const enum exits x = ask_about_device(
		call, "Revoke",
		"A revoked computer keeps the files that it has, but can neither read nor make\n"
		"later changes. It needs a new invitation to come back.");

	return x ? x : end_removal(call, change_member(call, NULL, command_arg(call, 1), false));
}

/* Say what a removal has ended at the gateway.  Returns x. */
static enum exits report_gateway(int64_t began_ms, enum exits x)
{
	if (x == EXIT_DONE || x == EXIT_PARTLY)
		gateway_status_report_ends(began_ms);
	return x;
}

static enum exits revoke_members(const struct call *call)
{
	const int64_t began_ms = clock_wall_ms();

	return report_gateway(began_ms, revoke_target(call));
}

/* Nothing can be fetched from a device that is off, or whose access has ended.  Returns true if the
 * user gives up the files that only it has, or if there are none. */
static bool confirm_loss(const char *device, const char *folder)
{
	json_auto_t *answer = peek_daemon(
		"stranded", json_pack("{s:s, s:s*}", "device", device, "folder", folder));
	const json_t *result;
	bool may_lose = false;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, result)
	{
		if (field_flag(result, "reachable")) /* The retirement fetches the files. */
			continue;
		warn_about_folder(field_text(answer, "name"), result);
		may_lose |=
			field_number(result, "stranded_files") || !field_flag(result, "complete");
	}
	if (!may_lose)
		return true;
	confirm_explain(
		"It is not connected, so nothing can be fetched. To keep the files, answer\n"
		"no and switch it on. If its access has ended, give it more time.");
	return confirm("Retire \"%s\", and give up those files?", field_text(answer, "name"));
}

static enum exits retire(const struct call *call)
{
	const char *folder = command_arg(call, 1);
	bool has_begun = false;

	if (command_flag(call, "force"))
		return end_removal(call, change_member(call, NULL, folder, false));
	if (confirm_is_typed() && !confirm_loss(call->args[0], folder))
		return cancelled();
	const enum exits x = last_copies_fetch(call->args[0], folder, &has_begun);

	return x ? x : end_removal(call, change_member(call, NULL, folder, has_begun));
}

static enum exits retire_members(const struct call *call)
{
	static const struct person_command each = {
		.run = retire, .folder_index = 1, .removes = true};
	const int64_t began_ms = clock_wall_ms();

	(void)whole_folder_warn(call, 1);
	return report_gateway(began_ms, person_name_run(call, &each));
}

static enum exits decide_changes(const struct call *call, bool accept, json_t *take_at)
{
	return request_and_print(take_at ? "decide_at" : "decide",
				 json_pack("{s:s, s:b, s:s*, s:o*}", "device", call->args[0],
					   "accept", accept, "folder", command_arg(call, 1), "at",
					   take_at),
				 accept ? show_alerts_accepted : show_alerts_rejected);
}

/* Find out if the decision concerns quarantined edits that were saved as files.  Rejected ones
 * count only if nothing else of the device waits in their folder. */
static enum exits find_saved_edits(const struct call *call, bool *ret)
{
	json_auto_t *status = NULL;
	const json_t *folder, *entry;
	size_t i, k;
	const enum exits x =
		client_once(false, "status", json_pack("{s:b}", "quick", true), &status);

	*ret = false;
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		bool waits = json_array_size(json_object_get(folder, "alerts")) > 0, saved = false;

		if (command_arg(call, 1) && !field_is(folder, "name", command_arg(call, 1)))
			continue;
		json_array_foreach(json_object_get(folder, "set_aside"), k, entry)
		{
			if (!has_name_or_id(entry, call->args[0]))
				continue;
			*ret |= field_flag(entry, "saved") && !field_flag(entry, "decided");
			saved |= field_flag(entry, "saved");
			waits |= !field_flag(entry, "decided");
		}
		*ret |= saved && !waits;
	}
	return x;
}

/* "status" says that an offer can be accepted, so users try this command. */
static bool names_only_an_offer(const char *word)
{
	json_auto_t *offers = leftovers_list_offers();
	json_auto_t *members = json_array_size(offers) ? peek_daemon("peers", NULL) : NULL;
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(members, "peers"), i, entry)
	{
		if (has_name_or_id(entry, word))
			return false;
	}
	json_array_foreach(offers, i, entry)
	{
		if (field_is(entry, "folder", word) || field_is(entry, "id", word))
			return true;
	}
	return false;
}

static enum exits accept_changes(const struct call *call)
{
	bool saved;
	enum exits x = find_saved_edits(call, &saved);

	if (saved && must_ask(call))
		x = ask_about_device(call, "Accept the changes of", DIAGNOSE_SAVED_EDITS);
	else if (saved)
		(void)fprintf(stderr, "peerfs: warning: these edits were already saved as files, "
				      "and accepting applies them a second time. To find displaced "
				      "work, run: peerfs conflicts\n");
	return x ? x : decide_changes(call, true, NULL);
}

static enum exits run_accept(const struct call *call)
{
	static const struct person_command each = {
		.run = accept_changes, .folder_index = 1, .due = "acceptable"};

	if (names_only_an_offer(call->args[0]))
		return client_fail(EXIT_NO_SUCH,
				   "\"%s\" is a folder, not a computer. To accept the invitation "
				   "to it, run: peerfs join --offer %s",
				   call->args[0], output_quote(call->args[0]));
	(void)whole_folder_warn(call, 1);
	return person_name_run(call, &each);
}

static enum exits reject_event(const struct call *call, const char *at)
{
	const int64_t now_ms = clock_wall_ms();
	int64_t at_ms;

	if (!when_parse(at, now_ms, &at_ms))
		return client_fail(EXIT_USAGE, "--at \"%s\" is not a time: %s", at,
				   when_refusal(at, now_ms));
	const enum exits x = ask_about_device(
		call, "Undo the change of",
		"This undoes the change that began at that time, on every computer.");

	return x ? x : decide_changes(call, false, json_integer(at_ms));
}

static enum exits reject_changes(const struct call *call)
{
	if (command_value(call, "at"))
		return reject_event(call, command_value(call, "at"));
	bool saved = false;
	enum exits x = must_ask(call) ? find_saved_edits(call, &saved) : EXIT_DONE;

	if (!x)
		x = ask_about_device(call, "Reject the changes of",
				     saved ? DIAGNOSE_SAVED_EDITS
					   : "Rejecting undoes the computer's latest mass change, "
					     "on every computer. If its\n"
					     "changes are held back, all of them are set aside, "
					     "including later work.");
	return x ? x : decide_changes(call, false, NULL);
}

static enum exits run_reject(const struct call *call)
{
	static const struct person_command each = {
		.run = reject_changes, .folder_index = 1, .due = "rejectable"};

	(void)whole_folder_warn(call, 1);
	return person_name_run(call, &each);
}

static enum exits run_leave(const struct call *call)
{
	const char *folder = call->args[0];
	const bool force = command_flag(call, "force");
	const enum exits scope =
		force ? whole_folder_refuse(call, 0) : whole_folder_confirm(call, 0);

	if (scope)
		return scope;
	const bool keeps_files = command_flag(call, "keep-files");
	/* On a terminal, --keep-files has never asked.  A button is easier to press by mistake. */
	const bool asks = keeps_files ? dialog_is_open() : must_ask(call);

	if (force && asks) {
		const enum exits x = leaving_warn(folder, keeps_files);

		if (x)
			return x;
		confirm_explain(
			keeps_files ? "The current files stay in a plain directory. Changes and "
				      "history\n"
				      "that no other computer has are lost to the folder for good."
				    : "Leaving deletes the folder from this computer. Files, "
				      "changes and history\n"
				      "that no other computer has, and ignored files, are lost for "
				      "good.");
		if (!confirm("Leave \"%s\"?", folder))
			return cancelled();
	}
	json_auto_t *heir = must_ask(call) && confirm_is_typed()
				    ? leftovers_ask_about_staying(folder)
				    : nullptr;

	return leaving_leave(folder, keeps_files, force, heir);
}

static enum exits run_peers_add(const struct call *call)
{
	char address[WIRE_ADDR_MAX];
	enum exits x = address_normalize(call->args[0], address);

	if (!x)
		x = address_add_peer(address);
	if (x)
		return x;
	output_say("added %s. To see which computers are found, run: peerfs peers", address);
	output_set_text("address", address);
	return EXIT_DONE;
}

static enum exits run_peers_remove(const struct call *call)
{
	struct address address;
	enum exits x = address_parse(call->args[0], &address);

	if (!x)
		x = address_remove_peer(&address);
	if (x)
		return x;
	output_say("removed %s from the addresses at which computers are looked for",
		   call->args[0]);
	output_set_text("address", call->args[0]);
	return EXIT_DONE;
}

static enum exits run_bucket_recovery(const struct call *call)
{
	const struct bucket_recovery given = {
		.bucket = bucket_options_of(call, command_value(call, "bucket")),
		.file = command_value(call, "file"),
		.dir = command_arg(call, 0),
		.name = command_value(call, "name"),
		.store = command_value(call, "store"),
		.take_over = command_flag(call, "take-over"),
		.read_only = command_flag(call, "read-only"),
		.force = command_flag(call, "force")};

	if (command_flag(call, "print") || command_value(call, "at") ||
	    command_flag(call, "on-demand"))
		return command_misuse(call->command,
				      "--bucket cannot be used with --print, --at or --on-demand");
	return bucket_recovery_run(&given);
}

static bool has_bucket_options(const struct call *call)
{
	const struct s3_options o = bucket_options_of(call, NULL);

	return o.endpoint || o.region || o.ca_file || o.addressing || o.profile ||
	       command_flag(call, "take-over") || command_flag(call, "read-only") ||
	       command_flag(call, "force");
}

/* Run "recovery --trust" or "recovery --make-owner". */
static enum exits run_owner_decision(const struct call *call)
{
	const char *id = command_value(call, "trust"), *key = command_value(call, "make-owner");
	struct located folder;

	if ((id && key) || command_flag(call, "print") || command_flag(call, "restore"))
		return command_misuse(
			call->command,
			"give only one of --print, --restore, --make-owner and --trust");
	if (call->count == 0)
		return id ? paper_command_trust(id)
			  : command_misuse(call->command, "--make-owner needs a folder");
	const char *name = locate_folder(call->args[0], &folder) ? folder.name : call->args[0];

	return id ? owner_key_trust(name, id) : owner_key_promote(name, key);
}

static enum exits check_owner_options(const struct call *call)
{
	const bool chooses = command_value(call, "with") || command_value(call, "without");

	if (command_flag(call, "owner") &&
	    (command_flag(call, "restore") || command_flag(call, "all")))
		return command_misuse(call->command, "--owner needs --print and one folder");
	if (command_flag(call, "replace") && !command_flag(call, "owner"))
		return command_misuse(call->command, "--replace needs --owner or --paper");
	if (command_flag(call, "paper") && command_value(call, "bucket"))
		return command_misuse(call->command, "--paper cannot be used with --bucket");
	if (chooses && (command_flag(call, "print") || command_value(call, "bucket")))
		return command_misuse(call->command,
				      "--with and --without need --restore and --at");
	return EXIT_DONE;
}

/* Run "recovery --paper", with or without --print. */
static enum exits run_paper(const struct call *call)
{
	const struct paper_options options = {command_value(call, "file"),
					      command_flag(call, "replace"),
					      command_flag(call, "short")};
	struct located folder;

	if (command_flag(call, "owner") || command_value(call, "at") ||
	    command_value(call, "bucket") || (command_flag(call, "print") && call->count))
		return command_misuse(call->command, "--paper takes no --owner, --at or --bucket, "
						     "and with --print no folder");
	if (command_flag(call, "print"))
		return paper_command_print(&options);
	if (call->count == 0)
		return paper_command_use(NULL, &options);
	const enum exits x = whole_folder_confirm(call, 0);

	if (x)
		return x;
	return paper_command_use(
		locate_folder(call->args[0], &folder) ? folder.name : call->args[0], &options);
}

/* Run "recovery --print" for one folder, or for all. */
static enum exits run_print(const struct call *call)
{
	const struct owner_options owner = {command_flag(call, "owner"),
					    command_flag(call, "replace"),
					    command_value(call, "file")};
	struct located folder;
	enum exits x;

	if (command_flag(call, "all"))
		return paper_command_offer(NULL, &x) ? x : sheet_print_all();
	if (call->count == 0)
		return command_misuse(call->command, "--print needs a folder, --all or --paper");
	x = whole_folder_confirm(call, 0);
	if (x)
		return x;
	const char *name = locate_folder(call->args[0], &folder) ? folder.name : call->args[0];

	return !owner.owner && paper_command_offer(name, &x) ? x : sheet_print(name, &owner);
}

static enum exits run_recovery(const struct call *call)
{
	const bool all = command_flag(call, "all"), keep = command_flag(call, "keep");
	const enum setup_choice otherwise =
		command_flag(call, "on-demand") ? SETUP_ON_DEMAND : SETUP_UNDECIDED;
	const struct invite_join j = {.file = command_value(call, "file"),
				      .dir = command_arg(call, 0),
				      .name = command_value(call, "name"),
				      .store = command_value(call, "store"),
				      .choice = keep ? SETUP_KEEP : otherwise,
				      .paper = command_flag(call, "paper"),
				      .at = command_value(call, "at")};
	const struct owner_choice choice = {command_value(call, "with"),
					    command_value(call, "without")};

	if (command_flag(call, "short") && !(j.paper && command_flag(call, "print")))
		return command_misuse(call->command, "--short needs --print and --paper");
	if (command_value(call, "trust") || command_value(call, "make-owner"))
		return run_owner_decision(call);
	if (j.paper && !command_flag(call, "restore"))
		return run_paper(call);
	if (command_flag(call, "print") == command_flag(call, "restore"))
		return command_misuse(call->command, "give either --print or --restore");
	if (check_owner_options(call))
		return EXIT_USAGE;
	if (all && (call->count || command_flag(call, "restore")))
		return command_misuse(call->command, "--all needs --print, and takes no folder");
	if (keep && otherwise == SETUP_ON_DEMAND)
		return command_misuse(call->command, "--keep and --on-demand cannot be combined");
	if (command_flag(call, "restore") && sudo_guard_check(j.dir))
		return EXIT_REFUSED;
	if (command_value(call, "bucket"))
		return run_bucket_recovery(call);
	if (has_bucket_options(call))
		return command_misuse(call->command, "these options need --bucket");
	if (command_flag(call, "restore"))
		return j.at || confirm_is_typed()
			       ? sheet_restore_run(&j, &choice)
			       : command_misuse(call->command, "--restore needs --at or --bucket");
	return run_print(call);
}

/* Run a command for the guests that it names, and then for the members. */
static enum exits run_for_all(const struct call *call, enum exits (*run)(const struct call *call))
{
	enum exits for_guests = EXIT_DONE;

	if (guest_command_run(call, &for_guests))
		return for_guests;
	const enum exits x = run(call);

	if (!x || x == EXIT_PARTLY)
		guest_command_follow_members();
	return for_guests && !x ? EXIT_PARTLY : x;
}

static enum exits run_role(const struct call *call)
{
	return run_for_all(call, role_members);
}

static enum exits run_until(const struct call *call)
{
	return run_for_all(call, until_members);
}

static enum exits run_revoke(const struct call *call)
{
	json_auto_t *shares = guest_command_list_of_members();
	const enum exits x = run_for_all(call, revoke_members);

	guest_command_warn_of_inviters(shares);
	return x;
}

static enum exits run_retire(const struct call *call)
{
	return run_for_all(call, retire_members);
}

static const struct command_option reject_options[] = {
	{"at", "TIME", "Undo the change that began at this time, as status prints it"},
	{"yes", NULL, "Do not ask for confirmation on a terminal"},
	{0},
};

static const struct command_option confirm_options[] = {
	{"yes", NULL, "Do not ask for confirmation on a terminal"},
	{0},
};

static const struct command_option revoke_options[] = {
	{"person", NULL, "DEVICE is a person: revoke all of their computers and invitations"},
	{"cancel-invitations", NULL, "Cancel the open invitations without asking"},
	{"force", NULL, "Remove a helper even if it may have the only copy of files"},
	{"yes", NULL, "Do not ask for confirmation on a terminal"},
	{0},
};

static const struct command_option retire_options[] = {
	{"force", NULL,
	 "Fetch nothing, even if the computer may have the only copy of files or of their history"},
	{0},
};

static const struct command_option leave_options[] = {
	{"keep-files", NULL,
	 "Turn the mount point into a plain directory with all files, including ignored ones"},
	{"force", NULL, "Leave even if that loses files or changes"},
	{"yes", NULL, "With --force: do not ask for confirmation on a terminal"},
	{0},
};

static const struct command_option recovery_options[] = {
	{"print", NULL, "Create a recovery key for FOLDER and print it"},
	{"paper", NULL,
	 "Let one recovery paper cover all your folders, also later ones: a new one with --print, "
	 "and otherwise the one that you have"},
	{"short", NULL, "With --print --paper: 24 words instead of 68, as on a terminal"},
	{"all", NULL, "With --print: one page for all folders of which this computer is an admin"},
	{"owner", NULL, "With --print: make it the owner key, which no computer can revoke"},
	{"replace", NULL, "With --owner or --paper: replace an owner key whose words are lost"},
	{"make-owner", "KEY", "Make a recovery key, such as sheet-1a2b, the owner key of FOLDER"},
	{"trust", "ID",
	 "Trust a new recovery paper, or another owner key of FOLDER, on this computer"},
	{"restore", NULL, "Join the folders of a recovery paper, and mount them on or in DIR"},
	{"at", "HOST[:PORT]", "With --restore: the address of a computer that has the folder"},
	{"file", "FILE", "Read the words from FILE instead of standard input"},
	{"without", "DEVICE,...", "With --restore and the owner key: revoke these members"},
	{"with", "DEVICE,...", "With --restore and the owner key: bring these former members back"},
	{"name", "NAME", "With --restore: give the folder another name on this computer"},
	{"store", "DIR", "With --restore: put the folder's data into DIR"},
	{"keep", NULL, "With --restore: keep a full copy on this computer"},
	{"on-demand", NULL, "With --restore: store only the files that are used"},
	{"bucket", "s3://BUCKET/PREFIX", "With --restore: the bucket of a lost computer"},
	{"take-over", NULL, "With --bucket: confirm that its previous computer must stop using it"},
	{"read-only", NULL, "With --bucket: only read it, and contact no other computer"},
	{"force", NULL, "With --bucket: go on if some changes are missing or damaged"},
	BUCKET_OPTIONS,
	{0},
};

const struct command cmd_members_commands[] = {
	{
		.name = "role",
		.arguments = "DEVICE reader|writer|admin [FOLDER]",
		.summary = "Change what a computer may do",
		.example = "peerfs role laptop admin docs",
		.run = run_role,
	},
	{
		.name = "label",
		.arguments = "DEVICE PERSON [FOLDER]",
		.summary = "Record whose computer it is",
		.details = "A label grants nothing. An empty PERSON removes it.",
		.example = "peerfs label thinkpad cat",
		.run = run_label,
	},
	{
		.name = "until",
		.arguments = "DEVICE DATE|never [FOLDER]",
		.summary = "Set the last day of a computer's access",
		.details = "After that day, the others no longer sync with the computer. Nothing "
			   "is revoked, so a later date undoes it. Without FOLDER, the date "
			   "applies to the folders in which the computer has one, or else to all.",
		.example = "peerfs until thinkpad 2027-03-31\n"
			   "peerfs until thinkpad 2w docs",
		.run = run_until,
	},
	{
		.name = "approve",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Dismiss a warning about a computer's membership",
		.details = "If the warning says that the computer was denied a role or has lost "
			   "one, the computer gets that role.",
		.example = "peerfs approve thinkpad docs",
		.run = run_approve,
	},
	{
		.name = "revoke",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Remove a lost or untrusted computer",
		.details = "The folder gets a new key, so the computer cannot read later changes. "
			   "Without FOLDER, the computer is revoked from all folders that this "
			   "computer has.",
		.example = "peerfs revoke old-laptop\n"
			   "peerfs revoke --person cat",
		.options = revoke_options,
		.run = run_revoke,
	},
	{
		.name = "retire",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Stop waiting for a computer that will not return",
		.details = "If the computer is connected, the files that are neither here nor in "
			   "another full copy are fetched first. Without FOLDER, the computer is "
			   "retired from all folders.",
		.example = "peerfs retire old-laptop docs",
		.options = retire_options,
		.run = run_retire,
	},
	{
		.name = "accept",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Keep a computer's mass change",
		.example = "peerfs accept laptop",
		.options = confirm_options,
		.run = run_accept,
	},
	{
		.name = "reject",
		.arguments = "DEVICE [FOLDER]",
		.summary = "Undo a computer's mass change",
		.details = "The change is undone on every computer, including its author.",
		.example = "peerfs reject laptop",
		.options = reject_options,
		.run = run_reject,
	},
	{
		.name = "leave",
		.arguments = "FOLDER",
		.summary = "Leave a folder and remove it from this computer",
		.details = "The command refuses while this computer has the only copy of a file or "
			   "a change.",
		.example = "peerfs leave docs\n"
			   "peerfs leave docs --keep-files",
		.options = leave_options,
		.run = run_leave,
	},
	{
		.name = "peers add",
		.arguments = "HOST[:PORT]",
		.summary = "Also look for computers at an address",
		.example = "peerfs peers add nas.example.org",
		.run = run_peers_add,
	},
	{
		.name = "peers remove",
		.arguments = "HOST[:PORT]",
		.summary = "Stop looking for computers at an added address",
		.details = "Without a port, all added addresses of the host are removed. A "
			   "computer that announces the address itself is still reached there. To "
			   "remove a member, use revoke or retire.",
		.example = "peerfs peers remove nas.example.org",
		.run = run_peers_remove,
	},
	{
		.name = "recovery",
		.arguments = "[FOLDER|DIR]",
		.summary = "Print or use the recovery paper",
		.details = "The recovery paper is a list of words. It gets your folders back on a "
			   "new computer when the others are lost or stolen. A computer or a "
			   "bucket that has the files must be left.",
		.example = "peerfs recovery --print --paper\n"
			   "peerfs recovery --restore ~/Documents --at nas.example.org\n"
			   "peerfs recovery --restore ~/Documents --bucket s3://files/docs "
			   "--take-over",
		.options = recovery_options,
		.run = run_recovery,
	},
	{0},
};
