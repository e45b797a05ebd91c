// SPDX-License-Identifier: MIT
/*
 * roster.c - what the signed records of admins add up to
 *
 * All that trust rests on stands here, so it is a function of the set of records held and of
 * nothing else.  Records are taken in one order: parents first, among those that are ready the
 * smallest hash.  Each is judged by the roles at that moment; what its author had no right to say
 * is kept (its children need it) and skipped.
 *
 * A record whose author is no member by the record's own ancestors is refused outright: that too
 * is a function of the record alone, so all honest devices refuse it, and strangers cannot fill
 * the table.  No other valid record is refused; roster_quota.c limits what members write.
 *
 * In a folder with an owner key, only the ancestors of its first record are taken like that.  The
 * others follow owner_rule.c, and the result also depends on this device's pin (owner_pin.c).
 * Devices with different pins must still accept the same records.  So after an OWNER record, an
 * author need only have been admitted once.
 *
 * The usual record has all heads as parents, is thus the last of the one order, and costs a step;
 * any other makes all be worked out anew.
 *
 * I1  record 0 is the founding one, and its hash the folder's id
 * I2  parents stand before their children
 * I3  all memory that judging needs is taken when a record is taken: questions cannot fail
 *
 * Rows: TABLE_ROSTER number u64 -> record.
 */
#include "base/hash.h"
#include "replica/members/owner_pin.h"
#include "replica/members/roster_impl.h"
#include <stdlib.h>

struct numbered_device {
	struct hashtable_link link;
	uint64_t hash;
	struct device_id id;
	uint32_t number;
};

static void held_fini(struct record_held *h)
{
	vector_unref(h->m.vec);
	free(h->raw);
}

void roster_free(struct roster *r)
{
	if (!r)
		return;
	for (uint32_t k = 0; k < r->count; k++)
		held_fini(&r->at[k]);
	free(r->at);
	map_free(r->by_hash);
	struct hashtable_cursor cursor = {0};

	for (void *device; (device = hashtable_next(&r->by_device, &cursor));)
		free(device);
	hashtable_free(&r->by_device);
	map_free(r->by_epoch);
	map_free(r->cards.by_device);
	free(r->epochs);
	free(r->holds);
	free(r->now.at);
	free(r->other.at);
	free(r->order);
	free(r->part_order);
	owner_rule_fini(&r->rule);
	ancestry_fini(&r->ancestry);
	free(r->decisions);
	free(r->admissions);
	free(r->missing);
	free(r->ready);
	free(r->part);
	free(r->members);
	free(r->member_of);
	free(r->voids.grants);
	free(r->voids.last);
	explicit_bzero(r, sizeof(*r));
	free(r);
}

uint32_t roster_number(const struct map *m, const uint8_t id[32])
{
	struct bytes v;
	uint32_t n;

	if (!map_get(m, (struct bytes){id, 32}, &v))
		return SEATS_NONE;
	memcpy(&n, v.at, sizeof(n));
	return n;
}

bool roster_has(const struct roster *r, const struct hash *record)
{
	return roster_number(r->by_hash, record->b) != SEATS_NONE;
}

static enum err number_set(struct map *m, const uint8_t id[32], uint32_t n)
{
	return map_put(m, (struct bytes){id, 32}, (struct bytes){(uint8_t *)&n, sizeof(n)});
}

/* Members choose the subjects of their records, so the hash depends on a secret. */
static uint64_t device_hash(const struct roster *r, const struct device_id *d)
{
	return hash_xxh(BYTES_OF(d->b), r->hash_seed);
}

static uint64_t stored_hash(const void *device)
{
	return ((const struct numbered_device *)device)->hash;
}

uint32_t roster_device(const struct roster *r, const struct device_id *d)
{
	const struct numbered_device *found = hashtable_chain(&r->by_device, device_hash(r, d));

	while (found && !device_equal(&found->id, d))
		found = found->link.next;
	return found ? found->number : SEATS_NONE;
}

struct epoch_records *roster_find_epoch(const struct roster *r, uint32_t epoch)
{
	struct bytes value;
	uint32_t place;

	if (!map_get(r->by_epoch, (struct bytes){(uint8_t *)&epoch, sizeof(epoch)}, &value))
		return NULL;
	memcpy(&place, value.at, sizeof(place));
	return &r->epochs[place];
}

/* ---- room ---- */

static bool grow(void *array, uint32_t room, size_t each) /* array: address of the pointer */
{
	void *old, *p;

	memcpy(&old, array, sizeof(old));
	p = realloc(old, room * each);
	if (!p)
		return false;
	memcpy(array, &p, sizeof(p));
	return true;
}

static bool room_for_owner_rule(struct roster *r, uint32_t records, uint32_t devices)
{
	return ancestry_reserve(&r->ancestry, records, devices) &&
	       owner_rule_reserve(&r->rule, records, devices);
}

static bool room_for_record(struct roster *r)
{
	if (r->count < r->room)
		return true;
	uint32_t room = r->room ? r->room * 2 : 16;
	if (!grow(&r->at, room, sizeof(*r->at)) || !grow(&r->order, room, sizeof(*r->order)) ||
	    !grow(&r->epochs, room, sizeof(*r->epochs)) ||
	    !grow(&r->decisions, room, sizeof(*r->decisions)) ||
	    !grow(&r->admissions, room, sizeof(*r->admissions)) ||
	    !grow(&r->voids.grants, room, sizeof(*r->voids.grants)) ||
	    !grow(&r->missing, room, sizeof(*r->missing)) ||
	    !grow(&r->ready, room, sizeof(*r->ready)) || !grow(&r->part, room, sizeof(*r->part)))
		return false;
	if (!grow(&r->part_order, room, sizeof(*r->part_order)) ||
	    !room_for_owner_rule(r, room, r->devices_room))
		return false;
	r->room = room;
	return true;
}

static bool room_for_device(struct roster *r)
{
	if (r->devices < r->devices_room)
		return true;
	uint32_t room = r->devices_room ? r->devices_room * 2 : 16;
	if (!grow(&r->now.at, room, sizeof(*r->now.at)) ||
	    !grow(&r->other.at, room, sizeof(*r->other.at)) ||
	    !grow(&r->holds, room, sizeof(*r->holds)) ||
	    !grow(&r->voids.last, room, sizeof(*r->voids.last)) ||
	    !grow(&r->member_of, room, sizeof(*r->member_of)) ||
	    !grow(&r->members, room, sizeof(*r->members)) ||
	    !room_for_owner_rule(r, r->room, room) ||
	    hashtable_resize(&r->by_device, room, stored_hash))
		return false;
	r->devices_room = room;
	return true;
}

/* The number of a device, a new one if need be; a number without a seat taken does no harm. */
enum err roster_number_device(struct roster *r, const struct device_id *d, uint32_t *ret)
{
	uint32_t n = roster_device(r, d);

	if (n == SEATS_NONE) {
		struct numbered_device *new = room_for_device(r) ? malloc(sizeof(*new)) : NULL;
		if (!new)
			return fail(ERR_NOMEM);
		n = r->devices;
		*new = (struct numbered_device){.hash = device_hash(r, d), .id = *d, .number = n};
		hashtable_insert(&r->by_device, new, new->hash);
		r->now.at[n] = r->other.at[n] = SEAT_EMPTY;
		r->member_of[n] = SEATS_NONE;
		r->holds[n] = 0;
		ancestry_add_device(&r->ancestry, d);
		r->devices++;
	}
	*ret = n;
	return ERR_OK;
}

struct roster *roster_new(struct kv *kv, const struct folder_id *folder,
			  const struct sign_pair *device)
{
	struct roster *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->kv = kv;
	r->folder = *folder;
	r->device = *device;
	r->other_of = SEATS_NONE;
	r->ancestry = ANCESTRY_EMPTY;
	owner_rule_init(&r->rule, &r->ancestry);
	r->by_hash = map_new();
	struct hash seed;

	hash_keyed(device->secret, bytes_text("peerfs device table"), &seed);
	r->hash_seed = bytes_get_u64(seed.b);
	r->by_epoch = map_new();
	r->cards.by_device = map_new();
	uint32_t self;
	if (r->by_hash && r->by_epoch && r->cards.by_device &&
	    !hashtable_init(&r->by_device, 1, offsetof(struct numbered_device, link)) &&
	    !roster_number_device(r, &device->pub, &self))
		return r; /* as ROSTER_SELF */
	roster_free(r);
	return NULL;
}

/* ---- the one order ---- */

static bool before(const struct roster *r, uint32_t a, uint32_t b)
{
	return memcmp(r->at[a].hash.b, r->at[b].hash.b, HASH_LEN) < 0;
}

static void heap_put(struct roster *r, uint32_t *count, uint32_t record)
{
	uint32_t k = (*count)++;

	while (k > 0 && before(r, record, r->ready[(k - 1) / 2])) {
		r->ready[k] = r->ready[(k - 1) / 2];
		k = (k - 1) / 2;
	}
	r->ready[k] = record;
}

static uint32_t heap_take(struct roster *r, uint32_t *count)
{
	uint32_t least = r->ready[0], last = r->ready[--*count], k = 0;

	/* The last still stands behind the others, so each of them that has a child has two. */
	for (uint32_t child = 1; child < *count; child = 2 * k + 1) {
		child += before(r, r->ready[child + 1], r->ready[child]);
		if (!before(r, r->ready[child], last))
			break;
		r->ready[k] = r->ready[child];
		k = child;
	}
	r->ready[k] = last;
	return least;
}

static bool has_marks(const struct vector *v)
{
	return v->count && member_is_mark(v->at[v->count - 1].inc);
}

/* Add a record that counts to the decisions or the admissions. */
static void list_vector(struct roster *r, uint32_t n)
{
	const struct vector *vec = r->at[n].m.vec;

	if (r->at[n].m.kind != MEMBER_ADD) {
		r->decisions[r->decisions_count++] = n;
		return;
	}
	const struct vector *last =
		r->admissions_count ? r->at[r->admissions[r->admissions_count - 1]].m.vec : NULL;

	if (last && !has_marks(last) && !has_marks(vec) && vector_covers(vec, last))
		r->admissions_count--;
	r->admissions[r->admissions_count++] = n;
}

static struct seats_act act_of(const struct record_held *h)
{
	return (struct seats_act){.m = &h->m, .author = h->author, .subject = h->subject};
}

/* Note what record n has done in the state of all records. */
static void note_outcome(struct roster *r, uint32_t n, struct seats_outcome outcome)
{
	struct record_held *h = &r->at[n];
	struct seats *s = &r->now;
	const bool counts = outcome.counts, by_admin = outcome.by_admin;

	owner_rule_note(&r->rule, n, &outcome);
	s->at[h->subject].admissions += h->m.kind == MEMBER_FOUND || h->m.kind == MEMBER_ADD;
	h->counts = counts;
	h->author_is_admin = by_admin;
	h->demotes_admin = outcome.demotes_admin;
	h->limits = outcome.limits;
	h->vouches = outcome.vouches;
	if (counts && h->m.vec)
		list_vector(r, n);
	if (h->limits || (counts && h->m.kind == MEMBER_REJECT))
		s->at[h->subject].rejected = h->m.kind == MEMBER_REJECT;
	s->at[h->subject].quotas += counts && (h->m.kind == MEMBER_ADD || h->m.kind == MEMBER_ROLE);
	if (!by_admin)
		s->at[h->author].quota_used += 1 + (uint32_t)(h->len / ROSTER_QUOTA_BYTES);
}

/* whole: s is the state of all records. */
static void take(struct roster *r, struct seats *s, uint32_t n, bool whole)
{
	const struct seats_act act = act_of(&r->at[n]);
	const struct seats_outcome outcome = seats_take(s, &act, n);

	if (whole)
		note_outcome(r, n, outcome);
}

/* Take the count records of r->part that are not ancestors of the first OWNER record. */
static void take_under_owner(struct roster *r, struct seats *s, uint32_t count, bool whole)
{
	const enum rule_view view = whole ? VIEW_WHOLE : VIEW_PART;
	const uint32_t *order = whole ? r->order : r->part_order;

	owner_rule_begin(&r->rule, view, r->part, s);
	for (uint32_t k = 0; k < count; k++) {
		const struct seats_act act = act_of(&r->at[order[k]]);

		if (!owner_rule_covers(&r->rule, order[k]))
			continue;
		const struct seats_outcome outcome =
			owner_rule_take(&r->rule, view, s, &act, order[k]);

		if (whole)
			note_outcome(r, order[k], outcome);
	}
	owner_rule_end(&r->rule, view, s, order, count);
}

/* Work out a state from the records in r->part (closed under ancestors); whole: of all, and note
 * their order and whether each counts. */
void roster_work_out(struct roster *r, struct seats *s, bool whole)
{
	const bool has_owner = r->rule.pin != ANCESTRY_NONE && r->part[r->rule.root];
	uint32_t *order = whole ? r->order : r->part_order;
	uint32_t ready = 0, done = 0;

	for (uint32_t k = 0; k < r->devices; k++)
		s->at[k] = SEAT_EMPTY;
	*s = (struct seats){.at = s->at};
	for (uint32_t k = 0; k < r->count; k++)
		r->missing[k] = r->at[k].m.parents_count;
	heap_put(r, &ready, 0); /* I1 */
	while (ready) {
		uint32_t n = heap_take(r, &ready);
		if (!has_owner || !owner_rule_covers(&r->rule, n))
			take(r, s, n, whole);
		order[done++] = n;
		for (uint32_t at = r->at[n].child; at != SEATS_NONE;) {
			uint32_t child = at / MEMBER_PARENTS_MAX;
			if (r->part[child] && --r->missing[child] == 0)
				heap_put(r, &ready, child);
			at = r->at[child].next[at % MEMBER_PARENTS_MAX];
		}
	}
	assert(!whole || done == r->count); /* I2 */
	if (has_owner)
		take_under_owner(r, s, done, whole);
	assert(s->admins > 0);
}

void roster_part(struct roster *r, const uint32_t *of, uint32_t count)
{
	memset(r->part, 0, r->count * sizeof(*r->part));
	for (uint32_t k = 0; k < count; k++)
		r->part[of[k]] = true;
	for (uint32_t k = r->count; k-- > 0;) /* I2: descendants first */
		for (uint32_t p = 0; r->part[k] && p < r->at[k].m.parents_count; p++)
			r->part[r->at[k].parents[p]] = true;
}

static void work_out_whole(struct roster *r)
{
	for (uint32_t k = 0; k < r->count; k++)
		r->part[k] = true;
	r->decisions_count = r->admissions_count = 0;
	roster_work_out(r, &r->now, true);
}

/* ---- what is known of members, for those who ask ---- */

void roster_text_copy(char *to, struct bytes from)
{
	if (from.len)
		memcpy(to, from.at, from.len);
	to[from.len] = '\0';
}

void roster_describe_member(struct roster *r, uint32_t device, const struct device_id *id)
{
	const struct seat *s = &r->now.at[device];
	struct roster_member *m = &r->members[r->member_of[device]];

	memset(m, 0, sizeof(*m));
	m->device = *id;
	m->role = s->role;
	m->left = s->left;
	m->rules = s->rules;
	m->sheet = memcmp(r->at[s->named].m.token.b, ROSTER_SHEET.b, HASH_LEN) == 0;
	roster_text_copy(m->joined_as, r->at[s->named].m.name);
	roster_text_copy(m->name, r->at[s->renamed == SEATS_NONE ? s->named : s->renamed].m.name);
	const struct member_record *record = s->addr == SEATS_NONE ? NULL : &r->at[s->addr].m;
	struct stored_card held;

	if (s->role == ROLE_NONE && device != ROSTER_SELF) /* it may be invited again */
		cards_remove(&r->cards, id);
	if (cards_find(&r->cards, id, &held) &&
	    (!record || card_time_ms(held.card.counter) >= record->wall_ms))
		roster_text_copy(m->addr, held.card.addresses);
	else if (record)
		roster_text_copy(m->addr, record->text);
}

/* Record n has just been taken into the state: renew what is told of its subject. */
static void member_renew(struct roster *r, uint32_t n, uint32_t *members)
{
	uint32_t d = r->at[n].subject;

	if (!r->now.at[d].ever)
		return;
	if (r->member_of[d] == SEATS_NONE)
		r->member_of[d] = (*members)++;
	roster_describe_member(r, d, &r->at[n].m.subject);
}

static void members_renew(struct roster *r)
{
	uint32_t members = 0;

	for (uint32_t k = 0; k < r->devices; k++)
		r->member_of[k] = SEATS_NONE;
	for (uint32_t k = 0; k < r->count; k++)
		member_renew(r, r->order[k], &members);
	assert(members == r->now.members);
}

/* ---- taking records ---- */

/* Whether the parents of h are all heads there are, so that it comes last of all. */
static bool follows_all(const struct roster *r, const struct record_held *h)
{
	for (uint32_t k = 0; k < h->m.parents_count; k++)
		if (r->at[h->parents[k]].child != SEATS_NONE)
			return false;
	return h->m.parents_count == r->heads;
}

/* Return the state of a record's ancestors.  The parents of a record that is held are no heads. */
static const struct seats *seats_before(struct roster *r, const struct record_held *h)
{
	if (follows_all(r, h))
		return &r->now;
	roster_part(r, h->parents, h->m.parents_count);
	roster_work_out(r, &r->other, false);
	r->other_of = SEATS_NONE;
	return &r->other;
}

enum role roster_author_role(struct roster *r, const struct record_held *h)
{
	const uint32_t author = roster_device(r, &h->m.author), count = h->m.parents_count;

	if (author == SEATS_NONE)
		return ROLE_NONE;
	if (ancestry_follows_owner(&r->ancestry, h->parents, count))
		return ancestry_highest_role(&r->ancestry, h->parents, count, author);
	return seats_before(r, h)->at[author].role;
}

static bool find_parents(const struct roster *r, struct record_held *h)
{
	for (uint32_t k = 0; k < h->m.parents_count; k++) {
		h->parents[k] = roster_number(r->by_hash, h->m.parents[k].b);
		if (h->parents[k] == SEATS_NONE)
			return false;
	}
	return true;
}

/* Is it a record that belongs here, after what is held? */
static enum err fits(struct roster *r, struct record_held *h)
{
	if (r->count == 0) {
		if (h->m.kind != MEMBER_FOUND) /* it has parents */
			return ERR_AGAIN;
		return memcmp(h->hash.b, r->folder.b, HASH_LEN) ? fail(ERR_MALFORMED) : ERR_OK;
	}
	if (memcmp(h->m.folder.b, r->folder.b, HASH_LEN) != 0) /* a founding one names none */
		return fail(ERR_MALFORMED);
	if (!find_parents(r, h))
		return ERR_AGAIN;
	return roster_author_role(r, h) == ROLE_NONE ? fail(ERR_MALFORMED) : ERR_OK;
}

static enum err row_put(struct roster *r, const struct record_held *h)
{
	struct wr key = {0};

	wr_u8(&key, TABLE_ROSTER);
	wr_be64(&key, r->count);
	enum err e = key.bad ? fail(ERR_NOMEM)
			     : kv_put(r->kv, wr_view(&key), (struct bytes){h->raw, h->len});
	wr_fini(&key);
	return e;
}

/* Append the next record to the list of its epoch, if it names one. */
static enum err list_by_epoch(struct roster *r, struct record_held *h)
{
	const uint32_t epoch = epoch_of(h), place = r->epochs_count;
	struct epoch_records *list = roster_find_epoch(r, epoch);

	h->next_of_epoch = SEATS_NONE;
	if (!epoch)
		return ERR_OK;
	r->links_tried = false;
	if (list) {
		r->at[list->last].next_of_epoch = r->count;
		list->last = r->count;
		return ERR_OK;
	}
	const enum err e =
		map_put(r->by_epoch, (struct bytes){(const uint8_t *)&epoch, sizeof(epoch)},
			(struct bytes){(const uint8_t *)&place, sizeof(place)});

	assert(r->epochs); /* it has room for every record */
	if (!e)
		r->epochs[r->epochs_count++] = (struct epoch_records){epoch, r->count, r->count};
	return e;
}

/* Put a record that fits behind the others; whether it is the last of the one order in *last. */
static enum err link_in(struct roster *r, struct record_held *h, bool *last)
{
	enum err e = ERR_OK;

	if (!room_for_record(r))
		return fail(ERR_NOMEM);
	*last = follows_all(r, h);
	e = roster_number_device(r, &h->m.author, &h->author);
	if (!e) /* zeros, of a kind that is not known */
		e = roster_number_device(r, &h->m.subject, &h->subject);
	if (!e)
		e = number_set(r->by_hash, h->hash.b, r->count);
	if (e)
		return e;
	e = list_by_epoch(r, h);
	if (e) {
		(void)map_del(r->by_hash, BYTES_OF(h->hash.b));
		return e;
	}
	h->child = h->role_of = SEATS_NONE;
	for (uint32_t k = 0; k < h->m.parents_count; k++) {
		struct record_held *parent = &r->at[h->parents[k]];
		r->heads -= parent->child == SEATS_NONE;
		h->next[k] = parent->child;
		parent->child = r->count * MEMBER_PARENTS_MAX + k;
	}
	r->heads++;
	/* Only concurrent records void a grant, but any helper may be a placeholder. */
	r->voids.may_have_suspects |= !*last || h->m.role == ROLE_HELPER;
	r->at[r->count++] = *h;
	r->head = r->head_writing = SEATS_NONE;
	r->digest_known = r->lacking_known = false;
	return ERR_OK;
}

/* ---- the owner key ---- */

static bool is_device(const struct roster *r, const struct seat *seat)
{
	return seat->role != ROLE_NONE && !r->ancestry.at[seat->named].admits_sheet;
}

uint32_t roster_find_senior(const struct roster *r)
{
	uint32_t senior = SEATS_NONE;

	for (uint32_t k = 0; k < r->devices; k++) {
		const struct seat *seat = &r->now.at[k];

		if (seat->role != ROLE_ADMIN || !is_device(r, seat))
			continue;
		if (senior == SEATS_NONE || seat->admin_since < r->now.at[senior].admin_since)
			senior = k;
	}
	return senior;
}

/* STORED(0.5.0): all members must judge alike an OWNER record beside such a member. */
uint32_t roster_find_without_owner_rule(const struct roster *r, const struct seats *s)
{
	for (uint32_t k = 0; k < r->devices; k++)
		if (is_device(r, &s->at[k]) && !(s->at[k].rules & RULE_OWNER_KEY))
			return k;
	return SEATS_NONE;
}

/* Return true if the state of its ancestors permits a folder's first OWNER record. */
static bool is_sound_owner(const struct roster *r, const struct ancestry_record *owner,
			   const struct seats *before)
{
	const struct seat *key = &before->at[owner->subject];

	if (before->has_owner || before->at[owner->author].role != ROLE_ADMIN)
		return false;
	if (key->role != ROLE_ADMIN || is_device(r, key))
		return false;
	if (before->forbidden & RULE_OWNER_KEY) /* STORED(0.9.0): compatible mode */
		return false;
	return roster_find_without_owner_rule(r, before) == SEATS_NONE;
}

/* Read an OWNER, RECOVER or PIN record.  Returns false if it can have no effect. */
static bool read_owner_record(const struct roster *r, const struct record_held *h,
			      const struct seats *before, struct ancestry_record *ret)
{
	static const struct hash none;
	struct owner_record body;

	if (owner_record_decode(h->m.kind, h->m.unknown, &body))
		return false;
	const uint32_t under = roster_number(r->by_hash, body.under.b);
	const uint32_t key = h->m.kind == MEMBER_OWNER ? roster_device(r, &body.key) : h->author;

	if (key == SEATS_NONE)
		return false;
	ret->subject = key;
	ret->members = body.members;
	if (memcmp(&body.under, &none, sizeof(none)) == 0) {
		ret->is_sound = h->m.kind == MEMBER_OWNER && is_sound_owner(r, ret, before);
		return true;
	}
	if (under == SEATS_NONE)
		return false;
	const struct device_id *previous = &r->ancestry.devices[r->ancestry.at[under].subject].id;

	ret->under = under;
	ret->is_appointed = h->m.kind == MEMBER_OWNER &&
			    owner_record_is_appointed(&body, &h->m.author, previous);
	return true;
}

/* before is needed only for an OWNER record. */
static void add_ancestry(struct roster *r, const struct seats *before, bool last)
{
	const struct record_held *h = &r->at[r->count - 1];
	struct ancestry_record facts = {
		.parents_count = h->m.parents_count,
		.author = h->author,
		.subject = h->subject,
		.kind = h->m.kind,
		.role = h->m.kind == MEMBER_FOUND ? ROLE_ADMIN : (enum role)h->m.role,
		.admits_sheet = memcmp(h->m.token.b, ROSTER_SHEET.b, HASH_LEN) == 0,
		.under = ANCESTRY_NONE};

	memcpy(facts.parents, h->parents, sizeof(facts.parents));
	if (h->m.kind >= MEMBER_OWNER && !read_owner_record(r, h, before, &facts))
		facts.kind = 0;
	ancestry_add(&r->ancestry, &facts, last);
	owner_rule_add(&r->rule);
}

/* Trust another OWNER record, and judge the decisions again that it affects. */
static void change_pin(struct roster *r, uint32_t pin)
{
	for (uint32_t n = owner_rule_set_pin(&r->rule, pin); n < r->count; n++) {
		struct record_held *h = &r->at[n];
		const struct seats_act act = act_of(h);

		h->role_of = SEATS_NONE;
		if (ancestry_is_decision(h->m.kind) && owner_rule_covers(&r->rule, n))
			owner_rule_judge(&r->rule, n, seats_before(r, h), &act);
	}
	r->other_of = SEATS_NONE;
}

/* ---- adding records ---- */

static void refresh(struct roster *r)
{
	if (!r->is_stale)
		return;
	work_out_whole(r);
	members_renew(r);
	r->is_stale = false;
}

static void take_last(struct roster *r)
{
	const uint32_t n = r->count - 1;
	const struct seats_act act = act_of(&r->at[n]);
	uint32_t members = r->now.members;

	r->order[n] = n;
	if (owner_rule_covers(&r->rule, n))
		note_outcome(r, n, owner_rule_append(&r->rule, &r->now, &act));
	else
		take(r, &r->now, n, true);
	if (r->at[n].counts || members != r->now.members)
		member_renew(r, n, &members);
}

/* Add a record whose parents are held.  The caller must refresh() before the next query. */
static enum err append(struct roster *r, struct record_held *h)
{
	const bool is_judged = r->rule.pin != ANCESTRY_NONE && ancestry_is_decision(h->m.kind);
	struct owner_pin_facts facts = {ROSTER_SELF, r->rule.pin, SEATS_NONE};
	const struct seats *before = NULL;
	bool last = false;

	if (is_judged || h->m.kind == MEMBER_OWNER) {
		refresh(r);
		before = seats_before(r, h);
	}
	if (h->m.kind == MEMBER_OWNER)
		facts.senior = roster_find_senior(r);
	const enum err e = link_in(r, h, &last);

	if (e)
		return e;
	const struct seats_act act = act_of(h);

	add_ancestry(r, before, last);
	if (is_judged)
		owner_rule_judge(&r->rule, r->count - 1, before, &act);
	const uint32_t pin = owner_pin_next(&r->ancestry, &facts);

	if (pin != facts.pin)
		change_pin(r, pin);
	r->is_stale |= !last || pin != facts.pin;
	r->is_stale |= pin != ANCESTRY_NONE && !owner_rule_can_append(&r->rule, &r->now);
	if (!r->is_stale)
		take_last(r);
	return ERR_OK;
}

static enum err held_init(struct record_held *h, struct bytes record)
{
	memset(h, 0, sizeof(*h));
	h->raw = malloc(MAX(record.len, 1u));
	if (!h->raw)
		return fail(ERR_NOMEM);
	memcpy(h->raw, record.at, record.len);
	h->len = record.len;
	enum err e = member_decode((struct bytes){h->raw, h->len}, &h->m);
	if (e)
		h->m.vec = NULL;
	return e;
}

enum err roster_add(struct roster *r, struct bytes record, bool *fresh)
{
	struct record_held h;
	struct hash hash;

	hash_blake(record, &hash);
	if (roster_has(r, &hash)) {
		*fresh = false;
		return ERR_OK;
	}
	enum err e = held_init(&h, record);
	h.hash = hash;
	if (!e && !member_verify(record, &h.m))
		e = fail(ERR_FORGED);
	if (!e)
		e = fits(r, &h);
	if (!e)
		e = row_put(r, &h);
	if (!e)
		e = append(r, &h);
	if (e) {
		held_fini(&h);
		return e;
	}
	refresh(r);
	*fresh = true;
	return ERR_OK;
}

/* Rows are our own: all was checked before they were written. */
static enum err load(void *arg, struct bytes key, struct bytes value)
{
	struct roster *r = arg;
	struct record_held h;
	enum err e = held_init(&h, value);

	(void)key;
	hash_blake(value, &h.hash);
	if (!e && !find_parents(r, &h))
		e = fail(ERR_DAMAGED);
	if (!e)
		e = append(r, &h);
	if (e)
		held_fini(&h);
	return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
}

enum err roster_load(struct roster *r)
{
	static const uint8_t rows[] = {TABLE_ROSTER};
	enum err e = kv_each(r->kv, BYTES_OF(rows), load, r);

	if (!e)
		refresh(r);
	return e;
}
