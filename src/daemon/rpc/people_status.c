// SPDX-License-Identifier: MIT
/* people_status.c - invitations, labels and doubtful members, as JSON */
#include "daemon/rpc/people_status.h"
#include "folder/loop/loop_members.h"
#include "person/revocations.h"
#include "person/team.h"
#include "replica/members/roster_owner.h"
#include "replica/members/roster_warning.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/peers/node_people.h"
#include "replica/parts/peers/node_unaware.h"

struct locked_folder {
	struct node *node;
	struct roster *roster;
	struct people *people; /* NULL if there is no memory */
};

/* The result is valid until host_unlock(). */
static struct locked_folder lock_folder(const struct folder *f)
{
	host_lock(f->host);
	struct node *n = host_node(f->host);

	return (struct locked_folder){n, node_people_roster(n), node_people_get(n)};
}

static json_t *hex_json(struct bytes id)
{
	char text[2 * HASH_LEN + 1];

	assert(id.len <= HASH_LEN);
	ids_hex(id, text);
	return json_string(text);
}

static json_t *append_member(json_t *list, const struct roster_member *m)
{
	json_t *o =
		json_pack("{s:s, s:o}", "name", m->name, "device", hex_json(BYTES_OF(m->device.b)));

	return json_array_append_new(list, o) == 0 ? o : NULL;
}

void people_status_add_owner(const struct folder *f, const struct device_id *device, json_t *member)
{
	const struct locked_folder l = lock_folder(f);
	const struct people_label label = l.people ? roster_people_label_of(l.people, device)
						   : (struct people_label){.person = ""};
	const struct device_id *maker = l.people ? roster_people_key_maker(l.people, device) : NULL;

	if (maker)
		field_set(member, "made_by", hex_json(BYTES_OF(maker->b)));
	host_unlock(f->host);
	if (!label.person[0])
		return;
	field_set_text(member, "person", label.person);
	field_set(member, "labelled_by", hex_json(BYTES_OF(label.author.b)));
	if (label.is_default)
		field_set_flag(member, "person_unknown", true);
}

void people_status_add_date(const struct folder *f, const struct device_id *device, json_t *to)
{
	static const char *const states[ACCESS_STATES] = {
		[ACCESS_LIMITED] = "limited", [ACCESS_ENDING] = "ending", [ACCESS_ENDED] = "ended"};

	host_lock(f->host);
	const enum access_state state = node_dates_state(host_node(f->host), device);
	const int64_t until_ms = node_dates_until(host_node(f->host), device);

	host_unlock(f->host);
	if (state == ACCESS_UNLIMITED)
		return;
	field_set_signed(to, "until_ms", until_ms);
	field_set_text(to, "access", states[state]);
}

/* ---- ways into the folder ---- */

/* List the open invitations or, if demoted is not NULL, those that ended with its admin role. */
static json_t *invitations_json(const struct locked_folder *l, int64_t now_ms,
				const struct device_id *demoted)
{
	const struct people_invitation *i;
	json_t *list = json_array();

	for (uint32_t k = 0; (i = roster_people_invitation_at(l->people, k)); k++) {
		if (i->bar != (demoted ? BAR_ISSUER_DEMOTED : BAR_NONE) ||
		    now_ms > i->terms.expires_ms)
			continue;
		if (demoted && !device_equal(demoted, &i->issuer))
			continue;
		const struct roster_member *issuer = roster_find(l->roster, &i->issuer);
		json_t *o = json_object();

		assert(issuer); /* it has been an admin */
		field_set(o, "id", hex_json((struct bytes){i->terms.id.b, PEOPLE_STATUS_ID_BYTES}));
		field_set_text(o, "issuer", issuer->name);
		field_set_text(o, "role", role_text(i->terms.role));
		field_set_text(o, "person", i->terms.person);
		field_set_number(o, "uses", i->terms.uses);
		field_set_number(o, "used", i->used);
		field_set_signed(o, "expires_ms", i->terms.expires_ms);
		if (i->terms.is_offer)
			field_set(o, "only_for", hex_json(BYTES_OF(i->terms.key.b)));
		(void)json_array_append_new(list, o);
	}
	return list;
}

static json_t *other_admins_json(const struct locked_folder *l)
{
	json_t *list = json_array();
	struct node_people_admin admin;

	for (uint32_t cursor = 0; node_people_next_admin(l->node, &cursor, &admin);) {
		json_t *o = append_member(list, admin.member);

		field_set_flag(o, "connected", admin.is_connected);
	}
	return list;
}

static json_t *recovery_keys_json(const struct locked_folder *l, const struct device_id *maker)
{
	json_t *list = json_array();

	for (uint32_t k = 0; k < roster_count(l->roster); k++) {
		const struct roster_member *m = roster_at(l->roster, k);
		const struct device_id *admin = roster_people_key_maker(l->people, &m->device);

		if (admin && device_equal(admin, maker))
			field_set_flag(append_member(list, m), "owner_key",
				       roster_owner_is(l->roster, &m->device));
	}
	return list;
}

/* List the devices that an admin has admitted or promoted, except recovery keys. */
static json_t *admitted_json(const struct locked_folder *l, const struct device_id *admin)
{
	const struct roster_member *m;
	json_t *list = json_array();

	for (uint32_t cursor = 0; (m = roster_warning_next_granted(l->roster, admin, &cursor));)
		if (!m->sheet)
			field_set_text(append_member(list, m), "role", role_text(m->role));
	return list;
}

bool people_status_add_access(const struct folder *f, const struct device_id *revoked, json_t *to)
{
	const int64_t now_ms = host_wall_ms(f->host);
	const struct locked_folder l = lock_folder(f);

	if (l.people) {
		field_set(to, "invitations", invitations_json(&l, now_ms, NULL));
		field_set(to, "other_admins", other_admins_json(&l));
	}
	if (l.people && revoked) {
		field_set(to, "ended_invitations", invitations_json(&l, now_ms, revoked));
		field_set(to, "recovery_keys", recovery_keys_json(&l, revoked));
		field_set(to, "admitted", admitted_json(&l, revoked));
	}
	host_unlock(f->host);
	return l.people != NULL;
}

/* ---- doubtful members ---- */

/* Returns NULL if an admin has dismissed this doubt. */
static json_t *append_doubt(json_t *list, const struct locked_folder *l,
			    const struct roster_member *m, const char *why,
			    const struct hash *record)
{
	json_t *o = roster_people_is_approved(l->people, record) ? NULL : append_member(list, m);

	field_set_text(o, "why", why);
	field_set(o, "record", hex_json(BYTES_OF(record->b)));
	return o;
}

static void append_warning(json_t *list, const struct roster_warning *w)
{
	static const char *const reasons[WARNING_KINDS] = {[WARNING_VOID] = "void",
							   [WARNING_VOID_IN_FORCE] =
								   "void_in_force",
							   [WARNING_SKIPPED] = "skipped",
							   [WARNING_REMOVED] = "removed",
							   [WARNING_KEY_REMOVED] = "key_removed"};
	json_t *o = json_object();

	field_set_text(o, "name", w->name);
	field_set(o, "device", hex_json(BYTES_OF(w->device.b)));
	field_set_text(o, "why", reasons[w->kind]);
	field_set(o, "record", hex_json(BYTES_OF(w->record.b)));
	field_set_text(o, "by", w->author_name);
	field_set_text(o, "role", role_text(w->role));
	field_set_text(o, "present_role", role_text(w->present));
	field_set_flag(o, "sheet", w->is_recovery_key);
	(void)json_array_append_new(list, o);
}

static json_t *warnings_json(const struct locked_folder *l)
{
	struct roster_warning warning;
	json_t *list = json_array();

	for (uint32_t cursor = 0; roster_warning_next(l->roster, &cursor, &warning);)
		append_warning(list, &warning);
	return list;
}

static void append_revoked_elsewhere(void *list, const struct revocations_finding *finding)
{
	json_t *o = json_pack("{s:s, s:o, s:s, s:o}", "name", finding->member->name, "device",
			      hex_json(BYTES_OF(finding->member->device.b)), "why",
			      "revoked_elsewhere", "record", hex_json(BYTES_OF(finding->record.b)));

	field_set_text(o, "revoked_in", finding->revoked_in);
	(void)json_array_append_new(list, o);
}

static void append_revocations(json_t *list, const struct person_view *view, const char *name)
{
	const struct membership *folder = view ? person_view_folder(view, name) : NULL;

	if (folder)
		revocations_each(view->mine, folder, append_revoked_elsewhere, list);
}

static void append_missing_receipts(json_t *list, const struct membership *model,
				    const struct people_team_note *announcement)
{
	const struct membership_seat *creator = membership_seat(model, &announcement->author);

	for (size_t k = 0; creator && k < model->removals_count; k++) {
		const struct membership_removal *r = &model->removals[k];
		const struct membership_seat *seat = membership_seat(model, &r->subject);

		if (!team_lacks_receipt(model, &announcement->folder, r))
			continue;
		const struct hash receipt = team_receipt(&announcement->folder, r);

		(void)json_array_append_new(
			list, json_pack("{s:s, s:o, s:s, s:o, s:s, s:s}", "name", seat->name,
					"device", hex_json(BYTES_OF(r->subject.b)), "why",
					"team_folder", "record", hex_json(BYTES_OF(receipt.b)),
					"by", creator->name, "role", role_text(ROLE_NONE)));
	}
}

/* List the revoked devices that may be in a team's folder which this device cannot see (R27). */
static void append_team_folders(json_t *list, const struct person_view *view, const char *name)
{
	const struct membership *model = view ? person_view_folder(view, name) : nullptr;

	for (size_t k = 0; model && k < model->team_notes_count; k++)
		if (team_is_unjoined(&view->mine->facts, &model->team_notes[k]))
			append_missing_receipts(list, model, &model->team_notes[k]);
}

static json_t *doubts_json(const struct locked_folder *l, const struct person_view *view,
			   const char *name)
{
	static const char *const reasons[BARS] = {
		[BAR_USED_UP] = "used_up",           [BAR_CANCELLED] = "cancelled",
		[BAR_USER_REMOVED] = "user_revoked", [BAR_ISSUER_DEMOTED] = "issuer_demoted",
		[BAR_KEY_REVOKED] = "revoked",       [BAR_ROLE_EXCEEDED] = "role_exceeded"};
	json_t *list = warnings_json(l);
	struct hash admission;

	append_revocations(list, view, name);
	append_team_folders(list, view, name);
	for (uint32_t k = 0; k < roster_count(l->roster); k++) {
		const struct roster_member *m = roster_at(l->roster, k);
		const enum people_bar bar =
			roster_people_missed_bar(l->people, &m->device, &admission);

		if (bar != BAR_NONE)
			(void)append_doubt(list, l, m, reasons[bar], &admission);
	}
	return list;
}

/* List the doubts that also concern a member that is no admin.  No admin may be left. */
static json_t *member_doubts_json(const struct locked_folder *l, const struct person_view *view,
				  const char *name)
{
	const bool has_owner_key = roster_owner_key(l->roster, &(struct owner_key){.key = NULL});
	json_t *list = has_owner_key ? warnings_json(l) : json_array();

	append_revocations(list, view, name);
	return list;
}

json_t *people_status_doubts(struct daemon *d, const struct person_view *view)
{
	json_t *by_folder = json_object();
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		const struct locked_folder l = lock_folder(f);

		if (l.people && roster_role(l.roster, &d->device.pub) == ROLE_ADMIN)
			field_set(by_folder, f->name, doubts_json(&l, view, f->name));
		else
			field_set(by_folder, f->name, member_doubts_json(&l, view, f->name));
		host_unlock(f->host);
	}
	return by_folder;
}

bool people_status_is_revocable(const struct folder *f, const struct device_id *device)
{
	host_lock(f->host);
	const bool is_revocable =
		roster_warning_is_revocable(node_people_roster(host_node(f->host)), device);

	host_unlock(f->host);
	return is_revocable;
}

/* Return true if this device belongs to a person whom an admin has invited, and was never an admin.
 */
static bool is_colleague(const struct locked_folder *l, const struct device_id *self)
{
	const struct member_record *record;
	struct hash hash;

	for (uint32_t k = 0; (record = roster_next_said(l->roster, &k, &hash));)
		if (record->role == ROLE_ADMIN && device_equal(&record->subject, self))
			return false;
	return l->people && roster_people_label_of(l->people, self).person[0];
}

void people_status_add_removal(struct daemon *d, const struct folder *f, json_t *to)
{
	const struct removal_origin origin = loop_members_removal_origin(d->loop, f);

	if (origin.author[0])
		field_set_text(to, "removed_by", origin.author);
	if (origin.refused_by[0])
		field_set_text(to, "refused_by", origin.refused_by);
	const struct locked_folder l = lock_folder(f);
	const struct device_id *refuser = node_dates_refuser(l.node);
	const struct roster_member *m = refuser ? roster_find(l.roster, refuser) : NULL;

	if (m)
		field_set_text(to, "access_ended_by", m->name);
	if ((origin.author[0] || roster_role(l.roster, &d->device.pub) == ROLE_NONE) &&
	    is_colleague(&l, &d->device.pub))
		field_set_flag(to, "colleague", true);
	host_unlock(f->host);
}

json_t *people_status_unaware(struct host *h, const struct node_member *members, uint32_t count)
{
	json_t *list = json_array();
	struct unaware found;

	host_lock(h);
	for (const struct node_member *m = members; m < members + count; m++)
		if (node_unaware_find(host_node(h), m, &found))
			(void)json_array_append_new(list,
						    json_pack("{s:o, s:s, s:b}", "device",
							      hex_json(BYTES_OF(m->device.b)),
							      "revoked", found.revoked->name,
							      "by_this_device", found.is_own));
	host_unlock(h);
	return list;
}

bool people_status_needs_admin(const struct node_member *author)
{
	return MAX(author->role, author->left) < ROLE_WRITER;
}
