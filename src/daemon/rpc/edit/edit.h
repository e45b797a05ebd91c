/* SPDX-License-Identifier: MIT */
/* edit.h - the checks that a mount would make, and the attributes of a new entry */
#ifndef EDIT_H
#define EDIT_H

#include "daemon/rpc/method.h"

#define EDIT_WRITTEN "a file is still being written. Try again later."
#define EDIT_PATH_MAX ((size_t)(VIEW_DEPTH_MAX + 1) * (NAME_BYTES_MAX + 1))

/* The hidden attribute of a file that has replaced another, but repeats an edit in place. */
#define EDIT_CONTINUES_KEY "peerfs.continues"

struct edit { /* a name that a request changes */
	struct asked *a;
	struct host *host;
	const char *path; /* in the folder; it starts with a slash */
	struct place at; /* the last name, or the first directory that is missing */
	bool lacks_parent, is_ignored, holds_ignored;
	bool exists;
	bool has_journal; /* the last check has found a database whose program has left a journal */
	struct shown entry; /* these two are valid if it exists */
	struct node_stat st;
};

/* Find a path, and check that its directory may be changed and that it is neither ignored nor a
 * protected setting.  is_dir counts only if nothing is there. */
enum err edit_begin(struct asked *a, const char *path, bool is_dir, struct edit *ret) MUST_USE;

/* Return true if the directory holds no ignored entries except those of clutter.h. */
bool edit_holds_only_clutter(struct edit *edit);

/* Remove those below a directory.  Returns ERR_NOTEMPTY if it holds others by now. */
enum err edit_remove_clutter(struct edit *edit, struct inode_id dir) MUST_USE;

/* Return true if the request has "protect_settings", and a name configures peerfs or git. */
bool edit_is_protected(const struct asked *a, struct bytes name);

/* Return true if the daemon's user counts as the owner of an entry.  It needs the lock. */
bool edit_is_owner(const struct edit *edit, const struct view_attr *a);

/* Make the folder's changes durable, unless the request has "no_flush". */
enum err edit_flush(const struct asked *a) MUST_USE;

/* Return true if the request has "within": it repeats a change that was made in another folder. */
bool edit_is_confined(const struct asked *a);

/* Look up edit->at again, and check the role, the claims and the directory's permissions.  The
 * second function also refuses a read-only file, unless the request is confined.  Both need the
 * lock, and suit host_step_if(). */
enum err edit_check_name(void *edit, struct node *n) MUST_USE;
enum err edit_check_entry(void *edit, struct node *n) MUST_USE;

/* Remove the journals of a database that has just been removed.  Otherwise SQLite would apply them
 * to the next file of that name. */
enum err edit_remove_journals(struct edit *edit) MUST_USE;

/* Create the missing directories above the name, if the request has "parents". */
enum err edit_make_parents(struct edit *edit) MUST_USE;

/* Step an EV_MAKE that has a name and a type.  The other attributes come from the directory and the
 * request's "umask", or from the existing file if it is to be replaced.  The request's "mode"
 * overrides both.  The reply to a confined request gets the new "id". */
enum err edit_make(struct edit *edit, struct event *ev, bool replaces) MUST_USE;

/* Return why a file is no version although the request has waited for earlier saves. */
static inline const char *edit_why_written(const struct asked *a)
{
	return a->unstored.error ? a->unstored.text : EDIT_WRITTEN;
}

/* Note the reason for a failure, and return e. */
enum err edit_refuse(struct asked *a, enum err e, const char *reason);

/* Explain a failure, or make the changes durable if a->changes_tree is set. */
enum exits edit_end(struct asked *a, enum err e);

#endif
