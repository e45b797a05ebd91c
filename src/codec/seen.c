// SPDX-License-Identifier: MIT
/*
 * seen.c - encode and decode the file of last-seen times
 *
 *	0	4	magic	"PFSN"
 *	4	1	version	1
 *	5	40 each	entries	device 32, strictly ascending; time 8, positive
 *	..	8	XXH3 of all bytes before it
 */
#include "codec/seen.h"
#include "base/hash.h"

#define SUM_BYTES 8

static const uint8_t header[] = {'P', 'F', 'S', 'N', 1};

void seen_encode(struct wr *w, const struct map *times)
{
	const size_t start = w->len;
	struct bytes device = bytes_text(""), value;

	wr_bytes(w, BYTES_OF(header));
	while (map_next(times, device, true, &device, &value)) {
		int64_t ms;

		memcpy(&ms, value.at, sizeof(ms));
		wr_bytes(w, device);
		wr_u64(w, (uint64_t)ms);
	}
	if (!w->bad)
		wr_u64(w, hash_xxh((struct bytes){w->at + start, w->len - start}, 0));
}

static enum err decode_entries(struct rd *r, struct map *times)
{
	const uint8_t *previous = NULL;

	while (rd_left(r)) {
		const struct bytes device = rd_bytes(r, sizeof(struct device_id));
		const int64_t ms = (int64_t)rd_u64(r);

		if (r->bad || ms <= 0 || (previous && memcmp(previous, device.at, device.len) >= 0))
			return fail(ERR_MALFORMED);
		const enum err e =
			map_put(times, device, (struct bytes){(const uint8_t *)&ms, sizeof(ms)});

		if (e)
			return e;
		previous = device.at;
	}
	return ERR_OK;
}

enum err seen_decode(struct bytes from, struct map **times)
{
	if (from.len < sizeof(header) + SUM_BYTES || from.len > SEEN_BYTES_MAX ||
	    !bytes_prefix(from, BYTES_OF(header)))
		return fail(ERR_MALFORMED);
	const struct bytes summed = {from.at, from.len - SUM_BYTES};
	struct rd sum = rd_of((struct bytes){from.at + summed.len, SUM_BYTES});
	struct rd entries =
		rd_of((struct bytes){from.at + sizeof(header), summed.len - sizeof(header)});

	if (rd_u64(&sum) != hash_xxh(summed, 0))
		return fail(ERR_MALFORMED);
	struct map *decoded = map_new();
	const enum err e = decoded ? decode_entries(&entries, decoded) : fail(ERR_NOMEM);

	if (e) {
		map_free(decoded);
		return e;
	}
	*times = decoded;
	return ERR_OK;
}
