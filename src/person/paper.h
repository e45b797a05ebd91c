/* SPDX-License-Identifier: MIT */
/*
 * paper.h - which recovery key is the user's paper, and which folders it is to own
 *
 * The paper is one recovery key that is the owner key of all of a person's folders.  A computer
 * knows only its public key.  Anybody who has the words can read those folders, so these rules
 * decide who gets the user's files:
 *
 * I1  A computer takes a paper only from its user, or from a computer that the user has confirmed
 *     on it.  A roster or an offer alone never supplies one.
 * I2  The first paper stays until the user replaces it, or until it has appointed its successor.
 * I3  A computer that serves two people gives neither the other's paper.
 * I4  A folder with other people, another owner key or an old member changes only after a yes.
 * I5  A daemon gives the paper no access by itself.  It only promotes a key that is an admin.
 * I6  A computer passes on only a paper that it trusts.  Only the user can confirm one.
 * I7  A computer that may have been handed down gives the paper no new folder.
 * I8  A paper from a computer that is no admin only opens personal files, which that computer can
 *     read anyway.  Despite I2, that computer can replace it, and so can an admin computer.
 */
#ifndef PEERFS_PAPER_H
#define PEERFS_PAPER_H

#include "codec/member.h"

/* ---- which paper a computer keeps ---- */

struct paper { /* zeroed: this computer has none */
	bool exists;
	struct device_id key;
	bool is_received; /* from source; otherwise the user has printed or confirmed it here */
	struct device_id source;
	bool is_only_reader; /* The source was no admin (I8). */
	bool has_former;
	struct device_id former; /* the paper that this one has replaced */
	bool has_left_folder; /* This computer has left one of the paper's since it got the paper.
			       */
};

struct paper_peer { /* another computer */
	struct device_id device;
	/* The user has called it their own on this computer, that still counts, and it is no
	 * helper. Another computer's word is not enough. */
	bool is_own;
	bool was_invited_here; /* this computer was the inviter when the two were paired */
	bool is_one_of_several; /* this computer may also serve another person */
	bool is_admin;
};

struct paper_report { /* the paper that a computer has named in its message */
	struct paper_peer from;
	struct device_id key;
	bool is_appointed; /* by this computer's paper, according to some folder's roster */
};

/* Return the state after the user has made a key the paper, or has confirmed it. */
struct paper paper_choose(const struct paper *old, const struct device_id *key);

/* Apply a report.  Returns true if *paper has changed. */
bool paper_hear(struct paper *paper, const struct paper_report *report);

/* Return true if the message to a computer names the paper. */
bool paper_is_told(const struct paper *paper, bool is_trusted, const struct paper_peer *to);

/* Return true if a new folder gets the paper by default.  is_source_revoked is the result of
 * paper_mine_is_source_revoked(). */
bool paper_is_trusted(const struct paper *paper, bool is_source_revoked);

/* ---- which folders it owns ---- */

struct paper_folder {
	bool is_admin; /* this computer */
	bool is_removed; /* this computer */
	bool is_senior; /* it is the longest-serving admin, which alone can make a first owner key
			 */
	bool has_owner_key;
	struct device_id owner_key;
	bool has_paper; /* as an admin, whether or not it is the owner key */
	bool has_dropped_paper; /* the paper is a former member */
	bool has_made_owner_key; /* this computer */
	bool has_other_people; /* a member that can read is not one of the user's computers */
};

enum paper_verdict {
	PAPER_OWNS,
	PAPER_FORMER_OWNS, /* a replacement has not reached the folder */
	PAPER_NOT_ADMIN,
	PAPER_OTHER_KEY, /* this and the next one need a yes */
	PAPER_OTHER_PEOPLE,
	PAPER_DUE, /* the folder is private, and lacks an owner key */
	PAPER_VERDICTS
};

/* Judge a folder.  If there is no paper yet, the result says what a first one would do. */
enum paper_verdict paper_judge(const struct paper *paper, const struct paper_folder *folder);

bool paper_needs_yes(enum paper_verdict verdict);

/* Return true if the daemon is to make the paper a folder's owner key without being asked.  That
 * completes what the user has begun on a computer that is not the senior admin. */
bool paper_is_promoted(const struct paper *paper, bool is_source_revoked,
		       const struct paper_folder *folder);

/* Return true if the paper has been replaced in some folder and owns none, although this computer
 * knows no successor.  Its words may have leaked, so a new folder does not get it by default.  The
 * same holds if this computer has been removed from all that it owns, and may have a new user.
 * A team's folder does not count if this computer has given it a key of its own. */
bool paper_is_superseded(const struct paper *paper, const struct paper_folder *folders,
			 size_t count);

struct paper_retirement { /* The maker of a folder's owner key has retired, and has no heir. */
	bool is_admin; /* this computer */
	bool is_own_paper; /* The key is this computer's paper. */
	bool was_own_computer; /* The user has called the maker their own. */
	bool speaks_for_others; /* The user can still answer for the folder's other people. */
};

/* Return true if the user is told of such a retirement.  A computer that has the paper is silent,
 * but does not answer for it unasked: it may be an office's NAS. */
bool paper_warns_of_retirement(const struct paper_retirement *r);

/* Return the name of a verdict in JSON. */
const char *paper_verdict_name(enum paper_verdict verdict);

/* Return the verdict of that name.  An unknown one gives PAPER_NOT_ADMIN, which changes nothing. */
enum paper_verdict paper_verdict_parse(const char *name);

#endif
