/* SPDX-License-Identifier: MIT */
/*
 * sealing_keys.h - this computer's sealing key, and the keys that its copies are sealed for
 *
 * The caller serializes all calls except sealing_keys_set_circle(), and does not hold the folder
 * lock.  Only this module writes the fields of struct sealing_keys.
 */
#ifndef PEERFS_SEALING_KEYS_H
#define PEERFS_SEALING_KEYS_H

#include "folder/host.h"
#include "folder/jobs/sealing_pins.h"
#include "person/personal_circle.h"
#include <pthread.h>

struct sealing_keys {
	pthread_mutex_t circle_lock; /* for the next two fields; no lock is taken after it */
	struct personal_circle circle;
	bool has_circle;

	bool has_key;
	struct sign_pair key;
	struct sealing_pins pins;
	struct hash published; /* the hash of the key record that was written last */
};

struct sealing_readers {
	struct personal_circle circle; /* Its computers and papers are only the actual readers. */
	struct device_id keys[PERSONAL_READERS_MAX]; /* The first is this computer's. */
	size_t count;
	struct device_id kept[PERSONAL_READERS_MAX]; /* These only stay in a copy that has them. */
	size_t kept_count;
};

void sealing_keys_init(struct sealing_keys *s); /* *s is zeroed */
void sealing_keys_fini(struct sealing_keys *s);

/* Say who may read the copies. */
void sealing_keys_set_circle(struct sealing_keys *s, const struct personal_circle *circle);

/* Load s->key.  If the store has none, make one if creates is true, and otherwise return
 * ERR_NOENT. */
enum err sealing_keys_load(struct sealing_keys *s, struct host *h, bool creates) MUST_USE;

/* Get the public sealing key that a computer has now, or had when its record was last seen here.
 * Returns false if there is none. */
bool sealing_keys_find(struct sealing_keys *s, struct host *h, const struct device_id *device,
		       struct device_id *ret);

/* Find the readers.  The first key is valid only if the sealing key has been loaded.  Returns
 * ERR_AGAIN if the circle is unknown. */
enum err sealing_keys_find_readers(struct sealing_keys *s, struct host *h,
				   struct sealing_readers *ret) MUST_USE;

/* Return the keys of the present readers, as personal_copy_seal() takes them. */
struct bytes sealing_keys_of(const struct sealing_readers *r);

/* Return a hash of the present and the kept readers. */
struct hash sealing_keys_digest(const struct sealing_readers *r);

/* Write the key record if it differs from the stored one.  A folder of one person needs none. */
enum err sealing_keys_publish(struct sealing_keys *s, struct host *h,
			      const struct personal_circle *circle) MUST_USE;

#endif
