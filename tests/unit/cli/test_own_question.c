// SPDX-License-Identifier: MIT
/* test_own_question.c - who is asked "Is it your own computer?" */
#include "base/bytes.h"
#include "cli/members/own_question.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

/* The verdicts for a script, a script on a terminal, a person at a terminal, and the page. */
static const struct row {
	struct own_facts facts;
	const char *verdicts; /* nothing (-), ask (?), yes, no or served */
} table[] = {
	{{.door = OWN_SHOWS_CODE}, "-???"},
	{{.door = OWN_SHOWS_CODE, .is_for_others = true, .is_piped = true}, "-???"},
	{{.door = OWN_SHOWS_CODE, .has_option = true}, "yyyy"},
	{{.door = OWN_SHOWS_CODE, .role = ROLE_WRITER}, "--?n"},
	{{.door = OWN_SHOWS_CODE, .role = ROLE_WRITER, .is_for_others = true}, "---n"},
	{{.door = OWN_SHOWS_CODE, .role = ROLE_WRITER, .is_piped = true}, "--?n"},
	{{.door = OWN_SHOWS_CODE, .role = ROLE_HELPER}, "----"},
	{{.door = OWN_PRINTS}, "--??"},
	{{.door = OWN_PRINTS, .is_piped = true}, "----"},
	{{.door = OWN_PRINTS, .is_piped = true, .has_option = true}, "yyyy"},
	{{.door = OWN_PRINTS, .is_for_others = true}, "----"},
	{{.door = OWN_PRINTS, .role = ROLE_READER}, "--?n"},
	{{.door = OWN_ENTERS_CODE, .keeps = true}, "----"},
	{{.door = OWN_ENTERS_CODE, .is_claimed = true, .keeps = true}, "--??"},
	{{.door = OWN_ENTERS_CODE, .is_claimed = true, .is_known = true}, "----"},
	{{.door = OWN_ENTERS_INVITATION, .keeps = true}, "----"},
	{{.door = OWN_ENTERS_INVITATION, .has_option = true}, "yyyy"},
	{{.door = OWN_ENTERS_INVITATION, .is_claimed = true}, "--??"},
	{{.door = OWN_ENTERS_INVITATION, .is_claimed = true, .keeps = true}, "ss??"},
	{{.door = OWN_ENTERS_INVITATION, .is_claimed = true, .keeps = true, .is_known = true},
	 "----"},
	{{.door = OWN_RECOVERS, .role = ROLE_ADMIN}, "--??"},
	{{.door = OWN_RECOVERS, .role = ROLE_READER}, "--??"},
	{{.door = OWN_RECOVERS, .role = ROLE_HELPER}, "----"},
	{{.door = OWN_RECOVERS, .role = ROLE_ADMIN, .is_labelled_foreign = true}, "----"},
	{{.door = OWN_RECOVERS, .role = ROLE_ADMIN, .is_known = true}, "----"},
};

static void verdicts_follow_the_table(void **state)
{
	static const char letters[] = {[OWN_NOTHING] = '-',
				       [OWN_ASK] = '?',
				       [OWN_YES] = 'y',
				       [OWN_NO] = 'n',
				       [OWN_SERVED] = 's'};

	(void)state;
	for (const struct row *row = table; row < table + ARRAY_LEN(table); row++) {
		for (int audience = AUDIENCE_SCRIPT; audience <= AUDIENCE_PAGE; audience++) {
			struct own_facts facts = row->facts;

			facts.audience = (enum audience)audience;
			const struct own_decision decision = own_question_decide(&facts);

			if (letters[decision.verdict] != row->verdicts[audience])
				fail_msg("row %td, column %d: %c, because %s", row - table,
					 audience, letters[decision.verdict], decision.reason);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(verdicts_follow_the_table)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
