// SPDX-License-Identifier: MIT
/* test_digest.c - one cause gives one message and one notification, and hides no other cause */
#include "base/bytes.h"
#include "cli/status/diagnose.h"
#include "cli/status/digest.h"
#include "cli/status/wording.h"
#include "cli/watch/notifier.h"
#include "cli/watch/reminders.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/program.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define KEEPER(name, ms, more)                                                                     \
	"{'name':'" name "','device':'" name "','keeper':true,'contact_ms':" #ms more "}"
#define NAS KEEPER("nas", 60000, ",'silent':true")
#define DESK KEEPER("desk", 120000, ",'silent':true")
#define BROKEN KEEPER("nas", 60000, ",'silent':true,'store_problem':'gone'")
#define REPLACED KEEPER("nas", 60000, ",'silent':true,'replaced':true")
#define HOME(members) "'connected':1,'other_members':[" members "]"
#define AWAY(members) "'other_members':[" members "]"
#define FILES(class) ",'safety':{'whole':true,'unkept':{'" class "':{'files':1,'bytes':5}}}"
#define MISSES(device, path, more) "{'device':'" device "','path':'" path "'" more "}"
#define BOTH_MISS(path) MISSES("desk", path, ",'self':true") "," MISSES("nas", path, "")
#define NO_ROOM(path) MISSES("nas", path, ",'full':true")
#define ONLY_ON_NAS(keepers)                                                                       \
	",'size':5,'safety':{'copies':1,'keepers':" #keepers                                       \
	",'only_on':[{'name':'nas','files':1}]}"

/* Diagnose a folder.  Its facts are JSON with single quotes. */
static json_t *folder(const char *name, const char *facts)
{
	char text[1024];

	(void)snprintf(text, sizeof(text),
		       "{'name':'%s','role':'admin','mount':'/m','members':3,%s}", name, facts);
	for (char *at = text; (at = strchr(at, '\''));)
		*at = '"';
	json_t *f = json_loads(text, 0, NULL);

	assert_non_null(f);
	diagnose_folder(f, json_object_get(f, "other_members"));
	return f;
}

static const struct {
	const char *a, *nas; /* the facts of two folders; one is named like a keeper */
	const char *outline, *present, *absent;
} cases[] = {
	{AWAY(NAS) FILES("unconfirmed"), AWAY(NAS "," DESK) FILES("unconfirmed"),
	 "a, nas: offline;",
	 "every file, last confirmed by desk on 1970-01-01 at 00:02 and nas on 1970-01-01 at 00:01",
	 "peerfs retire"},
	{AWAY(NAS) FILES("unconfirmed"), AWAY(NAS), "a, nas: offline;", "Files were last", "every"},
	{AWAY(NAS) FILES("not_here"), AWAY(NAS) FILES("not_here"),
	 "a, nas: offline;a, nas: no_keeper;", "all except 2 files", "--unreadable"},
	{AWAY(NAS), HOME(NAS), "a: offline;nas: silent_keeper;", "retire nas nas", "FOLDER"},
	{HOME(NAS) FILES("unconfirmed"), HOME(DESK "," NAS),
	 "a, nas: silent_keeper;nas: silent_keeper;", "retire nas\"", "--unreadable"},
	{AWAY(BROKEN), AWAY(BROKEN), "a, nas: keeper_stopped;a, nas: offline;", "retire nas\"",
	 "confirmed"},
	{AWAY(REPLACED), HOME(""), "a: offline;a: silent_keeper;", "lost its address",
	 "peerfs retire"},
	{HOME("") FILES("this_device_only"), HOME("") FILES("this_device_only"),
	 "a, nas: this_device_only;", "2 files (10 bytes) are only on this computer", "1 file"},
	{HOME("") ",'conflicts':1", HOME("") ",'conflicts':1", "a: conflicts;nas: conflicts;",
	 "1 conflict", "FOLDER"},
	{HOME("") ",'eviction_verifying':true",
	 HOME("") ",'disk_full':true,'streaming':'keep_free'", "nas: disk_full;a: waiting;",
	 "an eviction is waiting", "without being stored"},
	{HOME("") ",'unavailable_files':[" BOTH_MISS("x") "," BOTH_MISS("y") "]", HOME(""),
	 "a: unavailable;", "this computer and nas cannot fetch x and y:", "bucket"},
	{HOME("") ",'files_lacking':30,'unavailable_files':[" BOTH_MISS("x") "]", HOME(""),
	 "a: unavailable;", "x and at least 29 more files:", "bucket"},
	{HOME("") ",'unavailable_files':[" NO_ROOM("x") "," NO_ROOM("y") "]", HOME(""),
	 "a: unavailable;", "nas cannot store x and y:", "--unreadable"},
	{HOME("") ONLY_ON_NAS(1), HOME(""), "a: single_copy;", "another computer", "wait"},
	{HOME("") ONLY_ON_NAS(2), HOME(""), "a: single_copy;", "wait a --copies",
	 "another computer"},
};

static void messages(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *status =
			json_pack("{s:[o, o]}", "folders", folder("nas", cases[i].nas),
				  folder("a", cases[i].a));
		json_auto_t *list = digest_of_status(status);
		json_auto_t *outline = json_string("");
		char text[4096] = "";

		for (size_t k = 0; k < json_array_size(list); k++) {
			json_auto_t *prefix = digest_prefix(json_array_get(list, k));

			wording_append(outline, "%s%s;", json_string_value(prefix),
				       field_text(json_array_get(list, k), "id"));
		}
		assert_string_equal(json_string_value(outline), cases[i].outline);
		assert_true(json_dumpb(list, text, sizeof(text), 0) < sizeof(text));
		if (!strstr(text, cases[i].present) || strstr(text, cases[i].absent))
			fail_msg("case %zu: %s", i, text);
	}
}

static void advice_for_a_full_disk(void **state)
{
	static const struct {
		const char *facts, *commands;
	} rows[] = {
		{"'disk_full':true,'keeps':true,'keepers':1", "keep;df;store;gc;"},
		{"'disk_full':true,'keepers':1", "evict;df;store;gc;"},
		{"'disk_full':true,'keeps':true", "df;store;gc;"},
		{"'disk_full':true", "df;store;gc;"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *f = folder("a", rows[i].facts);
		json_auto_t *commands = json_string("");
		const json_t *problem = json_array_get(json_object_get(f, "problems"), 0);
		const json_t *fixes = json_object_get(problem, "fixes");

		for (size_t k = 0; k < json_array_size(fixes); k++) {
			const char *line = field_text(json_array_get(fixes, k), "command");

			line += strncmp(line, "peerfs ", 7) == 0 ? 7 : 0;
			wording_append(commands, "%.*s;", (int)strcspn(line, " "), line);
		}
		assert_string_equal(json_string_value(commands), rows[i].commands);
	}
}

/* ---- notifications ---- */

static uint64_t now_usec = 1000000;
static struct paths paths;
static struct reminders reminders;

uint64_t __wrap_clock_usec(void);
uint64_t __wrap_clock_usec(void)
{
	return now_usec;
}

static void a_minute_passes(void)
{
	now_usec += 60000000;
}

static void login(void)
{
	reminders_fini(&reminders);
	reminders = (struct reminders){0};
	reminders_load(&reminders, &paths, "program", NULL);
}

static int start(void **state)
{
	(void)state;
	(void)snprintf(paths.data, sizeof(paths.data), "/tmp/peerfs-digest-XXXXXX");
	assert_non_null(mkdtemp(paths.data));
	login();
	return 0;
}

static int finish(void **state)
{
	json_auto_t *file = json_sprintf("%s/%s", paths.data, reminders.file);

	(void)state;
	return unlink(json_string_value(file)) || rmdir(paths.data);
}

/* Return how many problems are announced when two folders have these facts for a minute. */
static size_t announced(const char *a, const char *b)
{
	json_auto_t *folders = json_pack("[o, o]", folder("a", a), folder("b", b));

	json_decref(reminders_update(&reminders, folders, ""));
	a_minute_passes();
	json_auto_t *events = reminders_update(&reminders, folders, "");

	reminders_confirm(&reminders, true);
	return json_array_size(events);
}

static void a_trip_is_one_cause(void **state)
{
	(void)state;
	assert_int_equal(announced(AWAY(NAS), AWAY("")), 1);
	assert_int_equal(announced(AWAY(NAS "," DESK), AWAY(DESK)), 0);
	assert_int_equal(announced(AWAY(NAS "," DESK), AWAY(DESK "," REPLACED)), 2);
}

static void at_home_each_keeper_is_a_cause(void **state)
{
	(void)state;
	assert_int_equal(announced(HOME(NAS), HOME("")), 1);
	assert_int_equal(announced(HOME(NAS), HOME(NAS)), 0);
	assert_int_equal(announced(HOME(NAS), HOME("")), 0);
	assert_int_equal(announced(HOME(NAS), HOME(DESK)), 1);
}

static void an_accident_is_delivered_once(void **state)
{
	json_auto_t *accident = json_pack("{s:s, s:i}", "key", "a/accident/1", "began_ms", 1);

	(void)state;
	assert_true(reminders_take_accident(&reminders, accident));
	assert_false(reminders_take_accident(&reminders, accident));
	reminders_confirm(&reminders, false);
	assert_false(reminders_take_accident(&reminders, accident));
	a_minute_passes();
	assert_true(reminders_take_accident(&reminders, accident));
	assert_int_equal(announced(HOME(""), HOME("")), 0);
	login();
	assert_false(reminders_take_accident(&reminders, accident));
	field_set_number(accident, "began_ms", 2);
	assert_true(reminders_take_accident(&reminders, accident));
}

static void add_events(struct notifier *n, const char *type, const char *text)
{
	for (const char *name = "abcde"; *name; name++) {
		json_auto_t *event = json_pack("{s:s, s:s#, s:s}", "type", type, "folder", name, 1,
					       "text", text);

		notifier_add(n, event);
	}
}

static char shown[4096];
static bool shown_stays;

pid_t __wrap_desktop_notify(const char *program, const char *summary, const char *body, bool stays);
pid_t __wrap_desktop_notify(const char *program, const char *summary, const char *body, bool stays)
{
	(void)snprintf(shown, sizeof(shown), "%s\n%s", summary, body);
	shown_stays = stays;
	return program_start((const char *[]){program, NULL}, (int[]){-1, -1, -1}, NULL);
}

static void alerts_come_first_and_whole(void **state)
{
	static struct notifier n;
	json_auto_t *alert = json_sprintf("%500s", "undo");
	json_auto_t *expected = json_string("peerfs: 5 alerts, 5 conflicts, 1 new computer\n");

	(void)state;
	assert_int_equal(notifier_init(&n, "true"), EXIT_DONE);
	n.is_desktop = true;
	add_events(&n, "conflict", "f");
	add_events(&n, "joined", "laptop has joined");
	add_events(&n, "alert", json_string_value(alert));
	a_minute_passes();
	(void)notifier_work(&n, false);
	assert_int_equal(program_wait(n.child), 0);
	for (const char *name = "abcde"; *name; name++)
		wording_append(expected, "%c: %s\n", *name, json_string_value(alert));
	wording_append(expected, "and 6 more");
	assert_string_equal(shown, json_string_value(expected));
	notifier_fini(&n);
}

/* Send a burst of a note and one more event, and return whether its notification stays. */
static bool stays_with(const char *type, const char *severity)
{
	static struct notifier n;
	json_auto_t *note = json_pack("{s:s, s:s}", "type", "problem", "severity", "note");
	json_auto_t *event = json_pack("{s:s, s:s*}", "type", type, "severity", severity);

	assert_int_equal(notifier_init(&n, "true"), EXIT_DONE);
	n.is_desktop = true;
	notifier_add(&n, note);
	notifier_add(&n, event);
	a_minute_passes();
	(void)notifier_work(&n, false);
	assert_int_equal(program_wait(n.child), 0);
	notifier_fini(&n);
	return shown_stays;
}

static void only_notes_expire(void **state)
{
	(void)state;
	assert_true(stays_with("alert", NULL));
	assert_false(stays_with("problem", "note"));
	assert_true(stays_with("problem", "warning"));
	assert_false(stays_with("locked", NULL));
	assert_true(stays_with("problem", "error"));
	assert_true(stays_with("conflict", NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(messages),
		cmocka_unit_test(advice_for_a_full_disk),
		cmocka_unit_test_setup_teardown(a_trip_is_one_cause, start, finish),
		cmocka_unit_test_setup_teardown(at_home_each_keeper_is_a_cause, start, finish),
		cmocka_unit_test_setup_teardown(an_accident_is_delivered_once, start, finish),
		cmocka_unit_test(alerts_come_first_and_whole),
		cmocka_unit_test(only_notes_expire),
	};

	(void)setenv("TZ", "UTC", 1);
	tzset();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
