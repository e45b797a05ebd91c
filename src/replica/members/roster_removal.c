// SPDX-License-Identifier: MIT
/*
 * roster_removal.c - prove to a former member that it was revoked or retired
 *
 * A device that was offline lacks the ancestors of the record that removes it.  It must not get
 * them, because they may contain keys for it.  So a notice has only the removal record, preceded by
 * the records that made its author an admin if the device may not know those.
 *
 * A notice is a ROSTER message that starts with a MEMBER_NOTICE record whose parent does not exist.
 * Every version stops adding records at a missing parent, so a notice never changes a roster or a
 * tree.  Files that were written offline therefore stay visible on the removed device.
 *
 * I1  a notice is believed only if signatures lead to it from an admin in this device's roster
 * I2  a record that the roster holds proves nothing in a notice: the roster has already judged it
 */
#include "replica/members/roster_removal.h"
#include "codec/wire.h"
#include "replica/members/roster_void.h"

#define CHAIN_MAX 16 /* records after the first one */

static enum removal removal_by(const struct member_record *m)
{
	if (m->kind == MEMBER_REMOVE)
		return REMOVAL_REVOKED;
	return m->kind == MEMBER_RETIRE ? REMOVAL_RETIRED : REMOVAL_NONE;
}

static bool removes(const struct member_record *m)
{
	return removal_by(m) != REMOVAL_NONE;
}

static bool makes_admin(const struct member_record *m)
{
	return (m->kind == MEMBER_ADD || m->kind == MEMBER_ROLE) && m->role == ROLE_ADMIN;
}

/* Return the position in the roster's order of the last matching record before end, or SEATS_NONE.
 */
static uint32_t find_last(const struct roster *r, uint32_t end, uint32_t subject,
			  bool (*matches)(const struct member_record *m))
{
	while (end-- > 0) {
		const struct record_held *h = &r->at[r->order[end]];

		if (h->counts && h->subject == subject && matches(&h->m))
			return end;
	}
	return SEATS_NONE;
}

static uint32_t find_removal(const struct roster *r, uint32_t device)
{
	if (device == SEATS_NONE || r->now.at[device].role != ROLE_NONE)
		return SEATS_NONE;
	return find_last(r, r->count, device, removes);
}

uint64_t roster_limit_here(struct roster *r, const struct device_id *d, const struct hash *born,
			   uint64_t inc)
{
	const uint32_t position =
		device_equal(d, &r->device.pub) ? find_removal(r, ROSTER_SELF) : SEATS_NONE;

	return roster_limit_except(r, d, born, inc,
				   position == SEATS_NONE ? SEATS_NONE : r->order[position]);
}

/* ---- writing ---- */

/* List the removal at a position and the promotions that lead to it, last first.  Returns the
 * count. */
static uint32_t collect_chain(struct roster *r, uint32_t position, uint32_t chain[CHAIN_MAX])
{
	const uint32_t device = r->at[r->order[position]].subject;
	const uint32_t named = r->now.at[device].named;
	const uint32_t joined = roster_void_is_placeholder(&r->at[named]) ? 0 : named;
	uint32_t count = 0;

	roster_part(r, &joined, 1); /* the device has had these since it joined */
	while (count < CHAIN_MAX && position != SEATS_NONE && !r->part[r->order[position]]) {
		const uint32_t author = r->at[r->order[position]].author;

		chain[count++] = r->order[position];
		position =
			author == device ? SEATS_NONE : find_last(r, position, author, makes_admin);
	}
	return count;
}

static void append_record(struct wr *w, struct bytes record)
{
	wr_u32(w, (uint32_t)record.len);
	wr_bytes(w, record);
}

enum err roster_removal_notice(struct roster *r, const struct device_id *d, struct wr *w)
{
	const struct member_record first = {.folder = r->folder,
					    .kind = MEMBER_NOTICE,
					    .author = r->device.pub,
					    .parents_count = 1};
	const uint32_t position = find_removal(r, roster_device(r, d));
	struct wr head = {0}, records = {0};
	uint32_t chain[CHAIN_MAX];

	if (position == SEATS_NONE)
		return ERR_NOENT;
	const uint32_t count = collect_chain(r, position, chain);

	member_encode(&head, &first, &r->device);
	append_record(&records, wr_view(&head));
	for (uint32_t k = count; k-- > 0;)
		append_record(&records, (struct bytes){r->at[chain[k]].raw, r->at[chain[k]].len});
	const bool complete = !head.bad && !records.bad;

	if (complete)
		wire_encode(w, &(struct wire_message){.type = WIRE_ROSTER,
						      .roster = {count + 1, wr_view(&records)}});
	wr_fini(&head);
	wr_fini(&records);
	return complete && !w->bad ? ERR_OK : fail(ERR_NOMEM);
}

/* ---- reading ---- */

/* Decode a record without its vector, so that the caller has nothing to free. */
static bool decode(struct bytes record, struct member_record *ret)
{
	if (member_decode(record, ret))
		return false;
	vector_unref(ret->vec);
	ret->vec = NULL;
	return true;
}

/* Find the records after the first one.  Returns false if the message is not a notice. */
static bool open_notice(struct bytes message, struct bytes *chain)
{
	struct wire_message m;
	struct member_record first;
	struct bytes record;

	if (!message.len || message.at[0] != WIRE_ROSTER || wire_decode(message, &m) ||
	    m.roster.count > CHAIN_MAX + 1 || !wire_roster_next(&m.roster.rest, &record))
		return false;
	*chain = m.roster.rest;
	return decode(record, &first) && first.kind == MEMBER_NOTICE;
}

bool roster_is_removal_notice(struct bytes message)
{
	struct bytes chain;

	return open_notice(message, &chain);
}

static bool was_admin(const struct roster *r, const struct device_id *d)
{
	const uint32_t device = roster_device(r, d);

	return device == r->at[0].subject ||
	       find_last(r, r->count, device, makes_admin) != SEATS_NONE;
}

/* Return true if a record is new, of this folder, and signed by its author. */
static bool is_authentic(const struct roster *r, struct bytes record, const struct member_record *m)
{
	struct hash hash;

	if (memcmp(&m->folder, &r->folder, sizeof(r->folder)) != 0)
		return false;
	hash_blake(record, &hash);
	return !roster_has(r, &hash) && member_verify(record, m); /* I2 */
}

struct proof {
	enum removal removal;
	struct device_id author; /* of the removal */
	struct device_id admin; /* from which signatures lead to that author */
};

/* Follow the signatures of a notice from an admin (I1), or also from a former one. */
static struct proof find_proof(const struct roster *r, struct bytes notice, bool or_former)
{
	struct proof proof = {.removal = REMOVAL_NONE};
	struct bytes chain, record;
	struct device_id promoted;
	bool has_promoted = false;
	struct member_record m;

	if (!r->count || !open_notice(notice, &chain))
		return proof;
	while (wire_roster_next(&chain, &record) && decode(record, &m)) {
		const bool leaves = m.kind == MEMBER_RETIRE && device_equal(&m.author, &m.subject);
		const bool continues = has_promoted && device_equal(&m.author, &promoted);
		const bool begins = roster_role(r, &m.author) == ROLE_ADMIN ||
				    (or_former && was_admin(r, &m.author));
		const bool credible =
			(leaves || continues || begins) && is_authentic(r, record, &m);

		if (!continues)
			proof.admin = m.author;
		if (credible && removes(&m) && device_equal(&m.subject, &r->device.pub)) {
			proof.removal = removal_by(&m);
			proof.author = m.author;
			break;
		}
		promoted = m.subject;
		has_promoted = credible && makes_admin(&m);
	}
	return proof;
}

static struct proof find_own_removal(const struct roster *r, struct bytes notice)
{
	const uint32_t position = find_removal(r, ROSTER_SELF);

	if (position == SEATS_NONE)
		return find_proof(r, notice, false);
	const struct member_record *m = &r->at[r->order[position]].m;

	return (struct proof){removal_by(m), m->author, m->author};
}

enum removal roster_own_removal(const struct roster *r, struct bytes notice)
{
	return find_own_removal(r, notice).removal;
}

/* Return the member that has signed a notice, or NULL. */
static const struct roster_member *find_sender(const struct roster *r, struct bytes notice)
{
	struct wire_message message;
	struct member_record first;
	struct bytes record;

	if (wire_decode(notice, &message) || !wire_roster_next(&message.roster.rest, &record) ||
	    !decode(record, &first) || !is_authentic(r, record, &first))
		return NULL;
	return roster_role(r, &first.author) == ROLE_NONE ? NULL : roster_find(r, &first.author);
}

static void name_author(const struct roster *r, const struct proof *proof,
			char ret[MEMBER_NAME_MAX + 1])
{
	const struct roster_member *author = roster_find(r, &proof->author);

	if (author)
		memcpy(ret, author->name, sizeof(author->name));
	else /* It has joined since this device last heard from a member. */
		ids_hex((struct bytes){proof->author.b, 8}, ret);
}

struct removal_origin roster_removal_origin(const struct roster *r, struct bytes notice)
{
	struct removal_origin origin = {.author = ""};
	struct proof proof = find_own_removal(r, notice);

	if (proof.removal != REMOVAL_NONE) {
		if (!device_equal(&proof.author, &r->device.pub))
			name_author(r, &proof, origin.author);
		return origin;
	}
	proof = find_proof(r, notice, true);
	const struct roster_member *sender = proof.removal ? find_sender(r, notice) : NULL;

	if (!sender)
		return origin;
	proof.author = proof.admin; /* The user knows that one as the lost device. */
	name_author(r, &proof, origin.author);
	memcpy(origin.refused_by, sender->name, sizeof(sender->name));
	return origin;
}
