// SPDX-License-Identifier: MIT
/* test_outgoing.c - messages that may be sent only after a sync, when the sync fails */
#include "folder/host_impl.h"
#include "folder/outgoing.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
// cmocka needs the headers above.
#include <cmocka.h>
#undef fail

static struct host host;
static enum err sync_result;
static char sent[8];

/* The linker sends the host's calls to the store, the thread pool and the network here. */
uint64_t __wrap_files_journal_end(const struct files *f);
bool __wrap_files_is_synced(const struct files *f, uint64_t end);
enum err __wrap_files_sync(struct files *f);
enum err __wrap_pool_submit(struct pool *p, void (*job)(void *arg), void *arg);
enum err __wrap_link_send(struct link *l, uint64_t session, enum link_class c, uint8_t *message,
			  size_t len);

uint64_t __wrap_files_journal_end(const struct files *f)
{
	(void)f;
	return 1;
}

bool __wrap_files_is_synced(const struct files *f, uint64_t end)
{
	(void)f;
	return end == 0;
}

enum err __wrap_files_sync(struct files *f)
{
	(void)f;
	return sync_result;
}

enum err __wrap_pool_submit(struct pool *p, void (*job)(void *arg), void *arg)
{
	(void)p;
	job(arg);
	return ERR_OK;
}

enum err __wrap_link_send(struct link *l, uint64_t session, enum link_class c, uint8_t *message,
			  size_t len)
{
	(void)l;
	(void)session;
	(void)c;
	assert_int_equal(len, 1);
	assert_true(strlen(sent) + 1 < sizeof(sent));
	sent[strlen(sent)] = (char)message[0];
	free(message);
	return ERR_OK;
}

static int setup(void **state)
{
	(void)state;
	host.c.link = (struct link *)&host; /* never dereferenced */
	host.out = outgoing_queues_new();
	memset(sent, 0, sizeof(sent));
	return host.out ? 0 : -1;
}

static int teardown(void **state)
{
	(void)state;
	outgoing_queues_free(host.out);
	return 0;
}

static void send_after_sync(char letter, enum err result)
{
	struct action a = {.kind = ACT_SEND, .send = {.durable = true, .len = 1}};

	a.send.message = malloc(1);
	assert_non_null(a.send.message);
	a.send.message[0] = (uint8_t)letter;
	sync_result = result;
	outgoing_queue(&host, &a);
	outgoing_flush(&host);
}

static void test_messages_wait_in_order_while_the_disk_is_full(void **state)
{
	(void)state;
	send_after_sync('a', ERR_NOSPC);
	send_after_sync('b', ERR_NOSPC);
	assert_string_equal(sent, "");
	send_after_sync('c', ERR_OK);
	assert_string_equal(sent, "abc");
}

static void test_a_broken_store_sends_nothing(void **state)
{
	(void)state;
	send_after_sync('a', ERR_IO);
	assert_string_equal(sent, "");
	send_after_sync('b', ERR_OK);
	assert_string_equal(sent, "b"); /* the first one has left the queue */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_messages_wait_in_order_while_the_disk_is_full,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_a_broken_store_sends_nothing, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
