// SPDX-License-Identifier: MIT
/*
 * figure.c - time and print the machine's own figures
 *
 * Shared by the programs of this directory that measure what peerfs is held against.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "figure.h"

uint64_t figure_now(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

static int ascending(const void *a, const void *b)
{
	const double *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

double figure_quantile(double *values, size_t n, double q)
{
	size_t at = (size_t)((double)n * q);

	qsort(values, n, sizeof(*values), ascending);
	return values[at < n ? at : n - 1];
}

void figure_print(const char *name, double value, const char *unit)
{
	printf("%-28s %10.4f %s\n", name, value, unit);
	fflush(stdout);
}

void figure_print_spread(const char *name, double *values, size_t n, const char *unit)
{
	char full[80];

	snprintf(full, sizeof(full), "%s-median", name);
	figure_print(full, figure_quantile(values, n, 0.5), unit);
	snprintf(full, sizeof(full), "%s-p99", name);
	figure_print(full, figure_quantile(values, n, 0.99), unit);
}

void figure_die(const char *what)
{
	fprintf(stderr, "bench: %s: %s\n", what, strerror(errno));
	exit(1);
}

void figure_answer(const char *from, const char *to)
{
	const unsigned long long since = figure_now(), patience_ns = 10000000000;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/answer.%llu", from, since);
	if (mkdir(path, 0755) < 0)
		figure_die(path);
	(void)snprintf(path, sizeof(path), "%s/answer.%llu", to, since);
	while (access(path, F_OK) < 0) {
		if (figure_now() - since > patience_ns)
			figure_die(path);
		(void)usleep(1000);
	}
}
