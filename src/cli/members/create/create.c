// SPDX-License-Identifier: MIT
/*
 * create.c - "peerfs create", from its arguments to the plan
 *
 * Users type the same "create" on each of their computers, and expect one folder.  Any member can
 * send an offer with any name, so only an offer from the user's own computer is proposed.
 */
#include "cli/members/create/create.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/members/join/join.h"
#include "cli/members/join/join_input.h"
#include "cli/members/plan/plan_dir.h"
#include "cli/members/plan/plan_run.h"
#include "cli/members/plan/setup_resume.h"
#include "cli/members/plan/team_plan.h"
#include "cli/members/sudo_guard.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <strings.h>
#include <sys/stat.h>

static bool is_repeated(const char *folder)
{
	return confirm_is_typed() && setup_resume_is_due(folder);
}

static enum exits create(const struct invite_join *given)
{
	static struct plan plan; /* too large for the stack */
	char corrected[CONF_FOLDER_NAME_MAX + 1];
	const bool is_corrected = confirm_is_typed() && setup_correct_name(given->name, corrected);
	const struct adopt_resume unfinished = {.dir = given->dir,
						.folder = is_corrected ? corrected : given->name,
						.move = given->move,
						.choice = given->choice};
	/* After a reboot, only a daemon knows of an interrupted hand-over. */
	enum exits x = given->like ? client_once(true, "status",
						 json_pack("{s:b}", "only_version", true), NULL)
				   : EXIT_DONE;

	if (x)
		return x;
	const bool is_unoffered = given->like && team_plan_is_unoffered(unfinished.folder);

	if ((given->adopt || is_repeated(unfinished.folder)) && adopt_start_resume(&unfinished, &x))
		return x || !is_unoffered ? x : team_plan_offer(unfinished.folder);
	if (is_unoffered)
		return team_plan_offer(unfinished.folder);
	x = plan_init(&plan, PLAN_CREATE, given);
	if (!x)
		x = plan_dir_check_given(&plan, NULL);
	if (!x)
		x = plan_run(&plan, NULL);
	plan_fini(&plan);
	return x;
}

static enum exits name_after_dir(const char *dir, char ret[CONF_FOLDER_NAME_MAX + 1])
{
	char absolute[PATHS_MAX];
	const enum exits x = client_absolute(dir, absolute);

	if (x)
		return x;
	const char *last = strrchr(absolute, '/') + 1;

	if (conf_folder_name_ok(last))
		(void)snprintf(ret, CONF_FOLDER_NAME_MAX + 1, "%.*s", CONF_FOLDER_NAME_MAX, last);
	else if (!setup_correct_name(last, ret))
		return client_fail(EXIT_USAGE,
				   "cannot name a folder after %s. Run: peerfs create NAME %s",
				   absolute, output_quote(dir));
	return EXIT_DONE;
}

/* The current directory may be anything, such as the sources of peerfs with their "docs". */
static enum exits dir_in_home(const char *name, char ret[PATHS_MAX])
{
	struct stat here, there;

	if (snprintf(ret, PATHS_MAX, "%s/%s", plan_dir_home(), name) >= PATHS_MAX)
		return client_fail(EXIT_USAGE, "%.60s...: the name is too long", name);
	if (stat(name, &here) < 0 || !S_ISDIR(here.st_mode))
		return EXIT_DONE;
	if (stat(ret, &there) < 0 || there.st_dev != here.st_dev || there.st_ino != here.st_ino)
		output_warn("\"%s\" is taken as a name. To share the directory here instead, run: "
			    "peerfs create ./%s",
			    name, output_quote(name));
	return EXIT_DONE;
}

/* Find a waiting offer of a folder with this name, preferably from the user's own computer. */
static const json_t *find_offer(const json_t *offers, const char *name)
{
	const json_t *found = NULL, *offer;
	size_t i;

	json_array_foreach(offers, i, offer)
	{
		if (strcasecmp(field_text(offer, "folder"), name) != 0)
			continue;
		if (field_flag(offer, "own"))
			return offer;
		found = found ? found : offer;
	}
	return found;
}

static enum exits join_instead(const struct invite_join *given, const char *id)
{
	static struct join_input input; /* too large for the stack */
	enum exits x = join_input_take_offer(id, &input);

	/* --adopt was meant for a folder without other members, so the plan must ask again. */
	if (!x)
		x = join_run(&(struct invite_join){.key = input.key,
						   .dir = given->dir,
						   .name = given->name,
						   .store = given->store,
						   .inviter = input.sender,
						   .hint = input.list.at,
						   .choice = given->choice,
						   .move = given->move});
	explicit_bzero(&input, sizeof(input));
	return x;
}

static enum exits create_or_join(const struct invite_join *given)
{
	const bool is_typed = confirm_is_typed();
	/* Only a running daemon lists the offers. */
	const enum exits x =
		is_typed ? client_once(true, "status", json_pack("{s:b}", "quick", true), NULL)
			 : EXIT_DONE;

	if (x)
		return x;
	json_auto_t *offers = locate_ask_daemon("offers");
	const json_t *offer = find_offer(json_object_get(offers, "received"), given->name);

	if (!offer)
		return create(given);
	const char *from = field_text(offer, "from"), *folder = field_text(offer, "folder");
	const bool is_own = field_flag(offer, "own");

	if (!is_own || !is_typed) {
		output_warn("%s%s invites you to a different folder named \"%s\". To join that "
			    "one, run: peerfs join --offer %s",
			    from, is_own ? "" : ", which is not one of your own computers,", folder,
			    field_text(offer, "id"));
		return create(given);
	}
	if (confirm_or(true,
		       "Your computer \"%s\" invites you to \"%s\". Join it instead of creating a "
		       "second folder?",
		       from, folder))
		return join_instead(given, field_text(offer, "id"));
	if (confirm_has_ended())
		return client_fail(EXIT_FAILED, "cancelled; no folder was created");
	return create(given);
}

enum exits create_run(const struct invite_join *options)
{
	char name[CONF_FOLDER_NAME_MAX + 1], dir[PATHS_MAX];
	struct invite_join given = *options;

	assert(options->name || options->dir);
	enum exits x = sudo_guard_check(options->dir);

	if (x)
		return x;
	if (!options->name) {
		x = name_after_dir(options->dir, name);
		given.name = name;
	}
	if (!options->dir) {
		x = dir_in_home(options->name, dir);
		given.dir = dir;
	}
	return x ? x : create_or_join(&given);
}
