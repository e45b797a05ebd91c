/* SPDX-License-Identifier: MIT */
/*
 * kv.h - the interface through which the core keeps its rows: an ordered map of byte strings
 *
 * The daemon puts a map in front of LMDB behind it (store/index), the simulator a map alone
 * (kv_new_map() below).  Single owner, under the node's lock.  What get and next hand out is
 * borrowed until the next call of any kind on the same kv: copy what must outlive it.
 * Keys are 1..KV_KEY_MAX bytes, the first a table letter (db/schema.h); values up to
 * KV_VALUE_MAX bytes.
 */
#ifndef KV_H
#define KV_H

#include "base/bytes.h"
#include "base/err.h"

#define KV_KEY_MAX 480
#define KV_VALUE_MAX (16u << 20)

struct kv;
struct kv_from { /* where a search begins, and how far it may go */
	struct bytes key;
	bool beyond; /* behind key, not at it */
	size_t within; /* the row's key must share so many first bytes with key; 0: any */
	bool *last; /* set if what is found is known to be the last such row; or NULL */
};
struct kv_ops {
	enum err (*get)(void *self, struct bytes key, struct bytes *ret);
	enum err (*put)(void *self, struct bytes key, struct bytes value);
	enum err (*del)(void *self, struct bytes key);
	enum err (*next)(void *self, const struct kv_from *from, struct bytes *key,
			 struct bytes *value);
	uint64_t (*disk_reads)(void *self); /* optional */
	enum err (*has)(void *self, struct bytes key); /* optional */
};
struct kv {
	const struct kv_ops *ops;
	void *self;
};

/* ERR_NOENT if there is none; ERR_NOMEM, ERR_IO. */
enum err kv_get(struct kv *kv, struct bytes key, struct bytes *ret) MUST_USE;
/* The same without the value.  To spare the disk, it may compare only 64-bit fingerprints. */
enum err kv_has(struct kv *kv, struct bytes key) MUST_USE;
enum err kv_put(struct kv *kv, struct bytes key,
		struct bytes value) MUST_USE; /* ERR_NOMEM, ERR_IO */
enum err kv_del(struct kv *kv, struct bytes key) MUST_USE; /* absent is fine */
/* The first row whose key is >= from (> from if beyond is true); ERR_NOENT at the end. */
enum err kv_next(struct kv *kv, struct bytes from, bool beyond, struct bytes *key,
		 struct bytes *value) MUST_USE;
/* The same, but ERR_NOENT as soon as the keys leave the prefix of from of that length.  Not only a
 * convenience: rows that were deleted and not yet drained lie in the way of a search, and those
 * beyond the prefix need not be walked over. */
enum err kv_next_in(struct kv *kv, struct bytes from, size_t within, bool beyond, struct bytes *key,
		    struct bytes *value) MUST_USE;

/* The same once more, for whoever can do without a search that finds nothing. */
enum err kv_next_from(struct kv *kv, const struct kv_from *from, struct bytes *key,
		      struct bytes *value) MUST_USE;

/* Every row whose key is longer than prefix and begins with it, in order, until show fails; that
 * may change rows, and the key is its own copy.  ERR_OK at the end. */
typedef enum err kv_show(void *arg, struct bytes key, struct bytes value);
enum err kv_each(struct kv *kv, struct bytes prefix, kv_show *show, void *arg) MUST_USE;

/* Count the reads that have waited for the disk.  Each may be a seek, so background work ends its
 * step after KV_STEP_READS of them.  No result may depend on this number. */
#define KV_STEP_READS 4
uint64_t kv_disk_reads(struct kv *kv);

/* A kv that is a map in memory alone; NULL: no memory. */
struct kv *kv_new_map(void);
void kv_free_map(struct kv *kv);

#endif
