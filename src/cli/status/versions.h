/* SPDX-License-Identifier: MIT */
/* versions.h - the problems of a folder whose devices run different versions of peerfs */
#ifndef VERSIONS_H
#define VERSIONS_H

#include <jansson.h>

/* Add a problem for each device to upgrade, including one that could not join. */
void versions_check_folder(json_t *problems, const json_t *folder, const json_t *members);

/* Add a problem for each of the members whose release or protocol prevents a connection. */
void versions_check_protocols(json_t *problems, const json_t *members);

#endif
