// SPDX-License-Identifier: MIT
/*
 * spindle.c - a disk image that counts the time which a real disk would take
 *
 * usage: spindle MOUNTFILE IMAGE COUNTERS MB_PER_SECOND SEEK_USEC FLUSH_USEC
 *
 * A short skip forward costs only its bytes, and a read up to 2 MiB before the head comes from the
 * drive's cache.  Requests are not reordered.  bench/lib/harddisk.py puts a loop device on
 * MOUNTFILE, and maps COUNTERS.
 */
#define FUSE_USE_VERSION 35
#include <errno.h>
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define CACHE_BYTES (2 << 20)
#define SLEEP_MIN_USEC 2000

static volatile struct {
	int64_t sleeps; /* set by the benchmark: also take the time */
	int64_t busy_usec, seeks;
} *counters;
static int image;
static int64_t head, unslept_usec;
static int64_t bytes_per_usec, seek_usec, flush_usec;

static int64_t now_usec(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void spend(int64_t usec)
{
	counters->busy_usec += usec;
	unslept_usec += counters->sleeps ? usec : 0;
}

/* Take the time that a request has spent.  Accessing the image, and waking late, are part of it. */
static void finish(int64_t started_usec)
{
	const int64_t due_usec = started_usec + unslept_usec, left_usec = due_usec - now_usec();

	if (left_usec >= SLEEP_MIN_USEC)
		(void)usleep((useconds_t)left_usec);
	unslept_usec = due_usec - now_usec();
	if (unslept_usec < -SLEEP_MIN_USEC)
		unslept_usec = -SLEEP_MIN_USEC;
}

static void transfer(int64_t offset, size_t len, bool is_read)
{
	const int64_t gap = offset - head, end = offset + (int64_t)len;

	if (gap < (is_read ? -CACHE_BYTES : 0) || gap / bytes_per_usec > seek_usec) {
		counters->seeks++;
		spend(seek_usec);
		head = offset;
	}
	if (end > head) {
		spend((end - head) / bytes_per_usec);
		head = end;
	}
}

static void on_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *file)
{
	struct stat st;

	(void)ino, (void)file;
	(void)(fstat(image, &st) < 0 ? fuse_reply_err(req, errno) : fuse_reply_attr(req, &st, 1e6));
}

static void on_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *file)
{
	(void)ino;
	file->direct_io = 1;
	(void)fuse_reply_open(req, file);
}

static void on_read(fuse_req_t req, fuse_ino_t ino, size_t len, off_t offset,
		    struct fuse_file_info *file)
{
	static char data[4 << 20];
	const int64_t started_usec = now_usec();
	const ssize_t got = pread(image, data, len < sizeof(data) ? len : sizeof(data), offset);

	(void)ino, (void)file;
	transfer(offset, len, true);
	finish(started_usec);
	(void)(got < 0 ? fuse_reply_err(req, EIO) : fuse_reply_buf(req, data, (size_t)got));
}

static void on_write(fuse_req_t req, fuse_ino_t ino, const char *data, size_t len, off_t offset,
		     struct fuse_file_info *file)
{
	const int64_t started_usec = now_usec();
	const ssize_t done = pwrite(image, data, len, offset);

	(void)ino, (void)file;
	transfer(offset, len, false);
	finish(started_usec);
	(void)(done < 0 ? fuse_reply_err(req, EIO) : fuse_reply_write(req, (size_t)done));
}

static void on_fsync(fuse_req_t req, fuse_ino_t ino, int data_only, struct fuse_file_info *file)
{
	(void)ino, (void)data_only, (void)file;
	spend(flush_usec);
	finish(now_usec());
	(void)fuse_reply_err(req, 0);
}

int main(int argc, char **argv)
{
	static const struct fuse_lowlevel_ops ops = {.getattr = on_getattr,
						     .open = on_open,
						     .read = on_read,
						     .write = on_write,
						     .fsync = on_fsync};
	struct fuse_args args = FUSE_ARGS_INIT(1, argv);

	if (argc == 7) {
		bytes_per_usec = strtol(argv[4], NULL, 10);
		seek_usec = strtol(argv[5], NULL, 10);
		flush_usec = strtol(argv[6], NULL, 10);
	}
	if (bytes_per_usec <= 0) {
		(void)fprintf(stderr, "usage: spindle MOUNTFILE IMAGE COUNTERS MB_PER_SECOND "
				      "SEEK_USEC FLUSH_USEC\n");
		return EXIT_FAILURE;
	}
	image = open(argv[2], O_RDWR | O_CLOEXEC);
	counters = mmap(NULL, sizeof(*counters), PROT_READ | PROT_WRITE, MAP_SHARED,
			open(argv[3], O_RDWR | O_CLOEXEC), 0);
	if (image < 0 || counters == MAP_FAILED) {
		perror("spindle: cannot open the image or the counters");
		return EXIT_FAILURE;
	}
	struct fuse_session *session = fuse_session_new(&args, &ops, sizeof(ops), NULL);

	return !session || fuse_session_mount(session, argv[1]) || fuse_session_loop(session);
}
