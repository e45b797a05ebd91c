// SPDX-License-Identifier: MIT
/* test_host.c - who waits for a folder's lock, and what is told under it */
#include "base/multihash.h"
#include "codec/manifest.h"
#include "folder/hostcolleagues.h"
#include "folder/inbox.h"
#include "hostfix.h"
#include "os/clock.h"
#include "os/nets.h"
#include "os/rand.h"
#include "replica/content/content.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/notes.h"
#include <arpa/inet.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>
// cmocka wants the headers above
#include <cmocka.h>
#undef fail

#define CONFLICTS 200u

/* ---- a folder with conflicts ---- */

static void apply(struct record *r, uint64_t inc, uint64_t op)
{
	r->dot = (struct dot){inc, op};
	r->t = (UINT64_C(1000) << 16) + op;
	r->in = (struct where){inc, op};
	assert_int_equal(view_apply(node_view(host_node(host)), r), ERR_OK);
}

/* Two devices make files of the same names. */
static void contend(void)
{
	char name[32];

	for (uint32_t k = 0; k < 2 * CONFLICTS; k++) {
		const uint64_t inc = 77 + k % 2, op = 4 * k + 1;
		struct record r = {.kind = REC_INODE, .inode = {inc, op}};
		struct record c = {.kind = REC_CONTENT, .inode = {inc, op}};
		struct record l = {.kind = REC_LINK, .inode = {inc, op}};
		struct wr w = {0};

		(void)snprintf(name, sizeof(name), "file-%u", k / 2);
		r.ino.type = TYPE_FILE;
		r.ino.born = (struct stamp){op, inc};
		manifest_inline(&w, bytes_text(k % 2 ? "one" : "two"));
		c.content.content = wr_view(&w);
		l.link.name = (struct name_id){op, inc, 0};
		l.link.has_place = true;
		l.link.place = (struct place){INODE_ROOT, bytes_text(name)};
		apply(&r, inc, op);
		apply(&c, inc, op + 1);
		apply(&l, inc, op + 2);
		wr_fini(&w);
	}
}

static int setup(void **state)
{
	if (hostfix_open(state))
		return -1;
	host_lock(host);
	contend();
	host_unlock(host);
	return 0;
}

/* ---- others ---- */

struct other {
	pthread_t thread;
	_Atomic bool over;
	uint64_t served; /* under the lock */
};

static void *work(void *arg)
{
	struct other *o = arg;

	while (!o->over) {
		host_lock(host);
		o->served++;
		host_unlock(host);
	}
	return NULL;
}

/* Under the lock: until somebody waits for it. */
static void await_another(void)
{
	while (host->came == host->went)
		(void)sched_yield();
}

struct looking {
	struct other *o;
	uint32_t told, late; /* late: nobody was let in before */
	uint64_t served; /* when the last was told */
};

static bool look(void *arg, struct node *n, const struct conflict *c)
{
	struct looking *l = arg;

	(void)n;
	(void)c;
	l->late += l->told && l->o->served == l->served;
	await_another();
	l->served = l->o->served;
	l->told++;
	return true;
}

/* Whoever waits while a conflict is told has his turn before the next. */
static void test_a_listing_lets_others_in(void **state)
{
	struct other o = {.over = false};
	struct looking l = {.o = &o};

	(void)state;
	assert_int_equal(pthread_create(&o.thread, NULL, work, &o), 0);
	assert_int_equal(host_conflicts(host, look, &l), ERR_OK);
	o.over = true;
	(void)pthread_join(o.thread, NULL);
	assert_int_equal(l.told, CONFLICTS);
	assert_int_equal(l.late, 0);
}

struct awaited {
	bool is_answered, is_late; /* under the lock */
};

static void *await_answer(void *awaited)
{
	struct awaited *a = awaited;
	const struct timespec until = clock_in_ms(60000);

	host_lock(host);
	while (!a->is_answered && !a->is_late)
		a->is_late = !host_await_unlock(host, &until);
	host_unlock(host);
	return nullptr;
}

/* The event loop yields to a command, which then waits for an answer that only the loop can get. */
static void test_a_yield_ends_when_the_other_thread_waits(void **)
{
	struct awaited awaited = {};
	pthread_t thread;

	host_lock(host);
	assert_int_equal(pthread_create(&thread, nullptr, await_answer, &awaited), 0);
	await_another();
	host_yield(host);
	awaited.is_answered = true;
	host_unlock(host);
	assert_int_equal(pthread_join(thread, nullptr), 0);
	assert_false(awaited.is_late);
}

static bool count(void *arg, struct node *n, const struct conflict *c)
{
	(void)n;
	(void)c;
	return ++*(uint32_t *)arg < CONFLICTS - 1;
}

static void *list(void *arg)
{
	assert_int_equal(host_conflicts(host, count, arg), ERR_OK);
	return NULL;
}

/* Several who list, each giving way to the others, come to an end, and may stop before. */
static void test_listings_go_on_side_by_side(void **state)
{
	pthread_t threads[4];
	uint32_t told[ARRAY_LEN(threads)] = {0};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(threads); k++)
		assert_int_equal(pthread_create(&threads[k], NULL, list, &told[k]), 0);
	for (size_t k = 0; k < ARRAY_LEN(threads); k++) {
		(void)pthread_join(threads[k], NULL);
		assert_int_equal(told[k], CONFLICTS - 1);
	}
}

/* ---- who is told ---- */

static void on_changed(void *arg, const struct change *c)
{
	uint32_t *told = arg;

	*told += c->kind == CHANGE_ENTRY && c->was_known && !c->was_type;
}

static void on_notify(void *arg, const struct change *c)
{
	(void)arg;
	(void)c;
}

static void on_notified(void *arg)
{
	(void)arg;
}

/* Whoever has the lock was told of all that the tree shows: nothing is told of later. */
static void test_changes_are_told_under_the_lock(void **state)
{
	uint32_t told = 0;
	const struct host_front front = {
		.arg = &told, .changed = on_changed, .notify = on_notify, .notified = on_notified};
	struct event ev = {.kind = EV_RESTORE}; /* what the kernel does not know of by itself */
	struct actions a;
	struct shown s;

	(void)state;
	ev.restore.dir = INODE_ROOT;
	ev.restore.name = bytes_text("restored");
	ev.restore.what = (struct make){.type = TYPE_DIR, .mode = 0755};
	host_set_front(host, &front);
	assert_int_equal(host_begin(host, &ev, &a), ERR_OK);
	assert_int_equal(view_lookup(node_view(host_node(host)), INODE_ROOT, ev.restore.name, &s),
			 ERR_OK);
	assert_int_equal(told, 1);
	host_end(host, &a);
	assert_int_equal(told, 1);
	host_set_front(host, NULL);
}

struct heard {
	char names[64];
	unsigned rounds;
};

static void on_news(void *arg, const struct change *c)
{
	struct heard *h = arg;

	if (c->kind == CHANGE_ENTRY)
		(void)snprintf(h->names + strlen(h->names), sizeof(h->names) - strlen(h->names),
			       "%.*s ", c->name_len, (const char *)c->name);
}

static void on_round(void *arg)
{
	((struct heard *)arg)->rounds++;
}

static void restore(const char *name)
{
	struct event ev = {.kind = EV_RESTORE};

	ev.restore.dir = INODE_ROOT;
	ev.restore.name = bytes_text(name);
	ev.restore.what = (struct make){.type = TYPE_DIR, .mode = 0755};
	assert_int_equal(host_step(host, &ev), ERR_OK);
}

/* What changes between the fronts of two daemons is told to the second, whoever changed it. */
static void test_nothing_is_missed_between_two_daemons(void **state)
{
	static const uint8_t seed[32] = {1, 2, 3};
	static struct sign_pair pair;
	static char store[sizeof(top) + 8];
	struct host_config c = {.store = store, .device = &pair, .device_name = "tester"};
	struct heard heard = {.rounds = 0};
	const struct host_front front = {.arg = &heard, .notify = on_news, .notified = on_round};
	struct wr files = {0};

	(void)state;
	sign_pair_init(&pair, seed);
	(void)snprintf(store, sizeof(store), "%s/store", top);
	host_set_front(host, &front);
	restore("told");
	host_leave_front(host);
	restore("old");
	assert_string_equal(heard.names, "told ");
	host_hand_over(host, &files);
	c.files = wr_view(&files);
	assert_int_equal(host_open(&c, &host), ERR_OK);
	wr_fini(&files);
	restore("new");
	assert_string_equal(heard.names, "told ");
	const unsigned rounds = heard.rounds;
	host_set_front(host, &front);
	assert_string_equal(heard.names, "told old new ");
	assert_int_equal(heard.rounds, rounds + 1);
	host_set_front(host, NULL);
	restore("unseen"); /* for nobody: this front left for good */
	host_set_front(host, &front);
	assert_string_equal(heard.names, "told old new ");
	host_set_front(host, NULL);
}

static void catches_up(void)
{
	for (unsigned ms = 0; host_pace(host, 0); ms += HOST_PACE_MS)
		assert_true(ms < 120000);
}

/* Writers are slowed while sealer or index are behind, as they are as long as we hold the lock. */
static void test_writers_are_slowed(void **state)
{
	static const uint8_t value[1 << 20];

	(void)state;
	host_lock(host);
	for (uint64_t k = 0; k < SEALER_BEHIND; k++) {
		assert_false(host_pace(host, 0));
		assert_int_equal(sealer_submit(host->sealer, UINT32_MAX + k), ERR_OK);
	}
	assert_true(host_pace(host, 0));
	host_unlock(host);
	catches_up();
	host_lock(host);
	for (uint8_t key[] = {'?', 0}; key[1] < INDEX_DRAIN_BYTES / sizeof(value); key[1]++)
		assert_int_equal(kv_put(index_kv(host->index), BYTES_OF(key), BYTES_OF(value)),
				 ERR_OK);
	assert_true(host_pace(host, 0));
	host_unlock(host);
	catches_up();
}

/* With much in the data log they gain next to nothing on a sealer that is at work. */
static void test_writers_keep_pace(void **state)
{
	(void)state;
	host_lock(host);
	assert_int_equal(sealer_submit(host->sealer, UINT32_MAX), ERR_OK);
	assert_false(host_pace(host, 100 * SEALER_LEAD));
	host->unsealed = CONTENT_BUSY_BYTES;
	for (int k = 0; k < 2; k++) {
		assert_false(host_pace(host, SEALER_LEAD - 1));
		assert_true(host_pace(host, 1));
	}
	host_unlock(host);
}

static void put_noise(struct host *h, size_t pieces)
{
	static uint8_t data[4 * CHUNK_BYTES_MIN];
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT,
				      .name = bytes_text("noise"),
				      .what.type = TYPE_FILE,
				      .open = true,
				      .write = true}};

	assert_int_equal(host_step(h, &make), ERR_OK);
	for (size_t piece = 0; piece < pieces; piece++) {
		struct event write = {.kind = EV_WRITE};

		for (size_t k = 0; k < sizeof(data); k += 32)
			rand_seed(data + k);
		assert_int_equal(host_data(h, BYTES_OF(data), &write), ERR_OK);
		write.write.file = make.make.file;
		write.write.off = piece * sizeof(data);
		assert_int_equal(host_step(h, &write), ERR_OK);
	}
	assert_int_equal(host_release(h, make.make.file, true), ERR_OK);
	assert_true(host_settle(h, 60000));
}

/* Nobody asks for it, and nobody reads the file. */
static void test_a_scrub_begins_when_it_is_due(void **state)
{
	const uint64_t until = clock_usec() + 60 * UINT64_C(1000000);
	char store[sizeof(top) + 8], pack[sizeof(store) + 16];
	struct host_config c = {.store = store, .device = host->c.device, .device_name = "tester"};
	struct node_keeping k;
	struct host *h;

	(void)state;
	(void)snprintf(store, sizeof(store), "%s/rot", top);
	(void)snprintf(pack, sizeof(pack), "%s/packs/00000001", store);
	assert_int_equal(host_found(store, c.device, "tester", "test"), ERR_OK);
	assert_int_equal(host_open(&c, &h), ERR_OK);
	put_noise(h, 1);
	FILE *f = fopen(pack, "r+e");
	assert_true(f && fseek(f, 1000, SEEK_SET) == 0 && fputs("sixteen of rot..", f) >= 0 &&
		    fclose(f) == 0);
	host_set_policy(h, &(struct host_policy){.scrub_days = 1});
	host_tick(h);
	host_lock(h);
	assert_true(jobs_is_idle(h->jobs, JOB_SCRUB) &&
		    !jobs_get(h->jobs, JOB_SCRUB)->backoff_usec);
	assert_int_equal(notes_set_scrub(index_kv(h->index), &(struct notes_scrub){.ended_ms = 1}),
			 ERR_OK);
	host_unlock(h);
	host_set_policy(h, &(struct host_policy){.scrub_days = 1});
	for (; host_scrubbed_ms(h) == 1; (void)sched_yield()) {
		assert_true(clock_usec() < until);
		host_tick(h);
	}
	host_lock(h);
	node_keeping(h->node, &k);
	host_unlock(h);
	assert_int_equal(k.damaged, 1);
	host_close(h);
}

/* List the stored blocks in the order of their hashes, which is not their order on the disk. */
static size_t list_blocks(struct host *h, struct pack_piece *ret, size_t room)
{
	struct pack_piece p = {0};
	size_t count = 0;

	host_lock(h);
	for (;; count++) {
		uint8_t name[HASH_LEN], kind;
		struct wr w = {.at = name, .room = sizeof(name)};

		assert_int_equal(mapping_pieces(index_kv(h->index), &p.name, 1, &w), ERR_OK);
		if (!w.len)
			break;
		assert_int_equal(mapping_piece(index_kv(h->index), &p.name, &p.addr, &kind, &p.len),
				 ERR_OK);
		assert_true(count < room && p.addr >> 32 == 1);
		ret[count] = p;
	}
	host_unlock(h);
	return count;
}

/* Blocks are hashed in batches, and each must get its own verdict. */
static void test_a_scrub_finds_exactly_the_damaged_blocks(void **state)
{
	static struct pack_piece blocks[300];
	char store[sizeof(top) + 8], pack[sizeof(store) + 16];
	struct host_config c = {.store = store, .device = host->c.device, .device_name = "tester"};
	struct host_scrub scrub = {0};
	uint64_t bytes = 0;
	struct host *h;

	(void)state;
	(void)snprintf(store, sizeof(store), "%s/many", top);
	(void)snprintf(pack, sizeof(pack), "%s/packs/00000001", store);
	assert_int_equal(host_found(store, c.device, "tester", "test"), ERR_OK);
	assert_int_equal(host_open(&c, &h), ERR_OK);
	put_noise(h, 64);
	const size_t count = list_blocks(h, blocks, ARRAY_LEN(blocks));
	FILE *f = fopen(pack, "r+e");

	assert_true(f && count > MULTIHASH_MAX);
	for (size_t k = 0; k < count; k += 3) {
		const long end = (long)(blocks[k].addr & UINT32_MAX) + (long)blocks[k].len;

		assert_true(fseek(f, end - 16, SEEK_SET) == 0 && fputs("sixteen of rot..", f) >= 0);
	}
	assert_int_equal(fclose(f), 0);
	while (!scrub.done)
		assert_int_equal(host_scrub(h, &scrub, UINT64_MAX), ERR_OK);
	host_lock(h);
	for (size_t k = 0; k < count; k++) {
		assert_int_equal(node_damaged_at(h->node, &blocks[k].name) == blocks[k].addr,
				 k % 3 == 0);
		bytes += blocks[k].len;
	}
	host_unlock(h);
	assert_int_equal(scrub.pieces, count);
	assert_int_equal(scrub.bytes, bytes);
	assert_int_equal(scrub.damaged, (count + 2) / 3);
	host_close(h);
}

/* By that a peer is limited as one of the local network, or as another. */
static void test_which_addresses_are_local(void **state)
{
	static const char *const near[] = {"10.0.0.1:1",    "172.16.0.1:1",  "172.31.255.255:1",
					   "192.168.1.1:1", "169.254.0.1:1", "127.0.0.1:1",
					   "[fd00::1]:1",   "[fe80::1%2]:1", "[::1]:1"};
	static const char *const far[] = {"11.0.0.1:1",    "172.15.0.1:1", "172.32.0.1:1",
					  "192.169.1.1:1", "192.0.2.1:1",  "[2001:db8::1]:1",
					  "[fe00::1]:1",   "?:1",          ""};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(near); k++)
		assert_true(nets_is_private(near[k]) && !nets_is_private(far[k]));
}

static union nets_addr parse_address(const char *text)
{
	union nets_addr a = {.six.sin6_family = strchr(text, ':') ? AF_INET6 : AF_INET};
	void *bytes = strchr(text, ':') ? (void *)&a.six.sin6_addr : (void *)&a.four.sin_addr;

	assert_int_equal(inet_pton(a.any.sa_family, text, bytes), 1);
	return a;
}

static void test_which_addresses_share_a_subnet(void **state)
{
	static const char *const rows[][3] = {
		/* an address, one in its subnet, and one outside */
		{"192.0.2.1", "192.0.2.200", "192.0.3.1"},
		{"::ffff:192.0.2.1", "::ffff:192.0.2.200", "::ffff:192.0.3.1"},
		{"2001:db8:0:1::1", "2001:db8:0:1:ff00::2", "2001:db8:0:2::1"},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const union nets_addr own = parse_address(rows[k][0]);
		const union nets_addr inside = parse_address(rows[k][1]);
		const union nets_addr outside = parse_address(rows[k][2]);

		assert_true(nets_share_subnet(&own, &inside));
		assert_false(nets_share_subnet(&own, &outside));
	}
}

/* A step, or a new policy, during one test of a wait causes another test. */
static bool change_and_count(void *arg)
{
	unsigned *tests = arg;
	const struct host_policy policy = host_policy(host);

	if (*tests == 0)
		assert_int_equal(host_step(host, &(struct event){.kind = EV_TICK}), ERR_OK);
	if (*tests == 1)
		host_set_policy(host, &policy);
	return ++*tests == 3;
}

static void test_changes_wake_a_waiter(void **state)
{
	const struct eventcount_limits limits = {.timeout_ms = 60000};
	const uint64_t until = clock_usec() + limits.timeout_ms * 1000;
	unsigned tests = 0;

	(void)state;
	assert_true(host_wait(host, limits, change_and_count, &tests));
	assert_true(clock_usec() < until);
}

static void test_an_unknown_message_is_charged_for(void **state)
{
	static const uint8_t message[1000] = {UINT8_MAX};

	(void)state;
	inbox_up(host, &(struct link_up){.session = 1, .who = {{1}}, .dialled = true}, false);
	const struct inbox_told told = inbox_message(host, 1, BYTES_OF(message));

	inbox_down(host, 1, ERR_CLOSED);
	assert_int_equal(told.bill.requests, 1);
	assert_int_equal(told.bill.bytes, sizeof(message));
}

static void add_invitation(void)
{
	struct event ev = {.kind = EV_INVITE,
			   .invite = {.role = ROLE_WRITER, .expires_ms = INT64_MAX}};

	rand_seed(ev.invite.secret);
	assert_int_equal(host_step(host, &ev), ERR_OK);
}

static void begin_review(void)
{
	host_lock(host);
	hostcolleagues_begin_review(host);
	host_unlock(host);
}

static void test_a_new_roster_record_ends_the_verdict_of_no_colleagues(void **)
{
	static const enum colleagues outdated[] = {[COLLEAGUES_NONE] = COLLEAGUES_UNKNOWN,
						   [COLLEAGUES_FORMER] = COLLEAGUES_UNKNOWN,
						   [COLLEAGUES_SOME] = COLLEAGUES_SOME};

	for (enum colleagues verdict = COLLEAGUES_NONE; verdict <= COLLEAGUES_SOME; verdict++) {
		begin_review();
		hostcolleagues_set(host, verdict);
		assert_int_equal(hostcolleagues_get(host), verdict);
		add_invitation();
		assert_int_equal(hostcolleagues_get(host), outdated[verdict]);

		begin_review();
		add_invitation(); /* The review has not seen this one. */
		hostcolleagues_set(host, verdict);
		assert_int_equal(hostcolleagues_get(host), outdated[verdict]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_changes_are_told_under_the_lock),
		cmocka_unit_test(test_a_listing_lets_others_in),
		cmocka_unit_test(test_a_yield_ends_when_the_other_thread_waits),
		cmocka_unit_test(test_listings_go_on_side_by_side),
		cmocka_unit_test(test_nothing_is_missed_between_two_daemons),
		cmocka_unit_test(test_writers_are_slowed),
		cmocka_unit_test(test_writers_keep_pace),
		cmocka_unit_test(test_a_scrub_begins_when_it_is_due),
		cmocka_unit_test(test_a_scrub_finds_exactly_the_damaged_blocks),
		cmocka_unit_test(test_which_addresses_are_local),
		cmocka_unit_test(test_which_addresses_share_a_subnet),
		cmocka_unit_test(test_changes_wake_a_waiter),
		cmocka_unit_test(test_an_unknown_message_is_charged_for),
		cmocka_unit_test(test_a_new_roster_record_ends_the_verdict_of_no_colleagues),
	};

	return cmocka_run_group_tests(tests, setup, hostfix_close);
}
