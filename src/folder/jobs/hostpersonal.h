/* SPDX-License-Identifier: MIT */
/*
 * hostpersonal.h - store the sealed copies of this computer's personal files in a folder
 *
 * Call these functions from any thread, without the folder lock.
 */
#ifndef PEERFS_HOSTPERSONAL_H
#define PEERFS_HOSTPERSONAL_H

#include "codec/personal_copy.h"
#include "folder/host.h"
#include "person/personal_circle.h"

struct hostpersonal *hostpersonal_new(void); /* returns NULL if memory runs out */
void hostpersonal_free(struct hostpersonal *p); /* accepts NULL */

/* Say who may read the copies.  Nothing is sealed before the first call. */
void hostpersonal_set_circle(struct host *h, const struct personal_circle *circle);

/* Let a review in any folder call changed() when it finds new copies of the user's other computers.
 * That function must not wait for this module. */
void hostpersonal_watch_others(void (*changed)(void));

struct hostpersonal_state {
	struct personal_circle readers; /* Its computers and papers are only the actual ones. */
	uint64_t losses; /* It grows when anything else than this module removes a copy. */
};

/*
 * Publish the sealing key if that is due, and seal the copies again if their readers have changed.
 * ret may be NULL.  Returns ERR_AGAIN if the circle is unknown or the tree is still being loaded,
 * ERR_ROFS if this computer cannot write, and the errors of a step.
 */
enum err hostpersonal_review(struct host *h, struct hostpersonal_state *ret) MUST_USE;

/* Read an ignored file into the empty *ret, but at most one byte more than a copy can have. */
enum err hostpersonal_read(struct host *ignored, struct inode_id file, struct wr *ret) MUST_USE;

/*
 * Seal an ignored file, unless it is empty or equals its last copy.  Of at, only the directory, the
 * path and the flag are used.  Returns ERR_FBIG, ERR_NAMETOOLONG, and the errors of
 * hostpersonal_review().
 */
enum err hostpersonal_save(struct host *h, const struct personal_copy *at, struct host *ignored,
			   struct inode_id file) MUST_USE;

/* Return true if this computer has sealed the file at a place before. */
bool hostpersonal_has_copy(struct host *h, const struct personal_copy *at);

/* Note that a file has lost its name.  Drop the copies that an editor's save has left, and record
 * the removal in the last of the others. */
void hostpersonal_note_gone(struct host *h, const struct personal_copy *at, bool was_renamed);

/* Seal a former computer's copy again as one of this computer, unless that has been done. */
enum err hostpersonal_take_over(struct host *h, const struct personal_copy *copy) MUST_USE;

/* Get the public sealing key that a computer has now, or had when its record was last seen here.
 * Returns false if there is none. */
bool hostpersonal_find_key(struct host *h, const struct device_id *device, struct device_id *ret);

/* Return true if one of the user's computers may have been handed down unnoticed (R17). */
bool hostpersonal_doubts(struct host *h, const struct device_id *device);

/* Copy this computer's sealing key, which never changes while the folder is open.  Returns false if
 * there is none, and none is to be made or can be made.  The caller erases *ret. */
bool hostpersonal_get_own_key(struct host *h, bool creates, struct sign_pair *ret);

/* Call personal_copy_open() with this computer's sealing key. */
bool hostpersonal_open(struct host *h, const char *name, struct bytes value, struct wr *plain,
		       struct personal_copy *ret);

/* Get the directory and the path of a copy that this module has sealed or opened before, without
 * decrypting it.  *ret borrows from the empty *path.  Returns false if it is not known. */
bool hostpersonal_recall(struct host *h, const char *name, struct bytes value, struct wr *path,
			 struct personal_copy *ret);

#endif
