// SPDX-License-Identifier: MIT
/* own_folders.c - let the user choose which existing folders their new computer gets */
#include "cli/members/invite/own_folders.h"
#include "base/bytes.h"
#include "cli/client/peek.h"
#include "cli/members/offering.h"
#include "cli/term/audience.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "codec/pairing.h"
#include "os/field.h"
#include <stdlib.h>

static bool has_name(const json_t *names, const char *name)
{
	for (size_t k = 0; k < json_array_size(names); k++)
		if (strcmp(json_string_value(json_array_get(names, k)), name) == 0)
			return true;
	return false;
}

/* A restored backup can bring back the folder of a guest whose work has all crossed. */
static bool is_leftover(const json_t *folder)
{
	return field_flag(folder, "guest_drained");
}

json_t *own_folders_propose(const json_t *except)
{
	json_auto_t *status = peek_status();
	json_t *list = json_array(), *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *proposal = field_text(folder, "for_own_computer");

		if (strcmp(proposal, "not_admin") == 0 ||
		    field_flag(json_object_get(folder, "bucket"), "read_only"))
			continue;
		if (is_leftover(folder))
			continue;
		if (has_name(except, field_text(folder, "name")) ||
		    json_array_size(list) == OFFERS_MAX)
			continue;
		(void)json_array_append_new(list, json_pack("{s:s, s:s, s:b}", "name",
							    field_text(folder, "name"), "proposal",
							    proposal, "chosen",
							    strcmp(proposal, "included") == 0));
	}
	return list;
}

static const char *remark_on(const json_t *folder)
{
	if (field_is(folder, "proposal", "other_people"))
		return "; it has other people";
	if (field_is(folder, "proposal", "shared_computer"))
		return "; it was created on another computer";
	return "";
}

void own_folders_show(const json_t *list, const char *verb, FILE *to)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(list, i, folder)
	{
		(void)fprintf(to, "%3zu  \"", i + 1);
		output_escaped(to, bytes_text(field_text(folder, "name")));
		(void)fprintf(to, "\" is %s%s\n", field_flag(folder, "chosen") ? verb : "left out",
			      remark_on(folder));
	}
}

bool own_folders_toggle(json_t *list, const char *line)
{
	char *end;
	const unsigned long number = strtoul(line, &end, 10);
	json_t *folder = number ? json_array_get(list, number - 1) : NULL;

	if (!folder || end[strspn(end, " \t\r\n")])
		return false;
	field_set_flag(folder, "chosen", !field_flag(folder, "chosen"));
	return true;
}

json_t *own_folders_chosen(const json_t *list)
{
	json_t *names = json_array(), *folder;
	size_t i;

	json_array_foreach(list, i, folder)
	{
		if (field_flag(folder, "chosen"))
			(void)json_array_append(names, json_object_get(folder, "name"));
	}
	return names;
}

static bool is_missed(const json_t *folder, const json_t *peers, const char *id)
{
	if (!field_is(folder, "for_own_computer", "included") ||
	    json_object_get(folder, "guest_of"))
		return false;
	if (field_flag(json_object_get(folder, "bucket"), "read_only"))
		return false;
	if (is_leftover(folder))
		return false;
	for (size_t i = 0; i < json_array_size(peers); i++) {
		const json_t *member = json_array_get(peers, i);

		if (field_is(member, "device", id) &&
		    field_is(member, "folder", field_text(folder, "name")) &&
		    !field_is(member, "role", "none"))
			return false;
	}
	return !offering_lists(json_object_get(folder, "offers_sent"), id);
}

enum exits own_folders_offer_missed(json_t *computer)
{
	if (audience_find() != AUDIENCE_TERMINAL)
		return EXIT_DONE;
	json_auto_t *status = peek_status(), *peers = peek_daemon("peers", nullptr);
	json_auto_t *missed = json_array(), *computers = json_pack("[O]", computer);
	const json_t *folders = json_object_get(status, "folders");

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);

		if (!is_missed(folder, json_object_get(peers, "peers"),
			       field_text(computer, "device")))
			continue;
		if (!json_array_size(missed))
			output_say("It does not have these folders of yours:");
		output_say("  %s", field_text(folder, "name"));
		(void)json_array_append(missed, json_object_get(folder, "name"));
	}
	if (!json_array_size(missed))
		return EXIT_DONE;
	output_flush();
	if (!confirm_ask(CONFIRM_NO_DEFAULT, "Invite \"%s\" to them?",
			 field_text(computer, "name")))
		return EXIT_DONE;
	return offering_send_all(missed, computers);
}
