// SPDX-License-Identifier: MIT
/* personal_check.c - see personal_check.h */
#include "daemon/rpc/contents/personal_check.h"
#include "base/cleanup.h"
#include "base/hash.h"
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

	if (!host_has_private(f->host))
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

/* Returns the error that has kept any file from being checked. */
static enum err add_risks(struct daemon *d, const struct folder *f, const char *path, json_t *list)
{
	static const char *const reasons[PERSONAL_RISKS] = {[PERSONAL_NO_READER] = "no_reader",
							    [PERSONAL_TOO_LARGE] = "too_large",
							    [PERSONAL_PATH_TOO_LONG] =
								    "path_too_long",
							    [PERSONAL_READ_ONLY] = "read_only",
							    [PERSONAL_FAILED] = "failed",
							    [PERSONAL_EDITED_COPY] = "edited_copy"};
	auto_free struct personal_report *report = calloc(1, sizeof(*report));
	enum err e = ERR_OK;

	if (!report)
		return fail(ERR_NOMEM);
	if (!update_mounted(d, f, path, report, &e))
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
	return e;
}

/* Return a number that changes whenever the risks of an unmounted folder may have changed. */
static uint64_t stamp_of(const struct folder *f)
{
	auto_free struct hostpersonal_state *state = calloc(1, sizeof(*state));
	uint64_t facts[4] = {host_edit_mark(f->host), hostcolleagues_get(f->host), ERR_NOMEM};

	if (state) {
		facts[2] = hostpersonal_review(f->host, state);
		facts[3] = state->readers.computers_count + state->readers.papers_count;
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	return hash_xxh(BYTES_OF(facts), 0) >> 1; /* JSON has only signed integers. */
}

/* Return a new list of the risks of a folder that has ignored files, but no mount. */
static json_t *list_unmounted(struct daemon *d, const struct folder *f,
			      enum personal_check_effort effort)
{
	static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* No lock is taken after it. */
	static json_t *answers; /* the name of a folder -> its "stamp" and its "risks" */
	const uint64_t stamp = stamp_of(f);
	json_t *list = nullptr;

	(void)pthread_mutex_lock(&mutex);
	answers = answers ? answers : json_object();
	const json_t *last = json_object_get(answers, f->name);

	if (effort != PERSONAL_CHECK_ALWAYS && field_number(last, "stamp") == stamp)
		list = json_deep_copy(json_object_get(last, "risks"));
	(void)pthread_mutex_unlock(&mutex);
	if (list || effort == PERSONAL_CHECK_NEVER)
		return list;
	list = json_array();
	if (add_risks(d, f, "", list)) /* The next request tries again. */
		return list;
	(void)pthread_mutex_lock(&mutex);
	field_set(
		answers, f->name,
		json_pack("{s:I, s:o}", "stamp", (json_int_t)stamp, "risks", json_deep_copy(list)));
	(void)pthread_mutex_unlock(&mutex);
	return list;
}

void personal_check_add_status(struct daemon *d, struct folder *f,
			       enum personal_check_effort effort, json_t *folder)
{
	struct unionfs *files = folders_hold_files(d, loop_get(d->loop, f->name));

	if (!files && !host_has_private(f->host))
		return;
	json_auto_t *list = files ? json_array() : list_unmounted(d, f, effort);

	if (files) {
		unionfs_rules_end(files);
		(void)add_risks(d, f, "", list);
	}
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
		(void)add_risks(a->d, a->folder, a->rest, list);
	for (uint32_t i = 0; !a->folder && (f = loop_at(a->d->loop, i));
	     loop_put(a->d->loop, f), i++)
		(void)add_risks(a->d, f, "", list);
	a->result = json_pack("{s:o}", "at_risk", list);
	if (a->folder && field_flag(a->parameters, "readers"))
		field_set(a->result, "readers", personal_check_readers(a->folder));
	return EXIT_DONE;
}

const struct method personal_check_methods[] = {
	{"personal_check", BY_PATH | OR_ALL | AT_ONCE, on_personal_check, KEEPS_DATA},
	{},
};
