// SPDX-License-Identifier: MIT
/*
 * delay.c - make a daemon's disk, network and threads slow, repeatably (tests/lib/delays.py)
 *
 * This library is preloaded, and affects only peerfsd.  It adds nothing but pauses, so whatever
 * fails with it can fail on a busy computer.
 *
 * DELAY_FLUSH_MS    each fsync() and fdatasync() takes this much longer
 * DELAY_WRITE_MBS   each pwrite() and pwritev() takes as long as at this many MB/s
 * DELAY_CLOSE_MS    the daemon learns this late of each last close of a written file
 * DELAY_NETWORK_MS  the daemon learns this late of each burst of data from the network
 * DELAY_WORKERS_MS  threads that serve no file system requests pause this long after each unlock
 * DELAY_SEED        chooses places at which threads pause.  A place is a thread's name
 *                   together with the code that unlocks, or that starts a thread.  The same seed
 *                   and program give the same places, so a failure usually comes again.
 * DELAY_WHILE       pause only while this file exists
 */
#define FUSE_USE_VERSION 314
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define PLACES_PERCENT 10 /* that a seed chooses */
#define VISITS_PERCENT 20 /* to such a place, that pause */
#define PAUSE_MAX_USEC 20000u /* it is halved up to seven times */
#define PROGRAM_BYTES_MAX (256u << 20)
#define BULK_BYTES 4096 /* such a read continues a burst, so that downloads stay fast */

/* Declare "real", the function of that name which this library hides. */
#define FIND_REAL(name)                                                                            \
	static void *_Atomic address;                                                              \
	if (!address)                                                                              \
		address = dlsym(RTLD_NEXT, name);                                                  \
	void *const real = address
#define REAL(function) ((typeof(&(function)))real)

static uint64_t flush_ms, write_mbs, close_ms, network_ms, workers_ms, seed;
static const char *flag;
static thread_local uint64_t name_hash, dice;
static thread_local bool serves_requests, is_in_burst;

static uint64_t setting(const char *name)
{
	const char *text = getenv(name);

	return text ? strtoull(text, NULL, 10) : 0;
}

__attribute__((constructor)) static void read_settings(void)
{
	if (strcmp(program_invocation_short_name, "peerfsd") != 0)
		return;
	flag = getenv("DELAY_WHILE");
	flush_ms = setting("DELAY_FLUSH_MS");
	write_mbs = setting("DELAY_WRITE_MBS");
	close_ms = setting("DELAY_CLOSE_MS");
	network_ms = setting("DELAY_NETWORK_MS");
	workers_ms = setting("DELAY_WORKERS_MS");
	seed = setting("DELAY_SEED");
}

/* Direct system calls are no cancellation points, and other preloaded libraries do not see them. */
static void pause_for(uint64_t usec)
{
	struct timespec left = {(time_t)(usec / 1000000), (long)(usec % 1000000 * 1000)};
	const int saved = errno;

	if (usec && (!flag || syscall(SYS_faccessat, AT_FDCWD, flag, F_OK) == 0))
		while (syscall(SYS_nanosleep, &left, &left) < 0 && errno == EINTR)
			continue;
	errno = saved;
}

/* ---- threads ---- */

static uint64_t mix(uint64_t x)
{
	for (int round = 0; round < 3; round++)
		x = (x ^ x >> 29) * UINT64_C(6364136223846793005) + 1;
	return x ^ x >> 32;
}

static void learn_name(void)
{
	uint64_t name[2] = {0};

	(void)syscall(SYS_prctl, PR_GET_NAME, name);
	name_hash = mix(mix(name[0]) + name[1]) | 1;
	dice = (uint64_t)syscall(SYS_gettid);
}

/* Pause if the seed has chosen this place.  All code outside the program is one place. */
static void visit(const void *code)
{
	if (!seed)
		return;
	if (!name_hash)
		learn_name();
	const uintptr_t offset = (uintptr_t)code - getauxval(AT_PHDR);
	const uint64_t place = name_hash + (offset < PROGRAM_BYTES_MAX ? offset : 0);

	if (mix(mix(seed) + place) % 100 >= PLACES_PERCENT)
		return;
	dice = mix(dice + place);
	if (dice % 100 < VISITS_PERCENT)
		pause_for(PAUSE_MAX_USEC >> (dice >> 32) % 8);
}

int pthread_mutex_unlock(pthread_mutex_t *mutex)
{
	FIND_REAL(__func__);
	const int result = REAL(pthread_mutex_unlock)(mutex);

	visit(__builtin_return_address(0));
	if (!serves_requests)
		pause_for(workers_ms * 1000);
	return result;
}

int pthread_rwlock_unlock(pthread_rwlock_t *rwlock)
{
	FIND_REAL(__func__);
	const int result = REAL(pthread_rwlock_unlock)(rwlock);

	visit(__builtin_return_address(0));
	return result;
}

int pthread_create(pthread_t *newthread, const pthread_attr_t *attr, void *(*start_routine)(void *),
		   void *arg)
{
	FIND_REAL(__func__);
	const int result = REAL(pthread_create)(newthread, attr, start_routine, arg);

	visit(__builtin_return_address(0));
	return result;
}

void fuse_session_process_buf(struct fuse_session *se, const struct fuse_buf *buf)
{
	FIND_REAL(__func__);
	const struct fuse_in_header *header = buf->mem;
	const struct fuse_release_in *release = (const void *)(header + 1);

	serves_requests = true;
	if (header->opcode == FUSE_RELEASE && (release->flags & O_ACCMODE) != O_RDONLY)
		pause_for(close_ms * 1000);
	REAL(fuse_session_process_buf)(se, buf);
}

/* ---- the network ---- */

static bool is_network_socket(int fd)
{
	const int saved = errno;
	int domain = AF_UNSPEC;
	socklen_t len = sizeof(domain);

	(void)syscall(SYS_getsockopt, fd, SOL_SOCKET, SO_DOMAIN, &domain, &len);
	errno = saved;
	return domain == AF_INET || domain == AF_INET6;
}

ssize_t read(int fd, void *buf, size_t nbytes)
{
	FIND_REAL(__func__);

	if (!network_ms || serves_requests || !is_network_socket(fd))
		return REAL(read)(fd, buf, nbytes);
	if (!is_in_burst)
		pause_for(network_ms * 1000);
	const ssize_t count = REAL(read)(fd, buf, nbytes);

	is_in_burst = count >= BULK_BYTES;
	return count;
}

/* ---- the disk ---- */

int fsync(int fd)
{
	FIND_REAL(__func__);

	pause_for(flush_ms * 1000);
	return REAL(fsync)(fd);
}

int fdatasync(int fildes)
{
	FIND_REAL(__func__);

	pause_for(flush_ms * 1000);
	return REAL(fdatasync)(fildes);
}

static ssize_t after_writing(ssize_t bytes)
{
	if (bytes > 0 && write_mbs)
		pause_for((uint64_t)bytes / write_mbs);
	return bytes;
}

ssize_t pwrite64(int fd, const void *buf, size_t n, off64_t offset)
{
	FIND_REAL(__func__);

	return after_writing(REAL(pwrite64)(fd, buf, n, offset));
}

ssize_t pwritev64(int fd, const struct iovec *iovec, int count, off64_t offset)
{
	FIND_REAL(__func__);

	return after_writing(REAL(pwritev64)(fd, iovec, count, offset));
}
