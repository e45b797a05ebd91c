/* SPDX-License-Identifier: MIT */
/*
 * protection.h - decide whether a save may replace a version, or must keep it as a conflict copy
 *
 * The *saver* is the program that saves, and its *load* is what it has last read or saved at that
 * name (loads.c).  overtaken.c gathers the facts, and explains them.
 */
#ifndef PEERFS_PROTECTION_H
#define PEERFS_PROTECTION_H

/* The hidden attribute of a file that this device has stored for somebody else, such as a guest.
 * Its value is that person's name, or is empty. */
#define PROTECTION_VIA_KEY "peerfs.via"

enum protection_load {
	PROTECTION_NO_LOAD, /* the saver is unknown, or has never read the file */
	PROTECTION_LOAD_CURRENT, /* it has read or saved these contents */
	PROTECTION_LOAD_STALE,
};

struct protection_facts { /* about the visible version, and a save over it */
	bool is_work; /* it is not empty, a lock or swap file, or in a git directory */
	bool is_local; /* this device has written it */
	bool is_state; /* its path is known to hold a program's state */
	bool arrived_during_save;
	bool has_outdated_editor; /* other contents are open for writing, or were just now */
	bool is_side; /* of an open conflict, and the save does not choose another side */
	enum protection_load load;
	/* Only about a stale load: */
	bool missed_arrival; /* another device's or a guest's version has had the name since */
	bool missed_conflict; /* the file has had a conflict copy since */
	bool is_at_limit; /* the load has caused enough copies, and nobody has resolved them */
};

enum protection {
	/* The save replaces the version: */
	PROTECTION_NO_WORK,
	PROTECTION_BLIND, /* as by cp or a build, which mean to replace whatever is there */
	PROTECTION_SEEN,
	PROTECTION_ONLY_LOCAL, /* it can hold nothing but the work of this device's programs */
	PROTECTION_STATE,
	PROTECTION_AT_LIMIT,
	/* The version stays as a conflict copy: */
	PROTECTION_UNREAD,
	PROTECTION_MAY_BE_MERGE, /* it is local, but may hold an edit that the saver lacks */
	PROTECTION_DURING_UPLOAD,
	PROTECTION_OPEN_EDITOR,
	PROTECTION_UNREAD_SIDE,
};

enum protection protection_decide(const struct protection_facts *facts);
/* Return true if the version stays as a conflict copy. */
bool protection_keeps(enum protection decision);
/* Return true if it stays because of the saver's load. */
bool protection_is_by_load(enum protection decision);

/* What an operation does to a document, or to its backup that has an edit (query/backup_edits.h).
 */
enum protection_step {
	PROTECTION_REPLACES_EITHER,
	PROTECTION_TAKES_BACKUP, /* by a removal or a rename */
	PROTECTION_TAKES_DOCUMENT,
};

struct protection_backup_facts {
	enum protection_step step;
	bool has_copy; /* the edit also has a conflict name */
	bool has_edit; /* the program has read or saved it, under either name */
	bool has_document; /* the program has read or created the document */
};

enum protection_backup {
	PROTECTION_BACKUP_HAS_COPY,
	PROTECTION_BACKUP_SEEN,
	PROTECTION_BACKUP_COPY_NOW,
	PROTECTION_BACKUP_COPY_IF_REFILLED, /* only a new file at that name shows that it is a save
					     */
};

/* Decide whether the edit in a backup gets a conflict name. */
enum protection_backup protection_decide_backup(const struct protection_backup_facts *facts);

#endif
