// SPDX-License-Identifier: MIT
/*
 * node_net.c - the node's dealings with other devices: sessions, roster, bundles
 *
 * Only a member's session may say anything but "let me in"; what a
 * peer claims falsely comes back as ERR_MALFORMED or ERR_FORGED, and the owner ends the session.
 *
 * I1  a former member has no session in which it is treated as a member, except with the owner key
 * I2  until a stand-in is verified, it is treated as a stranger, and none of its records is taken
 * I3  only a member can deliver a new record of a former member, which can backdate its records
 * I4  after a step, a member whose access has ended has no session as a member
 */
#include "replica/parts/peers/node_net.h"
#include "base/cleanup.h"
#include "replica/content/reads.h"
#include "replica/members/roster_owner.h"
#include "replica/members/roster_undo.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_ended.h"
#include "replica/oplog/roster_sync.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_publish.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/copies/node_loss.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/keeping/node_dial.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/parts/keeping/node_pieces.h"
#include "replica/parts/peers/admit.h"
#include "replica/parts/peers/node_import.h"
#include "replica/parts/peers/node_people.h"
#include "replica/parts/peers/stand_in.h"
#include "replica/retention/departure.h"
#include "replica/transfer/relay.h"

#define JOINERS_MAX 16 /* sessions with devices that are not members */

struct node_net {
	struct roster_sync roster_sync;
	struct stand_in stand_in;
	uint64_t
		first_session; /* it has supplied the roster of a device that started without one */
	bool shut_told; /* of a bundle without a key, since the roster grew */
	bool keys_due; /* more are to be given than a step has room for: the next tick goes on */
	bool waiting_due; /* bundles that waited may be ready: the next tick looks */
};

static const char *name_of(struct node *n, const struct device_id *d)
{
	const struct roster_member *m = roster_find(n->roster, d);

	return m ? m->name : "an unknown computer";
}

static bool is_former_member(const struct node *n, const struct device_id *d)
{
	const struct roster_member *m = roster_find(n->roster, d);

	return m && m->role == ROLE_NONE;
}

/* The owner key may have been sent to a device that a thief has revoked. */
static bool is_owners_source(const struct node *n, const struct peer *p)
{
	return p->session == n->net->first_session &&
	       roster_owner_is(n->roster, &n->config.device.pub);
}

bool node_net_first_peer(struct node *n, struct device_id *ret)
{
	const struct peer *p = spread_find(n->spread, n->net->first_session);

	if (p)
		*ret = p->device;
	return p != NULL;
}

/* ---- roster ---- */

/* No invitation is used in silence. */
static void tell_admins(struct node *n, struct bytes record)
{
	struct member_record m;

	if (!write_state_is_started(&n->write) || core_own_role(n) != ROLE_ADMIN ||
	    member_decode(record, &m))
		return;
	const struct roster_member *by = roster_find(n->roster, &m.author);
	const struct roster_member *who = roster_find(n->roster, &m.subject);
	if (m.kind == MEMBER_ADD && by && who && who->role != ROLE_NONE &&
	    !roster_undo_is_placeholder(&m))
		step_report(&n->step, false, "%s has joined as %s, invited by %s", who->name,
			    role_text(who->role), by->name);
	vector_unref(m.vec);
}

static enum err take_record(struct node *n, struct bytes record, bool *any)
{
	bool fresh = false;
	size_t mark;
	enum err e = roster_add(n->roster, record, &fresh);

	if (e || !fresh)
		return e;
	*any = true;
	tell_admins(n, record);
	struct wr *w = step_entry(&n->step, J_ROSTER, &mark);
	wr_bytes(w, record);
	step_entry_end(&n->step, mark);
	return step_sound(&n->step);
}

enum err node_net_part_with(struct node *n, struct peer *p, enum err why)
{
	struct action *a = step_act(&n->step, ACT_DROP);

	if (!a)
		return fail(ERR_NOMEM);
	a->drop.peer = p->session;
	a->drop.why = why;
	p->joining = true;
	fetch_down(n->fetch, p->session);
	return ERR_OK;
}

/* Whoever is a member no longer hears no more of the folder. */
static enum err part_with_strangers(struct node *n)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < spread_count(n->spread) && !e; k++) {
		struct peer *p = spread_at(n->spread, k);
		if (is_owners_source(n, p)) /* I1 */
			continue;
		if (!p->joining && !p->we_join && roster_role(n->roster, &p->device) == ROLE_NONE)
			e = node_net_part_with(n, p, ERR_REFUSED);
	}
	return e;
}

/* Tell a member that its access has ended, and end the session.  It gets no roster records, because
 * they may hold new keys for it. */
static enum err refuse_ended(struct node *n, struct peer *p)
{
	static const char text[] = "this computer's access has ended. An admin can extend it: "
				   "peerfs until DEVICE DATE";
	const enum err e =
		step_send(&n->step, p->session,
			  &(struct wire_message){.type = WIRE_REFUSE,
						 .refuse = {REFUSE_ENDED, bytes_text(text)}});

	return e ? e : node_net_part_with(n, p, ERR_REFUSED);
}

static bool outlasts_access(const struct node *n, const struct peer *p)
{
	return !p->joining && !p->we_join && node_dates_has_ended(n, &p->device);
}

static enum err part_with_ended(struct node *n) /* I4 */
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		struct peer *p = spread_at(n->spread, k);
		const enum err e = outlasts_access(n, p) ? refuse_ended(n, p) : ERR_OK;

		if (e)
			return e;
	}
	return ERR_OK;
}

/* As many of the records as are due, up to most; whether any was written.  A failure does not undo
 * what made them due, and is tried again when the roster grows.  Void grants are undone first, and
 * in the step that brings them: this device must not build on the changes that they let in. */
static bool give_keys(struct node *n, uint32_t most)
{
	struct wr record = {0};
	enum err e = ERR_OK;
	bool any = false;

	for (uint32_t k = 0; k < most && !e; k++) {
		wr_reset(&record);
		e = roster_undo_write(n->roster, n->step.wall_ms, &record);
		if (e == ERR_NOENT)
			e = admit_key(&n->step, n->roster, &n->config.device.pub, &record);
		if (!e)
			e = take_record(n, wr_view(&record), &any);
	}
	wr_fini(&record);
	n->net->keys_due = !e;
	if (e && e != ERR_NOENT)
		step_report(&n->step, true, "cannot change or distribute the folder's key: %s",
			    err_text(e));
	return any;
}

/* Turn the session with the inviter into one between members. */
static enum err end_join(struct node *n, struct peer *inviter)
{
	inviter->we_join = false;
	node_pieces_up(n, inviter);
	return spread_greet(n->spread, &n->step, inviter);
}

/* A former member has had its keys all along, and may not know that it was removed.  It is admitted
 * when the inviter has sent records, and they leave both devices a role.  They may arrive in parts.
 */
static enum err end_rejoin(struct node *n, struct peer *inviter)
{
	if (!node_roster_admits(n) || core_own_role(n) == ROLE_NONE ||
	    is_former_member(n, &inviter->device))
		return ERR_OK;
	return step_act(&n->step, ACT_JOINED) ? end_join(n, inviter) : fail(ERR_NOMEM);
}

enum err node_net_begin(struct node *n)
{
	if (!write_state_is_started(&n->write) && node_roster_admits(n))
		n->net->keys_due = roster_undo_is_due(n->roster) ||
				   admit_keys_due(n->roster, &n->config.device.pub);
	return node_begin(n);
}

/* The roster has grown: keys, sessions and bundles that waited may follow. */
static enum err roster_grew(struct node *n, const struct peer *from)
{
	const bool had = node_roster_admits(n), blind = had && !node_roster_has_keys(n);

	n->net->shut_told = false;
	if (give_keys(n, NODE_KEYS_AT_ONCE))
		from = NULL; /* it lacks these */
	stable_stir(n->stable, &n->step, true);
	log_judge_again(n->log);
	n->net->waiting_due = log_waiting(n->log) > 0;
	node_refresh_keys(n);
	if (blind && node_roster_has_keys(n)) /* as a helper it has taken all bundles for empty */
		log_unsettle(n->log);
	part_roster_grew_all(n);
	enum err e = node_net_begin(n);
	if (!e && !had && node_roster_admits(n) && !step_act(&n->step, ACT_JOINED))
		e = fail(ERR_NOMEM);
	node_dial_all(n);
	for (uint32_t k = 0; k < spread_count(n->spread) && !e; k++) {
		struct peer *p = spread_at(n->spread, k);
		if (p->we_join && !had && node_roster_admits(n))
			e = end_join(n, p);
	}
	if (!e)
		e = part_with_ended(n);
	if (!e)
		e = roster_sync_push(&n->net->roster_sync, &n->step, from);
	if (!e)
		e = part_with_strangers(n);
	spread_owe(n->spread);
	if (!e)
		e = node_accept_decided(n);
	if (!e)
		e = node_keep_roster(n);
	node_accept_look_decided(n);
	return e;
}

/* in a tick, with keys_due */
static enum err node_net_give_keys(struct node *n)
{
	return give_keys(n, NODE_KEYS_IN_TICK - NODE_KEYS_AT_ONCE) ? roster_grew(n, NULL) : ERR_OK;
}

static bool exceeds_quota(struct node *n, struct peer *from, struct bytes record)
{
	const struct roster_member *m = roster_find(n->roster, &from->device);

	if (from->we_join ||
	    !roster_exceeds_quota(n->roster, record, from->joining ? NULL : &from->device))
		return false;
	if (m && !from->roster.is_reported)
		step_report(&n->step, true,
			    "ignored membership records from %s: it has written too many, so its "
			    "software is faulty or hostile. On an admin, run: peerfs revoke DEVICE",
			    m->name);
	from->roster.is_reported = true;
	return true;
}

/* Take the records that are valid.  Nobody is to blame for the others. */
static enum err import_records(struct node *n, struct bytes rest)
{
	struct bytes record;
	bool any = false;

	while (wire_roster_next(&rest, &record)) {
		const enum err e = take_record(n, record, &any);

		if (e == ERR_NOMEM || e == ERR_IO)
			return e;
	}
	return any ? roster_grew(n, NULL) : ERR_OK;
}

static bool is_new_from_former_member(struct node *n, struct bytes record)
{
	struct member_record m;
	struct hash hash;

	if (member_decode(record, &m))
		return false;
	vector_unref(m.vec);
	hash_blake(record, &hash);
	return is_former_member(n, &m.author) && !roster_has(n->roster, &hash);
}

static enum err take_records(struct node *n, struct peer *from, struct bytes list)
{
	struct bytes record;
	const uint32_t before = roster_records(n->roster);
	bool any = false;
	enum err e = ERR_OK;

	while (!e && wire_roster_next(&list, &record) && !exceeds_quota(n, from, record)) {
		if (from->joining && is_new_from_former_member(n, record)) /* I3 */
			break;
		e = take_record(n, record, &any);
	}
	roster_sync_on_records(&n->net->roster_sync, from, before);
	if (any) {
		enum err e2 = roster_grew(n, from);
		e = e ? e : e2;
	}
	if (!e && from->we_join)
		e = end_rejoin(n, from);
	return e == ERR_AGAIN ? ERR_OK : e; /* a parent is missing: it will come */
}

static enum err on_stand_in_records(struct node *n, struct peer *from, struct bytes list)
{
	struct stand_in *check = &n->net->stand_in;
	enum err e = stand_in_verify(check, from, list);

	if (e == ERR_AGAIN)
		return ERR_OK;
	if (!e) { /* from here on, it is trusted like the issuer */
		from->is_unverified = from->joining = false;
		from->we_join = true;
		e = take_records(n, from, wr_view(&check->records));
	}
	stand_in_end(check);
	return e;
}

size_t node_net_unverified_bytes(const struct node *n, uint64_t session)
{
	return stand_in_has_session(&n->net->stand_in, session) ? n->net->stand_in.records.len : 0;
}

enum err node_net_on_roster(struct node *n, struct event *ev)
{
	struct peer *from = spread_find(n->spread, ev->peer);
	struct wire_message m;
	const enum err e = wire_decode(ev->message.bytes, &m);

	if (!e && m.type == WIRE_ROSTER && ev->peer == NODE_IMPORT_PEER)
		return import_records(n, m.roster.rest);
	if (e || !from || m.type != WIRE_ROSTER)
		return e ? e : fail(ERR_MALFORMED);
	if (stand_in_has_session(&n->net->stand_in, from->session))
		return on_stand_in_records(n, from, m.roster.rest);
	if (from->is_unverified) /* I2 */
		return fail(ERR_MALFORMED);
	return take_records(n, from, m.roster.rest);
}

enum err node_net_add_own(struct node *n, struct wr *record)
{
	bool any = false;
	enum err e = record->bad ? fail(ERR_NOMEM) : take_record(n, wr_view(record), &any);

	return e ? e : roster_grew(n, NULL);
}

/* Add an admission together with the joiner's tree rules, so that it never seems to lack them. */
static enum err add_joiner(struct node *n, const struct peer *joiner, struct wr *record)
{
	const struct member_record rules = {.kind = MEMBER_RULES,
					    .subject = joiner->device,
					    .rules = joiner->features & RULES_MASK};
	bool any = false;

	if (!rules.rules || !n->config.rules)
		return node_net_add_own(n, record);
	enum err e = take_record(n, wr_view(record), &any);

	if (e)
		return e;
	e = node_roster_write(n, &rules);
	return e == ERR_FULL ? roster_grew(n, NULL) : e;
}

enum err node_net_join(struct node *n, struct event *ev, uint32_t needed_rules)
{
	struct peer *from = spread_find(n->spread, ev->peer);
	struct wr record = {0};

	if (!from || !from->joining || from->is_unverified)
		return fail(ERR_MALFORMED);
	if (node_dates_has_ended(n, &from->device)) /* Any invitation lets a member in again. */
		return refuse_ended(n, from);
	struct people *people = node_people_get(n);
	if (!people)
		return fail(ERR_NOMEM);
	const struct admit_history history = {vector_unfold(log_applied(n->log)), needed_rules,
					      people, core_own_role(n) == ROLE_ADMIN};
	if (!history.applied && log_applied(n->log))
		return fail(ERR_NOMEM);
	enum err e = admit_join(&n->step, n->roster, from, ev, &history, &record);
	vector_unref(history.applied);
	bool known = e == ERR_EXIST;
	if (!e || known) {
		from->joining = false;
		node_pieces_up(n, from);
		e = known ? roster_sync_push(&n->net->roster_sync, &n->step, NULL)
			  : add_joiner(n, from, &record);
		if (!e)
			e = spread_greet(n->spread, &n->step, from);
	}
	wr_fini(&record);
	return e == ERR_REFUSED ? ERR_OK : e; /* the refusal is on its way; the joiner hangs up */
}

static enum err on_sheet(struct node *n, const struct device_id *sheet)
{
	struct wr record = {0};
	enum err e = admit_sheet(&n->step, n->roster, sheet, &record);

	if (!e)
		e = node_net_add_own(n, &record);
	wr_fini(&record);
	return e;
}

/* Prepare the revocation of a device that is not a member.  That follows in the same step. */
static enum err add_placeholder(struct node *n, const struct device_id *device)
{
	auto_wr record = {0};
	bool any = false;
	const enum err e =
		roster_undo_write_placeholder(n->roster, device, n->step.wall_ms, &record);

	return e ? e : take_record(n, wr_view(&record), &any);
}

static bool needs_placeholder(struct node *n, const struct member_record *m)
{
	const struct roster_member *member = roster_find(n->roster, &m->subject);

	if (m->kind != MEMBER_REMOVE)
		return false;
	if (member && member->left != ROLE_NONE) /* A device's own leaving blocks no revocation. */
		return false;
	return roster_warning_is_revocable(n->roster, &m->subject);
}

enum err node_net_on_admit(struct node *n, struct event *ev)
{
	struct member_record m = {.kind = (uint8_t)ev->member.what,
				  .subject = ev->member.subject,
				  .role = (uint8_t)ev->member.role};
	struct wr record = {0};

	if (m.kind == MEMBER_ADD)
		return on_sheet(n, &m.subject);
	if (m.kind == MEMBER_ROLE && m.role == ROLE_ADMIN &&
	    node_dates_until(n, &m.subject) != ACCESS_DATE_NEVER)
		return fail(ERR_INVAL);
	const bool is_outside = needs_placeholder(n, &m);

	if (!is_outside && !roster_find(n->roster, &m.subject))
		return fail(ERR_NOENT);
	enum err e = m.kind == MEMBER_ACCEPT ? node_accept_here(n, &m.subject) : ERR_NODATA;
	if (e != ERR_NODATA)
		return e;
	m.vec = vector_unfold(log_applied(n->log)); /* a roster is read without a checkpoint */
	if (!m.vec && log_applied(n->log))
		return fail(ERR_NOMEM);
	e = m.kind == MEMBER_ACCEPT ? node_accept_all(n, &m.subject, &m.vec) : ERR_OK;
	if (e)
		return e;
	e = log_meant_tell(n->log, &m.vec);
	if (!e && (m.kind == MEMBER_REMOVE || m.kind == MEMBER_ROLE))
		e = roster_undo_mark_final(&m.vec);
	if (!e && m.kind == MEMBER_RETIRE && node_loss_confirms(n, &m.subject))
		e = departure_confirm(&m.vec);
	if (!e && is_outside)
		e = add_placeholder(n, &m.subject);
	if (!e)
		e = roster_write(n->roster, &m, n->step.wall_ms, &record);
	if (!e)
		e = node_net_add_own(n, &record);
	vector_unref(m.vec);
	wr_fini(&record);
	return e;
}

/* ---- network ---- */

/* Strangers who say that they want to join must not keep members out: of too many the oldest goes.
 * One that may join has said so at once. */
static enum err room_for_joiner(struct node *n)
{
	struct peer *oldest = NULL;
	uint32_t count = 0;

	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		struct peer *p = spread_at(n->spread, k);
		if (!p->joining)
			continue;
		count++;
		if (!oldest || p->session < oldest->session)
			oldest = p;
	}
	if (count < JOINERS_MAX)
		return ERR_OK;
	uint64_t session = oldest->session;
	enum err e = node_net_part_with(n, oldest, ERR_FULL);
	spread_down(n->spread, session);
	return e;
}

/* A device may have retired itself while no member was connected.  The inviter must learn that
 * first, because a retirement overrides an admission that was written without knowledge of it. */
static enum err ask_to_join(struct node *n, const struct peer *inviter)
{
	const struct device_id *self = &n->config.device.pub;
	const enum err e =
		node_roster_admits(n) && roster_role(n->roster, self) == ROLE_NONE
			? roster_sync_send_own(&n->net->roster_sync, &n->step, inviter, self)
			: ERR_OK;

	return e ? e : admit_ask(&n->step, inviter, self, n->config.device_name);
}

/* The transport offers one stand-in at a time, so an earlier one has refused or is silent. */
static enum err ask_stand_in(struct node *n, struct peer *p, const struct device_id *issuer)
{
	p->is_unverified = p->joining = true; /* I2 */
	p->we_join = false;
	if (is_former_member(n, &p->device))
		return node_net_part_with(n, p, ERR_REFUSED);
	stand_in_end(&n->net->stand_in);
	const enum err e = stand_in_begin(&n->net->stand_in, &n->config.folder, p->session, issuer);

	if (e)
		return e;
	if (roster_role(n->roster, &p->device) != ROLE_NONE) /* it may see this device's records */
		return ask_to_join(n, p);
	return admit_ask(&n->step, p, &n->config.device.pub, n->config.device_name);
}

enum err node_net_on_up(struct node *n, struct event *ev)
{
	struct peer new = {.session = ev->peer,
			   .device = ev->up.device,
			   .class = ev->up.far ? RATELIMIT_WAN : RATELIMIT_LAN,
			   .has_local_address =
				   !ev->up.indirect && (!ev->up.far || ev->up.same_subnet),
			   .is_tunnel = ev->up.tunnel,
			   .rtt_usec = ev->up.rtt_usec,
			   .accepted = ev->up.accepted,
			   .indirect = ev->up.indirect,
			   .relay = ev->up.relay,
			   .joining = ev->up.joining,
			   .is_too_old = ev->up.is_too_old,
			   .we_join = ev->up.we_join};
	struct peer *p;

	memcpy(new.hash, ev->up.hash, sizeof(new.hash));
	memcpy(new.secret, ev->up.secret, sizeof(new.secret));
	enum err e = new.joining ? room_for_joiner(n) : ERR_OK;
	if (!e)
		e = spread_up(n->spread, &new, &p);
	if (e)
		return e;
	if (!roster_records(n->roster))
		n->net->first_session = p->session;
	if (p->we_join)
		return ev->up.issuer ? ask_stand_in(n, p, ev->up.issuer) : ask_to_join(n, p);
	if (p->joining)
		return ERR_OK;
	/* The device may have been removed since the handshake authorized it. */
	if (is_former_member(n, &p->device))
		return node_net_part_with(n, p, ERR_REFUSED);
	if (node_dates_has_ended(n, &p->device))
		return refuse_ended(n, p);
	node_pieces_up(n, p);
	reads_peer_came(n->reads, &n->step);
	return spread_greet(n->spread, &n->step, p);
}

static bool is_held_by_no_peer(void *spread, const struct bundle *b)
{
	for (uint32_t k = 0; k < spread_count(spread); k++)
		if (vector_get(spread_at(spread, k)->theirs, b->head.inc) >= b->head.seq)
			return false;
	return true;
}

void node_net_drop_unheld(struct node *n)
{
	if (log_base_number(n->log))
		log_drop_waiting(n->log, is_held_by_no_peer, n->spread);
}

enum err node_net_on_down(struct node *n, struct event *ev)
{
	const struct peer *p = spread_find(n->spread, ev->peer);

	if (stand_in_has_session(&n->net->stand_in, ev->peer))
		stand_in_end(&n->net->stand_in);
	if (p && !p->joining && ev->has_hung_up)
		reads_note_hang_up(n->reads, &p->device, n->now);
	fetch_down(n->fetch, ev->peer);
	node_keep_resume(n);
	spread_down(n->spread, ev->peer);
	reads_peer_gone(n->reads, &n->step);
	n->net->waiting_due |= log_waiting(n->log) > 0; /* for drop_orphans() */
	return ERR_OK;
}

bool node_net_is_outsider(struct node *n, uint64_t session)
{
	const struct peer *p = spread_find(n->spread, session);

	return !p || p->joining;
}

/* The peer of an event that only a member may send. */
static struct peer *member_of(struct node *n, const struct event *ev)
{
	struct peer *p = spread_find(n->spread, ev->peer);

	return p && !p->joining && !p->we_join ? p : NULL;
}

/* Handle a member's vector, and keep it as the base of its next delta. */
static enum err take_vector(struct node *n, struct peer *p, const struct vector_delta_base *take)
{
	const struct vector_delta_base *theirs = &p->received;
	const bool roster_changed =
		memcmp(&theirs->roster, &take->roster, sizeof(take->roster)) != 0;

	node_dates_set_refuser(n, NULL);
	vector_delta_base_fini(&p->received);
	p->received = *take;
	log_ended_bind(n->log, theirs->vector);
	outbox_stir(n->outbox);
	enum err e = node_accept_told(n, vector_get(theirs->vector, log_current(n->log)));
	if (!e)
		e = spread_compare_heads(n->spread, &n->step, p);
	if (e)
		return e;
	if (!p->greeted || roster_changed)
		stable_stir(n->stable, &n->step, true);
	if (!p->greeted && outbox_count(n->outbox)) {
		node_publish_hurry(n);
		spread_delay_contacts(n->spread, p);
	}
	e = spread_vector(n->spread, &n->step, p, vector_ref(theirs->vector), &theirs->roster);
	return e ? e : roster_sync_on_digest(&n->net->roster_sync, &n->step, p, &theirs->roster);
}

/* Return true if an inviter has admitted this former member, but a concurrent record removes one of
 * the two devices. */
static bool is_rejoin_void(struct node *n, const struct peer *p)
{
	return p && p->we_join && node_roster_admits(n) &&
	       (core_own_role(n) == ROLE_NONE || is_former_member(n, &p->device));
}

/* The inviter lacks the record that removes this device, or one of its ancestors, and may have no
 * other source.  Until it has them, it counts this device as a member and no invitation works. */
static enum err give_up_rejoin(struct node *n, struct peer *inviter)
{
	const char *why = is_former_member(n, &inviter->device)
				  ? "the inviting computer is no longer a member"
				  : "this computer was removed again while it was joining";
	struct action *a = step_act(&n->step, ACT_REFUSED);

	if (!a)
		return fail(ERR_NOMEM);
	a->refused.code = REFUSE_REVOKED;
	memcpy(a->refused.text, why, strlen(why) + 1);
	const enum err e = roster_role(n->roster, &inviter->device) == ROLE_NONE
				   ? ERR_OK
				   : roster_sync_send_all(&n->net->roster_sync, &n->step, inviter);

	return e ? e : node_net_part_with(n, inviter, ERR_REFUSED);
}

enum err node_net_on_vector(struct node *n, struct event *ev)
{
	struct peer *p = member_of(n, ev), *sender = spread_find(n->spread, ev->peer);
	struct vector_delta_base theirs;

	if (is_rejoin_void(n, sender)) { /* the inviter's vector follows its last record */
		vector_unref(ev->vector.take_applied);
		return give_up_rejoin(n, sender);
	}
	enum err e = p ? vector_delta_base_of_message(ev->vector.take_applied, ev->vector.heads,
						      &ev->vector.roster, &theirs)
		       : fail(ERR_MALFORMED);

	vector_unref(ev->vector.take_applied);
	return e ? e : take_vector(n, p, &theirs);
}

static enum err on_delta(struct node *n, struct peer *p, const struct gossip *delta)
{
	struct vector_delta_base theirs;

	if (!p->received
		     .vector) /* a full disk refused the greeting; the session is renewed later */
		return ERR_OK;
	const enum err e = vector_delta_apply(&p->received, delta, &theirs);

	return e ? e : take_vector(n, p, &theirs);
}

static enum err on_contacts(struct node *n, struct peer *p, const struct gossip *contacts)
{
	if (contacts->flags & GOSSIP_CONTACTS_GONE)
		stable_contacts_lost(n->stable, &n->step, p);
	if (relay_on_contacts(n->relay, p, contacts))
		node_keep_met(n);
	return spread_on_contacts(n->spread, &n->step, p, contacts);
}

enum err node_net_on_gossip(struct node *n, struct event *ev)
{
	const struct wire_message *m = ev->gossip;
	struct peer *p = member_of(n, ev);

	if (!p)
		return fail(ERR_MALFORMED);
	switch (m->type) {
	case WIRE_DELTA:
		return on_delta(n, p, &m->gossip);
	case WIRE_PULL:
		spread_on_pull(n->spread, p);
		return ERR_OK;
	case WIRE_CONTACTS:
		return on_contacts(n, p, &m->gossip);
	default:
		return stable_on_index(n->stable, &n->step, p, &m->gossip);
	}
}

uint64_t node_net_own_bundles_claimed(const struct node *n, const struct event *ev)
{
	if (ev->kind == EV_VECTOR)
		return vector_get(log_ended_bind(n->log, ev->vector.take_applied),
				  log_current(n->log));
	if (ev->kind != EV_GOSSIP || ev->gossip->type != WIRE_DELTA)
		return 0;
	const struct peer *p = spread_find(n->spread, ev->peer);

	return p ? vector_delta_peek(&p->received, &ev->gossip->gossip, log_current(n->log)) : 0;
}

static bool is_orphan(void *spread, const struct bundle *b)
{
	return b->session != NODE_IMPORT_PEER && !spread_find(spread, b->session);
}

/* Drop the waiting bundles whose session has ended, unless a later step, a rebuild or the end of a
 * rate limit may still apply them.  The sender may have had the only copy of their causes or roster
 * records.  They were not acknowledged, so a member that has them sends them again. */
static void drop_orphans(struct node *n)
{
	if (!n->net->waiting_due && !log_stray(n->log) && brake_deadline(n->brake) == UINT64_MAX)
		log_drop_waiting(n->log, is_orphan, n->spread);
}

/* What is ready, but no more in one step than its journal entry may hold, or programs wait for. */
enum err node_net_apply_waiting(struct node *n)
{
	const struct log_judge judge = {n, node_judge};
	struct where doubted;
	bool more = true;
	enum err e = ERR_OK;

	const uint64_t until = log_records(n->log) + BUNDLE_RECORDS_STEP / 2;
	const uint64_t work = view_work(n->view) + BRAKE_WORK_FREE / 2;
	n->net->waiting_due = false;
	while (more && !e && !n->net->waiting_due) {
		e = log_ready(n->log, &n->step, &judge, &more);
		n->net->waiting_due =
			more && (n->step.acts->journal.len > NODE_APPLY_BYTES_MAX ||
				 log_records(n->log) >= until || view_work(n->view) >= work);
		if (more)
			spread_owe(n->spread);
	}
	drop_orphans(n);
	if (!e && log_doubt(n->log, &doubted))
		e = spread_again(n->spread, &n->step, NULL, doubted);
	return e;
}

/* Or need not be: a helper keeps what it cannot read. */
static bool readable(struct node *n, const struct bundle *b)
{
	if (b->plain || mirror_is_helper(&n->mirror))
		return true;
	if (!n->net->shut_told)
		step_report(&n->step, true,
			    "cannot read new changes: this computer lacks their key. It receives "
			    "the key when it connects to an admin");
	n->net->shut_told = true;
	return false;
}

enum err node_net_on_bundle(struct node *n, struct event *ev)
{
	const struct log_judge judge = {n, node_judge};
	struct peer *p = member_of(n, ev);
	struct bundle *b = ev->bundle.take;
	struct where in = {b->head.inc, b->head.seq};
	struct device_id author = b->head.device;
	enum log_verdict verdict = LOG_KNOWN;

	if ((!p && ev->peer != NODE_IMPORT_PEER) ||
	    memcmp(&b->head.folder, &n->config.folder, sizeof(b->head.folder)) != 0) {
		bundle_free(b);
		return fail(ERR_MALFORMED);
	}
	const bool is_paused = p && !log_base_exchanges(n->log, p->received.vector);
	enum err e = p && !is_paused ? spread_came(n->spread, p, in) : ERR_OK;
	if (!e && in.inc == log_current(n->log)) /* also from one whose vector does not say so */
		e = node_accept_told(n, in.seq);
	if (e || is_paused ||
	    !readable(n, b)) { /* it is sent again; by then an admin may have given the key */
		bundle_free(b);
		return e;
	}
	b->session = ev->peer;
	e = log_take(n->log, &n->step, &judge, b, &verdict);
	bool doubted = log_doubt(n->log, &in);
	if (doubted) {
		enum err e2 = spread_again(n->spread, &n->step, p, in);
		e = e2 ? e2 : e;
	}
	if (e == ERR_REFUSED) {
		step_report(&n->step, true, "ignored changes from %s, which may not write",
			    name_of(n, &author));
		return ERR_OK; /* who passes it on need not know */
	}
	if ((e == ERR_FORGED || e == ERR_MALFORMED) &&
	    (doubted || !p || !device_equal(&author, &p->device))) {
		step_report(&n->step, true,
			    "ignored changes from %s that do not fit their author's history",
			    name_of(n, &author));
		return ERR_OK; /* its author signed it; who passes it on may not know better, nor
				  may an author who was put back, and whose log has forked */
	}
	if (log_refuses(n->log))
		step_alert(
			&n->step,
			"the store of %s was copied or restored too often, so its changes are "
			"held back. To decide, run: peerfs accept DEVICE, or peerfs reject DEVICE",
			name_of(n, &author));
	if (!e && verdict != LOG_KNOWN)
		e = node_net_apply_waiting(n);
	if (verdict != LOG_APPLIED || log_unapplied(n->log) || log_stray(n->log))
		node_accept_look(n);
	if (verdict != LOG_KNOWN)
		spread_owe(n->spread);
	else if (p) /* a duplicate is news to nobody but its sender */
		p->owes = true;
	return e;
}

enum err node_net_on_refuse(struct node *n, struct event *ev)
{
	struct peer *p = spread_find(n->spread, ev->peer);
	struct bytes text = ev->refuse.text;

	if (!p)
		return fail(ERR_MALFORMED);
	if (stand_in_has_session(&n->net->stand_in, p->session)) {
		const char *why = stand_in_refusal_text(ev->refuse.code);

		stand_in_end(&n->net->stand_in);
		if (!why)
			return ERR_OK;
		text = bytes_text(why);
	} else if (!p->we_join) {
		if (ev->refuse.code == REFUSE_ENDED && !p->joining)
			node_dates_set_refuser(n, &p->device);
		return ERR_OK;
	}
	struct action *a = step_act(&n->step, ACT_REFUSED);

	if (!a)
		return ERR_OK;
	a->refused.code = ev->refuse.code;
	memcpy(a->refused.text, text.at, MIN(text.len, sizeof(a->refused.text) - 1));
	return ERR_OK;
}

/* ---- the network's events ---- */

enum err node_net_on_names(struct node *n, struct event *ev)
{
	struct peer *p = member_of(n, ev);

	if (p)
		return node_pieces_named(n, p, ev);
	if (ev->kind == EV_NO || ev->kind == EV_CANCEL || ev->kind == EV_BLOCK_STATE)
		return ERR_OK;
	return fail(ERR_MALFORMED);
}

enum err node_net_on_heads(struct node *n, struct event *ev)
{
	return roster_sync_on_heads(&n->net->roster_sync, &n->step, ev->peer, ev->message.bytes);
}

bool node_lacks_key(const struct node *n)
{
	return n->net->shut_told;
}

void node_net_wake(struct node *n)
{
	n->net->waiting_due = true;
}

bool node_net_has_backlog(const struct node *n)
{
	return n->net->waiting_due;
}

/* ---- hooks ---- */

static bool init(struct node *n)
{
	n->net->roster_sync = (struct roster_sync){.roster = n->roster, .spread = n->spread};
	return true;
}

static void fini(struct node *n)
{
	stand_in_end(&n->net->stand_in);
}

/* STORED(0.5.0): an older release has accepted the void grants that are left at a start.  A record
 * that follows them tells that to every admin: see roster_void.c. */
static enum err start(struct node *n)
{
	auto_wr body = {0}, record = {0};
	bool any = false;

	if (n->config.reader || n->config.is_read_only || !roster_undo_is_due(n->roster))
		return ERR_OK;
	people_record_encode(&body, &(struct people_record){.action = PEOPLE_SUPPORT});
	if (body.bad)
		return fail(ERR_NOMEM);
	const struct member_record m = {
		.kind = MEMBER_PEOPLE, .subject = n->config.device.pub, .unknown = wr_view(&body)};
	const enum err e = roster_write(n->roster, &m, n->step.wall_ms, &record);

	return e ? e : take_record(n, wr_view(&record), &any);
}

static enum err replay_roster(struct node *n, struct bytes body)
{
	bool fresh;
	const enum err e = roster_add(n->roster, body, &fresh);

	node_refresh_keys(n);
	return e;
}

static enum err replay(struct node *n, const struct compact_entry *entry)
{
	return entry->kind == J_ROSTER ? replay_roster(n, entry->body)
				       : admit_replay(&n->step, entry->body);
}

static enum err follow_dates(struct node *n)
{
	if (!node_dates_has_changed(n))
		return ERR_OK;
	node_dial_all(n);
	return part_with_ended(n);
}

static enum err send_roster(struct node *n, const struct event *ev)
{
	const enum err e = follow_dates(n);

	(void)ev;
	return e ? e : roster_sync_pump(&n->net->roster_sync, &n->step);
}

static enum err send_bundles(struct node *n, const struct event *ev)
{
	(void)ev;
	return spread_pump(n->spread, &n->step);
}

static uint64_t deadline(const struct node *n)
{
	if (n->net->waiting_due || n->net->keys_due)
		return 0;
	const uint64_t brake = brake_deadline(n->brake), spread = spread_deadline(n->spread);
	const uint64_t roster = roster_sync_deadline(&n->net->roster_sync);

	return MIN(brake, MIN(spread, roster));
}

static size_t tick_room(const struct node *n)
{
	return n->net->keys_due ? NODE_KEYS_IN_TICK * NODE_KEY_BYTES : 0;
}

/* Apply bundles that waited for the roster or a later step.  They may endorse quarantined ones.
 * They may also remove an open file, which the rest of the tick must know before it acknowledges
 * them. */
static enum err apply_late(struct node *n)
{
	enum err e = node_net_apply_waiting(n);

	node_accept_look(n);
	return e ? e : content_removed(n->content, &n->step);
}

static enum err tick(struct node *n)
{
	n->net->waiting_due |= brake_tick(n->brake, n->now);
	if (!n->may_journal)
		return ERR_OK;
	spread_tick(n->spread, &n->step);
	const enum err e = n->net->waiting_due ? apply_late(n) : ERR_OK;

	return e || !n->net->keys_due ? e : node_net_give_keys(n);
}

static void check(struct node *n)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		assert(p->joining || p->we_join || !is_former_member(n, &p->device) ||
		       is_owners_source(n, p)); /* I1 */
		assert(!p->is_unverified || (p->joining && !p->we_join)); /* I2 */
		assert(!outlasts_access(n, p)); /* I4 */
	}
}

const struct part node_net_part = {
	PART_STATE(net),      .init = init,
	.fini = fini,         .entries = {J_ROSTER, J_TOKEN},
	.replay = replay,     .end_step = send_bundles,
	.deadline = deadline, .room = tick_room,
	.tick = tick,         .full_tick = tick,
	.check = check,       .start = start,
};

const struct part node_net_roster_part = {
	.end_step = send_roster,
};
