// SPDX-License-Identifier: MIT
/* dropped.c - see dropped.h */
#include "store/dropped.h"
#include "base/cleanup.h"
#include "os/fdio.h"
#include "store/aside.h"
#include <errno.h>

#define BYTES_MAX (256u << 20) /* a few million paths */

void dropped_put_line(struct wr *lines, const char *path)
{
	for (const uint8_t *c = (const uint8_t *)path; *c; c++)
		wr_u8(lines, *c < ' ' ? '?' : *c);
	wr_u8(lines, '\n');
}

enum err dropped_add(const char *store, struct bytes lines)
{
	auto_free char *earlier = dropped_read(store);
	auto_fd dir = aside_open_dir(store, ".");
	auto_wr all = {0};

	if (dir < 0)
		return fail(fdio_errno(errno));
	wr_bytes(&all, bytes_text(earlier ? earlier : ""));
	wr_bytes(&all, lines);
	return all.bad ? fail(ERR_NOMEM) : fdio_replace(dir, DROPPED_FILE, wr_view(&all), 0600);
}

char *dropped_read(const char *store)
{
	auto_fd dir = aside_open_dir(store, ".");
	char *text;

	if (dir < 0 || fdio_slurp(dir, DROPPED_FILE, BYTES_MAX, &text, &(size_t){0}))
		return NULL;
	return text;
}
