// SPDX-License-Identifier: MIT
/*
 * long.c - see long.h
 *
 * A line of the file, in the order in which batches end:
 *
 *	KIND FIRST COUNT FAILED RECORDS MILLISECONDS [SEED ...]
 *
 * with the processor time they took and the seeds that failed.  Each kind has its share of the
 * seeds: the one that is furthest behind its share comes next.
 */
#include "long.h"
#include "runs.h"
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define JOBS_MAX 64
#define LINE_BYTES 2048 /* the seeds of a batch that failed, too */

struct kind {
	const char *name;
	struct options o;
	uint32_t share; /* of a hundred seeds */
	uint32_t batch;
};
static const struct kind kinds[] = {
	{"small", {.small = true}, 23, 512},
	{"roles", {.small = true, .roles = true}, 9, 256},
	{"forks", {.small = true, .forks = true}, 9, 256},
	{"unsynced", {.small = true, .unsynced = true}, 9, 256},
	{"mixed", {.small = true, .mixed = true}, 9, 256},
	{"helper", {.small = true, .mixed = true, .helper = true}, 5, 256},
	{"checkpoints", {.small = true, .mixed = true, .checkpoints = true}, 15, 128},
	{"deaths", {.deaths = true}, 5, 128},
	{"theft", {.theft = true}, 5, 128},
	{"dates", {.dates = true}, 3, 128},
	{"full", {.full = true}, 2, 64},
	{"queue", {.queue = true}, 2, 128},
	{"large", {.mixed = true}, 4, 16}};
#define KINDS ARRAY_LEN(kinds)

struct tally { /* of a kind */
	uint64_t next, seeds, failed, records, ms;
	uint64_t given; /* seeds, those under way too */
};
struct job {
	pid_t pid; /* 0: none */
	size_t kind;
	uint64_t first;
	struct shared *shared;
};
struct campaign {
	const struct long_order *o;
	struct tally of[KINDS];
	struct job jobs[JOBS_MAX];
	FILE *file;
	uint64_t excuses[EXCUSES], worlds; /* of this run alone; the file does not have them */
};

static volatile sig_atomic_t stopped;

static void on_signal(int number)
{
	(void)number;
	stopped = 1;
}

/* ---- the file ---- */

static bool take_line(struct campaign *c, const char *line)
{
	char name[16];
	uint64_t first, count, failed, records, ms;

	if (sscanf(line, "%15s %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64, name,
		   &first, &count, &failed, &records, &ms) != 6)
		return false;
	for (size_t k = 0; k < KINDS; k++) {
		struct tally *t = &c->of[k];
		if (strcmp(kinds[k].name, name) != 0)
			continue;
		t->next = MAX(t->next, first + count);
		t->seeds += count;
		t->given += count;
		t->failed += failed;
		t->records += records;
		t->ms += ms;
		return true;
	}
	return false;
}

static bool file_open(struct campaign *c)
{
	char line[LINE_BYTES];

	c->file = fopen(c->o->file, "a+");
	if (!c->file) {
		perror(c->o->file);
		return false;
	}
	for (unsigned n = 1; fgets(line, sizeof(line), c->file); n++) {
		if (!take_line(c, line)) {
			fprintf(stderr, "%s:%u: no line of a long run\n", c->o->file, n);
			return false;
		}
	}
	return true;
}

static void note(struct campaign *c, const struct job *j, uint64_t ms)
{
	const struct shared *s = j->shared;
	char line[LINE_BYTES];
	size_t at = (size_t)snprintf(
		line, sizeof(line), "%s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64,
		kinds[j->kind].name, j->first, s->done, s->bad, s->applied, ms);

	for (uint64_t k = 0; k < MIN(s->bad, (uint64_t)RUNS_FAILED_MAX); k++)
		at += (size_t)snprintf(line + at, sizeof(line) - at, " %" PRIu64, s->failed[k]);
	if (fprintf(c->file, "%s\n", line) < 0 || fflush(c->file)) {
		perror(c->o->file);
		stopped = 1;
	}
	for (unsigned k = 0; k < EXCUSES; k++)
		c->excuses[k] += s->excuses[k];
	c->worlds += s->done;
	c->of[j->kind].given -= kinds[j->kind].batch; /* as the line says */
	(void)take_line(c, line);
}

/* ---- jobs ---- */

static uint64_t given(const struct campaign *c)
{
	uint64_t n = 0;

	for (size_t k = 0; k < KINDS; k++)
		n += c->of[k].given;
	return n;
}

static size_t next_kind(const struct campaign *c)
{
	size_t best = 0;

	for (size_t k = 1; k < KINDS; k++)
		if (c->of[k].given * kinds[best].share < c->of[best].given * kinds[k].share)
			best = k;
	return best;
}

static void job_begin(struct campaign *c, struct job *j)
{
	j->kind = next_kind(c);
	struct tally *t = &c->of[j->kind];
	struct order r = {.o = kinds[j->kind].o, .runs = kinds[j->kind].batch};

	r.shared = j->shared;
	r.o.seed = j->first = t->next;
	*j->shared = (struct shared){.seed = j->first};
	t->next += r.runs;
	t->given += r.runs;
	fflush(NULL);
	j->pid = fork();
	if (j->pid == 0) {
		(void)signal(SIGINT, SIG_IGN); /* the batch ends first */
		(void)signal(SIGTERM, SIG_IGN);
		runs_all(&r);
		fflush(NULL);
		_exit(0);
	}
	if (j->pid < 0) {
		perror("sim");
		j->pid = 0;
		stopped = 1;
	}
}

/* Wait for one that ends; false: there is none. */
static bool job_end(struct campaign *c)
{
	struct rusage u;
	int status;
	pid_t pid = wait4(-1, &status, 0, &u);

	if (pid < 0)
		return errno == EINTR;
	for (size_t k = 0; k < JOBS_MAX; k++) {
		struct job *j = &c->jobs[k];
		if (j->pid != pid)
			continue;
		note(c, j,
		     (uint64_t)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) * 1000 +
			     (uint64_t)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1000);
		j->pid = 0;
	}
	return true;
}

/* ---- telling ---- */

static void tell_line(const char *name, const struct tally *t)
{
	double s = (double)MAX(t->ms, UINT64_C(1)) / 1000;

	printf("%-11s %10" PRIu64 " %7" PRIu64 " %12" PRIu64 " %9.0f %8.0f %10.0f\n", name,
	       t->seeds, t->failed, t->records, s, (double)t->seeds / s, (double)t->records / s);
}

static int tell(const struct campaign *c)
{
	struct tally all = {0};

	printf("%-11s %10s %7s %12s %9s %8s %10s\n", "worlds", "seeds", "failed", "records",
	       "CPU s", "seeds/s", "records/s");
	for (size_t k = 0; k < KINDS; k++) {
		const struct tally *t = &c->of[k];
		tell_line(kinds[k].name, t);
		all.seeds += t->seeds;
		all.failed += t->failed;
		all.records += t->records;
		all.ms += t->ms;
	}
	tell_line("all", &all);
	excuses_print(c->excuses, c->worlds);
	return all.failed ? 1 : 0;
}

int long_run(const struct long_order *o)
{
	static struct campaign c;
	const struct sigaction act = {.sa_handler = on_signal};
	time_t end = time(NULL) + (time_t)o->seconds;
	unsigned jobs = MIN(MAX(o->jobs, 1u), (unsigned)JOBS_MAX);

	c.o = o;
	for (size_t k = 0; k < KINDS; k++)
		c.of[k].next = o->seed;
	if (!file_open(&c))
		return 2;
	(void)sigaction(SIGINT, &act, NULL);
	(void)sigaction(SIGTERM, &act, NULL);
	struct shared *shared = runs_shared(jobs);
	bool busy = true;
	while (busy) {
		for (unsigned k = 0; k < jobs; k++) {
			bool more = !stopped && given(&c) < o->runs &&
				    (!o->seconds || time(NULL) < end);
			c.jobs[k].shared = &shared[k];
			if (more && !c.jobs[k].pid)
				job_begin(&c, &c.jobs[k]);
		}
		busy = job_end(&c);
	}
	(void)fclose(c.file);
	return tell(&c);
}
