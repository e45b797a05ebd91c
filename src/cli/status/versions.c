// SPDX-License-Identifier: MIT
/* versions.c - the problems of a folder whose devices run different versions of peerfs */
#include "cli/status/versions.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "codec/features.h"
#include "codec/wire.h"
#include "os/field.h"

static void offer_upgrade(json_t *problem, bool here)
{
	if (here)
		fix_offer(problem, "Upgrade peerfs on this computer, then run", FIX_RESTART);
	else
		problem_fix(problem, "Upgrade peerfs on that computer, then run there",
			    "peerfs daemon restart");
}

static void check_outdated(json_t *problems, const json_t *member, const json_t *folder)
{
	const bool differs = field_flag(member, "tree_may_differ");
	json_t *p = problem_add(problems, differs ? PROBLEM_TREE_MAY_DIFFER : PROBLEM_NEEDS_UPGRADE,
				"%s runs an older version of peerfs and needs an upgrade",
				wording_member(member));

	offer_upgrade(p, false);
	if (differs && field_flag(json_object_get(folder, "checkpoints"), "required"))
		problem_explain(p,
				"The folder needs checkpoints, which that version cannot load, so "
				"it may be unable to send or receive changes.");
	else if (differs)
		problem_explain(p, "The folder's history depends on merge rules that it lacks, so "
				   "it may show files that were removed.");
	else
		problem_explain(p, "Until then, all computers use the older merge rules.");
}

static bool is_refused(const json_t *members, const char *device)
{
	for (size_t i = 0; i < json_array_size(members); i++)
		if (field_is(json_array_get(members, i), "device", device))
			return field_flag(json_array_get(members, i), "too_old");
	return false;
}

void versions_check_folder(json_t *problems, const json_t *folder, const json_t *members)
{
	const char *joiner = field_text(folder, "refused_device");
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(folder, "needs_upgrade"), i, member)
	{
		if (!is_refused(members,
				field_text(member, "device"))) /* It has its own problem. */
			check_outdated(problems, member, folder);
	}
	if (!joiner[0])
		return;
	problem_explain(problem_add(problems, PROBLEM_JOIN_REFUSED,
				    "%s could not join: it " FEATURES_TOO_OLD, joiner),
			"Upgrade peerfs on that computer, then let it try again.");
}

static void add_too_old(json_t *problems, const json_t *member)
{
	json_t *p = problem_add(problems, PROBLEM_PROTOCOL, "%s " FEATURES_TOO_OLD,
				wording_member(member));

	problem_explain(p, "This computer cannot sync with it, or read files that only it has. "
			   "After the upgrade, the changes of both sides arrive.");
	offer_upgrade(p, false);
}

void versions_check_protocols(json_t *problems, const json_t *members)
{
	const json_t *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		const unsigned version = (unsigned)field_number(member, "other_wire_version");

		if (field_flag(member, "too_old"))
			add_too_old(problems, member);
		if (!version)
			continue;
		json_t *p = problem_add(
			problems, PROBLEM_PROTOCOL,
			"%s uses protocol version %u, and this computer uses version %u",
			wording_member(member), version, WIRE_VERSION);

		problem_explain(p, "The two computers cannot connect.");
		offer_upgrade(p, version > WIRE_VERSION);
	}
}
