// SPDX-License-Identifier: MIT
/*
 * wait.c - the control method "wait"
 *
 * A request waits for REQUEST_MS, and the client then asks again.  Each goal has a test that
 * returns EXIT_DONE, EXIT_TIME for "not yet", or another code if waiting is pointless.
 *
 * A promise can be a day older than the loss of the keeper's disk.  Once the promises suffice,
 * "copies" therefore has the reachable keepers check their stores, and counts again.  The cost of
 * that check does not depend on the files.  It finds a dead disk and missing packs, but not every
 * bad sector: only the commands that delete data have each block read.  The check ends with
 * the client's timeout.  A keeper that has sent nothing by then counts as an absent one does.
 *
 * A full keeper may be about to thin its history.  The client decides how long it waits for that.
 *
 * The sealed copy of a personal file is an attribute of the root, so a keeper has it with the
 * names. The command has the file sealed first, and checks that somebody can open the copy.
 *
 * A session outlasts the loss of the network, so "pulled" and "ready" end with a PING, and need an
 * answer to it.
 */
#include "base/cleanup.h"
#include "base/format.h"
#include "codec/base64.h"
#include "daemon/rpc/contents/deposit.h"
#include "daemon/rpc/contents/lost_files.h"
#include "daemon/rpc/contents/pending.h"
#include "daemon/rpc/contents/shortage.h"
#include "daemon/rpc/contents/silence.h"
#include "daemon/rpc/contents/spot.h"
#include "daemon/rpc/databases.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/health/guard.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/tell.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/parts/copies/grade.h"
#include "replica/parts/copies/loss_scan.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_downloads.h"
#include "replica/parts/keeping/node_missing.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/peers/node_people.h"
#include "replica/special/envfile.h"
#include "store/reclaim.h"

#define REQUEST_MS 500
#define REST_MS 5 /* between two tests */
#define SILENCE_MS UINT64_C(5000) /* without a byte from a keeper, before it counts as absent */
#define CHECK_MIN_MS UINT64_C(1000) /* a keeper gets this long even if the time is up */
#define CHECK_MAX_MS (NODE_STORES_ANSWER_USEC / 1000)
#define HOLE_EDGES_BYTES (64U << 10) /* only a rewrite of the pack can free these */

struct wait { /* one request */
	struct asked *asked;
	const struct goal *goal;
	uint32_t copies;
	uint64_t deadline_usec; /* of the client, or UINT64_MAX */
	uint64_t began_usec; /* of the client's first request */
	bool awaits_room; /* a full keeper that can make room is no reason to fail */
	bool has_full_keeper; /* the last test has found that one is needed */
	struct silence silence;
	uint64_t awaited; /* blocks */
	char checking[MEMBER_NAME_MAX + 1]; /* a keeper whose check has not finished, or "" */
	struct folders_say lost; /* about the files that only a removed device had, or "" */
	/* The last search for a file with too few copies, also one of the previous request: */
	bool has_searched;
	struct shortage shortage;

	/* About the current folder: */
	struct spot_of *spot;
	bool is_personal; /* the request is for such a file's copies, and spot is the root */
	enum grade_demand demand;
	const struct grade_silent *silent; /* NULL before the check */
	bool keepers_had_time; /* to answer a PING */
	enum exits result; /* of the last test */
};

struct goal {
	const char *name;
	enum exits (*test)(struct wait *w, struct folders_say *say);
	enum exits (*confirm)(struct wait *w,
			      struct folders_say *say); /* after the test; or NULL */
	void (*stalled)(struct wait *w); /* after a request without success; or NULL */
	bool needs_members;
	bool downloads; /* it is about the kept and pinned files */
	bool sends; /* it is about the changes of this device */
	bool flushes; /* it is about those that were made before began_usec */
};

/* ---- waiting ---- */

static bool has_removed_device(const struct spot_of *p)
{
	for (const struct node_member *m = p->members; m < p->members + p->count; m++)
		if (m->role == ROLE_NONE)
			return true;
	return false;
}

static bool has_open_offer(struct host *h)
{
	const int64_t now_ms = host_wall_ms(h);
	struct node_people_offer offer;
	uint32_t cursor = 0;

	host_lock(h);
	const bool found = node_people_next_offer(host_node(h), now_ms, &cursor, &offer);

	host_unlock(h);
	return found;
}

static enum exits refuse_alone(const struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;
	struct folders_say lost = {0};

	if (!w->goal->sends && has_removed_device(p) &&
	    lost_files_find(w->asked->d, p->f, true, &lost))
		return folders_failed(say, EXIT_FALSE,
				      "%sNo other computer is left. Run: peerfs status", lost.text);
	if (has_open_offer(p->f->host))
		return folders_failed(say, EXIT_FALSE,
				      "nothing to wait for: no computer has accepted the "
				      "invitation to \"%s\" yet. Run: peerfs status %s",
				      p->f->name, p->f->name);
	return folders_failed(
		say, EXIT_FALSE,
		"nothing to wait for: \"%s\" has no other member. Run: peerfs invite %s",
		p->f->name, p->f->name);
}

static enum exits test_goal(struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;
	const struct inode_id file = p->s.type == TYPE_FILE ? p->s.id : (struct inode_id){0, 0};

	if (!w->goal->needs_members)
		return w->goal->test(w, say);
	if (!p->others)
		return refuse_alone(w, say);
	if (w->goal->sends && databases_are_stuck(p->f->host, file, "wait", say))
		return EXIT_FALSE;
	const enum exits x = p->loading ? EXIT_TIME : w->goal->test(w, say);

	if (x == EXIT_TIME && p->paused)
		return folders_failed(say, EXIT_FALSE,
				      "cannot wait: \"%s\" is paused. Run: peerfs resume %s",
				      p->f->name, p->f->name);
	return x;
}

static bool is_over(void *wait)
{
	struct wait *w = wait;

	spot_refresh(w->spot);
	w->result = test_goal(w, &w->asked->say);
	return w->result != EXIT_TIME;
}

static bool wait_until(struct wait *w, bool (*test)(void *wait), uint64_t timeout_ms)
{
	const struct eventcount_limits limits = {
		.timeout_ms = timeout_ms, .rest_ms = REST_MS, .expensive = true};

	return host_wait(w->spot->f->host, limits, test, w);
}

/* Fail if this device's changes are quarantined.  They are not in the tree that others confirm. */
static enum exits refuse_undecided(const struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;

	host_lock(p->f->host);
	const bool has_undecided =
		loss_has_undecided(host_node(p->f->host), &w->asked->d->device.pub);

	host_unlock(p->f->host);
	if (!has_undecided)
		return EXIT_DONE;
	return folders_failed(
		say, EXIT_FALSE,
		"cannot wait: this computer may have the only copy of its quarantined changes in "
		"\"%s\". Have an admin accept or reject them. To see them, run: peerfs status",
		p->f->name);
}

/* ---- copies ---- */

static enum exits explain_shortage(struct wait *w, uint32_t keepers, struct folders_say *say)
{
	const struct spot_of *p = w->spot;
	const uint32_t copies = w->copies;

	if (keepers < copies)
		return folders_failed(say, EXIT_FALSE,
				      "cannot wait for %s: \"%s\" has too few other full copies. "
				      "On another computer, run: peerfs keep %s all",
				      format_count(copies, "copy", "copies").text, p->f->name,
				      p->f->name);
	if (w->demand == GRADE_PASSED) /* Only a keeper's check is missing, which needs no space. */
		return EXIT_TIME;
	uint32_t awaited = 0;

	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		if (!m->is_full)
			continue;
		if (w->awaits_room && m->role != ROLE_HELPER) /* A helper thins nothing. */
			awaited++;
		else if (--keepers < copies)
			return folders_failed(say, EXIT_FALSE,
					      "cannot wait for %s: %s is full. To see its limits, "
					      "run on %s: peerfs status",
					      format_count(copies, "copy", "copies").text, m->name,
					      m->name);
	}
	w->has_full_keeper = keepers < copies + awaited;
	return EXIT_TIME;
}

static bool has_enough_names(const struct wait *w, const struct node_keeping *k)
{
	const struct shown *top = &w->spot->s;

	if (top->type == TYPE_FILE)
		return true;
	/* A directory does not wait for the contents of the rest of the folder. */
	return (inode_equal(top->id, INODE_ROOT) ? k->current : k->with_names) >= w->copies;
}

/* Return true if a search may show that waiting is pointless, while names are missing anyway. */
static bool may_find_obstacle(const struct wait *w)
{
	const struct spot_of *p = w->spot;

	if (!w->has_searched || w->shortage.path[0])
		return true;
	for (const struct node_member *m = p->members; m < p->members + p->count; m++)
		if (m->is_full)
			return true;
	return false;
}

static bool has_enough_sealed_copies(const struct wait *w)
{
	struct host *h = w->spot->f->host;
	struct node_keeping k;

	host_lock(h);
	node_keeping(host_node(h), &k);
	const uint32_t failing = grade_count_failing(host_node(h), w->demand, w->silent);

	host_unlock(h);
	return k.with_names >= w->copies + failing;
}

static enum exits test_copies(struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;
	const struct shortage_query query = {p->f->host, w->copies, w->demand, w->silent};
	struct node_keeping k;

	w->has_full_keeper = false;
	if (shortage_is_ruled_out(&query, &k))
		return refuse_undecided(w, say);
	if (k.keepers < w->copies)
		return explain_shortage(w, k.keepers, say);
	if (w->is_personal)
		return has_enough_sealed_copies(w) ? refuse_undecided(w, say) : EXIT_TIME;
	if (!has_enough_names(w, &k) && !may_find_obstacle(w))
		return EXIT_TIME;
	const enum err e = shortage_find(&query, &p->s, &w->shortage);

	w->has_searched = true;
	if (e)
		return folders_failed(say, EXIT_FAILED, "cannot count the copies of \"%s\": %s",
				      p->f->name, err_text(e));
	if (w->shortage.is_found)
		return explain_shortage(w, w->shortage.assigned, say);
	return has_enough_names(w, &k) ? refuse_undecided(w, say) : EXIT_TIME;
}

static bool has_passed(void *wait)
{
	struct wait *w = wait;

	silence_update(&w->silence, w->asked->d->loop, w->keepers_had_time);
	return is_over(w);
}

static bool is_check_over(void *wait)
{
	struct wait *w = wait;
	struct host *h = w->spot->f->host;

	host_lock(h);
	const bool have_all_answered = !grade_find_checking(host_node(h), w->silent);

	host_unlock(h);
	return has_passed(w) || have_all_answered;
}

static uint64_t check_limit_ms(const struct wait *w)
{
	const uint64_t left_ms = (uint64_t)clock_timeout_ms(w->deadline_usec);

	return MIN(MAX(left_ms, CHECK_MIN_MS), CHECK_MAX_MS);
}

/* Name a keeper whose check has not finished, if nothing else is missing. */
static void note_unfinished_check(struct wait *w)
{
	const struct spot_of *p = w->spot;

	w->demand = GRADE_USABLE;
	if (test_copies(w, &w->asked->say))
		return;
	host_lock(p->f->host);
	const struct device_id *keeper = grade_find_checking(host_node(p->f->host), w->silent);

	for (const struct node_member *m = p->members; keeper && m < p->members + p->count; m++)
		if (device_equal(&m->device, keeper))
			memcpy(w->checking, m->name, sizeof(w->checking));
	host_unlock(p->f->host);
}

static enum exits confirm_copies(struct wait *w, struct folders_say *say)
{
	struct folder *f = w->spot->f;

	assert(w->result == EXIT_DONE); /* The promises suffice. */
	if (json_is_false(json_object_get(w->asked->parameters, "check")))
		return EXIT_DONE;
	const enum err e = host_step(f->host, &(struct event){.kind = EV_CHECK_KEEPERS});

	if (e && health_require(f, say))
		return EXIT_FALSE;
	if (e)
		return folders_failed(say, exits_of(e),
				      "cannot check the full copies of \"%s\": %s", f->name,
				      err_text(e));
	const uint64_t limit_ms = check_limit_ms(w), silence_ms = MIN(limit_ms, SILENCE_MS);

	silence_begin(&w->silence, w->asked->d->loop, f);
	w->demand = GRADE_PASSED;
	w->silent = &w->silence.keepers;
	w->keepers_had_time = false;
	if (!wait_until(w, is_check_over, silence_ms)) {
		w->keepers_had_time = true;
		(void)wait_until(w, is_check_over, limit_ms - silence_ms);
	}
	if (w->result == EXIT_TIME && clock_usec() < w->deadline_usec)
		(void)wait_until(w, has_passed, REQUEST_MS); /* A program may have written. */
	if (w->result == EXIT_TIME)
		note_unfinished_check(w);
	return w->result;
}

/* ---- the other goals ---- */

/* Return EXIT_DONE once a helper has this device's changes, and can be asked about the contents. */
static enum exits test_helper(struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;
	bool any = false;

	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		if (m->role != ROLE_HELPER || m->self)
			continue;
		any = true;
		if (!m->connected || m->lacks)
			continue;
		/* One file does not wait for other writes. */
		if (p->idle || p->s.type == TYPE_FILE)
			return refuse_undecided(w, say);
	}
	return any ? EXIT_TIME
		   : folders_failed(say, EXIT_FALSE,
				    "cannot wait for a helper: \"%s\" has none. Run: peerfs invite "
				    "%s --role helper --print",
				    p->f->name, p->f->name);
}

static bool is_never_over(void *arg)
{
	(void)arg;
	return false;
}

/* A pass is expensive for both devices, so a pause follows one that finds blocks missing. */
static enum exits confirm_helper(struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;
	const struct eventcount_limits pause = {.timeout_ms = REQUEST_MS / 2,
						.rest_ms = REQUEST_MS / 2};
	const enum exits x = deposit_check(p->f, &p->s, p->members, p->count, say);

	if (x == EXIT_TIME)
		(void)host_wait(p->f->host, pause, is_never_over, NULL);
	return x;
}

static enum exits test_evicted(struct wait *w, struct folders_say *say)
{
	struct folder *f = w->spot->f;

	if (host_is_evicting(f->host))
		return EXIT_TIME;
	struct reclaim *reclaim = host_reclaimer(f->host);
	/* An earlier failure may be over, and a retry is not due yet. */
	const enum err e = reclaim_error(reclaim) ? reclaim_now(reclaim) : ERR_OK;

	if (!e || reclaim_usage(reclaim).dead <= HOLE_EDGES_BYTES)
		return EXIT_DONE;
	return folders_failed(say, exits_of(e),
			      "cannot free all the space of the evicted contents: %s. The daemon "
			      "keeps trying. To see the result, run: peerfs status %s",
			      err_text(e), f->name);
}

static enum exits test_fetched(struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;

	(void)say;
	if (!p->keeping.errands)
		return EXIT_DONE;
	if (p->keeping.wants && !p->connected) /* The command names what could not be fetched. */
		return EXIT_DONE;
	return EXIT_TIME;
}

static bool is_pushed(struct spot_of *p)
{
	if (p->s.type != TYPE_FILE)
		return p->idle && p->served;
	host_lock(p->f->host);
	const bool is = node_is_pushed(host_node(p->f->host), spot_inode(p));

	host_unlock(p->f->host);
	return is;
}

static enum exits test_pushed(struct wait *w, struct folders_say *say)
{
	struct spot_of *p = w->spot;
	const enum exits x = guard_check_pushed(p->f, p->members, p->count, say);

	if (x == EXIT_FALSE)
		return x;
	return !x && is_pushed(p) ? EXIT_DONE : EXIT_TIME;
}

static bool has_all_changes(const struct spot_of *p)
{
	if (p->counts.waiting_bundles) /* Changes have arrived, but are not applied yet. */
		return false;
	if (!p->settled) /* The tree is being rebuilt. */
		return false;
	if (!p->connected) /* Nobody can say what is new. */
		return false;
	return p->heard == p->connected;
}

/* Return true if kept or pinned files are being fetched, or wait for an unmetered connection. */
static bool has_downloads(const struct spot_of *p)
{
	return p->keeping.fetching || p->keeping.has_postponed;
}

static enum exits test_pulled(struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;
	const bool lacks_contents = has_downloads(p) || p->keeping.lacking;

	if (lacks_contents && p->keeping.no_room)
		return folders_failed(say, EXIT_FALSE,
				      "cannot fetch pinned or kept files: the disk of %s "
				      "has too little free space. Free some, lower "
				      "keep_free, or run: peerfs store move %s DIR",
				      p->f->store, p->f->name);
	return !lacks_contents && has_all_changes(p) ? EXIT_DONE : EXIT_TIME;
}

static enum exits confirm_answer(struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;

	(void)say;
	if (!p->others)
		return EXIT_DONE;
	if (!silence_await_answer(w->asked->d->loop, p->members, p->count,
				  MIN(check_limit_ms(w), SILENCE_MS)))
		return EXIT_TIME;
	(void)is_over(w); /* The member may have announced changes before its answer. */
	return w->result;
}

/* Return true if files are outdated because they keep changing, and have them fetched. */
static bool fetch_rewritten(struct host *h)
{
	host_lock(h);
	const bool any = node_downloads_next_rewritten(host_node(h), &(struct inode_id){0, 0});

	host_unlock(h);
	if (any)
		host_await_rewritten(h);
	return any;
}

/* The command decides when waiting is pointless, because it knows the problems. */
static enum exits test_ready(struct wait *w, struct folders_say *say)
{
	const struct spot_of *p = w->spot;

	(void)say;
	if (!p->others)
		return EXIT_DONE;
	if (fetch_rewritten(p->f->host))
		return EXIT_TIME;
	if (!pending_is_flushed(p->f->host, w->began_usec))
		return EXIT_TIME;
	if (p->loading || !has_all_changes(p))
		return EXIT_TIME;
	host_lock(p->f->host);
	const struct node_missing missing = node_missing_get(host_node(p->f->host));

	host_unlock(p->f->host);
	return node_missing_is_none(&missing) ? EXIT_DONE : EXIT_TIME;
}

static void scan_uploads(struct wait *w)
{
	const struct spot_of *p = w->spot;

	if (p->connected && !pending_is_flushed(p->f->host, w->began_usec))
		pending_scan(w->asked->d, p->f, p->members, p->count);
}

/* Ask the helpers once about the saved files.  This sends no open file. */
static enum exits test_scanned(struct wait *w, struct folders_say *say)
{
	(void)say;
	pending_scan(w->asked->d, w->spot->f, w->spot->members, w->spot->count);
	return EXIT_DONE;
}

/* Give up on lost files, but only after all others have arrived: a backup may follow. */
static void give_up_lost_files(struct wait *w)
{
	const struct spot_of *p = w->spot;

	if (p->loading) /* The list of files is not complete. */
		return;
	if (has_downloads(p))
		return;
	if (!has_all_changes(p))
		return;
	if (!p->keeping.lacking || !has_removed_device(p)) /* This saves the walk. */
		return;
	if (!lost_files_find(w->asked->d, p->f, false, &w->lost))
		return;
	w->result = EXIT_DONE; /* The other folders are still awaited. */
}

/* ---- the method ---- */

/* Any other name means "pulled". */
static const struct goal *find_goal(const char *name)
{
	static const struct goal goals[] = {
		{"pulled", test_pulled, confirm_answer, give_up_lost_files, .needs_members = true,
		 .downloads = true},
		{"ready", test_ready, confirm_answer, scan_uploads, .downloads = true,
		 .flushes = true},
		{"scanned", test_scanned, .needs_members = false},
		{"pushed", test_pushed, .needs_members = true, .sends = true},
		{"copies", test_copies, confirm_copies, .needs_members = true, .sends = true},
		{"helper", test_helper, confirm_helper, .needs_members = true, .sends = true},
		{"fetched", test_fetched, .needs_members = false},
		{"evicted", test_evicted, .needs_members = false},
	};

	for (size_t i = 0; i < ARRAY_LEN(goals); i++)
		if (strcmp(name, goals[i].name) == 0)
			return &goals[i];
	return &goals[0];
}

static enum exits wait_for_goal(struct wait *w, struct folders_say *say)
{
	struct folder *f = w->spot->f;

	if (w->goal->downloads)
		host_await_downloads(f->host);
	if (w->goal->sends && !w->spot->idle)
		(void)host_settle(f->host, 0);
	if (w->goal->flushes && w->spot->others)
		pending_flush(f->host, w->began_usec);
	if (wait_until(w, is_over, REQUEST_MS))
		return w->result || !w->goal->confirm ? w->result : w->goal->confirm(w, say);
	if (health_require(f, say)) /* A folder that has stopped makes no progress. */
		return EXIT_FALSE;
	w->result = EXIT_TIME;
	if (w->goal->stalled)
		w->goal->stalled(w);
	return w->result;
}

/* Return true if a request names a personal file that gets sealed copies. */
static bool names_personal_file(const struct asked *a, struct folder *f)
{
	const char *slash = strrchr(a->rest, '/');
	struct mount_why why;

	if (!envfile_gets_copy(bytes_text(slash ? slash + 1 : a->rest)))
		return false;
	return !folders_why(a->d, f, a->rest, &why) && why.entry.private &&
	       (why.ruling.is_personal || why.ruling.is_named_personal);
}

static enum exits wait_for_folder(struct wait *w, struct folder *f)
{
	struct asked *a = w->asked;
	auto_free struct spot_of *p = NULL;

	w->is_personal = w->goal->test == test_copies && names_personal_file(a, f);
	enum exits x = spot_in(a->d, f, w->is_personal ? "" : a->rest, &p, &a->say);

	if (!p)
		return x;
	w->spot = p;
	w->demand = GRADE_USABLE;
	w->silent = NULL;
	x = wait_for_goal(w, &a->say);
	w->spot = NULL;
	w->awaited = p->keeping.wants;
	if (x == EXIT_TIME && w->goal->needs_members &&
	    loop_own_removal(a->d->loop, f) == REMOVAL_REVOKED)
		return folders_failed(
			&a->say, EXIT_FALSE,
			"cannot wait: this computer was revoked from \"%s\". Run: peerfs status %s",
			f->name, f->name);
	return x;
}

static uint64_t deadline_of(const struct asked *a)
{
	if (!json_is_integer(json_object_get(a->parameters, "timeout_ms")))
		return UINT64_MAX;
	const json_int_t ms = MAX(method_integer(a, "timeout_ms"), 0);

	return clock_usec() + (uint64_t)MIN(ms, INT32_MAX) * 1000;
}

/* The client passes "began_usec" from each reply to its next request. */
static uint64_t beginning_of(const struct asked *a)
{
	const uint64_t given = field_number(a->parameters, "began_usec"), now = clock_usec();

	return given ? MIN(given, now) : now;
}

/* The client passes "resume" from each reply to its next request.  It affects only the cost. */
static void read_resume(struct wait *w)
{
	const char *text = method_text(w->asked, "resume");
	char *path = w->shortage.path;
	size_t len = 0;

	w->has_searched = text && base64_decode(bytes_text(text), (uint8_t *)path,
						sizeof(w->shortage.path) - 1, &len);
	path[w->has_searched ? len : 0] = 0;
}

static void write_resume(const struct wait *w, json_t *reply)
{
	char text[sizeof(w->shortage.path) / 3 * 4 + 4];

	base64_encode(bytes_text(w->shortage.path), text, sizeof(text));
	field_set_text(reply, "resume", text);
}

static enum exits wait_for_folders(struct wait *w)
{
	struct asked *a = w->asked;
	enum exits x = EXIT_DONE;
	struct folder *f;

	if (a->folder)
		x = wait_for_folder(w, a->folder);
	for (uint32_t k = 0; !x && !a->folder && (f = loop_at(a->d->loop, k)); k++) {
		if (!guest_list_is_hidden(a->d, f)) /* A guest is often away. */
			x = wait_for_folder(w, f);
		loop_put(a->d->loop, f);
	}
	if (!x && w->lost.text[0])
		return folders_failed(&a->say, EXIT_FALSE,
				      "%sEverything else has arrived. Run: peerfs status",
				      w->lost.text);
	a->result = json_pack("{s:b, s:I}", "done", !x, "pieces_awaited", (json_int_t)w->awaited);
	if (x == EXIT_TIME && w->has_full_keeper)
		field_set_flag(a->result, "keeper_full", true);
	if (w->checking[0])
		tell_put(a->result, "checking", w->checking);
	if (w->goal->flushes)
		field_set_number(a->result, "began_usec", w->began_usec);
	if (w->goal->flushes && a->folder)
		tell_put(a->result, "folder", a->folder->name);
	if (x == EXIT_TIME && w->has_searched)
		write_resume(w, a->result);
	return x == EXIT_TIME ? EXIT_DONE : x;
}

static enum exits on_wait(struct asked *a)
{
	const char *what = method_text(a, "what");

	if (!what)
		return method_lacks(a, "what");
	struct wait *w = calloc(1, sizeof(*w)); /* too large for the stack */

	if (!w)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	w->asked = a;
	w->goal = find_goal(what);
	w->copies = (uint8_t)method_integer(a, "copies");
	w->awaits_room = field_flag(a->parameters, "awaits_room");
	w->deadline_usec = deadline_of(a);
	w->began_usec = beginning_of(a);
	read_resume(w);
	const enum exits x = wait_for_folders(w);

	free(w);
	return x;
}

const struct method wait_methods[] = {
	{"wait", BY_PATH | OR_ALL | NAMES_SKIPPED | OWN_WAIT, on_wait, KEEPS_DATA},
	{0},
};
