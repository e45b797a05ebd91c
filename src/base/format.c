// SPDX-License-Identifier: MIT
/* format.c - numbers, sizes and durations as messages show them */
#include "base/format.h"
#include "base/bytes.h"
#include <inttypes.h>
#include <stdio.h>

struct phrase format_number(uint64_t n)
{
	struct phrase ret = {""};
	char digits[24];
	const int count = snprintf(digits, sizeof(digits), "%" PRIu64, n);
	size_t len = 0;

	for (int i = 0; i < count; i++) {
		if (i > 0 && (count - i) % 3 == 0)
			ret.text[len++] = ',';
		ret.text[len++] = digits[i];
	}
	return ret;
}

struct phrase format_count(uint64_t n, const char *singular, const char *plural)
{
	struct phrase ret = format_number(n);
	const size_t len = strlen(ret.text);

	(void)snprintf(ret.text + len, sizeof(ret.text) - len, " %s", n == 1 ? singular : plural);
	return ret;
}

struct phrase format_bytes(uint64_t n)
{
	static const char units[][4] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
	struct phrase ret;
	size_t unit = 0;

	if (n < 1024) {
		(void)snprintf(ret.text, sizeof(ret.text), "%" PRIu64 " %s", n,
			       n == 1 ? "byte" : "bytes");
		return ret;
	}
	uint64_t tenths = n / 1024 * 10 + n % 1024 * 10 / 1024;

	for (; tenths >= 10240 && unit + 1 < ARRAY_LEN(units); unit++)
		tenths /= 1024;
	if (tenths >= 1000)
		(void)snprintf(ret.text, sizeof(ret.text), "%" PRIu64 " %s", tenths / 10,
			       units[unit]);
	else
		(void)snprintf(ret.text, sizeof(ret.text), "%" PRIu64 ".%" PRIu64 " %s",
			       tenths / 10, tenths % 10, units[unit]);
	return ret;
}

struct phrase format_duration(uint64_t seconds)
{
	if (seconds >= 2 * UINT64_C(86400))
		return format_count(seconds / 86400, "day", "days");
	if (seconds >= 3600)
		return format_count(seconds / 3600, "hour", "hours");
	if (seconds >= 60)
		return format_count(seconds / 60, "minute", "minutes");
	return format_count(seconds, "second", "seconds");
}
