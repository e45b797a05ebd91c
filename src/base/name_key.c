// SPDX-License-Identifier: MIT
/* name_key.c - compare names as people do; the only user of libunistring */
#include "base/name_key.h"
#include "base/text.h"
#include <unicase.h>
#include <unictype.h>

static bool is_accent_or_joiner(uint32_t c)
{
	return (c >= 0x300 && c <= 0x36f) || c == 0x200c || c == 0x200d;
}

/* Return the key that people press for a typographic quote or dash, or 0. */
static uint8_t key_for(uint32_t c)
{
	if ((c >= 0x2018 && c <= 0x201b) || c == 0x2bc)
		return '\'';
	if (c >= 0x201c && c <= 0x201f)
		return '"';
	if ((c >= 0x2010 && c <= 0x2015) || c == 0x2212)
		return '-';
	return 0;
}

static void fold_unicode(struct bytes name, struct wr *to)
{
	size_t size = 0;
	uint8_t *folded = u8_casefold(name.at, name.len, NULL, UNINORM_NFKD, NULL, &size);

	to->bad |= !folded;
	for (struct bytes rest = {folded, folded ? size : 0}; rest.len;) {
		uint32_t c = 0;
		const size_t len = text_next_char(rest, &c);
		const int digit = uc_decimal_value(c);

		if (digit >= 0)
			wr_u8(to, (uint8_t)('0' + digit));
		else if (key_for(c))
			wr_u8(to, key_for(c));
		else if (!is_accent_or_joiner(c))
			wr_raw(to, rest.at, len);
		rest = text_after(rest, len ? len : 1);
	}
	free(folded);
}

void name_key_fold(struct bytes name, struct wr *ret)
{
	size_t ascii = 0;

	wr_reset(ret);
	while (ascii < name.len && name.at[ascii] < 0x80)
		wr_u8(ret, text_lower(name.at[ascii++]));
	if (ascii < name.len)
		fold_unicode(text_after(name, ascii), ret);
	wr_u8(ret, 0);
}

void name_key_natural(const char *folded, struct wr *to)
{
	while (*folded) {
		if (*folded < '0' || *folded > '9') {
			wr_u8(to, *folded == '.' ? 1 : (uint8_t)*folded);
			folded++;
			continue;
		}
		folded += strspn(folded, "0");
		const size_t digits = strspn(folded, "0123456789");

		wr_u8(to, '0');
		wr_u8(to, (uint8_t)MIN(digits + 1, (size_t)UINT8_MAX));
		wr_raw(to, folded, digits);
		folded += digits;
	}
	wr_u8(to, 0);
}

bool name_key_compose(const char *name, char *ret, size_t size)
{
	size_t len = size;
	uint8_t *composed = u8_normalize(UNINORM_NFC, (const uint8_t *)name, strlen(name) + 1,
					 (uint8_t *)ret, &len);

	if (composed == (uint8_t *)ret)
		return true;
	free(composed);
	return false;
}
