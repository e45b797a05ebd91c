// SPDX-License-Identifier: MIT
/* recovery_words.c - the words of a recovery key: see "Recovery keys" in peerfs-wire(5) */
#include "codec/recovery_words.h"
#include "base/hash.h"

#define CHECKSUM_LEN 4
#define SEED_LEN 32
#define SECRET_LEN 16 /* of a short key */
#define TAG_LEN 4

static_assert(HASH_LEN + SEED_LEN + CHECKSUM_LEN == RECOVERY_LONG_WORDS, "the long form");
static_assert(SECRET_LEN + TAG_LEN + CHECKSUM_LEN == RECOVERY_SHORT_WORDS, "the short form");

/* STORED(0.10.0): every release has printed long keys, so both lengths are read for ever. */
static bool is_key_length(size_t count)
{
	return count == RECOVERY_LONG_WORDS || count == RECOVERY_SHORT_WORDS;
}

static bool is_short(const struct recovery_words *w)
{
	assert(is_key_length(w->count));
	return w->count == RECOVERY_SHORT_WORDS;
}

static void hash_for(const char *purpose, struct bytes data, struct hash *ret)
{
	const struct bytes parts[] = {bytes_text(purpose), data};

	hash_blake_all(parts, ARRAY_LEN(parts), ret);
}

static void get_checksum(const struct recovery_words *w, struct hash *ret)
{
	hash_for(is_short(w) ? "peerfs paper checksum" : "",
		 (struct bytes){w->at, w->count - CHECKSUM_LEN}, ret);
}

static bool is_valid(const struct recovery_words *w)
{
	struct hash checksum;

	get_checksum(w, &checksum);
	return memcmp(w->at + w->count - CHECKSUM_LEN, checksum.b, CHECKSUM_LEN) == 0;
}

static void get_seed(const struct recovery_words *w, struct hash *ret)
{
	if (is_short(w))
		hash_for("peerfs paper seed", (struct bytes){w->at, SECRET_LEN}, ret);
	else
		memcpy(ret->b, w->at + HASH_LEN, SEED_LEN);
}

static void get_tag(const struct recovery_words *w, const struct folder_id *folder,
		    struct hash *ret)
{
	struct hash seed;

	get_seed(w, &seed);
	hash_keyed(seed.b, BYTES_OF(folder->b), ret);
	explicit_bzero(&seed, sizeof(seed));
}

size_t recovery_words_secret_start(const struct recovery_words *w)
{
	return is_short(w) ? 0 : HASH_LEN;
}

void recovery_words_init(struct recovery_words *w, size_t count, const uint8_t random[32])
{
	*w = (struct recovery_words){.count = count};
	memcpy(w->at + recovery_words_secret_start(w), random, is_short(w) ? SECRET_LEN : SEED_LEN);
}

void recovery_words_set_folder(struct recovery_words *w, const struct folder_id *first)
{
	struct hash hash;

	if (is_short(w)) {
		get_tag(w, first, &hash);
		memcpy(w->at + SECRET_LEN, hash.b, TAG_LEN);
	} else {
		memcpy(w->at, first->b, HASH_LEN);
	}
	get_checksum(w, &hash);
	memcpy(w->at + w->count - CHECKSUM_LEN, hash.b, CHECKSUM_LEN);
}

void recovery_words_pair(const struct recovery_words *w, struct sign_pair *ret)
{
	struct hash seed;

	get_seed(w, &seed);
	sign_pair_init(ret, seed.b);
	explicit_bzero(&seed, sizeof(seed));
}

bool recovery_words_folder(const struct recovery_words *w, struct folder_id *ret)
{
	if (is_short(w))
		return false;
	memcpy(ret->b, w->at, HASH_LEN);
	return true;
}

bool recovery_words_is_first(const struct recovery_words *w, const struct folder_id *folder)
{
	struct hash tag;

	if (!is_short(w))
		return memcmp(w->at, folder->b, HASH_LEN) == 0;
	get_tag(w, folder, &tag);
	return memcmp(w->at + SECRET_LEN, tag.b, TAG_LEN) == 0;
}

/* ---- typed words ---- */

/* Undo a slip in typed words, which gives count words.  A wrong or missing word becomes 0.  Returns
 * false if another word is not on the list. */
static bool undo(const int *typed, size_t count, struct recovery_slip slip,
		 struct recovery_words *ret)
{
	*ret = (struct recovery_words){.count = count};
	for (size_t k = 0; k < count; k++) {
		size_t from = k;

		if (k == slip.at && (slip.kind == SLIP_WRONG || slip.kind == SLIP_MISSING))
			continue;
		if (slip.kind == SLIP_MISSING && k > slip.at)
			from = k - 1;
		else if (slip.kind == SLIP_EXTRA && k >= slip.at)
			from = k + 1;
		else if (slip.kind == SLIP_SWAPPED && (k == slip.at || k == slip.at + 1))
			from = 2 * slip.at + 1 - k;
		if (typed[from] == RECOVERY_NO_WORD)
			return false;
		ret->at[k] = (uint8_t)typed[from];
	}
	return true;
}

static bool starts_with_key(const int *typed, size_t count, size_t length,
			    struct recovery_words *ret)
{
	const struct recovery_slip none = {SLIP_NONE, 0};

	return count >= length && undo(typed, length, none, ret) && is_valid(ret);
}

bool recovery_words_read(const int *typed, size_t count, struct recovery_words *ret)
{
	return starts_with_key(typed, count, RECOVERY_LONG_WORDS, ret) ||
	       starts_with_key(typed, count, RECOVERY_SHORT_WORDS, ret);
}

static void add_found(struct recovery_search *search, const struct recovery_words *w,
		      struct recovery_slip slip, size_t typed)
{
	if (!search->is_found) {
		*search = (struct recovery_search){
			.is_found = true, .words = *w, .slip = slip, .typed = typed};
		return;
	}
	if (w->count != search->words.count || memcmp(w->at, search->words.at, w->count) != 0)
		search->is_ambiguous = true;
}

/* Try a kind of slip at each position of count typed words, for a key of that length. */
static void try_slips(const int *typed, size_t count, size_t length, enum recovery_slip_kind kind,
		      struct recovery_search *search)
{
	const bool has_gap = kind == SLIP_WRONG || kind == SLIP_MISSING;
	const size_t positions = MAX(count, length) - (kind == SLIP_SWAPPED);
	struct recovery_words w;

	for (struct recovery_slip slip = {kind, 0}; slip.at < positions; slip.at++) {
		if (!undo(typed, length, slip, &w))
			continue;
		for (int word = 0; word < (has_gap ? 256 : 1); word++) {
			if (has_gap)
				w.at[slip.at] = (uint8_t)word;
			if (is_valid(&w))
				add_found(search, &w, slip, count);
		}
	}
	explicit_bzero(&w, sizeof(w));
}

void recovery_words_search(const int *typed, size_t count, struct recovery_search *search)
{
	if (is_key_length(count)) {
		try_slips(typed, count, count, SLIP_WRONG, search);
		try_slips(typed, count, count, SLIP_SWAPPED, search);
	} else if (is_key_length(count + 1)) {
		try_slips(typed, count, count + 1, SLIP_MISSING, search);
	} else if (is_key_length(count - 1)) {
		try_slips(typed, count, count - 1, SLIP_EXTRA, search);
	}
}
