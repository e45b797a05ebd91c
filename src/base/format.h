/* SPDX-License-Identifier: MIT */
/*
 * format.h - numbers, sizes and durations as messages show them
 *
 * Each function returns its text by value, so a call can be an argument of printf():
 *
 *	printf("%s, %s\n", format_count(1508, "file", "files").text, format_bytes(size).text);
 */
#ifndef FORMAT_H
#define FORMAT_H

#include <stdint.h>

struct phrase {
	char text[80];
};

/* Format a number with thousands separators: "1,508". */
struct phrase format_number(uint64_t n);

/* Format a number with the words that agree with it: "1 file is", "1,508 files are". */
struct phrase format_count(uint64_t n, const char *singular, const char *plural);

/* Format a size, rounded down: "1 byte", "512 bytes", "1.5 GiB", "253 MiB". */
struct phrase format_bytes(uint64_t n);

/* Format a duration in its largest unit, rounded down: "45 seconds", "2 hours", "3 days". */
struct phrase format_duration(uint64_t seconds);

#endif
