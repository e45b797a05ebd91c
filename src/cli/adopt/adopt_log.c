// SPDX-License-Identifier: MIT
/*
 * adopt_log.c - what an adoption has put into the folder so far
 *
 * The file is a sequence of frames: length u32, XXH3 of the body u64, body.  It ends before the
 * first frame that is incomplete or invalid.  The first byte of a body is its kind:
 *
 *	FRAME_RUN	hash of the folder ID u64, zero u64
 *	FRAME_ITEM	key, the fields of struct adopt_item, a text and its NUL
 *	FRAME_COMMIT	nothing more
 */
#include "cli/adopt/adopt_log.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/rd.h"
#include "base/wr.h"
#include "os/fdio.h"
#include <sys/mman.h>

#define FRAME_HEADER 12

enum frame_kind { FRAME_RUN = 1, FRAME_ITEM, FRAME_COMMIT };

struct adopt_log {
	int fd;
	uint64_t end; /* of the valid frames */
	uint64_t folder; /* of the latest run */
	struct map *items; /* key -> the rest of its latest frame */
	struct wr uncommitted; /* keys */
	struct wr frame;
};

static void encode_time(struct wr *w, struct timespec t)
{
	wr_u64(w, (uint64_t)t.tv_sec);
	wr_u32(w, (uint32_t)t.tv_nsec);
}

static struct timespec decode_time(struct rd *r)
{
	struct timespec t = {.tv_sec = (time_t)rd_u64(r)};

	t.tv_nsec = (long)rd_u32(r);
	return t;
}

static void encode_item(struct wr *w, const struct adopt_item *item, const char *text)
{
	wr_u8(w, item->stage);
	wr_u8(w, item->variant);
	wr_u8(w, item->created);
	wr_u32(w, item->mode);
	wr_u64(w, item->inode);
	wr_u64(w, item->size);
	wr_u64(w, item->checksum);
	encode_time(w, item->atime);
	encode_time(w, item->mtime);
	encode_time(w, item->ctime);
	wr_u64(w, item->copy_inode);
	wr_u64(w, (uint64_t)item->created_ms);
	wr_raw(w, text, strlen(text) + 1);
}

static bool decode_item(struct bytes value, struct adopt_item *item, const char **text)
{
	struct rd r = rd_of(value);

	item->stage = rd_u8(&r);
	item->variant = rd_u8(&r);
	item->created = rd_u8(&r);
	item->mode = rd_u32(&r);
	item->inode = rd_u64(&r);
	item->size = rd_u64(&r);
	item->checksum = rd_u64(&r);
	item->atime = decode_time(&r);
	item->mtime = decode_time(&r);
	item->ctime = decode_time(&r);
	item->copy_inode = rd_u64(&r);
	item->created_ms = (int64_t)rd_u64(&r);
	*text = (const char *)r.at;
	return !r.bad && item->stage <= ADOPT_FINISHED && rd_left(&r) && r.end[-1] == 0;
}

static int doubt_uncommitted(struct adopt_log *log)
{
	struct rd keys = rd_of(wr_view(&log->uncommitted));
	struct wr doubted = {0};
	int error = 0;

	while (!error && rd_left(&keys)) {
		const struct bytes key = rd_bytes(&keys, sizeof(struct adopt_key));
		struct bytes value;

		if (!map_get(log->items, key, &value) || value.at[0] <= ADOPT_INTENDED)
			continue;
		wr_reset(&doubted);
		wr_u8(&doubted, ADOPT_INTENDED);
		wr_raw(&doubted, value.at + 1, value.len - 1);
		if (doubted.bad || map_put(log->items, key, wr_view(&doubted)))
			error = ENOMEM;
	}
	wr_fini(&doubted);
	wr_reset(&log->uncommitted);
	return error;
}

static int apply_run(struct adopt_log *log, struct rd *r)
{
	const uint64_t folder = rd_u64(r);

	(void)rd_u64(r); /* STORED(0.11.0): a hash of the boot ID */
	if (!rd_done(r))
		return EBADMSG;
	if (folder != log->folder) {
		map_free(log->items);
		log->items = map_new();
		if (!log->items)
			return ENOMEM;
	}
	log->folder = folder;
	return doubt_uncommitted(log);
}

static int apply_item(struct adopt_log *log, struct rd *r)
{
	const struct bytes key = rd_bytes(r, sizeof(struct adopt_key));
	const struct bytes value = rd_bytes(r, rd_left(r));
	struct adopt_item item;
	const char *text;

	if (r->bad || !decode_item(value, &item, &text))
		return EBADMSG;
	wr_bytes(&log->uncommitted, key);
	return log->uncommitted.bad || map_put(log->items, key, value) ? ENOMEM : 0;
}

/* Returns EBADMSG, and changes nothing, if the body is invalid. */
static int apply(struct adopt_log *log, struct bytes body)
{
	struct rd r = rd_of(body);

	switch (rd_u8(&r)) {
	case FRAME_RUN:
		return apply_run(log, &r);
	case FRAME_ITEM:
		return apply_item(log, &r);
	case FRAME_COMMIT:
		wr_reset(&log->uncommitted);
		return 0;
	default:
		return EBADMSG;
	}
}

static int replay_frames(struct adopt_log *log, struct bytes file)
{
	struct rd r = rd_of(file);

	for (;;) {
		const uint32_t len = rd_u32(&r);
		const uint64_t checksum = rd_u64(&r);
		const struct bytes body = rd_bytes(&r, len);

		if (r.bad || hash_xxh(body, 0) != checksum)
			return 0;
		const int error = apply(log, body);

		if (error)
			return error == EBADMSG ? 0 : error;
		log->end += FRAME_HEADER + len;
	}
}

static int replay(struct adopt_log *log)
{
	struct stat st;

	if (fstat(log->fd, &st) < 0)
		return errno;
	if (st.st_size == 0)
		return 0;
	void *file = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, log->fd, 0);

	if (file == MAP_FAILED)
		return errno;
	const int error = replay_frames(log, (struct bytes){file, (size_t)st.st_size});

	(void)munmap(file, (size_t)st.st_size);
	if (error)
		return error;
	return ftruncate(log->fd, (off_t)log->end) < 0 ? errno : 0;
}

static struct wr *start_frame(struct adopt_log *log, enum frame_kind kind)
{
	wr_reset(&log->frame);
	(void)wr_span(&log->frame, FRAME_HEADER);
	wr_u8(&log->frame, (uint8_t)kind);
	return &log->frame;
}

static int append_frame(struct adopt_log *log)
{
	struct wr *w = &log->frame;

	if (w->bad)
		return ENOMEM;
	const struct bytes body = {w->at + FRAME_HEADER, w->len - FRAME_HEADER};

	bytes_put_u32(w->at, (uint32_t)body.len);
	bytes_put_u64(w->at + 4, hash_xxh(body, 0));
	const enum err e =
		log->fd < 0 ? ERR_OK
			    : fdio_write(log->fd, &(struct iovec){w->at, w->len}, 1, log->end);

	if (e)
		return err_errno(e);
	log->end += w->len;
	return apply(log, body);
}

static int start_run(struct adopt_log *log, const char *folder_id, bool writes)
{
	const int error = log->fd < 0 ? 0 : replay(log);

	if (error)
		return error;
	if (!writes)
		log->fd = -1;
	struct wr *w = start_frame(log, FRAME_RUN);

	wr_u64(w, hash_xxh(bytes_text(folder_id), 0));
	wr_u64(w, 0);
	return append_frame(log);
}

static int open_log(int fd, const char *folder_id, bool writes, struct adopt_log **ret)
{
	struct adopt_log *log = calloc(1, sizeof(*log));

	if (!log)
		return ENOMEM;
	log->fd = fd;
	log->items = map_new();
	const int error = log->items ? start_run(log, folder_id, writes) : ENOMEM;

	if (error) {
		adopt_log_close(log);
		return error;
	}
	*ret = log;
	return 0;
}

int adopt_log_open(int fd, const char *folder_id, struct adopt_log **ret)
{
	return open_log(fd, folder_id, true, ret);
}

int adopt_log_load(int fd, const char *folder_id, struct adopt_log **ret)
{
	return open_log(fd, folder_id, false, ret);
}

void adopt_log_close(struct adopt_log *log)
{
	if (!log)
		return;
	map_free(log->items);
	wr_fini(&log->uncommitted);
	wr_fini(&log->frame);
	free(log);
}

bool adopt_log_is_empty(const struct adopt_log *log)
{
	return map_count(log->items) == 0;
}

static struct adopt_key key_of(struct bytes name)
{
	struct adopt_key key;
	struct hash hash;

	hash_blake(name, &hash);
	memcpy(key.bytes, hash.b, sizeof(key.bytes));
	return key;
}

struct adopt_key adopt_log_path_key(const char *path)
{
	return key_of(bytes_text(path));
}

struct adopt_key adopt_log_link_key(uint64_t volume, const struct stat *st)
{
	/* The zero keeps these apart from paths.  Size and time guard against a reused inode. */
	const uint64_t fields[] = {0,
				   volume,
				   st->st_ino,
				   (uint64_t)st->st_size,
				   (uint64_t)st->st_mtim.tv_sec,
				   (uint64_t)st->st_mtim.tv_nsec};

	return key_of(BYTES_OF(fields));
}

struct adopt_item adopt_log_describe(const struct stat *st)
{
	return (struct adopt_item){.mode = st->st_mode,
				   .inode = st->st_ino,
				   .size = (uint64_t)st->st_size,
				   .atime = st->st_atim,
				   .mtime = st->st_mtim,
				   .ctime = st->st_ctim};
}

struct adopt_item adopt_log_get(const struct adopt_log *log, struct adopt_key key,
				const char **text)
{
	struct adopt_item item = {.stage = ADOPT_UNSEEN};
	const char *found = "";
	struct bytes value;

	if (map_get(log->items, BYTES_OF(key.bytes), &value))
		(void)decode_item(value, &item, &found);
	if (text)
		*text = found;
	return item;
}

int adopt_log_put(struct adopt_log *log, struct adopt_key key, const struct adopt_item *item,
		  const char *text)
{
	struct wr *w = start_frame(log, FRAME_ITEM);

	wr_bytes(w, BYTES_OF(key.bytes));
	encode_item(w, item, text);
	return append_frame(log);
}

int adopt_log_sync(struct adopt_log *log)
{
	return log->fd >= 0 && fdatasync(log->fd) < 0 ? errno : 0;
}

int adopt_log_commit(struct adopt_log *log)
{
	(void)start_frame(log, FRAME_COMMIT);
	const int error = append_frame(log);

	return error ? error : adopt_log_sync(log);
}
