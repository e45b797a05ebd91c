// SPDX-License-Identifier: MIT
/*
 * mutator.c - keep most inputs of a stateful target short
 *
 * Left alone, libFuzzer lengthens its inputs for as long as that raises loop counts, and their cost
 * grows faster than their length.  Here each mutation has a random limit.  Three quarters have the
 * lowest one, and each doubling is four times as rare, so long programs are still tried.
 */
#include "base/bytes.h"

#define LOWEST_LIMIT 48

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
	size_t limit = LOWEST_LIMIT;

	for (; seed % 4 == 0 && limit < max_size; seed /= 4)
		limit *= 2;
	limit = MIN(limit, max_size);
	return LLVMFuzzerMutate(data, MIN(size, limit), limit);
}
