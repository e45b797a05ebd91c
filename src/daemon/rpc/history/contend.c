// SPDX-License-Identifier: MIT
/*
 * contend.c - conflicts: listed with whose they are and what both sides had, and ended
 *
 * The view lists entries, some for more than one reason; here each entry is one conflict.  Those
 * that contend for one name of a directory, and the copies that stand beside it by their names,
 * are a group, which ends as a whole, in one step.  All conflicts inside a git repository are
 * listed and counted as one (gitconflict.h).
 */
#include "daemon/rpc/history/contend.h"
#include "base/bisect.h"
#include "base/cleanup.h"
#include "base/room.h"
#include "daemon/rpc/history/gitconflict.h"
#include "daemon/rpc/history/refill.h"
#include "daemon/rpc/history/regain.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "os/ctl.h"
#include "replica/claims.h"
#include "replica/special/repo.h"
#include "replica/tree/names.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/past.h"
#include <stdarg.h>
#include <stdlib.h>

#define LIST_BYTES_MAX (CTL_BYTES_MAX - 65536u) /* of the list, in one answer */
#define PATH_BYTES (PATHS_MAX * 8) /* of what is shown */
#define GROUP_MAX 256
#define REPOSITORY "the git repository"
#define FAILED_MAX 100 /* told one by one */

/*
 * End the conflicts at absolute paths, with all also those below; of each what keep says stays:
 * "mine", "theirs", "both", "base", or the name of one.  The folder's conflicts are gone through
 * once.  EXIT_DONE if any has ended: *ret tells what has not.
 */
struct contend_ask {
	const char *const *paths;
	uint32_t count; /* at least 1 */
	const char *keep;
	bool all;
	bool whole_directories; /* each path is a directory of which one side stays */
	bool again; /* choose among the sides that it had at the previous choice */
	bool dry_run; /* only tell what would change in those directories */
	bool undoes_later; /* changes made there after the sides met may be undone */
	bool asks; /* if they may not, the caller wants the plan instead of an error */
	bool runs_git; /* the caller finishes the "repositories" of the answer */
	bool has_run_git; /* it has merged reftables, so a path may have no conflict left */
};

static bool same_entry(const struct shown *a, const struct shown *b)
{
	return inode_equal(a->at, b->at) && a->name_len == b->name_len &&
	       memcmp(a->name, b->name, a->name_len) == 0;
}

static const struct {
	const char *kind, *text;
} kinds[] = {[CONFLICT_CONTENT] = {"content", "edited twice"},
	     [CONFLICT_NAME] = {"name", "two entries of one name"},
	     [CONFLICT_KEPT] = {"kept", "removed here, edited there: kept"},
	     [CONFLICT_RENAMED_TWICE] = {"renamed-twice", "renamed twice"},
	     [CONFLICT_COPY] = {"copy", "conflict copy"},
	     [CONFLICT_MOVE_SKIPPED] = {"move-skipped", "a move that would make a loop"},
	     [CONFLICT_SURVIVORS] = {"survivors", "folder removed while it was filled"},
	     [CONFLICT_RENAMED] = {"renamed", "edited there by the name that another file got"},
	     [CONFLICT_EMPTIED] = {"emptied",
				   "moved on one device while another deleted it with its files"}};

const char *contend_kind_text(enum conflict_kind kind)
{
	/* The released texts of these two say "here" and "there", which is true on one device. */
	if (kind == CONFLICT_KEPT)
		return "removed on one device and edited on another, so it was kept";
	if (kind == CONFLICT_RENAMED)
		return "edited on one device while another gave its name to a different file";
	return kinds[kind].text;
}

/* Return the outermost directory of Mercurial, Subversion or Jujutsu between an entry and top. */
static struct inode_id find_unit(struct view *v, struct shown s, struct inode_id top)
{
	struct inode_id unit = {0, 0};

	while (!inode_equal(s.id, top) && s.kind != SHOWN_ROOT && !view_find(v, s.at, &s))
		if (repo_is_opaque((struct bytes){s.name, s.name_len}))
			unit = s.id;
	return unit;
}

/* ---- listing ---- */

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

/* A side that is no entry: who removed the file. */
static json_t *removal_json(struct node *n, const struct past_conflict *c)
{
	char name[MEMBER_NAME_MAX + 1];

	(void)node_author(n, c->removed.inc, name);
	return json_pack("{s:s, s:o, s:I}", "state", "removed", "device", tell_text(name),
			 "time_ms", (json_int_t)c->removed_ms);
}

/* Call past_conflict(), and also find a removal that an open file has outlasted.  That one comes
 * from this device's history, so it is not listed: all devices must show the same conflicts. */
static enum err find_sides(struct node *n, const struct shown *s, struct past_conflict *ret)
{
	const enum err e = past_conflict(node_view(n), s, ret);
	struct origin removal;

	if (!e && ancestor_pinned_removal(node_view(n), s, &removal)) {
		ret->removed = (struct stamp){removal.t, removal.dot.inc};
		ret->removed_ms = removal.time_ms;
	}
	return e;
}

/* Under the lock: who wrote what, and what both had seen. */
static enum err add_versions(json_t *o, struct node *n, const struct shown *s, char *path)
{
	struct past_conflict c;
	enum err e = past_conflict(node_view(n), s, &c);

	if (e)
		return e;
	if (c.mine.content_len)
		add_version(o, n, &c.mine);
	if (c.other.kind) {
		json_t *other = json_object();

		tell_path_of(node_view(n), &c.other, path, PATH_BYTES);
		tell_put(other, "path", path);
		field_set_text(other, "type", tell_type(c.other.type));
		if (c.theirs.content_len)
			add_version(other, n, &c.theirs);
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

struct listing {
	json_t *list;
	size_t bytes;
	uint64_t left_out; /* there was no room for these */
	const char *folder;
	char *path; /* room for one */
	struct gitconflict *repos; /* of the folder */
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

static bool list_conflict(void *arg, struct node *n, const struct conflict *c)
{
	struct listing *l = arg;
	struct gitconflict *repo;

	l->bad = gitconflict_add(&l->repos, node_view(n), &c->s, &repo);
	if (l->bad || l->left_out) { /* it is full */
		l->left_out += !repo;
		return !l->bad;
	}
	json_t *o = json_object();

	tell_path_of(node_view(n), &c->s, l->path, PATH_BYTES);
	field_set(o, "folder", tell_text(l->folder));
	tell_put(o, "path", l->path);
	field_set_text(o, "kind", kinds[c->kind].kind);
	field_set_text(o, "what", kinds[c->kind].text);
	const struct inode_id unit = find_unit(node_view(n), c->s, INODE_ROOT);

	if (!inode_none(unit) && !view_path(node_view(n), unit, l->path, PATH_BYTES))
		tell_put(o, "repository", l->path);
	add_emptied(o, n, &c->s);
	l->bad = add_versions(o, n, &c->s, l->path);
	if (repo && json_array_size(repo->entries) < GROUP_MAX)
		(void)json_array_append_new(repo->entries, o);
	else if (repo)
		json_decref(o);
	else if (!list_add(l, o))
		l->left_out++;
	return !l->bad;
}

static void list_repo(struct listing *l, struct host *h, struct gitconflict *repo)
{
	if (l->left_out || !list_add(l, gitconflict_describe(h, repo, l->path, PATH_BYTES)))
		l->left_out++;
}

static enum exits on_conflicts(struct asked *a)
{
	struct listing l = {.list = json_array(), .path = malloc(PATH_BYTES)};
	json_t *mounts = json_object(), *quarantine = json_object(), *names = json_object();
	char name[MEMBER_NAME_MAX + 1];
	struct folders_where where;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); i++) {
		if (a->folder && f != a->folder) {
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
		l.bad = ERR_OK;
		if (!l.path || host_conflicts(f->host, list_conflict, &l) || l.bad)
			report(REPORT_WARN,
			       "cannot list the conflicts of \"%s\". To check its store, run: "
			       "peerfs daemon stop && peerfs fsck %s",
			       f->name, f->name);
		for (struct gitconflict *repo = l.repos; repo; repo = repo->next)
			list_repo(&l, f->host, repo);
		gitconflict_free(l.repos);
		l.repos = NULL;
		loop_put(a->d->loop, f);
	}
	free(l.path);
	a->result = json_pack("{s:o, s:o, s:o, s:o, s:I}", "own_names", names, "mounts", mounts,
			      "quarantine", quarantine, "conflicts", l.list, "left_out",
			      (json_int_t)l.left_out);
	return EXIT_DONE;
}

/* ---- which are meant ---- */

struct listed { /* a conflict of a folder */
	enum conflict_kind kind;
	struct shown s;
	uint16_t file_len;
	uint8_t file[NAME_BYTES_MAX]; /* the name that it contends for */
	bool asked; /* to be ended */
	struct gitconflict *repo; /* NULL: it is in no git repository */
	bool is_ref, is_tables; /* a loose ref, or a list of reftables */
	struct inode_id unit; /* the directory of which one side is to stay, or none */
	bool whole; /* asked together with the rest of its repository */
};
struct all { /* of them, one group behind the other */
	struct listed *at;
	uint32_t count, room;
	struct gitconflict *repos;
	bool failed; /* memory ran out */
};

static struct bytes name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

/* The name that an entry would have without the conflict. */
static void wanted(const struct shown *s, uint8_t ret[NAME_BYTES_MAX], uint16_t *ret_len)
{
	size_t len;

	if (s->kind == SHOWN_COPY || s->suffixed || !names_original(name_of(s), ret, &len)) {
		len = s->nominal_len;
		memcpy(ret, s->nominal, len);
	}
	*ret_len = (uint16_t)len;
}

/* Directories contend with nobody. */
static struct listed listed_of(const struct shown *s, enum conflict_kind kind)
{
	struct listed l = {.kind = kind, .s = *s, .file_len = s->name_len};

	if (s->type == TYPE_DIR)
		memcpy(l.file, s->name, s->name_len);
	else
		wanted(s, l.file, &l.file_len);
	return l;
}

/* Those of one group are equal.  Directories come last: what is in them may be all that keeps
 * them. */
static int group_compare(const struct listed *a, const struct listed *b)
{
	int c = (a->s.type == TYPE_DIR) - (b->s.type == TYPE_DIR);

	if (!c)
		c = inode_compare(a->s.at, b->s.at);
	return c ? c
		 : bytes_compare((struct bytes){a->file, a->file_len},
				 (struct bytes){b->file, b->file_len});
}

static int listed_compare(const void *a, const void *b)
{
	const struct listed *x = a, *y = b;
	int c = group_compare(x, y);

	return c ? c : bytes_compare(name_of(&x->s), name_of(&y->s));
}

static bool list_one(void *arg, struct node *n, const struct conflict *c)
{
	struct all *l = arg;
	struct listed *grown = room_for_one(l->at, l->count, &l->room, sizeof(*grown));
	struct gitdir_place place;

	l->failed = !grown;
	if (!grown)
		return false;
	l->at = grown;
	struct listed *one = &l->at[l->count++];

	*one = listed_of(&c->s, c->kind);
	l->failed = gitconflict_add(&l->repos, node_view(n), &c->s, &one->repo) != ERR_OK;
	one->is_ref = one->repo && c->s.type == TYPE_FILE &&
		      gitdir_locate(node_view(n), c->s.at, &place) && place.area == GITDIR_REFS;
	one->is_tables =
		one->repo && !one->is_ref && names_is_dated(name_of(&c->s)) &&
		bytes_equal((struct bytes){one->file, one->file_len}, bytes_text("tables.list"));
	return !l->failed;
}

static void all_fini(struct all *l)
{
	gitconflict_free(l->repos);
	free(l->at);
	*l = (struct all){.count = 0};
}

/* One walk over all of a folder, however many are to be ended. */
static enum err list_all(struct host *h, struct all *l)
{
	enum err e = host_conflicts(h, list_one, l);

	if (!e && l->failed)
		e = fail(ERR_NOMEM);
	if (!e && l->count)
		qsort(l->at, l->count, sizeof(*l->at), listed_compare);
	return e;
}

/* Under the lock. */
static bool is_below(struct view *v, const struct shown *s, struct inode_id dir)
{
	struct shown up = *s;

	while (!inode_equal(up.at, dir))
		if (view_find(v, up.at, &up) || up.kind == SHOWN_ROOT)
			return false;
	return true;
}

/* The group of an entry. */
static bool ask_group(struct all *l, const struct shown *s, struct inode_id unit)
{
	const struct listed key = listed_of(s, CONFLICT_NONE);
	uint32_t low = BISECT(k, l->count, group_compare(&l->at[k], &key) < 0);

	bool any = low < l->count && group_compare(&l->at[low], &key) == 0;
	for (; low < l->count && group_compare(&l->at[low], &key) == 0; low++) {
		l->at[low].asked = true;
		l->at[low].unit = unit;
	}
	return any;
}

/* *any: whether there is a conflict at that path, in the git repository there or, with below, in
 * that directory.  ERR_NOENT: there is no such path. */
static enum err ask_path(struct host *h, struct all *l, const char *rest, bool below, bool *any)
{
	struct shown s;

	host_lock(h);
	struct view *v = node_view(host_node(h));
	enum err e = tell_walk(v, rest, &s);

	*any = !e && s.kind != SHOWN_ROOT && ask_group(l, &s, (struct inode_id){0, 0});
	struct inode_id repo = {0, 0};
	const bool is_repo = !e && gitconflict_repo_at(v, &s, &repo);

	for (uint32_t i = 0; !e && (below || is_repo) && s.type == TYPE_DIR && i < l->count; i++) {
		struct listed *one = &l->at[i];

		if ((one->repo && inode_equal(one->repo->repo, repo)) ||
		    (below && is_below(v, &one->s, s.id))) {
			*any = one->asked = true;
			one->whole = one->repo != NULL;
			one->unit = find_unit(v, one->s, s.id);
		}
		host_yield(h);
	}
	host_unlock(h);
	return e;
}

/* ---- the group ---- */

struct group {
	struct inode_id dir;
	uint16_t file_len;
	uint8_t file[NAME_BYTES_MAX]; /* the name that they contend for */
	bool placed; /* what is listed is where the one entry stands, not what is in it */
	bool has_survived; /* it is a directory that one side has removed */
	bool beside; /* a directory has that name: it stays */
	bool take_name; /* the entry that stays gets that name, although none has it */
	bool removed,
		removed_here; /* it is one file that was edited, and removed: by this device */
	uint32_t count; /* 0: it has ended */
	struct shown at[GROUP_MAX]; /* listed, and what has that name */
	bool own[GROUP_MAX]; /* written by this device */
	char authors[GROUP_MAX][MEMBER_NAME_MAX + 1], remover[MEMBER_NAME_MAX + 1];
};

static void group_add(struct node *n, struct group *g, const struct shown *s)
{
	struct view_attr a;

	for (uint32_t i = 0; i < g->count; i++)
		if (same_entry(&g->at[i], s))
			return;
	if (g->count == GROUP_MAX)
		return;
	uint64_t author = s->id.inc;

	if (!view_stat(node_view(n), s->id, &a) && a.version.inc)
		author = a.version.inc;
	g->own[g->count] = gitconflict_author(n, s, author, g->authors[g->count]);
	g->at[g->count++] = *s;
}

/* Whether the one entry there is contends with its own removal. */
static void find_removal(struct node *n, struct group *g)
{
	struct past_conflict c;

	if (g->count != 1 || find_sides(n, &g->at[0], &c))
		return;
	g->removed = c.removed.t > 0;
	g->removed_here = node_author(n, c.removed.inc, g->remover);
	past_conflict_fini(&c);
}

/* What is still there of a group of which count are listed. */
static void find_group(struct host *h, const struct listed *l, uint32_t count, struct group *g)
{
	struct shown s;

	memset(g, 0, offsetof(struct group, at));
	g->dir = l->s.at;
	g->file_len = l->file_len;
	memcpy(g->file, l->file, l->file_len);
	host_lock(h);
	struct node *n = host_node(h);

	for (uint32_t i = 0; i < count; i++) {
		if (view_lookup(node_view(n), g->dir, name_of(&l[i].s), &s) ||
		    !inode_equal(s.id, l[i].s.id))
			continue;
		g->has_survived |= l[i].kind == CONFLICT_SURVIVORS;
		g->placed |= l[i].kind == CONFLICT_RENAMED_TWICE || l[i].kind == CONFLICT_EMPTIED ||
			     l[i].kind == CONFLICT_MOVE_SKIPPED || g->has_survived;
		group_add(n, g, &s);
	}
	if (g->count && l->s.type != TYPE_DIR &&
	    !view_lookup(node_view(n), g->dir, (struct bytes){g->file, g->file_len}, &s)) {
		g->beside = s.type == TYPE_DIR;
		if (!g->beside)
			group_add(n, g, &s);
	}
	find_removal(n, g);
	host_unlock(h);
}

/* ---- ending it ---- */

struct reason { /* why a conflict was not resolved */
	struct folders_say released; /* the value of "why" in JSON, whose wording is fixed */
	char message[FOLDERS_TEXT]; /* for people; if it is empty, released is used */
};

__attribute__((format(printf, 2, 3))) static void explain(struct reason *r, const char *format, ...)
{
	const size_t used = strlen(r->message);
	va_list args;

	va_start(args, format);
	(void)vsnprintf(r->message + used, sizeof(r->message) - used, format, args);
	va_end(args);
}

static enum exits say_which(const struct group *g, const char *why, struct reason *r)
{
	struct folders_say *say = &r->released;
	size_t at = (size_t)snprintf(say->text, sizeof(say->text),
				     "%s: name the one that is to stay: --keep NAME, of", why);

	for (uint32_t i = 0; i < g->count && at < sizeof(say->text); i++)
		at += (size_t)snprintf(say->text + at, sizeof(say->text) - at, "%s \"%.*s\"",
				       i ? "," : "", (int)g->at[i].name_len,
				       (const char *)g->at[i].name);
	explain(r, ". Choose a version with --keep NAME, where NAME is one of");
	for (uint32_t i = 0; i < g->count; i++)
		explain(r, "%s \"%.*s\"", i ? "," : "", (int)g->at[i].name_len,
			(const char *)g->at[i].name);
	return EXIT_CONFLICT;
}

/* Of one entry there is nothing to choose: it may be there or not. */
static enum exits say_alone(const struct group *g, struct reason *r)
{
	struct folders_say *say = &r->released;

	if (g->has_survived)
		explain(r, "one device removed this directory, so files may be missing from it. "
			   "To get one device's whole side, use --whole on the topmost such "
			   "directory. To accept it as it is, use --keep both.");
	else
		explain(r,
			"there is no side to choose, because %s. Use --keep both to leave it "
			"where it is, or move or remove it.",
			g->placed ? "only its location is in conflict"
				  : "a directory of the same name exists and cannot be replaced");
	(void)snprintf(say->text, sizeof(say->text),
		       "\"%.*s\" %s: --keep both leaves it there and ends the conflict; if that is "
		       "wrong, move it or remove it",
		       (int)g->at[0].name_len, (const char *)g->at[0].name,
		       g->placed ? "has one place, and only that is in question"
				 : "stands beside a directory of its name, which stays");
	return EXIT_CONFLICT;
}

/* Return the only entry that the named device wrote, or -1.  The name of an entry takes precedence.
 */
static int32_t find_by_author(const struct group *g, const char *keep)
{
	int32_t found = -1;

	for (uint32_t i = 0; i < g->count; i++) {
		const bool matches = strcmp(g->authors[i], keep) == 0;

		if (bytes_equal(name_of(&g->at[i]), bytes_text(keep)) || (matches && found >= 0))
			return -1;
		found = matches ? (int32_t)i : found;
	}
	return g->count == 1 && (g->placed || g->beside) ? -1 : found;
}

/* Which entry is meant. */
static enum exits find_keep(const struct group *g, const char *keep, int32_t *ret, struct reason *r)
{
	const char *last = strrchr(keep, '/');
	const struct bytes name = bytes_text(last ? last + 1 : keep);
	bool mine = strcmp(keep, "mine") == 0, theirs = strcmp(keep, "theirs") == 0;
	uint32_t found = 0;

	for (uint32_t i = 0; i < g->count; i++) {
		bool hit =
			mine || theirs ? g->own[i] == mine : bytes_equal(name_of(&g->at[i]), name);

		if (!hit)
			continue;
		*ret = (int32_t)i;
		found++;
	}
	if (g->count == 1 && (g->placed || g->beside) && (mine || theirs || !found))
		return say_alone(g, r);
	if (found == 1)
		return EXIT_DONE;
	if (mine || theirs)
		explain(r, "%s from %s", found ? "several versions are" : "no version is",
			mine ? "this device" : "another device");
	else
		explain(r, "no version is named \"%s\"", keep);
	if (mine)
		return say_which(g, found ? "several are this device's" : "none is this device's",
				 r);
	if (theirs)
		return say_which(
			g, found ? "several are other devices'" : "none is another device's", r);
	return say_which(g, "there is no such entry in the conflict", r);
}

/* Return the entry that has the contested name, or -1. */
static int32_t name_holder(const struct group *g)
{
	for (uint32_t i = 0; i < g->count; i++)
		if (bytes_equal(name_of(&g->at[i]), (struct bytes){g->file, g->file_len}))
			return (int32_t)i;
	return -1;
}

/* The entry that gets the base, and the base.  Under the lock. */
static bool find_base(struct view *v, const struct group *g, int32_t *keep,
		      struct past_version *ret)
{
	*keep = MAX(name_holder(g), 0);
	for (uint32_t i = 0; i < g->count; i++) {
		struct past_conflict c;

		if (past_conflict(v, &g->at[i], &c))
			continue;
		*ret = c.base;
		c.base = (struct past_version){.t = 0};
		past_conflict_fini(&c);
		if (ret->content_len > 0)
			return true;
	}
	return false;
}

struct settle_attempt {
	struct host *host;
	struct settle request;
	enum err result;
};

static bool try_settle(void *arg)
{
	struct settle_attempt *a = arg;

	a->result = host_step(a->host, &(struct event){.kind = EV_SETTLE, .settle = a->request});
	return a->result != ERR_AGAIN;
}

static enum err settle(struct host *h, const struct group *g, int32_t keep,
		       const struct past_version *base)
{
	struct bytes names[GROUP_MAX];
	struct make what = {.type = TYPE_FILE, .mode = 0644};
	struct settle_attempt a = {.host = h,
				   .request = {.dir = g->dir,
					       .file = {g->file, g->file_len},
					       .names = names,
					       .count = g->count,
					       .keep = keep,
					       .take_name = g->take_name}};

	for (uint32_t i = 0; i < g->count; i++)
		names[i] = name_of(&g->at[i]);
	if (base) {
		what.content = past_bytes(base);
		what.mtime_ns = base->mtime_ns;
		a.request.base = &what;
	}
	return host_wait(h, VERSION_REQUEST_WAIT, try_settle, &a) ? a.result : fail(ERR_BUSY);
}

static enum exits say_failed(const char *path, enum err e, struct reason *r)
{
	struct folders_say *say = &r->released;

	explain(r, "%s",
		e == ERR_BUSY ? "it is being written. Close the file and try again." : err_text(e));
	(void)snprintf(say->text, sizeof(say->text), "%s: %s", path,
		       e == ERR_BUSY ? "it is being written: close it and try again" : err_text(e));
	return e == ERR_NOTDIR ? EXIT_NO_SUCH : exits_of(e);
}

/* A directory that stays because of what is in it, deep down: so do those between. */
static enum err settle_below(struct host *h, const struct all *l, struct group *g)
{
	const struct inode_id dir = g->at[0].id;
	enum err e = ERR_OK;

	for (uint32_t i = 0; i < l->count && !e; i++) {
		if (l->at[i].kind != CONFLICT_SURVIVORS)
			continue;
		host_lock(h);
		bool below = is_below(node_view(host_node(h)), &l->at[i].s, dir);

		host_unlock(h);
		if (!below)
			continue;
		g->dir = l->at[i].s.at;
		g->at[0] = l->at[i].s;
		e = settle(h, g, -1, NULL);
	}
	return e;
}

static bool is_side(const char *keep)
{
	return strcmp(keep, "mine") == 0 || strcmp(keep, "theirs") == 0;
}

/* Return true if --keep may name a device.  A git repository is resolved only by side. */
static bool may_be_device(const struct listed *l, const char *keep)
{
	return !l->repo && !is_side(keep) && strcmp(keep, "both") != 0 && strcmp(keep, "base") != 0;
}

/* The side that is to stay is the removal. */
static bool keeps_removal(const struct group *g, const struct listed *l, const char *keep)
{
	if (g->removed && may_be_device(l, keep))
		return strcmp(keep, g->remover) == 0 && strcmp(keep, g->authors[0]) != 0 &&
		       !bytes_equal(name_of(&g->at[0]), bytes_text(keep));
	return g->removed && g->own[0] != g->removed_here &&
	       strcmp(keep, g->removed_here ? "mine" : "theirs") == 0;
}

static enum err remove_all(struct host *h, const struct group *g)
{
	enum err e = ERR_OK;

	for (uint32_t i = 0; i < g->count && !e; i++)
		e = host_step(h, &(struct event){.kind = EV_UNLINK,
						 .by_daemon = true,
						 .name = {g->dir, name_of(&g->at[i])}});
	return e;
}

/* Give the entry that has stayed the contested name, if only copies were left.  The rename is a
 * separate step, because EV_SETTLE would replace a file that has taken the name meanwhile. */
static enum err take_free_name(struct host *h, const struct group *g, int32_t which)
{
	if (name_holder(g) >= 0 || g->beside || g->placed)
		return ERR_OK;
	return host_step(h, &(struct event){.kind = EV_RENAME,
					    .by_daemon = true,
					    .rename = {.from_dir = g->dir,
						       .to_dir = g->dir,
						       .from = name_of(&g->at[which]),
						       .to = {g->file, g->file_len},
						       .flags = LOCAL_NOREPLACE}});
}

/* Keep one entry.  If it is the conflict copy of a file with hard links, the file gets its
 * contents: a rename would leave the other links with the version that lost. */
static enum err keep_one(struct host *h, const struct group *g, int32_t which)
{
	const int32_t holder = name_holder(g);
	struct past_conflict c;
	struct view_attr a;

	if (holder < 0 || which == holder || !inode_derived(g->at[which].id))
		return settle(h, g, which, NULL);
	host_lock(h);
	struct node *n = host_node(h);
	const bool linked = !view_stat(node_view(n), g->at[holder].id, &a) && a.type == TYPE_FILE &&
			    a.nlink > 1;
	enum err e = linked ? past_conflict(node_view(n), &g->at[which], &c) : ERR_OK;
	const bool busy = node_is_written(n, g->at[which].id);

	host_unlock(h);
	if (e || !linked)
		return e ? e : settle(h, g, which, NULL);
	e = busy ? fail(ERR_BUSY) : settle(h, g, holder, &c.mine);
	past_conflict_fini(&c);
	return e;
}

struct ending { /* of conflicts, as asked */
	struct daemon *daemon;
	const struct contend_ask *ask;
	struct folder *folder; /* the one at hand, */
	struct all all; /* and its conflicts */
	struct group *g;
	char *path; /* PATH_BYTES: of the group, or what stands in its way, for the user */
	size_t mount_len; /* of path: where the folder is mounted */
	uint64_t ended, entries, failures;
	char file[NAME_BYTES_MAX + 1]; /* that the last one was about */
	json_t *failed;
	json_t *hidden; /* results that an ignored entry hides on this device */
	json_t *dropped; /* tips of git refs */
	json_t *directories; /* of which one side was kept */
	json_t *plans; /* for the directories that were left unchanged */
	json_t *repositories; /* that the caller finishes */
	enum exits exit; /* of the first that failed */
	struct folders_say *say; /* why */
	struct reason *why; /* the one at hand did */
};

/* Where an entry stands on this device. */
static void set_path(struct ending *x, const struct shown *s)
{
	host_lock(x->folder->host);
	tell_path_of(node_view(host_node(x->folder->host)), s, x->path + x->mount_len,
		     PATH_BYTES - x->mount_len);
	host_unlock(x->folder->host);
}

static enum exits to_base(struct ending *x, const struct listed *l)
{
	struct host *h = x->folder->host;
	const struct group *g = x->g;
	struct past_version base = {.t = 0};
	int32_t which;

	host_lock(h);
	bool any = find_base(node_view(host_node(h)), g, &which, &base);

	host_unlock(h);
	if (!any) {
		explain(x->why, "the version that both sides started from is not in the history. "
				"Use --keep mine, theirs, both or NAME.");
		(void)snprintf(x->why->released.text, sizeof(x->why->released.text),
			       "%s: no version is remembered that both sides had seen: "
			       "--keep mine, theirs, both, or a name",
			       x->path);
		return EXIT_CONFLICT;
	}
	enum err e = settle(h, g, which, &base);

	past_version_fini(&base);
	if (!e && !l->repo)
		e = take_free_name(h, g, which);
	if (e == ERR_BUSY) /* it is that one, and no other of the group */
		set_path(x, &g->at[which]);
	return e ? say_failed(x->path, e, x->why) : EXIT_DONE;
}

/* Return an entry from the side that is to stay, or -1.  Prefer the one that has the name, because
 * it has the work since the merge.  A refresh of the other side's index is not such work. */
static int32_t find_side(struct host *h, const struct group *g, const char *keep)
{
	const bool mine = strcmp(keep, "mine") == 0;
	const int32_t holder = name_holder(g);
	int32_t copy = -1;

	for (int32_t i = 0; i < (int32_t)g->count; i++)
		if (g->own[i] == mine && i != holder)
			copy = i;
	if (holder < 0 || g->own[holder] != mine)
		return copy;
	return copy >= 0 && gitconflict_is_refreshed_index(h, &g->at[holder]) ? copy : holder;
}

static const char *side_failure(enum err e)
{
	if (e == ERR_INVAL)
		return "--keep does not name exactly one side. Use --whole with --keep mine, "
		       "theirs or DEVICE.";
	if (e == ERR_AGAIN)
		return "a program or another device changed it meanwhile.";
	if (e == ERR_NODATA)
		return "the history no longer has all of that side.";
	if (e == ERR_REFUSED)
		return "another device has claimed a file in it. Run: peerfs claims";
	if (e == ERR_UNREACHABLE)
		return "no connected device has all files of that side. To see which devices are "
		       "connected, run: peerfs peers";
	return e == ERR_BUSY ? "a file in it is being written. Close the file and try again."
			     : err_text(e);
}

/* Return true if --keep can mean the device that wrote a record. */
static bool names_author(struct host *h, const char *keep, const struct origin *record)
{
	char name[MEMBER_NAME_MAX + 1];

	host_lock(h);
	const bool is_own = node_author(host_node(h), record->dot.inc, name);

	host_unlock(h);
	return strcmp(keep, is_side(keep) ? is_own ? "mine" : "theirs" : name) == 0;
}

/* Bring back the files of an emptied directory, if --keep asks for that. */
static enum exits choose_emptied(struct ending *x, const struct shown *dir,
				 const struct emptied *sides)
{
	struct host *h = x->folder->host;
	struct folders_say *say = &x->why->released;
	const char *keep = x->ask->keep;
	const bool refills = strcmp(keep, "base") == 0 || names_author(h, keep, &sides->move);
	const bool accepts = strcmp(keep, "both") == 0 || names_author(h, keep, &sides->removal);
	uint64_t count = 0;

	if (!refills && (accepts || bytes_equal(name_of(dir), bytes_text(keep))))
		return EXIT_DONE;
	if (refills == accepts)
		return folders_failed(
			say, EXIT_CONFLICT,
			"--keep does not name exactly one side. Use --keep base to bring the files "
			"back, or --keep both to leave the directory as it is.");
	const enum err e = refill_directory(h, dir, sides, &count);

	x->entries += count;
	if (e)
		return folders_failed(say, exits_of(e), "not all of its files were restored: %s",
				      side_failure(e));
	if (!count)
		return folders_failed(
			say, EXIT_CONFLICT,
			"this device's history has no files that are missing from it. Try a "
			"keeper, or use --keep both to leave the directory as it is.");
	return EXIT_DONE;
}

static enum exits end_emptied(struct ending *x, const struct shown *dir,
			      const struct emptied *sides)
{
	const enum exits bad = choose_emptied(x, dir, sides);

	if (bad)
		return bad;
	enum err e = settle(x->folder->host, x->g, -1, NULL);

	if (!e)
		e = settle_below(x->folder->host, &x->all, x->g);
	return e ? say_failed(x->path, e, x->why) : EXIT_DONE;
}

/* Return true if --keep applies to the lost files of a directory, in case it was emptied. */
static bool may_refill(const struct listed *l, const char *keep)
{
	if (l->s.type != TYPE_DIR || l->whole)
		return false;
	/* For the other kinds of conflict, choosing a side needs --whole. */
	return l->kind == CONFLICT_EMPTIED || strcmp(keep, "base") == 0;
}

static enum exits end_group(struct ending *x, const struct listed *l)
{
	struct host *h = x->folder->host;
	const char *keep = x->ask->keep;
	int32_t which = may_be_device(l, keep) ? find_by_author(x->g, keep) : -1;
	struct emptied emptied;
	enum err e;

	host_lock(h);
	const bool is_emptied =
		may_refill(l, keep) && emptied_find(node_view(host_node(h)), l->s.id, &emptied);
	const bool is_claimed = claims_protect(
		host_node(h), (struct place){x->g->dir, {x->g->file, x->g->file_len}});

	host_unlock(h);
	if (is_claimed)
		return folders_failed(&x->why->released, EXIT_CONFLICT,
				      "another device has claimed it. Run: peerfs claims");
	if (is_emptied)
		return end_emptied(x, &l->s, &emptied);
	/* The side that stays may have packed or deleted its ref, so that only copies are files. */
	const bool only_copies = l->is_ref && name_holder(x->g) < 0 && !x->g->placed;
	const int32_t side = l->repo && is_side(keep) ? find_side(h, x->g, keep) : -1;

	x->g->take_name = only_copies && !x->g->beside && gitconflict_may_rename(h, l->repo, &l->s);
	if (keeps_removal(x->g, l, keep) || (only_copies && is_side(keep) && side < 0)) {
		e = remove_all(h, x->g);
		return e ? say_failed(x->path, e, x->why) : EXIT_DONE;
	}
	if (strcmp(keep, "base") == 0)
		return to_base(x, l);
	enum exits bad = EXIT_DONE;

	if (is_side(keep) && (l->is_ref ? only_copies && x->g->count == 1 : l->whole))
		which = side < 0 ? name_holder(x->g) : side;
	else if (which < 0 && strcmp(keep, "both") != 0)
		bad = find_keep(x->g, keep, &which, x->why);
	if (bad)
		return bad;
	e = which < 0 ? settle(h, x->g, which, NULL) : keep_one(h, x->g, which);
	if (!e && which >= 0 && !l->repo)
		e = take_free_name(h, x->g, which);
	if (!e && x->g->at[0].type == TYPE_DIR && !x->ask->all) /* else those are asked for, too */
		e = settle_below(h, &x->all, x->g);
	return e ? say_failed(x->path, e, x->why) : EXIT_DONE;
}

static void note_failure(struct ending *x, const char *path, enum exits bad)
{
	const char *message = x->why->message[0] ? x->why->message : x->why->released.text;

	if (!x->failures++)
		x->exit = folders_failed(x->say, bad, "cannot resolve %s: %s", path, message);
	if (x->failures <= FAILED_MAX) {
		json_t *o = json_pack("{s:o, s:o}", "why", tell_text(x->why->released.text),
				      "message", tell_text(message));

		tell_put(o, "path", path);
		(void)json_array_append_new(x->failed, o);
	}
	x->why->message[0] = 0;
}

/* Note the tips of a repository before its first change, and check that a side can be chosen. */
static enum exits begin_repo(struct ending *x, const struct listed *l)
{
	struct host *h = x->folder->host;
	struct reason *r = x->why;

	if (l->repo->checked)
		return EXIT_DONE;
	if (!l->repo->tips)
		l->repo->tips = gitconflict_tips(h, l->repo);
	if (!l->whole || !is_side(x->ask->keep))
		return EXIT_DONE;
	l->repo->checked = true;
	if (gitconflict_may_choose(h, l->repo, r->message, sizeof(r->message)))
		return EXIT_DONE;
	(void)snprintf(r->released.text, sizeof(r->released.text), "%s", r->message);
	return EXIT_CONFLICT;
}

static void put_path_of(struct ending *x, json_t *o, const char *key, struct inode_id id)
{
	host_lock(x->folder->host);
	if (view_path(node_view(host_node(x->folder->host)), id, x->path + x->mount_len,
		      PATH_BYTES - x->mount_len))
		x->path[x->mount_len] = 0;
	host_unlock(x->folder->host);
	if (o)
		tell_put(o, key, x->path);
}

/* Leave the lists of reftables in a group to the caller, and with them their repository. */
static enum exits defer_tables(struct ending *x, const struct listed *l)
{
	const char *keep = x->ask->keep;
	const struct group *g = x->g;
	const int32_t holder = name_holder(g);
	const int32_t side = is_side(keep) ? find_side(x->folder->host, g, keep) : holder;
	struct inode_id gitdir = l->repo->repo;

	if (x->path[0] != '/')
		return folders_failed(
			&x->why->released, EXIT_CONFLICT,
			"git needs a mount to merge the branches. Run: peerfs mount %s",
			x->folder->name);
	if (!x->ask->runs_git || !l->whole || holder < 0 ||
	    (!is_side(keep) && strcmp(keep, "both") != 0))
		return folders_failed(&x->why->released, EXIT_CONFLICT,
				      "it holds all branches of one side. To keep them, run: "
				      "peerfs resolve REPOSITORY --keep both");
	host_lock(x->folder->host);
	(void)view_parent(node_view(host_node(x->folder->host)), g->dir, &gitdir);
	host_unlock(x->folder->host);
	if (!l->repo->reftables)
		l->repo->reftables = json_array();
	for (int32_t i = 0; i < (int32_t)g->count; i++) {
		if (i == holder)
			continue;
		json_t *o = json_pack("{s:o, s:o, s:b}", "device", tell_text(g->authors[i]),
				      "winner", tell_text(g->authors[holder]), "keep", i == side);

		put_path_of(x, o, "path", g->at[i].id);
		put_path_of(x, o, "gitdir", gitdir);
		(void)json_array_append_new(l->repo->reftables, o);
	}
	return EXIT_DONE;
}

static void note_repository(struct ending *x, const struct gitconflict *repo)
{
	if (x->path[0] != '/') /* git cannot check it without a mount */
		return;
	json_t *o = json_pack("{s:O*}", "reftables", repo->reftables);

	put_path_of(x, o, "path", repo->repo);
	(void)json_array_append_new(x->repositories, o);
}

/* Explain why a directory has no sides to choose from. */
static const char *why_no_sides(struct ending *x, const struct regain_choice *c)
{
	struct host *h = x->folder->host;
	bool any = false, has_git = false, has_unit = false, is_unit = false;

	if (c->again)
		return "the history has no earlier --whole for this directory. Leave out --again.";
	host_lock(h);
	for (const struct listed *l = x->all.at; l < x->all.at + x->all.count; l++) {
		if (!inode_equal(l->unit, c->dir))
			continue;
		const struct inode_id unit = find_unit(node_view(host_node(h)), l->s, INODE_ROOT);

		any = true;
		has_git |= l->repo != NULL;
		has_unit |= !inode_none(unit);
		is_unit |= inode_equal(unit, c->dir);
	}
	host_unlock(h);
	if (c->has_previous && !has_git)
		return "a side was already chosen. To finish or change that choice, which also "
		       "undoes all changes since then, add --again.";
	if (is_unit)
		return "it has changed since the sides met. Choosing single files can corrupt the "
		       "repository. Copy your work elsewhere, and clone or check it out again.";
	if (has_unit)
		return "it has changed since the sides met. To keep one side of the repository's "
		       "own data and of each file in conflict, use --all on the work tree instead "
		       "of --whole.";
	if (has_git)
		return "it has a git repository, whose branches peerfs merges when the sides meet. "
		       "Use --all instead of --whole. git status then shows what is left of the "
		       "other side.";
	if (any)
		return "its sides cannot be separated. Choosing single files can corrupt a "
		       "database, so copy the directory first. Then run: peerfs conflicts";
	return "it has no conflicts inside, and no concurrent changes were found. "
	       "To list the files that were removed from it, run: peerfs versions DIR";
}

/* Accept a kept directory and the conflicts below it.  Keeping a side may have uncovered more. */
static enum err accept_below(struct host *h, struct inode_id dir, struct group *g)
{
	struct all left = {0};
	enum err e = list_all(h, &left);

	for (uint32_t i = 0; i < left.count && !e; i++) {
		host_lock(h);
		const struct listed *l = &left.at[i];
		const bool below =
			is_below(node_view(host_node(h)), &l->s, dir) ||
			((l->kind == CONFLICT_SURVIVORS || l->kind == CONFLICT_EMPTIED) &&
			 inode_equal(l->s.id, dir));

		host_unlock(h);
		find_group(h, l, 1, g);
		if (below && g->count)
			e = settle(h, g, -1, NULL);
	}
	all_fini(&left);
	return e;
}

static void note_plan(struct ending *x, const struct regain_choice *c)
{
	json_t *o = json_pack("{s:I, s:I, s:O}", "changed", (json_int_t)c->changed, "later",
			      (json_int_t)c->later, "entries", c->plan);

	put_path_of(x, o, "path", c->dir);
	if (c->dry_run || x->ask->asks)
		(void)json_array_append(x->plans, o);
	else
		note_failure(
			x, x->path,
			folders_failed(&x->why->released, EXIT_CONFLICT,
				       "nothing was changed: it has changed since the sides met. "
				       "To see which changes would be undone, use --whole with "
				       "--dry-run. To undo them, use --whole with --yes."));
	json_decref(o);
}

/* Keep one side of a directory, and accept the entries that are left where they are. */
static void end_unit(struct ending *x, struct inode_id dir)
{
	struct host *h = x->folder->host;
	json_auto_t *plan = json_array();
	struct regain_choice c = {.dir = dir,
				  .keep = x->ask->keep,
				  .again = x->ask->again,
				  .dry_run = x->ask->dry_run,
				  .undoes_later = x->ask->undoes_later,
				  .plan = plan};

	host_lock(h);
	for (struct listed *l = x->all.at; l < x->all.at + x->all.count; l++)
		if (is_below(node_view(host_node(h)), &l->s, dir))
			l->unit = dir;
	host_unlock(h);
	enum err e = regain_side(h, &c);

	for (struct listed *l = x->all.at; l < x->all.at + x->all.count; l++)
		l->asked &= !inode_equal(l->unit, dir);
	if (!e && (c.dry_run || (c.later && !c.undoes_later))) {
		note_plan(x, &c);
		return;
	}
	if (!e)
		e = accept_below(h, dir, x->g);
	put_path_of(x, NULL, NULL, dir);
	x->entries += c.changed;
	x->ended += !e;
	if (e) {
		const bool is_conflict = e == ERR_STALE || e == ERR_INVAL || e == ERR_NODATA;
		const char *partly = "it was only partly restored (add --again to finish)";

		note_failure(
			x, x->path,
			folders_failed(&x->why->released, is_conflict ? EXIT_CONFLICT : exits_of(e),
				       "%s: %s", c.has_begun ? partly : "nothing was changed",
				       e == ERR_STALE ? why_no_sides(x, &c) : side_failure(e)));
		return;
	}
	json_t *o = json_pack("{s:I, s:o}", "changed", (json_int_t)c.changed, "other",
			      tell_text(c.other));

	tell_put(o, "path", x->path);
	(void)json_array_append_new(x->directories, o);
	(void)snprintf(x->file, sizeof(x->file), "the directory");
}

static void note_if_hidden(struct ending *x, const struct listed *l)
{
	struct shown result = l->s;
	struct mount_why why;

	result.name_len = l->file_len;
	memcpy(result.name, l->file, l->file_len);
	set_path(x, &result);
	if (json_array_size(x->hidden) < FAILED_MAX &&
	    !folders_why(x->daemon, x->folder, x->path + x->mount_len, &why) && why.exists &&
	    why.entry.hides)
		(void)json_array_append_new(x->hidden, tell_text(x->path));
}

static void end_listed(struct ending *x, const struct listed *l, uint32_t count)
{
	struct gitconflict *repo = l->repo;

	find_group(x->folder->host, l, count, x->g);
	const uint32_t entries = x->g->count;

	if (!entries || (l->whole && (repo->failed || (repo->reftables && !l->is_tables))))
		return;
	set_path(x, &x->g->at[0]);
	enum exits bad = repo ? begin_repo(x, l) : EXIT_DONE;

	if (!bad)
		bad = l->is_tables ? defer_tables(x, l) : end_group(x, l);
	if (bad) {
		if (repo)
			repo->failed = true;
		note_failure(x, x->path, bad);
		return;
	}
	x->ended += !l->whole || !repo->counted;
	x->entries += entries;
	if (l->whole) {
		repo->counted = true;
		(void)snprintf(x->file, sizeof(x->file), "%s", REPOSITORY);
	} else {
		(void)snprintf(x->file, sizeof(x->file), "%.*s", (int)l->file_len,
			       (const char *)l->file);
		note_if_hidden(x, l);
	}
}

/* Refs come first: if one cannot be decided, the index and HEAD of its repository must stay. */
static void end_asked(struct ending *x)
{
	for (uint32_t i = 0; i < x->all.count; i++) {
		const struct listed *l = &x->all.at[i];

		if (l->asked && !inode_none(l->unit) &&
		    (is_side(x->ask->keep) || may_be_device(l, x->ask->keep)))
			end_unit(x, l->unit);
	}
	for (int refs = 1; refs >= 0; refs--) {
		for (uint32_t i = 0, next; i < x->all.count; i = next) {
			const struct listed *l = &x->all.at[i];

			for (next = i + 1;
			     next < x->all.count && !group_compare(l, &x->all.at[next]);)
				next++;
			if (l->asked && (l->is_ref || l->is_tables) == refs)
				end_listed(x, l, next - i);
		}
	}
	for (struct gitconflict *repo = x->all.repos; repo; repo = repo->next) {
		if (repo->tips)
			gitconflict_dropped(x->folder->host, repo, repo->tips, x->dropped);
		if (repo->counted && repo->failed)
			x->ended--;
		else if (repo->counted)
			note_repository(x, repo);
	}
}

/* Repair the git repositories that a path concerns, because no writer may have done so yet.  Add
 * their number to *count. */
static enum err repair_repos(struct ending *x, const char *rest, uint32_t *count)
{
	struct host *h = x->folder->host;
	struct inode_id named = {0, 0};
	struct gitdir_place place;
	struct shown s, dir;
	enum err e = ERR_OK;

	host_lock(h);
	struct view *v = node_view(host_node(h));
	const bool found = !tell_walk(v, rest, &s);

	/* Keeping both copies of a ref must not leave one with a name that git rejects. */
	if (found && !gitconflict_repo_at(v, &s, &named) && strcmp(x->ask->keep, "both") == 0 &&
	    gitdir_locate(v, s.at, &place))
		named = place.repo;
	host_unlock(h);
	if (!inode_none(named)) {
		++*count;
		e = gitconflict_repair(h, named);
	}
	for (const struct gitconflict *repo = x->all.repos; repo && found && x->ask->all && !e;
	     repo = repo->next) {
		host_lock(h);
		const bool below = !view_find(v, repo->repo, &dir) && dir.kind != SHOWN_ROOT &&
				   is_below(v, &dir, s.id);

		host_unlock(h);
		*count += below;
		e = below ? gitconflict_repair(h, repo->repo) : ERR_OK;
	}
	return e;
}

/* List the conflicts again after a repair.  A group that was asked for stays so. */
static enum err list_again(struct ending *x)
{
	struct all before = x->all;

	x->all = (struct all){.count = 0};
	const enum err e = list_all(x->folder->host, &x->all);

	for (uint32_t i = 0; i < before.count && !e; i++) {
		const struct listed *was = &before.at[i];

		if (!was->asked)
			continue;
		bool left = ask_group(&x->all, &was->s, was->unit);

		for (uint32_t k = 0; was->whole && !was->repo->counted && k < x->all.count; k++) {
			struct listed *l = &x->all.at[k];

			if (l->repo && inode_equal(l->repo->repo, was->repo->repo))
				left = l->asked = l->whole = true;
		}
		if (was->repo && !was->repo->counted && !left) { /* the repair has ended it */
			x->ended++;
			note_repository(x, was->repo);
			(void)snprintf(x->file, sizeof(x->file), "%s", REPOSITORY);
		}
		if (was->repo)
			was->repo->counted |= was->whole;
	}
	all_fini(&before);
	return e;
}

static void ask_for(struct ending *x, const char *path, const char *rest)
{
	uint32_t repaired = 0;
	bool any, more = false;
	enum err e = ask_path(x->folder->host, &x->all, rest, x->ask->all, &any);

	if (!e)
		e = repair_repos(x, rest, &repaired);
	if (!e && repaired)
		e = list_again(x);
	if (!e && repaired && !any) /* the repair may have found a hidden tip */
		e = ask_path(x->folder->host, &x->all, rest, x->ask->all, &more);
	if (e == ERR_TIMEDOUT) {
		explain(x->why,
			"its list of refs is on no connected device. To see which devices are "
			"connected, run: peerfs peers");
		(void)snprintf(x->why->released.text, sizeof(x->why->released.text), "%s: %s", path,
			       err_text(e));
		for (uint32_t i = 0; i < x->all.count; i++)
			x->all.at[i].asked &= !x->all.at[i].repo;
		note_failure(x, path, exits_of(e));
	} else if (e) {
		note_failure(x, path, say_failed(path, e, x->why));
	} else if (!any && !more && !x->ask->has_run_git) {
		explain(x->why, "it has no conflict. To list the conflicts, run: peerfs conflicts");
		(void)snprintf(x->why->released.text, sizeof(x->why->released.text),
			       "%s is in no conflict: peerfs conflicts lists those there are",
			       path);
		note_failure(x, path, EXIT_NO_SUCH);
	}
}

static void end_directory(struct ending *x, const char *path, const char *rest)
{
	struct shown s;

	host_lock(x->folder->host);
	const enum err e = tell_walk(node_view(host_node(x->folder->host)), rest, &s);

	host_unlock(x->folder->host);
	if (e || s.type != TYPE_DIR)
		note_failure(x, path, say_failed(path, e ? e : ERR_NOTDIR, x->why));
	else
		end_unit(x, s.id);
}

/* Those paths from k on that are below the same mount; they are done then. */
static void end_in_folder(struct ending *x, uint32_t k, bool *done)
{
	const char *const *paths = x->ask->paths, *rest;

	done[k] = true;
	x->folder = tell_folder_at(x->daemon, paths[k], &rest, &x->why->released);
	if (!x->folder) {
		note_failure(x, paths[k], EXIT_NO_SUCH);
		return;
	}
	const struct bytes mount = {(const uint8_t *)paths[k], (size_t)(rest - paths[k])};
	enum err e = list_all(x->folder->host, &x->all);

	memcpy(x->path, mount.at, mount.len);
	x->mount_len = mount.len;
	if (e)
		note_failure(x, paths[k], say_failed(paths[k], e, x->why));
	else if (x->ask->whole_directories)
		end_directory(x, paths[k], rest);
	else
		ask_for(x, paths[k], rest);
	for (uint32_t i = k + 1; i < x->ask->count && !e && !x->ask->whole_directories; i++) {
		if (done[i] || !bytes_prefix(bytes_text(paths[i]), mount))
			continue;
		rest = paths[i] + mount.len;
		if (*rest && *rest != '/')
			continue;
		done[i] = true;
		ask_for(x, paths[i], rest);
	}
	if (!e)
		end_asked(x);
	all_fini(&x->all);
	loop_put(x->daemon->loop, x->folder);
}

static enum exits contend_resolve(struct daemon *d, const struct contend_ask *a, json_t **ret,
				  struct folders_say *say)
{
	struct ending x = {.daemon = d, .ask = a, .say = say};
	bool *done = calloc(a->count, sizeof(*done));

	x.g = calloc(1, sizeof(*x.g));
	x.path = malloc(PATH_BYTES);
	x.why = calloc(1, sizeof(*x.why));
	x.failed = json_array();
	x.directories = json_array();
	x.plans = json_array();
	x.dropped = json_array();
	x.hidden = json_array();
	x.repositories = json_array();
	if (!done || !x.g || !x.path || !x.why)
		x.exit = folders_failed(say, EXIT_FAILED, "out of memory");
	for (uint32_t k = 0; k < a->count && x.path && x.g && x.why && done; k++)
		if (!done[k])
			end_in_folder(&x, k, done);
	if (x.ended || json_array_size(x.dropped) || json_array_size(x.plans))
		x.exit = EXIT_DONE;
	if (!x.exit) {
		*ret = json_pack("{s:I, s:I, s:I, s:O, s:O}", "resolved", (json_int_t)x.ended,
				 "entries", (json_int_t)x.entries, "unresolved",
				 (json_int_t)x.failures, "failed", x.failed, "dropped", x.dropped);
		tell_put(*ret, "file", x.file);
		if (json_array_size(x.directories))
			(void)json_object_set(*ret, "directories", x.directories);
		if (json_array_size(x.plans))
			(void)json_object_set(*ret, "plans", x.plans);
		if (json_array_size(x.hidden))
			(void)json_object_set(*ret, "hidden", x.hidden);
		if (a->runs_git)
			(void)json_object_set(*ret, "repositories", x.repositories);
	}
	json_decref(x.repositories);
	json_decref(x.directories);
	json_decref(x.plans);
	json_decref(x.failed);
	json_decref(x.dropped);
	json_decref(x.hidden);
	free(x.why);
	free(x.path);
	free(x.g);
	free(done);
	return x.exit;
}

static enum exits on_resolve(struct asked *a)
{
	const bool whole_directories = strcmp(a->method, "resolve") != 0;
	const json_t *list = json_object_get(a->parameters, "paths");
	const size_t count = json_array_size(list);
	const char **paths = calloc(count + 1, sizeof(*paths));
	char **bytes = calloc(count + 1, sizeof(*bytes));
	struct contend_ask ask = {.paths = paths,
				  .keep = method_path(a, "keep"),
				  .whole_directories = whole_directories,
				  .again = whole_directories && field_flag(a->parameters, "again"),
				  .dry_run = strcmp(a->method, "resolve_plan") == 0,
				  .undoes_later = field_flag(a->parameters, "yes"),
				  .asks = field_flag(a->parameters, "asks"),
				  .runs_git = field_flag(a->parameters, "runs_git"),
				  .has_run_git = field_flag(a->parameters, "has_run_git"),
				  .all = field_flag(a->parameters, "all")};

	while (paths && bytes && ask.count < count) {
		const json_t *o = json_array_get(list, ask.count);

		paths[ask.count] = method_path_of(o, "path", &bytes[ask.count]);
		if (!paths[ask.count])
			break;
		ask.count++;
	}
	bool whole = count && ask.count == count;
	enum exits x = whole && ask.keep ? contend_resolve(a->d, &ask, &a->result, &a->say)
					 : method_lacks(a, whole ? "keep" : "path");

	for (size_t k = 0; bytes && k < count; k++)
		free(bytes[k]);
	free(bytes);
	free(paths);
	a->changes_tree = true;
	return x;
}

const struct method conflicts_methods[] = {
	{"conflicts", BY_NAME | OR_ALL | NAMES_SKIPPED, on_conflicts, KEEPS_DATA},
	{0},
};

const struct method resolve_methods[] = {
	{"resolve", 0, on_resolve, KEEPS_DATA},
	{"resolve_plan", 0, on_resolve, KEEPS_DATA},
	{"resolve_whole", 0, on_resolve, KEEPS_DATA},
	{0},
};
