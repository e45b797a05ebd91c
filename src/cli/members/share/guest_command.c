// SPDX-License-Identifier: MIT
/*
 * guest_command.c - see guest_command.h
 *
 * A guest is named by his name, by his folder's name, or by one of his computers.  FOLDER may be
 * the original, the shared directory, or his folder.
 */
#include "cli/members/share/guest_command.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/members/invite/until.h"
#include "cli/members/share/guest_notice.h"
#include "cli/members/share/guest_retire.h"
#include "cli/members/share/guest_terms.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_guests.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"
#include "replica/special/envfile.h"
#include <strings.h>

static constexpr size_t ID_DIGITS_MIN = 6; /* A shorter word is more likely a name. */

struct verb {
	const char *name;
	int folder_index; /* among the arguments */
	enum exits (*run)(const struct call *call, const json_t *share);
	bool is_for_computer; /* it can concern one of several computers of a guest */
	bool acts_on_keeper; /* a computer that only keeps his folder also changes that roster */
};

/* ---- the commands ---- */

static void say_pending(const json_t *share)
{
	if (!field_flag(share, "mine") && !field_is(share, "state", "lost"))
		output_say("this takes effect when %s, which runs the share, has heard of it",
			   field_text(share, "computer"));
}

/* Change the record, and apply it at once if the exchange runs here. */
static enum exits change(const json_t *share, json_t *take_change)
{
	const enum exits x = guest_terms_set(share, take_change);

	return x ? x : guest_terms_apply(field_text(share, "id"));
}

static enum exits revoke_guest(const struct call *call, const json_t *share)
{
	const char *guest = field_text(share, "guest");

	if (confirm_is_possible() && !command_flag(call, "yes")) {
		confirm_explain(
			"A revoked guest keeps the present files, but no later change "
			"crosses in either\ndirection. Coming back needs a new invitation.");
		if (!confirm("Revoke the guest \"%s\" in %s?", guest, field_text(share, "place")))
			return client_fail(EXIT_FAILED, "cancelled; the guest was not revoked");
	}
	const enum exits x = change(share, json_pack("{s:b}", "revoked", true));

	if (x)
		return x;
	output_say("%s is no longer shared with %s", field_text(share, "place"), guest);
	say_pending(share);
	output_say("To bring in the rest, and remove the guest's folder, run: peerfs retire %s %s",
		   output_quote(guest), output_quote(field_text(share, "shared_as")));
	return EXIT_DONE;
}

/* Return why the guest's access cannot come back, or NULL. */
static const char *explain_end(const json_t *share)
{
	if (field_flag(share, "revoked"))
		return "the guest was revoked";
	if (field_is(share, "state", "lost"))
		return "the share has been lost";
	if (!field_is(share, "state", "retiring") || !field_flag(share, "joined"))
		return nullptr;
	json_auto_t *computers = guest_terms_computers(share, false);

	return json_array_size(computers) ? nullptr : "the guest's computers were retired";
}

static enum exits check_resumable(const json_t *share)
{
	const char *end = explain_end(share);

	if (!end)
		return EXIT_DONE;
	return client_fail(EXIT_REFUSED,
			   "cannot change the access of %s to %s: %s. To share it again, run: "
			   "peerfs invite DIR",
			   field_text(share, "guest"), field_text(share, "place"), end);
}

static enum exits set_date(const struct call *call, const json_t *share)
{
	const char *guest = field_text(share, "guest");
	int64_t until_ms = 0;
	enum exits x = until_parse(call->args[1], &until_ms);

	if (!x)
		x = check_resumable(share);
	if (!x)
		x = until_check_extension(guest, call->args[1], command_arg(call, 2),
					  (int64_t)field_number(share, "until_ms"));
	if (!x)
		x = guest_terms_set(share, json_pack("{s:I}", "until_ms", (json_int_t)until_ms));
	if (!x)
		x = change(share, json_pack("{s:b}", "retiring", false));
	if (x)
		return x;
	output_say("%s has access to %s %s%s", guest, field_text(share, "place"),
		   until_ms ? "until " : "without an end",
		   until_ms ? show_dates_format((uint64_t)until_ms).text : "");
	say_pending(share);
	return EXIT_DONE;
}

static enum exits set_role(const struct call *call, const json_t *share)
{
	const char *guest = field_text(share, "guest"), *role = call->args[1];

	if (strcmp(role, "reader") != 0 && strcmp(role, "writer") != 0)
		return client_fail(EXIT_USAGE,
				   "a guest is a reader or a writer. To make %s a member, with the "
				   "whole folder and its history, run: peerfs invite %s --to %s "
				   "--with-history",
				   guest, output_quote(field_text(share, "folder")),
				   output_quote(guest));
	enum exits x = check_resumable(share);

	if (!x)
		x = change(share, json_pack("{s:s}", "role", role));
	if (x)
		return x;
	output_say("the guest %s is %s of %s", guest, wording_role(role),
		   field_text(share, "place"));
	say_pending(share);
	return EXIT_DONE;
}

static enum exits retire_guest(const struct call *call, const json_t *share)
{
	return guest_retire_run(share, command_flag(call, "force"));
}

static const struct verb verbs[] = {
	{"revoke", 1, revoke_guest, .is_for_computer = true, .acts_on_keeper = true},
	{"retire", 1, retire_guest, .is_for_computer = true},
	{"until", 2, .run = set_date},
	{"role", 2, .run = set_role},
};

/* ---- finding the guest ---- */

/* This prints nothing if no daemon runs, which the command itself then reports. */
static bool has_guests(void)
{
	json_auto_t *answer = locate_ask_daemon("guests");

	return json_array_size(json_object_get(answer, "guests")) > 0;
}

static bool names_computer(const char *word, const json_t *member)
{
	const char *id = strncmp(word, "id/", 3) == 0 ? word + 3 : word;

	if (field_is(member, "name", word))
		return true;
	return strlen(id) >= ID_DIGITS_MIN &&
	       strncmp(field_text(member, "device"), id, strlen(id)) == 0;
}

static bool names_guest(const struct verb *verb, const char *word, const json_t *share)
{
	if (strcasecmp(field_text(share, "guest"), word) == 0 || field_is(share, "shared_as", word))
		return true;
	json_auto_t *computers = guest_terms_computers(share, false);

	/* If he has lost one of two computers, he goes on with the other. */
	if (verb->is_for_computer && json_array_size(computers) > 1)
		return false;
	for (size_t i = 0; i < json_array_size(computers); i++) {
		const json_t *computer = json_array_get(computers, i);

		if (names_computer(word, computer) ||
		    strcasecmp(wording_person(computer), word) == 0)
			return true;
	}
	return false;
}

static bool is_in_scope(const char *folder, const json_t *share)
{
	return !folder || field_is(share, "folder", folder) ||
	       field_is(share, "shared_as", folder) || field_is(share, "guest_folder", folder);
}

/* Return a new array of the shares that a command names. */
static json_t *select_shares(const struct verb *verb, const struct call *call)
{
	const char *folder = command_arg(call, verb->folder_index);
	struct located unused;
	enum exits x = EXIT_DONE;
	auto_free char *dir = folder && locate_is_inside(call->typed[verb->folder_index], &unused)
				      ? client_entry(call->typed[verb->folder_index], &x)
				      : nullptr;
	json_t *shares = x ? nullptr : show_guests_list(dir);

	for (size_t i = json_array_size(shares); i-- > 0;) {
		const json_t *share = json_array_get(shares, i);

		if (!is_in_scope(folder, share) || !names_guest(verb, call->args[0], share))
			(void)json_array_remove(shares, i);
	}
	return shares;
}

/* Return true if the change of a record takes care of a folder's roster. */
static bool is_handled(const struct verb *verb, const json_t *shares, const char *folder)
{
	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);

		if (field_is(share, "guest_folder", folder))
			return !verb->acts_on_keeper || guest_terms_is_exchanged_here(share);
	}
	return false;
}

/* Return true if the command also names a member of another folder in its scope. */
static bool names_member(const struct verb *verb, const struct call *call, const json_t *shares)
{
	const char *word = call->args[0], *only = command_arg(call, verb->folder_index);
	json_auto_t *peers = peek_daemon("peers", nullptr);
	const json_t *members = json_object_get(peers, "peers");

	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);
		const char *folder = field_text(member, "folder");

		if (field_is(member, "role", "none") || (only && strcmp(folder, only) != 0))
			continue;
		if (is_handled(verb, shares, folder))
			continue;
		if (names_computer(word, member) || strcasecmp(wording_person(member), word) == 0)
			return true;
	}
	return false;
}

bool guest_command_run(const struct call *call, enum exits *ret)
{
	const struct verb *verb = verbs;
	bool has_changed = false;

	while (verb < verbs + ARRAY_LEN(verbs) - 1 && strcmp(verb->name, call->command->name) != 0)
		verb++;
	assert(strcmp(verb->name, call->command->name) == 0);
	*ret = EXIT_DONE;
	json_auto_t *shares =
		has_guests() && call->args[0][0] ? select_shares(verb, call) : nullptr;

	if (!json_array_size(shares))
		return false;
	const bool has_member = names_member(verb, call, shares);

	/* A role is for one folder, and a member's comes first. */
	if (verb->run == set_role && has_member)
		return false;
	for (size_t i = 0; i < json_array_size(shares); i++) {
		const enum exits x = verb->run(call, json_array_get(shares, i));

		has_changed |= !x;
		*ret = x ? x : *ret;
	}
	if (*ret && has_changed)
		*ret = EXIT_PARTLY;
	output_set("guests", json_incref(shares));
	return !has_member;
}

void guest_command_follow_members(void)
{
	json_auto_t *shares = has_guests() ? show_guests_list(nullptr) : nullptr;

	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);
		json_auto_t *original = peek_folder(field_text(share, "folder"));

		if (guest_terms_is_exchanged_here(share))
			(void)guest_terms_apply(field_text(share, "id"));
		else if (field_is(share, "state", "lost") && field_is(original, "role", "admin"))
			guest_notice_update(share); /* The inviting computer no longer can. */
	}
}

json_t *guest_command_list_of_members(void)
{
	json_t *shares = has_guests() ? show_guests_list(nullptr) : nullptr;
	json_auto_t *peers = shares ? peek_daemon("peers", nullptr) : nullptr;

	for (size_t i = json_array_size(shares); i-- > 0;)
		if (!guest_terms_has_inviter(json_array_get(shares, i), peers))
			(void)json_array_remove(shares, i);
	return shares;
}

/* remedy says what another computer with the guest's folder must do. */
static void warn_of_inviters(const json_t *shares, const char *remedy)
{
	json_auto_t *peers = json_array_size(shares) ? peek_daemon("peers", nullptr) : nullptr;

	for (size_t i = 0; peers && i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);
		const char *guest = field_text(share, "guest");
		json_auto_t *his = json_object_get(share, "guest_folder")
					   ? peek_folder(field_text(share, "guest_folder"))
					   : nullptr;

		if (guest_terms_has_inviter(share, peers))
			continue;
		if (field_is(his, "role", "admin")) /* This computer repeats the revocation. */
			continue;
		output_warn("%s still gets the new work of the guest %s, until another of its "
			    "user's computers that keeps \"%s\" %s. If there is none, ask %s to "
			    "send you the latest work, and to run: peerfs leave --keep-files "
			    "--force %s",
			    field_text(share, "computer"), guest, field_text(share, "shared_as"),
			    remedy, guest, output_quote(field_text(share, "shared_as")));
	}
}

void guest_command_warn_of_inviters(const json_t *shares)
{
	warn_of_inviters(shares, "hears of the revocation");
}

void guest_command_warn_after_recovery(void)
{
	json_auto_t *shares = has_guests() ? show_guests_list(nullptr) : nullptr;

	/* R30 in src/person: no computer repeats the revocation of a recovery key by itself. */
	warn_of_inviters(shares, "revokes it, as its status advises");
}

/* Return true for a .env file below a shared directory.  Such a file never crosses. */
static bool is_env_below(const char *path, const char *dir)
{
	const char *slash = strrchr(path, '/');

	if (!slash || !envfile_is_name(bytes_text(slash + 1)))
		return false;
	return paths_is_within(path, dir) && strcmp(path, dir) != 0;
}

bool guest_command_confirm_restore(const char *typed)
{
	enum exits x = EXIT_DONE;
	bool has_guest = false;

	if (!has_guests())
		return true;
	auto_free char *path = client_entry(typed, &x);
	json_auto_t *shares = path ? show_guests_list(path) : nullptr;

	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);

		if (field_flag(share, "revoked") || field_is(share, "state", "lost"))
			continue;
		if (is_env_below(path, field_text(share, "place")))
			continue;
		output_warn("the guest %s gets the files that are restored in %s, even if they are "
			    "older than the invitation",
			    field_text(share, "guest"), field_text(share, "place"));
		has_guest = true;
	}
	return !has_guest || !confirm_is_typed() || confirm("Restore anyway?");
}
