// SPDX-License-Identifier: MIT
/* offering.c - the user's own computers, and offers of folders */
#include "cli/members/offering.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/client/settings.h"
#include "cli/members/person_name.h"
#include "cli/mounts/offer_hook.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_offers.h"
#include "cli/status/wording.h"
#include "cli/term/audience.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/dirsync.h"
#include "os/field.h"
#include <sys/stat.h>

#define SERVES_SEVERAL "this computer serves several people"

static struct paths paths; /* too large for the stack */
static enum offering_person said_person;

/* Return one list of the answer to "offers" as a new array. */
static json_t *ask_for_list(const char *key)
{
	json_auto_t *answer = locate_ask_daemon("offers");
	json_t *list = json_object_get(answer, key);

	return list ? json_incref(list) : json_array();
}

/* ---- the user's own computers ---- */

json_t *offering_own_computers(void)
{
	return ask_for_list("own");
}

bool offering_lists(const json_t *computers, const char *id)
{
	for (size_t i = 0; i < json_array_size(computers); i++)
		if (field_is(json_array_get(computers, i), "device", id))
			return true;
	return false;
}

bool offering_is_own(const struct device_id *device)
{
	json_auto_t *own = offering_own_computers();
	char id[2 * sizeof(device->b) + 1];

	ids_hex(BYTES_OF(device->b), id);
	return offering_lists(own, id);
}

bool offering_are_own(const json_t *computers)
{
	json_auto_t *own = offering_own_computers();

	for (size_t i = 0; i < json_array_size(computers); i++)
		if (!offering_lists(own, field_text(json_array_get(computers, i), "device")))
			return false;
	return true;
}

void offering_set_person(enum offering_person person)
{
	said_person = person;
}

static json_t *with_person(json_t *parameters)
{
	if (said_person != OFFERING_UNASKED)
		field_set_flag(parameters, "same_person", said_person == OFFERING_SAME_PERSON);
	return parameters;
}

/* The pairing has worked even if this fails. */
static void note_answer(bool is_own, json_t *take_parameters)
{
	json_auto_t *answer = peek_daemon("own", with_person(take_parameters));

	if (!answer)
		output_warn(
			"cannot record that the other computer is %syours. After it has joined, "
			"run: peerfs own DEVICE %s",
			is_own ? "" : "not ", is_own ? "yes" : "no");
}

void offering_note_own_joiner(const char *invitation, json_t *folders)
{
	note_answer(true, json_pack("{s:s, s:O*}", "invitation", invitation, "folders", folders));
}

void offering_note_foreign_joiner(const char *invitation)
{
	note_answer(false, json_pack("{s:s}", "foreign_invitation", invitation));
}

static void note_inviter(const char *key, const struct invitation *invitation)
{
	char id[2 * sizeof(invitation->admin.b) + 1];

	ids_hex(BYTES_OF(invitation->admin.b), id);
	note_answer(true, json_pack("{s:s}", key, id));
}

void offering_note_own_inviter(const struct invitation *invitation)
{
	note_inviter("inviter", invitation);
}

void offering_note_served_inviter(const struct invitation *invitation)
{
	note_inviter("served_inviter", invitation);
}

void offering_note_foreign_inviter(const struct invitation *invitation)
{
	char id[2 * sizeof(invitation->admin.b) + 1];

	ids_hex(BYTES_OF(invitation->admin.b), id);
	offering_note_member(id, false);
}

void offering_note_member(const char *id, bool is_own)
{
	note_answer(is_own, json_pack("{s:s, s:b}", "device", id, "value", is_own));
}

enum exits offering_list_own(void)
{
	json_auto_t *answer = NULL;
	const enum exits x = client_once(true, "offers", NULL, &answer);
	json_t *own = json_object_get(answer, "own"), *computer;
	size_t i;

	if (x)
		return x;
	output_set("computers", json_incref(own));
	output_set("shared", json_boolean(field_flag(answer, "shared")));
	if (field_flag(answer, "shared"))
		output_say(SERVES_SEVERAL ". To correct that, run: peerfs own --shared no");
	if (!json_array_size(own))
		output_say("no other computer is known as yours. To add one, run: peerfs own "
			   "DEVICE yes");
	json_array_foreach(own, i, computer)
	{
		output_say("%s (id/%.16s) is invited to new folders as %s",
			   field_text(computer, "name"), field_text(computer, "device"),
			   wording_role(field_text(computer, "role")));
	}
	json_array_foreach(json_object_get(answer, "served"), i, computer)
	{
		output_say("%s (id/%.16s) is invited to no new folder, but its new folders can be "
			   "kept here",
			   field_text(computer, "name"), field_text(computer, "device"));
	}
	return EXIT_DONE;
}

/* Name the folders that a device can read, and those that it can still join. */
static void warn_about_access(const char *id, const char *name)
{
	json_auto_t *peers = peek_daemon("peers", NULL), *sent = ask_for_list("sent");
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(peers, "peers"), i, entry)
	{
		const char *folder = field_text(entry, "folder"), *role = field_text(entry, "role");

		if (!field_is(entry, "device", id))
			continue;
		if (strcmp(role, "none") == 0 || strcmp(role, "helper") == 0)
			continue;
		json_auto_t *status = peek_folder(folder);

		output_warn(
			"%s can still read \"%s\", as %s. To end that, run%s: peerfs revoke %s %s",
			name, folder, wording_role(role),
			field_is(status, "role", "admin") ? "" : " on an admin",
			output_quote(field_text(entry, "name")), output_quote(folder));
	}
	json_array_foreach(sent, i, entry)
	{
		const char *folder = field_text(entry, "folder");

		if (field_is(entry, "device", id) && !field_is(entry, "role", "helper"))
			output_warn("%s can still accept the invitation to \"%s\". To end that, "
				    "run: peerfs invite %s --cancel %s",
				    name, folder, output_quote(folder), field_text(entry, "id"));
	}
}

enum exits offering_set_own(const char *device, bool is_own, json_t **ret_computer)
{
	json_t *parameters =
		json_pack("{s:o, s:b}", "device", output_text(device), "value", is_own);
	const enum exits x = client_once(true, "own", with_person(parameters), ret_computer);

	if (x)
		return x;
	json_t *answer = *ret_computer;
	const char *name = field_text(answer, "name");

	if (output_is_json())
		output_document(answer);
	if (!is_own) {
		output_say("%s is not your own computer", name);
		warn_about_access(field_text(answer, "device"), name);
		return EXIT_DONE;
	}
	output_say("%s is your own computer. It is invited to new folders as %s.", name,
		   wording_role(field_text(answer, "role")));
	if (json_object_get(answer, "must_confirm") && audience_find() == AUDIENCE_TERMINAL)
		output_say("It gets no new .env file yet. For that, run there: peerfs own id/%.16s "
			   "yes",
			   field_text(answer, "must_confirm"));
	return EXIT_DONE;
}

enum exits offering_set_shared(bool is_shared)
{
	const enum exits x =
		client_once(true, "own", json_pack("{s:b}", "shared", is_shared), NULL);

	if (x)
		return x;
	output_set("shared", json_boolean(is_shared));
	output_say("%s", is_shared ? SERVES_SEVERAL : "this computer serves one person");
	return EXIT_DONE;
}

/* ---- making offers ---- */

static enum exits add_computer(const char *word, const char *role, json_t *computers)
{
	json_auto_t *computer = NULL;
	const enum exits x = client_once(
		true, "computer", json_pack("{s:o}", "device", output_text(word)), &computer);

	if (x)
		return x;
	if (role)
		field_set_text(computer, "role", role);
	if (!offering_lists(computers, field_text(computer, "device")))
		(void)json_array_append(computers, computer);
	return EXIT_DONE;
}

/* found is an answer of person_name_find(). */
static enum exits add_person(const json_t *found, const char *role, json_t *computers)
{
	const char *person = field_text(found, "person");
	const json_t *computer;
	size_t i, count = 0;

	json_array_foreach(json_object_get(found, "computers"), i, computer)
	{
		const char *id = field_text(computer, "device");

		if (field_flag(computer, "former") || field_flag(computer, "self"))
			continue;
		if (!field_flag(computer, "offered")) {
			output_warn(
				"left out %s (id/%.16s): it was revoked, or not all folders say "
				"that it belongs to %s",
				field_text(computer, "name"), id, person);
			continue;
		}
		const enum exits x = add_computer(id, role, computers);

		if (x)
			return x;
		count++;
	}
	if (count)
		return EXIT_DONE;
	return client_fail(EXIT_NO_SUCH,
			   "no computer of %s can be invited directly. To list the members, run: "
			   "peerfs devices",
			   person);
}

static enum exits add_named(struct bytes name, const char *role, json_t *computers)
{
	char text[2 * HASH_LEN + sizeof("id/") + 1]; /* A name that is cut off matches nothing. */
	json_auto_t *found = NULL;

	(void)snprintf(text, sizeof(text), "%.*s", (int)name.len, (const char *)name.at);
	const enum exits x = client_once(true, "status", json_pack("{s:b}", "only_version", true),
					 NULL); /* This starts the daemon. */

	if (x)
		return x;
	found = person_name_find(text, NULL);
	return person_name_is_person(found, false) ? add_person(found, role, computers)
						   : add_computer(text, role, computers);
}

enum exits offering_find(const char *typed, const char *role, json_t *computers)
{
	enum role parsed = ROLE_NONE;

	if (role && (!role_parse(role, &parsed) || parsed == ROLE_NONE))
		return client_fail(EXIT_USAGE,
				   "invalid role \"%s\": use reader, writer, admin or helper",
				   role);
	for (const char *rest = typed;; rest++) {
		rest += strspn(rest, " ");
		const struct bytes name = {(const uint8_t *)rest, strcspn(rest, ",")};
		const enum exits x = add_named(name, role, computers);

		rest += name.len;
		if (x || !*rest)
			return x;
	}
}

bool offering_is_trusted(const json_t *computer)
{
	return field_flag(computer, "own") || field_is(computer, "role", "helper");
}

void offering_add_servers(json_t *computers)
{
	json_auto_t *peers = peek_daemon("peers", NULL);
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(peers, "peers"), i, member)
	{
		const char *id = field_text(member, "device");

		if (!field_is(member, "role", "helper"))
			continue;
		json_auto_t *folder = peek_folder(field_text(member, "folder"));

		if (!field_is(folder, "for_own_computer", "included")) /* It may be a team's. */
			continue;
		/* The daemon refuses a device that is revoked in another folder. */
		json_auto_t *server = peek_daemon("computer", json_pack("{s:s}", "device", id));

		if (!server || offering_lists(computers, id))
			continue;
		field_set_text(server, "role", "helper");
		(void)json_array_append(computers, server);
	}
}

/* No helper becomes a keeper by itself, and "keep" needs a member. */
static void advise_helper(const char *name, const char *id, const char *folder)
{
	if (dialog_is_open()) {
		output_say("for a full copy on %s, accept the invitation there, and then give it a "
			   "full copy here",
			   name);
		return;
	}
	output_say("for a full copy on %s, run there: peerfs join --offer %s", name,
		   output_quote(folder));
	output_say("then run here: peerfs keep %s all --helper id/%.16s", output_quote(folder), id);
}

static void say_offered(const json_t *answer)
{
	const char *name = field_text(answer, "name"), *folder = field_text(answer, "folder");
	const char *role = wording_role(field_text(answer, "role"));

	if (field_flag(answer, "member"))
		output_say("%s is already %s of \"%s\"", name, role, folder);
	else
		output_say("invited %s to \"%s\" as %s%s", name, folder, role,
			   field_flag(answer, "connected")
				   ? ""
				   : "; the invitation waits until it connects");
	if (field_flag(answer, "until_inherited"))
		output_say("as in its other folders, its access will end on %s",
			   show_dates_format(field_number(answer, "until_ms")).text);
	if (field_is(answer, "role", "helper") && !field_flag(answer, "member") &&
	    confirm_is_typed())
		advise_helper(name, field_text(answer, "device"), folder);
}

/* Offer one folder, and append the answers to a list.  Returns the last error. */
static enum exits send_folder(const char *folder, const json_t *computers, json_t *offered)
{
	enum exits failure = EXIT_DONE;
	const json_t *computer;
	size_t i;

	json_array_foreach(computers, i, computer)
	{
		const json_int_t until_ms = (json_int_t)field_number(computer, "until_ms");
		json_auto_t *answer = NULL;
		const enum exits x =
			client_once(true, until_ms ? "offer_until" : "offer",
				    json_pack("{s:s, s:s, s:s, s:I, s:b}", "name", folder, "device",
					      field_text(computer, "device"), "role",
					      field_text(computer, "role"), "until_ms", until_ms,
					      "unlimited", field_flag(computer, "unlimited")),
				    &answer);

		if (x) {
			failure = x;
			continue;
		}
		say_offered(answer);
		(void)json_array_append(offered, answer);
	}
	return failure;
}

enum exits offering_send(const char *folder, const json_t *computers)
{
	json_auto_t *folders = json_pack("[s]", folder);

	return offering_send_all(folders, computers);
}

enum exits offering_send_all(const json_t *folders, const json_t *computers)
{
	json_auto_t *offered = json_array();
	enum exits failure = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const enum exits x = send_folder(json_string_value(json_array_get(folders, i)),
						 computers, offered);

		failure = x ? x : failure;
	}
	output_set("offered", json_incref(offered));
	return failure && json_array_size(offered) ? EXIT_PARTLY : failure;
}

/* ---- taking offers ---- */

static void print_offers(const json_t *offers)
{
	const json_t *offer;
	size_t i;

	json_array_foreach(offers, i, offer)
	{
		json_auto_t *text = show_offers_describe(offer);

		output_say("%s  %s%s", field_text(offer, "id"), text ? json_string_value(text) : "",
			   field_flag(offer, "own") ? "" : "; it is not one of your own computers");
	}
}

static json_t *select_offers(const json_t *offers, const char *key, const char *value)
{
	json_t *selected = json_array(), *offer;
	size_t i;

	json_array_foreach(offers, i, offer)
	{
		if (field_is(offer, key, value))
			(void)json_array_append(selected, offer);
	}
	return selected;
}

/* Find the one offer that has an ID or a folder name.  Senders choose the names, so an ID takes
 * precedence.  The caller releases *ret, an array. */
static enum exits find_offer(const char *which, json_t **ret)
{
	json_auto_t *answer = NULL;
	const enum exits x = client_once(true, "offers", NULL, &answer);
	const json_t *all = json_object_get(answer, "received");

	if (x)
		return x;
	*ret = select_offers(all, "id", which);
	if (!json_array_size(*ret)) {
		json_decref(*ret);
		*ret = select_offers(all, "folder", which);
	}
	if (!json_array_size(*ret))
		return client_fail(
			EXIT_NO_SUCH,
			"no invitation matches \"%s\". To see the invitations, run: peerfs status",
			which);
	if (json_array_size(*ret) == 1)
		return EXIT_DONE;
	print_offers(*ret);
	return client_fail(EXIT_USAGE, "\"%s\" is ambiguous. Give the invitation's ID instead.",
			   which);
}

/* List all offers, and return those of one sender.  The daemon puts the likeliest one first. */
static json_t *list_offers(void)
{
	json_auto_t *all = ask_for_list("received");
	json_t *chosen = select_offers(all, "device", field_text(json_array_get(all, 0), "device"));

	print_offers(all);
	if (json_array_size(all) > 1)
		output_say("To join only one of them, run: peerfs join --offer ID");
	if (json_array_size(all))
		output_say("To use a code instead, run: peerfs join CODE");
	return chosen;
}

enum exits offering_choose(const char *which, struct offers *ret,
			   char ret_sender[MEMBER_NAME_MAX + 1])
{
	json_auto_t *chosen = which ? NULL : list_offers();
	const enum exits x = which ? find_offer(which, &chosen) : EXIT_DONE;

	if (x)
		return x;
	ret->count = MIN(json_array_size(chosen), (size_t)OFFERS_MAX);
	for (size_t i = 0; i < ret->count; i++) {
		const json_t *offer = json_array_get(chosen, i);
		struct offer *o = &ret->at[i];

		(void)snprintf(o->invitation, sizeof(o->invitation), "%s",
			       field_text(offer, "invitation"));
		(void)snprintf(o->place, sizeof(o->place), "%s", field_text(offer, "place"));
		o->size = field_number(offer, "size");
		o->has_size = json_object_get(offer, "size") != NULL;
	}
	(void)snprintf(ret_sender, MEMBER_NAME_MAX + 1, "%s",
		       field_text(json_array_get(chosen, 0), "from"));
	return EXIT_DONE;
}

enum exits offering_decline(const char *which)
{
	json_auto_t *found = NULL;
	enum exits x = find_offer(which, &found);
	const json_t *offer = json_array_get(found, 0);

	if (!x)
		x = client_once(true, "decline", json_pack("{s:s}", "id", field_text(offer, "id")),
				NULL);
	if (x)
		return x;
	output_set_text("declined", field_text(offer, "id"));
	output_say("declined \"%s\" from %s", field_text(offer, "folder"),
		   field_text(offer, "from"));
	return EXIT_DONE;
}

enum exits offering_keep_in(const char *dir)
{
	char absolute[PATHS_MAX];
	enum exits x = client_paths(&paths);

	if (!x)
		x = client_absolute(dir, absolute);
	if (x)
		return x;
	if (dirsync_mkdir(absolute, 0755) < 0 && errno != EEXIST)
		return client_fail(EXIT_FAILED, "cannot create %s: %s", absolute, strerror(errno));
	return settings_set(&paths, OFFER_HOOK_KEY, absolute);
}

void offering_start_keeping(void)
{
	if (!client_paths(&paths))
		offer_hook_start(&paths);
}

bool offering_keeps(void)
{
	char dir[PATHS_MAX];

	return !client_paths(&paths) && offer_hook_dir(&paths, dir);
}
