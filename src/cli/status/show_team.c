// SPDX-License-Identifier: MIT
/* show_team.c - see show_team.h */
#include "cli/status/show_team.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include "person/team.h"

struct handover {
	json_t *problems;
	const json_t *folder, *team;
	const char *name, *model, *creator;
	char creator_id[sizeof("id/") + 16];
};

static void add_unoffered(const struct handover *h)
{
	const char *mount = field_text(h->folder, "mount");

	/* The command that adopts the files makes the offers when it has finished. */
	if (!field_flag(h->team, "created_here") ||
	    json_array_size(json_object_get(h->folder, "adoptions")))
		return;
	json_t *p = problem_add(h->problems, PROBLEM_TEAM_HANDOVER,
				"the team of \"%s\" is not invited yet", h->model);

	problem_fix(p, "To invite it, run", "peerfs create %s %s --like %s", output_quote(h->name),
		    mount[0] ? output_quote(mount) : "DIR", output_quote(h->model));
}

static void add_awaited_admin(const struct handover *h)
{
	json_t *p = problem_add(h->problems, PROBLEM_TEAM_HANDOVER,
				"no admin of \"%s\" has joined yet, so only %s can manage it",
				h->model, h->creator);

	problem_explain(p,
			"When one has joined, %s gets its role in \"%s\", and the team becomes the "
			"owner. Both computers must be on.",
			h->creator, h->model);
	problem_fix(p, "Run on an admin of that folder", "peerfs join --offer %s",
		    output_quote(h->name));
}

static void add_role(const struct handover *h)
{
	const char *role = field_text(h->team, "creator_role");
	json_t *p = problem_add(h->problems, PROBLEM_TEAM_HANDOVER,
				"%s is still an admin, but is %s of \"%s\"", h->creator,
				wording_role(role), h->model);

	problem_explain(
		p,
		"An admin of \"%s\" changes that when it has accepted this folder, and runs "
		"peerfs 0.11.0 or later. A computer that has taken the folder unasked waits "
		"for a second admin.",
		h->model);
	problem_fix(p, "To do it by hand, run on that admin", "peerfs role %s %s %s", h->creator_id,
		    role, output_quote(h->name));
}

static void add_leaver(const struct handover *h)
{
	json_t *p =
		problem_add(h->problems, PROBLEM_TEAM_HANDOVER,
			    "%s has left \"%s\", but is still an admin here", h->creator, h->model);

	fix_offer(p, "To remove it, run on an admin", FIX_REVOKE, h->creator_id, h->name);
}

static void add_other_owner(const struct handover *h)
{
	json_t *p = problem_add(h->problems, PROBLEM_TEAM_HANDOVER,
				"%s has made the owner key, so the team of \"%s\" is not the owner",
				h->creator, h->model);

	fix_offer(p, "To replace that key, run on an admin", FIX_REPLACE_OWNER_KEY, h->name);
}

static void add_owner(const struct handover *h)
{
	json_t *p = problem_add(h->problems, PROBLEM_TEAM_HANDOVER,
				"the owner key of \"%s\" is not the owner here yet", h->model);

	problem_explain(p, "The longest-serving admin installs it when it is on, if it is an admin "
			   "of both folders and runs peerfs 0.11.0 or later.");
	problem_fix(p, "For a separate key instead, run on that admin",
		    "peerfs recovery --print --owner %s", output_quote(h->name));
}

void show_team_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *team = json_object_get(folder, "team");
	const json_t *creator = json_object_get(team, "creator");
	struct handover h = {problems,
			     folder,
			     team,
			     field_text(folder, "name"),
			     field_text(team, "like"),
			     field_text(creator, "name"),
			     ""};

	(void)snprintf(h.creator_id, sizeof(h.creator_id), "id/%.16s",
		       field_text(creator, "device"));
	switch (team_step_parse(field_text(team, "step"))) {
	case TEAM_STEP_OFFER:
		add_unoffered(&h);
		break;
	case TEAM_STEP_AWAIT_ADMIN:
		add_awaited_admin(&h);
		break;
	case TEAM_STEP_TAKE_OVER:
		/* An admin on an older release never takes over, and changes the role by hand. */
		if (field_is(creator, "role", "admin") && !field_is(team, "creator_role", "admin"))
			add_role(&h);
		break;
	case TEAM_STEP_SET_ROLE:
		add_role(&h);
		break;
	case TEAM_STEP_REMOVE_CREATOR:
		add_leaver(&h);
		break;
	case TEAM_STEP_REPLACE_OWNER:
		add_other_owner(&h);
		break;
	case TEAM_STEP_SET_OWNER:
		add_owner(&h);
		break;
	case TEAM_STEP_FINISH:
	case TEAM_STEP_NONE:
	case TEAM_STEPS:
		break;
	}
}
