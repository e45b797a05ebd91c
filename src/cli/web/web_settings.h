/* SPDX-License-Identifier: MIT */
/* web_settings.h - the local page's settings of a folder, and its choice of a directory */
#ifndef WEB_SETTINGS_H
#define WEB_SETTINGS_H

#include "cli/web/web_backend.h"

/* Failures are as in web_backend.h. */

/* Return the ignore rules of the request's "folder" as "text_hex", with their "fingerprint".  With
 * "local", they are the rules of this device. */
json_t *web_settings_read_rules(const struct web_backend *backend, const json_t *request);

/* Replace those rules by the request's "text", if it is valid and they still have the
 * "fingerprint". */
json_t *web_settings_write_rules(const struct web_backend *backend, const json_t *request);

/* Return the "path" of the nearest existing directory at or above "path_hex", and the "name" of
 * each of its visible "directories".  "truncated" is set if there are too many. */
json_t *web_settings_list_directories(const json_t *request);

#endif
