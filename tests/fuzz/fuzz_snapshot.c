// SPDX-License-Identifier: MIT
/* fuzz_snapshot.c - two pages of a snapshot; the input starts with the length of the first (u16) */
#include "lone_view.h"
#include "snapshotfix.h"

#define ENTRIES_MAX 12

static void check_copy(struct view *v)
{
	struct lone_view copy;
	struct wr pages = {0};
	struct hash before, after;

	lone_init(&copy);
	assert(!pages_export(v, 100, &pages) && !pages_import(copy.v, wr_view(&pages)));
	assert(!pages_hash(wr_view(&pages), &before) && !pages_digest(copy.v, 1000, &after));
	assert(memcmp(&before, &after, sizeof(before)) == 0);
	assert(!view_digest(v, &before) && !view_digest(copy.v, &after));
	assert(memcmp(&before, &after, sizeof(before)) == 0);
	wr_fini(&pages);
	lone_fini(&copy);
}

/* Local operations copy imported values into records, which must be valid. */
static void change_entries(struct lone_view *l)
{
	const struct attr_value mode = {.field = ATTR_MODE};
	struct inode_id dir = INODE_ROOT;
	struct shown s = {0};

	for (unsigned k = 0; k < ENTRIES_MAX; k++) {
		const struct shown last = s;

		if (view_next(l->v, dir, (struct bytes){last.name, last.name_len}, &s))
			return;
		const struct place from = {s.at, {s.name, s.name_len}};
		enum err e = local_set(l->v, &l->e, s.id, &mode);

		if (!e && s.type != TYPE_DIR)
			e = local_unlink(l->v, &l->e, from.parent, from.name);
		else if (!e)
			e = local_rename(l->v, &l->e, &from,
					 &(struct place){INODE_ROOT, bytes_text("!")}, 0);
		assert(e != ERR_DAMAGED);
		if (s.type == TYPE_DIR && k % 2) {
			dir = s.id;
			s.name_len = 0;
		}
	}
}

static enum err import(struct view *v, struct bytes first, struct bytes second)
{
	struct snapshot_cursor at = {0};
	enum err e = snapshot_import(v, &at, first);

	if (!e)
		e = snapshot_import(v, &at, second);
	return e ? e : pages_repeat(v, at, snapshot_import_end);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rd r = rd_of((struct bytes){data, size});
	const size_t len = rd_u16(&r);
	const struct bytes first = rd_bytes(&r, MIN(len, rd_left(&r)));
	const struct bytes second = rd_bytes(&r, rd_left(&r));
	struct hash digest = {0};
	struct lone_view l;

	lone_init(&l);
	const bool is_hashed = !snapshot_hash(first, &digest) && !snapshot_hash(second, &digest);
	const enum err e = import(l.v, first, second);

	assert(e == ERR_MALFORMED || (!e && is_hashed));
	if (!e) {
		view_check(l.v);
		check_copy(l.v);
		assert(!pages_mark(l.v));
		change_entries(&l);
		view_check(l.v);
		assert(!pages_prune(l.v));
		view_check(l.v);
		check_copy(l.v);
	}
	lone_fini(&l);
	lone_init(&l);
	const enum err marks = snapshot_import_marks(l.v, second);

	assert(!marks || marks == ERR_AGAIN || (marks == ERR_MALFORMED && !is_hashed));
	lone_fini(&l);
	return 0;
}
