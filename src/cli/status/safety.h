/* SPDX-License-Identifier: MIT */
/* safety.h - say which files no keeper has, and where those files are */
#ifndef SAFETY_H
#define SAFETY_H

#include <jansson.h>

/* Add the problems of a folder from the answer of "status". */
void safety_check_folder(json_t *problems, const json_t *folder);

/* Print a line for each class in the "unkept" of an answer about a path. */
void safety_print(const json_t *answer, const char *indent);

#endif
