/* SPDX-License-Identifier: MIT */
/*
 * ingestion.h - cut one file into chunks, store the new ones, and report its manifest
 *
 * An ingestion runs on its caller's thread, and takes the node's lock for short queries.  There are
 * three kinds: of a committed draft, of a draft that is still growing, and of an imported file.
 * sealer.c, early_thread.c and imports.c decide when they run, and when their blocks are flushed.
 */
#ifndef PEERFS_INGESTION_H
#define PEERFS_INGESTION_H

#include "replica/node.h"
#include "store/marks.h"
#include "store/reader.h"

constexpr uint32_t INGESTION_SMALL = 64 << 10; /* bytes of a small file, at most */

struct ingestion_config {
	struct files *files;
	struct reader *reader;
	struct marks *marks;
	struct node *node;
	struct folder_id folder;
	void *arg;
	void (*lock)(void *arg); /* the node's */
	void (*unlock)(void *arg);
	/* Returns ERR_NOSPC if there was no room for the step. */
	enum err (*step)(void *arg, struct event *ev);
};

/* ---- the state that the ingestions of a folder share; any thread may use it ---- */

struct ingestion_context;
struct ingestion_context *
ingestion_context_new(const struct ingestion_config *c); /* NULL: no memory */
void ingestion_context_free(struct ingestion_context *context); /* accepts NULL */
/* Make all ingestions give up with ERR_AGAIN.  The next start repeats them. */
void ingestion_context_stop(struct ingestion_context *context);
/* Count bytes that programs have written.  Return by how many they are ahead of the ingestions. */
int64_t ingestion_context_add_lead(struct ingestion_context *context, size_t bytes);

/* ---- one file ---- */

struct ingestion;
struct ingestion_hooks { /* each may be NULL */
	void *arg;
	/* The replica is about to be asked for a batch of chunks.  An error ends the ingestion. */
	enum err (*before_lookup)(void *arg, const struct ingestion *j);
	/* An import is about to report blocks that are not flushed. */
	void (*before_report)(void *arg);
	/* A follower has read *size bytes.  Wait until the draft has more or the window ends, and
	 * update *size.  Set *ret_is_final at the window's end.  An error ends the ingestion. */
	enum err (*await_writer)(void *arg, uint64_t *size, bool *ret_is_final);
};

/* Return NULL if there is no memory. */
struct ingestion *ingestion_new(struct ingestion_context *context, struct ingestion_hooks hooks);
void ingestion_free(struct ingestion *j); /* accepts NULL */

/* Ingest a committed draft.  The result waits for ingestion_report(). */
void ingestion_run(struct ingestion *j, uint64_t work);
/* Return true if it has blocks that it has not reported.  They must be flushed first. */
bool ingestion_has_new_blocks(const struct ingestion *j);
/* Return true if it has succeeded, and uses blocks that were stored before. */
bool ingestion_reuses_blocks(const struct ingestion *j);
/* In before_lookup(), return true if the batch has a chunk that the other has not reported yet. */
bool ingestion_repeats(const struct ingestion *j, const struct ingestion *other);
/* Return true if little work would be lost by starting it again. */
bool ingestion_is_cheap_to_repeat(const struct ingestion *j);
/* Make an error the result, unless it has one.  ERR_OK changes nothing. */
void ingestion_fail(struct ingestion *j, enum err e);
/* Report the result with EV_SEALED.  Returns false if there was no room for the step, which must
 * then be repeated later. */
bool ingestion_report(struct ingestion *j) MUST_USE;

/* Carry out, flush and report an early ingestion that has begun (replica/content/early.h).  With
 * the hook await_writer(), it is a follower. */
struct early_job;
enum err ingestion_run_early(struct ingestion_context *context, const struct early_job *early,
			     struct ingestion_hooks hooks) MUST_USE;

/* Begin to ingest an open file whose bytes come from ingestion_write(). */
enum err ingestion_begin_import(struct ingestion *j, uint64_t file, uint64_t size) MUST_USE;
/* Take the next bytes, and report the new blocks of each window without flushing them.  Returns
 * ERR_INVAL if the bytes are not the next ones.  After any error, the import must be freed. */
enum err ingestion_write(struct ingestion *j, uint64_t off, struct bytes data) MUST_USE;
/* Complete an import with the bytes that it has, which must be more than INLINE_BYTES_MAX. */
enum err ingestion_finish_import(struct ingestion *j) MUST_USE;
bool ingestion_is_complete(const struct ingestion *j);

#endif
