// SPDX-License-Identifier: MIT
/* adopt_start.c - the steps that "create --adopt" and "join --adopt" share */
#include "cli/members/plan/adopt_start.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/adopt/adopt_foreign.h"
#include "cli/adopt/adopt_watcher.h"
#include "cli/adopt/adoption.h"
#include "cli/client/locate.h"
#include "cli/client/nesting.h"
#include "cli/client/point.h"
#include "cli/members/plan/setup_resume.h"
#include "cli/mounts/mounting.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <sys/stat.h>

static enum exits save(struct adopt_record *r)
{
	const enum err e = adopt_record_save(r);

	if (!e)
		return EXIT_DONE;
	return client_fail(
		e == ERR_NOSPC ? EXIT_NO_SPACE : EXIT_FAILED,
		"cannot adopt %s: its progress cannot be saved in the data directory: %s", r->dir,
		err_text(e));
}

/* ---- continuing ---- */

struct search {
	const struct adopt_resume *wanted;
	char dir[PATHS_MAX];
	struct adopt_record found;
};

static bool find_record(void *arg, const struct located *folder)
{
	struct search *s = arg;
	struct adopt_record r = {0};

	if (s->wanted->folder && strcmp(s->wanted->folder, folder->name) != 0)
		return false;
	while (adopt_record_next(folder->name, r.number, &r))
		if (strcmp(r.dir, s->dir) == 0 && !adopt_record_is_stray(&r))
			s->found = r;
	return s->found.number != 0;
}

static enum exits resume(const struct paths *p, struct adopt_record *r,
			 const struct adopt_resume *wanted)
{
	const bool has_source = adopt_record_has_source(r);

	if (adopt_record_is_running(r))
		return client_fail(EXIT_FAILED,
				   "another command is adopting %s. Wait for it to end.", r->dir);
	r->move = wanted->move;
	if (wanted->choice != SETUP_UNDECIDED)
		r->keep = wanted->choice == SETUP_KEEP;
	if (has_source)
		r->state = ADOPT_STARTED;
	else if (adopt_aside_inspect(r->dir) == ADOPT_DIR_HAS_FILES)
		r->state = ADOPT_PLANNED; /* as stray files they would be removed without --move */
	enum exits x = save(r);

	if (!x)
		x = mounting_mount(p, &(struct mount_request){
					      .name = r->folder, .dir = r->dir, .adopt = true});
	if (!x && !has_source && r->state != ADOPT_PLANNED)
		output_say("the files of %s have been adopted already", r->dir);
	if (!x && setup_resume_is_due(r->folder))
		return setup_resume(r->folder, wanted->choice);
	if (x || !r->keep)
		return x;
	return setup_finish(&(struct setup){
		.choice = SETUP_KEEP, .folder = r->folder, .dir = r->dir, .is_new = r->new_folder});
}

bool adopt_start_resume(const struct adopt_resume *wanted, enum exits *ret)
{
	struct search s = {.wanted = wanted};
	static struct paths p; /* too large for the stack */
	struct ctl c;

	*ret = client_absolute(wanted->dir, s.dir);
	if (*ret || !locate_each(find_record, &s))
		return *ret != EXIT_DONE;
	/* A pairing code does not name its folder, so it can only mean an unfinished adoption. */
	if (!wanted->folder && !wanted->folder_id && s.found.state == ADOPT_DONE)
		return false;
	*ret = client_paths(&p);
	if (!*ret)
		*ret = client_connect(&p, true, &c);
	if (*ret)
		return true;
	json_auto_t *folder = client_peek(&c, "folder", json_pack("{s:s}", "name", s.found.folder));
	const bool matches = folder && (!wanted->folder_id ||
					strcmp(field_text(folder, "id"), wanted->folder_id) == 0);

	ctl_close(&c);
	if (matches)
		*ret = resume(&p, &s.found, wanted);
	return matches;
}

/* ---- starting ---- */

static enum exits check_rename(const struct adopt_record *r)
{
	char parent[PATHS_MAX];
	struct stat st;

	if (lstat(r->source, &st) == 0)
		return client_fail(EXIT_FAILED,
				   "cannot adopt %s: its files would be moved to %s, which exists. "
				   "Rename or remove that, then run the command again.",
				   r->dir, r->source);
	if (errno != ENOENT)
		return client_fail(EXIT_FAILED, "cannot adopt %s: cannot use the name %s: %s",
				   r->dir, r->source, strerror(errno));
	(void)snprintf(parent, sizeof(parent), "%.*s", (int)MAX(strrchr(r->dir, '/') - r->dir, 1),
		       r->dir);
	if (faccessat(AT_FDCWD, parent, W_OK | X_OK, AT_EACCESS) < 0)
		return client_fail(EXIT_FAILED,
				   "cannot adopt %s: it must be renamed, and %s is not writable. "
				   "Move the files into a directory inside it, and adopt that.",
				   r->dir, parent);
	return EXIT_DONE;
}

static enum exits check_mount(const char *dir)
{
	char text[POINT_TEXT];

	if (!client_is_utf8(dir))
		return client_fail(EXIT_USAGE, "cannot adopt %s: the path is not UTF-8. Rename it.",
				   dir);
	if (mount_check_system(&(struct attach_options){0}, text, sizeof(text)))
		return client_fail(EXIT_FAILED, "%s", text);
	const enum err e = mount_check_dir(dir, text, sizeof(text));

	return e && e != ERR_NOTEMPTY ? client_fail(EXIT_FAILED, "%s", text) : nesting_check(dir);
}

enum exits adopt_start_check(const char *dir, bool move, struct adopt_start *ret)
{
	struct adopt_record *r = &ret->record;

	*ret = (struct adopt_start){.record = {.state = ADOPT_PLANNED, .move = move}};
	enum exits x = client_absolute(dir, r->dir);

	if (x)
		return x;
	const enum adopt_occupant occupant = adopt_aside_inspect(r->dir);

	if (occupant == ADOPT_DIR_MOUNT_POINT)
		return client_fail(EXIT_FAILED,
				   "cannot adopt %s: it is a mount point, so it cannot be renamed. "
				   "Move the files into a directory inside it, and adopt that.",
				   r->dir);
	if (occupant != ADOPT_DIR_HAS_FILES) /* mounting reports what else may be wrong */
		return EXIT_DONE;
	if (snprintf(r->source, sizeof(r->source), "%s" ADOPT_SUFFIX, r->dir) >=
	    (int)sizeof(r->source))
		return client_fail(EXIT_USAGE, "cannot adopt %s: the path is too long", r->dir);
	/* A person sees the name in the plan, but a script relies on the usual one. */
	if (confirm_is_typed() && !adopt_aside_choose_source(r, r->dir, ADOPT_SUFFIX))
		return client_fail(EXIT_FAILED, "cannot adopt %s: cannot use the name %s", r->dir,
				   r->source);
	x = adopt_aside_check(r->dir);
	if (!x)
		x = adopt_watcher_check(r->dir);
	if (!x)
		x = check_mount(r->dir);
	if (!x)
		x = check_rename(r);
	if (x)
		return x;
	ret->has_files = true;
	adopt_foreign_warn(r->dir);
	adopt_space_measure(r->dir, &ret->size);
	return EXIT_DONE;
}

void adopt_start_propose_rules(struct adopt_start *s)
{
	if (!s->has_files)
		return;
	s->copies_stignore = s->has_stignore = adopt_foreign_has_rules(s->record.dir);
	adopt_gitignore_find(s->record.dir, &s->proposal);
	s->ignoring = ADOPT_IGNORE_TOOLS;
}

void adopt_start_fini(struct adopt_start *s)
{
	adopt_gitignore_fini(&s->proposal);
}

enum exits adopt_start_plan(struct adopt_start *s, struct ctl *c, const char *folder)
{
	struct adopt_record *r = &s->record;

	if (!conf_folder_name_ok(folder)) /* the daemon will refuse it, and say why */
		return EXIT_DONE;
	json_t *existing = c ? client_peek(c, "folder", json_pack("{s:s}", "name", folder)) : NULL;

	if (existing) { /* the daemon will refuse; a record would send the files into this one */
		json_decref(existing);
		return EXIT_DONE;
	}
	(void)snprintf(r->folder, sizeof(r->folder), "%s", folder);
	enum exits x = adopt_space_check(r, r->dir, &s->size);

	if (!x && s->copies_stignore)
		x = adopt_foreign_copy_rules(r->dir);
	if (!x)
		x = adopt_gitignore_apply(r->dir, &s->proposal, s->ignoring, r->new_folder);
	return x ? x : save(r);
}

void adopt_start_cancel(const struct adopt_start *s)
{
	if (s->record.number)
		adopt_record_delete(&s->record);
}

void adopt_start_forget_others(const struct adopt_start *s, const char *folder)
{
	struct adopt_record r = {0};

	while (adopt_record_next(folder, r.number, &r))
		if (r.number != s->record.number)
			adopt_record_delete(&r);
}

/* Rename the directory and mount the folder.  After a failure the files are back in place. */
static enum exits replace_by_mount(const struct adopt_record *r, struct ctl *c,
				   const struct paths *p)
{
	char key[CONF_TEXT], why[CONF_WHY], dir[PATHS_MAX];
	auto_lock lock = mount_state_lock(p);
	bool made;

	/* After a crash, "mount --adopt" must know the place.  Mounting reports a failure. */
	(void)snprintf(key, sizeof(key), "folder.%s.mount", r->folder);
	(void)!conf_set(p->config, key, r->dir, why, sizeof(why));
	const int error = adopt_aside_rename(r);

	if (error)
		return client_fail(EXIT_FAILED, "cannot move %s to %s: %s", r->dir, r->source,
				   strerror(error));
	enum exits x = point_prepare(r->dir, dir, &made);

	if (!x)
		x = point_attach(c, p, r->folder, dir);
	if (x && rename(r->source, r->dir) < 0)
		output_warn("your files are in %s, and cannot be moved back: %s", r->source,
			    strerror(errno));
	return x;
}

enum exits adopt_start_run(struct adopt_start *s, struct ctl *c, const struct paths *p, bool keeps)
{
	struct adopt_record *r = &s->record;
	const char *did = r->new_folder ? "created" : "joined";

	if (!r->number || replace_by_mount(r, c, p))
		return client_fail(
			EXIT_PARTLY,
			"%s \"%s\", but could not mount it. Run: peerfs mount %s %s --adopt", did,
			r->folder, r->folder, output_quote(r->dir));
	(void)point_tell(EXIT_DONE, did, r->folder, r->dir);
	s->is_mounted = true;
	if (!confirm_is_typed()) /* Otherwise the plan has said so. */
		output_say("your files are in %s, and are being %s from there", r->source,
			   r->move ? "moved" : "copied");
	(void)fflush(stdout);
	adopt_aside_warn_cwd(r);
	r->keep = keeps;
	const enum exits x = keeps ? save(r) : EXIT_DONE;

	return x ? x : adoption_run(r, r->dir, &s->size);
}
