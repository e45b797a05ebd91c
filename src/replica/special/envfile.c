// SPDX-License-Identifier: MIT
/* envfile.c - decide whether a file ".env" stays on its device: see envfile.h */
#include "replica/special/envfile.h"
#include "base/text.h"

/* People and tools add these to a file that they set aside. */
#define COPY_EXTENSIONS ".bak .backup .old .orig .save .off .disabled"

bool envfile_is_name(struct bytes name)
{
	const uint8_t *dot = name.len ? memrchr(name.at, '.', name.len) : NULL;
	const size_t stem = dot ? (size_t)(dot - name.at) : name.len;

	if (text_is_one_of(text_after(name, stem), COPY_EXTENSIONS))
		name.len = stem;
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
