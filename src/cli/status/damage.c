// SPDX-License-Identifier: MIT
/* damage.c - see damage.h */
#include "cli/status/damage.h"
#include "cli/status/problem.h"
#include "os/field.h"

void damage_diagnose(json_t *problems, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	json_t *p;

	if (field_flag(folder, "repair_incomplete")) {
		p = problem_add(problems, PROBLEM_DAMAGED,
				"the store was damaged, and some changes are still missing");
		problem_explain(p,
				"They return when a computer that has them connects. Until then, "
				"no garbage is collected. The log names the files that are lost.");
		problem_fix(p, "If no computer has them, give them up for good",
			    "peerfs daemon stop && peerfs fsck %s --accept-loss",
			    output_quote(name));
	} else if (field_flag(folder, "store_damaged")) {
		p = problem_add(problems, PROBLEM_DAMAGED, "the store's journal is damaged");
		problem_explain(p, "Files can still be read, but other computers may not get all "
				   "changes from this one.");
		problem_fix(p, "Check the disk, then run",
			    "peerfs daemon stop && peerfs fsck %s --repair", output_quote(name));
	}
}
