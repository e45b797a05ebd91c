// SPDX-License-Identifier: MIT
/*
 * node_rescue.c - save the unseen edits of a device that returns across a checkpoint
 *
 * Loading a checkpoint can lose versions that this device wrote while it was away.  Their bundles
 * may have forked below the cut, or be quarantined by a retirement.  Their records may refer to
 * inodes that the checkpoint has dropped, or count as seen by later ones of the same device.
 * It can also lose the versions of other devices that were restored from backups since.
 *
 *	DRAINING   writes are refused; drafts become versions, and records become bundles
 *	SEARCHING  each version that the checkpoint lacks is journaled (rescue/unseen.h)
 *	PREPARED   node_floor.c loads the checkpoint
 *	IDLE       two passes work through the list: the first writes the versions that the new tree
 *	           has lost (rescue/salvage.h), and the second fetches their missing blocks
 *
 * Entries are numbered.  J_RESCUED holds the whole state, which says how far each pass has come, so
 * a compaction needs only the last one.  It shares a frame with the records of the copies.
 *
 * I1  from the start of a search until the tree is replaced, no version is written
 * I2  the entries of a search count only if a load follows it, so they are never out of date
 * I3  the list has the entries from the second pass on, and that pass never overtakes the first
 */
#include "replica/parts/load/node_rescue.h"
#include "base/duration.h"
#include "base/escape.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_identity.h"
#include "replica/parts/accept/node_publish.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/core/core.h"
#include "replica/parts/fs/node_git.h"
#include "replica/parts/load/version_fetch.h"
#include "replica/parts/peers/node_net.h"
#include "replica/rescue/awaited.h"
#include "replica/rescue/salvage.h"
#include "replica/rescue/unseen.h"
#include "replica/retention/rescue_list.h"
#include "replica/retention/supplier.h"
#include "replica/tree/query/gitdir.h"

#define DRAIN_USEC (15 * SECOND_USEC) /* the wait for drafts that lack blocks of their base */
#define CATCH_UP_USEC (5 * SECOND_USEC) /* the longest wait for the members' bundles */
#define RETRY_USEC (60 * SECOND_USEC) /* after a search has failed */
#define STEP_ENTRIES 64
#define STEP_BYTES (64u << 10) /* of records; then the step writes no further entry */
#define PATH_SHOWN 96

enum phase { IDLE, DRAINING, SEARCHING, PREPARED };

struct state { /* the row TABLE_RESCUE 's', and the body of J_RESCUED; the vectors are owned */
	uint64_t checked, written, end; /* the next entry of each pass, and the end of the list */
	const struct vector *saved; /* the quarantined bundles that have been searched */
	/* Of a complete search whose load has not ended; otherwise the checkpoint's number is 0: */
	struct checkpoint_id checkpoint;
	uint64_t base; /* the number of the base before the load */
	uint64_t new_end;
	const struct vector *new_saved;
};

struct node_rescue {
	struct state state;
	enum phase phase;
	uint64_t due_usec;
	uint64_t phase_usec; /* when the phase began */
	uint64_t session_usec; /* when the latest session began */
	uint64_t retry_usec; /* no search begins before */
	struct unseen *search;
	struct checkpoint_id searched;
	uint64_t unpublished; /* records, when the search began */
	uint64_t next; /* the number of the next entry that the search finds */
	bool needs_write_access; /* the first pass has met a lost entry without it */
	uint64_t copies; /* written since the log last told of them */
	struct version_fetch fetch; /* the second pass, within its entry */
};

static const uint8_t state_key[] = {TABLE_RESCUE, 's'};

static void state_fini(struct state *state)
{
	vector_unref(state->saved);
	vector_unref(state->new_saved);
}

static bool init(struct node *n)
{
	n->rescue->due_usec = UINT64_MAX;
	return true;
}

static void node_rescue_fini(struct node *n)
{
	struct node_rescue *state = n->rescue;

	unseen_free(state->search);
	state_fini(&state->state);
}

/* ---- the durable state ---- */

static void set_phase(struct node *n, enum phase phase)
{
	struct node_rescue *r = n->rescue;

	unseen_free(r->search);
	r->search = NULL;
	r->phase = phase;
	r->phase_usec = n->now;
	write_state_set_frozen(&n->write, phase != IDLE); /* I1 */
	content_pause(n->content, phase > DRAINING);
}

static void encode_state(struct wr *w, const struct state *state)
{
	wr_u64(w, state->checked);
	wr_u64(w, state->written);
	wr_u64(w, state->end);
	vector_encode(w, state->saved);
	checkpoint_format_put_id(w, &state->checkpoint);
	wr_u64(w, state->base);
	wr_u64(w, state->new_end);
	vector_encode(w, state->new_saved);
}

static enum err decode_state(struct bytes encoded, struct state *ret)
{
	struct rd r = rd_of(encoded);
	struct vector *saved = NULL, *new_saved = NULL;

	ret->checked = rd_u64(&r);
	ret->written = rd_u64(&r);
	ret->end = rd_u64(&r);
	enum err e = vector_decode(&r, &saved);

	ret->checkpoint = checkpoint_format_get_id(&r);
	ret->base = rd_u64(&r);
	ret->new_end = rd_u64(&r);
	if (!e)
		e = vector_decode(&r, &new_saved);
	ret->saved = saved;
	ret->new_saved = new_saved;
	if (!e && rd_done(&r) && ret->checked <= ret->written && ret->written <= ret->end &&
	    ret->end <= ret->new_end)
		return ERR_OK;
	state_fini(ret);
	return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
}

static enum err adopt_state(struct node *n, struct bytes encoded)
{
	struct node_rescue *r = n->rescue;
	struct state state;
	const enum err e = decode_state(encoded, &state);

	if (e)
		return e;
	state_fini(&r->state);
	r->state = state;
	if (state.checkpoint.number || r->phase != IDLE)
		set_phase(n, state.checkpoint.number ? PREPARED : IDLE);
	return ERR_OK;
}

/* Adopt a state, store it, and delete the entries outside it. */
static enum err store_state(struct node *n, struct bytes encoded)
{
	const struct state *state = &n->rescue->state;
	const uint64_t first = state->checked;
	enum err e = adopt_state(n, encoded);

	if (!e)
		e = kv_put(n->kv, BYTES_OF(state_key), encoded);
	if (!e)
		e = rescue_list_set_saved(n->kv, state->saved);
	if (!e)
		e = rescue_list_delete(n->kv, first, state->checked);
	return e ? e : rescue_list_delete(n->kv, state->new_end, UINT64_MAX);
}

static enum err save_state(struct node *n, const struct state *state)
{
	size_t mark;
	struct wr *w = step_entry(&n->step, J_RESCUED, &mark);
	const size_t at = w->len;

	encode_state(w, state);
	step_entry_end(&n->step, mark);
	return w->bad ? fail(ERR_NOMEM) : store_state(n, (struct bytes){w->at + at, w->len - at});
}

static enum err node_rescue_load(struct node *n)
{
	struct bytes row;
	const enum err e = kv_get(n->kv, BYTES_OF(state_key), &row);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	return adopt_state(n, row);
}

static enum err node_rescue_replay(struct node *n, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);
	struct rescue_entry decoded;

	if (entry->kind == J_RESCUED)
		return store_state(n, entry->body);
	const uint64_t number = rd_u64(&r);
	const struct bytes encoded = rd_bytes(&r, rd_left(&r));
	const enum err e = rescue_entry_decode(encoded, &decoded);

	return e ? e : rescue_list_put(n->kv, number, encoded);
}

static bool node_rescue_needs(struct node *n, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);
	struct bytes row;

	if (entry->kind == J_RESCUED)
		return kv_get(n->kv, BYTES_OF(state_key), &row) || bytes_equal(row, entry->body);
	const uint64_t number = rd_u64(&r);

	return rescue_list_has(n->kv, number, rd_bytes(&r, rd_left(&r)));
}

/* ---- before the load ---- */

/* Return true if this device has nothing to lose, whatever it writes until the tree is replaced. */
static bool has_nothing_to_lose(const struct node *n, const struct checkpoint *c)
{
	const struct vector *held = log_held(n->log);
	const uint64_t current = log_current(n->log);

	if (core_own_role(n) == ROLE_HELPER)
		return true;
	if (log_base_number(n->log) || log_incs(n->log) > (current != 0) ||
	    vector_get(c->head.cut, current))
		return false;
	if (n->write.fresh && !node_accept_is_limited(n))
		return true;
	return !vector_get(held, current) && !outbox_count(n->outbox) && !content_works(n->content);
}

bool node_rescue_is_prepared(const struct node *n, const struct checkpoint *c)
{
	const struct node_rescue *r = n->rescue;

	if (r->phase == IDLE)
		return has_nothing_to_lose(n, c);
	return r->phase == PREPARED && !node_trust_waits(n, &node_rescue_part) &&
	       r->state.base == log_base_number(n->log) &&
	       checkpoint_format_compare(&r->state.checkpoint, &c->id) == 0;
}

/* Return when the drafts and the unpublished records have been waited for long enough. */
static uint64_t drained_usec(const struct node *n)
{
	if (content_seals_since(n->content, n->now) || outbox_busy(n->outbox))
		return UINT64_MAX;
	if (!content_works(n->content) && !outbox_count(n->outbox))
		return 0;
	return n->rescue->phase_usec + DRAIN_USEC;
}

static enum err begin_drain(struct node *n)
{
	set_phase(n, DRAINING);
	return node_publish_all(n);
}

static bool can_supply(void *kv, struct bytes manifest, bool is_author)
{
	return supplier_has(kv, manifest, is_author);
}

static enum err begin_search(struct node *n, const struct checkpoint *c)
{
	struct node_rescue *r = n->rescue;
	const struct checkpoint *base = node_base_get(n);
	struct unseen_config config = {.scratch = {.generations = n->generations,
						   .checkpoints = n->checkpoints,
						   .io = &n->config.io,
						   .folder = &n->config.folder,
						   .live = n->log,
						   .device = node_device,
						   .arg = n->tree},
				       .view = n->view,
				       .outbox = n->outbox,
				       .roster = n->roster,
				       .self = &n->config.device.pub,
				       .checkpoint = c->id,
				       .saved = r->state.saved,
				       .can_supply = can_supply,
				       .arg = n->kv};

	if (base)
		config.base = base->id;
	config.clock = core_timestamp(n);
	set_phase(n, SEARCHING);
	r->searched = c->id;
	r->unpublished = outbox_count(n->outbox);
	r->next = r->state.end;
	r->search = unseen_new(&config);
	if (r->search)
		return content_note_places(n->content, &n->step);
	set_phase(n, DRAINING);
	return fail(ERR_NOMEM);
}

/* A program may still write to a file that a retirement has taken out of the live tree. */
static enum err note_place(struct node *n, struct bytes encoded)
{
	struct rescue_entry entry;
	struct rescue_name parent;
	const enum err e = rescue_entry_decode(encoded, &entry);

	if (e)
		return e;
	if (!rescue_entry_dir(&entry, 0, &parent))
		parent.inode = INODE_ROOT;
	return content_note_place(n->content, &n->step, entry.self.inode,
				  &(struct place){parent.inode, entry.self.name});
}

static enum err add_entries(struct node *n, struct bytes found)
{
	struct rd entries = rd_of(found);

	while (rd_left(&entries)) {
		const struct bytes entry = rd_bytes(&entries, rd_u32(&entries));
		size_t mark;
		struct wr *w = step_entry(&n->step, J_RESCUE, &mark);

		wr_u64(w, n->rescue->next);
		wr_bytes(w, entry);
		step_entry_end(&n->step, mark);
		enum err e = rescue_list_put(n->kv, n->rescue->next++, entry);

		if (!e)
			e = note_place(n, entry);
		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err end_search(struct node *n)
{
	const struct node_rescue *r = n->rescue;
	const enum err left_out = unseen_quarantine_error(r->search);
	struct state state = r->state;

	if (left_out)
		step_report(&n->step, true,
			    "cannot save the changes that this computer made while it was retired: "
			    "%s. They stay quarantined. To apply them, run on another computer: "
			    "peerfs accept DEVICE",
			    err_text(left_out));
	state.checkpoint = r->searched;
	state.base = log_base_number(n->log);
	state.new_end = r->next;
	state.new_saved = unseen_saved(r->search);
	node_checkpoint_wake(n);
	return save_state(n, &state);
}

static void give_up_search(struct node *n)
{
	content_review_places(n->content);
	set_phase(n, IDLE);
}

static enum err search(struct node *n)
{
	auto_wr found = {0};
	enum err e = unseen_step(n->rescue->search, &found);

	if (!e || e == ERR_AGAIN) {
		const enum err added = add_entries(n, wr_view(&found));

		if (!added)
			return e ? ERR_OK : end_search(n);
		e = added;
	}
	if (e == ERR_STALE) {
		set_phase(n, DRAINING);
		return ERR_OK;
	}
	n->rescue->retry_usec = n->now + RETRY_USEC;
	give_up_search(n);
	step_report(&n->step, true,
		    "cannot compare this computer's changes with a checkpoint: %s. It will be "
		    "retried. To check the store, run: peerfs fsck",
		    err_text(e));
	return e == ERR_NOMEM || e == ERR_IO ? e : ERR_OK;
}

/* Allow writes again.  The entries of the search count if the base has changed since (I2). */
static enum err end_load(struct node *n)
{
	struct state state = n->rescue->state;

	if (log_base_number(n->log) != state.base) {
		state.end = state.new_end;
		state.saved = state.new_saved;
	}
	state.checkpoint = (struct checkpoint_id){.number = 0};
	state.base = 0;
	state.new_end = state.end;
	state.new_saved = NULL;
	content_review_places(n->content);
	node_checkpoint_wake(n);
	return save_state(n, &state);
}

/* ---- the first pass: writing what is lost ---- */

static bool is_written(void *node, struct inode_id file)
{
	return node_is_written(node, file);
}

static struct salvage salvage_of(struct node *n)
{
	const struct checkpoint *base = node_base_get(n);

	return (struct salvage){n->view,
				n->log,
				&n->config.device.pub,
				n->config.device_name,
				base && base->head.purged,
				is_written,
				n};
}

/* Have a git repository repaired, because git may fail on the name of a new conflict copy. */
static enum err repair_repository(struct node *n, struct inode_id copy)
{
	struct gitdir_place git;
	struct shown file;

	if (inode_none(copy) || view_find(n->view, copy, &file) ||
	    !gitdir_locate(n->view, file.at, &git))
		return ERR_OK;
	return node_git_on_event(n, &(struct event){.kind = EV_GIT, .git.repo = git.repo});
}

enum err node_rescue_write(struct node *n, const struct rescue_entry *entry, uint64_t *copies)
{
	struct salvage salvage = salvage_of(n);
	char author[MEMBER_NAME_MAX + 1];
	struct inode_id made;
	enum err e = node_begin_write(n);

	if (e)
		return e;
	const bool is_awaited = awaited_has_entry(n->view, entry);

	if (is_awaited) { /* several devices may save it at once */
		node_device(n->tree, entry->dot.inc, author);
		salvage.device_name = author;
	}
	outbox_begin(n->outbox, &n->step);
	const struct emitter emitter = outbox_emitter(n->outbox);

	e = salvage_write(&salvage, &emitter, entry, &made);
	const enum err ended = outbox_end(n->outbox);

	*copies += !inode_none(made);
	if (e || ended)
		return e ? e : ended;
	return is_awaited ? repair_repository(n, made) : ERR_OK;
}

void node_rescue_report(struct node *n, uint64_t *copies)
{
	if (*copies)
		step_report(&n->step, true,
			    "saved %llu %s with changes that the other computers did not have. To "
			    "list those with conflict names, run: peerfs conflicts",
			    (unsigned long long)*copies, *copies == 1 ? "file" : "files");
	*copies = 0;
}

/* Deal with the entry state->written.  Returns ERR_AGAIN if this device may not write it now. */
static enum err write_next(struct node *n, struct state *state)
{
	const struct salvage salvage = salvage_of(n);
	enum salvage_fate fate = SALVAGE_SHOWN;
	struct rescue_entry entry;
	auto_wr buffer = {0};
	uint64_t number = state->written;
	enum err e = rescue_list_next(n->kv, &number, &buffer, &entry);

	if (e == ERR_NOENT || (!e && number >= state->end)) {
		state->written = state->end;
		return ERR_OK;
	}
	if (!e)
		e = salvage_judge(&salvage, &entry, &fate);
	if (!e && fate == SALVAGE_LOST)
		e = node_may_write(n) ? node_rescue_write(n, &entry, &n->rescue->copies)
				      : ERR_AGAIN;
	if (!e)
		state->written = number + 1;
	return e;
}

static enum err write_some(struct node *n)
{
	struct node_rescue *r = n->rescue;
	const size_t limit = n->step.acts->journal.len + STEP_BYTES;
	struct state state = r->state;
	enum err e = ERR_OK;

	for (uint32_t k = 0; !e && k < STEP_ENTRIES && state.written < state.end &&
			     n->step.acts->journal.len < limit;
	     k++)
		e = write_next(n, &state);
	r->needs_write_access = e == ERR_AGAIN;
	if (state.written == state.end)
		node_rescue_report(n, &r->copies);
	const enum err saved = state.written == r->state.written ? ERR_OK : save_state(n, &state);

	return e && e != ERR_AGAIN ? e : saved;
}

bool node_rescue_has_caught_up(const struct node *n)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		if (!vector_covers(log_held(n->log), spread_at(n->spread, k)->theirs))
			return false;
	return !node_net_has_backlog(n);
}

/*
 * Return true if applied bundles of this device may still be quarantined.  The limit of a
 * retirement is a number, so it also accepts the bundles that a restored store has written under
 * the same numbers, until the fork is found.  Copies would follow those bundles into quarantine.
 */
static bool may_be_on_limited_branch(struct node *n)
{
	const struct device_id *self = &n->config.device.pub;

	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);
		const struct vector *vec;

		if (!device_equal(&i->device, self) ||
		    i->applied <= vector_get(log_base_cut(n->log), i->inc) ||
		    roster_limit(n->roster, self, &i->born, i->inc) == UINT64_MAX)
			continue;
		for (uint32_t next = 0; (vec = roster_grant(n->roster, &next, false, NULL));)
			if (log_meant_is_missing(n->log, vec, i->inc))
				return true;
	}
	return false;
}

static bool is_only_member(const struct node *n)
{
	uint32_t members = 0;

	for (uint32_t k = 0; k < roster_count(n->roster); k++)
		members += roster_at(n->roster, k)->role != ROLE_NONE &&
			   !roster_at(n->roster, k)->sheet;
	return members <= 1;
}

/* Return when to conclude that no member has another branch of this device's log.  Vectors do not
 * tell branches of equal length apart, so a session must also have had time to compare them. */
static uint64_t no_other_branch_usec(const struct node *n)
{
	const struct node_rescue *r = n->rescue;

	if (!spread_count(n->spread) || !stable_all_hold_the_same(n->stable))
		return UINT64_MAX;
	return MAX(r->phase_usec, r->session_usec) + CATCH_UP_USEC;
}

static uint64_t write_usec(struct node *n)
{
	const struct node_rescue *r = n->rescue;

	if (r->state.written == r->state.end || (r->needs_write_access && !node_may_write(n)))
		return UINT64_MAX;
	if (may_be_on_limited_branch(n) && !is_only_member(n))
		return no_other_branch_usec(n);
	return node_rescue_has_caught_up(n) ? 0 : r->phase_usec + CATCH_UP_USEC;
}

/* ---- the second pass: fetching the blocks that an edit shares with its base ---- */

/* Write the end of an entry's path, as it was before the load. */
static void path_of(const struct rescue_entry *entry, char ret[PATH_SHOWN])
{
	uint8_t path[PATH_SHOWN];
	struct rescue_name part = entry->self;
	size_t at = sizeof(path);

	part.name.len = MIN(part.name.len, at - 1);
	for (uint32_t level = 0; part.name.len < at; level++) {
		at -= part.name.len + 1;
		path[at] = '/';
		memcpy(path + at + 1, part.name.at, part.name.len);
		if (!rescue_entry_dir(entry, level, &part))
			break;
	}
	(void)escape_text((struct bytes){path + at + 1, sizeof(path) - at - 1}, ret, PATH_SHOWN);
}

static enum err check_entry(struct node *n, const struct rescue_entry *entry)
{
	const struct salvage salvage = salvage_of(n);
	enum salvage_fate fate;
	struct manifest manifest;
	char path[PATH_SHOWN];

	if (entry->type != TYPE_FILE || manifest_decode(entry->content, &manifest))
		return ERR_OK;
	enum err e = salvage_judge(&salvage, entry, &fate);

	if (!e && fate != SALVAGE_ENDED)
		e = version_fetch_step(n, &n->rescue->fetch, &manifest);
	if (e != ERR_UNREACHABLE)
		return e;
	path_of(entry, path);
	step_report(&n->step, true,
		    "%s: this computer's version is incomplete: no connected computer has the "
		    "missing parts. For details, run peerfs why on the file or its conflict copy",
		    path);
	return ERR_OK;
}

static enum err check_some(struct node *n)
{
	struct node_rescue *r = n->rescue;
	struct state state = r->state;
	struct rescue_entry entry;
	auto_wr buffer = {0};
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < STEP_ENTRIES && state.checked < state.written; k++) {
		uint64_t number = state.checked;

		e = rescue_list_next(n->kv, &number, &buffer, &entry);
		if (!e && number == state.checked)
			e = check_entry(n, &entry);
		if (e && e != ERR_NOENT)
			break;
		e = ERR_OK;
		state.checked++;
		r->fetch = (struct version_fetch){0};
	}
	const enum err saved = state.checked == r->state.checked ? ERR_OK : save_state(n, &state);

	return e && e != ERR_AGAIN ? e : saved;
}

static bool has_check_work(const struct node *n)
{
	const struct node_rescue *r = n->rescue;

	if (r->state.checked == r->state.written)
		return false;
	return version_fetch_is_ready(n, &r->fetch);
}

/* ---- the schedule ---- */

static uint64_t next_due_usec(struct node *n)
{
	const struct node_rescue *r = n->rescue;
	const struct checkpoint *c = node_checkpoint_to_load(n);

	if (r->phase == IDLE && !c && r->state.checked == r->state.end)
		return UINT64_MAX;
	if (node_trust_waits(n, &node_rescue_part))
		return UINT64_MAX;
	switch (r->phase) {
	case IDLE:
		if (c)
			return has_nothing_to_lose(n, c) ? UINT64_MAX : r->retry_usec;
		return has_check_work(n) ? 0 : write_usec(n);
	case DRAINING:
		return c ? drained_usec(n) : 0;
	case SEARCHING:
		break;
	case PREPARED:
		return c && node_rescue_is_prepared(n, c) ? UINT64_MAX : 0;
	}
	return 0;
}

static enum err node_rescue_tick(struct node *n)
{
	struct node_rescue *r = n->rescue;
	const struct checkpoint *c = node_checkpoint_to_load(n);

	if (r->due_usec > n->now || next_due_usec(n) > n->now) /* the room depends on the first */
		return ERR_OK;
	if (r->phase == PREPARED)
		return end_load(n);
	if (r->phase == IDLE && c)
		return begin_drain(n);
	if (r->phase == IDLE)
		return write_usec(n) <= n->now ? write_some(n) : check_some(n);
	if (!c) {
		give_up_search(n);
		return ERR_OK;
	}
	if (r->phase == DRAINING || checkpoint_format_compare(&c->id, &r->searched) != 0)
		return begin_search(n, c);
	return search(n);
}

static size_t node_rescue_room(const struct node *n)
{
	return n->rescue->due_usec == UINT64_MAX ? 0 : NODE_RESCUE_ROOM;
}

static enum err node_rescue_end_step(struct node *n, const struct event *ev)
{
	struct node_rescue *r = n->rescue;

	if (r->phase == SEARCHING && node_trust_waits(n, &node_rescue_part))
		set_phase(n, DRAINING);
	if (ev->kind == EV_TICK && ev->tick.full &&
	    (r->phase == DRAINING || r->phase == SEARCHING)) {
		r->retry_usec = n->now + RETRY_USEC; /* the user must be able to delete files */
		give_up_search(n);
	}
	if (ev->kind == EV_UP)
		r->session_usec = n->now;
	if (ev->kind == EV_DOWN) /* the request may have failed only for that reason */
		r->fetch.awaited = (struct hash){{0}};
	r->due_usec = next_due_usec(n);
	return ERR_OK;
}

uint64_t node_rescue_deadline(const struct node *n)
{
	return n->rescue->due_usec;
}

void node_rescue_status(const struct node *n, struct rescue_status *ret)
{
	const struct node_rescue *r = n->rescue;

	*ret = (struct rescue_status){.is_read_only = r->phase != IDLE,
				      .is_stalled = r->phase == DRAINING &&
						    content_has_stalled_seal(n->content),
				      .unwritten = r->state.end - r->state.written,
				      .unchecked = r->state.end - r->state.checked,
				      .needs_write_access = r->needs_write_access};
}

static void check(struct node *n)
{
	const struct node_rescue *r = n->rescue;
	const struct state *s = &r->state;
	struct rescue_entry entry;
	auto_wr buffer = {0};
	uint64_t first = 0;

	assert(r->phase == IDLE ? !n->write.is_frozen : !node_may_write(n)); /* I1 */
	assert((r->phase == SEARCHING) == (r->search != NULL));
	assert(!r->search || (outbox_count(n->outbox) <= r->unpublished &&
			      !node_trust_waits(n, &node_rescue_part)));
	assert((r->phase == PREPARED) == (s->checkpoint.number != 0)); /* I2 */
	assert(r->phase == PREPARED ? s->end <= s->new_end : s->end == s->new_end);
	assert(s->checked <= s->written && s->written <= s->end); /* I3 */
	if (s->checked == s->new_end)
		return;
	const enum err e = rescue_list_next(n->kv, &first, &buffer, &entry);

	assert(e ? e != ERR_NOENT : first == s->checked);
}

const struct part node_rescue_part = {
	PART_STATE(rescue),
	.waits_for = DOUBT_STARTING | DOUBT_UNSETTLED | DOUBT_DRAFTS_UNCUT | DOUBT_LOADING,
	.needs_io = true,
	.init = init,
	.fini = node_rescue_fini,
	.load = node_rescue_load,
	.entries = {J_RESCUE, J_RESCUED},
	.replay = node_rescue_replay,
	.needs = node_rescue_needs,
	.end_step = node_rescue_end_step,
	.deadline = node_rescue_deadline,
	.room = node_rescue_room,
	.tick = node_rescue_tick,
	.check = check,
};
