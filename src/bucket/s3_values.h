/* SPDX-License-Identifier: MIT */
/*
 * s3_values.h - parsers for the values that describe a bucket
 *
 * Each parser ignores blanks and quotation marks around the value, and writes a normal form that
 * it accepts again.  It returns NULL, or a static reason that is meant to follow a colon.
 */
#ifndef S3_VALUES_H
#define S3_VALUES_H

#include "base/wr.h"

#define S3_BUCKET_MAX 128
#define S3_PREFIX_MAX 512
#define S3_ENDPOINT_MAX 320
#define S3_REGION_MAX 64

enum s3_addressing {
	S3_ADDRESSING_AUTO, /* virtual-host for AWS, path-style for other servers */
	S3_ADDRESSING_PATH,
	S3_ADDRESSING_VIRTUAL,
};

/* Parse s3://BUCKET/PREFIX.  Repeated slashes and those at the ends of the prefix are dropped. */
const char *s3_values_url(struct bytes text, char bucket[S3_BUCKET_MAX],
			  char prefix[S3_PREFIX_MAX]);

/* Parse [https://]HOST[:PORT][/BUCKET].  The result has a scheme, and no default port or path. */
const char *s3_values_endpoint(struct bytes text, const char *bucket, char ret[S3_ENDPOINT_MAX]);

const char *s3_values_region(struct bytes text, char ret[S3_REGION_MAX]);

const char *s3_values_addressing(struct bytes text, enum s3_addressing *ret);
const char *s3_values_addressing_name(enum s3_addressing addressing);

/* Parse an access key, a secret key or a session token into a buffer of that size. */
const char *s3_values_credential(struct bytes text, char *ret, size_t size);

/* Append the PEM certificates in text to out.  Everything else, such as a private key, is left out.
 * The caller checks out->bad. */
const char *s3_values_certificates(struct bytes text, struct wr *out);

/* Remove the blanks and a pair of quotation marks around text. */
struct bytes s3_values_unquote(struct bytes text);

/* Return true if a bucket can be addressed as BUCKET.HOST on that endpoint. */
bool s3_values_allow_virtual_host(const char *bucket, const char *endpoint);

#endif
