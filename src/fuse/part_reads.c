// SPDX-License-Identifier: MIT
/*
 * part_reads.c - see part_reads.h
 *
 * An open is reported as soon as it has read enough, because a player may open its film a second
 * time, or keep it open during a restart.  A copy looks the same until it fails or ends, so the
 * open is reported again then.
 */
#include "fuse/part_reads.h"
#include "fuse/callers.h"
#include "os/clock.h"
#include "replica/parts/fs/node_probe.h"

static void report_open(struct mount *m, struct handle *h)
{
	struct handle_reads *reads = &h->reads;
	struct event ev = {.kind = EV_PART_READ,
			   .program = reads->program,
			   .part = {.file = h->file,
				    .bytes = reads->bytes,
				    .has_failed = reads->has_failed,
				    .has_granted = reads->has_granted}};

	if (ev.program && !host_step(m->host, &ev) && ev.part.has_granted)
		reads->has_granted = true;
}

void part_reads_count(struct mount *m, fuse_req_t req, struct handle *h, uint32_t len)
{
	const struct fuse_ctx *from = fuse_req_ctx(req);
	const uint64_t before = atomic_fetch_add(&h->reads.bytes, len);
	struct caller who;

	if (before > NODE_PROBE_SNIFFED_BYTES || before + len <= NODE_PROBE_SNIFFED_BYTES)
		return;
	callers_find(m->callers, from->pid, &who);
	if (!who.pid) /* It cannot be told from other programs. */
		return;
	if (who.polite || who.rule != PROGRAM_ORDINARY) /* None of these is a player. */
		return;
	h->reads.program = callers_program(m->callers, from->pid, from->uid, clock_usec());
	report_open(m, h);
}

void part_reads_fail(struct mount *m, struct handle *h)
{
	if (!atomic_exchange(&h->reads.has_failed, true))
		report_open(m, h);
}

void part_reads_close(struct mount *m, struct handle *h)
{
	report_open(m, h);
}
