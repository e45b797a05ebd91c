// SPDX-License-Identifier: MIT
/*
 * adopt_gitignore.c - see adopt_gitignore.h
 *
 * An ignored directory gets no second copy, so a rule is proposed only if a tool has made the
 * directory.  A name such as "build" or "env" does not prove that, and neither does a line in
 * .gitignore: people keep results there.  classify() decides.
 *
 * A directory that the folder's built-in rule covers (builddir.h) needs no rule.  Otherwise, a name
 * that only tools use gets a rule for that name, and other directories get a rule for their path.
 *
 * git itself is asked, because only it knows the global rules, and which directories have tracked
 * files in spite of a rule.
 *
 * A new folder gets shared rules, so that other devices do not share their builds.  An existing one
 * gets local rules, because its members may rely on the sharing of these directories.
 */
#include "cli/adopt/adopt_gitignore.h"
#include "base/cleanup.h"
#include "base/ignore.h"
#include "base/map.h"
#include "cli/adopt/adopt_rules.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/client/client.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "fuse/ignore/rules.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/program.h"
#include "replica/special/builddir.h"
#include "replica/special/repo.h"
#include "replica/special/tooldir.h"
#include <assert.h>
#include <fcntl.h>

/* A repository's configuration must not make git run a program. */
#define GIT_IN(dir) "git", "-c", "core.fsmonitor=", "-C", (dir)

struct search {
	const char *dir;
	int root;
	struct adopt_rules rules;
	struct map *untracked; /* paths of the directories in which git ignores everything */
	struct map *names; /* those that get a rule */
	struct map *proposed; /* the entries of found->ignored */
	struct adopt_paths namesakes; /* shared directories that have a tool's name */
	unsigned work_trees; /* how many contain the directory that is being visited */
	uint64_t linked; /* one bit for each, the innermost last: its .git is not a directory */
	const struct adopt_entry *listed; /* the listed directory that is being visited, or NULL */
	struct adopt_proposal *found;
};

/* ---- lists ---- */

static void add_entry(struct adopt_paths *to, const char *prefix, const char *text)
{
	wr_bytes(&to->text, bytes_text(prefix));
	wr_raw(&to->text, text, strlen(text) + 1);
	to->count++;
}

/* Return the entry after previous, the first one for NULL, or NULL at the end. */
static const char *next_entry(const struct wr *list, const char *previous)
{
	const char *first = (const char *)list->at;
	const size_t at = previous ? (size_t)(previous - first) + strlen(previous) + 1 : 0;

	return !list->bad && at < list->len ? first + at : NULL;
}

static bool contains(const struct map *set, const char *key)
{
	struct bytes unused;

	return map_get(set, bytes_text(key), &unused);
}

/* ---- what git says ---- */

static bool run_git(const char *const argv[], struct wr *output)
{
	char message[256];

	return program_run(argv, NULL, output, message, sizeof(message)) == 0;
}

/* Add the directories of a work tree in which git ignores everything to s->untracked. */
static void ask_git(struct search *s, const char *path)
{
	auto_free char *work_tree = adopt_walk_join(s->dir, path);
	const char *const argv[] = {GIT_IN(work_tree), "ls-files",  "-z",
				    "--others",        "--ignored", "--exclude-standard",
				    "--directory",     NULL};
	auto_wr listed = {0};

	if (!work_tree || !run_git(argv, &listed))
		return;
	wr_u8(&listed, 0);
	for (const char *entry = NULL; (entry = next_entry(&listed, entry));) {
		auto_free char *dir = adopt_walk_join(path, entry);
		const size_t len = dir ? strlen(dir) : 0;

		if (entry[0] && len && dir[len - 1] == '/')
			(void)!map_put(s->untracked, (struct bytes){(const uint8_t *)dir, len - 1},
				       bytes_text(""));
	}
}

/* git also lists a directory that no rule matches, if all its present files are ignored. */
static bool has_git_rule(const struct search *s, const struct adopt_entry *dir, bool counts_global)
{
	auto_free char *path = adopt_walk_join(s->dir, dir->path);
	auto_free char *parent = path ? adopt_walk_join(path, "..") : NULL;
	auto_free char *name = adopt_walk_join(".", dir->name);

	if (!parent || !name || !contains(s->untracked, dir->path))
		return false;
	const char *const all[] = {GIT_IN(parent), "check-ignore", "-q", "--", name, NULL};
	const char *const own[] = {GIT_IN(parent), "-c", "core.excludesFile=/dev/null",
				   "check-ignore", "-q", "--",
				   name,           NULL};

	return run_git(counts_global ? all : own, NULL);
}

/* Return true if git tracks a file in a directory, or if git cannot tell. */
static bool may_be_tracked(const struct search *s, const struct adopt_entry *dir)
{
	auto_free char *path = adopt_walk_join(s->dir, dir->path);
	auto_wr tracked = {0};

	if (!s->work_trees || contains(s->untracked, dir->path))
		return false;
	if (!path || !run_git((const char *[]){GIT_IN(path), "ls-files", NULL}, &tracked))
		return true;
	return tracked.len > 0 || tracked.bad;
}

/* ---- what a directory says about itself ---- */

static bool has_entry(const struct adopt_entry *dir, const char *name)
{
	return faccessat(dir->fd, name, F_OK, 0) == 0;
}

/* Open a regular file in a directory.  Return -1 for any other type, which might block. */
static int open_file(const struct adopt_entry *dir, const char *name)
{
	struct stat st;

	if (fstatat(dir->fd, name, &st, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISREG(st.st_mode))
		return -1;
	return adopt_walk_open(dir->fd, name, 0);
}

/* Return true if a directory's .gitignore matches any name, and that file too. */
static bool ignores_itself(const struct adopt_entry *dir)
{
	static const char own[] = ".gitignore", any[] = "any";
	auto_fd fd = open_file(dir, own);
	auto_wr text = {0};
	struct ignore_match unused;

	if (fd < 0 || !adopt_rules_read_open(fd, &text))
		return false;
	struct ignore *list = ignore_parse(wr_view(&text));
	const struct bytes own_path = {(const uint8_t *)own, sizeof(own)};
	const struct bytes any_path = {(const uint8_t *)any, sizeof(any)};
	const bool ignores = ignore_match(list, own_path, false, &unused) &&
			     ignore_match(list, any_path, false, &unused);

	ignore_free(list);
	return ignores;
}

static bool has_signature(const struct adopt_entry *dir, const struct tooldir_marker *marker)
{
	const struct bytes signature = bytes_text(marker->signature);
	auto_fd fd = open_file(dir, marker->name);
	uint8_t start[64];
	size_t len = 0;

	assert(signature.len <= sizeof(start));
	if (fd < 0 || fdio_read_some(fd, start, signature.len, 0, &len))
		return false;
	return bytes_equal((struct bytes){start, len}, signature);
}

static bool has_marker(void *entry, const struct tooldir_marker *marker)
{
	const struct adopt_entry *dir = entry;
	struct stat st;

	if (fstatat(dir->fd, marker->name, &st, 0) != 0 || S_ISDIR(st.st_mode) != marker->is_dir)
		return false;
	return !marker->signature || has_signature(dir, marker);
}

/* Return true if a directory has a marker, and nothing that the user may have put there. */
static bool is_made_by_tool(struct adopt_entry dir)
{
	const struct tooldir_marker *marker = tooldir_find(has_marker, &dir);

	if (!marker || marker->may_hold_results)
		return false;
	auto_dirlist list = dirlist_open(dir.fd, ".");

	while (dirlist_next(&list))
		if (!tooldir_owns(marker, bytes_text(list.name)))
			return false;
	return !list.error;
}

bool adopt_gitignore_may_hold_results(int dir, const char *name)
{
	const struct adopt_entry entry = {.fd = dir};

	if (builddir_name_of(bytes_text(name)) == BUILDDIR_NAME_NONE)
		return false;
	if (has_entry(&entry, REPO_DOT_GIT))
		return true;
	return !builddir_is_cache(bytes_text(name)) && !is_made_by_tool(entry);
}

/* ---- the decision ---- */

enum verdict { SHARED, LISTED, IGNORED_BY_NAME, IGNORED_BY_PATH };

static bool has_sibling(const void *entry, const char *name)
{
	const struct adopt_entry *dir = entry;

	return faccessat(dir->dir, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Return true if the folder will keep a directory local without a rule.  The repository of a
 * linked work tree may be copied too late for that. */
static bool is_built_in(const struct search *s, const struct adopt_entry *dir)
{
	struct builddir_facts facts = {
		.name = builddir_name_of(bytes_text(dir->name)),
		.state = BUILDDIR_NEW,
		.is_in_work_tree = s->work_trees && !(s->linked & 1),
		.has_build_file = builddir_has_build_file(bytes_text(dir->name), has_sibling, dir)};

	if (builddir_decide(&facts) == BUILDDIR_NOT_IGNORED_BY_GIT)
		facts.is_ignored_by_git = has_git_rule(s, dir, false);
	return builddir_decide(&facts) == BUILDDIR_LOCAL;
}

static bool has_tool_name(const struct adopt_entry *dir)
{
	return builddir_is_cache(bytes_text(dir->name));
}

static bool is_certain_here(const struct search *s, const struct adopt_entry *dir)
{
	return s->work_trees && builddir_name_of(bytes_text(dir->name)) == BUILDDIR_NAME_CERTAIN;
}

static enum verdict classify(const struct search *s, const struct adopt_entry *dir)
{
	if (has_entry(dir, REPO_DOT_GIT)) /* A repository is work, whatever its name. */
		return SHARED;
	if (builddir_is_cache_anywhere(bytes_text(dir->name))) {
		if (may_be_tracked(s, dir))
			return SHARED;
		/* A rule by name would hide the files that a later clone tracks there. */
		return s->work_trees ? IGNORED_BY_PATH : IGNORED_BY_NAME;
	}
	if (!is_certain_here(s, dir) && !ignores_itself(dir) && !has_git_rule(s, dir, true))
		return SHARED;
	if (may_be_tracked(s, dir))
		return SHARED;
	if (has_tool_name(dir))
		return IGNORED_BY_NAME;
	if (is_made_by_tool(*dir))
		return IGNORED_BY_PATH;
	return LISTED;
}

/* ---- the search ---- */

static void add_once(struct map *set, struct adopt_paths *to, const char *name)
{
	if (!contains(set, name) && !map_put(set, bytes_text(name), bytes_text("")))
		add_entry(to, "", name);
}

static void add_ignored(struct search *s, const struct adopt_entry *dir, enum verdict verdict)
{
	if (has_tool_name(dir))
		add_once(s->proposed, &s->found->ignored, dir->name);
	else
		add_entry(&s->found->ignored, "/", dir->path);
	if (is_built_in(s, dir))
		add_entry(&s->found->built_in, "/", dir->path);
	else if (verdict == IGNORED_BY_NAME)
		add_once(s->names, &s->found->needing_rules, dir->name);
	else
		add_entry(&s->found->needing_rules, "/", dir->path);
}

/* Record the verdict on a directory below the top.  Return true if its entries are shared. */
static bool examine(struct search *s, const struct adopt_entry *dir)
{
	if (strcmp(dir->name, REPO_DOT_GIT) == 0)
		return false;
	if (adopt_rules_ignore(&s->rules, s->root, dir->path, true))
		return false;
	const enum verdict verdict = classify(s, dir);

	switch (verdict) {
	case IGNORED_BY_NAME:
	case IGNORED_BY_PATH:
		add_ignored(s, dir, verdict);
		return false;
	case LISTED:
		if (!s->listed) {
			add_entry(&s->found->listed, "/", dir->path);
			s->listed = dir;
		}
		return true;
	case SHARED:
		/* In a directory that git ignores, a tool's name is evidence enough. */
		if (has_tool_name(dir) && (!s->listed || has_entry(dir, REPO_DOT_GIT)))
			add_entry(&s->namesakes, "/", dir->path);
		return true;
	}
	return true;
}

static bool on_enter(void *search, const struct adopt_entry *dir)
{
	struct search *s = search;

	if (dir->path[0] && !examine(s, dir))
		return false;
	if (has_entry(dir, REPO_DOT_GIT)) {
		s->work_trees++;
		s->linked = s->linked << 1 | !has_entry(dir, REPO_DOT_GIT "/");
		ask_git(s, dir->path);
	}
	return true;
}

static void on_leave(void *search, const struct adopt_entry *dir)
{
	struct search *s = search;

	if (s->work_trees && has_entry(dir, REPO_DOT_GIT)) {
		s->work_trees--;
		s->linked >>= 1;
	}
	if (s->listed == dir)
		s->listed = NULL;
}

static void on_file(void *search, const struct adopt_entry *file)
{
	(void)search;
	(void)file;
}

void adopt_gitignore_find(const char *dir, struct adopt_proposal *ret)
{
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct search s = {.dir = dir,
			   .root = root,
			   .untracked = map_new(),
			   .names = map_new(),
			   .proposed = map_new(),
			   .found = ret};
	const struct adopt_visitor visitor = {
		.arg = &s, .enter = on_enter, .leave = on_leave, .file = on_file};

	*ret = (struct adopt_proposal){0};
	if (s.untracked && s.names && s.proposed)
		adopt_walk(dir, &visitor);
	for (const char *path = NULL; (path = next_entry(&s.namesakes.text, path));)
		if (contains(s.names, strrchr(path, '/') + 1))
			add_entry(&ret->kept, "", path);
	/* Without all exceptions, a rule could hide work. */
	if (s.namesakes.text.bad || ret->kept.text.bad)
		adopt_gitignore_fini(ret);
	wr_fini(&s.namesakes.text);
	map_free(s.names);
	map_free(s.proposed);
	map_free(s.untracked);
	adopt_rules_fini(&s.rules);
}

void adopt_gitignore_fini(struct adopt_proposal *p)
{
	wr_fini(&p->ignored.text);
	wr_fini(&p->listed.text);
	wr_fini(&p->kept.text);
	wr_fini(&p->needing_rules.text);
	wr_fini(&p->built_in.text);
	*p = (struct adopt_proposal){0};
}

/* ---- writing the rules ---- */

static void put_exceptions(int root, const struct adopt_paths *paths, struct wr *lines)
{
	struct adopt_rules rules = {0};

	/* An exception must not cancel a rule that was added since the search. */
	for (const char *path = NULL; (path = next_entry(&paths->text, path));) {
		if (adopt_rules_ignore(&rules, root, path + 1, true))
			continue;
		wr_u8(lines, '!');
		adopt_rules_put_dir(lines, path);
	}
	adopt_rules_fini(&rules);
}

static void put_rules(int root, const struct adopt_proposal *p, enum adopt_ignoring what,
		      struct wr *lines)
{
	if (what == ADOPT_IGNORE_NONE) {
		put_exceptions(root, &p->built_in, lines);
		return;
	}
	for (const char *entry = NULL; (entry = next_entry(&p->needing_rules.text, entry));)
		adopt_rules_put_dir(lines, entry);
	put_exceptions(root, &p->kept, lines);
	if (what != ADOPT_IGNORE_LISTED)
		return;
	for (const char *path = NULL; (path = next_entry(&p->listed.text, path));)
		adopt_rules_put_dir(lines, path);
}

/* Return true if a local rule may cancel a shared one. */
static bool has_local_exceptions(int root)
{
	auto_wr text = {0};

	if (!adopt_rules_read(root, RULES_LOCAL, &text))
		return true;
	return text.len && memchr(text.at, '!', text.len);
}

static enum exits fail_to_add(const char *dir, const char *name)
{
	return client_fail(EXIT_FAILED,
			   "cannot add the directories to %s/%s, so nothing was adopted. Write the "
			   "rules yourself, then run the command again.",
			   dir, name);
}

enum exits adopt_gitignore_apply(const char *dir, const struct adopt_proposal *p,
				 enum adopt_ignoring what, bool is_new_folder)
{
	auto_fd root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	auto_wr lines = {0};

	assert(p->ignored.count || !p->kept.count);
	put_rules(root, p, what, &lines);
	const bool has_rules_to_share = lines.len && what != ADOPT_IGNORE_NONE;

	/* The folder may have moved the project.  Without a rule, its output would count as work.
	 */
	if (!is_new_folder && what != ADOPT_IGNORE_NONE)
		for (const char *path = NULL; (path = next_entry(&p->built_in.text, path));)
			adopt_rules_put_dir(&lines, path);
	if (!lines.len && !lines.bad)
		return EXIT_DONE;
	const bool needs_local = !is_new_folder || has_local_exceptions(root);

	if (needs_local && !adopt_rules_append(root, RULES_LOCAL, &lines))
		return fail_to_add(dir, RULES_LOCAL);
	if (is_new_folder && !adopt_rules_append(root, RULES_SHARED, &lines))
		return fail_to_add(dir, RULES_SHARED);
	if (!is_new_folder && has_rules_to_share)
		output_say("to ignore them on every computer, copy the new lines of %s to %s",
			   RULES_LOCAL, RULES_SHARED);
	return EXIT_DONE;
}

/* ---- asking ---- */

static void show(const struct adopt_paths *paths)
{
	for (const char *entry = NULL; (entry = next_entry(&paths->text, entry));)
		output_say("  %s", entry);
}

static enum adopt_ignoring ask(const char *dir, const struct adopt_proposal *p)
{
	if (p->ignored.count) {
		output_say("Tools can make these directories in %s again:", dir);
		show(&p->ignored);
		if (!confirm_or(true, "Ignore them? They then stay on this computer, and get no "
				      "second copy."))
			return ADOPT_IGNORE_NONE;
	}
	if (!p->listed.count)
		return ADOPT_IGNORE_TOOLS;
	output_say("git ignores these directories in %s, but they may hold results:", dir);
	show(&p->listed);
	return confirm_or(false, "Ignore them too? They then get no second copy.")
		       ? ADOPT_IGNORE_LISTED
		       : ADOPT_IGNORE_TOOLS;
}

enum exits adopt_gitignore_offer(const char *dir, bool is_new_folder)
{
	struct adopt_proposal p;

	adopt_gitignore_find(dir, &p);
	const enum exits x = adopt_gitignore_apply(dir, &p, ask(dir, &p), is_new_folder);

	adopt_gitignore_fini(&p);
	return x;
}
