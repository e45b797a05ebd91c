// SPDX-License-Identifier: MIT
/* test_gateway.c - the gateway's address and certificate */
#include "base/cleanup.h"
#include "base/duration.h"
#include "cli/gateway/gateway_address.h"
#include "cli/gateway/gateway_certificate.h"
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_address),
		cmocka_unit_test(test_certificate),
	};

	rand_init();
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
