// SPDX-License-Identifier: MIT
/*
 * hostpersonal.c - store the sealed copies of this computer's personal files in a folder
 *
 * Each copy is a hidden attribute of the root (peerfs-personal(5)).  It therefore reaches all
 * members, no mount shows it, and it outlives the file's directory.  Only this computer writes
 * under the prefix of its sealing key, so edits on separated computers never conflict.
 *
 * This module decides which copies exist.  sealing_keys.c knows their readers, and sealed_slots.c
 * their attributes.
 *
 * I1  A copy is thinned only after the newer one has been stored.
 * I2  Sealing again gives a copy no key except the present readers and those that it has had.
 */
#include "folder/jobs/hostpersonal.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "folder/jobs/sealed_attrs.h"
#include "folder/jobs/sealed_slots.h"
#include "folder/jobs/sealing_keys.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/special/envfile.h"
#include "replica/tree/query/past.h"

struct hostpersonal {
	pthread_mutex_t lock; /* for the rest, and across the steps that write the attributes */
	struct sealing_keys keys;
	struct sealed_slots slots;
	struct hash others; /* the hash of the other computers' copies at the last review */
};

static void (*_Atomic others_changed)(void);

struct hostpersonal *hostpersonal_new(void)
{
	struct hostpersonal *p = calloc(1, sizeof(*p));

	if (!p)
		return nullptr;
	(void)pthread_mutex_init(&p->lock, nullptr);
	sealing_keys_init(&p->keys);
	return p;
}

void hostpersonal_free(struct hostpersonal *p)
{
	if (!p)
		return;
	(void)pthread_mutex_destroy(&p->lock);
	sealed_slots_fini(&p->slots);
	sealing_keys_fini(&p->keys);
	free(p);
}

static enum err check_writable(struct host *h)
{
	host_lock(h);
	const bool is_loading = node_checkpoint_is_behind(host_node(h));
	const bool may_write = node_may_write(host_node(h));

	host_unlock(h);
	if (is_loading) /* The tree may lack copies. */
		return ERR_AGAIN;
	return may_write ? ERR_OK : ERR_ROFS;
}

static bool is_same_hash(const struct hash *a, const struct hash *b)
{
	return bytes_equal(BYTES_OF(a->b), BYTES_OF(b->b));
}

/* ---- keys and readers ---- */

void hostpersonal_set_circle(struct host *h, const struct personal_circle *circle)
{
	sealing_keys_set_circle(&h->personal->keys, circle);
}

bool hostpersonal_get_own_key(struct host *h, bool creates, struct sign_pair *ret)
{
	(void)pthread_mutex_lock(&h->personal->lock);
	const bool has_key = !sealing_keys_load(&h->personal->keys, h, creates);

	*ret = h->personal->keys.key;
	(void)pthread_mutex_unlock(&h->personal->lock);
	return has_key;
}

bool hostpersonal_find_key(struct host *h, const struct device_id *device, struct device_id *ret)
{
	(void)pthread_mutex_lock(&h->personal->lock);
	const bool has_key = sealing_keys_find(&h->personal->keys, h, device, ret);

	(void)pthread_mutex_unlock(&h->personal->lock);
	return has_key;
}

bool hostpersonal_doubts(struct host *h, const struct device_id *device)
{
	auto_free struct sealing_readers *readers = malloc(sizeof(*readers));

	if (!readers)
		return true;
	(void)pthread_mutex_lock(&h->personal->lock);
	const enum err e = sealing_keys_find_readers(&h->personal->keys, h, readers);

	(void)pthread_mutex_unlock(&h->personal->lock);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	return e || personal_circle_doubts(&readers->circle, device);
}

/* ---- opening ---- */

bool hostpersonal_open(struct host *h, const char *name, struct bytes value, struct wr *plain,
		       struct personal_copy *ret)
{
	const struct personal_place place = {host_folder(h), bytes_text(name)};
	struct sign_pair key;
	const bool is_open = hostpersonal_get_own_key(h, false, &key) &&
			     personal_copy_open(value, &key, place, plain, ret);

	explicit_bzero(&key, sizeof(key));
	if (!is_open)
		return false;
	(void)pthread_mutex_lock(&h->personal->lock);
	sealed_slots_remember(&h->personal->slots, name, value, ret);
	(void)pthread_mutex_unlock(&h->personal->lock);
	return true;
}

bool hostpersonal_recall(struct host *h, const char *name, struct bytes value, struct wr *path,
			 struct personal_copy *ret)
{
	(void)pthread_mutex_lock(&h->personal->lock);
	const bool is_known = sealed_slots_recall(&h->personal->slots, name, value, path, ret);

	(void)pthread_mutex_unlock(&h->personal->lock);
	return is_known;
}

/* ---- writing ---- */

/* Append the keys of the present readers that may open a copy. */
static void put_readers(struct wr *keys, const struct sealing_readers *readers,
			const struct personal_copy *copy)
{
	const struct personal_circle *circle = &readers->circle;
	const size_t skipped = copy->excludes_folder_keys && circle->papers_are_folder_keys
				       ? circle->papers_count
				       : 0;

	for (size_t k = 0; k < readers->count; k++)
		if (k == 0 || k > skipped) /* The papers follow this computer's key. */
			wr_bytes(keys, BYTES_OF(readers->keys[k].b));
}

/* Give a copy the present readers and a time of removal, unless it has both. */
static enum err seal_again(struct host *h, size_t index, const struct sealing_readers *readers,
			   int64_t removed_ms)
{
	struct personal_copy copy;
	auto_wr plain = {};
	const enum err e = sealed_slots_open(&h->personal->slots, index, &plain, &copy);

	if (e)
		return e;
	auto_wr keys = {};
	struct hash wanted;

	put_readers(&keys, readers, &copy);
	for (size_t k = 0; k < readers->kept_count; k++)
		if (personal_copy_has_reader(&copy, &readers->kept[k])) /* I2 */
			wr_bytes(&keys, BYTES_OF(readers->kept[k].b));
	if (keys.bad)
		return fail(ERR_NOMEM);
	hash_blake(wr_view(&keys), &wanted);
	if (is_same_hash(&copy.readers, &wanted) && copy.removed_ms == removed_ms)
		return ERR_OK;
	copy.removed_ms = removed_ms;
	return sealed_slots_replace(&h->personal->slots, index, &copy, wr_view(&keys));
}

/* Record in a copy when its file was removed, or with 0 that the file is back. */
static enum err set_removed(struct host *h, size_t index, int64_t removed_ms)
{
	auto_free struct sealing_readers *readers = malloc(sizeof(*readers));
	const enum err e = readers ? sealing_keys_find_readers(&h->personal->keys, h, readers)
				   : fail(ERR_NOMEM);

	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	return e ? e : seal_again(h, index, readers, removed_ms);
}

static void thin(struct host *h, const struct sealed_slot *file)
{
	struct sealed_slots *slots = &h->personal->slots;
	struct personal_thinning thinning = {};
	int64_t time_ms = INT64_MAX;

	for (size_t k; (k = sealed_slots_find_before(slots, file, time_ms)) != SIZE_MAX;) {
		time_ms = sealed_slots_at(slots, k)->time_ms;
		if (!personal_history_keeps(&thinning, time_ms))
			sealed_slots_drop(slots, k);
	}
}

static enum err add_copy(struct host *h, const struct personal_copy *copy)
{
	auto_free struct sealing_readers *readers = malloc(sizeof(*readers));
	enum err e = readers ? sealing_keys_find_readers(&h->personal->keys, h, readers)
			     : fail(ERR_NOMEM);

	auto_wr keys = {};

	if (e)
		return e;
	put_readers(&keys, readers, copy);
	e = keys.bad ? fail(ERR_NOMEM)
		     : sealed_slots_add(&h->personal->slots, copy, wr_view(&keys));
	if (e)
		return e;
	const struct sealed_slot file = sealed_slots_describe(copy);

	thin(h, &file); /* I1 */
	return ERR_OK;
}

/* Load the key and the table for a new copy. */
static enum err prepare(struct host *h)
{
	struct hostpersonal *p = h->personal;
	enum err e = check_writable(h);

	if (!e)
		e = sealing_keys_load(&h->personal->keys, h, true);
	return e || p->slots.is_loaded ? e : sealed_slots_load(&p->slots, h, &p->keys.key);
}

enum err hostpersonal_read(struct host *ignored, struct inode_id file, struct wr *ret)
{
	struct event open = {.kind = EV_OPEN, .open.inode = file};
	uint8_t *buffer = wr_span(ret, PERSONAL_BYTES_MAX + 1);
	enum err e = buffer ? host_step(ignored, &open) : fail(ERR_NOMEM);
	uint32_t len = 0;

	if (!e) {
		e = host_read(ignored, open.open.file, 0, PERSONAL_BYTES_MAX + 1, 0, false, buffer,
			      &len);
		(void)!host_release(ignored, open.open.file, false);
	}
	ret->len = len;
	return e;
}

/* Return true if a file has the contents of an earlier copy, and has not changed since the last
 * one. It comes from a restored backup then, and is no new save. */
static bool predates_last_copy(const struct sealed_slots *slots, const struct sealed_slot *last,
			       const struct hash *contents, struct host *ignored,
			       struct inode_id file)
{
	struct node_stat st;

	if (!last || last->is_of_this_run || last->removed_ms)
		return false;
	host_lock(ignored);
	const enum err e = host_stat(ignored, file, 0, &st);

	host_unlock(ignored);
	if (e || st.ctime_ns / 1'000'000 >= last->time_ms)
		return false;
	for (size_t k = 0; k < sealed_slots_count(slots); k++) {
		const struct sealed_slot *slot = sealed_slots_at(slots, k);

		if (slot && sealed_slots_is_same_file(slot, last) &&
		    is_same_hash(&slot->contents, contents))
			return true;
	}
	return false;
}

static enum err save(struct host *h, struct personal_copy copy, struct host *ignored,
		     struct inode_id file)
{
	struct sealed_slots *slots = &h->personal->slots;
	auto_wr contents = {};
	enum err e = hostpersonal_read(ignored, file, &contents);

	if (e || !contents.len) /* Many saves begin with an empty file. */
		return e;
	if (contents.len > PERSONAL_BYTES_MAX)
		return ERR_FBIG;
	if (copy.path.len > PERSONAL_PATH_MAX)
		return ERR_NAMETOOLONG;
	e = prepare(h);
	if (e)
		return e;
	copy.contents = wr_view(&contents);
	const struct sealed_slot wanted = sealed_slots_describe(&copy);
	const size_t index = sealed_slots_find_before(slots, &wanted, INT64_MAX);
	const struct sealed_slot *last = sealed_slots_at(slots, index);
	const bool is_repeated = last && is_same_hash(&last->contents, &wanted.contents);

	if (is_repeated && !last->removed_ms)
		return ERR_OK;
	if (is_repeated && sealed_slots_may_change(slots, index))
		return set_removed(h, index, 0);
	if (predates_last_copy(slots, last, &wanted.contents, ignored, file))
		return ERR_OK;
	const int64_t now_ms = host_wall_ms(h), after_ms = last ? last->time_ms : 0;

	copy.time_ms = MAX(now_ms, after_ms + 1);
	return add_copy(h, &copy);
}

enum err hostpersonal_save(struct host *h, const struct personal_copy *at, struct host *ignored,
			   struct inode_id file)
{
	/* The file is read under the lock, so that older contents never get the later time. */
	(void)pthread_mutex_lock(&h->personal->lock);
	const enum err e = save(h, *at, ignored, file);

	(void)pthread_mutex_unlock(&h->personal->lock);
	return e;
}

bool hostpersonal_has_copy(struct host *h, const struct personal_copy *at)
{
	struct hostpersonal *p = h->personal;
	const struct sealed_slot file = sealed_slots_describe(at);

	(void)pthread_mutex_lock(&p->lock);
	const bool has = !sealing_keys_load(&p->keys, h, false) && !prepare(h) &&
			 sealed_slots_find_before(&p->slots, &file, INT64_MAX) != SIZE_MAX;

	(void)pthread_mutex_unlock(&p->lock);
	return has;
}

static enum err take_over(struct host *h, const struct personal_copy *copy)
{
	struct sealed_slots *slots = &h->personal->slots;
	const struct sealed_slot wanted = sealed_slots_describe(copy);
	const enum err e = prepare(h);

	if (e)
		return e;
	const struct sealed_slot *same =
		sealed_slots_at(slots, sealed_slots_find_before(slots, &wanted, copy->time_ms + 1));

	return same && same->time_ms == copy->time_ms ? ERR_OK : add_copy(h, copy);
}

enum err hostpersonal_take_over(struct host *h, const struct personal_copy *copy)
{
	(void)pthread_mutex_lock(&h->personal->lock);
	const enum err e = take_over(h, copy);

	(void)pthread_mutex_unlock(&h->personal->lock);
	return e;
}

static bool has_duplicate(const struct sealed_slots *slots, const struct sealed_slot *copy)
{
	for (size_t k = 0; k < sealed_slots_count(slots); k++) {
		const struct sealed_slot *other = sealed_slots_at(slots, k);

		if (other && inode_equal(other->dir, copy->dir) &&
		    other->rest_len < copy->rest_len &&
		    is_same_hash(&other->contents, &copy->contents))
			return true;
	}
	return false;
}

/* After a failure, the copies stay as if the file still existed. */
static void record_removal(struct host *h, const struct sealed_slot *file, int64_t now_ms)
{
	struct sealed_slots *slots = &h->personal->slots;
	const size_t index = sealed_slots_find_before(slots, file, INT64_MAX);
	const struct sealed_slot *last = sealed_slots_at(slots, index);

	if (last && !last->removed_ms)
		(void)!set_removed(h, index, MAX(now_ms, last->time_ms + 1));
}

void hostpersonal_note_gone(struct host *h, const struct personal_copy *at, bool was_renamed)
{
	struct sealed_slots *slots = &h->personal->slots;
	const struct sealed_slot file = sealed_slots_describe(at);
	const int64_t now_ms = host_wall_ms(h);

	(void)pthread_mutex_lock(&h->personal->lock);
	for (size_t k = 0; k < sealed_slots_count(slots); k++) {
		const struct sealed_slot *slot = sealed_slots_at(slots, k);

		if (!slot || !sealed_slots_is_same_file(slot, &file))
			continue;
		const struct personal_leftover facts = {
			.has_duplicate = has_duplicate(slots, slot),
			.is_transient_name = envfile_is_transient(personal_copy_rest(at)),
			.was_renamed = was_renamed,
			.age_ms = now_ms - slot->time_ms};

		if (personal_history_is_leftover(&facts))
			sealed_slots_drop(slots, k);
	}
	record_removal(h, &file, now_ms);
	(void)pthread_mutex_unlock(&h->personal->lock);
}

/* ---- reviews ---- */

static bool has_expired(struct host *h, const struct sealed_slot *slot, int64_t now_ms)
{
	struct view_attr dir;

	host_lock(h);
	const enum err e = past_stat(node_view(host_node(h)), slot->dir, &dir);

	host_unlock(h);
	return personal_history_has_expired(e != ERR_NOENT, now_ms - slot->time_ms);
}

/* Drop the expired copies of a removed file, if a slot has its last one. */
static void expire_removed(struct host *h, size_t index, int64_t now_ms, int64_t keep_ms)
{
	struct sealed_slots *slots = &h->personal->slots;
	const struct sealed_slot last = *sealed_slots_at(slots, index);
	const enum personal_remains remains =
		personal_history_remains(now_ms - last.removed_ms, keep_ms);

	if (remains == PERSONAL_ALL_REMAIN)
		return;
	if (sealed_slots_find_before(slots, &last, INT64_MAX) !=
	    index) /* The file has been saved since. */
		return;
	for (size_t k = 0; k < sealed_slots_count(slots); k++) {
		const struct sealed_slot *slot = sealed_slots_at(slots, k);

		if (k != index && slot && sealed_slots_is_same_file(slot, &last))
			sealed_slots_drop(slots, k);
	}
	if (remains == PERSONAL_NONE_REMAINS)
		sealed_slots_drop(slots, index);
}

static enum err review(struct host *h, struct sealing_readers *readers)
{
	struct sealed_slots *slots = &h->personal->slots;
	const enum err key_error = sealing_keys_load(&h->personal->keys, h, false);
	enum err e = sealing_keys_find_readers(&h->personal->keys, h, readers);

	if (!e)
		e = check_writable(h);
	if (!e)
		e = sealing_keys_publish(&h->personal->keys, h, &readers->circle);
	if (e || key_error == ERR_NOENT) /* Without a key, there are no copies. */
		return e;
	e = key_error ? key_error : sealed_slots_load(slots, h, &h->personal->keys.key);
	const int64_t now_ms = host_wall_ms(h), keep_ms = host_policy(h).keep_ms;
	const struct hash digest = sealing_keys_digest(readers);
	struct hash wanted;

	for (size_t k = 0; !e && k < sealed_slots_count(slots); k++)
		if (sealed_slots_at(slots, k) && sealed_slots_at(slots, k)->removed_ms)
			expire_removed(h, k, now_ms, keep_ms);
	hash_blake(sealing_keys_of(readers), &wanted);
	for (size_t k = 0; !e && k < sealed_slots_count(slots); k++) {
		const struct sealed_slot *slot = sealed_slots_at(slots, k);

		if (!slot)
			continue;
		if (has_expired(h, slot, now_ms)) {
			sealed_slots_drop(slots, k);
			continue;
		}
		if (is_same_hash(&slot->readers, &wanted) || is_same_hash(&slot->reviewed, &digest))
			continue;
		e = seal_again(h, k, readers, slot->removed_ms);
		if (!e)
			sealed_slots_set_reviewed(slots, k, &digest);
	}
	if (!e)
		sealed_slots_sweep(slots);
	return e;
}

void hostpersonal_watch_others(void (*changed)(void))
{
	others_changed = changed;
}

/* A copy has a new signature whenever it is sealed, so its end identifies it. */
static enum err hash_signature(void *hash, const char *, struct bytes value)
{
	const struct hash before = *(struct hash *)hash;
	const size_t len = MIN(value.len, (size_t)HASH_LEN);

	hash_keyed(before.b, (struct bytes){value.at + value.len - len, len}, hash);
	return ERR_OK;
}

static void review_others(struct host *h, const struct personal_circle *circle)
{
	struct hostpersonal *p = h->personal;
	void (*changed)(void) = others_changed;
	struct hash now = {};

	for (size_t k = 0; k < circle->accepted_count; k++) {
		const struct personal_pin *pin =
			sealing_pins_find(&p->keys.pins, &circle->accepted[k].device);

		if (pin)
			(void)!sealed_attrs_each_copy(h,
						      personal_copy_prefix(&pin->sealing_key).text,
						      hash_signature, &now);
	}
	if (changed && !is_same_hash(&now, &p->others))
		changed();
	p->others = now;
}

enum err hostpersonal_review(struct host *h, struct hostpersonal_state *ret)
{
	auto_free struct sealing_readers *readers = malloc(sizeof(*readers));

	if (!readers)
		return fail(ERR_NOMEM);
	(void)pthread_mutex_lock(&h->personal->lock);
	const enum err e = review(h, readers);

	if (!e)
		review_others(h, &readers->circle);
	if (ret) {
		ret->readers = readers->circle;
		ret->losses = h->personal->slots.losses;
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	(void)pthread_mutex_unlock(&h->personal->lock);
	return e;
}
