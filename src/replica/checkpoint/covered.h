/* SPDX-License-Identifier: MIT */
/* covered.h - which records a checkpoint covers, without loading its tree */
#ifndef COVERED_H
#define COVERED_H

#include "replica/checkpoint/checkpoints.h"

struct covered;

/* Read the logs of a complete checkpoint into memory.  The errors are those of loader_step(). */
enum err covered_new(struct checkpoints *all, const struct checkpoint *c,
		     struct covered **ret) MUST_USE;
void covered_free(struct covered *c); /* accepts NULL */
bool covered_has(struct covered *c, struct dot record);

#endif
