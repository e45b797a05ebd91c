// SPDX-License-Identifier: MIT
/* readback.c - see readback.h */
#include "folder/readback.h"
#include "folder/host_impl.h"

enum err readback_check(struct host *h, uint64_t file)
{
	struct plain_id id;
	const enum err e = host_find_plain(h, file, &id);

	if (e)
		return e;
	return id.number ? plaindir_check(files_plain(h->files), id) : files_data_check(h->files);
}
