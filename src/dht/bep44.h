/* SPDX-License-Identifier: MIT */
/* bep44.h - mutable items of BEP 44, without salt, whose value is a string */
#ifndef BEP44_H
#define BEP44_H

#include "codec/seal.h"
#include "dht/dht_types.h"

struct bep44_item {
	int64_t seq;
	uint8_t signature[SIG_LEN];
	size_t len; /* 0: there is no item */
	uint8_t value[DHT_VALUE_MAX];
};

static inline struct bytes bep44_value(const struct bep44_item *item)
{
	return (struct bytes){item->value, item->len};
}

void bep44_sign(struct bep44_item *item, const struct sign_pair *pair);
bool bep44_is_signed_by(const struct bep44_item *item, const struct device_id *key);

#endif
