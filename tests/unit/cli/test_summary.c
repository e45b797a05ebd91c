// SPDX-License-Identifier: MIT
/* test_summary.c - "can I leave now?": what is here, what is unsent, and which keepers matter */
#include "base/bytes.h"
#include "cli/status/diagnose.h"
#include "cli/status/digest.h"
#include "cli/status/problem.h"
#include "cli/status/reach.h"
#include "cli/status/wording.h"
#include "os/clock.h"
#include "os/field.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define MEMBER(name, more) "{'name':'" name "','device':'" name "','role':'writer'" more "}"
#define KEEPER(name, more) MEMBER(name, ",'keeper':true" more)
#define HERE ",'connected':true"
#define GONE ",'silent':true"
#define AT(address) ",'addresses':'" address ":27182'"
#define OTHERS(list) "'other_members':[" list "]"
#define UNKEPT(class) "'unkept':{'" class "':{'files':2,'bytes':5000}}"

/* Diagnose a folder.  Its facts are JSON with single quotes, and replace the defaults. */
static json_t *diagnosed(const char *facts)
{
	char text[1024];

	(void)snprintf(text, sizeof(text),
		       "{'name':'f','role':'admin','mount':'/m','members':3,'connected':1,"
		       "'files':2,%s}",
		       facts);
	for (char *at = text; (at = strchr(at, '\''));)
		*at = '"';
	json_t *folder = json_loads(text, 0, NULL);

	assert_non_null(folder);
	diagnose_folder(folder, json_object_get(folder, "other_members"));
	return folder;
}

static void what_is_here(void **state)
{
	static const char *const rows[][3] = {
		{"'size':4096,'local':4096,'safety':{}", "all", "all 4.0 KiB here"},
		{"'size':4096,'local':1024,'safety':{}", "some", "1.0 of 4.0 KiB here"},
		{"'size':4096,'local':512,'safety':{}", "some", "512 bytes of 4.0 KiB here"},
		{"'size':4096,'local':0,'safety':{}", "none", "0 of 4.0 KiB here"},
		{"'size':4096,'local':0,'safety':{},'has_everything':true", "none",
		 "0 of 4.0 KiB here"},
		{"'size':4096,'local':4096,'safety':{'outdated':true}", "unknown",
		 "about 4.0 KiB here"},
		{"'size':4096,'local':0,'safety':{'outdated':true},'has_everything':true", "all",
		 "all here"},
		{"'piece_bytes':2048", "unknown", "about 2.0 KiB here"},
		{"'has_everything':true", "all", "all here"},
		{"'has_everything':true,'bucket':{}", "unknown", ""},
		{"'files':0", "empty", "empty"},
		{"'role':'helper'", "unknown", ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *folder = diagnosed(rows[i][0]);

		assert_string_equal(field_text(json_object_get(folder, "here"), "state"),
				    rows[i][1]);
		assert_string_equal(field_text(json_object_get(folder, "here"), "text"),
				    rows[i][2]);
	}
}

static void what_is_unsent(void **state)
{
	static const char *const rows[][2] = {
		{"'pending':{'all_files':2}", "2 files unsent"},
		{"'pending':{'all_files':2},'members':1", ""},
		{"'safety':{" UNKEPT("unconfirmed") "}", ""},
		{"'pending':{'changes':true}", "changes unsent"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *folder = diagnosed(rows[i][0]);
		const json_t *unsent = json_object_get(folder, "unsent");

		assert_string_equal(field_text(unsent, "text"), rows[i][1]);
		assert_int_equal(field_flag(unsent, "any"), rows[i][1][0] != 0);
	}
}

#define TRAVELLER "'keepers':2," OTHERS(KEEPER("nas", HERE) "," KEEPER("laptop", GONE))
#define ONLY_ON_NAS "'copies':1,'only_on':[{'name':'nas','files':1}]"
#define NEW_WORK "'safety':{'whole':true," UNKEPT("this_device_only") "}"
#define SPARSE "'size':9000,'store_free':100,'keepers':1,'safety':{" ONLY_ON_NAS ",'missing_bytes':"

static void advice_about_keepers(void **state)
{
	static const struct {
		const char *facts, *present, *absent;
	} rows[] = {
		/* A keeper is away. */
		{TRAVELLER ",'keeps':true", "absent_keeper", "retire"},
		{TRAVELLER ",'keeps':true," NEW_WORK, "absent_keeper", "silent_keeper"},
		{TRAVELLER, "absent_keeper", "warning"},
		{TRAVELLER ",'copies_wanted':2", "silent_keeper", "absent_keeper"},
		{TRAVELLER ",'safety':{" ONLY_ON_NAS "}", "silent_keeper", "absent_keeper"},
		{TRAVELLER ",'keeps':true,'safety':{" UNKEPT("unconfirmed") "}", "silent_keeper",
		 "absent_keeper"},
		{"'keepers':1,'keeps':true," OTHERS(KEEPER("laptop", GONE)), "silent_keeper",
		 "absent_keeper"},
		{"'keepers':2," OTHERS(KEEPER("nas", HERE) "," KEEPER("old", GONE ",'heard_ms':1")),
		 "long_absent", "absent_keeper"},
		/* Only a device that is no keeper can become one. */
		{"'keepers':1,'keeps':true," NEW_WORK "," OTHERS(KEEPER("nas", GONE)),
		 "only on this computer", "peerfs keep"},
		{"'keepers':1,'keeps':true," NEW_WORK
		 "," OTHERS(KEEPER("nas", GONE) "," MEMBER("desk", HERE)),
		 "run on desk", "invite"},
		{"'keepers':1,'keeps':true," NEW_WORK "," OTHERS(KEEPER("nas", ",'full':true")),
		 "To add another computer", "On another computer"},
		{"'keepers':2,'safety':{'copies':1,'copies_wanted':2,'counted':true}",
		 "only some directories", "another computer"},
		/* Holes need no space. */
		{SPARSE "100}", "every file on this computer", "another computer"},
		{SPARSE "101}", "another computer", "every file on this computer"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *folder = diagnosed(rows[i].facts);
		char text[4096] = "";

		assert_true(json_dumpb(json_object_get(folder, "problems"), text, sizeof(text), 0) <
			    sizeof(text));
		if (!strstr(text, rows[i].present) || strstr(text, rows[i].absent))
			fail_msg("row %zu: %s", i, text);
	}
}

#define PUBLIC OTHERS(KEEPER("nas", HERE AT("11.0.0.1")))
#define PRIVATE OTHERS(KEEPER("nas", HERE AT("192.168.1.2")))
#define UNANSWERED OTHERS(KEEPER("nas", AT("11.0.0.1")))
#define DHT_ONLY_HERE "'dht':{'state':'idle'}," PRIVATE
#define NO_KEEPER OTHERS(MEMBER("desk", HERE AT("11.0.0.1")))

#define OWN_ADDRESS(list) "'dht':{'state':'off'},'addresses':'" list ":27182',"
#define SWITCHED_OFF OTHERS(KEEPER("nas", AT("172.17.0.1:27182,192.168.1.2")))
#define NEW_KEY(paper) "'paper':'" paper "','owner_key':{'new':true}," PRIVATE

/* Return true if a person is shown a note, which the folder must have. */
static bool is_shown(const char *facts, enum problem_kind kind)
{
	json_auto_t *status = json_pack("{s:[o]}", "folders", diagnosed(facts));
	json_auto_t *messages = digest_of_status(status);
	const json_t *folder = json_array_get(json_object_get(status, "folders"), 0);
	const json_t *problems = json_object_get(folder, "problems");
	size_t listed = 0, shown = 0;

	for (size_t i = 0; i < json_array_size(problems); i++)
		listed += problem_kind_of(json_array_get(problems, i)) == kind;
	for (size_t i = 0; i < json_array_size(messages); i++)
		shown += problem_kind_of(json_array_get(messages, i)) == kind;
	assert_int_equal(listed, 1);
	return shown > 0;
}

static void notes_that_call_for_no_action_are_quiet(void **state)
{
	static const struct {
		const char *facts;
		enum problem_kind kind;
		bool is_shown;
	} rows[] = {
		{PUBLIC, PROBLEM_REMOTE_ADDRESS, false},
		{UNANSWERED, PROBLEM_OUT_OF_REACH, true},
		{OWN_ADDRESS("192.168.1.20") PRIVATE, PROBLEM_LOCAL_ONLY, false},
		{OWN_ADDRESS("192.168.1.20") SWITCHED_OFF, PROBLEM_OUT_OF_REACH, false},
		{OWN_ADDRESS("[fd00::1]:27182,192.168.1.3") SWITCHED_OFF, PROBLEM_OUT_OF_REACH,
		 false},
		{OWN_ADDRESS("192.168.10.2") SWITCHED_OFF, PROBLEM_OUT_OF_REACH, true},
		{OWN_ADDRESS("172.17.0.1:27182,10.0.0.7") SWITCHED_OFF, PROBLEM_OUT_OF_REACH, true},
		{NEW_KEY("owns"), PROBLEM_NEW_OWNER_KEY, false},
		{NEW_KEY("other_key"), PROBLEM_NEW_OWNER_KEY, true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (is_shown(rows[i].facts, rows[i].kind) != rows[i].is_shown)
			fail_msg("row %zu", i);
}

static void reaching_keepers_from_outside(void **state)
{
	static const char *const rows[][4] = {
		{PUBLIC, PUBLIC, "yes", "Away from home, a full copy can be reached"},
		{PRIVATE, PRIVATE, "no", "Syncs on the home network only"},
		{PUBLIC, PRIVATE, "some", "f: syncs on the home network only"},
		{DHT_ONLY_HERE, PRIVATE, "no",
		 "Syncs on the home network only. Turn on device.dht on nas too"},
		{UNANSWERED, NO_KEEPER, "unknown", ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *folders =
			json_pack("[o, o]", diagnosed(rows[i][0]), diagnosed(rows[i][1]));
		json_auto_t *outside = reach_sum_up(folders);

		assert_string_equal(field_text(outside, "state"), rows[i][2]);
		assert_int_equal(
			strncmp(field_text(outside, "text"), rows[i][3], strlen(rows[i][3])), 0);
	}
}

static void the_dht_needs_two_working_ends(void **state)
{
#define DHT(here, there)                                                                           \
	"'dht':{" here "}," OTHERS(KEEPER("nas", HERE AT("192.168.1.2") ",'dht':'" there "'"))
	static const char *const rows[][2] = {
		{DHT("'state':'idle'", "yes"), "yes"},
		{DHT("'state':'idle'", "unknown"), "no"},
		{DHT("'state':'off'", "yes"), "no"},
		{DHT("'state':'udp_blocked'", "yes"), "unknown"},
		{DHT("'state':'idle','wrong_clock':true", "yes"), "unknown"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *folder = diagnosed(rows[i][0]);
		const json_t *nas = json_array_get(json_object_get(folder, "other_members"), 0);
		const bool works = strcmp(rows[i][1], "yes") == 0;

		assert_string_equal(field_text(folder, "outside"), rows[i][1]);
		assert_int_equal(field_flag(folder, "self_outside"), works);
		assert_int_equal(field_flag(nas, "outside"), works);
	}
}

#define NEW_YEAR_MS (365 * INT64_C(86400000)) /* of 1971 */

int64_t __wrap_clock_wall_ms(void);
int64_t __wrap_clock_wall_ms(void)
{
	return NEW_YEAR_MS + 120000;
}

static void times_are_for_reading(void **state)
{
	(void)state;
	assert_string_equal(wording_moment(NEW_YEAR_MS + 60000).text, "today at 00:01");
	assert_string_equal(wording_moment(NEW_YEAR_MS - 60000).text, "yesterday at 23:59");
	assert_string_equal(wording_moment(60000).text, "on 1970-01-01 at 00:01");
	assert_string_equal(wording_moment(0).text, "at an unknown time");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_here),
		cmocka_unit_test(what_is_unsent),
		cmocka_unit_test(advice_about_keepers),
		cmocka_unit_test(reaching_keepers_from_outside),
		cmocka_unit_test(notes_that_call_for_no_action_are_quiet),
		cmocka_unit_test(the_dht_needs_two_working_ends),
		cmocka_unit_test(times_are_for_reading),
	};

	(void)setenv("TZ", "UTC", 1);
	tzset();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
