// SPDX-License-Identifier: MIT
/*
 * roster_people.c - compute invitations and labels from a roster
 *
 * Older releases skip MEMBER_PEOPLE records, and all members must agree on the roles.  So the
 * roster skips them in this version too, and they only guide the admin that is asked for an
 * admission. Admins that are apart can therefore admit a device that they would refuse together.
 * That admission is valid, and roster_people_missed_bar() reports it.
 *
 * "Earlier" always means "an ancestor in the roster", because clocks may be wrong.
 *
 * I1  the result depends only on the set of records
 * I2  a MEMBER_PEOPLE record changes no role, key or cutoff
 * I3  a default label (PEOPLE_FOREIGN) replaces no label, and any other label replaces it
 */
#include "replica/members/roster_people.h"
#include "base/room.h"
#include "replica/members/roster_void.h"
#include <stdlib.h>

#define NO_RECORD 0 /* the number of the founding record, which no field below can mean */

struct invitation_entry {
	struct people_invitation shown;
	uint32_t record, position; /* its number, and its place in the roster's order */
	uint32_t barred_by[BARS]; /* the record that every regular admission precedes */
	uint32_t default_label; /* the record that labels its users, unless its terms do */
};

struct device_entry {
	uint32_t latest; /* its last admission or revocation; people.previous has the others */
	uint32_t label; /* the record that names its person */
	bool was_admin;
	bool is_trusted; /* during roster_people_may_stand_in() */
	bool knows_missed_bar;
	enum people_bar missed_bar;
};

struct people {
	struct roster *roster;
	uint32_t records_count, devices_count;
	struct device_entry *devices; /* by device number */
	uint32_t *previous; /* by record number */
	struct invitation_entry *invitations;
	uint32_t invitations_count, invitations_room;
	struct map *by_token; /* -> index of an invitation, u32 */
	struct map *of_admins; /* the set of tokens that present admins have recorded */
	struct map *approved; /* a set of record hashes */
};

static bool decode(const struct record_held *h, struct people_record *ret)
{
	if (h->m.kind != MEMBER_PEOPLE)
		return false;
	assert(!h->counts); /* I2 */
	return people_record_decode(h->m.unknown, ret) == ERR_OK;
}

static struct invitation_entry *find_invitation(const struct people *p, const struct hash *token)
{
	const uint32_t index = roster_number(p->by_token, token->b);

	assert(roster_people_is_current(p));
	return index < p->invitations_count ? &p->invitations[index] : NULL;
}

static struct device_entry *find_device(const struct people *p, const struct device_id *device)
{
	const uint32_t number = roster_device(p->roster, device);

	assert(roster_people_is_current(p));
	return number < p->devices_count ? &p->devices[number] : NULL;
}

/* Return the invitation with which a record admits a device, or NULL. */
static struct invitation_entry *invitation_of(const struct people *p, uint32_t record)
{
	const struct member_record *m = &p->roster->at[record].m;

	return m->kind == MEMBER_ADD ? find_invitation(p, &m->token) : NULL;
}

/* ---- reading the roster ---- */

static bool is_by_present_admin(const struct people *p, const struct record_held *h)
{
	return h->author_is_admin && p->roster->now.at[h->author].role == ROLE_ADMIN;
}

static enum err note_token(struct people *p, uint32_t record)
{
	const struct record_held *h = &p->roster->at[record];
	struct people_record terms;

	if (!is_by_present_admin(p, h) || !decode(h, &terms) || terms.action != PEOPLE_INVITE)
		return ERR_OK;
	return map_put(p->of_admins, BYTES_OF(terms.id.b), bytes_text(""));
}

static enum err add_invitation(struct people *p, uint32_t position)
{
	const uint32_t record = p->roster->order[position], index = p->invitations_count;
	const struct record_held *h = &p->roster->at[record];
	struct people_record terms;

	if (!decode(h, &terms) || terms.action != PEOPLE_INVITE)
		return ERR_OK;
	if (!h->author_is_admin && !p->devices[h->author].was_admin)
		return ERR_OK;
	/* A former admin can backdate a copy of any token that it has seen. */
	if (!is_by_present_admin(p, h) &&
	    map_get(p->of_admins, BYTES_OF(terms.id.b), &(struct bytes){0}))
		return ERR_OK;
	if (find_invitation(p, &terms.id)) /* The first record of a token sets its terms. */
		return ERR_OK;
	struct invitation_entry *all =
		room_for_one(p->invitations, index, &p->invitations_room, sizeof(*all));

	if (!all)
		return fail(ERR_NOMEM);
	p->invitations = all;
	all[p->invitations_count++] = (struct invitation_entry){
		.shown = {.terms = terms,
			  .issuer = h->m.author,
			  .issued_ms = MAX(h->m.wall_ms, 0),
			  .bar = h->author_is_admin ? BAR_NONE : BAR_ISSUER_DEMOTED},
		.record = record,
		.position = position};
	if (!h->author_is_admin) /* a concurrent demotion came first, so every use is irregular */
		all[index].barred_by[BAR_ISSUER_DEMOTED] = record;
	return map_put(p->by_token, BYTES_OF(terms.id.b),
		       (struct bytes){(const uint8_t *)&index, sizeof(index)});
}

/* End an invitation, which may be NULL.  With NO_RECORD, a concurrent use is not reported. */
static void bar_invitation(struct invitation_entry *i, enum people_bar bar, uint32_t record)
{
	assert(bar > BAR_NONE && bar < BAR_KEY_REVOKED); /* that one bars only a device */
	if (!i)
		return;
	if (i->shown.bar == BAR_NONE || bar < i->shown.bar)
		i->shown.bar = bar;
	if (i->barred_by[bar] == NO_RECORD)
		i->barred_by[bar] = record;
}

static void link_record(struct people *p, struct device_entry *d, uint32_t record)
{
	p->previous[record] = d->latest;
	d->latest = record;
}

static void count_use(struct people *p, struct invitation_entry *i, uint32_t record)
{
	for (uint32_t k = p->previous[record]; k != NO_RECORD; k = p->previous[k])
		if (invitation_of(p, k) == i) /* two admins have admitted the same device */
			return;
	i->shown.used++;
	if (i->shown.used == i->shown.terms.uses) /* This is the last regular use. */
		bar_invitation(i, BAR_USED_UP, NO_RECORD);
	if (i->shown.used > i->shown.terms.uses) /* Admins have admitted devices concurrently. */
		bar_invitation(i, BAR_USED_UP, record);
}

static void put_default_label(struct device_entry *d, uint32_t record)
{
	if (d->label == NO_RECORD) /* I3 */
		d->label = record;
}

static void read_admission(struct people *p, uint32_t record)
{
	const uint32_t subject = p->roster->at[record].subject;
	struct device_entry *d = &p->devices[subject];
	struct invitation_entry *i = invitation_of(p, record);

	link_record(p, d, record);
	if (!i)
		return;
	count_use(p, i, record);
	if (i->shown.terms.person[0])
		d->label = i->record;
	put_default_label(d, i->default_label);
}

static void read_removal(struct people *p, uint32_t record)
{
	const struct record_held *h = &p->roster->at[record];
	struct device_entry *d = &p->devices[h->subject];
	const bool revokes = h->m.kind == MEMBER_REMOVE;

	for (uint32_t k = d->latest; k != NO_RECORD; k = p->previous[k])
		bar_invitation(invitation_of(p, k), BAR_USER_REMOVED, revokes ? record : NO_RECORD);
	if (revokes)
		link_record(p, d, record);
}

static void read_demotion(struct people *p, uint32_t position)
{
	const uint32_t record = p->roster->order[position];
	const struct record_held *h = &p->roster->at[record];

	for (uint32_t k = 0; k < p->invitations_count && p->invitations[k].position < position; k++)
		if (device_equal(&p->invitations[k].shown.issuer, &h->m.subject))
			bar_invitation(&p->invitations[k], BAR_ISSUER_DEMOTED, record);
}

/* Read a PEOPLE_FOREIGN record.  id is a device or a token. */
static void read_foreign(struct people *p, uint32_t record, const struct hash *id)
{
	struct invitation_entry *i = find_invitation(p, id);
	struct device_id device;

	memcpy(device.b, id->b, sizeof(device.b));
	struct device_entry *d = find_device(p, &device);

	if (d)
		put_default_label(d, record);
	if (!i)
		return;
	i->default_label = record;
	i->shown.is_foreign = true;
}

static enum err read_people_record(struct people *p, uint32_t record)
{
	const struct record_held *h = &p->roster->at[record];
	struct device_entry *author = &p->devices[h->author];
	struct people_record body;

	if (!decode(h, &body))
		return ERR_OK;
	/* A concurrent demotion of the author must not bring an invitation back. */
	if (body.action == PEOPLE_CANCEL && (h->author_is_admin || author->was_admin))
		bar_invitation(find_invitation(p, &body.id), BAR_CANCELLED, record);
	if (!h->author_is_admin)
		return ERR_OK;
	if (body.action == PEOPLE_APPROVE)
		return map_put(p->approved, BYTES_OF(body.approved.b), bytes_text(""));
	if (body.action == PEOPLE_FOREIGN)
		read_foreign(p, record, &body.id);
	struct device_entry *labelled =
		body.action == PEOPLE_LABEL ? find_device(p, &body.device) : NULL;

	if (labelled)
		labelled->label = record;
	return ERR_OK;
}

static enum err read_record(struct people *p, uint32_t position)
{
	const uint32_t record = p->roster->order[position];
	const struct record_held *h = &p->roster->at[record];

	if (h->demotes_admin)
		read_demotion(p, position);
	if (h->m.kind == MEMBER_ADD && h->counts)
		read_admission(p, record);
	if (h->m.kind == MEMBER_RETIRE && h->counts)
		read_removal(p, record);
	/* A revocation bars the key even if a concurrent retirement came first. */
	if (h->m.kind == MEMBER_REMOVE && h->author_is_admin)
		read_removal(p, record);
	return read_people_record(p, record);
}

static bool read_roster(struct people *p)
{
	for (uint32_t k = 0; k < p->records_count; k++)
		p->devices[p->roster->at[k].subject].was_admin |= p->roster->at[k].demotes_admin;
	for (uint32_t k = 0; k < p->records_count; k++)
		if (note_token(p, k))
			return false;
	/* The record of a late invitation may follow its first uses. */
	for (uint32_t k = 0; k < p->records_count; k++)
		if (add_invitation(p, k))
			return false;
	for (uint32_t k = 0; k < p->records_count; k++)
		if (read_record(p, k))
			return false;
	return true;
}

struct people *roster_people_new(struct roster *r)
{
	struct people *p = malloc(sizeof(*p));

	if (!p)
		return NULL;
	*p = (struct people){.roster = r,
			     .records_count = r->count,
			     .devices_count = r->devices,
			     .devices = calloc(r->devices, sizeof(*p->devices)),
			     .previous = calloc(MAX(r->count, 1U), sizeof(*p->previous)),
			     .by_token = map_new(),
			     .of_admins = map_new(),
			     .approved = map_new()};
	if (p->devices && p->previous && p->by_token && p->of_admins && p->approved &&
	    read_roster(p))
		return p;
	roster_people_free(p);
	return NULL;
}

void roster_people_free(struct people *p)
{
	if (!p)
		return;
	free(p->devices);
	free(p->previous);
	free(p->invitations);
	map_free(p->by_token);
	map_free(p->of_admins);
	map_free(p->approved);
	free(p);
}

bool roster_people_is_current(const struct people *p)
{
	return p->records_count == p->roster->count;
}

/* ---- invitations ---- */

const struct people_invitation *roster_people_invitation_at(const struct people *p, uint32_t index)
{
	return index < p->invitations_count ? &p->invitations[index].shown : NULL;
}

const struct people_invitation *roster_people_find_invitation(const struct people *p,
							      const struct hash *token)
{
	const struct invitation_entry *i = find_invitation(p, token);

	return i ? &i->shown : NULL;
}

static bool precedes(struct roster *r, uint32_t earlier, uint32_t later)
{
	roster_part(r, &later, 1);
	return earlier != later && r->part[earlier];
}

/* Return true if a device has a revocation that is not known to precede an invitation. */
static bool is_revoked_since(struct people *p, const struct device_entry *d,
			     const struct invitation_entry *i)
{
	for (uint32_t k = d->latest; k != NO_RECORD; k = p->previous[k]) {
		if (p->roster->at[k].m.kind != MEMBER_REMOVE)
			continue;
		if (!i) /* The roster does not have the invitation, so its age is unknown. */
			return true;
		if (i->shown.terms.is_late) /* It is older than its record. */
			return true;
		if (!precedes(p->roster, k, i->record))
			return true;
	}
	return false;
}

enum people_bar roster_people_bar_for(struct people *p, const struct hash *token,
				      const struct device_id *device)
{
	const struct invitation_entry *i = find_invitation(p, token);
	const struct device_entry *d = find_device(p, device);

	if (i && i->shown.bar != BAR_NONE)
		return i->shown.bar;
	return d && is_revoked_since(p, d, i) ? BAR_KEY_REVOKED : BAR_NONE;
}

static bool appoints_admin(const struct record_held *h)
{
	const bool sets_role = h->m.kind == MEMBER_ADD || h->m.kind == MEMBER_ROLE;

	return h->counts && sets_role && h->m.role == ROLE_ADMIN;
}

/*
 * The present role is not enough.  The device has supplied the roster, and an admin that was
 * revoked long ago can sign records that seem concurrent with its revocation.
 */
bool roster_people_may_stand_in(struct people *p, const struct hash *token,
				const struct device_id *device)
{
	const struct invitation_entry *i = find_invitation(p, token);
	const struct device_entry *d = find_device(p, device);
	struct roster *r = p->roster;

	if (!i) /* Trust begins at the record of the invitation. */
		return false;
	if (!d || roster_role(r, device) != ROLE_ADMIN)
		return false;
	for (uint32_t k = 0; k < p->devices_count; k++)
		p->devices[k].is_trusted = roster_seat_at(r, i->record, k)->role == ROLE_ADMIN;
	roster_part(r, &i->record, 1);
	for (uint32_t k = 0; k < r->count; k++) {
		const struct record_held *h = &r->at[r->order[k]];
		const bool issuer_knew = r->part[r->order[k]];

		if (!issuer_knew && appoints_admin(h))
			p->devices[h->subject].is_trusted |= p->devices[h->author].is_trusted;
	}
	return d->is_trusted;
}

static enum people_bar find_missed_bar(struct people *p, const struct device_entry *d,
				       uint32_t admission)
{
	const struct invitation_entry *i = invitation_of(p, admission);

	if (!i)
		return BAR_NONE;
	if (is_revoked_since(p, d, i))
		return BAR_KEY_REVOKED;
	if (p->roster->at[admission].m.role > i->shown.terms.role)
		return BAR_ROLE_EXCEEDED;
	for (enum people_bar bar = BAR_USED_UP; bar < BARS; bar++)
		if (i->barred_by[bar] != NO_RECORD &&
		    !precedes(p->roster, admission, i->barred_by[bar]))
			return bar;
	return BAR_NONE;
}

enum people_bar roster_people_missed_bar(struct people *p, const struct device_id *device,
					 struct hash *ret_admission)
{
	struct device_entry *d = find_device(p, device);

	if (!d || roster_role(p->roster, device) == ROLE_NONE)
		return BAR_NONE;
	const uint32_t admission = p->roster->now.at[d - p->devices].named;

	if (!d->knows_missed_bar)
		d->missed_bar = find_missed_bar(p, d, admission);
	d->knows_missed_bar = true;
	*ret_admission = p->roster->at[admission].hash;
	return d->missed_bar;
}

/* ---- devices ---- */

bool roster_people_is_revoked(const struct people *p, const struct device_id *device,
			      struct hash *ret_record)
{
	const struct device_entry *d = find_device(p, device);

	if (!d || d->latest == NO_RECORD) /* It was neither admitted nor revoked. */
		return false;
	if (roster_role(p->roster, device) != ROLE_NONE)
		return false;
	if (roster_void_is_undo(&p->roster->at[d->latest])) /* No user has decided that. */
		return false;
	*ret_record = p->roster->at[d->latest].hash;
	return p->roster->at[d->latest].m.kind == MEMBER_REMOVE;
}

bool roster_people_is_approved(const struct people *p, const struct hash *record)
{
	struct bytes unused;

	return map_get(p->approved, BYTES_OF(record->b), &unused);
}

struct people_label roster_people_label_of(const struct people *p, const struct device_id *device)
{
	const struct device_entry *d = find_device(p, device);
	struct people_label label = {.person = ""};
	struct people_record body;

	if (!d || d->label == NO_RECORD || !decode(&p->roster->at[d->label], &body))
		return label;
	const struct roster_member *member = roster_find(p->roster, device);

	label.is_default = body.action == PEOPLE_FOREIGN && member;
	memcpy(label.person, label.is_default ? member->name : body.person, sizeof(label.person));
	label.is_removed = !label.person[0];
	label.author = p->roster->at[d->label].m.author;
	return label;
}

const struct device_id *roster_people_key_maker(const struct people *p,
						const struct device_id *member)
{
	const struct roster *r = p->roster;
	const struct roster_member *m = roster_find(r, member);

	if (!m || !m->sheet)
		return NULL;
	if (m->role == ROLE_NONE) /* The key has been revoked. */
		return NULL;
	return &r->at[r->now.at[roster_device(r, member)].named].m.author;
}

static bool has_admission_before(const struct roster *r, uint32_t end)
{
	for (uint32_t k = 0; k < end; k++)
		if (r->at[k].m.kind == MEMBER_ADD)
			return true;
	return false;
}

bool roster_people_next_team_note(const struct people *p, uint32_t *cursor,
				  struct people_team_note *ret)
{
	struct people_record body;

	while (*cursor < p->records_count) {
		const struct record_held *h = &p->roster->at[(*cursor)++];

		if (!decode(h, &body) || body.action != PEOPLE_TEAM)
			continue;
		*ret = (struct people_team_note){.stage = body.stage,
						 .author = h->m.author,
						 .is_by_admin = h->author_is_admin};
		ret->precedes_members = !has_admission_before(p->roster, *cursor);
		memcpy(ret->folder.b, body.id.b, sizeof(ret->folder.b));
		return true;
	}
	return false;
}
