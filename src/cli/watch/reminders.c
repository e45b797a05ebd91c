// SPDX-License-Identifier: MIT
/*
 * reminders.c - see reminders.h
 *
 * Each kind of problem in a folder has a record while it lasts.  Its row in config/problems.def
 * says when it is due.  It is announced if it is still there GRACE_MS later, which hides the
 * problems that end by themselves after a start or a resume.
 *
 * A command that notifies speaks once for each cause.  It skips quiet notes, consequences, and a
 * problem whose group was already notified for another folder or keeper.  While no member is
 * connected, the weekly reminders come together, a week after the latest notification.
 *
 * An accident has a record of its own, so it is notified once even if it began before a login.
 *
 * I1  A problem counts as notified only after its delivery has succeeded.
 * I2  A missing or damaged file can repeat a notification, but never prevents one.
 */
#include "cli/watch/reminders.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/values.h"
#include "cli/status/absence.h"
#include "cli/status/causes.h"
#include "cli/status/digest.h"
#include "cli/status/problem.h"
#include "cli/watch/event_text.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>

#define GRACE_MS 5000
#define BACKOFF_MAX_MS 600000
#define REPEAT_MS (7 * VALUES_DAY)
#define ACCIDENT_MARK '@' /* starts the key of an accident, and no folder's name */
#define ACCIDENT_MEMORY_MS (90 * VALUES_DAY) /* after it was last seen */
#define IDLE_MS VALUES_HOUR /* time alone can cause a problem, or make one due */

struct update {
	const char *mute;
	uint64_t now_ms, wall_ms;
	json_t *records, *pending, *announced, *events;
};

void reminders_load(struct reminders *r, const struct paths *paths, const char *program,
		    const char *folder)
{
	const uint64_t seed = hash_xxh(bytes_text(folder ? folder : ""), 0);
	char path[PATHS_MAX + sizeof(r->file)];

	r->dir = paths->data;
	r->folder = folder;
	(void)snprintf(r->file, sizeof(r->file), "notified-%016llx.json",
		       (unsigned long long)hash_xxh(bytes_text(program), seed));
	(void)snprintf(path, sizeof(path), "%s/%s", r->dir, r->file);
	r->records = json_load_file(path, 0, NULL);
	r->saved = json_deep_copy(r->records);
	r->pending = json_object();
	r->announced = json_object();
	r->notifies = true;
}

static void save(struct reminders *r)
{
	if (!r->dir || !r->records || json_equal(r->records, r->saved))
		return;
	auto_fd dir = open(r->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_free char *text = json_dumps(r->records, 0);

	if (dir >= 0 && text)
		(void)!fdio_replace(dir, r->file, bytes_text(text), 0600); /* I2 */
	json_decref(r->saved);
	r->saved = json_deep_copy(r->records);
}

/* Return when a problem began.  One that was there before this command started is taken to be as
 * old as the oldest file that lacks a copy. */
static uint64_t began_ms(const struct reminders *r, const json_t *record, const json_t *folder,
			 uint64_t wall_ms)
{
	uint64_t since_ms = field_number(record, "since_ms");

	if (!since_ms && !r->has_assessed)
		since_ms = field_number(json_object_get(folder, "safety"), "lacking_since_ms");
	return since_ms ? MIN(since_ms, wall_ms) : wall_ms;
}

static bool is_due(enum problem_notify notify, const json_t *record, uint64_t wall_ms)
{
	const uint64_t notified_ms = field_number(record, "notified_ms");

	if (notified_ms)
		return notify != ANNOUNCE_ONCE && wall_ms - notified_ms >= REPEAT_MS;
	return notify != ANNOUNCE_DAY || wall_ms - field_number(record, "since_ms") >= VALUES_DAY;
}

/* Return the group that all problems share with those of other folders, or "". */
static const char *shared_group(const json_t *folder, const json_t *problems)
{
	const json_t *first = json_array_get(problems, 0);

	/* Files lack copies for reasons of their own folder, unless this device is away. */
	if (json_object_get(first, "files") && !absence_is_total(folder))
		return "";
	for (size_t i = 1; i < json_array_size(problems); i++)
		if (!field_is(json_array_get(problems, i), "group", field_text(first, "group")))
			return "";
	return field_text(first, "group");
}

/* Return the time of the latest notification that covers a record, given its own time or 0. */
static uint64_t covered_ms(const struct reminders *r, const json_t *record, uint64_t own_ms)
{
	uint64_t group_ms = own_ms, away_ms = 0;
	const json_t *other;
	const char *key;

	if (!r->notifies || !field_text(record, "group")[0])
		return own_ms;
	json_object_foreach(r->records, key, other)
	{
		if (field_is(other, "group", field_text(record, "group")))
			group_ms = MAX(group_ms, field_number(other, "notified_ms"));
		if (field_flag(other, "away") && field_flag(record, "away"))
			away_ms = MAX(away_ms, field_number(other, "notified_ms"));
	}
	return group_ms ? MAX(group_ms, away_ms) : 0;
}

static bool is_announced(enum problem_kind kind, const char *mute)
{
	const enum problem_notify notify = problem_row(kind)->notify;

	return notify != ANNOUNCE_NEVER && notify != ANNOUNCE_EACH && !problem_is_muted(kind, mute);
}

/* Handle a folder's problems of one kind. */
static void update_kind(struct reminders *r, struct update *u, const json_t *folder,
			const json_t *problems)
{
	const enum problem_kind kind = problem_kind_of(json_array_get(problems, 0));
	const enum problem_notify notify = problem_row(kind)->notify;
	const size_t count = notify == ANNOUNCE_DAY ? 1 : json_array_size(problems);
	const char *name = field_text(folder, "name");
	char key[PATHS_MAX];

	if (!is_announced(kind, u->mute))
		return;
	(void)snprintf(key, sizeof(key), "%s/%s", name, problem_row(kind)->id);
	const json_t *old = json_object_get(r->records, key);
	json_auto_t *record = json_object();

	field_set_number(record, "since_ms", began_ms(r, old, folder, u->wall_ms));
	field_set_number(record, "count", count);
	field_set_text(record, "group", shared_group(folder, problems));
	field_set_flag(record, "away", absence_is_total(folder));
	const bool has_grown = count > field_number(old, "count");
	const uint64_t notified_ms =
		covered_ms(r, record, has_grown ? 0 : field_number(old, "notified_ms"));

	if (notified_ms)
		field_set_number(record, "notified_ms", MIN(notified_ms, u->wall_ms));
	(void)json_object_set(u->records, key, record);
	if (!is_due(notify, record, u->wall_ms))
		return;
	const bool was_announced = field_flag(r->announced, key);
	const bool was_due = was_announced || json_object_get(r->pending, key);
	const bool is_new = !was_due || has_grown;
	const uint64_t at_ms = is_new ? u->now_ms + GRACE_MS : field_number(r->pending, key);

	if (at_ms > u->now_ms) {
		field_set_number(u->pending, key, at_ms);
		r->due_ms = MIN(r->due_ms, at_ms);
		return;
	}
	field_set_flag(u->announced, key, true);
	for (size_t i = 0; !was_announced && i < json_array_size(problems); i++)
		(void)json_array_append_new(u->events,
					    event_text_problem(name, json_array_get(problems, i)));
}

/* Keep the records of a folder whose problems are unknown, as while its disk is not there yet. */
static void keep_records(const struct reminders *r, struct update *u, const char *name)
{
	const char *key;
	json_t *record;

	json_object_foreach(r->records, key, record)
	{
		if (paths_is_within(key, name))
			(void)json_object_set(u->records, key, record);
	}
}

static bool is_worth_announcing(const struct reminders *r, const struct update *u,
				const json_t *problems, const json_t *problem)
{
	if (!r->notifies) /* A script gets every event. */
		return true;
	if (digest_is_quiet(problem))
		return false;
	const json_t *cause = causes_find(problems, problem);

	return !cause || !is_announced(problem_kind_of(cause), u->mute);
}

static void update_folder(struct reminders *r, struct update *u, const json_t *folder)
{
	const json_t *problems = json_object_get(folder, "problems");
	json_auto_t *same_kind = json_array();
	json_t *problem;
	size_t i;

	if (r->folder && !field_is(folder, "name", r->folder))
		return;
	if (problem_kind_of(json_array_get(problems, 0)) == PROBLEM_CANNOT_OPEN)
		keep_records(r, u, field_text(folder, "name"));
	json_array_foreach(problems, i, problem)
	{
		if (is_worth_announcing(r, u, problems, problem))
			(void)json_array_append(same_kind, problem);
		if (field_is(json_array_get(problems, i + 1), "id", field_text(problem, "id")))
			continue;
		if (json_array_size(same_kind))
			update_kind(r, u, folder, same_kind);
		(void)json_array_clear(same_kind);
	}
}

bool reminders_is_accident(const json_t *condition)
{
	return json_object_get(condition, "began_ms") != NULL;
}

bool reminders_take_accident(struct reminders *r, const json_t *condition)
{
	const uint64_t wall_ms = (uint64_t)clock_wall_ms();
	char key[PATHS_MAX];

	(void)snprintf(key, sizeof(key), "%c%s/%llu", ACCIDENT_MARK, field_text(condition, "key"),
		       (unsigned long long)field_number(condition, "began_ms"));
	if (!json_is_object(r->records)) { /* I2 */
		json_decref(r->records);
		r->records = json_object();
	}
	if (!json_is_object(json_object_get(r->records, key)))
		field_set(r->records, key, json_object());
	json_t *record = json_object_get(r->records, key);
	const uint64_t retry_ms = field_number(r->pending, key);

	/* The time is rounded, so that it causes only one write a week. */
	field_set_number(record, "seen_ms", wall_ms - wall_ms % REPEAT_MS);
	if (field_number(record, "notified_ms") || field_flag(r->announced, key))
		return false;
	if (retry_ms > clock_usec() / 1000) {
		r->due_ms = MIN(r->due_ms, retry_ms);
		return false;
	}
	(void)json_object_del(r->pending, key);
	field_set_flag(r->announced, key, true);
	return true;
}

static void keep_accidents(const struct reminders *r, struct update *u)
{
	const char *key;
	json_t *record;

	json_object_foreach(r->records, key, record)
	{
		if (key[0] != ACCIDENT_MARK ||
		    field_number(record, "seen_ms") + ACCIDENT_MEMORY_MS < u->wall_ms)
			continue;
		(void)json_object_set(u->records, key, record);
		(void)json_object_set(u->pending, key, json_object_get(r->pending, key));
		(void)json_object_set(u->announced, key, json_object_get(r->announced, key));
	}
}

json_t *reminders_update(struct reminders *r, const json_t *folders, const char *mute)
{
	struct update u = {
		.mute = mute, .now_ms = clock_usec() / 1000, .wall_ms = (uint64_t)clock_wall_ms()};

	r->due_ms = u.now_ms + IDLE_MS;
	if (!folders)
		return NULL;
	u.records = json_object();
	u.pending = json_object();
	u.announced = json_object();
	u.events = json_array();
	keep_accidents(r, &u);
	for (size_t i = 0; i < json_array_size(folders); i++)
		update_folder(r, &u, json_array_get(folders, i));
	json_decref(r->records);
	json_decref(r->pending);
	json_decref(r->announced);
	r->records = u.records;
	r->pending = u.pending;
	r->announced = u.announced;
	r->has_assessed = true;
	r->expects_more = r->due_ms <= u.now_ms + GRACE_MS;
	save(r);
	return u.events;
}

void reminders_confirm(struct reminders *r, bool is_delivered)
{
	const uint64_t backoff_ms = MIN(2 * r->backoff_ms + GRACE_MS, (uint64_t)BACKOFF_MAX_MS);
	const uint64_t retry_ms = clock_usec() / 1000 + backoff_ms;
	const json_t *unused;
	const char *key;

	json_object_foreach(r->announced, key, unused)
	{
		r->backoff_ms = is_delivered ? 0 : backoff_ms;
		if (is_delivered) { /* I1 */
			field_set_signed(json_object_get(r->records, key), "notified_ms",
					 clock_wall_ms());
		} else {
			field_set_number(r->pending, key, retry_ms);
			r->due_ms = MIN(r->due_ms, retry_ms);
		}
	}
	(void)json_object_clear(r->announced);
	save(r);
}

void reminders_fini(struct reminders *r)
{
	json_decref(r->records);
	json_decref(r->saved);
	json_decref(r->pending);
	json_decref(r->announced);
}
