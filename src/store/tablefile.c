// SPDX-License-Identifier: MIT
/*
 * tablefile.c - the files that say which objects a store has in its bucket
 *
 * The size is part of the name, so that opening a store reads only the directory.
 */
#include "store/tablefile.h"
#include "base/ids.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define ID_DIGITS (2 * sizeof(struct pack_id))
#define NUMBER_DIGITS 8

struct name {
	char text[ID_DIGITS + sizeof(".unused")];
};

static struct name used_name(uint32_t no, uint64_t size)
{
	struct name name;

	(void)snprintf(name.text, sizeof(name.text), "%08" PRIx32 "-%08" PRIx32 ".table", no,
		       (uint32_t)size);
	return name;
}

static struct name unused_name(const struct pack_id *id)
{
	struct name name;

	ids_hex(BYTES_OF(id->b), name.text);
	memcpy(name.text + ID_DIGITS, ".unused", sizeof(".unused"));
	return name;
}

void tablefile_fini(struct tablefile *f)
{
	free(f->bytes);
	f->bytes = NULL;
}

/* ---- listing ---- */

typedef void collect_fn(int dirfd, const char *name, struct wr *to);

static enum err collect(int dirfd, collect_fn *add, struct wr *to)
{
	auto_dirlist list = dirlist_open(dirfd, ".");

	while (dirlist_next(&list))
		add(dirfd, list.name, to);
	if (list.error)
		return fail(fdio_errno(list.error));
	return to->bad ? fail(ERR_NOMEM) : ERR_OK;
}

struct used {
	uint32_t no, size;
};

static void add_used(int dirfd, const char *name, struct wr *to)
{
	(void)dirfd;
	if (strlen(name) != strlen(used_name(0, 0).text))
		return;
	const struct used pack = {.no = (uint32_t)strtoul(name, NULL, 16),
				  .size = (uint32_t)strtoul(name + NUMBER_DIGITS + 1, NULL, 16)};

	if (strcmp(name, used_name(pack.no, pack.size).text) == 0)
		wr_raw(to, &pack, sizeof(pack));
}

static int compare_used(const void *a, const void *b)
{
	const struct used *x = a, *y = b;

	return (x->no > y->no) - (x->no < y->no);
}

enum err tablefile_scan(int dirfd, struct usage *usage)
{
	struct wr list = {0};
	enum err e = collect(dirfd, add_used, &list);
	struct used *packs = (void *)list.at;
	const size_t count = list.len / sizeof(*packs);

	if (count) /* in this order, each row is inserted near the end */
		qsort(packs, count, sizeof(*packs), compare_used);
	for (size_t k = 0; k < count && !e; k++)
		e = usage_set_remote(usage, packs[k].no, packs[k].size, packs[k].size);
	wr_fini(&list);
	return e;
}

static enum err read_footer(int dirfd, const char *name, struct pack_table *ret)
{
	uint8_t footer[PACK_TABLE_FOOTER];
	uint64_t size = 0;
	auto_fd fd = openat(dirfd, name, O_RDONLY | O_CLOEXEC);
	enum err e = fd < 0 ? fail(fdio_errno(errno)) : fdio_size(fd, &size);

	if (!e)
		e = fdio_read(fd, footer, sizeof(footer), size - MIN(size, sizeof(footer)));
	if (e)
		return e;
	return pack_table_decode_footer(BYTES_OF(footer), ret) ? fail(ERR_DAMAGED) : ERR_OK;
}

static void add_unused(int dirfd, const char *name, struct wr *to)
{
	struct tablefile_unused unused = {.object_bytes = 0};
	char digits[ID_DIGITS + 1];
	struct pack_table t;
	struct stat st;

	(void)snprintf(digits, sizeof(digits), "%.*s", (int)ID_DIGITS, name);
	if (!ids_unhex(digits, unused.id.b, sizeof(unused.id.b)) ||
	    strcmp(name, unused_name(&unused.id).text) != 0 || fstatat(dirfd, name, &st, 0) < 0)
		return;
	unused.since_ms = (int64_t)st.st_mtime * 1000;
	if (!read_footer(dirfd, name, &t))
		unused.object_bytes = pack_table_object_bytes(&t);
	wr_raw(to, &unused, sizeof(unused));
}

enum err tablefile_list_unused(int dirfd, struct wr *to)
{
	return collect(dirfd, add_unused, to);
}

/* ---- one table ---- */

enum err tablefile_load(int dirfd, const struct usage_pack *pack, struct tablefile *ret)
{
	size_t len;
	const enum err e = fdio_slurp(dirfd, used_name(pack->no, pack->size).text,
				      PACK_TABLE_BYTES_MAX + PACK_TABLE_FOOTER, &ret->bytes, &len);

	if (e)
		return e == ERR_TOOBIG ? fail(ERR_DAMAGED) : e;
	if (pack_table_decode((struct bytes){(const uint8_t *)ret->bytes, len}, &ret->table) ||
	    ret->table.pack_bytes != pack->size)
		return fail(ERR_DAMAGED);
	return ERR_OK;
}

enum err tablefile_load_footer(int dirfd, const struct usage_pack *pack, struct pack_table *ret)
{
	return read_footer(dirfd, used_name(pack->no, pack->size).text, ret);
}

enum err tablefile_prepare(int dirfd, const struct pack_table *t)
{
	const struct iovec all = {(void *)(uintptr_t)t->entries, (size_t)pack_table_bytes(t)};
	auto_fd fd = openat(dirfd, unused_name(&t->id).text,
			    O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	const enum err e = fd < 0 ? fail(fdio_errno(errno)) : fdio_write(fd, &all, 1, 0);

	if (e)
		return e;
	return fsync(fd) < 0 || dirsync_fd(dirfd) < 0 ? fail(fdio_errno(errno)) : ERR_OK;
}

/* After a failure the file has its old name, as the caller assumes. */
static enum err rename_durably(int dirfd, const char *name, const char *new_name)
{
	if (renameat(dirfd, name, dirfd, new_name) < 0)
		return fail(fdio_errno(errno));
	if (dirsync_fd(dirfd) == 0)
		return ERR_OK;
	const enum err e = fdio_errno(errno);

	(void)renameat(dirfd, new_name, dirfd, name);
	return fail(e);
}

enum err tablefile_commit(int dirfd, const struct pack_table *t, uint32_t no)
{
	return rename_durably(dirfd, unused_name(&t->id).text, used_name(no, t->pack_bytes).text);
}

enum err tablefile_adopt(int dirfd, const struct pack_table *t, uint32_t no)
{
	const struct bytes all = {t->entries, (size_t)pack_table_bytes(t)};

	return fdio_replace(dirfd, used_name(no, t->pack_bytes).text, all, 0600);
}

enum err tablefile_retire(int dirfd, const struct usage_pack *pack)
{
	const struct name name = used_name(pack->no, pack->size);
	struct pack_table t;
	const enum err e = read_footer(dirfd, name.text, &t);

	if (e && e != ERR_DAMAGED && e != ERR_NOENT)
		return e;
	if (e)
		return (unlinkat(dirfd, name.text, 0) < 0 && errno != ENOENT) ||
				       dirsync_fd(dirfd) < 0
			       ? fail(fdio_errno(errno))
			       : ERR_OK;
	if (utimensat(dirfd, name.text, NULL, 0) < 0)
		return fail(fdio_errno(errno));
	return rename_durably(dirfd, name.text, unused_name(&t.id).text);
}

enum err tablefile_forget(int dirfd, const struct pack_id *id)
{
	return unlinkat(dirfd, unused_name(id).text, 0) < 0 && errno != ENOENT
		       ? fail(fdio_errno(errno))
		       : ERR_OK;
}
