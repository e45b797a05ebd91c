// SPDX-License-Identifier: MIT
/* test_reads.c - reads of bytes that are not here: parked, woken, failed in time, given up */
#include "base/duration.h"
#include "fake_suite.h"
#include "pair.h"
#include "replica/content/read_wait.h"
#include "replica/content/reads.h"
#include "replica/parts/fs/node_probe.h"
#include "replica/parts/keeping/node_pieces.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define CHUNKS 12u

/* A file of A's that B knows and holds no byte of; open at B. */
static uint64_t begin(struct pair *p, struct inode_id *i)
{
	static uint8_t data[CHUNKS * PAIR_CHUNK];

	pair_init(p, ROLE_WRITER);
	for (size_t k = 0; k < sizeof(data); k++)
		data[k] = (uint8_t)(k / PAIR_CHUNK + 1);
	*i = pair_put(&p->a, "f", BYTES_OF(data));
	pair_run(p);
	return pair_open(&p->b, *i, false);
}

static enum err read_chunk(struct pair *p, uint64_t file, uint64_t chunk, uint64_t tag)
{
	struct wr got = {0};
	enum err e = pair_read(&p->b, file, chunk * PAIR_CHUNK + 5, 100, tag, &got);

	for (size_t k = 0; k < got.len; k++)
		assert_int_equal(got.at[k], chunk + 1);
	assert_true(e || got.len == 100);
	wr_fini(&got);
	return e;
}

static uint64_t parked(struct pair *p)
{
	struct node_counts n;

	node_counts(p->b.node, &n);
	return n.parked_reads;
}

static bool failed_with(struct pair *p, struct inode_id i, enum err want)
{
	enum err e;
	int64_t wall_ms;

	return node_last_failure(p->b.node, i, &e, &wall_ms) && e == want;
}

/* A read of absent bytes is parked, and woken once when they are here; then it succeeds, and so
 * does every later one without asking. */
static void test_parked_and_woken(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	assert_int_equal(read_chunk(&p, f, 7, 11), ERR_AGAIN);
	assert_int_equal(parked(&p), 1);
	assert_int_equal(p.b.woken_count, 0);
	pair_run(&p);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].tag, 11);
	assert_int_equal(p.b.woken[0].err, ERR_OK);
	assert_int_equal(parked(&p), 0);
	assert_int_equal(read_chunk(&p, f, 7, 11), ERR_OK);
	uint32_t sent = p.a.did[ACT_SEND_PIECE];
	assert_int_equal(read_chunk(&p, f, 7, 12), ERR_OK);
	pair_run(&p);
	assert_int_equal(p.a.did[ACT_SEND_PIECE], sent);
	pair_fini(&p);
}

/* However many read the same bytes they are asked for once, and all are woken. */
static void test_many_readers(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	for (uint64_t tag = 1; tag <= 30; tag++)
		assert_int_equal(read_chunk(&p, f, 7, tag), ERR_AGAIN);
	assert_int_equal(read_chunk(&p, f, 7, 30), ERR_AGAIN); /* the same read again */
	assert_int_equal(parked(&p), 30);
	pair_run(&p);
	assert_int_equal(p.a.did[ACT_SEND_PIECE], 1);
	assert_int_equal(p.b.woken_count, 30);
	assert_int_equal(parked(&p), 0);
	pair_fini(&p);
}

/* With nobody connected a read fails soon, and says that nobody can be reached. */
static void test_alone(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	pair_unlink(&p);
	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
	pair_wait(&p, READS_ALONE_USEC - 1);
	assert_int_equal(p.b.woken_count, 0);
	pair_wait(&p, 1);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_UNREACHABLE);
	assert_true(failed_with(&p, i, ERR_UNREACHABLE));
	assert_int_equal(parked(&p), 0);
	pair_fini(&p);
}

static void test_an_outage_is_waited_for_once(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	for (unsigned outage = 0; outage < 2; outage++) {
		pair_unlink(&p);
		p.b.woken_count = 0;
		assert_int_equal(read_chunk(&p, f, 0, 1), ERR_AGAIN);
		pair_wait(&p, READS_ALONE_USEC - 1);
		assert_int_equal(p.b.woken_count, 0);
		for (uint64_t k = 1; k < CHUNKS; k++) {
			assert_int_equal(read_chunk(&p, f, k, 1 + k), ERR_AGAIN);
			pair_wait(&p, 1);
			assert_int_equal(p.b.woken_count, 1 + k);
			assert_int_equal(p.b.woken[k].err, ERR_UNREACHABLE);
		}
		pair_link(&p);
		pair_run(&p);
	}
	pair_fini(&p);
}

/* Who waits alone is served when somebody comes in time. */
static void test_somebody_comes(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	pair_unlink(&p);
	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
	pair_wait(&p, READS_ALONE_USEC / 2);
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_OK);
	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_OK);
	pair_fini(&p);
}

/* With a peer that is connected and silent a read fails after the configured time, and says so. */
static void test_silent_peer(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	p.a.deaf = true;
	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
	pair_run(&p);
	pair_wait(&p, (uint64_t)p.b.config.read_timeout_ms * 1000 - 1);
	assert_int_equal(p.b.woken_count, 0);
	pair_wait(&p, 1);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_TIMEDOUT);
	assert_true(failed_with(&p, i, ERR_TIMEDOUT));
	p.a.deaf = false; /* when it is itself again so are reads: after another is asked, or it
			     again */
	for (uint64_t tag = 2; tag < 20 && read_chunk(&p, f, 3, tag) == ERR_AGAIN; tag++) {
		pair_run(&p);
		pair_wait(&p, FETCH_ASK_USEC / 2);
		pair_run(&p);
	}
	assert_int_equal(read_chunk(&p, f, 3, 30), ERR_OK);
	pair_fini(&p);
}

/* Report bytes from A every second, until the read ends or the time is up.  Return the seconds. */
static unsigned receive_slowly(struct pair *p, uint64_t rate, unsigned seconds)
{
	unsigned passed = 0;

	for (; passed < seconds && parked(p); passed++) {
		pair_wait(p, 1000 * 1000);
		node_pieces_note_progress(p->b.node, p->session, rate, p->now);
	}
	return passed;
}

static uint32_t queued_requests(const struct pair *p)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < p->queue_count; k++)
		count += p->queue[k].at[0] == WIRE_NEED;
	return count;
}

/* At 64 kbit/s, the largest block takes over a minute.  It is requested only once. */
static void test_read_lasts_while_bytes_arrive(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	const uint64_t f = begin(&p, &i);

	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
	assert_int_equal(receive_slowly(&p, 8000, 66), 66);
	assert_int_equal(queued_requests(&p), 1);
	pair_run(&p);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_OK);
	pair_fini(&p);
}

static void test_slow_read_fails_one_timeout_after_its_last_bytes(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	const uint64_t f = begin(&p, &i);

	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
	assert_int_equal(receive_slowly(&p, 8000, 30), 30);
	pair_wait(&p, (uint64_t)p.b.config.read_timeout_ms * 1000 - 1);
	assert_int_equal(p.b.woken_count, 0);
	pair_wait(&p, 1);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_TIMEDOUT);
	pair_fini(&p);
}

/* The peer trickles, or sends only other things.  The timeout is two seconds. */
static void test_peer_cannot_hold_a_read(void **state)
{
	static const struct {
		uint64_t rate;
		unsigned least, most; /* seconds */
	} rows[] = {{100, 2, 3}, {2000, 3, 4}, {8000, 66, 150}, {10000000, 2, 3}};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct pair p;
		struct inode_id i;
		const uint64_t f = begin(&p, &i);

		assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
		assert_in_range(receive_slowly(&p, rows[k].rate, 200), rows[k].least, rows[k].most);
		assert_int_equal(p.b.woken[0].err, ERR_TIMEDOUT);
		pair_fini(&p);
	}
}

/* The peer goes away while it is asked: what waits fails at the latest in its time. */
static void test_the_peer_goes(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
	pair_unlink(&p);
	pair_wait(&p, (uint64_t)p.b.config.read_timeout_ms * 1000);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_UNREACHABLE);
	assert_int_equal(parked(&p), 0);
	pair_fini(&p);
}

static void read_and_refuse(struct pair *p, uint64_t f)
{
	struct wire_message m;

	p->a.deaf = true;
	assert_int_equal(read_chunk(p, f, 3, 1), ERR_AGAIN);
	for (uint32_t k = 0; k < p->queue_count; k++) { /* the NEED comes back as a NO */
		struct pair_message *q = &p->queue[k];
		if (q->to != &p->a || q->at[0] != WIRE_NEED)
			continue;
		assert_int_equal(wire_decode((struct bytes){q->at, q->len}, &m), ERR_OK);
		struct wr w = {0};
		m.type = WIRE_NO;
		wire_encode(&w, &m);
		pair_send(&p->b, wr_view(&w));
		wr_fini(&w);
		break;
	}
	pair_run(p);
}

/* When all say that they hold it not, waiting is over at once. */
static void test_nobody_holds_it(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	read_and_refuse(&p, f);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_UNREACHABLE);
	assert_true(failed_with(&p, i, ERR_UNREACHABLE));
	pair_fini(&p);
}

static void search(struct pair *p, bool is_promising)
{
	struct event ev = {.kind = EV_SEARCH, .is_search_promising = is_promising};

	assert_int_equal(pair_step(&p->b, &ev), ERR_OK);
}

/* The search may begin before the read, before the last session ends, or just after both. */
static void test_read_waits_for_a_search(void **state)
{
	(void)state;
	for (int moment = 0; moment < 3; moment++) {
		struct pair p;
		struct inode_id i;
		const uint64_t f = begin(&p, &i);

		search(&p, moment < 2);
		if (moment != 1)
			pair_unlink(&p);
		assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
		if (moment == 1)
			pair_unlink(&p);
		search(&p, true);
		pair_wait(&p, (uint64_t)p.b.config.read_timeout_ms * 1000 - 1);
		assert_int_equal(p.b.woken_count, 0);
		pair_wait(&p, 1);
		assert_int_equal(p.b.woken_count, 1);
		assert_int_equal(p.b.woken[0].err, ERR_UNREACHABLE);
		pair_fini(&p);
	}
}

static void test_read_fails_with_the_search(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	const uint64_t f = begin(&p, &i);

	pair_unlink(&p);
	search(&p, true);
	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
	search(&p, false);
	pair_wait(&p, READS_ALONE_USEC);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_UNREACHABLE);
	pair_fini(&p);
}

/* The connected device lacks the block, but the one that is being searched for may have it. */
static void test_refused_read_waits_for_a_search(void **state)
{
	enum { MEMBER_COMES, SEARCH_ENDS, TIME_IS_UP, OUTCOMES };

	(void)state;
	for (int outcome = 0; outcome < OUTCOMES; outcome++) {
		struct pair p;
		struct inode_id i;
		const uint64_t f = begin(&p, &i);

		search(&p, true);
		read_and_refuse(&p, f);
		assert_int_equal(p.b.woken_count, 0);
		if (outcome == MEMBER_COMES) {
			p.a.deaf = false;
			pair_unlink(&p);
			pair_link(&p);
			pair_run(&p);
		} else if (outcome == SEARCH_ENDS) {
			search(&p, false);
		} else {
			pair_wait(&p, (uint64_t)p.b.config.read_timeout_ms * 1000);
		}
		assert_int_equal(p.b.woken_count, 1);
		assert_int_equal(p.b.woken[0].err,
				 outcome == MEMBER_COMES ? ERR_OK : ERR_UNREACHABLE);
		pair_fini(&p);
	}
}

static void test_each_reason_to_wait(void **state)
{
	constexpr uint64_t usual = READ_WAIT_DEFAULT_USEC;
	constexpr uint64_t longer = usual + 1;
	static const struct {
		struct read_wait_facts facts;
		enum read_wait reason;
	} rows[] = {
		{{.timeout_usec = usual, .has_absent_member = true}, READ_WAIT_NOBODY_EXPECTED},
		{{.timeout_usec = 1, .has_absent_member = true}, READ_WAIT_NOBODY_EXPECTED},
		{{.timeout_usec = usual, .has_absent_member = true, .has_recent_hang_up = true},
		 READ_WAIT_FOR_RESTART},
		{{.timeout_usec = longer, .has_absent_member = true}, READ_WAIT_BY_SETTING},
		{{.timeout_usec = longer, .has_absent_member = true, .has_recent_hang_up = true},
		 READ_WAIT_BY_SETTING},
		{{.timeout_usec = longer, .has_absent_member = false}, READ_WAIT_ALL_CONNECTED},
		{{.timeout_usec = longer, .is_offline = true, .has_absent_member = true},
		 READ_WAIT_OFFLINE},
		{{.timeout_usec = usual,
		  .is_offline = true,
		  .has_absent_member = true,
		  .has_recent_hang_up = true},
		 READ_WAIT_OFFLINE},
		{{.timeout_usec = usual, .is_searching = true, .has_absent_member = true},
		 READ_WAIT_FOR_SEARCH},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(read_wait_judge(&rows[k].facts), rows[k].reason);
}

static void set_offline(struct pair *p, bool is_offline)
{
	struct event ev = {.kind = EV_POLICY, .policy.is_offline = is_offline};

	assert_int_equal(pair_step(&p->b, &ev), ERR_OK);
}

/* Do what begin() does, but B is online and has that read_timeout. */
static uint64_t begin_online(struct pair *p, uint64_t timeout_usec)
{
	struct inode_id i;

	assert_int_equal(pair_close(&p->b, begin(p, &i), false), ERR_OK);
	pair_unlink(p);
	pair_stop(&p->b);
	p->b.config.read_timeout_ms = (uint32_t)(timeout_usec / 1000);
	pair_start(&p->b);
	set_offline(p, false);
	pair_link(p);
	pair_run(p);
	return pair_open(&p->b, i, false);
}

static void hang_up(struct pair *p)
{
	struct event ev = {.kind = EV_DOWN, .peer = p->session, .has_hung_up = true};

	assert_int_equal(pair_step(&p->b, &ev), ERR_OK);
	pair_unlink(p);
}

/* Check that B's only read fails after exactly so long. */
static void expect_failure_after(struct pair *p, uint64_t usec)
{
	if (usec)
		pair_wait(p, usec - 1);
	assert_int_equal(p->b.woken_count, 0);
	pair_wait(p, 1);
	assert_int_equal(p->b.woken_count, 1);
	assert_int_equal(p->b.woken[0].err, ERR_UNREACHABLE);
	p->b.woken_count = 0;
}

/* The read begins before the hang-up, or after it. */
static void test_read_survives_a_restart(void **state)
{
	(void)state;
	for (int moment = 0; moment < 2; moment++) {
		struct pair p;
		const uint64_t f = begin_online(&p, READ_WAIT_DEFAULT_USEC);

		if (moment == 1)
			hang_up(&p);
		assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
		if (moment == 0)
			hang_up(&p);
		pair_wait(&p, READ_WAIT_DEFAULT_USEC - 1);
		assert_int_equal(p.b.woken_count, 0);
		pair_link(&p);
		pair_run(&p);
		assert_int_equal(p.b.woken_count, 1);
		assert_int_equal(p.b.woken[0].err, ERR_OK);
		assert_int_equal(read_chunk(&p, f, 3, 1), ERR_OK);
		pair_fini(&p);
	}
}

static void test_reads_share_the_wait_after_a_hang_up(void **state)
{
	struct pair p;
	const uint64_t f = begin_online(&p, READ_WAIT_DEFAULT_USEC);

	(void)state;
	hang_up(&p);
	pair_wait(&p, 5 * SECOND_USEC);
	assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
	expect_failure_after(&p, READ_WAIT_DEFAULT_USEC - 5 * SECOND_USEC);
	assert_int_equal(read_chunk(&p, f, 4, 2), ERR_AGAIN);
	expect_failure_after(&p, 0);
	pair_fini(&p);
}

static void test_member_that_is_back_is_not_awaited(void **state)
{
	struct pair p;
	const uint64_t f = begin_online(&p, READ_WAIT_DEFAULT_USEC);

	(void)state;
	hang_up(&p);
	pair_link(&p);
	pair_run(&p);
	read_and_refuse(&p, f);
	assert_int_equal(p.b.woken_count, 1);
	assert_int_equal(p.b.woken[0].err, ERR_UNREACHABLE);
	pair_fini(&p);
}

static void test_only_a_long_timeout_outlasts_a_lost_connection(void **state)
{
	static const uint64_t rows[][2] = {{READ_WAIT_DEFAULT_USEC, READS_ALONE_USEC},
					   {600 * SECOND_USEC, 600 * SECOND_USEC}};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct pair p;
		const uint64_t f = begin_online(&p, rows[k][0]);

		pair_unlink(&p);
		assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
		expect_failure_after(&p, rows[k][1]);
		pair_fini(&p);
	}
}

/* The sessions of a folder that is paused end before or after it hears of the pause. */
static void test_offline_device_does_not_wait(void **state)
{
	(void)state;
	for (int moment = 0; moment < 2; moment++) {
		struct pair p;
		const uint64_t f = begin_online(&p, READ_WAIT_DEFAULT_USEC);

		set_offline(&p, moment == 0);
		hang_up(&p);
		assert_int_equal(read_chunk(&p, f, 3, 1), ERR_AGAIN);
		set_offline(&p, true);
		expect_failure_after(&p, READS_ALONE_USEC);
		set_offline(&p, false);
		assert_int_equal(read_chunk(&p, f, 3, 2), ERR_AGAIN);
		expect_failure_after(&p, 0);
		pair_fini(&p);
	}
}

static void test_flapping_member_cannot_hold_a_read(void **state)
{
	struct pair p;
	const uint64_t f = begin_online(&p, READ_WAIT_DEFAULT_USEC);

	(void)state;
	search(&p, true);
	read_and_refuse(&p, f);
	hang_up(&p);
	search(&p, false);
	for (int seconds = 0; seconds < 19; seconds++) {
		pair_wait(&p, SECOND_USEC);
		pair_link(&p);
		hang_up(&p);
	}
	expect_failure_after(&p, SECOND_USEC);
	pair_fini(&p);
}

/* Who asks politely does not wait; who gives no tag is not parked; who gives up is forgotten. */
static void test_who_does_not_wait(void **state)
{
	static struct piece pieces[NODE_PIECES_MAX]; /* off the stack */
	struct pair p;
	struct inode_id i;
	struct event ev = {.kind = EV_READ};

	(void)state;
	uint64_t f = begin(&p, &i);
	ev.read.file = f;
	ev.read.len = 10;
	ev.read.tag = 5;
	ev.read.polite = true;
	ev.read.pieces = pieces;
	assert_int_equal(pair_step(&p.b, &ev), ERR_UNREACHABLE);
	assert_false(failed_with(&p, i, ERR_UNREACHABLE)); /* no device was asked */
	assert_int_equal(read_chunk(&p, f, 0, 0), ERR_AGAIN);
	assert_int_equal(parked(&p), 0);
	assert_int_equal(p.queue_count, 0);
	assert_int_equal(read_chunk(&p, f, 6, 9), ERR_AGAIN);
	ev = (struct event){.kind = EV_READ_CANCEL};
	ev.read.tag = 9;
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK); /* twice does no harm */
	assert_int_equal(parked(&p), 0);
	pair_run(&p);
	assert_int_equal(p.b.woken_count, 0);
	pair_fini(&p);
}

/* A read never delays another: what is here is answered while others wait. */
static void test_no_read_delays_another(void **state)
{
	struct pair p;
	struct inode_id i;

	(void)state;
	uint64_t f = begin(&p, &i);
	assert_int_equal(read_chunk(&p, f, 0, 1), ERR_AGAIN);
	pair_run(&p);
	p.a.deaf = true;
	for (uint64_t tag = 2; tag < 500; tag++)
		assert_int_equal(read_chunk(&p, f, CHUNKS - 1, tag), ERR_AGAIN);
	assert_int_equal(read_chunk(&p, f, 0, 600), ERR_OK);
	pair_fini(&p);
}

/* Who reads in order finds what comes next here already, wherever the order begins; one read alone
 * makes nothing come. */
static void test_read_ahead(void **state)
{
	const uint64_t begins[] = {0, 1, 5};

	(void)state;
	for (size_t n = 0; n < ARRAY_LEN(begins); n++) {
		struct pair p;
		struct inode_id i;
		uint64_t f = begin(&p, &i), from = begins[n];
		assert_int_equal(read_chunk(&p, f, from, 1), ERR_AGAIN);
		pair_run(&p);
		assert_int_equal(p.a.did[ACT_SEND_PIECE], 1);
		for (uint64_t k = from; k < from + 3; k++) {
			(void)!read_chunk(&p, f, k, 2 + k);
			pair_run(&p);
		}
		for (uint64_t k = from + 3; k < CHUNKS; k++)
			assert_int_equal(read_chunk(&p, f, k, 50 + k), ERR_OK);
		pair_fini(&p);
	}
}

/* After a leap nothing comes ahead until reads are in order again. */
static void test_read_ahead_after_a_leap(void **state)
{
	const uint64_t far = PATTERN_NEAR / PAIR_CHUNK + 16; /* under one node */
	struct bytes all = {NULL, (far + 16) * PAIR_CHUNK};
	uint8_t *data = calloc(1, all.len);
	struct pair p;
	struct wr got = {0};

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_non_null(data);
	for (size_t k = 0; k < all.len; k += PAIR_CHUNK)
		memcpy(data + k, &k, sizeof(k));
	all.at = data;
	struct inode_id i = pair_put(&p.a, "f", all);
	pair_run(&p);
	uint64_t f = pair_open(&p.b, i, false), tag = 1;
	while (pair_read(&p.b, f, 0, 10, tag++, &got) == ERR_AGAIN)
		pair_run(&p); /* the nodes too */
	while (pair_read(&p.b, f, far * PAIR_CHUNK, 10, tag++, &got) == ERR_AGAIN)
		pair_run(&p);
	for (uint64_t k = far + 1; k < far + 4; k++) {
		while (pair_read(&p.b, f, k * PAIR_CHUNK, 10, tag++, &got) == ERR_AGAIN)
			pair_run(&p);
		pair_run(&p);
	}
	for (uint64_t k = far + 5; k < far + 16; k++)
		assert_int_equal(pair_read(&p.b, f, k * PAIR_CHUNK, 10, tag++, &got), ERR_OK);
	wr_fini(&got);
	pair_fini(&p);
	free(data);
}

/* Of a large file a part comes ahead, and more of it the longer reads are in order. */
static void test_read_ahead_grows(void **state)
{
	const uint64_t least = PATTERN_NEAR / PAIR_CHUNK;
	struct bytes all = {NULL, 8 * PATTERN_NEAR};
	uint8_t *data = calloc(1, all.len);
	struct pair p;
	struct wr got = {0};
	uint64_t tag = 1;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_non_null(data);
	for (size_t k = 0; k < all.len; k += PAIR_CHUNK)
		memcpy(data + k, &k, sizeof(k));
	all.at = data;
	struct inode_id i = pair_put(&p.a, "f", all);
	pair_run(&p);
	uint64_t f = pair_open(&p.b, i, false);
	for (uint64_t k = 0; k < least; k++) {
		while (pair_read(&p.b, f, k * PAIR_CHUNK, PAIR_CHUNK, tag++, &got) == ERR_AGAIN)
			pair_run(&p);
		pair_run(&p);
		if (k == PATTERN_HEADER / PAIR_CHUNK) {
			assert_int_equal(
				pair_read(&p.b, f, (k + least / 2) * PAIR_CHUNK, 10, 0, &got),
				ERR_OK);
			assert_int_equal(pair_read(&p.b, f, 3 * PATTERN_NEAR, 10, 0, &got),
					 ERR_AGAIN);
			(void)!pair_read(&p.b, f, k * PAIR_CHUNK, PAIR_CHUNK, 0, &got);
		}
	}
	assert_int_equal(pair_read(&p.b, f, 2 * PATTERN_NEAR, 10, 0, &got), ERR_OK);
	wr_fini(&got);
	pair_fini(&p);
	free(data);
}

#define FILM_CHUNKS 320

/* Open a large file whose manifest nodes are here. */
static uint64_t begin_film(struct pair *p)
{
	static uint8_t data[FILM_CHUNKS * PAIR_CHUNK];
	struct rng rng;

	rng_init(&rng, (const uint8_t[32]){0});
	for (size_t k = 0; k < sizeof(data); k += sizeof(uint64_t))
		memcpy(data + k, &(uint64_t){rng_below(&rng, UINT64_MAX)}, sizeof(uint64_t));
	pair_init(p, ROLE_WRITER);
	const struct inode_id i = pair_put(&p->a, "f", BYTES_OF(data));
	struct wr got = {0};

	pair_run(p);
	for (uint64_t k = 0; k < FILM_CHUNKS; k += MANIFEST_NODE_MIN) {
		const uint64_t f = pair_open(&p->b, i, false);

		assert_int_equal(pair_read(&p->b, f, k * PAIR_CHUNK, 1, 1, &got), ERR_AGAIN);
		pair_run(p);
		assert_int_equal(pair_close(&p->b, f, false), ERR_OK);
	}
	p->b.woken_count = 0;
	return pair_open(&p->b, i, false);
}

/* Read eight chunks, and return true if they are here.  Without a tag, nothing is fetched. */
static bool play(struct pair *p, uint64_t file, uint64_t chunk, uint64_t tag)
{
	struct wr got = {0};
	const enum err e = pair_read(&p->b, file, chunk * PAIR_CHUNK, 8 * PAIR_CHUNK, tag, &got);

	wr_fini(&got);
	return !e;
}

static void test_a_seek_or_close_cancels_read_ahead(void **state)
{
	enum { STAYS, SEEKS, CLOSES };

	(void)state;
	for (int reader = STAYS; reader <= CLOSES; reader++) {
		struct pair p;
		struct shown s;
		const uint64_t f = begin_film(&p);

		pair_unlink(&p); /* a new session has a small window, so requests queue */
		pair_link(&p);
		pair_run(&p);
		for (uint64_t k = 0; k < 64; k += 8)
			assert_false(play(&p, f, k, 1 + k));
		if (reader == SEEKS)
			assert_false(play(&p, f, 310, 310));
		if (reader == CLOSES)
			assert_int_equal(pair_close(&p.b, f, false), ERR_OK);
		pair_run(&p);
		assert_int_equal(pair_lookup(&p.b, "f", &s), ERR_OK);
		assert_int_equal(play(&p, pair_open(&p.b, s.id, false), 100, 0), reader == STAYS);
		pair_fini(&p);
	}
}

static void test_two_places_in_a_file(void **state)
{
	struct pair p;

	(void)state;
	const uint64_t f = begin_film(&p);
	for (uint64_t k = 0; k < 64; k += 8) {
		assert_int_equal(play(&p, f, k, 1), k >= 16);
		assert_int_equal(play(&p, f, 240 + k, 2), k >= 24);
		pair_run(&p);
	}
	pair_fini(&p);
}

/* Nodes and chunk come for one question, wherever in a large file the reader begins. */
static void test_one_round_trip(void **state)
{
	static uint8_t data[60 * PAIR_CHUNK];
	struct pair p;
	uint32_t questions = 0;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	for (size_t k = 0; k < sizeof(data); k++)
		data[k] = (uint8_t)(k / PAIR_CHUNK + 1);
	const struct inode_id i = pair_put(&p.a, "f", BYTES_OF(data));
	pair_run(&p);
	const uint64_t f = pair_open(&p.b, i, false);
	assert_int_equal(read_chunk(&p, f, 50, 1), ERR_AGAIN);
	do
		questions += p.queue[0].to == &p.a;
	while (pair_run_one(&p) && p.queue_count);
	assert_int_equal(read_chunk(&p, f, 50, 2), ERR_OK);
	assert_int_equal(questions, 1);
	assert_int_equal(p.a.did[ACT_SEND_PIECE], 2);
	pair_fini(&p);
}

static void test_which_opens_need_a_probe(void **state)
{
	const uint64_t most = NODE_PROBE_SNIFFED_BYTES, remnant = NODE_PROBE_REMNANT_BYTES;
	const struct {
		struct probe_facts facts;
		enum probe_need need;
	} rows[] = {
		{{.lacks_block = true}, PROBE_NEEDED},
		{{.lacks_block = true, .bytes_here = most}, PROBE_NEEDED},
		{{.lacks_block = true, .has_failed = true}, PROBE_NEEDED},
		{{.lacks_block = true, .has_source = true, .has_failed = true}, PROBE_NEEDED},
		{{.lacks_block = true, .has_source = true}, PROBE_SPARES_SUPPLIED},
		{{.lacks_block = true, .bytes_here = most + 1}, PROBE_NEEDED},
		{{.lacks_block = true, .bytes_here = most, .has_right = true}, PROBE_NEEDED},
		{{.lacks_block = true,
		  .bytes_here = most + 1,
		  .has_right = true,
		  .has_failed = true},
		 PROBE_SPARES_PARTIAL},
		{{.lacks_block = true, .is_written = true, .has_failed = true},
		 PROBE_SPARES_WRITTEN},
		{{.lacks_block = true, .is_damaged = true, .bytes_here = remnant}, PROBE_NEEDED},
		{{.lacks_block = true, .is_damaged = true, .bytes_here = remnant + 1},
		 PROBE_SPARES_REMNANT},
		{{.lacks_block = true, .is_unkept_edit = true, .bytes_here = remnant},
		 PROBE_NEEDED},
		{{.lacks_block = true, .is_unkept_edit = true, .bytes_here = remnant + 1},
		 PROBE_SPARES_REMNANT},
		{{.has_failed = true}, PROBE_SPARES_COMPLETE},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(node_probe_decide(&rows[i].facts), rows[i].need);
}

static void test_which_reads_earn_the_right_to_open(void **state)
{
	const uint64_t most = NODE_PROBE_SNIFFED_BYTES, size = 10 * most;
	const struct {
		struct probe_reading reading;
		bool earns;
	} rows[] = {
		{{most + 1, size, .lacks_block = true}, true},
		{{most, size, .lacks_block = true}, false},
		{{size, size, .lacks_block = true}, false},
		{{most + 1, size, .lacks_block = false}, false},
		{{most + 1, size, .lacks_block = true, .has_failed = true}, false},
		{{most + 1, size, .lacks_block = true, .has_failed = true, .has_right = true},
		 true},
		{{most + 1, size, .lacks_block = false, .has_right = true}, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(node_probe_earns_right(&rows[i].reading), rows[i].earns);
}

static void test_the_read_ahead_of_a_scan_is_no_part_in_use(void **state)
{
	const uint64_t request = 128u << 10; /* of the kernel, which also reads one ahead */
	struct span spans[PATTERN_STRIDES_MAX];
	struct pattern pattern = {0};
	uint64_t end = 0;

	(void)state;
	for (uint64_t off = 0; off < PATTERN_NEAR + request; off += request)
		if (pattern_read(&pattern, (struct span){off, request}, 100u << 20, spans))
			end = spans[0].off + spans[0].len;
	/* One chunk reaches beyond the window, and another has the tags at the end of the file. */
	const struct probe_facts facts = {.lacks_block = true,
					  .has_right = true,
					  .bytes_here = end + 2 * (uint64_t)CHUNK_BYTES_MAX};

	assert_true(end > PATTERN_NEAR);
	assert_int_equal(node_probe_decide(&facts), PROBE_NEEDED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_parked_and_woken),
		cmocka_unit_test(test_many_readers),
		cmocka_unit_test(test_alone),
		cmocka_unit_test(test_an_outage_is_waited_for_once),
		cmocka_unit_test(test_a_seek_or_close_cancels_read_ahead),
		cmocka_unit_test(test_two_places_in_a_file),
		cmocka_unit_test(test_somebody_comes),
		cmocka_unit_test(test_silent_peer),
		cmocka_unit_test(test_read_lasts_while_bytes_arrive),
		cmocka_unit_test(test_slow_read_fails_one_timeout_after_its_last_bytes),
		cmocka_unit_test(test_peer_cannot_hold_a_read),
		cmocka_unit_test(test_the_peer_goes),
		cmocka_unit_test(test_nobody_holds_it),
		cmocka_unit_test(test_read_waits_for_a_search),
		cmocka_unit_test(test_read_fails_with_the_search),
		cmocka_unit_test(test_refused_read_waits_for_a_search),
		cmocka_unit_test(test_each_reason_to_wait),
		cmocka_unit_test(test_read_survives_a_restart),
		cmocka_unit_test(test_reads_share_the_wait_after_a_hang_up),
		cmocka_unit_test(test_member_that_is_back_is_not_awaited),
		cmocka_unit_test(test_only_a_long_timeout_outlasts_a_lost_connection),
		cmocka_unit_test(test_offline_device_does_not_wait),
		cmocka_unit_test(test_flapping_member_cannot_hold_a_read),
		cmocka_unit_test(test_one_round_trip),
		cmocka_unit_test(test_who_does_not_wait),
		cmocka_unit_test(test_which_opens_need_a_probe),
		cmocka_unit_test(test_which_reads_earn_the_right_to_open),
		cmocka_unit_test(test_the_read_ahead_of_a_scan_is_no_part_in_use),
		cmocka_unit_test(test_no_read_delays_another),
		cmocka_unit_test(test_read_ahead),
		cmocka_unit_test(test_read_ahead_grows),
		cmocka_unit_test(test_read_ahead_after_a_leap),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
