/* SPDX-License-Identifier: MIT */
/* content_impl.h - the inside of content, for the files of content alone */
#ifndef CONTENT_IMPL_H
#define CONTENT_IMPL_H

#include "base/map.h"
#include "replica/content/commit_wait.h"
#include "replica/content/content.h"
#include "replica/content/image.h"
#include "replica/content/loads.h"
#include "replica/content/quiet.h"
#include "replica/content/saving.h"
#include "replica/content/withheld.h"

/* Numbers of files and works are n * CONTENT_BUCKETS + bucket of their inode. */
#define CONTENT_BUCKETS 1024

#define CONTENT_IMAGES ((struct inode_id){SIDECARS_WRITER, 0}) /* the inode of every image */
#define CONTENT_RECENT 512
#define OVERTAKEN_CLOSES_MAX 256
#define OVERTAKEN_VACANCIES_MAX 32
#define DUPLICATES_MAX 32

#define IMPORT_USEC 60000000 /* an import that reports nothing for so long is cancelled */

struct import { /* content_ingest.c */
	uint64_t no, begun_usec, until_usec; /* until_usec is 0 unless it is running */
	bool is_early; /* it reads the file's own draft, and belongs to early.c */
};
struct file { /* content_states.c says which combinations of its flags are legal */
	uint64_t no;
	struct inode_id inode;
	uint32_t opens, writers;
	struct wr manifest; /* encoded, of the version it stands on; empty: none yet */
	struct dot version;
	/* The attributes at the open or before the last rebuild, without the borrowed fields.  They
	 * are used when the tree lacks the inode.  See also content_set_dropped(). */
	struct view_attr was;
	struct shown *copy; /* how it was shown then, if it was one; owned */
	struct shown *old_place; /* see content_note_places(); owned; or NULL */
	struct wr old_xattrs, old_excess; /* its extended attributes then: struct recreation */
	/* What that one had, if it was made here, or what was accepted of what was applied when the
	 * view was about to be made again, or others' removal came; owned; NULL: nothing, if it is
	 * known. */
	const struct vector *seen;
	bool seen_known;
	bool stale;
	bool named; /* when the view was about to be made again, or a removal to be applied */
	/* Of it then, while somebody could write to it: what is written has not seen the removal.
	 * Until a version gives the name back, or a program here takes it away itself. */
	bool robbed;
	bool kept; /* when it last had a name, that was by an edit alone, or as a conflict copy */
	bool owed; /* it lost its last name by that alone, or was closed when it had one */
	bool was_removed; /* it had an inode but no name before a rebuild, and got no name by it */
	/* Since it was opened for writing (overtaken.c): */
	bool was_read; /* a program has read its version */
	bool was_relinked; /* another device has changed one of its names */
	struct process_id writer; /* the last process that prepared to replace its contents */
	struct sidecar *sidecar; /* it is a SQLite journal file; owned */
	struct image *image; /* it only gives the sealer an image of a database; owned */
	/* A database; content_database.c sets these. */
	bool stays; /* it does not become stale, and is not freed */
	bool held; /* it has a hot journal, so its draft is not committed */
	bool imaging; /* nor is it while an image is being made */
	bool published, stuck; /* held, and the last snapshot is a version, or cannot be one */
	bool wrote_header; /* a write looked like SQLite's first page */
	struct dot copy_version; /* the last one that outdated.c saved as a conflict copy */
	struct work *active, *sealing;
	struct follow *follow; /* the version that it is about to grow to; malloc()ed; or NULL */
	struct dot differs; /* the last version that was found not to extend it */
	struct streams streams;
	struct import import;
	uint64_t opened; /* that of struct content, at its last commit */
	uint64_t seal_usec; /* how long the last sealing took */
	struct quiet quiet;
	struct saving saving;
	uint64_t program; /* that last wrote or flushed it, or 0 */
	struct file *next_flushed, **flushed_link; /* the link to it; NULL: it is not in the list */
	struct file *next_by_inode;
};
struct barriers { /* barrier.c */
	struct map *by_clock; /* clock, draft number -> nothing; NULL: not loaded yet */
};
struct flushed { /* flushed.c */
	struct file *files;
	uint64_t program; /* of the current step */
	bool any_due;
	/* Optional.  If it leaves the draft due, flushed_commit() will commit the file. */
	enum err (*before_commit)(struct content *c, struct step *s, struct file *f);
};
struct overtaken_editor { /* a file that is open for writing, or was */
	struct inode_id inode;
	struct dot version;
	bool was_read; /* through the open file, before anything was written */
	bool is_displaced; /* it has lost its name, or another device has changed a name of it */
	bool was_outdated; /* at the close, it was displaced or another version was visible */
	uint64_t closed_t; /* the clock at the close, or 0 if the close has ended a save */
	uint64_t until_usec; /* the end of its grace period */
};
struct overtaken_vacancy { /* a name that a program has taken from an overtaken version */
	struct inode_id file, dir;
	uint8_t name_len, name[NAME_BYTES_MAX];
	uint64_t until_usec;
};
struct overtaken { /* overtaken.c */
	struct overtaken_editor closed[OVERTAKEN_CLOSES_MAX]; /* in the order of their closes */
	struct overtaken_vacancy vacancies[OVERTAKEN_VACANCIES_MAX];
	uint32_t closed_count, vacancies_count;
	uint64_t now_usec; /* of the last step */
	bool was_taken_over; /* the grace periods start again with the next step */
};
struct watched_copy { /* a conflict copy whose save has not ended */
	struct inode_id dir;
	struct dot version; /* of the copy */
	bool is_overdue; /* its save has ended in a step that could not remove it */
	uint8_t saved_len, saved[NAME_BYTES_MAX];
	uint8_t copy_len, copy[NAME_BYTES_MAX]; /* empty: it is a version of the saved file */
};
struct duplicates { /* duplicates.c */
	struct watched_copy copies[DUPLICATES_MAX];
	uint32_t count;
};
struct content {
	struct content_config k;
	content_base_hook *spares_base; /* or NULL */
	void *spares_base_arg;
	struct extents *extents;
	struct barriers barriers;
	struct flushed flushed;
	struct { /* closes.c */
		bool is_shared;
		bool is_due; /* a file that has a row may have been closed */
	} closes;
	struct first_versions first_versions;
	struct overtaken overtaken;
	struct loads *loads;
	struct duplicates duplicates;
	struct wr recent[CONTENT_RECENT]; /* a ring of the manifests that were opened last */
	uint64_t recent_sizes[CONTENT_RECENT], opened; /* their files' sizes; their count */
	struct file *by_inode[CONTENT_BUCKETS];
	struct sidecars *sidecars;
	bool sidecars_in_doubt; /* some of them are */
	struct wr changed_databases; /* inode ids, to be reviewed at the end of the step */
	uint64_t resting; /* drafts of held databases that have nothing more to publish */
	uint32_t files;
	uint64_t next_file, next_work, works;
	struct {
		uint64_t abandoned; /* early_abandoned() */
		uint64_t follower; /* the number of the last one that early_follow() has begun */
		bool may_have_drafts; /* false saves early_has_drafts() its search */
	} early;
	uint64_t start_t; /* the clock at content_start() */
	uint64_t due; /* no work is due before */
	uint64_t rested; /* nor is any looked at before */
	bool has_started; /* content_start() has run */
	bool ended; /* content_ends() */
	bool is_paused; /* content_pause() */
	bool relinked; /* see content_take_relinked() */
	bool removing; /* some files have lost a name since content_cut_before() */
};

/* Take a file out of the list of struct flushed, if it is there. */
static inline void content_unlist_flushed(struct file *f)
{
	if (!f->flushed_link)
		return;
	*f->flushed_link = f->next_flushed;
	if (f->next_flushed)
		f->next_flushed->flushed_link = f->flushed_link;
	f->flushed_link = NULL;
}

/* Put a file at the front of that list. */
static inline void content_list_flushed(struct content *c, struct file *f)
{
	content_unlist_flushed(f);
	f->next_flushed = c->flushed.files;
	if (f->next_flushed)
		f->next_flushed->flushed_link = &f->next_flushed;
	f->flushed_link = &c->flushed.files;
	c->flushed.files = f;
}

static inline bool content_is_delayed(const struct file *f)
{
	return f->active && f->active->delayed;
}

/* Return true if first_versions.c delays the draft of a file. */
static inline bool content_is_withheld(const struct file *f)
{
	return content_is_delayed(f) && f->active->is_first;
}

/* Return true if a file may still get a version that has not seen another device's removal. */
static inline bool content_misses_removal(const struct file *f)
{
	return f->robbed && f->seen_known && (f->writers || f->active || f->sealing);
}

/* Return the manifest that a file's drafts began over, which an early ingestion may have replaced.
 */
static inline struct bytes content_origin(const struct file *f)
{
	const struct work *w = f->sealing ? f->sealing : f->active;

	return wr_view(w && w->early.has_origin ? &w->early.origin : &f->manifest);
}

/* Return the draft that the early ingestion with this number reads, or NULL if that is cancelled.
 */
static inline const struct work *content_early_draft(const struct file *f, uint64_t no)
{
	return f->import.until_usec && f->active && f->active->early.no == no ? f->active : NULL;
}

/* content.c */
struct file **content_bucket(struct content *c, struct inode_id i);
struct file *content_file(struct content *c, uint64_t no); /* NULL: no such file */
/* The next of all files; the first for NULL. */
struct file *content_after(const struct content *c, const struct file *f);
struct file *content_file_of_work(struct content *c, uint64_t work); /* NULL */
struct file *content_file_of_import(struct content *c, uint64_t import); /* or NULL */
struct file *content_current(struct content *c, struct inode_id i); /* what new opens share; NULL */
struct file *content_file_new(struct content *c, struct inode_id i); /* NULL: no room */
enum err content_file_base(struct file *f, struct bytes manifest, struct dot version) MUST_USE;
/* Return the current file of an inode.  It is made if there is none. */
enum err content_file_get(struct content *c, struct inode_id i, struct file **ret) MUST_USE;
/* was, copy */
enum err content_remember(struct content *c, struct file *f, const struct view_attr *a) MUST_USE;
void content_settle(struct content *c, struct file *f); /* I2 */
uint64_t content_size(const struct file *f);
/* Whether what is written to f is published even if its inode has no name. */
bool content_is_owed(const struct content *c, const struct file *f);
/* Return true for a conflict copy that is no longer shown, and has not become an ordinary file. */
bool content_is_past_copy(struct content *c, struct inode_id i);
void content_note_due(struct content *c, uint64_t at);
/* Contents of a work up to size are those of manifest from where they ended. */
enum err content_apply_copy(struct content *c, struct file *f, struct bytes manifest,
			    uint64_t size) MUST_USE;
/* Do the same, and write it to the journal. */
enum err content_set_base(struct content *c, struct step *s, struct file *f, struct bytes manifest,
			  uint64_t size) MUST_USE;
/* Truncate or extend a draft, and write that to the journal. */
enum err content_set_size(struct content *c, struct step *s, struct work *w,
			  uint64_t size) MUST_USE;
uint64_t content_work_number(struct content *c, struct inode_id i); /* a new one */
enum err content_begin_work(struct content *c, struct step *s, struct file *f) MUST_USE;
/* Give f an active work with the mark "held", and take the mark from the inode's other files. */
enum err content_hold(struct content *c, struct step *s, struct file *f) MUST_USE;
enum err content_mark_held(struct content *c, struct file *f) MUST_USE; /* the rows alone */
/* Set the state of a sidecar in memory and in its row.  f becomes a sidecar if it is none. */
enum err content_put_sidecar(struct content *c, struct file *f,
			     const struct sidecar_state *is) MUST_USE;
/* Return true unless all blocks of a version are known to be here. */
bool content_lacks_blocks(struct content *c, struct bytes manifest);
/* Return true if a file may still get a version that is based on one which is no longer current. */
bool content_edits_replaced(struct content *c, const struct file *f);
/* Return whether f->version has these contents. */
bool content_is_version(struct content *c, const struct file *f, struct bytes manifest);
/* Return true if no name leads to a file. */
bool content_is_unnamed(struct content *c, struct inode_id i);
/* content_cut.c */
/* Store the active work of a held database or a sidecar in chunks, without making it a version. */
enum err content_stage(struct content *c, struct step *s, struct file *f) MUST_USE;
enum err content_discard(struct content *c, struct step *s, struct file *f) MUST_USE; /* active */
/* Mark the drafts of a file, to become files beside f->old_place if the inode has no name. */
enum err content_mark_old_place(struct content *c, struct step *s, struct file *f) MUST_USE;
/* Give a conflict copy that cannot be brought back an old place, unless it has one. */
enum err content_keep_place_of_copy(struct file *f) MUST_USE;
/* Return true if a file has lost its name, and its next version would become a new file. */
bool content_would_save_as_copy(struct content *c, const struct file *f);
/* Store the file's name with a draft that has just begun, if the tree lacks changes that are in the
 * journal.  A replay may apply them, and then the file may have no name during the whole start. */
enum err content_protect_new_draft(struct content *c, struct step *s,
				   const struct file *f) MUST_USE;
/* A rebuild drops an inode whose creation is quarantined.  These set f->old_place if a program
 * may still write to such a file.  Call the second while f->named is still that of the old tree. */
enum err content_place_before_rebuild(struct content *c, struct file *f) MUST_USE;
enum err content_place_after_rebuild(struct content *c, struct file *f) MUST_USE;
enum err content_journal_pieces(struct content *c, struct step *s, const struct event *ev) MUST_USE;
/* Publish a version in place of f->version.  The bytes of f stay as they are. */
enum err content_emit_image(struct content *c, struct step *s, struct file *f,
			    struct bytes manifest, int64_t mtime_ns) MUST_USE;
enum err content_set_version(struct content *c, struct file *f, struct dot version) MUST_USE;
/* Gather the facts for commit_wait_decide(), for a commit that nobody has requested. */
struct commit_facts content_commit_facts(struct content *c, const struct file *f, uint64_t now);
/* Return commit_wait_due() of those facts. */
uint64_t content_commit_due(struct content *c, const struct file *f, uint64_t now);
enum err content_cut(struct content *c, struct step *s, struct file *f) MUST_USE;
/* Commit a delayed draft now, before the file is overwritten, truncated or removed. */
enum err content_cut_delayed(struct content *c, struct step *s, struct file *f) MUST_USE;
/* What is written after another device removed the file is cut at once: the journal then tells what
 * that had not seen, for a start after a crash. */
enum err content_cut_robbed(struct content *c, struct step *s, struct file *f) MUST_USE;
/* Protect an uncommitted draft from a crash after another device has taken its file's last name.
 * If the tree also has an earlier removal by this device, a start would discard the draft like that
 * of an unlinked file, so the last place is journaled with it. */
enum err content_mark_robbed(struct content *c, struct step *s, struct file *f) MUST_USE;
enum err content_cut_again(struct content *c, struct step *s, struct work *w) MUST_USE;
enum err content_ask_to_seal(struct content *c, struct step *s, struct work *w) MUST_USE;
/* The cut work has its manifest: it is a version now. */
enum err content_finish(struct content *c, struct file *f) MUST_USE;
/* It cannot be sealed: it is active again, with what was written over it. */
enum err content_uncut(struct content *c, struct file *f) MUST_USE;
/* A new piece of a version: what it holds. */
enum err content_note_piece(struct content *c, const struct entry *e, struct bytes plain) MUST_USE;
/* Nobody can come to the file by a name, for good; not because what gave it the name is
 * not accepted, as long as that is on its way. */
bool content_is_gone(struct content *c, struct inode_id i);
void content_note_name(struct content *c, struct file *f); /* named, kept: it may lose it now */

#endif
