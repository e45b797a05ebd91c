/* SPDX-License-Identifier: MIT */
/* show_paper.h - the problems of a folder that the user's paper does not own */
#ifndef PEERFS_SHOW_PAPER_H
#define PEERFS_SHOW_PAPER_H

#include <jansson.h>

void show_paper_diagnose(json_t *problems, const json_t *folder);

/* Return true if the folder is private, and the user's paper is to own it. */
bool show_paper_is_needed(const json_t *folder);

/* Give a problem of such a folder the one command that does that. */
void show_paper_advise(json_t *problem, const json_t *folder);

#endif
