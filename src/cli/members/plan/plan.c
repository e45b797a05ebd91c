// SPDX-License-Identifier: MIT
/* plan.c - work out what "create" and "join" are going to do: see plan.h */
#include "cli/members/plan/plan.h"
#include "cli/client/locate.h"
#include "cli/client/point.h"
#include "cli/health/dht_offer.h"
#include "cli/members/folder_place.h"
#include "cli/members/full_copy.h"
#include "cli/members/offering.h"
#include "cli/members/plan/plan_dir.h"
#include "cli/members/plan/team_plan.h"
#include "cli/mounts/autostart.h"
#include "cli/term/confirm.h"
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
	p->asks = audience_find() != AUDIENCE_SCRIPT && given->choice != SETUP_NONE;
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
	json_decref(p->team);
	explicit_bzero(p, sizeof(*p));
}

bool plan_has_defaults(const struct plan *p)
{
	return p->is_typed;
}

bool plan_is_returning(const struct plan_folder *f)
{
	return f->known && !join_request_is_member(f->known);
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
			   "this computer already has a folder \"%s\". Choose another name.", name);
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
	char dir[PATHS_MAX];
	const enum exits x = plan_dir_derive(p, f, dir);

	if (x)
		return x;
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
	if (plan_state_is_helper(f)) /* An admin decides what a helper keeps. */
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
	for (struct plan_folder *f = p->folders; f < p->end; f++) {
		enum exits x = update_place(p, f, false);

		if (!x)
			x = update_originals(p, f);
		if (x)
			return x;
		if (!p->asks)
			continue;
		disk_find(store_place_path(&f->store), &f->disk);
		f->pending_bytes = setup_pending_bytes(&f->disk, f->name);
	}
	for (struct plan_folder *f = p->folders; p->asks && f < p->end; f++) {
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
			x = plan_dir_propose(p, f);
	return x;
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
		.audience = plan_state_audience(p),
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
		"The inviter says that both computers are yours. If so, it is invited to the\n"
		"folders that you create here, as admin.");
	p->inviter = own_question_ask(name);
	p->trusts_inviter = p->inviter == OWN_YES ? PLAN_ON : PLAN_OFF;
}

/* ---- one folder ---- */

/* Add the next folder.  offer is NULL for PLAN_CREATE. */
static enum exits propose_folder(struct plan *p, const struct offer *offer)
{
	struct plan_folder *f = p->end++;

	if (offer && invitation_parse(offer->invitation, &f->invitation))
		return client_fail(EXIT_VERSION,
				   "cannot read an invitation. Upgrade peerfs on this computer.");
	if (offer)
		recall(p, f);
	if (p->kind == PLAN_JOIN && plan_state_is_helper(f)) /* It has nothing to choose. */
		p->asks = p->is_typed = false;
	if (p->kind == PLAN_JOIN && f->known && !p->is_typed) /* A script is asked nothing. */
		p->asks = false;
	f->place = offer ? offer->place : "";
	if (f == p->folders && offer) /* The directories depend on the answer. */
		propose_trust(p);
	enum exits x = offer ? plan_dir_propose_merge(p, f) : EXIT_DONE;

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
	f->choice = p->given->choice;
	if (p->kind == PLAN_JOIN_LIST && !may_choose_copy(p, f))
		f->choice = SETUP_NONE;
	f->is_choice_final = f->choice != SETUP_UNDECIDED;
	x = plan_dir_choose(p, f);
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
		x = client_fail(EXIT_USAGE, "--to takes at most %d computers", PLAN_COMPUTERS_MAX);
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
	if (!x && given->like)
		x = team_plan_propose(given->like, &p->team);
	if (!x && !offers && !p->team)
		x = propose_offers(p);
	if (!x && !offers && !p->team)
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
