// SPDX-License-Identifier: MIT
/* fuzz_sides.c - the listing of a directory's sides.  The input is XORed into a valid listing. */
#include "pair.h"
#include "replica/parts/query/node_sides.h"

static struct pair pair;
static struct wr valid;

static void make_sides(void)
{
	pair_init(&pair, ROLE_WRITER);
	pair_link(&pair);
	(void)pair_put(&pair.a, "both", bytes_text("base"));
	pair_run(&pair);
	pair_unlink(&pair);
	pair_edit(&pair.a, "both", bytes_text("mine"));
	pair_edit(&pair.b, "both", bytes_text("theirs"));
	(void)pair_put(&pair.b, "new", bytes_text("theirs"));
	if (pair_mkdir(&pair.b, "d", &(struct inode_id){0}))
		abort();
	pair_link(&pair);
	pair_run(&pair);
	if (node_sides_list(pair.a.node, INODE_ROOT, &valid))
		abort();
}

static void check_path(struct bytes path)
{
	assert(path.at[0] == '/');
	for (size_t start = 1, end = 1; end <= path.len; end++)
		if (end == path.len || path.at[end] == '/') {
			assert(name_ok((struct bytes){path.at + start, end - start}));
			start = end + 1;
		}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct map *plan = map_new();
	struct wr listing = {0};

	if (!valid.len)
		make_sides();
	for (size_t k = 0; k < MAX(size, valid.len); k++)
		wr_u8(&listing, (k < size ? data[k] : 0) ^ (k < valid.len ? valid.at[k] : 0));
	const enum err e =
		node_sides_plan(pair.a.node, INODE_ROOT, "theirs", wr_view(&listing), plan);

	assert(!e || !bytes_equal(wr_view(&listing), wr_view(&valid)));
	for (struct bytes path = bytes_text(""), item;
	     !e && map_next(plan, path, true, &path, &item);)
		check_path(path);
	wr_fini(&listing);
	map_free(plan);
	return 0;
}
