/* SPDX-License-Identifier: MIT */
/* when.h - the parser for a point in time that a user types */
#ifndef WHEN_H
#define WHEN_H

#include <stdint.h>

/*
 * Parse a time.  now_ms and the result are in milliseconds since 1970.  The forms are:
 *
 *	now, 2h, 1h30m, 2 hours ago
 *	today, yesterday, yesterday 14:03, Monday	a weekday is the last one before today
 *	14:03, 2pm				the last time that the clock showed it
 *	2026-11-25, 2026-11-25 14:03, 2026-11-25T14:03:55.120
 *	@1795615200				seconds since 1970
 *
 * A time of day is local, unless Z, UTC or an offset such as +01:00 follows it.  An incomplete time
 * means the end of that day, minute or second.  Returns false if the text is invalid or ambiguous.
 */
bool when_parse(const char *text, int64_t now_ms, int64_t *ret_ms);

/* Return the reason why when_parse() refuses text, in the style of base/values.h, or NULL. */
const char *when_refusal(const char *text, int64_t now_ms);

/* Parse a time as when_parse() does, but take an incomplete one for the start of that day, minute
 * or second.  Returns NULL, or the reason for the refusal. */
const char *when_parse_start(const char *text, int64_t now_ms, int64_t *ret_ms);

/*
 * Parse a time that is to come.  The forms are those of when_parse() that can be, and these:
 *
 *	2w, 10 days, in 2 weeks, +2w		the end of that day
 *	48h, 90m				from now
 *	tomorrow, Friday, Friday 17:00		the next such day after today
 *	14:03, 2pm				the next time that the clock shows it
 *	31 March, Mar 31st 2027			without a year, the next such day
 *
 * Returns NULL, or the reason for the refusal.  The result is always after now_ms.
 */
const char *when_parse_future(const char *text, int64_t now_ms, int64_t *ret_ms);

/* Return true if when_parse_future() counts from now_ms for this text, as it does for 2w. */
bool when_is_duration(const char *text);

#endif
