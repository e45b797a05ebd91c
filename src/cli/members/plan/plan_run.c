// SPDX-License-Identifier: MIT
/*
 * plan_run.c - carry out the plan of "create" or "join"
 *
 * All folders are created or joined first, because an inviter may be waiting.  The user's answers
 * are stored next, so that an interruption loses none.  Each folder is then set up, which may take
 * hours.  A folder that fails does not stop the others.
 */
#include "cli/members/plan/plan_run.h"
#include "base/format.h"
#include "cli/client/catch_up.h"
#include "cli/client/peek.h"
#include "cli/client/point.h"
#include "cli/client/settings.h"
#include "cli/client/setup_record.h"
#include "cli/companions/dht_switch.h"
#include "cli/members/invite/pair.h"
#include "cli/members/offering.h"
#include "cli/members/paper/recovery_offer.h"
#include "cli/members/plan/plan_dir.h"
#include "cli/members/plan/plan_form.h"
#include "cli/members/plan/setup_resume.h"
#include "cli/members/plan/team_plan.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/field.h"

static bool adopts(const struct plan_folder *f)
{
	assert(f->adopts != PLAN_PROPOSED); /* I1 in plan.h */
	assert(f->moves != PLAN_PROPOSED); /* I4 */
	return f->adopts == PLAN_ON;
}

/* ---- becoming a member ---- */

/* A store of one folder must not end up below the mount point of another. */
static enum exits check_stores(const struct plan *p)
{
	for (const struct plan_folder *f = p->folders; f < p->end; f++)
		for (const struct plan_folder *other = p->folders; other < p->end; other++)
			if (!other->is_skipped && other->dir[0] &&
			    paths_is_within(store_place_path(&f->store), other->dir))
				return client_fail(
					EXIT_USAGE,
					"cannot store \"%s\" in %s: it is inside a folder", f->name,
					store_place_path(&f->store));
	return EXIT_DONE;
}

static enum exits prepare_dir(struct plan_folder *f)
{
	char dir[PATHS_MAX];

	if (f->is_prepared)
		return EXIT_DONE;
	f->is_prepared = true;
	return point_prepare(f->dir, dir, &f->made_dir);
}

static enum exits create(const struct plan *p, struct plan_folder *f, struct ctl *c)
{
	json_auto_t *answer = NULL;
	const enum exits x =
		client_ask(c, "create", json_pack("{s:s}", "name", f->name), -1, &answer);

	f->is_member = !x;
	if (f->is_member)
		settings_new_folder(&p->paths, f->name, answer);
	if (x)
		return x;
	if (p->team)
		return team_plan_announce(p->team, f->name);
	return paper_plan_apply(&p->paper, f->name);
}

static enum exits join(const struct plan *p, struct plan_folder *f)
{
	const bool is_own_name = f->name == f->invitation.folder_name;
	struct joined joined = {0};
	const enum exits x =
		join_request(p->given, &f->invitation, is_own_name ? NULL : f->name, &joined);

	if (p->kind == PLAN_JOIN_LIST) {
		f->is_member = strcmp(joined.name, f->name) == 0;
		if (f->is_member && !f->known) /* an earlier folder may have had the name */
			(void)mount_state_save(&p->paths, f->name,
					       &(struct mount_state){.origin = MOUNT_REQUESTED});
		return x;
	}
	f->is_member = joined.name[0] != 0;
	if (!f->is_member)
		return x;
	/* A device that returns keeps the name that the folder has there. */
	static_assert(sizeof(f->own_name) == sizeof(joined.name), "a name is copied whole");
	f->name = memcpy(f->own_name, joined.name, sizeof(f->own_name));
	f->has_returned = joined.has_returned;
	if (f->has_returned)
		output_set("returned", json_true());
	return x;
}

/* Create or join a folder.  It may have f->is_member despite an error. */
static enum exits enter(const struct plan *p, struct plan_folder *f)
{
	const bool is_list = p->kind == PLAN_JOIN_LIST;
	struct ctl c;
	enum exits x = client_connect(&p->paths, true, &c);

	if (x)
		return x;
	f->adoption.record.new_folder = p->kind == PLAN_CREATE;
	if (adopts(f))
		x = adopt_start_plan(&f->adoption, is_list ? NULL : &c, f->name);
	if (!x && !f->is_member)
		x = p->kind == PLAN_CREATE ? create(p, f, &c) : join(p, f);
	ctl_close(&c);
	if (f->is_member && !(is_list && f->known))
		adopt_start_forget_others(&f->adoption, f->name);
	/* A daemon that has ended may have made this device a member before. */
	if (!f->is_member && x != EXIT_NO_DAEMON)
		adopt_start_cancel(&f->adoption);
	return x;
}

static void enter_all(struct plan *p)
{
	bool has_new_places = false;

	for (struct plan_folder *f = p->folders; f < p->end; f++) {
		if (f->is_skipped)
			continue;
		if (p->kind != PLAN_JOIN_LIST && f->dir[0] && !adopts(f))
			f->exit = prepare_dir(f);
		if (!f->exit)
			f->exit = store_place_set(&f->store);
		has_new_places |= f->store.is_set;
	}
	const enum exits applied = has_new_places ? store_place_apply() : EXIT_DONE;

	for (struct plan_folder *f = p->folders; f < p->end; f++)
		if (!f->is_skipped && !f->exit)
			f->exit = applied ? applied : enter(p, f);
	pair_release();
	for (struct plan_folder *f = p->folders; f < p->end; f++)
		if (!f->is_member || strcmp(f->store.folder, f->name) != 0)
			store_place_undo(&f->store);
}

/* ---- storing the answers ---- */

static json_t *chosen_computers(const struct plan *p)
{
	json_t *chosen = json_array();

	for (size_t k = 0; k < json_array_size(p->computers); k++)
		if (p->is_offered[k])
			(void)json_array_append(chosen, json_array_get(p->computers, k));
	return chosen;
}

static void save_record(const struct plan *p, const struct plan_folder *f)
{
	if (!plan_has_defaults(p)) /* A script repeats its own options. */
		return;
	if (f->is_finished)
		return;
	if (!f->dir[0] || f->choice == SETUP_NONE) /* Nothing was promised. */
		return;
	json_auto_t *folder = peek_folder(f->name);
	json_auto_t *chosen = chosen_computers(p);
	json_t *offers = json_array(), *others = json_array(), *computer;
	size_t i;

	json_array_foreach(chosen, i, computer)
	{
		const bool is_other = p->given->offer_to && !offering_is_trusted(computer);

		(void)json_array_append(is_other ? others : offers, computer);
	}
	json_auto_t *record =
		json_pack("{s:o, s:b, s:b, s:o, s:o}", "dir", output_text(f->dir), "keep",
			  f->choice == SETUP_KEEP, "measure", plan_must_measure(p, f), "offers",
			  offers, "others", others);

	setup_record_save(folder, record);
}

static void delete_record(const struct plan *p, const struct plan_folder *f)
{
	json_auto_t *folder = plan_has_defaults(p) ? peek_folder(f->name) : NULL;

	setup_record_delete(folder);
}

static bool keeps_new_folders(const struct plan *p)
{
	if (p->trusts_inviter != PLAN_ON && p->inviter != OWN_SERVED)
		return false;
	return p->can_keep_new && p->keeps_new;
}

static enum exits store_answers(const struct plan *p)
{
	const struct plan_folder *entered = NULL;
	json_auto_t *names = json_object();
	bool has_failed = false;

	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		if (!f->is_member || f->is_skipped)
			continue;
		entered = f;
		field_set_flag(names, f->name, true);
		save_record(p, f);
	}
	if (!entered)
		return EXIT_DONE;
	assert(p->trusts_inviter != PLAN_PROPOSED); /* I4 in plan.h */
	if (p->trusts_inviter == PLAN_ON)
		offering_note_own_inviter(&entered->invitation);
	else if (p->inviter == OWN_SERVED)
		offering_note_served_inviter(&entered->invitation);
	else if (p->inviter == OWN_NO)
		offering_note_foreign_inviter(&entered->invitation);
	const bool lingers = plan_offers_lingering(p) && p->lingers;

	if (p->autostart)
		has_failed |= setup_autostart(true, lingers) != EXIT_DONE;
	if (plan_offers_port(p) && p->works_away)
		setup_open_port(true);
	/* This follows autostart, whose new daemon would take offers at once. */
	if (keeps_new_folders(p))
		has_failed |= offering_keep_in(p->new_folders_dir) != EXIT_DONE;
	if (p->given->admit) /* Only now does this computer know the members. */
		own_question_ask_members(names);
	return has_failed ? EXIT_PARTLY : EXIT_DONE;
}

/* ---- setting up a folder ---- */

static struct setup setup_of(const struct plan *p, const struct plan_folder *f)
{
	return (struct setup){.choice = f->choice,
			      .folder = f->name,
			      .dir = f->name,
			      .is_new = p->kind == PLAN_CREATE,
			      .is_offered = p->team || plan_offers(p, NULL),
			      .is_listed = p->kind == PLAN_JOIN_LIST};
}

/* Choose the full copy, now that the folder's size and keepers are known. */
static void decide_copy(const struct plan *p, struct plan_folder *f, struct ctl *c)
{
	if (!plan_must_measure(p, f) || catch_up(c, f->name))
		return;
	json_auto_t *survey = client_peek(c, "survey", json_pack("{s:s}", "path", f->name));

	plan_decide_copy(p, f, survey);
	if (f->choice == SETUP_ON_DEMAND)
		output_say("a full copy of \"%s\" needs %s, which is too much of the free %s",
			   f->name, format_bytes(plan_copy_bytes(f)).text,
			   format_bytes(f->disk.free_bytes).text);
}

/* A keeper's store that was taken over holds a full copy already. */
static void note_old_store(struct plan_folder *f)
{
	if (!setup_note_old_store(f->name) || f->choice == SETUP_NONE)
		return;
	f->choice = SETUP_KEEP;
	f->is_choice_final = true;
}

static enum exits apply_copy(const struct plan *p, struct plan_folder *f)
{
	const struct setup setup = setup_of(p, f);
	const enum exits x = f->choice == SETUP_NONE ? EXIT_DONE : setup_apply_choice(&setup);

	f->is_ready = !x;
	return x;
}

static enum exits adopt(const struct plan *p, struct plan_folder *f, struct ctl *c)
{
	decide_copy(p, f, c);
	const enum exits x = adopt_start_run(&f->adoption, c, &p->paths, f->choice == SETUP_KEEP);
	const enum exits applied = f->adoption.record.ran_to_end ? apply_copy(p, f) : EXIT_DONE;

	return x ? x : applied;
}

static enum exits mount_folder(const struct plan *p, struct plan_folder *f, struct ctl *c)
{
	const bool lacks_fuse = p->kind == PLAN_JOIN && !p->given->no_mount;

	if (f->dir_error)
		return point_tell(f->dir_error, "joined", f->name, "DIR");
	if (!f->dir[0]) {
		(void)mount_state_save(&p->paths, f->name,
				       &(struct mount_state){.origin = MOUNT_UNWANTED});
		if (p->kind == PLAN_JOIN)
			output_set_text("folder", f->name);
		output_say("joined \"%s\" without mounting it%s", f->name,
			   lacks_fuse ? ", because this computer cannot use FUSE" : "");
		return EXIT_DONE;
	}
	const enum exits x = prepare_dir(f);

	f->made_dir = false; /* it stays, because the message names it */
	return point_tell(x ? x : point_attach(c, &p->paths, f->name, f->dir),
			  p->kind == PLAN_CREATE ? "created" : "joined", f->name, f->dir);
}

static enum exits report_helper(const struct plan *p, const struct plan_folder *f)
{
	output_set_text("folder", f->name);
	output_say("joined \"%s\" as a helper, which has nothing to mount", f->name);
	if (p->given->choice != SETUP_KEEP)
		return EXIT_DONE;
	return client_fail(EXIT_PARTLY, "only an admin can have a helper keep a full copy. On an "
					"admin, run: peerfs keep FOLDER all --helper DEVICE");
}

/* A single folder is mounted first, so that it can be used while its list of files arrives. */
static enum exits set_up_single(const struct plan *p, struct plan_folder *f, struct ctl *c)
{
	char mounted[PATHS_MAX];
	enum exits x = EXIT_DONE;

	if (f->invitation.role == ROLE_HELPER)
		return report_helper(p, f);
	if (adopts(f))
		return adopt(p, f, c);
	const bool may_be_mounted = f->has_returned || (f->is_finished && !f->dir[0]);

	if (may_be_mounted && plan_dir_find_mount(f->name, mounted)) {
		output_set_text("folder", f->name);
		output_set_text("mount", mounted);
		output_say("joined \"%s\" again; it is mounted on %s", f->name, mounted);
	} else {
		x = mount_folder(p, f, c);
	}
	if (!x && p->kind == PLAN_JOIN)
		x = catch_up_after_join(c, f->name);
	if (x)
		return x;
	if (p->kind == PLAN_JOIN)
		note_old_store(f);
	decide_copy(p, f, c);
	return apply_copy(p, f);
}

/* A folder of a list is mounted last (I2 in plan.h). */
static enum exits set_up_listed(const struct plan *p, struct plan_folder *f, struct ctl *c)
{
	const bool is_returning = plan_is_returning(f);
	const bool needs_tree =
		(!f->is_finished || is_returning) && f->invitation.role != ROLE_HELPER;
	enum exits x = needs_tree ? catch_up_after_join(c, f->name) : EXIT_DONE;

	if (x)
		return x;
	if (f->is_finished && is_returning)
		output_say("joined \"%s\" again", f->name);
	if (!f->is_finished)
		note_old_store(f);
	if (adopts(f))
		return adopt(p, f, c);
	decide_copy(p, f, c);
	x = apply_copy(p, f);
	if (x || !f->is_finished)
		return x ? x : mount_folder(p, f, c);
	const struct adopt_resume unfinished = {.dir = f->dir, .choice = SETUP_UNDECIDED};

	if (f->dir[0] && adopt_start_resume(&unfinished, &x))
		return x;
	if (!is_returning)
		output_say("\"%s\" is already set up", f->name);
	return x ? x : setup_resume(f->name, p->given->choice);
}

static void set_up(const struct plan *p, struct plan_folder *f)
{
	struct ctl c;
	enum exits x = client_connect(&p->paths, true, &c);

	if (!x) {
		x = p->kind == PLAN_JOIN_LIST ? set_up_listed(p, f, &c) : set_up_single(p, f, &c);
		ctl_close(&c);
	}
	f->exit = f->exit ? f->exit : x;
	if (f->is_ready && !plan_offers(p, NULL))
		delete_record(p, f);
}

/* ---- the whole computer ---- */

static enum exits send_offers(const struct plan *p)
{
	json_auto_t *chosen = chosen_computers(p);
	const enum exits x = p->given->offer_to ? p->given->offer(p->folders->name, chosen)
						: offering_send(p->folders->name, chosen);

	delete_record(p, p->folders);
	return x;
}

static bool has_other_devices(const struct plan *p)
{
	const json_t *folders = json_object_get(p->status, "folders");

	for (size_t k = 0; k < json_array_size(folders); k++)
		if (field_number(json_array_get(folders, k), "members") > 1)
			return true;
	return false;
}

/* Say what a new folder lacks that the user's other folders have. */
static void advise_new_folder(const struct plan *p)
{
	const char *name = p->folders->name;
	const bool knows_none = !p->given->offer_to && !json_array_size(p->computers);
	char advice[512];

	if (knows_none && has_other_devices(p)) {
		(void)snprintf(advice, sizeof(advice),
			       ". To share it, run: peerfs invite %s --to DEVICE",
			       output_quote(name));
		output_say("\"%s\" was not shared, because no other computer is known as yours%s",
			   name, dialog_advice(advice));
	}
	json_auto_t *folder = peek_folder(name), *names = json_pack("[s]", name);

	if (paper_need_parse(field_text(folder, "paper_need")) == PAPER_NEEDS_WORDS)
		output_say("your recovery paper does not cover \"%s\"%s", name,
			   dialog_advice(". With its words, run: peerfs recovery --paper"));
	if (plan_offers(p, NULL) && !p->paper.has_choice) /* Otherwise the plan has asked. */
		recovery_offer_if_due(names);
}

/* Name the defaults that only a typed command has.  In a subshell, under a wrapper program, or
 * with its errors in a pipe, a person's command looks like a script's. */
static void advise_script(const struct plan *p)
{
	const char *name = p->folders->name;
	const bool is_for_others = p->given->offer_to && !offering_are_own(p->computers);
	json_auto_t *own = p->given->offer_to ? NULL : offering_own_computers();

	if (!is_for_others && paper_plan_is_left_out(p->given))
		output_warn("your recovery paper does not cover \"%s\", because create did not run "
			    "directly at a terminal. To add it, run: peerfs recovery --paper %s",
			    name, output_quote(name));
	for (size_t k = 0; k < json_array_size(own); k++) {
		const char *computer = field_text(json_array_get(own, k), "name");

		output_warn("\"%s\" was not shared with your computer \"%s\". To share it, run: "
			    "peerfs invite %s --to %s",
			    name, computer, output_quote(name), output_quote(computer));
	}
}

/* Do what had to wait until a folder was set up. */
static enum exits set_up_computer(const struct plan *p)
{
	bool has_failed = false, is_keeper = false;

	if (plan_offers(p, NULL))
		has_failed |= send_offers(p) != EXIT_DONE;
	if (p->team && team_plan_is_unoffered(p->folders->name))
		has_failed |= team_plan_offer(p->folders->name) != EXIT_DONE;
	for (const struct plan_folder *f = p->folders; f < p->end; f++)
		is_keeper |= f->is_ready && f->choice == SETUP_KEEP;
	if (plan_offers_port(p) && is_keeper && !p->works_away)
		setup_open_port(false);
	if (keeps_new_folders(p) && p->inviter == OWN_SERVED)
		output_say("your later folders are kept in %s", p->new_folders_dir);
	if (keeps_new_folders(p)) /* They get only the space that these folders have left. */
		offering_start_keeping();
	if (p->asks && !p->autostart)
		has_failed |= setup_autostart(false, false) != EXIT_DONE;
	if (p->paper.prints_own_key && !p->paper.is_used)
		recovery_offer_own_key(p->folders->name);
	const bool is_private = p->kind == PLAN_CREATE && !p->team;

	if (is_private && plan_has_defaults(p))
		advise_new_folder(p);
	else if (is_private && !output_is_json())
		advise_script(p);
	return has_failed ? EXIT_PARTLY : EXIT_DONE;
}

static bool is_newly_mounted(const struct plan *p, const struct plan_folder *f)
{
	if (f->adoption.is_mounted) /* A backup has covered these files so far. */
		return true;
	if (json_array_size(json_object_get(p->status, "folders"))) /* The user has been told. */
		return false;
	return p->asks && f->is_ready && !f->exit && f->dir[0] && !f->is_finished;
}

/* A backup that runs as root, or stays on one file system, does not enter a mount. */
static void advise_backups(const struct plan *p)
{
	const struct plan_folder *first = NULL;
	size_t count = 0;

	for (const struct plan_folder *f = p->folders; f < p->end; f++)
		if (is_newly_mounted(p, f) && !count++)
			first = f;
	if (first)
		output_say("backups may skip %s%s. List %s in your backup program, and run that as "
			   "this user.",
			   first->dir, count > 1 ? " and the other folders" : "",
			   count > 1 ? "them" : "it");
}

/* Name the next step, and then wait for the full copies, which the user may cut short. */
static void conclude(const struct plan *p)
{
	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		const struct setup setup = setup_of(p, f);

		if (f->is_ready && f->choice != SETUP_NONE)
			setup_report_choice(&setup);
	}
	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		const struct setup setup = setup_of(p, f);

		if (p->asks && f->is_ready && !f->exit)
			setup_download(&setup);
	}
}

/* Report the result for each folder of a list, and return that of the command. */
static enum exits report_list(const struct plan *p)
{
	json_t *results = json_array();
	enum exits x = EXIT_DONE;
	bool has_member = false;

	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		has_member |= f->is_member;
		if (f->exit)
			x = client_fail(f->exit,
					"\"%s\" is not set up. To finish, repeat the same steps.",
					f->name);
		(void)json_array_append_new(results,
					    json_pack("{s:s, s:s, s:i}", "name", f->name, "mount",
						      f->exit ? "" : f->dir, "exit", (int)f->exit));
	}
	output_set("folders", results);
	return x && has_member ? EXIT_PARTLY : x;
}

static enum exits carry_out(struct plan *p)
{
	const bool is_list = p->kind == PLAN_JOIN_LIST;
	bool has_ready = false;
	enum exits x = is_list ? check_stores(p) : EXIT_DONE;

	assert(p->is_away_chosen || !p->works_away); /* I4 in plan.h */
	if (!x && p->can_use_dht && p->is_away_chosen) /* The inviter may be in another home. */
		x = dht_switch_set(&p->paths, p->works_away);
	if (x)
		return x;
	enter_all(p);
	const enum exits stored = store_answers(p);

	for (struct plan_folder *f = p->folders; f < p->end; f++) {
		if (f->is_member && !f->is_skipped)
			set_up(p, f);
		has_ready |= f->is_ready;
	}
	x = is_list ? report_list(p) : p->folders->exit;
	const enum exits finished = has_ready ? set_up_computer(p) : EXIT_DONE;

	advise_backups(p);
	conclude(p);
	if (x)
		return x;
	return stored ? stored : finished;
}

static void ask_whose_inviter(const struct plan *p)
{
	const struct device_id *inviter = &p->folders->invitation.admin;
	char id[2 * sizeof(inviter->b) + 1];

	if (p->trusts_inviter != PLAN_ON)
		return;
	ids_hex(BYTES_OF(inviter->b), id);
	own_question_ask_same_person(id, true);
}

enum exits plan_run(struct plan *p, const struct offers *offers)
{
	enum exits x = plan_propose(p, offers);

	if (!x)
		x = plan_form_confirm(p);
	if (x)
		return x;
	ask_whose_inviter(p);
	if (p->given->confirmed)
		p->given->confirmed();
	return carry_out(p);
}
