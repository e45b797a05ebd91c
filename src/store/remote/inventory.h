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

#endif
