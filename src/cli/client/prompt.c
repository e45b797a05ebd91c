// SPDX-License-Identifier: MIT
/*
 * prompt.c - see prompt.h
 *
 * The terminal's signals are off while it is raw, so that no key can leave it so.
 */
#include "cli/client/prompt.h"
#include "base/format.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "os/caller.h"
#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#define TYPED_MAX 64
#define PASTED_MAX (128u << 10)
#define PREFIX 3 /* letters that tell a word */
#define CONTROL(letter) ((letter) - '@')

enum exits prompt_parse(const char *text, struct words_code *ret)
{
	struct bytes word;
	enum err e = words_code_parse(text, ret, &word);

	if (!e)
		return EXIT_DONE;
	if (e != ERR_NOENT)
		return client_fail(EXIT_USAGE,
				   "invalid code: expected a number and two words, as in 7-%s-%s",
				   words_at(10), words_at(200));
	const char *meant = words_complete((struct bytes){word.at, MIN(word.len, (size_t)PREFIX)});

	return client_fail(
		EXIT_USAGE,
		"invalid code: unknown word \"%.*s\".%s%s%s The code has not been used up",
		(int)word.len, (const char *)word.at, meant ? " Did you mean \"" : "",
		meant ? meant : "", meant ? "\"?" : "");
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

/* Return the length of the line without its last character, which may have several bytes. */
static size_t erase_char(const char *line, size_t len)
{
	while (len > 0 && (line[len - 1] & 0xc0) == 0x80)
		len--;
	return len > 0 ? len - 1 : 0;
}

/* Read a line, and show its start.  size is at least TYPED_MAX.  Returns false if the user gives
 * up. */
static bool edit(const char *label, char *line, size_t size)
{
	size_t len = 0;
	char c;

	for (;;) {
		line[len] = 0;
		if (len <= TYPED_MAX)
			(void)fprintf(stderr, "\r%s: %s%s\033[K", label, line,
				      len == TYPED_MAX ? "..." : "");
		if (read(STDIN_FILENO, &c, 1) != 1)
			return false;
		if (c == '\n' || c == CONTROL('C') || c == CONTROL('D'))
			return c == '\n';
		if (c == '\t')
			len = complete(line, len);
		else if (c == CONTROL('U'))
			len = 0;
		else if (c == '\b' || c == '\177')
			len = erase_char(line, len);
		else if ((unsigned char)c >= ' ' && len + 1 < size)
			line[len++] = c;
	}
}

static bool read_until_accepted(char text[PASTED_MAX], prompt_judge *judge, void *arg)
{
	for (size_t len = 0; len + TYPED_MAX <= PASTED_MAX;) {
		const bool has_line = edit(len ? "Rest" : "Code", text + len, PASTED_MAX - len);

		(void)fputc('\n', stderr);
		if (!has_line)
			return false;
		const enum prompt_verdict verdict = judge(arg, text);

		if (verdict == PROMPT_ACCEPTED)
			return true;
		len = verdict == PROMPT_NEEDS_MORE ? strlen(text) : 0;
		if (len)
			text[len++] = '\n';
	}
	return false;
}

enum exits prompt_code(prompt_judge *judge, void *arg)
{
	static char text[PASTED_MAX];
	struct termios was = {0};

	(void)tcgetattr(STDIN_FILENO, &was);
	struct termios raw = was;

	raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO | ISIG);
	raw.c_cc[VMIN] = 1;
	raw.c_cc[VTIME] = 0;
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &raw);
	(void)fputs("Type the code that \"peerfs invite NAME\" shows, or paste an invitation. Tab "
		    "completes a word.\n",
		    stderr);
	const bool is_accepted = read_until_accepted(text, judge, arg);

	/* The rest of a pasted mail must not answer the next questions, or reach the shell. */
	(void)tcsetattr(STDIN_FILENO, strlen(text) > TYPED_MAX ? TCSAFLUSH : TCSANOW, &was);
	explicit_bzero(text, sizeof(text));
	if (is_accepted)
		return EXIT_DONE;
	return client_fail(EXIT_USAGE, "no code was entered. To get one, run this on a computer "
				       "that has the folder: peerfs invite FOLDER");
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
		return client_fail(EXIT_USAGE,
				   "cannot read the passphrase: expected one line of fewer than %s",
				   format_count(PROMPT_SECRET_MAX, "byte", "bytes").text);
	ret[len] = 0;
	return EXIT_DONE;
}

/* ---- files ---- */

void prompt_erase(struct wr *text)
{
	if (text->at)
		explicit_bzero(text->at, text->room);
	wr_fini(text);
}

/* Decode raw into text, with a NUL after its end.  Returns NULL or the reason for a refusal. */
static const char *decode(struct bytes raw, struct wr *text)
{
	prompt_erase(text);
	const char *problem = text_decode(raw, text);

	wr_u8(text, 0);
	if (text->bad)
		return "out of memory";
	text->len--;
	return problem;
}

static enum exits read_all(int fd, const char *name, prompt_is_complete *is_complete,
			   struct wr *ret)
{
	static uint8_t raw[PROMPT_FILE_MAX + 1];
	const char *problem = NULL;
	size_t len = 0;
	ssize_t count;

	do {
		count = read(fd, raw + len, sizeof(raw) - len);
		if (count < 0)
			problem = strerror(errno);
		else
			problem = decode((struct bytes){raw, len += (size_t)count}, ret);
	} while (count > 0 && len < sizeof(raw) &&
		 (problem || raw[len - 1] != '\n' || !is_complete || !is_complete(wr_view(ret))));
	explicit_bzero(raw, len);
	if (len == sizeof(raw))
		return client_fail(EXIT_REFUSED, "cannot read %s: it is larger than %s", name,
				   format_bytes(PROMPT_FILE_MAX).text);
	return problem ? client_fail(count < 0 ? EXIT_FAILED : EXIT_REFUSED, "cannot read %s: %s",
				     name, problem)
		       : EXIT_DONE;
}

enum exits prompt_file(const char *path, prompt_is_complete *is_complete, struct wr *ret)
{
	if (strcmp(path, "-") == 0)
		return read_all(STDIN_FILENO, "standard input", is_complete, ret);
	caller_use_rights(client_is_roots(path));
	const int fd = open(path, O_RDONLY | O_CLOEXEC);

	caller_use_rights(false);
	if (fd < 0)
		return client_fail(EXIT_FAILED, "cannot read %s: %s", path, strerror(errno));
	const enum exits x = read_all(fd, path, is_complete, ret);

	(void)close(fd);
	return x;
}
