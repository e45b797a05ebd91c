// SPDX-License-Identifier: MIT
/* waiting_drafts.c - committed drafts whose base is incomplete here: see waiting_drafts.h */
#include "replica/content/waiting_drafts.h"
#include "replica/content/content_impl.h"

/* The drafts of a database with a hot journal belong to content_database.c. */
static bool is_waiting(struct content *c, const struct file *f)
{
	return f->sealing && f->sealing->at.t && !f->held && !f->sidecar && !f->image &&
	       content_lacks_blocks(c, wr_view(&f->sealing->base));
}

bool waiting_drafts_next(struct content *c, uint64_t after, struct waiting_draft *ret)
{
	const struct work *w = NULL;

	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (f->sealing && f->sealing->no > after && (!w || f->sealing->no < w->no) &&
		    is_waiting(c, f))
			w = f->sealing;
	if (!w)
		return false;
	*ret = (struct waiting_draft){.number = w->no,
				      .inode = w->inode,
				      .is_removed = content_is_unnamed(c, w->inode),
				      .copy_dir = w->beside_dir};
	if (w->beside)
		memcpy(ret->copy_name, w->beside_name, w->beside_len);
	return true;
}

enum err waiting_drafts_discard(struct content *c, struct step *s, uint64_t number)
{
	struct file *f = content_file_of_work(c, number);
	size_t mark;

	if (!f || !is_waiting(c, f) || f->sealing->no != number)
		return ERR_NOENT;
	if (!content_is_unnamed(c, f->inode))
		return ERR_EXIST;
	if (f->opens)
		return ERR_BUSY;
	if (!work_is_stalled(f->sealing))
		return ERR_AGAIN;
	struct wr *entry = step_entry(s, J_UNCUT, &mark); /* J_DISCARD needs an uncommitted draft */

	if (entry) {
		wr_u64(entry, number);
		step_entry_end(s, mark);
	}
	enum err e = content_uncut(c, f);

	if (!e)
		e = content_discard(c, s, f);
	content_wake(c, s, f->inode);
	content_settle(c, f);
	return e;
}
