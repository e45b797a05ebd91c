// SPDX-License-Identifier: MIT
/* s3_protocol.c - see s3_protocol.h */
#include "bucket/s3_protocol.h"

#define NAME_AT (S3_CALL_SIZE - OBJECTS_NAME_MAX)

/* A result is sent as its index here, because the numbers of enum err may change. */
static const enum err results[] = {ERR_OK,       ERR_NOENT,   ERR_DAMAGED, ERR_UNREACHABLE,
				   ERR_TIMEDOUT, ERR_REFUSED, ERR_NOSPC,   ERR_NOMEM};

bool s3_protocol_is_name(struct bytes name)
{
	for (size_t i = 0; i < name.len; i++) {
		const uint8_t c = name.at[i];

		if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && c != '-' && c != '/')
			return false;
	}
	return name.len < OBJECTS_NAME_MAX;
}

void s3_protocol_put_call(const struct s3_call *call, uint8_t ret[S3_CALL_SIZE])
{
	memset(ret, 0, S3_CALL_SIZE);
	ret[0] = S3_PROTOCOL_VERSION;
	ret[1] = (uint8_t)call->kind;
	bytes_put_u32(ret + 4, call->timeout_ms);
	bytes_put_u64(ret + 8, call->offset);
	bytes_put_u64(ret + 16, call->len);
	memcpy(ret + NAME_AT, call->name, strlen(call->name) + 1);
}

static bool has_valid_arguments(const struct s3_call *call)
{
	switch (call->kind) {
	case S3_CALL_PUT:
		return call->name[0] && !call->offset && call->len <= S3_OBJECT_MAX;
	case S3_CALL_GET:
		return call->name[0] && call->len && call->len <= INT64_MAX &&
		       call->offset <= INT64_MAX - call->len;
	case S3_CALL_LIST:
	case S3_CALL_VERSIONS:
		return !call->offset && call->len <= S3_TOKEN_MAX;
	case S3_CALL_REMOVE:
		return call->name[0] && !call->offset && call->len <= S3_TOKEN_MAX;
	}
	return false;
}

enum err s3_protocol_get_call(const uint8_t from[S3_CALL_SIZE], struct s3_call *ret)
{
	const struct bytes name = {from + NAME_AT,
				   strnlen((const char *)from + NAME_AT, OBJECTS_NAME_MAX)};
	struct s3_call call = {.kind = from[1],
			       .timeout_ms = bytes_get_u32(from + 4),
			       .offset = bytes_get_u64(from + 8),
			       .len = bytes_get_u64(from + 16)};

	if (from[0] != S3_PROTOCOL_VERSION)
		return fail(ERR_VERSION);
	if (from[2] || from[3] || !s3_protocol_is_name(name))
		return fail(ERR_MALFORMED);
	memcpy(call.name, name.at, name.len);
	if (!has_valid_arguments(&call))
		return fail(ERR_MALFORMED);
	*ret = call;
	return ERR_OK;
}

void s3_protocol_put_frame(const struct s3_frame *frame, uint8_t ret[S3_FRAME_SIZE])
{
	uint8_t result = 0;

	while (result < ARRAY_LEN(results) && results[result] != frame->result)
		result++;
	assert(result < ARRAY_LEN(results));
	ret[0] = S3_PROTOCOL_VERSION;
	ret[1] = (uint8_t)frame->kind;
	ret[2] = result;
	ret[3] = 0;
	bytes_put_u32(ret + 4, frame->len);
}

static bool has_valid_length(const struct s3_frame *frame)
{
	switch (frame->kind) {
	case S3_FRAME_REQUEST:
		return !frame->result && !frame->len;
	case S3_FRAME_DATA:
		return !frame->result && frame->len;
	case S3_FRAME_RESULT:
		return frame->len < OBJECTS_PROBLEM_MAX;
	}
	return false;
}

enum err s3_protocol_get_frame(const uint8_t from[S3_FRAME_SIZE], struct s3_frame *ret)
{
	if (from[0] != S3_PROTOCOL_VERSION)
		return fail(ERR_VERSION);
	if (from[2] >= ARRAY_LEN(results) || from[3])
		return fail(ERR_MALFORMED);
	const struct s3_frame frame = {from[1], results[from[2]], bytes_get_u32(from + 4)};

	if (!has_valid_length(&frame))
		return fail(ERR_MALFORMED);
	*ret = frame;
	return ERR_OK;
}

void s3_protocol_put_token(struct wr *page, struct bytes token)
{
	assert(token.len <= S3_TOKEN_MAX);
	wr_u16(page, (uint16_t)token.len);
	wr_bytes(page, token);
}

struct bytes s3_protocol_get_token(struct rd *page)
{
	const uint16_t len = rd_u16(page);

	page->bad |= len > S3_TOKEN_MAX;
	return rd_bytes(page, len);
}

void s3_protocol_put_entry(struct wr *page, struct bytes name, uint64_t size)
{
	assert(name.len && s3_protocol_is_name(name));
	wr_u8(page, (uint8_t)name.len);
	wr_bytes(page, name);
	wr_u64(page, size);
}

void s3_protocol_get_entry(struct rd *page, char name[OBJECTS_NAME_MAX], uint64_t *size)
{
	const struct bytes text = rd_bytes(page, rd_u8(page));

	*size = rd_u64(page);
	name[0] = 0;
	page->bad |= !text.len || !s3_protocol_is_name(text);
	if (page->bad || !text.at)
		return;
	memcpy(name, text.at, text.len);
	name[text.len] = 0;
}
