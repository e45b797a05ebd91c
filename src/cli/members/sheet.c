// SPDX-License-Identifier: MIT
/* sheet.c - print a recovery key for one folder, and read one: see sheet.h */
#include "cli/members/sheet.h"
#include "cli/client/client.h"
#include "cli/members/inviting.h"
#include "cli/members/sheet_words.h"
#include "cli/term/output.h"
#include "os/disk.h"
#include "os/rand.h"
#include <unistd.h>

#define WORDS_PER_LINE 4

/* ---- printing ---- */

typedef void printer(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name);

static void print_json(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name)
{
	sheet_words_print_json(sheet, name, folder);
}

/* Five keys fit on a page of 60 lines. */
static void print_compact(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name)
{
	sheet_words_print_title(stdout, name, folder);
	sheet_words_print(stdout, sheet, 8);
}

static void print_head(const char *folder, const char *name)
{
	(void)printf(
		"# Recovery key %s of the peerfs folder \"%s\"\n"
		"# Anybody who has these words can become an admin. Keep them on paper, in a\n"
		"# safe place. They hold no files, so a member or helper must still be at HOST:\n"
		"#     peerfs recovery --restore DIR --at HOST\n"
		"# If only a bucket is left, replace --at HOST with --bucket URL --take-over\n",
		name, folder);
}

static void print(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name)
{
	print_head(folder, name);
	(void)printf("# If they are lost or seen by others, run: peerfs revoke %s\n", name);
	sheet_words_print(stdout, sheet, WORDS_PER_LINE);
}

static void print_owner(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name)
{
	print_head(folder, name);
	(void)puts(
		"# An owner key cannot be revoked. If its words are lost or seen by others, run:\n"
		"#     peerfs recovery --print --owner FOLDER");
	sheet_words_print(stdout, sheet, WORDS_PER_LINE);
}

static enum exits create_key(const struct owner_plan *plan, printer *print_text)
{
	const char *folder = plan->folder;
	uint8_t sheet[SHEET_BYTES];
	char pub[2 * HASH_LEN + 1];
	const char *id = "", *name = "";
	struct sign_pair pair;
	json_t *answer;

	rand_seed(sheet + HASH_LEN);
	sign_pair_init(&pair, sheet + HASH_LEN);
	const struct device_id key = pair.pub;

	ids_hex(BYTES_OF(key.b), pub);
	explicit_bzero(&pair, sizeof(pair));
	enum exits x = client_once(true, "sheet",
				   json_pack("{s:s, s:s}", "name", folder, "key", pub), &answer);

	if (x)
		return x;
	(void)json_unpack(answer, "{s:s, s:s}", "id", &id, "name", &name);
	if (ids_unhex(id, sheet, HASH_LEN)) {
		recovery_page_set_checksum(sheet);
		(output_is_json() ? print_json : print_text)(sheet, folder, name);
	}
	if (!id[0] || fflush(stdout) != 0 || ferror(stdout) || disk_flush(STDOUT_FILENO)) {
		x = client_once(false, "revoke",
				json_pack("{s:s, s:s}", "device", pub, "folder", folder), NULL);
		x = client_fail(EXIT_FAILED, "cannot print the recovery key. %s %s",
				x ? "Run: peerfs revoke" : "Revoked:", name);
	}
	if (!x && plan->action)
		x = owner_key_finish(plan, &key, sheet, WORDS_PER_LINE);
	explicit_bzero(sheet, sizeof(sheet));
	json_decref(answer);
	return x;
}

/* Add "ok" to the last key's JSON object.  output_finish() adds it to no document. */
static enum exits finish_printing(enum exits x)
{
	output_set("ok", json_boolean(!x));
	return x;
}

enum exits sheet_print(const char *folder, const struct owner_options *options)
{
	struct owner_plan plan;
	enum exits x = owner_key_plan(folder, options, &plan);

	if (!x)
		x = finish_printing(create_key(&plan, plan.action ? print_owner : print));
	explicit_bzero(&plan, sizeof(plan));
	return x;
}

enum exits sheet_print_all(void)
{
	json_auto_t *folders = NULL;
	enum exits x = inviting_select(NULL, 0, &folders);

	if (x && x != EXIT_PARTLY)
		return x;
	if (!output_is_json())
		(void)puts(SHEET_PAGE_HEAD "# If they are lost or seen by others, run for each: "
					   "peerfs revoke sheet-XXXX");
	for (size_t k = 0; k < json_array_size(folders); k++) {
		const struct owner_plan plan = {
			.folder = json_string_value(json_array_get(folders, k))};

		if (create_key(&plan, print_compact))
			x = EXIT_PARTLY;
	}
	return finish_printing(x);
}

/* ---- reading ---- */

/* Return the key that names a folder, or else the first valid one, which may be a paper. */
static const struct recovery_key *choose_key(const struct recovery_page *page,
					     const struct folder_id *folder)
{
	const struct recovery_key *first = NULL;

	for (const struct recovery_key *key = page->keys; key < page->keys + page->count; key++) {
		if (key->flaw)
			continue;
		if (memcmp(key->bytes, folder->b, HASH_LEN) == 0)
			return key;
		first = first ? first : key;
	}
	assert(first);
	return first;
}

enum exits sheet_read(const char *path, const struct folder_id *folder, struct sign_pair *ret_key)
{
	static struct recovery_page page;
	const enum exits x = sheet_words_read(path, false, &page);

	if (!x)
		sign_pair_init(ret_key, choose_key(&page, folder)->bytes + HASH_LEN);
	explicit_bzero(&page, sizeof(page));
	return x;
}
