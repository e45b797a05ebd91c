// SPDX-License-Identifier: MIT
/* show_paper.c - the problem of a folder that a replaced paper still owns */
#include "cli/status/show_paper.h"
#include "cli/status/problem.h"
#include "os/field.h"
#include "person/paper.h"

void show_paper_diagnose(json_t *problems, const json_t *folder)
{
	if (paper_verdict_parse(field_text(folder, "paper")) != PAPER_FORMER_OWNS)
		return;
	json_t *p = problem_add(problems, PROBLEM_FORMER_PAPER,
				"the owner key is still %s, the paper that you have replaced",
				field_text(json_object_get(folder, "owner_key"), "name"));

	problem_explain(p, "Its words control this folder, and your new paper may not open it.");
	problem_fix(p, "With the old words, run", "peerfs recovery --paper");
	problem_fix(p, "If they are lost, run", "peerfs recovery --paper --replace");
}
