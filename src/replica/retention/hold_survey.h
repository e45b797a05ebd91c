/* SPDX-License-Identifier: MIT */
/*
 * hold_survey.h - find the history that must not expire ahead of its replacement
 *
 * Each round of the collector begins with a survey.  It runs in bounded steps, and the tree may
 * change between them.  Errors are ERR_NOMEM, ERR_IO and ERR_DAMAGED.
 */
#ifndef PEERFS_HOLD_SURVEY_H
#define PEERFS_HOLD_SURVEY_H

#include "replica/retention/lifetime.h"
#include "replica/tree/history/holds.h"

#define HOLD_REPORTS_MAX 4

enum author_state {
	AUTHOR_REACHABLE, /* directly or through a member; or it is this device */
	AUTHOR_OFFLINE,
	AUTHOR_SILENT, /* nobody has heard from it for days */
	AUTHOR_REMOVED
};

enum hold_release { /* whose expired history is given up, to make room on a full keeper */
		    RELEASE_NONE,
		    RELEASE_REACHABLE, /* of the authors that can still deliver its replacement */
		    RELEASE_ALL
};

struct hold_survey_config {
	const struct lifetime *lifetime; /* must outlive the survey */
	struct stable *stable;
	bool force; /* the user gives up all expired history */
	bool has_age; /* the user has chosen the cutoff of this round */
	enum hold_release release;
	bool measures_lack; /* this keeper has stopped for lack of space, and has not caught up */
	void *arg;
	enum collect_class (*current)(void *arg, struct inode_id file); /* see collect_config */
	enum author_state (*author_state)(void *arg, const struct device_id *author);
	/* Return true if a device is absent or was lost, and get the time of its last contact. */
	bool (*is_absent)(void *arg, const struct device_id *author, int64_t *ret_contact_ms);
};

struct hold_report { /* a hold that the user should know about */
	struct device_id author;
	int64_t whole_ms; /* the last time before the author began an undelivered version */
	struct inode_id dir; /* it contains the changes, and had the same path at that time */
	struct inode_id example; /* an undelivered file, or zeros if none is current */
	uint64_t deleted; /* the held files that the author has deleted */
	bool is_overdue; /* it keeps expired versions, and has lasted for more than a day */
};

struct hold_lack { /* bytes of the current files that a keeper lacks, and that can still arrive */
	uint64_t all;
	uint64_t least; /* the smallest amount that would complete a file; 0: none */
	uint64_t least_supplied; /* the same among the files whose author is reachable */
};

struct hold_survey;
struct hold_survey *hold_survey_new(const struct hold_survey_config *config); /* NULL: no memory */
void hold_survey_free(struct hold_survey *s); /* accepts NULL */

/* Read a few rows.  Returns ERR_NOENT when the survey is complete. */
enum err hold_survey_step(struct hold_survey *s) MUST_USE;
/* Report that a file may have other versions now. */
enum err hold_survey_touched(struct hold_survey *s, struct inode_id file) MUST_USE;

/* Return true if a file's keepers lack it, and its author may never deliver it. */
bool hold_survey_is_stranded(const struct hold_survey *s, struct inode_id file);

/* ---- for a complete survey ---- */

/* Return what this device lacks, if config.measures_lack is set; and what the helpers lack. */
struct hold_lack hold_survey_own_lack(const struct hold_survey *s);
struct hold_lack hold_survey_helpers_lack(const struct hold_survey *s);
/* Replace the stored holds.  From now on, they cover no row that this round gives up. */
enum err hold_survey_store(const struct hold_survey *s) MUST_USE;
/* Return true if a version has expired, and this round takes its holds away. */
bool hold_survey_gives_up(const struct hold_survey *s, const struct history_version *ended);
/* Return the strongest hold that covers a version.  Only the fields about its end are used. */
enum hold_kind hold_survey_covers(const struct hold_survey *s, const struct history_version *ended);
/* Return true if the next survey needs a version to find its hold again. */
bool hold_survey_is_cause(const struct hold_survey *s, struct dot version);
/* Return true if the author of a record has a HOLD_UNDELIVERED. */
bool hold_survey_has_author(const struct hold_survey *s, struct dot record);
/* Count a version of a HOLD_UNDELIVERED that is stored here, for the reports. */
void hold_survey_count(struct hold_survey *s, const struct history_version *ended, bool is_expired);
/* Describe the holds that are not part of an ordinary upload, and return their number. */
uint32_t hold_survey_report(const struct hold_survey *s, struct hold_report ret[HOLD_REPORTS_MAX]);

#endif
