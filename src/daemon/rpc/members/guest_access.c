// SPDX-License-Identifier: MIT
/*
 * guest_access.c - see guest_access.h
 *
 * I1  One thread at a time changes a roster, from a view and a record that are newer than the
 *     previous change.
 */
#include "daemon/rpc/members/guest_access.h"
#include "base/cleanup.h"
#include "daemon/rpc/members/roster_edit.h"
#include "daemon/rpc/method.h"
#include "person/team.h"
#include "replica/guests.h"
#include "replica/members/roster_guest.h"
#include "replica/parts/peers/node_people.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* I1; before that of person_view.c */

struct own_share { /* a share that this computer has made, and has not lost */
	const struct mine *mine;
	const struct membership *folder, *original;
	struct guest_share record;
	int64_t now_ms;
};

static bool load_record(struct daemon *d, struct own_share *s)
{
	struct folder *original = roster_edit_open(d, s->original);
	auto_guests list = {};

	if (!original)
		return false;
	s->now_ms = host_wall_ms(original->host);
	host_lock(original->host);
	const enum err e = guests_load(host_node(original->host), &list);

	host_unlock(original->host);
	loop_put(d->loop, original);
	for (uint32_t k = 0; !e && k < list.count; k++) {
		s->record = list.at[k];
		if (memcmp(&s->record.folder, &s->folder->id, sizeof(s->folder->id)) == 0)
			return true;
	}
	return false;
}

/* Any writer can forge a record, so the guest's roster must say that this computer has made it. */
static bool find_share(struct daemon *d, const struct mine *mine, const struct membership *folder,
		       struct own_share *ret)
{
	if (!folder || folder->own_role == ROLE_NONE)
		return false;
	if (!device_equal(&folder->founder, &d->device.pub))
		return false;
	*ret = (struct own_share){mine, folder, .original = team_original_of(&mine->facts, folder)};
	if (!ret->original || ret->original->own_role < ROLE_WRITER) /* The share is lost. */
		return false;
	return load_record(d, ret);
}

bool guest_access_is_revoked(struct daemon *d, const struct mine *mine,
			     const struct membership *folder)
{
	struct own_share s;

	return find_share(d, mine, folder, &s) && s.record.is_revoked;
}

bool guest_access_is_guest(const struct mine *mine, const struct membership *original,
			   const struct membership_seat *seat)
{
	if (seat->role == ROLE_NONE || seat->role == ROLE_HELPER || seat->is_key)
		return false;
	if (mine_includes(mine, &seat->device))
		return false;
	/* A guest can join the original too, but only the inviter's computers are admins here. */
	return seat->role != ROLE_ADMIN || !membership_seat(original, &seat->device);
}

static struct guest_access find_due(const struct own_share *s, const struct membership_seat *seat)
{
	const struct guest_seat facts = {
		.access = {seat->role, seat->until_ms},
		.is_guest = guest_access_is_guest(s->mine, s->original, seat),
		.is_own_writer = mine_includes(s->mine, &seat->device) &&
				 membership_role(s->original, &seat->device) >= ROLE_WRITER};

	if (device_equal(&seat->device, &s->folder->founder))
		return facts.access;
	return guests_due_access(&s->record, &facts, s->now_ms);
}

static bool is_change_due(const struct own_share *s)
{
	for (size_t k = 0; k < s->folder->seats_count; k++) {
		const struct membership_seat *seat = &s->folder->seats[k];
		const struct guest_access due = find_due(s, seat);

		if (due.role != seat->role || due.until_ms != seat->until_ms)
			return true;
	}
	return false;
}

/* The role comes first, because an admin can have no date. */
static enum exits apply_to_seat(struct daemon *d, const struct own_share *s,
				const struct membership_seat *seat, struct folders_say *say)
{
	const struct guest_access due = find_due(s, seat);
	struct event role = {.kind = EV_ADMIT, .member = {MEMBER_ROLE, seat->device, due.role}};
	struct people_record date = {.action = PEOPLE_UNTIL, .until_ms = due.until_ms};
	const enum exits x =
		due.role == seat->role ? EXIT_DONE : roster_edit_step(d, s->folder, &role, say);

	if (x || due.until_ms == seat->until_ms)
		return x;
	memcpy(date.id.b, seat->device.b, sizeof(date.id.b));
	return roster_edit_write(d, s->folder, &date, say);
}

static enum exits apply_to_folder(struct daemon *d, const char *name, struct folders_say *say)
{
	auto_view view = person_view_take(d); /* I1 */
	enum exits failure = EXIT_DONE;
	struct own_share s;

	if (!view)
		return folders_failed(say, EXIT_FAILED, "out of memory");
	if (!find_share(d, view->mine, person_view_folder(view, name), &s))
		return EXIT_DONE;
	for (size_t k = 0; k < s.folder->seats_count; k++) {
		const enum exits x = apply_to_seat(d, &s, &s.folder->seats[k], say);

		failure = x ? x : failure;
	}
	return failure;
}

enum exits guest_access_apply(struct daemon *d, const char *name, struct folders_say *say)
{
	(void)pthread_mutex_lock(&mutex);
	const enum exits x = apply_to_folder(d, name, say);

	(void)pthread_mutex_unlock(&mutex);
	return x;
}

/* Keep a guest from accepting his own mass deletion. */
static enum exits mark_folder(struct daemon *d, const struct membership *folder,
			      struct folders_say *say)
{
	const struct people_record mark = {
		.action = PEOPLE_TEAM, .stage = PEOPLE_STAGE_OFFERED, .id = roster_guest_mark()};
	struct folder *f = roster_edit_open(d, folder);

	if (!f)
		return EXIT_DONE;
	host_lock(f->host);
	const bool is_marked = roster_guest_is_marked(node_people_roster(host_node(f->host)));

	host_unlock(f->host);
	loop_put(d->loop, f);
	return is_marked ? EXIT_DONE : roster_edit_write(d, folder, &mark, say);
}

void guest_access_review(struct daemon *d, const struct person_view *view)
{
	const struct mine_facts *facts = &view->mine->facts;

	for (size_t k = 0; k < facts->folders_count; k++) {
		const struct membership *folder = &facts->folders[k];
		struct folders_say say;
		struct own_share s;

		if (folder->own_role != ROLE_ADMIN || !find_share(d, view->mine, folder, &s))
			continue;
		enum exits x = mark_folder(d, folder, &say);

		if (!x && is_change_due(&s)) /* Each further view is expensive. */
			x = guest_access_apply(d, folder->name, &say);
		if (x && x != EXIT_REFUSED) /* This device was just demoted. */
			report(REPORT_WARN, "%s", say.text);
	}
}
