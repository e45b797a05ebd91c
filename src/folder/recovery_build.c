// SPDX-License-Identifier: MIT
/*
 * recovery_build.c - fill a new store from a spool file: see recovery_build.h
 *
 * The whole roster comes first, as for a device that joins, so the keys are there for all bundles.
 * One pass over the bundles is normally enough.  After many forks, the replica postpones its next
 * rebuild and bundles have to wait.  Each further pass therefore opens the store again.
 */
#include "folder/recovery_build.h"
#include "codec/bucket_format.h"
#include "folder/import.h"
#include "os/fdio.h"

typedef enum err importer(struct host *h, struct bytes entries, uint64_t *missing);

static enum err read_block(int fd, uint64_t at, struct wr *ret)
{
	uint8_t head[sizeof(uint32_t)];
	const enum err e = fdio_read(fd, head, sizeof(head), at);

	if (e)
		return e;
	const uint32_t len = bytes_get_u32(head);

	if (len == 0 || len > BUCKET_FORMAT_LOG_MAX)
		return fail(ERR_MALFORMED);
	wr_reset(ret);
	uint8_t *to = wr_span(ret, len);

	return to ? fdio_read(fd, to, len, at + sizeof(head)) : fail(ERR_NOMEM);
}

static enum err import_spool(struct host *h, int fd, importer *import, uint64_t *missing)
{
	struct wr block = {0};
	uint64_t size = 0;
	enum err e = fdio_size(fd, &size);

	for (uint64_t at = 0; !e && at < size; at += sizeof(uint32_t) + block.len) {
		e = read_block(fd, at, &block);
		if (!e)
			e = import(h, wr_view(&block), missing);
	}
	wr_fini(&block);
	return e == ERR_DAMAGED ? ERR_MALFORMED : e;
}

static bool is_admin(struct host *h, const struct device_id *device)
{
	host_lock(h);
	const bool is =
		node_is_member(host_node(h)) && node_role(host_node(h), device) == ROLE_ADMIN;

	host_unlock(h);
	return is;
}

/* A keeper collects no version early, so the device becomes one before it has any blocks. */
static enum err become_keeper(struct host *h)
{
	struct event ev = {.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}};
	const enum err e = host_step(h, &ev);

	return e ? e : host_fsync(h);
}

/* Returns ERR_AGAIN if another pass may import more. */
static enum err run_pass(struct host *h, const struct device_id *device, int fd, uint64_t *missing)
{
	const uint64_t before = import_progress(h);
	enum err e = import_spool(h, fd, import_roster, missing);

	if (e)
		return e;
	if (is_admin(h, device))
		e = import_spool(h, fd, import_bundles, missing);
	if (e)
		return e;
	if (*missing && import_progress(h) > before)
		return ERR_AGAIN;
	return is_admin(h, device) ? become_keeper(h) : fail(ERR_REFUSED);
}

enum err recovery_build_store(const struct host_config *c, int spool_fd, uint64_t *ret_missing)
{
	for (;;) {
		struct host *h;
		enum err e = host_open(c, &h);

		if (e)
			return e;
		*ret_missing = 0;
		e = run_pass(h, &c->device->pub, spool_fd, ret_missing);
		host_close(h);
		if (e != ERR_AGAIN)
			return e;
	}
}
