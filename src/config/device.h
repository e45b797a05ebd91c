/* SPDX-License-Identifier: MIT */
/*
 * device.h - this device's key: its seed in a file of its own, mode 0600, plain or under a
 * passphrase
 *
 * A seed that was unlocked stands in the user's keyring in the kernel (user-keyring(7)), where
 * every later daemon finds it, and which is never on a disk.  why: what failed and what to do.
 */
#ifndef DEVICE_H
#define DEVICE_H

#include "codec/seal.h"
#include "config/conf.h"
#include "os/paths.h"

#define DEVICE_SEED 32

/* The causes that device_read() gives for ERR_AGAIN, ERR_REFUSED and ERR_DAMAGED. */
#define DEVICE_LOCKED "this computer's key is locked"
#define DEVICE_EXPOSED "the computer's key %s is readable by other users"
#define DEVICE_DAMAGED "the computer's key %s is damaged"
#define DEVICE_RESTORE                                                                             \
	"Restore it from a backup, or move it away and join the folders again as a new computer."

/* Read the key, or make it and its folder if there is none (*made).  ERR_AGAIN: it is locked. */
enum err device_load(const struct paths *p, struct sign_pair *ret, bool *made, char *why,
		     size_t why_len) MUST_USE;

/* Read the key like device_load(), but return ERR_NOENT if there is none. */
enum err device_read(const struct paths *p, struct sign_pair *ret, char *why,
		     size_t why_len) MUST_USE;

bool device_has_passphrase(const struct paths *p);
/* The seed in the file.  ERR_NOENT: there is none; ERR_FORGED: the passphrase is another. */
enum err device_open(const struct paths *p, const char *passphrase, uint8_t ret[DEVICE_SEED],
		     char *why, size_t why_len) MUST_USE;
/* Replace the file; passphrase "": plain. */
enum err device_store(const struct paths *p, const uint8_t seed[DEVICE_SEED],
		      const char *passphrase, char *why, size_t why_len) MUST_USE;
enum err device_unlock(const uint8_t seed[DEVICE_SEED], char *why, size_t why_len) MUST_USE;
void device_lock(const struct paths *p);
/* Shows where the daemon writes; some may not be there yet.  Each store that is, by itself: it may
 * be a link to another disk. */
void device_places(const struct paths *p, const struct conf *c,
		   void (*show)(void *arg, const char *place), void *arg);

#endif
