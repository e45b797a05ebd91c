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

static void try_recovery_page(struct bytes text)
{
	static struct recovery_page page;

	if (recovery_page_parse(text, &page))
		return;
	for (size_t k = 0; k < page.count; k++) {
		struct recovery_key key = page.keys[k];

		recovery_page_set_checksum(key.bytes);
		assert(key.flaw || memcmp(key.bytes, page.keys[k].bytes, sizeof(key.bytes)) == 0);
		assert(key.unknown_at <= key.words && strlen(key.folder) < sizeof(key.folder));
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
