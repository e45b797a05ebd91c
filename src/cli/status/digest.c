// SPDX-License-Identifier: MIT
/*
 * digest.c - see digest.h
 *
 * status, doctor, the page and notifications all pass their problems through digest_merge().  Two
 * problems of one kind become one message if they have the same "group", or else the same words.
 *
 * I1  A consequence is left out only if its cause is among the items.
 * I2  Alerts, conflicts and other problems that are announced one by one are never merged.
 */
#include "cli/status/digest.h"
#include "cli/status/absence.h"
#include "cli/status/causes.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"

#define NAMED_FOLDERS 5
#define PLACEHOLDER "FOLDER"

/* Sort a short list.  Equal items keep their order. */
static void sort(json_t *list, int (*compare)(const json_t *a, const json_t *b))
{
	for (size_t i = 1; i < json_array_size(list); i++) {
		json_t *item = json_array_get(list, i);
		size_t at = i;

		while (at > 0 && compare(json_array_get(list, at - 1), item) > 0)
			at--;
		if (at < i && json_array_insert(list, at, item) == 0)
			(void)json_array_remove(list, i + 1);
	}
}

static int by_value(const json_t *a, const json_t *b)
{
	return strcmp(json_string_value(a), json_string_value(b));
}

static int by_name(const json_t *a, const json_t *b)
{
	return strcmp(field_text(a, "name"), field_text(b, "name"));
}

static int by_rank(const json_t *a, const json_t *b)
{
	return (int)problem_rank(a) - (int)problem_rank(b);
}

void digest_sort_folders(json_t *folders)
{
	sort(folders, by_name);
}

static bool agree(const json_t *a, const json_t *b, const char *key)
{
	return field_is(a, key, field_text(b, key));
}

/* ---- fixes ---- */

/* Return a new copy of a command, with a word in place of the len bytes at an offset. */
static json_t *with_word(const char *command, size_t offset, size_t len, const char *word)
{
	return json_sprintf("%.*s%s%s", (int)offset, command, word, command + offset + len);
}

/* If a fix of a message differs from a command only in the folder, make it serve both. */
static bool generalize(json_t *fix, const json_t *message, const char *command, const char *folder)
{
	const json_t *folders = json_object_get(message, "folders");
	const json_t *known = json_object_get(fix, "command");

	for (const char *at = command; folder[0] && (at = strstr(at, folder)); at++) {
		const size_t offset = (size_t)(at - command), len = strlen(folder);
		json_auto_t *general = with_word(command, offset, len, PLACEHOLDER);
		bool matches = json_equal(general, known);

		for (size_t i = 0; !matches && i < json_array_size(folders); i++) {
			json_auto_t *other =
				with_word(command, offset, len,
					  json_string_value(json_array_get(folders, i)));

			matches = json_equal(other, known);
		}
		if (matches)
			return json_object_set(fix, "command", general) == 0;
	}
	return false;
}

static void add_fix(json_t *message, const json_t *fix, const char *folder)
{
	json_t *fixes = json_object_get(message, "fixes");

	for (size_t i = 0; i < json_array_size(fixes); i++) {
		json_t *known = json_array_get(fixes, i);

		if (!agree(known, fix, "text"))
			continue;
		if (agree(known, fix, "command"))
			return;
		if (!generalize(known, message, field_text(fix, "command"), folder))
			continue;
		/* An action is for one folder.  The page has a button for each. */
		(void)json_object_del(known, "action");
		if (json_object_get(known, "buttons"))
			(void)json_array_extend(json_object_get(known, "buttons"),
						json_object_get(fix, "buttons"));
		else
			field_set(known, "buttons",
				  json_deep_copy(json_object_get(fix, "buttons")));
		return;
	}
	(void)json_array_append_new(fixes, json_deep_copy(fix));
}

/* A computer is given up as a whole, and one command retires it from all folders. */
static void widen_retirements(const json_t *message)
{
	const json_t *fixes = json_object_get(message, "fixes");
	const struct bytes suffix = bytes_text(" " PLACEHOLDER);

	if (json_array_size(json_object_get(message, "folders")) < 2)
		return;
	for (size_t i = 0; i < json_array_size(fixes); i++) {
		json_t *fix = json_array_get(fixes, i);
		const struct bytes command = bytes_text(field_text(fix, "command"));

		if (!bytes_prefix(command, bytes_text("peerfs retire ")))
			continue;
		const size_t len = command.len - suffix.len;

		if (bytes_equal((struct bytes){command.at + len, suffix.len}, suffix))
			field_set(fix, "command", json_stringn((const char *)command.at, len));
	}
}

/* ---- merging ---- */

static bool has_same_cause(const json_t *message, const json_t *item)
{
	static const char *const keys[] = {"id", "severity", "device", "group"};

	if (field_text(item, "paper_need")[0]) /* Its kind depends on the number of admins. */
		return agree(message, item, "paper_need");
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (!agree(message, item, keys[i]))
			return false;
	if (problem_row(problem_kind_of(item))->notify == ANNOUNCE_EACH) /* I2 */
		return false;
	if (json_object_get(item, "group"))
		return true;
	return agree(message, item, "text") && agree(message, item, "detail");
}

static void add_files(json_t *message, const json_t *item)
{
	const bool is_partial = field_flag(message, "at_least") || field_flag(item, "at_least");
	const uint64_t bytes = field_number(message, "bytes") + field_number(item, "bytes");

	field_set_number(message, "files",
			 field_number(message, "files") + field_number(item, "files"));
	field_set_number(message, "bytes", MIN(bytes, (uint64_t)INT64_MAX));
	field_set_flag(message, "at_least", is_partial);
	field_set(message, "text",
		  json_sprintf("%s%s %s", is_partial ? "at least " : "",
			       wording_files(message, "is", "are").text,
			       field_text(message, "group")));
}

static void merge(json_t *message, const json_t *item)
{
	const json_t *fixes = json_object_get(item, "fixes");

	if (json_object_get(item, "keepers"))
		absence_merge(message, item);
	else if (json_object_get(item, "at_least"))
		add_files(message, item);
	else if (!agree(message, item, "text"))
		field_set_text(message, "text", field_text(item, "group"));
	for (size_t i = 0; i < json_array_size(fixes); i++)
		add_fix(message, json_array_get(fixes, i), field_text(item, "folder"));
}

static void add_folder(json_t *message, const json_t *item)
{
	json_t *folders = json_object_get(message, "folders");
	json_t *name = json_object_get(item, "folder");

	if (!json_is_string(name))
		return;
	for (size_t i = 0; i < json_array_size(folders); i++)
		if (json_equal(json_array_get(folders, i), name))
			return;
	(void)json_array_append(folders, name);
	sort(folders, by_value);
}

static void add_item(json_t *messages, const json_t *item)
{
	json_t *message;
	size_t i;

	json_array_foreach(messages, i, message)
	{
		if (!has_same_cause(message, item))
			continue;
		merge(message, item);
		add_folder(message, item);
		return;
	}
	message = json_deep_copy(item);
	(void)json_object_del(message, "folder");
	field_set(message, "folders", json_array());
	add_folder(message, item);
	(void)json_array_append_new(messages, message);
}

json_t *digest_merge(const json_t *items)
{
	json_t *messages = json_array();

	for (size_t i = 0; i < json_array_size(items); i++)
		if (!causes_find(items, json_array_get(items, i))) /* I1 */
			add_item(messages, json_array_get(items, i));
	for (size_t i = 0; i < json_array_size(messages); i++)
		widen_retirements(json_array_get(messages, i));
	return messages;
}

void digest_collect(json_t *items, const json_t *problems, const char *folder)
{
	for (size_t i = 0; i < json_array_size(problems); i++) {
		json_t *item = json_copy(json_array_get(problems, i));

		field_set_text(item, "folder", folder);
		(void)json_array_append_new(items, item);
	}
}

void digest_make_quiet(json_t *note)
{
	assert(!note || field_is(note, "severity", "note"));
	field_set_flag(note, "quiet", true);
}

bool digest_is_quiet(const json_t *problem)
{
	return field_flag(problem, "quiet");
}

json_t *digest_of_status(const json_t *status)
{
	json_auto_t *folders = json_array();
	json_auto_t *items = json_array();

	(void)json_array_extend(folders, json_object_get(status, "unopened"));
	(void)json_array_extend(folders, json_object_get(status, "folders"));
	digest_sort_folders(folders);
	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);

		digest_collect(items, json_object_get(folder, "problems"),
			       field_text(folder, "name"));
	}
	for (size_t i = json_array_size(items); i-- > 0;)
		if (digest_is_quiet(json_array_get(items, i)))
			(void)json_array_remove(items, i);
	json_t *messages = digest_merge(items);

	sort(messages, by_rank);
	return messages;
}

/* ---- text ---- */

json_t *digest_prefix(const json_t *message)
{
	const json_t *folders = json_object_get(message, "folders");
	const size_t count = json_array_size(folders);
	json_t *text = json_string("");

	if (problem_kind_of(message) == PROBLEM_OFFER) /* Its folder has only carried it. */
		return text;
	for (size_t i = 0; i < count && i < NAMED_FOLDERS; i++)
		wording_append(text, "%s%s", i ? ", " : "",
			       json_string_value(json_array_get(folders, i)));
	if (count > NAMED_FOLDERS)
		wording_append(text, " and %zu more", count - NAMED_FOLDERS);
	if (count)
		wording_append(text, ": ");
	return text;
}

void digest_print(const json_t *messages, size_t folder_count)
{
	json_auto_t *shown = json_deep_copy(messages);

	for (size_t i = 0; i < json_array_size(shown); i++) {
		json_t *message = json_array_get(shown, i);

		if (json_array_size(json_object_get(message, "folders")) == folder_count)
			continue;
		json_t *text = digest_prefix(message);

		wording_append(text, "%s", field_text(message, "text"));
		field_set(message, "text", text);
	}
	problem_print_all(shown);
}
