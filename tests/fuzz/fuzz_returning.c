// SPDX-License-Identifier: MIT
/* fuzz_returning.c - the messages that fetch or thin the history, and the saved edits in the
 * journal */
#include "codec/history_wire.h"
#include "codec/rescue_entry.h"
#include "codec/thinning_wire.h"

static void check_message(struct bytes input)
{
	struct history_wire m;
	struct wr again = {0};

	if (history_wire_decode(input, &m))
		return;
	assert(m.cursor.len <= HISTORY_WIRE_CURSOR_MAX && m.start_ms >= 0 && m.thinned_ms >= 0);
	history_wire_encode(&again, &m);
	assert(bytes_equal(wr_view(&again), input));
	wr_fini(&again);
}

static void check_thinning(struct bytes input)
{
	struct thinning_wire m;
	struct wr again = {0};

	if (thinning_wire_decode(input, &m))
		return;
	assert(m.kind == THINNING_ANSWER || m.vector->count <= THINNING_NOTICES_MAX);
	assert(m.present.len <= THINNING_PRESENT_MAX * sizeof(uint64_t) && m.yielded_ms >= 0);
	thinning_wire_encode(&again, &m);
	assert(bytes_equal(wr_view(&again), input));
	vector_unref(m.vector);
	wr_fini(&again);
}

static void check_entry(struct bytes input)
{
	struct wr again = {0}, dirs = {0};
	struct rescue_entry entry;
	struct rescue_name dir;

	if (rescue_entry_decode(input, &entry))
		return;
	assert(input.len <= RESCUE_ENTRY_MAX);
	for (uint32_t level = 0; rescue_entry_dir(&entry, level, &dir); level++) {
		const bool fits = rescue_entry_add_dir(&dirs, &dir);

		assert(fits && name_ok(dir.name));
	}
	entry.dirs = wr_view(&dirs);
	rescue_entry_encode(&again, &entry);
	assert(bytes_equal(wr_view(&again), input));
	wr_fini(&again);
	wr_fini(&dirs);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_message((struct bytes){data, size});
	check_thinning((struct bytes){data, size});
	check_entry((struct bytes){data, size});
	return 0;
}
