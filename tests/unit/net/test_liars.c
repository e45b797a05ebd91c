// SPDX-License-Identifier: MIT
/* test_liars.c - a device on loopback, and everybody who means it no good or has gone away */
#include "base/rng.h"
#include "linkworld.h"
#include "net/conduct.h"
#include "net/flow.h"
#include "net/hello.h"
#include "net/link_impl.h"
#include <arpa/inet.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- strangers, and liars who know the folder ---- */

static int raw_connect(struct world *w, uint16_t port, const char *from)
{
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)}, me = to;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	inet_pton(AF_INET, from, &me.sin_addr);
	inet_pton(AF_INET, "127.0.0.1", &to.sin_addr);
	me.sin_port = 0;
	assert_int_equal(bind(fd, (struct sockaddr *)&me, sizeof(me)), 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
	uv_run(&w->loop, UV_RUN_NOWAIT);
	return fd;
}

/* Reads exactly len bytes, the loop turning meanwhile; false: closed by the other side. */
static bool raw_read(struct world *w, int fd, uint8_t *to, size_t len)
{
	uint64_t end = clock_usec() + DEADLINE_MS * 1000;

	for (size_t got = 0; got < len;) {
		ssize_t n = recv(fd, to + got, len - got, MSG_DONTWAIT);
		if (n == 0 || (n < 0 && errno != EAGAIN))
			return false;
		got += n > 0 ? (size_t)n : 0;
		if (n < 0)
			uv_run(&w->loop, UV_RUN_ONCE);
		assert_true(clock_usec() < end);
	}
	return true;
}

static bool raw_closed(struct world *w, int fd)
{
	uint8_t byte;
	bool open = true;

	while (open)
		open = raw_read(w, fd, &byte, 1);
	return true;
}

static void raw_write(struct world *w, int fd, const void *from, size_t len)
{
	for (size_t put = 0; put < len;) {
		ssize_t n = send(fd, (const uint8_t *)from + put, len - put,
				 MSG_DONTWAIT | MSG_NOSIGNAL);
		if (n < 0 && errno != EAGAIN)
			return; /* it has thrown us out, which the caller looks for */
		put += n > 0 ? (size_t)n : 0;
		uv_run(&w->loop, UV_RUN_NOWAIT);
	}
	uv_run(&w->loop, UV_RUN_NOWAIT);
}

struct liar { /* a member that goes through the handshake with A and then says what it likes */
	int fd;
	struct noise_cipher out, in;
	uint8_t hash[NOISE_HASH];
};

/* session: the hash of the one whose bulk connection this is to be, or NULL. */
static struct liar liar_greets(struct world *w, uint8_t seed_byte, bool joining,
			       const uint8_t *session)
{
	struct liar liar;
	struct sign_pair pair;
	struct hello_self self;
	struct hello *h = calloc(1, sizeof(*h));
	struct wr out = {0};
	uint8_t seed[32], in[HELLO_MAX + 2];

	memset(seed, seed_byte, sizeof(seed));
	sign_pair_init(&pair, seed);
	assert_int_equal(hello_self_init(&self, &pair), ERR_OK);
	hello_init(h, &self, true, seed);
	if (session)
		hello_attach(h, session);
	liar.fd = raw_connect(w, w->a.port, "127.0.0.1");
	assert_int_equal(hello_write(h, &w->folder, false, &out), ERR_OK);
	raw_write(w, liar.fd, out.at, out.len);
	assert_true(raw_read(w, liar.fd, in, 2 + HELLO_SECOND));
	assert_int_equal(hello_read(h, (struct bytes){in + 2, HELLO_SECOND}), ERR_OK);
	wr_reset(&out);
	assert_int_equal(hello_write(h, &w->folder, joining, &out), ERR_OK);
	raw_write(w, liar.fd, out.at, out.len);
	noise_split(&h->noise, &liar.out, &liar.in, liar.hash);
	hello_free(h);
	wr_fini(&out);
	return liar;
}

static struct liar liar_comes(struct world *w, uint8_t seed_byte, bool joining)
{
	int ups = w->a.ups;
	struct liar liar = liar_greets(w, seed_byte, joining, NULL);

	UNTIL(w, w->a.ups == ups + 1);
	assert_memory_equal(liar.hash, w->a.hash, NOISE_HASH);
	return liar;
}

static struct liar liar_meet(struct world *w, uint8_t seed_byte)
{
	return liar_comes(w, seed_byte, false);
}

/* A member that we have reached ourselves meanwhile hangs up in the middle of its handshake: the
 * log does not tell of a stranger. */
static void test_thinks_better_of_it(void **state)
{
	struct world *w = world_new();
	struct sign_pair pair;
	struct hello_self self;
	struct hello *h = calloc(1, sizeof(*h));
	struct wr out = {0};
	uint8_t seed[32] = {20}, in[HELLO_MAX + 2];

	(void)state;
	sign_pair_init(&pair, seed);
	assert_int_equal(hello_self_init(&self, &pair), ERR_OK);
	hello_init(h, &self, true, seed);
	int fd = raw_connect(w, w->a.port, "127.0.0.1");
	assert_int_equal(hello_write(h, &w->folder, false, &out), ERR_OK);
	raw_write(w, fd, out.at, out.len);
	assert_true(raw_read(w, fd, in, 2 + HELLO_SECOND));
	(void)close(fd);
	UNTIL(w, !w->a.link->conns);
	assert_int_equal(w->a.link->said_ms, 0);
	hello_free(h);
	wr_fini(&out);
	world_free(w);
}

static void liar_frame(struct world *w, struct liar *l, struct bytes plain)
{
	uint8_t *frame = malloc(plain.len + NOISE_TAG + 2);

	frame[0] = (uint8_t)((plain.len + NOISE_TAG) >> 8);
	frame[1] = (uint8_t)(plain.len + NOISE_TAG);
	assert_int_equal(noise_seal(&l->out, plain, frame + 2), ERR_OK);
	raw_write(w, l->fd, frame, plain.len + NOISE_TAG + 2);
	free(frame);
}

/* Each of these ends the session with that error, and the next one is welcome. */
static void test_liars(void **state)
{
	static uint8_t long_part[FLOW_HEAD + FLOW_PART_MAX] = {LINK_BULK, 1};
	static const uint8_t bad_class[] = {2, 0, 'x'}, bad_flags[] = {0, 2, 'x'}, empty[] = {0, 0},
			     empty_more[] = {0, 1}, bad_ping[] = {0, 0, WIRE_PING, 1},
			     good[] = {0, 0, 77}, none[1] = {0};
	const struct {
		struct bytes plain;
		enum err why;
	} lies[] = {{BYTES_OF(bad_class), ERR_MALFORMED}, {BYTES_OF(bad_flags), ERR_MALFORMED},
		    {BYTES_OF(empty), ERR_MALFORMED},     {BYTES_OF(empty_more), ERR_MALFORMED},
		    {BYTES_OF(bad_ping), ERR_MALFORMED},  {{none, 1}, ERR_MALFORMED},
		    {{none, 0}, ERR_MALFORMED},           {BYTES_OF(long_part), ERR_MALFORMED}};
	struct world *w = world_new();

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(lies); k++) {
		struct liar l = liar_meet(w, 20);
		liar_frame(w, &l, BYTES_OF(good));
		UNTIL(w, w->a.messages == k + 1);
		/* a message beyond the limit takes many frames; all other lies one */
		for (size_t n = 0; lies[k].plain.len == sizeof(long_part) && n < 100; n++)
			liar_frame(w, &l, lies[k].plain);
		if (lies[k].plain.len != sizeof(long_part))
			liar_frame(w, &l, lies[k].plain);
		UNTIL(w, w->a.downs == (int)k + 1);
		assert_int_equal(w->a.down_why, lies[k].why);
		close(l.fd);
	}
	for (uint8_t len = 0; len <= 48; len += 12) { /* bytes of the network, not of the peer */
		struct liar l = liar_meet(w, 20);
		uint8_t noise[50] = {0, len};
		raw_write(w, l.fd, noise, sizeof(noise));
		UNTIL(w, w->a.downs == w->a.ups);
		assert_int_equal(w->a.down_why, ERR_FORGED);
		close(l.fd);
	}
	world_free(w);
}

static void test_peer_closes_mid_message(void **state)
{
	static uint8_t part[1000] = {LINK_BULK, 1, 'm'};
	struct world *w = world_new();

	(void)state;
	for (int half_frame = 0; half_frame < 2; half_frame++) {
		struct liar l = liar_meet(w, 21);
		liar_frame(w, &l, BYTES_OF(part));
		if (half_frame) {
			part[0] = 4; /* a length, to the other side */
			raw_write(w, l.fd, part, 500);
		}
		shutdown(l.fd, SHUT_WR);
		UNTIL(w, w->a.downs == half_frame + 1);
		assert_int_equal(w->a.down_why, ERR_CLOSED);
		assert_int_equal(w->a.messages, 0);
		close(l.fd);
	}
	world_free(w);
}

/* Whoever takes its time to read gets all that was queued before the close, as long as it reads. */
static void test_slow_reader(void **state)
{
	enum { PART = WIRE_BYTES_MAX / 8 };
	uint8_t *part = malloc(PART);
	struct world *w = world_new();
	struct liar l = liar_meet(w, 24);

	(void)state;
	assert_non_null(part);
	world_send(&w->a, LINK_BULK, 9, WIRE_BYTES_MAX);
	link_close(w->a.link, w->a.session, ERR_REFUSED);
	for (unsigned k = 0; k < 8; k++) {
		uint64_t began = clock_usec();
		UNTIL(w, clock_usec() - began > LINK_DRAIN_MS * 1000 / 3);
		assert_true(raw_read(w, l.fd, part, PART));
	}
	assert_true(raw_closed(w, l.fd));
	close(l.fd);
	free(part);
	world_free(w);
}

/* A device that comes again has lost its old session: the new one replaces it. */
static void test_newer_replaces(void **state)
{
	struct world *w = world_new();

	(void)state;
	struct liar one = liar_meet(w, 22), two = liar_meet(w, 22);
	assert_int_equal(w->a.ups, 2);
	assert_int_equal(w->a.downs, 1);
	assert_true(raw_closed(w, one.fd));
	close(one.fd);
	close(two.fd);
	world_free(w);
}

static void test_garbage_clients(void **state)
{
	struct world *w = world_new();
	struct rng rng;
	uint8_t noise[3000];

	(void)state;
	rng_init_number(&rng, 5);
	for (int round = 0; round < 60; round++) {
		int fd = raw_connect(w, w->b.port, "127.0.0.1");
		rng_bytes(&rng, noise, sizeof(noise));
		if (round % 3 == 0) { /* the right lengths, at least */
			noise[0] = 0;
			noise[1] = HELLO_FIRST;
		} else if (round % 3 == 1) {
			noise[0] = 0xff;
		}
		raw_write(w, fd, noise, 1 + rng_below(&rng, sizeof(noise)));
		shutdown(fd, SHUT_WR);
		assert_true(raw_closed(w, fd));
		close(fd);
	}
	assert_int_equal(w->b.asked + w->b.ups, 0);
	world_pair(w);
	world_free(w);
}

/* Whoever connects and says nothing is put out in time, and a flood of them keeps nobody out. */
static void test_half_open(void **state)
{
	const struct link_times hasty = {150, 15000, 45000, 20, 200};
	struct world *w = world_new();
	int fd[LINK_HALF_OPEN_MAX + 44], same[LINK_PER_ADDRESS_MAX + 1];
	char from[32];

	(void)state;
	link_times(w->b.link, &hasty);
	int lone = raw_connect(w, w->b.port, "127.0.0.1");
	assert_true(raw_closed(w, lone));
	close(lone);

	link_times(w->b.link, &world_quick);
	for (size_t k = 0; k < ARRAY_LEN(fd); k++) { /* ten addresses, more than the table */
		snprintf(from, sizeof(from), "127.0.1.%u", (unsigned)(k % 10 + 1));
		fd[k] = raw_connect(w, w->b.port, from);
	}
	world_pair(w);
	for (size_t k = 0; k < ARRAY_LEN(fd); k++)
		close(fd[k]);
	for (size_t k = 0; k < ARRAY_LEN(same); k++)
		same[k] = raw_connect(w, w->b.port, "127.0.2.1");
	assert_true(raw_closed(w, same[LINK_PER_ADDRESS_MAX])); /* one too many from there */
	for (size_t k = 0; k < ARRAY_LEN(same); k++)
		close(same[k]);
	world_free(w);
}

/* On a socket of both families all of IPv4 lies in one /64, and is not one address for that. */
static void threat_12_one_address_is_not_all(void **state)
{
	struct world *w = world_new();
	int same[LINK_PER_ADDRESS_MAX + 1];

	(void)state;
	assert_int_equal(link_listen(w->b.link, ":0", &w->b.port), ERR_OK);
	link_times(w->b.link, &(struct link_times){2 * DEADLINE_MS, 15000, 45000, 20, 200});
	for (size_t k = 0; k < ARRAY_LEN(same); k++)
		same[k] = raw_connect(w, w->b.port, "127.0.2.1");
	assert_true(raw_closed(w, same[LINK_PER_ADDRESS_MAX]));
	for (const struct conn *c = w->b.link->conns; c; c = c->next)
		assert_null(c->hello); /* none of them has cost a key */
	world_pair(w);
	for (size_t k = 0; k < ARRAY_LEN(same); k++)
		close(same[k]);
	world_free(w);
}

/* A knock that is played again is answered as often as its address may ask; others are served. */
static void threat_12_a_knock_played_again(void **state)
{
	struct world *w = world_new();
	struct hello h;
	struct wr knock = {0};
	uint8_t in[2 + HELLO_SECOND];

	(void)state;
	w->b.link->handshakes = (struct budget){.burst = 5, .each_ms = 10 * DEADLINE_MS};
	hello_init(&h, &w->a.link->self, true, (const uint8_t[32]){9});
	assert_int_equal(hello_write(&h, &w->folder, false, &knock), ERR_OK);
	for (int k = 0; k < 8; k++) {
		int fd = raw_connect(w, w->b.port, "127.0.2.1");
		raw_write(w, fd, knock.at, knock.len);
		assert_int_equal(raw_read(w, fd, in, sizeof(in)), k < 5);
		close(fd);
	}
	world_pair(w);
	wr_fini(&knock);
	world_free(w);
}

/* Send A the first message of a handshake, and return the socket. */
static int knock_from(struct world *w, const char *from)
{
	const int fd = raw_connect(w, w->a.port, from);
	struct hello h;
	struct wr knock = {0};

	hello_init(&h, &w->b.link->self, true, (const uint8_t[32]){9});
	assert_int_equal(hello_write(&h, &w->folder, false, &knock), ERR_OK);
	raw_write(w, fd, knock.at, knock.len);
	wr_fini(&knock);
	return fd;
}

static bool is_answered(struct world *w, const char *from)
{
	uint8_t in[2 + HELLO_SECOND];
	const int fd = knock_from(w, from);
	const bool answered = raw_read(w, fd, in, sizeof(in));

	close(fd);
	return answered;
}

/* Leave A five handshakes for all addresses, and use them up from eight. */
static void exhaust_total(struct world *w)
{
	char from[32];

	w->a.link->all_handshakes = (struct budget_total){.burst = 5, .each_ms = 10 * DEADLINE_MS};
	for (int k = 0; k < 8; k++) {
		snprintf(from, sizeof(from), "127.0.3.%d", k + 1);
		assert_int_equal(is_answered(w, from), k < 5);
	}
}

static void threat_12_the_total_spares_members(void **state)
{
	struct world *w = world_new();
	const struct liar member = liar_meet(w, 30);
	const struct budget_recent remembered = w->a.link->member_sources;

	(void)state;
	exhaust_total(w);
	for (size_t k = 0; k < BUDGET_BUCKETS; k++) /* as after a flood from many addresses */
		w->a.link->handshakes.full_ms[k] = uv_now(&w->loop) + 10 * DEADLINE_MS;
	w->a.link->member_sources.count = 0; /* The session alone is enough. */
	assert_true(is_answered(w, "127.0.0.1"));
	close(member.fd);
	UNTIL(w, w->a.downs == 1);
	assert_false(is_answered(w, "127.0.0.1"));
	w->a.link->member_sources = remembered;
	assert_true(is_answered(w, "127.0.0.1"));
	world_free(w);
}

static void threat_12_the_total_spares_a_dialled_member(void **state)
{
	struct world *w = world_new();

	(void)state;
	exhaust_total(w);
	world_pair(w);
	assert_true(is_answered(w, "127.0.0.1"));
	world_free(w);
}

/* Neither a joiner nor a revoked device, whose session is closed at once, is spared. */
static void threat_12_the_total_counts_outsiders(void **state)
{
	(void)state;
	for (int is_revoked = 0; is_revoked <= 1; is_revoked++) {
		struct world *w = world_new();

		w->a.close_on_up = is_revoked;
		const struct liar outsider = liar_comes(w, 31, !is_revoked);

		exhaust_total(w);
		assert_false(is_answered(w, "127.0.0.1"));
		close(outsider.fd);
		world_free(w);
	}
}

static void threat_12_a_members_handshake_is_not_evicted(void **state)
{
	struct world *w = world_new();
	const struct liar member = liar_meet(w, 33);
	int flood[LINK_HALF_OPEN_MAX + 1];
	uint8_t in[2 + HELLO_SECOND];
	char from[32];

	(void)state;
	link_times(w->a.link, &(struct link_times){2 * DEADLINE_MS, 15000, 45000, 20, 200});
	const int slow = raw_connect(w, w->a.port, "127.0.0.1");

	for (size_t k = 0; k < ARRAY_LEN(flood); k++) {
		snprintf(from, sizeof(from), "127.0.4.%u", (unsigned)(k % 10 + 1));
		flood[k] = knock_from(w, from);
		assert_true(raw_read(w, flood[k], in, sizeof(in)));
	}
	assert_int_equal(w->a.link->half_open, LINK_HALF_OPEN_MAX);
	assert_true(recv(slow, in, 1, MSG_DONTWAIT) < 0 && errno == EAGAIN);
	for (size_t k = 0; k < ARRAY_LEN(flood); k++)
		close(flood[k]);
	close(slow);
	close(member.fd);
	world_free(w);
}

static struct budget_source numbered_source(unsigned number)
{
	return (struct budget_source){{(uint8_t)number, (uint8_t)(number >> 8)}};
}

static void test_the_oldest_source_is_forgotten(void **state)
{
	struct budget_recent *r = calloc(1, sizeof(*r));
	const struct budget_source renewed = numbered_source(0);

	(void)state;
	assert_false(budget_recent_has(r, &renewed));
	for (unsigned k = 0; k <= BUDGET_RECENT_MAX; k++) {
		const struct budget_source source = numbered_source(k);

		budget_recent_add(r, &source);
		budget_recent_add(r, &renewed);
	}
	for (unsigned k = 0; k <= BUDGET_RECENT_MAX; k++) {
		const struct budget_source source = numbered_source(k);

		assert_int_equal(budget_recent_has(r, &source), k != 1);
	}
	free(r);
}

static bool answer_any_paper(void *arg, const struct paper_wire_request *request, struct wr *answer)
{
	(void)arg, (void)request;
	wr_u8(answer, 1);
	return true;
}

/* A PAPER request needs no folder ID, so it must not use up the handshakes of its address. */
static void threat_12_paper_requests_have_their_own_budget(void **state)
{
	struct world *w = world_new();
	struct wr request = {0};
	uint8_t answer;

	(void)state;
	w->b.link->handshakes = (struct budget){.burst = 5, .each_ms = 10 * DEADLINE_MS};
	w->b.link->papers = w->b.link->handshakes;
	w->b.link->ops.paper = answer_any_paper;
	paper_wire_encode_request(&request, &w->a.pair, (const uint8_t[PAPER_WIRE_NONCE]){1});
	for (int k = 0; k < 8; k++) {
		const int fd = raw_connect(w, w->b.port, "127.0.0.1");

		raw_write(w, fd, request.at, request.len);
		assert_int_equal(raw_read(w, fd, &answer, 1), k < 5);
		close(fd);
	}
	world_dial(&w->a, &w->b, false);
	UNTIL(w, w->a.ups || w->a.failures);
	assert_int_equal(w->a.failures, 0);
	wr_fini(&request);
	world_free(w);
}

static bool one_source(const char *a, const char *b)
{
	struct sockaddr_in6 at[2];

	assert_int_equal(uv_ip6_addr(a, 1, &at[0]) | uv_ip6_addr(b, 2, &at[1]), 0);
	const struct budget_source x = budget_source((struct sockaddr *)&at[0]);
	const struct budget_source y = budget_source((struct sockaddr *)&at[1]);
	return memcmp(&x, &y, sizeof(x)) == 0;
}

static void test_budget(void **state)
{
	(void)state;
	assert_true(one_source("2001:db8::1", "2001:db8::ffff:0:0:2"));
	assert_false(one_source("2001:db8::1", "2001:db8:0:1::1"));
	assert_false(one_source("fe80::1", "fe80::2"));
}

/* At a budget it goes on; one past it, it waits as long as that one takes. */
static void test_conduct(void **state)
{
	static const struct {
		struct conduct_bill all, second;
	} budgets[] = {{{.requests = CONDUCT_REQUESTS_BURST}, {.requests = CONDUCT_REQUESTS_RATE}},
		       {{.records = CONDUCT_RECORDS_BURST}, {.records = CONDUCT_RECORDS_RATE}},
		       {{.bytes = CONDUCT_BYTES_BURST}, {.bytes = CONDUCT_BYTES_RATE}}};
	struct conduct c;
	uint64_t now = 5;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(budgets); k++) {
		c = (struct conduct){.lies = 0};
		assert_int_equal(conduct_charge(&c, &budgets[k].all, now), 0);
		assert_true(conduct_charge(&(struct conduct){{c.full_usec[0], c.full_usec[1],
							      c.full_usec[2]},
							     .lies = 0},
					   &(struct conduct_bill){1, 1, 64}, now) > 0);
		assert_int_equal(conduct_charge(&c, &budgets[k].second, now), 1000000);
		assert_int_equal(conduct_charge(&c, &budgets[k].second, now + 2000000), 0);
	}
	for (uint64_t k = 0, bar = CONDUCT_BAR_MIN_USEC; k < 70;
	     k++, bar = MIN(2 * bar, CONDUCT_BAR_MAX_USEC)) {
		conduct_lied(&c, now);
		now += bar;
		assert_true(conduct_is_barred(&c, now - 1) && !conduct_is_barred(&c, now));
	}
	conduct_lied(&c, now += CONDUCT_FORGIVE_USEC + 1);
	assert_false(conduct_is_barred(&c, now + CONDUCT_BAR_MIN_USEC));
}

/* Messages that came together are handed over one by one, a pause between; none is lost. */
static void test_pauses(void **state)
{
	struct world *w = world_new();

	(void)state;
	world_pair(w);
	w->b.pause_ms = 30;
	const uint64_t began = clock_usec();
	for (uint8_t k = 0; k < 8; k++)
		world_send(&w->a, LINK_CONTROL, 100 + k, k % 2 ? 10 : 90000);
	UNTIL(w, w->b.messages == 8);
	assert_true(clock_usec() - began >= 7 * (w->b.pause_ms - 1) * 1000);
	assert_true(!w->b.bad && w->b.first[7] == 107);
	w->b.pause_ms = 10 * DEADLINE_MS;
	world_send(&w->a, LINK_CONTROL, 100, 10);
	UNTIL(w, w->b.messages == 9);
	link_close(w->b.link, w->b.session, ERR_REFUSED);
	UNTIL(w, w->a.downs == 1 && w->b.downs == 1);
	world_free(w);
}

/* One who asks to join has few bytes, until it is answered otherwise than no. */
static void test_joiners_say_little(void **state)
{
	static uint8_t part[LINK_JOINER_BYTES] = {LINK_BULK, 0, 77};
	const size_t left = LINK_JOINER_BYTES - 2 - HELLO_FIRST - 2 - HELLO_THIRD - 2 - NOISE_TAG;
	struct world *w = world_new();

	(void)state;
	for (int k = 0; k < 4; k++) {
		struct liar l = liar_comes(w, 25, true);
		const uint64_t had = w->a.messages;

		if (k > 1)
			world_send(&w->a, LINK_CONTROL, k == 2 ? WIRE_REFUSE : WIRE_ROSTER, 10);
		liar_frame(w, &l, (struct bytes){part, left + (k > 0)});
		UNTIL(w, w->a.messages > had || w->a.downs == w->a.ups);
		assert_int_equal(w->a.downs == w->a.ups, k == 1 || k == 2);
		assert_int_equal(w->a.messages > had, k == 0 || k == 3);
		close(l.fd);
		UNTIL(w, w->a.downs == w->a.ups);
	}
	world_free(w);
}

/* Whether A takes it as a bulk connection of that session; if not, it is closed. */
static bool liar_attaches(struct world *w, uint8_t seed_byte, const uint8_t *session,
			  struct liar *ret)
{
	uint8_t ping;

	*ret = liar_greets(w, seed_byte, false, session);
	if (raw_read(w, ret->fd, &ping, 1))
		return true;
	close(ret->fd);
	return false;
}

/* Bulk connections are for the device that has dialled the session, while it lasts, and few. */
static void test_who_may_attach(void **state)
{
	struct world *w = world_new();
	struct liar old = liar_meet(w, 26), bulk[LINK_BULK_MAX], no;

	(void)state;
	assert_false(liar_attaches(w, 27, old.hash, &no)); /* the hash is no secret */
	for (size_t k = 0; k < LINK_BULK_MAX; k++) {
		assert_true(liar_attaches(w, 26, old.hash, &bulk[k]));
		assert_false(liar_attaches(w, 26, bulk[k].hash, &no));
	}
	assert_false(liar_attaches(w, 26, old.hash, &no));
	assert_true(w->a.ups == 1 && w->a.downs == 0 && w->a.asked == 1);
	struct liar newer = liar_meet(w, 26);
	for (size_t k = 0; k < LINK_BULK_MAX; k++) {
		assert_true(raw_closed(w, bulk[k].fd));
		close(bulk[k].fd);
	}
	assert_false(liar_attaches(w, 26, old.hash, &no));
	close(old.fd);
	close(newer.fd);
	UNTIL(w, w->a.downs == 2);
	assert_false(liar_attaches(w, 26, newer.hash, &no));
	world_free(w);

	w = world_new();
	world_pair(w);
	assert_false(liar_attaches(w, 2, w->a.hash, &no)); /* B, which was dialled */
	world_free(w);
}

static void test_joiners_get_no_bulk(void **state)
{
	struct world *w = world_new();
	struct liar l = liar_comes(w, 28, true), bulk;

	(void)state;
	assert_false(liar_attaches(w, 28, l.hash, &bulk));
	world_send(&w->a, LINK_CONTROL, WIRE_REFUSE, 10);
	assert_false(liar_attaches(w, 28, l.hash, &bulk));
	world_send(&w->a, LINK_CONTROL, WIRE_ROSTER, 10); /* it is let in, and has all to fetch */
	assert_true(liar_attaches(w, 28, l.hash, &bulk));
	close(bulk.fd);
	close(l.fd);
	world_free(w);
}

/* A lie on a bulk connection is a lie of the session; so is half a message its end. */
static void test_lies_in_bulk(void **state)
{
	static const uint8_t good[] = {LINK_BULK, 0, 77}, control[] = {LINK_CONTROL, 0, 77},
			     control_more[] = {LINK_CONTROL, 1, 77}, bad_class[] = {2, 0, 77},
			     half[] = {LINK_BULK, 1, 77};
	const struct bytes lies[] = {BYTES_OF(half), BYTES_OF(control), BYTES_OF(control_more),
				     BYTES_OF(bad_class)};
	struct world *w = world_new();

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(lies); k++) {
		struct liar l = liar_meet(w, 29), bulk;
		assert_true(liar_attaches(w, 29, l.hash, &bulk));
		liar_frame(w, &bulk, BYTES_OF(good));
		liar_frame(w, &bulk, lies[k]);
		shutdown(bulk.fd, SHUT_WR);
		UNTIL(w, w->a.downs == (int)k + 1);
		assert_int_equal(w->a.down_why, k ? ERR_MALFORMED : ERR_CLOSED);
		assert_int_equal(w->a.messages, k + 1);
		close(bulk.fd);
		close(l.fd);
	}
	world_free(w);
}

/* One on which the other side is never heard gets no message, so its end loses none. */
static void test_silent_bulk_gets_nothing(void **state)
{
	struct world *w = world_new();
	struct liar l = liar_meet(w, 30), bulk;
	uint8_t in[1000];

	(void)state;
	assert_true(liar_attaches(w, 30, l.hash, &bulk));
	world_send(&w->a, LINK_BULK, 100, sizeof(in));
	assert_true(raw_read(w, l.fd, in, sizeof(in)));
	close(bulk.fd);
	UNTIL(w, w->a.link->count == 1);
	world_send(&w->a, LINK_BULK, 100, sizeof(in));
	assert_true(raw_read(w, l.fd, in, sizeof(in)));
	assert_int_equal(w->a.downs, 0);
	close(l.fd);
	world_free(w);
}

static void test_promises_count(void **state)
{
	struct world *w = world_new();

	(void)state;
	world_pair(w);
	assert_int_equal(link_promise(w->a.link, w->a.session, LINK_QUEUE_BYTES_MAX), ERR_OK);
	assert_int_equal(link_promise(w->a.link, w->a.session, -10), ERR_OK);
	assert_int_equal(link_promise(w->a.link, w->a.session, 10), ERR_OK);
	assert_int_equal(link_promise(w->a.link, w->a.session, 1), ERR_FULL);
	UNTIL(w, w->a.downs == 1);
	assert_int_equal(w->a.down_why, ERR_FULL);
	world_free(w);
}

static void test_dead_peer(void **state)
{
	const struct link_times hasty = {2000, 20, 150, 20, 200}, less = {2000, 20, 1500, 20, 200};
	struct world *w = world_new();

	(void)state;
	link_times(w->a.link, &hasty);
	link_times(w->b.link, &hasty);
	struct liar l = liar_meet(w, 23); /* and then it is silent */
	UNTIL(w, w->a.downs == 1);
	assert_int_equal(w->a.down_why, ERR_TIMEDOUT);
	close(l.fd);

	link_times(w->a.link, &less); /* a busy machine may stop us for longer than the above */
	link_times(w->b.link, &less);
	world_dial(&w->a, &w->b, false); /* two that answer pings live on without a message */
	UNTIL(w, w->a.ups == 2 && w->b.ups == 1);
	uint64_t began = clock_usec();
	UNTIL(w, clock_usec() - began > 2000000);
	assert_int_equal(w->a.downs, 1);
	assert_int_equal(w->b.downs, 0);
	assert_int_equal(w->a.messages + w->b.messages, 0);
	world_free(w);
}

/* Nobody is woken often for nothing; but who has asked does not wait for that. */
static void test_quiet_session(void **state)
{
	const struct link_times slow = {2000, 50, 1500, 20, 200};
	struct world *w = world_new();

	(void)state;
	link_times(w->a.link, &slow);
	link_times(w->b.link, &slow);
	world_dial(&w->a, &w->b, false);
	UNTIL(w, w->a.ups == 1 && w->b.ups == 1);
	const uint64_t began = clock_usec();
	UNTIL(w, w->a.link->conns->pings + w->b.link->conns->pings >= 8);
	assert_true(clock_usec() - began >= 2 * LINK_QUIET_KEEPALIVES * 50000);
	assert_int_equal(uv_read_stop((uv_stream_t *)&w->b.link->conns->tcp), 0);
	link_times(w->b.link, &world_quick);
	world_send(&w->a, LINK_CONTROL, 100, 10);
	UNTIL(w, w->a.downs == 1);
	assert_int_equal(w->a.down_why, ERR_TIMEDOUT);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_liars),
		cmocka_unit_test(threat_12_one_address_is_not_all),
		cmocka_unit_test(threat_12_a_knock_played_again),
		cmocka_unit_test(threat_12_paper_requests_have_their_own_budget),
		cmocka_unit_test(threat_12_the_total_spares_members),
		cmocka_unit_test(threat_12_the_total_spares_a_dialled_member),
		cmocka_unit_test(threat_12_the_total_counts_outsiders),
		cmocka_unit_test(threat_12_a_members_handshake_is_not_evicted),
		cmocka_unit_test(test_the_oldest_source_is_forgotten),
		cmocka_unit_test(test_budget),
		cmocka_unit_test(test_conduct),
		cmocka_unit_test(test_pauses),
		cmocka_unit_test(test_joiners_say_little),
		cmocka_unit_test(test_who_may_attach),
		cmocka_unit_test(test_joiners_get_no_bulk),
		cmocka_unit_test(test_lies_in_bulk),
		cmocka_unit_test(test_silent_bulk_gets_nothing),
		cmocka_unit_test(test_promises_count),
		cmocka_unit_test(test_thinks_better_of_it),
		cmocka_unit_test(test_peer_closes_mid_message),
		cmocka_unit_test(test_slow_reader),
		cmocka_unit_test(test_newer_replaces),
		cmocka_unit_test(test_garbage_clients),
		cmocka_unit_test(test_half_open),
		cmocka_unit_test(test_dead_peer),
		cmocka_unit_test(test_quiet_session),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
