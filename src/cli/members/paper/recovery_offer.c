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
#include "cli/members/paper/recovery_offer.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/members/paper/paper_folders.h"
#include "cli/members/paper/paper_print.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <sys/stat.h>
#include <unistd.h>

struct page {
	const json_t *folders[OFFERS_MAX]; /* the first one of each key */
	struct new_key keys[OFFERS_MAX];
	size_t count;
	bool has_paper; /* as its first key */
};

#define BECAUSE(verdict, reason) ((struct recovery_decision){verdict, reason})

struct recovery_decision recovery_offer_decide(const struct recovery_facts *f)
{
	if (!f->is_watched)
		return BECAUSE(RECOVERY_NOTHING, "nobody would copy the words");
	if (!f->is_admin || f->has_key)
		return BECAUSE(RECOVERY_NOTHING, "it cannot get a key, or has one");
	if (f->need == PAPER_NEEDS_PRINTING && !f->was_paper_offered)
		return BECAUSE(RECOVERY_PAPER, "it is private");
	if (f->need != PAPER_NEEDS_NOTHING)
		return BECAUSE(RECOVERY_NOTHING, "she has a paper, or has declined it");
	if (!f->is_given || f->was_offered)
		return BECAUSE(RECOVERY_NOTHING, "this is not the time to ask");
	if (f->is_run_by_team)
		return BECAUSE(RECOVERY_NOTHING, "another admin can take over");
	return BECAUSE(RECOVERY_KEY, "her paper is not for this folder");
}

/* An empty file records each offer that was declined.  Returns its path, which the next call
 * overwrites. */
static const char *mark_of(const json_t *folder, enum recovery_verdict verdict)
{
	static char path[2 * PATHS_MAX];
	static struct paths paths;

	(void)client_paths(&paths);
	(void)snprintf(path, sizeof(path), "%s/offered-%s-%.16s", paths.data,
		       verdict == RECOVERY_PAPER ? "paper" : "key", field_text(folder, "id"));
	return path;
}

/* entry is the folder in the answer to "paper", and folder in that to "status". */
static void consider(struct page *page, struct recovery_facts facts, json_t *entry, json_t *folder)
{
	facts.is_admin = field_flag(entry, "admin");
	facts.has_key = field_flag(folder, "recovery_key");
	facts.need = paper_need_parse(field_text(entry, "paper_need"));
	facts.was_offered = access(mark_of(entry, RECOVERY_KEY), F_OK) == 0;
	facts.is_run_by_team = field_flag(entry, "other_people") &&
			       field_number(json_object_get(folder, "safety"), "admins") > 1;
	const enum recovery_verdict verdict = recovery_offer_decide(&facts).verdict;

	if (verdict == RECOVERY_NOTHING || page->count == OFFERS_MAX)
		return;
	if (verdict == RECOVERY_PAPER && page->has_paper)
		return;
	page->folders[page->count++] = folder;
	if (verdict == RECOVERY_KEY)
		return;
	page->folders[page->count - 1] = page->folders[0];
	page->folders[0] = folder;
	page->has_paper = true;
}

static bool make_keys(struct page *page)
{
	for (size_t k = 0; k < page->count; k++) {
		const json_t *folder = page->folders[k];
		const char *name = field_text(folder, "name");
		const bool can_own = field_flag(folder, "owner_key_possible");
		struct new_key *key = &page->keys[k];

		if (k == 0 && page->has_paper)
			paper_print_new_key(KEY_PAPER, RECOVERY_SHORT_WORDS, name, key);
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
		output_warn("later folders will not get the recovery paper %s", key->name);
	json_array_foreach(folders, i, folder)
	{
		(void)paper_folders_grant(&grant, folder);
	}
}

static bool is_wanted(const struct page *page)
{
	confirm_explain("If your computers are lost or stolen, the words on a recovery paper get\n"
			"your folders back from a computer that still has them.");
	if (page->has_paper)
		confirm_explain("It also covers the folders that you create later.");
	return confirm_or(true, "Show the recovery paper now?");
}

/* Show the page if the user wants it, and erase it.  private_folders are those of its paper. */
static void show(struct page *page, bool is_asked_for, const json_t *private_folders)
{
	const bool is_confirmed = is_asked_for && make_keys(page) &&
				  paper_print_show(page->keys, page->count, true) == SHOWN_DONE;

	if (is_confirmed && page->has_paper)
		register_paper(page->keys, private_folders);
	for (size_t k = page->has_paper; is_confirmed && k < page->count; k++)
		register_key(&page->keys[k]);
	for (size_t k = 0; !is_confirmed && k < page->count; k++) {
		const bool is_paper = k == 0 && page->has_paper;
		const char *mark =
			mark_of(page->folders[k], is_paper ? RECOVERY_PAPER : RECOVERY_KEY);

		(void)mknod(mark, S_IFREG | 0600, 0); /* After a failure it is offered again. */
	}
	if (!is_confirmed)
		output_say("no recovery paper was made%s",
			   dialog_advice(page->has_paper ? ". To make one later, run: peerfs "
							   "recovery --print --paper"
							 : ". To make one later, run: peerfs "
							   "recovery --print FOLDER"));
	explicit_bzero(page, sizeof(*page));
}

void recovery_offer_if_due(const json_t *given)
{
	static struct page page; /* too large for the stack */
	struct recovery_facts facts = {.is_watched = paper_print_is_watched()};
	json_auto_t *survey = facts.is_watched ? peek_daemon("paper", NULL) : NULL;
	json_auto_t *folders = json_array(), *private_folders = json_array();
	json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(survey, "folders"), i, entry)
	{
		facts.was_paper_offered |= access(mark_of(entry, RECOVERY_PAPER), F_OK) == 0;
		if (paper_folders_verdict(entry) == PAPER_DUE)
			(void)json_array_append(private_folders, entry);
	}
	json_array_foreach(json_object_get(survey, "folders"), i, entry)
	{
		json_t *folder = peek_folder(field_text(entry, "name"));

		facts.is_given = false;
		for (size_t k = 0; k < json_array_size(given); k++)
			facts.is_given |= json_equal(json_array_get(given, k),
						     json_object_get(entry, "name"));
		if (json_array_append_new(folders, folder) == 0)
			consider(&page, facts, entry, folder);
	}
	if (page.count)
		show(&page, is_wanted(&page), private_folders);
}

void recovery_offer_own_key(const char *name)
{
	static struct page page; /* too large for the stack */
	json_auto_t *folder = paper_print_is_watched() ? peek_folder(name) : NULL;

	if (!folder)
		return;
	page.folders[page.count++] = folder;
	show(&page, true, NULL);
}
