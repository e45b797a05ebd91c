// SPDX-License-Identifier: MIT
/*
 * helper_check.c - a writer checks the blocks of a helper that is a keeper, and signs its promise
 *
 * A helper cannot read manifests, so it cannot tell whether it has a whole file.  The writer walks
 * the manifests of all files once, and then those of the files that records touch.  It fetches the
 * manifest nodes that it lacks, but no chunks, and asks the helper about each node and chunk.
 *
 *	to do --> in hand --> in a request --> confirmed
 *	  ^                        '---------> missing, and excluded from the promise
 *	  '----------------- after a delay ---------'
 *
 * A file that the helper's promise already covers is skipped, so each writer builds on the work of
 * the others.  The cost of a change is then independent of the size of the folder.
 *
 * I1  After the first walk, every file is in one of these states.
 * I2  A promise is signed only while all files are confirmed or missing, and the tree is exactly
 *     that of the applied bundles.  It is sent when the helper holds those bundles.
 * I3  Files are skipped only for a promise that the helper has named in this generation.  An
 *     acknowledgement alone may be from before the helper lost its store.
 */
#include "replica/retention/helper_check.h"
#include "replica/db/schema.h"
#include "replica/transfer/mapping.h"

#define STEP_LOOKS 1024 /* at files and blocks */
#define STEP_VIEW_WORK (2 * VIEW_WORK_MS)
#define FILE_LOOKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */

struct hand { /* the file that is being walked */
	struct holding_file file;
	size_t version; /* the bytes of file.versions that are done */
	uint64_t off, looks;
	struct hash node; /* the last manifest node that was fetched for it */
};
struct request {
	struct hash names[WIRE_NAMES_MAX];
	struct inode_id files[WIRE_NAMES_MAX];
	uint32_t count;
	uint64_t number; /* 0 until it is sent */
};
struct helper_check {
	struct helper_check_config c;
	struct device_id helper;
	uint64_t session, generation, terms;

	bool is_walking; /* the first walk goes on after `walked` */
	struct inode_id walked;
	struct map *todo, *missing; /* sets of files */
	struct hand hand;
	struct request request;
	uint64_t retry_usec, retry_delay_usec; /* for the missing files */

	uint64_t promise, promise_usec; /* the tag that the helper named last, and since when */
	bool is_trusted; /* I3 */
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
	if (c->todo && c->missing)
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
	wr_fini(&c->hand.file.versions);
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

static enum err note_missing(struct helper_check *c, const struct step *s, struct inode_id file)
{
	if (c->retry_usec == UINT64_MAX) {
		c->retry_delay_usec =
			MIN(MAX(2 * c->retry_delay_usec, (uint64_t)DUTY_RETRY_MIN_USEC),
			    (uint64_t)DUTY_RETRY_MAX_USEC);
		c->retry_usec = s->now + c->retry_delay_usec;
	}
	return set_add(c->missing, file);
}

static bool has_file(const struct helper_check *c)
{
	return c->hand.version < c->hand.file.versions.len;
}

static bool has_files_left(const struct helper_check *c)
{
	return has_file(c) || c->is_walking || map_count(c->todo);
}

static bool is_waiting(const struct helper_check *c)
{
	return c->request.number || (has_file(c) && fetch_is_wanted(c->c.fetch, &c->hand.node));
}

/* ---- walking ---- */

static struct kv *nodes_index(const struct helper_check *c)
{
	return streambuf_index(fetch_stream(c->c.fetch));
}

/* Fetch a manifest node unless it can be read.  Returns ERR_AGAIN while it is being fetched, and
 * ERR_UNREACHABLE if that has failed. */
static enum err require_node(struct helper_check *c, const struct missing *node)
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
	if (memcmp(&c->hand.node, &node->name, HASH_LEN) == 0)
		return ERR_UNREACHABLE;
	c->hand.node = node->name;
	e = fetch_want(c->c.fetch, &alone, FETCH_AHEAD, (struct waiter){.kind = WAITER_AHEAD});
	return e == ERR_FULL ? ERR_UNREACHABLE : e ? e : ERR_AGAIN;
}

static enum err on_block(void *check, const struct missing *block)
{
	struct helper_check *c = check;
	struct request *r = &c->request;

	if (r->count == WIRE_NAMES_MAX)
		return ERR_AGAIN;
	const enum err e = block->kind == SEAL_NODE ? require_node(c, block) : ERR_OK;

	if (e)
		return e;
	r->names[r->count] = block->name;
	r->files[r->count++] = c->hand.file.id;
	return ERR_OK;
}

static enum err walk_version(struct helper_check *c, const struct step *s, uint32_t *looks)
{
	struct hand *h = &c->hand;
	struct rd rest = {.at = h->file.versions.at + h->version,
			  .end = h->file.versions.at + h->file.versions.len};
	const struct bytes version = rd_bytes(&rest, rd_u32(&rest));
	struct mapping_walk walk = {.show = on_block, .arg = c, .off = h->off, .looks = *looks};
	struct manifest root;
	enum err e = manifest_decode(version, &root);

	if (!e)
		e = mapping_walk(nodes_index(c), &root, &walk);
	h->looks += *looks - walk.looks + 1;
	h->off = walk.off;
	*looks = walk.looks;
	if (e == ERR_UNREACHABLE || e == ERR_DAMAGED || walk.blind || h->looks > FILE_LOOKS_MAX) {
		h->version = h->file.versions.len;
		return note_missing(c, s, h->file.id);
	}
	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (walk.off >= root.size) {
		h->version += sizeof(uint32_t) + version.len;
		h->off = 0;
	}
	return ERR_OK;
}

static enum err take_file(struct helper_check *c, struct inode_id id)
{
	struct hand *h = &c->hand;
	const enum err e = holding_file(c->c.view, id, &h->file);

	*h = (struct hand){.file = h->file};
	if (e || (has_file(c) && c->is_trusted &&
		  keepers_holds(c->c.keepers, &c->helper, id) == KEEPERS_HAS))
		h->version = h->file.versions.len;
	return e == ERR_NOENT || e == ERR_ISDIR ? ERR_OK : e;
}

static enum err take_next_file(struct helper_check *c)
{
	struct inode_id file;

	if (set_take(c->todo, &file))
		return take_file(c, file);
	const enum err e = holding_next(c->c.view, &c->walked);

	if (e != ERR_NOENT)
		return e ? e : take_file(c, c->walked);
	c->is_walking = false;
	return ERR_OK;
}

/* ---- requests ---- */

static enum err send_request(struct helper_check *c, struct step *s)
{
	struct request *r = &c->request;
	const struct wire_message m = {
		.type = WIRE_KEEP_CHECK,
		.keep = {.generation = c->generation,
			 .number = rng_u64(s->rng) | 1, /* an earlier check may still be answered */
			 .names = {(const uint8_t *)r->names, (size_t)r->count * HASH_LEN}}};

	r->number = m.keep.number;
	return step_send(s, c->session, &m);
}

enum err helper_check_on_state(struct helper_check *c, const struct step *s,
			       const struct wire_keep *state)
{
	struct request *r = &c->request;

	if (!r->number || state->number != r->number || state->generation != c->generation)
		return ERR_OK;
	for (uint32_t k = 0; k < r->count; k++) {
		const bool is_missing = state->missing.at[k / 8] >> k % 8 & 1;
		const enum err e = is_missing ? note_missing(c, s, r->files[k]) : ERR_OK;

		if (e)
			return e;
		c->has_news |= !is_missing;
	}
	r->count = 0;
	r->number = 0;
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

enum err helper_check_work(struct helper_check *c, struct step *s)
{
	const uint64_t until = view_work(c->c.view) + STEP_VIEW_WORK;
	const struct request *r = &c->request;
	enum err e = ERR_OK;

	if (s->now < c->due_usec || is_waiting(c))
		return ERR_OK;
	if (c->retry_usec <= s->now)
		return retry_missing(c);
	for (uint32_t looks = STEP_LOOKS; !e && looks && has_files_left(c) && !is_waiting(c) &&
					  r->count < WIRE_NAMES_MAX && view_work(c->c.view) < until;
	     looks -= looks > 0)
		e = has_file(c) ? walk_version(c, s, &looks) : take_next_file(c);
	if (e || !r->count || (r->count < WIRE_NAMES_MAX && has_files_left(c)))
		return e;
	return send_request(c, s);
}

uint64_t helper_check_deadline(const struct helper_check *c)
{
	return c->due_usec;
}

/* ---- promises ---- */

static enum err sign(struct helper_check *c, const struct step *s)
{
	const enum err e =
		keepers_sign_for(c->c.keepers, &c->helper, c->missing, c->c.device, &c->outgoing);

	vector_unref(c->signed_for);
	c->signed_for = vector_ref(log_applied(c->c.log));
	c->sent_usec = s->now;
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
		c->patience_usec = 0; /* some writer is making progress */
	}
	c->is_trusted = c->promise &&
			c->promise == ack_promise_tag(stable_promise_of(c->c.stable, &c->helper));
	return c->is_trusted ? keepers_progress(c->c.keepers, &c->helper, helper->theirs)
			     : KEEPERS_VOID;
}

/* Mark all files as confirmed, because the helper's promise covers them. */
static void confirm_all(struct helper_check *c)
{
	struct inode_id file;

	while (set_take(c->todo, &file) || set_take(c->missing, &file))
		continue;
	c->hand.version = c->hand.file.versions.len;
	c->request.count = 0;
	c->request.number = 0;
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

enum err helper_check_pump(struct helper_check *c, struct step *s, const struct peer *helper,
			   bool is_published)
{
	const enum keepers_progress progress = follow_promise(c, s, helper);
	const struct vector *applied = log_applied(c->c.log);
	enum err e = send_promise(c, s, helper);

	c->due_usec = UINT64_MAX;
	if (progress == KEEPERS_COMPLETE && is_published)
		confirm_all(c);
	if (e || progress == KEEPERS_AHEAD || is_waiting(c))
		return e;
	if (has_files_left(c) || c->request.count || c->retry_usec <= s->now) {
		c->due_usec = earliest_usec(c, s);
		return ERR_OK;
	}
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
