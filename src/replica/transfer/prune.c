// SPDX-License-Identifier: MIT
/*
 * prune.c - garbage collection on a helper, from the members' lists of live blocks
 *
 * A helper cannot read manifests, so it works in rounds:
 *
 *	IDLE --due--> LISTING --every writer and admin has sent a list--> SWEEPING --> IDLE
 *
 * A list is a Bloom filter of the blocks that a member needs or stores.  The helper chooses the
 * salt and the size, and keeps only the union.  The members need not be connected at the same time.
 * The sweep drops the blocks that are not in the union.
 *
 * A cache lacks most manifest nodes, so its list is partial.  Only if too few lists are complete
 * does the helper ask the admins to fetch the nodes and list again.
 *
 * I1  The sweep needs a list from every member that may write.  An admin's list, or those of two
 *     writers, must be complete.  A writer's false list can therefore only keep garbage.
 * I2  A member makes its list only when it holds all bundles that the helper held when it asked,
 *     and has the same membership records.  A new membership record begins the round again.
 * I3  A block that is stored during the round, or that a writer offers or requests, joins the
 *union.
 *
 * A version that is written after its author's list has only blocks that are in a list, or that
 * its author has stored since and offered (I3).  That covers deduplication and restored versions.
 * A block that arrives before its bundle is in its author's list.  If the author was disconnected
 * when it stored a block, it still has the block and offers it when it returns.
 *
 * All state is in memory.  After a restart the round begins again, so no row or entry is needed,
 * and a full disk does not stop it.
 */
#include "replica/transfer/prune.h"
#include "base/map.h"
#include "codec/features.h"
#include "replica/transfer/gate.h"
#include "replica/transfer/mapping.h"

#define SWEEP_BLOCKS 1024 /* examined in one step */
#define SAMPLE_BLOCKS 256
#define DROPPED_ORDER_MIN 16
#define CROWDED_GROWTH 3 /* orders */

enum answer {
	ANSWER_NONE,
	ANSWER_PARTIAL,
	ANSWER_FAILED, /* partial, although its sender tried to fetch the manifest nodes */
	ANSWER_COMPLETE
};

static void end_round(struct prune *p)
{
	block_filter_fini(&p->live);
	map_free(p->answers);
	p->answers = NULL;
	p->thorough = false;
	p->phase = PRUNE_IDLE;
}

void prune_fini(struct prune *p)
{
	end_round(p);
	block_filter_fini(&p->dropped);
}

void prune_membership(const struct roster *r, struct hash *ret)
{
	const struct member_record *m;
	struct hash record;

	*ret = (struct hash){{0}};
	for (uint32_t k = 0; (m = roster_next_said(r, &k, &record));) {
		const struct bytes parts[] = {BYTES_OF(ret->b), BYTES_OF(record.b)};
		if (m->kind == MEMBER_ADD || m->kind == MEMBER_ROLE || m->kind == MEMBER_REMOVE ||
		    m->kind == MEMBER_RETIRE || m->kind == MEMBER_ACCEPT ||
		    m->kind == MEMBER_REJECT)
			hash_blake_all(parts, ARRAY_LEN(parts), ret);
	}
}

/* ---- whose lists are needed ---- */

static bool must_list(const struct roster_member *m)
{
	return m && m->role >= ROLE_WRITER && !m->sheet;
}

static const struct peer *session_of(const struct prune *p, const struct device_id *member)
{
	for (uint32_t k = 0; k < spread_count(p->c.spread); k++) {
		const struct peer *peer = spread_at(p->c.spread, k);
		if (peer->greeted && !peer->joining && device_equal(&peer->device, member))
			return peer;
	}
	return NULL;
}

static enum answer answer_of(const struct prune *p, const struct device_id *member)
{
	struct bytes value;

	if (!p->answers || !map_get(p->answers, BYTES_OF(member->b), &value))
		return ANSWER_NONE;
	return (enum answer)value.at[0];
}

static enum err set_answer(struct prune *p, const struct device_id *member, enum answer answer)
{
	const uint8_t value = (uint8_t)answer;

	return map_put(p->answers, BYTES_OF(member->b), (struct bytes){&value, 1});
}

/* Count the members of at least this role that have given at least this answer. */
static uint32_t count_members(const struct prune *p, enum role role, enum answer answer)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < roster_count(p->c.roster); k++) {
		const struct roster_member *m = roster_at(p->c.roster, k);
		count += must_list(m) && m->role >= role && answer_of(p, &m->device) >= answer;
	}
	return count;
}

static bool has_quorum(const struct prune *p, enum answer answer) /* I1 */
{
	return count_members(p, ROLE_ADMIN, answer) || count_members(p, ROLE_WRITER, answer) >= 2;
}

/* Return true if the round still needs an answer from a member. */
static bool needs_answer(const struct prune *p, const struct roster_member *m)
{
	if (p->phase != PRUNE_LISTING || !must_list(m))
		return false;
	if (!p->thorough)
		return answer_of(p, &m->device) == ANSWER_NONE;
	return answer_of(p, &m->device) != ANSWER_COMPLETE &&
	       (m->role == ROLE_ADMIN || !count_members(p, ROLE_ADMIN, ANSWER_NONE));
}

enum prune_wait prune_waits_for(const struct prune *p, const struct device_id *member)
{
	if (!needs_answer(p, roster_find(p->c.roster, member)))
		return PRUNE_WAIT_NONE;
	const struct peer *peer = session_of(p, member);

	if (!peer)
		return PRUNE_WAIT_OFFLINE;
	return answer_of(p, member) == ANSWER_FAILED ? PRUNE_WAIT_INCOMPLETE : PRUNE_WAIT_WORKING;
}

bool prune_needs_admin(const struct prune *p)
{
	return !has_quorum(p, ANSWER_NONE);
}

bool prune_is_busy(const struct prune *p)
{
	if (p->phase != PRUNE_LISTING)
		return p->phase == PRUNE_SWEEPING || p->urgent;
	for (uint32_t k = 0; k < roster_count(p->c.roster); k++)
		if (prune_waits_for(p, &roster_at(p->c.roster, k)->device) == PRUNE_WAIT_WORKING)
			return true;
	return false;
}

/* ---- beginning a round ---- */

/* Estimate the number of stored blocks from the first few ids, which are evenly distributed. */
static enum err estimate_blocks(const struct prune *p, uint64_t *ret)
{
	struct hash last = {{0}};
	struct wr names = {0};
	const enum err e = mapping_pieces(p->c.kv, &last, SAMPLE_BLOCKS, &names);

	*ret = names.len / HASH_LEN;
	if (*ret == SAMPLE_BLOCKS)
		*ret = ((uint64_t)SAMPLE_BLOCKS << 32) / ((bytes_get_be64(last.b) >> 32) + 1);
	wr_fini(&names);
	return e;
}

static void repeat_requests(struct prune *p, const struct step *s)
{
	p->request++;
	p->retry_usec = s->now + PRUNE_RETRY_USEC;
}

static enum err begin_round(struct prune *p, struct step *s)
{
	uint64_t blocks;
	enum err e = estimate_blocks(p, &blocks);

	p->urgent = false;
	p->due_usec = s->now + PRUNE_PERIOD_USEC;
	p->gap_end_usec = s->now + MAX(PRUNE_GAP_USEC, blocks * PRUNE_GAP_PER_BLOCK_USEC);
	if (e || !blocks)
		return e;
	p->answers = map_new();
	e = p->answers ? block_filter_reset(&p->live, rng_u64(s->rng),
					    (uint8_t)MAX(block_filter_order(blocks), p->min_order))
		       : fail(ERR_NOMEM);
	if (e) {
		end_round(p);
		return e;
	}
	prune_membership(p->c.roster, &p->membership);
	p->phase = PRUNE_LISTING;
	repeat_requests(p, s);
	return ERR_OK;
}

static void begin_again(struct prune *p, const struct step *s)
{
	end_round(p);
	p->urgent = true;
	p->due_usec = s->now;
}

static bool has_list_of_absent_member(const struct prune *p)
{
	for (uint32_t k = 0; k < roster_count(p->c.roster); k++) {
		const struct device_id *member = &roster_at(p->c.roster, k)->device;
		if (answer_of(p, member) != ANSWER_NONE && !session_of(p, member))
			return true;
	}
	return false;
}

void prune_suggest(struct prune *p, const struct step *s, bool urgent)
{
	if (!urgent) {
		p->due_usec = MIN(p->due_usec, p->gap_end_usec);
		return;
	}
	p->urgent = true;
	p->due_usec = s->now;
	if (p->phase != PRUNE_LISTING)
		return;
	/* Giving up such a list would starve members that are never connected together. */
	if (has_list_of_absent_member(p))
		repeat_requests(p, s);
	else
		end_round(p);
}

void prune_roster_changed(struct prune *p, const struct step *s)
{
	struct hash membership;

	if (p->phase == PRUNE_IDLE)
		return;
	prune_membership(p->c.roster, &membership);
	if (memcmp(&membership, &p->membership, sizeof(membership)) != 0)
		begin_again(p, s); /* I2 */
}

/* ---- lists ---- */

static enum err request_list(struct prune *p, struct step *s, const struct peer *to)
{
	struct wr held = {0};

	vector_encode(&held, log_held(p->c.log));
	const struct wire_message m = {.type = WIRE_LIST_ASK,
				       .list_ask = {.salt = p->live.salt,
						    .order = p->live.order,
						    .thorough = p->thorough,
						    .membership = p->membership,
						    .held = wr_view(&held)}};
	const enum err e = held.bad ? fail(ERR_NOMEM) : step_send(s, to->session, &m);

	wr_fini(&held);
	return e || !p->thorough ? e : set_answer(p, &to->device, ANSWER_PARTIAL);
}

enum err prune_pump(struct prune *p, struct step *s)
{
	if (!p->started) {
		p->started = true;
		p->gap_end_usec = s->now + PRUNE_GAP_USEC;
		p->due_usec = p->urgent ? s->now : p->gap_end_usec;
	}
	for (uint32_t k = 0; p->phase == PRUNE_LISTING && k < spread_count(p->c.spread); k++) {
		struct peer *to = spread_at(p->c.spread, k);

		if (to->list_request == p->request || !to->greeted || to->joining)
			continue;
		to->list_request = p->request;
		if (prune_waits_for(p, &to->device) == PRUNE_WAIT_NONE)
			continue;
		const enum err e = request_list(p, s, to);
		if (e)
			return e;
	}
	return ERR_OK;
}

/* A list lacks the blocks below the manifest nodes that its sender could not read.  That matters
 * only if such a node is here, for otherwise no member could reach those blocks through us. */
static enum err check_complete(const struct prune *p, const struct wire_list *list, bool *ret)
{
	*ret = !list->more_unread;
	for (size_t at = 0; *ret && at < list->unread.len; at += HASH_LEN) {
		struct hash node;

		memcpy(node.b, list->unread.at + at, HASH_LEN);
		const enum err e = mapping_has(p->c.kv, &node);
		if (e && e != ERR_NOENT)
			return e;
		*ret = e == ERR_NOENT;
	}
	return ERR_OK;
}

static void advance(struct prune *p, const struct step *s) /* I1 */
{
	if (count_members(p, ROLE_WRITER, ANSWER_PARTIAL) <
	    count_members(p, ROLE_WRITER, ANSWER_NONE))
		return;
	if (has_quorum(p, ANSWER_COMPLETE)) {
		p->phase = PRUNE_SWEEPING;
		p->swept = (struct hash){{0}};
	} else if (!p->thorough) {
		p->thorough = true;
		repeat_requests(p, s);
	}
}

enum err prune_take_list(struct prune *p, const struct step *s, const struct peer *from,
			 const struct wire_list *list)
{
	bool complete;

	if (prune_waits_for(p, &from->device) != PRUNE_WAIT_WORKING || list->salt != p->live.salt ||
	    list->filter.len != block_filter_bytes(&p->live).len)
		return ERR_OK;
	enum err e = check_complete(p, list, &complete);
	if (e)
		return e;
	if (p->live.order < BLOCK_FILTER_ORDER_MAX && block_filter_is_crowded(list->filter)) {
		/* The folder has many more blocks than this helper. */
		p->min_order = (uint8_t)MIN(p->live.order + CROWDED_GROWTH, BLOCK_FILTER_ORDER_MAX);
		begin_again(p, s);
		return ERR_OK;
	}
	const enum answer partial = p->thorough ? ANSWER_FAILED : ANSWER_PARTIAL;

	block_filter_merge(&p->live, list->filter);
	e = set_answer(p, &from->device, complete ? ANSWER_COMPLETE : partial);
	if (!e)
		advance(p, s);
	return e;
}

void prune_spare(struct prune *p, const struct hash *block)
{
	block_filter_add(&p->live, block); /* I3 */
}

/* ---- the sweep ---- */

bool prune_has_dropped(const struct prune *p, const struct hash *block)
{
	return block_filter_has(&p->dropped, block);
}

static enum err drop(struct prune *p, struct step *s, const struct hash *block)
{
	uint32_t stored;
	enum err e = ERR_OK;

	if (p->dropped_count >=
	    block_filter_bytes(&p->dropped).len / BLOCK_FILTER_BYTES_PER_BLOCK) {
		p->dropped_count = 0;
		e = block_filter_reset(&p->dropped, p->live.salt,
				       (uint8_t)MAX(p->live.order, DROPPED_ORDER_MIN));
	}
	if (!e)
		e = gate_drop_dead(p->c.kv, s, block, &stored);
	if (e)
		return e;
	block_filter_add(&p->dropped, block);
	p->dropped_count++;
	p->freed_blocks++;
	p->freed_bytes += stored;
	return ERR_OK;
}

static enum err sweep(struct prune *p, struct step *s)
{
	struct wr names = {0};
	enum err e = mapping_pieces(p->c.kv, &p->swept, SWEEP_BLOCKS, &names);

	for (size_t at = 0; !e && at < names.len; at += HASH_LEN) {
		struct hash block;

		memcpy(block.b, names.at + at, HASH_LEN);
		if (!block_filter_has(&p->live, &block))
			e = drop(p, s, &block);
	}
	if (e || names.len < (size_t)SWEEP_BLOCKS * HASH_LEN) {
		p->rounds += !e;
		end_round(p);
	}
	wr_fini(&names);
	return e;
}

enum err prune_tick(struct prune *p, struct step *s)
{
	if (s->now < prune_deadline(p))
		return ERR_OK;
	if (p->phase == PRUNE_IDLE)
		return begin_round(p, s);
	if (p->phase == PRUNE_SWEEPING)
		return sweep(p, s);
	repeat_requests(p, s);
	return ERR_OK;
}

uint64_t prune_deadline(const struct prune *p)
{
	if (!p->started)
		return UINT64_MAX;
	if (p->phase == PRUNE_LISTING)
		return p->retry_usec;
	return p->phase == PRUNE_SWEEPING ? 0 : p->due_usec;
}
