// SPDX-License-Identifier: MIT
/* plan_dir.c - choose the directories of a plan's folders: see plan_dir.h */
#include "cli/members/plan/plan_dir.h"
#include "base/cleanup.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/client/point.h"
#include "cli/members/folder_place.h"
#include "cli/members/offering.h"
#include "cli/members/plan/lone_folder.h"
#include "cli/term/dialog.h"
#include "mount/attach.h"
#include "os/dirsync.h"
#include "os/field.h"
#include <sys/stat.h>

/* The other folders of the plan are not mounted yet, but their directories are taken. */
static enum place_state inspect(const struct place_facts *facts, const char *dir)
{
	const struct plan *p = facts->arg;

	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		if (f->name == facts->name || !f->dir[0])
			continue;
		if (paths_is_within(dir, f->dir) || paths_is_within(f->dir, dir))
			return PLACE_UNUSABLE;
	}
	return folder_place_inspect(facts, dir);
}

static struct place_facts facts_of(const struct plan *p, const struct plan_folder *f)
{
	return (struct place_facts){.audience = plan_state_audience(p),
				    .is_by_code = p->given->is_by_code,
				    .is_known = f->known != NULL,
				    .can_merge = true,
				    .parent = p->parent,
				    .name = f->name,
				    .search_path = getenv("PATH"),
				    .inspect = inspect,
				    .arg = p};
}

static bool is_inviter_own(const struct plan *p)
{
	if (p->given->admit) /* The user has the folder's recovery key. */
		return true;
	return p->trusts_inviter != PLAN_OFF || offering_is_own(&p->folders->invitation.admin);
}

static enum plan_consent propose_adoption(const struct plan *p, const struct plan_folder *f)
{
	if (p->given->adopt)
		return PLAN_ON;
	if (p->kind == PLAN_CREATE) /* The folder has no other member yet. */
		return PLAN_ON;
	if (f->merged[0]) /* The user has asked for it, and confirms it once more. */
		return PLAN_PROPOSED;
	/* On the page, one click confirms the plan, so sharing with another person takes two. */
	return dialog_is_open() && !is_inviter_own(p) ? PLAN_OFF : PLAN_PROPOSED; /* I1 */
}

/* Make an absolute path the wanted directory.  Returns false if it cannot be mounted on. */
static bool want_dir(const struct plan *p, struct plan_folder *f, const char *dir)
{
	const struct place_facts facts = facts_of(p, f);
	const enum place_state place = inspect(&facts, dir);
	const bool can_write = p->kind == PLAN_CREATE || f->invitation.role >= ROLE_WRITER;
	struct adopt_start found = {0};

	if (place == PLACE_UNUSABLE)
		return false;
	if (place == PLACE_HAS_FILES) {
		if (!p->asks || !can_write || adopt_start_check(dir, p->given->move, &found))
			return false;
		adopt_start_propose_rules(&found);
	}
	adopt_start_fini(&f->adoption);
	f->adoption = found;
	f->adopts = found.has_files ? propose_adoption(p, f) : PLAN_OFF;
	f->moves = PLAN_OFF;
	(void)snprintf(f->wanted_dir, sizeof(f->wanted_dir), "%s", dir);
	return true;
}

static bool is_other_folder(const struct plan *p, const struct plan_folder *folder, const char *dir)
{
	struct located other;

	for (const struct plan_folder *f = p->folders; f < p->end; f++)
		if (f != folder && strcmp(f->dir, dir) == 0)
			return true;
	return locate_by_path(dir, &other);
}

/* Find out why folder_place_choose() has given dir a number, if it has (I7). */
static enum plan_obstacle find_obstacle(const struct plan *p, const struct plan_folder *f,
					enum place_reason reason, const char *dir)
{
	const struct place_facts facts = facts_of(p, f);
	char usual[PATHS_MAX];

	if (reason != PLACE_BESIDE)
		return PLAN_NO_OBSTACLE;
	folder_place_without_number(dir, usual);
	const enum place_state state = inspect(&facts, usual);

	if (state == PLACE_HAS_FILES)
		return PLAN_HAS_FILES;
	if (state != PLACE_UNUSABLE)
		return PLAN_IS_RESERVED;
	return is_other_folder(p, f, usual) ? PLAN_IS_FOLDER : PLAN_IS_UNUSABLE;
}

static enum exits lacks_place(const struct plan_folder *f)
{
	return client_fail(EXIT_FAILED, "cannot find a place for \"%s\". Name another directory.",
			   f->name);
}

const char *plan_dir_home(void)
{
	const char *home = getenv("HOME");
	struct located folder;

	if (!home || home[0] != '/' || locate_by_path(home, &folder))
		return ".";
	return access(home, W_OK) == 0 ? home : "."; /* The user of a service may have none. */
}

const char *plan_dir_recovery_home(void)
{
	return adopt_aside_inspect(".") == ADOPT_DIR_VACANT ? "." : plan_dir_home();
}

static const char *usual_parent(const struct plan *p)
{
	if (!p->is_typed)
		return ".";
	return p->given->admit && !dialog_is_open() ? plan_dir_recovery_home() : plan_dir_home();
}

static enum exits find_parent(struct plan *p)
{
	const char *dir = p->given->dir ? p->given->dir : usual_parent(p);
	struct located folder;

	if (locate_by_path(dir, &folder))
		return client_fail(
			EXIT_USAGE,
			"cannot put folders inside the folder \"%s\". Name another directory.",
			folder.name);
	auto_free char *real =
		dirsync_mkdir(dir, 0755) == 0 || errno == EEXIST ? realpath(dir, NULL) : NULL;

	if (!real)
		return client_fail(EXIT_FAILED, "cannot use %s: %s", dir, strerror(errno));
	(void)snprintf(p->parent, sizeof(p->parent), "%s", real[1] ? real : "");
	return EXIT_DONE;
}

enum exits plan_dir_propose(struct plan *p, struct plan_folder *f)
{
	struct place_facts facts = facts_of(p, f);
	char dir[PATHS_MAX];

	assert(!f->is_finished); /* I2 */
	const enum exits x = find_parent(p);

	if (x)
		return x;
	facts.is_own = is_inviter_own(p);
	facts.typed = f == p->folders && p->given->first_name ? f->name : p->given->name;
	facts.sent = f->place;
	f->is_dir_proposed = true;
	enum place_reason reason = folder_place_choose(&facts, dir);

	if (!reason || (strcmp(dir, f->wanted_dir) != 0 && !want_dir(p, f, dir))) {
		facts.can_merge = false; /* The files there cannot be adopted. */
		reason = folder_place_choose(&facts, dir);
		if (!reason || !want_dir(p, f, dir))
			return lacks_place(f);
	}
	f->obstacle = find_obstacle(p, f, reason, dir);
	return EXIT_DONE;
}

static enum exits take_dir(const struct plan *p, struct plan_folder *f, const char *dir,
			   enum plan_obstacle obstacle)
{
	if (!want_dir(p, f, dir))
		return client_fail(
			EXIT_USAGE,
			"cannot use %s. Name a new or empty directory outside the other folders.",
			dir);
	f->is_dir_proposed = false;
	f->obstacle = obstacle;
	return EXIT_DONE;
}

/* Find the status of a mounted folder.  *status holds the result, and must be released. */
static const json_t *find_mounted(const char *key, const char *value, json_t **status)
{
	*status = peek_daemon("status", NULL);
	const json_t *folders = json_object_get(*status, "folders");

	for (size_t k = 0; k < json_array_size(folders); k++) {
		const json_t *folder = json_array_get(folders, k);

		if (field_text(folder, "mount")[0] && field_is(folder, key, value))
			return folder;
	}
	return NULL;
}

bool plan_dir_find_mount(const char *name, char ret[PATHS_MAX])
{
	json_auto_t *status = NULL;
	const json_t *folder = find_mounted("name", name, &status);

	(void)snprintf(ret, PATHS_MAX, "%s", field_text(folder, "mount"));
	return folder != NULL;
}

/* Return true if dir is the mount of a folder that this device may be joining again. */
static bool may_return_to(const struct plan_folder *f, const char *dir)
{
	char id[2 * sizeof(f->invitation.folder.b) + 1];
	json_auto_t *status = NULL;

	if (!mount_connection(dir) || mount_is_dead(dir))
		return false;
	const json_t *folder = find_mounted("mount", dir, &status);

	ids_hex(BYTES_OF(f->invitation.folder.b), id);
	return field_flag(folder, "retired") || field_flag(folder, "revoked") ||
	       field_is(folder, "id", id);
}

/* Take a directory that must be new or empty, and create it. */
static enum exits prepare_dir(const struct plan *p, struct plan_folder *f, const char *arg)
{
	enum exits x = client_absolute(arg, f->dir);
	bool made = false;

	if (!x && (p->kind == PLAN_CREATE || !may_return_to(f, f->dir)))
		x = point_prepare(arg, f->dir, &made);
	if (x) {
		f->dir[0] = 0;
		return x;
	}
	f->is_prepared = true;
	f->made_dir = made;
	memcpy(f->wanted_dir, f->dir, sizeof(f->dir));
	return EXIT_DONE;
}

static enum exits check_given_dir(struct plan *p, bool can_write)
{
	const struct invite_join *given = p->given;
	const bool may_propose = p->asks && can_write;
	struct plan_folder *f = p->folders;
	char dir[PATHS_MAX];
	enum exits x = client_absolute(given->dir, dir);

	if (x)
		return x;
	if (given->adopt || (may_propose && adopt_aside_inspect(dir) == ADOPT_DIR_HAS_FILES))
		x = adopt_start_check(dir, given->move, &f->adoption);
	if (x || !f->adoption.has_files)
		return x ? x : prepare_dir(p, f, given->dir);
	if (p->asks)
		adopt_start_propose_rules(&f->adoption);
	memcpy(f->wanted_dir, dir, sizeof(dir));
	return EXIT_DONE;
}

/* Offer to merge a folder that is mounted on dir.  After a yes, set f->merged and return true. */
static bool ask_to_merge(const struct plan *p, struct plan_folder *f, const char *dir,
			 struct lone_facts facts)
{
	char id[2 * sizeof(f->invitation.folder.b) + 1];
	json_auto_t *status = NULL;

	if (adopt_aside_inspect(dir) != ADOPT_DIR_FOLDER)
		return false;
	const json_t *folder = find_mounted("mount", dir, &status);

	facts.is_typed = p->is_typed;
	for (const struct plan_folder *joined = p->folders; joined <= f; joined++) {
		ids_hex(BYTES_OF(joined->invitation.folder.b), id);
		facts.is_joined |= field_is(folder, "id", id);
	}
	if (!lone_folder_ask(folder, facts, p->given->inviter))
		return false;
	(void)snprintf(f->merged, sizeof(f->merged), "%s", field_text(folder, "name"));
	return true;
}

enum exits plan_dir_check_given(struct plan *p, const struct invitation *invitation)
{
	const bool can_write = !invitation || invitation->role >= ROLE_WRITER;
	const struct lone_facts facts = {.can_write = can_write, .is_place_typed = true};
	char dir[PATHS_MAX];

	assert(p->kind != PLAN_JOIN_LIST && p->given->dir);
	const enum exits x = client_absolute(p->given->dir, dir);

	if (x)
		return x;
	if (invitation)
		p->folders->invitation = *invitation;
	/* The folder there is left only when the pairing has succeeded. */
	if (p->kind == PLAN_JOIN && ask_to_merge(p, p->folders, dir, facts))
		return EXIT_DONE;
	return check_given_dir(p, can_write);
}

/* Scripts rely on a directory with the folder's name, and on an error if that is in use. */
static enum exits take_named_dir(const struct plan *p, struct plan_folder *f)
{
	/* The name is the inviter's choice, and must make nothing hidden. */
	if (conf_folder_name_ok(f->name))
		f->dir_error = prepare_dir(p, f, f->name);
	else
		f->dir_error = client_fail(EXIT_USAGE, "cannot join: the folder's name is not "
						       "valid on this computer. Add --name NAME.");
	return p->given->is_by_code ? EXIT_DONE : f->dir_error; /* a code works only once */
}

enum exits plan_dir_choose(struct plan *p, struct plan_folder *f)
{
	const struct invite_join *given = p->given;

	if (p->kind != PLAN_JOIN_LIST && given->dir) { /* plan_dir_check_given() has taken it */
		f->adopts = f->adoption.has_files ? propose_adoption(p, f) : PLAN_OFF;
		return EXIT_DONE;
	}
	if (plan_state_is_helper(f) || f->is_finished)
		return EXIT_DONE;
	if (f == p->folders && given->first_dir)
		return take_dir(p, f, given->first_dir, PLAN_NO_OBSTACLE);
	if (given->is_for_guest && given->is_for_guest(&f->invitation.folder))
		return EXIT_DONE;
	if (!given->dir && (given->no_mount || !mount_is_possible()))
		return EXIT_DONE;
	if (p->kind == PLAN_JOIN && !p->is_typed)
		return take_named_dir(p, f);
	return plan_dir_propose(p, f);
}

enum exits plan_dir_derive(const struct plan *p, const struct plan_folder *f, char ret[PATHS_MAX])
{
	const struct place_facts facts = facts_of(p, f);

	memcpy(ret, f->wanted_dir, PATHS_MAX);
	if (!f->adoption.has_files || f->adopts != PLAN_OFF)
		return EXIT_DONE;
	return folder_place_find_beside(&facts, f->wanted_dir, ret) ? EXIT_DONE : lacks_place(f);
}

/* Make a typed directory absolute.  The home directory itself means a place in it. */
static enum exits resolve_typed(const struct plan *p, const struct plan_folder *f,
				const char *typed, char ret[PATHS_MAX],
				enum plan_obstacle *ret_obstacle)
{
	const char *home = getenv("HOME");
	char path[PATHS_MAX];

	if (!folder_place_parse_typed(typed, home, path))
		return client_fail(
			EXIT_USAGE,
			"cannot read the path %.200s. Close its quotes, and use \"~\" only "
			"for your own home directory.",
			typed);
	const enum exits x = client_absolute(path, ret);
	auto_free char *real = x ? NULL : realpath(ret, NULL);
	auto_free char *real_home = real && home ? realpath(home, NULL) : NULL;

	if (!real_home || strcmp(real, real_home) != 0)
		return x;
	struct place_facts facts = facts_of(p, f);

	facts.parent = real;
	facts.is_known = true; /* The user has asked for the home, with its standard directories. */
	facts.is_own = p->kind == PLAN_CREATE;
	const enum place_reason reason = folder_place_choose(&facts, ret);

	*ret_obstacle = find_obstacle(p, f, reason, ret);
	return reason ? EXIT_DONE : lacks_place(f);
}

enum exits plan_dir_set(struct plan *p, struct plan_folder *f, const char *typed)
{
	char dir[PATHS_MAX];
	enum plan_obstacle obstacle = PLAN_NO_OBSTACLE;
	const enum exits x = resolve_typed(p, f, typed, dir, &obstacle);

	return x ? x : take_dir(p, f, dir, obstacle);
}

/* ---- merging with a folder of this computer ---- */

static enum place_state assume_absent(const struct place_facts *facts, const char *dir)
{
	(void)facts, (void)dir;
	return PLACE_ABSENT;
}

/* Find the place that a folder from the user's own computer would get if nothing were in
 * its way. */
static bool find_usual_dir(const struct plan *p, const struct plan_folder *f, char ret[PATHS_MAX])
{
	auto_free char *parent = realpath(p->given->dir ? p->given->dir : usual_parent(p), NULL);
	struct place_facts facts = facts_of(p, f);

	facts.is_own = true;
	facts.parent = parent;
	facts.name = f->invitation.folder_name;
	facts.typed = p->given->name;
	facts.sent = f->place;
	facts.inspect = assume_absent;
	return parent && folder_place_choose(&facts, ret);
}

/* Leave the folder f->merged, so that its name is free and its files can be adopted. */
static enum exits convert_merged(struct plan *p, const struct plan_folder *f)
{
	json_t *folders = json_object_get(p->status, "folders");
	const enum exits x = lone_folder_convert(f->merged);

	for (size_t k = json_array_size(folders); !x && k-- > 0;)
		if (field_is(json_array_get(folders, k), "name", f->merged))
			(void)json_array_remove(folders, k);
	return x;
}

/* Finish plan_dir_check_given(), which may have asked before the invitation was known. */
static enum exits merge_at_given_dir(struct plan *p, struct plan_folder *f)
{
	const bool can_write = f->invitation.role >= ROLE_WRITER;

	if (!f->merged[0])
		return EXIT_DONE;
	const enum exits x = can_write && !f->known ? convert_merged(p, f) : EXIT_DONE;

	return x ? x : check_given_dir(p, can_write);
}

enum exits plan_dir_propose_merge(struct plan *p, struct plan_folder *f)
{
	const char *typed = f == p->folders ? p->given->first_dir : NULL;
	char usual[PATHS_MAX];

	if (p->kind == PLAN_JOIN && p->given->dir)
		return merge_at_given_dir(p, f);
	if (f->known || p->given->no_mount) /* It needs no place. */
		return EXIT_DONE;
	if (!typed && !find_usual_dir(p, f, usual))
		return EXIT_DONE;
	const struct lone_facts facts = {.can_write = f->invitation.role >= ROLE_WRITER,
					 .is_inviter_own = is_inviter_own(p),
					 .is_place_typed = typed != NULL};

	return ask_to_merge(p, f, typed ? typed : usual, facts) ? convert_merged(p, f) : EXIT_DONE;
}
