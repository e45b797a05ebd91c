// SPDX-License-Identifier: MIT
/*
 * upload.c - turn one local pack into an object
 *
 * The object is the pack, byte for byte, so the addresses in the index stay valid.  Copies of its
 * manifest nodes and its table follow, so that a take-over needs only the end of each object.
 *
 * I1  Every block in the table has been verified in the bytes that were sent.
 * I2  A block of the pack that the index refers to is in the table, or has been reported as
 *     damaged.
 * I3  A pack becomes remote only after the server has returned the end of its object.
 */
#include "store/remote/upload.h"
#include "os/fdio.h"
#include <fcntl.h>

#define BATCH_MIN (UINT64_C(128) << 10)
#define BATCH_MAX (UINT64_C(64) << 20)

struct upload {
	struct remote *r;
	uint32_t no, size;
	int fd;
	struct wr object, entries;
};

static void upload_fini(struct upload *u)
{
	fdio_cleanup(&u->fd);
	wr_fini(&u->object);
	wr_fini(&u->entries);
}

static struct pack_table table_of(const struct wr *entries)
{
	return (struct pack_table){.count = (uint32_t)(entries->len / PACK_TABLE_ENTRY),
				   .entries = entries->at};
}

static struct remote_span span_of(const struct upload *u)
{
	return (struct remote_span){.bytes = u->object.at, .len = u->size};
}

static enum err add_entry(void *arg, uint64_t addr, const struct pack_head *head)
{
	struct upload *u = arg;
	const struct pack_table_entry entry = {(uint32_t)addr - PACK_HEAD, *head};

	if ((uint64_t)(uint32_t)addr + head->len > u->size)
		return fail(ERR_DAMAGED);
	pack_table_put_entry(&u->entries, &entry);
	return u->entries.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* List the blocks by their headers.  The pack is read first, so that a block which is freed
 * meanwhile is not listed with a hole in it.  ERR_DAMAGED or ERR_IO: some part is bad. */
static enum err read_sound(struct upload *u)
{
	uint64_t damaged = 0;
	enum err e = u->size ? fdio_read(u->fd, u->object.at, u->size, 0) : ERR_OK;

	if (!e)
		e = packs_list_one(remote_packs(u->r), u->no, add_entry, u, &damaged);
	if (e)
		return e;
	const struct pack_table t = table_of(&u->entries);
	const struct remote_span span = span_of(u);

	return damaged || remote_verify(&t, 0, t.count, &span) ? fail(ERR_DAMAGED)
							       : ERR_OK; /* I1 */
}

static enum err salvage_block(struct upload *u, const struct remote_row *row)
{
	const struct pack_piece *block = &row->block;
	const struct pack_head head = {row->kind, block->len, block->name};
	const uint32_t offset = (uint32_t)block->addr;
	struct hash name = {{0}};

	if ((uint64_t)offset + block->len <= u->size &&
	    !fdio_read(u->fd, u->object.at + offset, block->len, offset))
		hash_blake((struct bytes){u->object.at + offset, block->len}, &name);
	if (memcmp(&name, &block->name, sizeof(name)) == 0) {
		pack_head_encode(u->object.at + offset - PACK_HEAD, &head);
		return add_entry(u, block->addr, &head);
	}
	const enum err e = remote_report_damage(u->r, block);

	return e == ERR_NOENT ? ERR_OK : e;
}

/* List the blocks of a damaged pack by the index, and read them one by one.  I2 */
static enum err read_damaged(struct upload *u)
{
	struct wr rows = {0};

	if (!remote_is_indexed(u->r, u->no))
		return ERR_AGAIN;
	wr_reset(&u->entries);
	memset(u->object.at, 0, u->size);
	enum err e = remote_list_rows(u->r, u->no, &rows);
	const struct remote_row *list = (void *)rows.at;

	for (size_t k = 0; k < rows.len / sizeof(*list) && !e; k++)
		e = salvage_block(u, &list[k]);
	wr_fini(&rows);
	return e;
}

static enum err read_pack(struct upload *u)
{
	char name[FDIO_NUMBER_LEN];
	struct usage_pack pack;

	if (!usage_get(remote_usage(u->r), u->no, &pack))
		return fail(ERR_NOENT);
	u->size = (uint32_t)pack.size;
	if (!wr_span(&u->object, (size_t)u->size + u->size / 32 + PACK_TABLE_FOOTER))
		return fail(ERR_NOMEM);
	u->object.len = u->size;
	fdio_number(name, u->no);
	u->fd = openat(offload_dirfd(remote_offload(u->r)), name, O_RDONLY | O_CLOEXEC);
	if (u->fd < 0 && errno != ENOENT)
		return report_sys("open pack file", name);
	const enum err e = u->fd < 0 ? ERR_DAMAGED : read_sound(u);

	return e == ERR_DAMAGED || e == ERR_IO ? read_damaged(u) : e;
}

/* The id begins with the pack's number, so that a listing has the order of the writes. */
static struct pack_id id_of(const struct upload *u, const uint8_t salt[UPLOAD_SALT_LEN])
{
	const struct bytes parts[] = {{salt, UPLOAD_SALT_LEN}, wr_view(&u->entries)};
	struct pack_id id;
	struct hash hash;

	hash_blake_all(parts, ARRAY_LEN(parts), &hash);
	bytes_put_be64(id.b, (uint64_t)u->no << 32);
	memcpy(id.b + sizeof(u->no), hash.b, sizeof(id.b) - sizeof(u->no));
	return id;
}

static enum err add_trailer(struct upload *u, const struct pack_id *id, struct pack_table *ret)
{
	const struct pack_table t = table_of(&u->entries);

	for (uint32_t k = 0; k < t.count; k++) {
		const struct pack_table_entry entry = pack_table_at(&t, k);
		uint8_t *copy =
			entry.head.kind == SEAL_NODE ? wr_span(&u->object, entry.head.len) : NULL;

		if (copy)
			memcpy(copy, u->object.at + entry.offset + PACK_HEAD, entry.head.len);
	}
	pack_table_put_footer(&u->entries, id, u->size);
	wr_bytes(&u->object, wr_view(&u->entries));
	if (u->entries.bad || u->object.bad)
		return fail(ERR_NOMEM);
	return pack_table_decode(wr_view(&u->entries), ret) ? fail(ERR_DAMAGED) : ERR_OK;
}

static enum err send_object(struct upload *u, const struct pack_id *id)
{
	uint8_t footer[PACK_TABLE_FOOTER];
	const struct objects_range end = {u->object.len - sizeof(footer), sizeof(footer), footer};
	enum err e = objects_put(u->r->objects, remote_name(id).text, wr_view(&u->object),
				 remote_timeout_ms(u->object.len));

	if (!e)
		e = remote_get(u->r, id, &end, REMOTE_REQUEST_MS); /* I3 */
	if (!e && memcmp(footer, u->object.at + end.offset, sizeof(footer)) != 0)
		return fail(ERR_DAMAGED);
	return e;
}

enum err upload_pack(struct remote *r, uint32_t no, const uint8_t salt[UPLOAD_SALT_LEN])
{
	__attribute__((cleanup(upload_fini))) struct upload u = {.r = r, .no = no, .fd = -1};
	struct pack_table table;
	enum err e = read_pack(&u);

	if (e)
		return e;
	if (!u.entries.len)
		return packs_remove(remote_packs(r), no);
	const struct pack_id id = id_of(&u, salt);

	e = add_trailer(&u, &id, &table);
	if (!e)
		e = remote_prepare(r, &table);
	if (!e)
		e = send_object(&u, &id);
	return e ? e : offload_commit(remote_offload(r), &table, no);
}

static uint64_t batch_bytes(struct files *files)
{
	struct files_space s;

	if (files_space(files, &s) || !s.blocks)
		return BATCH_MAX;
	return MAX(MIN(s.avail * s.block / 4, BATCH_MAX), BATCH_MIN);
}

enum err upload_split(struct remote *r, uint32_t no)
{
	struct files *files = r->folder.files;
	struct rewrite *w = NULL;
	uint64_t copied = 0;

	if (!remote_is_indexed(r, no))
		return ERR_AGAIN;
	enum err e = rewrite_begin(&r->folder, no, &r->stopping, &w);

	if (e)
		return e;
	files_reserve_begin(files);
	do
		e = rewrite_step(w, batch_bytes(files), &copied);
	while (e == ERR_AGAIN || (e == ERR_NOSPC && files_reserve_release(files)));
	files_reserve_end(files);
	rewrite_end(w);
	return e;
}
