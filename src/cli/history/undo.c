// SPDX-License-Identifier: MIT
/*
 * undo.c - what was, listed and brought back: the command's side
 *
 * Within the folder the daemon restores.  For a directory outside it, this program asks entry by
 * entry and writes what it is told itself, the contents through a socket: the daemon touches no
 * path of the user's.  To save requests, the page of a directory describes most of its files, and
 * consecutive small ones are read in one batch.  A file that either lacks gets its own request.
 */
#include "cli/history/undo.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "base/ids.h"
#include "base/treewalk.h"
#include "cli/client/client.h"
#include "cli/client/request.h"
#include "cli/client/stream.h"
#include "cli/copy/copy_out.h"
#include "cli/history/personal_question.h"
#include "cli/status/problem.h"
#include "cli/status/show.h"
#include "cli/status/show_lost.h"
#include "cli/status/show_personal.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "codec/hlc.h"
#include "os/caller.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/when.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>

#define DEPTH_MAX 2048
#define BATCH_BYTES (1U << 20)

static enum exits ask(struct ctl *c, const char *method, json_t *take_parameters, json_t **ret)
{
	return client_ask(c, method, take_parameters, -1, ret);
}

/* The entry's absolute path, to be freed, and a connection; NULL: *x says why, and it is said. */
static char *connect_at(const char *path, struct ctl *c, enum exits *x)
{
	char *entry = client_entry(path, x);
	struct paths p;

	if (!entry)
		return NULL;
	*x = client_paths(&p);
	if (!*x)
		*x = client_connect(&p, false, c);
	if (!*x)
		return entry;
	free(entry);
	return NULL;
}

enum exits undo_versions(const char *path)
{
	struct ctl c;
	json_t *answer;
	enum exits x;
	char *at = connect_at(path, &c, &x);

	if (!at)
		return x;
	if (personal_restore_versions(at)) {
		ctl_close(&c);
		free(at);
		return EXIT_DONE;
	}
	x = ask(&c, "versions", client_path(json_pack("{s:b}", "below", true), "path", at),
		&answer);
	if (!x) {
		request_print(answer, show_versions);
		json_decref(answer);
	}
	ctl_close(&c);
	free(at);
	return x;
}

/* ---- outside ---- */

struct level { /* a directory that is written: lengths of its paths, and how far it is done */
	size_t from_len, to_len;
	json_t *page;
	size_t next;
};
struct out {
	struct ctl *ctl;
	char from[PATHS_ENTRY_MAX],
		to[PATHS_ENTRY_MAX]; /* the entry in hand: in the folder, and here */
	json_int_t at;
	uint64_t restored, skipped, failed;
	uint64_t files, bytes; /* regular files that were written completely */
	struct progress bar;
	struct treewalk walk;
	struct copy_out copy;
	const json_t *entry; /* the answer of "past" that is being written */
	struct wr batch; /* contents of files, each at the "offset" in its description */
	enum exits fetch_failure; /* of that entry; it has been reported */
	enum exits first_failure; /* below the top directory */
};

static json_int_t number(const json_t *o, const char *key)
{
	return json_integer_value(json_object_get(o, key));
}

/* Copy the daemon's stream into a file.  Returns 0 or an errno. */
static int drain(int from, struct copy_out_file *to, struct progress *bar)
{
	static uint8_t buf[1 << 16];

	for (;;) {
		/* Full buffers keep the holes aligned. */
		const ssize_t n = TEMP_FAILURE_RETRY(recv(from, buf, sizeof(buf), MSG_WAITALL));
		const int error =
			n < 0 ? errno : copy_out_write(to, (off_t)to->size, buf, (size_t)n);

		if (error || n <= 0)
			return error;
		bar->bytes += (uint64_t)n;
		progress_draw(bar);
	}
}

/* Read the contents of the files of a page from first on, and set the "offset" of each.  An error
 * only shortens the batch.  The file's own request reports it. */
static void read_batch(struct out *o, const json_t *children, size_t first)
{
	json_auto_t *versions = json_array();
	uint64_t total = 0;
	json_t *file;
	int stream;

	for (size_t k = first; (file = json_object_get(json_array_get(children, k), "file")); k++) {
		const uint64_t size = field_number(file, "size");

		if (size > BATCH_BYTES - total)
			break;
		if (size &&
		    json_array_append_new(
			    versions, json_pack("[s, s, I]", field_text(file, "inode"),
						field_text(file, "version"), (json_int_t)size)) < 0)
			break; /* A gap in the list would give a file another's bytes. */
		field_set_number(file, "offset", total);
		total += size;
	}
	wr_reset(&o->batch);
	if (!total)
		return;
	const json_t *head = json_array_get(versions, 0);
	json_t *what = json_pack("{s:O, s:O, s:O, s:O}", "inode", json_array_get(head, 0),
				 "version", json_array_get(head, 1), "length",
				 json_array_get(head, 2), "then", versions);

	(void)json_array_remove(versions, 0);
	if (stream_start(o->ctl, "past_read", client_path(what, "path", o->from), &stream))
		return;
	uint8_t *to = wr_span(&o->batch, total);
	const ssize_t len = to ? TEMP_FAILURE_RETRY(recv(stream, to, total, MSG_WAITALL)) : 0;

	o->batch.len = (size_t)MAX(len, 0);
	(void)close(stream);
	stream_abandon(o->ctl);
}

/* Find the contents of the current entry in the batch. */
static bool find_in_batch(const struct out *o, struct bytes *ret)
{
	struct rd batch = rd_of(wr_view(&o->batch));

	if (!json_object_get(o->entry, "offset"))
		return false;
	(void)rd_span(&batch, field_number(o->entry, "offset"));
	*ret = rd_bytes(&batch, field_number(o->entry, "size"));
	return !batch.bad;
}

/* Ask for the bytes of a version, and write them into the file. */
static int fetch_bytes(void *arg, struct copy_out_file *file)
{
	struct out *o = arg;
	struct bytes contents;
	int stream;

	if (field_is(o->entry, "version", "0.0"))
		return 0;
	if (find_in_batch(o, &contents))
		return copy_out_write(file, 0, contents.at, contents.len);
	json_t *what = json_pack("{s:s, s:s}", "inode", field_text(o->entry, "inode"), "version",
				 field_text(o->entry, "version"));

	o->fetch_failure =
		stream_start(o->ctl, "past_read", client_path(what, "path", o->from), &stream);
	if (o->fetch_failure)
		return ECANCELED;
	const int error = drain(stream, file, &o->bar);

	(void)close(stream);
	if (error)
		stream_abandon(o->ctl);
	else
		o->fetch_failure = stream_finish(o->ctl, NULL);
	return o->fetch_failure ? ECANCELED : error;
}

/* Return 0 for a special file. */
static enum inode_type type_of(const json_t *entry)
{
	return field_is(entry, "type", "file")      ? TYPE_FILE
	       : field_is(entry, "type", "dir")     ? TYPE_DIR
	       : field_is(entry, "type", "symlink") ? TYPE_SYMLINK
						    : 0;
}

/* Pass the current entry to a function of copy_out.h, and report a failure. */
static enum exits copy_entry(struct out *o, const json_t *entry,
			     int (*step)(struct copy_out *c, const struct copy_out_entry *e))
{
	char target[PATH_MAX], id[80];
	struct copy_out_entry e = {.path = o->to,
				   .attr = {.type = type_of(entry),
					    .mode = (uint32_t)number(entry, "mode"),
					    .has_owner = json_object_get(entry, "uid"),
					    .uid = (uint32_t)number(entry, "uid"),
					    .gid = (uint32_t)number(entry, "gid"),
					    .mtime_ns = number(entry, "mtime_ns")}};
	const json_t *encoded = json_object_get(entry, "xattrs");
	auto_wr xattrs = {0};

	(void)snprintf(id, sizeof(id), "%s %s", field_text(entry, "id"),
		       field_text(entry, "version"));
	/* The history has no link counts, so any entry may have another name. */
	if (json_object_get(entry, "id"))
		e.link_id = bytes_text(id);
	e.target = client_read_path(entry, "target", target, sizeof(target)) ? target : "";
	e.lacks_xattrs = encoded && !ctl_get_bytes(encoded, &xattrs);
	if (!e.lacks_xattrs)
		e.xattrs = wr_view(&xattrs);
	o->entry = entry;
	o->fetch_failure = EXIT_DONE;
	const int error = step(&o->copy, &e);

	if (!error || o->fetch_failure)
		return o->fetch_failure;
	return client_fail(EXIT_FAILED, "cannot %s %s: %s%s", o->copy.failed_to, o->to,
			   strerror(error),
			   error == EEXIST ? ". Choose another directory with --to DIR." : "");
}

/* Write the current entry to the destination. */
static enum exits write_entry(struct out *o, const json_t *entry)
{
	const uint64_t bytes_before = o->bar.bytes;
	struct stat st;

	if (!type_of(entry)) {
		o->skipped++;
		output_warn(
			"skipped %s: a special file (%s) can be restored only inside the folder",
			o->from, field_text(entry, "type"));
		return EXIT_DONE;
	}
	const enum exits x = copy_entry(o, entry, copy_out_create);

	if (type_of(entry) != TYPE_FILE)
		return x;
	caller_use_rights(o->copy.as_root);
	const bool exists = !x && lstat(o->to, &st) == 0;

	caller_use_rights(false);
	if (exists) { /* a hard link has a size, but is not fetched */
		o->files++;
		o->bytes += (uint64_t)st.st_size;
		o->bar.bytes = bytes_before + (uint64_t)st.st_size;
	}
	o->bar.files++;
	progress_draw(&o->bar);
	return x;
}

/* before: the page before, if the entry is a directory of which there is one. */
static enum exits ask_entry(struct out *o, const char *after, const json_t *before, json_t **ret)
{
	json_t *p = client_path(json_pack("{s:b}", "files", true), "path", o->from);

	if (o->at)
		field_set_signed(p, "at", o->at);
	if (before) {
		(void)client_path(p, "after", after);
		field_set_signed(p, "changed", number(before, "changed"));
	}
	return ask(o->ctl, "past", p, ret);
}

static bool add_part(char path[PATHS_ENTRY_MAX], size_t len, const char *name)
{
	return snprintf(path + len, PATHS_ENTRY_MAX - len, "/%s", name) <
	       (int)(PATHS_ENTRY_MAX - len);
}

/* The entry in hand, and if it is a directory, one level more. */
static enum exits take_entry(struct out *o)
{
	json_t *entry;
	enum exits x = ask_entry(o, NULL, NULL, &entry);

	if (x)
		return x;
	if (!o->at) /* of a directory that was removed: all of it as of one moment */
		o->at = number(entry, "at");
	x = write_entry(o, entry);
	o->restored += !x;
	if (x || type_of(entry) != TYPE_DIR) {
		json_decref(entry);
		return x;
	}
	const struct level level = {
		.from_len = strlen(o->from), .to_len = strlen(o->to), .page = entry};

	if (treewalk_enter(&o->walk, &level))
		return EXIT_DONE;
	json_decref(entry);
	return client_fail(EXIT_FAILED, "cannot restore %s: it is more than %d directories deep",
			   o->from, DEPTH_MAX);
}

static enum exits take_child(struct out *o, const struct level *l, const json_t *child)
{
	char name[NAME_MAX + 1];
	const bool named = client_read_path(child, "name", name, sizeof(name));

	if (named)
		treewalk_advance(&o->walk, bytes_text(name));
	if (named && strchr(name, '/')) /* Root must not trust a user's daemon with its paths. */
		return client_fail(EXIT_FAILED,
				   "cannot restore an entry of %s: its name is invalid", o->from);
	if (!named || !add_part(o->from, l->from_len, name) || !add_part(o->to, l->to_len, name))
		return client_fail(EXIT_FAILED,
				   "cannot restore an entry of %s: its path is too long", o->from);
	const json_t *file = json_object_get(child, "file");

	if (type_of(file) != TYPE_FILE)
		return take_entry(o);
	if (!json_object_get(file, "offset"))
		read_batch(o, json_object_get(l->page, "entries"), l->next - 1);
	const enum exits x = write_entry(o, file);

	o->restored += !x;
	return x;
}

static enum exits next_page(struct out *o, struct level *l)
{
	const char *after = (const char *)treewalk_position(&o->walk).at;
	json_t *page;
	const enum exits x = ask_entry(o, after, l->page, &page);

	if (x)
		return x;
	json_decref(l->page);
	l->page = page;
	l->next = 0;
	return EXIT_DONE;
}

/* A failure is counted, and the walk continues. */
static void count_result(struct out *o, enum exits x)
{
	if (!o->first_failure)
		o->first_failure = x;
	o->failed += x != EXIT_DONE;
}

/* The next entry of the deepest directory, its next page, or its end. */
static enum err walk_step(void *arg, struct treewalk *walk, void *dir)
{
	struct out *o = arg;
	struct level *l = dir;
	const json_t *child = json_array_get(json_object_get(l->page, "entries"), l->next++);

	(void)walk;
	o->from[l->from_len] = 0;
	o->to[l->to_len] = 0;
	if (!child && !field_flag(l->page, "more"))
		return ERR_NOENT;
	const enum exits x = child ? take_child(o, l, child) : next_page(o, l);

	count_result(o, x);
	return x && !child ? ERR_NOENT : ERR_OK; /* a page that fails ends its directory */
}

static enum err leave_level(void *arg, void *dir)
{
	struct out *o = arg;
	const struct level *l = dir;

	count_result(o, copy_entry(o, l->page, copy_out_finish_dir));
	json_decref(l->page);
	return ERR_OK;
}

static void report_outside(const struct out *o, const char *path, const char *to)
{
	output_set_text("path", path);
	output_set_text("to", to);
	output_set("restored", json_integer((json_int_t)(o->restored - o->skipped)));
	output_set("skipped", json_integer((json_int_t)o->skipped));
	output_set("failed", json_integer((json_int_t)o->failed));
	output_set("files", json_integer((json_int_t)o->files));
	output_set("bytes", json_integer((json_int_t)o->bytes));
	if (o->restored > o->skipped)
		output_say("restored %s%s into %s: %s, %s", o->failed ? "part of " : "", path, to,
			   format_count(o->files, "file", "files").text,
			   format_bytes(o->bytes).text);
}

/* The bar has the totals, if the daemon has sent them. */
static enum exits restore_outside(struct ctl *ctl, const char *path, const char *to, json_int_t at,
				  const struct progress *bar)
{
	struct out *o = calloc(1, sizeof(*o));
	const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
	auto_fd dir = caller_open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
	enum exits x = EXIT_DONE;

	if (!o || treewalk_init(&o->walk, sizeof(struct level), DEPTH_MAX)) {
		free(o);
		return client_fail(EXIT_FAILED, "out of memory");
	}
	o->ctl = ctl;
	o->at = at;
	o->bar = *bar;
	o->copy = (struct copy_out){.dir = AT_FDCWD, .fill = fetch_bytes, .arg = o};
	o->copy.as_root = client_is_roots(to);
	if (snprintf(o->from, PATHS_ENTRY_MAX, "%s", path) >= PATHS_ENTRY_MAX ||
	    snprintf(o->to, PATHS_ENTRY_MAX, "%s/%s", to, name) >= PATHS_ENTRY_MAX)
		x = client_fail(EXIT_USAGE, "cannot restore into %s: the path is too long", to);
	else
		x = take_entry(o);
	(void)!treewalk_run(&o->walk, &(struct treewalk_visitor){o, walk_step, leave_level});
	o->failed += x != EXIT_DONE;
	progress_end(&o->bar);
	copy_out_end(&o->copy);
	if (dir < 0) /* it may be writable but not readable */
		sync();
	if (dir >= 0 && copy_out_flush(dir, to))
		x = EXIT_FAILED;
	else
		report_outside(o, path, to);
	if (!x)
		x = o->first_failure && o->restored > 1 ? EXIT_PARTLY : o->first_failure;
	treewalk_free(&o->walk);
	wr_fini(&o->batch);
	free(o);
	return x;
}

/* ---- restore ---- */

/* Send the request, and draw the figures that the daemon reports meanwhile (rpc/meter.h). */
static enum exits ask_restore(struct ctl *c, json_t *take_parameters, struct progress *bar,
			      json_t **ret)
{
	struct ctl stream = {.fd = -1, .passed = -1};
	json_t *figures;

	if (!bar->visible)
		return ask(c, "restore", take_parameters, ret);
	const enum exits x = stream_start(c, "restore", take_parameters, &stream.fd);

	if (x)
		return x;
	while (!ctl_receive(&stream, -1, &figures)) {
		bar->files = (uint64_t)number(figures, "files");
		bar->total_files = (uint64_t)number(figures, "total_files");
		bar->bytes = (uint64_t)number(figures, "bytes");
		bar->total_bytes = (uint64_t)number(figures, "total_bytes");
		json_decref(figures);
		progress_draw(bar);
	}
	ctl_close(&stream);
	progress_end(bar);
	return stream_finish(c, ret);
}

/* Report the instant that --at led to.  The answer itself is printed unless outside is set. */
static void report_instant(const json_t *answer, bool outside)
{
	const bool thinned = field_flag(answer, "thinned");
	const int64_t at_ms = number(answer, "at_ms");

	if (outside && json_object_get(answer, "at_ms")) {
		output_set("at_ms", json_integer(at_ms));
		output_set("thinned", json_boolean(thinned));
	}
	if (thinned)
		output_say("  used the state at %s: the history from the time that you gave is "
			   "thinned",
			   wording_time((uint64_t)at_ms).text);
	const json_int_t start_ms = number(answer, "history_start_ms");

	if (start_ms && outside)
		output_set("history_start_ms", json_integer(start_ms));
	if (start_ms)
		output_warn("files may be missing, because this computer lacks the history before "
			    "%s: it has expired or was erased. Another computer may have more.",
			    wording_time((uint64_t)start_ms).text);
}

static void report_passed_over(const json_t *fragment)
{
	char path[PATHS_ENTRY_MAX];

	if (!client_read_path(fragment, "path", path, sizeof(path)))
		return;
	output_say("  passed over a newer version that is unfinished (%s, %s). To restore it "
		   "instead, run: peerfs restore %s --id %s:%s",
		   format_bytes(field_number(fragment, "size")).text,
		   wording_time(field_number(fragment, "time_ms")).text, output_quote(path),
		   field_text(fragment, "inode"), field_text(fragment, "version"));
}

/* Report the fragments that were passed over or restored.  See report_instant() for outside. */
static void report_fragments(const json_t *answer, bool outside)
{
	json_t *passed_over = json_object_get(answer, "passed_over");
	const uint64_t unfinished = field_number(answer, "unfinished");

	if (outside && passed_over)
		output_set("passed_over", json_incref(passed_over));
	if (outside && unfinished)
		output_set("unfinished", json_integer((json_int_t)unfinished));
	for (size_t k = 0; k < json_array_size(passed_over); k++)
		report_passed_over(json_array_get(passed_over, k));
	if (unfinished)
		output_warn(
			"%s still being written at that time, and may be incomplete",
			format_count(unfinished, "restored file was", "restored files were").text);
}

/* Report the files that are back, although no keeper has confirmed their contents. */
static enum exits report_unconfirmed(const char *path, const json_t *answer)
{
	const uint64_t count = field_number(answer, "unconfirmed");
	const struct phrase files = format_count(count, "restored file", "restored files");

	if (!count)
		return EXIT_DONE;
	if (count == field_number(answer, "unavailable"))
		return client_fail(EXIT_PARTLY,
				   "the contents of %s are not confirmed, because %s no longer has "
				   "them. If another computer may have them, connect it. To see "
				   "which files cannot be read, run: peerfs status",
				   files.text, field_text(answer, "keeper"));
	return client_fail(
		EXIT_PARTLY,
		"the contents of %s are not confirmed, because the computer that keeps them has "
		"not answered. To finish, connect %s, and run: peerfs wait --ready %s",
		files.text, field_text(answer, "keeper"), output_quote(path));
}

/* *time_ms gets the time of the restored state. */
static enum exits run_restore(struct ctl *c, const char *path, const char *to, json_int_t at,
			      bool is_now, int64_t *time_ms)
{
	struct progress bar = progress_start("Restoring");
	json_t *p = client_path(json_object(), "path", path), *answer;

	if (at)
		field_set_signed(p, "at", at);
	field_set_flag(p, "now", is_now);
	if (to)
		(void)client_path(p, "to", to);
	enum exits x = ask_restore(c, p, &bar, &answer);

	if (x)
		return x;
	bool outside = to && field_flag(answer, "outside");

	*time_ms = number(answer, "time_ms");
	if (json_object_get(answer, "at_ms"))
		at = (json_int_t)hlc_last_of_ms(number(answer, "at_ms"));
	if (outside)
		x = restore_outside(c, path, to, at, &bar);
	else if (output_is_json())
		output_document(answer);
	else
		show_restored(path, answer);
	if (outside && (!x || x == EXIT_PARTLY) && number(answer, "time_ms"))
		output_say("  as of %s", wording_time(field_number(answer, "time_ms")).text);
	report_instant(answer, outside);
	report_fragments(answer, outside);
	const json_int_t left_out = number(answer, "left_out");

	if (left_out && outside)
		output_set("left_out", json_integer(left_out));
	if (left_out) {
		output_say(
			"  left out %lld %s removed earlier. For a list, run: peerfs versions %s",
			left_out, left_out == 1 ? "entry" : "entries", output_quote(path));
		output_say("  To get the most recent, run: peerfs restore %s --at '%s' --to DIR",
			   output_quote(path),
			   wording_time(field_number(answer, "left_out_ms")).text);
	}
	if (!x)
		x = report_unconfirmed(to ? to : path, answer);
	json_decref(answer);
	return x;
}

/* A directory that is there, as an absolute path; the caller frees it.  NULL and said. */
static char *directory(const char *to, enum exits *x)
{
	struct stat st;

	caller_use_rights(caller_owns(to));
	char *dir = realpath(to, NULL);
	const bool is_directory = dir && stat(dir, &st) == 0 && S_ISDIR(st.st_mode);

	caller_use_rights(false);
	*x = EXIT_NO_SUCH;
	if (!dir) {
		(void)client_fail(*x, "cannot restore into %s: %s", to, strerror(errno));
		return NULL;
	}
	if (is_directory && strlen(dir) < PATHS_ENTRY_MAX)
		return dir;
	*x = client_fail(EXIT_USAGE, "cannot restore into %s: it is not a directory", to);
	free(dir);
	return NULL;
}

/* Return true if the result of a restore is a directory. */
static bool is_restored_dir(const struct personal_restore *r)
{
	const char *slash = strrchr(r->path, '/');
	auto_free char *copy = NULL;
	struct stat st;

	if (r->to && asprintf(&copy, "%s/%s", r->to, slash ? slash + 1 : r->path) < 0)
		return false;
	caller_use_rights(r->to && caller_owns(r->to));
	const bool is = lstat(r->to ? copy : r->path, &st) == 0 && S_ISDIR(st.st_mode);

	caller_use_rights(false);
	return is;
}

static enum exits restore_personal_below(const struct personal_restore *r)
{
	const enum exits x = r->from ? personal_question_restore(r) : personal_restore_below(r);

	if (!r->papers)
		show_personal_advise_restore_dir(r->path);
	return x;
}

/* Restore the shared entries at a path, and the personal ones. */
static enum exits restore_both(struct ctl *c, struct personal_restore r, bool is_now)
{
	const json_int_t at = r.at_ms ? (json_int_t)hlc_last_of_ms(r.at_ms) : 0;
	const bool wants_personal = r.from || r.papers;
	enum exits x = EXIT_DONE;

	if (is_now)
		r.at_ms = INT64_MAX;
	if (personal_restore_file(&r, &x)) {
		if (x == EXIT_NO_SUCH && !r.papers)
			show_personal_advise_restore(r.path);
		return x;
	}
	if (wants_personal && !r.to && is_restored_dir(&r))
		return restore_personal_below(&r);
	if (wants_personal)
		return client_fail(
			EXIT_USAGE,
			"cannot restore %s: --from and --paper are for a personal file, or "
			"without --to for those in a directory that exists",
			r.path);
	x = run_restore(c, r.path, r.to, at, is_now, &r.removed_ms);
	if (x == EXIT_NO_SUCH)
		show_personal_advise_restore(r.path);
	if ((x && x != EXIT_PARTLY) || !is_restored_dir(&r))
		return x;
	const enum exits personal = restore_personal_below(&r);

	return x ? x : personal;
}

enum exits undo_restore(const char *path, const struct undo_options *options)
{
	const int64_t now_ms = clock_wall_ms();
	const char *at = options->at;
	char *dir = NULL;
	int64_t ms = 0;
	struct ctl c;
	enum exits x = EXIT_DONE;

	if (at && !when_parse(at, now_ms, &ms))
		return client_fail(EXIT_USAGE, "--at \"%s\" is not a time: %s", at,
				   when_refusal(at, now_ms));
	if (options->to && !(dir = directory(options->to, &x)))
		return x;
	char *from = connect_at(path, &c, &x);

	if (from) {
		x = restore_both(
			&c,
			(struct personal_restore){from, dir, ms, options->from, options->papers, 0},
			ms == now_ms);
		ctl_close(&c);
	}
	free(from);
	free(dir);
	return x;
}

enum exits undo_restore_version(const char *path, const char *id)
{
	const char *colon = strchr(id, ':');
	json_auto_t *answer = NULL;
	enum exits x = EXIT_DONE;

	if (!colon || id[strspn(id, "0123456789abcdef.:")])
		return client_fail(
			EXIT_USAGE,
			"invalid --id \"%s\": expected INODE:VERSION. To list them, run: "
			"peerfs versions --json %s",
			id, output_quote(path));
	auto_free char *entry = client_entry(path, &x);

	if (!entry)
		return x;
	json_t *version =
		json_pack("{s:s%, s:s}", "inode", id, (size_t)(colon - id), "version", colon + 1);

	x = client_once(false, "put_back", client_path(version, "path", entry), &answer);
	if (x)
		return x;
	if (output_is_json())
		output_document(answer);
	else
		show_restored(entry, answer);
	return report_unconfirmed(entry, answer);
}

static enum exits report_git_objects(const json_t *answer)
{
	const struct phrase count =
		format_count(field_number(answer, "git_objects"), "git object", "git objects");
	const char *example = output_quote(field_text(answer, "first_git_object"));

	if (!field_text(answer, "git_command")[0])
		return client_fail(EXIT_PARTLY,
				   "cannot restore %s, such as %s: no complete state of the "
				   "repository was found on this computer. Try on a computer with "
				   "a full copy, or clone it again.",
				   count.text, example);
	return client_fail(EXIT_PARTLY,
			   "cannot restore %s, such as %s. Replace %s with its last complete "
			   "state, which lacks the later commits. To get that state, run: %s",
			   count.text, example, output_quote(field_text(answer, "git_directory")),
			   field_text(answer, "git_command"));
}

/* A lost device seems connected until its session times out. */
static enum exits report_unchecked(const json_t *answer)
{
	const struct phrase count =
		format_count(field_number(answer, "unchecked"), "file", "files");

	if (field_flag(answer, "author_failed"))
		return client_fail(
			EXIT_PARTLY,
			"%s may still be unreadable: a computer seems connected, but does not "
			"supply its files. Run this again when it has disconnected.",
			count.text);
	output_warn("did not check %s that a connected computer wrote and should still have",
		    count.text);
	return EXIT_DONE;
}

static enum exits report_lost(const json_t *answer, uint64_t count)
{
	json_auto_t *deletions = show_lost_describe_deletions(answer);
	const struct phrase files = format_count(count, "unreadable file", "unreadable files");

	if (json_string_length(deletions))
		problem_print_wrapped(0, json_string_value(deletions));
	show_lost_print_fixes(answer, "  ");
	if (field_flag(answer, "alone"))
		return client_fail(EXIT_PARTLY,
				   "cannot restore %s, such as %s: this computer has no earlier "
				   "version, and no other computer is left. If the computer that "
				   "wrote the file is lost, remove the file.",
				   files.text, output_quote(field_text(answer, "first_failed")));
	return client_fail(EXIT_PARTLY,
			   "cannot restore %s, such as %s: no connected computer has an earlier "
			   "version that this one knows of. A computer with a full copy may know "
			   "more, so try there too. If none has a version, and the computer that "
			   "wrote the file is lost, remove the file.",
			   files.text, output_quote(field_text(answer, "first_failed")));
}

enum exits undo_restore_unreadable(const char *path)
{
	enum exits x = EXIT_DONE;
	json_t *answer;
	struct ctl c;
	char *from = connect_at(path, &c, &x);

	if (!from)
		return x;
	x = ask(&c, "restore_unreadable", client_path(json_object(), "path", from), &answer);
	ctl_close(&c);
	free(from);
	if (x)
		return x;
	const uint64_t restored = (uint64_t)number(answer, "restored");
	const uint64_t failed = (uint64_t)number(answer, "failed");
	const uint64_t git_objects = field_number(answer, "git_objects");
	const uint64_t removed = field_number(answer, "removed_copies");
	const uint64_t waiting = (uint64_t)number(answer, "waiting");

	if (output_is_json())
		output_document(answer);
	else if (restored || !removed)
		output_say("returned %s to the last readable version",
			   format_count(restored, "file", "files").text);
	report_fragments(answer, false);
	if (removed)
		output_say("removed %s", format_count(removed, "unreadable conflict copy",
						      "unreadable conflict copies")
						 .text);
	if (field_number(answer, "conflicts"))
		output_say("%s, because a computer may still have the contents. Such a file does "
			   "not count as safe until that computer returns, or you retire it and "
			   "run this again. To list them, run: peerfs conflicts",
			   format_count(field_number(answer, "conflicts"),
					"newer version stays as a conflict copy",
					"newer versions stay as conflict copies")
				   .text);
	if (field_number(answer, "awaited"))
		output_say("%s will come back if a computer with the contents returns",
			   format_count(field_number(answer, "awaited"), "newer version",
					"newer versions")
				   .text);
	if (field_number(answer, "unchecked"))
		x = report_unchecked(answer);
	if (git_objects)
		x = report_git_objects(answer);
	if (failed > git_objects)
		x = report_lost(answer, failed - git_objects);
	if (waiting)
		x = client_fail(EXIT_PARTLY,
				"did not restore %s: the full copy on %s may have a newer version, "
				"but is not connected. Switch that computer on. If it is gone for "
				"good, run this on an admin and try again: peerfs retire %s %s",
				format_count(waiting, "unreadable file", "unreadable files").text,
				field_text(answer, "keeper"),
				output_quote(field_text(answer, "keeper")),
				output_quote(field_text(answer, "folder")));
	json_decref(answer);
	return x;
}
