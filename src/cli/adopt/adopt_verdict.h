/* SPDX-License-Identifier: MIT */
/*
 * adopt_verdict.h - decide whether an entry of an old copy goes into the folder
 *
 * R1  A file that equals an earlier version at its path is left out if that file still exists,
 *     edited or moved.  The trash does not count.
 * R2  A directory that the folder has moved or deleted is added whole if anything below it is new
 *     or changed, unless that would show a deleted file to another person.
 * R3  A file that the folder has deleted is brought back, because the user may have deleted it
 *     knowing that this copy has it.  The exceptions are a backup that was restored into the
 *     folder's own mount point, a repository that the folder still has, and a folder with another
 *     person, who may have been invited only after the deletion.
 * R4  An entry that was left out stays out in later runs, when the history may have expired.
 * R5  The data of a repository that cannot be merged into the folder's is a *unit*.  It is left out
 *     if all its files are.  Otherwise it is added whole, and so is its work tree.
 * R6  A database and its journals stay together, and changes in a journal are new work.
 * R7  Ignore rules are never left out, because the files that they match would be shared.
 *
 * adopt_place.c names an added file that differs from the folder's.
 */
#ifndef ADOPT_VERDICT_H
#define ADOPT_VERDICT_H

/* What has become of the equal entry that had an original's path.  All directories are equal. */
enum adopt_fate {
	FATE_UNKNOWN, /* the folder remembers no such entry */
	FATE_IN_PLACE,
	FATE_MOVED,
	FATE_EDITED, /* and perhaps moved as well */
	FATE_DELETED, /* or in the trash */
};

enum adopt_kind {
	KIND_FILE, /* or symbolic link */
	KIND_IGNORE_RULES,
	KIND_BUSY_DATABASE, /* its journal has changes */
	KIND_JOURNAL, /* of a database that is not left out */
	KIND_OLD_JOURNAL, /* of a database that is left out */
	KIND_DIRECTORY,
	KIND_UNIT, /* the top directory of one */
};

/* What earlier runs did with the entry.  One that has changed since it was left out is new. */
enum adopt_earlier { EARLIER_NOTHING, EARLIER_ADDED, EARLIER_LEFT_OUT };

enum adopt_verdict {
	VERDICT_NEW, /* added: it is new or changed */
	VERDICT_MERGED, /* added, as the folder has it or it has entries that are added */
	VERDICT_BROUGHT_BACK, /* added, although the folder has deleted it */
	VERDICT_WHOLE, /* a directory is added with everything below it */
	VERDICT_FOLLOWS, /* added to its directory, wherever the folder has that now */
	VERDICT_LEFT_OUT,
};

/* The verdicts on the entries below a directory. */
struct adopt_below {
	bool has_new; /* VERDICT_NEW, at any depth */
	bool has_added; /* any verdict but VERDICT_FOLLOWS and VERDICT_LEFT_OUT */
	bool has_left_out;
	bool has_deleted; /* a file with FATE_DELETED is left out, at any depth */
	bool has_added_unit; /* the directory is the work tree of a unit that is added */
};

struct adopt_facts {
	enum adopt_kind kind;
	enum adopt_fate fate;
	enum adopt_earlier earlier;
	bool is_incidental; /* it is nobody's work: an ignored entry, a Thumbs.db, a socket */
	bool is_in_unit;
	bool is_in_backup; /* the source was restored into the folder's mount point */
	bool is_in_repository; /* one that the folder still has */
	bool has_colleagues; /* a member is known to be another person */
	struct adopt_below below;
};

enum adopt_verdict adopt_verdict(const struct adopt_facts *facts);

#endif
