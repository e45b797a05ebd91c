// SPDX-License-Identifier: MIT
/* test_s3_client.c - the daemon's client against a peerfs-s3 that lies, hangs or goes away */
#include "bucket/s3_client.h"
#include "bucket/s3_protocol.h"
#include "scratch.h"
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <sys/un.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define LONG_MS 600000
#define TEXT(literal) ((struct bytes){(const uint8_t *)(literal), sizeof(literal) - 1})
#define REQUEST "\1\1\0\0\0\0\0\0"
#define DATA(len) "\1\2\0\0" len "\0\0\0"
#define RESULT(code, len) "\1\3" code "\0" len "\0\0\0"
#define DONE RESULT("\0", "\0")

static int listener;
static struct objects *client;

static int set_up(void **state)
{
	const struct sockaddr_un address = {AF_UNIX, S3_PROTOCOL_SOCKET};

	(void)state;
	listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	client = s3_client_new(top);
	return !client || chdir(top) ||
	       bind(listener, (const struct sockaddr *)&address, sizeof(address)) ||
	       listen(listener, 64);
}

static int tear_down(void **state)
{
	(void)state;
	objects_free(client);
	return close(listener) || unlink(S3_PROTOCOL_SOCKET);
}

struct caller {
	pthread_t thread;
	enum s3_call_kind kind;
	enum err result;
	uint8_t data[4];
};

/* Use the client while a listing is in progress. */
static enum err show(void *arg, const struct objects_entry *entry)
{
	(void)arg;
	return objects_remove(client, entry->name, LONG_MS);
}

static void *make_call(void *arg)
{
	struct caller *c = arg;

	if (c->kind == S3_CALL_GET)
		c->result =
			objects_get(client, "a", &(struct objects_range){0, 4, c->data}, LONG_MS);
	else if (c->kind == S3_CALL_LIST)
		c->result = objects_list(client, "a", show, NULL, LONG_MS);
	else
		c->result = objects_remove(client, "a", LONG_MS);
	return NULL;
}

static void begin(struct caller *c, enum s3_call_kind kind)
{
	*c = (struct caller){.kind = kind};
	assert_int_equal(pthread_create(&c->thread, NULL, make_call, c), 0);
}

static enum err finish(struct caller *c)
{
	assert_int_equal(pthread_join(c->thread, NULL), 0);
	return c->result;
}

static int accept_connection(void)
{
	return accept4(listener, NULL, NULL, SOCK_CLOEXEC);
}

/* Receive a call, send these bytes, and return fd. */
static int answer(int fd, enum s3_call_kind kind, struct bytes frames)
{
	uint8_t header[S3_CALL_SIZE];
	struct s3_call call = {0};

	assert_int_equal(recv(fd, header, sizeof(header), MSG_WAITALL), sizeof(header));
	assert_int_equal(s3_protocol_get_call(header, &call), ERR_OK);
	assert_int_equal(call.kind, kind);
	assert_int_equal(send(fd, frames.at, frames.len, MSG_NOSIGNAL), frames.len);
	return fd;
}

static void expect_problem(const char *words)
{
	char problem[OBJECTS_PROBLEM_MAX];

	objects_problem(client, problem);
	if (!strstr(problem, words))
		fail_msg("the problem is \"%s\"", problem);
}

static void test_invalid_answers(void **state)
{
	const struct {
		enum s3_call_kind kind;
		struct bytes frames;
		const char *words;
	} cases[] = {
		{S3_CALL_GET, TEXT(DATA("\5") "12345" DONE), "invalid answer"},
		{S3_CALL_GET, TEXT(DATA("\4") "1234" DATA("\1") "5" DONE), "invalid answer"},
		{S3_CALL_GET, TEXT(DATA("\3") "123" DONE), "invalid answer"},
		{S3_CALL_GET, TEXT(DATA("\4") "1234" REQUEST DONE), "invalid answer"},
		{S3_CALL_GET, TEXT("\1\3\5\0\0\1\0\0"), "invalid answer"},
		{S3_CALL_GET, TEXT(RESULT("\10", "\0")), "invalid answer"},
		{S3_CALL_GET, TEXT("\2\3\0\0\0\0\0\0"), "another version"},
		{S3_CALL_REMOVE, TEXT(DATA("\1") "1" DONE), "invalid answer"},
		{S3_CALL_REMOVE, TEXT(RESULT("\1", "\0")), "invalid answer"},
		{S3_CALL_LIST, TEXT("\1\2\0\0\1\0\200\0"), "invalid answer"},
	};
	struct caller c;

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		begin(&c, cases[i].kind);
		const int fd = answer(accept_connection(), cases[i].kind, cases[i].frames);

		assert_int_equal(finish(&c), ERR_UNREACHABLE);
		expect_problem(cases[i].words);
		(void)close(fd);
	}
}

static void test_a_lost_connection_repeats_the_call(void **state)
{
	const struct bytes whole = TEXT(REQUEST DATA("\4") "junk" DONE);
	struct caller c;

	(void)state;
	for (size_t len = 0; len < whole.len; len++) {
		begin(&c, S3_CALL_GET);
		(void)close(
			answer(accept_connection(), S3_CALL_GET, (struct bytes){whole.at, len}));
		(void)close(
			answer(accept_connection(), S3_CALL_GET,
			       TEXT(DATA("\2") "xx" REQUEST DATA("\1") "g" DATA("\3") "ood" DONE)));
		assert_int_equal(finish(&c), ERR_OK);
		assert_memory_equal(c.data, "good", 4);
	}
}

static void test_problems_are_printable_and_outlast_missing_objects(void **state)
{
	struct caller c;

	(void)state;
	begin(&c, S3_CALL_GET);
	const int fd = answer(accept_connection(), S3_CALL_GET,
			      TEXT(REQUEST REQUEST RESULT("\5", "\5") "a\33\n\377b"));

	assert_int_equal(finish(&c), ERR_REFUSED);
	begin(&c, S3_CALL_GET);
	(void)close(answer(fd, S3_CALL_GET, TEXT(REQUEST RESULT("\1", "\1") "x")));
	assert_int_equal(finish(&c), ERR_NOENT);
	expect_problem("a???b");
	assert_int_equal(objects_requests(client), 3);
}

static void test_show_may_make_calls_and_names_are_checked(void **state)
{
	struct caller c;

	(void)state;
	begin(&c, S3_CALL_LIST);
	const int fd = answer(accept_connection(), S3_CALL_LIST,
			      TEXT(DATA("\27") "\0\0\1a12345678\2a.12345678" DONE));

	(void)close(answer(fd, S3_CALL_REMOVE, TEXT(DONE)));
	assert_int_equal(finish(&c), ERR_UNREACHABLE);
	expect_problem("listing");
}

static void test_timeout_and_cancellation_with_all_slots_busy(void **state)
{
	struct caller callers[S3_CLIENT_PARALLEL_MAX + 2];
	int fds[S3_CLIENT_PARALLEL_MAX];

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(callers); i++)
		begin(&callers[i], S3_CALL_REMOVE);
	for (size_t i = 0; i < ARRAY_LEN(fds); i++)
		fds[i] = answer(accept_connection(), S3_CALL_REMOVE, TEXT(REQUEST));
	assert_int_equal(objects_remove(client, "a", 10), ERR_TIMEDOUT);
	expect_problem("earlier requests");

	objects_cancel(client);
	for (size_t i = 0; i < ARRAY_LEN(callers); i++)
		assert_int_equal(finish(&callers[i]), ERR_CLOSED);
	assert_int_equal(objects_remove(client, "a", LONG_MS), ERR_CLOSED);
	for (size_t i = 0; i < ARRAY_LEN(fds); i++)
		(void)close(fds[i]);
}

static void test_a_link_to_another_socket_is_not_followed(void **state)
{
	(void)state;
	assert_int_equal(rename(S3_PROTOCOL_SOCKET, "other"), 0);
	assert_int_equal(symlink("other", S3_PROTOCOL_SOCKET), 0);
	assert_int_equal(objects_remove(client, "a", 60000), ERR_UNREACHABLE);
	expect_problem("peerfs daemon start");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_invalid_answers),
		TEST(test_a_lost_connection_repeats_the_call),
		TEST(test_problems_are_printable_and_outlast_missing_objects),
		TEST(test_show_may_make_calls_and_names_are_checked),
		TEST(test_timeout_and_cancellation_with_all_slots_busy),
		TEST(test_a_link_to_another_socket_is_not_followed),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
