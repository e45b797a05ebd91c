// SPDX-License-Identifier: MIT
/* test_tunnel.c - two tunnels on a simulated line, with real socket pairs as the daemons' ends */
#include "base/duration.h"
#include "base/rng.h"
#include "reach/tunnel.h"
#include <sys/socket.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define DELAY_USEC 20000 /* in each direction */
#define LINE_SLOTS 4096
#define HEADERS 28 /* of IPv4 and UDP */
#define MIB ((size_t)1 << 20)

enum { CLIENT, SERVER };

struct packet {
	uint64_t due_usec;
	size_t to, len;
	uint8_t bytes[1200];
};

static struct {
	struct udp_socket sockets[2];
	struct rendezvous_keys keys[2];
	struct tunnel *tunnels[2];
	struct packet line[LINE_SLOTS];
	size_t sent, delivered, bytes;
	unsigned loss_percent;
	bool has_stalled;
	struct rng rng;
	uint64_t now;
} world;

/* These replace the module udp. */

struct udp_socket *udp_ref(struct udp_socket *socket)
{
	socket->references++;
	return socket;
}

void udp_unref(struct udp_socket **socket)
{
	(*socket)->references--;
	*socket = NULL;
}

void udp_send(const struct udp_socket *socket, const struct reach_address *to,
	      struct bytes datagram, int ttl)
{
	struct packet *packet = &world.line[world.sent % LINE_SLOTS];

	(void)to, (void)ttl;
	assert_true(datagram.len <= sizeof(packet->bytes));
	world.bytes += HEADERS + datagram.len;
	if (world.sent - world.delivered == LINE_SLOTS ||
	    rng_below(&world.rng, 100) < world.loss_percent)
		return;
	packet->due_usec = world.now + DELAY_USEC;
	packet->to = socket == &world.sockets[CLIENT] ? SERVER : CLIENT;
	packet->len = datagram.len;
	memcpy(packet->bytes, datagram.at, datagram.len);
	world.sent++;
}

static struct tunnel_path path_of(size_t side)
{
	return (struct tunnel_path){.socket = &world.sockets[side], .peer.port = 4000};
}

static void deliver(const struct packet *packet)
{
	const struct tunnel_path path = path_of(packet->to);
	const struct bytes datagram = {packet->bytes, packet->len};
	struct tunnel **tunnel = &world.tunnels[packet->to];

	assert_true(rendezvous_is_for_tunnel(&world.keys[packet->to], datagram));
	if (*tunnel)
		tunnel_receive(*tunnel, &path, datagram, world.now);
	else if (packet->to == SERVER)
		*tunnel = tunnel_accept(&path, &world.keys[SERVER], datagram, world.now);
}

static uint64_t run_tunnel(struct tunnel *tunnel)
{
	for (struct tunnel_stream *stream = tunnel_streams(tunnel); stream; stream = stream->next) {
		struct pollfd wait = tunnel_stream_wait(stream);

		assert_true(poll(&wait, 1, 0) >= 0);
		tunnel_stream_notify(stream, wait.revents);
	}
	world.has_stalled |= tunnel_state(tunnel) == TUNNEL_STALLED;
	return tunnel_run(tunnel, world.now);
}

static void run(uint64_t usec)
{
	for (const uint64_t end = world.now + usec; world.now < end;) {
		uint64_t next = end;

		while (world.delivered < world.sent &&
		       world.line[world.delivered % LINE_SLOTS].due_usec <= world.now)
			deliver(&world.line[world.delivered++ % LINE_SLOTS]);
		for (size_t side = CLIENT; side <= SERVER; side++) {
			const uint64_t due =
				world.tunnels[side] ? run_tunnel(world.tunnels[side]) : end;

			next = MIN(next, due);
		}
		if (world.delivered < world.sent)
			next = MIN(next, world.line[world.delivered % LINE_SLOTS].due_usec);
		world.now = MAX(next, world.now + 500);
	}
}

static void assert_state(enum tunnel_state expected)
{
	assert_int_equal(tunnel_state(world.tunnels[CLIENT]), expected);
	assert_int_equal(tunnel_state(world.tunnels[SERVER]), expected);
}

static int start(void **state)
{
	const uint8_t secret[REACH_SECRET_LEN] = {1};
	const struct tunnel_path path = path_of(CLIENT);

	(void)state;
	memset(&world, 0, sizeof(world));
	rng_init_number(&world.rng, 1);
	world.now = SECOND_USEC;
	world.keys[CLIENT] = rendezvous_keys(secret, true, 1, 2);
	world.keys[SERVER] = rendezvous_keys(secret, false, 2, 1);
	world.tunnels[CLIENT] = tunnel_connect(&path, &world.keys[CLIENT], world.now);
	return world.tunnels[CLIENT] ? 0 : -1;
}

static int start_connected(void **state)
{
	assert_int_equal(start(state), 0);
	run(SECOND_USEC);
	assert_state(TUNNEL_UP);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	tunnel_free(world.tunnels[CLIENT], world.now);
	tunnel_free(world.tunnels[SERVER], world.now);
	return world.sockets[CLIENT].references + world.sockets[SERVER].references == 0 ? 0 : -1;
}

/* Give one end of a socket pair to a tunnel, and return the other. */
static int attach(size_t side, void (*how)(struct tunnel *tunnel, int take_fd))
{
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends),
			 0);
	assert_int_equal(setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &(int){32768}, sizeof(int)), 0);
	how(world.tunnels[side], ends[1]);
	return ends[0];
}

static bool has_ended(int fd)
{
	char byte;

	return read(fd, &byte, 1) == 0;
}

struct stream {
	int from, to;
	size_t written, read;
};

/* The peer learns of a stream with its first byte. */
static struct stream open_stream(size_t side)
{
	struct stream stream = {.from = attach(side, tunnel_open_stream), .written = 1};

	assert_int_equal(write(stream.from, "", 1), 1);
	for (unsigned i = 0; !tunnel_next_incoming(world.tunnels[1 - side]); i++) {
		assert_true(i < 100);
		run(DELAY_USEC);
	}
	assert_false(tunnel_next_incoming(world.tunnels[1 - side]));
	stream.to = attach(1 - side, tunnel_accept_stream);
	return stream;
}

static void close_stream(const struct stream *stream)
{
	assert_int_equal(close(stream->from), 0);
	assert_int_equal(close(stream->to), 0);
}

/* Byte N of every stream is N modulo a prime. */
static uint8_t pattern[251 * 66];

static void fill(struct stream *stream, size_t total)
{
	ssize_t len;

	while (stream->written < total &&
	       (len = write(stream->from, pattern + stream->written % 251,
			    MIN(total - stream->written, sizeof(pattern) - 251))) > 0)
		stream->written += (size_t)len;
}

static void drain(struct stream *stream)
{
	static uint8_t buffer[sizeof(pattern) - 251];
	ssize_t len;

	while ((len = read(stream->to, buffer, sizeof(buffer))) > 0) {
		assert_int_equal(memcmp(buffer, pattern + stream->read % 251, (size_t)len), 0);
		stream->read += (size_t)len;
	}
}

static void test_streams_survive_loss_and_end_in_order(void **state)
{
	struct stream streams[] = {open_stream(CLIENT), open_stream(CLIENT), open_stream(SERVER)};
	const size_t total = MIB / 4;

	(void)state;
	world.loss_percent = 5;
	for (size_t done = 0, turn = 0; done < ARRAY_LEN(streams); turn++) {
		assert_true(turn < 10000);
		run(DELAY_USEC / 4);
		done = 0;
		for (struct stream *s = streams; s < streams + ARRAY_LEN(streams); s++) {
			fill(s, total);
			if (s->written == total)
				assert_int_equal(shutdown(s->from, SHUT_WR), 0);
			drain(s);
			done += has_ended(s->to);
		}
	}
	for (size_t i = 0; i < ARRAY_LEN(streams); i++) {
		assert_int_equal(streams[i].read, total);
		close_stream(&streams[i]);
	}
	world.loss_percent = 0;
	run(2 * SECOND_USEC);
	assert_null(tunnel_streams(world.tunnels[CLIENT]));
	assert_null(tunnel_streams(world.tunnels[SERVER]));
}

static void test_closed_streams_make_room_for_new_ones(void **state)
{
	(void)state;
	for (unsigned i = 0; i < REACH_STREAMS_MAX + 10; i++) {
		const struct stream stream = open_stream(CLIENT);

		close_stream(&stream);
	}
}

static void test_a_stream_that_is_not_read_stops_only_itself(void **state)
{
	struct stream stuck = open_stream(CLIENT), other = open_stream(CLIENT);

	(void)state;
	for (unsigned i = 0; i < 1000; i++) {
		fill(&stuck, 4 * MIB);
		run(DELAY_USEC / 4);
	}
	assert_in_range(stuck.written, 2 * MIB, 5 * MIB / 2);
	fill(&other, 1000);
	run(SECOND_USEC);
	drain(&other);
	assert_int_equal(other.read, 1000);
	for (unsigned i = 0; i < 1000 && stuck.read < 3 * MIB; i++) {
		fill(&stuck, 3 * MIB);
		drain(&stuck);
		run(DELAY_USEC / 4);
	}
	assert_int_equal(stuck.read, 3 * MIB);
	close_stream(&stuck);
	close_stream(&other);
}

static void test_a_dead_path_takes_little_data_and_ends_the_tunnel(void **state)
{
	struct stream stream = open_stream(CLIENT);

	(void)state;
	run(SECOND_USEC);
	world.loss_percent = 100;
	for (unsigned i = 0; i < 20; i++) {
		fill(&stream, MIB);
		run(SECOND_USEC / 10);
	}
	assert_int_equal(tunnel_state(world.tunnels[CLIENT]), TUNNEL_STALLED);
	assert_in_range(stream.written, 1, 8 * TUNNEL_STREAM_CHUNK);
	run(9 * SECOND_USEC / 2);
	assert_int_equal(tunnel_state(world.tunnels[CLIENT]), TUNNEL_SILENT);
	run(35 * SECOND_USEC); /* The idle end notices at its next keepalive. */
	assert_state(TUNNEL_ENDED);
	close_stream(&stream);
}

static void transfer_for(struct stream *stream, unsigned hundredths)
{
	while (hundredths--) {
		fill(stream, SIZE_MAX);
		run(SECOND_USEC / 100);
		drain(stream);
	}
}

/* A read waits for 20 seconds, so the doubled delays of retransmissions must not add much. */
static void test_a_transfer_resumes_soon_after_a_gap_in_reception(void **state)
{
	(void)state;
	for (unsigned seconds = 10; seconds <= 18; seconds += 2) {
		const size_t sender = seconds / 2 % 2;
		struct stream stream = open_stream(sender);

		transfer_for(&stream, 30);
		world.loss_percent = 100;
		transfer_for(&stream, 100 * seconds);
		assert_int_equal(tunnel_state(world.tunnels[sender]), TUNNEL_SILENT);
		const size_t before = stream.read;

		world.loss_percent = 0;
		transfer_for(&stream, 190);
		assert_true(stream.read > before);
		assert_state(TUNNEL_UP);
		for (unsigned i = 0; stream.read < before + MIB; i++) {
			assert_true(i < 10);
			transfer_for(&stream, 100);
		}
		close_stream(&stream);
	}
}

static void test_an_idle_tunnel_is_cheap_and_survives_a_short_outage(void **state)
{
	(void)state;
	world.bytes = 0;
	run(DAY_USEC / 24);
	assert_false(world.has_stalled);
	assert_in_range(24 * world.bytes, 500000, 1500000);
	for (unsigned i = 0; i < 20; i++) {
		world.loss_percent = 100;
		run(5 * SECOND_USEC);
		world.loss_percent = 0;
		run((2 + i % 7) * SECOND_USEC);
		assert_state(TUNNEL_UP);
	}
}

static void test_doubt_ends_only_a_dead_tunnel(void **state)
{
	(void)state;
	tunnel_doubt(world.tunnels[SERVER], world.now);
	run(SECOND_USEC);
	assert_state(TUNNEL_UP);
	world.loss_percent = 100;
	tunnel_doubt(world.tunnels[SERVER], world.now);
	run(7 * SECOND_USEC / 2);
	assert_int_equal(tunnel_state(world.tunnels[SERVER]), TUNNEL_ENDED);
}

static void test_a_draining_tunnel_refuses_streams_and_ends_after_ours(void **state)
{
	struct stream open = open_stream(CLIENT);

	(void)state;
	tunnel_set_draining(world.tunnels[SERVER], true);
	const int refused = attach(CLIENT, tunnel_open_stream);

	assert_int_equal(write(refused, "", 1), 1);
	run(20 * SECOND_USEC);
	assert_false(tunnel_next_incoming(world.tunnels[SERVER]));
	assert_true(has_ended(refused));
	drain(&open);
	assert_int_equal(open.read, 1);
	assert_state(TUNNEL_UP);

	assert_int_equal(close(open.to), 0); /* The peer keeps both of its ends open. */
	run(7 * SECOND_USEC);
	assert_state(TUNNEL_ENDED);
	assert_int_equal(close(open.from) + close(refused), 0);
}

static void test_another_key_gets_no_tunnel(void **state)
{
	(void)state;
	world.keys[SERVER].tunnel_key.b[0] ^= 1;
	run(7 * SECOND_USEC);
	assert_null(world.tunnels[SERVER]);
	assert_int_equal(tunnel_state(world.tunnels[CLIENT]), TUNNEL_ENDED);
}

int main(void)
{
#define CONNECTED(test) cmocka_unit_test_setup_teardown(test, start_connected, tear_down)
	const struct CMUnitTest tests[] = {
		CONNECTED(test_streams_survive_loss_and_end_in_order),
		CONNECTED(test_closed_streams_make_room_for_new_ones),
		CONNECTED(test_a_stream_that_is_not_read_stops_only_itself),
		CONNECTED(test_a_dead_path_takes_little_data_and_ends_the_tunnel),
		CONNECTED(test_a_transfer_resumes_soon_after_a_gap_in_reception),
		CONNECTED(test_an_idle_tunnel_is_cheap_and_survives_a_short_outage),
		CONNECTED(test_doubt_ends_only_a_dead_tunnel),
		CONNECTED(test_a_draining_tunnel_refuses_streams_and_ends_after_ours),
		cmocka_unit_test_setup_teardown(test_another_key_gets_no_tunnel, start, tear_down)};

	for (size_t i = 0; i < sizeof(pattern); i++)
		pattern[i] = (uint8_t)(i % 251);
	if (!tunnel_init_library())
		return EXIT_FAILURE;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
