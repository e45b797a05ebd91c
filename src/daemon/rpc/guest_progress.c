// SPDX-License-Identifier: MIT
/* guest_progress.c - see guest_progress.h */
#include "daemon/rpc/guest_progress.h"
#include "base/cleanup.h"
#include "daemon/rpc/guest_delay.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/guest_report.h"
#include "daemon/rpc/tell.h"
#include "folder/loop/loop_offers.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/peers/node_people.h"

struct side { /* a folder, and the report that an exchange has written into it */
	struct folder *folder;
	const char *top; /* the shared directory in it */
	bool is_guests;
	struct device_id inviter;
	json_t *report; /* or NULL */
	int64_t reported_ms;
};
#define auto_side __attribute__((cleanup(release_side))) struct side

struct waiting { /* changes that have not crossed */
	uint64_t count;
	int64_t since_ms; /* when the oldest was made */
	int64_t due_ms; /* since when the exchange has been able to pass one on */
};

static void release_side(struct side *side)
{
	json_decref(side->report);
}

/* Load the report, and note its author as the inviter.  share is as in guest_report_key(). */
static void load_report(struct daemon *d, struct side *side, const struct folder_id *share)
{
	char key[GUESTS_KEY_MAX];
	struct root_attr stored = {};

	if (!side->folder || !tell_has_tree(d, side->folder))
		return;
	guest_report_key(share, key);
	host_lock(side->folder->host);
	side->report = guest_report_load(host_node(side->folder->host), key, &stored);
	host_unlock(side->folder->host);
	side->inviter = stored.author;
	side->reported_ms = stored.time_ms;
}

/* Add the changes that wait at a path of a side to *sum.  Returns false if that is unknown. */
static bool measure(const struct side *side, const char *path, struct waiting *sum)
{
	const struct guest_delay_query query = {side->folder, path,
						json_object_get(side->report, "position"),
						side->is_guests ? &side->inviter : nullptr};
	struct guest_delay delay;

	if (!path || !query.position || guest_delay_measure(&query, &delay))
		return false;
	if (!delay.count)
		return true;
	/* An exchange that has just reported, as at the end of a pause, is working. */
	const int64_t due_ms = MAX(delay.arrived_ms, side->reported_ms);

	sum->since_ms = sum->count ? MIN(sum->since_ms, delay.since_ms) : delay.since_ms;
	sum->due_ms = sum->count ? MIN(sum->due_ms, due_ms) : due_ms;
	sum->count += delay.count;
	return true;
}

/* Return when the oldest session with a device began, or 0 if there is none. */
static int64_t find_connected_ms(struct daemon *d, const struct device_id *device)
{
	int64_t began_ms = 0;
	auto_wr list = {};

	loop_offers_sessions(d->loop, &list);
	const struct loop_offers_session *sessions = (const void *)list.at;

	for (size_t k = 0; k < list.len / sizeof(*sessions); k++)
		if (device_equal(&sessions[k].device, device))
			began_ms = began_ms ? MIN(began_ms, sessions[k].began_ms)
					    : sessions[k].began_ms;
	return began_ms;
}

/* Set "computer_connected".  Returns since when that has been true, or 0 if that is unknown. */
static int64_t put_contact(struct daemon *d, struct folder *f, const struct device_id *inviter,
			   json_t *o)
{
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members)), found = {};

	host_lock(f->host);
	const uint32_t count = members ? node_members(host_node(f->host), members, MEMBERS_MAX) : 0;

	host_unlock(f->host);
	for (uint32_t k = 0; k < count; k++)
		if (device_equal(&members[k].device, inviter))
			found = members[k];
	free(members);
	field_set_flag(o, "computer_connected", found.self || found.connected || found.relayed);
	return find_connected_ms(d, found.relayed && !found.connected ? &found.through : inviter);
}

/* Add the report of a side, and the changes that wait on it and on another one, which may be NULL.
 * path is that of "why", or NULL.  connected_ms is the result of put_contact(). */
static void put_progress(json_t *o, const struct side *side, const struct side *other,
			 const char *path, int64_t connected_ms)
{
	struct waiting all = {}, at_path = {};
	json_t *report = json_copy(side->report);

	(void)json_object_del(report, "position");
	field_set(o, "report", report);
	if (!measure(side, side->top, &all))
		return;
	if (other && measure(other, other->top, &all))
		field_set_flag(o, "counts_guest", true);
	field_set_number(o, "waiting", all.count);
	if (all.count) {
		field_set_signed(o, "waiting_since_ms", all.since_ms);
		field_set_signed(o, "due_since_ms", MAX(all.due_ms, connected_ms));
	}
	if (measure(side, path, &at_path))
		field_set_number(o, "waiting_inside", at_path.count);
}

static bool is_report_of(const struct side *side, const struct device_id *inviter)
{
	return side->report && device_equal(&side->inviter, inviter);
}

static void complete_share(struct daemon *d, struct folder *f, json_t *share, const char *path)
{
	auto_free char *bytes = nullptr;
	auto_side ours = {f, .top = method_path_of(share, "path", &bytes)};
	struct device_id inviter;
	struct folder_id id;

	if (!ids_unhex(field_text(share, "id"), id.b, sizeof(id.b)) ||
	    !ids_unhex(field_text(share, "computer_id"), inviter.b, sizeof(inviter.b)))
		return;
	const int64_t connected_ms = put_contact(d, f, &inviter, share);

	load_report(d, &ours, &id);
	if (!is_report_of(&ours, &inviter))
		return;
	auto_side theirs = {loop_get(d->loop, field_text(share, "guest_folder")), .top = "",
			    .is_guests = true};

	load_report(d, &theirs, nullptr);
	put_progress(share, &ours, is_report_of(&theirs, &inviter) ? &theirs : nullptr,
		     json_object_get(share, "inside") ? path : nullptr, connected_ms);
	if (theirs.folder)
		loop_put(d->loop, theirs.folder);
}

/* Describe the share in which this device is a guest, or return NULL.  It needs the lock. */
static json_t *describe_own_share(struct daemon *d, struct node *n, const struct device_id *inviter)
{
	const enum role role = node_role(n, inviter);
	const struct people *people = node_people_get(n);
	const int64_t until_ms = node_dates_until(n, &d->device.pub);
	char name[MEMBER_NAME_MAX + 1];

	if (node_role(n, &d->device.pub) == ROLE_ADMIN) /* It is a computer of the inviting side. */
		return nullptr;
	if (role != ROLE_ADMIN && role != ROLE_NONE) /* Only an admin invites. */
		return nullptr;
	const struct people_label label =
		people ? roster_people_label_of(people, inviter) : (struct people_label){};
	json_t *o = json_object();

	node_display_name(n, inviter, name);
	tell_put(o, "computer", name);
	if (label.person[0] && !label.is_default)
		tell_put(o, "person", label.person);
	field_set_text(o, "state", role == ROLE_NONE ? "lost" : "active");
	if (until_ms)
		field_set_signed(o, "until_ms", until_ms);
	return o;
}

static void add_own_share(struct daemon *d, struct folder *f, const char *path, json_t *to)
{
	auto_side side = {f, .top = "", .is_guests = true};

	load_report(d, &side, nullptr);
	if (!side.report || guest_list_has_original(d, f))
		return;
	host_lock(f->host);
	json_t *o = describe_own_share(d, host_node(f->host), &side.inviter);

	host_unlock(f->host);
	if (!o)
		return;
	put_progress(o, &side, nullptr, path, put_contact(d, f, &side.inviter, o));
	if (path)
		tell_put(o, "inside", path + strspn(path, "/"));
	field_set(to, "as_guest", o);
}

void guest_progress_add_path(struct daemon *d, struct folder *f, const char *rest, json_t *answer)
{
	const json_t *shares = json_object_get(answer, "guests");

	for (size_t i = 0; i < json_array_size(shares); i++)
		complete_share(d, f, json_array_get(shares, i), rest);
	add_own_share(d, f, rest, answer);
}

void guest_progress_add_status(struct daemon *d, const json_t *folders)
{
	for (size_t i = 0; i < json_array_size(folders); i++) {
		json_t *folder = json_array_get(folders, i);
		struct folder *f = loop_get(d->loop, field_text(folder, "name"));

		if (!f)
			continue;
		guest_progress_add_path(d, f, nullptr, folder);
		loop_put(d->loop, f);
	}
}
