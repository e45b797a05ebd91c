/* SPDX-License-Identifier: MIT */
/*
 * version_choice.h - decide which entry and version a path and a moment mean
 *
 * Without a moment, a file means the finished version before its current one, or its last one if it
 * was removed.  A removed directory then means its state before the deletion began.
 */
#ifndef PEERFS_VERSION_CHOICE_H
#define PEERFS_VERSION_CHOICE_H

#include "replica/plans/plan_context.h"
#include "replica/tree/query/past.h"

struct version_query {
	const char *path; /* relative to the folder's root */
	uint64_t at; /* a moment of replica/tree/query/past.h, or 0 */
	bool may_go_back; /* to an earlier instant, if the versions of that time were thinned */
	bool may_complete; /* without a moment, a directory means the removed one of its name */
	int64_t now_ms;
	int64_t history_start_ms; /* nothing after this time has expired */
};

enum version_verdict {
	VERSION_CHOSEN,
	VERSION_BEING_WRITTEN, /* ask again when the file's writes have become a version */
	VERSION_UNKNOWN_PATH, /* neither the tree nor the history has it */
	VERSION_NONE_EARLIER, /* the entry has only its current version */
	VERSION_NONE_AT_TIME,
	VERSION_THINNED, /* the time was thinned, and the instant before it lacks the entry */
	VERSION_NEEDS_TIME, /* the directory still exists */
	VERSION_FAILED, /* see version_choice.error */
};

struct passed_over { /* a fragment that is newer than the finished version which was chosen */
	struct inode_id inode;
	struct dot version;
	uint64_t size; /* 0: there is none */
	int64_t written_ms;
};

struct version_choice {
	struct past_entry entry;
	struct past_version version; /* of a file; it has no contents if none was ever committed */
	struct passed_over passed_over;
	uint64_t at; /* the moment at which to look into a directory */
	int64_t at_ms; /* its time */
	bool is_thinned; /* it is earlier than the time asked for, whose versions were thinned */
	bool is_remainder; /* a directory has the name again, so restore only what it lacks */
	uint32_t left_out; /* see struct deletion_start */
	int64_t left_out_ms;
	enum err error; /* with VERSION_FAILED */
};
#define auto_version_choice __attribute__((cleanup(version_choice_fini))) struct version_choice

void version_choice_fini(struct version_choice *c);

/* Describe a fragment, which may be NULL. */
struct passed_over version_choice_describe(const struct past_version *fragment);

/* Choose by a path and a moment.  *ret is overwritten, and owns memory only with VERSION_CHOSEN. */
enum version_verdict version_choice_by_path(const struct plan_context *cx,
					    const struct version_query *query,
					    struct version_choice *ret);

/* Choose a version by its ids.  A time cannot do that, because another file may have had the path
 * then.  *ret is as above. */
enum version_verdict version_choice_by_id(struct view *v, struct inode_id file, struct dot version,
					  struct version_choice *ret);

/* Return the verdict for an error in reading the history of a choice at the moment that was asked
 * for, and store the error in the choice. */
enum version_verdict version_choice_refuse(struct version_choice *c, uint64_t at, enum err e);

/* Return the version that "restore" chooses without a time, or NULL.  list is a result of
 * past_shown_versions(). */
const struct past_version *version_choice_default(const struct past_versions *list);

#endif
