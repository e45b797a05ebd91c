// SPDX-License-Identifier: MIT
/*
 * test_crashes.c - every state that a crash may leave of a store, after every few operations
 *
 * A start must come to what was there after some operation, whole: not before the last fsync that
 * returned, and where only the daemon was killed, not before the last operation that returned.
 * With PEERFS_FULL=1 it is every sequence, every moment and every state; else some of them.
 */
#include "base/map.h"
#include "base/rng.h"
#include "crashfix.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define LENGTH_MAX 3
#define OPEN_MAX 64
#define SHOWN_MAX 4096

struct run { /* of a sequence of operations */
	enum operation what[LENGTH_MAX];
	unsigned length;
	char shown[LENGTH_MAX + 1][SHOWN_MAX]; /* before the first, and after each */
	size_t calls[LENGTH_MAX + 1]; /* noted by then */
	unsigned synced; /* operations before the last fsync that returned before the last one */
};
static struct tally {
	unsigned sequences, states;
} tally;
static struct rng rng;
static bool full;

/* ---- one state ---- */

/* In a process of its own, which ends as a crash would end it. */
static int recover(const struct run *r, unsigned from)
{
	static char now[SHOWN_MAX];
	struct host *h;
	enum err e = crashfix_open(&h);

	if (e) {
		print_error("does not start: %s\n", err_text(e));
		return 1;
	}
	crashfix_show(h, now, sizeof(now));
	for (unsigned k = from; k <= r->length; k++)
		if (strcmp(now, r->shown[k]) == 0)
			return 0;
	print_error("shows\n%snot\n%snor\n%s", now, r->shown[from], r->shown[r->length]);
	return 1;
}

static int apart(int (*what)(const struct run *r, unsigned from), const struct run *r,
		 unsigned from)
{
	int status;

	(void)fflush(NULL);
	pid_t pid = fork();
	if (pid == 0) {
		(void)alarm(300);
		_exit(what(r, from));
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return status;
}

/* The power goes again while it starts. */
static int recover_twice(const struct run *r, unsigned from)
{
	enum fate fates[OPEN_MAX];
	struct host *h;

	witness_begin(NULL);
	witness_begin(crashfix_store());
	if (crashfix_open(&h))
		return 2;
	const size_t calls = witness_count();
	host_close(h);
	for (unsigned n = 0; n < (full ? 4 : 2); n++) {
		size_t until = rng_below(&rng, calls + 1), open = witness_open(until);
		for (size_t k = 0; k < open && k < OPEN_MAX; k++)
			fates[k] = (enum fate)rng_below(&rng, FATES);
		witness_restore(until, fates);
		if (apart(recover, r, from)) {
			print_error("in the second start, after %u of %u calls of the first\n",
				    (unsigned)until, (unsigned)calls);
			return 3;
		}
	}
	return 0;
}

static void check_state(const struct run *r, unsigned from, size_t calls, const enum fate *fates,
			size_t open)
{
	witness_restore(calls, fates);
	tally.states++;
	int status = apart(recover, r, from);
	if (!status && fates && rng_below(&rng, full ? 64 : 8) == 0) {
		witness_restore(calls, fates);
		status = apart(recover_twice, r, from);
	}
	if (!status)
		return;
	print_error("status %x after", (unsigned)status);
	for (unsigned k = 0; k < r->length; k++)
		print_error(" %s", crashfix_names[r->what[k]]);
	print_error(", %u calls (%u before the last operation), fates", (unsigned)calls,
		    (unsigned)r->calls[r->length - 1]);
	for (size_t k = 0; fates && k < open; k++)
		print_error(" %d", (int)fates[k]);
	print_error("%s\n", fates ? "" : " none: killed");
	assert_true(false);
}

/* ---- the states of one run ---- */

/* Whether a state is met for the first time with so many fates given. */
static bool is_new(struct map *seen, size_t calls, const enum fate *fates, size_t given)
{
	const uint64_t key[2] = {witness_sum(calls, fates), given};
	struct bytes value;

	if (map_get(seen, BYTES_OF(key), &value))
		return false;
	assert_int_equal(map_put(seen, BYTES_OF(key), BYTES_OF(key)), ERR_OK);
	return true;
}

/* Every fate of each with every fate of all others.  They strike one after another: where the first
 * few come to the same, so do all that follow. */
static void check_all_fates(const struct run *r, size_t calls, size_t open)
{
	enum fate fates[OPEN_MAX] = {0};
	struct map *seen = map_new();
	size_t given = 0;

	do {
		const bool goes_on = is_new(seen, calls, fates, given);
		if (goes_on && given < open) {
			given++;
			continue;
		}
		if (goes_on)
			check_state(r, r->synced, calls, fates, open);
		while (given && ++fates[given - 1] == FATES)
			fates[--given] = FATE_KEPT;
	} while (given);
	map_free(seen);
}

static void check_fates(const struct run *r, size_t calls)
{
	enum fate fates[OPEN_MAX];
	size_t open = witness_open(calls);

	assert_true(open <= OPEN_MAX);
	if (full) {
		check_all_fates(r, calls, open);
		return;
	}
	for (size_t n = 0; n < MAX(open, (size_t)1); n++) {
		for (size_t k = 0; k < open; k++) /* all as chance has it; then each by itself */
			fates[k] = n == 0 || k == n ? (enum fate)rng_below(&rng, FATES) : FATE_KEPT;
		check_state(r, r->synced, calls, fates, open);
	}
}

/* Whether the operations mean something one after another. */
static bool play(struct run *r)
{
	struct program p = {.h = NULL};
	enum err e = ERR_OK;

	witness_again();
	r->synced = 0;
	assert_int_equal(crashfix_open(&p.h), ERR_OK);
	for (unsigned k = 0; !e; k++) {
		crashfix_show(p.h, r->shown[k], SHOWN_MAX);
		r->calls[k] = witness_count();
		if (k == r->length)
			break;
		e = crashfix_do(&p, r->what[k]);
		if (!e && r->what[k] == DO_FSYNC && k + 1 < r->length)
			r->synced = k + 1;
	}
	if (p.file)
		assert_int_equal(host_release(p.h, p.file, true), ERR_OK);
	host_close(p.h);
	return !e;
}

static void check_run(struct run *r)
{
	if (!play(r))
		return;
	tally.sequences++;
	size_t from = r->calls[r->length - 1], to = r->calls[r->length];
	for (size_t calls = from; calls <= to; calls++) {
		if (!full && calls != to && rng_below(&rng, 4))
			continue;
		check_state(r, r->length - (calls < to), calls, NULL, 0);
		if (calls == to && r->what[r->length - 1] == DO_FSYNC)
			r->synced = r->length;
		check_fates(r, calls);
	}
}

static void test_every_sequence(void **state)
{
	static struct run r;

	(void)state;
	for (r.length = 1; r.length <= LENGTH_MAX; r.length++) {
		unsigned all = 1;
		for (unsigned k = 0; k < r.length; k++)
			all *= OPERATIONS;
		for (unsigned n = 0; n < all; n++) {
			unsigned rest = n;
			for (unsigned k = 0; k < r.length; k++, rest /= OPERATIONS)
				r.what[k] = (enum operation)(rest % OPERATIONS);
			if (full || r.length == 1 || rng_below(&rng, r.length == 2 ? 4 : 40) == 0)
				check_run(&r);
		}
	}
	print_message("%u sequences, %u states\n", tally.sequences, tally.states);
}

static int setup(void **state)
{
	(void)state;
	full = getenv("PEERFS_FULL") != NULL;
	rng_init_number(&rng, getenv("SEED") ? strtoull(getenv("SEED"), NULL, 10) : 1);
	crashfix_make();
	witness_begin(crashfix_store());
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	witness_begin(NULL);
	crashfix_remove();
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_sequence)};

	return cmocka_run_group_tests(tests, setup, teardown);
}
