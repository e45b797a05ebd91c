// SPDX-License-Identifier: MIT
/*
 * join_wait.c - wait for the outcome of a join, and explain why no inviter has answered
 *
 * The wait ends early if a relay reports that the inviter is offline, or if the dials to all
 * addresses have failed.  Other paths then get a moment: other relays, or an address that a beacon
 * reveals.  Failed dials do not count while any device is answering, or if the inviter is likely to
 * dial this device.  Nothing ends the wait early while a search in the DHT can still succeed.
 */
#include "daemon/join_wait.h"
#include "codec/features.h"
#include "codec/reach_secret.h"
#include "folder/loop/loop_reach.h"
#include "os/clock.h"
#include "os/nets.h"

#define JOIN_USEC UINT64_C(20000000)
#define SEARCH_USEC UINT64_C(50000000) /* instead, if the search is promising */
#define OTHER_PATHS_USEC UINT64_C(1500000)
#define BEACON_USEC UINT64_C(1000000)
#define NO_ANSWER "cannot join: no answer from the inviting computer"

/* A public IPv6 address does not count: most laptops have one, behind a firewall. */
static bool has_public_ipv4(const char *list)
{
	char address[WIRE_ADDR_MAX];

	return nets_first_public(list, address, sizeof(address)) && address[0] != '[';
}

void join_wait_init(struct join_wait *w, struct loop *loop, const struct invitation *i,
		    bool patient)
{
	*w = (struct join_wait){.loop = loop, .patient = patient};
	loop_addrs(loop, w->own);
	if (!reach_secret_is_local(i->secret))
		w->uses_dht = loop_reach_self(loop).program != REACH_PROGRAM_OFF;
	/* A rented server may not know its public address. */
	w->awaits_dial =
		i->role == ROLE_HELPER || (has_public_ipv4(w->own) && !has_public_ipv4(i->addr));
	(void)pthread_mutex_init(&w->mutex, NULL);
	clock_cond_init(&w->changed);
}

void join_wait_on_joined(void *arg, enum err err, const char *text)
{
	struct join_wait *w = arg;

	(void)pthread_mutex_lock(&w->mutex);
	if (!w->done) {
		w->done = true;
		w->err = err;
		(void)snprintf(w->text, sizeof(w->text), "%s", text);
		(void)pthread_cond_broadcast(&w->changed);
	}
	(void)pthread_mutex_unlock(&w->mutex);
}

static void on_relay_answered(void *arg, const char *addr, enum circuit_reason reason)
{
	struct join_wait *w = arg;
	const bool offline = reason == CIRCUIT_ABSENT || reason == CIRCUIT_UNANSWERED;

	(void)pthread_mutex_lock(&w->mutex);
	if (reason == CIRCUIT_GRANTED)
		w->offline_usec = 0;
	if (!w->offline_usec) {
		w->reason = reason;
		(void)snprintf(w->relay, sizeof(w->relay), "%s", addr);
		w->offline_usec = offline ? clock_usec() : 0;
	}
	(void)pthread_cond_broadcast(&w->changed);
	(void)pthread_mutex_unlock(&w->mutex);
}

static void on_inviter_missed(void *arg)
{
	struct join_wait *w = arg;

	(void)pthread_mutex_lock(&w->mutex);
	if (!w->missed_usec && !w->awaits_dial)
		w->missed_usec = clock_usec();
	(void)pthread_cond_broadcast(&w->changed);
	(void)pthread_mutex_unlock(&w->mutex);
}

static void describe_version(const char *who, uint8_t version, char *text, size_t size)
{
	(void)snprintf(text, size,
		       "%s uses protocol version %u, and this computer uses version %u. Upgrade "
		       "peerfs on %s computer",
		       who, version, WIRE_VERSION, version > WIRE_VERSION ? "this" : "that");
}

static void on_other_version(void *arg, bool is_inviter, uint8_t version)
{
	struct join_wait *w = arg;
	char text[sizeof(w->text)];

	if (is_inviter) {
		describe_version("the inviting computer", version, text, sizeof(text));
		join_wait_on_joined(w, ERR_VERSION, text);
		return;
	}
	(void)pthread_mutex_lock(&w->mutex);
	w->relay_version = version;
	(void)pthread_mutex_unlock(&w->mutex);
}

static void on_inviter_too_old(void *arg)
{
	join_wait_on_joined(arg, ERR_VERSION,
			    "the inviting computer " FEATURES_TOO_OLD
			    ". Upgrade peerfs on that computer, and join again");
}

static void on_search_changed(void *arg, enum reach_target_state state)
{
	struct join_wait *w = arg;

	(void)pthread_mutex_lock(&w->mutex);
	w->has_search = true;
	w->search = state;
	w->has_seen_record |= state == REACH_RECORD_SEEN || state == REACH_CONNECTED;
	(void)pthread_cond_broadcast(&w->changed);
	(void)pthread_mutex_unlock(&w->mutex);
}

static void on_offer_refused(void *arg)
{
	struct join_wait *w = arg;

	(void)pthread_mutex_lock(&w->mutex);
	w->is_stranger = true;
	(void)pthread_mutex_unlock(&w->mutex);
}

const struct loop_join_ops join_wait_ops = {.offer_refused = on_offer_refused,
					    .relay_answered = on_relay_answered,
					    .inviter_missed = on_inviter_missed,
					    .other_version = on_other_version,
					    .inviter_too_old = on_inviter_too_old,
					    .search_changed = on_search_changed};

/* Returns ERR_AGAIN if a device is answering. */
static enum err check_contact(void *folder)
{
	const struct folder *f = folder;

	return link_has_contact(host_link(f->host), f->no) ? ERR_AGAIN : ERR_OK;
}

/* Return true if the failed dials end the wait.  The mutex is released meanwhile. */
static bool confirm_miss(struct join_wait *w, struct folder *f)
{
	w->missed_usec = 0; /* the next round sets it again */
	(void)pthread_mutex_unlock(&w->mutex);
	const enum err e = loop_call(w->loop, check_contact, f);

	(void)pthread_mutex_lock(&w->mutex);
	return e != ERR_AGAIN;
}

static bool may_search_succeed(const struct join_wait *w)
{
	if (!w->has_search)
		return w->uses_dht;
	switch (w->search) {
	case REACH_NO_DHT:
	case REACH_BOTH_SYMMETRIC:
	case REACH_WRONG_CLOCK:
		return false;
	case REACH_SEARCHING:
	case REACH_RECORD_SEEN:
	case REACH_CONNECTED:
	case REACH_NO_RECORD:
	case REACH_NO_ANSWER:
	case REACH_NO_PATH:
		break;
	}
	return true;
}

static uint64_t duration(const struct join_wait *w)
{
	if (!w->has_search || !may_search_succeed(w))
		return JOIN_USEC;
	return w->has_seen_record || w->search == REACH_SEARCHING ? SEARCH_USEC : JOIN_USEC;
}

/* Return the time at which evidence from since_usec takes effect, or UINT64_MAX. */
static uint64_t due(const struct join_wait *w, uint64_t since_usec, uint64_t delay_usec)
{
	if (!since_usec) /* No such evidence has been seen. */
		return UINT64_MAX;
	if (w->patient)
		return UINT64_MAX;
	if (may_search_succeed(w))
		return UINT64_MAX;
	return since_usec + delay_usec;
}

enum err join_wait_run(struct join_wait *w, struct folder *f)
{
	const uint64_t begun_usec = clock_usec();

	(void)pthread_mutex_lock(&w->mutex);
	while (!w->done) {
		const uint64_t end_usec = begun_usec + duration(w);
		const uint64_t last = MIN(end_usec, due(w, w->offline_usec, OTHER_PATHS_USEC));
		const uint64_t until = MIN(last, due(w, w->missed_usec, BEACON_USEC));
		const struct timespec deadline = {(time_t)(until / 1000000),
						  (long)(until % 1000000) * 1000};

		if (clock_usec() < until)
			(void)pthread_cond_timedwait(&w->changed, &w->mutex, &deadline);
		else if (until == last || confirm_miss(w, f))
			break;
	}
	if (!w->done && w->relay_version && w->reason == CIRCUIT_GRANTED) {
		w->done = true;
		w->err = ERR_VERSION;
		describe_version("the relay", w->relay_version, w->text, sizeof(w->text));
	}
	const enum err e = w->done ? w->err : fail(ERR_TIMEDOUT);

	(void)pthread_mutex_unlock(&w->mutex);
	return e;
}

/* Return the words that follow "the relay at ADDRESS", or NULL if no relay has declined. */
static const char *describe(enum circuit_reason reason, bool patient)
{
	switch (reason) {
	case CIRCUIT_ABSENT:
	case CIRCUIT_UNANSWERED:
		return patient ? "reports that it is offline."
			       : "reports that it is offline. Start peerfs on it and join again, "
				 "or "
				 "add --wait.";
	case CIRCUIT_FORBIDDEN:
		return "does not know it as an admin. Ask an admin for a new invitation.";
	case CIRCUIT_DISABLED:
		return "has relaying turned off. Run there: peerfs config set folder.NAME.relay "
		       "yes";
	case CIRCUIT_BUSY:
		return "is too busy. Try again later.";
	case CIRCUIT_UNSUPPORTED:
		return "cannot reach it, because one of the two " FEATURES_TOO_OLD
		       ". Upgrade peerfs on both.";
	case CIRCUIT_ASK_ME:
	case CIRCUIT_GRANTED:
		break;
	}
	return NULL;
}

/* Return the lines that follow "no answer from the inviting device". */
static const char *describe_search(const struct join_wait *w)
{
	if (!w->has_search)
		return "peerfs-reach, which searches the DHT, is not running here.\n"
		       "Run: peerfs doctor";
	switch (w->search) {
	case REACH_NO_DHT:
		return "This computer cannot use the DHT on this network.\nRun: peerfs doctor";
	case REACH_BOTH_SYMMETRIC:
		return "Both networks have a symmetric NAT.\n"
		       "Move one of the two computers to another network.";
	case REACH_WRONG_CLOCK:
		return "The clock of one of the two computers is wrong.\nSet it, and join again.";
	case REACH_RECORD_SEEN:
	case REACH_CONNECTED:
	case REACH_NO_PATH:
		return "It was found in the DHT, but no connection came up.\n"
		       "Join again, or try another network.";
	case REACH_SEARCHING:
	case REACH_NO_RECORD:
	case REACH_NO_ANSWER:
		break;
	}
	return "It was not found in the DHT.\n"
	       "Check that it is running, and that the invitation is unused.\n"
	       "\"Away from home\" must be on at both ends.\n"
	       "Run there: peerfs config set device.dht yes";
}

/* Write the lines about an inviter that is behind a router on another network. */
static void advise_other_network(const struct join_wait *w, const struct invitation *i, char *text,
				 size_t size)
{
	char address[WIRE_ADDR_MAX];

	if (nets_first_public(w->own, address, sizeof(address))) {
		(void)snprintf(text, size,
			       "On another network, let it connect to this computer%s.\n"
			       "Run there: peerfs peers add %s",
			       w->patient || w->awaits_dial ? "" : " while you join with --wait",
			       address);
		return;
	}
	(void)snprintf(
		text, size,
		"On another network, turn on \"Away from home\" at both ends, and join %s.\n"
		"It uses the BitTorrent DHT, which some workplaces forbid.\n"
		"Run on each computer: peerfs config set device.dht yes\n"
		"Otherwise the folder needs a running helper with a public address, and you a new "
		"invitation.\n"
		"To add another folder's helper, run there: peerfs invite FOLDER --to HELPER",
		reach_secret_is_local(i->secret) ? "with a printed invitation" : "again");
}

void join_wait_explain(const struct join_wait *w, const struct invitation *i, char *text,
		       size_t size)
{
	const char *answer = describe(w->reason, w->patient);
	char advice[2 * WIRE_ADDR_MAX];

	if (w->is_stranger) {
		(void)snprintf(text, size,
			       "cannot join: the admin that answered cannot check the invitation, "
			       "because it shares no other folder with this computer. Join again "
			       "when the sender is running, or ask an admin for a new invitation.");
		return;
	}
	if (answer) {
		(void)snprintf(text, size, NO_ANSWER ". The relay at %s %s", w->relay, answer);
		return;
	}
	if (w->uses_dht) {
		(void)snprintf(text, size, NO_ANSWER " at %s.\n%s", i->addr, describe_search(w));
		return;
	}
	advise_other_network(w, i, advice, sizeof(advice));
	(void)snprintf(text, size,
		       NO_ANSWER
		       " at %s.\n"
		       "It may be on another network, switched off, or behind a firewall.\n"
		       "%s\n"
		       "On this network, check its daemon and its firewall%s.\n"
		       "If it has another address, add --at HOST.",
		       i->addr, advice, w->patient ? "" : ". Then join again, or add --wait");
}
