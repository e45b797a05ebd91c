// SPDX-License-Identifier: MIT
/*
 * dht.c - see dht.h
 *
 * This file passes each reply to the module that asked, and shares the limits among the mailboxes.
 * dht_run() serves writes and polls first, and then look-ups.
 */
#include "dht/dht.h"
#include "dht/dht_mailbox.h"
#include "dht/nat_survey.h"
#include <stdlib.h>

#define SEARCHES_MAX 4
#define SILENT_QUERIES 8 /* this many dead nodes in a row are no coincidence */
#define BOOTSTRAP_FIRST_RETRY_MS 4000
#define SUSPICIOUS_PREFIX_LEN 2 /* bytes that a new id shares with the target */
#define SURVEY_AFTER_WRITE_MS 30000

/* A look-up in progress. */
struct search {
	struct dht_mailbox *mailbox; /* NULL if the entry is free */
	struct lookup lookup;
};

struct bootstrap {
	size_t count;
	struct endpoint nodes[DHT_FIRST_NODES_MAX];
	size_t due; /* how many nodes the current round has yet to ask */
	unsigned rounds; /* since the last good look-up */
	uint64_t next_round_ms;
	bool is_unanswered; /* nobody at all has answered since the last round began */
};

struct dht {
	struct dht_callbacks callbacks;
	struct rng rng;
	struct queries queries;
	struct dht_contacts contacts;
	struct nat_survey survey;
	struct bootstrap bootstrap;
	struct search searches[SEARCHES_MAX];

	bool has_reply; /* on this network */
	bool is_stranded; /* the last look-up found too few nodes */
	bool has_written; /* since the last dht_run() */
	uint64_t survey_until_ms;
	uint64_t deadline_ms; /* the result of dht_run(), or 0 if something has changed since */

	size_t mailbox_end; /* no mailbox from this index on was ever open */
	struct dht_mailbox mailboxes[DHT_MAILBOXES_MAX];
};

struct dht *dht_new(const struct dht_callbacks *callbacks, const uint8_t seed[32])
{
	struct dht *dht = calloc(1, sizeof(*dht));

	if (!dht)
		return NULL;
	dht->callbacks = *callbacks;
	rng_init(&dht->rng, seed);
	dht->queries.send = callbacks->send;
	dht->queries.arg = callbacks->arg;
	dht->queries.rng = &dht->rng;
	queries_restart(&dht->queries);
	return dht;
}

void dht_free(struct dht *dht)
{
	if (dht)
		explicit_bzero(dht->mailboxes, dht->mailbox_end * sizeof(dht->mailboxes[0]));
	free(dht);
}

/* ---- facts ---- */

static bool has_active_mailbox(const struct dht *dht)
{
	for (size_t i = 0; i < dht->mailbox_end; i++)
		if (dht_mailbox_is_active(&dht->mailboxes[i]))
			return true;
	return false;
}

static bool has_usable_contact(const struct dht *dht)
{
	return dht_contacts_count(&dht->contacts, CONTACT_GOOD) > 0 ||
	       dht_contacts_count(&dht->contacts, CONTACT_RUMOR) > 0;
}

static bool is_silent(const struct dht *dht)
{
	return dht->queries.unanswered >= SILENT_QUERIES;
}

static bool needs_first_nodes(const struct dht *dht)
{
	if (!has_active_mailbox(dht))
		return false;
	return !has_usable_contact(dht) || is_silent(dht) || dht->is_stranded;
}

static enum dht_health health(const struct dht *dht)
{
	const bool has_first_nodes = dht->bootstrap.count > 0;

	if (!has_first_nodes && dht->contacts.count == 0)
		return DHT_NO_NODES;
	/* The remembered nodes may only be outdated, so the bootstrap nodes have the last word. */
	if (has_first_nodes && dht->bootstrap.is_unanswered)
		return DHT_SILENT;
	if (!has_first_nodes && (is_silent(dht) || !has_usable_contact(dht)))
		return DHT_SILENT;
	return dht->has_reply ? DHT_WORKING : DHT_UNTRIED;
}

struct dht_facts dht_facts(const struct dht *dht)
{
	return (struct dht_facts){
		.health = health(dht),
		.needs_first_nodes = needs_first_nodes(dht),
		.nat = dht->survey.outside.nat,
		.outside = dht->survey.outside.endpoint,
		.replies = dht->queries.replies,
	};
}

/* ---- nodes ---- */

void dht_set_first_nodes(struct dht *dht, const struct endpoint *nodes, size_t count)
{
	struct bootstrap *bootstrap = &dht->bootstrap;
	bool is_same = true;

	count = MIN(count, (size_t)DHT_FIRST_NODES_MAX);
	for (size_t i = 0; i < count; i++) {
		is_same &= i < bootstrap->count && endpoint_equal(bootstrap->nodes[i], nodes[i]);
		bootstrap->nodes[i] = nodes[i];
	}
	if (!is_same)
		bootstrap->next_round_ms = 0;
	bootstrap->count = count;
	bootstrap->due = MIN(bootstrap->due, count);
	dht->deadline_ms = 0;
}

size_t dht_save(const struct dht *dht, uint8_t saved[DHT_SAVED_MAX])
{
	return dht_contacts_save(&dht->contacts, saved);
}

enum err dht_load(struct dht *dht, struct bytes saved)
{
	dht->deadline_ms = 0;
	return dht_contacts_load(&dht->contacts, saved);
}

static uint64_t run_bootstrap(struct dht *dht, uint64_t now_ms)
{
	struct bootstrap *bootstrap = &dht->bootstrap;
	struct krpc_query message = {.method = KRPC_FIND_NODE};

	if (bootstrap->count == 0 || !needs_first_nodes(dht))
		return DHT_NEVER;
	if (now_ms >= bootstrap->next_round_ms) {
		bootstrap->next_round_ms =
			now_ms + (bootstrap->rounds == 0 ? BOOTSTRAP_FIRST_RETRY_MS : DHT_RETRY_MS);
		bootstrap->rounds++;
		bootstrap->due = bootstrap->count;
	}
	for (; bootstrap->due > 0; bootstrap->due--) {
		const struct query query = {.purpose = FOR_BOOTSTRAP,
					    .socket = DHT_SOCKET_LOOKUP,
					    .to = bootstrap->nodes[bootstrap->due - 1]};

		rng_bytes(&dht->rng, message.target.b, sizeof(message.target.b));
		if (!queries_send(&dht->queries, query, &message, now_ms))
			break;
	}
	return bootstrap->next_round_ms;
}

static void take_bootstrap_reply(struct dht *dht, const struct krpc_reply *reply)
{
	for (size_t i = 0; i < reply->node_count; i++) {
		dht_contacts_add_rumor(&dht->contacts, &reply->nodes[i]);
		for (size_t k = 0; k < SEARCHES_MAX; k++)
			if (dht->searches[k].mailbox)
				lookup_add(&dht->searches[k].lookup, &reply->nodes[i], false);
	}
}

/* ---- look-ups ---- */

/* Return the search for a mailbox, or a free entry for NULL. */
static struct search *find_search(struct dht *dht, const struct dht_mailbox *mailbox)
{
	for (size_t i = 0; i < SEARCHES_MAX; i++)
		if (dht->searches[i].mailbox == mailbox)
			return &dht->searches[i];
	return NULL;
}

static void end_search(struct dht *dht, struct search *search)
{
	queries_disown(&dht->queries, &search->lookup);
	search->mailbox = NULL;
}

static void start_search(struct dht *dht, struct search *search, struct dht_mailbox *mailbox)
{
	search->mailbox = mailbox;
	lookup_start(&search->lookup, &mailbox->target);
	for (size_t i = 0; i < mailbox->holder_count; i++)
		if (mailbox->holders[i].failures == 0)
			lookup_add(&search->lookup, &mailbox->holders[i].node, true);
	for (size_t i = 0; i < dht->contacts.count; i++)
		if (dht->contacts.at[i].state >= CONTACT_RUMOR)
			lookup_add(&search->lookup, &dht->contacts.at[i].node, false);
}

/* Return true if one need should be served before another. */
static bool precedes(const struct lookup_need *a, const struct lookup_need *b)
{
	if (a->urgency != b->urgency)
		return a->urgency > b->urgency;
	return a->due_ms < b->due_ms;
}

/* Start the most pressing look-up in a free entry.  Return false if none is due. */
static bool start_next_search(struct dht *dht, struct search *search, uint64_t now_ms,
			      uint64_t *deadline_ms)
{
	struct dht_mailbox *best = NULL;
	struct lookup_need best_need = {0};

	/* Look-ups would fail.  The survey and the bootstrap notice when nodes answer again. */
	if (is_silent(dht) || !has_usable_contact(dht))
		return false;
	for (size_t i = 0; i < dht->mailbox_end; i++) {
		struct dht_mailbox *mailbox = &dht->mailboxes[i];
		const struct lookup_need need = dht_mailbox_lookup_need(mailbox, now_ms);

		if (find_search(dht, mailbox))
			continue;
		if (need.due_ms > now_ms) {
			*deadline_ms = MIN(*deadline_ms, need.due_ms);
		} else if (!best || precedes(&need, &best_need)) {
			best = mailbox;
			best_need = need;
		}
	}
	if (best)
		start_search(dht, search, best);
	return best != NULL;
}

/* Advance a look-up.  Return true if it has ended. */
static bool run_search(struct dht *dht, struct search *search, uint64_t now_ms,
		       uint64_t *deadline_ms)
{
	if (!lookup_run(&search->lookup, &dht->queries, now_ms, deadline_ms))
		return false;
	const size_t found = dht_mailbox_located(search->mailbox, &search->lookup, now_ms);

	dht->is_stranded = found < DHT_MAILBOX_HOLDERS_MIN;
	if (!dht->is_stranded)
		dht->bootstrap.rounds = 0;
	end_search(dht, search);
	return true;
}

/* Return true if a look-up has ended. */
static bool run_searches(struct dht *dht, uint64_t now_ms, uint64_t *deadline_ms)
{
	bool has_ended = false;
	bool may_start = true;

	for (size_t i = 0; i < SEARCHES_MAX; i++) {
		struct search *search = &dht->searches[i];

		if (!search->mailbox && may_start)
			may_start = start_next_search(dht, search, now_ms, deadline_ms);
		if (search->mailbox)
			has_ended |= run_search(dht, search, now_ms, deadline_ms);
	}
	return has_ended;
}

/* ---- mailboxes ---- */

void dht_public_key(const uint8_t seed[DHT_KEY_LEN], uint8_t key[DHT_KEY_LEN])
{
	struct sign_pair keys;

	sign_pair_init(&keys, seed);
	memcpy(key, keys.pub.b, DHT_KEY_LEN);
	explicit_bzero(&keys, sizeof(keys));
}

static struct dht_mailbox *allocate(struct dht *dht, enum mailbox_kind kind)
{
	size_t index = 0;

	while (index < dht->mailbox_end && dht->mailboxes[index].kind != MAILBOX_CLOSED)
		index++;
	if (index == DHT_MAILBOXES_MAX)
		return NULL;
	dht->mailbox_end = MAX(dht->mailbox_end, index + 1);
	dht->mailboxes[index].kind = kind;
	return &dht->mailboxes[index];
}

struct dht_mailbox *dht_watch(struct dht *dht, const uint8_t key[DHT_KEY_LEN], uint32_t interval_ms,
			      void *tag)
{
	struct dht_mailbox *mailbox = allocate(dht, MAILBOX_WATCHED);

	if (!mailbox)
		return NULL;
	memcpy(mailbox->keys.pub.b, key, DHT_KEY_LEN);
	mailbox->target = dht->callbacks.sha1(mailbox->keys.pub.b);
	mailbox->tag = tag;
	dht_set_interval(dht, mailbox, interval_ms);
	return mailbox;
}

void dht_set_interval(struct dht *dht, struct dht_mailbox *mailbox, uint32_t interval_ms)
{
	if (interval_ms == mailbox->interval_ms)
		return;
	dht_mailbox_set_interval(mailbox, interval_ms);
	dht->deadline_ms = 0;
}

struct dht_mailbox *dht_open(struct dht *dht, const uint8_t seed[DHT_KEY_LEN])
{
	struct dht_mailbox *mailbox = allocate(dht, MAILBOX_WRITTEN);

	if (!mailbox)
		return NULL;
	sign_pair_init(&mailbox->keys, seed);
	mailbox->target = dht->callbacks.sha1(mailbox->keys.pub.b);
	return mailbox;
}

void dht_write(struct dht *dht, struct dht_mailbox *mailbox, struct bytes value, int64_t min_seq)
{
	dht_mailbox_write(mailbox, value, min_seq);
	dht->has_written |= value.len > 0;
	dht->deadline_ms = 0;
}

void dht_close(struct dht *dht, struct dht_mailbox *mailbox)
{
	if (!mailbox)
		return;
	struct search *search = find_search(dht, mailbox);

	assert(mailbox->kind != MAILBOX_CLOSED);
	if (search)
		end_search(dht, search);
	queries_disown(&dht->queries, mailbox);
	explicit_bzero(mailbox, sizeof(*mailbox));
	dht->deadline_ms = 0;
}

/* ---- events ---- */

/* End all backoffs after a silence.  Failures stay, because dead holders may have been its cause.
 */
static void hurry(struct dht *dht)
{
	for (size_t i = 0; i < dht->mailbox_end; i++)
		dht_mailbox_hurry(&dht->mailboxes[i]);
	nat_survey_hurry(&dht->survey);
}

void dht_network_changed(struct dht *dht, uint64_t now_ms)
{
	for (size_t i = 0; i < SEARCHES_MAX; i++)
		dht->searches[i].mailbox = NULL;
	queries_restart(&dht->queries);
	dht_contacts_forgive(&dht->contacts);
	for (size_t i = 0; i < dht->mailbox_end; i++)
		dht_mailbox_retry(&dht->mailboxes[i]);
	dht->survey = (struct nat_survey){0};
	dht->bootstrap.rounds = 0;
	dht->bootstrap.next_round_ms = now_ms;
	dht->bootstrap.is_unanswered = false;
	dht->has_reply = false;
	dht->is_stranded = false;
	dht->deadline_ms = 0;
}

/* Pass a reply, or NULL for a timeout, to the query's owner.  Return its mailbox, if it has one. */
static struct dht_mailbox *tell_owner(struct dht *dht, const struct query *query,
				      const struct krpc_reply *reply, uint64_t now_ms)
{
	if (query->purpose == FOR_MAILBOX && query->owner) {
		dht_mailbox_reply(query->owner, query, reply, now_ms);
		return query->owner;
	}
	for (size_t i = 0; i < SEARCHES_MAX; i++) {
		struct search *search = &dht->searches[i];

		if (query->owner == &search->lookup) {
			lookup_reply(&search->lookup, query, reply);
			return search->mailbox;
		}
	}
	return NULL;
}

static void take_failure(struct dht *dht, const struct query *query, uint64_t now_ms)
{
	dht_contacts_failed(&dht->contacts, query->to);
	(void)tell_owner(dht, query, NULL, now_ms);
}

/* Some nodes claim an id next to every target, and store nothing.  An honest node can have a new
 * id too, as after learning its address (BEP 42), but that lies anywhere. */
static bool has_invented_id(const struct query *query, const struct krpc_reply *reply)
{
	if (query->purpose != FOR_LOOKUP || reply->is_error)
		return false;
	if (memcmp(&reply->id, &query->id, sizeof(reply->id)) == 0)
		return false;
	return memcmp(&reply->id, &query->target, SUSPICIOUS_PREFIX_LEN) == 0;
}

static void take_reply(struct dht *dht, const struct query *query, const struct krpc_reply *reply,
		       uint64_t now_ms)
{
	if (query->purpose == FOR_BOOTSTRAP) {
		take_bootstrap_reply(dht, reply);
		return;
	}
	if (has_invented_id(query, reply)) {
		take_failure(dht, query, now_ms);
		return;
	}
	if (!reply->is_error)
		dht_contacts_answered(&dht->contacts, &(struct krpc_node){reply->id, query->to},
				      now_ms);
	if (query->socket == DHT_SOCKET_PUNCH)
		nat_survey_reply(&dht->survey, query, reply, now_ms);
	struct dht_mailbox *mailbox = tell_owner(dht, query, reply, now_ms);

	/* This comes last, because the callback may close the mailbox. */
	if (mailbox && dht_mailbox_take_item(mailbox, &reply->item))
		dht->callbacks.value(dht->callbacks.arg, mailbox->tag, bep44_value(&reply->item));
}

bool dht_receive(struct dht *dht, enum dht_socket socket, struct endpoint from,
		 struct bytes datagram, uint64_t now_ms)
{
	const bool was_silent = is_silent(dht);
	struct krpc_reply reply;

	if (dht->queries.count == 0 || !krpc_decode(datagram, &reply))
		return false;
	struct query query = {.socket = socket, .to = from, .transaction = reply.transaction};

	if (!queries_match(&dht->queries, &query))
		return false;
	dht->deadline_ms = 0;
	dht->has_reply = true;
	dht->bootstrap.is_unanswered = false;
	if (was_silent)
		hurry(dht);
	take_reply(dht, &query, &reply, now_ms);
	return true;
}

static void expire_queries(struct dht *dht, uint64_t now_ms)
{
	struct query query;

	while (queries_expire(&dht->queries, &query, now_ms)) {
		if (query.purpose == FOR_BOOTSTRAP &&
		    query.number > dht->queries.sent_at_last_reply)
			dht->bootstrap.is_unanswered = true;
		take_failure(dht, &query, now_ms);
	}
}

static bool needs_survey(const struct dht *dht, uint64_t now_ms)
{
	if (now_ms < dht->survey_until_ms || needs_first_nodes(dht))
		return true;
	for (size_t i = 0; i < dht->mailbox_end; i++)
		if (dht->mailboxes[i].interval_ms > 0)
			return true;
	return false;
}

static void lower(uint64_t *deadline_ms, uint64_t time_ms)
{
	*deadline_ms = MIN(*deadline_ms, time_ms);
}

uint64_t dht_run(struct dht *dht, uint64_t now_ms)
{
	uint64_t deadline_ms;

	if (now_ms < dht->deadline_ms)
		return dht->deadline_ms;
	if (dht->has_written)
		dht->survey_until_ms = now_ms + SURVEY_AFTER_WRITE_MS;
	dht->has_written = false;
	expire_queries(dht, now_ms);

	/* The end of a look-up lets its mailbox write, and makes room for the next one. */
	do {
		deadline_ms = nat_survey_expire(&dht->survey, now_ms);
		lower(&deadline_ms, run_bootstrap(dht, now_ms));
		if (needs_survey(dht, now_ms))
			lower(&deadline_ms,
			      nat_survey_run(&dht->survey, &dht->contacts, &dht->queries, now_ms));
		for (size_t i = 0; i < dht->mailbox_end; i++)
			lower(&deadline_ms,
			      dht_mailbox_run(&dht->mailboxes[i], &dht->queries, now_ms));
	} while (run_searches(dht, now_ms, &deadline_ms));

	lower(&deadline_ms, queries_deadline(&dht->queries, now_ms));
	assert(deadline_ms > now_ms);
	dht->deadline_ms = deadline_ms;
	return deadline_ms;
}
