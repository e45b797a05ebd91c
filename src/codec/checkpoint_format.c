// SPDX-License-Identifier: MIT
/* checkpoint_format.c - see checkpoint_format.h */
#include "codec/checkpoint_format.h"
#include "codec/member.h"

#define MAGIC_LEN 4
#define REPORT_HURRY 1

static const uint8_t head_start[] = {'P', 'F', 'C', 'H', 1};
static const uint8_t report_start[] = {'P', 'F', 'C', 'R', 1};

int checkpoint_format_compare(const struct checkpoint_id *a, const struct checkpoint_id *b)
{
	if (a->number != b->number)
		return u64_compare(a->number, b->number);
	return a->number ? memcmp(a->hash.b, b->hash.b, HASH_LEN) : 0;
}

void checkpoint_format_put_id(struct wr *w, const struct checkpoint_id *id)
{
	wr_u64(w, id->number);
	wr_bytes(w, BYTES_OF(id->hash.b));
}

struct checkpoint_id checkpoint_format_get_id(struct rd *r)
{
	struct checkpoint_id id = {.number = rd_u64(r)};

	rd_copy(r, id.hash.b, HASH_LEN);
	r->bad |= id.number > CHECKPOINT_NUMBER_MAX;
	return id;
}

/* ---- signatures ---- */

static void sign_from(struct wr *w, size_t start, const struct sign_pair *by)
{
	uint8_t sig[SIG_LEN];

	if (w->bad)
		return;
	sign_make(by, (struct bytes){w->at + start, w->len - start}, sig);
	wr_bytes(w, BYTES_OF(sig));
}

bool checkpoint_format_is_signed(struct bytes whole, const struct device_id *by)
{
	assert(whole.len >= SIG_LEN);
	const size_t len = whole.len - SIG_LEN;

	return sign_ok(by, (struct bytes){whole.at, len}, whole.at + len);
}

/* Set a cursor to what is between the magic and version, and the signature. */
static enum err open_signed(struct bytes from, struct bytes start, struct rd *ret)
{
	if (from.len < start.len + SIG_LEN || memcmp(from.at, start.at, MAGIC_LEN) != 0)
		return fail(ERR_MALFORMED);
	if (!bytes_prefix(from, start))
		return fail(ERR_VERSION);
	*ret = rd_of((struct bytes){from.at + start.len, from.len - start.len - SIG_LEN});
	return ERR_OK;
}

/* ---- heads ---- */

void checkpoint_format_put_head(struct wr *w, const struct checkpoint_head *h,
				const struct sign_pair *author)
{
	const size_t start = w->len;

	assert(h->tags.len == (size_t)h->cut->count * BUNDLE_TAG);
	wr_bytes(w, BYTES_OF(head_start));
	wr_bytes(w, BYTES_OF(h->folder.b));
	wr_bytes(w, BYTES_OF(h->author.b));
	wr_u64(w, h->number);
	wr_u64(w, h->label);
	checkpoint_format_put_id(w, &h->parent);
	wr_u64(w, h->purged);
	wr_bytes(w, BYTES_OF(h->roster.b));
	wr_u64(w, (uint64_t)h->wall_ms);
	wr_u64(w, h->latest);
	wr_u64(w, h->inodes);
	wr_u64(w, h->bytes);
	vector_encode(w, h->cut);
	vector_encode(w, h->seen);
	wr_bytes(w, h->tags);
	wr_u32(w, (uint32_t)(h->hashes.len / HASH_LEN));
	wr_bytes(w, h->hashes);
	ended_encode(w, h->cut->ended);
	sign_from(w, start, author);
}

void checkpoint_format_head_fini(struct checkpoint_head *h)
{
	vector_unref(h->cut);
	vector_unref(h->seen);
	h->cut = h->seen = NULL;
}

/* Bind the vectors to the table of ended logs, which must be within seen. */
static enum err get_ended(struct rd *r, const struct checkpoint_head *h)
{
	const struct ended *table;
	enum err e = ended_decode(r, &table);

	for (uint32_t k = 0; table && k < table->count && !e; k++)
		if (vector_get(h->seen, table->at[k].inc) < table->at[k].seq)
			e = fail(ERR_MALFORMED);
	vector_bind(h->cut, table);
	vector_bind(h->seen, table);
	ended_unref(table);
	return e;
}

static enum err get_head_lists(struct rd *r, struct checkpoint_head *h)
{
	struct vector *cut = NULL, *seen = NULL;
	enum err e = vector_decode(r, &cut);

	if (!e)
		e = vector_decode(r, &seen);
	h->cut = cut;
	h->seen = seen;
	if (e)
		return e;
	h->tags = rd_bytes(r, (size_t)cut->count * BUNDLE_TAG);
	const uint32_t parts = rd_u32(r);

	if (!parts || parts > CHECKPOINT_PARTS_MAX || !cut->count || !vector_covers(cut, seen) ||
	    vector_generation(cut))
		return fail(ERR_MALFORMED);
	h->hashes = rd_bytes(r, (size_t)parts * HASH_LEN);
	return get_ended(r, h);
}

enum err checkpoint_format_get_head(struct bytes from, struct checkpoint_head *ret)
{
	struct checkpoint_head h = {.number = 0};
	struct rd r;
	enum err e = open_signed(from, BYTES_OF(head_start), &r);

	if (e)
		return e;
	rd_copy(&r, h.folder.b, sizeof(h.folder.b));
	rd_copy(&r, h.author.b, sizeof(h.author.b));
	h.number = rd_u64(&r);
	h.label = rd_u64(&r);
	h.parent = checkpoint_format_get_id(&r);
	h.purged = rd_u64(&r);
	rd_copy(&r, h.roster.b, HASH_LEN);
	h.wall_ms = (int64_t)rd_u64(&r);
	h.latest = rd_u64(&r);
	h.inodes = rd_u64(&r);
	h.bytes = rd_u64(&r);
	if (h.number <= h.parent.number || h.number > CHECKPOINT_NUMBER_MAX || h.purged > h.number)
		return fail(ERR_MALFORMED);
	e = get_head_lists(&r, &h);
	if (e) {
		checkpoint_format_head_fini(&h);
		return e;
	}
	*ret = h;
	return ERR_OK;
}

/* ---- parts ---- */

void checkpoint_format_put_part(struct wr *w, const struct checkpoint_part *p)
{
	wr_u64(w, p->label);
	wr_u32(w, p->index);
	wr_u8(w, (uint8_t)p->kind);
	wr_bytes(w, p->body);
}

enum err checkpoint_format_get_part(struct bytes from, struct checkpoint_part *ret)
{
	struct rd r = rd_of(from);
	const uint64_t label = rd_u64(&r);
	const uint32_t index = rd_u32(&r);
	const uint8_t kind = rd_u8(&r);

	if (r.bad || from.len > CHECKPOINT_PART_MAX || index >= CHECKPOINT_PARTS_MAX ||
	    kind < PART_LOGS || kind > PART_TREE)
		return fail(ERR_MALFORMED);
	*ret = (struct checkpoint_part){label, index, kind, {r.at, rd_left(&r)}};
	return ERR_OK;
}

/* ---- reports ---- */

static void put_range(struct wr *w, struct history_range range)
{
	wr_u64(w, (uint64_t)range.start_ms);
	wr_u64(w, (uint64_t)range.keep_ms);
}

static struct history_range get_range(struct rd *r)
{
	const uint64_t start_ms = rd_u64(r), keep_ms = rd_u64(r);

	r->bad |= start_ms > INT64_MAX || keep_ms > INT64_MAX;
	return (struct history_range){(int64_t)start_ms, (int64_t)keep_ms};
}

void checkpoint_format_put_report(struct wr *w, const struct checkpoint_report *r,
				  const struct sign_pair *device)
{
	const size_t start = w->len;

	wr_bytes(w, BYTES_OF(report_start));
	wr_bytes(w, BYTES_OF(r->folder.b));
	wr_bytes(w, BYTES_OF(r->device.b));
	wr_u64(w, r->serial);
	wr_u32(w, r->roster_records);
	wr_bytes(w, BYTES_OF(r->roster.b));
	checkpoint_format_put_id(w, &r->base);
	checkpoint_format_put_id(w, &r->candidate);
	checkpoint_format_put_id(w, &r->earlier);
	wr_u64(w, r->floor);
	wr_u64(w, r->erased);
	put_range(w, r->history);
	put_range(w, r->stored);
	wr_u8(w, (uint8_t)r->verdict);
	wr_u8(w, r->hurry ? REPORT_HURRY : 0);
	sign_from(w, start, device);
	assert(w->bad || w->len - start == CHECKPOINT_REPORT_BYTES);
}

enum err checkpoint_format_get_report(struct bytes from, struct checkpoint_report *ret)
{
	struct checkpoint_report report;
	struct rd r;
	const enum err e = open_signed(from, BYTES_OF(report_start), &r);

	if (e)
		return e;
	rd_copy(&r, report.folder.b, sizeof(report.folder.b));
	rd_copy(&r, report.device.b, sizeof(report.device.b));
	report.serial = rd_u64(&r);
	report.roster_records = rd_u32(&r);
	rd_copy(&r, report.roster.b, HASH_LEN);
	report.base = checkpoint_format_get_id(&r);
	report.candidate = checkpoint_format_get_id(&r);
	report.earlier = checkpoint_format_get_id(&r);
	report.floor = rd_u64(&r);
	report.erased = rd_u64(&r);
	report.history = get_range(&r);
	report.stored = get_range(&r);
	const uint8_t verdict = rd_u8(&r), flags = rd_u8(&r);

	if (!rd_done(&r) || !report.serial || verdict > VERDICT_MISMATCH || flags > REPORT_HURRY ||
	    (verdict == VERDICT_NONE) != (report.candidate.number == 0))
		return fail(ERR_MALFORMED);
	report.verdict = verdict;
	report.hurry = flags & REPORT_HURRY;
	*ret = report;
	return ERR_OK;
}

/* ---- messages ---- */

void checkpoint_format_put_message(struct wr *w, const struct checkpoint_message *m)
{
	wr_u8(w, (uint8_t)m->kind);
	if (m->kind == CHECKPOINT_ASK || m->kind >= CHECKPOINT_LACK)
		checkpoint_format_put_id(w, &m->id);
	else
		wr_bytes(w, m->bytes);
	if (m->kind == CHECKPOINT_ASK) {
		wr_u32(w, m->first);
		wr_u32(w, m->count);
	}
}

static bool is_list(struct bytes list, size_t entry)
{
	return list.len % entry == 0 && list.len / entry <= MEMBERS_MAX;
}

enum err checkpoint_format_get_message(struct bytes from, struct checkpoint_message *ret)
{
	struct rd r = rd_of(from);
	const uint8_t kind = rd_u8(&r);

	if (kind < CHECKPOINT_INDEX || kind > CHECKPOINT_DELAY)
		return r.bad ? fail(ERR_MALFORMED) : ERR_VERSION;
	struct checkpoint_message m = {.kind = kind};

	if (kind == CHECKPOINT_ASK || kind >= CHECKPOINT_LACK)
		m.id = checkpoint_format_get_id(&r);
	else
		m.bytes = rd_bytes(&r, rd_left(&r));
	if (kind == CHECKPOINT_ASK) {
		m.first = rd_u32(&r);
		m.count = rd_u32(&r);
	}
	if (!rd_done(&r) || m.first >= CHECKPOINT_PARTS_MAX || m.count > CHECKPOINT_ASK_MAX ||
	    (kind == CHECKPOINT_INDEX && !is_list(m.bytes, CHECKPOINT_INDEX_ENTRY)) ||
	    (kind == CHECKPOINT_REPORTS && !is_list(m.bytes, CHECKPOINT_REPORT_BYTES)))
		return fail(ERR_MALFORMED);
	*ret = m;
	return ERR_OK;
}
