/* SPDX-License-Identifier: MIT */
/* web_upload.h - store an uploaded file, completely or not at all */
#ifndef WEB_UPLOAD_H
#define WEB_UPLOAD_H

#include "cli/web/web_access.h"
#include "cli/web/web_backend.h"

/* The path of a PUT request is this, and FOLDER/PATH in hexadecimal. */
#define WEB_UPLOAD_PREFIX WEB_ACCESS_API "upload/"

/* Check an upload with "path_hex" and "size" in advance.  The answer says whether the file
 * "exists", or is a failure. */
json_t *web_upload_check(const struct web_backend *backend, const struct web_access *access,
			 const json_t *request);

/* These implement struct http_sink.  A file is replaced only with the header "If-Match: *". */
void *web_upload_begin(const struct web_backend *backend, const struct web_access *access,
		       const struct http_request *request, struct http_reply *ret);
void web_upload_write(void *upload, struct bytes part);
struct http_reply web_upload_finish(void *upload);
void web_upload_close(void *upload);

#endif
