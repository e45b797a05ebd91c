// SPDX-License-Identifier: MIT
/* unpublished.c - see unpublished.h */
#include "replica/content/unpublished.h"
#include "replica/content/content_impl.h"

static bool has_writes(const struct file *f)
{
	if (!f->active && !f->sealing)
		return false;
	if (f->sidecar || f->image) /* Their database counts instead. */
		return false;
	return !f->published; /* Otherwise the last snapshot of this database is a version. */
}

static bool is_open_without_name(struct content *c, const struct file *f)
{
	return f->writers && !f->old_place && content_is_gone(c, f->inode);
}

/* Return true if other devices know of a file, but not of its removal. */
static bool is_removal_unsent(struct content *c, struct inode_id inode)
{
	const struct dot creation = {inode.inc, inode.op};

	return outbox_concerns(c->k.outbox, inode) && !outbox_has(c->k.outbox, creation);
}

struct unpublished unpublished_sum(struct content *c)
{
	struct unpublished sum = {.oldest_usec = UINT64_MAX};

	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		if (!has_writes(f))
			continue;
		const struct work *oldest = f->sealing ? f->sealing : f->active;

		if (!is_open_without_name(c, f))
			sum.oldest_usec = MIN(sum.oldest_usec, oldest->first_usec);
		else if (!is_removal_unsent(c, f->inode))
			continue;
		if (!f->writers)
			sum.closed_files++;
		else if (sum.open_files++ == 0)
			sum.first_open = f->inode;
	}
	return sum;
}

int64_t unpublished_last_write_ms(struct content *c, int64_t now_ms)
{
	int64_t last_ms = 0;

	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		const struct work *newest = f->active ? f->active : f->sealing;

		if (newest && newest->mtime_ns / 1000000 <= now_ms)
			last_ms = MAX(last_ms, newest->mtime_ns / 1000000);
	}
	return last_ms;
}

static const struct file *find_open(struct content *c, struct inode_id inode)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (inode_equal(f->inode, inode) && f->writers && has_writes(f))
			return f;
	return NULL;
}

bool unpublished_is_open(struct content *c, struct inode_id inode)
{
	return find_open(c, inode) != NULL;
}

bool unpublished_has_records(struct content *c)
{
	uint64_t t;

	for (uint32_t k = 0; k < outbox_count(c->k.outbox); k++)
		if (!find_open(c, outbox_record_at(c->k.outbox, k, &t)))
			return true;
	return false;
}

bool unpublished_has_records_until(struct content *c, uint64_t clock)
{
	uint64_t t;

	for (uint32_t k = 0; k < outbox_count(c->k.outbox); k++) {
		const struct file *f = find_open(c, outbox_record_at(c->k.outbox, k, &t));

		if (t <= clock && !(f && is_open_without_name(c, f)))
			return true;
	}
	return false;
}
