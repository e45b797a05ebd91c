/* SPDX-License-Identifier: MIT */
/*
 * s3_protocol.h - the messages between the daemon and peerfs-s3
 *
 * A connection carries one call at a time.  Closing it cancels the call.  The daemon sends a call
 * and its body.  peerfs-s3 answers with frames, of which the last is S3_FRAME_RESULT.  Each call
 * can be repeated without harm.  Every message starts with the version, so that a mismatch after
 * an upgrade is recognized.  Integers are little-endian.
 *
 *	call	version u8, kind u8, 0 u16, timeout_ms u32, offset u64, len u64, name [128]
 *	frame	version u8, kind u8, result u8, 0 u8, len u32
 *	page	token length u16, token, and for each object: name length u8, name, size u64
 *
 * In a page of versions, each object is followed by its version id, in the form of a token.
 */
#ifndef S3_PROTOCOL_H
#define S3_PROTOCOL_H

#include "base/rd.h"
#include "base/wr.h"
#include "bucket/objects.h"

#define S3_PROTOCOL_SOCKET "socket"
#define S3_PROTOCOL_VERSION 1
#define S3_CALL_SIZE (24 + OBJECTS_NAME_MAX)
#define S3_FRAME_SIZE 8
#define S3_OBJECT_MAX (UINT64_C(1) << 30)
#define S3_TOKEN_MAX 4096
#define S3_PAGE_MAX (8U << 20)

enum s3_call_kind {
	S3_CALL_PUT = 1, /* the body is the object */
	S3_CALL_GET, /* no body; offset and len are the range */
	S3_CALL_LIST, /* the body is the token of the previous page; the data is a page */
	S3_CALL_REMOVE, /* the body is a version id, or empty */
	S3_CALL_VERSIONS, /* as S3_CALL_LIST, for old versions */
};

struct s3_call {
	enum s3_call_kind kind;
	uint32_t timeout_ms;
	uint64_t offset;
	uint64_t len; /* of the body or the range */
	char name[OBJECTS_NAME_MAX]; /* for a listing, the start of the names */
};

enum s3_frame_kind {
	S3_FRAME_REQUEST = 1, /* a request to the server begins; discard the data so far */
	S3_FRAME_DATA,
	S3_FRAME_RESULT, /* followed by the problem, or on success by a byte of traits */
};

struct s3_frame {
	enum s3_frame_kind kind;
	enum err result;
	uint32_t len; /* of the bytes that follow */
};

/* Return true if name can be the name of an object, or its start. */
bool s3_protocol_is_name(struct bytes name);

/* The decoders return ERR_VERSION or ERR_MALFORMED. */
void s3_protocol_put_call(const struct s3_call *call, uint8_t ret[S3_CALL_SIZE]);
MUST_USE enum err s3_protocol_get_call(const uint8_t from[S3_CALL_SIZE], struct s3_call *ret);
void s3_protocol_put_frame(const struct s3_frame *frame, uint8_t ret[S3_FRAME_SIZE]);
MUST_USE enum err s3_protocol_get_frame(const uint8_t from[S3_FRAME_SIZE], struct s3_frame *ret);

/* Write and read the parts of a page.  The token is empty on the last page.  Invalid input sets
 * page->bad. */
void s3_protocol_put_token(struct wr *page, struct bytes token);
struct bytes s3_protocol_get_token(struct rd *page);
void s3_protocol_put_entry(struct wr *page, struct bytes name, uint64_t size);
void s3_protocol_get_entry(struct rd *page, char name[OBJECTS_NAME_MAX], uint64_t *size);

#endif
