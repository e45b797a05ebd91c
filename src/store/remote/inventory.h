/* SPDX-License-Identifier: MIT */
/* inventory.h - compare a listing of the bucket with the store */
#ifndef INVENTORY_H
#define INVENTORY_H

#include "store/remote/remote.h"

struct inventory_object {
	struct pack_id id;
	uint64_t size;
};

struct inventory {
	struct wr
		missing; /* uint32_t: remote packs whose object is not there, or has another size */
	struct wr unknown; /* struct inventory_object, in the order of their ids */
};

/* List the bucket, with one request for 1,000 objects.  No upload may be running. */
enum err inventory_take(struct remote *r, struct inventory *ret) MUST_USE;
void inventory_fini(struct inventory *inventory);

struct inventory_versions {
	bool may_exist; /* also if the bucket has versioning, but the key may not list versions */
	uint64_t count, bytes;
};

/* Count the old versions of packs and of the log.  With erase, first delete those that the server
 * allows.  Packs in use are left out, because an old version may be their only good copy. */
enum err inventory_old_versions(struct remote *r, bool erase,
				struct inventory_versions *ret) MUST_USE;

#endif
