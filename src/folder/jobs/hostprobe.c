// SPDX-License-Identifier: MIT
/*
 * hostprobe.c - check that a keeper's disk and bucket work
 *
 * The replica asks for this daily (node_stores.h), and before each receipt.  The check passes if
 * the bucket answers, no pack is gone or short, and a random block can be read past the page cache.
 * A bad block is only damage if other files can be read.  The check is then repeated, after the
 * members have had time to learn that the promise was withdrawn.  While a check is overdue, the
 * members are told that the disk has failed.
 *
 * A keeper also checks when the disk of any other folder fails, because it may be the same disk.
 * It checks right after a start if its packs do not have their recorded size (store/size_record.h),
 * and then scans the index for lost blocks.  A matching record saves that scan, so that
 * "wait --copies" does not wait for ten million rows after each start.  Any other device only marks
 * the lost blocks as damaged, and keeps running.
 */
#include "folder/jobs/hostprobe.h"
#include "base/cleanup.h"
#include "folder/bucket/hostbucket.h"
#include "folder/host_impl.h"
#include "folder/hostreceipts.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/keeping/node_vouch.h"
#include "replica/transfer/mapping.h"
#include "store/aside.h"
#include "store/storefs.h"
#include <fcntl.h>
#include <sys/stat.h>

#define ROWS_AT_ONCE 256 /* under the lock; a hard disk seeks once for about 50 */
#define SAMPLES_AFTER_DAMAGE 64 /* with one, repeated checks of a ruined disk would soon pass */
#define PROGRESS_USEC (5 * SECOND_USEC)
#define HUNG_USEC (600 * SECOND_USEC)

struct probe {
	uint64_t asked_usec; /* when the bucket was asked; 0: not yet */
	uint64_t reported_usec; /* when the askers of receipts were told to wait for it */
	unsigned failures; /* storefs_failures() at the last check */
	bool found_damage; /* since the last check that passed */
	bool waits; /* for the bucket's answer */
	bool is_broken; /* the store has become read-only, and that was counted as a failure */
	bool has_scanned; /* for packs that were lost before the start, or there are none */
	bool packs_are_known; /* none was lost before the start, or its blocks are marked */
};

/* Call it under the lock. */
static enum err next_block(struct host *h, struct pack_piece *p)
{
	uint8_t kind;

	return mapping_next_piece(index_kv(h->index), &p->name, &p->addr, &kind, &p->len);
}

/* Get the size of a pack's file, which is 0 if it is missing.  Returns false if the pack is in the
 * bucket, or its size is unknown. */
static bool size_on_disk(struct host *h, uint32_t pack, uint64_t *ret)
{
	struct offload *offload = packs_offload(files_packs(h->files));
	char name[FDIO_NUMBER_LEN];
	struct stat st = {0};

	if (offload_is_remote(offload, pack))
		return false;
	fdio_number(name, pack);
	if (fstatat(offload_dirfd(offload), name, &st, 0) < 0 && errno != ENOENT)
		return false;
	*ret = (uint64_t)st.st_size;
	return !offload_is_remote(offload, pack); /* It may just have been uploaded. */
}

struct short_pack { /* a pack whose file has shrunk while the daemon ran */
	uint32_t no;
	uint64_t size;
};

static bool is_lost(struct host *h, const struct short_pack *shrunk, const struct pack_piece *block)
{
	const uint64_t end = (block->addr & UINT32_MAX) + block->len;
	struct usage_pack pack;

	if (!usage_get(packs_usage(files_packs(h->files)), (uint32_t)(block->addr >> 32), &pack))
		return true; /* The whole pack is gone. */
	if (pack.remote) /* The bucket has its own check. */
		return false;
	if (shrunk && shrunk->no == pack.no)
		return end > shrunk->size;
	return end > pack.size;
}

/* Advance *p to the next block of the index that no pack contains.  shrunk may be NULL. */
static bool next_lost_block(struct host *h, const struct short_pack *shrunk, struct pack_piece *p)
{
	bool found = false;

	host_lock(h);
	for (uint64_t rows = 1; !found && !h->stopping && !next_block(h, p); rows++) {
		found = is_lost(h, shrunk, p);
		if (rows % ROWS_AT_ONCE == 0) {
			h->health.hung_usec = clock_usec() + HUNG_USEC; /* the disk still answers */
			host_yield(h);
		}
	}
	host_unlock(h);
	return found;
}

bool hostprobe_has_lost_blocks(struct host *h)
{
	uint32_t pack;

	host_lock(h);
	const bool has_damage = node_damaged_packs(h->node, &pack, 1) > 0;

	host_unlock(h);
	return has_damage || next_lost_block(h, NULL, &(struct pack_piece){0});
}

/* A rewrite also shortens and removes packs, but only after it has moved their blocks. */
static bool has_lost_pack(struct host *h)
{
	struct probe *state = jobs_state(h->jobs, JOB_PROBE);

	for (struct usage_pack p = {0}; usage_next(packs_usage(files_packs(h->files)), p.no, &p);) {
		struct short_pack file = {.no = p.no};

		if (!size_on_disk(h, p.no, &file.size) || file.size >= p.size)
			continue;
		if (next_lost_block(h, &file, &(struct pack_piece){0}))
			return true;
	}
	if (state->has_scanned)
		return false;
	state->has_scanned = true;
	return next_lost_block(h, NULL, &(struct pack_piece){0});
}

static void mark_damaged(struct host *h, const struct pack_piece *p)
{
	struct event ev = {.kind = EV_DAMAGED, .piece = {.name = p->name, .addr = p->addr}};

	(void)!host_step(h, &ev);
}

static bool is_unreadable(struct host *h, const char *name)
{
	auto_fd dir = aside_open_dir(h->store, ".");
	auto_fd fd = dir < 0 ? -1 : openat(dir, name, O_RDONLY | O_CLOEXEC);
	uint8_t byte;
	size_t got;

	if (fd < 0)
		return errno != EMFILE && errno != ENFILE && errno != ENOMEM;
	const enum err e = fdio_read_disk(fd, &byte, 1, 0, &got);

	return e == ERR_DAMAGED || e == ERR_IO;
}

/* Returns ERR_NOENT if the block is not on the disk, and ERR_DAMAGED. */
static enum err read_block(struct host *h, const struct pack_piece *p)
{
	struct packs *packs = files_packs(h->files);
	struct hash name;

	if (!p->len || offload_is_remote(packs_offload(packs), (uint32_t)(p->addr >> 32)))
		return ERR_NOENT;
	auto_free uint8_t *bytes = malloc(p->len);
	const enum err e = bytes ? packs_read_disk(packs, p->addr, bytes, p->len) : fail(ERR_NOMEM);

	if (e)
		return e;
	hash_blake((struct bytes){bytes, p->len}, &name);
	return memcmp(&name, &p->name, sizeof(name)) == 0 ? ERR_OK : fail(ERR_DAMAGED);
}

static enum err stop(struct host *h, enum host_stop why, enum err e)
{
	host_lock(h);
	hosthealth_stop(h, why, e);
	host_unlock(h);
	if (why == HOST_STOP_GONE) /* the next start must find out which blocks are left */
		(void)!index_mark_outdated(h->index);
	return e;
}

/* Read count blocks from a random name on.  *ret is the last of them. */
static enum err read_samples(struct host *h, unsigned count, struct pack_piece *ret)
{
	enum err e = ERR_OK;

	rand_seed(ret->name.b);
	while (count-- > 0 && (!e || e == ERR_NOENT)) {
		host_lock(h);
		if (next_block(h, ret)) {
			*ret = (struct pack_piece){0};
			(void)!next_block(h, ret);
		}
		host_unlock(h);
		e = read_block(h, ret);
	}
	return e;
}

static enum err check_disk(struct host *h, struct probe *state)
{
	struct pack_piece sample = {0};
	enum err e = hosthealth_check_present(h);

	if (e)
		return e;
	if (has_lost_pack(h))
		return stop(h, HOST_STOP_GONE, ERR_NOENT);
	e = read_samples(h, state->found_damage ? SAMPLES_AFTER_DAMAGE : 1, &sample);
	state->found_damage = e && e != ERR_NOENT;
	/* One bad block is damage.  The disk has failed only if no other file can be read. */
	if (e && is_unreadable(h, "journal") && is_unreadable(h, "local.db"))
		return stop(h, HOST_STOP_UNREADABLE, ERR_IO);
	if (e == ERR_DAMAGED)
		mark_damaged(h, &sample);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err check_store(struct host *h)
{
	struct probe *state = jobs_state(h->jobs, JOB_PROBE);
	const enum err answer = hostbucket_probe(h, &state->asked_usec);

	state->waits = answer == ERR_AGAIN;
	if (state->waits) { /* An upload may be in the way.  Its own time limits end this wait. */
		state->reported_usec = clock_usec();
		host_unlock(h);
		const enum err gone = hosthealth_check_present(h);

		if (!gone)
			hostreceipts_report_progress(h);
		host_lock(h);
		return gone;
	}
	state->asked_usec = 0;
	state->failures = storefs_failures();
	const bool is_asked =
		node_vouch_is_asked(h->node); /* a later request needs a later check */

	host_unlock(h);
	enum err e = check_disk(h, state);
	const bool works = !answer && !files_broken(h->files);

	if (!e)
		e = host_step(h, &(struct event){.kind = EV_STORE_CHECKED, .hold.yes = works});
	if (!e && is_asked)
		e = hostreceipts_answer(h, works);
	host_lock(h);
	return e;
}

/* The wait for a thread counts too, because all threads may be waiting for the disk. */
static uint64_t set_time_limit(struct host *h, uint64_t now)
{
	h->health.hung_usec = now + HUNG_USEC;
	return now;
}

static void mark_lost_blocks(struct host *h)
{
	host_unlock(h);
	for (struct pack_piece p = {0}; next_lost_block(h, NULL, &p);)
		mark_damaged(h, &p);
	host_lock(h);
}

/* Look for packs that were lost before the start. */
static enum err check_after_start(struct host *h, struct probe *state)
{
	const bool is_keeper = node_stores_is_keeper(h->node);
	enum err e = ERR_OK;

	host_unlock(h);
	const bool is_unchanged = packs_are_trusted(files_packs(h->files));

	host_lock(h);
	if (is_unchanged) {
		state->packs_are_known = true;
		/* A single pack has no record, and its few blocks are quickly scanned. */
		state->has_scanned = packs_last(files_packs(h->files)) > 1;
		return ERR_OK;
	}
	if (is_keeper) /* Others rely on it, so a loss must stop it. */
		e = check_store(h);
	else
		mark_lost_blocks(h);
	if (is_keeper && !state->has_scanned) /* The check has not come to the packs yet. */
		return e;
	if (h->dead || h->stopping) /* The scan has found a loss, or was cut short. */
		return e;
	state->packs_are_known = true;
	host_unlock(h);
	if (!index_flush(h->index)) /* or a crash could bring the rows of lost blocks back */
		packs_trust(files_packs(h->files));
	host_lock(h);
	return e;
}

static enum err probe(struct host *h)
{
	struct probe *state = jobs_state(h->jobs, JOB_PROBE);

	const enum err e = state->packs_are_known ? check_store(h) : check_after_start(h, state);

	h->health.hung_usec = 0;
	if (h->c.sooner) /* the loop tells the members of a recovery */
		h->c.sooner(h->c.sooner_arg);
	return e;
}

/* Every change of the bucket's status leads to an EV_POLICY. */
static void stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	struct probe *state = jobs_state(h->jobs, JOB_PROBE);

	(void)a;
	state->waits &= ev->kind != EV_POLICY;
	if (state->is_broken || !files_broken(h->files))
		return;
	state->is_broken = true;
	storefs_note_failure();
	if (h->c.sooner)
		h->c.sooner(h->c.sooner_arg);
}

static uint64_t deadline(struct host *h)
{
	const struct probe *state = jobs_state(h->jobs, JOB_PROBE);
	const bool owes_receipts = node_vouch_is_asked(h->node);

	if (state->waits) /* Only the reports of progress are due until the bucket answers. */
		return owes_receipts ? state->reported_usec + PROGRESS_USEC : JOB_NEVER;
	if (!state->packs_are_known)
		return 0;
	if (owes_receipts || node_stores_wants_check(h->node))
		return 0;
	if (state->failures != storefs_failures()) /* The disk that failed may be this one. */
		return node_stores_is_keeper(h->node) ? 0 : JOB_NEVER;
	return JOB_NEVER;
}

static void init(void *state)
{
	((struct probe *)state)->failures = storefs_failures();
}

const struct job_kind hostprobe_job = {.run = probe,
				       .init = init,
				       .when = set_time_limit,
				       .deadline = deadline,
				       .stepped = stepped,
				       .state_size = sizeof(struct probe),
				       .retry_usec = 2 * SECOND_USEC,
				       .doublings = 8};
