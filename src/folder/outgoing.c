// SPDX-License-Identifier: MIT
/*
 * outgoing.c - the queues of messages to the link
 *
 * Messages to one session must leave in the order of the steps that made them, whichever threads
 * those ran on.  So they are queued under the node's lock, and whoever comes first hands the
 * queue to the link, one at a time; bytes of bundles are read from the journal at that moment.
 * Pieces are read by the pool.  Those that a reader waits for keep their order, in a queue of their
 * own; the others have none, and travel as bulk.
 *
 * A bundle leaves only when the journal is durable up to its end: a power cut must not take it
 * from its author, who would put the same records into another bundle, and what saw what would
 * depend on which of the two a member took them from (found by the simulator).  Nor may a power
 * cut take what the device has acknowledged: that waits likewise.  The sync is a job of the pool,
 * so neither a program nor the network waits for it; other messages need not wait.
 *
 * A block that must first be downloaded from the bucket is set aside, together with the later
 * urgent messages of its session.  They all return to the front of their queue when a download
 * ends.
 *
 * I1  each queue holds messages in the order of their steps; only the thread that set sending
 *     takes from it
 */
#include "folder/outgoing.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "folder/hostpatch.h"
#include "os/clock.h"
#include "os/watchers.h"
#include "replica/transfer/mapping.h"
#include "store/aside.h"

struct outgoing { /* a message that waits to be handed to the link */
	struct outgoing *next;
	enum action_kind kind;
	uint64_t peer, addr;
	struct hash name; /* of a block */
	struct patch_bases bases; /* for a patch of it */
	uint64_t end; /* it leaves when the journal is durable up to there */
	bool promise; /* and all packs are */
	bool indexed; /* and the index has committed its rows */
	bool bulk;
	uint8_t *message;
	size_t len;
};

struct queue {
	struct outgoing *first, **last;
	bool sending; /* somebody hands it to the link */
};

struct outgoing_queues {
	pthread_mutex_t mutex;
	pthread_cond_t sent; /* a thread has finished sending from a queue */
	struct queue messages, bundles; /* to the link; bundles leave when they are durable */
	struct queue urgent; /* likewise: pieces that readers wait for, which the pool reads */
	struct queue stalled; /* taken from urgent, until a download from the bucket ends */
	bool has_downloaded; /* since they were last tried */
};

static void outgoing_free(struct outgoing *o)
{
	free(o->message);
	free(o);
}

static void free_list(struct outgoing *list)
{
	while (list) {
		struct outgoing *next = list->next;

		outgoing_free(list);
		list = next;
	}
}

static struct outgoing *outgoing_of(struct action *a)
{
	struct outgoing *o = calloc(1, sizeof(*o));

	if (!o) {
		report(REPORT_ERROR, "cannot send a message to another computer: out of memory");
		return NULL;
	}
	o->kind = a->kind;
	if (a->kind == ACT_SEND) {
		o->peer = a->send.peer;
		o->promise = a->send.promise;
		o->indexed = a->send.indexed;
		o->bulk = a->send.bulk;
		o->message = a->send.message;
		o->len = a->send.len;
		a->send.message = NULL; /* ours now */
	} else {
		o->peer = a->stored.peer;
		o->addr = a->stored.addr;
		o->name = a->stored.name;
		o->bases = a->stored.bases;
		o->len = a->stored.len;
		o->end = o->addr + o->len;
	}
	return o;
}

/* NULL: it is in none.  One who asks faster than the disk reads must not fill the memory. */
static struct queue *queue_of(struct host *h, const struct action *a)
{
	if (!h->c.link)
		return NULL;
	if (a->kind == ACT_SEND_PIECE)
		return a->stored.urgent && !link_promise(h->c.link, a->stored.peer, a->stored.len)
			       ? &h->out->urgent
			       : NULL;
	if (a->kind != ACT_SEND)
		return a->kind == ACT_SEND_BUNDLE ? &h->out->bundles : NULL;
	return a->send.durable  ? &h->out->bundles
	       : a->send.urgent ? &h->out->urgent
				: &h->out->messages;
}

static void append(struct host *h, struct queue *q, struct outgoing *o)
{
	(void)pthread_mutex_lock(&h->out->mutex);
	*q->last = o;
	q->last = &o->next;
	(void)pthread_mutex_unlock(&h->out->mutex);
}

void outgoing_queue(struct host *h, struct action *act)
{
	struct queue *q = queue_of(h, act);
	struct outgoing *o = q ? outgoing_of(act) : NULL;

	if (!o)
		return;
	if (act->kind == ACT_SEND && q == &h->out->bundles)
		o->end = files_journal_end(h->files);
	append(h, q, o);
}

/* Turn the result of reading a block of a remote pack into that of outgoing_read_block(). */
static enum err from_bucket(struct host *h, uint64_t addr, enum err e)
{
	if (!e || !offload_is_remote(packs_offload(files_packs(h->files)), (uint32_t)(addr >> 32)))
		return e;
	return e == ERR_AGAIN && !downloads_request(h->downloads, addr, 0) ? ERR_AGAIN : ERR_NOENT;
}

/* If a read has found damage, have the block fetched again.  It is missing until then. */
static enum err drop_damaged(struct host *h, const struct pack_piece *block, enum err e)
{
	struct event ev = {.kind = EV_DAMAGED, .piece = {.name = block->name, .addr = block->addr}};

	if (e != ERR_DAMAGED)
		return e;
	(void)!h->parts.step(h, &ev);
	return ERR_NOENT;
}

enum err outgoing_read_block(struct host *h, struct pack_piece block, uint8_t *to)
{
	for (;;) {
		const bool was_remote = offload_is_remote(packs_offload(files_packs(h->files)),
							  (uint32_t)(block.addr >> 32));
		const enum err e = files_pack_read(h->files, block.addr, to, block.len);
		const uint64_t tried = block.addr;
		uint32_t len;
		uint8_t kind;

		if (was_remote && e != ERR_DAMAGED)
			return from_bucket(h, tried, e);
		if (e && files_is_draining(h->files)) /* Its pack cannot be opened any more. */
			return ERR_NOENT;
		if (!e && packs_has(files_packs(h->files), &block))
			return ERR_OK;
		host_lock(h);
		const enum err row =
			mapping_piece(index_kv(h->index), &block.name, &block.addr, &kind, &len);

		host_unlock(h);
		if (row)
			return row;
		if (block.addr == tried)
			return drop_damaged(h, &block, from_bucket(h, tried, e));
	}
}

/*
 * Make the message for *len stored bytes, and set *len to its length.  The bytes are the block with
 * this name, or a bundle if name is NULL.  A block that has been dropped meanwhile gives WIRE_NO,
 * and so does one that the disk or the bucket cannot supply.  ERR_AGAIN: its download has been
 * started.
 */
static enum err framed(struct host *h, uint64_t addr, const struct hash *name, uint8_t **ret,
		       size_t *len)
{
	uint8_t *m = malloc(1 + *len);
	struct wr no = {0};

	if (!m)
		return fail(ERR_NOMEM);
	m[0] = name ? WIRE_DATA : WIRE_BUNDLE;
	const enum err e =
		name ? outgoing_read_block(h, (struct pack_piece){addr, (uint32_t)*len, *name},
					   m + 1)
		     : files_journal_read(h->files, addr, m + 1, *len);

	if (!e) {
		*ret = m;
		++*len;
		return ERR_OK;
	}
	free(m);
	if (!name || e != ERR_NOENT)
		return e;
	wire_encode(&no,
		    &(struct wire_message){.type = WIRE_NO, .names = {.count = 1, .at = name->b}});
	*ret = wr_take(&no, len);
	return *ret ? ERR_OK : fail(ERR_NOMEM);
}

/* Replace a WIRE_DATA by a WIRE_PATCH, if that is possible and pays. */
static void try_patch(struct host *h, struct outgoing *o)
{
	const struct bytes block = {o->message + 1, o->len - 1};
	auto_wr patch = {0};

	if (!hostpatch_make(h, o->peer, &(struct patch_request){o->name, o->bases}, block, &patch))
		return;
	struct event ev = {.kind = EV_PATCH,
			   .peer = o->peer,
			   .patch = {.stage = PATCH_SENT,
				     .bytes = (uint32_t)patch.len,
				     .stored = (uint32_t)block.len}};

	free(o->message);
	o->message = wr_take(&patch, &o->len);
	(void)!h->parts.step(h, &ev); /* It only corrects the rate limit. */
}

/* Return false if the block is being downloaded, and the call must be repeated. */
static bool outgoing_send(struct host *h, struct outgoing *o)
{
	enum err e = ERR_OK;

	if (o->kind == ACT_SEND_PIECE)
		e = link_promise(h->c.link, o->peer, -(int64_t)o->len);
	if (!e && o->kind != ACT_SEND)
		e = framed(h, o->addr, o->kind == ACT_SEND_PIECE ? &o->name : NULL, &o->message,
			   &o->len);
	if (e == ERR_AGAIN && !(e = link_promise(h->c.link, o->peer, (int64_t)o->len)))
		return false;
	if (!e) {
		const bool is_refusal = o->kind == ACT_SEND_PIECE && o->message[0] != WIRE_DATA;

		if (!is_refusal && o->bases.count)
			try_patch(h, o);
		e = link_send(h->c.link, o->peer, o->bulk && !is_refusal ? LINK_BULK : LINK_CONTROL,
			      o->message, o->len);
		o->message = NULL; /* taken, also on error */
	}
	if (e == ERR_DAMAGED) { /* a bundle; a new connection would fail on it too */
		if (!files_is_draining(h->files))
			(void)aside_set_found(h->store, true);
		watchers_signal();
	} else if (e && e != ERR_CLOSED) {
		report(REPORT_WARN, "cannot send to another computer: %s; reconnecting",
		       err_text(e));
		link_close(h->c.link, o->peer, e); /* it comes again and asks for what it lacks */
	}
	return true;
}

static void send_list(struct host *h, struct outgoing *list)
{
	while (list) {
		struct outgoing *next = list->next;

		(void)outgoing_send(h, list); /* these queues have no blocks */
		outgoing_free(list);
		list = next;
	}
}

/* Take all of a queue, if there is something and nobody is at it (I1). */
static struct outgoing *take(struct host *h, struct queue *q)
{
	struct outgoing *list = NULL;

	(void)pthread_mutex_lock(&h->out->mutex);
	if (!q->sending && q->first) {
		list = q->first;
		q->first = NULL;
		q->last = &q->first;
		q->sending = true;
	}
	(void)pthread_mutex_unlock(&h->out->mutex);
	return list;
}

static void done(struct host *h, struct queue *q)
{
	(void)pthread_mutex_lock(&h->out->mutex);
	q->sending = false;
	(void)pthread_cond_broadcast(&h->out->sent);
	(void)pthread_mutex_unlock(&h->out->mutex);
}

static uint64_t end_of(const struct outgoing *list)
{
	uint64_t end = 0;

	for (; list; list = list->next)
		end = MAX(end, list->end);
	return end;
}

static bool has_promise(const struct outgoing *list)
{
	while (list && !list->promise)
		list = list->next;
	return list;
}

/* Make sure that no start finds rows from before a message that relies on the present ones. */
static enum err commit_for(struct host *h, const struct outgoing *list)
{
	while (list && !list->indexed)
		list = list->next;
	const enum err e = list ? index_flush(h->index) : ERR_OK;

	return e == ERR_NOSPC ? index_mark_outdated(h->index) : e;
}

static enum err sync_for(struct host *h, const struct outgoing *list)
{
	enum err e = has_promise(list) ? files_pack_sync(h->files) : ERR_OK;

	if (!e && has_promise(list))
		e = hosthealth_check_present(h);
	if (!e)
		e = commit_for(h, list);
	return e ? e : files_sync(h->files);
}

struct due { /* bundles taken from their queue that wait for a sync */
	struct host *h;
	struct outgoing *list;
};

/* Put a list that is not empty back at the front of its queue. */
static void put_back(struct host *h, struct queue *q, struct outgoing *list)
{
	struct outgoing *tail = list;

	while (tail->next)
		tail = tail->next;
	(void)pthread_mutex_lock(&h->out->mutex);
	tail->next = q->first;
	if (!q->first)
		q->last = &tail->next;
	q->first = list;
	(void)pthread_mutex_unlock(&h->out->mutex);
}

/* Return true if the store has lost its name, but its open files are durable for the list. */
static bool can_drain(struct host *h, const struct outgoing *list)
{
	if (files_sync(h->files) != ERR_IO)
		return false;
	return files_is_synced(h->files, end_of(list)) && files_is_draining(h->files);
}

/* Drop the acknowledgements, receipts and reports of a list.  They all say what this device has
 * stored, and members would also take a new signature for the end of its stop. */
static struct outgoing *only_bundles(struct outgoing *list)
{
	for (struct outgoing **link = &list, *o; (o = *link);) {
		if (o->kind == ACT_SEND_BUNDLE) {
			link = &o->next;
			continue;
		}
		*link = o->next;
		outgoing_free(o);
	}
	return list;
}

/* Sync and send a list that was taken.  Return false if it must wait for disk space. */
static bool send_durably(struct host *h, struct outgoing *list)
{
	const enum err e = sync_for(h, list);

	if (!e) {
		send_list(h, list);
	} else if (e == ERR_NOSPC) {
		put_back(h, &h->out->bundles, list);
	} else if (can_drain(h, list)) {
		send_list(h, only_bundles(list));
	} else { /* the store is broken and has said so: nothing is published any more */
		free_list(list);
	}
	done(h, &h->out->bundles);
	return e != ERR_NOSPC;
}

static void bundles_job(void *arg)
{
	const struct due d = *(struct due *)arg;

	free(arg);
	if (send_durably(d.h, d.list))
		outgoing_flush(d.h);
}

static void bundles_flush(struct host *h)
{
	struct outgoing *list;

	while ((list = take(h, &h->out->bundles))) {
		struct due *d = NULL;

		if (has_promise(list) || !files_is_synced(h->files, end_of(list)))
			d = malloc(sizeof(*d));
		if (d) {
			*d = (struct due){h, list};
			if (pool_submit(h->pool, bundles_job, d) == ERR_OK)
				return;
			free(d);
		}
		if (!send_durably(h, list)) /* without memory for a job: here and now */
			return;
	}
}

/* Only the thread that is sending from the urgent queue uses the stalled one. */
static bool is_behind_stalled(const struct host *h, const struct outgoing *o)
{
	for (const struct outgoing *s = h->out->stalled.first; s && !o->bulk; s = s->next)
		if (s->peer == o->peer && !s->bulk)
			return true;
	return false;
}

static void send_or_stall(struct host *h, struct outgoing *list)
{
	for (struct outgoing *o = list, *next; o; o = next) {
		next = o->next;
		if (!is_behind_stalled(h, o) && outgoing_send(h, o)) {
			outgoing_free(o);
			continue;
		}
		o->next = NULL;
		*h->out->stalled.last = o;
		h->out->stalled.last = &o->next;
	}
}

static struct outgoing *take_urgent(struct host *h)
{
	struct queue *q = &h->out->urgent;

	(void)pthread_mutex_lock(&h->out->mutex);
	if (!q->sending && h->out->has_downloaded && h->out->stalled.first) {
		*h->out->stalled.last = q->first;
		q->last = q->first ? q->last : h->out->stalled.last;
		q->first = h->out->stalled.first;
		h->out->stalled = (struct queue){.last = &h->out->stalled.first};
	}
	h->out->has_downloaded &= q->sending;
	(void)pthread_mutex_unlock(&h->out->mutex);
	return take(h, q);
}

static void urgent_job(void *arg)
{
	struct host *h = arg;
	struct outgoing *list;

	while ((list = take_urgent(h))) {
		send_or_stall(h, list);
		done(h, &h->out->urgent);
	}
}

static void urgent_flush(struct host *h)
{
	(void)pthread_mutex_lock(&h->out->mutex);
	const bool due =
		(h->out->urgent.first || h->out->has_downloaded) && !h->out->urgent.sending;

	(void)pthread_mutex_unlock(&h->out->mutex);
	if (due && (!h->pool || pool_submit_first(h->pool, urgent_job, h)))
		urgent_job(h);
}

void outgoing_flush(struct host *h)
{
	struct outgoing *list;

	while ((list = take(h, &h->out->messages))) {
		send_list(h, list);
		done(h, &h->out->messages);
	}
	urgent_flush(h);
	bundles_flush(h);
}

void outgoing_finish(struct host *h, uint64_t deadline_usec)
{
	const struct timespec until = clock_at(deadline_usec);

	/* One sync may be under way, and the messages that came after it need a second. */
	for (int round = 0; round < 2; round++) {
		outgoing_flush(h);
		(void)pthread_mutex_lock(&h->out->mutex);
		while (h->out->bundles.sending &&
		       pthread_cond_timedwait(&h->out->sent, &h->out->mutex, &until) == 0)
			continue;
		(void)pthread_mutex_unlock(&h->out->mutex);
	}
}

struct outgoing_queues *outgoing_queues_new(void)
{
	struct outgoing_queues *out = calloc(1, sizeof(*out));

	if (!out)
		return NULL;
	(void)pthread_mutex_init(&out->mutex, NULL);
	clock_cond_init(&out->sent);
	out->messages.last = &out->messages.first;
	out->bundles.last = &out->bundles.first;
	out->urgent.last = &out->urgent.first;
	out->stalled.last = &out->stalled.first;
	return out;
}

void outgoing_queues_free(struct outgoing_queues *out)
{
	if (!out)
		return;
	free_list(out->messages.first);
	free_list(out->bundles.first);
	free_list(out->urgent.first);
	free_list(out->stalled.first);
	(void)pthread_cond_destroy(&out->sent);
	(void)pthread_mutex_destroy(&out->mutex);
	free(out);
}

/* ---- pieces ---- */

struct piece_job {
	struct host *h;
	struct outgoing *piece;
};

static void piece_send(void *arg)
{
	struct piece_job *j = arg;
	struct host *h = j->h;
	struct outgoing *o = j->piece;

	free(j);
	if (outgoing_send(h, o)) {
		outgoing_free(o);
		return;
	}
	append(h, &h->out->urgent, o);
	urgent_flush(h);
}

void outgoing_send_block(struct host *h, struct action *a)
{
	struct piece_job *j = malloc(sizeof(*j));
	struct outgoing *o = outgoing_of(a);

	/* Or one who asks faster than the disk reads would fill the memory with jobs. */
	if (j && o && h->c.link && !link_promise(h->c.link, a->stored.peer, a->stored.len)) {
		o->bulk = true;
		*j = (struct piece_job){h, o};
		if (!pool_submit(h->pool, piece_send, j))
			return;
		(void)!link_promise(h->c.link, a->stored.peer, -(int64_t)a->stored.len);
	}
	free(o);
	free(j);
}

void outgoing_downloaded(struct host *h)
{
	(void)pthread_mutex_lock(&h->out->mutex);
	h->out->has_downloaded = true;
	(void)pthread_mutex_unlock(&h->out->mutex);
	urgent_flush(h);
}
