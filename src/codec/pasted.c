// SPDX-License-Identifier: MIT
/*
 * pasted.c - find an invitation in text that was copied from a mail or a chat
 *
 * After the prefix, the characters of the invitation are collected and those that wrapping and
 * quoting add are skipped.  The words that follow an invitation look like more of it, so its end is
 * the first word boundary at which the checksum matches.
 *
 * A list for several folders must be complete.  Its invitations state how many there are.
 * STORED(0.4.0): that release and --json leave the number out, so the remains of another
 * invitation also count as damage.
 *
 * The sizes and places of the folders are hints, without a checksum.  They follow the first
 * invitation, where older releases skip them, and where no wrapped part can be taken for the
 * directory argument.
 */
#include "codec/pasted.h"
#include "base/ids.h"
#include "base/text.h"
#include <inttypes.h>
#include <stdio.h>

#define PREFIX "peerfs1:"
#define PREFIX_LEN (sizeof(PREFIX) - 1)
#define VERSION_AT (PREFIX_LEN - 2)
#define FOLDER_CHARS 8 /* after the prefix; they tell folders apart */
#define SIZE_DIGITS_MAX 20
#define REMAINS_MIN 32 /* characters; a shorter word may be ordinary text */

struct pasted_invitation {
	char text[INVITATION_TEXT_MAX];
	size_t start, end; /* offsets in the pasted text */
};

/* Any version counts, and so does a capital that a phone has put at the start of a sentence. */
static bool starts_with_prefix(struct bytes text)
{
	return text.len >= PREFIX_LEN && text.at[PREFIX_LEN - 1] == ':' &&
	       text_starts_with_digit(text_after(text, VERSION_AT)) &&
	       text_is_one_of((struct bytes){text.at, VERSION_AT}, "peerfs");
}

static bool starts_with_alphanumeric(struct bytes text)
{
	return text_starts_with_digit(text) ||
	       (text.len && text_lower(text.at[0]) >= 'a' && text_lower(text.at[0]) <= 'z');
}

/* Return the length of the blank, quote marker, continuation mark or soft hyphen at the start of
 * text, or 0. */
static size_t filler(struct bytes text)
{
	if (text.at[0] && strchr(">|#=\\", text.at[0]))
		return 1;
	return bytes_prefix(text, bytes_text("\xc2\xad")) ? 2 : text_blank(text);
}

/* Move the next character from *rest to the invitation.  Returns false if it cannot be part of one.
 */
static bool collect(struct bytes *rest, char *invitation, size_t *len)
{
	const size_t dash = text_dash(*rest);

	if (!dash && !starts_with_alphanumeric(*rest) && rest->at[0] != '_')
		return false;
	/* Word processors replace two hyphens with an em dash. */
	if (bytes_prefix(*rest, bytes_text("\xe2\x80\x94")))
		invitation[(*len)++] = '-';
	invitation[(*len)++] = (char)(dash ? '-' : rest->at[0]);
	invitation[*len] = 0;
	*rest = text_after(*rest, dash ? dash : 1);
	return true;
}

/* Read the invitation whose prefix is at offset start. */
static enum pasted_result read_invitation(struct bytes text, size_t start,
					  struct pasted_invitation *ret)
{
	struct bytes rest = text_after(text, start + PREFIX_LEN);
	size_t len = PREFIX_LEN;

	if (text.at[start + VERSION_AT] != PREFIX[VERSION_AT])
		return text.at[start + VERSION_AT] == '0' ? PASTED_DAMAGED : PASTED_NEWER;
	memcpy(ret->text, PREFIX, sizeof(PREFIX));
	while (rest.len && len + 3 <= sizeof(ret->text)) {
		struct invitation parsed;

		if (filler(rest)) {
			rest = text_after(rest, filler(rest));
			continue;
		}
		if (!collect(&rest, ret->text, &len))
			break;
		if (starts_with_alphanumeric(rest))
			continue;
		const enum err e = invitation_parse(ret->text, &parsed);

		explicit_bzero(&parsed, sizeof(parsed));
		ret->end = text.len - rest.len;
		if (e == ERR_OK || e == ERR_VERSION)
			return e ? PASTED_NEWER : PASTED_FOUND;
	}
	return PASTED_DAMAGED;
}

/* Read the first invitation at or after *offset, and advance *offset. */
static enum pasted_result read_next(struct bytes text, size_t *offset,
				    struct pasted_invitation *ret)
{
	while (*offset < text.len && !starts_with_prefix(text_after(text, *offset)))
		++*offset;
	if (*offset == text.len)
		return PASTED_NONE;
	*ret = (struct pasted_invitation){.start = (*offset)++};
	return read_invitation(text, ret->start, ret);
}

/* Return the list length that text starts with, or 0.  A mark that has lost digits gives 2. */
static size_t stated_count(struct bytes text)
{
	size_t count = 0;

	if (!text_take(&text, PASTED_COUNT_MARK))
		return 0;
	for (; text_starts_with_digit(text) && count < 10; text = text_after(text, 1))
		count = 10 * count + (size_t)(text.at[0] - '0');
	return MAX(count, (size_t)2);
}

char *pasted_print_hints(const struct offer *offers, size_t count, char *out)
{
	for (const struct offer *o = offers; o < offers + count; o++) {
		*out++ = '/';
		if (o->has_size)
			out += snprintf(out, SIZE_DIGITS_MAX + 1, "%" PRIu64, o->size);
		*out++ = ',';
		for (struct bytes rest = bytes_text(o->place); rest.len; rest = text_after(rest, 1))
			if (starts_with_alphanumeric(rest))
				*out++ = (char)rest.at[0];
			else
				out += snprintf(out, sizeof("%ff"), "%%%02x", rest.at[0]);
	}
	*out++ = '/';
	*out = 0;
	return out;
}

/* Remove the next character that is no filler, and return it.  Returns 0 at the end. */
static char take_char(struct bytes *rest)
{
	while (rest->len && filler(*rest))
		*rest = text_after(*rest, filler(*rest));
	if (!rest->len)
		return 0;
	const char c = (char)rest->at[0];

	*rest = text_after(*rest, 1);
	return c;
}

/* Read "SIZE,PLACE/".  *ret changes only if all of it is valid. */
static bool read_hint(struct bytes *rest, struct offer *ret)
{
	uint8_t place[sizeof(ret->place)] = {0};
	size_t digits = 0;
	uint64_t size = 0;

	for (char c = take_char(rest); c != ','; c = take_char(rest)) {
		if (c < '0' || c > '9' || ++digits == SIZE_DIGITS_MAX)
			return false;
		size = 10 * size + (uint64_t)(c - '0');
	}
	for (size_t len = 0;; len++) {
		char c = take_char(rest), hex[3] = "";

		if (c == '/')
			break;
		if (len + 1 == sizeof(place))
			return false;
		place[len] = (uint8_t)c;
		if (starts_with_alphanumeric((struct bytes){&place[len], 1}))
			continue;
		hex[0] = take_char(rest);
		hex[1] = take_char(rest);
		if (c != '%' || !ids_unhex(hex, &place[len], 1))
			return false;
	}
	ret->size = size;
	ret->has_size = digits > 0;
	memcpy(ret->place, place, sizeof(place));
	return true;
}

/* Give the offers their hints.  rest follows the first invitation. */
static void read_hints(struct bytes rest, struct offers *list)
{
	char c = take_char(&rest);
	size_t k = 0;

	if (c != PASTED_COUNT_MARK)
		return;
	do
		c = take_char(&rest);
	while (c >= '0' && c <= '9');
	while (c == '/' && k < list->count && read_hint(&rest, &list->at[k]))
		k++;
}

/* Read the mark of an own computer after the last invitation, and a single folder's hint after
 * that.  *end moves past the hint, so that a wrapped one is not taken for a directory. */
static bool read_own_mark(struct bytes text, size_t *end, struct offers *list)
{
	struct bytes rest = text_after(text, *end);
	char c = take_char(&rest);

	while (c == PASTED_COUNT_MARK || (c >= '0' && c <= '9'))
		c = take_char(&rest);
	for (const char *mark = PASTED_OWN_MARK; *mark; mark++, c = take_char(&rest))
		if (c != *mark)
			return false;
	if (list->count == 1 && c == '/' && read_hint(&rest, list->at))
		*end = text.len - rest.len;
	return true;
}

/* Return the list's invitation to the same folder as another, which may be cut off, or NULL. */
static const char *find_folder(const struct offers *list, const char *invitation)
{
	for (size_t k = 0; k < list->count; k++)
		if (strncmp(list->at[k].invitation, invitation, PREFIX_LEN + FOLDER_CHARS) == 0)
			return list->at[k].invitation;
	return NULL;
}

/* Add an invitation, unless it is a repetition.  Returns false for PASTED_SEVERAL. */
static bool add(struct offers *list, const char invitation[INVITATION_TEXT_MAX])
{
	const char *earlier = find_folder(list, invitation);

	if (earlier)
		return strcmp(earlier, invitation) == 0;
	if (list->count == OFFERS_MAX)
		return false;
	list->at[list->count] = (struct offer){0};
	memcpy(list->at[list->count++].invitation, invitation, INVITATION_TEXT_MAX);
	return true;
}

/* Return true if the first word of text looks like a long part of an invitation. */
static bool starts_with_remains(struct bytes text)
{
	bool has_digit = false, has_capital = false;
	size_t len = 0;

	for (; text.len && !text_blank(text); text = text_after(text, 1), len++) {
		if (!starts_with_alphanumeric(text) && !strchr("-_:", text.at[0]))
			return false;
		has_digit |= text_starts_with_digit(text);
		has_capital |= text_lower(text.at[0]) != text.at[0];
	}
	return len >= REMAINS_MIN && has_digit && has_capital;
}

/* Look for an unreadable invitation to a folder that is not in the list. */
static enum pasted_result check_rest(struct bytes text, const struct offers *list,
				     struct pasted_invitation *next)
{
	size_t offset = 0;
	enum pasted_result result = read_next(text, &offset, next);
	bool is_before_list = true;

	assert(list->count > 0 && result != PASTED_NONE);
	if (starts_with_remains(text_skip_blanks((struct bytes){text.at, next->start})))
		return PASTED_DAMAGED;
	for (; result != PASTED_NONE; result = read_next(text, &offset, next)) {
		if (result == PASTED_NEWER)
			return result;
		is_before_list &= result != PASTED_FOUND;
		if (find_folder(list, next->text))
			continue;
		/* A subject or an introduction may mention or abbreviate an invitation. */
		if (!is_before_list || starts_with_remains(text_after(text, next->start)))
			return PASTED_DAMAGED;
	}
	return PASTED_FOUND;
}

enum pasted_result pasted_find_invitations(struct bytes text, struct offers *list, size_t *ret_end)
{
	enum pasted_result best = PASTED_NONE;
	struct pasted_invitation next = {0};
	size_t expected = 0, first_end = 0;

	list->count = 0;
	for (size_t offset = 0; offset < text.len && best != PASTED_SEVERAL;) {
		const enum pasted_result result = read_next(text, &offset, &next);

		best = MAX(best, result);
		if (result != PASTED_FOUND)
			continue;
		*ret_end = next.end;
		if (!list->count)
			first_end = next.end;
		expected = MAX(expected, stated_count(text_after(text, next.end)));
		if (!add(list, next.text))
			best = PASTED_SEVERAL;
	}
	if (best == PASTED_FOUND)
		best = list->count < expected ? PASTED_PARTIAL : check_rest(text, list, &next);
	if (best == PASTED_FOUND)
		read_hints(text_after(text, first_end), list);
	list->is_marked_own = best == PASTED_FOUND && read_own_mark(text, ret_end, list);
	explicit_bzero(&next, sizeof(next));
	return best;
}
