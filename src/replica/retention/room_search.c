// SPDX-License-Identifier: MIT
/*
 * room_search.c - find a file that a full keeper would get if it had more room: see room_search.h
 *
 * Each file that qualifies adds its first missing block to a batch of receipts.  A helper cannot
 * say which blocks it lacks, so all of a file counts as missing until the helper has promised it.
 */
#include "replica/retention/room_search.h"
#include "codec/manifest.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

#define STEP_BLOCKS 16
#define BLOCKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */

struct room_search {
	const struct hold_survey_config *config;
	const struct lifetime *lifetime;
	struct receipts *receipts;
	struct device_id keeper;
	uint64_t room;
	struct receipts_batch *batch; /* or NULL */
	struct inode_id file;
	struct wr manifest; /* of that file; empty unless its blocks are being looked up */
	uint64_t offset, blocks; /* of that file, which are known to be here */
	struct hash missing;
};

struct room_search *room_search_new(const struct hold_survey_config *config,
				    struct receipts *receipts, const struct device_id *keeper,
				    uint64_t room)
{
	struct room_search *s = calloc(1, sizeof(*s));

	if (s)
		*s = (struct room_search){.config = config,
					  .lifetime = config->lifetime,
					  .receipts = receipts,
					  .keeper = *keeper,
					  .room = room};
	return s;
}

void room_search_free(struct room_search *s)
{
	if (!s)
		return;
	receipts_end(s->batch);
	wr_fini(&s->manifest);
	free(s);
}

static bool is_for_helper(const struct room_search *s)
{
	return !device_equal(&s->keeper, s->lifetime->self);
}

static bool is_wanted(const struct room_search *s)
{
	if (!is_for_helper(s))
		return s->config->current(s->config->arg, s->file) == COLLECT_KEPT;
	if (s->config->author_state(s->config->arg, &s->keeper) != AUTHOR_REACHABLE)
		return false;
	return !keepers_last_promise_covers(s->lifetime->keepers, &s->keeper, s->file);
}

static bool has_reachable_author(const struct room_search *s, const struct head *version)
{
	struct device_id author;

	return log_device(s->lifetime->log, version->o.dot.inc, &author) &&
	       s->config->author_state(s->config->arg, &author) == AUTHOR_REACHABLE;
}

static enum err visit_file(struct room_search *s)
{
	struct view *v = s->lifetime->view;
	auto_inode file = {0};
	struct manifest root;
	uint64_t here = 0;

	if (!cells_inode(v, s->file, &file) || !file.heads_count)
		return v->bad;
	if (manifest_decode(file.heads[0].content, &root) || root.is_inline)
		return ERR_OK;
	if (!reg_live_name(v, s->file, NULL) || !is_wanted(s))
		return v->bad;
	if (!has_reachable_author(s, &file.heads[0]))
		return ERR_OK;
	const enum err e = is_for_helper(s) ? ERR_OK : mapping_local(v->kv, &root, &here);

	if (e)
		return e == ERR_NOMEM || e == ERR_IO ? e : ERR_OK;
	if (root.size - here > s->room)
		return ERR_OK;
	s->offset = s->blocks = 0;
	wr_bytes(&s->manifest, file.heads[0].content);
	return s->manifest.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err stop_at_missing(void *search, const struct missing *block)
{
	struct room_search *s = search;

	s->missing = block->name;
	return is_for_helper(s) ? ERR_NOENT : mapping_has(s->lifetime->kv, &block->name);
}

static enum err add_missing_block(struct room_search *s)
{
	struct receipts_terms terms = {.from = RECEIPTS_FROM_MEMBERS, .needed = 1};

	if (is_for_helper(s)) {
		terms.counts_self = true;
		terms.without = s->keeper;
	}
	if (!s->batch)
		s->batch = receipts_begin(s->receipts, &terms);
	if (!s->batch)
		return fail(ERR_NOMEM);
	receipts_add(s->batch, &s->missing, 0);
	if (receipts_is_full(s->batch))
		receipts_start(s->batch);
	return ERR_OK;
}

static enum err look_up_blocks(struct room_search *s)
{
	struct mapping_walk walk = {stop_at_missing, s, s->offset, STEP_BLOCKS, false};
	struct manifest root;
	enum err e = manifest_decode(wr_view(&s->manifest), &root);

	if (!e)
		e = mapping_walk(s->lifetime->kv, &root, &walk);
	s->offset = walk.off;
	s->blocks += STEP_BLOCKS;
	if (e || s->offset >= root.size || s->blocks > BLOCKS_MAX)
		wr_reset(&s->manifest);
	if (e == ERR_NOENT)
		return add_missing_block(s);
	return e == ERR_NOMEM || e == ERR_IO ? e : ERR_OK;
}

static enum err read_receipts(struct room_search *s)
{
	for (uint32_t k = 0; k < s->batch->count; k++)
		if (receipts_suffice(s->batch, k))
			return ERR_OK;
	receipts_end(s->batch);
	s->batch = NULL;
	return ERR_AGAIN;
}

enum err room_search_step(struct room_search *s)
{
	enum err e;

	assert(!room_search_is_waiting(s));
	s->lifetime->view->bad = ERR_OK;
	if (s->batch && s->batch->phase == RECEIPTS_DONE)
		return read_receipts(s);
	if (s->manifest.len) {
		e = look_up_blocks(s);
		return e ? e : ERR_AGAIN;
	}
	e = holding_next(s->lifetime->view, &s->file);
	if (e == ERR_NOENT && s->batch) {
		receipts_start(s->batch);
		return ERR_AGAIN;
	}
	if (!e)
		e = visit_file(s);
	return e ? e : ERR_AGAIN;
}

bool room_search_is_waiting(const struct room_search *s)
{
	return s && receipts_is_waiting(s->batch);
}
