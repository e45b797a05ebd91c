// SPDX-License-Identifier: MIT
/* personal_check.c - see personal_check.h */
#include "daemon/rpc/contents/personal_check.h"
#include "base/cleanup.h"
#include "daemon/rpc/person_view.h"
#include "daemon/rpc/tell.h"
#include "folder/hostcolleagues.h"
#include "folder/jobs/hostpersonal.h"
#include "fuse/union/unionfs_personal.h"
#include "fuse/union/unionfs_rules.h"
#include "os/clock.h"

constexpr int MUTEX_SECONDS = 10;

/* Return false if the folder is not mounted. */
static bool update_mounted(struct daemon *d, const struct folder *f, const char *path,
			   struct personal_report *report, enum err *ret)
{
	struct unionfs *files = folders_hold_files(d, loop_get(d->loop, f->name));

	if (!files)
		return false;
	*ret = unionfs_personal_update(files, path, report);
	unionfs_rules_end(files);
	return true;
}

/* The daemon's mutex keeps the folder from being mounted.  "leave" holds it while it waits for the
 * caller's reference, so the wait for it must end. */
static enum err update_unmounted(struct daemon *d, const struct folder *f, const char *path,
				 struct personal_report *report)
{
	enum err e = ERR_CANCELED;

	if (hostcolleagues_get(f->host) == COLLEAGUES_NONE || !host_has_private(f->host))
		return ERR_OK;
	for (int seconds = 1;; seconds++) {
		const struct timespec until = {.tv_sec = clock_wall_ms() / 1000 + 1};

		if (pthread_mutex_timedlock(&d->mutex, &until) == 0)
			break;
		loop_lock(d->loop);
		const bool is_leaving = f->leaving;

		loop_unlock(d->loop);
		if (is_leaving)
			return ERR_CANCELED;
		if (seconds == MUTEX_SECONDS)
			return ERR_BUSY;
	}
	if (!update_mounted(d, f, path, report, &e) && !f->mount && !d->closed)
		e = unionfs_personal_update_unmounted(f->host, path, report);
	(void)pthread_mutex_unlock(&d->mutex);
	return e;
}

static void add_risks(struct daemon *d, const struct folder *f, const char *path, bool opens_store,
		      json_t *list)
{
	static const char *const reasons[PERSONAL_RISKS] = {[PERSONAL_NO_READER] = "no_reader",
							    [PERSONAL_TOO_LARGE] = "too_large",
							    [PERSONAL_PATH_TOO_LONG] =
								    "path_too_long",
							    [PERSONAL_READ_ONLY] = "read_only",
							    [PERSONAL_FAILED] = "failed"};
	auto_free struct personal_report *report = calloc(1, sizeof(*report));
	enum err e = ERR_OK;

	if (!report)
		return;
	if (!update_mounted(d, f, path, report, &e) && opens_store)
		e = update_unmounted(d, f, path, report);
	if (e && e != ERR_CANCELED && !report->risks[PERSONAL_FAILED].count)
		report->risks[PERSONAL_FAILED] = (struct personal_risky){1, ".", e};
	for (size_t k = 0; k < PERSONAL_RISKS; k++) {
		const struct personal_risky *risky = &report->risks[k];

		if (!risky->count)
			continue;
		json_t *entry = json_pack("{s:s}", "reason", reasons[k]);

		field_set_number(entry, "count", risky->count);
		tell_put(entry, "folder", f->name);
		tell_put(entry, "path", risky->path);
		if (k == PERSONAL_FAILED)
			tell_put(entry, "error", err_text(risky->error));
		(void)json_array_append_new(list, entry);
	}
}

void personal_check_add_status(struct daemon *d, struct folder *f, bool opens_store, json_t *folder)
{
	json_auto_t *list = json_array();

	add_risks(d, f, "", opens_store, list);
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

static enum exits on_personal_check(struct asked *a)
{
	json_t *list = json_array();
	struct folder *f;

	person_view_refresh(a->d); /* It sets the readers, which an earlier command may change. */
	if (a->folder)
		add_risks(a->d, a->folder, a->rest, true, list);
	for (uint32_t i = 0; !a->folder && (f = loop_at(a->d->loop, i));
	     loop_put(a->d->loop, f), i++)
		add_risks(a->d, f, "", true, list);
	a->result = json_pack("{s:o}", "at_risk", list);
	if (a->folder && field_flag(a->parameters, "readers"))
		field_set(a->result, "readers", personal_check_readers(a->folder));
	return EXIT_DONE;
}

const struct method personal_check_methods[] = {
	{"personal_check", BY_PATH | OR_ALL | AT_ONCE, on_personal_check, KEEPS_DATA},
	{},
};
