/* SPDX-License-Identifier: MIT */
/* show_own.h - the questions of "status" about whose computers are */
#ifndef PEERFS_SHOW_OWN_H
#define PEERFS_SHOW_OWN_H

#include <jansson.h>

/* Add the notes of a folder. */
void show_own_diagnose(json_t *problems, const json_t *folder);

/* Return true if those notes ask about a computer, given by its ID in hexadecimal. */
bool show_own_asks_about(const json_t *folder, const char *id);

#endif
