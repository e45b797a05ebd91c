/* SPDX-License-Identifier: MIT */
/*
 * sealer.h - ACT_SEAL: a file's unsealed content becomes chunks in packs and a manifest
 *
 * Jobs run on threads of the sealer's own; each ends with EV_SEALED, after what it wrote is
 * durable.  Jobs that finish together share one sync.  During sustained writing, a job waits for
 * others (base/batching.h).
 */
#ifndef SEALER_H
#define SEALER_H

#include "store/ingestion.h"

#define SEALER_THREADS 2
#define SEALER_BEHIND 1024 /* files */
#define SEALER_ROUND 256 /* small files that one thread ingests before it flushes */
#define SEALER_LEAD (1 << 20)

struct sealer;
/* A step that finds no room is repeated by sealer_retry(). */
enum err sealer_new(const struct ingestion_config *c, struct sealer **ret) MUST_USE;
/* End what was submitted, leaving long files unsealed, and refuse more.  Other threads may go on
 * calling the sealer until it is freed.  Both functions accept NULL. */
void sealer_stop(struct sealer *s);
void sealer_free(struct sealer *s); /* stops it first */
enum err sealer_submit(struct sealer *s,
		       uint64_t work) MUST_USE; /* any thread; ERR_NOMEM, ERR_CLOSED */
/* Start the submitted jobs without waiting for more.  Any thread may call this. */
void sealer_hurry(struct sealer *s);
/* Note a change from another device, for the budget.  Any thread may call this. */
void sealer_remote_change(struct sealer *s);
bool sealer_is_behind(const struct sealer *s); /* so many are not done; any thread */
/* So many bytes more are written.  True once for each SEALER_LEAD of them, as long as it is at work
 * and the writers who said so are that much ahead of it.  Any thread. */
bool sealer_is_outrun(struct sealer *s, size_t bytes);
/* Wait until no job is running, and return true then.  With a timeout, call it without the lock. */
bool sealer_wait(struct sealer *s, unsigned timeout_ms);
void sealer_retry(struct sealer *s);

/* Call the functions of imports.h.  sealer_write() and sealer_end_import() accept NULL. */
enum err sealer_import(struct sealer *s, uint64_t file, uint64_t size) MUST_USE;
enum err sealer_write(struct sealer *s, uint64_t file, uint64_t off, struct bytes data) MUST_USE;
enum err sealer_finish_import(struct sealer *s, uint64_t file) MUST_USE;
void sealer_end_import(struct sealer *s, uint64_t file);
enum err sealer_flush_imports(struct sealer *s) MUST_USE;

/* Call ingestion_run_early().  After ERR_OK, the draft needs none of the bytes that it had in the
 * data log. */
enum err sealer_ingest_early(struct sealer *s, const struct early_job *early) MUST_USE;
/* Return the thread for followers (store/early_thread.h).  It is stopped with the sealer. */
struct early_thread *sealer_early_thread(struct sealer *s);

#endif
