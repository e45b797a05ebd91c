// SPDX-License-Identifier: MIT
/* bencode.c - see bencode.h */
#include "dht/bencode.h"
#include "base/rd.h"
#include <inttypes.h>
#include <stdio.h>

#define DIGITS_MAX 18 /* such a number, plus one, fits in int64_t */
#define NOTHING ((struct bytes){0})

static bool is_next(const struct rd *in, uint8_t byte)
{
	return !in->bad && rd_left(in) > 0 && *in->at == byte;
}

/* Consume the next byte if it has that value. */
static bool take(struct rd *in, uint8_t byte)
{
	return is_next(in, byte) && rd_u8(in) == byte;
}

/* Read digits and their terminator.  Return -1 if they are invalid. */
static int64_t read_digits(struct rd *in, uint8_t terminator)
{
	int64_t number = 0;

	for (unsigned digits = 0; digits < DIGITS_MAX; digits++) {
		const uint8_t byte = rd_u8(in);

		if (byte < '0' || byte > '9')
			break;
		number = number * 10 + (byte - '0');
		if (take(in, terminator))
			return number;
		if (number == 0) /* a leading zero */
			break;
	}
	in->bad = true;
	return -1;
}

static struct bytes read_string(struct rd *in)
{
	const int64_t len = read_digits(in, ':');

	if (len < 0 || (uint64_t)len > rd_left(in)) {
		in->bad = true;
		return NOTHING;
	}
	return rd_bytes(in, (size_t)len);
}

/* Skip an integer after its 'i'.  Its size does not matter in a value that nobody reads. */
static void skip_integer(struct rd *in)
{
	(void)take(in, '-');
	do {
		const uint8_t byte = rd_u8(in);

		if (byte < '0' || byte > '9')
			in->bad = true;
	} while (!in->bad && !take(in, 'e'));
}

/* Read one value with all that is nested in it. */
static struct bytes read_value(struct rd *in)
{
	const uint8_t *start = in->at;
	size_t depth = 0;

	do {
		if (take(in, 'd') || take(in, 'l'))
			depth++;
		else if (depth > 0 && take(in, 'e'))
			depth--;
		else if (take(in, 'i'))
			skip_integer(in);
		else
			(void)read_string(in);
	} while (depth > 0 && !in->bad);
	return in->bad ? NOTHING : (struct bytes){start, (size_t)(in->at - start)};
}

struct bytes bencode_get(struct bytes dictionary, const char *key)
{
	struct rd in = rd_of(dictionary);

	if (!take(&in, 'd'))
		return NOTHING;
	while (!in.bad && !is_next(&in, 'e')) {
		const struct bytes name = read_string(&in);
		const struct bytes value = read_value(&in);

		if (bytes_equal(name, bytes_text(key)))
			return value;
	}
	return NOTHING;
}

struct bytes bencode_first(struct bytes list)
{
	struct rd in = rd_of(list);

	return take(&in, 'l') ? read_value(&in) : NOTHING;
}

bool bencode_is_whole(struct bytes input)
{
	struct rd in = rd_of(input);

	(void)read_value(&in);
	return rd_done(&in);
}

struct bytes bencode_string(struct bytes value)
{
	struct rd in = rd_of(value);

	return read_string(&in);
}

int64_t bencode_natural(struct bytes value)
{
	struct rd in = rd_of(value);

	return take(&in, 'i') ? read_digits(&in, 'e') : -1;
}

void bencode_put_raw(struct wr *out, const char *text)
{
	wr_bytes(out, bytes_text(text));
}

void bencode_put_string(struct wr *out, struct bytes string)
{
	char length[sizeof("18446744073709551615:")];

	(void)snprintf(length, sizeof(length), "%zu:", string.len);
	bencode_put_raw(out, length);
	wr_bytes(out, string);
}

void bencode_put_integer(struct wr *out, int64_t number)
{
	char text[sizeof("i-9223372036854775808e")];

	(void)snprintf(text, sizeof(text), "i%" PRId64 "e", number);
	bencode_put_raw(out, text);
}
