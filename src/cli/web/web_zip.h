/* SPDX-License-Identifier: MIT */
/* web_zip.h - a directory as a zip archive */
#ifndef WEB_ZIP_H
#define WEB_ZIP_H

#include "cli/http/http.h"
#include "cli/web/web_backend.h"

#define WEB_ZIP_SELECTION_MAX 400 /* names; their link fits the 8 KiB that proxies allow */

/* Encode an array of hexadecimal names as a selection, which is short enough for a link.  Returns a
 * new string, or NULL if the array is invalid, empty or too long. */
json_t *web_zip_selection(const json_t *names);

/* List the files and directories below a path, and make a source of their archive.  Unless
 * selection is empty, it limits the entries of the top directory, and all of them must exist.
 * An outsider gets only the paths that the gate names for his link.  He has no page, so a note in
 * the archive says what else is left out or renamed.  Returns NULL, or a failure as in
 * web_backend.h. */
json_t *web_zip_open(const struct web_backend *backend, const char *path, const char *selection,
		     bool is_outsider, struct http_source *ret);

/* Return how the archive of such a source has ended, as in web_outcome.h. */
json_t *web_zip_outcome(const struct http_source *source);

/* Append the name of a path in an archive.  Backslashes, deceptive characters and bytes that are
 * not UTF-8 are percent-encoded. */
void web_zip_name(const char *path, struct wr *to);

#endif
