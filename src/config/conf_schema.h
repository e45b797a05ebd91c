/* SPDX-License-Identifier: MIT */
/* conf_schema.h - the description of one key of peerfs.conf; conf_keys.c has the table */
#ifndef CONF_SCHEMA_H
#define CONF_SCHEMA_H

#include "config/conf_applies.h"
#include <stddef.h>
#include <stdint.h>

#define CONF_SCHEMA_TEXT 181 /* the size of a text field, except for a path */

enum conf_kind {
	NAME,
	LISTEN,
	ADDRESSES,
	HOST_NAME,
	PATH,
	PROGRAMS,
	PROBLEMS,
	SIZE,
	RATE,
	HOURS,
	NUMBER,
	CHOICE
};
struct conf_key {
	const char *section, *name;
	enum conf_kind kind;
	size_t offset; /* of a char[CONF_TEXT], a char[PATHS_MAX] (PATH), or an uint32_t */
	const char *fallback;
	uint32_t min, max; /* NUMBER; RATE: min, but for 0 */
	uint64_t unit_ms; /* of a NUMBER that is a duration */
	bool zero_is_plain; /* 0 does not mean "unlimited" or "never", so those words are refused */
	bool limits_cache; /* a SIZE whose 0 would read as "no cache", so no limit is written "any"
			    */
	bool none_unsets; /* a SIZE whose default is called "none" */
	const char *hint; /* of a NUMBER: a sentence that follows a refusal; may be NULL */
	enum conf_applies applies;
	const char *const *choices; /* CHOICE */
	const char *doc;
};

#endif
