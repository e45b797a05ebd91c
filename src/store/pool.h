/* SPDX-License-Identifier: MIT */
/*
 * pool.h - worker threads that cut, compress, seal, open and verify, always outside the lock
 *
 * The only home of zstd.  Pure helpers first; the queue of jobs behind them.
 */
#ifndef POOL_H
#define POOL_H

#include "replica/node.h"
#include "store/files.h"

#define POOL_PAD_MIN 256
#define POOL_PAD_TAIL 8 /* lengths of the body and of the plaintext, u32 each */
/* The size class of len bytes: at most 12 % more, from POOL_PAD_MIN on; 3 % from 64 KiB on.  Padme,
 * of Nikitin et al., "Reducing metadata leakage from encrypted files and communication with PURBs",
 * 2019. */
size_t pool_padded(size_t len);
/* Compress (if it pays), pad (unless it is a node) and seal a plaintext; appends to w. Thread-safe.
 */
enum err pool_seal(struct wr *w, const struct seal_keys *k, const struct folder_id *folder,
		   enum seal_kind kind, struct bytes plain,
		   const uint8_t nonce[SEAL_NONCE]) MUST_USE;
/* Open and inflate; *ret malloc'd, at most limit bytes.  ERR_FORGED, ERR_MALFORMED, ERR_NOMEM. */
enum err pool_open(struct bytes sealed, const struct seal_keys *k, const struct folder_id *folder,
		   enum seal_kind kind, size_t limit, uint8_t **ret, size_t *len) MUST_USE;
/* As pool_open() into out, which has room for exactly plain_len bytes. */
enum err pool_open_into(struct bytes sealed, const struct seal_keys *k,
			const struct folder_id *folder, enum seal_kind kind, uint8_t *out,
			size_t plain_len) MUST_USE;
/* Append the difference of plain from base to w.  Returns ERR_TOOBIG if it needs more than limit
 * bytes, or ERR_NOMEM.  Thread-safe. */
enum err pool_diff(struct bytes base, struct bytes plain, size_t limit, struct wr *w) MUST_USE;
/* Undo pool_diff(), and append the plaintext to w.  Returns ERR_MALFORMED, also if that would have
 * more than limit bytes, or ERR_NOMEM.  Thread-safe. */
enum err pool_undiff(struct bytes base, struct bytes difference, size_t limit,
		     struct wr *w) MUST_USE;
void pool_forget(void); /* free what those calls keep for the next; any thread */

/* Up to a number of threads that run jobs in order of submission.  An idle pool has one. */
struct pool;
/* The name is for thread_name(), and is borrowed. */
enum err pool_new(const char *name, unsigned threads, struct pool **ret) MUST_USE;
/* ERR_NOMEM; ERR_CLOSED once pool_stop() has been called. */
enum err pool_submit(struct pool *p, void (*job)(void *arg), void *arg) MUST_USE;
/* The same, but before all that wait. */
enum err pool_submit_first(struct pool *p, void (*job)(void *arg), void *arg) MUST_USE;
void pool_stop(struct pool *p); /* finishes what was submitted, joins; accepts NULL */
void pool_free(struct pool *p); /* stops it first; accepts NULL */

#endif
