// SPDX-License-Identifier: MIT
/*
 * join_table.c - join several folders after one confirmation
 *
 * The command proposes a row for each folder, shows the table, joins all folders, and then sets up
 * each.  A folder that fails does not stop the others.
 *
 * I1  Names come from the inviter.  So a proposed directory is new or empty, is directly in the
 *     parent, and is not hidden.  Sharing existing files needs its own confirmation.
 * I2  Mounting a folder, or noting that it stays unmounted, is its last step.  A later run finishes
 *     the folders that lack it, and leaves the user's choices for the others alone.
 * I3  A removal ends a full copy, so a device that returns chooses again.  Its mount stays.
 */
#include "cli/members/join_table.h"
#include "base/cleanup.h"
#include "base/escape.h"
#include "base/format.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/catch_up.h"
#include "cli/client/locate.h"
#include "cli/client/point.h"
#include "cli/members/adopt_start.h"
#include "cli/members/full_copy.h"
#include "cli/members/pair.h"
#include "cli/members/store_place.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include "os/disk.h"
#include "os/field.h"
#include <sys/stat.h>

struct row {
	struct invitation invitation;
	const json_t *known; /* the folder's status at the start, or NULL */
	char name[CONF_FOLDER_NAME_MAX + 1];
	char dir[PATHS_MAX]; /* "": no mount */
	struct adopt_start adoption;
	struct store_place store;
	struct disk disk; /* of the store, at the start */
	uint64_t pending_bytes; /* that the folders kept there still needed at the start */
	uint64_t size;
	enum setup_choice choice; /* on a terminal, SETUP_UNDECIDED is a full copy if it fits */
	bool has_size, is_member, is_finished, is_skipped;
	enum exits exit;
};

static struct table {
	const struct invite_join *given;
	struct paths paths;
	const json_t *status;
	char parent[PATHS_MAX]; /* without a final slash */
	char data_disk[PATHS_MAX]; /* the mount point of a disk for the stores, or "" */
	bool mounts, can_autostart, autostart;
	struct row rows[OFFERS_MAX], *end;
} table;

/* ---- proposing ---- */

static bool is_name_taken(const struct row *row)
{
	const json_t *folders = json_object_get(table.status, "folders");
	bool taken = false;

	for (size_t k = 0; k < json_array_size(folders); k++)
		taken |= field_is(json_array_get(folders, k), "name", row->name);
	for (const struct row *r = table.rows; r < row; r++)
		taken |= strcmp(r->name, row->name) == 0;
	return taken;
}

static void propose_name(struct row *r)
{
	const char *name = r->known ? field_text(r->known, "name") : r->invitation.folder_name;

	if (!conf_folder_name_ok(name))
		name = "folder";
	(void)snprintf(r->name, sizeof(r->name), "%.*s", CONF_FOLDER_NAME_MAX, name);
	for (unsigned n = 2; !r->known && is_name_taken(r); n++)
		(void)snprintf(r->name, sizeof(r->name), "%.*s-%u", CONF_FOLDER_NAME_MAX - 11, name,
			       n);
}

static bool overlaps_other_row(const struct row *row)
{
	for (const struct row *r = table.rows; r < table.end; r++) {
		if (r == row || !r->dir[0])
			continue;
		if (paths_is_within(row->dir, r->dir) || paths_is_within(r->dir, row->dir))
			return true;
	}
	return false;
}

/* Return true if row->dir is new or empty, or if the user agrees to adopt it (I1). */
static bool claim_dir(struct row *row, bool may_adopt)
{
	struct located other;
	struct stat st;

	row->adoption.has_files = false;
	if (overlaps_other_row(row))
		return false;
	if (locate_by_path(row->dir, &other) && strcmp(other.name, row->name) != 0)
		return false;
	if (lstat(row->dir, &st) < 0)
		return errno == ENOENT;
	if (!S_ISDIR(st.st_mode))
		return false;
	if (adopt_aside_inspect(row->dir) == ADOPT_DIR_VACANT)
		return true;
	if (!may_adopt || !setup_is_interactive() || row->invitation.role < ROLE_WRITER)
		return false;
	output_say("the place for \"%s\" is not empty. If you answer no, its files stay "
		   "unshared, and the folder gets another place.",
		   row->name);
	return !adopt_start_offer(row->dir, CONFIRM_NO_DEFAULT, &row->adoption) &&
	       row->adoption.has_files;
}

/* Return true if a name from the inviter may become a directory (I1). */
static bool is_safe_place(const char *place)
{
	char escaped[sizeof(((struct offer *)0)->place) * ESCAPE_CHAR_MAX];

	if (!place[0])
		return false;
	if (place[0] == '.') /* It could be "..", or configure a program, as ".ssh" does. */
		return false;
	if (strchr(place, '/')) /* It would not be directly in the parent. */
		return false;
	/* The table must show the name as it is. */
	return escape_text(bytes_text(place), escaped, sizeof(escaped)) == strlen(place);
}

static enum exits propose_dir(struct row *r, const char *place)
{
	char suffix[16] = "";

	assert(!r->is_finished); /* I2 */
	if (!is_safe_place(place))
		place = r->name;
	for (int n = 1; n <= 2 * OFFERS_MAX; n++) {
		if (snprintf(r->dir, sizeof(r->dir), "%s/%s%s", table.parent, place, suffix) <
			    PATHS_MAX &&
		    claim_dir(r, n == 1))
			return EXIT_DONE;
		(void)snprintf(suffix, sizeof(suffix), "-%d", n + 1);
	}
	return client_fail(EXIT_FAILED,
			   "cannot find a place for \"%s\" in %s/. Name another directory.",
			   r->name, table.parent);
}

static const char *store_of(const struct row *r)
{
	return r->store.is_chosen ? r->store.path : r->store.usual;
}

static enum exits propose_store(struct row *r, bool asks)
{
	const char *parent = r->known ? NULL : table.given->store;
	char given[PATHS_MAX + 1]; /* a truncated path is still refused as too long */

	(void)snprintf(given, sizeof(given), "%s/%s", parent ? parent : "", r->name);
	const enum exits x = store_place_propose(&r->store, r->name, r->dir[0] ? r->dir : NULL,
						 parent ? given : NULL);

	if (!x && !r->known && table.data_disk[0])
		store_place_propose_on(&r->store, table.data_disk, r->dir[0] ? r->dir : NULL);
	if (asks)
		store_place_ask(&r->store);
	disk_find(store_of(r), &r->disk);
	if (setup_is_interactive())
		r->pending_bytes = setup_pending_bytes(&r->disk, r->name);
	return x;
}

/* Add up the full copies on the disk of a row. */
static uint64_t planned_bytes(const struct row *row)
{
	uint64_t sum = 0;

	for (struct row *r = table.rows; r < table.end; r++)
		if (r->choice == SETUP_KEEP && !r->is_skipped && r->disk.device == row->disk.device)
			sum += r->size;
	return sum;
}

static void propose_copy(struct row *r, uint64_t keepers)
{
	const struct full_copy copy = {.bytes = r->size,
				       .planned_bytes = planned_bytes(r) + r->pending_bytes,
				       .free_bytes = r->disk.free_bytes,
				       .disk_bytes = r->disk.total_bytes,
				       .keepers = keepers};

	r->choice = full_copy_is_proposed(&copy) ? SETUP_KEEP : SETUP_ON_DEMAND;
}

/* Return true if an earlier run has taken the last step for this folder (I2). */
static bool was_finished(const struct row *r)
{
	if (!r->known)
		return false;
	return r->dir[0] || mount_state_load(&table.paths, r->name).origin == MOUNT_UNWANTED;
}

/* Return true if this device had been removed from the folder when the command began. */
static bool is_returning(const struct row *r)
{
	return r->known && !join_request_is_member(r->known);
}

static bool needs_setup(const struct row *r)
{
	return !r->is_finished || is_returning(r);
}

static bool may_choose_copy(const struct row *r)
{
	if (r->invitation.role == ROLE_HELPER) /* An admin decides what a helper keeps. */
		return false;
	if (is_returning(r)) /* I3.  Its own roster may still call it a keeper. */
		return true;
	if (field_flag(r->known, "keeps")) /* Others may rely on its copy. */
		return false;
	if (r->is_finished) /* Only --keep overrides the user's earlier choice (I2). */
		return table.given->choice == SETUP_KEEP;
	return true;
}

static enum exits propose(struct row *r, const struct offer *offer)
{
	if (invitation_parse(offer->invitation, &r->invitation))
		return client_fail(EXIT_VERSION,
				   "cannot read an invitation. Upgrade peerfs on this device.");
	const bool is_helper = r->invitation.role == ROLE_HELPER;

	r->known = join_request_find(table.status, &r->invitation.folder);
	r->is_member = join_request_is_member(r->known);
	propose_name(r);
	struct located folder = {0};

	if (r->known && locate_by_name(r->name, &folder))
		memcpy(r->dir, folder.dir, sizeof(r->dir));
	r->is_finished = was_finished(r);
	const bool needs_dir = table.mounts && !is_helper && !r->is_finished;
	enum exits x = needs_dir ? propose_dir(r, offer->place) : EXIT_DONE;

	if (!x)
		x = propose_store(r, false);
	r->has_size = offer->has_size;
	r->size = MIN(offer->size, UINT64_MAX / OFFERS_MAX); /* so that no sum overflows */
	r->choice = table.given->choice;
	if (!may_choose_copy(r))
		r->choice = SETUP_NONE;
	if (r->choice == SETUP_UNDECIDED && r->has_size && setup_is_interactive())
		propose_copy(r, 0); /* Only members know the keepers. */
	return x;
}

/* ---- confirming ---- */

static void show_disk(const struct row *row)
{
	bool is_known = true;

	for (struct row *r = table.rows; r < table.end; r++) {
		if (r->is_skipped || r->disk.device != row->disk.device)
			continue;
		if (r < row)
			return;
		is_known &= r->has_size;
	}
	if (!is_known && !planned_bytes(row)) {
		output_say("Disk %s: %s free", row->disk.dir,
			   format_bytes(row->disk.free_bytes).text);
		return;
	}
	output_say("Disk %s: %s%s needed, %s free", row->disk.dir, is_known ? "" : "at least ",
		   format_bytes(planned_bytes(row)).text, format_bytes(row->disk.free_bytes).text);
}

static void show(void)
{
	static const char *const copies[] = {[SETUP_NONE] = "unchanged",
					     [SETUP_UNDECIDED] = "if it fits",
					     [SETUP_KEEP] = "yes",
					     [SETUP_ON_DEMAND] = "no"};
	int names = (int)strlen("Folder"), dirs = (int)strlen("Place");

	for (struct row *r = table.rows; r < table.end; r++) {
		names = MAX(names, (int)strlen(r->name));
		dirs = MAX(dirs, (int)strlen(r->dir));
	}
	output_say("%-*s  %9s  %-10s  %-*s  Store", names, "Folder", "Size", "Full copy", dirs,
		   "Place");
	for (struct row *r = table.rows; r < table.end; r++)
		if (!r->is_skipped)
			output_say("%-*s  %9s  %-10s  %-*s  %s", names, r->name,
				   r->has_size ? format_bytes(r->size).text : "unknown",
				   copies[r->choice], dirs, r->dir[0] ? r->dir : "none",
				   store_of(r));
	for (struct row *r = table.rows; r < table.end; r++)
		if (!r->is_skipped)
			show_disk(r);
	if (table.can_autostart)
		output_say("Autostart: %s", table.autostart ? "on" : "off");
}

static void ask_dir(struct row *r)
{
	char line[PATHS_MAX], path[2 * PATHS_MAX];
	const char *home = getenv("HOME");

	for (;;) {
		if (!confirm_directory(line, sizeof(line))) {
			r->is_skipped = true;
			return;
		}
		const bool in_home = home && strncmp(line, "~/", 2) == 0;

		(void)snprintf(path, sizeof(path), "%s%s", in_home ? home : "", line + in_home);
		if (!client_absolute(path, r->dir) && claim_dir(r, true))
			return;
		output_warn("name a new or empty directory outside the other folders");
	}
}

static void edit_places(struct row *r)
{
	if (r->dir[0] && !confirm_or(true, "Mount it on %s?", r->dir))
		ask_dir(r);
	r->is_skipped = r->is_skipped || propose_store(r, true);
}

static void edit(struct row *r)
{
	r->is_skipped = !confirm_or(!r->is_skipped, "Join \"%s\"?", r->name);
	if (!r->is_skipped && !r->is_finished)
		edit_places(r);
	if (!r->is_skipped && r->choice != SETUP_NONE)
		r->choice = confirm_or(r->choice != SETUP_ON_DEMAND, "Keep a full copy?")
				    ? SETUP_KEEP
				    : SETUP_ON_DEMAND;
}

static bool confirm_table(void)
{
	table.autostart = table.can_autostart = setup_can_autostart();
	for (;;) {
		show();
		if (confirm_or(true, "Set up this device like this?"))
			return true;
		if (!confirm("Change the choices?"))
			return false;
		for (struct row *r = table.rows; r < table.end; r++)
			if (needs_setup(r))
				edit(r);
		table.autostart =
			table.can_autostart && confirm_or(table.autostart, "Turn on autostart?");
	}
}

/* ---- carrying out ---- */

static void join_all(void)
{
	bool has_new_places = false;
	struct joined joined;

	for (struct row *r = table.rows; r < table.end; r++) {
		r->exit = r->is_skipped ? EXIT_DONE : store_place_set(&r->store);
		has_new_places |= r->store.is_set;
	}
	const enum exits applied = has_new_places ? store_place_apply() : EXIT_DONE;

	for (struct row *r = table.rows; r < table.end; r++) {
		if (r->is_skipped || r->is_member || r->exit)
			continue;
		joined.name[0] = 0;
		r->exit = applied ? applied
				  : join_request(table.given, &r->invitation, r->name, &joined);
		r->is_member = strcmp(joined.name, r->name) == 0;
		if (r->is_member && !r->known) { /* an earlier folder may have had the name */
			adopt_start_forget_others(&r->adoption, r->name);
			(void)mount_state_save(&table.paths, r->name,
					       &(struct mount_state){.origin = MOUNT_REQUESTED});
		}
	}
	pair_release();
	for (struct row *r = table.rows; r < table.end; r++)
		if (!r->is_member)
			store_place_undo(&r->store);
}

static enum exits mount_row(const struct row *r, struct ctl *c)
{
	char dir[PATHS_MAX];
	bool made;

	if (!r->dir[0]) {
		(void)mount_state_save(&table.paths, r->name,
				       &(struct mount_state){.origin = MOUNT_UNWANTED});
		output_say("joined \"%s\" without mounting it", r->name);
		return EXIT_DONE;
	}
	const enum exits x = point_prepare(r->dir, dir, &made);

	return point_tell(x ? x : point_attach(c, &table.paths, r->name, dir), "joined", r->name,
			  r->dir);
}

static enum exits finish(struct row *r, struct ctl *c)
{
	enum exits x = !needs_setup(r) || r->invitation.role == ROLE_HELPER
			       ? EXIT_DONE
			       : catch_up_after_join(c, r->name);

	if (x)
		return x;
	if (r->is_finished && is_returning(r))
		output_say("joined \"%s\" again", r->name);
	if (!r->is_finished)
		setup_note_old_store(r->name, &r->choice);
	if (r->choice == SETUP_UNDECIDED && setup_is_interactive() && !catch_up(c, r->name)) {
		json_auto_t *survey = client_peek(c, "survey", json_pack("{s:s}", "path", r->name));

		r->size = MIN(full_copy_size(survey), UINT64_MAX / OFFERS_MAX);
		propose_copy(r, full_copy_keepers(survey));
	}
	if (r->adoption.has_files) {
		r->adoption.record.keep = r->choice == SETUP_KEEP;
		x = adopt_start_plan(&r->adoption, NULL, r->name);
		return x ? x : adopt_start_run(&r->adoption, c, &table.paths, r->choice);
	}
	x = setup_finish(&(struct setup){.choice = r->choice, .folder = r->name, .dir = r->name});
	if (x || !r->is_finished)
		return x ? x : mount_row(r, c);
	const struct adopt_resume unfinished = {.dir = r->dir, .choice = SETUP_UNDECIDED};

	if (r->dir[0] && adopt_start_resume(&unfinished, &x))
		return x;
	if (!is_returning(r))
		output_say("\"%s\" is already set up", r->name);
	return x;
}

static enum exits carry_out(void)
{
	bool has_any = false;
	struct ctl c;

	setup_begin_list();
	join_all();
	enum exits x = client_connect(&table.paths, true, &c);

	if (x)
		return x;
	json_t *results = json_array();

	for (struct row *r = table.rows; r < table.end; r++) {
		const enum exits finished =
			r->is_member && !r->is_skipped ? finish(r, &c) : EXIT_DONE;

		r->exit = r->exit ? r->exit : finished;
		has_any |= r->is_member;
		if (r->exit)
			x = client_fail(r->exit,
					"\"%s\" is not set up. To finish, repeat the same steps.",
					r->name);
		(void)json_array_append_new(results,
					    json_pack("{s:s, s:s, s:i}", "name", r->name, "mount",
						      r->exit ? "" : r->dir, "exit", (int)r->exit));
	}
	ctl_close(&c);
	output_set("folders", results);
	if (has_any && setup_is_interactive() && setup_autostart(table.autostart))
		x = EXIT_PARTLY;
	for (struct row *r = table.rows; r < table.end; r++)
		if (!r->exit && !r->is_skipped)
			setup_download(&(struct setup){
				.choice = r->choice, .folder = r->name, .dir = r->name});
	return x && has_any ? EXIT_PARTLY : x;
}

static enum exits find_parent(const char *dir)
{
	struct located folder;

	if (locate_by_path(dir, &folder))
		return client_fail(
			EXIT_USAGE,
			"cannot put folders inside the folder \"%s\". Name another directory.",
			folder.name);
	auto_free char *real =
		mkdir(dir, 0755) == 0 || errno == EEXIST ? realpath(dir, NULL) : NULL;

	if (!real)
		return client_fail(EXIT_FAILED, "cannot use %s: %s", dir, strerror(errno));
	(void)snprintf(table.parent, sizeof(table.parent), "%s", real[1] ? real : "");
	return EXIT_DONE;
}

/* A store of one row must not end up below the mount point of another. */
static enum exits check_stores(void)
{
	for (struct row *r = table.rows; r < table.end; r++)
		for (const struct row *other = table.rows; other < table.end; other++)
			if (!other->is_skipped && other->dir[0] &&
			    paths_is_within(store_of(r), other->dir))
				return client_fail(
					EXIT_USAGE,
					"cannot store \"%s\" in %s: it is inside a folder", r->name,
					store_of(r));
	return EXIT_DONE;
}

static enum exits run(const struct offers *offers)
{
	const struct invite_join *given = table.given;

	table.mounts = given->dir || (!given->no_mount && mount_is_possible());
	enum exits x = table.mounts ? find_parent(given->dir ? given->dir : ".") : EXIT_DONE;

	if (!x && given->store)
		(void)mkdir(given->store, 0700); /* a failure is reported for the first store */
	if (given->choice == SETUP_KEEP && !given->store && !given->dir && setup_is_interactive())
		store_place_find_data_disk(table.data_disk);
	for (size_t k = 0; !x && k < offers->count; k++)
		x = propose(table.end++, &offers->at[k]);
	if (x)
		return x;
	if (setup_is_interactive() && !confirm_table())
		return client_fail(EXIT_FAILED, "cancelled; no folder was joined");
	x = check_stores();
	return x ? x : carry_out();
}

enum exits join_table_run(const struct invite_join *given, const struct offers *offers)
{
	json_auto_t *status = NULL;

	if (given->name || given->adopt)
		return client_fail(EXIT_USAGE, "--name and --adopt need a single folder");
	enum exits x = client_paths(&table.paths);

	if (!x)
		x = client_once(true, "status", json_pack("{s:b}", "quick", true), &status);
	table.end = table.rows;
	table.given = given;
	table.status = status;
	if (!x)
		x = run(offers);
	explicit_bzero(&table, sizeof(table));
	return x;
}
