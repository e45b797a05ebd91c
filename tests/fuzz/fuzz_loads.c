// SPDX-License-Identifier: MIT
/* fuzz_loads.c - the table of loads in a hand-over */
#include "replica/content/loads.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rd from = rd_of((struct bytes){data, size});
	struct loads *l = loads_new();
	struct wr again = {0};

	assert(l);
	if (!loads_decode(l, &from)) {
		struct rd saves = from;

		loads_encode(l, &again);
		if (!loads_decode_saves(l, &saves)) {
			loads_encode_saves(l, &again);
			from = saves;
		}
		assert(bytes_equal(wr_view(&again), (struct bytes){data, size - rd_left(&from)}));
		(void)loads_note_open(l,
				      &(struct loads_open){.by = {1, 2, 3}, .place = 4, .file = 5});
		loads_note_read(l, 5);
	}
	wr_fini(&again);
	loads_free(l);
	return 0;
}
