/* SPDX-License-Identifier: MIT */
/* yes_no.h - the one parser for the answer to a yes-or-no question */
#ifndef PEERFS_YES_NO_H
#define PEERFS_YES_NO_H

#define ANSWER_HINT "Answer yes or no."

enum answer {
	ANSWER_UNCLEAR, /* the question must be asked again */
	ANSWER_EMPTY, /* the question's default applies, if it has one */
	ANSWER_YES,
	ANSWER_NO,
};

/* Parse the first line of text.  It is "y", "yes", "n" or "no" in any case, and may have blanks
 * around it.  Nothing else is guessed, because either answer can revoke a device or share files. */
enum answer yes_no_parse(const char *text);

#endif
