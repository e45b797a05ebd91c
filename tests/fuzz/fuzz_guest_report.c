// SPDX-License-Identifier: MIT
/* fuzz_guest_report.c - the attribute in which an exchange says what has crossed */
#include "base/cleanup.h"
#include "daemon/rpc/guest_report.h"

constexpr size_t UNSHORTENED_BYTES = 1024;

/* A report becomes part of a status, which a client could not parse if it were too deep. */
static void check_depth(json_t *value, unsigned levels)
{
	const char *key;
	json_t *item;

	assert(levels > 0);
	for (size_t i = 0; i < json_array_size(value); i++)
		check_depth(json_array_get(value, i), levels - 1);
	json_object_foreach(value, key, item) check_depth(item, levels - 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto_t *report = guest_report_decode((struct bytes){data, size});

	if (!report)
		return 0;
	check_depth(report, 4);
	auto_free char *value = guest_report_encode(report);
	json_auto_t *again = guest_report_decode(bytes_text(value));

	assert(again && (size > UNSHORTENED_BYTES || json_equal(again, report)));
	return 0;
}
