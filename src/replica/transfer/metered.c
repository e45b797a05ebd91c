// SPDX-License-Identifier: MIT
/* metered.c - decide which blocks may be fetched over a metered connection */
#include "replica/transfer/metered.h"

bool metered_allows(const struct metered_policy *policy, struct metered_request request,
		    enum metered_path path, bool is_copied)
{
	if (!policy->is_metered)
		return true;
	if (path == METERED_NEAR) /* The provider does not see this traffic. */
		return true;
	if (request.purpose == METERED_NEEDED)
		return true;
	if (request.purpose == METERED_PREFETCH)
		return false;
	assert(request.purpose == METERED_HELD);
	if (policy->command_waits)
		return true;
	if (request.file_bytes <= policy->large_bytes)
		return true;
	if (path == METERED_TUNNEL)
		return false;
	return !is_copied; /* The user has set up this path, and may rely on this keeper's copy. */
}

struct metered_request metered_combine(struct metered_request a, struct metered_request b)
{
	if (a.purpose != b.purpose)
		return a.purpose < b.purpose ? a : b;
	a.file_bytes = MIN(a.file_bytes, b.file_bytes);
	/* A keeper of either file has the block, but nothing is known about an old version. */
	if (inode_none(a.file))
		a.file = b.file;
	return a;
}
