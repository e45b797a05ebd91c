/* SPDX-License-Identifier: MIT */
/* web_upload.h - pass an uploaded file to the daemon */
#ifndef WEB_UPLOAD_H
#define WEB_UPLOAD_H

#include "cli/web/web_access.h"
#include "cli/web/web_backend.h"

/* The path of a PUT request is this, and FOLDER/PATH in hexadecimal. */
#define WEB_UPLOAD_PREFIX WEB_ACCESS_API "upload/"

/* These implement struct http_sink. */
void *web_upload_begin(const struct web_backend *backend, const struct http_request *request,
		       struct http_reply *ret);
bool web_upload_write(void *upload, struct bytes part);
struct http_reply web_upload_finish(void *upload);
void web_upload_close(void *upload);

#endif
