/* SPDX-License-Identifier: MIT */
/* show_ignore.h - problems for the entries that disagree with the ignore rules */
#ifndef SHOW_IGNORE_H
#define SHOW_IGNORE_H

#include <jansson.h>

void show_ignore_diagnose(json_t *problems, const json_t *folder);

#endif
