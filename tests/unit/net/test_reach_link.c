// SPDX-License-Identifier: MIT
/* test_reach_link.c - sessions through a fake peerfs-reach, which may also misbehave */
#include "linkworld.h"
#include "net/link_impl.h"
#include "net/reach_link.h"
#include "scratch.h"
#include <signal.h>
#include <sys/stat.h>
#include <sys/un.h>

#define STREAMS_MAX 64

struct fake { /* the companion of one side; it has one target */
	struct reach_link *reach;
	int listener, fd;
	uint32_t id;
	bool is_deaf;
	unsigned starts;
	int streams[2][STREAMS_MAX]; /* those that its daemon has opened, and accepted */
	size_t counts[2];
};

struct lab {
	struct world *w;
	struct fake a, b;
	uv_check_t turn;
};

static void send_to(const struct fake *f, const struct reach_message *m)
{
	struct wr w = {0};

	reach_protocol_encode(&w, m);
	(void)send(f->fd, w.at, w.len, MSG_DONTWAIT);
	wr_fini(&w);
}

static void report_state(const struct fake *f, struct reach_target target)
{
	send_to(f, &(struct reach_message){.type = REACH_TARGET, .id = f->id, .target = target});
}

static void take(struct fake *f, const struct fake *other, const struct reach_message *m, int fd)
{
	const bool is_accepted = m->type == REACH_ACCEPT;

	if (m->type == REACH_START) {
		f->starts++;
		send_to(f, &(struct reach_message){.type = REACH_SELF});
	}
	if (m->type == REACH_FIND)
		f->id = m->id;
	if (m->type == REACH_OPEN)
		send_to(other, &(struct reach_message){.type = REACH_INCOMING, .id = other->id});
	if (fd >= 0 && f->counts[is_accepted] == STREAMS_MAX)
		(void)close(fd);
	else if (fd >= 0)
		f->streams[is_accepted][f->counts[is_accepted]++] = fd;
}

static bool hear(struct fake *f, const struct fake *other)
{
	uint8_t packet[REACH_MESSAGE_MAX];
	union {
		struct cmsghdr header;
		char room[CMSG_SPACE(sizeof(int))];
	} control;
	struct msghdr message = {.msg_iov = &(struct iovec){packet, sizeof(packet)},
				 .msg_iovlen = 1,
				 .msg_control = &control,
				 .msg_controllen = sizeof(control)};
	const ssize_t len = recvmsg(f->fd, &message, MSG_DONTWAIT);
	struct reach_message m;
	int fd = -1;

	if (len == 0) {
		(void)close(f->fd);
		f->fd = -1;
	}
	if (len <= 0)
		return false;
	if (message.msg_controllen)
		memcpy(&fd, CMSG_DATA(&control.header), sizeof(fd));
	assert_int_equal(reach_protocol_decode((struct bytes){packet, (size_t)len}, &m), ERR_OK);
	take(f, other, &m, fd);
	return true;
}

static void copy(int from, int to)
{
	uint8_t bytes[4096];
	const ssize_t len = recv(from, bytes, sizeof(bytes), MSG_DONTWAIT | MSG_PEEK);
	const ssize_t sent = len > 0 ? send(to, bytes, (size_t)len, MSG_DONTWAIT) : 0;

	if (len == 0)
		(void)shutdown(to, SHUT_WR);
	if (sent > 0)
		assert_int_equal(recv(from, bytes, (size_t)sent, 0), sent);
}

static void serve(struct fake *f, const struct fake *other)
{
	if (f->fd < 0)
		f->fd = accept4(f->listener, NULL, NULL, SOCK_CLOEXEC);
	while (f->fd >= 0 && !f->is_deaf && hear(f, other))
		continue;
	for (size_t k = 0; k < MIN(f->counts[false], other->counts[true]); k++) {
		copy(f->streams[false][k], other->streams[true][k]);
		copy(other->streams[true][k], f->streams[false][k]);
	}
}

static void on_turn(uv_check_t *turn)
{
	struct lab *t = turn->data;

	serve(&t->a, &t->b);
	serve(&t->b, &t->a);
}

static void on_changed(void *arg)
{
	(void)arg;
}

static void fake_start(struct fake *f, const struct side *s)
{
	static unsigned serial;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	char dir[64];

	(void)snprintf(dir, sizeof(dir), "%s/%u", top, serial++);
	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/" REACH_SOCKET, dir);
	assert_int_equal(mkdir(dir, 0700), 0);
	f->fd = -1;
	f->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0);
	assert_int_equal(bind(f->listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(f->listener, 8), 0);
	f->reach = reach_link_new(s->link, dir, on_changed, NULL);
	reach_link_configure(f->reach, REACH_CONSENT_YES, "");
}

/* A dials B, which has this wish, as soon as their tunnel is up. */
static struct lab *lab_new(const struct reach_wish *wish_of_b, bool joining)
{
	struct lab *t = calloc(1, sizeof(*t));
	struct world *w = t->w = world_new();

	fake_start(&t->a, &w->a);
	fake_start(&t->b, &w->b);
	(void)uv_check_init(&w->loop, &t->turn);
	t->turn.data = t;
	(void)uv_check_start(&t->turn, on_turn);
	reach_link_wish(t->a.reach, &(struct reach_wish){.peer = w->b.pair.pub}, 1);
	reach_link_wish(t->b.reach,
			wish_of_b ? wish_of_b : &(struct reach_wish){.peer = w->a.pair.pub}, 1);
	assert_int_equal(link_keep(w->a.link, FOLDER_A, &w->b.pair.pub, "", joining), ERR_OK);
	UNTIL(w, t->a.id && t->b.id);
	return t;
}

static void connect_tunnel(const struct lab *t)
{
	report_state(&t->a, (struct reach_target){.state = REACH_CONNECTED});
	report_state(&t->b, (struct reach_target){.state = REACH_CONNECTED});
}

static void fake_free(const struct fake *f)
{
	(void)close(f->listener);
	(void)close(f->fd);
	for (size_t kind = 0; kind < 2; kind++)
		for (size_t k = 0; k < f->counts[kind]; k++)
			(void)close(f->streams[kind][k]);
}

static void lab_free(struct lab *t)
{
	uv_close((uv_handle_t *)&t->turn, NULL);
	world_free(t->w);
	fake_free(&t->a);
	fake_free(&t->b);
	free(t);
}

static enum reach_path path_of(const struct lab *t)
{
	return reach_link_path(t->a.reach, FOLDER_A, &t->w->b.pair.pub);
}

static void test_direct_session_replaces_tunnel(void **state)
{
	struct lab *t = lab_new(NULL, false);
	struct world *w = t->w;

	(void)state;
	connect_tunnel(t);
	UNTIL(w, w->a.ups == 1 && w->b.ups == 1);
	assert_int_equal(path_of(t), REACH_PATH_TUNNEL);
	world_send(&w->a, LINK_BULK, 100, 99999);
	UNTIL(w, w->b.messages == 1);
	assert_int_equal(w->b.bad, 0);
	assert_int_equal(w->a.link->count, 1); /* no bulk connection */
	world_dial(&w->a, &w->b, false);
	UNTIL(w, w->a.ups == 2 && w->b.ups == 2);
	assert_int_equal(path_of(t), REACH_PATH_OTHER);
	lab_free(t);
}

static void test_turning_off_ends_everything(void **state)
{
	struct lab *t = lab_new(NULL, false);

	(void)state;
	connect_tunnel(t);
	UNTIL(t->w, t->w->a.ups == 1);
	reach_link_configure(t->a.reach, REACH_CONSENT_NO, "");
	UNTIL(t->w, t->a.fd < 0 && t->w->a.downs == 1);
	assert_int_equal(reach_link_program(t->a.reach), REACH_PROGRAM_OFF);
	lab_free(t);
}

static void test_stream_is_bound_to_its_target(void **state)
{
	static const struct {
		struct reach_wish wish;
		bool joining, is_let_in;
	} rows[] = {
		{{.kind = REACH_WISH_GUEST, .folder = FOLDER_B}, true, true},
		{{.kind = REACH_WISH_GUEST, .folder = FOLDER_B}, false, false},
		{{.kind = REACH_WISH_GUEST, .folder = FOLDER_B + 1}, true, false},
	};
	struct sign_pair third;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct lab *t = lab_new(&rows[k].wish, rows[k].joining);

		connect_tunnel(t);
		UNTIL(t->w, t->w->a.ups || t->w->a.failures);
		assert_int_equal(t->w->b.ups, rows[k].is_let_in);
		lab_free(t);
	}
	sign_pair_init(&third, (uint8_t[32]){3});
	struct lab *t = lab_new(&(struct reach_wish){.peer = third.pub}, false);

	connect_tunnel(t);
	UNTIL(t->w, t->w->a.ups || t->w->a.failures);
	assert_int_equal(t->w->b.asked, 0);
	lab_free(t);
}

static void test_former_member_cannot_stay_as_a_joiner(void **state)
{
	struct lab *t = lab_new(NULL, true);

	(void)state;
	connect_tunnel(t);
	UNTIL(t->w, t->w->b.ups == 1);
	reach_link_wish(t->b.reach, &(struct reach_wish){.folder = 0}, 0);
	UNTIL(t->w, t->w->b.downs == 1);
	lab_free(t);
}

static void test_handshakes_have_a_budget(void **state)
{
	struct lab *t = lab_new(NULL, false);
	struct link *l = t->w->b.link;

	(void)state;
	l->all_handshakes = (struct budget_total){.burst = 1, .each_ms = DEADLINE_MS};
	assert_true(budget_take_total(&l->all_handshakes, uv_now(l->loop)));
	connect_tunnel(t);
	UNTIL(t->w, t->w->a.ups || t->w->a.failures);
	assert_int_equal(t->w->b.asked, 0);
	lab_free(t);
}

static void test_invalid_message_ends_the_connection(void **state)
{
	struct lab *t = lab_new(NULL, false);
	const uint32_t id = t->a.id;

	(void)state;
	send_to(&t->a, &(struct reach_message){.type = REACH_OPEN, .id = id});
	UNTIL(t->w, reach_link_program(t->a.reach) == REACH_PROGRAM_INCOMPATIBLE);
	t->a.id = 0;
	UNTIL(t->w, t->a.starts == 2 && t->a.id == id); /* It is told everything again. */
	connect_tunnel(t);
	UNTIL(t->w, t->w->a.ups == 1);
	lab_free(t);
}

static void test_deaf_companion_blocks_nothing(void **state)
{
	struct lab *t = lab_new(NULL, false);

	(void)state;
	UNTIL(t->w, reach_link_program(t->a.reach) == REACH_PROGRAM_RUNNING);
	t->a.is_deaf = true;
	while (reach_link_test(t->a.reach))
		continue;
	assert_int_equal(reach_link_program(t->a.reach), REACH_PROGRAM_ABSENT);
	world_pair(t->w);
	lab_free(t);
}

static void test_hint_cannot_lead_to_this_machine(void **state)
{
	struct lab *t = lab_new(NULL, false);
	const struct reach_wish wish = {.peer = t->w->b.pair.pub};
	const struct reach_address loopback = {{[10] = 0xff, 0xff, 127, 0, 0, 1}, t->w->b.port};

	(void)state;
	UNTIL(t->w, t->w->a.link->keeps);
	report_state(&t->a, (struct reach_target){REACH_NO_PATH, loopback});
	UNTIL(t->w, reach_link_progress(t->a.reach, &wish).is_known);
	assert_int_equal(t->w->a.link->count, 0);
	lab_free(t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_direct_session_replaces_tunnel),
		cmocka_unit_test(test_turning_off_ends_everything),
		cmocka_unit_test(test_stream_is_bound_to_its_target),
		cmocka_unit_test(test_former_member_cannot_stay_as_a_joiner),
		cmocka_unit_test(test_handshakes_have_a_budget),
		cmocka_unit_test(test_invalid_message_ends_the_connection),
		cmocka_unit_test(test_deaf_companion_blocks_nothing),
		cmocka_unit_test(test_hint_cannot_lead_to_this_machine),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
