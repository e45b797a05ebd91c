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
#include "codec/wire.h"
#include "replica/members/roster_impl.h"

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
	uint32_t count = 0;

	roster_part(r, &r->now.at[device].named, 1); /* the device has had these since it joined */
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

/* Return true if a record is new, of this folder, and signed by a device that may write it.
 * promoted is the device that the previous record made an admin, or NULL. */
static bool is_credible(const struct roster *r, struct bytes record, const struct member_record *m,
			const struct device_id *promoted)
{
	const bool leaves = m->kind == MEMBER_RETIRE && device_equal(&m->author, &m->subject);
	const bool admin = roster_role(r, &m->author) == ROLE_ADMIN ||
			   (promoted && device_equal(&m->author, promoted));
	struct hash hash;

	if ((!admin && !leaves) || memcmp(&m->folder, &r->folder, sizeof(r->folder)) != 0) /* I1 */
		return false;
	hash_blake(record, &hash);
	return !roster_has(r, &hash) && member_verify(record, m); /* I2 */
}

enum removal roster_own_removal(const struct roster *r, struct bytes notice)
{
	const uint32_t position = find_removal(r, ROSTER_SELF);
	const struct device_id *promoted = NULL;
	struct bytes chain, record;
	struct member_record m;
	struct device_id subject;

	if (position != SEATS_NONE)
		return removal_by(&r->at[r->order[position]].m);
	if (!open_notice(notice, &chain))
		return REMOVAL_NONE;
	while (wire_roster_next(&chain, &record) && decode(record, &m)) {
		const bool credible = is_credible(r, record, &m, promoted);

		if (credible && removes(&m) && device_equal(&m.subject, &r->device.pub))
			return removal_by(&m);
		subject = m.subject;
		promoted = credible && makes_admin(&m) ? &subject : NULL;
	}
	return REMOVAL_NONE;
}
