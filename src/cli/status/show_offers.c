// SPDX-License-Identifier: MIT
/* show_offers.c - offers of folders in "status" */
#include "cli/status/show_offers.h"
#include "base/format.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"

#define SHOWN_MAX 5 /* so that a member cannot bury the problems under its offers */

json_t *show_offers_describe(const json_t *offer)
{
	json_t *text = json_sprintf("%s invites you to the folder \"%s\"",
				    field_text(offer, "from"), field_text(offer, "folder"));

	if (field_number(offer, "size"))
		wording_append(text, " (%s)", format_bytes(field_number(offer, "size")).text);
	return text;
}

static void add_received(json_t *problems, const json_t *offer, size_t hidden)
{
	const bool needs_sender =
		!field_flag(offer, "connected") && field_is(offer, "role", "admin");
	json_auto_t *text = show_offers_describe(offer), *detail = json_string("");
	json_t *p = problem_add(problems, PROBLEM_OFFER, "%s", text ? json_string_value(text) : "");

	if (field_text(offer, "like")[0])
		wording_append(detail, " It is for the team of \"%s\".", field_text(offer, "like"));
	else if (!field_flag(offer, "own")) /* A member can take any name. */
		wording_append(detail, " The sender is not one of your own computers.");
	if (field_text(offer, "obstacle")[0])
		wording_append(detail, " It was not kept automatically: %s.",
			       field_text(offer, "obstacle"));
	if (needs_sender)
		wording_append(detail, " You can accept it when the sender is connected.");
	else if (!field_flag(offer, "connected"))
		wording_append(detail,
			       " The sender or another admin of that folder must be running.");
	if (hidden)
		wording_append(
			detail, " %s not shown.",
			format_count(hidden, "more invitation is", "more invitations are").text);
	if (json_string_length(detail))
		problem_explain(p, "%s", json_string_value(detail) + 1);
	if (!needs_sender)
		fix_offer(p, "To accept it", FIX_ACCEPT_OFFER, field_text(offer, "id"));
	fix_offer(p, "To decline it", FIX_DECLINE_OFFER, field_text(offer, "id"));
}

void show_offers_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *received = json_object_get(folder, "offers");
	const size_t count = json_array_size(received), shown = MIN(count, (size_t)SHOWN_MAX);

	for (size_t i = 0; i < shown; i++)
		add_received(problems, json_array_get(received, i),
			     i + 1 == shown ? count - shown : 0);
}
