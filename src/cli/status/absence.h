/* SPDX-License-Identifier: MIT */
/* absence.h - say since when members cannot be reached, and what the keepers had then */
#ifndef ABSENCE_H
#define ABSENCE_H

#include <jansson.h>

/* Return true if a folder of "status" has other members, and none of them is connected. */
bool absence_is_total(const json_t *folder);

/* Return true if a keeper is silent only because it has been unreachable for a week. */
bool absence_has_lapsed(const json_t *member);
bool absence_any_lapsed(const json_t *members);

/* Add the problem "offline". */
void absence_add_offline(json_t *problems, const json_t *folder, const json_t *members);

/* Add the problem "silent_keeper" for a keeper that has lapsed, and return it without fixes. */
json_t *absence_add_silent(json_t *problems, const json_t *folder, const json_t *keeper);

/* Make one of these problems also describe another one of its group. */
void absence_merge(json_t *problem, const json_t *other);

#endif
