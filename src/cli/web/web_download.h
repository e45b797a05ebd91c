/* SPDX-License-Identifier: MIT */
/* web_download.h - links to files, and their contents */
#ifndef WEB_DOWNLOAD_H
#define WEB_DOWNLOAD_H

#include "cli/web/web_access.h"
#include "cli/web/web_backend.h"

#define WEB_DOWNLOAD_CURRENT "0.0" /* values of "inode" in a link */
#define WEB_DOWNLOAD_ZIP "zip"

/* Return the media type that a file of this name is served with. */
const char *web_download_type(const char *name);

/* Answer "file_info" with the file's "media_type", and its signed, relative "url". */
json_t *web_download_link(const struct web_backend *backend, const struct web_access *access,
			  json_t *parameters);

/* Do the same for the zip of a directory, or of its entries in "names_hex". */
json_t *web_download_zip_link(const struct web_backend *backend, const struct web_access *access,
			      json_t *parameters);

/* Return the parameters of "file_info" in the path of such a link, or NULL. */
json_t *web_download_parse(const char *path);

/* Reply to a request whose signature is valid, or to one for WEB_ACCESS_LINK. */
struct http_reply web_download_reply(const struct web_backend *backend,
				     const struct web_access *access,
				     const struct http_request *request);

#endif
