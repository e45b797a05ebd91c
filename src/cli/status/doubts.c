// SPDX-License-Identifier: MIT
/* doubts.c - members that an admin should revoke or approve */
#include "cli/status/doubts.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "os/field.h"

static const char *describe_invitation(const json_t *doubt)
{
	if (field_is(doubt, "why", "used_up"))
		return "that was used too often";
	if (field_is(doubt, "why", "revoked"))
		return "from before its revocation";
	if (field_is(doubt, "why", "cancelled"))
		return "that was cancelled";
	return "that was no longer valid";
}

static json_t *add_problem(json_t *problems, const json_t *doubt)
{
	if (field_is(doubt, "why", "revoked_elsewhere"))
		return problem_add(problems, PROBLEM_REVOKED_ELSEWHERE,
				   "%s was revoked in \"%s\", but is still a member here",
				   field_text(doubt, "name"), field_text(doubt, "revoked_in"));
	json_t *p = problem_add(problems, PROBLEM_DOUBTFUL_JOIN, "%s joined with an invitation %s",
				field_text(doubt, "name"), describe_invitation(doubt));

	problem_explain(p, "The admin that admitted it had not heard of that yet.");
	return p;
}

void doubts_diagnose(json_t *problems, const json_t *folder)
{
	json_auto_t *seen = json_object();
	const json_t *doubt;
	size_t i;

	json_array_foreach(json_object_get(folder, "doubtful_members"), i, doubt)
	{
		const char *device = field_text(doubt, "device");

		if (field_flag(seen, device))
			continue;
		field_set_flag(seen, device, true);
		json_t *p = add_problem(problems, doubt);
		char id[32];

		/* The device chooses its name, and could make it ambiguous. */
		(void)snprintf(id, sizeof(id), "id/%.16s", device);
		fix_offer(p, "To remove it", FIX_REVOKE, id, field_text(folder, "name"));
		fix_offer(p, "To keep it", FIX_APPROVE, id, field_text(folder, "name"));
	}
}
