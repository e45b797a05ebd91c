// SPDX-License-Identifier: MIT
/*
 * loop_invite.c - issue an invitation, with the addresses at which a joiner should try
 *
 * The addresses of relays go into the same list as this device's own.  A joiner learns from the
 * handshake which device has answered, so a relay needs no key in the invitation: it is not trusted
 * anyway.
 */
#include "codec/people_record.h"
#include "codec/reach_secret.h"
#include "folder/loop/loop_impl.h"
#include "net/dial_log.h"
#include "os/nets.h"
#include "os/rand.h"

#define RELAYS_MAX 3
#define RELAYS_TEXT (WIRE_ADDR_MAX / 2)

struct relays {
	char list[RELAYS_TEXT]; /* each address is followed by a comma */
	unsigned count;
};

/* Find a host name that has led to one of the addresses in a list. */
static bool find_name(struct loop *l, const char *list, char ret[WIRE_ADDR_MAX])
{
	char address[WIRE_ADDR_MAX];

	for (const char *at = list; *(at += strspn(at, ", ")); at += strcspn(at, ", ")) {
		(void)snprintf(address, sizeof(address), "%.*s", (int)strcspn(at, ", "), at);
		if (!nets_is_loopback(address) && dial_log_name_of(l->link, address, ret))
			return true;
	}
	return false;
}

/* Find a member's public address: the one that was dialled, or else one that a helper announces.
 * A host name will do even if it leads to a private address. */
static bool find_address(struct loop *l, const struct node_member *m, char ret[WIRE_ADDR_MAX])
{
	struct loop_session s;

	if (m->self || m->role == ROLE_NONE)
		return false;
	if (m->connected && loop_session(l, m->peer, &s) && s.dialled && s.path == LINK_DIRECT &&
	    nets_first_public(s.addr, ret, WIRE_ADDR_MAX))
		return true;
	return (m->role == ROLE_HELPER && nets_first_public(m->addr, ret, WIRE_ADDR_MAX)) ||
	       find_name(l, m->addr, ret);
}

static bool add_address(struct relays *r, const char *address)
{
	const size_t len = strlen(r->list);

	for (const char *at = address; *at; at++)
		if (*at <= ' ' || *at > '~') /* an invitation cannot hold it */
			return false;
	if (r->count == RELAYS_MAX || len + strlen(address) + 1 >= sizeof(r->list))
		return false;
	(void)snprintf(r->list + len, sizeof(r->list) - len, "%s,", address);
	return true;
}

/* The joiner saves a host name, to find the relay after it has moved. */
static void add_relay(struct loop *l, struct relays *r, const char *address)
{
	char name[WIRE_ADDR_MAX];

	if (!add_address(r, address))
		return;
	if (dial_log_name_of(l->link, address, name))
		(void)add_address(r, name);
	r->count++;
}

/* Another admin can admit the joiner itself, so a private address will do. */
static void add_admin(struct relays *r, const struct node_member *m)
{
	char address[WIRE_ADDR_MAX];

	if (m->self || m->role != ROLE_ADMIN || !m->addr[0])
		return;
	(void)snprintf(address, sizeof(address), "%.*s", (int)strcspn(m->addr, ","), m->addr);
	if (!nets_is_listed(r->list, address) && add_address(r, address))
		r->count++;
}

static enum err find_relays(struct loop *l, struct folder *f, bool with_admins, struct relays *ret)
{
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	char address[WIRE_ADDR_MAX];

	if (!members)
		return fail(ERR_NOMEM);
	host_lock(f->host);
	const uint32_t count = node_members(host_node(f->host), members, MEMBERS_MAX);

	host_unlock(f->host);
	/* Connected helpers come first, then other connected members, then absent helpers. */
	for (int rank = 0; rank < 3; rank++)
		for (const struct node_member *m = members; m < members + count; m++)
			if ((m->connected ? m->role != ROLE_HELPER : 2) == rank &&
			    find_address(l, m, address))
				add_relay(l, ret, address);
	for (int connected = 1; connected >= 0 && with_admins; connected--)
		for (const struct node_member *m = members; m < members + count; m++)
			if (m->connected == connected)
				add_admin(ret, m);
	free(members);
	return ERR_OK;
}

/* Put the relays before this device's last address, from which "join --at" takes its port.  The
 * addresses before that one make room if they must. */
static void insert_relays(char list[WIRE_ADDR_MAX], const struct relays *r)
{
	const char *comma = strrchr(list, ',');
	size_t kept = comma ? (size_t)(comma - list) + 1 : 0;
	const size_t last = strlen(list + kept), added = strlen(r->list);
	const char *from = list + kept;

	if (!added || added + last >= WIRE_ADDR_MAX)
		return;
	while (kept && (kept + added + last >= WIRE_ADDR_MAX || list[kept - 1] != ','))
		kept--;
	memmove(list + kept + added, from, last + 1);
	memcpy(list + kept, r->list, added);
	if (!last) /* this device does not listen */
		list[kept + added - 1] = '\0';
}

enum err loop_invite_address(struct loop *l, struct folder *f, bool with_admins,
			     struct invitation *i)
{
	struct relays relays = {.count = 0};

	i->folder = f->id;
	i->admin = l->c.device->pub;
	host_lock(f->host);
	const bool named = node_folder_name(host_node(f->host), i->folder_name);

	host_unlock(f->host);
	const enum err e = named ? find_relays(l, f, with_admins, &relays) : fail(ERR_REFUSED);

	if (e)
		return e;
	loop_addrs(l, i->addr);
	insert_relays(i->addr, &relays);
	return i->addr[0] ? ERR_OK : fail(ERR_UNREACHABLE);
}

/* The date precedes its invitation in the roster, so no admin can know the invitation alone. */
static enum err record_date(struct folder *f, const struct invitation *i, int64_t until_ms)
{
	struct people_record date = {.action = PEOPLE_UNTIL, .until_ms = until_ms};

	assert(i->role != ROLE_ADMIN && i->expires_ms <= until_ms);
	hash_blake(BYTES_OF(i->secret), &date.id);
	return host_step(f->host, &(struct event){.kind = EV_INVITE, .invite.record = &date});
}

enum err loop_invite(struct loop *l, struct folder *f, const struct loop_terms *t,
		     char text[INVITATION_TEXT_MAX])
{
	const int64_t expires_ms = host_wall_ms(f->host) + t->seconds * 1000;
	struct invitation i = {.expires_ms =
				       t->until_ms ? MIN(expires_ms, t->until_ms) : expires_ms,
			       .role = (uint8_t)t->role};
	struct event ev = {.kind = EV_INVITE,
			   .invite = {.role = t->role,
				      .expires_ms = i.expires_ms,
				      .more = (uint16_t)(t->uses - 1),
				      .person = t->person,
				      .only_for = t->only_for}};
	enum err e = loop_invite_address(l, f, t->role != ROLE_ADMIN, &i);

	if (e)
		return e;
	rand_seed(i.secret);
	if (t->is_local)
		reach_secret_mark_local(i.secret);
	memcpy(ev.invite.secret, i.secret, sizeof(i.secret));
	if (t->until_ms)
		e = record_date(f, &i, t->until_ms);
	if (!e)
		e = host_step(f->host, &ev);
	if (!e)
		e = loop_review_circuits(l);
	return e ? e : invitation_print(&i, text);
}
