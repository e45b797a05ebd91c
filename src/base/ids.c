// SPDX-License-Identifier: MIT
/* ids.c - keys of ids, inode numbers, and the one rule for names */
#include "base/ids.h"

void ids_key_inode(struct wr *w, struct inode_id i)
{
	wr_be64(w, i.inc);
	wr_be64(w, i.op);
}

void ids_key_name(struct wr *w, struct name_id n)
{
	wr_be64(w, n.t);
	wr_be64(w, n.inc);
	wr_be64(w, n.h);
}

struct bytes ids_key(uint8_t key[INODE_ID_LEN], struct inode_id id)
{
	bytes_put_be64(key, id.inc);
	bytes_put_be64(key + 8, id.op);
	return (struct bytes){key, INODE_ID_LEN};
}

struct inode_id ids_rd_key_inode(struct rd *r)
{
	uint64_t inc = rd_be64(r);

	return (struct inode_id){inc, rd_be64(r)};
}

struct name_id ids_rd_key_name(struct rd *r)
{
	uint64_t t = rd_be64(r);
	uint64_t inc = rd_be64(r);

	return (struct name_id){t, inc, rd_be64(r)};
}

/* The finalizer of SplitMix64 (Steele, Lea, Flood 2014): a bijection, so counters never collide. */
static uint64_t mix(uint64_t x)
{
	x = (x ^ (x >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
	x = (x ^ (x >> 27)) * UINT64_C(0x94d049bb133111eb);
	return x ^ (x >> 31);
}

/* mix(unmix(x)) is x: the factors' inverses modulo 2^64, and each shift undone. */
static uint64_t unmix(uint64_t x)
{
	x = (x ^ (x >> 31) ^ (x >> 62)) * UINT64_C(0x319642b2d24d8ec3);
	x = (x ^ (x >> 27) ^ (x >> 54)) * UINT64_C(0x96de1b173f119089);
	return x ^ (x >> 30) ^ (x >> 60);
}

uint64_t ids_ino(struct inode_id i)
{
	if (inode_equal(i, INODE_ROOT))
		return 1;
	uint64_t ino = mix(mix(i.inc) + i.op);
	return ino > 1 ? ino : ino + 2;
}

bool ids_of_ino(uint64_t ino, uint64_t inc, struct inode_id *ret)
{
	const uint64_t op = unmix(ino) - mix(inc);

	*ret = (struct inode_id){inc, op};
	return op > 0 && op >> 48 == 0 && ids_ino(*ret) == ino;
}

static const char digits[] = "0123456789abcdef";

void ids_hex(struct bytes b, char *ret)
{
	for (size_t k = 0; k < b.len; k++) {
		*ret++ = digits[b.at[k] >> 4];
		*ret++ = digits[b.at[k] & 15];
	}
	*ret = 0;
}

bool ids_unhex(const char *text, uint8_t *ret, size_t len)
{
	if (strlen(text) != 2 * len)
		return false;
	for (size_t k = 0; k < 2 * len; k++) {
		const char *digit = strchr(digits, text[k]); /* text[k] is no NUL */

		if (!digit)
			return false;
		ret[k / 2] = (uint8_t)((k % 2 ? ret[k / 2] << 4 : 0) | (digit - digits));
	}
	return true;
}

bool name_ok(struct bytes name)
{
	if (name.len == 0 || name.len > NAME_BYTES_MAX)
		return false;
	if (memchr(name.at, '/', name.len) || memchr(name.at, 0, name.len))
		return false;
	bool dots = name.at[0] == '.' && (name.len == 1 || (name.len == 2 && name.at[1] == '.'));
	return !dots;
}
