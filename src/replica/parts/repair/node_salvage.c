// SPDX-License-Identifier: MIT
/* node_salvage.c - see node_salvage.h */
#include "replica/parts/repair/node_salvage.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/peers/node_net.h"
#include "replica/parts/replay/node_compact.h"
#include "replica/tree/cells.h"
#include <inttypes.h>
#include <stdio.h>

#define SALVAGE_WAITS_FOR (DOUBT_UNSETTLED | DOUBT_FLOOR_MOVING)

bool node_salvage_has_block(struct node *n, const struct hash *name)
{
	return mapping_has(n->kv, name) == ERR_OK;
}

bool node_salvage_is_published(struct node *n, struct dot dot)
{
	return log_applied_dot(n->log, dot) || log_base_has_dot(n->log, dot);
}

bool node_salvage_has_record(struct node *n, struct dot dot)
{
	return node_salvage_is_published(n, dot) || outbox_has(n->outbox, dot);
}

static enum err apply(struct node *n, struct record r)
{
	r.in = (struct where){log_current(n->log), 0};
	r.vec = log_applied(n->log);
	const enum err e = view_apply(n->view, &r);

	return e == ERR_MALFORMED ? ERR_OK : e;
}

/* Create an inode that a record needs, unless it exists or was collected. */
static enum err invent(struct node *n, struct inode_id id, enum inode_type type)
{
	auto_inode row = {0};
	char name[64];
	struct record r = {.kind = REC_INODE, .dot = {id.inc, id.op}, .t = 1, .inode = id};

	if (!id.inc || id.inc > INT64_MAX || cells_inode(n->view, id, &row) ||
	    node_salvage_has_record(n, r.dot))
		return ERR_OK;
	(void)snprintf(name, sizeof(name), "lost-%016" PRIx64 "-%" PRIu64, id.inc, id.op);
	const struct place place = {INODE_ROOT, bytes_text(name)};
	const struct stamp born = {r.t, id.inc};

	r.ino = (struct rec_inode){
		.type = type, .born = born, .has_birth = type == TYPE_DIR, .birth = place};
	const enum err e = apply(n, r);

	r.kind = REC_LINK;
	r.dot.op++;
	r.link = (struct rec_link){
		.name = {.t = r.t, .inc = id.inc}, .has_place = true, .place = place};
	return e ? e : apply(n, r);
}

static enum err force_record(void *node, const struct record *r)
{
	struct node *n = node;
	enum err e = ERR_OK;

	if (node_salvage_has_record(n, r->dot))
		return ERR_OK;
	if (r->kind == REC_INODE && r->ino.has_birth)
		e = invent(n, r->ino.birth.parent, TYPE_DIR);
	else if (r->kind == REC_LINK && r->link.has_place)
		e = invent(n, r->link.place.parent, TYPE_DIR);
	else if (r->kind == REC_CONTENT && !r->content.dropped)
		e = invent(n, r->inode, TYPE_FILE);
	return e ? e : apply(n, *r);
}

enum err node_salvage_force(struct node *n, struct compact_entry entry)
{
	struct bundle *b;
	enum err e = entry.kind == J_OWN ? node_compact_publish(&entry) : ERR_OK;

	if (!roster_records(n->roster)) /* nothing can be applied without one */
		return entry.kind == J_ROSTER ? ERR_NOENT : ERR_OK;
	core_begin_step(n, NULL, true);
	if (!e && !log_current(n->log))
		e = log_begin(n->log, &n->config.device.pub, 0, (struct where){0, 0});
	if (e || entry.kind == J_HELD)
		return e;
	if (entry.kind == J_RECORDS || entry.kind == J_APPLIED)
		return node_compact_each_record(entry.body, force_record, n);
	if (entry.kind != J_PUBLISHED && entry.kind != J_BUNDLE)
		return ERR_NOENT;
	if (n->config.is_private ||
	    floor_replaces(node_floor_get(n), entry.kind, entry.body, entry.at))
		return ERR_OK;
	e = n->config.io.open_bundle(n->config.io.arg, entry.body, &b);
	if (e)
		return e;
	for (uint32_t k = 0; !e && k < b->count; k++)
		e = force_record(n, &b->records[k]);
	bundle_free(b);
	return e;
}

enum err node_salvage_add_roster(struct node *n, struct node *from)
{
	struct bytes record;
	enum err e = ERR_OK;
	bool fresh;

	for (uint32_t k = 0; !e && roster_record(from->roster, k, &record); k++)
		e = roster_add(n->roster, record, &fresh);
	node_refresh_keys(n);
	return e;
}

struct output {
	node_salvage_sink *sink;
	void *arg;
};

static enum err write_entry(const struct output *to, uint8_t kind, struct bytes head,
			    struct bytes rest)
{
	struct wr w = {0};

	wr_u8(&w, kind);
	wr_u32(&w, (uint32_t)(head.len + rest.len));
	wr_bytes(&w, head);
	wr_bytes(&w, rest);
	const enum err e = w.bad ? fail(ERR_NOMEM) : to->sink(to->arg, wr_view(&w));

	wr_fini(&w);
	return e;
}

/* Turn a row of STATE_PIN into its entry (node_keep.c). */
static enum err write_pin(void *output, struct bytes key, struct bytes value)
{
	uint8_t head[2 * sizeof(uint64_t) + 1];
	struct wr w = {.at = head, .room = sizeof(head)};
	struct rd r = rd_of(key);

	(void)value, (void)rd_span(&r, 2);
	wr_u64(&w, rd_be64(&r));
	wr_u64(&w, rd_be64(&r));
	wr_u8(&w, true);
	return write_entry(output, J_PIN, wr_view(&w), rd_bytes(&r, rd_left(&r)));
}

static enum err write_node(void *output, struct bytes key, struct bytes value)
{
	return write_entry(output, J_NODE, (struct bytes){key.at + 1, key.len - 1}, value);
}

enum err node_salvage_identity(struct node *n, node_salvage_sink *sink, void *arg)
{
	static const uint8_t pins[] = {TABLE_STATE, STATE_PIN}, nodes[] = {TABLE_NODE};
	struct output to = {sink, arg};
	struct bytes record;
	enum err e = ERR_OK;

	for (uint32_t k = 0; !e && roster_record(n->roster, k, &record); k++)
		e = write_entry(&to, J_ROSTER, record, bytes_text(""));
	if (!e)
		e = kv_each(n->kv, BYTES_OF(pins), write_pin, &to);
	return e ? e : kv_each(n->kv, BYTES_OF(nodes), write_node, &to);
}

uint32_t node_salvage_roster_records(const struct node *n)
{
	return node_roster_admits(n) ? roster_records(n->roster) : 0;
}

struct vector *node_salvage_held(const struct node *n)
{
	struct vector *held = vector_unfold(log_held(n->log));

	for (uint32_t k = 0; held && k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);
		const struct where root = floor_root(n->log, i);

		if (!i->trunk.inc || root.seq + i->seq <= vector_get(held, root.inc))
			continue;
		struct vector *more = vector_with(held, root.inc, root.seq + i->seq);

		vector_unref(held);
		held = more;
	}
	struct vector *copy = held ? vector_new(held->at, held->count) : NULL;

	vector_unref(held); /* its reference count belongs to the replica's lock */
	return copy;
}

bool node_salvage_is_foreign(struct node *n, struct dot dot)
{
	struct device_id author;

	/* If local.db is lost, the index may be the only record of the store's device. */
	return log_device(n->log, dot.inc, &author) &&
	       !log_is_own(n->log, log_current(n->log), &author) &&
	       !device_equal(&author, &n->config.device.pub);
}

bool node_salvage_has_unpublished(const struct node *n)
{
	return outbox_count(n->outbox) || content_works(n->content);
}

bool node_salvage_is_alone(const struct node *n)
{
	return core_is_alone(n);
}

bool node_salvage_has_caught_up(struct node *n)
{
	if (node_trust_doubts(n, SALVAGE_WAITS_FOR) || node_net_has_backlog(n) ||
	    node_checkpoint_to_load(n) || node_floor_is_busy(n))
		return false;
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (p->greeted && log_base_exchanges(n->log, p->received.vector) &&
		    vector_covers(log_held(n->log), p->theirs))
			return true;
	}
	return false;
}

void node_salvage_keep_garbage(struct node *n, bool keeps)
{
	n->config.keeps_garbage = keeps;
}
