// SPDX-License-Identifier: MIT
/* setup_resume.c - finish the plan of a "create" or "join" that was interrupted */
#include "cli/members/plan/setup_resume.h"
#include "cli/client/peek.h"
#include "cli/client/setup_record.h"
#include "cli/members/offering.h"
#include "cli/members/paper/recovery_offer.h"
#include "cli/term/output.h"
#include "os/field.h"

bool setup_resume_is_due(const char *name)
{
	json_auto_t *folder = setup_record_may_exist() ? peek_folder(name) : NULL;
	json_auto_t *record = setup_record_load(folder);

	return record != NULL;
}

/* The user has not seen what another person would get, and only "invite" shows that. */
static void report_others(const char *name, const json_t *others)
{
	for (size_t i = 0; i < json_array_size(others); i++) {
		const char *computer = field_text(json_array_get(others, i), "name");

		output_warn("\"%s\" was not shared with \"%s\". To share it, run: peerfs invite %s "
			    "--to %s",
			    name, computer, output_quote(name), output_quote(computer));
	}
}

enum exits setup_resume(const char *name, enum setup_choice choice)
{
	json_auto_t *folder = setup_record_may_exist() ? peek_folder(name) : NULL;
	json_auto_t *record = setup_record_load(folder);
	const json_t *computers = json_object_get(record, "offers");
	const json_t *others = json_object_get(record, "others");
	struct setup setup = {.choice = choice, .folder = name, .dir = name, .is_offered = true};

	if (!record)
		return EXIT_DONE;
	if (choice == SETUP_UNDECIDED && field_flag(record, "measure"))
		setup.choice = setup_copy_fits(name) ? SETUP_KEEP : SETUP_ON_DEMAND;
	else if (choice == SETUP_UNDECIDED)
		setup.choice = field_flag(record, "keep") ? SETUP_KEEP : SETUP_ON_DEMAND;
	if (setup_apply_choice(&setup))
		return EXIT_PARTLY;
	const enum exits x =
		json_array_size(computers) ? offering_send(name, computers) : EXIT_DONE;

	setup_record_delete(folder);
	offering_start_keeping();
	if (!field_flag(folder, "keeps"))
		setup_report_choice(&setup);
	if (json_array_size(computers))
		recovery_offer_if_due(NULL);
	report_others(name, others);
	return x || json_array_size(others) ? EXIT_PARTLY : EXIT_DONE;
}
