// SPDX-License-Identifier: MIT
/* fuzz_text.c - decoding a file loses nothing, and an invitation or key found in it is valid */
#include "base/text.h"
#include "codec/pasted.h"
#include "codec/recovery_page.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_invitation(struct bytes text)
{
	static struct offers found;
	struct invitation parsed;
	size_t end;

	if (pasted_find_invitations(text, &found, &end) != PASTED_FOUND)
		return;
	assert(end <= text.len && found.count > 0);
	for (size_t k = 0; k < found.count; k++) {
		assert(!invitation_parse(found.at[k].invitation, &parsed));
		assert(memchr(found.at[k].place, 0, sizeof(found.at[k].place)));
	}
}

static void check_valid_key(const struct recovery_key *key)
{
	const enum recovery_slip_kind kind = key->slip.kind;
	int typed[RECOVERY_LONG_WORDS];
	struct recovery_words again;

	for (size_t k = 0; k < key->words.count; k++)
		typed[k] = key->words.at[k];
	assert(recovery_words_read(typed, key->words.count, &again));
	assert(again.count == key->words.count);
	assert(key->typed + (kind == SLIP_MISSING) == key->words.count + (kind == SLIP_EXTRA));
	assert(key->slip.at + (kind == SLIP_SWAPPED) < key->words.count + (kind == SLIP_EXTRA));
}

static void try_recovery_page(struct bytes text)
{
	static struct recovery_page page;

	if (recovery_page_parse(text, &page))
		return;
	for (const struct recovery_key *key = page.keys; key < page.keys + page.count; key++) {
		if (!key->flaw)
			check_valid_key(key);
		assert(key->unknown_at <= key->typed && strlen(key->folder) < sizeof(key->folder));
		assert(strlen(key->mistake) < sizeof(key->mistake));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes file = {data, size};
	struct wr text = {0}, again = {0};
	const char *problem = text_decode(file, &text);
	struct bytes rest = wr_view(&text), line;

	assert(!text.bad && text.len <= size + size / 2);
	if (!problem) {
		assert(text_encode(wr_view(&text), text_detect(file), &again));
		assert(bytes_equal(wr_view(&again), file));
	}
	while (text_next_line(&rest, &line))
		assert(!text_blank(text_trim(line)) && !memchr(line.at, '\n', line.len));
	try_invitation(wr_view(&text));
	try_recovery_page(wr_view(&text));
	wr_fini(&text);
	wr_fini(&again);
	return 0;
}
