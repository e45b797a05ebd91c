// SPDX-License-Identifier: MIT
/*
 * gitconflict.c - the conflicts inside one git repository, seen as one conflict between tips
 *
 * One commit on each of two devices leaves conflict copies of a ref, its reflog, the index and
 * more. A user thinks of branches, so this module gathers the entries by repository and reads the
 * refs that they concern.  A ref counts if it or its reflog is in conflict: git gc moves the copy
 * of a ref into packed-refs, and only the copy of the reflog then shows that it is undecided.
 */
#include "daemon/rpc/history/gitconflict.h"
#include "codec/manifest.h"
#include "daemon/rpc/tell.h"
#include "os/field.h"
#include "replica/parts/fs/node_git.h"
#include "replica/special/repo.h"
#include "replica/tree/git/gitpacked.h"
#include "replica/tree/names.h"

#define REPAIR_MS 20000
#define PACKED_REFS "packed-refs"

struct ref_name {
	char text[GITREF_PATH_MAX + 1];
};

void gitconflict_free(struct gitconflict *list)
{
	while (list) {
		struct gitconflict *c = list;

		list = c->next;
		map_free(c->refs);
		map_free(c->packed);
		json_decref(c->entries);
		json_decref(c->tips);
		json_decref(c->reftables);
		free(c);
	}
}

/* ---- names ---- */

/* Write the path of an entry from the git directory.  Return false if it is too long. */
static bool path_in_repo(struct view *v, struct inode_id repo, struct shown s, struct ref_name *ret)
{
	size_t at = sizeof(ret->text);

	for (char end = 0;; end = '/') {
		if (at < s.name_len + 1u)
			return false;
		ret->text[--at] = end;
		at -= s.name_len;
		memcpy(ret->text + at, s.name, s.name_len);
		if (inode_equal(s.at, repo))
			break;
		if (view_find(v, s.at, &s) || s.kind != SHOWN_DIR)
			return false;
	}
	memmove(ret->text, ret->text + at, sizeof(ret->text) - at);
	return true;
}

/* Write the full name of the ref that ref is a conflict copy of.  Return false if it is no copy. */
static bool original_of(const char *ref, struct ref_name *ret)
{
	const char *slash = strrchr(ref, '/'), *last = slash ? slash + 1 : ref;
	uint8_t name[NAME_BYTES_MAX];
	size_t len;

	if (!names_original(bytes_text(last), name, &len))
		return false;
	(void)snprintf(ret->text, sizeof(ret->text), "%.*s%.*s", (int)(last - ref), ref, (int)len,
		       (const char *)name);
	return true;
}

static enum err lookup_path(struct view *v, struct inode_id dir, const char *path,
			    struct shown *ret)
{
	for (;;) {
		const size_t len = strcspn(path, "/");
		const enum err e =
			view_lookup(v, dir, (struct bytes){(const uint8_t *)path, len}, ret);

		if (e || !path[len])
			return e;
		dir = ret->id;
		path += len + 1;
	}
}

/* ---- gathering ---- */

static struct gitconflict *find_or_add(struct gitconflict **list, struct inode_id repo)
{
	while (*list && !inode_equal((*list)->repo, repo))
		list = &(*list)->next;
	if (*list)
		return *list;
	struct gitconflict *c = malloc(sizeof(*c));

	if (!c)
		return NULL;
	*c = (struct gitconflict){.repo = repo, .refs = map_new(), .entries = json_array()};
	if (c->refs && c->entries)
		return *list = c;
	gitconflict_free(c);
	return NULL;
}

/* Return the key of a ref in c->refs, which includes the NUL. */
static struct bytes key_of(const char *ref)
{
	return (struct bytes){(const uint8_t *)ref, strlen(ref) + 1};
}

static bool is_listed(const struct gitconflict *c, const char *ref)
{
	struct bytes value;

	return map_get(c->refs, key_of(ref), &value) && value.len;
}

static enum err put_ref(struct gitconflict *c, const char *ref, bool listed)
{
	return map_put(c->refs, key_of(ref), bytes_text(listed || is_listed(c, ref) ? "1" : ""));
}

/* Note a ref and its original. */
static enum err add_ref(struct gitconflict *c, const char *ref, bool listed)
{
	struct ref_name original;
	const enum err e = put_ref(c, ref, listed);

	return e || !original_of(ref, &original) ? e : put_ref(c, original.text, false);
}

enum err gitconflict_add(struct gitconflict **list, struct view *v, const struct shown *s,
			 struct gitconflict **ret)
{
	const bool dated = names_is_dated((struct bytes){s->name, s->name_len});
	struct gitdir_place place;
	struct ref_name path;

	*ret = NULL;
	if (s->kind == SHOWN_ROOT || !gitdir_locate(v, s->at, &place))
		return ERR_OK;
	struct gitconflict *c = *ret = find_or_add(list, place.repo);

	if (!c)
		return fail(ERR_NOMEM);
	c->unrepaired |= dated && (place.area == GITDIR_REFS || place.area == GITDIR_LOGS ||
				   place.area == GITDIR_REFTABLE);
	if (s->type != TYPE_FILE || !path_in_repo(v, place.repo, *s, &path))
		return ERR_OK;
	c->unrepaired |= dated && bytes_prefix(bytes_text(path.text), bytes_text(PACKED_REFS " "));
	if (place.area == GITDIR_REFS)
		return add_ref(c, path.text, true);
	if (bytes_prefix(bytes_text(path.text), bytes_text("logs/refs/")))
		return add_ref(c, path.text + strlen("logs/"), false);
	return ERR_OK;
}

bool gitconflict_repo_at(struct view *v, const struct shown *s, struct inode_id *ret)
{
	struct shown dir = *s;

	if (s->type != TYPE_DIR)
		return false;
	if (!gitdir_is_repo(v, s->id) &&
	    (view_lookup(v, s->id, bytes_text(REPO_DOT_GIT), &dir) || !gitdir_is_repo(v, dir.id)))
		return false;
	*ret = dir.id;
	return true;
}

/* ---- tips ---- */

/* A copy that a repair created from packed-refs or HEAD is a version by the repairing device, so
 * only its name tells whose tip it is. */
bool gitconflict_author(struct node *n, const struct shown *s, uint64_t writer,
			char name[MEMBER_NAME_MAX + 1])
{
	const bool own = node_author(n, writer, name);
	char label[GITREF_LABEL_MAX + 1];
	struct bytes stem, named;

	if (!gitref_conflict_parts((struct bytes){s->name, s->name_len}, &stem, &named))
		return own;
	node_git_label(n, writer, label);
	if (bytes_equal(named, bytes_text(label)))
		return own;
	(void)snprintf(name, MEMBER_NAME_MAX + 1, "%.*s", (int)named.len, (const char *)named.at);
	node_git_label(n, 0, label);
	return bytes_equal(named, bytes_text(label));
}

/* Read packed-refs into c->packed, if it is on this device.  Return the writer of its version. */
static uint64_t read_packed(struct host *h, struct gitconflict *c)
{
	struct wr contents = {0};
	struct view_attr a = {0};
	struct shown s;

	map_free(c->packed);
	c->packed = NULL;
	host_lock(h);
	struct view *v = node_view(host_node(h));
	const bool found = !view_lookup(v, c->repo, bytes_text(PACKED_REFS), &s) &&
			   s.type == TYPE_FILE && !view_stat(v, s.id, &a) && a.version.inc;

	host_unlock(h);
	if (found && !host_read_version(h, s.file, a.version, GITSCAN_BYTES_MAX, &contents))
		(void)!gitpacked_parse(wr_view(&contents), &c->packed);
	wr_fini(&contents);
	return a.version.inc;
}

/* Add the packed conflict copies of a ref, unless a copy that is still a file explains its
 * conflict. The copies of a ref and of its reflog can be from different devices, and so have
 * different names. */
static void add_packed_copies(struct view *v, struct gitconflict *c, const char *ref)
{
	char text[GITREF_PATH_MAX + sizeof(".conflict-")];
	struct bytes key, value;
	struct ref_name copy;
	struct shown s;

	(void)snprintf(text, sizeof(text), "%s.conflict-", ref);
	const struct bytes prefix = bytes_text(text);

	for (key = prefix; map_next(c->refs, key, true, &key, &value) && bytes_prefix(key, prefix);)
		if (!lookup_path(v, c->repo, (const char *)key.at, &s))
			return;
	for (key = prefix;
	     map_next(c->packed, key, true, &key, &value) && bytes_prefix(key, prefix);) {
		(void)snprintf(copy.text, sizeof(copy.text), "%.*s", (int)key.len,
			       (const char *)key.at);
		if (add_ref(c, copy.text, false))
			return;
	}
}

/* Return a ref's tip, or NULL if it has none. */
static json_t *tip_json(struct node *n, const struct gitconflict *c, const char *ref,
			uint64_t packer)
{
	char device[MEMBER_NAME_MAX + 1];
	struct view_attr a = {.version.inc = packer};
	struct ref_name original;
	struct gitref_oid oid;
	struct bytes value;
	struct shown s;
	const bool packed = c->packed && map_get(c->packed, bytes_text(ref), &value);

	if (!lookup_path(node_view(n), c->repo, ref, &s) && s.type == TYPE_FILE) {
		if (view_stat(node_view(n), s.id, &a) || !gitscan_oid(a.content, &oid))
			return NULL;
	} else if (packed) {
		const char *last = strrchr(ref, '/') + 1;

		memcpy(&oid, value.at, sizeof(oid));
		s.name_len = (uint16_t)strlen(last);
		memcpy(s.name, last, s.name_len);
	} else {
		return NULL;
	}
	(void)gitconflict_author(n, &s, a.version.inc, device);
	json_t *o = json_pack("{s:s, s:o, s:b}", "commit", oid.hex, "device", tell_text(device),
			      "packed", packed);

	tell_put(o, "ref", ref);
	if (original_of(ref, &original))
		tell_put(o, "copy_of", original.text);
	return o;
}

json_t *gitconflict_tips(struct host *h, struct gitconflict *c)
{
	const uint64_t packer = read_packed(h, c);
	struct bytes key = bytes_text(""), value;
	json_t *tips = json_array();
	struct ref_name ref;

	host_lock(h);
	while (map_next(c->refs, key, true, &key, &value)) {
		memcpy(ref.text, key.at, key.len); /* the map may grow */
		key.at = (const uint8_t *)ref.text;
		if (c->packed && !c->tips)
			add_packed_copies(node_view(host_node(h)), c, ref.text);
		json_t *tip = tip_json(host_node(h), c, ref.text, packer);

		if (tip)
			(void)json_array_append_new(tips, tip);
		host_yield(h);
	}
	host_unlock(h);
	return tips;
}

/* Return the entry that stands for a repository: the first ref, if there is one. */
static json_t *main_entry(const json_t *entries, const char *repo_path)
{
	const size_t len = strlen(repo_path);

	for (size_t i = 0; i < json_array_size(entries); i++) {
		json_t *entry = json_array_get(entries, i);
		const char *path = json_string_value(json_object_get(entry, "path"));

		if (path && strlen(path) > len && strncmp(path + len, "/refs/", 6) == 0)
			return entry;
	}
	return json_array_get(entries, 0);
}

json_t *gitconflict_describe(struct host *h, struct gitconflict *c, char *path, size_t size)
{
	host_lock(h);
	if (view_path(node_view(host_node(h)), c->repo, path, size))
		path[0] = 0;
	host_unlock(h);
	json_t *o = json_copy(main_entry(c->entries, path));

	(void)json_object_del(o, "path_hex");
	tell_put(o, "path", path);
	(void)json_object_update_new(o,
				     json_pack("{s:s, s:s, s:o, s:O, s:b}", "kind", "git", "what",
					       "git repository changed on several devices", "tips",
					       gitconflict_tips(h, c), "entries", c->entries,
					       "needs_repair", c->unrepaired));
	return o;
}

void gitconflict_dropped(struct host *h, struct gitconflict *c, const json_t *before,
			 json_t *dropped)
{
	json_t *after = gitconflict_tips(h, c), *commits = json_object();

	for (size_t k = 0; k < json_array_size(after); k++)
		(void)json_object_set(
			commits,
			json_string_value(json_object_get(json_array_get(after, k), "commit")),
			json_true());
	for (size_t k = 0; k < json_array_size(before); k++) {
		json_t *tip = json_array_get(before, k);

		if (!json_object_get(commits, json_string_value(json_object_get(tip, "commit"))))
			(void)json_array_append(dropped, tip);
	}
	json_decref(commits);
	json_decref(after);
}

/* ---- resolving ---- */

static bool is_checked_out(struct host *h, const struct gitconflict *c, const char *ref)
{
	char line[GITREF_PATH_MAX + sizeof("ref: \n")];
	struct manifest m;
	struct view_attr a;
	struct shown s;

	(void)snprintf(line, sizeof(line), "ref: %s\n", ref);
	host_lock(h);
	struct view *v = node_view(host_node(h));
	const bool found = !view_lookup(v, c->repo, bytes_text("HEAD"), &s) &&
			   s.type == TYPE_FILE && !view_stat(v, s.id, &a) &&
			   !manifest_decode(a.content, &m) && m.is_inline &&
			   bytes_equal(m.data, bytes_text(line));

	host_unlock(h);
	return found;
}

bool gitconflict_may_choose(struct host *h, const struct gitconflict *c, char *why, size_t size)
{
	for (size_t k = 0; k < json_array_size(c->tips); k++) {
		const json_t *tip = json_array_get(c->tips, k);
		const char *ref = json_string_value(json_object_get(tip, "ref"));
		const bool packed = field_flag(tip, "packed");

		if (!json_object_get(tip, "copy_of"))
			continue;
		/* A name that is not UTF-8 is altered in JSON, so it cannot be looked up. */
		if (packed || (!json_object_get(tip, "ref_hex") && !is_listed(c, ref))) {
			(void)snprintf(
				why, size,
				"git has %s %s, so it is an ordinary ref now. Choose with git "
				"merge, git reset or git branch -D, and then use --keep both.",
				packed ? "packed" : "changed", ref);
			return false;
		}
		if (is_checked_out(h, c, ref)) {
			(void)snprintf(
				why, size,
				"%s is checked out, and keeping one side would remove it. "
				"Change to another branch with git switch, or use --keep both.",
				ref);
			return false;
		}
	}
	return true;
}

bool gitconflict_may_rename(struct host *h, const struct gitconflict *c, const struct shown *copy)
{
	struct ref_name path, original;

	host_lock(h);
	const bool found = path_in_repo(node_view(host_node(h)), c->repo, *copy, &path);

	host_unlock(h);
	if (!found || !original_of(path.text, &original) ||
	    !strcmp(original.text, "refs/heads/HEAD")) /* it stands for a detached HEAD */
		return false;
	return !c->packed || !gitpacked_has_below(c->packed, bytes_text(original.text));
}

static bool same_device(struct node *n, uint64_t writer, uint64_t other)
{
	const struct device_id a = node_author_device(n, writer), b = node_author_device(n, other);

	return !memcmp(&a, &b, sizeof(a));
}

/* Return true if the device of writer has replaced HEAD in dir after the timestamp t. */
static bool has_switched(struct node *n, struct inode_id dir, uint64_t writer, uint64_t t)
{
	struct past_version head;
	struct shown s;

	if (view_lookup(node_view(n), dir, bytes_text("HEAD"), &s) ||
	    past_version(node_view(n), s.file, PAST_NOW, &head))
		return false;
	const bool switched = head.t > t && same_device(n, head.dot.inc, writer);

	past_version_fini(&head);
	return switched;
}

/* A refresh changes only fields of fixed size.  Staging a change adds or removes an entry, or
 * shortens the cached tree.  A checkout may keep the size, but replaces HEAD. */
static bool is_refreshed(struct node *n, struct inode_id dir, const struct past_versions *index)
{
	const struct past_version *now = index->at;

	for (const struct past_version *p = now; p < index->at + index->count; p++)
		if (!same_device(n, p->dot.inc, now->dot.inc))
			return manifest_size(past_bytes(p)) == manifest_size(past_bytes(now)) &&
			       !has_switched(n, dir, now->dot.inc, p->t);
	return false;
}

bool gitconflict_is_refreshed_index(struct host *h, const struct shown *s)
{
	const struct bytes name = {s->name, s->name_len};
	struct past_versions index = {0};

	if (!bytes_equal(name, bytes_text("index")))
		return false;
	host_lock(h);
	struct node *n = host_node(h);
	const bool refreshed =
		!past_versions(node_view(n), &(struct past_dir){1, {s->at}}, name, &index) &&
		index.count && is_refreshed(n, s->at, &index);

	host_unlock(h);
	past_versions_fini(&index);
	return refreshed;
}

struct repair {
	struct host *host;
	struct inode_id repo;
};

static bool is_repaired(void *arg)
{
	const struct repair *r = arg;

	host_lock(r->host);
	const bool queued = node_git_is_queued(host_node(r->host), r->repo);

	host_unlock(r->host);
	return !queued;
}

enum err gitconflict_repair(struct host *h, struct inode_id repo)
{
	const enum err e = host_step(h, &(struct event){.kind = EV_GIT, .git.repo = repo});

	if (e)
		return e;
	return host_wait(h, (struct eventcount_limits){.timeout_ms = REPAIR_MS}, is_repaired,
			 &(struct repair){h, repo})
		       ? ERR_OK
		       : fail(ERR_TIMEDOUT);
}
