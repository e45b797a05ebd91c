/* SPDX-License-Identifier: MIT */
/* web_text.h - names as hexadecimal from the page, and as safe text to it */
#ifndef WEB_TEXT_H
#define WEB_TEXT_H

#include "cli/http/http.h"
#include <jansson.h>

/* Decode a string in hexadecimal.  Returns it, to be freed, or NULL if value is anything else, is
 * longer than a path, or contains a NUL. */
char *web_text_from_hex(const json_t *value);

/*
 * Make every string in an object safe to show, in place, with base/escape.h.  The strings need not
 * be UTF-8.  The string "lines" keeps its tabs and line ends.  A name or a path gets a
 * sibling with the suffix "_hex", by which the page refers to it.
 */
void web_text_escape(json_t *object);

/* Return a successful reply whose body is an object, after web_text_escape(). */
struct http_reply web_text_reply(json_t *take_answer);

#endif
