/* SPDX-License-Identifier: MIT */
/* story_scripts.h - households that random steps rarely or never produce */
#ifndef TESTS_STORY_SCRIPTS_H
#define TESTS_STORY_SCRIPTS_H

#include "story.h"

/* Run each script in a new story.  The seed decides their details. */
void story_scripts_run(uint64_t seed, bool is_told);

#endif
