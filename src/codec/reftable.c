// SPDX-License-Identifier: MIT
/*
 * reftable.c - see reftable.h
 *
 * The format is in Documentation/technical/reftable of git.  Refs are sorted by name, and only a
 * few, such as AUTO_MERGE, come before HEAD.  So the first block is enough.
 */
#include "codec/reftable.h"
#include "base/rd.h"

constexpr size_t HEADER_REST_BYTES = 3 + 8 + 8; /* the block size, and two update indexes */
constexpr size_t SHA1_BYTES = 20;
constexpr size_t SHA256_BYTES = 32;
constexpr size_t RESTART_BYTES = 3;
constexpr size_t KEPT_NAME_BYTES = sizeof("HEAD"); /* enough to compare a name with it */

enum value_type { VALUE_DELETION, VALUE_ID, VALUE_TWO_IDS, VALUE_TARGET };

static size_t read_big_endian(struct rd *r, size_t len)
{
	size_t value = 0;

	while (len--)
		value = value << 8 | rd_u8(r);
	return value;
}

static size_t read_varint(struct rd *r)
{
	uint8_t byte = rd_u8(r);
	size_t value = byte & 0x7f;

	while (byte & 0x80) {
		byte = rd_u8(r);
		value = (value + 1) << 7 | (byte & 0x7f);
	}
	return value;
}

static enum reftable_head search(struct bytes records, size_t id_len, struct bytes *ret_target)
{
	struct rd r = rd_of(records);
	uint8_t name[KEPT_NAME_BYTES] = {};

	while (rd_left(&r)) {
		const size_t shared = read_varint(&r), suffix_and_type = read_varint(&r);
		const size_t type = suffix_and_type & 7, start = MIN(shared, sizeof(name));
		const struct bytes suffix = rd_bytes(&r, suffix_and_type >> 3);

		(void)read_varint(&r); /* the update index */
		*ret_target = rd_bytes(&r, type == VALUE_TARGET ? read_varint(&r) : type * id_len);
		if (r.bad || type > VALUE_TARGET)
			return REFTABLE_INVALID;
		const size_t added = MIN(suffix.len, sizeof(name) - start);

		memcpy(name + start, suffix.at, added);
		if (bytes_equal((struct bytes){name, start + added}, bytes_text("HEAD")))
			return type == VALUE_TARGET ? REFTABLE_SYMBOLIC : REFTABLE_DETACHED;
	}
	return REFTABLE_NO_HEAD;
}

enum reftable_head reftable_find_head(struct bytes table, struct bytes *ret_target)
{
	struct rd r = rd_of(table);
	const bool has_magic = bytes_equal(rd_bytes(&r, 4), bytes_text("REFT"));
	const uint8_t version = rd_u8(&r);

	(void)rd_bytes(&r, HEADER_REST_BYTES);
	const bool is_sha256 = version == 2 && bytes_equal(rd_bytes(&r, 4), bytes_text("s256"));
	const uint8_t block_type = rd_u8(&r);
	const size_t end = read_big_endian(&r, 3); /* counted from the start of the file */
	const size_t start = table.len - rd_left(&r);

	if (r.bad || !has_magic || version < 1 || version > 2)
		return REFTABLE_INVALID;
	if (block_type != 'r') /* The table has only logs, or nothing. */
		return REFTABLE_NO_HEAD;
	if (end > table.len || end < start + 2)
		return REFTABLE_INVALID;
	struct rd count = rd_of((struct bytes){table.at + end - 2, 2});
	const size_t trailer = read_big_endian(&count, 2) * RESTART_BYTES + 2;

	if (trailer > end - start)
		return REFTABLE_INVALID;
	return search((struct bytes){table.at + start, end - start - trailer},
		      is_sha256 ? SHA256_BYTES : SHA1_BYTES, ret_target);
}
