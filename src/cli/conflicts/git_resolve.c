// SPDX-License-Identifier: MIT
/*
 * git_resolve.c - the parts of "peerfs resolve" that run git
 *
 * The daemon neither reads reftables nor runs programs.  git reads a list of reftables that has
 * lost through a temporary git directory of symbolic links, and writes its tips into the
 * repository. Only then is that list removed, so an interrupted command can be run again.
 *
 * Any writer can change a repository's hooks and configuration.  git therefore runs without hooks,
 * without a file system monitor and without transports.
 */
#include "cli/conflicts/git_resolve.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "codec/gitref.h"
#include "os/field.h"
#include "os/program.h"
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#define LIST_REFS                                                                                  \
	"for-each-ref", "--format=%(if)%(symref)%(then)%(else)%(objectname) %(refname)%(end)"

struct repo {
	char dir[PATHS_MAX];
	char *output; /* of the last command, without the final newline */
	char error[256]; /* the first line of its standard error */
};

static void set_environment(void)
{
	static const char *const unset[] = {"GIT_COMMON_DIR", "GIT_INDEX_FILE",
					    "GIT_OBJECT_DIRECTORY"};

	for (size_t k = 0; k < ARRAY_LEN(unset); k++)
		(void)unsetenv(unset[k]);
	(void)setenv("LC_ALL", "C", 1);
	(void)setenv("GIT_ALLOW_PROTOCOL", "", 1);
}

/* Run git with arguments that end in NULL.  Return true if it succeeds. */
__attribute__((sentinel)) static bool git(struct repo *r, ...)
{
	const char *argv[18] = {"git",
				"-c",
				"core.hooksPath=/dev/null",
				"-c",
				"core.fsmonitor=",
				"-c",
				"hook.reference-transaction.enabled=false",
				"--git-dir",
				r->dir};
	auto_wr output = {0};
	va_list args;

	va_start(args, r);
	for (size_t k = 9; k + 1 < ARRAY_LEN(argv) && argv[k - 1]; k++)
		argv[k] = va_arg(args, const char *);
	va_end(args);
	const int code = program_run(argv, set_environment, &output, r->error, sizeof(r->error));

	free(r->output);
	r->output = calloc(output.len + 1, 1);
	if (r->output && output.len)
		memcpy(r->output, output.at, output.len - 1);
	return code == 0 && r->output;
}

/* git takes reftables that it cannot read for an empty repository, but then finds no HEAD. */
static bool has_head(struct repo *r)
{
	return git(r, "symbolic-ref", "-q", "HEAD", NULL) ||
	       git(r, "rev-parse", "--verify", "HEAD", NULL);
}

/* ---- reftables ---- */

/* Disable the hooks that the configuration defines, which core.hooksPath does not affect.  Not
 * every git that has them can disable all hooks of an event. */
static bool disable_hooks(struct repo *r)
{
	char variable[32];
	unsigned count = 0;
	bool ok = true;

	if (!git(r, "config", "--name-only", "--get-regexp", "^hook[.].*[.]event$", NULL))
		return !r->error[0];
	for (char *rest = r->output, *line, *key; ok && (line = strsep(&rest, "\n")); count++) {
		if (asprintf(&key, "%.*senabled", (int)(strlen(line) - strlen("event")), line) < 0)
			return false;
		(void)snprintf(variable, sizeof(variable), "GIT_CONFIG_KEY_%u", count);
		ok = !setenv(variable, key, 1);
		(void)snprintf(variable, sizeof(variable), "GIT_CONFIG_VALUE_%u", count);
		ok = ok && !setenv(variable, "false", 1);
		free(key);
	}
	(void)snprintf(variable, sizeof(variable), "%u", count);
	return ok && !setenv("GIT_CONFIG_COUNT", variable, 1);
}

struct merge {
	struct repo live, lost;
	const char *live_device, *lost_device;
	bool prefers_lost;
};

/* Give a tip a conflict name.  If a ref is in the way of its directory, try the next higher one. */
static bool save_aside(struct repo *r, const char *ref, const char *oid, const char *device)
{
	char path[GITREF_PATH_MAX + NAME_BYTES_MAX + 1];
	uint8_t name[NAME_BYTES_MAX];

	(void)snprintf(path, GITREF_PATH_MAX, "%s", ref);
	for (char *slash; strlen(oid) > GITREF_TAG_LEN && (slash = strrchr(path, '/'));
	     *slash = 0) {
		const size_t len = gitref_conflict_name(bytes_text(slash + 1), device, oid, name);

		memcpy(slash + 1, name, len);
		slash[len + 1] = 0;
		if (git(r, "merge-base", "--is-ancestor", oid, path, NULL) ||
		    git(r, "update-ref", path, oid, "", NULL))
			return true;
	}
	return false;
}

static bool is_in_reflog(struct repo *r, const char *ref, const char *oid)
{
	return git(r, "rev-list", "--walk-reflogs", ref, "--", NULL) && strstr(r->output, oid);
}

/* A branch that only one side has advanced gets that tip.  Otherwise both tips get a ref. */
static bool merge_ref(struct merge *m, const char *ref, const char *oid)
{
	const bool is_branch = bytes_prefix(bytes_text(ref), bytes_text("refs/heads/")) ||
			       bytes_prefix(bytes_text(ref), bytes_text("refs/remotes/"));
	struct repo *r = &m->live;
	char current[GITREF_OID_MAX + 1];

	if (!git(r, "show-ref", "--verify", "--hash", ref, NULL))
		return git(r, "update-ref", ref, oid, "", NULL) ||
		       save_aside(r, ref, oid, m->lost_device);
	(void)snprintf(current, sizeof(current), "%s", r->output);
	if (is_branch && git(r, "merge-base", "--is-ancestor", oid, current, NULL) &&
	    !(m->prefers_lost && is_in_reflog(&m->lost, ref, current)))
		return true;
	const bool advances = is_branch &&
			      git(r, "merge-base", "--is-ancestor", current, oid, NULL) &&
			      !is_in_reflog(r, ref, oid);

	if (!advances && !m->prefers_lost)
		return save_aside(r, ref, oid, m->lost_device);
	return (advances || save_aside(r, ref, current, m->live_device)) &&
	       git(r, "update-ref", ref, oid, current, NULL);
}

static char *take_output(struct repo *r)
{
	char *text = r->output;

	r->output = NULL;
	return text;
}

static bool merge_refs(struct merge *m)
{
	bool ok = git(&m->live, LIST_REFS, NULL) && git(&m->lost, LIST_REFS, NULL);
	char *lost = take_output(&m->lost), *line;
	json_t *live = json_object();

	for (char *rest = m->live.output; ok && (line = strsep(&rest, "\n"));)
		(void)json_object_set_nocheck(live, line, json_true());
	for (char *rest = lost; ok && (line = strsep(&rest, "\n"));) {
		if (json_object_get(live, line))
			continue;
		const char *oid = strsep(&line, " ");

		ok = !line || merge_ref(m, line, oid);
	}
	json_decref(live);
	free(lost);
	if (ok && git(&m->lost, "rev-list", "--walk-reflogs", "refs/stash", "--", NULL))
		for (char *rest = m->lost.output; ok && (line = strsep(&rest, "\n"));)
			ok = !line[0] || is_in_reflog(&m->live, "refs/stash", line) ||
			     save_aside(&m->live, "refs/stash", line, m->lost_device);
	return ok;
}

/* Give the HEAD of one of the two sides a branch, if it is detached. */
static bool save_head(struct merge *m, struct repo *side, const char *device)
{
	if (git(side, "symbolic-ref", "-q", "HEAD", NULL) ||
	    !git(side, "rev-parse", "-q", "--verify", "HEAD", NULL))
		return true;
	char *oid = take_output(side);
	const bool ok = save_aside(&m->live, "refs/heads/HEAD", oid, device);

	free(oid);
	return ok;
}

static bool merge_heads(struct merge *m)
{
	if (!save_head(m, &m->lost, m->lost_device) || !save_head(m, &m->live, m->live_device))
		return false;
	if (!m->prefers_lost)
		return true;
	if (git(&m->lost, "symbolic-ref", "-q", "HEAD", NULL))
		return git(&m->live, "symbolic-ref", "--", "HEAD", m->lost.output, NULL);
	return git(&m->lost, "rev-parse", "--verify", "HEAD", NULL) &&
	       git(&m->live, "update-ref", "--no-deref", "HEAD", m->lost.output, NULL);
}

/* Create a symbolic link in the directory fd to the existing entry dir/name. */
static bool link_to(int fd, const char *dir, const char *name)
{
	char target[2 * PATHS_MAX];

	(void)snprintf(target, sizeof(target), "%s/%s", dir, name);
	return !access(target, F_OK) && !symlinkat(target, fd, name);
}

/* Make m->lost.dir a git directory with this list of reftables.  Sets errno on failure. */
static bool show_list(struct merge *m, const char *common, const char *list)
{
	const int fd = open(m->lost.dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	char table[NAME_BYTES_MAX + sizeof("reftable/\n")] = "reftable/";
	char *name = table + strlen(table);
	FILE *lines = fopen(list, "re");
	bool ok = lines && !mkdirat(fd, "reftable", 0700) && !mkdirat(fd, "refs", 0700) &&
		  !symlinkat("refs/heads/.invalid", fd, "HEAD") &&
		  !symlinkat(list, fd, "reftable/tables.list") && link_to(fd, common, "config") &&
		  link_to(fd, common, "objects");

	while (ok && fgets(name, NAME_BYTES_MAX + 2, lines)) {
		name[strcspn(name, "/\n")] = 0;
		ok = link_to(fd, m->live.dir, table);
	}
	if (lines)
		(void)fclose(lines);
	(void)close(fd);
	return ok;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
	(void)st, (void)type, (void)at;
	return remove(path);
}

/* Copy the tips of one list into the repository r, and remove the list. */
static bool merge_list(struct repo *r, const json_t *list)
{
	struct merge m = {.live_device = field_text(list, "winner"),
			  .lost_device = field_text(list, "device"),
			  .prefers_lost = field_flag(list, "keep")};
	const char *tmp = getenv("TMPDIR");
	char path[PATHS_MAX];

	(void)snprintf(m.lost.dir, PATHS_MAX, "%s/peerfs-XXXXXX", tmp && tmp[0] ? tmp : "/tmp");
	const bool made = client_read_path(list, "path", path, sizeof(path)) &&
			  client_read_path(list, "gitdir", m.live.dir, PATHS_MAX) &&
			  mkdtemp(m.lost.dir);
	const bool ok = made && show_list(&m, r->dir, path) && has_head(&m.live) &&
			has_head(&m.lost) && disable_hooks(&m.live) && merge_refs(&m) &&
			merge_heads(&m) && !unlink(path);
	const char *error = m.live.error[0] ? m.live.error : m.lost.error;

	(void)snprintf(r->error, sizeof(r->error), "%s", error[0] ? error : strerror(errno));
	if (made)
		(void)nftw(m.lost.dir, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
	free(m.live.output);
	free(m.lost.output);
	return ok;
}

/* ---- repositories ---- */

static void add_number(json_t *o, const char *key, json_int_t by)
{
	field_set_signed(o, key, (json_int_t)field_number(o, key) + by);
}

/* Have the daemon resolve what it has left of a repository until the reftables were merged. */
static bool resolve_rest(const json_t *repo, const char *keep)
{
	json_auto_t *answer = NULL;
	return !client_once(false, "resolve",
			    json_pack("{s:[O], s:s, s:b}", "paths", repo, "keep", keep,
				      "has_run_git", true),
			    &answer) &&
	       !field_number(answer, "unresolved");
}

/* Return NULL, or the reason for a failure.  r->error may have the details. */
static const char *finish(struct repo *r, const json_t *repo, const char *keep)
{
	const json_t *lists = json_object_get(repo, "reftables");
	char program[PATHS_MAX];

	if (!client_read_path(repo, "path", r->dir, sizeof(r->dir)))
		return "its path is too long";
	for (size_t k = 0; k < json_array_size(lists); k++)
		if (!merge_list(r, json_array_get(lists, k)))
			return "git cannot copy the other side's branches. It must be version 2.45 "
			       "or later, and that side's files must be available";
	r->error[0] = 0;
	if (json_array_size(lists) && !resolve_rest(repo, keep))
		return "some of its files are still in conflict. To list them, run: peerfs "
		       "conflicts";
	if (program_find("git", program) &&
	    (!has_head(r) || !git(r, "rev-list", "--quiet", "--objects", "--all",
				  "--indexed-objects", "--missing=allow-promisor", NULL)))
		return "its conflicts have ended, but git cannot read all of it. Run git fsck, and "
		       "bring missing files back with peerfs restore";
	return NULL;
}

enum exits git_resolve_finish(json_t *answer, const char *keep)
{
	const json_t *repos = json_object_get(answer, "repositories");
	json_t *failed = json_object_get(answer, "failed");

	for (size_t k = 0; k < json_array_size(repos); k++) {
		struct repo r = {0};
		const char *why = finish(&r, json_array_get(repos, k), keep);

		free(r.output);
		if (!why)
			continue;
		json_t *text = r.error[0] && client_is_utf8(r.error)
				       ? json_sprintf("%s (%s)", why, r.error)
				       : json_string(why);

		(void)json_array_append_new(failed,
					    json_pack("{s:s, s:O, s:o}", "path",
						      field_text(json_array_get(repos, k), "path"),
						      "why", text, "message", text));
		add_number(answer, "resolved", -1);
		add_number(answer, "unresolved", 1);
		field_set_text(answer, "file", "1 conflict");
	}
	(void)json_object_del(answer, "repositories");
	if (field_number(answer, "resolved") || !json_array_size(failed) ||
	    json_array_size(json_object_get(answer, "dropped")))
		return EXIT_DONE;
	failed = json_array_get(failed, json_array_size(failed) - 1);
	return client_fail(EXIT_CONFLICT, "cannot resolve %s: %s", field_text(failed, "path"),
			   field_text(failed, "message"));
}
