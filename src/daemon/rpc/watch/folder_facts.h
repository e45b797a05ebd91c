/* SPDX-License-Identifier: MIT */
/* folder_facts.h - gather the facts from which the commands work out each folder's problems */
#ifndef FOLDER_FACTS_H
#define FOLDER_FACTS_H

#include "daemon/folders.h"
#include <jansson.h>

/* The effort for the facts that need a walk of the tree.  All other facts are always current. */
enum facts_depth {
	FACTS_QUICK, /* do not examine the copies of files */
	FACTS_CACHED, /* use the last survey; "outdated" says that a folder has changed since */
	FACTS_FRESH, /* survey the files, and measure the space */
};

/* Return a new answer of "status". */
json_t *folder_facts_gather(struct daemon *d, enum facts_depth depth);

#endif
