// SPDX-License-Identifier: MIT
/*
 * history.c - rows of what was: see history.h
 *
 * On the path of a record: reg hands over each head that it takes away; when the record is done
 * and before its rows are stored, the places that it empties are found in the write set, so that
 * what moves away and back within one record leaves no trace.  A record that removes or renames a
 * file tells where its author saw it: that is noted, whatever stood there here, so that it is the
 * same on every member.  A removed file's last version needs no row while its registers are kept:
 * they hold it.
 *
 * Each row begins with the date of its end, by which it goes: the later of the record's wall time
 * and the date at which it came here (J_DATE), so that what an absent device did weeks
 * ago can be undone for keep_versions from the day on which it is known.  A device
 * that joins later dates what preceded its admission by the record alone.
 *
 *	'H' 'v' inode ~t inc op			since end by until time ender in, head
 *	'H' 'n' parent name 0 ~t inc op		since flags type inode n from, two times
 *	'H' 'q' inode ~t inc op			since, content of a version in a held bundle;
 *						no content for a name
 *	'H' 'p' inode ~t inc op			since, origin of a removal in a held bundle
 *	'H' 'Q' inc op				since; such a version replaces this one
 *	'H' 'r' n inode writer			since, writer
 *	'H' 'i' inode				since, writer, row of 'I' without heads
 *	'H' 'x' inode key			since, writer, row of 'X'
 *	'H' 'o' copy writer			since, writer, inode, dot
 *	'H' 'f' inode ~t inc op			since, origins of the versions it follows
 *
 * ~t: clocks run backwards in keys, so that the latest comes first.  writer: the dot of the record
 * that wrote the row; for a collected inode, its last removal.  Concurrent records can remove
 * the same name or end the same copy.  Each has its own row, because any of them may be rejected.
 */
#include "replica/tree/history/history.h"
#include "base/hash.h"
#include "replica/tree/history/alert_rows.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/history/holds.h"
#include "replica/tree/history/spared.h"
#include "replica/tree/names.h"
#include "replica/tree/times.h"

static struct rkey key_of(enum history_row r)
{
	struct rkey k = rows_key(TABLE_HISTORY);

	k.b[k.len++] = (uint8_t)r;
	return k;
}

static struct rkey key_inode(enum history_row r, struct inode_id i)
{
	struct rkey k = key_of(r);

	rows_key_inode(&k, i);
	return k;
}

static void store(void *view, const struct rkey *k, struct bytes value)
{
	struct view *v = view;

	if (!v->skips_history)
		rows_put(v, k, value);
}

static void put_to(struct view *v, const struct history_sink *to, const struct rkey *k,
		   const struct wr *w)
{
	rows_wr(v, w);
	if (!v->bad)
		to->put(to->arg, k, wr_view(w));
}

static void put(struct view *v, const struct rkey *k, const struct wr *w)
{
	put_to(v, &(struct history_sink){store, v}, k, w);
}

/* ---- written ---- */

static int64_t news_ms(struct view *v)
{
	return v->hooks.now ? v->hooks.now(v->hooks.arg) : 0;
}

static int64_t since(struct view *v, const struct record *r)
{
	if (r->wall_ms >= TIMES_EARLIEST_MS && r->in.seq && v->hooks.preceded &&
	    v->hooks.preceded(v->hooks.arg, r->in))
		return r->wall_ms;
	return MAX(r->wall_ms, news_ms(v));
}

static struct rkey key_version(enum history_row r, struct inode_id i, const struct origin *o)
{
	struct rkey k = key_inode(r, i);

	rows_key_name(&k, (struct name_id){~o->t, o->dot.inc, o->dot.op});
	return k;
}

void history_put_version(struct view *v, const struct history_version *h,
			 const struct history_sink *to)
{
	struct rkey k = key_version(ROW_VERSION, h->inode, &h->h.o);
	auto_wr w = {0};

	wr_u64(&w, (uint64_t)h->since_ms);
	wr_u8(&w, (uint8_t)h->end);
	wr_u64(&w, h->by);
	wr_u64(&w, h->until_t);
	wr_u64(&w, (uint64_t)h->until_ms);
	wr_u64(&w, h->ender.inc);
	wr_u64(&w, h->ender.op);
	wr_u64(&w, h->ender_in.inc);
	wr_u64(&w, h->ender_in.seq);
	cells_put_origin(&w, &h->h.o);
	wr_u64(&w, (uint64_t)h->h.mtime_ns);
	wr_bytes(&w, h->h.content);
	put_to(v, to, &k, &w);
}

void history_took(struct view *v, struct inode_id i, const struct head *h, const struct record *r)
{
	struct history_version old = {.inode = i,
				      .h = *h,
				      .since_ms = since(v, r),
				      .until_t = r->t,
				      .until_ms = times_of_record(v, r),
				      .by = r->dot.inc,
				      .ender = r->dot,
				      .ender_in = r->in};

	if (r->kind == REC_INODE)
		old.end = HISTORY_PROMOTED;
	else
		old.end = r->content.dropped ? HISTORY_DROPPED : HISTORY_REPLACED;
	history_put_version(v, &old, &(struct history_sink){store, v});
}

void history_end_as_skipped(struct history_version *h)
{
	h->end = HISTORY_GONE;
	h->by = 0;
	h->until_t = UINT64_MAX;
	h->until_ms = h->h.o.time_ms;
	h->ender = h->h.o.dot;
	h->ender_in = h->h.o.in;
}

bool history_is_skipped(const struct history_version *h)
{
	return h->end == HISTORY_GONE && dot_compare(h->ender, h->h.o.dot) == 0;
}

enum err history_skip(struct view *v, const struct record *r)
{
	const struct rkey inode = rows_key_of_inode(TABLE_INODE, r->inode);

	if (v->skips_history || r->kind != REC_CONTENT || r->content.dropped ||
	    !r->content.content.len)
		return ERR_OK;
	v->bad = ERR_OK;
	if (rows_has(v, &inode))
		return v->bad;
	const struct origin o = {
		.dot = r->dot, .t = r->t, .time_ms = times_of_record(v, r), .in = r->in};
	struct history_version skipped = {.inode = r->inode,
					  .h = {o, r->content.mtime_ns, r->content.content},
					  .since_ms = since(v, r)};

	rows_vector_key(v, r->vec, skipped.h.o.vec);
	history_end_as_skipped(&skipped);
	history_note_import(v, r->t); /* the record may come again, and be applied then */
	history_put_version(v, &skipped, &(struct history_sink){store, v});
	rows_flush(v);
	return v->bad;
}

/* A restored device knows only the bundle in which it has published a version again.  Others may
 * have seen the version in its first bundle, which a checkpoint does not name exactly. */
void history_take_bundle(struct view *v, const struct history_version *imported)
{
	const struct rkey k = key_version(ROW_VERSION, imported->inode, &imported->h.o);
	const struct where in = imported->h.o.in;
	auto_past own = {0};

	if (!in.seq || !rows_get(v, &k, &own.raw) ||
	    !history_read_version(v, &k, wr_view(&own.raw), &own) ||
	    (own.h.o.in.inc == in.inc && own.h.o.in.seq == in.seq))
		return;
	own.h.o.in = in;
	history_put_version(v, &own, &(struct history_sink){store, v});
	rows_flush(v);
}

/* A device may have applied both a version and its end before it loaded a base that has skipped
 * them.  Unless its row says so, the next export takes the version for rejected and omits it. */
void history_take_skip(struct view *v, const struct history_version *imported)
{
	const struct rkey k = key_version(ROW_VERSION, imported->inode, &imported->h.o);
	auto_past own = {0};

	if (!history_is_skipped(imported) || !history_is_lost(v, imported->h.o.dot) ||
	    !rows_get(v, &k, &own.raw) || !history_read_version(v, &k, wr_view(&own.raw), &own) ||
	    history_is_skipped(&own) || !history_is_lost(v, own.ender))
		return;
	history_end_as_skipped(&own);
	history_note_import(v, own.h.o.t);
	history_put_version(v, &own, &(struct history_sink){store, v});
	rows_flush(v);
}

/* A version may have been imported as ended before its own record came. */
static void drop_imported(struct view *v, struct inode_id file, const struct origin *version)
{
	const struct rkey k = key_version(ROW_VERSION, file, version);

	if (version->t <= rows_counted(v, ROW_IMPORTED) && rows_has(v, &k))
		rows_del(v, &k);
}

void history_copy_again(struct view *v, struct inode_id file, struct dot dot,
			const struct record *r)
{
	struct rkey k = key_inode(ROW_ORIGIN, hash_copy_id(file, dot));
	auto_wr w = {0};

	rows_key_inode(&k, (struct inode_id){r->dot.inc, r->dot.op});
	history_rows_put_head(&w, since(v, r), r->dot);
	ids_key_inode(&w, file);
	ids_key_inode(&w, (struct inode_id){dot.inc, dot.op});
	put(v, &k, &w);
}

void history_copy(struct view *v, struct inode_id file, struct dot dot, const struct record *r)
{
	history_copy_again(v, file, dot, r);
	if (r->kind == REC_INODE)
		drop_imported(v, r->inode, &(struct origin){.dot = dot, .t = r->ino.origin.t});
}

/* Whether the author of r may have seen versions that r does not go back to.  That must not hang on
 * what has come here by now: such a version stands beside r, or what replaced it does; or it was
 * taken away before r, which saw it; or the author of what r goes on from had seen it. */
static bool saw_others(struct view *v, const struct record *r)
{
	auto_inode before = {0}, after = {0};

	v->old = true;
	(void)cells_inode(v, r->inode, &before);
	v->old = false;
	bool others = cells_inode(v, r->inode, &after) && after.heads_count > 1;
	others |= before.gone_count > 0;
	for (uint32_t k = 0; k < before.heads_count && !others; k++) {
		struct rkey f = key_version(ROW_FOLLOWS, r->inode, &before.heads[k].o);
		others = rows_has(v, &f);
	}
	return others;
}

void history_note_import(struct view *v, uint64_t t)
{
	const struct rkey k = rows_key_view(ROW_IMPORTED);

	if (t <= rows_counted(v, ROW_IMPORTED))
		return;
	wr_u64(rows_begin(v, &k), t);
	rows_end(v);
}

/* Complete the origins of which only the dot is known, from the versions that precede time t.  An
 * origin keeps the timestamp 0 if the history lacks its version. */
static void complete_origins(struct view *v, struct inode_id inode, uint64_t t,
			     struct origin *origins, uint32_t count)
{
	struct walk w = history_versions(inode, t);
	auto_past h = {0};
	uint32_t missing = 0;

	for (uint32_t k = 0; k < count; k++)
		missing += origins[k].t == 0;
	for (uint32_t n = 0; missing && n < HISTORY_FOLLOWS_LOOKS; n++) {
		if (!history_versions_next(v, &w, &h))
			return;
		for (uint32_t k = 0; k < count && missing; k++) {
			if (origins[k].t || dot_compare(origins[k].dot, h.h.o.dot) != 0)
				continue;
			origins[k] = h.h.o;
			missing--;
		}
	}
}

/* A device that has loaded a checkpoint applies records before it has fetched the history.  The row
 * therefore keeps the dots of bases that the history lacks, and history_follows() looks again. */
void history_followed(struct view *v, const struct record *r)
{
	const struct origin o = {.dot = r->dot, .t = r->t};
	const uint32_t count = MIN(r->content.bases_count, (uint32_t)HISTORY_FOLLOWS_MAX);
	struct rkey k = key_version(ROW_FOLLOWS, r->inode, &o);
	struct origin bases[HISTORY_FOLLOWS_MAX];
	auto_wr row = {0};

	drop_imported(v, r->inode, &o);
	if (!saw_others(v, r))
		return;
	for (uint32_t n = 0; n < count; n++)
		bases[n] = (struct origin){.dot = r->content.bases[n]};
	complete_origins(v, r->inode, r->t, bases, count);
	wr_u64(&row, (uint64_t)since(v, r));
	for (uint32_t n = 0; n < count; n++)
		cells_put_origin(&row, &bases[n]);
	put(v, &k, &row);
}

void history_name_ended(struct view *v, struct history_name *h, const struct record *r)
{
	struct rkey k = key_inode(ROW_NAME, h->parent);
	auto_wr w = {0};

	h->until = record_stamp(r);
	h->until_ms = times_of_record(v, r);
	h->since_ms = since(v, r);
	rows_key_text(&k, (struct bytes){h->name, h->name_len});
	rows_key_name(&k, (struct name_id){~h->until.t, h->until.inc, r->dot.op});
	wr_u64(&w, (uint64_t)h->since_ms);
	wr_u8(&w, h->moved);
	wr_u8(&w, (uint8_t)h->type);
	ids_key_inode(&w, h->inode);
	ids_key_name(&w, h->n);
	wr_u64(&w, h->from_t);
	wr_u64(&w, (uint64_t)h->from_ms);
	wr_u64(&w, (uint64_t)h->until_ms);
	put(v, &k, &w);
}

void history_removed(struct view *v, const struct record *r)
{
	struct rkey k = key_of(ROW_REMOVED);
	auto_wr w = {0};

	rows_key_name(&k, r->link.name);
	rows_key_inode(&k, r->inode);
	rows_key_inode(&k, (struct inode_id){r->dot.inc, r->dot.op});
	history_rows_put_head(&w, since(v, r), r->dot);
	put(v, &k, &w);
}

static struct rkey key_held_base(struct dot version)
{
	return key_inode(ROW_HELD_BASE, (struct inode_id){version.inc, version.op});
}

bool history_is_held_base(struct view *v, struct dot version)
{
	const struct rkey k = key_held_base(version);

	return rows_has(v, &k);
}

static enum err hold_removal(struct view *v, const struct record *r)
{
	struct origin removal = {.dot = r->dot, .t = r->t, .in = r->in};
	const struct rkey k = key_version(ROW_HELD_REMOVAL, r->inode, &removal);
	auto_wr w = {0};

	v->bad = ERR_OK;
	rows_vector_key(v, r->vec, removal.vec);
	wr_u64(&w, (uint64_t)news_ms(v));
	cells_put_origin(&w, &removal);
	put(v, &k, &w);
	rows_flush(v);
	return v->bad;
}

enum err history_hold(struct view *v, const struct record *r)
{
	const struct origin o = {.dot = r->dot, .t = r->t};
	const struct rkey k = key_version(ROW_HELD, r->inode, &o);
	struct bytes content = {NULL, 0};

	if (r->kind == REC_LINK && !r->link.has_place)
		return hold_removal(v, r);
	if (r->kind == REC_CONTENT && !r->content.dropped)
		content = r->content.content;
	if (r->kind == REC_INODE && r->ino.has_origin)
		content = r->ino.origin.content;
	if (!content.len && r->kind != REC_LINK)
		return ERR_OK;
	v->bad = ERR_OK;
	for (uint32_t n = 0; r->kind == REC_CONTENT && n < r->content.bases_count; n++) {
		const struct rkey base = key_held_base(r->content.bases[n]);

		wr_u64(rows_begin(v, &base), (uint64_t)news_ms(v));
		rows_end(v);
	}
	struct wr *w = rows_begin(v, &k);

	wr_u64(w, (uint64_t)news_ms(v));
	wr_bytes(w, content);
	rows_end(v);
	rows_flush(v);
	return v->bad;
}

bool history_has_held(struct view *v, struct inode_id file)
{
	const struct rkey k = key_inode(ROW_HELD, file);

	return rows_any(v, &k);
}

/* Raise *since_ms to the date at which a name of a file was removed.  False: it is not known. */
static bool date_removal(struct view *v, const struct link_row *l, int64_t *since_ms)
{
	struct walk w = history_formers(l->n);
	struct bytes value;
	bool is_known = false;

	rows_key_inode(&w.prefix, l->id);
	while (rows_each_peek(v, &w, &value)) {
		struct rd r = rd_of(value);
		const int64_t date_ms = (int64_t)rd_u64(&r);

		*since_ms = MAX(*since_ms, date_ms);
		is_known = true;
	}
	return is_known;
}

void history_removal(struct view *v, const struct inode_row *i, struct history_version *ret)
{
	const int64_t now_ms = MAX(news_ms(v), i->wall_ms);
	struct walk w = cells_links(i->id);
	auto_link l = {0};
	struct origin last = i->heads_count ? i->heads[0].o : (struct origin){.t = 0};
	int64_t since_ms = i->wall_ms;
	bool has_names = false, dated = false;

	while (cells_links_next(v, &w, &l)) {
		dated |= date_removal(v, &l, &since_ms);
		for (uint32_t k = 0; k < l.count; k++)
			if (!has_names || l.heads[k].o.t > last.t)
				last = l.heads[k].o;
		has_names = true;
	}
	*ret = (struct history_version){.inode = i->id,
					.since_ms = dated || !has_names ? since_ms : now_ms,
					.until_t = UINT64_MAX,
					.until_ms = now_ms,
					.end = HISTORY_GONE,
					.ender = last.dot,
					.ender_in = last.in};
}

void history_rows_of_inode(struct view *v, const struct inode_row *i,
			   const struct history_version *removal, const struct history_sink *to)
{
	const struct rkey k = key_inode(ROW_INODE, i->id);
	struct history_version last = *removal;
	struct inode_row bare = *i;
	auto_wr w = {0};

	for (uint32_t n = 0; n < i->heads_count; n++) {
		last.h = i->heads[n];
		history_put_version(v, &last, to);
	}
	bare.heads_count = bare.gone_count = bare.discards_count = 0;
	bare.listed = 0;
	bare.tidied = bare.is_orphan = false;
	history_rows_put_head(&w, MAX(last.since_ms, last.until_ms), last.ender);
	cells_write_inode(&w, &bare);
	put_to(v, to, &k, &w);
}

void history_row_of_xattr(struct view *v, const struct rkey *row, struct bytes value,
			  const struct history_version *removal, const struct history_sink *to)
{
	struct rkey k = key_of(ROW_XATTR);
	auto_wr w = {0};

	rows_key_part(&k, (struct bytes){row->b + 1, row->len - 1});
	history_rows_put_head(&w, MAX(removal->since_ms, removal->until_ms), removal->ender);
	wr_bytes(&w, value);
	put_to(v, to, &k, &w);
}

/* An inode is collected in steps.  After its names have gone, its row has the last removal. */
static void find_removal(struct view *v, const struct inode_row *i, struct history_version *ret)
{
	const struct rkey k = key_inode(ROW_INODE, i->id);
	struct bytes value;

	history_removal(v, i, ret);
	if (ret->ender.op || !rows_peek(v, &k, &value))
		return;
	struct rd r = rd_of(value);

	ret->ender = history_rows_get_head(&r, NULL);
}

void history_forget(struct view *v, const struct inode_row *i)
{
	struct history_version removal;

	find_removal(v, i, &removal);
	history_rows_of_inode(v, i, &removal, &(struct history_sink){store, v});
}

void history_forget_xattr(struct view *v, const struct inode_row *i, const struct rkey *row,
			  struct bytes value)
{
	struct history_version removal;

	find_removal(v, i, &removal);
	history_row_of_xattr(v, row, value, &removal, &(struct history_sink){store, v});
}

/* ---- asked ---- */

static bool damaged(struct view *v, const struct rd *r)
{
	if (r->bad)
		rows_fail(v, fail(ERR_DAMAGED));
	return v->bad;
}

struct walk history_held_removals(struct inode_id file)
{
	return (struct walk){.prefix = key_inode(ROW_HELD_REMOVAL, file)};
}

bool history_held_removals_next(struct view *v, struct walk *w, struct origin *ret)
{
	auto_wr value = {0};

	if (!rows_each(v, w, &value))
		return false;
	struct rd r = rd_of(wr_view(&value));

	(void)rd_u64(&r);
	*ret = cells_get_origin(&r);
	return !damaged(v, &r);
}

struct walk history_versions(struct inode_id inode, uint64_t t)
{
	struct walk w = {.prefix = key_inode(ROW_VERSION, inode), .begun = true};

	w.at = w.prefix;
	rows_key_name(&w.at, (struct name_id){~t, 0, 0});
	return w;
}

bool history_read_version(struct view *v, const struct rkey *k, struct bytes value,
			  struct history_version *h)
{
	struct rd r = {.at = k->b + 2, .end = k->b + k->len};

	h->inode = ids_rd_key_inode(&r);
	r = rd_of(value);
	h->since_ms = (int64_t)rd_u64(&r);
	h->end = rd_u8(&r);
	h->by = rd_u64(&r);
	h->until_t = rd_u64(&r);
	h->until_ms = (int64_t)rd_u64(&r);
	h->ender.inc = rd_u64(&r);
	h->ender.op = rd_u64(&r);
	h->ender_in.inc = rd_u64(&r);
	h->ender_in.seq = rd_u64(&r);
	h->h.o = cells_get_origin(&r);
	h->h.mtime_ns = (int64_t)rd_u64(&r);
	h->h.content = rd_bytes(&r, rd_left(&r));
	return !damaged(v, &r);
}

bool history_versions_next(struct view *v, struct walk *w, struct history_version *h)
{
	return rows_each(v, w, &h->raw) && history_read_version(v, &w->at, wr_view(&h->raw), h);
}

void history_head(struct view *v, const struct inode_row *i, uint32_t k,
		  struct history_version *ret)
{
	wr_reset(&ret->raw);
	wr_bytes(&ret->raw, i->heads[k].content);
	rows_wr(v, &ret->raw);
	ret->inode = i->id;
	ret->h = i->heads[k];
	ret->h.content = wr_view(&ret->raw);
	ret->since_ms = 0;
	ret->until_t = 0;
	ret->until_ms = 0;
	ret->end = 0;
	ret->by = 0;
	ret->ender = (struct dot){0, 0};
	ret->ender_in = (struct where){0, 0};
}

void history_version_fini(struct history_version *h)
{
	wr_fini(&h->raw);
	*h = (struct history_version){0};
}

struct walk history_names(struct inode_id parent, struct bytes name)
{
	struct walk w = {.prefix = key_inode(ROW_NAME, parent)};

	rows_key_text(&w.prefix, name);
	return w;
}

struct walk history_names_until(struct inode_id parent, struct bytes name, uint64_t t)
{
	struct walk w = history_names(parent, name);

	w.begun = true;
	w.at = w.prefix;
	rows_key_name(&w.at, (struct name_id){~t, 0, 0});
	return w;
}

bool history_read_name(struct view *v, const struct rkey *k, struct bytes value,
		       struct history_name *h)
{
	struct bytes name;
	struct rd r;

	if (!rows_key_place(k, 2, &h->parent, &name, &r)) {
		rows_fail(v, fail(ERR_DAMAGED));
		return false;
	}
	h->name_len = (uint16_t)name.len;
	memcpy(h->name, name.at, name.len);
	struct name_id until = ids_rd_key_name(&r);
	h->until = (struct stamp){~until.t, until.inc};
	h->until_op = history_writer_of(v, k, value).op;
	r = rd_of(value);
	h->since_ms = (int64_t)rd_u64(&r);
	h->moved = rd_u8(&r);
	h->type = rd_u8(&r);
	h->inode = ids_rd_key_inode(&r);
	h->n = ids_rd_key_name(&r);
	h->from_t = rd_u64(&r);
	h->from_ms = (int64_t)rd_u64(&r);
	h->until_ms = (int64_t)rd_u64(&r);
	return !damaged(v, &r);
}

bool history_names_next(struct view *v, struct walk *w, struct history_name *h)
{
	auto_wr value = {0};

	return rows_each(v, w, &value) && history_read_name(v, &w->at, wr_view(&value), h);
}

bool history_is_lost(struct view *v, struct dot record)
{
	return record.op && v->hooks.has_record && !v->hooks.has_record(v->hooks.arg, record);
}

/* Walk to the next row whose writer the tree has. */
static bool next_accepted(struct view *v, struct walk *w)
{
	struct bytes value;

	while (rows_each_peek(v, w, &value))
		if (!history_is_lost(v, history_writer_of(v, &w->at, value)))
			return true;
	return false;
}

struct walk history_formers(struct name_id n)
{
	struct walk w = {.prefix = key_of(ROW_REMOVED)};

	rows_key_name(&w.prefix, n);
	return w;
}

bool history_formers_next(struct view *v, struct walk *w, struct inode_id *ret)
{
	const struct inode_id previous =
		w->begun ? rows_key_inode_at(&w->at, w->prefix.len) : (struct inode_id){0, 0};

	while (next_accepted(v, w)) {
		struct rd r = {.at = w->at.b + w->prefix.len, .end = w->at.b + w->at.len};

		*ret = ids_rd_key_inode(&r);
		if (damaged(v, &r))
			return false;
		if (!inode_equal(*ret, previous))
			return true;
	}
	return false;
}

bool history_name_after(struct view *v, struct inode_id parent, struct bytes after,
			uint8_t ret[NAME_BYTES_MAX], size_t *len)
{
	struct rkey prefix = key_inode(ROW_NAME, parent), at = prefix;
	struct bytes name;
	struct rd r;

	rows_key_after(&at, after); /* also of none: no name is empty */
	if (!rows_next(v, &at, prefix.len, false, &at, NULL) ||
	    !rows_key_place(&at, 2, &parent, &name, &r))
		return false;
	memcpy(ret, name.at, name.len);
	*len = name.len;
	return true;
}

struct dot history_last_removal(struct view *v, struct inode_id id)
{
	const struct rkey k = key_inode(ROW_INODE, id);
	struct history_version removal;
	auto_inode i = {0};
	struct bytes value;

	if (!cells_inode(v, id, &i))
		return rows_peek(v, &k, &value) ? history_writer_of(v, &k, value) : (struct dot){0};
	history_removal(v, &i, &removal);
	return removal.ender;
}

bool history_inode(struct view *v, struct inode_id id, struct inode_row *ret)
{
	struct rkey k = key_inode(ROW_INODE, id);

	if (!rows_get(v, &k, &ret->raw))
		return false;
	struct rd r = rd_of(wr_view(&ret->raw));

	(void)rd_span(&r, HISTORY_VALUE_HEAD);
	return cells_read_inode(v, id, rd_bytes(&r, rd_left(&r)), ret);
}

bool history_xattr(struct view *v, struct inode_id id, struct bytes after, struct wr *key,
		   struct wr *value)
{
	struct rkey prefix = key_inode(ROW_XATTR, id), at = prefix;
	auto_wr row = {0};

	rows_key_part(&at, after);
	while (rows_next(v, &at, prefix.len, true, &at, &row)) {
		struct rd r = rd_of(wr_view(&row));

		(void)rd_span(&r, HISTORY_VALUE_HEAD + 16); /* and its stamp */
		if (!rd_u8(&r))
			continue; /* it was taken away */
		wr_reset(key);
		wr_raw(key, at.b + prefix.len, at.len - prefix.len);
		wr_reset(value);
		wr_bytes(value, rd_bytes(&r, rd_left(&r)));
		rows_wr(v, key);
		rows_wr(v, value);
		return !damaged(v, &r);
	}
	return false;
}

bool history_origin(struct view *v, struct inode_id id, struct inode_id *file, struct dot *dot)
{
	struct walk origins = {.prefix = key_inode(ROW_ORIGIN, id)};
	auto_wr w = {0};

	if (!inode_derived(id) || !rows_each(v, &origins, &w))
		return false;
	struct rd r = rd_of(wr_view(&w));
	(void)rd_span(&r, HISTORY_VALUE_HEAD);
	*file = ids_rd_key_inode(&r);
	struct inode_id d = ids_rd_key_inode(&r);
	*dot = (struct dot){d.inc, d.op};
	return !damaged(v, &r);
}

bool history_was_copy(struct view *v, const struct history_version *h)
{
	struct inode_id file;
	struct dot dot;

	return history_origin(v, hash_copy_id(h->inode, h->h.o.dot), &file, &dot);
}

bool history_was_accepted_copy(struct view *v, const struct history_version *h)
{
	struct walk w = {.prefix = key_inode(ROW_ORIGIN, hash_copy_id(h->inode, h->h.o.dot))};

	return next_accepted(v, &w);
}

/* Read the row that history_followed() has written.  Returns the number of its bases. */
static uint32_t read_bases(struct view *v, struct inode_id inode, const struct origin *o,
			   struct origin ret[HISTORY_FOLLOWS_MAX])
{
	struct rkey k = key_version(ROW_FOLLOWS, inode, o);
	auto_wr w = {0};
	uint32_t count = 0;

	if (!rows_get(v, &k, &w))
		return 0;
	struct rd r = rd_of(wr_view(&w));
	(void)rd_u64(&r);
	while (count < HISTORY_FOLLOWS_MAX && rd_left(&r))
		ret[count++] = cells_get_origin(&r);
	return damaged(v, &r) ? 0 : count;
}

bool history_sole_base(struct view *v, struct inode_id inode, const struct origin *o,
		       struct dot *ret)
{
	struct origin bases[HISTORY_FOLLOWS_MAX];

	if (read_bases(v, inode, o, bases) != 1)
		return false;
	*ret = bases[0].dot;
	return true;
}

uint32_t history_follows(struct view *v, struct inode_id inode, const struct origin *o,
			 struct origin ret[HISTORY_FOLLOWS_MAX])
{
	const uint32_t count = read_bases(v, inode, o, ret);
	uint32_t known = 0;

	if (!count)
		return 0;
	complete_origins(v, inode, o->t, ret, count);
	if (inode_derived(inode)) /* a liar may have dated its first version later */
		complete_origins(v, inode, UINT64_MAX, ret, count);
	for (uint32_t n = 0; n < count; n++)
		if (ret[n].t && !history_is_lost(v, ret[n].dot))
			ret[known++] = ret[n];
	return known;
}

struct dot history_writer_of(struct view *v, const struct rkey *k, struct bytes value)
{
	struct history_version version;
	struct rd r = rd_of(value);

	switch (k->b[1]) {
	case ROW_VERSION:
		return history_read_version(v, k, value, &version) ? version.ender
								   : (struct dot){0};
	case ROW_NAME:
	case ROW_FOLLOWS: {
		const struct inode_id dot = rows_key_inode_at(k, k->len - DOT_LEN);

		return (struct dot){dot.inc, dot.op};
	}
	case ROW_CONFLICT:
	case ROW_HELD:
	case ROW_HELD_BASE:
	case ROW_HELD_REMOVAL:
		return (struct dot){0};
	default:
		return history_rows_get_head(&r, NULL);
	}
}

/* ---- expiry ---- */

/* Whether versions of the file stand beside each other yet: what they follow is asked for. */
static bool is_contested(struct view *v, const struct rkey *k)
{
	struct rd r = {.at = k->b + 2, .end = k->b + k->len};
	auto_inode i = {0};

	return k->b[1] == ROW_FOLLOWS && cells_inode(v, ids_rd_key_inode(&r), &i) &&
	       i.heads_count > 1;
}

/* Return true if a row is about something that an undecided mass change replaced or removed. */
static bool is_protected(struct view *v, const struct rkey *k, struct bytes value)
{
	struct rd key = {.at = k->b + 2, .end = k->b + k->len}, row = rd_of(value);
	struct stamp ended = {0, 0};

	(void)rd_u64(&row);
	if (k->b[1] == ROW_NAME) {
		(void)rd_u16(&row);
		return alert_rows_protects(v, ids_rd_key_inode(&row), ended);
	}
	if (k->b[1] == ROW_REMOVED)
		(void)ids_rd_key_name(&key);
	if (k->b[1] == ROW_VERSION) {
		(void)rd_u8(&row);
		ended.inc = rd_u64(&row);
		ended.t = rd_u64(&row);
	}
	return alert_rows_protects(v, ids_rd_key_inode(&key), ended);
}

static bool has_placed_name(struct view *v, struct inode_id file, bool pinned)
{
	struct walk w = cells_links(file);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (l.heads[k].has_place && l.heads[k].pinned == pinned)
				return true;
	return false;
}

/* Return true if a file has a name whose place another file claims too. */
static bool has_name_conflict(struct view *v, struct inode_id file, struct name_id name)
{
	auto_link l = {0};
	struct place_row other;

	if (!cells_link(v, file, name, &l))
		return false;
	for (const struct link_head *h = l.heads; h < l.heads + l.count; h++) {
		if (!h->has_place)
			continue;
		struct walk w = cells_places(h->place.parent, h->place.name);

		while (cells_places_next(v, &w, &other))
			if (!inode_equal(other.i, file))
				return true;
	}
	return false;
}

/* Return true if the history has an earlier version of the file than the one that a key names. */
static bool has_earlier_version(struct view *v, const struct rkey *k)
{
	struct rd key = {.at = k->b + 2, .end = k->b + k->len};
	const struct inode_id file = ids_rd_key_inode(&key);
	const uint64_t t = ~ids_rd_key_name(&key).t;
	struct walk w = history_versions(file, t - 1);
	auto_past earlier = {0};

	return history_versions_next(v, &w, &earlier);
}

/* Return true if a copy was made of a version that is still in the history of its file. */
static bool has_original(struct view *v, struct inode_id copy)
{
	struct origin original = {0};
	struct inode_id file;

	if (history_origin(v, copy, &file, &original.dot))
		complete_origins(v, file, UINT64_MAX, &original, 1);
	return original.t != 0;
}

/*
 * Return true if only the collector of contents may delete a row, or if the row still serves it.
 * The removal of a name dates the file's last versions, and leads to the base of a conflict.  So
 * does the origin of a copy, which is a conflict for as long as its name is pinned.  Without the
 * list of versions that an edit follows, a version that its author only saw could become the base.
 * Without the origin of a copy, the version that was that copy could become the base.
 */
static bool is_for_collector(struct view *v, const struct rkey *k)
{
	struct rd key = {.at = k->b + 2, .end = k->b + k->len};
	auto_inode i = {0};

	if (k->b[1] == ROW_ORIGIN) {
		const struct inode_id copy = ids_rd_key_inode(&key);

		return has_placed_name(v, copy, true) || has_original(v, copy);
	}
	if (k->b[1] == ROW_FOLLOWS)
		return has_earlier_version(v, k);
	if (k->b[1] != ROW_REMOVED)
		return k->b[1] == ROW_VERSION;
	const struct name_id name = ids_rd_key_name(&key);
	const struct inode_id file = ids_rd_key_inode(&key);
	const struct rkey versions = key_inode(ROW_VERSION, file);

	if (!cells_inode(v, file, &i))
		return rows_any(v, &versions);
	/* A concurrent edit may have given the name back to the file. */
	return !has_placed_name(v, file, false) || has_name_conflict(v, file, name);
}

/* A file that was edited on two devices, or edited and removed, has its base among its versions. */
static bool may_be_base(struct view *v, const struct rkey *k)
{
	auto_inode i = {0};

	return cells_inode(v, rows_key_inode_at(k, HISTORY_KEY_HEAD), &i) &&
	       (i.heads_count > 1 || (!i.listed && !has_placed_name(v, i.id, false)));
}

/* Return true if a row has the name or the attributes of a removed inode, and find that inode. */
static bool describes_removed(struct view *v, const struct rkey *k, struct bytes value,
			      struct inode_id *ret)
{
	struct history_name name;

	if (k->b[1] == ROW_INODE || k->b[1] == ROW_XATTR)
		*ret = rows_key_inode_at(k, HISTORY_KEY_HEAD);
	else if (k->b[1] == ROW_NAME && history_read_name(v, k, value, &name) && !name.moved)
		*ret = name.inode;
	else
		return false;
	return true;
}

/* Return true if a row is needed to list and restore the last readable version of a file. */
static bool is_spared(struct view *v, const struct rkey *k, struct bytes value)
{
	struct history_version version;
	struct inode_id inode;

	if (k->b[1] == ROW_VERSION)
		return history_read_version(v, k, value, &version) &&
		       spared_has(v, version.inode, &version.h.o.dot);
	return describes_removed(v, k, value, &inode) && spared_has(v, inode, NULL);
}

/* Return true if a hold covers a row.  The held files also need the directories that they were in,
 * whichever device has moved or removed those since. */
static bool is_on_hold(struct view *v, const struct rkey *k, struct bytes value)
{
	struct rd row = rd_of(value);
	const int64_t since_ms = (int64_t)rd_u64(&row);
	struct history_name name;
	auto_inode inode = {0};

	if (holds_cover_stored(v, history_writer_of(v, k, value), since_ms))
		return true;
	if (!holds_begin_between(v, INT64_MIN, since_ms))
		return false;
	if (k->b[1] == ROW_NAME && history_read_name(v, k, value, &name))
		return name.type == TYPE_DIR && holds_need_directory(v, name.from_ms, since_ms);
	if (k->b[1] == ROW_INODE &&
	    history_inode(v, rows_key_inode_at(k, HISTORY_KEY_HEAD), &inode))
		return inode.type == TYPE_DIR && holds_need_directory(v, inode.made_ms, since_ms);
	return false;
}

bool history_outlasts_expiry(struct view *v, const struct rkey *k, struct bytes value)
{
	return is_contested(v, k) || is_protected(v, k, value) || is_spared(v, k, value) ||
	       is_on_hold(v, k, value) ||
	       (k->b[1] == ROW_VERSION ? may_be_base(v, k) : is_for_collector(v, k));
}

static bool may_delete(struct view *v, const struct rkey *k, struct bytes value,
		       const struct history_expiry *expiry)
{
	if (is_for_collector(v, k) || is_spared(v, k, value) || is_on_hold(v, k, value))
		return false;
	return !expiry->defers || !expiry->defers(expiry->arg, history_writer_of(v, k, value));
}

/* The row in hand: gone, dated anew, or left. */
static void sweep_row(struct view *v, const struct rkey *k, struct bytes value,
		      const struct history_expiry *expiry, bool has_collector)
{
	struct rd r = rd_of(value);
	const int64_t end_ms = (int64_t)rd_u64(&r);
	const bool expired = end_ms < expiry->cutoff_ms;

	if (k->b[1] == ROW_HELD || k->b[1] == ROW_HELD_BASE || k->b[1] == ROW_HELD_REMOVAL)
		return;
	const bool lasts = is_contested(v, k);

	/* The row keeps its date, so that it goes when the alert ends. */
	if (!r.bad && !lasts && expired && is_protected(v, k, value))
		return;
	if (r.bad || (!lasts && expired && (!has_collector || may_delete(v, k, value, expiry)))) {
		rows_del(v, k);
		return;
	}
	if (!lasts && end_ms <= expiry->today_ms + HISTORY_AHEAD_MS)
		return;
	struct wr *w = rows_begin(v, k);
	wr_u64(w, (uint64_t)expiry->today_ms);
	wr_bytes(w, rd_bytes(&r, rd_left(&r)));
	rows_end(v);
}

enum history_found history_scan(struct view *v, struct rkey *at,
				const struct history_expiry *expiry, struct history_version *ret)
{
	v->bad = ERR_OK;
	if (!at->len)
		*at = rows_key(TABLE_HISTORY);
	if (!rows_next(v, at, 1, true, at, &ret->raw))
		return HISTORY_FOUND_END;
	if (at->b[1] == ROW_VERSION)
		return history_read_version(v, at, wr_view(&ret->raw), ret) ? HISTORY_FOUND_VERSION
									    : HISTORY_FOUND_END;
	if (at->b[1] == ROW_HELD) {
		struct rd r = rd_of(wr_view(&ret->raw));

		ret->since_ms = (int64_t)rd_u64(&r);
		ret->h.content = rd_bytes(&r, rd_left(&r));
		return damaged(v, &r) ? HISTORY_FOUND_END : HISTORY_FOUND_HELD;
	}
	if (!expiry)
		return HISTORY_FOUND_OTHER;
	struct history_name name;

	sweep_row(v, at, wr_view(&ret->raw), expiry, true);
	rows_flush(v);
	if (at->b[1] != ROW_NAME || !history_read_name(v, at, wr_view(&ret->raw), &name) ||
	    name.since_ms < expiry->cutoff_ms)
		return HISTORY_FOUND_OTHER;
	ret->since_ms = name.since_ms;
	ret->until_ms = name.until_ms;
	return HISTORY_FOUND_NAME;
}

bool history_next_held(struct view *v, struct rkey *at, struct bytes *ret)
{
	v->bad = ERR_OK;
	if (!at->len)
		*at = key_of(ROW_HELD);
	if (!rows_next(v, at, 2, true, at, NULL) || !rows_peek(v, at, ret))
		return false;
	struct rd r = rd_of(*ret);

	(void)rd_u64(&r);
	*ret = rd_bytes(&r, rd_left(&r));
	return !damaged(v, &r);
}

enum err history_delete(struct view *v, const struct history_version *h)
{
	const struct rkey k = key_version(ROW_VERSION, h->inode, &h->h.o);

	rows_del(v, &k);
	rows_flush(v);
	return v->bad;
}

static bool leave_to_collector(void *sweep, struct dot writer)
{
	(void)writer;
	((struct history_sweep *)sweep)->has_garbage = true;
	return true;
}

enum err history_sweep(struct view *v, struct history_sweep *s, uint64_t now_usec, int64_t wall_ms,
		       int64_t keep_ms)
{
	const struct history_expiry expiry = {.today_ms = wall_ms,
					      .cutoff_ms = wall_ms - keep_ms,
					      .defers = leave_to_collector,
					      .arg = s};
	bool beyond = s->at.len > 0, more = keep_ms != 0;
	auto_wr value = {0};

	if (s->due_usec > now_usec)
		return ERR_OK;
	v->bad = ERR_OK;
	if (!beyond)
		s->at = rows_key(TABLE_HISTORY);
	for (uint32_t n = 0; n < HISTORY_SWEEP_ROWS && more; n++) {
		more = rows_next(v, &s->at, 1, beyond, &s->at, &value);
		if (more)
			sweep_row(v, &s->at, wr_view(&value), &expiry, s->has_collector);
		beyond = true;
	}
	rows_flush(v);
	if (!more)
		s->at.len = 0;
	s->due_usec = now_usec + (more ? HISTORY_SWEEP_USEC : HISTORY_PASS_USEC);
	return v->bad;
}
