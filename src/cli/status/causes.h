/* SPDX-License-Identifier: MIT */
/* causes.h - decide which problems of a folder only follow from others */
#ifndef CAUSES_H
#define CAUSES_H

#include <jansson.h>

/* Set "cause" in each problem that another one in the list explains. */
void causes_mark(json_t *problems);

/* Return the problem of a list that is the cause of this one, or NULL.  If the problems have the
 * key "folder", it must be equal. */
const json_t *causes_find(const json_t *problems, const json_t *problem);

/* Add a fix that leads the last survivor to the way out, and changes nothing. */
void causes_refer_to_help(json_t *problem);

/* Put that fix in place of all advice to give up an absent device or its files.  Call this if no
 * member is connected, because this device then cannot tell who is away.  Errors are known losses,
 * and keep their advice. */
void causes_withhold_last_resorts(json_t *problems);

#endif
