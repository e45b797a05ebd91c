// SPDX-License-Identifier: MIT
/* commit_wait.c - decide why a file's draft is not committed yet: see commit_wait.h */
#include "replica/content/commit_wait.h"
#include "replica/content/content.h"
#include "replica/content/withheld.h"

/* Each scattered write costs a whole chunk in history and traffic.  A large open file with many of
 * them, such as a disk image, therefore gets fewer versions. */
static constexpr uint64_t SCATTERED_USEC = UINT64_C(300) * 1000 * 1000;

/* Return when a file that stays open gets its next version. */
static uint64_t writer_due(const struct commit_facts *f)
{
	if (f->is_scattered)
		return MIN(f->quiet_usec, f->first_usec + SCATTERED_USEC);
	return MIN(f->last_usec + CONTENT_QUIET_USEC,
		   f->first_usec + MAX(CONTENT_BUSY_USEC, 10 * f->ingestion_usec));
}

/* Copying a large file to the ignored tree takes seconds. */
static uint64_t move_due(const struct commit_facts *f)
{
	return writer_due(f) + FIRST_VERSIONS_MOUNT_USEC;
}

/* Decide the waits that a request ends. */
static enum commit_wait decide_delay(const struct commit_facts *f)
{
	if (f->is_withheld)
		return COMMIT_MAY_BE_IGNORED;
	if (f->is_in_append_run)
		return COMMIT_APPENDS;
	if (!f->has_writers)
		return COMMIT_READY;
	if (f->written >= CONTENT_BUSY_BYTES) /* The data log must not grow without limit. */
		return COMMIT_READY;
	if (f->is_scattered)
		return f->now_usec < writer_due(f) ? COMMIT_WRITER : COMMIT_READY;
	if (f->is_ingested_early) /* Its writer may be waiting for that, and is not idle. */
		return COMMIT_EARLY_INGESTION;
	if (f->now_usec < writer_due(f))
		return COMMIT_WRITER;
	if (f->may_be_moving && f->now_usec < move_due(f))
		return COMMIT_MOVE;
	return COMMIT_READY;
}

enum commit_wait commit_wait_decide(const struct commit_facts *f)
{
	assert(!f->is_withheld || !f->is_in_append_run);

	if (f->is_sidecar)
		return COMMIT_SIDECAR;
	if (f->has_hot_journal)
		return COMMIT_HOT_JOURNAL;
	if (f->is_imaging)
		return COMMIT_IMAGING;
	if (!f->has_draft)
		return COMMIT_NO_DRAFT;
	const enum commit_wait delay = f->is_requested ? COMMIT_READY : decide_delay(f);

	if (delay != COMMIT_READY)
		return delay;
	/* The versions of an inode must be applied in the order of their dots. */
	if (f->has_earlier_version)
		return COMMIT_EARLIER_VERSION;
	if (f->has_flushed_files)
		return COMMIT_FLUSHED_FILES;
	return COMMIT_READY;
}

uint64_t commit_wait_due(const struct commit_facts *f)
{
	switch (commit_wait_decide(f)) {
	case COMMIT_READY:
	case COMMIT_EARLIER_VERSION: /* The request notes that a version is owed. */
	case COMMIT_FLUSHED_FILES:
		return 0;
	case COMMIT_WRITER:
		return writer_due(f);
	case COMMIT_MOVE:
		return move_due(f);
	case COMMIT_SIDECAR:
	case COMMIT_HOT_JOURNAL:
	case COMMIT_IMAGING:
	case COMMIT_NO_DRAFT:
	case COMMIT_MAY_BE_IGNORED:
	case COMMIT_APPENDS:
	case COMMIT_EARLY_INGESTION:
		break;
	}
	return UINT64_MAX;
}

const char *commit_wait_name(enum commit_wait reason)
{
	static const char *const names[] = {
		[COMMIT_READY] = "ready",
		[COMMIT_SIDECAR] = "journal file",
		[COMMIT_HOT_JOURNAL] = "hot journal",
		[COMMIT_IMAGING] = "image",
		[COMMIT_NO_DRAFT] = "storing",
		[COMMIT_MAY_BE_IGNORED] = "may be ignored",
		[COMMIT_APPENDS] = "appends",
		[COMMIT_EARLY_INGESTION] = "early ingestion",
		[COMMIT_WRITER] = "writer",
		[COMMIT_MOVE] = "move",
		[COMMIT_EARLIER_VERSION] = "earlier version",
		[COMMIT_FLUSHED_FILES] = "flushed files",
	};

	assert(reason < ARRAY_LEN(names));
	return names[reason];
}
