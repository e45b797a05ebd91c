// SPDX-License-Identifier: MIT
/*
 * callers.c - see callers.h
 *
 * Of /proc only files are read that the kernel gives without the locks of the process: it may hold
 * those while it waits for us, in a page fault or an exec.  So names are used, not command lines.
 */
#include "fuse/callers.h"
#include "base/bytes.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "replica/step/event.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#define KDE_THUMBNAILER_NICE 5 /* which it adds to its nice value */

#define NAME_CACHE_USEC UINT64_C(1000000)

struct counted {
	struct caller who;
	uint64_t until; /* the row is free from then on */
	uint64_t turn; /* of its next open */
};
struct named { /* a cached result of callers_find() */
	pid_t thread, pid, parent;
	uint64_t name_hash, since, until;
	bool is_scanner, is_polite;
};
struct callers {
	char *polite;
	uint32_t files_max;
	_Atomic uint64_t slowed_until; /* nobody is after that */
	pthread_mutex_t lock;
	struct counted rows[CALLERS_MAX];
	struct named names[CALLERS_MAX];
};

struct callers *callers_new(const char *polite, uint32_t files_max)
{
	struct callers *c = calloc(1, sizeof(*c));

	if (!c)
		return NULL;
	pthread_mutex_init(&c->lock, NULL);
	c->files_max = files_max;
	c->polite = strdup(polite ? polite : "");
	if (c->polite)
		return c;
	callers_free(c);
	return NULL;
}

void callers_free(struct callers *c)
{
	if (!c)
		return;
	pthread_mutex_destroy(&c->lock);
	free(c->polite);
	free(c);
}

/* The name of a thread, and the number of its process; false: it is not there. */
static bool look_up(const struct callers *c, pid_t thread, struct caller *ret)
{
	static const char name[] = "Name:\t", group[] = "\nTgid:\t", parent[] = "\nPPid:\t";
	char path[32], text[256];

	(void)snprintf(path, sizeof(path), "/proc/%d/status", (int)thread);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	const ssize_t len = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);
	if (len <= 0)
		return false;
	text[len] = 0;
	const char *number = strstr(text, group);
	if (!number || strncmp(text, name, strlen(name)) != 0)
		return false;
	ret->pid = (pid_t)strtol(number + strlen(group), NULL, 10);
	number = strstr(text, parent);
	ret->parent = number ? (pid_t)strtol(number + strlen(parent), NULL, 10) : 0;
	text[strcspn(text, "\n")] = 0;
	(void)snprintf(ret->name, sizeof(ret->name), "%.*s", CALLERS_NAME - 1, text + strlen(name));
	/* A program that the user has listed may be a scanner. */
	const bool is_configured = programs_is_listed(c->polite, ret->name);

	ret->rule = programs_rule_of(ret->name);
	ret->polite |= is_configured || ret->rule == PROGRAM_NO_FETCH;
	ret->is_scanner |= is_configured || ret->rule == PROGRAM_SCANNER;
	return true;
}

/* Return true if a process has lowered its priority by this amount, compared with its parent. */
static bool is_nicer_by(const struct caller *who, int increment)
{
	if (!who->parent)
		return false;
	errno = 0;
	const int own = getpriority(PRIO_PROCESS, (id_t)who->pid);
	const int parent = getpriority(PRIO_PROCESS, (id_t)who->parent);

	return errno == 0 && own > parent && own == MIN(parent + increment, PRIO_MAX - 1);
}

/*
 * Return true for KDE's thumbnailer.  It has the same name as the workers that copy files to
 * servers, phones and the trash, which must be able to download.  Unlike them it connects to the
 * display, for which Qt starts a thread, or since KDE Gear 25.04 it lowers its priority.  Only the
 * exact difference counts, because a desktop's scheduler may favour the parent.
 */
static bool is_kde_thumbnailer(const struct callers *c, const struct caller *who)
{
	char path[32];

	if (who->rule != PROGRAM_KDE_WORKER)
		return false;
	if (is_nicer_by(who, KDE_THUMBNAILER_NICE))
		return true;
	(void)snprintf(path, sizeof(path), "/proc/%d/task", (int)who->pid);
	auto_dirlist threads = dirlist_open(AT_FDCWD, path);

	while (dirlist_next(&threads)) {
		struct caller thread = {.pid = 0};

		if (look_up(c, (pid_t)strtol(threads.name, NULL, 10), &thread) &&
		    thread.rule == PROGRAM_DISPLAY_THREAD)
			return true;
	}
	return false;
}

void callers_find(const struct callers *c, pid_t thread, struct caller *ret)
{
	*ret = (struct caller){.pid = 0};
	/* Workers have names of their own: GLib's are "pool-...", GStreamer's "typefind:sink". */
	if (look_up(c, thread, ret) && ret->pid != thread)
		(void)look_up(c, ret->pid, ret);
	ret->polite |= is_kde_thumbnailer(c, ret);
}

/* Return true if a process has the name of its parent, as the workers of a server have.  Programs
 * that a shell has started are unrelated, even if they share an interpreter. */
static bool is_worker(const struct callers *c, const struct caller *who)
{
	struct caller parent = {.pid = 0};

	if (!who->parent || !look_up(c, who->parent, &parent))
		return false;
	return programs_hash(parent.name) == programs_hash(who->name);
}

/* Return what is known about a thread's program, from the cache if that is recent. */
static struct named name_of(struct callers *c, pid_t thread, uint64_t now)
{
	struct named *slot = &c->names[(unsigned)thread % CALLERS_MAX];
	struct caller who;

	pthread_mutex_lock(&c->lock);
	if (slot->thread != thread)
		*slot = (struct named){.thread = thread, .since = now};
	if (now >= slot->until) {
		callers_find(c, thread, &who);
		slot->name_hash = programs_hash(who.name);
		slot->is_scanner = who.is_scanner;
		slot->is_polite = who.polite;
		slot->pid = who.pid;
		slot->parent = is_worker(c, &who) ? who.parent : 0;
		/* A new process may be about to execute another program. */
		slot->until = now + MIN((now - slot->since) / 4, NAME_CACHE_USEC);
	}
	const struct named result = *slot;

	pthread_mutex_unlock(&c->lock);
	return result;
}

struct process_id callers_process(struct callers *c, pid_t thread, uid_t user, uint64_t now)
{
	const struct named who = name_of(c, thread, now);
	const uint64_t program = who.name_hash + user;

	return (struct process_id){program ? program : UINT64_MAX, (uint32_t)who.pid,
				   (uint32_t)who.parent};
}

uint64_t callers_program(struct callers *c, pid_t thread, uid_t user, uint64_t now)
{
	return callers_process(c, thread, user, now).program;
}

bool callers_is_scanner(struct callers *c, pid_t thread, uint64_t now)
{
	return name_of(c, thread, now).is_scanner;
}

bool callers_is_polite(struct callers *c, pid_t thread, uint64_t now)
{
	return name_of(c, thread, now).is_polite;
}

bool callers_is_tar(uint64_t program, uid_t user)
{
	return programs_hash_has_rule(program - user, PROGRAM_ARRIVAL_CTIME);
}

bool callers_is_shell(uint64_t program, uid_t user)
{
	return programs_hash_has_rule(program - user, PROGRAM_SHELL);
}

static uint64_t files_of(const struct counted *row, uint64_t now)
{
	return row->until > now ? row->who.files : 0;
}

static struct counted *row_of(struct callers *c, const struct caller *who, uint64_t now)
{
	struct counted *least = c->rows;

	for (struct counted *row = c->rows; row < c->rows + CALLERS_MAX; row++) {
		const uint64_t files = files_of(row, now), fewest = files_of(least, now);
		if (files && row->who.pid == who->pid)
			return row;
		if (files < fewest || (files == fewest && row->until < least->until))
			least = row;
	}
	*least = (struct counted){.who = *who, .until = now + CALLERS_MINUTE_USEC};
	return least;
}

void callers_count(struct callers *c, const struct caller *who, uint64_t now)
{
	if (!c->files_max || !who->pid)
		return;
	pthread_mutex_lock(&c->lock);
	struct counted *row = row_of(c, who, now);
	if (++row->who.files > c->files_max) {
		row->until = now + CALLERS_MINUTE_USEC;
		row->turn = row->turn ? row->turn : now + CALLERS_MINUTE_USEC / c->files_max;
		c->slowed_until = MAX(c->slowed_until, row->until);
	}
	pthread_mutex_unlock(&c->lock);
}

static bool is_slowed(const struct callers *c, const struct counted *row, pid_t thread,
		      uint64_t now)
{
	char path[48];

	if (files_of(row, now) <= c->files_max)
		return false;
	(void)snprintf(path, sizeof(path), "/proc/%d/task/%d", (int)row->who.pid, (int)thread);
	return access(path, F_OK) == 0;
}

uint64_t callers_turn(struct callers *c, pid_t thread, uint64_t now)
{
	uint64_t turn = now;

	if (c->slowed_until <= now)
		return now;
	pthread_mutex_lock(&c->lock);
	for (struct counted *row = c->rows; row < c->rows + CALLERS_MAX; row++) {
		if (!is_slowed(c, row, thread, now))
			continue;
		turn = MIN(MAX(row->turn, now), row->until);
		row->turn = turn + CALLERS_MINUTE_USEC / c->files_max;
		break;
	}
	pthread_mutex_unlock(&c->lock);
	return turn;
}

unsigned callers_slowed(struct callers *c, uint64_t now, struct caller *ret, unsigned room)
{
	unsigned count = 0;

	pthread_mutex_lock(&c->lock);
	for (const struct counted *row = c->rows; row < c->rows + CALLERS_MAX; row++)
		if (count < room && is_slowed(c, row, row->who.pid, now))
			ret[count++] = row->who;
	pthread_mutex_unlock(&c->lock);
	return count;
}
