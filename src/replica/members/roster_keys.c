// SPDX-License-Identifier: MIT
/*
 * roster_keys.c - who holds which key of the folder, and which one is still a secret
 *
 * A record with a box gives its subject the key of one epoch: an admission the first, MEMBER_KEYS
 * the one that it names.  So everybody sees who holds what without opening a box.  A key is
 * exposed once a device that gave or got it is no member.  An epoch is a random number, not a
 * count: two admins who change the key without knowing of each other make two epochs, both exposed
 * to whom the other removed, and whichever admin hears of both makes a third.
 *
 * Admins give keys.  But one that was put out may have left a key with members and with no admin:
 * so when the maker of a key is an admin no more, any member may hand it on.  Nothing is written
 * under it after that.
 *
 * A joiner needs the keys of all past epochs.  To save a record for each, an admin boxes an exposed
 * key once for whoever holds the current key.  Such a key link is a MEMBER_KEYS record whose
 * subject names the current epoch and is no member.  So every version, also one that cannot follow
 * links, treats a linked key as exposed for good.  Members of such versions still get every key.
 *
 * I1  a key that an admin gave stays: a box counts if its author was an admin by what it knew,
 *     though the one order may put its removal first; and the first to arrive tells an epoch's key
 *     for good
 */
#include "replica/members/roster_impl.h"
#include "replica/members/roster_undo.h"
#include <stdlib.h>

static const uint8_t link_prefix[28] = "holders of epoch";

static uint32_t first_of(const struct roster *r, uint32_t epoch)
{
	const struct epoch_records *list = roster_find_epoch(r, epoch);

	return list ? list->first : SEATS_NONE;
}

/* Whether record n gives a key, by an admin (I1). */
static bool admin_gives(struct roster *r, uint32_t n)
{
	struct record_held *h = &r->at[n];

	if (!h->m.box.len || !epoch_of(h))
		return false;
	if (!h->judged) {
		h->by_admin = h->counts || roster_author_role(r, h) == ROLE_ADMIN;
		h->judged = true;
	}
	return h->by_admin;
}

/* Whether the maker of the key that record n names is an admin no more. */
static bool is_orphan(struct roster *r, uint32_t n)
{
	struct record_held *h = &r->at[n];

	if (!h->traced) {
		uint32_t k = first_of(r, epoch_of(h));
		while (k <= n && !admin_gives(r, k))
			k = r->at[k].next_of_epoch;
		h->maker = k <= n ? r->at[k].author : SEATS_NONE;
		h->traced = true;
	}
	return h->maker != SEATS_NONE && r->now.at[h->maker].role != ROLE_ADMIN;
}

static bool hands_on(struct roster *r, uint32_t n)
{
	return r->at[n].m.kind == MEMBER_KEYS && !admin_gives(r, n) && is_orphan(r, n);
}

/* Borrowed until the next call; NULL: the box of record n does not open. */
static const uint8_t *open_box(struct roster *r, uint32_t n)
{
	struct opened *o = &r->opened[r->opened_count % ROSTER_OPENED];

	for (uint32_t k = 0; k < ROSTER_OPENED; k++)
		if (r->opened[k].record == n)
			return r->opened[k].key;
	if (!seats_key_open(&r->device, r->at[n].m.box, epoch_of(&r->at[n]), o->key))
		return NULL;
	o->record = n;
	r->opened_count++;
	return o->key;
}

/* Whether record n gives this device a key.  Of those handed on, one for an epoch does. */
static bool key_in(struct roster *r, uint32_t n)
{
	struct record_held *h = &r->at[n];

	if (h->subject != ROSTER_SELF || (!admin_gives(r, n) && !hands_on(r, n)))
		return false;
	for (uint32_t k = h->tried || h->by_admin ? SEATS_NONE : first_of(r, epoch_of(h));
	     !h->tried && k != SEATS_NONE; k = r->at[k].next_of_epoch)
		h->tried = r->at[k].has_key;
	if (!h->tried)
		h->has_key = open_box(r, n) != NULL;
	h->tried = true;
	return h->has_key;
}

/* Return the record from the list that starts at first which gives this device the key, or 0. */
static uint32_t own_record(struct roster *r, uint32_t first)
{
	uint32_t found = first == SEATS_NONE ? 0 : r->at[first].own_key;

	for (uint32_t n = first; n != SEATS_NONE && !r->at[found].by_admin;
	     n = r->at[n].next_of_epoch)
		if (key_in(r, n))
			found = n;
	if (r->at[found].by_admin)
		r->at[first].own_key = found;
	return found;
}

/* ---- key links ---- */

static struct device_id link_subject(uint32_t epoch)
{
	struct device_id subject;
	struct wr w = {.at = subject.b, .room = sizeof(subject.b)};

	wr_bytes(&w, BYTES_OF(link_prefix));
	wr_u32(&w, epoch);
	return subject;
}

/* Return the epoch whose holders a subject names, or 0 if it is a device. */
static uint32_t link_epoch(const struct device_id *subject)
{
	struct rd r = rd_of(BYTES_OF(subject->b));

	return bytes_equal(rd_bytes(&r, sizeof(link_prefix)), BYTES_OF(link_prefix)) ? rd_u32(&r)
										     : 0;
}

static bool is_link(struct roster *r, uint32_t n)
{
	return r->at[n].m.kind == MEMBER_KEYS && link_epoch(&r->at[n].m.subject) &&
	       admin_gives(r, n);
}

/* Mask or unmask the key of a link.  Records are in memory that can be swapped out. */
static void mask_key(const struct roster *r, const struct record_held *link,
		     const uint8_t from[KEY_LEN], uint8_t to[KEY_LEN])
{
	struct hash mask;

	hash_keyed(r->device.secret, BYTES_OF(link->hash.b), &mask);
	for (size_t k = 0; k < KEY_LEN; k++)
		to[k] = from[k] ^ mask.b[k];
	explicit_bzero(&mask, sizeof(mask));
}

/* Return the first link of a list that has opened, or 0. */
static uint32_t opened_link(const struct roster *r, uint32_t first)
{
	for (uint32_t n = first; n != SEATS_NONE; n = r->at[n].next_of_epoch)
		if (r->at[n].has_key && r->at[n].subject != ROSTER_SELF)
			return n;
	return 0;
}

/* Copy a key from a box for this device, or else from a link that has opened already. */
static bool known_key(struct roster *r, uint32_t epoch, uint8_t ret[KEY_LEN])
{
	const uint32_t first = first_of(r, epoch), own = own_record(r, first);
	const uint32_t link = r->at[own].by_admin ? 0 : opened_link(r, first);
	const uint8_t *key = own && !link ? open_box(r, own) : NULL;

	if (link)
		mask_key(r, &r->at[link], r->at[link].masked_key, ret);
	if (key)
		memcpy(ret, key, KEY_LEN);
	return link || key;
}

/* Derive the key pair that the holders of an epoch share.  Returns false without that key. */
static bool holders_pair(struct roster *r, uint32_t epoch, struct sign_pair *ret)
{
	uint8_t key[KEY_LEN];
	struct hash seed;

	if (!known_key(r, epoch, key))
		return false;
	hash_keyed(key, bytes_text("peerfs key link"), &seed);
	sign_pair_init(ret, seed.b);
	explicit_bzero(key, sizeof(key));
	explicit_bzero(&seed, sizeof(seed));
	return true;
}

static bool open_link(struct roster *r, struct record_held *link)
{
	uint8_t key[KEY_LEN], known[KEY_LEN];
	struct sign_pair holders;

	if (!holders_pair(r, link_epoch(&link->m.subject), &holders))
		return false;
	if (seats_key_open(&holders, link->m.box, link->m.epoch, key)) {
		link->is_false =
			known_key(r, link->m.epoch, known) && memcmp(key, known, KEY_LEN) != 0;
		mask_key(r, link, key, link->masked_key);
		link->has_key = true;
	}
	explicit_bzero(&holders, sizeof(holders));
	explicit_bzero(key, sizeof(key));
	explicit_bzero(known, sizeof(known));
	return link->has_key;
}

/* Open every link that can be opened.  Newer keys open older ones, so one pass is usually enough.
 */
static void open_links(struct roster *r)
{
	while (!r->links_tried) {
		r->links_tried = true;
		for (uint32_t n = r->count; n-- > 0;)
			if (!r->at[n].has_key && is_link(r, n) && open_link(r, &r->at[n]))
				r->links_tried = false;
	}
}

/*
 * Return true if the holders of a later epoch get the right key of this one through a link.  That
 * epoch must be later, so that every chain of links ends at a key that members are given.
 */
static bool is_linked(struct roster *r, const struct epoch_records *list)
{
	bool linked = false;

	open_links(r);
	for (uint32_t n = list->first; n != SEATS_NONE; n = r->at[n].next_of_epoch) {
		const struct record_held *h = &r->at[n];

		if (!h->has_key || h->subject == ROSTER_SELF)
			continue;
		if (h->is_false)
			return false;
		linked |= first_of(r, link_epoch(&h->m.subject)) > list->first;
	}
	return linked;
}

/* ---- queries ---- */

bool roster_key(struct roster *r, uint32_t epoch, uint8_t ret[KEY_LEN])
{
	const uint32_t first = first_of(r, epoch);

	if (first == SEATS_NONE)
		return false;
	if (!r->at[own_record(r, first)].by_admin)
		open_links(r);
	return known_key(r, epoch, ret);
}

enum err roster_key_box(struct roster *r, uint32_t epoch, const struct device_id *to,
			const uint8_t seed[32], struct wr *w)
{
	struct sign_pair recipient = {.pub = *to};
	const uint32_t holders = link_epoch(to);
	uint8_t key[KEY_LEN];
	const bool known =
		roster_key(r, epoch, key) && (!holders || holders_pair(r, holders, &recipient));
	const enum err e =
		known ? seats_key_box(epoch, key, &recipient.pub, seed, w) : fail(ERR_NOENT);

	explicit_bzero(key, sizeof(key));
	explicit_bzero(&recipient, sizeof(recipient));
	return e;
}

bool roster_holds_key(struct roster *r, const struct device_id *device, uint32_t epoch)
{
	const uint32_t holder = roster_device(r, device);

	if (holder == SEATS_NONE || roster_role(r, device) < ROLE_READER)
		return false;
	/* Follow the newest link of each epoch.  It must lead to a later one, so the chain ends. */
	for (uint32_t first = first_of(r, epoch), next; first != SEATS_NONE; first = next) {
		next = SEATS_NONE;
		for (uint32_t n = first; n != SEATS_NONE; n = r->at[n].next_of_epoch) {
			const struct record_held *h = &r->at[n];
			const uint32_t linked = link_epoch(&h->m.subject);

			if (!admin_gives(r, n))
				continue;
			if (h->subject == holder || h->author == holder)
				return true;
			if (is_link(r, n) && first_of(r, linked) > first)
				next = first_of(r, linked);
		}
	}
	return false;
}

void roster_secrets(const struct roster *r, void (*show)(const void *at, size_t len))
{
	show(r, sizeof(*r));
}

bool roster_exposed(struct roster *r, uint32_t epoch)
{
	for (uint32_t n = first_of(r, epoch); n != SEATS_NONE; n = r->at[n].next_of_epoch) {
		const struct record_held *h = &r->at[n];
		const bool gone = r->now.at[h->subject].role < ROLE_READER || /* or a helper now */
				  r->now.at[h->author].role < ROLE_READER;
		if (admin_gives(r, n) ? gone : hands_on(r, n))
			return true;
	}
	return false;
}

uint32_t roster_epoch(struct roster *r)
{
	uint32_t last = 0;

	for (uint32_t n = r->count; n-- > 0;) {
		if (!key_in(r, n))
			continue;
		if (!roster_exposed(r, epoch_of(&r->at[n])))
			return epoch_of(&r->at[n]);
		if (!last && r->at[n].by_admin)
			last = epoch_of(&r->at[n]);
	}
	return last;
}

bool roster_epoch_used(const struct roster *r, uint32_t epoch)
{
	return epoch <= ROSTER_FIRST_EPOCH || roster_find_epoch(r, epoch);
}

/* ---- what this device owes ---- */

struct recipients { /* an admin owes keys to all who may read, and others owe them to the admins */
	bool by_admin;
	uint32_t count;
	uint32_t devices[MEMBERS_MAX];
};

/* STORED(0.1.0): a member that last ran that release needs each key in a box of its own. */
static bool follows_links(const struct roster *r, uint32_t device)
{
	return r->now.at[device].rules & RULE_LARGE_ROSTER;
}

/* Return a recipient that lacks a key, or SEATS_NONE.  Others owe it only while no admin has it. */
static uint32_t lacks(struct roster *r, const struct epoch_records *list,
		      const struct recipients *to)
{
	for (uint32_t n = list->first; n != SEATS_NONE; n = r->at[n].next_of_epoch) {
		const struct record_held *h = &r->at[n];
		if (!h->m.box.len) /* a helper is let in without */
			continue;
		const bool given = admin_gives(r, n);
		if (!to->by_admin && given &&
		    (r->now.at[h->author].role == ROLE_ADMIN ||
		     r->now.at[h->subject].role == ROLE_ADMIN))
			return SEATS_NONE;
		if (given || h->author == ROSTER_SELF)
			r->holds[h->subject] = list->epoch;
	}
	const bool linked = list->epoch != ROSTER_FIRST_EPOCH && is_linked(r, list);

	for (uint32_t k = 0; k < to->count; k++) {
		const uint32_t device = to->devices[k];

		if (r->holds[device] != list->epoch && !(linked && follows_links(r, device)))
			return device;
	}
	return SEATS_NONE;
}

/* Return the epoch to which an admin should link a key that a device lacks, or 0 to give it. */
static uint32_t epoch_to_link_to(struct roster *r, const struct epoch_records *list,
				 uint32_t device)
{
	if (!follows_links(r, ROSTER_SELF) || !follows_links(r, device) ||
	    list->epoch == ROSTER_FIRST_EPOCH || opened_link(r, list->first) ||
	    !roster_exposed(r, list->epoch))
		return 0;
	const uint32_t current = roster_epoch(r);

	return current && !roster_exposed(r, current) && first_of(r, current) > list->first
		       ? current
		       : 0;
}

/* Return true if this device has a key and is one of those that pass it on. */
static bool passes_on(struct roster *r, const struct epoch_records *list, bool is_admin)
{
	const uint32_t own = own_record(r, list->first);

	if (!is_admin)
		return own && is_orphan(r, own);
	if (!own)
		open_links(r);
	return own || opened_link(r, list->first);
}

bool roster_key_owed(struct roster *r, struct device_id *to, uint32_t *epoch)
{
	const enum role role = r->now.at[ROSTER_SELF].role;
	struct recipients all = {.by_admin = role == ROLE_ADMIN};

	if (role < ROLE_READER)
		return false;
	for (uint32_t device = ROSTER_SELF + 1; device < r->devices; device++) {
		const enum role needed = all.by_admin ? ROLE_READER : ROLE_ADMIN;

		if (r->now.at[device].role < needed)
			continue;
		if (roster_undo_takes(r, device, needed))
			continue;
		assert(all.count < MEMBERS_MAX);
		all.devices[all.count++] = device;
	}
	for (uint32_t k = r->epochs_count; k-- > 0;) { /* the newest is in use */
		const struct epoch_records *list = &r->epochs[k];
		const uint32_t device =
			passes_on(r, list, all.by_admin) ? lacks(r, list, &all) : SEATS_NONE;

		if (device == SEATS_NONE)
			continue;
		const uint32_t holders = all.by_admin ? epoch_to_link_to(r, list, device) : 0;

		*to = holders ? link_subject(holders) : r->members[r->member_of[device]].device;
		*epoch = list->epoch;
		return true;
	}
	return false;
}
