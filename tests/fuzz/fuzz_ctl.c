// SPDX-License-Identifier: MIT
/*
 * fuzz_ctl.c - a daemon with a folder, and a client of its control socket that says anything
 *
 * Each request gets one answer, of the form that os/ctl.h gives.  The daemon stays from one input
 * to the next, for it takes long to start; its mount is a socket on which the kernel sends only
 * INIT.
 */
#include "daemon/rpc/offer_state.h"
#include "daemon/rpc/server/serve.h"
#include "os/ctl.h"
#include "site.h"
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

static struct daemon d = {.mutex = PTHREAD_MUTEX_INITIALIZER, .name = "own", .lock_fd = -1};

static void stop(void *arg)
{
	(void)arg;
}

static enum exits yield(void *arg, int take_end, struct folders_say *say)
{
	(void)arg;
	(void)say;
	(void)close(take_end);
	return EXIT_DONE;
}

static enum exits restart(void *arg, const char *program, int take_fd, struct folders_say *say)
{
	(void)arg, (void)program, (void)say;
	(void)close(take_fd);
	return EXIT_DONE;
}

static void signalled(void *arg, int number)
{
	(void)arg;
	_exit(128 + number);
}

static void *begun(void *barrier)
{
	(void)pthread_barrier_wait(barrier);
	return NULL;
}

static void *run(void *barrier)
{
	const struct loop_config c = {.device = &d.device,
				      .device_name = d.name,
				      .announce = "[::1]:9",
				      .signalled = signalled};
	pthread_t thread;

	OK(loop_new(&c, &d.loop));
	OK(loop_listen(d.loop, "127.0.0.1:0"));
	OK(loop_run_beside(d.loop, begun, barrier, &thread));
	return NULL;
}

/* Send INIT, and discard all that the mount writes until it ends. */
static void *be_kernel(void *socket)
{
	const struct {
		struct fuse_in_header header;
		struct fuse_init_in in;
	} init = {{.len = sizeof(init), .opcode = FUSE_INIT, .unique = 2},
		  {.major = 7, .minor = 31}};
	const int fd = (int)(intptr_t)socket;
	char byte;

	if (write(fd, &init, sizeof(init)) < 0)
		abort();
	while (TEMP_FAILURE_RETRY(read(fd, &byte, 1)) > 0)
		continue;
	(void)close(fd);
	return NULL;
}

static void make_folder(void)
{
	struct event ev = {.kind = EV_UNLINK, .name = {INODE_ROOT, bytes_text("gone")}};
	static struct folders_say say;
	pthread_t kernel;
	int ends[2];

	if (folders_create(&d, "docs", &say) ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
		abort();
	struct folder *f = loop_get(d.loop, "docs");

	(void)site_file(f->host, "gone", 10);
	(void)site_file(f->host, "file", 5000);
	OK(host_step(f->host, &ev));
	loop_put(d.loop, f);
	if (pthread_create(&kernel, NULL, be_kernel, (void *)(intptr_t)ends[1]) ||
	    pthread_detach(kernel))
		abort();
	if (folders_mount(&d, "docs", "/m", ends[0], 0, &say))
		abort();
}

static void start(void)
{
	static pthread_barrier_t barrier;
	char home[PATHS_MAX], why[256];
	pthread_t thread;

	site_path("home", home);
	(void)setenv("PEERFS_HOME", home, 1);
	OK(paths_find(&d.paths, why, sizeof(why)));
	OK(paths_make(d.paths.data));
	OK(offer_state_open(d.paths.data));
	d.device = site_device(1);
	d.unopened = map_new();
	d.stop = stop;
	d.restart = restart;
	d.yield = yield;
	(void)pthread_barrier_init(&barrier, NULL, 2);
	if (pthread_create(&thread, NULL, run, &barrier))
		abort();
	(void)pthread_barrier_wait(&barrier);
}

/* What an input has added or taken away. */
static void tidy(void)
{
	for (struct folder *f; (f = loop_at(d.loop, 0));) {
		json_t *ask = json_pack("{s:s, s:b}", "name", f->name, "force", true);

		loop_put(d.loop, f);
		json_decref(serve_answer(&d, "leave", ask, -1, NULL));
		json_decref(ask);
	}
	make_folder();
}

static uint64_t state(void)
{
	uint64_t sum = 0;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d.loop, i)); i++) {
		sum += f->no + files_journal_end(host_files(f->host));
		loop_put(d.loop, f);
	}
	return sum;
}

static void answer(json_t *request)
{
	const char *method = json_string_value(json_object_get(request, "method"));
	const char *text = "";
	int code = 0;

	if (!method || strcmp(method, "mount") == 0) /* it would wait for the kernel for ever */
		return;
	json_t *a = serve_answer(&d, method, json_object_get(request, "parameters"),
				 open("/dev/null", O_WRONLY | O_CLOEXEC), NULL);

	assert(json_is_object(json_object_get(a, "parameters")));
	if (json_object_get(a, "error")) {
		(void)json_unpack(a, "{s:{s:i, s:s}}", "parameters", "exit", &code, "text", &text);
		assert(code > 0 && text[0]);
	}
	json_decref(a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint64_t clean;
	int ends[2];
	json_t *request;

	if (!d.loop)
		start();
	if (!clean || state() != clean) {
		tidy();
		clean = state();
	}
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0)
		abort();
	struct ctl c = {.fd = ends[0], .passed = -1};

	(void)!write(ends[1], data, size);
	(void)close(ends[1]);
	for (int k = 0; k < 8 && !ctl_receive(&c, 0, &request); k++) {
		answer(request);
		json_decref(request);
	}
	ctl_close(&c);
	return 0;
}
