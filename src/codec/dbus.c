// SPDX-License-Identifier: MIT
/*
 * dbus.c - the few D-Bus messages that are needed to follow one numeric property
 *
 * A message is a fixed header, an array of header fields, and a body.  The sender chooses the byte
 * order.  Each value is aligned to its size, counted from the start of the message.
 */
#include "codec/dbus.h"
#include "base/rd.h"

#define VERSION_1 1
#define NO_AUTO_START 2
#define MESSAGE_BYTES_MAX (UINT32_C(1) << 27)
#define BODY_LENGTH_AT 4
#define FIELDS_LENGTH_AT 12

enum field {
	FIELD_PATH = 1,
	FIELD_INTERFACE = 2,
	FIELD_MEMBER = 3,
	FIELD_REPLY_SERIAL = 5,
	FIELD_DESTINATION = 6,
	FIELD_SIGNATURE = 8,
};

static uint64_t padding(uint64_t offset, unsigned alignment)
{
	return (alignment - offset % alignment) % alignment;
}

/* ---- encoding, in little-endian order ---- */

struct encoder {
	struct wr *w;
	size_t start; /* of the message */
};

static void write_padding(const struct encoder *e, unsigned alignment)
{
	for (uint64_t left = padding(e->w->len - e->start, alignment); left > 0; left--)
		wr_u8(e->w, 0);
}

/* type is 's' for a string, 'o' for an object path, or 'g' for a signature. */
static void write_text(const struct encoder *e, char type, const char *text)
{
	if (type == 'g') {
		wr_u8(e->w, (uint8_t)strlen(text));
	} else {
		write_padding(e, 4);
		wr_u32(e->w, (uint32_t)strlen(text));
	}
	wr_raw(e->w, text, strlen(text) + 1);
}

static void write_field(const struct encoder *e, enum field field, char type, const char *text)
{
	write_padding(e, 8);
	wr_u8(e->w, (uint8_t)field);
	write_text(e, 'g', (const char[]){type, 0});
	write_text(e, type, text);
}

void dbus_encode_call(struct wr *w, const struct dbus_call *call, uint32_t serial)
{
	static const uint8_t first[] = {'l', DBUS_CALL, NO_AUTO_START, VERSION_1};
	const struct encoder e = {w, w->len};

	assert(serial != 0 && (call->arguments[0] || !call->arguments[1]));
	wr_raw(w, first, sizeof(first));
	wr_u32(w, 0);
	wr_u32(w, serial);
	wr_u32(w, 0);
	write_field(&e, FIELD_PATH, 'o', call->path);
	write_field(&e, FIELD_INTERFACE, 's', call->interface);
	write_field(&e, FIELD_MEMBER, 's', call->member);
	write_field(&e, FIELD_DESTINATION, 's', call->destination);
	if (call->arguments[0])
		write_field(&e, FIELD_SIGNATURE, 'g', call->arguments[1] ? "ss" : "s");
	wr_patch_u32(w, e.start + FIELDS_LENGTH_AT, (uint32_t)(w->len - e.start - DBUS_HEAD_BYTES));
	write_padding(&e, 8);
	const size_t body = w->len;

	for (size_t k = 0; k < ARRAY_LEN(call->arguments) && call->arguments[k]; k++)
		write_text(&e, 's', call->arguments[k]);
	wr_patch_u32(w, e.start + BODY_LENGTH_AT, (uint32_t)(w->len - body));
}

/* ---- decoding ---- */

struct decoder {
	struct rd r;
	const uint8_t *start;
	bool is_big_endian;
	uint8_t kind;
	uint32_t fields_end, bytes; /* offsets in the message */
};

static size_t offset_of(const struct decoder *d)
{
	return (size_t)(d->r.at - d->start);
}

static void skip_padding(struct decoder *d, unsigned alignment)
{
	(void)rd_span(&d->r, padding(offset_of(d), alignment));
}

static uint32_t read_number(struct decoder *d)
{
	skip_padding(d, 4);
	const uint32_t value = rd_u32(&d->r);

	return d->is_big_endian ? __builtin_bswap32(value) : value;
}

static struct bytes read_text(struct decoder *d, char type)
{
	const struct bytes text = rd_bytes(&d->r, type == 'g' ? rd_u8(&d->r) : read_number(d));

	d->r.bad |= rd_u8(&d->r) != 0;
	return text;
}

/* Read the signature of a variant.  Returns its letter, or 0 if it has not exactly one. */
static char read_type(struct decoder *d)
{
	const struct bytes signature = read_text(d, 'g');

	if (d->r.bad || signature.len != 1)
		return 0;
	return (char)signature.at[0];
}

static enum err read_head(struct bytes message, struct decoder *ret)
{
	struct decoder d = {.r = rd_of(message), .start = message.at};
	const uint8_t order = rd_u8(&d.r);

	d.is_big_endian = order == 'B';
	d.kind = rd_u8(&d.r);
	(void)rd_u8(&d.r); /* flags */
	const uint8_t version = rd_u8(&d.r);
	const uint64_t body = read_number(&d);

	(void)read_number(&d); /* serial */
	const uint64_t fields_end = DBUS_HEAD_BYTES + (uint64_t)read_number(&d);
	const uint64_t bytes = fields_end + padding(fields_end, 8) + body;

	if (d.r.bad)
		return fail(ERR_MALFORMED);
	if (order != 'l' && order != 'B')
		return fail(ERR_MALFORMED);
	if (version != VERSION_1)
		return fail(ERR_MALFORMED);
	if (bytes > MESSAGE_BYTES_MAX)
		return fail(ERR_MALFORMED);
	d.fields_end = (uint32_t)fields_end;
	d.bytes = (uint32_t)bytes;
	*ret = d;
	return ERR_OK;
}

enum err dbus_decode_head(struct bytes message, struct dbus_head *ret)
{
	struct decoder d;
	const enum err e = read_head(message, &d);

	if (!e)
		*ret = (struct dbus_head){.kind = d.kind, .bytes = d.bytes};
	return e;
}

/* Read one header field.  All fields of the specification are numbers or texts. */
static void read_field(struct decoder *d, uint32_t *reply_serial, bool *has_variant)
{
	skip_padding(d, 8);
	const uint8_t field = rd_u8(&d->r);
	const char type = read_type(d);

	if (type == 'u') {
		const uint32_t number = read_number(d);

		if (field == FIELD_REPLY_SERIAL)
			*reply_serial = number;
	} else if (type == 's' || type == 'o' || type == 'g') {
		const struct bytes text = read_text(d, type);

		if (field == FIELD_SIGNATURE && !d->r.bad)
			*has_variant = bytes_equal(text, bytes_text("v"));
	} else {
		d->r.bad = true;
	}
}

enum err dbus_decode_reply(struct bytes message, struct dbus_reply *ret)
{
	struct dbus_reply reply = {0};
	bool has_variant = false;
	struct decoder d;

	if (read_head(message, &d) || d.bytes != message.len)
		return fail(ERR_MALFORMED);
	if (d.kind != DBUS_RETURN && d.kind != DBUS_ERROR)
		return fail(ERR_MALFORMED);
	while (!d.r.bad && offset_of(&d) < d.fields_end)
		read_field(&d, &reply.serial, &has_variant);
	if (d.r.bad)
		return fail(ERR_MALFORMED);
	if (offset_of(&d) != d.fields_end) /* The last field overlaps the body. */
		return fail(ERR_MALFORMED);
	if (reply.serial == 0) /* It answers no call. */
		return fail(ERR_MALFORMED);
	skip_padding(&d, 8);
	reply.has_number = d.kind == DBUS_RETURN && has_variant && read_type(&d) == 'u';
	if (reply.has_number)
		reply.number = read_number(&d);
	if (d.r.bad)
		return fail(ERR_MALFORMED);
	if (reply.has_number && !rd_done(&d.r))
		return fail(ERR_MALFORMED);
	*ret = reply;
	return ERR_OK;
}
