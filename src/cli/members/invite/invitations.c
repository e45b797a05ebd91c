// SPDX-License-Identifier: MIT
/* invitations.c - list and cancel the open invitations of folders */
#include "cli/members/invite/invitations.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "os/field.h"

/* Return the word by which a command finds the device that an offer is for. */
static struct phrase receiver_of(const json_t *offer)
{
	json_auto_t *peers = peek_daemon("peers", NULL);
	const json_t *members = json_object_get(peers, "peers");
	const json_t *member = wording_find_member(members, field_text(offer, "only_for"));
	struct phrase word;

	if (member)
		return wording_member_word(member, members);
	(void)snprintf(word.text, sizeof(word.text), "id/%.16s", field_text(offer, "only_for"));
	return word;
}

void invitations_print(const json_t *list)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(list, i, entry)
	{
		const uint64_t left = field_number(entry, "uses") - field_number(entry, "used");
		const char *person = field_text(entry, "person");

		if (field_text(entry, "only_for")[0]) {
			output_say("  %s  %s, sent to %s, from %s", field_text(entry, "id"),
				   field_text(entry, "role"), receiver_of(entry).text,
				   field_text(entry, "issuer"));
			continue;
		}
		output_say("  %s  %s%s%s, from %s, %s left, until %s", field_text(entry, "id"),
			   field_text(entry, "role"), person[0] ? ", for " : "", person,
			   field_text(entry, "issuer"), format_count(left, "use", "uses").text,
			   wording_time(field_number(entry, "expires_ms")).text);
	}
}

static void warn_of_absent_admins(const json_t *folder)
{
	const json_t *admin;
	size_t i;

	json_array_foreach(json_object_get(folder, "other_admins"), i, admin)
	{
		if (!field_flag(admin, "connected"))
			output_warn("the admin %s is not connected, and can admit computers to "
				    "\"%s\" until it learns of this",
				    field_text(admin, "name"), field_text(folder, "name"));
	}
}

static void print_folder(const json_t *folder)
{
	const json_t *list = json_object_get(folder, "invitations");

	output_say("%s: %s", field_text(folder, "name"),
		   format_count(json_array_size(list), "open invitation", "open invitations").text);
	invitations_print(list);
}

enum exits invitations_list(const json_t *folders)
{
	json_auto_t *results = json_array();
	json_t *name;
	size_t i;

	json_array_foreach(folders, i, name)
	{
		json_auto_t *folder = NULL;
		const enum exits x =
			client_once(true, "invitations", json_pack("{s:O}", "name", name), &folder);

		if (x)
			return x;
		if (!output_is_json())
			print_folder(folder);
		(void)json_array_append(results, folder);
	}
	output_set("folders", json_incref(results));
	return EXIT_DONE;
}

static enum exits request_cancel(const char *folder, const char *id, json_t **ret)
{
	return client_once(true, id ? "uninvite_one" : "uninvite",
			   json_pack("{s:s, s:s*}", "name", folder, "id", id), ret);
}

enum exits invitations_cancel_entry(const char *folder, const json_t *invitation)
{
	json_auto_t *answer = NULL;
	const char *id = field_text(invitation, "id");
	const enum exits x = request_cancel(folder, id, &answer);

	if (x)
		return x;
	if (!field_number(answer, "revoked")) {
		output_warn("the invitation %s has ended meanwhile. To see whether a computer has "
			    "used it, run: peerfs devices",
			    id);
		return EXIT_DONE;
	}
	output_say("cancelled the invitation %s to \"%s\"", id, folder);
	warn_of_absent_admins(answer);
	return EXIT_DONE;
}

static bool is_open(const json_t *invitation, const json_t *folder)
{
	const json_t *list = json_object_get(folder, "invitations");

	for (size_t i = 0; i < json_array_size(list); i++)
		if (field_is(json_array_get(list, i), "id", field_text(invitation, "id")))
			return true;
	return false;
}

/* An offer is an invitation too, but a user who cancels all does not think of it. */
static void name_withdrawn_offers(const char *name, const json_t *before, const json_t *after)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(before, "invitations"), i, entry)
	{
		if (!field_text(entry, "only_for")[0] || is_open(entry, after))
			continue;
		const struct phrase receiver = receiver_of(entry);

		output_say("cancelled the invitation to \"%s\" for %s. To send it again, run: "
			   "peerfs invite %s --to %s",
			   name, receiver.text, output_quote(name), output_quote(receiver.text));
	}
}

enum exits invitations_cancel(const json_t *folders, const char *id)
{
	uint64_t count = 0;
	const json_t *name;
	size_t i;

	json_array_foreach(folders, i, name)
	{
		json_auto_t *before = NULL, *folder = NULL;
		enum exits x =
			client_once(true, "invitations", json_pack("{s:O}", "name", name), &before);

		if (!x)
			x = request_cancel(json_string_value(name), id, &folder);
		if (x)
			return x;
		name_withdrawn_offers(json_string_value(name), before, folder);
		count += field_number(folder, "revoked");
		if (field_number(folder, "revoked"))
			warn_of_absent_admins(folder);
		if (id)
			continue;
		if (json_array_size(json_object_get(folder, "invitations")))
			output_warn(
				"\"%s\" still has open invitations, which only an admin can cancel",
				json_string_value(name));
	}
	if (id && !count)
		return client_fail(
			EXIT_NO_SUCH,
			"no open invitation has that ID. To see them, run: peerfs invite --list");
	output_say("%s %s", id ? "cancelled" : "revoked",
		   format_count(count, "invitation", "invitations").text);
	output_set("revoked", json_integer((json_int_t)count));
	return EXIT_DONE;
}
