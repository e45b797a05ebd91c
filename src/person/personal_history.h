/* SPDX-License-Identifier: MIT */
/*
 * personal_history.h - which sealed copies of a personal file stay, and which one is restored
 *
 * Each computer has its own file at a path, so each has its own series of copies.
 */
#ifndef PEERFS_PERSONAL_HISTORY_H
#define PEERFS_PERSONAL_HISTORY_H

#include "base/ids.h"

/* ---- which copies stay ---- */

constexpr size_t PERSONAL_RECENT = 8; /* copies that all stay; of the others, one for each day */
constexpr size_t PERSONAL_VERSIONS_MAX = 24;

struct personal_thinning { /* zeroed at first */
	size_t kept;
	int64_t newer_ms;
};

/* Return true if a copy stays.  Call it for each copy of a file, starting with the newest. */
bool personal_history_keeps(struct personal_thinning *t, int64_t time_ms);

struct personal_leftover { /* a copy of a file that has just lost its name */
	bool has_duplicate; /* A copy under a shorter name in its directory has the same contents.
			     */
	bool is_transient_name; /* Editors use such a name during a save. */
	bool was_renamed; /* otherwise it was removed */
	int64_t age_ms;
};

/* Return true if the copy is only that of an editor's temporary file, and is dropped. */
bool personal_history_is_leftover(const struct personal_leftover *copy);

/* Return true if a copy is dropped because its directory is neither in the tree nor in the history.
 * A young one stays, because other members may have a longer history. */
bool personal_history_has_expired(bool is_dir_known, int64_t age_ms);

enum personal_remains { PERSONAL_ALL_REMAIN, PERSONAL_LAST_REMAINS, PERSONAL_NONE_REMAINS };

/* Decide which copies remain of a file that was removed age_ms ago.  keep_ms is the retention of
 * the folder's history, or 0 if that has no end. */
enum personal_remains personal_history_remains(int64_t age_ms, int64_t keep_ms);

/* Return true while a copy that another device has removed is reported, and its slot stays unused.
 */
bool personal_history_is_recent_loss(int64_t age_ms);

/* ---- which slots may be changed ---- */

/* After a restore, a member that stays away for longer is no longer waited for. */
constexpr int64_t PERSONAL_RESTORE_DAYS = 30;
/* Each run that saves before it meets a member adds names, until this many are free. */
constexpr size_t PERSONAL_SPARE_SLOTS = 256;

struct personal_store {
	int64_t restored_ms; /* when this computer last found that it was restored, or 0 */
	int64_t now_ms;
	bool is_only_member;
	bool has_met_member; /* In this run, the tree has had everything that some member had. */
	bool have_all_answered; /* The same holds for each member, since restored_ms. */
	size_t free_slots;
};

enum personal_slot_rights { /* Each includes those before it. */
			    PERSONAL_NEW_SLOTS, /* new ones, and those that this run has written */
			    PERSONAL_FREE_SLOTS, /* those of earlier runs that seem free */
			    PERSONAL_ALL_SLOTS,
};

/* Decide which slots a computer may change.  If its store is a restored backup, the members may
 * have copies in them that it has not seen. */
enum personal_slot_rights personal_history_slot_rights(const struct personal_store *store);

/* ---- which copy is restored ---- */

enum personal_standing { /* of the computer that has signed a copy */
			 PERSONAL_HERE,
			 PERSONAL_OWN, /* another present computer of the user's */
			 PERSONAL_FORMER, /* It may have been the user's. */
			 PERSONAL_COLLEAGUE, /* It seems to be another person's. */
			 PERSONAL_STRANGER, /* The user has said so, or it was never a member. */
};

struct personal_version {
	struct device_id writer;
	enum personal_standing standing;
	int64_t time_ms;
	int64_t removed_ms; /* as in struct personal_copy */
	bool has_moved; /* Its directory has had the path, but has another one now. */
	bool is_present; /* The file on this computer has the same contents. */
};

struct personal_wish {
	int64_t at_ms; /* 0: the previous version */
	const struct device_id *from; /* the computer that the user has named, or NULL */
	bool has_paper;
	bool is_part_of_dir; /* The user has named a directory above the file. */
	int64_t dir_removed_ms; /* without at_ms: when the removal of that directory began, or 0 */
	bool has_file; /* A personal file with contents is at the path. */
	int64_t shared_until_ms; /* when a shared file last had the path; INT64_MAX: it still has */
};

enum personal_choice {
	PERSONAL_CHOSEN,
	PERSONAL_NO_COPY, /* The path means a shared file, if any. */
	PERSONAL_NEEDS_FROM, /* Only former computers have a copy. */
	PERSONAL_NO_VERSION, /* No copy is that old, or differs from the file. */
	PERSONAL_WAS_REMOVED, /* The wanted state of the directory did not have the file. */
};

/* Return true if the copies of a computer may be restored. */
bool personal_history_trusts(const struct personal_wish *wish, const struct device_id *writer,
			     enum personal_standing standing);

/* Choose among the versions of one path.  *ret is set only for PERSONAL_CHOSEN. */
enum personal_choice personal_history_choose(const struct personal_version *versions, size_t count,
					     const struct personal_wish *wish, size_t *ret);

#endif
