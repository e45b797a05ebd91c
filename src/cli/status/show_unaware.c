// SPDX-License-Identifier: MIT
/* show_unaware.c - see show_unaware.h */
#include "cli/status/show_unaware.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"

void show_unaware_diagnose(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *unaware;
	size_t i;

	json_array_foreach(json_object_get(folder, "unaware_members"), i, unaware)
	{
		const json_t *member = wording_find_member(members, field_text(unaware, "device"));

		if (!member)
			continue;
		json_t *p = problem_add(
			problems, PROBLEM_UNAWARE_MEMBER,
			"%s has not heard that %s was revoked, and may still give it files",
			wording_member(member), field_text(unaware, "revoked"));

		if (!field_flag(unaware, "by_this_device")) {
			problem_make_note(p);
			continue;
		}
		problem_explain(p, "Keep this computer on until %s has connected.",
				wording_member(member));
		fix_offer(p, "If it is gone for good, give up what only it has", FIX_RETIRE,
			  wording_member_word(member, members).text, field_text(folder, "name"));
		problem_mark_last_resort(p);
	}
}
