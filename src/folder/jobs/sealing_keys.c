// SPDX-License-Identifier: MIT
/*
 * sealing_keys.c - this computer's sealing key, and the keys that its copies are sealed for
 *
 * I1  The salt of the sealing key is on the disk before anything is written with that key.
 * I2  The salt is only in the store, so the key ends with "leave".
 * I3  Nothing is sealed for another computer's key before that has been compared with its pin.
 */
#include "folder/jobs/sealing_keys.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "folder/hostcolleagues.h"
#include "folder/jobs/sealed_attrs.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "replica/parts/accept/node_identity.h"
#include <fcntl.h>

void sealing_keys_init(struct sealing_keys *s)
{
	(void)pthread_mutex_init(&s->circle_lock, nullptr);
}

void sealing_keys_fini(struct sealing_keys *s)
{
	(void)pthread_mutex_destroy(&s->circle_lock);
	sealing_pins_fini(&s->pins);
	explicit_bzero(&s->key, sizeof(s->key));
}

enum err sealing_keys_load(struct sealing_keys *s, struct host *h, bool creates)
{
	if (s->has_key)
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
	personal_copy_derive_key(h->c.device, salt, &s->key);
	s->has_key = true;
	return ERR_OK;
}

bool sealing_keys_find(struct sealing_keys *s, struct host *h, const struct device_id *device,
		       struct device_id *ret)
{
	struct personal_key record;
	auto_wr value = {};

	if (device_equal(device, &h->c.device->pub)) {
		const bool has_key = !sealing_keys_load(s, h, false);

		*ret = s->key.pub;
		return has_key;
	}
	if (sealed_attrs_get_key(h, device, &value, &record)) {
		*ret = record.sealing_key;
		return true;
	}
	const struct personal_pin *pin = sealing_pins_find(&s->pins, device);

	if (pin)
		*ret = pin->sealing_key;
	return pin != nullptr;
}

void sealing_keys_set_circle(struct sealing_keys *s, const struct personal_circle *circle)
{
	(void)pthread_mutex_lock(&s->circle_lock);
	s->circle = *circle;
	s->has_circle = true;
	(void)pthread_mutex_unlock(&s->circle_lock);
}

static bool accepts(const struct personal_key *record, const struct device_id *device)
{
	for (size_t at = 0; at < record->computers.len; at += sizeof(*device))
		if (memcmp(record->computers.at + at, device->b, sizeof(*device)) == 0)
			return true;
	return false;
}

struct bytes sealing_keys_of(const struct sealing_readers *r)
{
	return (struct bytes){(const uint8_t *)r->keys, r->count * sizeof(r->keys[0])};
}

struct hash sealing_keys_digest(const struct sealing_readers *r)
{
	struct hash present, digest;

	hash_blake(sealing_keys_of(r), &present);
	hash_keyed(present.b,
		   (struct bytes){(const uint8_t *)r->kept, r->kept_count * sizeof(r->kept[0])},
		   &digest);
	return digest;
}

/* Update the pin of a computer from its key record, and say whether that names this computer. */
static enum err check_peer(struct sealing_keys *s, struct host *h, struct personal_peer *peer,
			   bool *accepts_self)
{
	struct sealing_pins *pins = &s->pins;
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
static enum err check_peers(struct sealing_keys *s, struct host *h, struct personal_circle *circle)
{
	struct device_id accepting[MINE_COMPUTERS_MAX];
	size_t count = 0;
	enum err e = sealing_pins_load(&s->pins, host_store(h));

	for (size_t k = 0; !e && k < circle->accepted_count; k++) {
		struct personal_peer *peer = &circle->accepted[k];
		bool accepts_self;

		e = check_peer(s, h, peer, &accepts_self);
		if (accepts_self &&
		    has_device(circle->computers, circle->computers_count, &peer->device))
			accepting[count++] = peer->device;
	}
	if (e)
		return e;
	sealing_pins_save(&s->pins, host_store(h));
	memcpy(circle->computers, accepting, count * sizeof(accepting[0]));
	circle->computers_count = count;
	return ERR_OK;
}

static void add_kept(struct sealing_readers *r, const struct device_id *key)
{
	if (r->count + r->kept_count < PERSONAL_READERS_MAX && !has_device(r->keys, r->count, key))
		r->kept[r->kept_count++] = *key;
}

static void find_kept(const struct sealing_pins *pins, struct sealing_readers *r)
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

enum err sealing_keys_find_readers(struct sealing_keys *s, struct host *h,
				   struct sealing_readers *ret)
{
	struct personal_circle *circle = &ret->circle;

	(void)pthread_mutex_lock(&s->circle_lock);
	const bool has_circle = s->has_circle;

	*circle = s->circle;
	(void)pthread_mutex_unlock(&s->circle_lock);
	const enum err e = has_circle ? check_peers(s, h, circle) : ERR_AGAIN; /* I3 */
	const size_t papers = circle->papers_count, computers = circle->computers_count;

	ret->keys[0] = s->key.pub;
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
		ret->keys[ret->count++] = sealing_pins_find(&s->pins, &device)->sealing_key;
		circle->computers[circle->computers_count++] = device;
	}
	find_kept(&s->pins, ret);
	return ERR_OK;
}

enum err sealing_keys_publish(struct sealing_keys *s, struct host *h,
			      const struct personal_circle *circle)
{
	const struct personal_name name = personal_copy_key_name(&h->c.device->pub);
	auto_wr stored = {};
	auto_wr wanted = {};
	const bool exists =
		sealed_attrs_get_key(h, &h->c.device->pub, &stored, &(struct personal_key){});

	if (!exists && (!circle->accepted_count || hostcolleagues_get(h) < COLLEAGUES_FORMER))
		return ERR_OK;
	enum err e = sealing_keys_load(s, h, true);

	if (e)
		return e;
	auto_wr computers = {};
	struct hash digest;

	for (size_t k = 0; k < circle->accepted_count; k++)
		if (!personal_circle_doubts(circle, &circle->accepted[k].device))
			wr_bytes(&computers, BYTES_OF(circle->accepted[k].device.b));
	personal_copy_put_key(&wanted, h->c.device, host_folder(h),
			      &(struct personal_key){s->key.pub, wr_view(&computers)});
	if (computers.bad || wanted.bad)
		return fail(ERR_NOMEM);
	if (exists && bytes_equal(wr_view(&stored), wr_view(&wanted)))
		return ERR_OK;
	hash_blake(wr_view(&wanted), &digest);
	/* Two machines with one device key would otherwise overwrite each other for ever. */
	if (exists && bytes_equal(BYTES_OF(digest.b), BYTES_OF(s->published.b)))
		return ERR_OK;
	e = sealed_attrs_put(h, name.text, wr_view(&wanted));
	if (!e)
		s->published = digest;
	return e;
}
