// SPDX-License-Identifier: MIT
/*
 * personal_unlock.c - remember the keys of the sealed copies that a paper has opened here
 *
 * The paper is at hand only during a recovery or a restore, but "versions" and "purge" must open a
 * lost computer's copies too.  peerfs-personal(5) specifies the file.
 *
 * Only its writer can seal a copy again, so a new paper would not open those of a lost computer.
 * A computer that can open them therefore stores their keys in the folder, sealed for that paper.
 * The copies keep their signatures, so one that a thief has written does not become the user's.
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

constexpr size_t ENTRY_LEN = HASH_LEN + KEY_LEN;
constexpr size_t FILE_BYTES_MAX = 64 << 20; /* a million copies */
constexpr size_t PART_LEN = 512 * ENTRY_LEN; /* The box fits into an attribute. */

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

/* ---- passing keys on to a paper ---- */

static pthread_mutex_t passing_mutex = PTHREAD_MUTEX_INITIALIZER; /* taken before the other one */
static struct map *passed_inputs; /* folder -> the hash of the input of its last complete pass */

struct passing {
	struct host *host;
	const struct person_view *view;
	const struct membership *members;
	struct hostpersonal_state state;
	struct sign_pair own;
	struct map *unlocked;
	struct hash input;
	struct wr entries[PERSONAL_PAPERS_MAX];
	struct map *wanted; /* the set of the attributes that have those entries */
};

static bool is_passed_on(const struct passing *p, const char *name, struct bytes value)
{
	struct personal_copy copy;

	if (bytes_prefix(bytes_text(name), bytes_text(personal_copy_prefix(&p->own.pub).text)))
		return false; /* This computer seals its own copies again. */
	return personal_copy_peek(value, &copy) &&
	       personal_circle_passes_on(p->view->mine, &p->view->paper, p->members, &copy.writer);
}

static enum err hash_value(void *passing, const char *, struct bytes value)
{
	struct passing *p = passing;
	const struct hash before = p->input;

	hash_keyed(before.b, value, &p->input);
	return ERR_OK;
}

static enum err hash_copy(void *passing, const char *name, struct bytes value)
{
	if (!is_passed_on(passing, name, value))
		return ERR_OK;
	const struct passing *p = passing;
	const uint8_t *key = personal_unlock_find(p->unlocked, value);

	if (key)
		(void)!hash_value(passing, name, (struct bytes){key, KEY_LEN});
	return hash_value(passing, name, value);
}

/* Hash all that the result depends on, so that an ordinary review decrypts no copy. */
static enum err hash_input(struct passing *p)
{
	const struct personal_circle *circle = &p->state.readers;
	const struct personal_name prefix = personal_copy_unlock_prefix(&p->own.pub, nullptr);

	hash_blake(BYTES_OF(p->own.pub.b), &p->input);
	for (size_t k = 0; k < circle->papers_count; k++)
		(void)!hash_value(p, "", BYTES_OF(circle->papers[k].b));
	(void)!hash_value(p, "", (struct bytes){}); /* It separates the two lists. */
	for (size_t k = 0; k < circle->unopposed_papers_count; k++)
		(void)!hash_value(p, "", BYTES_OF(circle->unopposed_papers[k].b));
	const enum err e = sealed_attrs_each(p->host, prefix.text, hash_value, p);

	return e ? e : sealed_attrs_each_copy(p->host, PERSONAL_COPY_PREFIX, hash_copy, p);
}

/* Add the key of a copy to the entries of each paper that cannot open it. */
static enum err add_entry(void *passing, const char *name, struct bytes value)
{
	struct passing *p = passing;
	const struct personal_place place = {host_folder(p->host), bytes_text(name)};
	struct personal_copy copy;
	uint8_t unboxed[KEY_LEN];
	struct hash id;
	auto_wr plain = {};

	if (!is_passed_on(p, name, value))
		return ERR_OK;
	const uint8_t *key = personal_unlock_find(p->unlocked, value);

	if (!key && personal_copy_unbox(value, &p->own, unboxed))
		key = unboxed;
	if (!key || !personal_copy_decrypt(value, key, place, &plain, &copy))
		return plain.bad ? fail(ERR_NOMEM) : ERR_OK;
	hash_blake(value, &id);
	for (size_t k = 0; k < p->state.readers.papers_count; k++) {
		if (personal_copy_has_reader(&copy, &p->state.readers.papers[k]))
			continue;
		wr_raw(&p->entries[k], id.b, HASH_LEN);
		wr_raw(&p->entries[k], key, KEY_LEN);
		if (p->entries[k].bad)
			return fail(ERR_NOMEM);
	}
	return ERR_OK;
}

/* Store a part of a paper's entries, unless it is there.  This computer cannot open the box, so it
 * derives the box's seed from its secret, the paper and the entries, and compares the result. */
static enum err store_part(struct passing *p, const struct device_id *paper, size_t number,
			   struct bytes entries)
{
	char name[XATTR_NAME_MAX_BYTES + 1];
	struct hash secret, seed;
	auto_wr box = {};
	auto_wr stored = {};

	(void)snprintf(name, sizeof(name), "%s.%08zx",
		       personal_copy_unlock_prefix(&p->own.pub, paper).text, number);
	hash_keyed(p->own.secret, bytes_text(name), &seed);
	hash_keyed(seed.b, BYTES_OF(paper->b), &secret);
	hash_keyed(secret.b, entries, &seed);
	enum err e = seal_box(&box, paper, entries, seed.b);

	explicit_bzero(&secret, sizeof(secret));
	explicit_bzero(&seed, sizeof(seed));
	if (!e)
		e = map_put(p->wanted, bytes_text(name), bytes_text(""));
	if (e)
		return e;
	if (!sealed_attrs_get(p->host, name, &stored) &&
	    bytes_equal(wr_view(&stored), wr_view(&box)))
		return ERR_OK;
	return sealed_attrs_put(p->host, name, wr_view(&box));
}

static bool is_for_one_of(const struct passing *p, const char *name, const struct device_id *papers,
			  size_t count)
{
	for (size_t k = 0; k < count; k++)
		if (bytes_prefix(
			    bytes_text(name),
			    bytes_text(personal_copy_unlock_prefix(&p->own.pub, &papers[k]).text)))
			return true;
	return false;
}

static enum err remove_unwanted(void *passing, const char *name, struct bytes)
{
	const struct passing *p = passing;
	const struct personal_circle *c = &p->state.readers;

	if (map_get(p->wanted, bytes_text(name), &(struct bytes){}))
		return ERR_OK;
	/* A paper that is only in doubt gets nothing new, and loses nothing. */
	if (!is_for_one_of(p, name, c->papers, c->papers_count) &&
	    is_for_one_of(p, name, c->unopposed_papers, c->unopposed_papers_count))
		return ERR_OK;
	return sealed_attrs_put(p->host, name, (struct bytes){});
}

static enum err store_entries(struct passing *p)
{
	const struct personal_name prefix = personal_copy_unlock_prefix(&p->own.pub, nullptr);
	enum err e = sealed_attrs_each_copy(p->host, PERSONAL_COPY_PREFIX, add_entry, p);

	for (size_t k = 0; k < p->state.readers.papers_count; k++) {
		const struct bytes all = wr_view(&p->entries[k]);

		for (size_t at = 0; !e && at < all.len; at += PART_LEN)
			e = store_part(p, &p->state.readers.papers[k], at / PART_LEN,
				       (struct bytes){all.at + at, MIN(PART_LEN, all.len - at)});
	}
	return e ? e : sealed_attrs_each(p->host, prefix.text, remove_unwanted, p);
}

static void pass_on(struct passing *p)
{
	const struct bytes folder = BYTES_OF(host_folder(p->host)->b);
	struct bytes last;

	if (!p->members || hostpersonal_review(p->host, &p->state))
		return;
	if (!hostpersonal_get_own_key(p->host, false, &p->own)) /* It can open no copy. */
		return;
	if (!passed_inputs)
		passed_inputs = map_new();
	p->unlocked = personal_unlock_load(p->host, (struct bytes){});
	p->wanted = map_new();
	if (!passed_inputs || !p->unlocked || !p->wanted) /* There is no memory. */
		return;
	if (hash_input(p)) /* The attributes cannot be read. */
		return;
	if (map_get(passed_inputs, folder, &last) && bytes_equal(last, BYTES_OF(p->input.b)))
		return;
	if (!store_entries(p))
		(void)!map_put(passed_inputs, folder, BYTES_OF(p->input.b));
}

static void pass_on_in(struct folder *f, const struct person_view *view)
{
	struct passing *p = calloc(1, sizeof(*p));

	if (!p)
		return;
	p->host = f->host;
	p->view = view;
	p->members = person_view_folder(view, f->name);
	(void)pthread_mutex_lock(&passing_mutex);
	pass_on(p);
	(void)pthread_mutex_unlock(&passing_mutex);
	for (size_t k = 0; k < PERSONAL_PAPERS_MAX; k++)
		wr_fini(&p->entries[k]);
	map_free(p->unlocked);
	map_free(p->wanted);
	explicit_bzero(&p->own, sizeof(p->own));
	free(p);
}

void personal_unlock_pass_on(struct daemon *d, const struct person_view *view)
{
	struct folder *f;

	for (uint32_t i = 0; view && (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++)
		pass_on_in(f, view);
}
