// SPDX-License-Identifier: MIT
/* test_drain.c - what a store still does, and sends, after its journal has lost its name */
#include "folder/host_impl.h"
#include "folder/outgoing.h"
#include "os/fdio.h"
#include "scratch.h"
#include "store/aside.h"
#include "store/journal.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
// cmocka needs the headers above.
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)

static struct aside_path store, path;
static struct files *files;
static struct wr sent; /* the type of each message */

enum err __wrap_pool_submit(struct pool *p, void (*job)(void *arg), void *arg);
enum err __wrap_link_send(struct link *l, uint64_t session, enum link_class c, uint8_t *message,
			  size_t len);

enum err __wrap_pool_submit(struct pool *p, void (*job)(void *arg), void *arg)
{
	(void)p;
	job(arg);
	return ERR_OK;
}

enum err __wrap_link_send(struct link *l, uint64_t session, enum link_class c, uint8_t *message,
			  size_t len)
{
	(void)l, (void)session, (void)c, (void)len;
	wr_u8(&sent, message[0]);
	free(message);
	return ERR_OK;
}

static enum err write_block(const char *text, uint64_t *ret_addr)
{
	struct hash name;

	hash_blake(bytes_text(text), &name);
	return files_pack_write(files, SEAL_CHUNK, &name, bytes_text(text), ret_addr);
}

static enum err append(void)
{
	return files_journal_append(files, bytes_text("frame"), &(uint64_t){0});
}

static int open_store(void **state)
{
	(void)state;
	OK(files_create(aside_join(&store, top, "store"),
			&(struct local_db){.version = STORE_VERSION, .name = "docs"}));
	OK(files_open(store.text, &files));
	OK(files_journal_walk(files, 0, NULL, NULL, &(uint64_t){0}));
	files_allow_drain(files);
	OK(append());
	return 0;
}

static int remove_store(void **state)
{
	(void)state;
	files_close(files);
	paths_remove(store.text);
	wr_fini(&sent);
	return 0;
}

/* Give a name in the store to another file, as a restore does. */
static void replace(const char *name)
{
	auto_fd dir = aside_open_dir(store.text, ".");

	OK(fdio_replace(dir, name, bytes_text("restored"), 0600));
}

static void lose_name(void)
{
	replace("journal");
	assert_int_equal(files_sync(files), ERR_IO);
	assert_true(files_is_draining(files));
}

static void test_open_files_still_work(void **state)
{
	uint64_t data, block;
	char got[5] = "";

	(void)state;
	OK(files_data_write(files, bytes_text("data"), &data));
	OK(write_block("pack", &block));
	packs_limit(files_packs(files), 1);
	lose_name();
	OK(files_data_read(files, data, got, 4));
	assert_string_equal(got, "data");
	OK(write_block("more", &block));
	OK(files_pack_read(files, block, got, 4));
	assert_string_equal(got, "more");
	OK(append());
	assert_int_equal(files_sync(files), ERR_IO);
	assert_true(files_is_synced(files, files_journal_end(files)));
}

static void test_no_name_is_used(void **state)
{
	(void)state;
	assert_int_equal(unlink(aside_join(&path, store.text, "reserve")), 0);
	lose_name();
	assert_int_equal(files_data_write(files, bytes_text("data"), &(uint64_t){0}), ERR_IO);
	assert_int_equal(write_block("pack", &(uint64_t){0}), ERR_IO);
	assert_int_equal(files_set_local(files, files_local(files)), ERR_IO);
	files_reserve_resize(files);
	assert_false(aside_has(store.text, "reserve"));
	assert_false(aside_has(store.text, "data/00000001"));
	assert_false(aside_has(store.text, "packs/00000001"));
}

static void test_no_segment_is_written(void **state)
{
	struct segments *segments = journal_segments(files_journal(files));
	struct segments_writer *writer = NULL;

	(void)state;
	OK(segments_begin(segments, 0, &writer));
	segments_end(writer);
	lose_name();
	writer = NULL;
	assert_int_equal(segments_begin(segments, 0, &writer), ERR_IO);
	segments_end(writer);
}

static void test_an_overwritten_journal_stops_at_once(void **state)
{
	(void)state;
	assert_int_equal(truncate(aside_join(&path, store.text, "journal"), 1), 0);
	assert_int_equal(append(), ERR_IO);
	assert_false(files_is_draining(files));
}

static void test_bundles_are_sent_but_no_acknowledgement(void **state)
{
	struct host host = {.files = files, .out = outgoing_queues_new()};
	struct action bundle = {.kind = ACT_SEND_BUNDLE,
				.stored = {.addr = JOURNAL_HEAD, .len = 5}};
	struct action ack = {.kind = ACT_SEND, .send = {.durable = true, .len = 1}};

	(void)state;
	host.c.link = (struct link *)&host; /* never dereferenced */
	ack.send.message = malloc(1);
	assert_non_null(ack.send.message);
	ack.send.message[0] = WIRE_ACK;
	replace("journal");
	outgoing_queue(&host, &ack);
	outgoing_queue(&host, &bundle);
	outgoing_flush(&host);
	assert_int_equal(sent.len, 1);
	assert_int_equal(sent.at[0], WIRE_BUNDLE);
	outgoing_queues_free(host.out);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, open_store, remove_store)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_open_files_still_work),
		TEST(test_no_name_is_used),
		TEST(test_no_segment_is_written),
		TEST(test_an_overwritten_journal_stops_at_once),
		TEST(test_bundles_are_sent_but_no_acknowledgement),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
