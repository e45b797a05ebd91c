// SPDX-License-Identifier: MIT
/*
 * unsent.c - see unsent.h
 *
 * Three things can show that all contents have left: the promise of a keeper of the whole folder,
 * the census, and a scan.  The first needs no look at the files, so it is the usual one.  A helper
 * that is no keeper promises nothing, and only a scan asks it.
 *
 * A flush follows the writes before a moment through the stages of enum unsent_stage.  It ends even
 * if programs keep writing.  All clients share it, because a later flush includes an earlier one.
 *
 * I1  A count or a scan proves nothing once a bundle has arrived or the members have changed.
 * I2  A report changes nothing, and sends nothing.
 * I3  A file is unsent while a version that this device wrote of it has not left, even if another
 *     device has edited it since.  That device may never have had the parts that it left alone.
 */
#include "replica/parts/copies/unsent.h"
#include "base/duration.h"
#include "replica/content/unpublished.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/copies/confirmation.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_distrust.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/tree/merge/reg.h"

#define IDLE_USEC (10 * SECOND_USEC)
#define SCAN_REST_FACTOR 10
#define SCAN_REST_MAX_USEC (10 * SECOND_USEC)

static const struct holding_rule everything = {NULL, NULL};

static void replace(const struct vector **slot, const struct vector *take)
{
	vector_unref(*slot);
	*slot = take;
}

void unsent_fini(struct unsent *u)
{
	replace(&u->confirmed, NULL);
	replace(&u->bundles, NULL);
}

void unsent_note_step(struct unsent *u, const struct event *ev, const struct actions *a)
{
	bool is_active = ev->kind == EV_SEALED || ev->kind == EV_UP;

	for (uint32_t i = 0; i < a->count; i++)
		is_active |= a->at[i].kind == ACT_SEND_PIECE;
	if (is_active)
		u->active_usec = ev->now_usec;
}

void unsent_reset(struct unsent *u)
{
	replace(&u->confirmed, NULL);
	u->resets++;
}

/* ---- bundles ---- */

/* Copy the applied bundles, so that the result outlives the log.  Returns NULL without memory. */
static const struct vector *copy_applied(struct node *n)
{
	const struct vector *all = vector_unfold(log_applied(n->log));

	if (!all)
		return log_applied(n->log) ? NULL : vector_new(&(struct where){0, 0}, 0);
	const struct vector *copy = vector_new(all->at, all->count);

	vector_unref(all);
	return copy;
}

/* Return this device's part of the applied bundles within limit, or NULL without memory. */
static const struct vector *own_part(struct node *n, const struct vector *limit)
{
	const struct vector *own = vector_new(&(struct where){0, 0}, 0);

	for (uint32_t i = 0; own && i < log_incs(n->log); i++) {
		const struct log_inc *log = log_inc_at(n->log, i);

		if (device_equal(&log->device, &n->config.device.pub))
			replace(&own, vector_with(own, log->inc,
						  MIN(log->applied, vector_get(limit, log->inc))));
	}
	return own;
}

bool unsent_is_delivered(struct node *n, uint64_t inc, uint64_t seq)
{
	for (uint32_t i = 0; i < spread_count(n->spread); i++) {
		const struct peer *p = spread_at(n->spread, i);

		if (!node_distrust_has(n, &p->device) && vector_get(p->theirs, inc) >= seq)
			return true;
	}
	for (uint32_t i = 0; i < roster_count(n->roster); i++) {
		const struct roster_member *m = roster_at(n->roster, i);

		if (core_is_other_member(n, m) && !node_distrust_has(n, &m->device) &&
		    vector_get(stable_known(n->stable, &m->device), inc) >= seq)
			return true;
	}
	return false;
}

/* A keeper's disk may have failed since the scan. */
static const struct vector *confirmed(const struct unsent *u, struct node *n)
{
	return u->withdrawals == stable_withdrawals(n->stable) ? u->confirmed : NULL;
}

struct progress {
	bool changes_left, contents_left;
};

/* Find out what the vectors alone say about this device's bundles within limit. */
static struct progress progress_of(const struct unsent *u, struct node *n,
				   const struct vector *limit)
{
	const struct vector *own = own_part(n, limit);
	struct progress p = {.changes_left = true};

	if (!own)
		return (struct progress){false, false};
	for (uint32_t i = 0; i < own->count; i++)
		p.changes_left &= unsent_is_delivered(n, own->at[i].inc, own->at[i].seq);
	if (confirmed(u, n) && vector_covers(confirmed(u, n), own))
		p.contents_left = true;
	else if (!node_trust_waits(n, &node_keep_part))
		p.contents_left = keepers_with_all(n->keepers, own) > 0;
	vector_unref(own);
	return p;
}

bool unsent_is_nothing(const struct unsent *u, struct node *n)
{
	const struct unpublished writes = unpublished_sum(n->content);

	if (writes.closed_files || writes.open_files || unpublished_has_records(n->content))
		return false;
	const struct progress p = progress_of(u, n, log_applied(n->log));

	return p.changes_left && p.contents_left;
}

bool unsent_awaits_keeper(const struct unsent *u, struct node *n)
{
	const struct device_id *keeper;

	if (unsent_is_nothing(u, n))
		return false;
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));) {
		const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

		if (contact->state == KEEPERS_REACHABLE && contact->store < STORE_FULL)
			return true;
	}
	return false;
}

/* ---- files ---- */

/* An earlier confirmation is enough, unless the keeper has probably lost its store since. */
static bool has_keeper_confirmed(struct node *n, struct inode_id file)
{
	const struct device_id *keeper;

	if (node_trust_waits(n, &node_keep_part))
		return false;
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));) {
		const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);
		const enum copy_grade grade = keepers_holds(n->keepers, keeper, file);

		if (grade == COPY_PROMISED)
			return true;
		if (grade == COPY_NONE || contact->store >= STORE_STOPPED || contact->is_replaced)
			continue;
		if (keepers_last_promise_covers(n->keepers, keeper, file))
			return true;
	}
	return false;
}

static bool is_own(struct node *n, struct dot version)
{
	const struct device_id author = node_author_device(n, version.inc);

	return device_equal(&author, &n->config.device.pub);
}

/* Return false for contents that are part of their change. */
static bool has_blocks(struct bytes content)
{
	struct manifest manifest;

	return content.len && !manifest_decode(content, &manifest) && !manifest.is_inline;
}

bool unsent_find_own_base(struct node *n, struct dot visible, struct inode_id file,
			  struct history_version *ret)
{
	if (is_own(n, visible))
		return false;
	struct walk versions = history_versions(file, UINT64_MAX);

	while (history_versions_next(n->view, &versions, ret))
		if (is_own(n, ret->h.o.dot) && has_blocks(ret->h.content))
			return true;
	return false;
}

/* I3 */
static bool has_unsent_base(const struct unsent *u, struct node *n, struct dot visible,
			    struct inode_id file)
{
	auto_past base = {0};

	if (!unsent_find_own_base(n, visible, file, &base))
		return false;
	const struct where where = reg_bundle_of(n->view, &base.h.o);
	const struct vector *bundle = where.seq ? vector_new(&where, 1) : NULL;
	const bool has_left = bundle && progress_of(u, n, bundle).contents_left;

	vector_unref(bundle);
	return !has_left;
}

enum unsent_upload unsent_find_upload(const struct unsent *u, struct node *n, struct inode_id shown,
				      struct inode_id file)
{
	struct node_stat st;

	if (node_stat(n, shown, 0, &st) || !has_blocks(st.a.content))
		return UNSENT_NO_UPLOAD;
	const bool is_own_version = is_own(n, st.a.version);

	if (!is_own_version && !has_unsent_base(u, n, st.a.version, file))
		return UNSENT_NO_UPLOAD;
	if (has_keeper_confirmed(n, file))
		return UNSENT_NO_UPLOAD;
	if (confirmed(u, n) && holding_was_under(n->view, file, &everything, confirmed(u, n)))
		return UNSENT_NO_UPLOAD;
	return is_own_version ? UNSENT_OWN_VERSION : UNSENT_OWN_BASE;
}

bool unsent_has_change(struct node *n, const struct tally_file *file)
{
	struct node_stat st;

	if (!file->verdict.needs_upload)
		return false;
	if (node_is_written(n, file->file))
		return true;
	return !node_stat(n, file->shown, 0, &st) && !has_blocks(st.a.content);
}

bool unsent_is_known_to(struct node *n, struct inode_id file, uint64_t session)
{
	const struct peer *p = spread_find(n->spread, session);

	return p && !node_distrust_has(n, &p->device) &&
	       holding_was_under(n->view, file, &everything, p->theirs);
}

static bool is_in_journal(struct node *n, struct where bundle, uint64_t journal_end)
{
	struct arrival arrival;
	uint64_t number;

	if (log_arrivals_find(n->log, bundle, &number) || !number)
		return true; /* It is older than the checkpoint. */
	return !log_arrival(n->log, number, &arrival) && arrival.at + arrival.len <= journal_end;
}

bool unsent_is_lost_after(struct node *n, struct inode_id shown, struct inode_id file,
			  uint64_t journal_end)
{
	struct view_attr attr;
	struct where bundle;

	if (node_is_written(n, shown)) /* Its last writes are no version yet. */
		return true;
	if (view_stat(n->view, shown, &attr) || attr.type != TYPE_FILE || !attr.version.inc)
		return false;
	if (!log_is_own(n->log, attr.version.inc, &n->config.device.pub))
		return false;
	if (!log_dots_find(n->log, attr.version, &bundle)) /* It is in no bundle yet. */
		return true;
	if (is_in_journal(n, bundle, journal_end))
		return false;
	if (!unsent_is_delivered(n, bundle.inc, bundle.seq))
		return true;
	return unsent_find_upload(&(struct unsent){0}, n, shown, file) == UNSENT_OWN_VERSION;
}

/* ---- counting ---- */

struct unsent_count unsent_count_begin(const struct unsent *u, struct node *n)
{
	return (struct unsent_count){.arrivals = log_arrivals(n->log), .resets = u->resets};
}

/* I1 */
static bool is_valid(const struct unsent_count *count, const struct unsent *u, struct node *n)
{
	return count && !count->has_skipped && count->arrivals == log_arrivals(n->log) &&
	       count->resets == u->resets && node_settled(n);
}

static bool has_helper(struct node *n)
{
	for (uint32_t i = 0; i < roster_count(n->roster); i++) {
		const struct roster_member *m = roster_at(n->roster, i);

		if (m->role == ROLE_HELPER && !node_distrust_has(n, &m->device))
			return true;
	}
	return false;
}

static void count_reference(struct unsent_references *sum, struct node *n,
			    const struct tally_file *file)
{
	const struct confirmation c = confirmation_of(n, file->shown, file->file);

	if (!confirmation_is_missing(c.state))
		return;
	sum->unconfirmed++;
	if (c.state == CONFIRMATION_DENIED)
		sum->denied++;
	else
		sum->keepers |= keepers_bit(n->keepers, &c.keeper);
}

static void count_upload(struct unsent_count *count, struct node *n, const struct tally_file *file)
{
	const struct device_id *keeper;

	if (!file->verdict.assigned && !has_helper(n)) {
		count->unassigned++;
		return;
	}
	if (unpublished_is_open(n->content, file->file))
		count->open++;
	else
		tally_add(&count->files, file->size);
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));)
		if (keepers_holds(n->keepers, keeper, file->file) != COPY_NONE)
			count->keepers |= keepers_bit(n->keepers, keeper);
}

bool unsent_count_add(struct unsent_count *count, const struct unsent *u, struct node *n,
		      const struct tally_file *file)
{
	/* The verdict saves a second look at most files. */
	const enum unsent_upload upload =
		file->verdict.promised ? UNSENT_NO_UPLOAD
				       : unsent_find_upload(u, n, file->shown, file->file);
	const bool is_reference = upload == UNSENT_OWN_VERSION && !file->local;

	if (is_reference) /* This device has nothing to upload. */
		count_reference(&count->references, n, file);
	if (upload != UNSENT_NO_UPLOAD && !is_reference)
		count_upload(count, n, file);
	else if (!unsent_has_change(n, file))
		return false;
	tally_add(&count->all, file->size);
	return true;
}

static bool is_idle(const struct unsent *u, struct node *n, uint64_t now)
{
	for (uint32_t i = 0; i < spread_count(n->spread); i++)
		if (spread_at(n->spread, i)->queued)
			return false;
	return now >= u->active_usec + IDLE_USEC;
}

static bool is_confirming(const struct unsent_references *references, struct node *n)
{
	const struct device_id *keeper;

	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));)
		if ((references->keepers & keepers_bit(n->keepers, keeper)) &&
		    confirmation_is_available(n, keeper))
			return true;
	return false;
}

struct unsent_report unsent_report(const struct unsent *u, struct node *n,
				   const struct unsent_count *count, uint64_t now)
{
	const struct unpublished writes = unpublished_sum(n->content);
	const struct progress p = progress_of(u, n, log_applied(n->log));
	const bool has_records = unpublished_has_records(n->content);
	struct unsent_report r = {.has_changes =
					  writes.closed_files || has_records || !p.changes_left,
				  .open_file = writes.first_open,
				  .is_idle = is_idle(u, n, now)};

	if (count && count->resets == u->resets)
		r.uploads = *count;
	if (core_own_role(n) == ROLE_HELPER || (p.contents_left && !has_records)) {
		const bool has_writes = r.has_changes || writes.open_files;

		r.uploads = (struct unsent_count){.all = has_writes ? r.uploads.all
								    : (struct tally_sum){0}};
		r.is_counted = true;
		return r;
	}
	r.is_counted = is_valid(count, u, n);
	r.is_confirming = is_confirming(&r.uploads.references, n);
	if (r.uploads.open && !writes.open_files) /* They are ordinary uploads now. */
		r.is_counted = false;
	return r;
}

bool unsent_is_receiver(const struct unsent_count *count, struct node *n, const struct device_id *d)
{
	const uint64_t keepers = count->files.files ? count->keepers : UINT64_MAX;

	return (keepers & keepers_bit(n->keepers, d)) != 0;
}

/* ---- scans ---- */

bool unsent_scan_is_due(const struct unsent *u, uint64_t now)
{
	return now >= u->next_scan_usec;
}

void unsent_scan_end(struct unsent *u, struct node *n, const struct unsent_scan *scan, uint64_t now)
{
	u->next_scan_usec = now + MIN(scan->walk_usec * SCAN_REST_FACTOR, SCAN_REST_MAX_USEC);
	u->full_session = scan->full_session;
	/* A rename in the outbox may have moved a file past the walk. */
	if (!scan->is_clean || !is_valid(&scan->start, u, n) || unpublished_has_records(n->content))
		return;
	replace(&u->confirmed, copy_applied(n));
	u->withdrawals = stable_withdrawals(n->stable);
}

/* ---- flushes ---- */

bool unsent_flush_request(struct unsent *u, uint64_t since_usec, uint64_t now)
{
	assert(since_usec > 0 && since_usec <= now);
	if (u->flushed_usec >= since_usec)
		return false;
	if (u->began_usec < since_usec) {
		u->began_usec = now;
		u->stage = UNSENT_DRAFTS;
	}
	assert(u->stage != UNSENT_IDLE);
	return u->stage != UNSENT_BUNDLES;
}

static bool have_bundles_left(const struct unsent *u, struct node *n,
			      const struct unsent_count *count)
{
	const struct progress p = progress_of(u, n, u->bundles);

	if (!p.changes_left)
		return false;
	if (p.contents_left || core_own_role(n) == ROLE_HELPER)
		return true;
	if (!is_valid(count, u, n) || unpublished_has_records(n->content))
		return false;
	if (count->references.unconfirmed)
		return false;
	return !count->files.files && !count->unassigned && !count->open;
}

bool unsent_flush_is_done(struct unsent *u, struct node *n, const struct unsent_count *count,
			  uint64_t since_usec)
{
	uint64_t op;

	if (u->stage == UNSENT_DRAFTS && unpublished_sum(n->content).oldest_usec > u->began_usec) {
		outbox_clock(n->outbox, &op, &u->clock);
		u->stage = UNSENT_RECORDS;
	}
	if (u->stage == UNSENT_RECORDS && !unpublished_has_records_until(n->content, u->clock)) {
		replace(&u->bundles, copy_applied(n));
		if (u->bundles)
			u->stage = UNSENT_BUNDLES;
	}
	if (u->stage == UNSENT_BUNDLES && have_bundles_left(u, n, count)) {
		replace(&u->bundles, NULL);
		u->flushed_usec = u->began_usec;
		u->stage = UNSENT_IDLE;
	}
	return u->flushed_usec >= since_usec;
}
