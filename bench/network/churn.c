// SPDX-License-Identifier: MIT
/*
 * churn - the delay and cost of changes in a large folder whose members come and go
 *
 *	churn [--writers N] [--seconds N] MEMBERS...
 *
 * The real replicas run on a virtual network with 50 ms per hop (tests/lib/crowd.h).  A tenth of
 * the members leave each minute, half of them silently, and each returns a minute later.  Every
 * second, one of the writers creates a tiny file.  The measurement starts after a minute of this.
 * A change's delay is that of the last member that was online from the change until it arrived.
 * Each replica holds the whole roster, so 1,000 members need 7 GB of memory and about four minutes.
 */
#include "crowd.h"
#include "fake_suite.h"
#include "figure.h"
#include <stdio.h>
#include <stdlib.h>

#define MINUTE 60
#define SECONDS_MAX 3600
#define SLICES 100 /* of a second, at which members may leave or return */
#define DRAIN 10 /* seconds after the last change */

static struct {
	uint64_t written_usec[MINUTE + SECONDS_MAX];
	uint64_t slowest_usec[MINUTE + SECONDS_MAX];
	uint64_t online_usec[MEMBERS_MAX]; /* since when, or from when on */
	uint32_t most_sessions;
} run;

static void on_name(uint32_t member, struct bytes name, uint64_t now)
{
	char text[16] = "";

	memcpy(text, name.at, MIN(name.len, sizeof(text) - 1));
	const unsigned long change = strtoul(text, NULL, 10);

	if (run.online_usec[member] <= run.written_usec[change])
		run.slowest_usec[change] =
			MAX(run.slowest_usec[change], now - run.written_usec[change]);
}

static uint32_t pick_online(const struct crowd *c, struct rng *rng, uint32_t among)
{
	for (;;) {
		const uint32_t member = (uint32_t)rng_below(rng, among);

		if (crowd_is_online(c, member))
			return member;
	}
}

static void run_second(struct crowd *c, struct rng *rng, uint32_t members, uint32_t second)
{
	const uint64_t period = UINT64_C(10) * MINUTE * SLICES;

	for (uint64_t slice = (uint64_t)second * SLICES; slice < (second + 1ull) * SLICES;
	     slice++) {
		if ((slice + 1) * members / period > slice * members / period) {
			const uint32_t member = pick_online(c, rng, members);

			crowd_leave(c, member, rng_below(rng, 2));
			run.online_usec[member] = crowd_now(c) + MINUTE * CROWD_SECOND;
		}
		for (uint32_t k = 0; k < members; k++) {
			if (!crowd_is_online(c, k) && run.online_usec[k] <= crowd_now(c))
				crowd_return(c, k);
			run.most_sessions = MAX(run.most_sessions, crowd_sessions(c, k));
		}
		crowd_run(c, CROWD_SECOND / SLICES);
	}
}

/* A member that never got a change would not show in the delays. */
static void check_all_arrived(const struct crowd *c, uint32_t members, uint32_t changes)
{
	char name[16];

	for (uint32_t change = 0; change < changes; change++) {
		(void)snprintf(name, sizeof(name), "%u", change);
		for (uint32_t k = 0; k < members; k++) {
			if (!crowd_is_online(c, k) || crowd_has(c, k, name))
				continue;
			(void)fprintf(stderr, "churn: member %u lacks change %u\n", k, change);
			exit(1);
		}
	}
}

static void print(const char *what, uint32_t members, double value, const char *unit)
{
	char name[64];

	(void)snprintf(name, sizeof(name), "%s-%u", what, members);
	figure_print(name, value, unit);
}

static void report(const struct crowd *c, const struct crowd_traffic *before, uint32_t members,
		   uint32_t seconds)
{
	const struct crowd_traffic *after = crowd_traffic(c);
	const double each = (double)members * seconds;
	uint64_t slowest = 0;

	for (uint32_t change = MINUTE; change < MINUTE + seconds; change++)
		slowest = MAX(slowest, run.slowest_usec[change]);
	print("slowest", members, (double)slowest / 1000, "ms");
	print("bytes", members, (double)(after->total - before->total) / each, "B");
	print("sessions", members, run.most_sessions, "sessions");
	printf("# bytes per member and change, by message type (0: handshakes):");
	for (unsigned type = 0; type <= UINT8_MAX; type++)
		if (after->bytes[type] > before->bytes[type])
			printf(" %u: %.0f", type,
			       (double)(after->bytes[type] - before->bytes[type]) / each);
	printf("\n");
}

static void measure(uint32_t members, uint32_t writers, uint32_t seconds)
{
	struct crowd *c = crowd_new(&(struct crowd_config){members, .on_name = on_name});
	const uint8_t seed[32] = {1};
	struct crowd_traffic before = {.total = 0};
	struct rng rng;
	char name[24];

	memset(&run, 0, sizeof(run));
	rng_init(&rng, seed);
	for (uint32_t k = 0; k < MIN(writers, members); k++) { /* vectors have their full size */
		(void)snprintf(name, sizeof(name), "first-%u", k);
		crowd_write(c, k, name);
	}
	crowd_run(c, DRAIN * CROWD_SECOND);
	for (uint32_t second = 0; second < MINUTE + seconds; second++) {
		if (second == MINUTE)
			before = *crowd_traffic(c);
		(void)snprintf(name, sizeof(name), "%u", second);
		run.written_usec[second] = crowd_now(c);
		const uint32_t writer = pick_online(c, &rng, MIN(writers, members));

		crowd_write(c, writer, name);
		run_second(c, &rng, members, second);
	}
	crowd_run(c, DRAIN * CROWD_SECOND);
	check_all_arrived(c, members, MINUTE + seconds);
	report(c, &before, members, seconds);
	crowd_free(c);
}

static uint32_t number(const char *text, uint32_t least, uint32_t most)
{
	char *end;
	const unsigned long value = text ? strtoul(text, &end, 10) : 0;

	if (text && !*end && value >= least && value <= most)
		return (uint32_t)value;
	(void)fprintf(stderr,
		      "churn: expected a number from %u to %u\n"
		      "usage: churn [--writers N] [--seconds N] MEMBERS...\n",
		      least, most);
	exit(2);
}

int main(int argc, char **argv)
{
	uint32_t writers = 20, seconds = 2 * MINUTE;
	int at = 1;

	seal_use_fake(true);
	for (; at < argc && argv[at][0] == '-'; at += 2) {
		if (strcmp(argv[at], "--writers") == 0)
			writers = number(argv[at + 1], 10, MEMBERS_MAX);
		else
			seconds = number(strcmp(argv[at], "--seconds") == 0 ? argv[at + 1] : NULL,
					 1, SECONDS_MAX);
	}
	do
		measure(number(argv[at], 10, MEMBERS_MAX), writers, seconds);
	while (++at < argc);
	return 0;
}
