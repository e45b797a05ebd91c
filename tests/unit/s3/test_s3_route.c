// SPDX-License-Identifier: MIT
/* test_s3_route.c - addressing and redirects, including those of AWS, which no other test can reach
 */
#include "s3/s3_route.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

static struct s3_settings settings_of(const char *bucket, const char *endpoint, const char *region)
{
	struct s3_settings s = {.prefix = "p"};

	(void)snprintf(s.bucket, sizeof(s.bucket), "%s", bucket);
	(void)snprintf(s.endpoint, sizeof(s.endpoint), "%s", endpoint);
	(void)snprintf(s.region, sizeof(s.region), "%s", region);
	return s;
}

static void expect_address(struct s3_route r, const struct s3_settings *s, const char *expected)
{
	char host[S3_ROUTE_HOST_MAX];
	struct wr text = {0};

	s3_route_host(&r, s, host);
	wr_bytes(&text, bytes_text(r.uses_tls ? "https://" : "http://"));
	wr_bytes(&text, bytes_text(host));
	s3_route_path(&r, s, "a", &text);
	wr_u8(&text, 0);
	assert_string_equal((const char *)text.at, expected);
	wr_fini(&text);
}

static void test_automatic_addressing(void **state)
{
	static const char *const cases[][4] = {
		{"b", "", "eu-west-1", "https://b.s3.eu-west-1.amazonaws.com/p/a"},
		{"b", "", "cn-north-1", "https://b.s3.cn-north-1.amazonaws.com.cn/p/a"},
		{"b.c", "", "eu-west-1", "https://s3.eu-west-1.amazonaws.com/b.c/p/a"},
		{"Old_B", "", "us-east-1", "https://s3.us-east-1.amazonaws.com/Old_B/p/a"},
		{"b", "https://s3.amazonaws.com", "us-east-1", "https://b.s3.amazonaws.com/p/a"},
		{"b", "http://[::1]:3900", "garage", "http://[::1]:3900/b/p/a"},
		{"b", "https://s3.example", "r", "https://s3.example/b/p/a"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct s3_settings s = settings_of(cases[i][0], cases[i][1], cases[i][2]);

		expect_address(s3_route_of(&s), &s, cases[i][3]);
	}
}

static void test_region_selects_the_server_only_on_aws(void **state)
{
	static const char *const cases[][2] = {
		{"", "https://b.s3.sa-east-1.amazonaws.com/p/a"},
		{"https://s3.dualstack.us-east-1.amazonaws.com",
		 "https://b.s3.dualstack.sa-east-1.amazonaws.com/p/a"},
		{"https://s3.us-east-1.example", "https://s3.us-east-1.example/b/p/a"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct s3_settings s = settings_of("b", cases[i][0], "us-east-1");
		struct s3_route r = s3_route_of(&s);

		s3_route_set_region(&r, "sa-east-1");
		assert_string_equal(r.region, "sa-east-1");
		expect_address(r, &s, cases[i][1]);
	}
}

static void test_redirects(void **state)
{
	static const char *const cases[][3] = {
		/* endpoint, location, refusal */
		{"", "https://b.s3-eu-west-1.amazonaws.com/p/a", NULL},
		{"", "https://s3.eu-west-1.amazonaws.com/b/p/a", NULL},
		{"", "http://b.s3.eu-west-1.amazonaws.com/p/a", "an address without TLS"},
		{"", "https://s3-mine.s3.amazonaws.com/b/p/a", "an unrelated host"},
		{"", "https://other.s3.us-east-1.amazonaws.com/b/p/a", "an unrelated host"},
		{"", "https://ec2-1.compute-1.amazonaws.com/b/p/a", "an unrelated host"},
		{"", "https://b.s3.amazonaws.com.example/p/a", "an unrelated host"},
		{"https://s3.example", "https://node2.s3.example:9000/b/p/a", NULL},
		{"https://s3.example", "https://b.s3.example/p/a", NULL},
		{"http://s3.example", "https://s3.example/b/p/a", NULL},
		{"https://s3.example", "https://evils3.example/b/p/a", "an unrelated host"},
		{"https://s3.example", "https://example/b/p/a", "an unrelated host"},
		{"https://s3.example", "https://evil.example#.s3.example/b/p/a",
		 "an unrelated host"},
		{"https://s3.example", "https://evil.example\\.s3.example/b/p/a",
		 "an invalid address"},
		{"https://s3.example", "file:///b/p/a", "an invalid address"},
		{"https://s3.example", "https://s3.example/b/p/other", "another path"},
		{"https://[::1]", "https://[::2]/b/p/a", "an unrelated host"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct s3_settings s = settings_of("b", cases[i][0], "us-east-1");
		struct s3_route r = s3_route_of(&s);
		const char *refusal = s3_route_follow(&r, &s, "a", cases[i][1]);

		assert_string_equal(refusal ? refusal : "", cases[i][2] ? cases[i][2] : "");
		if (refusal)
			assert_string_equal(r.server, s3_route_of(&s).server);
		else
			expect_address(r, &s, cases[i][1]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_automatic_addressing),
		cmocka_unit_test(test_region_selects_the_server_only_on_aws),
		cmocka_unit_test(test_redirects)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
