// SPDX-License-Identifier: MIT
/*
 * hostgit.c - read git's packed-refs, indexes and lists of reftables for the replica
 *
 * Part of host.h.  The replica cannot read contents itself (replica/node_git.h).  A job of the pool
 * reads each version that it asks for.  The job never waits for the network: it starts a download,
 * and runs again when a block arrives or a peer connects.
 */
#include "folder/host_impl.h"
#include "replica/node_git.h"
#include "replica/tree/git/gitpacked.h"

#define READ_BYTES (128u << 10)

enum err host_read_version(struct host *h, struct inode_id inode, struct dot version, size_t max,
			   struct wr *ret)
{
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .version = version}};
	uint8_t *buf = malloc(READ_BYTES);
	enum err e = buf ? host_step(h, &open) : fail(ERR_NOMEM);
	const bool opened = !e;

	for (uint32_t len = 1; !e && len > 0;) {
		e = host_read(h, open.open.file, ret->len, READ_BYTES, HOST_TAG_DAEMON, false, buf,
			      &len);
		if (!e)
			wr_bytes(ret, (struct bytes){buf, len});
		if (ret->bad || ret->len > max)
			e = fail(ret->bad ? ERR_NOMEM : ERR_TOOBIG);
	}
	if (opened)
		(void)!host_release(h, open.open.file, false);
	free(buf);
	return e;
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

static void read_job(void *arg)
{
	struct host *h = arg;
	struct node_git_want want;

	host_lock(h);
	while (node_git_wanted(h->node, h->git.tried, &want)) {
		h->git.tried = want.number;
		host_unlock(h);
		deliver(h, &want);
		host_lock(h);
	}
	h->git.reading = false;
	host_unlock(h);
}

void hostgit_stepped(struct host *h, const struct event *ev)
{
	struct node_git_want want;

	if (ev->kind == EV_PIECE || ev->kind == EV_UP || ev->kind == EV_POLICY)
		h->git.tried = 0;
	if (!h->git.reading && h->pool && node_git_wanted(h->node, h->git.tried, &want))
		h->git.reading = !pool_submit(h->pool, read_job, h);
}
