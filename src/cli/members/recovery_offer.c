// SPDX-License-Identifier: MIT
/*
 * recovery_offer.c - offer a recovery page during set-up
 *
 * The user has not asked for a key, and may press Enter without reading.  A key that nobody has
 * written down would make "status" call the folder recoverable.  So the keys become members only
 * after words from the page have been typed back.  Each then becomes its folder's owner key if it
 * can, because a stolen admin device could revoke an ordinary one.
 *
 * The private folders share the first key, which becomes the user's paper.  A folder with other
 * people gets a key of its own, which the user can leave with them.
 */
#include "cli/members/recovery_offer.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/members/paper_folders.h"
#include "cli/members/setup.h"
#include "cli/members/sheet_words.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "codec/pairing.h"
#include "codec/words.h"
#include "os/field.h"
#include "os/rand.h"
#include <strings.h>
#include <unistd.h>

#define WORDS_PER_LINE 8
#define WORDS_ASKED_MIN 3 /* and at least one of each key */
#define ATTEMPTS 3

struct key {
	const char *folder;
	uint8_t words[SHEET_BYTES];
	struct device_id id;
	char name[MEMBER_NAME_MAX + 1];
};

struct page {
	struct key keys[OFFERS_MAX];
	size_t count;
	bool has_owner_key;
	bool has_paper; /* as its first key */
	size_t asked[OFFERS_MAX], asked_count; /* word asked[k] is one of key k % count */
	char text[OFFERS_MAX * 1024], question[OFFERS_MAX * 128];
};

bool recovery_offer_is_alone(void)
{
	json_auto_t *status = setup_peek("status", json_pack("{s:b}", "quick", true));
	const json_t *folders = json_object_get(status, "folders");

	for (size_t k = 0; k < json_array_size(folders); k++)
		if (field_number(json_array_get(folders, k), "members") > 1)
			return false;
	return json_array_size(folders) > 0;
}

static bool has_key(const json_t *members, const char *folder)
{
	for (size_t k = 0; k < json_array_size(members); k++) {
		const json_t *member = json_array_get(members, k);

		if (field_is(member, "folder", folder) && field_flag(member, "sheet") &&
		    field_is(member, "role", "admin"))
			return true;
	}
	return false;
}

bool recovery_offer_is_left_out(const char *folder)
{
	json_auto_t *status = setup_peek("status", json_pack("{s:b}", "quick", true));
	const json_t *folders = json_object_get(status, "folders");

	for (size_t k = 0; k < json_array_size(folders); k++)
		if (field_is(json_array_get(folders, k), "name", folder))
			return field_flag(json_array_get(folders, k), "recovery_key_missing");
	return false;
}

static bool lacks_key(const json_t *peers, const json_t *folder)
{
	return !has_key(json_object_get(peers, "peers"), field_text(folder, "name"));
}

static void add_key(struct page *page, const json_t *folder)
{
	struct key *key = &page->keys[page->count];
	struct folder_id id;

	if (page->count == OFFERS_MAX || !ids_unhex(field_text(folder, "id"), id.b, sizeof(id.b)))
		return;
	key->folder = field_text(folder, "name");
	sheet_words_generate(&id, key->words, &key->id);
	member_sheet_name(&key->id, key->name);
	page->count++;
}

/* Return the folders that a first paper would own, or none if this computer has a paper. */
static json_t *list_private_folders(void)
{
	json_auto_t *survey = setup_peek("paper", NULL);
	json_t *list = json_array(), *folder;
	size_t i;

	if (json_object_get(survey, "paper"))
		return list;
	json_array_foreach(json_object_get(survey, "folders"), i, folder)
	{
		if (paper_folders_verdict(folder) == PAPER_DUE)
			(void)json_array_append(list, folder);
	}
	return list;
}

static bool is_listed(const json_t *folders, const char *name)
{
	for (size_t k = 0; k < json_array_size(folders); k++)
		if (field_is(json_array_get(folders, k), "name", name))
			return true;
	return false;
}

static void make_keys(struct page *page, const json_t *folders, const json_t *private_folders,
		      const char *only)
{
	json_auto_t *peers = setup_peek("peers", NULL);
	const json_t *folder;
	size_t i;

	json_array_foreach(private_folders, i, folder)
	{
		if (!page->count && lacks_key(peers, folder))
			add_key(page, folder);
	}
	page->has_owner_key = page->has_paper = page->count > 0;
	json_array_foreach(folders, i, folder)
	{
		if (only && !field_is(folder, "name", only))
			continue;
		if (!field_is(folder, "role", "admin") || !lacks_key(peers, folder))
			continue;
		if (is_listed(private_folders, field_text(folder, "name")))
			continue;
		add_key(page, folder);
		page->has_owner_key |= field_flag(folder, "owner_key_possible");
	}
}

/* Write the page, and choose the words to ask for.  They are in the secret half of a key. */
static bool write_page(struct page *page)
{
	FILE *text = fmemopen(page->text, sizeof(page->text) - 1, "w");
	uint8_t chance[32];

	if (!text)
		return false;
	(void)setvbuf(text, NULL, _IONBF, 0); /* so that no buffer keeps the words */
	(void)fputs(SHEET_PAGE_HEAD
		    "# If they are lost or seen by others, see \"recovery\" in: man peerfs\n",
		    text);
	for (const struct key *key = page->keys; key < page->keys + page->count; key++) {
		if (page->has_paper && key == page->keys)
			sheet_words_print_paper_title(text, key->name, key->folder);
		else
			sheet_words_print_title(text, key->name, key->folder);
		sheet_words_print(text, key->words, WORDS_PER_LINE);
	}
	rand_seed(chance);
	page->asked_count = MAX(page->count, (size_t)WORDS_ASKED_MIN);
	char *end = stpcpy(page->question, "Type these words from your paper:");

	for (size_t k = 0; k < page->asked_count; k++) {
		const size_t part = (SHEET_BYTES - HASH_LEN) / WORDS_ASKED_MIN;
		const size_t at =
			HASH_LEN + k % WORDS_ASKED_MIN * part + chance[k % sizeof(chance)] % part;

		page->asked[k] = at;
		end += snprintf(end, 112, "%s %.64s line %zu word %zu", k ? "," : "",
				page->keys[k % page->count].folder, at / WORDS_PER_LINE + 1,
				at % WORDS_PER_LINE + 1);
	}
	return fclose(text) == 0;
}

static bool matches(const struct page *page, char *typed)
{
	static const char separators[] = " ,\t\r\n";
	char *rest;
	const char *word = strtok_r(typed, separators, &rest);

	for (size_t k = 0; k < page->asked_count; k++) {
		const struct key *key = &page->keys[k % page->count];

		if (!word || strcasecmp(word, words_at(key->words[page->asked[k]])) != 0)
			return false;
		word = strtok_r(NULL, separators, &rest);
	}
	return !word;
}

/* The server would escape a line break, as it does in all text. */
static json_t *lines_of(const struct page *page)
{
	json_t *lines = json_array();

	for (struct bytes rest = bytes_text(page->text), line; text_next_line(&rest, &line);)
		(void)json_array_append_new(lines, json_stringn((const char *)line.at, line.len));
	return lines;
}

/* Ask for the words.  Returns false if the user gives up. */
static bool read_words(const struct page *page, char *ret, size_t size)
{
	if (dialog_is_open()) { /* The words stay out of the job's output, which the server keeps.
				 */
		(void)dialog_ask(json_pack("{s:s, s:s, s:o}", "text", page->question, "input",
					   "WORDS", "sheet", lines_of(page)));
		dialog_read_answer(ret, size);
		return strcmp(ret, "-") != 0;
	}
	(void)fprintf(stderr, "%s.\nWords, or Enter to make no keys: ", page->question);
	return fgets(ret, (int)size, stdin) && ret[0] != '\n';
}

static bool is_written_down(const struct page *page)
{
	char typed[1024];
	bool is_right = false;

	if (!dialog_is_open()) {
		(void)printf("\n%s\nPut this page on paper now.\n", page->text);
		(void)fflush(stdout);
	}
	for (int attempt = 0; attempt < ATTEMPTS && !is_right; attempt++) {
		if (!read_words(page, typed, sizeof(typed)))
			break;
		is_right = matches(page, typed);
		if (!is_right)
			output_warn("these are not the words");
	}
	explicit_bzero(typed, sizeof(typed));
	return is_right;
}

static void register_key(const struct key *key)
{
	char id[2 * HASH_LEN + 1];

	ids_hex(BYTES_OF(key->id.b), id);
	if (client_once(false, "sheet", json_pack("{s:s, s:s}", "name", key->folder, "key", id),
			NULL)) {
		output_warn("the words for \"%s\" are not valid. Cross them out.", key->folder);
		return;
	}
	/* The daemon refuses if a member is too old, or if another admin has to do this. */
	json_auto_t *owner =
		setup_peek("owner_key", json_pack("{s:s, s:s, s:s}", "name", key->folder, "action",
						  "first", "key", id));

	output_say("%s is now %s of \"%s\"", key->name, owner ? "the owner key" : "a recovery key",
		   key->folder);
}

static void register_paper(const struct key *key, const json_t *folders)
{
	struct paper_grant grant = {.key = key->id, .is_new = true};
	const json_t *folder;
	size_t i;

	if (paper_folders_remember(&grant))
		output_warn("later folders will not get %s", key->name);
	json_array_foreach(folders, i, folder)
	{
		(void)paper_folders_grant(&grant, folder);
	}
}

static bool is_wanted(const struct page *page, const char *reason)
{
	if (reason)
		confirm_explain(reason);
	confirm_explain("A recovery page is words on paper. If your admin computers are lost or\n"
			"stolen, it gets your folders back from a device that still has them.");
	if (page->has_paper)
		confirm_explain("It also covers the folders that you create later.");
	if (page->has_owner_key)
		confirm_explain(
			"Once the page is made, new devices need peerfs 0.6.0 or later to join.");
	return confirm_or(true, "Show the recovery page now?");
}

static void offer(const char *reason, const char *only)
{
	static struct page page; /* too large for the stack */

	if (!confirm_is_typed())
		return;
	if (!dialog_is_open() && !isatty(STDOUT_FILENO)) /* The words would end up in a file. */
		return;
	json_auto_t *status = setup_peek("status", NULL);
	json_auto_t *private_folders = only ? NULL : list_private_folders();

	make_keys(&page, json_object_get(status, "folders"), private_folders, only);
	const bool is_confirmed = page.count && (only || is_wanted(&page, reason)) &&
				  write_page(&page) && is_written_down(&page);

	if (is_confirmed && page.has_paper)
		register_paper(page.keys, private_folders);
	for (size_t k = page.has_paper; is_confirmed && k < page.count; k++)
		register_key(&page.keys[k]);
	if (page.count && !is_confirmed)
		output_say(
			"no recovery key was made%s",
			dialog_advice(". To make one later, run: peerfs recovery --print FOLDER"));
	explicit_bzero(&page, sizeof(page));
}

void recovery_offer(const char *reason)
{
	offer(reason, NULL);
}

void recovery_offer_own_key(const char *folder)
{
	offer(NULL, folder);
}
