// SPDX-License-Identifier: MIT
/*
 * join_input.c - turn the arguments of "peerfs join" into a code or an invitation, and a directory
 *
 * The shell splits an unquoted code or a wrapped invitation into several arguments.  Both show
 * where they end, so the one argument that follows is the directory.  Messages never repeat an
 * argument that may be part of an invitation.
 */
#include "cli/members/join/join_input.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/client/prompt.h"
#include "cli/members/offering.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "codec/pasted.h"
#include <sys/stat.h>
#include <unistd.h>

static bool starts_like_code(struct bytes text)
{
	return text_starts_with_digit(words_next(&text));
}

static enum exits take_code(const char *text, struct join_input *ret)
{
	struct words_code code;
	const enum exits x = prompt_parse(text, &code);

	if (!x)
		words_code_print(&code, ret->key);
	explicit_bzero(&code, sizeof(code));
	return x;
}

static enum pasted_result find_invitation(struct bytes text, struct join_input *ret, size_t *end)
{
	const enum pasted_result result = pasted_find_invitations(text, &ret->list, end);

	memcpy(ret->key, ret->list.at[0].invitation, sizeof(ret->key));
	return result;
}

static enum exits report_invitation(enum pasted_result result)
{
	switch (result) {
	case PASTED_FOUND:
		return EXIT_DONE;
	case PASTED_NEWER:
		return client_fail(EXIT_VERSION, "cannot join: the invitation is from a newer "
						 "version of peerfs. Upgrade this computer");
	case PASTED_SEVERAL:
		return client_fail(EXIT_USAGE,
				   "cannot join: the text contains several invitations to one "
				   "folder, or more than %d in all",
				   OFFERS_MAX);
	case PASTED_PARTIAL:
		return client_fail(
			EXIT_REFUSED,
			"cannot join: the invitation is for several folders, and is incomplete or "
			"damaged. Copy the whole line that \"peerfs invite\" printed");
	case PASTED_DAMAGED:
		return client_fail(EXIT_REFUSED,
				   "cannot join: the invitation is incomplete or damaged. Copy all "
				   "that \"peerfs invite\" printed");
	case PASTED_NONE:
		break;
	}
	return client_fail(EXIT_REFUSED,
			   "cannot join: this is not an invitation or a code. An invitation starts "
			   "with \"peerfs1:\", and a code looks like 7-%s-%s",
			   words_at(10), words_at(200));
}

/* ---- the prompt ---- */

static enum prompt_verdict judge_typed(void *input, const char *typed)
{
	const struct bytes text = bytes_text(typed);
	size_t end = 0;
	const enum pasted_result result = find_invitation(text, input, &end);

	if (result == PASTED_NONE)
		return take_code(typed, input) ? PROMPT_REFUSED : PROMPT_ACCEPTED;
	/* An invitation may be wrapped.  An empty line ends it. */
	if ((result == PASTED_DAMAGED || result == PASTED_PARTIAL) && text.at[text.len - 1] != '\n')
		return PROMPT_NEEDS_MORE;
	return report_invitation(result) ? PROMPT_REFUSED : PROMPT_ACCEPTED;
}

/* ---- a file ---- */

static bool is_code(struct bytes text)
{
	struct words_code code;
	struct bytes unknown;
	const enum err e = words_code_parse((const char *)text.at, &code, &unknown);

	explicit_bzero(&code, sizeof(code));
	return e != ERR_MALFORMED;
}

static bool is_complete(struct bytes text)
{
	static struct offers found; /* too large for the stack */
	size_t end;
	const bool complete =
		is_code(text) || pasted_find_invitations(text, &found, &end) >= PASTED_FOUND;

	explicit_bzero(&found, sizeof(found));
	return complete;
}

static enum exits from_file(const char *path, bool expects_code, struct join_input *ret)
{
	struct wr text = {0};
	size_t end = 0;
	enum exits x = prompt_file(path, is_complete, &text);

	if (!x) {
		const enum pasted_result result = find_invitation(wr_view(&text), ret, &end);

		x = result == PASTED_NONE && (expects_code || is_code(wr_view(&text)))
			    ? take_code((const char *)text.at, ret)
			    : report_invitation(result);
	}
	prompt_erase(&text);
	return x;
}

/* ---- the arguments ---- */

/* Replace text with the first count arguments, separated by spaces and followed by a NUL. */
static bool concatenate(const struct call *call, int count, struct wr *text)
{
	size_t len = 0;

	prompt_erase(text);
	for (int i = 0; i < count; i++)
		len += strlen(call->args[i]) + 1;
	if (!wr_span(text, len))
		return false;
	wr_reset(text);
	for (int i = 0; i < count; i++) {
		wr_bytes(text, bytes_text(call->args[i]));
		wr_u8(text, i + 1 < count ? ' ' : 0);
	}
	text->len--;
	return true;
}

static enum exits take_dir(const struct call *call, int index, struct join_input *ret)
{
	if (call->count > index + 1)
		return command_misuse(
			call->command,
			"cannot tell which argument is the directory. Put quotes around the code "
			"or the pasted text, and around a directory with spaces");
	ret->dir = command_arg(call, index);
	if (ret->dir && strstr(ret->dir, "peerfs1:"))
		return report_invitation(PASTED_DAMAGED);
	return EXIT_DONE;
}

static enum exits code_from_arguments(const struct call *call, struct wr *text,
				      struct join_input *ret)
{
	for (int count = 1; count <= call->count; count++) {
		if (!concatenate(call, count, text))
			return client_fail(EXIT_FAILED, "out of memory");
		if (!is_code(wr_view(text)))
			continue;
		const enum exits x = take_code((const char *)text->at, ret);

		return x ? x : take_dir(call, count, ret);
	}
	return take_code(call->args[0], ret); /* reports the mistake */
}

static enum exits from_arguments(const struct call *call, struct wr *text, struct join_input *ret)
{
	size_t end = 0;
	int used = 0;
	struct stat st;

	if (!concatenate(call, call->count, text))
		return client_fail(EXIT_FAILED, "out of memory");
	const enum pasted_result result = find_invitation(wr_view(text), ret, &end);

	if (result == PASTED_NONE && starts_like_code(bytes_text(call->args[0])))
		return code_from_arguments(call, text, ret);
	if (result == PASTED_NONE && call->count > 2)
		return take_dir(call, 1, ret);
	if (result == PASTED_NONE && stat(call->args[0], &st) == 0 && S_ISREG(st.st_mode))
		return client_fail(EXIT_REFUSED,
				   "cannot join: %s is a file, not an invitation. Run: peerfs join "
				   "--file %s%s%s",
				   call->args[0], output_quote(call->args[0]),
				   call->count > 1 ? " " : "",
				   call->count > 1 ? output_quote(call->args[1]) : "");
	if (result != PASTED_FOUND)
		return report_invitation(result);
	for (size_t offset = 0; offset < end; used++)
		offset += strlen(call->args[used]) + 1;
	return take_dir(call, used, ret);
}

/* ---- offers ---- */

enum exits join_input_take_offer(const char *which, struct join_input *ret)
{
	const enum exits x = offering_choose(which, &ret->list, ret->sender);

	memcpy(ret->key, ret->list.at[0].invitation, sizeof(ret->key));
	/* An offer has the size that its folder had when it was made, which is usually none. */
	for (size_t k = 0; k < ret->list.count; k++) {
		ret->list.at[k].has_size = false;
		ret->list.at[k].size = 0;
	}
	return x;
}

static enum exits from_nothing(struct join_input *ret)
{
	const enum exits x = confirm_is_typed() ? join_input_take_offer(NULL, ret) : EXIT_DONE;

	if (x || ret->list.count)
		return x;
	return isatty(STDIN_FILENO) ? prompt_code(judge_typed, ret) : from_file("-", true, ret);
}

enum exits join_input_read(const struct call *call, struct join_input *ret)
{
	const char *file = command_value(call, "file");
	struct wr text = {0};

	memset(ret, 0, sizeof(*ret));
	ret->dir = file ? command_arg(call, 0) : NULL;
	if (file && call->count > 1)
		return command_misuse(call->command,
				      "give either an invitation or --file, not both");
	if (file)
		return from_file(file, false, ret);
	if (!call->count)
		return from_nothing(ret);
	const enum exits x = from_arguments(call, &text, ret);

	prompt_erase(&text);
	return x;
}

enum exits join_input_read_offer(const struct call *call, const char *which, struct join_input *ret)
{
	memset(ret, 0, sizeof(*ret));
	if (call->count > 1 || command_flag(call, "file"))
		return command_misuse(call->command,
				      "give either an invitation or --offer, not both");
	ret->dir = command_arg(call, 0);
	return join_input_take_offer(which, ret);
}
