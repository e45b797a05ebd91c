// SPDX-License-Identifier: MIT
/* fuzz_dbus.c - a reply on the system bus is refused, or agrees with its head */
#include "codec/dbus.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct dbus_head head;
	struct dbus_reply reply;
	const bool has_head =
		!dbus_decode_head((struct bytes){data, MIN(size, (size_t)DBUS_HEAD_BYTES)}, &head);

	assert(!has_head || head.bytes >= DBUS_HEAD_BYTES);
	if (dbus_decode_reply((struct bytes){data, size}, &reply))
		return 0;
	assert(has_head && head.bytes == size && reply.serial != 0);
	assert(head.kind == DBUS_RETURN || (head.kind == DBUS_ERROR && !reply.has_number));
	return 0;
}
