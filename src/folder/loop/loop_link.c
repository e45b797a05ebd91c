// SPDX-License-Identifier: MIT
/*
 * loop_link.c - the link's callbacks: who is let in, and what each session has cost
 *
 * I1  sessions[] is touched by the loop's thread and, to read, under the lock
 * I2  The replica never sees a session with a member that is too old, so that a redial does not
 *     count as a contact with a keeper.  Of a joiner that is too old, it sees only the request.
 */
#include "folder/inbox.h"
#include "folder/loop/loop_impl.h"
#include "folder/loop/loop_paper.h"
#include "folder/loop/loop_reach.h"
#include "net/circuit.h"
#include "os/clock.h"
#include "os/nets.h"
#include "replica/oplog/spread.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/keeping/node_pieces.h"

#define BURST_WINDOWS UINT64_C(4)

struct conduct loop_conduct(struct loop *l, const struct folder *f, const struct device_id *d)
{
	struct conduct c = {.lies = 0};
	struct bytes kept;

	loop_lock(l);
	if (map_get(f->conducts, BYTES_OF(d->b), &kept))
		memcpy(&c, kept.at, sizeof(c));
	loop_unlock(l);
	return c;
}

static bool is_member(struct folder *f, const struct device_id *d)
{
	host_lock(f->host);
	const bool is = node_role(host_node(f->host), d) != ROLE_NONE;

	host_unlock(f->host);
	return is;
}

/* A former member gets a session only to be told of its removal. */
static bool is_or_was_member(struct folder *f, const struct device_id *d)
{
	host_lock(f->host);
	const bool known = node_knows(host_node(f->host), d);

	host_unlock(f->host);
	return known;
}

/* Such a session is refused at every dial, which would fill the logs. */
static bool expects_refusal(struct loop *l, struct folder *f, const struct device_id *peer)
{
	if (loop_own_removal(l, f) != REMOVAL_NONE)
		return true;
	if (loop_conduct(l, f, peer).is_too_old)
		return true;
	return loop_access_has_ended(f, peer) || loop_access_has_ended(f, &l->c.device->pub);
}

struct device_name {
	char text[MEMBER_NAME_MAX + 1];
};

/* Name a device for the log. */
static struct device_name name_of(const struct folder *f, const struct device_id *d)
{
	struct device_name name;

	host_lock(f->host);
	node_display_name(host_node(f->host), d, name.text);
	host_unlock(f->host);
	if (!name.text[0])
		ids_hex((struct bytes){d->b, 8}, name.text);
	return name;
}

/* Of members alone: anybody can make up more devices. */
static void conduct_keep(struct loop *l, struct folder *f, const struct device_id *d,
			 const struct conduct *c)
{
	loop_lock(l);
	(void)!map_put(f->conducts, BYTES_OF(d->b), (struct bytes){(const uint8_t *)c, sizeof(*c)});
	loop_unlock(l);
}

static bool is_barred(struct loop *l, const struct folder *f, const struct device_id *d)
{
	const struct conduct c = loop_conduct(l, f, d);

	return conduct_is_barred(&c, clock_usec());
}

static bool admits_while_joining(struct loop *l, struct folder *f, const struct device_id *who,
				 bool joining)
{
	if (!device_equal(&f->admin, who))
		return false;
	if (joining)
		return true;
	/* The inviter dials a member by itself.  That session would replace this device's own dial,
	 * and never carry its request to join again. */
	return !is_member(f, &l->c.device->pub);
}

static bool on_authorise(void *arg, uint32_t no, const struct device_id *who, bool joining)
{
	struct loop *l = arg;
	struct folder *f = loop_folder_no(l, no);
	uint8_t secret[32];

	if (!f)
		return false;
	const bool ok = host_joining(f->host, secret)
				? admits_while_joining(l, f, who, joining)
				: (joining || is_or_was_member(f, who)) && !is_barred(l, f, who);

	loop_put(l, f);
	return ok;
}

static struct session *session_of(struct loop *l, uint64_t id)
{
	for (uint32_t i = 0; i < l->session_count; i++)
		if (l->sessions[i].id == id)
			return &l->sessions[i];
	return NULL;
}

static void set_other_version(struct loop *l, struct folder *f, const struct device_id *d,
			      uint8_t version)
{
	struct conduct c = loop_conduct(l, f, d);
	char id[2 * 8 + 1], name[MEMBER_NAME_MAX + 1] = "";

	if (c.other_version == version || !is_member(f, d))
		return;
	c.other_version = version;
	conduct_keep(l, f, d, &c);
	if (!version)
		return;
	host_lock(f->host);
	node_display_name(host_node(f->host), d, name);
	host_unlock(f->host);
	ids_hex((struct bytes){d->b, 8}, id);
	report(REPORT_WARN,
	       "%s: cannot connect with \"%s\" (%s): it uses protocol version %u, and this "
	       "computer uses version %u. Upgrade peerfs on %s computer",
	       f->name, name, id, version, WIRE_VERSION, version > WIRE_VERSION ? "this" : "that");
}

static void on_other_version(void *arg, uint32_t no, const struct device_id *who, uint8_t version)
{
	struct folder *f = loop_folder_no(arg, no);

	if (!f)
		return;
	if (f->join_ops)
		f->join_ops->other_version(f->join_arg, device_equal(&f->admin, who), version);
	set_other_version(arg, f, who, version);
	loop_put(arg, f);
}

/* Returns zeros for an unknown device. */
static struct node_member find_member(struct folder *f, const struct device_id *d)
{
	struct node_member *all = calloc(MEMBERS_MAX, sizeof(*all)), found = {.role = ROLE_NONE};

	host_lock(f->host);
	const uint32_t count = all ? node_members(host_node(f->host), all, MEMBERS_MAX) : 0;

	host_unlock(f->host);
	for (uint32_t i = 0; i < count; i++)
		if (device_equal(&all[i].device, d))
			found = all[i];
	free(all);
	return found;
}

/* A new server's own addresses arrive only in a session with it. */
static void dial_if_unlisted(struct loop *l, struct folder *f, const struct device_id *d,
			     const char *addr)
{
	const struct node_member m = find_member(f, d);

	if (m.role != ROLE_NONE && !m.addr[0])
		(void)!link_keep(l->link, f->no, d, addr, false);
}

/* The handshake reveals this device's ID, so it is not completed at a laptop's former address. */
static bool on_other_device(void *arg, uint32_t no, const struct device_id *who,
			    const struct device_id *wanted, const char *addr, bool is_configured)
{
	struct folder *f = loop_folder_no(arg, no);
	uint8_t secret[32];

	if (!f)
		return false;
	const struct node_member m = find_member(f, wanted);
	const bool is_known = is_or_was_member(f, who);
	const bool introduce = !is_known && !host_joining(f->host, secret) &&
			       (is_configured || m.role == ROLE_HELPER || m.keeps);

	if (m.keeps && !m.is_replaced && nets_is_listed(m.addr, addr) && !nets_is_loopback(addr))
		(void)!host_step(f->host,
				 &(struct event){.kind = EV_REPLACED, .member.subject = *wanted});
	if (is_known)
		dial_if_unlisted(arg, f, who, addr);
	loop_put(arg, f);
	return introduce;
}

static void on_up(void *arg, const struct link_up *up)
{
	struct loop *l = arg;
	struct folder *f = loop_folder_no(l, up->folder);

	if (!f || l->session_count == SESSIONS_MAX || is_barred(l, f, &up->who)) {
		if (f)
			loop_put(l, f);
		link_close(l->link, up->session, ERR_FULL);
		return;
	}
	if (loop_dismiss(l, f, up)) {
		loop_put(l, f);
		return;
	}
	const bool is_refused = expects_refusal(l, f, &up->who);
	const bool is_unnamed = !is_or_was_member(f, &up->who);

	loop_lock(l);
	struct session *s = &l->sessions[l->session_count++];

	*s = (struct session){.id = up->session,
			      .folder = f,
			      .who = up->who,
			      .joining = up->joining,
			      .began_ms = clock_wall_ms()};
	s->introduction = up->introduction;
	s->log_level = is_refused || up->introduction ? REPORT_DEBUG : REPORT_INFO;
	s->is_unnamed = is_unnamed;
	s->shown.dialled = up->dialled;
	s->shown.path = up->path;
	s->shown.relay = up->relay;
	(void)snprintf(s->shown.addr, sizeof(s->shown.addr), "%s", up->addr ? up->addr : "");
	loop_unlock(l);
	const char *how = up->path == LINK_RELAYED   ? "through the relay at"
			  : up->path == LINK_PUNCHED ? "by hole punching to"
			  : up->path == LINK_TUNNEL  ? "through"
			  : up->dialled              ? "to"
						     : "from";

	report(s->log_level, "%s: connected %s %s (%s)", f->name, how, s->shown.addr,
	       name_of(f, &up->who).text);
	set_other_version(l, f, &up->who, 0);
	loop_reach_review(l);
	s->up = *up;
	/* An introduction gets no features. */
	if (up->introduction && host_store_state(f->host, &(bool){false}) == STORE_WORKS)
		inbox_up(f->host, up, false);
}

/* If the folder has stopped, tell a member why.  Returns false if the session is being closed. */
static bool tell_stop(struct loop *l, struct session *s)
{
	bool serves;
	const enum store_state state = host_store_state(s->folder->host, &serves);
	const bool is_told = !s->joining || s->member;
	struct wr w = {0};

	if (state == STORE_WORKS && !s->knows_stop)
		return true;
	if (is_told && !s->knows_stop) {
		wire_encode(&w, &(struct wire_message){.type = WIRE_STORE_STATE,
						       .about = {l->c.device->pub, clock_wall_ms(),
								 state, false}});
		s->knows_stop = !w.bad;
		loop_send(l, s->id, &w);
	}
	if (s->knows_stop && serves && state != STORE_WORKS) /* a recovery needs a new session */
		return true;
	link_close(l->link, s->id, ERR_IO);
	return false;
}

void loop_link_tell_stop(struct loop *l, const struct folder *f)
{
	for (uint32_t i = 0; i < l->session_count; i++)
		if (l->sessions[i].folder == f && l->sessions[i].knows_features)
			(void)tell_stop(l, &l->sessions[i]);
}

static void note_unreadable(struct loop *l, struct folder *f, const struct device_id *author)
{
	struct conduct c = loop_conduct(l, f, author);

	if (c.unreadable || !is_member(f, author))
		return;
	report(REPORT_WARN,
	       "%s: %s has sent changes that cannot be read, so its later changes are "
	       "ignored. For what to do, run: peerfs status",
	       f->name, name_of(f, author).text);
	c.unreadable = true;
	conduct_keep(l, f, author, &c);
}

/* Return true if the peer has sent far more refused bundles in a row than its window allows. */
static bool is_flooding(struct session *s, struct bytes message)
{
	const uint64_t now = clock_usec();

	if (now - s->refused_usec > SPREAD_AGAIN_USEC / 2 ||
	    bytes_equal(message, wr_view(&s->refused)))
		s->burst_count = s->burst_bytes = 0;
	s->refused_usec = now;
	s->burst_count++;
	s->burst_bytes += message.len;
	return s->burst_count > BURST_WINDOWS * SPREAD_WINDOW_COUNT ||
	       s->burst_bytes > BURST_WINDOWS * SPREAD_WINDOW_BYTES;
}

/*
 * A full disk does not end a session.  A peer sends its bundles again until they are acknowledged,
 * but after a few attempts only once a minute.  Acknowledging the first of them ends that pause.
 * Other messages, and the other branch of a fork, are sent only once in a session.
 */
static void note_refused(struct loop *l, struct session *s, struct bytes message,
			 bool is_other_branch)
{
	if ((s->joining && !s->member) || is_flooding(s, message))
		link_close(l->link, s->id, ERR_NOSPC);
	else if (message.at[0] != WIRE_BUNDLE || is_other_branch)
		s->missed = true;
	else if (!s->refused.len)
		wr_bytes(&s->refused, message);
}

void loop_link_catch_up(struct loop *l, const struct folder *f)
{
	for (uint32_t i = 0; i < l->session_count && !host_lacks_space(f->host); i++) {
		struct session *s = &l->sessions[i];

		if (s->folder != f)
			continue;
		if (s->refused.len && !inbox_message(f->host, s->id, wr_view(&s->refused)).no_space)
			wr_fini(&s->refused);
		if (s->missed) { /* a new session exchanges everything again */
			s->missed = false;
			link_close(l->link, s->id, ERR_AGAIN);
		}
	}
}

/* Who is no member yet has too few bytes to be a burden: LINK_JOINER_BYTES.  An introduction is
 * limited too. */
static void on_message(void *arg, uint64_t id, struct bytes message)
{
	struct loop *l = arg;
	struct session *s = session_of(l, id);

	if (!s || !(s->knows_features || s->introduction)) /* I2 */
		return;
	if (!tell_stop(l, s))
		return;
	if (s->is_too_old) { /* I2 */
		if (message.at[0] == WIRE_JOIN)
			(void)inbox_message(s->folder->host, id, message);
		return;
	}
	if (loop_offers_bars(l, s, message))
		return;
	loop_offers_note_refusal(s, message);
	const struct inbox_told t = inbox_message(s->folder->host, id, message);

	if (t.no_space)
		note_refused(l, s, message, t.is_other_branch);
	if (t.unreadable)
		note_unreadable(l, s->folder, &t.author);
	s->slept = clock_slept_usec();
	if (s->introduction && is_or_was_member(s->folder, &s->who)) {
		link_close(l->link, id, ERR_CLOSED);
		dial_if_unlisted(l, s->folder, &s->who, s->shown.addr);
		return;
	}
	if (!s->member && is_member(s->folder, &s->who) &&
	    !loop_access_has_ended(s->folder, &s->who)) {
		loop_lock(l);
		s->member = true;
		loop_unlock(l);
		loop_offers_note_session(l);
		if (s->is_unnamed)
			report(s->log_level, "%s: the computer %s %s is %s", s->folder->name,
			       s->shown.path == LINK_TUNNEL ? "connected through" : "at",
			       s->shown.addr, name_of(s->folder, &s->who).text);
		loop_note_seen(l, s, 0);
		loop_reach_note_consent(l, &s->who, s->features);
	}
	if (!s->member)
		return;
	loop_take_notice(l, s, message);
	loop_offers_take(l, s, message);
	struct conduct c = loop_conduct(l, s->folder, &s->who);
	const uint64_t wait = conduct_charge(&c, &t.bill, clock_usec());

	conduct_keep(l, s->folder, &s->who, &c);
	if (wait)
		link_pause(l->link, id, (wait + 999) / 1000);
}

static void on_down(void *arg, uint64_t id, enum err why)
{
	struct loop *l = arg;
	struct session *s = session_of(l, id);

	if (!s)
		return;
	struct folder *f = s->folder;

	report(s->log_level, "%s: connection %s %s (%s) ended: %s", f->name,
	       s->shown.path == LINK_TUNNEL ? "through" : "with", s->shown.addr,
	       name_of(f, &s->who).text, err_text(why));
	if (why == ERR_MALFORMED && is_member(f, &s->who)) {
		struct conduct c = loop_conduct(l, f, &s->who);

		conduct_lied(&c, clock_usec());
		conduct_keep(l, f, &s->who, &c);
	}
	if (s->member)
		loop_note_seen(l, s, why == ERR_TIMEDOUT ? LINK_DEAD_MS : 0);
	inbox_down(f->host, id, why);
	wr_fini(&s->refused);
	const bool was_member = s->member;

	loop_lock(l);
	loop_traffic_end(l, s);
	*s = l->sessions[--l->session_count];
	loop_unlock(l);
	if (was_member)
		loop_offers_note_session(l);
	loop_reach_review(l);
	loop_put(l, f);
}

void loop_link_progress(void *loop, uint64_t session, uint64_t bytes)
{
	const struct session *s = session_of(loop, session);

	if (!s || !s->member)
		return;
	host_lock(s->folder->host);
	node_pieces_note_progress(host_node(s->folder->host), session, bytes, clock_usec());
	host_unlock(s->folder->host);
}

static void on_instance(void *arg, uint64_t id, uint32_t instance)
{
	struct loop *l = arg;
	const struct session *s = session_of(l, id);

	if (s && !s->joining && is_member(s->folder, &s->who))
		loop_note_instance(l, s, instance);
}

/* Store a session's features, and return it.  Returns NULL if it has ended. */
static struct session *set_features(struct loop *l, uint64_t id, uint64_t features)
{
	struct session *s = session_of(l, id);

	if (!s)
		return NULL;
	loop_lock(l);
	s->features = features;
	loop_unlock(l);
	return s;
}

/* Remember whether a member is too old, and log when it is first refused. */
static void note_age(struct loop *l, const struct session *s)
{
	struct folder *f = s->folder;
	struct conduct c = loop_conduct(l, f, &s->who);

	if (c.is_too_old == s->is_too_old || !is_member(f, &s->who))
		return;
	c.is_too_old = s->is_too_old;
	conduct_keep(l, f, &s->who, &c);
	if (s->is_too_old)
		report(REPORT_WARN,
		       "%s: cannot connect with \"%s\": it " FEATURES_TOO_OLD
		       ". Upgrade peerfs on that computer, then run there: peerfs daemon restart",
		       f->name, name_of(f, &s->who).text);
}

/* The replica checks a joiner's invitation first, and then tells it why it is refused. */
static bool asks_to_join(const struct session *s)
{
	uint8_t secret[32];

	return s->joining && !host_joining(s->folder->host, secret);
}

/* An old recovery ignores REFUSE, and would only doubt the paper.  For a bundle of an unknown
 * version, it also prints that the version is not supported. */
static void warn_old_recovery(struct loop *l, const struct session *s)
{
	static const uint8_t too_new[SIG_LEN] = {'P', 'F', 'S', 'B', UINT8_MAX};
	struct wr w = {0};

	wire_encode(&w, &(struct wire_message){.type = WIRE_BUNDLE, .bundle = BYTES_OF(too_new)});
	loop_send(l, s->id, &w);
}

static void refuse_too_old(struct loop *l, const struct session *s)
{
	struct folder *f = s->folder;

	if (f->join_ops && device_equal(&f->admin, &s->who))
		f->join_ops->inviter_too_old(f->join_arg);
	if (!is_or_was_member(f, &s->who))
		f->has_refused_stranger = true;
	if (find_member(f, &s->who).sheet)
		warn_old_recovery(l, s);
	link_close(l->link, s->id, ERR_VERSION);
}

static void on_features(void *arg, uint64_t id, uint64_t features)
{
	struct session *s = set_features(arg, id, features);

	if (!s)
		return;
	s->is_too_old = !(features & FEATURES_REQUIRED);
	note_age(arg, s);
	if (s->is_too_old && !asks_to_join(s)) { /* I2 */
		refuse_too_old(arg, s);
		return;
	}
	s->knows_features = true;
	loop_reach_review(arg); /* The peer may be a relay. */
	if (!tell_stop(arg, s))
		return;
	s->up.addr = s->shown.addr;
	inbox_up(s->folder->host, &s->up, s->is_too_old);
	inbox_features(s->folder->host, id, features);
}

static void on_features_changed(void *arg, uint64_t id, uint64_t features)
{
	const struct session *s = set_features(arg, id, features);

	if (s && s->member)
		loop_reach_note_consent(arg, &s->who, features);
}

static void on_dial_failed(void *arg, uint32_t no, const char *addr, enum err why)
{
	(void)arg, (void)no;
	report(REPORT_DEBUG, "no connection to %s: %s", addr, err_text(why));
}

static void on_inviter_missed(void *arg, uint32_t no)
{
	struct folder *f = loop_folder_no(arg, no);

	if (!f)
		return;
	if (f->join_ops)
		f->join_ops->inviter_missed(f->join_arg);
	loop_put(arg, f);
}

bool loop_session(struct loop *l, uint64_t id, struct loop_session *ret)
{
	struct link_stats stats;

	loop_lock(l);
	struct session *s = session_of(l, id);

	if (s)
		*ret = s->shown;
	loop_unlock(l);
	if (!s)
		return false;
	if (link_stats(l->link, id, &stats)) {
		ret->sent = stats.sent;
		ret->received = stats.received;
		ret->rtt_usec = stats.rtt_usec;
		ret->release = stats.release;
	}
	return true;
}

struct session_job {
	struct link *link;
	uint64_t session;
};

static enum err send_ping(void *arg)
{
	const struct session_job *job = arg;

	link_ping(job->link, job->session);
	return ERR_OK;
}

void loop_ping(struct loop *l, uint64_t session)
{
	/* The call fails only when the loop has ended, and the session with it. */
	(void)!loop_call(l, send_ping, &(struct session_job){l->link, session});
}

static enum err close_session(void *arg)
{
	const struct session_job *job = arg;

	link_close(job->link, job->session, ERR_TIMEDOUT);
	return ERR_OK;
}

void loop_time_out(struct loop *l, uint64_t session)
{
	(void)!loop_call(l, close_session, &(struct session_job){l->link, session});
}

struct link_ops loop_link_ops(struct loop *l)
{
	return (struct link_ops){.arg = l,
				 .authorise = on_authorise,
				 .up = on_up,
				 .message = on_message,
				 .down = on_down,
				 .dial_failed = on_dial_failed,
				 .inviter_missed = on_inviter_missed,
				 .instance = on_instance,
				 .features = on_features,
				 .features_changed = on_features_changed,
				 .other_version = on_other_version,
				 .other_device = on_other_device,
				 .paper = loop_paper_answer};
}

/* ---- circuits ---- */

static enum role on_role(void *arg, uint32_t no, const struct device_id *who)
{
	struct folder *f = loop_folder_no(arg, no);

	if (!f)
		return ROLE_NONE;
	host_lock(f->host);
	const enum role role = node_role(host_node(f->host), who);
	const bool has_ended = node_dates_has_ended(host_node(f->host), who);

	host_unlock(f->host);
	loop_put(arg, f);
	return has_ended ? ROLE_NONE : role;
}

static bool on_relays(void *arg, uint32_t no, uint64_t *rate)
{
	struct folder *f = loop_folder_no(arg, no);

	if (!f)
		return false;
	const struct host_policy policy = host_policy(f->host);

	loop_put(arg, f);
	*rate = policy.relay_rate;
	return !policy.no_relay;
}

static bool on_invites(void *arg, uint32_t no)
{
	struct folder *f = loop_folder_no(arg, no);

	if (!f)
		return false;
	const int64_t now = host_wall_ms(f->host);

	host_lock(f->host);
	const bool invites = node_invites(host_node(f->host), now);

	host_unlock(f->host);
	loop_put(arg, f);
	return invites;
}

static void on_answered(void *arg, uint32_t no, const char *addr, enum circuit_reason reason)
{
	struct folder *f = loop_folder_no(arg, no);

	if (!f)
		return;
	if (f->join_ops)
		f->join_ops->relay_answered(f->join_arg, addr, reason);
	loop_put(arg, f);
}

enum err loop_link_enable_circuits(struct loop *l)
{
	const struct circuit_ops ops = {.relay = {.arg = l, .role = on_role, .relays = on_relays},
					.invites = on_invites,
					.answered = on_answered};

	return circuit_enable(l->link, &ops);
}
