// SPDX-License-Identifier: MIT
/* team_plan.c - see team_plan.h */
#include "cli/members/plan/team_plan.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/status/show_dates.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "os/field.h"
#include "person/team.h"

enum exits team_plan_propose(const char *model, json_t **ret)
{
	struct located located;
	const char *name = locate_folder(model, &located) ? located.name : model;
	const enum exits x =
		client_once(true, "team", json_pack("{s:o}", "name", output_text(name)), ret);

	if (x)
		return x;
	json_auto_t *folder = peek_folder(name);
	const char *original = field_text(folder, "guest_of");

	if (!original[0])
		return EXIT_DONE;
	return client_fail(
		EXIT_USAGE,
		"cannot create a folder like \"%s\": that is a guest's. For the team, use "
		"--like %s",
		name, output_quote(original));
}

json_t *team_plan_describe(const json_t *computer)
{
	const char *person = field_text(computer, "person");
	json_t *text = output_text(field_text(computer, "name"));

	if (person[0])
		wording_append(text, " (%s)", person);
	wording_append(text, ", as %s", field_text(computer, "role"));
	/* Any other keeper decides about its full copy when it joins. */
	if (field_flag(computer, "keeper") && field_is(computer, "role", "helper"))
		wording_append(text, " with a full copy");
	if (field_number(computer, "until_ms"))
		wording_append(text, ", until %s",
			       show_dates_format(field_number(computer, "until_ms")).text);
	return text;
}

const char *team_plan_explain(const json_t *computer)
{
	return field_is(computer, "why", "ended") ? "its last day has passed"
						  : "it was revoked in another folder";
}

enum exits team_plan_announce(const json_t *team, const char *folder)
{
	const char *model = field_text(team, "like");

	if (!client_once(false, "team_announce",
			 json_pack("{s:s, s:s}", "name", folder, "like", model), NULL))
		return EXIT_DONE;
	return client_fail(EXIT_PARTLY,
			   "\"%s\" was created, but the team was not invited. To start again, run: "
			   "peerfs leave %s",
			   folder, output_quote(folder));
}

bool team_plan_is_unoffered(const char *folder)
{
	json_auto_t *status = peek_folder(folder);
	const json_t *team = json_object_get(status, "team");

	return field_flag(team, "created_here") &&
	       team_step_parse(field_text(team, "step")) == TEAM_STEP_OFFER;
}

static void report_offers(const char *folder, const json_t *team)
{
	const json_t *computer;
	size_t i;

	json_array_foreach(json_object_get(team, "computers"), i, computer)
	{
		json_auto_t *text = team_plan_describe(computer);

		output_say("invited to \"%s\": %s", folder, text ? json_string_value(text) : "");
	}
	json_array_foreach(json_object_get(team, "left_out"), i, computer)
	{
		output_warn("\"%s\" was not shared with %s: %s", folder,
			    field_text(computer, "name"), team_plan_explain(computer));
	}
	if (!field_is(team, "role", "admin"))
		output_say("you are its admin until an admin of \"%s\" accepts it. Leave this "
			   "computer on for that. You then become %s.",
			   field_text(team, "like"), wording_role(field_text(team, "role")));
	else if (field_text(team, "owner_key")[0])
		output_say("its owner key is %s, as in \"%s\"", field_text(team, "owner_key"),
			   field_text(team, "like"));
}

enum exits team_plan_offer(const char *folder)
{
	json_auto_t *status = peek_folder(folder), *team = NULL;
	const char *model = field_text(json_object_get(status, "team"), "like");
	enum exits x = client_once(false, "team_offer", json_pack("{s:s}", "name", folder), NULL);

	if (!x)
		x = client_once(false, "team", json_pack("{s:s}", "name", model), &team);
	if (x)
		return client_fail(EXIT_PARTLY,
				   "\"%s\" was not shared with the whole team. To finish, run the "
				   "same command again.",
				   folder);
	report_offers(folder, team);
	output_set("team", json_incref(team));
	return EXIT_DONE;
}
