// SPDX-License-Identifier: MIT
/*
 * leftovers.c - name and cancel what a revocation leaves valid
 *
 * A revoked key cannot use an earlier invitation, but its owner can make a new key.  Nobody knows
 * which invitations that person has seen, so all open ones are cancelled, unless the user
 * declines.  In a dependent folder, the daemon has cancelled them (rpc/members/dependents.h).
 */
#include "cli/members/invite/leftovers.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/members/invite/invitations.h"
#include "cli/members/offering.h"
#include "cli/members/paper/paper_folders.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"

/* Forget a device that was listed before it was revoked itself. */
static void remove_device(json_t *list, const char *device)
{
	for (size_t k = json_array_size(list); k-- > 0;)
		if (field_is(json_array_get(list, k), "device", device))
			(void)json_array_remove(list, k);
}

/* An offer works only with its device's key, and ends by itself if that device is revoked. */
static void remove_offers(json_t *invitations)
{
	for (size_t k = json_array_size(invitations); k-- > 0;)
		if (field_text(json_array_get(invitations, k), "only_for")[0])
			(void)json_array_remove(invitations, k);
}

static void name_cancelled(const json_t *folders)
{
	for (size_t k = 0; k < json_array_size(folders); k++) {
		const json_t *folder = json_array_get(folders, k);

		output_say("These invitations to \"%s\" were cancelled, because a removed computer "
			   "may have seen them:",
			   field_text(folder, "name"));
		invitations_print(json_object_get(folder, "invitations"));
	}
}

void leftovers_collect(json_t *by_folder, const json_t *answer)
{
	static const char *const per_device[] = {"recovery_keys", "ended_invitations", "admitted"};
	const json_t *folder;
	size_t i;

	name_cancelled(json_object_get(answer, "cancelled"));
	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		if (json_object_get(folder, "failed"))
			continue;
		const json_t *earlier = json_object_get(by_folder, field_text(folder, "name"));
		json_t *merged = json_deep_copy(folder);

		for (size_t k = 0; earlier && k < ARRAY_LEN(per_device); k++)
			(void)json_array_extend(json_object_get(merged, per_device[k]),
						json_object_get(earlier, per_device[k]));
		remove_device(json_object_get(merged, "admitted"), field_text(answer, "device"));
		remove_offers(json_object_get(merged, "invitations"));
		field_set(by_folder, field_text(folder, "name"), merged);
	}
}

static bool settle_invitations(const char *folder, const json_t *list, enum leftovers_choice choice)
{
	const json_t *invitation;
	size_t i;

	if (!json_array_size(list))
		return true;
	output_say(
		"Anybody who has one of these invitations could still join \"%s\" with a new key:",
		folder);
	invitations_print(list);
	if (choice == LEFTOVERS_ASK && !confirm_or(true, "Cancel them?")) {
		output_say("To cancel them, run: peerfs invite %s --revoke", output_quote(folder));
		return true;
	}
	json_array_foreach(list, i, invitation)
	{
		if (invitations_cancel_entry(folder, invitation))
			return false;
	}
	return true;
}

/* The default is to keep it: after the loss of a laptop, its owner needs that page. */
bool leftovers_settle_key(const char *folder, const json_t *key, enum leftovers_choice choice)
{
	char id[sizeof("id/") + 16];

	if (field_flag(key, "owner_key")) {
		output_say("A removed computer made the recovery paper %s, which owns the folder. "
			   "If its words were saved there, replace it: peerfs recovery --print "
			   "--owner %s",
			   field_text(key, "name"), output_quote(folder));
		return true;
	}
	(void)snprintf(id, sizeof(id), "id/%.16s", field_text(key, "device"));
	output_say("A removed computer made the recovery key %s. Anybody who has its words can "
		   "become an admin of \"%s\".",
		   field_text(key, "name"), folder);
	if (choice != LEFTOVERS_ASK || !confirm("Revoke that key?")) {
		output_say("To cancel it, run: peerfs revoke %s %s", id, output_quote(folder));
		return true;
	}
	if (client_once(false, "revoke", json_pack("{s:s, s:s}", "device", id, "folder", folder),
			NULL))
		return false;
	output_say("revoked %s. To make a new key, run: peerfs recovery --print %s",
		   field_text(key, "name"), output_quote(folder));
	return true;
}

static void name_admitted(const char *folder, const json_t *list)
{
	const json_t *member;
	size_t i;

	if (!json_array_size(list))
		return;
	output_say("A removed computer admitted or promoted these members of \"%s\":", folder);
	json_array_foreach(list, i, member)
	{
		output_say("  %.16s  %-6s  %s", field_text(member, "device"),
			   field_text(member, "role"), field_text(member, "name"));
	}
	output_say("If you do not know one, run: peerfs revoke DEVICE");
}

/* ---- owner keys ---- */

/* Return a new object that has, for each doubtful owner key, the list of its folders' answers. */
static json_t *group_by_owner_key(json_t *by_folder)
{
	json_t *by_key = json_object(), *folder;
	const char *name;

	json_object_foreach(by_folder, name, folder)
	{
		const char *key =
			field_text(json_object_get(folder, "doubtful_owner_key"), "device");

		if (!key[0])
			continue;
		if (!json_object_get(by_key, key))
			field_set(by_key, key, json_array());
		(void)json_array_append(json_object_get(by_key, key), folder);
	}
	return by_key;
}

static bool is_own_paper(const char *key)
{
	json_auto_t *answer = locate_ask_daemon("paper");

	return field_is(json_object_get(answer, "paper"), "key", key);
}

bool leftovers_trust_paper(const char *key)
{
	if (!is_own_paper(key))
		return true;
	return client_once(false, "set_paper", json_pack("{s:s}", "key", key), NULL) == EXIT_DONE;
}

static bool confirm_owner_key(const char *id, const json_t *folders)
{
	bool is_done = true;

	for (size_t k = 0; k < json_array_size(folders); k++) {
		const char *folder = field_text(json_array_get(folders, k), "name");

		if (client_once(false, "approve",
				json_pack("{s:s, s:s}", "device", id, "folder", folder), NULL))
			is_done = false;
	}
	return is_done;
}

static void advise_replacement(const char *key, const json_t *folders)
{
	if (is_own_paper(key)) {
		output_say("To shut those words out of all your folders, run: peerfs recovery "
			   "--print --paper --replace");
		return;
	}
	for (size_t k = 0; k < json_array_size(folders); k++)
		output_say("To shut those words out, run: peerfs recovery --print --owner "
			   "--replace %s",
			   output_quote(field_text(json_array_get(folders, k), "name")));
}

/* Only the admin knows who has the paper, so no option answers this question. */
static bool settle_owner_key(const json_t *folders, bool can_ask)
{
	const json_t *key = json_object_get(json_array_get(folders, 0), "doubtful_owner_key");
	json_auto_t *names = json_string("");
	char id[sizeof("id/") + 16];

	for (size_t k = 0; k < json_array_size(folders); k++)
		wording_append(names, "%s\"%s\"", k ? ", " : "",
			       field_text(json_array_get(folders, k), "name"));
	(void)snprintf(id, sizeof(id), "id/%.16s", field_text(key, "device"));
	/* The roster shows who has installed the key, but not where its words were made. */
	output_warn(
		"%s made the recovery paper %s the owner, and may have seen its words. That paper "
		"cannot be revoked. Anybody who has its words can still read and control %s.",
		field_text(key, "by"), field_text(key, "name"),
		names ? json_string_value(names) : "its folders");
	if (can_ask &&
	    confirm("Do you have the recovery paper %s, and does nobody else have its words?",
		    field_text(key, "name")))
		return confirm_owner_key(id, folders) &&
		       leftovers_trust_paper(field_text(key, "device"));
	advise_replacement(field_text(key, "device"), folders);
	if (!can_ask)
		output_say("If only you have that paper, run instead: peerfs approve %s", id);
	return true;
}

enum exits leftovers_settle_owner_keys(json_t *by_folder, bool can_ask)
{
	json_auto_t *by_key = group_by_owner_key(by_folder);
	const json_t *folders;
	bool is_done = true;
	const char *key;

	json_object_foreach(by_key, key, folders)
	{
		is_done &= settle_owner_key(folders, can_ask);
	}
	return is_done ? EXIT_DONE : EXIT_PARTLY;
}

json_t *leftovers_ask_about_staying(const char *folder)
{
	json_auto_t *survey = locate_ask_daemon("paper");
	json_t *heir = json_object_get(paper_folders_find(survey, folder), "heir");

	if (!heir)
		return nullptr;
	confirm_explain("Your recovery paper owns this folder. Its other admins are warned about\n"
			"that when this computer leaves, unless you stay.");
	if (!confirm("Do you have the recovery paper, and do you stay in \"%s\" with %s?", folder,
		     field_text(heir, "name")))
		return nullptr;
	return json_incref(heir);
}

void leftovers_announce_staying(const char *folder, const json_t *heir)
{
	char id[sizeof("id/") + 16];

	(void)snprintf(id, sizeof(id), "id/%.16s", field_text(heir, "device"));
	if (client_once(false, "approve",
			json_pack("{s:s, s:s, s:b}", "device", id, "folder", folder, "heir", true),
			NULL))
		output_warn("the other admins of \"%s\" will be warned", folder);
}

enum exits leftovers_settle(json_t *by_folder, enum leftovers_choice choice)
{
	const json_t *folder, *key;
	bool is_done = true;
	const char *name;
	size_t i;

	json_object_foreach(by_folder, name, folder)
	{
		const json_t *ended = json_object_get(folder, "ended_invitations");

		name_admitted(name, json_object_get(folder, "admitted"));
		if (json_array_size(ended))
			output_say("These invitations to \"%s\" have ended with their issuer:",
				   name);
		invitations_print(ended);
		is_done &= settle_invitations(name, json_object_get(folder, "invitations"), choice);
		json_array_foreach(json_object_get(folder, "recovery_keys"), i, key)
		{
			if (!field_flag(key, "owner_key"))
				is_done &= leftovers_settle_key(name, key, choice);
		}
	}
	is_done &= leftovers_settle_owner_keys(by_folder, choice != LEFTOVERS_CANCEL) == EXIT_DONE;
	return is_done ? EXIT_DONE : EXIT_PARTLY;
}

/* ---- folders that this device has not joined ---- */

json_t *leftovers_list_offers(void)
{
	json_auto_t *answer = locate_ask_daemon("offers");

	return json_incref(json_object_get(answer, "received"));
}

static bool is_recovery_key(const char *device)
{
	json_auto_t *answer = locate_ask_daemon("peers");
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(answer, "peers"), i, member)
	{
		if (field_is(member, "device", device))
			return field_flag(member, "sheet");
	}
	return false;
}

static bool was_revoked_in(const json_t *revoked, const char *name)
{
	const json_t *folders = json_object_get(revoked, "folders");

	for (size_t k = 0; k < json_array_size(folders); k++)
		if (field_is(json_array_get(folders, k), "name", name))
			return !json_object_get(json_array_get(folders, k), "failed");
	return false;
}

void leftovers_name_offers(const json_t *offers, const json_t *revoked)
{
	const char *device = field_text(revoked, "device"), *name = field_text(revoked, "name");
	const json_t *offer;
	size_t i;

	if (!json_array_size(offers) || is_recovery_key(device)) /* A key has only one folder. */
		return;
	json_array_foreach(offers, i, offer)
	{
		if (field_is(offer, "device", device))
			output_warn("%s is still an admin of \"%s\", which this computer was "
				    "invited to, but has not joined. On each computer that has "
				    "that folder, run: peerfs status",
				    name, field_text(offer, "folder"));
		else if (was_revoked_in(revoked, field_text(offer, "like")))
			output_warn("%s also loses \"%s\" as soon as one of its admins, such as "
				    "%s, hears of this. Until then, peerfs status warns.",
				    name, field_text(offer, "folder"), field_text(offer, "from"));
		else
			output_warn("%s may still be a member of \"%s\", which this computer has "
				    "not joined. On %s, run: peerfs revoke id/%.16s",
				    name, field_text(offer, "folder"), field_text(offer, "from"),
				    device);
	}
}

/* ---- own computers that only the removed device had confirmed ---- */

/* Return the ID of this device in a list of members, or "". */
static const char *find_self(const json_t *members)
{
	for (size_t k = 0; k < json_array_size(members); k++)
		if (field_flag(json_array_get(members, k), "self"))
			return field_text(json_array_get(members, k), "device");
	return "";
}

void leftovers_name_unconfirmed(const json_t *own_before, const json_t *changed)
{
	if (!json_array_size(own_before))
		return;
	json_auto_t *peers = locate_ask_daemon("peers"), *own = offering_own_computers();
	const char *self = find_self(json_object_get(peers, "peers"));
	const json_t *computer;
	size_t i;

	if (!self[0]) /* The daemon has ended, so the new list is empty too. */
		return;
	if (field_is(changed, "device", self)) /* This device may have no folder left. */
		return;
	json_array_foreach(own_before, i, computer)
	{
		const char *device = field_text(computer, "device");

		if (field_is(changed, "device", device) || offering_lists(own, device))
			continue;
		output_say("%s is no longer known as your own computer, because only %s had "
			   "confirmed it. It gets no new folders from this one.",
			   field_text(computer, "name"), field_text(changed, "name"));
		output_say("  If it is yours, run here: peerfs own id/%.16s yes", device);
		output_say("  Then run there: peerfs own id/%.16s yes", self);
	}
}
