// SPDX-License-Identifier: MIT
/* people_methods.c - the control methods "label" and "approve" */
#include "codec/people_record.h"
#include "daemon/rpc/members/decide.h"
#include "daemon/rpc/members/person_method.h"
#include "daemon/rpc/offer_state.h"
#include "daemon/rpc/owner_status.h"
#include "daemon/rpc/paper_state.h"
#include "daemon/rpc/people_status.h"
#include "replica/members/roster_recovery.h"

/* Find the request's device, and begin the answer. */
static enum exits find_target(struct asked *a, bool or_former, struct device_id *ret)
{
	char id[2 * sizeof(ret->b) + 1];
	struct candidate target;
	const enum exits x = decide_find_member(a, or_former, &target);

	if (x)
		return x;
	*ret = target.member.device;
	ids_hex(BYTES_OF(ret->b), id);
	a->result =
		json_pack("{s:s, s:s, s:[]}", "name", target.member.name, "device", id, "folders");
	return EXIT_DONE;
}

static bool is_selected(const struct asked *a, const char *folder)
{
	return !method_text(a, "folder") || field_is(a->parameters, "folder", folder);
}

static void list_folder(struct asked *a, const char *folder)
{
	json_t *done = json_object_get(a->result, "folders");
	const char *last = json_string_value(json_array_get(done, json_array_size(done) - 1));

	if (!last || strcmp(last, folder) != 0)
		(void)json_array_append_new(done, json_string(folder));
}

/* Write a record, and list its folder in the answer. */
static enum exits write_record(struct asked *a, const char *folder,
			       const struct people_record *record)
{
	struct event ev = {.kind = EV_INVITE, .invite.record = record};
	struct folder_id id;
	const enum exits x = folders_step(a->d, folder, &ev, &id, &a->say);

	if (!x)
		list_folder(a, folder);
	return x;
}

static bool has_written(const struct asked *a)
{
	return json_array_size(json_object_get(a->result, "folders")) > 0;
}

static bool is_member(const struct folder *f, const struct device_id *device)
{
	host_lock(f->host);
	const enum role role = node_role(host_node(f->host), device);

	host_unlock(f->host);
	return role != ROLE_NONE;
}

static enum exits on_label(struct asked *a)
{
	struct people_record label = {.action = PEOPLE_LABEL};
	const char *person = method_text(a, "person");
	struct folder *f;

	if (!person || (person[0] && !member_name_ok(bytes_text(person))))
		return method_lacks(a, "person");
	memcpy(label.person, person, strlen(person) + 1);
	enum exits x = find_target(a, false, &label.device);

	if (x)
		return x;
	json_t *failures = json_array();

	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); loop_put(a->d->loop, f), i++) {
		if (!is_selected(a, f->name) || !is_member(f, &label.device))
			continue;
		x = write_record(a, f->name, &label);
		if (x)
			(void)json_array_append_new(failures, json_string(a->say.text));
	}
	field_set(a->result, "failed", failures);
	field_set_text(a->result, "person", person);
	return has_written(a) ? EXIT_DONE : x;
}

static bool is_admin_of(struct daemon *d, const char *folder)
{
	struct folder *f = loop_get(d->loop, folder);

	if (!f)
		return false;
	host_lock(f->host);
	const enum role role = node_role(host_node(f->host), &d->device.pub);

	host_unlock(f->host);
	loop_put(d->loop, f);
	return role == ROLE_ADMIN;
}

/* Only an admin can write an approval.  Another member stops counting the revocation itself. */
static enum exits disregard(struct asked *a, const char *folder, const struct hash *revocation)
{
	enum err e = offer_state_put(OFFERS_DISREGARDED, revocation->b, bytes_text(""));

	if (!e)
		e = offer_state_save();
	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot save that in %s: %s",
				      a->d->paths.data, err_text(e));
	list_folder(a, folder);
	return EXIT_DONE;
}

static enum exits approve_in(struct asked *a, const char *folder, const json_t *doubts)
{
	struct people_record approval = {.action = PEOPLE_APPROVE};
	json_t *roles = json_object_get(a->result, "roles");
	const json_t *doubt;
	size_t i;

	json_array_foreach(doubts, i, doubt)
	{
		if (!field_is(doubt, "device", field_text(a->result, "device")) ||
		    !ids_unhex(field_text(doubt, "record"), approval.approved.b,
			       sizeof(approval.approved.b)))
			continue;
		const bool is_local =
			field_is(doubt, "why", "revoked_elsewhere") && !is_admin_of(a->d, folder);
		const enum exits x = is_local ? disregard(a, folder, &approval.approved)
					      : write_record(a, folder, &approval);

		if (x)
			return x;
		if (field_is(doubt, "why", "key_removed"))
			field_set_text(roles, folder, field_text(doubt, "present_role"));
		else if (!field_is(doubt, "role", field_text(doubt, "present_role")) &&
			 json_object_get(doubt, "role"))
			field_set_text(roles, folder, field_text(doubt, "role"));
	}
	return EXIT_DONE;
}

/* Record that the words of a doubtful owner key are in the right hands. */
static enum exits confirm_owner_key(struct asked *a, const struct device_id *key)
{
	struct people_record approval = {.action = PEOPLE_APPROVE};
	enum exits x = EXIT_DONE;
	struct folder *f;

	for (uint32_t i = 0; !x && (f = loop_at(a->d->loop, i)); loop_put(a->d->loop, f), i++) {
		if (!is_selected(a, f->name))
			continue;
		/* Each removed maker needs a record. */
		for (uint32_t k = 0; !x && k < MEMBERS_MAX; k++) {
			if (!owner_status_find_doubt(f, key, &approval.approved))
				break;
			x = write_record(a, f->name, &approval);
			field_set_flag(a->result, "owner_key", true);
		}
	}
	const struct paper paper = paper_state_get(&a->d->paths);

	/* If it is the user's paper, new folders get it again.  A failure only leaves that off. */
	if (!x && paper.is_received && device_equal(&paper.key, key))
		(void)!paper_state_choose(&a->d->paths, key);
	return x;
}

/* Record that this computer's user stays in a folder, on another computer. */
static enum exits name_heir(struct asked *a, const struct device_id *heir)
{
	struct people_record approval = {.action = PEOPLE_APPROVE};
	const char *folder = method_text(a, "folder");

	if (!folder)
		return method_lacks(a, "folder");
	roster_recovery_name_heir(&a->d->device.pub, heir, &approval.approved);
	return write_record(a, folder, &approval);
}

static enum exits on_approve(struct asked *a)
{
	struct device_id device;
	enum exits x = find_target(a, true, &device);

	if (!x && field_flag(a->parameters, "heir"))
		return name_heir(a, &device);
	if (!x)
		x = confirm_owner_key(a, &device);
	if (x)
		return x;
	auto_view view = person_view_take(a->d);
	json_auto_t *by_folder = people_status_doubts(a->d, view);
	const json_t *doubts;
	const char *folder;

	field_set(a->result, "roles", json_object());
	json_object_foreach(by_folder, folder, doubts)
	{
		x = is_selected(a, folder) ? approve_in(a, folder, doubts) : EXIT_DONE;
		if (x)
			return x;
	}
	person_view_refresh(a->d);
	if (has_written(a))
		return EXIT_DONE;
	return folders_failed(&a->say, EXIT_FALSE,
			      "there is no warning about the membership of \"%s\" on this "
			      "computer. To see the warnings, run on an admin: peerfs status",
			      field_text(a->result, "name"));
}

const struct method people_methods[] = {
	{"label", NAMES_SKIPPED | AT_ONCE, on_label, KEEPS_DATA},
	{"person", WITH_NAME | AT_ONCE, person_method_run, KEEPS_DATA},
	{"approve", NAMES_SKIPPED | AT_ONCE, on_approve, KEEPS_DATA},
	{0},
};
