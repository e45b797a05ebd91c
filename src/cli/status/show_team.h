/* SPDX-License-Identifier: MIT */
/* show_team.h - the next step of a folder that is being handed over to its team */
#ifndef PEERFS_SHOW_TEAM_H
#define PEERFS_SHOW_TEAM_H

#include <jansson.h>

void show_team_diagnose(json_t *problems, const json_t *folder);

#endif
