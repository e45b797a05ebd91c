// SPDX-License-Identifier: MIT
/* doubts.c - members that an admin should revoke or approve */
#include "cli/status/doubts.h"
#include "base/bytes.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"

static const char *describe_invitation(const json_t *doubt)
{
	if (field_is(doubt, "why", "used_up"))
		return "that was used too often";
	if (field_is(doubt, "why", "revoked"))
		return "from before its revocation";
	if (field_is(doubt, "why", "cancelled"))
		return "that was cancelled";
	if (field_is(doubt, "why", "role_exceeded"))
		return "for a lower role";
	return "that was no longer valid";
}

struct doubt {
	const json_t *json;
	const json_t *facts, *members; /* of the folder */
	const char *folder, *name, *by;
	char id[32]; /* The device chooses its name, and could make it ambiguous. */
};

static void offer_to_keep(json_t *p, const struct doubt *d)
{
	fix_offer(p, "To remove it", FIX_REVOKE, d->id, d->folder);
	fix_offer(p, "To keep it", FIX_APPROVE, d->id, d->folder);
}

static void offer_to_repeat(json_t *p, const struct doubt *d)
{
	const char *present = field_text(d->json, "present_role");

	if (strcmp(present, "none") == 0 || strcmp(present, "helper") == 0)
		fix_offer(p, "To keep it out", FIX_REVOKE, d->id, d->folder);
	else
		fix_offer(p, "To leave its role as it is", FIX_KEEP_ROLE, d->id, present,
			  d->folder);
	fix_offer(p, "If you trust it, give it that role", FIX_REPEAT_GRANT, d->id, d->folder);
}

static void add_join(json_t *problems, const struct doubt *d)
{
	json_t *p = problem_add(problems, PROBLEM_DOUBTFUL_JOIN, "%s joined with an invitation %s",
				d->name, describe_invitation(d->json));

	if (!field_is(d->json, "why", "role_exceeded"))
		problem_explain(p, "The admin that admitted it had not heard of that yet.");
	offer_to_keep(p, d);
}

bool doubts_is_revoked(const json_t *folder, const json_t *member)
{
	const json_t *doubt;
	size_t i;

	json_array_foreach(json_object_get(folder, "doubtful_members"), i, doubt)
	{
		if (field_is(doubt, "why", "revoked_elsewhere") &&
		    field_is(doubt, "device", field_text(member, "device")))
			return true;
	}
	return false;
}

static const json_t *find_trusted_admin(const struct doubt *d)
{
	const json_t *member;
	size_t i;

	json_array_foreach(d->members, i, member)
	{
		if (field_is(member, "role", "admin") && !doubts_is_revoked(d->facts, member))
			return member;
	}
	return NULL;
}

static void advise_new_folder(json_t *p, const struct doubt *d)
{
	problem_explain(p,
			"It still gets all changes. Nobody can revoke it, because the folder has "
			"no other admin and no recovery paper.");
	if (field_is(d->facts, "role", "helper")) { /* It cannot read the files. */
		fix_offer(p, "When a member has moved the files into a new folder, run",
			  FIX_LEAVE_BY_FORCE, d->folder);
		return;
	}
	problem_fix(p, "To leave the folder and keep its files, but not their history",
		    "peerfs leave --keep-files --force %s", output_quote(d->folder));
	problem_fix(p, "Then make a new folder of them", "peerfs create %s %s --adopt",
		    output_quote(d->folder),
		    field_text(d->facts, "last_mount")[0]
			    ? output_quote(field_text(d->facts, "last_mount"))
			    : "DIR");
}

/* Say how a member that is no admin gets rid of a device. */
static void advise_removal(json_t *p, const struct doubt *d)
{
	const json_t *admin = find_trusted_admin(d);
	char label[160];

	if (admin) {
		(void)snprintf(label, sizeof(label), "To remove it, run on %s",
			       wording_member(admin));
		problem_explain(p, "It still gets all changes.");
		problem_fix(p, label, "peerfs revoke %s %s", d->id, output_quote(d->folder));
		return;
	}
	if (!field_flag(d->facts, "recovery_key")) {
		advise_new_folder(p, d);
		return;
	}
	problem_explain(p, "It still gets all changes, and no other computer is an admin.");
	problem_fix(p, "If you have the folder's recovery paper, become an admin",
		    "peerfs recovery --restore --at %s",
		    output_quote(wording_local_address(d->facts)));
	problem_fix(p, "Then remove it", "peerfs revoke %s %s", d->id, output_quote(d->folder));
}

static void add_revoked_elsewhere(json_t *problems, const struct doubt *d)
{
	json_t *p = problem_add(problems, PROBLEM_REVOKED_ELSEWHERE,
				"%s was revoked in \"%s\", but is still a member here", d->name,
				field_text(d->json, "revoked_in"));

	if (field_is(d->facts, "role", "admin")) {
		offer_to_keep(p, d);
		return;
	}
	advise_removal(p, d);
	fix_offer(p, "If you still trust it", FIX_DISMISS_HERE, d->id, d->folder);
}

static void add_team_folder(json_t *problems, const struct doubt *d)
{
	json_t *p =
		problem_add(problems, PROBLEM_REVOKED_ELSEWHERE,
			    "%s was revoked here, but may still be a member of a folder that %s "
			    "created like this one",
			    d->name, d->by);

	problem_explain(p, "This computer has not joined that folder. One of its admins revokes "
			   "the computer there when it connects, so turn one on.");
	fix_offer(p, "If that folder is no longer used", FIX_DISMISS, d->id, d->folder);
}

static json_t *add_grant(json_t *problems, const struct doubt *d, const char *circumstance)
{
	if (field_flag(d->json, "sheet"))
		return problem_add(problems, PROBLEM_VOID_GRANT, "%s made the recovery key %s %s",
				   d->by, d->name, circumstance);
	return problem_add(problems, PROBLEM_VOID_GRANT, "%s made %s %s %s", d->by, d->name,
			   wording_role(field_text(d->json, "role")), circumstance);
}

static void add_void(json_t *problems, const struct doubt *d)
{
	json_t *p = add_grant(problems, d, "while it was losing the admin role");

	problem_explain(p, "That is void. Changes that were made with it are quarantined, unless "
			   "a member had already built on them.");
	offer_to_repeat(p, d);
}

static void add_void_in_force(json_t *problems, const struct doubt *d)
{
	json_t *p = add_grant(problems, d, "while it was losing the admin role");

	problem_explain(p, "That has not been undone, so it still has that role.");
	offer_to_keep(p, d);
}

static void add_skipped(json_t *problems, const struct doubt *d)
{
	json_t *p = add_grant(problems, d, "without effect");

	problem_explain(
		p, "At the same time, another admin retired or revoked one of the two, or made "
		   "or used an owner key.");
	offer_to_repeat(p, d);
}

static void add_removed(json_t *problems, const struct doubt *d)
{
	json_t *p = problem_add(
		problems, PROBLEM_DOUBTFUL_REMOVAL, "%s %s %s while it was losing the admin role",
		d->by, field_is(d->json, "present_role", "none") ? "removed" : "demoted", d->name);

	problem_explain(p, "That has taken effect. Before, it was %s.",
			wording_role(field_text(d->json, "role")));
	offer_to_repeat(p, d);
}

static void add_key_removed(json_t *problems, const struct doubt *d)
{
	json_t *p = problem_add(problems, PROBLEM_RECOVERY_KEY_REMOVED,
				"%s has disabled the recovery key %s", d->by, d->name);

	problem_explain(p, "Its words no longer recover the folder. If nobody meant to do that, "
			   "revoke that computer.");
	fix_offer(p, "To make a new key", FIX_RECOVERY, d->folder);
	fix_offer(p, "To dismiss this warning", FIX_DISMISS, d->id, d->folder);
}

static void add_problem(json_t *problems, const struct doubt *d)
{
	static const struct {
		const char *why;
		void (*add)(json_t *problems, const struct doubt *d);
	} kinds[] = {
		{"revoked_elsewhere", add_revoked_elsewhere},
		{"team_folder", add_team_folder},
		{"void", add_void},
		{"void_in_force", add_void_in_force},
		{"skipped", add_skipped},
		{"removed", add_removed},
		{"key_removed", add_key_removed},
	};

	for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
		if (field_is(d->json, "why", kinds[k].why)) {
			kinds[k].add(problems, d);
			return;
		}
	}
	add_join(problems, d);
}

static void check_refusal(json_t *problems, const json_t *folder)
{
	if (!field_text(folder, "refused_by")[0])
		return;
	json_t *p = problem_add(problems, PROBLEM_REFUSED,
				"%s refuses this computer, because %s has removed it",
				field_text(folder, "refused_by"), field_text(folder, "removed_by"));

	problem_explain(p, "That member has not heard that %s is no longer an admin, and obeys it.",
			field_text(folder, "removed_by"));
	problem_fix(p, "The holder of the recovery paper can revoke it on a new computer",
		    "peerfs recovery --restore DIR --at HOST");
}

void doubts_diagnose(json_t *problems, const json_t *folder, const json_t *members)
{
	json_auto_t *seen = json_object();
	const json_t *json;
	size_t i;

	check_refusal(problems, folder);
	json_array_foreach(json_object_get(folder, "doubtful_members"), i, json)
	{
		const char *device = field_text(json, "device");
		struct doubt d = {.json = json,
				  .facts = folder,
				  .members = members,
				  .folder = field_text(folder, "name"),
				  .name = field_text(json, "name"),
				  .by = field_text(json, "by")};

		if (field_flag(seen, device))
			continue;
		field_set_flag(seen, device, true);
		(void)snprintf(d.id, sizeof(d.id), "id/%.16s", device);
		add_problem(problems, &d);
	}
}
