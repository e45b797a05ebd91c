/* SPDX-License-Identifier: MIT */
/*
 * sealing_pins.h - remember the sealing key that each of the user's other computers has had
 *
 * person/personal_circle.h decides what a new key means.  The caller serializes all calls.
 */
#ifndef PEERFS_SEALING_PINS_H
#define PEERFS_SEALING_PINS_H

#include "codec/personal_copy.h"

struct sealing_pins { /* zeroed at first */
	bool is_loaded, is_unsaved;
	struct wr list; /* an array of struct personal_pin */
};

/* Read the file in a store, unless that has been done.  A missing or damaged file has no pins. */
enum err sealing_pins_load(struct sealing_pins *p, const char *store) MUST_USE;

/* Return the pin of a device, which is valid until the next change, or NULL. */
const struct personal_pin *sealing_pins_find(const struct sealing_pins *p,
					     const struct device_id *device);

/* Add or replace a pin in memory.  Returns ERR_NOMEM. */
enum err sealing_pins_set(struct sealing_pins *p, const struct personal_pin *pin) MUST_USE;

/* Write the file if a pin has changed.  After a failure, the next call tries again. */
void sealing_pins_save(struct sealing_pins *p, const char *store);

void sealing_pins_fini(struct sealing_pins *p);

#endif
