// SPDX-License-Identifier: MIT
/* missing.c - see missing.h */
#include "folder/missing.h"
#include "replica/parts/repair/node_salvage.h"
#include <stdlib.h>

static bool lists_other_device(const struct node_member *members, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (!members[i].self && !members[i].sheet)
			return true;
	return false;
}

enum missing_meaning missing_judge(struct node *n)
{
	if (!node_salvage_is_alone(n))
		return MISSING_NORMAL;
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));

	if (!members)
		return MISSING_UNEXPLAINED;
	const bool was_shared = lists_other_device(members, node_members(n, members, MEMBERS_MAX));

	free(members);
	return was_shared ? MISSING_UNEXPLAINED : MISSING_DAMAGE;
}
