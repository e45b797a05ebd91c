/* SPDX-License-Identifier: MIT */
/*
 * simdisk.h - one device's store in memory: journal, data log, packs, and what of them is synced
 *
 * A power cut keeps what was synced and a random part of the rest: of the journal a beginning, of
 * data log and packs any pages and pieces.  A killed process loses nothing that was written.
 */
#ifndef SIMDISK_H
#define SIMDISK_H

#include "blob.h"
#include "codec/store.h"
#include "dice.h"

enum simpiece_state {
	SIMPIECE_STORED,
	SIMPIECE_FREED, /* a crash brings it back, until the index has committed */
	SIMPIECE_ERASED
};
struct simpiece { /* a piece in the packs */
	struct hash name;
	uint64_t addr; /* of the sealed bytes */
	uint32_t len;
	uint8_t kind;
	enum simpiece_state state;
	bool opened; /* and was sound */
	struct blob *message; /* the sealed bytes behind the byte that says so; owned */
};
struct simdisk {
	struct wr journal, data;
	size_t journal_synced, data_synced;
	struct wr compacted; /* replaces the journal up to compacted_end: compacting.c */
	size_t compacted_end;
	uint64_t horizon;
	uint64_t packs_len;
	struct simpiece *pieces;
	uint32_t pieces_count, pieces_room, pieces_synced;
	bool moved; /* it was put back, file by file */
};
void simdisk_fini(struct simdisk *d);
void simdisk_pieces_fini(struct simdisk *d); /* the packs alone */
uint64_t simdisk_payload_at(const struct simdisk *d); /* where the next payload will stand */
void simdisk_append(struct simdisk *d, struct bytes payload); /* one frame of the journal */
/* The frame at offset *at, which then is behind it; false at the end. */
bool simdisk_frame(const struct simdisk *d, size_t *at, uint64_t *payload_at,
		   struct bytes *payload);
uint64_t simdisk_write(struct simdisk *d, struct bytes data); /* to the data log */
/* Where the piece stands then that the message brings, of which one reference is taken. */
uint64_t simdisk_pack(struct simdisk *d, uint8_t kind, const struct hash *name, struct blob *take);
struct bytes simdisk_sealed(const struct simpiece *p);
/* The piece whose sealed bytes stand there; NULL: none. */
struct simpiece *simdisk_piece(const struct simdisk *d, uint64_t addr);
/* Mark the piece at addr as freed, and also all others of that name unless name is NULL. */
void simdisk_free(struct simdisk *d, uint64_t addr, const struct hash *name);
void simdisk_erase_freed(struct simdisk *d);
void simdisk_sync(struct simdisk *d);
void simdisk_sync_journal(struct simdisk *d); /* alone: data may be lost that it refers to */
void simdisk_sync_packs(struct simdisk *d);
void simdisk_power_cut(struct simdisk *d, struct dice *dice);
void simdisk_copy(struct simdisk *to, const struct simdisk *from); /* to: nothing of its own */

#endif
