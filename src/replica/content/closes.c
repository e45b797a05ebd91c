// SPDX-License-Identifier: MIT
/*
 * closes.c - tell other devices when a file is closed: see closes.h
 *
 * Rows: TABLE_NOTE, 'o', inode -> nothing
 */
#include "replica/content/closes.h"
#include "replica/content/close_record.h"
#include "replica/content/content_impl.h"
#include "replica/db/schema.h"
#include "replica/tree/cells.h"

static constexpr size_t PREFIX_LEN = 2;

struct row_key {
	uint8_t b[PREFIX_LEN + INODE_ID_LEN];
};

static struct row_key key_of(struct inode_id file)
{
	struct row_key key = {{TABLE_NOTE, 'o'}};

	bytes_put_be64(key.b + PREFIX_LEN, file.inc);
	bytes_put_be64(key.b + PREFIX_LEN + sizeof(uint64_t), file.op);
	return key;
}

static void request_review(struct content *c)
{
	c->closes.is_due = true;
	content_note_due(c, 0);
}

void closes_start(struct content *c, bool is_shared)
{
	const struct row_key first = key_of((struct inode_id){});
	struct bytes key, value;

	c->closes.is_shared = is_shared;
	if (!kv_next_in(c->k.kv, BYTES_OF(first.b), PREFIX_LEN, false, &key, &value))
		request_review(c);
}

static enum err emit_record(struct content *c, struct step *s, struct inode_id file)
{
	struct record r = {
		.kind = REC_ATTR,
		.inode = file,
		.attr = {.field = ATTR_XATTR, .xattr.key = bytes_text(CLOSE_RECORD_KEY)}};
	struct reserved at = {};
	struct view_attr attr;
	enum err e = view_stat(c->k.view, file, &attr);

	if (e)
		return e;
	outbox_reserve(c->k.outbox, s, &at);
	at.wall_ms = attr.ctime_ns / 1000000; /* Closing a file does not change its ctime. */
	e = outbox_emit_at(c->k.outbox, s, &at, &r);
	vector_unref(at.vec);
	return e;
}

/* Get the row of a file that has a name.  A conflict copy has none. */
static bool get_named(struct content *c, struct inode_id file, struct inode_row *ret)
{
	return view_is_shown(c->k.view, file) && cells_inode(c->k.view, file, ret);
}

enum err closes_promise(struct content *c, struct step *s, struct inode_id file)
{
	auto_inode inode = {};

	if (!c->closes.is_shared || c->ended || !get_named(c, file, &inode))
		return ERR_OK;
	const struct stamp last = close_record_stamp(c->k.view, file);

	if (last.t && !outbox_is_foreign(c->k.outbox, last.inc))
		return ERR_OK;
	return emit_record(c, s, file);
}

enum err closes_note_version(struct content *c, struct inode_id file)
{
	const struct row_key key = key_of(file);

	return kv_put(c->k.kv, BYTES_OF(key.b), bytes_text(""));
}

void closes_review(struct content *c, struct inode_id file)
{
	const struct row_key key = key_of(file);
	struct bytes value;

	if (!kv_get(c->k.kv, BYTES_OF(key.b), &value))
		request_review(c);
}

void closes_note_release(struct content *c, uint64_t file)
{
	const struct file *f = content_file(c, file);

	if (f && f->writers == 1)
		closes_review(c, f->inode);
}

/* Return true if a file has a writer, or a draft whose version will follow. */
static bool is_unfinished(struct content *c, struct inode_id file)
{
	for (const struct file *f = *content_bucket(c, file); f; f = f->next_by_inode) {
		if (!inode_equal(f->inode, file))
			continue;
		if (f->writers)
			return true;
		if (!f->held &&
		    (f->active || f->sealing)) /* A held draft may never be committed. */
			return true;
	}
	return false;
}

/* Return true if other devices wait for this one to close a file. */
static bool is_awaited(struct content *c, struct inode_id file)
{
	auto_inode inode = {};

	if (!get_named(c, file, &inode))
		return false;
	for (uint32_t k = 0; k < inode.heads_count; k++) {
		const struct origin *version = &inode.heads[k].o;

		if (!outbox_is_foreign(c->k.outbox, version->dot.inc) &&
		    close_record_state_of(c->k.view, file, version) == CLOSE_AWAITED)
			return true;
	}
	return false;
}

static enum err next_row(struct content *c, struct inode_id *file)
{
	const struct row_key from = key_of(*file);
	struct bytes key, value;
	const enum err e = kv_next_in(c->k.kv, BYTES_OF(from.b), PREFIX_LEN, true, &key, &value);

	if (e)
		return e;
	if (key.len != sizeof(from.b))
		return fail(ERR_DAMAGED);
	*file = (struct inode_id){bytes_get_be64(key.at + PREFIX_LEN),
				  bytes_get_be64(key.at + PREFIX_LEN + sizeof(uint64_t))};
	return ERR_OK;
}

bool closes_are_due(const struct content *c)
{
	return c->closes.is_due && !c->ended && !c->is_paused;
}

enum err closes_next(struct content *c, struct inode_id *file)
{
	enum err e = ERR_OK;

	while (!e && !(e = next_row(c, file))) {
		if (is_unfinished(c, *file))
			continue;
		if (is_awaited(c, *file))
			return ERR_OK;
		const struct row_key key = key_of(*file);

		e = kv_del(c->k.kv, BYTES_OF(key.b));
	}
	if (e == ERR_NOENT)
		c->closes.is_due = false;
	return e;
}

enum err closes_report(struct content *c, struct step *s, struct inode_id file)
{
	const struct row_key key = key_of(file);
	const enum err e = emit_record(c, s, file);

	return e ? e : kv_del(c->k.kv, BYTES_OF(key.b));
}

void closes_arrived(struct content *c, struct step *s, struct inode_id file)
{
	if (s->replaying || close_record_state(c->k.view, file) != CLOSE_AFTER_VERSION)
		return;
	/* Report the version again, because its watchers have got no close event yet. */
	struct action *a = step_act(s, ACT_NOTIFY);

	if (a)
		a->notify = (struct change){.kind = CHANGE_DATA, .inode = file};
}
