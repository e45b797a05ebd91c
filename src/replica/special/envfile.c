// SPDX-License-Identifier: MIT
/* envfile.c - decide whether a file ".env" stays on its device: see envfile.h */
#include "replica/special/envfile.h"
#include "base/text.h"

#define STEM ".env"
/* Besides "local", people and tools add these words to a file that they set aside. */
#define WORDS "local bak backup old orig save off disabled copy"
#define NUMBERS_AND_SEPARATORS "0123456789.-_ ()"

bool envfile_is_name(struct bytes name)
{
	if (!bytes_prefix(name, bytes_text(STEM)))
		return false;
	for (struct bytes rest = text_after(name, strlen(STEM)); rest.len;) {
		if (rest.at[0] && strchr(NUMBERS_AND_SEPARATORS, rest.at[0]))
			rest = text_after(rest, 1);
		else if (!text_is_one_of(text_take_word(&rest), WORDS))
			return false;
	}
	return true;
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
