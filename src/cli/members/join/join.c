// SPDX-License-Identifier: MIT
/*
 * join.c - "peerfs join", from its options or a pairing to the plan
 *
 * There is one way into a folder, the invitation.  A pairing is a way for it to travel.
 */
#include "cli/members/join/join.h"
#include "base/cleanup.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/client.h"
#include "cli/client/prompt.h"
#include "cli/members/address.h"
#include "cli/members/folder_place.h"
#include "cli/members/invite/pair.h"
#include "cli/members/plan/plan_dir.h"
#include "cli/members/plan/plan_run.h"
#include "cli/mounts/service.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include <unistd.h>

struct joining {
	struct invite_join given; /* with what a pairing has added */
	struct address at;
	struct words_code code;
	char text[INVITATION_TEXT_MAX];
	struct invitation i;
	struct pairing_hint hint;
	struct offers list; /* from a pairing, or else only the one folder */
};

static struct plan plan; /* too large for the stack */

/* If a typed DIR means one folder of a list, put that first, and the others beside it. */
static void apply_dir(struct invite_join *given, struct offers *list)
{
	static char dir[PATHS_MAX], parent[PATHS_MAX];

	if (!given->dir)
		return;
	if (given->admit) /* A recovery has placed its folders already. */
		return;
	if (!confirm_is_typed()) /* For a script, DIR is always the parent. */
		return;
	if (client_absolute(given->dir, dir))
		return;
	const char *slash = strrchr(dir, '/');
	const struct offer *meant = folder_place_match(list, slash + 1);
	auto_free char *real = meant ? realpath(dir, NULL) : NULL;

	if (!meant || (real && adopt_aside_inspect(real) == ADOPT_DIR_MOUNT_POINT)) /* a disk */
		return;
	struct offer first = *meant;

	list->at[meant - list->at] = list->at[0];
	list->at[0] = first;
	explicit_bzero(&first, sizeof(first));
	(void)snprintf(parent, sizeof(parent), "%.*s/", (int)(slash - dir), dir);
	if (real) /* It may be a link. */
		(void)snprintf(dir, sizeof(dir), "%s", real);
	given->first_dir = dir;
	given->dir = access(parent, W_OK) == 0 ? parent : plan_dir_home();
}

enum exits join_list(const struct invite_join *options, const struct offers *offers)
{
	static struct offers list; /* too large for the stack */
	struct invite_join given = *options;

	if (given.name || given.adopt)
		return client_fail(EXIT_USAGE, "--name and --adopt need a single folder");
	list = *offers;
	apply_dir(&given, &list);
	enum exits x = plan_init(&plan, PLAN_JOIN_LIST, &given);

	if (!x)
		x = plan_run(&plan, &list);
	plan_fini(&plan);
	explicit_bzero(&list, sizeof(list));
	return x;
}

static enum exits parse(struct joining *j, const char *text)
{
	enum err e = invitation_parse(text, &j->i);

	if (e == ERR_VERSION)
		return client_fail(EXIT_VERSION, "the invitation comes from a newer version of "
						 "peerfs. Upgrade peerfs on this computer.");
	return e ? client_fail(EXIT_REFUSED,
			       "this is not an invitation, or it is damaged. Copy the "
			       "whole line that \"peerfs invite\" printed.")
		 : EXIT_DONE;
}

/* All that can be wrong with what was typed is found before anybody is asked. */
static enum exits understand(struct joining *j)
{
	const struct invite_join *g = &j->given;
	enum exits x = g->at ? address_parse(g->at, &j->at) : EXIT_DONE;

	j->given.is_by_code = g->key[0] >= '0' && g->key[0] <= '9';
	if (x)
		return x;
	return j->given.is_by_code ? prompt_parse(g->key, &j->code) : parse(j, g->key);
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
		    ? pair_join(&j->code, name, j->given.at ? j->at.host : NULL, j->text, &j->list,
				&j->hint)
		    : client_fail(EXIT_USAGE, "cannot join: this computer has no name. Run: peerfs "
					      "init --name NAME");
	json_decref(status);
	j->given.inviter = j->hint.inviter[0] ? j->hint.inviter : NULL;
	j->given.is_claimed = j->given.inviter && j->hint.is_own;
	j->given.hint = &j->hint.folder;
	return x ? x : parse(j, j->text);
}

/* The invitation or code of an interrupted "join --adopt" is used up, and is not needed. */
static bool resume(const struct joining *j, enum exits *ret)
{
	char id[2 * sizeof(j->i.folder.b) + 1];
	const struct adopt_resume wanted = {.dir = j->given.dir,
					    .folder = j->given.name,
					    .folder_id = j->given.is_by_code ? NULL : id,
					    .move = j->given.move,
					    .choice = j->given.choice};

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

static enum exits check_dir(const struct joining *j)
{
	if (!j->given.dir)
		return EXIT_DONE;
	const enum exits x = plan_dir_check_given(&plan, j->i.role == ROLE_NONE ? NULL : &j->i);

	if (x && !mount_is_possible())
		output_warn("to join without a mount, replace the directory by --no-mount");
	return x;
}

/* A directory with files is no mount point, but it can be the parent of a list of folders. */
static bool is_parent_dir(const struct joining *j)
{
	const struct invite_join *given = &j->given;
	auto_free char *dir = j->given.is_by_code && given->dir && !given->adopt
				      ? realpath(given->dir, NULL)
				      : NULL;

	return dir && adopt_aside_inspect(dir) != ADOPT_DIR_VACANT &&
	       pair_offers_list(&j->code, given->at ? j->at.host : NULL);
}

static enum exits join_single(struct joining *j)
{
	struct offer *only = j->list.at;

	if (plan.folders->adoption.has_files && j->i.role < ROLE_WRITER)
		return client_fail(
			EXIT_REFUSED,
			"cannot adopt %s: the invitation is for a %s, which cannot add files. "
			"Ask for a writer's invitation.",
			j->given.dir, role_text((enum role)j->i.role));
	if (j->given.hint)
		*only = *j->given.hint;
	(void)snprintf(only->invitation, sizeof(only->invitation), "%s",
		       j->given.is_by_code ? j->text : j->given.key);
	j->list.count = 1;
	return plan_run(&plan, &j->list);
}

static enum exits join(struct joining *j)
{
	enum exits x = understand(j);

	if (x || (j->given.adopt && resume(j, &x)))
		return x;
	const bool expects_list = is_parent_dir(j);

	x = plan_init(&plan, PLAN_JOIN, &j->given);
	if (!x && !expects_list)
		x = check_dir(j);
	if (!x && j->given.is_by_code)
		x = pair(j);
	if (!x && j->list.count) {
		plan_fini(&plan);
		return join_list(&j->given, &j->list);
	}
	if (!x && expects_list)
		x = check_dir(j);
	if (!x)
		x = join_single(j);
	plan_fini(&plan);
	return x;
}

enum exits join_run(const struct invite_join *given)
{
	static struct joining j;

	j.given = *given;
	client_set_starter(start_daemon);
	const enum exits x = join(&j);

	explicit_bzero(&j, sizeof(j));
	return x;
}
