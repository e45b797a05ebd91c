// SPDX-License-Identifier: MIT
/* bep44.c - see bep44.h */
#include "dht/bep44.h"
#include "dht/bencode.h"

#define SIGNED_MAX (sizeof("3:seqi9223372036854775807e1:v1000:") + DHT_VALUE_MAX)

/* Return the bytes that the signature covers. */
static struct bytes signed_bytes(const struct bep44_item *item, uint8_t buffer[SIGNED_MAX])
{
	struct wr out = wr_start_in(buffer, SIGNED_MAX);

	assert(item->seq >= 0 && item->len <= DHT_VALUE_MAX);
	bencode_put_raw(&out, "3:seq");
	bencode_put_integer(&out, item->seq);
	bencode_put_raw(&out, "1:v");
	bencode_put_string(&out, bep44_value(item));
	assert(out.at == buffer);
	return wr_view(&out);
}

void bep44_sign(struct bep44_item *item, const struct sign_pair *pair)
{
	uint8_t buffer[SIGNED_MAX];

	sign_make(pair, signed_bytes(item, buffer), item->signature);
}

bool bep44_is_signed_by(const struct bep44_item *item, const struct device_id *key)
{
	uint8_t buffer[SIGNED_MAX];

	return sign_ok(key, signed_bytes(item, buffer), item->signature);
}
