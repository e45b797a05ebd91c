// SPDX-License-Identifier: MIT
/* on_demand.c - name the originals of an adoption when this device gives up its full copy */
#include "cli/contents/on_demand.h"
#include "cli/adopt/adopt_originals.h"
#include "cli/client/locate.h"
#include "cli/client/stop_keeping.h"
#include "cli/members/full_copy.h"
#include "cli/status/show_originals.h"
#include <string.h>

/* Return the originals of the folder that is mounted on a path, or NULL. */
static json_t *list_originals(const char *path, struct located *ret_folder)
{
	if (!locate_by_path(path, ret_folder) || strcmp(ret_folder->dir, path) != 0)
		return NULL;
	return adopt_originals_list(ret_folder->name, true);
}

bool on_demand_has_originals(const char *path)
{
	json_auto_t *originals = list_originals(path, &(struct located){});

	return originals != NULL;
}

void on_demand_name_originals(const char *path, const json_t *survey)
{
	struct located folder;
	json_auto_t *originals = list_originals(path, &folder);

	if (originals)
		show_originals_on_demand(originals, folder.name,
					 stop_keeping_is_safe(full_copy_confirmed(survey)));
}
