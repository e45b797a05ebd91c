// SPDX-License-Identifier: MIT
/* nat_survey.c - see nat_survey.h */
#include "dht/nat_survey.h"
#include "base/ratelimit.h"

#define ROUND_MS 4000
#define KEEPALIVE_MS 20000 /* many routers forget a flow after 30 seconds */
#define EXPIRY_MS 40000
#define DOUBT_BURST 4
#define DOUBT_INTERVAL_MS 60000
#define MUTE_REPLIES_MAX 5

static const enum krpc_method step_methods[] = {
	[PROBE_PING] = KRPC_PING,
	[PROBE_GET_TOKEN] = KRPC_GET_PEERS,
	[PROBE_ANNOUNCE] = KRPC_ANNOUNCE,
	[PROBE_READ_BACK] = KRPC_GET_PEERS,
};

static bool is_known(const struct nat_survey *survey)
{
	return survey->outside.nat != DHT_NAT_UNKNOWN;
}

uint64_t nat_survey_expire(struct nat_survey *survey, uint64_t now_ms)
{
	if (survey->outside.count == 0)
		return DHT_NEVER;
	if (now_ms < survey->voted_ms + EXPIRY_MS)
		return survey->voted_ms + EXPIRY_MS;
	survey->outside = (struct outside){0};
	return DHT_NEVER;
}

void nat_survey_hurry(struct nat_survey *survey)
{
	survey->fruitless_rounds = 0;
	survey->next_round_ms = 0;
}

/* Return the number of nodes that a new round should ask now, or 0. */
static size_t take_round(struct nat_survey *survey, uint64_t now_ms)
{
	if (now_ms < survey->next_round_ms)
		return 0;
	if (!is_known(survey))
		return SURVEY_PROBES;
	if (survey->is_in_doubt &&
	    ratelimit_take(&survey->doubt_full_ms, DOUBT_BURST, DOUBT_INTERVAL_MS, now_ms))
		return SURVEY_PROBES;
	return now_ms >= survey->voted_ms + KEEPALIVE_MS ? 1 : 0;
}

static void start_round(struct nat_survey *survey, size_t size, uint64_t now_ms)
{
	survey->round_size = size;
	survey->probe_count = 0;
	survey->is_in_doubt = false;
	survey->round_ends_ms = now_ms + ROUND_MS;
	survey->next_round_ms = now_ms + (survey->fruitless_rounds == 0 ? ROUND_MS : DHT_RETRY_MS);
	survey->fruitless_rounds += !is_known(survey);
}

static struct survey_probe *find_probe(struct nat_survey *survey, struct endpoint node)
{
	for (size_t i = 0; i < survey->probe_count; i++)
		if (endpoint_equal(survey->probes[i].node, node))
			return &survey->probes[i];
	return NULL;
}

/* Fill the round with contacts in one state, beginning at a random one. */
static void add_probes(struct nat_survey *survey, const struct dht_contacts *contacts,
		       enum contact_state state, struct rng *rng)
{
	const size_t first = contacts->count > 0 ? (size_t)rng_below(rng, contacts->count) : 0;

	for (size_t i = 0; i < contacts->count && survey->probe_count < survey->round_size; i++) {
		const struct contact *contact = &contacts->at[(first + i) % contacts->count];

		if (contact->state != state || find_probe(survey, contact->node.endpoint))
			continue;
		struct survey_probe *probe = &survey->probes[survey->probe_count++];

		*probe = (struct survey_probe){.node = contact->node.endpoint, .is_due = true};
		if (survey->mute_replies >= MUTE_REPLIES_MAX)
			probe->step = PROBE_GET_TOKEN;
		rng_bytes(rng, probe->hash.b, sizeof(probe->hash.b));
	}
}

static void send_probe(struct survey_probe *probe, struct queries *queries, uint64_t now_ms)
{
	const struct krpc_query message = {
		.method = step_methods[probe->step], .target = probe->hash, .token = &probe->token};
	const struct query query = {
		.purpose = FOR_SURVEY, .socket = DHT_SOCKET_PUNCH, .to = probe->node};

	probe->is_due = !queries_send(queries, query, &message, now_ms);
}

uint64_t nat_survey_run(struct nat_survey *survey, const struct dht_contacts *contacts,
			struct queries *queries, uint64_t now_ms)
{
	const bool has_good = dht_contacts_count(contacts, CONTACT_GOOD) > 0;

	/* A rumor is never probed: it could be a peer's punching socket. */
	if (!has_good && dht_contacts_count(contacts, CONTACT_FAILED) == 0)
		return DHT_NEVER;
	const size_t size = take_round(survey, now_ms);

	if (size > 0)
		start_round(survey, size, now_ms);
	if (now_ms < survey->round_ends_ms) {
		add_probes(survey, contacts, has_good ? CONTACT_GOOD : CONTACT_FAILED,
			   queries->rng);
		for (size_t i = 0; i < survey->probe_count; i++)
			if (survey->probes[i].is_due)
				send_probe(&survey->probes[i], queries, now_ms);
	}
	if (now_ms < survey->next_round_ms)
		return survey->next_round_ms;
	return survey->voted_ms + KEEPALIVE_MS;
}

static void count_vote(struct nat_survey *survey, struct endpoint node, struct endpoint seen_as,
		       uint64_t now_ms)
{
	outside_vote(&survey->outside, node, seen_as);
	survey->voted_ms = now_ms;
	survey->is_in_doubt = !outside_explains(&survey->outside, seen_as);
	if (is_known(survey)) {
		survey->fruitless_rounds = 0;
		survey->next_round_ms = survey->round_ends_ms;
	}
}

/* Go on with a probe whose node did not report our address. */
static void advance(struct nat_survey *survey, struct survey_probe *probe,
		    const struct krpc_reply *reply, uint64_t now_ms)
{
	switch (probe->step) {
	case PROBE_PING:
		if (survey->mute_replies < MUTE_REPLIES_MAX)
			return;
		probe->step = PROBE_GET_TOKEN;
		break;
	case PROBE_GET_TOKEN:
		if (reply->token.len == 0)
			return;
		probe->token = reply->token;
		probe->step = PROBE_ANNOUNCE;
		break;
	case PROBE_ANNOUNCE:
		probe->step = PROBE_READ_BACK;
		break;
	case PROBE_READ_BACK:
		if (reply->peer.ip)
			count_vote(survey, probe->node, reply->peer, now_ms);
		return;
	}
	probe->is_due = true;
}

void nat_survey_reply(struct nat_survey *survey, const struct query *query,
		      const struct krpc_reply *reply, uint64_t now_ms)
{
	struct survey_probe *probe = find_probe(survey, query->to);

	assert(query->socket == DHT_SOCKET_PUNCH);
	if (reply->seen_as.ip) {
		survey->mute_replies = 0;
		count_vote(survey, query->to, reply->seen_as, now_ms);
		return;
	}
	if (survey->mute_replies < MUTE_REPLIES_MAX)
		survey->mute_replies++;
	if (query->purpose != FOR_SURVEY)
		return;
	if (!probe) /* It belongs to an earlier round. */
		return;
	if (reply->is_error)
		return;
	if (query->method == step_methods[probe->step])
		advance(survey, probe, reply, now_ms);
}
