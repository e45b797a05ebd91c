/* SPDX-License-Identifier: MIT */
/*
 * path_field.h - paths in JSON objects
 *
 * A name on a disk is bytes, but JSON is text.  A path that is not UTF-8 is therefore written in
 * hexadecimal, under its key with the suffix "_hex".
 */
#ifndef PEERFS_PATH_FIELD_H
#define PEERFS_PATH_FIELD_H

#include "os/field.h"

bool path_field_is_utf8(const char *text);

/* Return a new string with the bytes of a text in hexadecimal, or NULL. */
json_t *path_field_hex(const char *text);

/* Put a path into an object, and return the object. */
json_t *path_field_put(json_t *object, const char *key, const char *path);

/* Read a path.  Returns false if it is missing or too long. */
bool path_field_get(const json_t *object, const char *key, char *ret, size_t room);

/* Return a new string for display, or NULL.  A text that is not UTF-8 is escaped. */
json_t *path_field_escape(const char *text);

#endif
