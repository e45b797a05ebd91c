// SPDX-License-Identifier: MIT
/* stored_for.c - see stored_for.h */
#include "replica/stored_for.h"
#include "base/cleanup.h"
#include "replica/content/protection.h"
#include "replica/parts/core/core.h"
#include "replica/parts/query/node_parties.h"
#include "replica/tree/rows.h"
#include <inttypes.h>
#include <stdio.h>

#define MARK_PREFIX PROTECTION_VIA_KEY "."

uint64_t stored_for_now(struct node *n)
{
	uint64_t op, t;

	outbox_clock(n->outbox, &op, &t);
	return t;
}

void stored_for_key(const struct stored_for_mark *mark, char ret[STORED_FOR_KEY_MAX])
{
	(void)snprintf(ret, STORED_FOR_KEY_MAX, MARK_PREFIX "%016" PRIx64, mark->after_t);
}

void stored_for_encode(const struct stored_for_mark *mark, struct wr *to)
{
	wr_raw(to, &mark->device, sizeof(mark->device));
	wr_u64(to, mark->after_t);
	wr_u64(to, mark->until_t);
	wr_bytes(to, bytes_text(mark->person));
}

bool stored_for_decode(struct bytes value, struct stored_for_mark *ret)
{
	struct rd r = rd_of(value);

	*ret = (struct stored_for_mark){};
	rd_copy(&r, &ret->device, sizeof(ret->device));
	ret->after_t = rd_u64(&r);
	ret->until_t = rd_u64(&r);
	if (r.bad)
		return false;
	const struct bytes person = rd_bytes(&r, rd_left(&r));

	if (!person.len)
		return true;
	if (!member_name_ok(person))
		return false;
	memcpy(ret->person, person.at, person.len);
	return true;
}

static struct stored_for find_mark(struct node *n, struct inode_id inode, struct stamp stamp)
{
	struct stored_for found = {};
	auto_wr after = {}, key = {}, value = {};

	wr_bytes(&after, bytes_text(MARK_PREFIX));
	while (!after.bad && !past_xattr(n->view, inode, wr_view(&after), &key, &value) &&
	       bytes_prefix(wr_view(&key), bytes_text(MARK_PREFIX))) {
		struct stored_for_mark mark;

		wr_reset(&after);
		wr_bytes(&after, wr_view(&key));
		if (!stored_for_decode(wr_view(&value), &mark))
			continue;
		if (stamp.t <= mark.after_t || stamp.t > mark.until_t)
			continue;
		const struct device_id author = node_author_device(n, stamp.inc);

		if (!device_equal(&author, &mark.device))
			continue;
		found.is_set = true; /* The keys are in order, so the latest mark wins. */
		memcpy(found.person, mark.person, sizeof(found.person));
	}
	return found;
}

struct stored_for stored_for_end(struct node *n, const struct past_entry *entry)
{
	assert(entry->ended);
	return find_mark(n, entry->inode, entry->until);
}

struct stored_for stored_for_version(struct node *n, const struct past_version *version)
{
	const struct side_source source = node_parties_read_source(n, version);
	struct stored_for found = {.is_set = true};

	if (!source.is_via)
		return find_mark(n, version->inode, (struct stamp){version->t, version->dot.inc});
	memcpy(found.person, source.via, sizeof(found.person));
	return found;
}

/* Return true if an event may be part of the request that has created its entry.  An upload gets
 * its name before its first version, however long it takes. */
static bool may_be_creation(struct view *v, const struct changes_event *event)
{
	struct past_version earlier = {};

	if (event->kind == CHANGES_CREATED)
		return true;
	if (event->kind == CHANGES_MOVED || event->kind == CHANGES_REMOVED)
		return false;
	if (event->type != TYPE_FILE)
		return false;
	const enum err e =
		past_version(v, event->inode, past_just_before(event->stamp.t), &earlier);

	const bool is_first = e ? e == ERR_NOENT : earlier.t >= event->stamp.t; /* It stands in. */

	past_version_fini(&earlier);
	return is_first;
}

struct stored_for stored_for_change(struct node *n, const struct changes_event *event)
{
	const struct past_version version = {
		.inode = event->inode, .dot.inc = event->stamp.inc, .t = event->stamp.t};
	const enum err bad = n->view->bad; /* of the query that reports the event */
	const struct stored_for found = may_be_creation(n->view, event)
						? stored_for_version(n, &version)
						: find_mark(n, event->inode, event->stamp);

	n->view->bad = bad;
	return found;
}
