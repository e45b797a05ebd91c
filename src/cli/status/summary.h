/* SPDX-License-Identifier: MIT */
/* summary.h - a folder in one line: its verdict, what is on this device, and what is unsent */
#ifndef SUMMARY_H
#define SUMMARY_H

#include <jansson.h>

/* Set "verdict", "verdict_text" and "copies_verdict" of a folder, and store its problems in it. */
void summary_set_verdict(json_t *folder, json_t *take_problems);

/* Set "here" and "unsent" of an open folder.  peerfs-json(5) describes both. */
void summary_set_contents(json_t *folder);

/* Return the verdict of a folder that has no other member. */
const char *summary_describe_unshared(const json_t *folder);

#endif
