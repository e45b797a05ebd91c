// SPDX-License-Identifier: MIT
/* fuzz_claim.c - the value of a claim's attribute */
#include "replica/claims.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	struct wr again = {0};
	struct claim claim;

	if (!claims_decode(input, &claim))
		return 0;
	claims_encode(&claim, NULL, &again);
	assert(bytes_equal(wr_view(&again), input));
	wr_fini(&again);
	return 0;
}
