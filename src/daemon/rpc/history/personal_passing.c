// SPDX-License-Identifier: MIT
/*
 * personal_passing.c - pass the keys of other computers' sealed copies on to the user's papers
 *
 * Only its writer can seal a copy again, so a new paper would not open those of a lost computer.
 * A computer that can open them therefore stores their keys in the folder, sealed for that paper.
 * The copies keep their signatures, so one that a thief has written does not become the user's.
 * peerfs-personal(5) specifies the attributes, and personal_unlock.c reads them.
 */
#include "daemon/rpc/history/personal_passing.h"
#include "base/cleanup.h"
#include "daemon/rpc/history/personal_unlock.h"
#include "folder/jobs/sealed_attrs.h"
#include <pthread.h>
#include <stdio.h>

/* The box of one part fits into an attribute. */
constexpr size_t PART_LEN = 512 * PERSONAL_UNLOCK_ENTRY_LEN;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* for a whole pass over one folder */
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
	(void)pthread_mutex_lock(&mutex);
	pass_on(p);
	(void)pthread_mutex_unlock(&mutex);
	for (size_t k = 0; k < PERSONAL_PAPERS_MAX; k++)
		wr_fini(&p->entries[k]);
	map_free(p->unlocked);
	map_free(p->wanted);
	explicit_bzero(&p->own, sizeof(p->own));
	free(p);
}

void personal_passing_review(struct daemon *d, const struct person_view *view)
{
	struct folder *f;

	for (uint32_t i = 0; view && (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++)
		pass_on_in(f, view);
}
