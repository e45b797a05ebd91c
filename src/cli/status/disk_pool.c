// SPDX-License-Identifier: MIT
/* disk_pool.c - see disk_pool.h */
#include "cli/status/disk_pool.h"
#include "cli/status/problem.h"
#include "store/storefs.h"

#define CAUSE                                                                                      \
	"the store in %s can use only one disk of its mergerfs pool, whose create policy is %s"
#define REMEDY                                                                                     \
	"To use all disks of the mergerfs pool, add category.create=mfs to its mount options, "    \
	"and run as root"
#define COMMAND "setfattr -n user.mergerfs.category.create -v mfs %s"

void disk_pool_warn(const char *store)
{
	struct storefs_policy policy;

	if (storefs_is_confined(store, &policy))
		output_warn(CAUSE ". " REMEDY ": " COMMAND, store, policy.name,
			    output_quote(policy.control));
}

void disk_pool_diagnose(json_t *problems, const char *store)
{
	struct storefs_policy policy;

	if (storefs_is_confined(store, &policy))
		problem_fix(
			problem_add(problems, PROBLEM_STORE_FILE_SYSTEM, CAUSE, store, policy.name),
			REMEDY, COMMAND, output_quote(policy.control));
}

void disk_pool_offer_fix(json_t *problem, const char *store)
{
	struct storefs_policy policy;

	if (store[0] && storefs_is_confined(store, &policy))
		problem_fix(problem, REMEDY, COMMAND, output_quote(policy.control));
}
