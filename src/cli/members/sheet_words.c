// SPDX-License-Identifier: MIT
/* sheet_words.c - read the words of a recovery key, as typed or as saved in a file */
#include "cli/members/sheet_words.h"
#include "base/format.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/client/prompt.h"
#include "codec/words.h"
#include <unistd.h>

struct reading {
	struct sheet_page *page;
	size_t count; /* of the words of all keys */
};

static struct bytes without_digits(struct bytes word)
{
	while (text_starts_with_digit(word))
		word = text_after(word, 1);
	while (word.len && text_starts_with_digit(text_after(word, word.len - 1)))
		word.len--;
	return word;
}

static bool is_after_key(const struct reading *r)
{
	return r->count && r->count % SHEET_BYTES == 0;
}

static void note_folder(struct reading *r, struct bytes comment)
{
	const uint8_t *first = memchr(comment.at, '"', comment.len),
		      *last = memrchr(comment.at, '"', comment.len);
	const size_t key = r->count / SHEET_BYTES;

	if (first != last && key < OFFERS_MAX)
		(void)snprintf(r->page->folders[key], sizeof(r->page->folders[key]), "%.*s",
			       (int)(last - first - 1), (const char *)first + 1);
}

/* Take all words of a line, or none if one is unknown.  Other text may follow a complete key. */
static enum exits read_line(struct reading *r, struct bytes line)
{
	const uint8_t *comment = memchr(line.at, '#', line.len);
	size_t count = r->count;

	if (comment) {
		note_folder(r, text_after(line, (size_t)(comment - line.at)));
		line.len = (size_t)(comment - line.at);
	}
	while (line.len) {
		const struct bytes word = without_digits(words_next(&line));
		const size_t key = count / SHEET_BYTES, index = count % SHEET_BYTES;

		if (!word.len)
			continue;
		if (key == OFFERS_MAX)
			return client_fail(EXIT_USAGE, "too many recovery keys: the limit is %d",
					   OFFERS_MAX);
		if (!words_find(word, &r->page->keys[key][index]))
			return is_after_key(r)
				       ? client_fail(EXIT_DONE,
						     "skipped the text with the unknown word "
						     "\"%.*s\" after key %zu",
						     (int)word.len, (const char *)word.at, key)
				       : client_fail(EXIT_USAGE,
						     "invalid recovery key: word %zu, \"%.*s\", is "
						     "unknown. "
						     "Check its spelling",
						     index + 1, (int)word.len,
						     (const char *)word.at);
		if (++count % SHEET_BYTES == 0)
			r->count = count;
	}
	r->count = count;
	return EXIT_DONE;
}

static enum exits read_terminal(struct reading *r, bool wants_several)
{
	char line[1024];

	for (size_t number = 1; wants_several || !is_after_key(r);) {
		const size_t before = r->count;

		if (is_after_key(r))
			(void)fputs("Line 1 of the next key, or Enter if there is none: ", stderr);
		else
			(void)fprintf(stderr, "Line %zu of the recovery key: ", number);
		if (!fgets(line, sizeof(line), stdin) || (is_after_key(r) && line[0] == '\n'))
			break;
		(void)read_line(r, bytes_text(line));
		number = is_after_key(r) ? 1 : number + (r->count > before);
	}
	explicit_bzero(line, sizeof(line));
	return EXIT_DONE;
}

static enum exits read_file(struct reading *r, const char *path)
{
	struct wr text = {0};
	enum exits x = prompt_file(path, NULL, &text);
	struct bytes rest = wr_view(&text), line;

	while (!x && text_next_line(&rest, &line))
		x = read_line(r, line);
	prompt_erase(&text);
	return x == EXIT_REFUSED ? EXIT_USAGE : x;
}

enum exits sheet_words_read(const char *path, bool wants_several, struct sheet_page *ret)
{
	struct reading r = {.page = ret};
	const bool is_stdin = !path || strcmp(path, "-") == 0;

	memset(ret, 0, sizeof(*ret));
	const enum exits x = is_stdin && isatty(STDIN_FILENO)
				     ? read_terminal(&r, wants_several)
				     : read_file(&r, is_stdin ? "-" : path);

	ret->count = r.count / SHEET_BYTES;
	if (x || is_after_key(&r))
		return x;
	return client_fail(EXIT_USAGE, "invalid recovery key: it has %s instead of %d",
			   format_count(r.count % SHEET_BYTES, "word", "words").text, SHEET_BYTES);
}
