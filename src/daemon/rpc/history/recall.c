// SPDX-License-Identifier: MIT
/*
 * recall.c - which version a path and a moment mean, and JSON about what was
 *
 * With a time, a path is followed as it was then, as in the past tree.  Otherwise, or if that leads
 * to nothing, it is followed as it is today as far as it goes, and through what was removed from
 * the same names before; where a part of it is gone, what stood there at the moment asked for, or
 * last, is followed instead.
 *
 * If a version that is needed was thinned, the whole restore goes back to the previous full hour or
 * UTC midnight.  All versions of those instants are kept, so the result is a state that existed.
 */
#include "daemon/rpc/history/recall.h"
#include "base/map.h"
#include "base/room.h"
#include "base/treewalk.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "daemon/rpc/checkpoint_status.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/tour.h"
#include "os/clock.h"
#include "os/ctl.h"
#include "replica/special/trash_path.h"
#include "replica/tree/history/holds.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/write/recreate.h"
#include <inttypes.h>
#include <stdlib.h>

#define RUN_GAP_MS (15 * 60000) /* the longest interruption of a deletion */
#define RUN_PAUSE_MS 1000 /* the longest time between two steps of one command */
#define RUN_MAX (1u << 20) /* removals looked at */

struct recall_page {
	const char *after;
	uint64_t changed; /* what the page before told; 0 with the first */
};

struct bytes recall_part(const char **rest)
{
	*rest += strspn(*rest, "/");
	const struct bytes part = {(const uint8_t *)*rest, strcspn(*rest, "/")};

	*rest += part.len;
	return part;
}

struct way { /* how a path is followed */
	uint64_t at; /* the moment, or 0 */
	bool then; /* as it was at that moment, whatever it is today */
};

/* Under the lock: the directory that holds the last part of rest, and that part; len 0: the root */
static enum err find_parent(struct view *v, const char *rest, struct way way, struct past_dir *dir,
			    struct bytes *name)
{
	past_root(dir);
	*name = recall_part(&rest);
	for (struct bytes next = recall_part(&rest); next.len; next = recall_part(&rest)) {
		struct past_entry x, then;
		enum err e = way.then ? past_lookup(v, dir, *name, way.at, &x)
				      : past_enter(v, dir, *name, &x);

		if (e)
			return e;
		if (x.ended && way.at && !past_lookup(v, dir, *name, way.at, &then) &&
		    then.type == TYPE_DIR)
			x = then;
		if (x.type != TYPE_DIR)
			return ERR_NOTDIR;
		*dir = x.dir;
		*name = next;
	}
	return ERR_OK;
}

enum err recall_parent(struct view *v, const char *rest, struct past_dir *dir, struct bytes *name)
{
	return find_parent(v, rest, (struct way){.at = 0}, dir, name);
}

/* ---- choosing ---- */

/*
 * Extend an entry that has ended in dir to all directories that were merged with it.  One rmdir or
 * rename ends them with a record each.  Afterwards, x->until is the first of those records.
 */
static void include_merged(struct view *v, const struct past_dir *dir, struct past_entry *x)
{
	struct past_entry part;

	while (x->type == TYPE_DIR && x->dir.count < PAST_PARTS_MAX &&
	       !past_before(v, dir, past_name(x), x->until, &part) && part.type == TYPE_DIR &&
	       part.until.t > x->from_t && part.until.inc == x->until.inc &&
	       x->until_ms - part.until_ms <= RUN_PAUSE_MS) {
		x->dir.at[x->dir.count++] = part.inode;
		x->until = part.until;
	}
}

uint64_t recall_moment(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t at)
{
	struct past_entry last;

	if (!at || past_is_time(at) || bytes_prefix(name, bytes_text(NAME_UNNAMED_PREFIX)) ||
	    past_lookup(v, dir, name, PAST_NOW, &last) || !last.ended || last.moved ||
	    past_reached(at, last.until.t, last.until_ms))
		return at;
	include_merged(v, dir, &last);
	return past_just_before(last.until.t);
}

enum err recall_next(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t at,
		     struct past_entry *ret, uint64_t *changed)
{
	struct past_entry last;
	enum err e;

	for (; !(e = past_step(v, dir, after, at, ret, changed)); after = past_name(ret)) {
		const uint64_t moment = recall_moment(v, dir, past_name(ret), at);

		if (moment != at && !past_lookup(v, dir, past_name(ret), moment, &last))
			*ret = last;
		if (ret->type)
			break;
	}
	return e;
}

/* Of the versions at a name: at 0: the one before what is shown, or the last; else that of then. */
static const struct past_version *pick(const struct past_versions *l, uint64_t at)
{
	const struct past_version *now = NULL, *unfinished = NULL;

	for (uint32_t i = 0; i < l->count; i++) {
		const struct past_version *p = &l->at[i];

		if (at && past_reached(at, p->shown_t, p->shown_ms))
			return p;
		if (p->state == PAST_CURRENT)
			now = p;
	}
	for (uint32_t i = 0; i < l->count && !at; i++) {
		const struct past_version *p = &l->at[i];
		bool other = p->state == PAST_COPY || p->state == PAST_DROPPED ||
			     p->state == PAST_PROMOTED;

		if (p == now || (other && now) ||
		    (now &&
		     (p->shown_t > now->shown_t || manifest_equal(past_bytes(p), past_bytes(now)))))
			continue;
		if (!p->is_unfinished)
			return p;
		if (!unfinished) /* a log that stays open has no other kind */
			unfinished = p;
	}
	return unfinished;
}

static enum err choose_version(struct view *v, struct bytes name, uint64_t at,
			       struct recall_choice *c)
{
	if (at && past_is_thinned(v, c->entry.inode, at))
		return past_version(v, c->entry.inode, at, &c->version);
	/* A restore of the directory and the past tree use this version too. */
	if (past_is_time(at) && !past_version(v, c->entry.inode, at, &c->version))
		return ERR_OK;
	struct past_versions l = {0};
	enum err e = past_shown_versions(v, &c->parent, name, &l);
	const struct past_version *p = e ? NULL : pick(&l, at);

	if (p) {
		e = past_content(v, p->inode, p->dot, &c->version);
	} else if (at && !e) { /* it may be older than the list, or have expired */
		e = past_version(v, c->entry.inode, at, &c->version);
	} else if (at || e != ERR_NOENT) {
		e = e ? e : ERR_NOENT;
	} else if (!c->entry.ended) {
		e = ERR_NOENT; /* there is no earlier one */
	} else { /* it lost the name before it had a version, as a temporary file may */
		e = past_version(v, c->entry.inode, past_just_before(c->entry.until.t),
				 &c->version);
		e = e == ERR_NOENT ? ERR_OK : e;
	}
	past_versions_fini(&l);
	return e;
}

/* Find the file of the version that the list of a name has for a time. */
static bool find_listed(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t at,
			struct inode_id *ret)
{
	struct past_versions l = {0};
	const struct past_version *p = past_shown_versions(v, dir, name, &l) ? NULL : pick(&l, at);
	const bool found = p && p->until_ms > hlc_ms(at);

	if (found)
		*ret = p->inode;
	past_versions_fini(&l);
	return found;
}

static bool has_existed_since(struct view *v, const struct past_entry *entry, uint64_t at)
{
	struct view_attr a;

	if (entry->ended || past_stat(v, entry->inode, &a))
		return false;
	return a.made_ns / 1000000 <= hlc_ms(at);
}

/* Find the last entry of a name, if it had another name or parent at that time. */
static bool find_renamed(struct view *v, struct bytes name, uint64_t at, struct recall_choice *c)
{
	struct past_entry now;

	if (past_lookup(v, &c->parent, name, PAST_NOW, &now) || inode_derived(now.inode))
		return false;
	const bool is_listed = now.type == TYPE_FILE && hlc_ms(at) < now.from_ms &&
			       find_listed(v, &c->parent, name, at, &now.inode);

	if (!is_listed && !has_existed_since(v, &now, at))
		return false;
	c->entry = now;
	return true;
}

static enum err choose_way(struct node *n, struct way way, struct recall_choice *c)
{
	struct view *v = node_view(n);
	struct bytes name;
	uint64_t at = way.at;
	enum err e = find_parent(v, c->rest, way, &c->parent, &name);

	c->at = at;
	c->at_ms = at == PAST_LATEST ? clock_wall_ms() : hlc_ms(at);
	if (!e && !name.len) {
		c->entry.type = TYPE_DIR;
		c->entry.inode = INODE_ROOT;
		past_root(&c->entry.dir);
		return ERR_OK;
	}
	if (e)
		return e;
	at = recall_moment(v, &c->parent, name, at);
	e = past_lookup(v, &c->parent, name, at ? at : PAST_NOW, &c->entry);
	if (e == ERR_NOENT && past_is_time(at) && !way.then && find_renamed(v, name, at, c))
		e = ERR_OK;
	if (e || c->entry.type != TYPE_FILE)
		return e;
	if (!at && !c->entry.ended && node_is_written(n, c->entry.inode))
		return ERR_AGAIN;
	return choose_version(v, name, at, c);
}

/* Whether it stands, but elsewhere: a directory above it was moved. */
static bool went_along(struct view *v, const struct recall_choice *c)
{
	struct shown s;

	return c->entry.type && !c->entry.ended && tell_walk(v, c->rest, &s) == ERR_NOENT;
}

/* Under the lock.  ERR_AGAIN: what is there now is no version yet. */
static enum err choose(struct node *n, uint64_t at, struct recall_choice *c)
{
	const bool is_time = past_is_time(at);
	enum err e = choose_way(n, (struct way){.at = at, .then = is_time}, c);

	if (!at && went_along(node_view(n), c)) { /* nothing is at the path: as it is by now */
		past_version_fini(&c->version);
		at = PAST_LATEST;
		e = choose_way(n, (struct way){.at = at}, c);
	}
	if (at && (e == ERR_NOENT || e == ERR_NOTDIR))
		e = choose_way(n, (struct way){.at = at, .then = !is_time}, c);
	return e;
}

struct choice_attempt {
	uint64_t at;
	struct recall_choice *choice;
	enum err result;
};

static bool try_choose(void *arg)
{
	struct choice_attempt *a = arg;
	struct host *h = a->choice->folder->host;

	host_lock(h);
	a->result = choose(host_node(h), a->at, a->choice);
	host_unlock(h);
	return a->result != ERR_AGAIN;
}

/* Waits until what is written to the file is a version: that is the present one then. */
static enum err choose_settled(struct host *h, uint64_t at, struct recall_choice *c)
{
	struct choice_attempt a = {.at = at, .choice = c};

	return host_wait(h, RECALL_WRITTEN_WAIT, try_choose, &a) ? a.result : fail(ERR_BUSY);
}

/* ---- thinned history ---- */

static bool is_thinned_file(const struct recall_choice *c)
{
	host_lock(c->folder->host);
	const bool thinned =
		c->entry.type == TYPE_FILE &&
		past_is_thinned(node_view(host_node(c->folder->host)), c->entry.inode, c->at);
	host_unlock(c->folder->host);
	return thinned;
}

/* Choose at the given time, or else at the last instant before it whose versions are all kept. */
static enum err choose_complete(uint64_t at, struct recall_choice *c)
{
	uint64_t instant;

	for (unsigned failures = 0; hosthistory_fallback(at, failures, &instant); failures++) {
		past_version_fini(&c->version);
		c->entry.type = 0;
		c->thinned = instant != at;
		enum err e = choose_settled(c->folder->host, instant, c);
		if (e && !is_thinned_file(c))
			return e;
		if (e)
			continue;
		if (c->entry.type == TYPE_DIR)
			e = hosthistory_find_gap(c->folder->host, &c->entry.dir, c->at);
		if (e != ERR_NODATA)
			return e;
	}
	return ERR_NODATA;
}

/* ---- when a removal began ---- */

struct ending {
	uint64_t t;
	int64_t ms, from_ms;
	bool by_other_device;
	bool is_listed; /* by "versions" */
};
struct run { /* removals in a directory that is gone */
	const struct past_entry *top;
	struct host *host;
	char device[MEMBER_NAME_MAX + 1]; /* that removed top */
	int64_t worked_ms; /* the last creation or write below top */
	struct ending *at;
	uint32_t count, room;
};

static bool run_add(struct run *r, struct ending removal)
{
	struct ending *p = room_for_one(r->at, r->count, &r->room, sizeof(*p));
	if (!p)
		return false;
	r->at = p;
	r->at[r->count++] = removal;
	return true;
}

/* One name further in the deepest directory; under the lock. */
static enum err run_step(struct run *r, struct treewalk *walk, const struct past_dir *dir)
{
	struct node *n = host_node(r->host);
	char device[MEMBER_NAME_MAX + 1];
	struct view_attr a;
	struct past_entry x;
	enum err e = past_ended(node_view(n), dir, treewalk_position(walk), &x);

	if (e)
		return e;
	treewalk_advance(walk, (struct bytes){x.name, x.name_len});
	if (x.moved || x.until.t > r->top->until.t ||
	    bytes_prefix(past_name(&x), bytes_text(NAME_UNNAMED_PREFIX)))
		return ERR_OK;
	include_merged(node_view(n), dir, &x);
	/* A conflict copy gets its name when it is removed, and a clock may have been ahead. */
	if (!inode_derived(x.inode) && x.from_ms <= x.until_ms)
		r->worked_ms = MAX(r->worked_ms, x.from_ms);
	if (x.type == TYPE_FILE && !past_stat(node_view(n), x.inode, &a) &&
	    a.mtime_ns / 1000000 <= x.until_ms)
		r->worked_ms = MAX(r->worked_ms, a.mtime_ns / 1000000);
	(void)node_author(n, x.until.inc, device);
	struct past_entry listed = x;

	if (!run_add(r, (struct ending){x.until.t, x.until_ms, x.from_ms,
					strcmp(device, r->device) != 0,
					past_skip_temporary(node_view(n), dir, &listed)}))
		return fail(ERR_NOMEM);
	if (x.type == TYPE_DIR)
		(void)treewalk_enter(walk, &x.dir);
	return ERR_OK;
}

static enum err run_next(void *arg, struct treewalk *walk, void *dir)
{
	struct run *r = arg;

	if (r->count == RUN_MAX)
		return ERR_CANCELED;
	const enum err e = run_step(r, walk, dir);

	host_yield(r->host);
	return e;
}

static int latest_first(const void *a, const void *b)
{
	const struct ending *x = a, *y = b;

	return u64_compare(y->t, x->t);
}

/*
 * Find the first removal of the deletion, going back through those of the same device.  A pause
 * ends the search if the removal before it was part of work in the directory.  A temporary file
 * does not start a deletion.
 */
static struct ending run_start(const struct run *r)
{
	struct ending first = {.t = r->top->until.t, .ms = r->top->until_ms};

	for (uint32_t i = 0; i < r->count; i++) {
		const struct ending *x = &r->at[i];
		const bool in_work = x->ms <= r->worked_ms + RUN_PAUSE_MS;
		const bool is_temporary = x->ms < r->worked_ms && x->ms - x->from_ms < RUN_PAUSE_MS;

		if (first.ms - x->ms > (in_work ? RUN_PAUSE_MS : RUN_GAP_MS))
			break;
		if (!x->by_other_device && !is_temporary)
			first = *x;
	}
	return first;
}

/* Choose the moment before a directory's deletion began, and count the earlier removals. */
static enum err before_removal(struct folder *f, struct recall_choice *c)
{
	struct run r = {.top = &c->entry, .host = f->host};
	struct treewalk walk;
	enum err e = treewalk_init(&walk, sizeof(struct past_dir), HOSTHISTORY_DEPTH_MAX);

	if (e)
		return e;
	host_lock(f->host);
	include_merged(node_view(host_node(f->host)), &c->parent, &c->entry);
	(void)treewalk_enter(&walk, &c->entry.dir);
	(void)node_author(host_node(f->host), c->entry.until.inc, r.device);
	if (!c->entry.moved) /* a move, as into the trash, takes everything at once */
		e = treewalk_run(&walk, &(struct treewalk_visitor){.arg = &r, .next = run_next});
	host_unlock(f->host);
	treewalk_free(&walk);
	if (r.count)
		qsort(r.at, r.count, sizeof(*r.at), latest_first);
	const struct ending first = run_start(&r);

	for (uint32_t i = 0; i < r.count; i++) {
		if (r.at[i].t >= first.t || !r.at[i].is_listed)
			continue;
		const bool is_latest = c->left_out == 0;

		if (is_latest || c->left_out_ms - r.at[i].ms <= 10 * RUN_PAUSE_MS)
			c->left_out_ms = r.at[i].ms - 1;
		c->left_out++;
	}
	c->at = past_just_before(first.t);
	c->at_ms = first.ms;
	free(r.at);
	return e == ERR_CANCELED ? ERR_OK : e;
}

static enum exits say_absent(const char *path, uint64_t at, const struct recall_choice *c,
			     enum err e, struct folders_say *say)
{
	const char *what = "no such file or directory, now or in the history";

	if (e != ERR_NOENT && e != ERR_NOTDIR && e != ERR_NODATA) {
		(void)snprintf(say->text, sizeof(say->text), "cannot read the history of %s: %s",
			       path,
			       e == ERR_BUSY ? "it is being written. Close the file and try again."
					     : err_text(e));
		return exits_of(e);
	}
	if (!at && c->entry.type && !c->entry.ended)
		what = "it has no earlier version. To copy the current one, use --at now --to DIR";
	else if (c->thinned)
		what = "the history from that time is thinned to one state per hour or day, and "
		       "the "
		       "last such state does not have it";
	else if (at)
		what = "the history has no version from that time";
	(void)snprintf(say->text, sizeof(say->text),
		       "%s: %s. Versions expire after the time set by keep_versions, and another "
		       "member may have more. To list those of a file, or what was removed from a "
		       "directory, run: peerfs versions PATH",
		       path, what);
	return EXIT_NO_SUCH;
}

/* Choose the "inode" and "version" of a request.  A time cannot identify a version, because another
 * file may have had the path then. */
static enum exits choose_by_id(struct asked *a, struct recall_choice *c)
{
	struct dot dot;

	*c = (struct recall_choice){.folder = a->folder, .rest = a->rest, .entry.type = TYPE_FILE};
	if (!recall_parse_id(method_text(a, "inode"), &c->entry.inode.inc, &c->entry.inode.op) ||
	    !recall_parse_id(method_text(a, "version"), &dot.inc, &dot.op))
		return method_lacks(a, "version");
	host_lock(a->folder->host);
	const enum err e = past_content(node_view(host_node(a->folder->host)), c->entry.inode, dot,
					&c->version);

	host_unlock(a->folder->host);
	return e ? say_absent(a->path, PAST_LATEST, c, e, &a->say) : EXIT_DONE;
}

enum exits recall_choose(struct asked *a, uint64_t at, bool may_go_back, struct recall_choice *ret)
{
	if (method_text(a, "version"))
		return choose_by_id(a, ret);
	struct recall_choice c = {.folder = a->folder, .rest = a->rest};
	enum err e = may_go_back ? choose_complete(at, &c) : choose_settled(c.folder->host, at, &c);

	/* Nothing of that time is lost, so the file was still open for its first version. */
	if (e == ERR_NODATA && !may_go_back && past_is_time(at) && !is_thinned_file(&c) &&
	    hlc_ms(at) >= hosthistory_start_ms(c.folder->host))
		e = ERR_OK;
	bool dir = !e && c.entry.type == TYPE_DIR;
	enum exits x = e ? say_absent(a->path, at, &c, e, &a->say) : EXIT_DONE;

	if (dir && !c.at && !c.entry.ended) {
		x = folders_failed(&a->say, EXIT_USAGE,
				   "cannot restore the directory %s: it still exists, so a time is "
				   "needed. Add --at TIME.",
				   a->path);
	} else if (dir && !c.at) {
		e = before_removal(c.folder, &c);
		x = e ? say_absent(a->path, at, &c, e, &a->say) : EXIT_DONE;
	} else if (!e && !dir && c.entry.type != TYPE_FILE && !c.at && !c.entry.ended) {
		x = say_absent(a->path, at, &c, ERR_NOENT, &a->say);
	}
	if (x)
		past_version_fini(&c.version);
	else
		*ret = c;
	return x;
}

/* Return true for the state just before a hold, which keeps it beyond its expiry. */
static bool is_held(const struct recall_choice *c)
{
	struct host *h = c->folder->host;

	host_lock(h);
	const bool held = holds_begin_between(node_view(host_node(h)), c->at_ms + 1, c->at_ms + 1);

	host_unlock(h);
	return held;
}

void recall_add_instant(json_t *o, const struct recall_choice *c)
{
	if (c->left_out) {
		field_set_number(o, "left_out", c->left_out);
		field_set_signed(o, "left_out_ms", c->left_out_ms);
	}
	if (!past_is_time(c->at))
		return;
	field_set_signed(o, "at_ms", c->at_ms);
	field_set_flag(o, "thinned", c->thinned);
	/* An expired version of a file is an error, but an expired name leaves no trace. */
	const int64_t start_ms = hosthistory_start_ms(c->folder->host);

	if (c->entry.type == TYPE_DIR && c->at_ms < start_ms && !is_held(c))
		field_set_signed(o, "history_start_ms", start_ms);
}

/* ---- JSON ---- */

json_t *recall_id(uint64_t inc, uint64_t op)
{
	char text[40];

	(void)snprintf(text, sizeof(text), "%" PRIx64 ".%" PRIx64, inc, op);
	return json_string(text);
}

bool recall_parse_id(const char *text, uint64_t *inc, uint64_t *op)
{
	int end = 0;

	return text && sscanf(text, "%" SCNx64 ".%" SCNx64 "%n", inc, op, &end) == 2 && end > 0 &&
	       !text[end];
}

static void add_author(json_t *o, const char *key, struct node *n, uint64_t inc)
{
	char name[MEMBER_NAME_MAX + 1];

	if (!inc)
		return;
	(void)node_author(n, inc, name);
	field_set(o, key, tell_text(name));
}

static void add_ms(json_t *o, const char *key, int64_t ms)
{
	field_set_signed(o, key, ms);
}

static const char *state_text(enum past_state s)
{
	static const char *const names[] = {"",        "current",  "copy",    "replaced",
					    "dropped", "promoted", "removed", "moved"};

	return (unsigned)s < ARRAY_LEN(names) ? names[s] : "";
}

static json_t *version_json(struct node *n, const struct past_version *p)
{
	json_t *o = json_object();
	uint64_t size = manifest_size(past_bytes(p)), local;

	add_ms(o, "time_ms", p->shown_ms);
	add_ms(o, "written_ms", p->written_ms);
	add_author(o, "device", n, p->dot.inc);
	field_set_text(o, "state", state_text(p->state));
	field_set_flag(o, "restorable", p->state != PAST_CURRENT && p->state != PAST_COPY);
	if (p->is_unfinished)
		field_set_flag(o, "unfinished", true);
	field_set_number(o, "size", size);
	if (!node_local_bytes(n, past_bytes(p), &local))
		field_set_number(o, "local", local);
	add_ms(o, "mtime_ms", p->mtime_ns / 1000000);
	if (p->until_ms)
		add_ms(o, "until_ms", p->until_ms);
	add_author(o, "by", n, p->by);
	field_set(o, "inode", recall_id(p->inode.inc, p->inode.op));
	field_set(o, "version", recall_id(p->dot.inc, p->dot.op));
	return o;
}

static void add_name(json_t *o, struct bytes name)
{
	char text[NAME_BYTES_MAX + 1];

	memcpy(text, name.at, name.len);
	text[name.len] = 0;
	tell_put(o, "name", text);
}

/* What ended, when, and by whom. */
static void add_end(json_t *o, struct node *n, const struct past_entry *x)
{
	char path[PATHS_ENTRY_MAX];

	field_set_text(o, "state", x->moved ? "moved" : "removed");
	add_ms(o, "until_ms", x->until_ms);
	add_author(o, "by", n, x->until.inc);
	if (x->moved && !view_path(node_view(n), x->inode, path, sizeof(path)))
		tell_put(o, "now", path);
}

static json_t *ended_json(struct node *n, const struct past_entry *x)
{
	json_t *o = json_object();

	add_name(o, (struct bytes){x->name, x->name_len});
	field_set_text(o, "type", tell_type(x->type));
	add_end(o, n, x);
	return o;
}

static NOINLINE bool is_trashed(struct node *n, const struct past_entry *x)
{
	char path[PATHS_ENTRY_MAX];

	return x->moved && !view_path(node_view(n), x->inode, path, sizeof(path)) &&
	       trash_path_level(bytes_text(path)) != TRASH_OUTSIDE;
}

/* Append an entry that has ended in dir.  In a subdirectory, only removals are listed. */
static void add_ended(struct node *n, const struct past_dir *dir, const struct past_entry *x,
		      const char *subdirectory, json_t *list)
{
	char path[PATHS_ENTRY_MAX + NAME_BYTES_MAX + 1];
	struct past_entry now;
	const bool is_replaced = !x->moved && x->type == TYPE_FILE &&
				 !past_lookup(node_view(n), dir, past_name(x), PAST_NOW, &now) &&
				 !now.ended && now.type == TYPE_FILE;
	const bool in_trash = is_trashed(n, x) &&
			      !past_lookup(node_view(n), dir, past_name(x), PAST_NOW, &now) &&
			      now.ended;

	if (subdirectory && (is_replaced || (x->moved && !in_trash)))
		return;
	json_t *o = ended_json(n, x);

	field_set_flag(o, "restorable", !x->moved || in_trash);
	if (in_trash)
		field_set_flag(o, "trashed", true);
	if (is_replaced)
		tell_put(o, "state", "replaced");
	if (subdirectory) {
		(void)snprintf(path, sizeof(path), "%s/%.*s", subdirectory, (int)x->name_len,
			       (const char *)x->name);
		tell_put(o, "name", path);
	}
	(void)json_array_append_new(list, o);
}

/* Add the timestamps of the moves whose entries have since left the trash in a directory. */
static void add_emptied(struct host *h, const struct past_dir *trash, struct map *moves)
{
	struct past_entry bin, x = {.name_len = 0};

	if (past_enter(node_view(host_node(h)), trash, bytes_text(TRASH_PATH_FILES), &bin))
		return;
	while (!past_ended(node_view(host_node(h)), &bin.dir, past_name(&x), &x)) {
		do {
			(void)!map_put(moves,
				       (struct bytes){(const uint8_t *)&x.from_t, sizeof(x.from_t)},
				       bytes_text(""));
			host_yield(h);
		} while (!past_before(node_view(host_node(h)), &bin.dir, past_name(&x), x.until,
				      &x));
	}
}

/* Call add_emptied() for each trash in a directory whose name is longer than a prefix. */
static NOINLINE void add_trashes(struct host *h, const struct past_dir *dir, struct trash_path path,
				 struct bytes prefix, struct map *moves)
{
	struct past_entry trash;

	for (struct bytes name = prefix;
	     !past_next(node_view(host_node(h)), dir, name, PAST_NOW, &trash, NULL);) {
		name = past_name(&trash);
		if (!bytes_prefix(name, prefix))
			break;
		if (trash_path_append(path, name).level == TRASH_TOP)
			add_emptied(h, &trash.dir, moves);
	}
}

/* Return the set of those timestamps for the trashes of all users, or NULL. */
static NOINLINE struct map *find_emptied(struct host *h)
{
	const struct bytes prefix = bytes_text(TRASH_PATH_PREFIX);
	const struct trash_path root_path = {0};
	struct map *moves = map_new();
	struct past_entry shared;
	struct past_dir root;

	if (!moves)
		return NULL;
	past_root(&root);
	host_lock(h);
	add_trashes(h, &root, root_path, prefix, moves);
	if (!past_enter(node_view(host_node(h)), &root, prefix, &shared))
		add_trashes(h, &shared.dir, trash_path_append(root_path, prefix), bytes_text(""),
			    moves);
	host_unlock(h);
	return moves;
}

/* What ended in a directory.  A move in emptied counts as a removal if its entry is gone. */
static enum err list_ended(struct folder *f, const struct past_dir *dir, const char *subdirectory,
			   const struct map *emptied, json_t *list)
{
	struct past_entry x = {.name_len = 0};
	enum err e = ERR_OK;

	host_lock(f->host);
	while (!e && json_array_size(list) < RECALL_LISTED_MAX) {
		struct node *n = host_node(f->host);
		uint8_t name[NAME_BYTES_MAX];
		const struct bytes after = {name, x.name_len};

		memcpy(name, x.name, x.name_len);
		e = past_ended(node_view(n), dir, after, &x);
		const bool is_listed = !e && past_skip_temporary(node_view(n), dir, &x);

		if (is_listed && x.moved && emptied &&
		    map_get(emptied, (struct bytes){(const uint8_t *)&x.until.t, sizeof(x.until.t)},
			    &(struct bytes){0}))
			x.moved = view_is_shown(node_view(n), x.inode);
		if (is_listed)
			add_ended(n, dir, &x, subdirectory, list);
		host_yield(f->host);
	}
	host_unlock(f->host);
	return e == ERR_NOENT ? ERR_OK : e;
}

struct removals {
	struct folder *folder;
	const char *top;
	const struct map *emptied;
	json_t *list;
	bool hides_dots, is_incomplete;
};

static void list_subdirectory(void *removals, const struct tour_item *item)
{
	struct removals *r = removals;
	char *path;
	struct past_dir dir;
	struct bytes name;

	if (item->a.type != TYPE_DIR || !item->path[0] ||
	    (r->hides_dots && (item->path[0] == '.' || strstr(item->path, "/."))))
		return;
	r->is_incomplete = asprintf(&path, "%s/%s/.", r->top, item->path) < 0;
	if (r->is_incomplete)
		return;
	host_lock(r->folder->host);
	const enum err e = recall_parent(node_view(host_node(r->folder->host)), path, &dir, &name);

	host_unlock(r->folder->host);
	free(path);
	r->is_incomplete = e || list_ended(r->folder, &dir, item->path, r->emptied, r->list) ||
			   json_array_size(r->list) >= RECALL_LISTED_MAX;
}

static void skip_path(void *removals, const char *path)
{
	(void)removals, (void)path;
}

/* Add what was removed from the present subdirectories of a path. */
static void add_removed_below(struct folder *f, const char *path, bool hides_dots,
			      const struct map *emptied, json_t *o)
{
	struct shown top;
	uint64_t skipped = 0;

	host_lock(f->host);
	const enum err e = tell_walk(node_view(host_node(f->host)), path, &top);

	host_unlock(f->host);
	if (e || top.type != TYPE_DIR)
		return;
	struct removals r = {.folder = f,
			     .top = path,
			     .emptied = emptied,
			     .list = json_array(),
			     .hides_dots = hides_dots};
	const struct tour_visitor visitor = {.arg = &r,
					     .entry = list_subdirectory,
					     .skipped = skip_path,
					     .below = top.id,
					     .stop = &r.is_incomplete};
	const bool more = tour(f->host, &visitor, &skipped) || skipped || r.is_incomplete;

	field_set(o, "removed_below", r.list);
	field_set_flag(o, "more", more);
}

/* Under the lock: what stood at a name and has no versions. */
static json_t *list_others(struct node *n, const struct past_dir *parent, struct bytes name)
{
	struct past_entry x = {.until = {UINT64_MAX, UINT64_MAX}};
	json_t *list = json_array();

	for (uint32_t i = 0; i < RECALL_PAGE; i++) {
		if (past_before(node_view(n), parent, name, x.until, &x))
			break;
		if (x.type != TYPE_FILE)
			(void)json_array_append_new(list, ended_json(n, &x));
	}
	return list;
}

/* Put a version of a conflict name into the list of its file, unless it is there already. */
static void add_conflict_version(struct node *n, json_t *list, struct past_version p,
				 struct bytes name)
{
	if (p.state == PAST_CURRENT)
		p.state = PAST_COPY;
	if (p.state == PAST_REMOVED)
		p.state = PAST_DROPPED;
	json_t *new = version_json(n, &p), *old;
	size_t i, position = 0;

	json_array_foreach(list, i, old)
	{
		if (json_equal(json_object_get(old, "version"), json_object_get(new, "version"))) {
			json_decref(new);
			return;
		}
		if (json_integer_value(json_object_get(old, "time_ms")) >= p.shown_ms)
			position = i + 1;
	}
	add_name(new, name);
	(void)json_array_insert_new(list, position, new);
}

/* Add the versions of the other files that have competed for a name.  Call it under the lock. */
static enum err add_conflict_versions(struct node *n, const struct past_dir *parent,
				      struct bytes name, json_t *list)
{
	uint8_t buffer[NAME_BYTES_MAX];
	struct bytes other = {buffer, 0};
	enum err e = ERR_OK;

	for (uint32_t names = 0; !e && names < PAST_VERSIONS_MAX; names++) {
		struct past_versions l = {0};

		e = past_next_conflict_name(node_view(n), parent, name, buffer, &other.len);
		if (e)
			break;
		if (memmem(other.at, other.len, SAVES_MERGING, strlen(SAVES_MERGING)))
			continue;
		e = past_versions(node_view(n), parent, other, &l);
		for (uint32_t i = 0; !e && i < l.count; i++)
			add_conflict_version(n, list, l.at[i], other);
		past_versions_fini(&l);
		while (json_array_size(list) > PAST_VERSIONS_MAX)
			(void)json_array_remove(list, PAST_VERSIONS_MAX);
		if (e == ERR_NOENT) /* it is not a file */
			e = ERR_OK;
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Under the lock: what is or was last at a path goes into o, and the versions of a file; dir: where
 * to list what ended in it. */
static enum err add_versions(struct node *n, const char *rest, json_t *o, struct past_dir *dir)
{
	struct past_versions l = {0};
	struct past_entry x = {.type = TYPE_DIR}, in;
	struct past_dir parent;
	struct bytes name;
	enum err e = recall_parent(node_view(n), rest, &parent, &name);

	past_root(dir);
	if (!e && name.len)
		e = past_lookup(node_view(n), &parent, name, PAST_NOW, &x);
	if (!e && name.len && x.type == TYPE_DIR) {
		e = past_enter(node_view(n), &parent, name, &in);
		*dir = in.dir;
	}
	if (e)
		return e;
	field_set_text(o, "type", tell_type(x.type));
	if (x.ended)
		add_end(o, n, &x);
	if (x.type == TYPE_DIR)
		return ERR_OK;
	dir->count = 0;
	json_t *list = json_array();

	e = past_shown_versions(node_view(n), &parent, name, &l);
	for (uint32_t i = 0; i < l.count && !e; i++)
		(void)json_array_append_new(list, version_json(n, &l.at[i]));
	past_versions_fini(&l);
	if (!e)
		e = add_conflict_versions(n, &parent, name, list);
	field_set(o, "versions", list);
	field_set(o, "ended", list_others(n, &parent, name));
	return e == ERR_NOENT && x.type != TYPE_FILE ? ERR_OK : e;
}

/* Versions of a file, or what ended in a directory.  below adds the removals in its subdirectories.
 */
static enum exits on_versions(struct asked *a)
{
	struct recall_choice none = {.at = 0};
	struct past_dir dir = {.count = 0};

	json_t *o = json_object();

	tell_put(o, "path", a->path);
	field_set(o, "folder", tell_text(a->folder->name));
	field_set(o, "mount", json_stringn(a->path, (size_t)(a->rest - a->path)));
	host_lock(a->folder->host);
	enum err e = add_versions(host_node(a->folder->host), a->rest, o, &dir);
	const bool awaits_history = checkpoint_status_awaits_history(host_node(a->folder->host));

	host_unlock(a->folder->host);
	field_set_flag(o, "awaits_history", awaits_history);
	if (!e && dir.count) {
		json_t *list = json_array();
		const bool below = field_flag(a->parameters, "below");
		struct map *emptied = below ? find_emptied(a->folder->host) : NULL;

		e = list_ended(a->folder, &dir, NULL, emptied, list);
		field_set(o, "ended", list);
		if (below)
			add_removed_below(a->folder, a->rest,
					  field_flag(a->parameters, "hide_dots"), emptied, o);
		map_free(emptied);
	}
	a->result = o;
	if (!e)
		return EXIT_DONE;
	if (awaits_history && (e == ERR_NOENT || e == ERR_NOTDIR || e == ERR_NODATA))
		return folders_failed(
			&a->say, EXIT_NO_SUCH,
			"%s: no such file or directory, but this device has not fetched all of the "
			"history yet. To see what it waits for, run: peerfs status",
			a->path);
	return say_absent(a->path, 0, &none, e, &a->say);
}

/* ---- one entry, for who writes it elsewhere ---- */

static void add_target(json_t *o, struct bytes target)
{
	char *hex = malloc(2 * target.len + 1);

	if (!hex)
		return;
	ids_hex(target, hex);
	field_set_text(o, "target_hex", hex);
	free(hex);
}

static enum err add_attributes(struct view *v, struct inode_id id, const struct view_attr *a,
			       json_t *o)
{
	auto_recreation r = {0};

	field_set(o, "id", recall_id(id.inc, id.op));
	field_set_text(o, "type", tell_type(a->type));
	field_set_signed(o, "mode", a->mode);
	if (a->type == TYPE_SYMLINK)
		add_target(o, a->target);
	if (a->has_owner) {
		field_set_number(o, "uid", a->uid);
		field_set_number(o, "gid", a->gid);
	}
	const enum err e = recreate_describe(v, id, CTL_BYTES_MAX / 2, &r);

	field_set(o, "xattrs", r.excess.len ? json_null() : ctl_bytes(wr_view(&r.xattrs)));
	return e;
}

/* A page of names, and when the directory was changed, as far as that is known by now. */
static enum err add_children(struct view *v, const struct recall_choice *c,
			     const struct recall_page *p, json_t *o)
{
	json_t *list = json_array();
	struct past_entry x;
	uint8_t name[NAME_BYTES_MAX];
	size_t len = MIN(p->after ? strlen(p->after) : 0, sizeof(name));
	uint64_t changed = p->changed;
	enum err e = ERR_OK;

	memcpy(name, p->after ? p->after : "", len);
	for (uint32_t i = 0; i < RECALL_PAGE && !e; i++) {
		e = recall_next(v, &c->entry.dir, (struct bytes){name, len}, c->at, &x, &changed);
		if (e)
			break;
		json_t *one = json_object();

		len = x.name_len;
		memcpy(name, x.name, len);
		add_name(one, (struct bytes){name, len});
		(void)json_array_append_new(list, one);
	}
	field_set(o, "entries", list);
	field_set_flag(o, "more", !e);
	field_set_number(o, "changed", changed);
	field_set_signed(o, "mtime_ns", past_dir_mtime(v, c->entry.inode, c->at, changed));
	return e == ERR_NOENT ? ERR_OK : e;
}

/* What stood at path, and of a directory the names behind after (or NULL). */
static enum exits on_past(struct asked *a)
{
	const struct recall_page p = {method_path(a, "after"),
				      field_number(a->parameters, "changed")};
	const uint64_t at = field_number(a->parameters, "at");
	struct recall_choice c;
	struct view_attr attr;
	enum exits x = recall_choose(a, at, false, &c);

	if (x)
		return x;
	json_t *o = json_object();
	struct host *h = c.folder->host;

	host_lock(h);
	struct view *v = node_view(host_node(h));
	enum err e = past_stat(v, c.entry.inode, &attr);

	if (!e)
		e = add_attributes(v, c.entry.inode, &attr, o);
	if (!e && c.entry.type == TYPE_DIR)
		e = add_children(v, &c, &p, o);
	host_unlock(h);
	if (!e) {
		const int64_t ns = past_file_mtime(&attr, &c.version);

		if (c.entry.type != TYPE_DIR)
			field_set_signed(o, "mtime_ns", ns);
		field_set_number(o, "at", c.at);
		field_set(o, "inode", recall_id(c.version.inode.inc, c.version.inode.op));
		field_set(o, "version", recall_id(c.version.dot.inc, c.version.dot.op));
		a->result = o;
	} else {
		json_decref(o);
		x = say_absent(a->path, at, &c, e, &a->say);
	}
	past_version_fini(&c.version);
	return x;
}

const struct method recall_methods[] = {
	{"versions", BY_PATH, on_versions, KEEPS_DATA},
	{"past", BY_PATH, on_past, KEEPS_DATA},
	{0},
};
