// SPDX-License-Identifier: MIT
/* open_files.c - what the files that programs have open hold back: see open_files.h */
#include "replica/content/open_files.h"
#include "replica/content/content_impl.h"

void open_files_each(struct content *c, void (*show)(void *arg, const struct open_file *file),
		     void *arg)
{
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		if (!f->opens || f->sidecar || f->image)
			continue;
		/* Without a writer, only a draft can hold back the acknowledgement, and closing the
		 * file would not help.  waiting_drafts.c reports that draft. */
		const struct open_file file = {
			.inode = f->inode,
			.has_writer = f->writers && !content_is_gone(c, f->inode),
			.misses_removal = f->writers && content_misses_removal(f),
			.borrows = f->writers && content_edits_replaced(c, f) &&
				   content_lacks_blocks(c, wr_view(&f->manifest)),
			.keeps_data_log =
				f->stays || f->held || (f->active && content_is_gone(c, f->inode))};

		show(arg, &file);
	}
}

enum commit_wait open_files_commit_wait(struct content *c, struct inode_id inode, uint64_t now)
{
	const struct file *f = content_current(c, inode);

	if (!f)
		return COMMIT_NO_DRAFT;
	const struct commit_facts facts = content_commit_facts(c, f, now);

	return commit_wait_decide(&facts);
}

void open_files_uncount(struct content *c, uint64_t file, bool write)
{
	struct file *f = content_file(c, file);

	if (!f || !f->opens)
		return;
	f->opens--;
	f->writers -= MIN(f->writers, (uint32_t)write);
}
