// SPDX-License-Identifier: MIT
/*
 * tree_feed.c - the control methods with which a client follows the entries below a directory
 *
 * The directory is named by its id, so a rename of a parent changes no reply.  Each reply is made
 * under one hold of the folder lock, and describes the entries as they are then.  A file is
 * described by its last version, as the other members see it.
 */
#include "daemon/rpc/edit/tree_feed.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "codec/personal_copy.h"
#include "daemon/rpc/edit/edit.h"
#include "daemon/rpc/entry_stamp.h"
#include "daemon/rpc/guest_delay.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/save_wait.h"
#include "daemon/rpc/tell.h"
#include "folder/hostfeed.h"
#include "replica/guests.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/accept/node_start.h"
#include "replica/special/trash_path.h"
#include "replica/tree/query/replaced.h"
#include "replica/tree/view/accidents.h"
#include "replica/tree/view/root_keys.h"

constexpr size_t PAGE_ENTRIES = 500;
constexpr size_t PAGE_PATH_BYTES = 1 << 20;
constexpr uint32_t ASIDE_LOGS_MAX = 32;

struct reply {
	struct node *node;
	struct view *view;
	struct shown top; /* the directory */
	json_t *entries;
	size_t path_bytes;
	bool has_outside_change;
	bool is_placed; /* the current change concerns a name, not its inode */
	char top_path[EDIT_PATH_MAX]; /* from the root, with a leading slash; "" for the root */
	char path[EDIT_PATH_MAX + NAME_BYTES_MAX + 1];
};

static enum err find_path(struct view *v, struct inode_id id, char ret[EDIT_PATH_MAX])
{
	const enum err e = view_path(v, id, ret, EDIT_PATH_MAX);

	if (!e && !ret[1])
		ret[0] = '\0';
	return e;
}

/* Find the request's directory.  Returns ERR_NOENT if it has been removed or trashed. */
static enum err find_top(const struct asked *a, struct reply *r)
{
	struct inode_id id;

	if (!version_request_parse_id(field_text(a->parameters, "directory"), &id.inc, &id.op))
		return fail(ERR_INVAL);
	r->node = host_node(a->folder->host);
	r->view = node_view(r->node);
	const enum err e = find_path(r->view, id, r->top_path);

	if (e)
		return e;
	if (trash_path_level(bytes_text(r->top_path + (r->top_path[0] == '/'))) != TRASH_OUTSIDE)
		return ERR_NOENT;
	return tell_walk(r->view, r->top_path, &r->top);
}

static bool is_full(const struct reply *r)
{
	return json_array_size(r->entries) >= PAGE_ENTRIES || r->path_bytes >= PAGE_PATH_BYTES;
}

static void add_saved(struct view *v, struct inode_id file, struct dot version, json_t *o)
{
	struct past_version found, earlier = {};

	if (!version.inc || past_content(v, file, version, &found))
		return;
	field_set_number(o, "saved", found.t);
	/* Without an earlier version, this finds the same one. */
	if (!past_version(v, file, past_just_before(found.t), &earlier) && earlier.t < found.t)
		field_set_flag(o, "edited", true);
	past_version_fini(&earlier);
	past_version_fini(&found);
}

static void add_successor(struct view *v, const struct shown *file, json_t *o)
{
	struct inode_id successor;
	struct bytes unused;

	if (replaced_find_successor(v, file, &successor) &&
	    !view_xattr(v, successor, bytes_text(EDIT_CONTINUES_KEY), &unused))
		field_set(o, "successor", version_request_id(successor.inc, successor.op));
}

static enum err describe(struct reply *r, const struct shown *s, json_t *o)
{
	struct entry_stamp stamp = {};
	struct view_attr attr;
	struct node_stat st;
	enum err e = entry_stamp_stat(r->node, s, &st);

	if (e)
		return e;
	entry_stamp_add(&stamp, s, &st);
	if (!stamp.lacks_version) /* Such a stamp would also match the version that follows. */
		field_set(o, "stamp", entry_stamp_text(&stamp));
	if (s->type != TYPE_DIR && conflicts_is_copy(r->view, s))
		field_set_flag(o, "conflict", true);
	e = view_stat(r->view, s->id, &attr);
	if (e)
		return e;
	field_set_text(o, "type", tell_type(s->type));
	field_set(o, "id", version_request_id(s->id.inc, s->id.op));
	field_set_number(o, "mode", attr.mode);
	field_set_signed(o, "ctime_ms", attr.ctime_ns / 1000000);
	if (s->type == TYPE_SYMLINK)
		field_set(o, "target", ctl_bytes(attr.target));
	if (s->type != TYPE_FILE)
		return ERR_OK;
	field_set(o, "inode", version_request_id(s->file.inc, s->file.op));
	field_set(o, "version", version_request_id(attr.version.inc, attr.version.op));
	field_set_number(o, "size", attr.content.len ? manifest_size(attr.content) : 0);
	field_set_signed(o, "mtime_ns", attr.mtime_ns);
	add_saved(r->view, s->file, attr.version, o);
	add_successor(r->view, s, o);
	return ERR_OK;
}

/* Add an entry under a relative path.  If s is NULL, the path has no entry. */
static enum err add_entry(struct reply *r, const char *path, const struct shown *s)
{
	json_t *o = json_object();

	tell_put(o, "path", path);
	if (r->is_placed)
		field_set_flag(o, "placed", true);
	r->path_bytes += strlen(path);
	if (json_array_append_new(r->entries, o))
		return fail(ERR_NOMEM);
	return s ? describe(r, s, o) : ERR_OK;
}

/* ---- changes ---- */

static enum err add_name(struct reply *r, struct inode_id dir, struct bytes name)
{
	const size_t top_len = strlen(r->top_path);
	struct shown s;
	enum err e = find_path(r->view, dir, r->path);

	if (e) /* The removal of the directory is a later change. */
		return e == ERR_NOENT ? ERR_OK : e;
	if (strncmp(r->path, r->top_path, top_len) != 0 ||
	    (r->path[top_len] && r->path[top_len] != '/')) {
		r->has_outside_change = true;
		return ERR_OK;
	}
	(void)snprintf(r->path + strlen(r->path), NAME_BYTES_MAX + 2, "/%.*s", (int)name.len,
		       (const char *)name.at);
	e = tell_walk(r->view, r->path, &s);
	if (e && e != ERR_NOENT)
		return e;
	return add_entry(r, r->path + top_len + 1, e ? nullptr : &s);
}

static enum err add_change(struct reply *r, const struct change *c)
{
	r->is_placed = c->kind == CHANGE_ENTRY;
	if (r->is_placed)
		return add_name(r, c->inode, (struct bytes){c->name, c->name_len});
	for (uint32_t k = 0;; k++) { /* each hard link */
		struct shown s;
		enum err e = view_find_kth(r->view, c->inode, k, &s);

		if (e || s.kind == SHOWN_ROOT)
			return e == ERR_NOENT ? ERR_OK : e;
		e = add_name(r, s.at, (struct bytes){s.name, s.name_len});
		if (e || s.kind != SHOWN_LINK)
			return e;
	}
}

/* Return true if the previous change has added the same entries. */
static bool repeats(const struct change *c, const struct change *previous)
{
	if (c->kind == CHANGE_ENTRY || previous->kind == CHANGE_ENTRY)
		return false;
	return inode_equal(c->inode, previous->inode);
}

static enum err add_changes(struct asked *a, struct reply *r)
{
	struct change c, previous = {};
	uint64_t opening, next, end;
	enum err e = hostfeed_end(a->folder->host, &end);

	if (e)
		return e;
	bool is_lost =
		!version_request_parse_id(field_text(a->parameters, "after"), &opening, &next) ||
		opening != a->folder->opened_usec || next > end;

	for (; !e && !is_lost && next < end && !is_full(r); next++) {
		is_lost = !hostfeed_get(a->folder->host, next, &c) || c.kind == CHANGE_ALL;
		if (is_lost)
			break;
		if (!repeats(&c, &previous))
			e = add_change(r, &c);
		previous = c;
	}
	field_set(a->result, "next",
		  version_request_id(a->folder->opened_usec, is_lost ? end : next));
	field_set_flag(a->result, "reset", is_lost);
	field_set_flag(a->result, "more", !is_lost && next < end);
	field_set_flag(a->result, "outside", r->has_outside_change);
	return e;
}

/* Find another device whose mass deletion awaits a decision.  Any mass change counts if the brake
 * holds it back, because it has not been examined. */
static bool find_mass_change(const struct asked *a, struct node *n, struct device_id *ret)
{
	struct node_aside logs[ASIDE_LOGS_MAX];
	const uint32_t count = node_has_braked_log(n) ? node_aside(n, logs, ASIDE_LOGS_MAX) : 0;
	struct alert alert;

	for (uint32_t i = 0; i < MIN(count, ASIDE_LOGS_MAX); i++) {
		*ret = logs[i].device;
		if (logs[i].why == ASIDE_BRAKE)
			return true;
	}
	for (uint32_t cursor = 0; node_guard_next_alert(n, &cursor, &alert);) {
		*ret = alert.device;
		if (device_equal(ret, &a->d->device.pub))
			continue;
		if (node_guard_count_removed(n, ret) >= ACCIDENTS_MIN_FILES)
			return true;
	}
	return false;
}

static void add_mass_change(struct asked *a, struct node *n)
{
	struct device_id author;

	if (!find_mass_change(a, n, &author))
		return;
	auto_free struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	const uint32_t count = members ? node_members(n, members, MEMBERS_MAX) : 0;

	field_set_text(a->result, "mass_change", "");
	for (uint32_t i = 0; i < count; i++)
		if (device_equal(&members[i].device, &author))
			field_set(a->result, "mass_change", tell_text(members[i].name));
}

/* Return a number that changes whenever a device's alert is accepted. */
static uint64_t hash_acceptances(struct view *v)
{
	struct alert_author author;
	uint64_t hash = 0;

	for (bool has_more = alert_rows_next_author(v, nullptr, &author); has_more;) {
		const struct device_id device = author.device;

		if (author.accepted_through)
			hash = hash_xxh(BYTES_OF(device.b), hash ^ author.accepted_through);
		has_more = alert_rows_next_author(v, &device, &author);
	}
	return hash & INT64_MAX;
}

/* Return true if the tree has all changes of a connected member, or if there is no other member. */
static bool has_caught_up(struct node *n)
{
	struct node_counts counts;
	bool has_other = false, has_heard = false;

	node_counts(n, &counts);
	if (counts.waiting_bundles || !node_settled(n))
		return false;
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));

	if (!members)
		return false;
	const uint32_t count = node_members(n, members, MEMBERS_MAX);

	for (const struct node_member *m = members; m < members + count; m++) {
		if (m->self || m->sheet || m->role == ROLE_NONE)
			continue;
		has_heard |= m->heard;
		has_other = true;
	}
	free(members);
	return has_heard || !has_other;
}

/* Describe the root's hidden attributes that concern a client. */
static enum err add_attributes(struct asked *a, struct view *v)
{
	struct root_keys copies = {.view = v, .prefix = PERSONAL_COPY_PREFIX};
	struct root_keys rules = {.view = v, .prefix = GUESTS_RULES_PREFIX};
	uint64_t hash = 0;

	field_set_flag(a->result, "personal", root_keys_next(&copies));
	while (root_keys_next(&rules))
		hash = hash_xxh(bytes_text(rules.key), hash);
	field_set_number(a->result, "guest_rules", hash & INT64_MAX);
	return copies.error ? copies.error : rules.error;
}

static enum err answer_feed(struct asked *a, struct reply *r)
{
	json_t *top = json_object();

	field_set(a->result, "directory", top);
	tell_put(top, "path", r->top_path + (r->top_path[0] == '/'));
	field_set_number(a->result, "incarnation", node_start_incarnation(r->node));
	field_set(a->result, "clocks", guest_delay_position(r->node));
	add_mass_change(a, r->node);
	field_set_number(a->result, "acceptances", hash_acceptances(r->view));
	if (field_flag(a->parameters, "members"))
		field_set_flag(a->result, "caught_up", has_caught_up(r->node));
	enum err e = describe(r, &r->top, top);

	e = e ? e : add_attributes(a, r->view);
	return e ? e : add_changes(a, r);
}

/* ---- listings ---- */

static enum err answer_list(struct asked *a, struct reply *r)
{
	const char *after = method_path(a, "after");
	struct shown dir, s = {};

	(void)snprintf(r->path, sizeof(r->path), "%s/%s", r->top_path, a->path);
	enum err e = tell_walk(r->view, r->path, &dir);

	if (e)
		return e == ERR_NOENT || e == ERR_NOTDIR ? ERR_OK : e;
	if (field_flag(a->parameters, "itself"))
		return add_entry(r, a->path, &dir);
	if (dir.type != TYPE_DIR)
		return ERR_OK;
	for (struct bytes name = bytes_text(after ? after : ""); !is_full(r);) {
		e = view_next(r->view, dir.id, name, &s);
		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		(void)snprintf(r->path, sizeof(r->path), "%.*s", s.name_len, (const char *)s.name);
		e = add_entry(r, r->path, &s);
		if (e)
			return e;
		name = bytes_text(r->path);
	}
	field_set_flag(a->result, "more", true);
	return ERR_OK;
}

/* ---- the methods ---- */

static enum exits answer(struct asked *a, enum err (*fill)(struct asked *a, struct reply *r))
{
	char id[2 * sizeof(a->folder->id.b) + 1];

	if (!tell_has_tree(a->d, a->folder))
		return folders_failed(&a->say, EXIT_REFUSED, "this computer cannot read \"%s\"",
				      a->name);
	struct reply *r = malloc(sizeof(*r)); /* Clearing its paths would cost more than a reply. */

	if (!r)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	r->entries = json_array();
	r->path_bytes = 0;
	r->has_outside_change = r->is_placed = false;
	ids_hex(BYTES_OF(a->folder->id.b), id);
	a->result = json_pack("{s:s, s:O}", "id", id, "entries", r->entries);
	host_lock(a->folder->host);
	enum err e = a->result ? find_top(a, r) : fail(ERR_NOMEM);

	field_set_flag(a->result, "missing", e == ERR_NOENT);
	if (e == ERR_NOENT)
		e = ERR_OK;
	else if (!e)
		e = fill(a, r);
	host_unlock(a->folder->host);
	json_decref(r->entries);
	free(r);
	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot read \"%s\": %s", a->name,
				      err_text(e));
	return EXIT_DONE;
}

enum exits tree_feed_changes(struct asked *a)
{
	const char *saves = method_path(a, "saves");
	const enum exits waited =
		saves ? save_wait_for(a, a->folder, (struct saves_query){.path = bytes_text(saves)})
		      : EXIT_DONE;

	if (waited)
		return waited;
	const enum err e =
		field_flag(a->parameters, "flush") ? host_fsync(a->folder->host) : ERR_OK;

	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot flush \"%s\": %s", a->name,
				      err_text(e));
	return answer(a, answer_feed);
}

enum exits tree_feed_list(struct asked *a)
{
	return answer(a, answer_list);
}
