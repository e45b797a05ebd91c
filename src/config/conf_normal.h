/* SPDX-License-Identifier: MIT */
/*
 * conf_normal.h - check the value of a key and convert it to its normal form
 *
 * The normal form is what "config get" prints and "config set" writes: "yes" for "on", "1536M" for
 * "1.5 GiB", "14" for "2w", an absolute path for "~/x".  Scripts therefore see one syntax.  A cache
 * without a limit is "any": 0 would read as its opposite.
 */
#ifndef CONF_NORMAL_H
#define CONF_NORMAL_H

#include "config/conf_schema.h"
#include "os/paths.h"

struct conf_normal {
	char text[PATHS_MAX];
	uint32_t number; /* of a NUMBER or CHOICE */
	bool lacks_unit; /* a size so small that its unit was probably forgotten */
	bool is_misleading; /* it means no limit, but reads as "no cache" */
	char reason[200]; /* why the value was refused */
};

/* Returns false if the value is invalid.  ret->text fits the key's field in struct conf. */
bool conf_normal_form(const struct conf_key *key, const char *value, struct conf_normal *ret);

#endif
