// SPDX-License-Identifier: MIT
/*
 * invite.c - see invite.h
 *
 * There is one way into a folder, the invitation.  A pairing is a way for it to travel.
 */
#include "cli/members/invite.h"
#include "cli/client/catch_up.h"
#include "cli/client/point.h"
#include "cli/client/prompt.h"
#include "cli/client/settings.h"
#include "cli/members/address.h"
#include "cli/members/adopt_start.h"
#include "cli/members/pair.h"
#include "cli/mounts/service.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "config/conf.h"
#include "mount/attach.h"
#include "os/fdio.h"
#include "os/field.h"
#include "store/aside.h"
#include <fcntl.h>

#define QUIET_MS 1500 /* before a join shows that it is waiting */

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
		    ? pair_join(&j->code, name, j->given->at ? j->at.host : NULL, j->text)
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

/* A device that has taken over a store may be a keeper already. */
static NOINLINE void note_old_store(struct ctl *c, struct setup *setup)
{
	json_t *status = client_peek(c, "status", json_pack("{s:b}", "quick", true)), *folder;
	struct aside_path ignored;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		if (!field_is(folder, "name", setup->folder))
			continue;
		if (field_flag(folder, "keeps") && setup->choice != SETUP_NONE)
			setup->choice = SETUP_KEEP;
		if (aside_find_ignored(field_text(folder, "store"), &ignored))
			output_say("the old device's ignored files stay in %s. Only its key can "
				   "read them.",
				   ignored.text);
	}
	json_decref(status);
}

static enum exits finish(const struct joining *j, struct ctl *c, const char *name, const char *dir)
{
	struct setup setup = {.choice = j->given->choice, .folder = name, .dir = dir};
	const enum exits x = catch_up_after_join(c, name);

	if (x || (j->has_returned && setup.choice != SETUP_KEEP)) /* it has its earlier settings */
		return x;
	note_old_store(c, &setup);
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

/* Send the request.  If the answer takes a while, say so on a terminal. */
static enum err ask_to_join(const struct joining *j, struct ctl *c, json_t **answer)
{
	enum err e = ctl_request(c, "join",
				 json_pack("{s:s, s:s*, s:b}", "invitation", j->text, "name",
					   j->given->name, "wait", j->given->wait),
				 -1);

	if (e)
		return e;
	e = ctl_receive(c, terminal_is_smart(stderr) ? QUIET_MS : -1, answer);
	if (e != ERR_TIMEDOUT)
		return e;
	terminal_show_line("Waiting for the inviting device...");
	e = ctl_receive(c, -1, answer);
	terminal_erase_line();
	return e;
}

/* Ask the daemon to join.  With --wait, a request that times out is repeated. */
static enum exits request(const struct joining *j, struct ctl *c, json_t **ret)
{
	for (bool warned = false;; warned = true) {
		json_t *answer = NULL;
		const enum err e = ask_to_join(j, c, &answer);
		const json_t *failure = json_object_get(answer, "parameters");

		if (e || !j->given->wait || field_number(failure, "exit") != EXIT_TIME)
			return client_result(e, answer, ret);
		if (!warned) {
			output_warn("%s", field_text(failure, "text"));
			output_warn("waiting for the inviting device until the invitation expires");
		}
		json_decref(answer);
	}
}

static enum exits enter(struct joining *j, enum exits no_place)
{
	struct paths p;
	struct ctl c;
	json_t *joined = NULL;
	enum exits x = client_paths(&p);

	if (j->given->at) {
		const char *port = strrchr(j->i.addr, ':');

		address_format(&j->at, port ? (unsigned)strtoul(port + 1, NULL, 10) : CONF_PORT,
			       j->i.addr);
	}
	if (!x && invitation_print(&j->i, j->text))
		x = client_fail(EXIT_USAGE, "\"%s\" is not a valid address", j->i.addr);
	if (!x)
		x = client_connect(&p, true, &c);
	if (x)
		return x;
	if (j->adoption.has_files)
		x = adopt_start_plan(&j->adoption, &c, local_name(j));
	if (!x)
		x = request(j, &c, &joined);
	if (!x) {
		settings_new_folder(&p, field_text(joined, "name"), joined);
		/* The invitation's addresses were of no use.  An adoption may be interrupted. */
		const bool forgotten = j->given->at && address_add_peer(j->i.addr);

		address_remember_names(&p, j->i.addr);
		j->has_returned = field_flag(joined, "returned");
		if (j->has_returned)
			output_set("returned", json_true());
		x = mount_joined(j, &c, &p, field_text(joined, "name"), no_place);
		json_decref(joined);
		if (forgotten)
			x = EXIT_PARTLY;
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

static enum exits join(struct joining *j)
{
	const struct invite_join *given = j->given;
	enum exits x = understand(j), no_place = EXIT_DONE;

	if (x || (given->adopt && resume(j, &x)))
		return x;
	if (given->adopt)
		x = adopt_start_check(given->dir, given->move, &j->adoption);
	else if (given->dir && given->choice != SETUP_NONE &&
		 (j->by_code || j->i.role >= ROLE_WRITER))
		x = adopt_start_offer(given->dir, true, &j->adoption);
	if (!x && given->dir && !j->adoption.has_files)
		x = prepare_dir(j, given->dir);
	if (x && given->dir && !mount_is_possible())
		output_warn("to join without a mount, replace the directory by --no-mount");
	if (!x && j->by_code)
		x = pair(j);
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
