// SPDX-License-Identifier: MIT
/*
 * node_identity.c - the names of devices, and whether this device is still a member
 *
 * A conflict copy carries the name under which its author was
 * admitted when the incarnation that wrote it began.  The incarnation's first bundle fixes that
 * point in the roster, so neither a rename nor a later admission changes the copy's name.
 */
#include "replica/parts/accept/node_identity.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/core/tree_state.h"

#define UNKNOWN_DIGITS 8

/* Name an author that the roster does not know by the first digits of its incarnation. */
static void name_by_number(uint64_t inc, char name[MEMBER_NAME_MAX + 1])
{
	uint8_t bytes[sizeof(inc)];

	bytes_put_be64(bytes, inc);
	ids_hex((struct bytes){bytes, UNKNOWN_DIGITS / 2}, name);
}

/* Return the roster head under which a life's incarnation began, or zeros if that is unknown. */
static struct hash starting_head(struct tree_state *tree, uint64_t life,
				 const struct device_id *author)
{
	const struct log_inc *i = log_find(tree->log, log_home(tree->log, life));
	struct hash head = {{0}};

	if (i && roster_has(tree->node->roster, &i->born))
		return i->born;
	if (device_equal(author, &tree->node->config.device.pub) && node_knows(tree->node, author))
		node_accept_head(tree->node, &head); /* its first bundle will name this one */
	return head;
}

void node_device(void *arg, uint64_t inc, char name[65])
{
	struct tree_state *tree = arg;
	struct device_id author;

	if (log_device(tree->log, inc, &author)) {
		const struct hash head = starting_head(tree, inc, &author);

		if (roster_admitted_name(tree->node->roster, &head, &author, name))
			return;
	}
	name_by_number(inc, name);
}

bool node_author(struct node *n, uint64_t inc, char name[MEMBER_NAME_MAX + 1])
{
	struct device_id author;
	const struct roster_member *m =
		log_device(n->log, inc, &author) ? roster_find(n->roster, &author) : NULL;

	if (m)
		memcpy(name, m->name, sizeof(m->name));
	else
		name_by_number(inc, name);
	return log_is_own(n->log, inc, &n->config.device.pub);
}

uint32_t node_identity_count_logs(const struct node *n, const struct device_id *device)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < log_incs(n->log); k++)
		count += device_equal(&log_inc_at(n->log, k)->device, device);
	return count;
}

enum err node_identity_rename(struct node *n, struct bytes name)
{
	const struct roster_member *self = roster_find(n->roster, &n->config.device.pub);

	if (!member_name_ok(name))
		return fail(ERR_INVAL);
	if (!self || self->sheet || bytes_equal(bytes_text(self->name), name))
		return ERR_OK;
	return node_roster_say(n, &(struct member_record){.kind = MEMBER_RENAME, .name = name});
}

bool node_knows(struct node *n, const struct device_id *d)
{
	return roster_find(n->roster, d) != NULL;
}

bool node_was_keeping_helper(struct node *n, const struct device_id *d)
{
	return roster_was_keeping_helper(n->roster, d);
}

bool node_was_admitted_by(struct node *n, const struct hash *token)
{
	return roster_was_admitted_by(n->roster, token);
}

bool node_was_named(struct node *n, const struct device_id *d, const char *name)
{
	return roster_was_named(n->roster, d, name);
}

enum err node_removal_notice(struct node *n, const struct device_id *d, struct wr *w)
{
	return roster_removal_notice(n->roster, d, w);
}

enum removal node_own_removal(struct node *n, struct bytes notice)
{
	return roster_own_removal(n->roster, notice);
}
