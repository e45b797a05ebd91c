// SPDX-License-Identifier: MIT
/*
 * pasted.c - find an invitation in text that was copied from a mail or a chat
 *
 * After the prefix, the characters of the invitation are collected and those that wrapping and
 * quoting add are skipped.  The words that follow an invitation look like more of it, so its end is
 * the first word boundary at which the checksum matches.
 */
#include "codec/pasted.h"
#include "base/text.h"

#define PREFIX "peerfs1:"
#define PREFIX_LEN (sizeof(PREFIX) - 1)
#define VERSION_AT (PREFIX_LEN - 2)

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

enum pasted_result pasted_next_invitation(struct bytes text, size_t *offset,
					  struct pasted_invitation *ret)
{
	for (; *offset < text.len; ++*offset)
		if (starts_with_prefix(text_after(text, *offset)))
			return read_invitation(text, (*offset)++, ret);
	return PASTED_NONE;
}

enum pasted_result pasted_find_invitation(struct bytes text, struct pasted_invitation *ret)
{
	enum pasted_result best = PASTED_NONE;
	struct pasted_invitation next;

	for (size_t start = 0; start < text.len && best != PASTED_SEVERAL;) {
		const enum pasted_result result = pasted_next_invitation(text, &start, &next);

		if (result == PASTED_FOUND && best == PASTED_FOUND &&
		    strcmp(next.text, ret->text) != 0)
			best = PASTED_SEVERAL;
		if (result == PASTED_FOUND)
			*ret = next;
		best = MAX(best, result);
	}
	explicit_bzero(&next, sizeof(next));
	return best;
}
