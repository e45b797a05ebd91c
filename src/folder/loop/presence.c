// SPDX-License-Identifier: MIT
/* presence.c - see presence.h */
#include "folder/loop/presence.h"
#include "codec/seen.h"
#include "codec/wire.h"
#include "os/fdio.h"
#include "os/report.h"
#include <fcntl.h>
#include <stdlib.h>

#define SEEN_FILE "seen"
#define NOTICE_FILE "removal"

struct presence {
	char *store;
	struct map *last_seen; /* device -> int64_t */
	struct map *duplicates; /* device -> struct duplicates */
	struct wr notice;
	bool unsaved; /* last_seen has changed */
};

static int open_store(const struct presence *p)
{
	return open(p->store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static void load_files(struct presence *p)
{
	auto_fd dir = open_store(p);
	char *content;
	size_t len;

	if (dir < 0)
		return;
	if (!fdio_slurp(dir, SEEN_FILE, SEEN_BYTES_MAX, &content, &len)) {
		if (seen_decode((struct bytes){(uint8_t *)content, len}, &p->last_seen))
			report(REPORT_DEBUG, "%s: ignoring damaged last-seen times", p->store);
		free(content);
	}
	if (!fdio_slurp(dir, NOTICE_FILE, WIRE_BYTES_MAX, &content, &len)) {
		presence_set_notice(p, (struct bytes){(uint8_t *)content, len});
		free(content);
	}
}

struct presence *presence_load(const char *store)
{
	struct presence *p = calloc(1, sizeof(*p));

	if (!p)
		return NULL;
	p->store = strdup(store);
	p->duplicates = map_new();
	if (p->store)
		load_files(p);
	if (!p->last_seen)
		p->last_seen = map_new();
	if (p->store && p->duplicates && p->last_seen)
		return p;
	presence_free(p);
	return NULL;
}

void presence_free(struct presence *p)
{
	if (!p)
		return;
	map_free(p->last_seen);
	map_free(p->duplicates);
	wr_fini(&p->notice);
	free(p->store);
	free(p);
}

int64_t presence_last_seen(const struct presence *p, const struct device_id *d)
{
	struct bytes value;
	int64_t ms = 0;

	if (map_get(p->last_seen, BYTES_OF(d->b), &value))
		memcpy(&ms, value.at, sizeof(ms));
	return ms;
}

void presence_set_last_seen(struct presence *p, const struct device_id *d, int64_t ms)
{
	if (ms > 0 &&
	    !map_put(p->last_seen, BYTES_OF(d->b), (struct bytes){(uint8_t *)&ms, sizeof(ms)}))
		p->unsaved = true;
}

/* Overwrite in place, which needs no free space and no sync.  The checksum shows a torn write. */
static enum err overwrite_seen(const struct presence *p, const struct wr *content)
{
	auto_fd dir = open_store(p);
	auto_fd fd = dir < 0 ? -1 : openat(dir, SEEN_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return fdio_errno(errno);
	const enum err e = fdio_write(fd, &(struct iovec){content->at, content->len}, 1, 0);

	if (e)
		return e;
	return ftruncate(fd, (off_t)content->len) < 0 ? fdio_errno(errno) : ERR_OK;
}

void presence_save_last_seen(struct presence *p)
{
	struct wr content = {0};

	if (!p->unsaved)
		return;
	seen_encode(&content, p->last_seen);
	const enum err e = content.bad ? fail(ERR_NOMEM) : overwrite_seen(p, &content);

	wr_fini(&content);
	p->unsaved = e != ERR_OK;
	if (e)
		report(REPORT_DEBUG, "%s: cannot save last-seen times: %s", p->store, err_text(e));
}

struct bytes presence_notice(const struct presence *p)
{
	return p->notice.bad ? (struct bytes){NULL, 0} : wr_view(&p->notice);
}

void presence_set_notice(struct presence *p, struct bytes notice)
{
	wr_reset(&p->notice);
	wr_bytes(&p->notice, notice);
}

void presence_save_notice(const struct presence *p)
{
	auto_fd dir = open_store(p);
	const enum err e = dir < 0 ? fdio_errno(errno)
				   : fdio_replace(dir, NOTICE_FILE, presence_notice(p), 0600);

	if (e)
		report(REPORT_WARN, "%s: cannot record that this computer was removed: %s",
		       p->store, err_text(e));
}

struct duplicates presence_duplicates(const struct presence *p, const struct device_id *d)
{
	struct duplicates state = {0};
	struct bytes value;

	if (map_get(p->duplicates, BYTES_OF(d->b), &value))
		memcpy(&state, value.at, sizeof(state));
	return state;
}

void presence_set_duplicates(struct presence *p, const struct device_id *d,
			     const struct duplicates *state)
{
	const struct bytes value = {(const uint8_t *)state, sizeof(*state)};

	(void)!map_put(p->duplicates, BYTES_OF(d->b), value);
}
