/* SPDX-License-Identifier: MIT */
/* web_query.h - the operations of the page that only read */
#ifndef WEB_QUERY_H
#define WEB_QUERY_H

#include "cli/web/web_backend.h"

/* Return true if there is a query of that name. */
bool web_query_exists(const char *name);

/* Answer a query that exists.  Failures are as in web_backend.h. */
json_t *web_query_answer(const struct web_backend *backend, const char *name,
			 const json_t *request);

#endif
