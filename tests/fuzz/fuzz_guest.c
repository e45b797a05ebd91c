// SPDX-License-Identifier: MIT
/* fuzz_guest.c - the attribute that records a share with a guest */
#include "replica/guests.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	struct guest_share share;
	struct wr again = {};

	if (!guests_decode(input, &share))
		return 0;
	guests_encode(&share, &again);
	assert(bytes_equal(wr_view(&again), input));
	wr_fini(&again);
	return 0;
}
