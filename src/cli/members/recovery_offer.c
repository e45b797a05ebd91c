// SPDX-License-Identifier: MIT
/*
 * recovery_offer.c - offer the recovery paper during set-up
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
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/members/paper_folders.h"
#include "cli/members/paper_print.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/field.h"

struct page {
	const json_t *folders[OFFERS_MAX]; /* the first one of each key */
	struct new_key keys[OFFERS_MAX];
	size_t count;
	bool has_paper; /* as its first key */
};

bool recovery_offer_is_alone(void)
{
	json_auto_t *status = peek_status();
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
	json_auto_t *status = peek_status();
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

/* Return the folders that a first paper would own, or none if this computer has a paper. */
static json_t *list_private_folders(void)
{
	json_auto_t *survey = peek_daemon("paper", NULL);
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

static void choose_folders(struct page *page, const json_t *folders, const json_t *private_folders,
			   const char *only)
{
	json_auto_t *peers = peek_daemon("peers", NULL);
	const json_t *folder;
	size_t i;

	json_array_foreach(private_folders, i, folder)
	{
		if (!page->count && lacks_key(peers, folder))
			page->folders[page->count++] = folder;
	}
	page->has_paper = page->count > 0;
	json_array_foreach(folders, i, folder)
	{
		if (only && !field_is(folder, "name", only))
			continue;
		if (!field_is(folder, "role", "admin") || !lacks_key(peers, folder))
			continue;
		if (is_listed(private_folders, field_text(folder, "name")))
			continue;
		if (page->count < OFFERS_MAX)
			page->folders[page->count++] = folder;
	}
}

/* Ask the daemon again: the first computer may have joined during the question. */
static size_t count_paper_words(const json_t *private_folders)
{
	json_auto_t *survey = peek_daemon("paper", NULL), *folders = json_array();
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(survey, "folders"), i, folder)
	{
		if (is_listed(private_folders, field_text(folder, "name")))
			(void)json_array_append(folders, folder);
	}
	return paper_folders_count_words(folders, json_array_size(folders) > 0);
}

static bool make_keys(struct page *page, const json_t *private_folders)
{
	for (size_t k = 0; k < page->count; k++) {
		const json_t *folder = page->folders[k];
		const char *name = field_text(folder, "name");
		const bool can_own = field_flag(folder, "owner_key_possible");
		struct new_key *key = &page->keys[k];

		if (k == 0 && page->has_paper)
			paper_print_new_key(KEY_PAPER, count_paper_words(private_folders), name,
					    key);
		else
			paper_print_new_key(can_own ? KEY_OWNER : KEY_ORDINARY, RECOVERY_LONG_WORDS,
					    name, key);
		if (!paper_print_set_folder(key, field_text(folder, "id")))
			return false;
	}
	return true;
}

static void register_key(const struct new_key *key)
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
		peek_daemon("owner_key", json_pack("{s:s, s:s, s:s}", "name", key->folder, "action",
						   "first", "key", id));

	output_say("%s is now %s of \"%s\"", key->name, owner ? "the owner key" : "a recovery key",
		   key->folder);
}

static void register_paper(const struct new_key *key, const json_t *folders)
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
	confirm_explain("If your computers are lost or stolen, the words on a recovery paper get\n"
			"your folders back from a device that still has them.");
	if (page->has_paper)
		confirm_explain("It also covers the folders that you create later.");
	return confirm_or(true, "Show the recovery paper now?");
}

static void offer(const char *reason, const char *only)
{
	static struct page page; /* too large for the stack */

	if (!paper_print_is_watched()) /* The words would end up in a file. */
		return;
	json_auto_t *status = peek_daemon("status", NULL);
	json_auto_t *private_folders = only ? NULL : list_private_folders();

	choose_folders(&page, json_object_get(status, "folders"), private_folders, only);
	const bool is_confirmed = page.count && (only || is_wanted(&page, reason)) &&
				  make_keys(&page, private_folders) &&
				  paper_print_show(page.keys, page.count, true) == SHOWN_DONE;

	if (is_confirmed && page.has_paper)
		register_paper(page.keys, private_folders);
	for (size_t k = page.has_paper; is_confirmed && k < page.count; k++)
		register_key(&page.keys[k]);
	if (page.count && !is_confirmed)
		output_say("no recovery paper was made%s",
			   dialog_advice(page.has_paper ? ". To make one later, run: peerfs "
							  "recovery --print --paper"
							: ". To make one later, run: peerfs "
							  "recovery --print FOLDER"));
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
