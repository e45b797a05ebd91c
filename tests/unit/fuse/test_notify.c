// SPDX-License-Identifier: MIT
/* test_notify.c - the kernel forgets a name in time, although two threads tell it to */
#include "folder/hostio.h"
#include "fuse/cache/notify.h"
#include "os/rand.h"
#include "replica/node_impl.h"
#include "replica/parts/accept/node_accept_impl.h"
#include "replica/parts/replay/node_rebuild.h"
#include <ftw.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>
// cmocka wants the headers above
#include <cmocka.h>
#undef fail

static char top[] = "/tmp/peerfs-notify-XXXXXX";
static struct host *host;
static struct trees *trees;

static int setup(void **state)
{
	static const uint8_t seed[32] = {1, 2, 3};
	static struct sign_pair pair;
	static char store[sizeof(top) + 8];
	struct host_config c = {.store = store, .device = &pair, .device_name = "tester"};

	(void)state;
	rand_init();
	sign_pair_init(&pair, seed);
	if (!mkdtemp(top))
		return -1;
	(void)snprintf(store, sizeof(store), "%s/store", top);
	return host_found(store, &pair, "tester", "test") || host_open(&c, &host) ||
			       trees_new(host, NULL, &trees)
		       ? -1
		       : 0;
}

static int drop(const char *path, const struct stat *st, int flag, struct FTW *at)
{
	(void)st;
	(void)flag;
	(void)at;
	return remove(path);
}

static int teardown(void **state)
{
	(void)state;
	trees_free(trees);
	host_close(host);
	return nftw(top, drop, 16, FTW_DEPTH | FTW_PHYS);
}

struct kernel { /* as slow as it may be with all threads but one */
	pthread_t quick;
	pthread_mutex_t lock;
	pthread_cond_t cond;
	bool entered, let_go; /* by the slow one */
	unsigned forgot; /* names, for the quick one */
};

static int forget(void *arg, uint64_t nodeid, const char *name, size_t len)
{
	struct kernel *k = arg;

	assert_int_equal(nodeid, NODES_ROOT);
	if (!name)
		return 0;
	assert_true(bytes_equal((struct bytes){(const uint8_t *)name, len}, bytes_text("gone")));
	pthread_mutex_lock(&k->lock);
	if (pthread_equal(pthread_self(), k->quick)) {
		k->forgot++;
	} else {
		k->entered = true;
		pthread_cond_broadcast(&k->cond);
		while (!k->let_go)
			pthread_cond_wait(&k->cond, &k->lock);
	}
	pthread_mutex_unlock(&k->lock);
	return 0;
}

/* What is to be forgotten now is not left to a thread that is about to, but has not yet. */
static void test_now_is_now(void **state)
{
	struct kernel k = {.quick = pthread_self()};
	struct notify_config c = {
		.trees = trees, .nodes = nodes_new(), .forget = forget, .arg = &k};
	const struct bytes name = bytes_text("gone");
	const struct nodes_place at = {NODES_ROOT, name};
	struct known told;
	struct notify *n;
	(void)state;

	pthread_mutex_init(&k.lock, NULL);
	pthread_cond_init(&k.cond, NULL);
	assert_int_equal(notify_new(&c, &n), ERR_OK);
	assert_int_equal(nodes_tell(c.nodes, &at, (struct inode_id){7, 7}, false, &told), ERR_OK);
	assert_true(nodes_name_due(c.nodes, INODE_ROOT, name, false));
	notify_kick(n);
	pthread_mutex_lock(&k.lock);
	while (!k.entered)
		pthread_cond_wait(&k.cond, &k.lock);
	pthread_mutex_unlock(&k.lock);
	notify_name_now(n, INODE_ROOT, name, false);
	assert_int_equal(k.forgot, 1);
	pthread_mutex_lock(&k.lock);
	k.let_go = true;
	pthread_cond_broadcast(&k.cond);
	pthread_mutex_unlock(&k.lock);
	notify_free(n);
	nodes_free(c.nodes);
	pthread_cond_destroy(&k.cond);
	pthread_mutex_destroy(&k.lock);
}

struct told { /* of two files */
	struct inode_id gone, stays;
	_Atomic unsigned names, attrs, wrong;
};

static int note(void *arg, uint64_t nodeid, const char *name, size_t len)
{
	struct told *t = arg;

	if (name)
		t->names +=
			bytes_equal((struct bytes){(const uint8_t *)name, len}, bytes_text("file"));
	else if (nodeid == ids_ino(t->stays))
		t->attrs++;
	t->wrong += name && !strcmp(name, "stays");
	return 0;
}

static struct inode_id make(const char *name)
{
	struct event ev = {.kind = EV_MAKE};

	ev.make.dir = INODE_ROOT;
	ev.make.name = bytes_text(name);
	ev.make.what = (struct make){.type = TYPE_FILE, .mode = 0644};
	assert_int_equal(host_step(host, &ev), ERR_OK);
	return ev.make.inode;
}

static enum err feed_frame(void *node, uint64_t at, struct bytes payload, uint64_t next)
{
	(void)next;
	return node_rebuild_frame(node, at, payload, hostio_open_bundle, host);
}

/* Swap in an equal tree, and keep the old one. */
static void rebuild(struct node *node)
{
	struct actions actions = {0};
	uint64_t cut;

	node->accept->unsettled = true;
	assert_int_equal(node_rebuild_begin(node), ERR_OK);
	assert_int_equal(files_journal_walk(host_files(host), 0, feed_frame, node, &cut), ERR_OK);
	assert_int_equal(node_rebuild_swap(node, &actions), ERR_OK);
	actions_fini(&actions);
}

/* Of files nothing is kept, and yet the kernel forgets what a tree made again shows no more. */
static void test_tree_made_again(void **state)
{
	struct told t = {.gone = make("file"), .stays = make("stays")};
	struct notify_config c = {.trees = trees, .nodes = nodes_new(), .forget = note, .arg = &t};
	const struct nodes_place file = {NODES_ROOT, bytes_text("file")},
				 stays = {NODES_ROOT, bytes_text("stays")};
	struct event ev = {.kind = EV_UNLINK};
	struct notify *n;
	struct known k;
	unsigned calls = 0;
	(void)state;

	for (unsigned number = 0; number < 1000; number++) {
		char name[32];

		(void)snprintf(name, sizeof(name), "a file never looked up, %u", number);
		(void)make(name);
	}
	assert_int_equal(notify_new(&c, &n), ERR_OK);
	assert_int_equal(nodes_tell(c.nodes, &file, t.gone, false, &k), ERR_OK);
	assert_int_equal(nodes_tell(c.nodes, &stays, t.stays, false, &k), ERR_OK);
	host_lock(host);
	rebuild(host_node(host));
	notify_rebuilt(n);
	host_unlock(host);
	ev.name.dir = INODE_ROOT;
	ev.name.name = file.name;
	assert_int_equal(host_step(host, &ev), ERR_OK);
	notify_change(n, &(struct change){.kind = CHANGE_ALL});
	host_lock(host);
	while (notify_list_old(n, node_rebuild_old_view(host_node(host))))
		calls++;
	node_rebuild_close(host_node(host));
	host_unlock(host);
	assert_true(calls > 1);
	notify_stop(n); /* which does what is left */
	assert_int_equal(t.names, 1);
	assert_int_equal(t.attrs, 1);
	assert_int_equal(t.wrong, 0);
	notify_free(n);
	nodes_free(c.nodes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_now_is_now),
					   cmocka_unit_test(test_tree_made_again)};

	return cmocka_run_group_tests(tests, setup, teardown);
}
