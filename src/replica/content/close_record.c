// SPDX-License-Identifier: MIT
/* close_record.c - whether the writer of a version has closed the file: see close_record.h */
#include "replica/content/close_record.h"
#include "codec/save_mark.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"

bool close_record_was_open(uint64_t version_t)
{
	if (!save_mark_is_present(version_t))
		return false;
	if (save_mark_has(version_t, SAVE_MARK_INTERRUPTED)) /* A crash has ended the writer. */
		return false;
	/* SAVE_MARK_CONTINUES alone marks the end of a save, and no flag at all an open log. */
	return save_mark_has(version_t, SAVE_MARK_OPEN) ||
	       !save_mark_has(version_t, SAVE_MARK_CONTINUES);
}

enum close_state close_record_decide(const struct close_facts *facts)
{
	if (!close_record_was_open(facts->version_t))
		return CLOSE_BEFORE_VERSION;
	if (facts->record_t > facts->version_t)
		return CLOSE_AFTER_VERSION;
	if (!facts->has_same_device) /* STORED(0.10.0): that release wrote no close records. */
		return CLOSE_UNKNOWN;
	return CLOSE_AWAITED;
}

bool close_record_is(const struct record *r)
{
	return r->kind == REC_ATTR && r->attr.field == ATTR_XATTR &&
	       bytes_equal(r->attr.xattr.key, bytes_text(CLOSE_RECORD_KEY));
}

struct stamp close_record_stamp(struct view *v, struct inode_id file)
{
	const struct rkey key = reg_xattr_key(file, bytes_text(CLOSE_RECORD_KEY));
	struct stamp stamp = {};
	struct bytes row;

	if (!rows_peek(v, &key, &row))
		return stamp;
	struct rd r = rd_of(row);

	stamp.t = rd_u64(&r);
	stamp.inc = rd_u64(&r);
	return stamp;
}

/* Return true if two writer ids belong to one device.  It gets a new one at each start. */
static bool is_same_device(struct view *v, uint64_t a, uint64_t b)
{
	struct device_id first, second;

	if (a == b)
		return true;
	return v->hooks.author && v->hooks.author(v->hooks.arg, a, &first) &&
	       v->hooks.author(v->hooks.arg, b, &second) && device_equal(&first, &second);
}

enum close_state close_record_state_of(struct view *v, struct inode_id file,
				       const struct origin *version)
{
	const struct stamp record = close_record_stamp(v, file);

	return close_record_decide(&(struct close_facts){
		.version_t = version->t,
		.record_t = record.t,
		.has_same_device = record.t && is_same_device(v, record.inc, version->dot.inc)});
}

enum close_state close_record_state(struct view *v, struct inode_id file)
{
	auto_inode inode = {};

	if (!view_is_shown(v, file) || !cells_inode(v, file, &inode) || !inode.heads_count)
		return CLOSE_UNKNOWN;
	return close_record_state_of(v, file, &inode.heads[0].o);
}
