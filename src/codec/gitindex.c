// SPDX-License-Identifier: MIT
/*
 * gitindex.c - read what a git index stages
 *
 * Even "git status" rewrites the index, to store each file's times, inode number, owner and size as
 * this device shows them.  The format is in gitformat-index(5).  It does not state the length of an
 * object id, so both lengths are tried.
 */
#include "codec/gitindex.h"
#include "base/err.h"
#include "base/rd.h"
#include <assert.h>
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

struct cursor { /* over the entries of one file */
	const struct gitindex *index;
	struct rd r;
	uint32_t left;
	size_t len;
	uint8_t path[PATH_MAX];
};

static void start_cursor(struct cursor *c, const struct gitindex *index)
{
	c->index = index;
	c->r = rd_of(index->entries);
	c->left = index->count;
	c->len = 0;
}

/* Read an entry, whose path is valid until the next call.  Returns false after the last one, and at
 * an invalid one, which stays counted as left. */
static bool next_entry(struct cursor *c, struct gitindex_entry *ret)
{
	const struct gitindex *index = c->index;
	struct stat_fields fields;

	if (!c->left)
		return false;
	struct rd entry = rd_of(read_entry(&c->r, index->version, index->id_len, &fields));
	const struct bytes id = rd_bytes(&entry, index->id_len);

	(void)rd_bytes(&entry, rd_u8(&entry) & FLAG_EXTENDED ? 3 : 1);
	const size_t dropped = index->version == 4 ? read_dropped(&entry) : c->len;

	if (c->r.bad || entry.bad || dropped > c->len)
		return false;
	c->len -= dropped;
	for (uint8_t byte; (byte = rd_u8(&entry)); c->path[c->len++] = byte)
		if (c->len + 1 == sizeof(c->path))
			return false;
	c->left--;
	*ret = (struct gitindex_entry){{c->path, c->len}, id, fields.ino};
	return true;
}

/* Read all extensions, and keep that of a split index. */
static bool read_link(struct rd *r, struct gitindex *index)
{
	static const uint8_t no_id[GITINDEX_ID_MAX] = {};

	for (struct bytes extension; (extension = read_extension(r, index->id_len)).len;) {
		struct rd fields = rd_of(extension);

		if (!bytes_equal(rd_bytes(&fields, 4), bytes_text("link")))
			continue;
		(void)read_be32(&fields); /* its length */
		index->shared_id = rd_bytes(&fields, index->id_len);
		index->bitmaps = rd_bytes(&fields, rd_left(&fields));
		if (fields.bad)
			return false;
		if (bytes_equal(index->shared_id, (struct bytes){no_id, index->id_len}))
			index->shared_id.len = 0;
	}
	return !r->bad;
}

static bool parse_with(struct rd r, size_t id_len, struct gitindex *ret)
{
	struct gitindex_entry unused;
	struct cursor c;

	*ret = (struct gitindex){.id_len = id_len};
	if (!bytes_equal(rd_bytes(&r, 4), bytes_text("DIRC")))
		return false;
	ret->version = read_be32(&r);
	ret->count = read_be32(&r);
	ret->entries = rd_bytes(&r, rd_left(&r));
	if (r.bad || ret->version < 2 || ret->version > 4)
		return false;
	start_cursor(&c, ret);
	while (next_entry(&c, &unused))
		continue;
	return !c.left && read_link(&c.r, ret);
}

bool gitindex_parse(struct bytes file, struct gitindex *ret)
{
	return parse_with(rd_of(file), 20, ret) || parse_with(rd_of(file), 32, ret);
}

/*
 * A split index has two bitmaps, with one bit for each entry of the shared index.  They are
 * compressed with EWAH: a marker word gives a bit, the number of words that only repeat it, and the
 * number of literal words that follow those.
 */
struct bitmap {
	struct rd words;
	bool repeated_bit;
	uint64_t repeated_words, literal_words; /* that are left of the last marker */
	uint64_t word, bits_left; /* the word that is being read */
};

static struct bitmap read_bitmap(struct rd *r)
{
	(void)read_be32(r); /* the number of bits; all later ones are zero */
	const size_t count = read_be32(r);
	const struct bytes words = rd_bytes(r, MIN(count, rd_left(r)) * sizeof(uint64_t));

	(void)read_be32(r); /* the place of the last marker */
	return (struct bitmap){.words = rd_of(words)};
}

static uint64_t next_word(struct bitmap *b)
{
	while (!b->repeated_words && !b->literal_words) {
		if (!rd_left(&b->words))
			return 0;
		const uint64_t marker = rd_be64(&b->words);

		b->repeated_bit = marker & 1;
		b->repeated_words = marker >> 1 & UINT32_MAX;
		b->literal_words = marker >> 33;
	}
	if (b->repeated_words) {
		b->repeated_words--;
		return b->repeated_bit ? UINT64_MAX : 0;
	}
	b->literal_words--;
	return rd_be64(&b->words);
}

static bool next_bit(struct bitmap *b)
{
	if (!b->bits_left) {
		b->word = next_word(b);
		b->bits_left = 64;
	}
	const bool bit = b->word & 1;

	b->word >>= 1;
	b->bits_left--;
	return bit;
}

/* Visit the shared entries that are not deleted.  The first entries of the split index have no
 * path, and replace shared ones in their order.  Two cursors are too large for one stack frame. */
NOINLINE static bool each_shared_entry(struct cursor *own, const struct gitindex *shared,
				       gitindex_visit *visit, void *arg)
{
	struct rd r = rd_of(own->index->bitmaps);
	struct bitmap deleted = {}, replaced = {};
	struct gitindex_entry entry, replacement;
	struct cursor c;

	if (rd_left(&r)) {
		deleted = read_bitmap(&r);
		replaced = read_bitmap(&r);
	}
	for (start_cursor(&c, shared); next_entry(&c, &entry);) {
		if (next_bit(&replaced)) {
			if (!next_entry(own, &replacement) || replacement.path.len)
				return false;
			entry.id = replacement.id;
			entry.ino = replacement.ino;
		}
		if (!next_bit(&deleted) && visit)
			visit(arg, &entry);
	}
	return rd_done(&r) && !deleted.words.bad && !replaced.words.bad;
}

/* visit may be NULL. */
static bool each_entry(const struct gitindex *index, const struct gitindex *shared,
		       gitindex_visit *visit, void *arg)
{
	struct gitindex_entry entry;
	struct cursor own;

	start_cursor(&own, index);
	if (shared && !each_shared_entry(&own, shared, visit, arg))
		return false;
	while (next_entry(&own, &entry)) {
		if (shared && !entry.path.len) /* It replaces nothing. */
			return false;
		if (visit)
			visit(arg, &entry);
	}
	return true;
}

bool gitindex_each_entry(const struct gitindex *index, const struct gitindex *shared,
			 gitindex_visit *visit, void *arg)
{
	assert((shared != nullptr) == (index->shared_id.len > 0));
	if (shared && !each_entry(index, shared, nullptr, nullptr))
		return false;
	return each_entry(index, shared, visit, arg);
}
