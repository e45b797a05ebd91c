// SPDX-License-Identifier: MIT
/*
 * paper_folders.c - make the user's paper the owner key of folders
 *
 * The paper first becomes an ordinary recovery key, which is enough to recover the folder after a
 * fire.  It stays one if the folder cannot take it as the owner key yet.
 */
#include "cli/members/paper/paper_folders.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/members/paper/owner_key.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"

struct key_text {
	char id[2 * sizeof(struct device_id) + 1];
	char name[MEMBER_NAME_MAX + 1];
};

static struct key_text text_of(const struct device_id *key)
{
	struct key_text text;

	ids_hex(BYTES_OF(key->b), text.id);
	member_sheet_name(key, text.name);
	return text;
}

void paper_folders_say(const struct paper_grant *grant, const char *format, ...)
{
	char line[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	if (!grant->uses_stderr || output_is_json()) {
		output_say("%s", line);
		return;
	}
	output_escaped(stderr, bytes_text(line));
	(void)fputc('\n', stderr);
}

json_t *paper_folders_find(const json_t *survey, const char *name)
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(survey, "folders"), i, folder)
	{
		if (field_is(folder, "name", name))
			return folder;
	}
	return NULL;
}

enum paper_verdict paper_folders_verdict(const json_t *folder)
{
	return paper_verdict_parse(field_text(folder, "paper"));
}

bool paper_folders_confirm(const json_t *folder)
{
	static const struct {
		const char *reason, *question;
	} texts[PAPER_VERDICTS] = {
		[PAPER_OTHER_KEY] = {"has another recovery paper",
				     "Add your recovery paper to it?"},
		[PAPER_OTHER_PEOPLE] =
			{"has members that are not your computers",
			 "Let your recovery paper own it, which they cannot revoke?"},
	};
	const enum paper_verdict verdict = paper_folders_verdict(folder);
	const char *name = field_text(folder, "name");

	assert(paper_needs_yes(verdict));
	if (confirm_is_typed())
		return confirm_ask(CONFIRM_NO_DEFAULT, "\"%s\" %s. %s", name, texts[verdict].reason,
				   texts[verdict].question);
	output_warn("left out \"%s\", which %s. To add your recovery paper to it, run: peerfs "
		    "recovery --paper %s",
		    name, texts[verdict].reason, output_quote(name));
	return false;
}

enum exits paper_folders_remember(struct paper_grant *grant)
{
	json_auto_t *answer = NULL;
	const enum exits x = client_once(
		false, "set_paper", json_pack("{s:s}", "key", text_of(&grant->key).id), &answer);

	(void)snprintf(grant->trust_id, sizeof(grant->trust_id), "%s",
		       field_text(answer, "trust_id"));
	return x;
}

static bool is_admin(const char *name, const struct key_text *key)
{
	json_auto_t *peers = peek_daemon("peers", nullptr);
	const json_t *members = json_object_get(peers, "peers");

	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (field_is(member, "folder", name) && field_is(member, "device", key->id))
			return field_is(member, "role", "admin");
	}
	return false;
}

enum exits paper_folders_admit(const struct paper_grant *grant, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	const struct key_text key = text_of(&grant->key);

	if (!grant->is_new && field_flag(folder, "has_paper"))
		return EXIT_DONE;
	json_auto_t *request = json_pack("{s:s, s:s}", "name", name, "key", key.id);
	json_auto_t *answer = peek_daemon("sheet", json_incref(request));

	/* The daemon may have been faster: it passes a new owner key on to a guest's folder. */
	if (answer || is_admin(name, &key))
		return EXIT_DONE;
	if (!client_once(false, "sheet", json_incref(request), NULL)) /* This prints the cause. */
		return EXIT_DONE;
	return client_fail(EXIT_PARTLY, "the recovery paper %s cannot recover \"%s\"", key.name,
			   name);
}

/* Return true if the daemon has accepted the key.  If not, it stays an ordinary one. */
static bool make_first(const struct paper_grant *grant, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	const struct key_text key = text_of(&grant->key);
	json_auto_t *answer = peek_daemon("owner_key", json_pack("{s:s, s:s, s:s}", "name", name,
								 "action", "first", "key", key.id));

	if (answer)
		return true;
	/* The daemon's own review may have been faster. */
	answer = peek_daemon("owner_key",
			     json_pack("{s:s, s:s}", "name", name, "action", "replace"));
	if (field_is(answer, "key", key.id))
		return true;
	/* Any admin may replace a key, so a refusal means that something else is in the way. */
	if (answer && paper_folders_verdict(folder) == PAPER_DUE)
		paper_folders_say(grant,
				  "the recovery paper %s can recover \"%s\", and becomes its owner "
				  "when the longest-serving admin connects",
				  key.name, name);
	else
		paper_folders_say(grant,
				  "the recovery paper %s can recover \"%s\", but an admin can "
				  "revoke it. To see what "
				  "is in the way, run: peerfs recovery --make-owner %s %s",
				  key.name, name, key.name, output_quote(name));
	return false;
}

/* Put the key in the place of the folder's owner key. */
static enum exits displace(struct paper_grant *grant, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	const struct key_text key = text_of(&grant->key);
	bool has_words = false;
	const enum exits x = owner_key_succeed(name, &grant->key, grant->words, &has_words);

	if (x || has_words)
		return x ? EXIT_PARTLY : EXIT_DONE;
	if (!grant->replaces)
		return client_fail(
			EXIT_PARTLY,
			"the recovery paper %s can recover \"%s\", but another paper still owns "
			"it. With the words of that paper, run: peerfs recovery --paper %s",
			key.name, name, output_quote(name));
	if (client_once(
		    false, "owner_key",
		    json_pack("{s:s, s:s, s:s}", "name", name, "action", "replace", "key", key.id),
		    NULL))
		return EXIT_PARTLY;
	grant->needs_trust = true;
	return EXIT_DONE;
}

enum exits paper_folders_grant(struct paper_grant *grant, const json_t *folder)
{
	enum exits x = paper_folders_admit(grant, folder);

	if (x)
		return x;
	if (json_object_get(folder, "owner_key"))
		x = displace(grant, folder);
	else if (!make_first(grant, folder))
		return EXIT_DONE;
	if (!x)
		paper_folders_say(grant, "the recovery paper %s now covers \"%s\"",
				  text_of(&grant->key).name, field_text(folder, "name"));
	return x;
}

void paper_folders_mention_shared(const json_t *before)
{
	json_auto_t *survey = peek_daemon("paper", NULL);
	const char *paper = field_text(json_object_get(survey, "paper"), "name");
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(survey, "folders"), i, folder)
	{
		const char *name = field_text(folder, "name");

		if (paper_folders_verdict(folder) != PAPER_OWNS ||
		    !field_flag(folder, "other_people"))
			continue;
		if (field_flag(paper_folders_find(before, name), "other_people"))
			continue;
		output_warn("your recovery paper %s owns \"%s\": its words can read the folder and "
			    "remove any member, even after you have left. To give the folder a key "
			    "of its own, run: peerfs recovery --print --owner %s",
			    paper, name, output_quote(name));
	}
}
