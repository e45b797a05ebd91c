// SPDX-License-Identifier: MIT
/* paper_plan.c - which owner key "create" gives a new folder */
#include "cli/members/plan/paper_plan.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/members/paper/paper_folders.h"
#include "cli/term/output.h"
#include "os/field.h"

static void describe(struct paper_plan *plan, const json_t *paper)
{
	const char *name = field_text(paper, "name"), *from = field_text(paper, "from");

	if (from[0])
		(void)snprintf(plan->description, sizeof(plan->description),
			       "your recovery paper %s, which \"%s\" has passed on", name, from);
	else
		(void)snprintf(plan->description, sizeof(plan->description),
			       "your recovery paper %s", name);
}

enum exits paper_plan_propose(struct paper_plan *plan, const struct invite_join *given,
			      bool is_typed, bool is_for_others)
{
	json_auto_t *answer = NULL;

	if (given->no_paper)
		return EXIT_DONE;
	if (!given->paper && !is_typed) /* A script gets only what its options say. */
		return EXIT_DONE;
	if (!given->paper)
		answer = peek_daemon("paper", NULL);
	const enum exits x = given->paper ? client_once(true, "paper", NULL, &answer) : EXIT_DONE;
	const json_t *paper = json_object_get(answer, "paper");

	if (x)
		return x;
	plan->has_choice = ids_unhex(field_text(paper, "key"), plan->key.b, sizeof(plan->key.b));
	if (given->paper && !plan->has_choice)
		return client_fail(EXIT_NO_SUCH,
				   "cannot use your recovery paper: this computer has none. "
				   "Run: peerfs recovery --print --paper");
	if (given->paper && !field_flag(paper, "trusted"))
		return client_fail(
			EXIT_REFUSED,
			"cannot use the recovery paper %s: it was replaced, or may be somebody "
			"else's. With the words of yours, run: peerfs recovery "
			"--paper",
			field_text(paper, "name"));
	if (!plan->has_choice)
		return EXIT_DONE;
	describe(plan, paper);
	if (field_text(paper, "replaced_in")[0])
		plan->doubt =
			"Your recovery paper owns no folder any more, because another key has "
			"replaced it. If nobody else has its words, run: peerfs recovery --paper";
	else if (!field_flag(paper, "trusted"))
		plan->doubt =
			"This recovery paper may be somebody else's, as on a computer that was "
			"handed down. If it is yours, run: peerfs recovery --paper";
	plan->is_used = given->paper || (!plan->doubt && !is_for_others);
	return EXIT_DONE;
}

bool paper_plan_is_left_out(const struct invite_join *given)
{
	struct paper_plan typed = {0};

	if (given->paper) /* It has got the paper. */
		return false;
	return !paper_plan_propose(&typed, given, true, false) && typed.is_used;
}

enum exits paper_plan_apply(const struct paper_plan *plan, const char *folder)
{
	if (!plan->is_used)
		return EXIT_DONE;
	json_auto_t *entry =
		json_pack("{s:s, s:s}", "name", folder, "paper", paper_verdict_name(PAPER_DUE));
	struct paper_grant grant = {.key = plan->key, .is_new = true};

	assert(plan->has_choice);
	if (!paper_folders_grant(&grant, entry))
		return EXIT_DONE;
	return client_fail(EXIT_PARTLY,
			   "to add your recovery paper later, run: peerfs recovery --paper %s",
			   output_quote(folder));
}
