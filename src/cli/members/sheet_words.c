// SPDX-License-Identifier: MIT
/* sheet_words.c - print the words of a recovery key, and read them as typed or saved */
#include "cli/members/sheet_words.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/prompt.h"
#include "cli/term/output.h"
#include "os/rand.h"
#include <unistd.h>

#define LINE_BYTES 1024

void sheet_words_generate(const struct folder_id *folder, uint8_t ret[SHEET_BYTES],
			  struct device_id *ret_key)
{
	struct sign_pair pair;

	memcpy(ret, folder->b, HASH_LEN);
	rand_seed(ret + HASH_LEN);
	recovery_page_set_checksum(ret);
	sign_pair_init(&pair, ret + HASH_LEN);
	*ret_key = pair.pub;
	explicit_bzero(&pair, sizeof(pair));
}

bool sheet_words_find(const struct recovery_page *page, const struct device_id *key,
		      struct sign_pair *ret)
{
	for (size_t k = 0; k < page->count; k++) {
		if (page->keys[k].flaw)
			continue;
		sign_pair_init(ret, page->keys[k].bytes + HASH_LEN);
		if (device_equal(&ret->pub, key))
			return true;
	}
	return false;
}

void sheet_words_print_title(FILE *to, const char *name, const char *folder)
{
	(void)fprintf(to, "# Recovery key %s of the peerfs folder \"%s\"\n", name, folder);
}

void sheet_words_print_paper_title(FILE *to, const char *name, const char *folder)
{
	(void)fprintf(to, "# Recovery key %s of all your peerfs folders, such as \"%s\"\n", name,
		      folder);
}

void sheet_words_print_json(const uint8_t words[SHEET_BYTES], const char *name, const char *folder)
{
	json_t *list = json_array();

	for (size_t k = 0; k < SHEET_BYTES; k++)
		(void)json_array_append_new(list, json_string(words_at(words[k])));
	json_auto_t *key =
		json_pack("{s:s, s:s, s:o}", "folder", folder, "name", name, "words", list);

	output_document(key);
}

void sheet_words_print(FILE *to, const uint8_t words[SHEET_BYTES], size_t per_line)
{
	for (size_t k = 0; k < SHEET_BYTES; k++) {
		if (k % per_line == 0)
			(void)fprintf(to, "%2zu ", k / per_line + 1);
		(void)fprintf(to, (k + 1) % per_line && k + 1 < SHEET_BYTES ? " %-8s" : " %s\n",
			      words_at(words[k]));
	}
}

static enum exits parse(struct bytes text, struct recovery_page *ret)
{
	const enum err e = recovery_page_parse(text, ret);

	if (e == ERR_FBIG)
		return client_fail(EXIT_USAGE, "too many recovery keys: the limit is %d",
				   OFFERS_MAX);
	return e ? client_fail(exits_of(e), "cannot read the recovery key: %s", err_text(e))
		 : EXIT_DONE;
}

static bool is_after_key(const struct recovery_page *page)
{
	return page->count && page->trailing_words % RECOVERY_KEY_WORDS == 0;
}

static enum exits read_terminal(bool wants_several, struct recovery_page *page)
{
	static char text[PROMPT_FILE_MAX + LINE_BYTES];
	enum exits x = EXIT_DONE;
	size_t len = 0, number = 1;

	while (!x && len < PROMPT_FILE_MAX && (wants_several || !is_after_key(page))) {
		const size_t before = page->trailing_words;
		char *line = text + len;

		if (is_after_key(page))
			(void)fputs("Line 1 of the next key, or Enter if there is none: ", stderr);
		else
			(void)fprintf(stderr, "Line %zu of the recovery key: ", number);
		if (!fgets(line, LINE_BYTES, stdin) || (is_after_key(page) && line[0] == '\n'))
			break;
		const struct bytes unknown = recovery_page_unknown_word(bytes_text(line));

		if (unknown.len) {
			(void)client_fail(EXIT_DONE,
					  "skipped the line, because \"%.*s\" is unknown. If it is "
					  "part of a key, type it again",
					  (int)unknown.len, (const char *)unknown.at);
			continue;
		}
		if (line[0] == '\n' && before)
			(void)fputs(
				"This key is incomplete. If it has no more lines, press Ctrl-D.\n",
				stderr);
		len += strlen(line);
		x = parse(bytes_text(text), page);
		number = is_after_key(page) ? 1 : number + (page->trailing_words > before);
	}
	explicit_bzero(text, sizeof(text));
	return x;
}

static enum exits read_file(const char *path, struct recovery_page *page)
{
	struct wr text = {0};
	enum exits x = prompt_file(path, NULL, &text);

	if (!x)
		x = parse(wr_view(&text), page);
	prompt_erase(&text);
	return x == EXIT_REFUSED ? EXIT_USAGE : x;
}

/* Report the flaw of a key, as a warning if code is EXIT_DONE. */
static void report_flaw(const struct recovery_page *page, size_t index, enum exits code)
{
	const struct recovery_key *key = &page->keys[index];
	char which[MEMBER_NAME_MAX + 64] = "";

	if (page->count > 1)
		(void)snprintf(which, sizeof(which), " %zu (%s%sfrom line %zu)", index + 1,
			       key->folder, key->folder[0] ? ", " : "", key->line);
	switch (key->flaw) {
	case RECOVERY_VALID:
		break;
	case RECOVERY_UNKNOWN_WORD:
		(void)client_fail(
			code,
			"invalid recovery key%s: word %zu, \"%s\", is unknown. Check its spelling",
			which, key->unknown_at, key->unknown);
		break;
	case RECOVERY_WRONG_LENGTH:
		(void)client_fail(code, "invalid recovery key%s: it has %s instead of %d", which,
				  format_count(key->words, "word", "words").text,
				  RECOVERY_KEY_WORDS);
		break;
	case RECOVERY_WRONG_CHECKSUM:
		(void)client_fail(code,
				  "invalid recovery key%s: checksum mismatch. Check the spelling "
				  "and order of the words.",
				  which);
		break;
	}
}

enum exits sheet_words_read(const char *path, bool wants_several, struct recovery_page *ret)
{
	const bool is_stdin = !path || strcmp(path, "-") == 0;

	memset(ret, 0, sizeof(*ret));
	enum exits x = is_stdin && isatty(STDIN_FILENO) ? read_terminal(wants_several, ret)
							: read_file(is_stdin ? "-" : path, ret);

	if (x)
		return x;
	if (!ret->count)
		return client_fail(EXIT_USAGE,
				   "invalid recovery key: expected the %d words that \"peerfs "
				   "recovery --print\" printed",
				   RECOVERY_KEY_WORDS);
	x = EXIT_USAGE;
	for (size_t k = 0; k < ret->count; k++)
		if (ret->keys[k].flaw == RECOVERY_VALID)
			x = EXIT_DONE;
	for (size_t k = 0; k < ret->count; k++)
		report_flaw(ret, k, x);
	return x;
}
