// SPDX-License-Identifier: MIT
/* pending_saves.c - the saves that a command must not overtake: see pending_saves.h */
#include "replica/content/pending_saves.h"
#include "replica/content/content_impl.h"
#include "replica/tree/query/whereabouts.h"

static bool is_earlier(const struct work *w, const struct saves_query *query)
{
	if (!w || w->no / CONTENT_BUCKETS >= query->drafts_end)
		return false;
	return !query->until_ms ||
	       (w->changed_ms ? w->changed_ms : w->at.wall_ms) <= query->until_ms;
}

/* Return true if the draft that is being ingested is a save that counts. */
static bool counts_committed(const struct file *f, const struct saves_query *query)
{
	if (!is_earlier(f->sealing, query))
		return false;
	if (!f->sealing->at.t) /* It is only staged, and becomes no version. */
		return false;
	return f->sealing->is_barrier || !f->writers || query->includes_open;
}

/* Return true if the draft that takes the writes is a save that counts. */
static bool counts_uncommitted(struct content *c, const struct file *f,
			       const struct saves_query *query, uint64_t now)
{
	const struct work *w = f->active;

	if (!is_earlier(w, query))
		return false;
	if (f->held) /* The database needs its journal, so its program has not finished. */
		return false;
	if (content_is_gone(c, f->inode) && !f->sealing) /* The last close discards it. */
		return false;
	if (!f->writers)
		return true;
	/* The file was opened again.  As in barrier.c, its next close is awaited only briefly. */
	return w->is_barrier && (f->sealing || w->delayed || w->is_due || now < w->grace_end);
}

/* Find a stalled ingestion of an inode among the files in the bucket of key. */
static const struct work *find_stalled(struct content *c, struct inode_id key,
				       struct inode_id inode)
{
	for (const struct file *f = *content_bucket(c, key); f; f = f->next_by_inode)
		if (f->sealing && inode_equal(f->sealing->inode, inode) &&
		    work_is_stalled(f->sealing))
			return f->sealing;
	return NULL;
}

static enum err cause_of(const struct work *stalled)
{
	if (stalled->lacks)
		return ERR_UNREACHABLE;
	return stalled->reported ? stalled->reported : ERR_BUSY;
}

static struct pending_save describe(struct content *c, const struct file *f)
{
	struct pending_save save = {SAVE_UNDER_WAY, f->inode, content_size(f), ERR_BUSY};
	/* One ingestion of an inode runs at a time, so any stalled one holds up this save. */
	const struct work *stalled = find_stalled(c, f->inode, f->inode);

	if (!stalled && f->imaging)
		stalled = find_stalled(c, CONTENT_IMAGES, f->inode);
	if (stalled) {
		save.state = SAVE_STALLED;
		save.error = cause_of(stalled);
	} else if (content_is_delayed(f)) {
		save.state = SAVE_DELAYED;
	}
	return save;
}

static bool is_save(struct content *c, const struct file *f, const struct saves_query *query,
		    uint64_t now)
{
	if (f->sidecar || f->image) /* These never become versions themselves. */
		return false;
	return counts_committed(f, query) || counts_uncommitted(c, f, query, now);
}

static struct pending_save find_of_inode(struct content *c, const struct saves_query *query,
					 uint64_t now)
{
	for (const struct file *f = *content_bucket(c, query->inode); f; f = f->next_by_inode)
		if (inode_equal(f->inode, query->inode) && is_save(c, f, query, now))
			return describe(c, f);
	return (struct pending_save){.state = SAVE_NONE};
}

static struct pending_save find_at_path(struct content *c, const struct saves_query *query,
					uint64_t now)
{
	struct pending_save found = {.state = SAVE_NONE};
	struct whereabouts path;

	whereabouts_init(&path, c->k.view, query->path);
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		if (!is_save(c, f, query, now) || !whereabouts_include(&path, f->inode))
			continue;
		found = describe(c, f);
		if (found.state != SAVE_STALLED)
			break;
	}
	return found;
}

struct pending_save pending_saves_find(struct content *c, struct saves_query *query, uint64_t now)
{
	if (!query->drafts_end)
		query->drafts_end = c->next_work;
	if (!c->works)
		return (struct pending_save){.state = SAVE_NONE};
	return inode_none(query->inode) ? find_at_path(c, query, now)
					: find_of_inode(c, query, now);
}
