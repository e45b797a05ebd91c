/* SPDX-License-Identifier: MIT */
/* folder_facts.h - gather the facts from which the commands work out each folder's problems */
#ifndef FOLDER_FACTS_H
#define FOLDER_FACTS_H

#include "daemon/folders.h"
#include <jansson.h>

/* The effort for the facts that need a walk of the tree.  All other facts are always current. */
enum facts_depth {
	FACTS_QUICK, /* use the last census of copies */
	FACTS_CACHED, /* repeat it after a change, at a limited rate */
	FACTS_POLLED, /* count a small folder afresh, and give advice */
	FACTS_FRESH, /* also count a large folder sooner */
};

/* Return a new answer of "status".  shows_space: the caller shows the parts of each store. */
json_t *folder_facts_gather(struct daemon *d, enum facts_depth depth, bool shows_space);

#endif
