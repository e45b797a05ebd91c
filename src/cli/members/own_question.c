// SPDX-License-Identifier: MIT
/* own_question.c - decide whether to ask "Is it your own computer?" */
#include "cli/members/own_question.h"
#include "cli/client/peek.h"
#include "cli/members/offering.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"

#define BECAUSE(verdict, reason) ((struct own_decision){verdict, reason})

static struct own_decision decide_as_inviter(const struct own_facts *f)
{
	if (f->role == ROLE_HELPER)
		return BECAUSE(OWN_NOTHING, "a helper cannot read");
	if (f->role != ROLE_NONE && f->audience == AUDIENCE_PAGE)
		return BECAUSE(OWN_NO, "the page gives a role to somebody else's computer");
	if (f->door == OWN_SHOWS_CODE && f->role == ROLE_NONE && f->audience != AUDIENCE_SCRIPT)
		return BECAUSE(OWN_ASK, "a pairing has always asked");
	if (!audience_is_person(f->audience))
		return BECAUSE(OWN_NOTHING, "a script");
	if (f->is_for_others)
		return BECAUSE(OWN_NOTHING, "it is for other people");
	/* The next program may be asking for a password on this terminal. */
	if (f->is_piped && f->door == OWN_PRINTS)
		return BECAUSE(OWN_NOTHING, "a pipe");
	return BECAUSE(OWN_ASK, "the invitation depends on it");
}

/* The inviter's word counts for nothing by itself, because anybody can say it. */
static struct own_decision decide_as_joiner(const struct own_facts *f)
{
	if (!f->is_claimed)
		return BECAUSE(OWN_NOTHING, "the inviter has not said so");
	if (audience_is_person(f->audience))
		return BECAUSE(OWN_ASK, "the places depend on it");
	if (f->door == OWN_ENTERS_INVITATION && f->keeps)
		return BECAUSE(OWN_SERVED, "a script sets up a NAS");
	return BECAUSE(OWN_NOTHING, "a script");
}

struct own_decision own_question_decide(const struct own_facts *f)
{
	if (f->has_option)
		return BECAUSE(OWN_YES, "an option says so");
	if (f->is_known)
		return BECAUSE(OWN_NOTHING, "it is answered");
	if (f->door == OWN_SHOWS_CODE || f->door == OWN_PRINTS)
		return decide_as_inviter(f);
	if (f->door != OWN_RECOVERS)
		return decide_as_joiner(f);
	if (f->role == ROLE_HELPER)
		return BECAUSE(OWN_NOTHING, "a helper cannot read");
	if (f->is_labelled_foreign)
		return BECAUSE(OWN_NOTHING, "it is known to be a colleague's");
	if (!audience_is_person(f->audience))
		return BECAUSE(OWN_NOTHING, "a script");
	return BECAUSE(OWN_ASK, "a member that stays may be a colleague's");
}

enum own_verdict own_question_ask(const char *computer)
{
	if (confirm_ask(CONFIRM_NO_DEFAULT, "Is %s your own computer?", computer))
		return OWN_YES;
	return confirm_has_ended() ? OWN_NOTHING : OWN_NO;
}

const char *own_question_same_person(const char *device, bool is_inviter)
{
	static char question[MEMBER_NAME_MAX + 128];

	if (!audience_is_person(audience_find()))
		return nullptr;
	json_auto_t *answer =
		peek_daemon("second_person", json_pack("{s:o*}", is_inviter ? "inviter" : "device",
						       device ? output_text(device) : nullptr));

	if (!field_flag(answer, "possible"))
		return nullptr;
	if (!field_text(answer, "first")[0])
		return "Does it belong to the same person as the computers that were paired here "
		       "before?";
	(void)snprintf(question, sizeof(question), "Does it belong to the same person as \"%s\"?",
		       field_text(answer, "first"));
	return question;
}

void own_question_ask_same_person(const char *device, bool is_inviter)
{
	const char *question = own_question_same_person(device, is_inviter);

	offering_set_person(OFFERING_UNASKED);
	if (!question)
		return;
	confirm_explain(OWN_QUESTION_SAME_PERSON_EFFECT);
	if (confirm_ask(CONFIRM_NO_DEFAULT, "%s", question))
		offering_set_person(OFFERING_SAME_PERSON);
	else if (!confirm_has_ended())
		offering_set_person(OFFERING_OTHER_PERSON);
}

/* A no is not recorded.  It would count on the user's other computers too, where a lost laptop
 * would then look like one that was handed down. */
static void ask_about_member(const json_t *member, const char *self)
{
	char text[MEMBER_NAME_MAX + 64];

	(void)snprintf(text, sizeof(text), "\"%s\"", field_text(member, "name"));
	if (own_question_ask(text) != OWN_YES)
		return;
	own_question_ask_same_person(field_text(member, "device"), false);
	offering_note_member(field_text(member, "device"), true);
	output_say("to let %s take this computer's new folders, run there: peerfs own id/%.16s yes",
		   field_text(member, "name"), self);
}

static bool is_labelled_foreign(const char *id)
{
	json_auto_t *computer = peek_daemon("computer", json_pack("{s:s}", "device", id));

	return field_flag(computer, "labelled_foreign");
}

void own_question_ask_members(const json_t *folders)
{
	json_auto_t *peers = peek_daemon("peers", NULL), *status = peek_status();
	json_auto_t *own = offering_own_computers(), *asked = json_object();
	const json_t *member;
	size_t i;

	clearerr(stdin); /* The words may have ended with Ctrl-D. */
	json_array_foreach(json_object_get(peers, "peers"), i, member)
	{
		const char *id = field_text(member, "device");
		struct own_facts facts = {.door = OWN_RECOVERS,
					  .audience = audience_find(),
					  .is_known = offering_lists(own, id)};

		if (!field_flag(folders, field_text(member, "folder")) || field_flag(asked, id))
			continue;
		if (field_flag(member, "self") || field_flag(member, "sheet"))
			continue;
		if (!role_parse(field_text(member, "role"), &facts.role) || facts.role == ROLE_NONE)
			continue;
		facts.is_labelled_foreign = is_labelled_foreign(id);
		if (own_question_decide(&facts).verdict != OWN_ASK)
			continue;
		if (!json_object_size(asked))
			confirm_explain(
				"Your own computers are invited to your new folders, and get your "
				".env files.\n"
				"Answer no for a computer that is lost, or somebody else's.");
		field_set_flag(asked, id, true);
		ask_about_member(member, field_text(status, "device"));
	}
}
