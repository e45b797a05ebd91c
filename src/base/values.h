/* SPDX-License-Identifier: MIT */
/*
 * values.h - the parsers for values that a user types, in options and in peerfs.conf
 *
 * Each parser accepts everything that base/format.h prints for its kind of value, and ignores
 * blanks around the value and before a unit.  On success it sets *ret and returns true.  Otherwise
 * it leaves *ret alone and sets *why, unless why is NULL.  The reason is a static string that names
 * the cause and a correct form, and is meant to follow a colon:
 *
 *	if (!values_duration(text, VALUES_SECOND, &ms, &why))
 *		return client_fail(EXIT_USAGE, "invalid --timeout \"%s\": %s", text, why);
 */
#ifndef VALUES_H
#define VALUES_H

#include <stdint.h>

/* Durations are in milliseconds. */
#define VALUES_NO_UNIT UINT64_C(0)
#define VALUES_SECOND UINT64_C(1000)
#define VALUES_MINUTE (60 * VALUES_SECOND)
#define VALUES_HOUR (60 * VALUES_MINUTE)
#define VALUES_DAY (24 * VALUES_HOUR)
#define VALUES_DURATION_MAX (365000 * VALUES_DAY) /* it fits an int64_t as microseconds */

#define VALUES_ALL_HOURS UINT32_C(0xffffff)

/* Parse a whole number: "20000", "1,508". */
bool values_count(const char *text, uint64_t *ret, const char **why);

/*
 * Parse a number of bytes: "512", "20G", "1.5 GiB", "20 GB".  As in GNU coreutils, G and GiB are
 * powers of 1,024, and GB is a power of 1,000.  A fraction of a byte is rounded up.
 */
bool values_size(const char *text, uint64_t *ret, const char **why);

/* Return true for the words that stand for no limit: "any", "unlimited", "none" and "off". */
bool values_is_unlimited(const char *text);

/* Parse bytes per second: a size with or without "/s", or bits as in "10 Mbit/s" and "10 Mbps".
 * A word for no limit gives 0. */
bool values_rate(const char *text, uint64_t *ret, const char **why);

/*
 * Parse a duration: "90s", "1h30m", "1.5 hours", "1w".  A number without a unit is multiplied by
 * default_unit.  If that is VALUES_NO_UNIT, the only such number that is accepted is 0.
 */
bool values_duration(const char *text, uint64_t default_unit, uint64_t *ret_ms, const char **why);

/* Parse yes, true, on or 1, and no, false, off or 0, in any case. */
bool values_boolean(const char *text, bool *ret, const char **why);

/* Parse ranges of hours: "8-18", "08:00-12:00, 22:00-06:00", "9am-5pm", "any".  Bit n of the result
 * is set if the hour that starts at n o'clock is included. */
bool values_hours(const char *text, uint32_t *ret, const char **why);

#endif
