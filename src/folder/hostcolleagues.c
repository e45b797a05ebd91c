// SPDX-License-Identifier: MIT
/* hostcolleagues.c - see hostcolleagues.h */
#include "folder/hostcolleagues.h"
#include "folder/host_impl.h"

void hostcolleagues_set(struct host *h, enum colleagues colleagues)
{
	h->colleagues = colleagues;
}

enum colleagues hostcolleagues_get(const struct host *h)
{
	return (enum colleagues)h->colleagues;
}
