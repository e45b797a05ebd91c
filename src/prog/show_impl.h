/* SPDX-License-Identifier: MIT */
/* show_impl.h - what the files show*.c share: fields that are absent are 0, "" or false */
#ifndef SHOW_IMPL_H
#define SHOW_IMPL_H

#include "prog/client.h"
#include "prog/show.h"
#include <inttypes.h>
#include <stdio.h>

#define SHOW_TIME_TEXT 32

static inline uint64_t number(const json_t *o, const char *key)
{
	json_int_t n = json_integer_value(json_object_get(o, key));

	return n > 0 ? (uint64_t)n : 0;
}

static inline const char *text(const json_t *o, const char *key)
{
	const char *s = json_string_value(json_object_get(o, key));

	return s ? s : "";
}

static inline bool yes(const json_t *o, const char *key)
{
	return json_is_true(json_object_get(o, key));
}

static inline void put(const char *s)
{
	client_put(stdout, bytes_text(s));
}

void show_put_bytes(uint64_t n);
void show_time_text(uint64_t ms, char ret[SHOW_TIME_TEXT]);
void show_safety(const json_t *folder); /* its lines of status */

#endif
