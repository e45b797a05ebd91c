/* SPDX-License-Identifier: MIT */
/* safety.h - say which files no keeper has, and where those files are */
#ifndef SAFETY_H
#define SAFETY_H

#include <jansson.h>
#include <stdint.h>

/* Add the problems of a folder from the answer of "status". */
void safety_check_folder(json_t *problems, const json_t *folder);

/*
 * Return a new string that names files which no member may have, and says what to do about them.
 * `paths` lists the first of `count` files.  Returns NULL if it is empty, as from an older daemon.
 */
json_t *safety_describe_lost(const json_t *paths, uint64_t count);

/* Print a line for each class in the "unkept" of an answer about a path. */
void safety_print(const json_t *answer, const char *indent);

#endif
