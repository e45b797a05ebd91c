// SPDX-License-Identifier: MIT
/*
 * holding.c - see holding.h
 *
 * If all heads of a register lie within a vector that is applied here, they were its heads there,
 * too.  Where a file is follows from its own registers and from those of the directories above it,
 * unless the move of one of them is skipped.
 */
#include "replica/tree/query/holding.h"
#include "codec/manifest.h"
#include "replica/tree/history/history.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"

#define FORMERS_MAX 16 /* earlier directories at one path */
#define HISTORY_ROWS_MAX 1024 /* that holding_has_history() reads */

static bool has_name(struct view *v, const struct inode_row *i)
{
	struct place_row p;

	return reg_live_name(v, i->id, NULL) || reg_kept(v, i, &p);
}

enum err holding_file(struct view *v, struct inode_id id, struct holding_file *ret)
{
	auto_inode i = {0};
	struct manifest m;

	v->bad = ERR_OK;
	if (cells_inode(v, id, &i) && i.type == TYPE_DIR)
		return ERR_ISDIR;
	if (i.type != TYPE_FILE || !has_name(v, &i))
		return v->bad ? v->bad : ERR_NOENT;
	ret->id = id;
	ret->wall_ms = i.wall_ms;
	wr_reset(&ret->versions);
	for (uint32_t k = 0; k < i.heads_count; k++) {
		if (manifest_decode(i.heads[k].content, &m) || m.is_inline)
			continue;
		wr_u32(&ret->versions, (uint32_t)i.heads[k].content.len);
		wr_bytes(&ret->versions, i.heads[k].content);
	}
	rows_wr(v, &ret->versions);
	return v->bad;
}

/* Keys of inodes, places and children all end with an inode. */
static enum err next_id(struct view *v, const struct rkey *from, size_t within, struct rkey *at,
			struct inode_id *ret)
{
	v->bad = ERR_OK;
	if (!rows_next(v, from, within, true, at, NULL))
		return v->bad ? v->bad : ERR_NOENT;
	struct rd r = {.at = at->b + at->len - INODE_ID_LEN, .end = at->b + at->len};
	*ret = ids_rd_key_inode(&r);
	return ERR_OK;
}

enum err holding_next(struct view *v, struct inode_id *id)
{
	struct rkey from = rows_key(TABLE_INODE), at;

	rows_key_inode(&from, *id);
	return next_id(v, &from, 1, &at, id);
}

enum err holding_next_dir(struct view *v, struct wr *at, struct inode_id *ret)
{
	struct rkey from = rows_key(TABLE_CHILD), found;

	if (at->len)
		rows_key_part(&from, (struct bytes){at->at + 1, at->len - 1});
	const enum err e = next_id(v, &from, 1, &found, ret);

	if (e)
		return e;
	wr_reset(at);
	wr_bytes(at, rows_key_bytes(&found));
	return at->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err holding_child(struct view *v, struct inode_id dir, struct wr *at, struct inode_id *ret)
{
	enum err e = ERR_NOENT;

	for (int files = !at->len || at->at[0] == TABLE_PLACE; files >= 0 && e == ERR_NOENT;
	     files--) {
		struct rkey from = rows_key(files ? TABLE_PLACE : TABLE_CHILD), found;
		rows_key_inode(&from, dir);
		const size_t within = from.len;
		if (at->len && at->at[0] == from.b[0])
			rows_key_part(&from, (struct bytes){at->at + within, at->len - within});
		e = next_id(v, &from, within, &found, ret);
		wr_reset(at);
		if (!e)
			wr_bytes(at, rows_key_bytes(&found));
	}
	return at->bad ? fail(ERR_NOMEM) : e;
}

bool holding_part(struct view *v, struct inode_id dir, uint32_t k, struct inode_id *ret)
{
	auto_parts parts = {0};

	v->bad = ERR_OK;
	if (!dirs_parts(v, dir, &parts) || k >= parts.count)
		return false;
	*ret = parts.at[k];
	return true;
}

bool holding_place(struct view *v, struct inode_id file, uint32_t k, struct inode_id *dir,
		   struct hash *name)
{
	struct walk w = cells_live_links(v, file);
	struct place_row p;
	auto_inode i = {0};

	if (!cells_inode(v, file, &i) || i.type != TYPE_FILE)
		return false;
	do
		if (!reg_next_place(v, &w, &i, &p))
			return false;
	while (k--);
	*dir = p.parent;
	hash_blake((struct bytes){p.name, p.name_len}, name);
	return true;
}

/* ---- history ---- */

static bool has_old_chunks(struct view *v, struct inode_id file)
{
	struct walk versions = history_versions(file, UINT64_MAX);
	auto_past version = {0};
	struct manifest root;

	for (uint32_t rows = 0; history_versions_next(v, &versions, &version); rows++) {
		if (rows == HISTORY_ROWS_MAX)
			return true;
		if (!manifest_decode(version.h.content, &root) && !root.is_inline)
			return true;
	}
	return false;
}

static bool has_removed_entry(struct view *v, struct inode_id dir)
{
	struct walk names = {.prefix = rows_key(TABLE_HISTORY)};
	struct history_name row;

	rows_key_part(&names.prefix, (struct bytes){&(uint8_t){ROW_NAME}, 1});
	rows_key_inode(&names.prefix, dir);
	for (uint32_t rows = 0; history_names_next(v, &names, &row); rows++) {
		const struct bytes name = {row.name, row.name_len};

		if (rows == HISTORY_ROWS_MAX)
			return true;
		if (row.moved)
			continue;
		if (!bytes_prefix(name, bytes_text(NAME_UNNAMED_PREFIX)))
			return true;
		/* Each adopted file has had such a name, so skip all of them. */
		names.at = names.prefix;
		rows_key_part(&names.at, bytes_text(NAME_UNNAMED_PREFIX "\xff"));
	}
	return false;
}

bool holding_has_history(struct view *v, struct inode_id id)
{
	v->bad = ERR_OK;
	return has_old_chunks(v, id) || has_removed_entry(v, id) || v->bad;
}

/* ---- under a rule ---- */

struct climb {
	struct view *v;
	const struct holding_rule *rule;
	bool past; /* the question is about vec */
	const struct vector *vec;
	uint32_t steps;
};

static bool is_within(const struct climb *c, const struct origin *o)
{
	const struct where in = o->in.seq ? o->in : c->v->hooks.where(c->v->hooks.arg, o->dot);

	return in.seq && vector_get(c->vec, in.inc) >= in.seq;
}

static bool links_are_within(const struct climb *c, struct inode_id id)
{
	struct walk w = cells_links(id);
	auto_link l = {0};
	const struct link_summary *many = rows_link_summary(c->v, id);
	bool all = true;

	/* The name that changed last is the most likely to be outside. */
	if (many && cells_link(c->v, id, many->excluded, &l) && l.count)
		all = is_within(c, &l.heads[0].o);
	while (all && cells_links_next(c->v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			all = all && is_within(c, &l.heads[k].o);
	return all;
}

/* A move that was skipped then, and is not now, shows further up: so the climb goes to the root. */
static bool dir_is_under(struct climb *c, struct inode_id id)
{
	enum holding_word word = HOLDING_SILENT;
	auto_dir d = {0};

	for (; c->steps++ < HOLDING_DEPTH_MAX; id = dirs_effective(&d)->parent) {
		word = word ? word : c->rule->of(c->rule->arg, id);
		if (inode_equal(id, INODE_ROOT) || (word && !c->past))
			return word == HOLDING_YES;
		if (!cells_dir(c->v, id, &d) || (c->past && (d.level || !links_are_within(c, id))))
			return false;
	}
	return !c->past;
}

static bool is_under(struct climb *c, const struct inode_row *i)
{
	struct walk w = cells_live_links(c->v, i->id);
	struct place_row p;

	if (!c->rule->of)
		return true;
	if (i->type == TYPE_DIR)
		return dir_is_under(c, i->id);
	const enum holding_word word = c->rule->of(c->rule->arg, i->id);
	if (word)
		return word == HOLDING_YES;
	bool named = false;
	for (; reg_next_place(c->v, &w, i, &p); named = true)
		if (dir_is_under(c, p.parent))
			return true;
	return !named && reg_kept(c->v, i, &p) && dir_is_under(c, p.parent);
}

bool holding_is_under(struct view *v, struct inode_id id, const struct holding_rule *r)
{
	struct climb c = {.v = v, .rule = r};
	auto_inode i = {0};

	v->bad = ERR_OK;
	return (cells_inode(v, id, &i) && is_under(&c, &i)) || v->bad;
}

struct formers {
	uint32_t count;
	struct inode_id at[FORMERS_MAX];
};

/* Given the former directories at the path of dir's parent, find those at the path of dir. */
static struct formers formers_of(struct view *v, struct inode_id dir, const struct formers *above,
				 int64_t moved_since_ms)
{
	struct formers found = {0};
	struct history_name h;
	auto_dir d = {0};

	if (!cells_dir(v, dir, &d))
		return found;
	const struct place *at = dirs_effective(&d);

	for (uint32_t k = 0; k <= above->count; k++) {
		struct walk w = history_names(k ? above->at[k - 1] : at->parent, at->name);

		while (found.count < FORMERS_MAX && history_names_next(v, &w, &h))
			if (h.type == TYPE_DIR &&
			    (h.since_ms > moved_since_ms || !dirs_live(v, h.inode)))
				found.at[found.count++] = h.inode;
	}
	return found;
}

bool holding_replaces(struct view *v, struct inode_id dir, const struct holding_rule *r,
		      int64_t moved_since_ms, struct inode_id *former)
{
	enum holding_word word = HOLDING_SILENT;
	struct formers all = {0};
	struct ids path = {0};

	v->bad = ERR_OK;
	if (!r->of || !dirs_live(v, dir) || r->of(r->arg, dir))
		return false;
	for (struct inode_id up; path.count < HOLDING_DEPTH_MAX && dirs_parent(v, dir, &up);
	     dir = up)
		rows_ids_push(v, &path, dir);
	for (uint32_t k = path.count; k-- > 0;)
		all = formers_of(v, path.at[k], &all, moved_since_ms);
	rows_ids_fini(&path);
	for (uint32_t k = 0; k < all.count && !word; k++) {
		*former = all.at[k];
		word = r->of(r->arg, *former);
	}
	return word == HOLDING_YES;
}

bool holding_was_under(struct view *v, struct inode_id id, const struct holding_rule *r,
		       const struct vector *vec)
{
	struct climb c = {.v = v, .rule = r, .past = true, .vec = vec};
	auto_inode i = {0};

	v->bad = ERR_OK;
	bool all = cells_inode(v, id, &i) && links_are_within(&c, id);
	for (uint32_t k = 0; all && k < i.heads_count; k++)
		all = is_within(&c, &i.heads[k].o);
	for (uint32_t k = 0; all && k < i.discards_count; k++) /* one can bring a file back */
		all = is_within(&c, &i.discards[k]);
	return all && is_under(&c, &i) && !v->bad;
}

static bool has_moved_since(struct view *v, struct inode_id id, uint64_t t)
{
	struct walk w = cells_links(id);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (l.heads[k].o.t > t)
				return true;
	return false;
}

static bool ancestors_moved_since(struct view *v, struct inode_id dir, uint64_t t)
{
	auto_dir d = {0};

	for (uint32_t steps = 0; !inode_equal(dir, INODE_ROOT); dir = dirs_effective(&d)->parent)
		if (steps++ == HOLDING_DEPTH_MAX || !cells_dir(v, dir, &d) ||
		    has_moved_since(v, dir, t))
			return true;
	return false;
}

bool holding_stayed_outside(struct view *v, struct inode_id id, const struct holding_rule *r,
			    uint64_t t)
{
	struct walk w = cells_links(id);
	struct place_row p;
	auto_inode i = {0};
	bool named = false;

	if (holding_is_under(v, id, r) || !cells_inode(v, id, &i) || has_moved_since(v, id, t))
		return false;
	for (; reg_next_place(v, &w, &i, &p); named = true)
		if (ancestors_moved_since(v, p.parent, t))
			return false;
	return named && !v->bad;
}
