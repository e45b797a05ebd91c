// SPDX-License-Identifier: MIT
/*
 * adopt_gitignore.c - see adopt_gitignore.h
 *
 * git itself is asked, because only it knows the global rules, and which directories have tracked
 * files in spite of a rule.  An ignored directory gets no second copy, so the default answer is yes
 * only if all of them look like build output.
 *
 * A new folder gets shared rules, so that other devices do not share their builds.  An existing one
 * gets local rules, because its members may rely on the sharing of these directories.
 */
#include "cli/adopt/adopt_gitignore.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/adopt/adopt_rules.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/client/client.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "fuse/ignore/rules.h"
#include "os/fdio.h"
#include "os/program.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"
#include <assert.h>
#include <fcntl.h>

#define OUTPUT_SHOWN 10 /* directories of build output; all others are shown */

/* A repository's configuration must not make git run a program. */
#define GIT_IN(dir) "git", "-c", "core.fsmonitor=", "-C", (dir)

struct search {
	const char *dir;
	int root;
	struct adopt_rules rules;
	struct wr lines;
	uint64_t found, output; /* directories, and those that look like build output */
};

static bool run_git(const char *const argv[], struct wr *output)
{
	char message[256];

	return program_run(argv, NULL, output, message, sizeof(message)) == 0;
}

/* git also lists a directory that no rule matches, if all its present files are ignored. */
static bool has_rule(const char *work_tree, const char *path)
{
	return run_git((const char *[]){GIT_IN(work_tree), "check-ignore", "-q", "--", path, NULL},
		       NULL);
}

static bool is_output_name(const char *name)
{
	return toolfile_is(bytes_text(name), TOOLFILE_CACHE_DIR | TOOLFILE_OUTPUT_DIR);
}

static void add_dir(struct search *s, const char *path)
{
	const char *slash = strrchr(path, '/');
	const bool is_output = is_output_name(slash ? slash + 1 : path);

	if (!s->found++)
		output_say("git ignores these directories in %s:", s->dir);
	s->output += is_output;
	if (!is_output || s->output <= OUTPUT_SHOWN)
		output_say("  %s", path);
	adopt_rules_put_dir(&s->lines, path);
}

static void search_work_tree(struct search *s, const char *path)
{
	auto_free char *work_tree = adopt_walk_join(s->dir, path);
	const char *const argv[] = {GIT_IN(work_tree), "ls-files",  "-z",
				    "--others",        "--ignored", "--exclude-standard",
				    "--directory",     NULL};
	auto_wr listed = {0};

	if (!work_tree || !run_git(argv, &listed))
		return;
	wr_u8(&listed, 0);
	for (size_t at = 0; !listed.bad && at < listed.len;) {
		char *entry = (char *)listed.at + at;
		const size_t len = strlen(entry);

		at += len + 1;
		if (!len || entry[len - 1] != '/')
			continue;
		entry[len - 1] = 0;
		auto_free char *dir = adopt_walk_join(path, entry);

		if (!dir || adopt_rules_ignore_dir(&s->rules, s->root, dir))
			continue;
		if (has_rule(work_tree, entry))
			add_dir(s, dir);
	}
}

static bool on_dir(void *search, const struct adopt_entry *dir)
{
	if (faccessat(dir->fd, REPO_DOT_GIT, F_OK, 0) == 0)
		search_work_tree(search, dir->path);
	return strcmp(dir->name, REPO_DOT_GIT) != 0 && !is_output_name(dir->name);
}

static void on_file(void *search, const struct adopt_entry *file)
{
	(void)search;
	(void)file;
}

/* Return true if a local rule may cancel a shared one. */
static bool has_local_exceptions(int root)
{
	auto_wr text = {0};

	if (!adopt_rules_read(root, RULES_LOCAL, &text))
		return true;
	return text.len && memchr(text.at, '!', text.len);
}

static enum exits add_rules(const struct search *s, const char *name)
{
	if (adopt_rules_append(s->root, name, &s->lines))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "cannot add the directories to %s/%s, so nothing was adopted. Write the "
			   "rules yourself, then run the command again.",
			   s->dir, name);
}

static enum exits offer_shared_rules(const struct search *s, bool by_default)
{
	if (!confirm_or(
		    by_default,
		    "Ignore them too? Each device then has its own, and they get no second copy."))
		return EXIT_DONE;
	const enum exits x = has_local_exceptions(s->root) ? add_rules(s, RULES_LOCAL) : EXIT_DONE;

	return x ? x : add_rules(s, RULES_SHARED);
}

static enum exits offer_local_rules(const struct search *s, bool by_default)
{
	if (!confirm_or(by_default,
			"Ignore them too? They then stay on this device, and get no second copy."))
		return EXIT_DONE;
	const enum exits x = add_rules(s, RULES_LOCAL);

	if (!x)
		output_say("to ignore them on every device, copy the new lines of %s to %s",
			   RULES_LOCAL, RULES_SHARED);
	return x;
}

enum exits adopt_gitignore_offer(const char *dir, bool is_new_folder)
{
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct search s = {.dir = dir, .root = root};

	adopt_walk(dir, &(struct adopt_visitor){.arg = &s, .enter = on_dir, .file = on_file});
	adopt_rules_fini(&s.rules);
	const bool is_all_output = s.output == s.found;

	assert(s.output <= s.found);
	if (!s.found)
		return EXIT_DONE;
	if (s.output > OUTPUT_SHOWN)
		output_say("  and %s more with packages or build output",
			   format_number(s.output - OUTPUT_SHOWN).text);
	const enum exits x = is_new_folder ? offer_shared_rules(&s, is_all_output)
					   : offer_local_rules(&s, is_all_output);

	wr_fini(&s.lines);
	return x;
}
