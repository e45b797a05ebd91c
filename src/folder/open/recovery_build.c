// SPDX-License-Identifier: MIT
/*
 * recovery_build.c - fill a new store from a spool file: see recovery_build.h
 *
 * The whole roster comes first, as for a device that joins, so the keys are there for all bundles.
 * Then comes the checkpoint at which the log begins, if it has one, with its history.
 * One pass over the bundles is normally enough.  After many forks, the replica postpones its next
 * rebuild and bundles have to wait.  Each further pass therefore opens the store again.
 */
#include "folder/open/recovery_build.h"
#include "codec/bucket_format.h"
#include "folder/bucket/import.h"
#include "os/fdio.h"

enum stage { ROSTER, FLOOR, PARTS, HISTORY, BUNDLES };

struct pass {
	struct host *host;
	int fd;
	struct import_floor floor;
	uint64_t missing;
	uint64_t floors; /* that are newer than the store's base */
};

static enum err import_block(struct pass *p, enum stage stage, struct bytes entries)
{
	switch (stage) {
	case ROSTER:
		return import_roster(p->host, entries, &p->missing);
	case FLOOR:
		return import_find_floor(p->host, entries, &p->floor, &p->floors);
	case PARTS:
		return import_parts(p->host, entries, &p->floor);
	case HISTORY:
		return import_history(p->host, entries, &p->missing);
	case BUNDLES:
	default:
		return import_bundles(p->host, entries, &p->missing);
	}
}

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

static enum err import_spool(struct pass *p, enum stage stage)
{
	struct wr block = {0};
	uint64_t size = 0;
	enum err e = fdio_size(p->fd, &size);

	for (uint64_t at = 0; !e && at < size; at += sizeof(uint32_t) + block.len) {
		e = read_block(p->fd, at, &block);
		if (!e)
			e = import_block(p, stage, wr_view(&block));
	}
	wr_fini(&block);
	return e == ERR_DAMAGED ? ERR_MALFORMED : e;
}

static enum err import_checkpoint(struct pass *p)
{
	enum err e = import_spool(p, FLOOR);

	if (!e && p->floor.number)
		e = import_spool(p, PARTS);
	if (e)
		return e;
	e = p->floor.number ? import_load(p->host, &p->floor, NULL) : ERR_NODATA;
	if (e == ERR_NODATA)
		p->missing += p->floors;
	else if (e)
		return e;
	return import_spool(p, HISTORY);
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
static enum err run_pass(struct pass *p, const struct device_id *device)
{
	const uint64_t before = import_progress(p->host);
	enum err e = import_spool(p, ROSTER);

	if (!e && is_admin(p->host, device))
		e = import_checkpoint(p);
	if (!e && is_admin(p->host, device))
		e = import_spool(p, BUNDLES);
	if (e)
		return e;
	if (p->missing && import_progress(p->host) > before)
		return ERR_AGAIN;
	return is_admin(p->host, device) ? become_keeper(p->host) : fail(ERR_REFUSED);
}

enum err recovery_build_store(const struct host_config *c, int spool_fd, uint64_t *ret_missing)
{
	for (;;) {
		struct pass p = {.fd = spool_fd};
		enum err e = host_open(c, &p.host);

		if (e)
			return e;
		e = run_pass(&p, &c->device->pub);
		*ret_missing = p.missing;
		wr_fini(&p.floor.head);
		host_close(p.host);
		if (e != ERR_AGAIN)
			return e;
	}
}
