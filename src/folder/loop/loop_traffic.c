// SPDX-License-Identifier: MIT
/*
 * loop_traffic.c - the bytes exchanged with each member, over all its sessions
 *
 * I1  A total never decreases.  A session's last known counts move to the folder's map under the
 *     same hold of the loop's lock in which the session is removed.
 */
#include "folder/loop/loop_impl.h"

static struct loop_traffic ended_sessions(const struct folder *f, const struct device_id *d)
{
	struct loop_traffic total = {0};
	struct bytes kept;

	if (map_get(f->traffic, BYTES_OF(d->b), &kept))
		memcpy(&total, kept.at, sizeof(total));
	return total;
}

static void add_session(struct loop *l, struct session *s, struct loop_traffic *total)
{
	struct link_stats stats;

	if (link_stats(l->link, s->id, &stats))
		s->traffic = (struct loop_traffic){stats.sent, stats.received};
	total->sent += s->traffic.sent;
	total->received += s->traffic.received;
}

void loop_traffic_end(struct loop *l, struct session *s)
{
	struct loop_traffic total = ended_sessions(s->folder, &s->who);

	if (!s->member) /* anybody can make up more devices */
		return;
	add_session(l, s, &total);
	(void)!map_put(s->folder->traffic, BYTES_OF(s->who.b),
		       (struct bytes){(const uint8_t *)&total, sizeof(total)});
}

struct loop_traffic loop_traffic_of(struct loop *l, const struct folder *f,
				    const struct device_id *d)
{
	loop_lock(l);
	struct loop_traffic total = ended_sessions(f, d);

	for (struct session *s = l->sessions; s < l->sessions + l->session_count; s++)
		if (s->folder == f && device_equal(&s->who, d))
			add_session(l, s, &total);
	loop_unlock(l);
	return total;
}
