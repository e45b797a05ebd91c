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
		fix_offer(problem, "Upgrade peerfs on this device, then run", FIX_RESTART);
	else
		problem_fix(problem, "Upgrade peerfs on that device, then run there",
			    "peerfs daemon restart");
}

static json_t *add_outdated(json_t *problems, enum problem_kind kind, const json_t *member)
{
	json_t *p = problem_add(problems, kind,
				"%s runs an older version of peerfs and needs an upgrade",
				wording_member(member));

	offer_upgrade(p, false);
	return p;
}

static void check_outdated(json_t *problems, const json_t *member, const json_t *folder)
{
	const bool differs = field_flag(member, "tree_may_differ");
	json_t *p = add_outdated(problems,
				 differs ? PROBLEM_TREE_MAY_DIFFER : PROBLEM_NEEDS_UPGRADE, member);

	if (differs && field_flag(json_object_get(folder, "checkpoints"), "required"))
		problem_explain(p,
				"The folder needs checkpoints, which that version cannot load, so "
				"it may be unable to send or receive changes.");
	else if (differs)
		problem_explain(p, "The folder's history depends on merge rules that it lacks, so "
				   "it may show files that were removed.");
	else if (!field_flag(folder, "compatible"))
		problem_explain(p, "Until then, all devices use the older merge rules.");
}

static void check_cut_off(json_t *problems, const json_t *folder)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(folder, "first_release"), i, member)
	{
		if (!field_flag(member, "cut_off"))
			continue;
		json_t *p = add_outdated(problems, PROBLEM_CUT_OFF, member);
		char id[17];

		problem_explain(p,
				"The member list has become too long for that version, so it may "
				"miss changes and revocations.");
		(void)snprintf(id, sizeof(id), "%.16s", field_text(member, "device"));
		fix_offer(p, "If it is no longer used, an admin can run", FIX_REVOKE, id,
			  field_text(folder, "name"));
	}
}

static bool is_cut_off(const json_t *folder, const char *device)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(folder, "first_release"), i, member)
	{
		if (field_is(member, "device", device))
			return field_flag(member, "cut_off");
	}
	return false;
}

void versions_check_folder(json_t *problems, const json_t *folder)
{
	const bool compatible = field_flag(folder, "compatible");
	const json_t *member;
	json_t *p;
	size_t i;

	check_cut_off(problems, folder);
	json_array_foreach(json_object_get(folder, "needs_upgrade"), i, member)
	{
		if (!is_cut_off(folder, field_text(member, "device")))
			check_outdated(problems, member, folder);
	}
	if (field_text(folder, "refused_device")[0]) {
		p = problem_add(problems, PROBLEM_JOIN_REFUSED,
				"%s could not join: it runs an older version of peerfs",
				field_text(folder, "refused_device"));
		problem_explain(p, "Upgrade peerfs on that device, then let it try again.");
	}
	if (!compatible)
		return;
	p = problem_add(problems, PROBLEM_COMPATIBLE,
			"the folder is in compatible mode: it starts no newer merge rules");
	fix_offer(p, "When no device with an older version needs to join, an admin can run",
		  FIX_END_COMPATIBLE, field_text(folder, "name"));
}

static void add_too_old(json_t *problems, const json_t *member)
{
	json_t *p = problem_add(problems, PROBLEM_PROTOCOL, "%s " FEATURES_TOO_OLD,
				wording_member(member));

	problem_explain(p, "This device cannot sync with it, or read files that only it has. "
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
		json_t *p =
			problem_add(problems, PROBLEM_PROTOCOL,
				    "%s uses protocol version %u, and this device uses version %u",
				    wording_member(member), version, WIRE_VERSION);

		problem_explain(p, "The two devices cannot connect.");
		offer_upgrade(p, version > WIRE_VERSION);
	}
}

void versions_check_helpers(json_t *problems, const json_t *folder)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(folder, "first_release"), i, member)
	{
		if (field_flag(member, "helper") && !field_flag(member, "cut_off"))
			problem_explain(add_outdated(problems, PROBLEM_NEEDS_UPGRADE, member),
					"Until then, it cannot connect devices behind routers.");
	}
}
