// SPDX-License-Identifier: MIT
/*
 * offer_exchange.c - review the offers after each change, and tell the connected devices
 *
 * A review writes to the disk and may walk a folder, so it has a thread, which ends when it is
 * idle. It rests after each review, which limits what a member can cause by sending many messages.
 * A new roster record ends the rest, because new .env files wait for its review (hostcolleagues.h).
 *
 * I1  Each session with a member has been sent the present message for that device, unless a review
 *     is due.  A change of a folder's size alone does not count.
 */
#include "daemon/rpc/offers/offer_exchange.h"
#include "base/cleanup.h"
#include "daemon/rpc/history/personal_passing.h"
#include "daemon/rpc/members/date_methods.h"
#include "daemon/rpc/members/dependents.h"
#include "daemon/rpc/members/guest_access.h"
#include "daemon/rpc/offer_state.h"
#include "daemon/rpc/offers/default_labels.h"
#include "daemon/rpc/offers/own_paper.h"
#include "daemon/rpc/offers/received_offers.h"
#include "daemon/rpc/offers/sent_offers.h"
#include "daemon/rpc/offers/team_handover.h"
#include "daemon/rpc/paper_state.h"
#include "folder/jobs/hostpersonal.h"
#include "folder/loop/loop_offers.h"
#include "os/clock.h"
#include "os/thread.h"
#include "os/watchers.h"
#include "person/mine_answers.h"
#include "store/suspect.h"

#define REST_MS 250

struct review {
	const struct mine *mine;
	bool trusts_paper;
	struct sent_offers sent;
	struct map *told; /* becomes the next value of the static one */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed;
static struct daemon *this_daemon;
static bool is_running, is_due, is_urgent, has_thread;
static uint64_t reviews = 1;
static struct map *told; /* session -> a hash of what it was sent; only for the thread */

/* ---- a review ---- */

/* Append the answers that a device is told. */
static void write_answers(const struct mine *m, const struct loop_offers_session *s,
			  struct wr *list)
{
	struct mine_report r;

	for (size_t cursor = 0, count = 0;
	     count < OFFER_WIRE_ANSWERS_MAX && mine_next_told(m, &s->device, &cursor, &r);) {
		const struct offer_wire_own entry = {r.device, r.role, r.stamp_ms, r.is_inherited};

		offer_wire_put_answer(list, &entry);
		count++;
	}
}

static void write_message(struct review *r, const struct loop_offers_session *s, bool with_sizes,
			  struct wr *w)
{
	struct offer_wire_message message = {0};
	auto_wr offers = {0};
	auto_wr declined = {0};
	auto_wr answers = {0};
	struct device_id paper;

	if (own_paper_told(this_daemon, r->mine, r->trusts_paper, &s->device, &paper))
		message.paper = BYTES_OF(paper.b);
	sent_offers_write(this_daemon, &r->sent, &s->device, with_sizes, &offers);
	received_offers_write_declined(&s->device, &declined);
	write_answers(r->mine, s, &answers);
	message.offers = wr_view(&offers);
	message.declined = wr_view(&declined);
	message.answers = wr_view(&answers);
	offer_wire_encode(w, &message);
	w->bad |= offers.bad || declined.bad || answers.bad;
}

static void tell(struct review *r, const struct loop_offers_session *s)
{
	const struct bytes key = {(const uint8_t *)&s->id, sizeof(s->id)};
	auto_wr message = {0};
	struct bytes before;
	struct hash now;

	/* A device that was revoked in another folder is told that its offers have ended. */
	if (mine_describe(r->mine, &s->device).standing < STANDING_MEMBER)
		return;
	write_message(r, s, false, &message);
	/* A device that is still joining drops the message, so it gets it again after its own. */
	wr_u8(&message, s->has_sent);
	hash_blake(wr_view(&message), &now);
	if (!told || !map_get(told, key, &before) || !bytes_equal(before, BYTES_OF(now.b))) {
		wr_reset(&message);
		write_message(r, s, true, &message);
		loop_offers_send(this_daemon->loop, s->id, wr_view(&message));
	}
	(void)!map_put(r->told, key, BYTES_OF(now.b)); /* A failure only repeats the message. */
}

static void tell_all(struct review *r)
{
	auto_wr list = {0};

	loop_offers_sessions(this_daemon->loop, &list);
	const struct loop_offers_session *sessions = (const void *)list.at;

	for (size_t k = 0; k < list.len / sizeof(*sessions); k++)
		tell(r, &sessions[k]);
}

static void review(void)
{
	auto_view view = person_view_take(this_daemon);
	struct review r = {.mine = view ? view->mine : NULL, .told = map_new()};

	if (view) {
		default_labels_review(this_daemon, view);
		dependents_review(this_daemon, view);
		guest_access_review(this_daemon, view);
		team_handover_review(this_daemon, view);
		r.trusts_paper = own_paper_review(this_daemon, view);
		const struct paper paper = paper_state_get(&this_daemon->paths);

		/* Another computer may have passed a paper on just now. */
		auto_view newer = device_equal(&paper.key, &view->paper.key)
					  ? nullptr
					  : person_view_take(this_daemon);

		personal_passing_review(this_daemon, newer ? newer : view);
	}
	sent_offers_make_due(this_daemon);
	if (view)
		received_offers_review(this_daemon, r.mine);
	/* On a full disk the state stays in memory, and a later review saves it. */
	(void)!offer_state_save();
	if (view && r.told && !sent_offers_list(this_daemon, &r.sent)) {
		sent_offers_cancel_ended(this_daemon, &r.sent);
		tell_all(&r);
	}
	map_free(told);
	told = r.told;
	free(r.sent.at);
	watchers_signal();
}

/* ---- the thread ---- */

static void *run(void *unused)
{
	thread_name("offers");
	(void)unused;
	(void)pthread_mutex_lock(&mutex);
	while (is_running && is_due) {
		is_due = is_urgent = false;
		(void)pthread_mutex_unlock(&mutex);
		review();
		const struct timespec rested = clock_in_ms(REST_MS);

		(void)pthread_mutex_lock(&mutex);
		reviews++;
		(void)pthread_cond_broadcast(&changed);
		while (is_running && !is_urgent &&
		       pthread_cond_timedwait(&changed, &mutex, &rested) == 0)
			continue;
	}
	has_thread = false;
	(void)pthread_cond_broadcast(&changed);
	(void)pthread_mutex_unlock(&mutex);
	return NULL;
}

void offer_exchange_wake(void)
{
	pthread_t thread;

	(void)pthread_mutex_lock(&mutex);
	is_due = true;
	if (is_running && !has_thread && suspect_thread(&thread, run, NULL)) {
		has_thread = true;
		(void)pthread_detach(thread);
	}
	(void)pthread_mutex_unlock(&mutex);
}

uint64_t offer_exchange_await(uint64_t known_reviews, uint64_t timeout_ms)
{
	const struct timespec deadline = clock_in_ms(timeout_ms);

	(void)pthread_mutex_lock(&mutex);
	while (is_running && reviews == known_reviews &&
	       pthread_cond_timedwait(&changed, &mutex, &deadline) == 0)
		continue;
	const uint64_t count = reviews;

	(void)pthread_mutex_unlock(&mutex);
	return count;
}

static void on_roster_changed(void)
{
	(void)pthread_mutex_lock(&mutex);
	is_urgent = true;
	(void)pthread_cond_broadcast(&changed);
	(void)pthread_mutex_unlock(&mutex);
	offer_exchange_wake();
}

static void on_received(const struct device_id *from, struct bytes message)
{
	received_offers_take(from, message);
	offer_exchange_wake();
}

static enum offer_verdict on_join(const struct device_id *joiner)
{
	auto_view view = person_view_take(this_daemon);
	const struct offer_facts facts = {
		.standing = view ? mine_describe(view->mine, joiner).standing : STANDING_UNKNOWN,
		.has_ended = date_methods_has_ended_everywhere(this_daemon, joiner)};

	return offer_rule_judge(facts);
}

enum err offer_exchange_start(struct daemon *d)
{
	static const struct loop_offers_ops ops = {offer_exchange_wake, on_roster_changed,
						   on_received, on_join};
	const enum err e = offer_state_open(d->paths.data);

	if (e)
		return e;
	person_view_refresh(d); /* Nothing may be evicted on the word of a revoked member. */
	clock_cond_init(&changed);
	this_daemon = d;
	is_running = true;
	loop_offers_start(d->loop, &ops);
	hostpersonal_watch_others(offer_exchange_wake); /* for personal_passing_review() */
	return ERR_OK;
}

void offer_exchange_stop(void)
{
	(void)pthread_mutex_lock(&mutex);
	is_running = false;
	(void)pthread_cond_broadcast(&changed);
	while (has_thread)
		(void)pthread_cond_wait(&changed, &mutex);
	(void)pthread_mutex_unlock(&mutex);
}

void offer_exchange_free(void)
{
	assert(!is_running && !has_thread);
	(void)!offer_state_save();
	offer_state_close();
	map_free(told);
	told = NULL;
}
