// SPDX-License-Identifier: MIT
/*
 * invite.c - see invite.h
 *
 * There is one way into a folder, the invitation.  A pairing is a way for it to travel.
 */
#include "cli/members/invite.h"
#include "base/cleanup.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/catch_up.h"
#include "cli/client/point.h"
#include "cli/client/prompt.h"
#include "cli/members/address.h"
#include "cli/members/adopt_start.h"
#include "cli/members/join_table.h"
#include "cli/members/pair.h"
#include "cli/members/store_place.h"
#include "cli/mounts/service.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "mount/attach.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>

struct joining {
	const struct invite_join *given;
	struct address at;
	bool by_code;
	struct words_code code;
	char text[INVITATION_TEXT_MAX];
	struct invitation i;
	char dir[PATHS_MAX];
	bool made;
	bool has_returned, no_mount;
	struct adopt_start adoption;
	struct store_place store;
	struct offers list; /* if a pairing has brought one */
};

static enum exits parse(struct joining *j, const char *text)
{
	enum err e = invitation_parse(text, &j->i);

	if (e == ERR_VERSION)
		return client_fail(EXIT_VERSION, "the invitation comes from a newer version of "
						 "peerfs. Upgrade peerfs on this device.");
	return e ? client_fail(EXIT_REFUSED,
			       "this is not an invitation, or it is damaged. Copy the "
			       "whole line that \"peerfs invite\" printed.")
		 : EXIT_DONE;
}

/* All that can be wrong with what was typed is found before anybody is asked. */
static enum exits understand(struct joining *j)
{
	const struct invite_join *g = j->given;
	enum exits x = g->at ? address_parse(g->at, &j->at) : EXIT_DONE;

	j->by_code = g->key[0] >= '0' && g->key[0] <= '9';
	if (x)
		return x;
	return j->by_code ? prompt_parse(g->key, &j->code) : parse(j, g->key);
}

static enum exits pair(struct joining *j)
{
	const char *name = "";
	json_t *status;
	enum exits x = client_once(true, "status", NULL, &status);

	if (x)
		return x;
	(void)json_unpack(status, "{s:s}", "name", &name);
	x = member_name_ok(bytes_text(name))
		    ? pair_join(&j->code, name, j->given->at ? j->at.host : NULL, j->text, &j->list)
		    : client_fail(
			      EXIT_USAGE,
			      "cannot join: this device has no name. Run: peerfs init --name NAME");
	json_decref(status);
	return x ? x : parse(j, j->text);
}

static const char *local_name(const struct joining *j)
{
	return j->given->name ? j->given->name : j->i.folder_name;
}

/* Return true if this device may be joining a folder of the answer of "status" again. */
static bool may_return_to(const struct joining *j, const json_t *folder)
{
	char id[2 * sizeof(j->i.folder.b) + 1];

	ids_hex(BYTES_OF(j->i.folder.b), id);
	return field_flag(folder, "retired") || field_flag(folder, "revoked") ||
	       field_is(folder, "id", id);
}

/* Find the mount point of a named folder, or of one on dir to which this device may return. */
static bool is_mounted(const struct joining *j, const char *name, const char *dir,
		       char ret[PATHS_MAX])
{
	json_t *status, *folder;
	bool found = false;
	size_t k;

	if (client_once(false, "status", NULL, &status))
		return false;
	json_array_foreach(json_object_get(status, "folders"), k, folder)
	{
		if (!field_text(folder, "mount")[0] ||
		    !(name ? field_is(folder, "name", name)
			   : may_return_to(j, folder) && field_is(folder, "mount", dir)))
			continue;
		(void)snprintf(ret, PATHS_MAX, "%s", field_text(folder, "mount"));
		found = true;
	}
	json_decref(status);
	return found;
}

/* A device that joins again may name the directory on which the folder is still mounted. */
static enum exits prepare_dir(struct joining *j, const char *arg)
{
	char dir[PATHS_MAX];
	const enum exits x = client_absolute(arg, dir);

	if (x || (mount_connection(dir) && !mount_is_dead(dir) && is_mounted(j, NULL, dir, j->dir)))
		return x;
	return point_prepare(arg, j->dir, &j->made);
}

/* Where nothing was said: the name is the inviter's choice, and must make nothing hidden. */
static enum exits default_dir(struct joining *j)
{
	const char *name = local_name(j);

	if (!conf_folder_name_ok(name))
		return client_fail(EXIT_USAGE, "cannot join: the folder's name is not valid on "
					       "this device. Add --name NAME.");
	return prepare_dir(j, name);
}

static enum exits finish(const struct joining *j, struct ctl *c, const char *name, const char *dir)
{
	struct setup setup = {.choice = j->given->choice, .folder = name, .dir = dir};
	const enum exits x = catch_up_after_join(c, name);

	if (x)
		return x;
	setup_note_old_store(name, &setup.choice);
	const bool is_on_demand =
		setup.choice == SETUP_UNDECIDED || setup.choice == SETUP_ON_DEMAND;

	/* Scripts for 0.4.0 expect no question here, even on a terminal. */
	if (j->has_returned && is_on_demand && !confirm_is_typed())
		return setup_apply_choice(&setup);
	setup_ask(&setup);
	return setup_finish(&setup);
}

/* Mount the folder that has been joined. */
static enum exits mount_joined(struct joining *j, struct ctl *c, const struct paths *p,
			       const char *name, enum exits no_place)
{
	char mounted[PATHS_MAX];

	adopt_start_forget_others(&j->adoption, name);
	if (j->i.role == ROLE_HELPER) {
		output_set_text("folder", name);
		output_say("joined \"%s\" as a helper, which has nothing to mount", name);
		if (j->given->choice == SETUP_KEEP)
			return client_fail(EXIT_PARTLY,
					   "only an admin can make a helper a keeper. On an admin, "
					   "run: peerfs keep FOLDER all --helper DEVICE");
		return EXIT_DONE;
	}
	if (j->adoption.has_files)
		return adopt_start_run(&j->adoption, c, p, j->given->choice);
	if (j->has_returned && is_mounted(j, name, NULL, mounted)) {
		output_set_text("folder", name);
		output_set_text("mount", mounted);
		output_say("joined \"%s\" again; it is mounted on %s", name, mounted);
		return finish(j, c, name, mounted);
	}
	if (j->no_mount) {
		(void)mount_state_save(p, name, &(struct mount_state){.origin = MOUNT_UNWANTED});
		output_set_text("folder", name);
		output_say("joined \"%s\" without mounting it%s", name,
			   j->given->no_mount ? "" : ", because this device cannot use FUSE");
		return finish(j, c, name, name);
	}
	j->made = false; /* it is named in what is said */
	if (no_place)
		return point_tell(no_place, "joined", name, "DIR");
	const enum exits x = point_tell(point_attach(c, p, name, j->dir), "joined", name, j->dir);

	return x ? x : finish(j, c, name, j->dir);
}

static enum exits choose_store(struct joining *j, const struct paths *p, bool has_place)
{
	json_auto_t *status = client_status(p);
	const json_t *known = join_request_find(status, &j->i.folder);
	const char *dir = j->adoption.has_files ? j->adoption.record.dir : j->dir;

	return store_place_choose(&j->store, known ? field_text(known, "name") : local_name(j),
				  has_place && dir[0] ? dir : NULL, j->given->store);
}

static enum exits enter(struct joining *j, enum exits no_place)
{
	static struct paths p; /* too large for the stack */
	struct joined joined = {0};
	struct ctl c;
	enum exits x = client_paths(&p);

	if (!x)
		x = choose_store(j, &p, !no_place);
	if (!x)
		x = client_connect(&p, true, &c);
	if (x)
		return x;
	if (j->adoption.has_files)
		x = adopt_start_plan(&j->adoption, &c, local_name(j));
	if (!x)
		x = join_request(j->given, &j->i, j->given->name, &joined);
	if (joined.name[0]) {
		j->store.is_set &= strcmp(joined.name, j->store.folder) != 0; /* it is in use */
		j->has_returned = joined.has_returned;
		if (j->has_returned)
			output_set("returned", json_true());
		const enum exits mounted = mount_joined(j, &c, &p, joined.name, no_place);

		x = x ? x : mounted;
	} else if (x != EXIT_NO_DAEMON) { /* it may have joined before it ended */
		adopt_start_cancel(&j->adoption);
	}
	ctl_close(&c);
	return x;
}

/* The invitation or code of an interrupted "join --adopt" is used up, and is not needed. */
static bool resume(const struct joining *j, enum exits *ret)
{
	char id[2 * sizeof(j->i.folder.b) + 1];
	const struct adopt_resume wanted = {.dir = j->given->dir,
					    .folder = j->given->name,
					    .folder_id = j->by_code ? NULL : id,
					    .move = j->given->move,
					    .choice = j->given->choice};

	ids_hex(BYTES_OF(j->i.folder.b), id);
	return adopt_start_resume(&wanted, ret);
}

/* The store that a join takes over cannot be opened until then. */
static enum exits start_daemon(const struct paths *p)
{
	const enum exits x = service_start_with(
		p, &(struct mount_selection){
			   .quiet = true, .spare_reserved = true, .omits_unopened = true});

	return x == EXIT_PARTLY ? EXIT_DONE : x;
}

static enum exits check_dir(struct joining *j)
{
	const struct invite_join *given = j->given;
	enum exits x = EXIT_DONE;

	if (given->adopt)
		x = adopt_start_check(given->dir, given->move, &j->adoption);
	else if (given->dir && given->choice != SETUP_NONE &&
		 (j->by_code || j->i.role >= ROLE_WRITER))
		x = adopt_start_offer(given->dir, CONFIRM_YES, &j->adoption);
	if (!x && given->dir && !j->adoption.has_files)
		x = prepare_dir(j, given->dir);
	if (x && given->dir && !mount_is_possible())
		output_warn("to join without a mount, replace the directory by --no-mount");
	return x;
}

/* A directory with files is no mount point, but it can be the parent of a list of folders. */
static bool is_parent_dir(const struct joining *j)
{
	const struct invite_join *given = j->given;
	auto_free char *dir =
		j->by_code && given->dir && !given->adopt ? realpath(given->dir, NULL) : NULL;

	return dir && adopt_aside_inspect(dir) != ADOPT_DIR_VACANT &&
	       pair_offers_list(&j->code, given->at ? j->at.host : NULL);
}

static enum exits join(struct joining *j)
{
	const struct invite_join *given = j->given;
	enum exits x = understand(j), no_place = EXIT_DONE;

	if (x || (given->adopt && resume(j, &x)))
		return x;
	const bool expects_list = is_parent_dir(j);

	if (!expects_list)
		x = check_dir(j);
	if (!x && j->by_code)
		x = pair(j);
	if (!x && j->list.count)
		return join_table_run(given, &j->list);
	if (!x && expects_list)
		x = check_dir(j);
	if (!x && j->adoption.has_files && j->i.role < ROLE_WRITER)
		x = client_fail(
			EXIT_REFUSED,
			"cannot adopt %s: the invitation is for a %s, which cannot add files. "
			"Ask for a writer's invitation.",
			given->dir, role_text((enum role)j->i.role));
	j->no_mount = !given->dir && (given->no_mount || !mount_is_possible());
	if (!x && !given->dir && !j->no_mount && j->i.role != ROLE_HELPER)
		no_place = default_dir(j);
	if (!x) /* a code cannot be used again */
		x = no_place && !j->by_code ? no_place : enter(j, no_place);
	store_place_undo(&j->store);
	point_unmake(j->dir, j->made && !no_place);
	return x;
}

enum exits invite_join(const struct invite_join *given)
{
	static struct joining j;

	j.given = given;
	client_set_starter(start_daemon);
	const enum exits x = join(&j);

	explicit_bzero(&j, sizeof(j));
	return x;
}
