// SPDX-License-Identifier: MIT
/*
 * recovery_offer.c - offer a recovery page during set-up
 *
 * The user has not asked for a key, and may press Enter without reading.  A key that nobody has
 * written down would make "status" call the folder recoverable.  So the keys become members only
 * after words from the page have been typed back.  Each then becomes its folder's owner key if it
 * can, because a stolen admin device could revoke an ordinary one.
 */
#include "cli/members/recovery_offer.h"
#include "base/text.h"
#include "cli/client/client.h"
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

static void make_keys(struct page *page, const json_t *folders)
{
	json_auto_t *peers = setup_peek("peers", NULL);

	for (size_t k = 0; k < json_array_size(folders) && page->count < OFFERS_MAX; k++) {
		const json_t *folder = json_array_get(folders, k);
		struct key *key = &page->keys[page->count];
		struct sign_pair pair;

		key->folder = field_text(folder, "name");
		if (!field_is(folder, "role", "admin") ||
		    has_key(json_object_get(peers, "peers"), key->folder) ||
		    !ids_unhex(field_text(folder, "id"), key->words, HASH_LEN))
			continue;
		rand_seed(key->words + HASH_LEN);
		sign_pair_init(&pair, key->words + HASH_LEN);
		key->id = pair.pub;
		explicit_bzero(&pair, sizeof(pair));
		recovery_page_set_checksum(key->words);
		member_sheet_name(&key->id, key->name);
		page->has_owner_key |= field_flag(folder, "owner_key_possible");
		page->count++;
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

static bool is_wanted(const struct page *page, const char *reason)
{
	if (reason)
		confirm_explain(reason);
	confirm_explain(
		"A recovery page is words on paper. If your admin computers are lost or\n"
		"stolen, it gets your present folders back from a device that still has them.\n"
		"Each later folder needs a key of its own.");
	if (page->has_owner_key)
		confirm_explain(
			"Once the page is made, new devices need peerfs 0.6.0 or later to join.");
	return confirm_or(true, "Show the recovery page now?");
}

void recovery_offer(const char *reason)
{
	static struct page page; /* too large for the stack */

	if (!confirm_is_typed())
		return;
	if (!dialog_is_open() && !isatty(STDOUT_FILENO)) /* The words would end up in a file. */
		return;
	json_auto_t *status = setup_peek("status", NULL);

	make_keys(&page, json_object_get(status, "folders"));
	const bool is_confirmed = page.count && is_wanted(&page, reason) && write_page(&page) &&
				  is_written_down(&page);

	for (size_t k = 0; is_confirmed && k < page.count; k++)
		register_key(&page.keys[k]);
	if (page.count && !is_confirmed)
		output_say(
			"no recovery key was made%s",
			dialog_advice(". To make one later, run: peerfs recovery --print FOLDER"));
	explicit_bzero(&page, sizeof(page));
}
