// SPDX-License-Identifier: MIT
/*
 * s3_driver.c - the settings and the client of peerfs-s3, without a daemon
 *
 *	s3_driver DIR set URL [NAME VALUE]...	gather, save, load and print the settings
 *	s3_driver DIR start			start peerfs-s3 as a command does
 *	s3_driver DIR				make the calls on standard input
 *
 * A call is a line: "put|get|list|remove /NAME TIMEOUT_MS OFFSET LEN".  The data of a put follows
 * it.  The answer is a line "RESULT REQUESTS LEN PROBLEM" and that many bytes.
 */
#include "bucket/s3_client.h"
#include "bucket/s3_process.h"
#include "bucket/s3_settings.h"
#include <inttypes.h>

static const char *const error_names[] = {
#define X(code, number, text) #code,
	ERR_TABLE(X)
#undef X
};

static int complain(const char *why)
{
	(void)fprintf(stderr, "%s\n", why);
	return 1;
}

static const char *option(char **words, const char *name)
{
	for (; words[0] && words[1]; words += 2)
		if (strcmp(words[0], name) == 0)
			return words[1];
	return NULL;
}

static int set(const char *dir, const char *url, char **words)
{
	const struct s3_options options = {url,
					   option(words, "endpoint"),
					   option(words, "region"),
					   option(words, "ca_file"),
					   option(words, "addressing"),
					   option(words, "profile")};
	struct s3_settings saved, s;
	char why[S3_SETTINGS_WHY];
	enum err e = s3_settings_load(dir, &saved, why);

	e = s3_settings_gather(&options, e ? NULL : &saved, &s, why);
	if (!e)
		e = s3_settings_save(dir, &s, why);
	s3_settings_fini(&saved);
	s3_settings_fini(&s);
	if (e || s3_settings_load(dir, &s, why))
		return complain(why);
	printf("bucket=%s\nprefix=%s\nendpoint=%s\nregion=%s\naddressing=%s\n", s.bucket, s.prefix,
	       s.endpoint, s.region, s3_values_addressing_name(s.addressing));
	printf("access_key=%s\nsecret_key=%s\nsession_token=%s\nca_bytes=%zu\n", s.access_key,
	       s.secret_key, s.session_token ? s.session_token : "", s.ca ? strlen(s.ca) : 0);
	s3_settings_fini(&s);
	return 0;
}

static enum err show(void *arg, const struct objects_entry *entry)
{
	char line[OBJECTS_NAME_MAX + 32];

	(void)snprintf(line, sizeof(line), "%s %" PRIu64 "\n", entry->name, entry->size);
	wr_bytes(arg, bytes_text(line));
	return ERR_OK;
}

static enum err call(struct objects *o, char *line, struct wr *out)
{
	const char *verb = strsep(&line, " "), *slash_and_name = strsep(&line, " ");

	assert(slash_and_name && line);
	const char *name = slash_and_name + 1;
	const uint32_t timeout_ms = (uint32_t)strtoul(line, &line, 10);
	const uint64_t offset = strtoull(line, &line, 10);
	const size_t len = strtoul(line, &line, 10);
	uint8_t *data = len ? wr_span(out, len) : NULL;

	assert(!out->bad);
	if (strcmp(verb, "get") == 0)
		return objects_get(o, name, &(struct objects_range){offset, len, data}, timeout_ms);
	if (strcmp(verb, "list") == 0)
		return objects_list(o, name, show, out, timeout_ms);
	if (strcmp(verb, "remove") == 0)
		return objects_remove(o, name, timeout_ms);
	const size_t got = data ? fread(data, 1, len, stdin) : 0;

	out->len = 0;
	return objects_put(o, name, (struct bytes){data, got}, timeout_ms);
}

static int make_calls(const char *dir)
{
	struct objects *o = s3_client_new(dir);
	char line[512], problem[OBJECTS_PROBLEM_MAX];
	struct wr out = {0};

	assert(o);
	while (fgets(line, sizeof(line), stdin)) {
		const uint64_t before = objects_requests(o);
		const enum err e = call(o, line, &out);
		const size_t len = e ? 0 : out.len;

		objects_problem(o, problem);
		printf("%s %" PRIu64 " %zu %s\n", error_names[e], objects_requests(o) - before, len,
		       problem);
		if (len)
			(void)fwrite(out.at, 1, len, stdout);
		(void)fflush(stdout);
		wr_reset(&out);
	}
	wr_fini(&out);
	objects_free(o);
	return 0;
}

int main(int argc, char **argv)
{
	char why[S3_PROCESS_WHY];

	if (argc == 2)
		return make_calls(argv[1]);
	if (argc == 3 && strcmp(argv[2], "start") == 0)
		return s3_process_start(argv[1], why) ? complain(why) : 0;
	if (argc >= 4 && strcmp(argv[2], "set") == 0)
		return set(argv[1], argv[3], argv + 4);
	return complain("usage: s3_driver DIR [start | set URL [NAME VALUE]...]");
}
