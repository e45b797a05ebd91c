// SPDX-License-Identifier: MIT
/*
 * hostpersonal.c - store the sealed copies of this computer's personal files in a folder
 *
 * Each copy is a hidden attribute of the root (peerfs-personal(5)).  It therefore reaches all
 * members, no mount shows it, and it outlives the file's directory.  Only this computer writes
 * under the prefix of its sealing key, so edits on separated computers never conflict.  A removed
 * attribute leaves a tombstone, so the numbered slots under that prefix are used again.
 *
 * A table in memory describes the valid copies in those slots, so that a save decrypts nothing.
 * Any writer can change the attributes, so each review compares the table with them.
 * A cache has the paths of the copies that were opened, of any computer, so that a request for one
 * file need not decrypt all.
 *
 * I1  The salt of the sealing key is on the disk before anything is written with that key.
 * I2  The salt is only in the store, so the key ends with "leave".
 * I3  A copy is thinned only after the newer one has been stored.
 * I4  Nothing is sealed for another computer's key before that has been compared with its pin.
 * I5  Sealing again gives a copy no key except the present readers and those that it has had.
 */
#include "folder/jobs/hostpersonal.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "folder/host_impl.h"
#include "folder/hostcolleagues.h"
#include "folder/jobs/sealed_attrs.h"
#include "folder/jobs/sealing_pins.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "replica/parts/accept/node_identity.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/special/envfile.h"
#include "replica/tree/query/past.h"
#include <fcntl.h>

constexpr size_t SLOTS_MAX = 1 << 16; /* It bounds the table, whatever names a member writes. */

struct slot {
	bool is_used;
	uint64_t checksum; /* of the attribute's value */
	int64_t time_ms, removed_ms;
	struct hash readers, contents;
	struct hash reviewed; /* digest_of() the readers that it was last found to agree with */
	struct inode_id dir;
	struct hash rest; /* the hash of the path below dir */
	size_t rest_len;
};

struct location { /* of a copy's file; the path follows */
	struct hash value; /* the hash of the attribute's value */
	struct inode_id dir;
	size_t dir_len;
};

struct hostpersonal {
	pthread_mutex_t circle_lock; /* for the next two fields; no lock is taken after it */
	struct personal_circle circle;
	bool has_circle;

	pthread_mutex_t lock; /* for the rest, and across the steps that write the attributes */
	bool has_key;
	struct sign_pair key;
	struct sealing_pins pins;
	bool has_table;
	struct wr table; /* an array of struct slot */
	struct map *locations; /* the name of an attribute -> struct location; or NULL */
	struct hash published; /* the hash of the key record that was written last */
	uint64_t losses;
	struct hash others; /* the hash of the other computers' copies at the last review */
};

static void (*_Atomic others_changed)(void);

struct hostpersonal *hostpersonal_new(void)
{
	struct hostpersonal *p = calloc(1, sizeof(*p));

	if (!p)
		return nullptr;
	(void)pthread_mutex_init(&p->circle_lock, nullptr);
	(void)pthread_mutex_init(&p->lock, nullptr);
	return p;
}

void hostpersonal_free(struct hostpersonal *p)
{
	if (!p)
		return;
	(void)pthread_mutex_destroy(&p->circle_lock);
	(void)pthread_mutex_destroy(&p->lock);
	wr_fini(&p->table);
	map_free(p->locations);
	sealing_pins_fini(&p->pins);
	explicit_bzero(&p->key, sizeof(p->key));
	free(p);
}

static struct personal_place place_of(struct host *h, const char *name)
{
	return (struct personal_place){host_folder(h), bytes_text(name)};
}

static enum err check_writable(struct host *h)
{
	host_lock(h);
	const bool is_loading = node_checkpoint_is_behind(host_node(h));
	const bool may_write = node_may_write(host_node(h));

	host_unlock(h);
	if (is_loading) /* A slot that seems free may be in use. */
		return ERR_AGAIN;
	return may_write ? ERR_OK : ERR_ROFS;
}

/* ---- the cache of locations ---- */

/* After a failure, the copy only has to be decrypted again. */
static void remember(struct hostpersonal *p, const char *name, struct bytes value,
		     const struct personal_copy *copy)
{
	struct location location = {.dir = copy->dir, .dir_len = copy->dir_len};
	auto_wr entry = {};

	hash_blake(value, &location.value);
	wr_raw(&entry, &location, sizeof(location));
	wr_bytes(&entry, copy->path);
	if (!p->locations)
		p->locations = map_new();
	if (p->locations && !entry.bad && map_count(p->locations) < SLOTS_MAX)
		(void)!map_put(p->locations, bytes_text(name), wr_view(&entry));
}

bool hostpersonal_recall(struct host *h, const char *name, struct bytes value, struct wr *path,
			 struct personal_copy *ret)
{
	struct hostpersonal *p = h->personal;
	struct location location = {};
	struct bytes entry;
	struct hash hash;

	(void)pthread_mutex_lock(&p->lock);
	const bool is_known = p->locations && map_get(p->locations, bytes_text(name), &entry);

	if (is_known) {
		memcpy(&location, entry.at, sizeof(location));
		wr_raw(path, entry.at + sizeof(location), entry.len - sizeof(location));
	}
	(void)pthread_mutex_unlock(&p->lock);
	if (!is_known || path->bad)
		return false;
	hash_blake(value, &hash);
	*ret = (struct personal_copy){
		.dir = location.dir, .path = wr_view(path), .dir_len = location.dir_len};
	return bytes_equal(BYTES_OF(hash.b), BYTES_OF(location.value.b)); /* Slots are reused. */
}

/* ---- keys and readers ---- */

/* Load the sealing key, or make one if creates is true.  Otherwise return ERR_NOENT. */
static enum err load_key(struct host *h, bool creates)
{
	struct hostpersonal *p = h->personal;

	if (p->has_key)
		return ERR_OK;
	auto_fd store = open(host_store(h), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_free char *stored = nullptr;
	uint8_t salt[KEY_LEN];
	size_t len = 0;
	enum err e = store < 0 ? fail(ERR_IO)
			       : fdio_slurp(store, FILES_SEALING_SALT, FDIO_PAGE, &stored, &len);

	if (!e && len != sizeof(salt)) /* It is damaged, so the key has ended. */
		e = ERR_NOENT;
	if (!e)
		memcpy(salt, stored, sizeof(salt));
	if (e == ERR_NOENT && creates) {
		rand_seed(salt);
		e = fdio_replace(store, FILES_SEALING_SALT, BYTES_OF(salt), 0600); /* I1, I2 */
	}
	if (e)
		return e;
	personal_copy_derive_key(h->c.device, salt, &p->key);
	p->has_key = true;
	return ERR_OK;
}

bool hostpersonal_get_own_key(struct host *h, bool creates, struct sign_pair *ret)
{
	(void)pthread_mutex_lock(&h->personal->lock);
	const bool has_key = !load_key(h, creates);

	*ret = h->personal->key;
	(void)pthread_mutex_unlock(&h->personal->lock);
	return has_key;
}

static bool find_key(struct host *h, const struct device_id *device, struct device_id *ret)
{
	struct hostpersonal *p = h->personal;
	struct personal_key record;
	auto_wr value = {};

	if (device_equal(device, &h->c.device->pub)) {
		const bool has_key = !load_key(h, false);

		*ret = p->key.pub;
		return has_key;
	}
	if (sealed_attrs_get_key(h, device, &value, &record)) {
		*ret = record.sealing_key;
		return true;
	}
	const struct personal_pin *pin = sealing_pins_find(&p->pins, device);

	if (pin)
		*ret = pin->sealing_key;
	return pin != nullptr;
}

bool hostpersonal_find_key(struct host *h, const struct device_id *device, struct device_id *ret)
{
	(void)pthread_mutex_lock(&h->personal->lock);
	const bool has_key = find_key(h, device, ret);

	(void)pthread_mutex_unlock(&h->personal->lock);
	return has_key;
}

bool hostpersonal_open(struct host *h, const char *name, struct bytes value, struct wr *plain,
		       struct personal_copy *ret)
{
	struct sign_pair key;
	const bool is_open = hostpersonal_get_own_key(h, false, &key) &&
			     personal_copy_open(value, &key, place_of(h, name), plain, ret);

	explicit_bzero(&key, sizeof(key));
	if (!is_open)
		return false;
	(void)pthread_mutex_lock(&h->personal->lock);
	remember(h->personal, name, value, ret);
	(void)pthread_mutex_unlock(&h->personal->lock);
	return true;
}

void hostpersonal_set_circle(struct host *h, const struct personal_circle *circle)
{
	(void)pthread_mutex_lock(&h->personal->circle_lock);
	h->personal->circle = *circle;
	h->personal->has_circle = true;
	(void)pthread_mutex_unlock(&h->personal->circle_lock);
}

static bool accepts(const struct personal_key *record, const struct device_id *device)
{
	for (size_t at = 0; at < record->computers.len; at += sizeof(*device))
		if (memcmp(record->computers.at + at, device->b, sizeof(*device)) == 0)
			return true;
	return false;
}

struct readers {
	struct personal_circle circle; /* as in struct hostpersonal_state */
	struct device_id keys[PERSONAL_READERS_MAX]; /* The first is this computer's. */
	size_t count;
	struct device_id kept[PERSONAL_READERS_MAX]; /* These only stay in a copy that has them. */
	size_t kept_count;
};

static struct bytes keys_of(const struct readers *r)
{
	return (struct bytes){(const uint8_t *)r->keys, r->count * sizeof(r->keys[0])};
}

static struct hash digest_of(const struct readers *r)
{
	struct hash present, digest;

	hash_blake(keys_of(r), &present);
	hash_keyed(present.b,
		   (struct bytes){(const uint8_t *)r->kept, r->kept_count * sizeof(r->kept[0])},
		   &digest);
	return digest;
}

/* Update the pin of a computer from its key record, and say whether that names this computer. */
static enum err check_peer(struct host *h, struct personal_peer *peer, bool *accepts_self)
{
	struct sealing_pins *pins = &h->personal->pins;
	const struct personal_pin *old = sealing_pins_find(pins, &peer->device);
	struct personal_key record;
	auto_wr value = {};
	const bool has_record = sealed_attrs_get_key(h, &peer->device, &value, &record);

	*accepts_self = has_record && accepts(&record, &h->c.device->pub);
	if (!has_record && !old)
		return ERR_OK;
	host_lock(h);
	const uint32_t logs = node_identity_count_logs(host_node(h), &peer->device);

	host_unlock(h);
	const struct personal_pin pin = personal_circle_pin(
		peer, old, has_record ? &record.sealing_key : &old->sealing_key, logs);

	peer->is_doubted = pin.is_doubted;
	return sealing_pins_set(pins, &pin);
}

static bool has_device(const struct device_id *list, size_t count, const struct device_id *device)
{
	for (size_t k = 0; k < count; k++)
		if (device_equal(&list[k], device))
			return true;
	return false;
}

/* Set the doubts in a circle, and keep only the computers that accept this one. */
static enum err check_peers(struct host *h, struct personal_circle *circle)
{
	struct device_id accepting[MINE_COMPUTERS_MAX];
	size_t count = 0;
	enum err e = sealing_pins_load(&h->personal->pins, host_store(h));

	for (size_t k = 0; !e && k < circle->accepted_count; k++) {
		struct personal_peer *peer = &circle->accepted[k];
		bool accepts_self;

		e = check_peer(h, peer, &accepts_self);
		if (accepts_self &&
		    has_device(circle->computers, circle->computers_count, &peer->device))
			accepting[count++] = peer->device;
	}
	if (e)
		return e;
	sealing_pins_save(&h->personal->pins, host_store(h));
	memcpy(circle->computers, accepting, count * sizeof(accepting[0]));
	circle->computers_count = count;
	return ERR_OK;
}

static void add_kept(struct readers *r, const struct device_id *key)
{
	if (r->count + r->kept_count < PERSONAL_READERS_MAX && !has_device(r->keys, r->count, key))
		r->kept[r->kept_count++] = *key;
}

static void find_kept(const struct sealing_pins *pins, struct readers *r)
{
	const struct personal_circle *circle = &r->circle;

	for (size_t k = 0; k < circle->unopposed_papers_count; k++)
		if (!personal_circle_doubts(circle, &circle->unopposed_printers[k]))
			add_kept(r, &circle->unopposed_papers[k]);
	for (size_t k = 0; k < circle->unopposed_computers_count; k++) {
		const struct device_id *device = &circle->unopposed_computers[k];
		const struct personal_pin *pin = sealing_pins_find(pins, device);

		if (pin && !personal_circle_doubts(circle, device))
			add_kept(r, &pin->sealing_key);
	}
}

/* Find the readers.  The first key is valid only if the sealing key has been loaded. */
static enum err find_readers(struct host *h, struct readers *ret)
{
	struct hostpersonal *p = h->personal;
	struct personal_circle *circle = &ret->circle;

	(void)pthread_mutex_lock(&p->circle_lock);
	const bool has_circle = p->has_circle;

	*circle = p->circle;
	(void)pthread_mutex_unlock(&p->circle_lock);
	const enum err e = has_circle ? check_peers(h, circle) : ERR_AGAIN; /* I4 */
	const size_t papers = circle->papers_count, computers = circle->computers_count;

	ret->keys[0] = p->key.pub;
	ret->count = 1;
	ret->kept_count = 0;
	circle->papers_count = circle->computers_count = 0;
	if (e)
		return e;
	for (size_t k = 0; k < papers; k++) {
		if (personal_circle_doubts(circle, &circle->printers[k]))
			continue;
		ret->keys[ret->count++] = circle->papers[k];
		circle->papers[circle->papers_count++] = circle->papers[k];
	}
	for (size_t k = 0; k < computers && ret->count < PERSONAL_READERS_MAX; k++) {
		const struct device_id device = circle->computers[k];

		if (personal_circle_doubts(circle, &device))
			continue;
		ret->keys[ret->count++] = sealing_pins_find(&p->pins, &device)->sealing_key;
		circle->computers[circle->computers_count++] = device;
	}
	find_kept(&p->pins, ret);
	return ERR_OK;
}

bool hostpersonal_doubts(struct host *h, const struct device_id *device)
{
	auto_free struct readers *readers = malloc(sizeof(*readers));

	if (!readers)
		return true;
	(void)pthread_mutex_lock(&h->personal->lock);
	const enum err e = find_readers(h, readers);

	(void)pthread_mutex_unlock(&h->personal->lock);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	return e || personal_circle_doubts(&readers->circle, device);
}

/* Write the key record if it differs from the stored one.  A folder of one person needs none. */
static enum err publish(struct host *h, const struct personal_circle *circle)
{
	struct hostpersonal *p = h->personal;
	const struct personal_name name = personal_copy_key_name(&h->c.device->pub);
	auto_wr stored = {};
	auto_wr wanted = {};
	const bool exists =
		sealed_attrs_get_key(h, &h->c.device->pub, &stored, &(struct personal_key){});

	if (!exists && (!circle->accepted_count || hostcolleagues_get(h) != COLLEAGUES_SOME))
		return ERR_OK;
	enum err e = load_key(h, true);

	if (e)
		return e;
	auto_wr computers = {};
	struct hash digest;

	for (size_t k = 0; k < circle->accepted_count; k++)
		if (!personal_circle_doubts(circle, &circle->accepted[k].device))
			wr_bytes(&computers, BYTES_OF(circle->accepted[k].device.b));
	personal_copy_put_key(&wanted, h->c.device, host_folder(h),
			      &(struct personal_key){p->key.pub, wr_view(&computers)});
	if (computers.bad || wanted.bad)
		return fail(ERR_NOMEM);
	if (exists && bytes_equal(wr_view(&stored), wr_view(&wanted)))
		return ERR_OK;
	hash_blake(wr_view(&wanted), &digest);
	/* Two machines with one device key would otherwise overwrite each other for ever. */
	if (exists && bytes_equal(BYTES_OF(digest.b), BYTES_OF(p->published.b)))
		return ERR_OK;
	e = sealed_attrs_put(h, name.text, wr_view(&wanted));
	if (!e)
		p->published = digest;
	return e;
}

/* ---- the table ---- */

static size_t count_slots(const struct wr *table)
{
	return table->len / sizeof(struct slot);
}

static struct slot *slot_at(const struct wr *table, size_t index)
{
	assert(index < count_slots(table));
	return (struct slot *)(void *)table->at + index;
}

/* Return a slot, or NULL if the table is shorter. */
static const struct slot *find_slot(const struct wr *table, size_t index)
{
	return index < count_slots(table) ? slot_at(table, index) : nullptr;
}

static enum err set_slot(struct wr *table, size_t index, const struct slot *slot)
{
	while (count_slots(table) <= index && !table->bad)
		wr_raw(table, &(struct slot){}, sizeof(struct slot));
	if (table->bad)
		return fail(ERR_NOMEM);
	*slot_at(table, index) = *slot;
	return ERR_OK;
}

static bool is_same_hash(const struct hash *a, const struct hash *b)
{
	return bytes_equal(BYTES_OF(a->b), BYTES_OF(b->b));
}

static struct slot describe(const struct personal_copy *c)
{
	struct slot slot = {.is_used = true,
			    .time_ms = c->time_ms,
			    .removed_ms = c->removed_ms,
			    .readers = c->readers,
			    .dir = c->dir,
			    .rest_len = personal_copy_rest(c).len};

	hash_blake(c->contents, &slot.contents);
	hash_blake(personal_copy_rest(c), &slot.rest);
	return slot;
}

static bool is_same_file(const struct slot *a, const struct slot *b)
{
	return a->is_used && inode_equal(a->dir, b->dir) && is_same_hash(&a->rest, &b->rest);
}

/* The seed is secret, so that no member can replace a value by another with its checksum. */
static uint64_t checksum_of(const struct hostpersonal *p, struct bytes value)
{
	struct hash seed;

	hash_keyed(p->key.secret, bytes_text("checksum"), &seed);
	return hash_xxh(value, bytes_get_u64(seed.b));
}

/* Open a copy only if this computer has signed it: anybody can seal for the public key. */
static bool open_own(struct host *h, const char *name, struct bytes value, struct wr *plain,
		     struct personal_copy *ret)
{
	return personal_copy_open(value, &h->personal->key, place_of(h, name), plain, ret) &&
	       device_equal(&ret->writer, &h->c.device->pub);
}

struct loading {
	struct host *host;
	struct wr table;
};

static enum err load_slot(void *loading, const char *name, struct bytes value)
{
	struct loading *l = loading;
	const struct hostpersonal *p = l->host->personal;
	const size_t index = strtoul(strrchr(name, '.') + 1, nullptr, 16);
	const struct personal_name expected = personal_copy_name(&p->key.pub, (uint32_t)index);
	const uint64_t checksum = checksum_of(p, value);
	const struct slot *known = find_slot(&p->table, index);
	struct personal_copy copy;
	auto_wr plain = {};

	if (index >= SLOTS_MAX || strcmp(name, expected.text) != 0)
		return ERR_OK;
	if (known && known->is_used && known->checksum == checksum)
		return set_slot(&l->table, index, known);
	if (!open_own(l->host, name, value, &plain, &copy))
		return plain.bad ? fail(ERR_NOMEM) : ERR_OK;
	struct slot slot = describe(&copy);

	remember(l->host->personal, name, value, &copy);
	slot.checksum = checksum;
	return set_slot(&l->table, index, &slot);
}

/* Make the table agree with the attributes. */
static enum err load_table(struct host *h)
{
	struct hostpersonal *p = h->personal;
	const struct personal_name prefix = personal_copy_prefix(&p->key.pub);
	struct loading l = {.host = h};
	const enum err e = sealed_attrs_each_copy(h, prefix.text, load_slot, &l);

	if (e) {
		wr_fini(&l.table);
		return e;
	}
	for (size_t k = 0; k < count_slots(&p->table); k++) {
		const struct slot *before = slot_at(&p->table, k), *now = find_slot(&l.table, k);

		p->losses += before->is_used && (!now || now->checksum != before->checksum);
	}
	wr_fini(&p->table);
	p->table = l.table;
	p->has_table = true;
	return ERR_OK;
}

/* ---- writing ---- */

static enum err write_slot(struct host *h, size_t index, const struct personal_copy *copy,
			   struct bytes keys)
{
	struct hostpersonal *p = h->personal;
	const struct personal_name name = personal_copy_name(&p->key.pub, (uint32_t)index);
	struct slot slot = describe(copy);
	uint8_t seed[KEY_LEN];
	auto_wr value = {};

	rand_seed(seed);
	enum err e =
		personal_copy_seal(&value, h->c.device, place_of(h, name.text), copy, keys, seed);

	explicit_bzero(seed, sizeof(seed));
	if (!e)
		e = sealed_attrs_put(h, name.text, wr_view(&value));
	if (e)
		return e;
	remember(p, name.text, wr_view(&value), copy);
	hash_blake(keys, &slot.readers);
	slot.checksum = checksum_of(p, wr_view(&value));
	e = set_slot(&p->table, index, &slot);
	p->has_table &= !e;
	return e;
}

/* Give a copy the present readers and a time of removal, unless it has both. */
static enum err seal_again(struct host *h, size_t index, const struct readers *readers,
			   int64_t removed_ms)
{
	const struct personal_name name =
		personal_copy_name(&h->personal->key.pub, (uint32_t)index);
	struct personal_copy copy;
	auto_wr value = {};
	auto_wr plain = {};
	const enum err e = sealed_attrs_get_copy(h, name.text, &value);

	if (e && e != ERR_NODATA)
		return e;
	if (e || !open_own(h, name.text, wr_view(&value), &plain, &copy))
		return ERR_AGAIN; /* It has changed since the table was loaded. */
	auto_wr keys = {};
	struct hash wanted;

	wr_bytes(&keys, keys_of(readers));
	for (size_t k = 0; k < readers->kept_count; k++)
		if (personal_copy_has_reader(&copy, &readers->kept[k])) /* I5 */
			wr_bytes(&keys, BYTES_OF(readers->kept[k].b));
	if (keys.bad)
		return fail(ERR_NOMEM);
	hash_blake(wr_view(&keys), &wanted);
	if (is_same_hash(&copy.readers, &wanted) && copy.removed_ms == removed_ms)
		return ERR_OK;
	copy.removed_ms = removed_ms;
	return write_slot(h, index, &copy, wr_view(&keys));
}

/* Record in a copy when its file was removed, or with 0 that the file is back. */
static enum err set_removed(struct host *h, size_t index, int64_t removed_ms)
{
	auto_free struct readers *readers = malloc(sizeof(*readers));
	const enum err e = readers ? find_readers(h, readers) : fail(ERR_NOMEM);

	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	return e ? e : seal_again(h, index, readers, removed_ms);
}

/* A failure leaves a copy too many, until the next attempt. */
static void drop_slot(struct host *h, size_t index)
{
	const struct personal_name name =
		personal_copy_name(&h->personal->key.pub, (uint32_t)index);

	if (!sealed_attrs_remove(h, name.text))
		*slot_at(&h->personal->table, index) = (struct slot){};
}

/* Find the newest copy of a file that is older than a time.  Returns SIZE_MAX if there is none. */
static size_t find_before(const struct wr *table, const struct slot *file, int64_t before_ms)
{
	size_t found = SIZE_MAX;

	for (size_t k = 0; k < count_slots(table); k++) {
		const struct slot *slot = slot_at(table, k);

		if (!is_same_file(slot, file) || slot->time_ms >= before_ms)
			continue;
		if (found == SIZE_MAX || slot->time_ms > slot_at(table, found)->time_ms)
			found = k;
	}
	return found;
}

static void thin(struct host *h, const struct slot *file)
{
	const struct wr *table = &h->personal->table;
	struct personal_thinning thinning = {};
	int64_t time_ms = INT64_MAX;

	for (size_t k; (k = find_before(table, file, time_ms)) != SIZE_MAX;) {
		time_ms = slot_at(table, k)->time_ms;
		if (!personal_history_keeps(&thinning, time_ms))
			drop_slot(h, k);
	}
}

static bool is_free(struct host *h, size_t index)
{
	const struct slot *slot = find_slot(&h->personal->table, index);

	if (slot && slot->is_used)
		return false;
	/* The attribute is the evidence from which "status" reports the loss. */
	return !sealed_attrs_is_spoiled(
		h, personal_copy_name(&h->personal->key.pub, (uint32_t)index).text);
}

static enum err add_copy(struct host *h, const struct personal_copy *copy)
{
	auto_free struct readers *readers = malloc(sizeof(*readers));
	enum err e = readers ? find_readers(h, readers) : fail(ERR_NOMEM);
	size_t index = 0;

	while (index < SLOTS_MAX && !is_free(h, index))
		index++;
	if (!e)
		e = index < SLOTS_MAX ? write_slot(h, index, copy, keys_of(readers))
				      : fail(ERR_NOSPC);
	if (e)
		return e;
	const struct slot file = describe(copy);

	thin(h, &file); /* I3 */
	return ERR_OK;
}

/* Load the key and the table for a new copy. */
static enum err prepare(struct host *h)
{
	enum err e = check_writable(h);

	if (!e)
		e = load_key(h, true);
	return e || h->personal->has_table ? e : load_table(h);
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

static enum err save(struct host *h, struct personal_copy copy, struct host *ignored,
		     struct inode_id file)
{
	const struct wr *table = &h->personal->table;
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
	const struct slot wanted = describe(&copy);
	const size_t index = find_before(table, &wanted, INT64_MAX);
	const struct slot *last = find_slot(table, index);

	if (last && is_same_hash(&last->contents, &wanted.contents))
		return last->removed_ms ? set_removed(h, index, 0) : ERR_OK;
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

static enum err take_over(struct host *h, const struct personal_copy *copy)
{
	const struct wr *table = &h->personal->table;
	const struct slot wanted = describe(copy);
	const enum err e = prepare(h);

	if (e)
		return e;
	const struct slot *same = find_slot(table, find_before(table, &wanted, copy->time_ms + 1));

	return same && same->time_ms == copy->time_ms ? ERR_OK : add_copy(h, copy);
}

enum err hostpersonal_take_over(struct host *h, const struct personal_copy *copy)
{
	(void)pthread_mutex_lock(&h->personal->lock);
	const enum err e = take_over(h, copy);

	(void)pthread_mutex_unlock(&h->personal->lock);
	return e;
}

static bool has_duplicate(const struct wr *table, const struct slot *copy)
{
	for (size_t k = 0; k < count_slots(table); k++) {
		const struct slot *other = slot_at(table, k);

		if (other->is_used && inode_equal(other->dir, copy->dir) &&
		    other->rest_len < copy->rest_len &&
		    is_same_hash(&other->contents, &copy->contents))
			return true;
	}
	return false;
}

/* After a failure, the copies stay as if the file still existed. */
static void record_removal(struct host *h, const struct slot *file, int64_t now_ms)
{
	const struct wr *table = &h->personal->table;
	const size_t index = find_before(table, file, INT64_MAX);
	const struct slot *last = find_slot(table, index);

	if (last && !last->removed_ms)
		(void)!set_removed(h, index, MAX(now_ms, last->time_ms + 1));
}

void hostpersonal_note_gone(struct host *h, const struct personal_copy *at, bool was_renamed)
{
	const struct wr *table = &h->personal->table;
	const struct slot file = describe(at);
	const int64_t now_ms = host_wall_ms(h);

	(void)pthread_mutex_lock(&h->personal->lock);
	for (size_t k = 0; k < count_slots(table); k++) {
		const struct slot *slot = slot_at(table, k);

		if (!is_same_file(slot, &file))
			continue;
		const struct personal_leftover facts = {
			.has_duplicate = has_duplicate(table, slot),
			.is_transient_name = envfile_is_transient(personal_copy_rest(at)),
			.was_renamed = was_renamed,
			.age_ms = now_ms - slot->time_ms};

		if (personal_history_is_leftover(&facts))
			drop_slot(h, k);
	}
	record_removal(h, &file, now_ms);
	(void)pthread_mutex_unlock(&h->personal->lock);
}

/* ---- reviews ---- */

static bool has_expired(struct host *h, const struct slot *slot, int64_t now_ms)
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
	const struct wr *table = &h->personal->table;
	const struct slot last = *slot_at(table, index);
	const enum personal_remains remains =
		personal_history_remains(now_ms - last.removed_ms, keep_ms);

	if (remains == PERSONAL_ALL_REMAIN)
		return;
	if (find_before(table, &last, INT64_MAX) != index) /* The file has been saved since. */
		return;
	for (size_t k = 0; k < count_slots(table); k++)
		if (k != index && is_same_file(slot_at(table, k), &last))
			drop_slot(h, k);
	if (remains == PERSONAL_NONE_REMAINS)
		drop_slot(h, index);
}

static enum err review(struct host *h, struct readers *readers)
{
	const struct wr *table = &h->personal->table;
	const enum err key_error = load_key(h, false);
	enum err e = find_readers(h, readers);

	if (!e)
		e = check_writable(h);
	if (!e)
		e = publish(h, &readers->circle);
	if (e || key_error == ERR_NOENT) /* Without a key, there are no copies. */
		return e;
	e = key_error ? key_error : load_table(h);
	const int64_t now_ms = host_wall_ms(h), keep_ms = host_policy(h).keep_ms;
	const struct hash digest = digest_of(readers);
	struct hash wanted;

	for (size_t k = 0; !e && k < count_slots(table); k++)
		if (slot_at(table, k)->removed_ms)
			expire_removed(h, k, now_ms, keep_ms);
	hash_blake(keys_of(readers), &wanted);
	for (size_t k = 0; !e && k < count_slots(table); k++) {
		const struct slot *slot = slot_at(table, k);

		if (!slot->is_used)
			continue;
		if (has_expired(h, slot, now_ms)) {
			drop_slot(h, k);
			continue;
		}
		if (is_same_hash(&slot->readers, &wanted) || is_same_hash(&slot->reviewed, &digest))
			continue;
		e = seal_again(h, k, readers, slot->removed_ms);
		if (!e)
			slot_at(table, k)->reviewed = digest;
	}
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
			sealing_pins_find(&p->pins, &circle->accepted[k].device);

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
	auto_free struct readers *readers = malloc(sizeof(*readers));

	if (!readers)
		return fail(ERR_NOMEM);
	(void)pthread_mutex_lock(&h->personal->lock);
	const enum err e = review(h, readers);

	if (!e)
		review_others(h, &readers->circle);
	if (ret) {
		ret->readers = readers->circle;
		ret->losses = h->personal->losses;
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	(void)pthread_mutex_unlock(&h->personal->lock);
	return e;
}
