// SPDX-License-Identifier: MIT
/*
 * node_purge.c - erase the history of files on every member
 *
 * An admin keeps a request until a checkpoint has carried it.  A member that adopts that checkpoint
 * stores its list in a row, which makes every export of the history leave the purged rows out
 * (tree/history_purge.h).  The truncation and its rebuild therefore drop them, with the bundles and
 * the tombstones.  The member then goes through these phases:
 *
 *	TRUNCATING --> FORGETTING --> COLLECTING <--> IN_USE, UNREAD
 *	    |                             `-------------------------> ERASING_FILES --> IDLE
 *	    `--on a helper--> AWAITS_MEMBERS --> LISTING -------------------^
 *
 * The phase is not stored.  Each one can be repeated, and a restart begins with the first.
 *
 * A device that loads a checkpoint cannot know the lists of all purges before it.  It gives up its
 * whole history instead, and fetches that of the members.
 *
 *	'S' 'P' 'a'	struct purge_state
 *	'S' 'P' 'r'	count u8, so many tags u16, the requested list
 *
 * A J_PURGE entry is the last byte of such a key, and the row.
 *
 * I1  No history is exported between the adoption of a purge and the writing of its row.
 * I2  A purge is reported as erased only after the owner has erased the files, which it begins
 *after the last row and block have gone.
 */
#include "replica/node_purge.h"
#include "replica/node_checkpoint.h"
#include "replica/node_collect.h"
#include "replica/node_floor.h"
#include "replica/node_impl.h"
#include "replica/node_lists.h"
#include "replica/retention/purge_plan.h"
#include "replica/tree/history_purge.h"

#define TAGS_MAX 64
#define TAG_BYTES 2
#define LIST_BYTES_MAX ((size_t)PURGE_ENTRIES_MAX * PURGE_ENTRY_BYTES)
#define ENTRY_ROOM 256 /* besides its list and tags */
#define RETRY_USEC UINT64_C(5000000)
/* A round leaves up to one unused block in 400 (block_filter.h), and the first may have begun
 * before the members had erased theirs. */
#define HELPER_ROUNDS 5

enum row { ROW_ADOPTED = 'a', ROW_REQUEST = 'r' };

struct node_purge {
	uint64_t seen, erased; /* as in struct purge_state */
	bool has_missed;
	struct wr list;
	bool is_state_changed; /* since its row was written */
	uint64_t saved_seen, saved_erased;

	struct wr request, tags;
	bool is_request_changed;

	enum purge_phase phase;
	uint64_t due_usec;
	struct rkey history_at; /* FORGETTING */
	struct working_set_cursor used_at;
	bool is_history_done;
	uint64_t ticket; /* COLLECTING: of the round, or 0 */
	uint64_t rounds, last_round; /* LISTING: of the helper */
};

struct node_purge *node_purge_new(void)
{
	struct node_purge *p = calloc(1, sizeof(*p));

	if (p)
		p->due_usec = UINT64_MAX;
	return p;
}

void node_purge_free(struct node_purge *state)
{
	if (!state)
		return;
	wr_fini(&state->list);
	wr_fini(&state->request);
	wr_fini(&state->tags);
	free(state);
}

static enum role own_role(const struct node *n)
{
	return roster_role(n->roster, &n->config.device.pub);
}

static void enter(struct node_purge *p, enum purge_phase phase)
{
	p->phase = phase;
	p->due_usec = 0;
	p->history_at.len = p->used_at.len = 0;
	p->is_history_done = false;
	p->ticket = p->last_round = 0;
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
	p->has_missed = state.has_missed;
	enter(p, p->erased < p->seen ? PURGE_TRUNCATING : PURGE_IDLE);
	return assign(&p->list, state.list);
}

static enum err read_request(struct node_purge *p, struct bytes value)
{
	struct rd r = rd_of(value);
	const struct bytes tags = rd_bytes(&r, (size_t)rd_u8(&r) * TAG_BYTES);
	const struct bytes list = rd_bytes(&r, rd_left(&r));

	if (r.bad || purge_list_check(list))
		return fail(ERR_DAMAGED);
	const enum err e = assign(&p->tags, tags);

	return e ? e : assign(&p->request, list);
}

static enum err read_row(struct node_purge *p, uint8_t row, struct bytes value)
{
	if (row == ROW_ADOPTED)
		return read_state(p, value);
	return row == ROW_REQUEST ? read_request(p, value) : fail(ERR_DAMAGED);
}

enum err node_purge_load(struct node *n)
{
	static const uint8_t rows[] = {ROW_ADOPTED, ROW_REQUEST};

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

enum err node_purge_replay(struct node *n, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);
	const uint8_t row = rd_u8(&r);
	const struct bytes value = rd_bytes(&r, rd_left(&r));
	const enum err e = read_row(n->purge, row, value);

	return e ? e : put_row(n, row, value);
}

bool node_purge_needs(struct node *n, const struct compact_entry *entry)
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
	node_checkpoint_wake(n);
	return put_row(n, row, wr_view(value));
}

static enum err save_state(struct node *n)
{
	struct node_purge *p = n->purge;
	auto_wr value = {0};

	purge_list_put_state(&value, &(struct purge_state){p->seen, p->erased, p->has_missed,
							   wr_view(&p->list)});
	p->is_state_changed = false;
	p->saved_seen = p->seen;
	p->saved_erased = p->erased;
	return save_row(n, ROW_ADOPTED, &value);
}

static enum err save_request(struct node *n)
{
	struct node_purge *p = n->purge;
	auto_wr value = {0};

	wr_u8(&value, (uint8_t)(p->tags.len / TAG_BYTES));
	wr_bytes(&value, wr_view(&p->tags));
	wr_bytes(&value, wr_view(&p->request));
	p->is_request_changed = false;
	return save_row(n, ROW_REQUEST, &value);
}

size_t node_purge_room(const struct node *n)
{
	const struct node_purge *p = n->purge;

	return (p->is_state_changed ? ENTRY_ROOM + p->list.len : 0) +
	       (p->is_request_changed ? ENTRY_ROOM + p->tags.len + p->request.len : 0);
}

/* ---- the request ---- */

bool node_purge_was_asked(const struct node *n, uint16_t tag)
{
	for (struct rd r = rd_of(wr_view(&n->purge->tags)); rd_left(&r);)
		if (rd_u16(&r) == tag)
			return true;
	return false;
}

static enum err remember_tag(struct node_purge *p, uint16_t tag)
{
	struct wr tags = {0};

	wr_u16(&tags, tag);
	wr_bytes(&tags,
		 (struct bytes){p->tags.at, MIN(p->tags.len, (size_t)(TAGS_MAX - 1) * TAG_BYTES)});
	return replace(&p->tags, &tags);
}

static enum err on_request(struct node *n, const struct purge_request *request)
{
	struct node_purge *p = n->purge;
	struct wr all = {0};

	if (own_role(n) != ROLE_ADMIN)
		return ERR_REFUSED;
	if (!request->list.len || purge_list_check(request->list))
		return ERR_MALFORMED;
	purge_list_union(&all, wr_view(&p->request), request->list);
	if (all.len > LIST_BYTES_MAX || p->list.len > LIST_BYTES_MAX) {
		wr_fini(&all);
		return ERR_TOOBIG;
	}
	enum err e = replace(&p->request, &all);

	p->is_request_changed = true;
	if (!e && !node_purge_was_asked(n, request->tag))
		e = remember_tag(p, request->tag);
	if (!e)
		e = node_checkpoint_request(n);
	return e == ERR_VERSION ? ERR_OK : e; /* it waits for an upgrade */
}

struct bytes node_purge_pending(struct node *n)
{
	return wr_view(&n->purge->request);
}

static bool must_cancel(const struct node *n)
{
	return n->purge->request.len && own_role(n) != ROLE_ADMIN;
}

static void cancel(struct node *n)
{
	struct node_purge *p = n->purge;

	step_report(&n->step, true,
		    "a purge is cancelled, because this device is no longer an admin. Run peerfs "
		    "purge on an admin.");
	wr_reset(&p->request);
	wr_reset(&p->tags);
	p->is_request_changed = true;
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
	uint64_t op, t;

	outbox_clock(n->outbox, &op, &t);
	return t;
}

/* ---- adoption ---- */

/* Return a checkpoint with a later purge than this device has seen, or NULL. */
static const struct checkpoint *find_news(const struct node *n, uint64_t seen)
{
	const struct checkpoint *c = node_checkpoint_to_load(n);

	if (!c)
		c = node_checkpoint_base(n);
	return c && c->head.purged > seen ? c : NULL;
}

bool node_purge_is_ready(const struct node *n) /* I1 */
{
	return !find_news(n, n->purge->saved_seen);
}

enum err node_purge_adopted(struct node *n, const struct checkpoint *c)
{
	if (c->head.purged > n->purge->seen)
		n->purge->due_usec = 0;
	return ERR_OK;
}

/* Read the list of a checkpoint.  Returns ERR_NOENT if it has none that can be used. */
static enum err read_list(struct node *n, const struct checkpoint *c, struct wr *to)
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
			return to->len > LIST_BYTES_MAX || purge_list_check(wr_view(to)) ? ERR_NOENT
											 : ERR_OK;
	}
	return ERR_NOENT;
}

static enum err add_list(struct node_purge *p, struct bytes list)
{
	struct wr all = {0}, rest = {0};

	purge_list_subtract(&rest, wr_view(&p->request), list);
	p->is_request_changed |= rest.len != p->request.len;
	const enum err e = replace(&p->request, &rest);

	if (e)
		return e;
	purge_list_union(&all, wr_view(&p->list), list);
	return replace(&p->list, &all);
}

static enum err take_news(struct node *n, const struct checkpoint *c)
{
	struct node_purge *p = n->purge;
	const bool is_known = c == node_checkpoint_base(n) && c->head.purged == c->id.number &&
			      p->list.len <= LIST_BYTES_MAX;
	auto_wr list = {0};
	enum err e = is_known && own_role(n) != ROLE_HELPER ? read_list(n, c, &list) : ERR_NOENT;

	if (!e)
		e = add_list(p, wr_view(&list));
	if (e && e != ERR_NOENT)
		return e;
	p->seen = c->head.purged;
	p->is_state_changed = true;
	if (vector_covers(NULL, log_held(n->log)) && !n->pieces && p->phase == PURGE_IDLE) {
		p->erased = p->seen; /* it has just joined */
		return ERR_OK;
	}
	p->has_missed |= e == ERR_NOENT;
	enter(p, PURGE_TRUNCATING);
	return ERR_OK;
}

uint64_t node_purge_floor_wanted(const struct node *n)
{
	return n->purge->erased < n->purge->saved_seen ? n->purge->saved_seen : 0;
}

/* ---- erasing ---- */

static bool is_truncated(const struct node *n)
{
	return node_floor_number(n) >= n->purge->seen && !node_floor_is_busy(n) && !n->unsettled &&
	       !node_checkpoint_is_behind(n) && !generations_is_claimed(n->generations) &&
	       !generations_has_garbage(n->generations);
}

static void end_truncation(struct node *n)
{
	struct node_purge *p = n->purge;

	p->is_state_changed |= p->has_missed;
	p->has_missed = false; /* the history that it has now is that of the members */
	enter(p, own_role(n) == ROLE_HELPER ? PURGE_AWAITS_MEMBERS : PURGE_FORGETTING);
}

/* A new index may have found purged rows in journal entries that were not compacted yet. */
static enum err forget_rows(struct node *n)
{
	struct node_purge *p = n->purge;
	const enum err e = p->is_history_done
				   ? working_set_forget_names(n->keep.working_set, &p->used_at)
				   : history_purge_rows(n->view, wr_view(&p->list), &p->history_at);

	p->due_usec = 0;
	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (p->is_history_done)
		enter(p, PURGE_COLLECTING);
	else
		p->is_history_done = true;
	return ERR_OK;
}

/* An open file keeps the blocks of its version.  That of a deleted file may also be inline. */
static bool is_in_use(struct node *n, bool has_open_blocks)
{
	const struct bytes list = wr_view(&n->purge->list);

	for (size_t k = 0; k < purge_list_count(list); k++) {
		const struct purge_entry entry = purge_list_at(list, k);
		struct shown shown;

		if (content_busy(n->content, entry.inode) &&
		    (has_open_blocks || view_find(n->view, entry.inode, &shown) == ERR_NOENT))
			return true;
	}
	return false;
}

static void retry_later(struct node *n, enum purge_phase phase)
{
	enter(n->purge, phase);
	n->purge->due_usec = n->step.now + RETRY_USEC;
}

static void begin_collection(struct node *n)
{
	struct event ev = {.kind = EV_COLLECT, .collect.request.older_than_ms = -1};

	if (node_collect_is_busy(n) || node_collect_on_event(n, &ev))
		n->purge->due_usec = n->step.now + RETRY_USEC / 50;
	else
		n->purge->ticket = ev.collect.ticket;
}

/* Call this in the step in which the round ends, while the collector still has its answer. */
static void end_collection(struct node *n)
{
	struct collect_report report;

	node_collect_answer(n, &report);
	if (report.skipped)
		retry_later(n, PURGE_COLLECTING);
	else if (is_in_use(n, report.last.bytes[COLLECT_OPEN] > 0))
		retry_later(n, PURGE_IN_USE);
	else if (report.last.bytes[COLLECT_UNREAD])
		retry_later(n, PURGE_UNREAD);
	else
		enter(n->purge, PURGE_ERASING_FILES);
}

static bool have_members_erased(struct node *n)
{
	struct checkpoint_member m;

	for (uint32_t cursor = 0; node_checkpoint_next_member(n, &cursor, &m);)
		if (m.erased < n->purge->seen && roster_role(n->roster, &m.device) != ROLE_HELPER)
			return false;
	return true;
}

static uint64_t helper_rounds(const struct node *n)
{
	struct node_lists_report report;

	node_lists_report(n, &report);
	return report.rounds;
}

static enum err next_helper_round(struct node *n)
{
	struct node_purge *p = n->purge;

	p->rounds = helper_rounds(n);
	if (!p->last_round)
		p->last_round = p->rounds + HELPER_ROUNDS;
	if (n->pieces && p->rounds < p->last_round)
		return node_lists_on_collect(n, &(struct event){.kind = EV_COLLECT_HELPERS});
	enter(p, PURGE_ERASING_FILES);
	return ERR_OK;
}

static enum err advance(struct node *n)
{
	struct node_purge *p = n->purge;

	p->due_usec = UINT64_MAX;
	switch (p->phase) {
	case PURGE_TRUNCATING:
		if (is_truncated(n))
			end_truncation(n);
		break;
	case PURGE_FORGETTING:
		return forget_rows(n);
	case PURGE_IN_USE:
	case PURGE_UNREAD:
	case PURGE_COLLECTING:
		if (!p->ticket)
			begin_collection(n);
		break;
	case PURGE_AWAITS_MEMBERS:
		if (have_members_erased(n))
			enter(p, PURGE_LISTING);
		break;
	case PURGE_LISTING:
		return next_helper_round(n);
	case PURGE_IDLE:
	case PURGE_ERASING_FILES:
		break;
	}
	return ERR_OK;
}

uint64_t node_purge_files_due(const struct node *n)
{
	return n->purge->phase == PURGE_ERASING_FILES ? n->purge->seen : 0;
}

enum err node_purge_on_event(struct node *n, struct event *ev)
{
	struct node_purge *p = n->purge;

	if (ev->purge->what == PURGE_ASK)
		return on_request(n, ev->purge);
	if (!ev->purge->number || ev->purge->number != node_purge_files_due(n)) /* I2 */
		return ERR_OK;
	p->erased = p->seen;
	p->is_state_changed = true;
	wr_fini(&p->list);
	enter(p, PURGE_IDLE);
	return ERR_OK;
}

uint64_t node_purge_erased(const struct node *n)
{
	return n->purge->saved_erased;
}

/* ---- the schedule ---- */

/* Only changes from before the tick are saved in it, because node_purge_room() has counted those.
 */
enum err node_purge_tick(struct node *n)
{
	struct node_purge *p = n->purge;
	enum err e = p->is_state_changed ? save_state(n) : ERR_OK;

	if (!e && p->is_request_changed)
		e = save_request(n);
	if (e)
		return e;
	const struct checkpoint *news = find_news(n, p->seen);

	if (news)
		return take_news(n, news);
	if (must_cancel(n))
		cancel(n);
	return p->due_usec > n->step.now ? ERR_OK : advance(n);
}

enum err node_purge_end_step(struct node *n, const struct event *ev)
{
	struct node_purge *p = n->purge;

	/* A rebuild copies rows while it runs, and ends a round of the collector. */
	if (n->unsettled && p->phase > PURGE_TRUNCATING && p->phase < PURGE_AWAITS_MEMBERS)
		enter(p, PURGE_TRUNCATING);
	if (p->ticket && node_collect_done(n, p->ticket))
		end_collection(n);
	if ((p->phase == PURGE_TRUNCATING && is_truncated(n)) ||
	    (p->phase == PURGE_AWAITS_MEMBERS && ev->kind != EV_TICK) ||
	    (p->phase == PURGE_LISTING && (helper_rounds(n) != p->rounds || !n->pieces)))
		p->due_usec = 0;
	return ERR_OK;
}

uint64_t node_purge_deadline(const struct node *n)
{
	const struct node_purge *p = n->purge;

	if (p->is_state_changed || p->is_request_changed || must_cancel(n) || find_news(n, p->seen))
		return 0;
	return p->due_usec;
}

void node_purge_status(const struct node *n, struct purge_status *ret)
{
	const struct node_purge *p = n->purge;
	const struct checkpoint *news = find_news(n, p->seen);

	*ret = (struct purge_status){.phase = news ? PURGE_TRUNCATING : p->phase,
				     .is_requested = p->request.len > 0,
				     .is_saved = !p->is_request_changed,
				     .number = news ? news->head.purged : p->seen};
}
