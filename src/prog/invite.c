// SPDX-License-Identifier: MIT
/*
 * invite.c - see invite.h
 *
 * There is one way into a folder, the invitation.  A pairing is a way for it to travel.
 */
#include "prog/invite.h"
#include "front/mount.h"
#include "prog/adopt.h"
#include "prog/pair.h"
#include "prog/point.h"
#include "prog/prompt.h"
#include "prog/qr.h"
#include "sys/clock.h"
#include "sys/conf.h"
#include "sys/fdio.h"
#include <fcntl.h>

#define PAIRED_SECONDS 86400 /* it is used at once; but the joiner's clock may be off */
#define CATCH_UP_USEC UINT64_C(300000000)
#define LOOK_NS 50000000

/* ---- inviting ---- */

/* "30m", "24h", "7d" in seconds; 0: nonsense. */
static json_int_t seconds_of(const char *s)
{
	char *end;
	long long n = strtoll(s, &end, 10);
	static const struct {
		char unit;
		long long seconds;
	} units[] = {{'s', 1}, {'m', 60}, {'h', 3600}, {'d', 86400}};

	if (n <= 0 || n > 36500 || strlen(end) != 1)
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (units[i].unit == *end)
			return n * units[i].seconds;
	return 0;
}

struct terms {
	const char *folder, *role;
	json_int_t seconds, uses;
};

static enum exits terms_of(const struct invite *i, enum role most, struct terms *ret)
{
	char *end = NULL;
	enum role role;

	*ret = (struct terms){i->folder, i->role ? i->role : "writer",
			      seconds_of(i->expires ? i->expires : "24h"),
			      i->uses ? strtoll(i->uses, &end, 10) : 1};
	if (!role_parse(ret->role, &role) || role == ROLE_NONE)
		return client_fail(EXIT_USAGE,
				   "\"%s\" is not a role: helper, reader, writer or admin",
				   ret->role);
	if (role > most)
		return client_fail(EXIT_USAGE,
				   "whoever holds the line would be an admin: invite by a code, or "
				   "as a writer and then say peerfs role DEVICE admin");
	if (ret->seconds == 0)
		return client_fail(EXIT_USAGE, "\"%s\" is not a time: 30m, 24h or 7d, say",
				   i->expires);
	if ((end && *end) || ret->uses < 1 || ret->uses > MEMBERS_MAX)
		return client_fail(EXIT_USAGE, "--uses takes a number from 1 to %d", MEMBERS_MAX);
	return EXIT_DONE;
}

static enum exits make(const void *terms, char ret[INVITATION_TEXT_MAX])
{
	const struct terms *t = terms;
	const char *text = "";
	json_t *answer;
	enum exits x = client_once(true, "invite",
				   json_pack("{s:s, s:s, s:I, s:I}", "name", t->folder, "role",
					     t->role, "seconds", t->seconds, "uses", t->uses),
				   &answer);

	if (x)
		return x;
	(void)json_unpack(answer, "{s:s}", "invitation", &text);
	(void)snprintf(ret, INVITATION_TEXT_MAX, "%s", text);
	json_decref(answer);
	return EXIT_DONE;
}

enum exits invite_token(const struct invite *i)
{
	char text[INVITATION_TEXT_MAX];
	struct terms t;
	enum exits x = terms_of(i, ROLE_WRITER, &t);

	if (!x && i->qr)
		x = qr_check();
	if (x)
		return x;
	/* A file that is there may be open to others. */
	const int fd = i->out ? open(i->out, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)
			      : STDOUT_FILENO;

	if (fd < 0)
		return client_fail(EXIT_FAILED, "cannot make %s: %s; name a new file", i->out,
				   strerror(errno));
	x = make(&t, text);
	if (!x && dprintf(fd, "%s\n", text) < 0)
		x = client_fail(EXIT_FAILED, "cannot write the invitation: %s", strerror(errno));
	if (!x && i->qr)
		x = qr_draw(text);
	if (i->out && close(fd) < 0 && !x)
		x = client_fail(EXIT_FAILED, "cannot write %s: %s", i->out, strerror(errno));
	if (i->out && x)
		(void)unlink(i->out);
	explicit_bzero(text, sizeof(text));
	return x;
}

enum exits invite_revoke(const char *folder)
{
	json_t *answer;
	enum exits x = client_once(true, "uninvite", json_pack("{s:s}", "name", folder), &answer);

	if (x)
		return x;
	(void)printf("revoked %lld invitations: all of this device that could still be used\n",
		     (long long)json_integer_value(json_object_get(answer, "revoked")));
	json_decref(answer);
	return EXIT_DONE;
}

enum exits invite_pair(const struct invite *i)
{
	const char *role = "";
	struct terms t;
	json_t *f;
	enum exits x = terms_of(i, ROLE_ADMIN, &t);

	if (!x)
		x = client_once(true, "folder", json_pack("{s:s}", "name", i->folder), &f);
	if (x)
		return x;
	(void)json_unpack(f, "{s:s}", "role", &role);
	const bool admin = strcmp(role, role_text(ROLE_ADMIN)) == 0;

	json_decref(f);
	if (!admin)
		return client_fail(EXIT_REFUSED, "only an admin of \"%s\" may invite: ask one",
				   i->folder);
	t.seconds = PAIRED_SECONDS;
	return pair_invite(&(struct pair_offer){t.folder, t.role, make, &t});
}

/* ---- hosts ---- */

struct spot {
	char host[CONF_TEXT], port[8]; /* port "": none was said */
};

/* HOST, HOST:PORT, V6, [V6] or [V6]:PORT. */
static enum exits spot_of(const char *text, struct spot *ret)
{
	const bool bracket = text[0] == '[';
	const char *host = text + bracket, *colon = strchr(text, ':');
	const size_t len = bracket                            ? strcspn(host, "]")
			   : colon && !strchr(colon + 1, ':') ? (size_t)(colon - text)
							      : strlen(text);
	const char *rest = host + len + (bracket && host[len]);
	const size_t digits = *rest == ':' ? strspn(rest + 1, "0123456789") : 0;

	if (!len || len >= sizeof(ret->host) || strpbrk(text, ", ") ||
	    (*rest && (!digits || digits > 5 || rest[1 + digits])))
		return client_fail(EXIT_USAGE, "\"%s\" is not HOST or HOST:PORT", text);
	(void)snprintf(ret->host, sizeof(ret->host), "%.*s", (int)len, host);
	(void)snprintf(ret->port, sizeof(ret->port), "%.*s", (int)digits, rest + (digits > 0));
	return EXIT_DONE;
}

/* port: unless it has one. */
static void spot_print(const struct spot *p, unsigned long port, char ret[WIRE_ADDR_MAX])
{
	(void)snprintf(ret, WIRE_ADDR_MAX, strchr(p->host, ':') ? "[%s]:%lu" : "%s:%lu", p->host,
		       p->port[0] ? strtoul(p->port, NULL, 10) : port);
}

/* The newest first: not all of a long list are tried. */
static enum exits look_at(const char *addr)
{
	char had[CONF_TEXT], all[WIRE_ADDR_MAX + CONF_TEXT], why[CONF_WHY], *rest;
	struct paths p;
	enum exits x = client_paths(&p);

	if (x)
		return x;
	if (conf_get(p.config, "device.peers", had, sizeof(had), why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	(void)snprintf(all, sizeof(all), "%s", addr);
	for (char *one = strtok_r(had, ", ", &rest); one; one = strtok_r(NULL, ", ", &rest))
		if (strcmp(one, addr) != 0)
			(void)snprintf(all + strlen(all), sizeof(all) - strlen(all), ",%s", one);
	if (conf_set(p.config, "device.peers", all, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	return client_once(true, "look", NULL, NULL);
}

enum exits invite_address(const char *where, char ret[WIRE_ADDR_MAX])
{
	struct spot p = {.host = ""};
	enum exits x = spot_of(where, &p);

	if (!x)
		spot_print(&p, CONF_PORT, ret);
	return x;
}

enum exits invite_look_at(const char *where)
{
	char addr[WIRE_ADDR_MAX];
	enum exits x = invite_address(where, addr);

	if (!x)
		x = look_at(addr);
	if (!x)
		(void)printf("absent members are looked for at %s, too: peerfs peers shows who is "
			     "found\n",
			     addr);
	return x;
}

/* ---- joining ---- */

struct joining {
	const struct invite_join *given;
	struct spot at;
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
	enum exits x = g->at ? spot_of(g->at, &j->at) : EXIT_DONE;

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

		spot_print(&j->at, port ? strtoul(port + 1, NULL, 10) : CONF_PORT, j->i.addr);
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
		if (j->given->at && look_at(j->i.addr)) /* its own addresses were of no use */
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

/* ---- leaving ---- */

static enum exits unmount(const char *folder, bool force)
{
	char text[512];
	const char *dir = "";
	json_t *f;
	enum exits x = client_once(false, "folder", json_pack("{s:s}", "name", folder), &f);

	if (x)
		return x;
	(void)json_unpack(f, "{s:s}", "mount", &dir);
	if (dir[0] && mount_detach(dir, force, text, sizeof(text)))
		x = client_fail(EXIT_FAILED, "%s", text);
	json_decref(f);
	return x;
}

/* It is asked twice: a refusal leaves the mount alone, and until that is gone more may be written.
 */
enum exits invite_leave(const char *folder, bool force)
{
	char key[CONF_TEXT], why[CONF_WHY];
	struct paths p;
	json_t *left;
	enum exits x = client_paths(&p);

	if (!x)
		x = client_once(
			true, "leave",
			json_pack("{s:s, s:b, s:b}", "name", folder, "check", true, "force", force),
			NULL);
	if (!x)
		x = unmount(folder, force);
	if (!x)
		x = client_once(false, "leave",
				json_pack("{s:s, s:b}", "name", folder, "force", force), &left);
	if (x)
		return x;
	(void)printf(
		"left \"%s\": its files and their earlier versions are gone from this device\n",
		folder);
	if (!json_is_true(json_object_get(left, "heard")))
		(void)puts("no member has heard of it: on an admin's device, peerfs retire DEVICE");
	json_decref(left);
	(void)snprintf(key, sizeof(key), "folder.%s.mount", folder);
	return conf_set(p.config, key, NULL, why, sizeof(why)) ? client_fail(EXIT_PARTLY, "%s", why)
							       : EXIT_DONE;
}
