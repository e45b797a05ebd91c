// SPDX-License-Identifier: MIT
/* inspect.c - verify an object, repair it, or bring it back */
#include "store/remote/inspect.h"

struct inspection {
	struct remote *r;
	uint32_t no;
	struct tablefile file;
	struct remote_span span; /* the whole pack */
	struct inspect_counts counts;
};

static void inspection_fini(struct inspection *i)
{
	tablefile_fini(&i->file);
	free(i->span.bytes);
}

static enum err report_bad(struct inspection *i, const struct pack_piece *block)
{
	const enum err e = remote_report_damage(i->r, block);

	i->counts.damaged += !e;
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Without its table, an object cannot be found. */
static enum err report_all(struct inspection *i)
{
	struct wr rows = {0};
	enum err e = remote_list_rows(i->r, i->no, &rows);

	for (size_t at = 0; at < rows.len && !e; at += sizeof(struct remote_row))
		e = report_bad(i, &((struct remote_row *)(void *)(rows.at + at))->block);
	wr_fini(&rows);
	return e;
}

/* Load the table.  If it is lost, the inspection is left with no entries. */
static enum err begin(struct inspection *i)
{
	struct offload *offload = remote_offload(i->r);
	const enum err e = offload_table(offload, i->no, &i->file);

	if (e == ERR_DAMAGED || (e == ERR_NOENT && offload_is_remote(offload, i->no))) {
		i->file.table = (struct pack_table){.count = 0};
		return report_all(i);
	}
	if (e)
		return e;
	i->span.len = i->file.table.pack_bytes;
	i->span.bytes = calloc(1, i->span.len);
	return i->span.bytes ? ERR_OK : fail(ERR_NOMEM);
}

static uint64_t damaged_at(struct remote *r, const struct hash *name)
{
	if (r->folder.lock(r->folder.arg))
		return 0;
	const uint64_t addr = node_damaged_at(r->folder.node, name);

	r->folder.unlock(r->folder.arg);
	return addr;
}

static enum err store_again(struct remote *r, struct pack_piece block, uint8_t kind,
			    struct bytes sealed)
{
	struct mark mark;

	marks_begin(r->folder.marks, &mark);
	enum err e = files_pack_write(r->folder.files, kind, &block.name, sealed, &block.addr);

	if (!e) {
		marks_wrote(r->folder.marks, block.addr + block.len);
		e = remote_report_block(r, &block, kind, sealed);
	}
	marks_end(r->folder.marks, &mark);
	return e;
}

static enum err settle_block(struct inspection *i, const struct pack_table_entry *entry)
{
	const struct pack_piece block = remote_piece(i->no, entry);
	uint8_t *bytes = i->span.bytes + entry->offset + PACK_HEAD;
	const struct bytes sealed = {bytes, block.len};
	const bool is_good = remote_span_has(&i->span, entry->offset, block.len);
	const enum err e = is_good ? ERR_OK : report_bad(i, &block);
	const uint64_t damaged = e ? 0 : damaged_at(i->r, &block.name);

	i->counts.blocks++;
	i->counts.bytes += block.len;
	if (!damaged)
		return e;
	if (is_good && damaged == block.addr)
		return remote_report_block(i->r, &block, entry->head.kind, sealed);
	if (is_good || offload_read_cached(remote_offload(i->r), block.addr, bytes, block.len))
		return store_again(i->r, block, entry->head.kind, sealed);
	return ERR_OK;
}

static enum err download(struct inspection *i)
{
	const struct pack_table *t = &i->file.table;
	const struct objects_range all = {0, i->span.len, i->span.bytes};

	if (!t->count)
		return ERR_OK;
	enum err e = remote_get(i->r, &t->id, &all, remote_timeout_ms(all.len));

	if (e && e != ERR_DAMAGED)
		return e;
	if (e)
		memset(i->span.bytes, 0, i->span.len);
	const uint32_t bad = remote_verify(t, 0, t->count, &i->span);
	const char *fault = e ? "missing or too short" : "damaged";

	e = ERR_OK;
	for (uint32_t k = 0; k < t->count && !e; k++) {
		const struct pack_table_entry entry = pack_table_at(t, k);

		e = settle_block(i, &entry);
	}
	if (bad && i->counts.damaged)
		report(REPORT_ERROR,
		       "%s: the object %s in the bucket is %s. To list the affected files, run: "
		       "peerfs "
		       "scrub",
		       i->r->store, remote_name(&t->id).text, fault);
	return e;
}

enum err inspect_pack(struct remote *r, uint32_t no, struct inspect_counts *counts)
{
	struct inspection i = {.r = r, .no = no};

	(void)pthread_mutex_lock(&r->inspecting);
	enum err e = begin(&i);

	if (!e)
		e = download(&i);
	(void)pthread_mutex_unlock(&r->inspecting);
	counts->blocks += i.counts.blocks;
	counts->bytes += i.counts.bytes;
	counts->damaged += i.counts.damaged;
	inspection_fini(&i);
	return e;
}

static bool read_cache(struct inspection *i)
{
	for (uint32_t k = 0; k < i->file.table.count; k++) {
		const struct pack_table_entry entry = pack_table_at(&i->file.table, k);
		const struct pack_piece block = remote_piece(i->no, &entry);
		uint8_t *head = i->span.bytes + entry.offset;

		if (!offload_read_cached(remote_offload(i->r), block.addr, head + PACK_HEAD,
					 block.len))
			return false;
		pack_head_encode(head, &entry.head);
	}
	return true;
}

/* Turn the gaps and the bad blocks into voids, and return the end of the last good block. */
static uint32_t fill_gaps(const struct inspection *i)
{
	uint32_t end = 0;

	for (uint32_t k = 0; k < i->file.table.count; k++) {
		const struct pack_table_entry entry = pack_table_at(&i->file.table, k);

		if (!remote_span_has(&i->span, entry.offset, entry.head.len))
			continue;
		if (entry.offset - end > PACK_HEAD)
			packs_encode_void(i->span.bytes + end, end, entry.offset - end - PACK_HEAD);
		end = pack_table_end(&entry);
	}
	return end;
}

enum err inspect_bring_back(struct remote *r, uint32_t no)
{
	struct inspection i = {.r = r, .no = no};
	enum err e = begin(&i);

	if (!e && !read_cache(&i))
		e = download(&i);
	if (!e)
		e = offload_restore(remote_offload(r), no,
				    (struct bytes){i.span.bytes, fill_gaps(&i)});
	inspection_fini(&i);
	return e;
}
