// SPDX-License-Identifier: MIT
/* roster_write.c - make a new roster record of this device: check it, choose its parents, sign it
 */
#include "replica/members/roster_impl.h"
#include <stdlib.h>

/* Return ERR_OK if the record would count if it were added now. */
static enum err may_write(struct roster *r, const struct member_record *m)
{
	struct seats_act act = {.m = m, .author = ROSTER_SELF};
	enum err e = roster_number_device(r, &m->subject, &act.subject);

	if (e || seats_allowed(&r->now, &act))
		return e;
	if (m->kind == MEMBER_KEYS && r->now.at[ROSTER_SELF].role >= ROLE_READER)
		return ERR_OK; /* it changes no seat, and yet may hand on a key: roster_keys.c */
	if (m->kind == MEMBER_PEOPLE && r->now.at[ROSTER_SELF].role >= ROLE_WRITER)
		return ERR_OK; /* it changes no seat either: roster_people.c */
	if (m->kind >= MEMBER_OWNER && m->kind <= MEMBER_PIN && r->now.at[ROSTER_SELF].ever)
		return ERR_OK; /* roster_owner.c has checked it */
	const enum role role = r->now.at[ROSTER_SELF].role;
	bool full = (m->kind == MEMBER_ADD && role == ROLE_ADMIN) ||
		    (m->kind == MEMBER_RENAME && role != ROLE_NONE);
	return full ? fail(ERR_FULL) : fail(ERR_REFUSED);
}

static int hash_order(const void *a, const void *b)
{
	return memcmp(a, b, HASH_LEN);
}

/* Add the parent unless the record has it already, or has no room for it. */
static void add_parent(struct member_record *m, const struct hash *parent)
{
	for (uint32_t k = 0; k < m->parents_count; k++)
		if (memcmp(&m->parents[k], parent, sizeof(*parent)) == 0)
			return;
	if (m->parents_count < MEMBER_PARENTS_MAX)
		m->parents[m->parents_count++] = *parent;
}

/* Add a head that descends from the last record that gave a device its role, or a cutoff. */
static void follow_decision(const struct roster *r, uint32_t device, bool of_role,
			    struct member_record *m)
{
	for (uint32_t k = r->count; k-- > 0;) {
		const struct record_held *h = &r->at[r->order[k]];
		const bool sets_role = h->m.kind == MEMBER_ADD || h->m.kind == MEMBER_ROLE;

		if (h->subject != device || !h->counts || !(of_role ? sets_role : h->limits))
			continue;
		while (h->child != SEATS_NONE)
			h = &r->at[h->child / MEMBER_PARENTS_MAX];
		add_parent(m, &h->hash);
		return;
	}
}

/*
 * Name the heads as parents.  Those that do not fit are left to the next record.  A member can make
 * any number of heads, so those that the record needs in order to count go first.
 */
static void choose_parents(const struct roster *r, struct member_record *m)
{
	m->parents_count = 0;
	if (r->heads > MEMBER_PARENTS_MAX) {
		follow_decision(r, ROSTER_SELF, true, m);
		follow_decision(r, ROSTER_SELF, false, m);
		follow_decision(r, roster_device(r, &m->subject), true, m);
	}
	for (uint32_t k = 0; k < r->count && m->parents_count < MEMBER_PARENTS_MAX; k++)
		if (r->at[k].child == SEATS_NONE)
			add_parent(m, &r->at[k].hash);
	qsort(m->parents, m->parents_count, sizeof(m->parents[0]), hash_order);
}

enum err roster_write(struct roster *r, const struct member_record *m, int64_t wall_ms,
		      struct wr *w)
{
	struct member_record n = *m;

	n.has_rules = true; /* as the decoder will find, for the kinds that carry rules */
	enum err e = may_write(r, &n);

	if (e)
		return e;
	if (!roster_has_room_for(r, n.kind))
		return fail(ERR_FULL);
	n.folder = r->folder;
	n.author = r->device.pub;
	n.wall_ms = wall_ms;
	choose_parents(r, &n);
	member_encode(w, &n, &r->device);
	return w->bad ? fail(ERR_NOMEM) : ERR_OK;
}
