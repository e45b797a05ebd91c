// SPDX-License-Identifier: MIT
/* plan.c - work out what "create" and "join" are going to do: see plan.h */
#include "cli/members/plan/plan.h"
#include "base/cleanup.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/client/point.h"
#include "cli/health/dht_offer.h"
#include "cli/members/folder_place.h"
#include "cli/members/full_copy.h"
#include "cli/members/offering.h"
#include "cli/members/plan/lone_folder.h"
#include "cli/mounts/autostart.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include "os/dirsync.h"
#include "os/field.h"
#include <sys/stat.h>

#define NEW_STORE_BYTES (256u << 10) /* about what a store without files takes */
#define SIZE_MAX_BYTES (UINT64_MAX / OFFERS_MAX / 2) /* so that no sum overflows */

enum exits plan_init(struct plan *p, enum plan_kind kind, const struct invite_join *given)
{
	memset(p, 0, sizeof(*p));
	p->kind = kind;
	p->given = given;
	p->takes_defaults = given->filler && given->filler->takes_defaults;
	p->asks = audience_find() != AUDIENCE_SCRIPT && given->choice != SETUP_NONE &&
		  !p->takes_defaults;
	p->is_typed = p->asks && confirm_is_typed();
	p->end = p->folders;
	return client_paths(&p->paths);
}

void plan_fini(struct plan *p)
{
	for (struct plan_folder *f = p->folders; f < p->folders + OFFERS_MAX; f++) {
		point_unmake(f->dir, f->made_dir);
		adopt_start_fini(&f->adoption);
	}
	json_decref(p->status);
	json_decref(p->computers);
	explicit_bzero(p, sizeof(*p));
}

bool plan_has_defaults(const struct plan *p)
{
	return p->is_typed || p->takes_defaults;
}

bool plan_is_returning(const struct plan_folder *f)
{
	return f->known && !join_request_is_member(f->known);
}

static bool is_helper(const struct plan_folder *f)
{
	return f->invitation.role == ROLE_HELPER;
}

static enum audience audience_of(const struct plan *p)
{
	if (p->is_typed)
		return audience_find();
	return p->asks ? AUDIENCE_SCRIPT_ON_TERMINAL : AUDIENCE_SCRIPT;
}

/* ---- names ---- */

static bool is_name_taken(const struct plan *p, const struct plan_folder *folder, const char *name)
{
	const json_t *folders = json_object_get(p->status, "folders");
	bool taken = false;

	for (size_t k = 0; k < json_array_size(folders); k++)
		taken |= field_is(json_array_get(folders, k), "name", name);
	for (const struct plan_folder *f = p->folders; f < folder; f++)
		taken |= strcmp(f->name, name) == 0;
	return taken;
}

static enum exits refuse_name(const char *name)
{
	return client_fail(EXIT_FAILED,
			   "this device already has a folder \"%s\". Choose another name.", name);
}

/* The plan's last folder is being named. */
static bool is_name_free(void *plan, const char *name)
{
	const struct plan *p = plan;

	return p->end[-1].known || !is_name_taken(p, p->end - 1, name);
}

/* Choose a valid name that no other folder has.  If there is none, the daemon says so. */
static void propose_free_name(struct plan *p, struct plan_folder *f)
{
	const char *name = f->known ? field_text(f->known, "name") : f->invitation.folder_name;

	(void)folder_place_find_name(conf_folder_name_ok(name) ? name : "folder", is_name_free, p,
				     f->own_name);
	f->name = f->own_name;
	if (conf_folder_name_ok(name) && strcmp(name, f->name) != 0)
		f->taken_name = name;
}

static void propose_name(struct plan *p, struct plan_folder *f)
{
	f->name = p->given->name ? p->given->name : f->invitation.folder_name;
	if (p->kind == PLAN_JOIN_LIST)
		propose_free_name(p, f);
	if (!p->is_typed)
		return;
	if (p->kind == PLAN_JOIN && !p->given->name && !f->known)
		propose_free_name(p, f);
	if (p->kind == PLAN_CREATE && setup_correct_name(f->name, f->own_name))
		f->name = f->own_name;
}

/* ---- directories ---- */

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
	return (struct place_facts){.audience = audience_of(p),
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
		if (p->given->filler) /* The folder is for other people, and gets only its files. */
			return false;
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

const char *plan_home(void)
{
	const char *home = getenv("HOME");
	struct located folder;

	if (!home || home[0] != '/' || locate_by_path(home, &folder))
		return ".";
	return access(home, W_OK) == 0 ? home : "."; /* The user of a service may have none. */
}

const char *plan_recovery_home(void)
{
	return adopt_aside_inspect(".") == ADOPT_DIR_VACANT ? "." : plan_home();
}

static const char *usual_parent(const struct plan *p)
{
	if (!p->is_typed)
		return ".";
	return p->given->admit && !dialog_is_open() ? plan_recovery_home() : plan_home();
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

static enum exits propose_dir(struct plan *p, struct plan_folder *f)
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

bool plan_find_mount(const char *name, char ret[PATHS_MAX])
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
	const bool may_propose = p->asks && can_write && !given->filler;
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

enum exits plan_check_dir(struct plan *p, const struct invitation *invitation)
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
						       "valid on this device. Add --name NAME.");
	return p->given->is_by_code ? EXIT_DONE : f->dir_error; /* a code works only once */
}

static enum exits choose_dir(struct plan *p, struct plan_folder *f)
{
	const struct invite_join *given = p->given;

	if (p->kind != PLAN_JOIN_LIST && given->dir) { /* plan_check_dir() has taken it */
		f->adopts = f->adoption.has_files ? propose_adoption(p, f) : PLAN_OFF;
		return EXIT_DONE;
	}
	if (is_helper(f) || f->is_finished)
		return EXIT_DONE;
	if (f == p->folders && given->first_dir)
		return take_dir(p, f, given->first_dir, PLAN_NO_OBSTACLE);
	if (!given->dir && (given->no_mount || !mount_is_possible()))
		return EXIT_DONE;
	if (p->kind == PLAN_JOIN && !p->is_typed)
		return take_named_dir(p, f);
	return propose_dir(p, f);
}

/* ---- stores ---- */

static enum exits propose_store(struct plan *p, struct plan_folder *f)
{
	const char *name = f->known ? field_text(f->known, "name") : f->name;
	const char *dir = f->dir[0] ? f->dir : NULL, *given = p->given->store;
	char in_parent[PATHS_MAX + 1]; /* a truncated path is still refused as too long */

	if (p->kind == PLAN_JOIN_LIST && given) {
		(void)snprintf(in_parent, sizeof(in_parent), "%s/%s", given, name);
		given = f->known ? NULL : in_parent;
	}
	if (f == p->folders && p->given->first_store && !f->known)
		given = p->given->first_store;
	const enum exits x = store_place_propose(&f->store, name, dir, given);

	if (!x && !f->known && p->data_disk[0])
		store_place_propose_on(&f->store, p->data_disk, dir);
	return x;
}

/* Derive the directory from the wanted one.  Propose the store again if the directory has changed,
 * or if is_forced is set. */
static enum exits update_place(struct plan *p, struct plan_folder *f, bool is_forced)
{
	const struct place_facts facts = facts_of(p, f);
	char dir[PATHS_MAX];

	memcpy(dir, f->wanted_dir, sizeof(dir));
	if (f->adoption.has_files && f->adopts == PLAN_OFF &&
	    !folder_place_find_beside(&facts, f->wanted_dir, dir))
		return lacks_place(f);
	if (strcmp(dir, f->dir) == 0)
		return is_forced ? propose_store(p, f) : EXIT_DONE;
	point_unmake(f->dir, f->made_dir);
	f->is_prepared = f->made_dir = false;
	memcpy(f->dir, dir, sizeof(dir));
	return propose_store(p, f);
}

/* ---- originals ---- */

static uint64_t adopted_bytes(const struct plan_folder *f)
{
	return f->adopts == PLAN_OFF ? 0 : f->adoption.size.bytes;
}

static bool removes_originals(const struct plan_folder *f)
{
	return f->adoption.record.move || f->moves != PLAN_OFF;
}

/* Work out the space for an adoption, after those of the earlier folders on its disk. */
static struct adopt_need find_need(const struct plan *p, const struct plan_folder *folder)
{
	struct adopt_need need = adopt_space_need(folder->wanted_dir, &folder->adoption.size,
						  store_place_path(&folder->store));
	uint64_t taken = NEW_STORE_BYTES;
	struct disk disk;

	disk_find(need.store, &disk);
	for (const struct plan_folder *f = p->folders; f < folder; f++) {
		if (f->is_skipped || f->adopts == PLAN_OFF || f->disk.space != disk.space)
			continue;
		const struct adopt_need other = adopt_space_need(f->wanted_dir, &f->adoption.size,
								 store_place_path(&f->store));

		taken += (removes_originals(f) ? other.to_move : other.to_copy) - other.reserve;
	}
	need.available -= MIN(need.available, taken);
	return need;
}

/* Propose to remove the originals if they cannot stay.  If the files do not fit even then, leave
 * them out of a joined folder, and fail for a new one (I6). */
static enum exits update_originals(struct plan *p, struct plan_folder *f)
{
	f->moves = PLAN_OFF;
	f->moves_for_copy = false;
	if (!p->is_typed || f->is_skipped || f->adopts == PLAN_OFF)
		return EXIT_DONE;
	const struct adopt_need need = find_need(p, f);
	const enum exits x = adopt_space_require(&need, true, f->wanted_dir, &f->adoption.size);

	if (!x && need.to_copy > need.available)
		f->moves = p->given->move ? PLAN_ON : PLAN_PROPOSED; /* I4 */
	if (!x || p->kind == PLAN_CREATE || p->given->adopt)
		return x;
	f->adopts = PLAN_OFF;
	return update_place(p, f, false);
}

/* ---- full copies ---- */

uint64_t plan_copy_bytes(const struct plan_folder *f)
{
	/* The files that a joining device adopts are usually those of the folder. */
	return MAX(f->size, adopted_bytes(f));
}

uint64_t plan_other_bytes(const struct plan *p, const struct plan_folder *folder)
{
	uint64_t sum = folder->pending_bytes;

	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		if (f == folder || f->is_skipped || f->disk.space != folder->disk.space)
			continue;
		if (f > folder && !f->is_choice_final) /* Earlier folders get the space first. */
			continue;
		if (f->choice == SETUP_KEEP || f->choice == SETUP_UNDECIDED)
			sum += plan_copy_bytes(f);
	}
	return sum;
}

static bool is_copy_proposed(const struct plan *p, const struct plan_folder *f, uint64_t keepers)
{
	const uint64_t freed = removes_originals(f) ? adopted_bytes(f) : 0;

	return full_copy_is_proposed(
		&(struct full_copy){.bytes = plan_copy_bytes(f) + NEW_STORE_BYTES,
				    .planned_bytes = plan_other_bytes(p, f),
				    .free_bytes = f->disk.free_bytes + freed,
				    .disk_bytes = f->disk.total_bytes,
				    .keepers = keepers});
}

/* Propose to remove the originals if only they keep a full copy from fitting. */
static void make_room_for_copy(const struct plan *p, struct plan_folder *f)
{
	if (!p->is_typed || f->is_skipped || f->adopts == PLAN_OFF)
		return;
	if (removes_originals(f) || f->is_move_refused)
		return;
	if (f->is_choice_final && f->choice != SETUP_KEEP)
		return;
	if (is_copy_proposed(p, f, 0))
		return;
	const struct adopt_need need = find_need(p, f);

	if (need.to_move == need.to_copy) /* They are on another disk. */
		return;
	f->moves = PLAN_PROPOSED; /* I4 */
	f->moves_for_copy = is_copy_proposed(p, f, 0);
	if (!f->moves_for_copy)
		f->moves = PLAN_OFF;
}

static enum setup_choice propose_copy(const struct plan *p, const struct plan_folder *f)
{
	if (!f->has_size)
		return SETUP_UNDECIDED;
	if (!is_copy_proposed(p, f, 0))
		return SETUP_ON_DEMAND;
	if (p->kind == PLAN_CREATE) /* There is no other keeper. */
		return SETUP_KEEP;
	/* Only members know the keepers. */
	return is_copy_proposed(p, f, UINT64_MAX) ? SETUP_KEEP : SETUP_UNDECIDED;
}

bool plan_must_measure(const struct plan *p, const struct plan_folder *f)
{
	if (!p->asks || p->kind == PLAN_CREATE)
		return false;
	if (f->is_choice_final)
		return false;
	return f->choice == SETUP_UNDECIDED || f->choice == SETUP_KEEP;
}

void plan_decide_copy(const struct plan *p, struct plan_folder *f, const json_t *survey)
{
	assert(plan_must_measure(p, f));
	f->size = MIN(full_copy_absent(survey), SIZE_MAX_BYTES);
	f->has_size = true;
	f->choice =
		is_copy_proposed(p, f, full_copy_confirmed(survey)) ? SETUP_KEEP : SETUP_ON_DEMAND;
}

/* Return false if a list leaves the full copy of this folder as it is. */
static bool may_choose_copy(const struct plan *p, const struct plan_folder *f)
{
	if (is_helper(f)) /* An admin decides what a helper keeps. */
		return false;
	if (plan_is_returning(f)) /* I3.  Its own roster may still call it a keeper. */
		return true;
	if (field_flag(f->known, "keeps")) /* Others may rely on its copy. */
		return false;
	if (f->is_finished) /* Only --keep overrides the user's earlier choice (I2). */
		return p->given->choice == SETUP_KEEP;
	return true;
}

bool plan_makes_keeper(const struct plan *p)
{
	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		if (f->is_skipped || f->invitation.role == ROLE_READER) /* A reader only pins. */
			continue;
		if (f->choice == SETUP_KEEP || f->choice == SETUP_UNDECIDED)
			return true;
	}
	return false;
}

static bool serves_others(const struct plan *p)
{
	for (const struct plan_folder *f = p->folders; f < p->end; f++)
		if (!f->is_skipped && f->invitation.role == ROLE_HELPER)
			return true;
	return plan_makes_keeper(p) ||
	       autostart_serves_others(json_object_get(p->status, "folders"));
}

bool plan_offers_lingering(const struct plan *p)
{
	if (!p->autostart)
		return false;
	if (!p->can_linger)
		return false;
	return serves_others(p);
}

bool plan_offers_port(const struct plan *p)
{
	return p->can_open_port && plan_makes_keeper(p);
}

/* ---- the whole plan ---- */

/* Put later folders beside the first one, or beside its store if that has a place of its own. */
static void propose_new_folders_dir(struct plan *p)
{
	const struct plan_folder *f = p->folders;
	const char *beside =
		f->store.is_chosen || !f->dir[0] ? store_place_path(&f->store) : f->dir;
	const char *home = getenv("HOME"), *slash = strrchr(beside, '/');

	if (!f->store.is_chosen && !f->dir[0] && home)
		(void)snprintf(p->new_folders_dir, PATHS_MAX, "%s", home);
	else if (slash)
		(void)snprintf(p->new_folders_dir, PATHS_MAX, "%.*s", (int)(slash - beside),
			       beside);
}

enum exits plan_update(struct plan *p)
{
	const bool proposes_copies = p->asks || p->takes_defaults;

	for (struct plan_folder *f = p->folders; f < p->end; f++) {
		enum exits x = update_place(p, f, false);

		if (!x)
			x = update_originals(p, f);
		if (x)
			return x;
		if (!proposes_copies)
			continue;
		disk_find(store_place_path(&f->store), &f->disk);
		f->pending_bytes = setup_pending_bytes(&f->disk, f->name);
	}
	for (struct plan_folder *f = p->folders; proposes_copies && f < p->end; f++) {
		make_room_for_copy(p, f);
		if (!f->is_choice_final)
			f->choice = propose_copy(p, f);
	}
	propose_new_folders_dir(p);
	return EXIT_DONE;
}

enum exits plan_set_name(struct plan *p, struct plan_folder *f, const char *name)
{
	if (!conf_folder_name_ok(name))
		return client_fail(EXIT_USAGE, "a folder's name has letters, digits, dots, dashes "
					       "and underscores, and does not start with a dot");
	if (is_name_taken(p, f, name))
		return refuse_name(name);
	(void)snprintf(f->own_name, sizeof(f->own_name), "%s", name);
	f->name = f->own_name;
	f->taken_name = NULL;
	return propose_store(p, f);
}

enum exits plan_set_trust(struct plan *p, bool is_own)
{
	enum exits x = EXIT_DONE;

	assert(p->can_trust_inviter);
	p->trusts_inviter = is_own ? PLAN_ON : PLAN_OFF;
	for (struct plan_folder *f = p->folders; !x && f < p->end; f++)
		if (f->is_dir_proposed)
			x = propose_dir(p, f);
	return x;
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

enum exits plan_set_dir(struct plan *p, struct plan_folder *f, const char *typed)
{
	char dir[PATHS_MAX];
	enum plan_obstacle obstacle = PLAN_NO_OBSTACLE;
	const enum exits x = resolve_typed(p, f, typed, dir, &obstacle);

	return x ? x : take_dir(p, f, dir, obstacle);
}

/* Note what an earlier command has done for a folder that this device has (I2, I3). */
static void recall(const struct plan *p, struct plan_folder *f)
{
	struct located folder;

	f->known = join_request_find(p->status, &f->invitation.folder);
	f->is_member = p->kind == PLAN_JOIN_LIST && join_request_is_member(f->known);
	if (!f->known)
		return;
	const char *name = field_text(f->known, "name");

	if (p->kind == PLAN_JOIN) {
		f->is_finished = field_text(f->known, "mount")[0] != 0;
		return;
	}
	if (locate_by_name(name, &folder))
		memcpy(f->wanted_dir, folder.dir, sizeof(f->wanted_dir));
	f->is_finished =
		f->wanted_dir[0] || mount_state_load(&p->paths, name).origin == MOUNT_UNWANTED;
}

static void propose_trust(struct plan *p)
{
	const struct invite_join *given = p->given;
	const struct own_facts facts = {
		.door = given->is_by_code ? OWN_ENTERS_CODE : OWN_ENTERS_INVITATION,
		.audience = audience_of(p),
		.is_known = given->is_claimed && offering_is_own(&p->folders->invitation.admin),
		.is_claimed = given->is_claimed,
		.keeps = given->choice == SETUP_KEEP};
	char name[MEMBER_NAME_MAX + 64] = "the computer that printed this";

	p->inviter = own_question_decide(&facts).verdict;
	p->can_trust_inviter = p->inviter == OWN_ASK;
	p->can_keep_new = p->inviter != OWN_NOTHING && !offering_keeps();
	p->keeps_new = facts.keeps; /* as on a NAS */
	if (p->inviter != OWN_ASK)
		return;
	/* The user has just compared its words, so a terminal asks that and the plan at once. */
	if (given->is_by_code && facts.audience == AUDIENCE_TERMINAL) {
		p->trusts_inviter = PLAN_PROPOSED; /* I4 */
		return;
	}
	if (given->inviter)
		(void)snprintf(name, sizeof(name), "\"%s\"", given->inviter);
	confirm_explain(
		"The inviter says that both computers are yours. If so, the folders that you\n"
		"create here are offered to it, as admin.");
	p->inviter = own_question_ask(name);
	p->trusts_inviter = p->inviter == OWN_YES ? PLAN_ON : PLAN_OFF;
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

/* Finish plan_check_dir(), which may have asked before the invitation was known. */
static enum exits merge_at_given_dir(struct plan *p, struct plan_folder *f)
{
	const bool can_write = f->invitation.role >= ROLE_WRITER;

	if (!f->merged[0])
		return EXIT_DONE;
	const enum exits x = can_write && !f->known ? convert_merged(p, f) : EXIT_DONE;

	return x ? x : check_given_dir(p, can_write);
}

static enum exits propose_merge(struct plan *p, struct plan_folder *f)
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

/* ---- one folder ---- */

/* Add the next folder.  offer is NULL for PLAN_CREATE. */
static enum exits propose_folder(struct plan *p, const struct offer *offer)
{
	struct plan_folder *f = p->end++;

	if (offer && invitation_parse(offer->invitation, &f->invitation))
		return client_fail(EXIT_VERSION,
				   "cannot read an invitation. Upgrade peerfs on this device.");
	if (offer)
		recall(p, f);
	if (p->kind == PLAN_JOIN && is_helper(f)) /* It has nothing to choose. */
		p->asks = p->is_typed = false;
	if (p->kind == PLAN_JOIN && f->known && !p->is_typed) /* A script is asked nothing. */
		p->asks = false;
	f->place = offer ? offer->place : "";
	if (f == p->folders && offer) /* The directories depend on the answer. */
		propose_trust(p);
	enum exits x = offer ? propose_merge(p, f) : EXIT_DONE;

	if (x)
		return x;
	propose_name(p, f);
	if (f == p->folders && p->given->first_name && !f->known &&
	    plan_set_name(p, f, p->given->first_name))
		return EXIT_USAGE;
	if (p->kind == PLAN_CREATE && is_name_taken(p, f, f->name)) /* Say so before asking. */
		return refuse_name(f->name);
	f->has_size = !offer || offer->has_size;
	f->size = offer ? MIN(offer->size, SIZE_MAX_BYTES) : 0;
	if (p->given->filler)
		f->size = MIN(p->given->filler->bytes, SIZE_MAX_BYTES);
	f->choice = p->given->choice;
	if (p->kind == PLAN_JOIN_LIST && !may_choose_copy(p, f))
		f->choice = SETUP_NONE;
	f->is_choice_final = f->choice != SETUP_UNDECIDED;
	x = choose_dir(p, f);
	return x ? x : update_place(p, f, true);
}

/* ---- the user's other computers ---- */

static enum exits propose_offers(struct plan *p)
{
	const char *to = p->given->offer_to;
	enum exits x = EXIT_DONE;

	/* A script offers nothing unless it is told to. */
	p->computers = !to && plan_has_defaults(p) ? offering_own_computers() : json_array();
	if (!to && plan_has_defaults(p))
		offering_add_servers(p->computers);
	if (to && strcmp(to, "none") != 0)
		x = offering_find(to, NULL, p->computers);
	if (!x && to && json_array_size(p->computers) > PLAN_COMPUTERS_MAX)
		x = client_fail(EXIT_USAGE, "--to takes at most %d devices", PLAN_COMPUTERS_MAX);
	while (json_array_size(p->computers) > PLAN_COMPUTERS_MAX)
		(void)json_array_remove(p->computers, PLAN_COMPUTERS_MAX);
	for (size_t k = 0; k < json_array_size(p->computers); k++)
		p->is_offered[k] = true;
	return x;
}

bool plan_offers(const struct plan *p, const char *role)
{
	for (size_t k = 0; k < json_array_size(p->computers); k++)
		if (p->is_offered[k] &&
		    (!role || field_is(json_array_get(p->computers, k), "role", role)))
			return true;
	return false;
}

/* Return true if the plan may propose another disk for the stores. */
static bool may_use_data_disk(const struct plan *p)
{
	if (p->given->choice != SETUP_KEEP)
		return false;
	if (p->given->store || p->given->dir) /* The user has chosen a place. */
		return false;
	return p->kind == PLAN_JOIN_LIST ? p->asks : p->is_typed;
}

enum exits plan_propose(struct plan *p, const struct offers *offers)
{
	const struct invite_join *given = p->given;
	const bool is_list = p->kind == PLAN_JOIN_LIST;
	enum exits x = EXIT_DONE;

	assert((p->kind == PLAN_CREATE) == !offers);
	assert(is_list || !offers || offers->count == 1);
	if (p->asks || is_list)
		x = client_once(true, "status", json_pack("{s:b}", "quick", true), &p->status);
	else if (offers)
		p->status = client_status(&p->paths);
	if (!x && is_list && given->store)
		(void)dirsync_mkdir(given->store, 0700); /* the first store reports a failure */
	if (may_use_data_disk(p))
		store_place_find_data_disk(p->data_disk);
	for (size_t k = 0; !x && k < (offers ? offers->count : 1); k++)
		x = propose_folder(p, offers ? &offers->at[k] : NULL);
	if (!x && !offers)
		x = propose_offers(p);
	if (!x && !offers)
		x = paper_plan_propose(&p->paper, given, plan_has_defaults(p),
				       given->offer_to && !offering_are_own(p->computers));
	if (x)
		return x;
	if (p->asks) {
		p->autostart = p->can_autostart = setup_can_autostart(&p->can_linger);
		p->lingers = p->can_linger;
		p->can_open_port = setup_can_open_port();
		p->can_use_dht = p->is_typed && dht_offer_choice(p->status) == DHT_UNDECIDED;
	}
	return plan_update(p);
}
