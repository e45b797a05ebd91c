// SPDX-License-Identifier: MIT
/*
 * decide.c - see decide.h
 *
 * The decision is a record of the roster, so it holds on every device.
 */
#include "prog/decide.h"
#include "prog/tell.h"
#include <stdarg.h>
#include <stdlib.h>

#define ASIDE_MAX 256 /* incarnations told */
#define ID_DIGITS_MIN 8

struct found { /* in one folder */
	struct node_member members[MEMBERS_MAX];
	struct node_aside aside[ASIDE_MAX];
	uint32_t members_count, aside_count;
};

static enum exits say(struct folders_say *s, enum exits x, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
static enum exits say(struct folders_say *s, enum exits x, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(s->text, sizeof(s->text), format, args);
	va_end(args);
	return x;
}

static struct found *look(struct folder *f)
{
	struct found *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	host_lock(f->host);
	r->members_count = node_members(host_node(f->host), r->members, MEMBERS_MAX);
	r->aside_count = node_aside(host_node(f->host), r->aside, ASIDE_MAX);
	host_unlock(f->host);
	return r;
}

static bool named(const struct node_member *m, const char *device)
{
	char id[2 * sizeof(m->device.b) + 1];
	size_t len = strlen(device);

	ids_hex(BYTES_OF(m->device.b), id);
	return strcmp(m->name, device) == 0 ||
	       (len >= ID_DIGITS_MIN && len < sizeof(id) && strncmp(id, device, len) == 0);
}

/* Whether there is something to decide: what was rejected may still be accepted. */
static bool held(const struct found *r, const struct node_member *m, bool accept)
{
	for (uint32_t k = 0; k < r->aside_count; k++)
		if ((r->aside[k].why == ASIDE_BRAKE || r->aside[k].why == ASIDE_INCS ||
		     ((accept || !m->rejected) && r->aside[k].why == ASIDE_LIMIT)) &&
		    memcmp(&r->aside[k].device, &m->device, sizeof(m->device)) == 0)
			return true;
	return false;
}

static enum role own_role(const struct found *r)
{
	for (uint32_t k = 0; k < r->members_count; k++)
		if (r->members[k].self)
			return r->members[k].role;
	return ROLE_NONE;
}

struct search { /* over all folders */
	const struct decide_ask *ask;
	struct folders_say *say;
	json_t *folders;
	bool known, several;
	enum exits exit;
};

static void decide_in(struct search *s, struct folder *f)
{
	struct found *r = look(f);
	const struct node_member *which = NULL;
	struct event ev = {.kind = EV_ADMIT};

	for (uint32_t k = 0; r && k < r->members_count; k++) {
		if (!named(&r->members[k], s->ask->device))
			continue;
		s->known = true;
		if (!held(r, &r->members[k], s->ask->accept))
			continue;
		s->several |= which != NULL;
		which = &r->members[k];
	}
	if (which && !s->several && MAX(which->role, which->left) < ROLE_WRITER &&
	    own_role(r) != ROLE_ADMIN) {
		s->exit =
			say(s->say, EXIT_REFUSED,
			    "%s: only an admin may decide on a device that may not write: ask one",
			    f->name);
	} else if (which && !s->several) {
		ev.member.what = s->ask->accept ? MEMBER_ACCEPT : MEMBER_REJECT;
		ev.member.subject = which->device;
		enum err e = host_step(f->host, &ev);
		if (!e)
			(void)json_array_append_new(s->folders, tell_text(f->name));
		else
			s->exit =
				say(s->say, exits_of(e), "%s: %s", f->name,
				    e == ERR_REFUSED ? "only a writer or an admin may decide, and "
						       "not the device itself: ask one"
						     : err_text(e));
	}
	free(r);
}

static enum exits several(struct folders_say *s, const char *device)
{
	return say(s, EXIT_USAGE,
		   "several devices are called \"%s\": give the first digits of the id that "
		   "peerfs devices shows",
		   device);
}

static enum exits nobody(struct folders_say *s, const char *device, const char *folder)
{
	return say(s, EXIT_NO_SUCH, "no folder%s%s has a member \"%s\": peerfs devices lists them",
		   folder ? " " : "", folder ? folder : "", device);
}

static enum exits outcome(const struct search *s)
{
	if (s->exit)
		return s->exit;
	if (s->several)
		return several(s->say, s->ask->device);
	if (json_array_size(s->folders))
		return EXIT_DONE;
	return s->known ? say(s->say, EXIT_FALSE,
			      "nothing of \"%s\" is held here: peerfs status shows what is; "
			      "who may not write, and the device itself, hold nothing to decide on",
			      s->ask->device)
			: nobody(s->say, s->ask->device, s->ask->folder);
}

enum exits decide(struct daemon *d, const struct decide_ask *a, json_t **result,
		  struct folders_say *text)
{
	struct search s = {.ask = a, .say = text, .folders = json_array()};
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		if (!a->folder || strcmp(f->name, a->folder) == 0)
			decide_in(&s, f);
		loop_put(d->loop, f);
	}
	enum exits x = outcome(&s);
	if (x)
		json_decref(s.folders);
	else
		*result = json_pack("{s:o}", "folders", s.folders);
	return x;
}

/* ---- roles, and the end of a membership ---- */

struct whom { /* a name stands for one device, or for nothing: anybody may take any name */
	struct node_member member;
	uint32_t folders;
	bool several;
	bool left; /* it is looked for among those who have */
};

static enum err whom_in(struct whom *w, struct folder *f, const char *device)
{
	struct found *r = look(f);

	if (!r)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < r->members_count; k++) {
		const struct node_member *m = &r->members[k];
		if ((w->left ? m->left : m->role) == ROLE_NONE || !named(m, device))
			continue;
		w->several |=
			w->folders && memcmp(&w->member.device, &m->device, sizeof(m->device)) != 0;
		w->member = *m;
		w->folders++;
	}
	free(r);
	return ERR_OK;
}

static enum err whom_in_all(struct daemon *d, const struct decide_seat *a, struct whom *w)
{
	enum err e = ERR_OK;
	struct folder *f;

	for (uint32_t i = 0; !e && (f = loop_at(d->loop, i)); i++) {
		if (!a->folder || strcmp(f->name, a->folder) == 0)
			e = whom_in(w, f, a->device);
		loop_put(d->loop, f);
	}
	return e;
}

static enum exits whom_find(struct daemon *d, const struct decide_seat *a, struct whom *w,
			    struct folders_say *s)
{
	enum err e = whom_in_all(d, a, w);

	w->left = !w->folders && a->what == MEMBER_REMOVE; /* a thief may have said peerfs leave */
	if (!e && w->left)
		e = whom_in_all(d, a, w);
	if (e)
		return say(s, exits_of(e), "%s", err_text(e));
	if (!w->folders)
		return nobody(s, a->device, a->folder);
	if (w->several)
		return several(s, a->device);
	if (a->what == MEMBER_ROLE && w->folders > 1)
		return say(s, EXIT_USAGE, "\"%s\" is in several folders: peerfs role %s %s NAME",
			   a->device, a->device, role_text(a->role));
	return EXIT_DONE;
}

/* The members that this device is not connected with. */
static json_t *unaware(struct folder *f)
{
	struct found *r = look(f);
	json_t *list = json_array();

	for (uint32_t k = 0; r && k < r->members_count; k++) {
		const struct node_member *m = &r->members[k];
		if (m->role != ROLE_NONE && !m->self && !m->sheet && !m->connected)
			(void)json_array_append_new(list, tell_text(m->name));
	}
	free(r);
	return list;
}

static json_t *seated(struct folder *f, const struct event *ev)
{
	struct node_counts counts;

	host_lock(f->host);
	node_counts(host_node(f->host), &counts);
	bool exposed = node_key_exposed(host_node(f->host));
	enum role role = node_role(host_node(f->host), &ev->member.subject);

	host_unlock(f->host);
	return json_pack("{s:o, s:s, s:I, s:b, s:o}", "name", tell_text(f->name), "role",
			 role_text(role), "files", (json_int_t)counts.files, "new_key",
			 role == ROLE_NONE && !exposed, "unaware", unaware(f));
}

/* One that is a device: a sheet can do nothing by itself. */
static bool has_other_admin(struct folder *f)
{
	struct found *r = look(f);
	bool has = false;

	for (uint32_t k = 0; r && k < r->members_count; k++)
		has |= r->members[k].role == ROLE_ADMIN && !r->members[k].self &&
		       !r->members[k].sheet;
	free(r);
	return has;
}

static bool has_left(struct folder *f, const struct device_id *device)
{
	struct found *r = look(f);
	bool has = false;

	for (uint32_t k = 0; r && k < r->members_count; k++)
		has |= r->members[k].left != ROLE_NONE &&
		       memcmp(&r->members[k].device, device, sizeof(*device)) == 0;
	free(r);
	return has;
}

/* *ret stays if the device is no member there. */
static enum exits seat_in(struct daemon *d, struct folder *f, struct event *ev, json_t **ret,
			  struct folders_say *s)
{
	const bool self = memcmp(&ev->member.subject, &d->device.pub, sizeof(d->device.pub)) == 0;

	host_lock(f->host);
	bool admin = node_role(host_node(f->host), &d->device.pub) == ROLE_ADMIN;
	const enum role was = node_role(host_node(f->host), &ev->member.subject);

	host_unlock(f->host);
	if (was == ROLE_NONE &&
	    !(ev->member.what == MEMBER_REMOVE && has_left(f, &ev->member.subject)))
		return EXIT_DONE;
	if (!admin)
		return say(s, EXIT_REFUSED,
			   "only an admin of \"%s\" may do that: peerfs devices shows who is one",
			   f->name);
	if (self && ev->member.what != MEMBER_ROLE)
		return say(s, EXIT_REFUSED,
			   "that is this device, which could not give \"%s\" a new key then: do it "
			   "on another admin's; if this is the last, make one with peerfs role",
			   f->name);
	if (was == ROLE_HELPER && ev->member.what == MEMBER_ROLE)
		return say(s, EXIT_REFUSED,
			   "a helper has no tree of \"%s\": let it leave, and invite it anew",
			   f->name);
	const bool last = self && ev->member.role != ROLE_ADMIN && !has_other_admin(f);
	enum err e = last ? fail(ERR_REFUSED) : host_step(f->host, ev);

	if (e == ERR_REFUSED)
		return say(s, EXIT_REFUSED,
			   "\"%s\" would be left without an admin: first peerfs role DEVICE admin",
			   f->name);
	if (e)
		return say(s, exits_of(e), "%s: %s", f->name, err_text(e));
	*ret = seated(f, ev);
	return EXIT_DONE;
}

enum exits decide_seat(struct daemon *d, const struct decide_seat *a, json_t **result,
		       struct folders_say *s)
{
	struct whom w = {.folders = 0};
	char id[2 * sizeof(w.member.device.b) + 1];
	enum exits failed = whom_find(d, a, &w, s);
	bool any = false;
	struct folder *f;

	if (failed)
		return failed;
	json_t *list = json_array();

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		struct event ev = {.kind = EV_ADMIT, .member = {a->what, w.member.device, a->role}};
		json_t *o = NULL;
		enum exits x = !a->folder || strcmp(f->name, a->folder) == 0
				       ? seat_in(d, f, &ev, &o, s)
				       : EXIT_DONE;

		any |= o != NULL;
		if (x) {
			failed = x;
			o = json_pack("{s:o, s:o}", "name", tell_text(f->name), "failed",
				      tell_text(s->text));
		}
		if (o)
			(void)json_array_append_new(list, o);
		loop_put(d->loop, f);
	}
	if (!any) {
		json_decref(list);
		return failed ? failed : nobody(s, a->device, a->folder);
	}
	ids_hex(BYTES_OF(w.member.device.b), id);
	*result = json_pack("{s:o, s:s, s:o}", "name", tell_text(w.member.name), "device", id,
			    "folders", list);
	return EXIT_DONE;
}
