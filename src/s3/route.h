/* SPDX-License-Identifier: MIT */
/* route.h - where requests go, and which corrections of that a server may make */
#ifndef ROUTE_H
#define ROUTE_H

#include "bucket/s3_settings.h"

#define ROUTE_HOST_MAX (S3_BUCKET_MAX + S3_ENDPOINT_MAX)

struct route {
	bool uses_tls;
	bool is_virtual; /* the bucket's name is in the host name, not in the path */
	char server[S3_ENDPOINT_MAX]; /* HOST[:PORT], without the bucket's name */
	char region[S3_REGION_MAX];
};

struct route route_of(const struct s3_settings *s);

/* Write the value of the Host header. */
void route_host(const struct route *r, const struct s3_settings *s, char ret[ROUTE_HOST_MAX]);

/* Append the percent-encoded path of an object, or of the bucket if name is NULL. */
void route_path(const struct route *r, const struct s3_settings *s, const char *name,
		struct wr *out);

/* Sign for another region.  On AWS, this also selects the server of that region. */
void route_set_region(struct route *r, const char *region);

/*
 * Follow a redirect for an object, or for the bucket if name is NULL.  The target must name the
 * same object on the endpoint's host, a subdomain of it, or another S3 server of AWS.  It must not
 * give up TLS.  Returns NULL, or a description of the refused target.
 */
const char *route_follow(struct route *r, const struct s3_settings *s, const char *name,
			 const char *location);

#endif
