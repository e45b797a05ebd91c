// SPDX-License-Identifier: MIT
/*
 * handover.c - see handover.h
 *
 * Layout: "PEERFSHO", format u32, descriptor of the lock u32; then for each folder: length of the
 * rest u64, descriptor u32 (all ones: none), connection u32, then name, directory, files and mount,
 * each with its length as u64 before it.
 */
#include "daemon/handover.h"
#include "base/rd.h"
#include "base/wr.h"
#include "os/fdio.h"
#include "os/report.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>

#define MAGIC "PEERFSHO"
#define MAGIC_LEN 8
#define HEAD (MAGIC_LEN + 8)

struct handover {
	uint8_t *map;
	size_t len;
	int lock_fd;
	struct handover_folder *folders; /* name.at NULL: taken */
	size_t count;
};

bool handover_takes(unsigned long format)
{
	return format == HANDOVER_FORMAT;
}

/* Through exec(), or not. */
static bool pass(int fd, bool on)
{
	return fcntl(fd, F_SETFD, on ? 0 : FD_CLOEXEC) == 0;
}

int handover_new(int lock_fd)
{
	int fd = memfd_create("peerfs-handover", MFD_CLOEXEC);
	struct wr w = {0};

	wr_raw(&w, MAGIC, MAGIC_LEN);
	wr_u32(&w, HANDOVER_FORMAT);
	wr_u32(&w, (uint32_t)lock_fd);
	const struct iovec head = {w.at, w.len};
	bool ok = fd >= 0 && !w.bad && pass(fd, true) && pass(lock_fd, true) &&
		  !fdio_write(fd, &head, 1, 0);
	wr_fini(&w);
	if (ok)
		return fd;
	report(REPORT_ERROR, "nothing can be handed over: %s", strerror(errno));
	if (fd >= 0)
		(void)close(fd);
	return -1;
}

enum err handover_put(int fd, const struct handover_folder *f)
{
	const struct bytes parts[] = {f->name, f->dir, f->files, f->mount};
	uint64_t begin = 0, at, len = 8;
	struct wr w = {0};

	for (size_t k = 0; k < ARRAY_LEN(parts); k++)
		len += 8 + parts[k].len;
	wr_u64(&w, len);
	wr_u32(&w, (uint32_t)f->fd);
	wr_u32(&w, f->connection);
	enum err e = fdio_size(fd, &begin);
	at = begin;
	for (size_t k = 0; k < ARRAY_LEN(parts) && !e; k++) {
		wr_u64(&w, parts[k].len);
		struct iovec both[] = {{w.at, w.len},
				       {(void *)(uintptr_t)parts[k].at, parts[k].len}};
		e = w.bad ? fail(ERR_NOMEM) : fdio_write(fd, both, parts[k].len ? 2 : 1, at);
		at += w.len + parts[k].len;
		wr_reset(&w);
	}
	wr_fini(&w);
	if (!e && f->fd >= 0 && !pass(f->fd, true))
		e = fail(ERR_IO);
	if (e && ftruncate(fd, (off_t)begin) < 0) /* half a folder would take the others along */
		report(REPORT_ERROR, "what is handed over is damaged: %s", strerror(errno));
	return e;
}

static struct bytes part(struct rd *r)
{
	const uint64_t len = rd_u64(r);

	return rd_bytes(r, len);
}

static enum err read_folder(struct handover *h, struct rd *all)
{
	struct rd r = rd_of(part(all));
	struct handover_folder f = {.fd = (int)rd_u32(&r)};

	f.connection = rd_u32(&r);
	f.name = part(&r);
	f.dir = part(&r);
	f.files = part(&r);
	f.mount = part(&r);
	if (all->bad || !rd_done(&r))
		return fail(ERR_DAMAGED);
	struct handover_folder *more = realloc(h->folders, (h->count + 1) * sizeof(*more));
	if (!more)
		return fail(ERR_NOMEM);
	h->folders = more;
	h->folders[h->count++] = f;
	return f.fd < 0 || pass(f.fd, false) ? ERR_OK : fail(ERR_DAMAGED);
}

static enum err read_all(struct handover *h)
{
	struct rd r = rd_of((struct bytes){h->map, h->len});
	const uint8_t *magic = rd_span(&r, MAGIC_LEN);
	const uint32_t format = rd_u32(&r);
	enum err e = ERR_OK;

	h->lock_fd = (int)rd_u32(&r);
	if (r.bad || memcmp(magic, MAGIC, MAGIC_LEN) != 0 || !pass(h->lock_fd, false))
		return fail(ERR_DAMAGED);
	if (!handover_takes(format))
		return fail(ERR_VERSION);
	while (!e && rd_left(&r))
		e = read_folder(h, &r);
	return e;
}

enum err handover_open(int take_fd, struct handover **ret)
{
	struct handover *h = calloc(1, sizeof(*h));
	uint64_t size = 0;

	enum err e = h ? fdio_size(take_fd, &size) : fail(ERR_NOMEM);
	if (!e && size < HEAD)
		e = fail(ERR_DAMAGED);
	if (!e) {
		void *map = mmap(NULL, size, PROT_READ, MAP_PRIVATE, take_fd, 0);
		h->map = map == MAP_FAILED ? NULL : map;
		h->len = size;
		e = h->map ? read_all(h) : fail(ERR_NOMEM);
	}
	(void)close(take_fd);
	if (e)
		handover_free(h);
	else
		*ret = h;
	return e;
}

int handover_lock(const struct handover *h)
{
	return h->lock_fd;
}

bool handover_take(struct handover *h, const char *name, struct handover_folder *ret)
{
	for (size_t k = 0; h && k < h->count; k++) {
		struct handover_folder *f = &h->folders[k];
		if (!f->name.at || !bytes_equal(f->name, bytes_text(name)))
			continue;
		*ret = *f;
		f->name.at = NULL;
		return true;
	}
	return false;
}

void handover_free(struct handover *h)
{
	if (!h)
		return;
	for (size_t k = 0; k < h->count; k++)
		if (h->folders[k].name.at && h->folders[k].fd >= 0)
			(void)close(h->folders[k].fd);
	free(h->folders);
	if (h->map)
		(void)munmap(h->map, h->len);
	free(h);
}
