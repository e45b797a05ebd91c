// SPDX-License-Identifier: MIT
/*
 * personal_restore.c - "versions" and "restore" for the sealed copies of personal files
 *
 * Any writer of the folder can make a name shared, by a rule or by a link.
 *
 * I1  No byte is written to a file before it is open and known to stay on this computer.
 * I2  No symbolic link below the named path is followed.
 * I3  A file is overwritten only if its contents have a copy.
 */
#include "cli/history/personal_restore.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/members/paper/sheet_words.h"
#include "cli/status/show.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "os/caller.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include "replica/special/envfile.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

static const char *last_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

enum exits personal_restore_read_paper(const char *file, json_t **ret)
{
	static struct recovery_page page; /* too large for the stack */
	const enum exits x = sheet_words_read(file, false, &page);

	*ret = x ? nullptr : sheet_words_seeds(&page);
	explicit_bzero(&page, sizeof(page));
	return x;
}

/* The names in such copies are sealed too, so nobody can tell whether they are of this path. */
static void mention_paper(const json_t *answer, const char *path)
{
	if (field_flag(answer, "needs_paper"))
		output_warn("the folder has personal files that this computer cannot open. If a "
			    "former computer of yours had this one, run: peerfs restore %s --paper "
			    "FILE --from COMPUTER",
			    output_quote(path));
}

/* ---- versions ---- */

static void print_copy(const json_t *copy)
{
	output_say("%s  %s, %s, personal%s%s", wording_time(field_number(copy, "time_ms")).text,
		   field_text(copy, "device"), format_bytes(field_number(copy, "size")).text,
		   field_flag(copy, "current") ? ", current" : "",
		   field_flag(copy, "former") ? ", of a former computer (restore needs --from)"
					      : "");
}

bool personal_restore_versions(const char *path)
{
	if (!envfile_is_name(bytes_text(last_name(path))))
		return false;
	json_auto_t *answer =
		peek_daemon("personal_versions", client_path(json_object(), "path", path));
	json_t *copies = json_object_get(answer, "versions");
	json_auto_t *shared = peek_daemon("versions", client_path(json_object(), "path", path));

	if (!json_array_size(copies)) {
		if (!shared)
			mention_paper(answer, path);
		return false;
	}
	if (!output_is_json()) {
		for (size_t i = 0; i < json_array_size(copies); i++)
			print_copy(json_array_get(copies, i));
		if (shared)
			show_versions(shared);
		return true;
	}
	if (!shared)
		shared = json_pack("{s:o, s:s, s:[]}", "path", output_text(path), "type", "file",
				   "versions");
	field_set(shared, "personal_versions", json_incref(copies));
	output_document(shared);
	return true;
}

/* ---- writing a file ---- */

struct target {
	const char *dir; /* It is trusted, because the user has named it. */
	const char *rest; /* the path below it */
	char *path; /* both together */
	bool as_root;
};

/* Open the directory of the target (I2).  Returns -1 and sets errno on failure. */
static int open_parent(const struct target *t)
{
	int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	for (const char *at = t->rest; dir >= 0 && strchr(at, '/'); at = strchr(at, '/') + 1) {
		auto_free char *name = strndup(at, strcspn(at, "/"));
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
		const int next =
			name ? openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
			     : -1;
		const int error = errno;

		(void)close(dir);
		dir = next;
		errno = error;
	}
	return dir;
}

/* Create the missing directories of an absolute path.  Opening it then reports any failure. */
static void make_dirs(const char *path)
{
	for (size_t end = 0; path[end];) {
		end += 1 + strcspn(path + end + 1, "/");
		auto_free char *dir = strndup(path, end);

		if (dir && access(dir, F_OK) < 0)
			/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
			(void)mkdir(dir, 0777);
	}
}

static bool is_in_a_folder(int fd)
{
	return fgetxattr(fd, "user.peerfs.sync", nullptr, 0) >= 0;
}

static bool is_ignored_name(const char *path)
{
	json_auto_t *answer =
		peek_daemon("personal_target", client_path(json_object(), "path", path));

	return field_flag(answer, "ignored");
}

static bool is_ignored_file(int fd)
{
	char state[16] = "";

	(void)fgetxattr(fd, "user.peerfs.sync", state, sizeof(state) - 1);
	return strcmp(state, "ignored") == 0;
}

static enum exits refuse_shared(const struct target *t)
{
	return client_fail(
		EXIT_REFUSED,
		"cannot restore %s: it is a personal file, but the other members would "
		"now get a file of that name. Restore it outside the folder with --to DIR.",
		t->path);
}

static enum exits fail_to_write(const struct target *t, const char *reason)
{
	return client_fail(EXIT_FAILED,
			   "cannot restore %s: %s. Restore it elsewhere with --to DIR.", t->path,
			   reason);
}

/* Return true if the bytes that are written to an open file in a folder stay on this computer. */
static bool stays_here(int fd, const char *path)
{
	if (!is_ignored_file(fd))
		return false;
	return is_ignored_name(path); /* A rule may have changed since the file was created. */
}

static enum exits write_contents(const struct target *t, int dir, int fd, const struct wr *contents)
{
	const enum err e = fdio_write(fd, &(struct iovec){contents->at, contents->len}, 1, 0);

	if (e)
		return fail_to_write(t, err_text(e));
	if (ftruncate(fd, (off_t)contents->len) < 0)
		return fail_to_write(t, strerror(errno));
	if (fsync(fd) < 0)
		return fail_to_write(t, strerror(errno));
	if (dirsync_fd(dir) < 0)
		return fail_to_write(t, strerror(errno));
	return EXIT_DONE;
}

static enum exits write_file(const struct target *t, int dir, const json_t *file, bool may_replace)
{
	constexpr int flags = O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
	const bool is_in_folder = is_in_a_folder(dir);
	const char *name = last_name(t->rest);
	auto_wr contents = {};

	if (!ctl_get_bytes(json_object_get(file, "contents"), &contents))
		return fail_to_write(t, "the daemon has sent no contents");
	if (is_in_folder && !is_ignored_name(t->path))
		return refuse_shared(t);
	caller_use_rights(t->as_root);
	auto_fd fd = openat(dir, name, flags | O_CREAT | O_EXCL, 0600);
	const bool is_new = fd >= 0;

	if (!is_new && errno == EEXIST && may_replace) /* I3 */
		fd = openat(dir, name, flags);
	caller_use_rights(false);
	if (fd < 0)
		return fail_to_write(t, strerror(errno));
	if (is_in_folder && !stays_here(fd, t->path)) { /* I1 */
		if (is_new)
			(void)unlinkat(dir, name, 0);
		return refuse_shared(t);
	}
	return write_contents(t, dir, fd, &contents);
}

/* ---- restore ---- */

struct run {
	const struct personal_restore *request;
	bool is_below; /* the request's path is a directory above the files */
	bool as_root;
	uint64_t restored, unchanged;
	uint64_t left_out; /* the files that had been removed earlier */
	char *first_left_out; /* its path; owned */
	enum exits first_failure;
};

static enum exits refuse(const struct run *run, const json_t *file, const char *path)
{
	const struct personal_restore *r = run->request;

	if (field_is(file, "refusal", "changed"))
		return client_fail(EXIT_FAILED,
				   "cannot restore %s: its copy has just changed. Try again.",
				   path);
	if (field_is(file, "refusal", "needs_from"))
		return client_fail(run->is_below && !r->papers ? EXIT_DONE : EXIT_NO_SUCH,
				   "did not restore %s: only \"%s\" has saved it, which is not one "
				   "of your present computers. If it was yours, add: --from %s",
				   path, field_text(file, "device"),
				   output_quote(field_text(file, "device")));
	if (run->is_below)
		return EXIT_DONE;
	return client_fail(EXIT_NO_SUCH,
			   "cannot restore %s: it has no %s. For a list, run: peerfs versions %s",
			   path, r->at_ms ? "version from that time" : "earlier version",
			   output_quote(path));
}

/* Return true if a named computer's file is not restored only because this one has its own. */
static bool is_kept(const struct run *run, const json_t *file)
{
	if (!run->is_below || !run->request->from || run->request->at_ms)
		return false;
	return field_is(file, "refusal", "no_version");
}

static enum exits restore_at(struct run *run, const struct target *t, const json_t *file)
{
	const struct personal_restore *r = run->request;
	const struct phrase time = wording_time(field_number(file, "time_ms"));

	if (is_kept(run, file)) {
		run->unchanged++;
		output_say("kept %s, which exists. For its other versions, run: peerfs versions %s",
			   t->path, output_quote(t->path));
		return EXIT_DONE;
	}
	if (json_object_get(file, "refusal"))
		return refuse(run, file, r->to && !run->is_below ? r->path : t->path);
	if (!run->is_below)
		output_set("time_ms", json_integer((json_int_t)field_number(file, "time_ms")));
	if (!r->to && field_flag(file, "unchanged")) {
		run->unchanged++;
		if (!run->is_below)
			output_say(
				"%s still has the contents that it had at %s: nothing to restore",
				t->path, time.text);
		return EXIT_DONE;
	}
	if (t->dir[0] != '/')
		return fail_to_write(t, "its folder is not mounted");
	if (!r->to && !run->is_below)
		make_dirs(t->dir);
	caller_use_rights(t->as_root);
	auto_fd dir = open_parent(t);

	caller_use_rights(false);
	if (dir < 0 && run->is_below) {
		if (errno ==
		    ENOENT) /* Its directory had another name, or had been removed earlier. */
			return EXIT_DONE;
		if (errno == ENOTDIR) /* A file or a link has the name of its directory. */
			return EXIT_DONE;
	}
	if (dir < 0)
		return fail_to_write(t, strerror(errno));
	const enum exits x = write_file(t, dir, file, !r->to && field_flag(file, "may_replace"));

	if (x)
		return x;
	run->restored++;
	output_say("restored %s as %s saved it at %s", t->path, field_text(file, "device"),
		   time.text);
	return EXIT_DONE;
}

static void note_left_out(struct run *run, const char *below)
{
	if (run->left_out++)
		return;
	if (asprintf(&run->first_left_out, "%s%s", run->request->path, below) < 0)
		run->first_left_out = nullptr;
}

static void report_left_out(const struct run *run)
{
	if (!run->first_left_out)
		return;
	if (run->request->at_ms) /* The user has asked for a state without them. */
		return;
	output_say(
		"  left out %s removed earlier. For the versions of one, run: peerfs versions %s",
		format_count(run->left_out, "personal file", "personal files").text,
		output_quote(run->first_left_out));
}

/* below is the file's path from the request's one on: empty, or with a leading slash. */
static enum exits restore_file(struct run *run, const json_t *file, const char *below)
{
	const struct personal_restore *r = run->request;
	const char *name = last_name(r->path);
	auto_free char *dir =
		r->to ? strdup(r->to) : strndup(r->path, (size_t)MAX(name - r->path - 1, 1));
	auto_free char *path = nullptr;

	if (!dir)
		return client_fail(EXIT_FAILED, "out of memory");
	if (asprintf(&path, "%s/%s%s", dir, name, below) < 0)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
		return client_fail(EXIT_FAILED, "out of memory");
	const struct target t = {dir, path + strlen(dir) + 1, path, run->as_root};

	return restore_at(run, &t, file);
}

static json_t *parameters_of(const struct run *run, const char *after)
{
	const struct personal_restore *r = run->request;
	json_t *p = json_pack("{s:b, s:b, s:I, s:s*, s:O*}", "below", run->is_below, "take_over",
			      !r->to, "at_ms", (json_int_t)r->at_ms, "from", r->from, "papers",
			      r->papers);

	field_set_signed(p, "removed_ms", r->removed_ms);
	return client_path(after[0] ? client_path(p, "after", after) : p, "path", r->path);
}

/* Return true if a path can be below the requested one.  Root must not trust a user's daemon. */
static bool is_safe_path(const char *path, size_t top_len)
{
	if (strlen(path) < top_len)
		return false;
	if (strncmp(path, "../", 3) == 0)
		return false;
	if (strstr(path, "/../"))
		return false;
	return true;
}

/* Restore the files of an answer.  last gets the path of the last one. */
static void restore_all(struct run *run, const json_t *answer, char last[PATHS_ENTRY_MAX])
{
	const json_t *files = json_object_get(answer, "files");

	if (!client_read_path(answer, "top", last, PATHS_ENTRY_MAX))
		return;
	const size_t top_len = strlen(last);

	for (size_t i = 0; i < json_array_size(files); i++) {
		const json_t *file = json_array_get(files, i);
		auto_free char *below = nullptr;

		if (!client_read_path(file, "path", last, PATHS_ENTRY_MAX))
			continue;
		if (!is_safe_path(last, top_len))
			continue;
		if (asprintf(&below, "%s%s", top_len ? "" : "/", last + top_len) < 0)
			return;
		if (field_is(file, "refusal", "removed")) {
			note_left_out(run, below);
			continue;
		}
		const enum exits x = restore_file(run, file, below);

		run->first_failure = run->first_failure ? run->first_failure : x;
	}
}

static bool is_explicit(const struct personal_restore *r)
{
	return r->from || r->papers;
}

/* Ask the daemon.  Without an explicit option, one that knows no such method has no copies. */
static json_t *ask(struct run *run, const char *after)
{
	json_t *answer = nullptr;

	if (!is_explicit(run->request))
		return peek_daemon("personal_read", parameters_of(run, after));
	const enum exits x =
		client_once(false, "personal_read", parameters_of(run, after), &answer);

	run->first_failure = run->first_failure ? run->first_failure : x;
	return x ? nullptr : answer;
}

static const char *explain_no_copy(const struct personal_restore *r)
{
	if (!r->papers)
		return "that computer has no personal file there which this one can open and "
		       "lacks. "
		       "If it was yours, add --paper FILE.";
	if (r->from)
		return "that computer has no personal file there which the paper opens and this "
		       "one "
		       "lacks";
	return "the paper opens no personal file there that this computer lacks. Name the computer "
	       "that had it with --from.";
}

static enum exits fail_without_copy(const struct personal_restore *r)
{
	return client_fail(EXIT_NO_SUCH, "cannot restore %s: %s", r->path, explain_no_copy(r));
}

static bool has_shared_history(const char *path)
{
	json_auto_t *answer = peek_daemon("versions", client_path(json_object(), "path", path));

	return answer != nullptr;
}

/* Handle an answer without files.  Returns EXIT_DONE if the path may mean a shared file. */
static enum exits handle_no_copy(const struct run *run, const json_t *answer)
{
	const struct personal_restore *r = run->request;

	if (run->first_failure)
		return run->first_failure;
	if (is_explicit(r))
		return fail_without_copy(r);
	if (!field_flag(answer, "needs_paper"))
		return EXIT_DONE;
	if (!has_shared_history(r->path))
		mention_paper(answer, r->path);
	return EXIT_DONE;
}

bool personal_restore_file(const struct personal_restore *r, enum exits *ret)
{
	if (!envfile_is_name(bytes_text(last_name(r->path))))
		return false;
	static char last[PATHS_ENTRY_MAX]; /* too large for the stack */
	struct run run = {.request = r};
	json_auto_t *answer = ask(&run, "");

	if (!json_array_size(json_object_get(answer, "files"))) {
		*ret = handle_no_copy(&run, answer);
		return *ret != EXIT_DONE;
	}
	run.as_root = r->to && client_is_roots(r->to);
	restore_all(&run, answer, last);
	output_set_text("path", r->path);
	output_set("personal", json_integer((json_int_t)run.restored));
	output_set("restored", json_integer((json_int_t)run.restored));
	output_set("unchanged", json_integer((json_int_t)run.unchanged));
	*ret = run.first_failure;
	return true;
}

static enum exits finish_below(const struct run *run)
{
	if (!is_explicit(run->request)) /* The shared entries have been restored. */
		return run->first_failure ? EXIT_PARTLY : EXIT_DONE;
	if (run->restored)
		return run->first_failure ? EXIT_PARTLY : EXIT_DONE;
	if (run->first_failure)
		return run->first_failure;
	if (run->unchanged)
		return EXIT_DONE;
	return fail_without_copy(run->request);
}

enum exits personal_restore_below(const struct personal_restore *r)
{
	static char last[PATHS_ENTRY_MAX]; /* too large for the stack */
	struct run run = {.request = r, .is_below = true, .as_root = r->to && caller_owns(r->to)};

	last[0] = 0;
	for (bool has_more = true; has_more;) {
		json_auto_t *answer = ask(&run, last);

		restore_all(&run, answer, last);
		has_more = field_flag(answer, "more");
	}
	if (run.restored)
		output_set("personal", json_integer((json_int_t)run.restored));
	report_left_out(&run);
	free(run.first_left_out);
	return finish_below(&run);
}
