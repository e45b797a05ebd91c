// SPDX-License-Identifier: MIT
/*
 * shim.c - a preloaded library that imitates other kernels, libraries and file systems
 *
 * Each imitation is switched on by an environment variable:
 *
 * SHIM_SHORT_INIT    the INIT request is that of Linux 5.15
 * SHIM_LONG_COPY     COPY_FILE_RANGE requests are not limited to 32 bits, as on older kernels
 * SHIM_RELEASE       uname() returns this release
 * SHIM_KEEP_NEGATIVE a dentry cannot be expired, as on Linux 6.19 to 7.1
 * SHIM_DROP_STATX    libfuse never answers STATX, as 3.18 built without HAVE_STATX
 * SHIM_NO_CUSTOM_IO  while this file exists, libfuse refuses custom I/O, as 3.18.3 does
 * SHIM_NO_SESSION    while this file exists, libfuse refuses to start a session
 * SHIM_SLOW_OPEN     a thread that serves an open is preempted whenever it releases a lock
 * SHIM_HOLD_NOTIFY   while this file exists, background invalidations of attributes wait
 * SHIM_HOLD_OPEN     while this file exists, the reply to an open with O_RDWR waits
 * SHIM_HOLD_READ     while this file exists, a background pread() of data with its path waits
 * SHIM_FS_TYPE       statfs() returns this hexadecimal type for paths that contain "/foreign"
 * SHIM_NO_FALLOCATE  fallocate() is not supported, as on exFAT
 * SHIM_ZFS           fallocate() allocates nothing, and fstat() does not count new blocks yet
 * SHIM_REFUSE_BUNDLE while this file exists, the disk has no space for the device's own bundles
 * SHIM_BAD_FILE      writes and fsync() fail with EIO for the file that this symbolic link names
 * SHIM_MOUNTS        this file replaces /proc/self/mountinfo
 * SHIM_SOCKETS       the daemon's listen() connects to these Unix sockets and logs the results
 * SHIM_CLOCK         the daemon's wall clock is ahead by the seconds in this symbolic link
 * SHIM_CLOCK_COMMAND so is that of the command
 * SHIM_HOLD_CLOCK    the daemon's timers almost stop at the nanoseconds in this symbolic link
 * SHIM_FEATURES      sessions announce only these hexadecimal features, and no release
 * SHIM_OTHER_ZSTD    zstd compresses differently, as another version does
 * SHIM_SLOW_REQUEST  a thread that has received this text loses a second between clock readings
 */
#define FUSE_USE_VERSION 314
#include <dlfcn.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#define OPCODE_STATX 52
#define FRAME_HEAD 12 /* see peerfs-store(5) */
#define OWN_BUNDLE 9
#define WIRE_PONG 11
#define FLAGS_OF_5_15 ((1u << 30) - 1)

static ssize_t shorten_init(struct fuse_in_header *header)
{
	struct fuse_init_in *in = (void *)(header + 1);

	in->minor = 34;
	in->flags &= FLAGS_OF_5_15;
	header->len = sizeof(*header) + offsetof(struct fuse_init_in, flags) + sizeof(in->flags);
	return header->len;
}

static void lengthen_copy(struct fuse_in_header *header)
{
	struct fuse_copy_file_range_in *in = (void *)(header + 1);

	if (in->len > INT32_MAX)
		in->len = INT64_MAX;
}

/* ThreadSanitizer must see this call and writev(), which order a reply before the next request. */
ssize_t read(int fd, void *buf, size_t size)
{
	static typeof(read) *_Atomic real;

	if (!real)
		real = dlsym(RTLD_NEXT, __func__);
	const ssize_t len = real(fd, buf, size);
	struct fuse_in_header *header = buf;

	if (size < FUSE_MIN_READ_BUFFER || len < (ssize_t)sizeof(*header) || header->len != len)
		return len;
	if (header->opcode == FUSE_INIT && getenv("SHIM_SHORT_INIT"))
		return shorten_init(header);
	if (header->opcode == FUSE_COPY_FILE_RANGE && getenv("SHIM_LONG_COPY"))
		lengthen_copy(header);
	return len;
}

static bool is_expiry(const struct iovec *parts, int count)
{
	if (count != 3 || parts[0].iov_len != sizeof(struct fuse_out_header))
		return false;
	const struct fuse_out_header *header = parts[0].iov_base;
	const uint32_t *words = parts[1].iov_base;

	return !header->unique && header->error == FUSE_NOTIFY_INVAL_ENTRY && words[3];
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
	static typeof(writev) *_Atomic real;

	if (!real)
		real = dlsym(RTLD_NEXT, __func__);
	if (getenv("SHIM_KEEP_NEGATIVE") && is_expiry(parts, count)) {
		errno = ENOENT;
		return -1;
	}
	return real(fd, parts, count);
}

static thread_local time_t lost_seconds;

ssize_t recvmsg(int fd, struct msghdr *message, int flags)
{
	const ssize_t len = syscall(SYS_recvmsg, fd, message, flags);
	const char *text = getenv("SHIM_SLOW_REQUEST");

	if (!text || len <= 0 || (size_t)len > message->msg_iov[0].iov_len)
		return len;
	lost_seconds =
		memmem(message->msg_iov[0].iov_base, (size_t)len, text, strlen(text)) != NULL;
	return len;
}

/* Past the limit, the clock still creeps on, so that a short timer cannot block the daemon. */
static void read_held_clock(const char *link, struct timespec *ret)
{
	constexpr int64_t second = 1000000000;
	constexpr int64_t slowdown = 256;
	static _Atomic int64_t latest;
	const int saved = errno;
	char text[32] = {0};

	(void)syscall(SYS_clock_gettime, CLOCK_MONOTONIC, ret);
	int64_t now = ret->tv_sec * second + ret->tv_nsec, before = latest;
	const int64_t limit =
		readlink(link, text, sizeof(text) - 1) > 0 ? strtoll(text, NULL, 10) : INT64_MAX;

	if (now > limit)
		now = limit + (now - limit) / slowdown;
	while (before < now && !atomic_compare_exchange_weak(&latest, &before, now))
		continue;
	now = before > now ? before : now;
	*ret = (struct timespec){.tv_sec = now / second, .tv_nsec = now % second};
	errno = saved;
}

int clock_gettime(clockid_t clock, struct timespec *ret)
{
	const char *hold = getenv("SHIM_HOLD_CLOCK");

	if (hold && (clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME) &&
	    strcmp(program_invocation_short_name, "peerfsd") == 0) {
		read_held_clock(hold, ret);
		return 0;
	}
	const int failed = (int)syscall(SYS_clock_gettime, clock, ret), saved = errno;
	const char *link = clock == CLOCK_REALTIME ? getenv("SHIM_CLOCK") : NULL;
	char seconds[32] = {0};

	if (!failed && link &&
	    (strcmp(program_invocation_short_name, "peerfs") != 0 ||
	     getenv("SHIM_CLOCK_COMMAND")) &&
	    readlink(link, seconds, sizeof(seconds) - 1) > 0)
		ret->tv_sec += strtol(seconds, NULL, 10);
	if (!failed && lost_seconds && clock == CLOCK_MONOTONIC)
		ret->tv_sec += lost_seconds++;
	errno = saved;
	return failed;
}

int uname(struct utsname *system)
{
	const int result = (int)syscall(SYS_uname, system);
	const char *release = getenv("SHIM_RELEASE");

	if (release)
		(void)snprintf(system->release, sizeof(system->release), "%s", release);
	return result;
}

static thread_local bool preempted, serves_requests;

int pthread_mutex_unlock(pthread_mutex_t *mutex)
{
	static int (*_Atomic real)(pthread_mutex_t *);

	if (!real)
		real = dlsym(RTLD_NEXT, __func__);
	const int result = real(mutex);
	if (preempted)
		usleep(1000); /* an injected delay */
	return result;
}

void fuse_session_process_buf(struct fuse_session *session, const struct fuse_buf *buf)
{
	void (*real)(struct fuse_session *, const struct fuse_buf *) = dlsym(RTLD_NEXT, __func__);
	const struct fuse_in_header *header = buf->mem;

	serves_requests = true;
	preempted = header->opcode == FUSE_OPEN && getenv("SHIM_SLOW_OPEN");
	if (header->opcode != OPCODE_STATX || !getenv("SHIM_DROP_STATX"))
		real(session, buf);
	preempted = false;
}

static bool is_flag_set(const char *variable)
{
	const char *flag = getenv(variable);

	return flag && access(flag, F_OK) == 0;
}

/* Each version of libfuse has its own name for this function.  Some ignore the last argument. */
#define CUSTOM_IO(name)                                                                            \
	int shim_##name(void *session, const void *io, size_t third, int last) __asm__(#name);     \
	int shim_##name(void *session, const void *io, size_t third, int last)                     \
	{                                                                                          \
		int (*real)(void *, const void *, size_t, int) = dlsym(RTLD_NEXT, #name);          \
                                                                                                   \
		if (is_flag_set("SHIM_NO_CUSTOM_IO"))                                              \
			return -ENOTSUP;                                                           \
		return real(session, io, third, last);                                             \
	}
CUSTOM_IO(fuse_session_custom_io)
CUSTOM_IO(fuse_session_custom_io_30)
CUSTOM_IO(fuse_session_custom_io_317)

int fuse_session_mount(struct fuse_session *session, const char *point)
{
	int (*real)(struct fuse_session *, const char *) = dlsym(RTLD_NEXT, __func__);

	return is_flag_set("SHIM_NO_SESSION") ? -1 : real(session, point);
}

static void wait_for_removal(const char *path)
{
	while (path && !access(path, F_OK))
		usleep(1000); /* between two looks */
}

int fuse_lowlevel_notify_inval_inode(struct fuse_session *se, fuse_ino_t ino, off_t off, off_t len)
{
	int (*real)(struct fuse_session *, fuse_ino_t, off_t, off_t) = dlsym(RTLD_NEXT, __func__);

	if (!serves_requests)
		wait_for_removal(getenv("SHIM_HOLD_NOTIFY"));
	return real(se, ino, off, len);
}

int fuse_reply_open(fuse_req_t req, const struct fuse_file_info *fi)
{
	int (*real)(fuse_req_t, const struct fuse_file_info *) = dlsym(RTLD_NEXT, __func__);

	if ((fi->flags & O_ACCMODE) == O_RDWR && getenv("SHIM_HOLD_OPEN")) {
		(void)fputs("shim: holding an open\n", stderr);
		wait_for_removal(getenv("SHIM_HOLD_OPEN"));
	}
	return real(req, fi);
}

ssize_t pread64(int fd, void *to, size_t len, off64_t offset)
{
	ssize_t (*real)(int, void *, size_t, off64_t) = dlsym(RTLD_NEXT, __func__);
	const char *path = serves_requests ? NULL : getenv("SHIM_HOLD_READ");
	const ssize_t result = real(fd, to, len, offset);

	if (path && result > 0 && memmem(to, (size_t)result, path, strlen(path))) {
		(void)fputs("shim: holding a read\n", stderr);
		wait_for_removal(path);
	}
	return result;
}

int fallocate64(int fd, int mode, off64_t offset, off64_t len)
{
	int (*real)(int, int, off64_t, off64_t) = dlsym(RTLD_NEXT, __func__);
	struct stat st;

	if (getenv("SHIM_ZFS") && !(mode & ~FALLOC_FL_KEEP_SIZE) && fstat(fd, &st) == 0)
		return !mode && offset + len > st.st_size ? ftruncate(fd, offset + len) : 0;
	if (!getenv("SHIM_NO_FALLOCATE"))
		return real(fd, mode, offset, len);
	errno = EOPNOTSUPP;
	return -1;
}

int fstat64(int fd, struct stat64 *ret)
{
	const int result = fstatat64(fd, "", ret, AT_EMPTY_PATH);

	if (result == 0 && getenv("SHIM_ZFS") && (fcntl(fd, F_GETFL) & O_ACCMODE) == O_WRONLY)
		ret->st_blocks = 1;
	return result;
}

static bool is_bad_file(int fd)
{
	const char *link = getenv("SHIM_BAD_FILE");
	struct stat bad, file;

	return link && stat(link, &bad) == 0 && fstat(fd, &file) == 0 &&
	       bad.st_dev == file.st_dev && bad.st_ino == file.st_ino;
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t offset)
{
	ssize_t (*real)(int, const struct iovec *, int, off64_t) = dlsym(RTLD_NEXT, __func__);
	const char *flag = getenv("SHIM_REFUSE_BUNDLE");

	if (is_bad_file(fd)) {
		errno = EIO;
		return -1;
	}
	if (!flag || count != 2 || parts[0].iov_len != FRAME_HEAD ||
	    *(const uint8_t *)parts[1].iov_base != OWN_BUNDLE || access(flag, F_OK) < 0)
		return real(fd, parts, count, offset);
	errno = ENOSPC;
	return -1;
}

int fsync(int fd)
{
	if (!is_bad_file(fd))
		return (int)syscall(SYS_fsync, fd);
	errno = EIO;
	return -1;
}

int listen(int fd, int backlog)
{
	const bool is_daemon = strcmp(program_invocation_short_name, "peerfsd") == 0;

	for (const char *at = getenv("SHIM_SOCKETS"); is_daemon && at && *at;
	     at += strspn(at, " ")) {
		struct sockaddr_un to = {.sun_family = AF_UNIX};
		const int len = (int)strcspn(at, " ");
		const int client = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

		(void)snprintf(to.sun_path, sizeof(to.sun_path), "%.*s", len, at);
		if (*at == '@')
			to.sun_path[0] = 0;
		const int failed = connect(client, (struct sockaddr *)&to,
					   (socklen_t)(sizeof(to.sun_family) + (size_t)len));

		(void)dprintf(STDERR_FILENO, "connect %.*s: %d\n", len, at, failed ? errno : 0);
		(void)close(client);
		at += len;
	}
	return (int)syscall(SYS_listen, fd, backlog);
}

FILE *fopen64(const char *path, const char *mode)
{
	FILE *(*real)(const char *, const char *) = dlsym(RTLD_NEXT, __func__);
	const char *other = getenv("SHIM_MOUNTS");

	return real(other && strcmp(path, "/proc/self/mountinfo") == 0 ? other : path, mode);
}

int statfs64(const char *path, struct statfs64 *ret)
{
	int (*real)(const char *, struct statfs64 *) = dlsym(RTLD_NEXT, __func__);
	const char *type = getenv("SHIM_FS_TYPE");
	const int result = real(path, ret);

	if (type && strstr(path, "/foreign"))
		ret->f_type = (__fsword_t)strtoul(type, NULL, 16);
	return result;
}

size_t ZSTD_compressCCtx(void *context, void *to, size_t space, const void *from, size_t len,
			 int level);
size_t ZSTD_compressCCtx(void *context, void *to, size_t space, const void *from, size_t len,
			 int level)
{
	typeof(ZSTD_compressCCtx) *real = dlsym(RTLD_NEXT, __func__);

	return real(context, to, space, from, len, getenv("SHIM_OTHER_ZSTD") ? -1 : level);
}

/* Make libsodium encrypt the sessions, so that the next function sees their messages. */
const char *gcry_check_version(const char *wanted);
const char *gcry_check_version(const char *wanted)
{
	typeof(gcry_check_version) *real = dlsym(RTLD_NEXT, __func__);

	return getenv("SHIM_FEATURES") ? NULL : real(wanted);
}

/* Return the number that a PONG has instead.  Peers ignore 0.  peerfs-wire(5) lists the tags. */
static uint64_t mask_features(uint64_t number, uint64_t mask)
{
	const uint64_t tag = number & ~(uint64_t)UINT32_MAX;

	switch (number >> 32) {
	case 0xfea70001:
		return mask ? tag | (uint32_t)(number & mask) : 0;
	case 0xfea70002:
		return mask ? tag | (number & mask >> 32) : 0;
	case 0xfea70003:
		return 0;
	default:
		return number;
	}
}

typedef int encrypt_fn(uint8_t *out, unsigned long long *out_len, const uint8_t *plain,
		       unsigned long long len, const uint8_t *ad, unsigned long long ad_len,
		       const uint8_t *unused, const uint8_t *nonce, const uint8_t *key);
encrypt_fn crypto_aead_chacha20poly1305_ietf_encrypt;

int crypto_aead_chacha20poly1305_ietf_encrypt(uint8_t *out, unsigned long long *out_len,
					      const uint8_t *plain, unsigned long long len,
					      const uint8_t *ad, unsigned long long ad_len,
					      const uint8_t *unused, const uint8_t *nonce,
					      const uint8_t *key)
{
	static encrypt_fn *_Atomic real;
	uint8_t pong[3 + sizeof(uint64_t)] = {0, 0, WIRE_PONG};
	const char *features = getenv("SHIM_FEATURES");
	uint64_t number;

	if (!real)
		real = dlsym(RTLD_NEXT, __func__);
	if (len != sizeof(pong) || memcmp(plain, pong, 3) != 0 || !features)
		return real(out, out_len, plain, len, ad, ad_len, unused, nonce, key);
	memcpy(&number, plain + 3, sizeof(number));
	number = htole64(mask_features(le64toh(number), strtoull(features, NULL, 16)));
	memcpy(pong + 3, &number, sizeof(number));
	return real(out, out_len, pong, len, ad, ad_len, unused, nonce, key);
}
