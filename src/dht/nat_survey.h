/* SPDX-License-Identifier: MIT */
/*
 * nat_survey.h - keep the outside address of the punching socket current
 *
 * Most nodes report the sender's address in each reply (BEP 42), so polls supply votes for free.
 * When those are missing, or one contradicts the result, a round of pings collects more.
 *
 * Some implementations report no address.  If only such nodes answer, a probe announces the socket
 * under a random hash, and reads the announcement back (BEP 5, implied_port).
 *
 * A zeroed struct knows nothing.
 */
#ifndef NAT_SURVEY_H
#define NAT_SURVEY_H

#include "dht/dht_contacts.h"
#include "dht/outside.h"
#include "dht/queries.h"

#define SURVEY_PROBES 8

/* Each step is one query. */
enum probe_step { PROBE_PING, PROBE_GET_TOKEN, PROBE_ANNOUNCE, PROBE_READ_BACK };

struct survey_probe {
	struct endpoint node;
	enum probe_step step;
	bool is_due;
	struct dht_id hash;
	struct krpc_token token;
};

struct nat_survey {
	struct outside outside;
	uint64_t voted_ms;
	bool is_in_doubt; /* a vote contradicted the result */
	uint64_t doubt_full_ms; /* limits the rounds that a lying node can cause */
	unsigned mute_replies; /* consecutive replies without our address */

	unsigned fruitless_rounds;
	uint64_t round_ends_ms, next_round_ms;
	size_t round_size, probe_count;
	struct survey_probe probes[SURVEY_PROBES];
};

/* Drop a result that is too old, because the NAT may have forgotten the socket.  Return when to
 * call again. */
uint64_t nat_survey_expire(struct nat_survey *survey, uint64_t now_ms);

/* End the backoff, because nodes answer again. */
void nat_survey_hurry(struct nat_survey *survey);

/* Send the probes that are due.  Return when to call again. */
uint64_t nat_survey_run(struct nat_survey *survey, const struct dht_contacts *contacts,
			struct queries *queries, uint64_t now_ms);

/* Take the reply to any query from the punching socket. */
void nat_survey_reply(struct nat_survey *survey, const struct query *query,
		      const struct krpc_reply *reply, uint64_t now_ms);

#endif
