/* SPDX-License-Identifier: MIT */
/* browse.h - one page of a directory, with where the contents of each entry are */
#ifndef BROWSE_H
#define BROWSE_H

#include "daemon/folders.h"
#include "daemon/rpc/contents/name_sort.h"
#include <jansson.h>

#define BROWSE_PAGE 100 /* entries in one answer, at most */

enum browse_kind { BROWSE_BYTE_ORDER, BROWSE_SORTED, BROWSE_SEARCH, BROWSE_ITSELF };

struct browse_request {
	enum browse_kind kind;
	const char *path; /* absolute, below a mount */
	const char *after; /* list only the names after this one, in byte order; or NULL */
	const char *prefix; /* list only the names that start with this; or NULL */
	const char *words; /* to search for */
	enum name_sort_column column;
	bool descending;
	uint64_t skip;
};

/* Answer the control methods "list", "list_sorted", "search" and "list_entry". */
enum exits browse_list(struct daemon *d, const struct browse_request *request, json_t **ret,
		       struct folders_say *say);

#endif
