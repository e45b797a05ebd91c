/* SPDX-License-Identifier: MIT */
/* ini_line.h - one line of an INI file: peerfs.conf, or an AWS profile */
#ifndef INI_LINE_H
#define INI_LINE_H

#include "base/bytes.h"

enum ini_line_kind { INI_LINE_COMMENT, INI_LINE_HEADER, INI_LINE_PAIR, INI_LINE_INVALID };

/* The parts point into the line. */
struct ini_line {
	enum ini_line_kind kind; /* an empty line is a comment */
	struct bytes key;
	uint8_t separator; /* = or : in a pair, and otherwise 0 */
	struct bytes rest; /* all that follows the separator; a whole header, from its [ */
};

/* Split a line of any length, which has no line end. */
struct ini_line ini_line_parse(struct bytes line);

#endif
