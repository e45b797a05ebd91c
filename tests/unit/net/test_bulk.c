// SPDX-License-Identifier: MIT
/* test_bulk.c - bulk connections between two honest devices; the dishonest are in test_liars.c */
#include "linkworld.h"
#include "net/link_impl.h"
#include <signal.h>
#include <sys/socket.h>

#define PIECE 90000 /* two frames; and its every byte is checked */
#define NEVER_MS (10 * DEADLINE_MS)

static struct conn *control(const struct side *s)
{
	return s->link->slots[s->session % LINK_SESSIONS_MAX];
}

static unsigned ready(const struct side *s)
{
	unsigned count = 0;

	for (const struct conn *c = s->link->conns; c; c = c->next)
		count += c->bulk.stage == BULK_READY;
	return count;
}

static bool alone(const struct world *w)
{
	return w->a.link->count == 1 && w->b.link->count == 1;
}

/* A has dialled B, and no bulk connection is closed because the machine is busy. */
static struct world *paired(void)
{
	struct world *w = world_new();

	w->a.link->bulk_idle_ms = w->b.link->bulk_idle_ms = NEVER_MS;
	world_pair(w);
	UNTIL(w, control(&w->a)->rtt_usec && control(&w->b)->rtt_usec);
	return w;
}

static void idle_after(struct side *s, unsigned ms)
{
	s->link->bulk_idle_ms = ms;
	link_arm(s->link, 0);
}

static void send_pieces(struct side *from, unsigned count)
{
	for (unsigned k = 0; k < count; k++)
		world_send(from, LINK_BULK, (uint8_t)(100 + k % 100), PIECE);
}

static void pour(struct world *w, struct side *from, unsigned count)
{
	struct side *to = from == &w->a ? &w->b : &w->a;
	const uint64_t had = to->messages;

	send_pieces(from, count);
	UNTIL(w, to->messages == had + count);
}

static void pour_until_all(struct world *w, struct side *from)
{
	const uint64_t stop = clock_usec() + DEADLINE_MS * 1000;

	while (ready(&w->a) < LINK_BULK_MAX || ready(&w->b) < LINK_BULK_MAX) {
		assert_true(clock_usec() < stop);
		pour(w, from, 40);
	}
}

/* The owners have seen one session and nothing else. */
static void free_undisturbed(struct world *w)
{
	assert_int_equal(w->a.ups + w->b.ups, 2);
	assert_int_equal(w->a.asked + w->b.asked, 1);
	assert_int_equal(w->a.downs + w->b.downs + w->a.failures + w->b.failures, 0);
	assert_int_equal(w->a.bad + w->b.bad, 0);
	world_free(w);
}

/* As a middlebox might: both sides see a plain end of file. */
static void cut(struct conn *c)
{
	uv_os_fd_t fd;

	assert_int_equal(uv_fileno((uv_handle_t *)&c->tcp, &fd), 0);
	assert_int_equal(shutdown(fd, SHUT_RDWR), 0);
}

/* None for control, one for a little bulk, all for much; whichever way, the dialler dials. */
static void test_opened_by_need(void **state)
{
	(void)state;
	for (int way = 0; way < 2; way++) {
		struct world *w = paired();
		struct side *from = way ? &w->a : &w->b, *to = way ? &w->b : &w->a;

		world_send(from, LINK_CONTROL, 50, WIRE_BYTES_MAX);
		UNTIL(w, to->messages == 1);
		assert_true(alone(w));
		pour(w, from, 1);
		UNTIL(w, ready(from) == 1 && ready(to) == 1);
		pour(w, from, 5);
		assert_int_equal(w->a.link->count, 2);
		pour_until_all(w, from);
		pour(w, from, 200);
		assert_int_equal(w->a.link->count, 1 + LINK_BULK_MAX);
		for (const struct conn *c = w->b.link->conns; c; c = c->next)
			assert_false(c->dialled);
		free_undisturbed(w);
	}
}

/* Bulk connections that are not read hold up no control, and while one is read, little bulk. */
static void test_stuck_bulk_delays_nothing(void **state)
{
	struct world *w = paired();
	struct conn *const *at = control(&w->b)->bulks.at;

	(void)state;
	pour_until_all(w, &w->a);
	for (size_t k = 0; k < LINK_BULK_MAX; k++) {
		int room = 65536; /* so that the kernel hides little */
		assert_int_equal(uv_recv_buffer_size((uv_handle_t *)&at[k]->tcp, &room), 0);
		assert_int_equal(uv_read_stop((uv_stream_t *)&at[k]->tcp), 0);
		at[k]->held = k > 0;
	}
	w->b.messages = 0;
	send_pieces(&w->a, 600);
	for (uint8_t k = 0; k < 10; k++)
		world_send(&w->a, LINK_CONTROL, 20 + k, PIECE);
	UNTIL(w, w->b.messages == 10);
	for (uint8_t k = 0; k < 10; k++)
		assert_int_equal(w->b.first[k], 20 + k);
	UNTIL(w, control(&w->a)->bulks.at[LINK_BULK_MAX - 1]->bulk.owes); /* it is spread */
	link_pause(w->b.link, w->b.session, 1); /* at its end, all but the first are read again */
	UNTIL(w, w->b.messages > 400);
	at[0]->held = true;
	link_pause(w->b.link, w->b.session, 1);
	UNTIL(w, w->b.messages == 610);
	free_undisturbed(w);
}

/* Whichever side finds them idle, and whatever is sent meanwhile, nothing is lost or doubled. */
static void test_idle_close_loses_nothing(void **state)
{
	(void)state;
	for (int who = 1; who <= 3; who++) {
		struct world *w = paired();

		pour_until_all(w, &w->a);
		const uint64_t had = w->b.messages, serial = w->a.link->serial;
		const uint64_t stop = clock_usec() + DEADLINE_MS * 1000;
		uint64_t sent = 0;
		idle_after(&w->a, who & 1 ? 1 : NEVER_MS);
		idle_after(&w->b, who & 2 ? 1 : NEVER_MS);
		for (; w->a.link->serial < serial + 20; sent++) {
			assert_true(clock_usec() < stop);
			world_send(&w->a, LINK_BULK, 100, 1 + sent * 7919 % PIECE);
			world_send(&w->b, LINK_BULK, 101, 1 + sent * 6007 % PIECE);
			for (uint64_t turn = 0; turn <= sent % 7; turn++)
				uv_run(&w->loop, UV_RUN_ONCE);
		}
		UNTIL(w, alone(w) && w->b.messages == had + sent && w->a.messages == sent);
		assert_int_equal(control(&w->a)->queued + control(&w->b)->queued, 0);
		free_undisturbed(w);
	}
}

static void test_no_keepalives(void **state)
{
	const struct link_times often = {2000, 5, 45000, 20, 200};
	struct world *w = paired();

	(void)state;
	pour_until_all(w, &w->a);
	link_times(w->a.link, &often);
	link_times(w->b.link, &often);
	link_arm(w->a.link, 0);
	link_arm(w->b.link, 0);
	UNTIL(w, control(&w->a)->pings > 10 && control(&w->b)->pings > 10);
	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		assert_int_equal(
			control(&w->a)->bulks.at[k]->pings + control(&w->b)->bulks.at[k]->pings, 2);
	free_undisturbed(w);
}

/* Bulk goes the old way, the dials come slower and slower, and succeed once they may. */
static void test_refusal_costs_speed(void **state)
{
	struct world *w = paired();
	const uint64_t serial = w->a.link->serial, began = uv_now(&w->loop);

	(void)state;
	w->b.link->bulk_max = 0;
	while (w->a.link->serial < serial + 5) {
		assert_true(uv_now(&w->loop) < began + DEADLINE_MS);
		pour(w, &w->b, 3);
	}
	assert_true(uv_now(&w->loop) - began >= 20 + 40 + 80 + 160);
	assert_int_equal(w->b.link->said_ms, 0); /* it is no stranger for that */
	w->b.link->bulk_max = LINK_BULK_MAX;
	pour_until_all(w, &w->b);
	free_undisturbed(w);
}

/* Cut at any step before it has carried a message, at either end, it costs nothing. */
static void test_cut_early(void **state)
{
	(void)state;
	for (int round = 0; round < 24; round++) {
		struct world *w = paired();
		struct side *s = round % 2 ? &w->a : &w->b;

		send_pieces(&w->a, 1);
		UNTIL(w, w->b.link->count == 2);
		for (int turn = 0; turn < round / 2; turn++)
			uv_run(&w->loop, UV_RUN_NOWAIT);
		cut(s->link->conns_last);
		UNTIL(w, alone(w) && w->b.messages == 1);
		pour(w, &w->b, 2);
		free_undisturbed(w);
	}
}

/* An end of file between two messages does not say that no third was sent. */
static void test_cut_late(void **state)
{
	(void)state;
	for (int round = 0; round < 4; round++) {
		struct world *w = paired();

		pour(w, &w->a, 1);
		UNTIL(w, ready(&w->a) == 1 && ready(&w->b) == 1);
		pour(w, round & 1 ? &w->a : &w->b, 1);
		link_forget(w->a.link, FOLDER_A, &w->b.pair.pub);
		cut(control(round & 2 ? &w->a : &w->b)->bulks.at[0]);
		UNTIL(w, w->a.downs == 1 && w->b.downs == 1);
		assert_int_equal(w->a.link->count + w->b.link->count, 0);
		world_free(w);
	}
}

/* A message that has vanished without a sign is missed when its connection is to be closed. */
static void test_black_hole(void **state)
{
	const struct link_times hasty = {2000, 20, 1500, 20, 200};
	struct world *w = paired();

	(void)state;
	pour(w, &w->a, 1);
	UNTIL(w, ready(&w->a) == 1 && ready(&w->b) == 1);
	assert_int_equal(uv_read_stop((uv_stream_t *)&control(&w->b)->bulks.at[0]->tcp), 0);
	world_send(&w->a, LINK_BULK, 100, 10);
	link_forget(w->a.link, FOLDER_A, &w->b.pair.pub);
	link_times(w->a.link, &hasty);
	idle_after(&w->a, 1);
	UNTIL(w, w->a.downs == 1);
	assert_int_equal(w->a.down_why, ERR_TIMEDOUT);
	world_free(w);
}

static void test_close_delivers_all(void **state)
{
	(void)state;
	for (int way = 0; way < 2; way++) {
		struct world *w = paired();
		struct side *from = way ? &w->a : &w->b, *to = way ? &w->b : &w->a;

		pour_until_all(w, from);
		to->messages = 0;
		link_forget(w->a.link, FOLDER_A, &w->b.pair.pub);
		send_pieces(from, 100);
		send_pieces(to, 100); /* the owner that has closed hears none of these */
		link_close(from->link, from->session, ERR_REFUSED);
		UNTIL(w, to->downs == 1 && w->a.link->count + w->b.link->count == 0);
		assert_int_equal(to->messages, 100);
		world_free(w);
	}
}

/* A pause holds for all connections together; none of them has to wait for the others' end. */
static void test_pauses_cover_them(void **state)
{
	struct world *w = paired();

	(void)state;
	pour_until_all(w, &w->a);
	w->b.messages = 0;
	w->b.pause_ms = 5;
	const uint64_t began = clock_usec();
	send_pieces(&w->a, 100);
	UNTIL(w, w->b.messages >= 5);
	world_send(&w->a, LINK_CONTROL, 20, 10);
	UNTIL(w, w->b.messages == 101);
	assert_true(clock_usec() - began >= 100 * (w->b.pause_ms - 1) * 1000);
	assert_non_null(memchr(w->b.first, 20, 30));
	free_undisturbed(w);
}

static void test_stats_and_limit_cover_them(void **state)
{
	struct world *w = paired();
	struct link_stats a, b;
	enum err e = ERR_OK;
	unsigned sent = 0;

	(void)state;
	/* Only the receiver would count a handshake that the sender gives up on a busy machine. */
	w->a.link->times.half_open_ms = w->b.link->times.half_open_ms = NEVER_MS;
	pour_until_all(w, &w->a);
	pour(w, &w->a, 300);
	assert_true(link_stats(w->a.link, w->a.session, &a));
	assert_true(link_stats(w->b.link, w->b.session, &b));
	assert_in_range(a.sent, w->b.bytes, w->b.bytes + w->b.bytes / 100);
	assert_in_range(b.received, w->b.bytes, a.sent);
	assert_int_equal(link_promise(w->a.link, w->a.session, LINK_QUEUE_BYTES_MAX), ERR_OK);
	assert_int_equal(link_promise(w->a.link, w->a.session, -5 * (int64_t)WIRE_BYTES_MAX),
			 ERR_OK);
	for (; !e && sent < 100; sent++) /* none of them leaves whole while the loop stands */
		e = link_send(w->a.link, w->a.session, LINK_BULK, world_pattern(1, WIRE_BYTES_MAX),
			      WIRE_BYTES_MAX);
	assert_int_equal(e, ERR_FULL);
	assert_int_equal(sent, 6);
	link_forget(w->a.link, FOLDER_A, &w->b.pair.pub);
	UNTIL(w, w->a.downs == 1 && w->b.downs == 1);
	assert_int_equal(w->a.down_why, ERR_FULL);
	assert_int_equal(w->a.link->count + w->b.link->count, 0);
	world_free(w);
}

/* Closed or freed at any step of theirs, nothing stays behind (ASan and uv_loop_close look). */
static void test_end_at_any_time(void **state)
{
	(void)state;
	for (int round = 0; round < 45; round++) {
		struct world *w = paired();
		struct side *s = round % 3 == 1 ? &w->a : &w->b;

		link_forget(w->a.link, FOLDER_A, &w->b.pair.pub);
		for (int turn = 0; turn <= round / 3; turn++) {
			send_pieces(&w->a, 5);
			uv_run(&w->loop, UV_RUN_NOWAIT);
		}
		if (round % 3) {
			link_close(s->link, s->session, ERR_CANCELED);
			UNTIL(w, w->a.link->count + w->b.link->count == 0);
		}
		world_free(w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_opened_by_need),
		cmocka_unit_test(test_stuck_bulk_delays_nothing),
		cmocka_unit_test(test_idle_close_loses_nothing),
		cmocka_unit_test(test_no_keepalives),
		cmocka_unit_test(test_refusal_costs_speed),
		cmocka_unit_test(test_cut_early),
		cmocka_unit_test(test_cut_late),
		cmocka_unit_test(test_black_hole),
		cmocka_unit_test(test_close_delivers_all),
		cmocka_unit_test(test_pauses_cover_them),
		cmocka_unit_test(test_stats_and_limit_cover_them),
		cmocka_unit_test(test_end_at_any_time),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
