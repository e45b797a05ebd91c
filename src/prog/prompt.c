// SPDX-License-Identifier: MIT
/*
 * prompt.c - see prompt.h
 *
 * The terminal's signals are off while it is raw, so that no key can leave it so.
 */
#include "prog/prompt.h"
#include "prog/client.h"
#include <termios.h>
#include <unistd.h>

#define TYPED_MAX 64
#define PREFIX 3 /* letters that tell a word */
#define CONTROL(letter) ((letter) - '@')

enum exits prompt_parse(const char *text, struct words_code *ret)
{
	struct bytes word;
	enum err e = words_code_parse(text, ret, &word);

	if (!e)
		return EXIT_DONE;
	if (e != ERR_NOENT)
		return client_fail(EXIT_USAGE, "a code is a number and two words, like 7-%s-%s",
				   words_at(10), words_at(200));
	const char *meant = words_complete((struct bytes){word.at, MIN(word.len, (size_t)PREFIX)});

	return client_fail(EXIT_USAGE, "\"%.*s\" is no word of a code%s%s%s; nothing was tried yet",
			   (int)word.len, (const char *)word.at, meant ? " (\"" : "",
			   meant ? meant : "", meant ? "\"?)" : "");
}

/* The last word, as far as it is clear; the new length. */
static size_t complete(char line[TYPED_MAX], size_t len)
{
	size_t from = len, parts = 0;

	while (from > 0 && line[from - 1] != '-' && line[from - 1] != ' ')
		from--;
	for (size_t k = 0; k < from; k++)
		parts += line[k] == '-' || line[k] == ' ';
	const char *word = words_complete((struct bytes){(uint8_t *)line + from, len - from});

	if (!word || from + WORDS_LEN_MAX + 2 > TYPED_MAX)
		return len;
	(void)snprintf(line + from, TYPED_MAX - from, "%s%s", word, parts == 1 ? "-" : "");
	return strlen(line);
}

/* False: given up. */
static bool edit(char line[TYPED_MAX], bool shown)
{
	size_t len = 0;
	char c;

	for (;;) {
		line[len] = 0;
		if (shown)
			(void)fprintf(stderr, "\rCode: %s\033[K", line);
		if (read(STDIN_FILENO, &c, 1) != 1)
			return len > 0 && !shown;
		if (c == '\n' || c == CONTROL('C') || c == CONTROL('D'))
			return c == '\n';
		if (c == '\t')
			len = complete(line, len);
		else if (c == CONTROL('U'))
			len = 0;
		else if (c == '\b' || c == '\177')
			len -= len > 0;
		else if (c >= ' ' && c < '\177' && len + 1 < TYPED_MAX)
			line[len++] = c;
	}
}

enum exits prompt_code(struct words_code *ret)
{
	char line[TYPED_MAX];
	struct termios was, raw;
	const bool terminal = tcgetattr(STDIN_FILENO, &was) == 0;
	bool typed;

	if (terminal)
		(void)fputs(
			"Type the code that \"peerfs invite NAME\" shows; Tab completes a word.\n",
			stderr);
	do {
		if (terminal) {
			raw = was;
			raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO | ISIG);
			raw.c_cc[VMIN] = 1;
			raw.c_cc[VTIME] = 0;
			(void)tcsetattr(STDIN_FILENO, TCSANOW, &raw);
		}
		typed = edit(line, terminal);
		if (terminal) {
			(void)tcsetattr(STDIN_FILENO, TCSANOW, &was);
			(void)fputc('\n', stderr);
		}
		if (typed && !prompt_parse(line, ret))
			return EXIT_DONE;
	} while (typed && terminal);
	return typed ? EXIT_USAGE
		     : client_fail(EXIT_USAGE, "no code: \"peerfs invite NAME\" on a device of the "
					       "folder shows one");
}

enum exits prompt_secret(const char *question, char ret[PROMPT_SECRET_MAX])
{
	struct termios was;
	const bool terminal = tcgetattr(STDIN_FILENO, &was) == 0;
	size_t len = 0;
	char c = 0;

	if (terminal) {
		struct termios blind = was;

		blind.c_lflag &= ~(tcflag_t)(ECHO | ISIG);
		blind.c_cc[VEOL] = CONTROL('C');
		(void)tcsetattr(STDIN_FILENO, TCSANOW, &blind);
		(void)fputs(question, stderr);
	}
	while (len < PROMPT_SECRET_MAX && read(STDIN_FILENO, &c, 1) == 1 && c != '\n' &&
	       c != CONTROL('C'))
		ret[len++] = c;
	if (terminal) {
		(void)tcsetattr(STDIN_FILENO, TCSANOW, &was);
		(void)fputc('\n', stderr);
	}
	if (len == PROMPT_SECRET_MAX || c == CONTROL('C') || (c != '\n' && !len))
		return client_fail(EXIT_USAGE, "no passphrase: it is a line of less than %d bytes",
				   PROMPT_SECRET_MAX);
	ret[len] = 0;
	return EXIT_DONE;
}
