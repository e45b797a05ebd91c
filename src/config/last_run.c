// SPDX-License-Identifier: MIT
/* last_run.c - see last_run.h; the file has one JSON object */
#include "config/last_run.h"
#include "base/cleanup.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <sys/stat.h>

#define NAME "last-run"
#define NEW_NAME NAME ".new"

static enum err describe_inode(int fd, struct last_run_inode *ret)
{
	struct statx st;

	if (statx(fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &st) < 0)
		return fdio_errno(errno);
	*ret = (struct last_run_inode){.number = st.stx_ino};
	if (st.stx_mask & STATX_BTIME)
		ret->birth_usec =
			(uint64_t)st.stx_btime.tv_sec * 1'000'000 + st.stx_btime.tv_nsec / 1000;
	return ERR_OK;
}

/* JSON has only signed integers, so the upper half of the range is stored as negative ones. */
static uint64_t get_bits(const json_t *object, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(object, key));
}

enum err last_run_load(const struct paths *p, struct last_run *ret)
{
	auto_fd dir = open(p->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd fd = dir < 0 ? -1 : openat(dir, NAME, O_RDONLY | O_CLOEXEC);
	struct last_run_inode found = {};
	char text[512];
	size_t len = 0;
	enum err e = fd < 0 ? fdio_errno(errno) : describe_inode(fd, &found);

	*ret = (struct last_run){};
	if (!e)
		e = fdio_read_some(fd, text, sizeof(text), 0, &len);
	if (e)
		return e;
	json_auto_t *file = json_loadb(text, len, 0, nullptr);

	if (!json_is_integer(json_object_get(file, "inode")))
		return ERR_NOENT;
	*ret = (struct last_run){.written = {get_bits(file, "inode"), get_bits(file, "birth_usec")},
				 .found = found,
				 .running_boot = get_bits(file, "running_boot"),
				 .restored_ms = (int64_t)field_number(file, "restored_ms"),
				 .crashed_ms = (int64_t)field_number(file, "crashed_ms")};
	return ERR_OK;
}

static enum err write_new(int fd, const struct last_run *run)
{
	struct last_run_inode inode = {};
	enum err e = describe_inode(fd, &inode);

	if (e)
		return e;
	json_auto_t *file =
		json_pack("{s:I, s:I, s:I, s:I, s:I}", "inode", (json_int_t)inode.number,
			  "birth_usec", (json_int_t)inode.birth_usec, "running_boot",
			  (json_int_t)run->running_boot, "restored_ms",
			  (json_int_t)run->restored_ms, "crashed_ms", (json_int_t)run->crashed_ms);
	auto_free char *text = json_dumps(file, JSON_COMPACT);

	e = text ? fdio_write(fd, &(struct iovec){text, strlen(text)}, 1, 0) : fail(ERR_NOMEM);
	return e || fsync(fd) == 0 ? e : fdio_errno(errno);
}

enum err last_run_save(const struct paths *p, const struct last_run *run)
{
	auto_fd dir = open(p->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return fdio_errno(errno);
	(void)unlinkat(dir, NEW_NAME, 0); /* The inode must be a new one. */
	auto_fd fd = openat(dir, NEW_NAME, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	const enum err e = fd < 0 ? fdio_errno(errno) : write_new(fd, run);

	if (e) {
		(void)unlinkat(dir, NEW_NAME, 0);
		return e;
	}
	if (renameat(dir, NEW_NAME, dir, NAME) < 0 || dirsync_fd(dir) < 0)
		return fdio_errno(errno);
	return ERR_OK;
}

int64_t last_run_restored_ms(void)
{
	struct last_run run;
	struct paths paths;
	char why[256];

	if (paths_find(&paths, why, sizeof(why)) || last_run_load(&paths, &run))
		return 0;
	return run.restored_ms;
}

static bool is_same_inode(struct last_run_inode a, struct last_run_inode b)
{
	/* A freed number is soon used again, and some file systems change theirs at each mount. */
	if (a.birth_usec && b.birth_usec)
		return a.birth_usec == b.birth_usec;
	return a.number == b.number;
}

enum last_run_end last_run_judge(const struct last_run *run, uint64_t boot)
{
	if (!is_same_inode(run->written, run->found))
		return LAST_RUN_RESTORED;
	if (!run->running_boot)
		return LAST_RUN_STOPPED;
	return run->running_boot == boot ? LAST_RUN_CRASHED : LAST_RUN_CUT_OFF;
}
