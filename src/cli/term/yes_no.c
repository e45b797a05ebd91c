// SPDX-License-Identifier: MIT
/* yes_no.c - the one parser for the answer to a yes-or-no question */
#include "cli/term/yes_no.h"
#include <string.h>
#include <strings.h>

#define BLANKS " \t\r"

static bool is_word(const char *text, size_t len, const char *word)
{
	return len == strlen(word) && strncasecmp(text, word, len) == 0;
}

enum answer yes_no_parse(const char *text)
{
	const char *word = text + strspn(text, BLANKS);
	const size_t len = strcspn(word, BLANKS "\n");
	const char next = word[len + strspn(word + len, BLANKS)];

	if (next != '\0' && next != '\n') /* "no problem" is not a no. */
		return ANSWER_UNCLEAR;
	if (len == 0)
		return ANSWER_EMPTY;
	if (is_word(word, len, "y") || is_word(word, len, "yes"))
		return ANSWER_YES;
	if (is_word(word, len, "n") || is_word(word, len, "no"))
		return ANSWER_NO;
	return ANSWER_UNCLEAR;
}
