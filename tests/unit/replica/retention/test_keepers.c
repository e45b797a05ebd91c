// SPDX-License-Identifier: MIT
/* test_keepers.c - whose promise counts, for what, and what may go because of it */
#include "brakefix.h"
#include "replica/node_impl.h"

#define SECOND (1000u * 1000)

static void calm(struct pair *p)
{
	for (int k = 0; k < 3; k++) {
		pair_run(p);
		pair_wait(p, SECOND);
	}
	pair_run(p);
}

static void hold(struct side *s, enum event_kind kind, struct inode_id id, bool yes)
{
	struct event ev = {.kind = kind, .hold = {.inode = id, .yes = yes, .bytes = UINT64_MAX}};
	const enum err e = pair_step(s, &ev);

	assert_true(!e || e == ERR_NODATA);
}

/* Of two chunks, made of those bytes. */
static struct inode_id put(struct side *s, const char *name, uint8_t first, uint8_t second)
{
	static uint8_t data[2 * PAIR_CHUNK];

	memset(data, first, PAIR_CHUNK);
	memset(data + PAIR_CHUNK, second, PAIR_CHUNK);
	return pair_put(s, name, BYTES_OF(data));
}

static uint64_t chunks_here(struct side *s, struct inode_id file)
{
	struct node_stat st;
	uint64_t local;

	assert_int_equal(node_stat(s->node, file, 0, &st), ERR_OK);
	assert_int_equal(node_local_bytes(s->node, st.a.content, &local), ERR_OK);
	return local / PAIR_CHUNK;
}

/* Without hearing anything meanwhile. */
static uint64_t after_eviction(struct side *s, struct inode_id file)
{
	hold(s, EV_EVICT, INODE_ROOT, true);
	while (evict_is_busy(s->node->evict))
		assert_int_equal(pair_step(s, &(struct event){.kind = EV_TICK}), ERR_OK);
	return chunks_here(s, file);
}

static void move(struct side *s, const char *name, struct inode_id from, struct inode_id to)
{
	struct event ev = {.kind = EV_RENAME,
			   .rename = {from, to, bytes_text(name), bytes_text(name), 0}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

/* Each holds the other's promise, and neither has heard that the other stops. */
static void test_two_keepers_stop_at_once(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const struct inode_id f = put(&p.a, "f", 1, 2);
	hold(&p.a, EV_KEEP, INODE_ROOT, true);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	calm(&p);
	pair_unlink(&p);
	hold(&p.a, EV_KEEP, INODE_ROOT, false);
	hold(&p.b, EV_KEEP, INODE_ROOT, false);
	assert_int_equal(after_eviction(&p.a, f), 2);
	assert_int_equal(after_eviction(&p.b, f), 2);
	pair_link(&p);
	calm(&p);
	assert_int_equal(after_eviction(&p.a, f), 2);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	calm(&p);
	assert_int_equal(after_eviction(&p.a, f), 0);
	pair_fini(&p);
}

/* Nor does a promise cover what is written, or comes into its subtree, after it. */
static void test_a_subtree_and_its_past(void **state)
{
	struct inode_id kept, other, but;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_int_equal(pair_mkdir(&p.a, "kept", &kept), ERR_OK);
	assert_int_equal(pair_mkdir(&p.a, "other", &other), ERR_OK);
	assert_int_equal(pair_mkdir(&p.a, "but", &but), ERR_OK);
	const struct inode_id f[] = {put(&p.a, "0", 1, 2), put(&p.a, "1", 3, 4),
				     put(&p.a, "2", 5, 6), put(&p.a, "3", 7, 8)};
	move(&p.a, "0", INODE_ROOT, kept);
	move(&p.a, "2", INODE_ROOT, other);
	move(&p.a, "3", INODE_ROOT, but);
	move(&p.a, "but", INODE_ROOT, kept);
	pair_run(&p);
	hold(&p.b, EV_KEEP, kept, true);
	hold(&p.b, EV_KEEP, but, false);
	calm(&p);
	pair_unlink(&p);
	move(&p.a, "1", INODE_ROOT, kept);
	move(&p.a, "other", INODE_ROOT, kept);
	for (size_t k = 0; k < 4; k++) {
		assert_int_equal(chunks_here(&p.b, f[k]), k ? 0 : 2);
		assert_int_equal(after_eviction(&p.a, f[k]), k ? 2 : 0);
	}
	pair_link(&p);
	calm(&p);
	for (size_t k = 0; k < 4; k++) {
		assert_int_equal(after_eviction(&p.a, f[k]), k < 3 ? 0 : 2);
		assert_int_equal(chunks_here(&p.b, f[k]), k < 3 ? 2 : 0);
	}
	pair_fini(&p);
}

static void test_a_pin_follows_a_union(void **state)
{
	struct inode_id ours, theirs;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	pair_unlink(&p);
	assert_int_equal(pair_mkdir(&p.a, "d", &theirs), ERR_OK);
	assert_int_equal(pair_mkdir(&p.b, "d", &ours), ERR_OK);
	const struct inode_id f = put(&p.a, "f", 1, 2), beside = put(&p.a, "beside", 3, 4);
	move(&p.a, "f", INODE_ROOT, theirs);
	hold(&p.b, EV_PIN, ours, true);
	calm(&p);
	pair_link(&p);
	calm(&p);
	assert_int_equal(chunks_here(&p.b, f), 2);
	assert_int_equal(chunks_here(&p.b, beside), 0);
	pair_fini(&p);
}

/* A chunk stays if any file that has it must. */
static void test_shared_chunks_are_spared(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	const struct inode_id f = put(&p.a, "f", 1, 2), pinned = put(&p.a, "pinned", 1, 3),
			      open = put(&p.a, "open", 4, 5);
	calm(&p);
	pair_unlink(&p);
	const struct inode_id g = put(&p.a, "g", 6, 4);
	hold(&p.a, EV_PIN, pinned, true);
	const uint64_t file = pair_open(&p.a, open, false);
	assert_int_equal(after_eviction(&p.a, f), 1);
	assert_int_equal(chunks_here(&p.a, pinned) + chunks_here(&p.a, open), 4);
	assert_int_equal(pair_close(&p.a, file, false), ERR_OK);
	assert_int_equal(after_eviction(&p.a, open), 1);
	assert_int_equal(chunks_here(&p.a, g), 2);
	pair_fini(&p);
}

/* Equal contents that two devices wrote are sealed twice, and either may come to be shown. */
static void test_what_is_hidden_is_kept(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	pair_unlink(&p);
	const struct inode_id f = put(&p.a, "f", 1, 2), g = put(&p.b, "f", 1, 2);
	pair_link(&p);
	hold(&p.a, EV_KEEP, INODE_ROOT, true);
	calm(&p);
	assert_int_equal(pair_entries(&p.a), 1);
	assert_int_equal(chunks_here(&p.a, f) + chunks_here(&p.a, g), 4);
	pair_fini(&p);
}

/* A keeper that has found damage takes back its promise for that file. */
static void test_no_promise_without_all(void **state)
{
	struct node_keeping k;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	const struct inode_id f = put(&p.a, "f", 1, 2);
	calm(&p);
	for (int n = 0; n < 2; n++) {
		struct side *s = n ? &p.b : &p.a;
		struct event ev = {.kind = EV_DAMAGED, .piece.name = p.a.pieces[0].name};
		uint32_t stored;
		uint8_t kind;
		pair_unlink(&p);
		assert_int_equal(
			mapping_piece(s->kv, &ev.piece.name, &ev.piece.addr, &kind, &stored),
			ERR_OK);
		assert_int_equal(pair_step(s, &ev), ERR_OK);
		assert_int_equal(pair_step(s, &ev), ERR_NOENT);
	}
	pair_link(&p);
	calm(&p);
	node_keeping(p.b.node, &k);
	assert_int_equal(k.lacking, 1);
	assert_int_equal(after_eviction(&p.a, f), 1);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	const struct inode_id g = put(&p.a, "g", 3, 4);
	calm(&p);
	assert_int_equal(after_eviction(&p.a, g), 0);
	pair_fini(&p);
}

static uint32_t copies(struct side *s, struct inode_id file)
{
	struct node_holding h;

	node_holding(s->node, file, &h);
	return h.copies;
}

/* Add a writer that gives A the names of its files but not their contents, and make B a keeper. */
static struct side *lose_files(struct pair *p, struct inode_id *files, unsigned count)
{
	struct side *author = pair_add(p, "author");
	uint8_t data[4096] = {0};
	char name[16];

	hold(&p->b, EV_KEEP, INODE_ROOT, true);
	calm(p);
	pair_let_in(&p->a, author, ROLE_WRITER);
	pair_unlink(p);
	for (unsigned k = 0; k < count; k++) {
		name_of(k, name);
		memcpy(data, &k, sizeof(k));
		data[sizeof(k)] = 1;
		files[k] = count > 1 ? pair_put(author, name, BYTES_OF(data))
				     : put(author, name, 1, 2);
	}
	pair_meet(&p->a, author);
	calm(p);
	pair_meet(&p->a, &p->b);
	return author;
}

static void test_a_lost_file_is_excluded(void **state)
{
	struct inode_id lost, listed[2];
	struct node_keeping k;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct side *author = lose_files(&p, &lost, 1);
	const struct device_id *keeper = &p.b.config.device.pub;
	const struct inode_id other = put(&p.a, "other", 3, 4);
	calm(&p);
	assert_int_equal(copies(&p.a, other), 1);
	assert_int_equal(copies(&p.a, lost), 0);
	node_keeping(p.a.node, &k);
	assert_int_equal(k.complete, 0);
	assert_int_equal(node_missed(p.a.node, keeper, listed, 2), 1);
	assert_true(inode_equal(listed[0], lost));
	assert_false(node_misses(p.a.node, other, keeper));
	/* By this test, the first release decides whether a promise counts. */
	assert_false(vector_covers(node_vector(p.a.node),
				   stable_promise_of(p.a.node->stable, keeper)->through));

	pair_meet(&p.a, author);
	calm(&p); /* The promise is announced, and then requested. */
	calm(&p);
	assert_int_equal(copies(author, other), 1);
	assert_int_equal(after_eviction(author, lost), 2);

	pair_meet(&p.b, author);
	calm(&p);
	assert_int_equal(chunks_here(&p.b, lost), 2);
	assert_int_equal(node_missed(author->node, keeper, listed, 2), 0);
	assert_int_equal(after_eviction(author, lost), 0);
	pair_fini(&p);
}

static void test_more_lost_files_than_a_promise_names(void **state)
{
	static struct inode_id lost[KEEPERS_EXCLUSIONS_MAX + 1];
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	(void)lose_files(&p, lost, ARRAY_LEN(lost));
	const struct inode_id other = put(&p.a, "other", 3, 4);
	calm(&p);
	assert_int_equal(copies(&p.a, other), 1);
	for (size_t k = 0; k < ARRAY_LEN(lost); k++)
		assert_int_equal(copies(&p.a, lost[k]), 0);
	pair_fini(&p);
}

/* An eviction must start again after a new exclusion, as it does after a withdrawal. */
static void test_a_new_exclusion_withdraws(void **state)
{
	const struct where bundle = {1, 5}, exclusion = ack_exclusion((struct inode_id){7, 3});
	const struct where entries[] = {bundle, exclusion};
	const struct ack_promise none = {.through = NULL},
				 all = {.through = vector_new(entries, 1)},
				 most = {.through = vector_new(entries, 2)};

	(void)state;
	assert_true(ack_withdraws(&most, &all));
	assert_true(ack_withdraws(&none, &most));
	assert_false(ack_withdraws(&most, &most));
	assert_false(ack_withdraws(&all, &most));
	assert_false(ack_withdraws(&most, &none));
	vector_unref(all.through);
	vector_unref(most.through);
}

/* Both when the directory is kept, and when it is the one that is not. */
static void test_keep_follows_a_union(void **state)
{
	(void)state;
	for (int yes = 0; yes < 2; yes++) {
		struct inode_id ours, theirs;
		struct node_holding h;
		struct pair p;

		pair_init(&p, ROLE_WRITER);
		pair_unlink(&p);
		assert_int_equal(pair_mkdir(&p.a, "d", &theirs), ERR_OK);
		assert_int_equal(pair_mkdir(&p.b, "d", &ours), ERR_OK);
		const struct inode_id f = put(&p.a, "f", 1, 2), beside = put(&p.a, "beside", 3, 4);
		move(&p.a, "f", INODE_ROOT, theirs);
		hold(&p.b, EV_KEEP, INODE_ROOT, !yes);
		hold(&p.b, EV_KEEP, ours, yes);
		calm(&p);
		pair_link(&p);
		calm(&p);
		node_holding(p.b.node, f, &h);
		assert_int_equal(h.kept, yes);
		assert_int_equal(copies(&p.a, f), yes);
		assert_int_equal(copies(&p.a, beside), !yes);
		assert_int_equal(chunks_here(&p.b, yes ? f : beside), 2);
		pair_fini(&p);
	}
}

/* One that is put out counts no more. */
static void test_a_keeper_is_retired(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	const struct inode_id f = put(&p.a, "f", 1, 2);
	calm(&p);
	pair_unlink(&p);
	assert_int_equal(decide(&p.a, MEMBER_RETIRE), ERR_OK);
	assert_int_equal(after_eviction(&p.a, f), 2);
	pair_fini(&p);
}

/* The keeper has another bundle under the same number, of the life that the image was taken from.
 */
static void test_a_store_that_was_put_back(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	calm(&p);
	const struct side *image = pair_copy(&p.a);
	(void)put(&p.a, "f", 1, 2);
	calm(&p);
	assert_non_null(stable_promise_of(p.a.node->stable, &p.b.config.device.pub));
	pair_unlink(&p);
	pair_put_back(&p.a, image);
	pair_start(&p.a);
	const struct inode_id g = put(&p.a, "g", 3, 4);
	pair_link(&p);
	do {
		if (chunks_here(&p.a, g) == 2 && after_eviction(&p.a, g) < 2)
			assert_int_equal(chunks_here(&p.b, g), 2);
		pair_wait(&p, SECOND / 10);
	} while (pair_run_one(&p));
	pair_fini(&p);
}

/* A file that was opened while the clock was ahead does not stay the most recent one. */
static void test_a_use_in_the_future(void **state)
{
	struct inode_id f[2];
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	f[0] = put(&p.a, "early", 1, 2);
	f[1] = put(&p.a, "late", 3, 4);
	calm(&p);
	pair_unlink(&p);
	for (size_t k = 0; k < ARRAY_LEN(f); k++) {
		p.a.skew_ms = k ? 0 : INT64_C(365) * 86400000;
		assert_int_equal(pair_close(&p.a, pair_open(&p.a, f[k], false), false), ERR_OK);
	}
	struct event ev = {.kind = EV_EVICT,
			   .hold = {.inode = INODE_ROOT, .yes = true, .bytes = PAIR_CHUNK}};
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	pair_run(&p);
	assert_int_equal(chunks_here(&p.a, f[0]), 0);
	assert_int_equal(chunks_here(&p.a, f[1]), 2);
	pair_fini(&p);
}

/* Whole files go, those first that were opened longest ago. */
static void test_as_much_as_is_asked(void **state)
{
	struct inode_id f[20];
	struct pair p;
	char name[16];

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	for (uint8_t k = 0; k < ARRAY_LEN(f); k++) {
		name_of(k, name);
		f[k] = put(&p.a, name, k + 1, k + 101);
	}
	calm(&p);
	for (size_t k = ARRAY_LEN(f); k-- > 0; pair_wait(&p, SECOND))
		assert_int_equal(pair_close(&p.a, pair_open(&p.a, f[k], false), false), ERR_OK);
	struct event ev = {.kind = EV_EVICT,
			   .hold = {.inode = INODE_ROOT, .bytes = 9 * PAIR_CHUNK}};
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	pair_run(&p);
	for (size_t k = 0; k < ARRAY_LEN(f); k++)
		assert_int_equal(chunks_here(&p.a, f[k]), k < 15 ? 2 : 0);
	pair_fini(&p);
}

static void tick(struct side *s)
{
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_TICK}), ERR_OK);
}

/* Its walk is in the order of names, and takes many steps. */
static void test_a_directory_slips_behind_the_walk(void **state)
{
	struct inode_id dir;
	struct pair p;
	char name[16];

	(void)state;
	pair_init(&p, ROLE_WRITER);
	for (unsigned k = 0; k < DUTY_LOOKS + 10; k++) {
		name_of(k, name);
		assert_int_equal(pair_mkdir(&p.a, name, &dir), ERR_OK);
	}
	assert_int_equal(pair_mkdir(&p.a, "z", &dir), ERR_OK);
	const struct inode_id f = put(&p.a, "f", 1, 2);
	move(&p.a, "f", INODE_ROOT, dir);
	calm(&p);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	tick(&p.b);
	assert_int_equal(pair_rename(&p.b, "z", "a"), ERR_OK);
	calm(&p);
	assert_int_equal(chunks_here(&p.b, f), 2);
	pair_fini(&p);
}

static void spoil(struct side *s, const struct hash *name)
{
	struct event ev = {.kind = EV_DAMAGED, .piece.name = *name};
	uint32_t stored;
	uint8_t kind;

	assert_int_equal(mapping_piece(s->kv, name, &ev.piece.addr, &kind, &stored), ERR_OK);
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

/* The keeper needs what the other is about to give up. */
static void test_damage_stops_an_eviction(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	const struct inode_id f = put(&p.a, "f", 1, 2);
	struct inode_id dir;
	char name[16];
	for (unsigned k = 0; k < 2 * EVICT_LOOKS; k++) {
		name_of(k, name);
		assert_int_equal(pair_mkdir(&p.a, name, &dir), ERR_OK);
	}
	calm(&p);
	spoil(&p.b, &p.a.pieces[0].name);
	hold(&p.a, EV_EVICT, INODE_ROOT, true);
	/* An unconfirmed directory makes it walk the tree a second time. */
	assert_int_equal(pair_mkdir(&p.a, "late", &dir), ERR_OK);
	for (int k = 0; k < 3; k++) /* it has chosen, and looks for what to spare */
		tick(&p.a);
	tick(&p.b);
	while (stable_promise_of(p.a.node->stable, &p.b.config.device.pub))
		assert_true(pair_run_one(&p));
	pair_unlink(&p);
	assert_int_equal(chunks_here(&p.a, f), 2);
	for (int k = 0; k < 10; k++)
		tick(&p.a);
	assert_int_equal(chunks_here(&p.a, f), 2);
	pair_fini(&p);
}

static bool is_kept(struct side *s, struct inode_id id)
{
	struct node_holding h;

	node_holding(s->node, id, &h);
	return h.kept;
}

/* Also of a directory that has been removed, and has no path to be named by. */
static void test_a_word_ends_those_below(void **state)
{
	struct inode_id top, sub;
	struct node_keeping k;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_int_equal(pair_mkdir(&p.a, "top", &top), ERR_OK);
	assert_int_equal(pair_mkdir(&p.a, "sub", &sub), ERR_OK);
	move(&p.a, "sub", INODE_ROOT, top);
	for (int n = 0; n < 4; n++) {
		const bool yes = n & 1;
		hold(&p.a, EV_KEEP, INODE_ROOT, yes);
		hold(&p.a, EV_KEEP, sub, !yes);
		assert_int_equal(is_kept(&p.a, sub), !yes);
		hold(&p.a, EV_KEEP, n & 2 ? top : INODE_ROOT, yes);
		assert_int_equal(is_kept(&p.a, sub), yes);
		node_keeping(p.a.node, &k);
		assert_int_equal(k.keeps, yes);
	}
	pair_fini(&p);
}

static void test_a_pin_outlives_a_save(void **state)
{
	struct node_keeping k;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_READER);
	struct inode_id f = put(&p.a, "f", 1, 2);
	calm(&p);
	hold(&p.b, EV_PIN, f, true);
	for (uint8_t n = 0; n < 2; n++) {
		f = put(&p.a, "new", 3 + n, 5 + n);
		assert_int_equal(pair_rename(&p.a, "new", "f"), ERR_OK);
		calm(&p);
		assert_int_equal(chunks_here(&p.b, f), 2);
		pair_unlink(&p);
		pair_stop(&p.b);
		pair_start(&p.b);
		pair_link(&p);
	}
	hold(&p.b, EV_PIN, INODE_ROOT, false);
	node_keeping(p.b.node, &k);
	assert_int_equal(k.pins, 0);
	pair_fini(&p);
}

static void test_an_errand_outlives_an_unpin(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_READER);
	const struct inode_id f = put(&p.a, "f", 1, 2);
	calm(&p);
	struct event slow = {.kind = EV_POLICY, .policy.down = {1, 1}};
	assert_int_equal(pair_step(&p.b, &slow), ERR_OK);
	hold(&p.b, EV_FETCH, f, true);
	tick(&p.b);
	hold(&p.b, EV_PIN, INODE_ROOT, false);
	assert_int_equal(pair_step(&p.b, &(struct event){.kind = EV_POLICY}), ERR_OK);
	calm(&p);
	assert_int_equal(chunks_here(&p.b, f), 2);
	pair_fini(&p);
}

static void set_bucket(struct side *s, struct bucket_policy bucket)
{
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_POLICY, .policy.bucket = bucket}),
			 ERR_OK);
}

static void upload(struct side *s, uint64_t ticket)
{
	set_bucket(s, (struct bucket_policy){.is_used = true, .ticket = ticket});
	calm(s->pair);
}

static bool is_promised(struct pair *p, struct inode_id file)
{
	return node_holds(p->a.node, file, &p->b.config.device.pub) == COPY_PROMISED;
}

static void test_a_promise_waits_for_the_bucket(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	upload(&p.b, 0);
	const struct inode_id first = put(&p.a, "first", 1, 2);

	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	calm(&p);
	assert_int_equal(chunks_here(&p.b, first), 2);
	assert_int_equal(after_eviction(&p.a, first), 2);
	const uint64_t ticket = node_bucket_ticket(p.b.node);
	const struct inode_id second = put(&p.a, "second", 3, 4);

	calm(&p);
	upload(&p.b, ticket);
	assert_int_equal(after_eviction(&p.a, first), 0);
	assert_int_equal(after_eviction(&p.a, second), 2);
	upload(&p.b, node_bucket_ticket(p.b.node));
	assert_int_equal(after_eviction(&p.a, second), 0);
	pair_fini(&p);
}

static void test_a_lost_prefix_withdraws_the_promise(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const struct inode_id f = put(&p.a, "f", 1, 2);

	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	calm(&p);
	assert_true(is_promised(&p, f));
	set_bucket(&p.b, (struct bucket_policy){.is_used = true, .is_lost = true, .ticket = 99});
	calm(&p);
	assert_false(is_promised(&p, f));
	upload(&p.b, node_bucket_ticket(p.b.node) - 1);
	assert_false(is_promised(&p, f));
	upload(&p.b, node_bucket_ticket(p.b.node));
	assert_true(is_promised(&p, f));
	pair_fini(&p);
}

static void test_damage_ends_a_waiting_promise(void **state)
{
	struct event damaged = {.kind = EV_DAMAGED};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	upload(&p.b, 0);
	const struct inode_id f = put(&p.a, "f", 1, 2);

	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	calm(&p);
	const uint64_t ticket = node_bucket_ticket(p.b.node);

	pair_unlink(&p);
	damaged.piece.name = p.b.pieces[0].name;
	damaged.piece.addr = p.b.pieces[0].addr;
	assert_int_equal(pair_step(&p.b, &damaged), ERR_OK);
	upload(&p.b, ticket);
	pair_link(&p);
	calm(&p);
	assert_false(is_promised(&p, f));
	upload(&p.b, node_bucket_ticket(p.b.node));
	upload(&p.b, node_bucket_ticket(p.b.node));
	assert_true(is_promised(&p, f));
	pair_fini(&p);
}

static void test_downloads_wait_for_the_uploads(void **state)
{
	struct event policy = {.kind = EV_POLICY,
			       .policy.cache = {.backlog = 1000, .usage.stored = 1000}};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_int_equal(pair_step(&p.b, &policy), ERR_OK);
	const struct inode_id f = put(&p.a, "f", 1, 2);

	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	calm(&p);
	assert_int_equal(chunks_here(&p.b, f), 0);
	policy.policy.cache.usage.stored = 0;
	assert_int_equal(pair_step(&p.b, &policy), ERR_OK);
	calm(&p);
	assert_int_equal(chunks_here(&p.b, f), 2);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_two_keepers_stop_at_once),
		cmocka_unit_test(test_a_subtree_and_its_past),
		cmocka_unit_test(test_a_pin_follows_a_union),
		cmocka_unit_test(test_shared_chunks_are_spared),
		cmocka_unit_test(test_what_is_hidden_is_kept),
		cmocka_unit_test(test_no_promise_without_all),
		cmocka_unit_test(test_a_lost_file_is_excluded),
		cmocka_unit_test(test_more_lost_files_than_a_promise_names),
		cmocka_unit_test(test_a_new_exclusion_withdraws),
		cmocka_unit_test(test_keep_follows_a_union),
		cmocka_unit_test(test_a_keeper_is_retired),
		cmocka_unit_test(test_a_store_that_was_put_back),
		cmocka_unit_test(test_a_use_in_the_future),
		cmocka_unit_test(test_as_much_as_is_asked),
		cmocka_unit_test(test_a_directory_slips_behind_the_walk),
		cmocka_unit_test(test_damage_stops_an_eviction),
		cmocka_unit_test(test_a_word_ends_those_below),
		cmocka_unit_test(test_a_pin_outlives_a_save),
		cmocka_unit_test(test_an_errand_outlives_an_unpin),
		cmocka_unit_test(test_a_promise_waits_for_the_bucket),
		cmocka_unit_test(test_a_lost_prefix_withdraws_the_promise),
		cmocka_unit_test(test_damage_ends_a_waiting_promise),
		cmocka_unit_test(test_downloads_wait_for_the_uploads),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
