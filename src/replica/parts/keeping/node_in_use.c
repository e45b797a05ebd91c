// SPDX-License-Identifier: MIT
/*
 * node_in_use.c - see node_in_use.h
 *
 * A program reads only the parts of a project or a database that it shows.  Viewers and editors
 * keep their files open, and scanners do not.  So a file that has been open for reading for
 * KEPT_USEC is handed to the working set, which fetches the rest.  Reads are not required as
 * evidence, because the kernel may serve all of them from its cache.
 *
 * The time is sampled, and only while a file is followed.  A sample at which a read of the file
 * waits does not count, so a scan over a slow line completes nothing.
 *
 * I1  A file counts as fetching only while its download can proceed.  The working set continues a
 *     postponed or failed one later, but nobody waits for that.
 */
#include "replica/parts/keeping/node_in_use.h"
#include "base/duration.h"
#include "replica/content/reads.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/retention/working_set.h"
#include "replica/transfer/mapping.h"

#define KEPT_USEC (5 * SECOND_USEC)
#define SAMPLE_USEC (SECOND_USEC / 4)
#define SMALL_CHUNKS 64 /* a count of more chunks would slow the open */

bool node_in_use_is_wanted(struct node *n, struct inode_id file)
{
	struct view_attr attr;
	struct mapping_count count = {0};
	struct manifest manifest;

	if (view_stat(n->view, file, &attr) || manifest_decode(attr.content, &manifest))
		return false;
	if (manifest.is_inline)
		return false;
	return mapping_count(n->kv, &manifest, SMALL_CHUNKS, &count) || count.here < manifest.size;
}

static struct file_in_use *find(struct files_in_use *all, uint64_t file)
{
	for (uint32_t i = 0; i < all->count; i++)
		if (all->at[i].file == file)
			return &all->at[i];
	return NULL;
}

static bool is_open(struct node *n, const struct file_in_use *f)
{
	return content_describe_open(n->content, f->file).is_open;
}

/* Return a free entry, or that of a file that was closed too soon, or NULL. */
static struct file_in_use *take_entry(struct node *n)
{
	struct files_in_use *all = &n->keep->in_use;

	for (uint32_t i = 0; i < all->count; i++)
		if (!all->at[i].is_fetching && !is_open(n, &all->at[i]))
			return &all->at[i];
	return all->count < ARRAY_LEN(all->at) ? &all->at[all->count++] : NULL;
}

void node_in_use_follow(struct node *n, uint64_t file)
{
	const struct inode_id inode = content_describe_open(n->content, file).inode;
	struct files_in_use *all = &n->keep->in_use;

	if (!node_in_use_is_wanted(n, inode) || find(all, file))
		return;
	if (!all->count)
		all->sample_usec = n->step.now + SAMPLE_USEC;
	struct file_in_use *f = take_entry(n);

	if (f)
		*f = (struct file_in_use){.file = file, .inode = inode};
}

uint32_t node_in_use_count_fetching(const struct node *n)
{
	const struct files_in_use *all = &n->keep->in_use;
	uint32_t count = 0;

	for (uint32_t i = 0; i < all->count; i++)
		count += all->at[i].is_fetching;
	return count;
}

/* Take one sample of a file.  Returns ERR_NOENT if it need not be followed any more. */
static enum err sample(struct node *n, struct file_in_use *f)
{
	if (f->is_fetching) /* I1 */
		return working_set_is_fetching(n->working_set, f->inode) ? ERR_OK : ERR_NOENT;
	if (!is_open(n, f))
		return ERR_NOENT;
	if (!reads_wait_for(n->reads, f->inode))
		f->open_usec += SAMPLE_USEC;
	if (f->open_usec < KEPT_USEC)
		return ERR_OK;
	const enum err e = working_set_complete(n->working_set, f->inode);

	f->is_fetching = !e;
	return e;
}

enum err node_in_use_tick(struct node *n)
{
	struct files_in_use *all = &n->keep->in_use;

	if (n->step.now < node_in_use_deadline(n))
		return ERR_OK;
	all->sample_usec = n->step.now + SAMPLE_USEC;
	for (uint32_t i = all->count; i-- > 0;) {
		const enum err e = sample(n, &all->at[i]);

		if (e)
			all->at[i] = all->at[--all->count];
		if (e && e != ERR_NOENT)
			return e;
	}
	return ERR_OK;
}

uint64_t node_in_use_deadline(const struct node *n)
{
	return n->keep->in_use.count ? n->keep->in_use.sample_usec : UINT64_MAX;
}
