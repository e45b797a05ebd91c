// SPDX-License-Identifier: MIT
/* on_demand.c - name the originals of an adoption when this device gives up its full copy */
#include "cli/contents/on_demand.h"
#include "cli/adopt/adopt_originals.h"
#include "cli/client/locate.h"
#include "cli/client/stop_keeping.h"
#include "cli/members/full_copy.h"
#include "cli/status/show_originals.h"
#include "os/field.h"
#include <string.h>

void on_demand_name_originals(const char *path, const json_t *survey)
{
	const char *name = field_text(survey, "folder");
	struct located folder;

	if (!locate_by_name(name, &folder) || strcmp(folder.dir, path) != 0)
		return;
	if (field_number(json_object_get(survey, "kept"), "files")) /* It was only unpinned. */
		return;
	json_auto_t *originals = adopt_originals_list(name, true);

	show_originals_on_demand(originals, name,
				 stop_keeping_is_safe(full_copy_confirmed(survey)));
}
