// SPDX-License-Identifier: MIT
/*
 * exchange_move.c - see exchange_move.h
 *
 * The move of a directory can depend on others: its new parent has yet to arrive, or its new name
 * has yet to be vacated.  Those go first.  If they form a cycle, as in a swap, a directory is
 * *parked* under a temporary name.  A cycle of parents alone needs a move from each side, and his
 * is refused.
 */
#include "exchange/exchange_move.h"
#include "base/cleanup.h"
#include <stdio.h>

#define PARKED_PREFIX "peerfs-moving-"

struct known { /* an entry of the base; the paths are borrowed */
	struct bytes was;
	struct exchange_pair base;
	struct bytes at[EXCHANGE_SIDES]; /* empty if that side no longer has it */
	enum exchange_side by; /* the side whose path counts, if it is displaced */
};

/* ---- the index, whose keys are an id and a path ---- */

static struct bytes place_key(struct inode_id id, struct bytes path, struct wr *to)
{
	ids_key_inode(to, id);
	wr_bytes(to, path);
	(void)exchange_tree_need(to->bad ? nullptr : to);
	return wr_view(to);
}

void exchange_move_index(struct exchange_trees *t, enum exchange_side side, struct bytes path,
			 const struct exchange_entry *old, const struct exchange_entry *entry)
{
	auto_wr old_key = {}, key = {};

	if (old->type)
		(void)map_del(t->places[side], place_key(old->id, path, &old_key));
	if (entry->type)
		exchange_tree_store(t->places[side], place_key(entry->id, path, &key),
				    bytes_text(""));
}

static bool has_id(const struct exchange_entry *entry, const struct exchange_entry *base)
{
	return base->type && entry->type == base->type && inode_equal(entry->id, base->id);
}

struct bytes exchange_move_locate(const struct exchange_trees *t, enum exchange_side side,
				  struct inode_id id)
{
	uint8_t storage[INODE_ID_LEN];
	const struct bytes prefix = ids_key(storage, id);
	struct bytes key, unused;

	if (!map_next(t->places[side], prefix, true, &key, &unused) || !bytes_prefix(key, prefix))
		return bytes_text("");
	return (struct bytes){key.at + prefix.len, key.len - prefix.len};
}

/* Return the path at which a side has an entry of the base, or an empty one. */
static struct bytes find_place(const struct exchange_trees *t, enum exchange_side side,
			       struct bytes was, const struct exchange_entry *base)
{
	struct exchange_entry entry = exchange_tree_get(t->side[side], was);

	if (has_id(&entry, base))
		return was;
	const struct bytes path = exchange_move_locate(t, side, base->id);

	entry = exchange_tree_get(t->side[side], path);
	return has_id(&entry, base) ? path : bytes_text("");
}

/* ---- entries of the base ---- */

static bool is_displaced_on(const struct known *k, enum exchange_side side)
{
	return k->at[side].len && !bytes_equal(k->at[side], k->was);
}

/* Return true if a side has moved the entry itself, and not only a directory above it. */
static bool has_moved(const struct exchange_trees *t, const struct known *k,
		      enum exchange_side side)
{
	if (!is_displaced_on(k, side))
		return false;
	if (!bytes_equal(exchange_tree_name(k->at[side]), exchange_tree_name(k->was)))
		return true;
	const struct exchange_pair old = exchange_base_get(&t->base, exchange_tree_parent(k->was));
	const struct exchange_entry parent =
		exchange_tree_get(t->side[side], exchange_tree_parent(k->at[side]));

	return !has_id(&parent, &old.side[side]);
}

static bool is_directory(const struct known *k)
{
	return k->base.side[k->by].type == EXCHANGE_DIR;
}

/* Describe the entry that the base has at a path.  Returns false unless it is displaced. */
static bool find_displaced(const struct exchange_trees *t, struct bytes was, struct known *ret)
{
	*ret = (struct known){was, .base = exchange_base_get(&t->base, was)};
	for (enum exchange_side s = 0; s < EXCHANGE_SIDES; s++)
		ret->at[s] = find_place(t, s, was, &ret->base.side[s]);
	if (is_displaced_on(ret, EXCHANGE_THEIRS) && !has_moved(t, ret, EXCHANGE_OURS)) /* M1 */
		ret->by = EXCHANGE_THEIRS;
	return is_displaced_on(ret, ret->by);
}

/* The displaced entries that the base or either side has at one path. */
struct concerned {
	struct known all[1 + EXCHANGE_SIDES];
	size_t count;
};

static void find_concerned(const struct exchange_trees *t, struct bytes path, struct concerned *ret)
{
	const struct exchange_pair base = exchange_base_get(&t->base, path);

	ret->count = find_displaced(t, path, &ret->all[0]);
	for (enum exchange_side s = 0; s < EXCHANGE_SIDES; s++) {
		const struct exchange_entry entry = exchange_tree_get(t->side[s], path);
		struct known *k = &ret->all[ret->count];
		struct bytes was;

		if (!entry.type || has_id(&entry, &base.side[s]))
			continue;
		if (exchange_base_find(&t->base, s, entry.id, &was) && find_displaced(t, was, k))
			ret->count += bytes_equal(k->at[s], path);
	}
}

/* Extend a prefix of a path, which is empty at first, by one name.  Returns false at the end. */
static bool next_prefix(struct bytes path, struct bytes *prefix)
{
	if (prefix->len == path.len)
		return false;
	const uint8_t *slash = memchr(path.at + prefix->len + 1, '/', path.len - prefix->len - 1);

	*prefix = (struct bytes){path.at, slash ? (size_t)(slash - path.at) : path.len};
	return true;
}

/* ---- steps ---- */

static char *copy_of(struct bytes path)
{
	return exchange_tree_join(path, bytes_text(""));
}

static struct exchange_move step_of(enum exchange_step step, const struct known *k,
				    enum exchange_side side, struct bytes to)
{
	return (struct exchange_move){step, side, .was = copy_of(k->was),
				      .from = copy_of(k->at[side]), .to = copy_of(to)};
}

void exchange_move_fini(struct exchange_move *move)
{
	free(move->was);
	free(move->from);
	free(move->to);
	*move = (struct exchange_move){};
}

/* Return true if the base has an entry at or below a path. */
static bool is_in_base(const struct exchange_trees *t, struct bytes path)
{
	auto_exchange_walk below = {t->base.pairs, .dir = path};
	struct bytes unused;

	return map_get(t->base.pairs, path, &unused) || exchange_tree_walk(&below);
}

static bool is_parked(struct bytes path)
{
	return bytes_prefix(exchange_tree_name(path), bytes_text(PARKED_PREFIX));
}

/* Return an unused temporary path in a directory.  The caller frees it. */
static char *find_parking(const struct exchange_trees *t, struct bytes dir)
{
	if (dir.len + NAME_BYTES_MAX >= EXCHANGE_PATH_MAX)
		dir = bytes_text("");
	for (unsigned number = 1;; number++) {
		char name[32];

		(void)snprintf(name, sizeof(name), PARKED_PREFIX "%u", number);
		char *text = exchange_tree_join(dir, bytes_text(name));
		const struct bytes path = bytes_text(text);

		if (!is_in_base(t, path) && !exchange_tree_get(t->side[EXCHANGE_OURS], path).type &&
		    !exchange_tree_get(t->side[EXCHANGE_THEIRS], path).type)
			return text;
		free(text);
	}
}

/* Move the base of a path aside.  Each side that has the entry then seems to have moved it. */
static struct exchange_move park_base(const struct exchange_trees *t, struct bytes was)
{
	return (struct exchange_move){EXCHANGE_STEP_MOVE_BASE, .was = copy_of(was),
				      .from = copy_of(bytes_text("")),
				      .to = find_parking(t, bytes_text(""))};
}

static struct exchange_move detach(const struct known *k)
{
	return step_of(EXCHANGE_STEP_DETACH, k, k->by, k->was);
}

static struct exchange_move refuse(const struct exchange_trees *t, const struct known *k,
				   enum exchange_refusal refusal)
{
	if (!k->at[EXCHANGE_OURS].len) /* There is no path to go back to. */
		return detach(k);
	auto_free char *parking = find_parking(t, bytes_text(""));
	struct exchange_move move =
		step_of(EXCHANGE_STEP_REFUSE, k, EXCHANGE_THEIRS, bytes_text(parking));

	move.refusal = refusal;
	return move;
}

/* Let the other side repeat the move that counts.  The new path is free there, and in the base. */
static struct exchange_move repeat(const struct exchange_trees *t, const struct known *k)
{
	const enum exchange_side to = exchange_tree_other(k->by);
	const struct bytes path = k->at[k->by];
	const bool is_told = is_parked(k->was);

	if (bytes_equal(k->at[to], path))
		return step_of(EXCHANGE_STEP_MOVE_BASE, k, to, path);
	if (to == EXCHANGE_THEIRS && has_moved(t, k, to) && !is_told) /* M1 */
		return refuse(t, k, EXCHANGE_REFUSED_BY_MEMBER);
	return step_of(EXCHANGE_STEP_RENAME, k, to, path);
}

/* ---- directories ---- */

static bool has_private_entries(const struct exchange_trees *t, struct bytes dir)
{
	auto_exchange_walk below = {t->side[EXCHANGE_OURS], .dir = dir};

	while (exchange_tree_walk(&below))
		if (exchange_private_judge(t, bytes_text(below.path)))
			return true;
	return false;
}

/* Return true if a link in a directory of ours would get another target by a move. */
static bool redirects_link(const struct exchange_trees *t, struct bytes from, struct bytes to)
{
	auto_exchange_walk below = {t->side[EXCHANGE_OURS], .dir = from};

	if (bytes_equal(exchange_tree_parent(from), exchange_tree_parent(to)))
		return false;
	while (exchange_tree_walk(&below)) {
		const struct exchange_entry e =
			exchange_tree_get(below.map, bytes_text(below.path));

		if (e.climb != EXCHANGE_CLIMB_ANY &&
		    exchange_private_leads_out(&e, bytes_text(below.path + from.len + 1)))
			return true;
	}
	return false;
}

/* Let the entries of a directory move one by one, because it cannot move as a whole. */
static struct exchange_move split(const struct exchange_trees *t, const struct known *k)
{
	if (k->by == EXCHANGE_OURS || !k->at[EXCHANGE_OURS].len)
		return detach(k);
	if (has_private_entries(t, k->at[EXCHANGE_OURS])) /* M3 */
		return refuse(t, k, EXCHANGE_REFUSED_TO_SPLIT);
	return detach(k);
}

/* Return the step that replaces the move of a directory to a path, if the move must not cross. */
static struct exchange_move find_obstacle(const struct exchange_trees *t, const struct known *k,
					  struct bytes path)
{
	const struct bytes ours = k->at[EXCHANGE_OURS];

	if (k->by == EXCHANGE_OURS)
		return t->is_closed[EXCHANGE_THEIRS] ? detach(k) : (struct exchange_move){};
	const enum exchange_privacy privacy = exchange_private_judge(t, ours);
	const enum exchange_answer keeps_rules = exchange_git_keeps_rules(t->git, ours, path);

	if (privacy == EXCHANGE_UNDECIDED || keeps_rules == EXCHANGE_UNKNOWN)
		return step_of(EXCHANGE_STEP_AWAIT_RULES, k, EXCHANGE_OURS, path);
	if (privacy) /* The directory has become private since it crossed. */
		return detach(k);
	if (t->is_closed[EXCHANGE_OURS])
		return refuse(t, k, EXCHANGE_REFUSED_AS_READER);
	if (keeps_rules == EXCHANGE_NO) /* M2 */
		return refuse(t, k, EXCHANGE_REFUSED_BY_RULES);
	const enum exchange_release_change releases = exchange_private_judge_move(t, ours, path);

	if (releases == EXCHANGE_LOSES_RELEASE)
		return refuse(t, k, EXCHANGE_REFUSED_BY_RELEASE);
	if (releases == EXCHANGE_GAINS_RELEASE) /* M2: any computer may have ignored files in it. */
		return split(t, k);
	if (redirects_link(t, ours, path))
		return split(t, k);
	return (struct exchange_move){};
}

/* Return the first entry at or below a path that has no entries itself.  The caller frees it. */
static char *find_leaf(const struct map *tree, struct bytes path)
{
	for (char *leaf = copy_of(path);;) {
		auto_exchange_walk below = {tree, .dir = bytes_text(leaf)};

		if (!exchange_tree_walk(&below))
			return leaf;
		free(leaf);
		leaf = copy_of(bytes_text(below.path));
	}
}

/* Return true if an entry without entries is unchanged, and the other side has removed it. */
static bool is_obsolete(const struct exchange_trees *t, enum exchange_side side, struct bytes path)
{
	const enum exchange_side other = exchange_tree_other(side);
	const struct exchange_entry entry = exchange_tree_get(t->side[side], path);
	const struct exchange_pair base = exchange_base_get(&t->base, path);

	if (!has_id(&entry, &base.side[side]) || entry.holds_ignored)
		return false;
	if (exchange_tree_is_unsaved(&entry) || dot_compare(entry.version, base.side[side].version))
		return false;
	if (find_place(t, other, path, &base.side[other]).len)
		return false;
	return exchange_private_judge(t, path) == EXCHANGE_PUBLIC;
}

/* The other side has a directory at the new path.  Remove that from the bottom up if the move has
 * replaced it.  Otherwise the two directories merge. */
static struct exchange_move displace(const struct exchange_trees *t, const struct known *k)
{
	const enum exchange_side to = exchange_tree_other(k->by);
	auto_free char *leaf = find_leaf(t->side[to], k->at[k->by]);

	if (t->is_closed[to] || !is_obsolete(t, to, bytes_text(leaf)))
		return split(t, k);
	return step_of(EXCHANGE_STEP_REMOVE, k, to, bytes_text(leaf));
}

/* Return the part of a path at which a side has a file or a link, or an empty one. */
static struct bytes find_blocker(const struct map *tree, struct bytes path)
{
	for (struct bytes prefix = {}; next_prefix(path, &prefix);) {
		const enum exchange_type type = exchange_tree_get(tree, prefix).type;

		if (type && type != EXCHANGE_DIR)
			return prefix;
	}
	return bytes_text("");
}

/* Decide about a directory whose move depends on no other. */
static struct exchange_move move_directory(const struct exchange_trees *t, const struct known *k)
{
	const enum exchange_side to = exchange_tree_other(k->by);
	const struct bytes path = k->at[k->by];
	const enum exchange_privacy privacy = exchange_private_judge(t, path);
	const bool has_arrived = bytes_equal(k->at[to], path);
	const struct bytes blocker = find_blocker(t->side[to], path);

	if (privacy == EXCHANGE_UNDECIDED)
		return step_of(EXCHANGE_STEP_AWAIT_RULES, k, to, path);
	if (privacy) /* M4 */
		return detach(k);
	if (k->at[to].len && !has_arrived) {
		const struct exchange_move instead = find_obstacle(t, k, path);

		if (instead.step)
			return instead;
	}
	if (blocker.len)
		return k->at[to].len ? step_of(EXCHANGE_STEP_MAKE_ROOM, k, to, blocker) : detach(k);
	if (!has_arrived && exchange_tree_get(t->side[to], path).type)
		return displace(t, k);
	if (is_in_base(t, path)) /* Neither side has that entry here any more. */
		return park_base(t, path);
	if (!k->at[to].len)
		return step_of(EXCHANGE_STEP_REVIVE, k, to, path);
	return repeat(t, k);
}

struct dependency {
	struct known on;
	struct bytes vacates; /* the path that it must leave; empty if it is a parent */
};

/* Find a directory that must move before another can.  The nearest parent counts, because its move
 * may take the path out of the directories above it. */
static bool find_dependency(const struct exchange_trees *t, const struct known *k,
			    struct dependency *ret)
{
	const struct bytes path = k->at[k->by];
	struct concerned found;
	bool has_parent = false;

	for (struct bytes prefix = {}; next_prefix(path, &prefix);) {
		find_concerned(t, prefix, &found);
		for (const struct known *other = found.all; other < found.all + found.count;
		     other++) {
			const bool arrives = bytes_equal(other->at[other->by], prefix);
			const bool is_parent = arrives || bytes_equal(other->at[k->by], prefix);

			if (!is_directory(other) || (is_parent && prefix.len == path.len))
				continue;
			if (!is_parent && has_parent)
				return true;
			*ret = (struct dependency){*other, is_parent ? bytes_text("") : prefix};
			if (!is_parent)
				return true;
			has_parent = true;
			break;
		}
	}
	return has_parent;
}

/* Free the path that a directory is going to leave, but cannot leave yet. */
static struct exchange_move park(const struct exchange_trees *t, const struct dependency *d)
{
	const struct known *k = &d->on;
	const enum exchange_side to = exchange_tree_other(k->by);

	if (!bytes_equal(k->at[to], d->vacates))
		return park_base(t, k->was);
	auto_free char *text = find_parking(t, exchange_tree_parent(d->vacates));
	const struct bytes parking = bytes_text(text);
	struct exchange_move instead = find_obstacle(t, k, k->at[k->by]);

	if (!instead.step)
		instead = find_obstacle(t, k, parking);
	if (instead.step)
		return instead;
	if (to == EXCHANGE_OURS && exchange_private_judge(t, parking))
		return refuse(t, k, EXCHANGE_REFUSED_BY_RULES);
	return step_of(EXCHANGE_STEP_RENAME, k, to, parking);
}

/* Return the step that records the parking of a directory, if a kill has prevented that.  The
 * temporary name would otherwise count as a user's choice. */
static struct exchange_move resume_parking(const struct exchange_trees *t, const struct known *k)
{
	if (is_parked(k->was))
		return (struct exchange_move){};
	for (enum exchange_side s = 0; s < EXCHANGE_SIDES; s++) {
		const struct bytes path = k->at[s];

		if (is_parked(path) && is_displaced_on(k, exchange_tree_other(s)) &&
		    !is_in_base(t, path) && !exchange_tree_is_below(path, k->was))
			return step_of(EXCHANGE_STEP_MOVE_BASE, k, s, path);
	}
	return (struct exchange_move){};
}

/* Follow the dependencies of a directory to their end, or break their cycle. */
static struct exchange_move resolve_directory(const struct exchange_trees *t, struct known k)
{
	struct map *seen = exchange_tree_need(map_new());
	struct dependency next, last_vacating = {};
	struct known last_his = k;
	struct bytes unused;
	struct exchange_move resumed = resume_parking(t, &k);
	bool is_cycle = false;

	while (!resumed.step && !is_cycle && find_dependency(t, &k, &next)) {
		exchange_tree_store(seen, k.was, bytes_text(""));
		k = next.on;
		if (next.vacates.len)
			last_vacating = next;
		if (k.by == EXCHANGE_THEIRS)
			last_his = k;
		is_cycle = map_get(seen, k.was, &unused);
		resumed = resume_parking(t, &k);
	}
	map_free(seen);
	if (resumed.step)
		return resumed;
	if (!is_cycle)
		return move_directory(t, &k);
	if (last_vacating.vacates.len)
		return park(t, &last_vacating);
	if (last_his.by == EXCHANGE_OURS)
		return detach(&k);
	return refuse(t, &last_his, EXCHANGE_REFUSED_BY_MEMBER);
}

/* Return the step for the topmost displaced directory at or above a path. */
static struct exchange_move find_along(const struct exchange_trees *t, struct bytes path)
{
	struct concerned found;

	for (struct bytes prefix = {}; next_prefix(path, &prefix);) {
		find_concerned(t, prefix, &found);
		for (size_t i = 0; i < found.count; i++)
			if (is_directory(&found.all[i]))
				return resolve_directory(t, found.all[i]);
	}
	return (struct exchange_move){};
}

/* ---- files and links ---- */

/* Return true if the other side can repeat a rename.  Otherwise the contents cross by path. */
static bool may_repeat(const struct exchange_trees *t, const struct known *k)
{
	const enum exchange_side to = exchange_tree_other(k->by);
	const struct bytes path = k->at[k->by];

	if (!k->at[to].len || t->is_closed[to]) /* A rename wins over a removal. */
		return false;
	if (to == EXCHANGE_OURS && k->base.side[to].type == EXCHANGE_LINK)
		return false; /* His link may have another target now, and must be judged again. */
	if (exchange_tree_get(t->side[k->by], k->was).type)
		return false; /* The file is the backup of a save, which an edit must not follow. */
	if (exchange_tree_get(t->side[to], path).type && !bytes_equal(k->at[to], path))
		return false;
	if (is_in_base(t, path))
		return false;
	return !exchange_private_judge(t, path) && !exchange_private_judge(t, k->at[to]); /* M4 */
}

static struct exchange_move resolve_file(const struct exchange_trees *t, const struct known *k)
{
	const struct bytes paths[] = {k->was, k->at[EXCHANGE_OURS], k->at[EXCHANGE_THEIRS]};

	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		const struct exchange_move first = find_along(t, paths[i]);

		if (first.step)
			return first;
	}
	return may_repeat(t, k) ? repeat(t, k) : (struct exchange_move){};
}

/* An edit crosses as a new file, so a concurrent rename brings the old file back.  Between members
 * the edit would be at the new name, so move it there. */
static struct exchange_move follow_rename(const struct exchange_trees *t, enum exchange_side side,
					  struct bytes path)
{
	const struct exchange_entry old = exchange_tree_get(t->side[side], path);
	struct bytes unused;

	if (inode_none(old.successor) || t->is_closed[side])
		return (struct exchange_move){};
	if (exchange_base_find(&t->base, side, old.id, &unused)) /* It has crossed again. */
		return (struct exchange_move){};
	if (is_in_base(t, path) || exchange_tree_get(t->side[exchange_tree_other(side)], path).type)
		return (struct exchange_move){};
	const struct bytes from = exchange_move_locate(t, side, old.successor);

	if (!from.len || exchange_private_judge(t, from) || exchange_private_judge(t, path))
		return (struct exchange_move){};
	return (struct exchange_move){EXCHANGE_STEP_FOLLOW, side, .was = copy_of(bytes_text("")),
				      .from = copy_of(from), .to = copy_of(path)};
}

struct exchange_move exchange_move_find(const struct exchange_trees *t, struct bytes path)
{
	struct exchange_move move = find_along(t, path);
	struct concerned found;

	find_concerned(t, path, &found);
	for (size_t i = 0; i < found.count && !move.step; i++)
		move = resolve_file(t, &found.all[i]);
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES && !move.step; side++)
		move = follow_rename(t, side, path);
	return move;
}
