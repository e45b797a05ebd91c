// SPDX-License-Identifier: MIT
/* fuzz_member.c - roster records, the keys in their boxes, acknowledgements, cards */
#include "fake_suite.h"
#include "recode.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes b = {data, size};

	seal_use_fake(true); /* the author's signature is made again, and cheaply */
	recode_alike(recode_member, b);
	recode_alike(recode_keys, b);
	recode_alike(recode_ack, b);
	recode_alike(recode_short_ack, b);
	recode_alike(recode_card, b);
	return 0;
}
