// SPDX-License-Identifier: MIT
/*
 * gitindex.c - read what a git index stages
 *
 * Even "git status" rewrites the index, to store each file's times, inode number, owner and size as
 * this device shows them.  The format is in gitformat-index(5).  It does not state the length of an
 * object id, so both lengths are tried.
 */
#include "codec/gitindex.h"
#include "base/rd.h"
#include <limits.h>

#define BYTES_BEFORE_INO 20
#define BYTES_AFTER_MODE 12
#define FLAG_EXTENDED 0x40 /* in the first byte of an entry's flags */

static uint32_t read_be32(struct rd *r)
{
	return __builtin_bswap32(rd_u32(r));
}

struct stat_fields {
	uint32_t ino, mode;
};

/* Read an entry, and return its object id, flags and path. */
static struct bytes read_entry(struct rd *r, uint32_t version, size_t oid_len,
			       struct stat_fields *ret)
{
	(void)rd_bytes(r, BYTES_BEFORE_INO);
	ret->ino = read_be32(r);
	ret->mode = read_be32(r);
	(void)rd_bytes(r, BYTES_AFTER_MODE);
	const uint8_t *start = r->at;

	(void)rd_bytes(r, oid_len);
	(void)rd_bytes(r, rd_u8(r) & FLAG_EXTENDED ? 3 : 1);
	while (version == 4 && (rd_u8(r) & 0x80)) /* how much of the previous path is dropped */
		continue;
	while (rd_u8(r))
		continue;
	const size_t len = (size_t)(r->at - start);

	if (version < 4)
		(void)rd_bytes(r, (8 - len % 8) % 8);
	return (struct bytes){start, len};
}

/* Return the next extension that is not a cache, or no bytes at the checksum. */
static struct bytes read_extension(struct rd *r, size_t oid_len)
{
	static const char *const caches[] = {"TREE", "UNTR", "FSMN", "EOIE", "IEOT"};

	while (!r->bad && rd_left(r) != oid_len) {
		const struct bytes signature = rd_bytes(r, 4);
		bool is_cache = false;

		(void)rd_bytes(r, read_be32(r));
		for (size_t k = 0; k < ARRAY_LEN(caches); k++)
			is_cache |= bytes_equal(signature, bytes_text(caches[k]));
		if (!is_cache && !r->bad)
			return (struct bytes){signature.at, (size_t)(r->at - signature.at)};
	}
	return bytes_text("");
}

static bool equal_with(struct rd a, struct rd b, size_t oid_len)
{
	if (!bytes_equal(rd_bytes(&a, 4), bytes_text("DIRC")) ||
	    !bytes_equal(rd_bytes(&b, 4), bytes_text("DIRC")))
		return false;
	const uint32_t version = read_be32(&a), count = read_be32(&a);
	struct stat_fields of_a, of_b;
	struct bytes extension;

	if (version < 2 || version > 4 || read_be32(&b) != version || read_be32(&b) != count)
		return false;
	for (uint32_t k = 0; k < count && !a.bad && !b.bad; k++)
		if (!bytes_equal(read_entry(&a, version, oid_len, &of_a),
				 read_entry(&b, version, oid_len, &of_b)) ||
		    of_a.mode != of_b.mode)
			return false;
	do {
		extension = read_extension(&a, oid_len);
		if (!bytes_equal(extension, read_extension(&b, oid_len)))
			return false;
	} while (extension.len);
	return !a.bad && !b.bad;
}

bool gitindex_equal(struct bytes a, struct bytes b)
{
	return equal_with(rd_of(a), rd_of(b), 20) || equal_with(rd_of(a), rd_of(b), 32);
}

/* Read how many bytes version 4 drops from the previous path.  A huge number becomes PATH_MAX. */
static size_t read_dropped(struct rd *r)
{
	uint8_t byte = rd_u8(r);
	size_t count = byte & 0x7f;

	while (byte & 0x80) {
		byte = rd_u8(r);
		count = MIN((count + 1) << 7 | (byte & 0x7f), (size_t)PATH_MAX);
	}
	return count;
}

/* Read all extensions, and return the id of the shared index or no bytes. */
static struct bytes read_shared_id(struct rd *r, size_t oid_len)
{
	struct bytes id = {0};

	for (struct bytes extension; (extension = read_extension(r, oid_len)).len;) {
		struct rd fields = rd_of(extension);

		if (!bytes_equal(rd_bytes(&fields, 4), bytes_text("link")))
			continue;
		(void)read_be32(&fields); /* its length */
		id = rd_bytes(&fields, oid_len);
	}
	return id;
}

/* visit may be NULL. */
static bool each_entry_with(struct rd r, size_t oid_len, gitindex_visit *visit, void *arg,
			    struct bytes *shared_id)
{
	if (!bytes_equal(rd_bytes(&r, 4), bytes_text("DIRC")))
		return false;
	const uint32_t version = read_be32(&r), count = read_be32(&r);
	uint8_t path[PATH_MAX];
	size_t len = 0;

	if (version < 2 || version > 4)
		return false;
	for (uint32_t k = 0; k < count; k++) {
		struct stat_fields fields;
		struct rd entry = rd_of(read_entry(&r, version, oid_len, &fields));
		const struct bytes id = rd_bytes(&entry, oid_len);

		(void)rd_bytes(&entry, rd_u8(&entry) & FLAG_EXTENDED ? 3 : 1);
		const size_t dropped = version == 4 ? read_dropped(&entry) : len;

		if (r.bad || entry.bad || dropped > len)
			return false;
		len -= dropped;
		for (uint8_t byte; (byte = rd_u8(&entry)); path[len++] = byte)
			if (len + 1 == sizeof(path))
				return false;
		if (visit)
			visit(arg, &(struct gitindex_entry){{path, len}, id, fields.ino});
	}
	*shared_id = read_shared_id(&r, oid_len);
	return !r.bad;
}

bool gitindex_each_entry(struct bytes index, gitindex_visit *visit, void *arg,
			 struct bytes *shared_id)
{
	const size_t oid_len = each_entry_with(rd_of(index), 20, NULL, NULL, shared_id) ? 20 : 32;

	return each_entry_with(rd_of(index), oid_len, NULL, NULL, shared_id) &&
	       each_entry_with(rd_of(index), oid_len, visit, arg, shared_id);
}
