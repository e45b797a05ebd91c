// SPDX-License-Identifier: MIT
/*
 * fileops.c - the same work on files in several directories, in turn, a few operations at a time
 *
 *	fileops WORK COUNT NAME=DIR[=PID]...
 *
 * Each directory stands for a file system; PID is the daemon that serves it.  Taking turns after
 * some milliseconds makes neighbours on the machine disturb all alike.  Printed for each: the
 * median time of a turn as NAME-WORK, and the processor time of all turns, the daemon's
 * included, as NAME-WORK-cpu; both in microseconds for one operation.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "figure.h"

#define PLACES_MAX 8
#define BLOCK 4096

struct place {
	const char *name;
	int dir, file;
	clockid_t daemon; /* the processor time of its daemon; 0: none */
	double *turns; /* us for one operation */
	uint64_t cpu;
	unsigned done;
};

#define MIB (1u << 20)

static char block[BLOCK], mib[MIB];
static uint64_t blocks; /* of the large file */
static unsigned total; /* operations in each place */

static void must(int result, const char *what)
{
	if (result < 0)
		figure_die(what);
}

static const char *name_of(char letter, unsigned k)
{
	static char name[16];

	snprintf(name, sizeof(name), "%c%06u", letter, k);
	return name;
}

static uint64_t cpu_of(clockid_t clock)
{
	struct timespec t = {0};

	if (clock)
		must(clock_gettime(clock, &t), "a daemon's clock");
	return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

/* ---- what one operation is ---- */

static void op_write(struct place *p, unsigned k)
{
	int fd = openat(p->dir, name_of('f', k), O_CREAT | O_EXCL | O_WRONLY, 0644);

	must(fd, "create");
	memcpy(block, &k, sizeof(k)); /* no two alike */
	if (write(fd, block, BLOCK) != BLOCK)
		figure_die("write");
	must(close(fd), "close");
}

static void op_mkdir(struct place *p, unsigned k)
{
	must(mkdirat(p->dir, name_of('d', k), 0755), "mkdir");
}

static void op_rmdir(struct place *p, unsigned k)
{
	must(unlinkat(p->dir, name_of('d', k), AT_REMOVEDIR), "rmdir");
}

static void op_stat(struct place *p, unsigned k)
{
	struct stat st;

	must(fstatat(p->dir, name_of('f', k), &st, 0), "stat");
}

static void op_read(struct place *p, unsigned k)
{
	int fd = openat(p->dir, name_of('f', k), O_RDONLY);

	must(fd, "open");
	if (read(fd, block, BLOCK) != BLOCK)
		figure_die("read");
	must(close(fd), "close");
}

static void list(struct place *p, bool look)
{
	int fd = openat(p->dir, ".", O_RDONLY | O_DIRECTORY);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *e;
	struct stat st;

	if (!d)
		figure_die("open the directory");
	while ((e = readdir(d)))
		if (look)
			must(fstatat(fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW), "stat");
	closedir(d);
}

static void op_readdir(struct place *p, unsigned k)
{
	(void)k;
	list(p, false);
}

static void op_list(struct place *p, unsigned k)
{
	(void)k;
	list(p, true);
}

/* A MiB like no other, and not to be compressed. */
static void op_fill(struct place *p, unsigned k)
{
	uint64_t x = (k + 1) * UINT64_C(0x9e3779b97f4a7c15);

	for (size_t at = 0; at < MIB; at += sizeof(x)) {
		x ^= x << 13;
		x ^= x >> 7;
		x ^= x << 17;
		memcpy(mib + at, &x, sizeof(x));
	}
	if (pwrite(p->file, mib, MIB, (off_t)k * MIB) != MIB)
		figure_die("write");
	if (k + 1 == total)
		must(fsync(p->file), "fsync");
}

static void op_scan(struct place *p, unsigned k)
{
	if (pread(p->file, mib, MIB, (off_t)k * MIB) != MIB)
		figure_die("read");
}

/* A copy as cp and mv make it. */
static void op_copy(struct place *p, unsigned k)
{
	int fd = openat(p->dir, name_of('c', k), O_CREAT | O_TRUNC | O_WRONLY, 0644);
	off_t from = 0, to = 0;
	ssize_t n;

	must(fd, "create");
	do
		n = copy_file_range(p->file, &from, fd, &to, 1u << 30, 0);
	while (n > 0);
	must((int)n, "copy_file_range");
	must(close(fd), "close");
}

static void overwrite(struct place *p, unsigned k)
{
	uint64_t at = (k * UINT64_C(0x9e3779b97f4a7c15) >> 20) % blocks;

	memcpy(block, &k, sizeof(k));
	if (pwrite(p->file, block, BLOCK, (off_t)(at * BLOCK)) != BLOCK)
		figure_die("write");
}

static void op_overwrite(struct place *p, unsigned k)
{
	overwrite(p, k);
}

static void op_oversync(struct place *p, unsigned k)
{
	overwrite(p, k);
	must(fsync(p->file), "fsync");
}

static const struct work {
	const char *name;
	void (*op)(struct place *p, unsigned k);
	unsigned turn; /* operations before the next one's turn */
	bool large; /* in the large file "large" */
} works[] = {
	{"write", op_write, 50, false},        {"mkdir", op_mkdir, 50, false},
	{"rmdir", op_rmdir, 50, false},        {"stat", op_stat, 100, false},
	{"read", op_read, 50, false},          {"readdir", op_readdir, 1, false},
	{"list", op_list, 1, false},           {"fill", op_fill, 32, true},
	{"scan", op_scan, 32, true},           {"copy", op_copy, 1, true},
	{"overwrite", op_overwrite, 50, true}, {"overwrite-sync", op_oversync, 10, true},
};

/* ---- turns ---- */

static void turn(const struct work *w, struct place *p, unsigned from, unsigned to)
{
	uint64_t cpu = cpu_of(CLOCK_PROCESS_CPUTIME_ID) + cpu_of(p->daemon), begun = figure_now();

	for (unsigned k = from; k < to; k++)
		w->op(p, k);
	p->turns[p->done++] = (double)(figure_now() - begun) / 1000 / (to - from);
	p->cpu += cpu_of(CLOCK_PROCESS_CPUTIME_ID) + cpu_of(p->daemon) - cpu;
}

static void place_open(struct place *p, char *text, const struct work *w, unsigned count)
{
	char *dir = strchr(text, '='), *pid = dir ? strchr(dir + 1, '=') : NULL;
	struct stat st;

	if (!dir) {
		errno = EINVAL;
		figure_die(text);
	}
	*dir++ = 0;
	if (pid)
		*pid++ = 0;
	p->name = text;
	p->dir = open(dir, O_PATH | O_DIRECTORY);
	must(p->dir, dir);
	errno = pid ? clock_getcpuclockid((pid_t)strtol(pid, NULL, 10), &p->daemon) : 0;
	if (errno)
		figure_die("a daemon's clock");
	p->turns = calloc(count, sizeof(*p->turns));
	if (!p->turns)
		figure_die("calloc");
	if (!w->large)
		return;
	p->file = openat(p->dir, "large", O_RDWR | O_CREAT, 0644);
	must(p->file, "open large");
	must(fstat(p->file, &st), "stat large");
	blocks = (uint64_t)st.st_size / BLOCK;
}

static void tell(const struct work *w, struct place *p, unsigned count)
{
	char name[64];

	snprintf(name, sizeof(name), "%s-%s", p->name, w->name);
	figure_print(name, figure_quantile(p->turns, p->done, 0.5), "us");
	snprintf(name, sizeof(name), "%s-%s-cpu", p->name, w->name);
	figure_print(name, (double)p->cpu / 1000 / count, "us");
}

int main(int argc, char **argv)
{
	struct place places[PLACES_MAX] = {0};
	const struct work *w = works, *end = works + sizeof(works) / sizeof(*works);
	unsigned count = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
	unsigned n = argc > 3 ? (unsigned)argc - 3 : 0;

	while (w < end && argc > 1 && strcmp(w->name, argv[1]) != 0)
		w++;
	if (w == end || !count || !n || n > PLACES_MAX) {
		fprintf(stderr, "usage: fileops WORK COUNT NAME=DIR[=PID]...\n");
		return 2;
	}
	for (unsigned k = 0; k < BLOCK; k++)
		block[k] = (char)(k * 2654435761u >> 13);
	for (unsigned i = 0; i < n; i++)
		place_open(&places[i], argv[i + 3], w, count);
	total = count;
	for (unsigned from = 0, round = 0; from < count; from += w->turn, round++) {
		unsigned to = from + w->turn < count ? from + w->turn : count;
		for (unsigned i = 0; i < n; i++)
			turn(w, &places[(i + round) % n], from, to);
	}
	for (unsigned i = 0; i < n; i++)
		tell(w, &places[i], count);
	return 0;
}
