/* SPDX-License-Identifier: MIT */
/*
 * adopt_record.h - the directories whose files are to be adopted into a folder
 *
 * Each has a record, DATA/adoptions/FOLDER/N.json, which is saved before the directory is moved.
 * So status can always say where the user's files are, and a later command can continue.
 */
#ifndef ADOPT_RECORD_H
#define ADOPT_RECORD_H

#include "config/conf.h"
#include "os/paths.h"

/* The name of a source directory contains one of these. */
#define ADOPT_SUFFIX ".before-peerfs"
#define ADOPT_STRAY_SUFFIX ".unmounted-files"

enum adopt_state {
	ADOPT_PLANNED, /* dir may not have been renamed to source yet */
	ADOPT_STRAY, /* source has stray files, and nobody has asked to adopt them */
	ADOPT_STARTED,
	ADOPT_DONE,
};

struct adopt_record {
	char folder[CONF_FOLDER_NAME_MAX + 1];
	unsigned number; /* 0 until it is saved */
	enum adopt_state state;
	char dir[PATHS_MAX]; /* where the files were */
	char source[PATHS_MAX]; /* where they have been moved */
	bool move; /* remove the originals */
	bool keep; /* become a keeper afterwards; earlier, it would download the same files */
	bool new_folder; /* the root of the folder gets the attributes of source */
	bool has_outdated; /* a run has left outdated files in source (adopt_outdated.h) */
	uint64_t files, bytes; /* in source after the last run; no files means unknown */
	uint64_t superseded; /* files among them that peerfs cannot remove */
	bool ran_to_end; /* not saved: the last run tried every entry, even if some failed */
};

/* Read the folder's first record whose number is greater than after.  Returns false if there is
 * none. */
bool adopt_record_next(const char *folder, unsigned after, struct adopt_record *ret);

/* Save a record durably, and give it a number if it has none.  Errors are not printed. */
enum err adopt_record_save(struct adopt_record *r) MUST_USE;

/* Delete a record and its log. */
void adopt_record_delete(const struct adopt_record *r);

/* Return true if the source directory exists. */
bool adopt_record_has_source(const struct adopt_record *r);

/* Return true if the source has stray files, whatever the state. */
bool adopt_record_is_stray(const struct adopt_record *r);

/* Open the record's log, and lock it for as long as it is open.  Returns -1 and sets errno on
 * failure; EAGAIN means that another command has the lock. */
int adopt_record_open_log(const struct adopt_record *r);

/* Return true if a command has the record's log open. */
bool adopt_record_is_running(const struct adopt_record *r);

#endif
