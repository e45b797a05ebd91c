// SPDX-License-Identifier: MIT
/*
 * node_purge.c - the purges that this device has requested, or has yet to complete
 *
 * node_purge_run.c does the work, and has the design.  The state is in four rows:
 *
 *	'S' 'P' 'a'	struct purge_state
 *	'S' 'P' 'd'	a list of the inodes that were deleted when this device requested their
 *			purge; versions_t is the timestamp of the request
 *	'S' 'P' 'r'	length u8 of the tags, tags (u16, and a time i64), the requested list
 *	'S' 'P' 'w'	the ledger of purge_wait.c
 *
 * A J_PURGE entry is the last byte of such a key, and the row.  A tag is too short to confirm a
 * guess of a purged name, and therefore too short to identify a file.
 *
 * I1  No history is exported between the adoption of a purge and the writing of its row.
 * I2  A request ends only when the base has its list, because a proposal may never be adopted.
 * I3  A purge is under way exactly while the last one is not erased.  Only then is there a list.
 * I4  The row has the saved state, and any difference from that is due to be written.
 */
#include "replica/parts/floor/node_purge.h"
#include "replica/checkpoint/checkpoints.h"
#include "replica/parts/core/core.h"
#include "replica/retention/purge_plan.h"

#define TAGS_MAX 50
#define TAG_BYTES 10
#define LENGTH_UNIT 2 /* bytes */
#define ENTRY_ROOM 256 /* besides its list and tags */

struct node_purge {
	uint64_t seen, erased; /* as in struct purge_state */
	bool has_missed;
	struct wr list;
	bool is_state_changed; /* since its row was written */
	uint64_t saved_seen, saved_erased;
	bool saved_missed;
	uint64_t announced; /* the last purge of the base */

	struct wr request, tags;
	bool is_request_changed;
	struct wr deleted; /* see node_purge_was_deleted() */
	bool is_deleted_changed; /* implies is_request_changed */
	bool is_carried; /* the checkpoint whose list was taken before a load has become the base */
	struct wr ledger;
	bool is_ledger_changed;

	enum purge_phase phase;
	uint64_t attempt; /* how often PURGE_TRUNCATING has been entered */
};

enum row { ROW_ADOPTED = 'a', ROW_DELETED = 'd', ROW_REQUEST = 'r', ROW_LEDGER = 'w' };

static void node_purge_fini(struct node *n)
{
	struct node_purge *state = n->purge;

	wr_fini(&state->list);
	wr_fini(&state->request);
	wr_fini(&state->tags);
	wr_fini(&state->deleted);
	wr_fini(&state->ledger);
}

void node_purge_enter(struct node_purge *p, enum purge_phase phase)
{
	p->attempt += phase == PURGE_TRUNCATING;
	p->phase = phase;
}

/* Replace a buffer by another one, which is taken. */
static enum err replace(struct wr *buffer, struct wr *take)
{
	if (take->bad) {
		wr_fini(take);
		return fail(ERR_NOMEM);
	}
	wr_fini(buffer);
	*buffer = *take;
	return ERR_OK;
}

static enum err assign(struct wr *buffer, struct bytes bytes)
{
	struct wr copy = {0};

	wr_bytes(&copy, bytes);
	return replace(buffer, &copy);
}

/* ---- rows and entries ---- */

static enum err get_row(struct node *n, uint8_t row, struct bytes *ret)
{
	const uint8_t key[] = {TABLE_STATE, STATE_PURGE, row};

	return kv_get(n->kv, BYTES_OF(key), ret);
}

static enum err put_row(struct node *n, uint8_t row, struct bytes value)
{
	const uint8_t key[] = {TABLE_STATE, STATE_PURGE, row};

	return kv_put(n->kv, BYTES_OF(key), value);
}

static enum err read_state(struct node_purge *p, struct bytes value)
{
	struct purge_state state;

	if (purge_list_get_state(value, &state))
		return fail(ERR_DAMAGED);
	p->seen = p->saved_seen = state.seen;
	p->erased = p->saved_erased = state.erased;
	p->has_missed = p->saved_missed = state.has_missed;
	node_purge_enter(p, p->erased < p->seen ? PURGE_TRUNCATING : PURGE_IDLE);
	return assign(&p->list, state.list);
}

static enum err read_request(struct node_purge *p, struct bytes value)
{
	struct rd r = rd_of(value);
	const struct bytes tags = rd_bytes(&r, (size_t)rd_u8(&r) * LENGTH_UNIT);
	const struct bytes list = rd_bytes(&r, rd_left(&r));

	if (r.bad || purge_list_check(list))
		return fail(ERR_DAMAGED);
	p->is_carried = false; /* this request may be newer than the base */
	const enum err e =
		assign(&p->tags, (struct bytes){tags.at, tags.len - tags.len % TAG_BYTES});

	return e ? e : assign(&p->request, list);
}

static enum err read_row(struct node_purge *p, uint8_t row, struct bytes value)
{
	if (row == ROW_ADOPTED)
		return read_state(p, value);
	if (row == ROW_LEDGER)
		return purge_list_check(value) ? fail(ERR_DAMAGED) : assign(&p->ledger, value);
	if (row == ROW_DELETED)
		return purge_list_check(value) ? fail(ERR_DAMAGED) : assign(&p->deleted, value);
	return row == ROW_REQUEST ? read_request(p, value) : fail(ERR_DAMAGED);
}

static enum err node_purge_load(struct node *n)
{
	static const uint8_t rows[] = {ROW_ADOPTED, ROW_DELETED, ROW_REQUEST, ROW_LEDGER};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct bytes value;
		enum err e = get_row(n, rows[k], &value);

		if (!e)
			e = read_row(n->purge, rows[k], value);
		if (e && e != ERR_NOENT)
			return e;
	}
	return ERR_OK;
}

static enum err node_purge_replay(struct node *n, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);
	const uint8_t row = rd_u8(&r);
	const struct bytes value = rd_bytes(&r, rd_left(&r));
	const enum err e = read_row(n->purge, row, value);

	return e ? e : put_row(n, row, value);
}

static bool node_purge_needs(struct node *n, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);
	struct bytes value;

	return get_row(n, rd_u8(&r), &value) || bytes_equal(value, rd_bytes(&r, rd_left(&r)));
}

static enum err save_row(struct node *n, uint8_t row, const struct wr *value)
{
	size_t mark;

	if (value->bad)
		return fail(ERR_NOMEM);
	struct wr *w = step_entry(&n->step, J_PURGE, &mark);

	wr_u8(w, row);
	wr_bytes(w, wr_view(value));
	step_entry_end(&n->step, mark);
	return put_row(n, row, wr_view(value));
}

/* Write the row of struct purge_state, and its journal entry. */
static enum err node_purge_save_state(struct node *n)
{
	struct node_purge *p = n->purge;
	auto_wr value = {0};

	purge_list_put_state(&value, &(struct purge_state){p->seen, p->erased, p->has_missed,
							   wr_view(&p->list)});
	p->is_state_changed = false;
	p->saved_seen = p->seen;
	p->saved_erased = p->erased;
	p->saved_missed = p->has_missed;
	return save_row(n, ROW_ADOPTED, &value);
}

static enum err save_request(struct node *n)
{
	struct node_purge *p = n->purge;
	auto_wr value = {0};

	wr_u8(&value, (uint8_t)(p->tags.len / LENGTH_UNIT));
	wr_bytes(&value, wr_view(&p->tags));
	wr_bytes(&value, wr_view(&p->request));
	p->is_request_changed = false;
	return save_row(n, ROW_REQUEST, &value);
}

static enum err save_deleted(struct node *n)
{
	n->purge->is_deleted_changed = false;
	return save_row(n, ROW_DELETED, &n->purge->deleted);
}

enum err node_purge_save(struct node *n)
{
	enum err e = n->purge->is_state_changed ? node_purge_save_state(n) : ERR_OK;

	if (!e && n->purge->is_request_changed)
		e = save_request(n);
	if (!e && n->purge->is_ledger_changed) {
		n->purge->is_ledger_changed = false;
		e = save_row(n, ROW_LEDGER, &n->purge->ledger);
	}
	return e || !n->purge->is_deleted_changed ? e : save_deleted(n);
}

static size_t node_purge_room(const struct node *n)
{
	const struct node_purge *p = n->purge;

	return (p->is_state_changed ? ENTRY_ROOM + p->list.len : 0) +
	       (p->is_request_changed ? ENTRY_ROOM + p->tags.len + p->request.len : 0) +
	       (p->is_ledger_changed ? ENTRY_ROOM + p->ledger.len : 0) +
	       (p->is_deleted_changed ? ENTRY_ROOM + p->deleted.len : 0);
}

struct bytes node_purge_ledger(const struct node *n)
{
	return wr_view(&n->purge->ledger);
}

enum err node_purge_set_ledger(struct node_purge *p, struct wr *take)
{
	p->is_ledger_changed |= !bytes_equal(wr_view(&p->ledger), wr_view(take));
	return replace(&p->ledger, take);
}

/* ---- the request ---- */

bool node_purge_was_asked(const struct node *n, uint16_t tag, int64_t since_ms)
{
	for (struct rd r = rd_of(wr_view(&n->purge->tags)); rd_left(&r);) {
		const uint16_t found = rd_u16(&r);

		if ((int64_t)rd_u64(&r) >= since_ms && found == tag)
			return true;
	}
	return false;
}

static enum err remember_tag(struct node_purge *p, uint16_t tag, int64_t now_ms)
{
	struct wr tags = {0};

	wr_u16(&tags, tag);
	wr_u64(&tags, (uint64_t)now_ms);
	wr_bytes(&tags,
		 (struct bytes){p->tags.at, MIN(p->tags.len, (size_t)(TAGS_MAX - 1) * TAG_BYTES)});
	return replace(&p->tags, &tags);
}

bool node_purge_was_deleted(const struct node *n, struct inode_id inode, uint64_t removed_t)
{
	struct purge_entry entry;

	return purge_list_find(wr_view(&n->purge->deleted), inode, &entry) &&
	       removed_t <= entry.versions_t;
}

/* Remember the deleted inodes of a list.  If there is no room, forget those of earlier requests. */
static enum err remember_deleted(struct node_purge *p, struct bytes list, uint64_t now_t)
{
	auto_wr added = {0};
	struct wr all = {0};

	for (size_t k = 0; k < purge_list_count(list); k++) {
		const struct purge_entry entry = purge_list_at(list, k);

		if (entry.versions_t == PURGE_DELETED)
			purge_list_put(&added, &(struct purge_entry){entry.inode, now_t, 0});
	}
	if (added.bad)
		return fail(ERR_NOMEM);
	if (!added.len)
		return ERR_OK;
	const bool has_room = p->deleted.len + added.len <= PURGE_LIST_BYTES_MAX;

	purge_list_union(&all, has_room ? wr_view(&p->deleted) : bytes_text(""), wr_view(&added));
	p->is_deleted_changed = true;
	return replace(&p->deleted, &all);
}

enum err node_purge_add_request(struct node_purge *p, const struct purge_request *request,
				int64_t now_ms, uint64_t now_t)
{
	struct wr all = {0};

	if (!request->list.len || purge_list_check(request->list))
		return ERR_MALFORMED;
	purge_list_union(&all, wr_view(&p->request), request->list);
	if (all.len > PURGE_LIST_BYTES_MAX || p->list.len > PURGE_LIST_BYTES_MAX) {
		wr_fini(&all);
		return ERR_TOOBIG;
	}
	enum err e = replace(&p->request, &all);

	p->is_request_changed = true;
	if (!e)
		e = remember_deleted(p, request->list, now_t);
	return e ? e : remember_tag(p, request->tag, now_ms);
}

struct bytes node_purge_pending(struct node *n)
{
	return wr_view(&n->purge->request);
}

void node_purge_put_lists(const struct node *n, struct wr *to)
{
	purge_list_union(to, wr_view(&n->purge->request), wr_view(&n->purge->list));
}

enum err node_purge_plan(struct node *n, struct purge_plan *plan)
{
	return purge_plan_work(plan, n->view, n->kv);
}

uint64_t node_purge_now(const struct node *n)
{
	return core_timestamp(n);
}

/* ---- adoption ---- */

enum err node_purge_read_list(struct node *n, const struct checkpoint *c, struct wr *to)
{
	for (uint32_t index = 0; index < c->stored; index++) {
		enum checkpoint_part_kind kind = PART_LOGS;

		wr_reset(to);
		const enum err e = checkpoints_open(n->checkpoints, c, index, &kind, to);

		if (e == ERR_NOMEM || e == ERR_IO)
			return e;
		if (e || kind > PART_PURGE)
			break;
		if (kind == PART_PURGE)
			return to->len > PURGE_LIST_BYTES_MAX || purge_list_check(wr_view(to))
				       ? ERR_NOENT
				       : ERR_OK;
	}
	return ERR_NOENT;
}

bool node_purge_is_ready(const struct node *n) /* I1 */
{
	return n->purge->announced <= n->purge->saved_seen;
}

bool node_purge_drops_history(const struct node *n)
{
	return n->purge->saved_missed;
}

bool node_purge_is_collecting(const struct node *n)
{
	struct purge_status status;

	node_purge_status(n, &status);
	return status.phase != PURGE_IDLE && status.phase != PURGE_ERASING_FILES;
}

enum err node_purge_adopted(struct node *n, const struct checkpoint *c)
{
	n->purge->announced = c->head.purged;
	n->purge->is_carried = c->head.purged == c->id.number && n->purge->seen == c->id.number;
	return ERR_OK;
}

enum err node_purge_add_list(struct node_purge *p, struct bytes list, bool is_base)
{
	struct wr all = {0}, rest = {0};

	purge_list_subtract(&rest, wr_view(&p->request), is_base ? list : bytes_text("")); /* I2 */
	p->is_state_changed = true;
	p->is_request_changed |= rest.len != p->request.len;
	const enum err e = replace(&p->request, &rest);

	if (e)
		return e;
	purge_list_union(&all, wr_view(&p->list), list);
	return replace(&p->list, &all);
}

uint64_t node_purge_floor_wanted(const struct node *n)
{
	return n->purge->erased < n->purge->saved_seen ? n->purge->saved_seen : 0;
}

uint64_t node_purge_files_due(const struct node *n)
{
	return n->purge->phase == PURGE_ERASING_FILES ? n->purge->attempt : 0;
}

uint64_t node_purge_erased(const struct node *n)
{
	return n->purge->saved_erased;
}

void node_purge_status(const struct node *n, struct purge_status *ret)
{
	const struct node_purge *p = n->purge;
	const bool has_news = p->announced > p->seen;

	*ret = (struct purge_status){.phase = has_news ? PURGE_TRUNCATING : p->phase,
				     .is_requested = p->request.len > 0,
				     .is_saved = !p->is_request_changed && !p->is_ledger_changed,
				     .number = MAX(p->announced, p->seen)};
}

/* ---- transitions, which node_purge_run.c decides on ---- */

struct purge_progress node_purge_progress(const struct node *n)
{
	const struct node_purge *p = n->purge;

	return (struct purge_progress){.phase = p->phase,
				       .seen = p->seen,
				       .erased = p->erased,
				       .list = wr_view(&p->list),
				       .has_missed = p->has_missed,
				       .has_request = p->request.len > 0,
				       .is_carried = p->is_carried,
				       .is_unsaved = p->is_state_changed || p->is_request_changed ||
						     p->is_ledger_changed};
}

void node_purge_announce(struct node_purge *p, uint64_t number)
{
	p->announced = number;
}

void node_purge_see(struct node_purge *p, uint64_t number, bool is_missed)
{
	p->seen = number;
	p->has_missed |= is_missed;
	p->is_state_changed = true;
}

void node_purge_end_missed(struct node_purge *p)
{
	p->has_missed = false;
	p->is_state_changed = true;
}

void node_purge_end_carried(struct node_purge *p)
{
	p->is_carried = false;
}

void node_purge_complete(struct node_purge *p)
{
	p->erased = p->seen;
	p->is_state_changed = true;
	wr_fini(&p->list);
}

enum err node_purge_reopen(struct node *n)
{
	n->purge->erased = n->purge->seen - 1;
	return node_purge_save_state(n);
}

void node_purge_cancel_request(struct node_purge *p)
{
	wr_reset(&p->request);
	wr_reset(&p->tags);
	p->is_request_changed = true;
}

static void check(struct node *n)
{
	const struct node_purge *p = n->purge;
	struct purge_state row = {0};
	struct bytes value;

	assert(p->erased <= p->seen && (p->phase == PURGE_IDLE) == (p->erased == p->seen)); /* I3 */
	assert(p->phase != PURGE_IDLE || (!p->list.len && !p->has_missed));
	if (!get_row(n, ROW_ADOPTED, &value) && !purge_list_get_state(value, &row)) /* I4 */
		assert(row.seen == p->saved_seen && row.erased == p->saved_erased);
	assert(p->is_state_changed || (p->seen == p->saved_seen && p->erased == p->saved_erased &&
				       p->has_missed == p->saved_missed));
	assert(!p->is_deleted_changed || p->is_request_changed);
}

const struct part node_purge_part = {
	PART_STATE(purge),         .needs_io = true,        .fini = node_purge_fini,
	.load = node_purge_load,   .entries = {J_PURGE},    .replay = node_purge_replay,
	.needs = node_purge_needs, .room = node_purge_room, .check = check,
};
