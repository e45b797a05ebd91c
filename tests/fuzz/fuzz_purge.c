// SPDX-License-Identifier: MIT
/* fuzz_purge.c - the list of a purge, and the state that a device stores about purges */
#include "codec/purge_list.h"

static bool covers(struct bytes list, const struct purge_entry *entry)
{
	struct purge_entry found;

	return purge_list_find(list, entry->inode, &found) &&
	       found.versions_t >= entry->versions_t && found.names_t >= entry->names_t;
}

static void check_lists(struct bytes a, struct bytes b)
{
	struct wr both = {0}, rest = {0};

	if (purge_list_check(a) || purge_list_check(b))
		return;
	purge_list_union(&both, a, b);
	purge_list_subtract(&rest, a, b);
	assert(!purge_list_check(wr_view(&both)) && !purge_list_check(wr_view(&rest)));
	for (size_t k = 0; k < purge_list_count(a); k++) {
		const struct purge_entry entry = purge_list_at(a, k);

		assert(covers(wr_view(&both), &entry));
		assert(covers(wr_view(&rest), &entry) != covers(b, &entry));
	}
	for (size_t k = 0; k < purge_list_count(b); k++) {
		const struct purge_entry entry = purge_list_at(b, k);

		assert(covers(wr_view(&both), &entry));
	}
	for (size_t k = 0; k < purge_list_count(wr_view(&both)); k++) {
		const struct purge_entry entry = purge_list_at(wr_view(&both), k);
		struct purge_entry x = {.names_t = 0}, y = {.names_t = 0};
		const bool in_a = purge_list_find(a, entry.inode, &x);
		const bool in_b = purge_list_find(b, entry.inode, &y);

		assert((in_a || in_b) && entry.versions_t == MAX(x.versions_t, y.versions_t) &&
		       entry.names_t == MAX(x.names_t, y.names_t));
	}
	wr_fini(&both);
	wr_fini(&rest);
}

static void check_state(struct bytes input)
{
	struct purge_state state;
	struct wr again = {0};

	if (purge_list_get_state(input, &state))
		return;
	purge_list_put_state(&again, &state);
	assert(state.erased <= state.seen && bytes_equal(wr_view(&again), input));
	wr_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const size_t half = size / 2 / PURGE_ENTRY_BYTES * PURGE_ENTRY_BYTES;

	check_lists((struct bytes){data, half}, (struct bytes){data + half, size - half});
	check_state((struct bytes){data, size});
	return 0;
}
