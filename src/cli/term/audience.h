/* SPDX-License-Identifier: MIT */
/* audience.h - who has run the command, as a fact for the decisions of set-up */
#ifndef PEERFS_AUDIENCE_H
#define PEERFS_AUDIENCE_H

enum audience {
	AUDIENCE_SCRIPT, /* nobody can answer, or --json was given */
	AUDIENCE_SCRIPT_ON_TERMINAL, /* it must meet no question that it has not always met */
	AUDIENCE_TERMINAL, /* a person has typed the command */
	AUDIENCE_PAGE, /* a person uses "peerfs web" */
};

enum audience audience_find(void);

bool audience_is_person(enum audience audience);

/* Return true if standard output goes to a file or a pipe, and not to the person. */
bool audience_is_piped(void);

#endif
