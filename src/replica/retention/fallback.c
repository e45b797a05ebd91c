// SPDX-License-Identifier: MIT
/* fallback.c - find the last readable version of a file: see fallback.h */
#include "replica/retention/fallback.h"
#include "codec/manifest.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/merge/link_summary.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/rows.h"

#define STEP_BLOCKS 16
#define BLOCKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */

void fallback_fini(struct fallback *f)
{
	history_version_fini(&f->found);
	history_version_fini(&f->fragment);
	history_version_fini(&f->tried);
	*f = (struct fallback){0};
}

static void take_inode(struct fallback *f, struct inode_id inode)
{
	f->inode = inode;
	f->head = 0;
	f->versions = history_versions(inode, UINT64_MAX);
}

static bool take_removed_inode(struct fallback *f, struct view *v)
{
	struct history_name old;
	struct place_row name;
	auto_inode file = {0};

	if (!f->removed.prefix.len) {
		if (!cells_inode(v, f->file, &file) || !reg_anchor(v, &file, &name))
			return false;
		f->removed = history_names(name.parent, (struct bytes){name.name, name.name_len});
	}
	do {
		if (!history_names_next(v, &f->removed, &old))
			return false;
	} while (old.type != TYPE_FILE || inode_equal(old.inode, f->file));
	take_inode(f, old.inode);
	return true;
}

/* Go to the next inode that the file has replaced.  Returns false after the last. */
static bool take_replaced_inode(struct fallback *f, struct view *v)
{
	auto_link name = {0};
	struct inode_id inode = f->file;

	while (inode_equal(inode, f->file)) {
		if (f->replaced.prefix.len && history_formers_next(v, &f->replaced, &inode))
			continue;
		if (!cells_links_next(v, &f->names, &name))
			return take_removed_inode(f, v);
		f->replaced = history_formers(name.n);
		inode = f->file;
	}
	take_inode(f, inode);
	return true;
}

static void rewind_search(struct fallback *f)
{
	f->names = cells_links(f->file);
	f->replaced.prefix.len = f->removed.prefix.len = 0;
	take_inode(f, f->file);
}

void fallback_begin(struct fallback *f, struct view *v, struct inode_id file)
{
	fallback_fini(f);
	f->file = file;
	rewind_search(f);
	if (rows_any(v, &f->versions.prefix) || take_replaced_inode(f, v))
		f->stage = FALLBACK_CURRENT;
	rewind_search(f);
}

/* Read the next version of f->inode that this stage looks at, newest first. */
static bool read_version(struct fallback *f, struct view *v)
{
	struct history_version removal;
	struct place_row name;
	auto_inode row = {0};

	if (inode_none(f->inode))
		return false;
	if (f->stage == FALLBACK_OWN || !cells_inode(v, f->inode, &row) ||
	    f->head >= row.heads_count)
		return f->stage != FALLBACK_CURRENT &&
		       history_versions_next(v, &f->versions, &f->tried);
	history_head(v, &row, f->head++, &f->tried);
	if (f->stage == FALLBACK_CURRENT)
		return true;
	history_removal(v, &row, &removal);
	f->tried.since_ms = removal.since_ms;
	return !reg_anchor(v, &row, &name); /* with a name, it is another file */
}

/* Return the timestamp of a file's last change.  By a rename, it may have replaced a newer file. */
static uint64_t changed_t(struct view *v, struct inode_id file)
{
	const uint64_t renamed_t = link_summary_get(v, file).t;
	auto_inode row = {0};

	return cells_inode(v, file, &row) ? MAX(row.changed_t, renamed_t) : UINT64_MAX;
}

/* Return true if f->tried would improve the result, provided that it is complete here. */
static bool is_candidate(struct fallback *f, struct view *v)
{
	const struct head *version = &f->tried.h;

	if (!manifest_size(version->content))
		return false;
	if (f->stage == FALLBACK_CURRENT)
		return true;
	if (f->stage == FALLBACK_REPLACED && version->o.t > changed_t(v, f->file))
		return false;
	f->is_unfinished = saves_is_unfinished(v, &f->tried);
	if (!f->is_unfinished)
		return true;
	return !inode_equal(f->fragment.inode, f->file) && version->o.t > f->fragment.h.o.t;
}

static void move_version(struct history_version *to, struct history_version *from)
{
	history_version_fini(to);
	*to = *from;
	*from = (struct history_version){0};
}

static void end_search(struct fallback *f)
{
	f->stage = FALLBACK_ENDED;
	if (inode_none(f->found.inode))
		move_version(&f->found, &f->fragment);
	else if (!inode_equal(f->fragment.inode, f->file) && f->fragment.h.o.t < f->found.h.o.t)
		move_version(&f->fragment, &(struct history_version){0});
}

static void choose_version(struct fallback *f, struct view *v)
{
	f->offset = f->blocks = 0;
	if (read_version(f, v) && f->tried.h.o.t > f->found.h.o.t)
		f->is_trying = is_candidate(f, v);
	else if (f->stage != FALLBACK_CURRENT && take_replaced_inode(f, v))
		f->stage = FALLBACK_REPLACED;
	else
		end_search(f);
}

static void accept_version(struct fallback *f)
{
	if (f->is_unfinished) { /* the search goes on, for a finished version */
		move_version(&f->fragment, &f->tried);
		return;
	}
	move_version(&f->found, &f->tried);
	f->inode = (struct inode_id){0, 0};
	if (f->stage == FALLBACK_OWN)
		end_search(f);
}

static enum err require_block(void *kv, const struct missing *block)
{
	return mapping_has(kv, &block->name);
}

enum err fallback_step(struct fallback *f, struct view *v)
{
	assert(!fallback_has_ended(f));
	v->bad = ERR_OK;
	f->has_skipped = false;
	if (!f->is_trying)
		choose_version(f, v);
	if (!f->is_trying || v->bad)
		return v->bad;
	struct mapping_walk walk = {require_block, v->kv, f->offset, STEP_BLOCKS, false};
	struct manifest root;
	const enum err e = manifest_decode(f->tried.h.content, &root)
				   ? ERR_DAMAGED
				   : mapping_walk(v->kv, &root, &walk);

	if (e == ERR_NOMEM || e == ERR_IO)
		return e;
	const bool is_incomplete = e || walk.blind || f->blocks > BLOCKS_MAX;

	f->offset = walk.off;
	f->blocks += STEP_BLOCKS;
	f->is_trying = !is_incomplete && walk.off < root.size;
	f->has_skipped = is_incomplete && f->stage != FALLBACK_CURRENT;
	if (f->stage == FALLBACK_CURRENT && is_incomplete)
		f->stage = FALLBACK_OWN;
	else if (f->stage != FALLBACK_CURRENT && !is_incomplete && !f->is_trying)
		accept_version(f);
	return ERR_OK;
}
