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
	/* cppcheck-suppress memleak ; the caller's pointer is it now, which memcpy() hides */
	return true;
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

/* for_good: s is the state of all records, and what this one does in it is noted. */
static void take(struct roster *r, struct seats *s, uint32_t n, bool for_good)
{
	struct record_held *h = &r->at[n];
	const struct seats_act act = {.m = &h->m, .author = h->author, .subject = h->subject};
	const bool limits = seats_limits(s, &act), vouches = seats_vouches(s, &act);
	const bool by_admin = s->at[h->author].role == ROLE_ADMIN;
	const bool of_admin = s->at[h->subject].role == ROLE_ADMIN;
	const bool counts = seats_apply(s, &act, n);

	if (!for_good)
		return;
	s->at[h->subject].admissions += h->m.kind == MEMBER_FOUND || h->m.kind == MEMBER_ADD;
	h->counts = counts;
	h->author_is_admin = by_admin;
	h->demotes_admin = of_admin && s->at[h->subject].role != ROLE_ADMIN;
	h->limits = counts && limits;
	h->vouches = h->limits && vouches;
	if (counts && h->m.vec)
		list_vector(r, n);
	if (h->limits || (counts && h->m.kind == MEMBER_REJECT))
		s->at[h->subject].rejected = h->m.kind == MEMBER_REJECT;
	s->at[h->subject].quotas += counts && (h->m.kind == MEMBER_ADD || h->m.kind == MEMBER_ROLE);
	if (!by_admin)
		s->at[h->author].quota_used += 1 + (uint32_t)(h->len / ROSTER_QUOTA_BYTES);
}

/* Work out a state from the records in r->part (closed under ancestors); whole: of all, and note
 * their order and whether each counts. */
void roster_work_out(struct roster *r, struct seats *s, bool whole)
{
	uint32_t ready = 0, done = 0;

	for (uint32_t k = 0; k < r->devices; k++)
		s->at[k] = SEAT_EMPTY;
	s->admins = s->members = s->present = s->forbidden = s->needed = 0;
	for (uint32_t k = 0; k < r->count; k++)
		r->missing[k] = r->at[k].m.parents_count;
	heap_put(r, &ready, 0); /* I1 */
	while (ready) {
		uint32_t n = heap_take(r, &ready);
		take(r, s, n, whole);
		if (whole)
			r->order[done] = n;
		done++;
		for (uint32_t at = r->at[n].child; at != SEATS_NONE;) {
			uint32_t child = at / MEMBER_PARENTS_MAX;
			if (r->part[child] && --r->missing[child] == 0)
				heap_put(r, &ready, child);
			at = r->at[child].next[at % MEMBER_PARENTS_MAX];
		}
	}
	assert(!whole || done == r->count); /* I2 */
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

enum role roster_author_role(struct roster *r, const struct record_held *h)
{
	uint32_t author = roster_device(r, &h->m.author);

	if (author == SEATS_NONE)
		return ROLE_NONE;
	if (follows_all(r, h))
		return r->now.at[author].role;
	roster_part(r, h->parents, h->m.parents_count);
	roster_work_out(r, &r->other, false);
	r->other_of = SEATS_NONE;
	return r->other.at[author].role;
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

static void take_last(struct roster *r)
{
	uint32_t n = r->count - 1, members = r->now.members;

	r->order[n] = n;
	take(r, &r->now, n, true);
	if (r->at[n].counts)
		member_renew(r, n, &members);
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
	bool last = false;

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
		e = link_in(r, &h, &last);
	if (e) {
		held_fini(&h);
		return e;
	}
	if (last) {
		take_last(r);
	} else {
		work_out_whole(r);
		members_renew(r);
	}
	*fresh = true;
	return ERR_OK;
}

/* Rows are our own: all was checked before they were written. */
static enum err load(void *arg, struct bytes key, struct bytes value)
{
	struct roster *r = arg;
	struct record_held h;
	bool last;
	enum err e = held_init(&h, value);

	(void)key;
	hash_blake(value, &h.hash);
	if (!e && !find_parents(r, &h))
		e = fail(ERR_DAMAGED);
	if (!e)
		e = link_in(r, &h, &last);
	if (e)
		held_fini(&h);
	return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
}

enum err roster_load(struct roster *r)
{
	static const uint8_t rows[] = {TABLE_ROSTER};
	enum err e = kv_each(r->kv, BYTES_OF(rows), load, r);

	if (!e && r->count) {
		work_out_whole(r);
		members_renew(r);
	}
	return e;
}
