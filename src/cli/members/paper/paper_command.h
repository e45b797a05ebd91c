/* SPDX-License-Identifier: MIT */
/* paper_command.h - the forms of "peerfs recovery" that concern the paper.  Errors are reported. */
#ifndef PEERFS_PAPER_COMMAND_H
#define PEERFS_PAPER_COMMAND_H

#include "config/exits.h"

struct paper_options {
	const char *file; /* with the words of present owner keys; NULL: standard input */
	bool replace; /* those words are lost */
	bool is_short; /* A script asks for the short form, which is the default for a person. */
};

/* Print the first paper, or one that replaces the present paper in all folders. */
enum exits paper_command_print(const struct paper_options *options);

/* Give the paper to a folder, or to all that lack it if folder is NULL.  If this computer has no
 * paper, the user's words make an existing owner key the paper. */
enum exits paper_command_use(const char *folder, const struct paper_options *options);

/* Trust a replacement in all folders of this device. */
enum exits paper_command_trust(const char *id);

/*
 * Offer the paper to a person who has typed "recovery --print" for a folder, or for all if folder
 * is NULL.  Returns false if the command is to print a key for each folder instead.
 */
bool paper_command_offer(const char *folder, enum exits *ret);

#endif
