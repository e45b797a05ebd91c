// SPDX-License-Identifier: MIT
/* hosthands.c - carry out the actions of a step */
#include "base/escape.h"
#include "folder/host_impl.h"
#include "folder/hostfeed.h"
#include "folder/hosthistory.h"
#include "folder/outgoing.h"
#include "os/rand.h"
#include "replica/parts/fs/node_absent.h"
#include <limits.h>
#include <stdlib.h>
#include <time.h>

#define LOGGED_COMMAND_MAX 600 /* bytes; a longer one would be cut off in the log */

struct kept { /* what only the loop's thread may tell the link */
	struct kept *next;
	struct device_id device;
	char addr[WIRE_ADDR_MAX];
};

/*
 * Layout of what was missed: length u32, whether a front was left u8; then each: kind u8, inode,
 * and of a change the name's length u8 and name, of new data the file u64.  A change of it is a new
 * HANDOVER_FORMAT (daemon/handover.h).
 */
static void miss(struct host *h, const struct action *a)
{
	const bool change = a->kind == ACT_NOTIFY;
	const struct inode_id inode = change ? a->notify.inode : a->file.inode;

	if (change && a->notify.commits_writes)
		return; /* nothing looks different, and the layout could not say so */
	(void)pthread_mutex_lock(&h->small);
	wr_u8(&h->missed, change ? (uint8_t)a->notify.kind : 0);
	wr_u64(&h->missed, inode.inc);
	wr_u64(&h->missed, inode.op);
	if (change) {
		wr_u8(&h->missed, a->notify.name_len);
		wr_raw(&h->missed, a->notify.name, a->notify.name_len);
	} else {
		wr_u64(&h->missed, a->file.file);
	}
	(void)pthread_mutex_unlock(&h->small);
}

/* Under front_lock, or the node's. */
static void tell_front(struct host *h, const struct action *a)
{
	const struct host_front *f = &h->front;

	if (h->front_left && (a->kind == ACT_NOTIFY || a->kind == ACT_NEW_DATA))
		miss(h, a);
	if (!h->have_front)
		return;
	if (a->kind == ACT_READ_AGAIN)
		f->read_again(f->arg, a->read.tag, a->read.err);
	else if (a->kind == ACT_NOTIFY)
		f->notify(f->arg, &a->notify);
	else if (a->kind == ACT_JUDGE_FILL)
		f->judge_fill(f->arg, a->question);
	else
		f->stale(f->arg, a->file.inode, a->file.file);
}

void hosthands_queue(struct host *h, struct actions *a)
{
	for (uint32_t i = 0; i < a->count; i++) {
		struct action *act = &a->at[i];

		if (act->kind == ACT_NOTIFY && h->front.changed)
			h->front.changed(h->front.arg, &act->notify);
		if (act->kind == ACT_NOTIFY)
			tell_front(h, act);
		outgoing_queue(h, act);
	}
	hostfeed_note_step(h, a);
}

/* ---- bundles ---- */

void hosthands_bundle(struct host *h, struct action *a, struct event *ret)
{
	struct bundle_head *head = &a->bundle.head;
	struct seal_keys keys;
	struct wr sealed = {0}, whole = {0};
	uint8_t nonce[32]; /* SEAL_NONCE of them are used */
	enum err e = host_keys(h, head->epoch, &keys);

	memset(ret, 0, sizeof(*ret));
	ret->kind = EV_BUNDLE_SEALED;
	ret->bundle_sealed.seq = head->seq;
	if (!e) {
		rand_seed(nonce);
		e = pool_seal(&sealed, &keys, &h->folder, SEAL_BUNDLE,
			      (struct bytes){a->bundle.body, a->bundle.len}, nonce);
	}
	if (!e) {
		head->body = wr_view(&sealed);
		bundle_encode(&whole, head);
		bundle_sign(&whole, 0, h->c.device);
		e = whole.bad ? fail(ERR_NOMEM) : ERR_OK;
	}
	ret->bundle_sealed.err = e;
	if (!e)
		ret->bundle_sealed.take_raw = wr_take(&whole, &ret->bundle_sealed.len);
	wr_fini(&sealed);
	wr_fini(&whole);
}

/* ---- the rest ---- */

/* For the loop's thread: host_tick() tells the link. */
static void keep(struct host *h, const struct action *a)
{
	struct kept *k = calloc(1, sizeof(*k));

	if (!k)
		return;
	k->device = a->keep.device;
	memcpy(k->addr, a->keep.addr, sizeof(k->addr));
	struct kept **last = jobs_state(h->jobs, JOB_DIAL);

	(void)pthread_mutex_lock(&h->small);
	while (*last)
		last = &(*last)->next;
	*last = k;
	(void)pthread_mutex_unlock(&h->small);
	host_lock(h);
	jobs_schedule(h->jobs, JOB_DIAL, 0);
	host_unlock(h);
}

/* A former member that joins again dials its inviter as a joiner, whatever the replica says. */
static bool is_inviter(struct host *h, const struct device_id *device)
{
	host_lock(h);
	const bool is = h->joining && device_equal(device, &h->c.join.inviter);

	host_unlock(h);
	return is;
}

static enum err keep_told(struct host *h)
{
	(void)pthread_mutex_lock(&h->small);
	struct kept **first = jobs_state(h->jobs, JOB_DIAL), *list = *first;
	const bool is_passive = h->policy.paused || h->policy.dials_no_member;

	*first = NULL;
	(void)pthread_mutex_unlock(&h->small);
	host_unlock(h);
	while (list) {
		struct kept *next = list->next;
		enum err e = ERR_OK;
		const bool dials = h->c.link && !is_inviter(h, &list->device);

		if (dials && list->addr[0] && !is_passive)
			e = link_keep(h->c.link, h->c.folder_no, &list->device, list->addr, false);
		else if (dials)
			link_forget(h->c.link, h->c.folder_no, &list->device);
		if (e)
			report(REPORT_WARN, "cannot connect to %s: %s", list->addr, err_text(e));
		free(list);
		list = next;
	}
	host_lock(h);
	return ERR_OK;
}

static void free_kept(void *first)
{
	for (struct kept *k = *(struct kept **)first, *next; k; k = next) {
		next = k->next;
		free(k);
	}
}

const struct job_kind hosthands_dial_job = {
	.run = keep_told, .state_size = sizeof(struct kept *), .fini = free_kept, .on_loop = true};

static void to_front(struct host *h, const struct action *a)
{
	(void)pthread_rwlock_rdlock(&h->front_lock);
	tell_front(h, a);
	(void)pthread_rwlock_unlock(&h->front_lock);
}

void hosthands_downloaded(void *host, const uint64_t *tags, size_t count, enum err e)
{
	struct host *h = host;

	for (size_t k = 0; k < count; k++)
		to_front(h, &(struct action){.kind = ACT_READ_AGAIN, .read = {tags[k], e}});
	eventcount_signal(&h->changes);
	outgoing_downloaded(h);
}

static void front_notified(struct host *h)
{
	(void)pthread_rwlock_rdlock(&h->front_lock);
	if (h->have_front)
		h->front.notified(h->front.arg);
	(void)pthread_rwlock_unlock(&h->front_lock);
}

void hosthands_put_missed(struct host *h, struct wr *to)
{
	wr_u32(to, (uint32_t)h->missed.len);
	wr_u8(to, h->front_left);
	wr_bytes(to, wr_view(&h->missed));
	if (h->missed.bad)
		to->bad = true;
}

enum err hosthands_take_missed(struct host *h, struct rd *r)
{
	const uint32_t len = rd_u32(r);

	h->front_left = rd_u8(r);
	wr_bytes(&h->missed, rd_bytes(r, len));
	return r->bad ? fail(ERR_DAMAGED) : h->missed.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static void tell_missed(struct host *h)
{
	(void)pthread_mutex_lock(&h->small);
	struct wr w = h->missed;

	if (!h->front_left)
		h->missed = (struct wr){0};
	(void)pthread_mutex_unlock(&h->small);
	if (h->front_left)
		return;
	if (!w.len) {
		wr_fini(&w);
		return;
	}
	struct rd r = rd_of(wr_view(&w));

	while (rd_left(&r)) {
		const uint8_t kind = rd_u8(&r);
		struct inode_id inode = {rd_u64(&r), 0};

		inode.op = rd_u64(&r);
		struct action a = {.kind = kind ? ACT_NOTIFY : ACT_NEW_DATA};

		if (kind) {
			a.notify.kind = (enum change_kind)kind;
			a.notify.inode = inode;
			a.notify.name_len = rd_u8(&r);
			memcpy(a.notify.name, rd_span(&r, a.notify.name_len), a.notify.name_len);
		} else {
			a.file.inode = inode;
			a.file.file = rd_u64(&r);
		}
		to_front(h, &a);
	}
	wr_fini(&w);
	front_notified(h);
}

/* Waits for calls that are under way in other threads. */
static void set_front(struct host *h, const struct host_front *f, bool left)
{
	(void)pthread_rwlock_wrlock(&h->front_lock);
	host_lock(h);
	h->have_front = f != NULL;
	h->front_left = left;
	h->front = f ? *f : (struct host_front){0};
	view_tell_before(node_view(h->node), h->front.changed != NULL);
	host_unlock(h);
	(void)pthread_rwlock_unlock(&h->front_lock);
	tell_missed(h);
}

void host_set_front(struct host *h, const struct host_front *f)
{
	set_front(h, f, false);
}

void host_leave_front(struct host *h)
{
	set_front(h, NULL, true);
}

void host_rejoin(struct host *h, const struct host_join *join,
		 void (*on_joined)(void *arg, enum err err, const char *text), void *arg)
{
	host_lock(h);
	h->c.join = *join;
	h->c.on_joined = on_joined;
	h->c.on_joined_arg = arg;
	h->joining = join->joining;
	host_unlock(h);
}

static void joined(struct host *h, enum err e, const char *text)
{
	(void)pthread_mutex_lock(&h->lock);
	if (h->joining && h->c.on_joined)
		h->c.on_joined(h->c.on_joined_arg, e, text);
	h->joining = false;
	(void)pthread_mutex_unlock(&h->lock);
}

bool host_older_command(struct host *h, struct inode_id file, const char *path, char *ret,
			size_t size)
{
	char word[PATH_MAX], date[32];
	int64_t ms = 0;
	struct tm tm;
	struct view_attr attr;

	hosthistory_lock(h);
	const bool is_dir = !view_stat(node_view(h->node), file, &attr) && attr.type == TYPE_DIR;
	const bool has_older = !is_dir && node_absent_older_version(h->node, file, &ms);

	hosthistory_unlock(h);
	const bool found = is_dir ? hosthistory_find_stored(h, file, &ms) : has_older;
	const time_t seconds = (time_t)(ms / 1000);

	if (!found || escape_shell(path, word, sizeof(word)) >= sizeof(word) ||
	    !gmtime_r(&seconds, &tm) || !strftime(date, sizeof(date), "%FT%T", &tm))
		return false;
	return (size_t)snprintf(ret, size, "peerfs restore %s --at %s.%03dZ --to \"$(mktemp -d)\"",
				word, date, (int)(ms % 1000)) < size;
}

/* Log a failed read with the command that opens an older version.  Returns false if there is none.
 */
static bool report_older(struct host *h, struct inode_id file, const char *failure)
{
	char inside[LOGGED_COMMAND_MAX], path[2 * LOGGED_COMMAND_MAX], command[LOGGED_COMMAND_MAX];

	if (inode_none(file))
		return false;
	host_lock(h);
	const bool has_path = h->front.dir &&
			      !view_path(node_view(h->node), file, inside, sizeof(inside)) &&
			      (size_t)snprintf(path, sizeof(path), "%s/%s", h->front.dir,
					       inside + (inside[0] == '/')) < sizeof(path);

	host_unlock(h);
	if (!has_path || !host_older_command(h, file, path, command, sizeof(command)))
		return false;
	report(REPORT_WARN, "%s. An older version is on this computer. To open it, run: %s",
	       failure, command);
	return true;
}

static void log_report(struct host *h, const struct action *a)
{
	char text[LOCAL_TEXT_MAX + sizeof(": ") + sizeof(a->report.text)];

	(void)snprintf(text, sizeof(text), "%s%s%s", h->c.name ? h->c.name : "",
		       h->c.name ? ": " : "", a->report.text);
	if (a->report.is_alert)
		report_alert("%s", text);
	else if (!report_older(h, a->report.unreadable, text))
		report(a->report.warn ? REPORT_WARN : REPORT_INFO, "%s", text);
}

static void carry_one(struct host *h, struct action *a)
{
	switch (a->kind) {
	case ACT_SEAL: {
		enum err e = sealer_submit(h->sealer, a->seal.work);

		if (e && e != ERR_CLOSED)
			report(REPORT_ERROR, "cannot store a new version of a file: %s",
			       err_text(e));
		break;
	}
	case ACT_SEND_PIECE:
		if (!a->stored.urgent)
			outgoing_send_block(h, a);
		break;
	case ACT_READ_AGAIN:
	case ACT_NEW_DATA:
	case ACT_JUDGE_FILL:
		to_front(h, a);
		break;
	case ACT_DROP:
		if (h->c.link)
			link_close(h->c.link, a->drop.peer, a->drop.why);
		break;
	case ACT_KEEP:
		keep(h, a);
		break;
	case ACT_JOINED:
		joined(h, ERR_OK, "joined");
		break;
	case ACT_REFUSED:
		joined(h, a->refused.code == REFUSE_VERSION ? ERR_VERSION : ERR_REFUSED,
		       a->refused.text);
		break;
	case ACT_REPORT:
		log_report(h, a);
		break;
	case ACT_NOTIFY: /* hosthands_queue() */
	case ACT_FREE: /* hostspace.c */
	case ACT_SEND:
	case ACT_SEND_BUNDLE:
	case ACT_BUNDLE: /* host_end() */
		break;
	}
}

void hosthands_carry(struct host *h, struct actions *a)
{
	bool told = false;

	outgoing_flush(h);
	for (uint32_t i = 0; i < a->count; i++) {
		carry_one(h, &a->at[i]);
		told = told || a->at[i].kind == ACT_NOTIFY;
	}
	if (told)
		front_notified(h);
}
