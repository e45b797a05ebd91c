// SPDX-License-Identifier: MIT
/*
 * folders_open.c - what the daemon does with whole folders
 *
 * A folder that is being created or joined has a file ".new-NAME" beside its store; the next start
 * removes a store that still has one, so that what did not come to an end leaves nothing behind.
 *
 * I1  a store with a ".new-" file is nobody's: no other device has accepted anything of it, or
 *     (a join that was cut short) what it accepted was only our key, or this device has left
 * I2  the marker is durable before the store is created or removed.  Its removal is durable before
 *     the folder can be used, or a power cut would have the next start delete the user's files
 */
#include "base/format.h"
#include "base/values.h"
#include "daemon/folders_impl.h"
#include "daemon/folders_stop.h"
#include "daemon/join_wait.h"
#include "daemon/port_mapping.h"
#include "daemon/unopened.h"
#include "folder/bucket/hostbucket.h"
#include "folder/hostdrain.h"
#include "folder/loop/loop_reach.h"
#include "folder/metering.h"
#include "folder/open/hostrepair.h"
#include "folder/open/recovery_build.h"
#include "net/circuit.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "replica/content/read_wait.h"
#include "store/aside.h"
#include "store/index_place.h"
#include "store/storefs.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARKER ".new-" /* followed by the folder's name */
#define INVITE_SETTLE_MS 5000 /* well below the silence that ends a pairing */
#define REJOIN_SETTLE_MS 5000
#define READ_TIMEOUT_S 20 /* as in conf.c, for folders without a section */
static_assert(READ_TIMEOUT_S * UINT64_C(1000000) == READ_WAIT_DEFAULT_USEC);
#define KEEP_VERSIONS_DAYS 30

/* ---- stores ---- */

static enum err store_path(const struct daemon *d, const char *name, char ret[PATHS_MAX])
{
	const struct conf_folder *c = conf_folder(&d->conf, name);

	if (c && c->store[0]) {
		(void)snprintf(ret, PATHS_MAX, "%s", c->store);
		return ERR_OK;
	}
	return paths_store(&d->paths, name, ret, PATHS_MAX);
}

/* The file that says that a store is not finished. */
static enum err marker_path(const struct daemon *d, const char *name, char ret[PATHS_MAX])
{
	int n = snprintf(ret, PATHS_MAX, "%s/folders/" MARKER "%s", d->paths.data, name);

	return n < PATHS_MAX ? ERR_OK : fail(ERR_NAMETOOLONG);
}

static enum err marker_remove(struct daemon *d, const char *name)
{
	char path[PATHS_MAX];
	const enum err e = marker_path(d, name, path);

	if (e)
		return e;
	return dirsync_unlink(AT_FDCWD, path) < 0 ? report_sys("remove", path) : ERR_OK; /* I2 */
}

static enum exits marker_make(struct daemon *d, const char *name, struct folders_say *s)
{
	char path[PATHS_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/folders", d->paths.data);
	enum err e = paths_make(path);

	if (!e)
		e = marker_path(d, name, path);
	if (e)
		return folders_failed(s, EXIT_FAILED, "cannot create %s: %s", path, err_text(e));
	auto_fd fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || dirsync_parent(path) < 0) { /* I2 */
		const int error = errno;

		(void)marker_remove(d, name);
		return folders_failed(s, error == ENOSPC ? EXIT_NO_SPACE : EXIT_FAILED,
				      "cannot create %s: %s", path, strerror(error));
	}
	/* Otherwise late_disk.c would take the new store for a missing one that has returned. */
	unopened_drop(d->unopened, name);
	return EXIT_DONE;
}

/* Make a new folder durable, and remove its marker.  After an error, the caller must undo it. */
static enum err commit_new(struct daemon *d, struct folder *f)
{
	enum err e = host_fsync(f->host);

	if (!e)
		e = marker_remove(d, f->name);
	if (!e)
		unopened_remember(&d->paths, f->name, f->store);
	return e;
}

/* Remove a store.  If that is not durable, the marker stays, and the next start tries again. */
static NOINLINE enum err undo(struct daemon *d, const char *name, const char *store)
{
	char index[PATHS_MAX];
	const enum err forgetting = unopened_forget(&d->paths, name);

	if (index_place_get(store, index))
		index_place_remove(index);
	const enum err e = files_remove(store);

	if (e || forgetting)
		return e ? e : forgetting;
	return marker_remove(d, name);
}

static struct host_policy policy_of(const struct conf_folder *c)
{
	struct host_policy p = {.keep_free = HOST_KEEP_FREE_AUTO,
				.keep_ms = KEEP_VERSIONS_DAYS * (int64_t)VALUES_DAY,
				.scrub_days = CONF_SCRUB_DAYS,
				.working_set_days = CONF_WORKING_SET_DAYS};
	uint32_t hours = UINT32_MAX;

	if (!c)
		return p;
	(void)values_size(c->cache_size, &p.cache_size, NULL);
	(void)values_size(c->keep_free, &p.keep_free, NULL);
	(void)values_rate(c->up, &p.up[RATELIMIT_WAN], NULL);
	(void)values_rate(c->down, &p.down[RATELIMIT_WAN], NULL);
	(void)values_rate(c->lan_up, &p.up[RATELIMIT_LAN], NULL);
	(void)values_rate(c->lan_down, &p.down[RATELIMIT_LAN], NULL);
	(void)values_hours(c->limit_hours, &hours, NULL);
	p.free_hours = ~hours;
	p.no_relay = !c->relay;
	(void)values_rate(c->relay_rate, &p.relay_rate, NULL);
	p.keep_ms = MAX(c->keep_versions_days * (int64_t)VALUES_DAY, 1); /* 0 would be for ever */
	p.scrub_days = c->scrub_days;
	p.working_set_days = c->working_set_days;
	p.paused = c->paused;
	p.no_purge_wait = !c->purge_wait;
	return p;
}

static uint32_t count_folders(const struct daemon *d)
{
	uint32_t count = 0;

	for (struct folder *f; (f = loop_at(d->loop, count)); count++)
		loop_put(d->loop, f);
	return count;
}

/* Set the cache size of a folder.  The device's folders have equal shares of total_cache_size,
 * so that none can take the space of another. */
static void set_cache_size(struct host_policy *p, const struct conf *conf, const char *name,
			   uint32_t folders)
{
	const struct conf_folder *folder = conf_folder(conf, name);
	const uint64_t own = policy_of(folder).cache_size;
	uint64_t total = 0;

	(void)values_size(conf->total_cache_size, &total, NULL);
	const uint64_t share = MAX(total / MAX(folders, 1U), (uint64_t)1);
	const bool has_own_setting = folder && folder->cache_size[0];

	p->has_default_cache = !conf->total_cache_size[0] && !has_own_setting;
	if (!total) /* A size of 0 is no limit. */
		p->cache_size = own;
	else if (!own)
		p->cache_size = share;
	else
		p->cache_size = MIN(own, share);
}

/* Divide total_cache_size again, after the number of folders has changed. */
static void share_cache(const struct daemon *d)
{
	const uint32_t count = count_folders(d);
	struct conf now = {0};
	char why[CONF_WHY];
	struct folder *f;

	if (conf_load(d->paths.config, &now, why, sizeof(why)))
		return;
	for (uint32_t k = 0; now.total_cache_size[0] && (f = loop_at(d->loop, k)); k++) {
		struct host_policy p = host_policy(f->host);

		set_cache_size(&p, &now, f->name, count);
		host_set_policy(f->host, &p);
		loop_put(d->loop, f);
	}
	conf_free(&now);
}

enum exits folders_reload(struct daemon *d, struct folders_say *s)
{
	struct conf now = {0};
	struct folder *f;
	enum err e = conf_load(d->paths.config, &now, s->text, sizeof(s->text));

	if (e)
		return EXIT_USAGE;
	(void)pthread_mutex_lock(&d->mutex);
	(void)snprintf(d->name, sizeof(d->name), "%.*s", MEMBER_NAME_MAX, now.name);
	loop_rename(d->loop, d->name);
	port_mapping_configure(&now);
	loop_reach_configure(d->loop, &now);
	metering_configure(&now);
	for (uint32_t k = 0; !e && (f = loop_at(d->loop, k)); k++) {
		struct host_policy p = policy_of(conf_folder(&now, f->name));

		set_cache_size(&p, &now, f->name, count_folders(d));
		p.paused |= hostbucket_is_read_only(f->host);
		e = loop_set_policy(d->loop, f, &p);
		loop_put(d->loop, f);
	}
	(void)pthread_mutex_unlock(&d->mutex);
	conf_free(&now);
	return e ? folders_failed(s, exits_of(e), "cannot apply the configuration: %s", err_text(e))
		 : EXIT_DONE;
}

/* The command writes "brake = warn" for a new folder, but only once the folder exists. */
static void set_brake(const struct conf *conf, const char *name, bool is_new,
		      struct loop_folder *ret)
{
	char key[2 * CONF_TEXT], why[CONF_WHY];
	struct conf_setting setting;
	uint32_t mode = is_new ? CONF_BRAKE_WARN : CONF_BRAKE_YES;

	(void)snprintf(key, sizeof(key), "folder.%s.brake", name);
	if (conf_lookup(conf, key, &setting, why, sizeof(why)) && setting.is_given)
		mode = conf_folder(conf, name)->brake;
	ret->brake = mode != CONF_BRAKE_NO;
	ret->brake_warns = mode == CONF_BRAKE_WARN;
}

/* What the configuration says of a folder, or the defaults. */
static void settings(const struct daemon *d, const char *name, bool is_new, struct loop_folder *ret)
{
	const struct conf_folder *c = conf_folder(&d->conf, name);
	struct conf now = {0};
	char why[CONF_WHY];

	ret->read_timeout_ms = (c ? c->read_timeout_s : READ_TIMEOUT_S) * 1000;
	const struct conf *current =
		conf_load(d->paths.config, &now, why, sizeof(why)) ? &d->conf : &now;

	set_brake(current, name, is_new, ret);
	ret->policy = policy_of(conf_folder(current, name));
	set_cache_size(&ret->policy, current, name, count_folders(d) + 1);
	ret->policy.paused &= !ret->join;
	conf_free(&now);
}

/* ---- start and end ---- */

/* Return true if the confinement that this daemon inherited keeps it out of the store. */
static bool is_unreachable(const char *store)
{
	auto_fd fd = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 && errno == EACCES && access(store, R_OK | X_OK) == 0;
}

static void open_one(struct daemon *d, const char *name, struct handover *from)
{
	char marker[PATHS_MAX], store[PATHS_MAX];
	struct folders_had had;
	struct folder *f;

	if (store_path(d, name, store) || marker_path(d, name, marker) ||
	    map_get(d->unopened, bytes_text(name), &(struct bytes){0}))
		return;
	if (access(marker, F_OK) == 0) { /* I1 */
		report(REPORT_WARN, "%s: removing the store of an unfinished create, join or leave",
		       name);
		(void)undo(d, name, store);
		return;
	}
	if (!files_are_in(store))
		return;
	if (d->inherits_confinement && is_unreachable(store)) {
		unopened_add_unreachable(d->unopened, name, store);
		return;
	}
	const bool goes_on = folders_had(d, from, name, &had);
	struct loop_folder lf = {.name = name,
				 .store = store,
				 .files = had.is.files,
				 .reopen = mount_reopen,
				 .reopen_arg = had.ledger};

	settings(d, name, false, &lf);
	enum err e = loop_open(d->loop, &lf, &f);

	if (e && goes_on) {
		folders_lose(name, &had, e);
		lf.reopen = NULL;
		lf.files = (struct bytes){NULL, 0};
		e = loop_open(d->loop, &lf, &f);
	}
	if (e) {
		unopened_add_error(d->unopened, name, store, &d->device.pub, e);
		return;
	}
	unopened_remember(&d->paths, name, store);
	report(REPORT_INFO, "folder %s is open", name);
	if (had.is.fd >= 0)
		folders_go_on(d, f, &had);
	loop_put(d->loop, f);
}

void folders_open_all(struct daemon *d, struct handover *from)
{
	char path[PATHS_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/folders", d->paths.data);
	auto_dirlist list = dirlist_open(AT_FDCWD, path);

	while (dirlist_next(&list)) {
		/* A marker must not outlive its store, or it would condemn a restored one. */
		const bool is_marker = bytes_prefix(bytes_text(list.name), bytes_text(MARKER));
		const char *name = is_marker ? list.name + strlen(MARKER) : list.name;
		const struct conf_folder *c = conf_folder(&d->conf, name);

		if (conf_folder_name_ok(name) && !(c && c->store[0]))
			open_one(d, name, from);
	}
	for (size_t i = 0; i < d->conf.folder_count; i++)
		if (d->conf.folders[i].store[0])
			open_one(d, d->conf.folders[i].name, from);
	share_cache(d);
}

void folders_close_all(struct daemon *d)
{
	struct folder *f;

	(void)pthread_mutex_lock(&d->mutex);
	const uint64_t drained_usec = clock_usec() + HOSTDRAIN_USEC;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		folders_stop(d, f, drained_usec);
		loop_put(d->loop, f);
	}
	while ((f = loop_at(d->loop, 0)))
		loop_leave(d->loop, f);
	d->closed = true;
	(void)pthread_mutex_unlock(&d->mutex);
}

/* ---- create ---- */

static enum exits check_file_system(struct daemon *d, const char *name, struct folders_say *s)
{
	char store[PATHS_MAX], cause[STOREFS_CAUSE_MAX];

	if (store_path(d, name, store))
		return folders_failed(s, EXIT_FAILED, "the path of the store of \"%s\" is too long",
				      name);
	const enum storefs_verdict verdict = storefs_check(store, cause);

	if (verdict == STOREFS_UNSAFE)
		return folders_failed(
			s, EXIT_FAILED,
			"cannot store \"%s\" in %s: %s. Choose a directory on a local "
			"disk and run: peerfs config set folder.%s.store DIR && peerfs daemon stop "
			"&& peerfs daemon start",
			name, store, cause, name);
	if (verdict == STOREFS_VOLATILE)
		report(REPORT_WARN, "the store of \"%s\" in %s is temporary: %s", name, store,
		       cause);
	return EXIT_DONE;
}

static enum exits name_free(struct daemon *d, const char *name, struct folders_say *s)
{
	char store[PATHS_MAX];
	struct unopened missing;

	if (!conf_folder_name_ok(name))
		return folders_failed(
			s, EXIT_USAGE,
			"\"%s\" is not a valid folder name. Use 1 to %d letters, digits, "
			"'.', '_' or '-', and do not start with '.'",
			name, CONF_FOLDER_NAME_MAX);
	if (store_path(d, name, store))
		return folders_failed(s, EXIT_FAILED, "%s: path too long", name);
	if (unopened_at(d->unopened, store, &missing))
		return folders_failed(
			s, EXIT_FAILED,
			"cannot create a store for \"%s\" in %s, where a missing store or disk "
			"belongs: %s",
			name, store, missing.text);
	struct folder *open = loop_get(d->loop, name);

	if (open)
		loop_put(d->loop, open);
	if (open || files_are_in(store))
		return folders_failed(s, EXIT_FAILED,
				      "this computer already has a folder \"%s\". Choose another "
				      "name, or run: peerfs mount %s",
				      name, name);
	if (!paths_is_vacant(store))
		return folders_failed(s, EXIT_FAILED,
				      "cannot create the store of \"%s\": %s is not empty", name,
				      store);
	return EXIT_DONE;
}

static enum err open_new(struct daemon *d, const struct loop_folder *lf, struct folder **ret)
{
	enum err e = loop_open(d->loop, lf, ret);

	if (e)
		return e;
	e = commit_new(d, *ret);
	if (e)
		loop_leave(d->loop, *ret);
	return e;
}

static enum exits create(struct daemon *d, const char *name, struct folders_say *s)
{
	char store[PATHS_MAX];
	struct folder *f;
	enum exits x = name_free(d, name, s);

	if (x || store_path(d, name, store))
		return x;
	x = check_file_system(d, name, s);
	if (!x)
		x = marker_make(d, name, s);
	if (x)
		return x;
	enum err e = host_found(store, &d->device, d->name, name);
	struct loop_folder lf = {.name = name, .store = store};

	settings(d, name, true, &lf);
	if (!e)
		e = open_new(d, &lf, &f);
	if (e) {
		(void)undo(d, name, store);
		return folders_failed(s, e == ERR_NOSPC ? EXIT_NO_SPACE : EXIT_FAILED,
				      "cannot create \"%s\" in %s: %s", name, store, err_text(e));
	}
	loop_put(d->loop, f);
	share_cache(d);
	return EXIT_DONE;
}

enum exits folders_create(struct daemon *d, const char *name, struct folders_say *s)
{
	(void)pthread_mutex_lock(&d->mutex);
	enum exits x = create(d, name, s);

	(void)pthread_mutex_unlock(&d->mutex);
	return x;
}

enum exits folders_remove(struct daemon *d, struct folder *take_f, enum loss_permit permit,
			  struct folders_say *s)
{
	char name[LOCAL_TEXT_MAX + 1], store[PATHS_MAX];

	assert(permit != PERMIT_NONE);
	(void)snprintf(name, sizeof(name), "%s", take_f->name);
	(void)snprintf(store, sizeof(store), "%s", take_f->store);
	enum exits x = marker_make(d, name, s); /* I1 */

	if (x) {
		host_set_leaving(take_f->host, false);
		loop_put(d->loop, take_f);
		return x;
	}
	loop_leave(d->loop, take_f);
	const enum err e = undo(d, name, store);

	share_cache(d);
	if (e)
		return folders_failed(s, EXIT_FAILED,
				      "this computer has left \"%s\", but cannot remove its store "
				      "%s: %s. Check the disk, then run: peerfs daemon restart",
				      name, store, err_text(e));
	return EXIT_DONE;
}

/* ---- join ---- */

struct keeping {
	struct loop *l;
	struct folder *f;
	const struct invitation *by;
	bool used_relays; /* result */
};

/* From now on as a member. */
static enum err keep_job(void *arg)
{
	struct keeping *k = arg;

	k->f->join_ops = NULL;
	k->used_relays = circuit_joined(host_link(k->f->host), k->f->no);
	return link_keep(host_link(k->f->host), k->f->no, &k->by->admin, k->by->addr, false);
}

static bool is_connected(void *host)
{
	host_lock(host);
	const bool connected = node_has_member_session(host_node(host));

	host_unlock(host);
	return connected;
}

/* A joiner's circuit ends here, so wait a moment for the session that takes its place. */
static enum err become_member(struct daemon *d, struct folder *f, const struct invitation *by)
{
	struct keeping k = {d->loop, f, by, false};
	const enum err e = loop_call(d->loop, keep_job, &k);

	loop_announce(d->loop, f);
	if (!e && k.used_relays)
		(void)host_wait(f->host,
				(struct eventcount_limits){.timeout_ms = LINK_HALF_OPEN_MS},
				is_connected, f->host);
	return e;
}

static enum exits join_failed(const struct invitation *i, const struct join_wait *j, enum err e,
			      struct folders_say *s)
{
	if (e == ERR_TIMEDOUT) {
		join_wait_explain(j, i, s->text, sizeof(s->text));
		return EXIT_TIME;
	}
	if (e == ERR_VERSION && j->text[0])
		return folders_failed(s, EXIT_VERSION, "cannot join \"%s\": %s.", i->folder_name,
				      j->text);
	if (e == ERR_REFUSED)
		return folders_failed(s, EXIT_REFUSED,
				      "the invitation was refused: %s. Ask for a new one.",
				      j->text);
	return folders_failed(s, exits_of(e), "cannot join \"%s\": %s", i->folder_name,
			      err_text(e));
}

/* Move a folder that has just joined into an orphaned store.  *f is NULL after an error. */
static enum err inherit(struct daemon *d, const char *name, const char *store, struct folder **f)
{
	struct loop_folder lf = {.name = name, .store = store};
	struct event gone = {.kind = EV_REPLACED, .member.what = MEMBER_KEEP};

	gone.member.subject = hostrepair_inherit_duty((*f)->host, store);
	loop_leave(d->loop, *f);
	*f = NULL;
	settings(d, name, true, &lf);
	enum err e = hostrepair_inherit(store);

	if (!e)
		e = loop_open(d->loop, &lf, f);
	if (!e) /* or one disk would count as two keepers */
		(void)!host_step((*f)->host, &gone);
	return e;
}

static enum exits join(struct daemon *d, const struct invitation *i, const char *name, bool patient,
		       struct folders_say *s)
{
	struct host_join hj = {.joining = true};
	char store[PATHS_MAX];
	struct join_wait *j = malloc(sizeof(*j));
	struct folder *f = NULL;

	if (!j || store_path(d, name, store)) {
		free(j);
		return folders_failed(s, EXIT_FAILED, "out of memory");
	}
	join_wait_init(j, d->loop, i, patient);
	memcpy(hj.secret, i->secret, sizeof(hj.secret));
	const bool inherits = files_are_in(store); /* which a failed join must not touch */
	struct aside_path inner;
	struct loop_folder lf = {.name = name,
				 .store = inherits ? aside_join(&inner, store, ASIDE_NEW) : store,
				 .join = &hj,
				 .by = i,
				 .on_joined = join_wait_on_joined,
				 .join_ops = &join_wait_ops,
				 .arg = j};

	settings(d, name, true, &lf);
	if (inherits)
		paths_remove(lf.store);
	enum err e = host_prepare(lf.store, &d->device, &i->folder, name);

	if (!e)
		e = loop_open(d->loop, &lf, &f);
	if (!e)
		e = join_wait_run(j, f);
	if (!e && inherits)
		e = inherit(d, name, store, &f);
	if (!e)
		e = become_member(d, f, i);
	if (!e)
		e = commit_new(d, f);
	enum exits x = EXIT_DONE;

	if (e) {
		if (f)
			loop_leave(d->loop, f);
		(void)undo(d, name, lf.store);
		x = join_failed(i, j, e, s);
	} else {
		unopened_drop(d->unopened, name);
		loop_put(d->loop, f);
		share_cache(d);
	}
	free(j); /* on_joined() comes once, or not at all after loop_leave() */
	return x;
}

static bool was_admitted_by(struct folder *f, const struct invitation *i)
{
	struct hash token;

	hash_blake(BYTES_OF(i->secret), &token);
	host_lock(f->host);
	const bool was = node_was_admitted_by(host_node(f->host), &token);

	host_unlock(f->host);
	return was;
}

static enum exits already_member(const struct folder *f, struct folders_say *s)
{
	return folders_failed(
		s, EXIT_FAILED,
		"this computer is already a member of that folder, as \"%s\". Run: peerfs mount %s",
		f->name, f->name);
}

/* Explain a failed join of a device that knows of no removal.  The exit code is that for a member,
 * whatever the reason. */
static enum exits member_join_failed(const struct folder *f, const struct invitation *i,
				     const struct join_wait *j, enum err e, struct folders_say *s)
{
	struct folders_say reason = {
		"the inviting computer did not answer. Check that it is running, and join again."};

	if (e != ERR_TIMEDOUT)
		(void)join_failed(i, j, e, &reason);
	return folders_failed(s, EXIT_FAILED,
			      "this computer is already a member of that folder, as \"%s\", unless "
			      "it was removed recently. In that case, the join failed: %s",
			      f->name, reason.text);
}

/*
 * Join a folder again after a removal.  The store stays, so that its unseen edits are not lost.
 * This device may not have heard of the removal yet.  If it is still a member, the inviter leaves
 * the invitation unused.
 */
static enum exits rejoin(struct daemon *d, struct folder *f, const struct invitation *i,
			 bool patient, struct folders_say *s)
{
	struct host_join hj = {.joining = true, .inviter = i->admin};
	const bool is_removed = loop_own_removal(d->loop, f) != REMOVAL_NONE;
	struct join_wait j;

	if (host_policy(f->host).paused)
		return folders_failed(s, EXIT_FAILED,
				      "cannot join \"%s\" again: the folder is paused. Run: peerfs "
				      "resume %s",
				      f->name, f->name);
	/* A log's first bundle names the roster.  If that had the new admission, the members would
	 * apply the offline changes instead of quarantining them. */
	(void)host_settle(f->host, REJOIN_SETTLE_MS);
	join_wait_init(&j, d->loop, i, patient);
	memcpy(hj.secret, i->secret, sizeof(hj.secret));
	enum err e = loop_rejoin(d->loop, f,
				 &(struct loop_folder){.join = &hj,
						       .by = i,
						       .on_joined = join_wait_on_joined,
						       .join_ops = &join_wait_ops,
						       .arg = &j});

	if (!e)
		e = join_wait_run(&j, f);
	host_rejoin(f->host, &(struct host_join){.joining = false}, NULL, NULL);
	const bool was_member = !e && !is_removed && !was_admitted_by(f, i);

	if (!e && !was_member)
		e = become_member(d, f, i);
	if (!e && !was_member)
		return EXIT_DONE;
	(void)!loop_rejoin(d->loop, f, &(struct loop_folder){.join = NULL});
	if (was_member)
		return already_member(f, s);
	return is_removed ? join_failed(i, &j, e, s) : member_join_failed(f, i, &j, e, s);
}

static bool folder_of(struct daemon *d, const struct folder_id *id, char name[LOCAL_TEXT_MAX + 1])
{
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		bool same = memcmp(&f->id, id, sizeof(*id)) == 0;

		if (same)
			(void)snprintf(name, LOCAL_TEXT_MAX + 1, "%s", f->name);
		loop_put(d->loop, f);
		if (same)
			return true;
	}
	return false;
}

static enum exits join_known(struct daemon *d, const struct invitation *i, const char *name,
			     struct folders_joining *how, struct folders_say *s)
{
	struct folder *f = loop_get(d->loop, name);
	enum exits x;

	if (!f)
		return folders_none(d, name, s);
	const bool is_removed = loop_own_removal(d->loop, f) != REMOVAL_NONE;
	const bool is_own = device_equal(&i->admin, &d->device.pub);

	if (!is_removed && (is_own || was_admitted_by(f, i)))
		x = already_member(f, s);
	else if (!is_removed && host_policy(f->host).paused)
		x = folders_failed(s, EXIT_FAILED,
				   "this computer is already a member of that folder, as \"%s\", "
				   "unless it was removed while the folder was paused. In that "
				   "case, join again after running: peerfs resume %s",
				   name, name);
	else
		x = rejoin(d, f, i, how->patient, s);
	how->has_returned = x == EXIT_DONE;
	loop_put(d->loop, f);
	return x;
}

static enum exits join_checked(struct daemon *d, struct folders_joining *how,
			       char name[MEMBER_NAME_MAX + 1], struct folders_say *s)
{
	char had[LOCAL_TEXT_MAX + 1], store[PATHS_MAX];
	struct invitation i;
	enum err e = invitation_parse(how->invitation, &i);

	if (e == ERR_VERSION)
		return folders_failed(s, EXIT_VERSION,
				      "the invitation comes from a newer version of peerfs. "
				      "Upgrade peerfs on this computer.");
	if (e)
		return folders_failed(s, EXIT_REFUSED,
				      "this is not an invitation, or it is damaged. Copy the "
				      "whole line that \"peerfs invite\" printed.");
	if (i.expires_ms && i.expires_ms < clock_wall_ms())
		return folders_failed(s, EXIT_REFUSED,
				      "the invitation has expired. Ask for a new one. If it is "
				      "recent, check the clocks of both computers.");
	if (folder_of(d, &i.folder, had)) {
		(void)snprintf(name, MEMBER_NAME_MAX + 1, "%.*s", MEMBER_NAME_MAX, had);
		return join_known(d, &i, had, how, s);
	}
	(void)snprintf(name, MEMBER_NAME_MAX + 1, "%s", how->local ? how->local : i.folder_name);
	if (conf_folder_name_ok(name) && !store_path(d, name, store) &&
	    hostrepair_can_inherit(store, &i.folder))
		return join(d, &i, name, how->patient, s);
	enum exits x = name_free(d, name, s);

	if (x) {
		size_t len = strlen(s->text);

		(void)snprintf(s->text + len, sizeof(s->text) - len,
			       " (to join under another name, add --name NAME)");
		return x;
	}
	x = check_file_system(d, name, s);
	if (!x)
		x = marker_make(d, name, s);
	return x ? x : join(d, &i, name, how->patient, s);
}

enum exits folders_join(struct daemon *d, struct folders_joining *how,
			char name[MEMBER_NAME_MAX + 1], struct folders_say *s)
{
	(void)pthread_mutex_lock(&d->mutex);
	enum exits x = join_checked(d, how, name, s);

	(void)pthread_mutex_unlock(&d->mutex);
	return x;
}

/* ---- recover ---- */

static enum exits build_recovered(struct daemon *d, const struct folders_recovery *how,
				  const char *store, uint64_t *ret_missing, struct folders_say *s)
{
	const struct host_config c = {.store = store, .device = &d->device, .device_name = d->name};
	enum err e = host_prepare(store, &d->device, &how->id, how->name);

	if (!e)
		e = recovery_build_store(&c, how->spool_fd, ret_missing);
	if (!e && how->read_only)
		e = hostbucket_make_read_only(store);
	if (e)
		return folders_failed(s, exits_of(e), "cannot recover \"%s\" in %s: %s", how->name,
				      store, err_text(e));
	if (*ret_missing && !how->force)
		return folders_failed(
			s, EXIT_FAILED,
			"cannot recover all of \"%s\": %s in the bucket cannot be "
			"verified or decrypted. To recover the rest, add --force",
			how->name,
			format_count(*ret_missing, "batch of changes", "batches of changes").text);
	return EXIT_DONE;
}

static enum exits recover(struct daemon *d, const struct folders_recovery *how,
			  uint64_t *ret_missing, struct folders_say *s)
{
	char store[PATHS_MAX], had[LOCAL_TEXT_MAX + 1];
	struct loop_folder lf = {.name = how->name, .store = store};
	struct folder *f;

	if (folder_of(d, &how->id, had))
		return folders_failed(s, EXIT_FAILED,
				      "this computer has just recovered or joined that folder, as "
				      "\"%s\". Run the command again.",
				      had);
	enum exits x = name_free(d, how->name, s);

	if (x || store_path(d, how->name, store))
		return x;
	x = check_file_system(d, how->name, s);
	if (!x)
		x = marker_make(d, how->name, s);
	if (x)
		return x;
	x = build_recovered(d, how, store, ret_missing, s);
	settings(d, how->name, true, &lf);
	const enum err e = x ? ERR_OK : open_new(d, &lf, &f);

	if (x || e) {
		(void)undo(d, how->name, store);
		return x ? x
			 : folders_failed(s, exits_of(e), "cannot open \"%s\" in %s: %s", how->name,
					  store, err_text(e));
	}
	loop_put(d->loop, f);
	share_cache(d);
	return EXIT_DONE;
}

enum exits folders_recover(struct daemon *d, const struct folders_recovery *how,
			   uint64_t *ret_missing, struct folders_say *s)
{
	(void)pthread_mutex_lock(&d->mutex);
	const enum exits x = recover(d, how, ret_missing, s);

	(void)pthread_mutex_unlock(&d->mutex);
	return x;
}

/* ---- invite ---- */

/* A device without peers does not publish its changes.  A joiner would find nothing to catch up
 * with, and take the folder for empty until they arrive. */
static void publish_for_joiner(struct host *h)
{
	host_lock(h);
	const bool is_due = !node_has_member_session(host_node(h)) && !node_idle(host_node(h));

	host_unlock(h);
	if (is_due)
		(void)host_settle(h, INVITE_SETTLE_MS);
}

enum exits folders_invite(struct daemon *d, const char *name, const struct loop_terms *t,
			  char text[INVITATION_TEXT_MAX], struct folders_say *s)
{
	struct folder *f = loop_get(d->loop, name);

	if (!f)
		return folders_none(d, name, s);
	publish_for_joiner(f->host);
	enum err e = hostbucket_is_read_only(f->host) ? ERR_ROFS : loop_invite(d->loop, f, t, text);

	loop_put(d->loop, f);
	if (e == ERR_REFUSED)
		return folders_failed(s, EXIT_REFUSED,
				      "only an admin of \"%s\" can invite. Ask an admin.", name);
	if (e == ERR_UNREACHABLE)
		return folders_failed(s, EXIT_FAILED,
				      "cannot invite: this computer does not accept connections. "
				      "Run: peerfs config set device.listen ADDRESS:PORT");
	return e ? folders_failed(s, exits_of(e), "cannot invite: %s", err_text(e)) : EXIT_DONE;
}

enum exits folders_step(struct daemon *d, const char *name, struct event *ev, struct folder_id *id,
			struct folders_say *s)
{
	struct folder *f = loop_get(d->loop, name);

	if (!f)
		return folders_none(d, name, s);
	enum err e = hostbucket_is_read_only(f->host) ? ERR_ROFS : host_step(f->host, ev);

	*id = f->id;
	loop_put(d->loop, f);
	if (e == ERR_REFUSED)
		return folders_failed(s, EXIT_REFUSED,
				      "only an admin of \"%s\" can do that. Ask an admin.", name);
	return e ? folders_failed(s, exits_of(e), "%s: %s", name, err_text(e)) : EXIT_DONE;
}
