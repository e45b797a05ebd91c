// SPDX-License-Identifier: MIT
/*
 * hostearly.c - write a large file to the disk once, by ingesting it while it grows
 *
 * Every write goes to the data log, so it survives a crash of the daemon, and any flush makes it
 * durable.  After each window, the writer's thread ends the log's segment, ingests the draft
 * (replica/content/early.h), and removes the segment, whose pages the kernel has not written yet.
 * files_data_drop() has the order that makes this safe in a power failure.
 *
 * From the second window on, another thread, the follower (store/early_thread.h), ingests the data
 * while it is written.  At the end of a window, the writer's thread waits for the follower's
 * result.  If the follower has no result, the writer's thread ingests the window itself, so the
 * windows end at the same places with and without a follower.
 *
 * I1  a segment is dropped only if no draft needs it, and no write to it still awaits its step
 */
#include "folder/hostearly.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/query/node_query.h"
#include "store/early_thread.h"

#define STRIDE (UINT64_C(1) << 20) /* of a file, between two decisions */
#define WINDOWS_IN_FREE_SPACE 20 /* fewer would not fit into one segment (hostspace.c) */
#define SEALER_WAIT_MS 250
#define FOLLOWER_PATIENCE_MS 500 /* for a stride; a slower writer hardly notices an ingestion */
#define NEXT_SAVE_USEC 1000000 /* for which another save is expected after one */
/* Saves flush the data log, so an ingestion then only frees space.  Fewer of them cost less. */
#define WINDOW_BESIDE_SAVES (EARLY_BYTES_MAX - HOSTEARLY_WINDOW)
/* This holds the longest draft in the data log and in packs, and leaves space for other work. */
#define FREE_SPACE_FOR_TWO_COPIES (3 * CONTENT_BUSY_BYTES)

static bool wants_follower(struct early_offer offer)
{
	if (offer.follower)
		return true;
	/* The file may stay small, or turn out to be a copy of a stored one. */
	if (!offer.has_stored_window)
		return false;
	/* A follower that has given up is not replaced, as each would begin the window anew. */
	return offer.logged < 2 * STRIDE;
}

enum hostearly_action hostearly_decide(struct early_offer offer, uint64_t disk_free,
				       enum hostearly_saves saves)
{
	/* The saves write the data log anyway.  An ingestion would only move the second write into
	 * the copy, and make a hard disk seek between the two. */
	if (saves == HOSTEARLY_REPEATED_SAVES && disk_free >= FREE_SPACE_FOR_TWO_COPIES)
		return HOSTEARLY_NOTHING;
	const bool expects_save = saves != HOSTEARLY_NO_SAVE;
	const uint64_t largest = expects_save ? WINDOW_BESIDE_SAVES : HOSTEARLY_WINDOW;
	const uint64_t window = MAX(MIN(disk_free / WINDOWS_IN_FREE_SPACE, largest), STRIDE);
	const bool is_due = offer.size >= HOSTEARLY_WINDOW && offer.logged >= window;

	if (offer.verdict == EARLY_POSSIBLE && is_due)
		return HOSTEARLY_INGEST;
	/* A save flushes the data log, and would have to wait for all the delayed bytes. */
	if (offer.verdict == EARLY_POSSIBLE && !expects_save)
		return wants_follower(offer) ? HOSTEARLY_FOLLOW : HOSTEARLY_DELAY_WRITEBACK;
	/* The end of the previous file of a copy is soon stored.  Other drafts may stay for ever,
	 * so a writer waits only once. */
	if (offer.verdict == EARLY_LOG_IS_SHARED && is_due &&
	    offer.logged < HOSTEARLY_WINDOW + STRIDE)
		return HOSTEARLY_AWAIT_SEALER;
	return HOSTEARLY_NOTHING;
}

/* Return the folder's facts, without those of its disk.  Call it under the lock. */
static struct early_folder describe_folder(const struct host *h)
{
	return (struct early_folder){.has_stopped = h->dead || !h->sealer,
				     .is_ignored = h->c.is_private,
				     .has_bucket = h->bucket || h->expects_bucket,
				     .disk_free = UINT64_MAX};
}

static enum hostearly_saves recent_saves(const struct host *h)
{
	if (clock_usec() >= h->next_save_usec)
		return HOSTEARLY_NO_SAVE;
	return h->saves_repeat ? HOSTEARLY_REPEATED_SAVES : HOSTEARLY_ONE_SAVE;
}

static enum hostearly_action decide(struct host *h, uint64_t file)
{
	struct files_space space;

	if (files_space(h->files, &space))
		return HOSTEARLY_NOTHING;
	host_lock(h);
	struct early_folder folder = describe_folder(h);

	if (space.blocks) {
		folder.disk_size = space.blocks * space.block;
		folder.disk_free = space.avail * space.block;
	}
	const struct early_offer offer = node_query_early_offer(h->node, file, folder);

	host_unlock(h);
	return hostearly_decide(offer, folder.disk_free, recent_saves(h));
}

static struct early_offer query_offer(struct host *h, uint64_t file)
{
	host_lock(h);
	const struct early_offer offer = node_query_early_offer(h->node, file, describe_folder(h));

	host_unlock(h);
	return offer;
}

void hostearly_flushing(struct host *h, uint64_t file)
{
	const uint64_t size = query_offer(h, file).size;

	if (size == 0 || size >= HOSTEARLY_WINDOW)
		return;
	const uint64_t now = clock_usec();

	h->saves_repeat = now < h->next_save_usec;
	h->next_save_usec = now + NEXT_SAVE_USEC;
}

/* I1 */
static bool is_needed(void *host, uint64_t segment)
{
	struct host *h = host;

	host_lock(h);
	const bool needed = h->dead || h->staging || node_segment_in_use(h->node, segment);

	host_unlock(h);
	return needed;
}

void hostearly_follow(struct host *h, uint64_t file, unsigned patience_ms)
{
	struct early_thread *thread = sealer_early_thread(h->sealer);
	struct early_job job;
	bool lacks_thread = false;

	/* Under the lock, no commit or other writer comes between the beginning and the start. */
	host_lock(h);
	const struct early_offer offer = node_query_early_offer(h->node, file, describe_folder(h));

	if (early_thread_is_free(thread) &&
	    node_query_early_follow(h->node, file, describe_folder(h), &job))
		lacks_thread = !early_thread_start(thread, &job, patience_ms);
	host_unlock(h);
	if (lacks_thread) /* The replica waits for a report. */
		(void)!host_step(h, &(struct event){.kind = EV_SEALED, .sealed.work = job.no});
	if (offer.follower)
		early_thread_extend(thread, offer.follower, offer.size);
}

/* Return true if the draft needs none of the bytes that it had in the data log. */
static bool ingest_window(struct host *h, uint64_t file)
{
	const struct early_offer offer = query_offer(h, file);
	struct early_job job;

	if (offer.follower &&
	    early_thread_finish(sealer_early_thread(h->sealer), offer.follower, offer.size))
		return true;
	host_lock(h);
	const bool has_begun = node_query_early_begin(h->node, file, describe_folder(h), &job);

	host_unlock(h);
	return has_begun && !sealer_ingest_early(h->sealer, &job);
}

void hostearly_ingest(struct host *h, uint64_t file)
{
	files_data_begin_drop(h->files);
	if (ingest_window(h, file))
		files_data_drop(h->files, is_needed, h);
	files_data_end_drop(h->files);
}

void hostearly_written(struct host *h, uint64_t file, struct span range)
{
	const uint64_t strides = (range.off + range.len) / STRIDE;

	if (strides < 2 || strides == range.off / STRIDE)
		return;
	enum hostearly_action action = decide(h, file);

	if (action == HOSTEARLY_AWAIT_SEALER && sealer_wait(h->sealer, SEALER_WAIT_MS))
		action = decide(h, file);
	if (action == HOSTEARLY_DELAY_WRITEBACK || action == HOSTEARLY_FOLLOW)
		files_data_expect_drop(h->files, 2 * STRIDE);
	if (action == HOSTEARLY_FOLLOW)
		hostearly_follow(h, file, FOLLOWER_PATIENCE_MS);
	if (action == HOSTEARLY_INGEST)
		hostearly_ingest(h, file);
}

bool hostearly_has_bucket(struct host *h)
{
	host_lock(h);
	const bool has_bucket = describe_folder(h).has_bucket;

	host_unlock(h);
	return has_bucket;
}

static bool has_only_shared_blocks(void *host)
{
	struct host *h = host;

	host_lock(h);
	const bool is_over = h->dead || !node_collect_has_unshared(h->node);

	host_unlock(h);
	return is_over;
}

void hostearly_end(struct host *h)
{
	host_lock(h);
	h->expects_bucket = true;
	host_unlock(h);
	/* A follower may have blocks of a removed file that the replica does not know yet. */
	early_thread_cancel(sealer_early_thread(h->sealer), EARLY_THREAD_ANY_DRAFT);
	(void)host_wait(h, (struct eventcount_limits){.timeout_ms = COLLECT_UNSHARED_WAIT_MS},
			has_only_shared_blocks, h);
	if (reclaim_is_busy(h->reclaim)) /* Dropped blocks stay in their pack until it is done. */
		(void)!reclaim_wait(h->reclaim, reclaim_request(h->reclaim),
				    COLLECT_UNSHARED_WAIT_MS);
}
