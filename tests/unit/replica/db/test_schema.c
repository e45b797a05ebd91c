// SPDX-License-Identifier: MIT
/* test_schema.c - the letters that existing indexes contain, and the tables that a rebuild drops */
#include "replica/db/schema.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Collect the letters of the dropped or of the kept tables as a string. */
static void collect_letters(bool dropped, char letters[UINT8_MAX + 1])
{
	const struct schema_table *table;

	for (size_t k = 0; (table = schema_table_at(k)); k++)
		if (table->dropped == dropped)
			*letters++ = (char)table->letter;
	*letters = 0;
}

static void a_rebuild_drops_only_derived_tables(void **state)
{
	char letters[UINT8_MAX + 1];

	(void)state;
	collect_letters(true, letters);
	assert_string_equal(letters, "ILPDCVXvHGOABolhdfspab");
	collect_letters(false, letters);
	assert_string_equal(letters, "tuWENKqRSck");
}

static void state_keys_keep_their_stored_letters(void **state)
{
	const char letters[] = {
		STATE_CLOCK, STATE_PIN, STATE_DAMAGED,  STATE_INVITATION, STATE_FORK, STATE_BRAKE,
		STATE_ACK,   STATE_GIT, STATE_RELEASED, STATE_EXPIRY,     0};

	(void)state;
	assert_string_equal(letters, "cpdtfksgew");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_rebuild_drops_only_derived_tables),
		cmocka_unit_test(state_keys_keep_their_stored_letters),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
