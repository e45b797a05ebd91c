/* SPDX-License-Identifier: MIT */
/* show_unaware.h - the keepers and helpers that have not heard of a revocation */
#ifndef SHOW_UNAWARE_H
#define SHOW_UNAWARE_H

#include <jansson.h>

/* Add a problem for each: a warning on the device that revoked, and a note on the others. */
void show_unaware_diagnose(json_t *problems, const json_t *folder, const json_t *members);

#endif
