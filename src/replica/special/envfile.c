// SPDX-License-Identifier: MIT
/* envfile.c - decide whether a file ".env" stays on its device: see envfile.h */
#include "replica/special/envfile.h"

bool envfile_is_name(struct bytes name)
{
	return bytes_equal(name, bytes_text(".env")) || bytes_equal(name, bytes_text(".env.local"));
}

enum envfile_verdict envfile_decide(const struct envfile_facts *facts)
{
	if (!facts->has_colleagues)
		return ENVFILE_ONE_PERSON;
	if (facts->has_exception)
		return ENVFILE_EXCEPTION;
	if (facts->is_local) /* even if a colleague has shared a file of that name since */
		return ENVFILE_LOCAL;
	if (facts->is_checkout) /* The repository has it, and others would commit its deletion. */
		return ENVFILE_TRACKED;
	if (facts->was_shared) /* Replacing the team's file must not take it from the team. */
		return ENVFILE_ALREADY_SHARED;
	return ENVFILE_LOCAL;
}
