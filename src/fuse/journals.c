// SPDX-License-Identifier: MIT
/*
 * journals.c - recognise SQLite's journal files, and tie them to their user's version
 *
 * The replica keeps journal files as sidecars (replica/content/sidecars.h).  This module supplies
 * what the replica cannot know: the first bytes of a file, the flags of open(2), and who is asking.
 *
 * A name with a journal's suffix is a journal if the file next to it starts with SQLite's magic
 * string.  A new database is empty, and an encrypted one has no magic string.  For those, the
 * journal must be opened in SQLite's way, by a process that has the database open.
 *
 * SQLite opens a database first and its journals later, by name.  In between, another version of
 * the database may have arrived.  The process must then not share journals with users of the new
 * version, and the kernel's locks do not keep them apart, because each version has its own node.
 *
 *	the process has open		result
 *	the current version		it gets the journal
 *	an older version		that version and its node become current again, unless the
 *					current one is in use with journals
 *	several versions, or none	it is refused, and SQLite reports an error
 *
 * A journal can be an ordinary file, shared or ignored: it was copied in before its database, or an
 * older peerfs made it (STORED(0.1.0): it shared them).  It is adopted as a sidecar when the copy
 * is complete, or when SQLite opens it.
 */
#include "fuse/journals.h"
#include "fuse/callers.h"
#include "os/report.h"
#include "replica/content/sidecars.h"
#include "replica/tree/query/past.h"
#include <fcntl.h>
#include <stdatomic.h>

#define PAGE_MIN 512
#define CLOSE_WAIT_MS 500 /* close(2) returns before the daemon hears of it */
#define GENERATIONS_MAX 8 /* between the opener of a file and a process that inherited it */
#define STORE_WAIT_MS 2000 /* for a journal that was just copied in */

static bool is_sqlite_mode(int flags)
{
	return (flags & O_ACCMODE) == O_RDWR && !(flags & (O_TRUNC | O_EXCL | O_APPEND));
}

/* Since version 3.31, SQLite also sets O_NOFOLLOW, which few other programs do. */
static bool is_surely_sqlite(int flags)
{
	return is_sqlite_mode(flags) && flags & O_NOFOLLOW;
}

/* ---- what the caller has open ---- */

struct versions {
	uint32_t count; /* 2 stands for several */
	uint64_t file; /* if there is one; 0: the handle was lost in a crash */
	bool certain; /* the process has opened them itself */
};

static void add_version(struct versions *v, uint64_t file)
{
	if (!v->count || v->file != file)
		v->count = MIN(v->count + 1, 2U);
	v->file = file;
}

static pid_t process_of(struct mount *m, uint32_t thread)
{
	struct caller who = {0};

	if (thread)
		callers_find(m->callers, (pid_t)thread, &who);
	return who.pid;
}

static bool is_ancestor(struct mount *m, pid_t ancestor, pid_t process)
{
	for (int i = 0; i < GENERATIONS_MAX && process > 1 && process != ancestor; i++) {
		struct caller who;

		callers_find(m->callers, process, &who);
		process = who.parent;
	}
	return process == ancestor;
}

/* Find the versions of a file that the calling process has open.  If it has opened none itself, it
 * may have inherited handles from an ancestor or from an unknown opener. */
static struct versions versions_of_caller(struct mount *m, struct inode_id inode)
{
	const uint32_t thread = context_thread();
	struct versions all = {0};
	struct versions own = {.certain = true};
	struct versions inherited = {0};
	struct nodes_opener *openers = NULL;
	const uint32_t count = nodes_openers(m->nodes, inode, &openers);

	for (uint32_t i = 0; i < count; i++) {
		add_version(&all, openers[i].file);
		if (thread && openers[i].thread == thread)
			add_version(&own, openers[i].file);
	}
	const pid_t process = own.count < all.count ? process_of(m, thread) : 0;

	for (uint32_t i = 0; i < count && own.count < all.count; i++) {
		const pid_t opener = process ? process_of(m, openers[i].thread) : 0;

		if (opener && opener == process)
			add_version(&own, openers[i].file);
		else if (!own.count && (!opener || is_ancestor(m, opener, process)))
			add_version(&inherited, openers[i].file);
	}
	free(openers);
	return own.count ? own : inherited;
}

struct version_wait {
	struct mount *m;
	struct inode_id database;
	struct versions found;
};

static bool is_unambiguous(void *arg)
{
	struct version_wait *wait = arg;

	wait->found = versions_of_caller(wait->m, wait->database);
	return wait->found.count < 2;
}

static struct versions settled_versions(struct mount *m, struct inode_id database)
{
	struct version_wait wait = {.m = m, .database = database};

	if (!is_unambiguous(&wait))
		(void)host_wait(
			m->host,
			(struct eventcount_limits){.timeout_ms = CLOSE_WAIT_MS, .rest_ms = 1},
			is_unambiguous, &wait);
	return wait.found;
}

/* Return whether the caller has a file open that used to be the database of a journal's name. */
static bool has_former_database(struct mount *m, const struct place *at, struct inode_id current)
{
	const struct past_dir dir = {.count = 1, .at = {at->parent}};
	struct past_entry former;
	struct bytes name;

	(void)sqlite_kind_of(at->name, &name);
	host_lock(m->host);
	const enum err e = past_before(node_view(host_node(m->host)), &dir, name,
				       (struct stamp){UINT64_MAX, UINT64_MAX}, &former);

	host_unlock(m->host);
	return !e && !inode_equal(former.inode, current) &&
	       versions_of_caller(m, former.inode).count;
}

/* ---- staying on the caller's version ---- */

static enum err refuse(struct mount *m, struct inode_id database)
{
	char path[256] = "a database";

	host_lock(m->host);
	if (view_path(node_view(host_node(m->host)), database, path, sizeof(path)))
		(void)snprintf(path, sizeof(path), "a database");
	host_unlock(m->host);
	report(REPORT_WARN,
	       "%s: refused to open a SQLite journal, because the program still has the database "
	       "open from before another computer changed it. Restart the program.",
	       path);
	return fail(ERR_BUSY);
}

/* Make an older version current again.  No other request may open the database meanwhile. */
static enum err switch_version(struct mount *m, struct event *ev)
{
	const enum context_lock_mode had = context_lock(&m->turns, CONTEXT_EXCLUSIVE);

	ev->sidecar.may_switch = true;
	const enum err e = host_step(m->host, ev);

	if (!e) {
		unionfs_lock(m->fs);
		nodes_attach(m->nodes,
			     &(struct nodes_file){ev->sidecar.database, ev->sidecar.file});
		unionfs_unlock(m->fs);
		notify_kick(m->notify);
	}
	(void)context_lock(&m->turns, had);
	return e;
}

static enum err enter(struct mount *m, struct inode_id database, struct versions v,
		      struct journals_use *use)
{
	struct event ev = {
		.kind = EV_SIDECAR,
		.sidecar = {.what = SIDECAR_ENTER, .database = database, .file = v.file}};

	if (!v.count) /* if it is SQLite, the name has gone to another database than its own */
		return is_surely_sqlite(use->flags) ? fail(ERR_STALE) : ERR_OK;
	if (v.count > 1 || !v.file)
		return refuse(m, database);
	enum err e = host_step(m->host, &ev);

	if (e == ERR_AGAIN)
		e = switch_version(m, &ev);
	if (!e)
		use->entered = database;
	return e == ERR_BUSY ? refuse(m, database) : e;
}

void journals_end_use(struct mount *m, struct journals_use *use)
{
	struct event ev = {.kind = EV_SIDECAR,
			   .sidecar = {.what = SIDECAR_LEAVE, .database = use->entered}};

	if (!inode_none(use->entered))
		(void)!host_step(m->host, &ev);
	use->entered = (struct inode_id){0, 0};
}

/* ---- recognising ---- */

/* Find the regular file next to a name that has a journal's suffix. */
static bool find_neighbour(struct mount *m, const struct place *at, struct inode_id *inode,
			   uint64_t *size)
{
	struct node_stat st;
	struct bytes name;
	struct shown s;

	(void)sqlite_kind_of(at->name, &name);
	unionfs_lock(m->fs);
	const bool found = !unionfs_lookup(m->fs, at->parent, name, &s) && s.type == TYPE_FILE &&
			   !sidecars_is_id(s.id) && !unionfs_stat(m->fs, s.id, 0, &st);
	unionfs_unlock(m->fs);
	if (found) {
		*inode = s.id;
		*size = st.size;
	}
	return found;
}

/* Return false also if the bytes are not on this device.  A request must not wait for them. */
static bool has_magic(struct mount *m, struct inode_id inode)
{
	struct event ev = {.kind = EV_OPEN, .open.inode = inode};
	uint8_t start[sizeof(SQLITE_MAGIC)];
	uint32_t len = 0;

	if (unionfs_step(m->fs, inode, &ev))
		return false;
	const struct nodes_file file = {inode, ev.open.file};
	const enum err e = unionfs_read(m->fs, file,
					(struct unionfs_read){.len = sizeof(start), .polite = true},
					start, &len);

	unionfs_release(m->fs, file, false);
	return !e && len == sizeof(start) && memcmp(start, SQLITE_MAGIC, len) == 0;
}

static enum err check_new_name(struct mount *m, const struct place *at, struct event *ev,
			       struct journals_use *use)
{
	struct inode_id database = {0};
	uint64_t size = 0;
	const bool found = find_neighbour(m, at, &database, &size);
	const struct versions v = found && is_sqlite_mode(use->flags)
					  ? settled_versions(m, database)
					  : (struct versions){0};

	/* Another device has moved, removed or replaced the caller's database. */
	if (!v.certain && is_surely_sqlite(use->flags) && has_former_database(m, at, database))
		return fail(ERR_NOENT);
	if (!found || !((v.count && is_surely_sqlite(use->flags) && size % PAGE_MIN == 0) ||
			has_magic(m, database))) {
		m->stray_journals = true;
		return ERR_OK;
	}
	ev->make.database = database;
	ev->make.sidecar = v.count ? MAKE_NATIVE_SIDECAR : MAKE_COPIED_SIDECAR;
	return unionfs_is_shared(m->fs, database) ? enter(m, database, v, use) : ERR_OK;
}

/* ---- adopting ---- */

struct adoption {
	struct host *host;
	struct event ev;
	enum err result;
};

static bool try_to_adopt(void *arg)
{
	struct adoption *a = arg;

	a->result = host_step(a->host, &a->ev);
	return a->result != ERR_AGAIN;
}

static bool adopt_shared(struct mount *m, const struct place *at)
{
	struct adoption a = {m->host,
			     {.kind = EV_SIDECAR, .sidecar = {.what = SIDECAR_ADOPT, .at = *at}},
			     ERR_AGAIN};

	(void)host_wait(m->host,
			(struct eventcount_limits){.timeout_ms = STORE_WAIT_MS, .rest_ms = 1},
			try_to_adopt, &a);
	return a.result == ERR_OK;
}

/* Turn the ordinary file journal into a sidecar of a shared database.  Return whether that worked.
 */
static bool adopt(struct mount *m, const struct shown *journal, struct inode_id database)
{
	const struct place at = {journal->at, {journal->name, journal->name_len}};

	if (!unionfs_is_shared(m->fs, database))
		return false;
	return unionfs_is_shared(m->fs, journal->id) ? adopt_shared(m, &at)
						     : !unionfs_share_journal(m->fs, &at, database);
}

static bool find_name(struct mount *m, struct inode_id inode, struct shown *ret)
{
	unionfs_lock(m->fs);
	const bool found = !unionfs_find(m->fs, inode, ret);

	unionfs_unlock(m->fs);
	return found;
}

/* Adopt a journal that SQLite is about to open.  Return whether it is a sidecar now. */
static bool adopt_for_caller(struct mount *m, struct inode_id journal)
{
	struct inode_id database;
	struct shown s;
	uint64_t size = 0;

	if (!find_name(m, journal, &s))
		return false;
	const struct place at = {s.at, {s.name, s.name_len}};

	return sqlite_kind_of(at.name, NULL) && find_neighbour(m, &at, &database, &size) &&
	       size % PAGE_MIN == 0 && versions_of_caller(m, database).count &&
	       adopt(m, &s, database);
}

static void adopt_if_paired(struct mount *m, const struct place *at)
{
	struct inode_id database;
	struct shown s;
	uint64_t size = 0;

	unionfs_lock(m->fs);
	const bool ordinary =
		!unionfs_lookup(m->fs, at->parent, at->name, &s) && !sidecars_is_id(s.id);

	unionfs_unlock(m->fs);
	if (ordinary && find_neighbour(m, at, &database, &size) && has_magic(m, database))
		(void)adopt(m, &s, database);
}

void journals_after_naming(struct mount *m, struct inode_id dir, struct bytes name)
{
	uint8_t journal[NAME_BYTES_MAX];

	if (sqlite_kind_of(name, NULL)) {
		m->stray_journals = true;
		adopt_if_paired(m, &(struct place){dir, name});
		return;
	}
	for (enum sqlite_kind kind = SQLITE_JOURNAL; m->stray_journals && kind < SQLITE_KINDS;
	     kind++) {
		const struct bytes suffix = sqlite_suffix(kind);

		if (name.len + suffix.len > sizeof(journal))
			continue;
		memcpy(journal, name.at, name.len);
		memcpy(journal + name.len, suffix.at, suffix.len);
		adopt_if_paired(m, &(struct place){dir, {journal, name.len + suffix.len}});
	}
}

void journals_after_write(struct mount *m, struct inode_id inode)
{
	struct shown s;

	if (m->stray_journals && find_name(m, inode, &s))
		journals_after_naming(m, s.at, (struct bytes){s.name, s.name_len});
}

/* ---- opening ---- */

/*
 * When SQLite cannot open a journal for writing, it opens it for reading.  It would then read
 * another version's pages, or delete the journal when its transaction fails.  So a refusal also
 * applies to the thread's next attempt.
 */
static _Atomic uint32_t *refusal_of_caller(struct mount *m)
{
	return &m->refused_threads[context_thread() % ARRAY_LEN(m->refused_threads)];
}

static enum err note_result(struct mount *m, enum err e)
{
	uint32_t mark = context_thread() + 1;

	if (e)
		*refusal_of_caller(m) = mark;
	else
		(void)atomic_compare_exchange_strong(refusal_of_caller(m), &mark, 0);
	return e;
}

static bool was_refused(struct mount *m)
{
	uint32_t mark = context_thread() + 1;

	return atomic_compare_exchange_strong(refusal_of_caller(m), &mark, 0);
}

enum err journals_before_create(struct mount *m, uint64_t dir_nodeid, const char *name,
				struct event *ev, struct journals_use *use)
{
	struct place at = {.name = bytes_text(name)};
	struct known dir;

	if (!sqlite_kind_of(at.name, NULL) || !name_ok(at.name) ||
	    !nodes_get(m->nodes, dir_nodeid, &dir))
		return ERR_OK;
	at.parent = dir.inode;
	return note_result(m, check_new_name(m, &at, ev, use));
}

enum err journals_before_open(struct mount *m, struct inode_id inode, struct journals_use *use)
{
	if (!sidecars_is_id(inode))
		return is_surely_sqlite(use->flags) && adopt_for_caller(m, inode) ? ERR_STALE
										  : ERR_OK;
	if (!is_sqlite_mode(use->flags))
		return was_refused(m) ? fail(ERR_BUSY) : ERR_OK;
	struct shown s;

	host_lock(m->host);
	const struct inode_id database = node_database_of(host_node(m->host), inode);
	const bool named = !node_find(host_node(m->host), inode, &s);

	host_unlock(m->host);
	if (inode_none(database))
		return ERR_OK;
	struct versions v = settled_versions(m, database);

	if (!v.certain && named &&
	    has_former_database(m, &(struct place){s.at, {s.name, s.name_len}}, database))
		v.count = 0;
	return note_result(m, enter(m, database, v, use));
}

enum err journals_before_unlink(struct mount *m, struct inode_id dir, struct bytes name)
{
	struct inode_id database = {0};
	struct node_stat st;
	struct shown s;

	if (!sqlite_kind_of(name, NULL))
		return ERR_OK;
	unionfs_lock(m->fs);
	if (!unionfs_lookup(m->fs, dir, name, &s))
		database = node_database_of(host_node(m->host), s.id);
	unionfs_unlock(m->fs);
	if (inode_none(database))
		return ERR_OK;
	const struct versions v = settled_versions(m, database);

	if (!v.certain && has_former_database(m, &(struct place){dir, name}, database))
		return fail(ERR_BUSY);
	unionfs_lock(m->fs);
	const bool is_current =
		v.count == 1 && v.file && !unionfs_stat(m->fs, database, v.file, &st) && !st.stale;
	const bool is_hot = node_database(host_node(m->host), database) != DATABASE_FREE;

	unionfs_unlock(m->fs);
	return !v.count || is_current || (!v.certain && !is_hot) ? ERR_OK : fail(ERR_BUSY);
}
