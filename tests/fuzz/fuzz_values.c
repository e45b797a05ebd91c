// SPDX-License-Identifier: MIT
/* fuzz_values.c - any text is a value or is refused with a reason, and a value survives printing */
#include "base/format.h"
#include "base/values.h"
#include "os/when.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define NOW INT64_C(1793000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_size(const char *text)
{
	const char *why = NULL;
	uint64_t n = 0, again = 0;

	if (!values_size(text, &n, &why)) {
		assert(why && !n);
		return;
	}
	assert(values_size(format_bytes(n).text, &again, NULL));
	assert(strcmp(format_bytes(n).text, format_bytes(again).text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size);
	const char *why[5] = {NULL};
	uint64_t n = 0, ms = 0;
	uint32_t hours = 0;
	int64_t time_ms = 0;
	bool yes = false;

	assert(text);
	try_size(text);
	assert(values_count(text, &n, &why[0]) == !why[0]);
	assert(values_rate(text, &n, &why[1]) == !why[1]);
	assert(values_boolean(text, &yes, &why[2]) == !why[2]);
	assert(values_duration(text, VALUES_DAY, &ms, &why[3]) == !why[3]);
	assert(ms <= VALUES_DURATION_MAX);
	assert(values_hours(text, &hours, &why[4]) == (hours != 0));
	assert(hours <= VALUES_ALL_HOURS && !why[4] == (hours != 0));
	assert(when_parse(text, NOW, &time_ms) == !when_refusal(text, NOW) && time_ms >= 0);
	time_ms = 0;
	assert(when_parse_future(text, NOW, &time_ms) ? time_ms == 0 : time_ms > NOW);
	free(text);
	return 0;
}
