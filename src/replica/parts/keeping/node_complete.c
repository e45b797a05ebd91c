// SPDX-License-Identifier: MIT
/*
 * node_complete.c - remember which kept and pinned files are here, so that a walk can skip them
 *
 * A walk looks up each block of each file, which takes hours for a terabyte on a hard disk.
 *
 * Rows: STATE_COMPLETE duty -> tree_digest(), or zeros if a file was missing; the promise, if any
 *
 * I1  while nothing is damaged, the blocks of the recorded files have their rows.  The record is in
 *     the same index and is not journaled, so a rebuilt index lacks it.
 */
#include "replica/parts/keeping/node_complete.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"

/* Hash the roster and the applied bundles.  Returns false if they do not determine the files. */
static bool tree_digest(struct node *n, struct hash *ret)
{
	auto_wr state = {0};

	roster_digest(n->roster, ret);
	wr_raw(&state, ret->b, HASH_LEN);
	vector_encode(&state, log_applied(n->log));
	hash_blake(wr_view(&state), ret);
	return !state.bad && !outbox_count(n->outbox) && !n->keep->recreated.len;
}

static struct bytes row_of(struct node *n, uint8_t duty)
{
	const uint8_t key[] = {TABLE_STATE, STATE_COMPLETE, duty};
	struct bytes row;

	return kv_get(n->kv, BYTES_OF(key), &row) ? bytes_text("") : row;
}

enum err node_complete_note(struct node *n, uint8_t duty, const struct ack_promise *p)
{
	const uint8_t key[] = {TABLE_STATE, STATE_COMPLETE, duty};
	const struct duty *download = n->keep->duties[duty];
	auto_wr row = {0};
	struct hash digest;

	if (duty_is_unfinished(download) || duty_state(download).failed || !tree_digest(n, &digest))
		digest = (struct hash){{0}};
	wr_raw(&row, digest.b, HASH_LEN);
	if (p) {
		wr_raw(&row, p->terms.b, HASH_LEN);
		wr_raw(&row, p->bundles.b, HASH_LEN);
		vector_encode(&row, p->through);
	}
	if (row.bad)
		return fail(ERR_NOMEM);
	if (bytes_equal(row_of(n, duty), wr_view(&row))) /* an idle disk stays asleep */
		return ERR_OK;
	return kv_put(n->kv, BYTES_OF(key), wr_view(&row));
}

enum err node_complete_forget(struct node *n, uint8_t duty)
{
	const uint8_t key[] = {TABLE_STATE, STATE_COMPLETE, duty};

	return kv_del(n->kv, BYTES_OF(key));
}

bool node_complete_is_current(struct node *n, uint8_t duty)
{
	struct hash digest;

	return tree_digest(n, &digest) && bytes_prefix(row_of(n, duty), BYTES_OF(digest.b));
}

struct ack_promise node_complete_promise(struct node *n)
{
	struct rd row = rd_of(row_of(n, DUTY_KEEPS));
	struct ack_promise p = {0};
	struct vector *through;

	(void)rd_span(&row, HASH_LEN);
	rd_copy(&row, p.terms.b, HASH_LEN);
	rd_copy(&row, p.bundles.b, HASH_LEN);
	if (!row.bad && !vector_decode(&row, &through))
		p.through = through;
	return p;
}
