// SPDX-License-Identifier: MIT
/*
 * bucket_mover.c - the thread that moves a folder's packs to its bucket, and back
 *
 * The thread works in rounds, and sleeps while there is nothing to do.  A round uploads the full
 * packs, several at a time, and does one part of any other work.  A *flush* also uploads the pack
 * that is being written and the log.  It follows a pause in writing, and lets a waiting promise
 * pass (replica/oplog/promise_gate.h).  After a failure, each round begins with a check of the
 * claim, which is the cheapest way to learn whether the bucket works again.
 *
 * A store that was restored from a backup does not know the objects that it uploaded later, and
 * nothing in the store shows that.  The bucket is therefore listed after each start, in each audit
 * and before each erasure.  If it has unknown packs, the store takes its own prefix over.
 *
 * I1  A ticket is returned only after a flush that began after it was read, and a later check
 *     of the claim.
 * I2  While packs are uploaded, only this thread moves blocks between packs.  A block therefore
 *     cannot escape a flush.
 * I3  An object is deleted only right after a flush, or when no pack is remote any more.
 * I4  After the claim was lost, or the server refused to show it, nothing is promised until a
 *     listing has been compared with the store.
 * I5  The claim is renewed before unknown packs are added, because a copy of the store that is
 *     still running may have written them.
 * I6  An erasure succeeds only if the store knew or deleted every pack and log object of a listing.
 * I7  After a take-over has skipped an object, nothing is rewritten or deleted until one skips
 * none. The object may refer to blocks that look unused, and only a take-over adds those again.
 */
#include "folder/bucket/bucket_mover.h"
#include "base/duration.h"
#include "base/ratelimit.h"
#include "os/clock.h"
#include "os/rand.h"
#include "os/thread.h"
#include "store/reclaim.h"
#include "store/remote/inspect.h"
#include "store/remote/takeover.h"
#include "store/remote/upload_queue.h"
#include "store/suspect.h"
#include <stdio.h>

#define QUIET_USEC (2 * SECOND_USEC) /* without a write, before a flush */
#define WAIT_MAX_USEC (30 * SECOND_USEC) /* the longest wait for that */
#define FLUSH_BURST 60
#define FLUSH_EACH_MS 15000 /* after a burst */
#define RETRY_MIN_USEC SECOND_USEC /* doubled after each round that fails */
#define RETRY_MAX_USEC (30 * SECOND_USEC)
#define START_USEC (3 * SECOND_USEC) /* peerfs-s3 is started after the daemon */
#define AGAIN_USEC (SECOND_USEC / 10)
#define SWEEP_REST_USEC 1000 /* after a pass, for each remote pack */
#define DELETE_EARLY_MS (SWEEP_DELAY_MS / 24) /* so that one flush serves many deletions */
#define DELETE_RETRY_USEC (SECOND_USEC * 6 * 3600) /* after a refusal */
#define SKIPPED_MAX_USEC (600 * SECOND_USEC) /* between two tries of the skipped objects */
#define PROBE_USEC (86400 * SECOND_USEC) /* between two checks of an idle bucket */
#define SILENT_MS (INT64_C(7) * 86400000) /* of failures, after which nothing is promised */
#define LIST_PAGE 1000 /* objects in one answer to a listing */
#define LIST_REST_USEC (600 * SECOND_USEC) /* for each full page, before a check lists again */
#define SAMPLE_ONE_IN 64
#define PACE_MS 1000
#define COUNT_FAILURES_MAX 3 /* a bucket whose old versions cannot be counted is still usable */
#define LEAVE_FAILURES_MAX 5 /* then the objects are left in the bucket */
#define LOCAL_FREE_MIN                                                                             \
	(UINT64_C(64) << 20) /* with less, ERR_NOSPC is taken for the local disk's                 \
			      */

struct bucket_mover {
	struct bucket_mover_config c;
	struct remote *r;
	struct upload_queue *uploads;
	pthread_t thread;
	bool is_started;
	pthread_mutex_t mode_lock; /* held while the mode changes; taken before all other locks */

	/* the thread's own */
	bool is_claim_checked;
	uint64_t probe_usec; /* when to check it again */
	bool is_checking; /* BUCKET_CHECK is not answered yet */
	uint64_t list_usec; /* before this time, a check relies on the last listing */
	struct wr unreadable; /* struct inventory_object, by id: the last take-over left them */
	size_t next_unreadable; /* to be tried again */
	uint64_t skipped_usec, skipped_delay; /* when that is due */
	uint64_t delete_usec; /* no deletion is due before this time */
	bool has_counted_versions;
	unsigned count_failures; /* in a row */
	uint64_t started_usec;
	struct sweep sweep;
	bool is_sweeping;
	uint64_t sweep_usec; /* no pass begins before this time, unless it is requested */
	uint64_t count_number; /* the request that counts the live bytes of added packs, or 0 */
	uint64_t sweep_number; /* the request that the pass serves */
	uint64_t erase_number; /* the same for an erasure */
	uint32_t sample_after, sample_part; /* sample_after is UINT32_MAX if none is being read */
	uint64_t flushes_full_ms; /* for ratelimit_take() */
	int64_t unused_since_ms;
	unsigned leave_failures;

	pthread_mutex_t mutex; /* for all below; taken after the folder lock */
	pthread_cond_t wake, progress;
	struct bucket_mover_status status;
	unsigned wishes;
	struct wr suspects; /* uint32_t: packs to be verified */
	uint64_t first_write_usec, last_write_usec; /* 0: none since the last flush began */
	uint64_t flush_usec; /* no flush begins before this time, unless it is hurried */
	uint64_t retry_usec, retry_delay; /* 0: the last round has succeeded */
	uint64_t collect_wanted, collect_done;
	enum err collect_error;
	uint64_t erase_wanted, erase_done;
	enum err erase_error;
	uint32_t pack_bytes, seen_packs;
	uint64_t backlog, old_backlog; /* old: it was there before, and slows nobody down */
};

static void lock(struct bucket_mover *m)
{
	(void)pthread_mutex_lock(&m->mutex);
}

static void unlock(struct bucket_mover *m)
{
	(void)pthread_mutex_unlock(&m->mutex);
}

static struct usage_totals totals(struct bucket_mover *m)
{
	return usage_totals(remote_usage(m->r));
}

/* Unlock, and tell everybody that something has changed. */
static void announce(struct bucket_mover *m)
{
	(void)pthread_cond_signal(&m->wake);
	(void)pthread_cond_broadcast(&m->progress);
	unlock(m);
	m->c.changed(m->r->folder.arg);
}

static bool take_wish(struct bucket_mover *m, enum bucket_wish wish)
{
	lock(m);
	const bool is_wished = m->wishes & wish;

	m->wishes &= ~(unsigned)wish;
	unlock(m);
	return is_wished;
}

/* Under mode_lock. */
static enum err set_mode(struct bucket_mover *m, enum bucket_mode mode, bool is_leaving)
{
	const bool repeats = mode == BUCKET_ON && m->status.is_incomplete; /* I7, after a restart */
	const enum err e = m->c.save_mode(m->r->folder.arg, repeats ? BUCKET_TAKING_OVER : mode);

	if (e)
		return e;
	lock(m);
	packs_limit(remote_packs(m->r), mode == BUCKET_ON ? m->pack_bytes : 0);
	m->status.mode = mode;
	m->status.is_leaving = is_leaving;
	m->status.error = ERR_OK;
	m->status.policy.is_lost &= mode != BUCKET_OFF;
	m->status.is_auditing = mode == BUCKET_ON || mode == BUCKET_READ_ONLY;
	m->wishes |= BUCKET_HURRY | BUCKET_AUDIT;
	m->old_backlog = totals(m).allocated;
	m->retry_usec = m->retry_delay = 0;
	announce(m);
	return ERR_OK;
}

static enum bucket_mode mode_of(struct bucket_mover *m)
{
	lock(m);
	const enum bucket_mode mode = m->status.mode;

	unlock(m);
	return mode;
}

/* ---- failures ---- */

static bool is_local_error(struct bucket_mover *m, enum err e)
{
	struct files_space s;

	if (e == ERR_NOSPC)
		return !files_space(m->r->folder.files, &s) && s.avail * s.block < LOCAL_FREE_MIN;
	return e == ERR_IO || e == ERR_NOMEM || e == ERR_FULL || e == ERR_NOENT;
}

static void describe(struct bucket_mover *m, enum err e, bool is_local,
		     char ret[OBJECTS_PROBLEM_MAX])
{
	if (is_local)
		(void)snprintf(ret, OBJECTS_PROBLEM_MAX,
			       "the store on this computer has failed: %s", err_text(e));
	else if (e == ERR_BUSY)
		(void)snprintf(
			ret, OBJECTS_PROBLEM_MAX,
			"this computer's claim on the prefix is gone. Another computer has taken "
			"it over, a copy of this computer is running, or the objects were deleted");
	else if (e == ERR_DAMAGED || e == ERR_MALFORMED || e == ERR_VERSION)
		(void)snprintf(ret, OBJECTS_PROBLEM_MAX, "an object cannot be used: %s",
			       err_text(e));
	else
		objects_problem(m->r->objects, ret);
}

static void note_failure(struct bucket_mover *m, enum err e)
{
	struct bucket_mover_status *s = &m->status;
	const bool is_local = is_local_error(m, e);
	char problem[OBJECTS_PROBLEM_MAX];

	describe(m, e, is_local, problem);
	lock(m);
	const bool is_new = s->error != e;

	if (!s->error) {
		s->failing_since_ms = clock_wall_ms();
		m->retry_usec = clock_usec() + RETRY_MIN_USEC;
	}
	s->error = e;
	s->is_local = is_local;
	s->policy.is_lost |=
		e == ERR_BUSY || (!is_local && clock_wall_ms() - s->failing_since_ms >= SILENT_MS);
	memcpy(s->problem, problem, sizeof(problem));
	announce(m);
	if (is_new)
		report(REPORT_WARN, "%s: cannot use the bucket: %s", m->r->store, problem);
}

static void end_round(struct bucket_mover *m, enum err e)
{
	if (e && e != ERR_AGAIN && !m->r->stopping)
		note_failure(m, e);
	m->is_claim_checked &= !e || e == ERR_AGAIN;
	lock(m);
	const bool has_recovered = !e && m->retry_delay;

	if (e && e != ERR_AGAIN) {
		m->retry_delay = MIN(MAX(2 * m->retry_delay, RETRY_MIN_USEC), RETRY_MAX_USEC);
		m->collect_done = m->collect_wanted;
		m->collect_error = e;
	}
	m->retry_usec = !e ? 0 : clock_usec() + (e == ERR_AGAIN ? AGAIN_USEC : m->retry_delay);
	if (!e) {
		m->retry_delay = 0;
		m->status.error = ERR_OK;
	}
	announce(m);
	if (has_recovered)
		report(REPORT_INFO, "%s: the bucket works again", m->r->store);
}

/* ---- uploading ---- */

/* Under the mutex. */
static uint64_t flush_due(const struct bucket_mover *m)
{
	if (m->wishes & BUCKET_HURRY)
		return 0;
	if (!m->first_write_usec)
		return UINT64_MAX;
	return MAX(MIN(m->last_write_usec + QUIET_USEC, m->first_write_usec + WAIT_MAX_USEC),
		   m->flush_usec);
}

static enum upload_queue_advice advise(void *mover)
{
	struct bucket_mover *m = mover;

	lock(m);
	const bool stops = m->r->stopping || m->status.mode != BUCKET_ON;
	const bool yields = flush_due(m) <= clock_usec() || m->suspects.len;

	unlock(m);
	return stops ? UPLOAD_STOP : yields ? UPLOAD_YIELD : UPLOAD_GO_ON;
}

static void on_upload(void *mover)
{
	struct bucket_mover *m = mover;

	lock(m);
	m->status.error = ERR_OK; /* a long round must not look like an outage */
	m->old_backlog = MIN(m->old_backlog, totals(m).allocated);
	announce(m);
}

static enum err read_ticket(struct bucket_mover *m, uint64_t *ret)
{
	const struct rewrite_folder *f = &m->r->folder;
	const enum err e = f->lock(f->arg);

	if (e)
		return e;
	*ret = node_bucket_ticket(f->node);
	f->unlock(f->arg);
	return ERR_OK;
}

static enum err check_claim(struct bucket_mover *m)
{
	const enum err e = m->r->check_claim(m->r->folder.arg);

	lock(m);
	m->status.policy.is_lost |= e == ERR_REFUSED && m->status.mode == BUCKET_ON; /* I4 */
	unlock(m);
	return e;
}

static enum err flush(struct bucket_mover *m)
{
	const uint64_t requests = objects_requests(m->r->objects);
	uint64_t ticket = 0;

	lock(m);
	const uint64_t returned = m->status.policy.ticket;

	m->wishes &= ~(unsigned)BUCKET_HURRY;
	m->first_write_usec = 0;
	unlock(m);
	enum err e = read_ticket(m, &ticket); /* I1 */

	if (!e)
		e = upload_queue_all(m->uploads); /* I2 */
	const bool has_log = bucket_log_pending(m->c.log);

	if (!e && has_log) /* an upload of the log deletes objects */
		e = check_claim(m);
	if (!e && has_log)
		e = bucket_log_upload(m->c.log);
	if (!e && ticket > returned)
		e = check_claim(m);
	const bool is_limited = objects_requests(m->r->objects) > requests &&
				!ratelimit_take(&m->flushes_full_ms, FLUSH_BURST, FLUSH_EACH_MS,
						clock_usec() / 1000);

	lock(m);
	m->flush_usec = is_limited ? clock_usec() + FLUSH_EACH_MS * UINT64_C(1000) : 0;
	if (!e && !m->suspects.len)
		m->status.policy.ticket = ticket;
	else if (!m->first_write_usec)
		m->first_write_usec = 1; /* long ago */
	m->wishes |= BUCKET_SWEEP;
	unlock(m);
	return e;
}

/* ---- unknown packs ---- */

static int compare_ids(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct pack_id));
}

/* Return true if a take-over could add a pack. */
static bool has_new_packs(const struct bucket_mover *m, const struct inventory *found)
{
	const size_t size = sizeof(struct inventory_object);

	for (size_t at = 0; at < found->unknown.len; at += size)
		if (!m->unreadable.len || !bsearch(found->unknown.at + at, m->unreadable.at,
						   m->unreadable.len / size, size, compare_ids))
			return true;
	return false;
}

/* Under mode_lock.  The mode is saved, so that the take-over is repeated after a crash. */
static enum err begin_take_over(struct bucket_mover *m)
{
	char problem[OBJECTS_PROBLEM_MAX];
	enum err e = bucket_claim_renew(m->r->objects, m->c.claim, problem); /* I5 */

	if (!e)
		e = set_mode(m, BUCKET_TAKING_OVER, mode_of(m) == BUCKET_LEAVING);
	if (e)
		return e;
	report(REPORT_INFO,
	       "%s: the bucket has objects that this computer does not know, as after a restore "
	       "from a backup. They are being added.",
	       m->r->store);
	return ERR_AGAIN;
}

/* Under the mutex. */
static void note_skipped(struct bucket_mover *m)
{
	const struct inventory_object *packs = (void *)m->unreadable.at;
	struct bucket_mover_status *s = &m->status;

	s->unknown_objects = m->unreadable.len / sizeof(*packs) + bucket_log_skipped(m->c.log);
	if (m->unreadable.len)
		memcpy(s->skipped, remote_name(&packs->id).text, OBJECTS_NAME_MAX);
	else if (!s->unknown_objects || !bucket_log_find_leftover(m->c.log, s->skipped))
		s->skipped[0] = '\0';
}

/* Returns ERR_AGAIN if the mode has changed. */
static enum err take_over_again(struct bucket_mover *m)
{
	(void)pthread_mutex_lock(&m->mode_lock);
	const enum err e = mode_of(m) == BUCKET_ON ? begin_take_over(m) : ERR_AGAIN;

	(void)pthread_mutex_unlock(&m->mode_lock);
	return e;
}

/* When it is time, try the skipped objects in turn, for about a second.  Returns true if one can be
 * read. */
static bool can_read_skipped(struct bucket_mover *m)
{
	const struct inventory_object *packs = (void *)m->unreadable.at;
	const size_t count = m->unreadable.len / sizeof(*packs);
	const uint32_t in_log = bucket_log_skipped(m->c.log);
	const uint64_t now = clock_usec();

	if (!m->status.is_incomplete || now < m->skipped_usec)
		return false;
	bool can = !count && !in_log;

	for (size_t k = 0; k < count && !can && clock_usec() < now + SECOND_USEC; k++)
		can = takeover_can_read(m->r, &packs[m->next_unreadable++ % count]);
	if (!can && in_log)
		can = !bucket_log_adopt(m->c.log) && bucket_log_skipped(m->c.log) < in_log;
	m->skipped_delay = MIN(2 * m->skipped_delay + SECOND_USEC, SKIPPED_MAX_USEC);
	m->skipped_usec = clock_usec() + m->skipped_delay;
	return can;
}

static enum err verify(struct bucket_mover *m, uint32_t pack)
{
	const enum err e = inspect_pack(m->r, pack, &(struct inspect_counts){0});

	return e == ERR_NOENT ? ERR_OK : e;
}

/* List the packs, and report the missing ones as damaged.  ERR_AGAIN: the mode has changed. */
static enum err list_packs(struct bucket_mover *m, struct inventory *found)
{
	enum err e = inventory_take(m->r, found);

	if (e)
		return e;
	if (has_new_packs(m, found) || (m->unreadable.len && !found->unknown.len))
		return take_over_again(m);
	wr_reset(&m->unreadable); /* some may have been deleted */
	wr_bytes(&m->unreadable, wr_view(&found->unknown));
	const uint32_t *missing = (void *)found->missing.at;

	for (size_t k = 0; k < found->missing.len / sizeof(*missing) && !e; k++)
		e = verify(m, missing[k]);
	if (e)
		return e;
	m->list_usec = clock_usec() + totals(m).remote_packs / LIST_PAGE * LIST_REST_USEC;
	lock(m);
	note_skipped(m);
	m->status.is_listed = true;
	announce(m);
	return m->unreadable.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err look_for_packs(struct bucket_mover *m)
{
	struct inventory found = {0};
	const enum err e = list_packs(m, &found);

	inventory_fini(&found);
	return e;
}

/* ---- verifying ---- */

/* Under the mutex. */
static void suspect(struct bucket_mover *m, uint32_t pack)
{
	for (size_t at = 0; at < m->suspects.len; at += sizeof(pack))
		if (memcmp(m->suspects.at + at, &pack, sizeof(pack)) == 0)
			return;
	m->suspects.bad = false;
	wr_raw(&m->suspects, &pack, sizeof(pack));
}

static enum err verify_suspects(struct bucket_mover *m)
{
	enum err e = ERR_OK;
	uint32_t pack;

	lock(m);
	while (m->suspects.len && !e) {
		memcpy(&pack, m->suspects.at, sizeof(pack));
		unlock(m);
		e = verify(m, pack);
		lock(m);
		if (e)
			break;
		m->suspects.len -= sizeof(pack);
		memmove(m->suspects.at, m->suspects.at + sizeof(pack), m->suspects.len);
	}
	unlock(m);
	return e;
}

static enum err audit(struct bucket_mover *m)
{
	uint64_t repaired = 0;
	enum err e = look_for_packs(m);

	if (!e)
		e = bucket_log_verify(m->c.log, &repaired);
	lock(m);
	if (e) {
		m->wishes |= BUCKET_AUDIT;
	} else {
		m->status.is_auditing = m->wishes & BUCKET_AUDIT;
		m->wishes |= m->status.policy.is_lost ? BUCKET_HURRY : 0;
		m->status.policy.is_lost = false; /* I4 */
	}
	unlock(m);
	return e;
}

static enum err verify_sample(struct bucket_mover *m)
{
	if (take_wish(m, BUCKET_SAMPLE)) {
		uint8_t seed[32];

		rand_seed(seed);
		m->sample_part = seed[0] % SAMPLE_ONE_IN;
		m->sample_after = 0;
	}
	for (struct usage_pack p = {.no = m->sample_after};
	     usage_next_remote(remote_usage(m->r), p.no, &p);) {
		if (p.no % SAMPLE_ONE_IN != m->sample_part)
			continue;
		m->sample_after = p.no;
		return verify(m, p.no);
	}
	m->sample_after = UINT32_MAX;
	return ERR_OK;
}

/* ---- freeing ---- */

static enum err delete_unused(struct bucket_mover *m, int64_t before_ms, bool only_forget)
{
	struct sweep_unused left;
	const enum err e = sweep_delete(m->r, before_ms, only_forget, &left);

	m->unused_since_ms = left.oldest_ms;
	lock(m);
	m->status.unused_bytes = left.bytes;
	unlock(m);
	return e;
}

/* I3 */
static enum err flush_and_delete(struct bucket_mover *m, int64_t before_ms)
{
	enum err e = flush(m);

	if (!e)
		e = check_claim(m);
	if (e)
		return e;
	assert(!m->status.is_incomplete); /* I7 */
	e = delete_unused(m, before_ms, false);
	m->delete_usec = e == ERR_REFUSED ? clock_usec() + DELETE_RETRY_USEC : 0;
	return e == ERR_REFUSED ? ERR_OK : e;
}

static enum err count_versions(struct bucket_mover *m, bool erase)
{
	struct inventory_versions versions;
	const enum err e = inventory_old_versions(m->r, erase, &versions);

	m->count_failures = e ? m->count_failures + 1 : 0;
	m->has_counted_versions = !e || m->count_failures >= COUNT_FAILURES_MAX;
	if (e)
		return e;
	if (erase && versions.may_exist)
		report(REPORT_WARN,
		       "%s: old object versions with purged data may remain in the bucket. Run: "
		       "peerfs bucket status",
		       m->r->store);
	lock(m);
	m->status.versions = versions;
	unlock(m);
	return ERR_OK;
}

static void begin_sweep(struct bucket_mover *m)
{
	lock(m);
	const bool is_requested = m->collect_wanted > MAX(m->collect_done, m->sweep_number);

	if (is_requested ||
	    (!m->is_sweeping && (m->wishes & BUCKET_SWEEP) && m->sweep_usec <= clock_usec())) {
		const uint32_t pack_bytes = m->pack_bytes;

		m->wishes &= ~(unsigned)BUCKET_SWEEP;
		m->sweep_number = is_requested ? m->collect_wanted : 0;
		m->is_sweeping = true;
		unlock(m);
		m->sweep = sweep_begin(m->r, pack_bytes, is_requested);
		return;
	}
	unlock(m);
}

/* The local packs may have dead bytes too, so they are uploaded first. */
static enum err begin_erasure(struct bucket_mover *m)
{
	lock(m);
	const uint64_t wanted = m->erase_wanted > m->erase_done ? m->erase_wanted : 0;

	unlock(m);
	if (!wanted || m->erase_number)
		return ERR_OK;
	enum err e = look_for_packs(m); /* I6 */

	if (!e)
		e = flush(m);
	if (!e)
		e = bucket_log_adopt(m->c.log); /* the last flush deletes what this finds */
	if (e)
		return e;
	m->erase_number = wanted;
	m->sweep_number = 0;
	m->is_sweeping = true;
	m->sweep = sweep_begin_erasure(m->r);
	return ERR_OK;
}

/* Under the mutex.  I6 */
static void end_erasure(struct bucket_mover *m)
{
	char *leftover = m->status.leftover;

	assert(!m->unreadable.len); /* I7 */
	if (!bucket_log_find_leftover(m->c.log, leftover))
		leftover[0] = '\0';
	m->erase_error = leftover[0] ? ERR_NOTEMPTY : m->sweep.has_skipped ? ERR_AGAIN : ERR_OK;
	if (!m->erase_error && (m->delete_usec || bucket_log_has_obsolete(m->c.log)))
		m->erase_error = ERR_REFUSED;
	m->erase_done = m->erase_number;
	m->erase_number = 0;
}

/* Answer the requests to free space without deleting anything.  I7 */
static enum err decline_sweep(struct bucket_mover *m)
{
	lock(m);
	const uint64_t collect = m->collect_wanted, erase = m->erase_wanted;
	const bool is_requested = collect > m->collect_done || erase > m->erase_done;

	m->wishes &= ~(unsigned)BUCKET_SWEEP;
	unlock(m);
	m->is_sweeping = false;
	m->sweep_number = m->erase_number = 0;
	if (is_requested)
		m->skipped_usec = 0;
	if (can_read_skipped(m))
		return take_over_again(m);
	const enum err e =
		is_requested ? look_for_packs(m) : ERR_OK; /* the user may have deleted them */

	if (e || !is_requested)
		return e;
	lock(m);
	memcpy(m->status.leftover, m->status.skipped, OBJECTS_NAME_MAX);
	m->collect_done = collect;
	m->collect_error = ERR_OK;
	m->erase_done = erase;
	m->erase_error = ERR_NOTEMPTY;
	unlock(m);
	return ERR_OK;
}

static enum err sweep_some(struct bucket_mover *m)
{
	enum err e = begin_erasure(m);

	if (!e && !m->erase_number)
		begin_sweep(m);
	if (e || !m->is_sweeping)
		return e;
	const uint64_t written = totals(m).written;

	e = sweep_next(m->r, m->c.downloads, &m->sweep);

	if (totals(m).written != written)
		bucket_mover_stored(m, clock_usec());
	if (e != ERR_NOENT)
		return e;
	if (m->sweep_number || m->erase_number)
		e = flush_and_delete(m, INT64_MAX);
	else
		e = m->sweep.after ? delete_unused(m, INT64_MIN, false) : ERR_OK;
	if (!e && (m->sweep_number || m->erase_number))
		e = count_versions(m, m->erase_number);
	if (e)
		return e;
	m->is_sweeping = false;
	m->sweep_usec = clock_usec() + (uint64_t)totals(m).remote_packs * SWEEP_REST_USEC;
	lock(m);
	if (m->sweep_number > m->collect_done) {
		m->collect_done = m->sweep_number;
		m->collect_error = ERR_OK;
	}
	if (m->erase_number)
		end_erasure(m);
	unlock(m);
	return ERR_OK;
}

static uint64_t deletion_due(const struct bucket_mover *m)
{
	if (m->unused_since_ms == INT64_MAX || m->status.is_incomplete)
		return UINT64_MAX;
	if (m->delete_usec > clock_usec())
		return m->delete_usec;
	const int64_t left_ms = m->unused_since_ms + SWEEP_DELAY_MS - clock_wall_ms();

	return left_ms <= 0 ? 0 : clock_usec() + (uint64_t)MIN(left_ms, SWEEP_DELAY_MS) * 1000;
}

/* ---- modes ---- */

enum err bucket_mover_change_mode(struct bucket_mover *m,
				  enum err (*prepare)(void *arg, enum bucket_mode *mode), void *arg)
{
	(void)pthread_mutex_lock(&m->mode_lock);
	enum bucket_mode mode = mode_of(m);
	enum err e = prepare(arg, &mode);

	if (!e)
		e = set_mode(m, mode, mode == BUCKET_LEAVING);
	(void)pthread_mutex_unlock(&m->mode_lock);
	return e;
}

static enum err add_packs(struct bucket_mover *m)
{
	struct inventory found = {0};
	enum err e = inventory_take(m->r, &found);

	wr_fini(&m->unreadable);
	if (!e)
		e = takeover_run(m->r, &found, &m->unreadable);
	inventory_fini(&found);
	if (e)
		return e;
	m->count_number = reclaim_request(m->c.reclaim);
	(void)pthread_mutex_lock(&m->mode_lock); /* set_mode() reads is_incomplete */
	lock(m);
	note_skipped(m);
	m->status.leftover[0] = '\0';
	m->status.is_incomplete = m->status.unknown_objects;
	m->status.is_leaving &= !m->status.is_incomplete; /* I7 */
	unlock(m);
	(void)pthread_mutex_unlock(&m->mode_lock);
	bucket_log_keep_obsolete(m->c.log, m->status.is_incomplete);
	return ERR_OK;
}

/* Do a round of BUCKET_READ_ONLY.  The store keeps the log that it was built from. */
static enum err read_only(struct bucket_mover *m)
{
	const bool adds = take_wish(m, BUCKET_AUDIT) || !m->status.is_listed || can_read_skipped(m);
	const enum err e = adds ? add_packs(m) : ERR_OK;

	lock(m);
	m->status.is_listed = !e;
	m->status.is_auditing = e || (m->wishes & BUCKET_AUDIT);
	unlock(m);
	return e ? e : verify_suspects(m);
}

static enum err take_over(struct bucket_mover *m)
{
	enum err e = bucket_log_adopt(m->c.log);

	if (e && bucket_log_skipped(m->c.log))
		e = bucket_log_adopt(m->c.log); /* this one skips the objects that fail */
	if (!e)
		e = add_packs(m);
	if (e)
		return e;
	(void)pthread_mutex_lock(&m->mode_lock);
	const struct bucket_mover_status s = bucket_mover_status(m);

	if (s.mode == BUCKET_TAKING_OVER)
		e = set_mode(m, s.is_leaving ? BUCKET_LEAVING : BUCKET_ON, s.is_leaving);
	(void)pthread_mutex_unlock(&m->mode_lock);
	return e;
}

/* Under mode_lock.  ERR_AGAIN: the bucket has more packs, which must be brought back too. */
static enum err check_nothing_left(struct bucket_mover *m)
{
	struct inventory found = {0};
	enum err e = inventory_take(m->r, &found);

	if (!e && has_new_packs(m, &found))
		e = begin_take_over(m);
	inventory_fini(&found);
	return e;
}

/* Delete all that this store has in the bucket.  After a take-over it has nothing there. */
static enum err clear_bucket(struct bucket_mover *m)
{
	char problem[OBJECTS_PROBLEM_MAX];
	enum err e = check_claim(m);

	if (e)
		return e == ERR_BUSY ? ERR_OK : e;
	e = check_nothing_left(m);
	if (!e)
		e = delete_unused(m, INT64_MAX, false); /* I3 */
	if (!e)
		e = bucket_log_erase(m->c.log);
	return e ? e : bucket_claim_release(m->r->objects, m->c.claim, problem);
}

static enum err finish_leaving(struct bucket_mover *m)
{
	enum err e = clear_bucket(m);

	if (e && (e == ERR_AGAIN || m->r->stopping || ++m->leave_failures < LEAVE_FAILURES_MAX))
		return e;
	if (e)
		report(REPORT_WARN,
		       "%s: all contents are on this computer again, but the objects in the bucket "
		       "cannot be deleted. Delete them with the provider's tools.",
		       m->r->store);
	m->has_counted_versions = false;
	m->leave_failures = 0;
	e = delete_unused(m, INT64_MAX, true);
	return e ? e : set_mode(m, BUCKET_OFF, false);
}

static enum err leave_some(struct bucket_mover *m)
{
	struct usage_pack p;

	if (usage_next_remote(remote_usage(m->r), 0, &p))
		return inspect_bring_back(m->r, p.no);
	(void)pthread_mutex_lock(&m->mode_lock);
	const enum err e = mode_of(m) == BUCKET_LEAVING ? finish_leaving(m) : ERR_OK;

	(void)pthread_mutex_unlock(&m->mode_lock);
	if (!e)
		(void)reclaim_request(
			m->c.reclaim); /* the packs have come with their dead blocks */
	return e;
}

/* ---- the thread ---- */

static bool is_flush_due(struct bucket_mover *m)
{
	lock(m);
	const bool is_due = flush_due(m) <= clock_usec();

	unlock(m);
	return is_due;
}

static enum err upload(struct bucket_mover *m)
{
	const enum err e = upload_queue_finished(m->uploads);

	if (e)
		return e;
	if (deletion_due(m) == 0)
		return flush_and_delete(m, clock_wall_ms() - SWEEP_DELAY_MS + DELETE_EARLY_MS);
	return is_flush_due(m) ? flush(m) : ERR_OK;
}

/* A count during a take-over misses blocks, so full objects look sparse until the next one ends. */
static bool awaits_count(struct bucket_mover *m)
{
	if (m->count_number && reclaim_wait(m->c.reclaim, m->count_number, 0) != ERR_TIMEDOUT)
		m->count_number = 0;
	return m->count_number > 0;
}

/* Uploads go on even if an object cannot be verified. */
static enum err work(struct bucket_mover *m)
{
	const bool lists = !m->status.is_listed || (m->is_checking && m->list_usec <= clock_usec());
	const enum err auditing = take_wish(m, BUCKET_AUDIT) ? audit(m)
				  : lists                    ? look_for_packs(m)
							     : ERR_OK;

	if (mode_of(m) != BUCKET_ON)
		return ERR_AGAIN;
	if (m->is_checking && !auditing) {
		m->is_checking = false;
		lock(m);
		m->status.answered_usec = clock_usec();
		announce(m);
	}
	enum err verifying = auditing ? auditing : verify_suspects(m);

	if (!verifying && !m->has_counted_versions && !m->status.is_incomplete)
		verifying = count_versions(m, false);
	enum err e = upload(m);

	if (e || verifying)
		return e ? e : verifying;
	if (bucket_log_skipped(m->c.log) && !m->status.is_incomplete)
		return take_over_again(m); /* I7 */
	if (awaits_count(m))
		return ERR_AGAIN;
	e = m->status.is_incomplete ? decline_sweep(m) : sweep_some(m);
	return e ? e : verify_sample(m);
}

static enum err run_round(struct bucket_mover *m, enum bucket_mode mode, bool has_failed)
{
	reclaim_allow_rewrites(m->c.reclaim, mode == BUCKET_LEAVING); /* I2 */
	if (mode == BUCKET_LEAVING)
		return leave_some(m);
	m->is_checking |= take_wish(m, BUCKET_CHECK);
	if (take_wish(m, BUCKET_PROBE) || m->is_checking || has_failed || !m->is_claim_checked ||
	    m->probe_usec <= clock_usec()) {
		const enum err e = check_claim(m);

		offload_note_answer(remote_offload(m->r), !e);
		m->probe_usec = clock_usec() + PROBE_USEC;
		if (e == ERR_UNREACHABLE && !has_failed && !objects_requests(m->r->objects) &&
		    clock_usec() < m->started_usec + START_USEC)
			return ERR_AGAIN;
		if (e)
			return e;
		lock(m);
		m->wishes |= m->status.policy.is_lost ? BUCKET_AUDIT : 0;
		if (has_failed || !m->is_claim_checked)
			m->old_backlog = totals(m).allocated;
		unlock(m);
		m->is_claim_checked = true;
		m->c.changed(m->r->folder.arg);
	}
	if (mode == BUCKET_READ_ONLY)
		return read_only(m);
	return mode == BUCKET_TAKING_OVER ? take_over(m) : work(m);
}

/* Under the mutex. */
static uint64_t round_due(struct bucket_mover *m)
{
	const struct usage_totals t = totals(m);
	const uint64_t skipped = m->status.is_incomplete ? m->skipped_usec : UINT64_MAX;

	if (m->status.mode == BUCKET_OFF)
		return UINT64_MAX;
	if (m->status.mode == BUCKET_READ_ONLY && !m->retry_usec)
		return !m->status.is_listed || m->status.is_auditing || m->suspects.len ? 0
											: skipped;
	if (m->retry_usec || m->status.mode != BUCKET_ON)
		return m->retry_usec;
	if (t.packs - t.remote_packs > 1 || m->suspects.len || m->is_sweeping ||
	    m->collect_wanted > m->collect_done || m->erase_wanted > m->erase_done ||
	    m->sample_after != UINT32_MAX ||
	    (m->wishes & (BUCKET_AUDIT | BUCKET_SAMPLE | BUCKET_PROBE | BUCKET_CHECK)))
		return 0;
	return MIN(MIN(MIN(flush_due(m), m->probe_usec), deletion_due(m)),
		   m->wishes & BUCKET_SWEEP ? MIN(m->sweep_usec, skipped) : skipped);
}

static void *run(void *arg)
{
	struct bucket_mover *m = arg;

	thread_name("bucket");
	(void)!delete_unused(m, INT64_MIN, false); /* only measures them */
	lock(m);
	while (!m->r->stopping) {
		const uint64_t due = round_due(m);
		const struct timespec until = clock_at(due);
		const struct bucket_mover_status status = m->status;

		if (due == UINT64_MAX) {
			(void)pthread_cond_wait(&m->wake, &m->mutex);
		} else if (due > clock_usec()) {
			(void)pthread_cond_timedwait(&m->wake, &m->mutex, &until);
		} else {
			unlock(m);
			end_round(m, run_round(m, status.mode, status.error));
			lock(m);
		}
	}
	unlock(m);
	return NULL;
}

/* ---- other threads ---- */

void bucket_mover_stored(struct bucket_mover *m, uint64_t now_usec)
{
	const uint32_t packs = totals(m).packs;

	lock(m);
	const bool has_new_pack = packs != m->seen_packs;

	if (!m->first_write_usec || has_new_pack)
		(void)pthread_cond_signal(&m->wake);
	m->first_write_usec = m->first_write_usec ? m->first_write_usec : now_usec;
	m->last_write_usec = now_usec;
	m->seen_packs = packs;
	unlock(m);
	if (has_new_pack)
		upload_queue_wake(m->uploads);
}

void bucket_mover_wish(struct bucket_mover *m, unsigned wishes)
{
	lock(m);
	m->wishes |= wishes;
	m->status.is_auditing |= (wishes & BUCKET_AUDIT) != 0;
	if ((wishes & BUCKET_HURRY) && m->retry_usec)
		m->retry_usec = 1;
	(void)pthread_cond_signal(&m->wake);
	unlock(m);
}

void bucket_mover_failed(struct bucket_mover *m, uint32_t pack, enum err e)
{
	if (e != ERR_DAMAGED) {
		note_failure(m, e);
		return;
	}
	lock(m);
	suspect(m, pack);
	(void)pthread_cond_signal(&m->wake);
	unlock(m);
}

enum err bucket_mover_collect(struct bucket_mover *m, uint64_t number, uint32_t timeout_ms)
{
	const struct timespec until = clock_in_ms(timeout_ms);
	int late = 0;

	lock(m);
	if (number > m->collect_wanted && m->retry_usec)
		m->retry_usec = 1;
	m->collect_wanted = MAX(m->collect_wanted, number);
	(void)pthread_cond_signal(&m->wake);
	while (m->collect_done < number && m->status.mode == BUCKET_ON && !m->r->stopping && !late)
		late = pthread_cond_timedwait(&m->progress, &m->mutex, &until);
	const enum err failure = m->collect_error ? ERR_UNREACHABLE : ERR_OK;
	const enum err e = m->collect_done >= number ? failure : late ? ERR_TIMEDOUT : ERR_OK;

	unlock(m);
	return e;
}

enum err bucket_mover_erase(struct bucket_mover *m, uint64_t *ticket)
{
	enum err e = ERR_TIMEDOUT;

	lock(m);
	if (m->status.mode == BUCKET_READ_ONLY) {
		e = ERR_OK; /* the owner of the bucket erases it */
	} else if (!*ticket) {
		*ticket = ++m->erase_wanted;
		(void)pthread_cond_signal(&m->wake);
	} else if (m->erase_done >= *ticket) {
		e = m->erase_error;
		*ticket = 0;
	} else if (m->status.error) {
		e = ERR_UNREACHABLE;
	}
	unlock(m);
	return e;
}

void bucket_mover_set_limits(struct bucket_mover *m, uint32_t pack_bytes, uint64_t backlog)
{
	lock(m);
	m->pack_bytes = pack_bytes;
	m->backlog = backlog;
	packs_limit(remote_packs(m->r), m->status.mode == BUCKET_ON ? pack_bytes : 0);
	unlock(m);
}

bool bucket_mover_pace(struct bucket_mover *m)
{
	lock(m);
	const bool is_behind = m->status.mode == BUCKET_ON && !m->status.error &&
			       totals(m).allocated >= m->old_backlog + m->backlog;

	if (is_behind) {
		const struct timespec until = clock_in_ms(PACE_MS);

		(void)pthread_cond_timedwait(&m->progress, &m->mutex, &until);
	}
	unlock(m);
	return is_behind;
}

struct bucket_mover_status bucket_mover_status(struct bucket_mover *m)
{
	lock(m);
	struct bucket_mover_status s = m->status;
	const uint64_t backlog = m->old_backlog + m->backlog;
	const bool may_find_packs =
		s.mode == BUCKET_TAKING_OVER || (s.mode == BUCKET_ON && !s.is_listed);

	unlock(m);
	s.backlog = s.mode == BUCKET_OFF ? 0 : s.mode == BUCKET_ON ? backlog : UINT64_MAX;
	if (may_find_packs && !s.error)
		s.backlog = 1; /* pause the downloads, because the bucket may have those blocks */
	s.policy.is_failing = s.error && s.mode != BUCKET_OFF;
	s.policy.is_used = s.mode != BUCKET_OFF && (s.mode != BUCKET_LEAVING || s.policy.is_lost);
	return s;
}

enum err bucket_mover_new(const struct bucket_mover_config *c, struct bucket_mover **ret)
{
	struct bucket_mover *m = calloc(1, sizeof(*m));

	if (!m || upload_queue_new(&(struct upload_queue_config){c->remote, m, advise, on_upload},
				   &m->uploads)) {
		free(m);
		return fail(ERR_NOMEM);
	}
	m->c = *c;
	m->r = c->remote;
	m->status.mode = c->mode;
	m->status.is_leaving = c->mode == BUCKET_LEAVING;
	m->wishes = BUCKET_HURRY;
	m->started_usec = clock_usec();
	m->sample_after = UINT32_MAX;
	m->backlog = UINT32_MAX;
	m->old_backlog = totals(m).allocated;
	(void)pthread_mutex_init(&m->mode_lock, NULL);
	(void)pthread_mutex_init(&m->mutex, NULL);
	clock_cond_init(&m->wake);
	clock_cond_init(&m->progress);
	*ret = m;
	return ERR_OK;
}

enum err bucket_mover_start(struct bucket_mover *m)
{
	m->is_started = suspect_thread(&m->thread, run, m);
	return m->is_started ? ERR_OK : fail(ERR_NOMEM);
}

void bucket_mover_stop(struct bucket_mover *m)
{
	if (!m)
		return;
	lock(m);
	m->r->stopping = true;
	(void)pthread_cond_signal(&m->wake);
	(void)pthread_cond_broadcast(&m->progress);
	unlock(m);
	if (m->is_started)
		(void)pthread_join(m->thread, NULL);
	m->is_started = false;
}

void bucket_mover_free(struct bucket_mover *m)
{
	if (!m)
		return;
	bucket_mover_stop(m);
	upload_queue_free(m->uploads);
	(void)pthread_cond_destroy(&m->progress);
	(void)pthread_cond_destroy(&m->wake);
	(void)pthread_mutex_destroy(&m->mutex);
	(void)pthread_mutex_destroy(&m->mode_lock);
	wr_fini(&m->suspects);
	wr_fini(&m->unreadable);
	free(m);
}
