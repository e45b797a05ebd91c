// SPDX-License-Identifier: MIT
/* metered.c - decide which blocks may be fetched over a metered connection */
#include "replica/transfer/metered.h"

bool metered_allows(const struct metered_policy *policy, struct metered_request request,
		    enum metered_path path)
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
	if (path == METERED_FAR) /* The user has set up this path, and may rely on the copy. */
		return true;
	if (policy->command_waits)
		return true;
	return request.file_bytes <= policy->large_bytes;
}

struct metered_request metered_combine(struct metered_request a, struct metered_request b)
{
	if (a.purpose != b.purpose)
		return a.purpose < b.purpose ? a : b;
	return a.file_bytes < b.file_bytes ? a : b;
}
