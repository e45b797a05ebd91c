// SPDX-License-Identifier: MIT
/* fuzz_stored_for.c - the mark of a change that a device has made for somebody else */
#include "replica/stored_for.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	struct stored_for_mark mark;
	struct wr again = {};

	if (!stored_for_decode(input, &mark))
		return 0;
	stored_for_encode(&mark, &again);
	assert(bytes_equal(wr_view(&again), input));
	wr_fini(&again);
	return 0;
}
