// SPDX-License-Identifier: MIT
/* site.c - see site.h */
#include "site.h"
#include "os/fdio.h"
#include "os/rand.h"
#include <fcntl.h>
#include <stdlib.h>

static char top[64];

void site_must(enum err e, const char *what)
{
	if (!e)
		return;
	(void)fprintf(stderr, "%s: %s\n", what, err_text(e));
	abort();
}

static void site_remove(void)
{
	paths_remove(top);
}

void site_path(const char *name, char ret[PATHS_MAX])
{
	if (!top[0]) {
		rand_init();
		report_level(REPORT_ERROR);
		(void)snprintf(top, sizeof(top), "%s/peerfs-fuzz-XXXXXX",
			       access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
		if (!mkdtemp(top) || atexit(site_remove))
			abort();
	}
	(void)snprintf(ret, PATHS_MAX, "%s/%s", top, name);
}

void site_write(const char *path, struct bytes content)
{
	auto_fd fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (fd < 0 || (content.len && write(fd, content.at, content.len) != (ssize_t)content.len))
		abort();
}

struct sign_pair site_device(uint8_t number)
{
	const uint8_t seed[32] = {number};
	struct sign_pair pair;

	sign_pair_init(&pair, seed);
	return pair;
}

struct host *site_host(struct link *link)
{
	static struct sign_pair device;
	char store[PATHS_MAX];
	const struct host_config c = {.store = store,
				      .device = &device,
				      .device_name = "own",
				      .read_timeout_ms = 1000,
				      .link = link};
	struct host *h;

	site_path("store", store);
	paths_remove(store);
	device = site_device(1);
	OK(host_found(store, &device, "own", "folder"));
	OK(host_open(&c, &h));
	return h;
}

struct inode_id site_file(struct host *h, const char *name, size_t len)
{
	static uint8_t content[1 << 16];
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT,
				      .name = bytes_text(name),
				      .what = {.type = TYPE_FILE, .mode = 0644},
				      .open = true,
				      .write = true}};
	struct event write = {.kind = EV_WRITE};

	assert(len <= sizeof(content));
	memset(content, name[0], len);
	OK(host_step(h, &make));
	write.write.file = make.make.file;
	OK(host_data(h, (struct bytes){content, len}, &write));
	OK(host_step(h, &write));
	OK(host_release(h, make.make.file, true));
	OK(host_settle(h, 120000) ? ERR_OK : ERR_TIMEDOUT);
	return make.make.inode;
}
