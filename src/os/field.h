/* SPDX-License-Identifier: MIT */
/*
 * field.h - read and set the fields of JSON objects
 *
 * A missing field reads as 0, "" or false, because an older daemon sends fewer of them.
 */
#ifndef FIELD_H
#define FIELD_H

#include <jansson.h>
#include <stdint.h>
#include <string.h>

static inline uint64_t field_number(const json_t *object, const char *key)
{
	const json_int_t n = json_integer_value(json_object_get(object, key));

	return n > 0 ? (uint64_t)n : 0;
}

static inline const char *field_text(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text ? text : "";
}

static inline bool field_flag(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

static inline bool field_is(const json_t *object, const char *key, const char *text)
{
	return strcmp(field_text(object, key), text) == 0;
}

/* The setters do nothing if the object is NULL or memory runs out. */
static inline void field_set_number(json_t *object, const char *key, uint64_t number)
{
	(void)json_object_set_new(object, key, json_integer((json_int_t)number));
}

static inline void field_set_signed(json_t *object, const char *key, int64_t number)
{
	(void)json_object_set_new(object, key, json_integer(number));
}

static inline void field_set_flag(json_t *object, const char *key, bool flag)
{
	(void)json_object_set_new(object, key, json_boolean(flag));
}

/* The text must be valid UTF-8. */
static inline void field_set_text(json_t *object, const char *key, const char *text)
{
	(void)json_object_set_new(object, key, json_string(text));
}

/* Take over the caller's reference to the value, also on failure. */
static inline void field_set(json_t *object, const char *key, json_t *value)
{
	(void)json_object_set_new(object, key, value);
}

#endif
