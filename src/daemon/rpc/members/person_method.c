// SPDX-License-Identifier: MIT
/*
 * person_method.c - see person_method.h
 *
 * The methods that change a member take one device.  A command asks this method first, and then
 * calls them for each of the person's computers.
 */
#include "daemon/rpc/members/person_method.h"
#include "daemon/rpc/members/decide.h"
#include "daemon/rpc/people_status.h"
#include "daemon/rpc/tell.h"
#include "person/persons.h"

struct search {
	struct asked *a;
	const char *name;
	const struct mine *mine;
	json_t *doubts; /* from people_status_doubts() */
	json_t *computers; /* by ID */
	struct device_id named; /* the member that has the name; zeros if there is no single one */
};

static json_t *computer_of(const struct search *s, const struct membership_seat *seat)
{
	const struct mine_facts *facts = &s->mine->facts;
	char id[2 * sizeof(seat->device.b) + 1];

	ids_hex(BYTES_OF(seat->device.b), id);
	if (json_object_get(s->computers, id))
		return json_object_get(s->computers, id);
	const bool gets_offer = mine_describe(s->mine, &seat->device).standing == STANDING_MEMBER &&
				persons_gets_offer(facts, &seat->device, s->name);

	field_set(s->computers, id,
		  json_pack("{s:s, s:o, s:b, s:b, s:b, s:[], s:[], s:[], s:[], s:[]}", "device", id,
			    "name", tell_text(seat->name), "self",
			    device_equal(&seat->device, &facts->self), "former", true, "offered",
			    gets_offer, "folders", "unsure", "acceptable", "rejectable",
			    "doubtful"));
	return json_object_get(s->computers, id);
}

static void list_folder(json_t *computer, const char *list, const struct membership *folder)
{
	(void)json_array_append_new(json_object_get(computer, list), tell_text(folder->name));
}

static bool is_doubtful(const struct search *s, const json_t *computer, const char *folder)
{
	const json_t *doubts = json_object_get(s->doubts, folder);

	for (size_t k = 0; k < json_array_size(doubts); k++)
		if (field_is(json_array_get(doubts, k), "device", field_text(computer, "device")))
			return true;
	return false;
}

static void add_seat(const struct search *s, const struct membership *folder,
		     const struct membership_seat *seat)
{
	const enum persons_tie tie = persons_tie_of(&s->mine->facts, folder, seat, s->name);

	if (seat->is_key || tie == PERSONS_OTHER)
		return;
	json_t *computer = computer_of(s, seat);

	if (device_equal(&seat->device, &s->named))
		field_set_flag(computer, "is_named", true);
	if (seat->role != ROLE_NONE) {
		field_set_flag(computer, "former", false);
		list_folder(computer, tie == PERSONS_HERS ? "folders" : "unsure", folder);
	}
	if (tie != PERSONS_HERS)
		return;
	if (!seat->label.is_default && seat->label.person[0])
		tell_put(s->a->result, "person", seat->label.person);
	if (decide_is_due(s->a->d, folder->name, &seat->device, true))
		list_folder(computer, "acceptable", folder);
	if (decide_is_due(s->a->d, folder->name, &seat->device, false))
		list_folder(computer, "rejectable", folder);
	if (is_doubtful(s, computer, folder->name))
		list_folder(computer, "doubtful", folder);
}

/* This computer comes last, because a change of its own role may end its right to make others. */
static json_t *list_computers(json_t *by_id)
{
	json_t *list = json_array(), *computer, *self = nullptr;
	const char *id;

	json_object_foreach(by_id, id, computer)
	{
		if (field_flag(computer, "self"))
			self = computer;
		else
			(void)json_array_append(list, computer);
	}
	if (self)
		(void)json_array_append(list, self);
	return list;
}

static const char *meaning_of(enum decide_name device, bool is_person)
{
	if (device == DECIDE_MEMBER)
		return "device";
	if (device == DECIDE_FORMER_MEMBER)
		return "former_device";
	return is_person ? "person" : "nobody";
}

enum exits person_method_run(struct asked *a)
{
	const char *only = method_text(a, "folder");
	auto_view view = person_view_take(a->d);

	if (!view)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	json_auto_t *doubts = people_status_doubts(a->d, view), *computers = json_object();
	struct search s = {a, a->name, view->mine, doubts, computers, {{0}}};
	const enum decide_name device = decide_judge_name(a, only, a->name, &s.named);
	const struct mine_facts *facts = &view->mine->facts;

	a->result = json_pack("{s:o}", "person", tell_text(a->name));
	for (size_t i = 0; i < facts->folders_count; i++) {
		const struct membership *folder = &facts->folders[i];

		if (only && strcmp(folder->name, only) != 0)
			continue;
		for (size_t k = 0; k < folder->seats_count; k++)
			add_seat(&s, folder, &folder->seats[k]);
	}
	field_set_text(a->result, "meaning", meaning_of(device, json_object_size(computers) > 0));
	field_set(a->result, "computers", list_computers(computers));
	return EXIT_DONE;
}
