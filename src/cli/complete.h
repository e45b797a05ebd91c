/* SPDX-License-Identifier: MIT */
/*
 * complete.h - shell completion, generated from the table of commands
 *
 * The scripts for bash, zsh and fish run "peerfs --complete WORD... CURRENT" with the words that
 * follow "peerfs" up to the cursor.  Each line of the answer is a candidate, optionally followed by
 * a tab and a description.  The lines ":files" and ":dirs" ask the shell to add file names.
 */
#ifndef COMPLETE_H
#define COMPLETE_H

#define COMPLETE_OPTION "--complete"

/* Print the candidates for the last of the words.  It never starts the daemon. */
void complete_words(int count, char *const *words);

#endif
