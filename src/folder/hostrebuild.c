// SPDX-License-Identifier: MIT
/* hostrebuild.c - feed the journal to a replica that rebuilds its tree */
#include "folder/host_impl.h"
#include "folder/hostio.h"

static enum err rebuild_frame(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	struct host *h = arg;
	enum err e = node_rebuild_frame(h->node, at, payload, hostio_open_bundle, h);

	(void)next;
	(void)pthread_mutex_unlock(&h->lock);
	(void)pthread_mutex_lock(&h->lock);
	return e;
}

enum err hostrebuild_run(struct host *h, struct actions *a)
{
	uint64_t cut;

	report(REPORT_INFO, "%s: rebuilding the tree because other changes are accepted now",
	       h->store);
	if (h->front.remaking)
		h->front.remaking(h->front.arg);
	h->rebuilding = true;
	enum err e = node_rebuild_begin(h->node);

	if (!e)
		e = files_journal_walk(h->files, 0, rebuild_frame, h, &cut);
	if (!e)
		e = node_rebuild_end(h->node, a);
	h->rebuilding = false;
	(void)pthread_cond_broadcast(&h->rebuilt);
	return e;
}
