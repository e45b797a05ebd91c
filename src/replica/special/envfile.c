// SPDX-License-Identifier: MIT
/* envfile.c - decide whether a file ".env" stays on its device: see envfile.h */
#include "replica/special/envfile.h"
#include "base/text.h"
#include "replica/special/toolfile.h"

#define STEM ".env"
/* These mark a template or an encrypted file.  If a word is missing here, such a file waits until
 * git tracks it, and nothing leaks. */
#define PUBLIC_WORDS                                                                               \
	"example examples sample template tmpl tpl dist defaults schema "                          \
	"enc encrypted gpg asc age sops vault"
/* These may follow such a word, as in ".env.sops.yaml". */
#define FORMAT_WORDS "json yaml yml toml txt"

/* Remove the letters at the end of a text, and return them. */
static struct bytes take_last_word(struct bytes *text)
{
	size_t start = text->len;

	while (start && text_lower(text->at[start - 1]) >= 'a' &&
	       text_lower(text->at[start - 1]) <= 'z')
		start--;
	const struct bytes word = text_after(*text, start);

	text->len = start;
	return word;
}

bool envfile_is_name(struct bytes name)
{
	if (!bytes_prefix(name, bytes_text(STEM)))
		return false;
	struct bytes rest = text_after(name, strlen(STEM));
	struct bytes word = take_last_word(&rest);

	if (rest.len && text_is_one_of(word, FORMAT_WORDS)) {
		rest.len--; /* the separator */
		word = take_last_word(&rest);
	}
	return !text_is_one_of(word, PUBLIC_WORDS);
}

bool envfile_gets_copy(struct bytes name)
{
	return envfile_is_name(name) && !toolfile_is(name, TOOLFILE_SCRATCH);
}

bool envfile_is_transient(struct bytes name)
{
	return toolfile_is(name, TOOLFILE_BACKUP) ||
	       text_is_one_of(take_last_word(&name), "bck tmp");
}

enum envfile_verdict envfile_decide(const struct envfile_facts *facts)
{
	if (!facts->has_colleagues && !facts->was_personal) /* Only its user shares such a file. */
		return ENVFILE_ONE_PERSON;
	if (facts->has_exception)
		return ENVFILE_EXCEPTION;
	if (facts->is_local) /* even if a colleague has shared a file of that name since */
		return ENVFILE_LOCAL;
	if (facts->was_shared) /* Replacing the team's file must not take it from the team. */
		return ENVFILE_ALREADY_SHARED;
	return ENVFILE_LOCAL;
}
