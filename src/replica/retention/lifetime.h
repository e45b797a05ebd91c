/* SPDX-License-Identifier: MIT */
/*
 * lifetime.h - why a version that is no longer current must stay, if it must
 *
 * The functions only read.  They judge by one struct lifetime, which is fixed when a collection
 * begins, so all versions of one collection are judged by the same time and the same
 * acknowledgements.  Failures of the index are in view->bad, and then the version stays.
 */
#ifndef LIFETIME_H
#define LIFETIME_H

#include "base/duration.h"
#include "replica/oplog/outbox.h"
#include "replica/retention/keepers.h"
#include "replica/tree/history/history.h"

/* A version waits for an absent member until both the absence and the version are this old. */
#define LIFETIME_ABSENT_MS (30 * DAY_MS)

/* Why a block is stored.  If there are several reasons, the later one counts. */
enum collect_class {
	COLLECT_GARBAGE, /* nothing needs it */
	COLLECT_PREDECESSOR, /* expired, but a later version is unreadable */
	COLLECT_OPEN, /* only an open file or a draft needs it */
	/* history */
	COLLECT_UNSTABLE, /* expired, but a member has not acknowledged the change that ended it */
	COLLECT_CLOCK, /* expired by the local clock, which is not trusted yet */
	COLLECT_RETAINED, /* within its retention time */
	COLLECT_LAST_DELETED, /* expired, but an absent device ended it in its last days */
	COLLECT_UNDELIVERED, /* expired, but its replacement has not arrived */
	COLLECT_BASE, /* the base of an unresolved conflict */
	COLLECT_HELD, /* a change that is held back or quarantined refers to it */
	COLLECT_ALERT, /* an undecided mass change replaced it */
	/* current files */
	COLLECT_CACHE, /* may be evicted */
	COLLECT_EXEMPT, /* may be evicted, but not for the default limit of the cache */
	COLLECT_KEPT, /* pinned, kept or open on this device */
	COLLECT_UNCOPIED, /* stays only because too few keepers have it */
	/* only in reports */
	COLLECT_SUPERSEDED, /* retained history that this device may drop on receipts */
	COLLECT_UNREAD, /* garbage, unless a manifest that is not on this device refers to it */
	COLLECT_CLASSES
};

struct lifetime_member { /* it owns its vectors */
	struct device_id device;
	const struct vector *acked;
	/* Only of an absent member; otherwise zeros: */
	const struct vector *held; /* by its latest acknowledgement */
	int64_t unseen_ms; /* it has received nothing that was written after this time */
};

struct lifetime {
	struct kv *kv;
	struct view *view;
	struct log *log;
	const struct outbox *outbox;
	struct roster *roster;
	struct keepers *keepers;
	const struct device_id *self;
	int64_t wall_ms; /* the folder's time; unlike the others, it advances in a collection */
	int64_t now_ms; /* the time that expiry may trust */
	int64_t cutoff_ms; /* versions that ended before this time have expired */
	int64_t wall_cutoff_ms; /* the same by the local clock */
	int64_t usual_cutoff_ms; /* the same without the age that this request asks for */
	const struct vector *stable; /* every member has acknowledged this */
	struct lifetime_member *members; /* all, including this device; NULL if none is absent */
	uint32_t members_count;
	bool alone; /* there is no other member, so every change is stable */
	bool withholds; /* except what an open file of this device has not seen */
	bool patient; /* keep what may still become part of a mass change */
	/* Optional: return true if a version expires early, because the history is thinned. */
	bool (*is_thinned)(void *arg, const struct history_version *version, int64_t now_ms);
	void *arg;
};

/* Release stable and members. */
void lifetime_fini(struct lifetime *l);

/* Return the bundle of the record that ended a version.  Its seq is 0 if it is not published. */
struct where lifetime_ended_in(const struct lifetime *l, const struct history_version *version);

/* Return true if a version had not ended yet at the cut of a checkpoint. */
bool lifetime_outlived(struct log *log, const struct outbox *outbox, const struct vector *cut,
		       const struct history_version *version);

/* Return true if a member may not know yet that a version has ended, and may therefore edit it. */
bool lifetime_may_be_edited(const struct lifetime *l, const struct history_version *version);
/* Return the same for the last versions of a file that has no name. */
bool lifetime_may_be_revived(const struct lifetime *l, const struct inode_row *file);
/* Return false if that is true of no version. */
bool lifetime_has_unstable_changes(const struct lifetime *l);

/* Judge a version of the history.  The result is COLLECT_GARBAGE or one of the history classes. */
enum collect_class lifetime_of_version(const struct lifetime *l,
				       const struct history_version *version);

/*
 * Judge the versions of a file that has no name, but is still in the tree's registers.  ret_removal
 * gets the date and the record of the removal.  If the result is COLLECT_UNSTABLE, that is a record
 * which is not stable.
 */
enum collect_class lifetime_of_removed(const struct lifetime *l, const struct inode_row *file,
				       struct history_version *ret_removal);

/* The records from the first sight of a version to its end.  A device that has some of them, but
 * not all, may build on the version. */
struct lifetime_span {
	bool is_stable; /* no member can build on it any more */
	bool has_one_writer; /* all are in one log, under one writer id; if not, the rest is zeros
			      */
	uint64_t writer;
	struct where first, last; /* bundles */
};

/*
 * Return true if only its age and, perhaps, missing acknowledgements keep a version.  removed is
 * its file if that is judged by lifetime_of_removed(), and otherwise NULL.
 */
bool lifetime_may_thin(const struct lifetime *l, const struct history_version *version,
		       const struct inode_row *removed, struct lifetime_span *ret);

/* Return true if this device is to keep a version that is no longer current, even if it needs the
 * space.  In a folder without keepers, that is the author's job. */
bool lifetime_is_kept_here(const struct lifetime *l, struct inode_id file,
			   const struct origin *version);

#endif
