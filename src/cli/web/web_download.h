/* SPDX-License-Identifier: MIT */
/* web_download.h - links to files, and their contents */
#ifndef WEB_DOWNLOAD_H
#define WEB_DOWNLOAD_H

#include "cli/web/web_access.h"
#include "cli/web/web_backend.h"

/* Answer "file_info" with the file's "media_type", and its signed, relative "url". */
json_t *web_download_link(const struct web_backend *backend, const struct web_access *access,
			  json_t *parameters);

/* Return the parameters of "file_info" in the path of such a link, or NULL. */
json_t *web_download_parse(const char *path);

/* Reply to a request whose signature is valid. */
struct http_reply web_download_reply(const struct web_backend *backend,
				     const struct web_access *access,
				     const struct http_request *request);

#endif
