/* SPDX-License-Identifier: MIT */
/* list_page.h - convert a response of ListObjectsV2 to a page of bucket/s3_protocol.h */
#ifndef LIST_PAGE_H
#define LIST_PAGE_H

#include "base/err.h"
#include "base/wr.h"

/*
 * Append the page to out.  Each key must start with prefix, which is removed.  Objects whose names
 * are then invalid are left out.  A caller deletes or misses data if a listing is silently
 * incomplete, so any doubt about that is ERR_MALFORMED.
 */
MUST_USE enum err list_page_convert(struct bytes document, struct bytes prefix, struct wr *out);

/* Do the same for ListObjectVersions, leaving out current versions and delete markers.  The token
 * is the key marker, a NUL, and the version marker. */
MUST_USE enum err list_page_convert_versions(struct bytes document, struct bytes prefix,
					     struct wr *out);

#endif
