// SPDX-License-Identifier: MIT
/* adoption.c - make the files of an existing directory part of a folder */
#include "cli/adoption.h"
#include "cli/adopt_aside.h"
#include "cli/locate.h"
#include "cli/output.h"
#include "prog/adopt.h"
#include "prog/client.h"

enum exits adoption_run(struct adopt_record *r, const char *dir)
{
	struct adopt a;
	json_t *status;
	enum exits x = client_once(false, "status", NULL, &status);

	if (x)
		return x;
	(void)snprintf(a.dir, sizeof(a.dir), "%s", dir);
	(void)snprintf(a.aside, sizeof(a.aside), "%s", r->source);
	x = adopt_copy(&a, json_string_value(json_object_get(status, "name")));
	json_decref(status);
	if (!x)
		adopt_record_delete(r);
	return x;
}

/* Return the command that continues an adoption.  The caller frees it. */
static json_t *resume_command(const struct adopt_record *r)
{
	struct located folder;

	if (locate_by_name(r->folder, &folder) && folder.dir[0])
		return json_sprintf("peerfs mount %s --adopt", r->folder);
	return json_sprintf("peerfs mount %s %s --adopt", r->folder, output_quote(r->dir));
}

json_t *adoption_status(const char *folder)
{
	struct adopt_record r = {0};
	json_t *list = NULL;

	while (adopt_record_next(folder, r.number, &r)) {
		const bool moved = adopt_record_has_source(&r);
		const bool waiting = !moved && r.state == ADOPT_PLANNED &&
				     adopt_aside_inspect(r.dir) == ADOPT_DIR_HAS_FILES;

		if (r.state == ADOPT_DONE || (!moved && !waiting))
			continue;
		const char *state = adopt_record_is_running(&r) ? "running"
				    : r.state == ADOPT_STRAY    ? "stray"
								: "unfinished";

		if (!list)
			list = json_array();
		(void)json_array_append_new(list, json_pack("{s:s, s:s, s:o}", "state", state,
							    "source", moved ? r.source : r.dir,
							    "command", resume_command(&r)));
	}
	return list;
}
