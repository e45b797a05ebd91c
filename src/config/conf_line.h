/* SPDX-License-Identifier: MIT */
/* conf_line.h - the syntax of one line of peerfs.conf, for reading and for editing */
#ifndef CONF_LINE_H
#define CONF_LINE_H

#include "base/wr.h"

enum conf_line_kind { CONF_LINE_COMMENT, CONF_LINE_SECTION, CONF_LINE_KEY, CONF_LINE_INVALID };

/* The parts point into the line. */
struct conf_line {
	enum conf_line_kind kind; /* an empty line is a comment */
	const char *problem; /* of an invalid line */
	bool starts_section; /* it starts with a bracket, even if it is invalid */
	struct bytes name; /* the key, or the first word of a section header */
	struct bytes
		value; /* with its quotes; in a section header, the rest after the first word */
	bool is_quoted;
	/* The value as version 0.1 read it: with quotes, Unicode blanks and a # comment. */
	struct bytes literal;
};

/* Split a line, which has no line end, into its parts. */
struct conf_line conf_line_parse(struct bytes line);

/* Write the value without its quotes to ret.  Returns false if it does not fit in size bytes. */
bool conf_line_value(const struct conf_line *line, char *ret, size_t size);

/* Write the name of the section that a header starts to ret: "device", "folder docs".  The first
 * word is in lower case.  A name that does not fit in size bytes is truncated. */
void conf_line_section(const struct conf_line *line, char *ret, size_t size);

/* Append value in double quotes. */
void conf_line_quote(const char *value, struct wr *out);

#endif
