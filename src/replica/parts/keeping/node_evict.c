// SPDX-License-Identifier: MIT
/*
 * node_evict.c - which files may be evicted, and the evictions that the user asks for
 *
 * Promises only choose the files.  retention/evict.c then asks the same keepers for receipts.
 *
 * If the user evicts a file whose keepers are away, the eviction is deferred.  The list of such
 * files is reviewed when keepers or pins change, and those that have become ready are evicted.
 *
 *	IDLE --> REVIEW --> READY --> EVICTING --> REVIEW --> IDLE
 *
 * A request also drops old versions, which takes a round of the collector over the whole folder.
 * In a large folder, that round begins at once only if the path has old versions.  Otherwise the
 * next background round drops those of other paths.
 *
 * I1  a file is chosen only if enough other keepers have promised it as it is here
 * I2  a deferred file is tried again only after a change, so an idle keeper can sleep
 */
#include "replica/parts/keeping/node_evict.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/parts/keeping/node_exempt.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/parts/keeping/node_share.h"
#include "replica/parts/keeping/node_single.h"
#include "replica/retention/deferred.h"
#include "replica/retention/working_set.h"

#define WAITING_MAX 65536 /* requests */
#define SMALL_FOLDER_INODES 1024 /* a round of the collector takes milliseconds */
#define REVIEW_FILES 256 /* in one step */
#define REST_USEC SECOND_USEC /* between two reviews, and in addition for each file: */
#define REST_USEC_PER_FILE 200

/* ---- which files ---- */

/* I1 */
static bool has_enough_promises(struct node *n, struct inode_id file, enum keepers_state min)
{
	if (node_trust_waits(n, &node_evict_part))
		return false;
	return keepers_copies(n->keepers, file, min) >= keepers_wanted(n->keepers);
}

static enum keepers_state least_state(const struct node *n)
{
	return evict_cause(n->evict) == EVICT_FORCED ? KEEPERS_SILENT : KEEPERS_REACHABLE;
}

/* Return true if a command waits for the outcome of the running or last eviction. */
static bool is_for_command(const struct node *n)
{
	return evict_cause(n->evict) == EVICT_ASKED || evict_cause(n->evict) == EVICT_UNUSED;
}

static bool is_spared_as_used(struct node *n, struct inode_id file)
{
	return evict_cause(n->evict) == EVICT_UNUSED &&
	       working_set_was_opened(n->working_set, file);
}

/* Return true if a file may have chunks here, and set *ret_version. */
static bool has_chunks(struct node *n, struct inode_id file, struct dot *ret_version)
{
	struct view_attr attr;
	struct manifest root;
	uint64_t local = 0;

	if (view_stat(n->view, file, &attr) || manifest_decode(attr.content, &root))
		return false;
	*ret_version = attr.version;
	if (root.is_inline)
		return false;
	return !mapping_local(n->kv, &root, &local) && local > 0;
}

/* Return true if a keeper has a file, or can be expected to get it. */
static bool will_promise(struct node *n, const struct device_id *keeper, struct inode_id file)
{
	const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

	if (contact->state != KEEPERS_REACHABLE)
		return false;
	const enum copy_grade grade = keepers_holds(n->keepers, keeper, file);

	if (grade != COPY_ASSIGNED)
		return grade == COPY_PROMISED;
	return contact->store < STORE_FULL && !keepers_misses(n->keepers, keeper, file);
}

bool node_evict_expects_promises(struct node *n, struct inode_id file)
{
	const struct device_id *keeper;
	uint32_t expected = 0;

	if (has_enough_promises(n, file, KEEPERS_REACHABLE))
		return false;
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));)
		expected += will_promise(n, keeper, file);
	return expected >= keepers_wanted(n->keepers);
}

/* Return true if a file stays only until promises arrive that can be expected. */
static bool awaits_promises(struct node *n, struct inode_id file)
{
	struct dot version;

	if (content_busy(n->content, file) || node_keep_is_held(n, file))
		return false;
	return node_evict_expects_promises(n, file) && has_chunks(n, file, &version);
}

enum room_outlook node_evict_outlook(struct node *n)
{
	const struct inode_id file = n->evictions->unconfirmed;

	if (keepers_in_state(n->keepers, KEEPERS_REACHABLE) < keepers_wanted(n->keepers))
		return OUTLOOK_NEVER;
	if (!node_share_can_evict(n))
		return OUTLOOK_NEVER;
	if (!inode_none(file) && awaits_promises(n, file))
		return OUTLOOK_UPLOADING;
	return node_cache_is_busy(n) ? OUTLOOK_EVICTING : OUTLOOK_NONE;
}

uint64_t node_evict_activity(struct node *n)
{
	uint64_t bytes = evict_freed(n->evict);

	for (uint32_t k = 0; k < spread_count(n->spread); k++) /* any peer may be a relay */
		bytes += spread_at(n->spread, k)->served;
	return bytes;
}

static bool may_go(void *node, struct inode_id file)
{
	struct node *n = node;

	if (content_busy(n->content, file))
		return false;
	if (node_keep_is_held(n, file))
		return false;
	if (is_spared_as_used(n, file))
		return false;
	if (has_enough_promises(n, file, least_state(n)))
		return !node_cache_spares(n, file);
	if (!n->evictions->has_unconfirmed && awaits_promises(n, file)) {
		n->evictions->unconfirmed = file;
		n->evictions->has_unconfirmed = true;
	}
	return false;
}

static bool only_open_files_stay(void *node)
{
	struct node *n = node;
	struct node_keeping keeping;

	if (evict_cause(n->evict) == EVICT_UNUSED)
		return false;
	node_keeping(n, &keeping);
	if (keeping.pins || keeping.keeps)
		return false;
	/* A keeper must have all files, and its promises must count for this eviction. */
	const uint32_t incomplete = keeping.keepers - keeping.complete;
	const uint32_t counting = keepers_copies(n->keepers, INODE_ROOT, least_state(n));

	return counting >= keeping.wanted + incomplete;
}

bool node_evict_is_deferred(struct node *n, struct inode_id file)
{
	struct view_attr attr;

	if (!n->evictions->has_deferred || view_stat(n->view, file, &attr))
		return false;
	return deferred_has(n->kv, file, attr.version) && !node_keep_is_held(n, file);
}

bool node_evict_has_deferred(struct node *n)
{
	struct inode_id file = {0, 0};

	for (uint32_t k = 0; k < REVIEW_FILES; k++) {
		if (!n->evictions->has_deferred || deferred_next(n->kv, &file))
			return false;
		if (node_evict_is_deferred(n, file))
			return true;
	}
	return false;
}

bool node_evict_is_waiting(const struct node *n)
{
	return evict_is_busy(n->evict) && !evict_has_work(n->evict);
}

static bool is_wanted(void *node, struct inode_id file)
{
	struct node *n = node;

	if (is_spared_as_used(n, file))
		return false;
	return evict_cause(n->evict) != EVICT_DEFERRED || node_evict_is_deferred(n, file);
}

static enum err on_asked(void *node, struct inode_id file)
{
	struct node *n = node;
	struct dot version;
	const enum err e = working_set_remove(n->working_set, file, n->may_journal);

	if (e || evict_cause(n->evict) == EVICT_DEFERRED)
		return e;
	if (node_keep_is_held(n, file) || content_busy(n->content, file))
		return ERR_OK;
	if (has_enough_promises(n, file, least_state(n)))
		return deferred_remove(n->kv, file);
	if (!has_chunks(n, file, &version))
		return ERR_OK;
	if (!has_enough_promises(n, file, KEEPERS_LIVING)) {
		n->evictions->lacked_copies = true;
		return ERR_OK;
	}
	n->evictions->has_deferred = true;
	return deferred_add(n->kv, file, version);
}

static void on_reached(void *node, struct inode_id id)
{
	struct node *n = node;

	if (!n->evictions->seeks_history || !holding_has_history(n->view, id))
		return;
	n->evictions->seeks_history = false;
	node_cache_drop_superseded(n);
}

static void on_refused(void *node)
{
	struct node *n = node;

	if (is_for_command(n))
		n->evictions->lacked_copies = true;
	n->evictions->is_attempt_complete = false;
}

static void on_dropped(void *node, struct inode_id file)
{
	struct node *n = node;
	const enum evict_cause cause = evict_cause(n->evict);

	if (cause != EVICT_FOR_SPACE && cause != EVICT_FOR_DEFAULT)
		return;
	node_single_suggest(n, file);
	if (node_exempt_is_original(n, file))
		n->evictions->evicted_original = file;
	if (node_exempt_is_fetched(n, file))
		n->evictions->evicted_fetched = file;
}

bool node_evict_lacked_copies(const struct node *n)
{
	return n->evictions->lacked_copies;
}

static bool is_absent(struct node *n, struct inode_id file)
{
	struct view_attr attr;
	struct manifest root;
	uint64_t local = 0;

	if (inode_none(file) || view_stat(n->view, file, &attr))
		return false;
	if (!attr.nlink || manifest_decode(attr.content, &root))
		return false;
	return !mapping_local(n->kv, &root, &local) && local < root.size;
}

static bool is_only_on_keeper(struct node *n, struct inode_id file)
{
	return is_absent(n, file) && keepers_copies(n->keepers, file, KEEPERS_SILENT) == 1;
}

bool node_evict_has_ended_safety(struct node *n)
{
	return is_only_on_keeper(n, evict_ended_safety(n->evict)) ||
	       is_only_on_keeper(n, n->evictions->evicted_original);
}

bool node_evict_has_undone_fetch(struct node *n)
{
	const struct inode_id file = n->evictions->evicted_fetched;

	return is_absent(n, file) && node_exempt_is_fetched(n, file);
}

/* ---- requests ---- */

static void drop_old_versions(struct node *n, struct inode_id path)
{
	struct inode_id parent;

	if (inode_equal(path, INODE_ROOT) || view_inodes(n->view) <= SMALL_FOLDER_INODES) {
		node_cache_drop_superseded(n);
		return;
	}
	node_collect_reclaim_later(n);
	n->evictions->seeks_history = true;
	/* An editor saves a file by replacing it, so its old versions belong to removed files. */
	if (holding_place(n->view, path, 0, &parent, &(struct hash){{0}}))
		on_reached(n, parent);
}

static enum err begin_request(struct node *n)
{
	struct node_evict *x = n->evictions;
	struct evict_request request;

	assert(x->waiting.len >= sizeof(request));
	x->waiting.len -= sizeof(request);
	memcpy(&request, x->waiting.at + x->waiting.len, sizeof(request));
	const enum err e = evict_begin(n->evict, &request);

	if (e || request.bytes != UINT64_MAX)
		return e;
	drop_old_versions(n, request.under);
	if (duty_state(working_set_duty(n->working_set)).awaited) /* perhaps for these files */
		fetch_drop_duties(n->fetch, &n->step);
	return ERR_OK;
}

static enum evict_cause cause_of(const struct event *ev)
{
	if (ev->hold.yes)
		return EVICT_FORCED;
	return ev->hold.spares_used ? EVICT_UNUSED : EVICT_ASKED;
}

enum err node_evict_on_event(struct node *n, struct event *ev)
{
	struct node_evict *x = n->evictions;
	const struct evict_request request = {
		.under = ev->hold.inode, .bytes = ev->hold.bytes, .cause = cause_of(ev)};

	if (!keepers_others(n->keepers))
		return ERR_NODATA;
	if (x->waiting.len >= WAITING_MAX * sizeof(request))
		return ERR_BUSY;
	const bool is_serving = evict_is_busy(n->evict) && is_for_command(n);

	if (!is_serving && !x->waiting.len) /* otherwise another command has yet to read it */
		x->lacked_copies = false;
	wr_raw(&x->waiting, &request, sizeof(request));
	if (x->waiting.bad) {
		wr_reset(&x->waiting);
		return fail(ERR_NOMEM);
	}
	return evict_is_busy(n->evict) ? ERR_OK : begin_request(n);
}

/* ---- deferred evictions ---- */

static void begin_review(struct node_evict *x, bool follows_attempt)
{
	x->phase = DEFERRED_REVIEW;
	x->review = (struct deferred_review){.follows_attempt = follows_attempt};
}

static enum err review_file(struct node *n, struct inode_id file)
{
	struct node_evict *x = n->evictions;
	struct dot version;

	if (!node_evict_is_deferred(n, file)) /* it was pinned, changed or removed */
		return deferred_remove(n->kv, file);
	if (!has_chunks(n, file, &version))
		return deferred_remove(n->kv, file);
	const bool is_ready =
		!content_busy(n->content, file) && has_enough_promises(n, file, KEEPERS_REACHABLE);

	/* The rest consists of holes, or also belongs to files that stay. */
	if (is_ready && x->is_attempt_complete)
		return deferred_remove(n->kv, file);
	x->review.has_ready |= is_ready;
	x->review.files++;
	return ERR_OK;
}

static void end_review(struct node *n)
{
	struct node_evict *x = n->evictions;
	struct inode_id first = {0, 0};

	x->has_deferred = deferred_next(n->kv, &first) != ERR_NOENT;
	x->is_attempt_complete = false;
	x->rested_usec = n->now + REST_USEC + x->review.files * REST_USEC_PER_FILE;
	x->phase = DEFERRED_IDLE;
	if (x->review.has_ready && !x->review.follows_attempt) /* I2 */
		x->phase = DEFERRED_READY;
}

static enum err review(struct node *n)
{
	struct inode_id *file = &n->evictions->review.file;

	for (uint32_t k = 0; k < REVIEW_FILES; k++) {
		enum err e = deferred_next(n->kv, file);

		if (e) {
			end_review(n);
			return e == ERR_NOENT ? ERR_OK : e;
		}
		e = review_file(n, *file);
		if (e)
			return e;
	}
	return ERR_OK;
}

static uint64_t deferred_deadline(const struct node *n)
{
	const struct node_evict *x = n->evictions;

	if (node_trust_waits(n, &node_evict_part))
		return UINT64_MAX;
	if (x->phase == DEFERRED_IDLE)
		return x->has_deferred && x->has_changed ? x->rested_usec : UINT64_MAX;
	if (x->phase == DEFERRED_REVIEW)
		return 0;
	return evict_is_busy(n->evict) ? UINT64_MAX : 0;
}

static enum err advance_deferred(struct node *n)
{
	const struct evict_request request = {INODE_ROOT, UINT64_MAX, EVICT_DEFERRED};
	struct node_evict *x = n->evictions;

	switch (x->phase) {
	case DEFERRED_IDLE:
		x->has_changed = false;
		begin_review(x, false);
		break;
	case DEFERRED_REVIEW:
		break;
	case DEFERRED_READY:
		x->phase = DEFERRED_EVICTING;
		x->is_attempt_complete = true;
		return evict_begin(n->evict, &request);
	case DEFERRED_EVICTING:
		begin_review(x, true);
		break;
	}
	return review(n);
}

/* ---- hooks ---- */

static bool has_request_to_begin(const struct node *n)
{
	return n->evictions->waiting.len && !evict_is_busy(n->evict);
}

static uint64_t deadline(const struct node *n)
{
	return has_request_to_begin(n) ? 0 : deferred_deadline(n);
}

static enum err tick(struct node *n)
{
	if (has_request_to_begin(n))
		return begin_request(n);
	return deferred_deadline(n) <= n->now ? advance_deferred(n) : ERR_OK;
}

static void note_step(struct node *n, const struct event *ev)
{
	struct node_evict *x = n->evictions;

	x->has_unconfirmed &= evict_is_busy(n->evict);
	x->seeks_history &= evict_is_busy(n->evict);
	if (!x->has_deferred && ev->kind != EV_ACK)
		return;
	const uint32_t reachable = keepers_in_state(n->keepers, KEEPERS_REACHABLE);
	const bool may_be_ready = ev->kind == EV_ACK || ev->kind == EV_RELEASE;
	const bool may_cancel = ev->kind == EV_PIN || ev->kind == EV_KEEP;

	if (ev->kind == EV_ACK && reachable >= 2)
		evict_rank_again(n->evict);
	if (reachable != x->reachable || (reachable && may_be_ready)) {
		x->has_changed = true;
		x->is_attempt_complete = false;
	}
	if (may_cancel) {
		x->has_changed = true;
		x->rested_usec = 0;
	}
	x->reachable = reachable;
}

static enum err start(struct node *n)
{
	struct inode_id first = {0, 0};

	n->evictions->has_deferred = deferred_next(n->kv, &first) != ERR_NOENT;
	return ERR_OK;
}

static bool init(struct node *n)
{
	n->evict = evict_new(&(struct evict_config){.kv = n->kv,
						    .view = n->view,
						    .content = n->content,
						    .keepers = n->keepers,
						    .receipts = &n->receipts,
						    .arg = n,
						    .may_go = may_go,
						    .only_open_files_stay = only_open_files_stay,
						    .is_wanted = is_wanted,
						    .asked = on_asked,
						    .reached = on_reached,
						    .refused = on_refused,
						    .dropped = on_dropped});
	return n->evict;
}

static void fini(struct node *n)
{
	evict_free(n->evict);
	wr_fini(&n->evictions->waiting);
}

const struct part node_evict_part = {
	PART_STATE(evictions), .waits_for = DOUBT_UNSETTLED, .init = init,         .fini = fini,
	.start = start,        .note_step = note_step,       .deadline = deadline, .tick = tick,
	.full_tick = tick,
};
