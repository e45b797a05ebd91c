// SPDX-License-Identifier: MIT
/* plain_journal.c - the checksums of plain files in the journal: see plain_journal.h */
#include "folder/plain_journal.h"
#include "replica/step/step.h"
#include "store/journal.h"
#include <stdlib.h>

#define BODY_BYTES 44
/* In a key, instead of a checksum: the range's last entry is an announcement. */
#define UNFINISHED 0

void plain_journal_encode(const struct plain_entry *entry, struct wr *to)
{
	wr_u8(to, J_PLAIN);
	wr_u32(to, BODY_BYTES);
	wr_u64(to, entry->id.inode.inc);
	wr_u64(to, entry->id.inode.op);
	wr_u64(to, entry->id.number);
	wr_u64(to, entry->off);
	wr_u32(to, entry->len);
	wr_u64(to, entry->sum);
}

/* Decode a frame.  Returns ERR_NOENT if it is of another kind, or its write is durable. */
static enum err decode_unsynced(struct plaindir *dir, uint64_t at, struct bytes payload,
				struct plain_entry *ret)
{
	struct rd r = rd_of(payload);

	if (rd_u8(&r) != J_PLAIN || plaindir_is_synced(dir, at - JOURNAL_HEAD))
		return ERR_NOENT;
	const uint32_t body = rd_u32(&r);

	ret->id.inode.inc = rd_u64(&r);
	ret->id.inode.op = rd_u64(&r);
	ret->id.number = rd_u64(&r);
	ret->off = rd_u64(&r);
	ret->len = rd_u32(&r);
	ret->sum = rd_u64(&r);
	if (body != BODY_BYTES || !rd_done(&r) || ret->len > DATA_SEGMENT_BYTES)
		return fail(ERR_DAMAGED);
	return ERR_OK;
}

/* ---- the map from a range and a checksum to the offset of the last entry that has them ---- */

struct key {
	struct plain_id id;
	uint64_t end, sum;
};

static struct bytes key_of(const struct plain_entry *entry, uint64_t sum, struct key *room)
{
	*room = (struct key){entry->id, entry->off + entry->len, sum};
	return (struct bytes){(const uint8_t *)room, sizeof(*room)};
}

static enum err note_frame(void *recovery, uint64_t at, struct bytes payload, uint64_t next)
{
	struct plain_recovery *r = recovery;
	struct plain_entry entry = {.sum = 0};
	uint8_t value[sizeof(at)];
	struct key key;

	(void)next;
	if (decode_unsynced(files_plain(r->files), at, payload, &entry) || !entry.sum)
		return ERR_OK;
	bytes_put_be64(value, at);
	if (entry.len)
		(void)map_del(r->later, key_of(&entry, UNFINISHED, &key));
	else if (map_put(r->later, key_of(&entry, UNFINISHED, &key), BYTES_OF(value)))
		return fail(ERR_NOMEM);
	return map_put(r->later, key_of(&entry, entry.sum, &key), BYTES_OF(value));
}

static bool has_later(const struct plain_recovery *r, const struct plain_entry *entry, uint64_t at,
		      uint64_t sum)
{
	struct bytes value;
	struct key key;

	return map_get(r->later, key_of(entry, sum, &key), &value) && bytes_get_be64(value.at) > at;
}

enum err plain_journal_begin(struct plain_recovery *r, uint64_t from)
{
	if (!plaindir_exists(files_plain(r->files)))
		return ERR_OK;
	plaindir_forget_described(
		files_plain(r->files)); /* An earlier replay may have gone further. */
	r->later = map_new();
	if (!r->later)
		return fail(ERR_NOMEM);
	const enum err e = journal_scan(files_journal(r->files), from, UINT64_MAX, note_frame, r);

	return e == ERR_DAMAGED ? ERR_OK : e; /* the replay tells a torn tail from damage */
}

void plain_journal_end(struct plain_recovery *r)
{
	map_free(r->later);
	r->later = NULL;
}

/* ---- the replay ---- */

/* Get the checksum of an entry's bytes on disk.  Returns ERR_DAMAGED if the file is too short. */
static enum err read_checksum(struct plaindir *dir, const struct plain_entry *entry, uint64_t *ret)
{
	uint8_t *b = malloc((size_t)entry->len + 1);

	if (!b)
		return fail(ERR_NOMEM);
	const enum err e = entry->len || !entry->off
				   ? plaindir_read(dir, entry->id, entry->off, b, entry->len)
				   : plaindir_read(dir, entry->id, entry->off - 1, b, 1);

	if (!e && entry->len)
		*ret = hash_xxh((struct bytes){b, entry->len}, 0);
	free(b);
	return e;
}

static enum err verify(const struct plain_recovery *r, const struct plain_entry *entry, uint64_t at)
{
	uint64_t sum = 0;
	const enum err e = read_checksum(files_plain(r->files), entry, &sum);

	/* A write that has failed can be unreadable now, and zeros after a reboot. */
	if (e == ERR_DAMAGED || e == ERR_IO)
		return ERR_NODATA;
	if (e)
		return e;
	if (!entry->len || sum == entry->sum) /* R1 */
		return ERR_OK;
	if (has_later(r, entry, at, sum)) /* R2 */
		return ERR_OK;
	if (!r->has_rebooted && has_later(r, entry, at, UNFINISHED)) /* R3 */
		return ERR_OK;
	return ERR_NODATA;
}

enum err plain_journal_replay(const struct plain_recovery *r, uint64_t at, struct bytes payload)
{
	struct plaindir *dir = files_plain(r->files);
	struct plain_entry entry = {.sum = 0};
	enum err e = decode_unsynced(dir, at, payload, &entry);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	if (!r->is_read_only)
		e = plaindir_redo_writes(dir, entry.id, entry.off, entry.len);
	if (!e)
		e = verify(r, &entry, at);
	/* A killed daemon has not flushed it. */
	return e ? e : plaindir_described(dir, entry.id, entry.off, entry.len, at - JOURNAL_HEAD);
}
