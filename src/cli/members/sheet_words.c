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
	uint8_t *bytes;
	size_t count, wanted;
};

static struct bytes without_digits(struct bytes word)
{
	while (text_starts_with_digit(word))
		word = text_after(word, 1);
	while (word.len && text_starts_with_digit(text_after(word, word.len - 1)))
		word.len--;
	return word;
}

/* Take all words of a line, or none if one is unknown. */
static enum exits read_line(struct reading *r, struct bytes line)
{
	const uint8_t *comment = memchr(line.at, '#', line.len);
	size_t count = r->count;

	if (comment)
		line.len = (size_t)(comment - line.at);
	while (line.len && count < r->wanted) {
		const struct bytes word = without_digits(words_next(&line));

		if (word.len && !words_find(word, &r->bytes[count++]))
			return client_fail(EXIT_USAGE,
					   "invalid recovery key: word %zu, \"%.*s\", is unknown. "
					   "Check its spelling",
					   count, (int)word.len, (const char *)word.at);
	}
	r->count = count;
	return EXIT_DONE;
}

static enum exits read_terminal(struct reading *r)
{
	char line[1024];

	while (r->count < r->wanted) {
		(void)fprintf(stderr, "Line %zu of the recovery key: ",
			      r->count / SHEET_WORDS_PER_LINE + 1);
		if (!fgets(line, sizeof(line), stdin))
			break;
		(void)read_line(r, bytes_text(line));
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

enum exits sheet_words_read(const char *path, uint8_t *ret, size_t count)
{
	struct reading r = {.wanted = count};
	const bool is_stdin = !path || strcmp(path, "-") == 0;

	r.bytes = ret;
	const enum exits x = is_stdin && isatty(STDIN_FILENO)
				     ? read_terminal(&r)
				     : read_file(&r, is_stdin ? "-" : path);

	if (x || r.count == count)
		return x;
	return client_fail(EXIT_USAGE, "invalid recovery key: it has %s instead of %zu",
			   format_count(r.count, "word", "words").text, count);
}
