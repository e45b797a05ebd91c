/* SPDX-License-Identifier: MIT */
/* show_paper.h - the problem of a folder that a replaced paper still owns */
#ifndef PEERFS_SHOW_PAPER_H
#define PEERFS_SHOW_PAPER_H

#include <jansson.h>

void show_paper_diagnose(json_t *problems, const json_t *folder);

#endif
