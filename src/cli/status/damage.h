/* SPDX-License-Identifier: MIT */
/* damage.h - the problems of a damaged journal and of an incomplete repair */
#ifndef DAMAGE_H
#define DAMAGE_H

#include <jansson.h>

void damage_diagnose(json_t *problems, const json_t *folder);

#endif
