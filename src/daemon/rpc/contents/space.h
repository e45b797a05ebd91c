/* SPDX-License-Identifier: MIT */
/* space.h - what takes the space in a store, and the control method of peerfs gc */
#ifndef SPACE_H
#define SPACE_H

#include "daemon/folders.h"
#include <jansson.h>

/* Return the "space" object of peerfs-json(5) for a folder.  A small store is measured again first.
 */
json_t *space_json(const struct daemon *d, struct folder *f);

/* Return the same object from the last measurement, without starting one. */
json_t *space_last_json(const struct daemon *d, struct folder *f);

struct space_request {
	const char *folder;
	int64_t older_than_ms; /* -1: keep_versions */
	bool dry_run;
	const json_t *next; /* from the previous answer; NULL at first */
};

/*
 * Collect garbage now.  One call waits only briefly.  While its answer has "next", the client calls
 * again with that value, and merges the answers.
 */
enum exits space_collect(struct daemon *d, const struct space_request *request, json_t **ret,
			 struct folders_say *say);

#endif
