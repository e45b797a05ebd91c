/* SPDX-License-Identifier: MIT */
/* run_notes.h - the notes about a recent restore of this computer, and a crash of its daemon
 */
#ifndef PEERFS_RUN_NOTES_H
#define PEERFS_RUN_NOTES_H

#include <jansson.h>

/* Append the notes that follow from the daemon's answer to "status". */
void run_notes_add(json_t *problems, const json_t *status);

#endif
