// SPDX-License-Identifier: MIT
/* fuzz_s3_response.c - an HTTP response from an S3 server, as the answer to each kind of call */
#include "base/text.h"
#include "s3/list_page.h"
#include "s3/s3_verdict.h"

#define RANGE ((struct span){3, 5})
#define PART 3 /* bytes of the body that arrive at once */

static const struct s3_settings settings = {.bucket = "bucket",
					    .prefix = "p",
					    .endpoint = "https://s3.example",
					    .region = "r",
					    .access_key = "ACCESSKEY",
					    .secret_key = "SECRETKEY"};

static bool collect(void *arg, struct bytes data)
{
	wr_bytes(arg, data);
	return true;
}

/* Return the body. */
static struct bytes feed(struct response *r, struct bytes input)
{
	struct bytes line;

	while (!r->has_all_headers && text_next_line(&input, &line))
		response_header(r, line);
	for (size_t at = 0; at < input.len; at += PART)
		if (!response_body(r, (struct bytes){input.at + at, MIN(PART, input.len - at)}))
			break;
	response_finish(r);
	return input;
}

static void check_listing(struct bytes document, bool has_versions)
{
	char name[OBJECTS_NAME_MAX];
	struct wr out = {0};
	uint64_t size;

	if (!(has_versions ? list_page_convert_versions
			   : list_page_convert)(document, bytes_text("p/"), &out)) {
		struct rd page = rd_of(wr_view(&out));

		(void)s3_protocol_get_token(&page);
		while (rd_left(&page) && !page.bad) {
			s3_protocol_get_entry(&page, name, &size);
			if (has_versions)
				(void)s3_protocol_get_token(&page);
		}
		assert(rd_done(&page));
	}
	wr_fini(&out);
}

static void check_redirect(const char *location, const char *name)
{
	struct s3_route route = s3_route_of(&settings);
	char host[S3_ROUTE_HOST_MAX];

	(void)s3_route_follow(&route, &settings, name, location);
	s3_route_host(&route, &settings, host);
	const size_t len = strcspn(host, ":"), domain = strlen("s3.example");

	assert(route.uses_tls && !strpbrk(host, "/?#@\\ %"));
	assert(len >= domain && memcmp(host + len - domain, "s3.example", domain) == 0);
	assert(len == domain || host[len - domain - 1] == '.');
}

static void check_call(struct bytes input, enum s3_call_kind kind)
{
	static struct response r;
	const struct s3_route route = s3_route_of(&settings);
	struct wr got = {0};

	response_init(&r, kind == S3_CALL_GET ? RANGE : (struct span){0}, collect, &got);
	const struct bytes body = feed(&r, input);
	const struct verdict v = s3_verdict_of(
		&(struct outcome){&settings, &route, kind, EXCHANGE_COMPLETE, "", &r});

	assert(got.len <= RANGE.len && !strstr(v.problem, settings.secret_key));
	assert(strlen(v.problem) < OBJECTS_PROBLEM_MAX - 1);
	for (const char *c = v.problem; *c; c++)
		assert(*c >= ' ' && *c <= '~');
	assert(v.result != ERR_NOENT || (r.status == 404 && strcmp(r.code, "NoSuchKey") == 0));
	if (kind == S3_CALL_GET && !v.result) {
		const uint64_t skipped =
			RANGE.off - (r.first_byte == RESPONSE_UNKNOWN ? 0 : r.first_byte);

		assert(got.len == RANGE.len &&
		       bytes_prefix(text_after(body, skipped), wr_view(&got)));
	}
	if (kind == S3_CALL_LIST || kind == S3_CALL_VERSIONS)
		check_listing(body, kind == S3_CALL_VERSIONS);
	check_redirect(r.location, kind == S3_CALL_LIST ? NULL : "a");
	response_fini(&r);
	wr_fini(&got);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (enum s3_call_kind kind = S3_CALL_PUT; kind <= S3_CALL_VERSIONS; kind++)
		check_call((struct bytes){data, size}, kind);
	return 0;
}
