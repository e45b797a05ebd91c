// SPDX-License-Identifier: MIT
/* runs.c - see runs.h */
#include "runs.h"
#include "plan_hand_overs.h"
#include "shrink.h"
#include "vary.h"
#include "world.h"
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define RUN_SECONDS 240 /* a seed that takes longer hangs */
#define CHILD_RUNS 256 /* so many in a child: memory that leaks shows in the sanitizer's builds */

struct shared *runs_shared(uint32_t count)
{
	struct shared *s = mmap(NULL, count * sizeof(*s), PROT_READ | PROT_WRITE,
				MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (s == MAP_FAILED) {
		perror("sim");
		exit(2);
	}
	return s;
}

/* The seed in hand is over. */
static void seed_done(struct shared *s, bool bad)
{
	if (bad && s->bad < RUNS_FAILED_MAX)
		s->failed[s->bad] = s->seed;
	s->bad += bad;
	s->done++;
	s->seed++;
}

static void draw_or_read(const struct order *r, uint64_t seed, struct plan *ret)
{
	struct options o = r->o;
	unsigned line;

	o.seed = seed;
	if (!r->script) {
		plan_draw(ret, &o);
		return;
	}
	FILE *f = fopen(r->script, "r");
	if (!f || !plan_read(ret, f, &line)) {
		fprintf(stderr, "%s: %s\n", r->script, f ? "a bad line" : "cannot be read");
		exit(2);
	}
	(void)fclose(f);
	if (r->varies)
		vary_plan(ret, seed);
	else
		ret->seed += seed - r->o.seed;
}

static void plan_of(const struct order *r, uint64_t seed, struct plan *ret)
{
	draw_or_read(r, seed, ret);
	if (r->o.hands_over)
		plan_hand_overs_add(ret, seed);
}

static int once(const struct order *r, uint64_t seed, uint64_t *trace)
{
	struct world_sum sum;
	struct plan p;
	char why[1024];

	plan_of(r, seed, &p);
	enum world_answer a = world_run(&p, r->o.verbose, &sum, why);
	r->shared->applied += sum.applied;
	for (unsigned k = 0; k < WORLD_COUNTS; k++)
		r->shared->counts[k] += sum.counts[k];
	excuses_collect(r->shared->excuses);
	*trace = sum.trace;
	if (r->o.verbose)
		printf("trace %016llx\n", (unsigned long long)*trace);
	plan_fini(&p);
	if (a == WORLD_OK)
		return 0;
	printf("seed %llu: %s\n", (unsigned long long)seed, why);
	return 1;
}

static int run_seed(const struct order *r, uint64_t seed)
{
	uint64_t first = 0, second = 0;
	int bad = once(r, seed, &first);

	if (bad || !r->twice)
		return bad;
	bad = once(r, seed, &second);
	if (!bad && first != second) {
		printf("seed %llu: two runs, two traces\n", (unsigned long long)seed);
		bad = 1;
	}
	return bad;
}

/* ---- children ---- */

static void tell_again(const struct order *r, uint64_t seed)
{
	if (r->script && r->varies)
		printf("again with: sim --script %s --vary --seed %llu", r->script,
		       (unsigned long long)seed);
	else if (r->script)
		printf("again with: sim --script %s --runs %llu", r->script,
		       (unsigned long long)(seed - r->o.seed + 1));
	else
		printf("again with: sim --seed %llu", (unsigned long long)seed);
	if (r->o.nodes)
		printf(" --nodes %u", r->o.nodes);
	if (r->o.steps)
		printf(" --steps %u", r->o.steps);
	printf("%s%s%s%s%s%s%s%s%s%s%s%s%s%s --verbose\n", r->o.deaths ? " --deaths" : "",
	       r->o.dates ? " --dates" : "", r->o.queue ? " --queue" : "",
	       r->o.full ? " --full" : "", r->o.theft ? " --theft" : "",
	       r->o.small ? " --small" : "", r->o.mixed ? " --mixed" : "",
	       r->o.roles ? " --roles" : "", r->o.forks ? " --forks" : "",
	       r->o.unsynced ? " --unsynced" : "", r->o.collects ? " --collect" : "",
	       r->o.helper ? " --helper" : "", r->o.checkpoints ? " --checkpoints" : "",
	       r->o.hands_over ? " --hand-over" : "");
}

static void shrink_seed(const struct order *r, uint64_t seed)
{
	struct plan p;

	plan_of(r, seed, &p);
	shrink(&p);
	printf("# a failing run, made short\n");
	plan_write(&p, stdout);
	plan_fini(&p);
}

static _Noreturn void child(const struct order *r, struct shared *s, uint64_t runs, time_t end)
{
	for (; runs && (!r->seconds || time(NULL) < end); runs--) {
		(void)alarm(RUN_SECONDS);
		int bad = run_seed(r, s->seed);
		if (bad)
			tell_again(r, s->seed);
		fflush(stdout); /* the next seed may crash */
		seed_done(s, bad);
	}
	fflush(NULL);
	_exit(0);
}

void runs_all(const struct order *r)
{
	struct shared *s = r->shared;
	time_t end = time(NULL) + (time_t)r->seconds;
	int status;

	for (; r->here && s->done < r->runs;)
		seed_done(s, run_seed(r, s->seed));
	while (s->done < r->runs && (!r->seconds || time(NULL) < end)) {
		uint64_t bad = s->bad;
		fflush(NULL);
		pid_t pid = fork();
		if (pid == 0)
			child(r, s, MIN(r->runs - s->done, (uint64_t)CHILD_RUNS), end);
		if (pid < 0 || waitpid(pid, &status, 0) != pid) {
			perror("sim");
			exit(2);
		}
		if (!WIFEXITED(status) || WEXITSTATUS(status)) { /* it died of this seed */
			printf("seed %llu: ended with status %d (signal %d)\n",
			       (unsigned long long)s->seed, status, WTERMSIG(status));
			tell_again(r, s->seed);
			seed_done(s, true);
		}
		if (r->shrink && s->bad > bad && s->done == 1)
			shrink_seed(r, s->seed - 1);
	}
}
