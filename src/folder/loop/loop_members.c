// SPDX-License-Identifier: MIT
/*
 * loop_members.c - this device's name, its removal, duplicate keys, and last-seen times
 *
 * These are facts for "peerfs status".  They come from sessions and are kept in each folder's
 * presence.  None of them changes which changes are accepted.
 */
#include "folder/loop/loop_members.h"
#include "base/cleanup.h"
#include "folder/loop/loop_impl.h"
#include "folder/loop/presence.h"
#include "os/clock.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/peers/node_people.h"

#define SEEN_EVERY_USEC (UINT64_C(600) * 1000 * 1000)

static_assert(DUPLICATES_HOLD_USEC / 1000 > LINK_RETRY_MAX_MS + LINK_HALF_OPEN_MS,
	      "the alarm lasts until the other machine dials again");
static_assert(DUPLICATES_TEXT <= WIRE_TEXT_MAX, "the addresses fit in a warning");

void loop_send(struct loop *l, uint64_t session, struct wr *w)
{
	if (w->bad)
		wr_fini(w);
	else
		(void)!link_send(l->link, session, LINK_CONTROL, w->at, w->len);
	*w = (struct wr){0};
}

/* ---- this device's name ---- */

void loop_rename(struct loop *l, const char *name)
{
	struct folder *f;

	loop_lock(l);
	(void)snprintf(l->device_name, sizeof(l->device_name), "%s", name);
	loop_unlock(l);
	for (uint32_t i = 0; (f = loop_at(l, i)); i++) {
		loop_announce_name(l, f);
		loop_put(l, f);
	}
}

/* ---- removal ---- */

bool loop_dismiss(struct loop *l, struct folder *f, const struct link_up *up)
{
	struct wr notice = {0};

	if (up->joining)
		return false;
	host_lock(f->host);
	const enum err e = node_removal_notice(host_node(f->host), &up->who, &notice);

	host_unlock(f->host);
	if (e == ERR_NOENT)
		return false;
	report(REPORT_DEBUG, "%s: told %s that it is no longer a member", f->name, up->addr);
	if (!e)
		loop_send(l, up->session, &notice);
	wr_fini(&notice);
	link_close(l->link, up->session, ERR_REFUSED);
	return true;
}

bool loop_access_has_ended(const struct folder *f, const struct device_id *d)
{
	host_lock(f->host);
	const bool has_ended = node_dates_has_ended(host_node(f->host), d);

	host_unlock(f->host);
	return has_ended;
}

static enum removal verify_removal(struct folder *f, struct bytes notice)
{
	host_lock(f->host);
	const enum removal removal = node_own_removal(host_node(f->host), notice);

	host_unlock(f->host);
	return removal;
}

/* The notice is verified each time, so it stops counting when the roster overtakes it. */
enum removal loop_own_removal(struct loop *l, struct folder *f)
{
	struct wr notice = {0};

	loop_lock(l);
	wr_bytes(&notice, presence_notice(f->presence));
	loop_unlock(l);
	const enum removal removal = verify_removal(f, wr_view(&notice));

	wr_fini(&notice);
	return removal;
}

static struct removal_origin verify_origin(const struct folder *f, struct bytes notice)
{
	host_lock(f->host);
	const struct removal_origin origin =
		roster_removal_origin(node_people_roster(host_node(f->host)), notice);

	host_unlock(f->host);
	return origin;
}

struct removal_origin loop_members_removal_origin(struct loop *l, const struct folder *f)
{
	auto_wr notice = {0};

	loop_lock(l);
	wr_bytes(&notice, presence_notice(f->presence));
	loop_unlock(l);
	return verify_origin(f, wr_view(&notice));
}

static void keep_notice(struct loop *l, struct folder *f, struct bytes notice)
{
	loop_lock(l);
	presence_set_notice(f->presence, notice);
	loop_unlock(l);
	if (!files_is_draining(host_files(f->host)))
		presence_save_notice(f->presence);
}

/* Keep the notice of a member that obeys a removal which is not valid here. */
static void take_refusal(struct loop *l, struct folder *f, struct bytes notice)
{
	if (loop_members_removal_origin(l, f).refused_by[0])
		return;
	const struct removal_origin origin = verify_origin(f, notice);

	if (!origin.refused_by[0])
		return;
	keep_notice(l, f, notice);
	report(REPORT_WARN,
	       "%s: %s refuses this computer, because %s has removed it. For what to do, run: "
	       "peerfs status",
	       f->name, origin.refused_by, origin.author);
}

static void take_removal_notice(struct loop *l, struct folder *f, struct bytes notice)
{
	const enum removal known = loop_own_removal(l, f);
	const enum removal told = known == REMOVAL_REVOKED ? known : verify_removal(f, notice);

	if (told == REMOVAL_NONE && known == REMOVAL_NONE)
		take_refusal(l, f, notice);
	if (told == REMOVAL_NONE || told == known)
		return;
	keep_notice(l, f, notice);
	report(REPORT_WARN,
	       "%s: this computer was %s, so it no longer sends or receives changes. For what to "
	       "do, run: peerfs status",
	       f->name, told == REMOVAL_REVOKED ? "revoked" : "retired");
}

/* ---- duplicate keys ---- */

static void store_duplicates(struct loop *l, struct folder *f, const struct device_id *d,
			     const struct duplicates *state)
{
	loop_lock(l);
	presence_set_duplicates(f->presence, d, state);
	loop_unlock(l);
}

static void report_duplicate(const struct folder *f, const struct device_id *d, const char *whose,
			     const char *addresses)
{
	char id[2 * 4 + 1];

	ids_hex((struct bytes){d->b, 4}, id);
	report(REPORT_WARN,
	       "%s: the key of %s (%s) runs on two machines (%s), which keep disconnecting each "
	       "other. For what to do, run: peerfs status",
	       f->name, whose, id, addresses);
}

void loop_note_instance(struct loop *l, const struct session *s, uint32_t instance)
{
	const uint64_t now = clock_usec();
	struct duplicates state = presence_duplicates(s->folder->presence, &s->who);
	const bool was_raised = duplicates_is_raised(&state, now);
	const bool found = duplicates_note(&state, instance, s->shown.addr, now);
	struct wr warning = {0};

	store_duplicates(l, s->folder, &s->who, &state);
	if (!found)
		return;
	if (!was_raised)
		report_duplicate(s->folder, &s->who, "a member", state.addresses);
	wire_encode(&warning, &(struct wire_message){
				      .type = WIRE_REFUSE,
				      .refuse = {REFUSE_DUPLICATE, bytes_text(state.addresses)}});
	loop_send(l, s->id, &warning);
}

static void take_duplicate_warning(struct loop *l, struct folder *f, struct bytes text)
{
	const struct device_id *self = &l->c.device->pub;
	const uint64_t now = clock_usec();
	struct duplicates state = presence_duplicates(f->presence, self);
	char addresses[DUPLICATES_TEXT] = "";

	if (text.len < sizeof(addresses) && member_addresses_ok(text))
		memcpy(addresses, text.at, text.len);
	if (!duplicates_is_raised(&state, now))
		report_duplicate(f, self, "this computer", addresses);
	duplicates_raise(&state, addresses, now);
	store_duplicates(l, f, self, &state);
}

bool loop_is_duplicate(struct loop *l, const struct folder *f, const struct device_id *d,
		       char addresses[DUPLICATES_TEXT])
{
	loop_lock(l);
	const struct duplicates state = presence_duplicates(f->presence, d);

	loop_unlock(l);
	memcpy(addresses, state.addresses, sizeof(state.addresses));
	return duplicates_is_raised(&state, clock_usec());
}

bool loop_shares_key(struct loop *l, const struct folder *f)
{
	loop_lock(l);
	const struct duplicates state = presence_duplicates(f->presence, &l->c.device->pub);

	loop_unlock(l);
	return duplicates_was_raised(&state);
}

void loop_take_notice(struct loop *l, const struct session *s, struct bytes message)
{
	struct wire_message m;

	if (roster_is_removal_notice(message))
		take_removal_notice(l, s->folder, message);
	else if (message.at[0] == WIRE_REFUSE && !wire_decode(message, &m) &&
		 m.refuse.code == REFUSE_DUPLICATE)
		take_duplicate_warning(l, s->folder, m.refuse.text);
}

/* ---- last seen ---- */

/* A session does not show that its peer was there while this machine was suspended. */
static void set_seen(struct loop *l, const struct session *s, int64_t ago_ms)
{
	const uint64_t slept = clock_slept_usec();
	const int64_t now = clock_wall_ms();
	const int64_t seen = now - ago_ms - (int64_t)((slept - MIN(slept, s->slept)) / 1000);

	loop_lock(l);
	const int64_t before = presence_last_seen(s->folder->presence, &s->who);

	presence_set_last_seen(s->folder->presence, &s->who, MAX(seen, MIN(before, now)));
	loop_unlock(l);
}

static void save_seen(struct folder *f)
{
	if (host_store_state(f->host, &(bool){false}) == STORE_WORKS)
		presence_save_last_seen(f->presence);
}

void loop_note_seen(struct loop *l, const struct session *s, int64_t ago_ms)
{
	set_seen(l, s, ago_ms);
	loop_lock(l);
	const bool is_closing = s->folder->leaving;

	loop_unlock(l);
	if (is_closing || clock_usec() < s->folder->seen.awake_usec)
		save_seen(s->folder);
}

void loop_refresh_seen(struct loop *l, struct folder *f)
{
	const uint64_t now = clock_usec(), journal_end = files_journal_end(host_files(f->host));

	if (journal_end == f->seen.journal_end)
		return;
	f->seen.journal_end = journal_end;
	f->seen.awake_usec = now + SEEN_EVERY_USEC;
	if (now < f->seen.due_usec)
		return;
	f->seen.due_usec = now + SEEN_EVERY_USEC;
	for (uint32_t i = 0; i < l->session_count; i++)
		if (l->sessions[i].folder == f && l->sessions[i].member)
			set_seen(l, &l->sessions[i], 0);
	save_seen(f);
}

int64_t loop_last_seen(struct loop *l, const struct folder *f, const struct device_id *d)
{
	loop_lock(l);
	const int64_t ms = presence_last_seen(f->presence, d);

	loop_unlock(l);
	return ms;
}
