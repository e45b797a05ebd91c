/* SPDX-License-Identifier: MIT */
/*
 * root_attrs.h - read the extended attributes of the root, with the device that has written each
 *
 * Any writer can store any bytes there, but not in another device's name: a register has the stamp
 * of its last record, and a bundle can only carry records of the device that has signed it.
 */
#ifndef PEERFS_ROOT_ATTRS_H
#define PEERFS_ROOT_ATTRS_H

#include "codec/record.h"

struct node;

struct root_attr {
	char name[XATTR_NAME_MAX_BYTES + 1];
	bool is_set; /* Otherwise it has been removed. */
	struct device_id author; /* of the last change; zeros if it is unknown */
	int64_t time_ms; /* of that change, by its author's clock */
};

/* Get an attribute, even a removed one, and replace *value with its bytes.  Returns ERR_NODATA if
 * it has never been set. */
enum err root_attrs_get(struct node *n, const char *name, struct root_attr *ret,
			struct wr *value) MUST_USE;

/* Do the same for the first name after another one, which may be ret->name. */
enum err root_attrs_next(struct node *n, const char *after, struct root_attr *ret,
			 struct wr *value) MUST_USE;

#endif
