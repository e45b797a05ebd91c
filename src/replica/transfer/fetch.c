// SPDX-License-Identifier: MIT
/*
 * fetch.c - wants, and whom they have been asked of: see fetch.h
 *
 *	QUEUED --fetch_pump()--> ASKED --fetch_arrived()--> gone
 *	  ^---- NO, late, or peer lost ----'
 *	all have said NO --> the relays are asked to forward it --> failed: waiters told, gone
 *
 * A want waits for the source that would give it soonest, also if that has no room now and a slower
 * one has; that gets what stands further back.  So large transfers are striped by speed, and a slow
 * source holds nothing up.
 *
 * choice.c picks the source.  If that is distant, the want keeps its place in the queue until
 * inquiry.c has found that no nearby peer has the block or is fetching it.
 *
 * Rarest first.  Devices that fetch for pins and keepers tell one another what they have got.  What
 * one of them offers is asked of it, and of a device that has everything only what nobody offers,
 * beginning at random places: so that one sends little more than one copy.
 *
 * I1  a name is in the table at most once
 * I2  a source's debt is the sum over the wants asked of it
 * I3  a want is in exactly one list: asked, or a queue of its class
 * I4  a want that is being forwarded has no WAITER_PEER
 * I5  saving traffic delays a read by at most a quarter of its timeout
 * I6  a want with a WAITER_PEER waits for no inquiry, because that peer may be the awaited one
 * I7  no block is requested from a source that metered_allows() bars
 * I8  a request allows one patch, and a block whose patch has failed is requested whole
 */
#include "replica/transfer/fetch.h"
#include "base/hashtable.h"
#include "base/room.h"
#include "replica/transfer/choice.h"
#include "replica/transfer/outlook.h"
#include "replica/transfer/patching.h"

#define BUCKETS 16384
#define BLOCKED_MAX 64 /* wants that are passed over at the head of a queue */
#define STREAMED ERR_AGAIN /* for settle(): the block came, and is not stored */
#define RUN 16 /* pieces in order, between two random places */
#define BACKLOG_MIN 4 /* wants of a helper that are worth announcing */
#define NAMES_MAX (WIRE_NAMES_MAX / 4) /* in one message: they gather on the stack */

struct want {
	struct missing m;
	enum fetch_class class;
	enum fetch_use use;
	struct metered_request request; /* of all on this device that have wanted it */
	bool is_copied; /* other keepers had the request's file when a source was last chosen */
	bool streams; /* a read wants it, so it is requested even if it does not fit */
	bool for_peer; /* the same holds if another member wants it */
	bool is_anticipated; /* see fetch_anticipate_read() */
	bool forwarding; /* all peers lack it, and the relays are asked */
	struct source *from; /* NULL: queued */
	const struct source *passed; /* over for being late: it has the question still */
	struct span passed_below; /* the range that was requested from it */
	struct source_ask ask;
	bool ranged; /* it was asked with what is below it */
	uint64_t due; /* then it is late */
	struct source_set refused, late, offers; /* of the first two, an answer is still welcome */
	struct source_set skipped; /* refused without being asked, as only other members want it */
	struct fetch_origin origin; /* its file is {0, 0} if it is unknown */
	struct source_set patchers; /* were asked for a patch, and have not sent one */
	bool has_patch, has_failed_patch; /* one has arrived; it has not given the block */
	struct inquiry inquiry;
	enum choice_reason reason; /* for the latest request */
	uint64_t patience_until; /* I5; 0 until it is first delayed */
	uint64_t reader; /* the id of the WAITER_AHEAD that alone wants it, or 0 */
	uint64_t turn; /* its position in the queue, in bytes: see list_join_in_turn() */
	struct waiter *waiters;
	uint32_t waiters_count, waiters_room;
	struct hashtable_link by_name;
	struct want *prev, *next;
	struct want_list *list;
};
struct want_list {
	struct want *first, *last;
	struct want *newest; /* of list_join_in_turn(), or NULL */
	uint32_t count;
};
struct fetch {
	struct fetch_hooks hooks;
	struct fetch_space space;
	struct streambuf *stream;
	uint64_t bytes[FETCH_USES];
	bool awaits_space; /* so every pump tries again */
	struct hashtable wants; /* has no buckets while there are no wants */
	struct want_list queue[FETCH_CLASSES][2]; /* offered by somebody; by nobody */
	struct want_list asked;
	struct source_table sources;
	uint32_t sources_count;
	struct fetch_patching patching;
	struct patching_line lines[NODE_PEERS_MAX]; /* by the places of the sources */
	struct inquirer inquirer;
	uint64_t read_timeout;
	struct metered_policy metered;
	bool (*is_copied)(void *arg, struct inode_id file);
	void *copied_arg;
	struct ratelimit pace[RATELIMIT_CLASSES];
	bool stirred; /* something has changed since the last pump */
	uint64_t late_at, paced_at; /* no want is late, or let go by a limit or inquiry, before */
	uint64_t crowd_until; /* others are fetching, too */
	struct lanes lanes;
	uint64_t readers;
	uint32_t run;
};

struct fetch *fetch_new(const struct fetch_hooks *hooks)
{
	struct fetch *f = calloc(1, sizeof(*f));

	if (!f)
		return NULL;
	f->hooks = *hooks;
	f->inquirer.sources = &f->sources;
	f->late_at = f->paced_at = UINT64_MAX;
	return f;
}

void fetch_limit(struct fetch *f, enum ratelimit_class c, uint64_t rate)
{
	ratelimit_set(&f->pace[c], rate);
	f->stirred = true;
}

void fetch_set_read_timeout(struct fetch *f, uint64_t usec)
{
	f->read_timeout = usec;
}

bool fetch_set_metered(struct fetch *f, const struct metered_policy *policy)
{
	const struct metered_policy old = f->metered;

	f->metered = *policy;
	f->stirred = true;
	if (old.is_metered != policy->is_metered)
		return true;
	return policy->is_metered && (old.command_waits != policy->command_waits ||
				      old.large_bytes != policy->large_bytes);
}

void fetch_set_copied(struct fetch *f, bool (*is_copied)(void *arg, struct inode_id file),
		      void *arg)
{
	f->is_copied = is_copied;
	f->copied_arg = arg;
}

void fetch_set_patching(struct fetch *f, const struct fetch_patching *patching)
{
	f->patching = *patching;
}

void fetch_set_space(struct fetch *f, const struct fetch_space *space)
{
	f->space = *space;
}

void fetch_set_stream(struct fetch *f, struct streambuf *stream)
{
	f->stream = stream;
}

struct streambuf *fetch_stream(const struct fetch *f)
{
	return f->stream;
}

/* ---- lists and the table ---- */

static void list_leave(struct want *w)
{
	struct want_list *l = w->list;

	*(w->prev ? &w->prev->next : &l->first) = w->next;
	*(w->next ? &w->next->prev : &l->last) = w->prev;
	l->count--;
	if (l->newest == w)
		l->newest = NULL;
	w->list = NULL;
}

static void list_insert(struct want_list *l, struct want *w, struct want *after)
{
	w->list = l;
	w->prev = after;
	w->next = after ? after->next : l->first;
	*(w->prev ? &w->prev->next : &l->first) = w;
	*(w->next ? &w->next->prev : &l->last) = w;
	l->count++;
}

static void list_join(struct want_list *l, struct want *w, bool first)
{
	if (w->list)
		list_leave(w);
	w->turn = !l->first ? 0 : first ? l->first->turn : l->last->turn + w->m.stored;
	list_insert(l, w, first ? NULL : l->last);
}

/* Fair queueing: a block's turn comes its own size after that of its reader's previous block. */
static void list_join_in_turn(struct want_list *l, struct want *w)
{
	list_leave(w);
	struct want *after = l->newest && l->newest->reader == w->reader ? l->newest : l->last;

	while (after && after->prev && after->reader != w->reader)
		after = after->prev;
	w->turn = after ? after->turn + w->m.stored : 0;
	while (after && after->next && after->next->turn <= w->turn)
		after = after->next;
	list_insert(l, w, after);
	l->newest = w;
}

/* The k-th becomes the first. */
static void list_turn(struct want_list *l, uint32_t k)
{
	struct want *w = l->first;

	while (k--)
		w = w->next;
	l->last->next = l->first;
	l->first->prev = l->last;
	l->first = w;
	l->last = w->prev;
	w->prev = l->last->next = NULL;
}

static uint32_t hash_of(const struct hash *name)
{
	return bytes_get_u32(name->b);
}

static struct want *find(const struct fetch *f, const struct hash *name)
{
	struct want *w = hashtable_chain(&f->wants, hash_of(name));

	while (w && memcmp(&w->m.name, name, sizeof(*name)) != 0)
		w = w->by_name.next;
	return w;
}

static uint32_t place_of(const struct fetch *f, uint64_t peer)
{
	uint32_t k = 0;

	while (k < f->sources.places && f->sources.at[k].peer != peer)
		k++;
	return k;
}

static struct source *connected(struct fetch *f, uint64_t peer)
{
	const uint32_t k = place_of(f, peer);

	return peer && k < f->sources.places ? &f->sources.at[k] : NULL;
}

static void unask(struct fetch *f, struct want *w)
{
	if (w->from)
		source_owes_no_more(w->from, &w->ask);
	w->from = NULL;
	f->stirred = true;
}

/* One that had its turn does not wait for it again; nor a node that is read ahead, or the line
 * would be empty by the time that its chunks are known. */
static void enqueue(struct fetch *f, struct want *w)
{
	const bool first = w->from || (w->class == FETCH_AHEAD && w->m.kind == SEAL_NODE);

	unask(f, w);
	list_join(&f->queue[w->class][source_set_is_empty(&w->offers)], w, first);
}

static void remove_want(struct fetch *f, struct want *w)
{
	inquiry_end(&f->inquirer, &w->inquiry, &w->m.name, false);
	hashtable_remove(&f->wants, w, hash_of(&w->m.name));
	f->bytes[w->use] -= w->m.stored;
	unask(f, w);
	list_leave(w);
	free(w->waiters);
	free(w);
}

void fetch_free(struct fetch *f)
{
	struct hashtable_cursor cursor = {0};

	if (!f)
		return;
	for (struct want *w; (w = hashtable_next(&f->wants, &cursor));)
		remove_want(f, w);
	hashtable_free(&f->wants);
	inquiry_fini(&f->inquirer);
	streambuf_free(f->stream);
	free(f);
}

bool fetch_takes_streamed(struct waiter waiter)
{
	return waiter.kind == WAITER_READ || waiter.kind == WAITER_FOLLOW ||
	       waiter.kind == WAITER_AHEAD || waiter.kind == WAITER_PEER;
}

static enum err outcome_for(struct waiter waiter, enum err err)
{
	if (err != STREAMED)
		return err;
	if (fetch_takes_streamed(waiter))
		return ERR_OK;
	return waiter.kind == WAITER_DUTY ? ERR_CANCELED : ERR_NOSPC;
}

/* Take the want away, then tell those who waited: a hook may want the same piece again. */
static void settle(struct fetch *f, struct step *s, struct want *w, enum err err)
{
	struct waiter *waiters = w->waiters;
	const uint32_t count = w->waiters_count;
	const struct hash name = w->m.name;

	w->waiters = NULL;
	remove_want(f, w);
	for (uint32_t k = 0; k < count; k++)
		f->hooks.settled(f->hooks.arg, s, waiters[k], &name, outcome_for(waiters[k], err));
	free(waiters);
}

/* ---- sources ---- */

void fetch_up(struct fetch *f, const struct source *s)
{
	const uint32_t k = place_of(f, 0);

	if (k == NODE_PEERS_MAX || connected(f, s->peer))
		return;
	f->sources.at[k] = *s;
	f->sources.at[k].place = k;
	f->lines[k] = (struct patching_line){0};
	f->sources.places = MAX(f->sources.places, k + 1);
	f->sources_count++;
	f->stirred = true;
}

void fetch_down(struct fetch *f, uint64_t peer)
{
	struct source *gone = connected(f, peer);
	struct hashtable_cursor cursor = {0};

	if (!gone)
		return;
	f->sources_count--;
	for (struct want *w; (w = hashtable_next(&f->wants, &cursor));) {
		source_set_put(&w->refused, gone, false);
		source_set_put(&w->late, gone, false);
		source_set_put(&w->offers, gone, false);
		source_set_put(&w->skipped, gone, false);
		source_set_put(&w->patchers, gone, false);
		inquiry_forget(&w->inquiry, gone);
		if (!f->sources_count && !w->waiters_count) /* nobody to fetch ahead from */
			remove_want(f, w);
		else if (w->from == gone)
			enqueue(f, w);
	}
	gone->peer = 0;
	f->stirred = true;
}

void fetch_set_relay(struct fetch *f, uint64_t peer, bool relays)
{
	struct source *s = connected(f, peer);

	if (s)
		s->relays = relays;
}

uint32_t fetch_peers(const struct fetch *f)
{
	return f->sources_count;
}

const struct source *fetch_source(const struct fetch *f, uint64_t peer)
{
	const uint32_t k = place_of(f, peer);

	return peer && k < f->sources.places ? &f->sources.at[k] : NULL;
}

static enum metered_path path_of(const struct want *w, const struct source *s)
{
	if (s->is_tunnel)
		return METERED_TUNNEL;
	if (w->forwarding) /* A nearby relay gets the block over the same connection. */
		return METERED_FAR;
	return s->is_near ? METERED_NEAR : METERED_FAR;
}

static bool is_barred(const struct fetch *f, const struct want *w, const struct source *s)
{
	if (w->for_peer) /* A member waits. */
		return false;
	return !metered_allows(&f->metered, w->request, path_of(w, s), w->is_copied);
}

/* Whether there is one that has not said NO, and is neither that one nor (fresh) late with it or
 * barred. */
static bool anybody(const struct fetch *f, const struct want *w, const struct source *but,
		    bool fresh)
{
	for (const struct source *s = f->sources.at; s < f->sources.at + f->sources.places; s++)
		if (s->peer && s != but && !source_set_has(&w->refused, s) &&
		    !(fresh && (source_set_has(&w->late, s) || is_barred(f, w, s))))
			return true;
	return false;
}

/* ---- wants ---- */

static enum err add_waiter(struct want *w, struct waiter waiter)
{
	if (waiter.kind == WAITER_NONE || waiter.kind == WAITER_AHEAD ||
	    waiter.kind == WAITER_PAGE || waiter.kind == WAITER_DRAFT)
		return ERR_OK;
	for (uint32_t k = 0; k < w->waiters_count; k++)
		if (w->waiters[k].kind == waiter.kind && w->waiters[k].id == waiter.id)
			return waiter.kind == WAITER_DUTY || waiter.kind == WAITER_PEER ? ERR_EXIST
											: ERR_OK;
	struct waiter *p = room_for_one(w->waiters, w->waiters_count, &w->waiters_room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	w->waiters = p;
	w->waiters[w->waiters_count++] = waiter;
	return ERR_OK;
}

static enum err add_want(struct fetch *f, const struct missing *m, enum fetch_class c,
			 struct want **ret)
{
	if (f->wants.count >= FETCH_WANTS_MAX)
		return fail(ERR_FULL);
	if (!f->wants.buckets && hashtable_init(&f->wants, BUCKETS, offsetof(struct want, by_name)))
		return fail(ERR_NOMEM);
	struct want *w = calloc(1, sizeof(*w));
	if (!w)
		return fail(ERR_NOMEM);
	w->m = *m;
	w->class = c;
	f->bytes[w->use] += m->stored;
	hashtable_insert(&f->wants, w, hash_of(&m->name));
	enqueue(f, w);
	*ret = w;
	return ERR_OK;
}

static void add_use(struct fetch *f, struct want *w, enum fetch_use use)
{
	f->bytes[w->use] -= w->m.stored;
	w->use = MAX(w->use, use);
	w->streams |= use == FETCH_TO_READ;
	f->bytes[w->use] += w->m.stored;
	if (use == FETCH_TO_FORWARD)
		return;
	for (size_t k = 0; k < ARRAY_LEN(w->skipped.bits); k++)
		w->refused.bits[k] &= ~w->skipped.bits[k];
	w->skipped = (struct source_set){{0}};
}

/* A reader waits: it is late as soon as another would long have given it, behind all that it owes.
 */
static void hurry(struct fetch *f, struct want *w)
{
	const uint64_t least = w->ask.at + w->from->rtt + FETCH_HURRY_USEC;

	for (const struct source *s = f->sources.at; s < f->sources.at + f->sources.places; s++)
		if (s->peer && s != w->from && !source_doubt(s, w->ask.at) &&
		    !source_set_has(&w->refused, s) && !source_set_has(&w->late, s))
			w->due = MIN(w->due, least + 3 * source_busy(s, w->m.stored));
	f->late_at = MIN(f->late_at, w->due);
}

enum err fetch_want(struct fetch *f, const struct missing *m, enum fetch_class c,
		    struct waiter waiter)
{
	return fetch_want_for(f, m, c, waiter, (struct metered_request){.purpose = METERED_NEEDED});
}

enum err fetch_want_for(struct fetch *f, const struct missing *m, enum fetch_class c,
			struct waiter waiter, struct metered_request request)
{
	struct want *w = find(f, &m->name);
	const bool is_new = !w;
	const uint64_t reader = waiter.kind == WAITER_AHEAD ? waiter.id : 0;
	enum err e = w ? ERR_OK : add_want(f, m, c, &w);

	if (e)
		return e;
	w->request = is_new ? request : metered_combine(w->request, request);
	w->reader = is_new || w->reader == reader ? reader : 0;
	if (is_new && reader && m->kind != SEAL_NODE)
		list_join_in_turn(w->list, w);
	add_use(f, w, f->space.use_of ? f->space.use_of(f->space.arg, waiter) : FETCH_TO_READ);
	if (c < w->class) {
		w->class = c;
		if (!w->from) {
			w->m.below = m->below;
			enqueue(f, w);
		} else if (c == FETCH_DEMAND) {
			hurry(f, w);
		}
	}
	return add_waiter(w, waiter);
}

void fetch_set_origin(struct fetch *f, const struct hash *name, struct fetch_origin origin)
{
	struct want *w = find(f, name);

	assert(w);
	w->origin = origin;
}

void fetch_anticipate_read(struct fetch *f, const struct hash *name)
{
	struct want *w = find(f, name);

	assert(w);
	w->is_anticipated = true;
}

enum err fetch_want_for_peer(struct fetch *f, const struct fetch_for_peer *request)
{
	const struct missing block = {.name = request->name, .stored = FETCH_GUESSED_BYTES};
	const struct want *before = find(f, &request->name);

	if (before && before->forwarding) /* I4 */
		return ERR_UNREACHABLE;
	/* The least purpose leaves this device's own request as it is, for after a cancellation. */
	const enum err e = fetch_want_for(f, &block, request->class,
					  (struct waiter){WAITER_PEER, request->waiter},
					  (struct metered_request){.purpose = METERED_PREFETCH});

	if (e)
		return e;
	struct want *w = find(f, &request->name);

	w->for_peer = true;
	f->stirred = true; /* I6 */
	for (const struct source *s = f->sources.at; s < f->sources.at + f->sources.places; s++) {
		if (!s->peer || (before && !source_set_has(&w->skipped, s)))
			continue;
		const bool skips = request->skips(request->arg, s->peer);

		source_set_put(&w->skipped, s, skips);
		source_set_put(&w->refused, s, skips);
	}
	return ERR_OK;
}

bool fetch_cancel_for_peer(struct fetch *f, const struct hash *name, uint64_t waiter)
{
	struct want *w = find(f, name);

	if (!w || !w->for_peer)
		return false;
	const uint32_t count = w->waiters_count;

	w->for_peer = false;
	for (uint32_t k = count; k-- > 0;) {
		if (w->waiters[k].kind != WAITER_PEER)
			continue;
		if (w->waiters[k].id == waiter)
			w->waiters[k] = w->waiters[--w->waiters_count];
		else
			w->for_peer = true;
	}
	const bool has_waited = w->waiters_count < count;

	f->stirred = true;
	if (w->use == FETCH_TO_FORWARD && !w->waiters_count && !w->from &&
	    source_set_is_empty(&w->late))
		remove_want(f, w);
	return has_waited;
}

static void leave_list(struct fetch *f, struct want_list *l, struct waiter waiter)
{
	for (struct want *w = l->first, *next; w; w = next) {
		next = w->next;
		for (uint32_t k = 0; k < w->waiters_count; k++)
			if (w->waiters[k].kind == waiter.kind && w->waiters[k].id == waiter.id)
				w->waiters[k--] = w->waiters[--w->waiters_count];
		if (!w->waiters_count && !w->from)
			remove_want(f, w);
	}
}

void fetch_leave(struct fetch *f, struct waiter waiter)
{
	leave_list(f, &f->queue[FETCH_DEMAND][0], waiter);
	leave_list(f, &f->queue[FETCH_DEMAND][1], waiter);
	leave_list(f, &f->asked, waiter);
}

void fetch_advance(struct fetch *f, const struct hash *name)
{
	struct want *w = find(f, name);

	if (w && !w->from)
		list_join(w->list, w, true);
}

uint64_t fetch_new_reader(struct fetch *f)
{
	return ++f->readers;
}

void fetch_cancel_ahead(struct fetch *f, uint64_t reader)
{
	assert(reader);
	for (size_t k = 0; k < ARRAY_LEN(f->queue[FETCH_AHEAD]); k++)
		for (struct want *w = f->queue[FETCH_AHEAD][k].first, *next; w; w = next) {
			next = w->next;
			assert(!w->reader || !w->waiters_count);
			if (w->reader == reader && source_set_is_empty(&w->late))
				remove_want(f, w);
		}
}

void fetch_cancel_drafts(struct fetch *f)
{
	struct hashtable_cursor cursor = {0};

	for (struct want *w; (w = hashtable_next(&f->wants, &cursor));)
		if (w->use == FETCH_TO_ANTICIPATE && !w->waiters_count && !w->from &&
		    source_set_is_empty(&w->late))
			remove_want(f, w);
}

void fetch_drop_duties(struct fetch *f, struct step *s)
{
	for (size_t k = 2 * FETCH_PIN; k < 2 * FETCH_CLASSES; k++)
		while (f->queue[k / 2][k % 2].first)
			settle(f, s, f->queue[k / 2][k % 2].first, ERR_CANCELED);
}

uint32_t fetch_count(const struct fetch *f)
{
	return (uint32_t)f->wants.count;
}

uint64_t fetch_bytes(const struct fetch *f, enum fetch_use use)
{
	return f->bytes[use];
}

enum fetch_use fetch_use_of(const struct fetch *f, const struct hash *name)
{
	const struct want *w = find(f, name);

	return w ? w->use : FETCH_TO_READ;
}

bool fetch_may_stream(const struct fetch *f, const struct hash *name)
{
	const struct want *w = find(f, name);

	return w && w->streams;
}

/* ---- answers ---- */

static void mark_asked(struct fetch *f, struct step *s, struct want *w, struct source *of,
		       uint64_t delay)
{
	unask(f, w);
	w->from = of;
	w->inquiry.has_requested |= !of->is_near;
	w->ask = source_ask(of, w->m.stored, w->class == FETCH_DEMAND, s->now);
	w->ranged = w->class == FETCH_DEMAND && w->m.below.len && !of->blind && !w->forwarding;
	w->due = s->now + MIN(FETCH_LATE_USEC + 3 * delay, (uint64_t)FETCH_ASK_USEC);
	f->late_at = MIN(f->late_at, w->due);
	if (w->class == FETCH_DEMAND)
		hurry(f, w);
	ratelimit_spend(&f->pace[of->class], w->m.stored, s->now);
	if (w->class >= FETCH_PIN)
		lanes_charge(&f->lanes, (w->class - FETCH_PIN) % LANES, w->m.stored);
	list_join(&f->asked, w, false);
}

bool fetch_is_wanted(const struct fetch *f, const struct hash *name)
{
	return find(f, name);
}

bool fetch_expects(const struct fetch *f, uint64_t peer, const struct hash *name, uint8_t *kind)
{
	const struct want *w = find(f, name);
	const struct source *s = fetch_source(f, peer);

	if (!w || !s ||
	    (w->from != s && !source_set_has(&w->refused, s) && !source_set_has(&w->late, s)))
		return false;
	*kind = w->m.kind;
	return true;
}

struct outlook fetch_outlook(const struct fetch *f, uint64_t peer)
{
	const struct source *s = fetch_source(f, peer);

	if (!s)
		return (struct outlook){0};
	struct outlook outlook = {
		.owed_bytes = s->debt,
		.rate = s->rate,
		.is_urgent = s->urgent > 0,
		.queued_ahead = f->queue[FETCH_AHEAD][0].count + f->queue[FETCH_AHEAD][1].count,
	};

	for (const struct want *w = f->asked.first; w && !outlook.is_awaited; w = w->next)
		outlook.is_awaited = w->from == s && w->class == FETCH_DEMAND;
	return outlook;
}

struct span fetch_below(const struct fetch *f, uint64_t peer, const struct hash *name)
{
	const struct want *w = find(f, name);

	return w && w->from && w->from->peer == peer && w->ranged ? w->m.below
								  : (struct span){0, 0};
}

enum err fetch_pushed(struct fetch *f, struct step *s, uint64_t peer, const struct missing *m)
{
	struct source *of = connected(f, peer);
	struct want *w = find(f, &m->name);
	enum err e = w || !of ? ERR_OK : add_want(f, m, FETCH_DEMAND, &w);

	if (e || !of)
		return e;
	add_use(f, w, FETCH_TO_READ);
	w->request.purpose = METERED_NEEDED;
	if (w->from && w->from != of)
		source_set_put(&w->late, of, true);
	if (w->from)
		return ERR_OK;
	w->class = FETCH_DEMAND;
	w->m.below = m->below;
	mark_asked(f, s, w, of, source_delay(of, m->stored, true));
	w->ask.pushed = true;
	return ERR_OK;
}

static void note_arrival(struct fetch *f, struct want *w, uint64_t peer, uint64_t now)
{
	if (!w->from || w->from->peer != peer)
		return;
	if (w->has_patch)
		patching_note_patch(&f->lines[w->from->place], true, now);
	else
		patching_note_whole(&f->lines[w->from->place], w->m.stored, w->ask.at, now);
	if (w->forwarding && !w->from->forwarded) /* the round trip has become longer */
		w->from->measured = false;
	w->from->forwarded = w->forwarding;
	if (source_set_is_empty(&w->late))
		source_answered(w->from, &w->ask, now);
	source_gave(w->from, &w->ask, now);
}

/* Return true if a source has a request for a block, and has not answered it. */
static bool owes(const struct source *s, const struct want *w)
{
	if (w->from == s)
		return true;
	return source_set_has(&w->late, s) && !source_set_has(&w->refused, s);
}

/* Tell the other relays that they need not fetch a block.  They may have a metered connection. */
static void cancel_forwards(const struct fetch *f, struct step *s, const struct want *w,
			    uint64_t sender)
{
	const struct wire_message cancel = {.type = WIRE_CANCEL,
					    .names = {.count = 1, .at = w->m.name.b}};

	for (const struct source *r = f->sources.at; r < f->sources.at + f->sources.places; r++)
		if (r->peer && r->peer != sender && owes(r, w))
			(void)!step_send(s, r->peer, &cancel); /* It only saves traffic. */
}

enum fetch_class fetch_arrived(struct fetch *f, struct step *s, uint64_t peer,
			       const struct hash *name)
{
	struct want *w = find(f, name);

	if (!w)
		return FETCH_CLASSES;
	const enum fetch_class c = w->class;
	note_arrival(f, w, peer, s->now);
	if (w->forwarding)
		cancel_forwards(f, s, w, peer);
	f->inquirer.cannot_store = false;
	inquiry_end(&f->inquirer, &w->inquiry, name, true);
	settle(f, s, w, ERR_OK);
	return c;
}

void fetch_streamed(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name)
{
	struct want *w = find(f, name);

	if (!w)
		return;
	note_arrival(f, w, peer, s->now);
	f->inquirer.cannot_store |= w->use != FETCH_TO_FORWARD;
	settle(f, s, w, STREAMED);
}

/* Give up a source's patch.  The source has the block, and no longer has a request for it. */
static void request_whole(struct fetch *f, struct want *w, const struct source *from)
{
	w->has_patch = false;
	w->has_failed_patch = true; /* I8 */
	source_set_put(&w->late, from, false);
	source_set_put(&w->refused, from, false);
	f->stirred = true;
	if (w->from == from)
		enqueue(f, w);
}

bool fetch_patch_came(struct fetch *f, uint64_t peer, const struct hash *name, uint32_t bytes)
{
	const struct source *from = connected(f, peer);
	struct want *w = find(f, name);

	if (!w || !from || !source_set_has(&w->patchers, from))
		return false;
	source_set_put(&w->patchers, from, false); /* I8 */
	if (bytes > w->m.stored) { /* The window must also limit the memory of waiting patches. */
		request_whole(f, w, from);
		return false;
	}
	w->has_patch = true;
	ratelimit_refund(&f->pace[from->class], w->m.stored - bytes);
	f->stirred |= f->pace[from->class].rate != 0;
	return true;
}

void fetch_patch_failed(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name)
{
	struct source *from = connected(f, peer);
	struct want *w = find(f, name);

	if (!w || !from)
		return;
	patching_note_patch(&f->lines[from->place], false, s->now);
	from->gave_at = s->now;
	request_whole(f, w, from);
}

void fetch_note_progress(struct fetch *f, uint64_t peer, uint64_t now,
			 void (*on_read)(void *arg, uint64_t tag), void *arg)
{
	struct source *from = connected(f, peer);

	assert(from);
	from->gave_at = now;
	for (const struct want *w = f->asked.first; w; w = w->next) {
		if (!owes(from, w))
			continue;
		for (uint32_t k = 0; k < w->waiters_count; k++)
			if (w->waiters[k].kind == WAITER_READ)
				on_read(arg, w->waiters[k].id);
	}
}

/* Begin the second round if this device wants the block and has a relay.  Otherwise it has failed.
 */
static void all_refused(struct fetch *f, struct step *s, struct want *w)
{
	const bool may_forward = !w->forwarding && w->use != FETCH_TO_FORWARD;

	for (const struct source *r = f->sources.at;
	     may_forward && r < f->sources.at + f->sources.places; r++)
		if (r->peer && r->relays)
			source_set_put(&w->refused, r, false);
	if (!anybody(f, w, NULL, false)) {
		settle(f, s, w, ERR_UNREACHABLE);
		return;
	}
	w->forwarding = true;
	w->for_peer = false;
	w->late = (struct source_set){{0}};
	w->passed = NULL;
	enqueue(f, w);
	for (uint32_t k = w->waiters_count; k-- > 0;) { /* I4 */
		const struct waiter waiter = w->waiters[k];

		if (waiter.kind != WAITER_PEER)
			continue;
		w->waiters[k] = w->waiters[--w->waiters_count];
		f->hooks.settled(f->hooks.arg, s, waiter, &w->m.name, ERR_UNREACHABLE);
	}
}

static void refused(struct fetch *f, struct step *s, struct want *w, struct source *by)
{
	source_set_put(&w->refused, by, true);
	if (!anybody(f, w, NULL, false))
		all_refused(f, s, w);
	else if (w->from == by)
		enqueue(f, w);
}

void fetch_no(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name)
{
	struct source *by = connected(f, peer);
	struct want *w = find(f, name);

	if (!w || !by || (w->from != by && !source_set_has(&w->late, by)))
		return;
	if (source_set_is_empty(&w->late))
		source_answered(by, &w->ask, s->now);
	by->lacks_until = s->now + SOURCE_LACKS_USEC;
	by->gave_at = s->now;
	by->has_timed_out = false;
	refused(f, s, w, by);
}

/* Of several that it owes of that length it may be any: all are late at once. */
bool fetch_wrong(struct fetch *f, struct step *s, uint64_t peer, uint32_t stored)
{
	struct want *one = NULL;
	uint32_t count = 0;

	for (struct want *w = f->asked.first; w; w = w->next) {
		if (w->from->peer != peer || w->m.stored != stored)
			continue;
		f->late_at = w->due = s->now;
		one = w;
		count++;
	}
	if (count == 1)
		refused(f, s, one, one->from);
	return count > 0;
}

void fetch_offered(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name)
{
	struct source *by = connected(f, peer);
	struct want *w = find(f, name);

	if (!by)
		return;
	f->crowd_until = by->lacks_until = s->now + SOURCE_LACKS_USEC;
	if (!w)
		return;
	source_set_put(&w->offers, by, true);
	source_set_put(&w->refused, by, false);
	if (!w->from && w->list != &f->queue[w->class][0])
		enqueue(f, w);
}

void fetch_on_state(struct fetch *f, struct step *s, uint64_t peer, enum wire_block_state state,
		    const struct hash *name, bool is_stored_here)
{
	const struct inquiry_report report = {connected(f, peer), state, name, is_stored_here};
	struct want *w = find(f, name);

	if (!report.from)
		return;
	if (inquiry_on_report(&f->inquirer, w ? &w->inquiry : NULL, &report, s->now) && w)
		source_set_put(&w->refused, report.from, false);
	f->stirred |= w && !w->from;
}

void fetch_announce_backlog(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name)
{
	const struct source *from = connected(f, peer);

	if (from && !from->is_near && f->wants.count >= BACKLOG_MIN)
		inquiry_announce_backlog(&f->inquirer, name, s->now);
}

/* ---- asking ---- */

/* Return true if a block may still be delayed to save traffic. */
static bool is_patient(const struct fetch *f, const struct want *w, uint64_t now)
{
	if (w->for_peer || w->forwarding) /* I6 */
		return false;
	return f->read_timeout && (!w->patience_until || now < w->patience_until);
}

/* Note that a block is being delayed.  Return the given end of the delay, or an earlier one.  I5 */
static uint64_t limit_wait(const struct fetch *f, struct want *w, uint64_t until, uint64_t now)
{
	const uint64_t limit = now + f->read_timeout / (w->class == FETCH_DEMAND ? 4 : 1);

	if (!w->patience_until || limit < w->patience_until)
		w->patience_until = limit;
	return MIN(until, w->patience_until);
}

/* Ask anew before each request, so that a download stops once another keeper has the file. */
static void note_copies(const struct fetch *f, struct want *w)
{
	if (w->request.purpose != METERED_HELD)
		return;
	if (metered_allows(&f->metered, w->request, METERED_FAR, true)) /* They do not matter. */
		return;
	w->is_copied = f->is_copied(f->copied_arg, w->request.file);
}

static struct choice choose(struct fetch *f, const struct want *w, uint64_t now)
{
	struct source_set excluded = w->refused;

	for (uint32_t k = 0; f->metered.is_metered && k < f->sources.places; k++)
		if (is_barred(f, w, &f->sources.at[k])) /* I7 */
			source_set_put(&excluded, &f->sources.at[k], true);
	return choice_make(
		&(struct choice_request){.sources = &f->sources,
					 .pace = f->pace,
					 .now = now,
					 .bytes = w->m.stored,
					 .urgent = w->class == FETCH_DEMAND,
					 .refused = &excluded,
					 .late = &w->late,
					 .offers = &w->offers,
					 .inquiry = is_patient(f, w, now) ? &w->inquiry : NULL});
}

static bool has_room(struct fetch *f, const struct want *w, const struct source *to, uint64_t now)
{
	const struct ratelimit *limit = &f->pace[to->class];

	if (ratelimit_allows(limit, now))
		return source_has_room(to, w->class == FETCH_DEMAND,
				       source_partners(&f->sources, now));
	f->paced_at = MIN(f->paced_at, limit->ready_usec);
	return false;
}

enum readiness { READY, WAITS_FOR_ROOM, WAITS_FOR_PEERS };

/* Find out whether a block can be requested now.  Begin an inquiry if one is due. */
static enum readiness prepare_request(struct fetch *f, struct want *w, struct source *to,
				      uint64_t now)
{
	enum inquiry_verdict verdict = INQUIRY_REQUEST;
	uint64_t until = UINT64_MAX;

	if (!to->is_near && is_patient(f, w, now))
		verdict = inquiry_decide(&f->inquirer, &w->inquiry, now, &until);
	if (verdict != INQUIRY_COMING && !has_room(f, w, to, now)) {
		to->planned += w->m.stored;
		return WAITS_FOR_ROOM;
	}
	if (verdict == INQUIRY_BEGIN) {
		w->inquiry.is_brief = w->class == FETCH_DEMAND && !to->debt;
		inquiry_begin(&f->inquirer, &w->inquiry, &w->m.name, now);
		verdict = inquiry_decide(&f->inquirer, &w->inquiry, now, &until);
	}
	if (verdict == INQUIRY_REQUEST)
		return READY;
	if (verdict == INQUIRY_PENDING) {
		to->planned += w->m.stored;
		to->reserved += w->m.stored;
	}
	until = limit_wait(f, w, until, now);
	f->paced_at = MIN(f->paced_at, until);
	return WAITS_FOR_PEERS;
}

struct asking { /* one message that is being filled */
	uint64_t peer;
	uint8_t type;
	bool urgent;
	struct span below;
	uint32_t count;
	struct hash names[NAMES_MAX];
	struct wr patch_requests; /* in place of the names, in a WIRE_PATCH_ASK */
};
static_assert(NAMES_MAX <= PATCH_REQUESTS_MAX);

static enum err send_patch_ask(struct step *s, struct asking *a)
{
	const struct wire_message m = {.type = WIRE_PATCH_ASK,
				       .patch_ask = {a->count, wr_view(&a->patch_requests)}};
	const enum err e = a->patch_requests.bad ? fail(ERR_NOMEM) : step_send(s, a->peer, &m);

	a->count = 0;
	wr_reset(&a->patch_requests);
	return e;
}

static enum err send_off(struct step *s, struct asking *a)
{
	if (a->count && a->type == WIRE_PATCH_ASK)
		return send_patch_ask(s, a);
	const struct wire_message m = {.type = a->type,
				       .names = {.count = a->count,
						 .at = a->names[0].b,
						 .number = a->urgent,
						 .below = a->below}};

	a->count = 0;
	return m.names.count ? step_send(s, a->peer, &m) : ERR_OK;
}

static enum err add_name(struct step *s, struct asking *a, const struct want *w)
{
	const bool urgent = w->class == FETCH_DEMAND || w->is_anticipated;
	const uint8_t direct = urgent ? WIRE_NEED : WIRE_WANT;
	const uint8_t type = w->forwarding && w->from->relays ? WIRE_FORWARD : direct;
	const bool fits = a->peer == w->from->peer && a->type == type && a->urgent == urgent &&
			  a->count < NAMES_MAX && !a->below.len && !w->ranged;
	enum err e = fits ? ERR_OK : send_off(s, a);

	a->peer = w->from->peer;
	a->type = type;
	a->urgent = urgent;
	a->below = w->ranged ? w->m.below : (struct span){0, 0};
	a->names[a->count++] = w->m.name;
	return e;
}

static enum err add_patch_request(struct step *s, struct asking *a, struct want *w,
				  const struct patch_bases *bases)
{
	const bool fits =
		a->peer == w->from->peer && a->type == WIRE_PATCH_ASK && a->count < NAMES_MAX;
	const enum err e = fits ? ERR_OK : send_off(s, a);

	assert(!w->ranged && !w->has_failed_patch); /* I8 */
	a->peer = w->from->peer;
	a->type = WIRE_PATCH_ASK;
	a->count++;
	patch_wire_put_request(&a->patch_requests, &(struct patch_request){w->m.name, *bases});
	source_set_put(&w->patchers, w->from, true);
	return e;
}

/* Return the bases for the request of a block.  There are none if it is to be sent whole. */
static struct patch_bases choose_bases(const struct fetch *f, const struct want *w, uint64_t now)
{
	const struct patching_facts facts = {.line = &f->lines[w->from->place],
					     .now = now,
					     .block_bytes = w->m.stored,
					     .is_awaited = w->class == FETCH_DEMAND,
					     .is_forwarded = w->forwarding,
					     .has_failed = w->has_failed_patch,
					     .is_near = w->from->is_near,
					     .has_rate_limit = f->pace[w->from->class].rate != 0};
	struct patch_bases bases = {0};

	if (!f->patching.find_bases || inode_none(w->origin.file))
		return bases;
	if (!patching_is_chosen(patching_decide(&facts)))
		return bases;
	if (f->patching.makes_patches(f->patching.arg, w->from->peer))
		f->patching.find_bases(f->patching.arg, &w->m, w->origin, &bases);
	return bases;
}

static enum fetch_verdict admit(const struct fetch *f, const struct want *w)
{
	uint64_t in_flight = 0;

	if (w->streams || w->for_peer || !f->space.admit)
		return FETCH_NOW;
	for (uint32_t k = 0; k < f->sources.places; k++)
		in_flight += f->sources.at[k].debt;
	return f->space.admit(f->space.arg, w->use, w->m.stored, in_flight);
}

/* Request a block, unless its source still has an earlier request.  That source will send only the
 * range of the earlier request, so no other blocks may be expected from it. */
static enum err send_request(struct fetch *f, struct step *s, struct asking *a, struct want *w)
{
	if (w->from != w->passed || !source_set_has(&w->late, w->from)) {
		const struct patch_bases bases = choose_bases(f, w, s->now);

		return bases.count ? add_patch_request(s, a, w, &bases) : add_name(s, a, w);
	}
	w->ranged = w->passed_below.len > 0;
	if (w->ranged)
		w->m.below = w->passed_below;
	return ERR_OK;
}

/* End a request for which no source can be chosen, or begin its second round. */
static void lack_source(struct fetch *f, struct step *s, struct want *w)
{
	if (!anybody(f, w, NULL, false)) {
		all_refused(f, s, w);
		return;
	}
	assert(f->metered.is_metered && w->request.purpose != METERED_NEEDED);
	settle(f, s, w, FETCH_POSTPONED);
}

static enum err pump_queue(struct fetch *f, struct step *s, struct want_list *l, struct asking *a)
{
	enum err e = ERR_OK;
	uint32_t blocked = 0;

	for (struct want *w = l->first, *next; w && blocked < BLOCKED_MAX && !e; w = next) {
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): settle() takes it from the list. */
		const enum fetch_verdict verdict = admit(f, w);
		f->awaits_space |= verdict == FETCH_LATER;
		if (verdict == FETCH_LATER)
			break;
		note_copies(f, w);
		const struct choice choice = choose(f, w, s->now);
		next = w->next;
		if (verdict != FETCH_NOW || !choice.source) {
			if (verdict == FETCH_NOW)
				lack_source(f, s, w);
			else
				settle(f, s, w, verdict == FETCH_CANCEL ? ERR_CANCELED : ERR_NOSPC);
			next = l->first;
			continue;
		}
		const enum readiness readiness = prepare_request(f, w, choice.source, s->now);
		blocked += readiness == WAITS_FOR_ROOM;
		if (readiness != READY)
			continue;
		assert(!is_barred(f, w, choice.source)); /* I7 */
		mark_asked(f, s, w, choice.source, choice.delay);
		w->reason = choice.reason;
		e = send_request(f, s, a, w);
		if (w->class >= FETCH_PIN && s->now < f->crowd_until &&
		    source_set_is_empty(&w->offers) && l->count && ++f->run % RUN == 0) {
			list_turn(l, (uint32_t)rng_below(s->rng, l->count));
			next = l->first;
		}
	}
	return e;
}

static bool is_read(const struct want *w)
{
	for (uint32_t k = 0; k < w->waiters_count; k++)
		if (w->waiters[k].kind == WAITER_READ)
			return true;
	return false;
}

/* Another is asked if there is one.  Else a slow line is no silence; and a read has its own time.
 */
static void late(struct fetch *f, struct step *s, struct want *w)
{
	struct source *from = w->from;

	assert(from); /* I3 */
	const uint64_t silent = MAX(from->gave_at, w->ask.at) + FETCH_ASK_USEC;
	const uint64_t stays = choice_stays_until(&f->sources, from, w->reason, w->ask.at, s->now);

	from->has_timed_out |= silent <= s->now;
	if (s->now < stays && is_patient(f, w, s->now)) {
		w->due = limit_wait(f, w, MIN(stays, s->now + FETCH_LATE_USEC), s->now);
		list_join(&f->asked, w, false);
	} else if (anybody(f, w, from, true) || (silent <= s->now && is_read(w))) {
		source_late(from, &w->ask, s->now);
		w->passed = silent <= s->now ? NULL : from;
		w->passed_below = w->ranged ? w->m.below : (struct span){0, 0};
		source_set_put(&w->late, from, true);
		enqueue(f, w);
	} else if (silent <= s->now) {
		refused(f, s, w, from);
	} else {
		w->due = MIN(silent, s->now + 4 * (uint64_t)FETCH_LATE_USEC);
		list_join(&f->asked, w, false);
	}
}

static void look_who_is_late(struct fetch *f, struct step *s)
{
	/* Hooks may take any want away: so each goes from the front to the end. */
	for (uint32_t k = f->asked.count; k > 0 && f->asked.first; k--) {
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): late() takes it from the front. */
		if (f->asked.first->due <= s->now)
			late(f, s, f->asked.first);
		else
			list_join(&f->asked, f->asked.first, false);
	}
	f->late_at = UINT64_MAX;
	for (const struct want *w = f->asked.first; w; w = w->next)
		f->late_at = MIN(f->late_at, w->due);
}

/* Return the class that a pump visits in the k-th place. */
static size_t class_at(size_t k, uint32_t first_lane)
{
	if (k < FETCH_PIN)
		return k;
	const size_t base = k < FETCH_KEEP ? FETCH_PIN : FETCH_KEEP;

	return base + (k - base + first_lane) % LANES;
}

enum err fetch_pump(struct fetch *f, struct step *s)
{
	struct asking a;
	enum err e = ERR_OK;

	if (f->late_at <= s->now)
		look_who_is_late(f, s);
	if (!f->stirred && !f->awaits_space && f->paced_at > s->now)
		return inquiry_flush(&f->inquirer, s);
	f->awaits_space = false;
	a.peer = a.count = a.type = 0;
	a.urgent = false;
	a.patch_requests = (struct wr){0};
	a.below = (struct span){0, 0};
	f->paced_at = UINT64_MAX;
	for (uint32_t k = 0; k < f->sources.places; k++)
		f->sources.at[k].planned = f->sources.at[k].reserved = 0;
	const uint32_t first_lane = lanes_begin(&f->lanes);

	for (size_t k = 0; f->sources_count && k < 2 * FETCH_CLASSES && !e; k++)
		e = pump_queue(f, s, &f->queue[class_at(k / 2, first_lane)][k % 2], &a);
	f->stirred = false;
	if (!f->wants.count)
		hashtable_free(&f->wants);
	if (!e)
		e = send_off(s, &a);
	wr_fini(&a.patch_requests);
	return e ? e : inquiry_flush(&f->inquirer, s);
}

uint64_t fetch_deadline(const struct fetch *f)
{
	return MIN(f->asked.first ? f->late_at : UINT64_MAX, f->paced_at);
}
