/* SPDX-License-Identifier: MIT */
/* safety.h - say what the loss of one device would cost */
#ifndef SAFETY_H
#define SAFETY_H

#include <jansson.h>

/* Add the problems of a folder from the answer of "status".  members lists the other members. */
void safety_check_folder(json_t *problems, const json_t *folder, const json_t *members);

/* Return a new string for a verdict, such as "30.0 MiB are only on nas".  Returns NULL unless
 * another keeper has the only copy of a file. */
json_t *safety_describe_single(const json_t *folder);

/* Add the command that returns the unreadable files below a path to their last readable version. */
void safety_offer_restore(json_t *problem, const char *path);

/* Print a line for each class in the "unkept" of an answer about a path. */
void safety_print(const json_t *answer, const char *indent);

#endif
