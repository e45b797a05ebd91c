/* SPDX-License-Identifier: MIT */
/* team_methods.h - the control methods of "create --like", and such folders in "status" */
#ifndef PEERFS_TEAM_METHODS_H
#define PEERFS_TEAM_METHODS_H

#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"

extern const struct method team_methods[];

/* Add the key "team" to a folder of the status, if it has a model. */
void team_methods_add_status(struct daemon *d, const struct person_view *view, json_t *folder);

#endif
