// SPDX-License-Identifier: MIT
/*
 * sealed_slots.c - the table of this computer's sealed copies, and the slot that each one takes
 *
 * The table describes the attributes under the prefix of the sealing key, so that a save decrypts
 * nothing.  Any writer can change the attributes, so each review compares the table with them.
 * A cache has the paths of the copies that were opened, of any computer, so that a request for one
 * file need not decrypt all.
 *
 * A removed attribute leaves a tombstone, so slots are used again.  But the later change of an
 * attribute wins, and the store may be a restored backup.  The members may then have a copy in any
 * slot that the store knows of, whether that looks free or has a copy that is due to go.
 *
 * I1  A slot of an earlier run is changed only if personal_history_slot_rights() allows it.
 * I2  A new slot has a random number, so no other history of this store has it.
 * I3  A slot is changed only while its attribute is as the table describes it.
 */
#include "folder/jobs/sealed_slots.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "folder/host_impl.h"
#include "folder/jobs/sealed_attrs.h"
#include "os/rand.h"
#include "person/personal_history.h"
#include "replica/own_changes.h"

/* This bounds the cache and the free slots in the table, whatever names a member writes. */
constexpr size_t NAMES_MAX = 1 << 16;

/* STORED(0.11.0): that release has filled the slots below this number in order. */
constexpr uint32_t FIRST_RANDOM_SLOT = 1 << 16;

struct location { /* of a copy's file; the path follows */
	struct hash value; /* the hash of the attribute's value */
	struct inode_id dir;
	size_t dir_len;
};

static _Atomic int64_t last_restore_ms;

void sealed_slots_fini(struct sealed_slots *s)
{
	wr_fini(&s->table);
	map_free(s->locations);
}

void sealed_slots_set_restored(int64_t restored_ms)
{
	last_restore_ms = restored_ms;
}

static bool is_same_hash(const struct hash *a, const struct hash *b)
{
	return bytes_equal(BYTES_OF(a->b), BYTES_OF(b->b));
}

/* ---- the cache of locations ---- */

void sealed_slots_remember(struct sealed_slots *s, const char *name, struct bytes value,
			   const struct personal_copy *copy)
{
	struct location location = {.dir = copy->dir, .dir_len = copy->dir_len};
	auto_wr entry = {};

	hash_blake(value, &location.value);
	wr_raw(&entry, &location, sizeof(location));
	wr_bytes(&entry, copy->path);
	if (!s->locations)
		s->locations = map_new();
	if (s->locations && !entry.bad && map_count(s->locations) < NAMES_MAX)
		(void)!map_put(s->locations, bytes_text(name), wr_view(&entry));
}

bool sealed_slots_recall(const struct sealed_slots *s, const char *name, struct bytes value,
			 struct wr *path, struct personal_copy *ret)
{
	struct location location;
	struct bytes entry;
	struct hash hash;

	if (!s->locations || !map_get(s->locations, bytes_text(name), &entry))
		return false;
	memcpy(&location, entry.at, sizeof(location));
	wr_raw(path, entry.at + sizeof(location), entry.len - sizeof(location));
	if (path->bad)
		return false;
	hash_blake(value, &hash);
	*ret = (struct personal_copy){
		.dir = location.dir, .path = wr_view(path), .dir_len = location.dir_len};
	return is_same_hash(&hash, &location.value); /* Slots are reused. */
}

/* ---- the table ---- */

size_t sealed_slots_count(const struct sealed_slots *s)
{
	return s->table.len / sizeof(struct sealed_slot);
}

static struct sealed_slot *slot_at(const struct sealed_slots *s, size_t index)
{
	assert(index < sealed_slots_count(s));
	return (struct sealed_slot *)(void *)s->table.at + index;
}

const struct sealed_slot *sealed_slots_at(const struct sealed_slots *s, size_t index)
{
	if (index >= sealed_slots_count(s) || slot_at(s, index)->state != SLOT_USED)
		return nullptr;
	return slot_at(s, index);
}

struct sealed_slot sealed_slots_describe(const struct personal_copy *copy)
{
	struct sealed_slot slot = {.state = SLOT_USED,
				   .time_ms = copy->time_ms,
				   .removed_ms = copy->removed_ms,
				   .readers = copy->readers,
				   .dir = copy->dir,
				   .rest_len = personal_copy_rest(copy).len};

	hash_blake(copy->contents, &slot.contents);
	hash_blake(personal_copy_rest(copy), &slot.rest);
	return slot;
}

bool sealed_slots_is_same_file(const struct sealed_slot *a, const struct sealed_slot *b)
{
	return inode_equal(a->dir, b->dir) && is_same_hash(&a->rest, &b->rest);
}

size_t sealed_slots_find_before(const struct sealed_slots *s, const struct sealed_slot *file,
				int64_t before_ms)
{
	size_t found = SIZE_MAX;

	for (size_t k = 0; k < sealed_slots_count(s); k++) {
		const struct sealed_slot *slot = sealed_slots_at(s, k);

		if (!slot || !sealed_slots_is_same_file(slot, file) || slot->time_ms >= before_ms)
			continue;
		if (found == SIZE_MAX || slot->time_ms > slot_at(s, found)->time_ms)
			found = k;
	}
	return found;
}

void sealed_slots_set_reviewed(struct sealed_slots *s, size_t index, const struct hash *digest)
{
	slot_at(s, index)->reviewed = *digest;
}

/* ---- reading the attributes ---- */

static struct personal_name name_of(const struct sealed_slots *s, uint32_t number)
{
	return personal_copy_name(&s->key->pub, number);
}

static struct personal_place place_of(const struct sealed_slots *s, const char *name)
{
	return (struct personal_place){host_folder(s->host), bytes_text(name)};
}

/* The seed is secret, so that no member can replace a value by another with its checksum. */
static uint64_t checksum_of(const struct sealed_slots *s, struct bytes value)
{
	struct hash seed;

	hash_keyed(s->key->secret, bytes_text("checksum"), &seed);
	return hash_xxh(value, bytes_get_u64(seed.b));
}

/* Open a copy only if this computer has signed it: anybody can seal for the public key. */
static bool open_own(const struct sealed_slots *s, const char *name, struct bytes value,
		     struct wr *plain, struct personal_copy *ret)
{
	return personal_copy_open(value, s->key, place_of(s, name), plain, ret) &&
	       device_equal(&ret->writer, &s->host->c.device->pub);
}

/* Get the value of a slot's copy.  Returns ERR_AGAIN if it is not the one in the table. */
static enum err get_value(const struct sealed_slots *s, const struct sealed_slot *slot,
			  struct wr *value)
{
	const enum err e = sealed_attrs_get_copy(s->host, name_of(s, slot->number).text, value);

	if (e)
		return e == ERR_NODATA ? ERR_AGAIN : e;
	return checksum_of(s, wr_view(value)) == slot->checksum ? ERR_OK : ERR_AGAIN;
}

enum err sealed_slots_open(struct sealed_slots *s, size_t index, struct wr *plain,
			   struct personal_copy *ret)
{
	const struct sealed_slot *slot = slot_at(s, index);
	auto_wr value = {};
	const enum err e = get_value(s, slot, &value);

	if (e)
		return e;
	return open_own(s, name_of(s, slot->number).text, wr_view(&value), plain, ret) ? ERR_OK
										       : ERR_AGAIN;
}

static int compare_numbers(const void *first, const void *second)
{
	const struct sealed_slot *a = first, *b = second;

	return (a->number > b->number) - (a->number < b->number);
}

/* Find a slot in a table that is sorted by number, or return NULL. */
static const struct sealed_slot *find_number(const struct wr *table, uint32_t number)
{
	const struct sealed_slot wanted = {.number = number};

	if (!table->len)
		return nullptr;
	return bsearch(&wanted, table->at, table->len / sizeof(wanted), sizeof(wanted),
		       compare_numbers);
}

struct loading {
	struct sealed_slots *slots;
	struct wr table; /* It is sorted, because the names are visited in order. */
	size_t free_count;
	bool has_new_copy;
};

static enum err append(struct wr *table, const struct sealed_slot *slot)
{
	wr_raw(table, slot, sizeof(*slot));
	return table->bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err load_slot(void *loading, const char *name, int64_t written_ms, struct bytes value)
{
	struct loading *l = loading;
	struct sealed_slots *s = l->slots;
	const uint32_t number = (uint32_t)strtoul(strrchr(name, '.') + 1, nullptr, 16);
	const struct sealed_slot *known = find_number(&s->table, number);
	const uint64_t checksum = value.len ? checksum_of(s, value) : 0;
	struct sealed_slot slot = {.state = SLOT_FREE};
	struct personal_copy copy;
	auto_wr plain = {};

	if (strcmp(name, name_of(s, number).text) != 0)
		return ERR_OK;
	if (known && known->checksum == checksum)
		return append(&l->table, known);
	if (value.len && open_own(s, name, value, &plain, &copy)) {
		slot = sealed_slots_describe(&copy);
		sealed_slots_remember(s, name, value, &copy);
		l->has_new_copy = true;
	}
	if (plain.bad)
		return fail(ERR_NOMEM);
	if (slot.state == SLOT_FREE && l->free_count++ >= NAMES_MAX)
		return ERR_OK;
	slot.number = number;
	slot.written_ms = written_ms;
	slot.checksum = checksum;
	return append(&l->table, &slot);
}

static bool is_written_later(const struct sealed_slot *a, const struct sealed_slot *b)
{
	if (a->is_of_this_run != b->is_of_this_run)
		return a->is_of_this_run;
	return a->written_ms > b->written_ms;
}

/* Find the copies that sealed_slots_replace() has left behind in an earlier run. */
static void mark_replaced(struct sealed_slots *s)
{
	for (size_t k = 0; k < sealed_slots_count(s); k++) {
		struct sealed_slot *a = slot_at(s, k);

		for (size_t other = 0; other < k && a->state == SLOT_USED; other++) {
			struct sealed_slot *b = slot_at(s, other);

			if (b->time_ms != a->time_ms || b->state != SLOT_USED)
				continue;
			if (sealed_slots_is_same_file(a, b) &&
			    is_same_hash(&a->contents, &b->contents))
				(is_written_later(a, b) ? b : a)->state = SLOT_UNWANTED;
		}
	}
}

enum err sealed_slots_load(struct sealed_slots *s, struct host *h, const struct sign_pair *key)
{
	struct loading l = {.slots = s};

	s->host = h;
	s->key = key;
	if (s->table.len)
		qsort(s->table.at, sealed_slots_count(s), sizeof(struct sealed_slot),
		      compare_numbers);
	const enum err e =
		sealed_attrs_each_slot(h, personal_copy_prefix(&key->pub).text, load_slot, &l);

	if (e) {
		wr_fini(&l.table);
		return e;
	}
	for (size_t k = 0; k < sealed_slots_count(s); k++) {
		const struct sealed_slot *before = slot_at(s, k);
		const struct sealed_slot *now = find_number(&l.table, before->number);

		s->losses +=
			before->state == SLOT_USED && (!now || now->checksum != before->checksum);
	}
	wr_fini(&s->table);
	s->table = l.table;
	s->is_loaded = true;
	if (l.has_new_copy)
		mark_replaced(s);
	return ERR_OK;
}

/* ---- choosing a slot ---- */

static enum personal_slot_rights find_rights(struct sealed_slots *s)
{
	struct personal_store facts = {.restored_ms = last_restore_ms,
				       .now_ms = host_wall_ms(s->host)};

	for (size_t k = 0; k < sealed_slots_count(s); k++)
		facts.free_slots += slot_at(s, k)->state == SLOT_FREE;
	host_lock(s->host);
	struct node *n = host_node(s->host);

	s->has_met_member = s->has_met_member || own_changes_match_one_member(n);
	facts.has_met_member = s->has_met_member;
	facts.is_only_member = own_changes_have_no_witness(n);
	facts.have_all_answered =
		facts.restored_ms && own_changes_match_all_members(n, facts.restored_ms);
	host_unlock(s->host);
	return personal_history_slot_rights(&facts);
}

bool sealed_slots_may_change(struct sealed_slots *s, size_t index)
{
	const struct sealed_slot *slot = slot_at(s, index);
	auto_wr value = {};

	if (!slot->is_of_this_run && find_rights(s) != PERSONAL_ALL_SLOTS) /* I1 */
		return false;
	return !get_value(s, slot, &value); /* I3 */
}

static bool is_still_free(const struct sealed_slots *s, const struct sealed_slot *slot)
{
	const struct personal_name name = name_of(s, slot->number);
	auto_wr value = {};

	if (slot->state != SLOT_FREE)
		return false;
	/* The attribute is the evidence from which "status" reports the loss. */
	if (sealed_attrs_is_spoiled(s->host, name.text))
		return false;
	const enum err e = sealed_attrs_get_copy(s->host, name.text, &value);

	return e ? e == ERR_NODATA : checksum_of(s, wr_view(&value)) == slot->checksum; /* I3 */
}

static uint32_t random_number(void)
{
	uint8_t seed[KEY_LEN];

	rand_seed(seed);
	return (uint32_t)bytes_get_u64(seed);
}

/* Find a free slot of this run or of an earlier one.  Returns SIZE_MAX if there is none.  The
 * search starts anywhere, so that two histories of this store rarely choose the same. */
static size_t find_free(const struct sealed_slots *s, bool is_of_this_run)
{
	const size_t count = sealed_slots_count(s), start = random_number();

	for (size_t k = 0; k < count; k++) {
		const size_t index = (start + k) % count;
		const struct sealed_slot *slot = slot_at(s, index);

		if (slot->is_of_this_run == is_of_this_run && is_still_free(s, slot))
			return index;
	}
	return SIZE_MAX;
}

/* I2 */
static enum err add_free_slot(struct sealed_slots *s, size_t *ret)
{
	struct sealed_slot slot = {.state = SLOT_FREE, .is_of_this_run = true};
	auto_wr value = {};
	enum err e;

	do {
		slot.number =
			FIRST_RANDOM_SLOT + random_number() % (UINT32_MAX - FIRST_RANDOM_SLOT);
		e = sealed_attrs_get(s->host, name_of(s, slot.number).text, &value);
	} while (!e);
	if (e != ERR_NODATA)
		return e;
	*ret = sealed_slots_count(s);
	e = append(&s->table, &slot);
	s->is_loaded &= !e;
	return e;
}

static enum err choose_slot(struct sealed_slots *s, size_t *ret)
{
	*ret = find_free(s, true);
	if (*ret == SIZE_MAX && find_rights(s) >= PERSONAL_FREE_SLOTS) /* I1 */
		*ret = find_free(s, false);
	return *ret == SIZE_MAX ? add_free_slot(s, ret) : ERR_OK;
}

/* ---- writing ---- */

static enum err write_slot(struct sealed_slots *s, size_t index, const struct personal_copy *copy,
			   struct bytes keys)
{
	struct sealed_slot *slot = slot_at(s, index);
	const uint32_t number = slot->number;
	const struct personal_name name = name_of(s, number);
	uint8_t seed[KEY_LEN];
	auto_wr value = {};

	rand_seed(seed);
	enum err e = personal_copy_seal(&value, s->host->c.device, place_of(s, name.text), copy,
					keys, seed);

	explicit_bzero(seed, sizeof(seed));
	if (!e)
		e = sealed_attrs_put(s->host, name.text, wr_view(&value));
	if (e)
		return e;
	sealed_slots_remember(s, name.text, wr_view(&value), copy);
	*slot = sealed_slots_describe(copy);
	slot->number = number;
	slot->is_of_this_run = true;
	slot->checksum = checksum_of(s, wr_view(&value));
	hash_blake(keys, &slot->readers);
	return ERR_OK;
}

enum err sealed_slots_add(struct sealed_slots *s, const struct personal_copy *copy,
			  struct bytes keys)
{
	size_t index;

	assert(s->is_loaded);
	const enum err e = choose_slot(s, &index);

	return e ? e : write_slot(s, index, copy, keys);
}

enum err sealed_slots_replace(struct sealed_slots *s, size_t index,
			      const struct personal_copy *copy, struct bytes keys)
{
	assert(slot_at(s, index)->state == SLOT_USED);
	if (sealed_slots_may_change(s, index))
		return write_slot(s, index, copy, keys);
	const enum err e = sealed_slots_add(s, copy, keys);

	if (!e)
		slot_at(s, index)->state = SLOT_UNWANTED;
	return e;
}

void sealed_slots_drop(struct sealed_slots *s, size_t index)
{
	struct sealed_slot *slot = slot_at(s, index);

	assert(slot->state != SLOT_FREE);
	slot->state = SLOT_UNWANTED;
	if (!sealed_slots_may_change(s, index))
		return;
	if (sealed_attrs_remove(s->host, name_of(s, slot->number).text))
		return;
	*slot = (struct sealed_slot){
		.state = SLOT_FREE, .number = slot->number, .is_of_this_run = true};
}

void sealed_slots_sweep(struct sealed_slots *s)
{
	for (size_t k = 0; k < sealed_slots_count(s); k++)
		if (slot_at(s, k)->state == SLOT_UNWANTED)
			sealed_slots_drop(s, k);
}
