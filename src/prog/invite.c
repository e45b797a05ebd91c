// SPDX-License-Identifier: MIT
/*
 * invite.c - see invite.h
 *
 * There is one way into a folder, the invitation.  A pairing is a way for it to travel.
 */
#include "prog/invite.h"
#include "cli/address.h"
#include "prog/adopt.h"
#include "prog/pair.h"
#include "prog/point.h"
#include "prog/prompt.h"
#include "sys/clock.h"
#include "sys/conf.h"
#include "sys/fdio.h"
#include <fcntl.h>

#define CATCH_UP_USEC UINT64_C(300000000)
#define LOOK_NS 50000000

/* ---- joining ---- */

struct joining {
	const struct invite_join *given;
	struct address at;
	bool by_code;
	struct words_code code;
	char text[INVITATION_TEXT_MAX];
	struct invitation i;
	char dir[PATHS_MAX];
	bool made;
	struct adopt adopt;
};

static enum exits parse(struct joining *j, const char *text)
{
	enum err e = invitation_parse(text, &j->i);

	if (e == ERR_VERSION)
		return client_fail(
			EXIT_VERSION,
			"the invitation is of a newer version of peerfs: upgrade this device");
	return e ? client_fail(EXIT_REFUSED,
			       "this is not an invitation, or it is damaged: copy the "
			       "whole line that \"peerfs invite\" printed")
		 : EXIT_DONE;
}

static enum exits from_file(struct joining *j, const char *path)
{
	FILE *f = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

	if (!f)
		return client_fail(EXIT_FAILED, "cannot read %s: %s", path, strerror(errno));
	j->text[fread(j->text, 1, sizeof(j->text) - 1, f)] = 0;
	const int failed = ferror(f) ? errno : 0;

	if (f != stdin)
		(void)fclose(f);
	return failed ? client_fail(EXIT_FAILED, "cannot read %s: %s", path, strerror(failed))
		      : parse(j, j->text);
}

/* All that can be wrong with what was typed is found before anybody is asked. */
static enum exits understand(struct joining *j)
{
	const struct invite_join *g = j->given;
	enum exits x = g->at ? address_parse(g->at, &j->at) : EXIT_DONE;

	j->by_code = !g->file && (!g->key || (g->key[0] >= '0' && g->key[0] <= '9'));
	if (x)
		return x;
	if (j->by_code)
		return g->key ? prompt_parse(g->key, &j->code) : prompt_code(&j->code);
	return g->file ? from_file(j, g->file) : parse(j, g->key);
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
		    : client_fail(EXIT_USAGE, "this device has no name: peerfs init --name NAME");
	json_decref(status);
	return x ? x : parse(j, j->text);
}

/* Where nothing was said: the name is the inviter's choice, and must make nothing hidden. */
static enum exits default_dir(struct joining *j)
{
	const char *name = j->given->name ? j->given->name : j->i.folder_name;

	if (!conf_folder_name_ok(name))
		return client_fail(EXIT_USAGE,
				   "the folder's name will not do here: give --name NAME");
	return point_prepare(name, j->dir, &j->made);
}

/* What comes later is merged all the same, but as conflicts. */
static void catch_up(struct ctl *c, const char *name)
{
	const uint64_t until = clock_usec() + CATCH_UP_USEC;
	json_int_t behind = 1;
	json_t *f;

	while (behind && clock_usec() < until &&
	       !client_ask(c, "folder", json_pack("{s:s}", "name", name), -1, &f)) {
		behind = json_integer_value(json_object_get(f, "behind"));
		json_decref(f);
		(void)nanosleep(&(struct timespec){.tv_nsec = behind ? LOOK_NS : 0}, NULL);
	}
}

static enum exits take_in(struct ctl *c, const char *name, const struct adopt *a)
{
	const char *device = "";
	json_t *status = NULL;

	catch_up(c, name);
	(void)client_ask(c, "status", NULL, -1, &status);
	(void)json_unpack(status, "{s:s}", "name", &device);
	const enum exits x = adopt_copy(a, device);

	json_decref(status);
	return x;
}

/* Only now is the directory moved: until here it may take long, and the user give up. */
static enum exits adopt_into(struct joining *j, struct ctl *c, const struct paths *p,
			     const char *name)
{
	bool made = false;

	if (adopt_move(&j->adopt))
		return point_tell(EXIT_FAILED, "joined", name, "DIR");
	(void)printf("your files are in %s, and are copied from there\n", j->adopt.aside);
	(void)fflush(stdout);
	enum exits x = point_prepare(j->adopt.dir, j->dir, &made);

	if (!x)
		x = point_attach(c, p, name, j->dir);
	if (x) {
		point_unmake(j->dir, made);
		adopt_undo(&j->adopt);
	}
	x = point_tell(x, "joined", name, x ? "DIR" : j->dir);
	return x ? x : take_in(c, name, &j->adopt);
}

static enum exits enter(struct joining *j, enum exits no_place)
{
	const char *name = "";
	struct paths p;
	struct ctl c;
	json_t *joined;
	enum exits x = client_paths(&p);

	if (j->given->at) {
		const char *port = strrchr(j->i.addr, ':');

		address_format(&j->at, port ? (unsigned)strtoul(port + 1, NULL, 10) : CONF_PORT,
			       j->i.addr);
	}
	if (!x && invitation_print(&j->i, j->text))
		x = client_fail(EXIT_USAGE, "%s is no address", j->i.addr);
	if (!x)
		x = client_connect(&p, true, &c);
	if (x)
		return x;
	x = client_ask(&c, "join",
		       json_pack("{s:s, s:s*}", "invitation", j->text, "name", j->given->name), -1,
		       &joined);
	if (!x) {
		(void)json_unpack(joined, "{s:s}", "name", &name);
		if (j->i.role == ROLE_HELPER) {
			(void)printf("joined \"%s\" as a helper, which has nothing to mount\n",
				     name);
		} else if (j->adopt.aside[0]) {
			x = adopt_into(j, &c, &p, name);
		} else {
			j->made = false; /* it is named in what is said */
			x = no_place ? point_tell(no_place, "joined", name, "DIR")
				     : point_tell(point_attach(&c, &p, name, j->dir), "joined",
						  name, j->dir);
		}
		json_decref(joined);
		if (j->given->at &&
		    address_add_peer(j->i.addr)) /* its own addresses were of no use */
			x = EXIT_PARTLY;
	}
	ctl_close(&c);
	return x;
}

enum exits invite_join(const struct invite_join *given)
{
	static struct joining j;

	j.given = given;
	enum exits x = understand(&j), no_place = EXIT_DONE;

	if (!x && given->adopt)
		x = adopt_begin(given->dir, &j.adopt);
	if (!x && given->dir && !j.adopt.aside[0])
		x = point_prepare(given->dir, j.dir, &j.made);
	if (!x && j.by_code)
		x = pair(&j);
	if (!x && j.adopt.aside[0] && j.i.role < ROLE_WRITER)
		x = client_fail(
			EXIT_REFUSED,
			"the invitation is for a %s, which cannot add files: ask for a writer's",
			role_text((enum role)j.i.role));
	if (!x && !given->dir && j.i.role != ROLE_HELPER)
		no_place = default_dir(&j);
	if (!x) /* a code cannot be used again */
		x = no_place && !j.by_code ? no_place : enter(&j, no_place);
	point_unmake(j.dir, j.made && !no_place);
	explicit_bzero(&j, sizeof(j));
	return x;
}
