// SPDX-License-Identifier: MIT
/* test_probe.c - a session on a broken path is replaced, and one on a working path is not */
#include "base/duration.h"
#include "linkworld.h"
#include "net/link_impl.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>

/* With these times, only a probe can end a session before a test's deadline. */
static const struct link_times patient = {DEADLINE_MS, 2 * DEADLINE_MS, 4 * DEADLINE_MS, 20, 200};

static struct world *patient_world(void)
{
	struct world *w = world_new();

	link_times(w->a.link, &patient);
	link_times(w->b.link, &patient);
	return w;
}

static struct conn *session_of(const struct side *s)
{
	return s->link->slots[s->session % LINK_SESSIONS_MAX];
}

static void await_greetings(struct world *w)
{
	UNTIL(w, w->a.ups == 1 && w->b.ups == 1);
	UNTIL(w, session_of(&w->a)->rtt_usec && session_of(&w->b)->rtt_usec);
}

/* Make the kernel drop every packet of the session, in both directions. */
static void break_path(struct world *w)
{
	const int ttl = 255; /* more than any packet has; a socket filter would need root */
	const struct side *sides[] = {&w->a, &w->b};
	uv_os_fd_t fd;

	for (size_t k = 0; k < 2; k++) {
		assert_int_equal(uv_fileno((uv_handle_t *)&session_of(sides[k])->tcp, &fd), 0);
		assert_int_equal(setsockopt(fd, IPPROTO_IP, IP_MINTTL, &ttl, sizeof(ttl)), 0);
	}
}

/* Either id may be the lower one, and the side that notices did not dial the young old session. */
static void test_broken_path_is_replaced(void **state)
{
	(void)state;
	for (int turn = 0; turn < 2; turn++) {
		struct world *w = patient_world();
		struct side *first = turn ? &w->a : &w->b, *second = turn ? &w->b : &w->a;

		world_dial(first, second, false);
		await_greetings(w);
		break_path(w);
		world_dial(second, first, false);
		world_send(second, LINK_CONTROL, 100, 10);
		UNTIL(w, second->downs == 1);
		assert_int_equal(second->ups, 2); /* in the same turn of the loop */
		assert_int_equal(second->failures, 0);
		assert_int_equal(first->ups, 2);
		world_free(w);
	}
}

static void test_stopped_download_is_probed(void **state)
{
	struct world *w = patient_world();

	(void)state;
	w->a.link->bulk_max = 0;
	world_dial(&w->a, &w->b, false);
	await_greetings(w);
	world_send(&w->b, LINK_BULK, 100, 10);
	UNTIL(w, w->a.messages == 1);
	break_path(w);
	UNTIL(w, w->a.ups == 2);
	world_free(w);
}

/* A router with a new address makes the peer reset the connection while a read waits. */
static void test_reset_in_use_is_redialled_at_once(void **state)
{
	struct world *w = patient_world();

	(void)state;
	w->a.link->times.retry_min_ms = w->a.link->times.retry_max_ms = 4 * DEADLINE_MS;
	world_dial(&w->a, &w->b, false);
	await_greetings(w);
	session_of(&w->a)->born_ms -= patient.half_open_ms;
	conn_end(session_of(&w->b), ERR_CLOSED);
	world_send(&w->a, LINK_CONTROL, 100, 10);
	UNTIL(w, w->a.ups == 2);
	world_free(w);
}

static void test_longest_waits(void **state)
{
	const struct link_times t = {.retry_min_ms = LINK_RETRY_MIN_MS,
				     .retry_max_ms = LINK_RETRY_MAX_MS};

	(void)state;
	assert_int_equal(dial_longest_wait_ms(&t, 0, false), 10000);
	assert_int_equal(dial_longest_wait_ms(&t, HOUR_MS - 1, false), 10000);
	assert_int_equal(dial_longest_wait_ms(&t, HOUR_MS, false), 60000);
	assert_int_equal(dial_longest_wait_ms(&t, 0, true), 60000);
}

static uint64_t wait_after_dials(struct world *w, int failures)
{
	UNTIL(w, w->a.failures >= failures && !w->a.link->keeps->tries);
	return w->a.link->keeps->wait_ms;
}

/* B refuses every dial, as a login page does. */
static void test_dials_stay_frequent_after_a_change(void **state)
{
	struct world *w = patient_world();
	struct link *l = w->a.link;

	(void)state;
	l->times.retry_min_ms = 8000;
	l->times.retry_max_ms = 16000;
	w->b.refuse = true;
	world_dial(&w->a, &w->b, false);
	assert_int_equal(wait_after_dials(w, 1), 10000);
	l->keeps->changed_ms -= HOUR_MS;
	l->keeps->next_ms = 0;
	link_arm(l, 0);
	assert_int_equal(wait_after_dials(w, w->a.failures + 1), 16000);
	dial_restart(l);
	assert_int_equal(wait_after_dials(w, w->a.failures + 1), 10000);
	world_free(w);
}

/* The peer reads nothing, until its window is closed.  Afterwards no probe is scheduled. */
static void test_busy_peer_is_kept(void **state)
{
	struct world *w = patient_world();

	(void)state;
	world_dial(&w->a, &w->b, false);
	await_greetings(w);
	assert_int_equal(probe_due(session_of(&w->a)), UINT64_MAX);
	assert_int_equal(uv_read_stop((uv_stream_t *)&session_of(&w->b)->tcp), 0);
	for (int k = 0; k < 200; k++)
		world_send(&w->a, LINK_CONTROL, 100, 60000);
	link_look_around(w->a.link, true);
	UNTIL(w, w->a.downs || probe_due(session_of(&w->a)) == UINT64_MAX);
	assert_int_equal(w->a.downs, 0);
	assert_int_equal(w->b.asked, 1);
	world_free(w);
}

static struct {
	uint64_t session, bytes;
} progress;

static void on_progress(void *side, uint64_t session, uint64_t bytes)
{
	(void)side;
	progress.session = session;
	progress.bytes += bytes;
}

static void test_only_an_incomplete_message_is_progress(void **state)
{
	struct world *w = patient_world();
	const size_t len = 1 << 20;

	(void)state;
	w->a.link->bulk_max = 0;
	world_dial(&w->a, &w->b, false);
	await_greetings(w);
	link_report_progress(w->a.link, on_progress);
	world_send(&w->b, LINK_CONTROL, 100, 10);
	UNTIL(w, w->a.messages == 1);
	assert_int_equal(progress.bytes, 0);
	world_send(&w->b, LINK_BULK, 100, len);
	UNTIL(w, w->a.messages == 2);
	assert_int_equal(progress.session, w->a.session);
	assert_in_range(progress.bytes, 1, session_of(&w->a)->received);
	world_free(w);
}

static void test_unchanged_network_sends_nothing(void **state)
{
	struct world *w = patient_world();

	(void)state;
	world_dial(&w->a, &w->b, false);
	await_greetings(w);
	link_look_around(w->a.link, false);
	/* The addresses of the machine that runs the test may really change. */
	if (w->a.link->addrs_digest == w->b.link->addrs_digest)
		assert_int_equal(probe_due(session_of(&w->a)), UINT64_MAX);
	world_free(w);
}

static void resume_after(struct side *s, uint64_t ms)
{
	s->link->slept_usec -= ms * 1000;
	link_look_around(s->link, false);
}

static void test_resume(void **state)
{
	struct world *w = patient_world();

	(void)state;
	world_dial(&w->a, &w->b, false);
	await_greetings(w);
	break_path(w);
	resume_after(&w->a, 10000);
	UNTIL(w, w->a.ups == 2);

	/* After a long suspend, a session that cannot be replaced has only a short time left. */
	UNTIL(w, session_of(&w->a)->rtt_usec && session_of(&w->b)->rtt_usec);
	break_path(w);
	link_forget(w->a.link, FOLDER_A, &w->b.pair.pub);
	resume_after(&w->a, 2 * (uint64_t)patient.dead_ms);
	assert_int_equal(w->a.downs, 1);
	assert_int_equal(session_of(&w->a)->expires_ms, uv_now(&w->loop) + LINK_RESUME_MS);
	session_of(&w->a)->expires_ms = uv_now(&w->loop);
	UNTIL(w, w->a.downs == 2);
	assert_int_equal(w->a.down_why, ERR_TIMEDOUT);
	world_free(w);
}

static void test_session_without_its_address_ends(void **state)
{
	struct world *w = patient_world();

	(void)state;
	world_dial(&w->a, &w->b, false);
	await_greetings(w);
	link_forget(w->a.link, FOLDER_A, &w->b.pair.pub);
	struct conn *s = session_of(&w->a);

	probe_note_address(s, true);
	assert_true(probe_tick(s, uv_now(&w->loop)));
	s->probe.lost_ms -= LINK_RESUME_MS;
	UNTIL(w, w->a.downs == 1);
	assert_int_equal(w->a.down_why, ERR_TIMEDOUT);
	world_free(w);
}

static void test_session_whose_address_returns_is_kept(void **state)
{
	struct world *w = patient_world();

	(void)state;
	world_dial(&w->a, &w->b, false);
	await_greetings(w);
	struct conn *s = session_of(&w->a);

	probe_note_address(s, true);
	s->probe.lost_ms -= LINK_RESUME_MS;
	link_look_around(w->a.link, true);
	UNTIL(w, w->a.downs || probe_due(s) == UINT64_MAX);
	assert_int_equal(w->a.downs, 0);
	assert_false(s->probe.stalled);
	world_free(w);
}

static int seconds_before_keepalive(const struct conn *s)
{
	socklen_t len = sizeof(int);
	uv_os_fd_t fd;
	int seconds;

	assert_int_equal(uv_fileno((const uv_handle_t *)&s->tcp, &fd), 0);
	assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, &len), 0);
	return seconds;
}

/* The device that stays must search too, although it has nothing to send. */
static void test_departure_is_noticed_with_the_dht(void **state)
{
	(void)state;
	for (int users = 0; users <= 2; users++) {
		struct world *w = patient_world();

		w->a.link->features |= users >= 1 ? FEATURE_DHT : 0;
		w->b.link->features |= users == 2 ? FEATURE_DHT : 0;
		world_dial(&w->a, &w->b, false);
		await_greetings(w);
		link_forget(w->a.link, FOLDER_A, &w->b.pair.pub);
		struct conn *s = session_of(&w->a);

		UNTIL(w, s->features_reported && probe_due(s) == UINT64_MAX);
		assert_int_equal(seconds_before_keepalive(s), users == 2 ? 3 : 15);
		break_path(w);
		conn_repeat_features(s); /* It sends a PING, and no message. */
		assert_int_equal(probe_due(s) != UINT64_MAX, users == 2);
		UNTIL(w, users < 2 || s->probe.stalled);
		world_free(w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_broken_path_is_replaced),
		cmocka_unit_test(test_stopped_download_is_probed),
		cmocka_unit_test(test_reset_in_use_is_redialled_at_once),
		cmocka_unit_test(test_busy_peer_is_kept),
		cmocka_unit_test(test_longest_waits),
		cmocka_unit_test(test_dials_stay_frequent_after_a_change),
		cmocka_unit_test(test_only_an_incomplete_message_is_progress),
		cmocka_unit_test(test_unchanged_network_sends_nothing),
		cmocka_unit_test(test_resume),
		cmocka_unit_test(test_session_without_its_address_ends),
		cmocka_unit_test(test_session_whose_address_returns_is_kept),
		cmocka_unit_test(test_departure_is_noticed_with_the_dht),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
