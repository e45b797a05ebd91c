// SPDX-License-Identifier: MIT
/* dht_offer.c - offer the BitTorrent DHT until the user of this computer has chosen either way */
#include "cli/health/dht_offer.h"
#include "base/cleanup.h"
#include "cli/status/digest.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "codec/reach_protocol.h"
#include "config/conf.h"
#include "os/field.h"
#include "os/program.h"

static enum dht_choice read_choice(void)
{
	enum dht_choice choice = DHT_UNAVAILABLE;
	struct conf_setting setting;
	struct conf conf = {0};
	auto_free struct paths *paths = malloc(sizeof(*paths));
	char why[CONF_WHY];

	if (paths && !paths_find(paths, why, sizeof(why)) &&
	    !conf_load(paths->config, &conf, why, sizeof(why)) &&
	    conf_lookup(&conf, CONF_DHT_KEY, &setting, why, sizeof(why))) {
		choice = setting.is_given ? DHT_DECLINED : DHT_UNDECIDED;
		if (conf.dht == CONF_YES)
			choice = DHT_ACCEPTED;
	}
	conf_free(&conf);
	return choice;
}

enum dht_choice dht_offer_choice(const json_t *status)
{
	char path[PATHS_MAX];

	if (!status)
		return DHT_UNAVAILABLE;
	const enum dht_choice choice = read_choice();

	if (choice == DHT_ACCEPTED) /* It can always be turned off. */
		return choice;
	return program_find(REACH_PROGRAM, path) ? choice : DHT_UNAVAILABLE;
}

static bool has_other_member(const json_t *status)
{
	const json_t *folders = json_object_get(status, "folders");

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);

		if (wording_is_member(folder) && field_number(folder, "members") > 1)
			return true;
	}
	return false;
}

void dht_offer_assess(json_t *status)
{
	static const char *const texts[] = {[DHT_UNAVAILABLE] = "unavailable",
					    [DHT_UNDECIDED] = "undecided",
					    [DHT_DECLINED] = "no",
					    [DHT_ACCEPTED] = "yes"};
	const enum dht_choice choice = dht_offer_choice(status);
	json_t *problems = json_array();

	if (choice == DHT_UNDECIDED && has_other_member(status)) {
		json_t *p = problem_add(
			problems, PROBLEM_DHT_OFFER,
			"your computers can sync away from home without a server (experimental)");

		problem_explain(p, DHT_OFFER_CAUTION " Each computer needs it.");
		fix_offer(p, "To turn it on", FIX_DHT_ON);
		fix_offer(p, "To leave it off", FIX_DHT_OFF);
		digest_make_quiet(p); /* A computer that is away gets this advice from reach.c. */
	}
	field_set_text(status, "dht_choice", texts[choice]);
	field_set(status, "device_problems", problems);
}
