/* SPDX-License-Identifier: MIT */
/* ignore_methods.h - the control methods about entries that disagree with the ignore rules */
#ifndef IGNORE_METHODS_H
#define IGNORE_METHODS_H

#include "daemon/folders.h"
#include <jansson.h>

/* Add "ignore_mismatches" and "nested_ignore" to the status of a folder, if they apply.  For stamp,
 * see unionfs_rules_survey(). */
void ignore_methods_add_status(struct daemon *d, json_t *folder, bool quick, uint64_t stamp);

#endif
