/* SPDX-License-Identifier: MIT */
/* show_doubled.h - name the entries that an adoption has added under a second name */
#ifndef SHOW_DOUBLED_H
#define SHOW_DOUBLED_H

#include <jansson.h>

/* Add a note if a folder has the list "doubled". */
void show_doubled_diagnose(json_t *problems, const json_t *folder);

#endif
