// SPDX-License-Identifier: MIT
/*
 * simdisk.c - see simdisk.h
 *
 * I1  addresses of the data log are never given twice: lost bytes read as zeros
 */
#include "simdisk.h"
#include <stdlib.h>

#define PAGE 4096

void simdisk_fini(struct simdisk *d)
{
	wr_fini(&d->journal);
	wr_fini(&d->compacted);
	wr_fini(&d->data);
	simdisk_pieces_fini(d);
}

void simdisk_pieces_fini(struct simdisk *d)
{
	for (uint32_t k = 0; k < d->pieces_count; k++)
		blob_drop(d->pieces[k].message);
	free(d->pieces);
}

uint64_t simdisk_payload_at(const struct simdisk *d)
{
	return d->journal.len + JOURNAL_HEAD;
}

void simdisk_append(struct simdisk *d, struct bytes payload)
{
	uint8_t head[JOURNAL_HEAD];

	assert(payload.len <= JOURNAL_PAYLOAD_MAX);
	journal_head(head, d->journal.len, payload);
	wr_raw(&d->journal, head, sizeof(head));
	wr_bytes(&d->journal, payload);
	assert(!d->journal.bad);
}

bool simdisk_frame(const struct simdisk *d, size_t *at, uint64_t *payload_at, struct bytes *payload)
{
	struct bytes rest = {d->journal.at + *at, d->journal.len - *at};

	if (rest.len == 0 || journal_next(rest, *at, payload))
		return false;
	*payload_at = *at + JOURNAL_HEAD;
	*at += JOURNAL_HEAD + payload->len;
	return true;
}

uint64_t simdisk_write(struct simdisk *d, struct bytes data)
{
	uint64_t addr = d->data.len;

	wr_bytes(&d->data, data);
	assert(!d->data.bad);
	return addr;
}

uint64_t simdisk_pack(struct simdisk *d, uint8_t kind, const struct hash *name, struct blob *take)
{
	if (d->pieces_count == d->pieces_room) {
		d->pieces_room = d->pieces_room ? d->pieces_room * 2 : 64;
		d->pieces = realloc(d->pieces, d->pieces_room * sizeof(*d->pieces));
		assert(d->pieces);
	}
	struct simpiece p = {.name = *name, .addr = d->packs_len + PACK_HEAD, .kind = kind};
	p.message = take;
	p.len = (uint32_t)simdisk_sealed(&p).len;
	d->packs_len = p.addr + p.len;
	d->pieces[d->pieces_count++] = p;
	return p.addr;
}

struct bytes simdisk_sealed(const struct simpiece *p)
{
	return (struct bytes){p->message->at + 1, p->message->len - 1};
}

struct simpiece *simdisk_piece(const struct simdisk *d, uint64_t addr)
{
	uint32_t low = 0, high = d->pieces_count; /* they stand in order */

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;
		if (d->pieces[mid].addr == addr)
			return d->pieces[mid].state == SIMPIECE_ERASED ? NULL : &d->pieces[mid];
		if (d->pieces[mid].addr < addr)
			low = mid + 1;
		else
			high = mid;
	}
	return NULL;
}

void simdisk_free(struct simdisk *d, uint64_t addr, const struct hash *name)
{
	for (struct simpiece *p = d->pieces; p < d->pieces + d->pieces_count; p++)
		if (p->state == SIMPIECE_STORED &&
		    (p->addr == addr || (name && memcmp(&p->name, name, sizeof(*name)) == 0)))
			p->state = SIMPIECE_FREED;
}

void simdisk_erase_freed(struct simdisk *d)
{
	for (struct simpiece *p = d->pieces; p < d->pieces + d->pieces_count; p++)
		if (p->state == SIMPIECE_FREED)
			p->state = SIMPIECE_ERASED;
}

void simdisk_sync_packs(struct simdisk *d)
{
	d->pieces_synced = d->pieces_count;
}

void simdisk_sync_journal(struct simdisk *d)
{
	d->journal_synced = d->journal.len;
}

void simdisk_sync(struct simdisk *d)
{
	d->data_synced = d->data.len;
	simdisk_sync_journal(d);
	simdisk_sync_packs(d);
}

/* Pages of the data log that were not synced are there, or are not, each by itself. */
static void data_cut(struct simdisk *d, struct dice *dice)
{
	uint64_t luck = dice_below(dice, 4);

	for (size_t at = d->data_synced; at < d->data.len;) {
		size_t next = MIN((at / PAGE + 1) * PAGE, d->data.len);
		if (dice_below(dice, 3) >= luck)
			memset(d->data.at + at, 0, next - at); /* I1 */
		at = next;
	}
	d->data_synced = d->data.len;
}

/* So are pieces; what is lost of them is a hole in a segment. */
static void pieces_cut(struct simdisk *d, struct dice *dice)
{
	uint64_t luck = dice_below(dice, 4);
	uint32_t kept = d->pieces_synced;

	for (uint32_t k = kept; k < d->pieces_count; k++)
		if (dice_below(dice, 3) < luck)
			d->pieces[kept++] = d->pieces[k];
		else
			blob_drop(d->pieces[k].message);
	d->pieces_count = d->pieces_synced = kept;
}

void simdisk_power_cut(struct simdisk *d, struct dice *dice)
{
	struct bytes payload;
	uint64_t payload_at;
	size_t at = 0;

	data_cut(d, dice);
	pieces_cut(d, dice);
	d->journal.len =
		d->journal_synced + dice_below(dice, d->journal.len - d->journal_synced + 1);
	while (simdisk_frame(d, &at, &payload_at, &payload))
		;
	assert(at >= d->journal_synced);
	d->journal.len = d->journal_synced = at; /* a torn frame is cut off */
}

static void wr_copy(struct wr *to, const struct wr *from)
{
	*to = (struct wr){0};
	wr_raw(to, from->at, from->len);
	assert(!to->bad);
}

void simdisk_copy(struct simdisk *to, const struct simdisk *from)
{
	*to = *from;
	wr_copy(&to->journal, &from->journal);
	wr_copy(&to->compacted, &from->compacted);
	wr_copy(&to->data, &from->data);
	to->pieces_room = from->pieces_count + 1;
	to->pieces = malloc(to->pieces_room * sizeof(*to->pieces));
	assert(to->pieces);
	if (from->pieces_count)
		memcpy(to->pieces, from->pieces, from->pieces_count * sizeof(*to->pieces));
	for (uint32_t k = 0; k < from->pieces_count; k++)
		(void)blob_ref(from->pieces[k].message);
}
