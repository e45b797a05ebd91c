// SPDX-License-Identifier: MIT
/* log_lines.c - see log_lines.h */
#include "cli/watch/log_lines.h"
#include "base/room.h"
#include <unistd.h>

void log_lines_add(struct log_lines *list, int64_t time_ms, const char *level, struct bytes text)
{
	struct log_entry *grown = room_for_one(list->at, list->count, &list->room, sizeof(*grown));

	if (!grown)
		return;
	list->at = grown;
	/* A power failure can leave zeros in front of a line. */
	while (text.len && !text.at[0])
		text = (struct bytes){text.at + 1, text.len - 1};
	char *copy = strndup(text.len ? (const char *)text.at : "", text.len);

	if (copy)
		list->at[list->count++] = (struct log_entry){time_ms, level, copy};
}

void log_lines_clear(struct log_lines *list)
{
	for (uint32_t i = 0; i < list->count; i++)
		free(list->at[i].text);
	free(list->at);
	*list = (struct log_lines){0};
}

bool log_lines_read(struct log_reader *r, void (*parse)(void *arg, struct bytes line), void *arg)
{
	uint8_t chunk[4096];
	const ssize_t n = r->fd < 0 ? 0 : read(r->fd, chunk, sizeof(chunk));

	if (n <= 0)
		return false;
	const uint8_t *at = chunk, *end = chunk + n;

	for (const uint8_t *newline; (newline = memchr(at, '\n', (size_t)(end - at)));
	     at = newline + 1) {
		wr_raw(&r->partial, at, (size_t)(newline - at));
		parse(arg, wr_view(&r->partial));
		wr_reset(&r->partial);
	}
	wr_raw(&r->partial, at, (size_t)(end - at));
	return true;
}

void log_lines_close(struct log_reader *r)
{
	if (r->fd >= 0)
		(void)close(r->fd);
	wr_fini(&r->partial);
	r->fd = -1;
}
