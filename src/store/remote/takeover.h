/* SPDX-License-Identifier: MIT */
/* takeover.h - add the objects of another store, or of a later state of this one */
#ifndef TAKEOVER_H
#define TAKEOVER_H

#include "store/remote/inventory.h"

/*
 * Make the unknown objects of an inventory remote packs, and give the replica every block of every
 * remote pack that it lacks.  This normally takes one request for each object, and is durable on
 * success.  After a failure or a crash it must be repeated, with a new inventory, before any object
 * is deleted.  The struct inventory_object of each one whose table cannot be read is appended to
 * unreadable.
 */
enum err takeover_run(struct remote *r, const struct inventory *inventory,
		      struct wr *unreadable) MUST_USE;

/* Return true if the table of an object can be read now. */
bool takeover_can_read(struct remote *r, const struct inventory_object *object);

#endif
