// SPDX-License-Identifier: MIT
/*
 * delay.c - a long cable between two interfaces, for kernels without netem
 *
 *	delay NAME NAME MICROSECONDS	makes the two; what goes into one comes out of the other
 *					so much later.  Prints "ready", and runs until killed.
 *
 * They are Ethernet interfaces of the TUN driver, so that they can be put on bridges.  They take
 * segmentation and checksums upon themselves and never do either: up to 64 KiB of TCP cross in one
 * read and one write, with the header that says what is left undone.  So a gigabit costs a few
 * thousand calls a second, while TCP still counts its windows in segments of an ordinary MTU.
 * There is no rate: what is under way is bounded by the senders' windows.
 *
 * A fourth argument drops that many of 10,000 packets at random.  The kernel then does the
 * segmentation, so that single packets are lost.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/select.h>
#include <time.h>
#include <unistd.h>

#include "figure.h"

#define PACKET_MAX ((64u << 10) + 256) /* the largest of IP, and the headers before it */
#define NS 1000000000
#define NAP_MIN 50000 /* ns; a shorter one saves nothing */

struct packet {
	struct packet *next;
	uint64_t due;
	size_t size;
	uint8_t bytes[];
};

/* One direction, and a thread of its own: a write runs the receiver's TCP, which takes time. */
struct lane {
	int from, to;
	uint64_t delay;
	unsigned loss, seed;
	struct packet *first, *last;
};

static int interface(const char *name, unsigned loss)
{
	struct ifreq r = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
	unsigned long undone = loss ? 0 : TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6 | TUN_F_TSO_ECN;
	int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		figure_die("/dev/net/tun");
	snprintf(r.ifr_name, sizeof(r.ifr_name), "%s", name);
	if (ioctl(fd, TUNSETIFF, &r) < 0 || ioctl(fd, TUNSETOFFLOAD, undone) < 0)
		figure_die(name);
	return fd;
}

static struct timespec span(uint64_t ns)
{
	return (struct timespec){.tv_sec = (time_t)(ns / NS), .tv_nsec = (long)(ns % NS)};
}

/* Until a packet comes, or the first in the queue is due. */
static void await(const struct lane *l)
{
	uint64_t now = figure_now();
	uint64_t left = l->first && l->first->due > now ? l->first->due - now : 0;
	struct timespec t = span(left);
	fd_set in;

	FD_ZERO(&in);
	FD_SET(l->from, &in);
	if (pselect(l->from + 1, &in, NULL, NULL, l->first ? &t : NULL, NULL) < 0 && errno != EINTR)
		figure_die("pselect");
}

/* Whether a packet had come. */
static int take(struct lane *l)
{
	struct packet *p = malloc(sizeof(*p) + PACKET_MAX);
	ssize_t n;

	if (!p)
		figure_die("memory");
	n = read(l->from, p->bytes, PACKET_MAX);
	if (n < 0 && errno != EAGAIN && errno != EINTR)
		figure_die("read");
	if (n <= 0 || (unsigned)rand_r(&l->seed) % 10000 < l->loss) {
		free(p);
		return n > 0;
	}
	p = realloc(p, sizeof(*p) + (size_t)n); /* shrinks where it is */
	if (!p)
		figure_die("memory");
	p->next = NULL;
	p->due = figure_now() + l->delay;
	p->size = (size_t)n;
	*(l->first ? &l->last->next : &l->first) = p;
	l->last = p;
	return 1;
}

/* Whether a packet was due. */
static int give(struct lane *l)
{
	struct packet *p = l->first;

	if (!p || p->due > figure_now())
		return 0;
	/* EIO: the other end is not up yet. */
	if (write(l->to, p->bytes, p->size) < 0 && errno != EIO)
		figure_die("write");
	l->first = p->next;
	free(p);
	return 1;
}

/* Waking is the dearest part: a stream's packets gather, and are late by a hundredth at most. */
static void nap(const struct lane *l)
{
	struct timespec t = span(l->delay / 100);

	if (l->first && l->delay / 100 >= NAP_MIN)
		nanosleep(&t, NULL);
}

static void *carry(void *lane)
{
	for (;;) {
		await(lane);
		while (take(lane) + give(lane))
			continue;
		nap(lane);
	}
	return NULL;
}

int main(int argc, char **argv)
{
	static struct lane there, back;
	pthread_t other;
	char *end = NULL;
	uint64_t us = argc == 4 || argc == 5 ? strtoull(argv[3], &end, 10) : 0;
	unsigned loss = argc == 5 ? (unsigned)strtoul(argv[4], NULL, 10) : 0;

	if (!end || end == argv[3] || *end) {
		fprintf(stderr, "usage: delay NAME NAME MICROSECONDS [LOSS]\n");
		return 2;
	}
	there.from = back.to = interface(argv[1], loss);
	there.to = back.from = interface(argv[2], loss);
	there.loss = back.loss = loss;
	back.seed = 1;
	there.delay = back.delay = us * 1000;
	/* The usual 50 us would be half of a LAN's delay. */
	prctl(PR_SET_TIMERSLACK, 1UL);
	errno = pthread_create(&other, NULL, carry, &back);
	if (errno)
		figure_die("pthread_create");
	puts("ready");
	fflush(stdout);
	carry(&there);
	return 0;
}
