// SPDX-License-Identifier: MIT
/*
 * node_roster.c - this device's keys, and the records that it adds to the roster
 *
 * I1  the epoch is the roster's, so no change is encrypted with a key that has been replaced
 */
#include "replica/parts/core/node_roster.h"
#include "replica/parts/core/core.h"

struct node_keys_held {
	uint32_t epoch; /* to seal under, with have_keys */
	bool have_keys;
	bool admitted; /* it has keys, or is a helper, which needs none */
};

void node_refresh_keys(struct node *n)
{
	uint8_t first[KEY_LEN];

	n->keys->have_keys = roster_key(n->roster, ROSTER_FIRST_EPOCH, first);
	n->keys->admitted = n->keys->have_keys || mirror_is_helper(&n->mirror);
	n->keys->epoch = roster_epoch(n->roster);
	explicit_bzero(first, sizeof(first));
}

bool node_roster_has_keys(const struct node *n)
{
	return n->keys->have_keys;
}

bool node_roster_admits(const struct node *n)
{
	return n->keys->admitted;
}

uint32_t node_roster_epoch(const struct node *n)
{
	return n->keys->epoch;
}

enum err node_roster_write(struct node *n, const struct member_record *m)
{
	struct wr record = {0};
	enum err e = roster_write(n->roster, m, n->step.wall_ms, &record);

	if (!e)
		e = n->up->add_record(n, &record);
	wr_fini(&record);
	return e;
}

enum err node_roster_say(struct node *n, struct member_record *m)
{
	if (n->config.reader) /* it cannot sign for the device */
		return ERR_OK;
	m->subject = n->config.device.pub;
	return node_roster_write(n, m);
}

static enum err write_addr(struct node *n, struct bytes text)
{
	return node_roster_say(n, &(struct member_record){.kind = MEMBER_ADDR, .text = text});
}

enum err node_roster_join_heads(struct node *n)
{
	const struct roster_member *self = roster_find(n->roster, &n->config.device.pub);
	char addr[ROSTER_ADDR_MAX];

	assert(self);
	memcpy(addr, self->addr, sizeof(addr));
	return write_addr(n, bytes_text(addr));
}

uint32_t node_rules_active(struct node *n)
{
	return roster_rules_active(n->roster) & n->config.rules;
}

static void check(struct node *n)
{
	assert(n->keys->epoch == roster_epoch(n->roster)); /* I1 */
}

const struct part node_roster_part = {
	PART_STATE(keys),
	.check = check,
};
