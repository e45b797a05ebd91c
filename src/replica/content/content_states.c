// SPDX-License-Identifier: MIT
/*
 * content_states.c - the legal states of an open file and its drafts
 *
 * A file (content_impl.h) is an ordinary file, a sidecar or an image.  It has two slots for drafts
 * (work.h): "active" takes the writes, and "sealing" is being ingested.  A sealing draft is
 * committed if it has a clock, and staged otherwise.
 *
 *	active --> committed --> version	A damaged draft becomes active again.
 *	    `----> staged -----> base of the next draft
 *
 * Files
 * S1   Every writer is counted in "opens".
 * S2   A file is open, has a draft or "stays".  A start may find other files, and frees them.
 * S3   Of the open files of an inode, all but one are "stale".
 * S4   "seen" is set only with "seen_known".
 * S5   "named" is a note for one removal, rebuild or hand-over, and is cleared when that ends.
 * S6   Sidecars and images have ids outside the tree.  They are therefore never "stale", "named",
 *      "robbed", "owed", "kept" or "was_removed", and their drafts are never committed.
 * S7   A sidecar has an active draft.
 * S8   An image has only a sealing draft, and is not open.  Each "imaging" database has one image.
 *
 * Databases
 * S9   A file that is "held" or "imaging" also "stays".  A file that "stays" is not "stale".
 * S10  "published" and "stuck" exclude each other, and each requires "held".
 * S11  A "published" database has a "held" active draft, and nothing is being ingested for it.
 * S12  An "imaging" database has an active draft, and no committed one.
 * S13  At most one file of an inode has "held" drafts.
 *
 * Drafts, except those of images
 * S14  A draft belongs to its file's inode, and is "cut" exactly while it is sealing.
 * S15  The active draft lies over the sealing one, if there is one.  Other drafts lie over none.
 * S16  Only a sealing draft has a clock.  A staged one has an active draft over it.
 * S17  A draft shows its base only within its own size.
 * S18  A draft is "beside" exactly if it has a name for its conflict copy.
 * S19  Only the active draft of an ordinary file is "delayed".  It is not empty, so
 *      content_cut_delayed() never frees a file.
 * S20  A draft that "is_barrier" was closed or committed.  Only a barrier has a grace period.
 * S21  If the active draft "is_flushed", its file is in the list of flushed.c.
 * S22  A draft that "is_due" also "is_flushed".  If it is active, flushed.any_due is set.
 * S23  The counters of files and drafts are exact.
 *
 * The other flags record past events, and are not cleared as soon as they stop mattering.  They
 * are therefore independent, and their readers also test the present state:
 *
 * - "robbed", "owed", "kept" and "was_removed" say how an ordinary file last had or lost its name.
 *   Any device may have given it a name since.
 * - "expendable" says that a draft's file had no name when space ran out.
 * - "wrote_header" says how a write looked, and a program may write anything to any file.
 */
#include "replica/content/content_states.h"
#include "replica/content/content_impl.h"

static bool is_committed(const struct work *w)
{
	return w && w->at.t;
}

static bool has_held_draft(const struct file *f)
{
	if (f->active && f->active->held)
		return true;
	return f->sealing && f->sealing->held;
}

static bool is_open_and_current(const struct file *f)
{
	return f->opens && !f->stale;
}

static const char *check_handles(const struct content *c, const struct file *f, bool is_starting)
{
	const bool has_draft = f->active || f->sealing;
	const bool is_needed = f->opens || has_draft || f->stays;

	if (f->writers > f->opens)
		return "S1: a file has more writers than opens";
	if (!is_needed && !is_starting)
		return "S2: an unused file was not freed";
	if (f->seen && !f->seen_known)
		return "S4: a file has a vector that counts as unknown";
	if (f->named && !c->removing && !is_starting)
		return "S5: the name of a file was noted, but not reviewed";
	return NULL;
}

/* Compare a file with the later files of its inode. */
static const char *check_siblings(const struct file *f)
{
	for (const struct file *g = f->next_by_inode; g; g = g->next_by_inode) {
		if (!inode_equal(g->inode, f->inode))
			continue;
		if (is_open_and_current(f) && is_open_and_current(g))
			return "S3: two open files of an inode are current";
		if (has_held_draft(f) && has_held_draft(g))
			return "S13: two files of an inode have held drafts";
	}
	return NULL;
}

static const char *check_kind(const struct file *f)
{
	const bool is_outside_tree = f->sidecar || f->image;

	if (is_outside_tree != sidecars_is_id(f->inode))
		return "S6: the id of a file does not fit its kind";
	if (!is_outside_tree)
		return NULL;
	if (f->stale || is_committed(f->sealing))
		return "S6: a sidecar or image has versions";
	if (f->named || f->kept)
		return "S6: a sidecar or image has had a name in the tree";
	if (f->robbed || f->owed || f->was_removed)
		return "S6: a sidecar or image has lost a name in the tree";
	if (f->sidecar && !f->active)
		return "S7: a sidecar has no active draft";
	return NULL;
}

static const char *check_database(const struct file *f)
{
	const bool must_stay = f->held || f->imaging;
	const bool has_held_active = f->active && f->active->held;

	if (must_stay && !f->stays)
		return "S9: a database in use does not stay on its version";
	if (f->stays && f->stale)
		return "S9: a database stays on a version that new opens do not get";
	if (f->published && f->stuck)
		return "S10: a database is both published and stuck";
	if ((f->published || f->stuck) && !f->held)
		return "S10: a published or stuck database is not held";
	if (f->published && !has_held_active)
		return "S11: a published database has no held draft";
	if (f->published && (f->sealing || f->imaging))
		return "S11: a published database is being ingested";
	if (f->imaging && !f->active)
		return "S12: a database has an image, but no active draft";
	if (f->imaging && is_committed(f->sealing))
		return "S12: a database has both an image and a committed draft";
	return NULL;
}

static const char *check_image(struct content *c, const struct file *f)
{
	if (f->opens || f->active)
		return "S8: a program uses an image";
	if (!f->sealing)
		return "S8: an image has no draft";
	const struct file *database = content_current(c, f->sealing->inode);

	if (!database || !database->imaging)
		return "S8: no database waits for an image";
	return NULL;
}

/* Check the rules that are the same for both slots. */
static const char *check_draft(const struct file *f, const struct work *w)
{
	if (!inode_equal(w->inode, f->inode))
		return "S14: a draft belongs to another inode";
	if (w->cut != (w == f->sealing))
		return "S14: a draft is in the wrong slot";
	if (w->base_limit > w->size)
		return "S17: a draft shows its base beyond its end";
	if (w->beside != (w->beside_len > 0))
		return "S18: a draft has only one of the mark and the name of a conflict copy";
	if (w->is_barrier && !w->closed && !is_committed(w))
		return "S20: a barrier has no clock";
	if (w->grace_end && !w->is_barrier)
		return "S20: a draft has a grace period, but is no barrier";
	if (w->is_due && !w->is_flushed)
		return "S22: a due draft was not flushed";
	return NULL;
}

static const char *check_active(const struct content *c, const struct file *f)
{
	const struct work *w = f->active;

	if (w->over != (f->sealing ? f->sealing->no : 0))
		return "S15: an active draft lies over the wrong draft";
	if (is_committed(w))
		return "S16: an active draft has a clock";
	if (w->delayed && f->sidecar)
		return "S19: the draft of a sidecar is delayed";
	if (w->delayed && !w->size)
		return "S19: an empty draft is delayed";
	if (w->is_flushed && !f->flushed_link)
		return "S21: a flushed draft is not listed";
	if (w->is_due && !c->flushed.any_due)
		return "S22: no step will look for a due draft";
	return check_draft(f, w);
}

static const char *check_sealing(const struct file *f)
{
	const struct work *w = f->sealing;

	if (w->over)
		return "S15: a sealing draft lies over another draft";
	if (!is_committed(w) && !f->active)
		return "S16: no draft will publish the bytes of a staged one";
	if (w->delayed)
		return "S19: a sealing draft is delayed";
	return check_draft(f, w);
}

static const char *check_file(struct content *c, const struct file *f, bool is_starting)
{
	const char *broken;

	if ((broken = check_handles(c, f, is_starting)))
		return broken;
	if ((broken = check_siblings(f)))
		return broken;
	if ((broken = check_kind(f)))
		return broken;
	if ((broken = check_database(f)))
		return broken;
	if (f->image)
		return check_image(c, f);
	if (f->active && (broken = check_active(c, f)))
		return broken;
	return f->sealing ? check_sealing(f) : NULL;
}

const char *content_states_check(struct content *c, bool is_starting)
{
	uint64_t files = 0, drafts = 0, images = 0, imaging = 0;

	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		const char *broken = check_file(c, f, is_starting);

		if (broken)
			return broken;
		files++;
		drafts += f->active != NULL;
		drafts += f->sealing && !f->image;
		images += f->image != NULL;
		imaging += f->imaging;
	}
	if (images != imaging)
		return "S8: an imaging database does not have exactly one image";
	if (files != c->files || drafts != c->works)
		return "S23: the count of files or drafts is wrong";
	return NULL;
}
