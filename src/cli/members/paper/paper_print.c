// SPDX-License-Identifier: MIT
/*
 * paper_print.c - make recovery keys, print their words, and check that the user has copied them
 *
 * Every release must read the text back.  So all prose follows a "#", the lines of words have
 * numbers, and only a title has quotation marks, around the name of the key's folder.
 */
#include "cli/members/paper/paper_print.h"
#include "base/text.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "codec/recovery_page.h"
#include "codec/words.h"
#include "os/disk.h"
#include "os/rand.h"
#include <unistd.h>

#define WORDS_PER_LINE 8
#define WORDS_ASKED_MIN 3 /* and at least one of each key */
#define ATTEMPTS 3

struct page {
	const struct new_key *keys;
	size_t count;
	size_t asked[OFFERS_MAX], asked_count; /* word asked[k] is one of key k % count */
	char text[(OFFERS_MAX + 1) * 1024];
};

void paper_print_new_key(enum key_kind kind, size_t words, const char *folder, struct new_key *ret)
{
	struct sign_pair pair;
	uint8_t random[32];

	assert(kind == KEY_PAPER || words == RECOVERY_LONG_WORDS);
	*ret = (struct new_key){.kind = kind, .folder = folder};
	rand_seed(random);
	recovery_words_init(&ret->words, words, random);
	recovery_words_pair(&ret->words, &pair);
	ret->id = pair.pub;
	member_sheet_name(&ret->id, ret->name);
	explicit_bzero(random, sizeof(random));
	explicit_bzero(&pair, sizeof(pair));
}

bool paper_print_set_folder(struct new_key *key, const char *id)
{
	struct folder_id folder;

	if (!ids_unhex(id, folder.b, sizeof(folder.b)))
		return false;
	recovery_words_set_folder(&key->words, &folder);
	return true;
}

bool paper_print_is_watched(void)
{
	return confirm_is_typed() && (dialog_is_open() || isatty(STDOUT_FILENO));
}

/* ---- the text ---- */

static void write_title(FILE *to, const struct new_key *key)
{
	if (key->kind == KEY_PAPER)
		(void)fprintf(to,
			      "# Recovery paper %s of all your peerfs folders, such as \"%s\"\n",
			      key->name, key->folder);
	else
		(void)fprintf(to, "# Recovery key %s of the peerfs folder \"%s\"\n", key->name,
			      key->folder);
}

static void write_remedy(FILE *to, const struct page *page)
{
	const struct new_key *key = page->keys;

	(void)fputs("# If the words are lost or seen by others, ", to);
	if (page->count > 1)
		(void)fputs("see: peerfs help recovery\n", to);
	else if (key->kind == KEY_PAPER)
		(void)fputs("run: peerfs recovery --print --paper\n", to);
	else if (key->kind == KEY_OWNER)
		(void)fputs("run: peerfs recovery --print --owner FOLDER\n", to);
	else
		(void)fprintf(to, "run: peerfs revoke %s\n", key->name);
}

static void write_advice(FILE *to, const struct page *page)
{
	(void)fputs(
		"# If your computers are lost or stolen, these words get your files back.\n"
		"# Anybody who has them can read and change those files, so keep them safe.\n"
		"# They may also open your personal .env files: see peerfs help restore.\n"
		"# They hold no files: a computer or server that has the files must be left.\n"
		"# Write its name or address here:\n"
		"# On a new computer with peerfs 0.8.0 or later, type this, with that address:\n"
		"#     peerfs recovery --restore --at ADDRESS\n"
		"# If only S3 storage is left, replace --at ADDRESS with --bucket URL "
		"--take-over\n",
		to);
	write_remedy(to, page);
}

static void write_words(FILE *to, const struct recovery_words *words)
{
	for (size_t k = 0; k < words->count; k++) {
		const bool is_last = (k + 1) % WORDS_PER_LINE == 0 || k + 1 == words->count;

		if (k % WORDS_PER_LINE == 0)
			(void)fprintf(to, "%2zu ", k / WORDS_PER_LINE + 1);
		(void)fprintf(to, is_last ? " %s\n" : " %-8s", words_at(words->at[k]));
	}
}

static bool write_text(struct page *page)
{
	FILE *to = fmemopen(page->text, sizeof(page->text) - 1, "w");

	if (!to)
		return false;
	(void)setvbuf(to, NULL, _IONBF, 0); /* so that no buffer keeps the words */
	if (page->count > 1)
		write_advice(to, page);
	for (const struct new_key *key = page->keys; key < page->keys + page->count; key++) {
		write_title(to, key);
		if (page->count == 1)
			write_advice(to, page);
		write_words(to, &key->words);
	}
	const bool is_complete = !ferror(to);

	return fclose(to) == 0 && is_complete;
}

static void print_json(const struct new_key *key)
{
	json_t *list = json_array();

	for (size_t k = 0; k < key->words.count; k++)
		(void)json_array_append_new(list, json_string(words_at(key->words.at[k])));
	json_auto_t *object = json_pack("{s:s, s:s, s:o}", "folder", key->folder, "name", key->name,
					"words", list);

	output_document(object);
}

static bool print(const struct page *page)
{
	for (size_t k = 0; output_is_json() && k < page->count; k++)
		print_json(&page->keys[k]);
	if (!output_is_json())
		(void)printf(paper_print_is_watched() ? "\n%s\n" : "%s", page->text);
	return fflush(stdout) == 0 && !ferror(stdout) && !disk_flush(STDOUT_FILENO);
}

/* ---- the check ---- */

static const struct new_key *key_asked(const struct page *page, size_t index)
{
	return &page->keys[index % page->count];
}

/* Choose words from the first, the second and the last third of a key's secret part. */
static void choose_words(struct page *page)
{
	uint8_t chance[32];

	rand_seed(chance);
	page->asked_count = MAX(page->count, (size_t)WORDS_ASKED_MIN);
	for (size_t k = 0; k < page->asked_count; k++) {
		const struct recovery_words *words = &key_asked(page, k)->words;
		const size_t start = recovery_words_secret_start(words);
		const size_t third = (words->count - start) / WORDS_ASKED_MIN;

		page->asked[k] =
			start + k % WORDS_ASKED_MIN * third + chance[k % sizeof(chance)] % third;
	}
}

/* Name the words that are asked for, from number first on.  The next call overwrites the text. */
static const char *name_places(const struct page *page, size_t first)
{
	static char text[OFFERS_MAX * 128];
	char *end = text;

	for (size_t k = first; k < page->asked_count; k++) {
		const bool has_several = page->count > 1;

		end += snprintf(end, 128, "%s%.64s%sline %zu word %zu", k > first ? ", " : "",
				has_several ? key_asked(page, k)->folder : "",
				has_several ? " " : "", page->asked[k] / WORDS_PER_LINE + 1,
				page->asked[k] % WORDS_PER_LINE + 1);
	}
	return text;
}

/* The server would escape a line break, as it does in all text. */
static json_t *lines_of(const struct page *page)
{
	json_t *lines = json_array();

	for (struct bytes rest = bytes_text(page->text), line; text_next_line(&rest, &line);)
		(void)json_array_append_new(lines, json_stringn((const char *)line.at, line.len));
	return lines;
}

/* Ask for the words after those that the user has got right.  Returns false if the user cancels. */
static bool read_answer(const struct page *page, size_t right, char *ret, size_t size)
{
	const char *request = right ? "Now type" : "Type these words from your copy:";

	/* In a question, the words stay out of the job's output, which the server keeps. */
	if (dialog_is_open()) {
		(void)dialog_ask(json_pack("{s:o, s:s, s:o}", "text",
					   json_sprintf("%s %s", request, name_places(page, right)),
					   "input", "WORDS", "sheet", lines_of(page)));
		dialog_read_answer(ret, size);
		return strcmp(ret, "-") != 0;
	}
	(void)fprintf(stderr, "%s %s.\nWords, or \"no\" to cancel: ", request,
		      name_places(page, right));
	if (!fgets(ret, (int)size, stdin))
		return false;
	return !text_is_one_of(text_trim(bytes_text(ret)), "n no cancel");
}

/* Compare an answer with the next words, and count them in *right.  Returns false if one is wrong,
 * or if there is none. */
static bool take_answer(const struct page *page, struct bytes answer, size_t *right)
{
	const size_t before = *right;
	uint8_t value;

	for (struct bytes word; (word = words_next(&answer)).len; ++*right) {
		if (*right == page->asked_count || !words_find_by_start(word, &value))
			return false;
		if (value != key_asked(page, *right)->words.at[page->asked[*right]])
			return false;
	}
	return *right > before;
}

static bool is_copied(struct page *page)
{
	size_t right = 0, mistakes = 0;
	char typed[1024];

	choose_words(page);
	if (!dialog_is_open())
		confirm_explain("Copy or print this page now. It is shown only once.");
	while (right < page->asked_count && mistakes < ATTEMPTS) {
		if (!read_answer(page, right, typed, sizeof(typed)))
			break;
		const struct bytes answer = text_trim(bytes_text(typed));

		if (take_answer(page, answer, &right))
			continue;
		output_warn(answer.len ? "these are not the words. Compare your copy with the page"
				       : "the page is valid only after you have typed these words");
		right = 0;
		mistakes++;
	}
	explicit_bzero(typed, sizeof(typed));
	return right == page->asked_count;
}

static enum paper_shown show(struct page *page, bool checks)
{
	const bool asks = checks && paper_print_is_watched();

	if (!write_text(page))
		return SHOWN_FAILED;
	if (!(asks && dialog_is_open()) && !print(page))
		return SHOWN_FAILED;
	return !asks || is_copied(page) ? SHOWN_DONE : SHOWN_UNCONFIRMED;
}

enum paper_shown paper_print_show(const struct new_key *keys, size_t count, bool checks)
{
	static struct page page; /* too large for the stack */

	assert(count > 0 && count <= OFFERS_MAX);
	page.keys = keys;
	page.count = count;
	const enum paper_shown shown = show(&page, checks);

	explicit_bzero(&page, sizeof(page));
	return shown;
}
