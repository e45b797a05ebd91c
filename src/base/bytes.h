/* SPDX-License-Identifier: MIT */
/* bytes.h - a borrowed run of bytes, and small helpers every room uses */
#ifndef BYTES_H
#define BYTES_H

#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct bytes {
	const uint8_t *at;
	size_t len;
};

struct span { /* of the bytes of a file */
	uint64_t off, len;
};

#define ARRAY_LEN(a) _Countof(a)
#define BYTES_OF(array) ((struct bytes){(const uint8_t *)(array), sizeof(array)})

/* MIN and MAX evaluate each argument once, so they are not constant expressions.  The counter gives
 * the variables of nested calls different names. */
#define MIN(a, b) CHOOSE(a, <, b, __COUNTER__)
#define MAX(a, b) CHOOSE(a, >, b, __COUNTER__)
#define CHOOSE(a, is_chosen, b, counter) CHOOSE_NUMBERED(a, is_chosen, b, counter)
#define CHOOSE_NUMBERED(a, is_chosen, b, n)                                                        \
	__extension__({                                                                            \
		typeof(true ? (a) : (b)) first##n = (a), second##n = (b);                          \
		first##n is_chosen second##n ? first##n : second##n;                               \
	})

static inline struct bytes bytes_text(const char *s) /* without its NUL */
{
	return (struct bytes){(const uint8_t *)s, strlen(s)};
}

static inline bool bytes_equal(struct bytes a, struct bytes b)
{
	return a.len == b.len && (a.len == 0 || memcmp(a.at, b.at, a.len) == 0);
}

static inline bool bytes_prefix(struct bytes whole, struct bytes prefix)
{
	return whole.len >= prefix.len &&
	       (prefix.len == 0 || memcmp(whole.at, prefix.at, prefix.len) == 0);
}

/* Integers of fixed size: u the little end first, be the big.  Straight lines, so that each is one
 * load or store. */
static inline void bytes_put_u32(uint8_t p[4], uint32_t v)
{
	p[0] = (uint8_t)v;
	p[1] = (uint8_t)(v >> 8);
	p[2] = (uint8_t)(v >> 16);
	p[3] = (uint8_t)(v >> 24);
}

static inline void bytes_put_u64(uint8_t p[8], uint64_t v)
{
	bytes_put_u32(p, (uint32_t)v);
	bytes_put_u32(p + 4, (uint32_t)(v >> 32));
}

static inline void bytes_put_be64(uint8_t p[8], uint64_t v)
{
	bytes_put_u64(p, __builtin_bswap64(v));
}

static inline uint32_t bytes_get_u32(const uint8_t p[4])
{
	uint32_t value;

	memcpy(&value, p, sizeof(value)); /* a sanitizer checks one load, not each byte */
	return le32toh(value);
}

static inline uint64_t bytes_get_u64(const uint8_t p[8])
{
	uint64_t value;

	memcpy(&value, p, sizeof(value));
	return le64toh(value);
}

static inline uint64_t bytes_get_be64(const uint8_t p[8])
{
	return __builtin_bswap64(bytes_get_u64(p));
}

/* In the order of memcmp(), the shorter first.  Keys differ early, and a call of that costs more.
 */
static inline int bytes_compare(struct bytes a, struct bytes b)
{
	size_t n = MIN(a.len, b.len), k = 0;

	for (; k + 8 <= n; k += 8) {
		uint64_t x = bytes_get_be64(a.at + k), y = bytes_get_be64(b.at + k);
		if (x != y)
			return x < y ? -1 : 1;
	}
	for (; k < n; k++)
		if (a.at[k] != b.at[k])
			return a.at[k] < b.at[k] ? -1 : 1;
	return (a.len > b.len) - (a.len < b.len);
}

#endif
