// SPDX-License-Identifier: MIT
/* escape.c - make untrusted text safe to show in a terminal or a log */
#include "base/escape.h"
#include "base/text.h"
#include <stdio.h>

static bool is_deceptive(uint32_t c)
{
	static const uint32_t ranges[][2] = {
		{0, 0x1f},        {0x7f, 0x9f},     {0xad, 0xad},
		{0x61c, 0x61c},   {0x200b, 0x200f}, {0x2028, 0x202e},
		{0x2060, 0x206f}, {0xfeff, 0xfeff}, {0xe0000, 0xe007f}};

	for (size_t k = 0; k < ARRAY_LEN(ranges); k++)
		if (c >= ranges[k][0] && c <= ranges[k][1])
			return true;
	return false;
}

size_t escape_next(struct bytes *text, char ret[ESCAPE_CHAR_MAX])
{
	uint32_t c = 0;
	const size_t len = text_next_char(*text, &c), taken = MAX(len, (size_t)1);

	if (!len)
		(void)snprintf(ret, ESCAPE_CHAR_MAX, "\\x%02x", text->at[0]);
	else if (is_deceptive(c))
		(void)snprintf(ret, ESCAPE_CHAR_MAX, c > 0xffff ? "\\U%08x" : "\\u%04x",
			       (unsigned)c);
	else
		(void)snprintf(ret, ESCAPE_CHAR_MAX, "%.*s", (int)len, (const char *)text->at);
	*text = (struct bytes){text->at + taken, text->len - taken};
	return strlen(ret);
}

size_t escape_text(struct bytes text, char *ret, size_t size)
{
	size_t used = 0;

	while (text.len) {
		char safe[ESCAPE_CHAR_MAX];
		const size_t len = escape_next(&text, safe);

		if (used + len >= size)
			break;
		memcpy(ret + used, safe, len);
		used += len;
	}
	ret[used] = 0;
	return used;
}
