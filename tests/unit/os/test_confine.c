// SPDX-License-Identifier: MIT
/* test_confine.c - what a confined process is refused could be done a moment before */
#include "base/bytes.h"
#include "os/confine.h"
#include "scratch.h"
#include <fcntl.h>
#include <linux/magic.h>
#include <netinet/in.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define SKIPPED 77

static bool on_ecryptfs;

/* Replaces the C library's function in this program. */
int fstatfs(int fd, struct statfs *ret)
{
	(void)fd;
	*ret = (struct statfs){.f_type = on_ecryptfs ? ECRYPTFS_SUPER_MAGIC : EXT4_SUPER_MAGIC};
	return 0;
}

static bool opens(const char *path, int flags)
{
	const int fd = open(path, flags | O_CLOEXEC, 0600);

	return fd >= 0 && close(fd) == 0;
}

static bool runs(void)
{
	int status;
	const pid_t child = fork();

	if (child == 0)
		_exit(execl("/bin/true", "true", (char *)NULL) < 0);
	return waitpid(child, &status, 0) == child && status == 0;
}

/* Like the next: the number of the first thing that is not as it should be. */
static int files(void)
{
	char dir[] = "files-XXXXXX";

	if (chdir(top) < 0 || !mkdtemp(dir) || chdir(dir) < 0 || mkdir("own", 0700) < 0 ||
	    mkdir("shown", 0700) < 0 || !opens("secret", O_CREAT) ||
	    !opens("shown/file", O_CREAT) || symlink("../secret", "own/link") < 0 || !runs())
		return 1;
	struct confine *c = confine_begin(NULL);

	confine_allow(c, "own", true);
	confine_allow(c, "shown", false);
	confine_allow(c, "absent", true);
	if (confine_end(c))
		return c ? 2 : SKIPPED;
	const bool is_so[] = {opens("own/file", O_CREAT | O_WRONLY),
			      opens("shown/file", O_RDONLY),
			      opens("/etc/passwd", O_RDONLY),
			      !opens("secret", O_RDONLY) && errno == EACCES,
			      !opens("own/link", O_RDONLY),
			      opens(".", O_RDONLY | O_DIRECTORY) == on_ecryptfs,
			      !opens("shown/file", O_WRONLY),
			      !opens("new", O_CREAT | O_WRONLY),
			      unlink("secret") < 0,
			      link("secret", "own/secret") < 0,
			      symlink("/", "own/root") < 0,
			      !runs()};

	for (size_t k = 0; k < ARRAY_LEN(is_so); k++)
		if (!is_so[k])
			return 10 + (int)k;
	return 0;
}

static int calls(void)
{
	if (confine_is_done() || chdir(top) < 0 || chown(".", getuid(), getgid()) < 0)
		return SKIPPED; /* by whoever runs us */
	if (confine_calls())
		return SKIPPED;
	const bool is_so[] = {confine_is_done(),
			      socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0) >= 0,
			      socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0) < 0 && errno == EPERM,
			      socket(AF_APPLETALK, SOCK_DGRAM | SOCK_CLOEXEC, 0) < 0 &&
				      errno == EPERM,
			      unshare(0) < 0 && errno == EPERM,
			      chown(".", getuid(), getgid()) < 0 && errno == EPERM,
			      runs()};

	for (size_t k = 0; k < ARRAY_LEN(is_so); k++)
		if (!is_so[k])
			return 10 + (int)k;
	return 0;
}

static int unix_sockets(void)
{
	if (confine_unix_sockets())
		return SKIPPED;
	if (socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0) >= 0 || errno != EPERM)
		return 1;
	return socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0) >= 0 ? 0 : 2;
}

static void apart(int (*what)(void))
{
	int status;

	(void)fflush(NULL);
	const pid_t child = fork();

	if (child == 0)
		_exit(what());
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	if (WEXITSTATUS(status) == SKIPPED)
		skip();
	assert_int_equal(WEXITSTATUS(status), 0);
}

static void test_files(void **state)
{
	(void)state;
	apart(files);
}

/* The directory below an eCryptfs directory can be anywhere.  Files stay protected. */
static void test_files_on_ecryptfs(void **state)
{
	(void)state;
	on_ecryptfs = true;
	apart(files);
	on_ecryptfs = false;
}

static int descriptors(void)
{
	int ends[2];

	if (chdir(top) < 0 || !opens("decoy", O_CREAT) || !runs())
		return 1;
	if (confine_to_descriptors() != (CONFINE_FILES | CONFINE_CALLS))
		return SKIPPED;
	if (opens("decoy", O_RDONLY) || chmod("decoy", 0666) == 0 || runs() ||
	    kill(getppid(), 0) == 0)
		return 2;
	if (socket(AF_UNIX, SOCK_STREAM, 0) >= 0 || socket(AF_INET, SOCK_STREAM, 0) >= 0 ||
	    socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, ends) == 0)
		return 3;
	return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0 ? 4 : 0;
}

static bool makes_socket(int family, int type, int protocol)
{
	return socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol) >= 0;
}

static int udp(void)
{
	int ends[2];

	if (chdir(top) < 0 || !opens("decoy", O_CREAT) || !runs() ||
	    !makes_socket(AF_UNIX, SOCK_DGRAM, 0))
		return 1;
	if (!(confine_to_udp() & CONFINE_CALLS))
		return SKIPPED;
	/* EPERM is seccomp's answer, so it also holds without Landlock. */
	const bool is_so[] = {makes_socket(AF_INET, SOCK_DGRAM, 0),
			      !opens("decoy", O_RDONLY) && errno == EPERM,
			      !opens("/etc/passwd", O_RDONLY) && errno == EPERM,
			      unlink("decoy") < 0 && errno == EPERM,
			      rename("decoy", "other") < 0 && errno == EPERM,
			      !makes_socket(AF_UNIX, SOCK_DGRAM, 0),
			      !makes_socket(AF_UNIX, SOCK_STREAM, 0),
			      !makes_socket(AF_NETLINK, SOCK_DGRAM, 0),
			      !makes_socket(AF_INET, SOCK_STREAM, 0),
			      !makes_socket(AF_INET, SOCK_DGRAM, IPPROTO_ICMP) && errno == EPERM,
			      socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, ends) < 0,
			      kill(getppid(), 0) < 0,
			      !runs()};

	for (size_t k = 0; k < ARRAY_LEN(is_so); k++)
		if (!is_so[k])
			return 10 + (int)k;
	return 0;
}

/* Return how many of five calls can choose another process for a signal.  None sends one. */
static int count_ways_to_signal(int fd)
{
	const pid_t other = getppid();
	struct rlimit limit;

	return (fcntl(fd, F_SETOWN, other) == 0) +
	       (fcntl(fd, F_SETOWN_EX, &(struct f_owner_ex){F_OWNER_PID, other}) == 0) +
	       (ioctl(fd, FIOSETOWN, &other) == 0) + (ioctl(fd, SIOCSPGRP, &other) == 0) +
	       (prlimit(other, RLIMIT_CPU, NULL, &limit) == 0);
}

static int signals(void)
{
	const int fd = socket(AF_INET, SOCK_DGRAM, 0);
	struct rlimit own;

	if (count_ways_to_signal(fd) != 5)
		return 1;
	if (!(confine_to_udp() & CONFINE_CALLS))
		return SKIPPED;
	if (count_ways_to_signal(fd) != 0)
		return 2;
	return getrlimit(RLIMIT_CPU, &own) < 0 ? 3 : 0;
}

/* The numbers on x86-64 and arm64.  Older headers lack them. */
enum recent_call { FCHMODAT2 = 452, SETXATTRAT = 463, GETXATTRAT = 464, REMOVEXATTRAT = 466 };

/* Without a filter, the kernel rejects these arguments with another error, or lacks the call. */
static bool is_refused(enum recent_call call)
{
	return syscall(call, -1, "", 0, "", nullptr, 0) < 0 && errno == EPERM;
}

static int recent_calls(void)
{
	if (is_refused(SETXATTRAT) || confine_calls())
		return SKIPPED;
	if (!is_refused(SETXATTRAT))
		return 1;
	if (is_refused(GETXATTRAT) || is_refused(REMOVEXATTRAT) || is_refused(FCHMODAT2))
		return 2;
	if (!(confine_to_descriptors() & CONFINE_CALLS))
		return 3;
	return is_refused(GETXATTRAT) && is_refused(REMOVEXATTRAT) && is_refused(FCHMODAT2) ? 0 : 4;
}

static void test_calls(void **state)
{
	(void)state;
	apart(calls);
	apart(unix_sockets);
	apart(descriptors);
	apart(udp);
	apart(signals);
	apart(recent_calls);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_files),
					   cmocka_unit_test(test_files_on_ecryptfs),
					   cmocka_unit_test(test_calls)};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
