/* SPDX-License-Identifier: MIT */
/*
 * conf_literal.h - decide between the two readings of an unquoted name or path
 *
 * Version 0.1 had no # comments after values and kept no-break spaces, so a file that it wrote or
 * accepted may name a directory such as "/media/Disk #2".
 */
#ifndef CONF_LITERAL_H
#define CONF_LITERAL_H

#include "config/conf_line.h"
#include "config/conf_schema.h"

enum conf_reading {
	CONF_READ_PLAIN, /* the value of the line; there is no doubt */
	CONF_READ_DOUBTFUL, /* the value of the line, but its comment may be meant as part of it */
	CONF_READ_ODD_BLANK, /* the value of the line, in which a Unicode blank looks like a space
			      */
	CONF_READ_LITERAL, /* the literal value */
};

enum conf_reading conf_literal_choose(const struct conf_key *key, const struct conf_line *line);

#endif
