/* SPDX-License-Identifier: MIT */
/* s3_route.h - where requests go, and which corrections of that a server may make */
#ifndef S3_ROUTE_H
#define S3_ROUTE_H

#include "bucket/s3_settings.h"

#define S3_ROUTE_HOST_MAX (S3_BUCKET_MAX + S3_ENDPOINT_MAX)

struct s3_route {
	bool uses_tls;
	bool is_virtual; /* the bucket's name is in the host name, not in the path */
	char server[S3_ENDPOINT_MAX]; /* HOST[:PORT], without the bucket's name */
	char region[S3_REGION_MAX];
};

struct s3_route s3_route_of(const struct s3_settings *s);

/* Write the value of the Host header. */
void s3_route_host(const struct s3_route *r, const struct s3_settings *s,
		   char ret[S3_ROUTE_HOST_MAX]);

/* Append the percent-encoded path of an object, or of the bucket if name is NULL. */
void s3_route_path(const struct s3_route *r, const struct s3_settings *s, const char *name,
		   struct wr *out);

/* Sign for another region.  On AWS, this also selects the server of that region. */
void s3_route_set_region(struct s3_route *r, const char *region);

/*
 * Follow a redirect for an object, or for the bucket if name is NULL.  The target must name the
 * same object on the endpoint's host, a subdomain of it, or another S3 server of AWS.  It must not
 * give up TLS.  Returns NULL, or a description of the refused target.
 */
const char *s3_route_follow(struct s3_route *r, const struct s3_settings *s, const char *name,
			    const char *location);

#endif
