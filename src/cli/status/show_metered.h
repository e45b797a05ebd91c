/* SPDX-License-Identifier: MIT */
/* show_metered.h - the files that wait for an unmetered connection */
#ifndef PEERFS_SHOW_METERED_H
#define PEERFS_SHOW_METERED_H

#include <jansson.h>

/* Add the notes for a folder's status. */
void show_metered_check(json_t *problems, const json_t *folder);

/* Add the note for an answer about a path that has the obstacle "metered". */
void show_metered_check_path(json_t *problems, const json_t *answer);

#endif
