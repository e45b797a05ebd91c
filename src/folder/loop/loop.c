// SPDX-License-Identifier: MIT
/*
 * loop.c - one libuv loop: the folders, the addresses, jobs from other threads
 *
 * I1  a folder is freed by loop_leave() alone, when nobody else uses it
 * I2  jobs run in order; whoever gave one waits for it
 */
#include "folder/loop/loop.h"
#include "folder/loop/loop_impl.h"
#include "folder/loop/presence.h"
#include "folder/open/hostrepair.h"
#include "net/circuit.h"
#include "os/addresses.h"
#include "os/clock.h"
#include "os/nets.h"
#include "os/watchers.h"
#include <stdatomic.h>
#include <stdlib.h>

struct job {
	struct job *next;
	enum err (*run)(void *arg);
	void *arg;
	enum err err;
	bool done;
};

void loop_lock(struct loop *l)
{
	(void)pthread_mutex_lock(&l->mutex);
}

void loop_unlock(struct loop *l)
{
	(void)pthread_mutex_unlock(&l->mutex);
}

/* ---- jobs ---- */

void loop_run_jobs(struct loop *l)
{
	loop_lock(l);
	while (l->jobs) {
		struct job *j = l->jobs;

		l->jobs = j->next;
		if (!l->jobs)
			l->jobs_last = &l->jobs;
		loop_unlock(l);
		enum err e = j->run(j->arg);

		loop_lock(l);
		j->err = e;
		j->done = true; /* I2: j is its giver's again */
		(void)pthread_cond_broadcast(&l->changed);
	}
	loop_unlock(l);
}

enum err loop_call(struct loop *l, enum err (*job)(void *arg), void *arg)
{
	struct job j = {.run = job, .arg = arg};

	loop_lock(l);
	if (!l->running) {
		loop_unlock(l);
		return job(arg);
	}
	*l->jobs_last = &j;
	l->jobs_last = &j.next;
	(void)uv_async_send(&l->wake);
	while (!j.done)
		(void)pthread_cond_wait(&l->changed, &l->mutex);
	loop_unlock(l);
	return j.err;
}

/* ---- folders ---- */

struct folder *loop_folder_no(struct loop *l, uint32_t no)
{
	struct folder *f = NULL;

	loop_lock(l);
	for (uint32_t i = 0; i < LOOP_FOLDERS_MAX && !f; i++)
		if (l->folders[i] && l->folders[i]->no == no && l->folders[i]->host) {
			f = l->folders[i];
			f->users++;
		}
	loop_unlock(l);
	return f;
}

struct folder *loop_get(struct loop *l, const char *name)
{
	struct folder *f = NULL;

	loop_lock(l);
	for (uint32_t i = 0; i < LOOP_FOLDERS_MAX && !f; i++)
		if (l->folders[i] && l->folders[i]->host && !l->folders[i]->leaving &&
		    strcmp(l->folders[i]->name, name) == 0) {
			f = l->folders[i];
			f->users++;
		}
	loop_unlock(l);
	return f;
}

struct folder *loop_at(struct loop *l, uint32_t i)
{
	struct folder *f = NULL;

	loop_lock(l);
	for (uint32_t k = 0; k < LOOP_FOLDERS_MAX && !f; k++) {
		struct folder *at = l->folders[k];

		if (!at || !at->host || at->leaving)
			continue;
		if (i-- == 0) {
			f = at;
			f->users++;
		}
	}
	loop_unlock(l);
	return f;
}

void loop_put(struct loop *l, struct folder *f)
{
	loop_lock(l);
	assert(f->users > 0);
	f->users--;
	(void)pthread_cond_broadcast(&l->changed);
	loop_unlock(l);
}

/* Take a slot and a number for the name. */
static enum err folder_enter(struct loop *l, struct folder *f)
{
	uint32_t slot = LOOP_FOLDERS_MAX;
	enum err e = ERR_OK;

	loop_lock(l);
	for (uint32_t i = 0; i < LOOP_FOLDERS_MAX; i++) {
		if (!l->folders[i])
			slot = MIN(slot, i);
		else if (strcmp(l->folders[i]->name, f->name) == 0)
			e = ERR_EXIST;
	}
	if (!e && slot == LOOP_FOLDERS_MAX)
		e = fail(ERR_FULL);
	if (!e) {
		f->no = l->next_no++;
		f->users = 1;
		l->folders[slot] = f;
	}
	loop_unlock(l);
	return e;
}

static void folder_free(struct folder *f)
{
	map_free(f->conducts);
	map_free(f->traffic);
	presence_free(f->presence);
	free(f->store);
	free(f->locks);
	free(f);
}

static void folder_forget(struct loop *l, struct folder *f)
{
	loop_lock(l);
	for (uint32_t i = 0; i < LOOP_FOLDERS_MAX; i++)
		if (l->folders[i] == f)
			l->folders[i] = NULL;
	loop_unlock(l);
	folder_free(f);
}

static bool listens_on(const struct loop *l, const char *host)
{
	return strncmp(l->listen, host, strlen(host)) == 0 && l->listen[strlen(host)] == ':';
}

static bool listens_on_all(const struct loop *l) /* addresses */
{
	return listens_on(l, "*") || listens_on(l, "[::]") || listens_on(l, "0.0.0.0");
}

static bool announces_fixed(const struct loop *l)
{
	return l->c.announce && l->c.announce[0];
}

/* Return true if the members should get these addresses.  Those from the settings always go out. */
static bool should_announce(struct loop *l, struct folder *f, const char *addrs)
{
	if (announces_fixed(l) || !listens_on(l, "*"))
		return true;
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	bool should = true;

	if (!members)
		return true;
	host_lock(f->host);
	const uint32_t count = node_members(host_node(f->host), members, MEMBERS_MAX);

	host_unlock(f->host);
	for (uint32_t i = 0; i < count; i++)
		if (device_equal(&members[i].device, &l->c.device->pub))
			should = addresses_worth_announcing(members[i].addr, addrs);
	free(members);
	return should;
}

void loop_device_name(struct loop *l, char ret[MEMBER_NAME_MAX + 1])
{
	loop_lock(l);
	memcpy(ret, l->device_name, sizeof(l->device_name));
	loop_unlock(l);
}

void loop_announce_name(struct loop *l, struct folder *f)
{
	char name[MEMBER_NAME_MAX + 1];

	loop_device_name(l, name);
	struct event ev = {.kind = EV_DISPLAY_NAME, .display_name = bytes_text(name)};
	const enum err e = host_step(f->host, &ev);

	if (e && e != ERR_REFUSED)
		report(REPORT_WARN, "%s: cannot rename this computer to \"%s\": %s", f->name, name,
		       e == ERR_FULL ? "it was renamed too often, or the member list is full"
				     : err_text(e));
}

void loop_announce(struct loop *l, struct folder *f)
{
	struct event ev = {.kind = EV_ADDR};
	char text[LOOP_ADDRS_MAX];

	loop_addrs(l, text);
	ev.addr.text = bytes_text(text);
	host_lock(f->host);
	bool member = node_is_member(host_node(f->host));

	host_unlock(f->host);
	if (member)
		loop_announce_name(l, f);
	if (!member || !text[0] || !should_announce(l, f, text))
		return;
	enum err e = host_step(f->host, &ev);

	if (e)
		report(REPORT_WARN, "%s: cannot tell the others this computer's addresses: %s",
		       f->name, err_text(e));
}

struct serving {
	struct loop *l;
	struct folder *f;
	const struct invitation *by;
};

static void note_change(struct loop *l)
{
	if (l->changed_folders)
		l->changed_folders(l);
}

/* A device that listens on loopback has its members on this computer, and needs no other network.
 */
static bool has_network(const struct loop *l)
{
	return nets_is_loopback(l->listen) || addresses_has_network();
}

static void review_network(struct loop *l)
{
	const bool is_online = has_network(l);
	struct folder *f;

	for (uint32_t k = 0; (f = loop_at(l, k)); k++) {
		host_set_network(f->host, is_online);
		loop_put(l, f);
	}
}

static enum err serve_job(void *arg)
{
	struct serving *s = arg;
	enum err e = link_folder(s->l->link, s->f->no, &s->f->id);

	host_set_network(s->f->host, has_network(s->l));
	if (!e && s->by)
		e = link_keep(s->l->link, s->f->no, &s->by->admin, s->by->addr, true);
	circuit_review(s->l->link);
	note_change(s->l);
	return e;
}

static enum err review_job(void *arg)
{
	struct loop *l = arg;

	circuit_review(l->link);
	note_change(l);
	return ERR_OK;
}

enum err loop_review_circuits(struct loop *l)
{
	return loop_call(l, review_job, l);
}

static enum err unserve_job(void *arg)
{
	struct serving *s = arg;

	if (host_store_state(s->f->host, &(bool){false}) == STORE_WORKS)
		presence_save_last_seen(s->f->presence);
	link_folder_gone(s->l->link, s->f->no);
	note_change(s->l);
	return ERR_OK;
}

static void on_sooner(void *arg)
{
	struct loop *l = arg;

	(void)uv_async_send(&l->wake);
}

enum err loop_open(struct loop *l, const struct loop_folder *c, struct folder **ret)
{
	struct folder *f = calloc(1, sizeof(*f));
	struct host *host = NULL;

	if (!f)
		return fail(ERR_NOMEM);
	(void)snprintf(f->name, sizeof(f->name), "%s", c->name);
	f->store = strdup(c->store);
	f->opened_usec = clock_usec();
	if (c->by)
		f->admin = c->by->admin;
	f->join_ops = c->join_ops;
	f->join_arg = c->arg;
	f->conducts = map_new();
	f->traffic = map_new();
	f->presence = presence_load(c->store);
	loop_device_name(l, f->device_name);
	enum err e = f->store && f->conducts && f->traffic && f->presence ? folder_enter(l, f)
									  : fail(ERR_NOMEM);

	if (e) {
		folder_free(f);
		return e;
	}
	struct host_config hc = {.store = c->store,
				 .name = f->name,
				 .device = l->c.device,
				 .device_name = f->device_name,
				 .read_timeout_ms = c->read_timeout_ms,
				 .keep_ms = c->policy.keep_ms,
				 .has_passphrase = l->c.has_passphrase,
				 .has_passphrase_arg = l->c.arg,
				 .brake = c->brake,
				 .brake_warns = c->brake_warns,
				 .policy = c->policy,
				 .link = l->link,
				 .folder_no = f->no,
				 .files = c->files,
				 .reopen = c->reopen,
				 .reopen_arg = c->reopen_arg,
				 .on_joined = c->on_joined,
				 .on_joined_arg = c->arg,
				 .sooner = on_sooner,
				 .sooner_arg = l};

	if (c->join)
		hc.join = *c->join;
	e = hostrepair_open(&hc, &host);
	if (e) {
		folder_forget(l, f);
		return e;
	}
	f->id = *host_folder(host);
	loop_lock(l);
	f->host = host;
	loop_unlock(l);
	watchers_signal();
	struct serving s = {l, f, c->by};

	e = loop_call(l, host_policy(host).paused ? unserve_job : serve_job, &s);
	if (e) {
		loop_leave(l, f);
		return e;
	}
	loop_announce(l, f);
	*ret = f;
	return ERR_OK;
}

struct rejoining {
	struct serving serving;
	const struct loop_folder *how;
};

static enum err rejoin_job(void *arg)
{
	static const struct host_join none;
	struct rejoining *r = arg;
	struct folder *f = r->serving.f;

	link_folder_gone(r->serving.l->link, f->no);
	if (r->how->by)
		f->admin = r->how->by->admin;
	f->join_ops = r->how->join_ops;
	f->join_arg = r->how->arg;
	host_rejoin(f->host, r->how->join ? r->how->join : &none, r->how->on_joined, r->how->arg);
	return serve_job(&r->serving);
}

enum err loop_rejoin(struct loop *l, struct folder *f, const struct loop_folder *how)
{
	const enum err e = loop_call(l, rejoin_job, &(struct rejoining){{l, f, how->by}, how});

	if (!e && !how->join)
		host_dial_again(f->host);
	return e;
}

enum err loop_set_policy(struct loop *l, struct folder *f, const struct host_policy *p)
{
	struct serving s = {.l = l, .f = f};
	const bool was = host_policy(f->host).paused;
	enum err e = was && !p->paused ? loop_call(l, serve_job, &s) : ERR_OK;

	if (e)
		return e;
	host_set_policy(f->host, p);
	return p->paused && !was ? loop_call(l, unserve_job, &s) : loop_review_circuits(l);
}

static void leave(struct loop *l, struct folder *take_f, struct wr *files)
{
	struct serving s = {.l = l, .f = take_f};

	loop_lock(l);
	take_f->leaving = true;
	loop_unlock(l);
	watchers_signal();
	if (loop_call(l, unserve_job, &s))
		report(REPORT_WARN, "%s: cannot close its connections", take_f->name);
	loop_lock(l);
	while (take_f->users > 1) /* I1; sessions are users, too */
		(void)pthread_cond_wait(&l->changed, &l->mutex);
	loop_unlock(l);
	if (files)
		host_hand_over(take_f->host, files);
	else
		host_close(take_f->host);
	folder_forget(l, take_f);
}

void loop_leave(struct loop *l, struct folder *take_f)
{
	leave(l, take_f, NULL);
}

void loop_hand_over(struct loop *l, struct folder *take_f, struct wr *files)
{
	leave(l, take_f, files);
}

/* ---- addresses ---- */

/* List the addresses at which a listener on HOST:PORT is reached. */
static void list_addrs(const char *listen, uint16_t port, char *ret, size_t size)
{
	const struct bytes host = {(const uint8_t *)listen,
				   (size_t)(strrchr(listen, ':') - listen)};
	const bool ipv6 =
		bytes_equal(host, bytes_text("*")) || bytes_equal(host, bytes_text("[::]"));

	if (ipv6 || bytes_equal(host, bytes_text("0.0.0.0")))
		addresses_list(ret, size, port, ipv6);
	else
		(void)snprintf(ret, size, "%.*s:%u", (int)host.len, listen, port);
}

/* Each further listener adds one address.  The first comes last, because "join --at" takes its port
 * there. */
static void find_addrs(struct loop *l, char ret[LOOP_ADDRS_MAX])
{
	char more[WIRE_ADDR_MAX], all[LOOP_ADDRS_MAX], best[LOOP_ADDRS_MAX], *rest;
	size_t len = 0;

	(void)snprintf(ret, LOOP_ADDRS_MAX, "%s", announces_fixed(l) ? l->c.announce : "");
	if (ret[0] || !l->listen[0])
		return;
	memcpy(more, l->listen_more, sizeof(more));
	for (char *one = strtok_r(more, ",", &rest); one; one = strtok_r(NULL, ",", &rest)) {
		list_addrs(one, (uint16_t)strtoul(strrchr(one, ':') + 1, NULL, 10), all,
			   sizeof(all));
		if (!nets_first_public(all, best, sizeof(best)))
			(void)snprintf(best, sizeof(best), "%.*s", (int)strcspn(all, ","), all);
		if (len + strlen(best) < LOOP_ADDRS_MAX / 2)
			len += (size_t)snprintf(ret + len, LOOP_ADDRS_MAX - len, "%s,", best);
	}
	list_addrs(l->listen, l->port, ret + len, LOOP_ADDRS_MAX - len);
}

void loop_addrs(struct loop *l, char ret[LOOP_ADDRS_MAX])
{
	loop_lock(l);
	memcpy(ret, l->addrs, LOOP_ADDRS_MAX);
	if (ret[0] && !nets_is_loopback(ret))
		addresses_insert(ret, LOOP_ADDRS_MAX, l->public_addrs);
	loop_unlock(l);
}

void loop_local_addr(const struct loop *l, char ret[WIRE_ADDR_MAX])
{
	const char *colon = strrchr(l->listen, ':');

	if (!colon)
		ret[0] = '\0';
	else if (listens_on_all(l))
		(void)snprintf(ret, WIRE_ADDR_MAX, "localhost:%u", l->port);
	else
		(void)snprintf(ret, WIRE_ADDR_MAX, "%.*s:%u", (int)(colon - l->listen), l->listen,
			       l->port);
}

void loop_set_public_addrs(struct loop *l, const char list[LOOP_ADDRS_MAX])
{
	loop_lock(l);
	if (strcmp(l->public_addrs, list) != 0) {
		memcpy(l->public_addrs, list, LOOP_ADDRS_MAX);
		l->addrs_changed = true;
		(void)uv_async_send(&l->wake);
	}
	loop_unlock(l);
}

uint16_t loop_port(const struct loop *l)
{
	return l->port;
}

enum err loop_listen(struct loop *l, const char *addr)
{
	const size_t len = strlen(l->listen_more);
	uint16_t port = 0;
	enum err e = link_listen(l->link, addr + (strncmp(addr, "*:", 2) == 0), &port);

	if (e)
		return e;
	if (l->port) {
		(void)snprintf(l->listen_more + len, sizeof(l->listen_more) - len, "%s,", addr);
	} else {
		(void)snprintf(l->listen, sizeof(l->listen), "%s", addr);
		l->port = port;
	}
	find_addrs(l, l->addrs);
	review_network(l);
	return ERR_OK;
}

enum err loop_discover(struct loop *l, uint16_t udp_port)
{
	enum err e =
		listens_on_all(l) ? link_discover(l->link, l->c.device, udp_port, l->port) : ERR_OK;

	if (e)
		report(REPORT_WARN,
		       "cannot use UDP port %u: %s. Computers on the local network may not be "
		       "found automatically. To add one, run: peerfs peers add HOST",
		       udp_port, err_text(e));
	return e;
}

struct trying {
	struct loop *l;
	const char *addrs;
};

static enum err try_job(void *arg)
{
	const struct trying *t = arg;
	const enum err e = link_try_also(t->l->link, t->addrs);

	circuit_review(t->l->link);
	return e;
}

enum err loop_try_also(struct loop *l, const char *addrs)
{
	return loop_call(l, try_job, &(struct trying){l, addrs});
}

void loop_look_around(struct loop *l, bool routes_changed)
{
	char addrs[LOOP_ADDRS_MAX];

	link_look_around(l->link, routes_changed);
	review_network(l);
	find_addrs(l, addrs);
	if (strcmp(addrs, l->addrs) == 0)
		return;
	loop_lock(l);
	memcpy(l->addrs, addrs, sizeof(addrs));
	loop_unlock(l);
	l->addrs_changed = true;
	loop_announce_changes(l);
}

void loop_announce_changes(struct loop *l)
{
	struct folder *f;

	if (!atomic_exchange(&l->addrs_changed, false))
		return;
	note_change(l);
	for (uint32_t i = 0; (f = loop_at(l, i)); i++) {
		loop_announce(l, f);
		loop_put(l, f);
	}
}
