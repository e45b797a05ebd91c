// SPDX-License-Identifier: MIT
/*
 * plan_form.c - show a plan, and let the user change and confirm it
 *
 * Each line reads as a sentence.  An option fixes its line, and a line that is settled is left out.
 */
#include "cli/members/plan/plan_form.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/health/dht_offer.h"
#include "cli/members/folder_place.h"
#include "cli/members/plan/plan_dir.h"
#include "cli/members/plan/team_plan.h"
#include "cli/status/wording.h"
#include "cli/term/dialog.h"
#include "cli/term/form.h"
#include "os/field.h"

#define TEAM_SHOWN 250 /* computers with offers, and as many without */
#define TOOL_DIRS_SHOWN 8 /* directories that may hold results are all shown */

enum item {
	ITEM_JOIN,
	ITEM_NAME,
	ITEM_PLACE,
	ITEM_ADOPT,
	ITEM_MOVE,
	ITEM_STIGNORE,
	ITEM_IGNORE_TOOLS,
	ITEM_IGNORE_LISTED,
	ITEM_STORE,
	ITEM_COPY,
	ITEM_OFFER,
	ITEM_PAPER,
	ITEM_OWN_KEY,
	ITEM_TRUST,
	ITEM_KEEP_NEW,
	ITEM_AUTOSTART,
	ITEM_LINGER,
	ITEM_AWAY,
	ITEMS
};

static_assert(OFFERS_MAX * ITEM_OFFER + PLAN_COMPUTERS_MAX + ITEMS <= FORM_LINES_MAX,
	      "every plan fits into a form");
static_assert(2 * TEAM_SHOWN + 2 * ITEMS <= FORM_LINES_MAX, "so does that of a team's folder");

static const char *const control_names[ITEMS] = {
	[ITEM_JOIN] = "join",
	[ITEM_NAME] = "name",
	[ITEM_PLACE] = "place",
	[ITEM_ADOPT] = "adopt",
	[ITEM_MOVE] = "move",
	[ITEM_STIGNORE] = "stignore",
	[ITEM_IGNORE_TOOLS] = "ignore_tools",
	[ITEM_IGNORE_LISTED] = "ignore_listed",
	[ITEM_STORE] = "store",
	[ITEM_COPY] = "keep",
	[ITEM_OFFER] = "offer",
	[ITEM_PAPER] = "paper",
	[ITEM_OWN_KEY] = "own_key",
	[ITEM_TRUST] = "own",
	[ITEM_KEEP_NEW] = "keep_new",
	[ITEM_AUTOSTART] = "autostart",
	[ITEM_LINGER] = "linger",
	[ITEM_AWAY] = "away",
};

static struct view {
	const struct plan *plan;
	struct form form;
	size_t index; /* of the folder or computer whose lines are being added */
	bool starts_group; /* the next line does */
	bool has_open_line; /* one that no argument has decided */
} view; /* too large for the stack */

#define TEXT(...) form_text(&view.form, __VA_ARGS__)

/* Add a line.  It is a switch if it has an off_text. */
static void add(enum item item, struct form_line line)
{
	if (line.off_text)
		line.kind = FORM_SWITCH;
	line.name = control_names[item];
	line.item = (int)item;
	line.index = view.index;
	line.starts_group = view.starts_group;
	view.starts_group = false;
	view.has_open_line |= line.kind != FORM_FIXED && item != ITEM_PLACE;
	form_add(&view.form, &line);
}

/* Add a switch, or only its state if an option has set it. */
static void add_switch(enum item item, bool is_fixed, struct form_line line)
{
	if (is_fixed) {
		line.text = line.is_on ? line.text : line.off_text;
		line.off_text = NULL;
	}
	add(item, line);
}

/* ---- a folder ---- */

/* Name those who get the files of a joined folder. */
static const char *members_of(const struct plan_folder *f)
{
	const char *inviter = view.plan->given->inviter;

	if (inviter)
		return TEXT("\"%s\" and all other members of \"%s\"", inviter, f->name);
	return TEXT("all members of \"%s\"", f->name);
}

static void add_originals(const struct plan_folder *f)
{
	const struct plan *p = view.plan;
	const bool is_space_needed = f->moves != PLAN_OFF;
	const bool must_move = is_space_needed && !f->moves_for_copy;
	const bool stay = !f->adoption.record.move && !is_space_needed;
	const char *note =
		TEXT("Leaving the folder with your files will need %s of free space again.",
		     format_bytes(f->adoption.size.bytes).text);

	if (must_move)
		note = TEXT("The disk has too little free space to keep them too.\n%s", note);
	else if (is_space_needed)
		note = TEXT("A full copy needs their space.\n%s", note);
	/* A script's --adopt has always left the originals without a question. */
	add_switch(
		ITEM_MOVE, p->given->move || !p->is_typed || must_move,
		(struct form_line){
			.label = "The originals",
			.is_on = stay,
			.text = TEXT("stay in %s", f->adoption.record.source),
			.off_text =
				"are removed as they are copied, without waiting for a second copy",
			.note = stay ? NULL : note});
}

static void add_adoption(const struct plan_folder *f)
{
	const struct plan *p = view.plan;
	const struct adopt_start *a = &f->adoption;
	const char *amount = TEXT("%s, %s", format_count(a->size.files, "file", "files").text,
				  format_bytes(a->size.bytes).text);
	const bool is_new = p->kind == PLAN_CREATE;

	add_switch(ITEM_ADOPT, p->given->adopt,
		   (struct form_line){
			   .label = "Your files",
			   .is_on = f->adopts != PLAN_OFF,
			   .text = is_new ? TEXT("go into the folder (%s)", amount)
					  : TEXT("are shared with %s (%s)", members_of(f), amount),
			   .off_text = TEXT("stay on this computer, in %s", f->wanted_dir),
			   .checkbox = is_new ? TEXT("Put them into the folder (%s)", amount)
					      : TEXT("Share the files in %s with %s (%s)",
						     f->wanted_dir, members_of(f), amount),
			   .off_note = TEXT("They stay on this computer, in %s.", f->wanted_dir)});
	if (f->adopts != PLAN_OFF)
		add_originals(f);
}

static const char *list_paths(const struct adopt_paths *paths, uint64_t limit)
{
	const char *path = (const char *)paths->text.at;
	auto_wr list = {0};

	for (uint64_t k = 0; k < MIN(paths->count, limit); k++, path += strlen(path) + 1) {
		wr_bytes(&list, bytes_text(k ? ", " : ""));
		wr_bytes(&list, bytes_text(path));
	}
	wr_u8(&list, 0);
	if (list.bad)
		return "...";
	if (paths->count <= limit)
		return TEXT("%s", (const char *)list.at);
	return TEXT("%s and %s more", (const char *)list.at,
		    format_number(paths->count - limit).text);
}

static void add_ignored(enum item item, bool is_on, const char *what, const char *note)
{
	add(item, (struct form_line){.label = "Ignore",
				     .is_on = is_on,
				     .text = TEXT("%s: not shared", what),
				     .off_text = TEXT("%s: shared like all other files", what),
				     .checkbox = TEXT("Do not share %s", what),
				     .note = is_on ? note : NULL});
}

static void add_rules(const struct adopt_start *a)
{
	const struct adopt_proposal *found = &a->proposal;

	if (a->has_stignore)
		add_ignored(ITEM_STIGNORE, a->copies_stignore, "the files that .stignore lists",
			    "They stay on this computer, and get no second copy.");
	if (found->ignored.count)
		add_ignored(ITEM_IGNORE_TOOLS, a->ignoring != ADOPT_IGNORE_NONE,
			    list_paths(&found->ignored, TOOL_DIRS_SHOWN),
			    "Build tools make these again. They get no second copy.");
	if (!found->listed.count)
		return;
	const char *listed = list_paths(&found->listed, TOOL_DIRS_SHOWN * TOOL_DIRS_SHOWN);

	add(ITEM_IGNORE_LISTED,
	    (struct form_line){.label = "Ignored by git",
			       .is_on = a->ignoring != ADOPT_IGNORE_LISTED,
			       .text = TEXT("%s: shared, as results may be there", listed),
			       .off_text = TEXT("%s: not shared, and no second copy", listed),
			       .checkbox = TEXT("Share %s, as results may be there", listed),
			       .off_note = "They stay on this computer, and get no second copy."});
}

static const char *describe_store(const char *path)
{
	struct disk disk;

	disk_find(path, &disk);
	return TEXT("is stored in %s (%s free)", path, format_bytes(disk.free_bytes).text);
}

static void add_store(const struct store_place *s)
{
	struct disk disk;

	if (!s->is_open && !s->is_chosen)
		return;
	disk_find(s->path, &disk);
	add_switch(ITEM_STORE, !s->is_open,
		   (struct form_line){
			   .label = "The data",
			   .is_on = s->is_chosen,
			   .text = describe_store(s->path),
			   .off_text = describe_store(s->usual),
			   .note = s->drawback ? TEXT("The disk on %s %s.", disk.dir, s->drawback)
					       : NULL});
}

static void add_copy(const struct plan_folder *f)
{
	const uint64_t others = plan_other_bytes(view.plan, f);
	const char *space = TEXT("%s free", format_bytes(f->disk.free_bytes).text), *condition = "";

	if (f->choice == SETUP_NONE)
		return;
	const bool is_reader = f->invitation.role == ROLE_READER; /* Nobody relies on its pins. */
	const char *verb = is_reader ? "downloads every file" : "keeps a full copy";
	const char *on_demand = is_reader ? "stores files on demand"
					  : "stores files on demand, and is no full copy";

	if (f->has_size && plan_copy_bytes(f))
		space = TEXT("%s needed, %s", format_bytes(plan_copy_bytes(f)).text, space);
	if (others)
		space = TEXT("%s; other folders need %s", space, format_bytes(others).text);
	if (f->choice == SETUP_UNDECIDED)
		condition = f->has_size ? " unless two other computers do" : " if it fits";
	add_switch(ITEM_COPY, view.plan->given->choice != SETUP_UNDECIDED,
		   (struct form_line){.label = "This computer",
				      .is_on = f->choice != SETUP_ON_DEMAND,
				      .text = TEXT("%s%s (%s)", verb, condition, space),
				      .off_text = dialog_is_open() /* The page shows both texts. */
							  ? on_demand
							  : TEXT("%s (%s)", on_demand, space)});
}

/* Say why a folder's name has a number (I7 in plan.h), or return NULL. */
static const char *explain_name(const struct plan_folder *f)
{
	if (!f->taken_name)
		return NULL;
	return TEXT("Another folder is called \"%s\". The two stay separate.", f->taken_name);
}

/* Do the same for its place. */
static const char *explain_place(const struct plan_folder *f)
{
	static const char *const reasons[] = {
		[PLAN_IS_FOLDER] = "belongs to another folder, which stays separate",
		[PLAN_HAS_FILES] = "has files, which stay out of the folder",
		[PLAN_IS_RESERVED] = "is not for another person's folder, because programs use it",
		[PLAN_IS_UNUSABLE] = "is taken, and cannot be a mount point"};
	const bool keeps_files_out = strcmp(f->dir, f->wanted_dir) != 0;
	const enum plan_obstacle obstacle = keeps_files_out ? PLAN_HAS_FILES : f->obstacle;
	char usual[PATHS_MAX];

	if (!obstacle)
		return NULL;
	folder_place_without_number(f->dir, usual);
	return TEXT("%s %s.", usual, reasons[obstacle]);
}

static bool has_new_name(const struct plan_folder *f)
{
	const struct plan *p = view.plan;

	if (p->kind == PLAN_JOIN_LIST || f->name != f->own_name)
		return false;
	return strcmp(f->name, p->given->name ? p->given->name : f->invitation.folder_name) != 0;
}

static void add_folder(const struct plan_folder *f)
{
	const struct plan *p = view.plan;
	const bool is_list = p->kind == PLAN_JOIN_LIST;

	view.index = (size_t)(f - p->folders);
	view.starts_group = is_list;
	if (is_list && f->is_finished && !plan_is_returning(f))
		add(ITEM_JOIN,
		    (struct form_line){
			    .label = TEXT("\"%s\"", f->name),
			    .text = p->given->admit
					    ? "is set up already; this computer becomes an admin"
					    : "is set up already"});
	else if (is_list)
		add(ITEM_JOIN, (struct form_line){.label = TEXT("\"%s\"", f->name),
						  .is_on = !f->is_skipped,
						  .text = "is joined",
						  .off_text = "is skipped",
						  .checkbox = "Join this folder",
						  .note = explain_name(f)});
	if (f->is_skipped)
		return;
	if (has_new_name(f))
		add(ITEM_NAME, (struct form_line){.kind = FORM_TEXT,
						  .label = "Name",
						  .text = f->name,
						  .note = explain_name(f)});
	if (f->dir[0] && !f->is_finished) {
		add(ITEM_PLACE,
		    (struct form_line){.kind = p->given->adopt ? FORM_FIXED : FORM_DIRECTORY,
				       .label = "Place",
				       .text = f->dir,
				       .note = explain_place(f)});
		view.has_open_line |= p->is_typed && !p->given->dir;
	}
	if (f->adoption.has_files)
		add_adoption(f);
	if (f->adopts != PLAN_OFF)
		add_rules(&f->adoption);
	add_store(&f->store);
	add_copy(f);
}

/* ---- the computers ---- */

static void add_offers(const struct plan *p)
{
	for (view.index = 0; view.index < json_array_size(p->computers); view.index++) {
		const json_t *computer = json_array_get(p->computers, view.index);
		const char *name = field_text(computer, "name");

		add_switch(
			ITEM_OFFER, p->given->offer_to != NULL,
			(struct form_line){
				.label = "Invited",
				.is_on = p->is_offered[view.index],
				.text = TEXT("%s, as %s", name, field_text(computer, "role")),
				.off_text = TEXT("not %s", name),
				.checkbox = TEXT("%s, as %s", name, field_text(computer, "role"))});
	}
}

static void add_team_member(const json_t *computer, bool is_offered)
{
	json_auto_t *terms = team_plan_describe(computer);

	add(ITEM_OFFER,
	    (struct form_line){.label = is_offered ? "Invited" : "Left out",
			       .text = is_offered
					       ? TEXT("%s", terms ? json_string_value(terms) : "")
					       : TEXT("%s: %s", field_text(computer, "name"),
						      team_plan_explain(computer))});
}

static void add_team(const struct plan *p)
{
	const json_t *offered = json_object_get(p->team, "computers");
	const json_t *left_out = json_object_get(p->team, "left_out");
	const char *model = field_text(p->team, "like"), *key = field_text(p->team, "owner_key");

	add(ITEM_OFFER,
	    (struct form_line){.label = "The team",
			       .text = TEXT("is that of \"%s\", with %s", model,
					    format_count(json_array_size(offered), "other computer",
							 "other computers")
						    .text)});
	for (size_t k = 0; k < MIN(json_array_size(offered), (size_t)TEAM_SHOWN); k++)
		add_team_member(json_array_get(offered, k), true);
	for (size_t k = 0; k < MIN(json_array_size(left_out), (size_t)TEAM_SHOWN); k++)
		add_team_member(json_array_get(left_out, k), false);
	if (!field_is(p->team, "role", "admin"))
		add(ITEM_OFFER,
		    (struct form_line){.label = "You",
				       .text = TEXT("are its admin until an admin of \"%s\" has "
						    "joined, and then %s",
						    model,
						    wording_role(field_text(p->team, "role")))});
	if (key[0])
		add(ITEM_PAPER,
		    (struct form_line){.label = "The owner key",
				       .text = TEXT("will be %s, as in \"%s\"", key, model)});
	view.has_open_line |= p->is_typed; /* No option names those who get the files. */
}

static void add_paper(const struct plan *p)
{
	const struct paper_plan *paper = &p->paper;

	if (!paper->has_choice)
		return;
	add_switch(ITEM_PAPER, p->given->paper,
		   (struct form_line){
			   .label = "Recovery",
			   .is_on = paper->is_used,
			   .text = TEXT("uses %s", paper->description),
			   .off_text = "does not use your recovery paper, as for a team's folder",
			   .note = paper->doubt});
	if (!paper->is_used && p->is_typed)
		add(ITEM_OWN_KEY,
		    (struct form_line){.label = "The folder",
				       .is_on = paper->prints_own_key,
				       .text = "gets its own recovery paper, which is shown next",
				       .off_text = "gets no recovery paper of its own"});
}

static void add_trust(const struct plan *p)
{
	const char *name = p->given->inviter;

	if (!p->can_trust_inviter)
		return;
	add_switch(
		ITEM_TRUST, p->inviter != OWN_ASK, /* It was asked before the plan. */
		(struct form_line){
			.label = name ? TEXT("\"%s\"", name) : "The inviter",
			.is_on = p->trusts_inviter != PLAN_OFF,
			.text = "is your own computer: it is invited to your new folders, as admin",
			.off_text = "is not treated as your own computer"});
	if (p->can_keep_new && p->trusts_inviter != PLAN_OFF)
		add(ITEM_KEEP_NEW,
		    (struct form_line){.label = "Its new folders",
				       .is_on = p->keeps_new,
				       .text = TEXT("are kept in %s/ without asking, if they fit",
						    p->new_folders_dir),
				       .off_text = "wait until you accept them",
				       .note = p->keeps_new ? "So are new folders for a team whose "
							      "folder is kept here."
							    : NULL});
}

/* One switch covers the DHT and the router's port. */
static void add_away(const struct plan *p)
{
	static const char dht[] = "Turn it on to sync from other networks without a server "
				  "(experimental).\n" DHT_OFFER_CAUTION;
	static const char port[] = "Turning it on also opens a port on the router, which exposes "
				   "peerfs to the internet.";
	const bool had_open_line = view.has_open_line, has_port = plan_offers_port(p);
	const char *note = has_port ? TEXT("%s\n%s", dht, port) : dht;

	if (!p->can_use_dht && !has_port)
		return;
	add(ITEM_AWAY,
	    (struct form_line){.label = "Away from home",
			       .is_on = p->works_away,
			       .text = p->can_use_dht ? "is on" : "the router opens a port",
			       .off_text = "is off",
			       .checkbox = p->can_use_dht ? "Sync away from home"
							  : "Open a port on the router",
			       .note = p->can_use_dht ? note : SETUP_PORT_EFFECTS});
	if (!has_port) /* A command with all its options has never asked. */
		view.has_open_line = had_open_line;
}

static void add_computer(const struct plan *p)
{
	view.starts_group = p->kind == PLAN_JOIN_LIST;
	add_offers(p);
	if (p->team)
		add_team(p);
	add_paper(p);
	add_trust(p);
	if (p->can_autostart)
		add(ITEM_AUTOSTART,
		    (struct form_line){.label = "peerfs starts",
				       .is_on = p->autostart,
				       .text = "automatically",
				       .off_text = "only by hand; until then, the folder is closed",
				       .checkbox = "Automatically",
				       .off_note =
					       "Until you start peerfs, the folder is closed."});
	if (plan_offers_lingering(p))
		add(ITEM_LINGER,
		    (struct form_line){
			    .label = "peerfs runs",
			    .is_on = p->lingers,
			    .text = "also without a login, since other computers rely on it",
			    .off_text = "only while you are logged in",
			    .checkbox = "Also without a login, since other computers rely on it"});
	add_away(p);
}

/* ---- asking ---- */

static const char *and_also(const char *steps, const char *step)
{
	return steps ? TEXT("%s, and %s", steps, step) : step;
}

/* Name the proposed steps that need an explicit yes (I1 and I4 in plan.h).  Returns NULL for none.
 */
static const char *find_consequence(const struct plan *p)
{
	const char *text = NULL;

	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		if (f->is_skipped)
			continue;
		if (f->adopts == PLAN_PROPOSED)
			text = and_also(text, TEXT("share your files in %s with %s", f->wanted_dir,
						   members_of(f)));
		if (f->moves == PLAN_PROPOSED)
			text = and_also(text, TEXT("remove the originals in %s as they are copied",
						   f->wanted_dir));
	}
	if (p->trusts_inviter == PLAN_PROPOSED)
		text = and_also(text, TEXT("treat \"%s\" as your own computer", p->given->inviter));
	return text;
}

static void build_form(const struct plan *p)
{
	const char *from = p->given->inviter;

	form_clear(&view.form);
	view.plan = p;
	view.has_open_line = p->kind == PLAN_JOIN_LIST;
	view.form.verb = p->kind == PLAN_CREATE ? "Create" : "Join";
	from = from ? TEXT(" from \"%s\"", from) : "";
	if (p->end - p->folders > 1)
		view.form.title = TEXT("Join %td folders%s", p->end - p->folders, from);
	else
		view.form.title =
			TEXT("%s the folder \"%s\"%s", view.form.verb, p->folders->name, from);
	for (const struct plan_folder *f = p->folders; f < p->end; f++)
		add_folder(f);
	add_computer(p);
	view.form.consequence = find_consequence(p);
	view.has_open_line |= view.form.consequence != NULL;
}

/* Agree to the steps that the question has named. */
static void accept_proposals(struct plan *p)
{
	for (struct plan_folder *f = p->folders; f < p->end; f++) {
		if (f->is_skipped)
			continue;
		if (f->adopts == PLAN_PROPOSED)
			f->adopts = PLAN_ON;
		if (f->moves == PLAN_PROPOSED)
			f->moves = PLAN_ON;
		f->adoption.record.move |= f->moves == PLAN_ON;
	}
	if (p->trusts_inviter == PLAN_PROPOSED)
		p->trusts_inviter = PLAN_ON;
}

static enum exits cancel(const struct plan *p)
{
	return client_fail(EXIT_FAILED, "cancelled; no folder was %s",
			   p->kind == PLAN_CREATE ? "created" : "joined");
}

/* Keep the originals that only a full copy wanted gone.  Returns true if there were any. */
static bool refuse_optional_moves(struct plan *p)
{
	bool has_any = false;

	for (struct plan_folder *f = p->folders; f < p->end; f++) {
		f->is_move_refused |= f->moves_for_copy;
		has_any |= f->moves_for_copy;
	}
	return has_any;
}

/* Take those steps out of the plan, or cancel a command that is pointless without them. */
static enum exits refuse_proposals(struct plan *p)
{
	const bool must_adopt = p->kind == PLAN_CREATE || p->given->adopt;

	if (refuse_optional_moves(p)) /* The next question has the other steps. */
		return EXIT_DONE;
	for (struct plan_folder *f = p->folders; f < p->end; f++) {
		if (f->moves == PLAN_PROPOSED && must_adopt)
			return cancel(p);
		if (!f->is_skipped && (f->adopts == PLAN_PROPOSED || f->moves == PLAN_PROPOSED))
			f->adopts = PLAN_OFF;
	}
	return p->trusts_inviter == PLAN_PROPOSED ? plan_set_trust(p, false) : EXIT_DONE;
}

/* Apply a change to a folder.  An invalid value is reported, and changes nothing. */
static void change_folder(struct plan *p, const struct form_answer *answer)
{
	struct plan_folder *f = &p->folders[answer->line->index];
	struct adopt_start *a = &f->adoption;
	const enum item item = (enum item)answer->line->item;
	const bool is_on = !answer->line->is_on;

	assert(f < p->end);
	if (item == ITEM_JOIN)
		f->is_skipped = !is_on;
	if (item == ITEM_NAME && answer->value[0] && strcmp(answer->value, f->name) != 0)
		(void)plan_set_name(p, f, answer->value);
	if (item == ITEM_PLACE && answer->value[0] && strcmp(answer->value, f->dir) != 0)
		(void)plan_dir_set(p, f, answer->value);
	if (item == ITEM_ADOPT)
		f->adopts = is_on ? PLAN_ON : PLAN_OFF;
	if (item == ITEM_MOVE) {
		a->record.move = !is_on;
		f->is_move_refused = is_on;
	}
	if (item == ITEM_STIGNORE)
		a->copies_stignore = is_on;
	if (item == ITEM_IGNORE_TOOLS)
		a->ignoring = is_on ? ADOPT_IGNORE_TOOLS : ADOPT_IGNORE_NONE;
	if (item == ITEM_IGNORE_LISTED)
		a->ignoring = is_on ? ADOPT_IGNORE_TOOLS : ADOPT_IGNORE_LISTED;
	if (item == ITEM_STORE)
		f->store.is_chosen = is_on;
	if (item == ITEM_COPY) {
		f->choice = is_on ? SETUP_KEEP : SETUP_ON_DEMAND;
		f->is_choice_final = true;
	}
}

static enum exits change(struct plan *p, const struct form_answer *answer)
{
	const bool is_on = !answer->line->is_on;

	switch (answer->line->item) {
	case ITEM_OFFER:
		p->is_offered[answer->line->index] = is_on;
		break;
	case ITEM_PAPER:
		p->paper.is_used = is_on;
		break;
	case ITEM_OWN_KEY:
		p->paper.prints_own_key = is_on;
		break;
	case ITEM_TRUST:
		return plan_set_trust(p, is_on);
	case ITEM_KEEP_NEW:
		p->keeps_new = is_on;
		break;
	case ITEM_AUTOSTART:
		p->autostart = is_on;
		break;
	case ITEM_LINGER:
		p->lingers = is_on;
		break;
	case ITEM_AWAY:
		p->works_away = is_on;
		break;
	default:
		change_folder(p, answer);
	}
	return EXIT_DONE;
}

static enum exits ask(struct plan *p)
{
	struct form_answer answer;

	for (;; build_form(p)) {
		enum exits x;

		form_ask(&view.form, &answer);
		if (answer.verdict == FORM_YES) {
			accept_proposals(p);
			p->is_away_chosen = true; /* "Is off" is an answer too. */
			return EXIT_DONE;
		}
		if (answer.verdict == FORM_CHANGE)
			x = change(p, &answer);
		else if (answer.verdict == FORM_NO && view.form.consequence)
			x = refuse_proposals(p); /* and ask about the rest */
		else
			x = cancel(p);
		if (!x)
			x = plan_update(p);
		if (x)
			return x;
	}
}

/* A script sees no plan, so it gets the reasons for numbers as warnings. */
static void warn_about_numbers(const struct plan *p)
{
	for (const struct plan_folder *f = p->folders; f < p->end; f++) {
		const char *name = explain_name(f), *place = explain_place(f);

		if (name)
			output_warn("a folder gets the name \"%s\". %s", f->name, name);
		if (place)
			output_warn("\"%s\" gets the place %s. %s", f->name, f->dir, place);
	}
	form_clear(&view.form);
}

enum exits plan_form_confirm(struct plan *p)
{
	if (!p->asks) {
		warn_about_numbers(p);
		return EXIT_DONE;
	}
	build_form(p);
	const enum exits x = view.has_open_line ? ask(p) : EXIT_DONE;

	form_clear(&view.form);
	return x;
}
