// SPDX-License-Identifier: MIT
/* guest_list.c - see guest_list.h */
#include "daemon/rpc/guest_list.h"
#include "base/cleanup.h"
#include "daemon/rpc/person_view.h"
#include "daemon/rpc/tell.h"
#include "person/revocations.h"
#include "replica/guests.h"
#include "replica/parts/peers/node_people.h"
#include "replica/special/trash_path.h"
#include <strings.h>

static void put_id(json_t *o, const char *key, struct bytes id)
{
	char text[2 * HASH_LEN + 1];

	assert(id.len <= HASH_LEN);
	ids_hex(id, text);
	field_set_text(o, key, text);
}

/* Add the directory's path, unless it is removed or in the trash. */
static void put_path(json_t *o, struct view *v, struct inode_id dir)
{
	char path[PATHS_ENTRY_MAX] = "";
	struct shown s;

	if (!inode_equal(dir, INODE_ROOT) &&
	    (view_find(v, dir, &s) || s.type != TYPE_DIR || view_path(v, s.id, path, sizeof(path))))
		return;
	const char *rest = path + (path[0] == '/');

	if (trash_path_level(bytes_text(rest)) == TRASH_OUTSIDE)
		tell_put(o, "path", rest);
}

/* After a failure, the list is shorter, which only holds more back. */
static json_t *list_releases(struct node *n, const struct guest_share *share)
{
	json_t *list = json_array();
	auto_wr paths = {};

	if (guests_load_releases(n, &share->folder, &paths))
		return list;
	for (size_t at = 0; at < paths.len; at += strlen((const char *)paths.at + at) + 1) {
		json_t *entry = json_object();

		tell_put(entry, "path", (const char *)paths.at + at);
		(void)json_array_append_new(list, entry);
	}
	return list;
}

/* The caller holds the folder's lock. */
static json_t *describe(struct daemon *d, struct node *n, const struct guest_share *share,
			int64_t now_ms, bool is_removed)
{
	static const char *const states[GUEST_STATES] = {[GUEST_ACTIVE] = "active",
							 [GUEST_ENDED] = "ended",
							 [GUEST_REVOKED] = "revoked",
							 [GUEST_RETIRING] = "retiring",
							 [GUEST_LOST] = "lost"};
	char computer[MEMBER_NAME_MAX + 1];
	const bool is_mine = device_equal(&share->computer, &d->device.pub);
	const enum role role = is_mine && is_removed ? ROLE_NONE : node_role(n, &share->computer);
	json_t *o = json_object();

	node_display_name(n, &share->computer, computer);
	put_id(o, "id", BYTES_OF(share->folder.b));
	put_path(o, node_view(n), share->dir);
	tell_put(o, "guest", share->guest[0] ? share->guest : share->folder_name);
	field_set_flag(o, "named", share->guest[0]);
	tell_put(o, "shared_as", share->folder_name);
	tell_put(o, "computer", computer);
	put_id(o, "computer_id", BYTES_OF(share->computer.b));
	field_set_flag(o, "mine", is_mine);
	field_set_text(o, "role", role_text(share->is_reader ? ROLE_READER : ROLE_WRITER));
	field_set_flag(o, "revoked", share->is_revoked);
	field_set_flag(o, "gives_up_unsent", share->gives_up_unsent);
	field_set(o, "released", list_releases(n, share));
	if (share->until_ms)
		field_set_signed(o, "until_ms", share->until_ms);
	field_set_text(o, "state", states[guests_judge(share, role, now_ms)]);
	return o;
}

/* Count the devices that are or were members. */
static uint32_t count_devices(struct folder *f)
{
	host_lock(f->host);
	const uint32_t count = roster_count(node_people_roster(host_node(f->host)));

	host_unlock(f->host);
	return count;
}

/* Return true if a guest is or was a member.  The inviting side's computers are admins there. */
static bool has_joined(struct folder *his)
{
	bool is_found = false;

	host_lock(his->host);
	const struct roster *roster = node_people_roster(host_node(his->host));

	for (uint32_t k = 0; k < roster_count(roster); k++) {
		const struct roster_member *m = roster_at(roster, k);

		is_found |= !m->sheet && m->role != ROLE_ADMIN && m->role != ROLE_HELPER;
	}
	host_unlock(his->host);
	return is_found;
}

static enum guest_contact contact_of(const struct node_member *m, const struct node_counts *counts)
{
	if (!m->connected)
		return m->relayed ? GUEST_RELAYED : GUEST_ABSENT;
	return m->heard && !counts->waiting_bundles ? GUEST_HEARD : GUEST_SENDING;
}

/* Return a new array of the members of a guest's folder that its retirement waits for, or NULL. */
static json_t *list_awaited(struct folder *original, struct folder *his,
			    const struct guest_share *share)
{
	auto_free struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	auto_free struct guest_member *facts = calloc(MEMBERS_MAX, sizeof(*facts));
	struct node_counts counts;

	if (!members || !facts)
		return nullptr; /* NOLINT(clang-analyzer-unix.Malloc): it misses auto_free */
	host_lock(his->host);
	const uint32_t count = node_members(host_node(his->host), members, MEMBERS_MAX);

	node_counts(host_node(his->host), &counts);
	host_unlock(his->host);
	host_lock(original->host);
	for (uint32_t i = 0; i < count; i++) {
		const struct node_member *m = &members[i];

		if (m->self || m->sheet)
			continue;
		facts[i] = (struct guest_member){
			.role = m->role,
			.is_guest = m->role != ROLE_HELPER &&
				    !node_knows(host_node(original->host), &m->device),
			.contact = contact_of(m, &counts)};
	}
	host_unlock(original->host);
	json_t *awaited = json_array();

	for (uint32_t i = 0; i < count; i++)
		if (guests_is_awaited(share, facts, count, &facts[i]))
			(void)json_array_append_new(awaited,
						    json_pack("{s:o, s:b, s:b}", "name",
							      tell_text(members[i].name), "guest",
							      facts[i].is_guest, "connected",
							      members[i].connected));
	return awaited;
}

/* Return true if a member of a guest's folder is a former member of the original. */
static bool has_former_member(struct folder *original, struct folder *his)
{
	bool is_found = false;
	auto_wr list = {};

	host_lock(his->host);
	const struct roster *roster = node_people_roster(host_node(his->host));

	for (uint32_t k = 0; k < roster_count(roster); k++)
		if (roster_at(roster, k)->role != ROLE_NONE)
			wr_raw(&list, &roster_at(roster, k)->device, sizeof(struct device_id));
	host_unlock(his->host);
	const struct device_id *members = (const void *)list.at;

	host_lock(original->host);
	for (size_t k = 0; k < list.len / sizeof(*members); k++)
		is_found |= node_knows(host_node(original->host), &members[k]) &&
			    node_role(host_node(original->host), &members[k]) == ROLE_NONE;
	host_unlock(original->host);
	return is_found || list.bad;
}

static void note_revoked_member(void *share, const struct revocations_finding *finding)
{
	if (finding->pauses_exchange)
		tell_put(share, "revoked_member", finding->member->name);
}

/* Name a member of the guest's folder that was revoked in the original (R30 in src/person).  The
 * exchange asks at each change, so the expensive view is taken only if there may be one. */
static void put_revoked_member(struct daemon *d, struct folder *original, struct folder *his,
			       json_t *o)
{
	if (!has_former_member(original, his))
		return;
	auto_view view = person_view_take(d);
	const struct membership *folder = view ? person_view_folder(view, his->name) : nullptr;

	if (folder)
		revocations_each(view->mine, folder, note_revoked_member, o);
	else /* Nothing may cross while that is unknown. */
		tell_put(o, "revoked_member", "a computer");
}

/* Add the facts about the guest's folder, if it is on this computer. */
static void put_guest_folder(struct daemon *d, struct folder *original,
			     const struct guest_share *share, json_t *o)
{
	char id[2 * HASH_LEN + 1];
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		ids_hex(BYTES_OF(f->id.b), id);
		if (!field_is(o, "id", id))
			continue;
		tell_put(o, "guest_folder", f->name);
		field_set_number(o, "guest_folder_devices", count_devices(f));
		field_set_flag(o, "joined", has_joined(f));
		if (field_flag(o, "mine"))
			put_revoked_member(d, original, f, o);
		if (field_flag(o, "mine") && field_is(o, "state", "retiring"))
			field_set(o, "awaited", list_awaited(original, f, share));
	}
}

static void append_folder(struct daemon *d, struct folder *f, json_t *all)
{
	const size_t first = json_array_size(all);
	const int64_t now_ms = host_wall_ms(f->host);
	/* A removed device learns that from a notice, and its own roster still lists it. */
	const bool is_removed = loop_own_removal(d->loop, f) != REMOVAL_NONE;
	struct folders_where where;
	auto_guests list = {};

	host_lock(f->host);
	if (guests_load(host_node(f->host), &list)) /* status reports an unreadable index */
		list.count = 0;
	for (uint32_t i = 0; i < list.count; i++)
		(void)json_array_append_new(
			all, describe(d, host_node(f->host), &list.at[i], now_ms, is_removed));
	host_unlock(f->host);
	if (!list.count)
		return;
	folders_where(d, f, &where);
	for (size_t i = first; i < json_array_size(all); i++) {
		json_t *o = json_array_get(all, i);

		tell_put(o, "folder", f->name);
		put_id(o, "folder_id", BYTES_OF(f->id.b));
		tell_put(o, "mount", where.dir);
		field_set_number(o, "folder_devices", count_devices(f));
		put_guest_folder(d, f, &list.at[i - first], o);
	}
}

json_t *guest_list_all(struct daemon *d)
{
	json_t *all = json_array();
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++)
		append_folder(d, f, all);
	return all;
}

json_t *guest_list_at(struct daemon *d, struct folder *f, const char *rest, bool with_below)
{
	json_t *shares = json_array();

	append_folder(d, f, shares);
	rest += strspn(rest, "/");
	for (size_t i = json_array_size(shares); i-- > 0;) {
		json_t *share = json_array_get(shares, i);
		auto_free char *bytes = nullptr;
		const char *dir = method_path_of(share, "path", &bytes);

		if (dir && (!dir[0] || paths_is_within(rest, dir)))
			tell_put(share, "inside", rest + strlen(dir) + (rest[strlen(dir)] == '/'));
		else if (!dir || !with_below || (rest[0] && !paths_is_within(dir, rest)))
			(void)json_array_remove(shares, i);
	}
	return shares;
}

static bool has_share(struct folder *original, const struct folder_id *id)
{
	auto_guests list = {};
	bool is_found = false;

	host_lock(original->host);
	const enum err e = guests_load(host_node(original->host), &list);

	host_unlock(original->host);
	for (uint32_t i = 0; !e && i < list.count; i++)
		is_found |= memcmp(&list.at[i].folder, id, sizeof(*id)) == 0;
	return is_found;
}

bool guest_list_has_guest(struct daemon *d, const struct folder *only, const char *name)
{
	json_auto_t *all = guest_list_all(d);

	for (size_t i = 0; i < json_array_size(all); i++) {
		const json_t *share = json_array_get(all, i);

		if ((!only || field_is(share, "folder", only->name)) &&
		    strcasecmp(field_text(share, "guest"), name) == 0)
			return true;
	}
	return false;
}

bool guest_list_has_original(struct daemon *d, struct folder *f)
{
	struct folder *other;
	bool is_found = false;

	for (uint32_t i = 0; (other = loop_at(d->loop, i)); loop_put(d->loop, other), i++)
		is_found |= other != f && has_share(other, &f->id);
	return is_found;
}

bool guest_list_is_hidden(struct daemon *d, struct folder *f)
{
	struct folders_where where;

	folders_where(d, f, &where);
	return !where.dir[0] && !where.remembered[0] && guest_list_has_original(d, f);
}

void guest_list_add_status(struct daemon *d, const json_t *folders)
{
	json_auto_t *all = guest_list_all(d);

	for (size_t i = 0; i < json_array_size(folders); i++) {
		json_t *folder = json_array_get(folders, i), *guests = json_array();
		const char *id = field_text(folder, "id");

		for (size_t k = 0; k < json_array_size(all); k++) {
			json_t *share = json_array_get(all, k);

			if (field_is(share, "folder_id", id))
				(void)json_array_append(guests, share);
			else if (field_is(share, "id", id))
				field_set_text(folder, "guest_of", field_text(share, "folder"));
		}
		field_set(folder, "guests", guests);
	}
}
