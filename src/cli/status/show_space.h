/* SPDX-License-Identifier: MIT */
/* show_space.h - text about the space in a store, for status, du and gc */
#ifndef SHOW_SPACE_H
#define SHOW_SPACE_H

#include <jansson.h>

/* Print the parts of a "space" object, one per line.  Print nothing if space is NULL. */
void show_space_parts(const json_t *space, const char *indent);

/* Print the store's space and what blocks collection, if an answer of "survey" has that. */
void show_space_usage(const json_t *answer);

/* Add the problems of a folder of "status" that concern its space. */
void show_space_diagnose(json_t *problems, const json_t *folder);

/* Print the result of gc for one folder. */
void show_space_collected(const json_t *folder);

#endif
