// SPDX-License-Identifier: MIT
/*
 * person.c - label devices, and revoke all devices of a person
 *
 * Labels belong to one folder, but a leaver's device may lack one in another.  It is revoked there
 * too if the label's author is an admin of that folder.  Otherwise it is only named, because a
 * label must not give one folder's admin power over another folder.
 *
 * A recovery key outlives the device that made it, so the person's former devices matter too.
 */
#include "cli/members/invite/person.h"
#include "cli/client/client.h"
#include "cli/client/request.h"
#include "cli/members/invite/invitations.h"
#include "cli/members/offering.h"
#include "cli/status/show.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "codec/member.h"
#include "os/field.h"
#include "person/persons.h"

enum exits person_check_name(const char *name)
{
	if (member_name_ok(bytes_text(name)))
		return EXIT_DONE;
	return client_fail(
		EXIT_USAGE,
		"invalid name of a person: use 1 to %d bytes, without slashes or control "
		"characters",
		MEMBER_NAME_MAX);
}

static void print_label(const json_t *answer)
{
	const char *person = field_text(answer, "person");
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		output_say("%s %s%s in \"%s\"", field_text(answer, "name"),
			   person[0] ? "belongs to " : "has no label", person,
			   json_string_value(folder));
	}
}

enum exits person_label(const char *device, const char *person, const char *folder)
{
	enum exits x = person[0] ? person_check_name(person) : EXIT_DONE;
	json_auto_t *answer = NULL;
	const json_t *failure;
	size_t i;

	if (x)
		return x;
	x = client_once(
		false, "label",
		json_pack("{s:s, s:s, s:s*}", "device", device, "person", person, "folder", folder),
		&answer);
	if (x)
		return x;
	request_print(answer, print_label);
	json_array_foreach(json_object_get(answer, "failed"), i, failure)
	{
		x = client_fail(EXIT_PARTLY, "%s", json_string_value(failure));
	}
	return x;
}

/* ---- revoke --person ---- */

struct plan {
	const struct person_removal *how;
	json_t *members; /* of all folders, from "peers" */
	json_t *targets; /* the members to revoke */
	json_t *invitations; /* each with its "folder" */
	json_t *keys; /* the recovery keys that the person's former devices made */
};

struct device_word {
	char text[sizeof("id/") + 2 * sizeof(struct device_id)];
};

/* No device can take this as its name. */
static struct device_word word_for(const json_t *member)
{
	struct device_word word;

	(void)snprintf(word.text, sizeof(word.text), "id/%.64s", field_text(member, "device"));
	return word;
}

static bool is_for_person(const struct plan *p, const json_t *entry)
{
	return people_record_is_same_person(field_text(entry, "person"), p->how->person);
}

static bool is_admin(const struct plan *p, const char *device, const char *folder)
{
	const json_t *member;
	size_t i;

	json_array_foreach(p->members, i, member)
	{
		if (field_is(member, "device", device) && field_is(member, "folder", folder))
			return field_is(member, "role", "admin");
	}
	return false;
}

static bool is_in_scope(const struct plan *p, const json_t *member)
{
	return !p->how->folder || field_is(member, "folder", p->how->folder);
}

static enum persons_tie owner_of(const struct plan *p, const json_t *member)
{
	struct persons_labels labels = {.is_named_here = is_for_person(p, member)};
	const json_t *other;
	size_t i;

	labels.has_other_name_here = !labels.is_named_here && wording_person(member)[0];
	json_array_foreach(p->members, i, other)
	{
		if (other == member || !is_for_person(p, other) ||
		    !field_is(other, "device", field_text(member, "device")))
			continue;
		labels.is_named_elsewhere = true;
		labels.is_named_by_admin |=
			is_admin(p, field_text(other, "labelled_by"), field_text(member, "folder"));
	}
	return persons_judge(labels);
}

static enum exits plan_invitations(struct plan *p, const char *folder)
{
	json_auto_t *answer = NULL;
	const enum exits x =
		client_once(false, "invitations", json_pack("{s:s}", "name", folder), &answer);
	json_t *invitation;
	size_t i;

	json_array_foreach(json_object_get(answer, "invitations"), i, invitation)
	{
		field_set_text(invitation, "folder", folder);
		if (is_for_person(p, invitation))
			(void)json_array_append(p->invitations, invitation);
	}
	return x;
}

/* A device that has left by itself is not removed for good: it can still be revoked. */
static bool is_removed(const json_t *member)
{
	return field_is(member, "role", "none") && !field_flag(member, "left");
}

/* A key is revoked only after a question, so an unsure owner is reason enough to name it. */
static void plan_keys(struct plan *p, const json_t *former)
{
	json_t *key;
	size_t i;

	if (owner_of(p, former) == PERSONS_OTHER)
		return;
	json_array_foreach(p->members, i, key)
	{
		if (field_is(key, "folder", field_text(former, "folder")) &&
		    field_is(key, "made_by", field_text(former, "device")))
			(void)json_array_append(p->keys, key);
	}
}

static enum exits make_plan(struct plan *p)
{
	bool is_known = false;
	json_t *member;
	size_t i;

	json_array_foreach(p->members, i, member)
	{
		const char *folder = field_text(member, "folder");

		if (!is_in_scope(p, member))
			continue;
		if (is_removed(member)) {
			plan_keys(p, member);
			continue;
		}
		const enum exits x =
			field_flag(member, "self") ? plan_invitations(p, folder) : EXIT_DONE;
		const enum persons_tie owner = owner_of(p, member);

		if (x)
			return x;
		is_known |= owner != PERSONS_OTHER;
		if (owner == PERSONS_HERS)
			(void)json_array_append(p->targets, member);
	}
	if (is_known || json_array_size(p->invitations) || json_array_size(p->keys))
		return EXIT_DONE;
	return client_fail(EXIT_NO_SUCH,
			   "no member or invitation belongs to \"%s\". To list the members, run: "
			   "peerfs devices",
			   p->how->person);
}

static bool confirm_plan(const struct plan *p)
{
	const json_t *member;
	size_t i;

	json_array_foreach(p->targets, i, member)
	{
		output_escaped(stderr, bytes_text(field_text(member, "name")));
		(void)fprintf(stderr, " (%.16s) in \"%s\"\n", field_text(member, "device"),
			      field_text(member, "folder"));
		p->how->warn(word_for(member).text, field_text(member, "folder"));
	}
	return confirm("Revoke the computers and invitations of \"%s\"?", p->how->person);
}

static enum exits revoke_member(const struct plan *p, const json_t *member, json_t *results,
				json_t *leftovers)
{
	json_auto_t *answer = NULL;
	const enum exits x =
		client_once(false, "revoke",
			    json_pack("{s:s, s:s, s:b}", "device", word_for(member).text, "folder",
				      field_text(member, "folder"), "force", p->how->force),
			    &answer);

	if (x)
		return x;
	if (!output_is_json())
		show_membership_change(answer);
	(void)json_array_append(results, answer);
	leftovers_collect(leftovers, answer);
	return EXIT_DONE;
}

/* results has an entry for each device and folder. */
static void name_offers(const json_t *offers, const json_t *results)
{
	json_auto_t *seen = json_object();
	const json_t *revoked;
	size_t i;

	json_array_foreach(results, i, revoked)
	{
		if (!field_flag(seen, field_text(revoked, "device")))
			leftovers_name_offers(offers, revoked);
		field_set_flag(seen, field_text(revoked, "device"), true);
	}
}

/* A failure does not stop the other steps.  The invitations go first, so that no device follows. */
static enum exits run_plan(const struct plan *p)
{
	json_auto_t *results = json_array(), *leftovers = json_object();
	json_auto_t *offers = p->how->folder ? NULL : leftovers_list_offers();
	enum exits failure = EXIT_DONE;
	bool has_changed = false;
	const json_t *entry;
	size_t i;

	json_array_foreach(p->invitations, i, entry)
	{
		const enum exits x = invitations_cancel_entry(field_text(entry, "folder"), entry);

		has_changed |= !x;
		failure = x ? x : failure;
	}
	json_array_foreach(p->targets, i, entry)
	{
		const enum exits x = revoke_member(p, entry, results, leftovers);

		has_changed |= !x;
		failure = x ? x : failure;
	}
	name_offers(offers, results);
	output_set_text("person", p->how->person);
	output_set("devices", json_incref(results));
	output_set("recovery_keys", json_incref(p->keys));
	json_array_foreach(p->keys, i, entry)
	{
		if (!leftovers_settle_key(field_text(entry, "folder"), entry, p->how->leftovers))
			failure = EXIT_PARTLY;
	}
	if (leftovers_settle(leftovers, p->how->leftovers))
		return EXIT_PARTLY;
	return failure && has_changed ? EXIT_PARTLY : failure;
}

/* Name the person's devices that are still members.  One may have joined during the question. */
static enum exits check_result(const struct plan *p)
{
	json_auto_t *peers = NULL;
	enum exits x = client_once(false, "peers", NULL, &peers);
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(peers, "peers"), i, member)
	{
		const char *folder = field_text(member, "folder");

		if (!is_in_scope(p, member) || field_is(member, "role", "none") ||
		    owner_of(p, member) == PERSONS_OTHER)
			continue;
		x = client_fail(
			EXIT_PARTLY,
			"%s is still a member of \"%s\". If it belongs to %s, run on an admin "
			"of that folder: peerfs revoke id/%.16s %s",
			field_text(member, "name"), folder, p->how->person,
			field_text(member, "device"), output_quote(folder));
	}
	return x;
}

/* The person may have used any member whose person is unknown, except the user's own computers. */
static bool is_unlabelled(const struct plan *p, const json_t *member, const json_t *own)
{
	if (!is_in_scope(p, member) || field_is(member, "role", "none"))
		return false;
	if (field_flag(member, "self") || offering_lists(own, field_text(member, "device")))
		return false;
	if (field_flag(member, "sheet")) /* Those of the person's devices are named anyway. */
		return false;
	return !wording_person(member)[0] && owner_of(p, member) == PERSONS_OTHER;
}

static void name_unlabelled(const struct plan *p)
{
	json_auto_t *own = offering_own_computers(), *seen = json_object(),
		    *names = json_string("");
	json_t *unlabelled = json_array(), *member;
	size_t i;

	json_array_foreach(p->members, i, member)
	{
		if (!is_unlabelled(p, member, own))
			continue;
		(void)json_array_append(unlabelled, member);
		if (!field_flag(seen, field_text(member, "device")))
			wording_append(names, "%s%s", json_object_size(seen) ? ", " : "",
				       wording_member_word(member, p->members).text);
		field_set_flag(seen, field_text(member, "device"), true);
	}
	output_set("unlabelled", unlabelled);
	if (json_string_length(names))
		output_warn(
			"these members stay, and their person is unknown: %s. If one belongs to "
			"%s, run: peerfs revoke DEVICE",
			json_string_value(names), p->how->person);
}

enum exits person_revoke(const struct person_removal *how)
{
	json_auto_t *peers = NULL, *targets = json_array(), *invitations = json_array();
	json_auto_t *keys = json_array();
	enum exits x = person_check_name(how->person);

	if (x)
		return x;
	x = client_once(false, "peers", NULL, &peers);
	if (x)
		return x;
	struct plan plan = {how, json_object_get(peers, "peers"), targets, invitations, keys};

	x = make_plan(&plan);
	if (x)
		return x;
	if (how->warn && !confirm_plan(&plan))
		return client_fail(EXIT_FAILED, "cancelled; nothing was changed");
	x = run_plan(&plan);
	const enum exits checked = check_result(&plan);

	name_unlabelled(&plan);
	return x ? x : checked;
}
