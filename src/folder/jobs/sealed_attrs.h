/* SPDX-License-Identifier: MIT */
/*
 * sealed_attrs.h - the attributes of the root that have sealed copies and sealing keys
 *
 * A signature shows who has made a value, but any writer can keep that value and store it again
 * later.  A value therefore counts only if its signer has also written the attribute.  The readers
 * here skip all others, so a replay has the same effect as a removal.
 *
 * Call these functions from any thread, without the folder lock.
 */
#ifndef PEERFS_SEALED_ATTRS_H
#define PEERFS_SEALED_ATTRS_H

#include "codec/personal_copy.h"
#include "folder/host.h"

/* Get a computer's verified key record.  *ret borrows from *value. */
bool sealed_attrs_get_key(struct host *h, const struct device_id *device, struct wr *value,
			  struct personal_key *ret);

/* Get a copy, without checking its signature.  Returns ERR_NODATA if there is none. */
enum err sealed_attrs_get_copy(struct host *h, const char *name, struct wr *ret) MUST_USE;

/* Visit the copies whose names have a prefix, in the order of the names, without checking their
 * signatures.  The first error of visit() ends the walk. */
typedef enum err sealed_attrs_visitor(void *arg, const char *name, struct bytes value);
enum err sealed_attrs_each_copy(struct host *h, const char *prefix, sealed_attrs_visitor *visit,
				void *arg) MUST_USE;

/* Visit all names with a prefix in the same way, with the time of each one's last change.  The
 * value is empty unless the attribute has a copy. */
typedef enum err sealed_attrs_slot_visitor(void *arg, const char *name, int64_t written_ms,
					   struct bytes value);
enum err sealed_attrs_each_slot(struct host *h, const char *prefix,
				sealed_attrs_slot_visitor *visit, void *arg) MUST_USE;

/* These two also read the values that have no signer, and so do not check who has written them. */
enum err sealed_attrs_get(struct host *h, const char *name, struct wr *ret) MUST_USE;
enum err sealed_attrs_each(struct host *h, const char *prefix, sealed_attrs_visitor *visit,
			   void *arg) MUST_USE;

enum err sealed_attrs_put(struct host *h, const char *name, struct bytes value) MUST_USE;

/* Remove the copy in an attribute, whichever computer has written it. */
enum err sealed_attrs_remove(struct host *h, const char *name) MUST_USE;

/* Return true if another device has recently removed or replaced a copy of this computer's. */
bool sealed_attrs_is_spoiled(struct host *h, const char *name);

/* Name the author of each such change to the copies that a computer has under a sealing key. */
enum err sealed_attrs_each_spoiled(struct host *h, const struct device_id *device,
				   const struct device_id *sealing_key,
				   void (*visit)(void *arg, const struct device_id *author),
				   void *arg) MUST_USE;

#endif
