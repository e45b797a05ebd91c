// SPDX-License-Identifier: MIT
/*
 * sim.c - run worlds: sim [--seed N] [--runs N] [--small] [--script FILE] ...
 *
 * What to type to see a failing seed again is printed.  --twice runs each seed twice and compares
 * the traces; --shrink makes a failing one short (shrink.c); --script runs what was printed then,
 * or FILE once for each seed.  With --vary, each seed runs a variation of the script (vary.h).
 * --unsynced lets bundles leave before they are synced; --roles lets admins change roles, remove
 * and retire; --forks lets liars fork their logs; --mixed: which of these the seed says.  --seconds
 * N stops after so much time, whatever is left.  --long FILE is for days: all kinds of worlds,
 * --jobs N processes at once, and again from where the file ends (long.h).  Every kind includes
 * skewed clocks, devices with the old merge rules, upgrades and late joins.  In a quarter of the
 * worlds, or in all with --collect, days pass and old versions are collected (aging.h, needed.c).
 * With --helper, each of them has a helper that is a keeper or has a size limit (helping.h).
 * With --checkpoints, devices make checkpoints, truncate their logs and join late
 * (checkpointing.h).  With --hand-over, daemons restart while files stay open, also in a script
 * (plan_hand_overs.h).  With --deaths, devices die for good (deaths.h).  With --dates, the access
 * of members ends (dates.h).  With --queue, writers take jobs under claims (queue.h).
 * With --full, checkpoints fill the keepers' disks (thinning.h).
 */
#include "long.h"
#include "runs.h"
#include <getopt.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/resource.h>

#define COVERING_RUNS 100 /* so many worlds with checkpoints must exercise everything */
#define THINNING_RUNS 20 /* the same for worlds with full keepers */

static int usage(const char *name)
{
	fprintf(stderr,
		"usage: %s [--seed N] [--runs N] [--nodes N] [--steps N] [--seconds N]\n"
		"          [--small] [--twice] [--here] [--unsynced] [--roles] [--forks]\n"
		"          [--mixed] [--collect] [--helper] [--checkpoints] [--hand-over]\n"
		"          [--deaths] [--theft] [--dates] [--queue] [--script FILE [--vary]]\n"
		"          [--full] [--shrink] [--verbose]\n"
		"       %s --long FILE [--jobs N] [--seed N] [--runs N] [--seconds N]\n",
		name, name);
	return 2;
}

static const struct option options[] = {
	{"seed", required_argument, NULL, 's'},    {"runs", required_argument, NULL, 'r'},
	{"nodes", required_argument, NULL, 'n'},   {"steps", required_argument, NULL, 't'},
	{"seconds", required_argument, NULL, 'S'}, {"twice", no_argument, NULL, '2'},
	{"here", no_argument, NULL, 'h'},          {"unsynced", no_argument, NULL, 'u'},
	{"roles", no_argument, NULL, 'R'},         {"small", no_argument, NULL, 'm'},
	{"forks", no_argument, NULL, 'f'},         {"script", required_argument, NULL, 'c'},
	{"vary", no_argument, NULL, 'V'},          {"mixed", no_argument, NULL, 'M'},
	{"long", required_argument, NULL, 'l'},    {"jobs", required_argument, NULL, 'j'},
	{"shrink", no_argument, NULL, 'k'},        {"verbose", no_argument, NULL, 'v'},
	{"collect", no_argument, NULL, 'g'},       {"helper", no_argument, NULL, 'H'},
	{"checkpoints", no_argument, NULL, 'C'},   {"hand-over", no_argument, NULL, 'O'},
	{"deaths", no_argument, NULL, 'D'},        {"theft", no_argument, NULL, 'T'},
	{"dates", no_argument, NULL, 'U'},         {"queue", no_argument, NULL, 'Q'},
	{"full", no_argument, NULL, 'F'},          {NULL, 0, NULL, 0}};

static bool parse(int argc, char **argv, struct order *p, struct long_order *l)
{
	bool *const flags[] = {
		['2'] = &p->twice,      ['h'] = &p->here,         ['u'] = &p->o.unsynced,
		['R'] = &p->o.roles,    ['m'] = &p->o.small,      ['f'] = &p->o.forks,
		['M'] = &p->o.mixed,    ['k'] = &p->shrink,       ['v'] = &p->o.verbose,
		['g'] = &p->o.collects, ['H'] = &p->o.helper,     ['C'] = &p->o.checkpoints,
		['V'] = &p->varies,     ['O'] = &p->o.hands_over, ['D'] = &p->o.deaths,
		['T'] = &p->o.theft,    ['U'] = &p->o.dates,      ['Q'] = &p->o.queue,
		['F'] = &p->o.full};
	int c;

	while ((c = getopt_long(argc, argv, "", options, NULL)) != -1) {
		if ((size_t)c < ARRAY_LEN(flags) && flags[c]) {
			*flags[c] = true;
			continue;
		}
		uint64_t n = optarg ? strtoull(optarg, NULL, 10) : 0;
		switch (c) {
		case 's':
			p->o.seed = n;
			break;
		case 'r':
			p->runs = n;
			break;
		case 'n':
			p->o.nodes = (uint32_t)n;
			break;
		case 't':
			p->o.steps = (uint32_t)n;
			break;
		case 'S':
			p->seconds = (unsigned)n;
			break;
		case 'l':
			l->file = optarg;
			break;
		case 'j':
			l->jobs = (unsigned)n;
			break;
		case 'c':
			p->script = optarg;
			break;
		default:
			return false;
		}
	}
	return optind == argc && (p->script || !p->varies);
}

/* Of one core, for a world has one thread; views and oracles, crashes and replays included. */
static void tell_rate(const struct shared *s, int whose)
{
	struct rusage u;

	if (getrusage(whose, &u))
		return;
	double took = (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
		      (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
	printf("%llu records applied in %.1f s of processor time, %.0f a second\n",
	       (unsigned long long)s->applied, took, (double)s->applied / MAX(took, 0.001));
}

/* Print what the worlds have done with checkpoints.  Returns false if something never happened. */
static bool tell_counts(const struct shared *s)
{
	static const char *const names[COUNT_THINNED] = {[COUNT_MADE] = "checkpoints made",
							 [COUNT_FORGED] = "forged",
							 [COUNT_ADOPTED] = "adopted",
							 [COUNT_LOADED] = "loaded",
							 [COUNT_FLOORS] = "floors",
							 [COUNT_TRUNCATED] = "truncations verified",
							 [COUNT_RESCUES] = "rescues",
							 [COUNT_PURGES] = "purges verified",
							 [COUNT_FOLDED] = "folded vectors",
							 [COUNT_REUSED] = "chunks reused",
							 [COUNT_SPLIT] = "split",
							 [COUNT_REPEATED] = "repeated",
							 [COUNT_EARLY] = "early ingestions",
							 [COUNT_PATCHED] = "patches",
							 [COUNT_UNPATCHED] = "failed patches"};
	bool has_all = true;

	for (unsigned k = 0; k < COUNT_THINNED; k++) {
		printf("%llu %s%s", (unsigned long long)s->counts[k], names[k],
		       k + 1 < COUNT_THINNED ? ", " : "\n");
		has_all &= s->counts[k] > 0;
	}
	return has_all;
}

/* Print what full keepers have given up.  Returns false if one of the two ways never happened. */
static bool tell_thinning(const struct shared *s)
{
	printf("%llu blocks thinned early, %llu left to another keeper\n",
	       (unsigned long long)s->counts[COUNT_THINNED],
	       (unsigned long long)s->counts[COUNT_YIELDED]);
	return s->counts[COUNT_THINNED] > 0 && s->counts[COUNT_YIELDED] > 0;
}

int main(int argc, char **argv)
{
	struct order r = {.runs = 1, .o.seed = 1};
	struct long_order l = {0};

	if (!parse(argc, argv, &r, &l))
		return usage(argv[0]);
	if (sodium_init() < 0) /* it finds out which instructions there are */
		return 2;
	if (l.file) {
		l.seed = r.o.seed;
		l.runs = r.runs;
		l.seconds = r.seconds;
		return long_run(&l);
	}
	struct shared *s = runs_shared(1);
	s->seed = r.o.seed;
	r.shared = s;
	runs_all(&r);
	printf("%llu of %llu seeds failed\n", (unsigned long long)s->bad,
	       (unsigned long long)s->done);
	tell_rate(s, r.here ? RUSAGE_SELF : RUSAGE_CHILDREN);
	if (s->done > 1)
		excuses_print(s->excuses, r.twice ? 2 * s->done : s->done);
	if (r.o.checkpoints && !tell_counts(s) && s->done >= COVERING_RUNS) {
		printf("these worlds do not exercise every part of checkpoints\n");
		return 1;
	}
	if (r.o.collects && !r.o.checkpoints)
		printf("%llu chunks reused, %llu split, %llu repeated, %llu early ingestions, "
		       "%llu patches, %llu failed patches\n",
		       (unsigned long long)s->counts[COUNT_REUSED],
		       (unsigned long long)s->counts[COUNT_SPLIT],
		       (unsigned long long)s->counts[COUNT_REPEATED],
		       (unsigned long long)s->counts[COUNT_EARLY],
		       (unsigned long long)s->counts[COUNT_PATCHED],
		       (unsigned long long)s->counts[COUNT_UNPATCHED]);
	if (r.o.full && !tell_thinning(s) && r.runs >= THINNING_RUNS)
		return 1;
	return s->bad ? 1 : 0;
}
