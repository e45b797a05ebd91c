// SPDX-License-Identifier: MIT
/*
 * hostgit.c - read git's packed-refs, indexes and lists of reftables for the replica
 *
 * Part of host.h.  The replica cannot read contents itself (replica/parts/fs/node_git.h).  A job of
 * the pool reads each version that it asks for.  The job never waits for the network: it starts a
 * download, and runs again when a block arrives or a peer connects.
 */
#include "folder/host_impl.h"
#include "replica/parts/fs/node_git.h"
#include "replica/tree/git/gitpacked.h"

struct git {
	uint64_t tried; /* the last request that was tried since a block arrived */
};

static struct git *state_of(const struct host *h)
{
	return jobs_state(h->jobs, JOB_GIT);
}

static void deliver(struct host *h, const struct node_git_want *want)
{
	struct event fetch = {.kind = EV_FETCH, .by_daemon = true, .hold.inode = want->file};
	struct wr contents = {0};
	enum err e = host_read_version(h, want->file, want->version, GITSCAN_BYTES_MAX, &contents);

	if (e == ERR_AGAIN && (want->optional || host_step(h, &fetch)))
		e = ERR_UNREACHABLE;
	/* On a full disk the request stays open. */
	if (e != ERR_AGAIN && e != ERR_NOSPC)
		(void)!host_step(h, &(struct event){.kind = EV_GIT,
						    .git = {.request = want->number,
							    .err = e,
							    .contents = wr_view(&contents)}});
	wr_fini(&contents);
}

static enum err read_job(struct host *h)
{
	struct node_git_want want;

	while (node_git_wanted(h->node, state_of(h)->tried, &want)) {
		state_of(h)->tried = want.number;
		host_unlock(h);
		deliver(h, &want);
		host_lock(h);
	}
	return ERR_OK;
}

static void stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	struct node_git_want want;

	(void)a;
	if (ev->kind == EV_PIECE || ev->kind == EV_UP || ev->kind == EV_POLICY)
		state_of(h)->tried = 0;
	if (node_git_wanted(h->node, state_of(h)->tried, &want))
		jobs_start(h->jobs, JOB_GIT);
}

void hostgit_downloaded(struct host *h)
{
	host_lock(h);
	stepped(h, &(struct event){.kind = EV_PIECE}, NULL);
	host_unlock(h);
}

const struct job_kind hostgit_job = {
	.run = read_job, .stepped = stepped, .state_size = sizeof(struct git)};
