// SPDX-License-Identifier: MIT
/* computers.c - what all folders of this device together say about another device */
#include "daemon/rpc/offers/computers.h"
#include "daemon/rpc/offer_state.h"
#include "replica/parts/peers/node_people.h"

struct membership {
	bool is_known;
	enum role role;
	char name[MEMBER_NAME_MAX + 1];
	bool is_revoked;
	struct hash revocation;
};

static struct membership read_membership(const struct folder *f, const struct device_id *device)
{
	struct membership ret = {.role = ROLE_NONE};

	host_lock(f->host);
	const struct people *people = node_people_get(host_node(f->host));
	const struct roster_member *m = roster_find(node_people_roster(host_node(f->host)), device);

	if (m && !m->sheet) {
		ret.is_known = true;
		ret.role = m->role;
		memcpy(ret.name, m->name, sizeof(ret.name));
		/* Without memory, any removal counts as a revocation. */
		ret.is_revoked = people ? roster_people_is_revoked(people, device, &ret.revocation)
					: m->role == ROLE_NONE;
	}
	host_unlock(f->host);
	return ret;
}

static bool is_member_here(struct daemon *d, struct folder *f)
{
	host_lock(f->host);
	const enum role role = node_role(host_node(f->host), &d->device.pub);

	host_unlock(f->host);
	return role != ROLE_NONE && loop_own_removal(d->loop, f) == REMOVAL_NONE;
}

static enum standing standing_in(struct daemon *d, struct folder *f, const struct membership *m)
{
	if (!m->is_known)
		return STANDING_UNKNOWN;
	if (m->is_revoked && !offer_state_get(OFFERS_DISREGARDED, m->revocation.b, NULL))
		return STANDING_REVOKED;
	if (m->role == ROLE_NONE || !is_member_here(d, f))
		return STANDING_FORMER;
	return STANDING_MEMBER;
}

struct computer computers_find(struct daemon *d, const struct device_id *device)
{
	struct computer c = {.device = *device, .lowest_role = ROLE_ADMIN};
	struct folder *f;

	if (device_equal(device, &d->device.pub))
		return c;
	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		const struct membership m = read_membership(f, device);
		const enum standing standing = standing_in(d, f, &m);

		if (standing == STANDING_MEMBER) {
			c.lowest_role = MIN(c.lowest_role, m.role);
			c.highest_role = MAX(c.highest_role, m.role);
		}
		if (standing <= c.standing)
			continue;
		c.standing = standing;
		memcpy(c.name, m.name, sizeof(c.name));
		memcpy(c.folder, f->name, sizeof(c.folder));
	}
	return c;
}

enum err computers_disregard_revocations(struct daemon *d, const struct device_id *device)
{
	enum err e = ERR_OK;
	struct folder *f;

	for (uint32_t i = 0; !e && (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		const struct membership m = read_membership(f, device);

		if (m.is_revoked)
			e = offer_state_put(OFFERS_DISREGARDED, m.revocation.b, bytes_text(""));
	}
	return e;
}

bool computers_has_joined(struct daemon *d, const struct folder_id *id)
{
	bool has_joined = false;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++)
		has_joined |= memcmp(&f->id, id, sizeof(*id)) == 0 && is_member_here(d, f);
	return has_joined;
}
