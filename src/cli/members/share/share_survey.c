// SPDX-License-Identifier: MIT
/*
 * share_survey.c - see share_survey.h
 *
 * git itself is asked, because only it knows its global rules and the tracked files.
 */
#include "cli/members/share/share_survey.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "base/text.h"
#include "cli/adopt/adopt_file.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/term/output.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/program.h"
#include "replica/special/envfile.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"
#include "replica/special/trash_path.h"
#include "replica/tree/names.h"
#include <fcntl.h>
#include <sys/xattr.h>

/* A repository's configuration must not make git run a program. */
#define GIT_IN(dir) "git", "-c", "core.fsmonitor=", "-C", (dir)

struct walk_state {
	const struct share_tree *tree;
	const char *rest; /* the directory's path in the folder, or "" */
	int mount;
	struct map *git_ignored, *tracked_env; /* paths */
	struct map *ignored; /* the topmost paths that peerfs ignores; NULL: ask about each entry */
	const struct adopt_entry *left_out; /* the directory that is only being counted, or NULL */
	enum share_kind left_out_kind;
	struct share_survey *found;
};

/* Keep the first problem. */
static void note_problem(struct walk_state *w, const char *action, const char *path,
			 const char *reason)
{
	if (!w->found->problem[0])
		(void)snprintf(w->found->problem, sizeof(w->found->problem), "cannot %s %s%s%s: %s",
			       action, w->tree->dir, path[0] ? "/" : "", path, reason);
}

static void require_memory(struct walk_state *w, bool has_memory)
{
	if (!has_memory)
		note_problem(w, "list", "", strerror(ENOMEM));
}

static bool contains(const struct map *set, const char *path)
{
	struct bytes unused;

	return map_get(set, bytes_text(path), &unused);
}

/* ---- git ---- */

/* Add the paths that git prints for the work tree at path to a set, without final slashes. */
static void collect(struct walk_state *w, const char *const argv[], const char *path,
		    struct map *set)
{
	char message[256] = "";
	auto_wr output = {0};

	if (program_run(argv, NULL, &output, message, sizeof(message)) != 0) {
		note_problem(w, "ask git which files it ignores in", path, message);
		return;
	}
	wr_u8(&output, 0);
	require_memory(w, !output.bad);
	for (const char *entry = (const char *)output.at; !output.bad && *entry;
	     entry += strlen(entry) + 1) {
		auto_free char *full = adopt_walk_join(path, entry);
		const size_t len = full ? strlen(full) - (entry[strlen(entry) - 1] == '/') : 0;

		require_memory(w, full && !map_put(set, (struct bytes){(const uint8_t *)full, len},
						   bytes_text("")));
	}
}

static void ask_git(struct walk_state *w, const char *path)
{
	auto_free char *dir = adopt_walk_join(w->tree->dir, path);

	require_memory(w, dir != NULL);
	if (!dir)
		return;
	collect(w,
		(const char *[]){GIT_IN(dir), "ls-files", "-z", "--others", "--ignored",
				 "--exclude-standard", "--directory", NULL},
		path, w->git_ignored);
	collect(w, (const char *[]){GIT_IN(dir), "ls-files", "-z", "--", "*.env*", NULL}, path,
		w->tracked_env);
}

/* Ask the repository above the directory, unless that ignores it: the user has named it. */
static void ask_enclosing_git(struct walk_state *w)
{
	const char *const argv[] = {GIT_IN(w->tree->dir), "check-ignore", "-q", ".", NULL};
	char path[PATHS_MAX + sizeof(".git")], message[256];

	for (const char *at = w->rest; *at; at += strcspn(at, "/"), at += *at == '/') {
		(void)snprintf(path, sizeof(path), "%.*s.git", (int)(at - w->rest), w->rest);
		if (faccessat(w->mount, path, F_OK, AT_SYMLINK_NOFOLLOW) < 0)
			continue;
		if (program_run(argv, NULL, NULL, message, sizeof(message)) != 0)
			ask_git(w, "");
		return;
	}
}

/* ---- entries ---- */

/* Return the topmost ignored paths of a folder, or NULL if the daemon cannot list them all. */
static struct map *list_ignored(const char *mount)
{
	json_auto_t *answer =
		peek_daemon("ignored_paths", client_path(json_object(), "path", mount));
	const json_t *entries = json_object_get(answer, "ignored");
	char path[PATHS_MAX];

	if (!entries || json_array_size(entries) < field_number(answer, "count"))
		return NULL;
	struct map *set = map_new();

	for (size_t k = 0; set && k < json_array_size(entries); k++) {
		if (!client_read_path(json_array_get(entries, k), "path", path, sizeof(path)) ||
		    map_put(set, bytes_text(path), bytes_text(""))) {
			map_free(set);
			return NULL;
		}
	}
	return set;
}

static bool is_ignored_by_peerfs(const struct walk_state *w, const struct adopt_entry *e)
{
	static const char ignored[] = "ignored";
	char path[PATHS_MAX], state[sizeof(ignored)] = "";

	if (w->ignored)
		return contains(w->ignored, e->path);
	if (S_ISLNK(e->st.st_mode)) { /* Linux gives a link no such attribute. */
		auto_free char *full = adopt_walk_join(w->tree->dir, e->path);
		json_auto_t *answer = full ? peek_daemon("ignored_paths",
							 client_path(json_object(), "path", full))
					   : NULL;

		return field_number(answer, "count") > 0;
	}
	(void)snprintf(path, sizeof(path), "%s/%s", adopt_file_path(e->dir).text, e->name);
	(void)lgetxattr(path, "user.peerfs.state", state, sizeof(state) - 1);
	return strcmp(state, ignored) == 0;
}

static bool is_private_env(const struct walk_state *w, const char *name, const char *path)
{
	return envfile_is_name(bytes_text(name)) && !contains(w->tracked_env, path);
}

/* Return true for a conflict copy, or an editor's file, that has the contents of a private file. */
static bool is_copy_of_private(const struct walk_state *w, const struct adopt_entry *e,
			       enum share_kind *ret)
{
	const size_t dir_len = strlen(e->path) - strlen(e->name);
	struct bytes subject =
		toolfile_subject(bytes_text(e->name), TOOLFILE_SCRATCH | TOOLFILE_BACKUP);
	uint8_t original[NAME_BYTES_MAX];
	char path[PATHS_MAX];
	size_t len;

	if (names_original(bytes_text(e->name), original, &len))
		subject = (struct bytes){original, len};
	if (!subject.len)
		return false;
	(void)snprintf(path, sizeof(path), "%.*s%.*s", (int)dir_len, e->path, (int)subject.len,
		       (const char *)subject.at);
	*ret = is_private_env(w, path + MIN(dir_len, strlen(path)), path) ? SHARE_ENV
									  : SHARE_GIT_IGNORED;
	return *ret == SHARE_ENV || contains(w->git_ignored, path);
}

static bool is_trash(const struct walk_state *w, const struct adopt_entry *dir)
{
	return !w->rest[0] && trash_path_level(bytes_text(dir->path)) != TRASH_OUTSIDE;
}

static void leave_out(struct walk_state *w, enum share_kind kind, const struct adopt_entry *e)
{
	struct share_tally *tally = &w->found->left_out[kind];

	if (tally->count++ < SHARE_SURVEY_EXAMPLES)
		(void)json_array_append_new(tally->names,
					    output_text(kind == SHARE_TRASHED ? e->name : e->path));
}

static bool has_entry(const struct repo_dir *dir, const char *path, enum repo_type type)
{
	const struct adopt_entry *e = dir->source;
	struct stat st;

	return fstatat(e->fd, path, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       repo_type_matches(type, S_ISDIR(st.st_mode));
}

/* A bare repository can have any name. */
static bool is_repository(struct adopt_entry dir)
{
	return repo_system_of(bytes_text(dir.name)) != REPO_NONE ||
	       repo_may_be_git_dir((struct repo_dir){.has = has_entry, .source = &dir},
				   bytes_text(dir.name));
}

static void on_file(void *state, const struct adopt_entry *e)
{
	struct walk_state *w = state;
	enum share_kind kind;

	if (!S_ISREG(e->st.st_mode) && !S_ISLNK(e->st.st_mode)) /* It has no contents. */
		return;
	if (is_ignored_by_peerfs(w, e))
		return;
	if (w->left_out) {
		if (w->left_out_kind != SHARE_TRASHED || !strstr(e->name, ".trashinfo"))
			leave_out(w, w->left_out_kind, e);
	} else if (strcmp(e->name, ".git") == 0) { /* of a submodule or a linked work tree */
		leave_out(w, SHARE_REPOSITORY, e);
	} else if (is_copy_of_private(w, e, &kind)) {
		leave_out(w, kind, e);
	} else if (is_private_env(w, e->name, e->path)) {
		leave_out(w, SHARE_ENV, e);
	} else if (contains(w->git_ignored, e->path)) {
		leave_out(w, SHARE_GIT_IGNORED, e);
	} else {
		w->found->files++;
		w->found->bytes += adopt_file_data_bytes(&e->st) / MAX(e->st.st_nlink, 1);
	}
}

static bool on_enter(void *state, const struct adopt_entry *dir)
{
	struct walk_state *w = state;

	if (dir->path[0] && is_ignored_by_peerfs(w, dir))
		return false;
	if (w->left_out)
		return true;
	if (is_repository(*dir)) {
		leave_out(w, SHARE_REPOSITORY, dir);
		return false;
	}
	if (is_trash(w, dir) || contains(w->git_ignored, dir->path)) {
		w->left_out = dir;
		w->left_out_kind = is_trash(w, dir) ? SHARE_TRASHED : SHARE_GIT_IGNORED;
		return true;
	}
	if (faccessat(dir->fd, ".git", F_OK, AT_SYMLINK_NOFOLLOW) == 0)
		ask_git(w, dir->path);
	else if (!dir->path[0])
		ask_enclosing_git(w);
	return true;
}

static void on_leave(void *state, const struct adopt_entry *dir)
{
	struct walk_state *w = state;

	if (w->left_out == dir)
		w->left_out = NULL;
}

static void on_skipped(void *state, const char *path, int error)
{
	if (path[0] && (error == ENOENT || error == EXDEV)) /* It is not in the folder. */
		return;
	note_problem(state, "list", path, strerror(error));
}

void share_survey_take(const struct share_tree *tree, struct share_survey *ret)
{
	const char *rest = tree->dir + strlen(tree->mount);
	auto_fd mount = open(tree->mount, O_PATH | O_DIRECTORY | O_CLOEXEC);
	const int error = errno;
	struct walk_state w = {.tree = tree,
			       .rest = rest + (*rest == '/'),
			       .mount = mount,
			       .git_ignored = map_new(),
			       .tracked_env = map_new(),
			       .found = ret};

	assert(paths_is_within(tree->dir, tree->mount));
	*ret = (struct share_survey){0};
	for (size_t k = 0; k < SHARE_KINDS; k++)
		ret->left_out[k].names = json_array();
	require_memory(&w, w.git_ignored && w.tracked_env);
	if (mount < 0)
		note_problem(&w, "list", "", strerror(error));
	if (!w.rest[0])
		w.ignored = list_ignored(tree->mount);
	if (!ret->problem[0])
		adopt_walk(tree->dir, &(struct adopt_visitor){&w, on_enter, on_leave, on_file,
							      on_skipped, NULL});
	map_free(w.git_ignored);
	map_free(w.tracked_env);
	map_free(w.ignored);
}

void share_survey_fini(struct share_survey *survey)
{
	for (size_t k = 0; k < SHARE_KINDS; k++)
		json_decref(survey->left_out[k].names);
	*survey = (struct share_survey){0};
}
