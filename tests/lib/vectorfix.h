/* SPDX-License-Identifier: MIT */
/* vectorfix.h - compare bytes with a worked example.  Include it after cmocka.h. */
#ifndef VECTORFIX_H
#define VECTORFIX_H

#include "base/bytes.h"
#include <stdio.h>
#include <stdlib.h>

/* Fail, and print the bytes, unless they are those of tests/vectors/NAME.hex. */
static inline void assert_vector(const char *name, struct bytes made)
{
	char path[512], want[2048] = "", got[sizeof(want)] = "";

	assert_true(3 * made.len < sizeof(got));
	for (size_t k = 0; k < made.len; k++)
		(void)snprintf(got + 3 * k, 4, "%02x%c", made.at[k],
			       k % 16 == 15 || k + 1 == made.len ? '\n' : ' ');
	(void)snprintf(path, sizeof(path), "%s/%s.hex", VECTORS, name);
	FILE *f = fopen(path, "re");

	assert_non_null(f);
	(void)!fread(want, 1, sizeof(want) - 1, f);
	assert_int_equal(fclose(f), 0);
	assert_string_equal(got, want);
}

#endif
