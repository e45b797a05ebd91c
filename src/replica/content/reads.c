// SPDX-License-Identifier: MIT
/*
 * reads.c - see reads.h
 *
 * I1  a parked read waits for at least one piece, and has a deadline
 * I2  the parked reads are a list in order of their coming; with one timeout, the first is due
 * first but for those parked while nobody was connected, so all deadlines are looked at
 * I3  the bytes that extend a read are limited, so a peer cannot hold it by sending other things
 * I4  only those bytes extend a read: its deadline never passes its limit
 */
#include "replica/content/reads.h"
#include "base/duration.h"
#include "replica/content/loads.h"
#include "replica/content/overtaken.h"
#include "replica/content/read_wait.h"

#define SCAN_NEAR_BYTES (8u << 20)
#define HANG_UPS_MAX 32 /* members that are awaited at once: all of a full mesh */

struct parked {
	uint64_t tag, deadline, file;
	struct span span; /* of the file */
	uint64_t limit; /* the end of its read_timeout */
	uint64_t report; /* the number of the last report of progress that it has counted */
	uint64_t received, owed; /* bytes in those reports; the largest debt of their peers */
	struct inode_id inode;
	struct dot version;
	uint32_t lacks;
	uint32_t refused; /* of those blocks, the ones that no connected member has */
	bool damaged; /* some of it was here */
	enum read_purpose purpose;
	struct parked *prev, *next;
};
struct failure {
	struct inode_id inode;
	enum err err;
	int64_t wall_ms;
};
struct hang_up {
	struct device_id member;
	uint64_t until; /* 0: the entry is free */
};
struct reads {
	struct content *content;
	struct fetch *fetch;
	struct ahead *siblings;
	uint64_t timeout_usec, due;
	uint64_t reports; /* calls of reads_note_progress() */
	uint64_t alone_deadline, outage_until; /* the former is valid until the latter */
	bool is_searching; /* reads_set_searching() */
	bool is_offline; /* reads_set_offline() */
	struct hang_up hang_ups[HANG_UPS_MAX];
	bool (*is_absent)(void *arg, const struct device_id *device); /* reads_set_members() */
	void *members_arg;
	uint64_t ahead_max, scanned_size; /* bytes */
	uint64_t scanned_file, scanned_to; /* the last file that was read, and how far */
	struct parked *first, *last;
	uint32_t count;
	struct failure failures[READS_FAILURES];
	uint32_t failures_next;
	struct failed_reads failed_versions;
	struct view *names; /* NULL: none are told */
	bool (*damaged)(void *arg, const struct hash *name); /* or NULL */
	void *arg;
	uint64_t said_since; /* lines to the log since then */
	uint32_t said;
	/* room for one call, which finds nothing in it */
	struct missing missing[NODE_PIECES_MAX];
	struct piece ahead[NODE_PIECES_MAX];
};

struct reads *reads_new(struct content *c, struct fetch *f, struct ahead *a, uint32_t timeout_ms)
{
	struct reads *r = malloc(sizeof(*r));

	if (!r)
		return NULL;
	memset(r, 0, offsetof(struct reads, missing));
	r->content = c;
	r->fetch = f;
	r->siblings = a;
	r->is_offline = true;
	r->timeout_usec = (uint64_t)timeout_ms * 1000;
	fetch_set_read_timeout(f, r->timeout_usec);
	r->due = r->ahead_max = UINT64_MAX;
	return r;
}

void reads_names(struct reads *r, struct view *names,
		 bool (*damaged)(void *arg, const struct hash *name), void *arg)
{
	r->names = names;
	r->damaged = damaged;
	r->arg = arg;
}

void reads_set_members(struct reads *r,
		       bool (*is_absent)(void *arg, const struct device_id *device), void *arg)
{
	r->is_absent = is_absent;
	r->members_arg = arg;
}

void reads_free(struct reads *r)
{
	while (r && r->first) {
		struct parked *p = r->first;
		r->first = p->next;
		free(p);
	}
	if (r)
		failed_reads_fini(&r->failed_versions);
	free(r);
}

static struct parked *find(const struct reads *r, uint64_t tag)
{
	struct parked *p = r->first;

	while (p && p->tag != tag)
		p = p->next;
	return p;
}

static void unpark(struct reads *r, struct parked *p)
{
	if (p->prev)
		p->prev->next = p->next;
	else
		r->first = p->next;
	if (p->next)
		p->next->prev = p->prev;
	else
		r->last = p->prev;
	free(p);
	r->count--;
}

static void note_failure(struct reads *r, const struct step *s, const struct parked *p, enum err e)
{
	r->failures[r->failures_next++ % READS_FAILURES] =
		(struct failure){p->inode, e, s->wall_ms};
	if (p->purpose == READ_OPTIONAL_PROBE) /* Its program will not save defaults. */
		return;
	failed_reads_note_failure(&r->failed_versions, p->version, s->now);
	loads_note_miss(content_loads(r->content), p->file);
}

const struct failed_reads *reads_failed_versions(const struct reads *r)
{
	return &r->failed_versions;
}

bool reads_failed_since(const struct reads *r, struct inode_id inode, int64_t wall_ms)
{
	for (uint32_t k = 0; k < MIN(r->failures_next, (uint32_t)READS_FAILURES); k++) {
		const struct failure *f = &r->failures[k];

		if (f->wall_ms >= wall_ms && inode_equal(f->inode, inode))
			return true;
	}
	return false;
}

bool reads_last_failure(const struct reads *r, struct inode_id inode, enum err *e, int64_t *wall_ms)
{
	for (uint32_t k = r->failures_next; k > 0 && r->failures_next - k < READS_FAILURES; k--) {
		const struct failure *f = &r->failures[(k - 1) % READS_FAILURES];
		if (!inode_equal(f->inode, inode))
			continue;
		*e = f->err;
		*wall_ms = f->wall_ms;
		return true;
	}
	return false;
}

/* Into the log, a few at a time: whoever searches a tree offline fails at every file of it. */
static void say_failure(struct reads *r, struct step *s, struct inode_id inode, enum err e)
{
	char path[READS_PATH_SHOWN];
	const char *shown = "a file whose path is unknown or too long";

	if (s->now - r->said_since >= READS_SAY_USEC) {
		r->said_since = s->now;
		r->said = 0;
	}
	if (r->said++ >= READS_SAY_MAX)
		return;
	if (r->names && !view_path(r->names, inode, path, sizeof(path))) {
		for (char *c = path; *c; c++) /* names are bytes; a log is lines */
			if ((unsigned char)*c < 0x20 || *c == 0x7f)
				*c = '?';
		shown = path;
	}
	step_report(s, true, "a read of %s failed: %s. To see who is connected, run: peerfs peers",
		    shown, err_text(e));
	if (!s->acts->bad)
		s->acts->at[s->acts->count - 1].report.unreadable = inode;
}

/* The read is over as parked: let the front ask again, or fail it. */
static void wake(struct reads *r, struct step *s, struct parked *p, enum err err)
{
	struct action *a = step_act(s, ACT_READ_AGAIN);

	err = err && p->damaged ? ERR_DAMAGED : err;
	if (a) {
		a->read.tag = p->tag;
		a->read.err = err;
	}
	if (err) {
		note_failure(r, s, p, err);
		say_failure(r, s, p->inode, err);
		fetch_leave(r->fetch, (struct waiter){WAITER_READ, p->tag});
	}
	unpark(r, p);
}

/* Return the deadline of a read while no device is connected. */
static uint64_t join_outage(struct reads *r, uint64_t now)
{
	if (now >= r->outage_until)
		r->alone_deadline = now + READS_ALONE_USEC;
	r->outage_until = now + READS_OUTAGE_USEC;
	return MAX(r->alone_deadline, now);
}

/* Return until when a read may wait for a member that is not connected, or 0. */
static uint64_t find_patience(const struct reads *r, uint64_t now)
{
	uint64_t restart_until = 0;

	for (const struct hang_up *h = r->hang_ups; h < r->hang_ups + HANG_UPS_MAX; h++)
		if (h->until > MAX(now, restart_until) && r->is_absent(r->members_arg, &h->member))
			restart_until = h->until;
	const struct read_wait_facts facts = {.timeout_usec = r->timeout_usec,
					      .is_searching = r->is_searching,
					      .is_offline = r->is_offline,
					      .has_absent_member =
						      r->is_absent(r->members_arg, NULL),
					      .has_recent_hang_up = restart_until != 0};

	switch (read_wait_judge(&facts)) {
	case READ_WAIT_FOR_SEARCH:
	case READ_WAIT_BY_SETTING:
		return UINT64_MAX;
	case READ_WAIT_FOR_RESTART:
		return restart_until;
	case READ_WAIT_OFFLINE:
	case READ_WAIT_ALL_CONNECTED:
	case READ_WAIT_NOBODY_EXPECTED:
		break;
	}
	return 0;
}

/* patience is the result of find_patience().  It matters only if no peer can answer the read. */
static void set_deadline(struct reads *r, struct parked *p, uint64_t patience, uint64_t now)
{
	uint64_t deadline = UINT64_MAX;

	if (p->refused)
		deadline = patience;
	else if (!fetch_peers(r->fetch) && patience != UINT64_MAX)
		deadline = MAX(patience, join_outage(r, now));
	p->deadline = MIN(deadline, p->limit); /* I4 */
	r->due = MIN(r->due, p->deadline);
}

/* Request the missing blocks of a read.  Fails only if it could request none. */
static enum err want_blocks(struct reads *r, struct parked *p, const struct sink *sink)
{
	for (uint32_t k = 0; k < sink->missing_count; k++) {
		struct waiter who = {WAITER_READ, p->tag};
		enum err e = fetch_want(r->fetch, &sink->missing[k], FETCH_DEMAND, who);
		if (e && !p->lacks)
			return e;
		if (e)
			break; /* asked again for the rest when these are here */
		p->lacks++;
		p->damaged |= r->damaged && r->damaged(r->arg, &sink->missing[k].name);
	}
	return ERR_OK;
}

static enum err park(struct reads *r, struct step *s, const struct event *ev,
		     const struct content_range *range, const struct sink *sink)
{
	struct parked *p = r->count < READS_PARKED_MAX ? calloc(1, sizeof(*p)) : NULL;

	if (!p)
		return fail(ERR_FULL);
	p->tag = ev->read.tag;
	p->purpose = ev->read.purpose;
	p->file = range->file;
	p->span = (struct span){ev->read.off, ev->read.len};
	p->inode = range->inode;
	p->version = range->version;
	p->limit = s->now + r->timeout_usec;
	set_deadline(r, p, fetch_peers(r->fetch) ? 0 : find_patience(r, s->now), s->now);
	p->prev = r->last;
	if (r->last)
		r->last->next = p;
	else
		r->first = p;
	r->last = p;
	r->count++;
	const enum err e = want_blocks(r, p, sink);

	if (e)
		unpark(r, p);
	return e ? e : ERR_AGAIN;
}

/* Nobody waits for it.  *known: up to there nodes are here. */
static enum err want_span(struct reads *r, uint64_t file, uint64_t reader, struct span span,
			  uint64_t *known)
{
	struct sink sink = {.pieces = r->ahead,
			    .max = NODE_PIECES_MAX,
			    .missing = r->missing,
			    .missing_max = NODE_PIECES_MAX,
			    .stream = fetch_stream(r->fetch)};
	struct content_range range = {.file = file, .off = span.off, .len = span.len};
	enum err e = content_map(r->content, &range, &sink);

	*known = sink.blind ? span.off + sink.seen : UINT64_MAX;
	for (uint32_t k = 0; k < sink.missing_count && !e; k++)
		e = fetch_want(r->fetch, &sink.missing[k], FETCH_AHEAD,
			       (struct waiter){WAITER_AHEAD, reader});
	return e;
}

/* The reads of a scan arrive out of order on a busy machine.  A file therefore counts as scanned
 * from its start, until a read lies far from the others. */
static void note_scan(struct reads *r, const struct event *ev, uint64_t size, bool sequential)
{
	const uint64_t off = ev->read.off;

	if (ev->read.file != r->scanned_file) {
		r->scanned_file = ev->read.file;
		r->scanned_size = size;
		r->scanned_to = 0;
	}
	const bool near = MAX(off, r->scanned_to) - MIN(off, r->scanned_to) <= SCAN_NEAR_BYTES;

	r->scanned_size = sequential || (near && r->scanned_size) ? size : 0;
	r->scanned_to = near ? MAX(off, r->scanned_to) : off;
}

/* Want what a reader will read next, of this file and of those beside it. */
static enum err fetch_ahead(struct reads *r, const struct step *s, const struct event *ev,
			    struct inode_id inode, bool absent)
{
	struct span spans[PATTERN_STRIDES_MAX];
	uint64_t size = 0, known;
	const struct span read = {ev->read.off, ev->read.len};
	struct streams *streams = content_streams(r->content, ev->read.file, &size);

	if (!streams)
		return ERR_OK;
	const uint32_t count = streams_read(streams, r->fetch, read, size, spans);
	struct pattern *p = &streams->at[0].pattern;
	enum err e = ERR_OK;

	if (!fetch_peers(r->fetch))
		return ERR_OK;
	if (absent || count)
		note_scan(r, ev, size, p->window > PATTERN_NEAR);
	e = ahead_read(r->siblings, s, inode, read, size, absent);
	for (uint32_t k = 0; k < count && !e; k++) {
		const uint64_t lead = spans[k].off - MIN(spans[k].off, ev->read.off);
		const uint64_t max =
			p->window ? r->ahead_max - MIN(r->ahead_max, lead) : UINT64_MAX;
		if (spans[k].len > max) {
			spans[k].len = max;
			pattern_again_from(p, spans[k].off + max);
		}
		e = want_span(r, ev->read.file, streams->at[0].reader, spans[k], &known);
		pattern_again_from(p, known);
	}
	return e == ERR_FULL ? ERR_OK : e;
}

void reads_limit_ahead(struct reads *r, uint64_t bytes)
{
	r->ahead_max = bytes;
}

uint64_t reads_scanned_size(const struct reads *r)
{
	return r->scanned_size;
}

static void note_streamed(const struct sink *sink, uint64_t now)
{
	for (uint32_t k = 0; sink->stream && k < sink->count; k++) {
		const struct piece *p = &sink->pieces[k];
		if (p->kind == PIECE_INLINE && p->entry.len)
			streambuf_read(sink->stream, &p->entry.name,
				       p->from + p->len == p->entry.len, now);
	}
}

/* A probe that succeeds is no read of the version, and says nothing about what is read next. */
static enum err probe(struct reads *r, struct step *s, const struct event *ev)
{
	struct content_range range = {
		.file = ev->read.file, .off = ev->read.off, .len = ev->read.len};
	struct sink sink = {.pieces = r->ahead,
			    .max = NODE_PIECES_MAX,
			    .missing = r->missing,
			    .missing_max = NODE_PIECES_MAX,
			    .stream = fetch_stream(r->fetch)};
	const enum err e = content_map(r->content, &range, &sink);

	assert(ev->read.tag && !ev->read.polite);
	if (e || !sink.missing_count)
		return e;
	return find(r, ev->read.tag) ? ERR_AGAIN : park(r, s, ev, &range, &sink);
}

enum err reads_read(struct reads *r, struct step *s, struct event *ev)
{
	if (ev->read.purpose != READ_CONTENTS)
		return probe(r, s, ev);
	struct content_range range = {
		.file = ev->read.file, .off = ev->read.off, .len = ev->read.len};
	struct sink sink = {.pieces = ev->read.pieces,
			    .max = NODE_PIECES_MAX,
			    .missing = r->missing,
			    .missing_max = NODE_PIECES_MAX,
			    .stream = fetch_stream(r->fetch)};
	enum err e = content_map(r->content, &range, &sink);

	if (e)
		return e;
	if (sink.missing_count) {
		if (ev->read.polite) /* No device was asked, so none has failed. */
			return fail(ERR_UNREACHABLE);
		loads_note_miss(content_loads(r->content), range.file); /* It may be interrupted. */
		if (!ev->read.tag || find(r, ev->read.tag))
			return ERR_AGAIN;
		if (!fetch_is_wanted(r->fetch, &sink.missing[0].name))
			ahead_missed(r->siblings, range.inode);
		e = park(r, s, ev, &range, &sink);
	} else {
		ev->read.count = sink.count;
		ev->read.len = (uint32_t)sink.len;
		ev->read.more = sink.full;
		note_streamed(&sink, s->now);
		if (ev->read.polite) /* It must not start a download of what follows. */
			return ERR_OK;
		overtaken_note_read(r->content, ev->read.file);
		failed_reads_note_success(&r->failed_versions, range.version);
	}
	enum err e2 = fetch_ahead(r, s, ev, range.inode, sink.missing_count > 0);
	return e ? e : e2;
}

bool reads_file(const struct reads *r, uint64_t tag, struct inode_id *ret)
{
	const struct parked *p = find(r, tag);

	if (p)
		*ret = p->inode;
	return p;
}

bool reads_wait_for(const struct reads *r, struct inode_id file)
{
	for (const struct parked *p = r->first; p; p = p->next)
		if (inode_equal(p->inode, file))
			return true;
	return false;
}

void reads_cancel(struct reads *r, uint64_t tag)
{
	struct parked *p = find(r, tag);

	if (!p)
		return;
	if (p->purpose == READ_PROBE) /* The open fails, so its program has loaded nothing. */
		loads_note_miss(content_loads(r->content), p->file);
	fetch_leave(r->fetch, (struct waiter){WAITER_READ, tag});
	unpark(r, p);
}

void reads_settled(struct reads *r, struct step *s, uint64_t tag, enum err err)
{
	struct parked *p = find(r, tag);

	if (!p)
		return;
	if (err || --p->lacks == 0)
		wake(r, s, p, err);
}

/* Decide again how long each read waits, because the reasons have changed. */
static void review_deadlines(struct reads *r, struct step *s)
{
	const uint64_t patience = r->first ? find_patience(r, s->now) : 0;

	for (struct parked *p = r->first, *next; p; p = next) {
		next = p->next;
		set_deadline(r, p, patience, s->now);
		if (p->refused && p->deadline <= s->now)
			wake(r, s, p, ERR_UNREACHABLE);
	}
}

/* Let all reads share a new short wait, if this device is alone. */
static void begin_outage(struct reads *r)
{
	if (!fetch_peers(r->fetch))
		r->outage_until = 0;
}

void reads_note_hang_up(struct reads *r, const struct device_id *member, uint64_t now)
{
	struct hang_up *entry = r->hang_ups;

	for (struct hang_up *h = r->hang_ups; h < r->hang_ups + HANG_UPS_MAX; h++) {
		if (device_equal(&h->member, member)) {
			entry = h;
			break;
		}
		if (h->until < entry->until)
			entry = h;
	}
	*entry = (struct hang_up){*member, now + r->timeout_usec};
}

void reads_peer_gone(struct reads *r, struct step *s)
{
	if (!fetch_peers(r->fetch))
		ahead_reset(r->siblings);
	begin_outage(r);
	review_deadlines(r, s);
}

void reads_set_searching(struct reads *r, struct step *s, bool is_promising)
{
	if (is_promising == r->is_searching)
		return;
	r->is_searching = is_promising;
	begin_outage(r);
	review_deadlines(r, s);
}

void reads_set_offline(struct reads *r, struct step *s, bool is_offline)
{
	if (is_offline == r->is_offline)
		return;
	r->is_offline = is_offline;
	/* A pause ends the sessions, which is no hang-up of their members. */
	memset(r->hang_ups, 0, sizeof(r->hang_ups));
	review_deadlines(r, s);
}

bool reads_await_member(struct reads *r, uint64_t tag, uint64_t now)
{
	const uint64_t patience = find_patience(r, now);
	struct parked *p = now < patience ? find(r, tag) : NULL;

	if (!p)
		return false;
	p->refused++;
	set_deadline(r, p, patience, now);
	return true;
}

/* Request the blocks of a read again.  Waking it instead would give it a new limit (I4). */
static void ask_again(struct reads *r, struct step *s, struct parked *p)
{
	struct content_range range = {.file = p->file, .off = p->span.off, .len = p->span.len};
	struct sink sink = {.pieces = r->ahead,
			    .max = NODE_PIECES_MAX,
			    .missing = r->missing,
			    .missing_max = NODE_PIECES_MAX,
			    .stream = fetch_stream(r->fetch)};

	fetch_leave(r->fetch, (struct waiter){WAITER_READ, p->tag});
	p->lacks = p->refused = 0;
	/* After an error, the front's own attempt gets it too. */
	if (content_map(r->content, &range, &sink) || want_blocks(r, p, &sink) || !p->lacks)
		wake(r, s, p, ERR_OK);
}

void reads_ask_again(struct reads *r, struct step *s, uint64_t tag)
{
	struct parked *p = find(r, tag);

	if (p)
		ask_again(r, s, p);
}

void reads_peer_came(struct reads *r, struct step *s)
{
	for (struct parked *p = r->first, *next; p; p = next) {
		next = p->next;
		p->deadline = p->limit;
		if (p->refused)
			ask_again(r, s, p);
	}
}

struct progress {
	struct reads *reads;
	uint64_t bytes, debt, now;
};

static void extend(void *arg, uint64_t tag)
{
	const struct progress *progress = arg;
	const struct reads *r = progress->reads;
	struct parked *p = find(r, tag);

	if (!p || p->report == r->reports)
		return;
	p->report = r->reports;
	p->owed = MAX(p->owed, progress->debt);
	/* I3: all requested blocks may come first, from two peers, after one that was on its way.
	 */
	if (p->received > 2 * p->owed + ENTRY_STORED_MAX)
		return;
	p->received += progress->bytes;
	const uint64_t earned = progress->bytes * SECOND_USEC / READS_SLOWEST_RATE;

	p->limit = MIN(p->limit + earned, progress->now + r->timeout_usec);
	p->deadline = p->limit;
}

void reads_note_progress(struct reads *r, uint64_t peer, uint64_t bytes, uint64_t now)
{
	const struct source *from = fetch_source(r->fetch, peer);

	if (!from)
		return;
	r->reports++;
	fetch_note_progress(r->fetch, peer, now, extend,
			    &(struct progress){r, bytes, from->debt, now});
}

void reads_tick(struct reads *r, struct step *s)
{
	enum err why = fetch_peers(r->fetch) ? ERR_TIMEDOUT : ERR_UNREACHABLE;

	if (r->due > s->now)
		return;
	r->due = UINT64_MAX;
	for (struct parked *p = r->first, *next; p; p = next) {
		next = p->next;
		if (p->deadline <= s->now)
			wake(r, s, p, p->refused ? ERR_UNREACHABLE : why);
		else
			r->due = MIN(r->due, p->deadline);
	}
}

uint64_t reads_deadline(const struct reads *r)
{
	return r->due;
}

uint32_t reads_count(const struct reads *r)
{
	return r->count;
}
