// SPDX-License-Identifier: MIT
/*
 * helper_check.c - a writer checks the blocks of a helper that is a keeper, and signs its promise
 *
 * A helper cannot read manifests, so it cannot tell whether it has a whole file.  The writer walks
 * the manifests of all files once, and then those of the files that records touch.  It fetches the
 * manifest nodes that it lacks, but no chunks, and asks the helper about each node and chunk.
 *
 *	to do --> backlog --> in hand --> in a request --> confirmed
 *	  ^                                    '---------> missing, and excluded from the promise
 *	  '----------------------- after a delay ---------------'
 *
 * The helper fetches the blocks of the latest request first, and answers when it has them.  Each
 * request is from one lane of the backlog.  A request that takes long is replaced by a shorter one,
 * so that the other lanes get their turns and files are confirmed soon after they arrive.
 *
 * A file that the helper's promise already covers is skipped, so each writer builds on the work of
 * the others.  The cost of a change is then independent of the size of the folder.
 *
 * I1  After the first walk, every file is in one of these states.
 * I2  A new base is signed only while all files are confirmed or missing, and an interim part only
 *     while the backlog has all others.  The tree is then exactly that of the applied bundles.  The
 *     promise is sent when the helper holds those bundles.
 * I3  Files are skipped only for a promise that the helper has named in this generation.  An
 *     acknowledgement alone may be from before the helper lost its store.
 * I4  Before it signs, a writer confirms the files that the promise of another writer covers.
 */
#include "replica/retention/helper_check.h"
#include "replica/db/schema.h"
#include "replica/transfer/mapping.h"

#define STEP_LOOKS 1024 /* at files and blocks */
#define STEP_VIEW_WORK (2 * VIEW_WORK_MS)
#define FILE_LOOKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */
#define REQUEST_BLOCKS_MIN 4 /* so short a request is never replaced */
#define REQUEST_USEC UINT64_C(1000000) /* for a longer one, besides the helper's latency */
#define PAUSE_FACTOR 4 /* times the duration of failed requests, before they are repeated */

struct hand { /* the file that is being walked */
	struct backlog_ticket ticket;
	struct holding_file file;
	size_t version; /* the bytes of file.versions that are done */
	uint64_t off, looks;
	struct hash node; /* the last manifest node that was fetched for it */
};
struct lane {
	struct helper_check *check;
	struct hand hand;
	struct hash names[WIRE_NAMES_MAX]; /* the blocks to ask about */
	struct owner {
		struct backlog_ticket ticket;
		bool is_last; /* block of its file */
	} owners[WIRE_NAMES_MAX];
	uint32_t count;
	uint32_t batch; /* the most blocks in a request */
};
struct request { /* for the first blocks of a lane */
	struct lane *lane; /* NULL: no answer is awaited */
	uint32_t count;
	uint64_t number, sent_usec;
};
struct helper_check {
	struct helper_check_config c;
	struct device_id helper;
	uint64_t session, generation, terms;

	bool is_walking; /* the first walk goes on after `walked` */
	struct inode_id walked;
	struct map *todo, *missing; /* sets of files */
	struct backlog *backlog;
	struct holding_file added; /* a buffer for the file that enters it */
	struct lane lanes[LANES];
	struct lanes turns;
	struct request request;
	uint64_t latency_usec; /* of a short request */
	bool is_comparing; /* I4; it goes on after `compared` */
	struct interim_key compared;
	uint64_t retry_usec, retry_delay_usec; /* for the missing files */

	uint64_t promise, promise_usec; /* the tag that the helper named last, and since when */
	bool is_trusted; /* I3 */
	uint64_t valid; /* the tag of the last promise that has counted here */
	uint64_t signed_tag,
		signed_over; /* of the last signature, and of the helper's promise then */
	bool is_unpublished; /* the helper has not named signed_tag yet */
	uint64_t signed_arrivals; /* backlog_arrivals() at that signature */
	uint64_t interim_usec; /* the earliest time of an interim part; 0: nothing was asked */
	bool has_news; /* the helper has confirmed blocks since the last signature */
	bool is_urgent; /* this device has written, or connected, since then */
	uint64_t patience_usec; /* when it stops waiting for other writers; 0: not set */
	const struct vector *signed_for; /* the bundles of the last signature; owned */
	uint64_t sent_usec; /* when that promise was sent */
	struct ack_promise outgoing; /* it waits for the helper to hold the bundles; owned */
	uint64_t due_usec;
};

struct helper_check *helper_check_new(const struct helper_check_config *config,
				      const struct peer *helper)
{
	struct helper_check *c = calloc(1, sizeof(*c));

	if (!c)
		return NULL;
	c->c = *config;
	c->helper = helper->device;
	c->session = helper->session;
	c->generation = helper->keep.generation;
	c->terms = keepers_helper_terms(config->keepers, &helper->device);
	c->is_walking = c->is_urgent = true;
	c->retry_usec = c->due_usec = UINT64_MAX;
	c->todo = map_new();
	c->missing = map_new();
	c->backlog = backlog_new(true);
	for (struct lane *l = c->lanes; l < c->lanes + LANES; l++) {
		l->check = c;
		l->batch = WIRE_NAMES_MAX;
	}
	if (c->todo && c->missing && c->backlog)
		return c;
	helper_check_free(c);
	return NULL;
}

void helper_check_free(struct helper_check *c)
{
	if (!c)
		return;
	map_free(c->todo);
	map_free(c->missing);
	backlog_free(c->backlog);
	wr_fini(&c->added.versions);
	for (uint32_t k = 0; k < LANES; k++)
		wr_fini(&c->lanes[k].hand.file.versions);
	vector_unref(c->signed_for);
	vector_unref(c->outgoing.through);
	free(c);
}

uint64_t helper_check_session(const struct helper_check *c)
{
	return c->session;
}

bool helper_check_is_valid(const struct helper_check *c, const struct peer *helper)
{
	return c->generation == helper->keep.generation &&
	       c->terms == keepers_helper_terms(c->c.keepers, &c->helper);
}

/* ---- the states of files ---- */

static enum err set_add(struct map *set, struct inode_id file)
{
	uint8_t key[INODE_ID_LEN];

	return map_put(set, ids_key(key, file), (struct bytes){key, 0});
}

static bool set_take(struct map *set, struct inode_id *ret)
{
	uint8_t key[INODE_ID_LEN] = {0};
	struct bytes first, value;

	if (!map_next(set, BYTES_OF(key), false, &first, &value))
		return false;
	struct rd r = rd_of(first);

	*ret = ids_rd_key_inode(&r);
	return map_del(set, ids_key(key, *ret));
}

enum err helper_check_touched(struct helper_check *c, struct inode_id file, bool is_own)
{
	uint8_t key[INODE_ID_LEN];

	c->is_urgent |= is_own;
	(void)map_del(c->missing, ids_key(key, file));
	return set_add(c->todo, file);
}

void helper_check_retry(struct helper_check *c)
{
	c->retry_delay_usec = 0;
	if (map_count(c->missing))
		c->retry_usec = 0;
}

static enum err note_confirmed(struct helper_check *c, const struct step *s,
			       const struct backlog_ticket *ticket)
{
	const enum err e = backlog_end(c->backlog, ticket, BACKLOG_ARRIVED, s->now);

	return e == ERR_STALE ? ERR_OK : e;
}

static enum err note_missing(struct helper_check *c, const struct step *s,
			     const struct backlog_ticket *ticket)
{
	const enum err e = backlog_end(c->backlog, ticket, BACKLOG_FAILED, s->now);

	if (e)
		return e == ERR_STALE ? ERR_OK : e;
	if (c->retry_usec == UINT64_MAX) {
		c->retry_delay_usec =
			MIN(MAX(2 * c->retry_delay_usec, (uint64_t)DUTY_RETRY_MIN_USEC),
			    (uint64_t)DUTY_RETRY_MAX_USEC);
		c->retry_usec = s->now + c->retry_delay_usec;
	}
	return set_add(c->missing, ticket->file);
}

static bool has_file(const struct hand *h)
{
	return h->version < h->file.versions.len;
}

static bool has_files_to_add(const struct helper_check *c)
{
	return c->is_walking || map_count(c->todo);
}

static bool has_files_left(const struct helper_check *c)
{
	for (uint32_t k = 0; k < LANES; k++)
		if (c->lanes[k].count || has_file(&c->lanes[k].hand))
			return true;
	return has_files_to_add(c) || backlog_has_queued(c->backlog) || c->is_comparing;
}

/* Return when a lane can list more blocks. */
static uint64_t lane_deadline(const struct helper_check *c, uint32_t k)
{
	const struct lane *l = &c->lanes[k];

	if (l->count == WIRE_NAMES_MAX)
		return UINT64_MAX;
	if (has_file(&l->hand))
		return fetch_is_wanted(c->c.fetch, &l->hand.node) ? UINT64_MAX : 0;
	return l->count < backlog_window(k) ? backlog_ready_usec(c->backlog, k) : UINT64_MAX;
}

/* Return the first lane that can do so now, or LANES. */
static uint32_t ready_lane(const struct helper_check *c, uint64_t now)
{
	uint32_t k = 0;

	while (k < LANES && lane_deadline(c, k) > now)
		k++;
	return k;
}

/* ---- walking ---- */

static struct kv *nodes_index(const struct helper_check *c)
{
	return streambuf_index(fetch_stream(c->c.fetch));
}

/* Fetch a manifest node unless it can be read.  Returns ERR_AGAIN while it is being fetched, and
 * ERR_UNREACHABLE if that has failed. */
static enum err require_node(struct helper_check *c, struct hand *h, const struct missing *node)
{
	const struct missing alone = {
		.name = node->name, .kind = SEAL_NODE, .stored = node->stored};
	struct step_key key;
	struct bytes plain;

	step_key_init(&key, TABLE_NODE);
	step_key_raw(&key, node->name.b, HASH_LEN);
	enum err e = kv_get(nodes_index(c), step_key_view(&key), &plain);

	if (e != ERR_NOENT)
		return e;
	if (memcmp(&h->node, &node->name, HASH_LEN) == 0)
		return ERR_UNREACHABLE;
	h->node = node->name;
	e = fetch_want(c->c.fetch, &alone, FETCH_AHEAD, (struct waiter){.kind = WAITER_AHEAD});
	return e == ERR_FULL ? ERR_UNREACHABLE : e ? e : ERR_AGAIN;
}

static enum err on_block(void *lane, const struct missing *block)
{
	struct lane *l = lane;

	if (l->count == WIRE_NAMES_MAX)
		return ERR_AGAIN;
	const enum err e =
		block->kind == SEAL_NODE ? require_node(l->check, &l->hand, block) : ERR_OK;

	if (e)
		return e;
	l->names[l->count] = block->name;
	l->owners[l->count++] = (struct owner){.ticket = l->hand.ticket};
	return ERR_OK;
}

/* Let the answer about its last block confirm the file that was in hand. */
static enum err end_file(struct helper_check *c, struct lane *l, const struct step *s)
{
	if (!l->count || l->owners[l->count - 1].ticket.serial != l->hand.ticket.serial)
		return note_confirmed(c, s, &l->hand.ticket); /* no answer is outstanding */
	l->owners[l->count - 1].is_last = true;
	return ERR_OK;
}

static enum err walk_version(struct helper_check *c, struct lane *l, const struct step *s,
			     uint32_t *looks)
{
	struct hand *h = &l->hand;
	struct rd rest = {.at = h->file.versions.at + h->version,
			  .end = h->file.versions.at + h->file.versions.len};
	const struct bytes version = rd_bytes(&rest, rd_u32(&rest));
	struct mapping_walk walk = {.show = on_block, .arg = l, .off = h->off, .looks = *looks};
	struct manifest root;
	enum err e = manifest_decode(version, &root);

	if (!e)
		e = mapping_walk(nodes_index(c), &root, &walk);
	h->looks += *looks - walk.looks + 1;
	h->off = walk.off;
	*looks = walk.looks;
	if (e == ERR_UNREACHABLE || e == ERR_DAMAGED || walk.blind || h->looks > FILE_LOOKS_MAX) {
		h->version = h->file.versions.len;
		return note_missing(c, s, &h->ticket);
	}
	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (walk.off >= root.size) {
		h->version += sizeof(uint32_t) + version.len;
		h->off = 0;
	}
	return has_file(h) ? ERR_OK : end_file(c, l, s);
}

/* Read the versions of a file.  Anything else has none. */
static enum err read_versions(struct helper_check *c, struct inode_id id, struct holding_file *ret)
{
	const enum err e = holding_file(c->c.view, id, ret);

	ret->id = id;
	if (e)
		wr_reset(&ret->versions);
	return e == ERR_NOENT || e == ERR_ISDIR ? ERR_OK : e;
}

static enum backlog_cover cover_of(struct helper_check *c, struct inode_id file)
{
	if (!c->is_trusted) /* I3 */
		return BACKLOG_UNCOVERED;
	return keepers_helper_covers(c->c.keepers, &c->helper, file);
}

static enum err add_file(struct helper_check *c, const struct step *s, struct inode_id file)
{
	uint8_t key[INODE_ID_LEN];
	const enum err e = read_versions(c, file, &c->added);

	if (e)
		return e;
	(void)map_del(c->missing, ids_key(key, file));
	return backlog_add(c->backlog, &c->added,
			   c->added.versions.len ? cover_of(c, file) : BACKLOG_UNCOVERED, s->now);
}

static enum err add_next_file(struct helper_check *c, const struct step *s)
{
	struct inode_id file;

	if (set_take(c->todo, &file))
		return add_file(c, s, file);
	const enum err e = holding_next(c->c.view, &c->walked);

	if (e != ERR_NOENT)
		return e ? e : add_file(c, s, c->walked);
	c->is_walking = false;
	return ERR_OK;
}

static enum err take_file(struct helper_check *c, uint32_t lane, const struct step *s)
{
	struct hand *h = &c->lanes[lane].hand;
	struct backlog_ticket ticket;
	enum err e = backlog_take(c->backlog, lane, &ticket);

	if (e)
		return e;
	if (cover_of(c, ticket.file))
		return add_file(c, s, ticket.file);
	*h = (struct hand){.ticket = ticket, .file = h->file};
	e = read_versions(c, ticket.file, &h->file);
	if (!e && !has_file(h))
		backlog_remove(c->backlog, ticket.file);
	return e;
}

/* I4 */
static enum err compare_next_file(struct helper_check *c, const struct step *s)
{
	struct inode_id file;

	c->is_comparing = backlog_next_pending(c->backlog, &c->compared, &file);
	return c->is_comparing && cover_of(c, file) ? add_file(c, s, file) : ERR_OK;
}

/* Do the most urgent bit of work.  Set *looks to 0 if there is none. */
static enum err advance(struct helper_check *c, const struct step *s, uint32_t *looks)
{
	if (has_files_to_add(c))
		return add_next_file(c, s);
	const uint32_t k = ready_lane(c, s->now);

	if (k < LANES && has_file(&c->lanes[k].hand))
		return walk_version(c, &c->lanes[k], s, looks);
	if (k < LANES)
		return take_file(c, k, s);
	if (c->is_comparing)
		return compare_next_file(c, s);
	*looks = 0;
	return ERR_OK;
}

/* ---- requests ---- */

static uint64_t request_limit_usec(const struct helper_check *c)
{
	return REQUEST_USEC + 2 * c->latency_usec;
}

/* Return when the next request is due. */
static uint64_t request_deadline(const struct helper_check *c)
{
	const struct request *r = &c->request;

	if (r->lane)
		return r->count > REQUEST_BLOCKS_MIN ? r->sent_usec + request_limit_usec(c)
						     : UINT64_MAX;
	for (uint32_t k = 0; k < LANES; k++)
		if (c->lanes[k].count)
			return 0;
	return UINT64_MAX;
}

static enum err send_request(struct helper_check *c, struct step *s)
{
	struct request *r = &c->request;
	uint32_t k = lanes_begin(&c->turns);

	assert(request_deadline(c) <= s->now);
	if (r->lane)
		r->lane->batch = MAX(r->count / 4, (uint32_t)REQUEST_BLOCKS_MIN);
	while (!c->lanes[k].count)
		k = (k + 1) % LANES;
	lanes_charge(&c->turns, k, 1);
	*r = (struct request){.lane = &c->lanes[k],
			      .count = MIN(c->lanes[k].count, c->lanes[k].batch),
			      .number = rng_u64(s->rng) |
					1, /* an earlier one may still be answered */
			      .sent_usec = s->now};
	const struct wire_message m = {
		.type = WIRE_KEEP_CHECK,
		.keep = {.generation = c->generation,
			 .number = r->number,
			 .names = {(const uint8_t *)r->lane->names, (size_t)r->count * HASH_LEN}}};

	if (!c->interim_usec)
		c->interim_usec = s->now + BACKLOG_INTERIM_USEC;
	return step_send(s, c->session, &m);
}

static void end_request(struct helper_check *c, uint64_t now)
{
	struct request *r = &c->request;
	struct lane *l = r->lane;
	const uint64_t took = now - r->sent_usec;

	if (r->count <= REQUEST_BLOCKS_MIN || took < c->latency_usec)
		c->latency_usec = took;
	if (took < request_limit_usec(c) / 2)
		l->batch = MIN(2 * l->batch, (uint32_t)WIRE_NAMES_MAX);
	l->count -= r->count;
	memmove(l->names, l->names + r->count, l->count * sizeof(l->names[0]));
	memmove(l->owners, l->owners + r->count, l->count * sizeof(l->owners[0]));
	r->lane = NULL;
}

/* Lengthen the delay before a retry after a request has failed.  Otherwise an attempt
 * that takes longer than the delay would be repeated without a pause. */
static void postpone_retry(struct helper_check *c, uint64_t now)
{
	const uint64_t took = now - c->request.sent_usec;

	if (c->retry_usec == UINT64_MAX) /* No file waits for one. */
		return;
	if (!c->retry_delay_usec) /* helper_check_retry() has announced a new source. */
		return;
	c->retry_delay_usec =
		MIN(c->retry_delay_usec + PAUSE_FACTOR * took, (uint64_t)DUTY_RETRY_MAX_USEC);
	c->retry_usec = now + c->retry_delay_usec;
}

enum err helper_check_on_state(struct helper_check *c, const struct step *s,
			       const struct wire_keep *state)
{
	const struct request *r = &c->request;
	bool has_failed = false;

	if (!r->lane || state->number != r->number || state->generation != c->generation)
		return ERR_OK;
	for (uint32_t k = 0; k < r->count; k++) {
		const struct owner *owner = &r->lane->owners[k];
		const bool is_missing = state->missing.at[k / 8] >> k % 8 & 1;
		enum err e = ERR_OK;

		if (is_missing)
			e = note_missing(c, s, &owner->ticket); /* this voids the ticket */
		else if (owner->is_last)
			e = note_confirmed(c, s, &owner->ticket);
		if (e)
			return e;
		c->has_news |= !is_missing;
		has_failed |= is_missing;
	}
	if (has_failed)
		postpone_retry(c, s->now);
	end_request(c, s->now);
	return ERR_OK;
}

static enum err retry_missing(struct helper_check *c)
{
	struct inode_id file;

	for (uint32_t k = 0; k < STEP_LOOKS; k++) {
		if (!set_take(c->missing, &file)) {
			c->retry_usec = UINT64_MAX;
			return ERR_OK;
		}
		const enum err e = set_add(c->todo, file);

		if (e)
			return e;
	}
	return ERR_OK;
}

/* Return when helper_check_work() has something to do. */
static uint64_t work_deadline(const struct helper_check *c)
{
	uint64_t due = request_deadline(c);

	if (has_files_to_add(c) || c->is_comparing)
		return 0;
	for (uint32_t k = 0; k < LANES; k++) {
		const uint64_t lane_due = lane_deadline(c, k);

		due = MIN(due, lane_due);
	}
	return c->request.lane ? due : MIN(due, c->retry_usec);
}

enum err helper_check_work(struct helper_check *c, struct step *s)
{
	const uint64_t until = view_work(c->c.view) + STEP_VIEW_WORK;
	enum err e = ERR_OK;

	if (s->now < c->due_usec)
		return ERR_OK;
	if (c->retry_usec <= s->now && !c->request.lane)
		return retry_missing(c);
	for (uint32_t looks = STEP_LOOKS; !e && looks && view_work(c->c.view) < until;
	     looks -= looks > 0)
		e = advance(c, s, &looks);
	if (e || ready_lane(c, s->now) < LANES || request_deadline(c) > s->now)
		return e;
	return send_request(c, s);
}

uint64_t helper_check_deadline(const struct helper_check *c)
{
	return c->due_usec;
}

/* ---- promises ---- */

static void note_signed(struct helper_check *c, const struct step *s)
{
	vector_unref(c->signed_for);
	c->signed_for = vector_ref(log_applied(c->c.log));
	c->signed_arrivals = backlog_arrivals(c->backlog);
	c->signed_tag = ack_promise_tag(&c->outgoing);
	c->signed_over = c->promise;
	c->is_unpublished = c->signed_tag && c->signed_tag != c->promise;
	c->sent_usec = s->now;
}

static struct keepers_interim interim_of(const struct helper_check *c)
{
	return (struct keepers_interim){&c->helper, c->c.device, c->promise, c->backlog};
}

static enum err sign_interim(struct helper_check *c, const struct step *s)
{
	const struct keepers_interim interim = interim_of(c);
	struct ack_promise promise = {0};

	if (c->promise)
		promise.through = vector_ref(stable_promise_of(c->c.stable, &c->helper)->through);
	const enum err e = keepers_add_interim(c->c.keepers, &interim, &promise);

	if (e)
		vector_unref(promise.through);
	else
		c->outgoing = promise;
	note_signed(c, s);
	c->interim_usec = s->now + BACKLOG_INTERIM_USEC;
	return e == ERR_NOMEM ? e : ERR_OK;
}

static enum err sign(struct helper_check *c, const struct step *s)
{
	const struct keepers_interim interim = interim_of(c);
	const enum err e =
		keepers_sign_for(c->c.keepers, &c->helper, c->missing, c->c.device, &c->outgoing);

	if (!e)
		keepers_end_backlog(c->c.keepers, &interim, &c->outgoing);
	note_signed(c, s);
	c->has_news = c->is_urgent = false;
	c->patience_usec = 0;
	if (!map_count(c->missing))
		c->retry_delay_usec = 0;
	return e == ERR_FULL ? ERR_OK : e; /* the previous promise stays */
}

static enum err send_promise(struct helper_check *c, struct step *s, const struct peer *helper)
{
	uint8_t signature[SIG_LEN];
	struct wr through = {0};

	if (!c->outgoing.through || !vector_covers(helper->theirs, c->signed_for)) /* I2 */
		return ERR_OK;
	ack_promise_get_signature(&c->outgoing, signature);
	vector_encode(&through, c->outgoing.through);
	vector_unref(c->outgoing.through);
	c->outgoing.through = NULL;
	c->sent_usec = s->now;
	const struct wire_message m = {.type = WIRE_KEEP_PROMISE,
				       .keep = {.generation = c->generation,
						.signature = BYTES_OF(signature),
						.through = wr_view(&through)}};
	const enum err e = through.bad ? fail(ERR_NOMEM) : step_send(s, c->session, &m);

	wr_fini(&through);
	return e;
}

/* Return how far the promise that the helper has named reaches (I3). */
static enum keepers_progress follow_promise(struct helper_check *c, const struct step *s,
					    const struct peer *helper)
{
	if (c->promise != helper->keep.promise) {
		c->promise = helper->keep.promise;
		c->promise_usec = s->now;
		if (c->promise == c->signed_tag)
			c->is_unpublished = false;
		else
			c->patience_usec = 0; /* another writer is making progress */
	}
	c->is_trusted = c->promise &&
			c->promise == ack_promise_tag(stable_promise_of(c->c.stable, &c->helper));
	if (!c->is_trusted)
		return KEEPERS_VOID;
	const enum keepers_progress progress =
		keepers_progress(c->c.keepers, &c->helper, helper->theirs);

	if (progress < KEEPERS_BEHIND || c->valid == c->promise)
		return progress;
	c->valid = c->promise;
	if (c->promise != c->signed_tag) { /* I4 */
		c->is_comparing = true;
		c->compared = (struct interim_key){{0}};
	}
	return progress;
}

/* Mark all files as confirmed, because the helper's promise covers them. */
static void confirm_all(struct helper_check *c)
{
	struct inode_id file;

	while (set_take(c->todo, &file) || set_take(c->missing, &file))
		continue;
	for (struct interim_key key = {{0}}; backlog_next_pending(c->backlog, &key, &file);)
		backlog_remove(c->backlog, file);
	backlog_forget_arrived(c->backlog);
	for (struct lane *l = c->lanes; l < c->lanes + LANES; l++) {
		l->hand.version = l->hand.file.versions.len;
		l->count = 0;
	}
	c->request.lane = NULL;
	c->is_comparing = false;
	c->is_walking = c->has_news = c->is_urgent = false;
	c->retry_usec = UINT64_MAX;
	c->retry_delay_usec = c->patience_usec = 0;
}

/* Return the earliest time to walk or sign.  Work that another writer is doing is not repeated. */
static uint64_t earliest_usec(struct helper_check *c, struct step *s)
{
	if (!c->patience_usec)
		c->patience_usec = s->now + HELPER_CHECK_PATIENCE_USEC +
				   rng_u64(s->rng) % HELPER_CHECK_PATIENCE_USEC;
	return MAX(c->is_urgent ? 0 : c->patience_usec,
		   c->promise && !c->is_trusted ? c->promise_usec + HELPER_CHECK_ACK_USEC : 0);
}

/* Return when an interim part is due, or UINT64_MAX. */
static uint64_t interim_deadline(const struct helper_check *c)
{
	if (!c->interim_usec || c->outgoing.through)
		return UINT64_MAX;
	if (has_files_to_add(c) || c->is_comparing) /* I2, I4 */
		return UINT64_MAX;
	if (c->promise && (!c->is_trusted || c->promise != c->valid)) /* the base may be false */
		return UINT64_MAX;
	if (c->is_unpublished && c->promise == c->signed_over)
		return MAX(c->interim_usec, c->sent_usec + HELPER_CHECK_ACK_USEC);
	if (c->is_unpublished || c->signed_arrivals != backlog_arrivals(c->backlog))
		return c->interim_usec;
	return vector_equal(c->signed_for, log_applied(c->c.log)) ? UINT64_MAX : c->interim_usec;
}

/* Do the part of helper_check_pump() for a check that has files left. */
static enum err pump_backlog(struct helper_check *c, struct step *s, const struct peer *helper,
			     bool may_sign)
{
	const uint64_t earliest = earliest_usec(c, s), work_usec = work_deadline(c);
	enum err e = ERR_OK;

	if (may_sign && earliest <= s->now && interim_deadline(c) <= s->now)
		e = sign_interim(c, s);
	if (!e)
		e = send_promise(c, s, helper);
	const uint64_t sign_usec = may_sign ? interim_deadline(c) : UINT64_MAX;

	c->due_usec = MAX(earliest, MIN(work_usec, sign_usec));
	return e;
}

enum err helper_check_pump(struct helper_check *c, struct step *s, const struct peer *helper,
			   bool is_published)
{
	const enum keepers_progress progress = follow_promise(c, s, helper);
	const struct vector *applied = log_applied(c->c.log);
	enum err e = send_promise(c, s, helper);

	c->due_usec = UINT64_MAX;
	if (progress == KEEPERS_COMPLETE && is_published)
		confirm_all(c);
	if (e || progress == KEEPERS_AHEAD)
		return e;
	if (has_files_left(c) || c->retry_usec <= s->now)
		return pump_backlog(c, s, helper, is_published && applied);
	c->interim_usec = 0;
	c->due_usec = c->retry_usec;
	if (!is_published || !applied || c->outgoing.through || /* I2 */
	    (progress >= KEEPERS_PARTIAL && !c->has_news))
		return ERR_OK;
	const bool repeats = !c->has_news && vector_equal(c->signed_for, applied);
	const uint64_t sign_usec =
		MAX(earliest_usec(c, s), repeats ? c->sent_usec + HELPER_CHECK_ACK_USEC : 0);

	if (s->now < sign_usec) {
		c->due_usec = MIN(c->due_usec, sign_usec);
		return ERR_OK;
	}
	c->due_usec = MIN(c->due_usec, s->now + HELPER_CHECK_ACK_USEC);
	e = sign(c, s);
	return e ? e : send_promise(c, s, helper);
}
