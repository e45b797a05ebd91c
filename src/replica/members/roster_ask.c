// SPDX-License-Identifier: MIT
/*
 * roster_ask.c - what may be asked of a roster: roles then and now, heads, members
 *
 * Nothing here changes what the roster says; caches are no state.
 */
#include "base/cleanup.h"
#include "codec/wire.h"
#include "replica/members/roster_impl.h"

/* ---- questions ---- */

bool roster_record(struct roster *r, uint32_t i, struct bytes *ret)
{
	if (i >= r->count)
		return false;
	*ret = (struct bytes){r->at[i].raw, r->at[i].len};
	return true;
}

uint32_t roster_records(const struct roster *r)
{
	return r->count;
}

void roster_outline(const struct roster *r, uint32_t max, struct wr *w)
{
	uint32_t heads = MIN(r->heads, max - 32);

	for (uint32_t k = r->count; heads && k-- > 0;) {
		if (r->at[k].child != SEATS_NONE)
			continue;
		wr_bytes(w, BYTES_OF(r->at[k].hash.b));
		heads--;
	}
	for (uint64_t distance = 1; distance < r->count; distance *= 2)
		wr_bytes(w, BYTES_OF(r->at[r->count - 1 - distance].hash.b));
}

const bool *roster_ancestors(struct roster *r, struct bytes hashes, bool *all_held)
{
	uint32_t held[WIRE_HEADS_MAX], count = 0;

	assert(hashes.len <= sizeof(held) / sizeof(held[0]) * HASH_LEN && r->count);
	for (size_t at = 0; at < hashes.len; at += HASH_LEN) {
		held[count] = roster_number(r->by_hash, hashes.at + at);
		count += held[count] != SEATS_NONE;
	}
	*all_held = count == hashes.len / HASH_LEN;
	roster_part(r, held, count);
	r->part[0] = true; /* whoever has a record has the founding one */
	return r->part;
}

/* Of the heads, one after another: who floods the roster must not find two sets with one digest, or
 * a removal could be kept from who holds the other. */
const struct member_record *roster_next_said(const struct roster *r, uint32_t *k, struct hash *hash)
{
	while (*k < r->count) {
		const struct record_held *h = &r->at[r->order[(*k)++]];
		*hash = h->hash;
		if (h->counts)
			return &h->m;
	}
	return NULL;
}

static void add_to_digest(struct hash *digest, const struct record_held *head)
{
	const struct bytes parts[] = {BYTES_OF(digest->b), BYTES_OF(head->hash.b)};

	hash_blake_all(parts, ARRAY_LEN(parts), digest);
}

void roster_digest(struct roster *r, struct hash *ret)
{
	if (!r->digest_known) { /* each greeting tells it */
		memset(&r->digest, 0, sizeof(r->digest));
		for (uint32_t k = 0; k < r->count; k++) {
			const struct record_held *h = &r->at[r->order[k]];
			if (h->child == SEATS_NONE)
				add_to_digest(&r->digest, h);
		}
		r->digest_known = true;
	}
	*ret = r->digest;
}

static bool is_parent(const struct record_held *child, uint32_t record)
{
	for (uint32_t i = 0; i < child->m.parents_count; i++)
		if (child->parents[i] == record)
			return true;
	return false;
}

/* The heads of a roster while its records arrive, as ascending positions in r->order. */
struct heads {
	uint32_t at[WIRE_HEADS_MAX], count;
};

/* Add the record at a position, and drop its parents.  Returns false if there are too many. */
static bool add_head(const struct roster *r, struct heads *h, uint32_t position)
{
	uint32_t left = 0;

	for (uint32_t i = 0; i < h->count; i++)
		if (!is_parent(&r->at[r->order[position]], r->order[h->at[i]]))
			h->at[left++] = h->at[i];
	if (left == ARRAY_LEN(h->at))
		return false;
	h->count = left + 1;
	for (; left && h->at[left - 1] > position; left--)
		h->at[left] = h->at[left - 1];
	h->at[left] = position;
	return true;
}

uint32_t roster_count_at_digest(const struct roster *r, const struct hash *digest)
{
	auto_free uint32_t *positions = calloc(r->count + 1, sizeof(*positions));
	struct heads heads = {.count = 0};

	if (!positions)
		return 0;
	for (uint32_t k = 0; k < r->count; k++)
		positions[r->order[k]] = k;
	for (uint32_t i = 0; i < r->count && add_head(r, &heads, positions[i]); i++) {
		struct hash then = {{0}};

		for (uint32_t k = 0; k < heads.count; k++)
			add_to_digest(&then, &r->at[r->order[heads.at[k]]]);
		if (memcmp(&then, digest, sizeof(then)) == 0)
			return i + 1;
	}
	return 0;
}

const struct member_record *roster_next_revocation(const struct roster *r, uint32_t *at)
{
	while (*at < r->count) {
		const struct record_held *h = &r->at[(*at)++];

		if (h->counts && h->m.kind == MEMBER_REMOVE)
			return &h->m;
	}
	return NULL;
}

const struct seat *roster_seat_at(struct roster *r, uint32_t record, uint32_t device)
{
	if (r->other_of != record) {
		roster_part(r, &record, 1);
		roster_work_out(r, &r->other, false);
		r->other_of = record;
	}
	return &r->other.at[device];
}

static enum role role_at(struct roster *r, uint32_t record, uint32_t device)
{
	return roster_seat_at(r, record, device)->role;
}

enum role roster_role_at(struct roster *r, const struct hash *head, const struct device_id *d)
{
	uint32_t record = roster_number(r->by_hash, head->b), device = roster_device(r, d);

	if (record == SEATS_NONE || device == SEATS_NONE)
		return ROLE_NONE;
	struct record_held *h = &r->at[record];

	if (h->role_of != device)
		h->role = role_at(r, record, device);
	h->role_of = device;
	return h->role;
}

/* Whether record n knows of all that limits this device: an incarnation born under it has none. */
static bool aware(struct roster *r, uint32_t n)
{
	return roster_limit(r, &r->device.pub, &r->at[n].hash, 0) == UINT64_MAX;
}

/*
 * The last record about this device by which it may write; or by which it has its present role, and
 * which knows of all that limits it.  SEATS_NONE: none.  What is said of others does not matter
 * here, and whoever floods the roster says nothing about this device that counts.
 */
static uint32_t last_about_self(struct roster *r, bool writing)
{
	for (uint32_t k = r->count; k-- > 0;) {
		uint32_t n = r->order[k];
		if (r->at[n].subject != ROSTER_SELF || !r->at[n].counts || r->at[n].m.has_rules)
			continue;
		enum role then = role_at(r, n, ROSTER_SELF);
		if (writing ? then >= ROLE_WRITER
			    : then == r->now.at[ROSTER_SELF].role && aware(r, n))
			return n;
	}
	return SEATS_NONE;
}

void roster_head(struct roster *r, struct hash *ret)
{
	assert(r->count);
	if (r->head == SEATS_NONE)
		r->head = last_about_self(r, false);
	if (r->head == SEATS_NONE)
		r->head = r->order[r->count - 1];
	*ret = r->at[r->head].hash;
}

void roster_head_writing(struct roster *r, struct hash *ret)
{
	roster_head(r, ret);
	if (r->head_writing == SEATS_NONE)
		r->head_writing = last_about_self(r, true);
	if (r->head_writing == SEATS_NONE)
		r->head_writing = r->head;
	*ret = r->at[r->head_writing].hash;
}

enum role roster_role(const struct roster *r, const struct device_id *d)
{
	uint32_t n = roster_device(r, d);

	return n == SEATS_NONE ? ROLE_NONE : r->now.at[n].role;
}

const struct roster_member *roster_find(const struct roster *r, const struct device_id *d)
{
	uint32_t n = roster_device(r, d);

	return n == SEATS_NONE || r->member_of[n] == SEATS_NONE ? NULL
								: &r->members[r->member_of[n]];
}

uint32_t roster_count(const struct roster *r)
{
	return r->now.members;
}

const struct roster_member *roster_at(const struct roster *r, uint32_t i)
{
	assert(i < r->now.members);
	return &r->members[i];
}

bool roster_rejected(const struct roster *r, const struct device_id *d)
{
	const uint32_t device = roster_device(r, d);

	return device != SEATS_NONE && r->now.at[device].rejected;
}

/* A helper does not examine the right of the author, because a mistake only makes it evict less. */
bool roster_was_keeping_helper(struct roster *r, const struct device_id *d)
{
	const uint32_t device = roster_device(r, d);

	for (uint32_t k = 0; k < r->count && device != SEATS_NONE; k++) {
		const struct record_held *h = &r->at[k];

		if (h->m.kind == MEMBER_HELPER_KEEP && h->m.keeps && h->subject == device &&
		    (h->counts || r->now.at[device].role == ROLE_HELPER))
			return true;
	}
	return false;
}

bool roster_name(const struct roster *r, char name[MEMBER_NAME_MAX + 1])
{
	if (r->count == 0)
		return false;
	roster_text_copy(name, r->at[0].m.text);
	return true;
}

uint32_t roster_token_uses(const struct roster *r, const struct hash *token, bool *gone)
{
	uint32_t uses = 0;
	bool any = false;

	for (const struct record_held *h = r->at; h < r->at + r->count; h++) {
		if (!h->counts || memcmp(h->m.token.b, token->b, HASH_LEN) != 0)
			continue;
		uses++;
		any |= r->now.at[h->subject].role == ROLE_NONE;
	}
	if (gone)
		*gone = any;
	return uses;
}

bool roster_was_admitted_by(const struct roster *r, const struct hash *token)
{
	const struct seat *self = &r->now.at[ROSTER_SELF];

	return self->ever && memcmp(&r->at[self->named].m.token, token, sizeof(*token)) == 0;
}

/* ---- what is accepted ---- */

/* Whether record n is born or one of its ancestors: whoever named that head knew of it. */
static bool knew(struct roster *r, uint32_t born, uint32_t n)
{
	if (born == SEATS_NONE)
		return false;
	roster_part(r, &born, 1);
	return r->part[n];
}

/* Return true if the owner rule accepts nothing of a log, although its head lets it write. */
static bool is_cut_off(struct roster *r, const struct device_id *d, const struct hash *born)
{
	if (r->rule.pin == ANCESTRY_NONE)
		return false;
	const uint32_t device = roster_device(r, d), first = roster_number(r->by_hash, born->b);

	if (device == SEATS_NONE || first == SEATS_NONE)
		return false;
	return owner_rule_cuts_off(&r->rule, device, first, &r->now) &&
	       roster_role_at(r, born, d) >= ROLE_WRITER;
}

/* ignored is the number of a record that sets no limit, or SEATS_NONE. */
static uint64_t limit_of(struct roster *r, const struct device_id *d, const struct hash *born,
			 uint64_t inc, bool own_too, uint32_t ignored)
{
	uint32_t device = roster_device(r, d);
	uint64_t limit = UINT64_MAX;

	for (uint32_t k = 0; k < r->decisions_count; k++) {
		const struct record_held *h = &r->at[r->decisions[k]];
		uint64_t seq = vector_get(h->m.vec, inc);
		if (h->limits && h->subject == device && (own_too || h->author != device) &&
		    r->decisions[k] != ignored &&
		    !knew(r, roster_number(r->by_hash, born->b), r->decisions[k]))
			limit = MIN(limit, seq);
	}
	return limit;
}

uint64_t roster_limit(struct roster *r, const struct device_id *d, const struct hash *born,
		      uint64_t inc)
{
	return is_cut_off(r, d, born) ? 0 : limit_of(r, d, born, inc, true, SEATS_NONE);
}

uint64_t roster_limit_by_others(struct roster *r, const struct device_id *d,
				const struct hash *born, uint64_t inc)
{
	return is_cut_off(r, d, born) ? 0 : limit_of(r, d, born, inc, false, SEATS_NONE);
}

uint64_t roster_limit_except(struct roster *r, const struct device_id *d, const struct hash *born,
			     uint64_t inc, uint32_t record)
{
	const bool is_own_and_out =
		device_equal(d, &r->device.pub) && r->now.at[ROSTER_SELF].role == ROLE_NONE;

	if (!is_own_and_out && is_cut_off(r, d, born))
		return 0;
	return limit_of(r, d, born, inc, true, record);
}

bool roster_rejected_since(struct roster *r, const struct device_id *d, const struct hash *born)
{
	const uint32_t device = roster_device(r, d), first = roster_number(r->by_hash, born->b);

	for (uint32_t k = 0; k < r->decisions_count; k++) {
		const struct record_held *h = &r->at[r->decisions[k]];

		if (h->m.kind == MEMBER_REJECT && h->subject == device &&
		    !knew(r, first, r->decisions[k]))
			return true;
	}
	return false;
}

uint64_t roster_limit_without_retirement(struct roster *r, const struct device_id *d,
					 const struct hash *born, uint64_t inc)
{
	const uint32_t device = roster_device(r, d), first = roster_number(r->by_hash, born->b);
	uint64_t limit = is_cut_off(r, d, born) ? 0 : UINT64_MAX;

	for (uint32_t k = 0; k < r->decisions_count; k++) {
		const struct record_held *h = &r->at[r->decisions[k]];
		const bool limits =
			h->m.kind == MEMBER_REJECT || (h->limits && h->m.kind != MEMBER_RETIRE);

		if (limits && h->subject == device && !knew(r, first, r->decisions[k]))
			limit = MIN(limit, vector_get(h->m.vec, inc));
	}
	return limit;
}

const struct vector *roster_grant(const struct roster *r, uint32_t *k, bool welcome,
				  const struct device_id *of)
{
	const uint32_t device = of ? roster_device(r, of) : SEATS_NONE;

	while (*k < r->decisions_count) {
		const struct record_held *h = &r->at[r->decisions[(*k)++]];
		if (h->author != device && (h->vouches || h->m.kind == MEMBER_ACCEPT))
			return h->m.vec;
	}
	if (!welcome || *k - r->decisions_count == r->admissions_count)
		return NULL;
	return r->at[r->admissions[(*k)++ - r->decisions_count]].m.vec;
}

/* Whether held has all bundles that vec counts. */
static bool covers(const struct vector *held, const struct vector *vec)
{
	for (uint32_t k = 0; k < vec->count && !member_is_mark(vec->at[k].inc); k++)
		if (vector_get(held, vec->at[k].inc) < vec->at[k].seq)
			return false;
	return true;
}

bool roster_covered(const struct roster *r, const struct vector *held)
{
	for (uint32_t k = 0; k < r->decisions_count; k++) {
		const struct record_held *h = &r->at[r->decisions[k]];
		if (h->limits && !covers(held, h->m.vec))
			return false;
	}
	return true;
}
