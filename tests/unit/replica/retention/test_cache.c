// SPDX-License-Identifier: MIT
/* test_cache.c - the limits of the cache, streamed reads, and what an eviction must spare */
#include "base/duration.h"
#include "brakefix.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_evict.h"
#include "replica/retention/rescue_list.h"
#include "replica/tree/history/history.h"

#define SECOND (UINT64_C(1000) * 1000)
#define FILE_BYTES (4 * PAIR_CHUNK)
#define MIB (UINT64_C(1) << 20)

/* Return the contents with a number, which are valid until the next call. */
static struct bytes contents(uint32_t number)
{
	static uint8_t data[FILE_BYTES];
	uint32_t state = number;

	for (size_t i = 0; i < sizeof(data); i++) {
		state = state * 1664525 + 1013904223;
		data[i] = (uint8_t)(state >> 24);
	}
	return BYTES_OF(data);
}

static uint64_t stored_bytes(struct side *s)
{
	struct hash name = {{0}};
	uint64_t sum = 0, addr;
	uint32_t stored;
	uint8_t kind;

	for (;;) {
		auto_wr next = {0};

		assert_int_equal(mapping_pieces(s->kv, &name, 1, &next), ERR_OK);
		if (!next.len)
			return sum;
		assert_int_equal(mapping_piece(s->kv, &name, &addr, &kind, &stored), ERR_OK);
		sum += stored;
	}
}

static void configure(struct side *s, uint64_t size, uint64_t available)
{
	struct event ev = {.kind = EV_POLICY};

	ev.policy.cache =
		(struct cache_policy){.size = size,
				      .keep_free = 10 * MIB,
				      .usage = {.stored = stored_bytes(s), .available = available}};
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

/* Let three seconds pass, and measure B's store whenever its replica asks. */
static void rest(struct pair *p)
{
	const struct cache_policy *policy = &p->b.node->cache->limits.policy;

	for (int k = 0; k < 6; k++) {
		pair_run(p);
		if (node_cache_wants_usage(p->b.node))
			configure(&p->b, policy->size, policy->usage.available);
		pair_wait(p, SECOND / 2);
	}
	pair_run(p);
}

static void hold(struct side *s, enum event_kind kind, struct inode_id id)
{
	struct event ev = {.kind = kind, .hold = {.inode = id, .yes = true, .bytes = UINT64_MAX}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static uint64_t local_bytes(struct side *s, struct inode_id file)
{
	struct node_stat st;
	uint64_t local;

	assert_int_equal(node_stat(s->node, file, 0, &st), ERR_OK);
	assert_int_equal(node_local_bytes(s->node, st.a.content, &local), ERR_OK);
	return local;
}

static void read_on_b(struct pair *p, struct inode_id id, uint32_t number)
{
	const uint64_t file = pair_open(&p->b, id, false);
	auto_wr got = {0};
	enum err e = ERR_AGAIN;

	for (int tries = 0; e == ERR_AGAIN && tries < 4; tries++) {
		e = pair_read(&p->b, file, 0, FILE_BYTES, 1, &got);
		pair_run(p);
	}
	assert_int_equal(e, ERR_OK);
	assert_true(bytes_equal(wr_view(&got), contents(number)));
	assert_int_equal(pair_close(&p->b, file, false), ERR_OK);
	rest(p);
}

static struct node_keeping keeping(struct side *s)
{
	struct node_keeping k;

	node_keeping(s->node, &k);
	return k;
}

static void check_stops_fetching(enum event_kind duty)
{
	struct pair p;

	pair_init(&p, ROLE_WRITER);
	(void)pair_put(&p.a, "f", contents(1));
	(void)pair_put(&p.a, "g", contents(2));
	rest(&p);
	pair_unlink(&p);
	hold(&p.b, duty, INODE_ROOT);
	rest(&p);
	assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
	rest(&p);
	assert_true(keeping(&p.b).fetching);
	assert_int_equal(pair_unlink_name(&p.b, "g"), ERR_OK);
	rest(&p);
	assert_false(keeping(&p.b).fetching);
	assert_int_equal(keeping(&p.b).lacking, 0);
	pair_fini(&p);
}

static void a_device_without_peers_stops_fetching_a_removed_file(void **state)
{
	(void)state;
	check_stops_fetching(EV_KEEP);
	check_stops_fetching(EV_PIN);
}

static void streamed_blocks_are_not_held(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const struct inode_id f = pair_put(&p.a, "f", contents(1));

	configure(&p.b, 0, MIB);
	hold(&p.b, EV_KEEP, INODE_ROOT);
	rest(&p);
	read_on_b(&p, f, 1);
	assert_int_equal(stored_bytes(&p.b), 0);
	assert_int_equal(keeping(&p.b).streaming, CACHE_STREAMS_DISK);
	assert_int_equal(node_holds(p.a.node, f, &p.b.config.device.pub), COPY_ASSIGNED);
	assert_true(streambuf_bytes(fetch_stream(p.b.node->fetch)) >= FILE_BYTES);
	pair_wait(&p, STREAMBUF_IDLE_USEC);
	assert_int_equal(streambuf_bytes(fetch_stream(p.b.node->fetch)), 0);

	configure(&p.b, 1, 100 * MIB); /* cache_size does not limit a keeper */
	rest(&p);
	assert_int_equal(node_holds(p.a.node, f, &p.b.config.device.pub), COPY_PROMISED);
	pair_fini(&p);
}

static void without_a_keeper_a_full_cache_streams(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const struct inode_id first = pair_put(&p.a, "1", contents(1));
	const struct inode_id second = pair_put(&p.a, "2", contents(2));

	rest(&p);
	read_on_b(&p, first, 1);
	configure(&p.b, stored_bytes(&p.b), 100 * MIB);
	read_on_b(&p, second, 2);
	assert_int_equal(local_bytes(&p.b, first), FILE_BYTES);
	assert_int_equal(local_bytes(&p.b, second), 0);
	assert_int_equal(keeping(&p.b).streaming, CACHE_STREAMS_SIZE);
	assert_true(node_cache_deadline(p.b.node) > p.now + 10 * SECOND); /* no retries in vain */
	pair_fini(&p);
}

static void superseded_versions_go_before_current_ones(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.a, EV_KEEP, INODE_ROOT);
	const struct inode_id oldest = pair_put(&p.a, "oldest", contents(1));
	const struct inode_id edited = pair_put(&p.a, "edited", contents(2));

	configure(&p.b, 7 * FILE_BYTES / 2, 100 * MIB);
	rest(&p);
	read_on_b(&p, oldest, 1);
	for (uint32_t number = 3; number < 12; number++) {
		pair_edit(&p.a, "edited", contents(number));
		rest(&p);
		read_on_b(&p, edited, number);
		assert_true(stored_bytes(&p.b) <= 7 * FILE_BYTES / 2);
		assert_int_equal(local_bytes(&p.b, oldest), FILE_BYTES);
		assert_int_equal(local_bytes(&p.b, edited), FILE_BYTES);
	}
	hold(&p.b, EV_EVICT, edited);
	rest(&p);
	assert_true(stored_bytes(&p.b) < 2 * FILE_BYTES);
	assert_int_equal(local_bytes(&p.b, oldest), FILE_BYTES);
	pair_fini(&p);
}

static void own_versions_go_once_a_keeper_has_confirmed_them(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.a, EV_KEEP, INODE_ROOT);
	const struct inode_id f = pair_put(&p.b, "f", contents(1));

	configure(&p.b, 7 * FILE_BYTES / 2, 100 * MIB);
	for (uint32_t number = 2; number < 10; number++) {
		rest(&p);
		pair_edit(&p.b, "f", contents(number));
		configure(&p.b, 7 * FILE_BYTES / 2, 100 * MIB);
	}
	rest(&p);
	assert_true(stored_bytes(&p.b) <= 7 * FILE_BYTES / 2);
	assert_int_equal(local_bytes(&p.b, f), FILE_BYTES);
	assert_true(stored_bytes(&p.a) >= 9 * FILE_BYTES);
	pair_fini(&p);
}

/* It stays until the new keeper confirms it, whatever the clocks say. */
static void a_former_keeper_retains_what_it_has_promised(void **state)
{
	struct event resign = {.kind = EV_KEEP, .hold.inode = INODE_ROOT};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	p.a.skew_ms = 20 * 60000;
	hold(&p.b, EV_KEEP, INODE_ROOT);
	(void)pair_put(&p.a, "f", contents(1));
	rest(&p);
	assert_int_equal(pair_step(&p.b, &resign), ERR_OK);
	pair_edit(&p.a, "f", contents(2));
	hold(&p.a, EV_KEEP, INODE_ROOT);
	rest(&p);
	pair_stop(&p.b);
	pair_start(&p.b);
	pair_link(&p);
	rest(&p);
	pair_unlink(&p);
	hold(&p.b, EV_EVICT, INODE_ROOT);
	rest(&p);
	assert_true(stored_bytes(&p.b) >= FILE_BYTES);
	pair_link(&p);
	rest(&p);
	hold(&p.b, EV_EVICT, INODE_ROOT);
	rest(&p);
	assert_int_equal(stored_bytes(&p.b), 0);
	assert_true(stored_bytes(&p.a) >= 2 * FILE_BYTES);
	pair_fini(&p);
}

/* The first version is replaced before the keeper hears of it, so no promise covers it. */
static void a_file_that_was_edited_here_is_evicted(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.a, EV_KEEP, INODE_ROOT);
	const struct inode_id f = pair_put(&p.b, "f", contents(1));
	auto_wr old = {0};
	struct node_stat st;
	uint64_t local;

	assert_int_equal(node_stat(p.b.node, f, 0, &st), ERR_OK);
	wr_bytes(&old, st.a.content);
	pair_edit(&p.b, "f", (struct bytes){contents(2).at, PAIR_CHUNK});
	rest(&p);
	hold(&p.b, EV_EVICT, INODE_ROOT);
	rest(&p);
	assert_int_equal(local_bytes(&p.b, f), 0);
	assert_int_equal(node_local_bytes(p.b.node, wr_view(&old), &local), ERR_OK);
	assert_int_equal(local, 0);
	assert_int_equal(node_local_bytes(p.a.node, wr_view(&old), &local), ERR_OK);
	assert_int_equal(local, FILE_BYTES); /* the keeper has fetched the history */
	pair_fini(&p);
}

#define DAY (86400 * SECOND)

/* B has a file that A, a keeper, has promised. */
static struct inode_id begin_with_kept_file(struct pair *p)
{
	pair_init(p, ROLE_WRITER);
	hold(&p->a, EV_KEEP, INODE_ROOT);
	const struct inode_id file = pair_put(&p->b, "f", contents(1));

	rest(p);
	assert_int_equal(keeping(&p->b).complete, 1);
	return file;
}

static void skip_on_b(struct pair *p, uint64_t usec)
{
	p->now += usec;
	assert_int_equal(pair_step(&p->b, &(struct event){.kind = EV_TICK}), ERR_OK);
}

static void automatic_eviction_needs_a_reachable_keeper(void **state)
{
	(void)state;
	for (int suspends = 0; suspends < 2; suspends++) {
		struct pair p;
		const struct inode_id file = begin_with_kept_file(&p);

		p.b.deaf = true;
		if (suspends) /* the session is still there */
			p.b.slept_usec += DAY;
		else
			pair_unlink(&p);
		configure(&p.b, PAIR_CHUNK, 1000 * MIB);
		rest(&p);
		assert_int_equal(local_bytes(&p.b, file), FILE_BYTES);
		assert_int_equal(keeping(&p.b).streaming, CACHE_STREAMS_SIZE);
		assert_int_equal(keeping(&p.b).unreachable, 1);
		p.b.deaf = false;
		pair_meet(&p.a, &p.b);
		rest(&p);
		assert_int_equal(local_bytes(&p.b, file), 0);
		pair_fini(&p);
	}
}

static void a_keeper_counts_for_seven_days_after_the_last_contact(void **state)
{
	(void)state;
	for (uint32_t is_silent = 0; is_silent < 2; is_silent++) {
		struct event evict = {.kind = EV_EVICT, .hold = {INODE_ROOT, .bytes = UINT64_MAX}};
		struct node_holding holding;
		struct pair p;
		const struct inode_id file = begin_with_kept_file(&p);

		for (int hours = 0; hours < 10 * 24; hours++) /* an idle session is contact */
			skip_on_b(&p, DAY / 24);
		pair_unlink(&p);
		skip_on_b(&p, is_silent ? 7 * DAY : 7 * DAY - 600 * SECOND);
		node_holding(p.b.node, file, &holding);
		assert_int_equal(holding.copies, !is_silent);
		assert_int_equal(keeping(&p.b).complete, !is_silent);
		assert_int_equal(keeping(&p.b).silent, is_silent);
		assert_int_equal(pair_step(&p.b, &evict), ERR_OK);
		rest(&p);
		assert_int_equal(local_bytes(&p.b, file), FILE_BYTES);
		assert_int_equal(node_evict_is_deferred(p.b.node, file), !is_silent);
		evict.hold.yes = true;
		assert_int_equal(pair_step(&p.b, &evict), ERR_OK);
		rest(&p);
		assert_int_equal(local_bytes(&p.b, file), 0);
		pair_link(&p);
		rest(&p);
		assert_int_equal(keeping(&p.b).complete, 1);
		pair_fini(&p);
	}
}

static void eviction_of_a_copy_spares_the_last_readable_version(void **state)
{
	struct inode_id copy;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	(void)pair_put(&p.b, "f", contents(1));
	copy = pair_put(&p.b, "copy", contents(1));
	rest(&p);
	hold(&p.a, EV_KEEP, copy);
	pair_edit(&p.a, "f", contents(2));
	rest(&p);
	configure(&p.b, PAIR_CHUNK, 1000 * MIB);
	rest(&p);
	assert_int_equal(local_bytes(&p.b, copy), FILE_BYTES);
	hold(&p.a, EV_KEEP, INODE_ROOT);
	rest(&p);
	rest(&p);
	assert_int_equal(local_bytes(&p.b, copy), 0);
	pair_fini(&p);
}

/* The new file is not confirmed, and takes over the chunks at every point of the eviction. */
static void eviction_spares_a_version_that_is_written_meanwhile(void **state)
{
	struct pair p;
	struct inode_id dir;
	char name[16];

	(void)state;
	for (int ticks = 0; ticks < 6; ticks++) {
		pair_init(&p, ROLE_WRITER);
		hold(&p.a, EV_KEEP, INODE_ROOT);
		(void)pair_put(&p.b, "f", contents(1));
		const struct inode_id copy = pair_put(&p.b, "copy", bytes_text(""));

		for (unsigned k = 0; k < EVICT_LOOKS; k++) {
			(void)snprintf(name, sizeof(name), "%u", k);
			assert_int_equal(pair_mkdir(&p.b, name, &dir), ERR_OK);
		}
		rest(&p);
		pair_unlink(&p);
		hold(&p.b, EV_EVICT, INODE_ROOT);
		for (int k = 0; k < ticks; k++)
			assert_int_equal(pair_step(&p.b, &(struct event){.kind = EV_TICK}), ERR_OK);
		pair_edit(&p.b, "copy", contents(1));
		rest(&p);
		assert_int_equal(local_bytes(&p.b, copy), FILE_BYTES);
		pair_fini(&p);
	}
}

static void eviction_spares_a_held_change(void **state)
{
	struct pair p;
	struct node_stat st;
	auto_wr manifest = {0};

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.a, EV_KEEP, INODE_ROOT);
	const struct inode_id shared = pair_put(&p.b, "shared", contents(1));
	const struct inode_id other = pair_put(&p.b, "other", contents(2));

	rest(&p);
	assert_int_equal(node_stat(p.b.node, shared, 0, &st), ERR_OK);
	wr_bytes(&manifest, st.a.content);
	const struct record change = {.kind = REC_CONTENT,
				      .inode = other,
				      .dot = {7, 7},
				      .content = {.content = wr_view(&manifest)}};

	assert_int_equal(history_hold(p.b.node->view, &change), ERR_OK);
	hold(&p.b, EV_EVICT, INODE_ROOT);
	rest(&p);
	assert_int_equal(local_bytes(&p.b, shared), FILE_BYTES);
	assert_int_equal(local_bytes(&p.b, other), 0);
	pair_fini(&p);
}

static void eviction_and_collection_spare_a_rescued_edit(void **state)
{
	struct event collect = {.kind = EV_COLLECT, .collect.request.trust_clock = true};
	auto_wr encoded = {0};
	struct node_stat st;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	hold(&p.a, EV_KEEP, INODE_ROOT);
	const struct inode_id file = pair_put(&p.b, "file", contents(1));

	rest(&p);
	assert_int_equal(node_stat(p.b.node, file, 0, &st), ERR_OK);
	rescue_entry_encode(&encoded, &(struct rescue_entry){.type = TYPE_FILE,
							     .self.name = bytes_text("file"),
							     .content = st.a.content});
	assert_int_equal(rescue_list_put(p.b.node->kv, 7, wr_view(&encoded)), ERR_OK);
	hold(&p.b, EV_EVICT, INODE_ROOT);
	rest(&p);
	assert_int_equal(local_bytes(&p.b, file), FILE_BYTES);
	assert_int_equal(pair_unlink_name(&p.b, "file"), ERR_OK);
	for (int is_listed = 1; is_listed >= 0; is_listed--) {
		rest(&p);
		assert_int_equal(pair_step(&p.b, &collect), ERR_OK);
		rest(&p);
		assert_int_equal(mapping_next_piece(p.b.node->kv, &(struct hash){{0}},
						    &(uint64_t){0}, &(uint8_t){0}, &(uint32_t){0}),
				 is_listed ? ERR_OK : ERR_NOENT);
		assert_int_equal(rescue_list_delete(p.b.node->kv, 0, UINT64_MAX), ERR_OK);
	}
	pair_fini(&p);
}

/* Evict one file on B by force, and return the work that this took. */
static uint64_t evict_one(struct pair *p)
{
	struct event ev = {.kind = EV_EVICT,
			   .hold = {.inode = INODE_ROOT, .yes = true, .bytes = 1}};
	const uint64_t before = view_work(p->b.node->view);

	assert_int_equal(pair_step(&p->b, &ev), ERR_OK);
	while (evict_is_busy(p->b.node->evict))
		assert_int_equal(pair_step(&p->b, &(struct event){.kind = EV_TICK}), ERR_OK);
	return view_work(p->b.node->view) - before;
}

/* Write files "0", "1" and so on with those contents, let A keep them, and let B read some. */
static void put_and_read(struct pair *p, struct side *writer, struct inode_id *ret, uint32_t count,
			 uint32_t read)
{
	char name[16];

	pair_init(p, ROLE_WRITER);
	hold(&p->a, EV_KEEP, INODE_ROOT);
	for (uint32_t k = 0; k < count; k++) {
		(void)snprintf(name, sizeof(name), "%u", k);
		ret[k] = pair_put(writer, name, contents(k));
	}
	rest(p);
	for (uint32_t k = read; k-- > 0;) /* backwards, so that nothing is fetched ahead */
		read_on_b(p, ret[k], k);
}

static void later_evictions_do_not_walk_the_tree(void **state)
{
	struct inode_id f[200];
	struct pair p;

	(void)state;
	put_and_read(&p, &p.a, f, ARRAY_LEN(f), 3);
	const uint64_t walk = evict_one(&p);

	read_on_b(&p, f[1], 1);
	read_on_b(&p, f[99], 99);
	const struct inode_id order[] = {f[0], f[1], f[99]};

	assert_int_equal(local_bytes(&p.b, f[2]), 0);
	for (size_t k = 0; k < ARRAY_LEN(order); k++) {
		assert_int_equal(local_bytes(&p.b, order[k]), FILE_BYTES);
		assert_true(evict_one(&p) < walk / 10);
		assert_int_equal(local_bytes(&p.b, order[k]), 0);
	}
	pair_fini(&p);
}

static void move(struct side *s, const char *name, struct inode_id to_dir)
{
	struct event ev = {.kind = EV_RENAME,
			   .rename = {.from_dir = INODE_ROOT,
				      .from = bytes_text(name),
				      .to_dir = to_dir,
				      .to = bytes_text(name)}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

/* After the queue was made, its first file or a copy of it comes to be one that must stay. */
static void a_queued_file_is_judged_again(void **state)
{
	enum { EDITED, COPIED, COPY_PINNED, COPY_MOVED, CHANGES };
	struct inode_id f[3], dir, pinned;
	struct pair p;

	(void)state;
	for (int change = 0; change < CHANGES; change++) {
		put_and_read(&p, &p.b, f, ARRAY_LEN(f), ARRAY_LEN(f));
		assert_int_equal(pair_mkdir(&p.b, "dir", &dir), ERR_OK);
		assert_int_equal(pair_mkdir(&p.b, "pinned", &pinned), ERR_OK);
		hold(&p.b, EV_PIN, pinned);
		(void)pair_put(&p.b, "copy", contents(1));
		move(&p.b, "copy", dir);
		rest(&p);
		(void)evict_one(&p);
		assert_int_equal(local_bytes(&p.b, f[2]), 0);
		pair_unlink(&p);
		if (change == EDITED)
			pair_edit(&p.b, "1", (struct bytes){contents(9).at, PAIR_CHUNK});
		if (change == COPIED)
			(void)pair_put(&p.b, "new", contents(1));
		if (change == COPY_PINNED)
			hold(&p.b, EV_PIN, dir);
		if (change == COPY_MOVED)
			move(&p.b, "dir", pinned);
		rest(&p);
		(void)evict_one(&p);
		assert_int_equal(local_bytes(&p.b, f[1]), FILE_BYTES);
		assert_int_equal(local_bytes(&p.b, f[0]), 0);
		pair_fini(&p);
	}
}

/* Evict a path on B by force, and return the work that this took, including the collector's. */
static uint64_t evict_path(struct pair *p, struct inode_id path)
{
	struct event ev = {.kind = EV_EVICT, .hold = {path, .yes = true, .bytes = UINT64_MAX}};
	const uint64_t before = view_work(p->b.node->view);

	assert_int_equal(pair_step(&p->b, &ev), ERR_OK);
	while (keeping(&p->b).evicting)
		assert_int_equal(pair_step(&p->b, &(struct event){.kind = EV_TICK}), ERR_OK);
	return view_work(p->b.node->view) - before;
}

static void later_evictions_of_paths_do_not_walk_the_tree(void **state)
{
	struct inode_id f[200], top, below;
	struct pair p;

	(void)state;
	put_and_read(&p, &p.a, f, ARRAY_LEN(f), 6);
	assert_int_equal(pair_mkdir(&p.b, "top", &top), ERR_OK);
	assert_int_equal(pair_mkdir(&p.b, "below", &below), ERR_OK);
	move(&p.b, "below", top);
	move(&p.b, "2", top);
	move(&p.b, "3", below);
	rest(&p);
	const uint64_t walk = evict_path(&p, f[0]);

	assert_in_range(evict_path(&p, f[1]), 1, walk / 20);
	assert_in_range(evict_path(&p, top), 1, walk / 20);
	for (size_t k = 0; k < 6; k++)
		assert_int_equal(local_bytes(&p.b, f[k]), k < 4 ? 0 : FILE_BYTES);
	pair_fini(&p);
}

/* Give a folder more inodes than a small one has. */
static void add_empty_files(struct pair *p)
{
	for (uint32_t k = 0; k < 1100; k++) {
		char name[16];

		(void)snprintf(name, sizeof(name), "empty%u", k);
		assert_int_equal(pair_make(&p->a, name, &(struct inode_id){0}), ERR_OK);
	}
	rest(p);
}

static void the_first_eviction_of_a_path_does_not_walk_the_tree(void **state)
{
	struct inode_id f[3], dir;
	struct pair p;

	(void)state;
	put_and_read(&p, &p.a, f, ARRAY_LEN(f), ARRAY_LEN(f));
	assert_int_equal(pair_mkdir(&p.b, "dir", &dir), ERR_OK);
	move(&p.b, "0", dir);
	add_empty_files(&p);
	const uint64_t work = evict_path(&p, dir);

	assert_int_equal(local_bytes(&p.b, f[0]), 0);
	assert_int_equal(local_bytes(&p.b, f[1]), FILE_BYTES);
	assert_in_range(work, 1, evict_path(&p, INODE_ROOT) / 100);
	pair_fini(&p);
}

/* B stores the file "0", which it evicts, and an old version of the file "1". */
static void old_versions_outside_the_path_go_later(void **state)
{
	enum { OUTSIDE, REPLACED, REMOVED, REMOVED_BESIDE, CASES };
	struct inode_id f[2], dir;
	struct pair p;

	(void)state;
	for (int k = 0; k < CASES; k++) {
		put_and_read(&p, &p.a, f, ARRAY_LEN(f), ARRAY_LEN(f));
		node_collect_set_retention(p.b.node, 30 * DAY_MS);
		rest(&p); /* for the round that this causes */
		assert_int_equal(pair_mkdir(&p.a, "dir", &dir), ERR_OK);
		add_empty_files(&p);
		struct event unlink = {.kind = EV_UNLINK, .name = {dir, bytes_text("1")}};

		move(&p.a, "0", dir);
		if (k < REMOVED)
			pair_edit(&p.a, "1", contents(2));
		if (k != OUTSIDE)
			move(&p.a, "1", dir);
		if (k >= REMOVED)
			assert_int_equal(pair_step(&p.a, &unlink), ERR_OK);
		rest(&p);
		hold(&p.b, EV_EVICT, k == REMOVED_BESIDE ? f[0] : dir);
		rest(&p);
		assert_int_equal(stored_bytes(&p.b) > 0, k == OUTSIDE);
		pair_wait(&p, 3600 * SECOND);
		rest(&p);
		assert_int_equal(stored_bytes(&p.b), 0);
		pair_fini(&p);
	}
}

/* A copy outside the path must stay, for a reason that is older or newer than the survey. */
static void the_eviction_of_a_path_spares_shared_blocks(void **state)
{
	enum { UNCONFIRMED, PINNED, MOVED, OPEN, REASONS };
	struct inode_id f[3], dir, pinned;
	struct pair p;

	(void)state;
	for (int k = 0; k < 2 * REASONS; k++) {
		put_and_read(&p, &p.b, f, ARRAY_LEN(f), 0);
		assert_int_equal(pair_mkdir(&p.b, "dir", &dir), ERR_OK);
		assert_int_equal(pair_mkdir(&p.b, "pinned", &pinned), ERR_OK);
		hold(&p.b, EV_PIN, pinned);
		const struct inode_id copy = pair_put(&p.b, "copy", contents(1));

		move(&p.b, "copy", dir);
		rest(&p);
		pair_unlink(&p);
		if (k % 2)
			(void)evict_path(&p, f[0]);
		if (k / 2 == UNCONFIRMED)
			(void)pair_put(&p.b, "new", contents(1));
		if (k / 2 == PINNED)
			hold(&p.b, EV_PIN, dir);
		if (k / 2 == MOVED)
			move(&p.b, "dir", pinned);
		if (k / 2 == OPEN)
			(void)pair_open(&p.b, copy, false);
		rest(&p);
		for (int n = k % 2; n < 3; n++) {
			(void)evict_path(&p, f[n]);
			assert_int_equal(local_bytes(&p.b, f[n]), n == 1 ? FILE_BYTES : 0);
		}
		pair_fini(&p);
	}
}

/* A pin's request comes back to the queue after the disk has filled. */
static void a_waiting_pin_does_not_block_a_fetch(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const struct inode_id pinned = pair_put(&p.a, "pinned", contents(1));
	const struct inode_id fetched = pair_put(&p.a, "fetched", contents(2));

	rest(&p);
	hold(&p.b, EV_PIN, pinned);
	pair_wait(&p, 1);
	configure(&p.b, 0, MIB);
	pair_unlink(&p);
	pair_link(&p);
	hold(&p.b, EV_FETCH, fetched);
	rest(&p);
	assert_false(keeping(&p.b).errands);
	assert_int_equal(keeping(&p.b).lacking, 0);
	assert_int_equal(stored_bytes(&p.b), 0);
	configure(&p.b, 0, 100 * MIB);
	rest(&p);
	assert_int_equal(local_bytes(&p.b, pinned), FILE_BYTES);
	pair_fini(&p);
}

static void a_full_helper_relays_and_stores_later(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct side *helper = pair_add(&p, "helper");

	configure(helper, 0, MIB);
	pair_let_in(&p.a, helper, ROLE_HELPER);
	(void)pair_put(&p.a, "f", contents(1));
	rest(&p);
	struct event want = {.kind = EV_WANT,
			     .peer = p.session,
			     .names = {.at = p.a.pieces[0].name.b, .count = 1}};

	assert_int_equal(pair_step(helper, &want), ERR_OK);
	assert_true(pair_run_one(&p) && pair_run_one(&p)); /* its own request, and the answer */
	assert_int_equal(p.queue[0].at[0], WIRE_DATA);
	assert_ptr_equal(p.queue[0].to, &p.a);
	rest(&p);
	assert_int_equal(stored_bytes(helper), 0);
	configure(helper, 0, 100 * MIB);
	rest(&p);
	assert_int_equal(stored_bytes(helper), stored_bytes(&p.a));
	pair_fini(&p);
}

static void the_stream_buffer_is_bounded(void **state)
{
	static const uint8_t chunk[CHUNK_BYTES_MAX];
	struct streambuf *stream = streambuf_new(NULL);
	struct hash name = {{0}};
	struct bytes plain;

	(void)state;
	for (name.b[0] = 0; name.b[0] < 200; name.b[0]++) {
		assert_int_equal(streambuf_put(stream, &name, false, BYTES_OF(chunk), 0), ERR_OK);
		assert_true(streambuf_bytes(stream) <= STREAMBUF_BYTES_MAX);
		assert_true(streambuf_get(stream, &name, &plain));
	}
	for (name.b[0] = 0; name.b[0] < 200; name.b[0]++)
		streambuf_read(stream, &name, true, 0);
	assert_int_equal(streambuf_put(stream, &name, false, bytes_text("x"), 0), ERR_OK);
	assert_true(streambuf_bytes(stream) <= STREAMBUF_CONSUMED_MAX);
	streambuf_free(stream);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(streamed_blocks_are_not_held),
		cmocka_unit_test(without_a_keeper_a_full_cache_streams),
		cmocka_unit_test(superseded_versions_go_before_current_ones),
		cmocka_unit_test(own_versions_go_once_a_keeper_has_confirmed_them),
		cmocka_unit_test(a_former_keeper_retains_what_it_has_promised),
		cmocka_unit_test(automatic_eviction_needs_a_reachable_keeper),
		cmocka_unit_test(a_keeper_counts_for_seven_days_after_the_last_contact),
		cmocka_unit_test(eviction_of_a_copy_spares_the_last_readable_version),
		cmocka_unit_test(a_file_that_was_edited_here_is_evicted),
		cmocka_unit_test(eviction_spares_a_version_that_is_written_meanwhile),
		cmocka_unit_test(eviction_spares_a_held_change),
		cmocka_unit_test(eviction_and_collection_spare_a_rescued_edit),
		cmocka_unit_test(later_evictions_do_not_walk_the_tree),
		cmocka_unit_test(later_evictions_of_paths_do_not_walk_the_tree),
		cmocka_unit_test(the_first_eviction_of_a_path_does_not_walk_the_tree),
		cmocka_unit_test(old_versions_outside_the_path_go_later),
		cmocka_unit_test(the_eviction_of_a_path_spares_shared_blocks),
		cmocka_unit_test(a_queued_file_is_judged_again),
		cmocka_unit_test(a_waiting_pin_does_not_block_a_fetch),
		cmocka_unit_test(a_device_without_peers_stops_fetching_a_removed_file),
		cmocka_unit_test(a_full_helper_relays_and_stores_later),
		cmocka_unit_test(the_stream_buffer_is_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
