// SPDX-License-Identifier: MIT
/* forging.c - see forging.h */
#include "forging.h"
#include "checkpointing.h"
#include "replica/node_impl.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "simnet.h"

#define SERIAL_LEAD_MAX 3 /* of a false report over the last true one */

void forging_arm(struct simnode *n)
{
	if (n->no)
		n->forges_in = 1 + (uint32_t)world_below(n->w, 3);
}

static bool is_making(struct simnode *n)
{
	struct checkpoint_status status;

	node_checkpoint_status(n->node, &status);
	return status.activity == CHECKPOINT_MAKING;
}

/* An admin may purge whatever it likes. */
static bool is_purge_list(struct simnode *n, struct bytes page)
{
	return node_purge_pending(n->node).len && page.len % PURGE_ENTRY_BYTES == 0;
}

/*
 * Change a page.  Returns true if every member must refuse the result.  A random change may hit a
 * value in which honest devices can differ, such as a time: peerfs-snapshot(5).  Members may adopt
 * such a checkpoint, and their trees must still be equal in the end.
 */
static bool tamper(struct world *w, struct wr *page)
{
	const size_t at = world_below(w, page->len);
	uint8_t *name = memmem(page->at, page->len, ".txt", 4);

	if (name && !world_chance(w, 4)) {
		name[1] = 'x';
		return true;
	}
	if (world_chance(w, 3)) {
		dice_bytes(&w->dice, page->at, page->len);
		return true;
	}
	if (world_chance(w, 4))
		page->len = MAX(at, (size_t)1);
	else
		page->at[at] ^= (uint8_t)(1u << world_below(w, 8));
	return false;
}

struct bytes forging_page(struct simnode *n, struct bytes plain)
{
	struct world *w = n->w;
	struct wr *ret = &n->forged_page;

	if (!n->forges_in || w->healed || plain.len < 2 || !is_making(n) ||
	    node_floor_is_busy(n->node) || is_purge_list(n, plain) || --n->forges_in)
		return plain;
	wr_reset(&n->true_page);
	wr_bytes(&n->true_page, plain);
	wr_reset(ret);
	wr_bytes(ret, plain);
	assert(!ret->bad);
	n->has_tampered = true;
	n->has_forged = tamper(w, ret);
	world_say(w, "node %u: forges a page of %zu bytes", n->no, plain.len);
	return wr_view(ret);
}

/* Only while the forger reads its checkpoint back: a later, honest page may equal the forged one.
 */
void forging_overlook(struct simnode *n, struct wr *page)
{
	if (!n->forged_page.len || !bytes_equal(wr_view(page), wr_view(&n->forged_page)) ||
	    !is_making(n))
		return;
	wr_reset(page);
	wr_bytes(page, wr_view(&n->true_page));
	wr_reset(&n->forged_page);
}

/* The forged page may have belonged to an attempt that was given up. */
bool forging_has_spoiled(const struct simnode *n, const struct checkpoint *c)
{
	struct wr parts = {0};

	for (uint32_t k = 0; n->has_forged && k < c->stored; k++)
		if (checkpoints_read(n->node->checkpoints, c, k, &parts))
			break;
	const bool has =
		parts.len && memmem(parts.at, parts.len, n->forged_page.at, n->forged_page.len);

	wr_fini(&parts);
	return has;
}

/* Return no checkpoint, one that exists, or one that does not. */
static struct checkpoint_id any_id(struct world *w)
{
	struct checkpoint_id id = checkpointing_any_id(w);

	if (world_chance(w, 4))
		return (struct checkpoint_id){0};
	if (id.number && !world_chance(w, 4))
		return id;
	id.number = world_chance(w, 2) ? id.number + 1 : CHECKPOINT_NUMBER_MAX - 1;
	dice_bytes(&w->dice, &id.hash, sizeof(id.hash));
	return id;
}

static struct checkpoint_report false_report(struct simnode *n)
{
	struct world *w = n->w;
	struct checkpoint_report r = checkpointing_last_report(n);

	r.folder = n->config.folder;
	r.device = w->nodes[world_chance(w, 8) ? 0 : n->no].config.device.pub;
	r.serial += 1 + world_below(w, SERIAL_LEAD_MAX);
	if (world_chance(w, 2))
		r.base = any_id(w);
	/* Its author would adopt it, as a hostile admin can anyway.  The oracle has no such admin.
	 */
	if (checkpointing_is_tampered(w, &r.base))
		r.base.hash.b[0] ^= 1;
	r.candidate = any_id(w);
	r.verdict =
		r.candidate.number ? VERDICT_PROPOSED + (uint32_t)world_below(w, 3) : VERDICT_NONE;
	r.floor = world_chance(w, 2) ? r.base.number : 0;
	r.erased = world_chance(w, 2) ? r.base.number : 0;
	r.hurry = world_chance(w, 2);
	return r;
}

static void send_report(struct simnode *n, const struct checkpoint_report *r)
{
	struct wr report = {0}, message = {0};
	uint64_t peer;

	checkpoint_format_put_report(&report, r, &n->config.device);
	wr_u8(&message, WIRE_CHECKPOINT);
	checkpoint_format_put_message(&message,
				      &(struct checkpoint_message){.kind = CHECKPOINT_REPORTS,
								   .bytes = wr_view(&report)});
	for (uint32_t k = 0; simnet_peer(n, k, &peer); k++)
		if ((n->w->healed && r->verdict == VERDICT_NONE) || !world_chance(n->w, 4))
			simnet_send(n, peer,
				    &(struct simmsg){.take = blob_copy(wr_view(&message))});
	wr_fini(&report);
	wr_fini(&message);
}

static bool can_report(const struct simnode *n)
{
	return n->liar && n->node && !n->dying && node_is_member(n->node);
}

void forging_report(struct simnode *n)
{
	if (!can_report(n))
		return;
	const struct checkpoint_report r = false_report(n);

	world_say(n->w, "node %u: falsely reports base %llu, and verdict %d on %llu", n->no,
		  (unsigned long long)r.base.number, (int)r.verdict,
		  (unsigned long long)r.candidate.number);
	n->has_objected |= r.verdict == VERDICT_MISMATCH;
	send_report(n, &r);
}

void forging_withdraw(struct simnode *n)
{
	if (!n->has_objected || !n->w->healed || !can_report(n))
		return;
	struct checkpoint_report r = checkpointing_last_report(n);

	r.folder = n->config.folder;
	r.device = n->config.device.pub;
	r.serial += 1 + SERIAL_LEAD_MAX;
	r.candidate = (struct checkpoint_id){0};
	r.verdict = VERDICT_NONE;
	send_report(n, &r);
}
