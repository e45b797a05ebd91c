// SPDX-License-Identifier: MIT
/*
 * node_dial.c - connect neighbours.c to the roster, the sessions and the downloads
 *
 * In a large folder, the neighbours may lack a file's contents.  A read that has to wait therefore
 * asks for a session with the file's author.  If no connected member has a block, the keepers are
 * dialled too, and after them any other members.  The read fails only when those attempts are over.
 * Background downloads are retried at every new session anyway.
 *
 * A device closes only sessions that it has dialled.  If the peer has chosen it too, the peer dials
 * again, and that session stays.
 *
 * I1  a read that awaits a session is retried within NEIGHBOURS_DIAL_USEC
 */
#include "replica/parts/keeping/node_dial.h"
#include "base/room.h"
#include "replica/content/reads.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/retention/working_set.h"

#define KEEPERS_MAX 8 /* that are dialled for one failure */
#define FAILED_FILES_MAX 1024 /* of one download, whose authors are dialled */
#define GATHER_USEC UINT64_C(20000) /* to handle a burst of sessions or failures at once */

struct node_dial {
	struct neighbours neighbours;
	uint64_t choose_usec; /* when to call neighbours_choose(); 0: never */
	uint64_t downloads_usec; /* when to look for the sources of failed downloads; 0: never */
	bool edit_failed; /* a draft lacks blocks of its base */
	uint64_t *reads; /* the tag of a parked read, for each block that awaits a session */
	uint32_t reads_count, reads_room;
	uint64_t reads_usec; /* when to retry them */
};

static bool is_absent_member(struct node *n, const struct roster_member *m)
{
	if (!m || m->role == ROLE_NONE || m->sheet)
		return false;
	if (device_equal(&m->device, &n->config.device.pub))
		return false;
	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		if (device_equal(&spread_at(n->spread, k)->device, &m->device))
			return false;
	return true;
}

/* This is the hook of reads_set_members(). */
static bool is_absent(void *node, const struct device_id *device)
{
	struct node *n = node;

	if (device)
		return is_absent_member(n, roster_find(n->roster, device));
	for (uint32_t k = 0; k < roster_count(n->roster); k++)
		if (is_absent_member(n, roster_at(n->roster, k)))
			return true;
	return false;
}

static bool init(struct node *n)
{
	reads_set_members(n->reads, is_absent, n);
	return true;
}

static void fini(struct node *n)
{
	neighbours_fini(&n->dial->neighbours);
	free(n->dial->reads);
}

/* Tell the daemon to dial a device, or to stop. */
static void keep(struct node *n, const struct roster_member *m, bool dial)
{
	if (dial && !m->addr[0])
		return;
	struct action *a = step_act(&n->step, ACT_KEEP);

	if (!a)
		return;
	a->keep.device = m->device;
	if (dial)
		memcpy(a->keep.addr, m->addr, MIN(sizeof(a->keep.addr), sizeof(m->addr)));
}

static void note_sessions(struct node *n)
{
	struct neighbours *set = &n->dial->neighbours;
	struct contacts present = {.ids = NULL}, relays = {.ids = NULL};

	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if ((!p->joining && contacts_add(&present, gossip_id(&p->device))) ||
		    (p->indirect && contacts_add(&relays, gossip_id(&p->relay))))
			n->step.acts->bad = true;
	}
	for (struct neighbour *m = set->ring; m < set->ring + set->count; m++) {
		neighbours_set_connected(m, contacts_has(&present, gossip_id(&m->device)), n->now);
		m->is_relay = contacts_has(&relays, gossip_id(&m->device));
	}
	contacts_fini(&present);
	contacts_fini(&relays);
}

/* The peer is still a member, so its messages are handled until the session has ended. */
static enum err drop(struct node *n, const struct peer *p)
{
	struct action *a = step_act(&n->step, ACT_DROP);

	if (!a)
		return fail(ERR_NOMEM);
	a->drop.peer = p->session;
	a->drop.why = ERR_CLOSED;
	return ERR_OK;
}

/* End the session with a member, unless it has carried contents since the last look. */
static enum err close_surplus(struct node *n, struct neighbour *m)
{
	m->close_usec = 0;
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		struct peer *p = spread_at(n->spread, k);

		if (p->joining || p->accepted || !device_equal(&p->device, &m->device))
			continue;
		if (p->fetched + p->served == m->traffic)
			return drop(n, p);
		m->traffic = p->fetched + p->served;
		m->close_usec = n->now + NEIGHBOURS_LINGER_USEC;
	}
	return ERR_OK;
}

static void choose(struct node *n)
{
	note_sessions(n);
	const uint64_t due = neighbours_choose(&n->dial->neighbours, n->now);

	n->dial->choose_usec = due == UINT64_MAX ? 0 : due;
}

static bool may_dial(const struct node *n, const struct roster_member *m)
{
	return m->role != ROLE_NONE && !node_dates_has_ended(n, &m->device);
}

static enum err read_members(struct node *n)
{
	struct neighbour *all = calloc(roster_count(n->roster) + 1, sizeof(*all));
	uint32_t count = 0;

	if (!all)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (core_is_other_member(n, m) && may_dial(n, m))
			all[count++] = (struct neighbour){.device = m->device,
							  .is_helper = m->role == ROLE_HELPER};
	}
	return neighbours_set_members(&n->dial->neighbours, &n->config.device.pub, all, count);
}

/* The daemon dials the inviter from the start, so that session counts as chosen. */
static void note_inviter(struct node *n)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);
		struct neighbour *m =
			p->we_join ? neighbours_find(&n->dial->neighbours, &p->device) : NULL;

		if (m)
			m->chosen = m->dialled = true;
	}
}

void node_dial_all(struct node *n)
{
	if (read_members(n))
		n->step.acts->bad = true;
	note_inviter(n);
	choose(n);
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);
		struct neighbour *known = neighbours_find(&n->dial->neighbours, &m->device);

		if (device_equal(&m->device, &n->config.device.pub))
			continue;
		if (!known || known->chosen || known->dialled)
			keep(n, m, known ? known->chosen : may_dial(n, m));
		if (known)
			known->dialled = known->chosen;
	}
}

static enum err choose_again(struct node *n)
{
	struct neighbours *set = &n->dial->neighbours;
	enum err e = ERR_OK;

	choose(n);
	for (struct neighbour *m = set->ring; m < set->ring + set->count && !e; m++) {
		const struct roster_member *member =
			m->chosen != m->dialled ? roster_find(n->roster, &m->device) : NULL;

		if (member)
			keep(n, member, m->chosen);
		m->dialled = m->chosen;
		if (m->close_usec && m->close_usec <= n->now)
			e = close_surplus(n, m);
	}
	return e;
}

/* ---- sessions on demand ---- */

static void choose_now(struct node *n)
{
	n->dial->choose_usec = MAX(n->now, 1);
}

/* These functions return true if a session may still come. */
static bool request(struct node *n, const struct device_id *device)
{
	struct neighbour *m = neighbours_find(&n->dial->neighbours, device);

	if (!m || (m->connected && !m->chosen && !m->close_usec)) /* the peer keeps this session */
		return false;
	if (!m->chosen)
		choose_now(n);
	return neighbours_request(&n->dial->neighbours, m, n->now);
}

void node_dial_request(struct node *n, const struct device_id *device)
{
	if (!neighbours_is_mesh(&n->dial->neighbours))
		(void)request(n, device);
}

bool node_dial_has_waiting_read(const struct node *n)
{
	return reads_count(n->reads) > 0;
}

static bool request_author(struct node *n, struct inode_id file)
{
	struct view_attr attr;
	struct device_id author;

	return !view_stat(n->view, file, &attr) && log_device(n->log, attr.version.inc, &author) &&
	       request(n, &author);
}

static bool request_keepers(struct node *n)
{
	const struct neighbours *set = &n->dial->neighbours;
	struct holding_rule rule;
	uint32_t count = 0;
	bool pending = false;

	for (uint32_t k = 0; k < set->count && count < KEEPERS_MAX; k++) {
		if (!keepers_rule(n->keepers, &set->ranked[k]->device, &rule))
			continue;
		count++;
		pending |= request(n, &set->ranked[k]->device);
	}
	return pending;
}

static bool search(struct node *n)
{
	choose_now(n);
	return neighbours_search(&n->dial->neighbours, n->now);
}

static bool hold_read(struct node *n, uint64_t tag)
{
	struct node_dial *d = n->dial;
	struct inode_id file;

	if (!reads_file(n->reads, tag, &file))
		return false;
	const bool author = request_author(n, file), keepers = request_keepers(n);

	if (!author && !keepers && !search(n))
		return false;
	uint64_t *reads = room_for_one(d->reads, d->reads_count, &d->reads_room, sizeof(*reads));
	if (!reads)
		return false;
	if (!d->reads_count)
		d->reads_usec = n->now + NEIGHBOURS_DIAL_USEC;
	d->reads = reads;
	d->reads[d->reads_count++] = tag;
	return true;
}

bool node_dial_on_unreachable(struct node *n, struct waiter waiter)
{
	struct node_dial *d = n->dial;
	const bool is_edit = waiter.kind == WAITER_WORK || waiter.kind == WAITER_RESTORE;
	const bool is_large = !neighbours_is_mesh(&d->neighbours);

	if (waiter.kind == WAITER_READ)
		return (is_large && hold_read(n, waiter.id)) ||
		       reads_await_member(n->reads, waiter.id, n->now);
	if (!is_large)
		return false;
	d->edit_failed |= is_edit;
	if ((is_edit || waiter.kind == WAITER_DUTY) && !d->downloads_usec)
		d->downloads_usec = n->now + GATHER_USEC;
	return false;
}

/* Dial the authors of a download's failed files.  Returns true if there are any such files. */
static bool request_authors(struct node *n, const struct duty *download, bool *pending)
{
	struct inode_id file = {0, 0};
	uint32_t count = 0;

	for (; count < FAILED_FILES_MAX && duty_next_failed(download, &file); count++)
		*pending |= request_author(n, file);
	return count > 0;
}

/* The working set is only a convenience, so it does not justify a search. */
static void request_sources(struct node *n)
{
	bool needed = n->dial->edit_failed, pending = false;

	n->dial->downloads_usec = 0;
	n->dial->edit_failed = false;
	for (size_t k = 0; k < DUTIES; k++)
		needed |= request_authors(n, n->keep->duties[k], &pending);
	(void)request_authors(n, working_set_duty(n->working_set), &pending);
	if (needed && !request_keepers(n) && !pending)
		(void)search(n);
}

static enum err retry_reads(struct node *n)
{
	struct node_dial *d = n->dial;

	for (uint32_t k = 0; k < d->reads_count; k++)
		reads_ask_again(n->reads, &n->step, d->reads[k]);
	d->reads_count = 0;
	return fetch_pump(n->fetch, &n->step); /* The step's own call is over. */
}

/* Follow the step's sessions and reads, and do the work that is due. */
static enum err node_dial_end_step(struct node *n, const struct event *ev)
{
	struct node_dial *d = n->dial;
	const bool is_large = !neighbours_is_mesh(&d->neighbours);
	struct inode_id file;

	if (is_large && ev->kind == EV_READ && reads_file(n->reads, ev->read.tag, &file))
		(void)request_author(n, file);
	if (ev->kind == EV_UP)
		d->reads_usec = MIN(d->reads_usec, n->now + GATHER_USEC);
	const enum err e = d->reads_count && d->reads_usec <= n->now ? retry_reads(n) : ERR_OK;

	if (e)
		return e;
	if (d->downloads_usec && d->downloads_usec <= n->now)
		request_sources(n);
	if ((is_large && (ev->kind == EV_UP || ev->kind == EV_DOWN)) ||
	    (d->choose_usec && d->choose_usec <= n->now))
		return choose_again(n);
	return ERR_OK;
}

static uint64_t node_dial_deadline(const struct node *n)
{
	const struct node_dial *d = n->dial;
	uint64_t due = d->reads_count ? d->reads_usec : UINT64_MAX;

	if (d->downloads_usec)
		due = MIN(due, d->downloads_usec);
	return d->choose_usec ? MIN(due, d->choose_usec) : due;
}

static void check(struct node *n)
{
	assert(!n->dial->reads_count ||
	       node_dial_deadline(n) <= n->now + NEIGHBOURS_DIAL_USEC); /* I1 */
}

const struct part node_dial_part = {
	PART_STATE(dial),
	.init = init,
	.fini = fini,
	.end_step = node_dial_end_step,
	.deadline = node_dial_deadline,
	.check = check,
};
