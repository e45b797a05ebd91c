/* SPDX-License-Identifier: MIT */
/*
 * response.h - the parser of one HTTP response from an S3 server
 *
 * The requested range of an object is passed on as it arrives.  Any other body is collected.
 */
#ifndef RESPONSE_H
#define RESPONSE_H

#include "bucket/s3_values.h"

#define RESPONSE_BODY_MAX (8U << 20)
#define RESPONSE_LOCATION_MAX 4096
#define RESPONSE_UNKNOWN UINT64_MAX

/* Receive the next bytes of the range.  Returning false ends the transfer. */
typedef bool response_sink(void *arg, struct bytes data);

struct response {
	/* The request.  range.len is 0 unless it reads an object. */
	struct span range;
	response_sink *sink;
	void *sink_arg;

	/* The headers. */
	unsigned status; /* 0 if there is no response */
	bool has_all_headers;
	bool has_etag; /* a web server or login page that is not S3 usually has none */
	bool is_encoded;
	bool has_delete_marker;
	bool has_invalid_range;
	uint64_t content_length, first_byte, object_size; /* or RESPONSE_UNKNOWN */
	int64_t date, retry_at; /* seconds since 1970, or 0 */
	uint64_t retry_after; /* seconds */
	char region[S3_REGION_MAX];
	char location[RESPONSE_LOCATION_MAX];

	/* The body. */
	uint64_t received;
	uint64_t delivered; /* of the range */
	struct wr body;

	/* The error document, in printable ASCII, after response_finish(). */
	char code[64];
	char message[160];
};

void response_init(struct response *r, struct span range, response_sink *sink, void *arg);
void response_fini(struct response *r);

/* Process a status line or a header. */
void response_header(struct response *r, struct bytes line);

/* Process a part of the body.  Returns false if the rest is not wanted. */
bool response_body(struct response *r, struct bytes data);

/* Read the error document, if the body is one.  Incomplete headers count as no response. */
void response_finish(struct response *r);

/* Return true if the headers announce the object's bytes, from the start of the range or earlier.
 */
bool response_has_object(const struct response *r);

/* Parse a decimal number of at most 18 digits.  Returns RESPONSE_UNKNOWN for anything else. */
uint64_t response_number(struct bytes text);

#endif
