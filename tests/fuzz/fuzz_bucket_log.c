// SPDX-License-Identifier: MIT
/* fuzz_bucket_log.c - the marker, claims, names and log objects of a bucket */
#include "codec/bucket_format.h"
#include "recode.h"
#include "sample.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_name(struct bytes input)
{
	char name[2 * BUCKET_FORMAT_LOG_NAME] = "", again[BUCKET_FORMAT_LOG_NAME];
	struct bucket_log_id id;
	uint32_t days;

	if (input.len)
		memcpy(name, input.at, MIN(input.len, sizeof(name) - 1));
	if (bucket_format_parse_log_name(name, &id))
		bucket_format_log_name(&id, again);
	else if (bucket_format_parse_retention_name(name, &days))
		bucket_format_retention_name(days, again);
	else
		return;
	if (strcmp(name, again) != 0)
		abort();
}

/* The fuzzer cannot guess a tag, so encrypt the input as the entries of an object. */
static void try_entries(struct bytes input)
{
	static const struct folder_id folder;
	struct bucket_log_id id = {.to = 1};
	struct wr object = {0}, entries = {0}, again = {0};
	struct bucket_entry entry;

	bucket_format_log_digest(&folder, input, &id);
	bucket_format_seal_log(&folder, &id, input, &object);
	const enum err e = bucket_format_open_log(&folder, &id, wr_view(&object), &entries);

	for (struct rd r = rd_of(wr_view(&entries)); bucket_format_next_entry(&r, &entry);)
		bucket_format_add_entry(&again, &entry);
	if (e ? e != ERR_MALFORMED : !bytes_equal(wr_view(&again), input))
		abort();
	wr_fini(&object);
	wr_fini(&entries);
	wr_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};

	try_name(input);
	try_entries(input);
	recode_alike(sample_recode_bucket_marker, input);
	recode_alike(sample_recode_bucket_owner, input);
	recode_alike(sample_recode_bucket_log, input);
	return 0;
}
