// SPDX-License-Identifier: MIT
/* person_name.c - see person_name.h */
#include "cli/members/person_name.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "os/field.h"

constexpr int ARGS_MAX = 3;

json_t *person_name_find(const char *word, const char *folder)
{
	return peek_daemon("person",
			   json_pack("{s:o, s:s*}", "name", output_text(word), "folder", folder));
}

bool person_name_is_person(const json_t *found, bool removes)
{
	if (field_is(found, "meaning", "former_device"))
		return !removes && json_array_size(json_object_get(found, "computers"));
	return field_is(found, "meaning", "person");
}

void person_name_mention_others(const char *word, const char *folder, const char *command,
				const char *rest)
{
	json_auto_t *found = person_name_find(word, folder);
	const json_t *computer;
	size_t i;

	json_array_foreach(json_object_get(found, "computers"), i, computer)
	{
		if (field_flag(computer, "former") || field_flag(computer, "is_named"))
			continue;
		output_warn("\"%s\" means a computer, so %s's computer \"%s\" is unchanged. To "
			    "include it, run: peerfs %s id/%.16s%s%s%s%s",
			    word, field_text(found, "person"), field_text(computer, "name"),
			    command, field_text(computer, "device"), rest ? " " : "",
			    rest ? output_quote(rest) : "", folder ? " " : "",
			    folder ? output_quote(folder) : "");
	}
}

struct tally {
	const struct call *call;
	const struct person_command *command;
	enum exits failure;
	size_t runs, successes;
};

/* Run the command for one computer.  folder may be NULL. */
static void run_once(struct tally *p, const json_t *computer, const char *folder)
{
	const int index = p->command->folder_index;
	char id[sizeof("id/") + 32], *args[ARGS_MAX + 1] = {id};
	char name[CONF_FOLDER_NAME_MAX + 1];
	struct call call = *p->call;

	assert(index < ARGS_MAX && call.count >= index);
	(void)snprintf(id, sizeof(id), "id/%.32s", field_text(computer, "device"));
	for (int k = 1; k < index; k++)
		args[k] = call.args[k];
	(void)snprintf(name, sizeof(name), "%s", folder ? folder : "");
	args[index] = folder ? name : nullptr;
	call.typed = call.args = args;
	call.count = index + (folder != nullptr);
	const enum exits x = p->command->run(&call);

	p->runs++;
	p->successes += x == EXIT_DONE || x == EXIT_PARTLY;
	if (x)
		p->failure = x;
}

static void run_for(struct tally *p, const json_t *computer)
{
	const json_t *folders =
		json_object_get(computer, p->command->due ? p->command->due : "folders");
	const bool is_unsure = json_array_size(json_object_get(computer, "unsure")) > 0;

	if (!json_array_size(folders))
		return;
	if (!is_unsure && !p->command->due) {
		run_once(p, computer, command_arg(p->call, p->command->folder_index));
		return;
	}
	for (size_t k = 0; k < json_array_size(folders); k++)
		run_once(p, computer, json_string_value(json_array_get(folders, k)));
}

/* Report each folder in which only another folder's label says that a computer is hers. */
static void report_unsure(struct tally *p, const json_t *computer, const char *person)
{
	const json_t *folders = json_object_get(computer, "unsure");

	for (size_t k = 0; k < json_array_size(folders); k++) {
		const char *folder = json_string_value(json_array_get(folders, k));

		p->failure = client_fail(
			EXIT_NO_SUCH,
			"left out %s in \"%s\": no admin of that folder says that it belongs to "
			"%s. If it does, run on one of them: peerfs label id/%.16s %s %s",
			field_text(computer, "name"), folder, person,
			field_text(computer, "device"), output_quote(person), output_quote(folder));
	}
}

static bool spans_folders(const json_t *computers)
{
	const json_t *first = nullptr;

	for (size_t i = 0; i < json_array_size(computers); i++) {
		const json_t *folders = json_object_get(json_array_get(computers, i), "folders");

		if (!first)
			first = json_array_get(folders, 0);
		for (size_t k = 0; k < json_array_size(folders); k++)
			if (!json_equal(first, json_array_get(folders, k)))
				return true;
	}
	return false;
}

enum exits person_name_run(const struct call *call, const struct person_command *command)
{
	json_auto_t *found =
		person_name_find(call->args[0], command_arg(call, command->folder_index));
	const json_t *computers = json_object_get(found, "computers");
	const char *person = field_text(found, "person");
	struct tally p = {call, command, EXIT_DONE, 0, 0};

	if (!person_name_is_person(found, command->removes))
		return command->run(call);
	if (command->needs_one_folder && spans_folders(computers))
		return client_fail(EXIT_USAGE,
				   "%s has computers in several folders. Name one: peerfs %s %s %s "
				   "FOLDER",
				   person, call->command->name, output_quote(person),
				   call->args[1]);
	for (size_t k = 0; k < json_array_size(computers); k++) {
		run_for(&p, json_array_get(computers, k));
		if (!command->due)
			report_unsure(&p, json_array_get(computers, k), person);
	}
	if (p.runs || p.failure)
		return p.failure && p.successes ? EXIT_PARTLY : p.failure;
	if (command->due)
		return client_fail(EXIT_FALSE,
				   "no computer of %s has anything to %s. To see what needs a "
				   "decision, run: peerfs status",
				   person, call->command->name);
	return client_fail(EXIT_NO_SUCH,
			   "no computer of %s is a member any more. To list the members, run: "
			   "peerfs devices",
			   person);
}
