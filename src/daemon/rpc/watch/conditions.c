// SPDX-License-Identifier: MIT
/*
 * conditions.c - see conditions.h
 *
 * Conflicts and alerts are derived from the tree, so no step of the replica announces them.  They
 * are listed again after a change and compared with the previous list.  The cost follows the number
 * of conflicts and members, not the number of files.
 */
#include "daemon/rpc/watch/conditions.h"
#include "base/hash.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/conflict_count.h"
#include "daemon/rpc/history/conflicts_method.h"
#include "daemon/rpc/history/moved_alerts.h"
#include "daemon/rpc/tell.h"
#include "fuse/union/unionfs.h"
#include "fuse/union/unionfs_rules.h"
#include "os/clock.h"
#include "os/ctl.h"
#include "os/field.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/lineage.h"
#include "store/aside.h"

#define KEY_BYTES (LOCAL_TEXT_MAX + 64)

struct scan {
	struct daemon *daemon;
	struct folder *folder;
	const struct map *before; /* may be NULL */
	struct map *now;
	struct wr *out;
	json_t *folders;
	bool needs_polling;
	bool has_skipped, takes_all; /* see note_conflict() */
	struct node_member members[MEMBERS_MAX];
	char path[PATHS_ENTRY_MAX];
};

static void write_key(const struct scan *s, const char *type, struct bytes id, char ret[KEY_BYTES])
{
	(void)snprintf(ret, KEY_BYTES, "%s/%s/%016llx", s->folder->name, type,
		       (unsigned long long)hash_xxh(id, 0));
}

/* Return true if a condition has arisen since the previous round. */
static bool has_arisen(const struct scan *s, const char *type, struct bytes id)
{
	char key[KEY_BYTES];
	struct bytes value;

	write_key(s, type, id, key);
	return s->before && !map_get(s->before, bytes_text(key), &value);
}

/* Record a condition.  Returns an object for its details, or NULL if the client knows them. */
static json_t *note(struct scan *s, const char *type, struct bytes id, uint64_t serial)
{
	char key[KEY_BYTES];
	const struct bytes value = {(const uint8_t *)&serial, sizeof(serial)};
	struct bytes old;

	write_key(s, type, id, key);
	if (map_get(s->now, bytes_text(key), &old))
		return NULL;
	if (map_put(s->now, bytes_text(key), value))
		s->out->bad = true;
	if (s->before && map_get(s->before, bytes_text(key), &old) && bytes_equal(old, value))
		return NULL;
	return json_pack("{s:o, s:s, s:o}", "key", tell_text(key), "condition", type, "folder",
			 tell_text(s->folder->name));
}

static void announce(struct scan *s, json_t *take_details)
{
	if (take_details)
		ctl_append(s->out, json_pack("{s:o}", "began", take_details));
}

static void put_device(const struct scan *s, json_t *details, const struct device_id *d)
{
	char id[2 * sizeof(d->b) + 1], name[MEMBER_NAME_MAX + 1];

	ids_hex(BYTES_OF(d->b), id);
	node_display_name(host_node(s->folder->host), d, name);
	tell_put(details, "name", name);
	tell_put(details, "device", id);
}

/* ---- conflicts ---- */

/* A conflict is identified by its directory and name, which stay when its copy gets an inode. */
static json_t *note_entry(struct scan *s, const struct shown *entry, bool is_others)
{
	uint8_t id[sizeof(entry->at) + NAME_BYTES_MAX];

	memcpy(id, &entry->at, sizeof(entry->at));
	memcpy(id + sizeof(entry->at), entry->name, entry->name_len);
	return note(s, "conflict", (struct bytes){id, sizeof(entry->at) + entry->name_len},
		    is_others);
}

static bool note_conflict(void *scan, struct node *n, const struct conflict *c)
{
	struct scan *s = scan;
	struct gitdir_place place;
	struct shown repo;
	const bool in_git =
		gitdir_locate(node_view(n), c->s.at, &place) && !node_find(n, place.repo, &repo);
	const struct shown *entry = in_git ? &repo : &c->s;
	json_auto_t *others = conflict_count_others(n, c);

	/* A repository concerns this device if any of its conflicts does, so those come first. */
	if (in_git && others && !s->takes_all) {
		s->has_skipped = true;
		return true;
	}
	json_t *details = note_entry(s, entry, others != NULL);

	if (!details)
		return true;
	(void)json_object_set(details, "others", others);
	const enum conflict_kind kind =
		!in_git && lineage_is_edited_twice(node_view(n), c) ? CONFLICT_CONTENT : c->kind;

	tell_path_of(node_view(n), entry, s->path, sizeof(s->path));
	tell_put(details, "path", s->path + (s->path[0] == '/'));
	tell_put(details, "what",
		 in_git ? "git repository changed on two computers"
			: conflicts_method_kind_text(kind));
	announce(s, details);
	return true;
}

/* If the tree cannot be read, the folder's known conflicts have not ended. */
static void scan_conflicts(struct scan *s)
{
	char prefix[LOCAL_TEXT_MAX + 2];
	struct bytes key, value;

	s->has_skipped = s->takes_all = false;
	enum err e = host_conflicts(s->folder->host, note_conflict, s);

	s->takes_all = true;
	if (!e && s->has_skipped)
		e = host_conflicts(s->folder->host, note_conflict, s);
	if (!e || !s->before)
		return;
	(void)snprintf(prefix, sizeof(prefix), "%s/", s->folder->name);
	key = bytes_text(prefix);
	while (map_next(s->before, key, true, &key, &value) &&
	       bytes_prefix(key, bytes_text(prefix)))
		if (map_put(s->now, key, value))
			s->out->bad = true;
}

/* ---- other conditions ---- */

static void note_member(struct scan *s, const struct node_member *m)
{
	if (m->role == ROLE_NONE || m->sheet)
		return;
	json_t *details =
		note(s, "member", BYTES_OF(m->device.b), hash_xxh(bytes_text(m->name), 0));

	if (details) {
		put_device(s, details, &m->device);
		tell_put(details, "role", role_text(m->role));
		announce(s, details);
	}
	details = m->aside ? note(s, "held_there", BYTES_OF(m->device.b), 0) : NULL;
	if (details) {
		put_device(s, details, &m->device);
		announce(s, details);
	}
}

/* An event keeps its key when it grows into another kind. */
static void note_event(struct scan *s, struct node *n, const struct alert *event)
{
	static const char *const kinds[] = {[ALERT_MASS_CHANGE] = "mass_change",
					    [ALERT_LARGE_SHARE] = "large_change",
					    [ALERT_MANY_DELETED] = "many_deleted"};
	const uint64_t id[] = {hash_xxh(BYTES_OF(event->device.b), 0), (uint64_t)event->since_ms};

	if (has_arisen(s, "alert", BYTES_OF(id)) && node_guard_is_unfolding(n, clock_usec())) {
		s->needs_polling = true;
		return;
	}
	if (moved_alerts_has(s->folder, event))
		return;
	json_t *details = note(s, "alert", BYTES_OF(id), event->kind);

	if (!details)
		return;
	put_device(s, details, &event->device);
	field_set_text(details, "condition", kinds[event->kind]);
	field_set_signed(details, "began_ms", event->since_ms);
	field_set_number(details, "files", event->files);
	tell_put(details, "directory", node_guard_directory(n, event));
	announce(s, details);
}

static void note_alerts(struct scan *s, struct node *n)
{
	struct alert alert, event;

	for (uint32_t cursor = 0; node_guard_next_alert(n, &cursor, &alert);)
		for (uint64_t at = UINT64_MAX;
		     node_guard_next_event(n, &alert.device, &at, &event);)
			note_event(s, n, &event);
}

static void note_quarantine(struct scan *s)
{
	json_t *list = tell_quarantine(s->daemon, s->folder), *entry;
	size_t i;

	json_array_foreach(list, i, entry)
	{
		const char *device = json_string_value(json_object_get(entry, "device"));
		json_t *details = device ? note(s, "held", bytes_text(device), 0) : NULL;

		(void)json_object_update(details, entry);
		announce(s, details);
	}
	json_decref(list);
}

static void note_claims(struct scan *s)
{
	json_auto_t *list = claim_list_folder(s->daemon, s->folder);

	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *claim = json_array_get(list, i),
		       *forcer = json_object_get(claim, "forced_by");
		json_t *other = forcer ? forcer : json_object_get(claim, "contested_by");

		if (!other || !field_flag(claim, "mine"))
			continue;
		json_t *details = note(s, forcer ? "claim_forced" : "claim_contested",
				       bytes_text(field_text(claim, "path")), 0);

		(void)json_object_update(details, claim);
		(void)json_object_set(details, "what", other);
		announce(s, details);
	}
}

/* Note the locks of other devices that have made a call fail here. */
static void note_locks(struct scan *s)
{
	struct unionfs *files =
		folders_hold_files(s->daemon, loop_get(s->daemon->loop, s->folder->name));
	auto_claims list = {0};

	if (!files)
		return;
	host_lock(s->folder->host);
	struct node *n = host_node(s->folder->host);

	(void)!claims_load(n, &list); /* status reports an index that cannot be read */
	for (uint32_t i = 0; i < list.count; i++) {
		const struct claim *c = &list.at[i];

		if (!unionfs_has_refused(files, c) || !claims_counts(n, c))
			continue;
		json_t *details = note(s, "locked", bytes_text(c->path), (uint64_t)c->since_ms);

		(void)json_object_update_new(details, claim_list_describe(n, &list, c));
		(void)json_object_set(details, "what", json_object_get(details, "name"));
		announce(s, details);
	}
	host_unlock(s->folder->host);
	unionfs_rules_end(files);
}

static void note_flag(struct scan *s, const char *type, bool is_set)
{
	if (is_set)
		announce(s, note(s, type, bytes_text(""), 0));
}

static void scan_others(struct scan *s)
{
	struct host *host = s->folder->host;
	struct node_keeping keeping;
	struct node_counts counts;

	moved_alerts_review(s->daemon, s->folder);
	host_lock(host);
	node_keeping(host_node(host), &keeping);
	node_counts(host_node(host), &counts);
	const bool has_joined = node_knows(host_node(host), &s->daemon->device.pub);
	const uint32_t count =
		has_joined ? node_members(host_node(host), s->members, MEMBERS_MAX) : 0;

	for (uint32_t i = 0; i < count; i++)
		note_member(s, &s->members[i]);
	note_alerts(s, host_node(host));
	host_unlock(host);
	if (has_joined)
		(void)json_array_append_new(s->folders, tell_text(s->folder->name));
	if (counts.set_aside)
		note_quarantine(s);
	note_claims(s);
	note_locks(s);
	const bool disk_full = host_health(host).disk_full;

	s->needs_polling |= disk_full;
	note_flag(s, "disk_full", disk_full);
	note_flag(s, "damaged", keeping.damaged || aside_state(host_store(host)));
	note_flag(s, "removed", loop_own_removal(s->daemon->loop, s->folder) != REMOVAL_NONE);
}

/* ---- comparison ---- */

static void announce_ended(const struct scan *s)
{
	struct bytes key = bytes_text(""), value;

	while (s->before && map_next(s->before, key, true, &key, &value))
		if (!map_get(s->now, key, &value))
			ctl_append(s->out, json_pack("{s:s%}", "ended", key.at, key.len));
}

static void compare(struct scan *s, struct map **known, void (*scan_folder)(struct scan *s))
{
	s->before = *known;
	s->now = map_new();
	if (!s->now) {
		s->out->bad = true;
		return;
	}
	for (uint32_t i = 0; (s->folder = loop_at(s->daemon->loop, i)); i++) {
		scan_folder(s);
		loop_put(s->daemon->loop, s->folder);
	}
	announce_ended(s);
	map_free(*known);
	*known = s->now;
}

/* Return a number that changes with any folder's tree.  Reads and timers leave it alone. */
static uint64_t stamp_trees(struct daemon *d)
{
	uint64_t stamp = 0;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		host_lock(f->host);
		const uint64_t parts[] = {f->opened_usec, files_journal_end(host_files(f->host)),
					  node_settled(host_node(f->host))};

		host_unlock(f->host);
		loop_put(d->loop, f);
		stamp = hash_xxh(BYTES_OF(parts), stamp);
	}
	return stamp;
}

void conditions_update(struct conditions *known, struct daemon *d, struct wr *out, json_t *folders)
{
	struct scan *s = malloc(sizeof(*s));
	const uint64_t stamp = stamp_trees(d);

	if (!s) {
		out->bad = true;
		return;
	}
	s->daemon = d;
	s->out = out;
	s->folders = folders;
	s->needs_polling = false;
	compare(s, &known->others, scan_others);
	known->needs_polling = s->needs_polling;
	if (stamp != known->stamp)
		compare(s, &known->conflicts, scan_conflicts);
	known->stamp = stamp;
	free(s);
}

void conditions_fini(struct conditions *known)
{
	map_free(known->conflicts);
	map_free(known->others);
}
