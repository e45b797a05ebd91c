// SPDX-License-Identifier: MIT
/* show_owner.c - the problems about a folder's owner key, and its other ways to recover */
#include "cli/status/show_owner.h"
#include "cli/status/digest.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/show_paper.h"
#include "cli/status/show_team.h"
#include "os/field.h"
#include "person/paper.h"

static void add_disagreement(json_t *problems, const json_t *folder, const json_t *theirs)
{
	const json_t *ours = json_object_get(folder, "owner_key");
	json_t *p = problem_add(problems, PROBLEM_OTHER_OWNER_KEY,
				"%s trusts the recovery paper %s, and this computer trusts %s",
				field_text(theirs, "trusted_by"), field_text(theirs, "name"),
				ours ? field_text(ours, "name") : "none");
	const bool is_replaced = field_flag(theirs, "replaced");
	const char *paper_id = is_replaced ? "" : field_text(theirs, "paper_id");
	char id[17], label[128];

	(void)snprintf(id, sizeof(id), "%.16s", field_text(is_replaced ? ours : theirs, "id"));
	(void)snprintf(label, sizeof(label), "Only if the owner confirms the ID %s, run%s",
		       paper_id[0] ? paper_id : id, is_replaced ? " there" : "");
	if (is_replaced) { /* Trusting the old key here would give the folder back to its words. */
		problem_explain(p,
				"%s has replaced that paper. Its words can still read the folder, "
				"until every computer trusts the new one.",
				field_text(ours, "by"));
		problem_fix(p, label, "peerfs recovery --trust %s %s", id,
			    output_quote(field_text(folder, "name")));
		return;
	}
	problem_explain(p,
			"%s has made that paper. The two computers may list different members and "
			"show different files. A person who has its words controls the folder, so "
			"ask the folder's owner which ID is right.",
			field_text(theirs, "by"));
	if (paper_id[0])
		fix_offer(p, label, FIX_TRUST_PAPER, paper_id);
	else
		fix_offer(p, label, FIX_TRUST_OWNER_KEY, id, field_text(folder, "name"));
}

bool show_owner_has_replaced_key(const json_t *folder)
{
	const json_t *keys = json_object_get(folder, "other_owner_keys");

	for (size_t i = 0; i < json_array_size(keys); i++)
		if (field_flag(json_array_get(keys, i), "replaced"))
			return true;
	return false;
}

static enum paper_verdict paper_of(const json_t *folder)
{
	return paper_verdict_parse(field_text(folder, "paper"));
}

static void check_doubt(json_t *problems, const json_t *folder)
{
	const json_t *key = json_object_get(folder, "doubtful_owner_key");
	const char *name = field_text(folder, "name");
	char id[sizeof("id/") + 16];

	if (!json_is_object(key))
		return;
	json_t *p = problem_add(
		problems, PROBLEM_DOUBTFUL_OWNER_KEY,
		"%s made %s recovery paper %s the owner, and was %s", field_text(key, "by"),
		paper_of(folder) == PAPER_OWNS ? "your" : "the", field_text(key, "name"),
		field_flag(key, "retired") ? "removed" : "revoked");

	problem_explain(p, "Anybody who has its words can still read all files and remove all "
			   "members. No computer can revoke that paper.");
	if (!field_is(folder, "role", "admin")) {
		problem_fix(p, "To decide, run on an admin", "peerfs status %s",
			    output_quote(name));
		return;
	}
	(void)snprintf(id, sizeof(id), "id/%.16s", field_text(key, "device"));
	fix_offer(p, "If you have that paper, and nobody else has its words, run",
		  FIX_CONFIRM_PAPER, id, name);
	if (paper_of(folder) == PAPER_FORMER_OWNS) /* PROBLEM_FORMER_PAPER has the command. */
		return;
	const char *otherwise = json_array_size(json_object_get(folder, "other_owner_keys"))
					? "Otherwise trust the other recovery paper, or run"
					: "Otherwise, run";

	if (paper_of(folder) == PAPER_OWNS) /* The same words open the user's other folders. */
		fix_offer(p, otherwise, FIX_REPLACE_PAPER);
	else
		fix_offer(p, otherwise, FIX_REPLACE_OWNER_KEY, name);
}

static void check_revocable_keys(json_t *problems, const json_t *folder)
{
	if (!field_flag(folder, "recovery_key_revocable"))
		return;
	json_t *p =
		problem_add(problems, PROBLEM_REVOCABLE_KEY,
			    "a stolen admin could cancel the recovery key, which is no owner key");

	if (show_paper_is_needed(folder))
		show_paper_advise(p, folder);
	else if (field_flag(folder, "owner_key_possible"))
		fix_offer(p, "To make a key that no computer can cancel, run", FIX_OWNER_KEY,
			  field_text(folder, "name"));
	else
		problem_fix(p, "Once all computers are upgraded, run on the longest-serving admin",
			    "peerfs recovery --print --owner %s",
			    output_quote(field_text(folder, "name")));
}

static void check_new_key(json_t *problems, const json_t *folder)
{
	const json_t *owner = json_object_get(folder, "owner_key");

	if (!field_flag(owner, "new"))
		return;
	json_t *p = problem_add(
		problems, PROBLEM_NEW_OWNER_KEY,
		"%s has made %s recovery paper %s the folder's owner", field_text(owner, "by"),
		paper_of(folder) == PAPER_OWNS ? "your" : "the", field_text(owner, "name"));

	problem_explain(p, "No computer can revoke it. Its ID is %.16s.", field_text(owner, "id"));
	if (paper_of(folder) == PAPER_OWNS) /* The user has made it on one of their computers. */
		digest_make_quiet(p);
}

void show_owner_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *theirs;
	json_auto_t *seen = json_object();
	size_t i;

	check_doubt(problems, folder);
	show_team_diagnose(problems, folder);
	if (field_is(folder, "role", "admin")) /* Other members can do nothing about these. */
		check_revocable_keys(problems, folder);
	check_new_key(problems, folder);
	json_array_foreach(json_object_get(folder, "other_owner_keys"), i, theirs)
	{
		if (!field_flag(seen, field_text(theirs, "id")))
			add_disagreement(problems, folder, theirs);
		field_set_flag(seen, field_text(theirs, "id"), true);
	}
}
