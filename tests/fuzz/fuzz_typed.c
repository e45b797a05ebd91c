// SPDX-License-Identifier: MIT
/* fuzz_typed.c - the small decoders: a code, digits, and an order to peerfs-poke */
#include "codec/words.h"
#include "fuse/pokewire.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_code(const char *text)
{
	char printed[WORDS_CODE_TEXT];
	struct words_code code, again;
	struct bytes unknown;

	if (words_code_parse(text, &code, &unknown))
		return;
	words_code_print(&code, printed);
	const enum err e = words_code_parse(printed, &again, &unknown);
	assert(!e && memcmp(&code, &again, sizeof(code)) == 0);
}

static void try_order(struct bytes b)
{
	struct pokewire_order order;
	struct wr again = {0};

	if (pokewire_decode(b, &order))
		return;
	assert(name_ok(bytes_text(order.at.name)) && order.at.path[0] != '/');
	pokewire_encode(&again, &order);
	assert(bytes_equal(wr_view(&again), b));
	wr_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), digits[9];
	uint8_t four[4];

	assert(text);
	try_code(text);
	(void)words_complete((struct bytes){data, size});
	if (ids_unhex(text, four, sizeof(four))) {
		ids_hex(BYTES_OF(four), digits);
		assert(strcmp(digits, text) == 0);
	}
	try_order((struct bytes){data, size});
	free(text);
	return 0;
}
