// SPDX-License-Identifier: MIT
/* hearer.c - a node that only hears, and those who write what it hears */
#include "hearer.h"
#include "fake_suite.h"
#include "replay.h"
#include "replica/node_impl.h"
#include "replica/parts/replay/node_rebuild.h"
#include "replica/tree/view_impl.h"
#include <stdlib.h>

#define SESSION 7
#define INCS_EACH ((UINT64_C(1) << 63) / (AUTHORS + 1) + 1)

/* ---- the folder ---- */

static void roster_entry(struct wr *journal, struct bytes record)
{
	wr_u8(journal, J_ROSTER);
	wr_u32(journal, (uint32_t)record.len);
	wr_bytes(journal, record);
}

static void admit(struct folder *f, size_t k)
{
	struct author *a = &f->who[k];
	const char name[] = {(char)('A' + k), 0};
	struct wr record = {0};
	uint8_t seed[32];

	memset(seed, (int)k + 1, sizeof(seed));
	sign_pair_init(&a->pair, seed);
	do
		a->inc = hash_incarnation(&f->config.folder, &a->pair.pub, ++a->nonce);
	while (a->inc / INCS_EACH != k); /* where ties go by the number they go by the name */
	struct member_record m = {.kind = MEMBER_ADD,
				  .role = k < AUTHORS ? ROLE_WRITER : ROLE_READER,
				  .folder = f->config.folder,
				  .author = f->config.device.pub,
				  .subject = a->pair.pub,
				  .parents_count = 1,
				  .name = bytes_text(name)};
	m.parents[0] = f->head;
	member_encode(&record, &m, &f->config.device);
	hash_blake(wr_view(&record), &f->head);
	roster_entry(&f->founding, wr_view(&record));
	wr_fini(&record);
	if (k >= AUTHORS)
		return;
	struct author *next = &f->who[NEXT + k];
	*next = *a;
	do
		next->inc = hash_incarnation(&f->config.folder, &a->pair.pub, ++next->nonce);
	while (next->inc / INCS_EACH != k);
}

void folder_init(struct folder *f)
{
	const uint8_t seed[32] = {99};
	struct hearer h;
	struct node_keys keys;

	memset(f, 0, sizeof(*f));
	seal_use_fake(true);
	sign_pair_init(&f->config.device, seed);
	memcpy(f->config.device_name, "founder", 8);
	must(node_found(&f->config, bytes_text("folder"), 1, &f->founding) == ERR_OK, "node_found");
	struct rd r = rd_of(wr_view(&f->founding));
	for (int k = 0; k < 2; k++) { /* the founding record, and the founder's keys */
		rd_u8(&r);
		hash_blake(rd_bytes(&r, rd_u32(&r)), &f->head);
	}
	for (size_t k = 0; k <= AUTHORS; k++)
		admit(f, k);
	f->decided = f->head;
	hearer_init(&h, f, &f->config.brake);
	node_keys(h.node, &keys);
	f->keys = keys.newest;
	hearer_fini(&h);
}

void folder_rewind(struct folder *f)
{
	for (size_t k = 0; k < LIVES; k++) {
		struct author *a = &f->who[k];
		vector_unref(a->vec);
		free(a->hashes);
		a->vec = NULL;
		a->hashes = NULL;
		a->seq = 0;
		a->follows = (struct where){0, 0};
	}
	f->decided = f->head;
}

void folder_fini(struct folder *f)
{
	folder_rewind(f);
	wr_fini(&f->founding);
}

/* What a vector says that the one before did not; its author's own log is not in it. */
static struct vector *delta_of(uint64_t inc, const struct vector *was, const struct vector *is)
{
	struct vector *all = vector_join(was, is), *delta = NULL;

	for (uint32_t k = 0; all && k < all->count; k++) {
		const uint64_t of = all->at[k].inc, seq = vector_get(is, of);
		struct vector *less = delta;
		if (of == inc || vector_get(was, of) == seq)
			continue;
		delta = vector_with(less, of, seq ? seq : LOG_DELTA_GONE);
		vector_unref(less);
	}
	vector_unref(all);
	return delta ? delta : vector_new(NULL, 0);
}

/* ---- what they have written ---- */

struct authored { /* a bundle of one of them */
	struct folder *f;
	const struct world *w;
	const struct published *what;
	const uint8_t *reads; /* of each member, which life its author knows */
	size_t who;
};

/* The life that made the bundle that its author knows under that number. */
static const struct author *maker_of(const struct authored *b, struct where in)
{
	size_t k = 0;

	while (k < AUTHORS && b->f->who[k].inc != in.inc && b->f->who[NEXT + k].inc != in.inc)
		k++;
	must(k < AUTHORS, "an incarnation of no member");
	if (b->f->who[k].inc != in.inc)
		return &b->f->who[NEXT + k];
	for (k = b->reads[k]; b->w->copied[k] && in.seq <= b->w->logs[k].common;)
		k = b->w->copied[k] - 1u;
	return &b->f->who[k];
}

/* Whether all that it names is made. */
static bool ready(const struct authored *b)
{
	const struct vector *v = b->what->vec;
	const struct where follows = b->f->who[b->who].follows;

	if (follows.seq && maker_of(b, follows)->seq < follows.seq)
		return false;
	for (uint32_t k = 0; v && k < v->count; k++)
		if (maker_of(b, v->at[k])->seq < v->at[k].seq)
			return false;
	return true;
}

static struct bundle_tag *tags_of(const struct authored *b, const struct vector *delta)
{
	struct bundle_tag *t = must_alloc(NULL, (delta->count + 1) * sizeof(*t));

	memset(t, 0, (delta->count + 1) * sizeof(*t));
	for (uint32_t k = 0; k < delta->count; k++) {
		const struct where in = delta->at[k];
		if (in.seq != LOG_DELTA_GONE)
			t[k] = bundle_tag_of(&maker_of(b, in)->hashes[in.seq - 1]);
	}
	return t;
}

static void sign(const struct authored *b, struct wr *raw)
{
	static const uint8_t nonce[SEAL_NONCE];
	const struct folder *f = b->f;
	struct author *a = &b->f->who[b->who];
	struct wr sealed = {0};
	struct bundle_head h = {.folder = f->config.folder,
				.device = a->pair.pub,
				.nonce = a->nonce,
				.inc = a->inc,
				.seq = a->seq + 1,
				.roster = f->head,
				.epoch = f->keys.epoch};

	if (a->seq)
		h.prev = a->hashes[a->seq - 1];
	if (a->follows.inc)
		h.roster = a->born;
	if (!a->seq && a->follows.seq) {
		h.follows = a->follows;
		h.follows_tag = bundle_tag_of(&maker_of(b, h.follows)->hashes[h.follows.seq - 1]);
	}
	h.delta = delta_of(a->inc, a->vec, b->what->vec);
	h.tags = tags_of(b, h.delta);
	seal_piece(&sealed, &f->keys, &f->config.folder, SEAL_BUNDLE, 0,
		   (uint32_t)b->what->bytes.len, wr_view(&b->what->bytes), nonce);
	h.body = wr_view(&sealed);
	bundle_encode(raw, &h);
	bundle_sign(raw, 0, &a->pair);
	bundle_head_fini(&h);
	wr_fini(&sealed);
	a->hashes = must_alloc(a->hashes, (a->seq + 1) * sizeof(*a->hashes));
	bundle_hash(wr_view(raw), &a->hashes[a->seq++]);
	vector_unref(a->vec);
	a->vec = vector_ref(b->what->vec);
}

/* Another life begins where it was copied; false: there its first one is not yet. */
static bool begin_life(struct folder *f, const struct world *w, size_t who)
{
	const struct own_log *l = &w->logs[who];
	const struct author *of = &f->who[w->copied[who] - 1];
	struct author *a = &f->who[who];

	if (a->hashes)
		return true;
	if (of->seq < l->common || (w->copied[w->copied[who] - 1] && !of->hashes))
		return false;
	*a = *of;
	a->seq = l->common;
	a->vec = a->seq ? vector_ref(l->at[a->seq - 1].vec) : NULL;
	a->hashes = must_alloc(NULL, (a->seq + 1) * sizeof(*a->hashes));
	if (a->seq)
		memcpy(a->hashes, of->hashes, a->seq * sizeof(*a->hashes));
	return true;
}

/* Its next bundle, if there is one and its turn has come. */
static bool publish_next(struct folder *f, const struct world *w, size_t who, struct wr *raw)
{
	const struct own_log *l = &w->logs[who];

	if (w->copied[who] && !begin_life(f, w, who))
		return false;
	const uint64_t seq = f->who[who].seq;
	if (seq == l->count)
		return false;
	const struct authored b = {f, w, &l->at[seq], w->at[who]->reads, who};
	if (!ready(&b))
		return false;
	sign(&b, raw);
	return true;
}

void folder_publish(struct folder *f, const struct world *w, made_fn *made, void *arg)
{
	bool more = true;

	while (more) {
		more = false;
		for (size_t k = 0; k < LIVES; k++) {
			struct wr raw = {0};
			if (w->at[k] && publish_next(f, w, k, &raw)) {
				made(arg, k, wr_view(&raw));
				more = true;
			}
			wr_fini(&raw);
		}
	}
	for (size_t k = 0; k < LIVES; k++)
		must(!w->at[k] || f->who[k].seq == w->logs[k].count, "all is published");
}

void folder_next(struct folder *f, size_t who, uint64_t seq)
{
	struct author *a = &f->who[NEXT + who];

	a->follows = (struct where){f->who[who].inc, seq};
	a->born = f->decided;
}

/* ---- what is decided about them ---- */

bool folder_decision(struct bytes word, struct member_record *ret)
{
	static const struct {
		const char *word;
		enum member_kind kind;
	} kinds[] = {{"remove", MEMBER_REMOVE},
		     {"retire", MEMBER_RETIRE},
		     {"reject", MEMBER_REJECT},
		     {"reader", MEMBER_ROLE},
		     {"accept", MEMBER_ACCEPT}};

	for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
		if (!bytes_equal(word, bytes_text(kinds[k].word)))
			continue;
		ret->kind = (uint8_t)kinds[k].kind;
		ret->role = kinds[k].kind == MEMBER_ROLE ? ROLE_READER : ROLE_NONE;
		return true;
	}
	return false;
}

void folder_decide(struct folder *f, const struct member_record *what, size_t who,
		   struct wr *message)
{
	struct member_record m = *what;
	struct wire_message wire = {.type = WIRE_ROSTER};
	struct wr record = {0}, list = {0};

	m.folder = f->config.folder;
	m.author = f->config.device.pub;
	m.subject = f->who[who].pair.pub;
	m.parents_count = 1;
	m.parents[0] = f->decided;
	member_encode(&record, &m, &f->config.device);
	hash_blake(wr_view(&record), &f->decided);
	wr_u32(&list, (uint32_t)record.len);
	wr_bytes(&list, wr_view(&record));
	wire.roster.count = 1;
	wire.roster.rest = wr_view(&list);
	wire_encode(message, &wire);
	wr_fini(&record);
	wr_fini(&list);
}

/* ---- the node ---- */

static enum err opened(void *arg, struct bytes raw, struct bundle **ret)
{
	const struct folder *f = ((struct hearer *)arg)->folder;
	struct bundle *b = must_alloc(NULL, sizeof(*b));
	struct seal_info info;

	memset(b, 0, sizeof(*b));
	b->raw = must_alloc(NULL, raw.len);
	memcpy(b->raw, raw.at, raw.len);
	b->raw_len = raw.len;
	must(bundle_decode((struct bytes){b->raw, raw.len}, &b->head) == ERR_OK, "bundle_decode");
	bundle_hash(raw, &b->hash);
	b->plain = must_alloc(NULL, b->head.body.len);
	must(seal_open(b->head.body, &f->keys, &f->config.folder, SEAL_BUNDLE, b->plain, &info) ==
		     ERR_OK,
	     "seal_open");
	must(bundle_records(b, info.plain_len) == ERR_OK, "bundle_records");
	*ret = b;
	return ERR_OK;
}

static void append(struct hearer *h, struct bytes payload)
{
	if (!payload.len)
		return;
	if (h->frames_count == h->frames_room) {
		h->frames_room = 2 * h->frames_room + 16;
		h->frames = must_alloc(h->frames, h->frames_room * sizeof(h->frames[0]));
	}
	wr_bytes(&h->journal, payload);
	h->frames[h->frames_count++] = h->journal.len;
}

/* The view once more from the journal, as its owner does it when it is told to. */
static void rebuild(struct hearer *h, struct actions *acts)
{
	enum err e;

	h->rebuilt++;
	must(node_rebuild_begin(h->node) == ERR_OK, "node_rebuild_begin");
	h->node->config.rules = RULE_SEEN_REMOVAL; /* for the new tree only: see hearer_init() */
	while ((e = node_rebuild_prepare(h->node)) == ERR_AGAIN)
		;
	must(e == ERR_OK, "node_rebuild_prepare");
	h->node->config.rules = h->config.rules;
	for (uint32_t k = 0; k < h->frames_count; k++) {
		size_t at = k ? h->frames[k - 1] : 0;
		struct bytes payload = {h->journal.at + at, h->frames[k] - at};
		must(node_rebuild_frame(h->node, at, payload, opened, h) == ERR_OK,
		     "node_rebuild_frame");
	}
	must(node_rebuild_end(h->node, acts) == ERR_OK, "node_rebuild_end");
}

static void note(struct hearer *h, const struct actions *acts)
{
	struct node_counts counts;
	struct node_aside aside[AUTHORS];

	for (uint32_t k = 0; k < acts->count; k++) {
		const struct action *a = &acts->at[k];
		must(a->kind != ACT_DROP, "the session goes on");
		if (a->kind != ACT_REPORT || !a->report.warn)
			continue;
		if (strstr(a->report.text, "two different histories") ||
		    strstr(a->report.text, "do not fit their author's history"))
			h->forked++;
		else if (!strstr(a->report.text, "peerfs accept"))
			h->warned++;
	}
	node_counts(h->node, &counts);
	h->waited |= counts.waiting_bundles > 0;
	uint32_t count = node_aside(h->node, aside, AUTHORS);
	for (uint32_t k = 0; k < count; k++)
		h->braked |= aside[k].why == ASIDE_BRAKE;
}

static void step(struct hearer *h, struct event *ev)
{
	struct actions acts = {0};

	ev->now_usec = h->now += 1000;
	ev->wall_ms = HEARER_WALL_MS;
	ev->journal_at = h->journal.len;
	must(node_step(h->node, ev, &acts) == ERR_OK, "node_step");
	append(h, wr_view(&acts.journal));
	for (int k = 0; node_wants_rebuild(h->node); k++) {
		struct node_fork f;
		must(k == 0 || node_forks(h->node, &f, 1), "one rebuild is enough");
		must(k < NODE_REBUILD_BURST, "rebuilds come to an end");
		rebuild(h, &acts);
	}
	note(h, &acts);
	actions_fini(&acts);
}

void hearer_init(struct hearer *h, const struct folder *f, const struct brake_limits *brake)
{
	struct event start = {.kind = EV_START}, up = {.kind = EV_UP, .peer = SESSION};

	*h = (struct hearer){.folder = f, .config = f->config, .kv = kv_new_map()};
	h->config.brake = *brake;
	h->node = node_new(h->kv, &h->config);
	must(h->kv && h->node, "memory");
	/* Only its tree knows the rule.  The node would remove disputed files, and so endorse
	 * bundles. */
	node_view(h->node)->skips_discards = false;
	append(h, wr_view(&f->founding));
	must(node_replay(h->node, 0, wr_view(&f->founding), NULL, NULL) == ERR_OK, "node_replay");
	step(h, &start);
	up.up.device = f->who[AUTHORS].pair.pub;
	step(h, &up);
}

void hearer_fini(struct hearer *h)
{
	node_free(h->node);
	kv_free_map(h->kv);
	wr_fini(&h->journal);
	free(h->frames);
}

/* With what the step leaves to be done at once: a bundle may have waited for what came. */
static void steps(struct hearer *h, struct event *ev)
{
	struct event tick = {.kind = EV_TICK};

	step(h, ev);
	while (node_deadline(h->node) == 0)
		step(h, &tick);
}

void hearer_bundle(struct hearer *h, struct bytes raw)
{
	struct event ev = {.kind = EV_BUNDLE, .peer = SESSION};

	must(opened(h, raw, &ev.bundle.take) == ERR_OK, "opened");
	steps(h, &ev);
}

void hearer_roster(struct hearer *h, struct bytes message)
{
	struct event ev = {.kind = EV_ROSTER, .peer = SESSION};

	ev.message.bytes = message;
	steps(h, &ev);
}
