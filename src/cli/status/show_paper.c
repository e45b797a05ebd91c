// SPDX-License-Identifier: MIT
/* show_paper.c - the problems of a folder that the user's paper does not own */
#include "cli/status/show_paper.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "os/field.h"
#include "person/paper_need.h"

void show_paper_diagnose(json_t *problems, const json_t *folder)
{
	if (paper_verdict_parse(field_text(folder, "paper")) != PAPER_FORMER_OWNS)
		return;
	json_t *p = problem_add(
		problems, PROBLEM_FORMER_PAPER,
		"the folder's owner is still %s, the recovery paper that you have replaced",
		field_text(json_object_get(folder, "owner_key"), "name"));

	problem_explain(p, "Its words control this folder, and your new one may not open it.");
	problem_fix(p, "With the old words, run", "peerfs recovery --paper");
	problem_fix(p, "If they are lost, run", "peerfs recovery --paper --replace");
}

bool show_paper_is_needed(const json_t *folder)
{
	return paper_need_parse(field_text(folder, "paper_need")) != PAPER_NEEDS_NOTHING;
}

void show_paper_advise(json_t *problem, const json_t *folder)
{
	const enum paper_need need = paper_need_parse(field_text(folder, "paper_need"));
	const bool is_admin = field_is(folder, "role", "admin");

	assert(need != PAPER_NEEDS_NOTHING);
	if (need == PAPER_NEEDS_PRINTING)
		fix_offer(problem,
			  is_admin
				  ? "For one paper that recovers all your folders, run"
				  : "For one paper that recovers all your folders, run on an admin",
			  FIX_PRINT_PAPER);
	else if (!is_admin) /* An admin may not know the paper, or may see other people here. */
		problem_fix(problem, "To see how to add a recovery paper, run on an admin",
			    "peerfs status");
	else if (need == PAPER_NEEDS_ADDING)
		fix_offer(problem, "To let your recovery paper own the folder, run", FIX_USE_PAPER,
			  field_text(folder, "name"));
	else
		problem_fix(problem, "With the words of your recovery paper, run",
			    "peerfs recovery --paper");
}
