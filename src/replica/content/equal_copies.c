// SPDX-License-Identifier: MIT
/*
 * equal_copies.c - conflict copies that turn out to equal the save which has caused them
 *
 * A save has to preserve an unseen version before the new contents are known: they are not chunked
 * yet, or not even written.  The merge hides only equal versions that are concurrent, and these two
 * are not.  This module therefore watches the copy until the save has ended, and compares them.
 *
 * The list is only in memory.  If it overflows or the daemon stops, a needless copy may stay.
 */
#include "replica/content/equal_copies.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "replica/content/content_impl.h"

enum verdict { VERDICT_WAIT, VERDICT_KEEP, VERDICT_DUPLICATE };

static void stop_watching(struct duplicates *d, uint32_t i)
{
	assert(i < d->count);
	d->count--;
	memmove(&d->copies[i], &d->copies[i + 1], (d->count - i) * sizeof(d->copies[0]));
}

void equal_copies_note_copy(struct content *c, const struct place *saved, struct bytes copy_name,
			    struct dot version)
{
	struct duplicates *d = &c->duplicates;

	assert(saved->name.len <= NAME_BYTES_MAX && copy_name.len <= NAME_BYTES_MAX);
	if (d->count == DUPLICATES_MAX)
		stop_watching(d, 0);
	struct watched_copy *w = &d->copies[d->count++];

	*w = (struct watched_copy){.dir = saved->parent,
				   .version = version,
				   .saved_len = (uint8_t)saved->name.len,
				   .copy_len = (uint8_t)copy_name.len};
	memcpy(w->saved, saved->name.at, saved->name.len);
	memcpy(w->copy, copy_name.at, copy_name.len);
}

void equal_copies_note_spared(struct content *c, struct inode_id file, struct dot version)
{
	struct shown entry;

	if (!view_find(c->k.view, file, &entry))
		equal_copies_note_copy(c, &(struct place){entry.at, {entry.name, entry.name_len}},
				       bytes_text(""), version);
}

static bool find_copy(struct view *v, const struct watched_copy *w, struct inode_id saved,
		      struct shown *ret)
{
	if (w->copy_len == 0)
		return !view_find(v, hash_copy_id(saved, w->version), ret);
	return !view_lookup(v, w->dir, (struct bytes){w->copy, w->copy_len}, ret);
}

static bool may_change(struct content *c, struct inode_id inode)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (inode_equal(f->inode, inode) && (f->writers || f->active || f->sealing))
			return true;
	return false;
}

static enum verdict judge(struct content *c, const struct watched_copy *w, struct shown *ret_copy)
{
	struct view *v = c->k.view;
	auto_wr contents = {0};
	struct view_attr attr;
	struct shown saved;

	if (view_lookup(v, w->dir, (struct bytes){w->saved, w->saved_len}, &saved))
		return VERDICT_KEEP;
	if (may_change(c, saved.id))
		return VERDICT_WAIT;
	if (!find_copy(v, w, saved.id, ret_copy))
		return VERDICT_KEEP;
	if (view_stat(v, ret_copy->id, &attr) || dot_compare(attr.version, w->version) != 0)
		return VERDICT_KEEP; /* Somebody has edited the copy. */
	if (may_change(c, ret_copy->id))
		return VERDICT_KEEP;
	wr_bytes(&contents, attr.content);
	if (view_stat(v, saved.id, &attr) || !manifest_equal(attr.content, wr_view(&contents)))
		return VERDICT_KEEP;
	return VERDICT_DUPLICATE;
}

void equal_copies_note_overdue(struct content *c)
{
	struct duplicates *d = &c->duplicates;
	struct shown copy;

	for (struct watched_copy *w = d->copies; w < d->copies + d->count; w++)
		w->is_overdue = judge(c, w, &copy) != VERDICT_WAIT;
}

bool equal_copies_take(struct content *c, bool takes_overdue, struct shown *ret)
{
	struct duplicates *d = &c->duplicates;

	for (uint32_t i = d->count; i-- > 0;) {
		if (d->copies[i].is_overdue && !takes_overdue)
			continue;
		const enum verdict verdict = judge(c, &d->copies[i], ret);

		if (verdict != VERDICT_WAIT)
			stop_watching(d, i);
		if (verdict == VERDICT_DUPLICATE)
			return true;
	}
	return false;
}
