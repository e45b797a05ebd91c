/* SPDX-License-Identifier: MIT */
/*
 * gateway_facts.h - turn the daemon's answer to "standing" into the facts of gateway_rule.h
 *
 * Each credential has a baseline, which lists the removals that were known when it was made.  Any
 * other removal is new, whatever its author's clock said.  Only in a folder that the baseline lacks
 * does the time decide.
 */
#ifndef PEERFS_GATEWAY_FACTS_H
#define PEERFS_GATEWAY_FACTS_H

#include "cli/gateway/gateway_rule.h"
#include <jansson.h>

#define GATEWAY_FACTS_METHOD "standing"

/* Return the baseline of a credential that is made now.  standing is NULL without a daemon. */
json_t *gateway_facts_baseline(const json_t *standing);

/* Return the folder of the answer whose "name" or "id", as key says, has a value; or NULL. */
const json_t *gateway_facts_folder(const json_t *standing, const char *key, const char *value);

/* Call gateway_rule_limit() for such a folder. */
enum role gateway_facts_limit(const json_t *folder);

/* Return the facts about such a folder, which borrow its strings and are to be freed; or NULL.
 * login is a record of gateway_login.h, or NULL for the password. */
struct gateway_roster *gateway_facts_roster(const json_t *folder, const json_t *baseline,
					    const json_t *login);

#endif
