// SPDX-License-Identifier: MIT
/* personal_check.c - see personal_check.h */
#include "daemon/rpc/contents/personal_check.h"
#include "base/cleanup.h"
#include "daemon/rpc/person_view.h"
#include "daemon/rpc/tell.h"
#include "folder/jobs/hostpersonal.h"
#include "fuse/union/unionfs_personal.h"
#include "fuse/union/unionfs_rules.h"

static void add_risks(struct unionfs *files, const char *folder, const char *path, json_t *list)
{
	static const char *const reasons[PERSONAL_RISKS] = {[PERSONAL_NO_READER] = "no_reader",
							    [PERSONAL_TOO_LARGE] = "too_large",
							    [PERSONAL_PATH_TOO_LONG] =
								    "path_too_long",
							    [PERSONAL_READ_ONLY] = "read_only",
							    [PERSONAL_FAILED] = "failed"};
	auto_free struct personal_report *report = malloc(sizeof(*report));

	if (!report)
		return;
	const enum err e = unionfs_personal_update(files, path, report);

	if (e && e != ERR_CANCELED && !report->risks[PERSONAL_FAILED].count)
		report->risks[PERSONAL_FAILED] = (struct personal_risky){1, ".", e};
	for (size_t k = 0; k < PERSONAL_RISKS; k++) {
		const struct personal_risky *risky = &report->risks[k];

		if (!risky->count)
			continue;
		json_t *entry = json_pack("{s:s}", "reason", reasons[k]);

		field_set_number(entry, "count", risky->count);
		tell_put(entry, "folder", folder);
		tell_put(entry, "path", risky->path);
		if (k == PERSONAL_FAILED)
			tell_put(entry, "error", err_text(risky->error));
		(void)json_array_append_new(list, entry);
	}
}

void personal_check_add_status(struct unionfs *files, json_t *folder)
{
	json_auto_t *list = json_array();

	add_risks(files, field_text(folder, "name"), "", list);
	if (json_array_size(list))
		field_set(folder, "personal_at_risk", json_incref(list));
}

json_t *personal_check_readers(struct folder *f)
{
	auto_free struct hostpersonal_state *state = calloc(1, sizeof(*state));
	const enum err e = state ? hostpersonal_review(f->host, state) : ERR_NOMEM;
	char name[MEMBER_NAME_MAX + 1];

	if (e && e != ERR_ROFS)
		return nullptr;
	json_t *list = json_array();

	for (size_t k = 0; k < state->readers.computers_count; k++) {
		host_lock(f->host);
		node_display_name(host_node(f->host), &state->readers.computers[k], name);
		host_unlock(f->host);
		(void)json_array_append_new(list, tell_text(name));
	}
	for (size_t k = 0; k < state->readers.papers_count; k++) {
		member_sheet_name(&state->readers.papers[k], name);
		(void)json_array_append_new(list, tell_text(name));
	}
	return list;
}

static void check_folder(struct daemon *d, const struct folder *f, const char *path, json_t *list)
{
	struct unionfs *files = folders_hold_files(d, loop_get(d->loop, f->name));

	if (!files)
		return;
	add_risks(files, f->name, path, list);
	unionfs_rules_end(files);
}

static enum exits on_personal_check(struct asked *a)
{
	json_t *list = json_array();
	struct folder *f;

	person_view_refresh(a->d); /* It sets the readers, which an earlier command may change. */
	if (a->folder)
		check_folder(a->d, a->folder, a->rest, list);
	for (uint32_t i = 0; !a->folder && (f = loop_at(a->d->loop, i));
	     loop_put(a->d->loop, f), i++)
		check_folder(a->d, f, "", list);
	a->result = json_pack("{s:o}", "at_risk", list);
	if (a->folder && field_flag(a->parameters, "readers"))
		field_set(a->result, "readers", personal_check_readers(a->folder));
	return EXIT_DONE;
}

const struct method personal_check_methods[] = {
	{"personal_check", BY_PATH | OR_ALL | AT_ONCE, on_personal_check, KEEPS_DATA},
	{},
};
