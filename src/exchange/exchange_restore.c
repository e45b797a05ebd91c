// SPDX-License-Identifier: MIT
/* exchange_restore.c - see exchange_restore.h */
#include "exchange/exchange_restore.h"
#include "base/cleanup.h"
#include "os/clock.h"
#include "os/path_field.h"

/* The value of this note is a set of the following bits. */
static const uint8_t lacks_key[] = {EXCHANGE_NOTE_STORE, 'l'};

enum lacks : uint8_t {
	LACKS_OUR_CHANGES = 1 << EXCHANGE_OURS,
	LACKS_THEIR_CHANGES = 1 << EXCHANGE_THEIRS,
	LACKS_BASE = 1 << EXCHANGE_SIDES,
};

static unsigned get_lacks(const struct exchange_base *base)
{
	struct bytes noted;

	return map_get(base->notes, BYTES_OF(lacks_key), &noted) ? noted.at[0] : 0;
}

static void set_lacks(struct exchange_base *base, unsigned lacks)
{
	exchange_base_note(base, BYTES_OF(lacks_key),
			   (struct bytes){&(uint8_t){(uint8_t)lacks}, 1});
}

static void review_all(struct exchange_queue *q)
{
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++)
		exchange_queue_review(q, side, bytes_text(""), clock_usec());
}

void exchange_restore_check(struct exchange_folder *f)
{
	struct exchange_base *base = &f->queue->trees.base;
	const uint8_t key[] = {EXCHANGE_NOTE_STORE, (uint8_t)f->side};
	auto_exchange_walk known = {base->pairs, .dir = bytes_text("")};
	uint8_t incarnation[sizeof(uint64_t)];
	struct bytes noted;
	const bool is_noted = map_get(base->notes, BYTES_OF(key), &noted);

	bytes_put_u64(incarnation, f->incarnation);
	if (is_noted && bytes_equal(noted, BYTES_OF(incarnation)))
		return;
	if (is_noted) /* Otherwise the share is new. */
		set_lacks(base, LACKS_OUR_CHANGES | LACKS_THEIR_CHANGES | LACKS_BASE);
	while (exchange_tree_walk(&known))
		exchange_base_put(base, bytes_text(known.path), &(struct exchange_pair){});
	exchange_base_note(base, BYTES_OF(key), BYTES_OF(incarnation));
	review_all(f->queue);
}

bool exchange_restore_is_pending(const struct exchange_base *base)
{
	return get_lacks(base) != 0;
}

bool exchange_restore_has_caught_up(struct exchange_folder folders[EXCHANGE_SIDES])
{
	struct exchange_base *base = &folders->queue->trees.base;

	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++)
		if ((get_lacks(base) & 1U << side) && exchange_folder_has_caught_up(&folders[side]))
			set_lacks(base, get_lacks(base) & ~(1U << side));
	return get_lacks(base) == LACKS_BASE;
}

/* ---- old entries ---- */

struct question { /* whether an entry is old */
	const struct exchange_folder *own, *other;
	struct exchange_entry entry;
	const json_t *history; /* the answer of the other folder to "versions" */
};

static bool has_ended_later(const struct question *q, const json_t *past)
{
	const json_t *until = json_object_get(past, "until_ms");

	return until && json_integer_value(until) >= q->entry.changed_ms;
}

static bool find_past_file(const struct question *q, struct exchange_entry *ret)
{
	const json_t *versions = json_object_get(q->history, "versions");
	char why[EXCHANGE_WHY];

	for (size_t i = 0; i < json_array_size(versions); i++) {
		const json_t *past = json_array_get(versions, i);
		const struct inode_id dot = exchange_daemon_parse_id(field_text(past, "version"));

		if (field_number(past, "size") != q->entry.size || !has_ended_later(q, past))
			continue;
		ret->id = ret->file = exchange_daemon_parse_id(field_text(past, "inode"));
		ret->version = (struct dot){dot.inc, dot.op};
		if (exchange_daemon_is_equal(
			    q->own->daemon, (struct exchange_file){q->own->name, &q->entry},
			    (struct exchange_file){q->other->name, ret}, why) == EXCHANGE_YES)
			return true;
	}
	return false;
}

/* Return the id of an entry that the other side has moved within the directory, or zeros. */
static struct inode_id find_moved(const struct question *q)
{
	const struct exchange_folder *f = q->other;
	const struct bytes top = bytes_text(f->top);
	char text[PATHS_ENTRY_MAX];

	if (!path_field_get(q->history, "now", text, sizeof(text)) || text[0] != '/')
		return (struct inode_id){};
	if (!exchange_tree_is_below(bytes_text(text + 1), top))
		return (struct inode_id){};
	const char *path = text + 1 + (top.len ? top.len + 1 : 0);

	return exchange_tree_get(f->queue->trees.side[f->side], bytes_text(path)).id;
}

/* Find the other side's entry of which an entry is an old copy. */
static bool find_original(const struct question *q, struct exchange_entry *ret)
{
	*ret = q->entry;
	if (q->entry.type == EXCHANGE_FILE)
		return find_past_file(q, ret);
	ret->id = find_moved(q);
	return field_is(q->history, "type", q->entry.type == EXCHANGE_DIR ? "dir" : "symlink") &&
	       has_ended_later(q, q->history);
}

static bool may_be_old(const struct exchange_trees *t, enum exchange_side side, struct bytes path)
{
	const struct map *others = t->side[exchange_tree_other(side)];
	const struct exchange_entry own = exchange_tree_get(t->side[side], path);
	const struct exchange_entry other = exchange_tree_get(others, path);
	const struct bytes parent = exchange_tree_parent(path);

	if (exchange_tree_is_unsaved(&own) || exchange_base_get(&t->base, path).side[side].type)
		return false;
	if (own.type == other.type && own.size == other.size && own.mtime_ns == other.mtime_ns)
		return false; /* The plan compares them. */
	if (!exchange_tree_get(others, parent).type &&
	    !exchange_base_get(&t->base, parent).side[side].type)
		return false; /* A user may have put its directory back, which did not change it. */
	return exchange_private_judge(t, path) == EXCHANGE_PUBLIC;
}

static void adopt_if_old(struct exchange_folder *own, struct exchange_folder *other,
			 struct bytes path)
{
	struct exchange_trees *t = &own->queue->trees;
	json_t *request = json_object();
	struct exchange_pair pair = {};
	char why[EXCHANGE_WHY];

	exchange_folder_put_path(other, request, "path", path);
	json_auto_t *history = exchange_daemon_ask(other->daemon, "versions", request, why);
	const struct question q = {own, other, exchange_tree_get(t->side[own->side], path),
				   history};

	pair.side[own->side] = q.entry;
	if (find_original(&q, &pair.side[other->side]))
		exchange_base_put(&t->base, path, &pair);
}

bool exchange_restore_rebuild(struct exchange_folder folders[EXCHANGE_SIDES])
{
	struct exchange_trees *t = &folders->queue->trees;

	if (get_lacks(&t->base) != LACKS_BASE) /* Yet another incarnation has begun. */
		return false;
	for (enum exchange_side side = EXCHANGE_SIDES; side-- > 0;) {
		auto_exchange_walk all = {t->side[side], .dir = bytes_text("")};

		while (exchange_tree_walk(&all))
			if (may_be_old(t, side, bytes_text(all.path)))
				adopt_if_old(&folders[side], &folders[exchange_tree_other(side)],
					     bytes_text(all.path));
	}
	if (folders->daemon->is_lost)
		return false;
	set_lacks(&t->base, 0);
	review_all(folders->queue);
	return true;
}
