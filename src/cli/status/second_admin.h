/* SPDX-License-Identifier: MIT */
/* second_admin.h - advise a team to have an admin that is always on */
#ifndef PEERFS_SECOND_ADMIN_H
#define PEERFS_SECOND_ADMIN_H

#include <jansson.h>

/* Add the fixes that make a keeper an admin.  Returns false if no keeper is suitable. */
bool second_admin_offer_keeper(json_t *problem, const json_t *folder, const json_t *members);

void second_admin_diagnose(json_t *problems, const json_t *folder, const json_t *members);

#endif
