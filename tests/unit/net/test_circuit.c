// SPDX-License-Identifier: MIT
/* test_circuit.c - a relay connects the right devices within its limits, and no others */
#include "linkworld.h"
#include "net/circuit.h"
#include "net/link_impl.h"
#include <arpa/inet.h>
#include <signal.h>
#include <unistd.h>

#define FOLDER 1
#define NOWHERE "127.0.0.1:1"

enum { RELAY, ALPHA, BETA, DEVICES };

/* Only a device at a public address is used as a relay, so let loopback count as public. */
bool is_never_private(const char *name) __asm__("__wrap_nets_is_private");
bool is_never_private(const char *name)
{
	(void)name;
	return false;
}

struct device {
	struct team *team;
	struct link *link;
	struct sign_pair pair;
	char addr[32];
	uint16_t port;
	uint64_t sessions[DEVICES]; /* 0: none */
	enum link_path paths[DEVICES];
	uint64_t bytes, damaged;
	unsigned answers; /* TICKETs and DECLINEs */
	struct circuit_message answer;
};

struct team {
	uv_loop_t loop;
	uv_timer_t beat;
	struct device at[DEVICES];
	enum role roles[DEVICES];
	bool relays;
	uint64_t rate;
};

static int index_of(const struct team *t, const struct device_id *who)
{
	int k = 0;

	while (k < DEVICES - 1 && memcmp(&t->at[k].pair.pub, who, sizeof(*who)) != 0)
		k++;
	return k;
}

static bool on_authorise(void *arg, uint32_t folder, const struct device_id *who, bool joining)
{
	(void)arg, (void)folder, (void)who, (void)joining;
	return true;
}

static void on_up(void *arg, const struct link_up *up)
{
	struct device *d = arg;
	const int k = index_of(d->team, &up->who);

	assert_int_equal(d->sessions[k], 0);
	d->sessions[k] = up->session;
	d->paths[k] = up->path;
}

static void on_down(void *arg, uint64_t session, enum err why)
{
	struct device *d = arg;

	(void)why;
	for (int k = 0; k < DEVICES; k++)
		if (d->sessions[k] == session)
			d->sessions[k] = 0;
}

static void on_message(void *arg, uint64_t session, struct bytes m)
{
	struct device *d = arg;

	(void)session;
	if (!circuit_wire_decode(m, &d->answer)) {
		d->answers++;
		return;
	}
	uint8_t *expected = world_pattern(m.at[0], m.len);

	d->bytes += m.len;
	d->damaged += memcmp(expected, m.at, m.len) != 0;
	free(expected);
}

static void on_failed(void *arg, uint32_t folder, const char *addr, enum err why)
{
	(void)arg, (void)folder, (void)addr, (void)why;
}

static enum role on_role(void *arg, uint32_t folder, const struct device_id *who)
{
	const struct team *t = arg;

	(void)folder;
	return t->roles[index_of(t, who)];
}

static bool on_relays(void *arg, uint32_t folder, uint64_t *rate)
{
	const struct team *t = arg;

	(void)folder;
	*rate = t->rate;
	return t->relays;
}

static void on_beat(uv_timer_t *timer)
{
	(void)timer;
}

/* Alpha and beta use circuits if automatic is set.  Otherwise the test speaks for them. */
static struct team *team_new(bool automatic)
{
	static const struct link_times times = {DEADLINE_MS, 15000, 45000, 20, 200};
	struct team *t = malloc(sizeof(*t));
	const struct circuit_ops circuits = {.relay = {t, on_role, on_relays}};

	assert_non_null(t);
	*t = (struct team){.roles = {ROLE_HELPER, ROLE_WRITER, ROLE_ADMIN}, .relays = true};
	assert_int_equal(uv_loop_init(&t->loop), 0);
	uv_timer_init(&t->loop, &t->beat);
	uv_timer_start(&t->beat, on_beat, 5, 5);
	for (struct device *d = t->at; d < t->at + DEVICES; d++) {
		const struct link_ops ops = {.arg = d,
					     .authorise = on_authorise,
					     .up = on_up,
					     .message = on_message,
					     .down = on_down,
					     .dial_failed = on_failed};

		d->team = t;
		sign_pair_init(&d->pair, (const uint8_t[32]){(uint8_t)(d - t->at)});
		assert_int_equal(link_new(&t->loop, &d->pair, &ops, &d->link), ERR_OK);
		link_times(d->link, &times);
		assert_int_equal(link_folder(d->link, FOLDER, &(struct folder_id){{7}}), ERR_OK);
		assert_int_equal(link_listen(d->link, "127.0.0.1:0", &d->port), ERR_OK);
		(void)snprintf(d->addr, sizeof(d->addr), "127.0.0.1:%u", d->port);
		if (!automatic && d != &t->at[RELAY])
			continue;
		assert_int_equal(circuit_enable(d->link, &circuits), ERR_OK);
	}
	return t;
}

static void team_free(struct team *t)
{
	for (int k = 0; k < DEVICES; k++)
		link_free(t->at[k].link, NULL, NULL);
	uv_close((uv_handle_t *)&t->beat, NULL);
	assert_int_equal(uv_run(&t->loop, UV_RUN_DEFAULT), 0);
	assert_int_equal(uv_loop_close(&t->loop), 0);
	free(t);
}

static void keep(struct team *t, int from, int to, const char *addr, bool joining)
{
	assert_int_equal(link_keep(t->at[from].link, FOLDER, &t->at[to].pair.pub, addr, joining),
			 ERR_OK);
}

static void dial_relay(struct team *t, int from, bool joining)
{
	const struct device *r = &t->at[RELAY];

	keep(t, from, RELAY, r->addr, joining);
	UNTIL(t,
	      r->sessions[from] && r->link->slots[r->sessions[from] % LINK_SESSIONS_MAX]->rtt_usec);
}

static bool has_path(const struct team *t, enum link_path path)
{
	return t->at[ALPHA].sessions[BETA] && t->at[ALPHA].paths[BETA] == path &&
	       t->at[BETA].sessions[ALPHA] && t->at[BETA].paths[ALPHA] == path;
}

/* Both devices call at the same time. */
static struct team *relayed_team(uint64_t rate)
{
	struct team *t = team_new(true);

	t->rate = rate;
	dial_relay(t, ALPHA, false);
	dial_relay(t, BETA, false);
	keep(t, ALPHA, BETA, NOWHERE, false);
	keep(t, BETA, ALPHA, NOWHERE, false);
	UNTIL(t, has_path(t, LINK_RELAYED));
	return t;
}

static void send_bulk(struct team *t, int from, int to, size_t len)
{
	assert_int_equal(link_send(t->at[from].link, t->at[from].sessions[to], LINK_BULK,
				   world_pattern(100, len), len),
			 ERR_OK);
}

/* Send a CALL from alpha, and return the relay's decision. */
static enum circuit_reason call(struct team *t, enum circuit_kind kind, int callee)
{
	struct device *a = &t->at[ALPHA];
	const unsigned before = a->answers;

	circuit_relay_send(a->link, a->sessions[RELAY],
			   &(struct circuit_message){.type = CIRCUIT_CALL,
						     .kind = kind,
						     .device = t->at[callee].pair.pub});
	UNTIL(t, a->answers > before);
	return a->answer.reason;
}

static int claim(struct team *t, const uint8_t ticket[CIRCUIT_TICKET_LEN])
{
	const struct sockaddr_in to = {.sin_family = AF_INET,
				       .sin_port = htons(t->at[RELAY].port),
				       .sin_addr = {htonl(INADDR_LOOPBACK)}};
	const int fd = socket(AF_INET, SOCK_STREAM, 0);
	uint8_t bytes[CIRCUIT_CLAIM_LEN];

	assert_true(fd >= 0);
	circuit_wire_put_claim(ticket, bytes);
	assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof(to)), 0);
	assert_int_equal(write(fd, bytes, sizeof(bytes)), sizeof(bytes));
	return fd;
}

/* Read len bytes, or fewer if the relay closes the connection.  Returns their number. */
static size_t receive(struct team *t, int fd, size_t len)
{
	const uint64_t deadline = clock_usec() + DEADLINE_MS * 1000;
	uint8_t buffer[1024];
	size_t total = 0;

	while (total < len) {
		const ssize_t got =
			recv(fd, buffer, MIN(sizeof(buffer), len - total), MSG_DONTWAIT);

		if (got == 0 || (got < 0 && errno != EAGAIN))
			break;
		assert_true(clock_usec() < deadline);
		if (got < 0)
			uv_run(&t->loop, UV_RUN_ONCE);
		else
			total += (size_t)got;
	}
	return total;
}

static void test_members_exchange_data(void **state)
{
	const size_t len = 5 << 20; /* more than the sockets hold */
	struct team *t = relayed_team(0);

	(void)state;
	for (int k = 0; k < 3; k++) {
		send_bulk(t, ALPHA, BETA, len);
		send_bulk(t, BETA, ALPHA, len);
	}
	UNTIL(t, t->at[ALPHA].bytes == 3 * len && t->at[BETA].bytes == 3 * len);
	assert_int_equal(t->at[ALPHA].damaged + t->at[BETA].damaged + t->at[RELAY].bytes, 0);
	team_free(t);
}

static void test_rate_limit_and_off_switch(void **state)
{
	struct team *t = relayed_team(1000000);
	const uint64_t begun = clock_usec();

	(void)state;
	send_bulk(t, ALPHA, BETA, 150000);
	send_bulk(t, BETA, ALPHA, 150000);
	UNTIL(t, t->at[ALPHA].bytes && t->at[BETA].bytes);
	assert_true(clock_usec() - begun > 200000);
	t->relays = false;
	circuit_review(t->at[RELAY].link);
	UNTIL(t, !t->at[ALPHA].sessions[BETA] && !t->at[BETA].sessions[ALPHA]);
	team_free(t);
}

static void test_revocation_ends_circuits(void **state)
{
	(void)state;
	for (int revoked = ALPHA; revoked <= BETA; revoked++) {
		struct team *t = relayed_team(0);

		t->roles[revoked] = ROLE_NONE;
		link_close(t->at[RELAY].link, t->at[RELAY].sessions[revoked], ERR_REFUSED);
		UNTIL(t, !t->at[ALPHA].sessions[BETA] && !t->at[BETA].sessions[ALPHA]);
		team_free(t);
	}
}

static void test_direct_session_replaces_relayed(void **state)
{
	(void)state;
	for (int from = ALPHA; from <= BETA; from++) {
		struct team *t = relayed_team(0);
		const int to = ALPHA + BETA - from;

		keep(t, from, to, t->at[to].addr, false);
		UNTIL(t, has_path(t, LINK_DIRECT));
		team_free(t);
	}
}

static void test_calls_are_declined(void **state)
{
	struct team *t = team_new(false);

	(void)state;
	dial_relay(t, ALPHA, false);
	assert_int_equal(call(t, CIRCUIT_SESSION, BETA), CIRCUIT_ABSENT);
	assert_int_equal(call(t, CIRCUIT_SESSION, ALPHA), CIRCUIT_FORBIDDEN);
	assert_int_equal(call(t, CIRCUIT_JOIN, BETA), CIRCUIT_FORBIDDEN);
	t->at[BETA].link->features &= ~FEATURES_REQUIRED;
	dial_relay(t, BETA, false);
	assert_int_equal(call(t, CIRCUIT_SESSION, BETA), CIRCUIT_UNSUPPORTED);
	t->relays = false;
	assert_int_equal(call(t, CIRCUIT_SESSION, BETA), CIRCUIT_DISABLED);
	t->relays = true;
	for (int stranger = ALPHA; stranger <= BETA; stranger++) {
		t->roles[ALPHA] = t->roles[BETA] = ROLE_ADMIN;
		t->roles[stranger] = ROLE_NONE;
		assert_int_equal(call(t, CIRCUIT_SESSION, BETA), CIRCUIT_FORBIDDEN);
		assert_int_equal(call(t, CIRCUIT_PUNCH, BETA), CIRCUIT_FORBIDDEN);
	}
	assert_int_equal(t->at[BETA].answers, 0);
	team_free(t);
}

static void test_circuits_are_counted_and_expire(void **state)
{
	struct team *t = team_new(false);

	(void)state;
	dial_relay(t, ALPHA, false);
	dial_relay(t, BETA, false);
	for (int k = 1; k < CIRCUIT_RELAY_PER_CALLER; k++)
		assert_int_equal(call(t, CIRCUIT_SESSION, BETA), CIRCUIT_GRANTED);
	t->at[RELAY].link->times.half_open_ms = 50;
	(void)call(t, CIRCUIT_SESSION, BETA);
	UNTIL(t, t->at[ALPHA].answer.reason == CIRCUIT_UNANSWERED);
	t->at[RELAY].link->times.half_open_ms = DEADLINE_MS;
	assert_int_equal(call(t, CIRCUIT_SESSION, BETA), CIRCUIT_GRANTED);
	assert_int_equal(call(t, CIRCUIT_SESSION, BETA), CIRCUIT_BUSY);
	team_free(t);
}

static void test_joiner_is_limited(void **state)
{
	static const uint8_t bytes[CIRCUIT_JOINER_BYTES];
	struct team *t = team_new(false);

	(void)state;
	t->roles[ALPHA] = ROLE_NONE;
	dial_relay(t, ALPHA, true);
	dial_relay(t, BETA, false);
	assert_int_equal(call(t, CIRCUIT_SESSION, BETA), CIRCUIT_FORBIDDEN);
	t->roles[BETA] = ROLE_WRITER;
	assert_int_equal(call(t, CIRCUIT_JOIN, BETA), CIRCUIT_FORBIDDEN);
	t->roles[BETA] = ROLE_ADMIN;
	assert_int_equal(call(t, CIRCUIT_JOIN, BETA), CIRCUIT_GRANTED);
	UNTIL(t, t->at[BETA].answers);
	const int joiner = claim(t, t->at[ALPHA].answer.ticket);
	const int admin = claim(t, t->at[BETA].answer.ticket);

	assert_int_equal(receive(t, joiner, CIRCUIT_READY_LEN), CIRCUIT_READY_LEN);
	assert_int_equal(receive(t, admin, CIRCUIT_READY_LEN), CIRCUIT_READY_LEN);
	const int again = claim(t, t->at[ALPHA].answer.ticket), guessed = claim(t, bytes);

	assert_int_equal(receive(t, again, 1) + receive(t, guessed, 1), 0);
	assert_int_equal(call(t, CIRCUIT_JOIN, BETA), CIRCUIT_BUSY);
	assert_int_equal(write(joiner, bytes, sizeof(bytes)), sizeof(bytes));
	assert_int_equal(receive(t, admin, sizeof(bytes)), sizeof(bytes));
	assert_int_equal(write(joiner, bytes, 1), 1);
	assert_int_equal(receive(t, admin, 1), 0);
	assert_int_equal(close(joiner) | close(admin) | close(again) | close(guessed), 0);
	team_free(t);
}

static void test_invalid_message_ends_session(void **state)
{
	struct team *t = team_new(false);
	struct device *a = &t->at[ALPHA];

	(void)state;
	dial_relay(t, ALPHA, false);
	const uint64_t session = a->sessions[RELAY];

	assert_int_equal(
		link_send(a->link, session, LINK_CONTROL, world_pattern(CIRCUIT_CALL, 3), 3),
		ERR_OK);
	UNTIL(t, a->sessions[RELAY] != session);
	team_free(t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_members_exchange_data),
		cmocka_unit_test(test_rate_limit_and_off_switch),
		cmocka_unit_test(test_revocation_ends_circuits),
		cmocka_unit_test(test_direct_session_replaces_relayed),
		cmocka_unit_test(test_calls_are_declined),
		cmocka_unit_test(test_circuits_are_counted_and_expire),
		cmocka_unit_test(test_joiner_is_limited),
		cmocka_unit_test(test_invalid_message_ends_session),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
