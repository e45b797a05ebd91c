// SPDX-License-Identifier: MIT
/* exchange_plan.c - see exchange_plan.h */
#include "exchange/exchange_plan.h"
#include "base/cleanup.h"

struct facts { /* about one path */
	const struct exchange_trees *trees;
	struct bytes path;
	struct exchange_pair now, base;
	bool has_changed[EXCHANGE_SIDES];
};

bool exchange_plan_is_unchanged(const struct exchange_entry *entry,
				const struct exchange_entry *base)
{
	if (entry->type != base->type)
		return false;
	if (!exchange_tree_is_unsaved(base))
		return dot_compare(entry->version, base->version) == 0;
	/* The exchange has written the file, and has not seen its version yet. */
	if (!inode_equal(entry->id, base->id) || entry->is_edited)
		return false;
	return exchange_tree_is_unsaved(entry) ||
	       (entry->size == base->size && entry->mtime_ns == base->mtime_ns);
}

static struct facts gather(const struct exchange_trees *t, struct bytes path)
{
	struct facts f = {t, path, .base = exchange_base_get(&t->base, path)};

	for (size_t s = 0; s < EXCHANGE_SIDES; s++) {
		f.now.side[s] = exchange_tree_get(t->side[s], path);
		f.has_changed[s] = !exchange_plan_is_unchanged(&f.now.side[s], &f.base.side[s]);
	}
	return f;
}

/* ---- actions ---- */

static struct exchange_action nothing(void)
{
	return (struct exchange_action){EXCHANGE_NOTHING};
}

static struct exchange_action act(const struct facts *f, enum exchange_verb verb,
				  enum exchange_side to)
{
	return (struct exchange_action){.verb = verb,
					.phase = EXCHANGE_WRITES,
					.to = to,
					.path = f->path,
					.source = f->now.side[exchange_tree_other(to)],
					.target = f->now.side[to]};
}

static struct exchange_action wait_for(const struct facts *f, enum exchange_wait reason,
				       enum exchange_side to)
{
	struct exchange_action a = act(f, EXCHANGE_WAIT, to);

	a.phase = EXCHANGE_REMOVALS;
	a.wait = reason;
	return a;
}

static struct exchange_action record(const struct facts *f, const struct exchange_pair *base)
{
	struct exchange_action a = act(f, EXCHANGE_RECORD, EXCHANGE_OURS);

	a.base = *base;
	return exchange_base_equal(base, &f->base) ? nothing() : a;
}

static struct exchange_action copy(const struct facts *f, enum exchange_verb verb,
				   enum exchange_side to)
{
	struct exchange_action a = act(f, verb, to);

	a.source.is_conflict = false; /* The mark crosses next. */
	a.base.side[EXCHANGE_OURS] = a.base.side[EXCHANGE_THEIRS] = a.source;
	/* His rules must be in force before his other files are judged. */
	if (to == EXCHANGE_OURS &&
	    bytes_equal(exchange_tree_name(f->path), bytes_text(EXCHANGE_GIT_IGNORE)))
		a.phase = EXCHANGE_RENAMES;
	return a;
}

/* Return the base for two entries with equal contents, such that one side's attributes cross. */
static struct exchange_pair base_of_equal(const struct facts *f, enum exchange_side from)
{
	const enum exchange_side to = exchange_tree_other(from);
	struct exchange_pair base = f->now;

	base.side[from].mode = base.side[to].mode;
	base.side[from].mtime_ns = base.side[to].mtime_ns;
	base.side[from].is_conflict = base.side[to].is_conflict = false;
	return base;
}

/* ---- a path that one side lacks ---- */

/* Let an action wait for the directory of its path, or make the topmost one that is missing. */
static struct exchange_action with_parents(const struct facts *f, const struct exchange_action *a)
{
	const struct map *tree = f->trees->side[a->to];
	struct bytes missing = f->path;

	while (!exchange_tree_get(tree, exchange_tree_parent(missing)).type) {
		missing = exchange_tree_parent(missing);
		assert(missing.len);
	}
	if (exchange_tree_get(tree, exchange_tree_parent(missing)).type != EXCHANGE_DIR)
		return wait_for(f, EXCHANGE_AWAITS_OTHER_PATH, a->to);
	if (missing.len == f->path.len)
		return *a;
	const struct facts parent = gather(f->trees, missing);
	struct exchange_action first = copy(&parent, EXCHANGE_CREATE, a->to);

	assert(first.source.type == EXCHANGE_DIR);
	first.phase = a->phase;
	return first;
}

static struct exchange_action create(const struct facts *f, enum exchange_side to)
{
	const struct exchange_action a = copy(f, EXCHANGE_CREATE, to);

	return with_parents(f, &a);
}

enum remains { REMAINS_NONE, REMAINS_FOR_NOW, REMAINS_FOR_GOOD };

/* Tell what keeps one side's entry from being removed. */
static enum remains find_remains(const struct facts *f, enum exchange_side side)
{
	const enum exchange_side other = exchange_tree_other(side);
	enum remains remains = f->now.side[side].holds_ignored ? REMAINS_FOR_GOOD : REMAINS_NONE;
	auto_exchange_walk below = {f->trees->side[side], .dir = f->path};

	while (exchange_tree_walk(&below)) {
		const struct facts inner = gather(f->trees, bytes_text(below.path));

		if (!inner.has_changed[side] && inner.base.side[other].type)
			return REMAINS_FOR_NOW;
		remains = REMAINS_FOR_GOOD;
	}
	return remains;
}

static struct exchange_action clash(const struct facts *f)
{
	const struct exchange_entry *was = &f->base.side[EXCHANGE_OURS];
	struct exchange_action a = act(f, EXCHANGE_CLASH, EXCHANGE_THEIRS);

	a.compares = a.source.type == EXCHANGE_FILE && a.target.type == EXCHANGE_FILE &&
		     a.source.size == a.target.size;
	a.base_if_equal = base_of_equal(f, EXCHANGE_OURS);
	/* A checkout of another branch and back gives the same contents a new version. */
	a.compares_base = a.source.type == EXCHANGE_FILE && was->type == EXCHANGE_FILE &&
			  a.source.size == was->size && !exchange_tree_is_unsaved(was);
	return a;
}

/* Remove an entry that the other side has removed, or has replaced by another kind of entry. */
static struct exchange_action remove_entry(const struct facts *f, enum exchange_side side)
{
	const enum remains remains = find_remains(f, side);
	struct exchange_action a = act(f, EXCHANGE_REMOVE, side);

	assert(!f->has_changed[side]); /* P1 */
	if (remains == REMAINS_FOR_NOW)
		return wait_for(f, EXCHANGE_AWAITS_OTHER_PATH, side);
	if (remains == REMAINS_FOR_GOOD) /* P2 */
		a = a.source.type ? clash(f) : record(f, &f->now);
	a.phase = EXCHANGE_REMOVALS;
	return a;
}

static struct exchange_action decide_one_sided(const struct facts *f, enum exchange_side has)
{
	const enum exchange_side lacks = exchange_tree_other(has);
	const struct exchange_entry *now = &f->now.side[has];

	if (f->has_changed[has]) /* An edit wins over a removal. */
		return create(f, lacks);
	if (now->type == EXCHANGE_DIR && !inode_equal(now->id, f->base.side[has].id))
		return create(f, lacks); /* The other side has removed an earlier directory. */
	if (!f->base.side[lacks].type) /* The directory only stays for its private entries. */
		return nothing();
	return remove_entry(f, has);
}

/* ---- a path that both sides have ---- */

/* Only a new mark crosses, so a conflict that one side has accepted is not listed there again. */
static struct exchange_action decide_mark(const struct facts *f)
{
	for (enum exchange_side by = 0; by < EXCHANGE_SIDES; by++) {
		struct exchange_action a = act(f, EXCHANGE_MARK, exchange_tree_other(by));

		a.base = f->now;
		if (a.source.is_conflict && !f->base.side[by].is_conflict && !a.target.is_conflict)
			return a;
	}
	return record(f, &f->now);
}

static struct exchange_action decide_attributes(const struct facts *f)
{
	for (enum exchange_side by = 0; by < EXCHANGE_SIDES; by++) { /* Ours wins a tie. */
		const struct exchange_entry *was = &f->base.side[by];
		struct exchange_action a = act(f, EXCHANGE_SET, exchange_tree_other(by));

		a.base = f->base;
		if (a.source.mode == was->mode)
			a.source.mode = a.target.mode;
		else
			a.base.side[by].mode = a.base.side[a.to].mode = a.source.mode;
		if (a.source.mtime_ns == was->mtime_ns)
			a.source.mtime_ns = a.target.mtime_ns;
		else
			a.base.side[by].mtime_ns = a.base.side[a.to].mtime_ns = a.source.mtime_ns;
		if (a.source.mode != a.target.mode || a.source.mtime_ns != a.target.mtime_ns)
			return a;
	}
	return decide_mark(f);
}

static struct exchange_action replace(const struct facts *f, enum exchange_side to)
{
	const enum exchange_side by = exchange_tree_other(to);
	struct exchange_action a = copy(f, EXCHANGE_REPLACE, to);

	assert(!f->has_changed[to]); /* P1 */
	if (a.source.mode == f->base.side[by].mode) { /* A chmod of the target then crosses next. */
		a.source.mode = a.target.mode;
		a.base.side[to].mode = f->base.side[to].mode;
	}
	a.earlier = f->base.side[by];
	a.earlier.file = a.earlier.id;
	a.continues = inode_equal(a.source.id, f->base.side[by].id);
	/* A restore gives the same contents a new version. */
	a.compares =
		a.source.size == a.target.size && a.source.mtime_ns == f->base.side[by].mtime_ns;
	a.base_if_equal = base_of_equal(f, by);
	return a;
}

static struct exchange_action decide_two_sided(const struct facts *f)
{
	const struct exchange_entry *ours = &f->now.side[EXCHANGE_OURS];
	const struct exchange_entry *theirs = &f->now.side[EXCHANGE_THEIRS];
	const enum exchange_side to =
		f->has_changed[EXCHANGE_OURS] ? EXCHANGE_THEIRS : EXCHANGE_OURS;
	const bool are_files = ours->type == EXCHANGE_FILE && theirs->type == EXCHANGE_FILE;

	if (!f->has_changed[EXCHANGE_OURS] && !f->has_changed[EXCHANGE_THEIRS])
		return decide_attributes(f);
	if (!are_files && exchange_plan_is_unchanged(ours, theirs)) { /* directories, equal links */
		const struct exchange_pair base = base_of_equal(f, EXCHANGE_OURS);

		return record(f, &base);
	}
	if (f->has_changed[to])
		return clash(f);
	return are_files ? replace(f, to) : remove_entry(f, to);
}

/* ---- any path ---- */

static enum exchange_privacy judge(const struct facts *f)
{
	/* Her removal of a file that he has shows him nothing, even if git no longer tracks it. */
	if (!f->now.side[EXCHANGE_OURS].type && f->base.side[EXCHANGE_OURS].type &&
	    !f->has_changed[EXCHANGE_THEIRS])
		return EXCHANGE_PUBLIC;
	return exchange_private_judge(f->trees, f->path);
}

static struct exchange_action decide_public(const struct facts *f)
{
	for (enum exchange_side s = 0; s < EXCHANGE_SIDES; s++) {
		if (!exchange_tree_is_unsaved(&f->now.side[s]))
			continue;
		/* The version of a file that the exchange has written comes as another change. */
		return f->has_changed[s] ? wait_for(f, EXCHANGE_AWAITS_SAVE, exchange_tree_other(s))
					 : nothing();
	}
	if (!f->now.side[EXCHANGE_THEIRS].type)
		return decide_one_sided(f, EXCHANGE_OURS);
	if (!f->now.side[EXCHANGE_OURS].type)
		return decide_one_sided(f, EXCHANGE_THEIRS);
	return decide_two_sided(f);
}

static struct exchange_action decide_by_path(const struct exchange_trees *t, struct bytes path)
{
	const struct facts f = gather(t, path);
	struct exchange_action a = record(&f, &(struct exchange_pair){});

	assert(path.len);
	if (!f.now.side[EXCHANGE_OURS].type && !f.now.side[EXCHANGE_THEIRS].type)
		return a;
	const enum exchange_privacy privacy = judge(&f);

	if (privacy == EXCHANGE_UNDECIDED)
		return wait_for(&f, EXCHANGE_AWAITS_RULES,
				f.has_changed[EXCHANGE_OURS] ? EXCHANGE_THEIRS : EXCHANGE_OURS);
	if (privacy) { /* P2 */
		a = act(&f, EXCHANGE_HOLD, EXCHANGE_OURS);
		a.privacy = privacy;
		return a;
	}
	a = decide_public(&f);
	if (a.verb == EXCHANGE_NOTHING || a.verb == EXCHANGE_RECORD)
		return a;
	if (t->is_closed[a.to] && a.verb != EXCHANGE_CLASH) /* That shows him nothing of hers. */
		return nothing();
	return a;
}

/* ---- moves ---- */

static struct exchange_action make_room(const struct facts *f, enum exchange_side side)
{
	struct exchange_action a = decide_by_path(f->trees, f->path);

	if (a.verb != EXCHANGE_REMOVE && a.verb != EXCHANGE_CLASH)
		return wait_for(f, EXCHANGE_AWAITS_OTHER_PATH, side);
	a.phase = EXCHANGE_RENAMES;
	return a;
}

static struct exchange_action decide_move(const struct exchange_trees *t,
					  const struct exchange_move *move)
{
	const struct facts f = gather(t, bytes_text(move->to));
	struct exchange_action a = {.verb = EXCHANGE_RECORD,
				    .phase = EXCHANGE_RENAMES,
				    .to = move->side,
				    .path = f.path,
				    .from = bytes_text(move->from),
				    .was = bytes_text(move->was),
				    .base = exchange_base_get(&t->base, bytes_text(move->was)),
				    .refusal = move->refusal};

	switch (move->step) {
	case EXCHANGE_STEP_RENAME:
		a.verb = EXCHANGE_RENAME;
		a.target = exchange_tree_get(t->side[a.to], a.from);
		return with_parents(&f, &a);
	case EXCHANGE_STEP_REVIVE:
		a.base = (struct exchange_pair){};
		return a;
	case EXCHANGE_STEP_REFUSE:
		a.verb = EXCHANGE_REFUSE;
		return a;
	case EXCHANGE_STEP_DETACH:
		a.was = bytes_text("");
		a.base.side[move->side].id = (struct inode_id){};
		return a;
	case EXCHANGE_STEP_REMOVE:
		return (struct exchange_action){EXCHANGE_REMOVE, EXCHANGE_RENAMES, a.to, f.path,
						.target = f.now.side[a.to]};
	case EXCHANGE_STEP_FOLLOW:
		a.verb = EXCHANGE_FOLLOW;
		a.source = exchange_tree_get(t->side[a.to], a.from);
		a.target = f.now.side[a.to];
		return a;
	case EXCHANGE_STEP_MAKE_ROOM:
		return make_room(&f, move->side);
	case EXCHANGE_STEP_AWAIT_RULES:
		return wait_for(&f, EXCHANGE_AWAITS_RULES, move->side);
	case EXCHANGE_STEP_MOVE_BASE:
	case EXCHANGE_STEP_NONE:
		break;
	}
	assert(move->step == EXCHANGE_STEP_MOVE_BASE);
	return a;
}

struct exchange_action exchange_plan_decide(const struct exchange_trees *t, struct bytes path,
					    const struct exchange_move *move)
{
	return move->step ? decide_move(t, move) : decide_by_path(t, path);
}

void exchange_plan_record(struct exchange_trees *t, const struct exchange_action *action,
			  struct inode_id created)
{
	struct exchange_pair base = action->base;
	struct exchange_entry *made = &base.side[action->to];

	if (action->was.len)
		exchange_base_move(&t->base, action->was, action->path);
	if (action->verb == EXCHANGE_CREATE || action->verb == EXCHANGE_REPLACE) {
		made->id = created;
		made->mtime_ns = action->source.mtime_ns;
		if (made->type == EXCHANGE_FILE)
			made->version = (struct dot){};
	}
	exchange_base_put(&t->base, action->path, &base);
}
