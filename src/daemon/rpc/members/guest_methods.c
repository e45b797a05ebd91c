// SPDX-License-Identifier: MIT
/* guest_methods.c - the methods of peerfs-control(5) that read and change the records of shares */
#include "daemon/rpc/members/guest_methods.h"
#include "base/cleanup.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/guest_report.h"
#include "daemon/rpc/members/dependents.h"
#include "daemon/rpc/members/guest_access.h"
#include "daemon/rpc/members/guest_record.h"
#include "daemon/rpc/person_view.h"
#include "daemon/rpc/tell.h"
#include "person/team.h"
#include "replica/guests.h"
#include "replica/members/access_date.h"

static enum exits on_guests(struct asked *a)
{
	a->result = json_pack("{s:o}", "guests",
			      a->folder ? guest_list_at(a->d, a->folder, a->rest, true)
					: guest_list_all(a->d));
	return EXIT_DONE;
}

/* Set one key of a share, or remove it if value.at is NULL. */
static enum err put(struct host *h, const struct guest_share *share, enum guest_key key,
		    struct bytes value)
{
	char name[GUESTS_KEY_MAX];

	guests_key(&share->folder, key, name);
	return guest_record_put(h, name, value);
}

static enum err put_terms(struct host *h, const struct guest_share *share)
{
	auto_wr value = {};

	guests_encode(share, &value);
	return value.bad ? fail(ERR_NOMEM) : put(h, share, GUEST_KEY_TERMS, wr_view(&value));
}

static enum err put_until(struct host *h, const struct guest_share *share)
{
	auto_wr value = {};

	wr_u64(&value, (uint64_t)share->until_ms);
	return value.bad ? fail(ERR_NOMEM) : put(h, share, GUEST_KEY_UNTIL, wr_view(&value));
}

/* The terms go first, so that an interruption never leaves a share without its revocation. */
static enum err remove_share(struct host *h, const struct guest_share *share)
{
	char report[GUESTS_KEY_MAX];

	for (enum guest_key key = GUEST_KEY_TERMS; key < GUEST_KEYS; key++) {
		const enum err e = put(h, share, key, (struct bytes){});

		if (e)
			return e;
	}
	guest_report_key(&share->folder, report);
	enum err e = guest_record_put(h, report, (struct bytes){});

	if (!e)
		e = guest_record_remove_hashed(h, share, GUESTS_RELEASE_PREFIX);
	return e ? e : guest_record_remove_hashed(h, share, GUESTS_RULES_PREFIX);
}

static bool is_admin(const struct asked *a)
{
	host_lock(a->folder->host);
	const enum role role = node_role(host_node(a->folder->host), &a->d->device.pub);

	host_unlock(a->folder->host);
	return role == ROLE_ADMIN;
}

static enum exits refuse(struct asked *a)
{
	return folders_failed(&a->say, EXIT_REFUSED,
			      "cannot change the guests of \"%s\": only an admin may do that. To "
			      "see who is one, run: peerfs devices",
			      a->folder->name);
}

/* Apply the optional parameters "guest", "role" and "until_ms" to a share. */
static enum exits read_terms(struct asked *a, struct guest_share *share)
{
	const char *guest = method_text(a, "guest"), *role_name = method_text(a, "role");
	enum role role = share->is_reader ? ROLE_READER : ROLE_WRITER;

	if (guest && !member_name_ok(bytes_text(guest)))
		return method_lacks(a, "guest");
	if (role_name &&
	    (!role_parse(role_name, &role) || role < ROLE_READER || role > ROLE_WRITER))
		return method_lacks(a, "role");
	if (guest)
		(void)snprintf(share->guest, sizeof(share->guest), "%s", guest);
	share->is_reader = role == ROLE_READER;
	if (!json_object_get(a->parameters, "until_ms"))
		return EXIT_DONE;
	share->until_ms = method_integer(a, "until_ms");
	if (share->until_ms < 0)
		return method_lacks(a, "until_ms");
	const struct access_facts access = {role, share->until_ms, host_wall_ms(a->folder->host)};

	if (access_date_check(access) == ACCESS_DATE_OK)
		return EXIT_DONE;
	return folders_failed(&a->say, EXIT_USAGE,
			      "cannot set that date in \"%s\": it has passed, by the members' "
			      "clocks. Give a later one.",
			      a->folder->name);
}

static enum exits find_guest_folder(struct asked *a, struct guest_share *share)
{
	const char *name = method_text(a, "guest_folder");

	if (!name || !member_name_ok(bytes_text(name)) || strcmp(name, a->folder->name) == 0)
		return method_lacks(a, "guest_folder");
	struct folder *f = loop_get(a->d->loop, name);

	if (!f)
		return folders_none(a->d, name, &a->say);
	share->folder = f->id;
	loop_put(a->d->loop, f);
	(void)snprintf(share->folder_name, sizeof(share->folder_name), "%s", name);
	return EXIT_DONE;
}

static enum err write_note(struct folder *f, struct hash value)
{
	const struct people_record note = {
		.action = PEOPLE_TEAM, .stage = PEOPLE_STAGE_OFFERED, .id = value};

	return host_step(f->host, &(struct event){.kind = EV_INVITE, .invite.record = &note});
}

static enum err write_notes(struct folder *his, const struct membership *original)
{
	for (size_t k = 0; k < original->removals_count; k++) {
		const struct membership_removal *r = &original->removals[k];
		const enum err e =
			r->is_in_force ? write_note(his, team_receipt(&his->id, r)) : ERR_OK;

		if (e)
			return e;
	}
	const enum err e = write_note(his, membership_guest_link(&his->id, &original->id));

	return e ? e : host_fsync(his->host);
}

/* Record in the guest's folder whose later revocations it follows (R29 in src/person). */
static enum err name_original(struct asked *a, const struct guest_share *share)
{
	auto_view view = person_view_take(a->d);

	if (!view)
		return fail(ERR_NOMEM);
	const struct membership *original = person_view_folder(view, a->folder->name);
	struct folder *his = original ? loop_get(a->d->loop, share->folder_name) : nullptr;

	if (!his) /* One of the two has closed just now. */
		return fail(ERR_NOENT);
	const enum err e = write_notes(his, original);

	loop_put(a->d->loop, his);
	return e;
}

static enum exits on_guest_add(struct asked *a)
{
	struct guest_share share = {.computer = a->d->device.pub};
	struct host *h = a->folder->host;
	struct shown dir;

	if (!is_admin(a))
		return refuse(a);
	enum exits x = find_guest_folder(a, &share);

	if (!x)
		x = read_terms(a, &share);
	if (x)
		return x;
	host_lock(h);
	enum err e = tell_walk(node_view(host_node(h)), a->rest, &dir);

	host_unlock(h);
	if (e || dir.type != TYPE_DIR)
		return folders_failed(&a->say, EXIT_USAGE,
				      "cannot share %s: it is no synchronized directory. To see "
				      "why, run: peerfs why PATH",
				      a->path);
	share.dir = dir.id;
	e = name_original(a, &share);
	if (!e && share.until_ms)
		e = put_until(h, &share);
	return guest_record_conclude(a, e ? e : put_terms(h, &share));
}

static enum err put_changes(struct asked *a, const struct guest_share *share)
{
	struct host *h = a->folder->host;

	if (field_flag(a->parameters, "remove")) {
		const enum err e = remove_share(h, share);

		/* R31 in src/person.  Without the note, a keeper only keeps a copy too many. */
		if (!e && field_flag(a->parameters, "drained"))
			(void)!write_note(a->folder, team_guest_end(&share->folder));
		return e;
	}
	const char *release = method_path(a, "release");

	if (release)
		return release[0] ? guest_record_put_hashed(h, share, GUESTS_RELEASE_PREFIX,
							    bytes_text(release), "")
				  : ERR_INVAL;
	if (field_flag(a->parameters, "revoked"))
		return put(h, share, GUEST_KEY_REVOKED, bytes_text("1"));
	if (field_flag(a->parameters, "retiring"))
		return put(h, share, GUEST_KEY_RETIRING,
			   bytes_text(field_flag(a->parameters, "gives_up_unsent")
					      ? GUESTS_GIVE_UP_UNSENT
					      : "1"));
	if (json_is_false(json_object_get(a->parameters, "retiring")))
		return put(h, share, GUEST_KEY_RETIRING, (struct bytes){});
	if (json_object_get(a->parameters, "until_ms"))
		return put_until(h, share);
	return put_terms(h, share);
}

/* Return true if a share is lost, and this computer has its guest's folder. */
static bool keeps_lost_share(const struct asked *a, const struct guest_share *share)
{
	struct host *h = a->folder->host;
	bool is_here = false;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); loop_put(a->d->loop, f), i++)
		is_here |= memcmp(&f->id, &share->folder, sizeof(f->id)) == 0;
	host_lock(h);
	const enum role role = node_role(host_node(h), &share->computer);

	host_unlock(h);
	return is_here && guests_judge(share, role, host_wall_ms(h)) == GUEST_LOST;
}

static bool may_change(const struct asked *a, const struct guest_share *share)
{
	if (is_admin(a))
		return true;
	if (!field_flag(a->parameters, "remove"))
		return false;
	if (device_equal(&share->computer, &a->d->device.pub)) /* It ends its own exchange. */
		return true;
	return keeps_lost_share(a, share); /* Only a keeper can end the guest's access then. */
}

static enum exits on_guest_set(struct asked *a)
{
	struct guest_share share = {};
	enum exits x = guest_record_find(a, &share);

	if (x)
		return x;
	if (!may_change(a, &share))
		return refuse(a);
	x = read_terms(a, &share);
	return x ? x : guest_record_conclude(a, put_changes(a, &share));
}

static enum exits on_guest_apply(struct asked *a)
{
	auto_view view = person_view_take(a->d);

	if (!view)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	const bool is_revoked =
		guest_access_is_revoked(a->d, view->mine, person_view_folder(view, a->name));
	const enum exits x = is_revoked ? dependents_follow(a->d, a->name, &a->say) : EXIT_DONE;

	return x ? x : guest_access_apply(a->d, a->name, &a->say);
}

const struct method guest_methods[] = {
	{"guests", BY_PATH | OR_ALL | AT_ONCE, on_guests, KEEPS_DATA},
	{"guest_add", BY_PATH | AT_ONCE, on_guest_add, KEEPS_DATA},
	{"guest_set", BY_NAME | AT_ONCE, on_guest_set, KEEPS_DATA},
	{"guest_apply", BY_NAME | AT_ONCE, on_guest_apply, KEEPS_DATA},
	{0},
};
