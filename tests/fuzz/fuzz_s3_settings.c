// SPDX-License-Identifier: MIT
/* fuzz_s3_settings.c - a bucket's settings and AWS profiles; the messages to and from peerfs-s3 */
#include "bucket/s3_profile.h"
#include "bucket/s3_protocol.h"
#include "bucket/s3_settings.h"

static void check_normal_forms(const struct s3_settings *s)
{
	char url[S3_SETTINGS_URL_MAX];
	struct s3_settings again = {0};

	s3_settings_url(s, url);
	const char *url_fault = s3_values_url(bytes_text(url), again.bucket, again.prefix);
	const char *endpoint_fault =
		s->endpoint[0] ? s3_values_endpoint(bytes_text(s->endpoint), "", again.endpoint)
			       : NULL;

	assert(!url_fault && !endpoint_fault && s3_settings_same_place(s, &again));
	assert(!strpbrk(s->access_key, " \r\n") && !strpbrk(s->region, " \r\n./"));
	assert(!s->session_token || !strpbrk(s->session_token, " \r\n"));
	assert(!s->ca || !strstr(s->ca, "PRIVATE KEY"));
}

static void check_settings(struct bytes file)
{
	const struct bytes key = s3_profile_get(file, "default", "aws_access_key_id");
	char why[S3_SETTINGS_WHY];
	struct s3_settings s;

	assert(!s3_profile_without_comment(key).len || s3_profile_exists(file, "default"));
	if (s3_settings_decode(file, &s, why))
		return;
	check_normal_forms(&s);
	s3_settings_fini(&s);
}

static void check_messages(struct bytes input)
{
	uint8_t padded[S3_CALL_SIZE] = {0}, again[S3_CALL_SIZE];
	char name[OBJECTS_NAME_MAX];
	struct rd page = rd_of(input);
	struct s3_frame frame;
	struct s3_call call;
	uint64_t size;

	if (input.len)
		memcpy(padded, input.at, MIN(input.len, sizeof(padded)));
	if (!s3_protocol_get_call(padded, &call)) {
		s3_protocol_put_call(&call, again);
		assert(memcmp(padded, again, S3_CALL_SIZE - OBJECTS_NAME_MAX + strlen(call.name)) ==
		       0);
	}
	if (!s3_protocol_get_frame(padded, &frame)) {
		s3_protocol_put_frame(&frame, again);
		assert(memcmp(padded, again, S3_FRAME_SIZE) == 0);
	}
	(void)s3_protocol_get_token(&page);
	while (rd_left(&page) && !page.bad) {
		s3_protocol_get_entry(&page, name, &size);
		assert(s3_protocol_is_name(bytes_text(name)));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_settings((struct bytes){data, size});
	check_messages((struct bytes){data, size});
	return 0;
}
