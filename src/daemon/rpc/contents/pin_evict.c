// SPDX-License-Identifier: MIT
/* pin_evict.c - the control method "hold", which serves pin, evict, fetch, keep and copies */
#include "base/cleanup.h"
#include "daemon/rpc/candidates.h"
#include "daemon/rpc/contents/spot.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/person_devices.h"

#define REST_MS 5 /* between two tests of a wait */

static enum exits refusal(const struct spot_of *p, const struct event *ev, enum err e,
			  struct folders_say *say)
{
	if (health_require(p->f, say))
		return exits_of(e);
	if (e == ERR_REFUSED && ev->kind == EV_KEEP_HELPER)
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot change what a helper keeps: only an admin of \"%s\" can "
			"do that. On an admin, run: peerfs keep %s %s --helper DEVICE",
			p->f->name, p->f->name, ev->hold.yes ? "all" : "none");
	if (e == ERR_REFUSED)
		return folders_failed(
			say, EXIT_REFUSED,
			ev->kind == EV_COPIES
				? "cannot set the number of copies: only an admin of \"%s\" can do "
				  "that"
				: "cannot keep files of \"%s\": other computers evict data because "
				  "a full copy has it, so a computer with a full copy must be a "
				  "writer or an admin. On a reader, use peerfs pin.",
			p->f->name);
	if (e == ERR_NODATA && ev->kind == EV_EVICT)
		return folders_failed(
			say, EXIT_LAST_COPY,
			"cannot evict: no other computer keeps a full copy of \"%s\". On another "
			"computer with enough space, run: peerfs keep %s all",
			p->f->name, p->f->name);
	if (e == ERR_FULL)
		return folders_failed(
			say, EXIT_FAILED,
			"cannot record the change: the membership list of \"%s\" is full. Upgrade "
			"peerfs on every computer. If they are all up to date, renew this "
			"computer's share of the list on an admin: peerfs role DEVICE ROLE",
			p->f->name);
	return folders_failed(say, exits_of(e),
			      "cannot change what \"%s\" stores on this computer: %s", p->f->name,
			      err_text(e));
}

struct hold_attempt {
	struct host *host;
	struct event *event;
	enum err result;
};

/* An eviction has to wait for one that is in progress. */
static bool try_hold(void *arg)
{
	struct hold_attempt *a = arg;

	a->result = host_step(a->host, a->event);
	return a->result != ERR_BUSY || a->event->kind != EV_EVICT;
}

/* EV_FETCH, EV_PIN, EV_KEEP, EV_COPIES or EV_EVICT, whose inode is filled in here. */
static enum exits hold(struct asked *a, struct event *ev)
{
	struct node_holding h = {.pinned = false};
	auto_free struct spot_of *p = NULL;
	enum exits x = spot_in(a->d, a->folder, a->rest, &p, &a->say);

	if (!p)
		return x;
	ev->hold.inode = spot_inode(p);
	struct hold_attempt attempt = {.host = p->f->host, .event = ev};

	(void)host_wait(
		attempt.host,
		(struct eventcount_limits){.timeout_ms = EVENTCOUNT_FOREVER, .rest_ms = REST_MS},
		try_hold, &attempt);
	host_lock(p->f->host);
	node_holding(host_node(p->f->host), ev->hold.inode, &h);
	host_unlock(p->f->host);
	if (attempt.result)
		x = refusal(p, ev, attempt.result, &a->say);
	else if (ev->kind == EV_PIN && !ev->hold.yes && h.pinned)
		x = folders_failed(
			&a->say, EXIT_FALSE,
			"%s is still pinned through a parent directory. Unpin that directory.",
			a->path);
	return x;
}

/* Find the devices that a word means: one helper, or the devices of a person. */
static enum exits find_helpers(struct asked *a, const struct spot_of *p, const char *word,
			       struct person_devices *ret)
{
	struct candidates found = {.argument = word};
	const struct candidate *chosen = NULL;

	for (const struct node_member *m = p->members; m < p->members + p->count; m++)
		candidates_add(&found, p->f, m, m->role == ROLE_HELPER);
	const enum exits x = candidates_choose(&found, &chosen, &a->say);

	if (chosen)
		*ret = (struct person_devices){{chosen->member.device}, 1};
	if (x || found.count)
		return x;
	return person_devices_find(a->d, p->f->name, word, ret, &a->say);
}

static enum exits keep_on_helper(struct asked *a, const struct spot_of *p, const char *device,
				 bool yes)
{
	struct person_devices named = {.count = 0};
	const enum exits x = find_helpers(a, p, device, &named);
	bool is_found = false;

	if (x)
		return x;
	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		if (m->role != ROLE_HELPER || !person_devices_has(&named, &m->device))
			continue;
		struct event ev = {.kind = EV_KEEP_HELPER,
				   .hold = {.helper = m->device, .yes = yes}};
		const enum err e = host_step(p->f->host, &ev);

		if (e)
			return refusal(p, &ev, e, &a->say);
		is_found = true;
	}
	if (is_found)
		return EXIT_DONE;
	return folders_failed(&a->say, EXIT_NO_SUCH,
			      "\"%s\" is not a helper of \"%s\". To list the members, run: "
			      "peerfs devices",
			      device, p->f->name);
}

/* Make a helper a keeper of the folder whose root is at path, or end that.  The device is named as
 * candidates.h describes. */
static enum exits keep_helper(struct asked *a, const char *device, bool yes)
{
	auto_free struct spot_of *p = NULL;
	enum exits x = spot_in(a->d, a->folder, a->rest, &p, &a->say);

	if (p && !inode_equal(p->s.id, INODE_ROOT))
		x = folders_failed(&a->say, EXIT_USAGE,
				   "a helper cannot see paths, so it keeps the whole folder or "
				   "nothing. Run: peerfs keep %s %s --helper DEVICE",
				   p->f->name, yes ? "all" : "none");
	else if (p)
		x = keep_on_helper(a, p, device, yes);
	return x;
}

static enum exits on_hold(struct asked *a)
{
	static const struct {
		const char *what;
		enum event_kind kind;
	} all[] = {{"fetch", EV_FETCH},
		   {"pin", EV_PIN},
		   {"keep", EV_KEEP},
		   {"copies", EV_COPIES},
		   {"evict", EV_EVICT}};
	const char *device = method_text(a, "device"), *what = method_text(a, "what");
	const json_int_t value = method_integer(a, "value");
	struct event ev = {.hold = {.yes = value, .copies = (uint8_t)value, .bytes = UINT64_MAX}};

	if (what && strcmp(what, "keep_helper") == 0)
		return device ? keep_helper(a, device, value) : method_lacks(a, "device");
	if (what && strcmp(what, "evict_unused") == 0)
		return hold(a, &(struct event){.kind = EV_EVICT,
					       .hold = {.spares_used = true, .bytes = UINT64_MAX}});
	for (size_t k = 0; what && k < ARRAY_LEN(all); k++)
		ev.kind = strcmp(what, all[k].what) == 0 ? all[k].kind : ev.kind;
	if (!ev.kind || value < (ev.kind == EV_COPIES) || value > UINT8_MAX)
		return method_lacks(a, !ev.kind ? "what" : "value");
	return hold(a, &ev);
}

const struct method pin_evict_methods[] = {
	{"hold", BY_PATH | AT_ONCE, on_hold, MAY_DESTROY},
	{0},
};
