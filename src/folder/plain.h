/* SPDX-License-Identifier: MIT */
/*
 * plain.h - keep the contents of large ignored files in plain files
 *
 * No peer ever fetches an ignored file, so chunking, hashing and encrypting it gains nothing.  A
 * file starts in the ordinary form, in blocks.  The write that takes it beyond PLAIN_MIN_BYTES
 * moves its contents into a plain file (store/plaindir.h), and a truncation to 0 bytes gives that
 * up again.  Names, sizes, times and open files stay in the replica
 * (replica/parts/fs/node_plain.h).
 *
 * Only the host calls this module.  Call its functions without the node's lock, unless they say
 * otherwise.  Besides the errors of a step, they return those of store/plaindir.h.
 */
#ifndef PLAIN_H
#define PLAIN_H

#include "replica/node.h"
#include "store/files.h"
#include "store/plaindir.h"

#define PLAIN_MIN_BYTES (256u << 10)

struct plain;
struct plain_config {
	struct files *files;
	struct node *node;
	void *arg;
	void (*lock)(void *arg);
	void (*unlock)(void *arg);
	/* Return true if a file may get a plain file now. */
	bool (*is_allowed)(void *arg);
	/* Run a step that does not come back to plain_step(). */
	enum err (*step)(void *arg, struct event *ev);
	/* Append a frame to the journal.  It is called under the lock. */
	enum err (*append)(void *arg, struct bytes payload);
	/* Read exactly len bytes of an open file. */
	enum err (*read)(void *arg, uint64_t file, uint64_t off, uint32_t len, uint8_t *to);
	/* Store bytes in the ordinary form, and step the EV_WRITE. */
	enum err (*write)(void *arg, struct bytes data, struct event *ev);
	/* Check that the disk has room for such a write. */
	enum err (*room)(void *arg, struct inode_id inode, size_t len);
};

struct plain *plain_new(const struct plain_config *c); /* NULL: no memory */
void plain_free(struct plain *p); /* accepts NULL */

/* ---- recovery ---- */

/* Discard the plain files that no file needs.  Call it once the open files have been restored. */
void plain_sweep(struct plain *p);

/* ---- under the lock ---- */

/* Find the plain file of an open file.  Its number is 0 if there is none. */
enum err plain_of_file(struct plain *p, uint64_t file, struct plain_id *ret) MUST_USE;
/* Correct the allocated blocks in the result of node_stat(). */
void plain_stat(struct plain *p, struct node_stat *st);
/* Refuse a step that cannot work on a plain file, or find the plain file that the step may leave
 * without a user.  Pass that to the second function after the step, even if that is refused. */
enum err plain_before_step(struct plain *p, const struct event *ev, struct plain_id *ret) MUST_USE;
void plain_after_step(struct plain *p, struct plain_id id);

/* ---- operations, on files of either form ---- */

/* Run any step.  A truncation or a new hole is applied to the plain file too. */
enum err plain_step(struct plain *p, struct event *ev) MUST_USE;
/* Write data as the fields file, off and append of an EV_WRITE say. */
enum err plain_write(struct plain *p, struct inode_id inode, struct bytes data,
		     struct event *ev) MUST_USE;

/* ---- operations on a plain file ---- */

enum err plain_read(struct plain *p, struct plain_id id, uint64_t off, uint32_t len,
		    uint8_t *to) MUST_USE;
/* As node_seek(), but never returns ERR_AGAIN. */
enum err plain_seek(struct plain *p, struct plain_id id, bool hole, uint64_t *at) MUST_USE;

/* Move the contents of all plain files back into encrypted blocks.  A file that fails stays as it
 * is, and the last such error is returned. */
enum err plain_encrypt_all(struct plain *p) MUST_USE;
/* Make plain_encrypt_all() return ERR_CANCELED, now and in future, and wait for that. */
void plain_stop(struct plain *p);

#endif
