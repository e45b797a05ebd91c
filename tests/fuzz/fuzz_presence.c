// SPDX-License-Identifier: MIT
/* fuzz_presence.c - removal notices and the file of last-seen times */
#include "codec/seen.h"
#include "recode.h"
#include "replica/members/roster.h"
#include "sample.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct wr make_sample(const char *name)
{
	struct wr w = {0};

	for (size_t k = 0; k < samples_count; k++)
		if (strcmp(samples[k].name, name) == 0)
			samples[k].make(&w);
	if (!w.at)
		abort();
	return w;
}

static void add_sample(struct roster *r, const char *name)
{
	struct wr record = make_sample(name);
	bool fresh;

	if (roster_add(r, wr_view(&record), &fresh))
		abort();
	wr_fini(&record);
}

/* The second device of the format pages believes only a notice with the record that removes it. */
static void try_notice(struct bytes input)
{
	static struct roster *roster;
	static struct wr removal;

	if (!roster) {
		struct sign_pair device;
		struct folder_id folder;

		sample_device(&device, 2);
		sample_folder(&folder);
		roster = roster_new(kv_new_map(), &folder, &device);
		add_sample(roster, "member-found");
		add_sample(roster, "member-add");
		removal = make_sample("member-remove");
	}
	if (roster_own_removal(roster, input) != REMOVAL_NONE &&
	    !memmem(input.at, input.len, removal.at, removal.len))
		abort();
}

/* The fuzzer cannot guess a checksum, so append the right one. */
static void try_with_checksum(struct bytes input)
{
	struct wr file = {0};

	wr_bytes(&file, input);
	wr_u64(&file, hash_xxh(input, 0));
	recode_alike(recode_seen, wr_view(&file));
	wr_fini(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};

	try_notice(input);
	recode_alike(recode_seen, input);
	try_with_checksum(input);
	return 0;
}
