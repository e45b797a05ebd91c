// SPDX-License-Identifier: MIT
/* sheet_words.c - read the words of recovery keys as they were typed or saved */
#include "cli/members/paper/sheet_words.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/client/prompt.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <unistd.h>

#define LINE_BYTES 1024

bool sheet_words_find(const struct recovery_page *page, const struct device_id *key,
		      struct sign_pair *ret)
{
	for (size_t k = 0; k < page->count; k++) {
		if (page->keys[k].flaw)
			continue;
		recovery_words_pair(&page->keys[k].words, ret);
		if (device_equal(&ret->pub, key))
			return true;
	}
	return false;
}

static enum exits parse(struct bytes text, struct recovery_page *ret)
{
	const enum err e = recovery_page_parse(text, ret);

	if (e == ERR_FBIG)
		return client_fail(EXIT_USAGE, "too many recovery keys: the limit is %d",
				   OFFERS_MAX);
	return e ? client_fail(exits_of(e), "cannot read the recovery paper: %s", err_text(e))
		 : EXIT_DONE;
}

/* ---- a terminal ---- */

struct typing {
	struct recovery_page *page;
	size_t line; /* the next one of the present key, from 1 */
	bool has_blank_lines; /* A page that is pasted with those does not end at one. */
	size_t len;
	char text[PROMPT_FILE_MAX + LINE_BYTES];
};

static const struct recovery_key *last_key(const struct recovery_page *page)
{
	return page->count ? &page->keys[page->count - 1] : NULL;
}

static bool is_after_key(const struct typing *t)
{
	const struct recovery_key *key = last_key(t->page);

	if (!key || t->page->trailing_words % RECOVERY_LONG_WORDS != 0)
		return false;
	/* With one word on each line, a key can be corrected before its last word has come. */
	return key->slip.kind != SLIP_MISSING || t->line <= key->typed ||
	       key->slip.at + 1 < key->words.count;
}

/* Return true if the words so far may be a short key with several mistakes.  Nothing tells that
 * from the start of a long key. */
static bool may_be_complete(const struct typing *t)
{
	const size_t words = t->page->trailing_words;

	if (t->page->count && !words) /* Only the last word is missing. */
		return true;
	return !t->has_blank_lines && words + 2 >= RECOVERY_SHORT_WORDS &&
	       words <= RECOVERY_SHORT_WORDS + 2;
}

static void prompt(const struct typing *t)
{
	if (is_after_key(t))
		(void)fputs("Line 1 of the next key, or Enter if there is none: ", stderr);
	else
		(void)fprintf(stderr, "Line %zu of the recovery paper%s: ", t->line,
			      may_be_complete(t) ? ", or Enter if it has no more" : "");
}

/* One unknown word in a key can be corrected.  A line with a second one must be typed again. */
static bool accepts_line(const struct typing *t, const char *line)
{
	const bool has_unknown =
		t->page->count && !is_after_key(t) && last_key(t->page)->unknown_at;
	struct bytes word = {0};

	if (recovery_page_count_unknown(bytes_text(line), &word) + has_unknown <= 1)
		return true;
	(void)client_fail(EXIT_DONE,
			  "skipped the line, because \"%.*s\" is unknown. If it is part of a key, "
			  "type it again",
			  (int)word.len, (const char *)word.at);
	return false;
}

/* Add the line that has been read into the end of the text. */
static enum exits add_line(struct typing *t)
{
	const char *line = t->text + t->len;
	const size_t before = t->page->trailing_words;

	if (is_after_key(t))
		t->line = 1;
	if (line[0] == '\n' && before) {
		(void)fputs("The words are incomplete. If there are no more, press Ctrl-D.\n",
			    stderr);
		t->has_blank_lines = true;
	}
	t->len += strlen(line);
	const enum exits x = parse(bytes_text(t->text), t->page);

	t->line += t->page->trailing_words != before;
	return x;
}

static enum exits read_terminal(bool wants_several, struct recovery_page *page)
{
	static struct typing t; /* too large for the stack */
	enum exits x = EXIT_DONE;

	t.page = page;
	t.line = 1;
	while (!x && t.len < PROMPT_FILE_MAX && (wants_several || !is_after_key(&t))) {
		char *line = t.text + t.len;

		prompt(&t);
		if (!fgets(line, LINE_BYTES, stdin))
			break;
		if (line[0] == '\n' && (is_after_key(&t) || may_be_complete(&t)))
			break;
		if (accepts_line(&t, line))
			x = add_line(&t);
	}
	clearerr(stdin); /* The words may have ended with Ctrl-D. */
	explicit_bzero(&t, sizeof(t));
	return x;
}

/* ---- the result ---- */

static enum exits read_file(const char *path, struct recovery_page *page)
{
	struct wr text = {0};
	enum exits x = prompt_file(path, NULL, &text);

	if (!x)
		x = parse(wr_view(&text), page);
	prompt_erase(&text);
	return x == EXIT_REFUSED ? EXIT_USAGE : x;
}

/* Say what was corrected, so that the user can correct the paper.  Only a terminal gets the right
 * word, because other output may end up in a log. */
static void report_slip(const struct recovery_key *key, const char *which)
{
	const size_t word = key->slip.at + 1;
	char right[WORDS_LEN_MAX + 32] = "";

	if (key->slip.kind != SLIP_EXTRA && isatty(STDERR_FILENO) && !output_is_json())
		(void)snprintf(right, sizeof(right), ". Word %zu is \"%s\"", word,
			       words_at(key->words.at[key->slip.at]));
	switch (key->slip.kind) {
	case SLIP_NONE:
		break;
	case SLIP_WRONG:
		output_warn("corrected word %zu%s: \"%s\" is wrong%s", word, which, key->mistake,
			    right);
		break;
	case SLIP_MISSING:
		output_warn("corrected word %zu%s: it was missing%s", word, which, right);
		break;
	case SLIP_EXTRA:
		output_warn("corrected word %zu%s: it is one too many", word, which);
		break;
	case SLIP_SWAPPED:
		output_warn("corrected words %zu and %zu%s: they were swapped", word, word + 1,
			    which);
		break;
	}
	explicit_bzero(right, sizeof(right));
}

/* Report the slip or the flaw of a key.  A flaw is a warning if code is EXIT_DONE. */
static void report_flaw(const struct recovery_page *page, size_t index, enum exits code)
{
	const struct recovery_key *key = &page->keys[index];
	char which[MEMBER_NAME_MAX + 64] = "";

	if (page->count > 1)
		(void)snprintf(which, sizeof(which), ", key %zu (%s%sfrom line %zu)", index + 1,
			       key->folder, key->folder[0] ? ", " : "", key->line);
	switch (key->flaw) {
	case RECOVERY_VALID:
		report_slip(key, which);
		break;
	case RECOVERY_UNKNOWN_WORD:
		(void)client_fail(code,
				  "invalid recovery paper%s: word %zu, \"%s\", is unknown, and "
				  "that is not the only mistake. Check the spelling and order.",
				  which, key->unknown_at, key->mistake);
		break;
	case RECOVERY_WRONG_LENGTH:
		(void)client_fail(code, "invalid recovery paper%s: found %s instead of %d or %d",
				  which, format_count(key->typed, "word", "words").text,
				  RECOVERY_SHORT_WORDS, RECOVERY_LONG_WORDS);
		break;
	case RECOVERY_WRONG_CHECKSUM:
		(void)client_fail(
			code,
			"invalid recovery paper%s: more than one word is wrong. Check the "
			"spelling and order.",
			which);
		break;
	}
}

static bool is_stdin(const char *path)
{
	return !path || strcmp(path, "-") == 0;
}

bool sheet_words_are_typed(const char *path)
{
	return is_stdin(path) && isatty(STDIN_FILENO);
}

enum exits sheet_words_read(const char *path, bool wants_several, struct recovery_page *ret)
{
	memset(ret, 0, sizeof(*ret));
	enum exits x = sheet_words_are_typed(path) ? read_terminal(wants_several, ret)
						   : read_file(is_stdin(path) ? "-" : path, ret);

	if (x)
		return x;
	if (!ret->count)
		return client_fail(EXIT_USAGE,
				   "invalid recovery paper: expected its %d or %d words",
				   RECOVERY_SHORT_WORDS, RECOVERY_LONG_WORDS);
	x = EXIT_USAGE;
	for (size_t k = 0; k < ret->count; k++)
		if (ret->keys[k].flaw == RECOVERY_VALID)
			x = EXIT_DONE;
	for (size_t k = 0; k < ret->count; k++)
		report_flaw(ret, k, x);
	return x;
}

json_t *sheet_words_seeds(const struct recovery_page *page)
{
	json_t *seeds = json_array();

	for (size_t k = 0; k < page->count; k++) {
		char seed[2 * KEY_LEN + 1];
		struct sign_pair pair;

		if (page->keys[k].flaw != RECOVERY_VALID)
			continue;
		recovery_words_pair(&page->keys[k].words, &pair);
		ids_hex((struct bytes){pair.secret, KEY_LEN}, seed);
		(void)json_array_append_new(seeds, json_string(seed));
		explicit_bzero(&pair, sizeof(pair));
		explicit_bzero(seed, sizeof(seed));
	}
	return seeds;
}

void sheet_words_unlock_copies(const struct recovery_page *page)
{
	json_auto_t *answer = peek_daemon("personal_unlock", nullptr);

	if (field_flag(answer, "has_copies"))
		json_decref(peek_daemon("personal_unlock",
					json_pack("{s:o}", "papers", sheet_words_seeds(page))));
}
