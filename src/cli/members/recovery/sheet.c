// SPDX-License-Identifier: MIT
/* sheet.c - print a recovery key for one folder, and read one: see sheet.h */
#include "cli/members/recovery/sheet.h"
#include "cli/client/client.h"
#include "cli/members/invite/invite.h"
#include "cli/members/paper/paper_print.h"
#include "cli/term/output.h"
#include "os/field.h"

/* ---- printing ---- */

/* Make a key, and add it to its folder. */
static enum exits add_key(enum key_kind kind, const char *folder, struct new_key *ret)
{
	char id[2 * HASH_LEN + 1];
	json_auto_t *answer = NULL;

	paper_print_new_key(kind, RECOVERY_LONG_WORDS, folder, ret);
	ids_hex(BYTES_OF(ret->id.b), id);
	const enum exits x = client_once(
		true, "sheet", json_pack("{s:s, s:s}", "name", folder, "key", id), &answer);

	if (x || paper_print_set_folder(ret, field_text(answer, "id")))
		return x;
	return client_fail(EXIT_FAILED, "cannot print the recovery key. Run: peerfs revoke %s",
			   ret->name);
}

/* Revoke a key whose words could not be printed. */
static enum exits withdraw(const struct new_key *key)
{
	char id[2 * HASH_LEN + 1];

	ids_hex(BYTES_OF(key->id.b), id);
	const enum exits x =
		client_once(false, "revoke",
			    json_pack("{s:s, s:s}", "device", id, "folder", key->folder), NULL);

	return client_fail(EXIT_FAILED, "cannot print the recovery key. %s %s",
			   x ? "Run: peerfs revoke" : "Revoked:", key->name);
}

static enum exits print_key(const struct owner_plan *plan, struct new_key *key)
{
	const bool is_owner = plan->action != NULL;
	const enum exits x = add_key(is_owner ? KEY_OWNER : KEY_ORDINARY, plan->folder, key);

	if (x)
		return x;
	const enum paper_shown shown = paper_print_show(key, 1, is_owner);

	if (shown == SHOWN_FAILED)
		return withdraw(key);
	return is_owner ? owner_key_finish(plan, &key->id, shown == SHOWN_DONE) : EXIT_DONE;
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
	struct new_key key;
	enum exits x = owner_key_plan(folder, options, &plan);

	if (!x)
		x = finish_printing(print_key(&plan, &key));
	explicit_bzero(&key, sizeof(key));
	explicit_bzero(&plan, sizeof(plan));
	return x;
}

enum exits sheet_print_all(void)
{
	static struct new_key keys[OFFERS_MAX]; /* too large for the stack */
	json_auto_t *folders = NULL;
	enum exits x = invite_select(NULL, 0, &folders);
	size_t count = 0;

	if (x && x != EXIT_PARTLY)
		return x;
	for (size_t k = 0; k < json_array_size(folders); k++) {
		const char *folder = json_string_value(json_array_get(folders, k));

		if (add_key(KEY_ORDINARY, folder, &keys[count]))
			x = EXIT_PARTLY;
		else
			count++;
	}
	if (count && paper_print_show(keys, count, false) == SHOWN_FAILED) {
		for (size_t k = 0; k < count; k++)
			(void)withdraw(&keys[k]);
		x = EXIT_PARTLY;
	}
	explicit_bzero(keys, sizeof(keys));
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
		if (recovery_words_is_first(&key->words, folder))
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
		recovery_words_pair(&choose_key(&page, folder)->words, ret_key);
	explicit_bzero(&page, sizeof(page));
	return x;
}
