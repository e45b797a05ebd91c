// SPDX-License-Identifier: MIT
/* schema.c - the lists of schema.h as data, and the check that their letters are unique */
#include "replica/db/schema.h"
#include "base/bytes.h"

#define TABLE_ROW(name, letter, dropped) {name, dropped},
static const struct schema_table tables[] = {SCHEMA_TABLES(TABLE_ROW)};

/* Never called.  If two entries of a list share a letter, the compiler reports a duplicate case. */
#define TABLE_CASE(name, letter, dropped) case name:
#define STATE_CASE(name, letter) case name:
[[maybe_unused]] static void check_unique_letters(enum table table, enum state_key key)
{
	switch (table) {
		SCHEMA_TABLES(TABLE_CASE)
		break;
	}
	switch (key) {
		SCHEMA_STATE_KEYS(STATE_CASE)
		break;
	}
}

const struct schema_table *schema_table_at(size_t position)
{
	return position < ARRAY_LEN(tables) ? &tables[position] : NULL;
}
