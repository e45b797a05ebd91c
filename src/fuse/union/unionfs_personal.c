// SPDX-License-Identifier: MIT
/*
 * unionfs_personal.c - give each save of a personal file a sealed copy
 *
 * A request seals only its own file.  All files are compared with their copies at the start, after
 * a failure, when a copy has disappeared, and when a command asks.  That one rule covers upgrades
 * and crashes, so nothing records what remains to be sealed.
 */
#include "fuse/union/unionfs_personal.h"
#include "base/cleanup.h"
#include "folder/hostcolleagues.h"
#include "folder/jobs/hostpersonal.h"
#include "fuse/ignore/pathwalk.h"
#include "fuse/union/kept_copies.h"
#include "fuse/union/relocate.h"
#include "fuse/union/unionfs_impl.h"
#include "replica/special/envfile.h"

/* In this file, a path has a NUL after each name, as trees_path() writes it. */
static void put_path(struct wr *to, const char *path)
{
	for (path += strspn(path, "/"); *path; path += strspn(path, "/")) {
		const size_t len = strcspn(path, "/");

		wr_raw(to, path, len);
		wr_u8(to, 0);
		path += len;
	}
}

/* Append a path as a string with slashes. */
static void put_text(struct wr *to, struct bytes path)
{
	for (size_t k = 0; k + 1 < path.len; k++)
		wr_u8(to, path.at[k] ? path.at[k] : '/');
	wr_u8(to, 0);
}

/* Set the directory and the path of a copy, which borrows from the empty *text.  The directory is
 * not the file's own if another member has removed that. */
static enum err locate(struct unionfs *u, struct bytes path, struct wr *text,
		       struct personal_copy *ret)
{
	const size_t name_at = path.len - rules_last_name(path).len - 1;

	put_text(text, path);
	if (text->bad)
		return fail(ERR_NOMEM);
	*ret = (struct personal_copy){.dir = INODE_ROOT, .path = {text->at, text->len - 1}};
	host_lock(u->host);
	for (struct shown s; ret->dir_len < name_at;) {
		const struct bytes name = bytes_text((const char *)path.at + ret->dir_len);

		if (view_lookup(node_view(host_node(u->host)), ret->dir, name, &s) ||
		    s.type != TYPE_DIR)
			break;
		ret->dir = s.id;
		ret->dir_len += name.len + 1;
	}
	host_unlock(u->host);
	return ERR_OK;
}

static bool has_changed_since_start(struct unionfs *u, struct inode_id file)
{
	struct node_stat st;

	trees_lock(u->trees);
	const enum err e = trees_stat(u->trees, file, 0, &st);

	trees_unlock(u->trees);
	return !e && st.ctime_ns / 1000000 >= u->personal_start_ms;
}

/* Seal an ignored file, and get its ruling.  Returns ERR_NOENT if it gets no copy. */
static enum err seal(struct unionfs *u, struct bytes path, struct inode_id file, struct ruling *r)
{
	struct personal_copy at;
	auto_wr text = {};

	if (!envfile_gets_copy(rules_last_name(path)))
		return ERR_NOENT;
	rules_judge_path(u->rules, path, false, false, r);
	if (!r->is_personal && !r->is_named_personal)
		return r->behind && !r->ignored ? ERR_AGAIN : ERR_NOENT;
	const enum err e = locate(u, path, &text, &at);

	if (e)
		return e;
	/* Its user may rely on the rule, so it leaves only after a save, and for her own keys. */
	at.excludes_folder_keys = r->is_named_personal;
	if (r->is_named_personal && !has_changed_since_start(u, file) &&
	    !hostpersonal_has_copy(u->host, &at))
		return ERR_NOENT;
	return hostpersonal_save(u->host, &at, trees_private(u->trees), file);
}

static enum personal_risk risk_of(enum err e)
{
	if (e == ERR_FBIG)
		return PERSONAL_TOO_LARGE;
	if (e == ERR_NAMETOOLONG)
		return PERSONAL_PATH_TOO_LONG;
	if (e == ERR_ROFS)
		return PERSONAL_READ_ONLY;
	return e ? PERSONAL_FAILED : PERSONAL_NO_READER;
}

/* ---- requests ---- */

/* Append the path of a name.  The caller holds the lock. */
static bool find_path(struct trees *t, struct inode_id dir, struct bytes name, struct wr *path)
{
	if (trees_path(t, dir, path))
		return false;
	wr_bytes(path, name);
	wr_u8(path, 0);
	return !path->bad;
}

void unionfs_personal_save_named(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	struct trees *t = u->trees;
	auto_wr path = {};
	struct shown s;

	if (!trees_private(t) || !envfile_gets_copy(name))
		return;
	trees_lock(t);
	const bool is_ignored_file = !trees_lookup(t, dir, name, &s) && s.type == TYPE_FILE &&
				     trees_is_private(t, s.id) && find_path(t, dir, name, &path);

	trees_unlock(t);
	const enum err e =
		is_ignored_file ? seal(u, wr_view(&path), s.id, &(struct ruling){}) : ERR_NOENT;

	if (e == ERR_NOENT || risk_of(e) != PERSONAL_FAILED)
		return;
	u->personal_is_complete = false;
	rules_wake(u->rules);
}

static void note_gone(struct unionfs *u, struct inode_id dir, struct bytes name, bool was_renamed)
{
	struct personal_copy at;
	auto_wr path = {};
	auto_wr text = {};

	if (!trees_private(u->trees) || !envfile_gets_copy(name))
		return;
	trees_lock(u->trees);
	const bool is_free = trees_lookup(u->trees, dir, name, &(struct shown){}) == ERR_NOENT &&
			     find_path(u->trees, dir, name, &path);

	trees_unlock(u->trees);
	if (!is_free || locate(u, wr_view(&path), &text, &at))
		return;
	hostpersonal_note_gone(u->host, &at, was_renamed);
	unionfs_personal_save_named(u, dir, name); /* A new file may have got the name meanwhile. */
}

static bool find_name(struct trees *t, struct inode_id file, struct shown *ret)
{
	trees_lock(t);
	const enum err e = trees_find(t, file, 0, ret);

	trees_unlock(t);
	return !e;
}

void unionfs_personal_save(struct unionfs *u, struct inode_id file)
{
	struct shown s;

	if (trees_host(u->trees, file) == u->host || !find_name(u->trees, file, &s))
		return;
	const struct bytes name = {s.name, s.name_len};

	if (!envfile_gets_copy(name))
		return;
	unionfs_personal_save_named(u, s.at, name);
	/* A close is reported late, so the editor may have renamed its file meanwhile. */
	note_gone(u, s.at, name, find_name(u->trees, file, &(struct shown){}));
}

void unionfs_personal_removed(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	note_gone(u, dir, name, false);
}

void unionfs_personal_renamed(struct unionfs *u, struct inode_id from_dir, struct bytes from,
			      struct inode_id to_dir, struct bytes to)
{
	unionfs_personal_save_named(u, to_dir, to);
	unionfs_personal_save_named(u, from_dir, from); /* The two may have been exchanged. */
	note_gone(u, from_dir, from, true);
}

/* ---- all files ---- */

struct update {
	struct unionfs *u;
	bool is_mounted; /* Otherwise twins have not followed the renames of their directories. */
	struct pathwalk walk;
	struct wr top; /* the path at and below which files count */
	struct hostpersonal_state state;
	enum err review_error;
	struct personal_report *report;
};

static void add_risk(struct update *p, struct bytes path, enum personal_risk risk, enum err e)
{
	struct personal_risky *risky = &p->report->risks[risk];
	auto_wr text = {};

	if (risky->count++)
		return;
	risky->error = e;
	put_text(&text, path);
	if (!text.bad)
		(void)snprintf(risky->path, sizeof(risky->path), "%s", (const char *)text.at);
}

static void update_file(struct update *p, struct bytes path, struct inode_id file)
{
	const struct personal_circle *readers = &p->state.readers;
	struct ruling r = {};
	const enum err e = seal(p->u, path, file, &r);
	struct node_stat st;

	if (e == ERR_NOENT)
		return;
	if (r.is_named_personal) /* An ignored file was promised no second copy. */
		return;
	trees_lock(p->u->trees);
	const bool is_empty = trees_stat(p->u->trees, file, 0, &st) || !st.size;

	trees_unlock(p->u->trees);
	if (is_empty)
		return;
	/* After a failed review, a copy may have outdated readers. */
	const enum err cause = e ? e : p->review_error;

	if (cause || (!readers->computers_count && !readers->papers_count))
		add_risk(p, path, risk_of(cause), cause);
}

/* Append the path that the visited file has, or will have after the next mount. */
static void put_present_path(const struct update *p, const struct shown *file, struct wr *to)
{
	struct trees *t = p->u->trees;
	struct inode_id dir = {};

	trees_lock(t);
	const bool follows = !p->is_mounted && trees_partner(t, file->at, &dir) && !inode_none(dir);
	const bool is_found =
		follows && find_path(t, dir, (struct bytes){file->name, file->name_len}, to);

	trees_unlock(t);
	if (is_found)
		return;
	wr_reset(to);
	wr_bytes(to, wr_view(&p->walk.path));
}

static enum err visit_file(struct update *p, const struct shown *file)
{
	auto_wr path = {};

	put_present_path(p, file, &path);
	if (path.bad)
		return fail(ERR_NOMEM);
	if (!bytes_prefix(wr_view(&path), wr_view(&p->top)))
		return ERR_OK;
	if (kept_copies_is_edited(p->u, file->id, wr_view(&path)))
		add_risk(p, wr_view(&path), PERSONAL_EDITED_COPY, ERR_OK);
	else
		update_file(p, wr_view(&path), file->id);
	return ERR_OK;
}

/* A personal file is in no ignored directory, so only the twins of shared ones are entered. */
static enum err visit(void *arg, const struct shown *entry)
{
	struct update *p = arg;
	struct trees *t = p->u->trees;
	const struct bytes path = wr_view(&p->walk.path), top = wr_view(&p->top);

	if (p->u->is_stopping)
		return ERR_CANCELED;
	if (entry->type == TYPE_FILE)
		return visit_file(p, entry);
	if (entry->type != TYPE_DIR)
		return ERR_OK;
	if (p->is_mounted && !bytes_prefix(path, top) && !bytes_prefix(top, path))
		return ERR_OK;
	trees_lock(t);
	const bool is_twin = trees_partner(t, entry->id, &(struct inode_id){});

	trees_unlock(t);
	return is_twin ? pathwalk_enter(&p->walk, entry->id) : ERR_OK;
}

static enum err update(struct unionfs *u, bool is_mounted, const char *path,
		       struct personal_report *ret)
{
	*ret = (struct personal_report){};
	const bool has_colleagues = hostcolleagues_get(u->host) != COLLEAGUES_NONE;

	if (!trees_private(u->trees) || (!has_colleagues && !kept_copies_may_exist(u)))
		return ERR_OK;
	auto_free struct update *p = calloc(1, sizeof(*p));

	if (!p)
		return fail(ERR_NOMEM);
	p->u = u;
	p->is_mounted = is_mounted;
	p->report = ret;
	p->walk = (struct pathwalk){u->trees, .only_private = true, .visit = visit, .arg = p};
	if (has_colleagues)
		p->review_error = hostpersonal_review(u->host, &p->state);
	put_path(&p->top, path);
	if (is_mounted)
		relocate_pending(u); /* so that the twins have the paths of their directories */
	enum err e = p->top.bad ? fail(ERR_NOMEM) : pathwalk_enter(&p->walk, INODE_ROOT);

	if (!e)
		e = pathwalk_run(&p->walk);
	pathwalk_free(&p->walk);
	wr_fini(&p->top);
	return e;
}

enum err unionfs_personal_update(struct unionfs *u, const char *path, struct personal_report *ret)
{
	return update(u, true, path, ret);
}

enum err unionfs_personal_update_unmounted(struct host *h, const char *path,
					   struct personal_report *ret)
{
	auto_free struct unionfs *u = calloc(1, sizeof(*u)); /* An update needs only five fields. */

	*ret = (struct personal_report){};
	if (!u)
		return fail(ERR_NOMEM);
	u->host = h;
	u->personal_start_ms = INT64_MAX;
	u->kept_copies = kept_copies_new();
	enum err e = u->kept_copies ? trees_new(h, nullptr, &u->trees) : fail(ERR_NOMEM);

	if (!e)
		e = rules_new(u->trees, h, &u->rules);
	if (!e)
		e = update(u, false, path, ret);
	rules_free(u->rules);
	trees_free(u->trees);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	kept_copies_free(u->kept_copies);
	return e;
}

struct personal_entry unionfs_personal_examine(struct unionfs *u, const char *path)
{
	struct personal_entry ret = {};
	struct trees_entry entry;
	struct node_stat st;
	auto_wr names = {};
	auto_wr contents = {};
	struct ruling r;

	put_path(&names, path);
	if (names.bad || !names.len)
		return ret;
	relocate_pending(u);
	trees_lock(u->trees);
	const bool exists = !trees_walk(u->trees, wr_view(&names), &entry);

	ret.is_ignored_file = exists && entry.private && !trees_stat(u->trees, entry.id, 0, &st) &&
			      st.a.type == TYPE_FILE;
	trees_unlock(u->trees);
	rules_judge_path(u->rules, wr_view(&names), false, !exists, &r);
	ret.is_ignored_name = r.ignored && (!exists || ret.is_ignored_file);
	if (!ret.is_ignored_file || hostpersonal_read(trees_private(u->trees), entry.id, &contents))
		return ret;
	hash_blake(wr_view(&contents), &ret.contents);
	ret.is_empty = !contents.len;
	ret.is_sealed = !ret.is_empty && !seal(u, wr_view(&names), entry.id, &r);
	return ret;
}

/* ---- the background ---- */

void unionfs_personal_changed(struct unionfs *u, const struct change *c)
{
	if (c->kind != CHANGE_ALL && (c->kind != CHANGE_ATTR || !inode_equal(c->inode, INODE_ROOT)))
		return;
	if (hostcolleagues_get(u->host) == COLLEAGUES_NONE)
		return;
	if (atomic_exchange(&u->personal_is_reviewed, false))
		rules_wake(u->rules);
}

/* Return false if the review has to be repeated. */
static bool review(struct unionfs *u)
{
	auto_free struct hostpersonal_state *state = calloc(1, sizeof(*state));
	const enum err e = state ? hostpersonal_review(u->host, state) : fail(ERR_NOMEM);

	if (e)
		return e == ERR_ROFS;
	if (state->losses != u->personal_losses)
		u->personal_is_complete = false;
	u->personal_losses = state->losses;
	return true;
}

static bool update_all(struct unionfs *u)
{
	auto_free struct personal_report *report = malloc(sizeof(*report));

	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	return report && !unionfs_personal_update(u, "", report) &&
	       !report->risks[PERSONAL_FAILED].count;
}

bool unionfs_personal_tend(struct unionfs *u)
{
	bool is_done = true;

	if (!atomic_exchange(&u->personal_is_reviewed, true) && !review(u))
		is_done = u->personal_is_reviewed = false;
	if (!atomic_exchange(&u->personal_is_complete, true) && !update_all(u))
		is_done = u->personal_is_complete = false;
	return is_done;
}
