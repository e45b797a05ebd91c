/* SPDX-License-Identifier: MIT */
/* sigv4.h - AWS Signature Version 4, in the Authorization header */
#ifndef SIGV4_H
#define SIGV4_H

#include "bucket/s3_settings.h"

struct sigv4_request {
	const char *method;
	const char *host; /* with the port, unless that is the default */
	const char *path; /* percent-encoded */
	const char *query; /* percent-encoded and sorted by name; may be empty */
	const char *payload_hash; /* SHA-256 in hexadecimal */
	const char *region;
	int64_t time; /* seconds since 1970 */
	const char *content_md5; /* or NULL */
};

/* Append the signed headers and the signature to out, as lines that each end with a NUL. */
void sigv4_sign(const struct sigv4_request *request, const struct s3_settings *keys,
		struct wr *out);

/* Append text in the percent-encoding that the signature requires.  A path keeps its slashes. */
void sigv4_encode(struct wr *out, struct bytes text, bool is_path);

#endif
