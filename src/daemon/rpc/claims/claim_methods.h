/* SPDX-License-Identifier: MIT */
/*
 * claim_methods.h - the methods "claim", "claim_end" and "release" of peerfs-control(5)
 *
 * Each returns within about a second, and the client repeats it until it is done.  All state is in
 * the stored claims, so a request can go on with another daemon.
 */
#ifndef PEERFS_CLAIM_METHODS_H
#define PEERFS_CLAIM_METHODS_H

#include "daemon/folders.h"
#include <jansson.h>

enum exits claim_methods_serve(struct daemon *d, const char *method, const char *path,
			       const json_t *parameters, json_t **ret, struct folders_say *say);

#endif
