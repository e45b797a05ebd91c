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
 * that systemd knows, and the lock and the mounts are never without a holder (handover.h).
 */
#include "prog/device.h"
#include "prog/folders.h"
#include "prog/letgo.h"
#include "prog/serve.h"
#include "sys/confine.h"
#include "sys/ctl.h"
#include "sys/fdio.h"
#include "sys/rand.h"
#include <fcntl.h>
#include <getopt.h>
#include <libgen.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>

struct serving {
	struct daemon d;
	struct ctl_server *ctl;
	int ready_fd, lock_fd;
	pthread_mutex_t mutex;
	bool ready, stopping;
	bool ends; /* asked to stop while it was to become another */
	pthread_t stopper;
	char next[PATHS_MAX]; /* the program to become; "": just end */
	int left; /* handover_new(), for that */
	int next_ready_fd; /* who hears how that went */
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
		report(REPORT_DEBUG, "who started the daemon does not listen");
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

static void *stop_thread(void *arg)
{
	struct serving *s = arg;

	if (!s->next[0])
		manager_tell("STOPPING=1");
	ctl_stop(s->ctl);
	if (s->next[0])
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
		(void)snprintf(say->text, sizeof(say->text), "%s; correct that first", why);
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
		(void)snprintf(
			say->text, sizeof(say->text),
			"the daemon has given up all but its own places, and cannot reach %s: "
			"peerfs daemon stop, then start",
			shut);
	conf_free(&conf);
	return shut ? EXIT_REFUSED : EXIT_DONE;
}

static enum exits restart(void *arg, const char *program, int take_ready_fd,
			  struct folders_say *say)
{
	struct serving *s = arg;
	enum exits x = check_next(s, program, say);

	(void)pthread_mutex_lock(&s->mutex);
	if (!x && s->stopping) {
		(void)snprintf(say->text, sizeof(say->text), "the daemon is ending already");
		x = EXIT_FAILED;
	}
	s->left = x ? -1 : handover_new(s->lock_fd);
	if (s->left >= 0) {
		(void)snprintf(s->next, sizeof(s->next), "%s", program);
		s->stopping = pthread_create(&s->stopper, NULL, stop_thread, s) == 0;
	}
	if (!x && !s->stopping) {
		(void)snprintf(say->text, sizeof(say->text), "out of memory or descriptors");
		s->next[0] = 0;
		if (s->left >= 0)
			(void)close(s->left);
		x = EXIT_FAILED;
	}
	if (!x)
		s->next_ready_fd = take_ready_fd;
	(void)pthread_mutex_unlock(&s->mutex);
	if (x)
		(void)close(take_ready_fd);
	else
		report(REPORT_INFO, "becoming %s", program);
	return x;
}

/* All is closed but what the next daemon takes over; returns only if there is none. */
static void become_next(struct serving *s)
{
	char name[] = "peerfsd", take[] = "--take-over", ready[] = "--ready-fd";
	char left[16], to[16], why[PATHS_MAX + 128];
	char *argv[] = {name, take, left, ready, to, NULL};

	s->ready_fd = s->next_ready_fd;
	(void)snprintf(left, sizeof(left), "%d", s->left);
	(void)snprintf(to, sizeof(to), "%d", s->ready_fd);
	(void)fcntl(s->ready_fd, F_SETFD, 0);
	(void)execv(s->next, argv);
	(void)snprintf(why, sizeof(why), "cannot run %s: %s; the old one goes on", s->next,
		       strerror(errno));
	report(REPORT_ERROR, "%s", why);
	tell_starter(s, EXIT_FAILED, why);
	argv[3] = NULL;
	(void)execv("/proc/self/exe", argv);
	report(REPORT_ERROR, "nor that: %s", strerror(errno));
}

static void on_signal(void *arg, int number)
{
	if (number == SIGHUP)
		report(REPORT_INFO, "a changed configuration is read by: peerfs daemon restart");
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
	enum err e = letgo(&s->d.paths, text, sizeof(text));
	if (e)
		return give_up(s, EXIT_FAILED, "%s", text);
	if (fcntl(s->lock_fd, F_OFD_SETLK, &all) == 0) {
		letgo_sign(s->lock_fd, NULL, 0, false);
		s->d.lock_fd = s->lock_fd;
		return EXIT_DONE;
	}
	return give_up(s, EXIT_FAILED,
		       "another daemon of this device is running (it holds %s): "
		       "peerfs status shows it, peerfs daemon stop ends it",
		       path);
}

static enum exits configure(struct serving *s)
{
	char why[CONF_WHY];
	bool made;
	enum err e = paths_find(&s->d.paths, why, sizeof(why));

	if (e)
		return give_up(s, EXIT_USAGE, "%s", why);
	e = conf_load(s->d.paths.config, &s->d.conf, why, sizeof(why));
	if (e)
		return give_up(s, EXIT_USAGE, "%s", why);
	report_level((enum report_level)s->d.conf.log_level);
	(void)snprintf(s->d.name, sizeof(s->d.name), "%.*s", MEMBER_NAME_MAX, s->d.conf.name);
	errno = 0;
	e = paths_make(s->d.paths.data);
	if (!e)
		e = paths_make(s->d.paths.run);
	if (e)
		return give_up(s, exits_of(e), "cannot make %s or %s: %s", s->d.paths.data,
			       s->d.paths.run, errno ? strerror(errno) : err_text(e));
	enum exits x = take_lock(s);

	if (x)
		return x;
	e = device_load(&s->d.paths, &s->d.device, &made, why, sizeof(why));
	return e ? give_up(s, e == ERR_AGAIN ? EXIT_REFUSED : EXIT_FAILED, "%s", why) : EXIT_DONE;
}

static void allow_place(void *c, const char *place)
{
	char there[PATHS_MAX];

	paths_nearest(place, there); /* it may be yet to be made */
	confine_allow(c, there, true);
}

/* Before the first byte of a peer or of a store is read. */
static void confine(const struct daemon *d)
{
	struct confine *c = confine_begin();
	char path[PATHS_MAX];

	device_places(&d->paths, &d->conf, allow_place, c);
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

static uint16_t port_before(int data)
{
	unsigned long port = 0;
	char *text;
	size_t len;

	if (!fdio_slurp(data, "port", 16, &text, &len)) {
		port = strtoul(text, NULL, 10);
		free(text);
	}
	return port <= UINT16_MAX ? (uint16_t)port : 0;
}

static void note_port(int data, uint16_t port)
{
	char text[8];

	(void)snprintf(text, sizeof(text), "%u\n", port);
	enum err e = fdio_replace(data, "port", bytes_text(text), 0600);
	if (e)
		report(REPORT_WARN, "the next start may listen on another port than %u: %s", port,
		       err_text(e));
}

/* Port 0: any free one, and the same at each start, for devices that were away know no other. */
static enum err begin_to_listen(struct daemon *d)
{
	const char *addr = d->conf.listen, *colon = strrchr(addr, ':');
	char again[LOOP_ADDRS_MAX];

	if (!colon || strtoul(colon + 1, NULL, 10) != 0)
		return loop_listen(d->loop, addr);
	auto_fd data = open(d->paths.data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	uint16_t had = port_before(data);
	(void)snprintf(again, sizeof(again), "%.*s:%u", (int)(colon - addr), addr, had);
	enum err e = loop_listen(d->loop, again);
	if (e == ERR_BUSY)
		e = loop_listen(d->loop, addr);
	if (!e && loop_port(d->loop) != had)
		note_port(data, loop_port(d->loop));
	return e;
}

static enum exits start(struct serving *s)
{
	struct loop_config lc = {.device = &s->d.device,
				 .device_name = s->d.name,
				 .announce = s->d.conf.announce,
				 .signalled = on_signal,
				 .arg = s};
	struct ctl_ops ops = {.arg = &s->d, .answer = serve_answer};
	enum err e = loop_new(&lc, &s->d.loop);

	if (!e && !(s->d.unopened = map_new()))
		e = fail(ERR_NOMEM);
	if (e)
		return give_up(s, EXIT_FAILED, "cannot start: %s", err_text(e));
	e = begin_to_listen(&s->d);
	if (e && (s->had || s->d.left.count)) { /* open files of programs matter more */
		report(REPORT_ERROR, "cannot listen on %s any more: %s", s->d.conf.listen,
		       err_text(e));
		e = ERR_OK;
	}
	if (e == ERR_BUSY)
		return give_up(s, EXIT_FAILED,
			       "the port of %s is in use by another program: choose another with "
			       "peerfs config set device.listen ADDRESS:PORT",
			       s->d.conf.listen);
	if (e)
		return give_up(s, EXIT_FAILED,
			       "cannot listen on %s (%s): correct device.listen in %s",
			       s->d.conf.listen,
			       e == ERR_UNREACHABLE ? "this host does not have that address"
			       : e == ERR_INVAL     ? "there is no such address"
						    : err_text(e),
			       s->d.paths.config);
	if (s->d.conf.beacons == CONF_YES)
		loop_discover(s->d.loop, CONF_PORT);
	e = loop_try_also(s->d.loop, s->d.conf.peers);
	if (e)
		return give_up(s, EXIT_FAILED, "cannot start: %s", err_text(e));
	s->d.stop = stop;
	s->d.restart = restart;
	s->d.stop_arg = s;
	folders_open_all(&s->d, s->had);
	manager_left_fini(&s->d.left);
	handover_free(s->had);
	s->had = NULL;
	e = ctl_serve(s->d.paths.socket, &ops, &s->ctl);
	if (e)
		return give_up(s, EXIT_FAILED, "cannot listen on %s: %s", s->d.paths.socket,
			       err_text(e));
	return EXIT_DONE;
}

static void run(struct serving *s)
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
	loop_free(s->d.loop);
	map_free(s->d.unopened);
	conf_free(&s->d.conf);
	if (s->next[0] && !s->ends)
		become_next(s);
	letgo_sign(s->lock_fd, NULL, 0, false);
	report(REPORT_INFO, "stopped");
}

static void usage(void)
{
	(void)puts("usage: peerfsd [--ready-fd N] [--version] [--help]\n"
		   "Serves the folders of this device in the foreground; peerfs starts it when "
		   "needed.\n"
		   "PEERFS_HOME=DIR keeps everything of one device below DIR.  See peerfsd(8).");
}

/* False: the program ends with *x. */
static bool options(struct serving *s, int argc, char **argv, enum exits *x)
{
	static const struct option known[] = {{"ready-fd", required_argument, NULL, 'r'},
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

static enum exits take_over(struct serving *s)
{
	enum err e = handover_open(s->left, &s->had);

	return e ? give_up(s, exits_of(e), "what the daemon before left cannot be used: %s",
			   err_text(e))
		 : EXIT_DONE;
}

int main(int argc, char **argv)
{
	static struct serving s = {.ready_fd = -1, .lock_fd = -1, .left = -1};
	enum exits x;

	rand_init();
	if (!options(&s, argc, argv, &x))
		return (int)x;
	manager_left_init(&s.d.left);
	host_keep_memory();
	prepare();
	rand_keep_secret(&s.d.device, sizeof(s.d.device));
	(void)pthread_mutex_init(&s.mutex, NULL);
	(void)pthread_mutex_init(&s.d.mutex, NULL);
	if (s.left >= 0)
		x = take_over(&s);
	if (!x)
		x = configure(&s);
	if (!x && s.d.conf.confine == CONF_YES && !(s.had && confine_is_done()))
		confine(&s.d);
	if (!x)
		x = start(&s);
	if (!x)
		run(&s);
	explicit_bzero(&s.d.device, sizeof(s.d.device));
	return (int)x;
}
