// SPDX-License-Identifier: MIT
/*
 * peerfsd.c - the daemon: options, one instance, start, stop
 *
 * Serves all folders of one device until SIGTERM, SIGINT or a request to stop.  It never forks (but
 * to free itself of a dead one: letgo.c) and never touches a path below a mount: "peerfs" mounts
 * and hands descriptors over. The main thread runs the loop; a stop has a thread of its own, as it
 * waits for others.
 *
 * On request it becomes another peerfsd, a newer one as a rule, by exec(): so it stays the process
 * that systemd knows, and the lock and the mounts are never without a holder (handover.h).  Where
 * exec() is not enough, it hands over to another process (transfer.h).
 */
#include "config/device.h"
#include "daemon/folders.h"
#include "daemon/port.h"
#include "daemon/port_mapping.h"
#include "daemon/rpc/cancel.h"
#include "daemon/rpc/claims/claim_store.h"
#include "daemon/rpc/offers/offer_exchange.h"
#include "daemon/rpc/server/serve.h"
#include "daemon/run_watch.h"
#include "daemon/transfer.h"
#include "daemon/unopened.h"
#include "folder/loop/loop_reach.h"
#include "folder/metering.h"
#include "mount/letgo.h"
#include "os/confine.h"
#include "os/crash.h"
#include "os/ctl.h"
#include "os/fdio.h"
#include "os/owner.h"
#include "os/rand.h"
#include "os/thread.h"
#include <fcntl.h>
#include <getopt.h>
#include <libgen.h>
#include <limits.h>
#include <peerfs_version.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define KEPT_SOCKET "PEERFS_KEPT_SOCKET" /* in the environment of a successor */
#define NEARLY_FULL_BYTES (16U << 20)

#define EXIT_RENEW 75 /* EX_TEMPFAIL: makes the service manager start the next daemon */

struct serving {
	struct daemon d;
	struct ctl_server *ctl;
	int kept_socket; /* for the next daemon, if it is positive */
	int ready_fd, lock_fd;
	pthread_mutex_t mutex;
	bool ready, stopping;
	bool ends; /* asked to stop while it was to become another */
	pthread_t stopper;
	char next[PATHS_MAX]; /* the program to become; "": none */
	int left; /* handover_new(), for a successor; -1: just end */
	int next_fd; /* who hears how becoming next went; without next, the end of a transfer */
	bool replaces; /* --replace */
	struct handover *had; /* from the daemon before; NULL: there was none */
};

/* ---- telling who started us ---- */

/* One line for the program that started us: "0 ready", or an exit code and what went wrong. */
static void tell_starter(struct serving *s, enum exits code, const char *text)
{
	char line[1024];
	int n = snprintf(line, sizeof(line), "%d %s\n", (int)code, text);

	if (s->ready_fd < 0)
		return;
	if (n > 0 && write(s->ready_fd, line, MIN((size_t)n, sizeof(line) - 1)) < 0)
		report(REPORT_DEBUG, "the program that started the daemon is not listening");
	(void)close(s->ready_fd);
	s->ready_fd = -1;
}

static enum exits give_up(struct serving *s, enum exits code, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
static enum exits give_up(struct serving *s, enum exits code, const char *format, ...)
{
	char text[900];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	report(REPORT_ERROR, "%s", text);
	tell_starter(s, code, text);
	return code;
}

/* ---- stopping ---- */

/* A full XFS cannot create a socket, and a successor without one would end all mounts. */
static void keep_socket_if_full(struct serving *s)
{
	struct statvfs disk;

	if (statvfs(s->d.paths.socket, &disk) == 0 &&
	    (uint64_t)disk.f_bavail * disk.f_frsize < NEARLY_FULL_BYTES)
		s->kept_socket = ctl_keep(s->ctl);
}

static void *stop_thread(void *arg)
{
	struct serving *s = arg;

	thread_name("stop");
	if (s->left < 0)
		manager_tell("STOPPING=1");
	if (s->left >= 0 && s->next[0])
		keep_socket_if_full(s);
	cancel_all();
	offer_exchange_stop();
	ctl_stop(s->ctl);
	claim_store_stop();
	port_mapping_stop();
	(void)run_watch_review(&s->d);
	if (s->left >= 0)
		folders_hand_over(&s->d, s->left);
	else
		folders_close_all(&s->d);
	loop_end(s->d.loop);
	return NULL;
}

static void stop(void *arg)
{
	struct serving *s = arg;

	(void)pthread_mutex_lock(&s->mutex);
	if (!s->stopping) {
		s->stopping = pthread_create(&s->stopper, NULL, stop_thread, s) == 0;
		report(REPORT_INFO, "stopping");
	} else {
		s->ends = true;
	}
	(void)pthread_mutex_unlock(&s->mutex);
}

static bool is_shut(const char *path, int flags)
{
	char there[PATHS_MAX];

	paths_nearest(path, there);
	auto_fd fd = open(there, flags | O_CLOEXEC, 0600);
	return fd < 0 && errno == EACCES && confine_is_done();
}

/* What would keep the next daemon from starting is found while this one can go on. */
static enum exits check_next(const struct serving *s, const char *program, struct folders_say *say)
{
	struct conf conf;
	char why[CONF_WHY];

	if (strlen(program) >= sizeof(s->next) || access(program, X_OK) < 0) {
		(void)snprintf(say->text, sizeof(say->text), "cannot run %s: %s", program,
			       strerror(errno));
		return EXIT_FAILED;
	}
	if (conf_load(s->d.paths.config, &conf, why, sizeof(why))) {
		(void)snprintf(say->text, sizeof(say->text), "%s. Correct that first.", why);
		return EXIT_USAGE;
	}
	const char *shut = is_shut(program, O_RDONLY) ? program : NULL;

	for (size_t k = 0; k < conf.folder_count && !shut; k++) {
		const struct conf_folder *was = conf_folder(&s->d.conf, conf.folders[k].name);

		if (conf.folders[k].store[0] &&
		    (!was || strcmp(was->store, conf.folders[k].store) != 0) &&
		    is_shut(conf.folders[k].store, O_WRONLY | O_TMPFILE))
			shut = conf.folders[k].store;
	}
	if (shut)
		(void)snprintf(say->text, sizeof(say->text),
			       "the daemon is confined and cannot reach %s. Run: peerfs daemon "
			       "stop; peerfs daemon start",
			       shut);
	conf_free(&conf);
	return shut ? EXIT_REFUSED : EXIT_DONE;
}

/* Begin to close the folders for a successor: program, or another process if that is "". */
static enum exits begin_handover(struct serving *s, const char *program, int fd,
				 struct folders_say *say)
{
	(void)pthread_mutex_lock(&s->mutex);
	const bool was_stopping = s->stopping;

	if (!was_stopping) {
		(void)snprintf(s->next, sizeof(s->next), "%s", program);
		s->next_fd = fd;
		s->left = handover_new(s->lock_fd);
		s->stopping =
			s->left >= 0 && pthread_create(&s->stopper, NULL, stop_thread, s) == 0;
	}
	const bool begun = !was_stopping && s->stopping;

	if (!s->stopping && s->left >= 0) {
		(void)close(s->left);
		s->left = -1;
	}
	(void)pthread_mutex_unlock(&s->mutex);
	if (begun)
		return EXIT_DONE;
	(void)snprintf(say->text, sizeof(say->text), "%s",
		       was_stopping ? "the daemon is already stopping"
				    : "the daemon is out of memory or file descriptors");
	return EXIT_FAILED;
}

static enum exits restart(void *arg, const char *program, int take_ready_fd,
			  struct folders_say *say)
{
	enum exits x = check_next(arg, program, say);

	if (!x)
		x = begin_handover(arg, program, take_ready_fd, say);
	if (x)
		(void)close(take_ready_fd);
	else
		report(REPORT_INFO, "becoming %s", program);
	return x;
}

static enum exits yield(void *arg, int take_end, struct folders_say *say)
{
	const struct serving *s = arg;
	struct conf conf = {0};
	enum exits x = conf_load(s->d.paths.config, &conf, say->text, sizeof(say->text))
			       ? EXIT_USAGE
			       : begin_handover(arg, "", take_end, say);

	conf_free(&conf);
	if (!x)
		report(REPORT_INFO, "handing over to a new daemon");
	else if (take_end >= 0)
		(void)close(take_end);
	return x;
}

/* Start this program again with the handover, because no successor has taken it. */
static void resume(const struct serving *s)
{
	char name[] = "peerfsd", take[] = "--take-over", left[16];

	(void)snprintf(left, sizeof(left), "%d", s->left);
	(void)execv("/proc/self/exe", (char *[]){name, take, left, NULL});
	report(REPORT_ERROR, "cannot resume: %s", strerror(errno));
}

/* Send the handover to the process that asked for it, or leave it with the service manager.
 * Returns this daemon's exit status. */
static int transfer(struct serving *s)
{
	int ends[2] = {s->next_fd, -1};

	letgo_sign(s->lock_fd, NULL, 0, false); /* nobody may abort the mounts when we have gone */
	const enum err e =
		s->next_fd >= 0 || transfer_open(ends) ? transfer_send(ends[0], s->left) : ERR_IO;

	if (e) {
		report(REPORT_ERROR, "cannot hand over: %s", err_text(e));
		resume(s);
		return EXIT_FAILED;
	}
	if (s->next_fd >= 0)
		return EXIT_DONE;
	manager_hold_transfer(ends[1]);
	return EXIT_RENEW;
}

/* All is closed but what the next daemon takes over; returns only if there is none. */
static void become_next(struct serving *s)
{
	char name[] = "peerfsd", take[] = "--take-over", ready[] = "--ready-fd";
	char left[16], to[16], why[PATHS_MAX + 128];
	char *argv[] = {name, take, left, ready, to, NULL};

	s->ready_fd = s->next_fd;
	(void)snprintf(left, sizeof(left), "%d", s->left);
	(void)snprintf(to, sizeof(to), "%d", s->ready_fd);
	(void)fcntl(s->ready_fd, F_SETFD, 0);
	(void)snprintf(why, sizeof(why), "%d", s->kept_socket);
	(void)setenv(KEPT_SOCKET, why, 1); /* not an option, which an older program would refuse */
	(void)execv(s->next, argv);
	(void)snprintf(why, sizeof(why), "cannot run %s: %s. The old daemon keeps running.",
		       s->next, strerror(errno));
	report(REPORT_ERROR, "%s", why);
	tell_starter(s, EXIT_FAILED, why);
	resume(s);
}

static void on_signal(void *arg, int number)
{
	if (number == SIGHUP)
		report(REPORT_INFO, "to apply a changed configuration, run: peerfs daemon restart");
	else
		stop(arg);
}

/* ---- starting ---- */

static void prepare(void)
{
	struct rlimit files;

	(void)umask(077);
	(void)signal(SIGPIPE, SIG_IGN);
#ifndef __SANITIZE_ADDRESS__ /* the leak checker traces its own process */
	(void)prctl(PR_SET_DUMPABLE, 0); /* keys are in memory */
#endif
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < files.rlim_max) {
		files.rlim_cur = MIN(files.rlim_max, (rlim_t)65536);
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
}

/* One daemon for each device: whoever holds the lock of DATA/daemon.lock. */
static enum exits take_lock(struct serving *s)
{
	struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	char path[PATHS_MAX + 16], text[700];

	(void)snprintf(path, sizeof(path), "%s/daemon.lock", s->d.paths.data);
	s->lock_fd =
		s->had ? handover_lock(s->had) : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (s->lock_fd < 0)
		return give_up(s, EXIT_FAILED, "cannot open %s: %s", path, strerror(errno));
	enum err e = s->had ? ERR_OK : letgo(&s->d.paths, text, sizeof(text));
	if (e)
		return give_up(s, EXIT_FAILED, "%s", text);
	if (fcntl(s->lock_fd, F_OFD_SETLK, &all) == 0) {
		letgo_sign(s->lock_fd, NULL, 0, false);
		s->d.lock_fd = s->lock_fd;
		return EXIT_DONE;
	}
	return give_up(s, EXIT_FAILED,
		       "another daemon of this computer is running (it holds %s). To stop it, run: "
		       "peerfs daemon stop",
		       path);
}

static enum exits take_over(struct serving *s, int take_handover)
{
	enum err e = handover_open(take_handover, &s->had);

	return e ? give_up(s, exits_of(e), "cannot take over from the previous daemon: %s",
			   err_text(e))
		 : EXIT_DONE;
}

static enum exits receive(struct serving *s, int take_end)
{
	int handover;

	manager_left_fini(&s->d.left); /* their numbers may be needed */
	const enum err e = transfer_receive(take_end, &s->ready_fd, &handover);

	return e ? give_up(s, EXIT_FAILED, "the previous daemon did not hand over: %s", err_text(e))
		 : take_over(s, handover);
}

static bool can_take_over(struct ctl *running)
{
	json_auto_t *answer = NULL;
	int format = 0;

	if (!ctl_ask(running, "status", NULL, -1, &answer))
		(void)json_unpack(answer, "{s:{s:i}}", "parameters", "handover", &format);
	return handover_takes((unsigned long)format);
}

/* Ask the running daemon to hand over, and set *end to the receiving end of the transfer. */
static enum exits ask_to_yield(struct serving *s, struct ctl *running, int *end)
{
	const char *refusal = "it did not answer";
	json_t *answer = NULL;
	int ends[2];

	if (!can_take_over(running))
		return give_up(s, EXIT_VERSION,
			       "the running daemon is of an incompatible version. Run: peerfs "
			       "daemon stop");
	if (!transfer_open(ends))
		return give_up(s, EXIT_FAILED, "cannot create a socket: %s", strerror(errno));
	const enum err e =
		ctl_ask(running, "yield", json_pack("{s:b}", "systemd", manager_is_there()),
			ends[0], &answer);
	enum exits x = EXIT_DONE;

	(void)close(ends[0]);
	*end = ends[1];
	(void)json_unpack(answer, "{s:{s:s}}", "parameters", "text", &refusal);
	if (e || json_object_get(answer, "error"))
		x = give_up(s, e ? EXIT_FAILED : EXIT_REFUSED,
			    "cannot take over from the running daemon: %s", refusal);
	json_decref(answer);
	return x;
}

/* Take over from a daemon in another process, if one has left a transfer or is to be replaced. */
static enum exits succeed(struct serving *s)
{
	int end = manager_take_transfer(&s->d.left);
	struct ctl running;

	if (end >= 0)
		return receive(s, end);
	if (!s->replaces || ctl_connect(s->d.paths.socket, &running))
		return EXIT_DONE;
	const enum exits x = ask_to_yield(s, &running, &end);

	ctl_close(&running);
	return x ? x : receive(s, end);
}

static enum exits configure(struct serving *s)
{
	char why[CONF_WHY];
	struct owner owner;
	bool made;
	enum err e = paths_find(&s->d.paths, why, sizeof(why));

	if (e)
		return give_up(s, EXIT_USAGE, "%s", why);
	/* A daemon that has just been restarted must keep its mounts. */
	if (!s->had && owner_is_other(&s->d.paths, &owner))
		return give_up(
			s, EXIT_REFUSED,
			"cannot run as root in %s: it belongs to user %u. Run: peerfs daemon start",
			s->d.paths.data, (unsigned)owner.uid);
	e = conf_load(s->d.paths.config, &s->d.conf, why, sizeof(why));
	if (e)
		return give_up(s, EXIT_USAGE, "%s", why);
	report_level((enum report_level)s->d.conf.log_level);
	conf_log_warnings(s->d.paths.config);
	(void)snprintf(s->d.name, sizeof(s->d.name), "%.*s", MEMBER_NAME_MAX, s->d.conf.name);
	errno = 0;
	e = paths_make(s->d.paths.data);
	if (!e)
		e = paths_make(s->d.paths.run);
	if (e)
		return give_up(s, exits_of(e), "cannot create %s or %s: %s", s->d.paths.data,
			       s->d.paths.run, errno ? strerror(errno) : err_text(e));
	/* The key comes first: a daemon that cannot start must not end the running one. */
	e = device_load(&s->d.paths, &s->d.device, &made, why, sizeof(why));
	if (e)
		return give_up(s, e == ERR_AGAIN ? EXIT_REFUSED : EXIT_FAILED, "%s", why);
	enum exits x = succeed(s);

	if (!x)
		x = take_lock(s);
	if (x)
		return x;
	s->d.unopened = map_new();
	if (!s->d.unopened)
		return give_up(s, EXIT_FAILED, "out of memory");
	unopened_find_missing(s->d.unopened, &s->d.paths, &s->d.conf);
	paths_link_socket(&s->d.paths);
	return EXIT_DONE;
}

struct allowing {
	struct confine *confine;
	const struct map *unopened;
};

static void allow_place(void *arg, const char *place)
{
	const struct allowing *a = arg;
	struct unopened missing;
	char there[PATHS_MAX];

	/* The directory above a missing store may be the home directory. */
	if (unopened_at(a->unopened, place, &missing) && strcmp(missing.store, place) == 0)
		return;
	paths_nearest(place, there); /* it may be yet to be made */
	confine_allow(a->confine, there, true);
}

/* Before the first byte of a peer or of a store is read. */
static void confine(const struct daemon *d)
{
	struct confine *c = confine_begin(getenv("NOTIFY_SOCKET"));
	char path[PATHS_MAX];

	device_places(&d->paths, &d->conf, allow_place, &(struct allowing){c, d->unopened});
	/* Its directory, for the file is replaced when it is changed; and it may be a link. */
	(void)snprintf(path, sizeof(path), "%s", d->paths.config);
	if (!paths_make(dirname(path)))
		confine_allow(c, path, false);
	char *real = realpath(d->paths.config, NULL);

	if (real)
		confine_allow(c, dirname(real), false);
	free(real);
	const bool files = !confine_end(c), calls = !confine_calls();

	report(files && calls ? REPORT_DEBUG : REPORT_INFO,
	       "confined by Landlock: %s; by seccomp: %s", files ? "yes" : "no",
	       calls ? "yes" : "no");
}

/* The first client may ask to stop.  The mutex delays that until s->ctl is set. */
static enum err listen_on(struct serving *s, int kept, const struct ctl_ops *ops)
{
	(void)pthread_mutex_lock(&s->mutex);
	const enum err e = ctl_serve_kept(s->d.paths.socket, kept, ops, &s->ctl);

	(void)pthread_mutex_unlock(&s->mutex);
	return e;
}

/* On a full XFS, a new socket needs space from a store's reserve. */
static enum err serve_socket(struct serving *s, const struct ctl_ops *ops)
{
	const char *kept = getenv(KEPT_SOCKET);
	const long fd = kept ? strtol(kept, NULL, 10) : -1;
	enum err e = listen_on(s, fd > 0 && fd <= INT_MAX ? (int)fd : -1, ops);
	struct folder *f;

	for (uint32_t i = 0; e == ERR_NOSPC && (f = loop_at(s->d.loop, i)); i++) {
		struct files *files = host_files(f->host);

		files_reserve_begin(files);
		while (e == ERR_NOSPC && files_reserve_release(files))
			e = listen_on(s, -1, ops);
		files_reserve_end(files);
		loop_put(s->d.loop, f);
	}
	return e;
}

static bool has_passphrase(void *arg)
{
	const struct serving *s = arg;

	return device_has_passphrase(&s->d.paths);
}

static enum exits start(struct serving *s)
{
	struct loop_config lc = {.device = &s->d.device,
				 .device_name = s->d.name,
				 .announce = s->d.conf.announce,
				 .signalled = on_signal,
				 .has_passphrase = has_passphrase,
				 .arg = s};
	struct ctl_ops ops = {.arg = &s->d, .answer = serve_answer, .stream = serve_stream};
	enum err e = loop_new(&lc, &s->d.loop);

	if (e)
		return give_up(s, EXIT_FAILED, "cannot start: %s", err_text(e));
	e = s->d.listen_error = port_listen(s->d.loop, &s->d.conf, &s->d.paths);
	if (e && (s->had || s->d.left.count)) { /* open files of programs matter more */
		report(REPORT_ERROR, "cannot listen on %s any more: %s", s->d.conf.listen,
		       err_text(e));
		e = ERR_OK;
	}
	if (e == ERR_BUSY)
		return give_up(s, EXIT_FAILED,
			       "cannot listen on %s: the port is in use. To choose another, run: "
			       "peerfs config set device.listen ADDRESS:PORT",
			       s->d.conf.listen);
	if (e)
		return give_up(s, EXIT_FAILED,
			       "cannot listen on %s (%s). Correct device.listen in %s",
			       s->d.conf.listen, port_error_text(e), s->d.paths.config);
	if (s->d.conf.beacons == CONF_YES)
		s->d.discovery_error = loop_discover(s->d.loop, CONF_PORT);
	e = loop_try_also(s->d.loop, s->d.conf.peers);
	if (!e)
		e = loop_reach_start(s->d.loop, s->d.paths.data);
	if (e)
		return give_up(s, EXIT_FAILED, "cannot start: %s", err_text(e));
	s->d.stop = stop;
	s->d.restart = restart;
	s->d.yield = yield;
	s->d.stop_arg = s;
	s->d.review_claims = claim_store_wake;
	port_mapping_start(s->d.loop, &s->d.conf, s->d.paths.data);
	loop_reach_configure(s->d.loop, &s->d.conf);
	metering_configure(&s->d.conf);
	folders_open_all(&s->d, s->had);
	manager_left_fini(&s->d.left);
	handover_free(s->had);
	s->had = NULL;
	claim_store_start(&s->d);
	if (offer_exchange_start(&s->d))
		return give_up(s, EXIT_FAILED, "out of memory");
	e = serve_socket(s, &ops);
	if (e)
		return give_up(s, EXIT_FAILED, "cannot listen on %s: %s", s->d.paths.socket,
			       err_text(e));
	return EXIT_DONE;
}

/* A start that fails is no crash. */
static enum exits start_recorded(struct serving *s)
{
	run_watch_begin(&s->d);
	const enum exits x = start(s);

	if (x)
		run_watch_end(&s->d);
	return x;
}

static int run(struct serving *s)
{
	report(REPORT_INFO, "peerfsd %s serves %s, device %s, port %u", PEERFS_VERSION,
	       s->d.paths.data, s->d.name, loop_port(s->d.loop));
	manager_tell("READY=1");
	tell_starter(s, EXIT_DONE, "ready");
	loop_run(s->d.loop);
	(void)pthread_mutex_lock(&s->mutex);
	bool stopping = s->stopping;

	(void)pthread_mutex_unlock(&s->mutex);
	if (stopping)
		(void)pthread_join(s->stopper, NULL);
	run_watch_end(&s->d);
	offer_exchange_free();
	loop_free(s->d.loop);
	map_free(s->d.unopened);
	conf_free(&s->d.conf);
	if (s->left >= 0 && !s->ends && !s->next[0])
		return transfer(s);
	if (s->left >= 0 && !s->ends)
		become_next(s);
	letgo_sign(s->lock_fd, NULL, 0, false);
	report(REPORT_INFO, "stopped");
	return EXIT_DONE;
}

static void usage(void)
{
	(void)puts("usage: peerfsd [--ready-fd N] [--replace] [--version] [--help]\n"
		   "Serves the folders of this computer in the foreground; peerfs starts it when "
		   "needed.\n"
		   "PEERFS_HOME=DIR keeps everything of one computer below DIR.  See peerfsd(8).");
}

/* False: the program ends with *x. */
static bool options(struct serving *s, int argc, char **argv, enum exits *x)
{
	static const struct option known[] = {{"ready-fd", required_argument, NULL, 'r'},
					      {"replace", no_argument, NULL, 'R'},
					      {"take-over", required_argument, NULL, 't'},
					      {"takes", required_argument, NULL, 'f'},
					      {"version", no_argument, NULL, 'v'},
					      {"help", no_argument, NULL, 'h'},
					      {NULL, 0, NULL, 0}};
	int o;

	*x = EXIT_DONE;
	while ((o = getopt_long(argc, argv, "h", known, NULL)) != -1) {
		if (o == 'r') {
			s->ready_fd = (int)strtol(optarg, NULL, 10);
			(void)fcntl(s->ready_fd, F_SETFD, FD_CLOEXEC);
		} else if (o == 'R') {
			s->replaces = true;
		} else if (o == 't') {
			s->left = (int)strtol(optarg, NULL, 10);
		} else if (o == 'f') {
			*x = handover_takes(strtoul(optarg, NULL, 10)) ? EXIT_DONE : EXIT_VERSION;
			return false;
		} else if (o == 'v') {
			(void)puts("peerfsd " PEERFS_VERSION);
			return false;
		} else {
			usage();
			*x = o == 'h' ? EXIT_DONE : EXIT_USAGE;
			return false;
		}
	}
	if (optind == argc)
		return true;
	usage();
	*x = EXIT_USAGE;
	return false;
}

int main(int argc, char **argv)
{
	static struct serving s = {.ready_fd = -1, .lock_fd = -1, .left = -1};
	enum exits x;

	crash_init();
	rand_init();
	if (!options(&s, argc, argv, &x))
		return (int)x;
	manager_left_init(&s.d.left);
	host_keep_memory();
	prepare();
	rand_keep_secret(&s.d.device, sizeof(s.d.device));
	(void)pthread_mutex_init(&s.mutex, NULL);
	(void)pthread_mutex_init(&s.d.mutex, NULL);
	s.d.inherits_confinement = s.left >= 0 && confine_is_done();
	if (s.left >= 0) {
		confine_inherit();
		x = take_over(&s, s.left);
	}
	s.left = -1;
	if (!x)
		x = configure(&s);
	if (!x && s.d.conf.confine == CONF_YES && !confine_has(CONFINE_FILES | CONFINE_CALLS))
		confine(&s.d);
	if (!x)
		x = start_recorded(&s);
	const int status = x ? (int)x : run(&s);

	explicit_bzero(&s.d.device, sizeof(s.d.device));
	return status;
}
