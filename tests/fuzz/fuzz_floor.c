// SPDX-License-Identifier: MIT
/* fuzz_floor.c - the journal entry of a floor */
#include "replica/parts/floor/floor.h"

#define OFFSET (UINT64_C(1) << 40) /* of the entry */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	struct floor floor, copy;
	struct wr again = {0};

	if (floor_decode(input, OFFSET, &floor))
		return 0;
	if (floor_copy(&floor, &copy))
		abort();
	floor_encode(&again, &copy);
	assert(bytes_equal(wr_view(&again), input));
	for (enum journal_kind kind = J_RECORDS; kind <= J_PURGE; kind++)
		assert(!floor_replaces(&floor, kind, input, OFFSET));
	assert(!floor_replaces(&floor, J_ROSTER, input, 0));
	assert(!floor_replaces(&floor, J_HISTORY, input, floor.history_from));
	wr_fini(&again);
	floor_fini(&copy);
	floor_fini(&floor);
	return 0;
}
