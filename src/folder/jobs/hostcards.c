// SPDX-License-Identifier: MIT
/*
 * hostcards.c - keep the members' address cards in a file of the store
 *
 * Cards replace each other, so they are not in the journal.  They are not in the index either,
 * because they could not be rebuilt.  A missing or damaged file only delays connections, since each
 * member that is reached sends the cards again.
 */
#include "folder/host_impl.h"
#include "os/fdio.h"
#include "os/report.h"
#include "replica/parts/peers/node_cards.h"
#include <fcntl.h>
#include <stdlib.h>

#define CARDS_FILE "cards"

struct cards_file {
	uint64_t saved; /* node_cards_serial() of the file */
};

static struct cards_file *state_of(const struct host *h)
{
	return jobs_state(h->jobs, JOB_CARDS);
}

static int open_store(const struct host *h)
{
	return open(h->store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static enum err write_file(const struct host *h, const struct wr *content)
{
	if (content->bad)
		return fail(ERR_NOMEM);
	auto_fd dir = open_store(h);

	return dir < 0 ? fdio_errno(errno) : fdio_replace(dir, CARDS_FILE, wr_view(content), 0600);
}

static enum err save_job(struct host *h)
{
	while (state_of(h)->saved != node_cards_serial(h->node)) {
		struct wr content = {0};

		state_of(h)->saved = node_cards_serial(h->node);
		node_cards_save(h->node, &content);
		host_unlock(h);
		const enum err e = write_file(h, &content);

		if (e)
			report(REPORT_DEBUG, "%s: cannot save the members' addresses: %s", h->store,
			       err_text(e));
		wr_fini(&content);
		host_lock(h);
	}
	return ERR_OK;
}

static void stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	(void)a;
	if (ev->kind == EV_LOAD_CARDS)
		state_of(h)->saved = node_cards_serial(h->node);
	if (state_of(h)->saved != node_cards_serial(h->node))
		jobs_start(h->jobs, JOB_CARDS);
}

void hostcards_load(struct host *h)
{
	auto_fd dir = open_store(h);
	char *content;
	size_t len;

	if (dir < 0 || fdio_slurp(dir, CARDS_FILE, WIRE_BYTES_MAX, &content, &len))
		return;
	struct event ev = {.kind = EV_LOAD_CARDS, .message.bytes = {(uint8_t *)content, len}};

	if (host_step(h, &ev))
		report(REPORT_DEBUG, "%s: ignoring damaged addresses of members", h->store);
	free(content);
}

void hostcards_rewrite(struct host *h)
{
	host_lock(h);
	state_of(h)->saved = 0;
	jobs_start(h->jobs, JOB_CARDS);
	host_unlock(h);
}

const struct job_kind hostcards_job = {
	.run = save_job, .stepped = stepped, .state_size = sizeof(struct cards_file)};
