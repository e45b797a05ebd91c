// SPDX-License-Identifier: MIT
/* adopt_foreign.c - a directory that another sync program uses */
#include "cli/adopt/adopt_foreign.h"
#include "base/cleanup.h"
#include "base/ignore.h"
#include "base/text.h"
#include "cli/adopt/adopt_file.h"
#include "cli/adopt/adopt_gitignore.h"
#include "cli/adopt/adopt_rules.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/client/client.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "fuse/ignore/rules.h"
#include "os/fdio.h"
#include <assert.h>
#include <fcntl.h>
#include <glob.h>

#define FIRST_RULE "/.stignore\n" /* an exception in this place would be reported as a mistake */

static const struct {
	const char *pattern, *program;
} markers[] = {
	{"{.stignore,.stfolder}", "Syncthing"},
	{"{rules.dropboxignore,.dropbox,.dropbox.cache}", "Dropbox"},
	{"{.sync-exclude.lst,.sync_*.db,._sync_*.db,.{next,own}cloudsync.log}",
	 "Nextcloud or ownCloud"},
	{".sync/{IgnoreList,ID}", "Resilio Sync"},
	{"seafile-ignore.txt", "Seafile"},
	{".megaignore", "MEGA"},
};

void adopt_foreign_warn(const char *dir)
{
	static const char rules_advice[] =
		" peerfs shares the files that it ignored, unless " RULES_SHARED " or " RULES_LOCAL
		" lists them.";
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	const struct adopt_fd_path path = adopt_file_path(root); /* it has no wildcards */

	for (size_t i = 0; i < ARRAY_LEN(markers); i++) {
		auto_free char *pattern = adopt_walk_join(path.text, markers[i].pattern);
		glob_t found = {0};
		/* A person is asked about Syncthing's rules next. */
		const bool are_rules_offered =
			i == 0 && confirm_is_typed() && adopt_foreign_has_rules(dir);

		if (pattern && glob(pattern, GLOB_BRACE, NULL, &found) == 0)
			output_warn("%s has %s from %s. Stop that program from syncing the "
				    "directory, at least until this command has finished.%s",
				    dir, found.gl_pathv[0] + strlen(path.text) + 1,
				    markers[i].program, are_rules_offered ? "" : rules_advice);
		globfree(&found);
	}
}

/* In .stignore, a path matches at any depth, "#" starts no comment, and "**" also matches slashes
 * at the start or end of a name.  "[^" does not negate.  Wildcards count characters, which "(?d)"
 * selects here.  Between slashes, "**" may need a directory, so in an exception it always does. */
static void put_rule(struct wr *to, struct bytes flags, struct bytes pattern, const char *end)
{
	assert(pattern.len > 0);
	wr_bytes(to, flags);
	if (memchr(pattern.at, '?', pattern.len) || memchr(pattern.at, '[', pattern.len))
		wr_bytes(to, bytes_text("(?d)"));
	if (pattern.at[0] != '/' &&
	    (pattern.at[0] == '#' || strchr(end, '*') || memchr(pattern.at, '/', pattern.len - 1)))
		wr_bytes(to, bytes_text("**/"));
	for (size_t k = 0; k < pattern.len; k++) {
		const uint8_t *c = pattern.at + k;

		if (k && c[-1] == '[' && *c == '^')
			wr_u8(to, '\\');
		if (memchr(flags.at, '!', flags.len) &&
		    bytes_prefix(text_after(pattern, k), bytes_text("/**/")))
			wr_bytes(to, bytes_text("/*"));
		if (k && k + 2 < pattern.len && !memcmp(c, "**", 2) &&
		    (c[-1] == '/') != (c[2] == '/'))
			wr_bytes(to, bytes_text(c[2] == '/' ? "*/*" : "**/"));
		else
			wr_u8(to, *c);
	}
	wr_bytes(to, bytes_text(end));
}

/* Syntax that has no equivalent is copied, so that check_lines() sees it.
 * In .stignore, a line also matches everything below its path, and an exception applies
 * inside an ignored directory.  Returns false for an exception that cannot do so here. */
static bool translate_line(struct bytes line, bool has_exceptions, struct wr *to)
{
	struct bytes pattern = line;
	bool is_negated = false;

	while (bytes_prefix(pattern, bytes_text("(?i)")) ||
	       bytes_prefix(pattern, bytes_text("(?d)")) ||
	       (!is_negated && bytes_prefix(pattern, bytes_text("!")))) {
		is_negated |= pattern.at[0] == '!';
		pattern = text_after(pattern, pattern.at[0] == '!' ? 1 : strlen("(?i)"));
	}
	const struct bytes flags = {line.at, line.len - pattern.len};

	if (!pattern.len || bytes_prefix(line, bytes_text("//")))
		return true;
	if (bytes_prefix(pattern, bytes_text("(?")) ||
	    bytes_prefix(line, bytes_text("#include ")) ||
	    bytes_prefix(line, bytes_text("#escape"))) {
		wr_bytes(to, line);
		wr_u8(to, '\n');
		return true;
	}
	for (size_t k = 1; is_negated && pattern.at[0] == '/' && k + 1 < pattern.len; k++)
		if (pattern.at[k] == '/' && to->len <= IGNORE_BYTES_MAX) /* more is refused */
			put_rule(to, flags, (struct bytes){pattern.at, k}, "/\n");
	put_rule(to, flags, pattern, "\n");
	if (has_exceptions)
		put_rule(to, flags, pattern, pattern.at[pattern.len - 1] == '/' ? "**\n" : "/**\n");
	if (!is_negated)
		return true;
	if (pattern.at[0] != '/') /* Its parents are unknown, so they cannot be excepted. */
		return false;
	/* The directories that "**" matches are unknown too, unless it ends the pattern. */
	return !memmem(pattern.at, pattern.len - 1, "**", 2);
}

/* In .stignore, the first matching line decides, so the order is reversed. */
void adopt_foreign_translate(struct bytes text, struct wr *to)
{
	const bool has_exceptions = text.len && memchr(text.at, '!', text.len);

	wr_bytes(to, bytes_text("# From .stignore\n" FIRST_RULE));
	for (size_t end = text.len; end > 0;) {
		size_t start = --end;

		while (start && text.at[start - 1] != '\n' && text.at[start - 1] != '\r')
			start--;
		const struct bytes line = text_trim((struct bytes){text.at + start, end - start});

		(void)translate_line(line, has_exceptions, to);
		end = start;
	}
	wr_bytes(to, bytes_text("/.stfolder\n/.stignore\n/.stversions\n"));
}

/* Return a problem of ignore_problem() without its line number, which is that of the translation.
 */
static const char *without_line_number(const char *problem)
{
	int len = 0;

	(void)sscanf(problem, "line %*u %n", &len);
	return len ? problem + len : "is too long, or is not text";
}

/* Refuse a line that the folder would not understand, because the adoption would stop halfway, with
 * the files moved aside.  Warn about each line that would let fewer files through. */
static enum exits check_lines(const char *dir, struct bytes text)
{
	unsigned number = 0;

	for (struct bytes line; text_next_line(&text, &line);) {
		auto_wr rules = {0};

		number++;
		wr_bytes(&rules, bytes_text(FIRST_RULE));
		const bool is_exact = translate_line(text_trim(line), false, &rules);
		struct ignore *list = ignore_parse(wr_view(&rules));
		enum exits x = EXIT_DONE;

		if (ignore_problem(list)[0])
			x = client_fail(EXIT_FAILED,
					"nothing was adopted, because line %u of %s/.stignore %s. "
					"Rewrite that line, then run the command again.",
					number, dir, without_line_number(ignore_problem(list)));
		ignore_free(list);
		if (x)
			return x;
		if (!is_exact)
			output_warn(
				"unlike in Syncthing, the \"!\" rule in line %u of .stignore does "
				"not apply inside an ignored directory, so the files that it "
				"misses get no second copy. To share them, add a \"!\" rule for "
				"their directories to " RULES_LOCAL ".",
				number);
	}
	return EXIT_DONE;
}

bool adopt_foreign_has_rules(const char *dir)
{
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	return faccessat(root, ".stignore", F_OK, 0) == 0;
}

enum exits adopt_foreign_copy_rules(const char *dir)
{
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	auto_wr text = {0}, rules = {0};
	const bool is_read = adopt_rules_read(root, ".stignore", &text);
	const enum exits x = is_read ? check_lines(dir, wr_view(&text)) : EXIT_DONE;

	if (x)
		return x;
	adopt_foreign_translate(wr_view(&text), &rules);
	if (is_read && adopt_rules_append(root, RULES_LOCAL, &rules))
		return EXIT_DONE;
	return client_fail(
		EXIT_FAILED,
		"cannot copy the rules of %s/.stignore, so nothing was adopted. Write them "
		"into " RULES_LOCAL " yourself, then run the command again.",
		dir);
}

enum exits adopt_foreign_offer_rules(const char *dir, bool is_new_folder)
{
	if (!confirm_is_possible() || output_is_json())
		return EXIT_DONE;
	const bool wants_rules = adopt_foreign_has_rules(dir) &&
				 confirm_or(true, "Copy the rules of .stignore to " RULES_LOCAL
						  ", so that those files stay on this computer?");

	if (confirm_has_ended()) /* That reads as "no", which would share the files. */
		return client_fail(EXIT_FAILED,
				   "a question was not answered, so nothing was adopted");
	const enum exits x = wants_rules ? adopt_foreign_copy_rules(dir) : EXIT_DONE;

	return x ? x : adopt_gitignore_offer(dir, is_new_folder);
}
