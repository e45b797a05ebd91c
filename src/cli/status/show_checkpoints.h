/* SPDX-License-Identifier: MIT */
/* show_checkpoints.h - text about checkpoints and the log of changes, for status and gc */
#ifndef SHOW_CHECKPOINTS_H
#define SHOW_CHECKPOINTS_H

#include <jansson.h>

/* Add the problems of loading a checkpoint, and one for each device that reports a mismatch. */
void show_checkpoints_diagnose(json_t *problems, const json_t *folder, const json_t *members);

/* Return a new string that describes the log of changes, or NULL if there is nothing to say. */
json_t *show_checkpoints_summary(const json_t *folder);

/* Print what "peerfs gc" has done about checkpoints, and what has prevented it. */
void show_checkpoints_collected(const json_t *result);

#endif
