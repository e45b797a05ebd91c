// SPDX-License-Identifier: MIT
/*
 * git_conflict.c - the conflicts inside one git repository, seen as one conflict between tips
 *
 * One commit on each of two devices leaves conflict copies of a ref, its reflog, the index and
 * more. A user thinks of branches, so this module gathers the entries by repository and reads the
 * refs that they concern.  A ref counts if it or its reflog is in conflict: git gc moves the copy
 * of a ref into packed-refs, and only the copy of the reflog then shows that it is undecided.
 */
#include "replica/plans/git_conflict.h"
#include "base/room.h"
#include "codec/manifest.h"
#include "replica/parts/fs/node_git.h"
#include "replica/special/repo.h"
#include "replica/tree/git/gitpacked.h"
#include "replica/tree/names.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/past.h"
#include <stdio.h>
#include <stdlib.h>

#define PACKED_REFS "packed-refs"

void git_conflict_free(struct git_conflict *list)
{
	while (list) {
		struct git_conflict *c = list;

		list = c->next;
		map_free(c->refs);
		map_free(c->packed);
		free(c->tips.at);
		free(c->reftables);
		free(c);
	}
}

/* ---- names ---- */

/* Write the path of an entry from the git directory.  Return false if it is too long. */
static bool path_in_repo(struct view *v, struct inode_id repo, struct shown s,
			 struct git_ref_name *ret)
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

bool git_conflict_original(const char *ref, struct git_ref_name *ret)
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

static struct git_conflict *find_or_add(struct git_conflict **list, struct inode_id repo)
{
	uint32_t number = 0;

	for (; *list && !inode_equal((*list)->repo, repo); number++)
		list = &(*list)->next;
	if (*list)
		return *list;
	struct git_conflict *c = malloc(sizeof(*c));

	if (!c)
		return NULL;
	*c = (struct git_conflict){.number = number, .repo = repo, .refs = map_new()};
	if (c->refs)
		return *list = c;
	git_conflict_free(c);
	return NULL;
}

/* Return the key of a ref in c->refs, which includes the NUL. */
static struct bytes key_of(const char *ref)
{
	return (struct bytes){(const uint8_t *)ref, strlen(ref) + 1};
}

static bool is_listed(const struct git_conflict *c, const char *ref)
{
	struct bytes value;

	return map_get(c->refs, key_of(ref), &value) && value.len;
}

static enum err put_ref(struct git_conflict *c, const char *ref, bool listed)
{
	return map_put(c->refs, key_of(ref), bytes_text(listed || is_listed(c, ref) ? "1" : ""));
}

/* Note a ref and its original. */
static enum err add_ref(struct git_conflict *c, const char *ref, bool listed)
{
	struct git_ref_name original;
	const enum err e = put_ref(c, ref, listed);

	return e || !git_conflict_original(ref, &original) ? e : put_ref(c, original.text, false);
}

enum err git_conflict_add(struct git_conflict **list, struct view *v, const struct shown *entry,
			  struct git_conflict **ret)
{
	const bool dated = names_is_dated((struct bytes){entry->name, entry->name_len});
	struct gitdir_place place;
	struct git_ref_name path;

	*ret = NULL;
	if (entry->kind == SHOWN_ROOT || !gitdir_locate(v, entry->at, &place))
		return ERR_OK;
	struct git_conflict *c = *ret = find_or_add(list, place.repo);

	if (!c)
		return fail(ERR_NOMEM);
	c->needs_repair |= dated && (place.area == GITDIR_REFS || place.area == GITDIR_LOGS ||
				     place.area == GITDIR_REFTABLE);
	if (entry->type != TYPE_FILE || !path_in_repo(v, place.repo, *entry, &path))
		return ERR_OK;
	c->needs_repair |=
		dated && bytes_prefix(bytes_text(path.text), bytes_text(PACKED_REFS " "));
	if (place.area == GITDIR_REFS)
		return add_ref(c, path.text, true);
	if (bytes_prefix(bytes_text(path.text), bytes_text("logs/refs/")))
		return add_ref(c, path.text + strlen("logs/"), false);
	return ERR_OK;
}

bool git_conflict_repo_at(struct view *v, const struct shown *entry, struct inode_id *ret)
{
	struct shown dir = *entry;

	if (entry->type != TYPE_DIR)
		return false;
	if (!gitdir_is_repo(v, entry->id) &&
	    (view_lookup(v, entry->id, bytes_text(REPO_DOT_GIT), &dir) ||
	     !gitdir_is_repo(v, dir.id)))
		return false;
	*ret = dir.id;
	return true;
}

/* ---- tips ---- */

/* A copy that a repair created from packed-refs or HEAD is a version by the repairing device, so
 * only its name tells whose tip it is. */
bool git_conflict_author(struct node *n, struct bytes file_name, uint64_t writer,
			 char ret[MEMBER_NAME_MAX + 1])
{
	const bool own = node_author(n, writer, ret);
	char label[GITREF_LABEL_MAX + 1];
	struct bytes stem, named;

	if (!gitref_conflict_parts(file_name, &stem, &named))
		return own;
	node_git_label(n, writer, label);
	if (bytes_equal(named, bytes_text(label)))
		return own;
	(void)snprintf(ret, MEMBER_NAME_MAX + 1, "%.*s", (int)named.len, (const char *)named.at);
	node_git_label(n, 0, label);
	return bytes_equal(named, bytes_text(label));
}

void git_conflict_plan_read(struct git_conflict *c, struct view *v, struct plan_actions *list)
{
	struct view_attr attr;
	struct shown file;

	plan_actions_reset(list);
	c->packer = 0;
	if (view_lookup(v, c->repo, bytes_text(PACKED_REFS), &file) || file.type != TYPE_FILE)
		return;
	if (view_stat(v, file.id, &attr) || !attr.version.inc)
		return;
	c->packer = attr.version.inc;
	plan_actions_add(list, (struct plan_action){
				       .kind = PLAN_READ,
				       .version = {file.file, attr.version, GITSCAN_BYTES_MAX}});
}

/* Add the packed conflict copies of a ref, unless a copy that is still a file explains its
 * conflict. The copies of a ref and of its reflog can be from different devices, and so have
 * different names. */
static void add_packed_copies(struct view *v, struct git_conflict *c, const char *ref)
{
	char text[GITREF_PATH_MAX + sizeof(".conflict-")];
	struct bytes key, value;
	struct git_ref_name copy;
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

/* Fill in the tip of tip->ref.  Returns false if the ref has none. */
static bool read_tip(struct node *n, const struct git_conflict *c, struct git_tip *tip)
{
	const char *ref = tip->ref.text, *slash = strrchr(ref, '/');
	struct view_attr attr = {.version.inc = c->packer};
	struct bytes packed = {0};
	struct shown file;

	tip->is_packed = c->packed && map_get(c->packed, bytes_text(ref), &packed);
	if (!lookup_path(node_view(n), c->repo, ref, &file) && file.type == TYPE_FILE) {
		if (view_stat(node_view(n), file.id, &attr) ||
		    !gitscan_oid(attr.content, &tip->commit))
			return false;
	} else if (tip->is_packed) {
		assert(packed.len == sizeof(tip->commit));
		memcpy(&tip->commit, packed.at, sizeof(tip->commit));
	} else {
		return false;
	}
	(void)git_conflict_author(n, bytes_text(slash ? slash + 1 : ref), attr.version.inc,
				  tip->device);
	return true;
}

enum err git_conflict_list_tips(struct git_conflict *c, const struct plan_context *cx,
				const struct plan_actions *read, struct git_tips *ret)
{
	struct bytes key = bytes_text(""), value;
	struct git_tip tip;

	map_free(c->packed);
	c->packed = NULL;
	if (c->packer && !read->error)
		(void)!gitpacked_parse(wr_view(&read->data), &c->packed);
	while (map_next(c->refs, key, true, &key, &value)) {
		struct git_tip *at = room_for_one(ret->at, ret->count, &ret->room, sizeof(*at));

		if (!at)
			return fail(ERR_NOMEM);
		ret->at = at;
		assert(key.len <= sizeof(tip.ref.text));
		memcpy(tip.ref.text, key.at, key.len); /* The map may grow. */
		key.at = (const uint8_t *)tip.ref.text;
		if (c->packed && !c->has_tips)
			add_packed_copies(plan_context_view(cx), c, tip.ref.text);
		if (read_tip(cx->node, c, &tip))
			at[ret->count++] = tip;
		plan_context_yield(cx);
	}
	return ERR_OK;
}

/* ---- resolving ---- */

static bool is_checked_out(struct view *v, const struct git_conflict *c, const char *ref)
{
	char line[GITREF_PATH_MAX + sizeof("ref: \n")];
	struct manifest contents;
	struct view_attr attr;
	struct shown head;

	if (view_lookup(v, c->repo, bytes_text("HEAD"), &head) || head.type != TYPE_FILE)
		return false;
	if (view_stat(v, head.id, &attr) || manifest_decode(attr.content, &contents))
		return false;
	(void)snprintf(line, sizeof(line), "ref: %s\n", ref);
	return contents.is_inline && bytes_equal(contents.data, bytes_text(line));
}

enum git_obstacle git_conflict_check_sides(const struct git_conflict *c, struct view *v,
					   const struct git_tip **ret)
{
	struct git_ref_name original;

	assert(c->has_tips);
	for (uint32_t k = 0; k < c->tips.count; k++) {
		const struct git_tip *tip = *ret = &c->tips.at[k];

		if (!git_conflict_original(tip->ref.text, &original))
			continue;
		if (tip->is_packed)
			return GIT_COPY_PACKED;
		if (!is_listed(c, tip->ref.text))
			return GIT_COPY_CHANGED;
		if (is_checked_out(v, c, tip->ref.text))
			return GIT_COPY_CHECKED_OUT;
	}
	return GIT_NO_OBSTACLE;
}

bool git_conflict_may_rename(const struct git_conflict *c, struct view *v, const struct shown *copy)
{
	struct git_ref_name path, original;

	assert(c->has_tips);
	if (!path_in_repo(v, c->repo, *copy, &path) || !git_conflict_original(path.text, &original))
		return false;
	if (strcmp(original.text, "refs/heads/HEAD") == 0) /* It stands for a detached HEAD. */
		return false;
	return !c->packed || !gitpacked_has_below(c->packed, bytes_text(original.text));
}

static bool same_device(struct node *n, uint64_t writer, uint64_t other)
{
	const struct device_id a = node_author_device(n, writer), b = node_author_device(n, other);

	return !memcmp(&a, &b, sizeof(a));
}

static bool origin_of(struct view *v, const struct shown *file, struct origin *ret)
{
	struct view_attr attr;
	auto_past version = {0};

	if (file->type != TYPE_FILE || view_stat(v, file->id, &attr))
		return false;
	if (!ancestor_version(v, file->file, attr.version, &version))
		return false;
	*ret = version.h.o;
	return true;
}

/* Find the last write that has changed which commit is checked out in a git directory: that of
 * HEAD, or of its branch. */
static bool find_checkout(const struct git_conflict *c, struct view *v, struct inode_id dir,
			  struct origin *ret)
{
	static const char prefix[] = "ref: ";
	struct manifest contents;
	struct git_ref_name ref;
	struct view_attr attr;
	struct origin branch;
	struct shown s;

	if (view_lookup(v, dir, bytes_text("HEAD"), &s) || !origin_of(v, &s, ret))
		return false;
	if (view_stat(v, s.id, &attr) || manifest_decode(attr.content, &contents) ||
	    !contents.is_inline)
		return false;
	if (!bytes_prefix(contents.data, bytes_text(prefix))) /* It is detached. */
		return true;
	(void)snprintf(ref.text, sizeof(ref.text), "%.*s",
		       (int)(contents.data.len - strlen(prefix)),
		       (const char *)contents.data.at + strlen(prefix));
	ref.text[strcspn(ref.text, "\n")] = 0;
	if (lookup_path(v, c->repo, ref.text, &s) && lookup_path(v, c->repo, PACKED_REFS, &s))
		return false;
	if (!origin_of(v, &s, &branch))
		return false;
	if (branch.t > ret->t)
		*ret = branch;
	return true;
}

bool git_conflict_is_index_of_head(const struct git_conflict *c, struct node *n,
				   const struct shown *copy, const struct shown *index)
{
	struct origin checkout, of_copy, of_index;
	struct view *v = node_view(n);

	if (!bytes_equal((struct bytes){index->name, index->name_len}, bytes_text("index")))
		return false;
	if (!find_checkout(c, v, index->at, &checkout))
		return false;
	if (!origin_of(v, copy, &of_copy) || !origin_of(v, index, &of_index))
		return false;
	/* A commit since the sides met was made from the index that has the name. */
	if (reg_saw(v, &checkout, &of_index))
		return false;
	return same_device(n, checkout.dot.inc, of_copy.dot.inc);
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

bool git_conflict_is_refreshed_index(struct node *n, const struct shown *entry)
{
	const struct bytes name = {entry->name, entry->name_len};
	struct past_versions index = {0};

	if (!bytes_equal(name, bytes_text("index")))
		return false;
	const enum err e =
		past_versions(node_view(n), &(struct past_dir){1, {entry->at}}, name, &index);
	const bool refreshed = !e && index.count && is_refreshed(n, entry->at, &index);

	past_versions_fini(&index);
	return refreshed;
}
