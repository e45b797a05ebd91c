// SPDX-License-Identifier: MIT
/* folder_safety.c - see folder_safety.h */
#include "daemon/rpc/watch/folder_safety.h"

enum folder_safety folder_safety_decide(const struct folder_safety_facts *facts)
{
	if (facts->has_personal_at_risk)
		return FOLDER_LOCAL_WORK;
	if (facts->has_unpublished_commits)
		return FOLDER_LOCAL_WORK;
	if (facts->has_former_builds)
		return FOLDER_LOCAL_WORK;
	if (facts->census == CENSUS_UNSAFE)
		return FOLDER_SINGLE_COPY;
	if (facts->census == CENSUS_UNKNOWN)
		return FOLDER_UNCONFIRMED;
	if (!facts->copies) /* No other keeper has promised to keep the files. */
		return FOLDER_UNCONFIRMED;
	return FOLDER_SAFE;
}
