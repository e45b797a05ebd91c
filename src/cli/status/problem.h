/* SPDX-License-Identifier: MIT */
/*
 * problem.h - a list of problems, each with the commands that fix it
 *
 * The list is a JSON array, so that the text and --json show the same.  Each problem has "id",
 * "severity", "text", "fixes" (a list of "text" and "command") and perhaps "detail".
 */
#ifndef PROBLEM_H
#define PROBLEM_H

#include "base/advice.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"

/* The kinds of problem.  Those of one severity are listed worst first. */
enum problem_kind {
	PROBLEM_CANNOT_OPEN,
	PROBLEM_STOPPED,
	PROBLEM_REVOKED,
	PROBLEM_RETIRED,
	PROBLEM_NOT_MEMBER,
	PROBLEM_DISK_FULL,
	PROBLEM_DUPLICATE_KEY,
	PROBLEM_IGNORED_STOPPED,
	PROBLEM_INDEX,
	PROBLEM_BUCKET_SETTINGS,
	PROBLEM_BUCKET_PROGRAM,
	PROBLEM_BUCKET_REFUSED,
	PROBLEM_BUCKET_TAKEN,
	PROBLEM_BUCKET_FULL,
	PROBLEM_BUCKET_UNREACHABLE,
	PROBLEM_BUCKET_DAMAGED,
	PROBLEM_DAMAGED,
	PROBLEM_CANNOT_SEAL,
	PROBLEM_READ_ONLY,
	PROBLEM_IGNORE_FILE,
	PROBLEM_NO_HOLDER,
	PROBLEM_JOINING,
	PROBLEM_NOT_MOUNTED,
	PROBLEM_ADOPTION,
	PROBLEM_PAUSED,
	PROBLEM_LOADING,
	PROBLEM_SAVED_EDITS,
	PROBLEM_PURGE_REVIVED,
	PROBLEM_OPEN_FILE,
	PROBLEM_STRAY_FILES,
	PROBLEM_SPLIT_REPOSITORY,
	PROBLEM_IGNORE_MISMATCH,
	PROBLEM_MISSING_KEY,
	PROBLEM_KEY_EXPOSED,
	PROBLEM_QUARANTINE,
	PROBLEM_QUARANTINED_THERE,
	PROBLEM_MASS_CHANGE,
	PROBLEM_CUT_OFF,
	PROBLEM_FAULTY_MEMBER,
	PROBLEM_PROTOCOL,
	PROBLEM_TREE_MAY_DIFFER,
	PROBLEM_CHECKPOINT_MISMATCH,
	PROBLEM_CLOCK,
	PROBLEM_LOW_SPACE,
	PROBLEM_OFFLINE,
	PROBLEM_REPLACED,
	PROBLEM_UNAVAILABLE,
	PROBLEM_CONFLICTS,
	PROBLEM_CLAIM_BROKEN,
	PROBLEM_SILENT_KEEPER,
	PROBLEM_THIS_DEVICE_ONLY,
	PROBLEM_NO_KEEPER,
	PROBLEM_FEW_KEEPERS,
	PROBLEM_ONLY_KEEPER,
	PROBLEM_SINGLE_COPY,
	PROBLEM_ADOPTING,
	PROBLEM_NO_MOUNT_POINT,
	PROBLEM_ONLY_HELPERS,
	PROBLEM_WAITING,
	PROBLEM_SLOWED,
	PROBLEM_IGNORE_UNCHECKED,
	PROBLEM_RATE_LIMIT,
	PROBLEM_CACHE_FULL,
	PROBLEM_STREAMING,
	PROBLEM_COLLECTION_BLOCKED,
	PROBLEM_PURGE,
	PROBLEM_NEEDS_UPGRADE,
	PROBLEM_JOIN_REFUSED,
	PROBLEM_COMPATIBLE,
	PROBLEM_ROLE,
	PROBLEM_CLAIMED,
	PROBLEM_REJECTED,
	PROBLEM_FORK,
	PROBLEM_SINGLE_ADMIN,
	/* Only "doctor" finds these. */
	PROBLEM_CONFIGURATION,
	PROBLEM_DEVICE_KEY,
	PROBLEM_STORE_KEY,
	PROBLEM_FUSE,
	PROBLEM_APPARMOR,
	PROBLEM_PORT,
	PROBLEM_NO_DAEMON,
	PROBLEM_DAEMON_HANGS,
	PROBLEM_STORE_ACCESS,
	PROBLEM_DEAD_MOUNT,
	PROBLEM_UNCHECKED,
	PROBLEM_STORE_FILE_SYSTEM,
	PROBLEM_HIDDEN_MOUNT,
	PROBLEM_DAEMON_VERSION,
	PROBLEM_UNIT_BROKEN,
	PROBLEM_PORT_BLOCKED,
	PROBLEM_DISCOVERY,
	PROBLEM_NO_FOLDERS,
	PROBLEM_SANDBOX,
	PROBLEM_AUTOSTART_OFF,
	PROBLEM_OUTSIDE_UNIT,
	PROBLEM_NO_LINGERING,
	PROBLEM_LOOPBACK,
	PROBLEM_FIREWALL,
	PROBLEM_MEMBER_ABSENT,
	PROBLEM_OTHER,
	PROBLEM_KINDS
};

/* Insert a problem into the list by its rank.  Returns the problem, which the list owns. */
json_t *problem_add(json_t *list, enum problem_kind kind, const char *format, ...)
	OUTPUT_PRINTF(3, 4);

/* Insert a problem that another module has worded. */
json_t *problem_add_advice(json_t *list, enum problem_kind kind, const struct advice *advice);

/* Lower the severity of a problem to "note". */
void problem_make_note(json_t *problem);

/* Give the cause or the consequence of a problem, in full sentences. */
void problem_explain(json_t *problem, const char *format, ...) OUTPUT_PRINTF(2, 3);

/* Add a command.  label introduces it, as "Run" does.  The caller quotes the command's words. */
void problem_fix(json_t *problem, const char *label, const char *format, ...) OUTPUT_PRINTF(3, 4);

enum problem_kind problem_kind_of(const json_t *problem);

/* Return what a problem makes of its folder's verdict, or NULL if it leaves that to others. */
const char *problem_verdict(const json_t *problem);

/* Return the colour of a problem's severity. */
enum colour problem_colour(const json_t *problem);

/* Print a line that is laid out like a problem, with label in place of the severity. */
void problem_print_line(const char *label, enum colour colour, const char *text);

/* Print the problems of a list on standard output. */
void problem_print_all(const json_t *list);

#endif
