// SPDX-License-Identifier: MIT
/*
 * sigv4.c - see sigv4.h
 *
 * CURLOPT_AWS_SIGV4 cannot sign with the server's time: if the caller sets X-Amz-Date, libcurl 7.88
 * sends that header twice, but signs it once.
 */
#include "s3/sigv4.h"
#include "base/cleanup.h"
#include "s3/sha256.h"

#define ALGORITHM "AWS4-HMAC-SHA256"
#define HEADER_NAMES "host;x-amz-content-sha256;x-amz-date"
#define DATE_LEN 8

#define JOIN(out, ...) join(out, (const char *const[]){__VA_ARGS__, NULL})

static void join(struct wr *out, const char *const parts[])
{
	for (; *parts; parts++)
		wr_bytes(out, bytes_text(*parts));
}

void sigv4_encode(struct wr *out, struct bytes text, bool is_path)
{
	for (size_t i = 0; i < text.len; i++) {
		const uint8_t c = text.at[i];
		char escaped[4];

		if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
		    (c && strchr(is_path ? "-._~/" : "-._~", c))) {
			wr_u8(out, c);
			continue;
		}
		(void)snprintf(escaped, sizeof(escaped), "%%%02X", c);
		wr_raw(out, escaped, 3);
	}
}

/* Append the headers in the order of their names, each followed by the separator. */
static void put_headers(struct wr *out, const struct sigv4_request *r, const char *stamp,
			const char *token, uint8_t separator)
{
	const char *const headers[][2] = {{"content-md5", r->content_md5},
					  {"host", r->host},
					  {"x-amz-content-sha256", r->payload_hash},
					  {"x-amz-date", stamp},
					  {"x-amz-security-token", token}};

	for (size_t i = 0; i < ARRAY_LEN(headers); i++) {
		if (!headers[i][1])
			continue;
		JOIN(out, headers[i][0], separator ? ":" : ": ", headers[i][1]);
		wr_u8(out, separator);
	}
}

static void derive_key(const char *secret, const char *date, const char *region,
		       uint8_t ret[SHA256_SIZE])
{
	const char *const scope[] = {region, "s3", "aws4_request"};
	char first[sizeof("AWS4") + sizeof(((struct s3_settings *)0)->secret_key)];

	(void)snprintf(first, sizeof(first), "AWS4%s", secret);
	sha256_hmac(bytes_text(first), bytes_text(date), ret);
	explicit_bzero(first, sizeof(first));
	for (size_t i = 0; i < ARRAY_LEN(scope); i++)
		sha256_hmac((struct bytes){ret, SHA256_SIZE}, bytes_text(scope[i]), ret);
}

void sigv4_sign(const struct sigv4_request *request, const struct s3_settings *keys, struct wr *out)
{
	const char *token = keys->session_token;
	const char *md5 = request->content_md5 ? "content-md5;" : "";
	const char *names = token ? HEADER_NAMES ";x-amz-security-token" : HEADER_NAMES;
	char stamp[32] = "", date[DATE_LEN + 1] = "", scope[S3_REGION_MAX + 32],
	     hex[SHA256_HEX_SIZE];
	auto_wr text = {0};
	uint8_t key[SHA256_SIZE];
	struct tm utc = {0};

	(void)gmtime_r(&(time_t){request->time}, &utc);
	(void)strftime(stamp, sizeof(stamp), "%Y%m%dT%H%M%SZ", &utc);
	memcpy(date, stamp, DATE_LEN);
	(void)snprintf(scope, sizeof(scope), "%s/%s/s3/aws4_request", date, request->region);

	JOIN(&text, request->method, "\n", request->path, "\n", request->query, "\n");
	put_headers(&text, request, stamp, token, '\n');
	JOIN(&text, "\n", md5, names, "\n", request->payload_hash);
	sha256_hex(wr_view(&text), hex);
	out->bad |= text.bad;

	wr_reset(&text);
	JOIN(&text, ALGORITHM, "\n", stamp, "\n", scope, "\n", hex);
	derive_key(keys->secret_key, date, request->region, key);
	sha256_hmac(BYTES_OF(key), wr_view(&text), key);
	sha256_to_hex(key, hex);
	out->bad |= text.bad;

	put_headers(out, request, stamp, token, 0);
	JOIN(out, "Authorization: ", ALGORITHM, " Credential=", keys->access_key, "/", scope,
	     ", SignedHeaders=", md5, names, ", Signature=", hex);
	wr_u8(out, 0);
}
