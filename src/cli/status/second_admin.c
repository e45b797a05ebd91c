// SPDX-License-Identifier: MIT
/* second_admin.c - see second_admin.h */
#include "cli/status/second_admin.h"
#include "cli/status/doubts.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"

#define SERVERS_NAMED 3

/* No device says whether it is always on, so this leaves out those that look like a laptop. */
static bool may_be_server(const json_t *folder, const json_t *member)
{
	if (!field_flag(member, "keeper") || !field_is(member, "role", "writer"))
		return false;
	if (!wording_is_reachable(member))
		return false;
	if (wording_person(member)[0] || field_number(member, "until_ms"))
		return false;
	return !doubts_is_revoked(folder, member);
}

bool second_admin_offer_keeper(json_t *problem, const json_t *folder, const json_t *members)
{
	const json_t *member;
	size_t i, count = 0;

	json_array_foreach(members, i, member)
	{
		char label[160];

		if (count == SERVERS_NAMED || !may_be_server(folder, member))
			continue;
		(void)snprintf(
			label, sizeof(label),
			"If %.64s is always on, let it admit people while this computer is off",
			wording_member(member));
		problem_fix(problem, label, "peerfs role %s admin %s",
			    output_quote(wording_member_word(member, members).text),
			    output_quote(field_text(folder, "name")));
		count++;
	}
	return count > 0;
}

/* Return true if colleagues depend on admins without a full copy, although a keeper could serve. */
static bool has_only_laptops_as_admins(const json_t *folder, const json_t *members)
{
	bool has_other_admin = false, has_server = false, has_colleague = false;
	const json_t *member;
	size_t i;

	if (field_flag(folder, "keeps"))
		return false;
	json_array_foreach(members, i, member)
	{
		const bool is_admin = field_is(member, "role", "admin");

		if (is_admin && field_flag(member, "keeper"))
			return false;
		if (is_admin)
			has_other_admin = true;
		else if (may_be_server(folder, member))
			has_server = true;
		else if (!field_is(member, "role", "helper"))
			has_colleague = true;
	}
	return has_other_admin && has_server && has_colleague;
}

static void check_one_admin(json_t *problems, const json_t *folder, const json_t *members)
{
	if (!field_flag(folder, "recovery_key")) /* PROBLEM_SINGLE_ADMIN gives the same advice. */
		return;
	json_t *p =
		problem_add(problems, PROBLEM_ONE_ADMIN_COMPUTER, "no other computer is an admin");

	problem_explain(p, "While this one is away, nobody can join or be revoked without the "
			   "recovery paper. A team should have two admins.");
	if (!second_admin_offer_keeper(p, folder, members))
		problem_fix(p, "To appoint a second admin, run", "peerfs role DEVICE admin %s",
			    output_quote(field_text(folder, "name")));
}

void second_admin_diagnose(json_t *problems, const json_t *folder, const json_t *members)
{
	if (!field_is(folder, "role", "admin")) /* Other members can do nothing about it. */
		return;
	if (field_flag(folder, "lacks_second_admin")) {
		check_one_admin(problems, folder, members);
		return;
	}
	if (!has_only_laptops_as_admins(folder, members))
		return;
	json_t *p = problem_add(problems, PROBLEM_ONE_ADMIN_COMPUTER,
				"no computer with a full copy is an admin");

	problem_explain(p, "While the admins' computers are off, nobody can join.");
	(void)second_admin_offer_keeper(p, folder, members);
}
