// SPDX-License-Identifier: MIT
/*
 * personal_unlock.c - remember the keys of the sealed copies that a paper has opened here
 *
 * The paper is at hand only during a recovery or a restore, but "versions" and "purge" must open a
 * lost computer's copies too.  peerfs-personal(5) specifies the file.
 *
 * A paper also opens a copy whose key personal_passing.c has stored for it.
 *
 * I1  Only the keys of single copies are stored, never the paper's.
 * I2  The file is sealed for this computer's sealing key, so it ends with "leave".
 * I3  A key says nothing about a copy's writer, whom the reader still judges.
 * I4  Any writer can store a key for a paper, so such a key counts only if it opens its copy.
 */
#include "daemon/rpc/history/personal_unlock.h"
#include "base/cleanup.h"
#include "folder/jobs/sealed_attrs.h"
#include "os/fdio.h"
#include "os/rand.h"
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>

#define FILE_NAME "unlocked-copies"

constexpr size_t ENTRY_LEN = PERSONAL_UNLOCK_ENTRY_LEN;
constexpr size_t FILE_BYTES_MAX = 64 << 20; /* a million copies */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* from reading a file to replacing it */

const uint8_t *personal_unlock_find(const struct map *keys, struct bytes value)
{
	struct bytes key;
	struct hash id;

	if (!map_count(keys))
		return nullptr;
	hash_blake(value, &id);
	return map_get(keys, BYTES_OF(id.b), &key) ? key.at : nullptr;
}

/* Returns false if memory runs out. */
static bool add_entries(struct map *keys, struct bytes entries)
{
	for (size_t at = 0; at + ENTRY_LEN <= entries.len; at += ENTRY_LEN)
		if (map_put(keys, (struct bytes){entries.at + at, HASH_LEN},
			    (struct bytes){entries.at + at + HASH_LEN, KEY_LEN}))
			return false;
	return true;
}

/* A missing or damaged file has no entries, and the paper is then needed again. */
static bool read_file(int store, const struct sign_pair *own, struct map *keys)
{
	auto_free char *box = nullptr;
	auto_wr entries = {};
	size_t len = 0;

	if (fdio_slurp(store, FILE_NAME, FILE_BYTES_MAX, &box, &len) || len <= BOX_OVERHEAD)
		return true;
	uint8_t *out = wr_span(&entries, len - BOX_OVERHEAD);

	if (!out)
		return false;
	if (seal_box_open(own, (struct bytes){(const uint8_t *)box, len}, out))
		return true;
	return add_entries(keys, wr_view(&entries));
}

/* After a failure, the paper is needed again. */
static void write_file(struct host *h, int store, struct bytes entries)
{
	struct sign_pair own;
	uint8_t seed[KEY_LEN];
	auto_wr box = {};

	rand_seed(seed);
	if (hostpersonal_get_own_key(h, true, &own) && !seal_box(&box, &own.pub, entries, seed))
		(void)!fdio_replace(store, FILE_NAME, wr_view(&box), 0600); /* I2 */
	explicit_bzero(&own, sizeof(own));
	explicit_bzero(seed, sizeof(seed));
}

struct unlocking {
	struct host *host;
	const struct map *known;
	struct bytes papers;
	struct map *passed; /* the hash of a copy -> the keys that were passed on for it */
	struct wr entries; /* of the copies that still exist, so that the file shrinks too */
};

static enum err add_passed_entries(struct map *passed, struct bytes entries)
{
	enum err e = ERR_OK;

	for (size_t at = 0; !e && at + ENTRY_LEN <= entries.len; at += ENTRY_LEN) {
		const struct bytes id = {entries.at + at, HASH_LEN};
		struct bytes earlier;
		auto_wr keys = {};

		if (map_get(passed, id, &earlier))
			wr_bytes(&keys, earlier);
		wr_raw(&keys, entries.at + at + HASH_LEN, KEY_LEN);
		e = keys.bad ? fail(ERR_NOMEM) : map_put(passed, id, wr_view(&keys));
	}
	return e;
}

static enum err add_passed(void *unlocking, const char *, struct bytes box)
{
	const struct unlocking *u = unlocking;
	const struct sign_pair *papers = (const void *)u->papers.at;
	auto_wr entries = {};

	if (box.len <= BOX_OVERHEAD)
		return ERR_OK;
	uint8_t *out = wr_span(&entries, box.len - BOX_OVERHEAD);

	if (!out)
		return fail(ERR_NOMEM);
	for (size_t k = 0; k < u->papers.len / sizeof(*papers); k++)
		if (!seal_box_open(&papers[k], box, out))
			return add_passed_entries(u->passed, wr_view(&entries));
	return ERR_OK;
}

/* Return the key of a copy that some computer has passed on to the papers, or NULL. */
static const uint8_t *find_passed(const struct unlocking *u, const char *name, struct bytes value)
{
	const struct personal_place place = {host_folder(u->host), bytes_text(name)};
	struct bytes keys;
	struct hash id;
	auto_wr plain = {};

	hash_blake(value, &id);
	if (!map_get(u->passed, BYTES_OF(id.b), &keys))
		return nullptr;
	for (size_t at = 0; at < keys.len; at += KEY_LEN) /* I4 */
		if (personal_copy_decrypt(value, keys.at + at, place, &plain,
					  &(struct personal_copy){}))
			return keys.at + at;
	return nullptr;
}

static enum err add_copy(void *unlocking, const char *name, struct bytes value)
{
	struct unlocking *u = unlocking;
	const struct sign_pair *papers = (const void *)u->papers.at;
	const uint8_t *key = personal_unlock_find(u->known, value);
	uint8_t unboxed[KEY_LEN];
	struct hash id;

	for (size_t k = 0; !key && k < u->papers.len / sizeof(*papers); k++)
		if (personal_copy_unbox(value, &papers[k], unboxed))
			key = unboxed;
	if (!key)
		key = find_passed(u, name, value);
	if (!key)
		return ERR_OK;
	hash_blake(value, &id);
	wr_raw(&u->entries, id.b, HASH_LEN);
	wr_raw(&u->entries, key, KEY_LEN); /* I1 */
	return u->entries.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static bool unlock(struct host *h, int store, struct bytes papers, struct map *keys)
{
	struct unlocking u = {.host = h, .known = keys, .papers = papers, .passed = map_new()};
	const bool is_done = u.passed &&
			     !sealed_attrs_each(h, PERSONAL_UNLOCK_PREFIX, add_passed, &u) &&
			     !sealed_attrs_each_copy(h, PERSONAL_COPY_PREFIX, add_copy, &u) &&
			     add_entries(keys, wr_view(&u.entries));

	if (is_done && u.entries.len)
		write_file(h, store, wr_view(&u.entries));
	wr_fini(&u.entries);
	map_free(u.passed);
	return is_done;
}

struct map *personal_unlock_load(struct host *h, struct bytes papers)
{
	auto_fd store = open(host_store(h), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct map *keys = map_new();
	struct sign_pair own;

	if (!keys)
		return nullptr;
	(void)pthread_mutex_lock(&mutex);
	bool is_loaded = !hostpersonal_get_own_key(h, false, &own) || read_file(store, &own, keys);

	if (is_loaded && papers.len)
		is_loaded = unlock(h, store, papers, keys);
	(void)pthread_mutex_unlock(&mutex);
	explicit_bzero(&own, sizeof(own));
	if (is_loaded)
		return keys;
	map_free(keys);
	return nullptr;
}
