// SPDX-License-Identifier: MIT
/* test_gateway.c - the gateway's address and certificate, and whom the roster lets in */
#include "base/cleanup.h"
#include "base/duration.h"
#include "cli/gateway/gateway_address.h"
#include "cli/gateway/gateway_certificate.h"
#include "cli/gateway/gateway_facts.h"
#include "cli/gateway/gateway_link.h"
#include "os/field.h"
#include "os/rand.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_address(void **)
{
	static const struct {
		struct gateway_place place;
		const char *url, *reach;
	} rows[] = {
		{{"", "0.0.0.0", 8, "", "", "10.0.0.2"}, "https://10.0.0.2:8/", "home"},
		{{"", "::", 8, "", "nas.local", "10.0.0.2"}, "https://nas.local:8/", "home"},
		{{"", "0.0.0.0", 8, "", "", "192.0.2.1"}, "https://192.0.2.1:8/", "public"},
		{{"", "0.0.0.0", 8, "", "", "127.0.0.1"}, "https://127.0.0.1:8/", "computer"},
		{{"", "0.0.0.0", 443, "a.example", "nas.local", ""},
		 "https://a.example/",
		 "public"},
		{{"", "0.0.0.0", 8, "nas", "nas.local", ""}, "https://nas:8/", "home"},
		{{"", "127.0.0.1", 8, "a.example", "", ""}, "https://127.0.0.1:8/", "computer"},
		{{"", "fd00::1", 8, "", "nas.local", ""}, "https://[fd00::1]:8/", "home"},
		{{"https://a.example/b", "127.0.0.1", 8, "", "", ""},
		 "https://a.example/b/",
		 "public"},
		{{"https://nas.lan:1/", "127.0.0.1", 8, "", "", ""}, "https://nas.lan:1/", "home"},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *address = gateway_address_choose(&rows[i].place);

		assert_string_equal(field_text(address, "url"), rows[i].url);
		assert_string_equal(field_text(address, "reach"), rows[i].reach);
	}
}

static void test_certificate(void **)
{
	constexpr int64_t now_ms = 20000 * DAY_MS;
	json_auto_t *names = json_pack("[s, s, s]", "10.0.0.2", "localhost", "nas.local");
	auto_free char *first = gateway_certificate_make(names, now_ms);
	auto_free char *second = gateway_certificate_make(names, now_ms);
	json_auto_t *facts = gateway_certificate_describe(first);

	assert_true(gateway_certificate_fits(first, first));
	assert_false(gateway_certificate_fits(first, second));
	assert_false(gateway_certificate_fits("", ""));
	assert_null(gateway_certificate_describe("text"));
	assert_true(field_flag(facts, "self_signed"));
	assert_string_equal(field_text(facts, "name"), "nas.local");
	assert_int_equal(field_number(facts, "expires_ms"), now_ms + 823 * DAY_MS);
}

/* ---- the rules.  The credential is made on day 10, and it is day 20. ---- */

#define DAY(n) ((n) * DAY_MS)
#define MEMBER(label, ...) {.name = "pc", .person = label, __VA_ARGS__}
#define WRITER .role = ROLE_WRITER
#define HERS .was_hers_here = true, .was_hers_anywhere = true
#define GONE(how, day) .removal = GATEWAY_##how, .removed_ms = DAY(day)

constexpr size_t ROW_MEMBERS = 3;

static struct gateway_roster *roster_of(const struct gateway_member members[ROW_MEMBERS])
{
	struct gateway_roster *roster = calloc(1, sizeof(*roster) + ROW_MEMBERS * sizeof(*members));

	assert_non_null(roster);
	roster->since_ms = DAY(10);
	roster->now_ms = DAY(20);
	for (size_t k = 0; k < ROW_MEMBERS && members[k].name; k++) {
		roster->count++;
		roster->members[k] = members[k];
	}
	return roster;
}

static void test_password(void **)
{
	static const struct {
		enum gateway_verdict verdict;
		struct gateway_member members[ROW_MEMBERS];
	} rows[] = {
		{GATEWAY_OPEN, {MEMBER("eve", WRITER)}},
		/* G1 */
		{GATEWAY_OPEN, {MEMBER("eve", .until_ms = DAY(15))}},
		{GATEWAY_OPEN, {MEMBER("eve", WRITER, .until_ms = DAY(10))}},
		{GATEWAY_OPEN, {MEMBER("eve", .until_ms = DAY(9), GONE(RETIRED, 12))}},
		/* G2 */
		{GATEWAY_REVOCATION, {MEMBER("", GONE(REVOKED, 12))}},
		{GATEWAY_REVOCATION, {MEMBER("eve", WRITER), MEMBER("eve", GONE(REVOKED, 12))}},
		{GATEWAY_REVOCATION, {MEMBER("eve", WRITER, GONE(REVOKED, 12))}},
		/* G3 */
		{GATEWAY_LAST_DAY_PASSED, {MEMBER("", WRITER, .until_ms = DAY(20) - 1)}},
		{GATEWAY_LAST_WEEK, {MEMBER("", WRITER, .until_ms = DAY(20))}},
		{GATEWAY_LAST_WEEK, {MEMBER("", WRITER, .until_ms = DAY(27))}},
		{GATEWAY_OPEN, {MEMBER("", WRITER, .until_ms = DAY(27) + 1)}},
		{GATEWAY_OPEN, {MEMBER("", .role = ROLE_ADMIN, .until_ms = DAY(15))}},
		{GATEWAY_OPEN, {MEMBER("eve", WRITER, .until_ms = DAY(15)), MEMBER("Eve", WRITER)}},
		{GATEWAY_LAST_DAY_PASSED,
		 {MEMBER("", WRITER, .until_ms = DAY(15)), MEMBER("", WRITER)}},
		{GATEWAY_LAST_DAY_PASSED, {MEMBER("", .until_ms = DAY(15), GONE(LEFT, 14))}},
		/* G4 */
		{GATEWAY_NO_MEMBER, {MEMBER("eve", GONE(RETIRED, 12)), MEMBER("bob", WRITER)}},
		{GATEWAY_OPEN, {MEMBER("eve", GONE(RETIRED, 12)), MEMBER("eve", WRITER)}},
		{GATEWAY_OPEN, {MEMBER("eve", GONE(LEFT, 12))}},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		auto_free struct gateway_roster *roster = roster_of(rows[i].members);

		if (gateway_rule_password(roster).verdict != rows[i].verdict)
			fail_msg("row %zu gives %d", i, gateway_rule_password(roster).verdict);
	}
}

static const struct gateway_holder eve = {"eve", false, false}, own = {"", true, true};
static const struct {
	const struct gateway_holder *holder;
	enum gateway_verdict verdict;
	enum role role;
	struct gateway_member members[ROW_MEMBERS];
} logins[] = {
	{&eve, GATEWAY_OPEN, ROLE_WRITER, {MEMBER("eve", HERS, WRITER)}},
	{&eve,
	 GATEWAY_OPEN,
	 ROLE_READER,
	 {MEMBER("eve", HERS, .role = ROLE_READER), MEMBER("bob", WRITER)}},
	{&eve, GATEWAY_NO_MEMBER, ROLE_NONE, {MEMBER("eve", HERS, .role = ROLE_HELPER)}},
	{&eve,
	 GATEWAY_LAST_DAY_PASSED,
	 ROLE_NONE,
	 {MEMBER("eve", HERS, WRITER, .until_ms = DAY(19))}},
	{&eve,
	 GATEWAY_OPEN,
	 ROLE_READER,
	 {MEMBER("eve", HERS, WRITER, .until_ms = DAY(19)), MEMBER("eve", .role = ROLE_READER)}},
	/* G5 */
	{&eve, GATEWAY_NO_MEMBER, ROLE_NONE, {MEMBER("eve", WRITER)}},
	{&eve, GATEWAY_NO_MEMBER, ROLE_NONE, {MEMBER("bob", HERS, WRITER)}},
	{&eve, GATEWAY_NO_MEMBER, ROLE_NONE, {MEMBER("", .was_hers_anywhere = true, WRITER)}},
	{&eve, GATEWAY_OPEN, ROLE_WRITER, {MEMBER("eve", .was_hers_anywhere = true, WRITER)}},
	{&own, GATEWAY_OPEN, ROLE_WRITER, {MEMBER("ann", .was_hers_anywhere = true, WRITER)}},
	{&own,
	 GATEWAY_NO_MEMBER,
	 ROLE_NONE,
	 {MEMBER("", HERS, WRITER, GONE(LEFT, 12)), MEMBER("", WRITER)}},
	/* G6 */
	{&eve,
	 GATEWAY_OPEN,
	 ROLE_WRITER,
	 {MEMBER("eve", WRITER, .joined_ms = DAY(14)),
	  MEMBER("eve", .joined_ms = DAY(11), GONE(LEFT, 15)),
	  MEMBER("eve", HERS, GONE(RETIRED, 12))}},
	{&eve,
	 GATEWAY_NO_MEMBER,
	 ROLE_NONE,
	 {MEMBER("eve", HERS, GONE(RETIRED, 12)), MEMBER("eve", WRITER, .joined_ms = DAY(13))}},
	/* G7 */
	{&eve,
	 GATEWAY_REVOCATION,
	 ROLE_NONE,
	 {MEMBER("eve", HERS, WRITER), MEMBER("eve", GONE(REVOKED, 12))}},
	{&eve,
	 GATEWAY_REVOCATION,
	 ROLE_NONE,
	 {MEMBER("", .was_hers_anywhere = true, GONE(REVOKED, 12))}},
	{&eve, GATEWAY_NO_MEMBER, ROLE_NONE, {MEMBER("eve", GONE(REVOKED, 12))}},
	{&eve,
	 GATEWAY_OPEN,
	 ROLE_WRITER,
	 {MEMBER("eve", HERS, WRITER), MEMBER("bob", GONE(REVOKED, 12)),
	  MEMBER("", GONE(REVOKED, 12))}},
	{&own,
	 GATEWAY_REVOCATION,
	 ROLE_NONE,
	 {MEMBER("", HERS, WRITER), MEMBER("", GONE(REVOKED, 12))}},
	{&own,
	 GATEWAY_REVOCATION,
	 ROLE_NONE,
	 {MEMBER("ann", .is_watched = true, GONE(REVOKED, 12))}},
	{&own,
	 GATEWAY_OPEN,
	 ROLE_WRITER,
	 {MEMBER("", HERS, WRITER), MEMBER("", .is_foreign = true, GONE(REVOKED, 12)),
	  MEMBER("bob", GONE(REVOKED, 12))}},
};

static void test_login(void **)
{
	for (size_t i = 0; i < ARRAY_LEN(logins); i++) {
		struct gateway_roster *roster = roster_of(logins[i].members);
		const struct gateway_decision d = gateway_rule_login(roster, *logins[i].holder);

		free(roster);
		if (d.verdict != logins[i].verdict || d.role != logins[i].role)
			fail_msg("row %zu gives %d and the role %d", i, d.verdict, d.role);
	}
}

static json_t *standing_with(const char *folder, const char *removal, int64_t time_ms)
{
	return json_pack("{s:[{s:s, s:i, s:{s:{s:[{s:s, s:s, s:I}]}}}]}", "folders", "id", folder,
			 "now_ms", 1, "members", "device", "removals", "id", removal, "kind",
			 "revoked", "time_ms", (json_int_t)time_ms);
}

/* G1: a clock decides only in a folder that the baseline lacks. */
static void test_baseline(void **)
{
	static const struct {
		const char *folder, *removal;
		int64_t time_ms;
		enum gateway_removal counts_as;
	} rows[] = {
		{"known", "old", INT64_MAX, GATEWAY_STAYED},
		{"known", "new", 0, GATEWAY_REVOKED},
		{"later", "new", 0, GATEWAY_STAYED},
		{"later", "new", INT64_MAX, GATEWAY_REVOKED},
	};
	json_auto_t *before = standing_with("known", "old", 0);
	json_auto_t *baseline = gateway_facts_baseline(before);

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *now = standing_with(rows[i].folder, rows[i].removal, rows[i].time_ms);
		auto_free struct gateway_roster *roster = gateway_facts_roster(
			gateway_facts_folder(now, "id", rows[i].folder), baseline, nullptr);

		assert_int_equal(roster->members[0].removal, rows[i].counts_as);
	}
}

static void test_limit(void **)
{
	static const struct {
		struct gateway_self self;
		enum role limit;
	} rows[] = {
		{{.role = ROLE_ADMIN}, ROLE_WRITER},
		{{.role = ROLE_WRITER}, ROLE_WRITER},
		{{.role = ROLE_READER}, ROLE_READER},
		{{.role = ROLE_HELPER}, ROLE_NONE},
		{{.role = ROLE_NONE}, ROLE_NONE},
		{{.role = ROLE_ADMIN, .is_removed = true}, ROLE_NONE},
		{{.role = ROLE_WRITER, .has_ended = true}, ROLE_NONE},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(gateway_rule_limit(rows[i].self), rows[i].limit);
}

static void test_link(void **)
{
	static const struct {
		const char *link_folder, *succession, *folder;
		int64_t now_ms;
		enum gateway_link_state state;
		bool is_suspended;
	} rows[] = {
		{"a", "unbroken", "a", 99, GATEWAY_LINK_WORKS, false},
		{nullptr, "unbroken", "a", 99, GATEWAY_LINK_WORKS, false},
		{"a", nullptr, nullptr, 99, GATEWAY_LINK_UNKNOWN, false},
		{"a", "absent", "a", 99, GATEWAY_LINK_ABSENT, true},
		{"a", "returned", "a", 99, GATEWAY_LINK_RETURNED, true},
		{"a", "other", "a", 99, GATEWAY_LINK_OTHER, true},
		{"a", "a later word", "a", 99, GATEWAY_LINK_OTHER, true},
		{"a", "unbroken", "b", 99, GATEWAY_LINK_OTHER, true},
		{"a", "unbroken", "a", 100, GATEWAY_LINK_EXPIRED, false},
		{"a", "absent", "a", 100, GATEWAY_LINK_EXPIRED, false},
		{"a", nullptr, nullptr, 100, GATEWAY_LINK_EXPIRED, false},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *link = json_pack("{s:i, s:s*}", "expires_ms", 100, "folder_id",
					      rows[i].link_folder);
		json_auto_t *trace = json_pack("{s:s*, s:s*}", "succession", rows[i].succession,
					       "folder_id", rows[i].folder);

		assert_int_equal(gateway_link_decide(link, trace, rows[i].now_ms), rows[i].state);
		assert_int_equal(gateway_link_suspension(rows[i].state) != nullptr,
				 rows[i].is_suspended);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_address),  cmocka_unit_test(test_certificate),
		cmocka_unit_test(test_password), cmocka_unit_test(test_login),
		cmocka_unit_test(test_baseline), cmocka_unit_test(test_limit),
		cmocka_unit_test(test_link),
	};

	rand_init();
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
