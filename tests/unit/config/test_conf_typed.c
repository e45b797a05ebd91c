// SPDX-License-Identifier: MIT
/* test_conf_typed.c - peerfs.conf as people type and save it, and as version 0.1 wrote it */
#include "base/rng.h"
#include "base/text.h"
#include "config/conf.h"
#include "os/fdio.h"
#include "scratch.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define NO_BREAK_SPACE "\xc2\xa0"
#define FILE_NAME "peerfs.conf"

static const struct text_encoding utf8 = {.unit_size = 1};

static void save(const char *text, struct text_encoding encoding)
{
	struct wr content = {0};

	assert_true(text_encode(bytes_text(text), encoding, &content));
	FILE *f = fopen(FILE_NAME, "we");

	assert_non_null(f);
	assert_int_equal(fwrite(content.at, 1, content.len, f), content.len);
	assert_int_equal(fclose(f), 0);
	wr_fini(&content);
}

static void file_is(const char *text, struct text_encoding encoding)
{
	struct wr expected = {0};
	char *content;
	size_t len;

	assert_true(text_encode(bytes_text(text), encoding, &expected));
	OK(fdio_slurp(AT_FDCWD, FILE_NAME, 10000, &content, &len));
	assert_int_equal(len, expected.len);
	assert_memory_equal(content, expected.at, len);
	free(content);
	wr_fini(&expected);
}

static void count(void *arg, unsigned line, const char *text)
{
	(void)line, (void)text;
	++*(unsigned *)arg;
}

static void value_is(const char *key, const char *expected, unsigned expected_warnings)
{
	char value[PATHS_MAX], why[CONF_WHY];
	unsigned warnings = 0;

	if (conf_get(FILE_NAME, key, value, sizeof(value), why, sizeof(why)))
		fail_msg("%s", why);
	assert_string_equal(value, expected);
	assert_int_equal(
		conf_check(FILE_NAME, &(struct conf_listener){.warning = count, .arg = &warnings}),
		0);
	assert_int_equal(warnings, expected_warnings);
}

static void set(const char *key, const char *value)
{
	char why[CONF_WHY];

	if (conf_set(FILE_NAME, key, value, why, sizeof(why)))
		fail_msg("%s", why);
}

/* Save one key of the device or of the folder "a", and check how it is read. */
static void reads(const char *name, const char *written, const char *expected, unsigned warnings)
{
	const bool of_device =
		text_is_one_of(bytes_text(name), "name peers metered total_cache_size");
	char text[500], key[50];

	(void)snprintf(text, sizeof(text), "[%s]\n%s =%s\n", of_device ? "device" : "folder a",
		       name, written);
	(void)snprintf(key, sizeof(key), "%s.%s", of_device ? "device" : "folder.a", name);
	save(text, utf8);
	value_is(key, expected, warnings);
}

static void test_comments_and_quotes(void **state)
{
	(void)state;
	reads("store", " /srv/t  # big disk", "/srv/t", 0);
	reads("store", " /srv/t  # was /srv/u", "/srv/t", 0);
	reads("store", " # none", "", 0);
	reads("store", "/srv/c#;d", "/srv/c#;d", 0);
	reads("store", " \"/srv/a # b ; c\" # d", "/srv/a # b ; c", 0);
	reads("store", " '/srv/\\\"a'", "/srv/\\\"a", 0);
	reads("store", " \"/srv/\\\"a\\\\\\b\"", "/srv/\"a\\\\b", 0);
	reads("store", NO_BREAK_SPACE "/srv/t" NO_BREAK_SPACE, "/srv/t", 0);
	reads("name", " \"laptop\"", "laptop", 0);
	reads("name",
	      " \xe2\x80\x9c"
	      "Al\xe2\x80\x99s\xe2\x80\x9d",
	      "Al\xe2\x80\x99s", 0);
	reads("name", " \"Big\" Mac", "\"Big\" Mac", 0);
	reads("name", " 'tis", "'tis", 0);
	reads("name", " laptop #work", "laptop", 1);
	reads("scrub", " 7 #7 days", "7", 0);
	save("  [ folder \"a\" ] # x\n\towner" NO_BREAK_SPACE "= Preserve\n", utf8);
	value_is("folder.a.owner", "preserve", 0);
	reads("store", " /my" NO_BREAK_SPACE "docs", "/my" NO_BREAK_SPACE "docs", 1);
	save("[Folder A]\nScrub = 1\n", utf8);
	value_is("folder.A.scrub", "1", 0);
	set("folder.A.scrub", "2");
	file_is("[Folder A]\nscrub = 2\n", utf8);
}

static void test_normal_forms(void **state)
{
	(void)state;
	assert_int_equal(setenv("HOME", "/home/me", 1), 0);
	reads("mount", " ~/docs", "/home/me/docs", 0);
	reads("others", " True", "yes", 0);
	reads("brake", " off", "no", 0);
	reads("keep_versions", " 0", "0", 0);
	reads("keep_versions", " 30d", "30", 0);
	reads("keep_versions", " 2 weeks", "14", 0);
	reads("read_timeout", " 1m30s", "90", 0);
	reads("scrub", " never", "0", 0);
	reads("mass_read", " 20,000", "20000", 0);
	reads("cache_size", " 64k", "64k", 0);
	reads("cache_size", " 1.5 GiB", "1536M", 0);
	reads("cache_size", " 20 GB", "20000000000", 0);
	reads("cache_size", " 2 TB", "1953125000K", 0);
	reads("cache_size", " any", "any", 0);
	reads("cache_size", " 0", "any", 0); /* as releases wrote it */
	reads("cache_size", " off", "any", 1);
	reads("total_cache_size", " 0", "any", 0);
	reads("total_cache_size", " None", "", 0);
	reads("keep_free", " none", "0", 0);
	reads("metered", " True", "yes", 0);
	reads("metered", " off", "no", 0);
	reads("metered", " Auto", "auto", 0);
	reads("cache_size", " 20 bytes", "20B", 0);
	reads("cache_size", " 20", "20", 1);
	reads("up", " 10 Mbit/s", "1250000", 0);
	reads("limit_hours", " 08:00-18:00, 22:00-02:00", "8-18,22-2", 0);
	reads("limit_hours", " any", "", 0);
	reads("peers", " a:1 ," NO_BREAK_SPACE "b:2", "a:1, b:2", 0);
}

static void test_no_cache_size_means_its_opposite(void **state)
{
	static const char *const keys[] = {"folder.a.cache_size", "device.total_cache_size"};
	static const char *const misleading[] = {"0", "0 GB", "00", "off", " OFF", "none"};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
		for (size_t i = 0; i < ARRAY_LEN(misleading) - k; i++) /* "none" unsets the total */
			assert_true(conf_is_misleading(keys[k], misleading[i]));
		assert_false(conf_is_misleading(keys[k], "any"));
		save("", utf8);
		set(keys[k], "Unlimited");
		value_is(keys[k], "any", 0);
	}
}

/* Check a path in the scratch directory, after making another one there. */
static void reads_path(const char *key, const char *made, const char *written, const char *expected,
		       unsigned warnings)
{
	char path[200], value[200];

	if (made)
		OK(paths_make(made));
	(void)snprintf(value, sizeof(value), " %s/%s", top, written);
	(void)snprintf(path, sizeof(path), "%s/%s", top, expected);
	reads(key, value, path, warnings);
}

static void test_released_files(void **state)
{
	(void)state;
	reads("name", " laptop #2", "laptop #2", 1);
	reads("store", " /absent/Disk #2", "/absent/Disk #2", 1);
	reads("store", " /absent/Disk #b/store ; usb", "/absent/Disk #b/store", 1);
	reads_path("store", NULL, "a # b", "a", 0);
	reads_path("store", "a # b", "a # b", "a # b", 1);
	reads_path("store", "a/journal", "a # b", "a", 0);
	reads_path("store", "a # b/journal", "a # b", "a # b", 1);
	reads_path("store", "a" NO_BREAK_SPACE "/journal", "a" NO_BREAK_SPACE, "a" NO_BREAK_SPACE,
		   1);
	reads_path("mount", "m # n", "m # n", "m # n", 1);
	/* The text after the # was part of the old value, and is not kept as a comment. */
	set("folder.a.mount", "/mnt");
	file_is("[folder a]\nmount = /mnt\n", utf8);
}

static void test_encodings(void **state)
{
	static const struct text_encoding encodings[] = {
		{1, false, false}, {1, false, true},  {2, false, true}, {2, true, true},
		{4, false, true},  {2, false, false}, {2, true, false}};
	static const char *const ends[] = {"\n", "\r\n", "\r"};
	char text[200];

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(encodings) * ARRAY_LEN(ends); k++) {
		struct text_encoding encoding = encodings[k / ARRAY_LEN(ends)];
		const char *end = ends[k % ARRAY_LEN(ends)];

		(void)snprintf(text, sizeof(text), "[device]%s  name = \xc3\xa4 # mine%s", end,
			       end);
		save(text, encoding);
		value_is("device.name", "\xc3\xa4", 0);
		set("device.name", "\xf0\x9f\x92\xbb");
		set("log.level", "warn");
		(void)snprintf(
			text, sizeof(text),
			"[device]%s  name = \xf0\x9f\x92\xbb # mine%s%s[log]%slevel = warn%s", end,
			end, end, end, end);
		encoding.has_mark |= encoding.unit_size > 1;
		file_is(text, encoding);
	}
}

/* Any path that is set is read back unchanged and without a warning. */
static void test_set_reads_back(void **state)
{
	static const char *const parts[] = {" ",           "#", ";", "\"", "'",  "\\",
					    "2",           "a", "/", "=",  "\t", NO_BREAK_SPACE,
					    "\xe2\x80\x9d"};
	static const char *const files[] = {"", "[folder a]\nmount = /x #c\n",
					    "[folder a]\nmount = \"/x\"#c\"\n",
					    "[folder a]\nmount= ; c"};
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 1);
	for (unsigned run = 0; run < 200; run++) {
		char path[PATHS_MAX] = "/";
		size_t len = 1;

		for (uint64_t n = rng_below(&rng, run % 10 ? 6 : 300); n > 0; n--)
			len += (size_t)snprintf(path + len, sizeof(path) - len, "%s",
						parts[rng_below(&rng, ARRAY_LEN(parts))]);
		save(files[run % ARRAY_LEN(files)], utf8);
		set("folder.a.mount", path);
		value_is("folder.a.mount", path, 0);
	}
	set("device.name", "\"x\"");
	value_is("device.name", "\"x\"", 0);
	set("device.name", " x ; y");
	value_is("device.name", " x ; y", 0);
}

static int setup(void **state)
{
	return scratch_make(state) || chdir(top);
}

static void test_doubtful_comments(void **state)
{
	(void)state;
	save("[folder t]\nstore = /absent/a # b/store\n", utf8);
	value_is("folder.t.store", "/absent/a", 1);
	save("# pasted\rprose\rand more\n[device]\nname = x\n", utf8);
	value_is("device.name", "x", 0);
}

static void test_relay_keys(void **state)
{
	char why[CONF_WHY];

	(void)state;
	save("[folder docs]\n", utf8);
	value_is("folder.docs.relay", "yes", 0);
	value_is("folder.docs.relay_rate", "", 0);
	save("[folder docs]\nrelay = Off\nrelay_rate = 8 Mbit/s\n", utf8);
	value_is("folder.docs.relay", "no", 0);
	value_is("folder.docs.relay_rate", "1000000", 0);
	assert_int_equal(conf_when_applies("folder.docs.relay"), CONF_AT_ONCE);
	assert_int_equal(conf_when_applies("folder.docs.relay_rate"), CONF_AT_ONCE);
	assert_int_equal(conf_set(FILE_NAME, "folder.docs.relay", "some", why, sizeof(why)),
			 ERR_INVAL);
	assert_int_equal(conf_set(FILE_NAME, "folder.docs.relay_rate", "63K", why, sizeof(why)),
			 ERR_INVAL);
}

/* Each of these lines is beyond a limit of inih. */
static void test_long_lines(void **state)
{
	char text[3000], key[100], path[400];

	(void)state;
	(void)snprintf(path, sizeof(path), "/%0150d/%0150d ;b", 1, 2);
	(void)snprintf(text, sizeof(text),
		       "#%0400d = 1\n[folder %064d]\nrelay = no\n%300smount%300s" NO_BREAK_SPACE
		       "= \"%s\"\n",
		       0, 7, "", "", path);
	save(text, utf8);
	(void)snprintf(key, sizeof(key), "folder.%064d.mount", 7);
	value_is(key, path, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_doubtful_comments),
		cmocka_unit_test(test_long_lines),
		cmocka_unit_test(test_comments_and_quotes),
		cmocka_unit_test(test_normal_forms),
		cmocka_unit_test(test_comments_and_quotes),
		cmocka_unit_test(test_no_cache_size_means_its_opposite),
		cmocka_unit_test(test_released_files),
		cmocka_unit_test(test_encodings),
		cmocka_unit_test(test_set_reads_back),
		cmocka_unit_test(test_relay_keys),
	};

	return cmocka_run_group_tests(tests, setup, scratch_remove);
}
