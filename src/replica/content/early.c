// SPDX-License-Identifier: MIT
/*
 * early.c - ingest a large draft while a program is still appending to it: see early.h
 *
 * I1  an early ingestion changes no byte, size or time that a file shows
 * I2  a manifest is accepted only if the draft has had nothing but appends since early_begin(), and
 *     has the manifest's size
 * I3  collection and eviction wait for a running early ingestion, as they do for an import
 * I4  the blocks of a follower are recorded even if its file is gone, so that they are collected
 */
#include "replica/content/early.h"
#include "replica/content/content_impl.h"
#include "replica/content/first_versions.h"

constexpr uint64_t LAST_SPACE_SHARE = 12; /* of the disk */
constexpr uint64_t LAST_SPACE_MAX = UINT64_C(4) << 30;

enum early_verdict early_judge(const struct early_folder *folder, const struct early_draft *draft)
{
	if (folder->has_stopped)
		return EARLY_STOPPED;
	if (folder->is_ignored) /* Its large files bypass the data log. */
		return EARLY_IGNORED;
	/* These two get every stored block, and the file may yet become ignored. */
	if (folder->has_bucket)
		return EARLY_BUCKET;
	if (folder->has_helper)
		return EARLY_HELPER;
	/* A copy that does not fit stays in the history after its removal.  If the last free space
	 * is written twice, half of it remains for other work. */
	if (folder->disk_free < MIN(folder->disk_size / LAST_SPACE_SHARE, LAST_SPACE_MAX))
		return EARLY_LAST_SPACE;
	if (draft->is_paused)
		return EARLY_PAUSED;
	if (!draft->has_writer)
		return EARLY_NO_WRITER;
	if (draft->is_database) /* SQLite rewrites its pages. */
		return EARLY_DATABASE;
	if (draft->is_in_conflict) /* Its next version is no ordinary one. */
		return EARLY_CONFLICT;
	if (draft->is_unnamed) /* It may never get a version. */
		return EARLY_UNNAMED;
	if (draft->was_given_up)
		return EARLY_GIVEN_UP;
	if (draft->is_being_ingested)
		return EARLY_RUNNING;
	if (draft->size <= INLINE_BYTES_MAX)
		return EARLY_TOO_SMALL;
	if (draft->logged > EARLY_BYTES_MAX)
		return EARLY_TOO_MUCH_LOGGED;
	if (draft->replaces_contents) /* It may need the old boundaries: see boundaries.h. */
		return EARLY_REPLACES;
	if (draft->is_out_of_order) /* The next manifest would not extend the last. */
		return EARLY_OUT_OF_ORDER;
	if (draft->shares_log) /* Only the oldest segment can be dropped. */
		return EARLY_LOG_IS_SHARED;
	return EARLY_POSSIBLE;
}

/* Return true if the data log has all of a draft's bytes after its base, and no others. */
static bool only_appends(struct content *c, const struct work *w)
{
	struct extent first;

	if (w->sum.zeros || w->sum.written != w->size - w->base_limit)
		return false;
	return !extents_find(c->extents, w->no, 0, &first) && first.off == w->base_limit;
}

/* Return true if a draft begins a file, or continues the save that has written its base. */
static bool fills_file(const struct file *f)
{
	const uint64_t base = f->sealing ? f->sealing->size : manifest_size(wr_view(&f->manifest));

	if (base <= INLINE_BYTES_MAX)
		return true;
	if (f->active->base_limit != base)
		return false;
	return !f->version.inc || f->active->early.has_origin || f->saving.is_open;
}

/* Return the number of a file's running follower, or 0. */
static uint64_t follower_of(const struct content *c, const struct file *f)
{
	if (!f)
		return 0;
	if (!f->import.until_usec) /* The file is not being ingested. */
		return 0;
	if (f->import.no != c->early.follower) /* Its ingestion is not the follower's. */
		return 0;
	return f->import.no;
}

static struct early_draft describe_draft(struct content *c, const struct file *f)
{
	if (!f || !f->active)
		return (struct early_draft){.has_writer = false};
	const struct work *w = f->active;

	return (struct early_draft){
		.is_paused = c->is_paused,
		.has_writer = f->writers > 0,
		.is_database = f->sidecar || f->stays || f->held || f->wrote_header,
		.is_in_conflict = f->stale || f->robbed || f->old_place || c->ended,
		.is_unnamed = content_is_unnamed(c, f->inode),
		.was_given_up = w->early.has_failed,
		.is_being_ingested = f->import.until_usec != 0 && !follower_of(c, f),
		.replaces_contents = !fills_file(f),
		.is_out_of_order = !only_appends(c, w),
		.shares_log = f->sealing || content_bytes(c) != w->sum.written,
		.size = w->size,
		.logged = w->sum.written,
	};
}

struct early_offer early_offer(struct content *c, uint64_t file, const struct early_folder *folder)
{
	const struct file *f = content_file(c, file);
	const struct early_draft draft = describe_draft(c, f);

	return (struct early_offer){
		.verdict = early_judge(folder, &draft),
		.size = draft.size,
		.logged = draft.logged,
		.has_stored_window = f && f->active && f->active->early.has_origin,
		.follower = follower_of(c, f),
	};
}

bool early_begin(struct content *c, uint64_t file, const struct early_folder *folder, uint64_t now,
		 struct early_job *ret)
{
	const struct early_offer offer = early_offer(c, file, folder);

	if (offer.verdict != EARLY_POSSIBLE || offer.follower)
		return false;
	struct file *f = content_file(c, file);
	struct work *w = f->active;

	*ret = (struct early_job){
		.draft = w->no, .size = w->size, .is_first = w->base_limit <= INLINE_BYTES_MAX};
	if (!ret->is_first && manifest_decode(wr_view(&f->manifest), &ret->base))
		return false;
	ret->no = w->early.no = content_work_number(c, f->inode);
	/* Decide this once.  A temporary file is forgotten after a restart, or after many others.
	 */
	if (!w->early.has_blocks)
		w->early.may_leave = !first_versions_may_wait(c, f->inode, w->size);
	w->early.has_blocks = c->early.may_have_drafts = true;
	f->import = (struct import){ret->no, now, now + IMPORT_USEC, .is_early = true}; /* I3 */
	f->opened = c->opened;
	content_note_due(c, f->import.until_usec);
	return true;
}

bool early_follow(struct content *c, uint64_t file, const struct early_folder *folder, uint64_t now,
		  struct early_job *ret)
{
	if (!early_begin(c, file, folder, now, ret))
		return false;
	c->early.follower = ret->no;
	return true;
}

/* Replace all of a draft by a manifest with the same bytes.  The entries are in one frame. */
static enum err replace_base(struct content *c, struct step *s, struct file *f,
			     struct bytes manifest)
{
	struct work *w = f->active;
	const uint64_t size = w->size;

	assert(manifest_size(manifest) == size); /* I1 */
	if (!w->early.has_origin) {
		wr_reset(&w->early.origin);
		wr_bytes(&w->early.origin, wr_view(&f->manifest));
		w->early.origin_limit = w->base_limit;
		w->early.has_origin = true;
	}
	if (w->early.origin.bad)
		return fail(ERR_NOMEM);
	const uint64_t origin_limit = w->early.origin_limit;
	const enum err e = content_set_size(c, s, w, 0);

	w->early.origin_limit = origin_limit;
	return e ? e : content_set_base(c, s, f, manifest, size);
}

/* Act on the last report of an early ingestion. */
static enum err take_result(struct content *c, struct step *s, struct file *f, uint64_t no,
			    struct bytes manifest)
{
	const bool is_valid = content_early_draft(f, no) != nullptr;

	f->import.until_usec = 0;
	if (!is_valid) /* I2 */
		return ERR_STALE;
	if (manifest.len && manifest_size(manifest) != f->active->size) /* I2 */
		return ERR_STALE;
	if (!manifest.len && no == c->early.follower) /* The window's end tries again. */
		return ERR_STALE;
	assert(!f->sealing && !f->active->cut);
	f->active->last_usec = s->now;
	f->active->early.has_failed = !manifest.len;
	return manifest.len ? replace_base(c, s, f, manifest) : ERR_OK;
}

/* I4 */
static enum err abandon_blocks(struct content *c, struct step *s, const struct event *ev)
{
	const enum err e = content_journal_pieces(c, s, ev);

	c->early.abandoned++;
	return e ? e : ERR_STALE;
}

enum err early_sealed(struct content *c, struct step *s, const struct event *ev)
{
	const uint64_t no = ev->sealed.work;
	struct file *f = content_file_of_import(c, no);

	if (!f && no && no == c->early.follower)
		return abandon_blocks(c, s, ev);
	if (!f || !f->import.is_early)
		return ERR_NOENT;
	enum err e = content_journal_pieces(c, s, ev);

	if (e || (content_early_draft(f, no) && ev->sealed.goes_on))
		return e;
	e = take_result(c, s, f, no, ev->sealed.manifest);
	/* A commit may have become due meanwhile.  The next follower would delay it again. */
	content_note_due(c, content_commit_due(c, f, s->now));
	return e;
}

bool early_may_leave(struct content *c, uint64_t work)
{
	const struct file *f = content_file_of_import(c, work);

	if (!f || !f->active || !f->active->early.may_leave)
		return false;
	return !content_is_unnamed(c, f->inode); /* It may have moved to the ignored tree. */
}

bool early_has_drafts(struct content *c)
{
	if (!c->early.may_have_drafts)
		return false;
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (f->active && f->active->early.has_blocks)
			return true;
	c->early.may_have_drafts = false;
	return false;
}

uint64_t early_abandoned(const struct content *c)
{
	return c->early.abandoned;
}
