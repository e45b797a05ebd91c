// SPDX-License-Identifier: MIT
/*
 * s3_values.c - see s3_values.h
 *
 * These values end up in URLs and HTTP headers, so each is limited to characters that have no
 * special meaning there.  Only the prefix is free text; the request percent-encodes it.
 */
#include "bucket/s3_values.h"
#include "base/text.h"
#include <arpa/inet.h>

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define ALPHANUMERIC DIGITS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define HOST_MAX 253

static bool consists_of(struct bytes text, const char *allowed)
{
	for (size_t i = 0; i < text.len; i++)
		if (!text.at[i] || !strchr(allowed, text.at[i]))
			return false;
	return true;
}

static bool contains(struct bytes text, const char *part)
{
	return text.len && memmem(text.at, text.len, part, strlen(part));
}

/* Remove the bytes up to the first separator from *text, and return them. */
static struct bytes take_until(struct bytes *text, char separator)
{
	const uint8_t *end = text->len ? memchr(text->at, separator, text->len) : NULL;
	const struct bytes part = {text->at, end ? (size_t)(end - text->at) : text->len};

	*text = text_after(*text, part.len);
	return part;
}

static bool take_scheme(struct bytes *text, const char *scheme)
{
	struct bytes rest = *text;

	if (!text_is_one_of(take_until(&rest, ':'), scheme) ||
	    !bytes_prefix(rest, bytes_text("://")))
		return false;
	*text = text_after(rest, 3);
	return true;
}

static void copy(struct bytes text, char *ret)
{
	if (text.len)
		memcpy(ret, text.at, text.len);
	ret[text.len] = 0;
}

struct bytes s3_values_unquote(struct bytes text)
{
	text = text_trim(text);
	const size_t quote = text_quote(text);

	if (!quote || text.len < 2 * quote ||
	    text_quote(text_after(text, text.len - quote)) != quote)
		return text;
	return text_trim((struct bytes){text.at + quote, text.len - 2 * quote});
}

static bool is_printable(struct bytes text)
{
	while (text.len) {
		uint32_t c;
		const size_t len = text_next_char(text, &c);

		if (!len || c < ' ' || (c >= 0x7f && c < 0xa0))
			return false;
		text = text_after(text, len);
	}
	return true;
}

static const char *parse_prefix(struct bytes text, char ret[S3_PREFIX_MAX])
{
	size_t len = 0;

	ret[0] = 0;
	if (!is_printable(text))
		return "the prefix has a control character or is not UTF-8";
	while (text_take(&text, '/')) {
		const struct bytes part = take_until(&text, '/');

		if (!part.len)
			continue;
		if (text_is_one_of(part, ". .."))
			return "the prefix cannot have . or .. as a part";
		if (text_trim(part).len != part.len)
			return "a part of the prefix starts or ends with a blank";
		if (len + 1 + part.len >= S3_PREFIX_MAX)
			return "the prefix is longer than 510 bytes";
		if (len)
			ret[len++] = '/';
		copy(part, ret + len);
		len += part.len;
	}
	return NULL;
}

const char *s3_values_url(struct bytes text, char bucket[S3_BUCKET_MAX], char prefix[S3_PREFIX_MAX])
{
	text = s3_values_unquote(text);
	if (take_scheme(&text, "http https"))
		return "write s3://BUCKET/PREFIX, and give the server's URL with --endpoint";
	if (!take_scheme(&text, "s3 s3a"))
		return "write s3://BUCKET/PREFIX";
	const struct bytes name = take_until(&text, '/');

	if (!name.len)
		return "the name of the bucket is missing. Write s3://BUCKET/PREFIX";
	if (contains(name, ":") || contains(name, "@"))
		return "write s3://BUCKET/PREFIX. Give the server with --endpoint, and the keys in "
		       "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
	if (name.len >= S3_BUCKET_MAX)
		return "the name of the bucket is too long";
	if (!consists_of(name, ALPHANUMERIC "._-") || name.at[0] == '.')
		return "the name of a bucket consists of letters, digits, dots and hyphens";
	copy(name, bucket);
	return parse_prefix(text, prefix);
}

/* Remove a host name, or an IPv6 address in brackets, from *text. */
static bool take_host(struct bytes *text, char ret[HOST_MAX + 1])
{
	const uint8_t *start = text->at;
	const bool is_ipv6 = text_take(text, '[');
	const struct bytes name = take_until(text, is_ipv6 ? ']' : ':');
	struct in6_addr address;

	if (!name.len || name.len + 2 > HOST_MAX ||
	    !consists_of(name, is_ipv6 ? ALPHANUMERIC ":." : ALPHANUMERIC "._-"))
		return false;
	copy(name, ret);
	if (is_ipv6 && (!text_take(text, ']') || inet_pton(AF_INET6, ret, &address) != 1))
		return false;
	copy((struct bytes){start, (size_t)(text->at - start)}, ret);
	for (char *c = ret; *c; c++)
		*c = (char)text_lower((uint8_t)*c);
	return ret[0] != '.' && !strstr(ret, "..");
}

/* Parse ":PORT".  Returns 0 if it is invalid. */
static unsigned parse_port(struct bytes text)
{
	unsigned port = 0;

	if (!text_take(&text, ':') || text.len > 5 || !consists_of(text, DIGITS))
		return 0;
	for (size_t i = 0; i < text.len; i++)
		port = port * 10 + text.at[i] - '0';
	return port <= UINT16_MAX ? port : 0;
}

const char *s3_values_endpoint(struct bytes text, const char *bucket, char ret[S3_ENDPOINT_MAX])
{
	char host[HOST_MAX + 1];

	text = s3_values_unquote(text);
	const bool is_plain = take_scheme(&text, "http");
	const unsigned default_port = is_plain ? 80 : 443;

	if (!is_plain && !take_scheme(&text, "https") && contains(text, "://"))
		return "it must start with https:// or http://";
	if (contains(text, "@"))
		return "give the keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, not in the "
		       "URL";
	struct bytes authority = take_until(&text, '/');

	if (!take_host(&authority, host))
		return "write https://HOST or https://HOST:PORT";
	const unsigned port = authority.len ? parse_port(authority) : default_port;

	if (!port)
		return "the port must be a number from 1 to 65535";
	while (text_take(&text, '/')) {
		const struct bytes part = take_until(&text, '/');

		if (part.len && !bytes_equal(part, bytes_text(bucket)))
			return "it cannot have a path. Write https://HOST or https://HOST:PORT";
	}
	const int len =
		snprintf(ret, S3_ENDPOINT_MAX, "%s://%s", is_plain ? "http" : "https", host);

	if (port != default_port)
		(void)snprintf(ret + len, S3_ENDPOINT_MAX - (size_t)len, ":%u", port);
	return NULL;
}

const char *s3_values_region(struct bytes text, char ret[S3_REGION_MAX])
{
	text = s3_values_unquote(text);
	if (!text.len || text.len >= S3_REGION_MAX || !consists_of(text, ALPHANUMERIC "_-"))
		return "a region is a name such as eu-central-1";
	copy(text, ret);
	return NULL;
}

const char *s3_values_addressing(struct bytes text, enum s3_addressing *ret)
{
	text = s3_values_unquote(text);
	if (text_is_one_of(text, "auto automatic"))
		*ret = S3_ADDRESSING_AUTO;
	else if (text_is_one_of(text, "path path-style"))
		*ret = S3_ADDRESSING_PATH;
	else if (text_is_one_of(text, "virtual virtual-host virtual-hosted"))
		*ret = S3_ADDRESSING_VIRTUAL;
	else
		return "write auto, path or virtual";
	return NULL;
}

const char *s3_values_addressing_name(enum s3_addressing addressing)
{
	static const char *const names[] = {"auto", "path", "virtual"};

	return names[addressing];
}

const char *s3_values_credential(struct bytes text, char *ret, size_t size)
{
	text = s3_values_unquote(text);
	if (!text.len)
		return "it is empty";
	if (text.len >= size)
		return "it is too long";
	for (size_t i = 0; i < text.len; i++)
		if (text.at[i] <= ' ' || text.at[i] > '~')
			return "it has a blank, or a character that is not printable ASCII";
	copy(text, ret);
	return NULL;
}

const char *s3_values_certificates(struct bytes text, struct wr *out)
{
	const struct bytes begin = bytes_text("-----BEGIN CERTIFICATE-----");
	const struct bytes end = bytes_text("-----END CERTIFICATE-----");
	bool is_inside = false, has_any = false;
	struct bytes line;

	while (text_next_line(&text, &line)) {
		line = text_trim(line);
		if (!line.len || (!is_inside && !bytes_equal(line, begin)))
			continue;
		if (is_inside && !bytes_equal(line, end) && !consists_of(line, ALPHANUMERIC "+/="))
			return "a certificate in it is damaged";
		is_inside = !bytes_equal(line, end);
		has_any = true;
		wr_bytes(out, line);
		wr_u8(out, '\n');
	}
	if (is_inside)
		return "its last certificate is incomplete";
	return has_any ? NULL : "it has no certificate in PEM form (-----BEGIN CERTIFICATE-----)";
}

bool s3_values_allow_virtual_host(const char *bucket, const char *endpoint)
{
	const char *scheme_end = strstr(endpoint, "://");
	const char *host = scheme_end ? scheme_end + 3 : "";
	const bool is_address =
		host[0] == '[' || (host[0] && consists_of(bytes_text(host), DIGITS ".:"));

	return !is_address && consists_of(bytes_text(bucket), DIGITS LOWER ".-");
}
