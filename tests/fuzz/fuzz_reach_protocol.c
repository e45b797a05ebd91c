// SPDX-License-Identifier: MIT
/* fuzz_reach_protocol.c - a message of peerfs-reach or the daemon is refused, or makes a round trip
 */
#include "base/cleanup.h"
#include "codec/reach_protocol.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	struct reach_message message;
	auto_wr again = {0};

	if (reach_protocol_decode(input, &message))
		return 0;
	assert(size <= REACH_MESSAGE_MAX);
	reach_protocol_encode(&again, &message);
	assert(bytes_equal(wr_view(&again), input));
	return 0;
}
