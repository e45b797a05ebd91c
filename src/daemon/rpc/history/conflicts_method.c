// SPDX-License-Identifier: MIT
/*
 * conflicts_method.c - the control method "conflicts"
 *
 * Each conflicting entry is listed with its authors and the version that both sides had.  All
 * conflicts inside a git repository are listed and counted as one.
 */
#include "daemon/rpc/history/conflicts_method.h"
#include "codec/manifest.h"
#include "daemon/rpc/conflict_count.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/history/git_tips.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "os/ctl.h"
#include "replica/parts/query/node_parties.h"
#include "replica/plans/conflict_set.h"
#include "replica/tree/query/doubled.h"
#include "replica/tree/query/emptied.h"
#include "replica/tree/query/joined.h"
#include "replica/tree/query/lineage.h"
#include <stdlib.h>

#define LIST_BYTES_MAX (CTL_BYTES_MAX - 65536u) /* of the list, in one answer */
#define PATH_BYTES (PATHS_MAX * 8)
#define REPO_ENTRIES_MAX 256

static const struct {
	const char *kind, *text;
} kinds[] = {
	[CONFLICT_CONTENT] = {"content", "edited twice"},
	[CONFLICT_NAME] = {"name", "two entries of one name"},
	[CONFLICT_KEPT] = {"kept", "removed on one computer and edited on another, so it was kept"},
	[CONFLICT_RENAMED_TWICE] = {"renamed-twice", "renamed twice"},
	[CONFLICT_COPY] = {"copy", "conflict copy"},
	[CONFLICT_MOVE_SKIPPED] = {"move-skipped", "a move that would make a loop"},
	[CONFLICT_SURVIVORS] = {"survivors", "folder removed while it was filled"},
	[CONFLICT_RENAMED] =
		{"renamed",
		 "edited on one computer while another gave its name to a different file"},
	[CONFLICT_EMPTIED] = {"emptied",
			      "moved on one computer while another deleted it with its files"},
	[CONFLICT_JOINED] = {"joined",
			     "two directories got the same name, so their files are mixed"}};

const char *conflicts_method_kind_text(enum conflict_kind kind)
{
	return kinds[kind].text;
}

static void add_version(json_t *o, struct node *n, const struct past_version *v)
{
	char name[MEMBER_NAME_MAX + 1];

	(void)node_author(n, v->dot.inc, name);
	field_set(o, "device", tell_text(name));
	field_set_signed(o, "time_ms", v->written_ms);
	field_set_signed(o, "size", (json_int_t)manifest_size(past_bytes(v)));
	field_set(o, "inode", version_request_id(v->inode.inc, v->inode.op));
	field_set(o, "version", version_request_id(v->dot.inc, v->dot.op));
}

static void add_side(json_t *o, struct node *n, const struct shown *entry,
		     const struct past_version *v)
{
	const struct side_source source = node_parties_find_source(n, entry, v);
	char name[MEMBER_NAME_MAX + 1];

	add_version(o, n, v);
	(void)node_author(n, source.writer, name);
	field_set(o, "device", tell_text(name));
	if (source.is_via)
		field_set(o, "stored_for", tell_text(source.via));
}

/* Describe the side that has removed the file. */
static json_t *removal_json(struct node *n, const struct past_conflict *c)
{
	char name[MEMBER_NAME_MAX + 1];

	(void)node_author(n, c->removed.inc, name);
	return json_pack("{s:s, s:o, s:I}", "state", "removed", "device", tell_text(name),
			 "time_ms", (json_int_t)c->removed_ms);
}

/* Add the version of each side, and the one that both had seen.  The caller holds the lock. */
static enum err add_versions(json_t *o, struct node *n, const struct shown *s, char *path)
{
	struct past_conflict c;
	enum err e = past_conflict(node_view(n), s, &c);

	if (e)
		return e;
	if (c.mine.content_len)
		add_side(o, n, s, &c.mine);
	if (c.other.kind) {
		json_t *other = json_object();

		tell_path_of(node_view(n), &c.other, path, PATH_BYTES);
		tell_put(other, "path", path);
		field_set_text(other, "type", tell_type(c.other.type));
		if (c.theirs.content_len)
			add_side(other, n, &c.other, &c.theirs);
		field_set(o, "with", other);
	} else if (c.removed.t) {
		field_set(o, "with", removal_json(n, &c));
	}
	if (c.base.content_len) {
		json_t *base = json_object();

		add_version(base, n, &c.base);
		field_set(o, "base", base);
	}
	past_conflict_fini(&c);
	return ERR_OK;
}

static void set_file_time(json_t *side, struct view *v, struct inode_id file)
{
	struct view_attr attr;

	if (!view_stat(v, file, &attr))
		field_set_signed(side, "time_ms", attr.mtime_ns / 1000000);
}

/* Give a pair from an adoption the files' own dates.  The later adoption is not the later work. */
static void add_adopted(json_t *o, struct view *v, const struct shown *copy)
{
	struct shown rival;

	if (!doubled_is_conflict(v, copy, &rival))
		return;
	field_set_flag(o, "adopted", true);
	field_set_text(o, "what", "two versions since an adoption; the dates are the files' own");
	set_file_time(o, v, copy->id);
	set_file_time(json_object_get(o, "with"), v, rival.id);
}

/* Name the device that moved a directory, and the one that emptied it. */
static void add_emptied(json_t *o, struct node *n, const struct shown *dir)
{
	char name[MEMBER_NAME_MAX + 1];
	struct emptied sides;

	if (dir->type != TYPE_DIR || !emptied_find(node_view(n), dir->id, &sides))
		return;
	(void)node_author(n, sides.move.dot.inc, name);
	field_set(o, "moved_by", tell_text(name));
	(void)node_author(n, sides.removal.dot.inc, name);
	field_set(o, "emptied_by", tell_text(name));
}

/* List the former paths of the directories that a rename has joined, and who renamed them. */
static void add_joined(json_t *o, struct node *n, const struct shown *dir, char *path)
{
	struct joined joined;

	if (dir->type != TYPE_DIR || !joined_find(node_view(n), dir->id, &joined))
		return;
	json_t *list = json_array();

	for (const struct joined_part *p = joined.at; p < joined.at + joined.count; p++) {
		struct shown former = {.kind = SHOWN_DIR,
				       .type = TYPE_DIR,
				       .at = p->from.parent,
				       .name_len = p->from.name_len};
		char name[MEMBER_NAME_MAX + 1];
		json_t *part = json_object();

		memcpy(former.name, p->from.name, p->from.name_len);
		if (view_is_shown(node_view(n), former.at)) {
			tell_path_of(node_view(n), &former, path, PATH_BYTES);
			tell_put(part, "path", path);
		}
		(void)node_author(n, p->renamer, name);
		field_set(part, "device", tell_text(name));
		(void)json_array_append_new(list, part);
	}
	field_set(o, "renamed_from", list);
}

struct listing {
	json_t *list;
	size_t bytes;
	uint64_t left_out; /* the conflicts that did not fit */
	const char *folder;
	struct host *host; /* of that folder */
	char *path; /* scratch space */
	struct git_conflict *repos; /* of the folder */
	json_t *repo_entries; /* an array for each of them */
	enum err bad;
};

static bool list_add(struct listing *l, json_t *take)
{
	size_t bytes = json_dumpb(take, NULL, 0, JSON_COMPACT) + 1;

	if (l->bytes + bytes > LIST_BYTES_MAX) {
		json_decref(take);
		return false;
	}
	l->bytes += bytes;
	(void)json_array_append_new(l->list, take);
	return true;
}

/* Yields the lock, because the answer may depend on all versions of the file. */
static bool is_edited_twice(struct host *h, const struct conflict *c)
{
	hosthistory_set_yielding(h, true);
	const bool result = lineage_is_edited_twice(node_view(host_node(h)), c);

	hosthistory_set_yielding(h, false);
	return result;
}

static bool list_conflict(void *arg, struct node *n, const struct conflict *c)
{
	struct listing *l = arg;
	struct git_conflict *repo;

	l->bad = git_conflict_add(&l->repos, node_view(n), &c->s, &repo);
	if (repo && repo->number == json_array_size(l->repo_entries))
		(void)json_array_append_new(l->repo_entries, json_array());
	if (l->bad || l->left_out) { /* The answer is full. */
		l->left_out += !repo;
		return !l->bad;
	}
	json_t *o = json_object();

	tell_path_of(node_view(n), &c->s, l->path, PATH_BYTES);
	field_set(o, "folder", tell_text(l->folder));
	tell_put(o, "path", l->path);
	field_set_text(o, "kind", kinds[c->kind].kind);
	field_set_text(o, "what", kinds[c->kind].text);
	const struct inode_id unit = conflict_set_find_unit(node_view(n), c->s, INODE_ROOT);

	if (!inode_none(unit) && !view_path(node_view(n), unit, l->path, PATH_BYTES))
		tell_put(o, "repository", l->path);
	add_emptied(o, n, &c->s);
	add_joined(o, n, &c->s, l->path);
	l->bad = add_versions(o, n, &c->s, l->path);
	add_adopted(o, node_view(n), &c->s);
	json_t *others = conflict_count_others(n, c);

	if (others)
		field_set(o, "others", others);
	if (is_edited_twice(l->host, c))
		field_set_flag(o, "edited_twice", true);
	json_t *entries = repo ? json_array_get(l->repo_entries, repo->number) : NULL;

	if (repo && json_array_size(entries) < REPO_ENTRIES_MAX)
		(void)json_array_append_new(entries, o);
	else if (repo)
		json_decref(o);
	else if (!list_add(l, o))
		l->left_out++;
	return !l->bad;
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

static json_t *describe_repo(struct listing *l, struct host *h, struct git_conflict *repo)
{
	json_t *entries = json_array_get(l->repo_entries, repo->number);

	host_lock(h);
	if (view_path(node_view(host_node(h)), repo->repo, l->path, PATH_BYTES))
		l->path[0] = 0;
	host_unlock(h);
	json_t *o = json_copy(main_entry(entries, l->path));

	(void)json_object_del(o, "path_hex");
	tell_put(o, "path", l->path);
	field_set_text(o, "kind", "git");
	field_set_text(o, "what", "git repository changed on several computers");
	for (size_t i = 0; i < json_array_size(entries); i++)
		if (!json_object_get(json_array_get(entries, i), "others"))
			(void)json_object_del(o, "others");
	field_set(o, "tips", git_tips_describe(h, repo));
	field_set(o, "entries", json_incref(entries));
	field_set_flag(o, "needs_repair", repo->needs_repair);
	return o;
}

static void list_repo(struct listing *l, struct host *h, struct git_conflict *repo)
{
	if (l->left_out || !list_add(l, describe_repo(l, h, repo)))
		l->left_out++;
}

static enum exits on_conflicts(struct asked *a)
{
	struct listing l = {
		.list = json_array(), .repo_entries = json_array(), .path = malloc(PATH_BYTES)};
	json_t *mounts = json_object(), *quarantine = json_object(), *names = json_object();
	char name[MEMBER_NAME_MAX + 1];
	struct folders_where where;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); i++) {
		if (a->folder ? f != a->folder : guest_list_is_hidden(a->d, f)) {
			loop_put(a->d->loop, f);
			continue;
		}
		folders_where(a->d, f, &where);
		field_set(mounts, f->name, tell_text(where.dir));
		field_set(quarantine, f->name, tell_quarantine(a->d, f));
		host_lock(f->host);
		node_display_name(host_node(f->host), &a->d->device.pub, name);
		host_unlock(f->host);
		field_set(names, f->name, tell_text(name));
		l.folder = f->name;
		l.host = f->host;
		l.bad = ERR_OK;
		if (!l.path || host_conflicts(f->host, list_conflict, &l) || l.bad)
			report(REPORT_WARN,
			       "cannot list the conflicts of \"%s\". To check its store, run: "
			       "peerfs daemon stop && peerfs fsck %s",
			       f->name, f->name);
		for (struct git_conflict *repo = l.repos; repo; repo = repo->next)
			list_repo(&l, f->host, repo);
		git_conflict_free(l.repos);
		l.repos = NULL;
		(void)json_array_clear(l.repo_entries);
		loop_put(a->d->loop, f);
	}
	free(l.path);
	json_decref(l.repo_entries);
	a->result = json_pack("{s:o, s:o, s:o, s:o, s:I}", "own_names", names, "mounts", mounts,
			      "quarantine", quarantine, "conflicts", l.list, "left_out",
			      (json_int_t)l.left_out);
	return EXIT_DONE;
}

const struct method conflicts_methods[] = {
	{"conflicts", BY_NAME | OR_ALL | NAMES_SKIPPED | AT_ONCE, on_conflicts, KEEPS_DATA},
	{0},
};
