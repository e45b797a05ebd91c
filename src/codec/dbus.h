/* SPDX-License-Identifier: MIT */
/*
 * dbus.h - the few D-Bus messages that are needed to follow one numeric property
 *
 * See "Message Protocol" in the D-Bus Specification.
 */
#ifndef PEERFS_DBUS_H
#define PEERFS_DBUS_H

#include "base/err.h"
#include "base/wr.h"

#define DBUS_HEAD_BYTES 16 /* from which the kind and length of a message follow */

enum dbus_kind { DBUS_CALL = 1, DBUS_RETURN, DBUS_ERROR, DBUS_SIGNAL };

struct dbus_call {
	const char *destination, *path, *interface, *member;
	const char *arguments[2]; /* strings; the unused ones are NULL */
};

/* Append a method call that does not start its destination.  serial must not be 0. */
void dbus_encode_call(struct wr *w, const struct dbus_call *call, uint32_t serial);

struct dbus_head {
	uint8_t kind; /* enum dbus_kind, or an unknown value */
	uint32_t bytes; /* of the whole message */
};

/* Decode the first DBUS_HEAD_BYTES of a message.  Returns ERR_MALFORMED. */
enum err dbus_decode_head(struct bytes message, struct dbus_head *ret) MUST_USE;

struct dbus_reply {
	uint32_t serial; /* of the call */
	bool has_number; /* it is no error, and its body is a variant of type "u" */
	uint32_t number;
};

/* Decode a whole message of kind DBUS_RETURN or DBUS_ERROR.  Returns ERR_MALFORMED. */
enum err dbus_decode_reply(struct bytes message, struct dbus_reply *ret) MUST_USE;

#endif
