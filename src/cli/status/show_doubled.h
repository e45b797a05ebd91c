/* SPDX-License-Identifier: MIT */
/* show_doubled.h - name the entries that an adoption has added under a second name */
#ifndef SHOW_DOUBLED_H
#define SHOW_DOUBLED_H

#include <jansson.h>

/* Add a note for the pairs in a folder's list "doubled" that are no conflicts. */
void show_doubled_diagnose(json_t *problems, const json_t *folder);

#endif
