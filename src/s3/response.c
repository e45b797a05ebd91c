// SPDX-License-Identifier: MIT
/*
 * response.c - see response.h
 *
 * A server may ignore Range and send the whole object with status 200.  The position of a byte is
 * therefore taken from the response, never from the request.
 */
#include "s3/response.h"
#include "base/text.h"
#include "s3/xml.h"

#define YEAR_MAX 9999

static void forget_headers(struct response *r)
{
	r->status = 0;
	r->has_delete_marker = false;
	r->has_all_headers = r->has_etag = r->is_encoded = r->has_invalid_range = false;
	r->content_length = r->first_byte = r->object_size = RESPONSE_UNKNOWN;
	r->date = r->retry_at = 0;
	r->retry_after = 0;
	r->region[0] = r->location[0] = 0;
}

void response_init(struct response *r, struct span range, response_sink *sink, void *arg)
{
	memset(r, 0, sizeof(*r));
	r->range = range;
	r->sink = sink;
	r->sink_arg = arg;
	forget_headers(r);
}

void response_fini(struct response *r)
{
	wr_fini(&r->body);
}

uint64_t response_number(struct bytes text)
{
	uint64_t n = 0;

	if (!text.len || text.len > 18)
		return RESPONSE_UNKNOWN;
	for (; text_starts_with_digit(text); text = text_after(text, 1))
		n = n * 10 + text.at[0] - '0';
	return text.len ? RESPONSE_UNKNOWN : n;
}

/* Remove the bytes up to a separator, and the separator, from *text. */
static struct bytes take_field(struct bytes *text, char separator)
{
	struct bytes field = {text->at, 0};

	for (; text->len && !text_take(text, separator); *text = text_after(*text, 1))
		field.len++;
	return field;
}

static void copy_printable(struct bytes text, char *ret, size_t size)
{
	const size_t len = MIN(text.len, size - 1);

	for (size_t i = 0; i < len; i++)
		ret[i] = (char)(text.at[i] >= ' ' && text.at[i] <= '~' ? text.at[i] : '?');
	ret[len] = 0;
}

/* Parse a time in UTC.  Returns 0 if it is invalid. */
static int64_t parse_time(struct bytes text, const char *format)
{
	struct tm utc = {0};
	char copy[40];

	copy_printable(text, copy, sizeof(copy));
	if (!strptime(copy, format, &utc) || utc.tm_year < 70 || utc.tm_year >= YEAR_MAX - 1900)
		return 0;
	return timegm(&utc);
}

static int64_t parse_http_date(struct bytes text)
{
	return parse_time(text, "%a, %d %b %Y %H:%M:%S GMT");
}

/* Parse "bytes FIRST-LAST/SIZE", where SIZE may be "*". */
static void parse_content_range(struct response *r, struct bytes text)
{
	const bool has_unit = text_is_one_of(take_field(&text, ' '), "bytes");
	const uint64_t first = response_number(take_field(&text, '-'));
	const uint64_t last = response_number(take_field(&text, '/'));
	const uint64_t size = response_number(text);

	if (!has_unit || first > last || last >= size) {
		r->has_invalid_range = true;
		return;
	}
	r->first_byte = first;
	r->object_size = size;
}

static void parse_retry_after(struct response *r, struct bytes text)
{
	const uint64_t seconds = response_number(text);

	r->retry_after = seconds == RESPONSE_UNKNOWN ? 0 : seconds;
	r->retry_at = parse_http_date(text);
}

void response_header(struct response *r, struct bytes line)
{
	if (r->received) /* a trailer */
		return;
	line = text_trim(line);
	r->has_all_headers = !line.len;
	if (bytes_prefix(line, bytes_text("HTTP/"))) {
		(void)take_field(&line, ' ');
		const uint64_t status = response_number(take_field(&line, ' '));

		forget_headers(r);
		r->status = status >= 200 && status < 600 ? (unsigned)status : 0;
		return;
	}
	const struct bytes name = take_field(&line, ':'), value = text_trim(line);

	if (text_is_one_of(name, "etag"))
		r->has_etag = true;
	else if (text_is_one_of(name, "content-length"))
		r->content_length = response_number(value);
	else if (text_is_one_of(name, "content-range"))
		parse_content_range(r, value);
	else if (text_is_one_of(name, "content-encoding"))
		r->is_encoded |= value.len && !text_is_one_of(value, "identity aws-chunked");
	else if (text_is_one_of(name, "date"))
		r->date = parse_http_date(value);
	else if (text_is_one_of(name, "retry-after"))
		parse_retry_after(r, value);
	else if (text_is_one_of(name, "x-amz-bucket-region"))
		(void)s3_values_region(value, r->region);
	else if (text_is_one_of(name, "x-amz-delete-marker"))
		r->has_delete_marker = text_is_one_of(value, "true");
	else if (text_is_one_of(name, "location"))
		copy_printable(value, r->location, sizeof(r->location));
}

static uint64_t first_byte(const struct response *r)
{
	return r->status == 200 && r->first_byte == RESPONSE_UNKNOWN ? 0 : r->first_byte;
}

bool response_has_object(const struct response *r)
{
	return r->range.len && (r->status == 200 || r->status == 206) && r->has_etag &&
	       !r->is_encoded && !r->has_invalid_range && first_byte(r) <= r->range.off;
}

static bool deliver(struct response *r, uint64_t position, struct bytes data)
{
	const uint64_t end = r->range.off + r->range.len, data_end = position + data.len;
	const uint64_t from = MAX(position, r->range.off), to = MIN(data_end, end);

	if (from < to) {
		const struct bytes part = {data.at + (from - position), (size_t)(to - from)};

		if (!r->sink(r->sink_arg, part))
			return false;
		r->delivered += part.len;
	}
	return data_end <= end;
}

bool response_body(struct response *r, struct bytes data)
{
	const uint64_t before = r->received;

	r->received += data.len;
	if (response_has_object(r))
		return deliver(r, first_byte(r) + before, data);
	if (r->received > RESPONSE_BODY_MAX)
		return false;
	wr_bytes(&r->body, data);
	return !r->body.bad;
}

static bool visit_error(void *arg, const struct xml_element *element)
{
	struct response *r = arg;
	const struct bytes text = text_trim(element->text);

	if (element->depth != 1)
		return true;
	if (xml_is(element->name, "Code"))
		copy_printable(text, r->code, sizeof(r->code));
	else if (xml_is(element->name, "Message"))
		copy_printable(text, r->message, sizeof(r->message));
	else if (xml_is(element->name, "Region") && !r->region[0])
		(void)s3_values_region(text, r->region);
	else if (xml_is(element->name, "ServerTime") && !r->date)
		r->date = parse_time(text, "%Y-%m-%dT%H:%M:%S");
	return true;
}

void response_finish(struct response *r)
{
	if (!r->has_all_headers)
		forget_headers(r);
	/* A document that is cut off or too long still gives the elements before that point. */
	(void)xml_read(wr_view(&r->body), "Error", visit_error, r);
	if (r->date && r->retry_at > r->date)
		r->retry_after = (uint64_t)(r->retry_at - r->date);
}
