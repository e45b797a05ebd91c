// SPDX-License-Identifier: MIT
/*
 * worker.c - see worker.h
 *
 * The worker reads its settings once, and then gives up access to all files except the system's.
 * Before each call it checks whether the settings file is still the same.  If not, it exits; the
 * main process starts another, and the callers send their calls again.  So a call that begins after
 * a change never uses the old settings.
 *
 * Each connection has a thread.  An idle worker has no timer.
 */
#include "s3/worker.h"
#include "os/companion.h"
#include "os/confine.h"
#include "os/fdio.h"
#include "os/report.h"
#include "os/thread.h"
#include "s3/responder.h"
#include "s3/sha256.h"
#include <fcntl.h>
#include <semaphore.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define CONNECTIONS_MAX 64

static struct {
	struct stat file;
	struct s3_settings settings;
	struct operation_target target;
	char why[S3_SETTINGS_WHY]; /* if the settings could not be loaded */
	sem_t free_connections;
} worker;

static bool settings_are_current(void)
{
	const struct stat *was = &worker.file;
	struct stat now;

	return stat(S3_SETTINGS_FILE, &now) == 0 && now.st_ino == was->st_ino &&
	       now.st_size == was->st_size && now.st_ctim.tv_sec == was->st_ctim.tv_sec &&
	       now.st_ctim.tv_nsec == was->st_ctim.tv_nsec;
}

static struct operation_target *find_target(const char **why)
{
	if (!settings_are_current())
		_exit(COMPANION_EXIT_RESTART);
	*why = worker.why;
	return worker.target.settings ? &worker.target : NULL;
}

static void load_settings(const char *dir)
{
	/* The descriptor stays open, so that no later file gets the same inode number. */
	const int fd = open(S3_SETTINGS_FILE, O_PATH | O_CLOEXEC);

	if (fd < 0 || fstat(fd, &worker.file) < 0)
		_exit(EXIT_FAILURE);
	if (s3_settings_load(".", &worker.settings, worker.why))
		report(REPORT_ERROR, "in %s: %s", dir, worker.why);
	else
		operation_target_init(&worker.target, &worker.settings);
}

/* The C library resolves names in .local through Avahi's Unix socket. */
static bool needs_unix_sockets(void)
{
	const char *server = worker.target.route.server;
	const size_t len = strcspn(server, ":"), suffix = strlen(".local");

	return len > suffix && strncmp(server + len - suffix, ".local", suffix) == 0;
}

static void confine(void)
{
	struct confine *c = confine_begin(NULL);

	confine_allow(c, "/var/lib/ca-certificates",
		      false); /* openSUSE links /etc/ssl/certs there */
	const bool files = !confine_end(c);
	/* The daemon's control socket would give access to the folder. */
	const bool calls = !confine_calls() && (needs_unix_sockets() || !confine_unix_sockets());

	if (!files || !calls)
		report(REPORT_WARN, "confined by Landlock: %s; by seccomp: %s",
		       files ? "yes" : "no", calls ? "yes" : "no");
}

static void *serve(void *arg)
{
	const int fd = (int)(intptr_t)arg;

	thread_name("request");
	responder_run(fd, find_target);
	(void)close(fd);
	(void)sem_post(&worker.free_connections);
	return NULL;
}

static void accept_one(int listener)
{
	pthread_t thread;

	(void)TEMP_FAILURE_RETRY(sem_wait(&worker.free_connections));
	const int fd = (int)TEMP_FAILURE_RETRY(accept4(listener, NULL, NULL, SOCK_CLOEXEC));
	const int error =
		fd < 0 ? errno : pthread_create(&thread, NULL, serve, (void *)(intptr_t)fd);

	if (fd < 0 || error) {
		report(REPORT_ERROR, "cannot accept a connection: %s", strerror(error));
		_exit(EXIT_FAILURE);
	}
	(void)pthread_detach(thread);
}

void worker_run(int listener, const char *dir)
{
	sha256_init();
	if (!exchange_init()) {
		report(REPORT_ERROR, "cannot initialize libcurl");
		_exit(EXIT_FAILURE);
	}
	load_settings(dir);
	confine();
	(void)sem_init(&worker.free_connections, 0, CONNECTIONS_MAX);
	for (;;)
		accept_one(listener);
}
