// SPDX-License-Identifier: MIT
/*
 * node_lists.c - garbage collection on helpers, as both sides take part in it
 *
 * On a helper, this file passes events to transfer/prune.c.  On a writer or admin, it makes the
 * lists that helpers request, one at a time:
 *
 *	IDLE --> MARKING --> FETCHING --> ADDING_STORED --> send, and rest
 *
 * MARKING has the collector enumerate the blocks of every live version.  FETCHING gets the
 * manifest nodes that it could not read, if the helper insists on them, and adds their children.
 * ADDING_STORED adds every block that is stored here, because a new version may reuse one without
 * offering it again.
 *
 * I1  A request waits until this device holds the helper's bundles and has its membership records.
 *     After loading a checkpoint, it also waits for the history.
 * I2  The stored blocks are added only after all queued manifest nodes have been dealt with.
 */
#include "replica/parts/gc/node_lists.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/retention/history_gap.h"

#define PRUNE_WAITS_FOR DOUBT_UNSETTLED /* a helper never fetches history */
#define REQUESTS_MAX 16 /* more helpers are served when they ask again */
#define STORED_BLOCKS 2048 /* added in one step */
#define FAILED_REST_USEC (60 * SECOND_USEC) /* after a listing that was given up */
#define PAGES_WAIT_USEC (10 * SECOND_USEC) /* for the first collection after the start */
#define NODES_MAX (1u << 20) /* fetched for one list */
#define NODES_IN_FLIGHT 256
#define NODES_PER_STEP 32
#define REST_FACTOR 4 /* times as long as the last list took, before the next one */
#define REST_MAX_USEC (3600 * SECOND_USEC)
#define STEP_MAX_USEC                                                                              \
	(SECOND_USEC / 10) /* a longer time between two steps was not spent working                \
			    */

enum phase { IDLE, MARKING, FETCHING, ADDING_STORED };

struct request {
	uint64_t session, salt;
	uint8_t order;
	bool thorough;
	struct hash membership;
	struct vector *held; /* owned */
};
struct node_lists {
	struct node *node;
	struct prune prune;
	bool is_helper; /* at the end of the last step */
	struct request requests[REQUESTS_MAX]; /* the oldest first */
	uint32_t count;
	bool has_ready; /* one of them may be served (I1) */
	struct hash membership;
	bool knows_membership;
	uint64_t spent_usec, counted_usec; /* the work for this list, up to that time */
	uint64_t rest_usec; /* the time at which the next list may begin */
	uint64_t pages_usec; /* until which pages wait; 0: no helper has connected yet */
	uint64_t unshared_usec; /* the same for node_collect_has_unshared(); 0: they do not wait */
	bool pages_wait; /* helpers are not offered the stored blocks: garbage may be among them */

	enum phase phase;
	struct request current; /* without its vector */
	struct block_filter filter;
	/* The manifest nodes to fetch.  The first `requested` are wanted, the first `read` done. */
	struct missing *nodes;
	uint32_t nodes_count, nodes_capacity, requested, read;
	struct map *queued; /* the set of their ids */
	struct wr unread; /* ids of those that did not arrive */
	bool more_unread; /* other nodes were not read either */
	struct hash added; /* the last stored block that is in the filter */
};

static bool init(struct node *n)
{
	struct node_lists *l = n->lists;

	l->node = n;
	l->prune.c = (struct prune_config){
		.kv = n->kv, .log = n->log, .roster = n->roster, .spread = n->spread};
	n->mirror.prune = &l->prune;
	return true;
}

static void end_list(struct node_lists *l)
{
	block_filter_fini(&l->filter);
	wr_fini(&l->unread);
	l->unread = (struct wr){0};
	free(l->nodes);
	l->nodes = NULL;
	l->nodes_count = l->nodes_capacity = l->requested = l->read = 0;
	map_free(l->queued);
	l->queued = NULL;
	l->more_unread = false;
	l->phase = IDLE;
}

static void node_lists_fini(struct node *n)
{
	struct node_lists *l = n->lists;

	for (uint32_t k = 0; k < l->count; k++)
		vector_unref(l->requests[k].held);
	end_list(l);
	prune_fini(&l->prune);
}

static bool is_helper(const struct node *n)
{
	return mirror_is_helper(&n->mirror);
}

/* ---- requests ---- */

static void remove_request(struct node_lists *l, uint32_t k)
{
	vector_unref(l->requests[k].held);
	l->count--;
	memmove(&l->requests[k], &l->requests[k + 1], (l->count - k) * sizeof(l->requests[0]));
}

static enum err take_request(struct node_lists *l, const struct peer *from,
			     const struct wire_list_ask *ask)
{
	struct request r = {.session = from->session,
			    .salt = ask->salt,
			    .order = ask->order,
			    .thorough = ask->thorough,
			    .membership = ask->membership};
	struct rd held = rd_of(ask->held);

	for (uint32_t k = l->count; k-- > 0;)
		if (l->requests[k].session == from->session)
			remove_request(l, k);
	if (l->count == REQUESTS_MAX)
		return ERR_OK;
	const enum err e = vector_decode(&held, &r.held);
	if (!e)
		l->requests[l->count++] = r;
	return e;
}

/* Return the session's peer if it is a helper that may still be sent messages. */
static const struct peer *helper_at(struct node *n, uint64_t session)
{
	const struct peer *p = spread_find(n->spread, session);

	return p && !p->joining && roster_role(n->roster, &p->device) == ROLE_HELPER ? p : NULL;
}

static bool is_ready(struct node_lists *l, const struct request *r) /* I1 */
{
	struct node *n = l->node;

	if (!l->knows_membership)
		prune_membership(n->roster, &l->membership);
	l->knows_membership = true;
	if (!node_roster_has_keys(n) || !helper_at(n, r->session) ||
	    memcmp(&r->membership, &l->membership, sizeof(r->membership)) != 0 ||
	    node_trust_waits(n, &node_lists_part))
		return false;
	struct vector *told = log_told(n->log);
	/* A member that has left cannot list the blocks of its last bundles. */
	const bool ready = vector_covers(told, r->held) && !stable_awaits_former_members(n->stable);

	vector_unref(told);
	return ready;
}

/* Return the position of the first request that may be served, or their count. */
static uint32_t first_ready(struct node_lists *l)
{
	uint32_t k = 0;

	while (k < l->count && !is_ready(l, &l->requests[k]))
		k++;
	return k;
}

/* ---- making a list ---- */

static void on_block(void *lists, const struct hash *block)
{
	struct node_lists *l = lists;

	block_filter_add(&l->filter, block);
}

static void on_unread(void *lists, const struct missing *node)
{
	struct node_lists *l = lists;
	const struct bytes id = BYTES_OF(node->name.b);
	struct bytes value;

	block_filter_add(&l->filter, &node->name);
	if (map_get(l->queued, id, &value))
		return;
	struct missing *nodes = NULL;

	if (l->current.thorough && l->nodes_count < NODES_MAX)
		nodes = room_for_one(l->nodes, l->nodes_count, &l->nodes_capacity, sizeof(*nodes));
	l->nodes = nodes ? nodes : l->nodes;
	if (!nodes || map_put(l->queued, id, (struct bytes){id.at, 0})) {
		l->more_unread = true;
		return;
	}
	nodes[l->nodes_count++] =
		(struct missing){.name = node->name, .kind = SEAL_NODE, .stored = node->stored};
}

static void give_up(struct node_lists *l)
{
	end_list(l);
	l->rest_usec = l->node->now + FAILED_REST_USEC;
}

static void on_marked(void *lists, bool complete)
{
	struct node_lists *l = lists;

	l->phase = FETCHING;
	if (!complete)
		give_up(l);
}

static enum err begin_list(struct node_lists *l)
{
	const struct collect_listener listener = {
		.arg = l, .block = on_block, .unread = on_unread, .done = on_marked};
	const uint32_t k = first_ready(l);

	if (k == l->count)
		return ERR_OK;
	l->current = l->requests[k];
	l->current.held = NULL;
	l->spent_usec = 0;
	l->counted_usec = l->node->now;
	l->added = (struct hash){{0}};
	l->phase = MARKING;
	l->queued = map_new();
	if (!l->queued)
		return fail(ERR_NOMEM);
	const enum err e = block_filter_reset(&l->filter, l->current.salt, l->current.order);
	return e ? e : node_collect_list(l->node, &listener);
}

/* Get a node's plaintext.  On a full cache, it is only in the stream buffer.  ERR_NOENT, ERR_IO. */
static enum err get_node(const struct node_lists *l, const struct hash *node, struct bytes *ret)
{
	struct step_key key;

	step_key_init(&key, TABLE_NODE);
	step_key_raw(&key, node->b, HASH_LEN);
	return kv_get(streambuf_index(fetch_stream(l->node->fetch)), step_key_view(&key), ret);
}

/* Add the children of a node that is no longer being fetched, or else name it as unread. */
static enum err read_node(struct node_lists *l, struct hash node, struct entry *children)
{
	struct bytes plain;
	uint32_t count = 0;
	uint8_t depth;
	enum err e = get_node(l, &node, &plain);

	if (e == ERR_NOENT) {
		if (l->unread.len < (size_t)WIRE_UNREAD_MAX * HASH_LEN)
			wr_raw(&l->unread, node.b, HASH_LEN);
		else
			l->more_unread = true;
		return l->unread.bad ? fail(ERR_NOMEM) : ERR_OK;
	}
	if (!e)
		e = node_decode(plain, &depth, children, &count);
	for (const struct entry *c = children; !e && c < children + count; c++) {
		if (c->kind == ENTRY_NODE)
			on_unread(l, &(struct missing){.name = c->name, .stored = c->stored});
		else if (c->kind == ENTRY_CHUNK)
			block_filter_add(&l->filter, &c->name);
	}
	return e;
}

static bool awaits_node(const struct node_lists *l)
{
	return l->read < l->requested && fetch_is_wanted(l->node->fetch, &l->nodes[l->read].name);
}

static enum err fetch_nodes(struct node_lists *l)
{
	struct entry *children = calloc(MANIFEST_NODE_MAX, sizeof(*children));
	enum err e = children ? ERR_OK : fail(ERR_NOMEM);

	for (uint32_t k = 0; !e && k < NODES_PER_STEP && l->read < l->requested && !awaits_node(l);
	     k++)
		e = read_node(l, l->nodes[l->read++].name, children);
	free(children);
	while (!e && l->requested < MIN(l->nodes_count, l->read + NODES_IN_FLIGHT)) {
		const struct missing *node = &l->nodes[l->requested++];
		struct bytes plain;

		if (get_node(l, &node->name, &plain)) /* after a failure, it counts as unread */
			(void)!fetch_want(l->node->fetch, node, FETCH_AHEAD,
					  (struct waiter){.kind = WAITER_NONE});
	}
	if (l->read == l->nodes_count)
		l->phase = ADDING_STORED;
	return e;
}

/* Waiting for the network, or for a suspended machine, earns no rest. */
static void count_work(struct node_lists *l)
{
	l->spent_usec += MIN(l->node->now - l->counted_usec, STEP_MAX_USEC);
	l->counted_usec = l->node->now;
}

static enum err send_list(struct node_lists *l)
{
	struct node *n = l->node;
	const struct wire_message m = {.type = WIRE_LIST,
				       .list = {.salt = l->current.salt,
						.more_unread = l->more_unread,
						.unread = wr_view(&l->unread),
						.filter = block_filter_bytes(&l->filter)}};
	const enum err e = step_send(&n->step, l->current.session, &m);

	for (uint32_t k = l->count; k-- > 0;) {
		const struct request *r = &l->requests[k];
		if (r->session == l->current.session && r->salt == l->current.salt &&
		    r->thorough == l->current.thorough)
			remove_request(l, k);
	}
	/* Whatever helpers ask, lists take a fifth of the time and a megabyte a second at most. */
	count_work(l);
	l->rest_usec = n->now + MIN(REST_FACTOR * l->spent_usec, REST_MAX_USEC) + m.list.filter.len;
	end_list(l);
	return e;
}

static enum err add_stored(struct node_lists *l)
{
	struct wr names = {0};
	const enum err e = mapping_pieces(l->node->kv, &l->added, STORED_BLOCKS, &names);
	const size_t count = names.len / HASH_LEN;

	for (size_t k = 0; k < count; k++) {
		struct hash block;

		memcpy(block.b, names.at + k * HASH_LEN, HASH_LEN);
		block_filter_add(&l->filter, &block);
	}
	wr_fini(&names);
	return e || count == STORED_BLOCKS ? e : send_list(l);
}

static uint64_t list_deadline(const struct node_lists *l)
{
	switch (l->phase) {
	case IDLE:
		return l->has_ready ? l->rest_usec : UINT64_MAX;
	case FETCHING:
		return awaits_node(l) ? UINT64_MAX : 0;
	case ADDING_STORED:
		return 0;
	case MARKING:
		break;
	}
	return UINT64_MAX;
}

static enum err work_on_list(struct node_lists *l)
{
	if (l->node->now < list_deadline(l))
		return ERR_OK;
	if (l->phase == IDLE)
		return begin_list(l);
	if (!helper_at(l->node, l->current.session)) {
		end_list(l);
		return ERR_OK;
	}
	return l->phase == FETCHING ? fetch_nodes(l) : add_stored(l);
}

/* ---- events ---- */

static bool may_suggest(struct node *n, const struct peer *to)
{
	return to->greeted && helper_at(n, to->session) && core_own_role(n) >= ROLE_WRITER;
}

/* Tell the helpers that have not heard of this device's last collection, or all if it is urgent. */
static enum err suggest(struct node *n, const struct collect_report *report, bool urgent)
{
	const struct wire_message m = {.type = WIRE_COLLECT, .urgent = urgent};

	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		struct peer *to = spread_at(n->spread, k);

		if ((!urgent && to->collections_told == report->productive_rounds) ||
		    !may_suggest(n, to))
			continue;
		to->collections_told = report->productive_rounds;
		const enum err e = step_send(&n->step, to->session, &m);
		if (e)
			return e;
	}
	return ERR_OK;
}

enum err node_lists_on_collect(struct node *n, struct event *ev)
{
	struct collect_report report;

	(void)ev;
	if (is_helper(n)) {
		prune_suggest(&n->lists->prune, &n->step, true);
		return ERR_OK;
	}
	node_collect_report(n, &report);
	return suggest(n, &report, true);
}

/* A message that does not suit the two roles is ignored, because the rosters may differ. */
enum err node_lists_on_message(struct node *n, struct event *ev)
{
	const struct peer *from = spread_find(n->spread, ev->peer);
	const struct wire_message *m = ev->block_list;

	if (!from || from->joining || from->we_join)
		return fail(ERR_MALFORMED);
	if (m->type == WIRE_LIST_ASK)
		return take_request(n->lists, from, &m->list_ask);
	if (!is_helper(n) || roster_role(n->roster, &from->device) < ROLE_WRITER)
		return ERR_OK;
	if (m->type == WIRE_LIST)
		return prune_take_list(&n->lists->prune, &n->step, from, &m->list);
	prune_suggest(&n->lists->prune, &n->step, m->urgent);
	return ERR_OK;
}

static void node_lists_roster_grew(struct node *n)
{
	n->lists->knows_membership = false;
	prune_roster_changed(&n->lists->prune, &n->step);
}

/* Garbage can pile up while the daemon is stopped.  Collect it before a helper is offered all. */
static void hold_pages(struct node_lists *l, const struct collect_report *report)
{
	struct node *n = l->node;
	const bool uncollected = n->config.keep_ms && !report->rounds;

	for (uint32_t k = 0; uncollected && !l->pages_usec && k < spread_count(n->spread); k++) {
		if (!helper_at(n, spread_at(n->spread, k)->session))
			continue;
		l->pages_usec = n->now + PAGES_WAIT_USEC;
		node_collect_hurry(n);
	}
	l->pages_wait = uncollected && n->now < l->pages_usec;
}

/* A helper that is added during an early ingestion must not be offered the draft's blocks. */
static void hold_unshared_pages(struct node_lists *l)
{
	struct node *n = l->node;

	if (!node_collect_has_unshared(n)) {
		l->unshared_usec = 0;
		return;
	}
	for (uint32_t k = 0; !l->unshared_usec && k < spread_count(n->spread); k++)
		if (helper_at(n, spread_at(n->spread, k)->session))
			l->unshared_usec = n->now + UINT64_C(1000) * COLLECT_UNSHARED_WAIT_MS;
}

static bool awaits_unshared(const struct node_lists *l)
{
	return l->node->now < l->unshared_usec;
}

static enum err node_lists_end_step(struct node *n)
{
	struct node_lists *l = n->lists;
	struct collect_report report;

	l->is_helper = is_helper(n);
	if (l->is_helper) {
		l->has_ready = l->pages_wait = false;
		return prune_pump(&l->prune, &n->step);
	}
	for (uint32_t k = l->count; k-- > 0;)
		if (!spread_find(n->spread, l->requests[k].session))
			remove_request(l, k);
	if (l->phase != IDLE)
		count_work(l);
	l->has_ready = l->phase == IDLE && first_ready(l) < l->count;
	node_collect_report(n, &report);
	hold_pages(l, &report);
	return suggest(n, &report, false);
}

/* A former writer must first publish what it has written. */
static bool may_prune(const struct node *n)
{
	return is_helper(n) && !node_trust_doubts(n, PRUNE_WAITS_FOR) && !outbox_count(n->outbox);
}

/* It writes no journal entry. */
static enum err node_lists_tick(struct node *n)
{
	if (may_prune(n))
		return prune_tick(&n->lists->prune, &n->step);
	const enum err e = is_helper(n) ? ERR_OK : work_on_list(n->lists);

	if (e)
		give_up(n->lists);
	return e;
}

static uint64_t node_lists_deadline(const struct node *n)
{
	const struct node_lists *l = n->lists;

	if (l->is_helper)
		return may_prune(n) ? prune_deadline(&l->prune) : UINT64_MAX;
	const uint64_t pages_usec = MIN(l->pages_wait ? l->pages_usec : UINT64_MAX,
					awaits_unshared(l) ? l->unshared_usec : UINT64_MAX);

	return MIN(list_deadline(l), pages_usec);
}

void node_lists_report(const struct node *n, struct node_lists_report *ret)
{
	const struct prune *p = &n->lists->prune;

	*ret = (struct node_lists_report){.busy = may_prune(n) && prune_is_busy(p),
					  .needs_admin = is_helper(n) && prune_needs_admin(p),
					  .rounds = p->rounds,
					  .freed_blocks = p->freed_blocks,
					  .freed_bytes = p->freed_bytes};
}

enum prune_wait node_lists_waits_for(const struct node *n, const struct device_id *member)
{
	return prune_waits_for(&n->lists->prune, member);
}

static enum err end_step(struct node *n, const struct event *ev)
{
	const enum err e = node_lists_end_step(n);

	(void)ev;
	if (e)
		return e;
	hold_unshared_pages(n->lists);
	return mirror_pump(&n->mirror, &n->step, n->lists->pages_wait || awaits_unshared(n->lists));
}

static void check(struct node *n)
{
	const struct node_lists *l = n->lists;

	assert(!l->has_ready || (l->count && !history_gap_is_open(n->kv))); /* I1 */
	assert(l->read <= l->requested && l->requested <= l->nodes_count); /* I2 */
	assert(l->phase != ADDING_STORED || l->read == l->nodes_count);
}

const struct part node_lists_part = {
	PART_STATE(lists),
	.waits_for = DOUBT_UNSETTLED | DOUBT_HISTORY_MISSING,
	.init = init,
	.fini = node_lists_fini,
	.roster_grew = node_lists_roster_grew,
	.end_step = end_step,
	.deadline = node_lists_deadline,
	.tick = node_lists_tick,
	.full_tick = node_lists_tick,
	.check = check,
};
