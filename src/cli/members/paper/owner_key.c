// SPDX-License-Identifier: MIT
/*
 * owner_key.c - make a recovery key the folder's owner key, or trust one on this device
 *
 * An owner key cannot be revoked, so it must not exist unless somebody has its words.  The key is
 * therefore an ordinary one until its words are flushed and, on a terminal, typed back.
 */
#include "cli/members/paper/owner_key.h"
#include "cli/client/client.h"
#include "cli/members/paper/paper_print.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"

static bool unhex_field(const json_t *answer, const char *key, uint8_t ret[HASH_LEN])
{
	return ids_unhex(field_text(answer, key), ret, HASH_LEN);
}

static enum exits ask_daemon(const char *folder, const char *action, json_t **ret)
{
	return client_once(true, "owner_key",
			   json_pack("{s:s, s:s}", "name", folder, "action", action), ret);
}

/* Return a folder's object in the answer to "status", or NULL.  The caller owns the reference. */
static json_t *status_of(const char *folder)
{
	json_auto_t *status = NULL;
	json_t *each;
	size_t i;

	if (client_once(true, "status", NULL, &status))
		return NULL;
	json_array_foreach(json_object_get(status, "folders"), i, each)
	{
		if (field_is(each, "name", folder))
			return json_incref(each);
	}
	return NULL;
}

/* Choose the kind of key for a user who has not asked for an owner key.  Words that go to a file
 * need no typing, but then only --owner makes an owner key. */
static enum exits propose(struct owner_plan *plan)
{
	json_auto_t *status = paper_print_is_watched() ? status_of(plan->folder) : NULL;

	if (!json_object_get(status, "owner_key_possible")) /* a script */
		return EXIT_DONE;
	if (json_object_get(status, "owner_key"))
		return EXIT_DONE;
	if (!field_is(status, "role", "admin")) /* The daemon will refuse any key. */
		return EXIT_DONE;
	confirm_explain(
		"A stolen admin computer can revoke an ordinary recovery key. It cannot revoke\n"
		"the owner key, so those words always get the folder back.");
	/* A refusal is printed.  It names the device to use or to upgrade. */
	if (ask_daemon(plan->folder, "first", NULL) == EXIT_DONE) {
		if (confirm_or(true, "Make the new key the folder's owner key?"))
			plan->action = "first";
		return EXIT_DONE;
	}
	if (confirm_or(true, "Make an ordinary key instead?"))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED, "no recovery key was made");
}

/* Complete a plan from the daemon's answer, if the page has the owner key that it names. */
static void find_previous(const json_t *answer, const struct recovery_page *page,
			  struct owner_plan *plan)
{
	struct device_id expected;

	plan->has_previous = unhex_field(answer, "key", expected.b) &&
			     unhex_field(answer, "id", plan->under.b) &&
			     unhex_field(answer, "device", plan->device.b) &&
			     sheet_words_find(page, &expected, &plan->previous);
}

/* Read the words of the owner key that the daemon's answer names. */
static enum exits read_previous(const char *file, const json_t *answer, struct owner_plan *plan)
{
	static struct recovery_page page;

	if (!file && confirm_is_possible())
		confirm_explain(
			"The folder has an owner key, which must appoint its successor. If its\n"
			"words are lost, run the command again with --replace.");
	const enum exits x = sheet_words_read(file, false, &page);

	if (!x)
		find_previous(answer, &page, plan);
	explicit_bzero(&page, sizeof(page));
	if (plan->has_previous)
		return EXIT_DONE;
	return client_fail(x ? x : EXIT_REFUSED,
			   "cannot make an owner key: that needs the words of the present one, %s. "
			   "Give them with --file. If they are lost, add --replace",
			   field_text(answer, "name"));
}

enum exits owner_key_plan(const char *folder, const struct owner_options *options,
			  struct owner_plan *ret)
{
	json_auto_t *answer = NULL;

	*ret = (struct owner_plan){.folder = folder, .is_required = options->owner};
	if (!options->owner)
		return propose(ret);
	ret->action = "replace";
	const enum exits x = ask_daemon(folder, ret->action, &answer);

	if (x || options->replace)
		return x;
	if (json_object_get(answer, "id")) {
		ret->action = "succeed";
		return read_previous(options->file, answer, ret);
	}
	ret->action = "first";
	return ask_daemon(folder, ret->action, NULL);
}

static json_t *request_for(const struct owner_plan *plan, const struct device_id *key)
{
	struct owner_record record = {.under = plan->under, .key = *key};
	char digits[2 * SIG_LEN + 1];
	json_t *request = json_pack("{s:s, s:s}", "name", plan->folder, "action", plan->action);

	ids_hex(BYTES_OF(key->b), digits);
	field_set_text(request, "key", digits);
	if (!plan->has_previous)
		return request;
	owner_record_appoint(&record, &plan->device, &plan->previous);
	ids_hex(BYTES_OF(record.appointment), digits);
	field_set_text(request, "appointment", digits);
	return request;
}

/* Standard output may be the file with the words, so the messages go to standard error. */
enum exits owner_key_finish(const struct owner_plan *plan, const struct device_id *key,
			    bool is_copied)
{
	char name[MEMBER_NAME_MAX + 1];
	json_auto_t *answer = NULL;

	member_sheet_name(key, name);
	if (!is_copied)
		return client_fail(
			plan->is_required ? EXIT_PARTLY : EXIT_DONE,
			"%s is only an ordinary recovery key, because its words were not "
			"confirmed. If you do not have them, run: peerfs revoke %s",
			name, name);
	if (client_once(false, "owner_key", request_for(plan, key), &answer))
		return client_fail(EXIT_PARTLY, "%s is only an ordinary recovery key", name);
	output_set("owner_key", json_incref(json_object_get(answer, "id")));
	if (output_is_json())
		return EXIT_DONE;
	(void)fprintf(stderr, "%s is now the folder's owner key.\n", name);
	if (strcmp(plan->action, "replace") == 0)
		(void)fprintf(stderr,
			      "Only this computer trusts it so far. On every other computer, run: "
			      "peerfs recovery --trust %.16s FOLDER\n",
			      field_text(answer, "id"));
	return EXIT_DONE;
}

enum exits owner_key_succeed(const char *folder, const struct device_id *key,
			     const struct recovery_page *page, bool *ret_has_words)
{
	struct owner_plan plan = {.folder = folder, .action = "succeed"};
	json_auto_t *answer = NULL;
	enum exits x = ask_daemon(folder, plan.action, &answer);

	if (!x && page)
		find_previous(answer, page, &plan);
	*ret_has_words = plan.has_previous;
	if (plan.has_previous)
		x = client_once(false, "owner_key", request_for(&plan, key), NULL);
	explicit_bzero(&plan, sizeof(plan));
	return x;
}

enum exits owner_key_promote(const char *folder, const char *key)
{
	json_auto_t *answer = NULL;
	const enum exits x = client_once(
		true, "owner_key",
		json_pack("{s:s, s:s, s:s}", "name", folder, "action", "first", "key", key),
		&answer);

	if (x)
		return x;
	output_set("owner_key", json_incref(json_object_get(answer, "id")));
	output_say("%s is now the folder's owner key", field_text(answer, "name"));
	return EXIT_DONE;
}

enum exits owner_key_trust(const char *folder, const char *id)
{
	const enum exits x = client_once(true, "trust_owner_key",
					 json_pack("{s:s, s:s}", "name", folder, "id", id), NULL);

	if (!x)
		output_say("this computer now trusts the recovery paper %s", id);
	return x;
}
