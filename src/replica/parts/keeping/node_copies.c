// SPDX-License-Identifier: MIT
/* node_copies.c - what this replica knows about copies of a file besides those on keepers */
#include "replica/parts/keeping/node_copies.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_keep.h"

bool node_copies_keeper_has_stopped(struct node *n)
{
	const struct member_record *m;
	struct holding_rule rule;
	struct hash hash;

	for (uint32_t at = 0; (m = roster_next_said(n->roster, &at, &hash));)
		if (m->kind == MEMBER_KEEP &&
		    (!m->keeps || !keepers_rule(n->keepers, &m->subject, &rule)))
			return true;
	return stable_withdrawals(n->stable) > 0;
}

static bool has_stopped(struct node *n, const struct device_id *device)
{
	const struct keepers_contact *c = keepers_contact(n->keepers, device);

	return c && c->store >= STORE_STOPPED;
}

/* Return true if another current member has acknowledged the file as it is here. */
static bool is_acknowledged(struct node *n, struct inode_id file)
{
	const struct holding_rule everything = {NULL, NULL};

	for (uint32_t i = 0; i < roster_count(n->roster); i++) {
		const struct roster_member *m = roster_at(n->roster, i);
		const struct vector *known = stable_known(n->stable, &m->device);

		if (known && m->role != ROLE_NONE && !has_stopped(n, &m->device) &&
		    !device_equal(&m->device, &n->config.device.pub) &&
		    holding_was_under(n->view, file, &everything, known))
			return true;
	}
	return false;
}

static bool is_delivered(struct node *n, struct inode_id file)
{
	return node_is_pushed(n, file) || is_acknowledged(n, file);
}

static bool has_helper(struct node *n)
{
	for (uint32_t i = 0; i < roster_count(n->roster); i++)
		if (roster_at(n->roster, i)->role == ROLE_HELPER)
			return true;
	return false;
}

enum node_copies node_copies_of(struct node *n, struct inode_id shown, struct inode_id file,
				bool may_be_evicted)
{
	struct manifest manifest = {.is_inline = true};
	struct node_stat st;

	if (node_is_written(n, file))
		return NODE_COPIES_NONE;
	if (node_stat(n, shown, 0, &st) ||
	    (st.a.content.len && manifest_decode(st.a.content, &manifest)))
		return NODE_COPIES_UNKNOWN;
	const struct device_id creator = node_author_device(n, file.inc);
	const struct device_id author =
		st.a.version.inc ? node_author_device(n, st.a.version.inc) : creator;

	if (device_equal(&author, &n->config.device.pub)) {
		if (manifest.is_inline)
			return is_delivered(n, file) ? NODE_COPIES_ELSEWHERE : NODE_COPIES_NONE;
		/* A helper stores whatever it hears of, but does not confirm that. */
		return has_helper(n) && is_delivered(n, file) ? NODE_COPIES_UNKNOWN
							      : NODE_COPIES_NONE;
	}
	if (node_role(n, &author) == ROLE_NONE)
		return manifest.is_inline && is_delivered(n, file) ? NODE_COPIES_ELSEWHERE
								   : NODE_COPIES_AUTHOR_LEFT;
	if (has_stopped(n, &author))
		return NODE_COPIES_UNKNOWN;
	if (manifest.is_inline)
		return NODE_COPIES_ELSEWHERE;
	if (roster_has_rejoined(n->roster, &author))
		return NODE_COPIES_UNKNOWN;
	/* A device can change part of another device's file without fetching the rest. */
	return device_equal(&author, &creator) && !may_be_evicted ? NODE_COPIES_ELSEWHERE
								  : NODE_COPIES_UNKNOWN;
}

const struct device_id *node_copies_probable_keeper(struct node *n, struct inode_id file,
						    const struct device_id *except)
{
	const struct device_id *d;

	for (uint32_t at = 0; !node_is_written(n, file) && (d = keepers_next(n->keepers, &at));)
		if (!(except && device_equal(d, except)) &&
		    keepers_contact(n->keepers, d)->state >= KEEPERS_LIVING &&
		    keepers_last_promise_covers(n->keepers, d, file))
			return d;
	return NULL;
}
