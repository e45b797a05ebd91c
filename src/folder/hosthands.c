// SPDX-License-Identifier: MIT
/*
 * hosthands.c - carry out the actions of a step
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
#include "folder/host_impl.h"
#include "os/rand.h"
#include "replica/transfer/mapping.h"
#include <stdlib.h>

/* ---- the queues to the link ---- */

static void outgoing_free(struct outgoing *o)
{
	free(o->message);
	free(o);
}

static struct outgoing *outgoing_of(struct action *a)
{
	struct outgoing *o = calloc(1, sizeof(*o));

	if (!o) {
		report(REPORT_ERROR, "cannot send a message to another device: out of memory");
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
		o->len = a->stored.len;
		o->end = o->addr + o->len;
	}
	return o;
}

/*
 * Layout of what was missed: length u32, whether a front was left u8; then each: kind u8, inode,
 * and of a change the name's length u8 and name, of new data the file u64.  A change of it is a new
 * HANDOVER_FORMAT (daemon/handover.h).
 */
static void miss(struct host *h, const struct action *a)
{
	const bool change = a->kind == ACT_NOTIFY;
	const struct inode_id inode = change ? a->notify.inode : a->file.inode;

	if (change && a->notify.commits_writes)
		return; /* nothing looks different, and the layout could not say so */
	(void)pthread_mutex_lock(&h->small);
	wr_u8(&h->missed, change ? (uint8_t)a->notify.kind : 0);
	wr_u64(&h->missed, inode.inc);
	wr_u64(&h->missed, inode.op);
	if (change) {
		wr_u8(&h->missed, a->notify.name_len);
		wr_raw(&h->missed, a->notify.name, a->notify.name_len);
	} else {
		wr_u64(&h->missed, a->file.file);
	}
	(void)pthread_mutex_unlock(&h->small);
}

/* Under front_lock, or the node's. */
static void tell_front(struct host *h, const struct action *a)
{
	const struct host_front *f = &h->front;

	if (h->front_left && a->kind != ACT_READ_AGAIN)
		miss(h, a);
	if (!h->have_front)
		return;
	if (a->kind == ACT_READ_AGAIN)
		f->read_again(f->arg, a->read.tag, a->read.err);
	else if (a->kind == ACT_NOTIFY)
		f->notify(f->arg, &a->notify);
	else
		f->stale(f->arg, a->file.inode, a->file.file);
}

/* NULL: it is in none.  One who asks faster than the disk reads must not fill the memory. */
static struct queue *queue_of(struct host *h, const struct action *a)
{
	if (!h->c.link)
		return NULL;
	if (a->kind == ACT_SEND_PIECE)
		return a->stored.urgent && !link_promise(h->c.link, a->stored.peer, a->stored.len)
			       ? &h->urgent
			       : NULL;
	if (a->kind != ACT_SEND)
		return a->kind == ACT_SEND_BUNDLE ? &h->bundles : NULL;
	return a->send.durable ? &h->bundles : a->send.urgent ? &h->urgent : &h->messages;
}

void hosthands_queue(struct host *h, struct actions *a)
{
	for (uint32_t i = 0; i < a->count; i++) {
		struct action *act = &a->at[i];

		if (act->kind == ACT_NOTIFY && h->front.changed)
			h->front.changed(h->front.arg, &act->notify);
		if (act->kind == ACT_NOTIFY)
			tell_front(h, act);
		struct queue *q = queue_of(h, act);
		struct outgoing *o = q ? outgoing_of(act) : NULL;

		if (!o)
			continue;
		if (act->kind == ACT_SEND && q == &h->bundles)
			o->end = files_journal_end(h->files);
		(void)pthread_mutex_lock(&h->out_mutex);
		*q->last = o;
		q->last = &o->next;
		(void)pthread_mutex_unlock(&h->out_mutex);
	}
}

/* Turn the result of reading a block of a remote pack into that of hosthands_read_block(). */
static enum err from_bucket(struct host *h, uint64_t addr, enum err e)
{
	if (!e || !offload_is_remote(packs_offload(files_packs(h->files)), (uint32_t)(addr >> 32)))
		return e;
	return e == ERR_AGAIN && !downloads_request(h->downloads, addr, 0) ? ERR_AGAIN : ERR_NOENT;
}

enum err hosthands_read_block(struct host *h, struct pack_piece block, uint8_t *to)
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
		if (!e && packs_has(files_packs(h->files), &block))
			return ERR_OK;
		host_lock(h);
		const enum err row =
			mapping_piece(index_kv(h->index), &block.name, &block.addr, &kind, &len);

		host_unlock(h);
		if (row || block.addr == tried)
			return row ? row : from_bucket(h, tried, e);
	}
}

/*
 * Make the message for *len stored bytes, and set *len to its length.  The bytes are the block with
 * this name, or a bundle if name is NULL.  A block that has been dropped meanwhile gives WIRE_NO,
 * and so does one that the bucket cannot supply.  ERR_AGAIN: its download has been started.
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
		name ? hosthands_read_block(h, (struct pack_piece){addr, (uint32_t)*len, *name},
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

		e = link_send(h->c.link, o->peer, o->bulk && !is_refusal ? LINK_BULK : LINK_CONTROL,
			      o->message, o->len);
		o->message = NULL; /* taken, also on error */
	}
	if (e && e != ERR_CLOSED) {
		report(REPORT_WARN, "cannot send to another device: %s; reconnecting", err_text(e));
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

	(void)pthread_mutex_lock(&h->out_mutex);
	if (!q->sending && q->first) {
		list = q->first;
		q->first = NULL;
		q->last = &q->first;
		q->sending = true;
	}
	(void)pthread_mutex_unlock(&h->out_mutex);
	return list;
}

static void done(struct host *h, struct queue *q)
{
	(void)pthread_mutex_lock(&h->out_mutex);
	q->sending = false;
	(void)pthread_mutex_unlock(&h->out_mutex);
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
	(void)pthread_mutex_lock(&h->out_mutex);
	tail->next = q->first;
	if (!q->first)
		q->last = &tail->next;
	q->first = list;
	(void)pthread_mutex_unlock(&h->out_mutex);
}

/* Sync and send a list that was taken.  Return false if it must wait for disk space. */
static bool send_durably(struct host *h, struct outgoing *list)
{
	const enum err e = sync_for(h, list);

	if (!e) {
		send_list(h, list);
	} else if (e == ERR_NOSPC) {
		put_back(h, &h->bundles, list);
	} else { /* the store is broken and has said so: nothing is published any more */
		while (list) {
			struct outgoing *next = list->next;

			outgoing_free(list);
			list = next;
		}
	}
	done(h, &h->bundles);
	return e != ERR_NOSPC;
}

static void bundles_job(void *arg)
{
	const struct due d = *(struct due *)arg;

	free(arg);
	if (send_durably(d.h, d.list))
		hosthands_flush(d.h);
}

static void bundles_flush(struct host *h)
{
	struct outgoing *list;

	while ((list = take(h, &h->bundles))) {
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
	for (const struct outgoing *s = h->stalled.first; s && !o->bulk; s = s->next)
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
		*h->stalled.last = o;
		h->stalled.last = &o->next;
	}
}

static struct outgoing *take_urgent(struct host *h)
{
	struct queue *q = &h->urgent;

	(void)pthread_mutex_lock(&h->out_mutex);
	if (!q->sending && h->has_downloaded && h->stalled.first) {
		*h->stalled.last = q->first;
		q->last = q->first ? q->last : h->stalled.last;
		q->first = h->stalled.first;
		h->stalled = (struct queue){.last = &h->stalled.first};
	}
	h->has_downloaded &= q->sending;
	(void)pthread_mutex_unlock(&h->out_mutex);
	return take(h, q);
}

static void urgent_job(void *arg)
{
	struct host *h = arg;
	struct outgoing *list;

	while ((list = take_urgent(h))) {
		send_or_stall(h, list);
		done(h, &h->urgent);
	}
}

static void urgent_flush(struct host *h)
{
	(void)pthread_mutex_lock(&h->out_mutex);
	const bool due = (h->urgent.first || h->has_downloaded) && !h->urgent.sending;

	(void)pthread_mutex_unlock(&h->out_mutex);
	if (due && (!h->pool || pool_submit_first(h->pool, urgent_job, h)))
		urgent_job(h);
}

void hosthands_flush(struct host *h)
{
	struct outgoing *list;

	while ((list = take(h, &h->messages))) {
		send_list(h, list);
		done(h, &h->messages);
	}
	urgent_flush(h);
	bundles_flush(h);
}

static void queue_fini(struct queue *q)
{
	while (q->first) {
		struct outgoing *o = q->first;

		q->first = o->next;
		outgoing_free(o);
	}
}

void hosthands_fini(struct host *h)
{
	queue_fini(&h->messages);
	queue_fini(&h->bundles);
	queue_fini(&h->urgent);
	queue_fini(&h->stalled);
	while (h->kept) {
		struct kept *k = h->kept;

		h->kept = k->next;
		free(k);
	}
	wr_fini(&h->missed);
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
	(void)pthread_mutex_lock(&h->out_mutex);
	*h->urgent.last = o;
	h->urgent.last = &o->next;
	(void)pthread_mutex_unlock(&h->out_mutex);
	urgent_flush(h);
}

static void piece_queue(struct host *h, struct action *a)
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

/* ---- bundles ---- */

void hosthands_bundle(struct host *h, struct action *a, struct event *ret)
{
	struct bundle_head *head = &a->bundle.head;
	struct seal_keys keys;
	struct wr sealed = {0}, whole = {0};
	uint8_t nonce[32]; /* SEAL_NONCE of them are used */
	enum err e = host_keys(h, head->epoch, &keys);

	memset(ret, 0, sizeof(*ret));
	ret->kind = EV_BUNDLE_SEALED;
	ret->bundle_sealed.seq = head->seq;
	if (!e) {
		rand_seed(nonce);
		e = pool_seal(&sealed, &keys, &h->folder, SEAL_BUNDLE,
			      (struct bytes){a->bundle.body, a->bundle.len}, nonce);
	}
	if (!e) {
		head->body = wr_view(&sealed);
		bundle_encode(&whole, head);
		bundle_sign(&whole, 0, h->c.device);
		e = whole.bad ? fail(ERR_NOMEM) : ERR_OK;
	}
	ret->bundle_sealed.err = e;
	if (!e)
		ret->bundle_sealed.take_raw = wr_take(&whole, &ret->bundle_sealed.len);
	wr_fini(&sealed);
	wr_fini(&whole);
}

/* ---- the rest ---- */

/* For the loop's thread: host_tick() tells the link. */
static void keep(struct host *h, const struct action *a)
{
	struct kept *k = calloc(1, sizeof(*k));

	if (!k)
		return;
	k->device = a->keep.device;
	memcpy(k->addr, a->keep.addr, sizeof(k->addr));
	(void)pthread_mutex_lock(&h->small);
	struct kept **last = &h->kept;

	while (*last)
		last = &(*last)->next;
	*last = k;
	(void)pthread_mutex_unlock(&h->small);
	host_lock(h);
	host_schedule_tick(h, 0);
	host_unlock(h);
}

static void to_front(struct host *h, const struct action *a)
{
	(void)pthread_rwlock_rdlock(&h->front_lock);
	tell_front(h, a);
	(void)pthread_rwlock_unlock(&h->front_lock);
}

void hosthands_downloaded(void *host, const uint64_t *tags, size_t count, enum err e)
{
	struct host *h = host;

	if (h->looking)
		return;
	for (size_t k = 0; k < count; k++)
		to_front(h, &(struct action){.kind = ACT_READ_AGAIN, .read = {tags[k], e}});
	eventcount_signal(&h->changes);
	(void)pthread_mutex_lock(&h->out_mutex);
	h->has_downloaded = true;
	(void)pthread_mutex_unlock(&h->out_mutex);
	urgent_flush(h);
	host_lock(h);
	hostgit_stepped(h, &(struct event){.kind = EV_PIECE});
	host_unlock(h);
}

static void front_notified(struct host *h)
{
	(void)pthread_rwlock_rdlock(&h->front_lock);
	if (h->have_front)
		h->front.notified(h->front.arg);
	(void)pthread_rwlock_unlock(&h->front_lock);
}

void hosthands_put_missed(struct host *h, struct wr *to)
{
	wr_u32(to, (uint32_t)h->missed.len);
	wr_u8(to, h->front_left);
	wr_bytes(to, wr_view(&h->missed));
	if (h->missed.bad)
		to->bad = true;
}

enum err hosthands_take_missed(struct host *h, struct rd *r)
{
	const uint32_t len = rd_u32(r);

	h->front_left = rd_u8(r);
	wr_bytes(&h->missed, rd_bytes(r, len));
	return r->bad ? fail(ERR_DAMAGED) : h->missed.bad ? fail(ERR_NOMEM) : ERR_OK;
}

void hosthands_tell_missed(struct host *h)
{
	(void)pthread_mutex_lock(&h->small);
	struct wr w = h->missed;

	if (!h->front_left)
		h->missed = (struct wr){0};
	(void)pthread_mutex_unlock(&h->small);
	if (h->front_left)
		return;
	if (!w.len) {
		wr_fini(&w);
		return;
	}
	struct rd r = rd_of(wr_view(&w));

	while (rd_left(&r)) {
		const uint8_t kind = rd_u8(&r);
		struct inode_id inode = {rd_u64(&r), 0};

		inode.op = rd_u64(&r);
		struct action a = {.kind = kind ? ACT_NOTIFY : ACT_NEW_DATA};

		if (kind) {
			a.notify.kind = (enum change_kind)kind;
			a.notify.inode = inode;
			a.notify.name_len = rd_u8(&r);
			memcpy(a.notify.name, rd_span(&r, a.notify.name_len), a.notify.name_len);
		} else {
			a.file.inode = inode;
			a.file.file = rd_u64(&r);
		}
		to_front(h, &a);
	}
	wr_fini(&w);
	front_notified(h);
}

static void joined(struct host *h, enum err e, const char *text)
{
	(void)pthread_mutex_lock(&h->lock);
	if (h->joining && h->c.on_joined)
		h->c.on_joined(h->c.on_joined_arg, e, text);
	h->joining = false;
	(void)pthread_mutex_unlock(&h->lock);
}

static void log_report(struct host *h, const struct action *a)
{
	char text[LOCAL_TEXT_MAX + sizeof(": ") + sizeof(a->report.text)];

	(void)snprintf(text, sizeof(text), "%s%s%s", h->c.name ? h->c.name : "",
		       h->c.name ? ": " : "", a->report.text);
	if (a->report.is_alert)
		report_alert("%s", text);
	else if (!hostcare_report_older(h, a->report.unreadable, text))
		report(a->report.warn ? REPORT_WARN : REPORT_INFO, "%s", text);
}

static void carry_one(struct host *h, struct action *a)
{
	switch (a->kind) {
	case ACT_SEAL: {
		enum err e = sealer_submit(h->sealer, a->seal.work);

		if (e && e != ERR_CLOSED)
			report(REPORT_ERROR, "cannot store a new version of a file: %s",
			       err_text(e));
		break;
	}
	case ACT_SEND_PIECE:
		if (!a->stored.urgent)
			piece_queue(h, a);
		break;
	case ACT_READ_AGAIN:
	case ACT_NEW_DATA:
		to_front(h, a);
		break;
	case ACT_DROP:
		if (h->c.link)
			link_close(h->c.link, a->drop.peer, a->drop.why);
		break;
	case ACT_KEEP:
		keep(h, a);
		break;
	case ACT_JOINED:
		joined(h, ERR_OK, "joined");
		break;
	case ACT_REFUSED:
		joined(h, a->refused.code == REFUSE_VERSION ? ERR_VERSION : ERR_REFUSED,
		       a->refused.text);
		break;
	case ACT_REPORT:
		log_report(h, a);
		break;
	case ACT_NOTIFY: /* hosthands_queue() */
	case ACT_FREE: /* hostcare_stepped() */
	case ACT_SEND:
	case ACT_SEND_BUNDLE:
	case ACT_BUNDLE: /* host_end() */
		break;
	}
}

void hosthands_carry(struct host *h, struct actions *a)
{
	bool told = false;

	hosthands_flush(h);
	for (uint32_t i = 0; i < a->count; i++) {
		carry_one(h, &a->at[i]);
		told = told || a->at[i].kind == ACT_NOTIFY;
	}
	if (told)
		front_notified(h);
}
