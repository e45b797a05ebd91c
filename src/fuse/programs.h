/* SPDX-License-Identifier: MIT */
/* programs.h - all rules that depend on the name of a process or a thread */
#ifndef PEERFS_PROGRAMS_H
#define PEERFS_PROGRAMS_H

#include <stdint.h>

#define PROGRAMS_NAME_MAX 15 /* The kernel keeps this many bytes of a name. */

enum program_rule {
	PROGRAM_ORDINARY,
	PROGRAM_NO_FETCH, /* Its reads of absent bytes fail at once. */
	PROGRAM_SCANNER, /* It cannot open a file that has absent bytes. */
	PROGRAM_KDE_WORKER, /* NO_FETCH if it has a DISPLAY_THREAD, or has lowered its priority. */
	PROGRAM_DISPLAY_THREAD,
	PROGRAM_COPIER, /* Reading a part of a file never lets it open that file offline. */
	PROGRAM_SHELL, /* Creating a file does not count as reading it. */
	PROGRAM_NO_PROBE, /* It can open an unreadable file, so only its reads fail. */
	PROGRAM_OPTIONAL_PROBE, /* Its failed open does not make a later save a conflict. */
	PROGRAM_NEEDS_EIO, /* It gets EIO instead of an error of the network. */
	PROGRAM_ARRIVAL_CTIME, /* It sees the arrival of a file in a git work tree as its ctime. */
};

/* Return the rule for a name as the kernel shows it. */
enum program_rule programs_rule_of(const char *name);

/* Return true if such a name is in the user's list, which is separated by commas. */
bool programs_is_listed(const char *list, const char *name);

/* Return a number that is equal for equal names. */
uint64_t programs_hash(const char *name);

/* Return true if the name with this hash has a rule.  It finds no name that matches a pattern. */
bool programs_hash_has_rule(uint64_t hash, enum program_rule rule);

#endif
