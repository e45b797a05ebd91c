// SPDX-License-Identifier: MIT
/*
 * folders_mounts.c - the mounts of folders: begun, ended, and left to the next daemon
 *
 * Part of folders.h (folders_impl.h).
 *
 * I2  f->mount is set and cleared under the loop's lock; whoever clears it stops the mount
 */
#include "daemon/folders_impl.h"
#include "folder/hostdrain.h"
#include "mount/letgo.h"
#include "os/clock.h"
#include "os/mountinfo.h"
#include "os/thread.h"
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

struct mounted {
	struct daemon *d;
	struct folder *f;
	struct mount *m;
	struct ledger *ledger; /* the service manager holds it, and the mount; or NULL */
	unsigned connection; /* its number */
	bool gone; /* unmounted: to be stopped */
	unsigned id; /* in the mount table; 0: it is not in this mount namespace */
	char dir[PATHS_MAX]; /* where it was last seen */
	bool is_detached; /* it has left the mount table, but a program or container still has it */
	bool has_moved; /* since this daemon began to serve it */
};

struct mounting {
	const char *dir;
	int take_fd;
	unsigned connection;
	struct bytes state; /* mount_hand_over(); {NULL, 0}: it is new */
	struct ledger *take_ledger; /* or that of a daemon that crashed */
};

static struct mounted *mounted_take(struct daemon *d, struct folder *f)
{
	loop_lock(d->loop);
	struct mounted *m = f->mount;

	f->mount = NULL; /* I2 */
	loop_unlock(d->loop);
	return m;
}

struct mount_search {
	unsigned id, connection;
	char dir[PATHS_MAX]; /* the result, or "" */
};

static void match_mount(void *search, const struct mountinfo *mount)
{
	struct mount_search *s = search;

	if (!mount->ours || mount->id != s->id)
		return;
	if (mount->number != s->connection) /* The kernel reuses the ids of mounts. */
		return;
	if (strlen(mount->on) < sizeof(s->dir))
		(void)snprintf(s->dir, sizeof(s->dir), "%s", mount->on);
}

/* Notice that a directory above a folder's mount was renamed, or that the mount was detached.  The
 * kernel reports neither. */
static void follow_mount(struct daemon *d, const struct folder *f)
{
	struct mount_search s = {0};

	loop_lock(d->loop);
	struct mounted *m = f->mount;

	if (m)
		s = (struct mount_search){.id = m->id, .connection = m->connection};
	loop_unlock(d->loop);
	if (!s.id)
		return;
	mountinfo_each(match_mount, &s);
	loop_lock(d->loop);
	m = f->mount;
	if (m && m->id == s.id)
		m->is_detached = !s.dir[0];
	if (m && m->id == s.id && s.dir[0] && strcmp(m->dir, s.dir) != 0) {
		memcpy(m->dir, s.dir, sizeof(m->dir));
		m->has_moved = true;
		if (m->ledger)
			(void)snprintf(ledger_head(m->ledger)->dir, LEDGER_DIR_MAX, "%s", s.dir);
	}
	loop_unlock(d->loop);
}

static unsigned find_mount_id(const struct mounting *how)
{
	struct mountinfo top;

	return mountinfo_find(how->dir, &top) && top.number == how->connection ? top.id : 0;
}

/* Under the mutex: what there is to end should this process be killed and unable to end. */
static void sign_mounts(struct daemon *d)
{
	unsigned all[LETGO_MOUNTS_MAX];
	uint32_t count = 0;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		loop_lock(d->loop);
		const struct mounted *m = f->mount;

		if (m && m->connection && count < ARRAY_LEN(all))
			all[count++] = m->connection;
		loop_unlock(d->loop);
		loop_put(d->loop, f);
	}
	letgo_sign(d->lock_fd, all, count, manager_is_there());
}

static void drop_ledger(const char *name, struct ledger *l)
{
	if (l)
		manager_drop(name);
	ledger_free(l);
}

/* For a new mount, if somebody is there to hold it. */
static struct ledger *new_ledger(const char *name, const struct mounting *how)
{
	struct ledger *l = NULL;

	if (manager_is_there() && ledger_new(&l))
		report(REPORT_WARN, "%s: out of memory: the mount will not survive a crash", name);
	if (!l)
		return NULL;
	(void)snprintf(ledger_head(l)->dir, LEDGER_DIR_MAX, "%s", how->dir);
	ledger_head(l)->connection = how->connection;
	manager_hold(name, how->take_fd, ledger_fd(l));
	return l;
}

static void mounted_free(struct mounted *m)
{
	drop_ledger(m->f->name, m->ledger);
	loop_put(m->d->loop, m->f);
	free(m);
}

static void mounted_end(struct mounted *m)
{
	mount_stop(m->m);
	mounted_free(m);
}

void folders_end_mount(struct daemon *d, struct folder *f)
{
	struct mounted *m = mounted_take(d, f);

	if (m)
		mounted_end(m);
}

struct reaping {
	struct daemon *d;
	char name[LOCAL_TEXT_MAX + 1];
};

/* Stop the mount of a folder if it has ended.  folders_mount() holds the mutex until it is whole.
 */
static void *reap(void *arg)
{
	struct reaping *r = arg;
	struct mounted *mine = NULL;

	thread_name("unmount");
	(void)pthread_mutex_lock(&r->d->mutex);
	struct folder *f = r->d->closed ? NULL : loop_get(r->d->loop, r->name);

	if (f) {
		loop_lock(r->d->loop);
		struct mounted *m = f->mount;

		if (m && m->gone) {
			mine = m;
			f->mount = NULL; /* I2 */
		}
		loop_unlock(r->d->loop);
	}
	if (mine) {
		report(REPORT_INFO, "%s: unmounted from %s", r->name, mount_dir(mine->m));
		mounted_end(mine);
		sign_mounts(r->d);
	}
	if (f)
		loop_put(r->d->loop, f);
	(void)pthread_mutex_unlock(&r->d->mutex);
	free(r);
	return NULL;
}

/* From a thread of the mount, which must end before the mount can be stopped. */
static void on_gone(void *arg, struct mount *mount)
{
	struct mounted *m = arg;
	struct reaping *r = malloc(sizeof(*r));
	pthread_t thread;

	(void)mount;
	loop_lock(m->d->loop);
	m->gone = true;
	loop_unlock(m->d->loop);
	if (!r)
		return; /* stopped with the daemon */
	r->d = m->d;
	(void)snprintf(r->name, sizeof(r->name), "%s", m->f->name);
	if (pthread_create(&thread, NULL, reap, r) == 0)
		(void)pthread_detach(thread);
	else
		free(r);
}

/* The command that mounts reads this from the file, which may be newer than d->conf. */
static bool others_is(const struct daemon *d, const char *name, const char *wanted)
{
	char key[LOCAL_TEXT_MAX + 32], value[CONF_TEXT], why[CONF_WHY];

	(void)snprintf(key, sizeof(key), "folder.%s.others", name);
	return !conf_get(d->paths.config, key, value, sizeof(value), why, sizeof(why)) &&
	       strcmp(value, wanted) == 0;
}

static enum exits mount_one(struct daemon *d, struct folder *f, const struct mounting *how,
			    struct folders_say *s)
{
	const char *dir = how->dir;
	const bool goes_on = how->state.len || how->take_ledger;
	const struct conf_folder *c = conf_folder(&d->conf, f->name);
	struct mount_options o = {.preserve_owner = c && c->owner == CONF_OWNER_PRESERVE,
				  .others = others_is(d, f->name, "yes"),
				  .only_root = geteuid() != 0 && others_is(d, f->name, "root"),
				  .uid = geteuid(),
				  .gid = getegid(),
				  .privileged = geteuid() == 0,
				  .events = !c || c->inotify == CONF_YES,
				  .polite = c ? c->polite : NULL,
				  .mass_read = c ? c->mass_read : CONF_MASS_READ,
				  .on_writer = d->review_claims,
				  .state = how->state};
	struct mounted *m = calloc(1, sizeof(*m));

	if (!m || f->mount) {
		(void)close(how->take_fd);
		drop_ledger(f->name, how->take_ledger);
		free(m);
		return folders_failed(s, EXIT_FAILED,
				      "\"%s\" is already mounted. To see where, run: peerfs status",
				      f->name);
	}
	m->ledger = o.ledger = how->take_ledger ? how->take_ledger : new_ledger(f->name, how);
	m->d = d;
	m->f = f;
	m->connection = how->connection;
	m->id = find_mount_id(how);
	(void)snprintf(m->dir, sizeof(m->dir), "%s", dir);
	loop_lock(d->loop);
	f->users++; /* the mount's */
	f->mount = m;
	loop_unlock(d->loop);
	sign_mounts(d);
	struct mount *served = NULL;
	enum err e = mount_serve(f->host, how->take_fd, dir, &o, on_gone, m, &served);

	loop_lock(d->loop);
	m->m = served; /* folders_where() may be looking */
	loop_unlock(d->loop);
	if (e) {
		(void)mounted_take(d, f);
		mounted_free(m);
		return folders_failed(s, EXIT_FAILED, "cannot serve %s: %s", dir,
				      e == ERR_NOTSUP
					      ? "resuming a mount after a crash needs Linux 6.16"
					      : err_text(e));
	}
	report(REPORT_INFO, "%s: %s on %s", f->name, goes_on ? "still mounted" : "mounted", dir);
	return EXIT_DONE;
}

/* Take the daemon's mutex, then a reference to the folder.  Return NULL, without the mutex, if
 * there is no such folder.  In the other order, this would deadlock with a "leave" request, which
 * holds the mutex while it waits for the last reference. */
static struct folder *lock_folder(struct daemon *d, const char *name)
{
	(void)pthread_mutex_lock(&d->mutex);
	struct folder *f = loop_get(d->loop, name);

	if (!f)
		(void)pthread_mutex_unlock(&d->mutex);
	return f;
}

enum exits folders_mount(struct daemon *d, const char *name, const char *dir, int take_fd,
			 unsigned connection, struct folders_say *s)
{
	const struct mounting how = {dir, take_fd, connection, {NULL, 0}, NULL};
	struct folder *f = lock_folder(d, name);

	if (!f) {
		(void)close(take_fd);
		return folders_none(d, name, s);
	}
	enum exits x = mount_one(d, f, &how, s);

	(void)pthread_mutex_unlock(&d->mutex);
	loop_put(d->loop, f);
	return x;
}

/* Under the daemon's mutex, which keeps it; NULL: there is none. */
static struct mount *mount_of(struct daemon *d, const struct folder *f)
{
	loop_lock(d->loop);
	struct mounted *m = f->mount;
	struct mount *mount = m && !m->gone ? m->m : NULL;

	loop_unlock(d->loop);
	return mount;
}

enum exits folders_end_idle_mount(struct daemon *d, const char *name, struct folders_say *s)
{
	struct folder *f = lock_folder(d, name);
	struct mount_counts counts = {0};

	if (!f)
		return folders_none(d, name, s);
	struct mount *mount = mount_of(d, f);

	if (mount)
		mount_counts(mount, &counts);
	if (mount && !counts.handles) {
		report(REPORT_INFO, "%s: unmounted from %s", name, mount_dir(mount));
		folders_end_mount(d, f);
		sign_mounts(d);
	}
	(void)pthread_mutex_unlock(&d->mutex);
	loop_put(d->loop, f);
	if (counts.handles)
		return folders_failed(s, EXIT_FAILED, "cannot unmount \"%s\": files are open in it",
				      name);
	return EXIT_DONE;
}

void folders_wait_told(struct daemon *d)
{
	struct folder *f;

	(void)pthread_mutex_lock(&d->mutex);
	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		struct mount *mount = mount_of(d, f);

		if (mount)
			mount_wait_told(mount);
		loop_put(d->loop, f);
	}
	(void)pthread_mutex_unlock(&d->mutex);
}

/* Take the daemon's mutex for a caller that already has a reference to the folder.  Return false if
 * the folder is being closed: the mutex is then held by a thread that waits for that reference. */
static bool lock_unless_leaving(struct daemon *d, const struct folder *f)
{
	for (bool leaving = false; !leaving;) {
		const struct timespec until = {.tv_sec = clock_wall_ms() / 1000 + 1};

		if (pthread_mutex_timedlock(&d->mutex, &until) == 0)
			return true;
		loop_lock(d->loop);
		leaving = f->leaving;
		loop_unlock(d->loop);
	}
	return false;
}

void folders_await_closes(struct daemon *d, struct folder *f)
{
	if (!lock_unless_leaving(d, f))
		return;
	struct mount *mount = mount_of(d, f);

	if (mount)
		mount_await_closes(mount);
	(void)pthread_mutex_unlock(&d->mutex);
}

enum err folders_why(struct daemon *d, struct folder *f, const char *rest, struct mount_why *ret)
{
	struct wr path = {0};

	if (!lock_unless_leaving(d, f))
		return ERR_NOENT;
	while (*(rest += strspn(rest, "/"))) {
		wr_raw(&path, rest, strcspn(rest, "/"));
		wr_u8(&path, 0);
		rest += strcspn(rest, "/");
	}
	struct mount *mount = mount_of(d, f);
	const enum err e = !mount ? ERR_NOENT : path.bad ? fail(ERR_NOMEM) : ERR_OK;

	if (!e)
		mount_why(mount, wr_view(&path), ret);
	(void)pthread_mutex_unlock(&d->mutex);
	wr_fini(&path);
	return e;
}

static enum exits poke_one(struct daemon *d, struct folder *f, int take_fd,
			   char nonce[MOUNT_NONCE_TEXT], struct folders_say *s)
{
	struct mount *mount = mount_of(d, f);

	if (!mount) {
		(void)close(take_fd);
		return folders_failed(s, EXIT_NO_SUCH,
				      "\"%s\" is not mounted. Run: peerfs mount %s", f->name,
				      f->name);
	}
	enum err e = mount_poke(mount, take_fd, nonce);

	if (e == ERR_NOTSUP)
		return folders_failed(
			s, EXIT_REFUSED,
			"inotify events are switched off. Run: peerfs config set folder.%s.inotify "
			"yes; peerfs daemon stop; peerfs daemon start",
			f->name);
	if (e == ERR_BUSY)
		return folders_failed(s, EXIT_FAILED, "\"%s\" already has a peerfs-poke", f->name);
	return e ? folders_failed(s, exits_of(e), "peerfs-poke cannot serve \"%s\": %s", f->name,
				  err_text(e))
		 : EXIT_DONE;
}

enum exits folders_poke(struct daemon *d, const char *name, int take_fd,
			char nonce[MOUNT_NONCE_TEXT], struct folders_say *s)
{
	struct folder *f = lock_folder(d, name);

	if (!f) {
		(void)close(take_fd);
		return folders_none(d, name, s);
	}
	enum exits x = poke_one(d, f, take_fd, nonce, s);

	(void)pthread_mutex_unlock(&d->mutex);
	loop_put(d->loop, f);
	return x;
}

void folders_waiting_reads(struct daemon *d, struct folder *f, struct caller_reads *ret)
{
	*ret = (struct caller_reads){0};
	loop_lock(d->loop);
	const struct mounted *m = f->mount;

	if (m && m->m)
		mount_waiting_reads(m->m, ret);
	loop_unlock(d->loop);
}

struct unionfs *folders_hold_files(struct daemon *d, struct folder *take_f)
{
	if (!take_f)
		return NULL;
	loop_lock(d->loop);
	const struct mounted *m = take_f->mount;
	struct unionfs *files = m && m->m ? mount_hold_files(m->m) : NULL;

	loop_unlock(d->loop);
	loop_put(d->loop, take_f); /* a folder outlives its mount */
	return files;
}

unsigned folders_connection(struct daemon *d, struct folder *f)
{
	loop_lock(d->loop);
	const struct mounted *m = f->mount;
	const unsigned connection = m ? m->connection : 0;

	loop_unlock(d->loop);
	return connection;
}

void folders_where_now(struct daemon *d, struct folder *f, struct folders_where *ret)
{
	*ret = (struct folders_where){.dir = ""};
	follow_mount(d, f);
	loop_lock(d->loop);
	struct mounted *m = f->mount;

	if (m && m->m) {
		(void)snprintf(ret->dir, PATHS_MAX, "%s", m->dir);
		ret->has_moved = m->has_moved;
		ret->is_detached = m->is_detached;
		ret->connection = m->connection;
		mount_counts(m->m, &ret->counts);
	}
	loop_unlock(d->loop);
}

void folders_where(struct daemon *d, struct folder *f, struct folders_where *ret)
{
	char key[LOCAL_TEXT_MAX + 32], why[CONF_WHY];

	folders_where_now(d, f, ret);
	(void)snprintf(key, sizeof(key), "folder.%s.mount", f->name);
	if (conf_get(d->paths.config, key, ret->remembered, PATHS_MAX, why, sizeof(why)))
		ret->remembered[0] = 0;
}

/* ---- from one daemon to the next ---- */

void folders_lose(const char *name, struct folders_had *had, enum err why)
{
	report(REPORT_ERROR,
	       "%s: cannot resume the mount and its open files: %s. Run: peerfs mount %s", name,
	       err_text(why), name);
	manager_drop(name);
	ledger_free(had->ledger);
	if (had->is.fd >= 0)
		(void)close(had->is.fd);
	*had = (struct folders_had){.is.fd = -1};
}

bool folders_had(struct daemon *d, struct handover *from, const char *name, struct folders_had *ret)
{
	int left;

	*ret = (struct folders_had){.is.fd = -1};
	if (!manager_take(&d->left, name, &ret->is.fd, &left))
		return handover_take(from, name, &ret->is);
	enum err e = ledger_open(left, &ret->ledger);
	if (e) {
		folders_lose(name, ret, e);
		return false;
	}
	ret->is.dir = bytes_text(ledger_head(ret->ledger)->dir);
	ret->is.connection = ledger_head(ret->ledger)->connection;
	return true;
}

void folders_go_on(struct daemon *d, struct folder *f, const struct folders_had *had)
{
	const struct handover_folder *is = &had->is;
	struct folders_say say;
	char dir[PATHS_MAX];

	(void)snprintf(dir, sizeof(dir), "%.*s", (int)is->dir.len, (const char *)is->dir.at);
	const struct mounting m = {dir, is->fd, is->connection, is->mount, had->ledger};

	(void)pthread_mutex_lock(&d->mutex);
	if (mount_one(d, f, &m, &say)) {
		report(REPORT_ERROR, "%s: the mount on %s is lost: %s. Run: peerfs mount %s",
		       f->name, dir, say.text, f->name);
		host_set_front(f->host, NULL); /* nobody is to be told what was missed */
	}
	(void)pthread_mutex_unlock(&d->mutex);
}

/* Everything of one folder; what cannot go along is lost as in a crash. */
static void hand_over(struct daemon *d, struct folder *f, int to)
{
	struct handover_folder h = {.name = bytes_text(f->name), .fd = -1};

	follow_mount(d, f);
	struct mounted *m = mounted_take(d, f);
	struct wr files = {0}, mount = {0};
	char name[LOCAL_TEXT_MAX + 1], dir[PATHS_MAX];
	enum err e = ERR_OK;

	(void)snprintf(name, sizeof(name), "%s", f->name);
	loop_lock(d->loop);
	const bool gone = m && m->gone; /* if it goes from now on, the next daemon finds out */
	loop_unlock(d->loop);
	if (gone) {
		mounted_end(m);
	} else if (m) {
		(void)snprintf(dir, sizeof(dir), "%s", m->dir);
		h.dir = bytes_text(dir);
		h.connection = m->connection;
		e = mount_hand_over(m->m, &mount, &h.fd);
		mounted_free(m);
	}
	loop_hand_over(d->loop, f, &files);
	h.name = bytes_text(name);
	h.files = wr_view(&files);
	h.mount = wr_view(&mount);
	if (!e)
		e = files.bad ? fail(ERR_NOMEM) : handover_put(to, &h);
	if (e)
		report(REPORT_ERROR, "%s cannot be handed over: %s", name, err_text(e));
	if (e && h.fd >= 0)
		(void)close(h.fd);
	wr_fini(&files);
	wr_fini(&mount);
}

void folders_hand_over(struct daemon *d, int to)
{
	struct folder *f;

	(void)pthread_mutex_lock(&d->mutex);
	const uint64_t drained_usec = clock_usec() + HOSTDRAIN_USEC;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		hostdrain_finish(f->host, drained_usec);
		loop_put(d->loop, f);
	}
	while ((f = loop_at(d->loop, 0)))
		hand_over(d, f, to);
	d->closed = true;
	(void)pthread_mutex_unlock(&d->mutex);
}
