// SPDX-License-Identifier: MIT
/*
 * values.c - the parsers for values that a user types
 *
 * The static functions return NULL on success and otherwise the reason for the refusal.  Nothing
 * depends on the locale, and there is no floating point.
 */
#include "base/values.h"
#include "base/text.h"
#include <stdckdint.h>

#define FRACTION_SCALE UINT64_C(1000000000)

static const char too_large[] = "the number is too large";
static const char ambiguous_comma[] = "the comma could mean decimals or thousands. Write a decimal "
				      "point (1.5) or no separator (1500)";

static bool conclude(const char *reason, const char **why)
{
	if (reason && why)
		*why = reason;
	return !reason;
}

/* ---- numbers ---- */

struct number {
	uint64_t whole;
	uint64_t fraction; /* in parts of FRACTION_SCALE */
	bool has_point, has_commas;
};

/* Append the digits at the start of *rest to *n, and count them.  Returns false on overflow. */
static bool take_digits(struct bytes *rest, uint64_t *n, size_t *count)
{
	for (*count = 0; text_starts_with_digit(*rest); ++*count) {
		if (ckd_mul(n, *n, 10) || ckd_add(n, *n, rest->at[0] - '0'))
			return false;
		*rest = text_after(*rest, 1);
	}
	return true;
}

/* Remove a separator from *rest if a digit follows it. */
static bool take_separator(struct bytes *rest, char separator)
{
	return rest->len && text_starts_with_digit(text_after(*rest, 1)) &&
	       text_take(rest, separator);
}

/* Remove a number and the blanks after it from *rest.  "expected" is the reason if there is none.
 */
static const char *take_number(struct bytes *rest, const char *expected, struct number *ret)
{
	size_t digits = 0, group = 0;

	*ret = (struct number){0};
	if (text_dash(*rest))
		return "it cannot be negative";
	(void)text_take(rest, '+');
	if (!take_digits(rest, &ret->whole, &digits))
		return too_large;
	while (take_separator(rest, ',')) {
		if (!ret->whole || digits > 3)
			return ambiguous_comma;
		if (!take_digits(rest, &ret->whole, &group))
			return too_large;
		if (group != 3)
			return ambiguous_comma;
		ret->has_commas = true;
	}
	ret->has_point = take_separator(rest, '.');
	if (!digits && !ret->has_point)
		return expected;
	for (uint64_t place = FRACTION_SCALE / 10; text_starts_with_digit(*rest); place /= 10) {
		ret->fraction += place * (uint64_t)(rest->at[0] - '0');
		*rest = text_after(*rest, 1);
	}
	*rest = text_skip_blanks(*rest);
	return NULL;
}

/* Multiply a number by its unit.  Rounding up makes "1.1 KiB" print as "1.1 KiB" again. */
static const char *multiply(const struct number *n, uint64_t unit, uint64_t *ret)
{
	const uint64_t fraction =
		unit / FRACTION_SCALE * n->fraction +
		(unit % FRACTION_SCALE * n->fraction + FRACTION_SCALE - 1) / FRACTION_SCALE;
	uint64_t product = 0;

	if (ckd_mul(&product, n->whole, unit) || ckd_add(&product, product, fraction))
		return too_large;
	*ret = product;
	return NULL;
}

bool values_count(const char *text, uint64_t *ret, const char **why)
{
	static const char expected[] = "expected a whole number";
	struct bytes rest = text_trim(bytes_text(text));
	struct number n;
	const char *reason = take_number(&rest, expected, &n);

	if (reason)
		return conclude(reason, why);
	if (rest.len || n.has_point)
		return conclude(expected, why);
	*ret = n.whole;
	return true;
}

/* ---- sizes and rates ---- */

struct size_unit {
	unsigned power; /* 0 for bytes, 1 for K, 2 for M, ... */
	bool is_decimal, is_bits;
};

/* Remove "K", "Ki", "kilo", "kibi" or a larger prefix from *word, and note it in *unit. */
static void take_prefix(struct bytes *word, struct size_unit *unit)
{
	static const char names[][2][5] = {{"kilo", "kibi"}, {"mega", "mebi"}, {"giga", "gibi"},
					   {"tera", "tebi"}, {"peta", "pebi"}, {"exa", "exbi"}};

	for (unsigned k = 0; word->len && k < ARRAY_LEN(names); k++) {
		if (text_lower(word->at[0]) != (uint8_t)names[k][0][0])
			continue;
		unit->power = k + 1;
		for (unsigned binary = 0; binary < 2; binary++) {
			const struct bytes start = {word->at,
						    MIN(word->len, strlen(names[k][binary]))};

			if (text_is_one_of(start, names[k][binary])) {
				*word = text_after(*word, start.len);
				unit->is_decimal = !binary;
				return;
			}
		}
		*word = text_after(*word, 1);
		unit->is_decimal = !text_take(word, 'i') && !text_take(word, 'I') && word->len;
		return;
	}
}

static const char *parse_size_unit(struct bytes word, bool is_rate, struct size_unit *ret)
{
	const bool starts_in_lower_case = word.len && word.at[0] == text_lower(word.at[0]);

	*ret = (struct size_unit){0};
	take_prefix(&word, ret);
	if (!word.len || text_is_one_of(word, "byte bytes") || bytes_equal(word, bytes_text("B")))
		return NULL;
	/* Sizes are never given in bits, so "20gb" only lacks the shift key. */
	if (bytes_equal(word, bytes_text("b")) && !is_rate)
		return starts_in_lower_case
			       ? NULL
			       : "a lower-case b could mean bits. Write B for bytes, as in 20 GB";
	if (!is_rate)
		return "unknown unit. Use K, M, G or T, alone or as in GiB and GB";
	if (bytes_equal(word, bytes_text("b")))
		return "a lower-case b could mean bits or bytes. Write MB/s for bytes or Mbit/s "
		       "for bits";
	if (bytes_equal(word, bytes_text("Bps")))
		return NULL;
	ret->is_bits = text_is_one_of(word, "bit bits") || bytes_equal(word, bytes_text("bps"));
	return ret->is_bits ? NULL : "unknown unit. Use a rate such as 500K, 2 MB/s or 10 Mbit/s";
}

static bool is_per_second(struct bytes rest)
{
	if (!text_take(&rest, '/') && !text_is_one_of(text_take_word(&rest), "per a"))
		return false;
	return text_is_one_of(text_skip_blanks(rest), "s sec second");
}

static const char *parse_bytes(const char *text, bool is_rate, uint64_t *ret)
{
	const char *expected =
		is_rate ? "expected a rate such as 500K, 2 MB/s or 10 Mbit/s, or \"any\""
			: "expected a size such as 500M, 20 GB or 1.5 GiB";
	struct bytes rest = text_trim(bytes_text(text));
	struct number n;
	struct size_unit unit;
	uint64_t factor = 1;
	const char *reason = take_number(&rest, expected, &n);

	if (reason)
		return reason;
	reason = parse_size_unit(text_take_word(&rest), is_rate, &unit);
	if (reason)
		return reason;
	if (rest.len && !(is_rate && is_per_second(text_skip_blanks(rest))))
		return expected;
	if (unit.power && n.has_commas)
		return ambiguous_comma;
	if (!unit.power && n.has_point)
		return "a number with decimals needs a unit, as in 1.5G";
	for (unsigned k = 0; k < unit.power; k++)
		factor *= unit.is_decimal ? 1000 : 1024;
	reason = multiply(&n, factor, ret);
	if (!reason && unit.is_bits)
		*ret = *ret / 8 + (*ret % 8 != 0);
	return reason;
}

bool values_size(const char *text, uint64_t *ret, const char **why)
{
	return conclude(parse_bytes(text, false, ret), why);
}

bool values_is_unlimited(const char *text)
{
	return text_is_one_of(text_trim(bytes_text(text)), "any unlimited none off");
}

bool values_rate(const char *text, uint64_t *ret, const char **why)
{
	if (!values_is_unlimited(text))
		return conclude(parse_bytes(text, true, ret), why);
	*ret = 0;
	return true;
}

/* ---- durations ---- */

static const char expected_duration[] = "expected a duration such as 90s, 1h30m or 7 days";

static const char *parse_time_unit(struct bytes word, uint64_t *ret)
{
	static const struct {
		const char *names;
		uint64_t ms;
	} units[] = {
		{"ms msec millisecond milliseconds", 1},
		{"s sec secs second seconds", VALUES_SECOND},
		{"m min mins minute minutes", VALUES_MINUTE},
		{"h hr hrs hour hours", VALUES_HOUR},
		{"d day days", VALUES_DAY},
		{"w wk wks week weeks", 7 * VALUES_DAY},
	};

	if (!word.len)
		return "each number needs a unit, as in 90s, 1h30m or 7 days";
	if (bytes_equal(word, bytes_text("M")))
		return "M could mean minutes or months. Write m for minutes, or give days";
	if (text_is_one_of(word, "mo month months y yr yrs year years"))
		return "months and years vary in length. Give days or weeks, as in 30d or 52w";
	for (size_t k = 0; k < ARRAY_LEN(units); k++) {
		if (text_is_one_of(word, units[k].names)) {
			*ret = units[k].ms;
			return NULL;
		}
	}
	return "unknown unit. Use s, m, h, d or w";
}

/* Remove one number with its unit from *rest.  The unit must be smaller than *unit, which is the
 * previous one. */
static const char *take_term(struct bytes *rest, uint64_t *unit, uint64_t *ret)
{
	const uint64_t previous = *unit;
	struct number n = {.whole = 1};
	const char *reason =
		text_take_one_of(rest, "a an") ? NULL : take_number(rest, expected_duration, &n);

	if (reason)
		return reason;
	reason = parse_time_unit(text_take_word(rest), unit);
	if (reason)
		return reason;
	if (*unit >= previous)
		return "give each unit once and the largest first, as in 1h30m";
	/* Only days are printed with thousands separators. */
	if (n.has_commas && *unit != VALUES_DAY)
		return ambiguous_comma;
	return multiply(&n, *unit, ret);
}

static const char *parse_duration(struct bytes rest, uint64_t default_unit, uint64_t *ret)
{
	struct bytes after = rest;
	struct number n;
	uint64_t unit = UINT64_MAX;

	if (!take_number(&after, expected_duration, &n) && !after.len &&
	    (default_unit || (!n.whole && !n.fraction)))
		return multiply(&n, default_unit, ret);
	for (*ret = 0;;) {
		uint64_t term = 0;
		const char *reason = take_term(&rest, &unit, &term);

		if (reason)
			return reason;
		if (ckd_add(ret, *ret, term))
			return too_large;
		if (!rest.len)
			return NULL;
		(void)text_take(&rest, ',');
		rest = text_skip_blanks(rest);
		(void)text_take_one_of(&rest, "and");
	}
}

bool values_duration(const char *text, uint64_t default_unit, uint64_t *ret_ms, const char **why)
{
	uint64_t ms = 0;
	const char *reason = parse_duration(text_trim(bytes_text(text)), default_unit, &ms);

	if (reason)
		return conclude(reason, why);
	if (ms > VALUES_DURATION_MAX)
		return conclude(too_large, why);
	*ret_ms = ms;
	return true;
}

/* ---- booleans ---- */

bool values_boolean(const char *text, bool *ret, const char **why)
{
	const struct bytes word = text_trim(bytes_text(text));
	const bool yes = text_is_one_of(word, "yes y true on 1 enable enabled");

	if (!yes && !text_is_one_of(word, "no n false off 0 disable disabled"))
		return conclude("expected yes or no", why);
	*ret = yes;
	return true;
}

/* ---- hours of the day ---- */

static const char expected_hours[] = "expected hours such as 8-18 or 08:00-12:00,22:00-06:00";

struct hour {
	uint64_t number; /* 0 to 24 */
	bool has_am_pm;
};

static const char *take_hour(struct bytes *rest, struct hour *ret)
{
	uint64_t minutes = 0;
	size_t digits = 0;

	*ret = (struct hour){0};
	*rest = text_skip_blanks(*rest);
	if (!take_digits(rest, &ret->number, &digits) || digits < 1 || digits > 2)
		return expected_hours;
	if (text_take(rest, ':') && (!take_digits(rest, &minutes, &digits) || digits != 2))
		return expected_hours;
	if (minutes)
		return "a range must start and end on a full hour, as in 08:00-18:00";
	*rest = text_skip_blanks(*rest);
	const bool pm = text_take_one_of(rest, "pm");

	ret->has_am_pm = pm || text_take_one_of(rest, "am");
	if (!ret->has_am_pm)
		return ret->number > 24 ? "hours run from 0 to 24" : NULL;
	if (ret->number < 1 || ret->number > 12)
		return "with am or pm, hours run from 1 to 12";
	ret->number = ret->number % 12 + (pm ? 12 : 0);
	return NULL;
}

/* Remove one range from *rest, and add its hours to *hours. */
static const char *take_range(struct bytes *rest, uint32_t *hours)
{
	struct hour from, to;
	const char *reason = take_hour(rest, &from);

	if (reason)
		return reason;
	if (text_dash(*rest))
		*rest = text_after(*rest, text_dash(*rest));
	else if (!text_take_one_of(rest, "to"))
		return expected_hours;
	reason = take_hour(rest, &to);
	if (reason)
		return reason;
	if (from.has_am_pm != to.has_am_pm)
		return "write am or pm after both hours, as in 9am-5pm";
	if (from.number == to.number)
		return "equal hours could mean never or all day. Write 0-24 for all day";
	do
		*hours |= UINT32_C(1) << from.number++ % 24;
	while (from.number % 24 != to.number % 24);
	return NULL;
}

bool values_hours(const char *text, uint32_t *ret, const char **why)
{
	struct bytes rest = text_trim(bytes_text(text));
	uint32_t hours = 0;

	if (text_is_one_of(rest, "any all always")) {
		*ret = VALUES_ALL_HOURS;
		return true;
	}
	do {
		const char *reason = take_range(&rest, &hours);

		if (reason)
			return conclude(reason, why);
	} while (text_take(&rest, ','));
	if (rest.len)
		return conclude(expected_hours, why);
	*ret = hours;
	return true;
}
